/* watched: the files that the kernel knows, and so may have watchers.
 *
 * The kernel does not tell a FUSE server about watches. A file is noted when the kernel asks for it, and removed when a
 * change finds that the kernel has forgotten it. Each has a keep_file, so watchers outlast a hand-over and a crash. */
#include "fs/inotify/private.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define NOTED_MS 10000u /* the kernel is sure to have processed a lookup's answer within this time */
#define NAMES_LEFT 2u   /* the newest names in since/ are not evicted: /proc would show their files as deleted */

bool watched_in_kernel(const struct fs *fs, uint64_t node)
{
	/* Fails with ENOENT for an unknown node. A negative position only expires the attributes, and cannot block. */
	return fuse_lowlevel_notify_inval_inode(fs->session, node, -1, 0) != -ENOENT;
}

static uint64_t now_ms(const struct inotify *inotify)
{
	return uv_now(inotify->fs->timers.loop);
}

void watched_set(struct inotify *inotify, struct watched *known, uint64_t value)
{
	struct keep *const keep = &inotify->fs->keep;
	const uint32_t most = node_kind(known->node) == NODE_PART ? WATCHED_KEPT_MAX / 2 : WATCHED_KEPT_MAX;
	uint32_t number;
	known->value = value;
	if (known->kept == 0 && inotify->kept_count < most && keep_take(keep, &number) == 0) {
		known->kept = number + 1;
		inotify->kept_count++;
	}
	if (known->kept == 0)
		return;
	struct keep_file *const file = &keep->files[known->kept - 1];
	file->node = known->node;
	file->value = value;
	file->rest = known->span_ns;
	file->opener = known->blind_user;
	atomic_signal_fence(memory_order_seq_cst); /* set the tag last: the process may crash here */
	file->dirty = KEEP_WATCHED;
}

static void changed(void *arg)
{
	inotify_queue(arg);
}

struct watched_log *watched_find(const struct inotify *inotify, uint32_t id)
{
	struct watched_log *log = inotify->logs[id % SERVICE_LOG_SLOTS];
	while (log != NULL && log->id != id)
		log = log->next;
	return log;
}

/* Returns the state of the node's log, and creates it if necessary. Returns NULL if there is no memory. */
static struct watched_log *log_of(struct inotify *inotify, uint64_t node)
{
	const uint32_t id = node_log(&inotify->fs->keep, node);
	struct watched_log **const place = &inotify->logs[id % SERVICE_LOG_SLOTS];
	struct watched_log *log = watched_find(inotify, id);
	if (log != NULL)
		return log;
	log = calloc(1, sizeof *log);
	if (log == NULL)
		return NULL;
	log->inotify = inotify;
	log->id = id;
	log->next = *place;
	entries_init(&log->changes.entries, &inotify->keys_size);
	TAILQ_INIT(&log->files);
	TAILQ_INIT(&log->parts);
	service_watch_log(inotify->fs->service, &log->watch, id, changed, log);
	return *place = log;
}

/* Returns the last tracked part that begins at or before the stream position, or NULL. */
static struct watched *part_at(const struct watched_log *log, uint64_t position)
{
	struct watched *part = TAILQ_LAST(&log->parts, watched_list);
	while (part != NULL && node_log_number(&log->inotify->fs->keep, part->node) > position)
		part = TAILQ_PREV(part, watched_list, link);
	return part;
}

static struct watched *add(struct watched_log *log, uint64_t node)
{
	struct watched *const known = calloc(1, sizeof *known);
	if (known == NULL)
		return NULL;
	*known = (struct watched){.node = node, .noted_ms = now_ms(log->inotify)};
	if (node_kind(node) != NODE_PART) {
		TAILQ_INSERT_HEAD(&log->files, known, link);
		log->file_count++;
		if (node_kind(node) == NODE_PARTS)
			log->folder = known;
		if (node_kind(node) == NODE_KEYS)
			log->keys = known;
		return known;
	}
	struct watched *const before = part_at(log, node_log_number(&log->inotify->fs->keep, node));
	if (before != NULL)
		TAILQ_INSERT_AFTER(&log->parts, before, known, link);
	else
		TAILQ_INSERT_HEAD(&log->parts, known, link);
	return known;
}

