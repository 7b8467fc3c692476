#include "fs/spool/private.h"

#include "base/clock/clock.h"
#include "base/observe/observe.h"
#include "service/text/printable.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/param.h>

#define TELL_MS 1000U      /* between two events about a log's lost lines */
#define FAILURE_MS 10000U  /* between two events about the directory */
#define STATUS_LOGS_MAX 4U /* with a line of their own in the status */
#define SECOND_NS UINT64_C(1000000000)

/* The age of the oldest line that waits in the log, which may be NULL. */
static uint64_t age_s(const struct spool_log *log)
{
	const uint64_t now_ns = clock_ns(CLOCK_REALTIME);
	return log != NULL && log->by_age.set != NULL && log->by_age.major < now_ns
	               ? (now_ns - log->by_age.major) / SECOND_NS
	               : 0;
}

static void add_up(struct spool_log *log)
{
	const struct progress_piece *const first = log->sender.pieces.size > 0 ? log->sender.pieces.data : NULL;
	struct unsent *const all = &log->spool->unsent;
	struct unsent sum = {0};
	uint64_t oldest_ns = first != NULL ? first->time_ns : UINT64_MAX;
	for (const struct share *share = shares_first(log); share != NULL; share = shares_next(share)) {
		const char *const hold = sending_hold(log, share);
		const uint64_t held_size = hold != NULL ? share->tally.unsent_size : share->tally.damaged_size;
		const struct sorted_node *const oldest = sorted_first(&share->ready);
		sum.held_size += held_size;
		sum.waiting_size += share->tally.unsent_size - held_size;
		if (held_size > 0) {
			sum.hold = hold != NULL ? hold : "their file cannot be read";
			sum.holder = (uid_t)share->user;
		}
		if (oldest != NULL && held_size < share->tally.unsent_size)
			oldest_ns = MIN(oldest_ns, oldest->major);
	}
	all->waiting_size += sum.waiting_size - log->unsent.waiting_size;
	all->held_size += sum.held_size - log->unsent.held_size;
	log->unsent = sum;
	if (sum.waiting_size > 0)
		sorted_put(&log->spool->waiting_logs, &log->by_age, oldest_ns, 0);
	else
		sorted_remove(&log->by_age);
}

/* ---- Events ---- */

/* Leaves a warning in the user's status/errors. */
static void warn(const struct spool_log *log, uid_t uid, uint64_t subject, const char *effect, const char *cause)
{
	char path[FS_PATH_SIZE];
	char text[REFUSALS_LINE_SIZE];
	(void)snprintf(path, sizeof path, "%s/spool", log->about.name);
	(void)snprintf(text, sizeof text, "%s: %s", effect, cause);
	for (struct spool_mount *mount = LIST_FIRST(&log->spool->mounts); mount != NULL;
	     mount = LIST_NEXT(mount, in_spool))
		refusals_warn(&CONTAINER_OF(mount, struct fs, spool)->refusals, uid,
		              node_in(log->about.id, NODE_SPOOL, subject), path, text);
}

static void tell_loss(struct spool_log *log)
{
	char reason[REFUSALS_LINE_SIZE / 2];
	(void)snprintf(reason, sizeof reason, "%s%s", log->untold_reason,
	               log->is_untold_estimated ? "; the number of lines is an estimate" : "");
	observe_event(OBSERVE_ERROR, "spool_lost", OBSERVE_TEXT("log", log->about.name),
	              OBSERVE_TEXT("file", log->untold.name), OBSERVE_NUMBER("uid", log->untold_uid),
	              OBSERVE_NUMBER("lines", log->untold.lines), OBSERVE_NUMBER("bytes", log->untold.size),
	              OBSERVE_NUMBER("limit", quota_limit(log->spool)), OBSERVE_TEXT("reason", reason));
	warn(log, log->untold_uid, 0, "this user's oldest lines were dropped", log->untold_reason);
	log->untold = (struct progress_loss){0};
	log->is_untold_estimated = false;
	log->tell_ms = uv_now(log->spool->loop) + TELL_MS;
}

void report_loss(struct spool_log *log, const struct progress_loss *loss, uid_t uid, const char *reason,
                 bool is_estimated)
{
	if (loss->lines == 0)
		return;
	if (log->untold.lines > 0 && log->untold_uid != uid)
		tell_loss(log);
	observe_add(OBSERVE_SPOOL_LOST, loss->lines);
	progress_add_loss(&log->untold, loss);
	log->untold_uid = uid;
	log->untold_reason = reason;
	log->is_untold_estimated = log->is_untold_estimated || is_estimated;
}

void report_hole(const struct queue *queue, uint64_t size)
{
	struct spool_log *const log = queue->log;
	warn(log, (uid_t)queue->user, 2, "a hole in a file was skipped, with the lines that it cut",
	     "a program has forced a position, or the spool's folder is damaged");
	if (observe_limit_allows(&log->holes, uv_now(log->spool->loop), TELL_MS))
		observe_event(OBSERVE_WARNING, "spool_hole", OBSERVE_TEXT("log", log->about.name),
		              OBSERVE_TEXT("file", queue->file.name), OBSERVE_NUMBER("uid", (uid_t)queue->user),
		              OBSERVE_NUMBER("bytes", size));
}

void report_repeat(const struct spool_log *log, uint64_t lines, const char *reason)
{
	observe_event(OBSERVE_WARNING, "spool_repeated", OBSERVE_TEXT("log", log->about.name),
	              OBSERVE_NUMBER("lines", lines), OBSERVE_TEXT("reason", reason));
}

