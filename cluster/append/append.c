/* Group commit: while a round is on its way to disk, appends gather in the next batch; there is no timer in it. */
#include "cluster/state.h"

#include "base/observe/observe.h"

#include <assert.h>
#include <errno.h>
#include <stddef.h>
#include <stdlib.h>

/* One deadline is enough for appends that come within so long of each other. */
#define JOINED_MS 500u
/* Batches in one entry: each is compared with those that are gathered already. */
#define GATHERED_MAX 512u
/* What an append counts for in the queue besides its bytes: its records' headers. */
#define RECORD_OVERHEAD 8u

static struct cluster *of(struct service *service)
{
	return (struct cluster *)service;
}

/* ---- Batches ---- */

void append_init(struct cluster *cluster)
{
	struct batch_list *const lists[] = {&cluster->appends.waiting,  &cluster->appends.sent,
	                                    &cluster->appends.proposed, &cluster->appends.settled,
	                                    &cluster->appends.doubtful, &cluster->appends.doubtful_next};
	for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
		list_init(lists[i]);
}

static struct batch *last_waiting(struct cluster *cluster)
{
	if (cluster->appends.waiting.first == NULL)
		return NULL;
	/* The list's end is the last one's member `next`. */
	return (struct batch *)((char *)cluster->appends.waiting.last - offsetof(struct batch, next));
}

/* Whether more may go into a batch: it is this member's own, plain, and was never given away. What comes under a caller's
 * session stays by itself: it may come again, and not with its neighbours. */
static bool is_open(const struct batch *batch)
{
	return batch->origin == 0 && batch->expected == SERVICE_ANYWHERE && !batch->sent && !batch->closed &&
	       batch->session == 0;
}

/* What an append brings. */
struct load {
	size_t size; /* of its records as they are stored, newlines included */
	size_t attributes_size;
	uint32_t count;
	uint32_t level; /* that it has to wait for, or 0 */
};

static struct load load_of(const struct cluster *cluster, const struct service_append *append,
                           const struct service_batch *records)
{
	struct load load = {.count = records->count};
	for (uint32_t i = 0; i < load.count; i++)
		load.size += records->sizes[i];
	for (uint32_t i = 0; records->attribute_sizes != NULL && i < load.count; i++) {
		const uint32_t size = records->attribute_sizes[i];
		load.size += size > 0 && service_attributes_newline((struct service_bytes){
						 (const char *)records->attributes + load.attributes_size, size});
		load.attributes_size += size;
	}
	if ((load.attributes_size > 0 || append->producer.id != 0) && level_lacks(cluster, LEVEL_OF_ATTRIBUTES))
		load.level = LEVEL_OF_ATTRIBUTES;
	return load;
}

static bool fits_with_runs(const struct batch *batch, const struct service_append *append, const struct load *load)
{
	const size_t run_size = LOG_RUN_SIZE + (append->producer.id != 0 ? PLACE_ROW_SIZE : 0);
	return log_frame_fits_attributes(batch->frame, load->size + (batch->run_count + 2) * run_size, load->count,
	                                 load->attributes_size);
}

/* Whether the append may share a batch with those in it. The machine remembers one offset of a batch; those of further logs are
 * read from its entry, which may be gone after a long outage. So a batch with a patience has one log. Producers' appends
 * are all alike, so that none joins an older batch than its predecessor's. */
static bool is_alike(const struct batch *batch, const struct service_append *append)
{
	if (batch->produced || append->producer.id != 0)
		return batch->produced && append->producer.id != 0;
	return batch->patience == append->patience && (append->patience == NULL || batch->runs[0].log == append->log);
}

/* The newest waiting batch that is alike or empty, or NULL. */
static struct batch *last_alike(struct cluster *cluster, const struct service_append *append)
{
	struct batch *found = last_waiting(cluster);
	if (found == NULL || found->run_count == 0 || is_alike(found, append))
		return found;
	found = NULL;
	for (struct batch *batch = cluster->appends.waiting.first; batch != NULL; batch = batch->next)
		if (is_alike(batch, append))
			found = batch;
	return found;
}

/* The batch that is open, unless it has enough, or cannot take that much more; else a new one. An empty one is as good
 * as new: those who ask for more than any can take leave no more than one behind. */
