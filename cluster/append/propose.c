/* The leader decides the batches that wait, and gathers those that need an entry into frames. */
#include "cluster/state.h"

#include "base/observe/observe.h"

#include <assert.h>
#include <errno.h>

/* The most batches in one entry. It is limited because each batch is compared with all earlier ones in the entry. */
#define GATHERED_MAX 512u

/* Whether the disks have room for a frame. If not, the leader refuses its batches before they become an entry. */
static bool has_room(struct cluster *cluster, uint32_t size)
{
	if (room_for_records(cluster, size))
		return !members_full(cluster);
	/* Background work may free some space for the next attempt, and a voter that has space may lead instead. */
	disk_retry_chores(cluster);
	if (!cluster_alone(cluster))
		members_hand_over(cluster);
	return false;
}

static const struct dedup_session *remembered(const struct cluster *cluster, const struct batch *batch)
{
	return dedup_lookup(&cluster->appends.dedup, &cluster->machine, batch->session, batch->key);
}

/* Looks up a batch's sequence number in its session, to learn whether it is new or was appended before. */
static enum machine_answer find(const struct cluster *cluster, const struct batch *batch, struct machine_result *result)
{
	/* If the session began before damaged entries, the state machine may not know all its records. */
	if (cluster->machine_broken && batch->session <= cluster->broken_entry)
		return MACHINE_ENDED;
	const uint32_t count = log_frame_count(batch->frame);
	const enum machine_answer answer = machine_find(&cluster->machine, batch->session, batch->key, batch->sequence,
	                                                count, result);
	if (answer != MACHINE_ENDED || MUTANT(DEDUP_UNUSED))
		return answer;
	return dedup_find(&cluster->appends.dedup, remembered(cluster, batch), batch->sequence, count,
	                  cluster_now(cluster), result);
}

/* Whether the batch repeats one that is in the log, and must wait while its offsets are read from that entry. */
static bool awaits_recall(struct cluster *cluster, struct batch *batch)
{
	struct machine_result result;
	return batch->session != 0 && batch->run_count > 1 && find(cluster, batch, &result) == MACHINE_KNOWN &&
	       place_recall(cluster, batch, result.entry) == VERDICT_WAIT;
}

/* Refuses a batch whose session is unknown. If the session has ended, the answer waits until the log's end commits. If
 * it was opened past that end, a newer leader may exist, so a majority must confirm the term first. */
static void decide_ended(struct cluster *cluster, struct batch *batch)
{
	int status = batch->key == 0 || batch->exposed ? -ETIMEDOUT : -EKEYEXPIRED;
	if (batch->session > cluster->machine.entry)
		append_doubt(cluster, batch, status, 0, 0);
	else
		append_settle(cluster, batch, status, cluster->machine.entry, 0);
}

/* Decides a batch that is a repetition, or whose session or sequence number is invalid. False if the batch is new. */
static bool decide_known(struct cluster *cluster, struct batch *batch)
{
	struct machine_result result;
	switch (find(cluster, batch, &result)) {
	case MACHINE_NEW:
		return false;
	case MACHINE_KNOWN:
		/* Later leaders may have that entry, too, so the batch can no longer be reported as refused. */
		batch->exposed = true;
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
		/* A newer leader may have opened another session in that entry. */
		if (batch->session > cluster->commit)
			append_doubt(cluster, batch, -EINVAL, 0, 0);
		else
			append_settle(cluster, batch, -EINVAL, 0, 0);
		return true;
	}
	return false;
}

/* Whether a client's session appends to a log that is at its cap, counting the gathered batches. */
static bool meets_cap(const struct cluster *cluster, const struct batch *batch)
{
	return batch->key != 0 &&
	       place_is_capped(catalog_row(&cluster->machine.logs, batch->runs[0].log), batch->runs[0].size);
}

/* Whether a client's session appends records that the log's retention would drop before they are due. */
static bool meets_retention(const struct cluster *cluster, const struct batch *batch)
{
	struct log_bytes notes = batch->key != 0 ? due_notes(cluster, batch) : (struct log_bytes){0};
	const struct catalog *table = &cluster->machine.logs;
	const struct catalog_row *row = notes.size > 0 ? catalog_row(table, batch->runs[0].log) : NULL;
	return row != NULL && due_is_overtaken(table, &row->log, due_of_run(cluster, &notes, batch->runs));
}

