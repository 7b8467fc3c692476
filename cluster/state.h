/* The member itself, in four layers. A file calls only its own layer and those below it; core/hooks.h has the
 * exceptions, and tests/style/symbols.py checks the order.
 *
 * The drivers call every feature:
 *   open.c       opens and closes the member           cluster.c    its turn, starting and stopping
 *   timers.c     all work that is due at a time        features.c   the hooks; making and freeing the features
 *   ops.c        the table of the service's operations chore.c      chooses the next chore, and ends it
 *   entries.c    appends, cuts and applies entries     replay.c     rebuilds the machine from the log
 *   guesses.c    keeps the member from acting on what damage hides (guesses.h)
 *   commands/    commands, from the caller to the leader's decision and back
 *   and also peers/receive.c, which passes messages on, members/bootstrap.c and data/recover.c
 * The features: append/, keys/, locks/, queue/, readers/, retention/.
 * The shared folders: core/, logs/, members/, peers/, storage/; and session/, which builds on them.
 * The parts that know no member: machine/, raft/, data/, transport/.
 *
 * Each folder has a header that lists its files. Everyone may read every field of struct cluster. A feature or a shared
 * folder changes only its own struct; all other fields belong to the top files, commands/ and core/. */
#ifndef CLOG_CLUSTER_STATE_H
#define CLOG_CLUSTER_STATE_H

#include "base/error/error.h"
#include "cluster/append/appends.h"
#include "cluster/cluster.h"
#include "cluster/commands/commands.h"
#include "cluster/core/core.h"
#include "cluster/data/identity.h"
#include "cluster/guesses.h"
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
#include "cluster/readers/readers.h"
#include "cluster/retention/excess.h"
#include "cluster/retention/retention.h"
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
	bool unread;                 /* it was damaged at the start, so `after` may be that of an earlier entry */
	bool guessed;                /* damage hides its term (guesses.h) */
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

struct due {
	uint64_t woken_at;  /* what the host was last asked for, 0 for nothing */
	uint64_t idle_at;   /* when the durable mark is due, 0 when it is not */
	uint64_t check_at;  /* when the next look is due, 0 when it is not */
	uint64_t repeat_at; /* when unanswered requests are sent again */
	uint64_t stood_ms;  /* when the member last went on after standing still; 0: never */
	bool repeats;       /* the running tick sends them */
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
	struct guesses guesses;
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

	const struct hooks *hooks;
	struct requests requests;
	struct survey_note *survey_notes; /* by reader modulo SERVICE_READER_SLOTS; NULL until one is needed */
	struct writer writer;
	struct chores chores;
	unsigned reads_out; /* reads that the host is running */
	struct lookups lookups;
	struct echo echo;
	struct early early;
	struct guard guard;
	struct clock clock;
	struct due due;

	struct peers peers;
	struct members members;
	struct logs logs;
	struct storage storage;
	struct scrub scrub;
	struct sessions sessions;

	struct appends appends;
	struct reading readers;
	struct queues queues;
	struct expiry expiry;
	struct excess excess;
	struct keys keys;
	struct locking locks;

	uint64_t start;              /* a number that goes up with each start */
	uint64_t start_ns, start_ms; /* when it was started: in time of day, and as cluster_now */
	bool started, stopping, stopped;
	int failure; /* why the member cannot go on */
	void (*stop_cb)(void *arg);
	void *stop_arg;
};

#define NS_PER_MS UINT64_C(1000000)

/* The member whose service this is. */
static inline struct cluster *cluster_of(struct service *service)
{
	return (struct cluster *)service;
}

/* The length of `count` election timeouts. */
static inline uint64_t cluster_timeouts_ms(const struct cluster *cluster, unsigned count)
{
	return (uint64_t)count * cluster->election_ms;
}