static struct batch *open_batch(struct cluster *cluster, const struct service_append *append, const struct load *load)
{
	struct batch *batch = last_alike(cluster, append);
	bool plain = append->expected == SERVICE_ANYWHERE && append->session == 0;
	if (batch != NULL && is_open(batch) &&
	    (batch->append_count == 0 ||
	     (plain && batch->patience == append->patience && append->deadline < batch->deadline + JOINED_MS &&
	      batch->level == load->level && batch_payload(batch) < CLUSTER_BATCH_SIZE &&
	      batch->run_count < (batch->produced ? LOG_SESSIONS_MAX : PLACE_RUNS_MAX) &&
	      fits_with_runs(batch, append, load))))
		return batch;
	batch = batch_create();
	if (batch != NULL)
		list_add(&cluster->appends.waiting, batch);
	return batch;
}

static int refused(int status)
{
	observe_refused_appends(status, 1);
	return status;
}

int append_op(struct service *service, struct service_append *append, const struct service_batch *records)
{
	struct cluster *cluster = of(service);
	if (!cluster->started || cluster->stopping || cluster->failure != 0)
		return refused(-ESHUTDOWN);
	if (cluster->members.removed)
		return refused(join_refuse(cluster));
	if (append->log != SERVICE_DEFAULT_LOG && catalog_row(&cluster->logs.served, append->log) == NULL)
		return refused(served_absence(cluster, append->log));
	const struct load load = load_of(cluster, append, records);
	const size_t counted = load.size + load.attributes_size + (size_t)load.count * RECORD_OVERHEAD;
	if (cluster->appends.queue_count >= CLUSTER_QUEUE_COUNT_MAX ||
	    (cluster->appends.queue_count > 0 && cluster->appends.queue_size + counted > CLUSTER_QUEUE_SIZE_MAX))
		return refused(-EAGAIN);
	append->deadline = service_deadline(append->patience, cluster_now(cluster), cluster->deadline_ms);
	struct batch *batch = open_batch(cluster, append, &load);
	if (batch == NULL || place_reserve(batch, append) != 0)
		return refused(-ENOMEM);
	if ((append->log != SERVICE_DEFAULT_LOG || append->producer.id != 0 || load.attributes_size > 0) &&
	    !fits_with_runs(batch, append, &load))
		return -EMSGSIZE;
	int rc = batch_add_records(batch, records, load.size, load.attributes_size);
	if (rc != 0)
		/* An empty batch may stay: the next append takes it. */
		return rc == -ENOBUFS ? -EMSGSIZE : refused(rc); /* interfaces count what is too large */
	append->count = load.count;
	place_add(batch, append, (uint32_t)load.size);
	if (append->producer.id != 0)
		produce_add(cluster, batch, append);
	append->begun_ns = cluster->host->time_ns(cluster->host);
	append->next = NULL;
	if (batch->append_count == 0) {
		batch->deadline = append->deadline;
		batch->level = load.level;
		batch->patience = append->patience;
		batch->expected = append->expected;
		batch->session = append->session;
		batch->key = append->session_key;
		batch->sequence = append->sequence;
	}
	*batch->last = append;
	batch->last = &append->next;
	batch->append_count++;
	batch->size += counted;
	cluster->appends.queue_count++;
	cluster->appends.queue_size += counted;
	cluster->host->wake_soon(cluster->host);
	return SERVICE_PENDING;
}

void append_ready_op(struct service *service)
{
	struct cluster *cluster = of(service);
	/* The queue may have drained meanwhile, or never will again: the turn looks. */
	cluster->host->wake_soon(cluster->host);
}

/* ---- Proposing ---- */

/* What the disk has no room for is refused, before it becomes an entry. */
static bool has_room(struct cluster *cluster, uint32_t size)
{
	if (room_for_records(cluster, size))
		return !members_full(cluster);
	/* There may be room again by the next time; or another voter has some, and may lead. */
	chore_retry(cluster);
	if (!cluster_alone(cluster))
		members_hand_over(cluster);
	return false;
}

