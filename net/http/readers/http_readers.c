/* http_readers: lists, creates, changes and removes a log's named readers; and the flags of both. */
#include "net/http/private.h"

#include "base/error/error.h"
#include "net/http/protocol/http_status.h"
#include "service/text/reader_text.h"
#include "service/text/typed.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define ROW_SIZE (SERVICE_READER_TEXT_SIZE + 1) /* of a reader or holder in JSON, and a comma */

/* ---- Describing ---- */

static size_t print_reader(struct http_request *request, const struct service_log *log,
                           const struct service_reader *reader, char text[SERVICE_READER_TEXT_SIZE])
{
	const struct service_activity activity = gate_activity(&request->caller, reader);
	return service_reader_json(log, reader, &activity, text);
}

static void list(struct http_request *request, const struct service_log *log)
{
	struct service *service = request->http->service;
	struct service_reader reader = {0};
	size_t count = 0;
	while (service_reader_next(service, log->id, reader.name, &reader))
		count++;
	char *text = malloc((count + 1) * ROW_SIZE);
	if (text == NULL) {
		http_answer_error(request, -ENOMEM, NULL);
		return;
	}
	char *end = stpcpy(text, "{\"readers\":[");
	for (reader.name[0] = '\0'; count > 0 && service_reader_next(service, log->id, reader.name, &reader); count--)
		end = stpcpy(end + print_reader(request, log, &reader, end), count > 1 ? "," : "");
	end = stpcpy(end, "]}\n");
	http_answer(request, 200, "application/json", NULL, text, (size_t)(end - text));
}

static void describe(struct http_request *request, const struct service_log *log, const struct service_reader *reader)
{
	const enum http_route route = request->target.route;
	char text[ROW_SIZE], name[SERVICE_LOG_NAME_SIZE];
	gate_dead_letter_name(&request->caller, &reader->delivery, name);
	if (route == HTTP_READER)
		memcpy(text + print_reader(request, log, reader, text), "\n", 2);
	else if (route == HTTP_READER_DELIVERY)
		memcpy(text + service_delivery_json(&reader->delivery, name, text), "\n", 2);
	else if (route == HTTP_READER_OFFSET || route == HTTP_READER_SKIPPED)
		snprintf(text, sizeof text, "%" PRIu64 "\n",
		         route == HTTP_READER_OFFSET ? reader->offset : reader->skipped);
	else
		snprintf(text, sizeof text, "%s\n",
		         service_flag_is_on(service_command_row(request->target.flag), log, reader) ? "true" : "false");
	http_answer_text(request, 200, "application/json", text);
}

static void rows_found(struct service_command *command, void *arg)
{
	struct http_request *request = arg;
	struct service *service = request->http->service;
	char reason[SERVICE_REASON_SIZE];
	if (!http_request_answered(request))
		return;
	const bool holders = command->kind == SERVICE_FIND_HOLDERS;
	const size_t count = holders ? MIN(command->holder_count, SERVICE_HOLDERS_MAX)
	                             : MIN(command->failing_count, SERVICE_FAILING_MAX);
	char *text = command->status == 0 ? malloc((count + 1) * ROW_SIZE) : NULL;
	if (text == NULL) {
		const int status = command->status != 0 ? http_status_of_lookup(command->status) : -ENOMEM;
		http_answer_error(request, status, service_log_reason(service, command, status, reason));
		return;
	}
	char *end = stpcpy(text, holders ? "{\"holders\":[" : "{\"failing\":[");
	for (size_t i = 0; i < count; i++) {
		end += holders ? service_holder_json(service, &command->holders[i], end)
		               : service_failing_json(&command->failing[i], end);
		end = stpcpy(end, i + 1 < count ? "," : "");
	}
	end = stpcpy(end, "]}\n");
	http_answer(request, 200, "application/json", NULL, text, (size_t)(end - text));
}

/* Lists the reader's holders, or its failing records. */
static void find_rows(struct http_request *request, const struct service_reader *reader)
{
	struct service_command *command = &request->admin->command;
	const bool holders = request->target.route == HTTP_READER_HOLDERS;
	*command = (struct service_command){.kind = holders ? SERVICE_FIND_HOLDERS : SERVICE_FIND_FAILING,
	                                    .log = request->log,
	                                    .reader = reader->id};
	if (holders)
		command->holders = service_shared_rows()->holders;
	else
		command->failing = service_shared_rows()->failing;
	const int rc = service_command(request->http->service, command, rows_found, request);
	request->pending = rc == SERVICE_PENDING;
	if (rc < 0)
		http_answer_error(request, rc, NULL);
}

/* ---- Changing ---- */

