/* http_redrive: sends a reader's dead letters back. A request may run many commands, but is audited once. */
#include "net/http/private.h"

#include "base/error/error.h"
#include "net/http/protocol/http_status.h"
#include "net/http/protocol/protocol.h"

#include <errno.h>

#include <jansson.h>

static void ask(struct http_request *request);

static void answer(struct http_request *request, int status)
{
	struct service *service = request->http->service;
	const struct http_admin *admin = request->admin;
	struct clog_error cause;
	if (status != 0) {
		service_explain(service, &admin->command, status, &cause);
		HTTP_ERROR(request, status, cause.refusal, cause.text,
		           "some dead letters may already have been requeued; it is safe to try again, as none will be "
		           "requeued twice");
		return;
	}
	struct json_out json = {0};
	service_redrive_json(&json, &admin->redrive);
	http_answer_json(request, 200, NULL, &json);
}

static void done(struct service_command *command, void *arg)
{
	struct http_request *request = arg;
	const bool goes_on = command->status == 0 && command->redrive->offset < command->redrive->end;
	if (!goes_on || request->connection == NULL)
		gate_record(&request->caller, command, command->status, NULL);
	if (!http_request_answered(request))
		return;
	if (goes_on)
		ask(request);
	else
		answer(request, command->status);
}

/* Runs the next batch of the redrive. Rights are checked each time, since they may be revoked during a long run. */
static void ask(struct http_request *request)
{
	struct service_command *command = &request->admin->command;
	const int verdict = gate_judge(&request->caller, command);
	const int rc = verdict != 0 ? verdict : service_command(request->http->service, command, done, request);
	request->pending = rc == SERVICE_PENDING;
	if (request->pending)
		return;
	if (verdict == 0 || command->redrive->sent > 0)
		gate_record(&request->caller, command, rc, NULL);
	if (http_allow_verdict(request, verdict))
		answer(request, rc);
}

/* Fills `redrive` from the request's optional JSON body. Returns false after answering with an error. */
static bool take_body(struct http_request *request, struct service_redrive *redrive)
{
	struct clog_error err = {0};
	json_t *json = NULL;
	json_int_t first = 0, last = INT64_MAX;
	const char *name = NULL;
	int unlabelled = false;
	int rc = request->body_size == 0 ? 0 : http_json_parse(request->body, request->body_size, &json, &err);
	if (json != NULL && (json_unpack(json, "{s?I, s?I, s?s, s?b !}", "first", &first, "last", &last, "dead_letter",
	                                 &name, "unlabelled", &unlabelled) != 0 ||
	                     first < 0 || last < first))
		rc = clog_error_set(&err, -EINVAL,
		                    "invalid body: the valid keys are \"first\" and \"last\" (offsets, with first <= "
		                    "last), \"dead_letter\" (a log name) and \"unlabelled\" (true or false)");
	*redrive = (struct service_redrive){.from = SERVICE_REDRIVE_OWN,
	                                    .with_unlabelled = unlabelled,
	                                    .offset = (uint64_t)first,
	                                    .end = (uint64_t)last + 1};
	if (rc != 0)
		http_answer_error(request, rc, err.text);
	else if (name != NULL)
		rc = gate_redrive_source(&request->caller, name, &redrive->from);
	json_decref(json);
	return http_allow_verdict(request, rc);
}

void http_redrive_run(struct http_request *request)
{
	struct http_admin *admin = request->admin;
	admin->command = (struct service_command){
		.kind = SERVICE_REDRIVE, .log = request->log, .reader = admin->reader.id, .redrive = &admin->redrive};
	if (take_body(request, &admin->redrive))
		ask(request);
}
