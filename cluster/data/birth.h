/* Detects that a data folder is a copy, which may be out of date. A copy can reproduce every byte, but not the
 * timestamps that the filesystem maintains:
 *
 *   a copy into a new folder   `vote` has a creation time other than the one saved in the cell `birth`
 *   cp or tar over the folder  the symbolic link `witness`, which cannot be overwritten in place, has a creation time
 *                              other than the one in the cell `stamps`; or `vote` is older than at the last start
 *   rsync over the folder      `vote`, `log` or the last store has a ctime later than its mtime. chown -R and
 *                              chmod -R leave that trace too, but also on `lock`, which rsync has no reason to touch */
#ifndef CLOG_CLUSTER_DATA_BIRTH_H
#define CLOG_CLUSTER_DATA_BIRTH_H

#include <stdint.h>

struct clog_error;
struct log_disk;

/* Finds out whether the folder is a copy. Call it before anything writes to `vote` or the log. The folder counts as a
 * copy until birth_note, even after a crash. Damage to the saved timestamps also counts as a copy; their absence, or a
 * filesystem without them, does not. Returns the disk's error, with a message. Blocks. */
int birth_check(struct log_disk *disk, const char *data, bool *copied, struct clog_error *err);
/* The generation of the cell `vote` at the last start; 0 if the member never started here, or if unknown. Blocks. */
uint64_t birth_generation(struct log_disk *disk, const char *data);
/* Durably saves the folder's timestamps and the vote's generation, so that the folder counts as the member's own. If
 * they were never saved before and the disk is full, it saves nothing and succeeds. Blocks. */
int birth_note(struct log_disk *disk, const char *data, uint64_t generation, struct clog_error *err);

#endif
