/* Work queues while all members are well. */
#include "tests/cluster/queue/jobs.h"
#include "tests/service/say_ok.h"

#define WAITS(take) assert_int_equal((take)->state, SERVICE_TAKE_WAITING)
#define SECOND_NS 1000000000ull

static unsigned level(size_t at)
{
	struct service_state state;
	service_state(many_service(at), &state);
	return state.level;
}

static uint64_t last_entry(void)
{
	return several_cluster(&several, 0)->machine.entry;
}

static uint64_t now_ms(void)
{
	return cluster_now(several_cluster(&several, 0));
}

static void only_the_first_use_raises_the_level(void **state)
{
	jobs_found(3, 2);
	JOBS_DELIVER(.in_flight = 1);
	assert_int_equal(level(0), 2);
	assert_int_equal(service_take_right(many_service(0)), SERVICE_RIGHT_ADMIN);
	jobs_take(1, 0, 1);
	several_agree(&several);
	assert_int_equal(level(2), 3);
	assert_int_equal(service_take_right(many_service(2)), SERVICE_RIGHT_CONSUME);
}

static bool as_level_2(struct several *all, size_t from, size_t to, struct message *message)
{
	message->level = from == 2 ? 2 : message->level;
	return false;
}

static void an_older_member_keeps_the_level_down(void **state)
{
	struct told told = {.command = {.kind = SERVICE_DELIVERY, .delivery.in_flight = 2}};
	jobs_found(3, 2);
	several.filter = as_level_2;
	several_pass(&several, 1000);
	told.command.log = jobs_log;
	told.command.reader = jobs_reader;
	assert_int_equal(several_command(&several, 1, &told), -EPROTONOSUPPORT);
	assert_int_equal(told.command.value, several.nodes[2].id);
	assert_int_equal(jobs_outcome(jobs_ask(1)), -EPROTONOSUPPORT);
	assert_int_equal(level(0), 2);
	several.filter = NULL;
	several_pass(&several, 1000);
	jobs_take(1, 0, 1);
}

static void a_delivery_is_checked_when_it_is_set(void **state)
{
	jobs_found(3, 2);
#define SET(...) MANY(1, DELIVERY, .log = jobs_log, .reader = jobs_reader, .delivery = {__VA_ARGS__})
	assert_int_equal(SET(.in_flight = SERVICE_IN_FLIGHT_MAX + 1), -EINVAL);
	assert_int_equal(SET(.attempts = 1, .dead_letter = jobs_log), -EINVAL);
	assert_int_equal(SET(.attempts = 1, .dead_letter = 99), -ENOENT);
	assert_int_equal(level(0), 2);
	assert_int_equal(SET(SERVICE_IN_FLIGHT_MAX, 5, jobs_failed, SECOND_NS), 0);
	const struct service_delivery shown = jobs_seen(2).delivery;
	assert_true(shown.in_flight == SERVICE_IN_FLIGHT_MAX && shown.attempts == 5 &&
	            shown.dead_letter == jobs_failed && shown.timeout_ns == SECOND_NS);
	assert_int_equal(MANY(2, REMOVE_LOG, .log = jobs_failed), -EBUSY);
	assert_int_equal(SET(0), 0);
	assert_int_equal(MANY(2, REMOVE_LOG, .log = jobs_failed), 0);
}

static void in_order_a_record_waits_for_the_commit_of_the_one_before(void **state)
{
	jobs_found(3, 3);
	struct service_take *first = jobs_take(1, 0, 1), *second = jobs_ask(2), *third = jobs_ask(0);
	several.stalled[1] = several.stalled[2] = true;
	say_ok(many_service(1), first);
	several_pass(&several, 200);
	assert_int_equal(first->state, SERVICE_TAKE_CONFIRMING);
	WAITS(second);
	several.stalled[1] = several.stalled[2] = false;
	assert_int_equal(jobs_outcome(first), 0);
	jobs_expect(second, 1, 1);
	jobs_end(2, second, SERVICE_TAKE_FAILED);
	WAITS(third);
	jobs_expect(third, 1, 2);
}

