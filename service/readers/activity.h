/* What a reader is doing, as operators see it in listings and metrics. Continues readers.h.
 *
 * Most of this is not replicated: only the leader knows the workers, and a record's time is on disk. So a caller first
 * issues SERVICE_FIND_READERS with `survey`, which gathers these figures for the log's readers. */
#ifndef CLOG_SERVICE_READERS_ACTIVITY_H
#define CLOG_SERVICE_READERS_ACTIVITY_H

#include "service/readers/readers.h"

#define SERVICE_NOT_KNOWN (-1)  /* in place of a figure */
#define SERVICE_SURVEY_MS 2000u /* how long gathering these figures may take; those still missing are unknown */

/* How a queue's attempts have ended in the leader's current term. The counts wrap around. */
struct service_outcomes {
	bool known; /* false at a client, under an older leader, and for a reader that is not open to workers */
	uint32_t done;
	uint32_t failed;
};

/* A reader's figures for listings and metrics. Each may be SERVICE_NOT_KNOWN. */
struct service_activity {
	int64_t workers;   /* workers that have or await a record, plus 1 if a consumer or group holds the reader */
	int64_t in_flight; /* records that workers have */
	int64_t failing;   /* records that have failed and are not done; an older server does not report it */
	int64_t dead;      /* records that wait in its dead-letter log; 0 without one */
	/* How long the oldest unhandled record has been due: the time since its append, minus the reader's delay. 0 if
	 * no record is due. If jobs were postponed or have a due time, only the leader knows this: a waiting job then
	 * counts from its due time, and a running job from when its worker got it. */
	int64_t age_ms;
	int64_t waiting; /* records that have failed or were postponed, and are not done */
	/* Only for the leader's metrics: the offset of a failing job. It stays the same while that job fails. */
	int64_t failing_offset;
	struct service_outcomes outcomes;
	bool worked; /* workers were the last to use the reader; only at a member, which needs no survey for it */
};
/* A service_activity in which every figure is unknown. */
#define SERVICE_NO_ACTIVITY                                                                                            \
	((struct service_activity){SERVICE_NOT_KNOWN, SERVICE_NOT_KNOWN, SERVICE_NOT_KNOWN, SERVICE_NOT_KNOWN,         \
	                           SERVICE_NOT_KNOWN, SERVICE_NOT_KNOWN, SERVICE_NOT_KNOWN})

/* A reader's figures from the last FIND_READERS with `survey`. Interfaces use gate_activity, which checks rights. */
struct service_activity service_activity(struct service *service, const struct service_reader *reader);
/* A reader's figures as far as this service knows them now, without asking. Only the leader knows the workers. */
struct service_activity service_activity_now(struct service *service, const struct service_reader *reader);
/* At a member: the records in the reader's dead-letter log that were not redriven yet, or SERVICE_NOT_KNOWN. */
int64_t service_dead_letters(struct service *service, const struct service_reader *reader);
/* Whether the reader is a work queue: it has delivery settings, due times apply to it, or workers have begun jobs. */
bool service_reader_is_queue(struct service *service, const struct service_reader *reader);

#endif
