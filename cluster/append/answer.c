/* What becomes of appends once they are decided: answered when their entry is applied, sent again when the leader is
 * another one, given up when their time is over. */
#include "cluster/state.h"

#include "base/observe/observe.h"

#include <assert.h>
#include <errno.h>

void append_settle(struct cluster *cluster, struct batch *batch, int status, uint64_t entry, uint64_t first_offset)
{
	batch->status = status;
	batch->entry = entry;
	batch->first_offset = first_offset;
	batch_move(cluster, batch, BATCH_SETTLED, NULL);
	cluster->host->wake_soon(cluster->host);
}

void append_doubt(struct cluster *cluster, struct batch *batch, int status, uint64_t entry, uint64_t first_offset)
{
	batch->status = status;
	batch->entry = entry;
	batch->first_offset = first_offset;
	batch_move(cluster, batch, BATCH_DOUBTFUL, NULL);
	echo_begin(cluster);
}

void append_doubts_begin(struct cluster *cluster)
{
	/* An echo confirms only what was decided before it began. */
	assert(BATCH_FIRST(cluster, BATCH_CONFIRMING) == NULL);
	batch_move_all(cluster, BATCH_DOUBTFUL, BATCH_CONFIRMING);
}

void append_doubts_settle(struct cluster *cluster)
{
	for (struct batch *batch; (batch = BATCH_FIRST(cluster, BATCH_CONFIRMING)) != NULL;)
		append_settle(cluster, batch, batch->status, batch->entry, batch->first_offset);
}

void append_doubts_forget(struct cluster *cluster)
{
	batch_move_all(cluster, BATCH_DOUBTFUL, BATCH_WAITING);
	batch_move_all(cluster, BATCH_CONFIRMING, BATCH_WAITING);
}

void append_answer_early(struct cluster *cluster, const struct batch *batch)
{
	if (!batch->takes_early || place_result_size(batch) > EARLY_DATA_SIZE_MAX ||
	    !early_open(cluster, batch->origin, batch->entry))
		return;
	place_answer(cluster, batch, 0, true);
	if (batch->traced != NULL)
		batch->traced->early_ns = batch->written_ns;
}

void append_written(struct cluster *cluster)
{
	const uint64_t now_ns = cluster->host->time_ns(cluster->host), durable = log_durable(cluster->log);
	for (struct batch *batch = BATCH_FIRST(cluster, BATCH_PROPOSED); batch != NULL && batch->entry <= durable;
	     batch = batch->next)
		if (batch->written_ns == 0) {
			batch->written_ns = now_ns;
			append_answer_early(cluster, batch);
		}
}

void append_apply(struct cluster *cluster)
{
	struct batch *batch, *next;
	while ((batch = BATCH_FIRST(cluster, BATCH_PROPOSED)) != NULL &&
	       (batch->entry <= cluster->applied.entry || MUTANT(ANSWERED_EARLY))) {
		observe_add(OBSERVE_APPENDED_RECORDS, log_frame_count(batch->frame));
		observe_add(OBSERVE_APPENDED_BYTES, log_frame_data_size(batch->frame));
		batch_move(cluster, batch, BATCH_DONE, NULL);
	}
	for (batch = BATCH_FIRST(cluster, BATCH_SETTLED); batch != NULL; batch = next) {
		next = batch->next;
		/* A member that gets no log has nothing to wait for. */
		if (batch->entry <= cluster->applied.entry || cluster_detached(cluster) || MUTANT(SETTLED_EARLY))
			batch_move(cluster, batch, BATCH_DONE, NULL);
	}
}

static void answer(struct cluster *cluster, struct batch *batch, int status)
{
	uint64_t now_ns = cluster->host->time_ns(cluster->host);
	/* The callbacks must not find it in a list. */
	batch_move(cluster, batch, BATCH_NONE, NULL);
	/* One that fails has nothing to say of another's batch: an earlier leader may have appended it. */
	if (batch->origin != 0 && cluster->failure == 0)
		place_answer(cluster, batch, status, false);
	if (trace_on())
		spans_answer(cluster, batch, status, now_ns);
	if (status != 0 && (status != -ENXIO || batch->expected != SERVICE_NOWHERE))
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
		if (append->status == -ETOOMANYREFS && !cluster_leads(cluster))
			writers_report_forwarded(cluster, &batch->parts[append->run].receipt);
		times.begun_ns = append->begun_ns;
		if (status == 0)
			observe_append(&times);
		append->cb(append, append->arg);
	}
	batch_destroy(cluster, batch);
}

/* Answers the batches in a state: each with its own status, or all with this one if it is not 0. */
static void answer_all(struct cluster *cluster, enum batch_state state, int status)
{
	const struct batch_list *list = &cluster->appends.lists[state];
	while (list->first != NULL) {
		const uint64_t entry = list->first->entry;
		answer(cluster, list->first, status == 0 ? list->first->status : status);
		if (trace_on() && (list->first == NULL || list->first->entry != entry))
			spans_end_round(cluster, entry, cluster->host->time_ns(cluster->host));
	}
}

void append_answer(struct cluster *cluster)
{
	answer_all(cluster, BATCH_DONE, 0);
}

/* ---- When the leader changes, and when time is up ---- */

/* Makes a batch wait again, ahead of `before`. Another member's batch is dropped: its sender repeats it. An exposed one
 * with neither a session nor parts can be neither repeated nor called refused. */
static void retry(struct cluster *cluster, struct batch *batch, struct batch *before)
{
	if (batch->origin != 0) {
		batch_destroy(cluster, batch);
	} else if (batch->exposed && batch->session == 0 && !batch_has_parts(batch)) {
		append_settle(cluster, batch, -ETIMEDOUT, 0, 0);
	} else {
		batch->wait = 0;
		batch_move(cluster, batch, BATCH_WAITING, before);
	}
}

