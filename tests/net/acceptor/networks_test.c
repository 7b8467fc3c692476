#include "net/acceptor/acceptor.h"

#include "base/error/error.h"

#include <arpa/inet.h>
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static struct acceptor_networks networks;

static bool includes(const char *list, const char *host)
{
	struct sockaddr_storage address = {.ss_family = strchr(host, ':') != NULL ? AF_INET6 : AF_INET};
	void *const bytes = address.ss_family == AF_INET ? (void *)&((struct sockaddr_in *)&address)->sin_addr
	                                                 : (void *)&((struct sockaddr_in6 *)&address)->sin6_addr;
	assert_int_equal(inet_pton(address.ss_family, host, bytes), 1);
	assert_int_equal(acceptor_networks_parse(&networks, list, "--from", NULL), 0);
	return acceptor_networks_include(&networks, &address);
}

static void assert_refused(const char *list, const char *words)
{
	struct clog_error err = {0};
	networks.count = 1;
	assert_int_equal(acceptor_networks_parse(&networks, list, "--from", &err), -EINVAL);
	assert_int_equal(networks.count, 0);
	if (strncmp(err.text, "--from", 6) != 0 || strstr(err.text, words) == NULL)
		fail_msg("%s: %s", list, err.text);
}

static void a_network_ends_exactly_at_its_prefix(void **state)
{
	assert_false(includes("172.16.0.0/12", "172.15.255.255"));
	assert_true(includes("172.16.0.0/12", "172.16.0.0"));
	assert_true(includes("172.16.0.0/12", "172.31.255.255"));
	assert_false(includes("172.16.0.0/12", "172.32.0.0"));
	assert_true(includes("fc00::/7", "fdff::1"));
	assert_false(includes("fc00::/7", "fe00::"));
	assert_true(includes("fe80::/10", "fe80::1"));
	assert_true(includes("2001:db8::/127", "2001:db8::1"));
	assert_false(includes("2001:db8::/127", "2001:db8::2"));
}

static void an_address_includes_only_itself(void **state)
{
	assert_true(includes(" 10.0.0.1, ::1\t10.0.0.5,\r\n", "10.0.0.5"));
	assert_false(includes("10.0.0.5", "10.0.0.4"));
	assert_true(includes("::1", "::1"));
	assert_false(includes("::1", "127.0.0.1"));
	assert_false(acceptor_networks_include(&networks, &(struct sockaddr_storage){.ss_family = AF_UNSPEC}));
}

static void a_mapped_address_is_ipv4_on_both_sides(void **state)
{
	assert_true(includes("10.0.0.0/8", "::ffff:10.1.2.3"));
	assert_true(includes("::ffff:10.0.0.0/104", "10.1.2.3"));
	assert_false(includes("::ffff:10.0.0.0/104", "11.1.2.3"));
	assert_false(includes("10.0.0.0/8", "a00::1"));
	assert_false(includes("a00::/32", "10.0.0.0"));
}

static void bad_input_is_named(void **state)
{
	static const char *const malformed[] = {
		"web",   "10.0.0", "010.0.0.1",    "10.0.0.1:9092", "10.0.0.*",
		"[::1]", "/8",     "fe80::1%eth0", "yes",           "10.0.0.1-10.0.0.9"};
	for (size_t i = 0; i < sizeof malformed / sizeof malformed[0]; i++)
		assert_refused(malformed[i], "is not an IP address or network");
	assert_refused("10.0.0.0/8,web", "'web'");
	assert_refused("10.0.0.0/", "from 0 to 32");
	assert_refused("10.0.0.0/33", "from 0 to 32");
	assert_refused("10.0.0.0/4294967304", "from 0 to 32");
	assert_refused("10.0.0.0/255.0.0.0", "from 0 to 32");
	assert_refused("fd00::/129", "from 0 to 128");
	assert_refused("10.88.0.1/16", "write 10.88.0.0/16");
	assert_refused("fd00::1/64", "write fd00::/64");
	assert_refused(" , ", "expected at least one network");
}

static void the_whole_internet_is_too_wide(void **state)
{
	static const char *const wide[] = {"0.0.0.0/0", "128.0.0.0/1", "10.0.0.0/7",        "0.0.0.0", "::/0",
	                                   "::",        "2000::/3",    "::ffff:0.0.0.0/96", "::/64",   "2001:db8::/31"};
	for (size_t i = 0; i < sizeof wide / sizeof wide[0]; i++)
		assert_refused(wide[i], "too broad");
}

static void their_number_is_limited(void **state)
{
	char list[16 * (ACCEPTOR_NETWORKS_MAX + 1)];
	size_t size = 0;
	for (unsigned i = 1; i <= ACCEPTOR_NETWORKS_MAX; i++)
		size += (size_t)snprintf(list + size, sizeof list - size, "10.0.0.%u,", i);
	assert_true(includes(list, "10.0.0.32"));
	snprintf(list + size, sizeof list - size, "10.0.1.1");
	assert_refused(list, "too many networks (at most 32)");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_network_ends_exactly_at_its_prefix),
		cmocka_unit_test(an_address_includes_only_itself),
		cmocka_unit_test(a_mapped_address_is_ipv4_on_both_sides),
		cmocka_unit_test(bad_input_is_named),
		cmocka_unit_test(the_whole_internet_is_too_wide),
		cmocka_unit_test(their_number_is_limited),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
