/* A reader, its delivery and its holders as text and as JSON, alike in every interface. Continues queue.h. */
#ifndef CLOG_SERVICE_TEXT_READER_TEXT_H
#define CLOG_SERVICE_TEXT_READER_TEXT_H

#include "base/clock/clock.h"
#include "service/readers/activity.h"
#include "service/readers/queue.h"

struct json_out;

#define SERVICE_READER_TEXT_SIZE 640u /* bytes of the longest text that is made here, its NUL included */

/* Reads "in_flight=16 timeout=5m retry=10s..1h attempts=5 dead_letter=failed": each setting at most once, at least one,
 * in any order; or "default", which resets all. The value `none` resets a time, or attempts and dead_letter. The
 * dead-letter log comes as a name, empty for none, and the caller sets its id. -EINVAL with a sentence.
 *
 * *kept gets the bits of the settings that the text leaves out, which stay unchanged (change.h). If `kept` is NULL,
 * those settings get their defaults. */
int service_delivery_parse(struct service_delivery *delivery, char dead_letter[SERVICE_LOG_NAME_SIZE], unsigned *kept,
                           const char *text, struct clog_error *err);

/* A holder's member, worker name and start time, as strings that need no quoting in text or in JSON. */
struct service_holder_words {
	char member[SERVICE_NAME_SIZE], worker[SERVICE_NAME_SIZE], since[CLOCK_TEXT_SIZE];
};
struct service_holder_words service_holder_words(struct service *service, const struct service_holder *holder);

/* These write one line without its newline, and return its length. dead_letter is that log's name; empty if it is not
 * to be shown. */

/* Prints a delivery as service_delivery_parse reads it, always with in_flight. A hidden dead-letter log is "?". */
size_t service_delivery_print(const struct service_delivery *delivery, const char *dead_letter,
                              char text[SERVICE_READER_TEXT_SIZE]);
/* Prints only the settings with these bits. Except for in_flight, none of them may have its default value. */
size_t service_delivery_print_some(const struct service_delivery *delivery, const char *dead_letter, unsigned settings,
                                   char text[SERVICE_READER_TEXT_SIZE]);
/* Prints a worker as: offset=7 attempt=1 member=n1 pid=4711 since=2026-12-18T09:00:00Z worker=user:1000; for a whole
 * reader, reader=7 attempt=0. */
size_t service_holder_print(struct service *service, const struct service_holder *holder,
                            char text[SERVICE_READER_TEXT_SIZE]);
/* Prints a job as: offset=17 attempts=3 next=2027-01-04T09:00:40Z reason="HTTP \"503\"". It has next=running while a
 * worker has the job. `waiting` adds a service_cause_name before the reason, such as why=release. */
size_t service_job_print(const struct service_failing *job, bool waiting, char text[SERVICE_READER_TEXT_SIZE]);

/* These write one object, as a whole document or as an element of an array. */

/* {"in_flight":16,"timeout_ms":300000,"retry_ms":10000,"retry_most_ms":3600000,"attempts":5,"dead_letter":"failed"} */
void service_delivery_json(struct json_out *json, const struct service_delivery *delivery, const char *dead_letter);
/* {"name":"resize","offset":7,"lag":2,"keep":false,"skipped":0,"paused":false,"workers":4,"in_flight":1,"failing":1,
 * "dead":0,"age_ms":5200,"waiting":1}; a figure that is not known is null. `with_log` puts "log" first. A reader that
 * has an excess also gets "excess":{"bytes":8192,"offset":7,"due":"2027-01-04T09:00:40Z","urgent":false}. */
void service_reader_json(struct json_out *json, const struct service_log *log, const struct service_reader *reader,
                         const struct service_activity *activity, bool with_log);
/* Adds a due time to an object, to the second; null for 0. */
void service_due_json(struct json_out *json, const char *key, uint64_t due_ns);
/* Writes a worker or holder as an object with the fields of service_holder_print, always with "offset". */
void service_holder_json(struct json_out *json, struct service *service, const struct service_holder *holder);
/* Writes a job with the fields of service_job_print. "next" is null while a worker has the job. */
void service_job_json(struct json_out *json, const struct service_failing *job, bool waiting);

#endif
