/* several_fixture: a cluster for each test of a file. No member is open when the test begins, and what it leaves open
 * is closed. */
#ifndef CLOG_TESTS_CLUSTER_SEVERAL_FIXTURE_H
#define CLOG_TESTS_CLUSTER_SEVERAL_FIXTURE_H

#include "tests/cluster/several.h"

/* An entry in cmocka's table of tests. */
#define several_test(test) cmocka_unit_test_setup_teardown(test, several_set_up, several_tear_down)

extern struct several several;

int several_set_up(void **state);
int several_tear_down(void **state);

#endif
