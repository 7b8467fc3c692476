#include "tests/cmd/reading.h"

#include "service/service.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LISTENERS "to listen for clients, set the option 'http', 'grpc' or 'kafka' to HOST:PORT"
#define AFTER_OPTION "check whether an earlier option lacks its value, and write a switch as --NAME or --NAME=no"
#define ONLY_OPTIONS                                                                                                   \
	"clogd takes only options with one value each, as in '--data DIR --join A,B'; commands belong to 'clog'"

static void data_alone_is_enough(void **state)
{
	(void)state;
	accept_words(WORDS("--data", "/x"), WORDS());
	assert_int_equal(options.action, OPTIONS_RUN);
	assert_string_equal(options.data, "/x");
	assert_int_equal(options.mount_count, 0);
	assert_null(options.owner);
	assert_int_equal(options.uid, geteuid());
	assert_int_equal(options.gid, getegid());
	assert_int_equal(options.mode, 0644);
	assert_null(options.name);
	assert_null(options.config);
	assert_true(options.guard);
	assert_false(options.allow_other);
}

static void all_options_are_taken(void **state)
{
	(void)state;
	accept_words(WORDS("--data=/x", "--mount", "/y", "--name", "a-1_b.C", "--guard", "no", "--allow-other"),
	             WORDS());
	assert_string_equal(options.data, "/x");
	assert_mounts(WORDS("/y"));
	assert_string_equal(options.name, "a-1_b.C");
	assert_false(options.guard);
	assert_true(options.allow_other);
	accept_words(WORDS("--allow-other=no", "--guard=true", "--data", "/x", "--"), WORDS());
	assert_true(options.guard);
	assert_false(options.allow_other);
	accept_words(WORDS("--allow-other=true", "--guard=false", "--data", "/x", "--"), WORDS());
	assert_false(options.guard);
	assert_true(options.allow_other);
}

static void the_last_of_repeated_options_counts(void **state)
{
	(void)state;
	accept_words(WORDS("--data", "/x", "--data", "/y"), WORDS());
	assert_string_equal(options.data, "/y");
}

static void kafka_has_defaults_and_bounds(void **state)
{
	(void)state;
	accept_words(WORDS("--data", "/x", "--kafka", "h:9092"), WORDS());
	assert_string_equal(options.kafka, "h:9092");
	assert_int_equal(options.kafka_partitions, 1);
	assert_false(options.without_auto_create);
	accept_words(WORDS("--data", "/x", "--kafka-partitions", "10000", "--kafka-auto-create", "no"),
	             WORDS("CLOG_KAFKA", "[::]:9092", "CLOG_KAFKA_ADVERTISE", "n1:19092"));
	assert_string_equal(options.kafka_advertise, "n1:19092");
	assert_int_equal(options.kafka_partitions, 10000);
	assert_true(options.without_auto_create);
	refuse_words(WORDS("--kafka", "9092"), WORDS(),
	             "--kafka: invalid address '9092': expected HOST:PORT, such as 127.0.0.1:8080 (no scheme; ports 1 "
	             "to 65535)");
	refuse_words(WORDS("--kafka-partitions", "10001"), WORDS(),
	             "--kafka-partitions must be a number from 1 to 10000, not '10001'");
	refuse_words(WORDS("--kafka-partitions", "0"), WORDS(),
	             "--kafka-partitions must be a number from 1 to 10000, not '0'");
	refuse_words(
		WORDS("--kafka-advertise", "0.0.0.0:1"), WORDS(),
		"--kafka-advertise: clients cannot connect to the wildcard address '0.0.0.0:1'; specify a host name "
		"or a reachable address");
	refuse_words(WORDS("--data", "/x", "--kafka-advertise", "h:1"), WORDS(),
	             "--kafka-advertise needs --kafka HOST:PORT");
}

static void help_and_version_need_nothing_else(void **state)
{
	(void)state;
	accept_words(WORDS("--help"), WORDS());
	assert_int_equal(options.action, OPTIONS_HELP);
	accept_words(WORDS("--version"), WORDS("CLOG_GUARD", "maybe"));
	assert_int_equal(options.action, OPTIONS_VERSION);
	accept_words(WORDS("--data", "/x", "--help", "--no-such"), WORDS());
	assert_int_equal(options.action, OPTIONS_HELP);
}

