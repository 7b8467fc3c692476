/* Splits a client's bytes into requests. Input that cannot be processed yet waits in `unread`, and beyond that in the
 * kernel. Only the timer frees a connection. */
#include "net/kafka/private.h"

#include "base/chain/chain.h"
#include "base/state/state.h"
#include "base/turn/turn.h"
#include "net/kafka/records/gather.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define HEADER_SIZE_MIN 10 /* bytes of a request without a client id and a body */

/* ---- States ---- */

/* These hold even while a handler runs, since a handler may close the connection. */
static void assert_invariants(const struct connection *connection)
{
	const struct request *const incoming = connection->incoming, *const last = connection->last;
	assert((connection->channel != NULL) == (connection->state == CONNECTION_OPEN));
	assert(connection->received <= (incoming != NULL ? incoming->size : sizeof connection->prefix));
	assert(incoming == NULL || incoming->stage == REQUEST_ARRIVING);
	assert(connection->unread.size <= connection->unread.capacity);
	assert(connection->unread.capacity <= connection->kafka->unread_size);
	assert(!connection->bare_token || connection->mechanism != NULL);
	assert((connection->first == NULL) == (last == NULL) && (last == NULL) == (connection->request_count == 0));
	assert(connection->request_count <= KAFKA_PIPELINE_COUNT);
	assert(last != NULL ? last->next == NULL : !connection->awaits_turn && connection->gathered_size == 0);
	assert(connection->ahead != NULL || connection->ahead_size == 0);
}

/* While no handler runs, no answer is overdue and no freed request is still counted. */
static void assert_at_rest(const struct connection *connection)
{
	assert_invariants(connection);
	if (connection->first != NULL)
		assert(connection->first->stage != REQUEST_ANSWERED);
	else
		assert(connection->request_size == (connection->incoming != NULL ? connection->incoming->counted : 0));
}

static void move(struct connection *connection, enum connection_state next)
{
	static const uint32_t moves[] = {
		[CONNECTION_OPEN] = STATE(CONNECTION_DISCONNECTED),
		[CONNECTION_DISCONNECTED] = STATE(CONNECTION_CLOSED),
		[CONNECTION_CLOSED] = 0,
	};
	STATE_MOVE(moves, connection->state, next);
	assert_invariants(connection);
}

/* ---- Closing ---- */

void conn_tell(struct connection *connection, const char *topic, const char *reason)
{
	char principal[AUTH_TEXT_SIZE];
	if (acceptor_may_report(&connection->kafka->acceptor))
		observe_event(OBSERVE_WARNING, "kafka_refused", OBSERVE_TEXT("address", connection->caller.address),
		              OBSERVE_TEXT("principal", auth_text(&connection->caller.principal, principal)),
		              OBSERVE_TEXT("topic", topic != NULL ? topic : ""), OBSERVE_TEXT("reason", reason));
}

static void drop_channel(struct connection *connection)
{
	if (connection->channel == NULL)
		return;
	channel_destroy(connection->channel);
	connection->channel = NULL;
	move(connection, CONNECTION_DISCONNECTED);
	conn_count(connection);
	acceptor_leave(&connection->client);
}

void conn_close(struct connection *connection, enum observe_refusal refusal, const char *reason)
{
	if (reason != NULL) {
		observe_refused_connection(OBSERVE_KAFKA, refusal);
		conn_tell(connection, NULL, reason);
	}
	drop_channel(connection);
	if (connection->state != CONNECTION_CLOSED)
		move(connection, CONNECTION_CLOSED);
}

bool conn_claim(struct connection *connection)
{
	char reason[POOL_REASON_SIZE];
	const struct pool_user user = gate_user(&connection->caller);
	service_share_assign(&connection->requests, &user);
	service_share_assign(&connection->answers, &user);
	const int rc = connection->channel != NULL ? acceptor_claim(&connection->client, &user) : 0;
	if (rc == 0)
		return true;
	conn_tell(connection, NULL, pool_reason(&user, rc, true, reason));
	conn_close(connection, OBSERVE_CROWDED, NULL);
	return false;
}

/* ---- Memory ---- */

static bool is_blocked(const struct connection *connection);