int watched_add_part(struct watched_log *log, uint64_t offset, uint64_t position, bool is_new)
{
	uint64_t node;
	const int rc = node_make(&log->inotify->fs->keep, log->id, NODE_PART, position, &node);
	struct watched *part = part_at(log, position);
	if (rc != 0)
		return rc;
	if (part == NULL || part->node != node) {
		part = add(log, node);
		if (part == NULL)
			return -ENOMEM;
		part->value = offset;
		part->is_new = is_new;
	}
	part->is_gone = false;
	if (!part->is_new)
		watched_set(log->inotify, part, offset);
	return 0;
}

static void unkeep(struct inotify *inotify, struct watched *known)
{
	if (known->kept == 0)
		return;
	keep_give(&inotify->fs->keep, known->kept - 1);
	known->kept = 0;
	inotify->kept_count--;
}

void watched_doubt_parts(struct watched_log *log)
{
	for (struct watched *part = TAILQ_LAST(&log->parts, watched_list);
	     part != NULL && part != TAILQ_FIRST(&log->parts); part = TAILQ_PREV(part, watched_list, link)) {
		part->is_gone = true;
		unkeep(log->inotify, part);
	}
	log->border = log->walked = 0;
}

static void release(struct inotify *inotify, struct watched *known, bool keep)
{
	if (!keep)
		unkeep(inotify, known);
	free(known);
}

static void release_all(struct inotify *inotify, struct watched_list *list, bool keep)
{
	for (struct watched *known = TAILQ_FIRST(list), *next; known != NULL; known = next) {
		next = TAILQ_NEXT(known, link);
		release(inotify, known, keep);
	}
	TAILQ_INIT(list);
}

void watched_remove(struct watched_log *log, struct watched *known)
{
	const bool is_part = node_kind(known->node) == NODE_PART;
	TAILQ_REMOVE(is_part ? &log->parts : &log->files, known, link);
	log->file_count -= !is_part;
	if (known == log->keys) {
		log->keys = NULL;
		buffer_finish(&log->audience);
	}
	if (known == log->folder) {
		release_all(log->inotify, &log->parts, false);
		log->folder = NULL;
		log->border = log->walked = 0;
	}
	release(log->inotify, known, false);
}

void watched_expire(struct watched_log *log, struct watched *file)
{
	if (now_ms(log->inotify) - file->noted_ms >= NOTED_MS)
		watched_remove(log, file);
}

static void destroy(struct watched_log *log, bool keep)
{
	struct inotify *const inotify = log->inotify;
	if (log->queued) {
		TAILQ_REMOVE(&inotify->queue, log, link);
		inotify->queued--;
	}
	release_all(inotify, &log->files, keep);
	release_all(inotify, &log->parts, keep);
	changes_clear(&log->changes);
	buffer_finish(&log->audience);
	service_unwatch(inotify->fs->service, &log->watch);
	struct watched_log **place = &inotify->logs[log->id % SERVICE_LOG_SLOTS];
	while (*place != log)
		place = &(*place)->next;
	*place = log->next;
	free(log);
}

void watched_tidy(struct watched_log *log, bool gone)
{
	const bool told = !log->changes.state.owes_nameless && TAILQ_EMPTY(&log->changes.entries.due);
	if (!log->waiter.waits && !log->changes.reading && ((gone && told) || log->file_count == 0))
		destroy(log, false);
}

/* Stops tracking the oldest stream that the kernel has forgotten. If there is none, warns once and returns false. */
static bool make_room(struct watched_log *log)
{
	struct inotify *const inotify = log->inotify;
	for (struct watched *file = TAILQ_LAST(&log->files, watched_list); file != NULL;
	     file = TAILQ_PREV(file, watched_list, link))
		if (node_kind(file->node) == NODE_STREAM && file != inotify->task.known &&
		    !watched_in_kernel(inotify->fs, file->node)) {
			watched_remove(log, file);
			return true;
		}
	if (!inotify->told_full)
		inotify_warn(inotify->fs, "too many stream files are open or watched in one log; additional ones will "
		                          "not get inotify events");
	inotify->told_full = true;
	return false;
}

