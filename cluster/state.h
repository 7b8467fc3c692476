/* The member itself. The files at the top of cluster/ own its fields:
 *   open.c       opens and closes        cluster.c   drives: jobs, time, starting and stopping
 *   entries.c    the log's end: what the core's decisions do to it, and to the machine
 *   replay.c     making the machine anew of the log       force.c   which settings are in force
 *   request.c    what is asked of the leader besides appends       promise.c   the leader's answers
 *   writer.c     the thread that writes       clock.c   the time of day
 * Each group (append/, peers/, members/, logs/, queue/, retention/, keys/, locks/) has a struct in it, and a header that lists its
 * files. Everyone may read every field; only the files of its owner change it. */
#ifndef CLOG_CLUSTER_STATE_H
#define CLOG_CLUSTER_STATE_H

#include "base/error/error.h"
#include "cluster/append/appends.h"
#include "cluster/cluster.h"
#include "cluster/core/clock.h"
#include "cluster/core/request.h"
#include "cluster/core/writer.h"
#include "cluster/data/identity.h"
#include "cluster/keys/keys.h"
#include "cluster/locks/locks.h"
#include "cluster/logs/logs.h"
#include "cluster/machine/control.h"
#include "cluster/machine/machine.h"
#include "cluster/members/members.h"
#include "cluster/message.h"
#include "cluster/mutant.h"
#include "cluster/peers/peers.h"
#include "cluster/queue/queues.h"
#include "cluster/raft/raft.h"
#include "cluster/raft/shim.h"
#include "cluster/session/session.h"
#include "cluster/storage/scrub.h"
#include "cluster/storage/storage.h"
#include "log/log.h"
#include "service/service.h"

#define CHECK_MS 100u      /* how often deadlines, members and damage are looked at, while there is a reason */
#define COMMANDS_MAX 1024u /* commands of this member's users under way; past it -EAGAIN */
#define REQUESTS_MAX 4096u /* requests of members that a leader has taken; past it they are dropped */
#define SETTINGS_MAX 16u     /* changes of settings that a leader has proposed and not applied; past it they wait */
#define FIRST_TERM 1u        /* of a cluster's first entry */

/* An entry that is in the log and not applied. */
struct step {
	struct log_tail after;
	bool records, trim;
	uint64_t offset;           /* trim: what is below it goes */
	struct settings *settings; /* that it made; NULL: it changed none */
	struct catalog_change *change; /* NULL: it changes no table of logs, */
	bool lost;                   /* or damage hides how */
};

/* A request that the leader has taken, for a member or (origin 0) for its own users. */
struct request {
	struct request *next;
	uint64_t origin, number;
	int status;
	uint64_t value;
	uint64_t entry; /* it is answered once this one is applied; 0: by an echo, a transfer */
};

struct chores {
	bool out;           /* one is with the host */
	bool reclaims_next; /* the last one was the log's own */
	uint64_t again_at;  /* one that failed is not tried again before */
	uint64_t tell_at;   /* what is in told is not told again before */
	char told[CLOG_ERROR_TEXT_SIZE];
};

/* A queue: all[first .. end), of the entries after applied.entry. */
struct steps {
	struct step *all;
	size_t first, end, capacity;
};

struct requests {
	struct service_command *commands; /* of this member's users */
	uint32_t command_count;
	struct request *promised; /* taken as leader */
	struct parked *parked;    /* and those that wait for a lookup */
	struct parked *changes;   /* and changes of members that wait for their turn */
	uint32_t count;           /* of all three, and of those that wait for an echo */
	uint64_t number;          /* of the last request */
};

struct due {
	uint64_t woken_at;  /* what the host was last asked for, 0 for nothing */
	uint64_t idle_at;   /* when the durable mark is due, 0 when it is not */
	uint64_t check_at;  /* when the next look is due, 0 when it is not */
	uint64_t repeat_at; /* when unanswered requests are sent again */
};

/* Damage that may hide the entry which allowed many logs. Its records may belong to any log. */
struct hidden_level {
	uint64_t entry;         /* its first one; 0: there is no such damage */
	struct log_tail before; /* the records up to here are the default log's */
};

struct cluster {
	struct service service; /* what cluster_service gives */
	struct cluster_host *host;
	char *data;
	int lock; /* handle of the locked file, -1 */
	struct identity identity;
	struct vote vote;
	struct log *log;
	struct core *core;
	uint32_t heartbeat_ms, election_ms, deadline_ms;

