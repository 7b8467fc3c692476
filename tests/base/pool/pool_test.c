#include "base/pool/pool.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define LIMIT 1024U
#define USERS 300U /* more than there are buckets */
#define CHARGES 1000U

static const struct pool_rule rule = {"things", "too many things (at most 1,024)", -EAGAIN, POOL_SIZES(LIMIT)};
static const struct pool_user owner = {.id = POOL_LOCAL_ID(0), .owner = true};

static struct pool_user local(unsigned uid)
{
	return (struct pool_user){.id = POOL_LOCAL_ID(uid)};
}

/* Takes one unit after the other until the pool refuses, and returns how many the charge holds then. */
static size_t fill(struct pool *pool, struct pool_user user, struct pool_charge *charge)
{
	int rc;
	while ((rc = pool_take(pool, &user, charge, charge->size + 1)) == 0)
		assert_true(pool->total <= POOL_CAPACITY(LIMIT));
	assert_int_equal(rc, -EAGAIN);
	return charge->size;
}

static void a_lone_user_gets_exactly_the_limit_even_if_it_is_the_owner(void **state)
{
	(void)state;
	struct pool pool = {.rule = rule};
	struct pool_charge charge = {0};
	assert_int_equal(fill(&pool, local(1000), &charge), LIMIT);
	pool_release(&charge);
	assert_int_equal(fill(&pool, owner, &charge), LIMIT);
	assert_int_equal(pool_take(&pool, &owner, &charge, SIZE_MAX), -EAGAIN);
	pool_release(&charge);
	pool_release(&charge);
	assert_int_equal(pool.total, 0);
}

static void each_further_user_gets_half_of_the_rest_and_the_owner_a_share_after_all(void **state)
{
	(void)state;
	struct pool pool = {.rule = rule};
	struct pool_charge charges[USERS + 1] = {0};
	fill(&pool, local(1), &charges[0]);
	for (unsigned i = 1; i < USERS; i++)
		assert_int_equal(fill(&pool, local(1 + i), &charges[i]), i < 8 ? rule.reserve >> i : 0);
	assert_int_equal(fill(&pool, owner, &charges[USERS]), rule.owners / 2);
	for (unsigned i = 0; i <= USERS; i++)
		pool_release(&charges[i]);
}

static void without_a_limit_each_use_of_a_user_gets_half_of_the_rest(void **state)
{
	(void)state;
	struct pool pool = {.rule = {"things", "too many things", -EAGAIN, 0, LIMIT, 16}};
	struct pool_charge one = {0}, other = {0};
	struct pool_user user = owner;
	assert_int_equal(fill(&pool, user, &one), LIMIT / 2);
	user.use = 1;
	assert_int_equal(fill(&pool, user, &other), LIMIT / 4);
	pool_release(&one);
	pool_release(&other);
}

static char reported[256];

static void note(const struct pool_report *report)
{
	snprintf(reported, sizeof reported, "%s %s %s %zu", report->rule->name, report->user ? report->user : "-",
	         report->holder ? report->holder : "-", report->held);
}

static void a_refusal_names_the_limit_and_the_largest_holder(void **state)
{
	(void)state;
	struct pool pool = {.rule = rule};
	struct pool_charge small = {0}, large = {0};
	const struct pool_user hog = {.id = 1ULL << 63, .name = "jwt:a\r\nb\xff"}, user = local(1000);
	char text[POOL_REASON_SIZE];
	pool_listen(note);
	pool_force(&pool, &user, &small, 1);
	pool_force(&pool, &hog, &large, (size_t)2 * LIMIT);
	assert_false(pool_allows(&pool, &user, 1));
	assert_string_equal(reported, "");

	assert_int_equal(pool_take(&pool, &user, &small, 2), -EAGAIN);
	assert_string_equal(reported, "things user:1000 jwt:a??b? 2048");
	assert_null(pool_reason(&hog, -EAGAIN, true, text));
	assert_null(pool_reason(&user, -ENOMEM, true, text));
	assert_string_equal(pool_reason(&user, -EAGAIN, true, text),
	                    "too many things (at most 1,024); 'jwt:a??b?' uses the most");
	assert_null(pool_reason(&user, -EAGAIN, true, text));

	assert_string_equal(pool_reason(&user, pool_refuse(&pool, &user), false, text),
	                    "too many things (at most 1,024); another user uses the most");
	assert_string_equal(pool_reason(&hog, pool_refuse(&pool, &hog), false, text),
	                    "too many things (at most 1,024); 'jwt:a??b?' uses the most");
	assert_string_equal(pool_reason(&user, pool_refuse_fixed(&rule, NULL), true, text), rule.text);
	assert_string_equal(reported, "things - - 0");
	pool_listen(NULL);
	pool_release(&small);
	pool_release(&large);
}

/* Whatever the others do: the sums are right, the capacity holds, and the limit and the owner's share stay open. */
static void random_charges_keep_the_promises(void **state)
{
	(void)state;
	const char *const given = getenv("CLOG_SEED");
	unsigned seed = given != NULL ? (unsigned)strtoul(given, NULL, 10) : (unsigned)time(NULL);
	printf("CLOG_SEED=%u\n", seed);
	struct pool pool = {.rule = rule};
	struct pool_charge charges[CHARGES] = {0};
	size_t held[USERS] = {0}, total = 0;
	for (unsigned round = 0; round < 200000; round++) {
		const unsigned i = (unsigned)rand_r(&seed) % CHARGES, uid = i % USERS;
		const struct pool_user user = uid == 0 ? owner : local(uid);
		const size_t before = charges[i].size, size = (size_t)rand_r(&seed) % (1U << (rand_r(&seed) % 10));
		const size_t own = held[uid] + size - before;
		const bool promised = size <= before || total + size - before <= LIMIT ||
		                      (uid == 0 && own <= rule.owners / 2);
		if (pool_take(&pool, &user, &charges[i], size) == 0) {
			assert_true(promised || own <= rule.reserve);
			held[uid] = own;
			total += size - before;
		} else {
			assert_false(promised);
			assert_int_equal(charges[i].size, before);
		}
		assert_int_equal(pool_held(&pool, &user), held[uid]);
		assert_int_equal(pool.total, total);
		assert_true(total <= POOL_CAPACITY(LIMIT));
	}
	for (unsigned i = 0; i < CHARGES; i++)
		pool_release(&charges[i]);
	for (unsigned i = 0; i < POOL_BUCKETS; i++)
		assert_null(pool.others[i]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_lone_user_gets_exactly_the_limit_even_if_it_is_the_owner),
		cmocka_unit_test(each_further_user_gets_half_of_the_rest_and_the_owner_a_share_after_all),
		cmocka_unit_test(without_a_limit_each_use_of_a_user_gets_half_of_the_rest),
		cmocka_unit_test(a_refusal_names_the_limit_and_the_largest_holder),
		cmocka_unit_test(random_charges_keep_the_promises),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
