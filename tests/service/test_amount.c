#include "base/error/error.h"
#include "service/service.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define GB UINT64_C(1000000000)
#define GIB (UINT64_C(1) << 30)
#define SECOND UINT64_C(1000000000)
#define HOUR (3600 * SECOND)
#define DAY (24 * HOUR)

typedef int (*parse_cb)(const char *text, size_t size, uint64_t *amount, struct clog_error *err);

struct good {
	const char *text;
	uint64_t amount;
};

static void assert_good(parse_cb parse, const struct good *cases, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		struct clog_error err = {0};
		uint64_t amount;
		if (parse(cases[i].text, strlen(cases[i].text), &amount, &err) != 0)
			fail_msg("'%s' is refused: %s", cases[i].text, err.text);
		if (amount != cases[i].amount)
			fail_msg("'%s' is read as %ju", cases[i].text, (uintmax_t)amount);
	}
}

struct bad {
	const char *text, *reason;
};

static void assert_bad(parse_cb parse, const struct bad *cases, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		struct clog_error err = {0};
		uint64_t amount;
		if (parse(cases[i].text, strlen(cases[i].text), &amount, &err) != -EINVAL)
			fail_msg("'%s' is read as %ju", cases[i].text, (uintmax_t)amount);
		if (strstr(err.text, cases[i].reason) == NULL)
			fail_msg("'%s': '%s' has no '%s'", cases[i].text, err.text, cases[i].reason);
	}
}
#define COUNT(cases) (sizeof(cases) / sizeof((cases)[0]))

static void sizes_are_read_as_people_type_them(void **state)
{
	(void)state;
	static const struct good cases[] = {
		{"0", 0},
		{"18446744073709551615", UINT64_MAX},
		{"100 bytes", 100},
		{"1 byte", 1},
		{"10GB", 10 * GB},
		{"10gb", 10 * GB},
		{"10 GB", 10 * GB},
		{"10 GiB", 10 * GIB},
		{"10gib", 10 * GIB},
		{"10G", 10 * GIB},
		{"10Gi", 10 * GIB},
		{"10m", 10 << 20},
		{"1.5 GiB", GIB * 3 / 2},
		{"0.1GB", GB / 10},
		{"1.999999999999999999999999kB", 1999},
		{"1kB", 1000},
		{"1KB", 1000},
		{"64k", 65536},
		{"2TB", 2000 * GB},
		{"2TiB", 2048 * GIB},
		{"16383PiB", UINT64_C(16383) << 50},
		{"3PB", 3000000 * GB},
		{"1GiB 512MiB", GIB * 3 / 2},
		{"\t1GB \r\n", GB},
	};
	assert_good(service_parse_bytes, cases, COUNT(cases));
}

static void times_are_read_as_people_type_them(void **state)
{
	(void)state;
	static const struct good cases[] = {
		{"7d", 7 * DAY},
		{"7 days", 7 * DAY},
		{"1 Day", DAY},
		{"1w", 7 * DAY},
		{"2 weeks", 14 * DAY},
		{"1y", 365 * DAY},
		{"1d 12h", 36 * HOUR},
		{"1d12h", 36 * HOUR},
		{"1 hour 30 minutes", HOUR * 3 / 2},
		{"1.5h", HOUR * 3 / 2},
		{"10m", 600 * SECOND},
		{"10 MIN", 600 * SECOND},
		{"90s", 90 * SECOND},
		{"30 secs", 30 * SECOND},
		{"5ms", 5000000},
		{"5us", 5000},
		{"18446744073709551615ns", UINT64_MAX},
	};
	assert_good(service_parse_time, cases, COUNT(cases));
}

static void a_size_with_two_meanings_or_none_is_refused(void **state)
{
	(void)state;
	static const struct bad cases[] = {
		{"", "a number with a unit, such as 10GB"},
		{"GB", "a number with a unit"},
		{"-1", "a number with a unit"},
		{"+1GB", "a number with a unit"},
		{".5GB", "a number with a unit"},
		{"10Gb", "'Gb' could mean bits; write 'GB'"},
		{"10Gib", "'Gib' could mean bits; write 'GiB'"},
		{"10Gbit", "unknown unit 'Gbit': expected one of kB, MB, GB"},
		{"7d", "unknown unit 'd'"},
		{"1e9", "unknown unit 'e'"},
		{"0x10", "unknown unit 'x'"},
		{"1,5GB", "',' in a number is ambiguous"},
		{"1.GB", "'.' in a number is ambiguous"},
		{"1.5", "missing unit"},
		{"10 000", "missing unit"},
		{"1GB 5", "missing unit"},
		{"1GB 1GB", "each may appear only once"},
		{"1MB 1GB", "from largest to smallest"},
		{"18446744073709551616", "too large"},
		{"16384PiB", "too large"},
		{"16383.9999PiB 1024GiB", "too large"},
		{"99999999999999999999999999GB", "too large"},
	};
	assert_bad(service_parse_bytes, cases, COUNT(cases));
}

static void a_time_with_two_meanings_or_none_is_refused(void **state)
{
	(void)state;
	static const struct bad cases[] = {
		{"", "a number with a unit, such as 7d"},
		{"7", "missing unit: expected one of s, m, h, d, w, y"},
		{"1M", "'M' could mean minutes or months"},
		{"1 month", "unknown unit 'month'"},
		{"10GB", "unknown unit 'GB'"},
		{"30dd", "unknown unit 'dd'"},
		{"1h 1d", "from largest to smallest"},
		{"213504d", "too large"},
		{"1000y", "too large"},
	};
	assert_bad(service_parse_time, cases, COUNT(cases));
}

static void only_the_given_bytes_are_read(void **state)
{
	(void)state;
	uint64_t amount;
	assert_int_equal(service_parse_bytes("10GBIT", 4, &amount, NULL), 0);
	assert_true(amount == 10 * GB);
	assert_int_equal(service_parse_bytes("123", 2, &amount, NULL), 0);
	assert_true(amount == 12);
	assert_int_equal(service_parse_bytes("1\0GB", 4, &amount, NULL), -EINVAL);
}

static void a_size_is_shown_as_it_was_typed(void **state)
{
	(void)state;
	static const char *const typed[] = {"0",     "1001", "1kB",   "1KiB",   "50MiB",
	                                    "500MB", "10GB", "10GiB", "1500MB", "2TB"};
	for (size_t i = 0; i < COUNT(typed); i++) {
		uint64_t bytes;
		assert_int_equal(service_parse_bytes(typed[i], strlen(typed[i]), &bytes, NULL), 0);
		assert_string_equal(service_size_print(bytes, (char[SERVICE_SIZE_TEXT_SIZE]){0}), typed[i]);
	}
	assert_string_equal(service_size_print(UINT64_MAX, (char[SERVICE_SIZE_TEXT_SIZE]){0}), "18446744073709551615");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(sizes_are_read_as_people_type_them),
		cmocka_unit_test(times_are_read_as_people_type_them),
		cmocka_unit_test(a_size_with_two_meanings_or_none_is_refused),
		cmocka_unit_test(a_time_with_two_meanings_or_none_is_refused),
		cmocka_unit_test(a_size_is_shown_as_it_was_typed),
		cmocka_unit_test(only_the_given_bytes_are_read),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
