#include "base/error/error.h"
#include "cmd/options/config.h"
#include "tests/disk/allocation.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

static struct config config;

static void accept_text(const char *text)
{
	struct clog_error err = {0};
	memset(&config, 0xff, sizeof config);
	const int status = config_parse(&config, "c.yaml", text, strlen(text), &err);
	if (status != 0)
		fail_msg("%s", err.text);
}

static void refuse_text(const char *text, const char *sentence)
{
	struct clog_error err = {0};
	assert_int_equal(config_parse(&config, "c.yaml", text, strlen(text), &err), -EINVAL);
	assert_int_equal(err.code, -EINVAL);
	assert_string_equal(err.text, sentence);
	/* Without an error to fill in, just the same. */
	assert_int_equal(config_parse(&config, "c.yaml", text, strlen(text), NULL), -EINVAL);
}

static void all_keys_are_read(void **state)
{
	(void)state;
	accept_text("data: /var/lib/clog\nmount: /mnt/clog\nname: one\nguard: no\nallow-other: yes\n");
	assert_string_equal(config.data, "/var/lib/clog");
	assert_string_equal(config.mount[0], "/mnt/clog");
	assert_int_equal(config.mount_count, 1);
	assert_string_equal(config.name, "one");
	assert_int_equal(config.guard, CONFIG_NO);
	assert_int_equal(config.allow_other, CONFIG_YES);
	accept_text("http-name: log.example.com\njwt-issuer: idp\njwt-any-audience: yes\n");
	assert_string_equal(config.http_name, "log.example.com");
	assert_string_equal(config.jwt_issuer, "idp");
	assert_int_equal(config.jwt_any_audience, CONFIG_YES);
	accept_text("trace: http://127.0.0.1:4318\ntrace-sample: 0.01\n");
	assert_string_equal(config.trace, "http://127.0.0.1:4318");
	assert_string_equal(config.trace_sample, "0.01");
	accept_text("jwt-keys: /etc/clog/keys\njwt-audience: shop\n");
	assert_string_equal(config.jwt_keys, "/etc/clog/keys");
	assert_string_equal(config.jwt_audience, "shop");
}

static void other_ways_to_write_the_same_are_read(void **state)
{
	(void)state;
	accept_text("# a comment\n---\n{ data: \"/a b\\tc\", name: 'it', \"guard\": true, allow-other: \"false\" }\n");
	assert_string_equal(config.data, "/a b\tc");
	assert_int_equal(config.mount_count, 0);
	assert_string_equal(config.name, "it");
	assert_int_equal(config.guard, CONFIG_YES);
	assert_int_equal(config.allow_other, CONFIG_NO);
	accept_text("name: 5\r\ndata: gr\u00fcn");
	assert_string_equal(config.name, "5");
	assert_string_equal(config.data, "gr\u00fcn");
}

static void switches_are_read_as_people_type_them(void **state)
{
	(void)state;
	static const char *const yes[] = {"yes", "Yes", "YES", "true", "True", "TRUE", "on", "ON", "\"Yes\""};
	static const char *const no[] = {"no", "No", "NO", "false", "False", "off", "OFF", "'No'"};
	char text[32];
	for (size_t i = 0; i < sizeof yes / sizeof yes[0]; i++) {
		snprintf(text, sizeof text, "guard: %s\n", yes[i]);
		accept_text(text);
		assert_int_equal(config.guard, CONFIG_YES);
	}
	for (size_t i = 0; i < sizeof no / sizeof no[0]; i++) {
		snprintf(text, sizeof text, "guard: %s\n", no[i]);
		accept_text(text);
		assert_int_equal(config.guard, CONFIG_NO);
	}
}

/* Saved by Notepad, by an old Mac, and as "Unicode". */
static void other_encodings_and_line_ends_are_read(void **state)
{
	(void)state;
	accept_text("\xef\xbb\xbf"
	            "data: /x\r\nguard: no\r\n");
	assert_string_equal(config.data, "/x");
	assert_int_equal(config.guard, CONFIG_NO);
	accept_text("data: /x\rguard: no\r");
	assert_string_equal(config.data, "/x");
	assert_int_equal(config.guard, CONFIG_NO);
	static const char wide[] = "\xff\xfe"
				   "d\0a\0t\0a\0:\0 \0/\0\xe4\0\r\0\n";
	assert_int_equal(config_parse(&config, "c.yaml", wide, sizeof wide, NULL), 0);
	assert_string_equal(config.data, "/\u00e4");
}