void conn_count(struct connection *connection)
{
	struct channel *channel = connection->channel;
	service_share_hold(&connection->answers, connection->gathered_size + connection->ahead_size +
	                                                 (channel != NULL ? channel_memory(channel, 0) : 0));
	if (channel == NULL)
		return;
	service_share_moved(&connection->answers, channel_sent(channel));
	service_share_moved(&connection->requests, channel_sent(channel) + connection->arrived_size);
	channel_throttle(channel, service_share_is_overdrawn(&connection->answers));
}

static void on_flushed(void *arg)
{
	conn_count(arg);
	gather_look_ahead(arg);
}

static void on_turn(void *arg)
{
	struct connection *connection = arg;
	if (connection->channel != NULL)
		channel_soon(connection->channel);
}

static bool evict_reader(void *arg)
{
	struct connection *connection = arg;
	if (connection->channel == NULL || channel_backlog(connection->channel) == 0)
		return false;
	connection->evicted = true;
	return true;
}

static bool evict_sender(void *arg)
{
	struct connection *connection = arg;
	if (connection->channel == NULL || connection->incoming == NULL)
		return false;
	if (is_blocked(connection))
		return evict_reader(connection);
	connection->evicted = true;
	return true;
}

static const struct service_share_ops answer_ops = {.wake = on_turn, .evict = evict_reader};
static const struct service_share_ops request_ops = {.wake = on_turn, .evict = evict_sender};

/* Whether the budget has memory for a request. Small ones skip its queue, so that heartbeats and fetches do not wait
 * behind producers. */
static bool has_room(struct connection *connection, size_t size)
{
	struct service_share *share = &connection->requests;
	if (connection->first == NULL && !service_share_has_turn(share) &&
	    (size <= KAFKA_TINY_SIZE ||
	     (size <= KAFKA_SMALL_SIZE && service_share_fits(share, SERVICE_OVERDRAFT_SIZE / 2))))
		return true;
	return service_share_ask(share, size) && service_share_keep(share);
}

static void resize_unread(struct connection *connection, struct buffer unread)
{
	connection->kafka->unread_size += unread.capacity - connection->unread.capacity;
	connection->unread = unread;
}

/* How many bytes the channel may read. While the `unread` buffers are over their limit, it reads little beyond the
 * current request, because any excess would have to be buffered too. */
static size_t input_room(void *arg)
{
	const struct connection *connection = arg;
	const size_t missing = connection->incoming != NULL ? connection->incoming->size - connection->received : 0;
	return connection->kafka->unread_size < KAFKA_UNREAD_SIZE ? CHANNEL_INPUT_SIZE : MAX(missing, KAFKA_TINY_SIZE);
}

/* ---- Input ---- */

static bool is_stranger(const struct connection *connection)
{
	return connection->caller.principal.kind == AUTH_NOBODY;
}

/* Allocates the request whose size prefix has arrived. False if it must wait or is refused. */
static bool admit(struct connection *connection)
{
	const int64_t size = schema_load(connection->prefix, sizeof connection->prefix);
	const char *const flaw =
		size < (connection->bare_token ? 2 : HEADER_SIZE_MIN) || size > KAFKA_REQUEST_SIZE_MAX
			? "the request is larger than 16 MiB, or the client is not using the Kafka protocol"
		: size > KAFKA_SMALL_SIZE && is_stranger(connection)
			? "the request is too large (at most 32 KiB before authentication)"
			: NULL;
	if (flaw != NULL) {
		conn_close(connection, OBSERVE_MALFORMED, flaw);
		return false;
	}
	/* No request that comes before a login is this large. */
	if (size > KAFKA_SMALL_SIZE && connection->client.standing != ACCEPTOR_ADMITTED && !conn_claim(connection))
		return false;
	if (connection->request_count >= KAFKA_PIPELINE_COUNT || connection->request_size >= KAFKA_PIPELINE_SIZE ||
	    !has_room(connection, (size_t)size))
		return false;
	connection->incoming = request_create(connection, (uint32_t)size);
	connection->received = 0;
	connection->used_ms = listener_now(connection->kafka);
	if (connection->incoming == NULL)
		conn_close(connection, OBSERVE_CROWDED, "out of memory while receiving a request");
	return connection->incoming != NULL;
}

