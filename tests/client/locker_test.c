/* Locks over connections that break, and servers that lose touch. The servers share one leader's table of locks. */
#include "tests/client/far.h"

#include "net/rpc/private.h"
#include "service/locks.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define DEADLINE_MS 60000u
#define LONG_MS 60000u /* a lease that no test outlasts */
#define SHORT_MS 1200u
#define MANY 1000u

/* A lock at the leader. Nothing expires there, so a lock that was not ended shows. */
struct row {
	uint64_t token, grant;
	char key;
	struct service_lock *lock; /* NULL: it was left to its lease */
	struct far *server;
};

/* A lock of the client's. */
struct mine {
	struct service_lock lock;
	char key;
	unsigned calls;
};

static struct far_world *world;
static struct service_ops ops;
static uv_timer_t leader;
static struct row rows[MANY + 8];
static size_t row_count;
static uint64_t grants, tokens, fence[2];
static uint32_t leases_ms[FAR_SERVERS_MAX];
static unsigned questions; /* for a lease */
static bool loses_unlocks; /* the first server does */
static bool fenced_by_key;

/* ---- The leader ---- */

static struct row *row_of(uint64_t token)
{
	for (size_t i = 0; i < row_count; i++)
		if (rows[i].token == token)
			return &rows[i];
	return NULL;
}

static void remove_row(struct row *row)
{
	memmove(row, row + 1, (size_t)(rows + --row_count - row) * sizeof *row);
}

static bool is_taken(const struct row *row)
{
	for (const struct row *other = rows; other < rows + row_count && row->key != '*'; other++)
		if (other != row && other->key == row->key && other->grant != 0)
			return true;
	return false;
}

static void decide(uv_timer_t *timer)
{
	for (size_t i = 0; i < row_count; i++) {
		struct row *row = &rows[i];
		struct service_lock *lock = row->lock;
		if (lock == NULL || lock->state != SERVICE_LOCK_WAITING ||
		    (is_taken(row) && lock->waits && lock->grant == 0))
			continue;
		lock->status = lock->grant != 0 && row->grant == 0 ? -ENOLCK : is_taken(row) ? -EBUSY : 0;
		lock->state = lock->status == 0 ? SERVICE_LOCK_HELD : SERVICE_LOCK_OVER;
		if (lock->status == 0)
			lock->grant = row->grant = row->grant != 0 ? row->grant : ++grants;
		lock->cb(lock, lock->arg);
		uv_timer_start(&leader, decide, 0, 0);
	}
}

static int lock_op(struct service *service, struct service_lock *lock)
{
	struct row *row = row_of(lock->token);
	if (row == NULL)
		*(row = &rows[row_count++]) = (struct row){.token = lock->token, .key = *(const char *)lock->key.data};
	row->lock = lock;
	row->server = (struct far *)service;
	uv_timer_start(&leader, decide, 0, 0);
	return 0;
}

static void unlock_op(struct service *service, struct service_lock *lock, bool stay)
{
	struct row *row = row_of(lock->token);
	if (row == NULL || row->lock != lock)
		return;
	row->lock = NULL;
	if (row->grant == 0 || !(stay || (loses_unlocks && row->server == &world->servers[0])))
		remove_row(row);
	uv_timer_start(&leader, decide, 0, 0);
}

static uint32_t lease_op(struct service *service)
{
	questions++;
	return leases_ms[(struct far *)service - world->servers];
}

static int append_op(struct service *service, struct service_append *append, const struct service_batch *records)
{
	memcpy(fence, append->locks, sizeof fence);
	fenced_by_key = append->by_key;
	return fence[0] != 0 && row_of(fence[0]) == NULL ? -ENOLCK : far_ops.append(service, append, records);
}

static void set_leases(uint32_t lease_ms)
{
	for (size_t i = 0; i < FAR_SERVERS_MAX; i++)
		leases_ms[i] = lease_ms;
}

/* ---- The client ---- */

static void on_change(struct service_lock *lock, void *arg)
{
	((struct mine *)arg)->calls++;
}

static void resume(struct mine *mine)
{
	mine->calls = 0;
	assert_int_equal(service_lock(client_service(world->client), &mine->lock, on_change, mine), 0);
}

