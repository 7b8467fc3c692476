#include "client/private.h"

#include "base/tls/tls.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

struct client *client_of(struct service *service)
{
	return (struct client *)service;
}

uint64_t client_now(const struct client *client)
{
	return uv_now(client->loop);
}

int client_refusal(const struct client *client)
{
	return client->closing ? -ESHUTDOWN : client->binding.replaced ? -EREMCHG : 0;
}

const struct pool_user client_itself = {0};

int client_task_refusal(const struct client *client, const struct pool_user *user)
{
	if (client_refusal(client) != 0)
		return client_refusal(client);
	return pool_allows(&client->task_pool, user, 1) ? 0 : pool_refuse(&client->task_pool, user);
}

void client_blame(struct client *client, const struct server *server, const struct clog_error *cause)
{
	clog_error_wrap(&client->cause, cause, "%s%s%s", server != NULL ? server->address : "",
	                server != NULL ? ": " : "", cause->text);
}

void client_say(struct client *client, const struct server *server, const char *sentence)
{
	struct clog_error cause;
	clog_error_set(&cause, 0, "%s", sentence);
	client_blame(client, server, &cause);
}

uint64_t client_wait(struct client *client, uint64_t *wait_ms, uint64_t least_ms, uint64_t most_ms)
{
	*wait_ms = *wait_ms == 0 ? least_ms : 2 * *wait_ms;
	*wait_ms = *wait_ms < most_ms ? *wait_ms : most_ms;
	client->dice ^= client->dice << 13;
	client->dice ^= client->dice >> 7;
	client->dice ^= client->dice << 17;
	return *wait_ms / 2 + client->dice % (*wait_ms + 1);
}

/* ---- Turns ---- */

static void tell_ready(struct client *client, int status)
{
	void (*ready)(void *arg, int status, const struct clog_error *cause) = client->ready;
	client->ready = NULL;
	if (ready != NULL)
		ready(client->ready_arg, status, status == 0 ? NULL : client_cause(client));
}

static void look_ready(struct client *client)
{
	const bool is_ready = client->view.known && !client->table.partial;
	client->was_ready = client->was_ready || is_ready;
	if (client->ready == NULL)
		return;
	if (is_ready)
		tell_ready(client, 0);
	else if (client_now(client) >= client->ready_ms)
		tell_ready(client, client->ready_error != 0 ? client->ready_error : -EHOSTUNREACH);
	else if (client->roster.impatient && roster_absent(client))
		tell_ready(client, -ECONNREFUSED);
	else if (client->roster.impatient && !client->roster.accepts_stray && roster_is_stray(client))
		tell_ready(client, -ESHUTDOWN);
	else if (roster_refuses(client))
		tell_ready(client, client->ready_error == -EPROTO ? -EPROTO : -EACCES);
}

static bool is_busy(const struct client *client)
{
	if (client->closing || client->tasks != NULL || client->batches.waiting != NULL ||
	    client->claims.first != NULL || client->takes.queues != NULL || client->ready != NULL ||
	    client->view.exchange.server == NULL || locker_is_busy(client))
		return true;
	for (size_t i = 0; i < client->roster.count; i++) {
		const struct server *server = client->roster.servers[i];
		if (server->member != 0 && !server_open(server) && server->wait_ms < CLIENT_BACKOFF_MAX_MS)
			return true;
	}
	return false;
}

static void on_tick(uv_timer_t *timer);

static void set_tick(struct client *client)
{
	if (is_busy(client))
		client->busy_ms = client_now(client);
	const uint64_t tick_ms = client_now(client) < client->busy_ms + CLIENT_REST_MS ? CLIENT_TICK_MS
	                                                                               : CLIENT_REST_MS;
	if (tick_ms != uv_timer_get_repeat(&client->timer))
		uv_timer_start(&client->timer, on_tick, tick_ms, tick_ms);
}