static void what_its_writer_did_not_mean_is_refused(void **state)
{
	(void)state;
#define QUOTES ": the value has curly quotes; use straight ones (\" or ')"
#define INVISIBLE ": the value contains an invisible character; retype it"
#define SEMICOLON ": the line ends with a semicolon; remove it, or quote the value if the semicolon is part of it"
	refuse_text("name: n1\ndata: \u201c/x\u201d\n", "c.yaml, line 2: \u201c/x\u201d" QUOTES);
	refuse_text("mount: [/a, \u2018/x\u2019]\n", "c.yaml, line 1: \u2018/x\u2019" QUOTES);
	refuse_text("data: /x\u00a0\n", "c.yaml, line 1: /x\u00a0" INVISIBLE);
	refuse_text("data:\u00a0/x\n", "c.yaml, line 1: data:\u00a0/x" INVISIBLE);
	refuse_text("data: /x;\n", "c.yaml, line 1: /x;" SEMICOLON);
	refuse_text("guard: yes;\n", "c.yaml, line 1: yes;" SEMICOLON);
	refuse_text("data: ~/x\n", "c.yaml, line 1: ~/x: ~ is not expanded here; write the full path");
	refuse_text("data: $HOME/x\n",
	            "c.yaml, line 1: $HOME/x: shell variables are not expanded here; write out the value");
	refuse_text("mount: /a, /b\n", "c.yaml, line 1: /a, /b: to specify several folders, use a list: [/one, /two]");
	refuse_text("\xef\xbb\xbf# \u00e4\nmount:\n\t- /x\n",
	            "c.yaml, line 3: YAML does not allow tabs for indentation; use spaces");
	refuse_text("mode: 420\n", "c.yaml: 'mode: 420' looks like 0644 converted to decimal; write 644 (or 0420 if "
	                           "you really mean octal 420)");
	accept_text("data: \"/x;\"\nname: '~/\u201c'\nmount: [/a;b, \"/a, /b\"]\nmode: 0420\n");
	assert_string_equal(config.data, "/x;");
	assert_string_equal(config.name, "~/\u201c");
	assert_string_equal(config.mount[1], "/a, /b");
	char text[400] = "data: /";
	memset(text + 7, 'x', 390); /* the cause is said also where the value is long */
	snprintf(text + 390, 4, ";\n");
	struct clog_error err = {0};
	assert_int_equal(config_parse(&config, "c.yaml", text, strlen(text), &err), -EINVAL);
	assert_non_null(strstr(err.text, SEMICOLON));
}

static void a_file_that_says_nothing_is_accepted(void **state)
{
	(void)state;
	static const char *const texts[] = {"", "\n", "# only a comment\n", "{}\n"};
	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
		accept_text(texts[i]);
		assert_string_equal(config.data, "");
		assert_int_equal(config.mount_count, 0);
		assert_string_equal(config.name, "");
		assert_int_equal(config.guard, CONFIG_UNSET);
		assert_int_equal(config.allow_other, CONFIG_UNSET);
	}
}

static void an_unknown_key_is_named(void **state)
{
	(void)state;
	refuse_text("data: mont\nmount: [mont]\n# mont: /x\n\n\nmont: /y\n",
	            "c.yaml, line 6: unknown key 'mont'; did you mean 'mount'?");
	refuse_text("data: /x\n# a\n# b\nname y\n\npeer: a:1\n",
	            "c.yaml, line 4: invalid YAML: could not find expected ':'; write one 'key: value' per line, "
	            "unindented");
	refuse_text("date: /x\n", "c.yaml, line 1: unknown key 'date'; did you mean 'data'?");
	refuse_text("data: /x\n\nmont: /y\n", "c.yaml, line 3: unknown key 'mont'; did you mean 'mount'?");
	refuse_text("data: /x\nname: y\nDATA: /y\n", "c.yaml, line 3: unknown key 'DATA'; did you mean 'data'?");
	refuse_text("data: /x\nconfig: other.yaml\n",
	            "c.yaml, line 2: unknown key 'config'; this option works only on the command line");
	refuse_text("<<: {data: /x}\n", "c.yaml, line 1: unknown key '<<'; the keys are the options in 'clogd --help'");
}

