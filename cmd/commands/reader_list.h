/* `clog reader list` and `clog queue list`: the readers of one log or of all, with their activity. */
#ifndef CLOG_CMD_COMMANDS_READER_LIST_H
#define CLOG_CMD_COMMANDS_READER_LIST_H

#include "cmd/tool/remote.h"

enum reader_list_scope {
	READER_LIST_LOG,    /* the readers of the target's log */
	READER_LIST_ALL,    /* those of every log that the caller may read, each with its log's name */
	READER_LIST_QUEUES, /* likewise, but only work queues */
};

/* Connects, and prints readers. Returns CLOG_OK, or another status with a message. */
int reader_list(const struct target *target, enum reader_list_scope scope, bool json, struct clog_error *err);

#endif
