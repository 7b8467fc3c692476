#include "cmd/tool/syntax.h"

#include "base/parse/parse.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"
#include "cmd/tool/report.h"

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
#define OPERAND 1 /* getopt_long's result for a word that is not an option, if its short options begin with - */

bool syntax_on;
struct syntax_seen syntax_seen;
static const char *values[OPTION_END]; /* that the options have had so far */

static bool takes_amount(const char *argument)
{
	return strstr(argument, "SIZE") != NULL || strstr(argument, "TIME") != NULL;
}

static bool is_switch(int option)
{
	return option > OPTION_NONE && strstr(options[option].argument, "yes|no") != NULL;
}

/* Calls getopt_long once with the command's options. `mode` is the prefix for its string of short options. */
static int scan(enum syntax_command command, int argc, char *argv[], const char *mode)
{
	struct option names[ROW_COUNT] = {{"quiet", no_argument, NULL, OPTION_NONE}}, *name = names + 1;
	char letters[2 * ROW_COUNT] = "", *letter = stpcpy(letters, mode);
	const int *first = rows;
	while (*first++ != (int)command)
		continue;
	for (const int *id = first; *id > OPTION_NONE; id++) {
		const int has_arg = is_switch(*id)                     ? optional_argument
		                    : options[*id].argument[0] != '\0' ? required_argument
		                                                       : no_argument;
		if (options[*id].name[0] != '\0')
			*name++ = (struct option){options[*id].name, has_arg, NULL, *id};
		if (options[*id].letter != 0)
			*letter++ = options[*id].letter;
		if (options[*id].letter != 0 && has_arg == required_argument)
			*letter++ = ':';
	}
	if (command == COMMAND_MOUNT) { /* abbreviations that later options have made ambiguous */
		*name++ = (struct option){"m", required_argument, NULL, OPTION_MOUNT_MODE};
		*name++ = (struct option){"s", optional_argument, NULL, OPTION_MOUNT_STALE_KEYS};
	}
	if (command == COMMAND_RESTORE)
		*name++ = (struct option){"n", required_argument, NULL, OPTION_RESTORE_NAME};
	const int found = getopt_long(argc, argv, letters, names, NULL);
	for (const int *id = first; *id > OPTION_NONE; id++)
		if (found == options[*id].letter)
			return *id;
	return found;
}

/* If a switch has no value yet, consumes the next word if that means yes or no. A [yes|no] switch does so only while
 * *spare, the number of operands that the command does not need, is positive. */
static void take_value(int option, int argc, char *argv[], int *spare)
{
	bool on;
	if (is_switch(option) && optarg == NULL && optind < argc &&
	    parse_switch(argv[optind], strlen(argv[optind]), &on) &&
	    (options[option].argument[0] != '[' || (*spare)-- > 0))
		optarg = argv[optind++];
}

/* Counts the operands beyond those that `log create NAME` or `mount DIR` needs, without reordering argv. */
static int count_spare(enum syntax_command command, int argc, char *argv[])
{
	int count = 0;
	for (int found; (found = scan(command, argc, argv, "-:")) != -1; count += found == OPERAND)
		take_value(found, argc, argv, &(int){0});
	count += argc - optind;
	optind = 0;
	return count - (command == COMMAND_LOG ? 2 : 1);
}

/* The last value of an option counts. A wrapper may rely on that, so scripts hear only of a reader, a command or logs
 * that are lost. */
static void warn_of_repeat(int option)
{
	struct clog_error warning;
	const char *const before = values[option];
	values[option] = optarg;
	if (before == NULL || optarg == NULL || strcmp(before, optarg) == 0 || options[option].name[0] == '\0' ||
	    option == OPTION_APPEND_HEADER || option == OPTION_CERT_HOST || option == OPTION_READ_WHERE)
		return;
	clog_error_set(&warning, 0, "warning: only the last --%s counts, so '%.200s' is ignored", options[option].name,
	               before);
	if (option == OPTION_READ_READER || option == OPTION_READ_EXEC || option == OPTION_READ_MERGE ||
	    output_errors_are_for_people())
		clog_say(&warning);
}

int syntax_next(enum syntax_command command, int argc, char *argv[])
{
	static int spare;
	int found;
	if (optind == 0) {
		spare = count_spare(command, argc, argv);
		memset(values, 0, sizeof values);
	}
	while ((found = scan(command, argc, argv, ":")) == OPTION_NONE)
		report_quiet = true;
	take_value(found, argc, argv, &spare);
	if (found > OPTION_NONE) {
		warn_of_repeat(found);
		syntax_seen.given[found] = true;
	}
	syntax_seen.operands = argv + optind;
	syntax_seen.count = found == -1 ? argc - optind : 0;
	syntax_on = true;
	if (is_switch(found) && optarg != NULL && !parse_switch(optarg, strlen(optarg), &syntax_on))
		return SYNTAX_BAD_SWITCH;
	if (found > OPTION_NONE && takes_amount(options[found].argument))
		clog_warn_of_amounts(optarg);
	return found;
}

const char *syntax_name(enum syntax_option option)
{
	return options[option].name;
}

const char *syntax_argument(enum syntax_option option)
{
	return options[option].argument;
}
