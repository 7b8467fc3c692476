/* The services that every part of a member uses. (`struct core` and the functions core_* are Raft's: raft/raft.h.)
 *   status.c     the member's time, role, vote and failure
 *   propose.c    adds the leader's entries to the log (propose.h)
 *   request.c    the commands under way, and the requests that the leader has taken (request.h)
 *   echo.c       the read index: a majority confirms that this member still leads
 *   lookup.c     the member's own small reads (lookup.h)
 *   disk.c       gives the host reads and chores          writer.c   and writes (writer.h)
 *   guard.c      judges records with a condition on their keys
 *   force.c      the effective settings                   clock.c    the time of day (clock.h)
 *   age.c        for how long this member has had its entries (age.h)
 *   hooks.h      the calls to higher layers */
#ifndef CLOG_CLUSTER_CORE_CORE_H
#define CLOG_CLUSTER_CORE_CORE_H

#include "cluster/core/clock.h"
#include "cluster/core/hooks.h"
#include "cluster/core/lookup.h"
#include "cluster/core/propose.h"
#include "cluster/core/request.h"
#include "cluster/core/writer.h"

struct batch;
struct step;

/* Rounds in which the leader asks a majority for its term. */
struct echo {
	uint64_t round;                      /* the last round that has begun */
	uint64_t won;                        /* the last round that a majority has confirmed */
	bool wanted;                         /* a caller of echo_want waits for the next round */
	bool out;                            /* the last round still lacks its majority */
	uint64_t heard[SERVICE_MEMBERS_MAX]; /* the ids of the members that have confirmed it */
	size_t heard_count;
	struct request *asking; /* the requests that wait for that round */
	struct request *next;   /* the requests that came after it began */
};

/* The leader's table of the keys that were written lately. */
struct guard {
	struct guard_slot *slots; /* NULL until the first condition */
	uint64_t epoch;           /* goes up when the table is forgotten */
};

/* ---- status.c ---- */

/* Monotonic milliseconds. */
uint64_t cluster_now(const struct cluster *cluster);
/* The place of a member in the latest configuration, or the number of members if it is not there. */
size_t member_index(const struct cluster *cluster, uint64_t id);
/* Whether a write or a chore is under way, so that the log cannot be cut. */
bool cluster_log_busy(const struct cluster *cluster);
bool cluster_leads(const struct cluster *cluster);
/* Whether this member leads, and has applied all entries of earlier leaders. */
bool cluster_ready(const struct cluster *cluster);
/* Whether this is the cluster's only member, so that nobody else can lead. */
bool cluster_alone(const struct cluster *cluster);
/* Whether this member is a spare or was removed. It gets no entries then, and must not wait for any. */
bool cluster_detached(const struct cluster *cluster);
/* Whether the member stops and has answered everybody. It then accepts no messages, or its writes would not end. */
bool cluster_drains(const struct cluster *cluster);
/* Saves cluster->vote. Blocks. */
int cluster_save_vote(struct cluster *cluster, struct clog_error *err);
/* Marks the vote, without saving it, and raises its generation to at least the given one. */
void cluster_set_probation(struct cluster *cluster, bool on, uint64_t generation);
/* Sets the number of this start, which messages and requests carry. */
void cluster_set_start(struct cluster *cluster, uint64_t start);
/* The member cannot go on: tells the host, and answers all callers that wait. Only the first call counts. */
void cluster_fail(struct cluster *cluster, int status, const char *sentence);
/* Calls cluster_fail unless the status is 0, with the log's own sentence if the log has failed. Returns the status. */
int cluster_check(struct cluster *cluster, int status, const char *sentence);

/* ---- disk.c ---- */

/* Gives the host a read that may block. When it is back, cluster_read_done calls `done` with the cluster. */
void disk_send(struct cluster *cluster, struct log_read *read, void (*done)(void *, struct log_read *));
/* Runs a read that was begun. If it would block, this sends it to the host and returns false. */
bool disk_read(struct cluster *cluster, struct log_read *read, void (*done)(void *, struct log_read *));
/* A read of a live record has failed: has the damage repaired. */
void disk_read_failed(struct cluster *cluster, const struct log_read *read, int status);
/* Gives the host a chore; chore_done follows. */
void disk_run_chore(struct cluster *cluster, struct log_job *job);
/* Tries again the chores that failed for lack of room, at most once in CLUSTER_CHORE_AGAIN_MS. */
void disk_retry_chores(struct cluster *cluster);
/* Whether the log finds no room for its next segment, or waits for room to write its entries. */
bool disk_lacks_room(const struct cluster *cluster);

/* ---- echo.c ---- */

/* Answers the request with the log's end once a majority has confirmed the term. */
void echo_ask(struct cluster *cluster, uint64_t origin, uint64_t number);
/* Returns the number of the next round, and has echo_begin begin it. */
uint64_t echo_want(struct cluster *cluster);
/* Begins a round, if none is out and anything waits for one. */
void echo_begin(struct cluster *cluster);
void echo_receive(struct cluster *cluster, const struct message *message);
void echo_result(struct cluster *cluster, const struct message *message);
/* Asks again where an answer may be lost. */
void echo_repeat(struct cluster *cluster);
/* The member leads no more: drops the requests that wait for a round. */
void echo_forget(struct cluster *cluster);

/* ---- guard.c ---- */

/* As leader: whether a record with a key of the batch may exist at or above its expected offset, among the entries or
 * the gathered batches. */
bool guard_objects(struct cluster *cluster, const struct batch *batch);
/* Notes the keys of a batch that has just been given its offsets. */
void guard_note(struct cluster *cluster, const struct batch *batch);
/* The same two for a single record that the leader appends by itself. It notes the key right after the proposal. */
bool guard_objects_to_key(struct cluster *cluster, uint32_t log, struct service_bytes key, uint64_t expected);
void guard_note_key(struct cluster *cluster, uint32_t log, struct service_bytes key);
/* What was noted may never become an entry, or be cut from the log. */
void guard_forget(struct cluster *cluster);
void guard_finish(struct cluster *cluster);

/* ---- force.c ---- */

/* The machine has changed. Its settings take effect now, or when their entry is applied. */
void force_note(struct cluster *cluster);
/* An entry is applied: its settings take effect. */
void force_apply(struct cluster *cluster, struct step *step);
/* Frees the settings of a step that will never be applied. */
void force_forget(struct step *step);
/* Puts the machine's settings into effect. */
void force_end(struct cluster *cluster);
/* The log was cut from an entry on, and the machine rebuilt. */
void force_cut(struct cluster *cluster, uint64_t first);
/* The number of changes of settings that are in the log and not applied. */
size_t force_under_way(const struct cluster *cluster);
/* Updates cluster->applied_member. */
void force_look(struct cluster *cluster);
/* Whether the effective settings can be trusted. Otherwise they may be very old, or lack damaged entries. */
bool force_known(const struct cluster *cluster);
size_t settings_op(struct service *service, struct service_setting *settings, size_t capacity);

#endif
