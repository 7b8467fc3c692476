/* CONTROL_COMMITS: the entry that creates, moves, holds, releases and ages the readers of consumer groups
 * (service/readers/readers.h).
 *
 * A reader's idle time is replicated as a count of hours. Each leader adds the whole hours that it has measured itself,
 * on the monotonic clock. So neither an election nor the time of day can make a reader expire early. */
#ifndef CLOG_CLUSTER_MACHINE_COMMITS_H
#define CLOG_CLUSTER_MACHINE_COMMITS_H

#include "cluster/machine/control.h"
#include "cluster/machine/readers.h"

#define COMMITS_CREATES 1u /* the reader is new, and gets the control's key as its name */
#define COMMITS_HOLDS 2u   /* its group holds it from now on; otherwise nobody does */
#define COMMITS_METADATA 4u /* the control's next text is its metadata. Otherwise it keeps that, unless it moves */

/* The whole new state of a reader. New readers come with rising ids, each in another log. */
struct commits_row {
	uint32_t reader, log;
	uint64_t offset;
	uint32_t flags, idle_hours;
};
#define COMMITS_ROWS_MAX ((SERVICE_VALUE_SIZE_MAX - SERVICE_LOG_NAME_SIZE) / CONTROL_COMMIT_SIZE)

/* Turns a row into its bytes, and these back into it. */
struct commits_row commits_swap(struct commits_row row);
size_t commits_count(const struct control *control);
struct commits_row commits_row_of(const struct control *control, size_t i);

/* Logs that exist at one time. All zeros is empty. */
struct commits_logs {
	uint64_t slots[SERVICE_LOG_SLOTS / 64];
};
/* Adds a log. False if it was in the set already. */
bool commits_logs_add(struct commits_logs *logs, uint32_t log);

/* Whether a correct leader makes that command. */
bool commits_fit(const struct catalog *catalog, const struct control *control);
/* Takes in a command that fits. -ENOMEM. */
int commits_apply(struct catalog *catalog, const struct control *control, uint64_t entry);

#endif
