/* holder: processes that hold named readers, or wait for them. Each one handles records and acknowledges them at one
 * member. While the trouble lasts they come and go, and users create, move and remove readers. Afterwards they read to
 * the end. */
#ifndef CLOG_TESTS_SIM_HOLDER_H
#define CLOG_TESTS_SIM_HOLDER_H

#include "service/readers/readers.h"

struct node;
struct sim;

#define HOLDERS_MAX 5

struct holder {
	struct sim *sim;
	struct service_hold hold;
	struct node *node; /* where it has asked, in that life; NULL: nowhere */
	uint64_t life;
	uint32_t log;
	uint64_t grant;    /* under which it has handled records */
	uint64_t offset;   /* up to there */
	uint64_t place;    /* that it was last told under that grant */
	uint64_t pause_us; /* between its turns, on average */
	uint64_t hung_us;    /* since when it has hung with records in hand; 0: it does not */
	uint64_t overdue_us; /* since when that has been too long */
	uint64_t lost_grant; /* the last one that it lost by hanging */
};

/* They begin, in some of the lives with many logs. */
void holder_start(struct sim *sim);
/* Whether it holds its reader or waits for it, at a member that runs. */
bool holder_asks(const struct holder *holder);
/* It ends, and another process asks for a reader at the node. */
void holder_move(struct holder *holder, struct node *node, uint32_t reader);
/* Mostly the first reader that exists, so that processes compete for it; not the one with which a trial fills the
 * disks. 0: there is none. */
uint32_t holder_any_reader(struct sim *sim);
/* Whether the node shows the reader: interfaces give commands about no other. */
bool holder_knows(const struct node *node, uint32_t id);

#endif