	struct machine machine;      /* at the log's end */
	bool machine_broken;         /* damage kept an entry out of it: it is made again when that is mended */
	uint64_t broken_entry;       /* the last one that it lacks */
	struct hidden_level hidden_level;
	unsigned char *machine_code; /* where it is encoded */
	struct steps steps;
	struct log_tail applied;   /* committed and durable here; its time_ns is the last record's */
	struct settings *settings; /* in force */
	bool applied_member;       /* by what is applied, this is a member */
	uint64_t commit;

	/* What it last saw of the core. */
	enum core_role role;
	uint64_t term, leader;
	uint64_t ready_entry; /* a leader proposes once this is applied: all that it inherited */
	uint64_t told_entry;  /* of the configuration that members_settled was called for */

	struct requests requests;
	struct writer writer;
	struct chores chores;
	struct scrub scrub;
	struct clock clock;
	struct due due;

	struct appends appends;
	struct peers peers;
	struct members members;
	struct logs logs;
	struct sessions sessions;
	struct queues queues;
	struct retention retention;
	struct keys keys;
	struct locking locks;

	uint64_t start;              /* a number that goes up with each start */
	uint64_t start_ns, start_ms; /* when it was started: in time of day, and as cluster_now */
	bool started, stopping, stopped;
	int failure; /* why the member cannot go on */
	void (*stop_cb)(void *arg);
	void *stop_arg;
};

/* ---- cluster.c ---- */

/* The member cannot go on: every append is answered, the host is told, once. */
void cluster_fail(struct cluster *cluster, int status, const char *sentence);
/* The same when status is an error; sentence is for one that the log does not explain. Returns status. */
int cluster_check(struct cluster *cluster, int status, const char *sentence);
uint64_t cluster_now(const struct cluster *cluster);
/* Looks at what the core has become, applies what can be, and gives the disk and the peers what there is for them.
 * After each call of the core. */
void cluster_advance(struct cluster *cluster);
/* A lookup is back: all that may have waited for one asks again. */
void cluster_resume(struct cluster *cluster);
/* Whether a job is at work on the log: then it cannot be cut. */
bool cluster_log_busy(const struct cluster *cluster);
/* Makes the core of what the disk holds. It replaces one that runs, unless that fails. */
int cluster_start_core(struct cluster *cluster, struct clog_error *err);
/* Blocks. */
int cluster_save_vote(struct cluster *cluster, struct clog_error *err);
/* Marks the vote, without saving it, and raises its generation to at least the given one. */
void cluster_set_probation(struct cluster *cluster, bool on, uint64_t generation);
/* Sets the number of this life, which messages and requests carry. */
void cluster_set_start(struct cluster *cluster, uint64_t start);
bool cluster_leads(const struct cluster *cluster);
/* Leads, and has applied all that it inherited. */
bool cluster_ready(const struct cluster *cluster);
/* Only this member is in the cluster: nobody else can lead it. */
bool cluster_alone(const struct cluster *cluster);
/* The leader sends it no log any more: what is decided elsewhere it cannot wait to see here. */
bool cluster_detached(const struct cluster *cluster);
/* It is to stop, and all is answered: it takes nothing more in, or there would always be more to write. */
bool cluster_drains(const struct cluster *cluster);

/* ---- chore.c ---- */

/* Begins the next chore, if there is one and none is under way. */
void chore_start(struct cluster *cluster);
/* Gives the host a chore; chore_done follows. */
void chore_run(struct cluster *cluster, struct log_job *job);
void chore_done(struct cluster *cluster, struct log_job *job);
/* There may be room on the disk again: what failed for want of it is tried again, but not all the time. */
void chore_retry(struct cluster *cluster);
/* Whether the log finds no room for its next segment, or waits for some to write what it has; and the look for it, so that
 * appends go on by themselves. */
bool chore_lacks_room(const struct cluster *cluster);
void chore_look(struct cluster *cluster);

/* ---- replay.c ---- */

/* Decodes the state that the log has at the end of a segment, or at its base. The caller finishes the machine, also after an
 * error. Blocks. */
int entries_machine_at(struct cluster *cluster, uint64_t entry, struct machine *machine);
/* Takes the next entry into the machine, and notes in its step what that has changed. As machine_apply, but a machine that lacks
 * damaged entries passes over one that does not fit. */
