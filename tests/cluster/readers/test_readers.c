/* Named readers, whole parts, and finding a time. */
#include "tests/cluster/many.h"
#include "tests/disk/dice.h"

static uint32_t orders, billing;

static void found(size_t count)
{
	several_found(&several, count);
	orders = many_create(0, "orders");
	many_fill(0, orders, 20, 100);
	billing = (uint32_t)MANY(0, CREATE_READER, .log = orders, .name = "billing");
	several_agree(&several);
}

static void changed(struct service_hold *hold, void *arg)
{
}

static void ask(size_t at, struct service_hold *hold, uint64_t token)
{
	*hold = (struct service_hold){.reader = billing, .token = token};
	assert_int_equal(service_hold(many_service(at), hold, changed, NULL), 0);
	several_pass(&several, 200);
}

static void acknowledge(size_t at, struct service_hold *hold, uint64_t offset)
{
	service_acknowledge(many_service(at), hold, offset);
	several_pass(&several, 200);
}

static uint64_t place(size_t at)
{
	struct service_reader reader;
	assert_true(MANY(at, FIND_READERS, .log = orders) >= 0);
	assert_int_equal(service_reader_find(many_service(at), orders, "billing", &reader), 0);
	return reader.offset;
}

static struct service_reader reader_at(size_t at, uint32_t id)
{
	struct service_reader reader;
	assert_int_equal(service_reader(many_service(at), id, &reader), 0);
	return reader;
}

/* They stay until the members are closed. */
static struct service_hold one, other;

static void one_holds_and_the_next_goes_on_where_it_ended(void **state)
{
	found(3);
	ask(1, &one, 1);
	ask(2, &other, 2);
	const uint64_t entry = several_cluster(&several, 0)->machine.entry;
	several_pass(&several, 20000);
	assert_true(one.held && !other.held);
	assert_int_equal(several_cluster(&several, 0)->machine.entry, entry);
	acknowledge(2, &other, 15);
	service_acknowledge(many_service(1), &one, 7);
	service_release(many_service(1), &one, false);
	several_pass(&several, 200);
	assert_true(other.held);
	assert_int_equal(other.offset, 7);
	assert_int_equal(place(0), 7);
}

static void cut_off(size_t at)
{
	found(3);
	ask(at, &one, 1);
	ask(2, &other, 2);
	acknowledge(at, &one, 5);
	several_isolate(&several, at, true);
	service_acknowledge(many_service(at), &one, 9);
	for (int i = 0; i < 300; i++) {
		several_pass(&several, 20);
		assert_false(one.held && other.held);
	}
	assert_true(other.held);
	several_isolate(&several, at, false);
	several_pass(&several, 3000);
	assert_true(other.held && !one.held);
	assert_int_equal(place(at), 5);
}

static void a_follower_that_is_cut_off_stops_before_another_begins(void **state)
{
	cut_off(1);
}

static void a_leader_that_is_cut_off_stops_before_another_begins(void **state)
{
	cut_off(0);
}

static void a_leader_that_wakes_from_a_pause_renews_no_lease_by_itself(void **state)
{
	found(3);
	ask(0, &one, 1);
	several_isolate(&several, 0, true);
	several_member(&several, 0)->host.now_ms += 10000;
	for (int i = 0; i < 100; i++) {
		several_pass(&several, 20);
		service_hold_check(many_service(0), &one);
		assert_false(one.held);
	}
	several_isolate(&several, 0, false);
	several_pass(&several, 2000);
	assert_true(one.held);
}

static void the_holder_stays_over_a_change_of_leader_and_of_its_member(void **state)
{
	found(3);
	ask(1, &one, 1);
	ask(2, &other, 2);
	const uint64_t grant = one.grant;
	several_kill(&several, 0);
	acknowledge(1, &one, 3);
	several_pass(&several, 8000);
	service_release(many_service(1), &one, true);
	several_pass(&several, 1000);
	ask(2, &one, 1);
	assert_true(one.held && !other.held);
	assert_int_equal(one.grant, grant);
	assert_int_equal(one.offset, 3);
}

/* A process at each member. Its records are all handled in the order of their offsets, and none is skipped. */
static struct worker {
	struct service_hold hold;
	uint64_t grant, next;
} workers[3];

static void work(size_t at, uint64_t *handled)
{
	struct worker *worker = &workers[at];
	if (worker->hold.state == NULL)
		service_hold(many_service(at), &worker->hold, changed, NULL);
	if (!worker->hold.held)
		return;
	if (worker->grant != worker->hold.grant)
		worker->next = worker->hold.offset;
	worker->grant = worker->hold.grant;
	assert_true(worker->next <= *handled);
	if (worker->next < many_log(at, orders).next_offset)
		*handled += worker->next++ == *handled;
	service_acknowledge(many_service(at), &worker->hold, worker->next);
}

