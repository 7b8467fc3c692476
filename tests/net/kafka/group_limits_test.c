/* The limits on consumer groups, their members and their data, and the reserves above them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "net/kafka/codes.h"
#include "net/kafka/groups/group.h"

static const struct pool_user hog = {.id = 1}, other = {.id = 2}, owner = {.id = 3, .owner = true};
static struct group_table table;
static int16_t last_code;

static void on_answer(void *waiter, int16_t code, const struct group *group, const struct group_member *member)
{
	last_code = code;
}

/* Adds a member with that many bytes of metadata to the group with that number. False if a limit refuses it. */
static bool join(struct pool_user user, uint32_t group, uint32_t size)
{
	static const char large[GROUP_DATA_SIZE_MAX];
	char name[16];
	snprintf(name, sizeof name, "%05u", group);
	const struct group_join asked = {.name = name,
	                                 .member = "",
	                                 .client_id = "c",
	                                 .host = "c",
	                                 .protocol_type = GROUP_CONSUMER,
	                                 .session_ms = GROUP_SESSION_MIN_MS,
	                                 .protocols = &(struct group_item){"r", {large, size}},
	                                 .protocol_count = 1,
	                                 .user = user};
	last_code = KAFKA_OK;
	group_join(&table, &asked, &table, 0);
	assert_true(last_code == KAFKA_OK || last_code == KAFKA_GROUP_MAX_SIZE_REACHED);
	return last_code == KAFKA_OK;
}

static void one_user_reaches_each_limit_and_leaves_the_reserve(void **state)
{
	static const struct {
		uint32_t per_group, size, limit;
	} rows[] = {{1, 0, GROUP_COUNT_MAX},
	            {UINT32_MAX, 0, GROUP_MEMBERS_MAX},
	            {8, 0, GROUP_ALL_MEMBERS_MAX},
	            {8, GROUP_DATA_SIZE_MAX - 100, GROUP_ALL_DATA_SIZE / GROUP_DATA_SIZE_MAX}};
	table.answer = on_answer;
	group_table_init(&table);
	for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
		uint32_t count = 0;
		while (join(hog, count / rows[i].per_group, rows[i].size))
			count++;
		assert_int_equal(count, rows[i].limit);
		assert_true(join(other, count, rows[i].size));
		assert_true(join(owner, count + 1, rows[i].size));
		group_clear(&table);
	}
}

static void the_table_holds_all_groups_of_the_reserves(void **state)
{
	uint32_t count = 0;
	table.answer = on_answer;
	group_table_init(&table);
	while (join((struct pool_user){.id = 100 + count, .owner = true}, count, 0))
		count++;
	assert_in_range(count, POOL_CAPACITY(GROUP_COUNT_MAX) - 1, POOL_CAPACITY(GROUP_COUNT_MAX));
	group_clear(&table);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(one_user_reaches_each_limit_and_leaves_the_reserve),
		cmocka_unit_test(the_table_holds_all_groups_of_the_reserves),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
