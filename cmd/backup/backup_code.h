/* Code shared by the writer and the reader of backups: the encoding of chunks, and of the state and records in them. */
#ifndef CLOG_CMD_BACKUP_BACKUP_CODE_H
#define CLOG_CMD_BACKUP_BACKUP_CODE_H

#include "cluster/cluster.h"
#include "cmd/backup/backup.h"

#include <stdio.h>

#define BACKUP_CHUNK_SIZE_MAX (CLUSTER_SAVED_SIZE_MAX + sizeof(uint64_t)) /* of a chunk's data, without its header */

enum backup_kind { BACKUP_PLAN = 1, BACKUP_RECORDS, BACKUP_END, BACKUP_ORIGINS, BACKUP_SLIPS };

/* A chunk's header as it is stored, little-endian. */
struct backup_head {
	char magic[8];
	uint16_t version, kind;
	uint32_t size;
	uint64_t term;
	uint32_t checksum, head_checksum;
};

struct backup_chunk {
	enum backup_kind kind;
	uint64_t term; /* state chunks: the highest Raft term of any record */
	unsigned char *data;
	size_t size;
	unsigned level;      /* when writing a state: the cluster level that its data needs */
	bool attributes;     /* a record of this chunk has attributes; for a state: any record of the backup */
	bool compressed;     /* when writing records or slips: backup_chunk_compress has compressed `data` */
	bool is_block;       /* when writing records: `data` is one stored block, from backup_chunk_carry */
	uint64_t reader;     /* slip chunks: the id of the reader that the slips belong to */
	bool searches;       /* makes backup_chunk_read skip bytes until it finds a valid header */
	uint64_t slip_count; /* state chunks: the number of slips in the backup; stored after the data unless 0 */
};

uint32_t backup_checksum(const void *data, size_t size);
/* Fills *err with a message for rc, an error of one of the functions below, and returns rc. */
int backup_fail(const char *path, int rc, struct clog_error *err);

struct backup_head backup_head_of(const struct backup_chunk *chunk);
/* Compresses a chunk of records or slips, if that makes it smaller. The result is placed right after the plain bytes,
 * so the buffer must be twice their size. */
void backup_chunk_compress(struct backup_chunk *chunk);
/* Copies a block of the log, in its stored form, into a chunk as that chunk's data. */
void backup_chunk_carry(struct backup_chunk *chunk, const struct log_block *block, const void *stored);
/* Appends the number of slips, unless it is 0, to a state chunk before it is written. The buffer needs space for it. */
void backup_chunk_count_slips(struct backup_chunk *chunk, uint64_t count);
/* Reads the next chunk into chunk->data, verified and decompressed. Returns -EBADMSG for damage or at the end of the
 * file, -EPROTONOSUPPORT, -ENOMEM, or the error of the read. */
int backup_chunk_read(struct backup_chunk *chunk, FILE *file);

/* Encodes a record relative to the one before it (NULL for a chunk's first). Returns the encoded size. */
size_t backup_record_encode(const struct fill_record *item, const struct fill_record *before, unsigned char *data);
/* Decodes the record at *at, but not its crc32c, and advances *at. *item must hold the previous record. Returns
 * -EBADMSG if it is malformed. */
int backup_record_decode(struct fill_record *item, const struct backup_chunk *chunk, size_t *at);

/* Writes a chunk to the stream. */
int backup_put_chunk(const struct backup_chunk *chunk, struct clog_error *err);
/* Writes the stream's buffered records as a chunk, if there are any. */
int backup_end_chunk(struct backup *backup, struct clog_error *err);
/* Adds a log's next record, which the caller has already verified. */
int backup_add_item(struct backup *backup, struct fill_record *item, struct clog_error *err);

/* Adds the slips of an uncompressed chunk, whose buffer must be twice its size. Fails as backup_slips_add. */
int backup_slips_take(struct backup_slips *slips, const struct backup_chunk *plain);

/* Initializes an empty state. Call backup_state_finish even if this returns -ENOMEM. */
int backup_state_init(struct backup_state *state);
void backup_state_finish(struct backup_state *state);
/* Encodes the state into state->data, with these settings (NULL: unchanged). May return -EINVAL or -ENOMEM. */
int backup_state_encode(struct backup_state *state, const struct cluster_saved *saved);
/* As backup_state_encode, for a state that was read from a backup, whose readers exist only in state->data. */
int backup_state_revise(struct backup_state *state);
/* Moves the end of a log in the state to just after this record. */
void backup_state_extend(struct backup_state *state, struct service_log *log, const struct fill_record *item);
/* Drops from a folder's packs each log's records below the first one that the state lists. */
void backup_trim_packs(struct log *packs, const struct backup_state *state);
/* Decodes a state chunk whose data is already in state->data. May return -EBADMSG, -EPROTONOSUPPORT or -ENOMEM. */
int backup_state_decode(struct backup_state *state, const struct backup_chunk *chunk);
/* Encodes the state's ids and fragments into chunk->data. Returns whether there are fragments. */
bool backup_origins_encode(const struct backup_state *state, struct backup_chunk *chunk);
/* Replaces the state's ids and fragments by those in the chunk. May return -EBADMSG. */
int backup_origins_decode(struct backup_state *state, const struct backup_chunk *chunk);
/* Reads a folder's state file, or else its copy. On an error, such as -ENOENT, fills *err and leaves an empty state. */
int backup_state_load(struct backup_state *state, const char *folder, struct clog_error *err);

#endif
