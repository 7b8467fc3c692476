/* Each guess about a caller, for the programs that it was made for. */
#include "fs/caller/guess.h"
#include "fs/caller/splicing.h"
#include "tests/fs/mounted.h"

#include <errno.h>
#include <signal.h>

#define COUNT(rows) (sizeof(rows) / sizeof((rows)[0]))
#define CHECK(rows, guess)                                                                                             \
	for (size_t i = 0; i < COUNT(rows); i++)                                                                       \
		if ((int)guess(&(rows)[i].facts) != (int)(rows)[i].expected)                                           \
	fail_msg("%s: expected %d", (rows)[i].name, (int)(rows)[i].expected)

#define OPENER .is_opener = true
#define WROTE OPENER, .is_written = true
#define SHELL WROTE, .is_shell = true
/* A shell whose files clogd may not see. */
#define VEILED SHELL, .has_file = GUESS_UNKNOWN
#define FOREIGN WROTE, .is_foreign = true, .has_file = GUESS_UNKNOWN

struct close_row {
	const char *name;
	enum guess_end expected;
	struct guess_close facts;
};

static void a_written_file_ends_with_its_openers_last_descriptor(void **state)
{
	static const struct close_row rows[] = {
		{"cp", GUESS_ENDS, {WROTE, .has_file = GUESS_UNKNOWN}},
		{"a child exits", GUESS_GOES_ON, {.is_written = true}},
		{"a parent whose child writes", GUESS_GOES_ON, {WROTE, .writer_runs = true}},
		{"/dev/stdout is closed", GUESS_GOES_ON, {WROTE, .is_reopened = true}},
		{"echo > key", GUESS_ENDS, {SHELL, .has_file = GUESS_NO}},
		{"an inner redirection", GUESS_GOES_ON, {SHELL, .has_file = GUESS_YES}},
	};
	(void)state;
	CHECK(rows, guess_close);
}

static void a_shell_whose_files_are_hidden_is_judged_by_its_command_and_their_number(void **state)
{
	static const struct close_row rows[] = {
		{"echo > key", GUESS_ENDS, {VEILED, .has_same_command = true, .has_closed = true, .descriptors = 4}},
		{"echo > key, Linux 6.1", GUESS_ENDS, {VEILED, .has_same_command = true, .has_closed = true}},
		{"echo > job",
	         GUESS_GOES_ON,
	         {VEILED, .file = GUESS_JOB, .has_same_command = true, .has_closed = true}},
		{"timeout", GUESS_ENDS, {VEILED, .has_closed = true, .descriptors = 2}},
		{"timeout, Linux 6.1", GUESS_MAY_END, {VEILED, .has_closed = true}},
		{"a script redirects", GUESS_MAY_END, {VEILED, .has_closed = true, .descriptors = 5}},
		{"Perl closes a job",
	         GUESS_ENDS,
	         {VEILED, .file = GUESS_JOB, .has_same_command = true, .descriptors = 3, .descriptors_at_open = 4}},
		{"Perl has opened another file",
	         GUESS_MAY_END,
	         {VEILED, .file = GUESS_JOB, .has_same_command = true, .descriptors = 4, .descriptors_at_open = 4}},
		{"Perl, Linux 6.1", GUESS_MAY_END, {VEILED, .file = GUESS_JOB, .has_same_command = true}},
	};
	(void)state;
	CHECK(rows, guess_close);
}

static void a_close_before_any_write_ends_the_file_only_if_nobody_can_write(void **state)
{
	static const struct close_row rows[] = {
		{"touch", GUESS_ENDS, {OPENER, .has_file = GUESS_NO}},
		{"touch, hidden files", GUESS_GOES_ON, {OPENER, .has_file = GUESS_UNKNOWN}},
		{"dd", GUESS_GOES_ON, {OPENER, .has_file = GUESS_YES}},
		{"a child may write", GUESS_GOES_ON, {OPENER, .has_file = GUESS_NO, .has_children = true}},
		{"a lock file", GUESS_ENDS, {OPENER, .is_exclusive = true, .has_file = GUESS_UNKNOWN}},
		{"its duplicate", GUESS_GOES_ON, {OPENER, .is_exclusive = true, .has_file = GUESS_YES}},
		{"echo > key@1",
	         GUESS_GOES_ON,
	         {OPENER, .is_exclusive = true, .is_shell = true, .has_file = GUESS_UNKNOWN}},
	};
	(void)state;
	CHECK(rows, guess_close);
}

