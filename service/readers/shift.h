/* shift: hides from a handler that its replies move the position of its stdin. For the mount and for clog read --exec.
 *
 * A write moves a file's position as a read does. A handler that writes `working` must not skip that many bytes of its
 * input. So written bytes are subtracted from positions, until the handler seeks outside the range that it has read
 * since its last write. The kernel reports no seeks, and pread(2) looks like one. So the shift becomes *doubted* if the
 * requests suggest that the handler has counted from another position.
 *
 * A seek back to a position from tell() gets the right bytes, but no rule can accept it without accepting wrong ones:
 * 1. Two handlers write 8 bytes, and read their whole input, whose first line has 96. After that line, tell() is 104.
 * 2. One seeks to that result, and wants byte 96. The other seeks to 104 because it wants byte 104.
 * 3. Both make the same system calls, so they get the same bytes and the same verdict. One of them has wrong input.
 * Both are right only if the position has not moved: after a touch, or where cmd/consume/input_rewind.h applies. */
#ifndef CLOG_SERVICE_READERS_SHIFT_H
#define CLOG_SERVICE_READERS_SHIFT_H

#include <stdint.h>

/* The reason of an attempt that fails because its input is in doubt. */
#define SERVICE_SHIFT_REASON                                                                                           \
	"a word that the handler wrote may have corrupted its input; use 'touch /dev/stdin' instead of 'working'"

/* One open of the file. It starts zeroed. */
struct service_shift {
	uint64_t size;    /* the bytes to subtract */
	uint64_t begin;   /* the end of the last write */
	uint64_t end;     /* the end of the reads since; the caller advances it */
	uint64_t last;    /* where the last read began */
	uint64_t left_at; /* the position that a seek or pread(2) has left while input was unread, or 0 */
	bool doubted;
};

/* Whether the handler has written before the end of its `input_size` bytes, and has not read the rest yet. */
bool service_shift_hides_input(const struct service_shift *shift, uint64_t input_size);
/* Returns the position in the input for a file position. One outside the shifted range ends the shift. */
uint64_t service_shift_map(struct service_shift *shift, uint64_t position);
/* The same for a read, which may also set `doubted`. */
uint64_t service_shift_read(struct service_shift *shift, uint64_t position, uint64_t input_size);
/* Accounts for a write of `size` bytes that has succeeded at that position in the input. */
void service_shift_add(struct service_shift *shift, uint64_t position, uint64_t size);

#endif
