/* The clock moves only by what the tasks say that they cost, so every count here is exact. */
#include "base/turn/turn.h"

#include "base/observe/observe.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include <cmocka.h>

#define US 1000ULL
#define MS 1000000ULL
#define SLICE_NS (TURN_NS / TURN_KINDS)
#define WORKS 3000U

static struct work {
	struct turn_task task; /* first */
	enum turn_kind kind;
	uint64_t cost_ns;
	bool repeats;
	unsigned runs;
} works[WORKS];

static uv_loop_t loop;
static uv_async_t alive; /* or the loop would not run without a task */
static uint64_t now_ns;
static unsigned order[WORKS], order_count;

static uint64_t read_clock(void)
{
	return now_ns;
}

static void do_work(struct turn_task *task)
{
	struct work *const work = (struct work *)task;
	now_ns += work->cost_ns;
	work->runs++;
	if (order_count < WORKS)
		order[order_count++] = (unsigned)(work - works);
	if (work->repeats)
		turn_queue(task, work->kind);
}

static void add(unsigned first, unsigned count, struct work work)
{
	for (unsigned i = first; i < first + count; i++) {
		works[i] = work;
		works[i].task.run = do_work;
		turn_queue(&works[i].task, work.kind);
	}
}

/* Runs the loop once, and returns how long that took. It ends one turn, polls, and begins the next. */
static uint64_t take_turn(void)
{
	const uint64_t begin_ns = now_ns;
	uv_run(&loop, UV_RUN_NOWAIT);
	return now_ns - begin_ns;
}

static int set_up(void **state)
{
	memset(works, 0, sizeof works);
	order_count = 0;
	now_ns = 1000 * MS;
	uv_loop_init(&loop);
	uv_async_init(&loop, &alive, NULL);
	turn_open(&loop);
	turn_use_clock(read_clock);
	take_turn();
	return 0;
}

static int tear_down(void **state)
{
	for (unsigned i = 0; i < WORKS; i++)
		turn_cancel(&works[i].task);
	turn_close();
	uv_close((uv_handle_t *)&alive, NULL);
	uv_run(&loop, UV_RUN_DEFAULT);
	return uv_loop_close(&loop);
}

static uint64_t spent_ns(unsigned first, unsigned count)
{
	uint64_t sum_ns = 0;
	for (unsigned i = first; i < first + count; i++)
		sum_ns += works[i].runs * works[i].cost_ns;
	return sum_ns;
}

static void a_crowd_does_not_lengthen_a_turn(void **state)
{
	for (enum turn_kind kind = 0; kind < TURN_KINDS; kind++)
		add(kind * (WORKS / TURN_KINDS), WORKS / TURN_KINDS, (struct work){.kind = kind, .cost_ns = 100 * US});
	for (unsigned turns = 0; order_count < WORKS; turns++) {
		assert_in_range(take_turn(), 0, turns == 0 ? 2 * TURN_NS : TURN_NS);
		assert_in_range(turns, 0, WORKS);
	}
	for (unsigned i = 0; i < WORKS; i++)
		assert_int_equal(works[i].runs, 1);
}

static void long_tasks_of_several_kinds_get_a_turn_each(void **state)
{
	add(0, 10, (struct work){.kind = TURN_BULK, .cost_ns = 30 * MS});
	add(10, 10, (struct work){.kind = TURN_NEWCOMER, .cost_ns = 30 * MS});
	for (unsigned turns = 0; order_count < 20; turns++) {
		assert_in_range(take_turn(), 0, 30 * MS);
		assert_in_range(turns, 0, 40);
	}
}

static void answers_go_first_and_each_queue_keeps_its_order(void **state)
{
	add(4, 1, (struct work){.kind = TURN_BULK});
	add(2, 2, (struct work){.kind = TURN_REQUEST});
	add(1, 1, (struct work){.kind = TURN_MOUNT});
	add(0, 1, (struct work){.kind = TURN_ANSWER});
	turn_queue(&works[2].task, TURN_ANSWER); /* keeps its place */
	take_turn();
	assert_int_equal(order_count, 5);
	assert_memory_equal(order, ((const unsigned[]){0, 1, 2, 3, 4}), 5 * sizeof *order);
}

