#include "cmd/queue/redrive.h"

#include "base/error/error.h"
#include "client/client.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/json_line.h"
#include "cmd/tool/numbers.h"
#include "cmd/tool/output.h"
#include "cmd/tool/progress.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/report.h"
#include "service/readers/letters.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

/* Reads OFFSET or FIRST..LAST. */
static bool read_range(const char *text, uint64_t *first, uint64_t *last)
{
	char digits[sizeof "9223372036854775807"] = "";
	const char *const dots = strstr(text, "..");
	const size_t size = dots != NULL ? (size_t)(dots - text) : strlen(text);
	return size < sizeof digits && numbers_read(memcpy(digits, text, size), INT64_MAX, first) &&
	       numbers_read(dots != NULL ? dots + 2 : digits, INT64_MAX, last) && *first <= *last;
}

int redrive_check(const struct redrive_words *words, struct clog_error *err)
{
	uint64_t first, last;
	for (int i = 0; i < words->count; i++)
		if (!read_range(words->ranges[i], &first, &last))
			return clog_refuse(err, "invalid offset or range '%.48s': expected a form like 10 or 10..19",
			                   words->ranges[i]);
	return CLOG_OK;
}

/* Sends back the dead letters from `first` up to `end`, repeating the command until it has covered that range. */
static int send_range(struct remote *remote, struct service_command *command, uint64_t first, uint64_t end)
{
	struct service_redrive *redrive = command->redrive;
	int rc;
	redrive->offset = first;
	redrive->end = end;
	do {
		const uint64_t before = redrive->sent;
		rc = remote_command(remote, command);
		progress_add(redrive->sent - before, 0);
	} while (rc == 0 && redrive->offset < redrive->end);
	return rc;
}

/* Sends back the dead letters in all given ranges. Sets *missing to the first range that starts past the log's end. */
static int send_ranges(struct remote *remote, const struct redrive_words *words, struct service_command *command,
                       const char **missing)
{
	if (words->count == 0)
		return send_range(remote, command, 0, SERVICE_REDRIVE_ALL);
	/* An empty range fetches the log's end. Fixing it now keeps out letters that fail again during this run. */
	int rc = send_range(remote, command, SERVICE_REDRIVE_ALL, SERVICE_REDRIVE_ALL);
	const uint64_t end = command->redrive->end;
	for (int i = 0; rc == 0 && i < words->count; i++) {
		uint64_t first = 0, last = 0;
		read_range(words->ranges[i], &first, &last);
		if (first < end)
			rc = send_range(remote, command, first, MIN(last + 1, end));
		else if (*missing == NULL)
			*missing = words->ranges[i];
	}
	return rc;
}

static const char *plural(uint64_t count)
{
	return count == 1 ? "" : "s";
}

static bool has_other_readers(const struct remote *remote)
{
	struct service_reader reader;
	return service_reader_next(remote->service, remote->log, "", &reader) &&
	       service_reader_next(remote->service, remote->log, reader.name, &reader);
}

static int report(const struct remote *remote, const struct service_redrive *redrive, bool json, struct clog_error *err)
{
	struct json_out out = {0};
	const struct service_log log = remote_log(remote);
	if (json)
		service_redrive_json(&out, redrive);
	const int status = json ? json_line_finish(&out, err)
	                        : output_print(err, "sent %" PRIu64 " dead letter%s back to the log %s\n",
	                                       redrive->sent, plural(redrive->sent), log.name);
	if (status != CLOG_OK || output_flush(err) != CLOG_OK)
		return CLOG_FAILED;
	if (redrive->sent > 0 && has_other_readers(remote))
		report_change("the other readers of the log '%s' get these records again, too", log.name);
	if (redrive->foreign > 0)
		fprintf(stderr, "clog: skipped %" PRIu64 " dead letter%s from other readers\n", redrive->foreign,
		        plural(redrive->foreign));
	if (redrive->outdated > 0)
		fprintf(stderr,
		        "clog: skipped %" PRIu64
		        " dead letter%s whose key was updated or removed after the job was appended\n",
		        redrive->outdated, plural(redrive->outdated));
	if (redrive->unlabelled > 0)
		fprintf(stderr,
		        "clog: skipped %" PRIu64 " dead letter%s with no headers naming the original log and reader; "
		        "use --unlabelled to send such records to the log '%s' anyway\n",
		        redrive->unlabelled, plural(redrive->unlabelled), log.name);
	return CLOG_OK;
}

static int explain(struct remote *remote, const struct service_command *command, int status, struct clog_error *err)
{
	char what[128] = "nothing was sent";
	struct clog_error cause;
	const uint64_t sent = command->redrive->sent;
	const bool unknown = service_unknown(status);
	if (sent > 0 || unknown)
		snprintf(what, sizeof what,
		         "stopped after sending %" PRIu64 "%s dead letter%s (it is safe to run this again)", sent,
		         unknown ? " or more" : "", unknown ? "s" : plural(sent));
	/* Only the server knows which member is too old. */
	if (status == -EPROTONOSUPPORT)
		cause = *client_cause(remote->clients[0]);
	else if (!service_explain(remote->service, command, status, &cause))
		return remote_fail(remote, status, what, err);
	clog_error_wrap(err, &cause, "%s: %s", what, cause.text);
	return CLOG_FAILED;
}

int redrive_run(struct remote *remote, const struct redrive_words *words, uint32_t reader, struct clog_error *err)
{
	struct service_redrive redrive = {.from = SERVICE_REDRIVE_OWN, .with_unlabelled = words->unlabelled};
	struct service_command command = {
		.kind = SERVICE_REDRIVE, .log = remote->log, .reader = reader, .redrive = &redrive};
	const char *missing = NULL;
	if (words->dead_letter != NULL && remote_find_log(remote, words->dead_letter, &redrive.from, err) != CLOG_OK)
		return CLOG_FAILED;
	progress_begin("sent", 0);
	const int rc = send_ranges(remote, words, &command, &missing);
	progress_end();
	if (rc != 0)
		return explain(remote, &command, rc, err);
	if (report(remote, &redrive, words->json, err) != CLOG_OK)
		return CLOG_FAILED;
	if (redrive.damaged > 0)
		clog_error_set(err, -EIO,
		               "skipped %" PRIu64
		               " damaged dead letter%s; run this command again once the damage is repaired",
		               redrive.damaged, plural(redrive.damaged));
	else if (missing != NULL)
		clog_error_set(err, -ENOENT,
		               "%s is past the end of the dead-letter log; specify offsets in the dead-letter log, not "
		               "in the original log",
		               missing);
	return redrive.damaged > 0 || missing != NULL ? CLOG_FAILED : CLOG_OK;
}
