/* Encodes one block (blocks.h): its directory row, its records, and the block that a LOG_READ_BLOCK read returns. */
#ifndef CLOG_LOG_ARCHIVE_BLOCK_H
#define CLOG_LOG_ARCHIVE_BLOCK_H

#include "log/blocks.h"

struct join;

#define BLOCK_SIZE_SIZE 4U /* bytes of the size field before each record */

/* Encode and decode a block's row of PACK_ROW_SIZE or LOG_BLOCK_HEAD_SIZE bytes. Decoding is false if invalid. */
void block_encode_row(unsigned char *at, const struct log_block *block, size_t row_size);
bool block_decode_row(struct log_block *block, const unsigned char *at, size_t row_size);

/* The most bytes that the record can take in a block. */
size_t block_record_size(const struct log_record *record, struct log_bytes attributes);
/* Encodes a record at `at`, and returns the position after it. `before` is the block's previous record, or NULL. */
unsigned char *block_put_record(unsigned char *at, const struct log_record *record, const struct log_record *before,
                                const void *data, struct log_bytes attributes);

/* ---- Answering LOG_READ_BLOCK ---- */

/* Adds a record to the block that the read returns. -ENODATA if that block is complete without it; -ENOMEM. */
int block_answer_add(struct log_read *read, const struct log_record *record, const void *data,
                     struct log_bytes attributes);
/* Adds further records to the block that the read returns, in bulk. They follow the last added record in its frame,
 * which has no attributes. The caller has set the source in `join`. Returns how many records it added. */
uint32_t block_answer_join(struct log_read *read, struct join *join);
/* Makes the read return its archive block unchanged, given the stored bytes. -EBADMSG, -ENOMEM. */
int block_answer_stored(struct log_read *read, const unsigned char *stored);
/* Writes the head of a block that the read has built from single records. */
void block_answer_end(struct log_read *read);

#endif