static void note(struct watched_log *log, uint64_t node)
{
	struct service_log now;
	struct watched *file;
	TAILQ_FOREACH(file, &log->files, link)
		if (file->node == node) {
			file->noted_ms = now_ms(log->inotify);
			if (file == log->keys && !log->changes.state.begun &&
			    service_log(log->inotify->fs->service, log->id, &now) == 0)
				changes_begin(log, &now);
			return;
		}
	if (service_log(log->inotify->fs->service, log->id, &now) != 0 ||
	    (node_kind(node) == NODE_STREAM && log->file_count >= WATCHED_FILES_MAX && !make_room(log)))
		return;
	file = add(log, node);
	if (file == NULL)
		return;
	file->span_ns = service_part_span_ns(&now);
	if (file == log->keys)
		changes_begin(log, &now);
	else
		watched_set(log->inotify, file, now.stream_end);
	if (file == log->folder) {
		watched_add_part(log, now.first_offset, now.stream_begin, false);
		inotify_queue(log); /* learn the other parts' names before a trim removes them */
	}
}

void watched_note(struct inotify *inotify, uint64_t node)
{
	const enum node_kind kind = node_kind(node);
	const bool watchable = kind == NODE_STREAM || kind == NODE_PARTS || kind == NODE_PART || kind == NODE_KEYS;
	struct watched_log *const log = watchable ? log_of(inotify, node) : NULL;
	if (log == NULL)
		return;
	if (kind != NODE_KEYS)
		note(log, node_in(log->id, kind == NODE_STREAM ? NODE_LOG : NODE_PARTS, 0));
	if (kind == NODE_STREAM || kind == NODE_KEYS)
		note(log, node);
}

void inotify_note_since(struct fs *fs, uint64_t folder, const char *name)
{
	struct inotify *const inotify = fs->inotify;
	const uint32_t log = node_log(&fs->keep, folder);
	const size_t size = strlen(name) + 1;
	struct watched_name *entry;
	if (inotify == NULL)
		return;
	TAILQ_FOREACH(entry, &inotify->names, link)
		if (entry->log == log && strcmp(entry->name, name) == 0)
			return;
	entry = inotify->name_count < WATCHED_NAMES_MAX ? malloc(sizeof *entry + size) : NULL;
	if (entry == NULL)
		return;
	entry->log = log;
	memcpy(entry->name, name, size);
	TAILQ_INSERT_TAIL(&inotify->names, entry, link);
	if (++inotify->name_count > NAMES_LEFT)
		inotify_wake(inotify);
}

struct watched_name *watched_take_name(struct inotify *inotify)
{
	struct watched_name *const name = inotify->name_count > NAMES_LEFT ? TAILQ_FIRST(&inotify->names) : NULL;
	if (name != NULL) {
		TAILQ_REMOVE(&inotify->names, name, link);
		inotify->name_count--;
	}
	return name;
}

void watched_load(struct fs *fs)
{
	for (uint32_t number = 0; number < fs->keep.head->file_end; number++) {
		const struct keep_file *const file = &fs->keep.files[number];
		if (file->type != 0 || file->dirty != KEEP_WATCHED)
			continue;
		struct watched_log *const log = fs->inotify != NULL ? log_of(fs->inotify, file->node) : NULL;
		struct watched *const known = log != NULL ? add(log, file->node) : NULL;
		if (known == NULL) {
			keep_give(&fs->keep, number);
			continue;
		}
		known->value = file->value;
		known->span_ns = file->rest;
		known->blind_user = file->opener;
		if (node_kind(known->node) == NODE_PART)
			log->walked = MAX(log->walked, node_log_number(&fs->keep, known->node));
		/* Assume the worst, as after a crash. saved_load replaces this state if it was saved. */
		if (known == log->keys)
			log->changes.state = (struct watched_keys_state){
				.begun = true, .shown = true, .wants_listing = true, .owes_nameless = true};
		known->kept = number + 1;
		fs->inotify->kept_count++;
		inotify_queue(log);
	}
}

void watched_finish(struct inotify *inotify)
{
	for (uint32_t slot = 0; slot < SERVICE_LOG_SLOTS; slot++)
		while (inotify->logs[slot] != NULL)
			destroy(inotify->logs[slot], true);
	for (struct watched_name *name = TAILQ_FIRST(&inotify->names), *next; name != NULL; name = next) {
		next = TAILQ_NEXT(name, link);
		free(name);
	}
}
