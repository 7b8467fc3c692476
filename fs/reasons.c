#include "fs/reasons.h"

#include "service/service.h"

#include <errno.h>
#include <linux/fuse.h>
#include <string.h>

/* Sets of operations. */
#define OP(name) (UINT64_C(1) << FUSE_##name)
#define ANY UINT64_MAX
#define MAKE (OP(CREATE) | OP(MKDIR))
#define REMOVE (OP(UNLINK) | OP(RMDIR))
#define READ (OP(READ) | OP(GETATTR) | OP(GETXATTR) | OP(LISTXATTR))
#define LOCK (OP(SETLK) | OP(SETLKW))

#define ANY_FILE NODE_NONE

#define READ_ONLY "this file is read-only"
#define JOBS "the reader's 'waiting' and 'holders' list the offsets of its jobs"
#define ADDS "'>' replaces all the settings, so use '>>' to change only some"
#define NEXT "the log's 'next' has the only offset that can be created"
#define TRIM "to delete all records below an offset for good, write it to the log's 'first'"
#define ROTATES "a log needs no rotation: set its 'retention'. For a program that rotates, use 'buffered' or spool/"
#define LOG_FILES                                                                                                      \
	"write to 'append' or 'lines', read 'stream', 'follow' or records/N, and set 'retention' or 'compact' with "   \
	"echo. Keys are in keys/, and queues in readers/NAME/; 'help' explains all files"
#define READER_FILES                                                                                                   \
	"get jobs from 'take' and write 'ok' to the same descriptor; set 'offset', 'paused', 'keep' or 'delivery' "    \
	"(timeout=, attempts=) with echo; 'help' explains all files"

/* The first row that fits counts, so a folder comes after the files in it. Advice must do no harm to a user who has
 * only mistaken the file: it says so if a step deletes something. */
