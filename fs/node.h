/* node: the files of the mount, and the ids that the kernel knows them by.
 *
 * A node id is made of a kind and a number, and says by itself which file it is, so that a FORGET has
 * nothing to free, except of a key. The number is the offset of a record, the id of a member, the position in the joined stream where
 * an opened stream begins, or, of append and lines, a count that makes each lookup's node a new one.
 *
 *     plain     0  number:57               kind:6    the default log's, and all outside the logs
 *     direct    10 log:32     number:24    kind:6
 *     windowed  11 window:20  number:36    kind:6
 *
 * A log's id and a large number do not fit in together. A window stands for a log and the high bits of numbers, in a table
 * that lasts as long as the mount (keep.h). Neither a window nor a log's id is ever reused, so nothing that the kernel has
 * cached of a removed log can be taken for another's. Any kind may have any number in any log.
 *
 * Six bits hold only the kinds below NODE_EXTENDED. For an *extended* kind they hold an escape code, and the lowest six
 * bits of the number's field say which kind it is. Older versions have no kind of that code, and answer ESTALE.
 *
 * An open `buffered` must outlast the way back to an older version. So the kernel knows it by an id with the code of
 * `lines` and a number whose highest bit is set, which no version gives to `lines` (node_buffered). */
#ifndef CLOG_FS_NODE_H
#define CLOG_FS_NODE_H

#include "base/auth/auth.h"
#include "service/command.h"

#include <stdint.h>
#include <sys/types.h>

struct keep;

/* The kernel keeps these numbers while a mount goes from one version of clogd to the next: a new kind comes last. */
enum node_kind {
	NODE_NONE,
	NODE_ROOT, /* 1, FUSE's own id of the root */
	NODE_APPEND_LINK,
	NODE_RECORDS_LINK,
	NODE_LEADER,
	NODE_SELF,
	NODE_ACL,
	NODE_LOG,
	NODE_APPEND,
	NODE_LINES,
	NODE_RECORDS,
	NODE_RECORD, /* number: its offset */
	NODE_CLAIM,  /* a name in records/ that was created and is no record yet; number: as of append */
	NODE_STREAM, /* number: the position in the joined stream that is its byte 0 */
	NODE_FOLLOW,
	NODE_FIRST,
	NODE_NEXT,
	NODE_RETENTION,
	NODE_CLUSTER,
	NODE_MEMBER, /* number, and that of the files in it: the member's id */
	NODE_MEMBER_ID,
	NODE_MEMBER_ADDRESS,
	NODE_MEMBER_ROLE,
	NODE_MEMBER_STATE,
	NODE_MEMBER_MATCH,
	NODE_MEMBER_LAG,
	NODE_STATUS,
	NODE_HEALTH,
	NODE_METRICS,
	NODE_VERSION,
	NODE_CONFIG,
	NODE_TERM,
	NODE_COMMIT,
	NODE_READERS,
	NODE_READER, /* number, and that of the files in it: the reader's id */
	NODE_READER_FOLLOW,
	NODE_READER_OFFSET,
	NODE_READER_LAG,
	NODE_READER_KEEP,
	NODE_PARTS,
	NODE_PART,        /* number: as of stream */
	NODE_WHOLE_PARTS, /* node.c has the kinds of further flags */
	NODE_SINCE,       /* its files are streams */
	NODE_READER_TAKE, /* links to jobs */
	NODE_READER_PENDING,
	NODE_TAKE_JOB, /* number: a slot (jobs/job.h) above the 32 bits of the reader's id */
	NODE_PENDING_JOB,
	NODE_READER_DELIVERY,
	NODE_READER_HOLDERS,
	NODE_READER_SKIPPED,
	NODE_LEVEL, /* kinds from here on are unknown to 0.3.0: see HANDLE_NEWER_TEXT */
	NODE_MEMBER_VERSION,
	NODE_READER_FAILING,
	NODE_READER_SKIP,
	NODE_KEYS,
	NODE_KEY, /* number: a count; keys/nodes.c knows which key it is */
	NODE_COMPRESSION,
	NODE_KIND_COUNT, /* up to here there is no gap; those that follow lie between the flags */
	NODE_LOCKS = 58,
	/* No extended kind is in the top folder, whose listing gives their places to the logs. */
	NODE_EXTENDED = 64,
	NODE_DUE = NODE_EXTENDED,
	NODE_DUE_FILE, /* number: as of append */
	NODE_READER_WAITING,
	NODE_READER_WAKE,
	NODE_ERRORS,
	NODE_HELP,
	NODE_LOG_HELP, /* links to it */
	NODE_READER_HELP,
	NODE_BUFFERED, /* number: as of append */
	NODE_ONCE,
	NODE_ONCE_FILE, /* number: as of append */
	NODE_IDS,
	NODE_SPOOL,
	NODE_SPOOL_FILE, /* number: that of its name (spool/names.c) */
	NODE_SPOOL_STATUS,
	NODE_PERIOD, /* since/FROM..UNTIL; number: as of append, and files/period.c knows what it stands for */
	NODE_KIND_LIMIT,
};
static_assert(NODE_COMPRESSION == 56 && NODE_PERIOD == 79, "other versions use these numbers: add new ones at the end");

