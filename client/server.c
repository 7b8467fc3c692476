/* server: one server, and the connection to it. The connection ends by callbacks of its channel and by the timer, never
 * while nghttp2 is at work on it. */
#include "client/private.h"

#include "base/tls/tls.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define SLOW_RATE 100u /* bytes a millisecond: a large call has the time that it takes at this rate */
#define RENEW_MS 500u  /* how long server_renew waits for answers; holds, jobs and locks outlast that */
#define RIGHT_PORT "the port of clogd's --grpc (usually " CLIENT_PORT ")"
#define CLOSED "the server closed the connection immediately; use " RIGHT_PORT ", not that of --http, --kafka or --peer"

static const struct channel_ops channel_ops;

/* ---- Ending ---- */

static void drop(struct server *server, const struct clog_error *cause)
{
	while (server->exchanges != NULL)
		exchange_broken(server->exchanges, cause);
	nghttp2_session_del(server->session);
	channel_destroy(server->channel);
	server->session = NULL;
	server->channel = NULL;
	server->state = SERVER_IDLE;
	server->going = server->pinged = server->is_astray = false;
	server->renew_ms = 0;
	server->refusal[0] = '\0';
}

/* The connection is over, or there was none: later there may be one. */
static void fail_as(struct server *server, int status, enum refusal refusal, const char *sentence)
{
	struct client *client = server->client;
	struct clog_error cause;
	clog_error_set(&cause, status, "%s", sentence != NULL ? sentence : refusal_row(refusal)->sentence);
	cause.refusal = refusal;
	client_blame(client, server, &cause);
	if (server->going && server->refusal[0] != '\0') {
		client_say(client, server, server->refusal);
		client->cause.refusal = REFUSAL_LIMIT_REACHED;
	}
	server->error = status;
	client->ready_error = status;
	drop(server, &cause);
	server->again_ms = client_now(client) +
	                   client_wait(client, &server->wait_ms, CLIENT_BACKOFF_MIN_MS, CLIENT_BACKOFF_MAX_MS);
	client_soon(client);
}

static void fail(struct server *server, int status, const char *sentence)
{
	fail_as(server, status, REFUSAL_NONE, sentence);
}

void server_destroy(struct server *server)
{
	if (server == NULL)
		return;
	resolve_cancel(server->client->resolver, server);
	drop(server, &(struct clog_error){-ECONNRESET, "the server is no longer a member of the cluster"});
	free(server);
}

/* ---- Connecting ---- */

static enum refusal name_of(int status)
{
	if (status == -EHOSTUNREACH || status == -ENETUNREACH)
		return REFUSAL_NO_ROUTE_TO_HOST;
	return status == -ECONNREFUSED ? REFUSAL_CONNECTION_REFUSED : REFUSAL_NONE;
}

/* Tries the next address. */
static void dial(struct server *server)
{
	struct client *client = server->client;
	const struct sockaddr *address = (const struct sockaddr *)&server->resolved.addresses[server->turn++];
	struct tls_context *tls = client->credentials.tls;
	if (tls == NULL && client->credentials.token[0] != '\0' && !client->roster.plaintext &&
	    !channel_is_loopback(address)) {
		fail(server, -EACCES,
		     "refusing to send a token to another machine without TLS; use TLS (--tls DIR), or, only on a "
		     "trusted network, specify the server "
		     "as " CLIENT_PLAINTEXT "HOST:PORT to allow it");
		return;
	}
	server->state = SERVER_CONNECTING;
	server->since_ms = client_now(client);
	int rc = channel_connect(&server->channel, client->channels, address, tls, &channel_ops, server);
	if (rc != 0) {
		server->channel = NULL;
		fail_as(server, rc, name_of(rc), strerror(-rc));
	}
}

static void on_resolved(void *arg, int status, const struct resolved *resolved, const char *sentence)
{
	struct server *server = arg;
	if (status != 0) {
		fail_as(server, -EHOSTUNREACH, REFUSAL_HOST_NOT_FOUND, sentence);
		return;
	}
	server->resolved = *resolved;
	for (size_t i = 0; i < resolved->count; i++)
		server->resolved.addresses[i] = resolved->addresses[(i + server->skipped) % resolved->count];
	server->turn = 0;
	dial(server);
}

