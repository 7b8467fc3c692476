/* What becomes of appends once they are decided: answered when their entry is applied, sent again when the leader is
 * another one, given up when their time is over. */
#include "cluster/state.h"

#include "base/observe/observe.h"

#include <errno.h>

static void leave_queue(struct cluster *cluster, const struct batch *batch)
{
	cluster->appends.queue_count -= batch->append_count;
	cluster->appends.queue_size -= batch->size;
}

void append_settle(struct cluster *cluster, struct batch *batch, int status, uint64_t entry, uint64_t first_offset)
{
	batch->status = status;
	batch->entry = entry;
	batch->first_offset = first_offset;
	list_add(&cluster->appends.settled, batch);
	cluster->host->wake_soon(cluster->host);
}

void append_doubt(struct cluster *cluster, struct batch *batch, int status, uint64_t entry, uint64_t first_offset)
{
	batch->status = status;
	batch->entry = entry;
	batch->first_offset = first_offset;
	list_add(&cluster->appends.doubtful_next, batch);
	echo_begin(cluster);
}

void append_doubts_begin(struct cluster *cluster)
{
	list_prepend(&cluster->appends.doubtful, &cluster->appends.doubtful_next);
}

void append_doubts_settle(struct cluster *cluster)
{
	while (cluster->appends.doubtful.first != NULL) {
		struct batch *batch = list_take(&cluster->appends.doubtful);
		append_settle(cluster, batch, batch->status, batch->entry, batch->first_offset);
	}
}

void append_doubts_forget(struct cluster *cluster)
{
	list_prepend(&cluster->appends.waiting, &cluster->appends.doubtful_next);
	list_prepend(&cluster->appends.waiting, &cluster->appends.doubtful);
}

void append_apply(struct cluster *cluster, struct batch_list *done)
{
	struct batch_list left;
	list_init(done);
	list_init(&left);
	while (cluster->appends.proposed.first != NULL &&
	       (cluster->appends.proposed.first->entry <= cluster->applied.entry || MUTANT(ANSWERED_EARLY))) {
		struct batch *batch = list_take(&cluster->appends.proposed);
		observe_add(OBSERVE_APPENDED_RECORDS, log_frame_count(batch->frame));
		observe_add(OBSERVE_APPENDED_BYTES, log_frame_data_size(batch->frame));
		leave_queue(cluster, batch);
		list_add(done, batch);
	}
	while (cluster->appends.settled.first != NULL) {
		struct batch *batch = list_take(&cluster->appends.settled);
		/* A member that gets no log has nothing to wait for. */
		bool ready = batch->entry <= cluster->applied.entry || cluster_detached(cluster) ||
		             MUTANT(SETTLED_EARLY);
		if (ready)
			leave_queue(cluster, batch);
		list_add(ready ? done : &left, batch);
	}
	list_prepend(&cluster->appends.settled, &left);
}

static void answer(struct cluster *cluster, struct batch *batch, int status)
{
	uint64_t now_ns = cluster->host->time_ns(cluster->host);
	/* One that fails has nothing to say of another's batch: an earlier leader may have appended it. */
	if (batch->origin != 0 && cluster->failure == 0)
		place_answer(cluster, batch, status);
	if (trace_on())
		spans_answer(cluster, batch, status, now_ns);
	if (status != 0)
		observe_refused_appends(status, batch->append_count);
	struct observe_append times = {
		.proposed_ns = batch->proposed_ns, .written_ns = batch->written_ns, .ended_ns = now_ns};
	if (status == 0 && batch->origin != 0 && batch->written_ns != 0)
		observe_append(&times);
	if (status == 0 && batch->written_ns != 0)
		pace_note(&cluster->peers.pace, cluster_now(cluster), now_ns - batch->proposed_ns,
		          log_frame_size(batch->frame));
	for (struct service_append *append = batch->first, *next; append != NULL; append = next) {
		/* The callback may free it. */
		next = append->next;
		place_finish(batch, append, status);
		times.begun_ns = append->begun_ns;
		if (status == 0)
			observe_append(&times);
		append->cb(append, append->arg);
	}
	batch_destroy(batch);
}

void append_answer(struct cluster *cluster, struct batch_list *done, int status)
{
	while (done->first != NULL) {
		struct batch *batch = list_take(done);
		const uint64_t entry = batch->entry;
		answer(cluster, batch, status == 0 ? batch->status : status);
		if (trace_on() && (done->first == NULL || done->first->entry != entry))
			spans_end_round(cluster, entry, cluster->host->time_ns(cluster->host));
	}
}

/* ---- When the leader changes, and when time is up ---- */

/* Sorts a list's batches: own ones that may be sent again, or are to wait, to `again`. Of other members' their senders
 * will think. What has neither a session nor producers can be neither sent again nor called refused. */
