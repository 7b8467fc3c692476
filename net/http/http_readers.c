/* http_readers: lists, creates, changes and removes a log's named readers; and the flags of both. */
#include "net/http/private.h"

#include "base/error/error.h"
#include "net/http/http_status.h"
#include "service/reader_text.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ROW_SIZE (SERVICE_READER_TEXT_SIZE + 1) /* of a reader or holder in JSON, and a comma */

/* ---- Describing ---- */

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
		end = stpcpy(end + service_reader_json(log, &reader, end), count > 1 ? "," : "");
	end = stpcpy(end, "]}\n");
	http_answer(request, 200, "application/json", NULL, text, (size_t)(end - text));
}

static void describe(struct http_request *request, const struct service_log *log, const struct service_reader *reader)
{
	const enum http_route route = request->target.route;
	char text[ROW_SIZE], name[SERVICE_LOG_NAME_SIZE];
	gate_dead_letter_name(&request->caller, &reader->delivery, name);
	if (route == HTTP_READER)
		memcpy(text + service_reader_json(log, reader, text), "\n", 2);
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

static void holders_found(struct service_command *command, void *arg)
{
	struct http_request *request = arg;
	if (!http_request_answered(request))
		return;
	const size_t count = command->value < SERVICE_HOLDERS_MAX ? (size_t)command->value : SERVICE_HOLDERS_MAX;
	char *text = command->status == 0 ? malloc((count + 1) * ROW_SIZE) : NULL;
	if (text == NULL) {
		http_answer_error(request, command->status != 0 ? http_status_of_lookup(command->status) : -ENOMEM,
		                  NULL);
		return;
	}
	char *end = stpcpy(text, "{\"holders\":[");
	for (size_t i = 0; i < count; i++)
		end = stpcpy(end + service_holder_json(request->http->service, &command->holders[i], end),
		             i + 1 < count ? "," : "");
	end = stpcpy(end, "]}\n");
	http_answer(request, 200, "application/json", NULL, text, (size_t)(end - text));
}

static void find_holders(struct http_request *request, const struct service_reader *reader)
{
	struct http_admin *admin = request->admin;
	admin->holders = calloc(SERVICE_HOLDERS_MAX, sizeof *admin->holders);
	admin->command = (struct service_command){
		.kind = SERVICE_FIND_HOLDERS, .log = request->log, .reader = reader->id, .holders = admin->holders};
	const int rc = admin->holders == NULL
	                       ? -ENOMEM
	                       : service_command(request->http->service, &admin->command, holders_found, request);
	request->pending = rc == SERVICE_PENDING;
	if (rc < 0)
		http_answer_error(request, rc, NULL);
}

/* ---- Changing ---- */

/* The body without blanks around it. */
static const char *word_of(struct http_request *request)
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
	return route == HTTP_READER_OFFSET ? SERVICE_MOVE_READER : request->target.flag;
}

/* Fills in the command that the request asks for. Gives what is wrong with its body, or NULL. */
static const char *take_command(struct http_request *request, struct service_command *command)
{
	const struct http_target *target = &request->target;
	const char *const word = word_of(request);
	command->offset = target->from;
	if (target->route == HTTP_READER)
		return request->body_size == 0 ? NULL
		                               : "this request has no body: ?from= or ?since= places a new reader";
	if (target->route == HTTP_READER_OFFSET) {
		const bool valid = target->has_from ? request->body_size == 0
		                                    : http_number(word, &command->offset) == 0;
		return valid ? NULL : "the body is an offset from 0 to 2^63 - 1, or empty with ?from= or ?since=";
	}
	command->on = strcmp(word, "true") == 0;
	return command->on || strcmp(word, "false") == 0 ? NULL : "the body is true or false";
}

/* False once it has refused the request. */
static bool take_delivery(struct http_request *request, struct service_delivery *delivery)
{
	struct clog_error err = {0};
	char name[SERVICE_LOG_NAME_SIZE];
	int rc = http_json_delivery(request->body, request->body_size, delivery, name, &err);
	if (rc != 0) {
		http_answer_error(request, rc, err.text);
		return false;
	}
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
	else if (!delivery || take_delivery(request, &admin->command.delivery))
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
	else if (route == HTTP_READER_HOLDERS)
		find_holders(request, &reader);
	else if (route >= HTTP_READER_TAKE)
		http_worker_run(request, &reader);
	else if (request->method == HTTP_POST)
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
	/* The client's last request may have gone to another member, and rights depend on the reader's present state. */
	struct http_admin *admin = http_admin_create(request, SERVICE_FIND_READERS);
	if (admin == NULL)
		return;
	const int rc = service_command(request->http->service, &admin->command, refreshed, request);
	request->pending = rc == SERVICE_PENDING;
	if (rc < 0)
		http_answer_error(request, rc, NULL);
}
