/* Workers keep their records while nobody can renew a lease, because the cluster as a whole is out. */
#include "tests/cluster/queue/jobs.h"

#define LEASE_MS ((uint64_t)LEASE_AT_LEADER * CLUSTER_ELECTION_MS)

static struct service_take *resume(size_t at, const struct service_take *take)
{
	return jobs_start(
		at, (struct service_take){.token = take->token, .offset = take->offset, .attempt = take->attempt});
}

/* The leader does not run for two leases, and goes on in the same term. */
static void workers_keep_their_records_while_the_leader_stands_still(void **state)
{
	jobs_found(3, 3);
	JOBS_DELIVER(.in_flight = 4);
	struct service_take *own = jobs_take(0, 0, 1), *far = jobs_take(1, 1, 1), *moving = jobs_take(2, 2, 1);
	struct service_take *rival = jobs_ask(0);
	const struct service_take receipt = *moving;
	const uint64_t term = several_cluster(&several, 0)->term;
	jobs_end(2, moving, SERVICE_TAKE_STAY);
	several_settle(&several);
	several_kill(&several, 2);
	several_pass(&several, 2 * LEASE_MS / 3);
	host_pass(&several_member(&several, 0)->host, 2 * LEASE_MS);
	several_pass(&several, LEASE_MS / 2);
	jobs_expect(resume(1, &receipt), 2, 1);
	several_pass(&several, 2 * LEASE_MS);
	assert_int_equal(several_cluster(&several, 0)->term, term);
	assert_int_equal(rival->state, SERVICE_TAKE_WAITING);
	assert_int_equal(jobs_ok(0, own), 0);
	assert_int_equal(jobs_ok(1, far), 0);
}

static void a_worker_can_resume_a_record_that_its_member_dropped_in_an_outage(void **state)
{
	jobs_found(3, 1);
	JOBS_DELIVER(.in_flight = 2);
	struct service_take *take = jobs_take(1, 0, 1), *rival = jobs_ask(2);
	const struct service_take receipt = *take;
	several_isolate(&several, 0, true);
	several_isolate(&several, 1, true);
	jobs_end(1, take, SERVICE_TAKE_EXPIRED);
	several_pass(&several, UINT64_C(2) * CLUSTER_DEADLINE_MS);
	several_isolate(&several, 0, false);
	several_isolate(&several, 1, false);
	several_lead(&several);
	several_pass(&several, 2 * LEASE_MS / 3);
	assert_int_equal(rival->state, SERVICE_TAKE_WAITING);
	jobs_expect(resume(2, &receipt), 0, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(workers_keep_their_records_while_the_leader_stands_still),
		several_test(a_worker_can_resume_a_record_that_its_member_dropped_in_an_outage),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
