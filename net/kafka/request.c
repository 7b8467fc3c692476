#include "net/kafka/private.h"

#include "base/state/state.h"
#include "net/kafka/records/records.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TOKEN_ENDED "the client's token has expired or was revoked"

#define HEADER(F, A, m)                                                                                                \
	F(m, INT16, key, 0)                                                                                            \
	F(m, INT16, version, 0)                                                                                        \
	F(m, INT32, correlation, 0)                                                                                    \
	F(m, STRING, client_id, 0, .nullable = true)
SCHEMA(header, HEADER);

/* ---- Stages ---- */

/* For a request that has started. Only the last one of a connection can be resumed, so no other may wait. */
static void assert_invariants(const struct request *request)
{
	const struct connection *const connection = request->connection;
	const bool suspended = !STATE_IN(request->stage, STATE(REQUEST_RUNNING) | STATE(REQUEST_ANSWERED));
	assert(request == connection->last || request->proceeded);
	assert(!suspended || (!request->proceeded && request->then != NULL));
	assert(connection->request_count > 0 && request->counted <= connection->request_size);
}

static void move(struct request *request, enum request_stage next)
{
	static const uint32_t moves[] = {
		[REQUEST_ARRIVING] = STATE(REQUEST_RUNNING),
		[REQUEST_RUNNING] = STATE(REQUEST_WAITING) | STATE(REQUEST_COMMANDING) | STATE(REQUEST_CONFIRMING) |
	                            STATE(REQUEST_ANSWERED),
		/* A group answers its waiters without resuming them, or makes them wait again for its roster. */
		[REQUEST_WAITING] = STATE(REQUEST_RUNNING) | STATE(REQUEST_WAITING) | STATE(REQUEST_ANSWERED),
		[REQUEST_COMMANDING] = STATE(REQUEST_RUNNING),
		[REQUEST_CONFIRMING] = STATE(REQUEST_RUNNING) | STATE(REQUEST_WAITING),
		[REQUEST_ANSWERED] = 0,
	};
	STATE_MOVE(moves, request->stage, next);
	assert_invariants(request);
}

/* Returns a suspended request to its handler. */
static void resume(struct request *request)
{
	move(request, REQUEST_RUNNING);
	request->then(request);
}

/* ---- Memory ---- */

static void count(struct request *request, size_t size)
{
	struct connection *connection = request->connection;
	connection->request_size += size - request->counted;
	request->counted = size;
	service_share_hold(&connection->requests, connection->request_size);
}

struct request *request_create(struct connection *connection, uint32_t size)
{
	struct request *request = malloc(sizeof *request + size);
	if (request == NULL)
		return NULL;
	*request = (struct request){.kafka = connection->kafka, .connection = connection, .size = size};
	count(request, sizeof *request + size);
	return request;
}

void request_destroy(struct request *request)
{
	assert(request->stage == REQUEST_ARRIVING || request->stage == REQUEST_ANSWERED);
	count(request, 0);
	schema_free(&request->memory);
	free(request->owned);
	free(request);
}

void *request_allocate(struct request *request, size_t size)
{
	void *memory = request->memory.size + size <= KAFKA_MEMORY_SIZE_MAX ? schema_allocate(&request->memory, size)
	                                                                    : NULL;
	request->failed = request->failed || memory == NULL;
	count(request, sizeof *request + request->size + request->memory.size);
	return memory;
}

const char *request_copy(struct request *request, const char *string)
{
	char *copy = string != NULL ? request_allocate(request, strlen(string) + 1) : NULL;
	return copy != NULL ? memcpy(copy, string, strlen(string) + 1) : NULL;
}

bool request_mentions(const struct request *request, const char *text)
{
	return memmem(request->bytes, request->size, text, strlen(text)) != NULL;
}

/* ---- Starting ---- */

bool request_may_start(const struct request *request)
{
	struct connection *connection = request->connection;
	const struct request *last = connection->last;
	if (connection->channel != NULL && (channel_busy(connection->channel) || listener_is_starting(request->kafka)))
		return false;
	/* A decoded request can take many times its wire size. Running requests free memory as they finish. */
	if (request->size > KAFKA_TINY_SIZE && !service_share_fits(&connection->requests, SERVICE_OVERDRAFT_SIZE / 16))
		return false;
	return last == NULL || (last->proceeded && last->api->key == schema_load(request->bytes, 2));
}

/* The request's version as schema.h expects it, with SCHEMA_FLEXIBLE where that applies. */
static int wire_version(const struct request *request)
{
	return request->version + (request->version >= request->api->flexible ? SCHEMA_FLEXIBLE : 0);
}

