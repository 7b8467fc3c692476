/* Links on which a large message takes longer than an election's timeout. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/channel/channel.h"
#include "cluster/transport/transport.h"
#include "tests/cluster/locks/locked.h"
#include "tests/cluster/queue/jobs.h"
#include "tests/service/say_ok.h"

#define MEMBERS 3u
#define WAITING_MAX 1024u
#define LARGE 1000000u
#define SLOW 625u /* bytes a millisecond: 5 Mbit/s */
#define SLOWEST 125u /* 1 Mbit/s, the least for a large record */
#define FAST 1000000u

static struct way {
	struct message waiting[WAITING_MAX];
	size_t first, end;
	size_t rate, backlog, carried; /* bytes: a millisecond; of all that wait; of the first one */
} ways[MEMBERS][MEMBERS];
static uint64_t forwarded; /* bytes */

static bool enqueue(struct several *all, size_t from, size_t to, struct message *message)
{
	struct way *way = &ways[from][to];
	assert_true(way->end - way->first < WAITING_MAX);
	struct message *copy = &way->waiting[way->end++ % WAITING_MAX];
	*copy = *message;
	copy->data = message->size == 0 ? NULL : memcpy(test_malloc(message->size), message->data, message->size);
	way->backlog += message->size;
	all->blocked[from][to] = way->backlog >= CHANNEL_BUSY_SIZE;
	forwarded += message->type == MESSAGE_FORWARD ? message->size : 0;
	return true;
}

/* One millisecond of a link, as the transport tells of it. */
static void carry(size_t from, size_t to)
{
	struct way *way = &ways[from][to];
	for (size_t left = way->rate; way->first < way->end;) {
		struct message message = way->waiting[way->first % WAITING_MAX];
		const size_t before = way->carried, part = message.size - before < left ? message.size - before : left;
		way->carried += part;
		way->backlog -= part;
		left -= part;
		if (way->carried < message.size) {
			message.data = NULL;
			message.size = 0;
			if (way->carried / TRANSPORT_PART_SIZE != before / TRANSPORT_PART_SIZE)
				cluster_arriving(several_cluster(&several, to), &message);
			break;
		}
		way->first++;
		way->carried = 0;
		cluster_receive(several_cluster(&several, to), &message);
		test_free((void *)message.data);
	}
	if (several.blocked[from][to] && way->backlog < CHANNEL_BUSY_SIZE / 2) {
		several.blocked[from][to] = false;
		cluster_writable(several_cluster(&several, from), several.nodes[to].id);
	}
}

static void pass(uint64_t ms)
{
	for (; ms > 0; ms--) {
		several_pass(&several, 1);
		for (size_t i = 0; i < (size_t)MEMBERS * MEMBERS; i++)
			carry(i / MEMBERS, i % MEMBERS);
	}
}

static void set_rate(size_t rate)
{
	for (size_t i = 0; i < (size_t)MEMBERS * MEMBERS; i++)
		ways[i / MEMBERS][i % MEMBERS].rate = rate;
}

/* Returns the term. */
static uint64_t begin(size_t rate)
{
	several_found_warm(&several, MEMBERS);
	several.filter = enqueue;
	forwarded = 0;
	set_rate(rate);
	return several_cluster(&several, 0)->term;
}

static void end(void)
{
	several.filter = NULL;
	set_rate(SIZE_MAX);
	pass(1);
	several_agree(&several);
	several_expect_equal(&several);
}

static void send_large(size_t node, struct sent *sent)
{
	static char bytes[LARGE];
	member_send_one(several_member(&several, node), sent, bytes, sizeof bytes);
	several_settle(&several);
}

static void expect_term(uint64_t term)
{
	for (size_t i = 0; i < MEMBERS; i++) {
		assert_int_equal(several_cluster(&several, i)->term, term);
		assert_int_equal(several_cluster(&several, i)->leader, several.nodes[0].id);
	}
}

static void large_appends_at_the_leader_fill_the_link_without_an_election(void **state)
{
	struct sent sent[3] = {0};
	const uint64_t term = begin(SLOW);
	for (size_t i = 0; i < 3; i++)
		send_large(0, &sent[i]);
	pass(3 * LARGE / SLOW + 100);
	for (size_t i = 0; i < 3; i++)
		member_expect_done(&sent[i], MEMBERS + i);
	expect_term(term);
	end();
}

static void large_appends_at_all_followers_are_sent_once_and_the_leader_stays(void **state)
{
	struct sent sent[2] = {0};
	const uint64_t term = begin(SLOW);
	for (size_t i = 0; i < 2; i++)
		send_large(1 + i, &sent[i]);
	pass(3 * LARGE / SLOW + 100);
	for (size_t i = 0; i < 2; i++)
		member_expect_done(&sent[i], MEMBERS + i);
	assert_in_range(forwarded, 2 * LARGE, 2 * LARGE + 1000);
	expect_term(term);
	end();
}

static void a_leader_whose_bytes_only_trickle_is_replaced(void **state)
{
	struct sent sent = {0};
	begin(SLOW);
	ways[0][1].rate = ways[0][2].rate = TRANSPORT_PART_SIZE / (4 * CLUSTER_ELECTION_MS);
	send_large(0, &sent);
	pass(SEVERAL_LONG_MS / 2);
	assert_true(cluster_leads(several_cluster(&several, 1)) || cluster_leads(several_cluster(&several, 2)));
	end();
	several_answer(&several, &sent);
}

static void hold_changed(struct service_hold *hold, void *arg)
{
}

/* The member `at` has a worker that is busy, one that finishes meanwhile, and a holder. Rivals wait at the two
 * others. */