/* Consumes input, and starts each request that is complete and may start. Returns the number of bytes consumed. */
static size_t take(struct connection *connection, const unsigned char *data, size_t size)
{
	size_t taken = 0;
	bool has_started = false;
	while (connection->state != CONNECTION_CLOSED && !listener_stopping(connection->kafka)) {
		struct request *request = connection->incoming;
		const size_t missing = (request != NULL ? request->size : sizeof connection->prefix) -
		                       connection->received;
		const size_t piece = missing < size - taken ? missing : size - taken;
		if (piece > 0)
			memcpy((request != NULL ? request->bytes : connection->prefix) + connection->received,
			       data + taken, piece);
		taken += piece;
		connection->received += (uint32_t)piece;
		if (piece < missing || (request == NULL ? !admit(connection) : !request_may_start(request)))
			break;
		if (request == NULL)
			continue;
		if (has_started && !turn_has_time()) {
			conn_soon(connection);
			break;
		}
		connection->incoming = NULL;
		connection->received = 0;
		has_started = true;
		request_start(request);
	}
	return connection->state == CONNECTION_CLOSED ? size : taken;
}

/* Whether a complete size prefix or request is waiting to be admitted or started. */
static bool is_blocked(const struct connection *connection)
{
	const struct request *request = connection->incoming;
	return connection->state != CONNECTION_CLOSED &&
	       connection->received == (request != NULL ? request->size : sizeof connection->prefix);
}

static void save_unread(struct connection *connection, const unsigned char *data, size_t size)
{
	struct buffer *unread = &connection->unread;
	if (connection->unread.size + size > unread->capacity) {
		const size_t capacity = connection->unread.size + size;
		void *more = realloc(unread->data, capacity);
		if (more == NULL) {
			conn_close(connection, OBSERVE_CROWDED, "out of memory while receiving a request");
			return;
		}
		resize_unread(connection, (struct buffer){more, unread->size, capacity});
	}
	memcpy(buffer_end(unread), data, size);
	connection->unread.size += size;
}

/* Pauses or resumes reading. Reading a little ahead reveals a client that disconnects while its request waits. */
static void pace(struct connection *connection)
{
	const bool pause = connection->unread.size >
	                   (connection->kafka->unread_size < KAFKA_UNREAD_SIZE ? KAFKA_SMALL_SIZE : 0);
	if (connection->channel != NULL && pause != connection->paused)
		channel_pause(connection->channel, pause);
	connection->paused = pause;
}

static void advance(void *arg)
{
	struct connection *connection = arg;
	if (connection->awaits_turn && service_share_has_turn(&connection->answers))
		connection->last->deadline_ms = 0;
	request_resume(connection);
	const size_t taken = take(connection, connection->unread.data, connection->unread.size);
	connection->unread.size -= taken;
	if (connection->unread.size == 0) {
		free(connection->unread.data);
		resize_unread(connection, (struct buffer){0});
	} else if (taken > 0) {
		memmove(connection->unread.data, (char *)connection->unread.data + taken, connection->unread.size);
	}
	pace(connection);
	service_share_decline(&connection->answers);
	service_share_decline(&connection->requests);
}

static void drain(struct turn_task *task)
{
	advance((char *)task - offsetof(struct connection, draining));
}

void conn_soon(struct connection *connection)
{
	const bool waits = connection->last != NULL && connection->last->stage == REQUEST_WAITING;
	if (!waits && !is_blocked(connection))
		return;
	connection->draining.run = drain;
	if (connection->channel != NULL)
		channel_soon(connection->channel);
	else
		turn_queue(&connection->draining, TURN_REQUEST);
}

/* Whether a connection that has lost its client still has a whole request that has not started. */
static bool has_more(const struct connection *connection)
{
	return is_blocked(connection) &&
	       (connection->incoming != NULL ||
	        schema_load(connection->prefix, sizeof connection->prefix) <= (int64_t)connection->unread.size);
}

/* ---- Channel callbacks ---- */

static void set_caller(struct connection *connection)
{
	const struct kafka *kafka = connection->kafka;
	gate_init(&connection->caller, "kafka", kafka->service, kafka->options.acceptor.auth,
	          &connection->client.principal, connection->client.address);
	service_share_assign(&connection->requests, &connection->client.user);
	service_share_assign(&connection->answers, &connection->client.user);
}

static void on_opened(void *arg)
{
	struct connection *connection = arg;
	if (!acceptor_identify(&connection->client, connection->channel))
		return;
	set_caller(connection);
	if (!is_stranger(connection))
		acceptor_welcome(&connection->client);
}

static void on_bytes(void *arg, const void *data, size_t size)
{
	struct connection *connection = arg;
	connection->arrived_size += size;
	const size_t taken = connection->unread.size == 0 ? take(connection, data, size) : 0;
	if (taken < size)
		save_unread(connection, (const unsigned char *)data + taken, size - taken);
	pace(connection);
}