/* Not exactly: the other kinds lose the turns that a very long task fills. */
static void kinds_get_equal_time_whatever_their_tasks_cost(void **state)
{
	add(0, 100, (struct work){.kind = TURN_ANSWER, .cost_ns = 20 * MS, .repeats = true});
	add(100, 100, (struct work){.kind = TURN_REQUEST, .cost_ns = 50 * US, .repeats = true});
	add(200, 100, (struct work){.kind = TURN_BULK, .cost_ns = 300 * US, .repeats = true});
	while (spent_ns(0, 100) < 2000 * MS)
		take_turn();
	assert_in_range(spent_ns(100, 100), 1700 * MS, 2300 * MS);
	assert_in_range(spent_ns(200, 100), 1700 * MS, 2300 * MS);
}

static void the_loop_polls_after_each_task_of_a_lone_reader_and_no_more(void **state)
{
	add(0, 2, (struct work){.kind = TURN_BULK, .cost_ns = 10 * TURN_GLANCE_NS, .repeats = true});
	for (unsigned turns = 1; turns <= 100; turns++) {
		take_turn();
		assert_int_equal(order_count, turns);
	}
}

static void a_task_that_queues_itself_does_not_spin(void **state)
{
	add(0, 1, (struct work){.kind = TURN_REQUEST, .repeats = true});
	take_turn();
	assert_in_range(works[0].runs, 1, 2); /* before and after the poll */
}

static void the_background_yields_after_a_shift_while_syncs_follow_each_other(void **state)
{
	add(0, 1, (struct work){.kind = TURN_BULK, .cost_ns = MS, .repeats = true});
	while (spent_ns(0, 1) < TURN_SHIFT_NS) {
		turn_note_sync();
		assert_int_equal(take_turn(), MS);
	}
	for (unsigned i = 0; i < 3; i++) {
		turn_note_sync();
		now_ns += TURN_YIELD_NS - 1;
		assert_int_equal(take_turn() + take_turn(), 0);
	}
	add(1, 1, (struct work){.kind = TURN_REQUEST});
	assert_int_equal(take_turn(), 0);
	assert_int_equal(works[1].runs, 1);
	now_ns++;
	assert_int_equal(take_turn(), MS);
}

/* The percentage of the time that a reader gets, while syncs of that length begin every period_ns. */
static uint64_t share_beside_syncs(uint64_t sync_ns, uint64_t period_ns)
{
	const uint64_t begin_ns = now_ns, before_ns = spent_ns(0, 1);
	for (uint64_t next_ns = now_ns, end_ns = UINT64_MAX; now_ns < begin_ns + 100 * MS;) {
		if (now_ns >= end_ns) {
			turn_note_sync();
			end_ns = UINT64_MAX;
		}
		if (now_ns >= next_ns) {
			turn_note_sync();
			end_ns = now_ns + sync_ns;
			next_ns = now_ns + period_ns;
		}
		if (take_turn() == 0)
			now_ns += 50 * US;
	}
	return (spent_ns(0, 1) - before_ns) / MS;
}

static void a_loop_with_time_to_spare_serves_its_readers(void **state)
{
	add(0, 1, (struct work){.kind = TURN_BULK, .cost_ns = 300 * US, .repeats = true});
	assert_in_range(share_beside_syncs(100 * US, 3 * MS), 90, 100); /* a steady writer */
	assert_in_range(share_beside_syncs(5 * MS, 5 * MS), 90, 100);   /* a slow disk that is always busy */
	assert_in_range(share_beside_syncs(200 * US, 200 * US), 64, 75); /* a fast one */
}

static void long_bulk_tasks_beside_appends_leave_time_for_newcomers(void **state)
{
	add(0, 1, (struct work){.kind = TURN_BULK, .cost_ns = TURN_NS, .repeats = true});
	add(1, 100, (struct work){.kind = TURN_NEWCOMER, .cost_ns = MS});
	while (works[0].runs < 4) {
		turn_note_sync();
		take_turn();
		now_ns += TURN_YIELD_NS;
	}
	assert_in_range(spent_ns(1, 100), 2ULL * TURN_NS, 4ULL * TURN_NS);
}

