#include "fs/node.h"

#include "fs/file.h"
#include "fs/mount/keep.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static void an_id_gives_back_its_kind_and_number(void **state)
{
	(void)state;
	static const uint64_t numbers[] = {0, 1, 63, 64, UINT64_C(1) << 48, NODE_NUMBER_MAX};
	for (enum node_kind kind = NODE_ROOT; kind < NODE_KIND_COUNT; kind++)
		for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
			uint64_t id = node_id(kind, numbers[i]);
			assert_int_equal(node_kind(id),
			                 kind == NODE_LINES && numbers[i] == NODE_NUMBER_MAX ? NODE_BUFFERED : kind);
			assert_true(node_number(id) == numbers[i]);
		}
}

static void the_root_has_the_id_that_fuse_gives_it(void **state)
{
	(void)state;
	assert_true(node_id(NODE_ROOT, 0) == 1);
}

static void an_id_of_no_kind_is_known_as_none(void **state)
{
	(void)state;
	assert_int_equal(node_kind(0), NODE_NONE);
	assert_int_equal(node_kind(63 << 6 | 60), NODE_NONE);
}

static uint64_t plain_ino(enum node_kind kind, uint64_t number)
{
	return node_log_ino(&(struct keep){0}, node_id(kind, number));
}

static void nodes_of_append_share_an_inode_number_and_records_and_streams_do_not(void **state)
{
	(void)state;
	assert_true(plain_ino(NODE_APPEND, 1) == plain_ino(NODE_APPEND, 2));
	assert_true(plain_ino(NODE_LINES, 1) == plain_ino(NODE_LINES, 9));
	assert_true(plain_ino(NODE_STREAM, 0) != plain_ino(NODE_STREAM, 4096));
	assert_true(plain_ino(NODE_APPEND, 1) != plain_ino(NODE_LINES, 1));
	assert_true(plain_ino(NODE_RECORD, 1) != plain_ino(NODE_RECORD, 2));
	assert_true(plain_ino(NODE_MEMBER_ID, 1) != plain_ino(NODE_MEMBER_ID, 2));
}

static void every_kind_is_found_by_its_name_in_its_folder(void **state)
{
	(void)state;
	for (enum node_kind kind = NODE_ROOT + 1; kind < NODE_KIND_COUNT; kind++) {
		const struct node_type *type = node_type(kind);
		assert_true(S_ISDIR(node_type(type->folder)->mode));
		if (type->name != NULL)
			assert_int_equal(node_find(type->folder, type->name), kind);
	}
	assert_int_equal(node_find(NODE_ROOT, "append"), NODE_APPEND_LINK);
	assert_int_equal(node_find(NODE_LOG, "append"), NODE_APPEND);
	assert_int_equal(node_find(NODE_LOG, "follow"), NODE_FOLLOW);
	assert_int_equal(node_find(NODE_LOG, "locks"), 58);
	assert_int_equal(node_find(NODE_RECORDS, "0"), NODE_NONE);
}

static void flags_keep_their_released_kinds(void **state)
{
	(void)state;
	assert_int_equal(node_find(NODE_READER, "keep"), 38);
	assert_int_equal(node_find(NODE_LOG, "whole_parts"), 41);
	assert_int_equal(node_find(NODE_LOG, "append_time"), 57);
	assert_int_equal(node_find(NODE_LOG, "expire_keys"), 59);
	assert_int_equal(node_find(NODE_LOG, "compact"), 61);
	assert_int_equal(node_find(NODE_READER, "paused"), 62);
}

