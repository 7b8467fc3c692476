/* http_id: the header Idempotency-Key of a POST of records, which is an append's id (service/ids.h).
 *
 * Programs sent that header before clog knew it. So where an id cannot protect the append, it goes on without one, and
 * the answer has a warning. A client that has lost the answer cannot see that, so ?once=true asks for a refusal. */
#ifndef CLOG_NET_HTTP_RECORDS_HTTP_ID_H
#define CLOG_NET_HTTP_RECORDS_HTTP_ID_H

struct clog_error;
struct http_lines;
struct http_request;

#define HTTP_ID_HEADERS_SIZE 64U /* bytes of http_id_headers's longest text, the NUL included */

/* Looks at the header of a request that appends. Sets request->id if it protects the append, and otherwise
 * request->id_warning. Returns 0, or -ENOMEM with a sentence. */
int http_id_take(struct http_request *request, const struct http_lines *lines, struct clog_error *err);
/* Adds the warning that a retry would differ from this request, if that has an id. */
void http_id_note_relative_time(struct http_request *request);
/* If the cluster has refused the append only because it cannot use ids, replaces the id by a warning and returns true.
 * The caller then appends again. */
bool http_id_drop(struct http_request *request, int status);
/* Whether a pending append may start. If it has ?once=true and no id protects it, refuses it and returns false. */
bool http_id_allow(struct http_request *request);
/* Writes the headers about the id for the answer to a successful append; empty if it had none. Returns the text. */
const char *http_id_headers(const struct http_request *request, char text[HTTP_ID_HEADERS_SIZE]);

#endif
