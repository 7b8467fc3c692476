/* Attributes as text, for interfaces that cannot carry arbitrary bytes. docs/reference/attributes.md has the rules. */
#ifndef CLOG_SERVICE_TEXT_ATTRIBUTE_TEXT_H
#define CLOG_SERVICE_TEXT_ATTRIBUTE_TEXT_H

#include "service/attributes.h"

/* Percent-encodes all bytes but letters, digits and "-._~/@", and adds a NUL. Returns the length of the text, or
 * -ENOBUFS if it needs more than `room` bytes with its NUL. */
int service_escape(struct service_bytes bytes, char *text, size_t room);

/* Writes a time as RFC 3339, in UTC with nanoseconds. */
#define SERVICE_TIME_TEXT_SIZE 40
void service_time_print(uint64_t time_ns, char text[static SERVICE_TIME_TEXT_SIZE]);

#endif
