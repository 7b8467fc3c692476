#include "cmd/commands/log_list.h"

#include "cmd/tool/clog.h"
#include "cmd/tool/json_line.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/report.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FLAG_FORMAT(...) "%s"
#define FLAG_JSON(kind, field, ...) print_flag(&json, #field, log->field);
#define FLAG_WORD(kind, field, word, ...) , log->field ? " " word : ""

static int by_name(const void *a, const void *b)
{
	return strcmp(((const struct service_log *)a)->name, ((const struct service_log *)b)->name);
}

static void print_flag(struct json_out *json, const char *key, bool on)
{
	if (on)
		json_out_bool(json, key, true);
}

static int print_json(const struct service_log *log, struct clog_error *err)
{
	struct json_out json = json_out_begin();
	json_out_string(&json, "name", log->name);
	json_out_number(&json, "first", log->first_offset);
	json_out_number(&json, "next", log->next_offset);
	json_out_number(&json, "bytes", log->stream_end - log->stream_begin);
	json_out_number(&json, "retain_bytes", log->retain_bytes);
	json_out_number(&json, "retain_ns", log->retain_ns);
	if (log->cap != 0)
		json_out_number(&json, "cap", log->cap);
	SERVICE_LOG_FLAGS(FLAG_JSON)
	if (log->compact || log->compacted > 0) {
		json_out_number(&json, "start", service_log_start(log));
		json_out_number(&json, "kept", log->kept_count);
		json_out_number(&json, "kept_bytes", log->kept_size);
	}
	return json_line_finish(&json, err);
}

static int print_log(const struct service_log *log, int width, struct clog_error *err)
{
	const uint64_t size = log->stream_end - log->stream_begin;
	char limits[REPORT_LIMITS_SIZE], kept[128] = "";
	if (log->kept_count > 0)
		snprintf(kept, sizeof kept, " kept=%" PRIu64 " kept_bytes=%" PRIu64, log->kept_count, log->kept_size);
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
		status = json ? print_json(&logs[i], err) : print_log(&logs[i], (int)width, err);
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
