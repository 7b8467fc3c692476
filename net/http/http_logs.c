/* http_logs: finds the log that a path names; lists, describes, creates and removes logs. */
#include "net/http/private.h"

#include "base/observe/observe.h"
#include "net/http/admin/admin.h"
#include "net/http/protocol/http_status.h"
#include "net/http/protocol/protocol.h"
#include "service/topic_admin/topic_admin.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- Finding ---- */

static bool is_meant(const struct http_target *target, uint64_t id)
{
	return !target->has_id || target->id == id;
}

static void refuse(struct http_request *request, int status)
{
	char sentence[SERVICE_LOG_NAME_SIZE + 16];
	snprintf(sentence, sizeof sentence, "no such log '%s'", request->target.log);
	status = http_status_of_lookup(status);
	if (status == -ENOENT && request->target.has_id)
		status = -EIDRM;
	if (http_target_appends(&request->target, request->method))
		observe_refused_appends(status == -ENOENT ? -EIDRM : status, 1);
	if (status == -ENOENT)
		http_answer_refusal(request, REFUSAL_NO_SUCH_LOG, sentence);
	else if (status == -EIDRM && request->target.has_id)
		http_answer_error(request, status,
		                  "the log was removed, or never had this id; 'id' identifies the log, not a record");
	else
		http_answer_error(request, status, NULL);
}

static void found(struct service_command *command, void *arg)
{
	struct http_request *request = arg;
	if (!http_request_answered(request))
		return;
	int status = request->http->stopping ? -ESHUTDOWN : command->status;
	if (status == 0 && !is_meant(&request->target, command->id))
		status = -EIDRM;
	request->log = (uint32_t)command->id;
	http_admin_destroy(request->admin);
	request->admin = NULL;
	if (status == 0)
		http_request_serve(request);
	else
		refuse(request, status);
}

void http_logs_find(struct http_request *request)
{
	struct service *service = request->http->service;
	struct service_log log;
	if (service_log_find(service, request->target.log, &log) == 0 && is_meant(&request->target, log.id)) {
		request->log = log.id;
		http_request_serve(request);
		return;
	}
	/* Another member may have created it a moment ago. */
	struct http_admin *admin = http_admin_create(request, SERVICE_FIND_LOG);
	if (admin == NULL)
		return;
	admin->command.user = gate_user(&request->caller);
	const int rc = service_command(service, &admin->command, found, request);
	request->pending = rc == SERVICE_PENDING;
	if (rc < 0)
		refuse(request, rc);
}

bool http_logs_state(struct http_request *request, struct service_log *log)
{
	const int rc = service_log(request->http->service, request->log, log);
	if (rc != 0)
		http_answer_error(request, rc, NULL);
	return rc == 0;
}

/* ---- Describing ---- */

static void tell_list(struct http_request *request, const struct service_log *logs, size_t count)
{
	struct json_out json = json_out_begin();
	json_out_number(&json, "count", count);
	json_out_array(&json, "logs");
	for (size_t i = 0; i < count && (!request->target.has_limit || i < request->target.limit); i++)
		topic_admin_print_log(&json, &request->caller, &logs[i]);
	json_out_end(&json);
	topic_admin_end(&json, gate_withheld(&request->caller, SERVICE_WITHHELD_LOGS), "logs");
	http_answer_json(request, 200, NULL, &json);
}

static void describe(struct http_request *request, const struct service_log *log)
{
	struct json_out json = {0};
	topic_admin_print_log(&json, &request->caller, log);
	http_answer_json(request, 200, NULL, &json);
}

static int compare_names(const void *left, const void *right)
{
	const struct service_log *const a = left, *const b = right;
	return strcmp(a->name, b->name);
}

void http_logs_list(struct http_request *request)
{
	const struct http *http = request->http;
	const char *const prefix = request->target.name;
	struct service_state state;
	size_t count = 0;
	service_state(http->service, &state);
	struct service_log *logs = malloc(((size_t)state.log_count + 1) * sizeof *logs);
	if (logs == NULL) {
		http_answer_error(request, -ENOMEM, NULL);
		return;
	}
	for (uint32_t slot = 0; count <= state.log_count && service_log_next(http->service, &slot, &logs[count]);)
		if (strncmp(logs[count].name, prefix, strlen(prefix)) == 0 &&
		    gate_has(&request->caller, GATE_ANY, logs[count].name))
			count++;
	qsort(logs, count, sizeof *logs, compare_names);
	tell_list(request, logs, count);
	free(logs);
}

/* ---- Creating and removing ---- */

void http_logs_created(struct http_request *request, uint64_t id)
{
	struct json_out json = json_out_begin();
	json_out_string(&json, "name", request->target.log);
	json_out_number(&json, "id", id);
	http_answer_json(request, 201, NULL, &json);
}

void http_logs_run(struct http_request *request)
{
	const bool creates = request->method == HTTP_PUT;
	struct service_log log;
	if (!creates && request->method != HTTP_DELETE) {
		if (http_logs_state(request, &log))
			describe(request, &log);
	} else if (creates && request->body_size > 0) {
		http_answer_error(request, -EINVAL,
		                  "a request to create a log must not have a body; send it without one, then PUT "
		                  "settings to its /retention or /compact");
	} else if (http_admin_create(request, creates ? SERVICE_CREATE_LOG : SERVICE_REMOVE_LOG) != NULL) {
		http_admin_start(request, creates ? NULL : strdup("{}"));
	}
}