/* Requests that have arrived still run, because a producer with acks=0 disconnects without waiting. */
static void on_over(void *arg, int status, const char *sentence)
{
	struct connection *connection = arg;
	if (!acceptor_refuse_failed(&connection->client, status, sentence))
		drop_channel(connection);
}

static const struct channel_ops channel_ops = {.opened = on_opened,
                                               .bytes = on_bytes,
                                               .soon = advance,
                                               .drained = advance,
                                               .flushed = on_flushed,
                                               .room = input_room,
                                               .closed = on_over,
                                               .not_http = CHANNEL_NOT_HTTP("--kafka")};

/* ---- Life cycle ---- */

static void on_accepted(void *owner, void *arg, struct channel *channel)
{
	struct kafka *kafka = owner;
	struct connection *connection = arg;
	connection->kafka = kafka;
	connection->channel = channel;
	service_share_init(&connection->requests, kafka->service, SERVICE_REQUESTS, &request_ops, connection);
	service_share_init(&connection->answers, kafka->service, SERVICE_ANSWERS, &answer_ops, connection);
	connection->used_ms = listener_now(kafka);
	set_caller(connection);
	CHAIN_JOIN(kafka->connections, connection, next, place);
	if (connection->client.transport == ACCEPTOR_LOOPBACK) /* needs neither TLS nor a login */
		acceptor_welcome(&connection->client);
}

static void on_refused(void *arg, enum observe_refusal refusal, const char *reason)
{
	conn_tell(arg, NULL, reason);
	conn_close(arg, refusal, NULL);
}

const struct acceptor_protocol conn_protocol = {
	.name = "Kafka",
	.key = "kafka",
	.label = OBSERVE_KAFKA,
	.silence_ms = KAFKA_SILENCE_MS,
	.connections = {"kafka_connections", "too many Kafka connections (at most 4,096)", -EAGAIN,
                        POOL_SIZES(KAFKA_CONNECTIONS_MAX)},
	.overflow_max = KAFKA_OVERFLOW_MAX,
	.connection_size = sizeof(struct connection),
	.ops = &channel_ops,
	.wake = listener_wake,
	.accepted = on_accepted,
	.refused = on_refused,
};

static void destroy(struct connection *connection)
{
	CHAIN_LEAVE(connection, next, place);
	turn_cancel(&connection->draining);
	if (connection->incoming != NULL)
		request_destroy(connection->incoming);
	service_share_finish(&connection->requests);
	service_share_finish(&connection->answers);
	free(connection->unread.data);
	resize_unread(connection, (struct buffer){0});
	free(connection);
}

static void check_times(struct connection *connection, uint64_t now_ms)
{
	const struct kafka *kafka = connection->kafka;
	const bool idle = connection->first == NULL;
	if (connection->evicted)
		conn_close(connection, OBSERVE_CROWDED, SERVICE_EVICTED);
	else if (connection->incoming != NULL && !is_blocked(connection) &&
	         now_ms > connection->used_ms + KAFKA_ARRIVAL_MS)
		conn_close(connection, OBSERVE_LATE, "timed out waiting for the rest of a request (after 60 seconds)");
	else if (listener_stopping(kafka) ? (idle && channel_backlog(connection->channel) == 0) ||
	                                            now_ms > kafka->acceptor.stop_ms + ACCEPTOR_DRAIN_MS
	                                  : idle && now_ms > connection->used_ms + KAFKA_IDLE_MS)
		drop_channel(connection);
}

void conn_tick_all(struct kafka *kafka)
{
	acceptor_tick(&kafka->acceptor);
	service_budget_look(kafka->service, SERVICE_REQUESTS, listener_now(kafka));
	service_budget_look(kafka->service, SERVICE_ANSWERS, listener_now(kafka));
	for (struct connection *connection = kafka->connections, *next; connection != NULL; connection = next) {
		next = connection->next;
		if (connection->channel == NULL || is_blocked(connection) || request_is_due(connection))
			conn_soon(connection);
		if (connection->channel != NULL)
			check_times(connection, listener_now(kafka));
		gather_look_ahead(connection);
		assert_at_rest(connection);
		if (connection->channel == NULL && connection->first == NULL && connection->ahead == NULL &&
		    (!has_more(connection) || listener_stopping(kafka)))
			destroy(connection);
	}
}
