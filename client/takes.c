/* takes: all takes from one reader share one Work call. When that breaks, the next one, at any server, repeats what each of them
 * still needs: a record, the record that it has in hand, or the answer to its acknowledgement. */
#include "client/private.h"

#include "base/chain/chain.h"
#include "proto/log.pb-c.h"

#include <errno.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>

#define SILENCE_MS 1500u /* servers ping every second; a later move would outlast the lease */
#define SETTLED_MS 500u  /* a call that lasted so long was let in */
#define IDLE_MS 5000u    /* after which a call without takes is ended */
#define CLOSE_MS 1000u
#define EVENT(name) LOG__V1__WORK_RESPONSE__EVENT__##name
#define ACTION(name) LOG__V1__WORK_REQUEST__ACTION_##name

/* A take, which outlives its end while its acknowledgement is unanswered. */
struct job {
	uint64_t token; /* first: the key */
	uint64_t offset;
	uint32_t attempt; /* 0: it has no record yet */
	struct queue *queue;
	struct job *next, **place;
	struct service_take *take; /* NULL once it is ended */
	uint64_t deadline_ms;      /* UINT64_MAX: none */
	int doom;                  /* the status that it is about to end with, or 0 */
	bool confirming;
	bool sent;     /* its acknowledgement was, in the present call; */
	bool doubtful; /* or in an earlier one */
	bool working;  /* that was said while there was no call */
};

struct queue {
	struct exchange exchange; /* first */
	struct queue *next, **place;
	uint32_t reader;
	struct service_log log;
	struct job *jobs, *walk; /* walk: the next one of a loop that calls back */
	void *tree;              /* the jobs for tsearch, by token */
	bool named;              /* the call has had its first message */
	bool relays;             /* its takes are relayed */
	bool silent;             /* the server was at the last tick; it may be this process that has stood still */
	uint64_t asked;          /* the serial of the last server */
	unsigned refusals;       /* by servers that are too old or have a damaged record, since the last answer */
	uint64_t again_ms, wait_ms, used_ms;
};

/* ---- Jobs ---- */

static int compare(const void *left, const void *right)
{
	const uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;
	return (a > b) - (a < b);
}

static struct job *find(struct queue *queue, uint64_t token)
{
	struct job *const *found = tfind(&token, &queue->tree, compare);
	return found != NULL ? *found : NULL;
}

static void destroy(struct job *job)
{
	struct queue *queue = job->queue;
	if (job->take != NULL)
		job->take->inner = NULL;
	if (queue->walk == job)
		queue->walk = job->next;
	tdelete(job, &queue->tree, compare);
	CHAIN_LEAVE(job, next, place);
	queue->exchange.client->takes.count--;
	queue->used_ms = client_now(queue->exchange.client);
	free(job);
}

static void finish(struct job *job, int status)
{
	struct service_take *take = job->take;
	if (status != 0 && job->doubtful)
		status = -ETIMEDOUT;
	destroy(job);
	if (take == NULL)
		return;
	take->state = SERVICE_TAKE_OVER;
	take->status = status;
	take->cb(take, take->arg);
}

/* Ends the jobs that have a doom. Their callbacks may end others, and begin new ones. */
static void finish_doomed(struct queue *queue)
{
	for (struct job *job = queue->jobs; job != NULL; job = queue->walk) {
		queue->walk = job->next;
		if (job->doom != 0)
			finish(job, job->doom);
	}
}

/* Without an action it asks for a record. */
static void say(struct job *job, Log__V1__WorkRequest__ActionCase action)
{
	struct queue *queue = job->queue;
	Log__V1__WorkRequest request = LOG__V1__WORK_REQUEST__INIT;
	Log__V1__Receipt receipt = LOG__V1__RECEIPT__INIT;
	unsigned char body[FRAMING_HEAD_SIZE + 96 + CLIENT_LOG_SIZE];
	if (queue->exchange.server == NULL)
		return;
	if (!queue->named) {
		request.log = queue->log.name;
		request.reader_id = queue->reader;
		request.refusals = request.encoded = queue->named = true;
		request.relays = queue->relays;
	}
	if (action == ACTION(_NOT_SET)) {
		request.take = 1;
		request.token = job->token;
		request.at_once = job->take->at_once;
	} else {
		receipt.token = job->token;
		receipt.offset = job->offset;
		receipt.attempt = job->attempt;
		request.action_case = action;
		request.ok = &receipt; /* all actions share one pointer */
	}
	request.pid = job->take != NULL ? job->take->worker.pid : 0;
	job->sent = job->confirming;
	job->working = false;
	const size_t size = log__v1__work_request__pack(&request, body + FRAMING_HEAD_SIZE);
	framing_head((uint32_t)size, body);
	exchange_send(&queue->exchange, body, FRAMING_HEAD_SIZE + size);
}