static void consume_beside(size_t at, size_t writer, unsigned slow_ways)
{
	struct service_hold holds[MEMBERS];
	struct sent sent = {0};
	jobs_found(MEMBERS, 2);
	JOBS_DELIVER(.in_flight = 2, .attempts = 1, .dead_letter = jobs_failed);
	several_append(&several, writer, "opens a session");
	const uint32_t reader = (uint32_t)MANY(0, CREATE_READER, .log = jobs_log, .name = "held");
	several_agree(&several);
	struct service_take *busy = jobs_take(at, 0, 1), *done = jobs_take(at, 1, 1);
	for (size_t i = 0; i < MEMBERS; i++) {
		holds[i] = (struct service_hold){.reader = reader, .token = 1 + i};
		assert_int_equal(service_hold(many_service((at + i) % MEMBERS), &holds[i], hold_changed, NULL), 0);
		jobs_ask((at + 1) % MEMBERS);
		several_pass(&several, 1000);
	}
	const uint64_t term = several_cluster(&several, 0)->term, grant = holds[0].grant;
	several.filter = enqueue;
	forwarded = 0;
	for (size_t i = 0; i < (size_t)MEMBERS * MEMBERS; i++)
		ways[i / MEMBERS][i % MEMBERS].rate = slow_ways & 1u << i ? SLOWEST : FAST;
	send_large(writer, &sent);
	pass(500);
	say_ok(many_service(at), done);
	pass(LARGE / SLOWEST + 5000);
	member_expect_done(&sent, 1);
	assert_in_range(forwarded, 0, LARGE + 1000);
	assert_true(done->state == SERVICE_TAKE_OVER && done->status == 0);
	assert_int_equal(busy->state, SERVICE_TAKE_IN_HAND);
	assert_true(holds[0].held && holds[0].grant == grant && holds[1].grant == 0 && holds[2].grant == 0);
	expect_term(term);
	for (size_t i = 0; i < MEMBERS; i++)
		service_release(many_service((at + i) % MEMBERS), &holds[i], false);
	end();
	assert_int_equal(jobs_ok(at, busy), 0);
}

#define WAY(from, to) (1u << ((from)*MEMBERS + (to)))

static void consumers_outlast_a_slow_link_to_the_leader(void **state)
{
	consume_beside(2, 2, WAY(2, 0));
}

static void consumers_outlast_a_slow_link_from_the_leader(void **state)
{
	consume_beside(2, 2, WAY(0, 2));
}

static void consumers_at_the_leader_outlast_its_slow_links(void **state)
{
	consume_beside(0, 1, WAY(0, 1) | WAY(0, 2));
}

static struct service_lock holder, rival;

/* Member 2 has a lock for which member 1 waits, and forwards a large record over a link of that rate. */
static void lock_beside(struct sent *sent, size_t rate)
{
	locked_found(MEMBERS);
	several_append(&several, 2, "opens a session");
	locked_take(2, &holder);
	ASK(1, &rival, "k", EXCLUSIVE, .waits = true);
	several_pass(&several, 1000);
	several.filter = enqueue;
	set_rate(FAST);
	ways[2][0].rate = rate;
	send_large(2, sent);
}

static void a_lock_outlasts_a_link_that_is_busy_for_4_seconds(void **state)
{
	struct sent sent = {0};
	lock_beside(&sent, LARGE / 4000);
	pass(2 * LOCKED_LEASE_MS);
	member_expect_done(&sent, 1);
	assert_true(holder.state == SERVICE_LOCK_HELD && rival.state == SERVICE_LOCK_WAITING);
	end();
}

static void a_slower_link_ends_a_lock_at_its_holder_first_and_does_not_delay_the_next(void **state)
{
	struct sent sent = {0};
	lock_beside(&sent, SLOWEST);
	for (uint64_t ms = 0; ms < LOCKED_LEASE_MS && holder.state == SERVICE_LOCK_HELD; ms++)
		pass(1);
	assert_true(holder.status == -ENOLCK && rival.state == SERVICE_LOCK_WAITING);
	pass((uint64_t)(LOCKS_LEASE_AT_LEADER - LOCKS_LEASE_AT_MEMBER + 2) * CLUSTER_ELECTION_MS);
	assert_true(rival.state == SERVICE_LOCK_HELD && ways[2][0].backlog > LARGE / 20);
	end();
	assert_int_equal(several_answer(&several, &sent), 0);
}

static void small_messages_overtake_records_that_wait(void **state)
{
	struct sent sent[3] = {0};
	struct told end_asked = {.command.kind = SERVICE_END};
	begin(FAST);
	ways[1][0].rate = SLOW;
	for (size_t i = 0; i < 3; i++) {
		send_large(1, &sent[i]);
		pass(10);
	}
	several_tell(&several, 1, &end_asked);
	pass(LARGE / SLOW + 100);
	assert_true(end_asked.answers == 1 && end_asked.command.status == 0);
	pass(2 * LARGE / SLOW);
	for (size_t i = 0; i < 3; i++)
		member_expect_done(&sent[i], MEMBERS + i);
	assert_in_range(forwarded, 3 * LARGE, 3 * LARGE + 1000);
	end();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(large_appends_at_the_leader_fill_the_link_without_an_election),
		several_test(large_appends_at_all_followers_are_sent_once_and_the_leader_stays),
		several_test(a_leader_whose_bytes_only_trickle_is_replaced),
		several_test(consumers_outlast_a_slow_link_to_the_leader),
		several_test(consumers_outlast_a_slow_link_from_the_leader),
		several_test(consumers_at_the_leader_outlast_its_slow_links),
		several_test(a_lock_outlasts_a_link_that_is_busy_for_4_seconds),
		several_test(a_slower_link_ends_a_lock_at_its_holder_first_and_does_not_delay_the_next),
		several_test(small_messages_overtake_records_that_wait),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
