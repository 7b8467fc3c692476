/* Points in time as people type them. */
#include "base/error/error.h"
#include "service/readers/readers.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#define SECOND UINT64_C(1000000000)
#define HOUR (3600 * SECOND)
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
	expect("-1h 30min", NINE - 5400 * SECOND);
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
	expect("1797584400250", NINE + SECOND / 4);
	expect("1797584400000001", NINE + 1000);
	expect("1797584400000000001", NINE + 1);
}

static void set_zone(const char *zone)
{
	setenv("TZ", zone, 1);
	tzset();
}

static void days_and_times_of_day_are_local(void **state)
{
	set_zone("CET-1CEST,M3.5.0,M10.5.0/3");
	expect("today", NINE - 10 * HOUR);
	expect("Yesterday", NINE - 34 * HOUR);
	expect("today UTC", NINE - 9 * HOUR);
	expect("10:00", NINE);
	expect("9:00:01.5 Z", NINE + 3 * SECOND / 2);
	expect("yesterday 12:00 am", NINE - 34 * HOUR);
	expect("tomorrow 12:00 PM CET", NINE + 26 * HOUR);
	expect("2026-12-18 09:00", NINE); /* as ever */
	set_zone("HST10");
	expect("today", NINE - 23 * HOUR);
	set_zone("UTC0");
}

static void the_output_of_date_is_a_time(void **state)
{
	const uint64_t change_ns = 1792890000 * SECOND; /* 2026-10-25T01:00Z, when the clocks go back */
	set_zone("CET-1CEST,M3.5.0,M10.5.0/3");
	expect("Fri Dec 18 09:00:00 UTC 2026\n", NINE);
	expect("Fri Dec  4 10:00:00 AM CET 2026", NINE - 14 * 24 * HOUR);
	expect("Fri 18 Dec 10:00:00 CET 2026", NINE);
	expect("Friday 18 December 2026 10:00:00 PM CET", NINE + 12 * HOUR);
	expect("Fri, 18 Dec 2026 04:00:00 -0500", NINE);
	expect("Fri Dec 18 12:00:00 +03 2026", NINE);
	expect("Fri Dec 18 10:00:00 2026", NINE);
	expect("Fri 2026-12-18 10:00:00 CET", NINE);
	expect("Sun Oct 25 02:30:00 CEST 2026", change_ns - HOUR / 2);
	expect("Sun Oct 25 02:30:00 CET 2026", change_ns + HOUR / 2);
	set_zone("UTC0");
}

static void a_refusal_names_the_cause(void **state)
{
	struct clog_error err = {0};
	uint64_t time_ns;
	char zeros[SERVICE_WHEN_SIZE_MAX + 2] = "";
	refuse("", "expected an age");
	refuse("@", "expected an age");
	refuse("9:0", "expected an age");
	refuse("noon", "expected an age");
	refuse("Fri", "expected an age");
	refuse("Fri Dec 18 09:00:00 UTC", "expected an age");
	refuse("Fri Dec 32 09:00:00 UTC 2026", "date does not exist");
	refuse("Fri Dec 18 09:00:00 IST 2026", "zone");
	refuse("today at nine", "zone");
	refuse("25:00", "time of day is out of range");
	refuse("13:00 PM", "time of day is out of range");
	refuse("1x", "unknown unit");
	refuse("9am", "HH:MM");
	refuse("11 PM", "HH:MM");
	refuse("9.30pm", "HH:MM");
	refuse("tomorrow 9am", "HH:MM");
	refuse("tomorrow morning", "HH:MM");
	refuse("2027-01-02 9:00", "HH:MM");
	refuse("2027-01-02 09:00 pm", "HH:MM");
	refuse("2027/01/02", "YYYY-MM-DD");
	refuse("1/2/27 09:00", "YYYY-MM-DD");
	refuse("02.01.2027", "YYYY-MM-DD");
	refuse("2 Jan 2027", "YYYY-MM-DD");
	refuse("January 2", "YYYY-MM-DD");
	refuse("18-12-2026", "YYYY-MM-DD");
	refuse("2026-02-29", "date does not exist");
	refuse("2026-13-01", "date does not exist");
	refuse("2026-12-18T24:01", "time of day is out of range");
	refuse("2026-12-18T09:00 CET", "zone");
	refuse("2026-12-18T09:00+25", "zone");
	refuse("2026-12-18-09", "zone");
	refuse("9999-01-01", "too far");
	refuse("179758440000000000000000", "too far");
	refuse(memset(zeros, '0', SERVICE_WHEN_SIZE_MAX + 1), "expected an age");
	expect(zeros + 1, 0);
	assert_int_equal(service_parse_when("1h\0x", 4, NINE, &time_ns, &err), -EINVAL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_age_counts_back_from_now),    cmocka_unit_test(a_date_is_iso_8601),
		cmocka_unit_test(a_number_is_seconds_since_1970), cmocka_unit_test(days_and_times_of_day_are_local),
		cmocka_unit_test(the_output_of_date_is_a_time),   cmocka_unit_test(a_refusal_names_the_cause),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
