#include "net/http/admin/http_samples.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

/* A service of which only the logs exist, and a ring over it. */
struct fixture {
	struct service service; /* first */
	struct service_log logs[SERVICE_LOG_SLOTS];
	struct http_samples samples;
	struct http_reading reading;
};

static bool log_at(struct service *service, uint32_t slot, struct service_log *log)
{
	*log = ((struct fixture *)service)->logs[slot];
	return slot == 0 || log->id != 0;
}

/* Takes a reading after so much time, and gives the newest sample. */
static const struct http_sample *pass(struct fixture *f, uint64_t time_ms)
{
	const struct http_sample *newest = NULL;
	f->reading.time_ms += time_ms;
	http_samples_take(&f->samples, &f->service, &f->reading);
	for (size_t i = 0; http_samples_at(&f->samples, i) != NULL; i++)
		newest = http_samples_at(&f->samples, i);
	return newest;
}

static int set_up(void **state)
{
	static const struct service_ops ops = {.log_at = log_at};
	struct fixture *f = *state = calloc(1, sizeof *f);
	assert_non_null(f);
	f->service.ops = &ops;
	f->reading = (struct http_reading){.current = true, .appends = observe_append_durations()};
	f->logs[0].next_offset = 1000;
	f->logs[7] = (struct service_log){.id = 7, .next_offset = 500};
	assert_null(pass(f, 86400000));
	return 0;
}

static int tear_down(void **state)
{
	http_samples_finish(&((struct fixture *)*state)->samples);
	free(*state);
	return 0;
}

static void a_sample_counts_only_new_records(void **state)
{
	struct fixture *f = *state;
	f->logs[0].next_offset += 3;
	f->logs[7].first_offset = f->logs[7].next_offset += 4;
	const struct http_sample *sample = pass(f, HTTP_SAMPLE_MS);
	assert_true(sample->counted);
	assert_int_equal(sample->end_ms - sample->begin_ms, HTTP_SAMPLE_MS);
	assert_int_equal(sample->records, 7);
	assert_int_equal(http_samples_records(sample, 7), 4);
	assert_int_equal(http_samples_records(sample, 8), 0);
	assert_null(pass(f, HTTP_SAMPLE_MS)->growths);
}

static void logs_that_go_or_start_again_take_nothing_away(void **state)
{
	struct fixture *f = *state;
	f->logs[0].next_offset = 10;
	f->logs[7] = (struct service_log){.id = 7 + SERVICE_LOG_SLOTS, .first_offset = 900, .next_offset = 902};
	const struct http_sample *sample = pass(f, HTTP_SAMPLE_MS);
	assert_int_equal(sample->records, 2);
	assert_int_equal(http_samples_records(sample, 7), 0);
	assert_int_equal(http_samples_records(sample, 7 + SERVICE_LOG_SLOTS), 2);
	f->logs[7].id = 0;
	f->logs[0].next_offset++;
	assert_int_equal(pass(f, HTTP_SAMPLE_MS)->records, 1);
}

static void catching_up_is_not_throughput(void **state)
{
	struct fixture *f = *state;
	for (int stalls = 0; stalls < 2; stalls++) {
		f->reading.current = stalls;
		assert_false(pass(f, stalls ? HTTP_SAMPLE_STALL_MS : HTTP_SAMPLE_MS)->counted);
		f->reading.current = true;
		f->logs[7].next_offset += 1000000;
		assert_false(pass(f, HTTP_SAMPLE_MS)->counted);
		f->logs[7].next_offset++;
		assert_int_equal(pass(f, HTTP_SAMPLE_STALL_MS - 1)->records, 1);
	}
}

static void the_ring_keeps_the_newest_samples_of_all_logs(void **state)
{
	struct fixture *f = *state;
	for (uint32_t round = 1; round <= HTTP_SAMPLES_MAX + 2; round++) {
		for (uint32_t id = 0; id <= SERVICE_LOGS_MAX; id++) {
			f->logs[id].id = id;
			f->logs[id].next_offset += round + id;
		}
		pass(f, HTTP_SAMPLE_MS);
	}
	assert_null(http_samples_at(&f->samples, HTTP_SAMPLES_MAX));
	for (uint32_t i = 0; i < HTTP_SAMPLES_MAX; i++)
		assert_int_equal(http_samples_records(http_samples_at(&f->samples, i), SERVICE_LOGS_MAX - i),
		                 SERVICE_LOGS_MAX + 3);
}

static void latency_comes_from_the_buckets_that_grew(void **state)
{
	struct fixture *f = *state;
	f->reading.appends.counts[OBSERVE_DURATION_BOUNDS] = 1000;
	assert_float_equal(pass(f, HTTP_SAMPLE_MS)->appends.median, 10, 1e-6);
	f->reading.appends.counts[4] += 80; /* 0.5 to 1 ms */
	f->reading.appends.counts[7] += 20; /* 5 to 10 ms */
	const struct http_sample *sample = pass(f, HTTP_SAMPLE_MS);
	assert_float_equal(sample->appends.median, .0008125, 1e-7);
	assert_float_equal(sample->appends.p99, .00975, 1e-7);
	assert_true(sample->syncs.p99 == 0);
	assert_true(pass(f, HTTP_SAMPLE_MS)->appends.median == 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_sample_counts_only_new_records),
		TEST(logs_that_go_or_start_again_take_nothing_away),
		TEST(catching_up_is_not_throughput),
		TEST(the_ring_keeps_the_newest_samples_of_all_logs),
		TEST(latency_comes_from_the_buckets_that_grew),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
