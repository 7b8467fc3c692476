/* The table of errors. docs/reference/errors.md has it as users see it, and net/rpc/status.h names gRPC's codes. */
#include "service/errors.h"

#include "service/attributes.h"
#include "service/readers/due.h"

#include <string.h>

#define CODE(name) -(name), #name

static const struct service_error errors[] = {
	/* errno, HTTP, gRPC, message, advice */
	{CODE(EIO), 500, 15, "the record fails its checksum at this member",
         "ask another member: this one gets its copy mended by the others"},
	{CODE(EINVAL), 400, 3, "the request is malformed", "correct it"},
	{CODE(EMSGSIZE), 413, 3, "a record is larger than 1044480 bytes, or a batch is too large",
         "a record has at most 1,044,480 bytes; send fewer records at once"},
	{CODE(E2BIG), 413, 3, SERVICE_ATTRIBUTES_TOO_LARGE, "put large data into the value"},
	{CODE(EKEYREJECTED), 401, 0, "who asks is not known",
         "show a certificate of the cluster's authority, or a token that is known"},
	{CODE(EACCES), 403, 7, "not permitted", "ask as somebody who may, such as the owner of the member"},
	{CODE(EPERM), 403, 3, "a log does not do this", "append instead"},
	{CODE(EEXIST), 412, 6, "another record has the expected offset", "read what was appended, and decide again"},
	{CODE(ENXIO), 412, 11, "the log does not reach to the expected offset", "expect a lower one"},
	{CODE(ENOENT), 404, 11, "the log does not reach to that offset yet",
         "wait for it: the log's tail tells of what is appended"},
	{CODE(ESTALE), 410, 5, "the record at this offset was trimmed",
         "begin at the log's first_offset, which /v1/logs tells"},
	{CODE(ENOSPC), 507, 8, "the disks of a majority are full", "trim the log or free space; reading goes on"},
	{CODE(EDQUOT), 507, 8, "the log has reached its cap",
         "trim the log, let its readers with keep go on, or raise the cap in its retention"},
	{CODE(ETIME), 408, 0, "the request did not come in time", "send it again, at 64 KiB a second or faster"},
	{CODE(EAGAIN), 503, 8, "too much is under way here", "ask again in a moment"},
	{CODE(EHOSTUNREACH), 503, 14, "no leader could be reached in time", "ask again: nothing has happened"},
	{CODE(ESHUTDOWN), 503, 14, "the member is stopping, or its disk has failed", "ask another member"},
	{CODE(ENOMEM), 503, 8, "there is no memory for it here", "ask again in a moment"},
	{CODE(ETIMEDOUT), 504, 4, "not known to be committed in time; it may yet be",
         "it may yet happen: look before it is sent again"},
	{CODE(ECONNABORTED), 503, 2, "the member failed; it may have been committed",
         "it may have happened: look before it is sent again"},
	{CODE(EOPNOTSUPP), 501, 0, "this is not understood here", "ask in another way"},
	{CODE(EBUSY), 409, 9, "another change of the members is under way, or the last voter would go",
         "ask again in a moment"},
	{CODE(EIDRM), 410, 5, "the log was removed",
         "look its name up again: a new log of that name has another id, and begins at offset 0"},
	{CODE(EREMCHG), 410, 9, "this member belongs to another cluster",
         "after a restore or a recovery, offsets may name other records: check the ones that you remember"},
	{CODE(ENOTEMPTY), 409, 9, "the log still has records",
         "DELETE its records below its next_offset, and ask again"},
	{CODE(EMLINK), 507, 8, "there are too many logs", "remove a log, and ask again"},
	{CODE(EOVERFLOW), 409, 9, "the reader remembers too many single records",
         "handle or skip earlier records first, or move the reader"},
	{CODE(EPROTONOSUPPORT), 409, 9, "a member runs an older version",
         "ask again when all members are upgraded and running"},
	{CODE(EUCLEAN), 500, 15, "damage on the member's disk hides where the logs end",
         "restore the cluster from a backup"},
	{CODE(ENODATA), 400, 3, "a compacted log takes only records with a key",
         "give each record a key, in the header Clog-Key or the JSON field key; or PUT a value to the log's /keys/KEY"},
	{CODE(EDOM), 400, 3, SERVICE_DUE_MALFORMED, "correct the header; a time without a zone is in UTC"},
	{CODE(ERANGE), 409, 9, SERVICE_DUE_OVERTAKEN,
         "PUT true to the /keep of each of the log's readers, or a longer age to its /retention"},
	{CODE(EMEDIUMTYPE), 409, 9, "the log is not compacted", "PUT true to the log's /compact first"},
	{CODE(ENOBUFS), 507, 8, "the log has more keys than a member can index: 1,048,576, in 128 MiB",
         "remove keys and compact the log, or read it by offset"},
	{CODE(ENOLCK), 0, 9, "a lock that the change relies on is not held any more", NULL},
	{CODE(EKEYEXPIRED), 0, 10, "the session has ended", NULL},
	{CODE(ENOSYS), 0, 12, "this member cannot do that", NULL},
	{CODE(EBADMSG), 0, 15, "the record fails its checksum at this member", NULL},
	{0},
};

const struct service_error *service_error(int code)
{
	const struct service_error *row = errors;
	while (row->code != 0 && row->code != code)
		row++;
	return row;
}

const struct service_error *service_error_named(const char *name, size_t size)
{
	const struct service_error *row = errors;
	while (row->code != 0 && (strlen(row->name) != size || memcmp(row->name, name, size) != 0))
		row++;
	return row;
}