static const struct row {
	int error;
	enum node_kind place; /* a kind of file, or a folder with all below it; but NODE_ROOT is only the top itself */
	uint64_t operations;
	const char *cause;    /* NULL: the service's message */
	const char *advice;
	enum reason_weight weight;
} rows[] = {
	/* Errors that refuse nothing. */
	{EINTR, ANY_FILE, ANY, NULL, NULL, REASON_NONE},
	{ENOTTY, ANY_FILE, ANY, NULL, NULL, REASON_NONE},
	{EAGAIN, NODE_LOG, READ, NULL, NULL, REASON_NONE},
	{ERANGE, ANY_FILE, OP(GETXATTR) | OP(LISTXATTR), NULL, NULL, REASON_NONE},
	{EINVAL, ANY_FILE, OP(COPY_FILE_RANGE), NULL, NULL, REASON_NONE},
	{EOPNOTSUPP, ANY_FILE, OP(FALLOCATE), NULL, NULL, REASON_NONE},

	/* Names that do not exist. */
	{ENOENT, NODE_LEADER, ANY, "the cluster has no leader",
         "read status/health, and start the members that are down", REASON_MISS},
	{ENOENT, NODE_ROOT, ANY, "no such log",
         "check the name with ls, or create the log with mkdir. Files such as 'stream' and 'keys' are in each log's "
         "folder; read .help",
         REASON_MISS},
	{ENOENT, NODE_SPOOL_STATUS, ANY, "this mount has no spool", "start it with --spool DIR", REASON_MISS},
	{ENOENT, NODE_SPOOL, ANY, "no such file",
         "create it by opening it for writing. A mount has spool/ only if it was started with --spool DIR",
         REASON_MISS},
	{ENOENT, NODE_KEYS, ANY, "no such key",
         "list keys/ to check the name, or write the file to create the key. Keys have no folders: write a / as %2F",
         REASON_MISS},
	{ENOENT, NODE_RECORDS, ANY, "no such record",
         "the log has the offsets from its 'first' to just below its 'next'", REASON_MISS},
	{ENOENT, NODE_PARTS, ANY, "no such part", "list parts/ for the names", REASON_MISS},
	{ENOENT, NODE_SINCE, ANY, "invalid time",
         "use a name such as since/1h, since/2027-01-31T09:00 or since/14:00..14:05", REASON_MISS},
	{ENOENT, NODE_DUE, ANY, "files in due/ can only be written",
         "the jobs are in the log's records/, and in a reader's 'waiting'", REASON_MISS},
	{ENOENT, NODE_ONCE, ANY, "files in once/ can only be written", "the records are in the log's records/",
         REASON_MISS},
	{ENOENT, NODE_READER, ANY, "a reader has no such file", READER_FILES, REASON_MISS},
	{ENOENT, NODE_READERS, ANY, "no such reader",
         "list readers/ to check the name, or create the reader with mkdir", REASON_MISS},
	{ENOENT, NODE_LOG, ANY, "a log has no such file", LOG_FILES, REASON_MISS},
	{ENOENT, NODE_MEMBER, ANY, "a member has no such file", "list its folder for the names", REASON_MISS},
	{ENOENT, NODE_CLUSTER, ANY, "no such member",
         "list cluster/ for the names. The link 'leader' is at the top of the mount", REASON_MISS},
	{ENOENT, ANY_FILE, ANY, "no such file",
         "list the folder for the names. The members are in cluster/, and 'leader' is at the top of the mount",
         REASON_MISS},
	{ENAMETOOLONG, ANY_FILE, ANY, "the name is too long (at most 255 bytes)", "choose a shorter one"},
	{ENODATA, ANY_FILE, OP(GETXATTR), "no such extended attribute",
         "'getfattr -d' lists those of a record, key or job", REASON_MISS},
	{EOPNOTSUPP, ANY_FILE, OP(SETXATTR), "extended attributes are read-only",
         "give a new record its key and headers with 'clog append --key KEY --header NAME=VALUE'", REASON_MISS},

	/* Operations that a file does not have. */
	{EPERM, ANY_FILE, OP(LINK) | OP(SYMLINK), "cannot create links in the mount",
         "copy the file, or create a symbolic link outside the mount"},
	{EPERM, ANY_FILE, OP(MKNOD), "cannot create pipes, sockets or devices in the mount",
         "write to a log's 'append', and read its 'follow'"},
	{EPERM, NODE_ONCE_FILE, OP(FALLOCATE), "a record cannot have a hole or reserved space",
         "write it in one piece; copy a sparse file with 'dd bs=1M'"},
	{EPERM, ANY_FILE, OP(FALLOCATE), "cannot reserve space in a log",
         "just write to it; 'retention' limits its size"},
	{EPERM, NODE_SPOOL, OP(MKDIR), "spool/ cannot have folders", "put the file directly into spool/"},
	{EPERM, NODE_SPOOL, OP(RENAME), "a file can be renamed only within its spool/",
         "leave rotated files there; they are empty"},
	{EXDEV, NODE_SPOOL, ANY, "a file cannot be renamed into another log", "its lines are in this log's 'stream'"},
	{EPERM, NODE_KEYS, OP(MKDIR), "keys/ cannot have folders",
         "use a flat name such as db.host, or db%2Fhost for the key db/host"},
	{EPERM, NODE_KEYS, OP(RENAME), "a key can be renamed only within keys/", "copy it with cp instead"},
	{EXDEV, ANY_FILE, ANY, "cannot rename a key into another log", "copy it and remove it, as mv does",
         REASON_MISS},
	{EPERM, NODE_KEYS, OP(LOOKUP) | OP(UNLINK), "cannot remove a name with a condition",
         "remove the key by its plain name"},
	{EPERM, NODE_RECORDS, OP(UNLINK), "cannot remove a single record", TRIM},
	{EPERM, NODE_PARTS, OP(UNLINK), "cannot remove a part", TRIM},
	{EPERM, NODE_RETENTION, OP(UNLINK), "cannot remove a setting", "write 'all' to it to keep all records"},
	{EPERM, NODE_READER, REMOVE, "a reader's files cannot be removed",
         "write to a setting to change it, or remove the whole reader with rmdir"},
	{EPERM, NODE_LOG, REMOVE, "a log's own files and folders cannot be removed",
         "write to a setting to change it. To delete all its records for good, run 'cat next > first' in its folder; "
         "rmdir then removes any log but "
         "'log'"},
	{EPERM, NODE_MEMBER, REMOVE, "a member's files cannot be removed",
         "to take the member out of the cluster, see 'clog help member'"},
	{EPERM, ANY_FILE, REMOVE, "this is a fixed part of the mount, and cannot be removed",
         "only logs, readers and keys can; to get rid of the mount, run umount"},
	{EPERM, NODE_CLAIM, OP(WRITE), "a record must come in a single write",
         "check whether the first write was appended, and create the next offset for more"},
	{EPERM, NODE_ONCE_FILE, OP(WRITE), "a record must come in a single write, and the first may have been appended",
         "put the record into a file and cp that, or use 'clog append --id'"},
	{ESTALE, NODE_ONCE_FILE, OP(WRITE), "the file's id was lost when the mount's process crashed",
         "open the file again, and repeat the write"},
	{ETIMEDOUT, NODE_ONCE_FILE, OP(WRITE), NULL, "repeat the write now; the id prevents a duplicate"},
	{EPERM, NODE_ONCE, MAKE, "once/ cannot have folders",
         "write the record to a file that is named for its id, such as once/order-1003"},
	{EPERM, NODE_RECORDS, MAKE, "cannot create this in records/, and records cannot be edited",
         "write to the log's 'append'. To insist on an offset, create the number in 'next' exclusively (set -C)"},
	{EPERM, NODE_RECORDS, ANY, "records cannot be changed or renamed",
         "write a new one to the log's 'append', or use keys/ for values that change"},
	{EPERM, NODE_ROOT, OP(RENAME), "cannot rename a log",
         "create another with mkdir, and copy the records to it, such as with 'cat OLD/stream > NEW/lines' for lines "
         "of text"},
	{EPERM, NODE_READERS, OP(RENAME), "cannot rename a reader or its files",
         "create another reader with mkdir, and copy 'offset' and the settings to it"},
	{EPERM, NODE_LINES, OP(RENAME), "cannot rename this file", ROTATES},
	{EPERM, NODE_APPEND, OP(RENAME), "cannot rename this file", ROTATES},
	{EPERM, NODE_BUFFERED, OP(RENAME), "this file can be renamed only within its folder, and that has no effect",
         "a log needs no rotation: set its 'retention'"},
	{EPERM, ANY_FILE, OP(RENAME), "only files in keys/ can be renamed",
         "copy it with cp. A log needs no rotation: set its 'retention'"},
	{EPERM, NODE_ROOT, MAKE, "cannot create a file at the top of the mount",
         "write to 'append', or create a log with mkdir and write to its 'append' or 'lines'"},
	{EPERM, NODE_READER, MAKE, "cannot create anything in a reader's folder", READER_FILES},
	{EPERM, NODE_READERS, MAKE, "a reader is a folder", "create it with mkdir"},
	{EPERM, NODE_DUE, MAKE, "due/ cannot have folders",
         "write the job to a file that is named for its time, such as due/10m"},
	{EPERM, NODE_LOG, OP(MKDIR), "cannot create a folder here",
         "create a log at the top of the mount, or a reader in a log's readers/"},
	{EPERM, NODE_LOG, MAKE,
         "cannot create a file here, not even an editor's temporary one, and records cannot be edited", LOG_FILES},
	{EPERM, NODE_CLUSTER, MAKE, "cannot create anything in cluster/",
         "to add a member, start its clogd with --join. To change one, write to its 'role'"},
	{EPERM, ANY_FILE, MAKE, "cannot create anything in this folder",
         "list it for the names; a log's settings are in the log's folder"},
	{EPERM, NODE_STREAM, OP(SETATTR), "cannot truncate the stream, or change its mode, owner or times",
         TRIM ". " REASONS_RIGHTS},
	{EPERM, NODE_STREAM, OP(OPEN), READ_ONLY, "write new records to the log's 'append' or 'lines'; " TRIM},
	{EPERM, NODE_PERIOD, OP(OPEN), READ_ONLY, "write new records to the log's 'append' or 'lines'; " TRIM},
	{EPERM, ANY_FILE, OP(SETATTR), "cannot change the mode, owner, times or size", REASONS_RIGHTS},
	{EPERM, NODE_NEXT, OP(OPEN), READ_ONLY,
         "only appends move it. To read from another offset, write to a reader's 'offset'"},
	{EPERM, NODE_LOCKS, OP(OPEN), READ_ONLY,
         "lock a key with 'flock keys/NAME COMMAND'; 'clog help key' shows how to break a lock"},
	{EPERM, NODE_READER, OP(OPEN), READ_ONLY,
         "add jobs through the log's 'append', answer them on 'take', and steer the reader with 'offset', 'wake' and "
         "'skip'"},
	{EPERM, NODE_LOG, OP(OPEN), READ_ONLY,
         "write new records to the log's 'append' or 'lines'; its 'retention' removes old ones"},
	{EPERM, NODE_MEMBER, OP(OPEN), READ_ONLY,
         "to change a member, write voter, standby, spare or leader to its 'role'"},
	{EPERM, NODE_ERRORS, OP(OPEN), READ_ONLY, "it needs no clearing, since new lines replace the oldest"},
	{EPERM, NODE_STATUS, OP(OPEN), READ_ONLY,
         "it shows the server's state; change options where clogd is started, and a log's settings in its folder"},

	/* Keys and locks. */
	{EAGAIN, ANY_FILE, LOCK, "somebody else holds the lock",
         "wait for it, without flock's -n; the log's 'locks' lists the holders of keys", REASON_MISS},
	{ENOLCK, ANY_FILE, ANY, "the lock was lost, or not granted in time", "close the file, and lock it again"},
	{EEXIST, NODE_KEYS, ANY, "the key exists, or does not have the expected version",
         "read it again; 'getfattr -n user.clog.offset' shows its version", REASON_MISS},
	{EINVAL, ANY_FILE, OP(RENAME), "cannot exchange keys, or rename one from a name with a condition",
         "use a plain rename"},
	{EBUSY, NODE_KEYS, ANY, "the file is being stored", "try again"},
	{EIO, NODE_KEYS, ANY, "the file's writer or clogd was killed, or a record is damaged",
         "open the file again, and read status/health if that fails too"},
	{EMEDIUMTYPE, ANY_FILE, ANY, NULL, REASONS_NEW_LOG},
	{ESTALE, NODE_KEYS, ANY, NULL, NULL, REASON_NONE},

	/* Readers and jobs. */
	{EBADF, NODE_PENDING_JOB, OP(WRITE), "cannot acknowledge through a write-only file",
         "read and answer on one descriptor: { handler && echo ok >&0; } <> pending"},
	{EALREADY, NODE_READER, ANY, "the job already has its answer", "open the file again for the next job"},
	{ECANCELED, NODE_READER, ANY, "this worker has lost the job: it timed out, or the reader was changed",
         "open the file again. For slow jobs, add a longer timeout= to 'delivery' with '>>'"},
	{ENODATA, NODE_READER, OP(WRITE), "cannot acknowledge more than was read",
         "read the lines from this descriptor first"},
	{EPERM, NODE_READER, READ | OP(WRITE), "this reader is reserved for 'clog history save'",
         "use a reader of your own, or read the saved records with 'clog read --history PLACE'"},
	{EBUSY, NODE_READER, READ, "another consumer is using the reader",
         "see its 'holders', or create a reader of your own"},
	{EINVAL, NODE_LOG, OP(READ), "this file does not support splice(2), sendfile(2) or mmap(2)", "use read(2)",
         REASON_MISS},
	{ESPIPE, ANY_FILE, ANY, "cannot seek back to acknowledged records",
         "read the log's 'stream', or write to the reader's 'offset'"},

	/* Records. */
	{ESTALE, ANY_FILE, OP(READ) | OP(WRITE), "the records were trimmed, or the file is out of date",
         "open it again; the log's 'first' is the oldest offset"},
	{ESTALE, ANY_FILE, ANY, "the file, or its log or reader, was removed", "open it again by its full path",
         REASON_MISS},
	{EIDRM, ANY_FILE, ANY, "the log or reader was removed", "open the file again by its full path"},
	{EMSGSIZE, NODE_KEYS, ANY, NULL, "compress the value, or spread it over several keys"},
	{EMSGSIZE, NODE_LINES, ANY, NULL, "shorten the line, or mount with --long-lines split"},
	{EMSGSIZE, NODE_LOG, ANY, NULL, "write smaller pieces, or write many lines to 'lines'"},
	{EFBIG, ANY_FILE, ANY, "the write exceeds the program's file size limit", "raise 'ulimit -f'"},
	{EEXIST, NODE_RECORDS, ANY, NULL, NEXT},
	{EINVAL, NODE_READER_SKIP, ANY, NULL, JOBS},
	{EINVAL, NODE_READER_WAKE, ANY, NULL, JOBS},
	{EINVAL, NODE_RETENTION, ANY, NULL, "bytes= and age= delete old records, and cap= refuses new ones. " ADDS},
	{EINVAL, NODE_READER_DELIVERY, ANY, NULL, ADDS},
	{ENXIO, ANY_FILE, ANY, NULL, NEXT},
	{EIO, NODE_LINES, ~READ, "an unfinished line was lost in a crash or a failed write",
         "open the file again, and repeat that line"},
	{EIO, NODE_BUFFERED, ~READ, "this open file may have lost lines that it had accepted",
         "open the file again, and check the log for the lines since the last successful fsync"},
	{ETIMEDOUT, NODE_BUFFERED, ANY, "the lines are not appended yet, and the outcome is unknown",
         "they stay queued unless this list reports a loss, so do not write them again. Read status/health"},
	{EIO, ANY_FILE, ANY, NULL, "try another member, and read status/health"},
	{ERANGE, NODE_DUE, ANY, "the log's retention would delete the record before it is due",
         "add a higher age= to the log's 'retention' with '>>', or write yes to 'keep' of the workers' reader"},
	{EDQUOT, ANY_FILE, ANY, NULL, "add a higher cap= to the log's 'retention' with '>>', or trim the log"},
	{ENOSPC, ANY_FILE, ANY, NULL, "free some disk space; status/health has the details"},

	/* The mount and the cluster. */
	{EACCES, ANY_FILE, ANY, "this user, or the mount's certificate or token, lacks the right",
         "ask an administrator to check the access list and the mount's --mode"},
	{EBADF, ANY_FILE, ANY, "the file is not open any more", "open it again"},
	{EAGAIN, ANY_FILE, ANY, "there is no leader yet, or too many requests are in progress", "try again",
         REASON_MISS},
	{EHOSTUNREACH, ANY_FILE, ANY, NULL,
         "nothing was changed. Read status/health, and start the members that are down"},
	{ETIMEDOUT, ANY_FILE, ANY, NULL, "read status/health, and check whether it took effect before you retry"},
	{ESHUTDOWN, ANY_FILE, ANY, NULL, "try again after the restart, or use another member"},
};

static bool lies_in(enum node_kind kind, enum node_kind place)
{
	while (kind != place && kind != NODE_NONE && place != NODE_ROOT)
		kind = node_type(kind)->folder;
	return kind == place;
}

struct reason reasons_find(uint32_t opcode, enum node_kind kind, int error)
{
	const uint64_t operation = opcode == FUSE_RENAME2 ? OP(RENAME) : UINT64_C(1) << (opcode < 64 ? opcode : 0);
	const char *const message = refusal_of(error)->sentence;
	const char *const cause = message != NULL ? message : strerror(-error);
	for (const struct row *row = rows; row < rows + sizeof rows / sizeof rows[0]; row++)
		if (row->error == -error && (row->operations & operation) != 0 && lies_in(kind, row->place))
			return (struct reason){row->cause != NULL ? row->cause : cause, row->advice, row->weight};
	return (struct reason){.cause = cause};
}
