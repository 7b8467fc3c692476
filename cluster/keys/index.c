#include "cluster/state.h"

#include "base/pool/ceiling.h"
#include "base/state/state.h"

#include <assert.h>
#include <errno.h>
#include <sys/param.h>

#ifndef CLOG_SIMULATED
#define READ_SIZE KEYS_READ_SIZE
#else /* In the simulator (mutant.h), even a small index should take many turns to build. */
#define READ_SIZE 1024U
#endif

/* Returns 0 if this member can have an index of the log's keys, or else the error for reads by key. */
static int obstacle(const struct cluster *cluster, uint32_t id)
{
	const struct catalog_row *const row = catalog_offered(&cluster->logs.served, id);
	if (cluster->stopping || cluster->failure != 0)
		return -ESHUTDOWN;
	if (MUTANT(REMOVED_READS_KEYS) ? cluster->members.spare : cluster_detached(cluster))
		return -EHOSTUNREACH;
	if (cluster->logs.served.lost)
		return -EIO;
	if (row == NULL)
		return id == SERVICE_DEFAULT_LOG ? -EMEDIUMTYPE : served_absence(cluster, id);
	return row->log.compact && row->companion != 0 ? 0 : -EMEDIUMTYPE;
}

static const struct catalog_row *row_of(const struct index *index)
{
	return catalog_known(&index->cluster->logs.served, index->log);
}

static const struct catalog_row *companion_of(const struct index *index)
{
	return kept_companion(&index->cluster->logs.served, row_of(index));
}

static const struct kept *kept_of(const struct index *index)
{
	return &companion_of(index)->kept;
}

static void want_turn(struct cluster *cluster)
{
	cluster->keys.indexes.due = true;
	cluster->host->wake_soon(cluster->host);
}

static bool is_narrow(const struct index *index)
{
	return index->only.count > 0;
}

static bool covers(const struct index *index, struct service_bytes key)
{
	struct table_place place;
	return !is_narrow(index) || (key.data != NULL && table_find(&index->only, key, &place) != NULL);
}

/* ---- States ---- */

static const uint32_t moves[INDEX_STATES] = {
	[INDEX_FOLLOWING] = STATE(INDEX_READING) | STATE(INDEX_LOCATING) | STATE(INDEX_EVICTED),
	[INDEX_READING] = STATE(INDEX_FOLLOWING) | STATE(INDEX_FAILED),
	[INDEX_LOCATING] = STATE(INDEX_FOLLOWING),
	[INDEX_FAILED] = STATE(INDEX_FOLLOWING) | STATE(INDEX_EVICTED),
	[INDEX_EVICTED] = STATE(INDEX_FOLLOWING),
};

/* Asserts nothing about the offsets of records, since those of compacted records come from the disk. */
static void assert_invariants(const struct index *index)
{
	const enum index_state state = index->state;
	assert((index->status != 0) == (state == INDEX_FAILED || state == INDEX_EVICTED));
	assert(is_narrow(index) ? index->table.count <= index->only.count : !index->replaced);
	if (state == INDEX_READING) {
		assert(index->start == kept_of(index)->start && index->forgotten == kept_of(index)->forgotten);
		assert(index->read.offset == index->offset && index->offset >= index->start);
	}
	if (state == INDEX_LOCATING)
		assert(index->read.offset == index->located && index->offset >= row_of(index)->log.next_offset);
	if (state == INDEX_EVICTED)
		assert(index->table.count == 0 && index->offset == 0 && !is_narrow(index));
}

static void move(struct index *index, enum index_state state, int status)
{
	STATE_MOVE(moves, index->state, state);
	index->status = status;
	assert_invariants(index);
}

/* ---- Memory ---- */

static void empty(struct index *index)
{
	index_room_leave_reserve(index);
	index_room_count(index, false);
	table_discard(&index->table, &index->cluster->keys.indexes.garbage);
	index->offset = index->located = 0;
}

static bool is_busy(const struct index *index)
{
	return index->state == INDEX_READING || index->state == INDEX_LOCATING || !TAILQ_EMPTY(&index->waits);
}