static void acknowledgements_share_an_entry_and_hold_nothing_up(void **state)
{
	struct service_take *takes[64];
	jobs_found(3, 130);
	JOBS_DELIVER(.in_flight = 64);
	for (size_t i = 0; i < 64; i++)
		takes[i] = jobs_take(1, i, 1);
	const uint64_t entry = last_entry(), messages = several.nodes[0].received[MESSAGE_TAKES];
	several.stalled[0] = several.stalled[1] = several.stalled[2] = true;
	for (size_t i = 0; i < 64; i++) {
		say_ok(many_service(1), takes[i]);
		takes[i] = jobs_start(1, (struct service_take){0});
	}
	several_settle(&several);
	for (size_t i = 0; i < 64; i++)
		assert_true(takes[i]->state == SERVICE_TAKE_IN_HAND && takes[i]->offset == 64 + i);
	assert_int_equal(last_entry(), entry + 1);
	assert_int_equal(several.nodes[0].received[MESSAGE_TAKES], messages + 1);
	several.stalled[0] = several.stalled[1] = several.stalled[2] = false;
	WAITS(jobs_ask(2));
	assert_int_equal(jobs_seen(2).offset, 64);
}

static void others_pass_a_stuck_record_in_constant_space(void **state)
{
	jobs_found(3, 300);
	JOBS_DELIVER(.in_flight = 2);
	struct service_take *stuck = jobs_take(1, 0, 1);
	for (uint64_t offset = 1; offset < 300; offset++)
		assert_int_equal(jobs_ok(offset % 3, jobs_take(offset % 3, offset, 1)), 0);
	const struct service_reader seen = jobs_seen(2);
	assert_true(seen.offset == 0 && seen.handled == 299);
	assert_int_equal(marks_count(readers_row(&several_cluster(&several, 2)->logs.served.readers, jobs_reader)), 1);
	assert_int_equal(jobs_ok(1, stuck), 0);
	assert_true(jobs_seen(2).offset == 300 && jobs_seen(2).handled == 0);
}

static void a_take_waits_for_an_append_unless_it_is_at_once(void **state)
{
	jobs_found(3, 0);
	assert_int_equal(jobs_outcome(jobs_start(1, (struct service_take){.at_once = true})), -ENODATA);
	struct service_take *gone = jobs_ask(1), *take = jobs_ask(2);
	const uint64_t entry = last_entry();
	several_pass(&several, 30000);
	assert_int_equal(last_entry(), entry);
	jobs_end(1, gone, SERVICE_TAKE_FAILED);
	many_fill(0, jobs_log, 2, 0);
	jobs_expect(take, 0, 1);
	assert_int_equal(jobs_outcome(jobs_start(1, (struct service_take){.at_once = true})), -ENODATA);
	say_ok(many_service(2), take);
	jobs_expect(jobs_start(2, (struct service_take){.at_once = true}), 1, 1);
}

static void the_delay_doubles_up_to_its_limit(void **state)
{
	jobs_found(1, 1);
	jobs_end(0, jobs_take(0, 0, 1), SERVICE_TAKE_UNSEEN);
	struct service_take *take = jobs_take(0, 0, 1);
	for (uint32_t attempt = 2; attempt <= 12; attempt++) {
		const uint64_t since_ms = now_ms(), delay_ms = attempt < 11 ? 100u << (attempt - 2) : 30000;
		jobs_end(0, take, SERVICE_TAKE_FAILED);
		take = jobs_take(0, 0, attempt);
		assert_in_range(now_ms() - since_ms, delay_ms, delay_ms + 2 * CHECK_MS);
	}
}

static void a_record_times_out_unless_its_worker_is_working(void **state)
{
	jobs_found(3, 1);
	JOBS_DELIVER(.timeout_ns = 2 * SECOND_NS);
	struct service_take *slow = jobs_take(1, 0, 1), *next = jobs_ask(2);
	for (int i = 0; i < 5; i++) {
		several_pass(&several, 1500);
		service_take_working(many_service(1), slow);
	}
	WAITS(next);
	jobs_expect(next, 0, 2);
	assert_int_equal(slow->state, SERVICE_TAKE_OVER);
	assert_int_equal(slow->status, -ECANCELED);
}

