/* http_lines: the body of POST /v1/lines as records. Each record is one line with its newline, as in the mount. */
#ifndef CLOG_NET_HTTP_RECORDS_HTTP_LINES_H
#define CLOG_NET_HTTP_RECORDS_HTTP_LINES_H

#include <stdbool.h>
#include <stddef.h>

struct clog_error;
struct service_attributes;
struct service_builder;

/* The most lines in a request's body. This many fit into one batch, even in a body of the maximum size. */
#define HTTP_LINES_COUNT_MAX (256u << 10)

/* Both functions add records to a batch, each with `attributes`, which may be NULL. They modify the text, and need one
 * spare byte after it. Errors come with a message, and leave a batch that must not be appended: -EMEDIUMTYPE
 * (compressed or UTF-16 text), -EMSGSIZE, -E2BIG, -ENOMEM. With `cuts`, a line that is too long for a record becomes
 * several records, of which only the last has the newline. */

/* Makes a record of each line. A missing final newline is added; otherwise the next request's first line would join
 * this one in the mount's file `stream`. */
int http_lines_split(char *text, size_t size, bool cuts, const struct service_attributes *attributes,
                     struct service_builder *batch, struct clog_error *err);

/* Makes a record of each element if the text is one JSON array, and otherwise of each top-level object or array. It
 * removes line breaks and the indentation after them, and changes nothing else. It only pairs brackets and quotes,
 * without validating the JSON. Returns -EINVAL if it cannot tell where a value ends. */
int http_lines_split_json(char *text, size_t size, bool cuts, const struct service_attributes *attributes,
                          struct service_builder *batch, struct clog_error *err);

#endif
