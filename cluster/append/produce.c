/* Appends of idempotent producers. Those of all producers and logs share batches, in which each is a *part*: a run and
 * a session row. The leader judges each part by itself (machine/producers.h), and makes the run void unless the part is
 * new. So the entry's commit also confirms its refusals. A batch without new parts needs only a confirmed term.
 *
 * Such a batch needs no session, since the table recognises its parts when it is sent again. But order matters: a
 * member has one of them at the leader at a time, and those that come back to wait are sorted by age. */
#include "cluster/state.h"

#include <errno.h>

void produce_add(struct cluster *cluster, struct batch *batch, const struct service_append *append)
{
	if (!batch->produced)
		batch->ordinal = cluster->appends.produced_count++;
	batch->produced = true;
	batch->parts[append->run] = (struct part){.producer = append->producer};
}

int produce_add_rows(const struct batch *batch, struct log_frame *frame)
{
	int rc = 0;
	for (uint32_t i = 0; rc == 0 && i < batch->run_count; i++) {
		const struct log_session row = producers_to_session(&batch->parts[i].producer, batch->runs[i].count);
		rc = log_frame_add_session(frame, &row);
	}
	return rc;
}

int produce_receive(const struct cluster *cluster, struct batch *batch)
{
	if (catalog_level(&cluster->machine.logs) < PRODUCERS_LEVEL ||
	    log_frame_sessions(batch->frame) != batch->run_count || batch->expected != SERVICE_ANYWHERE)
		return -EBADMSG;
	if (batch_reserve_parts(batch, batch->run_count) != 0)
		return -ENOMEM;
	for (uint32_t i = 0; i < batch->run_count; i++) {
		struct log_session row;
		log_frame_session(batch->frame, i, &row);
		if (!producers_of_session(&row, &batch->parts[i].producer) || row.count != batch->runs[i].count)
			return -EBADMSG;
	}
	batch->produced = true;
	return 0;
}

/* ---- The leader's verdicts ---- */

/* Checks a producer's append. Gives its run an offset if it is new, and else voids it. Returns as in struct part. */
static uint64_t place_part(struct cluster *cluster, struct log_run *run, const struct service_producer *producer,
                           struct service_dues dues)
{
	struct producers *const gathered = &cluster->appends.gathered;
	const struct producers *const table = &cluster->machine.producers;
	const struct producers_batch batch = {*producer, run->log, run->count};
	uint64_t offset;
	run->offset = LOG_RUN_VOID;
	run->position = 0;
	const struct catalog_row *const log = catalog_row(&cluster->machine.logs, run->log);
	if (log == NULL)
		return LOG_RUN_VOID;
	const struct producers_row *row = producers_find(gathered, producer->id, run->log);
	if (row == NULL || MUTANT(GATHERED_NOT_COUNTED))
		row = producers_find(table, producer->id, run->log);
	const int verdict = producers_judge(table, row, &batch, &offset);
	if (verdict != PRODUCERS_NEW)
		return verdict == 0 ? offset : LOG_RUN_VOID + (uint64_t)-verdict;
	if (place_is_capped(log, run->size))
		return LOG_RUN_VOID + EDQUOT;
	if (due_is_overtaken(&cluster->machine.logs, &log->log, dues))
		return LOG_RUN_VOID + ERANGE;
	catalog_place(&cluster->machine.logs, run);
	producers_note(gathered, row, &batch, run->offset);
	return run->offset;
}

bool produce_place(struct cluster *cluster, struct batch *batch, bool first)
{
	struct producers *const gathered = &cluster->appends.gathered;
	struct log_bytes notes = due_notes(cluster, batch);
	bool appends = false;
	batch->exposed_before = batch->exposed;
	if (producers_reserve(gathered, gathered->count + batch->run_count) != 0) {
		append_settle(cluster, batch, -ENOMEM, 0, 0);
		return false;
	}
	for (uint32_t i = 0; i < batch->run_count; i++) {
		catalog_prefetch(&cluster->machine.logs, batch->runs, i, batch->run_count);
		batch->parts[i].outcome = place_part(cluster, &batch->runs[i], &batch->parts[i].producer,
		                                     due_of_run(cluster, &notes, &batch->runs[i]));
		appends = appends || batch->runs[i].offset != LOG_RUN_VOID;
	}
	/* If other batches are gathered, these answers may depend on them, so the batch must share their entry. */
	if (appends || !first)
		return true;
	append_doubt(cluster, batch, 0, cluster->machine.entry, batch->parts[0].outcome);
	return false;
}

/* ---- Order ---- */

void produce_sort(struct cluster *cluster)
{
	const struct batch *newest = NULL; /* the last of the batches that are sorted so far, at the list's front */
	for (struct batch *batch = BATCH_FIRST(cluster, BATCH_WAITING), *next; batch != NULL; batch = next) {
		struct batch *before = BATCH_FIRST(cluster, BATCH_WAITING);
		next = batch->next;
		if (!batch->produced || batch->origin != 0)
			continue;
		if (newest == NULL || newest->ordinal < batch->ordinal) {
			before = newest != NULL ? newest->next : before;
			newest = batch;
		} else {
			while (before->ordinal < batch->ordinal)
				before = before->next;
		}
		batch_move(cluster, batch, BATCH_WAITING, before);
	}
}

/* ---- Ids ---- */

int produce_issue(struct cluster *cluster, uint64_t *value)
{
	struct cluster_host *const host = cluster->host;
	/* Raising the level prevents a downgrade. That is not worth it for a producer that a full disk refuses. */
	if (catalog_level(&cluster->machine.logs) < PRODUCERS_LEVEL && room_is_short(cluster))
		return -ENOSPC;
	int rc = propose_level(cluster, PRODUCERS_LEVEL, value);
	/* Any client may ask for an id, so this must not use up the disk space that is reserved for trims. */
	if (rc == 0)
		rc = room_admit(cluster, CONTROL_SIZE);
	if (rc != 0)
		return rc;
	*value = producers_free_id(&cluster->machine.producers, host->time_ns(host), host->random(host));
	const struct control control = {.type = CONTROL_PRODUCER, .producer = *value};
	return *value == 0 ? -EMLINK : propose_control(cluster, &control);
}