static void help_names_the_options_and_the_rule_for_variables(void **state)
{
	(void)state;
	static const char *const words[] = {
		"--data",    "--mount",   "--name",     "--guard",        "--allow-other", "--config",     "--help",
		"--version", "--peer",    "--join",     "--advertise",    "--tls",         "--grpc",       "--owner",
		"--mode",    "--tls-min", "--jwt-keys", "--jwt-audience", "--level",       "--background",
		"CLOG_TLS_MIN"};
	for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
		assert_non_null(strstr(options_help, words[i]));
}

static void data_is_demanded(void **state)
{
	(void)state;
	const char *const sentence = "no data folder: pass --data DIR, or --config FILE with a line 'data: DIR'";
	refuse_words(WORDS(), WORDS(), sentence);
	refuse_words(WORDS("--mount", "/y"), WORDS("CLOG_DATA", ""), sentence);
}

static void an_unknown_option_is_named(void **state)
{
	(void)state;
	refuse_words(WORDS("--data", "/x", "--port", "80"), WORDS(), "unknown option '--port'; " LISTENERS);
	refuse_words(WORDS("--port=80"), WORDS(), "unknown option '--port=80'; " LISTENERS);
	refuse_words(WORDS("-x"), WORDS(), "unknown option '-x'; see 'clogd --help' for all options");
	refuse_words(WORDS("--data", "/x", "-vd"), WORDS(), "unknown option '-vd'; see 'clogd --help' for all options");
}

static void a_stray_argument_is_named(void **state)
{
	(void)state;
	refuse_words(WORDS("--data", "/x", "/y"), WORDS(), "unexpected argument '/y'; " ONLY_OPTIONS);
	refuse_words(WORDS("/y", "--data", "/x"), WORDS(), "unexpected argument '/y'; " ONLY_OPTIONS);
	refuse_words(WORDS("--data", "/x", "--", "--mount"), WORDS(), "unexpected argument '--mount'; " AFTER_OPTION);
	refuse_words(WORDS("--data", "/x", "-"), WORDS(), "unexpected argument '-'; " ONLY_OPTIONS);
	refuse_words(WORDS("--data", "/x", ""), WORDS(), "unexpected argument ''; " ONLY_OPTIONS);
	refuse_words(WORDS("--data", "/x", "--allow-other", "yes"), WORDS(),
	             "unexpected argument 'yes'; " AFTER_OPTION);
}

static void a_missing_or_needless_value_is_named(void **state)
{
	(void)state;
	refuse_words(WORDS("--data"), WORDS(), "--data needs a value; see 'clogd --help'");
	refuse_words(WORDS("--data", "/x", "--config"), WORDS(), "--config needs a value; see 'clogd --help'");
	refuse_words(WORDS("--help=all"), WORDS(), "--help takes no value");
}

static void wrong_values_are_named_with_where_they_stand(void **state)
{
	(void)state;
	refuse_words(WORDS("--data", ""), WORDS(), "--data must not be empty");
	refuse_words(WORDS("--allow-other="), WORDS(), "--allow-other must not be empty");
	refuse_words(WORDS("--guard", "maybe"), WORDS(), "--guard must be yes or no, not 'maybe'");
	refuse_words(WORDS("--allow-other=2"), WORDS(), "--allow-other must be yes or no, not '2'");
	refuse_words(WORDS("--data", "/x"), WORDS("CLOG_GUARD", "2"), "CLOG_GUARD must be yes or no, not '2'");
	/* Also where another source would have had its way. */
	refuse_words(WORDS("--data", "/x", "--guard", "no"), WORDS("CLOG_GUARD", "2"),
	             "CLOG_GUARD must be yes or no, not '2'");
}

