/* The sentences for requests that have failed, or whose answer may be incomplete. */
#include "cmd/tool/remote.h"

#include "base/error/error.h"
#include "client/client.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

const char *remote_meaning(int status)
{
	switch (status) {
	case -EACCES:
		return "permission denied";
	case -EHOSTUNREACH:
		return "timed out waiting for a server or a leader";
	case -ETIMEDOUT:
		return "the request timed out";
	case -ECONNABORTED:
		return "the connection was lost before the server answered";
	case -ESHUTDOWN:
		return "the server is shutting down, or its disk has failed";
	case -EAGAIN:
		return "too many requests in progress; try again";
	case -EPROTONOSUPPORT:
		return "this operation requires a newer version of clog";
	case -EKEYEXPIRED:
		return "this client's session with the server has expired";
	case -EIDRM:
		return "the log was removed";
	case -EREMCHG:
		return CLIENT_REPLACED_SENTENCE;
	case -EIO:
		return "the data on the server is corrupt (checksum mismatch)";
	case -EDQUOT:
	case -ENODATA:
	case -ENOPROTOOPT:
	case -ETOOMANYREFS:
	case -EREMOTEIO:
	case -EDOM:
	case -ERANGE:
		return refusal_of(status)->sentence;
	default:
		return strerror(-status);
	}
}

/* Whether a server's answer leaves something out: that the client has kept trying, or that it was denied. */
static bool needs_meaning(const struct clog_error *cause)
{
	return cause->code == -EHOSTUNREACH || service_unknown(cause->code) || cause->code == -EAGAIN ||
	       cause->code == -EKEYEXPIRED || cause->code == -EACCES;
}

int remote_fail(const struct remote *remote, int status, const char *what, struct clog_error *err)
{
	/* Do not advise turning compaction on: the wrong log would refuse its writers and lose its history. */
	if (status == -EMEDIUMTYPE)
		return clog_fail(err, status,
		                 "%s: the log is not compacted; name a compacted log instead of '%s'%s, or create one "
		                 "with 'clog log create NAME --compact'",
		                 what, remote_log(remote).name, remote_log_name()[0] == '\0' ? " with --log" : "");
	const struct clog_error *const cause = client_cause(remote->clients[0]);
	const bool is_answer = cause->code == status;
	/* A client refuses these by itself too, and then its cause is about another call. */
	const bool says_all = status == -EIDRM || status == -EREMCHG || status == -EDOM || status == -ERANGE ||
	                      (status == -EDQUOT && !is_answer);
	if (says_all || cause->text[0] == '\0')
		clog_error_set(err, status, "%s: %s", what, remote_meaning(status));
	else if (is_answer && !needs_meaning(cause))
		clog_error_set(err, status, "%s: %s", what, cause->text);
	else
		clog_error_set(err, status, "%s: %s: %s", what, remote_meaning(status), cause->text);
	err->refusal = says_all ? REFUSAL_NONE : cause->refusal;
	if (status == -EDQUOT || (status == -EHOSTUNREACH && refusal_row(err->refusal)->advice == NULL))
		err->refusal = refusal_of(status)->refusal;
	else if (err->refusal == refusal_of(cause->code)->refusal && status != -EHOSTUNREACH)
		err->refusal = REFUSAL_NONE; /* the advice for an errno's usual cause suits only some commands */
	return CLOG_FAILED;
}

void remote_warn_of_cut(const struct service_log *log, bool kept, uint64_t since_ns, uint64_t offset)
{
	const char *const trimmed = output_errors_are_for_people()
	                                    ? "trimmed; 'clog read --history PLACE' also shows the saved ones"
	                                    : "trimmed";
	if (service_log_may_lack(log, kept, since_ns, offset))
		fprintf(stderr,
		        "clog: the range may be incomplete: the records of '%s' before offset %" PRIu64 " were %s\n",
		        log->name, kept ? service_log_start(log) : log->first_offset,
		        !kept && log->compacted > 0 ? "compacted; 'clog read --kept' also shows those that remain"
		                                    : trimmed);
}

int remote_explain_as(struct remote *remote, const struct service_command *command, int status, const char *what,
                      struct clog_error *err)
{
	struct clog_error cause;
	if (status == -ENOTEMPTY)
		return clog_fail(err, status,
		                 "%s: the log is not empty; if you do mean '%s', add --force, which deletes its "
		                 "records for good",
		                 what, remote_log(remote).name);
	/* Only the server knows which member is too old, and what is invalid. */
	if (status == -EPROTONOSUPPORT || status == -EINVAL)
		cause = *client_cause(remote->clients[0]);
	else if (!service_explain(remote->service, command, status, &cause))
		return remote_fail(remote, status,
		                   service_unknown(status) ? "the outcome is unknown (the change may still take effect)"
		                                           : what,
		                   err);
	cause.code = status;
	if (command->kind == SERVICE_TRIM && cause.refusal == REFUSAL_OFFSET_PAST_END) /* from an older server */
		cause.refusal = REFUSAL_TRIM_PAST_END;
	clog_error_wrap(err, &cause, "%s: %s", what, cause.text);
	return CLOG_FAILED;
}

int remote_explain(struct remote *remote, const struct service_command *command, int status, struct clog_error *err)
{
	return remote_explain_as(remote, command, status, "nothing was changed", err);
}
