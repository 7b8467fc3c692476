/* A timetable has a reader's waiting jobs, in the leader's memory.
 *
 * It is a B+ tree by offset. Its user sorts each job into *sets*, and each node counts the jobs of each set below it,
 * and has their earliest due time. So all queries take logarithmic time, and a job takes about 40 bytes. The next query
 * brings these sums up to date, which keeps bulk changes cheap. */
#ifndef CLOG_CLUSTER_QUEUE_TIMETABLE_H
#define CLOG_CLUSTER_QUEUE_TIMETABLE_H

#include <stdint.h>

/* A record of a work queue that waits for another attempt, or for its due time. retry.c interprets the fields. */
struct job {
	uint64_t offset;
	uint32_t failures;
	uint32_t slip;           /* if has_slip: the low 32 bits of the offset of its record in the agenda */
	int64_t pause_ms;        /* the length of its wait; 0 if retry= decides; negative for a date before since_ms */
	int64_t since_ms : 48;   /* the time of day at which its wait began */
	uint64_t inherited : 1;  /* its wait began in an earlier term */
	uint64_t cause : 3;      /* why it waits: an enum service_cause, or JOB_RETURNED */
	uint64_t in_hand : 1;    /* it is out with a worker, or that worker's answer is being stored */
	uint64_t seen : 1;       /* it has been out with a worker in this term */
	uint64_t has_slip : 1;   /* the agenda, the reader's hidden log, has a record (a slip) for it */
	uint64_t saved : 1;      /* its slip in the agenda is up to date */
	uint64_t has_reason : 1; /* its slip in the agenda has the reason for its last failure */
};

enum job_set {
	/* A job that is not with a worker is in one of the first three sets, which have due times, or is spent. */
	JOBS_AGAIN,   /* it has been out before, and later records may overtake it */
	JOBS_FRESH,   /* it was put off and has never failed, so the brake (brake.c) applies to it */
	JOBS_HOLDING, /* it counts as in flight while it waits, so it may hold back later records */
	JOBS_SPENT,   /* it is to become a dead letter, and is never due; it may also be in JOBS_HOLDING */
	JOBS_LISTED,  /* it has failed or was put off, so users see it as waiting */
	JOBS_FAILED,
	JOBS_PUT_OFF, /* it waits because of a due time or a `release TIME`, not a failure */
	JOBS_SLIPPED, /* the agenda has a record (a slip) for it */
	JOBS_UNSAVED, /* it needs a new record in the agenda */
	JOBS_STALE,   /* it needs a new record in the agenda, because its present one is to be trimmed */
	JOB_SETS
};
#define JOB_TIMED_SETS 3
#define JOBS(set) (1U << JOBS_##set)

/* Returns the sets (enum job_set) that a job is in, as bits, and stores its due time in *due_ms. */
typedef unsigned (*timetable_sort_cb)(const void *arg, const struct job *job, int64_t *due_ms);

/* Waiting jobs by offset. Zero it, and set `sort` and `arg`. A pointer to a job is valid until the next change. */
struct timetable {
	timetable_sort_cb sort;
	const void *arg;
	struct timetable_node *root;
	uint32_t count;
	uint64_t end; /* all jobs have lower offsets, so a search for a higher one can stop at once */
};

/* Removes all jobs. */
void timetable_clear(struct timetable *table);
/* Adds a job, or replaces the one with its offset. 0 or -ENOMEM; a replacement cannot fail. */
int timetable_put(struct timetable *table, const struct job *job);
void timetable_remove(struct timetable *table, uint64_t offset);
/* Calls `change`, which must not alter the offset, for each job. With NULL it only makes the table sort them anew. */
void timetable_revise(struct timetable *table, void (*change)(struct job *job, void *arg), void *arg);

/* The job at the offset, or NULL. */
const struct job *timetable_find(const struct timetable *table, uint64_t offset);
/* The job with the lowest offset, or NULL. */
const struct job *timetable_first(const struct timetable *table);
/* The first job from an offset on that is in one of the sets and, if that set has due times, due by until_ms. */
const struct job *timetable_next(struct timetable *table, unsigned sets, uint64_t from, int64_t until_ms);
/* Of the jobs in one of the first three sets that are due by until_ms, the one that became due last; or NULL. It takes
 * time in proportion to their number. */
const struct job *timetable_latest(struct timetable *table, enum job_set set, int64_t until_ms);
/* The earliest due time in these sets; INT64_MAX if they are empty. */
int64_t timetable_due_ms(struct timetable *table, unsigned sets);
/* timetable_rank counts the jobs of a set below an offset, and timetable_count all jobs of the set. */
uint32_t timetable_rank(struct timetable *table, enum job_set set, uint64_t offset);
uint32_t timetable_count(struct timetable *table, enum job_set set);

#endif
