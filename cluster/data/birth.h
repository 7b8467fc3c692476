/* Whether a data folder is as its member left it, or is a copy, which may be an old one. A copy can have every byte
 * right, but not the times that the filesystem keeps:
 *
 *   a copy into a new folder   `vote` was created at another time than the cell `birth` says
 *   cp or tar over the folder  the symbolic link `witness`, which cannot be overwritten in place, was created at
 *                              another time than the cell `stamps` says; or `vote` is older than at the last start
 *   rsync over the folder      `vote`, `log` or the last store has changed later than it was written. chown -R and
 *                              chmod -R leave that trace too, but also on `lock`, which rsync has no reason to touch */
#ifndef CLOG_CLUSTER_DATA_BIRTH_H
#define CLOG_CLUSTER_DATA_BIRTH_H

#include <stdbool.h>
#include <stdint.h>

struct clog_error;
struct log_disk;

/* Finds out whether the folder is a copy, before anything writes to `vote` or the log. It stays one, also over a crash,
 * until birth_note. A damaged note counts as a copy; a missing one, or a filesystem without these times, does not. The
 * disk's error, with a sentence. Blocks. */
int birth_check(struct log_disk *disk, const char *data, bool *copied, struct clog_error *err);
/* The generation of the vote at the last start; 0 if the member has never started here, or that is not known.
 * Blocks. */
uint64_t birth_generation(struct log_disk *disk, const char *data);
/* Notes, durably, that the folder is the member's own, with a vote of that generation. A disk without room for a first
 * note gets none. Blocks. */
int birth_note(struct log_disk *disk, const char *data, uint64_t generation, struct clog_error *err);

#endif
