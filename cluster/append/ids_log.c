/* The setting that turns ids on, the hidden log of receipts, and the filling of the leader's table (ids.h). */
#include "cluster/state.h"

#include "base/observe/observe.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#define PIECE_SIZE (256U << 10) /* bytes of records that one step reads */
#define DROPPED_MAX 262144U     /* receipts that one step drops */

/* ---- The setting ---- */

uint64_t ids_window_ms(const struct cluster *cluster)
{
	return catalog_level(&cluster->machine.logs) >= SERVICE_IDS_LEVEL
	               ? settings_id_window_ms(cluster->machine.settings)
	               : 0;
}

/* Returns a member that may not know ids, or 0. An unreachable one may have been downgraded, so it counts. */
static uint64_t old_member(const struct cluster *cluster)
{
	const struct machine_members *members = &cluster->machine.members;
	for (size_t i = 0; i < members->count; i++) {
		const uint64_t id = members->members[i].id;
		const struct peer *peer = peer_known(cluster, id);
		if (id != cluster->identity.id && (peer == NULL || !peer->alive.ids || !peer_heard(cluster, id)))
			return id;
	}
	return 0;
}

/* ---- The hidden log ---- */

static struct catalog_row *hidden_log(const struct catalog *catalog)
{
	return catalog->receipts != 0 ? catalog_row(catalog, catalog->receipts) : NULL;
}

/* The name is random, so that it never is one that a user has or wants. */
static int create(struct cluster *cluster)
{
	char name[SERVICE_NAME_SIZE];
	const int size = snprintf(name, sizeof name, "clog.ids.%016" PRIx64, cluster->host->random(cluster->host));
	const struct control control = {.type = CONTROL_CREATE_LOG,
	                                .log = catalog_free_id(&cluster->machine.logs),
	                                .key = name,
	                                .key_size = (size_t)size,
	                                .token = CATALOG_RECEIPTS_TOKEN};
	if (control.log == 0 || catalog_named(&cluster->machine.logs, name, control.key_size) != NULL)
		return -EMLINK;
	return room_is_short(cluster) ? -ENOSPC : propose_control(cluster, &control);
}

static int trim_all(struct cluster *cluster, const struct service_log *log)
{
	const struct control trim = {
		.type = CONTROL_TRIM_LOG, .log = log->id, .offset = log->next_offset, .position = log->stream_end};
	if (log->first_offset == log->next_offset)
		return 0;
	const int rc = room_admit(cluster, CONTROL_SIZE);
	return rc == 0 ? propose_control(cluster, &trim) : rc;
}

/* Gives the hidden log the window as its retention, or removes it if ids are off. */
static int follow_setting(struct cluster *cluster)
{
	const struct catalog *catalog = &cluster->machine.logs;
	const struct catalog_row *row = hidden_log(catalog);
	const uint64_t window_ns = ids_window_ms(cluster) * NS_PER_MS / (MUTANT(RECEIPTS_EXPIRE_EARLY) ? 16 : 1);
	if (row == NULL || (window_ns != 0 && row->log.retain_ns == window_ns && row->log.retain_bytes == 0))
		return 0;
	const struct control control = {.type = window_ns != 0 ? CONTROL_RETAIN_LOG : CONTROL_REMOVE_LOG,
	                                .log = row->log.id,
	                                .retain_ns = window_ns};
	if (window_ns == 0 && readers_set_aside_to(&catalog->readers, row->log.id))
		return 0; /* a user of an older version has made it a dead-letter log */
	int rc = window_ns == 0 ? trim_all(cluster, &row->log) : 0;
	if (rc == 0)
		rc = room_admit(cluster, CONTROL_SIZE);
	return rc == 0 ? propose_control(cluster, &control) : rc;
}