static int decode_body(struct request *request, struct schema_input *input)
{
	const int version = wire_version(request);
	/* The header of a flexible version ends in tagged fields. */
	const int rc = schema_decode(input, &nothing_schema, version & SCHEMA_FLEXIBLE, &(struct nothing){0});
	return rc != 0 ? rc : schema_decode(input, request->api->request, version, request->asked);
}

/* Returns why the request is refused, or NULL. */
static const char *decode(struct request *request, char text[SERVICE_REASON_SIZE])
{
	struct schema_input input = {request->bytes, request->bytes + request->size, &request->memory};
	struct header header;
	if (schema_decode(&input, &header_schema, 0, &header) != 0)
		return "malformed Kafka request header";
	const struct api *api = request->api = apis_find(header.key);
	request->version = header.version;
	request->correlation = header.correlation;
	request->client_id = header.client_id;
	if (api == NULL || header.version < api->oldest || (header.version > api->newest && api != &apis_versions)) {
		snprintf(text, SERVICE_REASON_SIZE, "unsupported version %d of Kafka API key %d (%s)", header.version,
		         header.key, api != NULL ? api->name : "unknown");
		return text;
	}
	const char *const outsider = request->connection->client.outsider;
	if (!api->open && request->connection->caller.principal.kind == AUTH_NOBODY)
		return outsider != NULL ? outsider
		                        : "the client is not authenticated: a client certificate or SASL is required";
	/* Closing makes the client reconnect and log in again, possibly with a newer token. */
	if (!api->open && gate_token_has_ended(&request->connection->caller))
		return TOKEN_ENDED;
	request->asked = request_allocate(request, api->request != NULL ? api->request->size : 0);
	const int rc = request->failed ? -ENOMEM : api->request != NULL ? decode_body(request, &input) : 0;
	request->answer = request_allocate(request, api->response->size);
	request->state = request_allocate(request, api->state_size);
	if (rc == 0 && !request->failed)
		return NULL;
	snprintf(text, SERVICE_REASON_SIZE, "the %s request %s%s", api->name,
	         rc == -EBADMSG ? "is malformed at or after the field "
	         : rc == -E2BIG ? "has too many items (at most 65,536)"
	                        : "failed: out of memory",
	         rc == -EBADMSG ? input.label : "");
	return text;
}

/* A client would stay with a broker that answers, although the other members may have a leader. */
static void turn_away(struct request *request, const char *reason)
{
	conn_tell(request->connection, NULL, reason);
	conn_close(request->connection, OBSERVE_LATE, NULL);
	request_destroy(request);
}

void request_start(struct request *request)
{
	struct connection *connection = request->connection;
	char text[SERVICE_REASON_SIZE];
	if (connection->bare_token) {
		login_take_bare(connection, request->bytes, request->size);
		request_destroy(request);
		return;
	}
	/* Before the client is checked, since its token may be one that only the other cluster knows. */
	if (service_is_stray(request->kafka->service)) {
		turn_away(request, refusal_row(REFUSAL_MEMBER_STRAY)->sentence);
		return;
	}
	const char *flaw = decode(request, text);
	if (flaw != NULL) {
		conn_close(connection, OBSERVE_MALFORMED, flaw);
		request_destroy(request);
		return;
	}
	if (!request->api->open && connection->client.standing != ACCEPTOR_ADMITTED && !conn_claim(connection)) {
		request_destroy(request);
		return;
	}
	if (listener_is_cut_off(request->kafka)) {
		turn_away(request,
		          "this member cannot reach a majority of the cluster; the client must try another broker");
		return;
	}
	*(connection->last != NULL ? &connection->last->next : &connection->first) = request;
	connection->last = request;
	connection->request_count++;
	observe_add(OBSERVE_KAFKA_REQUESTS, 1);
	move(request, REQUEST_RUNNING);
	request->api->start(request);
}

void request_proceed(struct request *request)
{
	assert(request->stage == REQUEST_RUNNING && request == request->connection->last);
	request->proceeded = true;
	conn_soon(request->connection);
}

/* ---- Answering ---- */

static void write_piece(void *arg, const void *data, size_t size)
{
	channel_write(arg, data, size);
}