static void turn(struct client *client)
{
	set_tick(client);
	denial_turn(client);
	exchanges_settle(client);
	if (client->binding.replaced) {
		tasks_end(client);
		batches_refuse(client, -EREMCHG);
	}
	if (client->early_ms != 0 && client->view.known)
		tasks_end_early(client);
	view_turn(client);
	batches_turn(client);
	tasks_turn(client);
	takes_turn(client);
	locker_turn(client);
	look_ready(client);
	view_tell(client);
	if (service_awaits_room(&client->service) && service_backlog_has_drained(&client->batches.backlog))
		service_tell_ready(&client->service);
}

static void end(struct client *client);

static void on_soon(uv_timer_t *timer)
{
	struct client *client = timer->data;
	const bool released = client->closing && claims_close(client);
	const bool unlocked = client->closing && locker_close(client);
	if (client->closing && takes_close(client) && released && unlocked)
		end(client);
	else
		turn(client);
}

static void on_tick(uv_timer_t *timer)
{
	struct client *client = timer->data;
	const uint64_t now_ms = client_now(client);
	if (client->closing) {
		client_soon(client);
		return;
	}
	claims_tick(client, now_ms);
	takes_tick(client, now_ms);
	locker_tick(client, now_ms);
	credentials_look(&client->credentials, now_ms);
	roster_tick(client, now_ms);
	tasks_tick(client, now_ms);
	batches_tick(client, now_ms);
	if (!client->closing)
		turn(client);
}

void client_soon(struct client *client)
{
	if (!uv_is_active((uv_handle_t *)&client->soon) && !uv_is_closing((uv_handle_t *)&client->soon))
		uv_timer_start(&client->soon, on_soon, 0, 0);
}

/* ---- The service ---- */

static void ready_op(struct service *service)
{
	client_soon(client_of(service));
}

void client_state(const struct client *client, struct service_state *state)
{
	*state = client->view.state;
	state->log_count = client->table.count;
	state->logs_entry = client->table.version;
	state->unreached = !client->was_ready && (!client->view.known || client->table.partial);
	state->settled = state->settled && !state->unreached;
	state->principal = client->credentials.principal;
	if (view_lost(client)) {
		state->leader = 0;
		state->no_server = client_sentence(client);
	}
	if (client->binding.replaced)
		state->failure = -EREMCHG;
	if (client->credentials.own_until_s != 0 || client->credentials.own_refusal != NULL) {
		state->certificate_until_s = client->credentials.own_until_s;
		state->certificate_refusal = client->credentials.own_refusal;
		state->certificate_of_mount = true;
	}
}

static void state_op(struct service *service, struct service_state *state)
{
	view_use(client_of(service));
	client_state(client_of(service), state);
}

static size_t members_op(struct service *service, struct service_member *members, size_t capacity)
{
	const struct view *view = &client_of(service)->view;
	const size_t count = view->member_count < capacity ? view->member_count : capacity;
	memcpy(members, view->members, count * sizeof *members);
	for (size_t i = 0; i < count && view_lost(client_of(service)); i++) {
		members[i].state = SERVICE_UNREACHABLE;
		members[i].lag = members[i].lag > 0 ? members[i].lag : 1;
	}
	return view->member_count;
}

static const char *rpc_address_op(struct service *service, uint64_t member)
{
	const struct view *view = &client_of(service)->view;
	for (size_t i = 0; i < view->member_count; i++)
		if (view->members[i].id == member)
			return view->rpc_addresses[i];
	return "";
}

static const char *sentence_op(struct service *service)
{
	return client_sentence(client_of(service));
}

