/* shares: how much of its work each check does that a fault can excuse (excuses.h).
 *
 * A *case* is an occasion on which the promise could be broken. It counts as judged only if the check would have failed
 * on a wrong result. So an excused case is not judged, even if the result was right and the excuse not needed. Where a
 * user's committed setting lifts a promise, as a retention does, there is no case.
 *
 * --coverage fails if a check has judged less than 90 % of its cases, or had none. Some cases are rare, so it needs
 * several thousand seeds. A single life can have most of them, and would then decide the share. So the cases of one
 * life together weigh no more than SHARES_LIFE_MAX. */
#ifndef CLOG_TESTS_SIM_EXCUSES_SHARES_H
#define CLOG_TESTS_SIM_EXCUSES_SHARES_H

#include <stdint.h>
#include <stdio.h>

struct sim;

#define SHARES_PERCENT_MIN 90U
#define SHARES_LIFE_MAX 8U

/* The name, and what a case is and must show. */
#define SHARES(X)                                                                                                      \
	X(COMMIT_DURABLE, "a committed entry is durable on a majority")                                                \
	X(ACK_DURABLE, "an acknowledged append is durable on a majority")                                              \
	X(NO_SPACE, "an append or a change of a key is not refused for a full disk")                                   \
	X(SURE, "an append succeeds if hardly a message is lost")                                                      \
	X(PATIENT, "an append without a deadline is not given up")                                                     \
	X(SESSION, "an append's session does not end early")                                                           \
	X(PRODUCER, "a producer's batch is committed once and in order")                                               \
	X(READ_BYTES, "a read gives the committed bytes")                                                              \
	X(READ_ERROR, "a read does not fail for the disk")                                                             \
	X(LOG_END, "an answer about a log's end is neither too low nor too high")                                      \
	X(LOGS_SHOWN, "a member shows the logs as its entries made them")                                              \
	X(ARCHIVED, "a member's archive has the live records before its base")                                         \
	X(COMMAND, "the answer to a command has its reason")                                                           \
	X(LEVEL, "the level rises only if a command needs it")                                                         \
	X(STAYS_UP, "a member does not fail in a step")                                                                \
	X(NOT_DAMAGED, "a member does not report damage in a step")                                                    \
	X(HEALTH, "a member says ok in the end")                                                                       \
	X(WHOLE, "a member can read its whole log in the end")                                                         \
	X(NARROW, "a leader keeps its term on a narrow link")                                                          \
	X(ENTRY_TIME, "an entry bears the time of a steady clock")                                                     \
	X(AGE, "a trim by age is not early")                                                                           \
	X(PARTS, "a cut leaves parts whole")                                                                           \
	X(ROSTER_KEPT, "a note drops no other group's roster")                                                         \
	X(ROSTER_HELD, "a member has a committed roster")                                                              \
	X(PASS_JOBS, "a pass drops no job")                                                                            \
	X(PASS_HISTORY, "a pass spares recent history")                                                                \
	X(TOMBSTONE, "a pass spares a new tombstone")                                                                  \
	X(KEY_READ, "a read by key is linearizable")                                                                   \
	X(KEY_CHANGE, "a change of a key is linearizable")                                                             \
	X(SEEK, "a search by time finds the first record")                                                             \
	X(LOCK, "a granted lock conflicts with none")                                                                  \
	X(TAKE, "a worker's record or confirmation fits the committed marks")                                          \
	X(ALONE, "a record is with one worker at a time")                                                              \
	X(ORDER, "records come in order with in_flight=1")                                                             \
	X(DELAY, "a job does not come before its reader's delay")                                                      \
	X(PAUSE, "a job does not come before its pause is over")                                                       \
	X(DUE, "a job does not come before its due time")                                                              \
	X(EXPIRY_JOBS, "retention drops no waiting job")                                                               \
	X(REASON, "a slip, a listed row or a dead letter keeps the job's reason")                                      \
	X(LISTED, "a waiting job is listed, with its attempts")                                                        \
	X(WAKE, "a confirmed wake is stored")                                                                          \
	X(REDRIVE, "a finished redrive leaves no letter")

#define SHARES_ENUM(name, promise) SHARE_##name,
enum share { SHARES(SHARES_ENUM) SHARE_COUNT };

struct shares {
	double cases[SHARE_COUNT];
	double judged[SHARE_COUNT];
};

/* Counts a case. Returns whether it is to be judged. */
bool shares_judge(struct sim *sim, enum share share, bool excused);
/* Scales down the counts of a life that is over. */
void shares_weigh(struct shares *life);
void shares_add(struct shares *total, const struct shares *shares);
/* Prints each check's share. Returns how many have judged less than SHARES_PERCENT_MIN of their cases, or had none. */
unsigned shares_report(const struct shares *shares, FILE *file);

#endif
