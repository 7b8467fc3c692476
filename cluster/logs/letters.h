/* The parts of dead-letter logs that queues, redrives and compaction share.
 *
 * One entry moves a record between a log and its dead-letter log, in either direction. It appends a copy, and
 * acknowledges the original in a reader (CATALOG_ASIDE), so the two commit together. For a redrive, this reader is the
 * dead-letter log's *tracker*, SERVICE_REDRIVE_READER. */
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
	const void *value;                           /* the record's bytes as read, with any added newline */
	const struct service_attributes *attributes; /* the attributes that the copy gets */
	uint32_t reader;                             /* the reader in which the original is acknowledged */
	uint32_t log;                                /* the log to which the copy is appended */
};

/* Builds the frame that moves a record; propose it as the next entry. Unref it even after -EIDRM or -ENOMEM. */
int letters_frame(const struct cluster *cluster, const struct letters_copy *copy, struct log_frame **frame);
/* Returns the reader that tracks which records of a dead-letter log have been redriven, or NULL. */
struct readers_row *letters_tracker(const struct catalog *table, uint32_t log);
/* As leader: creates a dead-letter log's redrive reader at its first record, or moves it there if a trim has passed it.
 * Returns -EMLINK if there are too many readers, otherwise as propose_entry. */
int letters_place_tracker(struct cluster *cluster, const struct service_log *letters);
/* As leader, before compacting a log: if it is a dead-letter log, creates its redrive reader, so that compaction spares
 * the letters that have not been redriven. Returns as letters_place_tracker. */
int letters_protect(struct cluster *cluster, uint32_t log);

#endif
