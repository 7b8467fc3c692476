/* worker: processes that take single records from named readers. While the trouble lasts they fail, dawdle, die and
 * move to other members, and users change the readers' delivery. Afterwards they work to the end. */
#ifndef CLOG_TESTS_SIM_QUEUE_WORKER_H
#define CLOG_TESTS_SIM_QUEUE_WORKER_H

#include "service/readers/queue.h"
#include "tests/sim/queue/times.h"

struct node;
struct sim;

#define WORKERS_MAX 6
#define WORKER_TIMEOUT_MS_MIN 1000u /* that a user gives a reader */

struct worker {
	struct sim *sim;
	struct service_take take;
	struct node *node; /* where it has asked, in that life; NULL: nowhere */
	uint64_t life;
	uint64_t asked_us; /* for a new record */
	uint64_t floor;    /* the end of what was acknowledged for the reader's log by then */
	uint64_t busy_us;  /* when it got its record, or last said that it is working */
	uint64_t pause_us; /* between its turns, on average */
	uint64_t turn;     /* which of its events counts */
	uint64_t present_us; /* when its call was last seen to work; if it resumes, to have its record */
	bool resumes;
	struct service_word word; /* the last one that it has said of this take, by jobs.h */
	struct times_moment said; /* us 0: none */
	uint64_t said_entry;      /* the last one that was committed by then */
	bool stored;              /* the cluster had the level for pauses by then */
	bool late;                /* it was a late `ok` */
};

/* They begin, in some of the lives with holders. */
void worker_start(struct sim *sim);
/* Whether it has a take at a member that runs. */
bool worker_asks(const struct worker *worker);

#endif
