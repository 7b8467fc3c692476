#include "client/private.h"

#include "proto/clog.pb-c.h"

#include <errno.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/queue.h>

#define ACTION(name) CLOG__V1__LOCK_REQUEST__ACTION__##name
#define EVENT(name) CLOG__V1__LOCK_RESPONSE__EVENT__##name

#define USUAL_LEASE_MS 5000U /* the lease to assume until a server has reported one */
#define CHECKS 12U           /* how often the client asks for the remaining lease, per lease period */
#define RECONNECT_MS 100U    /* the longest pause between attempts, while a held lock has no call */
#define SILENCE_MS 5000U     /* after this much silence, a server drops a call and lets its locks' lease run out */
#define CLOSE_MS 1000U
#define ANSWER_SIZE_MAX 1024U

/* Reports here that the server's pool has refused a lock. The server counts all users of this client as one. */
static const struct pool_rule server_rule = {"server_locks", "too many locks at the server (at most 4,096)",
                                             -EOVERFLOW};

/* The client's record of a lock. After an unlock it lives on until the leader must have received that. */
struct wish {
	uint64_t token; /* first, because the search tree compares by it */
	TAILQ_ENTRY(wish) link;
	struct service_lock *lock; /* NULL once the caller has unlocked */
	uint64_t number;           /* the serial number of its last request; 0: no server can have the lock */
	uint64_t deadline_ms;      /* when the lock counts as lost or given up, or the unlock is forgotten */
	uint64_t safe_ms;          /* until when the leader cannot give the lock to others; 0: it was never held */
	uint64_t grant, since_ns;  /* as a server last reported them */
	bool granted;              /* the current gRPC call has reported the lock as held */
	struct pool_charge charge; /* until the caller unlocks */
	enum service_lock_mode mode;
	uint32_t log, key_size;
	uint8_t key[];
};
TAILQ_HEAD(wishes, wish);

/* A client's locks, and the one streaming gRPC call that carries them. It lives from the first lock until the close. */
struct locker {
	struct exchange exchange;     /* first, so that an exchange can be cast to its locker */
	struct wishes locks, unlocks; /* oldest first */
	size_t lock_count, unlock_count;
	struct pool pool;
	void *tree;             /* the locks for tsearch, by token */
	struct wish *walk;      /* the next lock in EACH_LOCK, kept valid when callbacks remove locks */
	uint64_t requests;      /* how many requests were sent */
	uint64_t asked;         /* the serial number of the server that the last call went to */
	uint64_t left, left_ms; /* the serial number of the last server that was left as unusable, and when */
	uint64_t checked_ms;    /* when the call last asked for the lease */
	uint64_t echo_ms;       /* the latest request time that the server has echoed in this call */
	uint64_t safe_ms;       /* until when the leader cannot give this call's locks to others */
	uint64_t lease_ms;      /* the longest lease that a server has reported; 0: none yet */
	uint64_t again_ms, wait_ms, close_ms;
};

static int compare(const void *left, const void *right)
{
	const uint64_t *a = left, *b = right;
	return (*a > *b) - (*a < *b);
}

static uint64_t whole_lease_ms(const struct locker *locker)
{
	return locker->lease_ms != 0 ? locker->lease_ms : USUAL_LEASE_MS;
}

/* ---- Requests ---- */

static void send_request(struct locker *locker, Clog__V1__LockRequest *request)
{
	unsigned char body[FRAMING_HEAD_SIZE + CLIENT_LOG_SIZE + SERVICE_LOCK_KEY_MAX + SERVICE_MACHINE_SIZE + 100];
	request->clock = client_now(locker->exchange.client);
	const size_t size = clog__v1__lock_request__pack(request, body + FRAMING_HEAD_SIZE);
	framing_head((uint32_t)size, body);
	exchange_send(&locker->exchange, body, FRAMING_HEAD_SIZE + size);
}

