/* look: the only part of the simulator that sees the inside of a member. */
#ifndef CLOG_TESTS_SIM_LOOK_H
#define CLOG_TESTS_SIM_LOOK_H

#include <stdint.h>

#include "cluster/machine/machine.h"

struct cluster;

/* Its log. */
struct log *look_log(const struct cluster *cluster);
/* Empties its cache of decompressed blocks, which would hide damage on the disk. */
void look_drop_unpacked(const struct cluster *cluster);
/* Tells it of a read of its log that has failed, as if that had been its own. */
void look_tell_failed_read(struct cluster *cluster, const struct log_read *read);
bool look_leads(const struct cluster *cluster);
/* Whether it is the only member. */
bool look_alone(const struct cluster *cluster);
/* Whether it has yet to apply entries that it had at its start. */
bool look_replays(const struct cluster *cluster);
/* Whether it asks for votes. */
bool look_stands(const struct cluster *cluster);
/* Whether it may have forgotten what it had. */
bool look_probation(const struct cluster *cluster);
/* Whether it is so, or its disk may still say so. */
bool look_probation_saved(const struct cluster *cluster);
/* Whether its vote file says that it has entries. Until then it acknowledges none. */
bool look_log_noted(const struct cluster *cluster);
/* Whether it knows that it has been removed. */
bool look_removed(const struct cluster *cluster);
uint64_t look_term(const struct cluster *cluster);
/* The member that it takes for the leader; 0: none. */
uint64_t look_leader(const struct cluster *cluster);
/* The last entry that it holds for committed. */
uint64_t look_commit(const struct cluster *cluster);
/* As leader: the last entry for which it has sent that member an early result; 0: none. */
uint64_t look_open(const struct cluster *cluster, uint64_t member);
/* The last entry that it has applied. */
uint64_t look_applied(const struct cluster *cluster);
/* Its machine, which stands at the log's end. */
const struct machine *look_machine(const struct cluster *cluster);
/* How many members vote by that machine. */
size_t look_voters(const struct cluster *cluster);
/* The entry of the configuration that its Raft goes by. */
uint64_t look_raft_members(const struct cluster *cluster);
/* Whether it is installing a snapshot, whose members Raft gets afterwards. */
bool look_installs(const struct cluster *cluster);
/* The first entry that it has lost, or the last one that it has. */
uint64_t look_first_damage(const struct cluster *cluster);
/* The last entry that it has lost; 0 if it knows of none. */
uint64_t look_last_damage(const struct cluster *cluster);
/* Whether it knows that it has lost the entry. */
bool look_lost(const struct cluster *cluster, uint64_t entry);
/* Whether it has lost something, or may have. */
bool look_damaged(const struct cluster *cluster);
/* For a line of the trace: damage that is known, whether the machine lacks entries, the entry that is suspect. */
void look_damage(const struct cluster *cluster, uint64_t *count, bool *broken, uint64_t *suspect);
/* What it keeps of appends that are not answered yet. */
void look_queue(const struct cluster *cluster, uint64_t *count, uint64_t *size);
/* The session under which it forwards appends; 0: it has none. */
uint64_t look_session(const struct cluster *cluster);
/* What its table of clients' sessions says of a batch, as if no time had passed. */
enum machine_answer look_dedup(const struct cluster *cluster, const struct service_session *session, uint64_t sequence,
                               uint32_t count, struct machine_result *result);
/* Whether that table is so full that it may just have dropped one. */
bool look_dedup_is_full(const struct cluster *cluster);
/* Since when its time of day runs steadily, as it has noticed; of its clock that never goes back. */
uint64_t look_clock_steady_ms(const struct cluster *cluster);
/* The time of day by which its jobs wait, minus its monotonic clock; 0: it has not read the clocks yet. */
int64_t look_clock_skew_ms(const struct cluster *cluster);
/* Whether damage has kept an entry out of the table of logs that it serves. */
bool look_logs_lost(const struct cluster *cluster);
/* A log as it serves it, also a companion; all zeros if it has none with that id. */
struct service_log look_served(const struct cluster *cluster, uint32_t id);
/* The same with the entries that are not committed yet. */
struct service_log look_proposed(const struct cluster *cluster, uint32_t id);
/* The level of the entries that it has applied. */
unsigned look_level(const struct cluster *cluster);
/* Whether it has no room for its next segment; and whether, as leader, too many followers report a full disk. */
bool look_lacks_room(const struct cluster *cluster);
bool look_followers_full(const struct cluster *cluster);
/* Whether its last attempt to get room has failed. It makes no other while it reuses a trimmed segment. */
bool look_doubts_room(const struct cluster *cluster);
/* Whether it expects to refuse records soon. */
bool look_filling(const struct cluster *cluster);
/* Whether it has found damage in its segments or its archive; and whether that has kept entries out of its state. */
bool look_knows_damage(const struct cluster *cluster);
bool look_lacks_entries(const struct cluster *cluster);
/* Whether it could not read an entry when it last searched its log for rosters. */
bool look_rosters_unread(const struct cluster *cluster);
/* As leader: whether a pass of the log is planned or under way; and whether it is to overtake readers. */
bool look_pass_pending(const struct cluster *cluster, uint32_t id);
bool look_pass_forced(const struct cluster *cluster, uint32_t id);
/* Whether the pack that it begins to write came from another member; if not, whether it is made of other packs. */
bool look_refills(const struct cluster *cluster);
bool look_merges(const struct cluster *cluster);
/* The records that it last asked the leader for, while a snapshot waits for them; otherwise 0. */
uint64_t look_fetches(const struct cluster *cluster);
/* Whether the leader's last answer had none of them. */
bool look_was_refused(const struct cluster *cluster);
/* Whether reclaim waits for nothing but its turn among the chores. On a full disk the log's own chores go first. */
bool look_reclaim_ready(const struct cluster *cluster);
/* Whether no index and no copy of a state is still to be written. Until then some bytes exist only once. */
bool look_sealed(const struct cluster *cluster);
/* How far the scrub's pass has come: a number that grows until the next pass begins. */
uint64_t look_scrubbed(const struct cluster *cluster);
/* Gives the token of a reader's holder, and the process that the member names for it. False if it names none. */
bool look_holder(const struct cluster *cluster, uint32_t reader, uint64_t *token, uint32_t *pid);
/* Has it fail, as by its disk: every append is answered, and it may be closed once nothing is out. */
void look_fail(struct cluster *cluster);
/* Whether a leader has confirmed its takes so lately that none can have given their records away. */
bool look_takes_leased(const struct cluster *cluster);

#endif
