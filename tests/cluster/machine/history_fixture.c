#include "tests/cluster/machine/history_fixture.h"

#include "tests/disk/allocation.h"

struct history history;

int history_set_up(void **state)
{
	history_init(&history);
	return 0;
}

int history_tear_down(void **state)
{
	allocation_fail(0);
	history_finish(&history);
	return 0;
}
