#include "cmd/commands/compaction.h"

#include "base/error/error.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/report.h"
#include "cmd/tool/target.h"
#include "cmd/tool/topics.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

static int set_flag(struct remote *remote, uint32_t log, const char *name, enum service_command_kind kind,
                    struct clog_error *err)
{
	char what[SERVICE_LOG_NAME_SIZE + 128];
	const int rc = remote_command(remote, &(struct service_command){.kind = kind, .log = log, .on = true});
	if (rc == 0)
		return CLOG_OK;
	snprintf(what, sizeof what, "the log was created, but you still need to run 'clog retain %s --%s'%s", name,
	         service_command_row(kind)->word, clog_same_server);
	remote_fail(remote, rc, what, err);
	/* Word the error now: removing the log overwrites the server's message. An append may make removal fail. */
	struct clog_error undone = {0};
	remote_fail(remote, rc, "the log was not created because compaction could not be turned on", &undone);
	if (!service_unknown(rc) &&
	    remote_command(remote, &(struct service_command){.kind = SERVICE_REMOVE_LOG, .log = log}) == 0)
		*err = undone;
	return CLOG_FAILED;
}

int compaction_create(const struct target *target, const char *name, bool expire_keys, struct clog_error *err)
{
	struct service_command command = {.kind = SERVICE_CREATE_LOG, .name = name};
	struct remote remote;
	int status = remote_open(&remote, target, 1, err);
	if (status != CLOG_OK)
		return status;
	const int rc = remote_command(&remote, &command);
	status = rc != 0 ? remote_explain(&remote, &command, rc, err)
	                 : set_flag(&remote, (uint32_t)command.id, name, SERVICE_COMPACT, err);
	if (status == CLOG_OK && expire_keys)
		status = set_flag(&remote, (uint32_t)command.id, name, SERVICE_EXPIRE_KEYS, err);
	if (status == CLOG_OK)
		report_change("created the compacted log '%s'%s", name, expire_keys ? " with expire-keys=yes" : "");
	remote_close(&remote);
	return status;
}

/* ---- Running a compaction ---- */

/* Explains on stderr which readers or settings stopped compaction before the log's `last` record. `status` is
 * from client_compact. */
static void name_obstacles(struct remote *remote, uint64_t last, int status)
{
	const struct service_log log = remote_log(remote);
	const bool listed = remote_command(remote, &(struct service_command){.kind = SERVICE_FIND_READERS,
	                                                                     .log = remote->log}) == 0;
	bool any = false;
	for (struct service_reader reader = {0};
	     listed && service_reader_next(remote->service, remote->log, reader.name, &reader);) {
		/* A Kafka group can read compacted records, so it blocks only with `keep` or at the first offset. */
		if (reader.offset >= last || (reader.of_group && !reader.keep && reader.offset != log.first_offset))
			continue;
		fprintf(stderr, "clog: the reader '%s' %s, so compaction stopped at offset %" PRIu64 "\n", reader.name,
		        reader.keep ? "is set to keep its unhandled records (keep=yes)" : "has unhandled records",
		        MAX(reader.offset, log.first_offset));
		any = true;
	}
	if (log.whole_parts)
		fprintf(stderr,
		        "clog: compaction stopped early: with --whole-parts, the log is compacted one whole file at a "
		        "time; to compact the rest, first run 'clog retain %s --whole-parts no'\n",
		        log.name);
	else if (!any)
		fprintf(stderr,
		        "clog: compaction stopped at offset %" PRIu64
		        " because a reader had not yet handled the later records\n",
		        log.first_offset);
	if (status == -ETXTBSY || (status == 0 && !log.whole_parts))
		return; /* the server has checked whether old values remain */
	fprintf(stderr,
	        "clog: compaction did not reach the end of the log, so some overwritten or removed values may still be "
	        "readable%s\n",
	        any ? "; try again after the readers have caught up, or move or remove them" : "");
}

static int explain(struct remote *remote, const struct service_command *command, int status, struct clog_error *err)
{
	const struct service_log log = remote_log(remote);
	if (status == -EMEDIUMTYPE)
		remote_fail(remote, status, "nothing was changed", err);
	else if (status == -EIO)
		clog_error_set(err, status,
		               "compaction stopped at offset %" PRIu64
		               " and will resume once a damaged record is repaired; to find the record, run "
		               "'clog verify' on the leader's data folder",
		               log.first_offset);
	else if (status == -EACCES || status == -EPROTONOSUPPORT)
		remote_explain(remote, command, status, err);
	else
		remote_fail(remote, status, "compaction may not have finished", err);
	return CLOG_FAILED;
}

static int report(struct remote *remote, const struct service_log *before, int status, struct clog_error *err)
{
	const struct service_log log = remote_log(remote);
	const uint64_t count = log.first_offset - before->first_offset;
	if (output_print(err,
	                 "compacted %" PRIu64 " record%s; below offset %" PRIu64 " the log keeps %" PRIu64
	                 " record%s with %" PRIu64 " bytes\n",
	                 count, count == 1 ? "" : "s", log.first_offset, log.kept_count, log.kept_count == 1 ? "" : "s",
	                 log.kept_size) != CLOG_OK ||
	    output_flush(err) != CLOG_OK)
		return CLOG_FAILED;
	if (log.first_offset + 1 < before->next_offset)
		name_obstacles(remote, before->next_offset - 1, status);
	return CLOG_OK;
}

static void warn_of_history(struct remote *remote)
{
	struct service_reader reader;
	if (remote_reader(remote, SERVICE_HISTORY_READER, &reader, &(struct clog_error){0}) == CLOG_OK)
		clog_warn("warning: this log is saved by 'clog history save', and its history keeps the old values");
}

int compaction_run(const struct target *target, const char *name, bool partial, struct clog_error *err)
{
	struct target named = *target;
	struct remote remote;
	named.log = name;
	named.pace = CLIENT_QUIET;
	int status = remote_open(&remote, &named, 1, err);
	if (status != CLOG_OK)
		return status;
	topics_hint(&remote, &named, TOPICS_KEYED);
	struct service_command command;
	const struct service_log before = remote_log(&remote);
	const int rc = client_compact(&remote.loop, remote.service, remote.log, &command);
	if (rc == -ETXTBSY)
		clog_error_set(err, rc, "%s%s", partial ? "warning: " : "", client_sentence(remote.clients[0]));
	status = rc >= 0 || rc == -ETXTBSY ? report(&remote, &before, rc, err) : explain(&remote, &command, rc, err);
	if (status == CLOG_OK)
		warn_of_history(&remote);
	if (rc == -ETXTBSY && !partial) {
		fprintf(stderr,
		        "clog: if you only want to free space, and old values may stay readable, use --partial\n");
		status = CLOG_FAILED;
	}
	remote_close(&remote);
	return status;
}