void report_failure(struct spool *spool, const char *path, const char *action, int error)
{
	if (observe_limit_allows(&spool->failures, uv_now(spool->loop), FAILURE_MS))
		observe_event(OBSERVE_ERROR, "spool_failed", OBSERVE_TEXT("spool", spool->path),
		              OBSERVE_TEXT("file", path), OBSERVE_TEXT("reason", action),
		              OBSERVE_TEXT("error", strerror(-error)));
}

void report_log(struct spool_log *log)
{
	const char *const told_hold = log->unsent.hold;
	const struct unsent *const sum = &log->unsent;
	add_up(log);
	if (sum->hold != NULL && sum->hold != told_hold) {
		observe_event(OBSERVE_WARNING, "spool_held", OBSERVE_TEXT("log", log->about.name),
		              OBSERVE_TEXT("folder", log->folder), OBSERVE_NUMBER("uid", sum->holder),
		              OBSERVE_TEXT("reason", sum->hold));
		warn(log, sum->holder, 1, "lines stay in the spool", sum->hold);
	}
	if (log->untold.lines > 0 && (uv_now(log->spool->loop) >= log->tell_ms || log->spool->phase != SPOOL_RUNNING))
		tell_loss(log);
	else if (log->untold.lines > 0)
		spool_visit(log, log->tell_ms);
}

void report_update(struct spool *spool)
{
	const struct spool_log *const oldest = SORTED_ITEM(sorted_first(&spool->waiting_logs), struct spool_log,
	                                                   by_age);
	observe_set(OBSERVE_SPOOL_BYTES, (int64_t)spool->unsent.waiting_size);
	observe_set(OBSERVE_SPOOL_SECONDS, (int64_t)age_s(oldest));
	observe_set(OBSERVE_SPOOL_HELD_BYTES, (int64_t)spool->unsent.held_size);
}

/* ---- Status ---- */

/* Adds a line, unless it does not fit. Paths may have any bytes. */
__attribute__((format(printf, 2, 3))) static void add_line(char text[static SPOOL_STATUS_SIZE], const char *format, ...)
{
	char line[SPOOL_STATUS_SIZE / 4];
	char printable[sizeof line];
	va_list args;
	va_start(args, format);
	(void)vsnprintf(line, sizeof line, format, args);
	va_end(args);
	service_printable_copy(printable, sizeof printable, line);
	const size_t size = strlen(text);
	if (snprintf(text + size, SPOOL_STATUS_SIZE - size, "spool: %s\n", printable) >=
	    (int)(SPOOL_STATUS_SIZE - size))
		text[size] = '\0';
}

static void add_mode(const struct spool *spool, char text[static SPOOL_STATUS_SIZE])
{
	const char *hindrance = NULL;
	struct service_state state;
	for (const struct spool_mount *mount = LIST_FIRST(&spool->mounts); mount != NULL;
	     mount = LIST_NEXT(mount, in_spool))
		hindrance = mount->hindrance != NULL ? mount->hindrance : hindrance;
	if (hindrance == NULL) {
		add_line(text, "appends go to %s by passthrough", spool->path);
	} else {
		add_line(text, "writes go to %s as requests, so they end with the mount", spool->path);
		add_line(text, "%s", hindrance);
	}
	service_state(spool->service, &state);
	if (state.level != 0 && state.level < SERVICE_IDS_LEVEL)
		add_line(text, "below level 3, records have no attributes, and a batch can repeat after a crash");
	else if (state.level != 0 && state.id_window_ms == 0)
		add_line(text, "ids are off, so a batch can repeat after a crash; turn them on with 'clog ids on'");
	/* Without a size, that matters only once the lines have taken a good part of it. */
	const uint64_t limit = quota_limit(spool);
	if (limit < spool->quota.size && spool->quota.size != UINT64_MAX)
		add_line(text, "its disk has room for only %" PRIu64 " of its %" PRIu64 " bytes", limit,
		         spool->quota.size);
	else if (limit < spool->quota.size && (spool->tally.taken.size > limit / 2 || limit > spool->quota.room))
		add_line(text,
		         "its disk has room for only %" PRIu64 " bytes of lines; beyond that, the oldest are dropped",
		         limit);
}

const char *spool_status(void)
{
	static thread_local char text[SPOOL_STATUS_SIZE];
	const struct spool *const spool = spool_of_thread();
	unsigned count = 0;
	text[0] = '\0';
	if (spool == NULL)
		return text;
	add_mode(spool, text);
	for (const struct spool_log *log = TAILQ_FIRST(&spool->logs); log != NULL; log = TAILQ_NEXT(log, in_spool)) {
		const struct unsent sum = log->unsent;
		const bool waits = age_s(log) > 0;
		if ((!waits && sum.hold == NULL) || ++count > STATUS_LOGS_MAX)
			continue;
		if (waits)
			add_line(text, "%" PRIu64 " bytes for '%s' have waited for up to %" PRIu64 " s%s%s",
			         sum.waiting_size, log->about.name, age_s(log), log->sender.refusal != 0 ? ": " : "",
			         log->sender.refusal != 0 ? submit_reason(log->sender.refusal) : "");
		if (sum.hold != NULL)
			add_line(text, "%" PRIu64 " bytes for '%s' stay in %s/%s: %s", sum.held_size, log->about.name,
			         spool->path, log->folder, sum.hold);
	}
	if (count > STATUS_LOGS_MAX)
		add_line(text, "%u more logs have unsent lines", count - STATUS_LOGS_MAX);
	return text;
}
