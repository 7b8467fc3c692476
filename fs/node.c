#include "fs/node.h"

#include "fs/mount/keep.h"
#include "service/service.h"

#include <assert.h>
#include <string.h>
#include <sys/stat.h>

/* Seconds that something is trusted which does not change while the mount lasts. */
#define ALWAYS 3600

/* A row's mode and operations. */
#define FOLDER(ops) (S_IFDIR | 0755), (ops)
#define LINK (S_IFLNK | 0777), OPS_NONE
#define WRITABLE(ops) (S_IFREG | 0644), (ops)
#define READABLE(ops) (S_IFREG | 0444), (ops)

#define PAGE 4096u
/* Writers that ask for st_blksize write as many whole lines at once, and less than a record may have. */
#define WRITE_BLOCK (512u << 10)
/* Readers of the stream read as much at once as one request can carry. */
#define READ_BLOCK (1u << 20)
/* A buffered reader of pending reads this much again after each `ok`. */
#define PENDING_BLOCK (64u << 10)
/* Who copies a file to a name that becomes a record writes all of it at once, or is refused for its size. */
#define RECORD_BLOCK (1u << 20)
/* Most values are read and written in one piece. */
#define KEY_BLOCK (64u << 10)

#define OF_LOG (UINT64_C(1) << 63)
#define WINDOWED (UINT64_C(1) << 62)
#define DIRECT_SIZE (UINT64_C(1) << 24) /* numbers that need no window */
#define WINDOW_SIZE (UINT64_C(1) << 36) /* numbers in a window */
#define SPREAD UINT64_C(0x13c6ef372fe94f9) /* 2^57 by the golden ratio: its multiples lie far apart */
#define INO_NUMBER_MAX (UINT64_MAX >> (11 + NODE_KIND_BITS)) /* so that a double holds the st_ino */
#define INO_SPREAD UINT64_C(0x4f1bbcdcbfa5)                  /* 2^47 by the golden ratio */
#define CODES (1U << NODE_KIND_BITS)                         /* that the kind's field of an id can hold */
#define SINCE_KIND (CODES - 1)                               /* in the id of a stream in since/; no flag has it */
#define ESCAPE 60U                                           /* in the id of a node of an extended kind */
static_assert(NODE_EXTENDED == CODES && NODE_KIND_LIMIT <= 2 * CODES, "an extended kind must fit its bits");
static_assert((KEEP_WINDOWS_MAX * WINDOW_SIZE) << NODE_KIND_BITS == WINDOWED, "a window must fit its bits");

/* The kinds of the flags, named as in service/flags.h. They never change, like those in node.h. All numbers below
 * NODE_EXTENDED are taken, so a new flag gets its kind there. Two rows with one number do not compile. */
enum {
	NODE_KEEP_READER = NODE_READER_KEEP,
	NODE_APPEND_TIME = 57,
	NODE_EXPIRE_KEYS = 59,
	NODE_COMPACT = 61,
	NODE_PAUSE_READER = 62,
};
#pragma GCC diagnostic error "-Woverride-init"

#define FLAG(kind, folder, entry_s)                                                                                    \
	folder, WRITABLE(OPS_SETTING), AUTH_READ, AUTH_ADMIN, false, entry_s, 0, PAGE, .flag = SERVICE_##kind
#define LOG_FLAG(kind, field, ...) [NODE_##kind] = {#field, FLAG(kind, NODE_LOG, ALWAYS)},
#define READER_FLAG(kind, field, ...) [NODE_##kind] = {#field, FLAG(kind, NODE_READER, 1)},