static void dial_locally(struct server *server)
{
	struct client *client = server->client;
	server->state = SERVER_CONNECTING;
	server->since_ms = client_now(client);
	const int rc = local_connect(&server->channel, client->channels, &server->local, &channel_ops, server);
	if (rc == 0)
		return;
	server->channel = NULL;
	server->absent = rc == -ECONNREFUSED;
	if (server->absent)
		fail_as(server, -EHOSTUNREACH, REFUSAL_NO_LOCAL_MEMBER, NULL);
	else if (rc == -ENOTUNIQ)
		fail(server, -EACCES,
		     "several members are running on this machine; choose one with local/NAME or local/PID");
	else
		fail(server, -EHOSTUNREACH, strerror(-rc));
}

void server_connect(struct server *server)
{
	struct client *client = server->client;
	if (server->state != SERVER_IDLE || client_now(client) < server->again_ms)
		return;
	server->identity = client->credentials.identity;
	if (server->is_local) {
		dial_locally(server);
		return;
	}
	int rc = resolve_address(client->resolver, server->address, on_resolved, server);
	if (rc != 0)
		fail(server, rc, strerror(-rc));
	else
		server->state = SERVER_RESOLVING;
}

/* One address does not answer: there may be others. */
static void fail_address(struct server *server, int status, enum refusal refusal, const char *sentence)
{
	if (server->state == SERVER_CONNECTING && server->turn < server->resolved.count) {
		channel_destroy(server->channel);
		server->channel = NULL;
		dial(server);
		return;
	}
	fail_as(server, status, refusal, sentence);
}

/* Who is there must be a member, of the one cluster that we talk to. NULL: it is. */
static const char *check_identity(struct server *server)
{
	struct roster *roster = &server->client->roster;
	const struct tls_identity *identity = channel_identity(server->channel);
	if (identity == NULL)
		return NULL;
	if (identity->kind != TLS_MEMBER)
		return "the server's certificate was not issued to a cluster member";
	if (roster->cluster[0] == '\0')
		snprintf(roster->cluster, sizeof roster->cluster, "%s", identity->cluster);
	return strcmp(roster->cluster, identity->cluster) == 0 ? NULL
	                                                       : "the server's certificate is for a different cluster";
}

static void on_opened(void *arg)
{
	struct server *server = arg;
	const char *reason = check_identity(server);
	server->absent = false;
	if (reason != NULL) {
		fail(server, -EACCES, reason);
		return;
	}
	if (frames_start(server) != 0) {
		fail(server, -ENOMEM, "out of memory");
		return;
	}
	server->state = SERVER_OPEN;
	server->heard = false;
	server->heard_ms = client_now(server->client);
	server_soon(server);
	client_soon(server->client);
}

/* ---- Bytes ---- */

static void on_soon(void *arg)
{
	struct server *server = arg;
	if (server->session == NULL)
		return;
	int rc = framing_send(server->session, server->channel);
	if (rc != 0)
		fail(server, -EPROTO, nghttp2_strerror(rc));
	else if (!nghttp2_session_want_read(server->session) && !nghttp2_session_want_write(server->session))
		fail(server, -ECONNRESET, "the server closed the connection");
}

static void on_bytes(void *arg, const void *data, size_t size)
{
	struct server *server = arg;
	struct client *client = server->client;
	if (!server->heard && client->credentials.tls == NULL && size >= strlen(CHANNEL_REFUSED) &&
	    memcmp(data, CHANNEL_REFUSED, strlen(CHANNEL_REFUSED)) == 0) {
		fail(server, -EACCES,
		     "the server requires TLS: this client's address is not in the server's --plaintext-from list");
		return;
	}
	if (!server->heard && size >= strlen("HTTP/") && memcmp(data, "HTTP/", strlen("HTTP/")) == 0) {
		server->refuses = true;
		fail(server, -EPROTO, "this port serves HTTP, not gRPC; use " RIGHT_PORT);
		return;
	}
	server->heard_ms = client_now(client);
	server->pinged = false;
	server->heard = true;
	/* It talks to us, so that its TLS has let us in. */
	if (server->strays == 0)
		server->wait_ms = 0;
	server->error = 0;
	const ssize_t taken = nghttp2_session_mem_recv(server->session, data, size);
	if (taken < 0)
		fail(server, -EPROTO, nghttp2_strerror((int)taken));
	else
		server_soon(server);
	exchanges_settle(client);
}

static void on_over(void *arg, int status, const char *sentence)
{
	struct server *server = arg;
	const bool tls = status == -EACCES || status == -EPROTO;
	if (status == -EPROTO) /* it speaks otherwise than we do, and trying again does not help */
		server->refuses = true;
	else if (server->state == SERVER_OPEN && !server->heard && !server->is_local && !tls &&
	         !server->client->view.known)
		sentence = server->client->credentials.tls != NULL ? CLOSED
		                                                   : CLOSED ". If you do, it may require TLS (--tls)";
	server->absent = status == -ECONNREFUSED && server->turn == server->resolved.count;
	fail_address(server, tls ? status : -EHOSTUNREACH, tls ? channel_failure(server->channel) : name_of(status),
	             sentence);
}

