#include "service/text/lock_text.h"

#include "tests/service/written.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static size_t members_op(struct service *service, struct service_member *members, size_t capacity)
{
	members[0] = (struct service_member){.id = 7, .name = "n1"};
	return 1;
}

static const struct service_ops ops = {.members = members_op};
static struct service service = {.ops = &ops};
static char text[SERVICE_LOCK_TEXT_SIZE];
static struct json_out json;

static void a_row_names_the_lock_and_its_holder(void **state)
{
	const struct service_lock_row row = {"nightly", 7,          SERVICE_LOCK_EXCLUSIVE, SERVICE_LOCK_HELD,
	                                     7,         1000000000, {"user:0", 42},         "web1"};
	const size_t size = service_lock_print(&service, &row, text);
	assert_string_equal(text, "mode=exclusive state=held member=n1,machine=web1 user=user:0 pid=42 "
	                          "since=1970-01-01T00:00:01Z key=nightly");
	assert_int_equal(size, strlen(text));
	service_lock_json(&json, &service, &row);
	assert_string_equal(written(&json),
	                    "{\"name\":\"nightly\",\"mode\":\"exclusive\",\"state\":\"held\",\"member\":\"n1\","
	                    "\"user\":\"user:0\",\"pid\":42,\"since\":\"1970-01-01T00:00:01Z\",\"machine\":\"web1\"}");
}

static void keys_and_users_stay_text(void **state)
{
	const struct service_lock_row row = {
		"a\n\"\\\0\x1b\xff \xc3\xa9", 10, SERVICE_LOCK_SHARED, SERVICE_LOCK_WAITING, 8, 0, {"\" \n"}};
	service_lock_print(&service, &row, text);
	assert_string_equal(text, "mode=shared state=waiting member=8 user=??? pid=0 since=1970-01-01T00:00:00Z "
	                          "key=a%0A\"\\%00%1B%FF \xc3\xa9");
	service_lock_json(&json, &service, &row);
	assert_non_null(strstr(written(&json), "{\"name\":\"a%0A\\\"\\\\%00%1B%FF \xc3\xa9\",\"mode\""));
}

static void the_longest_row_is_whole(void **state)
{
	struct service_lock_row row = {
		"", SERVICE_LOCK_KEY_MAX, SERVICE_LOCK_EXCLUSIVE, SERVICE_LOCK_WAITING, UINT64_MAX, UINT64_MAX};
	row.holder.pid = UINT32_MAX;
	memset(row.holder.name, 'u', sizeof row.holder.name);
	memset(text, 'm', sizeof text);
	service_machine_copy(row.machine, text, sizeof text);
	for (const char *byte = "\n\""; *byte != '\0'; byte++) {
		memset(row.key, *byte, sizeof row.key);
		service_lock_print(&service, &row, text);
		assert_int_equal(strlen(strstr(text, "key=") + 4), (*byte == '\n' ? 3 : 1) * SERVICE_LOCK_KEY_MAX);
		assert_int_equal(strcspn(strstr(text, "machine=") + 8, " "), SERVICE_MACHINE_SIZE - 1);
		service_lock_json(&json, &service, &row);
		const char *const name = written(&json) + strlen("{\"name\":\"");
		assert_int_equal(strstr(name, "\",\"mode\"") - name, (*byte == '\n' ? 3 : 2) * SERVICE_LOCK_KEY_MAX);
	}
}

static void a_listing_says_how_many_rows_it_lacks(void **state)
{
	struct service_command command = {.kind = SERVICE_FIND_LOCKS, .lock_count = SERVICE_LOCK_ROWS_MAX};
	assert_int_equal(service_locks_omitted_print(&command, text), 0);
	command.lock_count += 17;
	assert_int_equal(service_lock_rows(&command), SERVICE_LOCK_ROWS_MAX);
	assert_int_equal(service_locks_omitted_print(&command, text), strlen("omitted=17"));
	assert_string_equal(text, "omitted=17");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_row_names_the_lock_and_its_holder),
		cmocka_unit_test(keys_and_users_stay_text),
		cmocka_unit_test(the_longest_row_is_whole),
		cmocka_unit_test(a_listing_says_how_many_rows_it_lacks),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
