/* The takes at this member. Calls of the service only mark a take; the next turn of the event loop tells the leader of
 * all that have changed, in one message. */
#include "cluster/queue/take.h"

#include "base/observe/observe.h"
#include "cluster/queue/ticket.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

void queues_init(struct cluster *cluster)
{
	struct queues *queues = &cluster->queues;
	queues->takes.session.kind = queues->dispatch.ends.kind = &queues_session_kind;
	queues->takes.pool.rule = (struct pool_rule){"takes",
	                                             "too many takes in progress at this member (at most 16,384)",
	                                             -EAGAIN, POOL_SIZES(SERVICE_TAKES_MAX)};
	sessions_reset(&queues->dispatch);
	TAILQ_INIT(&queues->takes.all);
	TAILQ_INIT(&queues->takes.changed);
	TAILQ_INIT(&queues->takes.arriving);
	TAILQ_INIT(&queues->dispatch.all);
	TAILQ_INIT(&queues->dispatch.touched);
	TAILQ_INIT(&queues->dispatch.revised);
	TAILQ_INIT(&queues->dispatch.pending);
	TAILQ_INIT(&queues->dispatch.proposed);
}

/* ---- States ---- */

static const uint32_t moves[TAKE_STATES] = {
	[TAKE_WAITING] = STATE(TAKE_ARRIVING) | STATE(TAKE_ANSWERED) | RELEASED,
	[TAKE_ARRIVING] = STATE(TAKE_IN_HAND) | UNDELIVERED | RELEASED,
	[TAKE_IN_HAND] = STATE(TAKE_ANSWERED) | RELEASED,
	[TAKE_ANSWERED] = STATE(TAKE_CONFIRMING),
	[TAKE_CONFIRMING] = STATE(TAKE_IN_DOUBT),
	[TAKE_STAYING] = STATE(TAKE_UNSEEN),
	[TAKE_VANISHED] = STATE(TAKE_EXPIRED),
};

/* The update that reports each state of a take to the leader. In the other states a take keeps its last update. */
static const enum update_kind kinds[TAKE_STATES] = {
	[TAKE_IN_HAND] = UPDATE_HAS,   [TAKE_FAILED] = UPDATE_FAILED, [TAKE_EXPIRED] = UPDATE_FAILED,
	[TAKE_UNSEEN] = UPDATE_UNSEEN, [TAKE_STAYING] = UPDATE_STAYS, [TAKE_VANISHED] = UPDATE_STAYS};

/* The reason that is stored for a failed attempt if the worker has given none. */
static const char *const reasons[TAKE_STATES] = {[TAKE_FAILED] = "the handler ended without acknowledging the job",
                                                 [TAKE_EXPIRED] = "the handler timed out",
                                                 [TAKE_VANISHED] = "the worker closed its connection"};

void take_enlist(struct take *take, struct take_list *list)
{
	if (take->list != NULL)
		TAILQ_REMOVE(take->list, take, change);
	take->list = list;
	if (list != NULL)
		TAILQ_INSERT_TAIL(list, take, change);
}

void take_move(struct takes *takes, struct take *take, enum take_state next)
{
	STATE_MOVE(moves, take->state, next);
	takes->confirming += next == TAKE_ANSWERED;
	if (kinds[next] != 0)
		take->update.kind = kinds[next];
	if (next == TAKE_ARRIVING || take->list == &takes->arriving)
		take_enlist(take, next == TAKE_ARRIVING ? &takes->arriving : NULL);
	assert(take->update.attempt != 0 || next == TAKE_UNSEEN);
	assert(STATE_IN(next, ANSWERED) || (take->caller == NULL) == STATE_IN(next, RELEASED));
	assert(take->caller == NULL || take->caller->inner == take);
	assert(take->caller == NULL || (take->caller->state == SERVICE_TAKE_WAITING) == STATE_IN(next, UNDELIVERED));
}

/* Restarts the take's timer, and has the next turn of the event loop report the take to the leader. */
static void mark_changed(struct cluster *cluster, struct take *take)
{
	struct takes *takes = &cluster->queues.takes;
	take->since_ms = cluster_now(cluster);
	if (TAILQ_EMPTY(&takes->changed) && !cluster->stopped)
		cluster->host->wake_soon(cluster->host);
	take_enlist(take, &takes->changed);
}