/* What the machine knows of a batch under a session. */
static enum machine_answer find(const struct cluster *cluster, const struct batch *batch, struct machine_result *result)
{
	/* A session from before what is damaged may have more records than it knows of. */
	if (cluster->machine_broken && batch->session <= cluster->broken_entry)
		return MACHINE_ENDED;
	return machine_find(&cluster->machine, batch->session, batch->key, batch->sequence,
	                    log_frame_count(batch->frame), result);
}

/* Whether it is in the log already, and its offsets are being read from there. */
static bool awaits_recall(struct cluster *cluster, struct batch *batch)
{
	struct machine_result result;
	return batch->session != 0 && batch->run_count > 1 && find(cluster, batch, &result) == MACHINE_KNOWN &&
	       place_recall(cluster, batch, result.entry) == -EAGAIN;
}

/* Its session is not in the machine. Ended: told once what has ended it is committed, since a tail that is cut has ended
 * nothing. Opened behind this log: told once it is sure that this log is the newest. */
static void decide_ended(struct cluster *cluster, struct batch *batch)
{
	int status = batch->key == 0 || batch->sent ? -ETIMEDOUT : -EKEYEXPIRED;
	if (batch->session > cluster->machine.entry)
		append_doubt(cluster, batch, status, 0, 0);
	else
		append_settle(cluster, batch, status, cluster->machine.entry, 0);
}

/* Decides a batch of which the machine knows. True when it was. */
static bool decide_known(struct cluster *cluster, struct batch *batch)
{
	struct machine_result result;
	switch (find(cluster, batch, &result)) {
	case MACHINE_NEW:
		return false;
	case MACHINE_KNOWN:
		/* By that entry it may be known to later leaders, too. */
		batch->sent = true;
		append_settle(cluster, batch, place_recall(cluster, batch, result.entry) == 0 ? 0 : -ETIMEDOUT,
		              result.entry, result.offset);
		return true;
	case MACHINE_ENDED:
		forward_session_ended(cluster, batch->session);
		decide_ended(cluster, batch);
		return true;
	case MACHINE_UNKNOWN:
		forward_session_ended(cluster, batch->session);
		append_settle(cluster, batch, -ETIMEDOUT, 0, 0);
		return true;
	case MACHINE_INVALID:
		append_settle(cluster, batch, -EINVAL, 0, 0);
		return true;
	}
	return false;
}

/* Decides a batch that needs no entry of its own. True when it was. */
static bool decide(struct cluster *cluster, struct batch *batch, uint64_t next_offset)
{
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	if (batch->session != 0 && !MUTANT(RETRY_IS_NEW) && decide_known(cluster, batch))
		return true;
	/* An offset that damage hides must not be given again. */
	if (catalog_active(&cluster->machine.logs) ? cluster->machine.logs.lost : !place_is_plain(batch)) {
		append_settle(cluster, batch, batch->sent || batch->origin != 0 ? -ETIMEDOUT : -EUCLEAN, 0, 0);
		return true;
	}
	if (batch->expected == SERVICE_ANYWHERE || batch->expected == next_offset)
		return false;
	/* Taken: told once that record is committed. Ahead: told once it is sure that this log is the newest. */
	if (batch->expected < next_offset)
		append_settle(cluster, batch, -EEXIST, tail.entry, 0);
	else
		append_doubt(cluster, batch, -ENXIO, 0, 0);
	return true;
}

/* The batches that go into one frame. */
struct gathering {
	struct batch_list batches;
	size_t data_size, frame_size;
	uint32_t count; /* records */
	uint32_t batch_count, run_count, row_count;
	bool viewed; /* the frame gets runs */
};

/* The session rows that it takes in a frame that has any. */
static uint32_t rows_of(const struct batch *batch)
{
	return batch->produced ? batch->run_count : 1;
}

/* Whether one more batch goes into the frame. */
static bool fits(const struct gathering *gathering, const struct batch *batch)
{
	if (gathering->batches.first == NULL)
		return true;
	return gathering->batch_count < GATHERED_MAX && gathering->run_count + batch->run_count <= LOG_RUNS_MAX &&
	       gathering->row_count + rows_of(batch) <= LOG_SESSIONS_MAX &&
	       gathering->data_size + batch_payload(batch) <= CLUSTER_BATCH_SIZE &&
	       gathering->frame_size + log_frame_size(batch->frame) <= LOG_FRAME_SIZE_MAX / 2;
}

