/* Lists the cluster's logs and their readers for a backup. */
#include "cmd/backup/backup_copy.h"

#include "base/error/error.h"
#include "cluster/cluster.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/remote.h"
#include "service/topics/topics.h"

#include <errno.h>
#include <string.h>

#define ANY_LOG "any-log-at-all.clog-backup" /* a probe name, which only access rules for all logs match */

bool backup_wants(const struct copy *copy, const char *name)
{
	return copy->only == NULL || service_topic_covers(copy->only, name);
}

bool backup_trims(const struct copy *copy, const char *name)
{
	return copy->trim_topic || (copy->trim && (copy->only == NULL || strcmp(name, copy->only) == 0));
}

int backup_each(struct copy *copy, backup_step_cb step)
{
	int status = CLOG_OK;
	for (size_t i = 0; status == CLOG_OK && i < SERVICE_LOG_SLOTS; i++)
		status = step(copy, &copy->sources[i], &copy->fetch.backup.state.logs[i]);
	return status;
}

/* ---- Logs ---- */

/* Fails unless the client has access to all logs or wants only some, because a listing silently omits the others. */
static int check_rights(struct copy *copy)
{
	struct service_command command = {.kind = SERVICE_FIND_LOG, .name = ANY_LOG};
	const int rc = copy->permitted_only || copy->only != NULL ? 0 : remote_command(copy->fetch.remote, &command);
	if (rc == 0 || rc == -ENOENT || rc == -EUCLEAN)
		return CLOG_OK;
	if (rc != -EACCES)
		return remote_fail(copy->fetch.remote, rc, "cannot list the logs", copy->fetch.err);
	return clog_fail(copy->fetch.err, rc,
	                 "nothing was copied: this client does not have access to every log; grant it 'read' on all "
	                 "logs (*) in the access list, or use --permitted-only");
}

/* Lists the logs, and sets *log to the default one. Asks for its end first: with members of the first version, only
 * that answer comes from the leader. */
static int list_default(struct copy *copy, struct service_log *log)
{
	struct backup_fetch *const fetch = &copy->fetch;
	struct service_command command = {.kind = SERVICE_END};
	if (copy->unclean)
		return service_log(fetch->remote->service, SERVICE_DEFAULT_LOG, log);
	const int rc = backup_wants(copy, SERVICE_DEFAULT_LOG_NAME) ? remote_command(fetch->remote, &command) : 0;
	if (rc != 0)
		return remote_fail(fetch->remote, rc, "cannot find the end of the log", fetch->err);
	const int status = remote_list(fetch->remote, fetch->err);
	*log = fetch->remote->listed;
	return status;
}

static int list_logs(struct copy *copy)
{
	struct service_log log = {0};
	uint32_t slot = 1;
	if (list_default(copy, &log) != CLOG_OK)
		return CLOG_FAILED;
	for (size_t i = 0; i < SERVICE_LOG_SLOTS; i++)
		copy->sources[i].log.name[0] = '\0';
	do {
		struct source *const source = &copy->sources[log.id % SERVICE_LOG_SLOTS];
		if (!backup_wants(copy, log.name))
			continue;
		source->early_end = source->log.id == log.id ? source->log.next_offset : 0;
		source->log = log;
	} while (service_log_next(copy->fetch.remote->service, &slot, &log));
	return CLOG_OK;
}

static int list_ends(struct copy *copy)
{
	struct service_log first = {0}, log;
	if (list_default(copy, &first) != CLOG_OK)
		return CLOG_FAILED;
	for (struct source *source = copy->sources; source < copy->sources + SERVICE_LOG_SLOTS; source++) {
		if (source->log.name[0] == '\0')
			continue;
		source->early_end = source->log.next_offset;
		if (source->log.id == SERVICE_DEFAULT_LOG)
			source->log = first;
		else if (service_log(copy->fetch.remote->service, source->log.id, &log) == 0)
			source->log = log;
		else /* the log is not listed: force a read, which will find out why */
			source->early_end = ++source->log.next_offset;
	}
	return CLOG_OK;
}

int backup_list_ends(struct copy *copy)
{
	copy->outdated = false;
	return list_ends(copy) == CLOG_OK ? list_ends(copy) : CLOG_FAILED;
}

int backup_list_again(struct copy *copy, struct source *source)
{
	struct service_command command = {.kind = SERVICE_END, .log = source->log.id};
	if (command.log == SERVICE_DEFAULT_LOG)
		return list_default(copy, &source->log);
	const int rc = remote_command(copy->fetch.remote, &command);
	return rc == 0 ? service_log(copy->fetch.remote->service, command.log, &source->log) : rc;
}

/* ---- Readers ---- */

