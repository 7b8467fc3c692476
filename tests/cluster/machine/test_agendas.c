/* The rows of agendas in the catalog, and the controls that change them. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "cluster/machine/commits.h"
#include "tests/cluster/machine/tables.h"

#define FIRST 2U /* the id of reader 1's agenda */
#define SECOND 3U

static int change_rows(const struct agendas_change *changes, size_t count)
{
	struct agendas_change rows[2];
	for (size_t i = 0; i < count; i++)
		rows[i] = agendas_swap(changes[i]);
	return TABLES(AGENDAS, .value = rows, .value_size = count * sizeof *rows);
}
#define CHANGE(...) change_rows(&(struct agendas_change){__VA_ARGS__}, 1)

/* Readers 1 and 2 have agendas, the first with ten slips of a byte each. Reader 3 has none. */
static int set_up(void **state)
{
	tables_found(5, 100, 3);
	assert_int_equal(CHANGE(1, FIRST), 0);
	assert_int_equal(CHANGE(2, SECOND), 0);
	assert_int_equal(tables_append(FIRST, 10, (struct marks_change){0}), 0);
	assert_int_equal(CHANGE(1, FIRST, .waiting = 7, .failing = 4, .woken = 6, .put_off = 3), 0);
	return 0;
}

static void expect_gone(uint32_t reader, uint32_t id)
{
	const struct readers_row *row = readers_row(&tables[0].readers, reader);
	assert_null(catalog_row(&tables[0], id));
	assert_true(row == NULL || (row->agenda == 0 && row->reader.waiting == 0 && row->reader.failing == 0));
	tables_reload();
}

static void agendas_need_level_5(void **state)
{
	const struct marks_change slipped = {1, 0, 0};
	tables_found(4, 100, 1);
	assert_int_equal(CHANGE(1, FIRST), -EBADMSG);
	assert_int_equal(tables_marks(CONTROL_SLIPPED, &slipped, 1), -EBADMSG);
	assert_int_equal(TABLES(RAISE, .level = 5), 0);
	assert_int_equal(tables_marks(CONTROL_SLIPPED, &slipped, 1), 0);
	tables_lack_memory = true;
	assert_int_equal(CHANGE(1, FIRST), 0);
	assert_int_equal(tables_shortages, 1);
}

static void an_agenda_is_a_hidden_log_that_users_cannot_change(void **state)
{
	const struct catalog_row *agenda = agendas_find(&tables[0], tables_reader(1));
	assert_string_equal(agenda->log.name, "jobs/agenda.2");
	assert_true(catalog_shown(&tables[0], FIRST) == NULL && tables[0].companions == 2);
	const struct control wrong[] = {
		{CONTROL_REMOVE_LOG, .log = SECOND},
		{CONTROL_TRIM_LOG, .log = FIRST, .offset = 1},
		{CONTROL_RETAIN_LOG, .log = FIRST, .retain_ns = 1},
		{CONTROL_LOG_FLAG, .log = FIRST, .on = true},
		{CONTROL_CREATE_READER, .log = FIRST, .reader = 9, .key = "a"},
		{CONTROL_COMPANION, .log = FIRST, .companion = 9},
		{CONTROL_PASS, .log = FIRST, .offset = 1, .position = 1},
		{CONTROL_WAITING, .log = TABLES_LOG, .reader = 1},
		{CONTROL_WAKE, .log = TABLES_LOG, .reader = 1},
	};
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
		assert_int_equal(tables_command(wrong[i]), -EBADMSG);
}

/* Decodes the table with one more flag in an agenda's row, and these bytes inserted so far behind its name. */
static int decode_with(unsigned flag, size_t behind, const void *more, size_t more_size)
{
	enum { FLAGS_BEFORE_NAME = 66 };
	static const char name[] = "jobs/agenda.2";
	unsigned char bytes[4096];
	struct catalog decoded = {0};
	const size_t size = catalog_encode(&tables[0], bytes);
	unsigned char *const found = memmem(bytes, size, name, strlen(name));
	assert_non_null(found);
	unsigned char *const at = found + strlen(name) + behind;
	found[1 - FLAGS_BEFORE_NAME] |= (unsigned char)(flag >> 8);
	memmove(at + more_size, at, (size_t)(bytes + size - at));
	memcpy(at, more, more_size);
	const int rc = catalog_decode(&decoded, bytes, size + more_size);
	catalog_finish(&decoded);
	return rc;
}