static const struct node_type types[NODE_KIND_LIMIT] = {
	[NODE_ROOT] = {"/", NODE_NONE, FOLDER(OPS_TOP), AUTH_OBSERVE, AUTH_ADMIN, true, ALWAYS, ALWAYS, PAGE},
	[NODE_APPEND_LINK] = {"append", NODE_ROOT, LINK, AUTH_PRODUCE, AUTH_PRODUCE, true, ALWAYS, ALWAYS, PAGE},
	[NODE_RECORDS_LINK] = {"records", NODE_ROOT, LINK, AUTH_READ, AUTH_ADMIN, false, ALWAYS, ALWAYS, PAGE},
	[NODE_LEADER] = {"leader", NODE_ROOT, LINK, AUTH_OBSERVE, AUTH_ADMIN, false, 0, 0, PAGE},
	[NODE_SELF] = {"self", NODE_ROOT, LINK, AUTH_OBSERVE, AUTH_ADMIN, false, 0, 0, PAGE},
	[NODE_ACL] = {AUTH_ACL_KEY, NODE_ROOT, WRITABLE(OPS_DRAFT), AUTH_OBSERVE, AUTH_ADMIN, false, ALWAYS, 0, PAGE,
                      .closed = true},
	/* The kernel lets only those who may write to a folder rename `buffered` in it. */
	[NODE_LOG] = {"log", NODE_ROOT, FOLDER(OPS_LOG), AUTH_READ, AUTH_PRODUCE, true, ALWAYS, ALWAYS, PAGE},
	[NODE_APPEND] = {"append", NODE_LOG, WRITABLE(OPS_APPEND), AUTH_PRODUCE, AUTH_PRODUCE, true, 0, ALWAYS,
                         WRITE_BLOCK},
	[NODE_LINES] = {"lines", NODE_LOG, WRITABLE(OPS_LINES), AUTH_PRODUCE, AUTH_PRODUCE, true, 0, ALWAYS,
                        WRITE_BLOCK},
	[NODE_RECORDS] = {"records", NODE_LOG, FOLDER(OPS_RECORDS), AUTH_READ, AUTH_PRODUCE, false, ALWAYS, 1, PAGE},
	[NODE_RECORD] = {NULL, NODE_RECORDS, READABLE(OPS_RECORD), AUTH_READ, AUTH_PRODUCE, false, 1, ALWAYS, PAGE},
	[NODE_CLAIM] = {NULL, NODE_RECORDS, WRITABLE(OPS_CLAIM), AUTH_READ, AUTH_PRODUCE, false, 0, 0, RECORD_BLOCK},
	[NODE_STREAM] = {"stream", NODE_LOG, READABLE(OPS_STREAM), AUTH_READ, AUTH_ADMIN, false, 0, 0, READ_BLOCK},
	[NODE_FOLLOW] = {"follow", NODE_LOG, READABLE(OPS_FOLLOW), AUTH_READ, AUTH_ADMIN, false, ALWAYS, ALWAYS,
                         READ_BLOCK},
	[NODE_FIRST] = {"first", NODE_LOG, WRITABLE(OPS_SETTING), AUTH_READ, AUTH_ADMIN, false, ALWAYS, 0, PAGE},
	[NODE_NEXT] = {"next", NODE_LOG, READABLE(OPS_TEXT), AUTH_READ, AUTH_ADMIN, false, ALWAYS, 0, PAGE},
	[NODE_RETENTION] = {"retention", NODE_LOG, WRITABLE(OPS_DRAFT), AUTH_READ, AUTH_ADMIN, false, ALWAYS, 0, PAGE},
	[NODE_CLUSTER] = {"cluster", NODE_ROOT, FOLDER(OPS_CLUSTER), AUTH_OBSERVE, AUTH_ADMIN, false, ALWAYS, ALWAYS,
                          PAGE},
	[NODE_MEMBER] = {NULL, NODE_CLUSTER, FOLDER(OPS_FOLDER), AUTH_OBSERVE, AUTH_ADMIN, false, 0, 0, PAGE},
	[NODE_MEMBER_ID] = {"id", NODE_MEMBER, READABLE(OPS_TEXT), AUTH_OBSERVE, AUTH_ADMIN, false, 0, 0, PAGE},
	[NODE_MEMBER_ADDRESS] = {"address", NODE_MEMBER, READABLE(OPS_TEXT), AUTH_OBSERVE, AUTH_ADMIN, false, 0, 0,
                                 PAGE},
	[NODE_MEMBER_ROLE] = {"role", NODE_MEMBER, WRITABLE(OPS_SETTING), AUTH_OBSERVE, AUTH_ADMIN, false, 0, 0, PAGE},
	[NODE_MEMBER_STATE] = {"state", NODE_MEMBER, READABLE(OPS_TEXT), AUTH_OBSERVE, AUTH_ADMIN, false, 0, 0, PAGE},
	[NODE_MEMBER_MATCH] = {"match", NODE_MEMBER, READABLE(OPS_TEXT), AUTH_OBSERVE, AUTH_ADMIN, false, 0, 0, PAGE},
	[NODE_MEMBER_LAG] = {"lag", NODE_MEMBER, READABLE(OPS_TEXT), AUTH_OBSERVE, AUTH_ADMIN, false, 0, 0, PAGE},
	[NODE_STATUS] = {"status", NODE_ROOT, FOLDER(OPS_FOLDER), AUTH_OBSERVE, AUTH_ADMIN, true, ALWAYS, ALWAYS, PAGE},
	[NODE_HEALTH] = {"health", NODE_STATUS, READABLE(OPS_TEXT), AUTH_OBSERVE, AUTH_ADMIN, false, ALWAYS, 0, PAGE},
	[NODE_METRICS] = {"metrics", NODE_STATUS, READABLE(OPS_TEXT), AUTH_OBSERVE, AUTH_ADMIN, false, ALWAYS, 0, PAGE},
	[NODE_VERSION] = {"version", NODE_STATUS, READABLE(OPS_TEXT), AUTH_OBSERVE, AUTH_ADMIN, false, ALWAYS, 0, PAGE},
	[NODE_CONFIG] = {"config", NODE_STATUS, READABLE(OPS_TEXT), AUTH_OBSERVE, AUTH_ADMIN, false, ALWAYS, 0, PAGE},
	[NODE_TERM] = {"term", NODE_STATUS, READABLE(OPS_TEXT), AUTH_OBSERVE, AUTH_ADMIN, false, ALWAYS, 0, PAGE},
	[NODE_COMMIT] = {"commit", NODE_STATUS, READABLE(OPS_TEXT), AUTH_OBSERVE, AUTH_ADMIN, false, ALWAYS, 0, PAGE},
	[NODE_READERS] = {"readers", NODE_LOG, FOLDER(OPS_READERS), AUTH_READ, AUTH_CONSUME, false, ALWAYS, 1, PAGE},
	[NODE_READER] = {NULL, NODE_READERS, FOLDER(OPS_FOLDER), AUTH_READ, AUTH_ADMIN, false, 1, 1, PAGE},
	[NODE_READER_FOLLOW] = {"follow", NODE_READER, READABLE(OPS_FOLLOW), AUTH_CONSUME, AUTH_ADMIN, false, 1, ALWAYS,
                                READ_BLOCK},
	[NODE_READER_OFFSET] = {"offset", NODE_READER, WRITABLE(OPS_SETTING), AUTH_READ, AUTH_CONSUME, false, 1, 0,
                                PAGE},
	[NODE_READER_LAG] = {"lag", NODE_READER, READABLE(OPS_TEXT), AUTH_READ, AUTH_ADMIN, false, 1, 0, PAGE},
	[NODE_PARTS] = {"parts", NODE_LOG, FOLDER(OPS_PARTS), AUTH_READ, AUTH_ADMIN, false, ALWAYS, 1, PAGE},
	[NODE_PART] = {NULL, NODE_PARTS, READABLE(OPS_PART), AUTH_READ, AUTH_ADMIN, false, ALWAYS, 0, READ_BLOCK},
	[NODE_SINCE] = {"since", NODE_LOG, FOLDER(OPS_SINCE), AUTH_READ, AUTH_ADMIN, false, ALWAYS, ALWAYS, PAGE},
	[NODE_READER_TAKE] = {"take", NODE_READER, LINK, AUTH_CONSUME, AUTH_ADMIN, false, 1, ALWAYS, PAGE},
	[NODE_READER_PENDING] = {"pending", NODE_READER, LINK, AUTH_CONSUME, AUTH_ADMIN, false, 1, ALWAYS, PAGE},
	[NODE_TAKE_JOB] = {NULL, NODE_READER, WRITABLE(OPS_JOB), AUTH_CONSUME, AUTH_CONSUME, false, 1, 0, PAGE},
	[NODE_PENDING_JOB] = {NULL, NODE_READER, WRITABLE(OPS_JOB), AUTH_CONSUME, AUTH_CONSUME, false, 1, 0,
                              PENDING_BLOCK},
	[NODE_READER_DELIVERY] = {"delivery", NODE_READER, WRITABLE(OPS_DRAFT), AUTH_READ, AUTH_CONSUME, false, 1, 0,
                                  PAGE},
	[NODE_READER_HOLDERS] = {"holders", NODE_READER, READABLE(OPS_HOLDERS), AUTH_READ, AUTH_ADMIN, false, 1, 0,
                                 PAGE},
	[NODE_READER_SKIPPED] = {"skipped", NODE_READER, READABLE(OPS_TEXT), AUTH_READ, AUTH_ADMIN, false, 1, 0, PAGE},
	[NODE_LEVEL] = {"level", NODE_STATUS, WRITABLE(OPS_SETTING), AUTH_OBSERVE, AUTH_ADMIN, false, 0, 0, PAGE},
	[NODE_MEMBER_VERSION] = {"version", NODE_MEMBER, READABLE(OPS_TEXT), AUTH_OBSERVE, AUTH_ADMIN, false, 0, 0,
                                 PAGE},
	[NODE_READER_FAILING] = {"failing", NODE_READER, READABLE(OPS_HOLDERS), AUTH_READ, AUTH_ADMIN, false, 1, 0,
                                 PAGE},
	[NODE_READER_SKIP] = {"skip", NODE_READER, WRITABLE(OPS_SKIP), AUTH_READ, AUTH_CONSUME, false, 1, 0, PAGE},
	[NODE_KEYS] = {"keys", NODE_LOG, FOLDER(OPS_KEYS), AUTH_READ, AUTH_PRODUCE, true, ALWAYS, 0, PAGE},
	[NODE_KEY] = {NULL, NODE_KEYS, WRITABLE(OPS_KEY), AUTH_READ, AUTH_PRODUCE, false, 0, 0, KEY_BLOCK},
	[NODE_COMPRESSION] = {"compression", NODE_STATUS, WRITABLE(OPS_SETTING), AUTH_OBSERVE, AUTH_ADMIN, false, 0, 0,
                              PAGE},
	[NODE_LOCKS] = {"locks", NODE_LOG, READABLE(OPS_HOLDERS), AUTH_READ, AUTH_ADMIN, false, ALWAYS, 0, PAGE},
	[NODE_DUE] = {"due", NODE_LOG, FOLDER(OPS_DUE), AUTH_PRODUCE, AUTH_PRODUCE, true, ALWAYS, ALWAYS, PAGE},
	[NODE_DUE_FILE] = {NULL, NODE_DUE, WRITABLE(OPS_DUE_FILE), AUTH_PRODUCE, AUTH_PRODUCE, true, 0, ALWAYS,
                           WRITE_BLOCK},
	[NODE_READER_WAITING] = {"waiting", NODE_READER, READABLE(OPS_HOLDERS), AUTH_READ, AUTH_ADMIN, false, 1, 0,
                                 PAGE},
	[NODE_READER_WAKE] = {"wake", NODE_READER, WRITABLE(OPS_SKIP), AUTH_READ, AUTH_CONSUME, false, 1, 0, PAGE},
	[NODE_ERRORS] = {"errors", NODE_STATUS, READABLE(OPS_TEXT), AUTH_OBSERVE, AUTH_ADMIN, true, ALWAYS, 0, PAGE},
	[NODE_HELP] = {"help", NODE_STATUS, READABLE(OPS_TEXT), AUTH_OBSERVE, AUTH_ADMIN, true, ALWAYS, 0, PAGE},
	[NODE_LOG_HELP] = {"help", NODE_LOG, LINK, AUTH_READ, AUTH_ADMIN, true, ALWAYS, ALWAYS, PAGE},
	[NODE_READER_HELP] = {"help", NODE_READER, LINK, AUTH_READ, AUTH_ADMIN, false, 1, ALWAYS, PAGE},
	[NODE_BUFFERED] = {"buffered", NODE_LOG, WRITABLE(OPS_BUFFERED), AUTH_PRODUCE, AUTH_PRODUCE, true, 0, ALWAYS,
                           WRITE_BLOCK},
	[NODE_ONCE] = {"once", NODE_LOG, FOLDER(OPS_ONCE), AUTH_PRODUCE, AUTH_PRODUCE, true, ALWAYS, ALWAYS, PAGE},
	[NODE_ONCE_FILE] = {NULL, NODE_ONCE, WRITABLE(OPS_ONCE_FILE), AUTH_PRODUCE, AUTH_PRODUCE, true, 0, ALWAYS,
                            RECORD_BLOCK},
	[NODE_IDS] = {"ids", NODE_STATUS, WRITABLE(OPS_SETTING), AUTH_OBSERVE, AUTH_ADMIN, false, 0, 0, PAGE},
	[NODE_SPOOL] = {"spool", NODE_LOG, FOLDER(OPS_SPOOL), AUTH_PRODUCE, AUTH_PRODUCE, true, ALWAYS, ALWAYS, PAGE},
	[NODE_SPOOL_FILE] = {NULL, NODE_SPOOL, WRITABLE(OPS_SPOOL_FILE), AUTH_PRODUCE, AUTH_PRODUCE, true, 0, 0, PAGE},
	[NODE_SPOOL_STATUS] = {"spool", NODE_STATUS, READABLE(OPS_TEXT), AUTH_OBSERVE, AUTH_ADMIN, false, 0, 0, PAGE},
	[NODE_PERIOD] = {NULL, NODE_SINCE, READABLE(OPS_PERIOD), AUTH_READ, AUTH_ADMIN, false, 0, 0, READ_BLOCK},
	SERVICE_LOG_FLAGS(LOG_FLAG) SERVICE_READER_FLAGS(READER_FLAG)};