static bool is_chained(const struct batch *batch)
{
	return batch->key != 0 && !batch->by_key &&
	       (batch->expected == SERVICE_AFTER_PREVIOUS || batch->expected == SERVICE_NEXT_TO_PREVIOUS);
}

/* Whether a chained batch may have this offset. If the previous batch's entry is lost, this later one is lost, too. */
static bool follows_previous(const struct cluster *cluster, const struct batch *batch, uint64_t offset)
{
	const struct machine_result *previous = machine_previous(&cluster->machine, batch->session, batch->sequence);
	if (previous == NULL && !MUTANT(DEDUP_BREAKS_CHAINS))
		previous = dedup_previous(remembered(cluster, batch), batch->sequence);
	if (previous == NULL || previous->offset >= LOG_RUN_VOID)
		return MUTANT(CHAIN_IGNORED);
	return batch->expected == SERVICE_AFTER_PREVIOUS || previous->offset + previous->count == offset;
}

/* Decides a batch that needs no entry of its own. Returns false if it needs one. */
static bool decide(struct cluster *cluster, struct batch *batch, uint64_t next_offset)
{
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	if (batch->session != 0 && !MUTANT(RETRY_IS_NEW) && decide_known(cluster, batch))
		return true;
	/* If damage hides where the logs end, refuse appends, so that no offset is given out twice. */
	if (catalog_active(&cluster->machine.logs) ? cluster->machine.logs.lost : !place_is_plain(batch)) {
		append_settle(cluster, batch, batch->exposed || batch->origin != 0 ? -ETIMEDOUT : -EUCLEAN, 0, 0);
		return true;
	}
	/* Confirm the term before refusing: a newer leader may have the batch in its log, or know of its lock. */
	if (locking_judge(cluster, batch) != 0) {
		append_doubt(cluster, batch, -ENOLCK, tail.entry, 0);
		return true;
	}
	if (meets_cap(cluster, batch)) {
		append_doubt(cluster, batch, -EDQUOT, tail.entry, 0);
		return true;
	}
	if (meets_retention(cluster, batch)) {
		append_doubt(cluster, batch, -ERANGE, tail.entry, 0);
		return true;
	}
	if (batch->expected == SERVICE_ANYWHERE || batch->expected == next_offset ||
	    (is_chained(batch) && follows_previous(cluster, batch, next_offset)))
		return false;
	/* Refuse a used offset only once its record is committed. One past the end may exist at a newer leader. */
	if (batch->expected < next_offset)
		append_settle(cluster, batch, -EEXIST, tail.entry, 0);
	else if (is_chained(batch))
		append_doubt(cluster, batch, -EEXIST, tail.entry, 0);
	else if (batch->expected == SERVICE_NOWHERE && !has_room(cluster, log_frame_size(batch->frame)))
		append_settle(cluster, batch, -ENOSPC, 0, 0);
	else
		append_doubt(cluster, batch, -ENXIO, 0, 0);
	return true;
}

/* The totals of the gathered batches, which go into one frame. Their invariants:
 *
 * - Only a single batch may exceed the limits of `fits`.
 * - Without runs, all records are for the default log.
 * - The frame has exactly the batches' records, and then the record of `receipts`, if any. It has their runs if
 *   `viewed` is set, and all their session rows if any batch has a session or producers.
 * - A batch with an expected offset gets that offset, unless it is chained, its condition is on keys, or its log was
 *   removed.
 *
 * `add_batch` asserts the first two, and `assert_frame` the others before Raft gets the frame. */
struct gathering {
	size_t data_size, frame_size;
	uint32_t count; /* the number of records */
	uint32_t batch_count, run_count, row_count, id_count;
	struct log_run receipts; /* of the appends with ids; its count is 0 or 1 */
	bool viewed;  /* the cluster has a catalog of logs, so the frame lists its runs */
	bool removes; /* the batches only delete keys, which a full disk still allows */
};

/* The number of session rows that a batch adds to a frame, if the frame has such rows at all. */
static uint32_t rows_of(const struct batch *batch)
{
	return batch->produced ? batch->run_count : 1;
}

static uint32_t ids_of(const struct batch *batch)
{
	return batch->identified ? batch->run_count : 0;
}