#define NODE_KIND_BITS 6
#define NODE_NUMBER_MAX (UINT64_MAX >> (NODE_KIND_BITS + 1)) /* of an extended kind: NODE_KIND_BITS bits less */

/* The sets of operations that kinds share: indexes into file_table (file.h). */
enum node_ops {
	OPS_NONE,
	OPS_FOLDER,
	OPS_TOP,
	OPS_LOG,
	OPS_RECORDS,
	OPS_PARTS,
	OPS_SINCE,
	OPS_PERIOD,
	OPS_DUE,
	OPS_ONCE,
	OPS_READERS,
	OPS_CLUSTER,
	OPS_TEXT,
	OPS_SETTING,
	OPS_DRAFT,
	OPS_HOLDERS,
	OPS_SKIP,
	OPS_APPEND,
	OPS_LINES,
	OPS_BUFFERED,
	OPS_CLAIM,
	OPS_DUE_FILE,
	OPS_ONCE_FILE,
	OPS_RECORD,
	OPS_STREAM,
	OPS_PART,
	OPS_FOLLOW,
	OPS_JOB,
	OPS_KEYS,
	OPS_KEY,
	OPS_SPOOL,
	OPS_SPOOL_FILE,
	OPS_COUNT,
};

/* What is the same for all nodes of a kind. */
struct node_type {
	const char *name;        /* in its folder; NULL where the number makes the name */
	enum node_kind folder;   /* that holds it */
	mode_t mode;             /* its type, and the most that anyone may: access_mode has what it is shown with */
	enum node_ops ops;       /* what it can do */
	enum auth_action action; /* that looking it up, asking for its attributes and opening it to read are */
	enum auth_action change; /* that writing to it is, or making and removing something in it */
	bool common;             /* whoever may do any action may look it up and open it to read */
	uint32_t entry_s;        /* how long the kernel may trust the name, */
	uint32_t attr_s;         /* and the attributes */
	uint32_t block_size;     /* st_blksize: the size of pieces that programs are told to work in */
	bool closed;             /* to open it to read is what changing it is; looking it up is not */
	enum service_command_kind flag; /* that sets it, if it is a flag (service/flags.h); else 0 */
};

/* The type of a kind below NODE_KIND_LIMIT; static, and all zero for an unused one. */
const struct node_type *node_type(enum node_kind kind);

/* The id of a plain node: number <= NODE_NUMBER_MAX. */
uint64_t node_id(enum node_kind kind, uint64_t number);
/* The kind in an id; NODE_NONE when it is no id of ours. */
enum node_kind node_kind(uint64_t id);
/* The number of a plain node. */
uint64_t node_number(uint64_t id);

/* The id of a node of any log; number <= NODE_NUMBER_MAX. Fails as keep_window does. */
int node_make(struct keep *keep, uint32_t log, enum node_kind kind, uint64_t number, uint64_t *id);
/* The same where the number is 0, or a count whose high bits do not matter. */
uint64_t node_in(uint32_t log, enum node_kind kind, uint64_t count);
/* The id by which the kernel knows a log's `buffered`. Fails as node_make. */
int node_buffered(struct keep *keep, uint32_t log, uint64_t count, uint64_t *id);
bool node_is_plain(uint64_t id);
/* The node of another kind with the same log and number. Neither kind may be extended. */
uint64_t node_as(uint64_t id, enum node_kind kind);
/* The node of a file in since/, made of a stream's. It is of the same kind, and differs only in its st_ino. */
uint64_t node_since(uint64_t stream);
bool node_is_since(uint64_t id);
/* Whether it is a reader's folder or a file in one; whether it is a log's or a reader's follow. */
bool node_is_of_reader(uint64_t id);
bool node_is_follow(uint64_t id);
/* Whether a write to it appends records: append, lines, buffered, and what is created in records/, due/ or once/. */
bool node_appends(uint64_t id);
/* Whether only a mount with a spool has this name. */
bool node_needs_spool(enum node_kind kind);
/* The log, the number and the st_ino of any node. A log's named files, records and parts have the same st_ino on every
 * mount. All but those of parts are below 2^53, so that JavaScript can tell them apart. All nodes of a log's append
 * share one st_ino, and so do those of its lines. */
uint32_t node_log(const struct keep *keep, uint64_t id);
uint64_t node_log_number(const struct keep *keep, uint64_t id);
uint64_t node_log_ino(const struct keep *keep, uint64_t id);
/* How long the kernel may trust the node's name. */
uint32_t node_entry_s(uint64_t id);

/* The kind that is called name in a folder, of those that have a name; NODE_NONE when there is none. */
enum node_kind node_find(enum node_kind folder, const char *name);

#endif
