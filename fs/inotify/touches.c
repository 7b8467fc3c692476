/* touches: compares a log with what its watchers were told, and produces the toucher's task that raises the next event.
 *
 * An event counts only once its task has succeeded. So a failure or a crash may repeat an event, but loses none. */
#include "fs/inotify/private.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#define LOCATES_A_TURN 64 /* parts that one turn finds without waiting, before it yields to other work */

static uint64_t position_of(const struct watched_log *log, const struct watched *part)
{
	return node_log_number(&log->inotify->fs->keep, part->node);
}

/* ---- Where the parts begin ---- */

static void located(struct parts_waiter *waiter, bool again);

/* Finds and tracks the parts after the last known one. If the service makes it wait, the log is queued again
 * afterwards; after an error, only at its next change. */
static void locate(struct watched_log *log)
{
	struct fs *const fs = log->inotify->fs;
	struct parts_query query;
	struct parts_border next;
	log->waiter.resume = located;
	if (log->waiter.waits || fs->draining || fs->leaving || !parts_begin_waiter(&query, fs, log->id, &log->waiter))
		return;
	next.position = MAX(query.log.stream_begin, log->walked);
	for (int count = 0; count < LOCATES_A_TURN; count++) {
		if (!parts_next(&query, next.position, &next))
			return;
		if (next.position >= query.log.stream_end) {
			log->border = query.log.stream_end;
			return;
		}
		if (watched_add_part(log, next.offset, next.position, next.position >= log->folder->value) != 0)
			return;
		log->walked = next.position;
	}
	inotify_queue(log);
}

static void located(struct parts_waiter *waiter, bool again)
{
	struct watched_log *const log = CONTAINER_OF(waiter, struct watched_log, waiter);
	struct service_log now;
	const bool obsolete = log->folder == NULL || service_log(log->inotify->fs->service, log->id, &now) != 0;
	if (again && !obsolete)
		locate(log);
	if (again || obsolete)
		inotify_queue(log);
}

uint64_t touches_part_end(const struct watched_log *log, const struct watched *part)
{
	const struct watched *const next = TAILQ_NEXT(part, link);
	return next != NULL ? position_of(log, next) : log->border;
}

/* ---- Tasks for the toucher ---- */

static bool part_task(struct touch *task, enum toucher_call call, const struct service_log *now, struct watched *part)
{
	task->message.call = call;
	snprintf(task->message.folder, sizeof task->message.folder, "%s/%s", now->name, node_type(NODE_PARTS)->name);
	snprintf(task->message.name, sizeof task->message.name, "%0*" PRIu64 PARTS_SUFFIX, PARTS_DIGITS, part->value);
	task->folder = node_in(now->id, NODE_PARTS, 0);
	task->node = part->node;
	task->known = part;
	return true;
}

/* Sets up the next event for new data, in the order of log rotation: old part modified, new part created, modified. */
static bool next_of_growth(struct watched_log *log, const struct service_log *now, struct touch *task)
{
	const uint64_t told = log->folder->value;
	struct watched *part = TAILQ_LAST(&log->parts, watched_list);
	if (log->border == 0)
		return false;
	while (part != TAILQ_FIRST(&log->parts) && position_of(log, part) > told)
		part = TAILQ_PREV(part, watched_list, link);
	if (TAILQ_FIRST(&log->parts)->is_new)
		part = TAILQ_FIRST(&log->parts);
	task->end = touches_part_end(log, part);
	if (part->is_gone)
		return part_task(task, TOUCHER_DELETE, now, part);
	if (part->is_new)
		return part_task(task, TOUCHER_CREATE, now, part);
	return told < MIN(task->end, log->inotify->horizon) && part_task(task, TOUCHER_MODIFY, now, part);
}

