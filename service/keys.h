/* Keys: the current value of each key of a compacted log.
 *
 * A key's value is the log's last record with that key, and its *version* is that record's offset. A record with a null
 * value, a tombstone, removes the key. Keys are read with service_read: SERVICE_KEY, SERVICE_KEY_STAT and SERVICE_KEYS
 * (read.h). This header has their listings, and all that changes a key, for members and clients alike.
 *
 * A conditional change looks the key up, and appends on condition that no record with that key has come since
 * (service_target.by_key). If one has, it looks again. So other keys' writers do not make it fail, and a session makes
 * it happen once, like any append. All changes, their refusals, and fresh reads are linearizable. The condition
 * does not see a trim that commits during a change: the value that was found still counts then.
 *
 * A change keeps no copy of a value while it waits, since no budget would count it. It reads the value last, and passes
 * it straight to the queue of appends. */
#ifndef CLOG_SERVICE_KEYS_H
#define CLOG_SERVICE_KEYS_H

#include "service/service.h"

#define SERVICE_KEYS_LEVEL 4U /* of a cluster with compacted logs */
/* What a member's indexes hold at most, of all logs together. Past that, reads by key and conditional changes of a log
 * fail with -ENOBUFS, and everything else goes on. */
#define SERVICE_KEYS_MAX (1U << 20)
#define SERVICE_KEYS_SIZE_MAX (128U << 20) /* bytes of memory */
#define SERVICE_KEY_TRIES_MAX 256U         /* of one change, if other writers keep coming between; then -EAGAIN */

/* ---- Listings ---- */

struct service_key {
	struct service_bytes name; /* borrowed */
	uint64_t version;
	uint64_t time_ns; /* when the value was appended, in ns since 1970 */
	uint32_t size;    /* bytes of the value */
};

/* Goes through the answer of SERVICE_KEYS, in the order of memcmp: *position is 0 at first. False at the end. */
bool service_keys_next(const struct service_read *read, uint32_t *position, struct service_key *key);
/* For implementations: adds a key to such an answer. -ENOMEM. */
int service_keys_add(struct buffer *answer, const struct service_key *key);

/* ---- Changes ---- */

/* Conditions, in place of a version. */
#define SERVICE_VERSION_ANY UINT64_MAX        /* none. PUT and REMOVE then need no index, and work on any log */
#define SERVICE_VERSION_NONE (UINT64_MAX - 1) /* the key must not exist */
#define SERVICE_VERSION_SOME (UINT64_MAX - 2) /* it must exist; no offset is this high */

/* Versions recur after a restore or a recovery, and in a new log of the same name. A value's *tag* does not, because it
 * includes the time of the append. It is a condition wherever a version is one. It lies between 2^52 and 2^53: above
 * every offset, and exact in a double. Users store tags, so the formula must never change. */
uint64_t service_key_tag(uint64_t version, uint64_t time_ns);
#define SERVICE_TAG_BASE (UINT64_C(1) << 52) /* the lowest tag, and their number */
/* Whether a key with this version, or SERVICE_VERSION_NONE, and time meets a condition: 0, -EEXIST or -ENOENT. */
int service_key_judge(uint64_t condition, uint64_t version, uint64_t time_ns);
#define SERVICE_VERSIONS_RECUR                                                                                         \
	"key version numbers may be reused for different values; programs that saved a version number must read the "  \
	"key again"

enum service_key_action {
	SERVICE_KEY_PUT,    /* sets the key to the value */
	SERVICE_KEY_APPEND, /* adds the value to the key's, or to nothing if there is no such key */
	SERVICE_KEY_REMOVE, /* appends a tombstone */
	SERVICE_KEY_RENAME, /* appends the key's value and headers under `to`, and a tombstone, both or neither */
};

struct service_key_change;
typedef void (*service_key_cb)(struct service_key_change *change, void *arg);

/* The caller zeroes it and sets the first group. The service borrows it, and all that it points to, until the
 * answer. */
struct service_key_change {
	enum service_key_action action;
	uint32_t log;
	struct service_bytes key;
	uint64_t version; /* that the key must have, or a tag or a condition; 0 is a version */
	struct service_bytes value;                  /* PUT, APPEND */
	const struct service_attributes *attributes; /* PUT: its headers and time; NULL: none */
	struct service_bytes to;                     /* RENAME: another key, */
	uint64_t to_version;                         /* and what that one must have */
	const struct service_patience *patience;     /* NULL: the service's usual deadline */
	/* Tokens of locks on the key and on `to` (locks.h), or 0. Unless they are still held, it fails with -ENOLCK. */
	uint64_t lock, to_lock;
	bool is_trial; /* it changes nothing: status 0 means that it would not be refused now */
	/* The answer. Status 0: the change is on disk at a quorum. -EEXIST: a key has another version, or exists
	 * against SERVICE_VERSION_NONE, or is gone although a version was named. -ENOENT: there is no such key, against
	 * SERVICE_VERSION_SOME or for a RENAME. Else an error of SERVICE_KEY or of an append; service_unknown tells
	 * which of these may yet take effect. */
	int status;
	/* After status 0: the version of the key, or of `to`, or the tombstone's offset. After -EEXIST: the version
	 * that was found instead, or SERVICE_VERSION_NONE. */
	uint64_t offset;
	uint64_t source; /* after a RENAME or an APPEND with status 0: the version that the key had */
	bool at_target;  /* after -EEXIST: that was the version of `to` */
	/* Private. */
	service_key_cb cb;
	void *arg;
	struct service *service;
	struct service_read read;
	struct service_append append;
	struct service_builder builder;
	uint64_t as_of;    /* of the oldest lookup of this try */
	uint64_t to_found; /* the version that this try has found of `to` */
	uint64_t to_time_ns;
	unsigned tries;
};

/* PENDING, DONE or an error. It takes the right to produce, and also to consume if service_key_change_reads. */
int service_key_change(struct service *service, struct service_key_change *change, service_key_cb cb, void *arg);
/* Whether the change looks a key up, so that its answer reveals something of the log. */
bool service_key_change_reads(const struct service_key_change *change);

/* Why a read by key or a change failed, for a person, where the table of errors would speak of offsets; else NULL.
 * Static. */
const char *service_key_reason(int status);

#endif
