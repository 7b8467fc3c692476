/* The leader's session with each member (lock_rows.h), its leases, and the fence. */
#include "cluster/locks/lock_table.h"

#include "base/observe/observe.h"

#include <errno.h>

static uint64_t lease_ms(const struct cluster *cluster)
{
	return (uint64_t)LOCKS_LEASE_AT_LEADER * cluster->election_ms;
}

/* ---- The term ---- */

void locking_init(struct cluster *cluster)
{
	struct locking *locks = &cluster->locks;
	TAILQ_INIT(&locks->member.all);
	lock_table_init(&locks->table);
}

static void end_term(struct locking *locks)
{
	lock_table_finish(&locks->table);
	for (size_t i = 0; i < SERVICE_MEMBERS_MAX; i++) {
		lock_rows_finish(&locks->sessions[i].rows);
		locks->sessions[i] = (struct lock_session){0};
	}
}

void locking_finish(struct cluster *cluster)
{
	lock_member_finish(cluster);
	end_term(&cluster->locks);
}

/* Begins or ends the leader's side, if the term has. Returns whether this member leads. */
static bool leads(struct cluster *cluster)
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

/* Ends an item that its holder has not unlocked, and may still claim. */
static void revoke_item(struct cluster *cluster, struct lock_item *item)
{
	struct locking *locks = &cluster->locks;
	if (item->held)
		lock_floor_revoke(cluster);
	lock_table_remove(&locks->table, item);
}

/* ---- Rows ---- */

static bool claims_grant(const struct lock_row *row)
{
	return row->kind == LOCK_RESUMES || row->kind == LOCK_HAS;
}

/* Whether a claim gets the item that has its token. A client whose connection has broken asks another member, and the
 * first one may not have noticed yet. */
static bool may_take(const struct lock_session *session, const struct lock_item *item, const struct lock_row *row)
{
	if (!lock_table_matches(item, row) || (claims_grant(row) && !item->held))
		return false;
	return item->member == session->member ||
	       (row->kind != LOCK_HAS && (item->former_member != session->member || item->former_id != row->id));
}

static void attach(struct cluster *cluster, struct lock_session *session, struct lock_item *item,
                   const struct lock_row *row)
{
	struct locking *locks = &cluster->locks;
	const bool moves = item->member != 0 && item->member != session->member;
	if (moves) {
		lock_table_tell(cluster, item, LOCK_LOST);
		item->former_member = item->member;
		item->former_id = item->id;
	}
	/* Other members may have claims with its old grant, which would outlast its unlock. */
	if (item->held && (moves || row->kind == LOCK_RESUMES))
		lock_floor_revoke(cluster);
	if (moves || item->id != row->id)
		item->inherited = item->held && !claims_grant(row);
	lock_table_attach(item, session);
	item->member = session->member;
	item->id = row->id;
	item->waits = row->kind == LOCK_WANTS;
	item->holder = row->holder;
	if (!item->held)
		lock_table_touch(&locks->table, item->queue);
	else if (row->kind != LOCK_HAS)
		lock_table_confirm(cluster, item);
	if (item->held && locks->floor.grant != 0)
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
	struct lock_item *item = session->count < SERVICE_LOCKS_MAX ? lock_table_add(&locks->table, row) : NULL;
	if (item == NULL) {
		*refusal = LOCK_NO_MEMORY;
	} else if (!claims_grant(row)) {
		item->since_ns = cluster->host->time_ns(cluster->host);
	} else if (!lock_table_adopt(item)) {
		lock_table_remove(&locks->table, item);
		return NULL;
	}
	return item;
}

/* A held item ends at due_ms unless a claim comes, an inherited one after a whole lease, and a waiter at once. */
static void make_orphan(const struct cluster *cluster, struct lock_item *item, uint64_t due_ms)
{
	item->due_ms = item->inherited ? cluster_now(cluster) + lease_ms(cluster) : item->held ? due_ms : 0;
	lock_table_attach(item, NULL);
}

