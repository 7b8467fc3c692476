#include "cmd/history/rclone_error.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define STAMP "2027/01/09 17:54:01 "
#define HOST "hhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhhh"
#define KEY                                                                                                            \
	"clog/orders/118215931711593-1/00000000000000000000.2027-01-08T140224Z/"                                       \
	"00000000000000000000-00000000000000000099.2027-01-08T140224Z.zst"

static const char *find(const char *complaint)
{
	static char text[20000];
	(void)snprintf(text, sizeof text, "%s", complaint);
	return rclone_error_find(text);
}

static void the_cause_comes_before_the_ids_in_version_1_60(void **)
{
	assert_string_equal(find(STAMP "ERROR : : error listing: an earlier message\n" STAMP
	                               "Failed to lsf with 2 errors: last error was: error in ListJSON: "
	                               "InvalidAccessKeyId: No such key.\n\tstatus code: 403, request id: RRRR, host "
	                               "id: " HOST "\n"),
	                    "InvalidAccessKeyId: No such key. status code: 403");
}

static void the_cause_comes_between_the_ids_and_a_path_in_version_1_73(void **)
{
	assert_string_equal(
		find(STAMP "NOTICE: Failed to rcat with 2 errors: last error was: operation error S3: PutObject, https "
	                   "response error StatusCode: 403, RequestID: RRRR, HostID: " HOST
	                   ", api error AccessDenied: not authorized to perform: s3:PutObject on " KEY
	                   " because no policy allows it\n"),
		"S3: PutObject, StatusCode: 403, AccessDenied: not authorized to perform: s3:PutObject on "
		"clog/orders/11...-08T140224Z.zst because no policy allows it");
}

static void empty_ids_take_nothing_with_them(void **)
{
	assert_string_equal(find(STAMP "StatusCode: 0, RequestID: , HostID: , request send failed"),
	                    "StatusCode: 0, request send failed");
}

static void a_path_stays_whole_if_it_fits(void **)
{
	assert_string_equal(find(STAMP "Object in GLACIER, restore first: " KEY),
	                    "Object in GLACIER, restore first: " KEY);
}

static void a_long_page_keeps_both_of_its_ends(void **)
{
	char page[10000] = STAMP "502 Bad Gateway:", *end = page + strlen(page);
	for (unsigned i = 0; i < 1000; i++)
		end = stpcpy(end, "\r\n<br>");
	stpcpy(end, " no upstream\n");
	const char *const found = find(page);
	assert_int_equal(strlen(found), RCLONE_ERROR_SIZE_MAX);
	assert_memory_equal(found, "502 Bad Gateway: <br>", strlen("502 Bad Gateway: <br>"));
	assert_string_equal(strrchr(found, '>'), "> no upstream");
}

static void a_text_without_a_time_counts_as_a_whole(void **)
{
	assert_string_equal(find(""), "");
	assert_string_equal(find("\npanic: one\n\ntwo\n"), "panic: one two");
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_cause_comes_before_the_ids_in_version_1_60),
	                                   cmocka_unit_test(the_cause_comes_between_the_ids_and_a_path_in_version_1_73),
	                                   cmocka_unit_test(empty_ids_take_nothing_with_them),
	                                   cmocka_unit_test(a_path_stays_whole_if_it_fits),
	                                   cmocka_unit_test(a_long_page_keeps_both_of_its_ends),
	                                   cmocka_unit_test(a_text_without_a_time_counts_as_a_whole)};
	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