/* So the format needs no order between these and a hidden log's state. */
static void a_hidden_log_never_has_configs_or_a_cap(void **state)
{
	enum { STATE_SIZE = 24, CAP_FLAG = 0x4000, CONFIGS_FLAG = 0x2000, COMPANION = 9 };
	assert_int_equal(TABLES(LOG_FLAG, .log = TABLES_LOG, .flag = 1, .on = true), 0);
	assert_int_equal(TABLES(COMPANION, .log = TABLES_LOG, .companion = COMPANION), 0);
	const uint32_t logs[] = {FIRST, COMPANION, TABLES_LOG};
	for (size_t i = 0; i < sizeof logs / sizeof *logs; i++) {
		const int expected = logs[i] == TABLES_LOG ? 0 : -EBADMSG;
		assert_int_equal(TABLES(CONFIGS, .log = logs[i], .value = "A1\n", .value_size = 3), expected);
		assert_int_equal(TABLES(RETAIN_LOG, .log = logs[i], .cap = 7), expected);
	}
	unsigned char bytes[4096];
	const size_t size = catalog_encode(&tables[0], bytes);
	static const char released[] = "jobs\7\0\0\0\0\0\0\0\3\0A1\n"; /* the name, the cap, the configs */
	assert_non_null(memmem(bytes, size, released, sizeof released - 1));
	assert_int_equal(tables_reload(), size);
	for (size_t behind = 0; behind <= STATE_SIZE; behind += STATE_SIZE) {
		assert_int_equal(decode_with(0, behind, "", 0), 0);
		assert_int_equal(decode_with(CONFIGS_FLAG, behind, "\3\0A1\n", 5), -EBADMSG);
		assert_int_equal(decode_with(CAP_FLAG, behind, "\7\0\0\0\0\0\0\0", 8), -EBADMSG);
	}
}

static void rows_that_no_leader_makes_are_refused(void **state)
{
	const struct agendas_change wrong[] = {
		{4, 9}, {0, 9}, {3, 0}, {3, SECOND}, {3, FIRST + SERVICE_LOG_SLOTS}, {3, UINT32_MAX},
		{3, 9, .offset = 1}, {3, 9, .position = 1}, {3, 9, .woken = 1},
		{1, 9}, {1, SECOND}, {1, 0},
		{1, FIRST, .offset = 11}, {1, FIRST, .position = 11}, {1, FIRST, .woken = 11}};
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
		assert_int_equal(change_rows(&wrong[i], 1), -EBADMSG);
		assert_int_equal(change_rows((struct agendas_change[]){{2, 0}, wrong[i]}, 2), -EBADMSG);
	}
	/* A new agenda needs an entry of its own. */
	assert_int_equal(change_rows((struct agendas_change[]){{2, SECOND, 1}, {3, 9}}, 2), -EBADMSG);
	assert_int_equal(CHANGE(3, 9), 0);
}

static void the_leader_trims_an_agenda_and_removes_it_when_empty(void **state)
{
	const struct service_log *log = &catalog_known(&tables[0], FIRST)->log;
	assert_false(tables[0].slips_dropped);
	assert_int_equal(change_rows((struct agendas_change[]){{1, FIRST, 3, 1, 8, 4, 4}, {2, 0}}, 2), 0);
	assert_true(log->first_offset == 4 && log->stream_begin == 4 && tables[0].slips_dropped);
	expect_gone(2, SECOND);
	assert_int_equal(CHANGE(1, FIRST, .offset = 2, .position = 2), 0);
	assert_true(log->first_offset == 4 && log->stream_begin == 4);
	assert_int_equal(CHANGE(1, FIRST, .offset = 10, .position = 10), 0);
	assert_int_equal(CHANGE(1, 0), 0);
	expect_gone(1, FIRST);
	assert_int_equal(CHANGE(1, FIRST), -EBADMSG); /* ids are not used again */
	assert_int_equal(CHANGE(1, SECOND + 1), 0);
}

static void a_decoded_reader_has_its_agenda_and_its_figures(void **state)
{
	tables_reload();
	const struct readers_row *row = readers_row(&tables[1].readers, 1);
	assert_true(row->agenda == FIRST && row->reader.waiting == 7 && row->reader.failing == 4);
	assert_true(agendas_find(&tables[1], row)->agenda.woken == 6 && row->reader.put_off == 3);
	assert_null(agendas_find(&tables[1], readers_row(&tables[1].readers, 3)));
	tables_damage();
}

static void a_slip_takes_the_place_of_a_failed_mark(void **state)
{
	const struct marks_change marks[] = {{3, 1, 0}, {3, 2, 5}, {3, 0, 6}};
	const struct marks_change slipped[] = {{3, 0, 5}, {3, 0, 6}, {3, 0, 7}};
	const struct readers_row *row = tables_reader(3);
	assert_int_equal(tables_marks(CONTROL_MARKS, marks, 3), 0);
	assert_true(row->reader.failing == 2 && row->reader.waiting == 2);
	assert_int_equal(tables_marks(CONTROL_SLIPPED, (struct marks_change[]){{3, 0, 5}, {3, 0, 100}}, 2), -EBADMSG);
	assert_int_equal(tables_marks(CONTROL_SLIPPED, slipped, 3), 0);
	assert_true(marks_failures(row, 0) == 1 && marks_failures(row, 5) == 0 && row->reader.failing == 1);
	assert_true(!marks_is_handled(row, 5) && marks_is_handled(row, 6) && !marks_is_handled(row, 7));
	assert_int_equal(tables[0].readers.shared_marks, 0);
	tables_reload();
}

