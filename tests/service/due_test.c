/* Due times as people type them, and as records carry them. */
#include "base/error/error.h"
#include "service/readers/queue.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#define SECOND UINT64_C(1000000000)
#define MINUTE (60 * SECOND)
#define HOUR (60 * MINUTE)
#define NINE (1797584400 * SECOND) /* 2026-12-18T09:00Z */
#define BYTES(text) ((struct service_bytes){text, (uint32_t)strlen(text)})

static void use_zone(const char *zone)
{
	assert_int_equal(setenv("TZ", zone, 1), 0);
	tzset();
}

/* Encodes pairs of a name and a value, up to a NULL name. */
static struct service_bytes encode(const char *const pairs[])
{
	static char encoded[1024];
	struct service_attributes attributes;
	service_attributes_init(&attributes);
	for (; pairs[0] != NULL; pairs += 2)
		service_attributes_add(&attributes, BYTES(pairs[0]),
		                       pairs[1] != NULL ? BYTES(pairs[1]) : (struct service_bytes){0});
	service_attributes_encode(&attributes, encoded);
	return (struct service_bytes){encoded, (uint32_t)service_attributes_size(&attributes)};
}
#define HEADERS(...) encode((const char *const[]){__VA_ARGS__, NULL})

static int read_of(struct service_bytes encoded)
{
	struct service_attributes attributes;
	struct service_due due;
	assert_int_equal(service_attributes_decode(&attributes, encoded), 0);
	return service_due_read(&due, &attributes, NINE, NULL);
}

/* Also checks that a header with its text means the same. */
static void expect(const char *typed, const char *expected)
{
	struct clog_error err = {0};
	struct service_due due, found;
	char text[SERVICE_DUE_SIZE];
	if (service_due_parse(&due, typed, strlen(typed), NINE, &err) != 0)
		fail_msg("'%s' gives '%s'", typed, err.text);
	assert_string_equal(service_due_text(&due, text), expected);
	assert_true(service_due_find(&found, HEADERS("clog.due", text), NINE + 99 * HOUR));
	assert_int_equal(found.absolute, due.absolute);
	assert_int_equal(found.ns, due.ns);
}

static void refuse(const char *typed, const char *cause)
{
	struct clog_error err = {0};
	struct service_due due;
	if (service_due_parse(&due, typed, strlen(typed), NINE, &err) != -EINVAL || strstr(err.text, cause) == NULL)
		fail_msg("'%s' gives '%s'", typed, err.text);
	assert_int_equal(read_of(HEADERS("clog.due", typed)), -EINVAL);
	assert_false(service_due_find(&due, HEADERS("clog.due", typed), NINE));
}

static void a_duration_counts_from_the_append(void **state)
{
	expect("10m", "10m");
	expect(" 1h 30min\r\n", "90m");
	expect("+1.5s", "1500ms");
	expect("In 2 days", "2d");
	expect("86400000ms", "1d");
	expect("100y", "36500d");
}

static void zero_and_ages_are_due_at_once(void **state)
{
	static const char *const texts[] = {"0", "0s", "0\n", "now", "NOW", "-5s", "1h ago"};
	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
		expect(texts[i], "0s");
}

static void a_time_is_written_in_utc(void **state)
{
	use_zone("CET-1");
	expect("2026-12-19T10:00+01:00", "2026-12-19T09:00:00Z");
	expect("2026-12-19 09:00", "2026-12-19T09:00:00Z");
	expect("20261219", "2026-12-19T00:00:00Z");
	expect("20261219T0900", "2026-12-19T09:00:00Z");
	expect("1797584401", "2026-12-18T09:00:01Z");
	expect("1797584400250", "2026-12-18T09:00:00.250000000Z");
	expect("@600", "1970-01-01T00:10:00Z");
	expect("Sat Dec 19 10:00:00 CET 2026", "2026-12-19T09:00:00Z");
	expect("tomorrow", "2026-12-18T23:00:00Z");
	expect("tomorrow 9:00", "2026-12-19T08:00:00Z");
	expect("2554-01-01", "2554-01-01T00:00:00Z");
}