int entries_take(struct cluster *cluster, const struct log_frame *frame);
/* Gives the end of the checkpoint, if damage may make the machine need it. It is committed. Blocks. */
bool entries_checkpoint(struct cluster *cluster, uint64_t commit, struct log_tail *end);
/* Makes the states, the served table and the machine anew, which then stands at the log's end. Blocks. */
int entries_replay(struct cluster *cluster, struct clog_error *err);
/* Makes the machine anew, as it is after an entry. Blocks. */
int entries_load_machine(struct cluster *cluster, uint64_t entry, struct clog_error *err);

/* ---- entries.c ---- */

/* Trims the only log, as far as it is applied. May block. */
void entries_trim(struct cluster *cluster, uint64_t offset);
/* Finds out what is committed as far as the log itself tells. Blocks. */
int entries_load_steps(struct cluster *cluster, struct clog_error *err);
/* The log's state_cb. */
void entries_state(void *arg, const void **data, size_t *size);
/* The core's decisions (raft.h). */
int entries_accept(void *arg, struct log_frame *const *frames, size_t count);
int entries_barrier(void *arg, uint64_t entry);
int entries_install(void *arg);
/* Makes a frame of one item, or of none, that follows the log's end. */
int entries_make(struct cluster *cluster, enum log_type type, const void *data, size_t size, struct log_frame **frame);
/* The log's end after an entry, as far as its frame tells. */
void entries_tail_after(const struct log_frame *frame, struct log_tail *tail);
/* Proposes it: the next entry. As core_submit. */
int entries_propose(struct cluster *cluster, enum log_type type, const void *data, size_t size);
/* Applies what is committed and durable. */
void entries_apply(struct cluster *cluster);
/* Tells the core what a trim has deleted. */
int entries_trimmed(struct cluster *cluster);
void entries_finish(struct cluster *cluster);

/* ---- force.c ---- */

/* The machine stands at another entry, or was made anew: what it has of settings is in force, or will be with its entry's
 * step. */
void force_note(struct cluster *cluster);
/* An entry is applied. */
void force_apply(struct cluster *cluster, struct step *step);
/* A step is given up. */
void force_forget(struct step *step);
/* What the machine has is in force. */
void force_end(struct cluster *cluster);
/* The log was cut from an entry on, and the machine made anew. */
void force_cut(struct cluster *cluster, uint64_t first);
/* Changes of settings that are in the log and not applied. */
size_t force_under_way(const struct cluster *cluster);
/* Looks whether this is a member by what is applied. */
void force_look(struct cluster *cluster);
/* Whether the settings in force can be gone by: they may be those of long ago, or lack what is damaged. */
bool force_known(const struct cluster *cluster);
size_t settings_op(struct service *service, struct service_setting *settings, size_t capacity);

/* ---- promise.c ---- */

/* Asked by a member. */
void request_receive(struct cluster *cluster, const struct message *message);
/* Answers a request, or the command of this member's own (origin 0). */
void request_answer(struct cluster *cluster, uint64_t origin, const struct message_result *result);
void request_send_result(struct cluster *cluster, uint64_t member, const struct message_result *result,
                         const void *data, size_t size);
/* Takes a request that is answered once the entry is applied. */
void request_promise(struct cluster *cluster, uint64_t origin, uint64_t number, uint64_t value, uint64_t entry);
/* As leader: does what a member asks; origin 0 is this one. */
void promise_take(struct cluster *cluster, uint64_t origin, const struct message *message);
/* Copies a request to the front of a list. False when there is no room: its sender asks again. */
bool promise_add(struct cluster *cluster, struct request **list, const struct request *given);
/* Frees the first request of a list. */
void promise_drop(struct cluster *cluster, struct request **list);
/* Carries out the changes of members whose turn has come, and answers what was promised and is applied. */
void promise_keep(struct cluster *cluster);
/* Takes again what has waited for a lookup. */
void promise_resume(struct cluster *cluster);
/* It leads no more: the next leader is asked. */
void promise_resign(struct cluster *cluster);
/* Forgets what other members wait for. */
void promise_finish(struct cluster *cluster);

/* ---- open.c ---- */

/* Makes a member without a log, which runs, the only one of a new cluster. Its core is still to be started. Blocks. */
int open_founded(struct cluster *cluster, struct clog_error *err);
/* What the log must be beside the vote. -EBADMSG, with a sentence. */
int open_check_log(const struct log *log, const struct vote *vote, const char *data, struct clog_error *err);

#endif
