/* The leader's session with each member (session/session.h), its leases, and the fence. */
#include "cluster/locks/lock_table.h"

#include "base/observe/observe.h"

#include <errno.h>

/* A slow link does not lengthen the lease of a lock, though it does that of a take. A worker keeps its record while its
 * member has no lease, so the leader's patience saves the take. A lock's holder has been promised that nobody else has
 * the lock, so its member ends the lock with its own lease. That lease cannot be lengthened: the member cannot know
 * that the leader has noticed the slow link, and neither a new leader nor an older version would wait. So a patient
 * leader would only keep a lock that is already lost from its next holder. */
static const struct session_kind locks_kind = {.report = MESSAGE_LOCKS,
                                               .answer = MESSAGE_LOCKS_RESULT,
                                               .asks_flag = 2,
                                               .complete_flag = 1,
                                               .fixed_flags = LOCKS_KNOWS_BREAKS,
                                               .lease = LOCKS_LEASE_AT_LEADER,
                                               .waits_when_slow = false,
                                               .receive = locking_receive};

/* ---- The term ---- */

static void end_term(struct locking *locks)
{
	lock_table_finish(&locks->table);
	session_rows_finish(&locks->breaking.rows);
	locks->breaking = (struct lock_break){0};
	locks->fences = (struct lock_fences){0};
	for (size_t i = 0; i < SERVICE_MEMBERS_MAX; i++) {
		struct lock_session *session = &locks->sessions[i];
		session_leader_reset(&session->end, &locks_kind, 0);
		*session = (struct lock_session){.end = session->end};
		locks->ends.all[i] = &session->end;
	}
}

void locking_init(struct cluster *cluster)
{
	struct locking *locks = &cluster->locks;
	TAILQ_INIT(&locks->member.all);
	locks->member.pool.rule = service_locks_rule;
	locks->member.session.kind = locks->ends.kind = &locks_kind;
	lock_table_init(&locks->table);
	end_term(locks);
}

void locking_finish(struct cluster *cluster)
{
	lock_member_finish(cluster);
	end_term(&cluster->locks);
}

bool lock_leader_leads(struct cluster *cluster)
{
	struct locking *locks = &cluster->locks;
	const bool leading = cluster_leads(cluster) && cluster->role == CORE_LEADER;
	const uint64_t term = leading && cluster->term == core_term(cluster->core) ? cluster->term : 0;
	if (term != locks->term) {
		end_term(locks);
		locks->term = term;
		lock_floor_begin(cluster);
	}
	return term != 0;
}

/* Removes an item that was not unlocked. Its holder may still claim it, so this revokes the grant. */
static void revoke_item(struct cluster *cluster, struct lock_item *item)
{
	struct locking *locks = &cluster->locks;
	if (lock_item_holds(item))
		lock_floor_revoke(cluster);
	lock_table_remove(&locks->table, item);
}

/* ---- Rows ---- */

static bool claims_grant(const struct lock_row *row)
{
	return row->kind == LOCK_RESUMES || row->kind == LOCK_HAS;
}

/* Whether a claim may take over the item that has its token. A client whose connection has broken asks another member.
 * The first member may not have noticed that yet, and must not take the item back. */
static bool may_take(const struct lock_session *session, const struct lock_item *item, const struct lock_row *row)
{
	if (!lock_table_matches(item, row) || (claims_grant(row) && !lock_item_holds(item)))
		return false;
	return item->member == session->end.member ||
	       (row->kind != LOCK_HAS && (item->former_member != session->end.member || item->former_id != row->id));
}

static void attach(struct cluster *cluster, struct lock_session *session, struct lock_item *item,
                   const struct lock_row *row)
{
	struct locking *locks = &cluster->locks;
	const bool moves = item->member != 0 && item->member != session->end.member;
	if (moves) {
		lock_table_tell(cluster, item, LOCK_LOST);
		item->former_member = item->member;
		item->former_id = item->id;
	}
	/* Other members may have claims with its old grant, which would outlast its unlock. */
	if (lock_item_holds(item) && (moves || row->kind == LOCK_RESUMES))
		lock_floor_revoke(cluster);
	if (moves || item->id != row->id)
		item->inherited = lock_item_holds(item) && !claims_grant(row);
	item->member = session->end.member;
	lock_table_attach(item, session);
	item->id = row->id;
	item->waits = row->kind == LOCK_WANTS;
	item->holder = row->holder;
	memcpy(item->machine, row->machine, sizeof item->machine);
	if (!lock_item_holds(item))
		lock_table_touch(&locks->table, item->queue);
	else if (row->kind != LOCK_HAS)
		lock_table_confirm(cluster, item);
	if (lock_item_holds(item) && locks->floor.grant != 0)
		lock_table_tell(cluster, item, LOCK_REGRANTED);
}

