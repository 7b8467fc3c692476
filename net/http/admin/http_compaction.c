/* http_compaction: compacts a log on request, and waits for the result. It repeats SERVICE_COMPACT_NOW at each timer
 * tick, as that command requires, and watches the log in order to answer as soon as compaction has finished. */
#include "net/http/admin/admin.h"

#include "net/http/protocol/protocol.h"

#include <errno.h>

static void stop_waiting(struct http_request *request)
{
	if (request->poll != NULL)
		service_unwatch(request->http->service, &request->watch);
	request->poll = NULL;
}

static void refuse(struct http_request *request, int status)
{
	char text[SERVICE_REASON_SIZE];
	stop_waiting(request);
	if (status == -ENOSPC)
		http_answer_advice(request, 507, NULL, status,
		                   "cannot compact the log: not enough disk space to rewrite the remaining records",
		                   "free up disk space, then try again");
	else
		http_answer_error(request, status,
		                  service_log_reason(request->http->service, &request->admin->command, status, text));
}

/* Answers 200 if compaction has finished, or 202 if the wait has ended first. Returns whether it has answered. */
static bool tell(struct http_request *request)
{
	const uint64_t cut = request->admin->command.offset;
	const uint64_t waited_ms = uv_now(request->http->loop) - request->begun_ms;
	struct service_log log;
	const int rc = service_log(request->http->service, request->log, &log);
	if (rc != 0) {
		refuse(request, rc);
		return true;
	}
	const bool over = log.first_offset >= cut;
	if (!over && waited_ms < request->target.wait_ms && !request->http->stopping)
		return false;
	stop_waiting(request);
	struct json_out json = json_out_begin();
	json_out_bool(&json, "done", over);
	json_out_number(&json, "cut", cut);
	json_out_number(&json, "kept_records", log.kept_count);
	json_out_number(&json, "kept_bytes", log.kept_size);
	http_answer_json(request, over ? 200 : 202, NULL, &json);
	return true;
}

static void on_log(void *arg)
{
	struct http_request *request = arg;
	if (!request->pending)
		tell(request);
}

static void ask(struct http_request *request);

static void on_sweep(struct http_request *request)
{
	if (!request->pending && !tell(request))
		ask(request);
}

/* Handles a result of the repeated command. The first is audited. Later ones ignore transient errors and retry. */
static void on_command(struct service_command *command, void *arg)
{
	struct http_request *request = arg;
	const int status = command->status;
	const bool first = request->poll == NULL;
	const bool passing = !first && (status == -EHOSTUNREACH || status == -EAGAIN || service_unknown(status));
	if (first || (status != 0 && !passing))
		gate_record(&request->caller, command, status, NULL);
	if (!http_request_answered(request))
		return;
	if (status != 0 && !passing) {
		refuse(request, status);
		return;
	}
	if (status == 0)
		command->offset = command->cut;
	if (tell(request) || !first)
		return;
	request->poll = on_sweep;
	service_watch_log(request->http->service, &request->watch, request->log, on_log, request);
}

static void ask(struct http_request *request)
{
	struct service_command *command = &request->admin->command;
	*command = (struct service_command){
		.kind = SERVICE_COMPACT_NOW, .log = request->log, .offset = command->offset};
	if (!http_allow_verdict(request, gate_judge(&request->caller, command))) {
		stop_waiting(request);
		return;
	}
	request->pending = true;
	const int rc = service_command(request->http->service, command, on_command, request);
	if (rc == SERVICE_PENDING)
		return;
	command->status = rc;
	on_command(command, request);
}

void http_compaction_run(struct http_request *request)
{
	if (request->body_size > 0) {
		http_answer_error(request, -EINVAL, "this request must not have a body");
	} else if (http_admin_create(request, SERVICE_COMPACT_NOW) != NULL) {
		request->admin->command.offset = request->target.has_from ? request->target.from : HTTP_OFFSET_MAX;
		ask(request);
	}
}
