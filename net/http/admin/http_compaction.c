/* http_compaction: compacts a log on request, and waits for the result. It repeats SERVICE_COMPACT_NOW at each timer
 * tick, as that command requires, and watches the log to learn when the pass is over. Then it repeats
 * SERVICE_CHECK_COMPACTION until that has a result. */
#include "net/http/admin/admin.h"

#include "net/http/protocol/protocol.h"

#include <errno.h>
#include <sys/param.h>

static void stop_waiting(struct http_request *request)
{
	if (request->poll != NULL)
		service_unwatch(request->http->service, &request->watch);
	request->poll = NULL;
}

static void refuse(struct http_request *request, int status)
{
	stop_waiting(request);
	if (status == -ENOSPC)
		http_answer_error(request, status,
		                  "cannot compact the log: not enough disk space to rewrite the remaining records");
	else
		http_answer_failure(request, &request->admin->command, status);
}

/* Answers 200 if compaction has finished, or 202 if the wait has ended first. Returns whether it has answered. */
static bool tell(struct http_request *request, bool done)
{
	const struct http_admin *admin = request->admin;
	const uint64_t waited_ms = uv_now(request->http->loop) - request->begun_ms;
	struct service_log log;
	const int rc = service_log(request->http->service, request->log, &log);
	if (rc != 0) {
		refuse(request, rc);
		return true;
	}
	if (!done && waited_ms < request->target.wait_ms && !request->http->stopping)
		return false;
	stop_waiting(request);
	struct json_out json = json_out_begin();
	json_out_bool(&json, "done", done);
	json_out_number(&json, "cut", admin->cut);
	if (!done)
		json_out_number(&json, "below", admin->end);
	json_out_number(&json, "kept_records", log.kept_count);
	json_out_number(&json, "kept_bytes", log.kept_size);
	if (done && log.whole_parts && log.first_offset + 1 < admin->end)
		json_out_string(&json, "warning",
		                "compaction stopped at the start of a part, so replaced or removed values may still be "
		                "readable; to compact the rest, first turn off 'whole_parts'");
	http_answer_json(request, done ? 200 : 202, NULL, &json);
	return true;
}

static void ask(struct http_request *request, enum service_command_kind kind, uint64_t offset);

/* Asks for the check, and returns true, if the pass has reached its cut. */
static bool check(struct http_request *request)
{
	struct service_log log;
	if (service_log(request->http->service, request->log, &log) != 0 || log.first_offset < request->admin->cut)
		return false;
	ask(request, SERVICE_CHECK_COMPACTION, request->admin->end);
	return true;
}

static void on_log(void *arg)
{
	struct http_request *request = arg;
	if (!request->pending && request->admin->command.kind == SERVICE_COMPACT_NOW && !check(request))
		tell(request, false);
}

static void on_sweep(struct http_request *request)
{
	if (!request->pending && !check(request) && !tell(request, false))
		ask(request, SERVICE_COMPACT_NOW, request->admin->cut);
}

/* Handles a result of a repeated command. The first is audited. Later ones ignore transient errors and retry. */
static void on_command(struct service_command *command, void *arg)
{
	struct http_request *request = arg;
	const int status = command->status;
	const bool first = request->poll == NULL, compacts = command->kind == SERVICE_COMPACT_NOW;
	const bool passing = !first && (status == -EHOSTUNREACH || status == -EAGAIN || service_unknown(status));
	if (first || (status != 0 && !passing))
		gate_record(&request->caller, command, status, NULL);
	if (!http_request_answered(request))
		return;
	if (status != 0 && !passing) {
		refuse(request, status);
		return;
	}
	if (first) {
		request->poll = on_sweep;
		service_watch_log(request->http->service, &request->watch, request->log, on_log, request);
	}
	if (status == 0 && compacts)
		request->admin->cut = command->cut;
	if (status == 0 && !compacts && command->check == SERVICE_CHECK_COMPACT_AGAIN)
		ask(request, SERVICE_COMPACT_NOW, request->admin->end);
	else if (status != 0 || !compacts || !check(request))
		tell(request, status == 0 && !compacts && command->check == SERVICE_CHECK_PASSED);
}

static void ask(struct http_request *request, enum service_command_kind kind, uint64_t offset)
{
	struct service_command *command = &request->admin->command;
	*command = (struct service_command){.kind = kind, .log = request->log, .offset = offset};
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

static void on_end(struct service_command *command, void *arg)
{
	struct http_request *request = arg;
	const uint64_t below = request->target.has_from ? request->target.from : HTTP_OFFSET_MAX;
	if (!http_request_answered(request))
		return;
	request->admin->end = MIN(below, command->next_offset);
	if (command->status != 0)
		refuse(request, command->status);
	else
		ask(request, SERVICE_COMPACT_NOW, below);
}

void http_compaction_run(struct http_request *request)
{
	if (request->body_size > 0)
		http_answer_error(request, -EINVAL, "this request must not have a body");
	else if (http_admin_create(request, SERVICE_END) != NULL)
		http_admin_ask(request, on_end);
}