static void an_older_tls_is_for_who_asks_for_it(void **state)
{
	(void)state;
	accept_words(WORDS("--data=/x"), WORDS());
	assert_false(options.tls_1_2);
	accept_words(WORDS("--data=/x", "--tls-min", "1.2"), WORDS("CLOG_TLS_MIN", "1.3"));
	assert_true(options.tls_1_2);
	accept_words(WORDS("--data=/x"), WORDS("CLOG_TLS_MIN", "1.2"));
	assert_true(options.tls_1_2);
	accept_words(WORDS("--data=/x", "--tls-min=1.3"), WORDS("CLOG_TLS_MIN", "1.2"));
	assert_false(options.tls_1_2);
	refuse_words(WORDS("--data=/x", "--tls-min=1.1"), WORDS(), "--tls-min must be 1.2 or 1.3, not '1.1'");
	refuse_words(WORDS("--data=/x"), WORDS("CLOG_TLS_MIN", "TLS1.2"),
	             "CLOG_TLS_MIN must be 1.2 or 1.3, not 'TLS1.2'");
}

static void plaintext_networks_are_off_unless_they_are_named(void **state)
{
	(void)state;
	accept_words(WORDS("--data=/x"), WORDS());
	assert_int_equal(options.plaintext.count, 0);
	accept_words(WORDS("--data=/x"), WORDS("CLOG_PLAINTEXT_FROM", "10.0.0.0/8,::1"));
	assert_int_equal(options.plaintext.count, 2);
	accept_words(WORDS("--data=/x", "--plaintext-from=::1"), WORDS("CLOG_PLAINTEXT_FROM", "10.0.0.0/8,::1"));
	assert_int_equal(options.plaintext.count, 1);
	refuse_words(WORDS("--data=/x", "--plaintext-from=,"), WORDS(), "--plaintext-from: expected at least one network");
}

static void keys_for_web_tokens_are_told_of(void **state)
{
	(void)state;
	char audience[CONFIG_AUDIENCE_SIZE + 1], sentence[128];
	accept_words(WORDS("--data=/x"), WORDS());
	assert_null(options.jwt_keys);
	assert_null(options.jwt_audience);
	accept_words(WORDS("--data=/x", "--jwt-keys", "/keys"), WORDS("CLOG_JWT_AUDIENCE", "shop"));
	assert_string_equal(options.jwt_keys, "/keys");
	assert_string_equal(options.jwt_audience, "shop");
	char *const text = options_render(&options);
	assert_non_null(strstr(text, "\njwt-keys: /keys\njwt-audience: \"shop\"\n"));
	free(text);
	assert_false(options.jwt_any_audience);
	refuse_words(WORDS("--data=/x", "--jwt-audience", "shop"), WORDS(), "--jwt-audience needs --jwt-keys DIR");
	refuse_words(WORDS("--data=/x", "--jwt-issuer", "idp"), WORDS(), "--jwt-issuer needs --jwt-keys DIR");
	accept_words(WORDS("--data=/x", "--jwt-keys", "/k", "--jwt-any-audience"), WORDS("CLOG_JWT_ISSUER", "idp"));
	assert_true(options.jwt_any_audience);
	assert_string_equal(options.jwt_issuer, "idp");
	refuse_words(WORDS("--data=/x", "--http-name", "log.example.com"), WORDS(),
	             "--http-name needs --http HOST:PORT");
	memset(audience, 'a', sizeof audience - 1);
	audience[CONFIG_AUDIENCE_SIZE] = '\0';
	snprintf(sentence, sizeof sentence, "--jwt-audience is longer than %d bytes", CONFIG_AUDIENCE_SIZE - 1);
	refuse_words(WORDS("--data=/x", "--jwt-keys", "/k", "--jwt-audience", audience), WORDS(), sentence);
	accept_words(WORDS("--data=/x", "--jwt-keys", "/k", "--jwt-audience", audience + 1), WORDS());
}

