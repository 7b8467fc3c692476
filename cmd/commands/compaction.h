/* compaction: the subcommands of `clog log` for compacted logs. Both functions return an exit status. */
#ifndef CLOG_CMD_COMMANDS_COMPACTION_H
#define CLOG_CMD_COMMANDS_COMPACTION_H

struct clog_error;
struct target;

/* Creates a log, and turns `compact` on. */
int compaction_create(const struct target *target, const char *name, bool expire_keys, struct clog_error *err);
/* Compacts the log now, waits for the end, and prints the result and anything that stopped compaction early. Fails if a
 * reader keeps a replaced or removed value readable; with `partial`, that is only a warning. */
int compaction_run(const struct target *target, const char *name, bool partial, struct clog_error *err);

#endif
