#include "log/segment/end.h"

#include "log/listing.h"
#include "log/pages.h"
#include "log/reading/read.h"
#include "log/scrub.h"
#include "log/segment/tail.h"
#include "log/segment/tear.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

/* ---- Stores before the last ---- */

/* A minimal mark at the store's start. That suffices before the last store: the frames end where the next begins. */
static struct store_mark at_base(const struct log_tail *base, bool continued)
{
	return (struct store_mark){
		.tail = *base, .position = STORE_FRAMES, .end = continued ? STORE_CONTINUED : STORE_OPEN};
}

int end_note_next(struct log_disk *disk, int handle, const struct log_tail *base, bool exists)
{
	struct store_mark wanted = at_base(base, exists);
	store_note_dropped(&wanted.history, STORE_DROPPED_UNNAMED);
	struct log_cell cell = {0};
	struct store_mark mark;
	int rc = store_read_mark(disk, handle, &cell, &mark);
	if (rc == 0 && mark.end == wanted.end)
		return 0;
	mark.end = wanted.end;
	if (rc == 0)
		rc = store_settle_mark(disk, handle, &cell, &mark);
	else if (rc == -EBADMSG || rc == LOG_CELL_UNREADABLE)
		rc = store_replace_page(disk, handle, base, &wanted, &cell);
	return rc == 0 ? 1 : rc;
}

/* Whether frames that end at `tail` are certainly part of the log that the next store continues. */
static bool is_prefix(const struct log *log, const struct log_segment *segment, const struct log_tail *tail)
{
	if (tail->entry >= segment->end.entry)
		return tail_same(tail, &segment->end);
	/* A leader never replaces its own entries. Without an index, only the term at the segment's end is known. */
	return tail->term == (segment->sealed ? log_term(log, tail->entry) : segment->end.term);
}

/* Returns 1 if the store may hold entries that a later leader has replaced, 0 if not, -ENOMEM, or the disk's error. */
static int is_stale(const struct log *log, const struct log_segment *segment, int handle)
{
	struct log_cell cell = {0};
	struct store_mark mark;
	int rc = store_read_mark(log->disk, handle, &cell, &mark);
	if (rc != 0 || mark.end == STORE_CONTINUED)
		return rc == -EBADMSG || rc == LOG_CELL_UNREADABLE ? 0 : rc;
	struct store_scan scan;
	unsigned char *buffer = NULL;
	size_t buffer_size = 0;
	rc = store_scan_begin(&scan, log->disk, handle, &mark.tail, &buffer, &buffer_size);
	scan.position = mark.position;
	while (rc == 0 && scan.tail.entry < segment->end.entry) {
		struct frame_header header;
		const unsigned char *bytes;
		rc = store_scan_header(&scan, &header, &bytes);
		if (rc == 0)
			store_scan_step(&scan, &header);
	}
	free(buffer);
	return rc == 0 || rc == -ENODATA ? !is_prefix(log, segment, &scan.tail) : rc;
}

static int find_stale(struct log *log, struct clog_error *err)
{
	char path[PATH_MAX];
	for (size_t i = 0; i + 1 < log->segment_count && log->stale_store == 0; i++) {
		const struct log_segment *segment = log->segments[i];
		segment_path(path, log->path, segment->base.entry + 1, LOG_SUFFIX_STORE);
		const int handle = log->disk->open(log->disk, path, O_RDONLY);
		const int rc = handle < 0 ? handle : is_stale(log, segment, handle);
		if (handle >= 0)
			log->disk->close(log->disk, handle);
		if (rc < 0)
			return clog_error_set(err, rc, "%s: %s", path, strerror(-rc));
		if (rc > 0)
			log->stale_store = segment->base.entry + 1;
	}
	return 0;
}

int end_note_all(struct log *log, struct clog_error *err)
{
	struct log_disk *disk = log->disk;
	char path[PATH_MAX];
	const int status = log->copied ? find_stale(log, err) : 0;
	if (status != 0 || log->stale_store != 0)
		return status;
	for (size_t i = 0; i + 1 < log->segment_count; i++) {
		const struct log_tail *base = &log->segments[i]->base;
		segment_path(path, log->path, base->entry + 1, LOG_SUFFIX_STORE);
		const int handle = disk->open(disk, path, O_RDWR);
		int rc = handle < 0 ? handle : end_note_next(disk, handle, base, true);
		/* Sync only the newest of these stores: after an upgrade there may be thousands, and the older ones
		 * matter only if many stores are lost. */
		if (log_lacks(rc) && handle >= 0)
			rc = 0;
		else if (rc > 0)
			rc = i + 2 == log->segment_count ? disk->sync(disk, handle) : 0;
		if (handle >= 0)
			disk->close(disk, handle);
		if (rc != 0)
			return clog_error_set(err, rc, "%s: %s", path, strerror(-rc));
	}
	return 0;
}

