#include "cmd/commands/reader_list.h"

#include "base/buffer/buffer.h"
#include "client/client.h"
#include "cmd/commands/reader_notes.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/json_line.h"
#include "cmd/tool/output.h"
#include "cmd/tool/target.h"
#include "cmd/tool/topics.h"
#include "service/text/reader_text.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#define SURVEYS_MAX 64u /* the most logs whose readers are being fetched at once */
#define CELL_SIZE 24

struct listing {
	struct remote *remote;
	bool all, json;
	bool queues;        /* list only work queues */
	struct buffer logs; /* an array of struct service_log */
	size_t count;       /* the number of `logs` */
	size_t asked, answered;
	struct service_command surveys[SURVEYS_MAX];
	uint32_t page;
	int status; /* the first error */
	bool done;
	int log_width, name_width;
};

static struct service_log *log_at(const struct listing *listing, size_t i)
{
	return (struct service_log *)listing->logs.data + i;
}

/* ---- Asking ---- */

static void take_page(void *arg, int status, const struct service_log *logs, size_t count, uint32_t next_page)
{
	struct listing *listing = arg;
	listing->status = status != 0 ? status : buffer_add(&listing->logs, logs, count * sizeof *logs);
	listing->page = next_page;
	listing->done = true;
}

static void ask_page(struct client *client, struct listing *listing)
{
	listing->status = client_logs_with_readers(client, listing->page, take_page, listing);
	listing->done = listing->status != 0;
}

static void ask_first_page(struct client *client, void *arg)
{
	struct listing *listing = arg;
	listing->logs.size = listing->page = 0;
	ask_page(client, listing);
}

static int by_name(const void *a, const void *b)
{
	return strcmp(((const struct service_log *)a)->name, ((const struct service_log *)b)->name);
}

static int find_logs(struct listing *listing)
{
	const struct service_log own = remote_log(listing->remote);
	if (!listing->all)
		take_page(listing, own.name[0] != '\0' ? 0 : -EIDRM, &own, 1, 0);
	remote_wait(listing->remote, &listing->done);
	while (listing->status == 0 && listing->page != 0) {
		ask_page(listing->remote->clients[0], listing);
		remote_wait(listing->remote, &listing->done);
	}
	listing->count = listing->logs.size / sizeof own;
	if (listing->count > 1)
		qsort(listing->logs.data, listing->count, sizeof own, by_name);
	return listing->status;
}

/* Counts one reply and keeps the first error. With --all, a log that has since been removed or may not be read is no
 * error: older servers also list logs that the caller may not read. */
static void take_status(struct listing *listing, int status)
{
	listing->answered++;
	if (listing->status == 0 && !(listing->all && (status == -EIDRM || status == -EACCES)))
		listing->status = status;
}

static void surveyed(struct service_command *command, void *arg);

static void survey_next(struct listing *listing, struct service_command *command)
{
	while (listing->status == 0 && listing->asked < listing->count) {
		*command = (struct service_command){
			.kind = SERVICE_FIND_READERS, .log = log_at(listing, listing->asked++)->id, .survey = true};
		const int rc = service_command(listing->remote->service, command, surveyed, listing);
		if (rc == SERVICE_PENDING)
			break;
		take_status(listing, rc);
	}
	listing->done = listing->answered == listing->asked;
}

static void surveyed(struct service_command *command, void *arg)
{
	take_status(arg, command->status);
	survey_next(arg, command);
}

static int survey_logs(struct listing *listing)
{
	for (size_t i = 0; i < SURVEYS_MAX; i++)
		survey_next(listing, &listing->surveys[i]);
	remote_wait(listing->remote, &listing->done);
	return listing->status;
}

/* ---- Printing. Scripts rely on the columns, so new ones appear only on a terminal. ---- */

#define ROW "%-*s%-*s %10s %10s  %-4s %10s  %-6s %7s %9s %7s %7s %5s%s\n"

/* A buffer for one table cell, valid until the end of the enclosing block. */
#define CELL ((char[CELL_SIZE]){0})

static const char *number(uint64_t value, char cell[CELL_SIZE])
{
	snprintf(cell, CELL_SIZE, "%" PRIu64, value);
	return cell;
}

static const char *figure(int64_t value, char cell[CELL_SIZE])
{
	return value < 0 ? "?" : number((uint64_t)value, cell);
}

/* Formats an age in the largest unit that gives at least 2, such as "90m" or "3h". A negative age gives "?". */
static const char *age(int64_t age_ms, char cell[CELL_SIZE])
{
	static const int64_t units_s[] = {86400, 3600, 60, 1};
	size_t unit = 0;
	while (units_s[unit] > 1 && age_ms / 1000 < 2 * units_s[unit])
		unit++;
	snprintf(cell, CELL_SIZE, "%" PRId64 "%c", age_ms / 1000 / units_s[unit], "dhms"[unit]);
	return age_ms < 0 ? "?" : cell;
}