/* Whether a batch has numbers of one that is gathered: the same one, that came again by another way; or no right sender's. */
static bool overlaps(const struct gathering *gathering, const struct batch *batch)
{
	for (const struct batch *other = gathering->batches.first; other != NULL; other = other->next) {
		uint32_t count = log_frame_count(batch->frame), other_count = log_frame_count(other->frame);
		if (batch->session != 0 && batch->session == other->session &&
		    batch->sequence < other->sequence + other_count && other->sequence < batch->sequence + count)
			return true;
	}
	return false;
}

/* The offset that a batch would get. A batch for a removed log
 * meets any condition: it is void. */
static uint64_t offset_for(const struct cluster *cluster, const struct gathering *gathering, const struct batch *batch)
{
	const struct catalog_row *row = catalog_row(&cluster->machine.logs, batch->runs[0].log);
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	if (!gathering->viewed)
		return tail.next_offset + gathering->count;
	return row != NULL ? row->log.next_offset : batch->expected;
}

static void gather(struct cluster *cluster, struct gathering *gathering)
{
	*gathering = (struct gathering){.viewed = catalog_active(&cluster->machine.logs)};
	list_init(&gathering->batches);
	producers_clear(&cluster->appends.gathered);
	while (cluster->appends.waiting.first != NULL) {
		struct batch *batch = cluster->appends.waiting.first;
		if (batch->origin == 0 && batch->append_count == 0) {
			batch_destroy(list_take(&cluster->appends.waiting));
			continue;
		}
		uint64_t next_offset = offset_for(cluster, gathering, batch);
		uint64_t compared = MUTANT(CONDITION_OF_COMMITTED) ? cluster->applied.next_offset : next_offset;
		/* Its offset may be taken by a record that is only being gathered: that one must be an entry first. */
		if (batch->expected < next_offset && next_offset - batch->expected <= gathering->count)
			return;
		if (level_awaited(cluster, batch) || !forward_prepare(cluster, batch) || !fits(gathering, batch) ||
		    awaits_recall(cluster, batch))
			return;
		bool twin = overlaps(gathering, batch);
		/* That one must be an entry first, and is found then. */
		if (twin && !MUTANT(TAKEN_TWICE))
			return;
		list_take(&cluster->appends.waiting);
		if (twin) {
			append_settle(cluster, batch, -EINVAL, 0, 0);
			continue;
		}
		if (decide(cluster, batch, compared))
			continue;
		if (!batch->produced)
			place_batch(cluster, batch);
		else if (!produce_place(cluster, batch, gathering->batch_count == 0))
			continue;
		gathering->row_count += rows_of(batch);
		gathering->batch_count++;
		gathering->run_count += batch->run_count;
		gathering->count += log_frame_count(batch->frame);
		gathering->data_size += batch_payload(batch);
		gathering->frame_size += log_frame_size(batch->frame);
		list_add(&gathering->batches, batch);
	}
}

/* A batch that goes alone goes as it is, if its frame is still open. */
static int join_frames(const struct gathering *gathering, struct log_frame **frame)
{
	struct batch *first = gathering->batches.first;
	int rc = 0;
	if (first->next == NULL && !first->closed) {
		*frame = log_frame_ref(first->frame);
	} else {
		rc = log_frame_create(frame);
		for (const struct batch *batch = first; rc == 0 && batch != NULL; batch = batch->next)
			rc = log_frame_add_frame(*frame, batch->frame);
	}
	for (const struct batch *batch = first; rc == 0 && gathering->viewed && batch != NULL; batch = batch->next)
		rc = log_frame_add_runs(*frame, batch->runs, batch->run_count);
	bool sessions = false;
	for (const struct batch *batch = first; batch != NULL; batch = batch->next)
		sessions = sessions || batch->session != 0 || batch->produced;
	for (const struct batch *batch = first; rc == 0 && sessions && batch != NULL; batch = batch->next) {
		const struct log_session row = {
			.session = batch->session, .sequence = batch->sequence, .count = log_frame_count(batch->frame)};
		rc = batch->produced ? produce_add_rows(batch, *frame) : log_frame_add_session(*frame, &row);
	}
	return rc;
}

