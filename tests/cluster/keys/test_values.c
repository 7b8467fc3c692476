/* Reading and changing keys. */
#include "tests/cluster/keys/keyed.h"

#define ANY SERVICE_VERSION_ANY
#define NONE SERVICE_VERSION_NONE
#define SOME SERVICE_VERSION_SOME

static void a_value_is_read_at_every_member_until_it_is_removed(void **state)
{
	keyed_found(3);
	keyed_expect(1, "colour", NULL);
	assert_int_equal(keyed_put(2, "colour", "blue"), 0);
	assert_int_equal(keyed_put(1, "", ""), 1);
	for (size_t at = 0; at < 3; at++) {
		keyed_expect(at, "colour", "blue");
		keyed_expect(at, "", "");
	}
	keyed_put(0, "colour", NULL);
	keyed_expect(2, "colour", NULL);
}

static void conditions_are_about_one_key(void **state)
{
	keyed_found(3);
	assert_int_equal(CHANGE(1, PUT, "a", .version = SOME, .value = TEXT("0")), -ENOENT);
	assert_int_equal(CHANGE(1, PUT, "a", .version = 0, .value = TEXT("0")), -EEXIST);
	assert_int_equal(CHANGE(1, PUT, "a", .version = NONE, .value = TEXT("1")), 0);
	assert_int_equal(CHANGE(2, PUT, "a", .version = NONE, .value = TEXT("2")), -EEXIST);
	keyed_put(0, "b", "x");
	assert_int_equal(CHANGE(2, PUT, "a", .version = 1, .value = TEXT("3")), -EEXIST);
	assert_int_equal(CHANGE(2, PUT, "a", .version = 0, .value = TEXT("4")), 2);
	assert_int_equal(CHANGE(0, REMOVE, "a", .version = 0), -EEXIST);
	assert_int_equal(CHANGE(0, REMOVE, "a", .version = SOME), 3);
	assert_int_equal(CHANGE(1, REMOVE, "a", .version = SOME), -ENOENT);
	keyed_expect_records(1, "0:a=1 1:b=x 2:a=4 3:a");
}

static void of_rivals_one_wins_and_writers_of_other_keys_need_no_second_try(void **state)
{
	static const char *const keys[] = {"lock", "lock", "lock", "x", "y", "z"};
	struct changed all[6];
	unsigned winners = 0;
	keyed_found(3);
	for (size_t at = 0; at < 3; at++)
		assert_int_equal(CHANGE(at, APPEND, "warm", .version = ANY, .value = TEXT("w")), at);
	several_agree(&several);
	for (size_t i = 0; i < 6; i++)
		keyed_begin(i % 3, &all[i], (struct service_key_change){.key = TEXT(keys[i]), .version = NONE});
	for (size_t i = 0; i < 3; i++)
		winners += keyed_answer(&all[i]) != -EEXIST;
	assert_int_equal(winners, 1);
	for (size_t i = 3; i < 6; i++) {
		assert_in_range(keyed_answer(&all[i]), 3, 6);
		assert_int_equal(all[i].change.tries, 0);
	}
}

static void concurrent_additions_all_stay_until_too_many_come_between(void **state)
{
	static struct changed all[SERVICE_KEY_TRIES_MAX + 1];
	char expected[SERVICE_KEY_TRIES_MAX + 1] = "";
	unsigned refused = 0;
	keyed_found(1);
	for (size_t i = 0; i <= SERVICE_KEY_TRIES_MAX; i++)
		keyed_begin(0, &all[i],
		            (struct service_key_change){SERVICE_KEY_APPEND, 0, TEXT("a"), ANY, TEXT("x")});
	for (size_t i = 0; i <= SERVICE_KEY_TRIES_MAX; i++)
		refused += keyed_answer(&all[i]) == -EAGAIN;
	assert_int_equal(refused, 1);
	keyed_expect(0, "a", memset(expected, 'x', SERVICE_KEY_TRIES_MAX));
}

