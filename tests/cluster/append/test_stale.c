/* Appends with ids that have waited for a member that stood still (rule 8 of cluster/append/ids.h). */
#include "tests/cluster/harm.h"

#define FOLLOWER 2U

/* Returns the error, or else the offset. */
static int64_t once(size_t at, const char *text)
{
	const struct service_id id = {.text = {text, (uint32_t)strlen(text)}, .principal = "token:a"};
	struct sent sent;
	many_send(at, &sent, (struct service_target){0, SERVICE_ANYWHERE, .id = &id}, text, (uint32_t)strlen(text));
	const int status = sent.refused != 0 ? sent.refused : several_answer(&several, &sent);
	return status != 0 ? status : (int64_t)sent.append.first_offset;
}

/* The follower's clock goes on while its loop does not run. The others append "a" meanwhile. */
static void stand_still(uint64_t time_ms)
{
	several_found(&several, 3);
	several_pass(&several, 1000);
	assert_int_equal(MANY(0, IDS, .window_ms = SERVICE_ID_WINDOW_MS), 0);
	assert_int_equal(once(0, "a"), 0);
	several_agree(&several);
	several.nodes[FOLLOWER].member.host.now_ms += time_ms;
}

static void a_try_that_comes_before_the_first_tick_is_refused(void **state)
{
	stand_still(IDS_STILL_MS + 1000);
	assert_int_equal(once(FOLLOWER, "b"), -EHOSTUNREACH);
	assert_int_equal(several_end(&several, 0), 1);
}

static void so_is_one_soon_after_it_but_no_later_one(void **state)
{
	stand_still(IDS_STILL_MS + 1000);
	several_pass(&several, 5000);
	assert_int_equal(once(FOLLOWER, "b"), -EHOSTUNREACH);
	assert_int_equal(several_append(&several, FOLLOWER, "no id"), 1);
	several_pass(&several, 6000);
	assert_int_equal(once(FOLLOWER, "b"), 2);
}

static void a_shorter_pause_is_within_the_window(void **state)
{
	stand_still(IDS_STILL_MS - 1000);
	assert_int_equal(once(FOLLOWER, "a"), 0);
	assert_int_equal(once(FOLLOWER, "b"), 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_try_that_comes_before_the_first_tick_is_refused),
		several_test(so_is_one_soon_after_it_but_no_later_one),
		several_test(a_shorter_pause_is_within_the_window),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
