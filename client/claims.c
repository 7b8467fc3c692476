/* claims: a client's holds on readers. Each has at most one HoldReader call under way, which renews it and carries all
 * acknowledgements since the last one. Any server takes that call, so failover needs nothing more.
 *
 * The end of each call sets a claim's state, whether or not its hold is released:
 *
 *     RENEWING <==========> RETRYING (the last call reached no server)
 *         +------> ENDED <-----+     (a server has refused the hold, or confirmed its release) */
#include "client/private.h"

#include "base/chain/chain.h"
#include "base/search/search.h"
#include "base/state/state.h"
#include "proto/clog.pb-c.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define RENEW_MS 300u
/* How long a hold is valid after its renewal was sent. The leader waits at least this long to reassign the reader. */
#define VALID_MS 1000u
#define CLOSE_MS 1000u
#define ANSWER_SIZE_MAX (128u << 10) /* bytes, with 4,096 ranges of handled records */
#define HANDLED_MAX (2 * SERVICE_RANGES_SIZE_MAX) /* range bounds of a reader; each is stored in 1 byte or more */

enum claim_state { CLAIM_RENEWING, CLAIM_RETRYING, CLAIM_ENDED };

/* The client's state of a hold on a reader. It outlives the hold until a server has learned of the release. */
struct claim {
	struct task task; /* first, so that a task can be cast to its claim */
	struct claim *next, **place;
	struct pool_charge charge;
	struct service_hold *hold; /* NULL once the caller has released the hold */
	Clog__V1__HoldRequest request;
	struct service_log log;
	uint64_t *handled; /* start and end offsets of the ranges that workers have acknowledged, as in HoldResponse */
	size_t handled_count;
	uint64_t sent_ms, sent_progress, valid_ms;
	uint64_t sent_end;    /* the log's next_offset when the last renewal was sent */
	uint64_t awaited;     /* the caller waits until the reader's committed offset reaches this */
	uint64_t given_up_ms; /* after the release: when to stop trying to tell a server */
	enum claim_state state;
	unsigned char body[FRAMING_HEAD_SIZE + 112 + CLIENT_LOG_SIZE];
};

static void done(struct task *task, int status);

static void move(struct claim *claim, enum claim_state next)
{
	static const uint32_t moves[CLAIM_ENDED + 1] = {
		[CLAIM_RENEWING] = STATE(CLAIM_RENEWING) | STATE(CLAIM_RETRYING) | STATE(CLAIM_ENDED),
		[CLAIM_RETRYING] = STATE(CLAIM_RENEWING) | STATE(CLAIM_RETRYING) | STATE(CLAIM_ENDED)};
	STATE_MOVE(moves, claim->state, next);
	assert(claim->task.place == NULL && (claim->hold == NULL || !claim->request.release));
}

static void prepare(struct task *task)
{
	struct claim *claim = (struct claim *)task;
	struct service_log log;
	if (service_log(&task->exchange.client->service, claim->log.id, &log) == 0)
		claim->sent_end = log.next_offset;
	claim->request.release = claim->hold == NULL;
	claim->request.lazy = claim->hold != NULL && claim->hold->offset >= claim->awaited;
	const size_t size = clog__v1__hold_request__pack(&claim->request, claim->body + FRAMING_HEAD_SIZE);
	framing_head((uint32_t)size, claim->body);
	task->body = claim->body;
	task->body_size = FRAMING_HEAD_SIZE + size;
	claim->sent_ms = client_now(task->exchange.client);
	claim->sent_progress = claim->request.progress;
}

static void ask(struct client *client, struct claim *claim)
{
	static const struct task_kind kind = {.exchange = {.path = "/clog.v1.Clog/HoldReader",
	                                                   .older = SERVICE_FEATURE_LOGS,
	                                                   .answer_size_max = ANSWER_SIZE_MAX,
	                                                   .ended = task_ended},
	                                      .leader = true,
	                                      .reads = true,
	                                      .prepare = prepare,
	                                      .done = done};
	if (claim->task.place != NULL || claim->state == CLAIM_ENDED)
		return;
	claim->task.deadline_ms = client_now(client) + VALID_MS;
	task_begin(&claim->task, client, &kind);
	claim->task.error = claim->state == CLAIM_RETRYING ? -EHOSTUNREACH : 0; /* so that another server is asked */
}

