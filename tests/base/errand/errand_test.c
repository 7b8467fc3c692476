#include "base/errand/errand.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

#include <cmocka.h>

#define HANG (-1L)
#define DIE (-2L)
#define FAIL (-3L)
#define PENDING 1

/* Any other question is the size of the answer. */
static int run(const void *question, size_t size, struct buffer *answer)
{
	const long wanted = *(const long *)question;
	if (wanted == HANG)
		pause();
	if (wanted == DIE)
		raise(SIGKILL);
	if (wanted < 0 || buffer_reserve(answer, (size_t)wanted) != 0)
		return -EDOM;
	for (unsigned char *const bytes = answer->data; answer->size < (size_t)wanted; answer->size++)
		bytes[answer->size] = (unsigned char)(answer->size % 251);
	return 0;
}

ERRAND_KIND(patient, 600000, run);
ERRAND_KIND(other, 600000, run);
ERRAND_KIND(hasty, 100, run);

static uv_loop_t loop;
static struct call {
	struct errand errand;
	long wanted;
	int status;
} calls[256];
static size_t count;

static void done(void *arg, int status, const struct buffer *answer)
{
	struct call *const call = arg;
	size_t right = 0;
	assert_int_equal(call->status, PENDING);
	call->status = status;
	if (status != 0)
		return;
	while (right < answer->size && ((const unsigned char *)answer->data)[right] == right % 251)
		right++;
	assert_int_equal(right, call->wanted);
}

static struct call *start(const struct errand_kind *kind, uint32_t owner, long wanted)
{
	struct call *const call = &calls[count++];
	*call = (struct call){{kind, owner, &call->wanted, sizeof call->wanted, done, call}, wanted, PENDING};
	errand_start(&call->errand);
	return call;
}

static int await(const struct call *call)
{
	while (call->status == PENDING)
		uv_run(&loop, UV_RUN_ONCE);
	return call->status;
}

static int begin(void **state)
{
	count = 0;
	uv_loop_init(&loop);
	errand_open(&loop);
	return 0;
}

static int end(void **state)
{
	errand_close();
	uv_run(&loop, UV_RUN_DEFAULT);
	while (wait(NULL) > 0)
		;
	return uv_loop_close(&loop);
}

static void each_errand_gets_its_own_answer(void **state)
{
	for (long i = 0; i < 200; i++)
		start(&patient, (uint32_t)i % 7, i * i * 7);
	for (size_t i = 0; i < count; i++)
		assert_int_equal(await(&calls[i]), 0);
	assert_int_equal(await(start(&patient, 0, FAIL)), -EDOM);
}

static void an_answer_has_a_largest_size(void **state)
{
	assert_int_equal(await(start(&patient, 0, ERRAND_ANSWER_SIZE_MAX)), 0);
	assert_int_equal(await(start(&patient, 0, ERRAND_ANSWER_SIZE_MAX + 1)), -EMSGSIZE);
}

static void an_errand_ends_at_its_deadline_also_while_it_waits_for_a_runner(void **state)
{
	for (unsigned i = 0; i <= ERRAND_OWNER_RUNNERS_MAX; i++)
		start(&hasty, 0, HANG);
	for (size_t i = 0; i < count; i++)
		assert_int_equal(await(&calls[i]), -ETIMEDOUT);
}

static void stuck_errands_hold_up_no_other_owner_even_after_they_are_cancelled(void **state)
{
	for (unsigned i = 0; i < 2 * ERRAND_KIND_RUNNERS_MAX; i++)
		errand_cancel(&start(&patient, 1, HANG)->errand);
	const struct call *const same = start(&patient, 1, 1);
	assert_int_equal(await(start(&patient, 2, 1)), 0);
	assert_true(same->status == PENDING && same->errand.runner == NULL);
}

static void stuck_errands_hold_up_no_other_kind(void **state)
{
	for (unsigned i = 0; i < ERRAND_KIND_RUNNERS_MAX; i++)
		start(&patient, i, HANG);
	const struct call *const same = start(&patient, 1000, 1);
	assert_int_equal(await(start(&other, 1, 1)), 0);
	assert_true(same->status == PENDING && same->errand.runner == NULL);
}

static void a_cancelled_errands_answer_goes_to_nobody(void **state)
{
	for (unsigned i = 0; i < ERRAND_OWNER_RUNNERS_MAX; i++)
		errand_cancel(&start(&patient, 0, 5)->errand);
	assert_int_equal(await(start(&patient, 0, 9)), 0);
	for (unsigned i = 0; i < ERRAND_OWNER_RUNNERS_MAX; i++)
		assert_int_equal(calls[i].status, PENDING);
}

static void an_errand_that_kills_its_runners_fails_alone(void **state)
{
	assert_int_equal(await(start(&patient, 0, DIE)), -ECHILD);
	assert_int_equal(await(start(&patient, 0, 1)), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(each_errand_gets_its_own_answer),
		TEST(an_answer_has_a_largest_size),
		TEST(an_errand_ends_at_its_deadline_also_while_it_waits_for_a_runner),
		TEST(stuck_errands_hold_up_no_other_owner_even_after_they_are_cancelled),
		TEST(stuck_errands_hold_up_no_other_kind),
		TEST(a_cancelled_errands_answer_goes_to_nobody),
		TEST(an_errand_that_kills_its_runners_fails_alone),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
