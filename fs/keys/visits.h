/* visits: chooses the node for a lookup, and decides whether an open may use the node that it came to.
 *
 * The kernel keeps one size and one page cache for each node, and does not say which open file fstat(2) or
 * fgetxattr(2) means. So a node holds readers of one version, or one draft. Lookups keep that rule as far as they can,
 * but they come before the open. An open that would break it gets ESTALE. The kernel then walks the path once more, and
 * that thread's lookups get a new node, which is *reserved* for it.
 *
 * A *visit* is what a thread does with a name: a lookup, a question for the attributes, and perhaps an open. A request
 * without a lookup is *direct*: it comes by a bind mount or by /proc/PID/fd. A direct open cannot be sent to another
 * node. Only that and flock(2) can mix a node's files. Foreign callers have no thread ids for a retry, so each of their
 * lookups gets an idle node that no earlier lookup is still to open. A further open of that node is then direct.
 *
 * A key's st_ino depends on its node's *generation*. That changes only while a reader has an older version open, so
 * that tail -F and nginx notice. A thread that opens a name just after stat(2) gets the generation that it has seen,
 * because cp and vim give up otherwise.
 *
 * With a node for each version, bind mounts would stay old; with one for each lookup, watches would multiply. A
 * writer takes an idle node unless other threads are looking at it, because the retry more than doubles an open's
 * requests. */
#ifndef CLOG_FS_KEYS_VISITS_H
#define CLOG_FS_KEYS_VISITS_H

#include "fs/private.h"
#include "service/text/key_name.h"

struct key_node;
struct key_stamp;

/* A part of each node. Times are those of the loop's clock. */
struct visits_node {
	uint64_t visitor_until_ms;
	uint64_t crowded_until_ms; /* further threads may be visiting it */
	uint64_t changed_until_ms; /* answers with an older version may be on their way to the kernel */
	int32_t visitor;           /* a thread */
	uint32_t generation;
	bool reserved;
	bool bound;     /* it has had a direct request while it was idle. Opens by path leave it to such callers */
	bool confirmed; /* its version came from the leader */
};

/* Make and free fs->keys->visits. -ENOMEM. */
int visits_create(struct fs *fs);
void visits_destroy(struct fs *fs);
/* After the nodes: as keys_save and keys_load. */
int visits_save(struct fs *fs);
int visits_load(struct fs *fs);

/* Gives the node for a lookup that has found this version. NULL: no memory. */
struct key_node *visits_choose(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name,
                               const struct key_stamp *stamp);
/* Gives the node of a file that is being created its generation. */
void visits_create_node(struct fs *fs, struct key_node *node, uint64_t version);
/* The lookup is answered with the node. */
void visits_look_up(struct fs *fs, fuse_req_t req, struct key_node *node);
/* Notes a question for the node's attributes. Returns whether a lookup has just brought them up to date. */
bool visits_ask(struct fs *fs, fuse_req_t req, struct key_node *node);
/* Brings an idle node to another version. */
void visits_follow(struct fs *fs, struct key_node *node, const struct key_stamp *stamp);

/* Whether an open has come without a lookup. */
bool visits_is_direct(struct fs *fs, fuse_req_t req, const struct key_node *node);
/* Whether the open of that version may go on. If not, the caller answers ESTALE. */
bool visits_admit(struct fs *fs, fuse_req_t req, struct key_node *node, bool writes, uint64_t version);
/* The caller is answered ESTALE for another reason. The kernel retries an open only once. */
void visits_retry(struct fs *fs, fuse_req_t req);
/* Whether the caller is retrying an open. */
bool visits_is_retry(const struct fs *fs, fuse_req_t req);
/* The caller's open, or its retry, has ended. node may be NULL. */
void visits_end(struct fs *fs, fuse_req_t req, struct key_node *node);

#endif
