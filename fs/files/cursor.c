#include "fs/files/cursor.h"

#include "base/parse/parse.h"
#include "fs/files/readers.h"
#include "service/cursor.h"
#include "service/readers/early.h"

#include <errno.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* A fetched range has a header for each record, so fetch several times the size of the read. The minimum serves
 * programs that read byte by byte. */
#define FETCH_FACTOR 8u
#define FETCH_SIZE_MIN (16u << 10)
#define SEEK_SIZE_MAX (1u << 30) /* a read may begin at most this many bytes past the start of the last answer */

static const struct pool_rule seek_rule = {"mount_seek", "cannot seek that far ahead (at most 1 GiB)", -ESPIPE};

static struct keep_reader *place_of(const struct cursor *cursor)
{
	return &cursor->handle->kept->reader;
}

static void drop_range(struct cursor *cursor)
{
	free(cursor->range);
	cursor->range = NULL;
	cursor->range_size = cursor->range_position = cursor->range_before = 0;
	service_share_hold(&cursor->share, 0);
}

static bool evict_range(void *cursor)
{
	drop_range(cursor);
	return true;
}

static void report_handled(struct cursor *cursor)
{
	const struct keep_reader *place = place_of(cursor);
	struct service_hold *hold = &cursor->hold;
	if (cursor->asked && hold->status == 0 && hold->grant == place->grant && place->handled > hold->offset)
		service_acknowledge(cursor->handle->fs->service, hold, place->handled);
}

static void report_busy(struct cursor *cursor, bool busy)
{
	cursor->busy_grant = busy ? cursor->hold.grant : 0;
	if (cursor->asked && cursor->hold.status == 0)
		service_hold_busy(cursor->handle->fs->service, &cursor->hold, busy);
}

/* Whether the program may still seek back into the last answer. If so, the cursor must stay put until its next read. */
static bool has_answer(const struct cursor *cursor)
{
	return cursor->handle->kept->answer_position != cursor->handle->kept->value;
}

static void hold_changed(struct service_hold *hold, void *arg)
{
	struct cursor *cursor = arg;
	handle_explain(cursor->handle, hold->status);
	report_handled(cursor); /* the previous clogd process may not have committed the acknowledgement */
	cursor->changed(cursor->handle);
}

static void ask(struct cursor *cursor)
{
	struct fs *fs = cursor->handle->fs;
	cursor->hold.reader = (uint32_t)node_log_number(&fs->keep, cursor->handle->kept->node);
	cursor->hold.token = place_of(cursor)->token;
	cursor->hold.user = access_user(fs, cursor->handle->opener.uid);
	access_worker(cursor->handle, &cursor->hold.worker);
	const int rc = service_hold(fs->service, &cursor->hold, hold_changed, cursor);
	cursor->asked = rc == 0;
	/* Just after a restart the member may not know the reader yet. */
	if (rc != 0 && settle_done(fs))
		cursor->hold.status = handle_explain(cursor->handle, rc);
}

void cursor_init(struct cursor *cursor, struct handle *handle, void (*changed)(void *handle))
{
	static const struct service_share_ops share_ops = {.evict = evict_range};
	*cursor = (struct cursor){.handle = handle, .changed = changed};
	service_share_init(&cursor->share, handle->fs->service, SERVICE_COPIES, &share_ops, cursor);
	struct keep_reader *place = place_of(cursor);
	while (place->token == 0)
		arc4random_buf(&place->token, sizeof place->token);
}

void cursor_finish(struct cursor *cursor)
{
	const struct fs *fs = cursor->handle->fs;
	if (cursor->asked)
		service_release(fs->service, &cursor->hold, fs->leaving);
	cursor->asked = false;
	if (cursor->range != NULL)
		drop_range(cursor);
}

static void acknowledge(struct cursor *cursor)
{
	place_of(cursor)->handled = place_of(cursor)->offset;
	report_handled(cursor);
}

/* If reads may be splices: acknowledges an earlier offset once enough bytes have followed to push it out of the
 * pipe. */
