/* Members that moved, and two processes that would be one member. */
#include "tests/cluster/transport/transporting.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

/* How n2 is reached by another end. */
static enum cluster_way way_of(const struct end *end)
{
	return transport_way(end->transport, 2, there());
}

/* Another process that says that it is n1. */
static struct end *start_second_n1(bool copy)
{
	struct end *second = &rig.ends[2];
	second->self = rig.ends[0].self;
	second->self.copy = copy;
	memcpy(second->folder, rig.ends[0].folder, sizeof second->folder);
	if (second->tls != NULL)
		load(second);
	start(second, "127.0.0.1:0");
	return second;
}

static void who_comes_second_as_the_same_member_is_kept_out_and_both_are_told(void **state)
{
	connect_ends();
	struct end *second = start_second_n1(true);
	assert_int_equal(way_of(second), CLUSTER_WAY_NONE);
	RUN_UNTIL(second->twin[0] != '\0');
	assert_string_equal(second->twin, transport_address(rig.ends[0].transport));
	assert_true(was_told("two clogd processes are running on copies of one data folder"));
	assert_string_equal(transport_twin(rig.ends[1].transport, 1), transport_address(second->transport));
	assert_null(transport_twin(rig.ends[1].transport, 2));
	assert_int_equal(way(), CLUSTER_WAY_FREE);
	assert_int_equal(way_of(second), CLUSTER_WAY_NONE);
}

static void the_original_gets_in_where_a_copy_is(void **state)
{
	start(&rig.ends[1], "127.0.0.1:0");
	struct end *second = start_second_n1(true);
	RUN_UNTIL(way_of(second) == CLUSTER_WAY_FREE);
	start(&rig.ends[0], "127.0.0.1:0");
	RUN_UNTIL(way() == CLUSTER_WAY_FREE);
	/* The copy finds out when it comes again. */
	RUN_UNTIL(way_of(second) == CLUSTER_WAY_NONE && second->twin[0] != '\0');
	assert_int_equal(way(), CLUSTER_WAY_FREE);
}

static void a_process_that_has_ended_is_followed_by_the_next_at_once(void **state)
{
	connect_ends();
	stop(&rig.ends[0]);
	struct end *second = start_second_n1(false);
	RUN_UNTIL(way_of(second) == CLUSTER_WAY_FREE);
}

static void a_member_that_moved_is_reached_where_it_says_that_it_is(void **state)
{
	const char *once = "127.0.0.1:1";
	connect_ends();
	RUN_UNTIL(transport_way(rig.ends[1].transport, 1, once) == CLUSTER_WAY_FREE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		PLAIN(who_comes_second_as_the_same_member_is_kept_out_and_both_are_told),
		SECRET(who_comes_second_as_the_same_member_is_kept_out_and_both_are_told),
		PLAIN(the_original_gets_in_where_a_copy_is),
		PLAIN(a_process_that_has_ended_is_followed_by_the_next_at_once),
		PLAIN(a_member_that_moved_is_reached_where_it_says_that_it_is),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