const struct node_type *node_type(enum node_kind kind)
{
	assert(kind > NODE_NONE && kind < NODE_KIND_LIMIT);
	return &types[kind];
}

/* What the number's field of an id holds. */
static uint64_t field_for(enum node_kind kind, uint64_t number)
{
	assert(kind > NODE_NONE && kind < NODE_KIND_LIMIT);
	return kind < NODE_EXTENDED ? number : number << NODE_KIND_BITS | (kind - NODE_EXTENDED);
}

static uint64_t join(enum node_kind kind, uint64_t field)
{
	assert(field <= NODE_NUMBER_MAX);
	return field << NODE_KIND_BITS | (kind < NODE_EXTENDED ? kind : ESCAPE);
}

static uint64_t number_in(uint64_t id, uint64_t field)
{
	return id % CODES == ESCAPE ? field >> NODE_KIND_BITS : field;
}

uint64_t node_id(enum node_kind kind, uint64_t number)
{
	return join(kind, field_for(kind, number));
}

enum node_kind node_kind(uint64_t id)
{
	const uint64_t kind = id % CODES == ESCAPE ? NODE_EXTENDED + id / CODES % CODES : id % CODES;
	if (kind == SINCE_KIND)
		return NODE_STREAM;
	if (kind == NODE_LINES && (id & WINDOWED))
		return NODE_BUFFERED;
	return kind < NODE_KIND_LIMIT && types[kind].mode != 0 ? (enum node_kind)kind : NODE_NONE;
}

