/* Slips: why a job waits, and until when. A part of queue.h.
 *
 * Marks say whether a job is done. A job that has failed or was postponed also has a slip, which is a record in its
 * reader's *agenda*, a hidden log. Only an open job's last slip counts. See docs/internals/formats.md. */
#ifndef CLOG_SERVICE_READERS_SLIP_H
#define CLOG_SERVICE_READERS_SLIP_H

#include "service/readers/words.h"

/* The format level that the first due time, `release TIME` or SERVICE_WAKE raises to. Many waiting jobs do not. */
#define SERVICE_AGENDA_LEVEL 5U
/* The most waiting jobs of all readers. A reader may add one while it has fewer than there are free places. */
#ifndef CLOG_SIMULATED
#define SERVICE_WAITING_MAX 2097152U
#else /* A simulation (cluster/mutant.h) has few records. */
#define SERVICE_WAITING_MAX 512U
#endif

/* Why a job waits. The numbers are stored and sent. */
enum service_cause {
	SERVICE_CAUSE_FAILURE, /* an attempt has failed, and the reader's pause applies */
	SERVICE_CAUSE_RETRY,   /* an attempt has failed, with the pause of `retry TIME`, or none after SERVICE_WAKE */
	SERVICE_CAUSE_FAIL,    /* the worker has answered `fail` */
	SERVICE_CAUSE_RELEASE, /* the worker has answered `release TIME` */
	SERVICE_CAUSE_DUE,     /* the record's header clog.due has a duration (due.h) */
	SERVICE_CAUSE_DUE_AT,  /* the record's header clog.due has an absolute time */
	SERVICE_CAUSES
};
/* Whether the job was postponed, by a due time or `release TIME`, rather than having failed. */
static inline bool service_cause_puts_off(enum service_cause cause)
{
	return cause == SERVICE_CAUSE_RELEASE || cause == SERVICE_CAUSE_DUE || cause == SERVICE_CAUSE_DUE_AT;
}
/* What users see: "retry", "release" or "due". Static. */
const char *service_cause_name(enum service_cause cause);

struct service_slip {
	uint64_t offset;   /* of the job */
	uint64_t since_ns; /* when its wait began, since 1970 */
	uint64_t pause_ns; /* the length of the wait; 0 for FAILURE and FAIL, where the reader's settings decide */
	uint32_t failures; /* failed attempts so far */
	enum service_cause cause;
	const char *reason; /* borrowed, and without a NUL at its end */
	size_t reason_size; /* below SERVICE_FAILURE_SIZE */
};

#define SERVICE_SLIP_SIZE 29U /* bytes of an encoded slip, without its reason */
#define SERVICE_SLIP_SIZE_MAX (SERVICE_SLIP_SIZE + SERVICE_FAILURE_SIZE - 1) /* with the longest reason */

/* Encodes a slip, the record of why a job waits, and returns its size. */
size_t service_slip_encode(const struct service_slip *slip, unsigned char data[SERVICE_SLIP_SIZE_MAX]);
/* Decodes a slip; false if it is malformed. Its reason points into `data`, and still needs service_failure_copy. */
bool service_slip_decode(struct service_slip *slip, const void *data, size_t size);

#endif