void end_mark(const struct log *log, const struct log_segment *segment, struct store_mark *mark)
{
	*mark = at_base(&segment->base, true);
	if (log->durable.entry <= segment->end.entry)
		*mark = (struct store_mark){
			.tail = log->durable, .position = log_durable_position(log, segment), .size = segment->there};
	mark->history = segment->history;
}

/* ---- The last store ---- */

int end_lose_near(struct log_disk *disk, const struct log_segment *segment, struct store_mark *mark)
{
	/* Frames overwrite the near cell only after a later mark is in the head. If they did, that mark is lost. */
	const bool overrun = segment->position + FRAME_HEADER_SIZE > near_position(mark->position);
	const int stops = overrun ? 0 : near_has_stop(disk, segment->handle, segment->position);
	mark->near = false;
	if (stops == 0 && mark->end != STORE_CONTINUED)
		mark->end = overrun ? STORE_UNREADABLE : STORE_SHORTENED;
	return stops < 0 ? stops : 0;
}

/* Scans the rest of the store, and returns -EBADMSG if a frame there says that an entry past the log's end was
 * committed. Such a frame is neither a torn write nor left over from a truncation, so entries are missing. */
static int expect_no_later(struct store_scan *scan)
{
	for (uint64_t position = scan->position;; position += FRAME_ALIGN) {
		struct frame_header header;
		const unsigned char *bytes;
		const int rc = window_at(&scan->window, position, FRAME_HEADER_SIZE, &bytes);
		if (rc != 0)
			return rc == -ENODATA ? 0 : rc;
		if (frame_decode_header(bytes, &header) == 0 && header.shown.commit > scan->tail.entry)
			return -EBADMSG;
	}
}

static int judge(struct store_scan *scan, bool read_only, struct store_mark *mark)
{
	const struct window *file = &scan->window;
	struct frame_header header;
	const unsigned char *bytes;
	int rc = store_scan_header(scan, &header, &bytes);
	const uint32_t size = rc == 0 ? header.shown.size : FRAME_HEADER_SIZE;
	if (rc == 0)
		rc = store_scan_next(scan, &header, &bytes);
	/* A valid frame follows. That is normal in a read-only log, which ends at its mark. Otherwise the frame was
	 * unreadable a moment ago. */
	if (rc == 0 || rc == -EPROTONOSUPPORT)
		return read_only ? 0 : -EIO;
	if (rc != -ENODATA && rc != -EBADMSG)
		return rc;
	if (mark->end != STORE_OPEN)
		return 0;
	rc = pages_unreadable(file->disk, file->handle, size, scan->position);
	if (file->limit < mark->size && file->limit < scan->position + size)
		mark->end = STORE_SHORTENED;
	else if (rc > 0)
		mark->end = STORE_UNREADABLE;
	return rc < 0 ? rc : 0;
}

int end_judge(struct log *log, struct log_segment *segment, struct store_mark *mark, const struct store_mark *latest,
              bool lost)
{
	struct store_scan scan;
	unsigned char *buffer = NULL;
	size_t buffer_size = 0;
	const uint64_t missed = pages_missed();
	int rc = store_scan_begin(&scan, log->disk, segment->handle, &segment->end, &buffer, &buffer_size);
	scan.position = segment->position;
	if (!lost)
		scan.window.piece = 0;
	if (rc == 0)
		rc = judge(&scan, log->read_only, mark);
	if (rc == 0 && lost)
		rc = expect_no_later(&scan);
	free(buffer);
	if (rc == 0 && lost && pages_missed() != missed)
		return -EIO;
	segment->history = latest->history;
	if (rc == 0 && !log->read_only)
		rc = tear_judge(log, segment, latest);
	if (log->last_write.damaged && mark->end == STORE_OPEN) {
		mark->end = STORE_UNREADABLE;
		mark->damaged = true;
	}
	log->last_write.damaged = mark->damaged;
	return rc;
}

