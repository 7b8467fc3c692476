/* clog: the program for who has a cluster, or uses one. Its commands are in files of their own; this one finds them. */
#include "cmd/tool/clog.h"

#include "base/error/error.h"
#include "cmd/commands/fstab.h"
#include "cmd/lifecycle/background.h"
#include "cmd/options/process.h"
#include "cmd/tool/target.h"

#include <errno.h>
#include <getopt.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const struct {
	const char *name;
	enum { LOCAL, CLUSTER, ONE_LOG } scope; /* what it is about; all but LOCAL ask a server */
	int (*run)(const struct target *target, int argc, char *argv[], struct clog_error *err);
} commands[] = {
	{"append", ONE_LOG, clog_append},     {"read", ONE_LOG, clog_read},     {"tail", ONE_LOG, clog_tail},
	{"bench", ONE_LOG, clog_bench},       {"status", ONE_LOG, clog_status}, {"trim", ONE_LOG, clog_trim},
	{"retain", ONE_LOG, clog_retain},     {"log", CLUSTER, clog_log},       {"mount", CLUSTER, clog_mount},
	{"token", CLUSTER, clog_token},       {"acl", CLUSTER, clog_acl},       {"member", CLUSTER, clog_member},
	{"transfer", CLUSTER, clog_transfer}, {"backup", CLUSTER, clog_backup}, {"cert", LOCAL, clog_cert},
	{"verify", LOCAL, clog_verify},       {"recover", LOCAL, clog_recover}, {"restore", LOCAL, clog_restore},
	{"reader", ONE_LOG, clog_reader},     {"cluster", LOCAL, clog_cluster},
};

static int print(const char *text, struct clog_error *err)
{
	if (fputs(text, stdout) >= 0 && fflush(stdout) == 0)
		return CLOG_OK;
	clog_error_set(err, -errno, "it cannot be printed: %s", strerror(errno));
	return CLOG_FAILED;
}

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

static bool is_command(const char *word)
{
	for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++)
		if (strcmp(word, commands[i].name) == 0)
			return true;
	return false;
}

static int run(int argc, char *argv[], struct clog_error *err)
{
	struct target target;
	if (fstab_called(argc, argv) && !is_command(argv[1]) &&
	    (fstab_translate(&argc, &argv, err) != 0 || background_begin(err) != 0))
		return BACKGROUND_FAILED;
	if (wants_help(argc, argv))
		return print(clog_help[0], err) == CLOG_OK ? print(clog_help[1], err) : CLOG_FAILED;
	if (target_take(&target, &argc, argv, look_up, NULL, err) != 0)
		return CLOG_USAGE;
	if (argc < 2)
		return clog_refuse(err, "a command is missing");
	if (strcmp(argv[1], "--version") == 0)
		return print("clog " CLOG_VERSION "\n", err);
	for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
		if (strcmp(argv[1], commands[i].name) != 0)
			continue;
		if (target.told && commands[i].scope == LOCAL)
			return clog_refuse(err,
			                   "clog %s asks no server: --server, --tls and --token-file are not for it",
			                   argv[1]);
		if (target.log_told && commands[i].scope != ONE_LOG)
			return clog_refuse(err, "clog %s does not take --log", argv[1]);
		if (commands[i].scope != LOCAL && target_complete(&target, look_up, NULL, err) != 0)
			return CLOG_USAGE;
		if (commands[i].scope != ONE_LOG)
			target.log = NULL;
		else if (commands[i].run == clog_read || commands[i].run == clog_tail)
			target.pace = CLIENT_FOLLOWING;
		else
			target.pace = CLIENT_QUIET;
		return commands[i].run(&target, argc - 1, argv + 1, err);
	}
	return clog_refuse(err, "there is no command '%s'", argv[1]);
}

int main(int argc, char *argv[])
{
	struct clog_error err = {0};
	process_occupy();
	process_keep_buffers();
	opterr = 0;
	const int status = run(argc, argv, &err);
	/* A path may have control bytes, and so may what somebody else said. */
	for (char *byte = err.text; *byte != '\0'; byte++)
		if ((unsigned char)*byte < ' ' || *byte == 0x7f)
			*byte = '?';
	if (err.text[0] != '\0')
		fprintf(stderr, "clog: %s\n", err.text);
	return status;
}