uint64_t node_number(uint64_t id)
{
	return number_in(id, id >> NODE_KIND_BITS);
}

static uint64_t ino_of(uint64_t id, uint32_t log, uint64_t number)
{
	const enum node_kind kind = node_kind(id);
	const bool since = node_is_since(id);
	/* Shippers remember these, so the formula must never change. */
	if (kind == NODE_PART)
		return node_id(kind, (log * SPREAD + number) & NODE_NUMBER_MAX);
	if (since || kind == NODE_RECORD || kind == NODE_CLAIM || kind == NODE_DUE_FILE || kind == NODE_ONCE_FILE ||
	    kind == NODE_SPOOL_FILE)
		number += log * INO_SPREAD + (since ? UINT64_C(1) << 32 : 0); /* past the logs' own streams */
	else if (kind == NODE_STREAM && number != 0)
		number += log * INO_SPREAD + INO_NUMBER_MAX / 2; /* far from the log's since/ */
	else if (kind == NODE_LOG || types[kind].folder == NODE_LOG)
		number = log;
	return join(kind, field_for(kind, number) & INO_NUMBER_MAX);
}

uint64_t node_in(uint32_t log, enum node_kind kind, uint64_t count)
{
	if (log == SERVICE_DEFAULT_LOG)
		return join(kind, field_for(kind, count) & NODE_NUMBER_MAX);
	return OF_LOG | join(kind, log * DIRECT_SIZE + field_for(kind, count) % DIRECT_SIZE);
}

