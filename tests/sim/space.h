/* Lives in which compression is switched on and off, and in which the writers of the log "c" keep meeting a cap. */
#ifndef CLOG_TESTS_SIM_SPACE_H
#define CLOG_TESTS_SIM_SPACE_H

#include <stdbool.h>
#include <stdint.h>

struct check_append;
struct control;
struct node;
struct sim;

struct space_life {
	bool compressed, capped; /* the kind of life */
	bool compresses;         /* the switch, as far as it is committed */
	uint64_t changed;        /* the last entry that set it, or a cap */
};

void space_start(struct sim *sim);
/* Now and then gives the capped log as the one to use. */
bool space_choose(struct node *node, uint32_t *id);

/* Takes a committed command into the truth. */
void space_take(struct sim *sim, const struct control *control);
/* A member shows the switch and the caps as they were at the entry that it has applied. */
void space_check_shown(const struct node *node, uint64_t applied);
/* An append has come to stand at the end of the truth: one that the leader judges is below the cap. */
void space_check_placed(const struct check_append *append);
/* Whether -EDQUOT is a possible answer to it. */
bool space_may_refuse(const struct check_append *append);

#endif
