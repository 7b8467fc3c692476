/* Idempotent producers, at members. machine/test_producers.c has their table alone. */
#include "tests/cluster/many.h"

#define BULK 5000u /* appends: more than a frame has session rows */

static uint64_t new_producer(size_t at)
{
	const int64_t id = many_command(at, (struct service_command){.kind = SERVICE_NEW_PRODUCER});
	assert_true(id > 0);
	return (uint64_t)id;
}

/* Sends one record, which has its sequence as text. */
static void send(size_t at, struct sent *sent, uint32_t log, struct service_producer producer)
{
	char text[16];
	const int size = snprintf(text, sizeof text, "%u", producer.sequence);
	many_send(at, sent, (struct service_target){log, SERVICE_ANYWHERE, .producer = &producer}, text,
	          (uint32_t)size);
	assert_int_equal(sent->refused, 0);
}

/* Returns its error, or its offset. */
static int64_t produce(size_t at, uint32_t log, uint64_t id, uint16_t epoch, uint32_t sequence)
{
	struct sent sent;
	send(at, &sent, log, (struct service_producer){id, epoch, sequence});
	const int status = several_answer(&several, &sent);
	return status != 0 ? status : (int64_t)sent.append.first_offset;
}

/* The same for a batch that is its producer's oldest. */
static int64_t resume(size_t at, uint32_t log, uint64_t id, uint32_t sequence)
{
	struct sent sent;
	send(at, &sent, log, (struct service_producer){id, 0, sequence, .oldest = true});
	const int status = several_answer(&several, &sent);
	return status != 0 ? status : (int64_t)sent.append.first_offset;
}

static uint64_t last_entry(size_t at)
{
	return several_cluster(&several, at)->machine.entry;
}

static void every_member_gives_the_same_answers_and_only_new_batches_make_entries(void **state)
{
	several_found(&several, 3);
	const uint64_t id = new_producer(1);
	assert_true(new_producer(0) > id);
	assert_int_equal(produce(2, 0, id, 0, 1), -EILSEQ);
	for (uint32_t i = 0; i < 6; i++)
		assert_int_equal(produce(i % 3, 0, id, 0, i), i);
	const uint64_t entry = last_entry(0);
	for (size_t at = 0; at < 3; at++) {
		assert_int_equal(produce(at, 0, id, 0, 0), -EALREADY);
		assert_int_equal(produce(at, 0, id, 0, 1), 1);
		assert_int_equal(produce(at, 0, id, 0, 7), -EILSEQ);
	}
	assert_int_equal(last_entry(0), entry);
	assert_int_equal(produce(1, 0, id, 1, 0), 6);
	assert_int_equal(produce(2, 0, id, 0, 6), -EKEYREVOKED);
	several_agree(&several);
	several_expect_equal(&several);
}

static void each_append_of_a_batch_has_its_own_answer(void **state)
{
	static const uint32_t sequences[] = {0, 1, 0, 3, 2};
	struct sent sent[5], plain, other;
	several_found_warm(&several, 3);
	const uint32_t a = many_create(0, "a"), b = many_create(0, "b");
	for (size_t at = 0; at < 2; at++) {
		const uint64_t id = new_producer(at), first = 4 * at;
		several_agree(&several);
		for (size_t i = 0; i < 5; i++)
			send(at, &sent[i], a, (struct service_producer){id, 0, sequences[i]});
		send(at, &other, b, (struct service_producer){id, 0, 0});
		several_answer(&several, &other);
		many_send_text(at, &plain, a, "plain");
		several_answer(&several, &plain);
		member_expect_done(&sent[0], first);
		member_expect_done(&sent[1], first + 1);
		member_expect_done(&sent[2], first);
		member_expect_status(&sent[3], -EILSEQ);
		member_expect_done(&sent[4], first + 2);
		member_expect_done(&plain, first + 3);
		member_expect_done(&other, at);
	}
	several_agree(&several);
	several_kill(&several, 2);
	several_open(&several, 2);
	several_agree(&several);
	many_expect_text(2, a, 6, "2");
	assert_int_equal(many_log(2, a).stream_end, 2 * strlen("012plain"));
}

static void thousands_of_appends_share_an_entry(void **state)
{
	static struct sent sent[BULK];
	several_found(&several, 2);
	const uint64_t id = new_producer(1);
	for (size_t at = 0; at < 2; at++) {
		const uint64_t entry = last_entry(0);
		for (uint32_t i = 0; i < BULK; i++)
			send(at, &sent[i], 0, (struct service_producer){id, (uint16_t)at, i});
		several_answer(&several, &sent[BULK - 1]);
		for (uint32_t i = 0; i < BULK; i++)
			member_expect_done(&sent[i], at * BULK + i);
		assert_int_equal(last_entry(0), entry + 2);
	}
}