static void names_that_no_member_has_are_refused(void **state)
{
	(void)state;
#define RULE ": use at most 63 letters, digits, '.', '_' or '-', and do not start with a dot"
	refuse_words(WORDS("--data", "/x", "--name", ".a"), WORDS(), "--name: invalid member name '.a'" RULE);
	refuse_words(WORDS("--data", "/x", "--name", "a/b"), WORDS(), "--name: invalid member name 'a/b'" RULE);
	refuse_words(WORDS("--data", "/x"), WORDS("CLOG_NAME", "a b"), "CLOG_NAME: invalid member name 'a b'" RULE);
	refuse_words(WORDS("--data", "/x", "--name", "gr\u00fcn"), WORDS(),
	             "--name: invalid member name 'gr\u00fcn'" RULE);
#define TEN "abcdefghij"
	accept_words(WORDS("--data", "/x", "--name", TEN TEN TEN TEN TEN TEN "abc"), WORDS());
	refuse_words(WORDS("--data", "/x", "--name", TEN TEN TEN TEN TEN TEN "abcd"), WORDS(),
	             "--name: invalid member name '" TEN TEN TEN TEN TEN TEN "abcd'" RULE);
}

static void members_that_start_together_are_told_of_each_other(void **state)
{
	(void)state;
	accept_words(WORDS("--data=/x", "--peer=n1:1", "--join=n1:1,n2:1"), WORDS());
	assert_false(options.bootstrap);
	accept_words(WORDS("--data=/x", "--peer=n1:1", "--join=n1:1,n2:1", "--bootstrap"), WORDS());
	assert_true(options.bootstrap);
	char *const text = options_render(&options);
	assert_non_null(strstr(text, "\nbootstrap: yes\n"));
	free(text);
#define LIST "--bootstrap needs --join with the HOST:PORT of every initial member, including this member"
	refuse_words(WORDS("--data=/x"), WORDS("CLOG_BOOTSTRAP", "yes"), LIST);
	refuse_words(WORDS("--data=/x", "--peer=n1:1", "--join=n1:1,dns:n:1", "--bootstrap"), WORDS(), LIST);
#undef LIST
}

static void a_member_among_others_is_told_of_them(void **state)
{
	(void)state;
	accept_words(WORDS("--data=/x", "--peer", "[::]:7400", "--advertise=n1:7400", "--tls=/t",
	                   "--join=n2:1,[::1]:65535,dns:clog.example:7400", "--grpc=[::1]:8400"),
	             WORDS());
	assert_string_equal(options.peer, "[::]:7400");
	assert_string_equal(options.advertise, "n1:7400");
	assert_string_equal(options.join, "n2:1,[::1]:65535,dns:clog.example:7400");
	assert_string_equal(options.tls, "/t");
	assert_string_equal(options.grpc, "[::1]:8400");
	accept_words(WORDS("--data=/x"), WORDS("CLOG_PEER", "n1:1", "CLOG_JOIN", "n2:2", "CLOG_TLS", "/t",
	                                       "CLOG_ADVERTISE", "a:3", "CLOG_GRPC", "n1:4"));
	assert_string_equal(options.grpc, "n1:4");
	assert_string_equal(options.peer, "n1:1");
	assert_string_equal(options.join, "n2:2");
	accept_words(WORDS("--data=/x"), WORDS());
	assert_null(options.peer);
	assert_null(options.advertise);
	assert_null(options.join);
	assert_null(options.tls);
	assert_null(options.grpc);
}

static void clients_are_told_where_members_reach_it(void **state)
{
	(void)state;
	char text[OPTIONS_CLIENTS_SIZE];
	const struct options told = {.grpc = "[::]:8400", .peer = "0.0.0.0:7400", .advertise = "n1.example:7400"};
	assert_string_equal(options_clients_address(&told, told.grpc, "", text), "n1.example:8400");
	const struct options started_again = {.grpc = "0.0.0.0:8400"};
	assert_string_equal(options_clients_address(&started_again, started_again.grpc, "[fd00::1]:7400", text),
	                    "[fd00::1]:8400");
	assert_null(options_clients_address(&started_again, started_again.grpc, "", text));
	const struct options at_one = {.grpc = "127.0.0.1:8400", .peer = "127.0.0.2:7400"};
	assert_null(options_clients_address(&at_one, at_one.grpc, "", text));
}

