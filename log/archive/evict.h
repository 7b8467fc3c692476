/* Keeps the archive's memory within its pool, by evicting the directories of the least recently used packs.
 *
 * The pieces of an evicted pack forget their file and block, and join their evicted neighbours. Such a piece still has
 * an exact span, but only a range of pack numbers, whose directories a read has to search (search.h). Loading a pack
 * again gives it back its part of those pieces.
 *
 * 1. Each record of an evicted piece is in an evicted pack within the piece's range. So `alive` of an evicted pack is
 *    only an upper bound, and the pack is loaded before it is deleted.
 * 2. If a trim or a newer pack may have taken records from it, it is *stale*, and a chore loads it.
 * 3. A pack is not evicted while another has replaced some of its records, since loading would revive them. Nor is that
 *    other pack, until the packs that it may have replaced are loaded. */
#ifndef CLOG_LOG_ARCHIVE_EVICT_H
#define CLOG_LOG_ARCHIVE_EVICT_H

#include "log/state.h"

#define EVICT_PACKS_A_PIECE 4096U /* the range of pack numbers up to which evicted pieces always join */

/* Adds a new pack to the pool. */
void evict_admit(struct archive *archive, struct log_pack_file *file);
/* Takes a pack out of the pool, and frees it. */
void evict_destroy(struct archive *archive, struct log_pack_file *file);
/* Evicts packs if the pool is over its size. */
void evict_shrink(struct log *log);
/* Loads an evicted pack, and takes ownership of directory->blocks. Does nothing if it is loaded. -ENOMEM. */
int evict_load(struct log *log, struct log_pack_file *file, struct pack_directory *directory);
/* Reads an evicted pack's directory. Errors as pack_load, but a missing or different file is -EBADMSG. Any thread. */
int evict_read(const struct log_pack_file *file, struct pack_directory *directory, struct log_disk *disk,
               const char *folder);

/* Goes through the evicted packs that may have records of an evicted piece. *at is 0 at first. NULL at the end. */
struct log_pack_file *evict_next(const struct archive *archive, const struct archive_piece *piece, size_t *at);
/* Makes a chore load the pack, if it is evicted. */
void evict_want(struct archive *archive, struct log_pack_file *file);
/* The same for all packs that may have records of the piece, if that is evicted. */
void evict_want_all(struct archive *archive, const struct archive_piece *piece);
/* After a trim into an evicted piece: has its packs loaded one by one, from `number` on, until one has the log's first
 * record. */
void evict_follow_trim(struct archive *archive, struct archive_log *log, uint64_t number);
/* Notes that an evicted pack's directory cannot be read. The pieces that it may have count as damaged, until other
 * packs are loaded and show which are theirs. Once no such piece is left, the next call lets the pack be deleted. */
void evict_lose(struct log *log, struct log_pack_file *file, bool unreadable);

#endif