/* Sends a request with this action for the lock, if a gRPC call is open and the lock's log still exists. */
static void say(struct locker *locker, struct wish *wish, Clog__V1__LockRequest__Action action)
{
	Clog__V1__LockRequest request = CLOG__V1__LOCK_REQUEST__INIT;
	struct service_log log;
	if (locker->exchange.server == NULL || service_log(&locker->exchange.client->service, wish->log, &log) != 0)
		return;
	request.action = action;
	request.token = wish->token;
	request.log = log.name;
	request.log_id = log.id;
	request.key = (ProtobufCBinaryData){wish->key_size, wish->key};
	request.mode = (Clog__V1__LockMode)wish->mode;
	request.grant = wish->grant;
	request.since_ns = wish->since_ns;
	if (wish->lock != NULL) {
		request.wait = wish->lock->waits || wish->grant != 0;
		request.pid = wish->lock->holder.pid;
		request.machine = (ProtobufCBinaryData){strnlen(wish->lock->machine, SERVICE_MACHINE_SIZE - 1),
		                                        (uint8_t *)wish->lock->machine};
	}
	wish->number = ++locker->requests;
	send_request(locker, &request);
}

/* ---- Wishes ---- */

/* Drops the oldest pending unlocks: those sent before request `number`, expired at now_ms, or over the limit. */
static void forget_unlocks(struct locker *locker, uint64_t number, uint64_t now_ms)
{
	for (struct wish *wish = TAILQ_FIRST(&locker->unlocks), *next; wish != NULL; wish = next) {
		next = TAILQ_NEXT(wish, link);
		if (wish->number >= number && wish->deadline_ms > now_ms &&
		    locker->unlock_count <= POOL_CAPACITY(SERVICE_LOCKS_MAX))
			return;
		TAILQ_REMOVE(&locker->unlocks, wish, link);
		locker->unlock_count--;
		free(wish);
	}
}

/* Returns `wish` and saves its successor in locker->walk, so that a loop survives callbacks that remove locks. */
static struct wish *walk_from(struct locker *locker, struct wish *wish)
{
	locker->walk = wish != NULL ? TAILQ_NEXT(wish, link) : NULL;
	return wish;
}
#define EACH_LOCK(locker, wish)                                                                                        \
	for (struct wish * (wish) = walk_from(locker, TAILQ_FIRST(&(locker)->locks)); (wish) != NULL;                  \
	     (wish) = walk_from(locker, (locker)->walk))

/* Tells the caller that the lock is over. A server that has it keeps it until the unlock, in case work goes on. */
static void finish(struct service_lock *lock, int status)
{
	if (lock->state == SERVICE_LOCK_OVER)
		return;
	if (status == -EBUSY || status == -EPROTONOSUPPORT)
		((struct wish *)lock->inner)->number = 0;
	const bool has_cause = status == -EACCES || status == -EIDRM || status == -ESHUTDOWN || status == -ECANCELED;
	lock->status = lock->grant != 0 && !has_cause ? -ENOLCK : status;
	lock->state = SERVICE_LOCK_OVER;
	lock->cb(lock, lock->arg);
}

static void finish_all(struct locker *locker, int status)
{
	size_t count = locker->lock_count; /* callbacks may go on adding locks */
	EACH_LOCK(locker, wish) {
		if (count-- == 0)
			break;
		finish(wish->lock, status);
	}
	forget_unlocks(locker, UINT64_MAX, UINT64_MAX);
}

/* Whether the call has said that the lock is held, and its lease still lasts beyond the next tick. */
static bool is_safe(const struct locker *locker, const struct wish *wish)
{
	return wish->granted && client_now(locker->exchange.client) + CLIENT_TICK_MS < locker->safe_ms;
}

/* Extends a lock's deadline and tells the caller of a new grant, unless the server's last report may be outdated. */
static void confirm(struct locker *locker, struct wish *wish)
{
	struct service_lock *lock = wish->lock;
	const bool held = lock->state == SERVICE_LOCK_HELD;
	if (lock->state != SERVICE_LOCK_OVER && is_safe(locker, wish)) {
		wish->safe_ms = MAX(wish->safe_ms, locker->safe_ms);
		wish->deadline_ms = wish->safe_ms - CLIENT_TICK_MS;
	} else if (!held) {
		return;
	}
	if (held && lock->grant == wish->grant)
		return;
	lock->state = SERVICE_LOCK_HELD;
	lock->grant = wish->grant;
	lock->since_ns = wish->since_ns;
	lock->cb(lock, lock->arg);
}

/* ---- Answers ---- */

/* Marks the lock as not granted by the current call, so it has to be requested again. */
static void doubt(struct wish *wish)
{
	wish->granted = false;
	if (wish->lock->grant == 0) /* the caller never had it, so it cannot lose it */
		wish->grant = 0;
}