static void what_may_be_written_is_known(void **state)
{
	(void)state;
	for (enum node_kind kind = NODE_ROOT; kind < NODE_KIND_COUNT; kind++) {
		const struct node_type *type = node_type(kind);
		bool writable = S_ISREG(type->mode) && (type->mode & 0222);
		bool produces = kind == NODE_APPEND || kind == NODE_LINES || kind == NODE_CLAIM || kind == NODE_KEY;
		bool administers = kind == NODE_FIRST || kind == NODE_RETENTION || kind == NODE_MEMBER_ROLE ||
		                  kind == NODE_ACL || kind == NODE_READER_KEEP || kind == NODE_WHOLE_PARTS ||
		                  kind == NODE_LEVEL || kind == NODE_COMPRESSION;
		if (kind == NODE_READER_OFFSET || kind == NODE_READER_DELIVERY || kind == NODE_READER_SKIP ||
		    kind == NODE_TAKE_JOB || kind == NODE_PENDING_JOB) {
			assert_true(writable && type->change == AUTH_CONSUME);
			continue;
		}
		assert_int_equal(writable, produces || administers);
		if (writable)
			assert_int_equal(type->change, produces ? AUTH_PRODUCE : AUTH_ADMIN);
	}
}

static void each_kind_has_the_operations_that_its_mode_promises(void **state)
{
	(void)state;
	static const struct fs fs = {.ops = file_table};
	assert_ptr_equal(node_ops(&fs, 0), file_table[OPS_NONE]);
	for (enum node_kind kind = NODE_ROOT; kind < NODE_KIND_LIMIT; kind++) {
		const mode_t mode = node_type(kind)->mode;
		if (mode == 0)
			continue;
		const struct file_ops *const ops = node_ops(&fs, node_id(kind, 0));
		const bool changes_names = ops->mkdir != NULL || ops->rmdir != NULL || ops->rename != NULL ||
		                           ops->create != NULL || ops->unlink != NULL;
		assert_int_equal(ops->open != NULL, !S_ISLNK(mode) && kind != NODE_CLAIM && kind != NODE_ONCE_FILE);
		assert_int_equal(ops->read != NULL, !S_ISLNK(mode));
		assert_int_equal(ops->write != NULL, S_ISREG(mode) && (mode & 0222) != 0);
		assert_true(!changes_names || S_ISDIR(mode) || draft_is(kind));
		/* The checks of an end need a handle, and only a file that takes writes is checked for repeats. */
		assert_true(ops->end == NULL || (handle_is_used_by(kind) && ops->write != NULL));
	}
}

/* A kind that skips a check of rights needs its own, and a test of that in tests/system/. */
static void only_keys_jobs_drafts_buffered_and_spool_skip_checks_of_rights(void **state)
{
	const unsigned others = FILE_SKIPS_ONCE_AT_CREATE | FILE_SKIPS_ONCE_AT_WRITE | FILE_SKIPS_ONCE_AT_END |
	                        FILE_SKIPS_CUT_AT_WRITE;
	(void)state;
	for (enum node_kind kind = NODE_ROOT; kind < NODE_KIND_LIMIT; kind++) {
		const bool is_job = kind == NODE_TAKE_JOB || kind == NODE_PENDING_JOB;
		const bool only_reports = kind == NODE_BUFFERED || kind == NODE_ONCE_FILE; /* at a close */
		if (kind == NODE_KEYS)
			assert_int_equal(file_table[node_type(kind)->ops]->skips, FILE_SKIPS_RIGHT_AT_CREATE);
		else if (kind == NODE_SPOOL || kind == NODE_SPOOL_FILE)
			assert_int_equal(file_table[node_type(kind)->ops]->skips, FILE_SKIPS_ALL);
		else if (node_type(kind)->mode != 0 && kind != NODE_KEY)
			assert_int_equal(file_table[node_type(kind)->ops]->skips & ~others,
			                 is_job || draft_is(kind) || only_reports ? FILE_SKIPS_OPENER_AT_END : 0);
	}
}

