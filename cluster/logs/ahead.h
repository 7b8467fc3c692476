/* Decompresses the blocks that a reader in order is about to need, while it handles the one before them. They wait for
 * it in the log's cache. */
#ifndef CLOG_CLUSTER_LOGS_AHEAD_H
#define CLOG_CLUSTER_LOGS_AHEAD_H

#include "log/log.h"

struct cluster;

#define AHEAD_READS_MAX 2U /* for all readers together */

struct ahead_read {
	struct log_read read; /* first: the host brings back its address */
	bool out;
};

/* A range or a piece of the stream has been read. If that was from a compressed block, reads the next ones. */
void ahead_follow(struct cluster *cluster, const struct log_read *read);
/* Whether the block of a read that has begun is on its way already. reads_resume is called when it has come. */
bool ahead_brings(const struct cluster *cluster, const struct log_read *read);

#endif
