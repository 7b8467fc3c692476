/* http_lines: the body of POST /v1/lines as records. Each record is one line with its newline, as in the mount. */
#ifndef CLOG_NET_HTTP_RECORDS_HTTP_LINES_H
#define CLOG_NET_HTTP_RECORDS_HTTP_LINES_H

#include <stdbool.h>
#include <stddef.h>

struct clog_error;
struct service_attributes;
struct service_builder;

/* Lines in a body. So many fit one batch even if the body has its largest size. */
#define HTTP_LINES_COUNT_MAX (256u << 10)

/* Both functions add records to a batch, each with the attributes, which may be NULL. They change the text, and need
 * one byte of room behind it. Errors have a sentence, and leave a batch that must not be appended: -EMEDIUMTYPE (the
 * text is compressed, or in UTF-16), -EMSGSIZE, -E2BIG, -ENOMEM. With `cuts`, a line that is too long for a record
 * becomes several, of which only the last has the newline. */

/* Makes a record of each line. A last line without a newline gets one, or the next request would continue it in
 * `stream`. */
int http_lines_split(char *text, size_t size, bool cuts, const struct service_attributes *attributes,
                     struct service_builder *batch, struct clog_error *err);

/* Makes a line of each element if the text is one JSON array, and else of each object or array in it. Their bytes stay
 * as they are, except that line breaks and the indentation after them go. It only pairs brackets and quotes, and does
 * not validate what lies between them. -EINVAL if it cannot tell where a value ends. */
int http_lines_split_json(char *text, size_t size, bool cuts, const struct service_attributes *attributes,
                          struct service_builder *batch, struct clog_error *err);

#endif
