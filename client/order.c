/* order: commands, and what is asked of the settings and the list of logs. */
#include "client/private.h"

#include "client/changes.h"
#include "client/redrive.h"
#include "client/requests.h"
#include "client/rows.h"
#include "proto/clog.pb-c.h"
#include "service/readers/queue.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct order {
	struct task task; /* first */
	struct service_command *command;
	const struct service_command_row *row; /* the command's */
	struct task_kind kind;
	client_settings_cb cb;  /* of one that asks for the settings */
	client_logs_cb logs_cb; /* or for a page of logs */
	uint32_t page;
	uint32_t log;     /* that the command is about, as far as was known when it was given */
	uint64_t answers; /* about readers, until then */
	bool forward;     /* it moves a reader forward */
	void *arg;
	unsigned char body[];
};

/* Bytes of a request without the value that is set. */
#define REQUEST_SIZE (128u + SERVICE_KEY_SIZE + 2 * CLIENT_LOG_SIZE + CHANGES_REQUEST_SIZE)
/* Bytes of all settings, as they are told. */
#define SETTINGS_ANSWER_SIZE_MAX (SERVICE_SETTINGS_SIZE_MAX + SERVICE_SETTINGS_MAX * 16u + 64u)
/* Logs in a page, and its bytes. */
#define PAGE_COUNT_MAX 256u
#define PAGE_ANSWER_SIZE_MAX (128u << 10)

static struct order *create(size_t size)
{
	struct order *order = calloc(1, sizeof *order + size);
	if (order != NULL)
		order->task.body = order->body;
	return order;
}

static void destroy(struct order *order)
{
	exchange_finish(&order->task.exchange);
	free(order);
}

static void begin(struct order *order, struct client *client, size_t size, const struct task_kind *kind)
{
	framing_head((uint32_t)size, order->body);
	order->task.body_size = FRAMING_HEAD_SIZE + size;
	order->task.user = order->command != NULL ? &order->command->user : &client_itself;
	order->task.cause = order->command != NULL ? order->command->cause : NULL;
	task_begin(&order->task, client, kind);
}

/* ---- Commands ---- */

#define COMMAND_PATH "/clog.v1.Clog/Command"

/* Takes in what an answer says of a log. Gives the command's status. */
static int take_log(const struct order *order, const Clog__V1__CommandResponse *response)
{
	struct client *client = order->task.exchange.client;
	const struct service_command *command = order->command;
	struct service_log log;
	int rc = 0;
	if (command->kind == SERVICE_REMOVE_LOG)
		table_remove(&client->table, command->log, response->logs_entry);
	else if (response->log != NULL)
		rc = table_take(&client->table, response->log,
		                response->log->id == SERVICE_DEFAULT_LOG ? response->commit : response->logs_entry,
		                &log);
	if (command->kind == SERVICE_RAISE && response->value > client->view.state.level)
		client->view.state.level = (unsigned)response->value; /* Watch may bring it later */
	if (command->kind == SERVICE_COMPRESS) /* likewise */
		view_learn_compression(client, command->on, response->commit);
	if (command->kind == SERVICE_IDS) /* likewise */
		view_learn_ids(client, (uint32_t)command->window_ms, response->commit);
	if (client->table.version == 0 && response->logs_entry != 0)
		client->table.version = 1; /* 0 would say that the cluster has the first format still */
	if (rc == 0 && service_command_has_readers(order->row))
		rc = known_take(&client->readers, command, response, order->answers);
	if (rc == 0 && command->kind == SERVICE_FIND_READERS)
		table_know_readers(&client->table, command->log);
	if (rc == 0 && command->kind == SERVICE_FIND_LOG &&
	    service_log(&client->service, (uint32_t)response->value, &log) != 0)
		return -ENOENT; /* it was removed since */
	return rc == 0 && response->existed ? -EEXIST : rc;
}

static int take_value(const struct order *order, uint64_t *value)
{
	if (order->command->kind == SERVICE_OPEN_SESSION) {
		Clog__V1__OpenSessionResponse *response = task_unpack(&order->task,
		                                                      &clog__v1__open_session_response__descriptor);
		*value = response != NULL ? response->session : 0;
		clog__v1__open_session_response__free_unpacked(response, NULL);
		return *value != 0 ? 0 : -EPROTO;
	}
	Clog__V1__CommandResponse *response = task_unpack(&order->task, &clog__v1__command_response__descriptor);
	if (response == NULL)
		return -EPROTO;
	*value = response->value;
	if (order->log == CLIENT_WATCHED_LOG && response->log != NULL)
		order->command->log = response->log->id;
	int rc = take_log(order, response);
	changes_take(&order->task.exchange.client->service, order->command, response);
	if (rc == 0 && order->command->kind == SERVICE_REDRIVE)
		rc = redrive_take_answer(order->command->redrive, response->redrive);
	if (rc == 0)
		rc = rows_take(order->command, response);
	clog__v1__command_response__free_unpacked(response, NULL);
	return rc;
}