static const char *waiting_cell(const struct listing *listing, const char *text, char cell[CELL_SIZE])
{
	snprintf(cell, CELL_SIZE, " %7s", text);
	return listing->queues || output_is_for_people() ? cell : "";
}

/* Gives the log's next reader to list, as service_reader_next does. */
static bool next_reader(const struct listing *listing, uint32_t log, struct service_reader *reader)
{
	while (service_reader_next(listing->remote->service, log, reader->name, reader))
		if (!listing->queues || service_reader_is_queue(listing->remote->service, reader))
			return true;
	return false;
}

static int print_reader(const struct listing *listing, const struct service_log *log,
                        const struct service_reader *reader, struct clog_error *err)
{
	const struct service_activity activity = service_activity(listing->remote->service, reader);
	if (!listing->json)
		return output_print(
			err, ROW, listing->log_width, listing->all ? log->name : "", listing->name_width, reader->name,
			number(reader->offset, CELL), number(service_reader_lag(log, reader), CELL),
			reader->keep ? "yes" : "no", number(reader->skipped, CELL), reader->paused ? "yes" : "no",
			figure(activity.workers, CELL), figure(activity.in_flight, CELL),
			figure(activity.failing, CELL), figure(activity.dead, CELL), age(activity.age_ms, CELL),
			waiting_cell(listing, figure(activity.waiting, CELL), CELL));
	struct json_out json = {0};
	service_reader_json(&json, log, reader, &activity, listing->all);
	return json_line_finish(&json, err);
}

static void measure(struct listing *listing)
{
	listing->log_width = listing->all ? (int)strlen("LOG ") : 0;
	listing->name_width = (int)strlen("NAME");
	for (size_t i = 0; i < listing->count; i++) {
		const struct service_log *log = log_at(listing, i);
		for (struct service_reader reader = {0}; next_reader(listing, log->id, &reader);) {
			listing->name_width = MAX(listing->name_width, (int)strlen(reader.name));
			if (listing->all)
				listing->log_width = MAX(listing->log_width, (int)strlen(log->name) + 1);
		}
	}
}

static int print(struct listing *listing, struct clog_error *err)
{
	struct service *service = listing->remote->service;
	struct service_notes notes = {0};
	int status = CLOG_OK;
	measure(listing);
	if (!listing->json)
		status = output_print(err, ROW, listing->log_width, listing->all ? "LOG" : "", listing->name_width,
		                      "NAME", "OFFSET", "LAG", "KEEP", "SKIPPED", "PAUSED", "WORKERS", "IN_FLIGHT",
		                      "FAILING", "DEAD", "AGE", waiting_cell(listing, "WAITING", CELL));
	for (size_t i = 0; i < listing->count; i++) {
		struct service_log log; /* fetched again: the query for its readers has updated it */
		if (service_log(service, log_at(listing, i)->id, &log) != 0)
			continue;
		for (struct service_reader reader = {0}; status == CLOG_OK && next_reader(listing, log.id, &reader);) {
			status = print_reader(listing, &log, &reader, err);
			service_notes_add(&notes, service, &log, &reader);
		}
	}
	if (status == CLOG_OK && !listing->json && output_is_for_people())
		status = reader_notes_print(&notes, "note: ", err);
	return status == CLOG_OK ? output_flush(err) : status;
}

static int list(struct listing *listing, struct clog_error *err)
{
	struct remote *const remote = listing->remote;
	uv_update_time(&remote->loop);
	int rc = find_logs(listing);
	if (rc == 0)
		rc = survey_logs(listing);
	const int status = rc == 0 ? print(listing, err) : remote_fail(remote, rc, "cannot list the readers", err);
	if (status == CLOG_OK && listing->all)
		remote_say_withheld(remote, SERVICE_WITHHELD_READERS);
	return status;
}

int reader_list(const struct target *target, enum reader_list_scope scope, bool json, struct clog_error *err)
{
	const bool all = scope != READER_LIST_LOG;
	struct remote remote;
	struct listing listing = {.remote = &remote, .all = all, .json = json, .queues = scope == READER_LIST_QUEUES};
	struct target asking = *target;
	asking.early = (struct early_plan){.ask = all ? ask_first_page : NULL, .arg = &listing};
	int status = remote_open(&remote, &asking, 1, err);
	if (status == CLOG_OK) {
		if (!all)
			topics_hint(&remote, target, TOPICS_READERS);
		status = list(&listing, err);
		remote_close(&remote);
	}
	buffer_finish(&listing.logs);
	return status;
}
