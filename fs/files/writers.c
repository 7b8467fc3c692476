#include "fs/files/writers.h"

#include "fs/process.h"

#include <stddef.h>

bool writers_killed(const struct writers *writers, pid_t caller)
{
	const pid_t process = process_of(caller);
	return (process == writers->opener || process == writers->writer) && process_was_killed(caller);
}

bool writers_done(const struct writers *writers, pid_t caller)
{
	const pid_t process = process_of(caller);
	return process == writers->opener && (process == writers->writer || !process_is_running(writers->writer));
}

bool writers_recreate(pid_t caller)
{
	static const char *const programs[] = {"mv", "install", "cp", "tar", NULL};
	return process_runs(caller, programs);
}
