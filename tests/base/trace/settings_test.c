#include "base/error/error.h"
#include "base/observe/observe.h"
#include "base/trace/trace.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define ALL (UINT64_C(1) << 63)

static struct trace_settings settings;
static struct clog_error err;
static char events[8192];

/* The environment is a list of names and values, which ends with NULL. */
static const char *look_up(const char *variable, void *arg)
{
	for (const char *const *word = arg; word[0] != NULL; word += 2)
		if (strcmp(word[0], variable) == 0)
			return word[1];
	return NULL;
}

static int take(const char *url, const char *sample, const char **environment)
{
	const struct trace_told told = {url, sample};
	err = (struct clog_error){0};
	memset(events, 0, sizeof events);
	FILE *const stream = fmemopen(events, sizeof events - 1, "w");
	observe_output(stream, OBSERVE_INFO);
	const int rc = trace_settings_read(&settings, &told, look_up, environment, &err);
	observe_output(stderr, OBSERVE_INFO);
	fclose(stream);
	return rc;
}
#define WITH(...) ((const char *[]){__VA_ARGS__, NULL})

#define COLLECTOR "OTEL_EXPORTER_OTLP_ENDPOINT", "http://c:4318"

static void accept_url(const char *url, const char **environment, const char *expected)
{
	assert_int_equal(take(url, NULL, environment), 0);
	assert_string_equal(settings.url, expected);
}

static void refuse(const char *url, const char *sample, const char **environment, const char *sentence)
{
	assert_int_equal(take(url, sample, environment), -EINVAL);
	assert_non_null(strstr(err.text, sentence));
}

/* The last variable causes one warning, and the settings are those without it. */
static void ignore(const char **environment, const char *sentence)
{
	static struct trace_settings with;
	assert_int_equal(take(NULL, NULL, environment), 0);
	assert_non_null(strstr(events, "level=warning event=trace_setting_ignored"));
	assert_non_null(strstr(events, sentence));
	assert_ptr_equal(strchr(events, '\n'), strrchr(events, '\n'));
	with = settings;
	size_t count = 0;
	while (environment[count] != NULL)
		count++;
	environment[count - 2] = NULL;
	assert_int_equal(take(NULL, NULL, environment), 0);
	assert_string_equal(events, "");
	assert_string_equal(with.url, settings.url);
	assert_string_equal(with.service, settings.service);
	assert_string_equal(with.certificate, settings.certificate);
	assert_int_equal(with.headers.count, settings.headers.count);
	assert_int_equal(with.resource.count, settings.resource.count);
	assert_true(with.parent_based == settings.parent_based && with.share == settings.share);
	assert_true(with.timeout_ms == settings.timeout_ms && with.queue_max == settings.queue_max);
}

static void tracing_is_off_unless_a_collector_is_named(void **state)
{
	(void)state;
	accept_url(NULL, WITH("OTEL_SERVICE_NAME", "x"), "");
	accept_url(NULL, WITH("OTEL_EXPORTER_OTLP_ENDPOINT", ""), "");
	accept_url(NULL, WITH(COLLECTOR, "OTEL_SDK_DISABLED", "true"), "");
	accept_url("http://c", WITH("OTEL_TRACES_EXPORTER", "none"), "");
	/* Variables that are there for other programs do not keep this one from running. */
	accept_url(NULL, WITH("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc", "OTEL_TRACES_SAMPLER", "odd"), "");
}