static void set_aside(uint32_t size)
{
	struct service_read read;
	jobs_found(3, 0);
	many_fill(0, jobs_log, 2, size);
	JOBS_DELIVER(.attempts = 2, .dead_letter = jobs_failed);
	jobs_end(1, jobs_take(1, 0, 1), SERVICE_TAKE_FAILED);
	struct service_take *take = jobs_take(2, 0, 2);
	const uint64_t entry = last_entry();
	jobs_end(2, take, SERVICE_TAKE_FAILED);
	/* The failure, then the copy with its acknowledgement. */
	assert_int_equal(last_entry(), entry + 2);
	assert_int_equal(jobs_seen(1).offset, 1);
	assert_int_equal(many_log(1, jobs_failed).next_offset, 1);
	read = (struct service_read){.kind = SERVICE_RECORD, .log = jobs_log};
	assert_int_equal(many_read(1, &read), 0);
	const uint32_t crc32c = read.record.crc32c;
	read = (struct service_read){.kind = SERVICE_RECORD, .log = jobs_failed};
	assert_int_equal(many_read(1, &read), 0);
	assert_true(read.record.size == size && read.record.crc32c == crc32c);
	jobs_take(1, 1, 1);
	several_kill(&several, 2);
	several_open(&several, 2);
	several_agree(&several);
	several_expect_equal(&several);
}

static void the_largest_record_is_set_aside_in_one_entry(void **state)
{
	set_aside(SERVICE_RECORD_SIZE_MAX);
}

static void an_empty_record_is_set_aside_too(void **state)
{
	set_aside(0);
}

static void a_move_a_trim_and_a_removal_take_records_from_their_workers(void **state)
{
	jobs_found(3, 10);
	JOBS_DELIVER(.in_flight = 4);
	struct service_take *trimmed = jobs_take(1, 0, 1);
	assert_int_equal(jobs_ok(2, jobs_take(2, 1, 1)), 0);
	struct service_take *moved = jobs_take(2, 2, 1);
	assert_int_equal(jobs_ok(2, jobs_take(2, 3, 1)), 0);
	assert_int_equal(MANY(0, TRIM, .log = jobs_log, .offset = 2), 0);
	assert_int_equal(jobs_outcome(trimmed), -ECANCELED);
	struct service_reader seen = jobs_seen(1);
	assert_true(seen.offset == 2 && seen.handled == 1 && seen.skipped == 1);
	assert_int_equal(MANY(0, MOVE_READER, .log = jobs_log, .reader = jobs_reader, .offset = 0), 0);
	assert_int_equal(jobs_ok(2, moved), -ECANCELED);
	seen = jobs_seen(1);
	assert_true(seen.offset == 0 && seen.handled == 0 && seen.skipped == 1);
	JOBS_DELIVER(.in_flight = 2);
	jobs_take(0, 2, 1);
	struct service_take *removed = jobs_take(1, 3, 1), *waiting = jobs_ask(2);
	assert_int_equal(MANY(0, REMOVE_READER, .log = jobs_log, .reader = jobs_reader), 0);
	assert_int_equal(jobs_outcome(removed), -EIDRM);
	assert_int_equal(jobs_outcome(waiting), -EIDRM);
}

static void a_forward_move_keeps_what_workers_have_done_and_have_in_hand(void **state)
{
	jobs_found(3, 7);
	JOBS_DELIVER(.in_flight = 7);
	struct service_take *bad = jobs_take(1, 0, 1);
	assert_int_equal(jobs_ok(2, jobs_take(2, 1, 1)), 0);
	struct service_take *kept = jobs_take(2, 2, 1);
	assert_int_equal(jobs_ok(2, jobs_take(2, 3, 1)), 0);
	jobs_end(2, jobs_take(2, 4, 1), SERVICE_TAKE_FAILED);
	assert_int_equal(MANY(1, MOVE_READER, .log = jobs_log, .reader = jobs_reader, .offset = 1), 0);
	assert_int_equal(jobs_outcome(bad), -ECANCELED);
	assert_true(jobs_seen(2).offset == 2 && jobs_seen(2).handled == 1);
	several_pass(&several, 1000);
	jobs_take(0, 4, 2);
	jobs_take(0, 5, 1);
	assert_int_equal(jobs_ok(2, kept), 0);
	assert_int_equal(jobs_seen(1).offset, 4);
	several_kill(&several, 2);
	several_open(&several, 2);
	several_agree(&several);
	several_expect_equal(&several);
}

static void a_forward_move_that_goes_to_the_next_leader_does_not_go_back(void **state)
{
	jobs_found(3, 3);
	JOBS_DELIVER(.in_flight = 2);
	jobs_take(2, 0, 1);
	assert_int_equal(jobs_ok(2, jobs_take(2, 1, 1)), 0);
	struct told move = {
		.command = {.kind = SERVICE_MOVE_READER, .log = jobs_log, .reader = jobs_reader, .offset = 1}};
	several_agree(&several);
	several_lose(&several, 0, MESSAGE_RESULT, 100);
	several_tell(&several, 1, &move);
	several_settle(&several);
	several_kill(&several, 0);
	assert_int_equal(move.answers, 0);
	several_pass(&several, SEVERAL_LONG_MS);
	assert_true(move.answers == 1 && move.command.status == 0);
	assert_int_equal(jobs_seen(1).offset, 2);
}