void take_restart_timeout(struct cluster *cluster, struct take *take)
{
	take->since_ms = cluster_now(cluster);
	take->delay_ms = 0;
	take->epoch = cluster->queues.takes.session.epoch;
}

static void tell_over(struct service_take *caller, int status)
{
	if (caller == NULL)
		return;
	caller->inner = NULL;
	caller->state = SERVICE_TAKE_OVER;
	caller->status = status;
	caller->cb(caller, caller->arg);
}

void take_destroy(struct takes *takes, struct take *take, int status)
{
	struct service_take *caller = take->caller;
	/* A worker hears of success only after its answer has gone to the leader. */
	assert(caller == NULL || status != 0 || take->state == TAKE_CONFIRMING || take->state == TAKE_IN_DOUBT);
	take_enlist(take, NULL);
	TAILQ_REMOVE(&takes->all, take, link);
	takes->slots[take->update.id % TAKE_SLOTS] = NULL;
	takes->extra_count -= take->update.id % TAKE_SLOTS >= SERVICE_TAKES_MAX;
	pool_release(&take->charge);
	takes->confirming -= STATE_IN(take->state, ANSWERED);
	assert(takes->confirming <= takes->pool.total);
	free(take);
	tell_over(caller, status);
}

/* Detaches a take from its caller. If the worker has a record and has not answered, the take moves to `next`. */
static void release(struct cluster *cluster, struct take *take, enum take_state next)
{
	if (next == TAKE_VANISHED && take->state == TAKE_IN_HAND)
		take_restart_timeout(cluster, take);
	take->caller->inner = NULL;
	take->caller = NULL;
	if (STATE_IN(take->state, ANSWERED))
		return;
	take->update.presumed = take->update.kind != UPDATE_HAS || (next != TAKE_FAILED && next != TAKE_UNSEEN);
	if (reasons[next] != NULL)
		snprintf(take->reason, sizeof take->reason, "%s", reasons[next]);
	take_move(&cluster->queues.takes, take, take->update.kind == UPDATE_HAS ? next : TAKE_UNSEEN);
	mark_changed(cluster, take);
}

void take_cancel(struct cluster *cluster, struct take *take, enum take_state next, int status)
{
	struct service_take *caller = take->caller;
	release(cluster, take, next);
	take->update.presumed = true;
	tell_over(caller, status);
}

/* ---- Slots ---- */

static bool leader_lacks_extra_slots(struct cluster *cluster)
{
	if (cluster->leader == 0 || cluster->leader == cluster->identity.id)
		return false;
	const struct peer *leader = peer_find(cluster, cluster->leader, false);
	return leader == NULL || strverscmp(leader->version, "0.6") < 0;
}

void take_drop_extra(struct cluster *cluster)
{
	struct takes *takes = &cluster->queues.takes;
	if (takes->extra_count == 0 || !leader_lacks_extra_slots(cluster))
		return;
	for (uint32_t slot = SERVICE_TAKES_MAX; slot < TAKE_SLOTS; slot++) {
		struct take *take = takes->slots[slot];
		if (take == NULL)
			continue;
		const int unanswered = STATE_IN(take->state, UNDELIVERED) ? -EHOSTUNREACH : -ECANCELED;
		take_destroy(takes, take, STATE_IN(take->state, ANSWERED) ? -ETIMEDOUT : unanswered);
	}
}

/* Returns a new id with a vacant slot in the upper half if `extra`, else in the lower half. */
static uint32_t next_id(struct takes *takes, bool extra)
{
	uint32_t id;
	do {
		const uint32_t number = ++takes->last_id;
		id = number / SERVICE_TAKES_MAX * TAKE_SLOTS + number % SERVICE_TAKES_MAX +
		     (extra ? SERVICE_TAKES_MAX : 0);
	} while (takes->slots[id % TAKE_SLOTS] != NULL);
	return id;
}

/* ---- The service ---- */