int node_make(struct keep *keep, uint32_t log, enum node_kind kind, uint64_t number, uint64_t *id)
{
	const uint64_t field = field_for(kind, number);
	uint32_t window;
	assert(field <= NODE_NUMBER_MAX);
	if (log == SERVICE_DEFAULT_LOG || field < DIRECT_SIZE) {
		*id = node_in(log, kind, number);
		return 0;
	}
	const int rc = keep_window(keep, (field / WINDOW_SIZE) << 32 | log, &window);
	if (rc == 0)
		*id = OF_LOG | WINDOWED | join(kind, window * WINDOW_SIZE + field % WINDOW_SIZE);
	return rc;
}

int node_buffered(struct keep *keep, uint32_t log, uint64_t count, uint64_t *id)
{
	/* In a plain id this is the bit WINDOWED. Another log needs a window for it, and only one. */
	const uint64_t highest = WINDOWED >> NODE_KIND_BITS;
	return node_make(keep, log, NODE_LINES, highest | count % WINDOW_SIZE, id);
}

bool node_is_plain(uint64_t id)
{
	return !(id & OF_LOG);
}

uint64_t node_as(uint64_t id, enum node_kind kind)
{
	assert(kind < NODE_EXTENDED && id % CODES != ESCAPE);
	return id >> NODE_KIND_BITS << NODE_KIND_BITS | kind;
}