static void abandon(struct locker *locker)
{
	struct wish *wish;
	exchange_cancel(&locker->exchange);
	TAILQ_FOREACH(wish, &locker->locks, link)
		doubt(wish);
	client_soon(locker->exchange.client);
}

static void hear(struct locker *locker, const Clog__V1__LockResponse *response)
{
	struct wish *const *found = tfind(&response->token, &locker->tree, compare);
	struct wish *wish = found != NULL ? *found : NULL;
	const int status = refusal_of_named(response->error, strlen(response->error))->code;
	if (status == -EACCES && !denial_stands(&locker->exchange, "lacks the right 'produce' or 'consume' for a lock"))
		return;
	locker->echo_ms = MIN(response->clock, client_now(locker->exchange.client));
	locker->safe_ms = locker->echo_ms + response->lease_ms;
	locker->lease_ms = MAX(locker->lease_ms, response->lease_ms);
	locker->wait_ms = 0;
	if (wish != NULL && response->event == EVENT(HELD)) {
		forget_unlocks(locker, wish->number, 0);
		wish->granted = true;
		wish->grant = response->grant;
		wish->since_ns = response->since_ns;
		wish->lock->log_end = response->log_end;
		table_learn(&locker->exchange.client->table, wish->log, MAX(response->log_end, 1) - 1, 0);
		confirm(locker, wish);
	} else if (wish != NULL && response->event == EVENT(ENDED)) {
		const bool resuming = !wish->granted && wish->grant != 0;
		if (status == -EOVERFLOW && wish->lock->state != SERVICE_LOCK_OVER)
			pool_refuse_fixed(&server_rule, &wish->lock->user);
		if (status != -ENOLCK || resuming || wish->lock->state == SERVICE_LOCK_OVER) {
			finish(wish->lock, status != 0 ? status : -EPROTO);
			return;
		}
		/* The leader may still have it: a former server may have read an old request, and taken it over. */
		doubt(wish);
		say(locker, wish, ACTION(LOCK));
	}
}

static void message(struct exchange *exchange, const void *data, size_t size)
{
	struct locker *locker = (struct locker *)exchange;
	Clog__V1__LockResponse *response = clog__v1__lock_response__unpack(NULL, size, data);
	if (response != NULL && (response->event != EVENT(HELD) || response->grant != 0)) {
		hear(locker, response);
	} else {
		client_say(exchange->client, exchange->server, "the server sent a malformed LockResponse");
		abandon(locker);
		finish_all(locker, -EPROTO);
	}
	clog__v1__lock_response__free_unpacked(response, NULL);
}

static void ended(struct exchange *exchange)
{
	struct locker *locker = (struct locker *)exchange;
	struct client *client = exchange->client;
	const struct outcome *outcome = &exchange->outcome;
	/* A server without locks keeps the whole cluster below their level, unless it is an outdated member. */
	const bool too_old = outcome->status == OUTCOME_UNIMPLEMENTED;
	const int error = !too_old                                          ? outcome_error(outcome)
	                  : client->view.state.level >= SERVICE_LOCKS_LEVEL ? -EHOSTUNREACH
	                                                                    : -EPROTONOSUPPORT;
	if (too_old)
		outcome_blame_age(&exchange->outcome, SERVICE_FEATURE_LOCKS);
	if (error != 0)
		exchange_say(exchange, locker->asked);
	abandon(locker);
	locker->again_ms = client_now(client) +
	                   client_wait(client, &locker->wait_ms, CLIENT_AGAIN_MIN_MS, RECONNECT_MS);
	if (error == 0 && exchange->sent_all)
		forget_unlocks(locker, UINT64_MAX, UINT64_MAX);
	else if (error != 0 && !outcome->broken && !task_may_pass(error))
		finish_all(locker, error);
}

/* ---- The call ---- */

/* Whether a gRPC call is needed: some lock is not over, or some unlock is pending. */
static bool is_needed(const struct locker *locker)
{
	const struct wish *wish;
	TAILQ_FOREACH(wish, &locker->locks, link)
		if (wish->lock->state != SERVICE_LOCK_OVER)
			return true;
	return locker->unlock_count > 0;
}