static void add_reader(struct copy *copy, struct service_reader reader)
{
	const size_t size = reader.metadata != NULL ? strlen(reader.metadata) + 1 : 0;
	const bool fits = size > 0 && size <= sizeof copy->metadata - copy->metadata_size;
	reader.metadata = fits ? memcpy(copy->metadata + copy->metadata_size, reader.metadata, size) : NULL;
	copy->metadata_size += fits ? size : 0;
	copy->readers[copy->fetch.backup.state.reader_count++] = reader;
}

static int add_configs(struct copy *copy, struct source *source, const char *text)
{
	const size_t size = strlen(text) + 1;
	if (size > sizeof copy->configs - copy->configs_size)
		return -EAGAIN;
	source->configs = memcpy(copy->configs + copy->configs_size, text, size);
	copy->configs_size += size;
	return 0;
}

/* Saves a log's readers. This runs before the logs' ends are listed, so that the backup includes all output that a
 * consumer wrote for the records below its saved offset. */
static int list_readers(struct copy *copy, struct source *source, struct service_log *dest)
{
	struct remote *const remote = copy->fetch.remote;
	struct backup_state *const state = &copy->fetch.backup.state;
	char configs[SERVICE_CONFIGS_SIZE] = "";
	struct service_command command = {.kind = SERVICE_FIND_READERS,
	                                  .log = source->log.id,
	                                  .marks = service_shared_rows()->marks,
	                                  .configs = configs};
	const size_t first = state->reader_count;
	struct service_reader reader = {0};
	char what[2 * SERVICE_LOG_NAME_SIZE];
	int rc = source->log.name[0] == '\0' ? -EIDRM : remote_command(remote, &command);
	source->has_readers = rc == 0;
	if (rc == 0 && configs[0] != '\0')
		rc = add_configs(copy, source, configs);
	while (rc == 0 && service_reader_next(remote->service, command.log, reader.name, &reader)) {
		if (state->reader_count == SERVICE_READERS_MAX)
			rc = -EAGAIN; /* readers were replaced during the listing */
		else
			add_reader(copy, reader);
	}
	if (rc == 0)
		rc = backup_jobs_list(copy, &command, first);
	if (rc == 0 || rc == -EIDRM || rc == -EUCLEAN)
		return CLOG_OK;
	snprintf(what, sizeof what, "cannot list the readers of the log '%s'", source->log.name);
	return remote_fail(remote, rc, what, copy->fetch.err);
}

/* Carries over the folder's readers of logs that this run did not list, as far as they fit. */
static int keep_readers(void *arg, const struct cluster_saved *saved)
{
	struct copy *const copy = arg;
	struct backup_state *const state = &copy->fetch.backup.state;
	bool listed[SERVICE_READER_SLOTS] = {false};
	uint32_t carried[SERVICE_READER_SLOTS] = {0};
	int rc = 0;
	for (size_t i = 0; i < state->reader_count; i++)
		listed[copy->readers[i].id % SERVICE_READER_SLOTS] = true;
	for (size_t i = 0; i < saved->reader_count && state->reader_count < SERVICE_READERS_MAX; i++) {
		const struct service_reader *const reader = &saved->readers[i];
		if (copy->sources[reader->log % SERVICE_LOG_SLOTS].has_readers ||
		    listed[reader->id % SERVICE_READER_SLOTS])
			continue;
		carried[reader->id % SERVICE_READER_SLOTS] = reader->id;
		add_reader(copy, *reader);
	}
	for (size_t i = 0; rc == 0 && i < saved->mark_count; i++)
		if (carried[saved->marks[i].reader % SERVICE_READER_SLOTS] != 0)
			rc = buffer_add(&copy->marks, &saved->marks[i], sizeof saved->marks[i]);
	return rc == 0 ? backup_slips_keep(&state->slips, &copy->earlier_slips, carried) : rc;
}

int backup_list(struct copy *copy)
{
	struct backup_state *const state = &copy->fetch.backup.state;
	state->readers = copy->readers;
	copy->earlier_slips = state->slips;
	state->slips = (struct backup_slips){0};
	if (state->size == 0 && !backup_wants(copy, SERVICE_DEFAULT_LOG_NAME)) /* every cluster has the default log */
		*state->logs = (struct service_log){.name = SERVICE_DEFAULT_LOG_NAME};
	if (list_logs(copy) != CLOG_OK || check_rights(copy) != CLOG_OK || backup_each(copy, list_readers) != CLOG_OK)
		return CLOG_FAILED;
	const int rc = state->size > 0 ? cluster_saved_decode(state->data, state->size, keep_readers, copy) : 0;
	if (rc != 0)
		return clog_fail(copy->fetch.err, rc, "%s: cannot load the readers saved by the previous backup: %s",
		                 copy->fetch.backup.path,
		                 rc == -EOVERFLOW ? "too many jobs are scheduled or awaiting a retry" : strerror(-rc));
	state->marks = copy->marks.data;
	state->mark_count = copy->marks.size / sizeof *state->marks;
	return list_logs(copy) == CLOG_OK ? list_logs(copy) : CLOG_FAILED;
}
