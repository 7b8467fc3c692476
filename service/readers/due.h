/* Due times. A record with the header clog.due goes to no worker before that time. Holders and Kafka's groups ignore
 * the header. A part of queue.h.
 *
 * A record that the retention by age would drop before it is due is refused, unless a queue of its log has `keep`. A
 * *queue* is a reader with delivery settings, workers or waiting jobs. If the log has no queue, any reader with `keep`
 * will do. Readers that Kafka's groups have created do not count, nor does SERVICE_HISTORY_READER.
 *
 * A date without a zone is UTC. clog append warns on stderr if it reads --due or --header so, and the local time
 * differs. The mount cannot see its caller's zone, so it notes every such date in status/errors. If its own zone is
 * not UTC, it also reports the event due_lacks_zone. */
#ifndef CLOG_SERVICE_READERS_DUE_H
#define CLOG_SERVICE_READERS_DUE_H

#include "service/attributes.h"

struct clog_error;
struct service_batch;

#define SERVICE_DUE_HEADER "clog.due" /* the name of the header that holds a record's due time */
#define SERVICE_DUE_SIZE 64U          /* the most bytes of that header's value, with a NUL */

struct service_due {
	bool absolute; /* ns is a time since 1970; otherwise a duration from the append */
	uint64_t ns;
};

/* Parses a due time from a user: a duration ("10m", "+10m", "in 10m"), or a time as service_parse_when takes it, on
 * this process's clock. White space may surround it. "0", "now" and an age ("-1h") give a duration of 0. A time of day
 * without a day is the next one, unless it has passed within the last minute. A small bare number is refused, since it
 * probably lacks a unit. -EINVAL with a sentence. */
int service_due_parse(struct service_due *due, const char *text, size_t size, uint64_t now_ns, struct clog_error *err);
/* Writes a due time as a value for the header clog.due, independent of time zones. Returns text. */
const char *service_due_text(const struct service_due *due, char text[SERVICE_DUE_SIZE]);
/* How long after time_ns, the time of the append, a record is due; 0 if at once. */
uint64_t service_due_wait(const struct service_due *due, uint64_t time_ns);

/* Returns the last clog.due header of a record, which is the one that counts, or NULL. */
const struct service_header *service_due_header(const struct service_attributes *attributes);
/* Parses the last clog.due header of a record like service_due_parse, but in UTC, so all members agree. time_ns is the
 * time of the append. Returns 1, 0 if there is no such header, or -EINVAL with a sentence. */
int service_due_read(struct service_due *due, const struct service_attributes *attributes, uint64_t time_ns,
                     struct clog_error *err);
/* Like service_due_read for encoded attributes. False if they have no due time, or a malformed one. */
bool service_due_find(struct service_due *due, struct service_bytes attributes, uint64_t time_ns);
/* A quick filter over the concatenated encoded attributes of any records. False means that none has a due time. */
bool service_due_may_be_in(const void *encoded, size_t size);
/* Removes all clog.due headers, for a copy of a record that must not wait again. */
void service_due_remove(struct service_attributes *attributes);

/* A summary of the due times of several records. All zeros at first. */
struct service_dues {
	bool any;
	uint64_t longest_ns; /* the longest time from a record's append until it is due */
};
/* Adds one record's due time, if its encoded attributes have one, to the summary. */
void service_dues_add(struct service_dues *dues, struct service_bytes attributes, uint64_t time_ns);
/* Summarises the due times of a batch that is appended at time_ns. */
struct service_dues service_dues_of(const struct service_batch *batch, uint64_t time_ns);

#endif
