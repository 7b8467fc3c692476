/* The services that every part of a member uses. (`struct core` and the functions core_* are Raft's: raft/raft.h.)
 *   status.c     the member's time, role, vote and failure
 *   propose.c    adds the leader's entries to the log (propose.h)
 *   request.c    pending commands, and the requests that the leader has accepted (request.h)
 *   echo.c       the read index: a majority confirms that this member still leads
 *   early.c      results that let a follower commit by itself (early.h)
 *   lookup.c     the member's own small reads (lookup.h)
 *   disk.c       gives the host reads and chores          writer.c   and writes (writer.h)
 *   guard.c      checks appends that have a condition on their keys
 *   force.c      the effective settings                   clock.c    the time of day (clock.h)
 *   age.c        for how long this member has had its entries (age.h)
 *   hooks.h      the calls to higher layers */
#ifndef CLOG_CLUSTER_CORE_CORE_H
#define CLOG_CLUSTER_CORE_CORE_H

#include "cluster/core/clock.h"
#include "cluster/core/early.h"
#include "cluster/core/hooks.h"
#include "cluster/core/lookup.h"
#include "cluster/core/propose.h"
#include "cluster/core/request.h"
#include "cluster/core/writer.h"

struct batch;
struct step;

/* Raft's ReadIndex: rounds in which the leader has a majority confirm that it still leads. */
struct echo {
	uint64_t round;                      /* the last round that has begun */
	uint64_t won;                        /* the last round that a majority has confirmed */
	bool wanted;                         /* a caller of echo_want waits for the next round */
	bool out;                            /* the last round still lacks its majority */
	uint64_t heard[SERVICE_MEMBERS_MAX]; /* the ids of the members that have confirmed the last round */
	size_t heard_count;
	struct request *asking; /* the requests that wait for the last round */
	struct request *next;   /* the requests that came too late for the last round, and need the next */
};

/* The leader's table of recently written keys, with which it checks conditional appends. */
struct guard {
	struct guard_slot *slots; /* NULL until the first conditional append */
	uint64_t epoch;           /* is incremented to invalidate the whole table */
};

/* ---- status.c ---- */

/* The monotonic clock, in milliseconds. */
uint64_t cluster_now(const struct cluster *cluster);
/* The index of a member in the latest configuration, or the number of members if it is not listed. */
size_t member_index(const struct cluster *cluster, uint64_t id);
/* Whether a write or a background job is running, so that the log cannot be truncated. */
bool cluster_log_busy(const struct cluster *cluster);
bool cluster_leads(const struct cluster *cluster);
/* Whether this member leads, and has applied all entries of earlier leaders. */
bool cluster_ready(const struct cluster *cluster);
/* Whether this is the cluster's only member, so that nobody else can lead. */
bool cluster_alone(const struct cluster *cluster);
/* Whether this is the cluster's only voter. */
bool cluster_votes_alone(const struct cluster *cluster);
/* Whether the readable log makes this member the only voter, although it once had an entry by which others vote. The
 * two functions above are false then. */
bool cluster_lacks_members(const struct cluster *cluster);
/* Sets cluster->vote.others_vote, if the latest configuration says so and is durable. Does not save it. */
void cluster_note_voters(struct cluster *cluster);
/* Whether this member is a spare or was removed. Either way it receives no entries, and must not wait for any. */
bool cluster_detached(const struct cluster *cluster);
/* Whether the member is stopping and has answered all callers. It then ignores messages, so that its writes end. */
bool cluster_drains(const struct cluster *cluster);
/* Saves the Raft term and vote (cluster->vote) to disk. Blocks. */
int cluster_save_vote(struct cluster *cluster, struct clog_error *err);
/* Sets the probation flag in cluster->vote, and raises its generation to at least the given one. Does not save it. */
void cluster_set_probation(struct cluster *cluster, bool on, uint64_t generation);
/* Sets the flag `listens` in cluster->vote. Does not save it. */
void cluster_set_listening(struct cluster *cluster, bool on);
/* Sets the number that tells this run of the member from earlier ones, in messages and request numbers. */
void cluster_set_start(struct cluster *cluster, uint64_t start);
/* Fails the member for good: tells the host, and answers all waiting callers. Only the first call counts. */
void cluster_fail(struct cluster *cluster, int status, const char *sentence);
/* Calls cluster_fail unless the status is 0, with the log's own sentence if the log has failed. Returns the status. */
int cluster_check(struct cluster *cluster, int status, const char *sentence);