/* The second batch needs no entry, so it waits in another list than its neighbours. */
static void batches_keep_their_order_when_their_leader_is_deposed(void **state)
{
	struct sent sent[4];
	several_found(&several, 3);
	const uint64_t id = new_producer(0);
	several_isolate(&several, 0, true);
	for (uint32_t i = 0; i < 4; i++) {
		send(0, &sent[i], 0, (struct service_producer){id, 0, i == 0 ? 0 : i - 1});
		several_settle(&several);
	}
	several_pass(&several, 4000);
	several_isolate(&several, 0, false);
	several_answer(&several, &sent[3]);
	for (uint32_t i = 0; i < 4; i++)
		member_expect_done(&sent[i], i == 0 ? 0 : i - 1);
	assert_int_equal(many_log(0, 0).next_offset, 3);
}

static void a_batch_does_not_overtake_one_that_is_lost_on_the_way(void **state)
{
	struct sent first, second;
	several_found(&several, 3);
	const uint64_t id = new_producer(1);
	for (uint32_t i = 0; i < 4; i += 2) {
		several_lose(&several, i == 0 ? 1 : 0, i == 0 ? MESSAGE_FORWARD : MESSAGE_RESULT, i == 0 ? 1 : 2);
		send(1, &first, 0, (struct service_producer){id, 0, i});
		several_settle(&several);
		send(1, &second, 0, (struct service_producer){id, 0, i + 1});
		several_answer(&several, &second);
		member_expect_done(&first, i);
		member_expect_done(&second, i + 1);
	}
}

static void a_deposed_leader_refuses_nothing_by_its_stale_table(void **state)
{
	struct sent sent;
	several_found(&several, 3);
	const uint64_t id = new_producer(0);
	several_isolate(&several, 0, true);
	send(0, &sent, 0, (struct service_producer){id, 0, 1});
	several_pass(&several, 4000);
	member_expect_pending(&sent);
	assert_int_equal(produce(1, 0, id, 0, 0), 0);
	several_isolate(&several, 0, false);
	several_answer(&several, &sent);
	member_expect_done(&sent, 1);
}

static void a_batch_that_may_be_appended_is_not_called_refused(void **state)
{
	struct sent sent;
	several_found(&several, 3);
	const uint64_t id = new_producer(1);
	several.cut[0][1] = true;
	send(1, &sent, 0, (struct service_producer){id, 0, 0});
	several_settle(&several);
	assert_int_equal(produce(0, 0, id, 1, 0), 1);
	several.cut[0][1] = false;
	assert_int_equal(several_answer(&several, &sent), -ETIMEDOUT);
}

static void a_producer_goes_on_in_a_log_that_replaces_its_own(void **state)
{
	several_found(&several, 1);
	const uint64_t id = new_producer(0);
	const uint32_t log = many_create(0, "a");
	assert_int_equal(produce(0, log, id, 0, 0), 0);
	assert_true(MANY(0, TRIM, .log = log, .offset = 1) >= 0 && MANY(0, REMOVE_LOG, .log = log) >= 0);
	assert_int_equal(several_cluster(&several, 0)->machine.producers.count, 0);
	const uint32_t again = many_create(0, "a");
	assert_int_equal(produce(0, again, id, 0, 2), -ENOKEY);
	assert_int_equal(resume(0, again, id, 1), 0);
	assert_int_equal(produce(0, again, id, 0, 2), 1);
}

static void the_table_comes_with_a_base_and_outlasts_restarts(void **state)
{
	several_found(&several, 3);
	const uint64_t id = new_producer(0);
	several_kill(&several, 2);
	assert_int_equal(produce(0, 0, id, 0, 0), 0);
	several_fill(&several, 0, 20, 9000);
	assert_int_equal(several_trim(&several, 0, 21), 0);
	several_pass(&several, 3000);
	several_open(&several, 2);
	several_agree(&several);
	assert_true(several.nodes[2].received[MESSAGE_INSTALL] > 0);
	several_kill(&several, 2);
	several_open(&several, 2);
	several_agree(&several);
	several_elect(&several, 2);
	assert_int_equal(produce(2, 0, id, 0, 0), 0);
	assert_int_equal(produce(2, 0, id, 0, 1), 21);
}

