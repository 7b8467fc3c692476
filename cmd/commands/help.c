#include "cmd/commands/help.h"

#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"
#include "cmd/tool/usage.h"

#include <string.h>

enum { REMOTE, LOCAL };

static const struct help_page *find_page(const char *command, const char *verb)
{
	for (const struct help_page *page = help_pages; page->text != NULL; page++)
		if (strcmp(page->command, command) == 0 && strcmp(page->verb, verb) == 0)
			return page;
	return NULL;
}

static int run_help(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	(void)target;
	if (argc > 1 && find_page(argv[1], "") == NULL)
		return usage_refuse_command(argv[1], err);
	return help_print(argc - 1, argv + 1, err);
}

static int run_version(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	(void)target;
	if (argc > 1 && argv[0][0] != '-')
		return clog_refuse_extra(argv[1], err);
	return output_print(err, "clog " CLOG_VERSION "\n") == CLOG_OK ? output_flush(err) : CLOG_FAILED;
}

/* A subcommand's element stays empty. */
static const struct command commands[COMMAND_COUNT] = {
#define COMMAND(id, word, function, place, log_use, ...)                                                               \
	[COMMAND_##id].name = (word), [COMMAND_##id].run = (function), [COMMAND_##id].local = (place) == LOCAL,        \
	[COMMAND_##id].logs = COMMAND_##log_use,
#include "cmd/tool/commands.def"
};

bool help_is_local(const struct command *command, const char *second_word)
{
#define SUBCOMMAND(parent, id, word)                                                                                   \
	if (command == &commands[COMMAND_##parent] && strcmp(second_word, (word)) == 0)                                \
		return false;
#include "cmd/tool/commands.def"
	return command->local;
}

const struct command *help_find(const char *name)
{
	for (size_t i = 0; i < COMMAND_COUNT; i++)
		if (commands[i].name != NULL && strcmp(name, commands[i].name) == 0)
			return &commands[i];
	return NULL;
}

int help_print(int count, char *const words[], struct clog_error *err)
{
	const char *names[2] = {"", ""};
	for (int i = 0, found = 0; i < count && found < 2; i++)
		if (words[i][0] != '-')
			names[found++] = words[i];
	const struct help_page *page = find_page(names[0], names[1]);
	page = page != NULL ? page : find_page(names[0], "");
	const char *const text = page != NULL ? page->text : help_overview;
	return output_write(text, strlen(text), err) == CLOG_OK ? output_flush(err) : CLOG_FAILED;
}
