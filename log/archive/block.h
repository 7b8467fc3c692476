/* The bytes of one block (blocks.h): its row, its records, and the block that answers a read. */
#ifndef CLOG_LOG_ARCHIVE_BLOCK_H
#define CLOG_LOG_ARCHIVE_BLOCK_H

#include "log/blocks.h"

struct join;

#define BLOCK_SIZE_SIZE 4U /* bytes before each record */

/* A row has PACK_ROW_SIZE or LOG_BLOCK_HEAD_SIZE bytes. Decoding returns whether it is valid. */
void block_encode_row(unsigned char *at, const struct log_block *block, size_t row_size);
bool block_decode_row(struct log_block *block, const unsigned char *at, size_t row_size);

/* Bytes at most that a record takes. */
size_t block_record_size(const struct log_record *record, struct log_bytes attributes);
/* Writes a record that follows another one (NULL: it is the first). Returns the end of what it wrote. */
unsigned char *block_put_record(unsigned char *at, const struct log_record *record, const struct log_record *before,
                                const void *data, struct log_bytes attributes);

/* ---- Answering LOG_READ_BLOCK ---- */

/* Adds a record to the answer. -ENODATA when that is complete without it, -ENOMEM. */
int block_answer_add(struct log_read *read, const struct log_record *record, const void *data,
                     struct log_bytes attributes);
/* Adds the next items of the frame that the last record came from, which has no attributes. The caller has set the
 * join's source. Returns how many were whole, right and wanted. */
uint32_t block_answer_join(struct log_read *read, struct join *join);
/* Makes the read's block of the archive the answer, given its stored bytes. -EBADMSG, -ENOMEM. */
int block_answer_stored(struct log_read *read, const unsigned char *stored);
/* Gives an answer that was made of records its head. */
void block_answer_end(struct log_read *read);

#endif
