/* task: a call that is made at one server after the other, until one has answered it or its time is over.
 *
 * What a server refused, it did not do: another may be asked. What was sent and is not answered may have been done: it is
 * sent again where that does no harm, and in the end nobody knows (doubtful), unless an answer says so. */
#include "client/private.h"

#include <errno.h>

#include <protobuf-c/protobuf-c.h>

static void add(struct task *task)
{
	struct client *client = task->exchange.client;
	task->next = NULL;
	task->place = client->tasks_last;
	*client->tasks_last = task;
	client->tasks_last = &task->next;
	if (task->user != NULL)
		pool_force(&client->task_pool, task->user, &task->charge, 1);
}

static void leave(struct task *task)
{
	struct client *client = task->exchange.client;
	if (task->place == NULL)
		return;
	*task->place = task->next;
	if (task->next != NULL)
		task->next->place = task->place;
	else
		client->tasks_last = task->place;
	task->place = NULL;
	pool_release(&task->charge);
}

void task_begin(struct task *task, struct client *client, const struct task_kind *kind)
{
	task->kind = kind;
	task->exchange.client = client;
	task->again_ms = task->wait_ms = 0;
	task->doubtful = false;
	task->error = 0;
	task->damaged = 0;
	task->is_early = task->is_early || client->early_ms != 0;
	if (task->deadline_ms == 0)
		task->deadline_ms = client_now(client) + client->deadline_ms;
	add(task);
	client_soon(client);
}

void task_cancel(struct task *task)
{
	if (task->place == NULL)
		return;
	exchange_cancel(&task->exchange);
	leave(task);
}

static void finish(struct task *task, int status)
{
	if (task->cause != NULL && (status == 0 || task->error != status))
		task->cause->code = 0;
	leave(task);
	task->kind->done(task, status);
}

/* It will not be answered any more. */
static void give_up(struct task *task)
{
	if (!task->kind->reads && exchange_active(&task->exchange) && exchange_sent(&task->exchange))
		task->doubtful = true;
	exchange_cancel(&task->exchange);
	finish(task, task->doubtful ? -ETIMEDOUT : task->error == -EIO ? -EIO : -EHOSTUNREACH);
}

/* ---- Its end at one server ---- */

bool task_may_pass(int error)
{
	return error == -EHOSTUNREACH || error == -ESHUTDOWN || error == -EAGAIN || error == -ENOMEM ||
	       service_unknown(error) || error == -EREMCHG;
}

/* Whether it may have been done, all the same. */
static bool is_unknown(const struct task *task)
{
	return !task->kind->reads && exchange_sent(&task->exchange) && outcome_unknown(&task->exchange.outcome);
}

/* An early task's refusal must not displace the reason of another call. Trouble that may pass, such as the lack of a
 * leader, is true of all calls, and explains their timeouts. */
void task_say(struct task *task, int error)
{
	struct client *client = task->exchange.client;
	const struct server *const server = roster_find(client, task->asked);
	struct clog_error cause;
	outcome_explain(&task->exchange.outcome, &cause);
	cause.code = error;
	if (server != NULL)
		clog_error_wrap(&cause, &cause, "%s: %s", server->address, cause.text);
	if (task->cause != NULL)
		*task->cause = cause;
	if (!task->is_early || task->exchange.outcome.broken || task_may_pass(error))
		client_recall(client, &cause);
}

static void again(struct task *task, bool at_once)
{
	struct client *client = task->exchange.client;
	uint64_t wait_ms = client_wait(client, &task->wait_ms, CLIENT_AGAIN_MIN_MS, CLIENT_AGAIN_MAX_MS);
	task->again_ms = client_now(client) + (at_once ? 0 : wait_ms);
	client_soon(client);
}

/* What an answer that is the last one comes to. One that was sent before may have been done at the time, or may yet be: only
 * that an offset is taken can be relied on, for it stays so, and the session would have known of a record of ours.
 * The same holds for a condition by key: whatever has refused it once refuses it for good. */
static int settled(const struct task *task, bool unknown, int error)
{
	return unknown || (task->doubtful && error != -EEXIST) ? -ETIMEDOUT : error;
}

/* Whether another try that takes as long as the last one would be cut off by the deadline. A refusal of what must be
 * done only once would then turn into an unknown outcome. */
static bool lacks_time(const struct task *task)
{
	const uint64_t now_ms = client_now(task->exchange.client);
	const uint64_t took_ms = now_ms - task->exchange.begun_ms;
	return task->kind->once && task->error == -EAGAIN && now_ms + took_ms >= task->deadline_ms;
}

