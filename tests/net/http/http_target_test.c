/* Paths, queries, and which web pages may ask. */
#include "net/http/http_target.h"

#include "base/error/error.h"
#include "net/http/protocol/http_status.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static void paths_lead_to_their_routes(void **state)
{
	struct http_target target;
	(void)state;
	assert_int_equal(http_target_path(&target, HTTP_GET, "/", NULL), 0);
	assert_string_equal(target.route->path, "/");
	assert_int_equal(http_target_path(&target, HTTP_GET, "/v1/records", NULL), 0);
	assert_string_equal(target.route->path, "/records");
	assert_int_equal(http_target_path(&target, HTTP_GET, "/v1/records/9223372036854775807", NULL), 0);
	assert_string_equal(target.route->path, "/records/{offset}");
	assert_int_equal(target.offset, INT64_MAX);
	assert_int_equal(http_target_path(&target, HTTP_GET, "/ui", NULL), 0);
	assert_string_equal(target.route->path, "/ui");
}

static void other_paths_lead_nowhere(void **state)
{
	static const char *const nowhere[] = {"",           "x",         "/v1",      "/v1/",      "/V1/records",
	                                      "/v1/record", "/v1/tail/", "/livez/x", "/../livez", "/%2e"};
	static const char *const numbers[] = {"",
	                                      "-1",
	                                      "+1",
	                                      "01",
	                                      "1 ",
	                                      " 1",
	                                      "1.0",
	                                      "0x1",
	                                      "1/",
	                                      "9223372036854775808",
	                                      "18446744073709551616",
	                                      "99999999999999999999999"};
	struct http_target target;
	char path[64];
	(void)state;
	for (size_t i = 0; i < sizeof nowhere / sizeof nowhere[0]; i++)
		assert_int_equal(http_target_path(&target, HTTP_GET, nowhere[i], NULL), -ENOENT);
	for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
		snprintf(path, sizeof path, "/v1/records/%s", numbers[i]);
		assert_int_equal(http_target_path(&target, HTTP_GET, path, NULL), -EINVAL);
	}
}

static int take_text(struct http_target *target, const char *text, struct clog_error *err)
{
	return http_query_take(target, (struct service_bytes){text, (uint32_t)strlen(text)}, err);
}

static int parameter_of(enum http_method method, const char *path, const char *first, const char *second)
{
	struct http_target target;
	assert_int_equal(http_target_path(&target, method, path, NULL), 0);
	const int rc = take_text(&target, first, NULL);
	return rc != 0 || second == NULL ? rc : take_text(&target, second, NULL);
}

static int parameter(const char *path, const char *first, const char *second)
{
	return parameter_of(HTTP_GET, path, first, second);
}

static void a_query_says_what_its_route_knows_and_once(void **state)
{
	(void)state;
	assert_int_equal(parameter("/v1/records", "from=0", "limit=1"), 0);
	assert_int_equal(parameter("/v1/tail", "from=9", NULL), 0);
	assert_int_equal(parameter("/v1/tail", "limit=9", NULL), -EINVAL);
	assert_int_equal(parameter("/v1/records", "from=0", "from=0"), -EINVAL);
	assert_int_equal(parameter("/v1/records", "limit=0", NULL), -EINVAL);
	assert_int_equal(parameter("/v1/records", "from=-1", NULL), -EINVAL);
	assert_int_equal(parameter("/v1/records", "from", NULL), -EINVAL);
	assert_int_equal(parameter("/v1/records", "", NULL), -EINVAL);
	assert_int_equal(parameter("/v1/status", "from=1", NULL), -EINVAL);
	assert_int_equal(parameter("/v1/records", "below=1", NULL), -EINVAL);
	assert_int_equal(parameter_of(HTTP_DELETE, "/v1/records", "below=1", NULL), 0);
	assert_int_equal(parameter_of(HTTP_DELETE, "/v1/records", "below=1", "below=1"), -EINVAL);
	assert_int_equal(parameter_of(HTTP_DELETE, "/v1/records", "from=1", NULL), -EINVAL);
	assert_int_equal(parameter_of(HTTP_DELETE, "/v1/records", "limit=1", NULL), -EINVAL);
}

static void secrets_in_a_query_are_refused_by_name(void **state)
{
	static const char *const words[] = {"token=x", "access_token=x", "Authorization=x", "api_key=x",
	                                    "jwt",     "PASSWORD=",      "client_secret=x"};
	struct http_target target;
	(void)state;
	assert_int_equal(http_target_path(&target, HTTP_GET, "/v1/records", NULL), 0);
	for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
		struct clog_error err = {0};
		assert_int_equal(take_text(&target, words[i], &err), -EINVAL);
		assert_non_null(strstr(err.text, "secrets"));
		assert_null(strstr(err.text, "=x"));
	}
}

