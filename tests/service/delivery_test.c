/* The table of delivery settings: their text, their JSON, and changes of single ones. */
#include "service/text/reader_text.h"

#include "base/error/error.h"
#include "tests/service/written.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define ALL "in_flight=16 timeout=5m retry=10s..1h delay=90s attempts=20 dead_letter=failed"

static char name[SERVICE_LOG_NAME_SIZE], text[SERVICE_READER_TEXT_SIZE];
static struct json_out json;

static struct service_delivery parsed(const char *settings, unsigned *kept)
{
	struct service_delivery delivery;
	struct clog_error err = {0};
	if (service_delivery_parse(&delivery, name, kept, settings, &err) != 0)
		fail_msg("%s: %s", settings, err.text);
	return delivery;
}

static void settings_are_printed_in_one_form(void **state)
{
	static const char *const cases[][2] = {
		{ALL, ALL},
		{"Dead_Letter = failed DELAY=1.5m attempts=20 retry=10 s .. 60 min timeout=300s in_flight=16", ALL},
		{"retry=30s", "in_flight=1 retry=30s"},
		{"retry=30s..30s", "in_flight=1 retry=30s"},
		{"retry=1.5s..2.5s", "in_flight=1 retry=1500ms..2500ms"},
		{"retry=1ms..10y delay=10y", "in_flight=1 retry=1ms..3650d delay=3650d"},
		{"retry=none delay=0 timeout=none attempts=none", "in_flight=1"},
		{"attempts=1 dead_letter=none", "in_flight=1 attempts=1 dead_letter=none"},
		{"default", "in_flight=1"},
	};
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		const struct service_delivery delivery = parsed(cases[i][0], NULL);
		assert_int_equal(service_delivery_print(&delivery, name, text), strlen(cases[i][1]));
		assert_string_equal(text, cases[i][1]);
	}
}

static void mistakes_are_named(void **state)
{
	static const char *const cases[][2] = {
		{"retry=1h..10s", "must not exceed the maximum"},
		{"retry=none..10s", "initial pause must be greater than 0"},
		{"retry=10s..none", "must not exceed the maximum"},
		{"retry=10s..", "'retry': expected a number"},
		{"retry=..10s", "'retry': expected a number"},
		{"retry=1s..2s..3s", "invalid value for 'retry': "},
		{"retry=1..5s", "missing unit"},
		{"retry=999us", "at least 1ms"},
		{"retry=1s..3650d 1ns", "between 1ms and 10y"},
		{"delay=3650d 1ns", "between 1ms and 10y"},
		{"delay=1s..2s", "invalid value for 'delay': "},
		{"delay=1s delay=2s", "more than once"},
		{"in_flight=none", "from 1 to 1024"},
		{"attempts=none dead_letter=failed", "must be set together"},
		{"retries=3", "invalid setting 'retries"},
	};
	for (size_t i = 0; i < 2 * (sizeof cases / sizeof cases[0]); i++) {
		struct service_delivery delivery;
		struct clog_error err = {0};
		unsigned kept;
		assert_int_equal(service_delivery_parse(&delivery, name, i % 2 ? &kept : NULL, cases[i / 2][0], &err),
		                 -EINVAL);
		if (strstr(err.text, cases[i / 2][1]) == NULL)
			fail_msg("%s: %s", cases[i / 2][0], err.text);
	}
}

static void json_has_the_newer_settings_only_while_they_are_set(void **state)
{
	struct service_delivery delivery = parsed(ALL, NULL);
	service_delivery_json(&json, &delivery, name);
	assert_string_equal(written(&json),
	                    "{\"in_flight\":16,\"timeout_ms\":300000,\"retry_ms\":10000,\"retry_most_ms\":3600000,"
	                    "\"delay_ms\":90000,\"attempts\":20,\"dead_letter\":\"failed\"}");
	assert_int_equal(service_delivery_level(&delivery), SERVICE_JOBS_LEVEL);
	delivery = parsed("default", NULL);
	service_delivery_json(&json, &delivery, name);
	assert_string_equal(written(&json), "{\"in_flight\":1,\"timeout_ms\":0,\"attempts\":0,\"dead_letter\":\"\"}");
	assert_int_equal(service_delivery_level(&delivery), 1);
}

static void the_longest_settings_fit(void **state)
{
	const uint64_t time_ns = SERVICE_DELIVERY_TIME_MAX_NS - 1;
	const struct service_delivery delivery = {SERVICE_IN_FLIGHT_MAX, UINT32_MAX, 0,      UINT64_MAX,
	                                          time_ns - 1,           time_ns,    time_ns};
	char longest[SERVICE_LOG_NAME_SIZE] = "";
	memset(longest, 'n', sizeof longest - 1);
	service_delivery_json(&json, &delivery, longest);
	assert_non_null(strstr(written(&json), longest));
	assert_in_range(service_delivery_print(&delivery, longest, text), 400, sizeof text - 1);
	assert_int_equal(parsed(text, NULL).retry_ns, delivery.retry_ns);
	assert_string_equal(name, longest);
}

