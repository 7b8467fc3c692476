/* The attributes in a frame (docs/internals/formats.md): a table, then a *note* for each record, which is the size of
 * its attributes and their bytes. The table has the end and the checksum of each group of NOTES_GROUP notes, so a read
 * finds and checks a record's attributes without looking at other groups. Damage to a note affects its whole group.
 *
 * A time in milliseconds adds 8.5 bytes to a record, and a record without attributes takes 1.5 more in such a frame. */
#ifndef CLOG_LOG_FRAME_NOTES_H
#define CLOG_LOG_FRAME_NOTES_H

#include "log/frame/frame.h"
#include "log/segment/window.h"

#define NOTES_GROUP 16u     /* records in a group */
#define NOTES_ROW_SIZE 8u   /* bytes of one row of the table */
#define NOTES_ROWS_HELD 64u /* rows that a notes_reader buffers */
#define NOTE_DIGITS_MAX 3u  /* the most bytes of the varint that gives a note's size */

static inline size_t notes_table_size(size_t count)
{
	return (count + NOTES_GROUP - 1) / NOTES_GROUP * NOTES_ROW_SIZE;
}

/* The encoded size of `size` bytes of attributes: a varint length, then the bytes. */
static inline uint32_t note_size(uint32_t size)
{
	return 1 + (size >= 1u << 7) + (size >= 1u << 14) + size;
}

/* Encodes a record's attributes as a note (length, then bytes), and returns the position after it. */
unsigned char *note_put(unsigned char *to, struct log_bytes attributes);
/* Decodes one record's attributes at *at, and advances *at. Returns false if they are invalid or run past `end`. */
bool note_take(const unsigned char **at, const unsigned char *end, struct log_bytes *attributes);

/* A group's checksum. It is seeded with the serial of the group's first record, so that a misplaced group fails. */
uint32_t notes_checksum(const struct frame_header *header, uint32_t group, const unsigned char *bytes, size_t size);
/* Advances *at past the attributes of the next `count` records in a complete frame, which may be damaged. *at starts as
 * NULL. Returns the total size of those attributes. */
uint32_t notes_pass(const unsigned char *bytes, const struct frame_header *header, const unsigned char **at,
                    uint32_t count);
/* Fills in the table of group ends and checksums, in a complete frame whose attributes are already written. */
void notes_seal(unsigned char *bytes, const struct frame_header *header);
/* Checks all attributes of a complete frame. Fails with -EBADMSG. */
int notes_check(const unsigned char *bytes, const struct frame_header *header);

/* Reads attributes from a store, in the order of their records. */
struct notes_reader {
	struct window window;       /* the reader's own buffered view of the store */
	const struct window *items; /* the caller's window on the same store; bytes in it are not read again */
	const struct frame_header *header;
	uint64_t table;                /* where the frame's table of attribute groups begins in the store */
	uint32_t first_row, row_count; /* which rows of the table are buffered in `rows` */
	unsigned char rows[NOTES_ROWS_HELD * NOTES_ROW_SIZE];
	const unsigned char *at, *end; /* the unread part of the current group, which has been checked */
	uint32_t next;                 /* the index in the frame of the record whose attributes are at `at` */
};

/* Points the reader at a frame with attributes, and borrows its header. The caller has set `window` and `items`. */
void notes_enter(struct notes_reader *reader, const struct frame_header *header, uint64_t frame_position);
/* Gives the checked attributes of record i of the frame, borrowed until the next call. It reads ahead for the records
 * up to `last`. -EBADMSG, or as window_at. */
int notes_read(struct notes_reader *reader, uint32_t i, uint32_t last, struct log_bytes *attributes);

#endif