static void on_command(struct task *task, int status)
{
	struct order *order = (struct order *)task;
	struct service_command *command = order->command;
	const bool lists = command->kind == SERVICE_FIND_READERS;
	const bool removes = command->kind == SERVICE_REMOVE_LOG || command->kind == SERVICE_REMOVE_READER;
	if (lists && status == -EPROTONOSUPPORT && order->log == SERVICE_DEFAULT_LOG &&
	    order->kind.exchange.older != NULL) {
		order->kind.exchange.path = COMMAND_PATH; /* that version has no readers: an empty request is END */
		order->kind.exchange.older = NULL;
		begin(order, task->exchange.client, 0, &order->kind);
		return;
	}
	if (status == 0)
		status = take_value(order, &command->value);
	if (status == 0 && (lists || command->kind == SERVICE_END) && command->next_offset > 0)
		view_learn(task->exchange.client, command->log, command->next_offset - 1);
	if (order->row->subject == SERVICE_OF_READER && task->error == -EIDRM)
		known_remove(&task->exchange.client->readers, command->reader);
	else if (command->kind == SERVICE_FIND_LOG ? status == -ENOENT : task->error == -EIDRM)
		table_remove(&task->exchange.client->table, order->log, 0);
	if (removes && task->doubtful && task->error == -EIDRM)
		status = 0; /* by the try whose answer was lost */
	if (order->row->bit > 0 && status == -EINVAL) { /* SetFlag: the server does not know the flag's name */
		status = -EPROTONOSUPPORT;
		outcome_blame_age(&task->exchange.outcome, "this setting");
		task_say(task, status);
	}
	if (command->kind == SERVICE_FIND_LOG && status == -EPROTONOSUPPORT)
		status = strcmp(command->name, SERVICE_DEFAULT_LOG_NAME) == 0 ? 0 : -ENOENT;
	client_soon(task->exchange.client);
	command->status = status;
	destroy(order);
	command->cb(command, command->arg);
}

/* A forward move that may have had effect must not take the reader back. A field may be added to a packed message. */
static void repeat_move(struct task *task)
{
	struct order *order = (struct order *)task;
	Clog__V1__ReaderRequest more = CLOG__V1__READER_REQUEST__INIT;
	if (!task->doubtful || !order->forward)
		return;
	order->forward = false;
	more.on = true;
	task->body_size += clog__v1__reader_request__pack(&more, order->body + task->body_size);
	framing_head((uint32_t)(task->body_size - FRAMING_HEAD_SIZE), order->body);
}

static struct task_kind kind_of(const struct order *order)
{
	const struct service_command_row *row = order->row;
	const enum service_command_kind kind = order->command->kind;
	const bool many_logs = row->level > 1 || order->log != SERVICE_DEFAULT_LOG;
	const bool lists = row->listing != SERVICE_LISTS_NOTHING;
	const char *const general = many_logs ? COMMAND_PATH "On" : COMMAND_PATH;
	return (struct task_kind){.exchange = {.path = row->method != NULL ? row->method : general,
	                                       .older = many_logs ? row->feature : NULL,
	                                       .answer_size_max = lists ? FRAMING_SIZE_MAX : 1024,
	                                       .ended = task_ended},
	                          .leader = true,
	                          .once = row->once,
	                          .reads = row->read_only || kind == SERVICE_OPEN_SESSION, /* as in numbers.c */
	                          .prepare = kind == SERVICE_MOVE_READER ? repeat_move : NULL,
	                          .done = on_command};
}

/* Gives the log that a command is about, if any; of an unknown one just the name. */
static int find_subject(struct service *service, const struct service_command *command, struct service_log *log)
{
	const struct service_command_row *row = service_command_row(command->kind);
	if (service_command_has_log(row))
		return table_subject(client_of(service), command->log, log);
	if (row->subject != SERVICE_OF_LOG_NAME || service_log_find(service, command->name, log) == 0)
		return 0;
	const size_t size = strlen(command->name);
	if (service_log_name_flaw(command->name, size) != NULL)
		return -ENOENT;
	memcpy(log->name, command->name, size + 1);
	return 0;
}

int order_command(struct service *service, struct service_command *command)
{
	struct client *client = client_of(service);
	const int refusal = client_task_refusal(client, &command->user);
	if (refusal != 0)
		return refusal;
	struct service_log log = {0};
	const int rc = find_subject(service, command, &log);
	if (rc != 0)
		return rc;
	struct order *order = create(FRAMING_HEAD_SIZE + REQUEST_SIZE +
	                             (command->kind == SERVICE_SET ? command->set.size : 0));
	if (order == NULL)
		return -ENOMEM;
	order->command = command;
	order->log = command->log == CLIENT_WATCHED_LOG ? command->log : log.id;
	order->answers = client->readers.answers;
	order->row = service_command_row(command->kind);
	order->kind = kind_of(order);
	if (changes_method(command) != NULL) {
		order->kind.exchange.path = changes_method(command);
		order->kind.exchange.older = CHANGES_OLDER;
	}
	order->forward = command->kind == SERVICE_MOVE_READER && service_moves_forward(service, command);
	begin(order, client, requests_pack(service, command, &log, order->body + FRAMING_HEAD_SIZE), &order->kind);
	return SERVICE_PENDING;
}