static void a_foreign_close_commits_only_for_a_sole_writer_or_a_condition(void **state)
{
	static const struct close_row rows[] = {
		{"cp", GUESS_ENDS, {FOREIGN, .has_all_writes = true}},
		{"a shell, dd, or a child", GUESS_MAY_END, {FOREIGN}},
		{"echo > retention", GUESS_ENDS, {FOREIGN, .file = GUESS_SETTING, .came_first = true}},
		{"its child", GUESS_MAY_END, {FOREIGN, .file = GUESS_SETTING}},
		{"echo > acl", GUESS_MAY_END, {FOREIGN, .file = GUESS_LIST, .came_first = true}},
		{"cp to /dev/stdout", GUESS_MAY_END, {FOREIGN, .is_reopened = true, .has_all_writes = true}},
		{"dd of=key@1", GUESS_ENDS, {FOREIGN, .is_exclusive = true}},
		{"dd conv=notrunc", GUESS_ENDS, {FOREIGN, .is_in_place = true}},
		{"a visible process has opened it", GUESS_GOES_ON, {.is_written = true, .is_foreign = true}},
		{"touch", GUESS_GOES_ON, {OPENER, .is_foreign = true, .has_file = GUESS_UNKNOWN}},
	};
	(void)state;
	CHECK(rows, guess_close);
}

static void a_kill_harms_a_file_through_its_writers_and_their_ancestors(void **state)
{
	static const struct {
		const char *name;
		enum guess_harm expected;
		struct guess_kill facts;
	} rows[] = {
		{"the opener", GUESS_SPOILS, {OPENER, .may_have_exited = true}},
		{"the writer", GUESS_SPOILS, {.is_writer = true, .may_have_exited = true}},
		{"a script", GUESS_INTERRUPTS, {.is_starter = true, .may_have_exited = true}},
		{"a threaded parent", GUESS_INTERRUPTS, {.is_starter = true, .had_threads = true}},
		{"its thread exits",
	         GUESS_HARMLESS,
	         {.is_starter = true, .had_threads = true, .may_have_exited = true}},
		{"a background job", GUESS_ORPHANS, {0}},
		{"its thread exits", GUESS_HARMLESS, {.may_have_exited = true}},
	};
	(void)state;
	CHECK(rows, guess_kill);
}

static void only_a_caller_without_the_file_counts_as_an_onlooker(void **state)
{
	static const struct {
		const char *name;
		bool expected;
		struct guess_look facts;
	} rows[] = {
		{"the worker", false, {OPENER}},
		{"its trap echoes", true, {OPENER, .echoes = true}},
		{"a handler", false, {.has_file = GUESS_YES, .lists = true}},
		{"a stranger", true, {.has_file = GUESS_NO}},
		{"lsof with the file", true, {.has_file = GUESS_YES, .surveys = true}},
		{"lsof, hidden files", true, {.has_file = GUESS_UNKNOWN, .surveys = true}},
		{"ls", true, {.has_file = GUESS_UNKNOWN, .lists = true, .is_stranger = true}},
		{"a handler's ls", false, {.has_file = GUESS_UNKNOWN, .lists = true}},
		{"root", true, {.has_file = GUESS_UNKNOWN, .supervises = true, .is_stranger = true}},
		{"a daemon", false, {.has_file = GUESS_UNKNOWN, .is_stranger = true}},
		{"the host looks into a container", true, {.is_foreign = true}},
		{"all are foreign", false, {.is_foreign = true, .opener_is_foreign = true}},
	};
	(void)state;
	CHECK(rows, guess_only_looks);
}