/* Evicts the least recently used other indexes until the memory limits hold. False if no more can be evicted. */
static bool make_room(const struct index *needy)
{
	struct cluster *const cluster = needy->cluster;
	while (index_room_is_exceeded(&cluster->keys.indexes)) {
		struct index *oldest = NULL;
		for (struct index *index = LIST_FIRST(&cluster->keys.indexes.all); index != NULL;
		     index = LIST_NEXT(index, link))
			if (index != needy && index->table.count > 0 && !is_narrow(index) && !is_busy(index))
				oldest = index;
		if (oldest == NULL || cluster_now(cluster) < oldest->used_ms + INDEX_HOLD_MS)
			return false;
		empty(oldest);
		move(oldest, INDEX_EVICTED, -ECANCELED);
	}
	return true;
}

/* ---- Following the log ---- */

/* Updates the index for the log's trims and compactions. If a tombstone was dropped unread, the index starts over. */
static void follow_trims(struct index *index)
{
	const struct kept *const kept = kept_of(index);
	if (kept->forgotten != index->forgotten && kept->forgotten > index->offset && !MUTANT(INDEX_MISSES_TOMBSTONES))
		empty(index);
	if (kept->start != index->start) {
		table_remove_below(&index->table, kept->start);
		/* A key that was just removed may have a newer value, so the index must reach the log's end first. */
		index->right_offset = row_of(index)->log.next_offset;
	}
	index->forgotten = kept->forgotten;
	index->start = kept->start;
	index->offset = MAX(index->offset, kept->start);
	index->located = MAX(index->located, companion_of(index)->log.first_offset);
}

static int take_record(struct index *index, const struct service_record *record)
{
	struct table *const table = &index->table;
	struct table_place place;
	bool removes;
	const struct service_bytes key = service_attributes_key(record->attributes, &removes);
	if (key.data == NULL || !covers(index, key))
		return 0;
	struct table_row *row = table_find(table, key, &place);
	if (removes && row != NULL)
		table_remove_at(table, place);
	if (removes)
		return 0;
	row = row != NULL ? row : table_add(table, key, place);
	if (row == NULL)
		return -ENOMEM;
	row->offset = record->offset;
	row->time_ns = record->time_ns;
	row->size = record->size;
	row->copy = index->copy;
	return 0;
}

static int take_range(struct index *index)
{
	struct service_record record;
	const void *data;
	int rc = 0;
	const uint64_t end = MUTANT(INDEX_TRUSTS_GAPS) ? 0 : row_of(index)->log.next_offset;
	/* A read can end inside a batch, but half a batch must not be visible. The log's end is between batches. */
	if (index->offset >= index->right_offset)
		index->right_offset = end;
	index_room_count(index, false);
	for (uint32_t position = 0; rc == 0 && service_read_next(&index->read, &position, &record, &data);) {
		if (record.offset != index->offset)
			index->right_offset = end;
		rc = take_record(index, &record);
		index->offset = record.offset + (rc == 0);
		if (rc == 0 && index->copy != GAPS_NO_COPY) {
			index->located += index->located == index->copy;
			index->copy++;
		}
		if (index->offset == index->right_offset)
			break;
	}
	index_room_count(index, true);
	index->moved_ms = cluster_now(index->cluster);
	return rc;
}

/* If the indexes exceed their memory limits, evicts idle ones, or moves this one to the reserve, or evicts it. */
static void keep_limits(struct index *index)
{
	index_room_leave_reserve(index);
	if (is_narrow(index) || (make_room(index) && ceiling_left() > 0) || index_room_enter_reserve(index))
		return;
	index_room_report(index);
	empty(index);
	index->refused_ms = cluster_now(index->cluster);
	index->refused_first = row_of(index)->log.first_offset;
	move(index, INDEX_EVICTED, -ENOBUFS);
}

static void take(struct index *index, int status)
{
	const bool usable = obstacle(index->cluster, index->log) == 0;
	if (usable)
		follow_trims(index);
	/* Discard the result if a trim or a compaction has moved the index's offset since the read began. */
	if (!usable || index->offset != index->read.offset) {
		move(index, INDEX_FOLLOWING, 0);
	} else {
		const int rc = status == 0 ? take_range(index) : status;
		move(index, rc == 0 ? INDEX_FOLLOWING : INDEX_FAILED, rc);
		if (rc == 0)
			keep_limits(index);
	}
	service_read_end(&index->cluster->service, &index->read);
}

static void read_done(struct service_read *read, void *arg)
{
	struct index *const index = arg;
	take(index, read->status);
	want_turn(index->cluster);
}

static bool lags(const struct index *index)
{
	return index->state == INDEX_FOLLOWING && index->offset < row_of(index)->log.next_offset;
}