/* A holder learns of its loss by a place below the log's beginning. */
static void a_trim_leaves_the_place_of_a_reader_without_workers(void **state)
{
	jobs_found(3, 10);
	JOBS_DELIVER(.in_flight = 2);
	assert_int_equal(MANY(0, TRIM, .log = jobs_log, .offset = 3), 0);
	assert_true(jobs_seen(1).offset == 0 && jobs_seen(1).skipped == 3);
	jobs_take(1, 3, 1);
	assert_int_equal(MANY(0, TRIM, .log = jobs_log, .offset = 5), 0);
	assert_true(jobs_seen(1).offset == 5 && jobs_seen(1).skipped == 5);
}

static void changed(struct service_hold *hold, void *arg)
{
}

static void takes_and_holds_have_the_reader_in_turns(void **state)
{
	static struct service_hold one, other;
	uint64_t end;
	jobs_found(3, 10);
	JOBS_DELIVER(.in_flight = 3);
	struct service_take *stuck = jobs_take(1, 0, 1), *busy = jobs_take(1, 1, 1);
	assert_int_equal(jobs_ok(2, jobs_take(2, 2, 1)), 0);
	one = (struct service_hold){.reader = jobs_reader, .token = 1};
	other = (struct service_hold){.reader = jobs_reader, .token = 2};
	assert_int_equal(service_hold(many_service(2), &one, changed, NULL), 0);
	several_pass(&several, 5000);
	struct service_take *late = jobs_ask(0);
	jobs_end(1, stuck, SERVICE_TAKE_FAILED);
	several_pass(&several, 1000);
	assert_false(one.held);
	jobs_end(1, busy, SERVICE_TAKE_UNSEEN);
	several_pass(&several, 1000);
	assert_true(one.held);
	assert_int_equal(service_hold_unhandled(many_service(2), &one, 0, &end), 0);
	assert_int_equal(end, 2);
	assert_int_equal(service_hold_unhandled(many_service(2), &one, 2, &end), 3);
	assert_int_equal(end, UINT64_MAX);
	assert_int_equal(service_hold(many_service(1), &other, changed, NULL), 0);
	service_acknowledge(many_service(2), &one, 2);
	several_pass(&several, 5000);
	WAITS(late);
	service_release(many_service(2), &one, false);
	jobs_expect(late, 3, 1);
	assert_false(other.held);
	assert_int_equal(jobs_ok(0, late), 0);
	several_pass(&several, 1000);
	assert_true(other.held && other.offset == 4);
}

static void a_hold_gets_no_record_that_is_about_to_become_a_dead_letter(void **state)
{
	static struct service_hold hold;
	jobs_found(3, 3);
	JOBS_DELIVER(.in_flight = 2, .attempts = 1, .dead_letter = jobs_failed);
	struct service_take *take = jobs_take(1, 0, 1);
	several_pass(&several, 5000);
	hold = (struct service_hold){.reader = jobs_reader, .token = 1};
	memory_disk_set_resident(several_member(&several, 0)->memory, 0, 0);
	several.stalled[0] = true; /* so the leader cannot read the record yet */
	jobs_end(1, take, SERVICE_TAKE_FAILED);
	assert_int_equal(service_hold(many_service(2), &hold, changed, NULL), 0);
	several_pass(&several, 1000);
	several.stalled[0] = false;
	several_pass(&several, 1000);
	assert_true(hold.held);
	assert_int_equal(hold.offset, 1);
	assert_int_equal(many_log(0, jobs_failed).next_offset, 1);
}

static void a_hold_that_waits_for_a_stuck_worker_does_not_stop_the_others(void **state)
{
	static struct service_hold hold;
	jobs_found(3, 3);
	JOBS_DELIVER(.in_flight = 2);
	struct service_take *stuck = jobs_take(1, 0, 1);
	hold = (struct service_hold){.reader = jobs_reader, .token = 1};
	assert_int_equal(service_hold(many_service(2), &hold, changed, NULL), 0);
	several_pass(&several, 2000);
	struct service_take *take = jobs_ask(0);
	several_pass(&several, 5000);
	WAITS(take);
	jobs_expect(take, 1, 1);
	assert_true(jobs_ok(0, take) == 0 && !hold.held);
	assert_int_equal(jobs_ok(1, stuck), 0);
	several_pass(&several, 1000);
	assert_true(hold.held && hold.offset == 2);
}

