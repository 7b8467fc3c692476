/* takes: all takes from one reader share one Work call. When that breaks, the next call, at any server, asks again for
 * whatever each take needs: a record, resuming its record, or the confirmation of the worker's answer. */
#include "client/takes_queue.h"

#include "base/chain/chain.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define SILENCE_MS 1500u /* leave a server after this silence: it pings every second, and the lease is short */
#define ACCEPTED_MS 500u /* a call that has lasted this long is repeated without a growing pause */
#define IDLE_MS 5000u    /* a Work call that has had no takes for this long is closed; sooner if there are many */
#define CLOSE_MS 1000u

/* ---- Answers ---- */

static void abandon(struct queue *queue)
{
	exchange_cancel(&queue->exchange);
	for (struct job *job = queue->jobs; job != NULL; job = job->next) {
		job->doubtful |= job->sent;
		job->sent = false;
		job->moved = true;
	}
	client_soon(queue->exchange.client);
}

static void fail(struct queue *queue, int status, bool in_hand_too)
{
	for (struct job *job = queue->jobs; job != NULL; job = job->next)
		job->doom = in_hand_too || job->attempt == 0 ? status : 0;
	takes_jobs_finish_doomed(queue);
}

static void message(struct exchange *exchange, const void *data, size_t size)
{
	struct queue *queue = (struct queue *)exchange;
	struct takes *takes = &exchange->client->takes;
	Log__V1__WorkResponse *response = log__v1__work_response__unpack(NULL, size, data);
	takes->arrival = response;
	takes->arrival_log = queue->log.id;
	if (response == NULL || response->receipt == NULL) {
		client_say(exchange->client, exchange->server, "the server sent a malformed WorkResponse");
		abandon(queue);
		fail(queue, -EPROTO, true);
	} else {
		if (response->event != EVENT(RESUMED))
			queue->wait_ms = queue->refusals = 0;
		takes_jobs_hear(queue, response);
		if (queue->words == WORDS_OK)
			client_soon(exchange->client);
	}
	takes_read_end(takes->arrival);
	takes->arrival = NULL;
}

static void ended(struct exchange *exchange)
{
	struct queue *queue = (struct queue *)exchange;
	struct client *client = exchange->client;
	const struct outcome *outcome = &exchange->outcome;
	const bool too_old = outcome->status == OUTCOME_UNIMPLEMENTED;
	const int error = too_old ? -EPROTONOSUPPORT : outcome_error(outcome);
	const bool accepted = client_now(client) >= exchange->begun_ms + ACCEPTED_MS;
	if (too_old)
		outcome_blame_age(&exchange->outcome, SERVICE_FEATURE_QUEUES);
	if (error != 0)
		exchange_say(exchange, queue->asked);
	abandon(queue);
	if (accepted)
		queue->wait_ms = 0;
	queue->again_ms = client_now(client) +
	                  client_wait(client, &queue->wait_ms, CLIENT_AGAIN_MIN_MS, CLIENT_AGAIN_MAX_MS);
	if (error == -EIDRM)
		known_remove(&client->readers, queue->reader);
	if (too_old || error == -EIO) {
		if (++queue->refusals >= client->roster.count)
			fail(queue, error, too_old);
	} else if (error != 0 && !outcome->broken && !task_may_pass(error)) {
		fail(queue, error, true);
	}
}

bool takes_read(struct client *client, struct service_read *read, void **memory)
{
	const Log__V1__WorkResponse *response = client->takes.arrival;
	const Log__V1__Record *record = response != NULL ? response->record : NULL;
	if (record == NULL || read->kind != SERVICE_RECORD || read->log != client->takes.arrival_log ||
	    read->offset != record->offset)
		return false;
	read->status = 0;
	read->data = record->value.data;
	read->record = (struct service_record){.offset = record->offset,
	                                       .entry = response->entry,
	                                       .term = record->term,
	                                       .time_ns = record->time_ns,
	                                       .size = (uint32_t)record->value.len,
	                                       .crc32c = record->crc32c};
	const ProtobufCBinaryData attributes = response->encoded_attributes;
	service_record_show(&read->record, (struct service_bytes){attributes.data, (uint32_t)attributes.len}, true);
	read->data_size = read->record.size;
	*memory = client->takes.arrival;
	client->takes.arrival = NULL;
	return true;
}

