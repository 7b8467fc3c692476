/* The members behind the name of a service. */
#include "base/channel/channel.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tests/base/channel/resolving.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))

static const struct name_record zone[] = {
	{"n1.test", NAME_A, "127.0.0.11"},
	{"n2.test", NAME_A, "127.0.0.12"},
	{"n3.test", NAME_AAAA, "::1"},
	{"all.test", NAME_A, "127.0.0.11"},
	{"all.test", NAME_A, "127.0.0.12"},
	{"mute.test", NAME_CNAME, "nowhere.test"},
	{"_clog._tcp.test", NAME_SRV, "20 0 7402 n2.test"},
	{"_clog._tcp.test", NAME_SRV, "30 0 7403 n3.test"},
	{"_clog._tcp.test", NAME_SRV, "10 0 7401 n1.test"},
	{"_clog._tcp.test", NAME_SRV, "5 0 7400 gone.test"},
	{"_clog._tcp.test", NAME_A, "127.0.0.99"},
	{"_none._tcp.test", NAME_SRV, "0 0 0 ."},
	{"_gone._tcp.test", NAME_SRV, "0 0 7400 gone.test"},
	{"_gone._tcp.test", NAME_SRV, "1 0 7400 also-gone.test"},
	{"_addressed._tcp.test", NAME_A, "127.0.0.99"},
	{"ports.test", NAME_SRV, "0 0 8400 n1.test"},
	{"ports.test", NAME_SRV, "1 0 7400 n2.test"},
	{"ports.test", NAME_SRV, "0 0 9400 n3.test"},
	{"ports.test", NAME_A, "127.0.0.99"},
	{"another.test", NAME_CNAME, "ports.test"},
	{"same._tcp.test", NAME_SRV, "0 0 7400 n1.test"},
	{"same._tcp.test", NAME_SRV, "1 0 7400 all.test"},
};

static int set_up(void **state)
{
	return resolving_set_up(state, zone, COUNT(zone));
}

static void assert_members(void *state, const char *name_and_port, const char *text)
{
	struct outcome outcome = resolving_service(state, name_and_port);
	assert_string_equal(outcome.sentence, "");
	assert_int_equal(outcome.status, 0);
	assert_string_equal(resolving_text(&outcome), text);
}

static void assert_none(void *state, const char *name_and_port, int status, const char *sentence)
{
	struct outcome outcome = resolving_service(state, name_and_port);
	assert_string_equal(outcome.sentence, sentence);
	assert_int_equal(outcome.status, status);
}

static void records_come_by_priority_with_their_ports_and_without_those_that_are_gone(void **state)
{
	assert_members(*state, "_clog._tcp.test:1", "127.0.0.11:7401 127.0.0.12:7402 [::1]:7403");
	assert_members(*state, "_clog._tcp.test:7403", "127.0.0.11:7401 127.0.0.12:7402 [::1]:7403");
}

static void a_name_without_records_has_its_addresses_with_the_port_given(void **state)
{
	struct outcome outcome = resolving_service(*state, "all.test:7400");
	assert_int_equal(outcome.status, 0);
	assert_int_equal(outcome.resolved.count, 2);
	assert_non_null(strstr(resolving_text(&outcome), "127.0.0.11:7400"));
	assert_non_null(strstr(resolving_text(&outcome), "127.0.0.12:7400"));
}

static void a_name_with_records_has_those_and_not_its_addresses(void **state)
{
	struct outcome outcome = resolving_service(*state, "ports.test:1");
	assert_int_equal(outcome.status, 0);
	assert_int_equal(outcome.resolved.count, 3);
	assert_non_null(strstr(resolving_text(&outcome), "127.0.0.11:8400"));
	assert_non_null(strstr(resolving_text(&outcome), "[::1]:9400"));
	assert_non_null(strstr(resolving_text(&outcome), " 127.0.0.12:7400")); /* the last */
}

static void of_a_plain_name_the_records_with_the_port_given_count(void **state)
{
	assert_members(*state, "ports.test:7400", "127.0.0.12:7400");
	assert_members(*state, "another.test:7400", "127.0.0.12:7400");
}

static void an_address_behind_two_records_is_there_once_where_it_is_better(void **state)
{
	struct outcome outcome = resolving_service(*state, "same._tcp.test:7400");
	assert_int_equal(outcome.status, 0);
	assert_string_equal(resolving_text(&outcome), "127.0.0.11:7400 127.0.0.12:7400");
}

