/* key_change: PutKey, DeleteKey and RenameKey, which wrap service_key_change. */
#include "net/rpc/methods/methods.h"

#include "base/observe/observe.h"
#include "net/rpc/methods/record.h"
#include "service/keys.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

struct key_call {
	struct service_key_change change;
	struct service_attributes *attributes; /* NULL: the request has no headers */
	bool waits; /* the change was submitted to the service and did not complete at once */
};

/* ---- Answers ---- */

static void fail(struct call *call, int error)
{
	const struct key_call *own = call->state;
	const struct service_key_change *change = &own->change;
	struct clog_error cause;
	if (!service_explain_key(error, &cause))
		gate_explain(&call->caller, NULL, error, call->log.id, &cause);
	if (error == -EEXIST && change->offset != SERVICE_VERSION_NONE)
		clog_error_wrap(&cause, &cause, "%s: %s has version %" PRIu64, cause.text,
		                change->at_target ? "new_key" : "it", change->offset);
	if (error == -EEXIST && change->at_target)
		cause.refusal = REFUSAL_KEY_EXISTS;
	call->outcome = service_unknown(error) ? "unknown" : "refused";
	call_refuse_for(call, &cause);
}

static void answer(struct call *call, int status)
{
	const struct key_call *own = call->state;
	Log__V1__ChangeKeyResponse response = LOG__V1__CHANGE_KEY_RESPONSE__INIT;
	if (status == -EMSGSIZE)
		observe_refused_appends(status, 1);
	if (call->done)
		return;
	if (status != 0) {
		fail(call, status);
		return;
	}
	response.version = own->change.offset;
	call_reply(call, &response.base);
	call_succeed(call);
}

static void on_changed(struct service_key_change *change, void *arg)
{
	struct call *call = arg;
	answer(call, change->status);
	call_release(call);
}

/* ---- Requests ---- */

/* Converts a condition into the version that the change requires. Returns false if it has refused the call. */
static bool take_condition(struct call *call, const Log__V1__KeyCondition *condition, uint64_t *version)
{
	*version = SERVICE_VERSION_ANY;
	if (condition == NULL)
		return true;
	if (condition->base.n_unknown_fields > 0)
		call_refuse(call, -EINVAL, "this member is too old to support this type of condition; upgrade clogd");
	else if (condition->test_case == LOG__V1__KEY_CONDITION__TEST_EXISTS)
		*version = condition->exists ? SERVICE_VERSION_SOME : SERVICE_VERSION_NONE;
	else if (condition->test_case == LOG__V1__KEY_CONDITION__TEST_TAG && condition->tag / SERVICE_TAG_BASE != 1)
		call_refuse(call, -EINVAL, "invalid tag: use one that GetKey or ListKeys returned");
	else if (condition->test_case == LOG__V1__KEY_CONDITION__TEST_TAG)
		*version = condition->tag;
	else if (condition->test_case != LOG__V1__KEY_CONDITION__TEST_VERSION)
		call_refuse(call, -EINVAL,
		            "the condition is empty; set 'version', 'tag' or 'exists', or omit the condition");
	else if (condition->version >= SERVICE_VERSION_SOME)
		call_refuse(call, -EINVAL, "the condition's version is out of range");
	else
		*version = condition->version;
	return !call->done;
}

/* Adds the key and condition to the change, copies the fields that point into the request, and submits it. */
static void start(struct call *call, ProtobufCBinaryData key, const Log__V1__KeyCondition *condition)
{
	struct key_call *own = call->state;
	struct service_key_change *change = &own->change;
	struct service_bytes *fields[3 + 2 * SERVICE_HEADERS_MAX];
	size_t count = 0;
	change->log = call->log.id;
	change->key = record_bytes(key, true);
	if (!take_condition(call, condition, &change->version) ||
	    (service_key_change_reads(change) && !allow_action(call, AUTH_READ)))
		return;
	fields[count++] = &change->key;
	fields[count++] = &change->value;
	fields[count++] = &change->to;
	for (uint32_t i = 0; own->attributes != NULL && i < own->attributes->header_count; i++) {
		fields[count++] = &own->attributes->headers[i].name;
		fields[count++] = &own->attributes->headers[i].value;
	}
	if (!call_save(call, fields, count))
		return;
	change->user = gate_user(&call->caller);
	const int rc = service_key_change(call->rpc->service, change, on_changed, call);
	own->waits = rc == SERVICE_PENDING;
	if (own->waits)
		call_keep(call);
	else if (rc == -EINVAL && change->action == SERVICE_KEY_RENAME)
		call_refuse(call, rc, "cannot rename the key: 'key' and 'new_key' are the same");
	else
		answer(call, rc < 0 ? rc : change->status);
}