static const struct channel_ops channel_ops = {
	.opened = on_opened, .bytes = on_bytes, .soon = on_soon, .drained = on_soon, .closed = on_over};

/* ---- The rest ---- */

int server_create(struct server **made, struct client *client, const char *address)
{
	struct server *server = calloc(1, sizeof *server);
	if (server == NULL)
		return -ENOMEM;
	server->client = client;
	server->serial = ++client->roster.serial;
	snprintf(server->address, sizeof server->address, "%s", address);
	*made = server;
	return 0;
}

void server_renew(struct server *server)
{
	if (!server_open(server))
		return;
	server->going = true;
	server->renew_ms = client_now(server->client) + RENEW_MS;
}

/* A name may have several addresses, and a load balancer several members behind it. */
void server_leave_stray(struct server *server)
{
	if (server->is_astray)
		return;
	server->is_astray = server->going = true;
	server->strays++;
	server->skipped += server->turn;
}

bool server_is_stray(const struct server *server)
{
	return server->strays >= (server->is_local ? 1 : MAX(CLIENT_STRAY_TRIES, server->resolved.count));
}

bool server_open(const struct server *server)
{
	return server->state == SERVER_OPEN && !server->going;
}

void server_soon(struct server *server)
{
	channel_soon(server->channel);
}

/* Whether it owes something sooner or later, and not just when there is news. */
static bool owes(const struct server *server)
{
	for (const struct exchange *exchange = server->exchanges; exchange != NULL; exchange = exchange->next)
		if (exchange->kind->message == NULL || exchange->is_owed)
			return true;
	return false;
}

/* Large requests and answers may be crossing a slow link, to this server or behind it. At another one they would have to begin
 * again. After an election that is worth it. */
static void note_slow(struct server *server, uint64_t now_ms)
{
	const struct service_state *state = &server->client->view.state;
	uint64_t size = 0, since_ms = now_ms;
	for (const struct exchange *exchange = server->exchanges; exchange != NULL; exchange = exchange->next) {
		const size_t own = exchange->body_size + exchange->input.end - exchange->input.begin;
		size += own;
		if (exchange->kind->message == NULL && own > CLIENT_SMALL_SIZE && exchange->begun_ms < since_ms)
			since_ms = exchange->begun_ms;
	}
	if (now_ms < since_ms + CHANNEL_SLOW_MS) {
		server->term = state->term;
		server->leader = state->leader;
	} else if (now_ms < since_ms + size / SLOW_RATE && server->term == state->term &&
	           server->leader == state->leader) {
		server->slow_ms = now_ms;
	}
}

static void look(struct server *server, uint64_t now_ms)
{
	note_slow(server, now_ms);
	if (server->pinged && channel_delivery(server->channel) == CHANNEL_SLOW) /* the ping is still on its way */
		server->pinged_ms = now_ms;
	if (server->renew_ms != 0 && (!owes(server) || now_ms >= server->renew_ms)) {
		drop(server, &(struct clog_error){-ECONNRESET, "the client's certificate has changed; reconnecting"});
	} else if (server->is_astray && !owes(server)) {
		fail_as(server, -ESHUTDOWN, REFUSAL_MEMBER_STRAY, NULL);
	} else if (server->going && server->exchanges == NULL) {
		fail(server, -ECONNRESET, "the server closed the connection");
	} else if (server->pinged && now_ms >= server->pinged_ms + CLIENT_PONG_MS) {
		fail(server, -EHOSTUNREACH, "the server stopped responding");
	} else if (!server->pinged &&
	           now_ms >= server->heard_ms + (owes(server) ? CLIENT_PING_MS : CLIENT_IDLE_PING_MS)) {
		server->pinged = nghttp2_submit_ping(server->session, NGHTTP2_FLAG_NONE, NULL) == 0;
		server->pinged_ms = now_ms;
		server_soon(server);
	}
}

void server_tick(struct server *server, uint64_t now_ms)
{
	if (server->state == SERVER_CONNECTING && now_ms > server->since_ms + CLIENT_CONNECT_MS)
		fail_address(server, -EHOSTUNREACH, REFUSAL_CONNECT_TIMED_OUT, NULL);
	else if (server->state == SERVER_OPEN)
		look(server, now_ms);
}
