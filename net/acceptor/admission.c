#include "net/acceptor/admission.h"

#include "base/pool/ceiling.h"

#include <errno.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <uv.h>

#define FILES_PER_OVERFLOW 16U /* the overflow of a listener takes at most one in this many open files */
#define OVERFLOW_PARTS 32U     /* and this part of the memory */
/* The bytes of a connection that the ceiling must have room for, and those of its socket in the kernel. */
#define CONNECTION_SIZE (16U << 10)
#define TLS_CONNECTION_SIZE (48U << 10)
#define SOCKET_SIZE (4U << 10)
#define SHED_SIZE (3U << 20) /* the bytes below the ceiling's margin that a crowd must leave to others */

/* The sockets of all listeners. The limit follows the number of connections that needed no spare descriptor, because
 * the log's files come and go. So only the connections on spare descriptors are above it. */
static struct pool sockets = {.rule = {"open_files", "too many open files; raise clogd's limit (ulimit -n)", -EAGAIN, 0,
                                       ACCEPTOR_SPARE_RESERVE, ACCEPTOR_SPARE_OWNERS}};
/* The connections on spare descriptors that are not admitted yet, oldest first. One more is there only to displace. */
static struct acceptor_client *newcomers[ACCEPTOR_SPARE_NEWCOMERS + 1];
static unsigned newcomer_count;

void admission_init(struct acceptor *acceptor)
{
	struct rlimit files = {.rlim_cur = RLIM_INFINITY};
	(void)getrlimit(RLIMIT_NOFILE, &files);
	acceptor->pool.rule = acceptor->protocol->connections;
	acceptor->pool.rule.bytes = acceptor->options.tls != NULL ? TLS_CONNECTION_SIZE : CONNECTION_SIZE;
	acceptor->pool.rule.unseen = SOCKET_SIZE;
	const size_t bytes = acceptor->pool.rule.bytes;
	const size_t affordable = ceiling_part(acceptor->protocol->overflow_max * bytes, OVERFLOW_PARTS) / bytes + 1;
	acceptor->overflow_max = (unsigned)MIN(MIN(acceptor->protocol->overflow_max, affordable),
	                                       files.rlim_cur / FILES_PER_OVERFLOW + 1);
	TAILQ_INIT(&acceptor->overflow);
}

/* ---- Counting ---- */

/* The user that a connection counts for until its first request. That request may bring a token, so connections that
 * have not made it must not use up the share of the owner, nor that of health probes from the same host. */
static struct pool_user presumed_user(const struct acceptor_client *client)
{
	struct pool_user user = auth_pool_user(client->acceptor->options.auth, &client->principal, client->address);
	user.use = user.owner || client->principal.kind == AUTH_NOBODY;
	return user;
}

static void leave_overflow(struct acceptor_client *client)
{
	if (!acceptor_is_overflow(client))
		return;
	TAILQ_REMOVE(&client->acceptor->overflow, client, overflow);
	client->acceptor->overflow_count--;
	unsigned kept = 0;
	for (unsigned i = 0; i < newcomer_count; i++)
		if (newcomers[i] != client)
			newcomers[kept++] = newcomers[i];
	newcomer_count = kept;
}

/* Counts the connection for client->user, in place of any earlier user. */
static void count(struct acceptor_client *client, enum acceptor_standing standing)
{
	leave_overflow(client);
	client->standing = standing;
	pool_release(&client->charge);
	pool_release(&client->socket);
	pool_force(&client->acceptor->pool, &client->user, &client->charge, 1);
	pool_force(&sockets, &client->user, &client->socket, 1);
}

static bool is_below_limit(const struct acceptor_client *client)
{
	const struct pool *const pool = &client->acceptor->pool;
	return !client->spare && pool->total < pool->rule.limit &&
	       pool->rule.bytes <= ceiling_room(pool->total * pool->rule.bytes);
}

/* The pool that has no room for a connection in the overflow, or NULL. */
static const struct pool *find_obstacle(const struct acceptor_client *client)
{
	if (client->spare && !pool_allows(&sockets, &client->user, 1))
		return &sockets;
	return pool_allows(&client->acceptor->pool, &client->user, 1) ? NULL : &client->acceptor->pool;
}