static void addresses_that_are_none_are_refused(void **state)
{
	(void)state;
	static const char *const wrong[] = {"n1",    "n1:",   ":7400",    "n1:0",     "n1:65536",
	                                    "n1:-1", "n1:7 ", "::1:7400", "n1:123456"};
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
		char sentence[256];
		snprintf(sentence, sizeof sentence,
		         "--peer: invalid address '%s': expected HOST:PORT, such as 127.0.0.1:8080 (no scheme; ports 1 "
		         "to 65535)",
		         wrong[i]);
		refuse_words(WORDS("--data=/x", "--peer", wrong[i]), WORDS(), sentence);
		snprintf(sentence, sizeof sentence,
		         "--grpc: invalid address '%s': expected HOST:PORT, such as 127.0.0.1:8080 (no scheme; ports 1 "
		         "to 65535)",
		         wrong[i]);
		refuse_words(WORDS("--data=/x", "--grpc", wrong[i]), WORDS(), sentence);
		snprintf(sentence, sizeof sentence,
		         "CLOG_ADVERTISE: invalid address '%s': expected HOST:PORT, such as 127.0.0.1:8080 (no scheme; "
		         "ports 1 to 65535)",
		         wrong[i]);
		refuse_words(WORDS("--data=/x", "--peer=n:1"), WORDS("CLOG_ADVERTISE", wrong[i]), sentence);
		snprintf(sentence, sizeof sentence, "--join: invalid address '%s': expected HOST:PORT or dns:NAME:PORT",
		         wrong[i]);
		refuse_words(WORDS("--data=/x", "--peer=n:1", "--join", wrong[i]), WORDS(), sentence);
	}
	refuse_words(WORDS("--data=/x", "--peer=n:1", "--join=a:1,,b:2"), WORDS(),
	             "--join: invalid address '': expected HOST:PORT or dns:NAME:PORT");
	refuse_words(WORDS("--data=/x", "--peer=n:1", "--join=dns:a"), WORDS(),
	             "--join: invalid address 'dns:a': expected HOST:PORT or dns:NAME:PORT");
	refuse_words(WORDS("--data=/x", "--peer=n:1", "--join",
	                   "a:1,a:2,a:3,a:4,a:5,a:6,a:7,a:8,a:9,a:10,a:11,a:12,a:13,a:14,a:15,a:16,a:17"),
	             WORDS(), "--join: too many addresses (at most 16)");
	char longer[CONFIG_ADDRESS_SIZE + 1] = {0};
	memset(longer, 'a', CONFIG_ADDRESS_SIZE - 2);
	longer[CONFIG_ADDRESS_SIZE - 2] = ':';
	longer[CONFIG_ADDRESS_SIZE - 1] = '1';
	assert_int_equal(read_words(WORDS("--data=/x", "--peer", longer), WORDS()), -EINVAL);
	accept_words(WORDS("--data=/x", "--peer", longer + 1), WORDS());
}

static void who_joins_or_advertises_has_to_listen(void **state)
{
	(void)state;
	refuse_words(WORDS("--data=/x", "--join=n2:1"), WORDS(),
	             "--join needs --peer HOST:PORT, the address on which this member listens for the others");
	refuse_words(WORDS("--data=/x", "--advertise=n2:1"), WORDS(),
	             "--advertise needs --peer HOST:PORT, the address on which this member listens for the others");
}

static void an_owner_and_a_mode_are_taken(void **state)
{
	(void)state;
	accept_words(WORDS("--data=/x", "--owner", "nobody:root", "--mode=0660", "--allow-other"), WORDS());
	assert_string_equal(options.owner, "nobody:root");
	assert_int_equal(options.uid, 65534);
	assert_int_equal(options.gid, 0);
	assert_int_equal(options.mode, 0660);
	accept_words(WORDS("--data=/x"), WORDS("CLOG_OWNER", "nobody", "CLOG_MODE", "0", "CLOG_ALLOW_OTHER", "yes"));
	assert_int_equal(options.uid, 65534);
	assert_int_equal(options.gid, 65534);
	assert_int_equal(options.mode, 0);
	accept_words(WORDS("--data=/x", "--owner=root", "--mode=600"),
	             WORDS("CLOG_OWNER", "nobody", "CLOG_MODE", "666"));
	assert_int_equal(options.uid, 0);
	assert_int_equal(options.mode, 0600);
}

