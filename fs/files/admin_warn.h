/* admin_warn: tells the writer of a setting in status/errors what else the change has done. */
#ifndef CLOG_FS_FILES_ADMIN_WARN_H
#define CLOG_FS_FILES_ADMIN_WARN_H

#include "fs/private.h"

/* A command that has succeeded, and the write that it came from. */
struct admin_change {
	const struct gate_caller *caller;
	const struct service_command *command;
	uint64_t node;
	const char *text;
	bool had_keys; /* service_log_has_keys before the command */
};

void admin_warn(struct fs *fs, const struct admin_change *change);

#endif
