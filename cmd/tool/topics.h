/* topics: asks a server about topics and groups, and tells users when a command reaches only one partition. */
#ifndef CLOG_CMD_TOOL_TOPICS_H
#define CLOG_CMD_TOOL_TOPICS_H

#include "cmd/tool/remote.h"
#include "service/topics/topics.h"

#include <jansson.h>

#define TOPICS_PAGE_ROWS 1000u /* rows requested in one page */

/* Builds a request with these names, which may be NULL. Names that are too long are truncated. */
struct service_topic_request topics_request(enum service_topic_kind kind, const char *topic, const char *group);
/* Sends the request, and sets *answer, which the caller releases. If the request has no limit, fetches and joins all
 * pages. Returns CLOG_OK, or CLOG_FAILED with a message. */
int topics_ask(struct remote *remote, const struct service_topic_request *request, json_t **answer,
               struct clog_error *err);
/* Returns the integer at `key` in a JSON object, or 0 if it is missing. */
uint64_t topics_number(const json_t *object, const char *key);

/* How a command uses its log. This selects the text of topics_hint. */
enum topics_use {
	TOPICS_READ,
	TOPICS_STATUS,
	TOPICS_KEYED,   /* uses or compacts the log's keys; no command does that for a whole topic */
	TOPICS_READERS, /* shows the log's readers */
	TOPICS_CHANGE_READER,
	TOPICS_TRIM,
	TOPICS_RETAIN,
	TOPICS_REMOVE,
};

/* If the remote's log is one of several partitions, says so on stderr, and names the command for the whole topic.
 * Prints nothing if the user only inspects an explicit NAME@N, or if the server does not give the partition count. */
void topics_hint(struct remote *remote, const struct target *target, enum topics_use use);
/* Warns on stderr if the reader belongs to an active Kafka group, which will undo a change of its offset. */
void topics_warn_of_members(struct remote *remote, const struct service_reader *reader);

#endif
