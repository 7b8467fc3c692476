/* `clog reader list`: the readers of one log or of all, with their activity. */
#ifndef CLOG_CMD_COMMANDS_READER_LIST_H
#define CLOG_CMD_COMMANDS_READER_LIST_H

#include "cmd/tool/remote.h"

/* Prints the readers of the remote's log; or with `all` those of every log that the caller may read, each with its
 * log's name. Returns CLOG_OK, or CLOG_FAILED with a message. */
int reader_list(struct remote *remote, bool all, bool json, struct clog_error *err);

#endif
