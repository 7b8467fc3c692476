/* lookup: resolves the name in a request to a log that the caller may use. Access is checked first, so that nobody
 * learns whether a log exists without a right on it. */
#include "net/rpc/private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

const char *lookup_or_default(const char *name)
{
	return name[0] != '\0' ? name : SERVICE_DEFAULT_LOG_NAME;
}

const char *lookup_flaw(const char *name)
{
	return strcmp(name, SERVICE_DEFAULT_LOG_NAME) == 0 ? NULL : service_log_name_flaw(name, strlen(name));
}

static unsigned action_of(const struct call *call)
{
	const enum method_leave leave = call->method->leave;
	return leave == METHOD_ACTION || leave == METHOD_LOG ? call->method->action : GATE_ANY;
}

static const char *judged_on(const struct call *call, const char *name)
{
	return call->method->leave == METHOD_ACTION ? RPC_LOG : name[0] != '\0' ? name : NULL;
}

bool allow_verdict(struct call *call, int status)
{
	struct clog_error cause;
	if (status == 0)
		return true;
	gate_cause(&call->caller, status, &cause);
	if (status != -EKEYREJECTED && status != -EAGAIN) {
		call_refuse_for(call, &cause);
		return false;
	}
	if (!call->caller.has_token && call->connection->client.outsider != NULL)
		clog_error_as(&cause, REFUSAL_NOT_AUTHENTICATED, "%s", call->connection->client.outsider);
	call->error = status == -EAGAIN ? status : -EACCES;
	call_finish(call, status == -EAGAIN ? STATUS_UNAVAILABLE : STATUS_UNAUTHENTICATED, cause.refusal, cause.text);
	return false;
}

bool allow_despite_stray(const struct call *call, const struct method *method)
{
	return !service_is_stray(call->rpc->service) || call->request.accepts_stray ||
	       method->leave == METHOD_EVERYBODY || method->serves_stray;
}

bool allow_call(struct call *call)
{
	if (!allow_despite_stray(call, call->method)) {
		call_shut_down(call);
		return false;
	}
	return (call->method->leave == METHOD_EVERYBODY && call->caller.token_status == 0) ||
	       allow_verdict(call, gate_check(&call->caller, action_of(call), judged_on(call, call->log.name)));
}

bool allow_action(struct call *call, unsigned action)
{
	return allow_verdict(call, gate_check(&call->caller, action, lookup_or_default(call->log.name)));
}

void allow_again(struct connection *connection, uint64_t now_ms)
{
	if (now_ms < connection->allowed_ms + RPC_ALLOW_MS)
		return;
	connection->allowed_ms = now_ms;
	for (struct call *call = connection->calls, *next; call != NULL; call = next) {
		next = call->next;
		const struct method *const method = call->method;
		if (call->done || method == NULL || !method->lasts)
			continue;
		if (method->denied == NULL ||
		    (allow_despite_stray(call, method) &&
		     gate_has(&call->caller, action_of(call), judged_on(call, call->log.name))) ||
		    !method->denied(call))
			allow_call(call);
	}
}

bool lookup_name(struct call *call, const char *name)
{
	name = lookup_or_default(name);
	const char *const flaw = lookup_flaw(name);
	if (flaw != NULL) {
		call_refuse(call, -EINVAL, flaw);
		return false;
	}
	memcpy(call->log.name, name, strlen(name) + 1);
	call->log.known = false;
	return allow_call(call);
}

bool lookup_same(const struct call *call, const char *name, uint32_t id)
{
	return call->log.known && strcmp(call->log.name, lookup_or_default(name)) == 0 &&
	       (id == 0 || id == call->log.id);
}

bool lookup_here(struct call *call, const char *name, uint32_t id)
{
	struct lookup *lookup = &call->log;
	struct service_log log = {.name = SERVICE_DEFAULT_LOG_NAME};
	if (lookup->waits || (name[0] != '\0' && service_log_find(call->rpc->service, name, &log) != 0) ||
	    (id != 0 && id != log.id) || !gate_has(&call->caller, action_of(call), judged_on(call, log.name)))
		return false;
	memcpy(lookup->name, log.name, sizeof lookup->name);
	lookup->id = log.id;
	lookup->known = true;
	lookup->current = false;
	return true;
}

static void on_found(struct service_command *command, void *arg)
{
	struct call *call = arg;
	const int status = command->status;
	call->log.waits = false;
	call->log.current = true;
	call->log.synced = command->kind == SERVICE_FIND_READERS;
	if (status == 0 || status == -ENOENT)
		call_resume(call);
	else /* only the lookup failed, so do not report the request's own outcome as unknown */
		call_fail(call, service_unknown(status) ? -EHOSTUNREACH : status);
	call_release(call);
}

static bool ask_leader(struct call *call, const struct service_command *command)
{
	struct lookup *lookup = &call->log;
	if (lookup->command == NULL)
		lookup->command = malloc(sizeof *command);
	if (lookup->command != NULL) {
		*lookup->command = *command;
		lookup->command->user = gate_user(&call->caller);
	}
	const int rc = lookup->command != NULL ? service_command(call->rpc->service, lookup->command, on_found, call)
	                                       : -ENOMEM;
	if (rc < 0) {
		call_fail(call, rc);
		return false;
	}
	lookup->waits = true;
	call_keep(call);
	call_pause(call);
	return false;
}

bool lookup_current(struct call *call, const char *name)
{
	return call->log.current || ask_leader(call, &(struct service_command){.kind = SERVICE_FIND_LOG, .name = name});
}

bool lookup_synced(struct call *call)
{
	return call->log.synced ||
	       ask_leader(call, &(struct service_command){.kind = SERVICE_FIND_READERS, .log = call->log.id});
}

bool lookup_reader(struct call *call, const char *name, uint32_t id, struct service_reader *reader)
{
	struct service *service = call->rpc->service;
	struct clog_error cause;
	const char *const flaw = id != 0 ? NULL : service_reader_name_flaw(name, strlen(name));
	if (flaw != NULL) {
		call_refuse(call, -EINVAL, flaw);
		return false;
	}
	const int rc = id != 0 ? service_reader(service, id, reader)
	                       : service_reader_find(service, call->log.id, name, reader);
	if (rc == 0 && reader->log == call->log.id)
		return true;
	if (!lookup_synced(call))
		return false;
	if (id != 0)
		clog_error_refuse(&cause, REFUSAL_READER_REMOVED);
	else
		clog_error_as(&cause, REFUSAL_NO_SUCH_READER, "the log '%s' has no reader '%.255s'", call->log.name,
		              name);
	cause.code = -EIDRM;
	call_refuse_for(call, &cause);
	return false;
}

bool lookup_log(struct call *call, const char *name, uint32_t id)
{
	struct clog_error cause;
	if (lookup_here(call, name, id))
		return true;
	if (call->log.waits) {
		call_pause(call);
	} else if (lookup_name(call, name) && lookup_current(call, call->log.name)) {
		clog_error_as(&cause, id != 0 ? REFUSAL_LOG_REMOVED : REFUSAL_NO_SUCH_LOG, "the log '%s' %s",
		              call->log.name, id != 0 ? "was removed" : "does not exist");
		cause.code = -EIDRM;
		call_refuse_for(call, &cause);
	}
	return false;
}
