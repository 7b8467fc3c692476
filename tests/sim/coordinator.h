/* A coordinator of two consumer groups, at whichever member it finds. The readers of "g" are its alone, so it knows what they must
 * show. Those of "r" it shares with holders and workers. */
#ifndef CLOG_TESTS_SIM_COORDINATOR_H
#define CLOG_TESTS_SIM_COORDINATOR_H

#include "service/readers.h"

struct control;
struct node;
struct sim;

#define COORDINATOR_ROWS_MAX 3u

struct coordinator {
	struct node *node; /* where the command is out; NULL: it is not */
	uint64_t life, sent_us;
	struct service_command command;
	struct service_commit rows[COORDINATOR_ROWS_MAX];
	bool has_members;
	unsigned created; /* readers */
};

void coordinator_start(struct sim *sim);
/* The checker's account of a committed CONTROL_COMMITS, and of the removal of a reader of "g". */
void coordinator_check_commits(struct sim *sim, const struct control *control);
void coordinator_check_expiry(struct sim *sim, uint32_t id);

#endif
