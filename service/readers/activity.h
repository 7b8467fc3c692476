/* What a reader is doing, as operators see it in listings and metrics. Continues readers.h.
 *
 * Most of this is not replicated: only the leader knows the workers, and a record's time is on disk. So a caller first
 * gives SERVICE_FIND_READERS with `survey`, which gathers these figures for the log's readers. */
#ifndef CLOG_SERVICE_READERS_ACTIVITY_H
#define CLOG_SERVICE_READERS_ACTIVITY_H

#include "service/readers/readers.h"

#define SERVICE_NOT_KNOWN (-1)  /* in place of a figure */
#define SERVICE_SURVEY_MS 2000u /* for which a survey waits for the leader and the disk; the rest is not known */

/* Each figure may be SERVICE_NOT_KNOWN. */
struct service_activity {
	int64_t workers;   /* takes that wait or have a record, and 1 for a process or group that holds the reader */
	int64_t in_flight; /* records that workers have */
	int64_t failing;   /* as in struct service_reader, but a server of an older version does not tell */
	int64_t dead;      /* records that wait in its dead-letter log; 0 without one */
	/* For how long its oldest unhandled record has been due: since it was appended, less the reader's delay=. 0 if
	 * no record is due. While the reader has jobs that were put off or have a due time, only the leader knows it: a
	 * waiting job then counts from when it is due, and a record in hand from when it was taken. */
	int64_t age_ms;
	int64_t waiting; /* as in struct service_reader */
};
/* Nothing is known. */
#define SERVICE_NO_ACTIVITY                                                                                            \
	((struct service_activity){SERVICE_NOT_KNOWN, SERVICE_NOT_KNOWN, SERVICE_NOT_KNOWN, SERVICE_NOT_KNOWN,         \
	                           SERVICE_NOT_KNOWN, SERVICE_NOT_KNOWN})

/* A reader's activity as of the last survey of its log. An interface uses gate_activity, which also checks rights. */
struct service_activity service_activity(struct service *service, const struct service_reader *reader);
/* The same without a survey, as far as it is known now. Only the leader knows the workers. */
struct service_activity service_activity_now(struct service *service, const struct service_reader *reader);
/* The figure `dead`, at a member: the lag of SERVICE_REDRIVE_READER in the dead-letter log, or else all its records. */
int64_t service_dead_letters(struct service *service, const struct service_reader *reader);

#endif
