/* This member's locks. It keeps a *claim* for each, whose state is the kind of row that describes it to the leader:
 *
 *   WANTS, TRIES, RESUMES --LOCK_GRANTED--> HAS          RESUMES --its caller leaves it with `stay`--> HAS
 *
 * Only an unlock by its caller ends a lock with LOCK_UNLOCKS. A claim that ends in another way may be resumed by
 * somebody who has not heard of that. So the member begins a new epoch without it, and the leader revokes its grant. */
#include "cluster/state.h"

#include "base/state/state.h"

#include <endian.h>
#include <errno.h>

struct lock_claim {
	TAILQ_ENTRY(lock_claim) link;
	LIST_ENTRY(lock_claim) by_token;
	struct service_lock *caller; /* NULL: the caller has left the lock for somebody to resume */
	bool replaced;               /* a later claim has its token */
	uint64_t due_ms;             /* when it ends unless it is resumed or granted; UINT64_MAX: never */
	struct pool_charge charge;
	struct lock_row row;
	char key[];
};

static bool has_level(const struct cluster *cluster)
{
	return catalog_level(&cluster->logs.served) >= SERVICE_LOCKS_LEVEL;
}

/* Holders get the lease without its last CHECK_MS. A periodic check in that time ends their locks, since the next one
 * would be too late, and the leader passes on such a lock as soon as it hears of it. */
uint32_t lock_lease_op(struct service *service)
{
	struct cluster *cluster = cluster_of(service);
	struct session_member *session = &cluster->locks.member.session;
	const uint64_t lease_ms = cluster_timeouts_ms(cluster, LOCKS_LEASE_AT_MEMBER), now_ms = cluster_now(cluster);
	/* The only member is a majority, so it renews its own lease. That still counts after another has joined. */
	if (cluster_alone(cluster))
		session->renewed_ms = now_ms;
	return (uint32_t)session_member_left_ms(session, lease_ms - CHECK_MS, now_ms);
}

static bool is_leased(struct cluster *cluster)
{
	return lock_lease_op(&cluster->service) > 0;
}

/* ---- Claims ---- */

static const uint32_t moves[LOCK_HAS + 1] = {
	[LOCK_WANTS] = STATE(LOCK_HAS),
	[LOCK_TRIES] = STATE(LOCK_HAS),
	[LOCK_RESUMES] = STATE(LOCK_HAS),
	[LOCK_HAS] = STATE(LOCK_HAS), /* it gets a new grant, or its caller leaves it */
};

static void assert_invariants(const struct lock_claim *claim)
{
	const enum lock_kind state = claim->row.kind;
	assert((claim->row.grant != 0) == (state == LOCK_RESUMES || state == LOCK_HAS));
	assert(claim->caller != NULL ? claim->caller->inner == claim : state == LOCK_HAS);
	/* Only a caller that waits for the lock, or holds it, keeps a claim without a deadline. */
	assert((claim->due_ms == UINT64_MAX) == (claim->caller != NULL && (state == LOCK_WANTS || state == LOCK_HAS)));
}

static void move(struct lock_claim *claim, enum lock_kind next)
{
	assert(!claim->replaced);
	STATE_MOVE(moves, claim->row.kind, next);
	assert_invariants(claim);
}

static struct lock_claim *find(const struct lock_member *member, uint64_t token)
{
	struct lock_claim *claim = LIST_FIRST(&member->by_token[locks_bucket(token, NULL, 0)]);
	while (claim != NULL && (claim->row.token != token || claim->replaced))
		claim = LIST_NEXT(claim, by_token);
	return claim;
}

static void destroy(struct lock_member *member, struct lock_claim *claim)
{
	if (member->next == claim)
		member->next = TAILQ_NEXT(claim, link);
	TAILQ_REMOVE(&member->all, claim, link);
	LIST_REMOVE(claim, by_token);
	member->count--;
	assert((member->count == 0) == TAILQ_EMPTY(&member->all));
	pool_release(&claim->charge);
	free(claim);
}

/* Adds a row to the next report. Without an epoch that is needless: the next epoch describes all claims. */
static void report(struct cluster *cluster, const struct lock_row *row)
{
	struct lock_member *member = &cluster->locks.member;
	if (member->session.epoch != 0)
		lock_rows_add(&member->session.rows, row);
	cluster->host->wake_soon(cluster->host);
}