static void a_rename_moves_the_value_in_one_batch(void **state)
{
	keyed_found(1);
	keyed_put(0, "a", "1");
	keyed_put(0, "b", "2");
	assert_int_equal(CHANGE(0, RENAME, "c", .version = ANY, .to = TEXT("b"), .to_version = ANY), -ENOENT);
	assert_int_equal(CHANGE(0, RENAME, "a", .version = ANY, .to = TEXT("a"), .to_version = ANY), -EINVAL);
	assert_int_equal(CHANGE(0, RENAME, "a", .version = ANY, .to = TEXT("b"), .to_version = NONE), -EEXIST);
	assert_int_equal(CHANGE(0, RENAME, "a", .version = 0, .to = TEXT("b"), .to_version = 1), 2);
	keyed_expect_records(0, "0:a=1 1:b=2 2:b=1 3:a");
}

static const char *list(const char *prefix, const char *after, uint32_t size)
{
	static char text[64];
	struct service_read read = {.kind = SERVICE_KEYS, .log = keyed_log, .prefix = TEXT(prefix), .size = size};
	struct service_key key;
	size_t used = 0;
	if (after != NULL)
		read.key = TEXT(after);
	assert_int_equal(many_read(0, &read), 0);
	assert_int_equal(read.key_count, 4);
	for (uint32_t position = 0; service_keys_next(&read, &position, &key);)
		used += (size_t)snprintf(text + used, sizeof text - used, "%.*s@%u/%u ", (int)key.name.size,
		                         (const char *)key.name.data, (unsigned)key.version, key.size);
	snprintf(text + used, sizeof text - used, "%s", read.more ? "+" : ".");
	return text;
}

static void listings_are_sorted_and_have_pages_and_prefixes(void **state)
{
	keyed_found(1);
	keyed_put(0, "c", "1");
	keyed_put(0, "b2", "22");
	keyed_put(0, "gone", "");
	keyed_put(0, "a", "");
	keyed_put(0, "b", "333");
	keyed_put(0, "gone", NULL);
	assert_string_equal(list("", NULL, 1000), "a@3/0 b@4/3 b2@1/2 c@0/1 .");
	assert_string_equal(list("", NULL, 0), "a@3/0 +");
	assert_string_equal(list("", "b", 1), "b2@1/2 +");
	assert_string_equal(list("b", "a", 1000), "b@4/3 b2@1/2 .");
	assert_string_equal(list("b", "b1", 1), "b2@1/2 .");
	assert_string_equal(list("", "c", 1000), ".");
}

static void a_member_that_is_cut_off_gives_no_fresh_read(void **state)
{
	struct service_read read = {.kind = SERVICE_KEY_STAT, .key = TEXT("a")};
	several.options.deadline_ms = 3000;
	keyed_found(3);
	keyed_put(0, "a", "old");
	several_isolate(&several, 0, true);
	read.log = keyed_log;
	assert_int_equal(many_read(0, &read), 0);
	read.fresh = true;
	assert_int_equal(many_read(0, &read), -EHOSTUNREACH);
}

static void count_answer(struct service_read *read, void *arg)
{
	++*(unsigned *)arg;
}

static void a_key_that_is_replaced_and_trimmed_while_the_index_is_built_never_seems_gone(void **state)
{
	struct service_read read = {.kind = SERVICE_KEY_STAT, .key = TEXT("a")};
	unsigned answers = 0;
	keyed_found(1);
	assert_int_equal(MANY(0, EXPIRE_KEYS, .log = keyed_log, .on = true), 0);
	keyed_put(0, "a", "old");
	keyed_put_many(0, 0, 500, 200, 'x');
	read.log = keyed_log;
	assert_int_equal(service_read(many_service(0), &read, count_answer, &answers), SERVICE_PENDING);
	struct index *const index = LIST_FIRST(&several_cluster(&several, 0)->keys.indexes.all);
	assert_int_equal(index->state, INDEX_FOLLOWING);
	index->state = INDEX_READING; /* as if it waited for a slow disk */
	const uint64_t version = keyed_put(0, "a", "new");
	assert_int_equal(MANY(0, TRIM, .log = keyed_log, .offset = 1), 0);
	assert_int_equal(answers, 0);
	index->state = INDEX_FOLLOWING;
	several_pass(&several, 1000);
	assert_int_equal(answers, 1);
	assert_int_equal(read.status, 0);
	assert_int_equal(read.record.offset, version);
	service_read_end(many_service(0), &read);
}