int take_op(struct service *service, struct service_take *caller)
{
	struct cluster *cluster = cluster_of(service);
	struct takes *takes = &cluster->queues.takes;
	const bool extra = takes->pool.total - takes->extra_count == SERVICE_TAKES_MAX;
	if (!pool_allows(&takes->pool, &caller->user, 1) || (extra && leader_lacks_extra_slots(cluster)))
		return pool_refuse(&takes->pool, &caller->user);
	const int rc = served_reader_status(cluster, caller->reader);
	if (rc != 0)
		return rc;
	if (takes->slots == NULL)
		takes->slots = calloc(TAKE_SLOTS, sizeof(struct take *));
	struct take *take = takes->slots == NULL ? NULL : malloc(sizeof *take);
	if (take == NULL)
		return -ENOMEM;
	const enum update_kind wants = caller->at_once ? UPDATE_WANTS_NOW : UPDATE_WANTS;
	*take = (struct take){.state = TAKE_WAITING,
	                      .caller = caller,
	                      .update = {.kind = caller->attempt != 0 ? UPDATE_HAS : wants,
	                                 .id = next_id(takes, extra),
	                                 .reader = caller->reader,
	                                 .attempt = caller->attempt,
	                                 .token = caller->token,
	                                 .offset = caller->offset,
	                                 .since_ns = caller->attempt == 0 ? 0 : cluster->host->time_ns(cluster->host),
	                                 .status = hold_trusts(cluster, caller->proof) ? 0 : -ESTALE,
	                                 .worker = caller->worker}};
	caller->inner = takes->slots[take->update.id % TAKE_SLOTS] = take;
	takes->extra_count += extra;
	pool_force(&takes->pool, &caller->user, &take->charge, 1);
	TAILQ_INSERT_TAIL(&takes->all, take, link);
	if (caller->inherited) {
		take_move(takes, take, TAKE_ARRIVING);
		caller->state = SERVICE_TAKE_IN_HAND;
		take_move(takes, take, TAKE_IN_HAND);
	}
	mark_changed(cluster, take);
	cluster->host->wake_soon(cluster->host);
	return 0;
}

int take_answer_op(struct service *service, struct service_take *caller, const struct service_word *word)
{
	static const enum update_kind said[] = {[SERVICE_WORD_OK] = UPDATE_OK,
	                                        [SERVICE_WORD_RELEASE] = UPDATE_UNSEEN,
	                                        [SERVICE_WORD_RETRY] = UPDATE_FAILED,
	                                        [SERVICE_WORD_FAIL] = UPDATE_FAILED};
	const bool late = caller->inner == NULL;
	const int rc = late ? take_op(service, caller) : 0;
	if (rc != 0)
		return rc;
	struct take *take = caller->inner;
	take->late = late;
	/* For a late `ok`, only a leader that remembers the token knows that no other worker has had the record. */
	take->update.status = late ? -ESTALE : take->update.status;
	take->update.kind = said[word->kind];
	take->update.pause_ns = word->kind == SERVICE_WORD_FAIL ? SERVICE_PAUSE_FINAL
	                                                        : MIN(word->pause_ns, SERVICE_PAUSE_FINAL - 1);
	memcpy(take->reason, word->reason, sizeof take->reason);
	take_move(&cluster_of(service)->queues.takes, take, TAKE_ANSWERED);
	mark_changed(cluster_of(service), take);
	return 0;
}

void take_working_op(struct service *service, struct service_take *caller)
{
	take_restart_timeout(cluster_of(service), caller->inner);
}

void take_end_op(struct service *service, struct service_take *caller, int how)
{
	static const enum take_state ends[] = {
		[SERVICE_TAKE_FAILED] = TAKE_FAILED,     [SERVICE_TAKE_UNSEEN] = TAKE_UNSEEN,
		[SERVICE_TAKE_STAY] = TAKE_STAYING,      [SERVICE_TAKE_EXPIRED] = TAKE_EXPIRED,
		[SERVICE_TAKE_VANISHED] = TAKE_VANISHED, [SERVICE_TAKE_UNSENT] = TAKE_UNSEEN};
	struct take *take = caller->inner;
	if (take == NULL)
		return;
	release(cluster_of(service), take, ends[how]);
	take->update.presumed |= how == SERVICE_TAKE_UNSENT;
}