static void forget_epoch(struct cluster *cluster)
{
	session_member_end(&cluster->locks.member.session);
	cluster->host->wake_soon(cluster->host);
}

static void release(struct cluster *cluster, struct lock_claim *claim, bool stay)
{
	claim->caller = NULL;
	if (stay && claim->row.grant != 0 && !claim->replaced) {
		claim->due_ms = cluster_now(cluster) + cluster_timeouts_ms(cluster, LOCKS_LEASE_AT_LEADER);
		/* LOCK_RESUMES would take the lock from the member at which its holder resumes it. */
		move(claim, LOCK_HAS);
		return;
	}
	const enum lock_kind kind = stay ? LOCK_LEAVES : LOCK_UNLOCKS;
	report(cluster, &(struct lock_row){.kind = kind, .id = claim->row.id, .token = claim->row.token});
	destroy(&cluster->locks.member, claim);
}

static void tell_over(struct service_lock *caller, int status)
{
	if (caller == NULL)
		return;
	caller->inner = NULL;
	caller->state = SERVICE_LOCK_OVER;
	caller->status = status;
	caller->cb(caller, caller->arg);
}

/* Ends a claim without a report to the leader, and gives its caller the status. */
static void drop(struct lock_member *member, struct lock_claim *claim, int status)
{
	struct service_lock *caller = claim->caller;
	destroy(member, claim);
	tell_over(caller, status);
}

/* Returns 0, or the error with which this member refuses locks in the log. */
static int refusal(const struct cluster *cluster, uint32_t log)
{
	if (!cluster->started || cluster->stopping || cluster->failure != 0 || cluster->members.removed ||
	    service_is_stray(&cluster->service))
		return -ESHUTDOWN;
	if (cluster->members.spare)
		return -EHOSTUNREACH;
	const bool absent = log != SERVICE_DEFAULT_LOG && catalog_offered(&cluster->logs.served, log) == NULL;
	return absent && served_absence(cluster, log) == -EIDRM ? -EIDRM : 0;
}

static void describe(const struct cluster *cluster, struct lock_claim *claim, const struct service_lock *caller)
{
	claim->row = (struct lock_row){.kind = LOCK_WANTS,
	                               .mode = caller->mode,
	                               .log = caller->log,
	                               .token = caller->token,
	                               .grant = caller->grant,
	                               .since_ns = caller->since_ns,
	                               .key = {claim->key, caller->key.size},
	                               .holder = caller->holder};
	if (caller->machine != NULL)
		service_machine_copy(claim->row.machine, caller->machine, strlen(caller->machine));
	if (caller->key.size > 0)
		memcpy(claim->key, caller->key.data, caller->key.size);
	claim->due_ms = UINT64_MAX;
	if (caller->grant != 0) {
		claim->row.kind = LOCK_RESUMES;
		claim->due_ms = cluster_now(cluster) + cluster_timeouts_ms(cluster, LOCKS_LEASE_AT_MEMBER);
	} else if (!caller->waits) {
		claim->row.kind = LOCK_TRIES;
		claim->due_ms = cluster_now(cluster) + cluster->deadline_ms;
	}
}

int lock_op(struct service *service, struct service_lock *caller)
{
	struct cluster *cluster = cluster_of(service);
	struct lock_member *member = &cluster->locks.member;
	struct lock_claim *before = find(member, caller->token);
	caller->inner = NULL;
	const int rc = refusal(cluster, caller->log);
	if (rc != 0)
		return rc;
	if (before == NULL && !pool_allows(&member->pool, &caller->user, 1))
		return pool_refuse(&member->pool, &caller->user);
	struct lock_claim *claim = calloc(1, sizeof *claim + caller->key.size);
	if (claim == NULL)
		return -ENOMEM;
	describe(cluster, claim, caller);
	if (before == NULL) {
		pool_force(&member->pool, &caller->user, &claim->charge, 1);
	} else {
		claim->charge = before->charge;
		before->charge = (struct pool_charge){0};
		/* The earlier claim has the latest grant, which the holder may have missed. */
		if (before->row.kind == LOCK_HAS && caller->grant != 0)
			claim->row.grant = before->row.grant;
		before->replaced = member->look_due = true;
	}
	claim->row.id = member->last_id = request_number(cluster);
	claim->caller = caller;
	caller->inner = claim;
	TAILQ_INSERT_TAIL(&member->all, claim, link);
	LIST_INSERT_HEAD(&member->by_token[locks_bucket(caller->token, NULL, 0)], claim, by_token);
	member->count++;
	assert_invariants(claim);
	report(cluster, &claim->row);
	return 0;
}

