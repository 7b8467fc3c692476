/* http_readers: lists, creates, changes and removes a log's named readers; also the flags of logs and readers. */
#include "net/http/readers/readers.h"

#include "base/error/error.h"
#include "base/parse/parse.h"
#include "net/http/admin/admin.h"
#include "net/http/protocol/http_status.h"
#include "net/http/protocol/protocol.h"
#include "net/http/records/records.h"
#include "service/text/reader_text.h"
#include "service/text/typed.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

/* Resets the request's command to this kind, addressed to the request's log and reader, and returns it. */
static struct service_command *prepare(struct http_request *request, enum service_command_kind kind)
{
	struct http_admin *admin = request->admin;
	admin->command = (struct service_command){
		.kind = kind, .log = request->log, .reader = admin->reader.id, .name = request->target.name};
	return &admin->command;
}

/* ---- Describing ---- */

static void print_reader(struct json_out *json, struct http_request *request, const struct service_reader *reader)
{
	const struct service_activity activity = gate_activity(&request->caller, reader);
	service_reader_json(json, &request->admin->log, reader, &activity, false);
}

void http_readers_list(struct http_request *request)
{
	struct json_out json = json_out_begin();
	json_out_array(&json, "readers");
	for (struct service_reader reader = {0};
	     service_reader_next(request->http->service, request->admin->log.id, reader.name, &reader);)
		print_reader(&json, request, &reader);
	http_answer_json(request, 200, NULL, &json);
}

void http_readers_show(struct http_request *request)
{
	struct json_out json = {0};
	print_reader(&json, request, &request->admin->reader);
	http_answer_json(request, 200, NULL, &json);
}

void http_readers_outcomes(struct http_request *request)
{
	const struct service_outcomes outcomes = gate_activity(&request->caller, &request->admin->reader).outcomes;
	struct service_state state;
	service_state(request->http->service, &state);
	struct json_out json = json_out_begin();
	if (outcomes.known) {
		json_out_number(&json, "term", state.term);
		json_out_number(&json, "done", outcomes.done);
		json_out_number(&json, "failed", outcomes.failed);
	}
	http_answer_json(request, 200, NULL, &json);
}

void http_readers_delivery(struct http_request *request)
{
	const struct service_delivery *const delivery = &request->admin->reader.delivery;
	char name[SERVICE_LOG_NAME_SIZE];
	struct json_out json = {0};
	service_delivery_json(&json, delivery, gate_dead_letter_name(&request->caller, delivery, name));
	http_answer_json(request, 200, NULL, &json);
}

static void tell_number(struct http_request *request, uint64_t number)
{
	char text[HTTP_DIGITS_SIZE + 1];
	snprintf(text, sizeof text, "%" PRIu64 "\n", number);
	http_answer_text(request, 200, "application/json", text);
}

void http_readers_offset(struct http_request *request)
{
	tell_number(request, request->admin->reader.offset);
}

void http_readers_skipped(struct http_request *request)
{
	tell_number(request, request->admin->reader.skipped);
}

void http_readers_flag(struct http_request *request)
{
	const struct http_admin *const admin = request->admin;
	const bool on = service_flag_is_on(service_command_row(request->target.flag), &admin->log, &admin->reader);
	http_answer_text(request, 200, "application/json", on ? "true\n" : "false\n");
}

/* Returns whether the command succeeded and the client still waits. If not, frees the request or sends the error. */
static bool has_rows(struct http_request *request, const struct service_command *command)
{
	if (!http_request_answered(request))
		return false;
	if (command->status == 0)
		return true;
	http_answer_failure(request, command, http_status_of_lookup(command->status));
	return false;
}

static void holders_found(struct service_command *command, void *arg)
{
	struct http_request *request = arg;
	if (!has_rows(request, command))
		return;
	struct json_out json = json_out_begin();
	json_out_array(&json, "holders");
	for (size_t i = 0; i < MIN(command->holder_count, SERVICE_HOLDERS_MAX); i++)
		service_holder_json(&json, request->http->service, &command->holders[i]);
	http_answer_json(request, 200, NULL, &json);
}

void http_readers_holders(struct http_request *request)
{
	prepare(request, SERVICE_FIND_HOLDERS)->holders = service_shared_rows()->holders;
	http_admin_ask(request, holders_found);
}

static void jobs_found(struct service_command *command, void *arg)
{
	struct http_request *request = arg;
	const bool waiting = command->kind == SERVICE_FIND_WAITING;
	const size_t found = MIN(command->failing_count, SERVICE_FAILING_MAX);
	const size_t count = request->target.has_limit ? MIN(found, request->target.limit) : found;
	if (!has_rows(request, command))
		return;
	struct json_out json = json_out_begin();
	json_out_array(&json, waiting ? "waiting" : "failing");
	for (size_t i = 0; i < count; i++)
		service_job_json(&json, &command->failing[i], waiting);
	json_out_end(&json);
	if (count < found || service_next_page(command))
		json_out_number(&json, "next_offset", command->failing[count - 1].offset + 1);
	http_answer_json(request, 200, NULL, &json);
}