static void read_log(struct index *index)
{
	index->read = (struct service_read){
		.kind = SERVICE_RANGE, .log = index->log, .offset = index->offset, .size = READ_SIZE};
	index->copy = GAPS_NO_COPY;
	move(index, INDEX_READING, 0);
	const int rc = gaps_read(index->cluster, &index->read, &index->copy, read_done, index);
	if (rc != SERVICE_PENDING)
		take(index, rc < 0 ? rc : index->read.status);
}

/* ---- Following the companion ---- */

static void note_copy(struct index *index, struct service_record *copy)
{
	struct kept_origin origin;
	struct table_place place;
	bool removes;
	if (!kept_decode(&copy->attributes, &origin))
		return;
	const struct service_bytes key = service_attributes_key(copy->attributes, &removes);
	struct table_row *const row = key.data != NULL ? table_find(&index->table, key, &place) : NULL;
	if (row != NULL && row->offset == origin.offset)
		row->copy = copy->offset;
}

static void take_copies(struct index *index, int status)
{
	struct service_record copy;
	const void *data;
	for (uint32_t position = 0; status == 0 && service_read_next(&index->read, &position, &copy, &data);) {
		note_copy(index, &copy);
		index->located = MAX(index->located, copy.offset + 1);
	}
	/* After an error, skip these copies. Reads of their keys then have to search, until the next compaction. */
	if (status != 0 && obstacle(index->cluster, index->log) == 0) {
		const struct service_log *const copies = &companion_of(index)->log;
		index->located = index->read.offset < copies->first_offset ? copies->first_offset : copies->next_offset;
	}
	move(index, INDEX_FOLLOWING, 0);
	service_read_end(&index->cluster->service, &index->read);
}

static void copies_read(struct service_read *read, void *arg)
{
	struct index *const index = arg;
	take_copies(index, read->status);
	want_turn(index->cluster);
}

static bool lacks_copies(const struct index *index)
{
	return index->state == INDEX_FOLLOWING && index->located < companion_of(index)->log.next_offset;
}

static void read_companion(struct index *index)
{
	index->read = (struct service_read){
		.kind = SERVICE_RANGE, .log = row_of(index)->companion, .offset = index->located, .size = READ_SIZE};
	move(index, INDEX_LOCATING, 0);
	const int rc = reads_own(index->cluster, &index->read, copies_read, index);
	if (rc != SERVICE_PENDING)
		take_copies(index, rc < 0 ? rc : index->read.status);
}

uint64_t index_copy(const struct index *index, const struct table_row *row)
{
	const uint64_t first = companion_of(index)->log.first_offset;
	return first + ((uint64_t)row->copy - first) % (UINT64_C(1) << TABLE_COPY_BITS);
}

/* ---- Users ---- */

/* Reads the next range of the log into the index. At the log's end, reads on to learn where the kept copies are. */
static void advance(struct index *index)
{
	follow_trims(index);
	if (lags(index))
		read_log(index);
	if (!lags(index) && lacks_copies(index))
		read_companion(index);
	if (lags(index) || lacks_copies(index))
		want_turn(index->cluster);
}

static bool has_reached(const struct index *index, const struct index_wait *wait)
{
	return index->offset >= wait->offset && index->offset >= index->right_offset &&
	       (wait->key.data != NULL || table_is_swept(&index->table));
}

static struct index *create(struct cluster *cluster, uint32_t log)
{
	struct index *const index = calloc(1, sizeof *index);
	if (index == NULL)
		return NULL;
	index->cluster = cluster;
	index->log = log;
	index->used_ms = cluster_now(cluster);
	TAILQ_INIT(&index->waits);
	LIST_INSERT_HEAD(&cluster->keys.indexes.all, index, link);
	return index;
}

static struct index *find(const struct cluster *cluster, uint32_t log, bool narrow)
{
	struct index *index = LIST_FIRST(&cluster->keys.indexes.all);
	while (index != NULL && (index->log != log || is_narrow(index) != narrow || index->replaced))
		index = LIST_NEXT(index, link);
	return index;
}

/* Finds or creates an index of the log that covers the key, and marks it as the most recently used. */
static struct index *use(struct cluster *cluster, uint32_t log, struct service_bytes key)
{
	struct index *index = find(cluster, log, true);
	if (index == NULL || !covers(index, key))
		index = find(cluster, log, false);
	if (index == NULL)
		return create(cluster, log);
	LIST_REMOVE(index, link);
	LIST_INSERT_HEAD(&cluster->keys.indexes.all, index, link);
	index->used_ms = cluster_now(cluster);
	return index;
}

