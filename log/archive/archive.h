/* log/archive/ keeps the live records of deleted segments in packs. pack.c has their format, block.c that of
 * their blocks, and unpacked.c caches decompressed ones.
 *
 * May use: frame/, segment/ and reading/; and writing/job.c and writing/job_run.c, because its writes are jobs.
 *
 * archive.c tracks which pack has which records, and archive_file.c reads, writes and deletes the packs' files.
 * evict.c bounds the memory for that, and search.c finds the records of evicted packs.
 *
 * A pack never changes, and holds only records that are final, so two packs may have the same record: the copy in the
 * pack with the higher number is the live one. A pack is deleted when it has no live records. No step depends on
 * another, and a crash between two loses nothing. A pack without a valid head and directory is ignored, and left on
 * the disk. */
#ifndef CLOG_LOG_ARCHIVE_ARCHIVE_H
#define CLOG_LOG_ARCHIVE_ARCHIVE_H

#include "log/archive/pack.h"
#include "log/archive/unpacked.h"

struct listing;

#define LOG_SUFFIX_PACK ".pack"

/* Whether a pack's directory is in memory (evict.h). */
enum pack_state {
	PACK_EVICTED,
	PACK_STALE, /* evicted, and waits for a chore to load it */
	PACK_LOST,  /* evicted, and its directory could not be read again */
	PACK_LOADED,
};

struct log_pack_file {
	uint64_t number; /* the number in the file's name */
	struct pack_directory directory; /* has its blocks only while the pack is loaded */
	uint64_t alive;   /* estimated uncompressed bytes of its live records; 0 if it has none */
	uint32_t damaged; /* how many of its pieces are damaged */
	unsigned pins;    /* reads in progress, which keep the file from being deleted */
	bool unreadable;  /* a read error caused the damage, so the damaged pieces may be intact */
	/* Keep the file until the log's base reaches this entry: until then, the provisional pack that replaced its
	 * unreadable pieces may be deleted. */
	uint64_t kept_until;
	bool chosen; /* selected for the merge that is being planned */
	bool replaces; /* it has records of evicted packs, which may not have been loaded since it was added */
	enum pack_state state;
	uint32_t lowest_log, highest_log;    /* of its blocks */
	uint64_t used;                       /* archive.uses when it was last read */
	struct log_pack_file *next, **place; /* in archive.loaded or archive.stale */
};

/* A range of live records within one block of a pack, or in any blocks of evicted packs. */
struct archive_piece {
	struct log_span span;
	struct log_pack_file *file; /* NULL: evicted */
	uint64_t first, last;       /* if evicted: the lowest and highest number of its packs */
	uint64_t base;              /* as in the directories of its packs */
	uint32_t block;
	bool damaged;
	bool shuffled; /* if evicted: a later record may be in an earlier pack */
};

/* The archived pieces of one log, sorted by offset and without overlap. */
struct archive_log {
	uint32_t id;
	bool loose;       /* it has newly evicted pieces, which may join */
	uint64_t awaited; /* the number of the pack that evict_follow_trim waits for; 0: none */
	struct archive_piece *pieces;
	size_t count, capacity;
};

struct archive {
	struct archive_log *logs; /* sorted by id; each has at least one piece */
	size_t log_count, log_capacity;
	struct log_pack_file **files; /* sorted by number */
	size_t file_count, file_capacity;
	uint64_t last_number;
	uint32_t unreadable;
	struct unpacked_cache unpacked;
	bool sweep; /* some pack may have no live records, and can then be deleted */
	struct log_pack_file *loaded, *stale; /* lists */
	size_t loaded_size;                   /* bytes of memory */
	size_t lost;                          /* packs in that state */
	uint64_t uses, swept;                 /* count uses and deletions of packs */
	bool evicts;                          /* it has outgrown its pool */
	bool load_failed;                     /* a chore could not load a stale pack; again with the next reason */
};

/* ---- archive.c ---- */

/* Adds a pack that is newer than all others, and takes ownership of directory->blocks. After -ENOMEM, some of its
 * records may be missing from the archive. */
int archive_add(struct archive *archive, uint64_t number, struct pack_directory *directory, bool provisional);
/* The piece for a whole block of a loaded pack. */
struct archive_piece archive_piece_of(struct log_pack_file *file, uint32_t block);
/* Puts consecutive pieces of a log in the place of what the archive had there. After -ENOMEM nothing is changed. */
int archive_put(struct archive *archive, const struct archive_piece *pieces, size_t count);
/* The index in archive->logs of the first log whose id is at least `id`. */
size_t archive_log_place(const struct archive *archive, uint32_t id);
/* The index in archive->files of the first pack whose number is at least `number`. */
size_t archive_file_place(const struct archive *archive, uint64_t number);
/* The piece that holds the read's offset or position, or NULL. */
struct archive_piece *archive_find(const struct archive *archive, const struct log_read *read);
/* Gives a log's pieces, starting with the first that ends above `offset`, and their count. */
struct archive_piece *archive_pieces_from(const struct archive *archive, uint32_t id, uint64_t offset, size_t *count);
void archive_finish(struct archive *archive);

/* ---- archive_file.c ---- */

/* Reads the directories of the listed packs, and deletes the provisional ones. */
int archive_open(struct log *log, struct listing *listing, struct clog_error *err);
/* The parts of log_read_begin, log_read_run and log_read_end for a read from the archive. */
int archive_read_begin(struct log *log, struct log_read *read, const struct archive_piece *piece);
int archive_read_run(struct log_read *read, bool wait);
void archive_read_end(struct log *log, struct log_read *read);

#endif