static void only_a_compacted_log_has_keys_and_it_takes_nothing_else(void **state)
{
	struct service_read read = {.kind = SERVICE_KEY, .key = TEXT("a")};
	struct sent sent;
	keyed_found(1);
	many_send_text(0, &sent, keyed_log, "no key");
	assert_int_equal(sent.refused, -ENODATA);
	assert_int_equal(many_read(0, &read), -EMEDIUMTYPE);
	assert_int_equal(MANY(0, COMPACT_NOW, .offset = 1), -EMEDIUMTYPE);
	keyed_put(0, "a", "1");
	keyed_expect(0, "a", "1");
	assert_int_equal(MANY(0, COMPACT, .log = keyed_log), 0);
	assert_int_equal(CHANGE(0, PUT, "a", .version = NONE), -EMEDIUMTYPE);
	assert_int_equal(keyed_put(0, "a", "2"), 1);
	assert_int_equal(MANY(0, COMPACT, .log = keyed_log, .on = true), 0);
	keyed_expect(0, "a", "2");
}

/* Keys that are as long as they can be. */
static void put_long_keys(unsigned count, bool removes)
{
	static char key[SERVICE_ATTRIBUTES_SIZE_MAX - 8];
	memset(key, 'k', sizeof key - 1);
	for (unsigned i = 0; i < count; i++) {
		memcpy(key, (char[]){(char)('A' + i / 64), (char)('0' + i % 64)}, 2);
		keyed_put(0, key, removes ? NULL : "");
	}
}

static void keys_that_do_not_fit_into_memory_fail_clearly_and_the_log_works_on(void **state)
{
	struct service_read read = {.kind = SERVICE_KEY_STAT, .key = TEXT("a")};
	several.options.segment_size = 16U << 20;
	keyed_found(1);
	const uint32_t other = many_create(0, "other");
	read.log = keyed_log;
	put_long_keys(SERVICE_KEYS_SIZE_MAX / SERVICE_ATTRIBUTES_SIZE_MAX, false);
	assert_int_equal(many_read(0, &read), -ENOBUFS);
	assert_int_equal(CHANGE(0, PUT, "a", .version = NONE), -ENOBUFS);
	keyed_put(0, "a", "1");
	put_long_keys(20, true);
	keyed_put(0, "last", "");
	/* The table of a pass is smaller still, so this takes several. */
	assert_int_equal(keyed_compact(0), many_log(0, keyed_log).next_offset - 1);
	assert_int_equal(many_read(0, &read), 0);
	/* A small index fits into the reserve, and leaves the large one as it is. */
	assert_int_equal(MANY(0, COMPACT, .log = other, .on = true), 0);
	const uint32_t large = keyed_log;
	read.log = keyed_log = other;
	put_long_keys(40, false);
	assert_int_equal(many_read(0, &read), -ENOENT);
	read.log = keyed_log = large;
	keyed_put(0, "b", "2");
	assert_int_equal(many_read(0, &read), 0);
	/* An index gives way to a larger one once it has not been used for a while. */
	read.log = keyed_log = other;
	put_long_keys(INDEX_RESERVE_SIZE / 2 / SERVICE_ATTRIBUTES_SIZE_MAX + 10, false);
	assert_int_equal(many_read(0, &read), -ENOBUFS);
	several_pass(&several, INDEX_HOLD_MS);
	assert_int_equal(many_read(0, &read), -ENOENT);
}

/* ---- Sweeps ---- */

#define SWEPT_KEYS (5 * TABLE_SWEEP_ROWS)

static const struct indexes *indexes(void)
{
	return &several_cluster(&several, 0)->keys.indexes;
}

/* Founds a log whose keys are in the index, and may be trimmed. */
static void found_indexed(unsigned count)
{
	several.options.segment_size = 16U << 20;
	keyed_found(1);
	assert_int_equal(MANY(0, EXPIRE_KEYS, .log = keyed_log, .on = true), 0);
	for (unsigned first = 0; first < count; first += SWEPT_KEYS)
		keyed_put_many(0, first, count - first < SWEPT_KEYS ? count - first : SWEPT_KEYS, 0, 0);
	keyed_expect(0, "k0", "");
	several_settle(&several);
}

