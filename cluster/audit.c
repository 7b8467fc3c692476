/* Checks a data folder without running a member: every file, and whatever would prevent a start. Writes nothing. */
#include "cluster/data/origin.h"
#include "cluster/state.h"

#include <errno.h>
#include <string.h>

static int check_cells(struct log *log, struct log_disk *disk, const char *data, struct clog_error *err)
{
	struct identity identity;
	struct vote vote = {0};
	struct log_stat stat;
	struct log_tail tail;
	log_stat(log, &stat);
	log_tail(log, &tail);
	int rc = identity_peek(&identity, disk, data, err);
	if (rc != 0)
		return rc;
	rc = vote_peek(&vote, disk, data, err);
	/* A new member has no vote file yet, and a start recreates an unreadable one. */
	if ((rc == -ENOENT && tail.entry <= 1) || rc == LOG_CELL_UNREADABLE)
		return 0;
	/* A log that is opened read-only hides the entries past its durable mark, so it may seem empty. */
	vote.has_log = vote.has_log && stat.segments == 0;
	return rc == 0 ? open_check_log(log, &vote, data, err) : rc;
}

/* Checks that the state machine can be rebuilt, and trims the archive so that trimmed records do not count. */
static int check_machine(struct log *log, const char *data, struct clog_error *err)
{
	struct machine machine;
	bool damaged;
	machine_init(&machine);
	int rc = origin_machine(log, &machine, &damaged, err);
	if (rc == 0 && machine.entry > 0 && machine.members.count == 0)
		rc = clog_error_set(err, -EBADMSG, "%s/log: corrupt: the list of cluster members is missing", data);
	if (rc == 0) {
		rc = log_check_end(log, err);
		origin_trim_archive(log, &machine.logs);
	}
	machine_finish(&machine);
	return rc;
}

static void count(struct cluster_findings *findings, const struct log_scrub *scrub, enum log_scrub_stage stage)
{
	const bool damaged = scrub->finding == LOG_SCRUB_DAMAGED;
	if (scrub->finding == LOG_SCRUB_WHOLE)
		return;
	findings->packs += damaged && stage == LOG_SCRUB_PACKS;
	findings->files += !damaged || stage != LOG_SCRUB_SEGMENTS;
	if (findings->file_cb != NULL)
		findings->file_cb(findings->arg, scrub->path, !damaged);
}

int cluster_audit(struct log *log, struct log_disk *disk, const char *data, struct cluster_findings *findings,
                    struct clog_error *err)
{
	struct log_scrub scrub;
	struct clog_error refusal = {0};
	if (data != NULL && check_machine(log, data, &refusal) == 0 && check_cells(log, disk, data, &refusal) == 0)
		refusal.code = 0;
	if (refusal.code != 0 && refusal.code != -EBADMSG && refusal.code != -ENOENT &&
	    refusal.code != LOG_CELL_UNREADABLE)
		return clog_error_set(err, refusal.code, "%s", refusal.text);
	if (refusal.code != 0 && findings->refusal_cb != NULL)
		findings->refusal_cb(findings->arg, refusal.text);
	findings->refused = refusal.code != 0;
	scrub_init(&scrub, data, false);
	while (scrub.place.stage != LOG_SCRUB_DONE) {
		const enum log_scrub_stage stage = scrub.place.stage;
		struct log_job *job;
		int rc = log_scrub_begin(log, &scrub, &job);
		if (rc != 0 || job == NULL)
			return clog_error_set(err, rc != 0 ? rc : -EBUSY, "cannot check the log: %s",
			                      strerror(rc != 0 ? -rc : EBUSY));
		log_job_run(job);
		rc = log_job_end(log, job, err);
		if (rc != 0)
			return rc;
		/* A backup (data is NULL) stores its snapshot differently, so ignore findings about those. */
		if (data != NULL || stage != LOG_SCRUB_STATES)
			count(findings, &scrub, stage);
	}
	return 0;
}
