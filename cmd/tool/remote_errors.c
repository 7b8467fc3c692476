/* The sentences for requests that have failed. */
#include "cmd/tool/remote.h"

#include "base/error/error.h"
#include "client/client.h"
#include "cmd/tool/clog.h"

#include <errno.h>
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
		return "the log has reached its size cap; check its name, then raise the cap with 'clog retain LOG "
		       "--cap SIZE'";
	case -ENODATA:
		return "the log is compacted, so every record needs a key";
	case -ENOPROTOOPT:
	case -ETOOMANYREFS:
	case -EREMOTEIO:
	case -EDOM:
	case -ERANGE:
		return service_error(status)->message;
	default:
		return strerror(-status);
	}
}

int remote_fail(const struct remote *remote, int status, const char *what, struct clog_error *err)
{
	/* Do not advise turning compaction on: the wrong log would refuse its writers and lose its history. */
	if (status == -EMEDIUMTYPE)
		return clog_fail(err, status,
		                 "%s: the log is not compacted; name a compacted log instead of '%s'%s, or create one "
		                 "with 'clog log create NAME --compact'",
		                 what, remote_log(remote).name, remote_log_name()[0] == '\0' ? " with --log" : "");
	const bool says_all = status == -EIDRM || status == -EREMCHG || status == -EDQUOT || status == -EDOM ||
	                      status == -ERANGE;
	const char *const sentence = says_all ? "" : client_sentence(remote->clients[0]);
	/* Only a server gives these, so the sentence is about this call, and is more exact than the meaning. */
	const bool from_server = status == -EPROTONOSUPPORT || status == -ESHUTDOWN || status == -EIO ||
	                         status == -EUCLEAN || status == -ENOSPC;
	const char *const meaning = remote_meaning(status);
	/* After its own message for a cap, the server may name a reader that is to blame. */
	const char *const cause = status == -EDQUOT ? strstr(client_sentence(remote->clients[0]), "; ") : NULL;
	if (sentence[0] == '\0')
		clog_error_set(err, status, "%s: %s%s", what, meaning, cause != NULL ? cause : "");
	else if (from_server || strcasestr(sentence, meaning) != NULL)
		clog_error_set(err, status, "%s: %s", what, sentence);
	else
		clog_error_set(err, status, "%s: %s: %s", what, meaning, sentence);
	return CLOG_FAILED;
}

int remote_explain_as(struct remote *remote, const struct service_command *command, int status, const char *what,
                      struct clog_error *err)
{
	char text[SERVICE_REASON_SIZE];
	if (status == -ENOTEMPTY)
		return clog_fail(err, status,
		                 "%s: the log is not empty; if you do mean '%s', add --force, which deletes its "
		                 "records for good",
		                 what, remote_log(remote).name);
	/* Only the server knows which member is too old, and what is invalid. */
	const char *const reason = status == -EPROTONOSUPPORT || status == -EINVAL
	                                   ? client_sentence(remote->clients[0])
	                                   : service_log_reason(remote->service, command, status, text);
	if (reason == NULL)
		return remote_fail(remote, status,
		                   service_unknown(status) ? "the outcome is unknown (the change may still take effect)"
		                                           : what,
		                   err);
	clog_error_set(err, status, "%s: %s", what, reason);
	return CLOG_FAILED;
}

int remote_explain(struct remote *remote, const struct service_command *command, int status, struct clog_error *err)
{
	return remote_explain_as(remote, command, status, "nothing was changed", err);
}