void takes_read_end(void *memory)
{
	log__v1__work_response__free_unpacked(memory, NULL);
}

/* ---- Calls ---- */

static void start(struct queue *queue)
{
	static const struct exchange_kind kind = {.path = "/log.v1.Log/Work",
	                                          .sends = true,
	                                          .answer_size_max = CLIENT_ANSWER_SIZE_MAX,
	                                          .message = message,
	                                          .ended = ended};
	struct client *client = queue->exchange.client;
	struct server *server = queue->refusals > 0 ? roster_next(client, queue->asked)
	                                            : roster_pick(client, true, queue->wait_ms > 0 ? queue->asked : 0);
	if (server == NULL || exchange_start(&queue->exchange, &kind, server, NULL, 0, 0) != 0)
		return;
	queue->asked = server->serial;
	queue->named = false;
	queue->words = WORDS_NOT_KNOWN;
	for (struct job *job = queue->jobs; job != NULL; job = job->next)
		takes_jobs_introduce(job);
}

void takes_turn(struct client *client)
{
	for (struct queue *queue = client->takes.queues; queue != NULL; queue = queue->next) {
		if (client->binding.replaced) {
			exchange_cancel(&queue->exchange);
			fail(queue, -EREMCHG, true);
		} else if (queue->jobs != NULL && !exchange_active(&queue->exchange) &&
		           client_now(client) >= queue->again_ms) {
			start(queue);
		} else {
			takes_jobs_finish_unconfirmed(queue);
		}
	}
}

static void destroy_queue(struct queue *queue)
{
	exchange_cancel(&queue->exchange);
	exchange_finish(&queue->exchange);
	CHAIN_LEAVE(queue, next, place);
	pool_release(&queue->charge);
	free(queue);
}

/* Moves the call away from a silent server, which would lose the jobs, or from a follower to the faster leader. */
static void move(struct queue *queue, uint64_t now_ms, bool confirming)
{
	struct client *client = queue->exchange.client;
	const struct server *server = queue->exchange.server;
	const bool was_silent = queue->silent;
	queue->silent = server != NULL && now_ms >= server->heard_ms + SILENCE_MS;
	if (server == NULL || now_ms < queue->exchange.begun_ms + SILENCE_MS)
		return;
	if (was_silent && queue->silent && roster_pick(client, true, server->serial) != server)
		queue->wait_ms = CLIENT_AGAIN_MIN_MS;
	else if (!confirming && server->member != client->view.state.leader && roster_leads(client))
		queue->wait_ms = 0;
	else
		return;
	abandon(queue);
}

void takes_tick(struct client *client, uint64_t now_ms)
{
	for (struct queue *queue = client->takes.queues, *next; queue != NULL; queue = next) {
		bool confirming = false;
		queue->exchange.is_owed = false;
		for (struct job *job = queue->jobs; job != NULL; job = job->next) {
			confirming |= job->confirming;
			queue->exchange.is_owed |= job->sent;
			if (now_ms < job->deadline_ms)
				continue;
			job->doom = job->sent ? -ETIMEDOUT : -EHOSTUNREACH;
			if (!job->confirming)
				takes_jobs_say(job, job->attempt == 0 ? ACTION(UNSEEN) : ACTION(LEAVE));
		}
		takes_jobs_finish_doomed(queue);
		next = queue->next;
		const bool crowded = client->takes.queue_pool.total > CLIENT_QUEUES_MAX / 2;
		if (queue->jobs != NULL)
			move(queue, now_ms, confirming);
		else if (now_ms >= queue->used_ms + (crowded ? CLIENT_TICK_MS : IDLE_MS))
			destroy_queue(queue);
	}
}