static void a_value_of_another_type_is_named_with_its_line(void **state)
{
	(void)state;
	refuse_text("name: x\ndata: [/x]\n",
	            "c.yaml, line 2: data must be a single value, not a list or a mapping; write 'data: VALUE'");
	refuse_text("mount: {a: b}\n", "c.yaml, line 1: mount must be one folder, or a list of at most 8");
	refuse_text("name: x\nguard: maybe\n", "c.yaml, line 2: guard must be yes or no");
	refuse_text("guard: 2\n", "c.yaml, line 1: guard must be yes or no");
	refuse_text("guard:\n  - yes\n", "c.yaml, line 2: guard must be yes or no");
	refuse_text("\nallow-other:\n", "c.yaml, line 2: allow-other must be yes or no");
}

static void mount_may_be_a_list(void **state)
{
	(void)state;
	accept_text("data: /x\nmount: [/a, /b]\nowner: nobody:7\nmode: 0640\n");
	assert_int_equal(config.mount_count, 2);
	assert_string_equal(config.mount[0], "/a");
	assert_string_equal(config.mount[1], "/b");
	assert_string_equal(config.data, "/x");
	assert_string_equal(config.owner, "nobody:7");
	assert_string_equal(config.mode, "0640");
	accept_text("mount:\n  - /a\n");
	assert_int_equal(config.mount_count, 1);
	accept_text("mount: [1, 2, 3, 4, 5, 6, 7, 8]\n");
	assert_int_equal(config.mount_count, 8);
	assert_string_equal(config.mount[7], "8");
	refuse_text("mount: [1, 2, 3, 4, 5, 6, 7, 8, 9]\n",
	            "c.yaml, line 1: mount must be one folder, or a list of at most 8");
	refuse_text("name: x\nmount: []\n", "c.yaml, line 2: mount must be one folder, or a list of at most 8");
	refuse_text("mount:\n- /a\n- [/b]\n", "c.yaml, line 2: mount must be one folder, or a list of at most 8");
	refuse_text("mount: [/a, '']\n", "c.yaml, line 1: mount must not be empty");
	refuse_text("mount: [/a]\nmont: /y\n", "c.yaml, line 2: unknown key 'mont'; did you mean 'mount'?");
	refuse_text("mount: [/a]\nguard: maybe\n", "c.yaml, line 2: guard must be yes or no");
	refuse_text("mount: [/a]\nmount: /b\n", "c.yaml, line 2: mount is set more than once; keep one line");
}

static void an_empty_value_is_named(void **state)
{
	(void)state;
	refuse_text("data: ''\n", "c.yaml, line 1: data must not be empty");
	refuse_text("name: x\nmount:\n", "c.yaml, line 2: mount must not be empty");
}

static void a_value_may_be_as_long_as_a_path_and_no_longer(void **state)
{
	(void)state;
	char text[CONFIG_PATH_SIZE + 64];
	char value[CONFIG_PATH_SIZE + 1];
	memset(value, 'x', sizeof value);
	snprintf(text, sizeof text, "data: /%.*s\n", CONFIG_PATH_SIZE - 2, value);
	accept_text(text);
	assert_int_equal(strlen(config.data), CONFIG_PATH_SIZE - 1);
	snprintf(text, sizeof text, "data: /%.*s\n", CONFIG_PATH_SIZE - 1, value);
	refuse_text(text, "c.yaml, line 1: data is longer than 4095 bytes");
	snprintf(text, sizeof text, "name: %.*s\n", CONFIG_NAME_SIZE - 1, value);
	accept_text(text);
	snprintf(text, sizeof text, "name: %.*s\n", CONFIG_NAME_SIZE, value);
	refuse_text(text, "c.yaml, line 1: name is longer than 63 bytes");
}

static void a_key_given_twice_is_named(void **state)
{
	(void)state;
	refuse_text("data: /x\nname: a\ndata: /y\n", "c.yaml, line 3: data is set more than once; keep one line");
	refuse_text("data: /x\nhttp: a:1\nhttp: b:2\nhttp: c:3\n",
	            "c.yaml, line 4: http is set more than once; keep one line");
	accept_text("data: /x\nhttp: \"a:1\"\nname: a\nhttp: b:2\n");
	assert_string_equal(config.http, "b:2");
}

