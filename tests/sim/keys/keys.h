/* keys: lives in which logs are compacted, and users read and change their keys.
 *
 * The checker keeps the bytes of every committed record in these lives, and follows a companion as a log of its own. So
 * it knows each key's value after each entry, and which records a pass has kept. */
#ifndef CLOG_TESTS_SIM_KEYS_KEYS_H
#define CLOG_TESTS_SIM_KEYS_KEYS_H

#include "service/keys.h"
#include "tests/sim/check.h"
#include "tests/sim/net.h"

struct locker;

/* Keys are numbered from 1. Ordinary appends have even keys and renames go to odd ones, so that the checker never takes
 * a renamed record for an append that was committed twice. */
#define KEYS_NAME_SIZE_MAX 4U
#define KEYS_VALUE_SIZE_MAX 3000U /* of a PUT */
#define KEYS_NO_RECORD SERVICE_VERSION_NONE

/* A user's change, from before it is given to the end of the simulation. */
struct keys_change {
	struct service_key_change change;
	struct node *node;
	unsigned key, to;
	uint64_t since; /* the last entry that any member had applied when it was given */
	uint64_t sent_us;
	enum check_fate fate;
	uint64_t visit; /* of the last search for a matching that has tried it */
	uint64_t match; /* the offset that the matching gives it, or KEYS_NO_RECORD */
	unsigned char names[2][KEYS_NAME_SIZE_MAX];
	unsigned char value[];
};

/* A read by key, or with `kept`. */
struct keys_read {
	struct service_read read;
	struct node *node;
	unsigned key, prefix;
	uint64_t since; /* the answer takes in at least this entry */
	bool audits;
	struct locker *locker; /* that gets the answer, or NULL */
	unsigned char names[2][KEYS_NAME_SIZE_MAX];
};

/* How far a member has come with reading all kept records and all keys, once the trouble is over. */
struct keys_audit {
	uint32_t log;
	uint64_t offset; /* of the next read with `kept` */
	unsigned key;    /* to read next; 0: the listing */
	bool waiting;
};

struct keys_life {
	unsigned count; /* of keys; 0: this life has none */
	bool cold;      /* every read has to wait for the disk, so that passes overtake it */
	unsigned blows; /* of 1000: after a copy is committed, the leader fails in the next step */
	uint64_t pause_us;
	unsigned out; /* reads and changes that are not answered */
	struct keys_change **changes;
	size_t change_count, change_capacity;
	uint64_t visits;
	struct keys_audit audits[NET_NODES_MAX];
};

/* ---- users.c ---- */

void keys_life_start(struct sim *sim);
void keys_life_finish(struct sim *sim);
/* Decides whether the records of a new ordinary append have keys. */
void keys_dress(struct check_append *append);
/* Reads at the node, and checks the answer. */
void keys_read(struct node *node, struct keys_read wanted);
/* Sets a key at the node without a condition, under the lock with that token. The call lasts as long as the life. */
const struct keys_change *keys_put(struct node *node, uint32_t log, unsigned key, struct service_bytes value,
                                   uint64_t lock);
/* Whether the log is compacted up to the offset, or as far as a pass can go. If not, asks the node, unless it is
 * NULL. */
bool keys_compacted(struct sim *sim, struct node *node, uint32_t id, uint64_t offset);
/* The cluster is to settle: members have to read all again. */
void keys_audit_again(struct sim *sim);
/* Whether all is answered, the passes are over, and each member has read all keys and kept records. Goes on with
 * that. */
bool keys_settled(struct sim *sim, const char **why);

/* ---- truth.c ---- */

/* The key with a number, in `name`; null for 0. The names are prefixes of each other, and the first one is empty. */
struct service_bytes keys_name(unsigned key, unsigned char name[KEYS_NAME_SIZE_MAX]);
bool keys_same(struct service_bytes a, struct service_bytes b);
/* Whether a record of a committed frame is a copy or a change's. Then it is taken into the truth. */
bool keys_take_item(struct sim *sim, const struct log_frame *frame, uint32_t item, bool recognized);
/* Gives the log's last record the bytes and the key of the frame's. */
void keys_store(struct sim *sim, struct check_log *log, const struct log_frame *frame, uint32_t item);
/* Notes the log's flags and its start, which the last entry has changed. */
void keys_new_era(struct sim *sim, struct check_log *log);
/* These after an entry. */
struct check_era keys_era(const struct check_log *log, uint64_t entry);
/* Whether `compact` was off at some moment since an entry. */
bool keys_was_off(const struct check_log *log, uint64_t since);
/* The last record below an offset that has the key, be it a tombstone or trimmed; or KEYS_NO_RECORD. */
uint64_t keys_last_below(const struct check_log *log, unsigned key, uint64_t offset);
/* The key's version, by the records from `start` up to `end`. */
uint64_t keys_version(const struct check_log *log, unsigned key, uint64_t start, uint64_t end);

/* ---- check_changes.c ---- */

/* All records of the last entry are in the truth: some user has asked for each change among them. */
void keys_check_changes(struct sim *sim);
void keys_check_answer(struct keys_change *call, int status);
/* Each committed change has a call of its own, which was not refused. */
void keys_check_finally(struct sim *sim);

/* ---- check_reads.c ---- */

void keys_check_read(const struct keys_read *asked, int status);

/* ---- check_passes.c ---- */

/* Takes a committed command into the truth, if it is about compaction. */
bool keys_take_control(struct sim *sim, const struct control *control, uint64_t time_ns);
/* The companion's last record has just been taken. */
void keys_take_copy(struct sim *sim, struct check_log *companion);
/* A log is trimmed to the offset; or removed. */
void keys_take_trim(struct sim *sim, struct check_log *log, uint64_t offset);
void keys_take_removal(struct sim *sim, struct check_log *log);
/* Whether a read with `kept` may leave the record out. */
bool keys_may_lack(const struct sim *sim, const struct check_log *log, uint64_t offset);
/* Whether the answer to SERVICE_COMPACT_NOW has a reason. */
bool keys_pass_answer_is_right(const struct node *node, const struct service_command *command, int status,
                               uint64_t since);
/* Whether a member that has applied all entries shows the log's compaction as it is. */
bool keys_shown(const struct check *check, const struct service_log *shown);

#endif
