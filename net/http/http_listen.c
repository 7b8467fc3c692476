/* http_listen: where the door takes connections. */
#include "net/http/private.h"

#include "base/error/error.h"
#include "base/observe/observe.h"
#include "net/http/http_origin.h"

#define BACKLOG 1024

static void on_connection(uv_stream_t *listener, int status)
{
	struct http *http = listener->data;
	http->waiting |= status == 0;
	http_listen_turn(http);
}

void http_listen_turn(struct http *http)
{
	if (http->waiting && http->connection_count < HTTP_CONNECTIONS_MAX &&
	    !uv_is_closing((uv_handle_t *)&http->listener))
		http_wire_accept(http);
}

int http_check_names(const char *names, struct clog_error *err)
{
	return names == NULL ? 0 : http_origin_names(names, err);
}

int http_listen_open(struct http *http, struct clog_error *err)
{
	struct sockaddr_storage address;
	int rc = channel_look_up(http->listen, &address, err);
	if (rc == 0)
		rc = channel_admit("HTTP", http->listen, http->tls != NULL, &address, err);
	if (rc < 0)
		return rc;
	if (rc == 1)
		observe_event(OBSERVE_INFO, "listening_everywhere", OBSERVE_TEXT("http", http->listen),
		              OBSERVE_TEXT("reason", CHANNEL_WIDENED));
	rc = uv_tcp_bind(&http->listener, (struct sockaddr *)&address, 0);
	if (rc == 0)
		rc = uv_listen((uv_stream_t *)&http->listener, BACKLOG, on_connection);
	return rc == 0 ? 0
	               : clog_error_set(err, rc, "HTTP: %s cannot be listened at: %s", http->listen, uv_strerror(rc));
}

void http_listen_close(struct http *http)
{
	if (!uv_is_closing((uv_handle_t *)&http->listener))
		uv_close((uv_handle_t *)&http->listener, NULL);
}
