/* syntax: parses the options of a command of clog as commands.def declares them. */
#ifndef CLOG_CMD_TOOL_SYNTAX_H
#define CLOG_CMD_TOOL_SYNTAX_H

#include <getopt.h>

enum syntax_command {
#define COMMAND(id, ...) COMMAND_##id,
#define SUBCOMMAND(command, id, word) COMMAND_##id,
#include "cmd/tool/commands.def"
	COMMAND_COUNT
};

enum syntax_option {
	OPTION_NONE = 256, /* all options are above this value, and all of getopt_long's error codes below it */
#define OPTION(id, ...) OPTION_##id,
#include "cmd/tool/commands.def"
	OPTION_END
};

#define SYNTAX_BAD_SWITCH '=' /* an error code: the value in --SWITCH=VALUE is neither yes nor no */

/* The value of the switch that syntax_next has just returned. */
extern bool syntax_on;

/* What syntax_next has found so far. The operands are known once it has returned -1. */
extern struct syntax_seen {
	bool given[OPTION_END];
	char **operands;
	int count;
} syntax_seen;

/* Calls getopt_long with the command's options; set optind to 0 before the first call. Returns the next option, whether
 * its name or its letter was used, or -1 after the last. For a wrong option it returns a code for clog_refuse_option.
 * It handles --quiet itself. */
int syntax_next(enum syntax_command command, int argc, char *argv[]);
/* Returns an option's long name without the dashes, or "" if it has only a letter. */
const char *syntax_name(enum syntax_option option);
/* Returns the placeholder for an option's value, such as TIME. */
const char *syntax_argument(enum syntax_option option);

#endif