void unlock_op(struct service *service, struct service_lock *caller, bool stay)
{
	struct lock_claim *claim = caller->inner;
	caller->inner = NULL;
	if (claim != NULL)
		release(cluster_of(service), claim, stay);
}

static void look_at(struct cluster *cluster, struct lock_claim *claim)
{
	struct lock_member *member = &cluster->locks.member;
	struct service_lock *caller = claim->caller;
	const int refused = refusal(cluster, claim->row.log);
	const bool granted = claim->row.grant != 0, due = cluster_now(cluster) >= claim->due_ms;
	if (claim->replaced) {
		drop(member, claim, -ENOLCK);
	} else if (cluster_detached(cluster) && granted && caller != NULL) {
		release(cluster, claim, true);
		tell_over(caller, -ENOLCK);
	} else if (refused == -EIDRM || (refused != 0 && caller != NULL) || (due && !granted)) {
		release(cluster, claim, refused != -EIDRM);
		tell_over(caller, refused != 0 ? refused : -EHOSTUNREACH);
	} else if (!has_level(cluster) && claim->row.id <= member->refreshed_id) {
		drop(member, claim, -EPROTONOSUPPORT);
	} else if (due || (claim->row.kind == LOCK_HAS && caller != NULL && !is_leased(cluster))) {
		forget_epoch(cluster);
		drop(member, claim, -ENOLCK);
	}
}

void lock_member_look(struct cluster *cluster)
{
	struct lock_member *member = &cluster->locks.member;
	member->look_due = false;
	member->next = TAILQ_FIRST(&member->all);
	for (struct lock_claim *claim; (claim = member->next) != NULL;) {
		member->next = TAILQ_NEXT(claim, link);
		look_at(cluster, claim);
	}
}

void lock_member_finish(struct cluster *cluster)
{
	struct lock_member *member = &cluster->locks.member;
	for (struct lock_claim *claim = TAILQ_FIRST(&member->all), *next; claim != NULL; claim = next) {
		next = TAILQ_NEXT(claim, link);
		pool_release(&claim->charge);
		free(claim);
	}
	session_rows_finish(&member->session.rows);
}

/* ---- The leader's answers ---- */

static uint64_t log_end_of(const struct lock_row *granted)
{
	uint64_t end = 0;
	if (granted->key.size == sizeof end)
		memcpy(&end, granted->key.data, sizeof end);
	return le64toh(end);
}

static void apply_grant(struct cluster *cluster, struct lock_claim *claim, const struct lock_row *row)
{
	struct service_lock *caller = claim->caller;
	const bool first = row->kind == LOCK_GRANTED && claim->row.kind != LOCK_HAS;
	if (first && !is_leased(cluster)) { /* the answer is so late that somebody else may have the lock */
		forget_epoch(cluster);
		return;
	}
	if (first) {
		claim->row.since_ns = row->since_ns;
		claim->due_ms = UINT64_MAX;
	} else if (claim->row.grant == 0 || claim->row.grant == row->grant) {
		return;
	}
	claim->row.grant = row->grant;
	if (!first && claim->row.kind == LOCK_RESUMES)
		return;
	move(claim, LOCK_HAS);
	if (caller == NULL)
		return;
	if (first)
		caller->log_end = log_end_of(row);
	caller->state = SERVICE_LOCK_HELD;
	caller->grant = claim->row.grant;
	caller->since_ns = claim->row.since_ns;
	caller->cb(caller, caller->arg);
}

