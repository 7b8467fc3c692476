/* topics: asks a server about topics and groups, and tells users when a command reaches only one partition. */
#ifndef CLOG_CMD_TOOL_TOPICS_H
#define CLOG_CMD_TOOL_TOPICS_H

#include "cmd/tool/remote.h"
#include "service/topics/topics.h"

#include <jansson.h>

#define TOPICS_PAGE_ROWS 1000u /* that are asked for at once */

/* A request with these names, which may be NULL. They must be valid, or at least short enough. */
struct service_topic_request topics_request(enum service_topic_kind kind, const char *topic, const char *group);
/* Gives the answer, which the caller releases. Without a limit it joins all pages. Returns CLOG_OK, or CLOG_FAILED with
 * a sentence. */
int topics_ask(struct remote *remote, const struct service_topic_request *request, json_t **answer,
               struct clog_error *err);
/* A number in an answer's object; 0 if it is missing. */
uint64_t topics_number(const json_t *object, const char *key);

/* What a command does to its log. */
enum topics_use {
	TOPICS_READ,
	TOPICS_STATUS,
	TOPICS_KEYED,   /* it uses or compacts its keys, which no command does for a whole topic */
	TOPICS_READERS, /* it shows them */
	TOPICS_CHANGE_READER,
	TOPICS_TRIM,
	TOPICS_RETAIN,
	TOPICS_REMOVE,
};

/* If the remote's log is one of several partitions, says so on stderr, and names the command for the whole topic. A
 * user who only looks at NAME@N knows that already. It says nothing if the server does not tell. */
void topics_hint(struct remote *remote, const struct target *target, enum topics_use use);
/* Warns on stderr if the reader belongs to a Kafka group that is running, and will undo a change of its place. */
void topics_warn_of_members(struct remote *remote, const struct service_reader *reader);

#endif
