/* mount_options: the command line of `clog mount`. */
#ifndef CLOG_CMD_MOUNT_MOUNT_OPTIONS_H
#define CLOG_CMD_MOUNT_MOUNT_OPTIONS_H

#include "base/auth/auth.h"
#include "fs/fs.h"

struct target;

/* It points into itself, and into the command line. */
struct mount_options {
	struct auth_policy auth;
	struct fs_options fs;
	const char *metrics; /* HOST:PORT; NULL: none */
	bool only_checks;
	bool waits; /* for its first server, without a limit */
};

/* Returns CLOG_OK, or another status with a sentence. */
int mount_options_read(struct mount_options *told, int argc, char *argv[], struct clog_error *err);
/* The command line for the next program: argv with the target put back. The caller frees the list. NULL: no memory. */
char **mount_options_arguments(const struct target *target, int argc, char *argv[]);
/* What status/config shows, which the caller frees. NULL: no memory. */
char *mount_options_config(const struct mount_options *told, const struct target *target);

#endif
