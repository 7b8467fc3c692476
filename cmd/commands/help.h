/* help: the commands of clog. cmd/tool/commands.def says what each runs, which options it shares with others, and
 * what its help is. */
#ifndef CLOG_CMD_COMMANDS_HELP_H
#define CLOG_CMD_COMMANDS_HELP_H

#include "cmd/tool/syntax.h"

struct clog_error;
struct target;

struct command {
	const char *name;
	int (*run)(const struct target *target, int argc, char *argv[], struct clog_error *err);
	bool local; /* the command does not contact a server */
	enum {
		COMMAND_NO_LOG,
		COMMAND_ONE_LOG, /* chosen by --log or CLOG_LOG */
		COMMAND_ALL_LOGS /* unless --log names one; CLOG_LOG is ignored */
	} logs;
};

struct help_page {
	const char *command; /* the command's name, or "options" for the page of shared options */
	const char *verb;    /* "" for the whole command */
	const char *text;    /* NULL after the last page */
};

/* docs/commands.py writes these during the build. */
extern const char help_overview[];
extern const struct help_page help_pages[];

/* The command with a name, or NULL. */
const struct command *help_find(const char *name);
/* Whether the command, followed by this word, contacts no server. A subcommand of a local command does. */
bool help_is_local(const struct command *command, const char *second_word);
/* Prints the help for the command and verb that the words begin with, or else the overview. Returns CLOG_OK, or
 * CLOG_FAILED with a message. */
int help_print(int count, char *const words[], struct clog_error *err);

#endif
