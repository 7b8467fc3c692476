/* A guess is never evidence: every way in which a member can forget its past, or has to guess it, and the guard.
 *
 * Raft assumes that a member remembers its entries, its term and its vote. A member that may have forgotten one of them
 * is on probation (members/probation.h). A member that still has an entry, but cannot read it, may vote: an election
 * compares only the ends of the logs, and the durable mark tells the end. But it must not act on what it only guesses.
 *
 * Entries
 *  1. The last write is invalid. Proven damage causes probation, and a tear does not (log/segment/tear.h). Damage that
 *     looks exactly like a tear is the one case without a guard. The event log_end_dropped reports both.
 *  2. The last stores are missing or cut short, or the page of the log's end or of its mark is unreadable: probation
 *     (log/segment/end.h). The same if the checkpoint, or the leader, knows of later entries.
 *  3. Entries below the mark are damaged. They keep their places, and are overwritten only with frames that are
 *     committed, or that fit the chain of checksums on both sides. The member does not stand meanwhile (peers/mend.h).
 *  4. The disk has lost the writes that replaced a cut entry. A truncation wipes what it cuts. A frame that returns all
 *     the same has another term than the log expects, so it is damage, on every path (log/segment/expect.h).
 *  5. The whole folder is an old copy: probation (data/birth.h). If old and new files are mixed, or the timestamps
 *     cannot be read, the member does not start.
 *
 * Ends of logs
 *  6. Damage hides which logs a committed entry had records of, or how many. The member waits for the repair before it
 *     applies that entry, and if none comes, confirms no read as fresh (served_knows_ends).
 *     Nor does an unreadable pack count as proof that a trim was committed (storage/refill.c). If a trim ends in
 *     damage, the stream begins where the damage does, until the repair gives the position (log_trim_mended).
 *     A missing pack has no guard: it leaves no trace, so it does pass for that proof. That takes a restarted leader
 *     with an uncommitted trim of the pack's records, and affects only the records of that trim.
 *
 * Terms of entries
 *  7. Damage hides headers. The log gives those entries the term before them, which is right only if the next known
 *     entry has it too. Otherwise Raft gets GUESSES_TERM for them, which matches no leader's entry. So the member
 *     confirms them only by a later entry that it can read.
 *  8. A leader replaces such entries, by an append or a snapshot. They may have been acknowledged, so the member is on
 *     probation until it has an entry of that leader's term. If it has one already, its entries are the leader's, and
 *     stay.
 *  9. Such entries are committed. No message may contradict them (peers/validate.c), so they stay until their repair.
 *
 * The term and the vote
 * 10. An unreadable `vote` causes probation. A member writes both slots before it sends its vote, so either one is
 *     enough. If both are damaged, the member does not start.
 * 11. The disk has lost writes to `vote`. Its second page has the value too (struct log_cell). If the whole file is
 *     older, the log's terms, `stamps` or another member may show that.
 *
 * Members
 * 12. Damage hides a change of members. The state machine is then incomplete, and the member does not stand
 *     (mend_wanted).
 * 13. The readable entries make this member the only voter, which needs no election. So a member notes in `vote` that
 *     others vote too, before it counts their promotion as stored. With that note it neither leads nor answers alone
 *     (cluster_lacks_members). Older versions drop the note, so each start writes it again.
 * 14. A lost end had changes of members. An election on probation needs every voter of the older configuration, and one
 *     of them has the next. If there was no other voter, 13 applies. If there was just one, this member and a promoted
 *     standby are a majority without it, so the standbys must answer too (members/ballot.c). A standby whose promotion
 *     only the candidate has cannot stand itself, so it votes conditionally even if its log is later.
 * 15. The state machine is rebuilt, after a repair or a truncation, and has other members than Raft. Every rebuild is
 *     entries_load_machine, after which guesses_look tells Raft, before the member handles anything else.
 * 16. Damage hides the first configuration or a recovery, so the cluster's id is a guess. The member then refuses no
 *     member of its configuration for another id, and tells no id unless it leads. Else nobody would repair it. */
#ifndef CLOG_CLUSTER_GUESSES_H
#define CLOG_CLUSTER_GUESSES_H

#include <stdint.h>

struct cluster;
struct message;

#define GUESSES_TERM UINT64_MAX

struct guesses {
	uint64_t first_entry, last_entry; /* of the unapplied entries whose terms are guessed; 0: there are none */
	uint64_t end_entry;               /* the applied entry, if damage hides where its records end */
	bool founder;                     /* damage hides the first configuration, which gives the cluster its id */
	bool rebuilt;                     /* Raft has not been given the members since the state machine was rebuilt */
};

/* Finds the guessed terms, and gives Raft the log's terms. Call it after Raft's start, and after a repair, whose
 * entries it reads. -ENOMEM. Blocks if there is damage. */
int guesses_load_terms(struct cluster *cluster);
/* Call it before the log is cut at that entry, or replaced by a snapshot that ends there. */
void guesses_drop(struct cluster *cluster, uint64_t entry);
/* Turns a leader's append or snapshot into a heartbeat, if it would replace guessed entries that are the leader's
 * own. */
void guesses_spare(const struct cluster *cluster, struct message *message);
/* Whether damage may explain that a member of the configuration has this other id. */
bool guesses_allow_cluster(const struct cluster *cluster, uint64_t id);
/* Brings Raft's members and terms up to date. Call it first in every turn. */
void guesses_look(struct cluster *cluster);

#endif
