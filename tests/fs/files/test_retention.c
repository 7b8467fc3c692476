#include "base/error/error.h"
#include "service/change.h"
#include "service/text/retention.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define DAY_NS UINT64_C(86400000000000)

static void limits_are_read_with_their_units(void **state)
{
	(void)state;
	static const struct {
		const char *text;
		uint64_t bytes, time_ns;
	} cases[] = {
		{"bytes=10GiB age=7d", UINT64_C(10) << 30, 7 * DAY_NS},
		{"age=7d bytes=10GiB", UINT64_C(10) << 30, 7 * DAY_NS},
		{"bytes=1", 1, 0},
		{"bytes=007KiB", 7 << 10, 0},
		{"bytes=3MiB", 3 << 20, 0},
		{"bytes=4TiB", UINT64_C(4) << 40, 0},
		{"bytes=16383PiB", UINT64_C(16383) << 50, 0},
		{"bytes=18446744073709551615", UINT64_MAX, 0},
		{"age=90m", 0, UINT64_C(5400000000000)},
		{"age=36h", 0, DAY_NS * 3 / 2},
		{"age=10s", 0, UINT64_C(10000000000)},
		{"age=5ms", 0, 5000000},
		{"age=5us", 0, 5000},
		{"age=18446744073709551615ns", 0, UINT64_MAX},
		{"all", 0, 0},
		{"All \r\n", 0, 0},
		{"bytes=10GB", UINT64_C(10000000000), 0},
		{"bytes = 1.5 GiB age = 1d 12h", UINT64_C(3) << 29, DAY_NS * 3 / 2},
		{" Bytes=10 GB\r\nAge=7 days\r\n", UINT64_C(10000000000), 7 * DAY_NS},
		{"age=1w\tbytes=1", 1, 7 * DAY_NS},
	};
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct retention found;
		if (retention_parse(&found, cases[i].text, NULL) != 0)
			fail_msg("'%s' is refused", cases[i].text);
		assert_true(found.bytes == cases[i].bytes && found.time_ns == cases[i].time_ns);
	}
}

static void a_cap_is_set_or_lifted_only_by_name(void **state)
{
	(void)state;
	static const struct {
		const char *text, *printed;
		uint64_t cap;
	} cases[] = {{"age=7d", "age=7d", 0},
	             {"cap = 2 GiB", "all cap=2GiB", UINT64_C(2) << 30},
	             {"ALL CAP=1", "all cap=1", 1},
	             {"cap=none bytes=1", "bytes=1", SERVICE_CAP_NONE},
	             {"cap=18446744073709551614 bytes=18446744073709551615 age=18446744073709551615ns",
	              "bytes=18446744073709551615 age=18446744073709551615ns cap=18446744073709551614", UINT64_MAX - 1}};
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct retention found;
		char text[RETENTION_TEXT_SIZE];
		assert_int_equal(retention_parse(&found, cases[i].text, NULL), 0);
		assert_int_equal(found.cap, cases[i].cap);
		retention_print(&found, text);
		assert_string_equal(text, cases[i].printed);
	}
}

static void what_is_not_meant_is_refused(void **state)
{
	(void)state;
	static const struct {
		const char *text, *reason;
	} cases[] = {
		{"", "invalid setting '': expected bytes=SIZE"},
		{"bytes", "invalid setting 'bytes': expected bytes=SIZE"},
		{"10GB", "invalid setting '10GB': expected bytes=SIZE"},
		{"none", "invalid setting 'none': expected bytes=SIZE"},
		{"size=1", "invalid setting 'size=1': expected bytes=SIZE"},
		{"bytes=1 size=1", "invalid setting 'size=1': expected bytes=SIZE"},
		{"all bytes=1", "unexpected 'bytes=1': only cap=SIZE can follow 'all'"},
		{"cap=0", "'cap' cannot be 0 (the log would accept no records)"},
		{"cap=none cap=1", "'cap' is specified more than once"},
		{"cap=7d", "'cap': unknown unit 'd'"},
		{"bytes=", "'bytes': expected a number"},
		{"bytes==1", "'bytes': expected a number"},
		{"bytes=-1", "'bytes': expected a number"},
		{"age=none age=1d", "'age' is specified more than once"},
		{"age=nonesuch", "'age': "},
		{"bytes=0", "'bytes' cannot be 0 (the log would keep no records)"},
		{"age=0d", "'age' cannot be 0 (the log would keep no records)"},
		{"bytes=10Gb", "'bytes': 'Gb' could mean bits"},
		{"bytes=7d", "'bytes': unknown unit 'd'"},
		{"age=7", "'age': missing unit"},
		{"bytes=1,5GB", "'bytes': ',' in a number is ambiguous"},
		{"bytes=1 all", "'bytes': unknown unit 'all'"},
		{"bytes=1GB age", "'bytes': expected a number"},
		{"bytes=1 bytes=2", "'bytes' is specified more than once"},
		{"bytes=16384PiB", "'bytes': the value is too large"},
		{"age=213504d", "'age': the value is too large"},
	};
	struct retention found;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct clog_error err = {0};
		if (retention_parse(&found, cases[i].text, &err) != -EINVAL)
			fail_msg("'%s' is taken", cases[i].text);
		if (strstr(err.text, cases[i].reason) == NULL)
			fail_msg("'%s': '%s' has no '%s'", cases[i].text, err.text, cases[i].reason);
	}
}

static void what_is_printed_reads_as_the_same(void **state)
{
	(void)state;
	static const uint64_t limits[] = {0,      1,          1023,   1024,        1025,       UINT64_C(10) << 30,
	                                  DAY_NS, 7 * DAY_NS, 999999, DAY_NS / 24, UINT64_MAX, UINT64_C(5) << 50};
	const size_t count = sizeof limits / sizeof limits[0];
	for (size_t i = 0; i < count * count; i++) {
		const struct retention retention = {.bytes = limits[i / count], .time_ns = limits[i % count]};
		struct retention found;
		char text[RETENTION_TEXT_SIZE];
		size_t size = retention_print(&retention, text);
		assert_int_equal(size, strlen(text));
		assert_int_equal(retention_parse(&found, text, NULL), 0);
		assert_true(found.bytes == retention.bytes && found.time_ns == retention.time_ns);
	}
	char text[RETENTION_TEXT_SIZE];
	retention_print(&(struct retention){.bytes = UINT64_C(10) << 30, .time_ns = 7 * DAY_NS}, text);
	assert_string_equal(text, "bytes=10GiB age=7d");
	retention_print(&(struct retention){.bytes = UINT64_C(10000000000)}, text);
	assert_string_equal(text, "bytes=10000000000");
	retention_print(&(struct retention){.bytes = 3 << 10}, text);
	assert_string_equal(text, "bytes=3KiB");
	retention_print(&(struct retention){.time_ns = DAY_NS / 2}, text);
	assert_string_equal(text, "age=12h");
	retention_print(&(struct retention){0}, text);
	assert_string_equal(text, "all");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(limits_are_read_with_their_units),
		cmocka_unit_test(a_cap_is_set_or_lifted_only_by_name),
		cmocka_unit_test(what_is_not_meant_is_refused),
		cmocka_unit_test(what_is_printed_reads_as_the_same),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