static void start(struct locker *locker)
{
	static const struct exchange_kind kind = {.path = "/clog.v1.Clog/Lock",
	                                          .sends = true,
	                                          .answer_size_max = ANSWER_SIZE_MAX,
	                                          .message = message,
	                                          .ended = ended};
	struct client *client = locker->exchange.client;
	struct wish *wish;
	struct server *server = roster_pick(client, true, locker->wait_ms > 0 ? locker->asked : 0);
	if (server == NULL || exchange_start(&locker->exchange, &kind, server, NULL, 0, 0) != 0)
		return;
	locker->asked = server->serial;
	locker->checked_ms = locker->echo_ms = client_now(client);
	locker->safe_ms = 0;
	TAILQ_FOREACH(wish, &locker->unlocks, link)
		say(locker, wish, ACTION(UNLOCK));
	TAILQ_FOREACH(wish, &locker->locks, link)
		if (wish->lock->state != SERVICE_LOCK_OVER)
			say(locker, wish, ACTION(LOCK));
}

void locker_turn(struct client *client)
{
	struct locker *locker = client->locker;
	if (locker != NULL && client->binding.replaced) {
		exchange_cancel(&locker->exchange);
		finish_all(locker, -EREMCHG);
	} else if (locker != NULL && !exchange_active(&locker->exchange) && client_now(client) >= locker->again_ms &&
	           is_needed(locker)) {
		start(locker);
	}
}

/* Moves the call to another server if needed: from one that is silent or cut off from the leader while half of the
 * lease is left, and from any follower to the leader, which is faster. */
static void move(struct locker *locker, uint64_t now_ms, bool holds)
{
	struct client *client = locker->exchange.client;
	const struct server *server = locker->exchange.server;
	const uint64_t lease_ms = whole_lease_ms(locker);
	if (now_ms < locker->exchange.begun_ms + lease_ms / 4)
		return;
	const bool fails = holds ? now_ms + lease_ms / 2 >= locker->safe_ms : now_ms >= locker->echo_ms + lease_ms;
	if (!fails && (server->member == client->view.state.leader || !roster_leads(client)))
		return;
	const struct server *other = roster_pick(client, true, server->serial);
	if (other == NULL || other == server ||
	    (!fails && other->serial == locker->left && other->heard_ms <= locker->left_ms))
		return;
	if (fails) {
		locker->left = server->serial;
		locker->left_ms = now_ms;
	}
	locker->wait_ms = CLIENT_AGAIN_MIN_MS;
	abandon(locker);
}

void locker_tick(struct client *client, uint64_t now_ms)
{
	struct locker *locker = client->locker;
	struct service_log log;
	bool holds = false;
	if (locker == NULL)
		return;
	log.id = SERVICE_DEFAULT_LOG;
	EACH_LOCK(locker, wish) {
		holds = holds || (wish->grant != 0 && wish->lock->state != SERVICE_LOCK_OVER);
		if (wish->log != log.id && service_log(&client->service, wish->log, &log) != 0)
			finish(wish->lock, -EIDRM);
		else if (now_ms >= wish->deadline_ms && !is_safe(locker, wish))
			finish(wish->lock, -EHOSTUNREACH);
		else
			confirm(locker, wish);
	}
	forget_unlocks(locker, 0, now_ms);
	if (!locker_is_busy(client) && exchange_active(&locker->exchange))
		abandon(locker);
	if (locker->exchange.server != NULL && now_ms >= locker->checked_ms + whole_lease_ms(locker) / CHECKS) {
		Clog__V1__LockRequest request = CLOG__V1__LOCK_REQUEST__INIT;
		request.action = ACTION(CHECK);
		locker->checked_ms = now_ms;
		send_request(locker, &request);
	}
	if (locker->exchange.server != NULL)
		move(locker, now_ms, holds);
	else if (holds)
		roster_hasten(client, now_ms + RECONNECT_MS);
}

bool locker_is_busy(const struct client *client)
{
	return client->locker != NULL && client->locker->lock_count + client->locker->unlock_count > 0;
}