static void no_id_is_issued_again_after_a_recovery_that_loses_it(void **state)
{
	struct cluster_recovery *recovery;
	several_found(&several, 3);
	new_producer(0);
	several_agree(&several);
	several_pass(&several, CLUSTER_IDLE_MS);
	several_kill(&several, 2);
	const uint64_t lost = new_producer(0);
	assert_int_equal(produce(0, 0, lost, 0, 0), 0);
	several_pass(&several, 1000);
	several_kill(&several, 0);
	several_kill(&several, 1);
	struct log_disk *disk = memory_disk_door(several_member(&several, 2)->memory);
	assert_int_equal(cluster_recovery_open(&recovery, disk, MEMBER_DATA, NULL), 0);
	assert_int_equal(cluster_recovery_finish(recovery, 1, 77, NULL), 0);
	cluster_recovery_close(recovery);
	several_open(&several, 2);
	assert_int_equal(resume(2, 0, lost, 1), 0);
	assert_true(new_producer(2) > lost);
}

static bool make_old(struct several *all, size_t from, size_t to, struct message *message)
{
	if (from == 2)
		message->level = CATALOG_LEVEL;
	return false;
}

static void producers_need_every_member_to_understand_them(void **state)
{
	several.filter = make_old;
	several_found(&several, 3);
	for (size_t at = 0; at < 2; at++) {
		assert_int_equal(many_command(at, (struct service_command){.kind = SERVICE_NEW_PRODUCER}),
		                 -EPROTONOSUPPORT);
		assert_int_equal(produce(at, 0, 7, 0, 0), -EPROTONOSUPPORT);
	}
	assert_int_equal(catalog_level(&several_cluster(&several, 0)->machine.logs), 1);
	several.filter = NULL;
	several_pass(&several, 1000);
	/* As after a restore: the client has its id from another cluster. */
	assert_int_equal(produce(1, 0, 7, 0, 5), -ENOKEY);
	assert_int_equal(resume(0, 0, 7, 5), 0);
	assert_int_equal(produce(1, 0, 7, 0, 5), 0);
}

static void batches_do_not_overtake_one_that_is_lost(void **state)
{
	static struct sent sent[4];
	several_found_warm(&several, 3);
	const uint64_t id = new_producer(1);
	several_lose(&several, 1, MESSAGE_FORWARD, 1);
	/* They are too large to share a batch, and wait side by side. */
	static const char record[CLUSTER_BATCH_SIZE * 2 / 3];
	for (uint32_t i = 0; i < 4; i++) {
		const struct service_producer producer = {id, 0, i};
		many_send(1, &sent[i], (struct service_target){0, SERVICE_ANYWHERE, .producer = &producer}, record,
		          sizeof record);
	}
	for (uint32_t i = 0; i < 4; i++) {
		several_answer(&several, &sent[i]);
		member_expect_done(&sent[i], 3 + i);
	}
}

static void a_cap_refuses_new_batches_and_still_answers_repeated_ones(void **state)
{
	several_found(&several, 3);
	const uint64_t id = new_producer(1);
	assert_int_equal(produce(1, 0, id, 0, 0), 0);
	several_fill(&several, 0, 1, 2000);
	assert_int_equal(MANY(1, RETAIN, .retain.cap = 2000), 0);
	assert_int_equal(produce(1, 0, id, 0, 1), -EDQUOT);
	assert_int_equal(produce(1, 0, id, 0, 0), 0);
	assert_int_equal(several_trim(&several, 1, 2), 0);
	assert_int_equal(produce(1, 0, id, 0, 1), 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(every_member_gives_the_same_answers_and_only_new_batches_make_entries),
		several_test(each_append_of_a_batch_has_its_own_answer),
		several_test(thousands_of_appends_share_an_entry),
		several_test(batches_keep_their_order_when_their_leader_is_deposed),
		several_test(a_batch_does_not_overtake_one_that_is_lost_on_the_way),
		several_test(a_deposed_leader_refuses_nothing_by_its_stale_table),
		several_test(a_batch_that_may_be_appended_is_not_called_refused),
		several_test(a_producer_goes_on_in_a_log_that_replaces_its_own),
		several_test(the_table_comes_with_a_base_and_outlasts_restarts),
		several_test(no_id_is_issued_again_after_a_recovery_that_loses_it),
		several_test(producers_need_every_member_to_understand_them),
		several_test(batches_do_not_overtake_one_that_is_lost),
		several_test(a_cap_refuses_new_batches_and_still_answers_repeated_ones),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