static void a_change_keeps_what_it_leaves_out_and_names_what_it_lifts(void **state)
{
	/* The change, the result, and what is lifted. */
	static const char *const cases[][3] = {
		{"attempts=3", "in_flight=16 timeout=5m retry=10s..1h delay=90s attempts=3 dead_letter=failed", ""},
		{"retry=2s", "in_flight=16 timeout=5m retry=2s delay=90s attempts=20 dead_letter=failed", ""},
		{"retry=none in_flight=1", "in_flight=1 timeout=5m delay=90s attempts=20 dead_letter=failed",
	         "in_flight,retry"},
		{"attempts=none", "in_flight=16 timeout=5m retry=10s..1h delay=90s", "attempts,dead_letter"},
		{"dead_letter=failed", ALL, ""},
		{"default", "in_flight=1", "in_flight,timeout,attempts,dead_letter,retry,delay"},
	};
	const struct service_delivery old = parsed(ALL, NULL);
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		unsigned kept;
		struct service_delivery delivery = parsed(cases[i][0], &kept);
		const int lifted = service_delivery_merge(&delivery, kept, &old);
		service_delivery_print(&delivery, "failed", text);
		assert_string_equal(text, cases[i][1]);
		assert_string_equal(service_change_list((unsigned)lifted, text), cases[i][2]);
	}
}

/* Otherwise the dead letters would go to the log with the id 0. */
static void attempts_and_dead_letter_cannot_be_added_alone(void **state)
{
	static const struct {
		const char *change;
		int result;
	} cases[] = {{"attempts=3", -EINVAL}, {"dead_letter=a", -EINVAL}, {"attempts=none", 0}, {"delay=1s", 0}};
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		unsigned kept;
		struct service_delivery delivery = parsed(cases[i].change, &kept);
		assert_int_equal(service_delivery_merge(&delivery, kept, &(struct service_delivery){0}),
		                 cases[i].result);
	}
}

static void error_messages_name_every_setting(void **state)
{
	for (size_t i = 0; i < SERVICE_DELIVERY_ROWS; i++) {
		const struct service_delivery_field *field = &service_delivery_fields[i];
		stpcpy(stpcpy(text, field->key), "=");
		if (strstr(SERVICE_DELIVERY_SYNTAX, text) == NULL ||
		    strstr(SERVICE_DELIVERY_JSON_KEYS, field->json) == NULL)
			fail_msg("SERVICE_DELIVERY_SYNTAX or SERVICE_DELIVERY_JSON_KEYS lacks %s", field->key);
	}
}

/* gRPC passes any number. The timeout was released without a bound. */
static void every_time_is_bounded(void **state)
{
	for (size_t i = 0; i < SERVICE_DELIVERY_ROWS; i++) {
		const struct service_delivery_field *field = &service_delivery_fields[i];
		struct service_delivery delivery = {0};
		service_delivery_set(&delivery, field, UINT64_MAX);
		if (field->form == SERVICE_FORM_TIME && field->mask != SERVICE_DELIVERY_TIMEOUT &&
		    service_delivery_flaw(&delivery, 0) == NULL)
			fail_msg("service_delivery_flaw accepts any %s=", field->key);
	}
}

static void released_levels_keep_their_settings(void **state)
{
	assert_string_equal(service_change_list(SERVICE_DELIVERY_ALL & ~service_delivery_above(3), text),
	                    "in_flight,timeout,attempts,dead_letter");
	assert_string_equal(service_change_list(service_delivery_above(3) & ~service_delivery_above(4), text),
	                    "retry,delay");
	assert_int_equal(service_delivery_above(SERVICE_LEVEL_MAX), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(settings_are_printed_in_one_form),
		cmocka_unit_test(mistakes_are_named),
		cmocka_unit_test(json_has_the_newer_settings_only_while_they_are_set),
		cmocka_unit_test(the_longest_settings_fit),
		cmocka_unit_test(a_change_keeps_what_it_leaves_out_and_names_what_it_lifts),
		cmocka_unit_test(attempts_and_dead_letter_cannot_be_added_alone),
		cmocka_unit_test(error_messages_name_every_setting),
		cmocka_unit_test(every_time_is_bounded),
		cmocka_unit_test(released_levels_keep_their_settings),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