int ids_switch(struct cluster *cluster, const struct control *control, uint64_t *member)
{
	char text[SETTINGS_NUMBER_SIZE];
	const struct control setting = settings_id_window_control(control->window_ms, text);
	const uint64_t window_ms = control->window_ms;
	if (window_ms != 0 && (window_ms < SERVICE_ID_WINDOW_MS || window_ms > SERVICE_ID_WINDOW_MAX_MS))
		return ANSWER_BAD_ARGUMENT;
	if (window_ms != 0 && ids_window_ms(cluster) == 0) {
		*member = old_member(cluster);
		if (*member != 0)
			return -EPROTONOSUPPORT;
	}
	const bool changes = window_ms != settings_id_window_ms(cluster->machine.settings);
	int rc = changes ? settings_fit(cluster->machine.settings, &setting) : 0;
	if (rc == 0 && changes)
		rc = force_under_way(cluster) < SETTINGS_MAX
		             ? room_admit_setting(cluster, (uint32_t)(CONTROL_SIZE + setting.key_size + sizeof text))
		             : VERDICT_IGNORE;
	if (rc == 0 && window_ms != 0)
		rc = propose_level(cluster, SERVICE_IDS_LEVEL, member);
	if (rc == 0 && changes)
		rc = propose_control(cluster, &setting);
	/* Before the answer, since a downgrade may follow it at once. */
	return rc == 0 ? follow_setting(cluster) : rc;
}

/* ---- The table ---- */

bool ids_are_loaded(const struct cluster *cluster)
{
	const struct ids *ids = &cluster->appends.ids;
	const struct catalog_row *row = hidden_log(&cluster->machine.logs);
	return row != NULL && row->log.id == ids->log &&
	       (ids->offset == row->log.next_offset || MUTANT(IDS_DO_NOT_WAIT));
}

void ids_reset(struct cluster *cluster)
{
	struct ids *ids = &cluster->appends.ids;
	receipts_reset(&ids->table, 0);
	buffer_finish(&ids->gathered);
	ids->log = 0;
	ids->outdated = ids->reading;
	ids->failed_ms = ids->again_ms = 0;
}

/* Empties the table, which then goes on with the log's first record. */
static void start_over(struct cluster *cluster, const struct service_log *log)
{
	struct ids *ids = &cluster->appends.ids;
	ids_reset(cluster);
	ids->log = log->id;
	ids->offset = MUTANT(RECEIPTS_NOT_READ) ? log->next_offset : log->first_offset;
	ids->position = MUTANT(RECEIPTS_NOT_READ) ? log->stream_end : log->stream_begin;
	ids->begun_ms = cluster_now(cluster);
	receipts_reset(&ids->table, ids->position / RECEIPT_SIZE);
}

/* Adds a record's receipts to the table. A record that a user of an older version has put there may have any size. It
 * adds as many blank receipts as keep the numbers in step with the positions. */
static int take_record(struct ids *ids, const struct service_record *record, const char *data)
{
	const uint64_t end = ids->position + record->size + record->newline;
	const bool valid = record->size % RECEIPT_SIZE == 0 && !record->newline;
	for (; ids->table.end < end / RECEIPT_SIZE; data += valid ? RECEIPT_SIZE : 0) {
		const struct receipt receipt = valid ? receipt_decode(data) : (struct receipt){0};
		const int rc = receipts_add(&ids->table, &receipt);
		if (rc != 0) {
			receipts_cut(&ids->table, ids->position / RECEIPT_SIZE);
			return rc;
		}
	}
	ids->offset++;
	ids->position = end;
	return 0;
}

static void take_piece(struct cluster *cluster, const struct service_read *read)
{
	struct ids *ids = &cluster->appends.ids;
	struct service_record record;
	const void *data;
	int rc = read->status;
	for (uint32_t at = 0; rc == 0 && service_read_next(read, &at, &record, &data);)
		rc = take_record(ids, &record, data);
	if (rc == 0) {
		ids->failed_ms = 0;
		cluster->host->wake_soon(cluster->host);
		return;
	}
	ids->again_ms = cluster_now(cluster) + CHECK_MS;
	if (rc == -EIO && MUTANT(DAMAGED_RECEIPT_SKIPPED))
		ids->offset++;
	if (rc != -EIO || ids->failed_ms != 0)
		return;
	ids->failed_ms = cluster_now(cluster);
	observe_event(OBSERVE_WARNING, "ids_damaged", OBSERVE_NUMBER("offset", ids->offset));
}

