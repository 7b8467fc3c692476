/* Finds where a frame fails its checks, and whether a single flipped bit explains that. */
#ifndef CLOG_LOG_FRAME_FLAW_H
#define CLOG_LOG_FRAME_FLAW_H

#include "log/frame/frame.h"

/* Bytes of a frame, counted from its beginning. */
struct flaw_span {
	uint32_t begin, end;
};

/* The first part of a frame that is wrong: a record's size and checksum, and its bytes; a row of the table of
 * attributes, and its group; the sessions, and the runs; the padding; or the header. A span may be empty. */
struct flaw {
	struct flaw_span first, second;
	uint32_t syndrome; /* the part's stored checksum XOR its computed one */
};

/* Gives the flaw of a whole frame that has a valid header, and fails frame_check_body. */
void flaw_find(const unsigned char *bytes, const struct frame_header *header, struct flaw *flaw);
/* Whether flipping one bit makes that frame valid. If so, gives the place of its byte. Changes the bytes only during
 * the call. Other damage passes for a flipped bit with a chance of the part's bits in 2^32. */
bool flaw_is_one_bit(unsigned char *bytes, const struct frame_header *header, const struct flaw *flaw, uint32_t *place);
/* The same for FRAME_HEADER_SIZE bytes that are not the header of the entry after `tail`. */
bool flaw_is_one_bit_of_header(unsigned char *bytes, const struct log_tail *tail, uint32_t *place);

#endif
