/* ending: the ways to end a call, all of which come to call_finish. */
#include "net/rpc/private.h"

void call_succeed(struct call *call)
{
	call_finish(call, STATUS_OK, REFUSAL_NONE, NULL);
}

void call_refuse_for(struct call *call, const struct clog_error *cause)
{
	const enum refusal refusal = clog_error_refusal(cause);
	if (call->done)
		return;
	/* The status of ENOENT is OUT_OF_RANGE, which suits only an offset. */
	const bool is_absent = cause->code == -ENOENT && refusal != REFUSAL_NO_RECORD_YET;
	call->error = cause->code;
	call_finish(call, is_absent ? STATUS_NOT_FOUND : status_of(cause->code),
	            refusal != REFUSAL_NONE ? refusal : REFUSAL_INTERNAL_ERROR, cause->text);
}

void call_refuse_as(struct call *call, enum refusal refusal, const char *message)
{
	struct clog_error cause;
	clog_error_as(&cause, refusal, "%s", message != NULL ? message : refusal_row(refusal)->sentence);
	call_refuse_for(call, &cause);
}

void call_refuse(struct call *call, int error, const char *message)
{
	struct clog_error cause;
	if (call->done)
		return;
	if (message != NULL)
		clog_error_set(&cause, error, "%s", message);
	else
		gate_explain(&call->caller, NULL, error, call->log.id, &cause);
	call_refuse_for(call, &cause);
}

void call_fail(struct call *call, int error)
{
	call_refuse(call, error, NULL);
}

void call_fail_reader(struct call *call, int error)
{
	if (error == -EIDRM)
		call_refuse_as(call, REFUSAL_READER_REMOVED, NULL);
	else if (error == -EPERM)
		call_refuse_as(call, REFUSAL_HISTORY_READER, NULL);
	else
		call_fail(call, error);
}

void call_shut_down(struct call *call)
{
	call_fail(call, -ESHUTDOWN);
}
