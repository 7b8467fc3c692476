/* parts: a log's stream as rotated files, cut by the rules at SERVICE_PART_SIZE. Parts that begin at a size limit are
 * numbered; parts_next finds the ones between them, which begin at an age limit.
 *
 * A part's node id encodes the position of its first byte, so a trim into a part makes a new node, and the old one is
 * stale. The service is asked once where each part begins. A request that has to wait for that is then served again
 * from its start.
 *
 * A part is finished once another follows it. Then it never changes, so the kernel keeps its pages from one opening to
 * the next. read(2) asks for the attributes before it uses those pages, at most once in PARTS_TRUST_S, and so learns of
 * a trim. A mapping does not ask, and outlasts the trim (mapped.h). Reading a finished part again is about as fast as
 * reading a plain file.
 *
 * A new cluster lists parts/ only once it has another log, a setting, a reader or an append with an id. */
#ifndef CLOG_FS_FILES_PARTS_H
#define CLOG_FS_FILES_PARTS_H

#include "fs/private.h"

#define PARTS_DIGITS 20 /* digits of the offset in a part's file name */
#define PARTS_SUFFIX ".log"
#define PARTS_TRUST_S 1U

/* The first record of a part. */
struct parts_border {
	uint64_t offset, position, time_ns;
};

/* Lets code without a FUSE request wait for a query about parts. It must not move while it waits. */
struct parts_waiter {
	/* Called when the service has answered. `again` is true if repeating the query can now make progress. */
	void (*resume)(struct parts_waiter *waiter, bool again);
	bool waits;
};

/* A query about the parts (rotated files) of one log. */
struct parts_query {
	struct fs *fs;
	fuse_req_t req;
	const struct settle *settle; /* how to serve the request again after a wait */
	struct parts_waiter *waiter; /* used in place of req and settle if there is no request; else NULL */
	struct parts_ages *ages;
	struct service_log log;
	uint64_t first, last; /* numbers of the log's first and last part; an empty log has one part */
	uint64_t span_ns;     /* the age at which a part ends (service_part_span_ns); 0: no limit */
};

/* Begin a query. If these or the next two functions return false, the request has been refused or will be served again;
 * a waiter has failed, or waits. */
bool parts_begin(struct parts_query *query, struct fs *fs, fuse_req_t req, const struct settle *settle);
bool parts_begin_waiter(struct parts_query *query, struct fs *fs, uint32_t log, struct parts_waiter *waiter);
/* Sets *border to where the part with this number begins, or to the log's end for a number past the last part. */
bool parts_border(const struct parts_query *query, uint64_t part, struct parts_border *border);
/* Sets *next to the end of the part that begins at `position`, which is where the next part begins. */
bool parts_next(const struct parts_query *query, uint64_t position, struct parts_border *next);

void parts_lookup(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name);
void parts_attr(struct fs *fs, fuse_req_t req, uint64_t node);
void parts_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
/* Answers the getattr that the kernel sends for a read(2) or an lseek(2) of an open part. */
void parts_attr_for_read(struct fs *fs, fuse_req_t req, uint64_t node, const struct fuse_file_info *file);
void parts_read(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
                const struct fuse_file_info *file);
/* Frees the cached borders of all logs' parts. */
void parts_finish(struct fs *fs);

#endif
