/* timeline: keeps the service's index of producers' times (service/times.h) in step with the log, and turns it into the
 * bytes of the file "times" (docs/internals/formats.md). A member with --kafka replaces that file from time to time.
 * If the file is damaged, searches read the records again. */
#ifndef CLOG_CLUSTER_LOGS_TIMELINE_H
#define CLOG_CLUSTER_LOGS_TIMELINE_H

#include <stddef.h>
#include <stdint.h>

struct cluster;
struct log_frame;

#define TIMELINE_SAVE_MS 3000U              /* between checks whether the file "times" needs saving */
#define TIMELINE_FILE_SIZE_MAX (256U << 20) /* bytes: enough for 32 TiB of records */

struct timeline {
	bool wanted;         /* this member serves searches by producers' timestamps, so it keeps the index */
	uint64_t saved_size; /* the index's added_size when it was last encoded */
};

/* Enables the index of producers' timestamps, and loads it from the bytes of its file. Ignores them if they are damaged
 * or from another cluster. */
void timeline_begin(struct cluster *cluster, const void *data, size_t size);
/* Adds the records of a newly appended frame to the index of timestamps. */
void timeline_take(struct cluster *cluster, const struct log_frame *frame);
/* Drops unapplied records from the index of timestamps after a truncation, since their offsets may be reused. */
void timeline_cut(struct cluster *cluster);
/* If the index of timestamps has grown enough since the last call, drops its trimmed records and returns its committed
 * part as the bytes of its file, which the caller frees. Otherwise NULL. */
void *timeline_encode(struct cluster *cluster, size_t *size);

#endif
