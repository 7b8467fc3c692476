#include "cmd/history/playback.h"

#include "cmd/history/history.h"

#include <sys/param.h>

#define PIECE_SIZE_MAX (256U << 10)
#define DAY_SIZE (sizeof "2026-03-01" - 1)

static_assert(PLAYBACK_MEMORY_SIZE > HISTORY_FILE_SIZE_MAX, "a read of one log needs no temporary file");

static size_t share(const struct playback *playback)
{
	return PLAYBACK_MEMORY_SIZE / playback->sharers;
}

static bool exceeds_share(const struct playback *playback)
{
	return playback->records.head.stream_size + playback->records.head.table_size > share(playback);
}

static bool is_late(const struct playback *playback, const struct life_file *file)
{
	char until[LIFE_TIME_SIZE];
	return strcmp(file->start.time, life_time(playback->until_ns, until)) > 0;
}

/* ---- Files ---- */

/* An error only stops the reading ahead: if the reading gets there, it meets the error itself. */
static void fetch_ahead(struct playback *playback, uint64_t end)
{
	struct transfer next = {.kind = TRANSFER_FETCH, .life = &playback->life};
	if (playback->ahead.count == 0)
		playback->ahead_end = playback->file.end;
	while (playback->ahead.count < TRANSFERS_MAX / playback->sharers && playback->ahead_end < end &&
	       life_find(&playback->life, playback->ahead_end, 0, &next.file, &(struct clog_error){0}) == LIFE_FOUND &&
	       next.file.start.offset <= playback->ahead_end && !is_late(playback, &next.file) &&
	       transfers_have_room(&playback->ahead, next.file.size)) {
		transfers_begin(&playback->ahead, &next);
		playback->ahead_end = next.file.end;
	}
}

static enum playback_result result_of(int rc)
{
	return rc == 0 ? PLAYBACK_FOUND : history_is_damage(rc) ? PLAYBACK_DAMAGED : PLAYBACK_FAILED;
}

static enum playback_result open_file(struct playback *playback, struct transfer *fetched)
{
	playback->file = fetched->file;
	int rc = fetched->status;
	if (rc == 0)
		rc = life_confirm(&playback->life, &fetched->file, &fetched->bytes,
		                  history_file_open(&fetched->bytes, &playback->records), &playback->records.head,
		                  &fetched->error);
	if (rc != 0)
		playback->error = fetched->error;
	buffer_finish(&fetched->bytes);
	return result_of(rc);
}

/* Opens a file with the offset. Where files overlap, one that is intact will do. */
static enum playback_result open_any(struct playback *playback, uint64_t offset)
{
	struct transfer fetched;
	enum playback_result result = PLAYBACK_DAMAGED;
	const struct life_file *const ahead = transfers_oldest(&playback->ahead);
	if (ahead != NULL && ahead->start.offset <= offset && offset < ahead->end) {
		transfers_end(&playback->ahead, &fetched);
		result = open_file(playback, &fetched);
	}
	for (size_t skip = 0; result == PLAYBACK_DAMAGED; skip++) {
		transfers_drop(&playback->ahead);
		fetched = (struct transfer){.kind = TRANSFER_FETCH, .life = &playback->life};
		const enum life_result found = life_find(&playback->life, offset, skip, &fetched.file,
		                                         &playback->error);
		if (found == LIFE_FAILED)
			return PLAYBACK_FAILED;
		if (skip > 0 && (found == LIFE_NONE || fetched.file.start.offset > offset))
			break;
		if (found == LIFE_NONE)
			return PLAYBACK_END;
		playback->file = fetched.file;
		if (fetched.file.start.offset > offset)
			return PLAYBACK_GAP;
		if (is_late(playback, &fetched.file))
			return PLAYBACK_LATE;
		transfer_run(&fetched);
		result = open_file(playback, &fetched);
	}
	return result;
}

