/* The answer to SERVICE_FIND_LOCKS as text and as JSON, alike in every interface. Continues locks.h.
 *
 * A key is shown by its name in keys/ (key_name.h), which is safe to print. */
#ifndef CLOG_SERVICE_TEXT_LOCK_TEXT_H
#define CLOG_SERVICE_TEXT_LOCK_TEXT_H

#include "service/locks.h"

struct json_out;

#define SERVICE_LOCK_TEXT_SIZE 1200U /* bytes of the longest text that is made here, its NUL included */

/* The rows that an answered command has. */
size_t service_lock_rows(const struct service_command *command);

/* These write one line without its newline, and return its length. */

/* mode=exclusive state=held member=n1 user=user:1000 pid=4711 since=2027-01-04T09:00:00Z key=nightly. The key is last,
 * because it may contain blanks. */
size_t service_lock_print(struct service *service, const struct service_lock_row *row,
                          char text[SERVICE_LOCK_TEXT_SIZE]);
/* omitted=17, the last line of a listing whose rows were cut. Returns 0 if they were not. */
size_t service_locks_omitted_print(const struct service_command *command, char text[SERVICE_LOCK_TEXT_SIZE]);

/* Writes the fields of service_lock_print as an object. The key is in "name", since "key" means base64 in all other
 * JSON. */
void service_lock_json(struct json_out *json, struct service *service, const struct service_lock_row *row);

#endif
