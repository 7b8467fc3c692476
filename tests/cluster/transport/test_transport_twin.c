/* Members that moved, and two processes that would be one member. */
#include "tests/cluster/transport/transporting.h"

#include <arpa/inet.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "cluster/transport/transport_state.h"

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

/* ---- Bytes of a process that may have ended ---- */

static int dial_n2(void)
{
	const struct sockaddr_in n2 = {.sin_family = AF_INET,
	                               .sin_port = htons((uint16_t)strtoul(strrchr(there(), ':') + 1, NULL, 10)),
	                               .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	const int fd = socket(AF_INET, SOCK_STREAM, 0);
	assert_int_equal(connect(fd, (const struct sockaddr *)&n2, sizeof n2), 0);
	return fd;
}

/* Greets n2 as n1 on a bare socket, which then reads and answers nothing: like a proxy whose client has ended. */
static int greet_bare(bool answers)
{
	struct wire_hello hello = rig.ends[0].self;
	unsigned char head[WIRE_HEAD_SIZE_MAX];
	hello.version = WIRE_VERSION;
	hello.run = 1;
	hello.wanted = 2;
	hello.answers = answers;
	snprintf(hello.address, sizeof hello.address, "127.0.0.1:1");
	start(&rig.ends[1], "127.0.0.1:0");
	const int fd = dial_n2();
	const size_t size = wire_encode_hello(&hello, head);
	assert_int_equal(write(fd, head, size), size);
	RUN_UNTIL(guest_address(rig.ends[1].transport, 1) != NULL);
	return fd;
}

/* Lets n2 hear the process that it has admitted as n1, however long the test takes. Always true. */
static bool keep_heard(void)
{
	struct transport *const n2 = rig.ends[1].transport;
	for (struct guest *guest = n2->guests; guest != NULL; guest = guest->next)
		guest->heard_ms = transport_now(n2);
	return true;
}

static void bytes_without_an_answer_only_make_the_next_process_wait(void **state)
{
	const int fd = greet_bare(true);
	struct end *second = start_second_n1(false);
	RUN_UNTIL(keep_heard() && way_of(second) == CLUSTER_WAY_NONE && second->contests >= 3);
	assert_string_equal(second->waits_for, "n2");
	assert_string_equal(second->twin, "");
	assert_null(transport_twin(rig.ends[1].transport, 1));
	close(fd);
	RUN_UNTIL(way_of(second) == CLUSTER_WAY_FREE);
	assert_string_equal(second->waits_for, "");
	assert_string_equal(second->twin, "");
}

static void an_older_process_is_a_duplicate_while_its_socket_is_open(void **state)
{
	const int fd = greet_bare(false);
	struct end *second = start_second_n1(false);
	RUN_UNTIL(keep_heard() && way_of(second) == CLUSTER_WAY_NONE && second->twin[0] != '\0');
	assert_string_equal(second->twin, "127.0.0.1:1");
	assert_int_not_equal(second->contests, 0);
	close(fd);
}

static void an_answer_from_before_a_process_came_proves_nothing_against_it(void **state)
{
	connect_ends();
	struct end *second = start_second_n1(false);
	RUN_UNTIL(keep_heard() && way_of(second) == CLUSTER_WAY_NONE && second->twin[0] != '\0');
	stop(second);
	second->twin[0] = '\0';
	second->contests = 0;
	start(second, "127.0.0.1:0");
	RUN_UNTIL(keep_heard() && way_of(second) == CLUSTER_WAY_NONE && second->twin[0] != '\0');
	assert_int_not_equal(second->contests, 0);
	/* The challenges have not disturbed the first one. */
	assert_false(was_told("protocol error"));
	assert_int_equal(way(), CLUSTER_WAY_FREE);
}

static void a_displaced_process_is_a_duplicate_without_a_challenge(void **state)
{
	connect_ends();
	rig.ends[1].transport->guests->heard_ms -= TRANSPORT_TWIN_MS;
	struct end *second = start_second_n1(false);
	RUN_UNTIL(way_of(second) == CLUSTER_WAY_FREE);
	RUN_UNTIL(keep_heard() && rig.ends[0].twin[0] != '\0');
	assert_int_equal(rig.ends[0].contests, 0);
}

static void all_challenges_together_are_an_unfinished_unit(void **state)
{
	struct wire_reader reader = {0};
	for (size_t i = 0; i < WIRE_CHALLENGES_MAX; i++)
		assert_int_equal(wire_reader_take(&reader, &(unsigned char){wire_challenge(i)}, 1, NULL, NULL), 0);
	assert_int_equal(reader.size, WIRE_CHALLENGES_MAX);
	wire_reader_finish(&reader);
}

static void a_closed_socket_that_still_sends_is_found(void **state)
{
	connect_ends();
	const struct channel *const channel = link_find(rig.ends[0].transport, 2, there())->channel;
	const int fd = dial_n2();
	while (send(fd, bulk, 1U << 16, MSG_DONTWAIT) > 0) /* n2 reads nothing while the loop stands */
		continue;
	assert_false(channel_has_orphan(channel));
	close(fd);
	assert_true(channel_has_orphan(channel));
	RUN_UNTIL(!channel_has_orphan(channel));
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
		PLAIN(bytes_without_an_answer_only_make_the_next_process_wait),
		PLAIN(an_older_process_is_a_duplicate_while_its_socket_is_open),
		PLAIN(an_answer_from_before_a_process_came_proves_nothing_against_it),
		SECRET(an_answer_from_before_a_process_came_proves_nothing_against_it),
		PLAIN(a_displaced_process_is_a_duplicate_without_a_challenge),
		cmocka_unit_test(all_challenges_together_are_an_unfinished_unit),
		PLAIN(a_closed_socket_that_still_sends_is_found),
		PLAIN(a_member_that_moved_is_reached_where_it_says_that_it_is),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
