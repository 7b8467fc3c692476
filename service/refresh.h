/* Bringing a service's view of the logs up to date: a part of service.h.
 *
 * An append may be acknowledged at one member before another has heard of it. So an interface refreshes before it says
 * that a record does not exist, and before it shows where a log ends. Records that are here never change, and need no
 * refresh. But a restarted member does not know which of its last records are committed, so reads of those wait for a
 * leader. A lock's grant carries the log's end, so its holder need not ask again.
 *
 * A refresh waits for a *round*: the implementation asks the leader how far the logs reach, and catches up to there.
 * One round is under way at a time. Refreshes that come meanwhile share the next one, since an earlier round may miss a
 * later append.
 *
 * Reads stay available without a leader. A refresh waits for one only briefly, after a start or after the last one was
 * lost; later it is done at once. When a round misses its deadline, the service is *behind* (service_state): refreshes
 * are done at once, and rounds go on in the background until one is in time or the leader changes. Each refresh says
 * how it ended. */
#ifndef CLOG_SERVICE_REFRESH_H
#define CLOG_SERVICE_REFRESH_H

#include <stdint.h>

struct service;

#define SERVICE_LOG_LIST UINT32_MAX /* in place of a log's id: refresh the list of logs */

enum service_freshness {
	SERVICE_CONFIRMED,   /* this service has everything that was acknowledged before the call */
	SERVICE_UNCONFIRMED, /* no leader has answered: records may be missing */
	/* the cluster has entries that this member lacks, so it must not say that a record does not exist */
	SERVICE_LAGGING,
};

/* A request to catch up with the leader. The caller keeps it in place until it is answered. */
struct service_refresh {
	enum service_freshness freshness; /* the outcome */
	/* Private to the service. */
	uint32_t log;
	void (*cb)(void *arg);
	void *arg;
	struct service_refresh *next;
};

/* DONE or PENDING; it never fails. Afterwards service_log and service_read show all that was acknowledged for the log
 * before the call, at any member, if the outcome is SERVICE_CONFIRMED. The log may be gone by then. */
int service_refresh(struct service *service, struct service_refresh *refresh, uint32_t log, void (*cb)(void *arg),
                    void *arg);
/* Whether service_refresh would have to wait for the leader if it were called now. */
bool service_refresh_waits(struct service *service);
/* The error to report for something that is missing after a refresh: -ENOENT, or -EHOSTUNREACH if this member lags. */
int service_absence(enum service_freshness freshness);

/* ---- Implement ---- */

/* Batches refreshes into rounds, each one query to the leader. All zero at first; the implementation sets `lagging`. */
struct service_rounds {
	struct service_refresh *asked; /* the refreshes that wait for the current round */
	struct service_refresh *next;  /* those that came after it began, and wait for the next round */
	uint64_t number;               /* of the last round that began */
	uint64_t unconfirmed;          /* how many refreshes have ended without the leader's confirmation */
	uint64_t leader;
	bool running, behind;
	bool lagging; /* a refresh that is not confirmed ends as SERVICE_LAGGING */
};

/* Whether the implementation should begin a round (a query to the leader) now. leader is its id, or 0 if unknown. */
bool service_round_wanted(struct service *service, uint64_t leader);
/* Begins a round for all waiting refreshes. The implementation asks the leader only after this call. */
void service_round_begin(struct service *service);
/* Ends the round and answers its refreshes. If the leader's reply was not `in_time`, this also answers all other
 * waiting refreshes, and may be called without a round in progress. */
void service_round_end(struct service *service, bool in_time);

#endif
