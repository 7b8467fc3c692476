/* The entry that moves a record between a log and its dead-letter log, in either direction. It appends a copy, and
 * acknowledges the original in a reader (CATALOG_ASIDE), so the two commit together. */
#ifndef CLOG_CLUSTER_QUEUE_ASIDE_H
#define CLOG_CLUSTER_QUEUE_ASIDE_H

#include "service/read.h"

struct cluster;
struct log_frame;

struct aside_copy {
	const struct service_record *original;
	const void *value;                           /* as a read gives it, with the newline that it may have */
	const struct service_attributes *attributes; /* of the copy */
	uint32_t reader;                             /* that acknowledges the original */
	uint32_t log;                                /* that gets the copy */
};

/* As leader: whether such an entry has to wait for a moment. */
bool aside_must_wait(struct cluster *cluster);
/* Makes the frame, which has to be the next entry. The caller drops it, also after an error: -EIDRM, -ENOMEM. */
int aside_frame(const struct cluster *cluster, const struct aside_copy *copy, struct log_frame **frame);
/* Proposes that frame; the caller has seen to the room for it. VERDICT_NOT_LEADER, or the member's failure. */
int aside_submit(struct cluster *cluster, struct log_frame *frame);

#endif
