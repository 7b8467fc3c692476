/* Read-ahead: decompresses the blocks that a sequential reader will need next, while it handles the current one. They
 * go into the log's cache. */
#ifndef CLOG_CLUSTER_LOGS_AHEAD_H
#define CLOG_CLUSTER_LOGS_AHEAD_H

#include "log/log.h"

struct cluster;

#define AHEAD_READS_MAX 2U /* blocks that are read ahead at once, for all readers together */

struct ahead_read {
	struct log_read read; /* must be first: its callback casts it to this struct */
	bool out;
};

/* Call after a sequential read. If that came from a compressed block, starts to read the following blocks. */
void ahead_follow(struct cluster *cluster, const struct log_read *read);
/* Whether the block that `read` needs is already being read ahead. reads_resume is called when that has finished. */
bool ahead_brings(const struct cluster *cluster, const struct log_read *read);

#endif