static void destroy(struct client *client, struct claim *claim)
{
	task_cancel(&claim->task);
	exchange_finish(&claim->task.exchange);
	CHAIN_LEAVE(claim, next, place);
	pool_release(&claim->charge);
	free(claim->handled);
	free(claim);
}

static void suspend(struct service_hold *hold, int status)
{
	hold->status = status;
	hold->held = false;
	hold->cb(hold, hold->arg);
}

/* Adds the response's page of acknowledged ranges to the claim. -EPROTO if it does not fit after the earlier pages. */
static int add_handled(struct claim *claim, const Clog__V1__HoldResponse *response)
{
	const size_t before = claim->handled_count, count = before + response->n_handled;
	if (count > HANDLED_MAX || (count == before && response->handled_next != 0) ||
	    (count > before && before > 0 && response->handled[0] <= claim->handled[before - 1]))
		return -EPROTO;
	if (count > before) {
		uint64_t *const handled = reallocarray(claim->handled, count, sizeof *handled);
		if (handled == NULL)
			return -ENOMEM;
		memcpy(handled + before, response->handled, response->n_handled * sizeof *handled);
		claim->handled = handled;
		claim->handled_count = count;
	}
	claim->request.handled_from = response->handled_next;
	return 0;
}

static void take(struct client *client, struct claim *claim, const Clog__V1__HoldResponse *response)
{
	struct service_hold *hold = claim->hold;
	const struct service_hold before = *hold;
	claim->valid_ms = claim->sent_ms + VALID_MS;
	/* Grant numbers only grow, so a lower one comes from a lagging member and is ignored. */
	hold->held = response->held && response->grant >= hold->grant && client_now(client) < claim->valid_ms;
	hold->paused = response->paused;
	hold->delay_ns = response->delay_ns;
	hold->waiting = response->waiting;
	if (hold->checks) {
		hold->for_takes = response->for_takes;
		hold->checked_end = claim->sent_end;
	}
	const bool is_new = hold->held && response->grant != hold->grant;
	if (is_new) {
		hold->grant = claim->request.grant = response->grant;
		hold->offset = claim->request.acknowledged = claim->awaited = claim->handled_count = 0;
	}
	const bool has_page = is_new || (hold->held && claim->request.handled_from != 0);
	const int rc = has_page ? add_handled(claim, response) : 0;
	if (rc != 0) {
		move(claim, CLAIM_ENDED);
		suspend(hold, rc);
		return;
	}
	/* The hold counts as held only after the last page of acknowledged ranges has arrived. */
	hold->held = hold->held && claim->request.handled_from == 0;
	if (response->grant == hold->grant && response->offset > hold->offset)
		hold->offset = response->offset;
	if ((hold->held ? claim->request.acknowledged > hold->offset : has_page) ||
	    claim->request.progress != claim->sent_progress)
		ask(client, claim);
	if (hold->held != before.held || hold->grant != before.grant || hold->offset != before.offset ||
	    hold->paused != before.paused || hold->for_takes != before.for_takes ||
	    hold->checked_end != before.checked_end)
		hold->cb(hold, hold->arg);
}

static bool is_well_formed(const Clog__V1__HoldResponse *response)
{
	for (size_t i = 1; i < response->n_handled; i++)
		if (response->handled[i] <= response->handled[i - 1])
			return false;
	return response->n_handled % 2 == 0;
}

static void done(struct task *task, int status)
{
	struct claim *claim = (struct claim *)task;
	struct client *client = task->exchange.client;
	Clog__V1__HoldResponse *response = NULL;
	if (status == 0)
		response = task_unpack(task, &clog__v1__hold_response__descriptor);
	const bool answered = response != NULL && is_well_formed(response);
	const bool renewed = answered && !claim->request.release;
	move(claim, status == -EHOSTUNREACH ? CLAIM_RETRYING : renewed ? CLAIM_RENEWING : CLAIM_ENDED);
	if (status == -EIDRM)
		known_remove(&client->readers, claim->request.reader_id);
	if (claim->hold == NULL || claim->state == CLAIM_RETRYING)
		ask(client, claim);
	else if (!answered)
		suspend(claim->hold, status != 0 ? status : -EPROTO);
	else
		take(client, claim, response);
	clog__v1__hold_response__free_unpacked(response, NULL);
	client_soon(client);
}

