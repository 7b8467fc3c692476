/* Records with a due time (service/readers/due.h). The member that gets one waits for the cluster's level (level.c).
 * The leader finds the headers again in the frames that it is about to propose, so a forwarded batch needs no mark. If
 * a log lacks has_due, an entry that sets it goes first: no log can then have the record without the flag.
 *
 * Below that level the header means nothing. An older member may forward it, and the leader passes it on. */
#include "cluster/state.h"

#include <errno.h>

/* Whether a reader is known to be a work queue. One without settings shows it only by its workers or waiting jobs. */
static bool is_queue(const struct readers_row *row)
{
	return service_delivery_settings(&row->reader.delivery) != 0 || row->holder == READERS_WORKERS ||
	       row->reader.waiting > 0;
}

/* Whether `keep` protects a job until it is due. Only workers wait for a job: a holder or a Kafka group passes it at
 * once, and retention then goes on. So a queue must have `keep`; if no queue is known, any reader may be one, except
 * that of the history. */
static bool is_kept(const struct readers *readers, uint32_t log)
{
	bool has_queue = false;
	bool any_keeps = false;
	const struct readers_row *row;
	for (uint32_t i = readers_first(readers, log); (row = readers_of_log(readers, i, log)) != NULL; i++) {
		if (row->reader.of_group || service_reader_is_history(&row->reader))
			continue;
		if (is_queue(row) && row->reader.keep)
			return true;
		has_queue = has_queue || is_queue(row);
		any_keeps = any_keeps || row->reader.keep;
	}
	return any_keeps && !has_queue;
}

bool due_is_overtaken(const struct catalog *table, const struct service_log *log, struct service_dues dues)
{
	return service_delay_is_overtaken(dues.longest_ns, false, log->retain_ns) && !is_kept(&table->readers, log->id);
}

struct log_bytes due_notes(const struct cluster *cluster, const struct batch *batch)
{
	const struct log_bytes notes = log_frame_notes(batch->frame);
	const bool may_have = notes.size > 0 && catalog_level(&cluster->machine.logs) >= SERVICE_AGENDA_LEVEL &&
	                      service_due_may_be_in(notes.data, notes.size);
	return may_have ? notes : (struct log_bytes){0};
}

struct service_dues due_of_run(const struct cluster *cluster, struct log_bytes *notes, const struct log_run *run)
{
	struct service_dues dues = {0};
	const uint64_t now_ns = notes->size > 0 ? cluster->host->time_ns(cluster->host) : 0;
	for (uint32_t i = 0; i < run->count && notes->size > 0; i++) {
		const struct log_bytes note = log_notes_next(notes);
		service_dues_add(&dues, (struct service_bytes){note.data, note.size}, now_ns);
	}
	return dues;
}

/* ---- The flag has_due ---- */

/* Whether a run has due times for a log without the flag has_due, and is not refused. Advances *notes past the run. */
static bool needs_flag(const struct cluster *cluster, struct log_bytes *notes, const struct log_run *run)
{
	const struct catalog_row *row = catalog_offered(&cluster->machine.logs, run->log);
	return due_of_run(cluster, notes, run).any && run->offset != LOG_RUN_VOID && row != NULL && !row->log.has_due;
}

bool due_lacks_flag(const struct cluster *cluster)
{
	for (const struct batch *batch = BATCH_FIRST(cluster, BATCH_GATHERED); batch != NULL; batch = batch->next) {
		struct log_bytes notes = due_notes(cluster, batch);
		for (uint32_t i = 0; i < batch->run_count && notes.size > 0; i++)
			if (needs_flag(cluster, &notes, &batch->runs[i]))
				return true;
	}
	return false;
}

static int propose_flags(struct cluster *cluster, const struct batch *batch)
{
	struct log_bytes notes = due_notes(cluster, batch);
	int rc = 0;
	for (const struct log_run *run = batch->runs; rc == 0 && run < batch->runs + batch->run_count; run++)
		if (needs_flag(cluster, &notes, run))
			rc = propose_control(cluster, &(struct control){.type = CONTROL_HAS_DUE, .log = run->log});
	return rc;
}

int due_propose_flags(struct cluster *cluster)
{
	const struct batch *const end = BATCH_FIRST(cluster, BATCH_WAITING);
	guard_forget(cluster);
	batch_move_all(cluster, BATCH_GATHERED, BATCH_WAITING);
	for (struct batch *batch = BATCH_FIRST(cluster, BATCH_WAITING); batch != end; batch = batch->next) {
		const int rc = propose_flags(cluster, batch);
		if (rc == -ENOSPC)
			append_settle(cluster, batch, rc, 0, 0);
		if (rc != 0)
			return rc == -ENOSPC ? 0 : rc;
	}
	return 0;
}