static void ask(struct mine *mine, char key, bool waits)
{
	*mine = (struct mine){
		{.key = {&mine->key, 1}, .mode = SERVICE_LOCK_EXCLUSIVE, .token = ++tokens, .waits = waits}, key};
	resume(mine);
}

static void unlock(struct mine *mine, bool stay)
{
	service_unlock(client_service(world->client), &mine->lock, stay);
}

static bool is_decided(void *arg)
{
	return ((struct mine *)arg)->lock.state != SERVICE_LOCK_WAITING;
}

static bool is_over(void *arg)
{
	return ((struct mine *)arg)->lock.state == SERVICE_LOCK_OVER;
}

static bool is_served(void *arg)
{
	const struct row *row = row_of(((struct mine *)arg)->lock.token);
	return row != NULL && row->lock != NULL && (row->grant == 0 || row->lock->state == SERVICE_LOCK_HELD);
}

static bool is_elsewhere(void *arg)
{
	const struct row *row = row_of(((struct mine *)arg)->lock.token);
	return row != NULL && is_served(arg) && row->server != &world->servers[0];
}

static bool is_unserved(void *arg)
{
	return !is_served(arg);
}

static bool was_asked(void *arg)
{
	return questions >= *(unsigned *)arg;
}

static int outcome(struct mine *mine)
{
	far_until(world, is_decided, mine);
	return mine->lock.status;
}

static void take(struct mine *mine, char key)
{
	ask(mine, key, false);
	assert_int_equal(outcome(mine), 0);
}

static uint64_t grant_of(const struct mine *mine)
{
	const struct row *row = row_of(mine->lock.token);
	return row != NULL ? row->grant : 0;
}

static uint32_t safe_ms_of(const struct mine *mine)
{
	return service_lock_safe_ms(client_service(world->client), &mine->lock);
}

static void assert_still_held(const struct mine *mine)
{
	assert_int_equal(mine->lock.state, SERVICE_LOCK_HELD);
	assert_int_equal(mine->calls, 1);
	assert_int_equal(grant_of(mine), mine->lock.grant);
}

static int set_up(void **state)
{
	world = far_create(3);
	ops = far_ops;
	ops.lock = lock_op;
	ops.unlock = unlock_op;
	ops.locks_lease_ms = lease_op;
	ops.append = append_op;
	for (size_t i = 0; i < world->count; i++)
		world->servers[i].service.ops = &ops;
	uv_timer_init(&world->loop, &leader);
	row_count = 0;
	loses_unlocks = false;
	set_leases(LONG_MS);
	far_open_client(world, 3, DEADLINE_MS);
	far_ready(world);
	while (world->servers[0].appends_asked == 0) /* until the leader is connected */
		assert_int_equal(far_append_one(world, "x"), 0);
	return 0;
}

static int tear_down(void **state)
{
	if (world->client != NULL)
		far_close_client(world);
	for (size_t i = 0; i < world->count; i++)
		far_stop(&world->servers[i]);
	uv_close((uv_handle_t *)&leader, NULL);
	far_destroy(world);
	return 0;
}

/* ---- Tests ---- */

static struct mine a, b, c;

static void a_lock_excludes_others_until_it_ends(void **state)
{
	take(&a, 'k');
	ask(&b, 'k', true);
	ask(&c, 'k', false);
	assert_int_equal(outcome(&c), -EBUSY);
	assert_int_equal(b.calls, 0);
	unlock(&a, false);
	assert_int_equal(outcome(&b), 0);
}

static void holders_and_waiters_outlive_their_connection_and_their_server(void **state)
{
	take(&a, 'k');
	ask(&b, 'k', true);
	far_until(world, is_served, &b);
	far_cut(&world->servers[0]);
	far_until(world, is_served, &b);
	far_stop(&world->servers[0]);
	far_until(world, is_elsewhere, &a);
	far_until(world, is_elsewhere, &b);
	assert_still_held(&a);
	assert_int_equal(b.calls, 0);
	unlock(&a, false);
	assert_int_equal(outcome(&b), 0);
}

static void an_unlock_that_the_leader_has_missed_is_repeated_before_the_next_lock(void **state)
{
	loses_unlocks = true;
	take(&a, 'k');
	unlock(&a, false);
	far_until(world, is_unserved, &a);
	assert_int_equal(row_count, 1);
	far_stop(&world->servers[0]);
	take(&b, 'k');
	assert_int_equal(row_count, 1);
}