uint64_t take_unhandled_op(struct service *service, const struct service_hold *hold, uint64_t offset, uint64_t *end)
{
	const struct readers_row *row = stranded_row(cluster_of(service), hold->reader);
	return row == NULL || cluster_of(service)->logs.served.level < SERVICE_QUEUE_LEVEL
	               ? offset
	               : marks_unhandled(row, offset, end);
}

/* ---- The turn ---- */

/* Ends all takes that have a caller. Those whose worker has answered go on, if the leader can still be reached. */
static void end_all(struct cluster *cluster, int status)
{
	struct takes *takes = &cluster->queues.takes;
	const struct take *last = TAILQ_LAST(&takes->all, take_list);
	bool more = last != NULL;
	for (struct take *take = TAILQ_FIRST(&takes->all), *next; more; take = next) {
		next = TAILQ_NEXT(take, link);
		more = take != last;
		if (STATE_IN(take->state, ANSWERED) && (cluster->failure != 0 || cluster_detached(cluster)))
			take_destroy(takes, take, -ETIMEDOUT);
		else if (!STATE_IN(take->state, ANSWERED | RELEASED))
			take_cancel(cluster, take, TAKE_STAYING, status);
	}
}

static void raised(struct service_command *command, void *arg)
{
	struct cluster *cluster = arg;
	struct clog_error cause;
	cluster->queues.takes.raising = false;
	if (command->status == -EPROTONOSUPPORT) {
		service_explain(&cluster->service, command, command->status, &cause);
		observe_event(OBSERVE_WARNING, "take_refused", OBSERVE_TEXT("reason", cause.text));
	}
	if (command->status != 0 && command->status != -EHOSTUNREACH && command->status != -ETIMEDOUT)
		end_all(cluster, command->status == -ECONNABORTED ? -ESHUTDOWN : command->status);
}

/* Raises the cluster's level to the one that work queues need, if any worker is waiting for a record. */
static void raise_level(struct cluster *cluster)
{
	struct takes *takes = &cluster->queues.takes;
	bool wanted = false;
	if (takes->raising)
		return;
	for (struct take *take = TAILQ_FIRST(&takes->all), *next; take != NULL; take = next) {
		next = TAILQ_NEXT(take, link);
		wanted = wanted || take->caller != NULL;
		if (take->caller == NULL)
			take_destroy(takes, take, 0);
	}
	if (!wanted)
		return;
	takes->raising = true;
	takes->raise = (struct service_command){
		.kind = SERVICE_RAISE, .level = SERVICE_QUEUE_LEVEL, .cb = raised, .arg = cluster};
	request_add(cluster, &takes->raise, cluster->deadline_ms);
}

void take_advance(struct cluster *cluster)
{
	const bool ends = cluster->stopping || cluster->failure != 0 || cluster->members.removed ||
	                  service_is_stray(&cluster->service);
	if (ends || cluster->members.spare)
		end_all(cluster, ends ? -ESHUTDOWN : -EHOSTUNREACH);
	if (cluster->failure != 0 || cluster->stopped || cluster_detached(cluster))
		return;
	if (cluster->logs.served.level < SERVICE_QUEUE_LEVEL) {
		raise_level(cluster);
		return;
	}
	report_advance(cluster);
}

/* ---- Time ---- */

static void watch_worker(struct cluster *cluster, struct take *take, uint64_t age_ms, uint64_t step_ms)
{
	const struct readers_row *row = readers_row(&cluster->logs.served.readers, take->update.reader);
	/* If this member was stalled, it may not have read the worker's answer yet, so the worker gets more time. */
	if (take->caller->delayed || step_ms >= cluster->election_ms)
		take->delay_ms += step_ms;
	const uint64_t grace_ms = MIN(take->delay_ms, cluster->deadline_ms);
	if (row != NULL && row->reader.delivery.timeout_ns != 0 &&
	    age_ms > row->reader.delivery.timeout_ns / NS_PER_MS + grace_ms)
		take_cancel(cluster, take, take->delay_ms > grace_ms ? TAKE_UNSEEN : TAKE_EXPIRED, -ECANCELED);
}

