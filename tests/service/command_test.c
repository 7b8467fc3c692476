/* The tables of commands and flags. */
#include "service/readers/readers.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static void every_kind_has_a_row_with_a_name_of_its_own(void **state)
{
	for (enum service_command_kind kind = 0; kind < SERVICE_COMMAND_KINDS; kind++)
		for (enum service_command_kind other = 0; other < kind; other++)
			assert_string_not_equal(service_command_row(kind)->name, service_command_row(other)->name);
}

static void a_command_request_carries_only_the_seven_released_kinds(void **state)
{
	static const char *const names[] = {"end", "trim", "retain", "set_role", "remove_member", "transfer", "set"};
	for (enum service_command_kind kind = 0; kind < SERVICE_COMMAND_KINDS; kind++) {
		const struct service_command_row *row = service_command_row(kind);
		assert_int_equal(row->method == NULL && row->right != SERVICE_RIGHT_NOBODY, kind < 7);
		if (kind < 7)
			assert_string_equal(row->name, names[kind]);
	}
}

static void a_flag_is_found_by_its_name_and_has_a_bit_of_its_own(void **state)
{
	enum service_command_kind found;
	for (enum service_command_kind kind = 0; kind < SERVICE_COMMAND_KINDS; kind++) {
		const struct service_command_row *row = service_command_row(kind);
		struct service_log log = {0};
		struct service_reader reader = {0};
		if (row->flag == NULL)
			continue;
		assert_true(service_flag_find(row->subject, row->flag, &found));
		assert_int_equal(found, kind);
		assert_in_range(row->bit, 0, 15);
		service_log_set_flags(&log, 1u << row->bit, ~0u);
		service_reader_set_flags(&reader, 1u << row->bit, ~0u);
		for (enum service_command_kind other = 0; other < SERVICE_COMMAND_KINDS; other++) {
			const struct service_command_row *beside = service_command_row(other);
			if (beside->flag != NULL && beside->subject == row->subject)
				assert_int_equal(service_flag_is_on(beside, &log, &reader), other == kind);
		}
	}
	assert_false(service_flag_find(SERVICE_OF_LOG, "keep", &found));
	assert_int_equal(service_log_flags(&(struct service_log){.whole_parts = true}), 1);
	assert_int_equal(service_reader_flags(&(struct service_reader){.keep = true}), 1);
}

static void compression_is_switched_by_its_codec_or_by_yes_and_no(void **state)
{
	static const char *const words[] = {"none", "ZSTD", "no", "yes", "off", "On", "false", "true", "0", "1"};
	bool on;
	for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
		assert_true(service_compression_parse(words[i], &on));
		assert_int_equal(on, i % 2);
	}
	assert_false(service_compression_parse("gzip", &on));
	assert_false(service_compression_parse("", &on));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_kind_has_a_row_with_a_name_of_its_own),
		cmocka_unit_test(a_command_request_carries_only_the_seven_released_kinds),
		cmocka_unit_test(a_flag_is_found_by_its_name_and_has_a_bit_of_its_own),
		cmocka_unit_test(compression_is_switched_by_its_codec_or_by_yes_and_no),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