static void what_is_no_mapping_is_refused(void **state)
{
	(void)state;
	const char *const sentence = "c.yaml: expected lines of the form 'key: value', such as 'data: /var/lib/clog'";
	refuse_text("- data\n", sentence);
	refuse_text("some words\n", sentence);
	refuse_text("? [a]\n: b\n", "c.yaml, near line 1: invalid configuration: Internal error");
}

static void what_is_not_yaml_is_refused(void **state)
{
	(void)state;
	refuse_text("\t x", "c.yaml, line 1: YAML does not allow tabs for indentation; use spaces");
	refuse_text("data: /x\n y: z\n", "c.yaml, line 2: invalid YAML: mapping values are not allowed in this "
	                                 "context; write one 'key: value' per line, unindented");
	refuse_text("name: x\ndata: \"/x\n", "c.yaml, line 2: invalid YAML: found unexpected end of stream; write one "
	                                     "'key: value' per line, unindented");
	refuse_text("data: \xff\xfe\n",
	            "c.yaml: invalid YAML: invalid leading UTF-8 octet; write one 'key: value' per line, unindented");
	refuse_text("data: \x01\n", "c.yaml: invalid YAML: control characters are not allowed; write one 'key: value' "
	                            "per line, unindented");
}

static void aliases_are_refused(void **state)
{
	(void)state;
	refuse_text("data: &a /x\nmount: *a\n", "c.yaml, line 2: YAML aliases are not supported");
}

static void a_second_document_is_refused(void **state)
{
	(void)state;
	refuse_text("data: /x\n---\ndata: /y\n", "c.yaml: the file must contain only one YAML document");
}

static void no_bytes_crash_the_reader(void **state)
{
	(void)state;
	static const char *const pieces[] = {"data", "mount",  ": ",  ":",     "\n",  "\n  ", "- ", "[",    "]",
	                                     "{",    "}",      ",",   "'",     "\"",  "&a",   "*a", "? ",   "| \n",
	                                     "> ",   "!!int ", "yes", "guard", "---", "#",    "%",  "\xff", "\\x00"};
	const size_t piece_count = sizeof pieces / sizeof pieces[0];
	uint64_t seed = 7;
	size_t accepted = 0;
	for (int round = 0; round < 50000; round++) {
		char text[128] = "";
		size_t size = 0;
		seed = seed * 6364136223846793005u + 1442695040888963407u;
		for (size_t count = (seed >> 33) % 12; count > 0; count--) {
			seed = seed * 6364136223846793005u + 1442695040888963407u;
			const char *const piece = pieces[(seed >> 33) % piece_count];
			memcpy(text + size, piece, strlen(piece));
			size += strlen(piece);
		}
		struct clog_error err = {0};
		if (config_parse(&config, "c.yaml", text, size, &err) == 0) {
			accepted++;
			continue;
		}
		assert_int_equal(err.code, -EINVAL);
		assert_memory_equal(err.text, "c.yaml", 6);
	}
	assert_in_range(accepted, 1, 49999);
}

/* A file of its own in a fresh folder. */
struct place {
	char folder[64];
	char path[96];
};

static int make_place(void **state)
{
	struct place *const place = calloc(1, sizeof *place);
	assert_non_null(place);
	snprintf(place->folder, sizeof place->folder, "/tmp/clog-config.XXXXXX");
	assert_non_null(mkdtemp(place->folder));
	snprintf(place->path, sizeof place->path, "%s/clogd.yaml", place->folder);
	*state = place;
	return 0;
}

static int remove_place(void **state)
{
	struct place *const place = *state;
	unlink(place->path);
	rmdir(place->folder);
	free(place);
	return 0;
}

static void write_file(const char *path, const char *text, size_t size)
{
	FILE *const file = fopen(path, "w");
	assert_non_null(file);
	assert_int_equal(fwrite(text, 1, size, file), size);
	assert_int_equal(fclose(file), 0);
}

static void a_file_is_loaded(void **state)
{
	const struct place *const place = *state;
	const char *const text = "data: /x\nname: one\n";
	write_file(place->path, text, strlen(text));
	assert_int_equal(config_load(&config, place->path, NULL), 0);
	assert_string_equal(config.data, "/x");
	assert_string_equal(config.name, "one");
}