/* ---- disk.c ---- */

/* Has the host run a read on another thread. When it has finished, done(cluster, read) is called on the loop. */
void disk_send(struct cluster *cluster, struct log_read *read, void (*done)(void *, struct log_read *));
/* Runs a read after log_read_begin. If it would block, passes it to disk_send and returns false. */
bool disk_read(struct cluster *cluster, struct log_read *read, void (*done)(void *, struct log_read *));
/* Starts a repair after the read of an untrimmed record has failed with `status`. */
void disk_read_failed(struct cluster *cluster, const struct log_read *read, int status);
/* Has the host run a background job of the log on another thread; chore_done is called when it has finished. */
void disk_run_chore(struct cluster *cluster, struct log_job *job);
/* Retries the log's background jobs that failed on a full disk, at most once in CLUSTER_CHORE_AGAIN_MS. */
void disk_retry_chores(struct cluster *cluster);
/* Whether the disk is too full for the log's next segment, or for entries that wait to be written. */
bool disk_lacks_room(const struct cluster *cluster);

/* ---- echo.c ---- */

/* As leader: answers a copy of the request, once a majority has confirmed that it still leads, and it has applied
 * the request's entry and all that were committed before, here or by an early result. */
void echo_ask(struct cluster *cluster, const struct request *request);
/* Lets a MESSAGE_END for the leader confirm its term, if this member may do that. */
void echo_vouch(const struct cluster *cluster, struct message *end);
/* As echo_ask, for a MESSAGE_END. It needs no round if its sender vouches, and makes a majority with this leader. */
void echo_take(struct cluster *cluster, const struct message *end, struct request *request);
/* Requests a round of confirming the leadership, which echo_begin will start. Returns that round's number. */
uint64_t echo_want(struct cluster *cluster);
/* Starts a round of confirming the leadership, if one is needed and none is running. */
void echo_begin(struct cluster *cluster);
void echo_receive(struct cluster *cluster, const struct message *message);
void echo_result(struct cluster *cluster, const struct message *message);
/* Begins a round if reads still wait for open entries, so that the followers report what they have (early.h). */
void echo_look(struct cluster *cluster);
/* Repeats the running round's question to the voters, in case a message was lost. */
void echo_repeat(struct cluster *cluster);
/* Drops the requests that wait for a confirmation of the leadership, after the member has lost it. */
void echo_forget(struct cluster *cluster);

/* ---- guard.c ---- */

/* As leader: whether the batch's condition may fail, because one of its keys may have been written at or above its
 * expected offset. Uncommitted entries and the batches of the frame being built count, too. */
bool guard_objects(struct cluster *cluster, const struct batch *batch);
/* Adds the keys of a batch to the table of recent writes, right after the batch has got its offsets. */
void guard_note(struct cluster *cluster, const struct batch *batch);
/* As guard_objects, for one key of a record that the leader appends on its own behalf. */
bool guard_objects_to_key(struct cluster *cluster, uint32_t log, struct service_bytes key, uint64_t expected);
/* Adds the key of the log's last record to the table of recent writes, right after the leader has proposed it. */
void guard_note_key(struct cluster *cluster, uint32_t log, struct service_bytes key);
/* Invalidates the table of recently written keys, because their records may be dropped or truncated. */
void guard_forget(struct cluster *cluster);
void guard_finish(struct cluster *cluster);

/* ---- force.c ---- */

/* Call after the state machine has changed. Its settings take effect once their entry is applied, which may be now. */
void force_note(struct cluster *cluster);
/* Puts into effect the settings of an entry that is being applied, if it changed any. */
void force_apply(struct cluster *cluster, struct step *step);
/* Frees the settings of an unapplied entry that is being discarded. */
void force_forget(struct step *step);
/* Puts the state machine's latest settings into effect at once. */
void force_end(struct cluster *cluster);
/* Reverts the effective settings if they came from an entry at or after `first`, where the log was truncated. */
void force_cut(struct cluster *cluster, uint64_t first);
/* The number of changes of settings that are in the log and not applied. */
size_t force_under_way(const struct cluster *cluster);
/* Updates cluster->applied_member: whether the applied configuration includes this member. */
void force_look(struct cluster *cluster);
/* Whether the effective settings can be trusted. Otherwise they may be very old, or lack damaged entries. */
bool force_known(const struct cluster *cluster);
size_t settings_op(struct service *service, struct service_setting *settings, size_t capacity);

#endif