static void an_id_of_any_log_and_number_means_the_same_to_the_next_process(void **state)
{
	(void)state;
	static const uint64_t numbers[] = {
		0, (1u << 24) - 1, 1u << 24, (UINT64_C(1) << 36) - 1, UINT64_C(1) << 36, NODE_NUMBER_MAX};
	static const uint32_t logs[] = {0, 1, 1 + KEEP_WINDOWS_MAX, UINT32_MAX};
	struct keep keep, next;
	uint64_t id, again, place;
	assert_int_equal(keep_create(&keep), 0);
	for (size_t l = 0; l < sizeof logs / sizeof logs[0]; l++)
		for (size_t n = 0; n < sizeof numbers / sizeof numbers[0]; n++) {
			assert_int_equal(node_make(&keep, logs[l], NODE_STREAM, numbers[n], &id), 0);
			assert_int_equal(keep_add(&keep, "an unfinished line", 18, &place), 0);
			assert_int_equal(keep_open(&next, dup(keep.fd)), 0);
			keep_clear(&next);
			assert_int_equal(node_kind(id), NODE_STREAM);
			assert_int_equal(node_log(&next, id), logs[l]);
			assert_int_equal(node_log_number(&next, id), numbers[n]);
			assert_int_equal(node_log_ino(&next, id), node_log_ino(&keep, id));
			assert_int_equal(node_log_ino(&next, id) == node_id(NODE_STREAM, logs[l]), numbers[n] == 0);
			assert_int_equal(node_make(&next, logs[l], NODE_STREAM, numbers[n], &again), 0);
			assert_int_equal(again, id);
			assert_true(logs[l] != 0 || (id == (numbers[n] << 6 | NODE_STREAM) && next.head->version == 1));
			keep_close(&next);
		}
	keep_close(&keep);
}

static uint64_t ino(struct keep *keep, uint32_t log, enum node_kind kind, uint64_t number, bool since)
{
	uint64_t id;
	assert_int_equal(node_make(keep, log, kind, number, &id), 0);
	id = since ? node_since(id) : id;
	assert_int_equal(node_kind(id), kind);
	assert_int_equal(node_log_number(keep, id), number);
	return node_log_ino(keep, id);
}

static void extended_kinds_have_any_log_and_reader_and_a_code_that_no_release_uses(void **state)
{
	(void)state;
	static const uint64_t numbers[] = {0, 1, (1U << 18) - 1, 1U << 18, 1U << 30, UINT32_MAX};
	static const uint32_t logs[] = {0, 1, UINT32_MAX};
	struct keep keep;
	uint64_t id;
	assert_int_equal(keep_create(&keep), 0);
	for (enum node_kind kind = NODE_EXTENDED; kind < NODE_KIND_LIMIT; kind++) {
		assert_int_not_equal(node_type(kind)->folder, NODE_ROOT);
		for (size_t l = 0; l < sizeof logs / sizeof logs[0]; l++) {
			for (size_t n = 0; n < sizeof numbers / sizeof numbers[0]; n++) {
				assert_int_equal(node_make(&keep, logs[l], kind, numbers[n], &id), 0);
				assert_int_equal(id % 64, 60);
				assert_int_equal(node_kind(id), kind);
				assert_int_equal(node_log(&keep, id), logs[l]);
				assert_int_equal(node_log_number(&keep, id), numbers[n]);
				assert_int_equal(node_kind(node_log_ino(&keep, id)), kind);
				assert_true(node_log_ino(&keep, id) < UINT64_C(1) << 53);
			}
			id = node_in(logs[l], kind, NODE_NUMBER_MAX);
			assert_int_equal(node_kind(id), kind);
			assert_int_equal(node_log(&keep, id), logs[l]);
		}
	}
	assert_int_not_equal(ino(&keep, 1, NODE_DUE, 0, false), ino(&keep, 2, NODE_DUE, 0, false));
	assert_int_not_equal(ino(&keep, 1, NODE_READER_WAKE, 1, false), ino(&keep, 1, NODE_READER_WAKE, 2, false));
	keep_close(&keep);
}

static void buffered_has_the_code_of_lines_and_an_id_that_lines_never_gets(void **state)
{
	(void)state;
	static const uint64_t counts[] = {0, 1, (1U << 24) - 1, UINT64_C(1) << 36, UINT64_C(1) << 55};
	static const uint32_t logs[] = {0, 1, UINT32_MAX};
	struct keep keep;
	uint64_t id;
	assert_int_equal(keep_create(&keep), 0);
	for (size_t l = 0; l < sizeof logs / sizeof logs[0]; l++)
		for (size_t c = 0; c < sizeof counts / sizeof counts[0]; c++) {
			assert_int_equal(node_buffered(&keep, logs[l], counts[c], &id), 0);
			assert_int_equal(id % 64, NODE_LINES);
			assert_int_equal(node_kind(id), NODE_BUFFERED);
			assert_int_equal(node_log(&keep, id), logs[l]);
			assert_int_equal(node_log_ino(&keep, id),
			                 node_log_ino(&keep, node_in(logs[l], NODE_BUFFERED, 0)));
			assert_int_equal(node_kind(node_in(logs[l], NODE_LINES, counts[c])), NODE_LINES);
		}
	keep_close(&keep);
}