static void under_random_faults_one_holds_at_a_time_and_no_record_is_skipped(void **state)
{
	struct dice dice;
	uint64_t handled = 0, tokens = 0;
	dice_init(&dice, dice_seed("readers"));
	found(3);
	many_fill(0, orders, 1980, 1);
	for (size_t i = 0; i < 3; i++)
		workers[i] = (struct worker){{billing, ++tokens}};
	for (unsigned step = 0; handled < 2000; step++) {
		const size_t at = dice_below(&dice, 3), other_end = dice_below(&dice, 3);
		assert_true(step < 100000);
		if (dice_once_in(&dice, 20))
			several.cut[at][other_end] = several.cut[other_end][at] = dice_once_in(&dice, 3);
		if (dice_once_in(&dice, 50)) {
			if (workers[at].hold.state != NULL && dice_once_in(&dice, 2)) {
				service_release(many_service(at), &workers[at].hold, false);
			} else {
				several_kill(&several, at);
				several_open(&several, at);
			}
			workers[at] = (struct worker){{billing, ++tokens}};
		}
		for (size_t i = 0; i < 3; i++)
			work(i, &handled);
		assert_true(workers[0].hold.held + workers[1].hold.held + workers[2].hold.held <= 1);
		several_pass(&several, 50);
	}
}

static void a_place_that_is_set_is_not_undone_by_an_earlier_acknowledgement(void **state)
{
	found(3);
	ask(1, &one, 1);
	const uint64_t grant = one.grant;
	several_lose(&several, 1, MESSAGE_CONTROL, 1);
	acknowledge(1, &one, 12);
	assert_int_equal(MANY(2, MOVE_READER, .log = orders, .reader = billing, .offset = 21), -EINVAL);
	assert_int_equal(MANY(2, MOVE_READER, .log = orders, .reader = billing, .offset = 2), 0);
	several_pass(&several, 2000);
	assert_true(one.held && one.grant != grant);
	assert_int_equal(one.offset, 2);
	acknowledge(1, &one, 1000);
	many_fill(0, orders, 5, 100);
	several_pass(&several, 2000);
	assert_int_equal(place(0), 20);
}

static void a_member_that_stops_commits_what_was_acknowledged(void **state)
{
	found(1);
	ask(0, &one, 1);
	service_acknowledge(many_service(0), &one, 4);
	several_close(&several, 0);
	assert_int_equal(one.status, -ESHUTDOWN);
	several_open(&several, 0);
	assert_int_equal(place(0), 4);
}

static void readers_belong_to_their_log_and_go_with_it(void **state)
{
	struct service_reader reader;
	found(3);
	assert_int_equal(MANY(1, CREATE_READER, .log = orders, .name = "billing"), -EEXIST);
	assert_int_equal(MANY(1, CREATE_READER, .log = orders, .name = "a/b"), -EINVAL);
	assert_int_equal(MANY(1, REMOVE_READER, .log = 0, .reader = billing), -EIDRM);
	const int64_t second = MANY(1, CREATE_READER, .name = "billing");
	ask(1, &one, 1);
	assert_int_equal(MANY(1, TRIM, .log = orders, .offset = 20), 0);
	assert_int_equal(MANY(1, REMOVE_LOG, .log = orders), 0);
	assert_int_equal(one.status, -EIDRM);
	assert_true(service_reader_next(many_service(1), 0, "", &reader));
	assert_int_equal(reader.id, second);
	assert_false(service_reader_next(many_service(1), 0, reader.name, &reader));
}

