/* Points in time as people type them. */
#include "base/error/error.h"
#include "service/readers.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define SECOND UINT64_C(1000000000)
#define NINE (1797584400 * SECOND) /* 2026-12-18T09:00Z */

static void expect(const char *text, uint64_t expected_ns)
{
	struct clog_error err = {0};
	uint64_t time_ns = 1;
	if (service_parse_when(text, strlen(text), NINE, &time_ns, &err) != 0 || time_ns != expected_ns)
		fail_msg("'%s' gives %llu %s", text, (unsigned long long)time_ns, err.text);
}

static void refuse(const char *text, const char *cause)
{
	struct clog_error err = {0};
	uint64_t time_ns;
	if (service_parse_when(text, strlen(text), NINE, &time_ns, &err) != -EINVAL || strstr(err.text, cause) == NULL)
		fail_msg("'%s' gives '%s'", text, err.text);
}

static void an_age_counts_back_from_now(void **state)
{
	expect("now", NINE);
	expect("1h", NINE - 3600 * SECOND);
	expect(" 1.5 days ago\n", NINE - 129600 * SECOND);
	expect("10000000s", NINE - 10000000 * SECOND);
	expect("100y", 0);
}

static void a_date_is_iso_8601(void **state)
{
	expect("2026-12-18T09:00Z", NINE);
	expect("2026-12-18 09:00", NINE);
	expect("2026-12-18t10+01", NINE);
	expect("2026-12-18T03:30:00-05:30", NINE);
	expect("2026-12-18 10:00:00 +0100", NINE);
	expect("2026-12-18 09:00:01.5 UTC", NINE + 3 * SECOND / 2);
	expect("2026-12-18T09:00:00,0000000079+00:00", NINE + 7);
	expect("20261218T090000Z", NINE);
	expect("2026-12-18", NINE - 32400 * SECOND);
	expect("20261218", NINE - 32400 * SECOND);
	expect("2024-02-29", 1709164800 * SECOND);
	expect("1969-12-31", 0);
}

static void a_number_is_seconds_since_1970(void **state)
{
	expect("0", 0);
	expect("1797584400", NINE);
	expect("@1797584400.25", NINE + SECOND / 4);
	expect("@20261218", 20261218 * SECOND);
}

static void a_refusal_names_the_cause(void **state)
{
	struct clog_error err = {0};
	uint64_t time_ns;
	char zeros[SERVICE_WHEN_SIZE_MAX + 2] = "";
	refuse("", "an age such as");
	refuse("@", "an age such as");
	refuse("09:00", "an age such as");
	refuse("yesterday", "an age such as");
	refuse("1x", "not a unit");
	refuse("18-12-2026", "YYYY-MM-DD");
	refuse("2026-02-29", "no such day");
	refuse("2026-13-01", "no such day");
	refuse("2026-12-18T24:01", "no such time");
	refuse("2026-12-18T09:00 CET", "zone");
	refuse("2026-12-18T09:00+25", "zone");
	refuse("2026-12-18-09", "zone");
	refuse("9999-01-01", "too far");
	refuse("179758440000000000000000", "too far");
	refuse(memset(zeros, '0', SERVICE_WHEN_SIZE_MAX + 1), "an age such as");
	expect(zeros + 1, 0);
	assert_int_equal(service_parse_when("1h\0x", 4, NINE, &time_ns, &err), -EINVAL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_age_counts_back_from_now),
		cmocka_unit_test(a_date_is_iso_8601),
		cmocka_unit_test(a_number_is_seconds_since_1970),
		cmocka_unit_test(a_refusal_names_the_cause),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