/* ---- Refusing ---- */

static enum observe_refusal report(const struct acceptor_client *client, const struct pool *pool)
{
	(void)pool_refuse(pool, &client->user);
	if (pool != &sockets)
		return OBSERVE_CROWDED;
	channels_count_refusal(client->acceptor->channels);
	return OBSERVE_FILES;
}

static void turn_away(struct acceptor_client *client, const struct pool *pool)
{
	char reason[POOL_REASON_SIZE];
	if (pool->total < pool->rule.limit) /* then the ceiling is the cause, and the refusal gets its name */
		(void)pool_has_memory(pool, &client->user, pool->rule.limit);
	const enum observe_refusal refusal = report(client, pool);
	acceptor_refuse(client, refusal, pool_reason(&client->user, pool->rule.error, false, reason));
}

/* The connection to close when the overflow is full. acceptor.h has the rule. */
static struct acceptor_client *choose_displaced(const struct acceptor *acceptor)
{
	struct acceptor_client *const oldest = TAILQ_FIRST(&acceptor->overflow);
	for (struct acceptor_client *client = oldest, *next; (next = TAILQ_NEXT(client, overflow)) != NULL;
	     client = next)
		if (client->user.id == next->user.id)
			return client;
	return oldest;
}

/* The same rule for the spare descriptors, by listener: a flood at one displaces only its own connections. */
static struct acceptor_client *choose_newcomer(void)
{
	for (unsigned i = 0; i + 1 < newcomer_count; i++)
		if (newcomers[i]->acceptor == newcomers[i + 1]->acceptor)
			return newcomers[i];
	return newcomers[0];
}

bool admission_is_late(const struct acceptor_client *client, uint64_t limit_ms)
{
	return uv_now(client->acceptor->loop) >= client->since_ms + channel_waited_ms(client->channel) + limit_ms;
}

/* The stranger to close when the listener is full, or NULL. acceptor.h has the rule. */
static struct acceptor_client *choose_stranger(const struct acceptor *acceptor)
{
	struct acceptor_client *chosen = NULL;
	bool repeats = false;
	for (struct acceptor_client *client = TAILQ_FIRST(&acceptor->strangers), *next; client != NULL && !repeats;
	     client = next) {
		next = TAILQ_NEXT(client, stranger);
		if (client->standing != ACCEPTOR_PRESUMED || channel_is_waiting(client->channel))
			continue;
		repeats = next != NULL && next->user.id == client->user.id;
		chosen = chosen == NULL || repeats ? client : chosen;
	}
	return chosen != NULL && admission_is_late(chosen, ACCEPTOR_SILENT_MS) ? chosen : NULL;
}

/* ---- A connection's life ---- */

bool admission_is_paused(const struct acceptor *acceptor)
{
	return acceptor->protocol->admitted != NULL && acceptor->overflow_count >= acceptor->overflow_max &&
	       uv_now(acceptor->loop) < acceptor->moved_ms + ACCEPTOR_QUEUE_MS;
}

bool admission_has_room(const struct acceptor *acceptor)
{
	return acceptor->overflow_count < acceptor->overflow_max && newcomer_count < ACCEPTOR_SPARE_NEWCOMERS;
}

void admission_start(struct acceptor_client *client, const struct channel *channel)
{
	struct acceptor *const acceptor = client->acceptor;
	client->user = presumed_user(client);
	client->spare = channel_is_spare(channel);
	sockets.rule.limit += !client->spare;
	struct acceptor_client *const stranger = is_below_limit(client) ? NULL : choose_stranger(acceptor);
	/* It is counted first, or the stranger's place would go to the overflow, which the same flood has filled. */
	const bool fits = is_below_limit(client) || (stranger != NULL && !client->spare);
	if (fits)
		count(client, ACCEPTOR_PRESUMED);
	if (stranger != NULL)
		acceptor_refuse(stranger, OBSERVE_CROWDED, "too many connections; closing one that has not logged in");
	if (fits)
		return;
	if (acceptor->overflow_count++ == 0)
		acceptor->moved_ms = client->since_ms;
	client->standing = ACCEPTOR_UNKNOWN;
	TAILQ_INSERT_TAIL(&acceptor->overflow, client, overflow);
	if (client->spare) {
		newcomers[newcomer_count++] = client;
		if (newcomer_count > ACCEPTOR_SPARE_NEWCOMERS)
			turn_away(choose_newcomer(), &sockets);
	} else {
		pool_force(&sockets, &client->user, &client->socket, 1);
	}
	if (acceptor->overflow_count > acceptor->overflow_max) {
		struct acceptor_client *const displaced = choose_displaced(acceptor);
		turn_away(displaced, displaced->spare ? &sockets : &acceptor->pool);
	}
}

