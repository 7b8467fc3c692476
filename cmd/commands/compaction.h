/* compaction: what `clog log` does for a compacted log. Both calls return a command's exit status. */
#ifndef CLOG_CMD_COMMANDS_COMPACTION_H
#define CLOG_CMD_COMMANDS_COMPACTION_H

#include <stdbool.h>

struct clog_error;
struct target;

/* Creates a log, and turns `compact` on. */
int compaction_create(const struct target *target, const char *name, bool expire_keys, struct clog_error *err);
/* Runs a pass over the log, waits until it is over, and says what it has done and what has held it up. */
int compaction_run(const struct target *target, const char *name, struct clog_error *err);

#endif