/* Creates the item of a claim. If it returns NULL, *refusal says why. */
static struct lock_item *create(struct cluster *cluster, const struct lock_session *session, const struct lock_row *row,
                                enum lock_kind *refusal)
{
	struct locking *locks = &cluster->locks;
	*refusal = claims_grant(row) ? LOCK_LOST : LOCK_DAMAGED;
	if (claims_grant(row) ? !lock_floor_admits(cluster, row->grant) : lock_floor_is_hidden(cluster))
		return NULL;
	struct lock_item *item = session->count < POOL_CAPACITY(SERVICE_LOCKS_MAX) ? lock_table_add(&locks->table, row)
	                                                                           : NULL;
	if (item == NULL) {
		*refusal = LOCK_NO_MEMORY;
	} else if (!claims_grant(row)) {
		item->since_ns = cluster->host->time_ns(cluster->host);
	} else if (!lock_table_adopt(&locks->table, item)) {
		lock_table_remove(&locks->table, item);
		return NULL;
	}
	return item;
}

/* Detaches an item from its session. Unless a new claim resumes it, a holder ends at due_ms, an inherited item after
 * a whole lease, and a waiter at once. */
static void make_orphan(const struct cluster *cluster, struct lock_item *item, uint64_t due_ms)
{
	if (item->inherited)
		item->due_ms = cluster_now(cluster) + session_lease_ms(cluster, &locks_kind);
	else
		item->due_ms = lock_item_holds(item) ? due_ms : 0;
	lock_table_attach(item, NULL);
}

static void end_claim(struct cluster *cluster, struct lock_item *item, bool leaves)
{
	if (leaves && item->inherited)
		make_orphan(cluster, item, 0);
	else
		lock_table_remove(&cluster->locks.table, item);
}

static void apply_row(struct cluster *cluster, struct lock_session *session, const struct lock_row *row)
{
	struct locking *locks = &cluster->locks;
	struct lock_item *item = lock_table_find(&locks->table, row->token);
	enum lock_kind refusal = LOCK_LOST;
	if ((row->kind == LOCK_UNLOCKS || row->kind == LOCK_LEAVES) && item != NULL && item->session == session &&
	    item->id == row->id)
		end_claim(cluster, item, row->kind == LOCK_LEAVES);
	if (row->kind >= LOCK_UNLOCKS)
		return;
	if (item == NULL) {
		item = create(cluster, session, row, &refusal);
		locks->floor.has_refused = locks->floor.has_refused || (item == NULL && claims_grant(row));
	} else if (item->broken) {
		/* A member that has missed the break has also gone on promising the lock to its holder. */
		if (row->kind == LOCK_HAS)
			item->due_ms = cluster_now(cluster) + session_lease_ms(cluster, &locks_kind);
		refusal = session->knows_breaks ? LOCK_BROKEN : LOCK_LOST;
		item = NULL;
	} else if (!may_take(session, item, row)) {
		if (item->session == session) /* the member has only one claim for a token */
			revoke_item(cluster, item);
		item = NULL;
	}
	if (item != NULL)
		attach(cluster, session, item, row);
	else
		lock_rows_add(&session->end.rows,
		              &(struct lock_row){.kind = refusal, .id = row->id, .token = row->token});
}

/* ---- Sessions ---- */

/* Closes a session's epoch, and detaches its items. Its holders end at due_ms unless they are resumed. */
static void close_session(struct cluster *cluster, struct lock_session *session, uint64_t due_ms)
{
	struct locking *locks = &cluster->locks;
	for (struct lock_item *item = TAILQ_FIRST(&locks->table.all); item != NULL; item = TAILQ_NEXT(item, link))
		if (item->session == session)
			make_orphan(cluster, item, due_ms);
	assert(session->count == 0);
	session_leader_close(&session->end);
	session->echo = 0;
}

static void end_orphans(struct cluster *cluster)
{
	const uint64_t now_ms = cluster_now(cluster);
	uint64_t count = 0, member = 0;
	for (struct lock_item *item = TAILQ_FIRST(&cluster->locks.table.all), *next; item != NULL; item = next) {
		next = TAILQ_NEXT(item, link);
		if (item->session != NULL || now_ms < item->due_ms)
			continue;
		if (item->due_ms != 0 && !item->broken) {
			count++;
			member = item->member;
		}
		revoke_item(cluster, item);
	}
	if (count == 0)
		return;
	const struct machine_members *members = &cluster->machine.members;
	const size_t index = member_index(cluster, member);
	observe_event(OBSERVE_WARNING, "locks_expired",
	              OBSERVE_TEXT("name", index < members->count ? members->members[index].name : ""),
	              OBSERVE_NUMBER("count", count));
}

/* Finds or assigns a member's session. NULL for a spare, or if the sender is not a member. */
static struct lock_session *session_of(struct cluster *cluster, uint64_t member)
{
	const struct machine_members *members = &cluster->machine.members;
	const size_t index = member_index(cluster, member);
	if (index == members->count || members->members[index].role == SERVICE_SPARE)
		return NULL;
	const size_t found = session_table_find(&cluster->locks.ends, members, member);
	assert(found < SERVICE_MEMBERS_MAX);
	struct lock_session *session = &cluster->locks.sessions[found];
	if (session->end.member != member) {
		close_session(cluster, session, session_lease_end_ms(cluster, &session->end));
		session_leader_reset(&session->end, &locks_kind, member);
	}
	return session;
}

