/* Dead-letter logs, as far as queues, redrives and compaction all need them.
 *
 * One entry moves a record between a log and its dead-letter log, in either direction. It appends a copy, and
 * acknowledges the original in a reader (CATALOG_ASIDE), so the two commit together. For letters that go back, this
 * reader is the dead-letter log's *tracker*, SERVICE_REDRIVE_READER. */
#ifndef CLOG_CLUSTER_LOGS_LETTERS_H
#define CLOG_CLUSTER_LOGS_LETTERS_H

#include "service/read.h"

struct catalog;
struct cluster;
struct log_frame;
struct readers_row;
struct service_log;

struct letters_copy {
	const struct service_record *original;
	const void *value;                           /* as a read gives it, with the newline that it may have */
	const struct service_attributes *attributes; /* of the copy */
	uint32_t reader;                             /* that acknowledges the original */
	uint32_t log;                                /* that gets the copy */
};

/* Makes the frame, which has to be the next entry. The caller drops it, also after an error: -EIDRM, -ENOMEM. */
int letters_frame(const struct cluster *cluster, const struct letters_copy *copy, struct log_frame **frame);
/* The tracker of a dead-letter log, or NULL. */
struct readers_row *letters_tracker(const struct catalog *table, uint32_t log);
/* As leader: creates the tracker at the log's first record, or moves it there if a trim has overtaken it. -EMLINK, or
 * as propose_entry. */
int letters_place_tracker(struct cluster *cluster, const struct service_log *letters);
/* As leader, before a pass: gives a dead-letter log its tracker, so that the pass spares the letters that wait. Returns
 * as letters_place_tracker. */
int letters_protect(struct cluster *cluster, uint32_t log);

#endif