static void the_url_is_found_as_the_specification_says(void **state)
{
	(void)state;
	accept_url(NULL, WITH(COLLECTOR), "http://c:4318/v1/traces");
	accept_url(NULL, WITH("OTEL_EXPORTER_OTLP_ENDPOINT", "https://c/otlp/"), "https://c/otlp/v1/traces");
	accept_url(NULL, WITH(COLLECTOR, "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "http://t/x"), "http://t/x");
	accept_url(NULL, WITH("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "http://t"), "http://t/");
	/* What clogd is told itself counts for more. */
	accept_url("http://own:4318", WITH(COLLECTOR), "http://own:4318/v1/traces");
	accept_url("http://own:4318/", WITH(COLLECTOR), "http://own:4318/v1/traces");
	accept_url("http://own:4318/in", WITH(COLLECTOR), "http://own:4318/in");
}

static void what_is_no_url_is_refused(void **state)
{
	(void)state;
	static const char *const wrong[] = {"c:4318",     "ftp://c",      "http://",
	                                    "http:///v1", "http://c/a b", "http://c/?q"};
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
		refuse(wrong[i], NULL, WITH(COLLECTOR), "expected a URL such as http://127.0.0.1:4318");
	refuse("http://user:secret@c", NULL, WITH(COLLECTOR), "the URL must not contain credentials");
	assert_null(strstr(err.text, "secret"));
	char longest[TRACE_URL_SIZE + 1] = "http://";
	memset(longest + 7, 'a', sizeof longest - 8);
	refuse(longest, NULL, WITH(COLLECTOR), "is too long (at most 511 bytes)");
}

static void lists_are_decoded(void **state)
{
	(void)state;
	assert_int_equal(take(NULL, NULL,
	                      WITH(COLLECTOR, "OTEL_EXPORTER_OTLP_HEADERS", "Authorization=Basic%20YTpi=, x = 1 ,",
	                           "OTEL_RESOURCE_ATTRIBUTES", "service.name=log,k=%C3%A9")),
	                 0);
	assert_int_equal(settings.headers.count, 2);
	assert_string_equal(settings.headers.all[0].name, "Authorization");
	assert_string_equal(settings.headers.all[0].value, "Basic YTpi=");
	assert_string_equal(settings.headers.all[1].name, "x");
	assert_string_equal(settings.headers.all[1].value, "1");
	assert_string_equal(settings.resource.all[1].value, "\xc3\xa9");
	assert_string_equal(settings.service, "log");
	assert_int_equal(take(NULL, NULL, WITH(COLLECTOR, "OTEL_SERVICE_NAME", "own")), 0);
	assert_string_equal(settings.service, "own");
	/* A header cannot bring another one, and no text spoils those of others. */
	ignore(WITH(COLLECTOR, "OTEL_EXPORTER_OTLP_HEADERS", "a=b%0d%0ac:d"),
	       "OTLP_HEADERS is invalid: expected a list");
	ignore(WITH(COLLECTOR, "OTEL_RESOURCE_ATTRIBUTES", "a=%ff"),
	       "OTEL_RESOURCE_ATTRIBUTES is invalid: expected a list");
	ignore(WITH(COLLECTOR, "OTEL_RESOURCE_ATTRIBUTES", "a=%\x14\x11"),
	       "OTEL_RESOURCE_ATTRIBUTES is invalid: expected a list");
	ignore(WITH(COLLECTOR, "OTEL_RESOURCE_ATTRIBUTES", "a"),
	       "OTEL_RESOURCE_ATTRIBUTES is invalid: expected a list");
	ignore(WITH(COLLECTOR, "OTEL_RESOURCE_ATTRIBUTES", "=a"),
	       "OTEL_RESOURCE_ATTRIBUTES is invalid: expected a list");
}

static void lists_have_a_most(void **state)
{
	(void)state;
	char text[TRACE_VALUES_SIZE + 1] = "";
	for (size_t i = 0; i < TRACE_VALUES_MAX; i++)
		memcpy(text + 4 * i, "a=b,", 4);
	assert_int_equal(take(NULL, NULL, WITH(COLLECTOR, "OTEL_RESOURCE_ATTRIBUTES", text)), 0);
	assert_int_equal(settings.resource.count, TRACE_VALUES_MAX);
	memcpy(text + 4 * (size_t)TRACE_VALUES_MAX, "a=b", 3);
	ignore(WITH(COLLECTOR, "OTEL_RESOURCE_ATTRIBUTES", text), "has too many values (at most 32)");
	memset(text, 'a', sizeof text - 1);
	ignore(WITH(COLLECTOR, "OTEL_RESOURCE_ATTRIBUTES", text), "is too long");
}

static void samplers_are_those_of_the_specification(void **state)
{
	(void)state;
	static const struct {
		const char *name, *argument;
		bool parent_based;
		uint64_t share;
	} samplers[] = {
		{"", "", true, ALL},
		{"always_on", "", false, ALL},
		{"always_off", "", false, 0},
		{"traceidratio", "0.25", false, ALL / 4},
		{"traceidratio", "", false, ALL},
		{"parentbased_always_on", "", true, ALL},
		{"parentbased_always_off", "", true, 0},
		{"parentbased_traceidratio", "0.5", true, ALL / 2},
	};
	for (size_t i = 0; i < sizeof samplers / sizeof samplers[0]; i++) {
		assert_int_equal(take(NULL, NULL,
		                      WITH(COLLECTOR, "OTEL_TRACES_SAMPLER", samplers[i].name,
		                           "OTEL_TRACES_SAMPLER_ARG", samplers[i].argument)),
		                 0);
		assert_int_equal(settings.parent_based, samplers[i].parent_based);
		assert_true(settings.share == samplers[i].share);
	}
	assert_int_equal(take(NULL, "0.5", WITH(COLLECTOR, "OTEL_TRACES_SAMPLER", "always_off")), 0);
	assert_true(settings.parent_based && settings.share == ALL / 2);
	refuse(NULL, "2", WITH(COLLECTOR), "trace-sample: invalid sampling ratio '2': expected a number from 0 to 1");
	refuse(NULL, "1%", WITH(COLLECTOR), "invalid sampling ratio");
	refuse(NULL, "nan", WITH(COLLECTOR), "invalid sampling ratio");
	ignore(WITH(COLLECTOR, "OTEL_TRACES_SAMPLER", "jaeger_remote"), "unknown sampler 'jaeger_remote'");
}

static void other_ways_are_ignored(void **state)
{
	(void)state;
	ignore(WITH(COLLECTOR, "OTEL_EXPORTER_OTLP_PROTOCOL", "grpc"),
	       "OTEL_EXPORTER_OTLP_PROTOCOL: unsupported value 'grpc': only http/protobuf is supported");
	assert_int_equal(take(NULL, NULL,
	                      WITH(COLLECTOR, "OTEL_EXPORTER_OTLP_PROTOCOL", "grpc",
	                           "OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", "http/protobuf")),
	                 0);
	ignore(WITH(COLLECTOR, "OTEL_TRACES_EXPORTER", "zipkin"), "unsupported exporter 'zipkin'");
}

static void numbers_have_bounds(void **state)
{
	(void)state;
	assert_int_equal(take(NULL, NULL, WITH(COLLECTOR)), 0);
	assert_int_equal(settings.timeout_ms, 10000);
	assert_int_equal(
		take(NULL, NULL, WITH(COLLECTOR, "OTEL_EXPORTER_OTLP_TIMEOUT", "7", "OTEL_BSP_MAX_QUEUE_SIZE", "100")),
		0);
	assert_int_equal(settings.timeout_ms, 7);
	assert_int_equal(settings.batch_max, 100);
	static const char *const wrong[] = {"0", "-1", "1s", "65537", "99999999999999999999"};
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
		ignore(WITH(COLLECTOR, "OTEL_BSP_MAX_QUEUE_SIZE", wrong[i]), "expected a number from 1 to 65536");
}

static void files_may_be_those_for_traces_alone(void **state)
{
	(void)state;
	assert_int_equal(take(NULL, NULL,
	                      WITH(COLLECTOR, "OTEL_EXPORTER_OTLP_CERTIFICATE", "/ca",
	                           "OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE", "/cert", "OTEL_EXPORTER_OTLP_CLIENT_KEY",
	                           "/key", "OTEL_EXPORTER_OTLP_TRACES_CLIENT_KEY", "/own")),
	                 0);
	assert_string_equal(settings.certificate, "/ca");
	assert_string_equal(settings.client_certificate, "/cert");
	assert_string_equal(settings.client_key, "/own");
	char path[TRACE_PATH_SIZE + 1] = "";
	memset(path, 'a', TRACE_PATH_SIZE);
	ignore(WITH(COLLECTOR, "OTEL_EXPORTER_OTLP_CERTIFICATE", path), "CERTIFICATE is too long (at most 4095");
}

static void an_unsupported_value_counts_as_unset(void **state)
{
	(void)state;
	ignore(WITH("OTEL_EXPORTER_OTLP_ENDPOINT", "c:4317"), "invalid URL 'c:4317'");
	ignore(WITH(COLLECTOR, "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "unix:///c"),
	       "TRACES_ENDPOINT: invalid URL 'unix:///c'");
	ignore(WITH(COLLECTOR, "OTEL_EXPORTER_OTLP_TIMEOUT", "7", "OTEL_EXPORTER_OTLP_TRACES_TIMEOUT", "7s"), "'7s'");
	ignore(WITH(COLLECTOR, "OTEL_EXPORTER_OTLP_COMPRESSION", "gzip"), "unsupported value 'gzip'");
	ignore(WITH(COLLECTOR, "OTEL_EXPORTER_OTLP_HEADERS", "a=b,c"), "OTLP_HEADERS is invalid: expected a list");
	ignore(WITH(COLLECTOR, "OTEL_SDK_DISABLED", "1"), "invalid value '1': expected true or false");
	ignore(WITH(COLLECTOR, "OTEL_SERVICE_NAME", "\xff"), "OTEL_SERVICE_NAME");
	ignore(WITH(COLLECTOR, "OTEL_TRACES_EXPORTER", "otlp,console"), "'otlp,console'");
	ignore(WITH(COLLECTOR, "OTEL_TRACES_SAMPLER", "traceidratio", "OTEL_TRACES_SAMPLER_ARG", "5%"),
	       "invalid sampling ratio");
	assert_int_equal(take(NULL, NULL, WITH("OTEL_EXPORTER_OTLP_ENDPOINT", "grpc://user:secret@c")), 0);
	assert_non_null(strstr(events, "must not contain credentials"));
	assert_null(strstr(events, "secret"));
}

static void words_count_in_any_letter_case(void **state)
{
	(void)state;
	accept_url(NULL, WITH(COLLECTOR, "OTEL_TRACES_EXPORTER", "None"), "");
	accept_url(NULL, WITH(COLLECTOR, "OTEL_SDK_DISABLED", "TRUE"), "");
	accept_url(NULL,
	           WITH(COLLECTOR, "OTEL_SDK_DISABLED", "False", "OTEL_TRACES_EXPORTER", "OTLP",
	                "OTEL_EXPORTER_OTLP_PROTOCOL", "HTTP/Protobuf", "OTEL_EXPORTER_OTLP_COMPRESSION", "NONE",
	                "OTEL_TRACES_SAMPLER", "ParentBased_TraceIdRatio", "OTEL_TRACES_SAMPLER_ARG", "0.5"),
	           "http://c:4318/v1/traces");
	assert_string_equal(events, "");
	assert_true(settings.parent_based && settings.share == ALL / 2);
	assert_int_equal(take(NULL, NULL, WITH(COLLECTOR, "OTEL_TRACES_SAMPLER", "ALWAYS_OFF")), 0);
	assert_true(!settings.parent_based && settings.share == 0);
}

static void a_timeout_of_zero_is_the_longest(void **state)
{
	(void)state;
	assert_int_equal(take(NULL, NULL, WITH(COLLECTOR, "OTEL_EXPORTER_OTLP_TIMEOUT", "0")), 0);
	assert_int_equal(settings.timeout_ms, TRACE_TIME_MAX_MS);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(tracing_is_off_unless_a_collector_is_named),
		cmocka_unit_test(the_url_is_found_as_the_specification_says),
		cmocka_unit_test(what_is_no_url_is_refused),
		cmocka_unit_test(lists_are_decoded),
		cmocka_unit_test(lists_have_a_most),
		cmocka_unit_test(samplers_are_those_of_the_specification),
		cmocka_unit_test(other_ways_are_ignored),
		cmocka_unit_test(numbers_have_bounds),
		cmocka_unit_test(files_may_be_those_for_traces_alone),
		cmocka_unit_test(an_unsupported_value_counts_as_unset),
		cmocka_unit_test(words_count_in_any_letter_case),
		cmocka_unit_test(a_timeout_of_zero_is_the_longest),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