bool takes_close(struct client *client)
{
	struct takes *takes = &client->takes;
	if (takes->close_ms == 0)
		takes->close_ms = client_now(client) + CLOSE_MS;
	const bool late = client_now(client) >= takes->close_ms;
	for (struct queue *queue = takes->queues, *next; queue != NULL; queue = next) {
		takes_jobs_finish_unconfirmed(queue);
		for (struct job *job = queue->jobs; job != NULL; job = job->next)
			job->doom = job->confirming && !late ? 0 : job->sent ? -ETIMEDOUT : -ESHUTDOWN;
		takes_jobs_finish_doomed(queue);
		exchange_send(&queue->exchange, NULL, 0);
		next = queue->next;
		if (queue->jobs == NULL && (late || !exchange_active(&queue->exchange)))
			destroy_queue(queue);
	}
	return takes->queues == NULL;
}

/* ---- The service ---- */

static int find_queue(struct client *client, const struct service_reader *reader, const struct pool_user *user,
                      struct queue **found)
{
	struct takes *takes = &client->takes;
	for (*found = takes->queues; *found != NULL; *found = (*found)->next)
		if ((*found)->reader == reader->id)
			return 0;
	if (!pool_allows(&takes->queue_pool, user, 1))
		return pool_refuse(&takes->queue_pool, user);
	struct queue *queue = *found = malloc(sizeof *queue);
	if (queue == NULL)
		return -ENOMEM;
	*queue = (struct queue){.exchange.client = client, .reader = reader->id};
	service_log(&client->service, reader->log, &queue->log);
	CHAIN_JOIN(takes->queues, queue, next, place);
	pool_force(&takes->queue_pool, user, &queue->charge, 1);
	return 0;
}

static int begin(struct service *service, struct service_take *take)
{
	struct client *client = client_of(service);
	const struct service_reader *reader = known_reader(service, take->reader);
	struct queue *queue;
	if (client_refusal(client) != 0)
		return client_refusal(client);
	if (reader == NULL)
		return -EIDRM;
	if (!pool_allows(&client->takes.pool, &take->user, 1))
		return pool_refuse(&client->takes.pool, &take->user);
	const int rc = find_queue(client, reader, &take->user, &queue);
	if (rc != 0)
		return rc;
	queue->relays = take->relayed;
	return takes_jobs_create(queue, take);
}

static void ask(struct job *job, bool waits)
{
	struct queue *queue = job->queue;
	struct client *client = queue->exchange.client;
	job->deadline_ms = waits ? UINT64_MAX : client_now(client) + client->deadline_ms;
	takes_jobs_introduce(job);
	if (queue->exchange.server == NULL || queue->words == WORDS_OK)
		client_soon(client);
}

int takes_take(struct service *service, struct service_take *take)
{
	const int rc = begin(service, take);
	if (rc == 0)
		ask(take->inner, !take->at_once && take->attempt == 0);
	return rc;
}

int takes_answer(struct service *service, struct service_take *take, const struct service_word *word)
{
	const int rc = take->inner == NULL ? begin(service, take) : 0; /* a late `ok` */
	struct job *job = take->inner;
	if (rc != 0)
		return rc;
	job->confirming = true;
	job->word = *word;
	ask(job, false);
	return 0;
}

void takes_working(struct service *service, struct service_take *take)
{
	struct job *job = take->inner;
	job->working = true;
	takes_jobs_say(job, ACTION(WORKING));
}

/* Ends a take. If no gRPC call is open, no server learns of that, and the record's lease just runs out. */
void takes_end(struct service *service, struct service_take *take, int how)
{
	struct job *job = take->inner;
	if (job == NULL)
		return;
	job->take = take->inner = NULL;
	if (job->confirming)
		return;
	takes_jobs_say(job, job->attempt == 0 || how == SERVICE_TAKE_UNSEEN ? ACTION(UNSEEN)
	                    : how == SERVICE_TAKE_STAY                      ? ACTION(LEAVE)
	                                                                    : ACTION(FAILED));
	takes_jobs_destroy(job);
}
