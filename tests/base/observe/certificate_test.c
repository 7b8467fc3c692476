/* A certificate is told of in time, and not too often. The time of day is the test's (--wrap). */
#include "base/observe/observe.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#define HOUR_S 3600
#define DAY_S (24 * HOUR_S)
#define BEGIN_S 1700000000

static time_t now_s = BEGIN_S;

time_t __wrap_time(time_t *out);

time_t __wrap_time(time_t *out)
{
	if (out != NULL)
		*out = now_s;
	return now_s;
}

static char *said;
static size_t said_size;
static FILE *stream;

static int begin(void **state)
{
	(void)state;
	stream = open_memstream(&said, &said_size);
	observe_output(stream, OBSERVE_INFO);
	return 0;
}

static int end(void **state)
{
	(void)state;
	observe_output(NULL, OBSERVE_INFO);
	fclose(stream);
	free(said);
	return 0;
}

/* Lets time pass in steps, in each of which the certificate is looked at. Gives how many events that made. */
static unsigned pass(const char *file, int64_t end_s, int64_t from_s, int64_t to_s, int64_t step_s)
{
	unsigned count = 0;
	fflush(stream);
	const size_t before = said_size;
	for (now_s = from_s; now_s < to_s; now_s += step_s)
		observe_certificate(file, BEGIN_S, end_s);
	now_s -= step_s; /* when it was looked at last */
	fflush(stream);
	for (const char *at = said + before; (at = strstr(at, "event=certificate_ends")) != NULL; at++)
		count++;
	return count;
}

static void without_one_there_is_nothing_to_tell(void **state)
{
	(void)state;
	char *text;
	size_t size;
	assert_null(observe_certificate_due());
	assert_true(observe_certificate_left() == INT64_MAX);
	assert_int_equal(observe_render(NULL, 0, &text, &size), 0);
	assert_null(strstr(text, "clog_certificate_seconds"));
	free(text);
}

static void a_year_s_certificate_is_told_of_three_weeks_ahead_and_daily(void **state)
{
	(void)state;
	const int64_t end_s = BEGIN_S + 365 * DAY_S, due_s = end_s - 21 * DAY_S;
	assert_int_equal(pass("tls/cert.pem", end_s, BEGIN_S, due_s + 1, HOUR_S), 0);
	assert_null(observe_certificate_due());
	assert_int_equal(pass("tls/cert.pem", end_s, due_s + 1, due_s + 1 + 7 * DAY_S, 60), 7);
	assert_string_equal(observe_certificate_due(), "tls/cert.pem");
	assert_non_null(strstr(
		said, " level=warning event=certificate_ends file=tls/cert.pem end=2024-11-13T22:13:20Z days=20\n"));
	assert_int_equal(pass("tls/cert.pem", end_s, end_s - DAY_S, end_s, 60), 24);
	assert_int_equal(pass("tls/cert.pem", end_s, end_s, end_s + 2 * HOUR_S, 60), 2);
	assert_non_null(strstr(
		said, " level=error event=certificate_ends file=tls/cert.pem end=2024-11-13T22:13:20Z days=0\n"));
	assert_true(observe_certificate_left() < 0);
}

/* As of an authority whose certificates are renewed each night. */
static void a_day_s_certificate_is_told_of_in_its_last_quarter(void **state)
{
	(void)state;
	const int64_t end_s = BEGIN_S + DAY_S;
	assert_int_equal(pass("day.pem", end_s, BEGIN_S, end_s - 6 * HOUR_S + 1, 60), 0);
	assert_int_equal(pass("day.pem", end_s, end_s - 6 * HOUR_S + 1, end_s, 60), 6);
}

static void a_renewed_one_is_not_told_of(void **state)
{
	(void)state;
	char *text;
	size_t size;
	const int64_t end_s = BEGIN_S + 100 * DAY_S;
	assert_int_equal(pass("cert.pem", end_s, end_s - DAY_S + 1, end_s - DAY_S + 2, 1), 1);
	assert_int_equal(pass("cert.pem", end_s + 300 * DAY_S, end_s - DAY_S + 2, end_s, 60), 0);
	assert_null(observe_certificate_due());
	now_s = end_s;
	assert_int_equal(observe_render(NULL, 0, &text, &size), 0);
	assert_non_null(strstr(text, "\n# TYPE clog_certificate_seconds gauge\nclog_certificate_seconds 25920000\n"));
	free(text);
	/* And the next time at once. */
	assert_int_equal(pass("cert.pem", end_s + DAY_S, end_s, end_s + 1, 1), 1);
}

static void a_clock_that_is_set_back_silences_nothing(void **state)
{
	(void)state;
	const int64_t end_s = BEGIN_S + 50 * DAY_S;
	assert_int_equal(pass("back.pem", end_s, end_s - DAY_S, end_s - DAY_S + 1, 1), 1);
	assert_int_equal(pass("back.pem", end_s, end_s - 9 * DAY_S, end_s - 9 * DAY_S + 1, 1), 1);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
	const struct CMUnitTest tests[] = {
		TEST(without_one_there_is_nothing_to_tell),
		TEST(a_year_s_certificate_is_told_of_three_weeks_ahead_and_daily),
		TEST(a_day_s_certificate_is_told_of_in_its_last_quarter),
		TEST(a_renewed_one_is_not_told_of),
		TEST(a_clock_that_is_set_back_silences_nothing),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