static void an_unlock_without_a_connection_is_sent_later(void **state)
{
	take(&a, 'k');
	for (size_t i = 0; i < world->count; i++)
		far_stop(&world->servers[i]);
	unlock(&a, false);
	ask(&b, 'k', false);
	far_start(&world->servers[1]);
	assert_int_equal(outcome(&b), 0);
}

static void a_server_that_is_cut_off_from_the_leader_is_left_in_time(void **state)
{
	set_leases(4 * SHORT_MS);
	take(&a, 'k');
	leases_ms[0] = 0;
	far_until(world, is_elsewhere, &a);
	far_until(world, was_asked, &(unsigned){questions + 2});
	assert_still_held(&a);
}

static void a_lock_that_nobody_confirms_is_lost(void **state)
{
	set_leases(SHORT_MS);
	take(&a, 'k');
	ask(&b, 'k', true);
	for (size_t i = 0; i < world->count; i++)
		far_stop(&world->servers[i]);
	far_until(world, is_over, &a);
	assert_int_equal(a.lock.status, -ENOLCK);
	assert_int_equal(b.calls, 0);
}

static void a_grant_counts_only_with_a_lease(void **state)
{
	set_leases(0);
	ask(&a, 'k', true);
	far_until(world, was_asked, &(unsigned){questions + 3});
	assert_int_not_equal(grant_of(&a), 0);
	assert_int_equal(a.calls, 0);
	set_leases(LONG_MS);
	assert_int_equal(outcome(&a), 0);
}

static void a_lock_that_the_leader_has_given_away_is_not_resumed(void **state)
{
	take(&a, 'k');
	far_cut(&world->servers[0]);
	row_count = 0;
	far_until(world, is_over, &a);
	assert_int_equal(a.lock.status, -ENOLCK);
	assert_int_equal(safe_ms_of(&a), 0);
}

static void end_at_its_server(struct mine *mine, int status)
{
	for (struct row *row = rows; row < rows + row_count; row++) {
		if (row->token != mine->lock.token)
			continue;
		row->lock->state = SERVICE_LOCK_OVER;
		row->lock->status = status;
		row->lock->cb(row->lock, row->lock->arg);
		break;
	}
}

static void take_from_its_server(struct mine *mine)
{
	end_at_its_server(mine, -ENOLCK);
	far_until(world, is_served, mine);
}

static void a_broken_lock_is_not_asked_for_again_and_is_safe_for_its_lease(void **state)
{
	take(&a, 'k');
	ask(&b, 'k', true);
	far_until(world, is_served, &b);
	assert_in_range(safe_ms_of(&a), 1, LONG_MS);
	assert_int_equal(safe_ms_of(&b), 0);
	end_at_its_server(&a, -ECANCELED);
	far_until(world, is_over, &a);
	assert_int_equal(a.lock.status, -ECANCELED);
	set_leases(10 * LONG_MS);
	take(&c, 'l');
	assert_false(is_served(&a));
	assert_in_range(safe_ms_of(&a), 1, LONG_MS);
	assert_in_range(safe_ms_of(&c), LONG_MS + 1, 10 * LONG_MS);
}

static void locks_that_only_their_server_has_lost_are_asked_for_again(void **state)
{
	take(&a, 'k');
	ask(&b, 'k', true);
	far_until(world, is_served, &b);
	take_from_its_server(&a);
	take_from_its_server(&b);
	assert_still_held(&a);
	assert_int_equal(b.calls, 0);
}

static void a_lock_that_stays_is_resumed_by_the_next_client_and_others_end(void **state)
{
	take(&a, 'k');
	take(&b, 'l');
	const uint64_t grant = a.lock.grant;
	unlock(&a, true);
	far_reopen_client(world, 3, DEADLINE_MS);
	assert_int_equal(b.lock.status, -ESHUTDOWN);
	take(&c, 'l');
	resume(&a);
	assert_int_equal(outcome(&a), 0);
	assert_int_equal(a.lock.grant, grant);
}