static void end_claim(struct cluster *cluster, struct lock_item *item, bool leaves)
{
	if (leaves && item->inherited)
		make_orphan(cluster, item, 0);
	else
		lock_table_remove(&cluster->locks.table, item);
}

static void take_row(struct cluster *cluster, struct lock_session *session, const struct lock_row *row)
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
	} else if (!may_take(session, item, row)) {
		if (item->session == session) /* the member has only one claim for a token */
			revoke_item(cluster, item);
		item = NULL;
	}
	if (item != NULL)
		attach(cluster, session, item, row);
	else
		lock_rows_add(&session->rows, &(struct lock_row){.kind = refusal, .id = row->id, .token = row->token});
}

/* ---- Sessions ---- */

/* Makes orphans of a session's items. */
static void close_session(struct cluster *cluster, struct lock_session *session, uint64_t due_ms)
{
	struct locking *locks = &cluster->locks;
	for (struct lock_item *item = TAILQ_FIRST(&locks->table.all); item != NULL; item = TAILQ_NEXT(item, link))
		if (item->session == session)
			make_orphan(cluster, item, due_ms);
	lock_rows_finish(&session->rows);
	*session = (struct lock_session){.member = session->member, .epoch = session->epoch};
}

static void end_orphans(struct cluster *cluster)
{
	const uint64_t now_ms = cluster_now(cluster);
	uint64_t count = 0, member = 0;
	for (struct lock_item *item = TAILQ_FIRST(&cluster->locks.table.all), *next; item != NULL; item = next) {
		next = TAILQ_NEXT(item, link);
		if (item->session != NULL || now_ms < item->due_ms)
			continue;
		if (item->due_ms != 0) {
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

/* Finds or assigns a member's session, and reuses that of a removed member. NULL if it may have none. */
static struct lock_session *session_of(struct cluster *cluster, uint64_t member)
{
	const struct machine_members *members = &cluster->machine.members;
	const size_t index = member_index(cluster, member);
	struct locking *locks = &cluster->locks;
	struct lock_session *vacant = NULL;
	if (index == members->count || members->members[index].role == SERVICE_SPARE)
		return NULL;
	for (struct lock_session *session = locks->sessions; session < locks->sessions + SERVICE_MEMBERS_MAX;
	     session++) {
		if (session->member == member)
			return session;
		if (vacant == NULL && !machine_members_has(members, session->member))
			vacant = session;
	}
	assert(vacant != NULL);
	close_session(cluster, vacant, vacant->heard_ms + lease_ms(cluster));
	*vacant = (struct lock_session){.member = member};
	return vacant;
}

void locking_send(struct cluster *cluster, uint64_t member, struct message *message, struct lock_rows *rows,
                  const struct lock_head *head)
{
	message->size = lock_rows_close(rows, head);
	message->data = rows->bytes.data;
	message->term = cluster->term;
	message->from = cluster->identity.id;
	if (message->size == 0)
		return;
	if (member != cluster->identity.id)
		peer_send(cluster, member, message);
	else if (message->type == MESSAGE_LOCKS)
		lock_leader_receive(cluster, message);
	else
		lock_member_receive(cluster, message);
}

static void ask_for_epoch(struct cluster *cluster, struct lock_session *session, uint64_t epoch)
{
	session->open = false;
	lock_rows_finish(&session->rows);
	locking_send(cluster, session->member, &(struct message){.type = MESSAGE_LOCKS_RESULT, .round = epoch},
	             &session->rows, &(struct lock_head){0});
}

void lock_leader_receive(struct cluster *cluster, const struct message *message)
{
	struct lock_head head;
	struct lock_row row;
	if (!leads(cluster) || message->term != cluster->term || cluster->machine.logs.level < SERVICE_LOCKS_LEVEL ||
	    lock_rows_open(message->data, message->size, &head) != 0)
		return;
	struct lock_session *session = session_of(cluster, message->from);
	if (session == NULL || message->round == 0 || message->round < session->epoch)
		return;
	const bool begins = message->round > session->epoch && head.number == 1;
	if (begins) {
		/* The upper half of an epoch counts the member's starts. A process describes all that it still has. */
		const bool restarted = message->round >> 32 != session->epoch >> 32;
		close_session(cluster, session, restarted ? session->heard_ms + lease_ms(cluster) : 0);
		session->epoch = message->round;
		session->open = true;
	} else if (message->round != session->epoch || !session->open || head.number != session->received + 1) {
		ask_for_epoch(cluster, session, message->round);
		return;
	}
	session->received++;
	session->heard_ms = cluster_now(cluster);
	session->complete = (head.flags & LOCK_COMPLETE) != 0;
	for (size_t position = 0; lock_rows_next(message->data, message->size, &position, &row);)
		take_row(cluster, session, &row);
	if (begins)
		end_orphans(cluster);
	if (session->echo == 0 && (head.flags & LOCK_ASKS) != 0) {
		session->stamp_ms = head.stamp_ms;
		session->echo = echo_want(cluster);
	}
}

static void answer_all(struct cluster *cluster)
{
	struct locking *locks = &cluster->locks;
	for (struct lock_session *session = locks->sessions; session < locks->sessions + SERVICE_MEMBERS_MAX;
	     session++) {
		const bool renews = session->echo != 0 && session->echo <= cluster->peers.echo.won;
		if (renews) {
			session->renewed_ms = session->stamp_ms;
			session->echo = 0;
		}
		if (session->open && (renews || lock_rows_pending(&session->rows)))
			locking_send(cluster, session->member,
			             &(struct message){.type = MESSAGE_LOCKS_RESULT, .round = session->epoch},
			             &session->rows, &(struct lock_head){++session->sent, session->renewed_ms, 0});
	}
}

/* ---- Driving ---- */

void locking_advance(struct cluster *cluster)
{
	const bool leading = leads(cluster);
	lock_member_advance(cluster);
	if (!leading || !cluster_ready(cluster) || cluster->machine.logs.level < SERVICE_LOCKS_LEVEL)
		return;
	lock_floor_advance(cluster);
	lock_table_advance(cluster);
	answer_all(cluster);
	lock_floor_propose(cluster);
}

void locking_look(struct cluster *cluster)
{
	struct locking *locks = &cluster->locks;
	lock_member_look(cluster);
	if (!leads(cluster))
		return;
	/* This member watches its own lease. */
	for (struct lock_session *session = locks->sessions; session < locks->sessions + SERVICE_MEMBERS_MAX; session++)
		if (session->count > 0 && session->member != cluster->identity.id &&
		    cluster_now(cluster) >= session->heard_ms + lease_ms(cluster))
			close_session(cluster, session, session->heard_ms + lease_ms(cluster));
	end_orphans(cluster);
}

bool locking_busy(const struct cluster *cluster)
{
	return cluster->locks.member.count > 0 || cluster->machine.logs.lock_floor != 0 ||
	       !TAILQ_EMPTY(&cluster->locks.table.all);
}

/* ---- The fence ---- */

int locking_judge(struct cluster *cluster, const struct batch *batch)
{
	bool held = true;
	if (!batch_is_fenced(batch) || MUTANT(LOCK_NO_FENCE))
		return 0;
	for (size_t i = 0; i < SERVICE_APPEND_LOCKS; i++) {
		const struct lock_item *item = leads(cluster) ? lock_table_find(&cluster->locks.table, batch->locks[i])
		                                              : NULL;
		held = held && (batch->locks[i] == 0 || (item != NULL && item->held && batch->run_count == 1 &&
		                                         item->queue->log == batch->runs[0].log));
	}
	if (held)
		return 0;
	/* A copy of the batch may reach a later leader, which must not adopt the lock. */
	const bool final = cluster->machine.logs.lock_floor == 0 || lock_floor_is_settled(cluster);
	return final || lock_floor_is_hidden(cluster) ? -ENOLCK : VERDICT_WAIT;
}
