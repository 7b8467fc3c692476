/* The data of a session's messages (session.h): a head of 24 bytes, and then rows. Each feature encodes its own rows.
 * The answers to some listings have the same form, with a head of zeros. docs/internals/protocol.md has the bytes. */
#ifndef CLOG_CLUSTER_SESSION_ROWS_H
#define CLOG_CLUSTER_SESSION_ROWS_H

#include "base/buffer/buffer.h"

#include <stdint.h>

struct session_head {
	uint64_t number;   /* of the message in its epoch, from 1. The leader sends 0 to demand a new epoch */
	uint64_t stamp_ms; /* the member's clock at a report; in an answer, the stamp from which the lease runs */
	uint64_t flags;    /* of a report: see struct session_kind */
};

/* A message that is being written. All zeros at first. */
struct session_rows {
	struct buffer bytes; /* empty while there is no row */
	bool failed;         /* memory ran out for a row */
};

/* Decodes the row at the beginning of the bytes into *row. Returns its size, or 0 if it is invalid. */
typedef size_t (*session_decode_cb)(const char *bytes, size_t size, void *row);

/* Appends a row, or a part of one. */
void session_rows_add(struct session_rows *rows, const void *data, size_t size);
/* Whether a row was added since the last message, even if memory ran out for it. */
bool session_rows_pending(const struct session_rows *rows);
/* Puts the head before the rows, and returns the message's size, or 0 if memory has run out. The message is in
 * rows->bytes.data until the next row is added. */
size_t session_rows_close(struct session_rows *rows, const struct session_head *head);
/* Drops the rows and frees their memory. The struct can be used again. */
void session_rows_finish(struct session_rows *rows);

/* Checks a whole message and decodes its head. `row` is scratch space for the decoder. 0 or -EBADMSG. */
int session_rows_open(const void *data, size_t size, session_decode_cb decode, void *row, struct session_head *head);
/* Decodes the next row of a checked message, or returns false at its end. *position is 0 at first. */
bool session_rows_next(const void *data, size_t size, session_decode_cb decode, void *row, size_t *position);

#endif