static void only_a_lock_that_does_not_wait_gives_up_without_a_server(void **state)
{
	far_reopen_client(world, 3, 400);
	for (size_t i = 0; i < world->count; i++)
		far_stop(&world->servers[i]);
	ask(&a, 'k', true);
	ask(&b, 'l', false);
	assert_int_equal(outcome(&b), -EHOSTUNREACH);
	far_start(&world->servers[2]);
	assert_int_equal(outcome(&a), 0);
}

static void a_cluster_without_locks_says_so(void **state)
{
	ops.lock = NULL;
	ask(&a, 'k', true);
	assert_int_equal(outcome(&a), -EPROTONOSUPPORT);
}

static void many_locks_take_one_call_and_have_a_limit(void **state)
{
	static struct mine many[SERVICE_LOCKS_MAX];
	for (size_t i = 0; i < MANY; i++)
		ask(&many[i], '*', false);
	assert_int_equal(outcome(&many[MANY - 1]), 0);
	assert_int_equal(far_append_one(world, "there is still room"), 0);
	assert_null(world->servers[0].rpc->locking->waiting_next);
	far_stop(&world->servers[0]);
	far_until(world, is_elsewhere, &many[MANY - 1]);
	for (size_t i = 0; i < MANY; i++)
		assert_still_held(&many[i]);
	far_stop(&world->servers[1]);
	far_stop(&world->servers[2]);
	for (size_t i = MANY; i < SERVICE_LOCKS_MAX; i++)
		ask(&many[i], '*', true);
	a = (struct mine){.lock.token = ++tokens};
	assert_int_equal(service_lock(client_service(world->client), &a.lock, on_change, &a), -EOVERFLOW);
	a.lock.user.id = POOL_LOCAL_ID(1000);
	resume(&a);
}

static void on_appended(struct service_append *append, void *arg)
{
	((struct far_append *)arg)->answered++;
}

static void append_fenced(struct far_append *append, uint64_t expected, uint64_t first, uint64_t second)
{
	static const uint32_t size = 1;
	const struct service_target target = {.expected = expected, .by_key = true, .locks = {first, second}};
	*append = (struct far_append){0};
	assert_int_equal(service_append_to(client_service(world->client), &append->append, &target,
	                                   &(struct service_batch){"f", &size, 1}, on_appended, append),
	                 SERVICE_PENDING);
}

static void a_fence_goes_with_its_own_append_alone(void **state)
{
	struct far_append before, fenced, after;
	take(&a, 'k');
	append_fenced(&fenced, world->log.count, a.lock.token, UINT64_MAX);
	assert_int_equal(far_answered(world, &fenced), 0);
	assert_true(fence[0] == a.lock.token && fence[1] == UINT64_MAX && fenced_by_key);
	unlock(&a, false);
	far_until(world, is_unserved, &a);
	far_append(world, &before, SERVICE_ANYWHERE, "before");
	append_fenced(&fenced, SERVICE_ANYWHERE, a.lock.token, 0);
	far_append(world, &after, SERVICE_ANYWHERE, "after");
	assert_int_equal(far_answered(world, &before), 0);
	assert_int_equal(far_answered(world, &fenced), -ENOLCK);
	assert_int_equal(far_answered(world, &after), 0);
	assert_int_equal(far_find(world, "f", 1), 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_lock_excludes_others_until_it_ends),
		TEST(holders_and_waiters_outlive_their_connection_and_their_server),
		TEST(an_unlock_that_the_leader_has_missed_is_repeated_before_the_next_lock),
		TEST(an_unlock_without_a_connection_is_sent_later),
		TEST(a_server_that_is_cut_off_from_the_leader_is_left_in_time),
		TEST(a_lock_that_nobody_confirms_is_lost),
		TEST(a_grant_counts_only_with_a_lease),
		TEST(a_lock_that_the_leader_has_given_away_is_not_resumed),
		TEST(a_broken_lock_is_not_asked_for_again_and_is_safe_for_its_lease),
		TEST(locks_that_only_their_server_has_lost_are_asked_for_again),
		TEST(a_lock_that_stays_is_resumed_by_the_next_client_and_others_end),
		TEST(only_a_lock_that_does_not_wait_gives_up_without_a_server),
		TEST(a_cluster_without_locks_says_so),
		TEST(many_locks_take_one_call_and_have_a_limit),
		TEST(a_fence_goes_with_its_own_append_alone),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
