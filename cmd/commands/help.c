#include "cmd/commands/help.h"

#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"

#include <string.h>

enum { REMOTE, LOCAL };

static int run_help(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	(void)target;
	const struct command *const command = argc > 1 ? help_find(argv[1]) : NULL;
	if (argc > 1 && command == NULL)
		return clog_refuse_command(argv[1], err);
	return help_print(command, err);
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
#define SUBCOMMAND(command, id, word) [COMMAND_##command].except = (word),
#include "cmd/tool/commands.def"
};

const struct command *help_find(const char *name)
{
	for (size_t i = 0; i < COMMAND_COUNT; i++)
		if (commands[i].name != NULL && strcmp(name, commands[i].name) == 0)
			return &commands[i];
	return NULL;
}

int help_print(const struct command *command, struct clog_error *err)
{
	const char *const text = command != NULL ? help_texts[command - commands] : help_overview;
	return output_write(text, strlen(text), err) == CLOG_OK ? output_flush(err) : CLOG_FAILED;
}
