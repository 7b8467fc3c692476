/* Lives in which compression is switched on and off, and in which writers keep meeting caps.
 *
 * The operator lifts the caps after the trouble, but only once compaction has made the room that it can make. */
#ifndef CLOG_TESTS_SIM_SPACE_H
#define CLOG_TESTS_SIM_SPACE_H

#include <stdint.h>

struct check_append;
struct control;
struct node;
struct sim;

struct space_life {
	bool compresses;         /* the switch, as far as it is committed */
	uint64_t changed;        /* the last entry that set it, or a cap */
};

void space_start(struct sim *sim);

/* Takes a committed command into the truth. */
void space_take(struct sim *sim, const struct control *control);
/* A member shows the switch and the caps as they were at the entry that it has applied. */
void space_check_shown(const struct node *node, uint64_t applied);
/* An append has come to stand at the end of the truth: one that the leader judges is below the cap. */
void space_check_placed(const struct check_append *append);
/* Whether -EDQUOT is a possible answer to a write that the member got at that time. */
bool space_may_refuse(const struct node *node, uint32_t log, uint64_t sent_us);

#endif
