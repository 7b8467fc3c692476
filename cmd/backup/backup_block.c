/* Adding a block of records to a backup, with as little work for each record as the backup's format allows. */
#include "cmd/backup/backup_code.h"

#include "cmd/tool/progress.h"
#include "cmd/tool/ranges.h"

#include <assert.h>
#include <string.h>

/* The size up to which copy_alike fills a chunk. The rest is for one more record and the chunk's compressed copy. */
#define ALIKE_SIZE_MAX (BACKUP_CHUNK_SIZE_MAX / 4)
static_assert(2 * (size_t)(LOG_RECORD_SIZE_MAX + LOG_ATTRIBUTES_SIZE_MAX) <= ALIKE_SIZE_MAX,
              "any record fits behind them");

/* The state of adding one block of records to a log in the backup. */
struct adding {
	struct backup *backup;
	const struct service_log *log;
	struct ranges_block *block;
	uint64_t shift; /* added to a byte position in the block to get the one in the backup */
	uint64_t end, last_entry;
};

static struct fill_record current(const struct adding *adding)
{
	const struct log_cursor *const cursor = &adding->block->cursor;
	return (struct fill_record){.log = adding->log->id,
	                            .position = cursor->position + adding->shift,
	                            .record = cursor->record,
	                            .data = cursor->data,
	                            .attributes = cursor->attributes};
}

static void extend(const struct adding *adding)
{
	adding->backup->last = current(adding);
	backup_extend(adding->backup, &adding->backup->last);
}

/* Whether the compressed block can be stored as it is: all its records are wanted, and the backup's format fits. */
static bool stays_whole(const struct adding *adding)
{
	const struct backup *const backup = adding->backup;
	const struct log_block *const head = &adding->block->head;
	struct log_cursor cursor = adding->block->cursor;
	if (head->codec == PACK_PLAIN || !backup->state.compresses || (backup->streams && !backup->carries_blocks) ||
	    head->offset != adding->log->next_offset || head->offset + head->count > adding->end)
		return false;
	while (log_cursor_next(&cursor)) {
		if (cursor.record.entry > adding->last_entry)
			return false;
		log_cursor_pass(&cursor, UINT64_MAX);
	}
	return log_cursor_ended(&cursor, head);
}

static int add_whole(const struct adding *adding, struct clog_error *err)
{
	struct backup *const backup = adding->backup;
	struct ranges_block *const block = adding->block;
	struct backup_chunk chunk = {.kind = BACKUP_RECORDS, .data = backup->chunk};
	struct log_block head = block->head;
	head.log = backup->streams ? adding->log->id : backup_origin(&backup->state, adding->log);
	head.position += adding->shift;
	int rc = backup->streams ? backup_end_chunk(backup, err)
	                         : fill_archive_block(&backup->fill, &head, block->stored, err);
	if (rc == 0 && backup->streams) {
		backup_chunk_carry(&chunk, &head, block->stored);
		rc = backup_put_chunk(&chunk, err);
	}
	while (rc == 0 && log_cursor_next(&block->cursor))
		extend(adding);
	return rc;
}

/* Copies a run of records with one memcpy: without their own entry, time or attributes, they have the same bytes in a
 * block and a chunk. Copies nothing if the block's rest might not fit; the caller then adds records singly. */
static void copy_alike(const struct adding *adding)
{
	struct backup *const backup = adding->backup;
	struct log_cursor *const cursor = &adding->block->cursor;
	if (backup->chunk_size + (size_t)(cursor->end - cursor->at) > ALIKE_SIZE_MAX)
		return;
	const struct log_bytes bytes = log_cursor_pass(cursor, adding->end - adding->log->next_offset);
	memcpy(backup->chunk + backup->chunk_size, bytes.data, bytes.size);
	backup->chunk_size += bytes.size;
	extend(adding);
}

static int add_records(const struct adding *adding, struct clog_error *err)
{
	struct log_cursor *const cursor = &adding->block->cursor;
	int rc = 0;
	while (rc == 0 && adding->log->next_offset < adding->end && log_cursor_next(cursor) &&
	       cursor->record.entry <= adding->last_entry) {
		struct fill_record item = current(adding);
		rc = backup_add_item(adding->backup, &item, err);
		if (rc == 0 && adding->backup->chunk_size > 0)
			copy_alike(adding);
	}
	return rc;
}

int backup_add_block(struct backup *backup, uint32_t id, struct ranges_block *block, uint64_t end, uint64_t last_entry,
                     struct clog_error *err)
{
	const struct service_log *const log = backup_log(&backup->state, id);
	const uint64_t offset = log->next_offset, position = log->stream_end;
	const uint64_t shift = position - (block->cursor.position + block->cursor.record.size);
	const struct adding adding = {backup, log, block, shift, end, last_entry};
	const int rc = stays_whole(&adding) ? add_whole(&adding, err) : add_records(&adding, err);
	progress_add(log->next_offset - offset, log->stream_end - position);
	return rc;
}
