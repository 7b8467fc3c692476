/* A reader, its delivery and its holders as text and as JSON, alike in every interface. Continues queue.h. */
#ifndef CLOG_SERVICE_READER_TEXT_H
#define CLOG_SERVICE_READER_TEXT_H

#include "service/queue.h"

#define SERVICE_READER_TEXT_SIZE 512u /* bytes of the longest text that is made here, its NUL included */
/* What service_delivery_parse reads, for a person. */
#define SERVICE_DELIVERY_SYNTAX "in_flight=N, timeout=TIME, and attempts=N with dead_letter=LOG, on one line; or default"

/* Reads "in_flight=16 timeout=5m attempts=5 dead_letter=failed": each setting at most once, at least one, in any order; or
 * "default". What is left out has its default. The dead-letter log comes as a name, empty for none, and the caller sets its id.
 * -EINVAL with a sentence. */
int service_delivery_parse(struct service_delivery *delivery, char dead_letter[SERVICE_LOG_NAME_SIZE], const char *text,
                           struct clog_error *err);

/* These write one line without its newline, and return its length. dead_letter is that log's name; empty if it is not to be shown. */

/* The text that service_delivery_parse reads. It always has in_flight. A dead-letter log without a name is "?". */
size_t service_delivery_print(const struct service_delivery *delivery, const char *dead_letter,
                              char text[SERVICE_READER_TEXT_SIZE]);
/* {"in_flight":16,"timeout_ms":300000,"attempts":5,"dead_letter":"failed"} */
size_t service_delivery_json(const struct service_delivery *delivery, const char *dead_letter,
                             char text[SERVICE_READER_TEXT_SIZE]);
/* {"name":"resize","offset":7,"lag":2,"keep":false,"skipped":0} */
size_t service_reader_json(const struct service_log *log, const struct service_reader *shown,
                           char text[SERVICE_READER_TEXT_SIZE]);
/* offset=7 attempt=1 member=n1 pid=4711 since=2026-12-18T09:00:00Z worker=user:1000; for a whole reader, reader=7 attempt=0. */
size_t service_holder_print(struct service *service, const struct service_holder *holder,
                            char text[SERVICE_READER_TEXT_SIZE]);
/* The same fields as an object, always with "offset". */
size_t service_holder_json(struct service *service, const struct service_holder *holder,
                           char text[SERVICE_READER_TEXT_SIZE]);

#endif