static int submit(struct cluster *cluster, struct gathering *gathering, struct log_frame *frame)
{
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	struct log_header header = {.term = core_term(cluster->core),
	                            .type = LOG_RECORDS,
	                            .commit = cluster->commit,
	                            .time_ns = clock_stamp(cluster, &tail),
	                            .newest = catalog_is_newest(&cluster->machine.logs)};
	log_frame_close(frame, &tail, &header);
	if (gathering->batches.first->frame == frame)
		gathering->batches.first->closed = true;
	cluster->appends.proposing = &gathering->batches;
	int rc = core_submit(cluster->core, cluster_now(cluster), frame);
	cluster->appends.proposing = NULL;
	return rc;
}

static void settle_all(struct cluster *cluster, struct batch_list *list, int status)
{
	while (list->first != NULL)
		append_settle(cluster, list_take(list), status, 0, 0);
}

static int propose(struct cluster *cluster, struct gathering *gathering)
{
	struct log_frame *frame = NULL;
	int rc = join_frames(gathering, &frame);
	if (rc == -ENOBUFS) {
		/* Its sender left no room for the row of its session. */
		log_frame_unref(frame);
		settle_all(cluster, &gathering->batches, -EMSGSIZE);
		return 0;
	}
	if (rc == 0 && !has_room(cluster, log_frame_size(frame))) {
		log_frame_unref(frame);
		settle_all(cluster, &gathering->batches, -ENOSPC);
		return 0;
	}
	if (rc == 0)
		rc = submit(cluster, gathering, frame);
	log_frame_unref(frame);
	/* Leadership is being handed over. */
	if (rc == -EHOSTUNREACH)
		list_prepend(&cluster->appends.waiting, &gathering->batches);
	return rc;
}

int append_propose(struct cluster *cluster, struct clog_error *err)
{
	int rc = 0;
	while (rc == 0 && cluster->appends.waiting.first != NULL && !clock_waits(cluster) &&
	       cluster_ready(cluster) && !room_is_far_ahead(cluster)) {
		struct gathering gathering;
		gather(cluster, &gathering);
		place_undo(cluster, &gathering.batches);
		if (gathering.batches.first == NULL)
			break;
		rc = propose(cluster, &gathering);
		if (rc != 0 && rc != -EHOSTUNREACH) {
			list_prepend(&cluster->appends.proposed, &gathering.batches);
			if (log_failure(cluster->log, err) == 0)
				clog_error_set(err, rc, "an entry could not be proposed");
		}
	}
	return rc == -EHOSTUNREACH ? 0 : rc;
}

void append_accepted(struct cluster *cluster, const struct log_tail *after)
{
	uint64_t count = 0, size = 0;
	for (const struct batch *batch = cluster->appends.proposing->first; batch != NULL; batch = batch->next) {
		count += log_frame_count(batch->frame);
		size += log_frame_data_size(batch->frame);
	}
	observe_batch(count, size);
	uint64_t offset = after->next_offset - count;
	const uint64_t now_ns = cluster->host->time_ns(cluster->host);
	if (trace_on())
		spans_propose(cluster, after->entry, now_ns);
	while (cluster->appends.proposing->first != NULL) {
		struct batch *batch = list_take(cluster->appends.proposing);
		/* Another decision may have gone before, and was lost with the record that it was made by. */
		batch->status = 0;
		batch->entry = after->entry;
		batch->first_offset = catalog_active(&cluster->machine.logs) ? place_outcome(batch, 0) : offset;
		batch->sent = true;
		if (batch->proposed_ns == 0)
			batch->proposed_ns = now_ns;
		batch->written_ns = 0;
		offset += log_frame_count(batch->frame);
		list_add(&cluster->appends.proposed, batch);
	}
}

void append_written(struct cluster *cluster)
{
	const uint64_t now_ns = cluster->host->time_ns(cluster->host), durable = log_durable(cluster->log);
	for (struct batch *batch = cluster->appends.proposed.first; batch != NULL && batch->entry <= durable;
	     batch = batch->next)
		if (batch->written_ns == 0)
			batch->written_ns = now_ns;
}
