/* Moves records that have failed all attempts to the log that --dead-letter names. */
#include "cmd/consume/job.h"

#include "cmd/tool/clog.h"
#include "cmd/tool/remote.h"
#include "service/readers/letters.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

int jobs_check_dead_letter(const struct jobs_source *source)
{
	struct remote remote;
	uint64_t offset;
	int status = remote_open(&remote, &source->dead_letter, 1, source->err);
	if (status != CLOG_OK)
		return status;
	/* No log reaches the offset INT64_MAX, so the append below only tests the right to write. */
	if (remote.log == source->reader.log)
		status = clog_refuse(source->err, "--dead-letter cannot be the log that is being read");
	else if (remote_append(&remote, INT64_MAX, (struct service_bytes){0}, NULL, &offset) == -EACCES)
		status = remote_fail(&remote, -EACCES, "cannot use the dead-letter log", source->err);
	else if (remote_log(&remote).compact)
		fprintf(stderr,
		        "clog: warning: the log '%s' is compacted, so each dead letter replaces earlier ones with the "
		        "same key; use an ordinary log, or set dead_letter=LOG with 'clog reader delivery --change'\n",
		        source->dead_letter.log);
	remote_close(&remote);
	return status;
}

static int set_delivery(struct jobs *jobs, struct service_delivery delivery)
{
	const struct service_reader *reader = &jobs->source->reader;
	struct service_command command = {
		.kind = SERVICE_DELIVERY, .log = reader->log, .reader = reader->id, .delivery = delivery};
	return remote_command(jobs->source->remote, &command);
}

/* Gives the reader a dead-letter log, unless it has one, so that the cluster moves failed records itself. A full disk
 * refuses this process's appends, but still accepts the cluster's dead letters. */
static int delegate(struct jobs *jobs, uint32_t log)
{
	struct service_reader reader;
	int rc = jobs->kind->find_reader(jobs, &reader);
	if (rc != 0 || reader.delivery.attempts != 0)
		return rc;
	jobs->lent = reader.delivery;
	jobs->lent.attempts = (uint32_t)jobs->source->options->attempts;
	jobs->lent.dead_letter = log;
	rc = set_delivery(jobs, jobs->lent);
	if (rc == 0)
		fprintf(stderr,
		        "clog: the cluster's disks are full; temporarily setting attempts=%" PRIu32 " dead_letter=%s "
		        "on the reader so that failed jobs can still become dead letters\n",
		        jobs->lent.attempts, jobs->source->dead_letter.log);
	return rc;
}

/* Removes the reader's temporary `attempts` and `dead_letter`, unless somebody has changed them since. */
void dead_letter_finish(struct jobs *jobs)
{
	struct service_reader reader;
	int rc = jobs->lent.attempts == 0 ? -ENOENT : jobs->kind->find_reader(jobs, &reader);
	if (rc == 0 && reader.delivery.attempts == jobs->lent.attempts &&
	    reader.delivery.dead_letter == jobs->lent.dead_letter) {
		reader.delivery.attempts = reader.delivery.dead_letter = 0;
		rc = set_delivery(jobs, reader.delivery);
	}
	if (rc != 0 && rc != -ENOENT)
		fprintf(stderr, "clog: cannot remove the temporary 'attempts' and 'dead_letter' settings from the "
		                "reader: %s\n",
		        remote_meaning(rc));
}

/* Whether the dead letter may get headers. They raise the cluster to SERVICE_QUEUE_LEVEL, which a hold must not do. */
static bool may_label(const struct job *job, const struct remote *remote)
{
	struct service_state state;
	service_state(remote->service, &state);
	return job->jobs->source->consumer == NULL || state.level >= SERVICE_QUEUE_LEVEL;
}

static int append(struct job *job, struct remote *remote, uint64_t attempts, bool *delegated)
{
	const struct jobs_source *source = job->jobs->source;
	const struct service_read *read = &job->read;
	struct service_letter letter = {.log = source->log.name,
	                                .reader = source->reader.name,
	                                .offset = read->record.offset,
	                                .attempts = (uint32_t)MIN(attempts, UINT32_MAX),
	                                .reason = job->failed == read->record.offset ? job->failure.reason : NULL};
	struct service_attributes attributes;
	uint64_t offset = 0;
	if (service_attributes_decode(&attributes, read->record.attributes) != 0)
		service_attributes_init(&attributes); /* the value is still worth keeping */
	if (may_label(job, remote))
		service_letter_label(&attributes, &letter);
	const int rc = remote_append(remote, SERVICE_ANYWHERE, (struct service_bytes){read->data, read->data_size},
	                             &attributes, &offset);
	*delegated = rc == -ENOSPC && source->consumer == NULL && delegate(job->jobs, remote->log) == 0;
	if (rc == 0)
		fprintf(stderr,
		        "clog: record %" PRIu64 " was moved to the dead-letter log '%s' at offset %" PRIu64 "\n",
		        read->record.offset, source->dead_letter.log, offset);
	else if (!*delegated)
		return remote_fail(remote, rc,
		                   "cannot move the record to the dead-letter log, so it stays unacknowledged",
		                   source->err);
	return CLOG_OK;
}

/* Appends over a new connection, because the consumer owns the other one and renews its lease on another thread. */
static int append_beside_hold(struct job *job, uint64_t attempts, bool *delegated)
{
	const struct jobs_source *source = job->jobs->source;
	struct remote remote;
	int status = remote_open(&remote, &source->dead_letter, 1, source->err);
	if (status != CLOG_OK)
		return status;
	status = append(job, &remote, attempts, delegated);
	remote_close(&remote);
	return status;
}

/* Appends over the connection of the takes, because their leases are renewed only while its loop runs. Looks the log up
 * each time, because it may have been recreated. */
static int append_beside_takes(struct job *job, uint64_t attempts, bool *delegated)
{
	const struct jobs_source *source = job->jobs->source;
	struct remote *remote = source->remote;
	struct service_command find = {.kind = SERVICE_FIND_LOG, .name = source->dead_letter.log};
	const int rc = remote_command(remote, &find);
	if (rc != 0)
		return remote_fail(remote, rc, "cannot find the dead-letter log, so the record stays unacknowledged",
		                   source->err);
	remote->log = (uint32_t)find.id;
	const int status = append(job, remote, attempts, delegated);
	remote->log = source->reader.log;
	return status;
}

int dead_letter_append(struct job *job, uint64_t attempts, bool *delegated)
{
	*delegated = false;
	return (job->jobs->source->consumer != NULL ? append_beside_hold : append_beside_takes)(job, attempts,
	                                                                                        delegated);
}