/* ---- Checks after opening ---- */

/* Whether the store has a frame after the log's end. A read-only log ends at its durable mark, so it may have one. */
static bool goes_on(struct log *log)
{
	const struct log_segment *last = log_last_segment(log);
	unsigned char bytes[FRAME_HEADER_SIZE];
	struct frame_header header;
	return last != NULL && log_file_read(log->disk, last->handle, bytes, sizeof bytes, last->position) == 0 &&
	       frame_decode_header(bytes, &header) == 0 && frame_follows(&header, &log->tail);
}

/* Whether the folder now has a later store. Another process may be writing a log that we only read. */
static bool has_later_store(struct log *log)
{
	struct listing listing;
	bool later = false;
	if (log_listing_read(&listing, log->disk, log->path, NULL) == 0)
		for (size_t i = 0; i < listing.count; i++)
			later = later || listing.first_entries[i] > log_last_segment(log)->base.entry + 1;
	log_listing_finish(&listing);
	return later;
}

static int fail_last(const struct log *log, const char *what, struct clog_error *err)
{
	char path[PATH_MAX];
	segment_path(path, log->path, log_last_segment(log)->base.entry + 1, LOG_SUFFIX_STORE);
	return clog_error_set(
		err, -EBADMSG,
		"%s: %s; restore the last segment file, or run 'clog recover' to continue without its records", path,
		what);
}

int log_check_end(struct log *log, struct clog_error *err)
{
	char path[PATH_MAX];
	const uint64_t entry = states_checkpoint(log, path);
	if (log->end == STORE_CONTINUED && !has_later_store(log))
		return fail_last(log, "the segment file after this one is missing", err);
	/* A member saves a checkpoint when it stops, so a checkpoint at or past the log's end overrules the mark. */
	if (log->end == STORE_SHORTENED && entry < log->tail.entry)
		return fail_last(log, "the file's end is missing or damaged, so the newest records may be lost", err);
	if (entry <= log->tail.entry || goes_on(log))
		return 0;
	return clog_error_set(err, -EBADMSG,
	                      "%s: the newest records are missing (the log ends at entry %llu instead of %llu); "
	                      "restore the last segment file, or delete this checkpoint file to accept the loss",
	                      path, (unsigned long long)log->tail.entry, (unsigned long long)entry);
}

bool log_end_unsure(const struct log *log)
{
	return log->end != STORE_OPEN;
}

struct log_last_write log_last_write(const struct log *log)
{
	return log->last_write;
}

bool log_shows_term(struct log *log, uint64_t entry)
{
	struct frame_header header;
	return read_frame_header(log, entry, &header) == 0;
}

int log_check_mixed(const struct log *log, struct clog_error *err)
{
	char path[PATH_MAX];
	if (log->stale_store == 0)
		return 0;
	segment_path(path, log->path, log->stale_store, LOG_SUFFIX_STORE);
	return clog_error_set(
		err, -EBADMSG,
		"%s: cannot use the data folder: this file comes from an older copy of it; move the folder aside, then "
		"restore a complete copy or start with an empty one",
		path);
}

static int clear_note(struct log *log)
{
	struct log_segment *last = log_last_segment(log);
	struct store_mark mark;
	int rc = store_read_mark(log->disk, last->handle, &last->mark, &mark);
	mark.end = STORE_OPEN;
	mark.damaged = false;
	mark.size = last->there;
	if (rc == 0)
		rc = store_settle_mark(log->disk, last->handle, &last->mark, &mark);
	if (rc == 0)
		rc = log->disk->sync(log->disk, last->handle);
	if (rc == 0)
		log->end = STORE_OPEN;
	return rc;
}

int log_accept_end(struct log *log)
{
	char path[PATH_MAX];
	int rc = log->end == STORE_OPEN ? 0 : clear_note(log);
	log->copied = false;
	if (rc == 0 && log->stale_store != 0) {
		log->stale_store = 0;
		rc = end_note_all(log, NULL);
	}
	if (rc != 0 || states_checkpoint(log, path) <= log->tail.entry)
		return rc;
	rc = log->disk->remove(log->disk, path);
	return rc == 0 ? log->disk->sync_folder(log->disk, log->path) : rc;
}
