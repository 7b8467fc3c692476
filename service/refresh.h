/* Bringing what is known of the logs up to date: a part of service.h.
 *
 * An append may be acknowledged at one member before another has heard of it. So an interface refreshes before it says that a
 * record does not exist, and before it shows where a log ends. Records that are here never change, and need no refresh.
 *
 * A refresh waits for a *round*: the implementation asks the leader how far the logs reach, and takes in that much. One round
 * is under way at a time. Refreshes that come meanwhile share the next one, since an earlier round may miss a later append.
 *
 * Reads stay available without a leader. When none is known, a refresh is done at once. When a round misses its deadline, the
 * service is *behind* (service_state): refreshes are done at once, and rounds go on in the background until one is in time or
 * the leader changes. */
#ifndef CLOG_SERVICE_REFRESH_H
#define CLOG_SERVICE_REFRESH_H

#include <stdbool.h>
#include <stdint.h>

struct service;

#define SERVICE_LOG_LIST UINT32_MAX /* in place of a log's id: which logs exist */

/* In the caller's memory, and in place until it is answered. */
struct service_refresh {
	/* Private to the service. */
	uint32_t log;
	void (*cb)(void *arg);
	void *arg;
	struct service_refresh *next;
};

/* DONE or PENDING; it never fails. Afterwards service_log and service_read show all that was acknowledged for the log before the
 * call, at any member, unless there is no leader or the service is behind. The log may be gone by then. */
int service_refresh(struct service *service, struct service_refresh *refresh, uint32_t log, void (*cb)(void *arg),
                    void *arg);

/* ---- Implement ---- */

/* A part of struct service, all zero at first. An implementation may read it. */
struct service_rounds {
	struct service_refresh *asked; /* wait for the round that is under way */
	struct service_refresh *next;  /* came after it began */
	uint64_t number;               /* of the last round that began */
	uint64_t unconfirmed;          /* as in service_state */
	uint64_t leader;
	bool running, behind;
};

/* Whether a round is wanted and none is under way. leader is the one that is known now, 0 for none. */
bool service_round_wanted(struct service *service, uint64_t leader);
/* A wanted round begins: the implementation asks the leader only after this call. */
void service_round_begin(struct service *service);
/* Ends the round, and answers its refreshes. If it was not in time, also all others; this needs no round to be under way. */
void service_round_end(struct service *service, bool in_time);

#endif