static void moving_a_reader_back_drops_its_agenda_in_the_same_entry(void **state)
{
	const struct readers_place forward = readers_swap((struct readers_place){1, READERS_SET, .offset = 9});
	const struct commits_row ahead = commits_swap((struct commits_row){2, TABLES_LOG, 9});
	const struct commits_row back = commits_swap((struct commits_row){2, TABLES_LOG, 8});
	assert_int_equal(TABLES(PLACES, .value = &forward, .value_size = sizeof forward), 0);
	assert_int_equal(TABLES(COMMITS, .value = &ahead, .value_size = sizeof ahead), 0);
	assert_true(tables_reader(1)->agenda == FIRST && tables_reader(2)->agenda == SECOND);
	assert_int_equal(TABLES(MOVE_READER, .log = TABLES_LOG, .reader = 1), 0);
	assert_true(tables_reader(1)->rewound == tables_entry && tables[0].slips_dropped);
	expect_gone(1, FIRST);
	assert_int_equal(TABLES(COMMITS, .value = &back, .value_size = sizeof back), 0);
	assert_int_equal(tables_reader(2)->rewound, tables_entry);
	expect_gone(2, SECOND);
}

static void an_agenda_goes_with_its_reader_or_its_log(void **state)
{
	assert_int_equal(TABLES(REMOVE_READER, .log = TABLES_LOG, .reader = 2), 0);
	expect_gone(2, SECOND);
	assert_int_equal(TABLES(TRIM_LOG, .log = TABLES_LOG, .offset = 100, .position = 100), 0);
	assert_int_equal(TABLES(REMOVE_LOG, .log = TABLES_LOG), 0);
	expect_gone(1, FIRST);
	assert_true(tables[0].count == 1 && tables[0].companions == 0 && tables[0].slips_dropped);
}

static void an_agenda_counts_as_a_log(void **state)
{
	for (int i = 0; i < 2; i++) {
		for (uint32_t id = SECOND + 1; tables[i].count <= SERVICE_LOGS_MAX; id++) {
			struct catalog_row row = {.log.id = id};
			snprintf(row.log.name, sizeof row.log.name, "z%05u", id);
			assert_int_equal(catalog_add(&tables[i], &row), 0);
		}
	}
	assert_int_equal(CHANGE(3, tables[0].next_id), -EBADMSG);
	assert_int_equal(CHANGE(2, 0), 0);
	assert_int_equal(CHANGE(3, catalog_free_id(&tables[0])), 0);
	tables_reload();
}

static void the_longest_names_of_logs_give_agendas_different_names(void **state)
{
	char name[SERVICE_LOG_NAME_SIZE] = "";
	memset(name, 'n', sizeof name - 1);
	for (uint32_t i = 0; i < 2; i++) {
		name[sizeof name - 2] = (char)('a' + i);
		assert_int_equal(TABLES(CREATE_LOG, .log = 4000000000U + 2 * i, .key = name), 0);
		assert_int_equal(TABLES(CREATE_READER, .log = 4000000000U + 2 * i, .reader = 4 + i, .key = "r"), 0);
		assert_int_equal(CHANGE(4 + i, 4000000001U + 2 * i), 0);
	}
	tables_reload();
}

/* Damage has hidden entries: these may have made the reader, the agenda or its slips, or replaced the agenda. */
static void a_table_that_has_lost_entries_takes_any_row_and_stays_decodable(void **state)
{
	tables[0].lost = tables[1].lost = true;
	assert_int_equal(CHANGE(4, 9), 0);
	assert_int_equal(CHANGE(1, FIRST, .waiting = 1, .woken = 50, .offset = 40, .position = 40), 0);
	assert_int_equal(CHANGE(3, 9, .waiting = 2, .woken = 50, .offset = 40, .position = 40), 0);
	assert_int_equal(tables_reader(3)->agenda, 0);
	assert_int_equal(CHANGE(2, 10, .waiting = 3), 0);
	assert_true(tables_reader(2)->agenda == 10 && tables_reader(2)->reader.waiting == 3);
	tables_reload();
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tables_finish)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(agendas_need_level_5),
		TEST(an_agenda_is_a_hidden_log_that_users_cannot_change),
		TEST(a_hidden_log_never_has_configs_or_a_cap),
		TEST(rows_that_no_leader_makes_are_refused),
		TEST(the_leader_trims_an_agenda_and_removes_it_when_empty),
		TEST(a_decoded_reader_has_its_agenda_and_its_figures),
		TEST(a_slip_takes_the_place_of_a_failed_mark),
		TEST(moving_a_reader_back_drops_its_agenda_in_the_same_entry),
		TEST(an_agenda_goes_with_its_reader_or_its_log),
		TEST(an_agenda_counts_as_a_log),
		TEST(the_longest_names_of_logs_give_agendas_different_names),
		TEST(a_table_that_has_lost_entries_takes_any_row_and_stays_decodable),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