static const struct http_route *route_of(const char *path, enum http_method method)
{
	struct http_target target;
	assert_int_equal(http_target_path(&target, method, path, NULL), 0);
	return target.route;
}

static bool takes(const char *path, enum http_method method)
{
	return http_route_serves(route_of(path, method), method);
}

static void routes_know_their_methods(void **state)
{
	(void)state;
	assert_true(takes("/v1/records", HTTP_POST));
	assert_true(takes("/v1/records", HTTP_HEAD));
	assert_false(takes("/v1/records/1", HTTP_POST));
	assert_false(takes("/v1/records", HTTP_OTHER));
	assert_false(takes("/v1/records/1", HTTP_DELETE));
	assert_true(takes("/v1/tokens/a", HTTP_DELETE));
	assert_false(takes("/v1/tokens/a", HTTP_GET));
	assert_int_equal(http_method_of("PUT"), HTTP_PUT);
	assert_int_equal(http_method_of("put"), HTTP_OTHER);
	char allows[HTTP_ALLOWS_SIZE];
	http_route_allows(route_of("/v1/records", HTTP_OPTIONS), allows);
	assert_string_equal(allows, "GET, HEAD, POST, DELETE, OPTIONS");
}

static void only_two_errors_stand_for_what_may_yet_be_found(void **state)
{
	(void)state;
	for (int error = 1; error < 4096; error++) {
		const struct refusal_row *meaning = http_status_of(-error);
		assert_int_equal(service_unknown(meaning->code), error == ETIMEDOUT || error == ECONNABORTED);
		assert_in_range(meaning->http, 400, 599);
		assert_true(strlen(meaning->sentence) > 0 && strlen(meaning->http_advice) > 0);
	}
}

static void a_path_may_name_a_log(void **state)
{
	static const char *const nowhere[] = {"/v1/logs/a/",       "/v1/logs/a/acl",    "/v1/logs/a/tokens",
	                                      "/v1/logs/a/status", "/v1/logs/a/logs/b", "/v1/logs/a/tail/"};
	struct http_target target;
	(void)state;
	assert_int_equal(http_target_path(&target, HTTP_GET, "/v1/logs/tail/records/7", NULL), 0);
	assert_string_equal(target.route->path, "/records/{offset}");
	assert_int_equal(target.offset, 7);
	assert_string_equal(target.log, "tail");
	for (size_t i = 0; i < sizeof nowhere / sizeof nowhere[0]; i++)
		assert_int_equal(http_target_path(&target, HTTP_GET, nowhere[i], NULL), -ENOENT);
	assert_int_equal(http_target_path(&target, HTTP_GET, "/v1/logs//records", NULL), -EINVAL);
	assert_int_equal(http_target_path(&target, HTTP_GET, "/v1/logs/../records", NULL), -EINVAL);
	assert_int_equal(parameter_of(HTTP_GET, "/v1/logs/a/tail", "id=1", "from=2"), 0);
	assert_int_equal(parameter_of(HTTP_GET, "/v1/tail", "from=2", "id=1"), -EINVAL);
	assert_int_equal(parameter_of(HTTP_PUT, "/v1/logs/a", "id=1", NULL), -EINVAL);
	assert_int_equal(parameter_of(HTTP_GET, "/v1/logs", "prefix=", "prefix=a"), -EINVAL);
}

/* Takes a URL as it is sent. The target borrows from it until the next call. */
static int take(struct http_target *target, enum http_method method, const char *url)
{
	static char text[128];
	char *query = text;
	snprintf(text, sizeof text, "%s", url);
	char *const path = strsep(&query, "?");
	return http_target_take(target, method, path, query, NULL);
}

#define assert_bytes(bytes, literal)                                                                                   \
	do {                                                                                                           \
		assert_non_null((bytes).data);                                                                         \
		assert_int_equal((bytes).size, sizeof(literal) - 1);                                                   \
		assert_memory_equal((bytes).data, literal, (bytes).size);                                              \
	} while (0)

