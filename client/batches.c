/* batches: appends. While batches are under way, appends gather in the next one of their log; there is no timer in it.
 *
 * Batches are sent in their order, each once the one before is on its way, so that what is appended one after the other is
 * so in the log, unless servers fail.
 *
 * In a *chain* (client_can_chain) that order always holds, because the leader appends no batch without the one before
 * it. Only a chain's first batch is answered, or waits for a new session. A later one that has failed may just have
 * come too early, so it is sent again under the same numbers once it is the first.
 *
 * An append with an id is a batch of its own, and is sent at once. */
#include "client/layout.h"

#include "proto/log.pb-c.h"
#include "service/readers/queue.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* One deadline is enough for appends that come within so long of each other. */
#define JOINED_MS 500u
/* After so many deadlines without an append, but at most so many default ones, the next append gets a new session. */
#define IDLE_DEADLINES 6u
/* What an append counts for in the queue besides its bytes: its records' headers. */
#define RECORD_OVERHEAD 8u

/* ---- Lists ---- */

static void push(struct batch ***last, struct batch *batch)
{
	batch->next = NULL;
	**last = batch;
	*last = &batch->next;
}

static struct batch *take_waiting(struct batches *batches, struct batch **place)
{
	struct batch *batch = *place;
	*place = batch->next;
	if (*place == NULL)
		batches->waiting_last = place;
	if (batches->newest[batch->log % SERVICE_LOG_SLOTS] == batch)
		batches->newest[batch->log % SERVICE_LOG_SLOTS] = NULL;
	return batch;
}

static void leave_under_way(struct batches *batches, struct batch *batch)
{
	struct batch **place = &batches->under_way;
	while (*place != batch)
		place = &(*place)->next;
	*place = batch->next;
	if (batch->next == NULL)
		batches->under_way_last = place;
	batches->under_way_count -= !batch->has_id;
}

void batches_init(struct client *client)
{
	struct batches *batches = &client->batches;
	batches->waiting_last = &batches->waiting;
	batches->under_way_last = &batches->under_way;
}

static struct batch *create(const struct service_append *append, enum content content)
{
	struct batch *batch = calloc(1, sizeof *batch);
	if (batch == NULL)
		return NULL;
	batch->size = FRAMING_HEAD_SIZE;
	batch->content = content;
	batch->has_id = append->id != NULL;
	batch->by_key = append->by_key;
	memcpy(batch->locks, append->locks, sizeof batch->locks);
	batch->expected = append->expected;
	batch->patience = append->patience;
	batch->last = &batch->first;
	batch->task.deadline_ms = append->deadline;
	return batch;
}

static void conclude(struct client *client, struct batch *batch);
static void send_first(struct client *client);
static void launch(struct client *client, struct batch *batch);

/* Makes a batch the first of its chain, after the one before it has got this status. */
static void promote(struct client *client, struct batch *batch, int status)
{
	batch->before = NULL;
	batch->task.deadline_ms = service_deadline(batch->patience, client_now(client), client->deadline_ms);
	if (status != 0) {
		task_cancel(&batch->task);
		batch->status = service_unknown(status) ? -ETIMEDOUT : -ECANCELED;
		batch->was_chained = false;
	}
	if (status != 0 || batch->has_ended)
		conclude(client, batch);
}

/* Answers what is in it, and frees it. It is in no list. */
static void answer(struct client *client, struct batch *batch, int status, uint64_t first_offset)
{
	struct batches *batches = &client->batches;
	batch->status = status; /* so that the callbacks add nothing to a chain that has failed */
	service_backlog_remove(batch->first);
	for (struct service_append *append = batch->first, *next; append != NULL; append = next) {
		next = append->next;
		append->status = status;
		append->repeated = batch->repeated;
		append->first_offset = first_offset + append->place;
		append->cb(append, append->arg);
	}
	batches->answered_ms = client_now(client);
	exchange_finish(&batch->task.exchange);
	free(batch->body);
	if (batch->after != NULL)
		promote(client, batch->after, status);
	free(batch);
	client_soon(client);
}

/* ---- Gathering ---- */

static enum content content_of(const struct service_batch *records)
{
	if (records->attribute_sizes == NULL)
		return CONTENT_PLAIN;
	if (service_dues_of(records, 0).any)
		return CONTENT_DUE;
	return service_batch_has_keys(records) ? CONTENT_KEYED : CONTENT_ATTRIBUTED;
}

