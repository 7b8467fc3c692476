/* Outcomes that steer a member's own functions, and are neither a success (0) nor an error (a negative errno).
 *
 * They are positive, so a function that returns an int passes them on like an error. None reaches a user or a peer. */
#ifndef CLOG_CLUSTER_VERDICT_H
#define CLOG_CLUSTER_VERDICT_H

enum cluster_verdict {
	VERDICT_WAIT = 2,   /* Try again later, for example after a disk read. The value 1 is SERVICE_DONE. */
	VERDICT_NOT_LEADER, /* This member does not lead, or is handing over. Nothing was proposed. */
	VERDICT_IGNORE,     /* The leader gives no answer, so the sender asks again, perhaps the next leader. */
	VERDICT_ANSWERED,   /* The request has been answered already. */
	VERDICT_IMPOSSIBLE, /* No correct leader would send this entry, so it was not appended. */
};

#endif
