#include "fs/caveats.h"
#include "tests/fs/mounted.h"

#include <string.h>

/* Gives the names of the rows that apply, each followed by a blank. */
static const char *names_of(struct caveats caveats)
{
	static char names[CAVEATS_SIZE];
	char text[CAVEATS_SIZE], *end = names;
	caveats_print(&caveats, text);
	for (const char *line = text; *line != '\0'; line = strchr(line, '\n') + 1)
		end = stpcpy(mempcpy(end, line, strcspn(line, ":")), " ");
	*end = '\0';
	return names;
}

static void each_setting_has_its_rows(void **state)
{
	static const struct {
		struct caveats facts;
		const char *names;
	} rows[] = {
		{{.has_mount = true, .kernel = 615}, ""},
		{{.has_mount = true, .kernel = 700, .is_untraced = true}, "untraced "},
		{{.has_mount = true, .kernel = 612, .is_untraced = true}, "untraced linux-6.14 "},
		{{.has_mount = true, .kernel = 612, .met_foreign = true}, "foreign "},
		{{.has_mount = true, .kernel = 601}, "linux-6.8 "},
		{{.has_mount = true, .kernel = 601, .is_untraced = true},
	         "untraced linux-6.14 linux-6.8 linux-6.5 linux-6.1 "},
		{{.has_mount = true, .kernel = 510, .met_hidden = true}, "hidepid linux-6.8 linux-5.15 linux-5.13 "},
		{{.kernel = 510}, ""},
		{{true, true, true, true, 504},
	         "foreign hidepid untraced linux-6.14 linux-6.8 linux-6.5 linux-6.1 linux-5.15 linux-5.13 linux-5.9 "},
	};
	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
		assert_string_equal(names_of(rows[i].facts), rows[i].names);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(each_setting_has_its_rows)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
