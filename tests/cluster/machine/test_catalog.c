/* The catalog by itself: which entries it takes, and its bytes. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cluster/machine/catalog.h"
#include "cluster/machine/control.h"

static struct catalog catalog;
static unsigned char before[CATALOG_SIZE_MAX], after[CATALOG_SIZE_MAX];

/* One that is refused must change nothing. */
static int apply(enum log_type type, bool extended, const void *data, size_t size)
{
	const struct catalog_change change = {
		{.entry = 9, .first_offset = 4, .stream_size = 40, .type = type, .extended = extended}, data, size};
	const size_t encoded = catalog_encode(&catalog, before);
	const int rc = catalog_apply(&catalog, &change);
	assert_true(rc == 0 || (catalog_encode(&catalog, after) == encoded && memcmp(before, after, encoded) == 0));
	return rc;
}

static int command(struct control control)
{
	unsigned char code[CONTROL_SIZE_MAX];
	control.key_size = control.key == NULL ? 0 : strlen(control.key);
	return apply(LOG_CONTROL, control_is_extended(&control), code, control_encode(&control, code));
}
#define COMMAND(TYPE, ...) command((struct control){.type = CONTROL_##TYPE, __VA_ARGS__})

static int set_up(void **state)
{
	const struct log_run runs[] = {
		{1, 2, 20, 0, 0}, {0, 1, 5, 4, 40}, {1, 1, 7, 2, 20}, {5, 1, 1, LOG_RUN_VOID, 0}};
	assert_int_equal(COMMAND(CREATE_LOG, .log = 1, .key = "a"), -EBADMSG);
	assert_int_equal(apply(LOG_RECORDS, true, runs, sizeof runs), -EBADMSG);
	assert_int_equal(COMMAND(LEVEL, .offset = 5), -EBADMSG);
	assert_int_equal(COMMAND(LEVEL, .offset = 1, .position = 10, .retain_ns = 3), 0);
	assert_int_equal(COMMAND(CREATE_LOG, .log = 1, .key = "orders"), 0);
	assert_int_equal(COMMAND(CREATE_LOG, .log = 3, .key = "audit"), 0);
	assert_int_equal(apply(LOG_RECORDS, true, runs, sizeof runs), 0);
	assert_int_equal(COMMAND(CREATE_READER, .log = 1, .reader = 1, .key = "billing", .offset = 3), 0);
	assert_int_equal(COMMAND(CREATE_READER, .log = 1, .reader = 2, .key = "archive"), 0);
	return 0;
}

static int tear_down(void **state)
{
	catalog_finish(&catalog);
	return 0;
}

static void runs_must_follow_their_logs(void **state)
{
	const struct log_run wrong[] = {
		{1, 1, 1, 3, 27}, {1, 1, 1, 5, 28}, {1, 1, 1, 4, 29}, {2, 1, 1, 0, 0}, {3, 1, 1, LOG_RUN_VOID, 0}};
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
		const struct log_run runs[] = {{1, 1, 1, 3, 27}, wrong[i]};
		assert_int_equal(apply(LOG_RECORDS, true, runs, sizeof runs), -EBADMSG);
	}
	assert_int_equal(apply(LOG_RECORDS, false, NULL, 0), -EBADMSG);
}

static void commands_that_no_leader_makes_are_refused(void **state)
{
	const struct readers_place past = readers_swap((struct readers_place){.reader = 1, .offset = 4});
	const struct readers_place wish = readers_swap((struct readers_place){.reader = 1, .wish = READERS_WANT});
	const struct control wrong[] = {
		{.type = CONTROL_LEVEL},
		{.type = CONTROL_TRIM},
		{.type = CONTROL_CREATE_LOG, .log = 2, .key = "below"},
		{.type = CONTROL_CREATE_LOG, .log = 4, .key = "orders"},
		{.type = CONTROL_CREATE_LOG, .log = 1 + SERVICE_LOG_SLOTS, .key = "slot"},
		{.type = CONTROL_REMOVE_LOG, .log = 1},
		{.type = CONTROL_TRIM_LOG, .log = 1, .offset = 4},
		{.type = CONTROL_RETAIN_LOG, .log = 2},
		{.type = CONTROL_CREATE_READER, .log = 2, .reader = 3, .key = "a"},
		{.type = CONTROL_CREATE_READER, .log = 1, .reader = 3, .key = "billing"},
		{.type = CONTROL_MOVE_READER, .log = 1, .reader = 1, .offset = 4},
		{.type = CONTROL_REMOVE_READER, .log = 3, .reader = 1},
		{.type = CONTROL_PLACES, .value = &past, .value_size = sizeof past},
		{.type = CONTROL_PLACES, .value = &wish, .value_size = sizeof wish},
	};
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
		assert_int_equal(command(wrong[i]), -EBADMSG);
}

/* Whether the bytes are a catalog; then they are its only encoding. */
static bool decodes(size_t size)
{
	struct catalog decoded = {0};
	const bool right = catalog_decode(&decoded, before, size) == 0;
	assert_int_equal(catalog_encode(&decoded, after), right ? size : 0);
	assert_true(!right || memcmp(before, after, size) == 0);
	catalog_finish(&decoded);
	return right;
}

static void bytes_that_are_cut_or_flipped_are_refused_or_another_catalog(void **state)
{
	const size_t size = catalog_encode(&catalog, before);
	for (size_t cut = 1; cut <= size + 1; cut++)
		assert_int_equal(decodes(cut), cut == size);
	for (size_t bit = 0; bit < 8 * size; bit++) {
		before[bit / 8] ^= (unsigned char)(1u << bit % 8);
		decodes(size);
		before[bit / 8] ^= (unsigned char)(1u << bit % 8);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(runs_must_follow_their_logs),
		cmocka_unit_test(commands_that_no_leader_makes_are_refused),
		cmocka_unit_test(bytes_that_are_cut_or_flipped_are_refused_or_another_catalog),
	};
	return cmocka_run_group_tests(tests, set_up, tear_down);
}
