/* A member's side of its session with the leader (session/session.h): it reports its takes, and applies answers. */
#include "cluster/queue/take.h"

#include "cluster/queue/ticket.h"

#include <errno.h>
#include <string.h>

const struct session_kind queues_session_kind = {.report = MESSAGE_TAKES,
                                                 .answer = MESSAGE_TAKES_RESULT,
                                                 .asks_flag = 1,
                                                 .complete_flag = 2,
                                                 .lease = LEASE_AT_LEADER,
                                                 .waits_when_slow = true,
                                                 .prefers_vacant = true,
                                                 .receive = queues_receive};

/* ---- The leader's answers ---- */

static bool is_leased(const struct cluster *cluster, unsigned timeouts)
{
	const uint64_t lease_ms = cluster_timeouts_ms(cluster, timeouts);
	return session_member_left_ms(&cluster->queues.takes.session, lease_ms, cluster_now(cluster)) > 0;
}

/* Gives workers the records that the leader has assigned to them, once this member has a lease and can read them. */
static void deliver(struct cluster *cluster)
{
	struct takes *takes = &cluster->queues.takes;
	if (TAILQ_EMPTY(&takes->arriving) || takes->session.epoch == 0 ||
	    takes->session.term != core_term(cluster->core) || !is_leased(cluster, LEASE_AT_MEMBER))
		return;
	for (struct take *take; (take = TAILQ_FIRST(&takes->arriving)) != NULL;) {
		const struct readers_row *row = readers_row(&cluster->logs.served.readers, take->update.reader);
		const struct catalog_row *log = row == NULL ? NULL
		                                            : catalog_row(&cluster->logs.served, row->reader.log);
		struct service_take *caller = take->caller;
		if (log == NULL) {
			take_cancel(cluster, take, TAKE_UNSEEN, -EIDRM);
			continue;
		}
		if (take->update.offset >= log->log.next_offset)
			return;
		caller->offset = take->update.offset;
		caller->attempt = take->update.attempt;
		caller->state = SERVICE_TAKE_IN_HAND;
		take_move(takes, take, TAKE_IN_HAND);
		take_restart_timeout(cluster, take);
		caller->cb(caller, caller->arg);
	}
}

/* Turns the leader's status for a take into its worker's. An answer that was sent in an earlier epoch may have
 * committed, and -EALREADY does not say which worker's did. But if the lease has never lapsed, no other worker has had
 * the record. A plain release has had its effect in either case. */
static int status_of(const struct takes *takes, const struct take *take, int status)
{
	const bool was_ours = status == -EALREADY && !takes->lapsed && !take->late;
	const bool releases = take->update.kind == UPDATE_UNSEEN && !update_puts_off(&take->update);
	if (status == 0 && take->simplified)
		return -EPROTONOSUPPORT;
	if (take->state == TAKE_IN_DOUBT)
		return status == 0 || was_ours || releases ? 0 : -ETIMEDOUT;
	return status == -EALREADY || (status == 0 && take->state != TAKE_CONFIRMING) ? -ECANCELED : status;
}

/* Applies an update from the leader to its take, unless it does not fit the take's state. */
static void apply_update(struct takes *takes, const struct update *update)
{
	struct take *take = takes->slots == NULL ? NULL : takes->slots[update->id % TAKE_SLOTS];
	if (take == NULL || take->update.id != update->id)
		return;
	if (update->kind == UPDATE_OVER) {
		take_destroy(takes, take, status_of(takes, take, update->status));
	} else if (update->kind == UPDATE_GIVEN && update->attempt != 0 && STATE_IN(take->state, UNDELIVERED)) {
		take->update.offset = update->offset;
		take->update.attempt = update->attempt;
		take->update.grant = update->grant;
		take->update.since_ns = update->since_ns;
		take->update.status = 0;
		take_move(takes, take, TAKE_ARRIVING);
	}
}

static void receive_result(struct cluster *cluster, const struct message *message, const struct session_head *head)
{
	struct takes *takes = &cluster->queues.takes;
	struct update update;
	const bool lapsed = !is_leased(cluster, LEASE_AT_LEADER);
	const enum session_order order = session_member_accept(&takes->session, message, head, cluster_now(cluster));
	if (order == SESSION_GAP)
		cluster->host->wake_soon(cluster->host);
	if (order != SESSION_NEXT)
		return;
	takes->lapsed = takes->lapsed || lapsed;
	takes->forgot = false;
	for (size_t position = 0; updates_next(message->data, message->size, &position, &update);)
		apply_update(takes, &update);
	takes->lapsed = takes->lapsed && takes->confirming > 0;
	deliver(cluster);
}