/* What was decided by entries past that one is undecided again. */
static void unsettle(struct cluster *cluster, uint64_t entry, struct batch *before)
{
	for (struct batch *batch = BATCH_FIRST(cluster, BATCH_SETTLED), *next; batch != NULL; batch = next) {
		next = batch->next;
		if (batch->entry > entry && !MUTANT(DECISION_KEPT))
			retry(cluster, batch, before);
	}
}

void append_take(struct cluster *cluster, const struct log_frame *frame)
{
	/* The table stays empty until a repair, whose replay then fills it. */
	if (cluster->machine_broken && !MUTANT(DEDUP_TRUSTS_DAMAGE))
		dedup_clear(&cluster->appends.dedup);
	else
		dedup_take(&cluster->appends.dedup, &cluster->machine, frame, cluster_now(cluster));
}

void append_installed(struct cluster *cluster)
{
	if (!MUTANT(DEDUP_SURVIVES_SNAPSHOT))
		dedup_clear(&cluster->appends.dedup);
}

void append_cut(struct cluster *cluster, uint64_t first)
{
	dedup_cut(&cluster->appends.dedup, first);
	unsettle(cluster, first - 1, BATCH_FIRST(cluster, BATCH_WAITING));
	produce_sort(cluster);
}

void append_leader_changed(struct cluster *cluster)
{
	struct batch *waiting = BATCH_FIRST(cluster, BATCH_WAITING);
	cluster->appends.session.asked = false;
	dedup_elected(&cluster->appends.dedup, cluster_now(cluster));
	spans_leave(cluster);
	if (!MUTANT(RECEIPTS_OUTLIVE_TERM))
		ids_reset(cluster);
	guard_forget(cluster);
	while (BATCH_FIRST(cluster, BATCH_PROPOSED) != NULL)
		retry(cluster, BATCH_FIRST(cluster, BATCH_PROPOSED), waiting);
	unsettle(cluster, cluster->commit, waiting);
	while (BATCH_FIRST(cluster, BATCH_FORWARDED) != NULL)
		retry(cluster, BATCH_FIRST(cluster, BATCH_FORWARDED), waiting);
	for (struct batch *next; waiting != NULL; waiting = next) {
		next = waiting->next;
		retry(cluster, waiting, next);
	}
	produce_sort(cluster);
}

static void expire(struct cluster *cluster, struct batch *batch, uint64_t now_ms)
{
	/* Its patience may have been shortened. */
	const uint64_t latest = service_deadline(batch->patience, now_ms, cluster->deadline_ms);
	if (batch->deadline > latest)
		batch->deadline = latest;
	const bool abandoned = cluster->members.removed && now_ms >= batch->removed_deadline;
	if (batch->origin != 0 || batch->append_count == 0 || (now_ms < batch->deadline && !abandoned))
		return;
	batch->status = batch->exposed && !MUTANT(SENT_IS_REFUSED) ? -ETIMEDOUT : -EHOSTUNREACH;
	batch_move(cluster, batch, BATCH_DONE, NULL);
}

void append_expire(struct cluster *cluster)
{
	const uint64_t now_ms = cluster_now(cluster);
	for (enum batch_state state = BATCH_WAITING; state < BATCH_DONE; state++)
		for (struct batch *batch = BATCH_FIRST(cluster, state), *next; batch != NULL; batch = next) {
			next = batch->next;
			expire(cluster, batch, now_ms);
		}
	append_answer(cluster);
}

void append_abandon(struct cluster *cluster)
{
	for (enum batch_state state = BATCH_WAITING; state < BATCH_DONE; state++) {
		/* An answer may be on its way, and a batch that has one may yet be applied. */
		const uint64_t wait_ms = state <= BATCH_FORWARDED ? cluster->election_ms : cluster->deadline_ms;
		for (struct batch *batch = BATCH_FIRST(cluster, state); batch != NULL; batch = batch->next)
			batch->removed_deadline = cluster_now(cluster) + wait_ms;
	}
}

void append_finish(struct cluster *cluster)
{
	for (enum batch_state state = BATCH_WAITING; state < BATCH_STATES; state++)
		for (struct batch *batch; (batch = BATCH_FIRST(cluster, state)) != NULL;) {
			batch->first = NULL; /* the callers may have freed their appends */
			batch_destroy(cluster, batch);
		}
	pool_finish(&cluster->appends.backlog.count);
	pool_finish(&cluster->appends.backlog.size);
	producers_finish(&cluster->appends.gathered);
	dedup_clear(&cluster->appends.dedup);
	ids_reset(cluster);
}

void append_refuse_waiting(struct cluster *cluster)
{
	for (struct batch *batch; (batch = BATCH_FIRST(cluster, BATCH_WAITING)) != NULL;)
		answer(cluster, batch, batch->exposed ? -ECONNABORTED : -ESHUTDOWN);
}

void append_fail(struct cluster *cluster)
{
	/* What was proposed or sent may be on disk, and be found by the next start: unknown. What waited is refused. */
	answer_all(cluster, BATCH_GATHERED, -ECONNABORTED);
	answer_all(cluster, BATCH_PROPOSED, -ECONNABORTED);
	answer_all(cluster, BATCH_FORWARDED, -ECONNABORTED);
	answer_all(cluster, BATCH_SETTLED, -ECONNABORTED);
	echo_forget(cluster);
	append_refuse_waiting(cluster);
	assert(append_idle(cluster));
}

bool append_idle(const struct cluster *cluster)
{
	return cluster->appends.backlog.count.total == 0;
}