static void the_places_of_the_most_readers_take_few_entries(void **state)
{
	static struct service_hold holds[SERVICE_HOLDS_MAX + 1];
	char name[16];
	several.options.segment_size = 1u << 20;
	found(1);
	for (unsigned i = 1; i <= SERVICE_READERS_MAX; i++) {
		snprintf(name, sizeof name, "r%05u", i);
		assert_int_equal(MANY(0, CREATE_READER, .log = orders, .name = name),
		                 i < SERVICE_READERS_MAX ? (int64_t)i + 1 : -EMLINK);
	}
	for (unsigned i = 0; i <= SERVICE_HOLDS_MAX; i++) {
		holds[i] = (struct service_hold){.reader = 1 + i % SERVICE_READERS_MAX, .token = 1 + i};
		assert_int_equal(service_hold(many_service(0), &holds[i], changed, NULL),
		                 i < SERVICE_HOLDS_MAX ? 0 : -EAGAIN);
	}
	several_pass(&several, 200);
	const uint64_t entry = several_cluster(&several, 0)->machine.entry;
	for (unsigned i = 0; i < SERVICE_READERS_MAX; i++)
		service_acknowledge(many_service(0), &holds[i], 6);
	several_settle(&several);
	assert_int_equal(several_cluster(&several, 0)->machine.entry, entry + 10);
	for (unsigned i = 0; i < SERVICE_HOLDS_MAX; i++)
		assert_int_equal(holds[i].held && holds[i].offset == 6, i < SERVICE_READERS_MAX);
	several_close(&several, 0);
	several_open(&several, 0);
	assert_int_equal(place(0), 6);
}

static uint64_t last_entry(void)
{
	return several_cluster(&several, 0)->machine.entry;
}

static void many_busy_readers_commit_together_and_a_lone_one_at_once(void **state)
{
	static struct service_hold holds[500];
	const size_t count = sizeof holds / sizeof holds[0];
	char name[16];
	several.options.segment_size = 1u << 20;
	found(3);
	many_fill(0, orders, 100, 1);
	for (size_t i = 0; i < count; i++) {
		snprintf(name, sizeof name, "r%03zu", i);
		holds[i] = (struct service_hold){(uint32_t)MANY(1, CREATE_READER, .log = orders, .name = name), 1 + i};
		assert_int_equal(service_hold(many_service(1), &holds[i], changed, NULL), 0);
	}
	several_pass(&several, 200);
	const uint64_t entry = last_entry();
	for (uint64_t offset = 1; offset <= 100; offset++) {
		for (size_t i = 0; i < count; i++)
			service_acknowledge(many_service(1), &holds[i], offset);
		several_pass(&several, 50);
	}
	assert_in_range(last_entry() - entry, 3, 6);
	assert_true(holds[0].offset < 100 && holds[1].offset < 100);
	service_commit_place(many_service(1), &holds[0]);
	service_release(many_service(1), &holds[1], false);
	several_settle(&several);
	assert_int_equal(holds[0].offset, 100);
	assert_int_equal(reader_at(1, holds[1].reader).offset, 100);
	assert_true(holds[2].offset < 100);
	several_pass(&several, 2 * HOLD_PAUSE_MAX_MS);
	for (size_t i = 2; i < count; i++)
		assert_true(holds[i].held && holds[i].offset == 100);
	for (uint64_t offset = 101; offset <= 120; offset++) {
		service_acknowledge(many_service(1), &holds[2], offset);
		several_settle(&several);
		assert_int_equal(holds[2].offset, offset);
		several_pass(&several, 20);
	}
}

static void expect_holder(size_t at, size_t member, const char *name, uint32_t pid)
{
	struct service_holder holder;
	assert_true(lease_holder(several_cluster(&several, at), billing, &holder));
	assert_true(holder.whole && holder.since_ns != 0);
	assert_int_equal(holder.offset, 5);
	assert_int_equal(holder.member, several_cluster(&several, member)->identity.id);
	assert_string_equal(holder.worker.name, name);
	assert_int_equal(holder.worker.pid, pid);
}

static void every_leader_knows_who_holds_a_reader(void **state)
{
	static const char longest[] = "123456789012345678901234567890123456789012345678901234567890123";
	found(3);
	assert_false(lease_holder(several_cluster(&several, 0), billing, &(struct service_holder){0}));
	one = (struct service_hold){.reader = billing, .token = 1, .worker = {.pid = 77}};
	other = (struct service_hold){.reader = billing, .token = 2, .worker = {"line\nbreak", 78}};
	memcpy(one.worker.name, longest, sizeof longest);
	assert_int_equal(service_hold(many_service(1), &one, changed, NULL), 0);
	several_pass(&several, 200);
	assert_int_equal(service_hold(many_service(0), &other, changed, NULL), 0);
	acknowledge(1, &one, 5);
	expect_holder(0, 1, longest, 77);
	expect_holder(1, 1, longest, 77);
	assert_int_equal(MANY(0, TRANSFER, .member = several_cluster(&several, 2)->identity.id), 0);
	several_pass(&several, 1500);
	expect_holder(2, 1, longest, 77);
	several_kill(&several, 1);
	several_pass(&several, 5000);
	expect_holder(2, 0, "line?break", 78);
}

