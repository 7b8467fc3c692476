/* timeline: keeps the service's index of producers' times (service/times.h) in step with the log, and turns it into the
 * bytes of the file "times" (docs/internals/formats.md). */
#ifndef CLOG_CLUSTER_LOGS_TIMELINE_H
#define CLOG_CLUSTER_LOGS_TIMELINE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct cluster;
struct log_frame;

#define TIMELINE_SAVE_MS 3000U               /* between two looks whether the file is to be written */
#define TIMELINE_FILE_SIZE_MAX (256U << 20) /* bytes: enough for 32 TiB of records */

struct timeline {
	bool wanted;         /* this member serves searches */
	uint64_t saved_size; /* the index's added_size when it was last encoded */
};

/* The member keeps the index from now on, and begins with what these bytes have. It ignores them if they are damaged,
 * or of another cluster. */
void timeline_begin(struct cluster *cluster, const void *data, size_t size);
/* A frame was appended. */
void timeline_take(struct cluster *cluster, const struct log_frame *frame);
/* Entries that were not applied are gone, and other records may get their offsets. */
void timeline_cut(struct cluster *cluster);
/* Drops the spans of trimmed records. If the index has grown enough since the last time, it gives the bytes of the
 * committed spans, which the caller frees. Otherwise NULL. */
void *timeline_encode(struct cluster *cluster, size_t *size);

#endif