/* The batch that is open, unless it has enough or cannot take that much more; else NULL. */
static struct batch *find_open(struct client *client, const struct service_append *append, size_t size,
                               const struct service_batch *records)
{
	struct batch *batch = client->batches.newest[append->log % SERVICE_LOG_SLOTS];
	if (batch == NULL || batch->log != append->log || batch->patience != append->patience || append->id != NULL)
		return NULL;
	if (append->expected != SERVICE_ANYWHERE || batch->expected != SERVICE_ANYWHERE)
		return NULL;
	if (layout_is_fenced(append->locks) || layout_is_fenced(batch->locks) || batch->content == CONTENT_DUE)
		return NULL;
	if (batch->count + records->count > CLIENT_BATCH_COUNT || batch->content != content_of(records))
		return NULL;
	if (batch->size >= CLIENT_BATCH_SIZE || batch->size + size + LAYOUT_NUMBERS_SIZE > CLIENT_MESSAGE_SIZE_MAX)
		return NULL;
	if (append->deadline > batch->task.deadline_ms + JOINED_MS)
		return NULL;
	return batch;
}

/* Adds up the bytes of fields, and those that they take in a message. */
static void measure(const uint32_t *sizes, uint32_t count, size_t *size, size_t *message_size)
{
	for (uint32_t i = 0; sizes != NULL && i < count; i++) {
		*size += sizes[i];
		*message_size += 2 + framing_varint_size(sizes[i]) + sizes[i];
	}
}

/* If a batch goes unanswered and the next leader does not know its session, its outcome is unknown. So a new batch
 * avoids a session that members may have forgotten: one that was long unused, or is older than the last election, since
 * the former leader has probably restarted. */
static void forget_stale_session(struct client *client)
{
	const struct batches *batches = &client->batches;
	const uint64_t idle_max_ms = (uint64_t)IDLE_DEADLINES * MIN(client->deadline_ms, CLIENT_DEADLINE_MS);
	const bool outlived_leader = batches->session_term != 0 && client->view.state.term > batches->session_term;
	if (batches->backlog.count.total == 0 &&
	    (client_now(client) - batches->answered_ms >= idle_max_ms || outlived_leader))
		client->numbers.session = 0;
}

static struct batch *last_under_way(const struct batches *batches)
{
	struct batch *last = batches->under_way;
	while (last != NULL && last->next != NULL)
		last = last->next;
	return last;
}

/* Queues a new batch; or chains it to the last one, and sends it. */
static void enter(struct client *client, struct batch *batch)
{
	if (batch->has_id) {
		launch(client, batch);
		return;
	}
	client->batches.newest[batch->log % SERVICE_LOG_SLOTS] = batch;
	push(&client->batches.waiting_last, batch);
	struct batch *before = batch->expected == SERVICE_AFTER_PREVIOUS ? last_under_way(&client->batches) : NULL;
	if (before == NULL)
		return;
	batch->expected = before->expected == SERVICE_ANYWHERE ? SERVICE_ANYWHERE : before->expected + before->count;
	batch->before = before;
	batch->was_chained = true;
	before->after = batch;
	send_first(client);
}

int batches_append(struct service *service, struct service_append *append, const struct service_batch *records)
{
	const uint32_t count = records->count;
	struct client *client = client_of(service);
	struct batches *batches = &client->batches;
	struct service_log log;
	const bool named = append->log != SERVICE_DEFAULT_LOG;
	size_t size = 0,
	       message_size = (named ? CLIENT_LOG_SIZE : 0) + (append->id != NULL ? LAYOUT_ID_SIZE(append->id) : 0);
	if (client_refusal(client) != 0)
		return client_refusal(client);
	if (append->session != 0 || append->producer.id != 0 ||
	    (append->expected == SERVICE_AFTER_PREVIOUS && !client_can_chain(client)))
		return -EINVAL;
	if (named && service_log(service, append->log, &log) != 0)
		return -EIDRM;
	measure(records->sizes, count, &size, &message_size);
	measure(records->attribute_sizes, count, &size, &message_size);
	if (count > CLIENT_BATCH_COUNT || message_size + LAYOUT_NUMBERS_SIZE > CLIENT_MESSAGE_SIZE_MAX)
		return -EMSGSIZE;
	const size_t counted = size + (size_t)count * RECORD_OVERHEAD;
	if (service_backlog_admit(&batches->backlog, append, counted) != 0)
		return -EAGAIN;
	append->deadline = service_deadline(append->patience, client_now(client), client->deadline_ms);
	if (append->id != NULL)
		append->deadline = MIN(append->deadline, client_now(client) + SERVICE_ID_DEADLINE_MS);
	forget_stale_session(client);
	struct batch *batch = find_open(client, append, message_size, records);
	const bool made = batch == NULL;
	if (made)
		batch = create(append, content_of(records));
	if (batch == NULL)
		return -ENOMEM;
	if (layout_reserve(batch, message_size) != 0) {
		if (made)
			free(batch);
		return -ENOMEM;
	}
	if (made && named)
		layout_add_log(batch, &log);
	if (batch->has_id)
		layout_add_id(batch, append->id);
	append->place = batch->count;
	append->count = count;
	append->next = NULL;
	layout_add_records(batch, records);
	*batch->last = append;
	batch->last = &append->next;
	service_backlog_add(&batches->backlog, append, counted);
	if (made)
		enter(client, batch);
	client_soon(client);
	return SERVICE_PENDING;
}

