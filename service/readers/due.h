/* Due times. A record with the header clog.due goes to no worker before that time. Holders and Kafka's groups ignore
 * the header. A part of queue.h. */
#ifndef CLOG_SERVICE_READERS_DUE_H
#define CLOG_SERVICE_READERS_DUE_H

#include "service/attributes.h"

struct clog_error;

#define SERVICE_DUE_HEADER "clog.due"
#define SERVICE_DUE_SIZE 64U /* bytes of its value, with a NUL */

struct service_due {
	bool absolute; /* ns is a time since 1970; otherwise a duration from the append */
	uint64_t ns;
};

/* Reads what a user has typed: a duration, or a time as service_parse_when takes it, on this process's clock. -EINVAL
 * with a sentence. */
int service_due_parse(struct service_due *due, const char *text, size_t size, uint64_t now_ns, struct clog_error *err);
/* Writes the header's value, in a form that means the same on every machine. Returns text. */
const char *service_due_text(const struct service_due *due, char text[SERVICE_DUE_SIZE]);
/* Gives the due time in a record's encoded attributes, alike at every member. time_ns is that of its append. False if
 * there is none, or it is malformed. */
bool service_due_find(struct service_due *due, struct service_bytes attributes, uint64_t time_ns);

#endif