static void find_jobs(struct http_request *request, enum service_command_kind kind)
{
	struct service_command *command = prepare(request, kind);
	command->failing = service_shared_rows()->failing;
	command->failing_from = request->target.from;
	http_admin_ask(request, jobs_found);
}

void http_readers_failing(struct http_request *request)
{
	find_jobs(request, SERVICE_FIND_FAILING);
}

void http_readers_waiting(struct http_request *request)
{
	find_jobs(request, SERVICE_FIND_WAITING);
}

/* ---- Changing ---- */

/* Starts the request's command if its body is `valid`. Otherwise answers with the error message `expected`. */
static void change_if(struct http_request *request, bool valid, const char *expected)
{
	if (valid)
		http_admin_start(request, strdup("{}\n"));
	else
		http_answer_error(request, -EINVAL, expected);
}

static void create_or_remove(struct http_request *request, enum service_command_kind kind)
{
	prepare(request, kind)->offset = request->target.from;
	(void)http_body_word(request); /* trims the body, so that white space counts as empty */
	change_if(request, request->body_size == 0,
	          "this request must not have a body; use ?from= or ?since= to choose where a new reader starts");
}

void http_readers_create(struct http_request *request)
{
	create_or_remove(request, SERVICE_CREATE_READER);
}

void http_readers_remove(struct http_request *request)
{
	create_or_remove(request, SERVICE_REMOVE_READER);
}

void http_readers_move(struct http_request *request)
{
	struct service_command *command = prepare(request, SERVICE_MOVE_READER);
	const char *const word = http_body_word(request);
	command->offset = request->target.from;
	const bool valid = request->target.has_from ? request->body_size == 0
	                                            : http_number(word, &command->offset) == 0;
	change_if(request, valid,
	          "invalid body: expected an offset from 0 to 2^63 - 1, or an empty body with ?from= or ?since=");
}

void http_readers_skip(struct http_request *request)
{
	struct service_command *command = prepare(request, SERVICE_SKIP);
	change_if(request, http_number(http_body_word(request), &command->offset) == 0,
	          "invalid body: expected an offset from 0 to 2^63 - 1");
}

void http_readers_wake(struct http_request *request)
{
	struct service_command *command = prepare(request, SERVICE_WAKE);
	const char *const word = http_body_word(request);
	command->offset = SERVICE_WAKE_ALL;
	const bool all = strcmp(word, "all") == 0 || strcmp(word, "\"all\"") == 0;
	change_if(request, all || http_number(word, &command->offset) == 0,
	          "invalid body: expected an offset from 0 to 2^63 - 1, or 'all'");
}

void http_readers_set_flag(struct http_request *request)
{
	struct service_command *command = prepare(request, request->target.flag);
	const char *const word = http_body_word(request);
	change_if(request, parse_switch(word, strlen(word), &command->on), "invalid body: " PARSE_SWITCH_EXPECTED);
}

/* Parses the body's delivery settings into the command. Returns false after answering with an error. */
static bool take_delivery(struct http_request *request, struct service_command *command)
{
	struct clog_error err = {0};
	char name[SERVICE_LOG_NAME_SIZE];
	struct service_delivery *delivery = &command->delivery;
	int rc = http_json_delivery(request->body, request->body_size, delivery, name,
	                            request->method == HTTP_PATCH ? &command->kept : NULL, &err);
	if (rc != 0) {
		http_answer_error(request, rc, err.text);
		return false;
	}
	if (service_typed_is_ambiguous(request->body, &err))
		http_answer_warn(request, err.text);
	if (name[0] != '\0')
		rc = gate_dead_letter(&request->caller, name, &delivery->dead_letter);
	return http_allow_verdict(request, rc);
}

void http_readers_set_delivery(struct http_request *request)
{
	if (take_delivery(request, prepare(request, SERVICE_DELIVERY)))
		http_admin_start(request, strdup("{}\n"));
}

/* ---- Finding ---- */

static void serve(struct http_request *request)
{
	struct service *service = request->http->service;
	const struct http_target *const target = &request->target;
	struct http_admin *admin = request->admin;
	if (!http_logs_state(request, &admin->log))
		return;
	const bool exists = target->route->scope != HTTP_SCOPE_READER ||
	                    service_reader_find(service, request->log, target->name, &admin->reader) == 0;
	if (!exists && !target->route->creates) {
		http_answer_refusal(request, REFUSAL_NO_SUCH_READER, NULL);
		return;
	}
	if (http_answer_condition(request, &(struct http_state){.exists = exists}, NULL))
		target->route->handler(request);
}

static void refreshed(struct service_command *command, void *arg)
{
	struct http_request *request = arg;
	if (!http_request_answered(request))
		return;
	if (command->status == 0)
		http_since_find(request, serve);
	else
		http_answer_error(request, http_status_of_lookup(command->status), NULL);
}

void http_readers_find(struct http_request *request)
{
	/* Always ask the leader: the client's last request may have changed the reader through another member, and
	 * rights depend on the reader's current state. */
	struct http_admin *admin = http_admin_create(request, SERVICE_FIND_READERS);
	if (admin == NULL)
		return;
	admin->command.survey = request->target.route->view == HTTP_VIEW_ACTIVITY;
	http_admin_ask(request, refreshed);
}
