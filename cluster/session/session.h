/* A member's leased session with the leader. Work queues and locks each run one, for takes and for locks. The leader
 * keeps these only in memory, so the session has to rebuild them after an election or a lost message, and to say when
 * those of a silent member may go to others. (The sessions that make appends safe to repeat are in machine/.)
 *   rows.c      the bytes of a message (rows.h)
 *   epoch.c     epochs and numbers, at both ends; it knows nothing of struct cluster
 *   session.c   sending, leases and the grace
 *
 * The member sends *reports*, and the leader sends *answers*. Each has one row for every take or lock that has changed.
 * The session does not read the rows and calls no feature, except to deliver the leader's messages to itself.
 *
 * 1. Messages belong to an *epoch*, which lasts for one leader and one term at most. The member chooses its number,
 *    higher than the last one. Its first report in an epoch describes everything that it has.
 * 2. Each side numbers its messages in an epoch from 1, and accepts only the next one. No message is repeated: after a
 *    gap the member begins a new epoch, and the leader demands one with the number 0. So an election, a lost message
 *    and a lapsed lease all end in the same way.
 * 3. A report carries the member's clock as a *stamp*. The leader repeats a stamp only when a majority has confirmed
 *    its term; each feature has its own proof of that. The member's lease runs from the last repeated stamp.
 * 4. The leader's side of the lease runs from the arrival of the last report, and is longer. So it ends later, and no
 *    two clocks are compared.
 * 5. A new leader begins with a *grace*, in which it gives away nothing that an earlier leader may have given out.
 *    The grace lasts until each member has sent a *complete* report, or for a whole lease. A report is complete if its
 *    member has run for a lease, because until then the clients of its previous process may come back. For a lease
 *    after the leader has taken a lock from a member, its reports are not complete either: the holder may not know.
 *    Nor are they for a lease after an outage in which the member dropped a job: its worker may still have it.
 * 6. A member that is removed or becomes a spare reports no more, so the grace also waits for the end of its lease. */
#ifndef CLOG_CLUSTER_SESSION_SESSION_H
#define CLOG_CLUSTER_SESSION_SESSION_H

#include "cluster/machine/machine.h"
#include "cluster/message.h"
#include "cluster/session/rows.h"

struct cluster;

/* The ways in which the sessions of two features differ. */
struct session_kind {
	enum message_type report, answer;
	/* The bits in a report's flags for "the member wants an answer" and for rule 5. Takes and locks were released
	 * with opposite values. */
	uint64_t asks_flag, complete_flag;
	uint64_t fixed_flags; /* set in every report, to tell the leader what this version can do */
	unsigned lease;       /* at the leader, in election timeouts */
	/* The leader's lease does not age while a slow link delays reports (peers/slow.c), and begins again when the
	 * leader has stood still itself. */
	bool waits_when_slow;
	bool prefers_vacant;  /* a new member takes over a removed member's session only if no session is vacant */
	/* Handles a report or an answer that the leader sends to itself. */
	void (*receive)(struct cluster *cluster, const struct message *message);
};

/* How a message that has arrived fits into its session. */
enum session_order {
	SESSION_STALE, /* it belongs to an earlier epoch: ignore it */
	SESSION_FIRST, /* it is a report that begins an epoch */
	SESSION_NEXT,
	SESSION_GAP, /* a message is missing or the epoch is closed, so a new epoch is needed */
};

/* The member's end. Set `kind`, and zero the rest. */
struct session_member {
	const struct session_kind *kind;
	uint64_t epoch;           /* 0: the next report must begin a new epoch */
	uint64_t term, leader;    /* of the epoch */
	uint64_t sent, received;  /* the numbers of the epoch's last report and last answer */
	uint64_t renewed_ms;      /* when the lease began; 0: never. It outlasts the epoch */
	uint64_t lost_ms;         /* when a lock or job was last lost (rule 5); 0: never. It outlasts the epoch */
	struct session_rows rows; /* for the next report */
};

/* The leader's end of one member's session. */
struct session_leader {
	const struct session_kind *kind;
	uint64_t member;          /* 0: this end is vacant */
	uint64_t epoch;           /* the latest that the member has begun; 0: the leader knows of none */
	bool open;                /* the epoch still carries messages */
	bool complete;            /* the last report was complete (rule 5) */
	uint64_t sent, received;  /* the numbers of the epoch's last answer and last report */
	uint64_t heard_ms;        /* when the last report arrived */
	uint64_t stamp_ms;        /* the stamp of the last report */
	uint64_t renewed_ms;      /* the stamp that answers repeat; the feature sets it, under rule 3 */
	struct session_rows rows; /* for the next answer */
};

