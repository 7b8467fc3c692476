/* lockers: processes that lock one name in a log at any member, and add to a counter under an exclusive lock.
 *
 * An increment is a fresh read, and a PUT without a condition under the fence. Lockers also do what careless programs
 * do: they write after they were told that their lock is lost, and try to resume it long afterwards.
 * They ask for fencing tokens at any member, and now and then an administrator breaks their locks. */
#ifndef CLOG_TESTS_SIM_KEYS_LOCKERS_H
#define CLOG_TESTS_SIM_KEYS_LOCKERS_H

#include "service/locks.h"
#include "tests/sim/keys/keys.h"

#define LOCKERS_MAX 5U
#define LOCKERS_COUNTER (CHECK_KEYS_MAX - 1) /* nobody else changes this key */

enum locker_step {
	LOCKER_IDLE,
	LOCKER_ASKING,
	LOCKER_HOLDING,
	LOCKER_READING,
	LOCKER_HAS_READ,
	LOCKER_WRITING,
	LOCKER_DONE, /* it writes no more under this lock: its last change may still be on its way */
};

#define LOCKERS_FENCES 8U /* a locker remembers its latest fencing tokens */

/* A fencing token, and the lock that it was given for. */
struct locker_fence {
	uint64_t turn, value; /* a turn of 0: none */
	uint32_t log;
	enum service_lock_mode mode;
};

struct locker {
	struct sim *sim;
	uint64_t pause_us;
	enum locker_step step;
	struct service_lock lock;
	struct node *node; /* that it has asked; NULL: none */
	uint64_t life;     /* of that node */
	uint64_t asked_us; /* when it did */
	unsigned level;    /* of the cluster then */
	bool resumes;      /* it has asked with a grant, and has no answer yet */
	bool has_left;     /* a member with this token, so it may have lost the lock by its own fault */
	uint64_t safe_us;  /* until when a member has promised that nobody else gets the lock */
	uint64_t away_us;  /* until when it does not come back for its lock */
	uint64_t count;    /* that it has read */
	const struct keys_change *put;
	uint64_t turn;      /* the place of its lock in the order of all first grants; 0: it is not granted yet */
	uint64_t last_turn; /* the highest that it has had */
	bool targeted;      /* an administrator has asked to break its lock */
	bool broken;        /* and was told that this has worked */
	bool asked_broken;  /* it has asked its member for the lock after that */
	struct locker_fence fences[LOCKERS_FENCES];
	unsigned fence_count;
	bool owes; /* the cluster settles, and it has not had a lock since */
};

void lockers_start(struct sim *sim);
/* The answer to a locker's read. */
void lockers_take_read(struct locker *locker, const struct service_read *read, int status);
/* A record of the counter is committed: it is one more than the one before. */
void lockers_check_count(struct sim *sim, const struct check_log *log, uint64_t offset);
/* Whether the locker with this token has every reason to rely on its lock. */
bool lockers_are_sure(const struct sim *sim, uint64_t token);
/* The cluster is to settle: each locker has to get a lock once more. */
void lockers_again(struct sim *sim);
bool lockers_settled(const struct sim *sim);

#endif
