/* The table of errors. docs/reference/errors.md has it as users see it, and net/rpc/status.h names gRPC's codes. */
#include "service/errors.h"

#include "service/attributes.h"
#include "service/ids.h"
#include "service/readers/due.h"

#include <string.h>

#define CODE(name) -(name), #name

static const struct service_error errors[] = {
	/* errno, HTTP, gRPC, message, advice */
	{CODE(EIO), 500, 15, "the record is corrupt on this member (checksum mismatch)",
         "try another member; this one is repairing its copy from the others"},
	{CODE(EINVAL), 400, 3, "invalid request", "correct the request and try again"},
	{CODE(EMSGSIZE), 413, 3, "record too large (at most 1044480 bytes), or batch too large",
         "keep each record within 1,044,480 bytes and send fewer records per request"},
	{CODE(E2BIG), 413, 3, SERVICE_ATTRIBUTES_TOO_LARGE,
         "move large data from the key and headers into the record's value"},
	{CODE(EKEYREJECTED), 401, 0, "authentication failed",
         "send 'Authorization: Bearer TOKEN' with a token from 'clog token create', or present a certificate signed by "
         "the cluster's CA"},
	{CODE(EACCES), 403, 7, "permission denied",
         "use a token or certificate that has the required right, or ask an administrator for it"},
	{CODE(EPERM), 403, 3, "this operation is not allowed on an append-only log", "append a new record instead"},
	{CODE(EEXIST), 412, 6, "the expected offset is already taken by another record",
         "read the new records, then retry at the new end of the log if you still need to"},
	{CODE(ENXIO), 412, 11, "the expected offset is past the end of the log",
         "use the log's next_offset as the expected offset"},
	{CODE(ENOENT), 404, 11, "no record at that offset yet",
         "read below the log's next_offset (see GET /v1/logs), try again later, or follow the log's /tail to get "
         "records as they are appended"},
	{CODE(ESTALE), 410, 5, "the record at that offset has been trimmed",
         "start at the log's first_offset (see GET /v1/logs)"},
	{CODE(ENOSPC), 507, 8, "the cluster is out of disk space",
         "free some disk space, or trim records that you no longer need; reads still work"},
	{CODE(EDQUOT), 507, 8, "the log has reached its size cap",
         "raise the cap, let readers that have 'keep' turned on catch up, or trim records that you no longer need"},
	{CODE(ETIME), 408, 0, "timed out waiting for the rest of the request",
         "send the request again at a rate of at least 64 KiB per second"},
	{CODE(EAGAIN), 503, 8, "too many requests in progress", "try again in a moment"},
	{CODE(EHOSTUNREACH), 503, 14, "timed out trying to reach the cluster's leader",
         "the request had no effect; check that most members are running (GET /v1/members), then try again"},
	{CODE(ESHUTDOWN), 503, 14, "this member is shutting down, or its disk has failed", "try another member"},
	{CODE(ENOMEM), 503, 8, "the server is out of memory", "try again in a moment"},
	{CODE(ETIMEDOUT), 504, 4, "timed out waiting for the commit; the outcome is unknown",
         "the request may still take effect; check whether it did before you retry"},
	{CODE(ECONNABORTED), 503, 2, "the member failed during the request; the outcome is unknown",
         "the request may have taken effect; check whether it did before you retry"},
	{CODE(EOPNOTSUPP), 501, 0, "the server does not support this kind of request",
         "see the HTTP reference for the supported requests"},
	{CODE(EBUSY), 409, 9,
         "cannot change the cluster's membership: another change is in progress, or no voter would remain",
         "try again in a moment"},
	{CODE(EIDRM), 410, 5, "the log was removed",
         "look up the log by name again; if it was recreated, it has a new id and starts at offset 0"},
	{CODE(EREMCHG), 410, 9, "this member belongs to another cluster",
         "if the cluster was restored or recovered, check your saved offsets: they may now point to other records"},
	{CODE(ENOTEMPTY), 409, 9, "the log is not empty",
         "this request removes the whole log, so check the path; to lose all its records for good, first DELETE its "
         "/records?below=NEXT_OFFSET"},
	{CODE(EMLINK), 507, 8, "too many logs", "remove a log that you no longer need, then try again"},
	{CODE(EOVERFLOW), 409, 9,
         "too many records were acknowledged or skipped while earlier ones are still unfinished",
         "acknowledge or skip the earlier records first, or move the reader"},
	{CODE(EPROTONOSUPPORT), 409, 9,
         "a member runs an older version of clog or is unreachable; upgrade or start that member",
         "try again when all members are upgraded and running"},
	{CODE(EUCLEAN), 500, 15, "data on this member's disk is corrupt, so it cannot determine where the logs end",
         "restore the cluster from a backup"},
	{CODE(ENODATA), 400, 3, "the log is compacted, so every record needs a key",
         "set a key in the Clog-Key header or the JSON field 'key', or PUT the value to the log's /keys/KEY"},
	{CODE(EDOM), 400, 3, SERVICE_DUE_MALFORMED,
         "correct the 'clog.due' header (times are in UTC unless you specify a time zone)"},
	{CODE(ERANGE), 409, 9, SERVICE_DUE_OVERTAKEN,
         "increase the log's maximum age (PUT /retention), or make the workers' reader keep its unfinished jobs "
         "(PUT true to its /keep)"},
	{CODE(EMEDIUMTYPE), 409, 9, "the log is not compacted",
         "check the log's name, or create a log for keys and PUT 'true' to its /compact; such a log drops replaced "
         "values and refuses records without a key"},
	{CODE(ETXTBSY), 409, 9, "replaced or removed values are still readable, because a reader holds compaction back",
         "see the log's /readers; once the reader has caught up, or was moved or removed, compact the log again"},
	{CODE(ENOBUFS), 507, 8, "the log has too many keys to index (at most 1,048,576 keys or 128 MiB)",
         "delete some keys and compact the log, or read it by offset"},
	{CODE(ESRCH), 404, 5, "no such holder of a lock on that key", "see the log's /locks for the current holders"},
	{CODE(ENOPROTOOPT), 409, 9, SERVICE_IDS_OFF,
         "if they are on, upgrade the leader; without an id, a retry may store the records twice"},
	{CODE(ETOOMANYREFS), 503, 8, SERVICE_IDS_FULL,
         "try again later, send more records with each id, or shorten the window with 'clog ids'"},
	{CODE(EREMOTEIO), 503, 15, "the leader's list of recent append ids is corrupt",
         "try again later; ids work again when the list is repaired, or at the latest after one window"},
	{CODE(ECANCELED), 0, 0, "an administrator broke the lock", NULL},
	{CODE(ENOLCK), 0, 9, "the write was rejected because the client no longer holds the lock", NULL},
	{CODE(EKEYEXPIRED), 0, 10, "the producer session has expired", NULL},
	{CODE(ENOSYS), 0, 12, "this member does not support the request", NULL},
	{CODE(EBADMSG), 0, 15, "the record is corrupt on this member (checksum mismatch)", NULL},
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
