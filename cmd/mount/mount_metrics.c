#include "cmd/mount/mount_metrics.h"

#include "base/channel/channel.h"
#include "base/observe/observe.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PATH "/metrics"
#define HEAD_SIZE 256U

/* One connection, which gets one answer. */
struct scrape {
	uv_tcp_t socket;
	struct mount_metrics *metrics;
	TAILQ_ENTRY(scrape) link;
	uv_write_t write;
	char *body;
	char head[HEAD_SIZE];
	size_t size;
	char request[MOUNT_METRICS_REQUEST_SIZE + 1];
};

static void freed(uv_handle_t *socket)
{
	free(((struct scrape *)socket)->body);
	free(socket);
}

static void end(struct scrape *scrape)
{
	if (uv_is_closing((uv_handle_t *)&scrape->socket))
		return;
	TAILQ_REMOVE(&scrape->metrics->scrapes, scrape, link);
	scrape->metrics->count--;
	uv_close((uv_handle_t *)&scrape->socket, freed);
}

static void written(uv_write_t *write, int status)
{
	(void)status;
	end((struct scrape *)write->handle);
}

static const char *status_for(const char *request, bool is_whole)
{
	const char *const path = request + strcspn(request, " ");
	if (!is_whole)
		return "431 Request Header Fields Too Large";
	if (strncmp(request, "GET ", strlen("GET ")) != 0 && strncmp(request, "HEAD ", strlen("HEAD ")) != 0)
		return "405 Method Not Allowed";
	return strcspn(path + 1, " ?") == strlen(PATH) && strncmp(path + 1, PATH, strlen(PATH)) == 0 ? NULL
	                                                                                             : "404 Not Found";
}

static void answer(struct scrape *scrape, bool is_whole)
{
	static char advice[] = "this port serves only GET " PATH "\n";
	const char *const refusal = status_for(scrape->request, is_whole);
	size_t size = strlen(advice);
	uv_read_stop((uv_stream_t *)&scrape->socket);
	if (refusal == NULL && observe_render(NULL, 0, &scrape->body, &size) != 0) {
		scrape->body = NULL;
		end(scrape);
		return;
	}
	const int head_size = snprintf(scrape->head, sizeof scrape->head,
	                               "HTTP/1.1 %s\r\nContent-Type: text/plain; version=0.0.4; charset=utf-8\r\n"
	                               "Content-Length: %zu\r\nAllow: GET, HEAD\r\nConnection: close\r\n\r\n",
	                               refusal != NULL ? refusal : "200 OK", size);
	const uv_buf_t parts[] = {uv_buf_init(scrape->head, (unsigned)head_size),
	                          uv_buf_init(refusal != NULL ? advice : scrape->body, (unsigned)size)};
	const bool has_body = strncmp(scrape->request, "HEAD ", strlen("HEAD ")) != 0;
	if (uv_write(&scrape->write, (uv_stream_t *)&scrape->socket, parts, has_body ? 2 : 1, written) != 0)
		end(scrape);
}

static void give_room(uv_handle_t *socket, size_t wanted, uv_buf_t *room)
{
	struct scrape *const scrape = (struct scrape *)socket;
	(void)wanted;
	*room = uv_buf_init(scrape->request + scrape->size, (unsigned)(MOUNT_METRICS_REQUEST_SIZE - scrape->size));
}

static void received(uv_stream_t *socket, ssize_t size, const uv_buf_t *room)
{
	struct scrape *const scrape = (struct scrape *)socket;
	(void)room;
	if (size < 0) {
		end(scrape);
		return;
	}
	scrape->size += (size_t)size;
	const bool is_whole = strstr(scrape->request, "\r\n\r\n") != NULL || strstr(scrape->request, "\n\n") != NULL;
	if (is_whole || scrape->size == MOUNT_METRICS_REQUEST_SIZE)
		answer(scrape, is_whole);
}

static void accepted(uv_stream_t *listener, int status)
{
	struct mount_metrics *const metrics = listener->data;
	struct scrape *const scrape = status == 0 ? calloc(1, sizeof *scrape) : NULL;
	if (scrape == NULL)
		return;
	if (metrics->count == MOUNT_METRICS_CLIENTS_MAX)
		end(TAILQ_FIRST(&metrics->scrapes));
	uv_tcp_init(listener->loop, &scrape->socket);
	scrape->metrics = metrics;
	TAILQ_INSERT_TAIL(&metrics->scrapes, scrape, link);
	metrics->count++;
	if (uv_accept(listener, (uv_stream_t *)&scrape->socket) != 0 ||
	    uv_read_start((uv_stream_t *)&scrape->socket, give_room, received) != 0)
		end(scrape);
}

int mount_metrics_open(struct mount_metrics *metrics, uv_loop_t *loop, const char *address, struct clog_error *err)
{
	struct sockaddr_storage bound;
	if (address == NULL)
		return 0;
	*metrics = (struct mount_metrics){.is_open = true};
	TAILQ_INIT(&metrics->scrapes);
	uv_tcp_init(loop, &metrics->listener);
	metrics->listener.data = metrics;
	const int rc = channel_listen(&metrics->listener, "--metrics", address, true, MOUNT_METRICS_CLIENTS_MAX,
	                              accepted, &bound, err);
	return rc < 0 ? rc : 0;
}

void mount_metrics_close(struct mount_metrics *metrics)
{
	if (!metrics->is_open)
		return;
	metrics->is_open = false;
	while (!TAILQ_EMPTY(&metrics->scrapes))
		end(TAILQ_FIRST(&metrics->scrapes));
	uv_close((uv_handle_t *)&metrics->listener, NULL);
}