/* ---- Sending ---- */

static void done(struct task *task, int status);

#define KIND(method, feature)                                                                                          \
	{                                                                                                              \
		.exchange = {.path = "/log.v1.Log/" method,                                                            \
		             .older = (feature),                                                                       \
		             .answer_size_max = 1024,                                                                  \
		             .ended = task_ended},                                                                     \
		.leader = true, .ordered = true, .prepare = layout_prepare, .done = done                               \
	}

/* The oldest method that cannot mistake the batch. */
static const struct task_kind *kind_of(const struct batch *batch)
{
	static const struct task_kind kinds[] = {KIND("Produce", NULL),
	                                         KIND("ProduceTo", SERVICE_FEATURE_LOGS),
	                                         KIND("ProduceAttributed", "keys and headers"),
	                                         KIND("ProduceByKey", SERVICE_FEATURE_KEYS),
	                                         KIND("ProduceFenced", SERVICE_FEATURE_LOCKS),
	                                         KIND("ProduceFenced", "due times"),
	                                         KIND("ProduceOnce", "append ids")};
	if (batch->has_id)
		return &kinds[6];
	if (layout_is_fenced(batch->locks) || batch->content == CONTENT_DUE)
		return &kinds[layout_is_fenced(batch->locks) ? 4 : 5];
	return &kinds[batch->by_key ? 3 : batch->content != CONTENT_PLAIN ? 2 : batch->log != SERVICE_DEFAULT_LOG];
}

/* Gives it numbers under the session that there is. */
static void number(struct client *client, struct batch *batch)
{
	struct numbers *numbers = &client->numbers;
	if (client->batches.session_term == 0)
		client->batches.session_term = client->view.state.term;
	batch->session = numbers->session;
	batch->session_key = numbers->key;
	batch->sequence = numbers->next_sequence;
	batch->ordinal = numbers->next_ordinal++;
	numbers->next_sequence += batch->count;
}

/* The session keeps so many results: what is unanswered must not reach further back. */
static bool has_room(const struct client *client)
{
	const struct numbers *numbers = &client->numbers;
	for (const struct batch *batch = client->batches.under_way; batch != NULL; batch = batch->next)
		if (batch->session == numbers->session)
			return numbers->next_ordinal - batch->ordinal < SERVICE_SESSION_BATCHES;
	return true;
}

/* Appends to different logs cannot share a batch, so holding them back would gain nothing. */
static bool may_go(const struct batches *batches, const struct batch *next)
{
	if (batches->under_way_count < CLIENT_BATCHES_MAX)
		return true;
	for (const struct batch *batch = batches->under_way; batch != NULL; batch = batch->next)
		if (batch->log == next->log && !batch->has_id)
			return false;
	return next->size <= CLIENT_SMALL_SIZE;
}

bool client_can_chain(const struct client *client)
{
	const struct batches *batches = &client->batches;
	const struct batch *last = last_under_way(batches);
	if (last == NULL || batches->waiting != NULL || batches->under_way_count >= CLIENT_BATCHES_MAX ||
	    !client->view.chains || client->view.state.term == batches->old_term || !has_room(client))
		return false;
	/* After a failure the chain runs empty first, or each new batch would come too early, and be sent twice. */
	for (const struct batch *batch = last; batch != NULL; batch = batch->before)
		if (batch->status != 0 || batch->task.error != 0 || batch->session != client->numbers.session)
			return false;
	/* Keep no more in flight than the link carries in a second. On a slow link, more would delay other writers,
	 * and miss its deadline. */
	return last->after == NULL && last->sequence + last->count == client->numbers.next_sequence &&
	       batches->backlog.size.total + SERVICE_RECORD_SIZE_MAX <= batches->second_size;
}

static void launch(struct client *client, struct batch *batch)
{
	struct batches *batches = &client->batches;
	push(&batches->under_way_last, batch);
	batches->under_way_count += !batch->has_id;
	batch->sent_ms = client_now(client);
	batch->flight_size = batches->backlog.size.total;
	task_begin(&batch->task, client, kind_of(batch));
}