/* Whether one more batch goes into the frame. */
static bool fits(const struct gathering *gathering, const struct batch *batch)
{
	if (gathering->batch_count == 0)
		return true;
	return gathering->batch_count < GATHERED_MAX && gathering->run_count + batch->run_count < LOG_RUNS_MAX &&
	       gathering->id_count + ids_of(batch) <= BATCH_PARTS_MAX &&
	       gathering->row_count + rows_of(batch) <= LOG_SESSIONS_MAX &&
	       gathering->data_size + batch_payload(batch) <= CLUSTER_BATCH_SIZE &&
	       gathering->frame_size + log_frame_size(batch->frame) <= LOG_FRAME_SIZE_MAX / 2;
}

/* Whether a batch has to wait for the next frame because the disk is filling. Deletions of keys then get frames of
 * their own, one at a time, so that they are not refused together with other records. */
static bool awaits_room(struct cluster *cluster, const struct gathering *gathering, const struct batch *batch,
                        bool removes)
{
	if (gathering->batch_count == 0)
		return removes && room_delays_removal(cluster, log_frame_size(batch->frame));
	return removes != gathering->removes && room_is_filling(cluster);
}

/* Whether a batch shares sequence numbers with a gathered one. It is then a copy that came through another member, or
 * its sender is faulty. */
static bool overlaps(const struct cluster *cluster, const struct batch *batch)
{
	for (const struct batch *other = BATCH_FIRST(cluster, BATCH_GATHERED); other != NULL; other = other->next) {
		uint32_t count = log_frame_count(batch->frame), other_count = log_frame_count(other->frame);
		if (batch->session != 0 && batch->session == other->session &&
		    batch->sequence < other->sequence + other_count && other->sequence < batch->sequence + count)
			return true;
	}
	return false;
}

/* The offset to compare with a batch's expected one: normally the offset that it would get. The condition is met if its
 * log was removed, or if it is on keys that nobody has written meanwhile. */
static uint64_t offset_for(struct cluster *cluster, const struct gathering *gathering, const struct batch *batch)
{
	const struct catalog_row *row = catalog_row(&cluster->machine.logs, batch->runs[0].log);
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	if (!gathering->viewed)
		return tail.next_offset + gathering->count;
	if (row == NULL || (batch->by_key && !guard_objects(cluster, batch) && batch->expected <= row->log.next_offset))
		return batch->expected;
	return row->log.next_offset;
}

static void add_batch(struct gathering *gathering, const struct batch *batch, bool removes)
{
	gathering->removes = removes && (gathering->removes || gathering->batch_count == 0);
	gathering->row_count += rows_of(batch);
	gathering->id_count += ids_of(batch);
	gathering->batch_count++;
	gathering->run_count += batch->run_count;
	gathering->count += log_frame_count(batch->frame);
	gathering->data_size += batch_payload(batch);
	gathering->frame_size += log_frame_size(batch->frame);
	assert(gathering->viewed || place_is_plain(batch));
	if (gathering->batch_count == 1)
		return;
	assert(gathering->batch_count <= GATHERED_MAX);
	assert(gathering->run_count <= LOG_RUNS_MAX && gathering->row_count <= LOG_SESSIONS_MAX);
	assert(gathering->data_size <= CLUSTER_BATCH_SIZE && gathering->frame_size <= LOG_FRAME_SIZE_MAX / 2);
}

/* The first waiting batch, skipping those whose locks or ids a new leader cannot verify yet, so that they block no
 * others. */
static struct batch *first_decidable(struct cluster *cluster)
{
	struct batch *batch = BATCH_FIRST(cluster, BATCH_WAITING);
	while (batch != NULL && (locking_judge(cluster, batch) == VERDICT_WAIT || ids_delay(cluster, batch)))
		batch = batch->next;
	return batch;
}

/* Gives a batch's runs their offsets. Returns false if it needs no entry after all, and has its answer. */
static bool place(struct cluster *cluster, const struct gathering *gathering, struct batch *batch)
{
	if (batch->produced)
		return produce_place(cluster, batch, gathering->batch_count == 0);
	if (batch->identified)
		return ids_place(cluster, batch, gathering->batch_count == 0);
	place_batch(cluster, batch);
	return true;
}

