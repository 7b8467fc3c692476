/* keys: the folder keys/ of every log, with a file for each key (service/keys.h).
 *
 * An open file has its own copy of the value. A reader's never changes. A writer's is a *draft*, which becomes one
 * record when it is synced or closed. A key may have several nodes, each with readers of one version or with one draft.
 *
 * A *temporary file* (temporary.c) stays in this mount's memory until it is renamed. A log that is not compacted is a
 * *drop folder*: each file written to keys/ becomes a job. A caller is *blind* where it cannot read keys, because the
 * log is not compacted or the caller may only produce: it finds no key, and creates any.
 *
 *     operations.c   the operations of these nodes (fs/file.h)
 *     nodes.c        the table of nodes
 *     names.c        lookups and attributes
 *     visits.c       which node a lookup or an open gets (visits.h)
 *     sightings.c    reuses a lookup's answer within its system call (sightings.h)
 *     folder.c       listings
 *     file.c         the state of an open file (file.h)
 *     open.c         opens
 *     turns.c        paces the opens that the kernel has to retry
 *     sizes.c        makes sure that the kernel has a reader's size
 *     create.c       opens of new names, and O_EXCL
 *     write.c        writes, truncates and renews
 *     lock.c         flock(2)
 *     close.c        commits drafts
 *     overdue.c      retries commits that failed after a successful close
 *     move.c         unlink and rename
 *     temporary.c    recognises temporary files, and expires them
 *     watched.c      what inotify/ needs from the table of nodes
 *     calls.c        sends reads and changes to the service
 *
 * Two versions can share a node (visits.h). fstat(2) and fgetxattr(2) then answer for the process's locked or newest
 * file of that key. */
#ifndef CLOG_FS_KEYS_KEYS_H
#define CLOG_FS_KEYS_KEYS_H

#include "fs/private.h"

#define KEYS_TEMPORARY_MAX 2048U /* temporary files in a mount, shared among its users (pools.h) */

int keys_table_create(struct fs *fs);
/* keys_table_clear frees all nodes, and keys_table_destroy also fs->keys. Call handle_destroy_all first. */
void keys_table_clear(struct fs *fs);
void keys_table_destroy(struct fs *fs);
/* Save the nodes for the next process, and load them there before handle_load_all. A crash loses them. */
int keys_save(struct fs *fs);
int keys_load(struct fs *fs);

/* The unlink of a program such as mv is deferred, in case it recreates the key (caller/movers.h). These send one
 * deferred removal, or all that are due, to the cluster. */
void keys_remove_held(struct fs *fs, struct mover *mover);
void keys_begin_due(struct fs *fs);
/* Before the mount ends: sends the deferred removals, the commits that await a retry, and complete temporary files. */
void keys_drain(struct fs *fs);

/* ---- For inotify/ ---- */

/* Whether this mount wrote the record; and whether the kernel has also raised that write's inotify events. */
bool keys_is_local(const struct fs *fs, uint32_t log, uint64_t offset);
bool keys_is_own(const struct fs *fs, uint32_t log, uint64_t offset);
/* Returns the lowest id above `after` among the key's nodes, or 0. */
uint64_t keys_next_node(const struct fs *fs, uint32_t log, struct service_bytes key, uint64_t after);
/* Like keys_next_node, but only among the nodes whose last known version is below `version`. */
uint64_t keys_next_older_node(const struct fs *fs, uint32_t log, struct service_bytes key, uint64_t after,
                              uint64_t version);
/* Like keys_next_node, but without the nodes that the kernel first got with `version` or a later one. */
uint64_t keys_next_earlier_node(const struct fs *fs, uint32_t log, struct service_bytes key, uint64_t after,
                                uint64_t version);
/* Notes that the toucher gets this size of the node now. */
void keys_note_touch(struct fs *fs, uint64_t id, uint64_t size);
/* Returns a node whose open waits for a stat by the toucher, which must be its next task; or 0. */
uint64_t keys_begin_stat(struct fs *fs);
/* Notes that the toucher's task has ended or failed, whatever it was. */
void keys_end_task(struct fs *fs);
/* Whether inotify watchers know that the key exists, given that they got events for the offsets below `told`. */
bool keys_is_announced(const struct fs *fs, uint32_t log, struct service_bytes key, uint64_t told);
/* Notes that inotify watchers know of the key's value or removal at that version (UINT64_MAX: it has no record). */
void keys_announce(struct fs *fs, uint32_t log, struct service_bytes key, bool exists, uint64_t version);
/* Returns the id of one of the key's nodes, and creates one if necessary. 0: no memory. */
uint64_t keys_some_node(struct fs *fs, uint32_t log, struct service_bytes key);
/* Gives the attributes of a key's node, with the owner that the kernel last saw, since a user's utimensat(2) may be
 * about to check that. False if the node is unknown. */
bool keys_node_attr(const struct fs *fs, uint64_t id, struct stat *attr);
/* Whether the log may have key nodes. The kernel can forget keys/ itself while one of those is watched. */
bool keys_has_nodes(const struct fs *fs, uint32_t log);
/* Calls cb for each of the log's key nodes, with its last known version. cb must not add or free nodes. */
void keys_each_seen(const struct fs *fs, uint32_t log,
                    void (*cb)(void *arg, struct service_bytes key, uint64_t version), void *arg);
/* Counts one more reference of the kernel to a key's node, which a FORGET request will release. */
void keys_count_lookup(struct fs *fs, uint64_t id);

#endif
