/* SERVICE_CHECK_COMPACTION: whether a reader keeps a replaced or removed value readable. Such a value is a *leftover*.
 *
 * Offsets cannot tell, because a reader may lag without hiding any leftover. So the member that was asked scans the
 * kept records and the log, a little in each turn of the event loop, until a record has the key of an earlier value.
 * It uses the table of a pass (newest.h), so it needs as much memory as a pass, and as many rounds.
 *
 * A member runs one scan at a time. Callers repeat their command until the scan is over. */
#ifndef CLOG_CLUSTER_KEYS_LEFTOVER_H
#define CLOG_CLUSTER_KEYS_LEFTOVER_H

#include "cluster/keys/newest.h"
#include "service/service.h"

struct cluster;

#define LEFTOVER_GRACE_MS 3000U /* how long a reader that is in use gets to catch up before the check fails */
#define LEFTOVER_IDLE_MS 3000U  /* another scan may replace one that no caller has asked about for this long */

/* A member's scan for leftovers. All zeros at first. */
struct leftover {
	enum { LEFTOVER_IDLE, LEFTOVER_SCANNING, LEFTOVER_OVER } state;
	bool reading; /* `read` is pending */
	struct service_read read;
	struct service_log log; /* the log's state when the scan began */
	uint64_t offset, end;   /* the range that the current round has yet to read */
	struct newest newest;   /* the keys that had a value earlier in this round */
	int status;             /* the scan's result: 0, -ETXTBSY (it has found a leftover), or another error */
	uint64_t begun_ms, asked_ms;
};

/* Sets the status and the result of a SERVICE_CHECK_COMPACTION, and starts a scan if that is needed. Call it once this
 * member has applied all entries from before the command. */
void leftover_answer(struct cluster *cluster, struct service_command *command);
/* Does one short step of the running scan, if there is one. Call it in each turn of the event loop. */
void leftover_turn(struct cluster *cluster);
void leftover_finish(struct cluster *cluster);

#endif