static void introduce(struct job *job)
{
	say(job, job->confirming     ? ACTION(OK)
	         : job->attempt == 0 ? ACTION(_NOT_SET)
	         : job->working      ? ACTION(WORKING)
	                             : ACTION(RESUME));
}

/* ---- Answers ---- */

static void give(struct job *job)
{
	struct service_take *take = job->take;
	job->deadline_ms = UINT64_MAX;
	take->offset = job->offset;
	take->attempt = job->attempt;
	take->state = SERVICE_TAKE_IN_HAND;
	view_learn(job->queue->exchange.client, job->queue->log.id, job->offset);
	take->cb(take, take->arg);
}

static int status_of(const Log__V1__WorkResponse *response)
{
	const int refusal = service_error_named(response->error, strlen(response->error))->code;
	switch (response->event) {
	case EVENT(ACKNOWLEDGED):
		return 0;
	case EVENT(LOST):
		return -ECANCELED;
	case EVENT(UNKNOWN):
		return -ETIMEDOUT;
	case EVENT(EMPTY):
		return -ENODATA;
	default:
		return refusal != 0 ? refusal : -EPROTO;
	}
}

static void take_answer(struct job *job, const Log__V1__WorkResponse *response)
{
	const Log__V1__Receipt *receipt = response->receipt;
	const bool waits = job->take != NULL && job->take->state == SERVICE_TAKE_WAITING;
	if (response->event == EVENT(RESUMED)) {
		if (waits && job->attempt != 0)
			give(job);
	} else if (response->event == EVENT(ACKNOWLEDGED) && !job->confirming) {
		finish(job, -EPROTO);
	} else if (response->event != EVENT(RECORD)) {
		if (response->event == EVENT(REFUSED))
			client_say(job->queue->exchange.client, job->queue->exchange.server,
			           status_of(response) != -EPROTO ? service_error(status_of(response))->message
			                                          : "it refuses a take for an unknown reason");
		finish(job, status_of(response));
	} else if (response->record == NULL || response->record->offset != receipt->offset || receipt->attempt == 0) {
		finish(job, -EPROTO);
	} else if (waits && job->attempt == 0) {
		job->offset = receipt->offset;
		job->attempt = receipt->attempt;
		give(job);
	}
}

static void abandon(struct queue *queue)
{
	exchange_cancel(&queue->exchange);
	for (struct job *job = queue->jobs; job != NULL; job = job->next) {
		job->doubtful |= job->sent;
		job->sent = false;
	}
	client_soon(queue->exchange.client);
}

static void fail(struct queue *queue, int status, bool in_hand_too)
{
	for (struct job *job = queue->jobs; job != NULL; job = job->next)
		job->doom = in_hand_too || job->attempt == 0 ? status : 0;
	finish_doomed(queue);
}

static void message(struct exchange *exchange, const void *data, size_t size)
{
	struct queue *queue = (struct queue *)exchange;
	struct takes *takes = &exchange->client->takes;
	Log__V1__WorkResponse *response = log__v1__work_response__unpack(NULL, size, data);
	takes->arrival = response;
	takes->arrival_log = queue->log.id;
	if (response == NULL || response->receipt == NULL) {
		client_say(exchange->client, exchange->server, "it sends what is no WorkResponse");
		abandon(queue);
		fail(queue, -EPROTO, true);
	} else {
		struct job *job = find(queue, response->receipt->token);
		if (response->event != EVENT(RESUMED))
			queue->wait_ms = queue->refusals = 0;
		if (job != NULL)
			take_answer(job, response);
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
	const bool settled = client_now(client) >= exchange->begun_ms + SETTLED_MS;
	if (error != 0)
		client_say(client, roster_find(client, queue->asked),
		           too_old ? "it runs a version of clog that has no work queues: upgrade it"
		           : outcome->message[0] != '\0' ? outcome->message
		                                         : strerror(-error));
	abandon(queue);
	if (settled)
		queue->wait_ms = 0;
	queue->again_ms = client_now(client) +
	                  client_wait(client, &queue->wait_ms, CLIENT_AGAIN_MIN_MS, CLIENT_AGAIN_MAX_MS);
	if (error == -EIDRM)
		known_remove(&client->readers, queue->reader);
	if (too_old || error == -EIO) {
		if (++queue->refusals >= client->roster.count)
			fail(queue, error, too_old);
	} else if (error == -EACCES && settled) {
		return; /* its token may have expired, and the file has a new one */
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
	for (struct job *job = queue->jobs; job != NULL; job = job->next)
		introduce(job);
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
		}
	}
}