const char *http_readers_word(struct http_request *request)
{
	while (request->body_size > 0 && isspace((unsigned char)request->body[request->body_size - 1]))
		request->body[--request->body_size] = '\0';
	return strlen(request->body) == request->body_size ? request->body + strspn(request->body, " \t\r\n") : "";
}

enum service_command_kind http_readers_kind(const struct http_request *request)
{
	const enum http_route route = request->target.route;
	if (route == HTTP_READER)
		return request->method == HTTP_PUT ? SERVICE_CREATE_READER : SERVICE_REMOVE_READER;
	if (route == HTTP_READER_DELIVERY)
		return SERVICE_DELIVERY;
	if (route == HTTP_READER_SKIP)
		return SERVICE_SKIP;
	return route == HTTP_READER_OFFSET ? SERVICE_MOVE_READER : request->target.flag;
}

/* Fills in the command that the request asks for. Gives what is wrong with its body, or NULL. */
static const char *take_command(struct http_request *request, struct service_command *command)
{
	const struct http_target *target = &request->target;
	const char *const word = http_readers_word(request);
	if (target->route == HTTP_READER || target->route == HTTP_READER_OFFSET)
		command->offset = target->from;
	if (target->route == HTTP_READER)
		return request->body_size == 0 ? NULL
		                               : "this request has no body: ?from= or ?since= places a new reader";
	if (target->route == HTTP_READER_OFFSET) {
		const bool valid = target->has_from ? request->body_size == 0
		                                    : http_number(word, &command->offset) == 0;
		return valid ? NULL : "the body is an offset from 0 to 2^63 - 1, or empty with ?from= or ?since=";
	}
	if (target->route == HTTP_READER_SKIP)
		return http_number(word, &command->offset) == 0 ? NULL : "the body is an offset from 0 to 2^63 - 1";
	command->on = strcmp(word, "true") == 0;
	return command->on || strcmp(word, "false") == 0 ? NULL : "the body is true or false";
}

/* False once it has refused the request. */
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
	if (rc == -ENOENT)
		http_answer_advice(request, 404, NULL, rc, request->caller.refusal, "PUT /v1/logs/NAME creates a log");
	return http_allow_verdict(request, rc);
}

static void change(struct http_request *request, const struct service_reader *reader)
{
	struct http_admin *admin = request->admin;
	admin->command = (struct service_command){.kind = http_readers_kind(request),
	                                          .log = request->log,
	                                          .reader = reader->id,
	                                          .name = request->target.name};
	const bool delivery = admin->command.kind == SERVICE_DELIVERY;
	const char *const flaw = delivery ? NULL : take_command(request, &admin->command);
	if (flaw != NULL)
		http_answer_error(request, -EINVAL, flaw);
	else if (!delivery || take_delivery(request, &admin->command))
		http_admin_start(request, strdup("{}\n"));
}

/* ---- Finding ---- */

static void serve(struct http_request *request)
{
	const enum http_route route = request->target.route;
	const char *const name = request->target.name;
	struct service_reader reader = {0};
	struct service_log log;
	if (!http_logs_state(request, &log))
		return;
	const bool exists = name[0] == '\0' || service_reader_find(request->http->service, log.id, name, &reader) == 0;
	if (!exists && (route != HTTP_READER || request->method != HTTP_PUT)) {
		http_answer_advice(request, 404, NULL, -ENOENT, "the log has no such reader",
		                   "PUT /v1/logs/LOG/readers/NAME creates one");
		return;
	}
	if (!http_answer_condition(request, &(struct http_state){.exists = exists}, NULL))
		return;
	if (route == HTTP_READERS)
		list(request, &log);
	else if (route == HTTP_READER_HOLDERS || route == HTTP_READER_FAILING)
		find_rows(request, &reader);
	else if (route == HTTP_READER_REDRIVE)
		http_redrive_run(request, &reader);
	else if (route >= HTTP_READER_TAKE)
		http_worker_run(request, &reader);
	else if (route >= HTTP_READER_NEXT)
		http_consumer_run(request, &log, reader.id);
	else if (request->method == HTTP_GET || request->method == HTTP_HEAD)
		describe(request, &log, &reader);
	else
		change(request, &reader);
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

void http_readers_run(struct http_request *request)
{
	/* The client's last request may have gone to another member, and rights depend on the reader's present
	 * state. */
	struct http_admin *admin = http_admin_create(request, SERVICE_FIND_READERS);
	if (admin == NULL)
		return;
	admin->command.survey = (request->target.route == HTTP_READERS || request->target.route == HTTP_READER) &&
	                        (request->method == HTTP_GET || request->method == HTTP_HEAD);
	const int rc = service_command(request->http->service, &admin->command, refreshed, request);
	request->pending = rc == SERVICE_PENDING;
	if (rc < 0)
		http_answer_error(request, rc, NULL);
}
