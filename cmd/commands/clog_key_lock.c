/* clog key lock: reads the command line; cmd/lock/ runs the command. */
#include "base/error/error.h"
#include "cmd/lock/locked.h"
#include "cmd/lock/once.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/numbers.h"
#include "cmd/tool/report.h"
#include "cmd/tool/syntax.h"
#include "cmd/tool/target.h"
#include "service/text/text.h"

#include <stdio.h>
#include <string.h>

#define STATUS_MAX 255U

/* Reads a duration. As in flock(1), a bare number means seconds. */
static int take_timeout(const char *text, uint64_t *wait_ms, struct clog_error *err)
{
	char seconds[32];
	uint64_t time_ns;
	struct clog_error flaw;
	const bool bare = numbers_is_range(text) &&
	                  snprintf(seconds, sizeof seconds, "%ss", text) < (int)sizeof seconds;
	if (service_parse_time(bare ? seconds : text, strlen(text) + bare, &time_ns, &flaw) != 0)
		return clog_refuse(err, "invalid --timeout: %s", flaw.text);
	*wait_ms = time_ns / 1000000;
	return CLOG_OK;
}

static int take_options(struct locked_options *options, int argc, char *argv[], struct clog_error *err)
{
	uint64_t status = CLOG_FAILED;
	bool waits = true;
	optind = 0;
	for (int found; (found = syntax_next(COMMAND_LOCK, argc, argv)) != -1;) {
		if (found < OPTION_NONE)
			return clog_refuse_option(found, argv, err);
		if (found == OPTION_LOCK_TIMEOUT && take_timeout(optarg, &options->wait_ms, err) != CLOG_OK)
			return CLOG_USAGE;
		if (found == OPTION_LOCK_CONFLICT && !numbers_read(optarg, STATUS_MAX, &status))
			return clog_refuse(err, "invalid --conflict-exit-code '%s': expected 0 to %u", optarg,
			                   STATUS_MAX);
		if (found == OPTION_LOCK_ONCE)
			options->label = optarg;
		options->shared = options->shared || found == OPTION_LOCK_SHARED;
		options->waits_for_all = options->waits_for_all || found == OPTION_LOCK_WAIT_ALL;
		waits = waits && found != OPTION_LOCK_NONBLOCK;
	}
	options->conflict_status = (int)status;
	options->wait_ms = waits ? options->wait_ms : 0;
	const char *const label = options->label;
	if (label != NULL && (label[0] == '\0' || strlen(label) > ONCE_LABEL_MAX || strchr(label, '\n') != NULL))
		return clog_refuse(err, "invalid label for --once: expected one line of 1 to %u bytes", ONCE_LABEL_MAX);
	if (label != NULL && options->shared)
		return clog_refuse(err, "--once cannot be used together with --shared");
	return CLOG_OK;
}

int clog_key_lock(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	struct locked_options options = {.wait_ms = LOCKED_FOR_EVER};
	int end = 1; /* of clog's own words */
	while (end < argc && strcmp(argv[end], "--") != 0)
		end++;
	if (take_options(&options, end, argv, err) != CLOG_OK)
		return CLOG_USAGE;
	if (optind == end && end + 2 < argc && strcmp(argv[end + 2], "--") == 0) { /* a key that begins with a dash */
		optind = end + 1;
		end += 2;
	}
	if (optind == end || end + 1 >= argc)
		return clog_refuse_as(err, REFUSAL_USAGE_OF_WORD, "missing %s",
		                      optind == end ? "KEY" : "'--' followed by the command");
	if (end - optind > 1)
		return clog_refuse_log(argv[optind], err);
	options.key = argv[optind];
	options.command = argv + end + 1;
	if (strlen(options.key) > SERVICE_LOCK_KEY_MAX)
		return clog_refuse(err, "the key is too long to lock (at most %u bytes)", SERVICE_LOCK_KEY_MAX);
	if (target->log == NULL)
		report_change("locking '%.200s' in the default log 'log'; the same key in another log (--log) is "
		              "another lock",
		              options.key);
	return locked_run(target, &options, err);
}
