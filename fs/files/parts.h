/* parts: a log's stream as rotated files, cut by the rules at SERVICE_PART_SIZE. Those that begin by size have numbers;
 * parts_next finds the ones between them, which begin by age.
 *
 * A part's node is the position of its first byte, so a trim into a part makes a new node, and the old one is stale.
 * The service is asked once where each part begins. A request that has to wait for that is then served again from its
 * start.
 *
 * A part is finished once another follows it. Then it never changes, so the kernel keeps its pages from one opening to
 * the next. read(2) asks for the attributes before it takes them, at most once in PARTS_TRUST_S, and so learns of a
 * trim. A mapping does not ask, and outlasts the trim (mapped.h). */
#ifndef CLOG_FS_FILES_PARTS_H
#define CLOG_FS_FILES_PARTS_H

#include "fs/private.h"

#define PARTS_DIGITS 20 /* of the offset in a name */
#define PARTS_SUFFIX ".log"
#define PARTS_TRUST_S 1U

/* The first record of a part. */
struct parts_border {
	uint64_t offset, position, time_ns;
};

/* Who asks about parts without a request. Stays in place while it waits. */
struct parts_waiter {
	/* the service has answered; again: asking anew is of use */
	void (*resume)(struct parts_waiter *waiter, bool again);
	bool waits;
};

/* A request about the parts of a log. */
struct parts_query {
	struct fs *fs;
	fuse_req_t req;
	const struct settle *settle; /* how to serve it again */
	struct parts_waiter *waiter; /* instead of these two; else NULL */
	struct parts_ages *ages;
	struct service_log log;
	uint64_t first, last; /* the numbers of the log's parts; an empty log has one */
	uint64_t span_ns;     /* service_part_span_ns */
};

/* Where these return false, the request is answered with an error, or will be served again; a waiter waits, or has
 * failed. */
bool parts_begin(struct parts_query *query, struct fs *fs, fuse_req_t req, const struct settle *settle);
bool parts_begin_waiter(struct parts_query *query, struct fs *fs, uint32_t log, struct parts_waiter *waiter);
/* Gives where a part from first on begins; past the last one, the log's end. */
bool parts_border(const struct parts_query *query, uint64_t part, struct parts_border *border);
/* Gives where the part ends that begins at a position. */
bool parts_next(const struct parts_query *query, uint64_t position, struct parts_border *next);

void parts_lookup(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name);
void parts_attr(struct fs *fs, fuse_req_t req, uint64_t node);
void parts_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
/* Answers the question for attributes that comes with a read(2) or an lseek(2). */
void parts_attr_for_read(struct fs *fs, fuse_req_t req, uint64_t node, const struct fuse_file_info *file);
void parts_read(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
                const struct fuse_file_info *file);
/* Frees what is known of the borders. */
void parts_finish(struct fs *fs);

#endif