static void gather(struct cluster *cluster, struct gathering *gathering)
{
	*gathering = (struct gathering){.viewed = catalog_active(&cluster->machine.logs)};
	assert(BATCH_FIRST(cluster, BATCH_GATHERED) == NULL);
	producers_clear(&cluster->appends.gathered);
	for (struct batch *batch; (batch = first_decidable(cluster)) != NULL;) {
		if (batch->origin == 0 && batch->append_count == 0) {
			batch_destroy(cluster, batch);
			continue;
		}
		uint64_t next_offset = offset_for(cluster, gathering, batch);
		uint64_t compared = MUTANT(CONDITION_OF_COMMITTED) ? cluster->applied.next_offset : next_offset;
		/* If a record of this frame may have taken the expected offset, propose the frame before refusing. */
		if (batch->expected < next_offset &&
		    (batch->by_key ? 1 : next_offset - batch->expected) <= gathering->count)
			return;
		/* If records of this frame may have filled the log to its cap, propose the frame before refusing.
		 * Likewise if it may have the batch to which this one is chained. */
		if (gathering->count > 0 && (meets_cap(cluster, batch) || is_chained(batch)))
			return;
		const bool removes = !batch->identified &&
		                     room_is_removal(cluster, batch->frame, batch->runs, batch->run_count);
		if (level_awaited(cluster, batch) || !forward_prepare(cluster, batch) || !fits(gathering, batch) ||
		    awaits_recall(cluster, batch) || awaits_room(cluster, gathering, batch, removes))
			return;
		bool twin = overlaps(cluster, batch);
		/* A copy of this batch is in the frame. Propose that first; the session then has the result. */
		if (twin && !MUTANT(TAKEN_TWICE))
			return;
		if (twin) {
			append_settle(cluster, batch, -EINVAL, 0, 0);
			continue;
		}
		if (decide(cluster, batch, compared) || !place(cluster, gathering, batch))
			continue;
		guard_note(cluster, batch);
		add_batch(gathering, batch, removes);
		batch_move(cluster, batch, BATCH_GATHERED, NULL);
	}
}

