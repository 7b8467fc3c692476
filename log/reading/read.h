/* log/reading/ serves reads: of entries and records (read.c, read_run.c), of one log among many (view.c, view_plan.c),
 * without loading a whole index (lazy.c), and from files that the pool (pool.c) has evicted (evicted.c, probe.c).
 *
 * May use: frame/, segment/ and archive/; and writing/states.c, which also reads the states that it stores.
 *
 * A read of the log: read.c begins and ends it, on the owner's thread; read_run.c does what may block. */
#ifndef CLOG_LOG_READING_READ_H
#define CLOG_LOG_READING_READ_H

#include "log/bytes.h"
#include "log/segment/expect.h"
#include "log/state.h"

/* Whether what is asked is in the index: a truncation may have been faster. */
bool read_is_indexed(const struct log_read *read, const struct log_index *index);
/* Finds the place in the store, by the index. */
void read_place(struct log_read *read, const struct log_index *index);
/* Opens the store, unless it is open. -EAGAIN when that would have to wait and must not. */
int read_open_store(struct log_read *read, bool wait);
/* Brings the index of a sealed segment into memory, from its file, or, when that is damaged, from the store. */
int read_load_index(struct log_read *read);
/* Reads the header of a durable entry. -ENOENT, -EBADMSG, -ENOMEM or the disk's error. Blocks. */
int read_frame_header(struct log *log, uint64_t entry, struct frame_header *header);
/* Decodes the stored header of one of the read's entries. Errors as those of expect_header. */
static inline int read_decode_header(const struct log_read *read, const unsigned char *bytes, uint64_t entry,
                                     struct frame_header *header)
{
	return expect_header(bytes, entry, expect_term(&read->expected, entry), header);
}
/* Opens a window on the read's file, in its buffer. */
void read_open_window(struct log_read *read, struct window *window, uint32_t piece, bool wait);
/* Makes room for an answer of that size. -ENOMEM. */
int read_reserve_out(struct log_read *read, size_t size);
/* The same for an answer that grows in many steps. It takes more than is needed, because growing may copy all of it. */
static inline int read_grow_out(struct log_read *read, size_t size)
{
	return size > read->out_size ? read_reserve_out(read, size + size / 2) : 0;
}

/* In the answer of a range a record is its struct log_record and its bytes; with this bit in its size, also the size of its
 * attributes (4) and these. */
#define READ_HAS_ATTRIBUTES (1u << 31)

/* What a record takes there, with so many bytes after the struct. */
static inline size_t read_range_size(uint32_t size)
{
	return sizeof(struct log_record) + (((size_t)size + 7) & ~(size_t)7);
}

static inline uint32_t read_attributes_size(struct log_bytes attributes)
{
	return attributes.size > 0 ? 4 + attributes.size : 0;
}

/* The two halves of a LOG_READ_STATE (states.c). It pins nothing: a file that has gone is -ENOENT. */
int read_state_begin(const struct log *log, struct log_read *read);
int read_state_run(struct log_read *read, bool wait);

#endif
