/* log/archive/ keeps the live records of deleted segments in packs. pack.c has their format, block.c that of
 * their blocks, and unpacked.c caches decompressed ones.
 *
 * May use: frame/, segment/ and reading/; and writing/job.c and writing/job_run.c, because its writes are jobs.
 *
 * The archive: which pack has which records (archive.c), and the work on the packs' files (archive_file.c).
 *
 * A pack never changes, and holds only records that are final, so two packs may have the same record: the one with the
 * higher number counts. A pack is deleted when none of its records counts. No step depends on another, and a crash
 * between two loses nothing. */
#ifndef CLOG_LOG_ARCHIVE_ARCHIVE_H
#define CLOG_LOG_ARCHIVE_ARCHIVE_H

#include "log/archive/pack.h"
#include "log/archive/unpacked.h"

struct listing;

#define LOG_SUFFIX_PACK ".pack"

struct log_pack_file {
	uint64_t number; /* its name */
	struct pack_directory directory;
	uint64_t alive;   /* about so many of its plain bytes count; 0: none do */
	uint32_t damaged; /* pieces */
	unsigned pins;    /* reads under way */
	bool unreadable;  /* the disk has failed to read it: those may be whole */
	uint64_t kept_until; /* a provisional pack for this base has displaced them, and may yet be deleted */
	bool chosen;      /* while a merge is planned */
};

/* The records of a block that count. */
struct archive_piece {
	struct log_span span;
	struct log_pack_file *file;
	uint32_t block;
	bool damaged;
};

/* The pieces of one log: lowest first, without overlap. */
struct archive_log {
	uint32_t id;
	struct archive_piece *pieces;
	size_t count, capacity;
};

struct archive {
	struct archive_log *logs; /* by id; none is empty */
	size_t log_count, log_capacity;
	struct log_pack_file **files;
	size_t file_count, file_capacity;
	uint64_t last_number;
	uint32_t unreadable;
	struct unpacked_cache unpacked;
	bool sweep; /* there may be a file to delete */
};

/* ---- archive.c ---- */

/* Takes in a file that is newer than all others, and its directory's blocks. -ENOMEM: not all its records count. */
int archive_add(struct archive *archive, uint64_t number, struct pack_directory *directory, bool provisional);
/* The piece that has what a read asks for, or NULL. */
struct archive_piece *archive_find(const struct archive *archive, const struct log_read *read);
/* The pieces of a log from the first one that ends above an offset on, and their count. */
struct archive_piece *archive_pieces_from(const struct archive *archive, uint32_t id, uint64_t offset, size_t *count);
void archive_finish(struct archive *archive);

/* ---- archive_file.c ---- */

/* Reads the directories of the listed packs, and deletes the provisional ones. */
int archive_open(struct log *log, struct listing *listing, struct clog_error *err);
/* As log_read_begin, log_read_run and log_read_end. */
void archive_read_begin(struct log *log, struct log_read *read, const struct archive_piece *piece);
int archive_read_run(struct log_read *read, bool wait);
void archive_read_end(struct log *log, struct log_read *read);

#endif
