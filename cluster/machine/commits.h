/* CONTROL_COMMITS: the entry that creates, moves, holds, releases and ages the readers of consumer groups
 * (service/readers/readers.h).
 *
 * A reader's idle time is replicated as a count of hours. Each leader adds the whole hours that it has measured itself,
 * on the monotonic clock. So neither an election nor a change of the wall clock can make a reader expire early. */
#ifndef CLOG_CLUSTER_MACHINE_COMMITS_H
#define CLOG_CLUSTER_MACHINE_COMMITS_H

#include "cluster/machine/control.h"
#include "cluster/machine/readers.h"

#define COMMITS_CREATES 1u  /* flag: creates the reader, with the control's key as its name */
#define COMMITS_HOLDS 2u    /* flag: the consumer group holds the reader; without it, nobody does */
#define COMMITS_METADATA 4u /* flag: the control's next text is the metadata; else only a move clears that */

/* The complete new state of one reader. Rows that create readers have rising ids, and each is for a different log. */
struct commits_row {
	uint32_t reader, log;
	uint64_t offset;
	uint32_t flags, idle_hours;
};
#define COMMITS_ROWS_MAX ((SERVICE_VALUE_SIZE_MAX - SERVICE_LOG_NAME_SIZE) / CONTROL_COMMIT_SIZE)

/* Converts a row between host byte order and little-endian, in either direction. */
struct commits_row commits_swap(struct commits_row row);
size_t commits_count(const struct control *control);
struct commits_row commits_row_of(const struct control *control, size_t i);

/* A set of logs, as a bitmap by slot, so they must all exist at the same time. A zeroed struct is empty. */
struct commits_logs {
	uint64_t slots[SERVICE_LOG_SLOTS / 64];
};
/* Adds a log. False if it was in the set already. */
bool commits_logs_add(struct commits_logs *logs, uint32_t log);

/* Whether a CONTROL_COMMITS is valid for this catalog: a correct leader could have appended it. */
bool commits_fit(const struct catalog *catalog, const struct control *control);
/* Applies a CONTROL_COMMITS that commits_fit has accepted. Fails with -ENOMEM. */
int commits_apply(struct catalog *catalog, const struct control *control, uint64_t entry);

#endif
