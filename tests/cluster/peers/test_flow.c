/* How the log gets to a member that is slow: each byte once, and no more than a window beyond what its disk has. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tests/cluster/several_fixture.h"

#define LATE_MAX 4096 /* answers that are held back at once */

static uint64_t sent_size; /* bytes of the log that went from node 0 to node 2 */
static bool slow;          /* node 2's answers are held back */
static struct message late[LATE_MAX];
static size_t late_count;

static bool watch(struct several *all, size_t from, size_t to, struct message *message)
{
	if (from == 0 && to == 2 && message->type == MESSAGE_APPEND)
		sent_size += message->size;
	if (from != 2 || to != 0 || !slow)
		return false;
	/* What has data is lost instead: none of it matters here. */
	if (message->size == 0 && late_count < LATE_MAX)
		late[late_count++] = *message;
	return true;
}

/* Brings node 0 what node 2 has said so far. */
static void hand_late(void)
{
	size_t count = late_count;
	static struct message now[LATE_MAX];
	memcpy(now, late, count * sizeof now[0]);
	late_count = 0;
	for (size_t i = 0; i < count; i++)
		cluster_receive(several_cluster(&several, 0), &now[i]);
}

/* Three members, of which node 2 misses so many records of that size. Returns the bytes of their entries. */
static uint64_t leave_behind(unsigned count, uint32_t size)
{
	several.filter = watch;
	late_count = 0;
	slow = false;
	several_found(&several, 3);
	several_isolate(&several, 2, true);
	uint64_t bytes = 0;
	several_fill(&several, 0, count, size);
	struct log_tail first, last;
	log_tail(several_cluster(&several, 2)->log, &first);
	log_tail(several_cluster(&several, 0)->log, &last);
	for (uint64_t entry = first.entry + 1; entry <= last.entry; entry++) {
		struct log_frame *frame;
		assert_int_equal(log_read_frame(several_cluster(&several, 0)->log, entry, &frame, NULL), 0);
		bytes += log_frame_size(frame);
		log_frame_unref(frame);
	}
	sent_size = 0;
	return bytes;
}

static bool has_all(void)
{
	return log_durable(several_cluster(&several, 2)->log) == log_durable(several_cluster(&several, 0)->log);
}

static void nothing_is_sent_twice_to_one_that_answers_late(void **state)
{
	uint64_t bytes = leave_behind(200, 30000);
	slow = true;
	several_isolate(&several, 2, false);
	unsigned turns = 0;
	/* Each answer is many heartbeats old when it comes. */
	for (; !has_all() && turns < 200; turns++) {
		several_pass(&several, 400);
		hand_late();
	}
	slow = false;
	hand_late();
	several_agree(&several);
	assert_true(has_all());
	if (sent_size != bytes)
		fail_msg("%llu bytes were sent for %llu of the log", (unsigned long long)sent_size,
		         (unsigned long long)bytes);
}

static void a_disk_that_stands_still_is_sent_a_window_and_told_of(void **state)
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	uint64_t bytes = leave_behind(20, 1000000);
	assert_true(bytes > FLOW_WINDOW_SIZE + 2 * CLUSTER_PIECE_SIZE);
	several.stalled[2] = true;
	several_isolate(&several, 2, false);
	several_pass(&several, 8000);
	assert_true(sent_size >= FLOW_WINDOW_SIZE && sent_size <= FLOW_WINDOW_SIZE + CLUSTER_PIECE_SIZE);
	/* It is a follower all the while, and its lag is seen. */
	assert_int_equal(several_cluster(&several, 2)->leader, several.nodes[0].id);
	size_t count = service_members(several_member(&several, 0)->service, members, SERVICE_MEMBERS_MAX);
	for (size_t i = 0; i < count; i++) {
		if (members[i].id != several.nodes[2].id)
			continue;
		assert_int_equal(members[i].state, SERVICE_FOLLOWER);
		assert_true(members[i].lag >= 20);
	}
	/* The others do not wait for it. */
	several_append(&several, 1, "x");
	several.stalled[2] = false;
	several_agree(&several);
	assert_true(sent_size < bytes + 1000);
}

static void what_a_broken_connection_has_lost_comes_again_from_there(void **state)
{
	uint64_t bytes = leave_behind(100, 30000);
	several.stalled[2] = true;
	several_isolate(&several, 2, false);
	several_pass(&several, 200);
	/* All that is on its way is lost, and the member does not say so. */
	several_isolate(&several, 2, true);
	several.stalled[2] = false;
	several_pass(&several, 200);
	several_isolate(&several, 2, false);
	several_agree(&several);
	assert_true(sent_size <= 2 * bytes);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(nothing_is_sent_twice_to_one_that_answers_late),
		several_test(a_disk_that_stands_still_is_sent_a_window_and_told_of),
		several_test(what_a_broken_connection_has_lost_comes_again_from_there),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
