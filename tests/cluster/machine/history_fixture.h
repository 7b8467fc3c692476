/* history_fixture: a history for each test of a file, without an entry when the test begins. */
#ifndef CLOG_TESTS_CLUSTER_MACHINE_HISTORY_FIXTURE_H
#define CLOG_TESTS_CLUSTER_MACHINE_HISTORY_FIXTURE_H

#include "tests/cluster/machine/history.h"

/* An entry in cmocka's table of tests. */
#define history_test(test) cmocka_unit_test_setup_teardown(test, history_set_up, history_tear_down)

extern struct history history;

int history_set_up(void **state);
/* Allocations succeed again, too. */
int history_tear_down(void **state);

#endif
