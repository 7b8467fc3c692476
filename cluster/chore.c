/* Chores: what the log has done off the way of appends, one at a time. Damage is mended first. */
#include "base/observe/observe.h"
#include "cluster/state.h"
#include "log/space.h"

#include <errno.h>
#include <string.h>

static void start_logs_own(struct cluster *cluster)
{
	struct log_job *job;
	if (cluster->chores.out || log_chore_begin(cluster->log, &job) != 0 || job == NULL)
		return;
	cluster->chores.reclaims_next = true;
	disk_run_chore(cluster, job);
}

void chore_start(struct cluster *cluster)
{
	if (cluster->chores.out || cluster->stopping || cluster->failure != 0)
		return;
	mend_start(cluster);
	/* The log and reclaim take turns: on a disk that barely keeps up with appends, the log always has a chore. On a
	 * full disk the log goes first, because its chores delete segments and prepare the next one. */
	if (!cluster->chores.reclaims_next || disk_lacks_room(cluster) || MUTANT(RECLAIM_STARVES))
		start_logs_own(cluster);
	if (cluster->chores.out)
		return;
	cluster->chores.reclaims_next = false;
	reclaim_start(cluster);
	start_logs_own(cluster);
}

/* A disk that is full fails the same chore again and again: it is told of once in a while. */
static void tell_failed(struct cluster *cluster, const struct clog_error *err)
{
	struct chores *chores = &cluster->chores;
	uint64_t now_ms = cluster_now(cluster);
	if (now_ms < chores->tell_at && strcmp(err->text, chores->told) == 0)
		return;
	chores->tell_at = now_ms + CLUSTER_CHORE_TELL_MS;
	memcpy(chores->told, err->text, sizeof chores->told);
	observe_event(OBSERVE_WARNING, "log_chore_failed", OBSERVE_TEXT("error", err->text));
}

void chore_look(struct cluster *cluster)
{
	struct clog_error err;
	if (!disk_lacks_room(cluster))
		return;
	if (log_waits(cluster->log, &err) != 0)
		tell_failed(cluster, &err);
	disk_retry_chores(cluster);
	room_look(cluster);
}

/* True once, when a state from another member is sealed: the machine needs the damaged entries before it no more. */
static bool take_adopted(struct cluster *cluster)
{
	struct machine machine;
	if (cluster->storage.reclaim.adopted == 0)
		return false;
	const bool sealed = entries_machine_at(cluster, cluster->storage.reclaim.adopted, &machine) == 0;
	machine_finish(&machine);
	if (sealed)
		reclaim_adopt(cluster, 0);
	return sealed;
}

void chore_done(struct cluster *cluster, struct log_job *job)
{
	struct clog_error err;
	bool mend = mend_done(cluster, job), pack = job == cluster->storage.reclaim.job;
	cluster->chores.out = false;
	int rc = log_job_end(cluster->log, job, &err);
	if (rc != 0 && mend && !mend_expects(cluster, rc))
		observe_event(OBSERVE_WARNING, "mend_failed", OBSERVE_TEXT("error", err.text));
	else if (rc != 0 && !mend)
		tell_failed(cluster, &err);
	/* A member that waits for its archive writes nothing else, and would never notice that its disk has failed. */
	if (pack && rc == -EIO)
		cluster_fail(cluster, rc, err.text);
	/* A failed deletion is final. Raft must get no more entries, which the log would refuse. */
	cluster_check(cluster, log_failure(cluster->log, &err), "cannot write to the log");
	if (cluster->failure != 0)
		return;
	reclaim_chore_done(cluster, pack, rc);
	if (mend && rc == 0)
		observe_event(OBSERVE_INFO, "log_mended", OBSERVE_NUMBER("durable", log_durable(cluster->log)));
	if (rc == 0 && (mend || (cluster->scrub.out != NULL && cluster->scrub.out->recovered))) {
		cluster_check(cluster, guesses_load_terms(cluster), "out of memory while reloading the repaired log");
		groups_rosters_mended(cluster);
	}
	if (rc == 0 && cluster->logs.failed_trim != 0 && !catalog_active(&cluster->logs.served))
		served_trim_only(cluster, cluster->logs.failed_trim);
	const struct log_damage *damage;
	/* Among many logs no segment goes while the first one has lost its state. */
	const bool lacks = cluster->machine_broken || cluster->logs.served.lost ||
	                   (catalog_active(&cluster->logs.served) && log_stateless(cluster->log) != 0);
	if (lacks && (take_adopted(cluster) || mend_take_untried(cluster) ||
	              (cluster->peers.mend.suspect == 0 && log_damage(cluster->log, &damage) == 0)))
		cluster_check(cluster, entries_replay(cluster, &err), err.text);
}
