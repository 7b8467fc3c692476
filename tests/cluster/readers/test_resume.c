/* A holder that resumes at another member, while the reader's timeout runs out at the first one. */
#include "tests/cluster/queue/jobs.h"

/* They stay until the members are closed. */
static struct service_hold first, resumed, rival;

static void changed(struct service_hold *hold, void *arg)
{
}

static void ask(size_t at, struct service_hold *hold, uint64_t token)
{
	*hold = (struct service_hold){.reader = jobs_reader, .token = token};
	assert_int_equal(service_hold(many_service(at), hold, changed, NULL), 0);
	several_pass(&several, 100);
}

static void hang_at_first(void)
{
	jobs_found(3, 5);
	JOBS_DELIVER(.timeout_ns = 1000000000);
	ask(1, &first, 1);
	ask(0, &rival, 2);
	service_hold_busy(many_service(1), &first, true);
}

static void a_late_report_of_a_timeout_ends_no_lease_at_another_member(void **state)
{
	hang_at_first();
	several_pass(&several, 900);
	several_lose(&several, 1, MESSAGE_CONTROL, 1000);
	several_pass(&several, 300);
	assert_false(first.held);
	service_release(many_service(1), &first, true);
	ask(2, &resumed, 1);
	several.lost_count = 0;
	several_pass(&several, 3000);
	assert_true(resumed.held && resumed.grant == first.grant);
	service_hold_busy(many_service(2), &resumed, true);
	several_pass(&several, 1300);
	assert_true(rival.held);
}

static void the_hold_that_is_left_behind_loses_only_its_own_lease(void **state)
{
	hang_at_first();
	ask(2, &resumed, 1);
	several_pass(&several, 1300);
	assert_true(resumed.held && resumed.grant == first.grant && !first.held);
	service_release(many_service(2), &resumed, true);
	several_pass(&several, 4000);
	assert_true(rival.held);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_late_report_of_a_timeout_ends_no_lease_at_another_member),
		several_test(the_hold_that_is_left_behind_loses_only_its_own_lease),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