/* Sets the change's attributes from the request's headers. Returns false if it has failed the call. */
static bool take_headers(struct call *call, const Log__V1__PutKeyRequest *request)
{
	struct key_call *own = call->state;
	Log__V1__Attributes message;
	if (request->append) {
		call_refuse(
			call, -EINVAL,
			"'headers' and 'append' cannot be used together: appending keeps the key's existing headers");
		return false;
	}
	log__v1__attributes__init(&message);
	message.headers = request->headers;
	message.n_headers = request->n_headers;
	own->change.attributes = own->attributes = malloc(sizeof *own->attributes);
	const int rc = own->attributes != NULL ? record_attributes(own->attributes, &message) : -ENOMEM;
	if (rc != 0)
		call_fail(call, rc);
	return rc == 0;
}

static bool put(struct call *call, const void *data, size_t size)
{
	struct key_call *own = call->state;
	const Log__V1__PutKeyRequest *request = call_unpack(call, &log__v1__put_key_request__descriptor, data, size);
	if (request == NULL || !lookup_log(call, request->log, request->log_id))
		return false;
	own->change.action = request->append ? SERVICE_KEY_APPEND : SERVICE_KEY_PUT;
	own->change.value = record_bytes(request->value, true);
	if (request->n_headers == 0 || take_headers(call, request))
		start(call, request->key, request->condition);
	return true;
}

static bool delete_key(struct call *call, const void *data, size_t size)
{
	struct key_call *own = call->state;
	const Log__V1__DeleteKeyRequest *request = call_unpack(call, &log__v1__delete_key_request__descriptor, data,
	                                                       size);
	if (request == NULL || !lookup_log(call, request->log, request->log_id))
		return false;
	own->change.action = SERVICE_KEY_REMOVE;
	start(call, request->key, request->condition);
	return true;
}

static bool rename_key(struct call *call, const void *data, size_t size)
{
	struct key_call *own = call->state;
	const Log__V1__RenameKeyRequest *request = call_unpack(call, &log__v1__rename_key_request__descriptor, data,
	                                                       size);
	if (request == NULL || !lookup_log(call, request->log, request->log_id))
		return false;
	own->change.action = SERVICE_KEY_RENAME;
	own->change.to = record_bytes(request->new_key, true);
	if (take_condition(call, request->new_condition, &own->change.to_version))
		start(call, request->key, request->condition);
	return true;
}

/* ---- The methods ---- */

/* Sets the outcome of a failed call. Once the service has the change, that is unknown: it may still commit, or may have
 * committed without space for the answer. */
static void stop(struct call *call)
{
	const struct key_call *own = call->state;
	if (call->status != STATUS_OK && call->outcome == NULL)
		call->outcome = own != NULL && own->waits ? "unknown" : "refused";
}

static void finish(struct call *call)
{
	struct key_call *own = call->state;
	free(own->attributes);
}

#define CHANGE                                                                                                         \
	.leave = METHOD_LOG, .action = AUTH_PRODUCE, .state_size = sizeof(struct key_call), .stop = stop,              \
	.finish = finish

const struct method key_change_put = {.path = "/log.v1.Log/PutKey", .message = put, CHANGE};
const struct method key_change_delete = {.path = "/log.v1.Log/DeleteKey", .message = delete_key, CHANGE};
const struct method key_change_rename = {.path = "/log.v1.Log/RenameKey", .message = rename_key, CHANGE};