static void send_answer(const struct request *request, struct channel *channel)
{
	struct connection *connection = request->connection;
	const int version = wire_version(request);
	/* A flexible header ends in a count of tagged fields. ApiVersions omits it, because its client may have asked
	 * with a version that is too new. */
	unsigned char head[9] = {0};
	const size_t head_size = sizeof head - (!(version & SCHEMA_FLEXIBLE) || request->api == &apis_versions);
	const size_t size = schema_encode(request->api->response, version, request->answer, NULL, NULL);
	/* A Fetch has already asked the budget before it read its records. */
	if (request->api != &fetch_api && !service_share_fits(&connection->answers, size)) {
		char reason[POOL_REASON_SIZE];
		const int rc = service_share_refuse(&connection->answers);
		conn_close(connection, OBSERVE_CROWDED, gate_limit(&connection->caller, rc, reason));
		return;
	}
	schema_store(head, 4, (int64_t)(size + head_size - 4));
	schema_store(head + 4, 4, request->correlation);
	channel_write(channel, head, head_size);
	schema_encode(request->api->response, version, request->answer, write_piece, channel);
	conn_count(connection);
}

void request_respond(struct request *request)
{
	struct connection *connection = request->connection;
	move(request, REQUEST_ANSWERED);
	if (request->failed)
		conn_close(connection, OBSERVE_CROWDED, "out of memory while building a response");
	for (struct request *first; (first = connection->first) != NULL && first->stage == REQUEST_ANSWERED;) {
		connection->first = first->next;
		connection->request_count--;
		if (first->next == NULL)
			connection->last = NULL;
		if (connection->channel != NULL && !first->silent)
			send_answer(first, connection->channel);
		request_destroy(first);
	}
	conn_soon(connection);
}

/* ---- Waiting ---- */

bool request_is_cut_short(const struct request *request)
{
	return request->connection->channel == NULL || listener_stopping(request->kafka);
}

void request_wait(struct request *request, uint64_t deadline_ms, request_cb then)
{
	request->deadline_ms = deadline_ms;
	request->then = then;
	move(request, REQUEST_WAITING);
}

void request_wake(struct request *request)
{
	assert(request->stage == REQUEST_WAITING && request == request->connection->last);
	request->deadline_ms = 0;
	conn_soon(request->connection);
}

bool request_is_due(const struct connection *connection)
{
	const struct request *request = connection->last;
	return request != NULL && request->stage == REQUEST_WAITING &&
	       (listener_now(request->kafka) + KAFKA_TICK_MS >= request->deadline_ms || request_is_cut_short(request));
}

void request_resume(struct connection *connection)
{
	if (request_is_due(connection))
		resume(connection->last);
}

static void on_commanded(struct service_command *command, void *arg)
{
	struct request *request = arg;
	gate_record(&request->connection->caller, command, command->status, NULL);
	resume(request);
}

int request_command(struct request *request, request_cb then)
{
	struct gate_caller *caller = &request->connection->caller;
	struct service_command *command = &request->command;
	int rc = gate_judge(caller, command);
	request->then = then;
	request->denied = rc != 0;
	if (rc == 0)
		rc = service_command(request->kafka->service, command, on_commanded, request);
	if (rc == SERVICE_PENDING)
		move(request, REQUEST_COMMANDING);
	if (rc < 0)
		command->status = rc;
	if (rc < 0 && !request->denied)
		gate_record(caller, command, rc, NULL);
	return rc;
}

const char *request_reason(struct request *request)
{
	const int status = request->command.status;
	struct clog_error cause;
	if (status == 0)
		return NULL;
	if (request->denied)
		return request_copy(request, request->connection->caller.refusal);
	service_explain(request->kafka->service, &request->command, status, &cause);
	return request_copy(request, cause.text);
}

void request_check_token(struct request *request)
{
	if (request->connection->state != CONNECTION_CLOSED && gate_token_has_ended(&request->connection->caller))
		conn_close(request->connection, OBSERVE_UNTRUSTED, TOKEN_ENDED);
}

static void end_confirming(struct request *request)
{
	request->confirmed = request->refresh.freshness == SERVICE_CONFIRMED;
	request_check_token(request); /* or lists of topics and offsets would look empty */
	request->after_confirming(request);
}

/* One answer of the leader ends the wait of many requests, so each goes on in its connection's turn. */
static void on_refreshed(void *arg)
{
	struct request *request = arg;
	request_wait(request, 0, end_confirming);
	conn_soon(request->connection);
}

void request_confirm(struct request *request, request_cb then)
{
	request->after_confirming = then;
	request->then = end_confirming;
	move(request, REQUEST_CONFIRMING);
	if (service_refresh(request->kafka->service, &request->refresh, SERVICE_LOG_LIST, on_refreshed, request) ==
	    SERVICE_DONE)
		resume(request);
}