bool locker_close(struct client *client)
{
	struct locker *locker = client->locker;
	if (locker == NULL)
		return true;
	if (locker->close_ms == 0)
		locker->close_ms = client_now(client) + CLOSE_MS;
	EACH_LOCK(locker, wish) {
		struct service_lock *lock = wish->lock;
		locker_unlock(&client->service, lock, false);
		finish(lock, -ESHUTDOWN);
	}
	exchange_send(&locker->exchange, NULL, 0);
	if (locker->unlock_count > 0 && client_now(client) < locker->close_ms)
		return false;
	forget_unlocks(locker, UINT64_MAX, UINT64_MAX);
	exchange_cancel(&locker->exchange);
	exchange_finish(&locker->exchange);
	free(locker);
	client->locker = NULL;
	return true;
}

/* ---- The service ---- */

static int create_locker(struct client *client)
{
	struct locker *locker = client->locker = calloc(1, sizeof *locker);
	if (locker == NULL)
		return -ENOMEM;
	locker->exchange.client = client;
	locker->pool.rule = service_locks_rule;
	TAILQ_INIT(&locker->locks);
	TAILQ_INIT(&locker->unlocks);
	return 0;
}

int locker_lock(struct service *service, struct service_lock *lock)
{
	struct client *client = client_of(service);
	struct service_log log;
	if (client_refusal(client) != 0)
		return client_refusal(client);
	if (service_log(service, lock->log, &log) != 0)
		return -EIDRM;
	if (client->locker == NULL && create_locker(client) != 0)
		return -ENOMEM;
	struct locker *locker = client->locker;
	if (!pool_allows(&locker->pool, &lock->user, 1))
		return pool_refuse(&locker->pool, &lock->user);
	struct wish *wish = malloc(sizeof *wish + lock->key.size);
	if (wish == NULL)
		return -ENOMEM;
	*wish = (struct wish){.token = lock->token,
	                      .lock = lock,
	                      .deadline_ms = lock->waits && lock->grant == 0 ? UINT64_MAX
	                                                                     : client_now(client) + client->deadline_ms,
	                      .grant = lock->grant,
	                      .since_ns = lock->since_ns,
	                      .mode = lock->mode,
	                      .log = lock->log,
	                      .key_size = lock->key.size};
	if (lock->key.size > 0)
		memcpy(wish->key, lock->key.data, lock->key.size);
	struct wish *const *found = tsearch(wish, &locker->tree, compare);
	if (found == NULL || *found != wish) {
		free(wish);
		return found == NULL ? -ENOMEM : -EINVAL;
	}
	TAILQ_INSERT_TAIL(&locker->locks, wish, link);
	locker->lock_count++;
	pool_force(&locker->pool, &lock->user, &wish->charge, 1);
	lock->inner = wish;
	if (lock->machine == NULL)
		lock->machine = service_machine();
	say(locker, wish, ACTION(LOCK));
	client_soon(client);
	return 0;
}

uint32_t locker_safe_ms(struct service *service, const struct service_lock *lock)
{
	const struct wish *wish = lock->inner;
	const uint64_t now_ms = client_now(client_of(service));
	const bool lasts = lock->state == SERVICE_LOCK_HELD || lock->status == -ECANCELED || lock->status == -EACCES;
	return wish != NULL && lasts && wish->safe_ms > now_ms ? (uint32_t)(wish->safe_ms - now_ms) : 0;
}

void locker_unlock(struct service *service, struct service_lock *lock, bool stay)
{
	struct client *client = client_of(service);
	struct locker *locker = client->locker;
	struct wish *wish = lock->inner;
	if (wish == NULL)
		return;
	if (locker->walk == wish)
		locker->walk = TAILQ_NEXT(wish, link);
	TAILQ_REMOVE(&locker->locks, wish, link);
	locker->lock_count--;
	pool_release(&wish->charge);
	tdelete(wish, &locker->tree, compare);
	wish->lock = lock->inner = NULL;
	stay = stay && lock->grant != 0;
	const bool known = wish->number != 0 || wish->grant != 0; /* a server may have it, even from a past process */
	if (known)
		say(locker, wish, stay ? ACTION(LEAVE) : ACTION(UNLOCK));
	if (!known || stay) {
		free(wish);
		return;
	}
	wish->deadline_ms = client_now(client) + SILENCE_MS + 2 * whole_lease_ms(locker);
	TAILQ_INSERT_TAIL(&locker->unlocks, wish, link);
	locker->unlock_count++;
	forget_unlocks(locker, 0, 0);
	client_soon(client);
}
