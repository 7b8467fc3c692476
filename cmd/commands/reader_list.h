/* `clog reader list` and `clog queue list`: the readers of one log or of all, with their activity. */
#ifndef CLOG_CMD_COMMANDS_READER_LIST_H
#define CLOG_CMD_COMMANDS_READER_LIST_H

#include "cmd/tool/remote.h"

enum reader_list_scope {
	READER_LIST_LOG,    /* the readers of the remote's log */
	READER_LIST_ALL,    /* those of every log that the caller may read, each with its log's name */
	READER_LIST_QUEUES, /* likewise, but only work queues */
};

/* Prints readers. Returns CLOG_OK, or CLOG_FAILED with a message. */
int reader_list(struct remote *remote, enum reader_list_scope scope, bool json, struct clog_error *err);

#endif
