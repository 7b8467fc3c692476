#include "cmd/tool/syntax.h"

#include "cmd/tool/clog.h"

#include <stdbool.h>
#include <stddef.h>
#include <string.h>

static const struct {
	const char *name;
	char letter;
	const char *argument;
} options[OPTION_END] = {
#define OPTION(id, name, letter, argument, description) [OPTION_##id] = {name, letter, argument},
#include "cmd/tool/commands.def"
};

/* Each command, followed by its options. */
static const int rows[] = {
#define COMMAND(id, ...) COMMAND_##id,
#define SUBCOMMAND(command, id, word) COMMAND_##id,
#define OPTION(id, ...) OPTION_##id,
#define SHARED(id) OPTION_##id,
#include "cmd/tool/commands.def"
	COMMAND_COUNT};
#define ROW_COUNT (sizeof rows / sizeof rows[0])

static bool takes_amount(const char *argument)
{
	return strstr(argument, "SIZE") != NULL || strstr(argument, "TIME") != NULL;
}

int syntax_next(enum syntax_command command, int argc, char *argv[])
{
	struct option names[ROW_COUNT] = {0}, *name = names;
	char letters[2 * ROW_COUNT] = ":", *letter = letters + 1;
	const int *first = rows;
	while (*first++ != (int)command)
		continue;
	for (const int *id = first; *id > OPTION_NONE; id++) {
		const int has_arg = options[*id].argument[0] != '\0' ? required_argument : no_argument;
		if (options[*id].name[0] != '\0')
			*name++ = (struct option){options[*id].name, has_arg, NULL, *id};
		if (options[*id].letter != 0)
			*letter++ = options[*id].letter;
		if (options[*id].letter != 0 && has_arg == required_argument)
			*letter++ = ':';
	}
	const int found = getopt_long(argc, argv, letters, names, NULL);
	if (found > OPTION_NONE && takes_amount(options[found].argument))
		clog_warn_of_amounts(optarg);
	for (const int *id = first; *id > OPTION_NONE; id++)
		if (found == options[*id].letter)
			return *id;
	return found;
}

const char *syntax_name(enum syntax_option option)
{
	return options[option].name;
}
