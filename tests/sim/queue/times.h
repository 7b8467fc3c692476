/* times: when a job may come. Producers give records due times, as a duration or as a time of day.
 *
 * No job comes before its due time, or before the pause after a failure or a `release TIME` is over, unless it is
 * woken. The checks go by true time. A date may come as early as the leader's clock is ahead (shifts.h). A duration is
 * never early in the term in which it began, whatever the clocks do. A later leader may end it once its clock shows the
 * stored time. No job comes with fewer attempts than it has had. */
#ifndef CLOG_TESTS_SIM_QUEUE_TIMES_H
#define CLOG_TESTS_SIM_QUEUE_TIMES_H

#include "service/readers/due.h"

struct check_append;
struct check_job;
struct check_reader;
struct check_record;
struct sim;
struct worker;

#define TIMES_FAR_NS UINT64_C(3600000000000) /* a wait that outlasts a life, unless somebody wakes the job */

/* A moment, and the first term whose leader can have learned of what happened then. */
struct times_moment {
	uint64_t us;
	uint64_t term;
};

/* A wait that the cluster has committed to. */
struct times_wait {
	struct times_moment since;
	uint64_t pause_us;  /* 0: there is none */
	uint64_t known_us;  /* when the checker learned of it */
	uint32_t attempt;   /* that it holds back */
	bool after_failure; /* so a wake of all jobs ends it */
};

/* The wakes of one job, or of all jobs of a reader. */
struct times_wakes {
	unsigned open;     /* that have no definite answer, and so may yet take effect */
	uint64_t until_us; /* the others have done so by then; 0: none was ever asked for */
	uint64_t done_us;  /* when a leader last carried one out; 0: none has */
};

struct times_moment times_now(const struct sim *sim);
/* The latest time of day that a leader's clock has shown since that time. */
uint64_t times_leader_ns(const struct sim *sim, uint64_t since_us);
/* Whether the worker has got its record less than wait_ns after the record's append. */
bool times_is_too_young(const struct worker *worker, const struct check_record *record, uint64_t wait_ns);
/* The length of a wait that a user asks for. It is far only if somebody will wake the job. */
uint64_t times_draw_ns(struct sim *sim);

/* Gives some new appends a due time. */
void times_dress(struct check_append *append);
/* The due time of an append's record i; ns 0: it has none. */
struct service_due times_due(const struct check_append *append, uint32_t i);
/* Adds the header of an append's record i, if that has one. The attributes borrow the text. */
bool times_add_header(const struct check_append *append, uint32_t i, struct service_attributes *attributes,
                      char text[SERVICE_DUE_SIZE]);
bool times_may_be_due(const struct check_record *record);
/* Whether a job may have to wait for longer than a life lasts. */
bool times_is_far(const struct sim *sim, const struct check_record *record, const struct check_job *job);

/* Why a worker must not have got its record yet, or NULL. */
const char *times_why_early(const struct worker *worker, const struct check_reader *reader,
                            const struct check_job *job);

#endif
