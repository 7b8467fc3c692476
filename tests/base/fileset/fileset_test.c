#include "base/fileset/fileset.h"

#include "tests/log/fixture/folder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <unistd.h>
#include <uv.h>

#include <cmocka.h>

static char folder[FOLDER_PATH_SIZE];
static char seen[1024]; /* "name=text " or "name:errno " for each file */
static uv_loop_t loop;

static void put(const char *name, const char *text)
{
	FILE *const file = fopen(name, "w");
	assert_true(file != NULL && fputs(text, file) >= 0 && fclose(file) == 0);
}

static void note(void *arg, const struct fileset *set)
{
	FILE *const text = fmemopen(seen, sizeof seen, "w");
	if (set->error != 0)
		fputs(strerrorname_np(-set->error), text);
	for (const struct fileset_file *file = NULL; (file = fileset_next(set, file)) != NULL;)
		if (file->error != 0)
			fprintf(text, "%s:%s ", file->name, strerrorname_np(-file->error));
		else
			fprintf(text, "%s=%.*s ", file->name, (int)file->size, file->text);
	fclose(text);
}

static const char *look(struct fileset_watch *watch, bool force)
{
	seen[0] = '\0';
	fileset_look(watch, force);
	while (watch->errand.under_way)
		uv_run(&loop, UV_RUN_ONCE);
	return seen;
}

/* Both here and in a runner. */
static void assert_set(const char *path, const char *names, const char *expected)
{
	struct fileset_watch watch = {path, names, note};
	fileset_load(&watch);
	assert_string_equal(seen, expected);
	assert_string_equal(look(&watch, false), "");
	assert_string_equal(look(&watch, true), expected);
	fileset_unwatch(&watch);
}

static int begin(void **state)
{
	folder_enter(folder);
	uv_loop_init(&loop);
	errand_open(&loop);
	return 0;
}

static int end(void **state)
{
	errand_close();
	uv_run(&loop, UV_RUN_DEFAULT);
	folder_leave(folder);
	return uv_loop_close(&loop);
}

static void files_are_chosen_by_names_patterns_or_path(void **state)
{
	put("b.x", "1");
	put("a.y", "");
	put("a.x", "333");
	put(".hidden.x", "4");
	assert_int_equal(mkfifo("pipe", 0600), 0);
	assert_set(".", "*.x *.y", "a.x=333 b.x=1 a.y= ");
	assert_set(".", "b.x gone pipe", "b.x=1 gone:ENOENT pipe:EINVAL ");
	assert_set("a.x", "", "=333 ");
	assert_set("gone", "*.x", "ENOENT");
}

static void a_change_is_reported_once_and_a_forced_look_is_not_lost(void **state)
{
	struct fileset_watch watch = {".", "a", note, NULL, fileset_stamp(".", "a")};
	put("a", "1");
	assert_string_equal(look(&watch, false), "a=1 ");
	fileset_look(&watch, false);
	assert_string_equal(look(&watch, true), "");
	assert_string_equal(look(&watch, false), "a=1 ");
	assert_string_equal(look(&watch, false), "");
	fileset_unwatch(&watch);
}

static void no_link_is_followed_into_an_avoided_folder(void **state)
{
	char absolute[FOLDER_PATH_SIZE + 16];
	snprintf(absolute, sizeof absolute, "%s//./mnt/k", folder);
	assert_int_equal(mkdir("d", 0700) | symlink("mnt", "alias") | symlink("../alias/k", "d/a") |
	                         symlink(absolute, "d/b") | symlink("a", "d/c") | symlink("../mnt2", "d/d") |
	                         symlink("e", "d/e"),
	                 0);
	put("mnt2", "fine");
	fileset_avoid("alias/");
	assert_set("d", "*", "a:EDEADLK b:EDEADLK c:EDEADLK d=fine e:ELOOP ");
	assert_set("mnt/keys", "*", "EDEADLK");
}

static void files_and_sets_have_a_largest_size(void **state)
{
	const struct fileset_file *file;
	struct fileset set;
	put("a", "");
	assert_int_equal(truncate("a", FILESET_FILE_SIZE_MAX + 1), 0);
	fileset_read(&set, ".", "a");
	assert_int_equal(fileset_find(&set, "a", &file), 0);
	assert_int_equal(file->size, FILESET_FILE_SIZE_MAX);
	fileset_finish(&set);
	assert_set(".", "a a a a a a a a", "EFBIG");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(files_are_chosen_by_names_patterns_or_path),
		TEST(a_change_is_reported_once_and_a_forced_look_is_not_lost),
		TEST(no_link_is_followed_into_an_avoided_folder),
		TEST(files_and_sets_have_a_largest_size),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