static void a_key_has_any_bytes(void **state)
{
	struct http_target target;
	(void)state;
	assert_int_equal(take(&target, HTTP_GET, "/v1/logs/a/keys/x/%2F..%00%ff+%2541"), 0);
	assert_string_equal(target.route->path, "/keys/{key}");
	assert_bytes(target.key, "x//..\0\xff+%41");
	assert_int_equal(take(&target, HTTP_GET, "/v1/logs/a/keys/%00"), 0);
	assert_bytes(target.key, "\0");
	assert_int_equal(take(&target, HTTP_GET, "/v1/logs/a/keys/"), 0);
	assert_null(target.key.data);
	assert_int_equal(take(&target, HTTP_POST, "/v1/logs/a/keys/?name=&to=a+b%2B%00=%26&replace=false"), 0);
	assert_bytes(target.key, "");
	assert_bytes(target.to, "a b+\0=&");
	assert_false(target.replace);
	assert_int_equal(take(&target, HTTP_GET, "/v1/logs/a/keys?prefix=%00&after=token&limit=2&stale=true&id=1"), 0);
	assert_string_equal(target.route->path, "/keys");
	assert_bytes(target.prefix, "\0");
	assert_bytes(target.key, "token");
	assert_true(target.stale);
}

static void only_a_key_may_have_a_nul_and_it_is_named_once(void **state)
{
	static const char *const bad[] = {"/v1/status%00",
	                                  "/v1/logs/a/keys%00/b",
	                                  "/v1/logs/a%00/keys/b",
	                                  "/v1/logs/a/keys/%4",
	                                  "/v1/logs?prefix=%00",
	                                  "/v1/logs/a/keys?limit=1%00",
	                                  "/v1/logs/a/keys?stale=true%00",
	                                  "/v1/logs/a/keys?after=a&after=b",
	                                  "/v1/logs/a/keys?name=a",
	                                  "/v1/logs/a/keys/a?name=b",
	                                  "/v1/logs/a/keys/a?to=b",
	                                  "/v1/logs/a/compaction?wait=601"};
	struct http_target target;
	(void)state;
	for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
		assert_int_equal(take(&target, HTTP_GET, bad[i]), -EINVAL);
	assert_int_equal(take(&target, HTTP_PUT, "/v1/logs/a/keys/a?stale=true"), -EINVAL);
}

static void a_switch_takes_yes_or_no_once(void **state)
{
	struct http_target target;
	(void)state;
	assert_int_equal(take(&target, HTTP_PUT, "/v1/acl?force=Yes"), 0);
	assert_true(target.force);
	assert_int_equal(take(&target, HTTP_PUT, "/v1/acl?force=0"), 0);
	assert_false(target.force);
	assert_int_equal(take(&target, HTTP_POST, "/v1/logs/a/keys/a?to=b"), 0);
	assert_true(target.replace);
	assert_int_equal(take(&target, HTTP_POST, "/v1/logs/a/keys/a?to=b&replace=off"), 0);
	assert_false(target.replace);
	assert_int_equal(take(&target, HTTP_PUT, "/v1/acl?force=no&force=yes"), -EINVAL);
	assert_int_equal(take(&target, HTTP_PUT, "/v1/acl?force="), -EINVAL);
	assert_int_equal(take(&target, HTTP_PUT, "/v1/acl?force"), -EINVAL);
}

static void a_wait_is_seconds_or_a_duration(void **state)
{
	struct http_target target;
	(void)state;
	assert_int_equal(take(&target, HTTP_POST, "/v1/logs/a/readers/r/next?wait=600&lease=500ms"), 0);
	assert_int_equal(target.wait_ms, 600000);
	assert_int_equal(target.lease_ms, 500);
	assert_int_equal(take(&target, HTTP_POST, "/v1/logs/a/readers/r/next?wait=10m"), 0);
	assert_int_equal(target.wait_ms, 600000);
	assert_int_equal(target.lease_ms, 5000);
	assert_int_equal(take(&target, HTTP_POST, "/v1/logs/a/readers/r/next?wait=600001ms"), -EINVAL);
	assert_int_equal(take(&target, HTTP_POST, "/v1/logs/a/readers/r/next?wait=601"), -EINVAL);
	assert_int_equal(take(&target, HTTP_POST, "/v1/logs/a/readers/r/next?lease=soon"), -EINVAL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(paths_lead_to_their_routes),
		cmocka_unit_test(a_path_may_name_a_log),
		cmocka_unit_test(other_paths_lead_nowhere),
		cmocka_unit_test(a_query_says_what_its_route_knows_and_once),
		cmocka_unit_test(secrets_in_a_query_are_refused_by_name),
		cmocka_unit_test(a_key_has_any_bytes),
		cmocka_unit_test(only_a_key_may_have_a_nul_and_it_is_named_once),
		cmocka_unit_test(routes_know_their_methods),
		cmocka_unit_test(only_two_errors_stand_for_what_may_yet_be_found),
		cmocka_unit_test(a_switch_takes_yes_or_no_once),
		cmocka_unit_test(a_wait_is_seconds_or_a_duration),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
