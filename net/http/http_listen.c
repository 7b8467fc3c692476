/* http_listen: where the door takes connections. */
#include "net/http/private.h"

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
	const int rc = channel_listen(&http->listener, "HTTP", http->listen, http->tls != NULL, BACKLOG, on_connection,
	                              &address, err);
	if (rc == 1)
		observe_event(OBSERVE_INFO, "listening_everywhere", OBSERVE_TEXT("http", http->listen),
		              OBSERVE_TEXT("reason", CHANNEL_WIDENED));
	return rc < 0 ? rc : 0;
}

void http_listen_close(struct http *http)
{
	if (!uv_is_closing((uv_handle_t *)&http->listener))
		uv_close((uv_handle_t *)&http->listener, NULL);
}
