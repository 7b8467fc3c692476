/* An administrator who changes single configs of any log, at any member. Each value is new, and names its log. */
#ifndef CLOG_TESTS_SIM_CONFIGS_H
#define CLOG_TESTS_SIM_CONFIGS_H

#include "service/topics/configs.h"
#include "tests/sim/check.h"

struct control;
struct node;
struct sim;

#define CONFIGS_USED 3U /* from SERVICE_CONFIG_COMPRESSION on: they have no effect */

struct configs {
	struct node *node; /* where the command is out; NULL: it is not */
	uint64_t life;
	struct service_command command;
	char text[SERVICE_CONFIGS_SIZE];
	uint64_t value; /* the command's */
	bool committed; /* that value */
	uint64_t truth[CHECK_LOGS_MAX][CONFIGS_USED];
};

void configs_start(struct sim *sim);
/* The checker's account of a committed CONTROL_CONFIGS. */
void configs_take(struct sim *sim, const struct control *control);

#endif