int index_narrow(struct cluster *cluster, uint32_t log, const struct table *keys)
{
	assert(keys->count > 0);
	struct index *const older = find(cluster, log, true), *const index = create(cluster, log);
	if (index == NULL)
		return -ENOMEM;
	index->only = *keys;
	if (older != NULL)
		older->replaced = true;
	return 0;
}

const struct index *index_await(struct cluster *cluster, uint32_t log, struct index_wait *wait, int *status)
{
	*status = obstacle(cluster, log);
	struct index *const index = *status == 0 ? use(cluster, log, wait->key) : NULL;
	if (index == NULL) {
		*status = *status != 0 ? *status : -ENOMEM;
		return NULL;
	}
	/* If the index has been stopped for that long, compaction may have dropped any tombstone: force a recheck. */
	if (index->status != 0 && index->used_ms - index->moved_ms > PASS_TOMBSTONE_S * UINT64_C(1000) / 2)
		index->forgotten = 0;
	const bool still_refused = index->status == -ENOBUFS && index->used_ms < index->refused_ms + INDEX_HOLD_MS &&
	                           index->refused_first == row_of(index)->log.first_offset;
	if (index->status != 0 && !still_refused)
		move(index, INDEX_FOLLOWING, 0);
	/* Read at once, unless other callers are waiting: index_turn then does the reading. */
	if (TAILQ_EMPTY(&index->waits))
		advance(index);
	else
		follow_trims(index);
	if (has_reached(index, wait) && index->status != -ENOBUFS)
		return index;
	*status = index->status;
	if (*status == 0) {
		TAILQ_INSERT_TAIL(&index->waits, wait, link);
		want_turn(cluster);
	}
	return NULL;
}

/* Calls back the waiters whose offset the index has reached, or all after an error. A callback may wait again. */
static void answer(struct index *index)
{
	for (struct index_wait *wait; (wait = TAILQ_FIRST(&index->waits)) != NULL;) {
		int status = obstacle(index->cluster, index->log);
		if (status == 0 && !has_reached(index, wait) && (status = index->status) == 0)
			return;
		TAILQ_REMOVE(&index->waits, wait, link);
		index->used_ms = cluster_now(index->cluster);
		wait->cb(wait, status == 0 ? index : NULL, status);
	}
}

static bool is_needless(const struct index *index)
{
	return obstacle(index->cluster, index->log) != 0 || index->replaced ||
	       (is_narrow(index) && cluster_now(index->cluster) >= index->used_ms + INDEX_HOLD_MS);
}

static void destroy(struct index *index)
{
	LIST_REMOVE(index, link);
	empty(index);
	table_finish(&index->only);
	free(index);
}

void index_turn(struct cluster *cluster)
{
	struct indexes *const indexes = &cluster->keys.indexes;
	if (!indexes->due)
		return;
	indexes->due = false;
	index_room_sweep(indexes);
	/* A callback may move an index to the list's front. It then asks for another turn if that one has work. */
	for (struct index *index = LIST_FIRST(&indexes->all), *next; index != NULL; index = next) {
		answer(index); /* before the index reads into the next batch, and is inconsistent again */
		if (obstacle(cluster, index->log) == 0)
			advance(index);
		answer(index);
		next = LIST_NEXT(index, link);
		if (is_needless(index) && !is_busy(index))
			destroy(index);
	}
	if (!index_room_is_swept(indexes))
		want_turn(cluster);
	index_room_assert(indexes);
}

void index_look(struct cluster *cluster)
{
	if (!LIST_EMPTY(&cluster->keys.indexes.all))
		want_turn(cluster);
}

void index_stop(struct cluster *cluster)
{
	assert(cluster->stopping || cluster->failure != 0);
	for (struct index *index = LIST_FIRST(&cluster->keys.indexes.all); index != NULL;
	     index = LIST_NEXT(index, link))
		answer(index);
}

void index_finish(struct cluster *cluster)
{
	for (struct index *index = LIST_FIRST(&cluster->keys.indexes.all), *next; index != NULL; index = next) {
		next = LIST_NEXT(index, link);
		destroy(index);
	}
	table_finish(&cluster->keys.indexes.garbage);
}
