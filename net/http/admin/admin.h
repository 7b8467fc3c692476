/* net/http/admin/ has the handlers for operators: commands and settings (http_admin.c), tokens, topics, compaction,
 * locks, status and metrics (http_about.c), their history (http_history.c, http_samples.c), and the dashboard
 * (http_page.c).
 *
 * May use: protocol/. */
#ifndef CLOG_NET_HTTP_ADMIN_ADMIN_H
#define CLOG_NET_HTTP_ADMIN_ADMIN_H

#include "net/http/private.h"

/* Adds a sample of throughput and latency to the history, if one is due. */
void http_history_look(struct http *http);
/* Allocates request->admin for a command on the request's log. Out of memory, sends an error and returns NULL. */
struct http_admin *http_admin_create(struct http_request *request, enum service_command_kind kind);
/* Checks the rights for the request's command and runs it. Takes over `text`, the default JSON answer on success. */
void http_admin_start(struct http_request *request, char *text);
/* Runs the request's read-only command, without an audit event. Answers with an error if it cannot start. */
void http_admin_ask(struct http_request *request, service_command_cb answered);
/* Answers with the locks that the request's command has listed or broken. */
void http_locks_tell(struct http_request *request);
void http_admin_destroy(struct http_admin *admin);
/* Fills in up to `capacity` cluster settings whose keys start with `key`, and returns their count. If this member does
 * not have the settings yet, sends an error and returns -EAGAIN. */
ssize_t http_admin_settings(struct http_request *request, const char *key, struct service_setting *settings,
                            size_t capacity);

#endif