const char *admission_shed(void *connection)
{
	static char reason[POOL_REASON_SIZE];
	const struct acceptor_client *const client = connection;
	if (ceiling_left() > SHED_SIZE || pool_held(&client->acceptor->pool, &client->user) <= ACCEPTOR_SPARED)
		return NULL;
	observe_refused_connection(client->acceptor->protocol->label, OBSERVE_CROWDED);
	return pool_reason(&client->user, pool_refuse_memory(&client->user, -EAGAIN), false, reason);
}

bool admission_identify(struct acceptor_client *client)
{
	if (client->standing == ACCEPTOR_ADMITTED || client->standing == ACCEPTOR_QUEUED)
		return true;
	client->user = presumed_user(client);
	if (client->standing == ACCEPTOR_PRESUMED) {
		count(client, ACCEPTOR_PRESUMED);
		return true;
	}
	/* A gRPC library tries the next member only if this one closes the connection before it greets. */
	const bool at_once = client->principal.kind == AUTH_CERTIFICATE && client->acceptor->protocol->admitted == NULL;
	const struct pool *const obstacle = at_once ? find_obstacle(client) : NULL;
	if (obstacle != NULL)
		turn_away(client, obstacle);
	return obstacle == NULL;
}

int acceptor_claim(struct acceptor_client *client, const struct pool_user *user)
{
	if (client->standing == ACCEPTOR_ADMITTED)
		return 0;
	client->user = *user;
	const struct pool *const obstacle = acceptor_is_overflow(client) ? find_obstacle(client) : NULL;
	if (obstacle == NULL) {
		count(client, ACCEPTOR_ADMITTED);
		return 0;
	}
	if (client->spare || client->acceptor->protocol->admitted == NULL) {
		observe_refused_connection(client->acceptor->protocol->label, report(client, obstacle));
		return obstacle->rule.error;
	}
	pool_note(obstacle, user);
	client->standing = ACCEPTOR_QUEUED;
	return ACCEPTOR_WAIT;
}

/* Admits the oldest connection of the overflow that fits now. False if none does. */
static bool admit_next(struct acceptor *acceptor)
{
	struct acceptor_client *client = TAILQ_FIRST(&acceptor->overflow);
	while (client != NULL &&
	       !(client->standing == ACCEPTOR_QUEUED ? find_obstacle(client) == NULL : is_below_limit(client)))
		client = TAILQ_NEXT(client, overflow);
	if (client == NULL)
		return false;
	const bool queued = client->standing == ACCEPTOR_QUEUED;
	if (client == TAILQ_FIRST(&acceptor->overflow))
		acceptor->moved_ms = client->since_ms;
	count(client, queued ? ACCEPTOR_ADMITTED : ACCEPTOR_PRESUMED);
	if (queued)
		acceptor->protocol->admitted(client);
	return true;
}

void admission_stop(struct acceptor_client *client)
{
	const bool counted = !acceptor_is_overflow(client);
	leave_overflow(client);
	pool_release(&client->charge);
	pool_release(&client->socket);
	sockets.rule.limit -= !client->spare;
	if (counted)
		admit_next(client->acceptor);
}

void admission_tick(struct acceptor *acceptor)
{
	while (admit_next(acceptor))
		;
	for (struct acceptor_client *client = TAILQ_FIRST(&acceptor->overflow), *next; client != NULL; client = next) {
		next = TAILQ_NEXT(client, overflow);
		if (client->standing == ACCEPTOR_UNKNOWN && admission_is_late(client, ACCEPTOR_STRANGER_MS))
			turn_away(client, client->spare ? &sockets : &acceptor->pool);
	}
}