static void acknowledge_drained(struct cursor *cursor, uint64_t position, size_t pipe_size)
{
	struct keep_reader *place = place_of(cursor);
	if (cursor->piped.grant == place->grant) {
		if (position < cursor->piped.position + pipe_size)
			return;
		place->handled = MAX(place->handled, MIN(cursor->piped.offset, place->offset));
		report_handled(cursor);
	}
	cursor->piped.grant = place->grant;
	cursor->piped.position = position;
	cursor->piped.offset = place->offset;
}

static void retract(struct cursor *cursor, uint64_t request)
{
	struct keep_file *kept = cursor->handle->kept;
	if (!keep_retract(kept, &kept->reader.offset, request))
		return;
	kept->value = kept->answer_position;
	drop_range(cursor);
}

int cursor_seek(struct cursor *cursor, uint64_t request, uint64_t position, size_t pipe_size)
{
	struct keep_file *kept = cursor->handle->kept;
	struct keep_reader *place = place_of(cursor);
	retract(cursor, request);
	if (cursor->handle->type != &handle_seekable_reader)
		position = kept->value;
	report_busy(cursor, false);
	if (position == kept->value && pipe_size > 0) {
		acknowledge_drained(cursor, position, pipe_size);
	} else if (position == kept->value) {
		acknowledge(cursor);
	} else if (position < kept->answer_position || position - kept->answer_position > SEEK_SIZE_MAX) {
		return position < kept->answer_position ? -ESPIPE : pool_refuse_fixed(&seek_rule, NULL);
	} else {
		/* The program has sought. Only the records' sizes tell which record has this position, so cursor_answer
		 * acknowledges later. The order of the stores lets the next process repeat them after a crash. */
		if (!has_answer(cursor)) {
			place->before = place->offset;
			place->taken_before = place->taken;
			cursor->range_before = cursor->range_position;
		}
		if (place->taken_before > SEEK_SIZE_MAX)
			return pool_refuse_fixed(&seek_rule, NULL);
		kept->value = UINT64_MAX;
		atomic_signal_fence(memory_order_seq_cst);
		place->offset = place->before;
		place->taken = place->taken_before + (uint32_t)(position - kept->answer_position);
		atomic_signal_fence(memory_order_seq_cst);
		kept->value = position;
		cursor->range_position = cursor->range_before;
	}
	atomic_signal_fence(memory_order_seq_cst);
	kept->answer_position = position;
	if (cursor->range_position == cursor->range_size)
		drop_range(cursor);
	return 0;
}

bool cursor_poll(struct cursor *cursor, pid_t caller)
{
	if (!cursor->hold.held)
		report_busy(cursor, false);
	/* A poll does not carry the file position. But a shell's `read -t 0` comes after it has used one line of the
	 * last answer and sought back, so more lines are ready. */
	return cursor->handle->type == &handle_seekable_reader && cursor->hold.held && has_answer(cursor) &&
	       cursor->several_lines && caller_has_habit(caller, PROGRAM_SEEKS_BACK);
}

/* Skips records without delivering them. They count as acknowledged unless earlier ones are still unacknowledged. */
static void skip_to(struct keep_reader *place, uint64_t offset)
{
	if (place->handled == place->offset)
		place->handled = offset;
	place->offset = offset;
}

/* Moves the position after a new lease on the reader, a trim, or other workers' acknowledgements. A partly delivered
 * record is finished first, or its beginning would be joined to another record. */
static void catch_up(const struct cursor *cursor, struct keep_reader *place, const struct service_log *log)
{
	uint64_t end;
	if (place->taken > 0 && place->grant != 0)
		return;
	if (place->grant != cursor->hold.grant) {
		place->answered = 0;
		place->handled = place->offset = cursor->hold.offset;
		place->grant = cursor->hold.grant;
	}
	skip_to(place, service_hold_unhandled(cursor->handle->fs->service, &cursor->hold,
	                                      MAX(place->offset, service_log_start(log)), &end));
}

