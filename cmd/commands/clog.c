/* clog: the program for who has a cluster, or uses one. Its commands are in files of their own; this one finds them. */
#include "cmd/tool/clog.h"

#include "base/error/error.h"
#include "cmd/commands/help.h"
#include "cmd/lifecycle/background.h"
#include "cmd/mount/fstab.h"
#include "cmd/options/init.h"
#include "cmd/options/process.h"
#include "cmd/tool/advice.h"
#include "cmd/tool/report.h"
#include "cmd/tool/target.h"
#include "cmd/tool/usage.h"

#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Whether help is asked for anywhere among the words, up to a "--". */
static bool wants_help(int argc, char *const argv[])
{
	for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++)
		if (strcmp(argv[i], "--help") == 0)
			return true;
	return false;
}

static const char *look_up(const char *variable, void *arg)
{
	(void)arg;
	return getenv(variable);
}

/* The command's own help, if the words have one. They may be wrong in any way. */
static int print_help(int argc, char *argv[], struct clog_error *err)
{
	struct target target;
	const bool named = target_take(&target, &argc, argv, look_up, NULL, NULL) == 0 && argc > 1;
	return help_print(named ? argc - 1 : 0, argv + 1, err);
}

/* Runs a command with its own words, unless it has no use for one of the common options. */
static int dispatch(const struct command *command, struct target *target, int argc, char *argv[],
                    struct clog_error *err)
{
	/* An alias may put the options in front of every command. */
	const bool about = strcmp(command->name, "help") == 0 || strcmp(command->name, "version") == 0;
	clog_command = about ? "" : command->name;
	const bool local = help_is_local(command, argc > 1 ? argv[1] : "");
	if (target->told && local && !about)
		return clog_refuse_as(
			err, REFUSAL_USAGE_OF_WORD,
			"'clog %s' does not contact a server, so it does not accept --server, --tls or --token-file",
			command->name);
	if (target->log_told && command->logs == COMMAND_NO_LOG && !about)
		return clog_refuse_as(err, REFUSAL_USAGE_OF_WORD, "'clog %s' does not accept --log", command->name);
	if (!local && target_complete(target, look_up, NULL, err) != 0)
		return CLOG_USAGE;
	if (command->logs != COMMAND_ONE_LOG)
		target->log = target->log_told ? target->log : NULL;
	else if (command->run == clog_read || command->run == clog_tail)
		target->pace = CLIENT_FOLLOWING;
	else
		target->pace = CLIENT_QUIET;
	return command->run(target, argc, argv, err);
}

static int run(int argc, char *argv[], struct clog_error *err)
{
	struct target target;
	if (fstab_called(argc, argv) && help_find(argv[1]) == NULL &&
	    (fstab_translate(&argc, &argv, err) != 0 || background_begin(fstab_device(), err) != 0))
		return BACKGROUND_FAILED;
	if (wants_help(argc, argv))
		return print_help(argc, argv, err);
	if (target_take(&target, &argc, argv, look_up, NULL, err) != 0)
		return CLOG_USAGE;
	if (argc < 2 && (target.told || target.log_told))
		clog_correct(err, "missing command; note that --server, --tls, --token-file and --log each take the "
		                  "next word as their value");
	if (argc < 2)
		return help_print(0, NULL, err) == CLOG_OK ? CLOG_USAGE : CLOG_FAILED;
	report_quiet = target.quiet;
	if (target.told)
		clog_same_server = " (with the same --server and credentials)";
	const char *const name = strcmp(argv[1], "-h") == 0 ? "help" : argv[1];
	const struct command *const command = help_find(strcmp(name, "--version") == 0 ? "version" : name);
	if (command == NULL)
		return usage_refuse_command(argv[1], err);
	const int status = dispatch(command, &target, argc - 1, argv + 1, err);
	if (status == CLOG_USAGE)
		usage_explain(command->name, argc - 2, argv + 2, err);
	return status;
}

static int run_and_report(int argc, char *argv[])
{
	struct clog_error err = {0};
	process_occupy();
	process_keep_buffers();
	opterr = 0;
	const int status = run(argc, argv, &err);
	if (status != CLOG_OK)
		advice_add(&err);
	if (err.text[0] != '\0')
		clog_say(&err);
	return status;
}

int main(int argc, char *argv[])
{
	return init_run(run_and_report, argc, argv);
}
