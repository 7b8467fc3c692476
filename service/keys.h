/* Keys: the current value of each key of a compacted log.
 *
 * A key's value is the log's last record with that key, and its *version* is that record's offset. A record with a null
 * value, a tombstone, removes the key. Keys are read with service_read: SERVICE_KEY, SERVICE_KEY_STAT and SERVICE_KEYS
 * (read.h). This header has their listings, and all that changes a key, for members and clients alike.
 *
 * A conditional change looks the key up, and appends on condition that no record with that key has come since
 * (service_target.by_key). If one has, it looks again. So writes to other keys do not make it fail, and a session makes
 * it happen once, like any append. All changes, their refusals, and fresh reads are linearizable. The condition does
 * not see a trim that commits during a change: the value that was found still counts then.
 *
 * A change keeps no copy of a value while it waits, since no budget would count it. It reads the value last, and passes
 * it straight to the queue of appends. */
#ifndef CLOG_SERVICE_KEYS_H
#define CLOG_SERVICE_KEYS_H

#include "service/service.h"

#define SERVICE_KEYS_LEVEL 4U /* the format level that compacted logs need */
/* The most keys that a member indexes, in all logs together. Beyond that, reads by key and conditional changes fail
 * with -ENOBUFS; everything else keeps working. */
#define SERVICE_KEYS_MAX (1U << 20)
#define SERVICE_KEYS_SIZE_MAX (128U << 20) /* bytes of memory */
#define SERVICE_KEY_TRIES_MAX 256U /* attempts at one change that loses races with other writers; then -EAGAIN */

/* ---- Listings ---- */

struct service_key {
	struct service_bytes name; /* borrowed */
	uint64_t version;
	uint64_t time_ns; /* when the value was appended, in ns since 1970 */
	uint32_t size;    /* bytes of the value */
};

/* Iterates over the keys in the answer to SERVICE_KEYS, in memcmp order. *position starts at 0. False at the end. */
bool service_keys_next(const struct service_read *read, uint32_t *position, struct service_key *key);
/* For implementations: adds a key to the answer to SERVICE_KEYS. -ENOMEM. */
int service_keys_add(struct buffer *answer, const struct service_key *key);

/* ---- Changes ---- */

/* Special values for the version that a change expects. */
#define SERVICE_VERSION_ANY UINT64_MAX        /* no condition: PUT and REMOVE then work on any log, without an index */
#define SERVICE_VERSION_NONE (UINT64_MAX - 1) /* the key must not exist */
#define SERVICE_VERSION_SOME (UINT64_MAX - 2) /* the key must exist; no real offset is this high */

/* A value's *tag* identifies it better than its version, which can recur after a restore or a recovery, or in a new log
 * of the same name. The tag includes the time of the append, and works as a condition wherever a version does. It lies
 * between 2^52 and 2^53: above every offset, and exact in a double. Users store tags, so never change the formula. */
uint64_t service_key_tag(uint64_t version, uint64_t time_ns);
#define SERVICE_TAG_BASE (UINT64_C(1) << 52) /* the lowest tag, and also the number of possible tags */
/* Checks a key's version (SERVICE_VERSION_NONE: no such key) and time against a condition: 0, -EEXIST or -ENOENT. */
int service_key_judge(uint64_t condition, uint64_t version, uint64_t time_ns);
#define SERVICE_VERSIONS_RECUR                                                                                         \
	"key version numbers may be reused for different values; programs that saved a version number must read the "  \
	"key again"

enum service_key_action {
	SERVICE_KEY_PUT,    /* sets the key to the value */
	SERVICE_KEY_APPEND, /* adds the value to the end of the key's value, or creates the key */
	SERVICE_KEY_REMOVE, /* appends a tombstone */
	SERVICE_KEY_RENAME, /* atomically appends the value and headers under `to`, and a tombstone for the key */
};

struct service_key_change;
typedef void (*service_key_cb)(struct service_key_change *change, void *arg);

/* A change of one key. The caller zeroes it and sets the fields up to is_trial. The service borrows it, and all that it
 * points to, until the answer. */
struct service_key_change {
	enum service_key_action action;
	uint32_t log;
	struct service_bytes key;
	uint64_t version; /* the version or tag that the key must have, or a SERVICE_VERSION_*; 0 is a real version */
	struct service_bytes value;                  /* PUT, APPEND */
	const struct service_attributes *attributes; /* PUT: the value's headers and time; NULL: none */
	struct service_bytes to;                     /* RENAME: the new key */
	uint64_t to_version;                         /* RENAME: the condition for the new key, like `version` */
	const struct service_patience *patience;     /* NULL: the service's usual deadline */
	/* Tokens of locks on the key and on `to` (locks.h), or 0. If one is no longer held, the status is -ENOLCK. */
	uint64_t lock, to_lock;
	struct pool_user user; /* the principal that has asked */
	/* Answers of fresh reads of the key and of `to`, which spare the first attempt its lookups; or NULL. They must
	 * be from within the caller's operation. Only an absence that meets the condition of a real change may be
	 * older, since no trim can undo it. The service clears each pointer that it has used. */
	const struct service_read *known, *to_known;
	bool is_trial; /* a dry run: nothing changes, and status 0 means that the change would be accepted now */
	/* The answer. Status 0: the change is on disk at a quorum. -EEXIST: a key has another version, or exists
	 * despite SERVICE_VERSION_NONE, or is gone although a version was named. -ENOENT: the key is missing, despite
	 * SERVICE_VERSION_SOME or in a RENAME. Else an error of SERVICE_KEY or of an append; service_unknown tells
	 * which of these may yet take effect. */
	int status;
	/* After status 0: the version of the key, or of `to`, or the tombstone's offset. After -EEXIST: the version
	 * that was found instead, or SERVICE_VERSION_NONE. */
	uint64_t offset;
	uint64_t source; /* after a RENAME or an APPEND with status 0: the version that the key had */
	bool at_target;  /* after -EEXIST: the conflict is at `to`, not at `key` */
	/* Private. */
	service_key_cb cb;
	void *arg;
	struct service *service;
	struct service_read read;
	struct service_append append;
	struct service_builder builder;
	uint64_t as_of;    /* this attempt's lookups have seen all records below this offset */
	uint64_t to_found; /* the version of `to` that this attempt has found */
	uint64_t to_time_ns;
	unsigned tries;
	bool assumes_absence; /* this attempt has used a known absence, which may be old */
};

/* Starts a change: PENDING, DONE or an error. It needs the right produce, plus consume if service_key_change_reads. */
int service_key_change(struct service *service, struct service_key_change *change, service_key_cb cb, void *arg);
/* Whether the change looks a key up, so that its answer reveals something of the log. */
bool service_key_change_reads(const struct service_key_change *change);

#endif
