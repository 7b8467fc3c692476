/* Keys as file names. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "service/keys.h"
#include "service/text/key_name.h"

static void assert_parses(const char *name, const char *key, uint64_t version)
{
	struct service_key_name parsed;
	assert_int_equal(service_key_name_parse(&parsed, name), 0);
	assert_string_equal(parsed.key, key);
	assert_int_equal(parsed.version, version);
}

static void a_listing_escapes_only_what_it_must(void **state)
{
	static const char *const rows[][2] = {{"app.conf", "app.conf"},
	                                      {"my scan ü.pdf", "my scan ü.pdf"},
	                                      {"a@b.org", "a@b.org"},
	                                      {"50%.txt", "50%.txt"},
	                                      {"a/b", "a%2Fb"},
	                                      {"a%20b", "a%2520b"},
	                                      {"v@2", "v%402"},
	                                      {"v@none", "v%40none"},
	                                      {"v@02", "v@02"},
	                                      {".", "%2E"},
	                                      {"..", "%2E."},
	                                      {"", "@"},
	                                      {"@", "%40"},
	                                      {"v@", "v%40"},
	                                      {"\n\xff\xc2\x85", "%0A%FF%C2%85"}};
	char name[SERVICE_KEY_NAME_MAX + 1];
	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
		assert_true(
			service_key_name_print((struct service_bytes){rows[i][0], (uint32_t)strlen(rows[i][0])}, name));
		assert_string_equal(name, rows[i][1]);
		assert_parses(name, rows[i][0], SERVICE_VERSION_ANY);
	}
}

static void a_name_may_end_in_a_condition(void **state)
{
	struct service_key_name parsed;
	(void)state;
	assert_parses("a@0", "a", 0);
	assert_parses("a@b@17", "a@b", 17);
	assert_parses("%61%2f@none", "a/", SERVICE_VERSION_NONE);
	assert_parses("a@18446744073709551614", "a@18446744073709551614", SERVICE_VERSION_ANY);
	assert_int_equal(service_key_name_parse(&parsed, "@5"), -EINVAL);
	assert_int_equal(service_key_name_parse(&parsed, "a@"), -EINVAL);
}

static void a_name_has_at_most_255_bytes(void **state)
{
	char key[SERVICE_KEY_NAME_MAX + 2] = {0}, name[SERVICE_KEY_NAME_MAX + 1];
	struct service_key_name parsed;
	(void)state;
	memset(key, 'a', SERVICE_KEY_NAME_MAX + 1);
	assert_int_equal(service_key_name_parse(&parsed, key), -ENAMETOOLONG);
	assert_true(service_key_name_print((struct service_bytes){key, SERVICE_KEY_NAME_MAX}, name));
	key[0] = '/';
	assert_false(service_key_name_print((struct service_bytes){key, SERVICE_KEY_NAME_MAX - 1}, name));
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_listing_escapes_only_what_it_must),
	                                   cmocka_unit_test(a_name_may_end_in_a_condition),
	                                   cmocka_unit_test(a_name_has_at_most_255_bytes)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
