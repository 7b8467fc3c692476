/* A coordinator of two consumer groups, at whichever member it finds. The readers of "g" are its alone, so it knows
 * what they must show. Those of "r" it shares with holders and workers. It also stores the rosters of four more groups,
 * at every level. */
#ifndef CLOG_TESTS_SIM_COORDINATOR_H
#define CLOG_TESTS_SIM_COORDINATOR_H

#include "service/readers/readers.h"
#include "service/readers/rosters.h"
#include "tests/sim/net.h"

struct control;
struct log_frame;
struct node;
struct sim;

#define COORDINATOR_ROWS_MAX 3u
#define COORDINATOR_METADATA_SIZE 200u
#define COORDINATOR_GROUPS 4u /* with rosters */

struct coordinator_roster {
	uint64_t entry;
	uint64_t version, highest; /* 0: there is none, and never was one */
};

struct coordinator_rosters {
	struct node *node; /* where the command is out; NULL: it is not */
	uint64_t life, version;
	struct service_command command;
	struct service_roster row;
	unsigned char data[300];
	struct coordinator_roster truth[COORDINATOR_GROUPS];
	uint64_t term;                       /* of the last committed entry */
	uint64_t noted_lives[NET_NODES_MAX]; /* of the nodes, when the last note was committed */
};

struct coordinator {
	struct node *node; /* where the command is out; NULL: it is not */
	uint64_t life, sent_us;
	struct service_command command;
	struct service_commit rows[COORDINATOR_ROWS_MAX];
	char texts[COORDINATOR_ROWS_MAX][COORDINATOR_METADATA_SIZE];
	bool has_members;
	unsigned created; /* readers */
	struct coordinator_rosters rosters;
};

void coordinator_start(struct sim *sim);
/* The checker's account of a committed CONTROL_COMMITS, and of the removal of a reader of "g". */
void coordinator_check_commits(struct sim *sim, const struct control *control);
void coordinator_check_expiry(struct sim *sim, uint32_t id);
/* A member that is up, and probably leads; or NULL. */
struct node *coordinator_find(struct sim *sim);

/* ---- coordinator_rosters.c ---- */

void coordinator_start_rosters(struct sim *sim);
/* The checker's account of any committed entry. */
void coordinator_check_note(struct sim *sim, const struct log_frame *frame);
/* A member whose log ends with the last committed entry has exactly the committed rosters. */
void coordinator_check_member(struct node *node);

#endif
