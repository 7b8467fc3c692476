/* sightings: lets the requests of one system call share one question to the leader.
 *
 * The kernel caches neither names nor attributes of keys. So each create, unlink and rename follows a lookup of its
 * names, and each open a request for the attributes, within the same system call and from the same thread. The leader's
 * answer to that earlier request is a *sighting*. It is as linearizable as a new answer, because of these rules:
 *
 * 1. Every lookup discards the thread's sighting of the key. So does every request for the attributes, except the first
 *    after a lookup of a node that is neither open nor bound (names_stat): that belongs to the same walk of the path.
 * 2. A read becomes a sighting only if it began after the last discard. That matters for callers in another pid
 *    namespace, which all look like one thread.
 * 3. A sighting is used once.
 *
 * Some calls only look a name up, such as an open with O_PATH. If their thread then opens that node at once, by an
 * O_PATH descriptor or as the first user of a bind mount, the two calls look like one open, and count as one. So such
 * an open within a second of the lookup may get the value from that lookup.
 *
 * A lost sighting only costs a round trip, so the table is small, and a hand-over does not save it. */
#ifndef CLOG_FS_KEYS_SIGHTINGS_H
#define CLOG_FS_KEYS_SIGHTINGS_H

#include "fs/private.h"

#define SIGHTINGS_COUNT 512U
#define SIGHTINGS_VALUE_SIZE_MAX (8U << 10) /* on a `clog mount`, a value up to this size comes with its lookup */

struct key_query;

/* Freed with free(3). */
struct sighting {
	struct service_read read; /* only its log, its key and its answer. `data` is NULL without the value */
	uint64_t change_count;    /* as in struct key_query */
	pid_t thread;
	uid_t user;
	char bytes[];
};

/* All zero at first. */
struct sightings {
	struct sighting *all[SIGHTINGS_COUNT];
	uint64_t discards[SIGHTINGS_COUNT];
};

void sightings_finish(struct sightings *sightings);

void sightings_discard(struct fs *fs, fuse_req_t req, uint32_t log, struct service_bytes key);
/* Asks the leader for the key in question->name, as calls_ask does. Its answered() must call sightings_note. */
void sightings_seek(struct fs *fs, fuse_req_t req, uint32_t log, struct key_query *question);
void sightings_note(struct fs *fs, fuse_req_t req, const struct key_query *query, int status);

/* For an open or a create: like calls_ask, but does not ask the leader if the thread has a sighting. */
void sightings_ask(struct fs *fs, fuse_req_t req, struct key_query *question);
/* For an unlink or a rename: gives the caller the thread's sighting of the key, or NULL. */
struct sighting *sightings_take(struct fs *fs, fuse_req_t req, uint32_t log, struct service_bytes key);
/* Makes a sighting of a key that was absent when its log ended at `as_of`. NULL: no memory. */
struct sighting *sightings_of_absence(uint64_t as_of);

#endif