static enum playback_result enter_file(struct playback *playback, uint64_t offset, uint64_t end)
{
	char path[PLACE_PATH_SIZE];
	struct history_records *const records = &playback->records;
	pieces_finish(&playback->pieces);
	const enum playback_result result = open_any(playback, offset);
	if (result != PLAYBACK_FOUND)
		return result;
	if (playback->last.end <= offset && !lineage_continues(playback->last, records)) {
		clog_error_set(&playback->error, -ENOTUNIQ, "%s%s does not continue the records before it",
		               playback->life.place->name, life_path(&playback->life, &playback->file, path));
		return PLAYBACK_DIVERGED;
	}
	playback->last = lineage_of(records);
	fetch_ahead(playback, end);
	if (!exceeds_share(playback))
		return PLAYBACK_FOUND;
	while (records->record.offset < offset)
		history_records_next(records);
	const int rc = pieces_write(&playback->pieces, records, MIN(share(playback) / 2, PIECE_SIZE_MAX),
	                            &playback->error);
	return result_of(rc == 0 ? pieces_read(&playback->pieces, false, records, &playback->error) : rc);
}

/* ---- Records ---- */

bool playback_has(const struct playback *playback, uint64_t offset)
{
	return playback->has_file && offset >= playback->records.record.offset && offset < playback->file.end;
}

/* Frees a piece with one large record until that is loaded. */
static void drop(struct playback *playback)
{
	const struct service_record record = playback->records.record;
	history_records_finish(&playback->records);
	playback->records.record = (struct service_record){
		.offset = record.offset, .entry = record.entry, .time_ns = record.time_ns};
	playback->is_dropped = true;
}

enum playback_result playback_peek(struct playback *playback, uint64_t offset, uint64_t end)
{
	struct history_records *const records = &playback->records;
	const bool has_offset = playback_has(playback, offset);
	playback->is_dropped = playback->is_dropped && has_offset && records->record.offset == offset;
	enum playback_result result = has_offset ? PLAYBACK_FOUND : enter_file(playback, offset, end);
	while (result == PLAYBACK_FOUND && records->record.offset < offset)
		if (!history_records_next(records))
			result = result_of(pieces_read(&playback->pieces, false, records, &playback->error));
	playback->has_file = result == PLAYBACK_FOUND;
	if (!playback->has_file)
		return result;
	if (playback->pieces.file != NULL && records->head.count == 1 && exceeds_share(playback))
		drop(playback);
	return records->record.time_ns > playback->until_ns ? PLAYBACK_LATE : PLAYBACK_FOUND;
}

enum playback_result playback_load(struct playback *playback)
{
	const int rc = playback->is_dropped ? pieces_read(&playback->pieces, true, &playback->records, &playback->error)
	                                    : 0;
	playback->is_dropped = false;
	playback->has_file = rc == 0;
	return result_of(rc);
}

enum playback_result playback_seek(struct playback *playback, uint64_t time_ns, uint64_t end, uint64_t *offset,
                                   bool *is_first)
{
	char time[LIFE_TIME_SIZE];
	struct life_file file;
	life_forget(&playback->life);
	enum life_result found = life_before(&playback->life, time_ns, &file, &playback->error);
	*is_first = found == LIFE_NONE;
	if (found == LIFE_NONE)
		found = life_find(&playback->life, 0, 0, &file, &playback->error);
	*offset = end;
	if (found != LIFE_FOUND)
		return found == LIFE_NONE ? PLAYBACK_END : PLAYBACK_FAILED;
	/* A file has only records of one day. */
	*offset = MIN(end,
	              strncmp(file.start.time, life_time(time_ns, time), DAY_SIZE) < 0 ? file.end : file.start.offset);
	enum playback_result result = PLAYBACK_FOUND;
	while (*offset < end && (result = playback_peek(playback, *offset, end)) == PLAYBACK_FOUND &&
	       playback->records.record.time_ns < time_ns) {
		++*offset;
		*is_first = false;
	}
	return result;
}

void playback_rest(struct playback *playback)
{
	transfers_drop(&playback->ahead);
	pieces_finish(&playback->pieces);
	history_records_finish(&playback->records);
	life_finish(&playback->life);
	playback->has_file = playback->is_dropped = false;
}
