/* dedup: a member's memory of clients' sessions, including those that the machine has evicted.
 *
 * The machine has room for few sessions, and that number is part of the format. But it ignores the rows of unknown
 * sessions, so a leader may append under an evicted session if it knows every batch that the session has in its log.
 * This table has that knowledge. It is never stored or sent, and members may differ in what they remember. A session
 * that the table lacks has ended, so forgetting a whole session is always safe.
 *
 * 1. A session in the table has the results of all its batches in this member's log, except those below its floor. So
 *    every member takes in every entry, and a truncation removes the results and sessions of the entries that it cuts.
 * 2. If entries are missing, as after a start, a snapshot or damage, the table starts again from the sessions of the
 *    machine.
 * 3. The table always answers a repeated batch. It accepts a new one only within DEDUP_GRACE_MS of the session's
 *    opening or of an election. After that the client must open another session, so a member that has lost its table
 *    soon knows all sessions in use again.
 * 4. A full table forgets the least recently used sessions.
 *
 * If a member loses its table and becomes the leader in the next three minutes, the appends in flight under evicted
 * sessions are unknown. Clients open a new session after a minute without an append. So no number of finished commands
 * ends a quiet writer's session, short of 200,000 within a minute. */
#ifndef CLOG_CLUSTER_MACHINE_DEDUP_H
#define CLOG_CLUSTER_MACHINE_DEDUP_H

#include "cluster/machine/machine.h"

#include <sys/queue.h>

#ifndef CLOG_SIMULATED
#define DEDUP_SIZE_MAX (32U << 20) /* bytes: over 200,000 sessions with one result, or 15,000 with all */
#define DEDUP_GRACE_MS 120000U
#else
#define DEDUP_SIZE_MAX (32U << 10)
#define DEDUP_GRACE_MS 4000U
#endif

struct dedup_session;

struct dedup {
	uint64_t entry;                                  /* the last one that it has taken in */
	uint64_t grace_end_ms;                           /* of the last election */
	size_t size, size_max;                           /* bytes of the sessions */
	struct dedup_session **buckets;                  /* by id; NULL until there is a session */
	TAILQ_HEAD(dedup_order, dedup_session) sessions; /* least recently used first */
};

/* Makes an empty table, which must not be moved. */
void dedup_init(struct dedup *dedup);
/* Forgets all sessions, and frees their memory. The table stays usable. Call it when a snapshot replaces the log. */
void dedup_clear(struct dedup *dedup);

/* Takes in an entry of the log. `machine` stands just before it, and lacks no entry. An entry that the table already
 * has is ignored, so the machine may be replayed. Without memory, the table forgets the session in question. */
void dedup_take(struct dedup *dedup, const struct machine *machine, const struct log_frame *frame, uint64_t now_ms);
/* The log was truncated from entry `first` on. */
void dedup_cut(struct dedup *dedup, uint64_t first);
/* The leader or the term has changed. */
void dedup_elected(struct dedup *dedup, uint64_t now_ms);

/* The session with this id and key, or NULL. `machine` stands at the log's end. Valid until the table changes. */
const struct dedup_session *dedup_lookup(const struct dedup *dedup, const struct machine *machine, uint64_t id,
                                         uint64_t key);
/* As machine_find, for a batch with valid numbers. `session` may be NULL. */
enum machine_answer dedup_find(const struct dedup *dedup, const struct dedup_session *session, uint64_t sequence,
                               uint32_t count, uint64_t now_ms, struct machine_result *result);
/* As machine_previous. `session` may be NULL. */
const struct machine_result *dedup_previous(const struct dedup_session *session, uint64_t sequence);

#endif
