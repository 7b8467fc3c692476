/* A timetable has a reader's waiting jobs, in the leader's memory.
 *
 * It is a B+ tree by offset. Its user sorts each job into *sets*, and each node sums up how many jobs of each set lie
 * below it, and when the first of them is due. So all questions take logarithmic time, and a job takes about 30 bytes.
 * The sums are brought up to date by the next question, which keeps bulk changes cheap. */
#ifndef CLOG_CLUSTER_QUEUE_TIMETABLE_H
#define CLOG_CLUSTER_QUEUE_TIMETABLE_H

#include <stdbool.h>
#include <stdint.h>

/* retry.c gives these fields their meaning. */
struct job {
	uint64_t offset;
	uint32_t failures;
	uint32_t slip;           /* with has_slip: the low half of that slip's offset in the agenda */
	int64_t time_ms : 48;    /* when it failed, or when it is due */
	uint64_t cause : 3;      /* an enum service_cause, or JOB_RETURNED */
	uint64_t in_hand : 1;    /* a ticket has it */
	uint64_t seen : 1;       /* one has had it in this term */
	uint64_t has_slip : 1;   /* the agenda has a slip for it, */
	uint64_t saved : 1;      /* which is up to date, */
	uint64_t has_reason : 1; /* and whose reason still counts */
};

enum job_set {
	/* A job that no ticket has is in one of the first three, which have due times, or is spent. */
	JOBS_AGAIN,   /* it has been out, and holds no others back */
	JOBS_FRESH,   /* likewise, but it has never failed, so the brake applies to it */
	JOBS_HOLDING, /* it counts as in flight */
	JOBS_SPENT,   /* it is to be set aside; until then it may be holding, and is never due */
	JOBS_LISTED,  /* it has failed or was put off */
	JOBS_FAILED,
	JOBS_PUT_OFF, /* by a due time or `release TIME` */
	JOBS_SLIPPED, /* has_slip */
	JOBS_UNSAVED, /* it needs a new slip, */
	JOBS_STALE,   /* because its slip is to be trimmed */
	JOB_SETS
};
#define JOB_TIMED_SETS 3
#define JOBS(set) (1U << JOBS_##set)

/* Returns a job's sets as bits, and gives its due time. */
typedef unsigned (*timetable_sort_cb)(const void *arg, const struct job *job, int64_t *due_ms);

/* The user zeroes it, and sets `sort` and `arg`. A pointer to one of its jobs is valid until the next change. */
struct timetable {
	timetable_sort_cb sort;
	const void *arg;
	struct timetable_node *root;
	uint32_t count;
	uint64_t end; /* all jobs lie below it, so a new record needs no search */
};

/* Removes all jobs. */
void timetable_clear(struct timetable *table);
/* Adds a job, or replaces the one at its offset, which needs no memory. -ENOMEM. */
int timetable_put(struct timetable *table, const struct job *job);
void timetable_remove(struct timetable *table, uint64_t offset);
/* Calls `change` for each job; it must leave the offset alone. With NULL it only says that `sort` has changed. */
void timetable_revise(struct timetable *table, void (*change)(struct job *job, void *arg), void *arg);

/* The job at the offset, or NULL. */
const struct job *timetable_find(const struct timetable *table, uint64_t offset);
/* The job with the lowest offset, or NULL. */
const struct job *timetable_first(const struct timetable *table);
/* The first job from an offset on that is in one of the sets and, if that set has due times, due by until_ms. */
const struct job *timetable_next(struct timetable *table, unsigned sets, uint64_t from, int64_t until_ms);
/* The earliest due time in these sets; INT64_MAX if they are empty. */
int64_t timetable_due_ms(struct timetable *table, unsigned sets);
/* How many jobs of a set lie below the offset; and how many it has. */
uint32_t timetable_rank(struct timetable *table, enum job_set set, uint64_t offset);
uint32_t timetable_count(struct timetable *table, enum job_set set);

#endif