static void the_newest_newcomer_goes_next_and_the_oldest_get_their_part(void **state)
{
	add(0, 100, (struct work){.kind = TURN_NEWCOMER, .cost_ns = MS});
	while (order_count < 9)
		take_turn();
	assert_memory_equal(order, ((const unsigned[]){99, 0, 98, 97, 96, 1, 95, 94, 93}), 9 * sizeof *order);
}

static void newcomers_that_have_hung_up_do_not_use_up_the_part_of_the_oldest(void **state)
{
	add(0, 30, (struct work){.kind = TURN_NEWCOMER, .cost_ns = 10 * US});
	add(30, 70, (struct work){.kind = TURN_NEWCOMER, .cost_ns = MS});
	while (works[30].runs == 0)
		take_turn();
	assert_int_equal(order_count, 1 + 30 + 1);
}

static void run_inner(struct turn_task *task)
{
	works[1] = works[2] = (struct work){.task.run = do_work, .cost_ns = 2 * SLICE_NS};
	assert_true(turn_has_time());
	assert_true(turn_run(&works[1].task, TURN_BULK));
	assert_false(turn_has_time());
	assert_false(turn_run(&works[2].task, TURN_BULK));
}

static void use_slice(struct turn_task *task)
{
	now_ns += SLICE_NS - 1;
	assert_true(turn_has_time());
	now_ns++;
	assert_false(turn_has_time());
}

static void a_task_within_another_is_charged_to_its_own_kind(void **state)
{
	works[0].task.run = run_inner;
	assert_true(turn_run(&works[0].task, TURN_MOUNT));
	assert_true(turn_has_time());
	works[0].task.run = use_slice;
	assert_true(turn_run(&works[0].task, TURN_MOUNT));
	assert_true(works[2].task.queued);
	take_turn();
	take_turn();
	assert_int_equal(works[2].runs, 1);
}

static void a_cancelled_task_does_not_run(void **state)
{
	add(0, 3, (struct work){.kind = TURN_REQUEST});
	turn_cancel(&works[1].task);
	take_turn();
	assert_int_equal(order_count, 2);
	assert_int_equal(works[1].runs, 0);
}

static void long_turns_are_counted_and_one_is_logged(void **state)
{
	char *events = NULL, *page = NULL;
	size_t size;
	FILE *const stream = open_memstream(&events, &size);
	observe_output(stream, OBSERVE_INFO);
	add(0, 1, (struct work){.kind = TURN_BULK, .cost_ns = TURN_LONG_NS - 1});
	add(1, 2, (struct work){.kind = TURN_BULK, .cost_ns = 70 * MS});
	while (order_count < 3)
		take_turn();
	now_ns += 10000 * MS; /* outside of tasks */
	take_turn();
	observe_output(stderr, OBSERVE_INFO);
	assert_int_equal(fclose(stream), 0);
	assert_non_null(strstr(events, "level=warning event=long_turn took_ms=70 cause=bulk waiting=1\n"));
	assert_null(strstr(events, "cause=bulk waiting=0"));
	assert_non_null(strstr(events, "event=long_turn took_ms=10000 cause=other waiting=0\n"));
	assert_int_equal(observe_render(NULL, 0, &page, &size), 0);
	assert_non_null(strstr(page, "\nclog_long_turns_total 3\n"));
	free(page);
	free(events);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(long_turns_are_counted_and_one_is_logged),
		TEST(a_crowd_does_not_lengthen_a_turn),
		TEST(long_tasks_of_several_kinds_get_a_turn_each),
		TEST(answers_go_first_and_each_queue_keeps_its_order),
		TEST(kinds_get_equal_time_whatever_their_tasks_cost),
		TEST(the_loop_polls_after_each_task_of_a_lone_reader_and_no_more),
		TEST(a_task_that_queues_itself_does_not_spin),
		TEST(the_background_yields_after_a_shift_while_syncs_follow_each_other),
		TEST(a_loop_with_time_to_spare_serves_its_readers),
		TEST(long_bulk_tasks_beside_appends_leave_time_for_newcomers),
		TEST(the_newest_newcomer_goes_next_and_the_oldest_get_their_part),
		TEST(newcomers_that_have_hung_up_do_not_use_up_the_part_of_the_oldest),
		TEST(a_task_within_another_is_charged_to_its_own_kind),
		TEST(a_cancelled_task_does_not_run),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