static void inode_numbers_differ_and_fit_a_double(void **state)
{
	(void)state;
	static const uint64_t numbers[] = {0, 1, 2, 1u << 24, UINT64_C(1) << 40};
	static const uint32_t logs[] = {0, 1, 2, 10000, UINT32_MAX};
	uint64_t all[5 * (1 + 3 * 5)];
	size_t count = 0;
	struct keep keep;
	assert_int_equal(keep_create(&keep), 0);
	for (size_t l = 0; l < 5; l++) {
		all[count++] = ino(&keep, logs[l], NODE_STREAM, 0, false);
		for (size_t n = 0; n < 5; n++) {
			all[count++] = ino(&keep, logs[l], NODE_STREAM, numbers[n], true);
			all[count++] = ino(&keep, logs[l], NODE_RECORD, numbers[n], false);
			all[count++] = ino(&keep, logs[l], NODE_CLAIM, numbers[n], false);
		}
	}
	for (size_t i = 0; i < count; i++) {
		assert_true(all[i] < UINT64_C(1) << 53);
		for (size_t j = 0; j < i; j++)
			assert_int_not_equal(all[i], all[j]);
	}
	assert_true(ino(&keep, 0, NODE_MEMBER_LAG, (UINT64_C(1) << 48) - 1, false) < UINT64_C(1) << 53);
	/* As released versions have them: shippers remember those of parts. */
	assert_int_equal(ino(&keep, 0, NODE_RECORD, 5, false), 5 << 6 | NODE_RECORD);
	assert_int_equal(ino(&keep, 1, NODE_PART, 5, false), UINT64_C(0x4f1bbcdcbfa53fa8));
	keep_close(&keep);
}

static void past_the_last_window_only_new_ones_are_refused(void **state)
{
	(void)state;
	struct keep keep;
	uint64_t id;
	assert_int_equal(keep_create(&keep), 0);
	for (uint32_t log = 1; log <= KEEP_WINDOWS_MAX; log++)
		assert_int_equal(node_make(&keep, log, NODE_RECORD, 1u << 30, &id), 0);
	assert_int_equal(node_make(&keep, 1, NODE_RECORD, NODE_NUMBER_MAX, &id), -EOVERFLOW);
	assert_int_equal(node_make(&keep, 1, NODE_RECORD, 1u << 31, &id), 0);
	keep_close(&keep);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_id_gives_back_its_kind_and_number),
		cmocka_unit_test(the_root_has_the_id_that_fuse_gives_it),
		cmocka_unit_test(an_id_of_no_kind_is_known_as_none),
		cmocka_unit_test(nodes_of_append_share_an_inode_number_and_records_and_streams_do_not),
		cmocka_unit_test(every_kind_is_found_by_its_name_in_its_folder),
		cmocka_unit_test(flags_keep_their_released_kinds),
		cmocka_unit_test(what_may_be_written_is_known),
		cmocka_unit_test(each_kind_has_the_operations_that_its_mode_promises),
		cmocka_unit_test(only_keys_jobs_drafts_buffered_and_spool_skip_checks_of_rights),
		cmocka_unit_test(an_id_of_any_log_and_number_means_the_same_to_the_next_process),
		cmocka_unit_test(extended_kinds_have_any_log_and_reader_and_a_code_that_no_release_uses),
		cmocka_unit_test(buffered_has_the_code_of_lines_and_an_id_that_lines_never_gets),
		cmocka_unit_test(inode_numbers_differ_and_fit_a_double),
		cmocka_unit_test(past_the_last_window_only_new_ones_are_refused),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
