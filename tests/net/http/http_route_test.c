/* What holds for every row of the table of routes. */
#include "net/http/http_target.h"

#include "base/error/error.h"
#include "service/topic_admin/topic_admin.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define EACH_ROUTE for (const struct http_route *route = http_routes; route->path != NULL; route++)

/* Takes a URL for the row, with a query or NULL. */
static int ask(const struct http_route *route, char *query, struct http_target *target, struct clog_error *err)
{
	static const char *const prefixes[] = {[HTTP_SCOPE_CLUSTER] = "",
	                                       [HTTP_SCOPE_LOG] = "/v1/logs/a",
	                                       [HTTP_SCOPE_READER] = "/v1/logs/a/readers/b",
	                                       [HTTP_SCOPE_TOPIC] = "/v1/topics/a",
	                                       [HTTP_SCOPE_GROUP] = "/v1/topics/a/groups/b"};
	static char path[128];
	const char *value = strchr(route->path, '{') != NULL ? "7" : "";
	if (http_route_has(route, "{flag}"))
		value = route->scope == HTTP_SCOPE_READER || route->scope == HTTP_SCOPE_GROUP ? "keep" : "compact";
	snprintf(path, sizeof path, "%s%.*s%s", prefixes[route->scope], (int)strcspn(route->path, "{"), route->path,
	         value);
	return http_target_take(target, route->method, path, query, err);
}

static void no_row_hides_another(void **state)
{
	struct http_target target;
	EACH_ROUTE {
		assert_int_equal(ask(route, route->by_receipt ? (char[]){"receipt="} : NULL, &target, NULL), 0);
		assert_ptr_equal(target.route, route);
	}
}

static void every_listed_parameter_is_understood(void **state)
{
	struct http_target target;
	char list[128], query[160];
	EACH_ROUTE {
		snprintf(list, sizeof list, "%s", route->query);
		for (char *rest = list, *name; (name = strsep(&rest, ", ")) != NULL;) {
			struct clog_error err = {0};
			if (*name == '\0' || strcmp(name, "or") == 0)
				continue;
			snprintf(query, sizeof query, "%s%s", name, strchr(name, '=') != NULL ? "" : "=1");
			(void)ask(route, query, &target, &err);
			assert_null(strstr(err.text, "unknown query parameter"));
			assert_null(strstr(err.text, "is repeated"));
		}
	}
}

static void a_change_takes_more_than_a_right_to_look(void **state)
{
	EACH_ROUTE {
		if (route->method == HTTP_GET)
			continue;
		assert_true(route->right == HTTP_RIGHT_PRODUCE || route->right == HTTP_RIGHT_CONSUME ||
		            route->right == HTTP_RIGHT_CONSUME_OR_ADMIN || route->right == HTTP_RIGHT_ADMIN);
		assert_false(route->lists);
	}
}

static void topics_and_flags_take_the_rights_of_their_commands(void **state)
{
	struct http_target target;
	EACH_ROUTE {
		assert_int_equal(ask(route, NULL, &target, NULL), 0);
		const struct service_topic_request request = {.kind = route->topic, .flag = target.flag};
		if (route->handler == http_topics_run) {
			assert_int_equal(route->right, topic_admin_action(&request));
			assert_int_equal(route->method != HTTP_GET, service_topic_changes(&request));
		} else if (route->handler == http_readers_set_flag) {
			assert_int_equal(route->right, gate_action(target.flag));
		}
	}
}

static void a_consumer_or_worker_knows_its_step(void **state)
{
	EACH_ROUTE {
		assert_int_equal(route->step != HTTP_STEP_NONE,
		                 route->handler == http_consumer_run || route->handler == http_worker_run);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(no_row_hides_another),
		cmocka_unit_test(every_listed_parameter_is_understood),
		cmocka_unit_test(a_change_takes_more_than_a_right_to_look),
		cmocka_unit_test(topics_and_flags_take_the_rights_of_their_commands),
		cmocka_unit_test(a_consumer_or_worker_knows_its_step),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