static void apply_row(struct cluster *cluster, const struct lock_row *row)
{
	static const int statuses[LOCK_BROKEN + 1] = {[LOCK_BUSY] = -EBUSY,
	                                              [LOCK_LOST] = -ENOLCK,
	                                              [LOCK_NO_MEMORY] = -ENOMEM,
	                                              [LOCK_DAMAGED] = -EUCLEAN,
	                                              [LOCK_BROKEN] = -ECANCELED};
	struct lock_member *member = &cluster->locks.member;
	struct lock_claim *claim = find(member, row->token);
	if (claim == NULL || claim->row.id != row->id)
		return;
	if (row->kind == LOCK_GRANTED || row->kind == LOCK_REGRANTED) {
		apply_grant(cluster, claim, row);
		return;
	}
	if (statuses[row->kind] == 0)
		return;
	/* A holder that is cut off still relies on this member's lease, so the next leader has to wait for its end. */
	const bool broken = row->kind == LOCK_BROKEN;
	if ((broken || claim->row.grant != 0) && !MUTANT(LOST_LOCK_FORGOTTEN))
		member->session.lost_ms = cluster_now(cluster);
	drop(member, claim, claim->row.grant != 0 && !broken ? -ENOLCK : statuses[row->kind]);
}

void lock_member_receive(struct cluster *cluster, const struct message *message, const struct session_head *head)
{
	struct session_member *session = &cluster->locks.member.session;
	struct lock_row row;
	const enum session_order order = session_member_accept(session, message, head, cluster_now(cluster));
	if (order == SESSION_GAP)
		cluster->host->wake_soon(cluster->host);
	if (order != SESSION_NEXT)
		return;
	for (size_t position = 0; lock_rows_next(message->data, message->size, &position, &row);)
		apply_row(cluster, &row);
}

/* ---- This member's reports ---- */

static void refreshed(struct service_command *command, void *arg)
{
	struct cluster *cluster = arg;
	struct lock_member *member = &cluster->locks.member;
	if (command->status == 0)
		member->refreshed_id = member->refreshing_id;
	member->refreshing_id = 0;
	member->look_due = true;
	cluster->host->wake_soon(cluster->host);
}

/* Catches up with the leader before locks are refused for the cluster's level. A member that has just started, or is
 * behind, may not have applied the entry that raised it. */
static void refresh_level(struct cluster *cluster)
{
	struct lock_member *member = &cluster->locks.member;
	if (member->count == 0 || member->refreshing_id != 0 || cluster->stopping)
		return;
	member->refreshing_id = member->last_id;
	member->refresh = (struct service_command){.kind = SERVICE_END, .cb = refreshed, .arg = cluster};
	request_add(cluster, &member->refresh, REFRESH_ELECTIONS * cluster->election_ms);
}

static void begin_epoch(struct cluster *cluster)
{
	struct lock_member *member = &cluster->locks.member;
	session_member_begin(&member->session, request_number(cluster), cluster->term, cluster->leader);
	for (struct lock_claim *claim = TAILQ_FIRST(&member->all); claim != NULL; claim = TAILQ_NEXT(claim, link))
		if (!claim->replaced)
			lock_rows_add(&member->session.rows, &claim->row);
}

void lock_member_advance(struct cluster *cluster)
{
	struct lock_member *member = &cluster->locks.member;
	if (member->look_due || cluster->stopping)
		lock_member_look(cluster);
	if (!session_member_has_epoch(&member->session, cluster->term, cluster->leader))
		session_member_end(&member->session);
	/* While there is a floor, a new leader waits to hear from members without locks, too. */
	if (member->count == 0 && cluster->machine.logs.lock_floor == 0 &&
	    (member->session.epoch == 0 || !session_rows_pending(&member->session.rows)))
		return;
	if (!has_level(cluster)) {
		refresh_level(cluster);
		return;
	}
	if (cluster->leader == 0 || cluster_detached(cluster) || !writer_vote_saved(cluster))
		return;
	const uint64_t now_ms = cluster_now(cluster);
	if (member->session.epoch == 0)
		begin_epoch(cluster);
	else if (!session_rows_pending(&member->session.rows) && now_ms < member->sent_ms + cluster->election_ms)
		return;
	member->sent_ms = now_ms;
	session_report(cluster, &member->session, member->count > 0);
}
