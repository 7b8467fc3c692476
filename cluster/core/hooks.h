/* All calls from a lower layer of the member to a higher one, besides the callbacks of single reads and commands.
 * features.c fills in every field. A hook runs at once, inside the function that calls it. */
#ifndef CLOG_CLUSTER_CORE_HOOKS_H
#define CLOG_CLUSTER_CORE_HOOKS_H

#include <stdbool.h>
#include <stdint.h>

struct cluster;
struct control;
struct message;
struct readers_row;
struct service_record;

struct hooks {
	/* ---- From the shared folders ---- */

	/* The member has failed. Answers all callers that wait. */
	void (*failed)(struct cluster *cluster);
	/* Whether no feature waits for an answer from the leader, so that the member may stop. */
	bool (*is_idle)(const struct cluster *cluster);
	/* The member has learnt that it was removed from the cluster. */
	void (*removed)(struct cluster *cluster);
	/* More entries are durable on this member's disk. */
	void (*written)(struct cluster *cluster);
	/* Another member has the entries after `before`, up to `entry`, on its disk. Called only while tracing. */
	void (*replicated)(struct cluster *cluster, uint64_t member, uint64_t before, uint64_t entry);
	/* A control was applied to the served table. NULL: the table was replaced, so anything may have changed. */
	void (*applied)(struct cluster *cluster, const struct control *control);
	/* A lookup is back from the disk. Callers that got VERDICT_WAIT ask again. */
	void (*lookup_done)(struct cluster *cluster);
	/* The leader begins to ask a majority for its term (echo.c). */
	void (*echo_begun)(struct cluster *cluster);
	/* A majority has confirmed the term. */
	void (*echo_won)(struct cluster *cluster);
	/* The leader has given up asking. */
	void (*echo_dropped)(struct cluster *cluster);

	/* ---- To commands/ ---- */

	/* Decides again the requests that got VERDICT_WAIT. */
	void (*retry_requests)(struct cluster *cluster);
	/* Takes the leader's result for one of its own commands, with the rows in the message's data. */
	void (*own_result)(struct cluster *cluster, const struct message *message);

	/* ---- From a feature to one that builds on it ---- */

	/* Whether a reader's workers let a process hold it: dispatch_admits_hold. */
	bool (*admits_hold)(struct cluster *cluster, const struct readers_row *row);
	/* Whether this leader may have a successor without knowing it: dispatch_may_be_deposed. */
	bool (*may_be_deposed)(struct cluster *cluster);
	/* A redrive has acknowledged a record, so no worker may keep it: dispatch_skip. */
	void (*skipped)(struct cluster *cluster, uint32_t reader, uint64_t offset);
	/* Whether retention waits only for this record: expiry_awaits. */
	bool (*trim_awaits)(struct cluster *cluster, uint32_t log, const struct service_record *record);
};

#endif