static const struct service_ops service_ops = {.append = batches_append,
                                               .sentence = sentence_op,
                                               .ready = ready_op,
                                               .read = reading_read,
                                               .read_end = reading_end,
                                               .refresh = refresh_prepare,
                                               .state = state_op,
                                               .members = members_op,
                                               .rpc_address = rpc_address_op,
                                               .command = order_command,
                                               .log_at = table_at,
                                               .log_named = table_named,
                                               .reader = known_reader,
                                               .reader_from = known_from,
                                               .activity = known_activity,
                                               .hold = claims_hold,
                                               .acknowledge = claims_acknowledge,
                                               .release = claims_release,
                                               .commit_place = claims_commit,
                                               .hold_check = claims_check,
                                               .hold_busy = claims_busy,
                                               .unhandled = claims_unhandled,
                                               .take = takes_take,
                                               .take_answer = takes_answer,
                                               .take_working = takes_working,
                                               .take_end = takes_end,
                                               .lock = locker_lock,
                                               .unlock = locker_unlock,
                                               .lock_safe_ms = locker_safe_ms};

/* ---- Its life ---- */

static void nothing(void *arg)
{
}

static int take_options(struct client *client, const struct client_options *options, struct clog_error *err)
{
	struct table *table = &client->table;
	client->view.pace = options->pace;
	client->view.with_mounts = options->with_mounts;
	client->view.with_notes = options->with_notes;
	client->waits_for_space = options->waits_for_space;
	client->view.used_ms = client_now(client);
	table_init(table);
	table->all = options->all_logs;
	if (options->log == NULL || strcmp(options->log, SERVICE_DEFAULT_LOG_NAME) == 0)
		return 0;
	const char *const flaw = service_log_name_flaw(options->log, strlen(options->log));
	if (flaw != NULL)
		return clog_error_as(err, REFUSAL_INVALID_LOG_NAME, "%s", flaw);
	snprintf(table->name, sizeof table->name, "%s", options->log);
	return 0;
}

static void init_requests(struct client *client)
{
	client->ripe_last = &client->ripe;
	client->tasks_last = &client->tasks;
	batches_init(client);
#define RULE(name, text, limit) ((struct pool_rule){(name), (text), -EAGAIN, POOL_SIZES(limit)})
	client->batches.backlog.count.rule = RULE("client_appends", "too many unanswered appends (at most 65,536)",
	                                          CLIENT_QUEUE_COUNT_MAX);
	client->batches.backlog.size.rule = RULE(
		"client_append_bytes", "too much data in unanswered appends (at most 64 MiB)", CLIENT_QUEUE_SIZE_MAX);
	client->task_pool.rule = RULE("client_requests", "too many unanswered reads and commands (at most 4,096)",
	                              CLIENT_TASKS_MAX);
	client->claims.pool.rule = RULE("client_holds", "too many readers held or awaited (at most 2,048)",
	                                CLIENT_HOLDS_MAX);
	client->takes.pool.rule = RULE("client_takes", "too many takes in progress (at most 4,096)", CLIENT_TAKES_MAX);
	client->takes.queue_pool.rule = RULE("client_take_readers",
	                                     "too many readers with takes in progress (at most 64)", CLIENT_QUEUES_MAX);
#undef RULE
}

