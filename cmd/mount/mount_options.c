#include "cmd/mount/mount_options.h"

#include "base/channel/channel.h"
#include "base/error/error.h"
#include "cmd/mount/fstab.h"
#include "cmd/mount/mount_wait.h"
#include "cmd/options/owner.h"
#include "cmd/options/writing.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/syntax.h"
#include "cmd/tool/target.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TARGET_WORDS 6U /* --server, --tls and --token-file, with their values */

/* Returns false for any other option. */
static bool take_switch(struct mount_options *told, int found)
{
	switch (found) {
	case OPTION_MOUNT_ALLOW_OTHER:
		told->fs.allow_other = syntax_on;
		break;
	case OPTION_MOUNT_READ_ONLY:
		told->fs.read_only = syntax_on;
		break;
	case OPTION_MOUNT_STALE_KEYS:
		told->fs.stale_keys = syntax_on;
		break;
	case OPTION_MOUNT_INOTIFY:
		told->fs.inotify = syntax_on;
		break;
	case OPTION_MOUNT_GUARD:
		told->fs.guard = syntax_on ? FS_GUARD_YES : FS_GUARD_NO;
		break;
	case OPTION_MOUNT_WAIT:
		told->waits = syntax_on;
		break;
	default:
		return false;
	}
	return true;
}

static int take_option(struct mount_options *told, int found, char *const argv[], struct clog_error *err)
{
	int rc = 0;
	switch (found) {
	case OPTION_MOUNT_FSNAME:
		told->fs.source = optarg;
		break;
	case OPTION_MOUNT_CHECK:
		told->only_checks = true;
		break;
	case OPTION_MOUNT_OWNER:
		rc = owner_parse(optarg, "--owner", &told->auth.owner, &told->auth.group, err);
		break;
	case OPTION_MOUNT_MODE:
		rc = owner_parse_mode(optarg, "--mode", &told->auth.mode, err);
		break;
	case OPTION_MOUNT_APPEND_TIMEOUT:
		rc = writing_parse_timeout(optarg, "--append-timeout", &told->fs.append_timeout_ms, err);
		break;
	case OPTION_MOUNT_LONG_LINES:
		rc = writing_parse_long_lines(optarg, "--long-lines", &told->fs.split_long_lines, err);
		break;
	case OPTION_MOUNT_SPOOL:
		told->fs.spool.folder = optarg;
		rc = optarg[0] != '\0' ? 0 : clog_error_set(err, -EINVAL, "--spool must not be empty");
		break;
	case OPTION_MOUNT_SPOOL_SIZE:
		rc = writing_parse_spool_size(optarg, "--spool-size", &told->fs.spool.size, err);
		break;
	case OPTION_MOUNT_METRICS:
		told->metrics = optarg;
		rc = channel_split(optarg, (char[CHANNEL_HOST_SIZE]){0}, (char[CHANNEL_PORT_SIZE]){0}, err);
		break;
	default:
		return take_switch(told, found) ? CLOG_OK : clog_refuse_option(found, argv, err);
	}
	return rc == 0 ? CLOG_OK : CLOG_USAGE;
}

int mount_options_read(struct mount_options *told, int argc, char *argv[], struct clog_error *err)
{
	told->auth = (struct auth_policy){.owner = geteuid(), .group = getegid(), .mode = 0644};
	told->fs = (struct fs_options){.auth = &told->auth, .guard = FS_GUARD_YES, .inotify = true};
	told->fs.linger_ms = FS_LINGER_MS;
	told->fs.is_client = true;
	told->fs.device = *fstab_device() >= 0 ? *fstab_device() : 0;
	told->waits = mount_wait_is_usual();
	optind = 0;
	for (int found; (found = syntax_next(COMMAND_MOUNT, argc, argv)) != -1;) {
		const int status = take_option(told, found, argv, err);
		if (status != CLOG_OK)
			return status;
	}
	if (argc == optind)
		return clog_refuse_as(err, REFUSAL_USAGE_OF_WORD, "missing mount point");
	if (argc - optind > 1)
		return clog_correct(err,
		                    "expected one mount point, but got '%s' and '%s'; name the server with --server",
		                    argv[optind], argv[optind + 1]);
	told->fs.folder = argv[optind];
	if (told->auth.owner != geteuid() && !told->fs.allow_other)
		return clog_refuse(
			err,
			"--owner needs --allow-other: without it, only the user who runs clog can access the mount");
	return CLOG_OK;
}

char **mount_options_arguments(const struct target *target, int argc, char *argv[])
{
	const char *const words[TARGET_WORDS] = {"--server",         target->servers, "--tls",
	                                         target->tls_folder, "--token-file",  target->token_file};
	char **const arguments = calloc(1 + TARGET_WORDS + (size_t)argc + 1, sizeof *arguments);
	if (arguments == NULL)
		return NULL;
	size_t count = 0;
	arguments[count++] = program_invocation_name;
	arguments[count++] = argv[0];
	for (size_t i = 0; i < TARGET_WORDS; i++)
		if (words[i | 1] != NULL)
			arguments[count++] = (char *)words[i];
	memcpy(arguments + count, argv + 1, (size_t)(argc - 1) * sizeof *argv);
	return arguments;
}

static void write_line(FILE *stream, const char *key, const char *value)
{
	if (value != NULL)
		(void)fprintf(stream, "%s: %s\n", key, value);
}

char *mount_options_config(const struct mount_options *told, const struct target *target)
{
	char *text = NULL;
	size_t size = 0;
	FILE *const stream = open_memstream(&text, &size);
	if (stream == NULL)
		return NULL;
	write_line(stream, "server", target->servers);
	write_line(stream, "tls", target->tls_folder);
	write_line(stream, "token-file", target->token_file);
	write_line(stream, "spool", told->fs.spool.folder);
	write_line(stream, "metrics", told->metrics);
	if (fclose(stream) == 0)
		return text;
	free(text);
	return NULL;
}
