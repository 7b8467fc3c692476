/* visits: chooses the node for a lookup, and decides whether an open may use the node that it came to.
 *
 * The kernel keeps one size and one page cache for each node, and does not say which open file fstat(2) or
 * fgetxattr(2) means. So a node holds readers of one version, or one draft. Lookups keep that rule as far as they can,
 * but they come before the open. An open that would break it gets ESTALE. The kernel then walks the path once more, and
 * that thread's lookups get a new node, which is *reserved* for it.
 *
 * A *visit* is what a thread does with a name: a lookup, a request for the attributes, and perhaps an open. A request
 * without a lookup is *direct*: it comes by a bind mount or by /proc/PID/fd. A direct open cannot be sent to another
 * node. Only that and flock(2) can mix a node's files. Callers in another pid namespace have no thread ids for a retry,
 * so each of their lookups gets an idle node that no earlier lookup is still to open. A further open of that node is
 * then direct.
 *
 * A key's st_ino depends on its node's *generation*. That changes only while a reader has an older version open, so
 * that tail -F and nginx notice. A thread that opens a name just after stat(2) gets the generation that it has seen,
 * because cp and vim give up otherwise.
 *
 * With a node for each version, bind mounts would stay old; with one for each lookup, watches would multiply. A
 * writer takes an idle node unless other threads are looking at it, because the retry more than doubles an open's
 * requests.
 *
 * A bind mount of a single key has these limits:
 *
 *   - It shows the current value only while nothing has the file open through it.
 *   - Creating it can fail with ENOENT while the key is being changed. Try again.
 *   - Different values that are open through it look like one file to the kernel. read(2) is still exact then, but
 *     fstat(2), sendfile(2) and mappings may show the other value.
 *   - With --inotify no, sendfile(2) may end early if the key grew during the open (sizes.c). */
#ifndef CLOG_FS_KEYS_VISITS_H
#define CLOG_FS_KEYS_VISITS_H

#include "fs/private.h"
#include "service/text/key_name.h"

struct key_node;
struct key_stamp;

/* A key node's state for matching lookups with the opens that follow. Times are by the loop's clock. */
struct visits_node {
	uint64_t visitor_until_ms;
	uint64_t crowded_until_ms; /* until then, threads besides `visitor` may be about to open it */
	uint64_t changed_until_ms; /* until then, replies with an older size may be on their way */
	int32_t visitor;           /* the thread that has looked it up; valid until visitor_until_ms */
	uint32_t generation;
	bool reserved;
	bool bound;     /* it was reached without a lookup, as by a bind mount, so opens by path avoid it */
	bool confirmed; /* its version came from the leader */
};

int visits_create(struct fs *fs);
void visits_destroy(struct fs *fs);
/* Save this state for the next process, and load it there. Call each after the nodes are saved or loaded. */
int visits_save(struct fs *fs);
int visits_load(struct fs *fs);

/* Chooses or creates the node for a lookup that has found this version of the key. NULL: no memory. */
struct key_node *visits_choose(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name,
                               const struct key_stamp *stamp);
/* Sets the generation, and so the st_ino, of the node of a file that is being created. */
void visits_create_node(struct fs *fs, struct key_node *node, uint64_t version);
/* Notes that the caller's lookup is answered with this node. */
void visits_look_up(struct fs *fs, fuse_req_t req, struct key_node *node);
/* Notes a request for the node's attributes. Returns whether the caller's lookup has just refreshed them. */
bool visits_ask(struct fs *fs, fuse_req_t req, struct key_node *node);
/* Sets the version and size that a node shows while it is not open. */
void visits_follow(struct fs *fs, struct key_node *node, const struct key_stamp *stamp);

/* Whether an open has reached the node without a lookup: through a bind mount or /proc/PID/fd. */
bool visits_is_direct(struct fs *fs, fuse_req_t req, const struct key_node *node);
/* Whether an open may only seem direct, because the node was renamed after its lookup. If so, answer ESTALE: an open by
 * path then looks its name up again, and a direct one comes back. */
bool visits_is_overtaken(struct fs *fs, fuse_req_t req, const struct key_node *node);
/* Whether an open of that version may use the node. If not, answer ESTALE, and the kernel retries with another. */
bool visits_admit(struct fs *fs, fuse_req_t req, struct key_node *node, bool writes, uint64_t version);
/* Notes that the calling thread gets ESTALE, so its next open is a retry. The kernel retries only once. */
void visits_retry(struct fs *fs, fuse_req_t req);
/* Whether the calling thread is retrying an open after ESTALE. */
bool visits_is_retry(const struct fs *fs, fuse_req_t req);
/* If the calling thread has just got ESTALE for an open of the key, returns the node of its last lookup; else NULL. */
const struct key_node *visits_retried(const struct fs *fs, fuse_req_t req, uint32_t log, struct service_bytes key);
/* Forgets the calling thread's lookup and retry, because its open has ended. node may be NULL. */
void visits_end(struct fs *fs, fuse_req_t req, struct key_node *node);

#endif