uint64_t node_since(uint64_t stream)
{
	return stream | SINCE_KIND;
}

bool node_is_since(uint64_t id)
{
	return id % CODES == SINCE_KIND;
}

bool node_is_of_reader(uint64_t id)
{
	return node_kind(id) == NODE_READER || types[node_kind(id)].folder == NODE_READER;
}

bool node_is_follow(uint64_t id)
{
	return node_kind(id) == NODE_FOLLOW || node_kind(id) == NODE_READER_FOLLOW;
}

bool node_appends(uint64_t id)
{
	const enum node_kind kind = node_kind(id);
	return kind == NODE_APPEND || kind == NODE_LINES || kind == NODE_BUFFERED || kind == NODE_CLAIM ||
	       kind == NODE_DUE_FILE || kind == NODE_ONCE_FILE;
}

bool node_needs_spool(enum node_kind kind)
{
	return kind == NODE_SPOOL || kind == NODE_SPOOL_STATUS;
}

static uint64_t window_key(const struct keep *keep, uint64_t id)
{
	return keep->windows[id / CODES / WINDOW_SIZE % KEEP_WINDOWS_MAX];
}

uint32_t node_log(const struct keep *keep, uint64_t id)
{
	if (node_is_plain(id))
		return SERVICE_DEFAULT_LOG;
	return (uint32_t)(id & WINDOWED ? window_key(keep, id) : id / CODES / DIRECT_SIZE);
}

uint64_t node_log_number(const struct keep *keep, uint64_t id)
{
	if (node_is_plain(id))
		return node_number(id);
	if (!(id & WINDOWED))
		return number_in(id, id / CODES % DIRECT_SIZE);
	return number_in(id, (window_key(keep, id) >> 32) * WINDOW_SIZE + id / CODES % WINDOW_SIZE);
}

uint64_t node_log_ino(const struct keep *keep, uint64_t id)
{
	/* Not the id: a window lasts only as long as the mount. */
	return ino_of(id, node_log(keep, id), node_log_number(keep, id));
}

uint32_t node_entry_s(uint64_t id)
{
	/* Another member may remove the log. Within that second ESTALE makes the kernel look the name up again. */
	return node_kind(id) == NODE_LOG && !node_is_plain(id) ? 1 : node_type(node_kind(id))->entry_s;
}

enum node_kind node_find(enum node_kind folder, const char *name)
{
	for (enum node_kind kind = NODE_ROOT; kind < NODE_KIND_LIMIT; kind++)
		if (types[kind].folder == folder && types[kind].name != NULL && strcmp(types[kind].name, name) == 0)
			return kind;
	return NODE_NONE;
}
