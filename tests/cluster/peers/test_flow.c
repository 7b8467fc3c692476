/* How the log gets to a member that is slow: each byte once, and no more than a window beyond what its disk has. And
 * what an append costs over a slow link. */
#include <assert.h>
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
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

/* ---- Over a slow link ---- */

#define ROUND_TRIP_MS 40u
#define DELAYED_MAX 4096u
#define APPENDS_A_MS 4u
#define APPENDS (8 * ROUND_TRIP_MS * APPENDS_A_MS)

static struct delayed {
	size_t to;
	uint64_t due_ms;
	struct message message;
} delayed[DELAYED_MAX];
static size_t delayed_first, delayed_end;
static uint64_t link_ms;

static struct timed {
	struct sent sent; /* first: it is cast back */
	uint64_t begun_ms, took_ms;
} timed[APPENDS];

static bool delay(struct several *all, size_t from, size_t to, struct message *message)
{
	assert_true(delayed_end - delayed_first < DELAYED_MAX);
	struct delayed *slot = &delayed[delayed_end++ % DELAYED_MAX];
	*slot = (struct delayed){.to = to, .due_ms = link_ms + ROUND_TRIP_MS / 2, .message = *message};
	slot->message.data = message->size == 0 ? NULL : memcpy(malloc(message->size), message->data, message->size);
	return true;
}

static void deliver_due(uint64_t until_ms)
{
	while (delayed_first < delayed_end && delayed[delayed_first % DELAYED_MAX].due_ms <= until_ms) {
		const struct delayed slot = delayed[delayed_first++ % DELAYED_MAX];
		cluster_receive(several_cluster(&several, slot.to), &slot.message);
		free((void *)slot.message.data);
		several_settle(&several);
	}
}

static void note_answer(struct sent *sent)
{
	struct timed *append = (struct timed *)sent;
	append->took_ms = link_ms - append->begun_ms;
}

/* Appends at a node at a steady pace, each in a turn of its own. Disks take no time. Returns the longest time in ms
 * that one of the second half took. */
static uint64_t slowest_append(size_t node, size_t count, uint32_t size)
{
	static char bytes[1000000];
	uint64_t slowest = 0;
	several_found_warm(&several, 3);
	several.filter = delay;
	memset(timed, 0, sizeof timed);
	for (size_t i = 0, ms = 0; ms < count / APPENDS_A_MS + 4 * (size_t)ROUND_TRIP_MS; ms++) {
		for (; i < count && i < (ms + 1) * APPENDS_A_MS; i++) {
			timed[i] = (struct timed){.sent.then = note_answer, .begun_ms = link_ms};
			member_send_one(several_member(&several, node), &timed[i].sent, bytes, size);
			several_settle(&several);
		}
		link_ms++;
		several_pass(&several, 1);
		deliver_due(link_ms);
	}
	several.filter = NULL;
	deliver_due(UINT64_MAX);
	for (size_t i = 0; i < count; i++) {
		member_expect_done(&timed[i].sent, 3 + i);
		if (i >= count / 2 && timed[i].took_ms > slowest)
			slowest = timed[i].took_ms;
	}
	return slowest;
}

static void an_append_at_the_leader_takes_one_round_trip(void **state)
{
	assert_int_equal(slowest_append(0, 1, 100), ROUND_TRIP_MS);
}

static void so_does_each_of_more_appends_than_a_session_has_results(void **state)
{
	static_assert(ROUND_TRIP_MS * APPENDS_A_MS > 2 * MACHINE_RESULTS_MAX, "they would use up the window");
	assert_in_range(slowest_append(0, APPENDS, 100), ROUND_TRIP_MS, ROUND_TRIP_MS * 11 / 10);
}

static void large_appends_do_not_wait_for_each_other(void **state)
{
	assert_int_equal(slowest_append(0, 12, 1000000), ROUND_TRIP_MS);
}

static void a_steady_flow_at_a_follower_takes_little_more_than_one_round_trip(void **state)
{
	assert_in_range(slowest_append(1, APPENDS, 100), ROUND_TRIP_MS, ROUND_TRIP_MS * 5 / 4);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(nothing_is_sent_twice_to_one_that_answers_late),
		several_test(a_disk_that_stands_still_is_sent_a_window_and_told_of),
		several_test(what_a_broken_connection_has_lost_comes_again_from_there),
		several_test(an_append_at_the_leader_takes_one_round_trip),
		several_test(so_does_each_of_more_appends_than_a_session_has_results),
		several_test(large_appends_do_not_wait_for_each_other),
		several_test(a_steady_flow_at_a_follower_takes_little_more_than_one_round_trip),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
