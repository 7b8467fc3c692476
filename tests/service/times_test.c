/* The index of producers' times never skips a record that a search should find, and skips most others. */
#include "service/service.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define RECORDS 2000U
#define LOG 5U

static struct service_times times;

static int tear_down(void **state)
{
	service_times_finish(&times);
	return 0;
}

static void add(uint32_t log, uint64_t offset, uint64_t time_ns)
{
	service_times_add(&times, (struct service_span){offset, offset + 1, time_ns, log, SERVICE_SPAN_SIZE / 10});
}

static void a_search_reads_one_span_of_ordered_records(void **state)
{
	for (uint64_t i = 0; i < RECORDS; i++)
		add(LOG, i, 1000 + i);
	assert_in_range(times.count, RECORDS / 11, RECORDS / 10);
	for (uint64_t i = 0; i < RECORDS; i++)
		assert_in_range(i - service_times_skip(&times, LOG, 0, 1000 + i), 0, 10);
	assert_int_equal(service_times_skip(&times, LOG, 0, UINT64_MAX), RECORDS);
	assert_int_equal(service_times_skip(&times, LOG + 1, 0, UINT64_MAX), 0);
}

static void no_order_of_additions_and_cuts_hides_a_record(void **state)
{
	static uint64_t truth[RECORDS];
	unsigned seed = 41;
	for (uint64_t i = 0; i < RECORDS; i++)
		truth[i] = rand_r(&seed) % 200 == 0 ? 1000U + rand_r(&seed) % 1000U : i / 2;
	for (unsigned step = 0; step < 3000; step++) {
		const uint64_t first = rand_r(&seed) % RECORDS, count = rand_r(&seed) % 60,
			       time_ns = rand_r(&seed) % 2100;
		for (uint64_t i = first; i < first + count && i < RECORDS; i++)
			add(LOG, i, truth[i]);
		if (step % 300 == 0)
			service_times_keep(&times, LOG, first / 4, first);
		for (uint64_t i = 0; i < RECORDS; i++)
			for (const uint64_t end = service_times_skip(&times, LOG, i, time_ns); i < end; i++)
				assert_true(truth[i] < time_ns);
	}
}

static void a_log_replaces_the_one_in_its_slot(void **state)
{
	add(LOG, 0, 1);
	add(LOG + SERVICE_LOG_SLOTS, 1, 1);
	assert_int_equal(service_times_skip(&times, LOG, 0, 2), 0);
	assert_int_equal(service_times_skip(&times, LOG + SERVICE_LOG_SLOTS, 0, 2), 0);
	assert_int_equal(service_times_skip(&times, LOG + SERVICE_LOG_SLOTS, 1, 2), 2);
	assert_int_equal(times.count, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(a_search_reads_one_span_of_ordered_records, tear_down),
		cmocka_unit_test_teardown(no_order_of_additions_and_cuts_hides_a_record, tear_down),
		cmocka_unit_test_teardown(a_log_replaces_the_one_in_its_slot, tear_down),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