/* ---- Settings ---- */

static int tell_settings(const struct order *order)
{
	struct service_setting settings[SERVICE_SETTINGS_MAX];
	Clog__V1__GetSettingsResponse *response = task_unpack(&order->task,
	                                                      &clog__v1__get_settings_response__descriptor);
	if (response == NULL || response->n_settings > SERVICE_SETTINGS_MAX) {
		clog__v1__get_settings_response__free_unpacked(response, NULL);
		return -EPROTO;
	}
	for (size_t i = 0; i < response->n_settings; i++)
		settings[i] = (struct service_setting){.key = response->settings[i]->key,
		                                       .value = response->settings[i]->value.data,
		                                       .size = response->settings[i]->value.len};
	/* From here on the state is no older than these. */
	struct service_state *const state = &order->task.exchange.client->view.state;
	if (response->settings_entry > state->settings_entry)
		state->settings_entry = response->settings_entry;
	order->cb(order->arg, 0, settings, response->n_settings);
	clog__v1__get_settings_response__free_unpacked(response, NULL);
	return 0;
}

static void on_settings(struct task *task, int status)
{
	struct order *order = (struct order *)task;
	if (status == 0)
		status = tell_settings(order);
	if (status != 0)
		order->cb(order->arg, status, NULL, 0);
	destroy(order);
}

int client_settings(struct client *client, client_settings_cb cb, void *arg)
{
	static const struct task_kind kind = {.exchange = {.path = "/clog.v1.Clog/GetSettings",
	                                                   .answer_size_max = SETTINGS_ANSWER_SIZE_MAX,
	                                                   .ended = task_ended},
	                                      .leader = true,
	                                      .reads = true,
	                                      .done = on_settings};
	const int refusal = client_task_refusal(client, &client_itself);
	if (refusal != 0)
		return refusal;
	struct order *order = create(FRAMING_HEAD_SIZE);
	if (order == NULL)
		return -ENOMEM;
	order->cb = cb;
	order->arg = arg;
	begin(order, client, 0, &kind);
	return 0;
}

/* ---- The list of logs ---- */

static int tell_logs(const struct order *order)
{
	struct service_log logs[PAGE_COUNT_MAX];
	Clog__V1__ListLogsResponse *page = task_unpack(&order->task, &clog__v1__list_logs_response__descriptor);
	int rc = 0;
	if (page == NULL || page->n_logs > PAGE_COUNT_MAX || page->next_page >= SERVICE_LOG_SLOTS ||
	    (page->next_page != 0 && page->next_page <= order->page))
		rc = -EPROTO;
	for (size_t i = 0; rc == 0 && i < page->n_logs; i++)
		rc = table_take(&order->task.exchange.client->table, page->logs[i], page->logs_entry, &logs[i]);
	if (rc == 0)
		view_withhold(order->task.exchange.client, page->withheld & SERVICE_WITHHELD_OF_LISTS, page->withheld);
	if (rc == 0)
		order->logs_cb(order->arg, 0, logs, page->n_logs, page->next_page);
	clog__v1__list_logs_response__free_unpacked(page, NULL);
	return rc;
}

static void on_logs(struct task *task, int status)
{
	struct order *order = (struct order *)task;
	struct service_log only;
	if (status == 0)
		status = tell_logs(order);
	if (status == -EPROTONOSUPPORT && order->page == 0) {
		service_log(&task->exchange.client->service, SERVICE_DEFAULT_LOG, &only);
		order->logs_cb(order->arg, 0, &only, 1, 0);
	} else if (status != 0) {
		order->logs_cb(order->arg, status, NULL, 0, 0);
	}
	destroy(order);
}

static int ask_for_logs(struct client *client, uint32_t page, bool with_readers, client_logs_cb cb, void *arg)
{
	static const struct task_kind kind = {.exchange = {.path = "/clog.v1.Clog/ListLogs",
	                                                   .older = SERVICE_FEATURE_LOGS,
	                                                   .answer_size_max = PAGE_ANSWER_SIZE_MAX,
	                                                   .ended = task_ended},
	                                      .leader = true,
	                                      .reads = true,
	                                      .done = on_logs};
	Clog__V1__ListLogsRequest request = CLOG__V1__LIST_LOGS_REQUEST__INIT;
	const int refusal = client_task_refusal(client, &client_itself);
	if (refusal != 0)
		return refusal;
	struct order *order = create(FRAMING_HEAD_SIZE + REQUEST_SIZE);
	if (order == NULL)
		return -ENOMEM;
	order->logs_cb = cb;
	order->arg = arg;
	order->page = request.page = page;
	request.with_readers = with_readers;
	begin(order, client, clog__v1__list_logs_request__pack(&request, order->body + FRAMING_HEAD_SIZE), &kind);
	return 0;
}

int client_logs(struct client *client, uint32_t page, client_logs_cb cb, void *arg)
{
	return ask_for_logs(client, page, false, cb, arg);
}

int client_logs_with_readers(struct client *client, uint32_t page, client_logs_cb cb, void *arg)
{
	return ask_for_logs(client, page, true, cb, arg);
}