static void a_time_of_day_is_the_next_one(void **state)
{
	use_zone("CET-1");
	expect("10:01", "2026-12-18T09:01:00Z");
	expect("10:00", "2026-12-18T09:00:00Z");
	expect("09:59:01", "2026-12-18T08:59:01Z");
	expect("09:59", "2026-12-19T08:59:00Z");
	expect("8:00 AM UTC", "2026-12-19T08:00:00Z");
	expect("today 09:00", "2026-12-18T08:00:00Z");
	/* The clocks go forward in the night. */
	use_zone("AAA-1BBB,J353/2,J360/2");
	expect("09:00", "2026-12-19T07:00:00Z");
}

static void a_refusal_names_its_cause(void **state)
{
	refuse("", "a duration such as 10m");
	refuse(" \n", "a duration such as 10m");
	refuse("soon", "a duration such as 10m");
	refuse("600", "needs a unit");
	refuse("1.5", "needs a unit");
	refuse("604800000", "needs a unit");
	refuse("+600", "missing unit");
	refuse("10 parsecs", "unknown unit 'parsecs'");
	refuse("1M", "minutes or months");
	refuse("101y", "at most 100y");
	refuse("9999y", "too large");
	refuse("25:00", "time of day is out of range");
	refuse("2026-02-30", "date does not exist");
	refuse("2555-01-01", "too far in the future");
	refuse("09:00 Mars", "invalid time zone");
	refuse("1s                                                                   1ms", "a duration such as 10m");
}

static void a_header_means_the_same_in_every_zone(void **state)
{
	static const char *const zones[] = {"UTC0", "CET-1", "AAA+11", "BBB-14"};
	struct service_due due;
	for (size_t i = 0; i < sizeof zones / sizeof zones[0]; i++) {
		use_zone(zones[i]);
		assert_true(service_due_find(&due, HEADERS("clog.due", "08:00"), NINE));
		assert_int_equal(due.ns, NINE + 23 * HOUR);
		assert_true(service_due_find(&due, HEADERS("clog.due", "tomorrow"), NINE));
		assert_int_equal(due.ns, NINE + 15 * HOUR);
		assert_true(service_due_find(&due, HEADERS("clog.due", "Fri Dec 18 10:00:00 2026"), NINE));
		assert_int_equal(due.ns, NINE + HOUR);
		assert_false(service_due_find(&due, HEADERS("clog.due", "2026-12-18 10:00 CET"), NINE));
	}
}

static void the_last_header_counts(void **state)
{
	struct service_due due;
	assert_true(service_due_find(&due, HEADERS("clog.due", "bad", "clog.due", "1h", "other", "2h"), NINE));
	assert_int_equal(due.ns, HOUR);
	assert_int_equal(read_of(HEADERS("clog.due", "1h", "clog.due", NULL)), -EINVAL);
	assert_int_equal(read_of(HEADERS("clog.due2", "1h", "a", "clog.due", "Clog.Due", "x")), 0);
	assert_false(service_due_find(&due, (struct service_bytes){0}, NINE));
	assert_false(service_due_find(&due, BYTES("\377 clog.due"), NINE));
}

static void a_past_time_waits_for_nothing(void **state)
{
	assert_int_equal(service_due_wait(&(struct service_due){true, NINE - 1}, NINE), 0);
	assert_int_equal(service_due_wait(&(struct service_due){true, NINE + HOUR}, NINE), HOUR);
	assert_int_equal(service_due_wait(&(struct service_due){false, HOUR}, NINE), HOUR);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_duration_counts_from_the_append),
		cmocka_unit_test(zero_and_ages_are_due_at_once),
		cmocka_unit_test(a_time_is_written_in_utc),
		cmocka_unit_test(a_time_of_day_is_the_next_one),
		cmocka_unit_test(a_refusal_names_its_cause),
		cmocka_unit_test(a_header_means_the_same_in_every_zone),
		cmocka_unit_test(the_last_header_counts),
		cmocka_unit_test(a_past_time_waits_for_nothing),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