int claims_hold(struct service *service, struct service_hold *hold)
{
	struct client *client = client_of(service);
	struct claims *claims = &client->claims;
	const struct service_reader *reader = known_reader(service, hold->reader);
	if (client_refusal(client) != 0)
		return client_refusal(client);
	if (reader == NULL)
		return -EIDRM;
	if (!pool_allows(&claims->pool, &hold->user, 1))
		return pool_refuse(&claims->pool, &hold->user);
	struct claim *claim = malloc(sizeof *claim);
	if (claim == NULL)
		return -ENOMEM;
	*claim = (struct claim){.hold = hold, .request = CLOG__V1__HOLD_REQUEST__INIT};
	service_log(service, reader->log, &claim->log);
	claim->request.log = claim->log.name;
	claim->request.reader_id = hold->reader;
	claim->request.token = hold->token;
	claim->request.pid = hold->worker.pid;
	claim->request.saves = hold->saves;
	claim->request.pauses = claim->request.pages = true;
	CHAIN_JOIN(claims->first, claim, next, place);
	hold->state = claim;
	pool_force(&claims->pool, &hold->user, &claim->charge, 1);
	ask(client, claim);
	return 0;
}

void claims_acknowledge(struct service *service, struct service_hold *hold, uint64_t offset)
{
	struct claim *claim = hold->state;
	struct service_log log;
	if (claim == NULL || service_log(service, claim->log.id, &log) != 0)
		return;
	offset = offset < log.next_offset ? offset : log.next_offset;
	if (offset <= claim->request.acknowledged)
		return;
	claim->request.acknowledged = offset;
	ask(client_of(service), claim);
}

void claims_commit(struct service *service, struct service_hold *hold)
{
	struct claim *claim = hold->state;
	if (claim != NULL)
		claim->awaited = claim->request.acknowledged;
}

void claims_check(struct service *service, struct service_hold *hold)
{
	const struct claim *claim = hold->state;
	hold->held = claim != NULL && client_now(client_of(service)) < claim->valid_ms;
}

void claims_busy(struct service *service, struct service_hold *hold, bool busy)
{
	struct claim *claim = hold->state;
	if (claim == NULL)
		return;
	claim->request.busy = busy;
	claim->request.progress++;
	ask(client_of(service), claim);
}

uint64_t claims_unhandled(struct service *service, const struct service_hold *hold, uint64_t offset, uint64_t *end)
{
	const struct claim *claim = hold->state;
	const size_t count = claim != NULL ? claim->handled_count : 0;
	size_t bound = SEARCH_FIRST(i, 0, count, claim->handled[i] > offset);
	if (bound < count && bound % 2 == 1)
		offset = claim->handled[bound++];
	*end = bound < count ? claim->handled[bound] : UINT64_MAX;
	return offset;
}

void claims_release(struct service *service, struct service_hold *hold, bool stay)
{
	struct client *client = client_of(service);
	struct claim *claim = hold->state;
	if (claim == NULL)
		return;
	claim->hold = hold->state = NULL;
	claim->request.stay = stay;
	claim->given_up_ms = client_now(client) + client->deadline_ms;
	ask(client, claim);
}

void claims_tick(struct client *client, uint64_t now_ms)
{
	for (struct claim *claim = client->claims.first, *next; claim != NULL; claim = next) {
		next = claim->next;
		if (claim->hold != NULL && claim->hold->held && now_ms + CLIENT_TICK_MS >= claim->valid_ms)
			suspend(claim->hold, 0);
		if (claim->hold == NULL && (claim->state == CLAIM_ENDED || now_ms >= claim->given_up_ms))
			destroy(client, claim);
		else if (now_ms >= claim->sent_ms + RENEW_MS)
			ask(client, claim);
	}
}

bool claims_close(struct client *client)
{
	struct claims *claims = &client->claims;
	if (claims->close_ms == 0)
		claims->close_ms = client_now(client) + CLOSE_MS;
	for (struct claim *claim = claims->first, *next; claim != NULL; claim = next) {
		struct service_hold *hold = claim->hold;
		next = claim->next;
		if (hold != NULL)
			claims_release(&client->service, hold, false);
		if (hold != NULL && hold->status == 0)
			suspend(hold, -ESHUTDOWN);
		if (claim->state == CLAIM_ENDED || client_now(client) >= claims->close_ms)
			destroy(client, claim);
	}
	return claims->first == NULL;
}