bool cursor_ready(struct cursor *cursor)
{
	const struct fs *fs = cursor->handle->fs;
	struct keep_reader copy = *place_of(cursor), *place = has_answer(cursor) ? &copy : place_of(cursor);
	struct service_log log;
	if (fs->leaving)
		return false;
	if (!cursor->asked)
		ask(cursor);
	if (cursor->hold.status != 0)
		return true;
	if (!cursor->hold.held || logs_of(fs, cursor->handle->kept->node, &log) != 0)
		return false;
	const uint64_t grant = place_of(cursor)->grant, handled = place_of(cursor)->handled;
	catch_up(cursor, place, &log);
	if (place_of(cursor)->grant != grant)
		drop_range(cursor);
	if (place_of(cursor)->handled != handled)
		report_handled(cursor);
	return place->offset < log.next_offset && (!cursor->hold.paused || place->taken > 0);
}

void cursor_unattended(struct cursor *cursor, bool ready)
{
	const bool in_hand = has_answer(cursor) && place_of(cursor)->grant == cursor->hold.grant;
	if (cursor->hold.held && cursor->busy_grant != cursor->hold.grant && (ready || in_hand))
		report_busy(cursor, true);
}

bool cursor_needs(const struct cursor *cursor, uint32_t size, struct service_read *read)
{
	struct service_log log;
	*read = (struct service_read){.kind = SERVICE_RANGE,
	                              .log = node_log(&cursor->handle->fs->keep, cursor->handle->kept->node),
	                              .offset = place_of(cursor)->offset,
	                              .size = MIN(FETCH_SIZE_MIN + size * FETCH_FACTOR, SERVICE_READ_SIZE_MAX)};
	read->kept = service_log(cursor->handle->fs->service, read->log, &log) == 0 && service_cursor_asks_kept(&log);
	return cursor->hold.status == 0 && cursor->range == NULL;
}

int cursor_fill(struct cursor *cursor, const struct service_read *read, int status)
{
	struct keep_reader *place = place_of(cursor);
	cursor_ready(cursor);
	if (read->offset != place->offset)
		return 0; /* the position has moved during the fetch, as by a trim: discard the result */
	if (status == -ESTALE)
		place->taken = 0;
	if (status != 0 || read->data_size == 0)
		return status != 0 ? status : -EIO;
	cursor->range = malloc(read->data_size);
	if (cursor->range == NULL)
		return -ENOMEM;
	memcpy(cursor->range, read->data, read->data_size);
	cursor->range_size = read->data_size;
	service_share_hold(&cursor->share, read->data_size);
	return 0;
}

/* After a seek or a skip, advances through the fetched records to the one that has the next byte to deliver. Returns
 * whether it has moved. */
static bool find_record(struct cursor *cursor, uint64_t request)
{
	const struct service_read range = {.data = cursor->range, .data_size = cursor->range_size};
	struct keep_reader *place = place_of(cursor), after = *place;
	struct service_record record;
	const void *data;
	const uint32_t start = cursor->range_position;
	for (uint32_t next = start; service_read_next(&range, &next, &record, &data); cursor->range_position = next) {
		if (record.offset < after.offset)
			continue;
		if (record.offset > after.offset || after.taken == 0 || after.taken < record.size + record.newline)
			break;
		after.taken -= record.size + record.newline;
		after.offset++;
	}
	if (cursor->range_position == start)
		return false;
	keep_advance(cursor->handle->kept, &place->offset, request, after.offset, after.taken);
	atomic_signal_fence(memory_order_seq_cst);
	place->answered = 0;
	acknowledge(cursor);
	if (cursor->range_position == cursor->range_size)
		drop_range(cursor);
	return true;
}

/* Copies whole records, or else a piece of one, into `out`, and advances *place and *position past them. Returns the
 * number of bytes copied. It stops at a gap in the offsets, and moves *place across that only if it copied nothing. */