static void destroy_queue(struct queue *queue)
{
	exchange_cancel(&queue->exchange);
	exchange_finish(&queue->exchange);
	CHAIN_LEAVE(queue, next, place);
	queue->exchange.client->takes.queue_count--;
	free(queue);
}

/* A member that is cut off from the leader would lose the records, and any other is slower than the leader. */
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
		for (struct job *job = queue->jobs; job != NULL; job = job->next) {
			confirming |= job->confirming;
			if (now_ms < job->deadline_ms)
				continue;
			job->doom = job->sent ? -ETIMEDOUT : -EHOSTUNREACH;
			if (!job->confirming)
				say(job, job->attempt == 0 ? ACTION(UNSEEN) : ACTION(LEAVE));
		}
		finish_doomed(queue);
		next = queue->next;
		if (queue->jobs != NULL)
			move(queue, now_ms, confirming);
		else if (now_ms >= queue->used_ms + (client->takes.queue_count > CLIENT_QUEUES_MAX / 2 ? CLIENT_TICK_MS
		                                                                                       : IDLE_MS))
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
		for (struct job *job = queue->jobs; job != NULL; job = job->next)
			job->doom = job->confirming && !late ? 0 : job->sent ? -ETIMEDOUT : -ESHUTDOWN;
		finish_doomed(queue);
		exchange_send(&queue->exchange, NULL, 0);
		next = queue->next;
		if (queue->jobs == NULL && (late || !exchange_active(&queue->exchange)))
			destroy_queue(queue);
	}
	return takes->queues == NULL;
}

/* ---- The service ---- */

static int find_queue(struct client *client, const struct service_reader *reader, struct queue **found)
{
	struct takes *takes = &client->takes;
	for (*found = takes->queues; *found != NULL; *found = (*found)->next)
		if ((*found)->reader == reader->id)
			return 0;
	if (takes->queue_count == CLIENT_QUEUES_MAX)
		return -EAGAIN;
	struct queue *queue = *found = malloc(sizeof *queue);
	if (queue == NULL)
		return -ENOMEM;
	*queue = (struct queue){.exchange.client = client, .reader = reader->id};
	service_log(&client->service, reader->log, &queue->log);
	CHAIN_JOIN(takes->queues, queue, next, place);
	takes->queue_count++;
	return 0;
}

int takes_take(struct service *service, struct service_take *take)
{
	struct client *client = client_of(service);
	const struct service_reader *reader = known_reader(service, take->reader);
	struct queue *queue;
	if (client_refusal(client) != 0)
		return client_refusal(client);
	if (reader == NULL)
		return -EIDRM;
	const int rc = client->takes.count < CLIENT_TAKES_MAX ? find_queue(client, reader, &queue) : -EAGAIN;
	if (rc != 0)
		return rc;
	if (find(queue, take->token) != NULL)
		return -EINVAL;
	struct job *job = malloc(sizeof *job);
	if (job == NULL)
		return -ENOMEM;
	*job = (struct job){
		.token = take->token, .offset = take->offset, .attempt = take->attempt, .queue = queue, .take = take};
	job->deadline_ms = take->at_once || take->attempt != 0 ? client_now(client) + client->deadline_ms : UINT64_MAX;
	if (tsearch(job, &queue->tree, compare) == NULL) {
		free(job);
		return -ENOMEM;
	}
	CHAIN_JOIN(queue->jobs, job, next, place);
	client->takes.count++;
	take->inner = job;
	queue->relays = take->relayed;
	introduce(job);
	if (queue->exchange.server == NULL)
		client_soon(client);
	return 0;
}

void takes_ok(struct service *service, struct service_take *take)
{
	struct job *job = take->inner;
	job->confirming = true;
	job->deadline_ms = client_now(client_of(service)) + client_of(service)->deadline_ms;
	say(job, ACTION(OK));
}

void takes_working(struct service *service, struct service_take *take)
{
	struct job *job = take->inner;
	job->working = true;
	say(job, ACTION(WORKING));
}

/* Without a call nobody hears of it, and the record's lease runs out. */
void takes_end(struct service *service, struct service_take *take, int how)
{
	struct job *job = take->inner;
	if (job == NULL)
		return;
	job->take = take->inner = NULL;
	if (job->confirming)
		return;
	say(job, job->attempt == 0 || how == SERVICE_TAKE_UNSEEN ? ACTION(UNSEEN)
	         : how == SERVICE_TAKE_STAY                      ? ACTION(LEAVE)
	                                                         : ACTION(FAILED));
	destroy(job);
}