/* Makes one frame of the gathered batches. A single batch's own frame is reused, if that is still open. */
static int join_frames(const struct cluster *cluster, const struct gathering *gathering, struct log_frame **frame)
{
	const struct batch *const first = BATCH_FIRST(cluster, BATCH_GATHERED);
	const struct buffer *const receipts = &cluster->appends.ids.gathered;
	int rc = 0;
	if (first->next == NULL && !first->frame_closed && receipts->size == 0) {
		*frame = log_frame_ref(first->frame);
	} else {
		rc = log_frame_create(frame);
		for (const struct batch *batch = first; rc == 0 && batch != NULL; batch = batch->next)
			rc = log_frame_add_frame(*frame, batch->frame);
	}
	if (rc == 0 && receipts->size > 0)
		rc = log_frame_add(*frame, receipts->data, receipts->size);
	for (const struct batch *batch = first; rc == 0 && gathering->viewed && batch != NULL; batch = batch->next)
		rc = log_frame_add_runs(*frame, batch->runs, batch->run_count);
	if (rc == 0 && receipts->size > 0)
		rc = log_frame_add_runs(*frame, &gathering->receipts, 1);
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

static void assert_frame(const struct gathering *gathering, const struct batch *first, const struct log_frame *frame)
{
	const struct log_run *runs;
	assert(log_frame_count(frame) == gathering->count + gathering->receipts.count);
	assert(log_frame_runs(frame, &runs) ==
	       (gathering->viewed ? gathering->run_count + gathering->receipts.count : 0));
	uint64_t plain_offset = log_frame_header(frame)->first_offset;
	for (const struct batch *batch = first; batch != NULL; batch = batch->next) {
		const uint64_t offset = gathering->viewed ? batch->runs[0].offset : plain_offset;
		if (batch->session != 0 || batch->produced)
			assert(log_frame_sessions(frame) == gathering->row_count);
		if (batch->expected != SERVICE_ANYWHERE && !batch->by_key && !is_chained(batch) &&
		    !MUTANT(CONDITION_OF_COMMITTED))
			assert(offset == batch->expected || offset == LOG_RUN_VOID);
		plain_offset += log_frame_count(batch->frame);
	}
}

static int submit(struct cluster *cluster, const struct gathering *gathering, struct log_frame *frame)
{
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	struct log_header header = propose_header(cluster, LOG_RECORDS, &tail);
	header.version = catalog_frame_version(&cluster->machine.logs);
	log_frame_close(frame, &tail, &header);
	assert_frame(gathering, BATCH_FIRST(cluster, BATCH_GATHERED), frame);
	if (BATCH_FIRST(cluster, BATCH_GATHERED)->frame == frame)
		BATCH_FIRST(cluster, BATCH_GATHERED)->frame_closed = true;
	return core_submit(cluster->core, cluster_now(cluster), frame);
}

static void refuse_gathered(struct cluster *cluster, int status)
{
	guard_forget(cluster);
	ids_forget(cluster);
	for (struct batch *batch; (batch = BATCH_FIRST(cluster, BATCH_GATHERED)) != NULL;)
		if (batch->identified)
			ids_refuse(cluster, batch, status);
		else
			append_settle(cluster, batch, status, 0, 0);
}

/* Proposes the flags has_due for the gathered batches, unless a full disk refuses them: that would waste reserve. */
static int propose_flags(struct cluster *cluster, const struct gathering *gathering)
{
	if (has_room(cluster, (uint32_t)gathering->frame_size))
		return due_propose_flags(cluster);
	refuse_gathered(cluster, -ENOSPC);
	return 0;
}

/* Proposes or refuses the gathered batches. Otherwise it returns as core_submit, and they may still be gathered. */
static int propose(struct cluster *cluster, const struct gathering *gathering)
{
	struct log_frame *frame = NULL;
	/* Check this first, because join_frames changes the frame of a single batch. */
	if (due_lacks_flag(cluster))
		return propose_flags(cluster, gathering);
	int rc = join_frames(cluster, gathering, &frame);
	if (rc == -ENOBUFS) {
		/* The sender has made the frame so large that its session's row does not fit. */
		refuse_gathered(cluster, -EMSGSIZE);
		rc = 0;
	} else if (rc == 0 && !has_room(cluster, log_frame_size(frame)) &&
	           (!gathering->removes || room_admit_removal(cluster, log_frame_size(frame)) != 0)) {
		refuse_gathered(cluster, -ENOSPC);
	} else if (rc == 0) {
		if (!gathering->removes)
			room_note_records(cluster);
		rc = submit(cluster, gathering, frame);
	}
	log_frame_unref(frame);
	return rc;
}

int append_propose(struct cluster *cluster, struct clog_error *err)
{
	while (BATCH_FIRST(cluster, BATCH_WAITING) != NULL && !clock_waits(cluster) && cluster_ready(cluster) &&
	       !room_is_far_ahead(cluster)) {
		struct gathering gathering;
		gather(cluster, &gathering);
		gathering.receipts = ids_place_receipts(cluster);
		place_undo(cluster);
		if (BATCH_FIRST(cluster, BATCH_GATHERED) == NULL)
			break;
		const int rc = propose(cluster, &gathering);
		ids_forget(cluster);
		if (rc == VERDICT_NOT_LEADER) {
			guard_forget(cluster);
			batch_move_all(cluster, BATCH_GATHERED, BATCH_WAITING);
			break;
		}
		if (rc != 0) {
			if (log_failure(cluster->log, err) == 0)
				clog_error_set(err, rc, PROPOSE_FAILURE);
			return rc;
		}
		propose_check(cluster, groups_rosters_renew(cluster));
	}
	return 0;
}

void append_accepted(struct cluster *cluster, const struct log_frame *frame, const struct log_tail *after)
{
	uint64_t count = 0, size = 0;
	ids_accepted(cluster, frame);
	for (const struct batch *batch = BATCH_FIRST(cluster, BATCH_GATHERED); batch != NULL; batch = batch->next) {
		count += log_frame_count(batch->frame);
		size += log_frame_data_size(batch->frame);
	}
	observe_batch(count, size);
	uint64_t offset = after->next_offset - count;
	const uint64_t now_ns = cluster->host->time_ns(cluster->host);
	if (trace_on())
		spans_propose(cluster, after->entry, now_ns);
	for (struct batch *batch; (batch = BATCH_FIRST(cluster, BATCH_GATHERED)) != NULL;) {
		/* Reset the status: an earlier answer may have depended on an entry that was truncated since. */
		batch->status = 0;
		batch->entry = after->entry;
		batch->first_offset = catalog_active(&cluster->machine.logs) ? place_outcome(batch, 0) : offset;
		batch->exposed = true;
		if (batch->proposed_ns == 0)
			batch->proposed_ns = now_ns;
		batch->written_ns = 0;
		offset += log_frame_count(batch->frame);
		batch_move(cluster, batch, BATCH_PROPOSED, NULL);
		if (MUTANT(EARLY_UNSYNCED))
			append_answer_early(cluster, batch);
	}
}
