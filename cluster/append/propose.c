/* The leader decides the batches that wait, and gathers those that need an entry into frames. */
#include "cluster/state.h"

#include "base/observe/observe.h"

#include <errno.h>

/* Batches in one entry: each is compared with those that are gathered already. */
#define GATHERED_MAX 512u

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
		if (rc == 0)
			groups_renew(cluster);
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
