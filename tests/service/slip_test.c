/* The bytes of a slip. */
#include "service/readers/slip.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define CAUSE_POSITION 28

static unsigned char data[SERVICE_SLIP_SIZE_MAX + 1];

static void a_slip_has_the_documented_bytes(void **state)
{
	static const unsigned char bytes[] = {1, 2, [8] = 3, [15] = 4, 5, [24] = 6, [27] = 7, 1, 'w', 'h', 'y'};
	const struct service_slip slip = {0x201, 3 + (4ULL << 56), 5, 6 + (7U << 24), SERVICE_CAUSE_RETRY, "why?", 3};
	struct service_slip got;
	assert_int_equal(service_slip_encode(&slip, data), sizeof bytes);
	assert_memory_equal(data, bytes, sizeof bytes);
	assert_true(service_slip_decode(&got, bytes, sizeof bytes));
	assert_true(got.offset == slip.offset && got.since_ns == slip.since_ns && got.pause_ns == slip.pause_ns);
	assert_true(got.failures == slip.failures && got.cause == slip.cause && got.reason_size == 3);
	assert_ptr_equal(got.reason, bytes + SERVICE_SLIP_SIZE);
}

static void its_size_is_bounded_both_ways(void **state)
{
	struct service_slip slip = {.cause = SERVICE_CAUSE_DUE};
	assert_int_equal(service_slip_encode(&slip, data), SERVICE_SLIP_SIZE);
	for (size_t size = 0; size <= sizeof data; size++)
		assert_int_equal(service_slip_decode(&slip, data, size),
		                 size >= SERVICE_SLIP_SIZE && size < SERVICE_SLIP_SIZE + SERVICE_FAILURE_SIZE);
}

static void causes_keep_their_numbers_and_failures_need_an_attempt(void **state)
{
	static const struct {
		enum service_cause cause;
		const char *name;
	} causes[] = {{SERVICE_CAUSE_FAILURE, "retry"}, {SERVICE_CAUSE_RETRY, "retry"},
	              {SERVICE_CAUSE_FAIL, "retry"},    {SERVICE_CAUSE_RELEASE, "release"},
	              {SERVICE_CAUSE_DUE, "due"},       {SERVICE_CAUSE_DUE_AT, "due"}};
	struct service_slip slip;
	for (uint32_t failures = 0; failures < 2; failures++) {
		service_slip_encode(&(struct service_slip){.failures = failures}, data);
		for (unsigned number = 0; number <= UINT8_MAX; number++) {
			data[CAUSE_POSITION] = (unsigned char)number;
			assert_int_equal(service_slip_decode(&slip, data, SERVICE_SLIP_SIZE),
			                 number < 6 && (failures > 0 || number >= 3));
		}
	}
	for (unsigned number = 0; number < sizeof causes / sizeof causes[0]; number++) {
		assert_int_equal(causes[number].cause, number);
		assert_string_equal(service_cause_name(causes[number].cause), causes[number].name);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_slip_has_the_documented_bytes),
		cmocka_unit_test(its_size_is_bounded_both_ways),
		cmocka_unit_test(causes_keep_their_numbers_and_failures_need_an_attempt),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
