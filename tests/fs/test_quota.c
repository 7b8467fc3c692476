/* How a mount divides its memory among users, and its idle nodes among logs. */
#include "fs/keys/private.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define USERS 10U

static void each_user_gets_half_of_what_the_others_have_left(void **state)
{
	static struct quota quota;
	struct quota_charge charges[USERS];
	for (unsigned i = 0; i < USERS; i++) {
		const size_t share = QUOTA_POOL_SIZE >> (i + 1);
		struct quota_charge second = charges[i] = (struct quota_charge){.uid = i * QUOTA_BUCKETS};
		assert_int_equal(quota_ask(&quota, &charges[i], share + 1), -ENOMEM);
		assert_int_equal(quota_ask(&quota, &charges[i], share), 0);
		assert_int_equal(quota_ask(&quota, &second, 1), -ENOMEM);
	}
	for (unsigned i = 0; i < USERS; i++) {
		assert_int_equal(quota_ask(&quota, &charges[i], charges[i].size - 1), 0);
		assert_int_equal(quota_ask(&quota, &charges[i], 0), 0);
	}
	assert_true(quota.size == 0 && LIST_EMPTY(&quota.accounts[0]));
}

static uint64_t add_node(struct fs *fs, uint32_t log, unsigned number)
{
	struct service_key_name name = {.version = SERVICE_VERSION_ANY};
	name.size = (uint32_t)snprintf(name.key, sizeof name.key, "%u", number);
	struct key_node *const node = nodes_add(fs, log, &name);
	assert_non_null(node);
	nodes_move(fs, node, KEY_NAMED);
	return node->state.id;
}

static void a_log_with_many_keys_displaces_its_own_nodes(void **state)
{
	static struct keep_head head;
	static struct fs fs = {.keep.head = &head};
	assert_int_equal(keys_table_create(&fs), 0);
	const uint64_t watched = add_node(&fs, 1, 0), first = add_node(&fs, 2, 0);
	for (unsigned i = 1; i < 3 * KEYS_IDLE_MAX; i++)
		add_node(&fs, 2, i);
	assert_non_null(nodes_find(&fs, watched));
	assert_null(nodes_find(&fs, first));
	assert_int_equal(fs.keys->counts[KEY_NAMED], KEYS_IDLE_MAX);
	keys_table_destroy(&fs);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_user_gets_half_of_what_the_others_have_left),
		cmocka_unit_test(a_log_with_many_keys_displaces_its_own_nodes),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