/* Lets the member free rows until so many are left, and asserts that each turn frees few. */
static void sweep_down_to(size_t left)
{
	struct cluster *const cluster = several_cluster(&several, 0);
	index_look(cluster);
	for (size_t count; (count = indexes()->count + indexes()->garbage.count) > left;) {
		assert_true(indexes()->due);
		index_turn(cluster);
		assert_in_range(count - indexes()->count - indexes()->garbage.count, 0,
		                TABLE_SWEEP_ROWS + TABLE_LEAF_ROWS);
	}
}

static void trimmed_keys_vanish_at_once_and_are_freed_in_steps(void **state)
{
	struct service_read listing = {.kind = SERVICE_KEYS, .size = 1000};
	struct service_read stat = {.kind = SERVICE_KEY_STAT, .key = TEXT("k0")};
	found_indexed(SWEPT_KEYS);
	listing.log = stat.log = keyed_log;
	assert_int_equal(MANY(0, TRIM, .log = keyed_log, .offset = SWEPT_KEYS - 1), 0);
	assert_int_equal(many_read(0, &stat), -ENOENT);
	sweep_down_to(SWEPT_KEYS - TABLE_SWEEP_ROWS);
	assert_true(indexes()->count > (size_t)2 * TABLE_SWEEP_ROWS);
	assert_int_equal(many_read(0, &stat), -ENOENT);
	assert_int_equal(many_read(0, &listing), 0);
	assert_int_equal(listing.key_count, 1);
	assert_false(listing.more);
}

static void the_index_of_a_removed_log_is_freed_in_steps(void **state)
{
	found_indexed(SWEPT_KEYS);
	assert_int_equal(MANY(0, TRIM, .log = keyed_log, .offset = SWEPT_KEYS), 0);
	assert_true(MANY(0, REMOVE_LOG, .log = keyed_log) >= 0);
	assert_int_equal(indexes()->count, SWEPT_KEYS);
	sweep_down_to(0);
	assert_true(LIST_EMPTY(&indexes()->all));
}

static void trimmed_keys_leave_their_room_before_they_are_freed(void **state)
{
	found_indexed(SERVICE_KEYS_MAX);
	assert_int_equal(MANY(0, TRIM, .log = keyed_log, .offset = 1), 0);
	keyed_put(0, "more", "");
	keyed_expect(0, "more", "");
	keyed_expect(0, "k0", NULL);
}

static void one_key_too_many_fails_clearly(void **state)
{
	struct service_read read = {.kind = SERVICE_KEY_STAT, .key = TEXT("k7")};
	several.options.segment_size = 16U << 20;
	keyed_found(1);
	read.log = keyed_log;
	for (unsigned first = 0; first < SERVICE_KEYS_MAX; first += 1U << 16)
		keyed_put_many(0, first, 1U << 16, 0, 0);
	assert_int_equal(many_read(0, &read), 0);
	assert_in_range(several_cluster(&several, 0)->keys.indexes.size, 0, 70U << 20);
	keyed_put(0, "more", "");
	assert_int_equal(many_read(0, &read), -ENOBUFS);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		several_test(a_value_is_read_at_every_member_until_it_is_removed),
		several_test(conditions_are_about_one_key),
		several_test(of_rivals_one_wins_and_writers_of_other_keys_need_no_second_try),
		several_test(concurrent_additions_all_stay_until_too_many_come_between),
		several_test(a_rename_moves_the_value_in_one_batch),
		several_test(listings_are_sorted_and_have_pages_and_prefixes),
		several_test(a_member_that_is_cut_off_gives_no_fresh_read),
		several_test(a_key_that_is_replaced_and_trimmed_while_the_index_is_built_never_seems_gone),
		several_test(only_a_compacted_log_has_keys_and_it_takes_nothing_else),
		several_test(trimmed_keys_vanish_at_once_and_are_freed_in_steps),
		several_test(the_index_of_a_removed_log_is_freed_in_steps),
	};
	const struct CMUnitTest limits[] = {
		several_test(keys_that_do_not_fit_into_memory_fail_clearly_and_the_log_works_on),
		several_test(trimmed_keys_leave_their_room_before_they_are_freed),
		several_test(one_key_too_many_fails_clearly),
	};
	member_hush();
	return argc > 1 ? cmocka_run_group_tests(limits, NULL, NULL) : cmocka_run_group_tests(tests, NULL, NULL);
}
