#include "net/http/http_status.h"

#include <errno.h>
#include <stddef.h>

static const struct http_meaning statuses[] = {
	/* The last resort: first, so that it is easily found. */
	{-EIO, "EIO", 500, false, "the record fails its checksum at this member",
         "ask another member: this one gets its copy mended by the others"},
	{-EINVAL, "EINVAL", 400, false, "the request is malformed", "correct it"},
	{-EMSGSIZE, "EMSGSIZE", 413, false, "a record or a batch is too large",
         "a record has at most 1,044,480 bytes; send fewer records at once"},
	{-EKEYREJECTED, "EKEYREJECTED", 401, false, "who asks is not known",
         "show a certificate of the cluster's authority, or a token that is known"},
	{-EACCES, "EACCES", 403, false, "who asks may not do this",
         "ask as somebody who may, such as the owner of the member"},
	{-EPERM, "EPERM", 403, false, "a log does not do this", "append instead"},
	{-EEXIST, "EEXIST", 412, false, "there is a record at the expected offset already",
         "read what was appended, and decide again"},
	{-ENXIO, "ENXIO", 412, false, "the log does not reach to the expected offset", "expect a lower one"},
	{-ENOENT, "ENOENT", 404, false, "there is no record at this offset yet",
         "wait for it: the log's tail tells of what is appended"},
	{-ESTALE, "ESTALE", 410, false, "the record at this offset was trimmed",
         "begin at the log's first_offset, which /v1/logs tells"},
	{-ENOSPC, "ENOSPC", 507, false, "the disks of a majority are full",
         "trim the log or free space; reading goes on"},
	{-ETIME, "ETIME", 408, false, "the request did not come in time",
         "send it again, at 64 KiB a second or faster"},
	{-EAGAIN, "EAGAIN", 503, false, "too much is under way here", "ask again in a moment"},
	{-EHOSTUNREACH, "EHOSTUNREACH", 503, false, "there was no leader to take it in time",
         "ask again: nothing has happened"},
	{-ESHUTDOWN, "ESHUTDOWN", 503, false, "this member is stopping, or its disk has failed", "ask another member"},
	{-ENOMEM, "ENOMEM", 503, false, "there is no memory for it here", "ask again in a moment"},
	{-ETIMEDOUT, "ETIMEDOUT", 504, true, "it was not known to be committed in time",
         "it may yet happen: look before it is sent again"},
	{-ECONNABORTED, "ECONNABORTED", 503, true, "this member failed while it was under way",
         "it may have happened: look before it is sent again"},
	{-EOPNOTSUPP, "EOPNOTSUPP", 501, false, "this is not understood here", "ask in another way"},
	{-EBUSY, "EBUSY", 409, false, "another change is under way", "ask again in a moment"},
	{-EIDRM, "EIDRM", 410, false, "the log was removed",
         "look its name up again: a new log of that name has another id, and begins at offset 0"},
	{-EREMCHG, "EREMCHG", 410, false, "this member belongs to another cluster",
         "after a restore or a recovery, offsets may name other records: check the ones that you remember"},
	{-ENOTEMPTY, "ENOTEMPTY", 409, false, "the log still has records",
         "DELETE its records below its next_offset, and ask again"},
	{-EMLINK, "EMLINK", 507, false, "there are too many logs", "remove a log, and ask again"},
	{-EPROTONOSUPPORT, "EPROTONOSUPPORT", 409, false, "a member runs an older version",
         "ask again when all members are upgraded and running"},
	{-EUCLEAN, "EUCLEAN", 500, false, "damage on the member's disk hides where the logs end",
         "restore the cluster from a backup"},
};

const struct http_meaning *http_status_of(int code)
{
	for (size_t i = 0; i < sizeof statuses / sizeof statuses[0]; i++)
		if (statuses[i].code == code)
			return &statuses[i];
	return &statuses[0];
}

int http_status_of_lookup(int code)
{
	return code == -ETIMEDOUT ? -EHOSTUNREACH : code == -ECONNABORTED ? -ESHUTDOWN : code;
}