static void the_options_for_writers_are_taken_or_named(void **state)
{
	(void)state;
	accept_words(WORDS("--data=/x"), WORDS());
	assert_true(options.append_timeout_ms == 0 && !options.split_long_lines);
	accept_words(WORDS("--data=/x", "--append-timeout", "never"), WORDS("CLOG_LONG_LINES", "split"));
	assert_true(options.append_timeout_ms == SERVICE_NEVER && options.split_long_lines);
	accept_words(WORDS("--data=/x", "--long-lines=refuse"), WORDS("CLOG_APPEND_TIMEOUT", "2 hours"));
	assert_true(options.append_timeout_ms == 7200000 && !options.split_long_lines);
	refuse_words(WORDS("--data=/x", "--append-timeout=0s"), WORDS(),
	             "--append-timeout must be at least 1s or 'never', not '0s'");
	refuse_words(WORDS("--data=/x", "--long-lines=cut"), WORDS(),
	             "--long-lines must be 'refuse' or 'split', not 'cut'");
	assert_int_equal(read_words(WORDS("--data=/x", "--append-timeout=soon"), WORDS()), -EINVAL);
	assert_non_null(strstr(err.text, "--append-timeout must be a duration or 'never': "));
}

static void an_owner_or_a_mode_that_is_none_is_named(void **state)
{
	(void)state;
	refuse_words(WORDS("--data=/x", "--mode", "8"), WORDS(),
	             "--mode: invalid mode '8': expected octal permissions of at most 666, such as 640");
	refuse_words(WORDS("--data=/x"), WORDS("CLOG_MODE", "777"),
	             "CLOG_MODE: invalid mode '777': expected octal permissions of at most 666, such as 640");
	refuse_words(WORDS("--data=/x", "--owner", "no-such-user"), WORDS(),
	             "--owner: unknown user 'no-such-user'; see 'getent passwd'");
	refuse_words(WORDS("--data=/x"), WORDS("CLOG_OWNER", "root:no-such-group"),
	             "CLOG_OWNER: unknown group 'no-such-group'; see 'getent group'");
	refuse_words(WORDS("--data=/x", "--mode="), WORDS(), "--mode must not be empty");
}

static void an_owner_who_would_not_get_in_is_refused(void **state)
{
	(void)state;
	refuse_words(WORDS("--data=/x", "--owner=4100000001:0"), WORDS(),
	             "--owner 4100000001:0 needs --allow-other: without it, only the user running clogd can access the "
	             "mount");
}

static void a_collector_of_traces_is_taken(void **state)
{
	(void)state;
	accept_words(WORDS("--data=/x"), WORDS());
	assert_null(options.trace);
	accept_words(WORDS("--data=/x", "--trace", "http://c:4318"), WORDS("CLOG_TRACE_SAMPLE", "0.01"));
	char *const text = options_render(&options);
	assert_non_null(strstr(text, "\ntrace: \"http://c:4318\"\ntrace-sample: \"0.01\"\n"));
	free(text);
}

static void mounts_may_be_several(void **state)
{
	(void)state;
	accept_words(WORDS("--data=/x", "--mount", "/a", "--mount=/b", "--mount=/c"), WORDS("CLOG_MOUNT", "/y"));
	assert_mounts(WORDS("/a", "/b", "/c"));
	accept_words(WORDS("--data=/x", "--mount=1", "--mount=2", "--mount=3", "--mount=4", "--mount=5", "--mount=6",
	                   "--mount=7", "--mount=8"),
	             WORDS());
	assert_mounts(WORDS("1", "2", "3", "4", "5", "6", "7", "8"));
	refuse_words(WORDS("--data=/x", "--mount=1", "--mount=2", "--mount=3", "--mount=4", "--mount=5", "--mount=6",
	                   "--mount=7", "--mount=8", "--mount=9"),
	             WORDS(), "--mount: too many folders (at most 8)");
	refuse_words(WORDS("--data=/x", "--mount=1", "--mount="), WORDS(), "--mount must not be empty");
}

