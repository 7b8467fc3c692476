/* keys: the folder keys/ of every log, with a file for each key (service/keys.h).
 *
 * An open file has its own copy of the value. A reader's never changes. A writer's is a *draft*, which becomes one
 * record when it is synced or closed. A key may have several nodes, each with readers of one version or with one draft.
 *
 * A *temporary file* (temporary.c) stays in this mount's memory until it is renamed. A caller is *blind* where it
 * cannot read keys, because the log is not compacted or the caller may only produce: it finds no key, and creates any.
 *
 *     operations.c   the operations of these nodes (fs/file.h)
 *     nodes.c        the table of nodes
 *     names.c        lookups and attributes
 *     visits.c       which node a lookup or an open gets (visits.h)
 *     folder.c       listings
 *     file.c         the state of an open file (file.h)
 *     open.c         opens
 *     create.c       opens of new names, and O_EXCL
 *     write.c        writes, truncates and renews
 *     lock.c         flock(2)
 *     close.c        commits drafts
 *     overdue.c      keeps jobs that were refused after their close had succeeded
 *     move.c         unlink and rename
 *     temporary.c    recognises temporary files, and expires them
 *     watched.c      what inotify/ needs from the table of nodes
 *     calls.c        reads and changes on their way through the service
 *
 * Two versions can share a node (visits.h). fstat(2) and fgetxattr(2) then answer for the process's locked or newest
 * file of that key. */
#ifndef CLOG_FS_KEYS_KEYS_H
#define CLOG_FS_KEYS_KEYS_H

#include "fs/private.h"

/* Makes fs->keys. -ENOMEM. */
int keys_table_create(struct fs *fs);
/* After handle_destroy_all: drops all nodes; and also frees fs->keys. */
void keys_table_clear(struct fs *fs);
void keys_table_destroy(struct fs *fs);
/* Adds the nodes to what the next process gets; and takes them up, before handle_load_all. A crash loses them. */
int keys_save(struct fs *fs);
int keys_load(struct fs *fs);

/* Starts a removal that was held back, as a late change; and all such removals that are due. */
void keys_remove_held(struct fs *fs, struct mover *mover);
void keys_begin_due(struct fs *fs);
/* Before the mount ends: starts the removals that are held back, and commits overdue jobs and the temporary files that
 * are complete. */
void keys_drain(struct fs *fs);

/* ---- For inotify/ ---- */

/* Whether this mount has made the record; and whether it did so in a system call that raised its own events. */
bool keys_is_local(const struct fs *fs, uint32_t log, uint64_t offset);
bool keys_is_own(const struct fs *fs, uint32_t log, uint64_t offset);
/* Gives the lowest of a key's nodes above `after`, or 0. */
uint64_t keys_next_node(const struct fs *fs, uint32_t log, struct service_bytes key, uint64_t after);
/* The same among those that were last seen with a version below this one. */
uint64_t keys_next_older_node(const struct fs *fs, uint32_t log, struct service_bytes key, uint64_t after,
                              uint64_t version);
/* Whether watchers know that the key exists, if they were told of the records below that offset. */
bool keys_is_announced(const struct fs *fs, uint32_t log, struct service_bytes key, uint64_t told);
/* They have been told of the key's value or removal at that version; UINT64_MAX: of a removal without a record. */
void keys_announce(struct fs *fs, uint32_t log, struct service_bytes key, bool exists, uint64_t version);
/* Gives a node of the key, which is made if there is none. 0: no memory. */
uint64_t keys_some_node(struct fs *fs, uint32_t log, struct service_bytes key);
/* Gives the attributes of a key's node, with the owner that the kernel has: a user's utimensat(2) may be about to check
 * that. False if the node is unknown. */
bool keys_node_attr(const struct fs *fs, uint64_t node, struct stat *attr);
/* Whether the log may have nodes of keys. A watch on one does not keep keys/ itself in the kernel. */
bool keys_has_nodes(const struct fs *fs, uint32_t log);
/* Calls cb, which must not add or drop nodes, for each node of the log with the version that it was last seen with. */
void keys_each_seen(const struct fs *fs, uint32_t log,
                    void (*cb)(void *arg, struct service_bytes key, uint64_t version), void *arg);
/* The kernel is given a key's node, and will forget it once more. */
void keys_count_lookup(struct fs *fs, uint64_t id);

#endif
