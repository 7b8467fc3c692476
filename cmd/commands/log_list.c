#include "cmd/commands/log_list.h"

#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/report.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FLAG_FORMAT(...) "%s"
#define FLAG_JSON(kind, field, ...) , log->field ? ",\"" #field "\":true" : ""
#define FLAG_WORD(kind, field, word, ...) , log->field ? " " word : ""

static int by_name(const void *a, const void *b)
{
	return strcmp(((const struct service_log *)a)->name, ((const struct service_log *)b)->name);
}

/* Valid names need no escaping. */
static int print_log(const struct service_log *log, bool json, int width, struct clog_error *err)
{
	const uint64_t size = log->stream_end - log->stream_begin;
	char limits[REPORT_LIMITS_SIZE], cap[SERVICE_CAP_JSON_SIZE] = "", kept[128] = "";
	if (json && (log->compact || log->compacted > 0))
		snprintf(kept, sizeof kept, ",\"start\":%" PRIu64 ",\"kept\":%" PRIu64 ",\"kept_bytes\":%" PRIu64,
		         service_log_start(log), log->kept_count, log->kept_size);
	else if (log->kept_count > 0)
		snprintf(kept, sizeof kept, " kept=%" PRIu64 " kept_bytes=%" PRIu64, log->kept_count, log->kept_size);
	if (json)
		return output_print(err,
		                    "{\"name\":\"%s\",\"first\":%" PRIu64 ",\"next\":%" PRIu64 ",\"bytes\":%" PRIu64
		                    ",\"retain_bytes\":%" PRIu64 ",\"retain_ns\":%" PRIu64
		                    "%s" SERVICE_LOG_FLAGS(FLAG_FORMAT) "%s}\n",
		                    log->name, log->first_offset, log->next_offset, size, log->retain_bytes,
		                    log->retain_ns, service_cap_json(log->cap, cap) SERVICE_LOG_FLAGS(FLAG_JSON), kept);
	const bool all = log->retain_bytes == 0 && log->retain_ns == 0 && !log->compact;
	return output_print(err,
	                    "%-*s %10" PRIu64 " %10" PRIu64 " %13" PRIu64 " %s%s" SERVICE_LOG_FLAGS(FLAG_FORMAT) "%s\n",
	                    width, log->name, log->first_offset, log->next_offset, size, all ? " all" : "",
	                    report_limits(log->retain_bytes, log->retain_ns, log->cap, output_is_for_people(), limits)
	                            SERVICE_LOG_FLAGS(FLAG_WORD),
	                    kept);
}

static int print_logs(struct remote *remote, bool json, struct clog_error *err)
{
	static struct service_log logs[SERVICE_LOG_SLOTS + 1]; /* large */
	size_t count = 0, width = strlen("NAME");
	int status = CLOG_OK;
	if (remote->listed.name[0] != '\0')
		logs[count++] = remote->listed;
	for (uint32_t slot = 1; service_log_next(remote->service, &slot, &logs[count]); count++)
		width = strlen(logs[count].name) > width ? strlen(logs[count].name) : width;
	qsort(logs, count, sizeof logs[0], by_name);
	if (!json)
		status = output_print(err, "%-*s %10s %10s %13s  RETENTION\n", (int)width, "NAME", "FIRST", "NEXT",
		                      "BYTES");
	for (size_t i = 0; i < count && status == CLOG_OK; i++)
		status = print_log(&logs[i], json, (int)width, err);
	return status == CLOG_OK ? output_flush(err) : status;
}

int log_list(const struct target *target, bool json, struct clog_error *err)
{
	struct remote remote;
	int status = remote_open(&remote, target, 1, err);
	if (status != CLOG_OK)
		return status;
	status = remote_list(&remote, err);
	if (status == CLOG_OK)
		status = print_logs(&remote, json, err);
	if (status == CLOG_OK)
		remote_say_withheld(&remote, SERVICE_WITHHELD_LOGS);
	remote_close(&remote);
	return status;
}
