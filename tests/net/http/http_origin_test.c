/* By which names clients may ask, and which web pages may. */
#include "net/http/protocol/http_origin.h"

#include "base/error/error.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static int check(const char *host, const char *origin, const char *site, bool tls, const char *names)
{
	const struct http_place place = {.listen = "log.example:8080", .names = names, .tls = tls};
	struct clog_error err = {0};
	const int rc = http_origin_check(&place, host, origin, site, &err);
	assert_true(rc == 0 || (rc == err.code && err.text[0] != '\0'));
	return rc;
}

#define CHECK(host, origin, site, tls) check(host, origin, site, tls, NULL)

static void a_host_is_one_that_is_known_here(void **state)
{
	static const char *const good[] = {"127.0.0.1:8080", "127.0.0.1",   "[::1]:8080", "localhost:8080",
	                                   "LOCALHOST",      "log.example", "10.1.2.3:1", "Log.Example.:1"};
	static const char *const bad[] = {"evil.example",
	                                  "evil.example:8080",
	                                  "localhost.evil.example",
	                                  "127.0.0.1.evil.example",
	                                  "log.example.evil",
	                                  "1.2.3",
	                                  "[]"};
	static const char *const malformed[] = {
		"",     "::1",         "a b",         "127.0.0.1:x",    "127.0.0.1:65536",
		"[::1", "127.0.0.1/x", "localhost,a", "user@127.0.0.1", "[::1]x"};
	(void)state;
	for (size_t i = 0; i < sizeof good / sizeof good[0]; i++)
		assert_int_equal(CHECK(good[i], NULL, NULL, false), 0);
	for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
		assert_int_equal(CHECK(bad[i], NULL, NULL, false), -EACCES);
	for (size_t i = 0; i < sizeof malformed / sizeof malformed[0]; i++)
		assert_int_equal(CHECK(malformed[i], NULL, NULL, i % 2 == 0), -EINVAL);
	/* HTTP/1.0 has none, and no browser speaks that. */
	assert_int_equal(CHECK(NULL, NULL, NULL, false), 0);
	assert_int_equal(CHECK(NULL, "http://localhost", NULL, false), -EACCES);
	/* A certificate binds its name. */
	assert_int_equal(CHECK("n1.example", NULL, NULL, true), 0);
}

static void a_page_of_another_origin_may_not_ask(void **state)
{
	static const char *const bad[] = {"null",
	                                  "http://evil.example",
	                                  "https://localhost:8080",
	                                  "http://localhost",
	                                  "http://localhost:8081",
	                                  "http://localhost:8080.evil.example",
	                                  "http://localhost:8080/",
	                                  ""};
	(void)state;
	assert_int_equal(CHECK("localhost:8080", "http://localhost:8080", NULL, false), 0);
	assert_int_equal(CHECK("localhost:8080", "https://localhost:8080", NULL, true), 0);
	for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
		assert_int_equal(CHECK("localhost:8080", bad[i], NULL, false), -EACCES);
	assert_int_equal(CHECK("localhost:8080", NULL, "same-origin", false), 0);
	assert_int_equal(CHECK("localhost:8080", NULL, "none", false), 0);
	assert_int_equal(CHECK("localhost:8080", NULL, "cross-site", false), -EACCES);
	assert_int_equal(CHECK("localhost:8080", NULL, "same-site", false), -EACCES);
}

static void a_proxy_has_names_of_its_own(void **state)
{
	static const char names[] = "log.example.com,LOGS.example.com.:8443";
	static const struct {
		const char *host, *origin;
		int code;
	} cases[] = {
		{"log.example.com", NULL, 0},
		{"Log.Example.Com.:443", NULL, 0},
		{"logs.example.com", NULL, 0},
		{"example.com", NULL, -EACCES},
		{"log.example.com.evil.example", NULL, -EACCES},
		/* The proxy speaks TLS, and hands on the name or does not. */
		{"log.example.com", "https://log.example.com", 0},
		{"127.0.0.1:8080", "https://log.example.com", 0},
		{"127.0.0.1:8080", "https://log.example.com:443", 0},
		{"127.0.0.1:8080", "http://log.example.com", 0},
		{NULL, "https://logs.example.com:8443", 0},
		/* Another port is another origin. */
		{"log.example.com:8443", "https://log.example.com:8443", -EACCES},
		{"log.example.com", "https://log.example.com:80", -EACCES},
		{"logs.example.com", "https://logs.example.com", -EACCES},
		{"log.example.com", "https://evil.example", -EACCES},
		{"log.example.com", "ftp://log.example.com", -EACCES},
		{"log.example.com", "log.example.com", -EACCES},
		{"log.example.com", "null", -EACCES},
		/* What is asked without the proxy is judged as ever. */
		{"127.0.0.1:8080", "http://127.0.0.1:8080", 0},
		{"127.0.0.1:8080", "https://127.0.0.1:8080", -EACCES},
	};
	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
		if (check(cases[i].host, cases[i].origin, NULL, false, names) != cases[i].code)
			fail_msg("%s asked by %s is not %d", cases[i].host, cases[i].origin, cases[i].code);
	/* With the port of https no page that came without TLS is let in. */
	assert_int_equal(check("log.example.com", "http://log.example.com", NULL, false, "log.example.com:443"),
	                 -EACCES);
	assert_int_equal(check("log.example.com", "https://log.example.com", NULL, false, "log.example.com:443"), 0);
}

static void names_have_a_form(void **state)
{
	static const char *const bad[] = {"",    ",",   "a,",    ",a",      "a,,b", "https://a", "a/b",
	                                  "a b", "a:b", "a:1:2", "a:99999", "*.a",  "a, b",      ":443"};
	(void)state;
	assert_int_equal(http_origin_names("log.example.com,b:8443,[::1]:1,10.0.0.1", NULL), 0);
	for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
		struct clog_error err = {0};
		if (http_origin_names(bad[i], &err) != -EINVAL || err.text[0] == '\0')
			fail_msg("'%s' was taken", bad[i]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_host_is_one_that_is_known_here),
		cmocka_unit_test(a_page_of_another_origin_may_not_ask),
		cmocka_unit_test(a_proxy_has_names_of_its_own),
		cmocka_unit_test(names_have_a_form),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
