/* http_reason: repairs the JSON in which a worker reports on a job. The reason is often an error's message that quotes
 * the job, cut at some byte. A refusal would end the worker, and the job would then end the next one. */
#ifndef CLOG_NET_HTTP_READERS_HTTP_REASON_H
#define CLOG_NET_HTTP_READERS_HTTP_REASON_H

#include <stddef.h>

#define HTTP_REASON_SIZE_MAX 4096U /* bytes of a string that stay; far more than a reason keeps */

/* Repairs the strings of a text of JSON in place, and returns its new size. Invalid UTF-8, half of a surrogate pair and
 * the backslash of an unknown escape become '?'. NUL and bare control characters become blanks. A long string loses its
 * end. A text in UTF-16 stays as it is. */
size_t http_reason_repair(char *text, size_t size);

#endif