static void receive_report(struct cluster *cluster, const struct message *message, const struct session_head *head)
{
	struct lock_row row;
	if (!lock_leader_leads(cluster) || message->term != cluster->term ||
	    cluster->machine.logs.level < SERVICE_LOCKS_LEVEL)
		return;
	struct lock_session *session = session_of(cluster, message->from);
	if (session == NULL)
		return;
	const enum session_order order = session_leader_judge(&session->end, message->round, head->number);
	if (order == SESSION_GAP)
		session_refuse(cluster, &session->end, message->round);
	if (order == SESSION_GAP || order == SESSION_STALE)
		return;
	if (order == SESSION_FIRST) {
		/* A process describes all the locks that it still has. Those of an earlier process may be resumed. */
		const bool restarted = !session_same_process(message->round, session->end.epoch);
		close_session(cluster, session, restarted ? session_lease_end_ms(cluster, &session->end) : 0);
	}
	const bool asks = session_leader_accept(&session->end, message->round, head, cluster_now(cluster));
	session->knows_breaks = (head->flags & LOCKS_KNOWS_BREAKS) != 0;
	for (size_t position = 0; lock_rows_next(message->data, message->size, &position, &row);)
		apply_row(cluster, session, &row);
	if (order == SESSION_FIRST)
		end_orphans(cluster);
	if (asks && session->echo == 0) {
		session->stamp_ms = head->stamp_ms;
		session->echo = echo_want(cluster);
	}
}

void locking_receive(struct cluster *cluster, const struct message *message)
{
	struct session_head head;
	if (lock_rows_open(message->data, message->size, &head) != 0)
		return;
	if (message->type == MESSAGE_LOCKS)
		receive_report(cluster, message, &head);
	else
		lock_member_receive(cluster, message, &head);
}

static void answer_all(struct cluster *cluster)
{
	for (size_t i = 0; i < SERVICE_MEMBERS_MAX; i++) {
		struct lock_session *session = &cluster->locks.sessions[i];
		const bool renews = session->echo != 0 && session->echo <= cluster->echo.won;
		if (renews) {
			session->end.renewed_ms = session->stamp_ms;
			session->echo = 0;
		}
		if (session->end.open && (renews || session_rows_pending(&session->end.rows)))
			session_answer(cluster, &session->end);
	}
}

/* ---- Driving ---- */

void locking_advance(struct cluster *cluster)
{
	const bool leading = lock_leader_leads(cluster);
	lock_member_advance(cluster);
	if (!leading || !cluster_ready(cluster) || cluster->machine.logs.level < SERVICE_LOCKS_LEVEL)
		return;
	const bool had_grace = cluster->locks.floor.grace;
	lock_floor_advance(cluster);
	lock_table_advance(cluster, lock_floor_is_high_enough(cluster));
	answer_all(cluster);
	lock_floor_propose(cluster);
	lock_break_advance(cluster);
	if (had_grace && !cluster->locks.floor.grace) /* requests to break a lock have waited for this */
		cluster->hooks->retry_requests(cluster);
}

void locking_look(struct cluster *cluster)
{
	lock_member_look(cluster);
	if (!lock_leader_leads(cluster))
		return;
	for (size_t i = 0; i < SERVICE_MEMBERS_MAX; i++) {
		struct lock_session *session = &cluster->locks.sessions[i];
		const uint64_t end_ms = session_lease_end_ms(cluster, &session->end);
		/* lock_member_look watches this member's own lease. */
		if (session->count > 0 && session->end.member != cluster->identity.id && cluster_now(cluster) >= end_ms)
			close_session(cluster, session, end_ms);
	}
	end_orphans(cluster);
}

bool locking_busy(const struct cluster *cluster)
{
	return cluster->locks.member.count > 0 || cluster->machine.logs.lock_floor != 0 ||
	       !TAILQ_EMPTY(&cluster->locks.table.all);
}

/* ---- The fence ---- */

bool lock_leader_holds(struct cluster *cluster, uint64_t token, uint32_t log)
{
	const struct lock_item *item = lock_leader_leads(cluster) ? lock_table_find(&cluster->locks.table, token)
	                                                          : NULL;
	return item != NULL && lock_item_holds(item) && !item->broken && item->queue->log == log;
}

int locking_judge(struct cluster *cluster, const struct batch *batch)
{
	bool held = true;
	if (!batch_is_fenced(batch) || MUTANT(LOCK_NO_FENCE))
		return 0;
	for (size_t i = 0; i < SERVICE_APPEND_LOCKS; i++)
		held = held &&
		       (batch->locks[i] == 0 ||
		        (batch->run_count == 1 && lock_leader_holds(cluster, batch->locks[i], batch->runs[0].log)));
	if (held)
		return 0;
	/* A copy of the batch may reach a later leader, which must not adopt the lock. */
	const bool final = cluster->machine.logs.lock_floor == 0 || lock_floor_is_high_enough(cluster);
	return final || lock_floor_is_hidden(cluster) ? -ENOLCK : VERDICT_WAIT;
}