bool queues_await_leader(const struct cluster *cluster)
{
	const struct session_member *session = &cluster->queues.takes.session;
	return cluster->logs.served.level >= SERVICE_QUEUE_LEVEL && !cluster_detached(cluster) &&
	       !(session_member_has_epoch(session, cluster->term, cluster->leader) && session->received > 0);
}

void queues_receive(struct cluster *cluster, const struct message *message)
{
	struct session_head head;
	if (updates_open(message->data, message->size, &head) != 0)
		return;
	if (message->type == MESSAGE_TAKES)
		sessions_receive(cluster, message, &head);
	else
		receive_result(cluster, message, &head);
}

/* ---- This member's reports ---- */

static void begin_epoch(struct cluster *cluster)
{
	struct takes *takes = &cluster->queues.takes;
	session_member_begin(&takes->session, request_number(cluster), cluster->term, cluster->leader);
	takes->asks = true;
	if (takes->forgot)
		takes->session.lost_ms = cluster_now(cluster);
	for (struct take *take = TAILQ_FIRST(&takes->all); take != NULL; take = TAILQ_NEXT(take, link)) {
		take->reported = false;
		if (take->state == TAKE_ARRIVING || take->state == TAKE_CONFIRMING)
			take_move(takes, take, take->state == TAKE_ARRIVING ? TAKE_WAITING : TAKE_IN_DOUBT);
		take_enlist(take, &takes->changed);
	}
}

/* Adds the reason and the pause to an update that gives a record back, if the leader's version can read them. */
static void add_details(struct cluster *cluster, struct take *take, struct update *update)
{
	const struct peer *leader = peer_find(cluster, cluster->leader, false);
	const uint32_t needed = update_puts_off(update) ? SERVICE_AGENDA_LEVEL : SERVICE_JOBS_LEVEL;
	if (cluster->leader != cluster->identity.id && cluster->logs.served.level < needed &&
	    (leader == NULL || leader->level < needed)) {
		take->simplified = update->pause_ns != 0;
		return;
	}
	update->reason = take->reason;
	update->reason_size = strnlen(take->reason, sizeof take->reason - 1);
}

static void add_update(struct cluster *cluster, struct take *take)
{
	struct takes *takes = &cluster->queues.takes;
	struct update update = take->update;
	take_enlist(take, NULL);
	if (take->state == TAKE_UNSEEN && !take->reported && update.attempt == 0) {
		take_destroy(takes, take, 0);
		return;
	}
	if ((takes->stalled || take->rest_end_ms != 0) &&
	    (update.kind == UPDATE_WANTS || update.kind == UPDATE_WANTS_NOW))
		return;
	if (take->state == TAKE_IN_HAND && take->caller->inherited)
		update.kind = UPDATE_STAYS; /* unlike UPDATE_HAS, this displaces no other take */
	if (take->state == TAKE_EXPIRED && take->epoch != takes->session.epoch)
		update.kind = UPDATE_UNSEEN; /* the session broke during the timeout, so count no attempt */
	if (update.kind == UPDATE_FAILED || update.kind == UPDATE_UNSEEN)
		add_details(cluster, take, &update);
	if (take->reported)
		update.worker.name[0] = '\0';
	take->reported = true;
	if (take->state == TAKE_ANSWERED)
		take_move(takes, take, TAKE_CONFIRMING);
	updates_add(&takes->session.rows, &update);
}

static void tell_leader(struct cluster *cluster)
{
	struct takes *takes = &cluster->queues.takes;
	if (cluster->leader == 0 || (cluster->leader == cluster->identity.id && !cluster_ready(cluster)))
		return;
	if (!session_member_has_epoch(&takes->session, cluster->term, cluster->leader))
		begin_epoch(cluster);
	for (struct take *take = TAILQ_FIRST(&takes->changed), *next; take != NULL; take = next) {
		next = TAILQ_NEXT(take, change);
		add_update(cluster, take);
	}
	const bool asks = takes->asks;
	if (asks)
		takes->asked_ms = cluster_now(cluster);
	takes->asks = false;
	if (asks || session_rows_pending(&takes->session.rows))
		session_report(cluster, &takes->session, asks);
}

void report_advance(struct cluster *cluster)
{
	deliver(cluster);
	take_drop_extra(cluster);
	tell_leader(cluster);
	if (cluster->queues.takes.session.epoch == 0)
		tell_leader(cluster);
}