static void what_is_not_there_is_told_of(void **state)
{
	assert_none(*state, "gone.test:7400", -ENOENT, "gone.test: host name not found");
	assert_none(*state, "mute.test:7400", -ENOENT, "mute.test: the host name has no IP address in DNS");
	assert_none(*state, "_x._tcp.test:7400", -ENOENT, "_x._tcp.test: host name not found");
	assert_none(*state, "_addressed._tcp.test:7400", -ENOENT, "_addressed._tcp.test: no SRV records found in DNS");
	assert_none(*state, "_none._tcp.test:7400", -ENOENT, "_none._tcp.test: the SRV records do not point to any host");
	struct outcome outcome = resolving_service(*state, "_gone._tcp.test:7400");
	assert_int_equal(outcome.status, -ENOENT);
	assert_non_null(strstr(outcome.sentence, "gone.test: host name not found"));
}

static void addresses_count_if_the_question_for_records_is_not_answered(void **state)
{
	struct resolving *resolving = *state;
	resolving->server.manners.silent_type = NAME_SRV;
	resolver_timeout(resolving->resolver, 1000);
	assert_members(resolving, "n1.test:7400", "127.0.0.11:7400");
	assert_none(resolving, "gone.test:7400", -ETIMEDOUT, "gone.test: the DNS lookup timed out");
	assert_none(resolving, "_clog._tcp.test:1", -ETIMEDOUT, "_clog._tcp.test: the DNS lookup timed out");
}

static void hosts_that_are_not_answered_for_do_not_hide_the_others(void **state)
{
	struct resolving *resolving = *state;
	resolving->server.manners.silent_type = NAME_AAAA;
	resolver_timeout(resolving->resolver, 1000);
	assert_members(resolving, "_clog._tcp.test:1", "127.0.0.11:7401 127.0.0.12:7402");
}

static void a_host_of_the_hosts_file_is_a_service_of_one(void **state)
{
	struct outcome outcome = resolving_service(*state, "localhost:7400");
	assert_int_equal(outcome.status, 0);
	assert_non_null(strstr(resolving_text(&outcome), ":7400"));
}

/* Of hundreds of records the answer comes by TCP; what is above the maxima is left out. */
static void more_records_than_the_maximum_are_left_out(void **state)
{
	struct resolving *resolving = *state;
	struct name_record many[1 + 4 * RESOLVE_RECORDS_MAX];
	char texts[COUNT(many)][40];
	many[0] = (struct name_record){"n.test", NAME_A, "127.0.0.11"};
	for (unsigned i = 1; i < COUNT(many); i++) {
		snprintf(texts[i], sizeof texts[i], "%u 0 %u n.test", i, i);
		many[i] = (struct name_record){"_many._tcp.test", NAME_SRV, texts[i]};
	}
	resolving->server.records = many;
	resolving->server.count = COUNT(many);
	resolving->server.manners.truncated = true;
	struct outcome outcome = resolving_service(resolving, "_many._tcp.test:1");
	assert_int_equal(outcome.status, 0);
	assert_int_equal(outcome.resolved.count, RESOLVE_ADDRESSES_MAX);
	assert_int_equal(strncmp(resolving_text(&outcome), "127.0.0.11:1 127.0.0.11:2 127.0.0.11:3 ", 39), 0);
}

static void equal_records_are_tried_in_any_order(void **state)
{
	struct resolving *resolving = *state;
	const struct name_record equals[] = {{"n1.test", NAME_A, "127.0.0.11"},
	                                     {"n2.test", NAME_A, "127.0.0.12"},
	                                     {"_clog._tcp.test", NAME_SRV, "0 1 7400 n1.test"},
	                                     {"_clog._tcp.test", NAME_SRV, "0 1 7400 n2.test"}};
	bool first[2] = {false, false};
	resolving->server.records = equals;
	resolving->server.count = COUNT(equals);
	/* One in 2^99 that this fails although all is well: a third of the draws is for each, at the least. */
	for (unsigned i = 0; i < 300 && !(first[0] && first[1]); i++) {
		struct outcome outcome = resolving_service(resolving, "_clog._tcp.test:1");
		assert_int_equal(outcome.resolved.count, 2);
		first[strncmp(resolving_text(&outcome), "127.0.0.12", 10) == 0] = true;
	}
	assert_true(first[0] && first[1]);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, resolving_tear_down)
	const struct CMUnitTest tests[] = {
		TEST(records_come_by_priority_with_their_ports_and_without_those_that_are_gone),
		TEST(a_name_without_records_has_its_addresses_with_the_port_given),
		TEST(a_name_with_records_has_those_and_not_its_addresses),
		TEST(of_a_plain_name_the_records_with_the_port_given_count),
		TEST(an_address_behind_two_records_is_there_once_where_it_is_better),
		TEST(what_is_not_there_is_told_of),
		TEST(addresses_count_if_the_question_for_records_is_not_answered),
		TEST(hosts_that_are_not_answered_for_do_not_hide_the_others),
		TEST(a_host_of_the_hosts_file_is_a_service_of_one),
		TEST(more_records_than_the_maximum_are_left_out),
		TEST(equal_records_are_tried_in_any_order),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