/* The leader's ends of all sessions of one kind. The feature embeds each in a struct with its own fields, and points
 * `all` at them. */
struct session_table {
	const struct session_kind *kind;
	uint64_t since_ms; /* when the leader's grace began */
	struct session_leader *all[SERVICE_MEMBERS_MAX];
};

/* The part of struct cluster that the sessions of all kinds share. */
struct sessions {
	uint64_t left_ms; /* when a member was last removed or became a spare; 0: never */
};

/* ---- epoch.c: at the member ---- */

/* Whether the session has an epoch with that leader in that term. */
bool session_member_has_epoch(const struct session_member *session, uint64_t term, uint64_t leader);
/* Begins an epoch, and drops any rows of the last one. The caller then adds a row for everything that it has. */
void session_member_begin(struct session_member *session, uint64_t epoch, uint64_t term, uint64_t leader);
/* Ends the epoch. The lease goes on. */
void session_member_end(struct session_member *session);
/* Accepts an answer. After SESSION_NEXT the lease is renewed, and the caller applies the rows. After SESSION_GAP the
 * epoch has ended. */
enum session_order session_member_accept(struct session_member *session, const struct message *message,
                                         const struct session_head *head, uint64_t now_ms);
/* The time that is left of a lease of that length. */
uint64_t session_member_left_ms(const struct session_member *session, uint64_t lease_ms, uint64_t now_ms);

/* ---- epoch.c: at the leader ---- */

/* Frees the rows, and makes this a new session with the member, or with 0 a vacant one. It is zeroed before the first
 * call. */
void session_leader_reset(struct session_leader *session, const struct session_kind *kind, uint64_t member);
/* Judges a report by its epoch and number. */
enum session_order session_leader_judge(const struct session_leader *session, uint64_t epoch, uint64_t number);
/* Accepts a report that is SESSION_FIRST or SESSION_NEXT, and returns whether it asks for an answer. The caller then
 * applies the rows. */
bool session_leader_accept(struct session_leader *session, uint64_t epoch, const struct session_head *head,
                           uint64_t now_ms);
/* Closes the epoch, and drops the rows. Only a later epoch can open the session again. */
void session_leader_close(struct session_leader *session);
/* The same, but any epoch can open the session again. */
void session_leader_forget(struct session_leader *session);
/* Whether two epochs of a member belong to the same run of its process. */
bool session_same_process(uint64_t epoch, uint64_t other);
/* The index of a member's session. Failing that, the index of a vacant one or of a removed member's, which the caller
 * resets. SERVICE_MEMBERS_MAX if all belong to other members. */
size_t session_table_find(const struct session_table *table, const struct machine_members *members, uint64_t member);

/* ---- session.c ---- */

/* These three send the session's rows. The leader receives its own messages before the call returns. If memory has run
 * out, the message is lost. */
void session_report(struct cluster *cluster, struct session_member *session, bool asks);
void session_answer(struct cluster *cluster, struct session_leader *session);
/* Answers a report of that epoch which was SESSION_GAP: closes the session, and demands a new epoch. */
void session_refuse(struct cluster *cluster, struct session_leader *session, uint64_t epoch);
/* Answers a listing with its result and rows, outside any session. Origin 0 is this member. */
void session_reply(struct cluster *cluster, uint64_t origin, const struct message_result *result,
                   struct session_rows *rows);

/* The length of a lease at the leader. */
uint64_t session_lease_ms(const struct cluster *cluster, const struct session_kind *kind);
/* The time from which the leader counts the member's silence, and the time at which its lease ends. */
uint64_t session_silent_since_ms(const struct cluster *cluster, const struct session_leader *session);
uint64_t session_lease_end_ms(const struct cluster *cluster, const struct session_leader *session);
/* Notes whether the latest configuration drops a member (rule 6). Call it in each turn until the configuration is
 * applied, and then once more. */
void session_note_members(struct cluster *cluster);
/* Whether rules 5 and 6 allow the grace to end now. */
bool session_grace_is_over(const struct cluster *cluster, const struct session_table *table);

#endif
