/* The attributes in a frame (docs/internals/formats.md): a table, then a *note* for each record, which is the size of
 * its attributes and their bytes. The table has the end and the checksum of each group of NOTES_GROUP notes, so a read
 * finds and checks a record's attributes without looking at other groups. */
#ifndef CLOG_LOG_FRAME_NOTES_H
#define CLOG_LOG_FRAME_NOTES_H

#include "log/frame/frame.h"
#include "log/segment/window.h"

#define NOTES_GROUP 16u     /* records */
#define NOTES_ROW_SIZE 8u   /* of the table */
#define NOTES_ROWS_HELD 64u /* by a reader */
#define NOTE_DIGITS_MAX 3u  /* bytes of a note's size */

static inline size_t notes_table_size(size_t count)
{
	return (count + NOTES_GROUP - 1) / NOTES_GROUP * NOTES_ROW_SIZE;
}

/* Bytes of the note for attributes of that size. */
static inline uint32_t note_size(uint32_t size)
{
	return 1 + (size >= 1u << 7) + (size >= 1u << 14) + size;
}

/* Writes a note, and returns its end. */
unsigned char *note_put(unsigned char *to, struct log_bytes attributes);
/* Reads the note at *at, and moves past it. False when it is invalid or passes the end. */
bool note_take(const unsigned char **at, const unsigned char *end, struct log_bytes *attributes);

/* Moves *at, which is NULL at first, past the next notes of a whole frame, which may be damaged. Returns the bytes of
 * their attributes. */
uint32_t notes_pass(const unsigned char *bytes, const struct frame_header *header, const unsigned char **at,
                    uint32_t count);
/* Fills in the table of a whole frame whose notes are in place. */
void notes_seal(unsigned char *bytes, const struct frame_header *header);
/* Checks all attributes of a whole frame. -EBADMSG. */
int notes_check(const unsigned char *bytes, const struct frame_header *header);

/* Reads attributes from a store, in the order of their records. */
struct notes_reader {
	struct window window;       /* its own */
	const struct window *items; /* of the same store: bytes that it holds are not read again */
	const struct frame_header *header;
	uint64_t table;                /* its position in the store */
	uint32_t first_row, row_count; /* that are held */
	unsigned char rows[NOTES_ROWS_HELD * NOTES_ROW_SIZE];
	const unsigned char *at, *end; /* the rest of a checked group, in the window */
	uint32_t next;                 /* the record whose note is there */
};

/* Goes to a frame with attributes, whose header is borrowed. The two windows are set. */
void notes_enter(struct notes_reader *reader, const struct frame_header *header, uint64_t frame_position);
/* Gives the checked attributes of record i of the frame, borrowed until the next call. The caller expects to ask for
 * all records up to `last`. -EBADMSG, or as window_at. */
int notes_read(struct notes_reader *reader, uint32_t i, uint32_t last, struct log_bytes *attributes);

#endif