static void an_exit_tells_whether_a_handler_has_run_or_failed(void **state)
{
	static const struct {
		const char *name;
		bool expected;
		struct guess_exit facts;
	} handled[] =
		{
			{"true", true, {.descends = true, .has_executed = true}},
			{"a hidden status", true, {.descends = true, .has_executed = true, .status = -1}},
			{"false", false, {.descends = true, .has_executed = true, .status = 1 << 8}},
			{"a thread",
	                 true,
	                 {.descends = true, .has_executed = true, .status = SIGKILL, .may_have_exited = true}},
			{"no such program", false, {.descends = true}},
			{"a stranger", false, {.has_executed = true}},
		},
	  failed[] = {
		  {"success", false, {0}},
		  {"failure", true, {.status = 1 << 8}},
		  {"a signal", true, {.status = SIGTERM}},
		  {"the opener fails", true, {OPENER, .status = 1 << 8}},
		  {"the loop is killed", false, {OPENER, .status = SIGTERM}},
	  };
	(void)state;
	CHECK(handled, guess_has_handled);
	CHECK(failed, guess_has_failed);
}

static void a_wait_ends_when_its_caller_is_gone_or_may_be(void **state)
{
	static const struct {
		const char *name;
		int expected;
		struct guess_wait facts;
	} rows[] = {
		{"alive", 0, {.is_overdue = true, .is_signalled = true, .closes = true}},
		{"dying", -EINTR, {.is_dying = true}},
		{"exiting", 0, {.is_exiting = true}},
		{"exiting for long", -EINTR, {.is_exiting = true, .is_overdue = true}},
		{"killed", -EINTR, {.is_exiting = true, .was_killed = true}},
		{"unseen", 0, {.is_unseen = true, .is_overdue = true}},
		{"unseen and signalled", 0, {.is_unseen = true, .is_signalled = true}},
		{"the same for long", -ETIMEDOUT, {.is_unseen = true, .is_signalled = true, .is_overdue = true}},
		{"an unseen close", -ETIMEDOUT, {.is_unseen = true, .closes = true, .is_overdue = true}},
	};
	(void)state;
	CHECK(rows, guess_wait);
}

static void a_shell_has_one_thread_and_catches_sigchld(void **state)
{
	const uint64_t child = UINT64_C(1) << (SIGCHLD - 1);
	(void)state;
	assert_true(guess_is_shell(1, child));
	assert_false(guess_is_shell(2, child));
	assert_false(guess_is_shell(1, ~child));
}

static void reads_that_shrink_by_the_pages_of_their_answers_may_fill_a_pipe(void **state)
{
	static const struct {
		const char *name;
		size_t pipe_size, sizes[3];
		uint64_t answer_size;
	} rows[] = {
		{"a splice", 65536, {65536, 61440, 57344}, 10},
		{"a splice of large records", 65536, {65536, 4096, 8192}, 60000},
		{"a splice into a large pipe", 131072, {131072, 126976, 126976}, 10},
		{"a splice whose pipe was drained", 0, {65536, 61440, 65536}, 10},
		{"cat", 0, {131072, 131072, 131072}, 10},
		{"grep", 0, {98304, 94208, 94208}, 10},
		{"a loop that fills its buffer", 0, {65536, 65526, 65516}, 10},
		{"a shell after dd", 0, {65536, 4096, 4096}, 10},
	};
	(void)state;
	for (size_t i = 0; i < COUNT(rows); i++) {
		struct splicing reads = {0};
		size_t guessed = 0;
		for (size_t turn = 0; turn < COUNT(rows[i].sizes); turn++)
			guessed = splicing_guess_pipe(&reads, 4096, rows[i].sizes[turn], turn * rows[i].answer_size);
		if (guessed != rows[i].pipe_size)
			fail_msg("%s: %zu", rows[i].name, guessed);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_written_file_ends_with_its_openers_last_descriptor),
		cmocka_unit_test(a_shell_whose_files_are_hidden_is_judged_by_its_command_and_their_number),
		cmocka_unit_test(a_close_before_any_write_ends_the_file_only_if_nobody_can_write),
		cmocka_unit_test(a_foreign_close_commits_only_for_a_sole_writer_or_a_condition),
		cmocka_unit_test(a_kill_harms_a_file_through_its_writers_and_their_ancestors),
		cmocka_unit_test(only_a_caller_without_the_file_counts_as_an_onlooker),
		cmocka_unit_test(an_exit_tells_whether_a_handler_has_run_or_failed),
		cmocka_unit_test(a_wait_ends_when_its_caller_is_gone_or_may_be),
		cmocka_unit_test(a_shell_has_one_thread_and_catches_sigchld),
		cmocka_unit_test(reads_that_shrink_by_the_pages_of_their_answers_may_fill_a_pipe),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
