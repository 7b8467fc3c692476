/* All calls from a lower layer of the member to a higher one, besides the callbacks of single reads and commands.
 * features.c fills in every field. A hook runs at once, inside the function that calls it. */
#ifndef CLOG_CLUSTER_CORE_HOOKS_H
#define CLOG_CLUSTER_CORE_HOOKS_H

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
	/* A control entry was applied to the catalog that users see. NULL: that whole catalog was replaced. */
	void (*applied)(struct cluster *cluster, const struct control *control);
	/* A lookup's disk read has finished. Callers that got VERDICT_WAIT should try again. */
	void (*lookup_done)(struct cluster *cluster);
	/* The leader starts a round of asking a majority to confirm its term (echo.c). */
	void (*echo_begun)(struct cluster *cluster);
	/* A majority has confirmed the term. */
	void (*echo_won)(struct cluster *cluster);
	/* The member has lost the leadership, and abandons its round of confirming the term. */
	void (*echo_dropped)(struct cluster *cluster);

	/* ---- To commands/ ---- */

	/* As leader: retries the requests that had to wait (VERDICT_WAIT). */
	void (*retry_requests)(struct cluster *cluster);
	/* Delivers the result of a listing that the leader has asked of itself. The rows are in the message's data. */
	void (*own_result)(struct cluster *cluster, const struct message *message);

	/* ---- From a feature to one that builds on it ---- */

	/* Whether a reader's workers allow a consumer to hold it exclusively: dispatch_admits_hold. */
	bool (*admits_hold)(struct cluster *cluster, const struct readers_row *row);
	/* Whether this leader may have a successor without knowing it: dispatch_may_be_deposed. */
	bool (*may_be_deposed)(struct cluster *cluster);
	/* A redrive has acknowledged a record, so it must be withdrawn from any worker: dispatch_skip. */
	void (*skipped)(struct cluster *cluster, uint32_t reader, uint64_t offset);
	/* Whether this record is all that keeps retention from trimming the log: expiry_awaits. */
	bool (*trim_awaits)(struct cluster *cluster, uint32_t log, const struct service_record *record);
};

#endif