static void sort_out(struct cluster *cluster, struct batch_list *list, struct batch_list *again)
{
	struct batch_list left;
	list_init(&left);
	list_prepend(&left, list);
	while (left.first != NULL) {
		struct batch *batch = list_take(&left);
		if (batch->origin != 0) {
			leave_queue(cluster, batch);
			batch_destroy(batch);
		} else if (batch->sent && batch->session == 0 && !batch->produced) {
			append_settle(cluster, batch, -ETIMEDOUT, 0, 0);
		} else {
			batch->wait = 0;
			list_add(again, batch);
		}
	}
}

/* What was decided by entries past that one is undecided again. */
static void unsettle(struct cluster *cluster, uint64_t entry, struct batch_list *again)
{
	struct batch_list left, undecided;
	list_init(&left);
	list_init(&undecided);
	while (cluster->appends.settled.first != NULL) {
		struct batch *batch = list_take(&cluster->appends.settled);
		list_add(batch->entry > entry && !MUTANT(DECISION_KEPT) ? &undecided : &left, batch);
	}
	list_prepend(&cluster->appends.settled, &left);
	sort_out(cluster, &undecided, again);
}

void append_cut(struct cluster *cluster, uint64_t first)
{
	struct batch_list again;
	list_init(&again);
	unsettle(cluster, first - 1, &again);
	list_prepend(&cluster->appends.waiting, &again);
	produce_sort(&cluster->appends.waiting);
}

void append_leader_changed(struct cluster *cluster)
{
	struct batch_list again;
	list_init(&again);
	cluster->appends.session.asked = false;
	spans_leave(cluster);
	sort_out(cluster, &cluster->appends.proposed, &again);
	unsettle(cluster, cluster->commit, &again);
	sort_out(cluster, &cluster->appends.sent, &again);
	sort_out(cluster, &cluster->appends.waiting, &again);
	list_prepend(&cluster->appends.waiting, &again);
	produce_sort(&cluster->appends.waiting);
}

static void expire(struct cluster *cluster, struct batch_list *list, uint64_t now_ms, struct batch_list *done)
{
	struct batch_list left;
	list_init(&left);
	while (list->first != NULL) {
		struct batch *batch = list_take(list);
		/* Its patience may have been shortened, and a member that was removed waits for nothing. */
		const uint64_t latest = service_deadline(cluster->members.removed ? NULL : batch->patience, now_ms,
		                                         cluster->deadline_ms);
		if (batch->deadline > latest)
			batch->deadline = latest;
		if (batch->origin != 0 || batch->append_count == 0 || now_ms < batch->deadline) {
			list_add(&left, batch);
			continue;
		}
		batch->status = batch->sent && !MUTANT(SENT_IS_REFUSED) ? -ETIMEDOUT : -EHOSTUNREACH;
		leave_queue(cluster, batch);
		list_add(done, batch);
	}
	list_prepend(list, &left);
}

void append_expire(struct cluster *cluster, uint64_t now_ms)
{
	struct batch_list done;
	struct batch_list *const lists[] = {&cluster->appends.waiting,  &cluster->appends.sent,
	                                    &cluster->appends.proposed, &cluster->appends.settled,
	                                    &cluster->appends.doubtful, &cluster->appends.doubtful_next};
	list_init(&done);
	for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
		expire(cluster, lists[i], now_ms, &done);
	append_answer(cluster, &done, 0);
}

void append_abandon(struct cluster *cluster)
{
	struct batch *const lists[] = {cluster->appends.waiting.first, cluster->appends.sent.first};
	/* An answer may be on its way. */
	const uint64_t deadline = cluster_now(cluster) + cluster->election_ms;
	for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
		for (struct batch *batch = lists[i]; batch != NULL; batch = batch->next)
			if (batch->deadline > deadline)
				batch->deadline = deadline;
}

void append_finish(struct cluster *cluster)
{
	struct batch_list *const lists[] = {&cluster->appends.waiting,  &cluster->appends.sent,
	                                    &cluster->appends.proposed, &cluster->appends.settled,
	                                    &cluster->appends.doubtful, &cluster->appends.doubtful_next};
	for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
		while (lists[i]->first != NULL)
			batch_destroy(list_take(lists[i]));
	producers_finish(&cluster->appends.gathered);
}

void append_fail(struct cluster *cluster)
{
	/* What was proposed or sent may be on disk, and be found by the next start: unknown. What waited is refused. */
	append_answer(cluster, &cluster->appends.proposed, -ECONNABORTED);
	append_answer(cluster, &cluster->appends.sent, -ECONNABORTED);
	append_answer(cluster, &cluster->appends.settled, -ECONNABORTED);
	echo_forget(cluster);
	while (cluster->appends.waiting.first != NULL) {
		struct batch *batch = list_take(&cluster->appends.waiting);
		answer(cluster, batch, batch->sent ? -ECONNABORTED : -ESHUTDOWN);
	}
	cluster->appends.queue_count = 0;
	cluster->appends.queue_size = 0;
}

bool append_idle(const struct cluster *cluster)
{
	return cluster->appends.queue_count == 0;
}