static void a_path_that_is_too_long_is_refused(void **state)
{
	(void)state;
	char path[CONFIG_PATH_SIZE + 1];
	memset(path, '/', sizeof path);
	path[CONFIG_PATH_SIZE] = '\0';
	refuse_words(WORDS("--data", path), WORDS(), "--data is longer than 4095 bytes");
	path[CONFIG_PATH_SIZE - 1] = '\0';
	accept_words(WORDS("--data", path), WORDS());
}

static void the_environment_is_read(void **state)
{
	(void)state;
	accept_words(WORDS(), WORDS("CLOG_DATA", "/x", "CLOG_MOUNT", "/y", "CLOG_NAME", "one", "CLOG_GUARD", "no",
	                            "CLOG_ALLOW_OTHER", "yes"));
	assert_string_equal(options.data, "/x");
	assert_mounts(WORDS("/y"));
	assert_string_equal(options.name, "one");
	assert_false(options.guard);
	assert_true(options.allow_other);
}

static void the_hosts_first_label_is_a_name(void **state)
{
	(void)state;
	char name[CONFIG_NAME_SIZE];
	assert_int_equal(options_host_name("one", name, &err), 0);
	assert_string_equal(name, "one");
	assert_int_equal(options_host_name("node-2.example.org", name, &err), 0);
	assert_string_equal(name, "node-2");
}

static void a_host_whose_name_will_not_do_is_named(void **state)
{
	(void)state;
	static const char *const hosts[] = {"", ".example.org", "two words",
	                                    TEN TEN TEN TEN TEN TEN "abcd.example.org"};
	for (size_t i = 0; i < sizeof hosts / sizeof hosts[0]; i++) {
		char name[CONFIG_NAME_SIZE], sentence[256];
		assert_int_equal(options_host_name(hosts[i], name, &err), -EINVAL);
		snprintf(sentence, sizeof sentence,
		         "the host name '%s' is not a valid member name; choose one with --name", hosts[i]);
		assert_string_equal(err.text, sentence);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(data_alone_is_enough),
		cmocka_unit_test(all_options_are_taken),
		cmocka_unit_test(the_last_of_repeated_options_counts),
		cmocka_unit_test(kafka_has_defaults_and_bounds),
		cmocka_unit_test(help_and_version_need_nothing_else),
		cmocka_unit_test(help_names_the_options_and_the_rule_for_variables),
		cmocka_unit_test(data_is_demanded),
		cmocka_unit_test(an_unknown_option_is_named),
		cmocka_unit_test(a_stray_argument_is_named),
		cmocka_unit_test(a_missing_or_needless_value_is_named),
		cmocka_unit_test(wrong_values_are_named_with_where_they_stand),
		cmocka_unit_test(an_older_tls_is_for_who_asks_for_it),
		cmocka_unit_test(plaintext_networks_are_off_unless_they_are_named),
		cmocka_unit_test(keys_for_web_tokens_are_told_of),
		cmocka_unit_test(names_that_no_member_has_are_refused),
		cmocka_unit_test(members_that_start_together_are_told_of_each_other),
		cmocka_unit_test(a_member_among_others_is_told_of_them),
		cmocka_unit_test(clients_are_told_where_members_reach_it),
		cmocka_unit_test(addresses_that_are_none_are_refused),
		cmocka_unit_test(who_joins_or_advertises_has_to_listen),
		cmocka_unit_test(an_owner_and_a_mode_are_taken),
		cmocka_unit_test(the_options_for_writers_are_taken_or_named),
		cmocka_unit_test(an_owner_or_a_mode_that_is_none_is_named),
		cmocka_unit_test(an_owner_who_would_not_get_in_is_refused),
		cmocka_unit_test(a_collector_of_traces_is_taken),
		cmocka_unit_test(mounts_may_be_several),
		cmocka_unit_test(a_path_that_is_too_long_is_refused),
		cmocka_unit_test(the_environment_is_read),
		cmocka_unit_test(the_hosts_first_label_is_a_name),
		cmocka_unit_test(a_host_whose_name_will_not_do_is_named),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
