#include "cmd/daemon/check.h"

#include "base/error/error.h"
#include "base/observe/observe.h"
#include "base/tls/tls.h"
#include "cmd/daemon/places.h"
#include "cmd/daemon/preflight.h"
#include "cmd/daemon/reload.h"
#include "cmd/daemon/running.h"
#include "cmd/options/options.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static void give_up(int number)
{
	static const char sentence[] = "clogd: the check timed out: a disk or a name server is not responding\n";
	(void)!write(STDERR_FILENO, sentence, sizeof sentence - 1);
	_exit(EXIT_OPTIONS);
}

static int check(struct options *options, struct places *places, pid_t asker, struct clog_error *err)
{
	struct tls_context *tls = NULL;
	int status = preflight_read(options, places, err);
	if (status == 0)
		status = preflight_run(options, &places->handover, asker, &tls, err);
	tls_context_unref(tls);
	return status;
}

/* Reads the options that process `pid` would have after a reload, using its arguments, environment and folder. */
static int read_options_of(pid_t pid, struct options *options, struct clog_error *err)
{
	int argc = 0;
	char **argv = NULL;
	int status = reload_imitate(pid, &argc, &argv, err);
	if (status != 0)
		return status;
	status = options_read(options, argc, argv, options_environment, NULL, err);
	/* Do not report another program's arguments as invalid options. */
	if (status == 0 ? options->action != OPTIONS_RUN
	                : options->config == NULL && (argc == 0 || strstr(argv[0], "clogd") == NULL))
		return clog_error_set(err, -EINVAL, "process %d is not a running clogd; find its id with 'pidof clogd'",
		                      (int)pid);
	options->action = OPTIONS_CHECK;
	return status;
}

static int print(const char *text)
{
	return fputs(text, stdout) >= 0 && fflush(stdout) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

int check_run(struct options *options, struct places *places, char **arguments)
{
	struct clog_error err = {0};
	const pid_t replaced = options->reload;
	if (options->action == OPTIONS_HELP)
		return print(options_help);
	if (options->action == OPTIONS_VERSION)
		return print("clogd " CLOG_VERSION "\n");
	signal(SIGALRM, give_up);
	alarm(CHECK_LIMIT_S);
	int status = replaced == 0 ? 0 : read_options_of(replaced, options, &err);
	if (status == 0)
		status = check(options, places, replaced != 0 ? replaced : running_asker(arguments), &err);
	alarm(0);
	if (status == 0 && replaced == 0 && options->mount_count > 0)
		handover_tell_spool(options->spool);
	const int failure = status < 0 ? EXIT_OPTIONS : EXIT_FAILURE;
	if (status == 0 && replaced != 0)
		status = reload_replace(replaced, options->data, &err);
	if (status < 0)
		observe_say("clogd", err.text);
	observe_finish();
	return status < 0 ? failure : EXIT_SUCCESS;
}
