/* Due times. A record with the header clog.due goes to no worker before that time. Holders and Kafka's groups ignore
 * the header. A part of queue.h. */
#ifndef CLOG_SERVICE_READERS_DUE_H
#define CLOG_SERVICE_READERS_DUE_H

#include "service/attributes.h"

struct clog_error;

#define SERVICE_DUE_HEADER "clog.due" /* its name */
#define SERVICE_DUE_SIZE 64U          /* bytes of its value, with a NUL */

struct service_due {
	bool absolute; /* ns is a time since 1970; otherwise a duration from the append */
	uint64_t ns;
};

/* Reads what a user has typed: a duration ("10m", "+10m", "in 10m"), or a time as service_parse_when takes it, on this
 * process's clock. White space may surround it. "0", "now" and an age ("-1h") give a duration of 0. A time of day
 * without a day is the next one, unless it has passed within the last minute. A small bare number is refused: its author
 * has forgotten a unit. -EINVAL with a sentence. */
int service_due_parse(struct service_due *due, const char *text, size_t size, uint64_t now_ns, struct clog_error *err);
/* Writes the header's value, in a form that means the same on every machine. Returns text. */
const char *service_due_text(const struct service_due *due, char text[SERVICE_DUE_SIZE]);
/* How long after time_ns, the time of the append, a record is due; 0 if at once. */
uint64_t service_due_wait(const struct service_due *due, uint64_t time_ns);

/* Reads the due time in a record's encoded attributes, alike at every member: as service_due_parse, with UTC as the
 * local zone. The last such header counts. time_ns is that of the append. Returns 1, 0 if there is no such header, or
 * -EINVAL with a sentence. */
int service_due_read(struct service_due *due, struct service_bytes attributes, uint64_t time_ns,
                     struct clog_error *err);
/* The same for a stored record. False if it has no due time, or a malformed one. */
bool service_due_find(struct service_due *due, struct service_bytes attributes, uint64_t time_ns);
/* Whether a header has that name. */
bool service_due_names(const struct service_header *header);

#endif