static void a_pipe_is_read_to_its_end(void **state)
{
	(void)state;
	int ends[2];
	assert_int_equal(pipe2(ends, O_DIRECT | O_CLOEXEC), 0); /* a read gives no more than one write's bytes */
	assert_int_equal(write(ends[1], "data: /x\n", 9), 9);
	assert_int_equal(write(ends[1], "name: one\n", 10), 10);
	close(ends[1]);
	char path[32];
	snprintf(path, sizeof path, "/proc/self/fd/%d", ends[0]);
	assert_int_equal(config_load(&config, path, NULL), 0);
	assert_string_equal(config.data, "/x");
	assert_string_equal(config.name, "one");
	close(ends[0]);
}

static void a_missing_file_is_named(void **state)
{
	const struct place *const place = *state;
	struct clog_error err = {0};
	char sentence[256];
	assert_int_equal(config_load(&config, place->path, &err), -ENOENT);
	snprintf(sentence, sizeof sentence,
	         "%s: cannot read the configuration file: No such file or directory; pass a readable YAML file to "
	         "--config",
	         place->path);
	assert_string_equal(err.text, sentence);
	assert_int_equal(config_load(&config, place->folder, &err), -EISDIR);
	snprintf(sentence, sizeof sentence,
	         "%s: cannot read the configuration file: Is a directory; pass a readable YAML file to --config",
	         place->folder);
	assert_string_equal(err.text, sentence);
}

static void a_file_may_have_its_maximum_size_and_no_more(void **state)
{
	const struct place *const place = *state;
	char *const text = malloc(CONFIG_FILE_SIZE_MAX + 1);
	assert_non_null(text);
	memset(text, '#', CONFIG_FILE_SIZE_MAX + 1);
	write_file(place->path, text, CONFIG_FILE_SIZE_MAX);
	assert_int_equal(config_load(&config, place->path, NULL), 0);
	write_file(place->path, text, CONFIG_FILE_SIZE_MAX + 1);
	struct clog_error err = {0};
	assert_int_equal(config_load(&config, place->path, &err), -EFBIG);
	assert_non_null(strstr(err.text, "the configuration file is too large (at most 65536 bytes)"));
	assert_memory_equal(err.text, place->path, strlen(place->path));
	free(text);
}

static void memory_that_runs_out_is_an_error(void **state)
{
	const struct place *const place = *state;
	struct clog_error err = {0};
	write_file(place->path, "data: /x\n", 9);
	allocation_fail(1);
	assert_int_equal(config_load(&config, place->path, &err), -ENOMEM);
	assert_true(allocation_fired());
	assert_non_null(strstr(err.text, "out of memory"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(all_keys_are_read),
		cmocka_unit_test(other_ways_to_write_the_same_are_read),
		cmocka_unit_test(switches_are_read_as_people_type_them),
		cmocka_unit_test(other_encodings_and_line_ends_are_read),
		cmocka_unit_test(what_its_writer_did_not_mean_is_refused),
		cmocka_unit_test(a_file_that_says_nothing_is_accepted),
		cmocka_unit_test(an_unknown_key_is_named),
		cmocka_unit_test(a_value_of_another_type_is_named_with_its_line),
		cmocka_unit_test(mount_may_be_a_list),
		cmocka_unit_test(an_empty_value_is_named),
		cmocka_unit_test(a_value_may_be_as_long_as_a_path_and_no_longer),
		cmocka_unit_test(a_key_given_twice_is_named),
		cmocka_unit_test(what_is_no_mapping_is_refused),
		cmocka_unit_test(what_is_not_yaml_is_refused),
		cmocka_unit_test(aliases_are_refused),
		cmocka_unit_test(a_second_document_is_refused),
		cmocka_unit_test(no_bytes_crash_the_reader),
		cmocka_unit_test_setup_teardown(a_file_is_loaded, make_place, remove_place),
		cmocka_unit_test(a_pipe_is_read_to_its_end),
		cmocka_unit_test_setup_teardown(a_missing_file_is_named, make_place, remove_place),
		cmocka_unit_test_setup_teardown(memory_that_runs_out_is_an_error, make_place, remove_place),
		cmocka_unit_test_setup_teardown(a_file_may_have_its_maximum_size_and_no_more, make_place, remove_place),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