/* When the member last went on after it had not run for an election timeout, as in a paused machine; 0: never. */
static inline uint64_t cluster_stood_ms(const struct cluster *cluster)
{
	const struct due *due = &cluster->due;
	const uint64_t now_ms = cluster_now(cluster);
	/* The messages that have piled up may come before the overdue tick. */
	return due->check_at != 0 && now_ms >= due->check_at + cluster->election_ms ? now_ms : due->stood_ms;
}

/* ---- cluster.c ---- */

/* Looks at what the core has become, applies what can be, and gives the disk and the peers what there is for them.
 * After each call of the core. */
void cluster_advance(struct cluster *cluster);
/* As leader: proposes the term's first entry, if the disk had no room for it so far. */
void cluster_retry_barrier(struct cluster *cluster);
/* Makes the core of what the disk holds. It replaces one that runs, unless that fails. */
int cluster_start_core(struct cluster *cluster, struct clog_error *err);

/* ---- timers.c ---- */

/* Asks the host to wake the member when the next thing is due. Every turn ends with this. */
void timers_arm(struct cluster *cluster);
/* Runs the periodic work, if its time has come. */
void timers_tick(struct cluster *cluster, uint64_t now_ms);

/* ---- features.c, ops.c ---- */

void features_init(struct cluster *cluster);
/* Ends all reads that wait, because the member stops or has failed. */
void features_stop_reads(struct cluster *cluster);
/* Frees the features' memory, without answering anybody. */
void features_finish(struct cluster *cluster);

extern const struct service_ops ops_table;

/* ---- chore.c ---- */

/* Begins the next chore, if there is one and none is under way. */
void chore_start(struct cluster *cluster);
/* The host has brought a chore back. */
void chore_done(struct cluster *cluster, struct log_job *job);
/* Retries the chores while the disk lacks room, so that appends go on by themselves. */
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
/* Makes the machine anew, as it is after an entry. Raft then gets its members (guesses.h). Blocks. */
int entries_load_machine(struct cluster *cluster, uint64_t entry, struct clog_error *err);

/* ---- entries.c ---- */

/* Finds out what is committed as far as the log itself tells. Blocks. */
int entries_load_steps(struct cluster *cluster, struct clog_error *err);
/* The step of an entry; NULL if that is applied, or not in the log. */
struct step *entries_step(const struct cluster *cluster, uint64_t entry);
/* A replay has read the frame. If damage hid it at the start, this corrects its step, or the applied end. */
void entries_reread(struct cluster *cluster, const struct log_frame *frame);
/* The log's state_cb. */
void entries_state(void *arg, const void **data, size_t *size);
/* The core's decisions (raft.h). */
int entries_accept(void *arg, struct log_frame *const *frames, size_t count);
int entries_barrier(void *arg, uint64_t entry);
int entries_install(void *arg);
/* Applies what is committed and durable. */
void entries_apply(struct cluster *cluster);
/* Tells the Raft core which entries a trim has deleted. */
void entries_report_trim(struct cluster *cluster);
void entries_finish(struct cluster *cluster);

/* The log's end after an entry, as far as its frame tells. */
static inline void entries_tail_after(const struct log_frame *frame, struct log_tail *tail)
{
	const struct log_header *header = log_frame_header(frame);
	*tail = (struct log_tail){.entry = header->entry,
	                          .term = header->term,
	                          .next_offset = header->first_offset,
	                          .stream_size = header->stream_size,
	                          .time_ns = header->time_ns,
	                          .chain = header->chain};
	if (header->type == LOG_RECORDS) {
		tail->next_offset += log_frame_count(frame);
		tail->stream_size += log_frame_data_size(frame);
	}
}

/* ---- open.c ---- */

/* Makes a member without a log, which runs, the only one of a new cluster. Its core is still to be started. Blocks. */
int open_founded(struct cluster *cluster, struct clog_error *err);
/* What the log must be beside the vote. -EBADMSG, with a sentence. */
int open_check_log(const struct log *log, const struct vote *vote, const char *data, struct clog_error *err);

#endif
