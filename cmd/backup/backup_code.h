/* What the writer and the reader of backups share: chunks, and the state and the records in them. */
#ifndef CLOG_CMD_BACKUP_BACKUP_CODE_H
#define CLOG_CMD_BACKUP_BACKUP_CODE_H

#include "cluster/cluster.h"
#include "cmd/backup/backup.h"

#include <stdio.h>

#define BACKUP_CHUNK_SIZE_MAX (CLUSTER_SAVED_SIZE_MAX + sizeof(uint64_t)) /* bytes after the head */

enum backup_kind { BACKUP_PLAN = 1, BACKUP_RECORDS, BACKUP_END, BACKUP_ORIGINS, BACKUP_SLIPS };

/* The head of a chunk, as it is written: little-endian. */
struct backup_head {
	char magic[8];
	uint16_t version, kind;
	uint32_t size;
	uint64_t term;
	uint32_t checksum, head_checksum;
};

struct backup_chunk {
	enum backup_kind kind;
	uint64_t term; /* of a state */
	unsigned char *data;
	size_t size;
	unsigned level; /* of a state that is written: its data's */
	bool attributes; /* one of its records has attributes; of a state: one of the backup's */
	bool compressed; /* records or slips that are written: backup_chunk_compress has made the data */
	bool is_block;   /* records that are written: backup_chunk_carry has made it */
	uint64_t reader;     /* of slips: its id */
	bool searches;       /* backup_chunk_read passes over bytes until it finds a valid head */
	uint64_t slip_count; /* of a state: how many the backup has; stored behind the data, unless it is 0 */
};

uint32_t backup_checksum(const void *data, size_t size);
/* Sets a sentence for an error of the calls below, and returns it. */
int backup_fail(const char *path, int rc, struct clog_error *err);

struct backup_head backup_head_of(const struct backup_chunk *chunk);
/* Compresses a chunk of records or slips, if that makes it smaller. Its data then lies behind the plain bytes, where
 * there must be room for as many again. */
void backup_chunk_compress(struct backup_chunk *chunk);
/* Makes a block, as it is stored, the data of a chunk of records. */
void backup_chunk_carry(struct backup_chunk *chunk, const struct log_block *block, const void *stored);
/* Gives a state that is to be written its count of slips, if there are any. Its data must have room for that. */
void backup_chunk_count_slips(struct backup_chunk *chunk, uint64_t count);
/* Reads the next chunk into chunk->data, checked and plain. -EBADMSG also at the file's end, -EPROTONOSUPPORT, -ENOMEM,
 * or the file's error. */
int backup_chunk_read(struct backup_chunk *chunk, FILE *file);

/* Encodes a record that comes after another (NULL: it is a chunk's first). Returns the size. */
size_t backup_record_encode(const struct fill_record *item, const struct fill_record *before, unsigned char *data);
/* Decodes the record at *at over the one before it, and moves *at past it; crc32c is not set. -EBADMSG. */
int backup_record_decode(struct fill_record *item, const struct backup_chunk *chunk, size_t *at);

/* Writes a chunk to the stream. */
int backup_put_chunk(const struct backup_chunk *chunk, struct clog_error *err);
/* Writes the stream's records that have gathered, if there are any. */
int backup_end_chunk(struct backup *backup, struct clog_error *err);
/* Adds a log's next record, which is checked. */
int backup_add_item(struct backup *backup, struct fill_record *item, struct clog_error *err);

/* Adds the slips of a plain chunk, whose data has room for as many bytes again. Fails as backup_slips_add. */
int backup_slips_take(struct backup_slips *slips, const struct backup_chunk *plain);

/* Makes an empty one, to be finished also after -ENOMEM. */
int backup_state_init(struct backup_state *state);
void backup_state_finish(struct backup_state *state);
/* Brings state->data up to date, with these settings, or (NULL) those that it has. -EINVAL, -ENOMEM. */
int backup_state_encode(struct backup_state *state, const struct cluster_saved *saved);
/* The same for a state that was read, whose readers are only in its data. */
int backup_state_revise(struct backup_state *state);
/* Makes a record the last of a log of the state. */
void backup_state_extend(struct backup_state *state, struct service_log *log, const struct fill_record *item);
/* Drops from a folder's archive the records below those that the state names. */
void backup_trim_packs(struct log *packs, const struct backup_state *state);
/* Replaces the state by that of a chunk, which was read into state->data. -EBADMSG, -EPROTONOSUPPORT, -ENOMEM. */
int backup_state_decode(struct backup_state *state, const struct backup_chunk *chunk);
/* Encodes the ids and the fragments as a chunk, into chunk->data. Returns whether there are fragments. */
bool backup_origins_encode(const struct backup_state *state, struct backup_chunk *chunk);
/* Replaces them by those of a chunk. -EBADMSG. */
int backup_origins_decode(struct backup_state *state, const struct backup_chunk *chunk);
/* Reads a folder's state, or else its copy. Also -ENOENT; with a sentence, and the state is empty then. */
int backup_state_load(struct backup_state *state, const char *folder, struct clog_error *err);

#endif