static void read_done(struct service_read *read, void *arg)
{
	struct cluster *cluster = arg;
	struct ids *ids = &cluster->appends.ids;
	if (!ids->outdated)
		take_piece(cluster, read);
	else
		cluster->host->wake_soon(cluster->host);
	ids->reading = ids->outdated = false;
	service_read_end(&cluster->service, read);
}

static void read_piece(struct cluster *cluster)
{
	struct ids *ids = &cluster->appends.ids;
	ids->read = (struct service_read){
		.kind = SERVICE_RANGE, .log = ids->log, .offset = ids->offset, .size = PIECE_SIZE};
	ids->reading = true;
	const int rc = reads_own(cluster, &ids->read, read_done, cluster);
	if (rc < 0)
		ids->read.status = rc;
	if (rc != SERVICE_PENDING)
		read_done(&ids->read, cluster);
}

/* Follows the hidden log as it is committed, which is all that a read can see. */
static void follow_log(struct cluster *cluster, uint32_t id)
{
	struct ids *ids = &cluster->appends.ids;
	const struct catalog_row *served = catalog_row(&cluster->logs.served, id);
	const struct service_log *log = &(served != NULL ? served : catalog_known(&cluster->machine.logs, id))->log;
	const uint64_t first = log->stream_begin / RECEIPT_SIZE;
	if (ids->log != id || ids->offset < log->first_offset)
		start_over(cluster, log);
	if (ids->table.first < first && !MUTANT(RECEIPTS_NEVER_DROPPED)) {
		receipts_drop(&ids->table, MIN(first, ids->table.first + DROPPED_MAX));
		cluster->host->wake_soon(cluster->host);
	}
	if (served == NULL || ids->offset >= log->next_offset || ids->reading)
		return;
	if (!receipts_fit(&ids->table, (log->stream_end - ids->position) / RECEIPT_SIZE))
		ids->refusal = -ETOOMANYREFS;
	else if (cluster_now(cluster) >= ids->again_ms)
		read_piece(cluster);
}

/* ---- The turn ---- */

static bool has_waiting_ids(const struct cluster *cluster)
{
	const struct batch *batch = BATCH_FIRST(cluster, BATCH_WAITING);
	while (batch != NULL && !batch->identified)
		batch = batch->next;
	return batch != NULL;
}

static int tend_log(struct cluster *cluster)
{
	struct ids *ids = &cluster->appends.ids;
	const struct catalog_row *row = hidden_log(&cluster->machine.logs);
	const uint64_t window_ms = ids_window_ms(cluster);
	int rc = 0;
	if (row == NULL && window_ms != 0 && has_waiting_ids(cluster)) {
		rc = create(cluster);
		ids->refusal = rc == -EMLINK || rc == -ENOSPC ? rc : 0;
	}
	/* Retention cannot tell the age of an unreadable record, and no later one comes to show it. */
	if (row != NULL && ids->failed_ms != 0 && cluster_now(cluster) - ids->begun_ms > window_ms)
		rc = trim_all(cluster, &row->log);
	return rc == 0 ? follow_setting(cluster) : rc;
}

void ids_advance(struct cluster *cluster)
{
	struct ids *ids = &cluster->appends.ids;
	const struct catalog *catalog = &cluster->machine.logs;
	const uint64_t entry = cluster->machine.entry;
	ids->refusal = 0;
	receipts_follow_ceiling(&ids->table);
	if (!cluster_ready(cluster) || catalog->lost || cluster->failure != 0)
		return;
	propose_check(cluster, tend_log(cluster));
	if (cluster->failure != 0)
		return;
	if (cluster->machine.entry != entry)
		cluster->host->wake_soon(cluster->host);
	if (catalog->receipts != 0)
		follow_log(cluster, catalog->receipts);
	else if (ids->log != 0)
		ids_reset(cluster);
}

bool ids_busy(const struct cluster *cluster)
{
	return cluster->appends.ids.log != 0 && !ids_are_loaded(cluster);
}
