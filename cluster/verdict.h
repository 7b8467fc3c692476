/* Outcomes that steer a member's own functions, and are neither a success (0) nor an error (a negative errno).
 *
 * They are positive, so a function that returns an int passes them on like an error. None reaches a user or a peer. */
#ifndef CLOG_CLUSTER_VERDICT_H
#define CLOG_CLUSTER_VERDICT_H

enum cluster_verdict {
	VERDICT_WAIT = 2,   /* Nothing is decided yet, as during a read; the caller tries again. 1 is SERVICE_DONE. */
	VERDICT_NOT_LEADER, /* This member does not lead, or is handing over. Nothing was proposed. */
	VERDICT_IGNORE,     /* The leader gives no answer, so the sender asks again, perhaps the next leader. */
	VERDICT_ANSWERED,   /* The request has got its answer already. */
	VERDICT_IMPOSSIBLE, /* No leader makes such an entry. It is not in the log. */
};

#endif