static void a_holder_that_keeps_records_too_long_loses_the_reader(void **state)
{
	found(3);
	ask(1, &one, 1);
	ask(2, &other, 2);
	service_hold_busy(many_service(1), &one, true);
	several_pass(&several, 5000);
	service_hold_busy(many_service(1), &one, false);
	assert_int_equal(MANY(0, DELIVERY, .log = orders, .reader = billing, .delivery.timeout_ns = 1000000000), 0);
	several_pass(&several, 5000);
	for (int i = 0; i < 5; i++) {
		service_hold_busy(many_service(1), &one, true);
		several_pass(&several, 900);
		assert_true(one.held);
	}
	acknowledge(1, &one, 3);
	several_pass(&several, 100);
	assert_true(other.held && !one.held);
	acknowledge(1, &one, 9);
	assert_int_equal(other.offset, 3);
	/* The reader is free, but the process still hangs. */
	service_release(many_service(2), &other, false);
	several_pass(&several, 5000);
	assert_false(one.held);
	const uint64_t grant = one.grant;
	service_hold_busy(many_service(1), &one, true);
	several_pass(&several, 5000);
	assert_true(one.held && one.grant != grant);
	assert_int_equal(one.offset, 3);
}

static void expect_skipped(uint64_t count, unsigned level)
{
	struct service_state state;
	several_agree(&several);
	for (size_t at = 0; at < 3; at++) {
		service_state(many_service(at), &state);
		assert_int_equal(state.level, level);
		assert_int_equal(reader_at(at, billing).skipped, count);
	}
}

static void every_member_counts_skipped_records_alike_without_a_new_level(void **state)
{
	found(3);
	ask(0, &one, 1);
	acknowledge(0, &one, 2);
	assert_int_equal(MANY(1, TRIM, .log = orders, .offset = 5), 0);
	assert_int_equal(MANY(1, TRIM, .log = orders, .offset = 5), 0);
	expect_skipped(3, 2);
	/* One member starts from an index, and the other gets a base: both are behind the trims. */
	several_close(&several, 2);
	assert_int_equal(MANY(1, TRIM, .log = orders, .offset = 9), 0);
	acknowledge(0, &one, 12);
	many_fill(0, 0, 60, 4000);
	assert_int_equal(several_trim(&several, 0, 60), 0);
	several_pass(&several, 3000);
	struct log_tail base;
	log_base(several_cluster(&several, 0)->log, &base);
	assert_true(base.entry > 40);
	several_close(&several, 1);
	several_open(&several, 1);
	several_open(&several, 2);
	several_pass(&several, 5000);
	expect_skipped(7, 2);
	assert_int_equal(MANY(1, RETAIN, .log = orders, .retain.time_ns = 1), 0);
	several_pass(&several, 5000);
	expect_skipped(15, 2);
	assert_int_equal(MANY(0, DELIVERY, .log = orders, .reader = billing, .delivery.in_flight = 2), 0);
	expect_skipped(15, 3);
}

static void retention_keeps_what_a_reader_asks_for(void **state)
{
	found(3);
	assert_int_equal(MANY(1, KEEP_READER, .log = orders, .reader = billing, .on = true), 0);
	assert_int_equal(MANY(1, RETAIN, .log = orders, .retain.bytes = 100, .retain.time_ns = 1000000000), 0);
	ask(1, &one, 1);
	acknowledge(1, &one, 8);
	several_pass(&several, 5000);
	assert_int_equal(many_log(2, orders).first_offset, 8);
	many_expect_filled(2, orders);
	assert_int_equal(MANY(1, KEEP_READER, .log = orders, .reader = billing), 0);
	several_pass(&several, 2000);
	assert_int_equal(many_log(2, orders).first_offset, 20);
}

static void trims_stop_where_a_part_begins_if_that_is_asked_for(void **state)
{
	struct service_read read = {.kind = SERVICE_LOCATE, .position = SERVICE_PART_SIZE};
	static const uint64_t trims[][2] = {{15, 0}, {16, 16}, {32, 16}, {34, 33}, {35, 35}};
	several_found(&several, 1);
	many_fill(0, 0, 35, 1000000);
	assert_int_equal(many_read(0, &read), 0);
	assert_int_equal(read.record.offset, 16);
	assert_int_equal(read.record_position, 16000000);
	assert_int_equal(MANY(0, WHOLE_PARTS, .on = true), 0);
	for (size_t i = 0; i < sizeof trims / sizeof trims[0]; i++) {
		assert_int_equal(several_trim(&several, 0, trims[i][0]), 0);
		assert_int_equal(many_log(0, 0).first_offset, trims[i][1]);
		assert_int_equal(many_log(0, 0).stream_begin, trims[i][1] * 1000000);
	}
}

