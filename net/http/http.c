/* http: the door's life. */
#include "net/http/private.h"

#include "base/error/error.h"
#include "base/observe/observe.h"
#include "net/http/admin/admin.h"
#include "net/http/protocol/protocol.h"
#include "net/http/readers/readers.h"
#include "net/http/records/records.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- Certificates ---- */

static struct tls_context *tls_now(void *arg)
{
	return ((struct http *)arg)->tls;
}

static int take_certificates(struct http *http, const struct fileset *files, struct clog_error *err)
{
	if (http->tls_folder == NULL)
		return 0;
	const int rc = tls_context_renew(&http->tls, http->tls_folder, files, err);
	if (rc == 0)
		tls_context_speaks(http->tls, "\x08http/1.1\x08http/1.0");
	return rc;
}

void http_reload(struct http *http, const struct fileset *files)
{
	struct clog_error err = {0};
	if (take_certificates(http, files, &err) != 0)
		observe_event(OBSERVE_ERROR, "certificates_kept", OBSERVE_TEXT("door", "http"),
		              OBSERVE_TEXT("reason", err.text));
}

/* ---- Who is late ---- */

static void look(uv_timer_t *timer)
{
	struct http *http = timer->data;
	const uint64_t now_ms = uv_now(http->loop);
	acceptor_tick(&http->acceptor);
	for (struct http_connection *connection = http->connections, *next; connection != NULL; connection = next) {
		next = connection->next;
		http_wire_look(connection, now_ms);
	}
	service_budget_look(http->service, SERVICE_ANSWERS, now_ms);
	http_consumer_look(http);
	http_worker_look(http);
	http_history_look(http);
	if (!http->stopping || http->connections != NULL || http->request_count > 0)
		return;
	uv_timer_stop(&http->sweep);
	http->stopped(http->stopped_arg);
}

/* ---- Opening and closing ---- */

int http_check_names(const char *names, struct clog_error *err)
{
	return names == NULL ? 0 : http_origin_names(names, err);
}

static int open_all(struct http *http, struct acceptor_options options, struct clog_error *err)
{
	int rc = http_check_names(http->names, err);
	if (rc == 0)
		rc = take_certificates(http, NULL, err);
	options.tls = http->tls;
	options.tls_now = tls_now;
	options.tls_arg = http;
	if (rc == 0)
		rc = acceptor_start(&http->acceptor, http->loop, &http_wire_protocol, &options, http, err);
	if (rc != 0)
		return rc;
	uv_timer_start(&http->sweep, look, HTTP_SWEEP_MS, HTTP_SWEEP_MS);
	const char *const plain = options.plaintext.count > 0 ? "no" : "no: this machine only";
	observe_event(OBSERVE_INFO, "http_listening", OBSERVE_TEXT("address", http->listen),
	              OBSERVE_TEXT("tls", http->tls_folder != NULL ? "yes" : plain));
	return 0;
}

int http_open(struct http **made, struct uv_loop_s *loop, struct service *service, const struct http_options *options,
              struct clog_error *err)
{
	struct http *http = calloc(1, sizeof *http);
	if (http == NULL)
		return clog_error_set(err, -ENOMEM, "out of memory");
	http->tls_folder = options->tls_folder;
	http->loop = loop;
	http->service = service;
	http->auth = options->acceptor.auth;
	if (options->acceptor.tls != NULL)
		http->tls = tls_context_ref(options->acceptor.tls); /* until it is renewed */
	http->split_long_lines = options->split_long_lines;
	http->names = options->names;
	http->bodies.rule = (struct pool_rule){"http_bodies",
	                                       "too many request bodies are in progress (at most 64 MiB)", -EAGAIN,
	                                       POOL_SIZES(HTTP_BODIES_SIZE_MAX), .bytes = 2, .unseen = 1};
	snprintf(http->listen, sizeof http->listen, "%s", options->acceptor.listen);
	uv_timer_init(loop, &http->sweep);
	http->sweep.data = http;
	TAILQ_INIT(&http->decodings);
	*made = http; /* the caller's, also when it could not be opened: it has handles on the loop */
	if (options->leases != NULL)
		http_lease_resume_all(http, options->leases);
	return open_all(http, options->acceptor, err);
}

void http_stop(struct http *http, void (*stopped)(void *arg), void *arg)
{
	assert(!http->stopping);
	http->stopping = true;
	http->stopped = stopped;
	http->stopped_arg = arg;
	acceptor_stop(&http->acceptor);
	for (struct http_connection *connection = http->connections; connection != NULL; connection = connection->next)
		if (connection->request != NULL && connection->request->watching)
			http_tail_stop(connection->request);
	uv_timer_start(&http->sweep, look, 0, HTTP_SWEEP_MS / 10);
}

void http_leave(struct http *http, struct buffer *leases)
{
	assert(http->stopping && http->request_count == 0);
	http_consumer_leave(http, leases);
	http_worker_leave(http, leases);
}

static void on_channels_closed(void *arg)
{
}

void http_close(struct http *http)
{
	if (http == NULL)
		return;
	assert(http->connections == NULL && http->request_count == 0);
	uv_close((uv_handle_t *)&http->sweep, NULL);
	acceptor_finish(&http->acceptor, on_channels_closed, NULL);
}

void http_free(struct http *http)
{
	if (http == NULL)
		return;
	tls_context_unref(http->tls);
	http_samples_finish(&http->samples);
	free(http);
}
