/* history_file: one file of history. A zstd frame has the records' bytes as in `stream`, so any tool can read them. A
 * skippable frame follows with the head and a compressed table of the records' sizes, times and attributes.
 *
 * These calls do no I/O, and any thread may make them. */
#ifndef CLOG_CMD_HISTORY_HISTORY_FILE_H
#define CLOG_CMD_HISTORY_HISTORY_FILE_H

#include "base/buffer/buffer.h"
#include "service/service.h"

#define HISTORY_FILE_VERSION 1U
#define HISTORY_FILE_SPAN (16U << 20) /* bytes of the stream, or of the table, at which a file ends */
#define HISTORY_FILE_SIZE_MIN 80U     /* bytes of a file: its skippable frame has these besides the table */
#define HISTORY_FILE_SIZE_MAX (34U << 20)
#define HISTORY_FILE_DAY_NS (UINT64_C(86400) * 1000000000)

/* Whether a file with so many bytes can be intact. */
static inline bool history_file_size_is_valid(uint64_t size)
{
	return size >= HISTORY_FILE_SIZE_MIN && size <= HISTORY_FILE_SIZE_MAX;
}

/* Describes a file's records. Two files with the same head have the same records. */
struct history_head {
	uint64_t cluster;
	uint64_t offset, position, time_ns; /* of the first record */
	uint32_t log;
	uint32_t count;
	uint32_t stream_size, stream_checksum; /* before compression; the checksum is a CRC-32C */
	uint32_t table_size, table_checksum;   /* likewise */
};

/* ---- Writing ---- */

/* All zeros at first. It can write any number of files. */
struct history_writer {
	/* For the caller to read. */
	struct history_head head;
	/* Private. */
	struct ZSTD_CCtx_s *zstd;
	struct buffer file, table;
	struct buffer stage; /* bytes of the stream that are not compressed yet */
	uint64_t time_ns, entry;
	uint32_t span;
};

/* Begins a file with the cluster, log, offset and position of `start`. `span` is at most HISTORY_FILE_SPAN. -ENOMEM. */
int history_writer_begin(struct history_writer *writer, const struct history_head *start, uint32_t span);
/* Whether the stream has passed a multiple of the span, or the table has reached it. */
bool history_writer_is_full(const struct history_writer *writer);
/* Whether a record with this time belongs in the file: that is not full, and has only records of the same day. */
bool history_writer_takes(const struct history_writer *writer, uint64_t time_ns);
/* Adds the next record, which the file must take. `data` has its value and its newline, as in a read. -ENOMEM. */
int history_writer_add(struct history_writer *writer, const struct service_record *record, const void *data);
/* Ends a file of at least one record, completes `head`, and moves the bytes into an empty buffer. -ENOMEM. */
int history_writer_end(struct history_writer *writer, struct buffer *file);
void history_writer_finish(struct history_writer *writer);

/* ---- Reading ---- */

/* A file's records in memory, and a cursor on them. All zeros at first. */
struct history_records {
	/* For the caller to read. */
	struct history_head head;
	uint64_t last_ns, last_entry; /* the time and the entry of the last record */
	struct buffer stream;         /* the bytes of all records */
	struct service_record record; /* the current one, without its term and checksum */
	const char *data;             /* its value and newline, in `stream` */
	/* Private. */
	struct buffer table;
	size_t row; /* the position in `table` after the current record's row */
};

/* Checks every byte of a file, decompresses it in little memory, and gives its head. -EBADMSG, -EPROTONOSUPPORT,
 * -ENOMEM. */
int history_file_check(const struct buffer *file, struct history_head *head);
/* Does the same, but keeps the records and also checks their rows. The first record becomes the current one. It reuses
 * the memory of `records`, which has none after an error. */
int history_file_open(const struct buffer *file, struct history_records *records);
/* Moves to the next record. Returns false, and changes nothing, at the last one. */
bool history_records_next(struct history_records *records);
/* Frees the memory, and leaves all zeros. */
void history_records_finish(struct history_records *records);

#endif