static void expect_seek(uint64_t time_ns, uint64_t offset)
{
	struct service_read read = {.kind = SERVICE_SEEK, .time_ns = time_ns};
	assert_int_equal(many_read(0, &read), 0);
	assert_int_equal(read.record.offset, offset);
	assert_int_equal(read.record_position, offset * 1000);
}

static void a_time_is_found_in_segments_and_in_the_archive(void **state)
{
	uint64_t times[60];
	several_found(&several, 1);
	expect_seek(1, 0);
	for (uint64_t i = 0; i < 60; i++) {
		if (i == 30) {
			orders = many_create(0, "orders");
			MANY(0, RETAIN, .log = orders, .retain.bytes = 1);
		}
		many_fill(0, orders, i >= 30 ? 2 : 0, 4000);
		many_fill(0, 0, 1, 1000);
		times[i] = many_log(0, 0).time_ns;
		several_pass(&several, 200);
		for (uint64_t k = 0; k <= i; k++) {
			expect_seek(times[k], k);
			expect_seek(times[k] + 1, k + 1);
		}
	}
	assert_true(log_archive_first(several_cluster(&several, 0)->log, 0, &(struct log_span){0}));
	assert_int_equal(several_trim(&several, 0, 10), 0);
	expect_seek(0, 10);
}

/* Damages the frame headers of the records that have a bit in `set`, or makes them whole again. */
static void flip_records(unsigned set)
{
	char text[16];
	for (unsigned k = 0; set >> k != 0; k++) {
		snprintf(text, sizeof text, "record %u", k);
		if (set >> k & 1)
			many_rot(0, ".store", text, -48);
	}
}

static void a_search_by_time_goes_around_damage_or_fails(void **state)
{
	enum { COUNT = 8 };
	uint64_t times[COUNT + 1] = {[COUNT] = UINT64_MAX};
	several_found(&several, 1);
	for (unsigned k = 0; k < COUNT; k++) {
		char text[16];
		struct sent sent;
		snprintf(text, sizeof text, "record %u.\n", k);
		many_send_text(0, &sent, 0, text);
		several_pass(&several, 200);
		times[k] = many_log(0, 0).time_ns;
	}
	for (unsigned damaged = 0; damaged < 1U << COUNT; damaged++) {
		const bool is_one_run = (damaged & (damaged + (damaged & -damaged))) == 0;
		flip_records(damaged);
		for (unsigned k = 0; k <= COUNT; k++) {
			struct service_read read = {.kind = SERVICE_SEEK, .time_ns = times[k]};
			const int status = many_read(0, &read);
			const bool touches_border = (damaged << 1 >> k & 3) != 0;
			if (touches_border || (status != 0 && !is_one_run)) {
				assert_int_equal(status, -EIO);
				assert_in_range(read.record_position, 0, 10 * k);
			} else {
				assert_int_equal(status, 0);
				assert_int_equal(read.record.offset, k);
				assert_int_equal(read.record_position, 10 * k);
			}
		}
		expect_seek(0, 0);
		flip_records(damaged);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(one_holds_and_the_next_goes_on_where_it_ended),
		several_test(a_follower_that_is_cut_off_stops_before_another_begins),
		several_test(a_leader_that_is_cut_off_stops_before_another_begins),
		several_test(a_leader_that_wakes_from_a_pause_renews_no_lease_by_itself),
		several_test(the_holder_stays_over_a_change_of_leader_and_of_its_member),
		several_test(under_random_faults_one_holds_at_a_time_and_no_record_is_skipped),
		several_test(a_place_that_is_set_is_not_undone_by_an_earlier_acknowledgement),
		several_test(a_member_that_stops_commits_what_was_acknowledged),
		several_test(readers_belong_to_their_log_and_go_with_it),
		several_test(the_places_of_the_most_readers_take_few_entries),
		several_test(many_busy_readers_commit_together_and_a_lone_one_at_once),
		several_test(every_leader_knows_who_holds_a_reader),
		several_test(a_holder_that_keeps_records_too_long_loses_the_reader),
		several_test(every_member_counts_skipped_records_alike_without_a_new_level),
		several_test(retention_keeps_what_a_reader_asks_for),
		several_test(trims_stop_where_a_part_begins_if_that_is_asked_for),
		several_test(a_time_is_found_in_segments_and_in_the_archive),
		several_test(a_search_by_time_goes_around_damage_or_fails),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
