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
	uint64_t operations;
	enum node_kind place; /* a kind of file, or a folder with all below it; but NODE_ROOT is only the top itself */
	const char *cause;    /* NULL: the service's message */
	const char *advice;
	enum reason_weight weight;
} rows[] = {
	/* Errors that refuse nothing. */
	{EINTR, ANY, ANY_FILE, NULL, NULL, REASON_NONE},
	{ENOTTY, ANY, ANY_FILE, NULL, NULL, REASON_NONE},
	{EAGAIN, READ, NODE_LOG, NULL, NULL, REASON_NONE},
	{ERANGE, OP(GETXATTR) | OP(LISTXATTR), ANY_FILE, NULL, NULL, REASON_NONE},
	{EINVAL, OP(COPY_FILE_RANGE), ANY_FILE, NULL, NULL, REASON_NONE},
	{EOPNOTSUPP, OP(FALLOCATE), ANY_FILE, NULL, NULL, REASON_NONE},

	/* Names that do not exist. */
	{ENOENT, ANY, NODE_LEADER, "the cluster has no leader",
         "read status/health, and start the members that are down", REASON_MISS},
	{ENOENT, ANY, NODE_ROOT, "no such log",
         "check the name with ls, or create the log with mkdir. Files such as 'stream' and 'keys' are in each log's "
         "folder; read .help",
         REASON_MISS},
	{ENOENT, ANY, NODE_KEYS, "no such key",
         "list keys/ to check the name, or write the file to create the key. Keys have no folders: write a / as %2F",
         REASON_MISS},
	{ENOENT, ANY, NODE_RECORDS, "no such record",
         "the log has the offsets from its 'first' to just below its 'next'", REASON_MISS},
	{ENOENT, ANY, NODE_PARTS, "no such part", "list parts/ for the names", REASON_MISS},
	{ENOENT, ANY, NODE_SINCE, "invalid time", "use a name such as since/1h or since/2027-01-31T09:00", REASON_MISS},
	{ENOENT, ANY, NODE_DUE, "files in due/ can only be written",
         "the jobs are in the log's records/, and in a reader's 'waiting'", REASON_MISS},
	{ENOENT, ANY, NODE_READER, "a reader has no such file", READER_FILES, REASON_MISS},
	{ENOENT, ANY, NODE_READERS, "no such reader",
         "list readers/ to check the name, or create the reader with mkdir", REASON_MISS},
	{ENOENT, ANY, NODE_LOG, "a log has no such file", LOG_FILES, REASON_MISS},
	{ENOENT, ANY, NODE_MEMBER, "a member has no such file", "list its folder for the names", REASON_MISS},
	{ENOENT, ANY, NODE_CLUSTER, "no such member",
         "list cluster/ for the names. The link 'leader' is at the top of the mount", REASON_MISS},
	{ENOENT, ANY, ANY_FILE, "no such file",
         "list the folder for the names. The members are in cluster/, and 'leader' is at the top of the mount",
         REASON_MISS},
	{ENAMETOOLONG, ANY, ANY_FILE, "the name is too long (at most 255 bytes)", "choose a shorter one"},
	{ENODATA, OP(GETXATTR), ANY_FILE, "no such extended attribute",
         "'getfattr -d' lists those of a record, key or job", REASON_MISS},
	{EOPNOTSUPP, OP(SETXATTR), ANY_FILE, "extended attributes are read-only",
         "give a new record its key and headers with 'clog append --key KEY --header NAME=VALUE'", REASON_MISS},

	/* Operations that a file does not have. */
	{EPERM, OP(LINK) | OP(SYMLINK), ANY_FILE, "cannot create links in the mount",
         "copy the file, or create a symbolic link outside the mount"},
	{EPERM, OP(MKNOD), ANY_FILE, "cannot create pipes, sockets or devices in the mount",
         "write to a log's 'append', and read its 'follow'"},
	{EPERM, OP(FALLOCATE), ANY_FILE, "cannot reserve space in a log",
         "just write to it; 'retention' limits its size"},
	{EPERM, OP(MKDIR), NODE_KEYS, "keys/ cannot have folders",
         "use a flat name such as db.host, or db%2Fhost for the key db/host"},
	{EPERM, OP(RENAME), NODE_KEYS, "a key can be renamed only within keys/", "copy it with cp instead"},
	{EXDEV, ANY, ANY_FILE, "cannot rename a key into another log", "copy it and remove it, as mv does",
         REASON_MISS},
	{EPERM, OP(LOOKUP) | OP(UNLINK), NODE_KEYS, "cannot remove a name with a condition",
         "remove the key by its plain name"},
	{EPERM, OP(UNLINK), NODE_RECORDS, "cannot remove a single record", TRIM},
	{EPERM, OP(UNLINK), NODE_PARTS, "cannot remove a part", TRIM},
	{EPERM, OP(UNLINK), NODE_RETENTION, "cannot remove a setting", "write 'all' to it to keep all records"},
	{EPERM, REMOVE, NODE_READER, "a reader's files cannot be removed",
         "write to a setting to change it, or remove the whole reader with rmdir"},
	{EPERM, REMOVE, NODE_LOG, "a log's own files and folders cannot be removed",
         "write to a setting to change it. To delete all its records for good, run 'cat next > first' in its folder; "
         "rmdir then removes any log but "
         "'log'"},
	{EPERM, REMOVE, NODE_MEMBER, "a member's files cannot be removed",
         "to take the member out of the cluster, see 'clog help member'"},
	{EPERM, REMOVE, ANY_FILE, "this is a fixed part of the mount, and cannot be removed",
         "only logs, readers and keys can; to get rid of the mount, run umount"},
	{EPERM, OP(WRITE), NODE_CLAIM, "a record must come in a single write",
         "check whether the first write was appended, and create the next offset for more"},
	{EPERM, MAKE, NODE_RECORDS, "cannot create this in records/, and records cannot be edited",
         "write to the log's 'append'. To insist on an offset, create the number in 'next' exclusively (set -C)"},
	{EPERM, ANY, NODE_RECORDS, "records cannot be changed or renamed",
         "write a new one to the log's 'append', or use keys/ for values that change"},
	{EPERM, OP(RENAME), NODE_ROOT, "cannot rename a log",
         "create another with mkdir, and copy the records to it, such as with 'cat OLD/stream > NEW/lines' for lines "
         "of text"},
	{EPERM, OP(RENAME), NODE_READERS, "cannot rename a reader or its files",
         "create another reader with mkdir, and copy 'offset' and the settings to it"},
	{EPERM, OP(RENAME), ANY_FILE, "only files in keys/ can be renamed",
         "copy it with cp. A log needs no rotation: set its 'retention'"},
	{EPERM, MAKE, NODE_ROOT, "cannot create a file at the top of the mount",
         "write to 'append', or create a log with mkdir and write to its 'append' or 'lines'"},
	{EPERM, MAKE, NODE_READER, "cannot create anything in a reader's folder", READER_FILES},
	{EPERM, MAKE, NODE_READERS, "a reader is a folder", "create it with mkdir"},
	{EPERM, MAKE, NODE_DUE, "due/ cannot have folders",
         "write the job to a file that is named for its time, such as due/10m"},
	{EPERM, OP(MKDIR), NODE_LOG, "cannot create a folder here",
         "create a log at the top of the mount, or a reader in a log's readers/"},
	{EPERM, MAKE, NODE_LOG,
         "cannot create a file here, not even an editor's temporary one, and records cannot be edited", LOG_FILES},
	{EPERM, MAKE, NODE_CLUSTER, "cannot create anything in cluster/",
         "to add a member, start its clogd with --join. To change one, write to its 'role'"},
	{EPERM, MAKE, ANY_FILE, "cannot create anything in this folder",
         "list it for the names; a log's settings are in the log's folder"},
	{EPERM, OP(SETATTR), NODE_STREAM, "cannot truncate the stream, or change its mode, owner or times",
         TRIM ". " REASONS_RIGHTS},
	{EPERM, OP(OPEN), NODE_STREAM, READ_ONLY, "write new records to the log's 'append' or 'lines'; " TRIM},
	{EPERM, OP(SETATTR), ANY_FILE, "cannot change the mode, owner, times or size", REASONS_RIGHTS},
	{EPERM, OP(OPEN), NODE_NEXT, READ_ONLY,
         "only appends move it. To read from another offset, write to a reader's 'offset'"},
	{EPERM, OP(OPEN), NODE_LOCKS, READ_ONLY,
         "lock a key with 'flock keys/NAME COMMAND'; 'clog help key' shows how to break a lock"},
	{EPERM, OP(OPEN), NODE_READER, READ_ONLY,
         "add jobs through the log's 'append', answer them on 'take', and steer the reader with 'offset', 'wake' and "
         "'skip'"},
	{EPERM, OP(OPEN), NODE_LOG, READ_ONLY,
         "write new records to the log's 'append' or 'lines'; its 'retention' removes old ones"},
	{EPERM, OP(OPEN), NODE_MEMBER, READ_ONLY,
         "to change a member, write voter, standby, spare or leader to its 'role'"},
	{EPERM, OP(OPEN), NODE_ERRORS, READ_ONLY, "it needs no clearing, since new lines replace the oldest"},
	{EPERM, OP(OPEN), NODE_STATUS, READ_ONLY,
         "it shows the server's state; change options where clogd is started, and a log's settings in its folder"},

	/* Keys and locks. */
	{EAGAIN, LOCK, ANY_FILE, "somebody else holds the lock",
         "wait for it, without flock's -n; the log's 'locks' lists the holders of keys", REASON_MISS},
	{ENOLCK, ANY, ANY_FILE, "the lock was lost, or not granted in time", "close the file, and lock it again"},
	{EEXIST, ANY, NODE_KEYS, "the key exists, or does not have the expected version",
         "read it again; 'getfattr -n user.clog.offset' shows its version", REASON_MISS},
	{EINVAL, OP(RENAME), ANY_FILE, "cannot exchange keys, or rename one from a name with a condition",
         "use a plain rename"},
	{EBUSY, ANY, NODE_KEYS, "the file is being stored", "try again"},
	{EIO, ANY, NODE_KEYS, "the file's writer or clogd was killed, or a record is damaged",
         "open the file again, and read status/health if that fails too"},
	{EMEDIUMTYPE, ANY, ANY_FILE, NULL, REASONS_NEW_LOG},
	{ESTALE, ANY, NODE_KEYS, NULL, NULL, REASON_NONE},

	/* Readers and jobs. */
	{EBADF, OP(WRITE), NODE_PENDING_JOB, "cannot acknowledge through a write-only file",
         "read and answer on one descriptor: { handler && echo ok >&0; } <> pending"},
	{EALREADY, ANY, NODE_READER, "the job already has its answer", "open the file again for the next job"},
	{ECANCELED, ANY, NODE_READER, "this worker has lost the job: it timed out, or the reader was changed",
         "open the file again. A slow job needs a longer timeout= in 'delivery'"},
	{ENODATA, OP(WRITE), NODE_READER, "cannot acknowledge more than was read",
         "read the lines from this descriptor first"},
	{EBUSY, READ, NODE_READER, "another consumer is using the reader",
         "see its 'holders', or create a reader of your own"},
	{EINVAL, OP(READ), NODE_LOG, "this file does not support splice(2), sendfile(2) or mmap(2)", "use read(2)",
         REASON_MISS},
	{ESPIPE, ANY, ANY_FILE, "cannot seek back to acknowledged records",
         "read the log's 'stream', or write to the reader's 'offset'"},

	/* Records. */
	{ESTALE, OP(READ) | OP(WRITE), ANY_FILE, "the records were trimmed, or the file is out of date",
         "open it again; the log's 'first' is the oldest offset"},
	{ESTALE, ANY, ANY_FILE, "the file, or its log or reader, was removed", "open it again by its full path",
         REASON_MISS},
	{EIDRM, ANY, ANY_FILE, "the log or reader was removed", "open the file again by its full path"},
	{EMSGSIZE, ANY, NODE_KEYS, NULL, "compress the value, or spread it over several keys"},
	{EMSGSIZE, ANY, NODE_LINES, NULL, "shorten the line, or mount with --long-lines split"},
	{EMSGSIZE, ANY, NODE_LOG, NULL, "write smaller pieces, or write many lines to 'lines'"},
	{EFBIG, ANY, ANY_FILE, "the write exceeds the program's file size limit", "raise 'ulimit -f'"},
	{EEXIST, ANY, NODE_RECORDS, NULL, NEXT},
	{EINVAL, ANY, NODE_READER_SKIP, NULL, JOBS},
	{EINVAL, ANY, NODE_READER_WAKE, NULL, JOBS},
	{EINVAL, ANY, NODE_RETENTION, NULL, "bytes= and age= delete old records, and cap= refuses new ones. " ADDS},
	{EINVAL, ANY, NODE_READER_DELIVERY, NULL, ADDS},
	{ENXIO, ANY, ANY_FILE, NULL, NEXT},
	{EIO, ~READ, NODE_LINES, "an unfinished line was lost in a crash or a failed write",
         "open the file again, and repeat that line"},
	{EIO, ANY, ANY_FILE, NULL, "try another member, and read status/health"},
	{ERANGE, ANY, NODE_DUE, NULL,
         "raise age= in the log's 'retention', or write yes to 'keep' of the workers' reader"},
	{EDQUOT, ANY, ANY_FILE, NULL, "raise cap= in the log's 'retention', or trim the log"},
	{ENOSPC, ANY, ANY_FILE, NULL, "free some disk space; status/health has the details"},

	/* The mount and the cluster. */
	{EACCES, ANY, ANY_FILE, "this user, or the mount's certificate or token, lacks the right",
         "ask an administrator to check the access list and the mount's --mode"},
	{EBADF, ANY, ANY_FILE, "the file is not open any more", "open it again"},
	{EAGAIN, ANY, ANY_FILE, "there is no leader yet, or too many requests are in progress", "try again",
         REASON_MISS},
	{EHOSTUNREACH, ANY, ANY_FILE, NULL,
         "nothing was changed. Read status/health, and start the members that are down"},
	{ETIMEDOUT, ANY, ANY_FILE, NULL, "read status/health, and check whether it took effect before you retry"},
	{ESHUTDOWN, ANY, ANY_FILE, NULL, "try again after the restart, or use another member"},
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
	const char *const message = service_error(error)->message;
	const char *const cause = message != NULL ? message : strerror(-error);
	for (const struct row *row = rows; row < rows + sizeof rows / sizeof rows[0]; row++)
		if (row->error == -error && (row->operations & operation) != 0 && lies_in(kind, row->place))
			return (struct reason){row->cause != NULL ? row->cause : cause, row->advice, row->weight};
	return (struct reason){.cause = cause};
}