static void expire(struct cluster *cluster, struct take *take, uint64_t now_ms)
{
	struct takes *takes = &cluster->queues.takes;
	const uint64_t age_ms = now_ms > take->since_ms ? now_ms - take->since_ms : 0;
	const uint64_t step_ms = MIN(age_ms, now_ms - takes->looked_ms);
	if (step_ms >= cluster->election_ms)
		take->epoch = 0;
	if (take->state == TAKE_IN_HAND) {
		watch_worker(cluster, take, age_ms, step_ms);
	} else if (STATE_IN(take->state, LINGERING)) {
		if (age_ms < cluster_timeouts_ms(cluster, LEASE_AT_LEADER))
			return;
		take_move(takes, take, take->state == TAKE_VANISHED ? TAKE_EXPIRED : TAKE_UNSEEN);
		mark_changed(cluster, take);
	} else if (age_ms >= cluster->deadline_ms && take->update.kind != UPDATE_WANTS) {
		/* The leader may still have a ticket for this take. A new epoch of the session makes it drop that. */
		if (take->reported)
			session_member_end(&takes->session);
		takes->forgot = takes->forgot || take->update.attempt != 0;
		take_destroy(takes, take, STATE_IN(take->state, ANSWERED) ? -ETIMEDOUT : -EHOSTUNREACH);
	}
}

/* On a member that lags with a full disk: pauses the takes whose record it lacks. Returns whether there are any. */
static bool begin_rests(struct cluster *cluster, uint64_t now_ms)
{
	bool lacks = false;
	for (struct take *take = TAILQ_FIRST(&cluster->queues.takes.arriving); take != NULL;
	     take = TAILQ_NEXT(take, change)) {
		if (readers_has_record(&cluster->logs.served, take->update.reader, take->update.offset))
			continue;
		take->rest_end_ms = now_ms + cluster_timeouts_ms(cluster, STRANDED_REST);
		lacks = true;
	}
	return lacks;
}

void queues_look(struct cluster *cluster)
{
	struct takes *takes = &cluster->queues.takes;
	const uint64_t now_ms = cluster_now(cluster);
	const bool is_stranded = stranded_is(cluster);
	for (struct take *take = TAILQ_FIRST(&takes->all), *next; take != NULL; take = next) {
		next = TAILQ_NEXT(take, link);
		if (take->rest_end_ms != 0 && (now_ms >= take->rest_end_ms || !is_stranded)) {
			take->rest_end_ms = 0;
			if (take->state == TAKE_WAITING && !take->reported)
				mark_changed(cluster, take);
		}
		expire(cluster, take, now_ms);
	}
	takes->looked_ms = now_ms;
	/* A member that cannot read new records must not keep them from others, so it gives them back by starting a new
	 * epoch. That would drop workers' answers that are on their way, so it waits for those. */
	const bool stalled = !progress_keeps_up(cluster) && !is_stranded;
	if (takes->confirming == 0 && (stalled != takes->stalled || (is_stranded && begin_rests(cluster, now_ms)))) {
		takes->stalled = stalled;
		if (takes->pool.total > 0)
			session_member_end(&takes->session);
	}
	/* Keep asking until the leader answers, since a new leader drops reports that come before it is ready. */
	takes->asks = takes->asks || (takes->session.epoch != 0 && takes->session.received == 0) ||
	              (takes->pool.total > 0 && now_ms >= takes->asked_ms + cluster->election_ms);
	dispatch_look(cluster);
}

bool queues_busy(const struct cluster *cluster)
{
	const struct queues *queues = &cluster->queues;
	return queues->takes.pool.total > 0 || !TAILQ_EMPTY(&queues->dispatch.all) || queues->dispatch.recheck ||
	       (cluster->machine.logs.level >= SERVICE_QUEUE_LEVEL && !queues->dispatch.adopted);
}

void queues_finish(struct cluster *cluster)
{
	struct takes *takes = &cluster->queues.takes;
	queue_destroy_all(cluster);
	intake_finish(cluster);
	for (struct take *take = TAILQ_FIRST(&takes->all), *next; take != NULL; take = next) {
		next = TAILQ_NEXT(take, link);
		free(take);
	}
	pool_finish(&takes->pool);
	free(takes->slots);
	session_rows_finish(&takes->session.rows);
}