static void a_waiting_take_notices_a_move_and_a_removal(void **state)
{
	jobs_found(3, 1);
	assert_int_equal(jobs_ok(1, jobs_take(1, 0, 1)), 0);
	struct service_take *take = jobs_ask(1);
	several_pass(&several, 1000);
	assert_int_equal(MANY(2, MOVE_READER, .log = jobs_log, .reader = jobs_reader), 0);
	jobs_expect(take, 0, 1);
	assert_int_equal(jobs_ok(1, take), 0);
	take = jobs_ask(1);
	assert_int_equal(MANY(2, TRIM, .log = jobs_log, .offset = 1), 0);
	assert_int_equal(MANY(2, REMOVE_LOG, .log = jobs_log), 0);
	assert_int_equal(jobs_outcome(take), -EIDRM);
}

static void every_member_lists_who_has_which_record(void **state)
{
	static struct service_holder rows[SERVICE_HOLDERS_MAX];
	jobs_found(3, 3);
	assert_int_equal(MANY(1, FIND_HOLDERS, .log = jobs_log, .reader = jobs_reader, .holders = rows), 0);
	JOBS_DELIVER(.in_flight = 3);
	jobs_end(2, jobs_take(2, 0, 1), SERVICE_TAKE_FAILED);
	jobs_take(1, 1, 1);
	several_pass(&several, 500);
	jobs_take(0, 0, 2);
	for (size_t at = 0; at < 3; at++) {
		memset(rows, 0, sizeof rows);
		assert_int_equal(MANY(at, FIND_HOLDERS, .log = jobs_log, .reader = jobs_reader, .holders = rows), 2);
		for (uint32_t i = 0; i < 2; i++) {
			assert_true(!rows[i].whole && rows[i].offset == i && rows[i].attempt == 2 - i);
			assert_true(rows[i].member == several.nodes[i].id && rows[i].worker.pid == 77);
			assert_string_equal(rows[i].worker.name, "user:ann");
		}
		assert_true(rows[0].since_ns > rows[1].since_ns);
	}
}

static void a_member_has_a_limit_of_takes(void **state)
{
	struct service_take more = {.token = UINT64_MAX};
	jobs_found(3, 1);
	more.reader = jobs_reader;
	struct service_take *first = jobs_take(1, 0, 1);
	for (uint32_t i = 1; i < SERVICE_TAKES_MAX; i++)
		jobs_start(1, (struct service_take){0});
	assert_int_equal(service_take(many_service(1), &more, NULL, NULL), -EAGAIN);
	assert_int_equal(jobs_ok(1, first), 0);
	WAITS(jobs_ask(1));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(only_the_first_use_raises_the_level),
		several_test(an_older_member_keeps_the_level_down),
		several_test(a_delivery_is_checked_when_it_is_set),
		several_test(in_order_a_record_waits_for_the_commit_of_the_one_before),
		several_test(acknowledgements_share_an_entry_and_hold_nothing_up),
		several_test(others_pass_a_stuck_record_in_constant_space),
		several_test(a_take_waits_for_an_append_unless_it_is_at_once),
		several_test(the_delay_doubles_up_to_its_limit),
		several_test(a_record_times_out_unless_its_worker_is_working),
		several_test(the_largest_record_is_set_aside_in_one_entry),
		several_test(an_empty_record_is_set_aside_too),
		several_test(a_move_a_trim_and_a_removal_take_records_from_their_workers),
		several_test(a_forward_move_keeps_what_workers_have_done_and_have_in_hand),
		several_test(a_forward_move_that_goes_to_the_next_leader_does_not_go_back),
		several_test(a_trim_leaves_the_place_of_a_reader_without_workers),
		several_test(takes_and_holds_have_the_reader_in_turns),
		several_test(a_hold_gets_no_record_that_is_about_to_become_a_dead_letter),
		several_test(a_hold_that_waits_for_a_stuck_worker_does_not_stop_the_others),
		several_test(a_waiting_take_notices_a_move_and_a_removal),
		several_test(every_member_lists_who_has_which_record),
		several_test(a_member_has_a_limit_of_takes),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