static bool next_of_parts(struct watched_log *log, const struct service_log *now, struct touch *task)
{
	const struct fs *const fs = log->inotify->fs;
	struct watched *part = TAILQ_LAST(&log->parts, watched_list);
	if (!watched_in_kernel(fs, log->folder->node) && (part == NULL || !watched_in_kernel(fs, part->node))) {
		watched_expire(log, log->folder);
		return false;
	}
	while ((part = TAILQ_FIRST(&log->parts)) != NULL && position_of(log, part) < now->stream_begin) {
		if (!part->is_new)
			return part_task(task, TOUCHER_DELETE, now, part);
		watched_remove(log, part);
	}
	const bool cut = part == NULL || position_of(log, part) != now->stream_begin;
	const uint64_t span_ns = service_part_span_ns(now);
	if ((cut || part->is_gone) && watched_add_part(log, now->first_offset, now->stream_begin, true) != 0)
		return false;
	/* Boundaries by age move if the age limit or the first part's start changes. Any part may then have grown. */
	if (span_ns != log->folder->span_ns || (cut && span_ns != 0)) {
		watched_doubt_parts(log);
		log->folder->span_ns = span_ns;
		watched_set(log->inotify, log->folder, now->stream_begin);
	}
	locate(log);
	return next_of_growth(log, now, task);
}

static bool stream_task(struct touch *task, const struct service_log *now, struct watched *file)
{
	task->message.call = TOUCHER_MODIFY;
	task->node = file->node;
	task->known = file;
	task->end = now->stream_end;
	task->folder = node_kind(file->node) == NODE_LOG ? file->node : INOTIFY_HIDDEN;
	if (task->folder == INOTIFY_HIDDEN) {
		snprintf(task->message.folder, sizeof task->message.folder, TOUCHER_FOLDER);
		snprintf(task->message.name, sizeof task->message.name, "%" PRIu64, file->node);
	} else {
		snprintf(task->message.folder, sizeof task->message.folder, "%s", now->name);
		snprintf(task->message.name, sizeof task->message.name, "%s", node_type(NODE_STREAM)->name);
	}
	return true;
}

static bool next_of_streams(struct watched_log *log, const struct service_log *now, struct touch *task)
{
	const uint64_t horizon = log->inotify->horizon;
	/* Touch the name `stream` first: its event also reaches the node that has this name now. */
	for (int pass = 0; pass < 2; pass++)
		for (struct watched *file = TAILQ_FIRST(&log->files), *next; file != NULL; file = next) {
			next = TAILQ_NEXT(file, link);
			if (node_kind(file->node) != (pass == 0 ? NODE_LOG : NODE_STREAM) || file->value >= horizon)
				continue;
			if (watched_in_kernel(log->inotify->fs, file->node))
				return stream_task(task, now, file);
			watched_set(log->inotify, file, horizon);
			watched_expire(log, file);
		}
	return false;
}

bool touches_next(struct watched_log *log, struct touch *task)
{
	struct service_log now;
	if (service_log(log->inotify->fs->service, log->id, &now) != 0)
		return log->keys != NULL && key_events_next(log, NULL, task);
	if (log->name[0] == '\0')
		snprintf(log->name, sizeof log->name, "%s", now.name);
	return next_of_streams(log, &now, task) || (log->folder != NULL && next_of_parts(log, &now, task)) ||
	       (log->keys != NULL && key_events_next(log, &now, task));
}

void touches_done(struct watched_log *log, const struct touch *task)
{
	struct watched *file;
	if (task->known == log->keys) {
		key_events_done(log, task);
	} else if (task->message.call == TOUCHER_DELETE) {
		watched_remove(log, task->known);
	} else if (task->message.call == TOUCHER_CREATE) {
		task->known->is_new = false;
		watched_set(log->inotify, task->known, task->known->value);
	} else if (node_kind(task->node) == NODE_PART) {
		watched_set(log->inotify, log->folder, task->end);
	} else {
		TAILQ_FOREACH(file, &log->files, link)
			if (file == task->known || file->node == task->node)
				watched_set(log->inotify, file, task->end);
	}
}