int client_open(struct client **made, struct uv_loop_s *loop, const struct client_options *options,
                struct clog_error *err)
{
	struct client *client = calloc(1, sizeof *client);
	if (client == NULL)
		return clog_error_set(err, -ENOMEM, "out of memory");
	client->service.ops = &service_ops;
	client->service.is_remote = true;
	client->loop = loop;
	client->credentials.client = client;
	client->deadline_ms = options->deadline_ms != 0 ? options->deadline_ms : CLIENT_DEADLINE_MS;
	struct trace_context caller;
	if (options->traceparent != NULL &&
	    trace_parse(options->traceparent, strlen(options->traceparent), &caller) == 0)
		trace_print(&caller, client->traceparent);
	client_say(client, NULL, "no server has responded yet");
	init_requests(client);
	if (getrandom(&client->dice, sizeof client->dice, 0) != sizeof client->dice || client->dice == 0)
		client->dice = uv_hrtime() | 1;
	int rc = take_options(client, options, err);
	if (rc == 0)
		rc = credentials_load(&client->credentials, options->tls_folder, options->token_file, err);
	if (rc != 0)
		goto fail_credentials;
	if (client->credentials.certified)
		snprintf(client->roster.cluster, sizeof client->roster.cluster, "%s",
		         tls_context_identity(client->credentials.tls)->cluster);
	if (frames_init(client) != 0) {
		rc = clog_error_set(err, -ENOMEM, "out of memory");
		goto fail_frames;
	}
	rc = resolver_create(&client->resolver, loop, NULL, err);
	if (rc != 0)
		goto fail_frames;
	rc = roster_init(client, options, err);
	if (rc != 0)
		goto fail_roster;
	rc = channels_create(&client->channels, loop, CLIENT_SILENCE_MS, err);
	if (rc != 0)
		goto fail_channels;
	uv_timer_init(loop, &client->soon);
	uv_timer_init(loop, &client->timer);
	client->soon.data = client->timer.data = client;
	client->open_handles = 3; /* with the channels */
	uv_update_time(loop);
	uv_timer_start(&client->timer, on_tick, 0, CLIENT_TICK_MS);
	*made = client;
	return 0;

fail_channels:
	roster_finish(client);
fail_roster:
	resolver_destroy(client->resolver);
fail_frames:
	frames_finish(client);
fail_credentials:
	credentials_finish(&client->credentials);
	free(client);
	return rc;
}

void client_ready(struct client *client, void (*cb)(void *arg, int status, const struct clog_error *cause), void *arg)
{
	assert(client->ready == NULL);
	client->ready = cb;
	client->ready_arg = arg;
	client->ready_ms = client_now(client) + client->deadline_ms;
	client_soon(client);
}

bool client_early(struct client *client, bool appends, uint32_t *log)
{
	if (client->view.known)
		return false;
	if (appends) /* first, so that it is no early task: appends that wait for it report its reason */
		numbers_open(client);
	client->early_ms = client_now(client);
	*log = client->table.name[0] != '\0' ? CLIENT_WATCHED_LOG : SERVICE_DEFAULT_LOG;
	return true;
}

struct service *client_service(struct client *client)
{
	return &client->service;
}

const struct clog_error *client_cause(const struct client *client)
{
	static const struct clog_error replaced = {-EREMCHG, CLIENT_REPLACED_SENTENCE, REFUSAL_OTHER_CLUSTER};
	return client->binding.replaced ? &replaced : &client->cause;
}

void client_recall(struct client *client, const struct clog_error *cause)
{
	if (cause->code != 0)
		client->cause = *cause;
}

static void finish_one(struct client *client)
{
	if (--client->open_handles > 0)
		return;
	void (*closed)(void *arg) = client->closed;
	void *arg = client->closed_arg;
	table_finish(&client->table);
	known_finish(&client->readers);
	free(client);
	closed(arg);
}

static void on_channels_closed(void *arg)
{
	finish_one(arg);
}

static void on_timer_closed(uv_handle_t *handle)
{
	finish_one(handle->data);
}

/* Answers all that is under way, and frees what there is. */
static void end(struct client *client)
{
	if (uv_is_closing((uv_handle_t *)&client->soon))
		return;
	view_end(client);
	tasks_end(client);
	batches_refuse(client, -ESHUTDOWN);
	tell_ready(client, -ESHUTDOWN);
	exchange_finish(&client->numbers.task.exchange);
	roster_finish(client);
	resolver_destroy(client->resolver);
	frames_finish(client);
	credentials_finish(&client->credentials);
	uv_close((uv_handle_t *)&client->soon, on_timer_closed);
	uv_close((uv_handle_t *)&client->timer, on_timer_closed);
	channels_destroy(client->channels, on_channels_closed, client);
}

void client_close(struct client *client, void (*done)(void *arg), void *arg)
{
	if (client == NULL)
		return;
	assert(!client->closing);
	client->closing = true;
	client->closed = done != NULL ? done : nothing;
	client->closed_arg = arg;
	client_soon(client);
}
