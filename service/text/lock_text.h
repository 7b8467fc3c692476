/* The answer to SERVICE_FIND_LOCKS as text and as JSON, alike in every interface. Continues locks.h.
 *
 * A key is shown by its name in keys/ (key_name.h), which is safe to print. */
#ifndef CLOG_SERVICE_TEXT_LOCK_TEXT_H
#define CLOG_SERVICE_TEXT_LOCK_TEXT_H

#include "service/locks.h"

struct json_out;

#define SERVICE_LOCK_TEXT_SIZE 1280U /* bytes of the longest text that is made here, its NUL included */

/* The number of rows in command->locks after an answer to SERVICE_FIND_LOCKS. */
size_t service_lock_rows(const struct service_command *command);

/* These write one line without its newline, and return its length. */

/* Prints a lock as:
 *   mode=exclusive state=held member=n1,machine=web1 user=user:1000 pid=4711 since=2027-01-04T09:00:00Z key=nightly
 * Only the key may contain blanks. Scripts take it as the seventh field and as the rest of the line, so the machine
 * cannot be a field of its own. It is left out if the row has none. */
size_t service_lock_print(struct service *service, const struct service_lock_row *row,
                          char text[SERVICE_LOCK_TEXT_SIZE]);
/* Prints omitted=17, the last line of a listing of locks that was cut short. Returns 0 if no lock was omitted. */
size_t service_locks_omitted_print(const struct service_command *command, char text[SERVICE_LOCK_TEXT_SIZE]);

/* Writes the fields of service_lock_print as an object. The key is in "name", since "key" means base64 in all other
 * JSON. */
void service_lock_json(struct json_out *json, struct service *service, const struct service_lock_row *row);

#endif
