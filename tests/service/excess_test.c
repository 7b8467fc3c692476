/* The rule for an urgent excess, and the notes about readers. */
#include "service/readers/excess.h"
#include "service/readers/notes.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void an_excess_is_urgent_from_a_quarter_of_the_room(void **state)
{
	assert_false(service_excess_is_urgent(999, 2000, 4000));
	assert_true(service_excess_is_urgent(1000, 2000, 4000));
	assert_false(service_excess_is_urgent(UINT64_MAX / 8, UINT64_MAX / 8, UINT64_MAX));
}

static void a_small_share_is_not_to_blame_even_without_room(void **state)
{
	assert_false(service_excess_is_urgent(0, 0, 0));
	assert_false(service_excess_is_urgent(10, 1000, 0));
	assert_true(service_excess_is_urgent(11, 1000, 0));
}

static void the_longest_sentence_keeps_its_due_time(void **state)
{
	struct service_log log = {0};
	struct service_reader reader = {.excess = {UINT64_MAX, UINT64_MAX, UINT64_MAX, true}};
	char text[SERVICE_EXCESS_TEXT_SIZE];
	memset(log.name, 'l', sizeof log.name - 1);
	memset(reader.name, 'r', sizeof reader.name - 1);
	service_excess_print(&log, &reader, text);
	assert_non_null(strstr(text, " keeps 16383PiB "));
	assert_non_null(strstr(text, "offset 18446744073709551615, which is due at 2554-07-21T23:34:33Z"));
}

static void urgent_notes_displace_the_others(void **state)
{
	static struct service_notes notes;
	const struct service_log log = {.name = "mail"};
	for (uint64_t i = 0; i < UINT64_C(3) * SERVICE_NOTES_MAX; i++) {
		const struct service_reader reader = {.name = "send", .excess = {1, i, 0, i >= SERVICE_NOTES_MAX}};
		service_notes_add(&notes, NULL, &log, &reader);
	}
	assert_int_equal(notes.count, SERVICE_NOTES_MAX);
	assert_int_equal(notes.omitted, 2 * SERVICE_NOTES_MAX);
	for (size_t i = 0; i < SERVICE_NOTES_MAX; i++)
		assert_int_equal(notes.all[i].offset, SERVICE_NOTES_MAX + i);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_excess_is_urgent_from_a_quarter_of_the_room),
		cmocka_unit_test(a_small_share_is_not_to_blame_even_without_room),
		cmocka_unit_test(the_longest_sentence_keeps_its_due_time),
		cmocka_unit_test(urgent_notes_displace_the_others),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