static uint32_t gather(const struct cursor *cursor, struct keep_reader *place, uint32_t *position, char *out,
                       uint32_t room)
{
	const struct service_read range = {.data = cursor->range, .data_size = cursor->range_size};
	const bool begun = place->taken > 0;
	struct service_record record;
	const void *data;
	uint32_t used = 0;
	uint64_t end = place->offset + 1;
	if (!begun)
		service_hold_unhandled(cursor->handle->fs->service, &cursor->hold, place->offset, &end);
	for (uint32_t next = *position; place->offset < end && service_read_next(&range, &next, &record, &data);) {
		if (record.offset > place->offset) {
			place->offset = used == 0 ? record.offset : place->offset;
			break;
		}
		const uint32_t left = record.size + record.newline - place->taken, piece = MIN(left, room - used);
		if (used > 0 && piece < left)
			break;
		memcpy(out + used, (const char *)data + place->taken, piece);
		used += piece;
		place->taken += piece;
		if (piece < left)
			break;
		place->taken = 0;
		place->offset++;
		*position = next;
	}
	return used;
}

/* Warns of an answer that finishes a queue's jobs, or that ends with a whole record of text without a newline. Each
 * check is made once for a file. */
static void warn_of_answer(struct cursor *cursor, const char *out, uint32_t size, bool ends_record)
{
	const struct handle *const handle = cursor->handle;
	struct service_reader reader;
	if (!cursor->has_answered && readers_of(handle->fs, handle->kept->node, &reader) == 0 &&
	    service_early_finishes_jobs(&reader))
		explain_warn(handle->fs, handle->opener.uid, handle->kept->node, NULL,
		             "reading this file marks the queue's jobs as done, from offset %" PRIu64
		             " on. To undo that, write this number to 'offset'; to look at jobs read the log's "
		             "'stream', and to run them 'take'",
		             handle->kept->reader.handled);
	cursor->has_answered = true;
	if (cursor->has_unended || !ends_record || out[size - 1] == '\n')
		return;
	cursor->has_unended = true;
	if (memchr(out, '\0', size) == NULL && parse_is_utf8(out, size))
		explain_warn(
			handle->fs, handle->opener.uid, handle->kept->node, NULL,
			"a record does not end with a newline, so a program that reads lines joins it to the next one; "
			"add the newline when you append, or read 'take'");
}

bool cursor_answer(struct cursor *cursor, struct wait *wait, uint64_t request, uint32_t size)
{
	if (cursor->hold.status != 0) {
		reply_error(wait_take(wait), cursor->hold.status);
		cursor_finish(cursor); /* the next read asks again */
		return true;
	}
	if (find_record(cursor, request))
		return false;
	/* Never fill a maximal request. The kernel splits a large read(2) into such requests, and sends the next if one
	 * is filled. That next one would acknowledge records that the program has not seen. */
	const uint32_t room = MIN(size, SERVICE_RECORD_SIZE_MAX);
	char *out = malloc(MIN(room, cursor->range_size));
	if (out == NULL) {
		reply_error(wait_take(wait), -ENOMEM);
		return true;
	}
	struct keep_file *kept = cursor->handle->kept;
	struct keep_reader after = kept->reader;
	uint32_t position = cursor->range_position;
	const uint32_t used = gather(cursor, &after, &position, out, room);
	const bool torn = used == 0 && kept->reader.taken > 0; /* a pass has dropped the partly delivered record */
	if (torn) {
		kept->reader.taken = 0;
		reply_error(wait_take(wait), -ESTALE);
	} else if (used == 0) {
		skip_to(&kept->reader, after.offset);
		report_handled(cursor);
		cursor->range_position = position;
	} else {
		keep_advance(kept, &kept->reader.offset, request, after.offset, after.taken);
		kept->value += used;
		cursor->range_before = cursor->range_position;
		cursor->range_position = position;
		service_share_hold(&cursor->share, cursor->range_size);
		cursor->several_lines = memchr(out, '\n', used - 1) != NULL;
		report_busy(cursor, true);
		readers_warn_if_early(cursor->handle, &cursor->hold);
		warn_of_answer(cursor, out, used, after.taken == 0);
		if (!reply_data(wait_take(wait), out, used))
			retract(cursor, request);
	}
	free(out);
	return used > 0 || torn;
}
