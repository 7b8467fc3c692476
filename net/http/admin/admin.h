/* net/http/admin/ has the handlers for operators: commands and settings (http_admin.c), tokens, topics, compaction,
 * locks, status and metrics (http_about.c), their history (http_history.c, http_samples.c), and the dashboard
 * (http_page.c).
 *
 * May use: protocol/. */
#ifndef CLOG_NET_HTTP_ADMIN_ADMIN_H
#define CLOG_NET_HTTP_ADMIN_ADMIN_H

#include "net/http/private.h"

/* Takes a sample if one is due. */
void http_history_look(struct http *http);
/* Makes room for a command on the request's log. Answers, and gives NULL, without memory. */
struct http_admin *http_admin_create(struct http_request *request, enum service_command_kind kind);
/* Gives the command to the cluster; once it is done that is answered by text, which is freed. */
void http_admin_start(struct http_request *request, char *text);
void http_admin_destroy(struct http_admin *admin);
/* Gives the settings whose keys begin so, that are count at most; their count. Answers, and gives -EAGAIN, where they
 * are not known. */
ssize_t http_admin_settings(struct http_request *request, const char *key, struct service_setting *settings,
                            size_t capacity);

#endif