/* Finishes the task or tries again, by the outcome of its last try. */
static void conclude(struct task *task)
{
	struct exchange *exchange = &task->exchange;
	struct outcome *outcome = &exchange->outcome;
	const unsigned char *data;
	size_t size;
	const bool too_old = exchange->kind->older != NULL && outcome->status == OUTCOME_UNIMPLEMENTED;
	if (too_old)
		outcome_blame_age(outcome, exchange->kind->older);
	int error = outcome_error(outcome);
	if (error == 0 && exchange_answer(exchange, &data, &size) != 0)
		error = -EPROTO;
	if (error == 0) {
		finish(task, 0);
		return;
	}
	task_say(task, error);
	task->error = error;
	const bool awaits_space = exchange->client->waits_for_space && (error == -ENOSPC || error == -EDQUOT);
	const bool unknown = is_unknown(task), passes = outcome->broken || task_may_pass(error) || awaits_space;
	task->doubtful = task->doubtful || unknown;
	if ((too_old || (task->kind->reads && error == -EIO)) && ++task->damaged < exchange->client->roster.count)
		again(task, true);
	else if (unknown ? !task->kind->once && (passes || task->kind->ordered) : passes && !lacks_time(task))
		again(task, outcome->broken && task->wait_ms == 0);
	else
		finish(task, settled(task, unknown, error));
}

void task_ended(struct exchange *exchange)
{
	struct task *task = (struct task *)exchange;
	task->is_held = exchange->client->early_ms != 0;
	if (!task->is_held)
		conclude(task);
}

void *task_unpack(const struct task *task, const struct ProtobufCMessageDescriptor *descriptor)
{
	const unsigned char *data;
	size_t size;
	if (exchange_answer(&task->exchange, &data, &size) != 0)
		return NULL;
	return protobuf_c_message_unpack(descriptor, NULL, size, data);
}

/* ---- Turns ---- */

static void start(struct task *task)
{
	struct client *client = task->exchange.client;
	const uint64_t now_ms = client_now(client);
	struct server *server = client->early_ms != 0 ? client->view.exchange.server
	                        : task->kind->seed
	                                ? roster_seed(client)
	                                : roster_pick(client, task->kind->leader, task->error != 0 ? task->asked : 0);
	if (server == NULL || task->is_held)
		return;
	if (task->kind->prepare != NULL)
		task->kind->prepare(task);
	task->asked = server->serial;
	int rc = exchange_start(&task->exchange, &task->kind->exchange, server, task->body, task->body_size,
	                        task->deadline_ms > now_ms ? task->deadline_ms - now_ms : 1);
	if (rc != 0)
		again(task, false);
}

void tasks_turn(struct client *client)
{
	const uint64_t now_ms = client_now(client);
	bool held = false;
	for (struct task *task = client->tasks; task != NULL; task = task->next) {
		const bool active = exchange_active(&task->exchange);
		if (!active && now_ms >= task->again_ms && !(task->kind->ordered && held))
			start(task);
		if (task->kind->ordered && !(exchange_active(&task->exchange) && exchange_sent(&task->exchange)))
			held = true;
	}
}

/* Whether there is another server to ask. */
static bool has_other(struct client *client, uint64_t asked)
{
	for (size_t i = 0; i < client->roster.count; i++)
		if (client->roster.servers[i]->serial != asked && server_open(client->roster.servers[i]))
			return true;
	return false;
}

/* One that does not answer for long: another may. */
static void turn_away(struct task *task, uint64_t now_ms)
{
	struct exchange *exchange = &task->exchange;
	if (task->kind->once || exchange->server == NULL || now_ms <= exchange->server->slow_ms + CLIENT_TRY_MS ||
	    !has_other(exchange->client, task->asked))
		return;
	if (!task->kind->reads && exchange_sent(exchange))
		task->doubtful = true;
	exchange_cancel(exchange);
	task->error = -ETIMEDOUT;
	again(task, true);
}

void tasks_tick(struct client *client, uint64_t now_ms)
{
	if (client->early_ms != 0)
		return;
	/* Who is told may begin others, and end any. */
	for (struct task *task = client->tasks; task != NULL;) {
		struct task *next = task->next;
		if (now_ms >= task->deadline_ms) {
			give_up(task);
			next = client->tasks;
		}
		task = next;
	}
	for (struct task *task = client->tasks; task != NULL; task = task->next)
		if (exchange_active(&task->exchange) && now_ms > task->exchange.begun_ms + CLIENT_TRY_MS)
			turn_away(task, now_ms);
}

/* An early try has named no cluster, so it counts only if it went with the Watch that has given the state. */
void tasks_end_early(struct client *client)
{
	for (struct task *task = client->tasks; task != NULL; task = task->next) {
		task->deadline_ms += client_now(client) - client->early_ms;
		if (task->asked != client->view.asked || task->exchange.begun_ms < client->view.exchange.begun_ms) {
			exchange_cancel(&task->exchange);
			task->is_held = false;
		}
	}
	client->early_ms = 0;
	for (struct task *task = client->tasks; task != NULL;) {
		const bool is_held = task->is_held;
		if (is_held)
			task_ended(&task->exchange);
		task = is_held ? client->tasks : task->next;
	}
}

void tasks_end(struct client *client)
{
	while (client->tasks != NULL) {
		struct task *task = client->tasks;
		const bool sent = task->doubtful ||
		                  (exchange_active(&task->exchange) && exchange_sent(&task->exchange));
		exchange_cancel(&task->exchange);
		finish(task, !sent || (task->kind->reads && !client->closing) ? client_refusal(client) : -ECONNABORTED);
	}
}
