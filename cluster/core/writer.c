/* Gives the log's writes and syncs to the host's writer thread, one job at a time.
 *
 * Writing on the loop would make one writer on tmpfs a third to a half faster, but a hung disk would then stop
 * heartbeats and reads. A linked write and sync by io_uring is no faster than the thread. Starting the write-back
 * early, or writing a large frame while it still arrives, gains at most 4 %. */
#include "cluster/state.h"

#include "base/observe/observe.h"

#include <errno.h>

bool writer_busy(const struct cluster *cluster)
{
	return cluster->writer.job != NULL;
}

bool writer_vote_saved(const struct cluster *cluster)
{
	const struct vote *vote = &cluster->vote, *saved = &cluster->writer.saved;
	return MUTANT(VOTE_NOT_SAVED) ||
	       (saved->term == vote->term && saved->vote == vote->vote && saved->has_log == vote->has_log &&
	        saved->others_vote == vote->others_vote && saved->cell.generation >= cluster->start);
}

uint64_t writer_waited_ms(const struct cluster *cluster)
{
	return cluster->writer.since_ms == 0 ? 0 : cluster_now(cluster) - cluster->writer.since_ms;
}

/* ---- Beginning ---- */

static void give(struct cluster *cluster, struct log_job *job)
{
	struct writer *writer = &cluster->writer;
	writer->job = job;
	if (writer->since_ms == 0)
		writer->since_ms = cluster_now(cluster);
	cluster->host->run_write(cluster->host, job);
}

/* Starts saving the Raft term and vote if the copy on disk is outdated or damaged. Returns true if it is. */
static bool save_vote(struct cluster *cluster)
{
	struct writer *writer = &cluster->writer;
	struct log_job *job;
	if (writer_vote_saved(cluster) && writer->saved.probation == cluster->vote.probation &&
	    writer->saved.listens == cluster->vote.listens && !writer->vote_damaged)
		return false;
	if (vote_save_begin(&cluster->vote, cluster->host->disk, cluster->data, &job) != 0) {
		cluster_fail(cluster, -ENOMEM, "out of memory while saving the Raft vote");
		return true;
	}
	writer->saving = cluster->vote;
	writer->job_saves_vote = true;
	writer->vote_damaged = false;
	give(cluster, job);
	progress_vote_sent(cluster);
	return true;
}

void writer_repair_vote(struct cluster *cluster)
{
	cluster->writer.vote_damaged = true;
	cluster->host->wake_soon(cluster->host);
}

void writer_start(struct cluster *cluster, bool idle)
{
	struct log_job *job;
	/* A held message, which needs the log to be idle, goes before further writes. */
	if (writer_busy(cluster) || save_vote(cluster) || cluster->peers.held.message.type != 0)
		return;
	const int rc = log_write_begin(cluster->log, idle, &job);
	if (rc == -ENOMEM)
		cluster->host->wake_soon(cluster->host);
	else if (rc != 0)
		cluster_fail(cluster, rc, "cannot write to the log");
	if (rc != 0 || job == NULL)
		return;
	give(cluster, job);
	if (cluster_leads(cluster) ? MUTANT(LEADER_COUNTS_EARLY) : MUTANT(FOLLOWER_ANSWERS_EARLY))
		core_persisted(cluster->core, cluster_now(cluster), cluster->machine.entry);
}

void writer_run(struct cluster *cluster, struct log_job *job)
{
	/* Save the vote first: a log with entries of a later term than the saved one would not open. */
	if (cluster->failure == 0 && !save_vote(cluster))
		give(cluster, job);
	else if (writer_busy(cluster))
		cluster->writer.next = job;
	else
		log_job_cancel(cluster->log, job);
}

/* ---- Ending ---- */

static void end_wait(struct cluster *cluster)
{
	cluster->writer.took_ms = writer_waited_ms(cluster);
	cluster->writer.since_ms = 0;
}

/* Tells Raft what is durable. A leader's own copy counts without any message, so that waits for the note that others
 * vote. */
static int report_durable(struct cluster *cluster)
{
	if (cluster_leads(cluster) && cluster->vote.others_vote && !cluster->writer.saved.others_vote &&
	    !MUTANT(VOTE_NOT_SAVED))
		return 0;
	return core_persisted(cluster->core, cluster_now(cluster), log_durable(cluster->log));
}

static void vote_done(struct cluster *cluster, struct log_job *job)
{
	struct writer *writer = &cluster->writer;
	struct log_job *next = writer->next;
	struct clog_error err;
	writer->job_saves_vote = false;
	writer->next = NULL;
	end_wait(cluster);
	const int rc = log_cell_end(job, &err);
	if (rc != 0)
		cluster_fail(cluster, rc, err.text);
	else
		writer->saved = writer->saving;
	if (next != NULL)
		writer_run(cluster, next);
	if (cluster->failure != 0 || cluster_check(cluster, report_durable(cluster), "fatal Raft error") != 0)
		return;
	/* Restart the election timeout after a slow save, since the vote can only now be sent to the others. */
	if (!cluster_leads(cluster) && writer->took_ms >= cluster->heartbeat_ms)
		core_defer(cluster->core, cluster_now(cluster));
	peers_pump(cluster);
}

static void log_done(struct cluster *cluster, struct log_job *job)
{
	struct clog_error err;
	const uint64_t durable = log_durable(cluster->log), now_ms = cluster_now(cluster);
	int rc = log_job_end(cluster->log, job, &err);
	if (rc != 0) {
		cluster_fail(cluster, rc, err.text);
		return;
	}
	if (log_waits(cluster->log, NULL) == 0)
		end_wait(cluster);
	/* Record that the log has entries before acknowledging any, so that a later start notices their loss. */
	cluster->vote.has_log = cluster->vote.has_log || log_durable(cluster->log) > 0;
	cluster_note_voters(cluster);
	observe_add(OBSERVE_ROUNDS, 1);
	cluster->hooks->written(cluster);
	if (cluster->failure != 0)
		return;
	rc = core_installing(cluster->core) ? core_installed(cluster->core, now_ms) : report_durable(cluster);
	/* Schedule an update of the durable mark, unless this write made no entry durable and so was that update. */
	if (cluster_check(cluster, rc, "fatal Raft error") == 0 && log_durable(cluster->log) > durable)
		cluster->due.idle_at = now_ms + CLUSTER_IDLE_MS;
}

void writer_done(struct cluster *cluster, struct log_job *job)
{
	cluster->writer.job = NULL;
	if (cluster->writer.job_saves_vote)
		vote_done(cluster, job);
	else
		log_done(cluster, job);
}