static void send_first(struct client *client)
{
	struct batches *batches = &client->batches;
	struct batch *batch = take_waiting(batches, &batches->waiting);
	number(client, batch);
	launch(client, batch);
}

void batches_turn(struct client *client)
{
	struct batches *batches = &client->batches;
	while (batches->waiting != NULL && may_go(batches, batches->waiting)) {
		if (client->numbers.session == 0) {
			numbers_open(client);
			return;
		}
		if (!has_room(client))
			return;
		send_first(client);
	}
}

static int read_offset(struct batch *batch)
{
	const struct task *task = &batch->task;
	Log__V1__ProduceResponse *response = task_unpack(task, &log__v1__produce_response__descriptor);
	/* They are appended, and nobody knows where. */
	if (response == NULL)
		return -ETIMEDOUT;
	batch->first_offset = response->offset;
	batch->repeated = response->repeated;
	table_learn(&task->exchange.client->table, batch->log, response->next_offset, response->stream_end);
	log__v1__produce_response__free_unpacked(response, NULL);
	return 0;
}

/* It was sent once, and is in no log: it waits for a new session, before those that were never sent. */
static void put_back(struct client *client, struct batch *batch)
{
	struct batches *batches = &client->batches;
	struct batch **place = &batches->waiting;
	while (*place != NULL && (*place)->session != 0 && (*place)->ordinal < batch->ordinal)
		place = &(*place)->next;
	batch->next = *place;
	*place = batch;
	if (batch->next == NULL)
		batches->waiting_last = &batch->next;
	client_soon(client);
}

/* Acts on the outcome of a batch that has none before it. */
static void conclude(struct client *client, struct batch *batch)
{
	struct batches *batches = &client->batches;
	struct task *task = &batch->task;
	const int status = batch->status;
	batch->has_ended = false;
	if (status != 0 && batch->was_chained && client_refusal(client) == 0 &&
	    client_now(client) < task->deadline_ms) {
		const bool doubtful = task->doubtful || service_unknown(status);
		if (task->error == -ENXIO)
			batches->old_term = client->view.state.term;
		batch->was_chained = false;
		task_begin(task, client, task->kind);
		task->doubtful = doubtful;
		return;
	}
	if (status == -EKEYEXPIRED && client->numbers.session == batch->session)
		client->numbers.session = 0;
	leave_under_way(batches, batch);
	if (status == -EKEYEXPIRED && !client->closing) {
		put_back(client, batch);
		return;
	}
	if (status == 0 && !batch->has_id) {
		table_appended(&client->table, batch->log, batch->first_offset, batch->count, batch->stream_size);
		batches->second_size = batch->flight_size * 1000 / MAX(client_now(client) - batch->sent_ms, 1);
	}
	answer(client, batch, status, batch->first_offset);
}

static void done(struct task *task, int status)
{
	struct batch *batch = (struct batch *)task;
	batch->status = status == 0 ? read_offset(batch) : status;
	/* Unlike a taken offset, a broken chain may be whole when an earlier try arrives. */
	if (status == -EEXIST && batch->was_chained && task->doubtful)
		batch->status = -ETIMEDOUT;
	batch->has_ended = true;
	if (batch->before == NULL)
		conclude(task->exchange.client, batch);
}

/* Its patience may have been shortened. */
static void shorten(const struct client *client, struct batch *batch, uint64_t now_ms)
{
	const uint64_t latest_ms = service_deadline(batch->patience, now_ms, client->deadline_ms);
	if (batch->task.deadline_ms > latest_ms)
		batch->task.deadline_ms = latest_ms;
}

void batches_tick(struct client *client, uint64_t now_ms)
{
	struct batches *batches = &client->batches;
	for (struct batch *batch = batches->under_way; batch != NULL; batch = batch->next)
		shorten(client, batch, now_ms);
	for (struct batch **place = &batches->waiting; *place != NULL;) {
		shorten(client, *place, now_ms);
		if (now_ms < (*place)->task.deadline_ms) {
			place = &(*place)->next;
			continue;
		}
		answer(client, take_waiting(batches, place), -EHOSTUNREACH, 0);
		place = &batches->waiting; /* the callback may have changed the list */
	}
}

void batches_refuse(struct client *client, int status)
{
	struct batches *batches = &client->batches;
	struct batch *batch = batches->waiting;
	/* Those that are appended by who is told are not meant. */
	for (const struct batch *refused = batch; refused != NULL; refused = refused->next)
		batches->newest[refused->log % SERVICE_LOG_SLOTS] = NULL;
	batches->waiting = NULL;
	batches->waiting_last = &batches->waiting;
	for (struct batch *next; batch != NULL; batch = next) {
		next = batch->next;
		answer(client, batch, status, 0);
	}
}
