/* The processes at this member that hold a reader, or wait for one. Thousands may be idle, so an event visits only the
 * claims that it concerns. claims.h draws a claim's states. */
#include "cluster/state.h"

#include "base/chain/chain.h"
#include "base/error/error.h"
#include "base/observe/observe.h"
#include "cluster/machine/names.h"
#include "cluster/readers/claims.h"
#include "service/readers/early.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define WARN_MS 3600000U /* the least time between two holder_ignores_times events of a reader */
#define LABELS_MAX 64u   /* holders' names in one request; more would delay the renewals after an election */

static const struct readers_row *row_of(const struct cluster *cluster, const struct hold_claim *claim)
{
	return stranded_row(cluster, claim->reader);
}

static void wake(struct cluster *cluster)
{
	if (!cluster->stopped)
		cluster->host->wake_soon(cluster->host);
}

/* ---- The service ---- */

/* The error that this member gives all holds, or 0. No reader has id 0, so no single reader affects the result. */
static int member_status(const struct cluster *cluster)
{
	return served_reader_status(cluster, 0);
}

bool hold_trusts(const struct cluster *cluster, enum service_proof proof)
{
	const struct readers *readers = &cluster->machine.logs.readers;
	const uint32_t unused_ids = readers->last_id - readers->count; /* removed, or left out by a restore */
	return proof == SERVICE_PROOF_FULL || (!origin_is_recovered(cluster->machine.cluster) &&
	                                       unused_ids < (proof == SERVICE_PROOF_READER ? READERS_IDS_APART : 1));
}

void hold_init(struct cluster *cluster)
{
	cluster->readers.holds.pool.rule = claims_rule;
}

int hold_op(struct service *service, struct service_hold *hold)
{
	struct cluster *cluster = cluster_of(service);
	struct holds *holds = &cluster->readers.holds;
	if (!pool_allows(&holds->pool, &hold->user, 1))
		return pool_refuse(&holds->pool, &hold->user);
	const int rc = served_reader_status(cluster, hold->reader);
	if (rc != 0)
		return rc;
	if (!hold_trusts(cluster, hold->proof))
		return -ESTALE;
	struct claims *table = holds->table = holds->table != NULL ? holds->table : claims_create();
	if (table == NULL)
		return -ENOMEM;
	hold->state = claims_add(table, hold, &holds->pool);
	if (holds->pool.total == 1)
		table->status = member_status(cluster);
	wake(cluster);
	return 0;
}

static void offer(struct cluster *cluster, struct hold_claim *claim)
{
	if (claim->offered == claim->acknowledged)
		return;
	claim->offered = claim->acknowledged;
	/* If a request is pending, its answer will schedule a review of its claims and wake the member. */
	if (claim->part == CLAIM_UNSENT)
		claims_note(cluster->readers.holds.table, claim);
	if (cluster->readers.holds.table->request != CLAIMS_SENT)
		wake(cluster);
}

/* Whether the claim has acknowledged past the log's end. That must be sent at once: the leader clamps it to the end,
 * which later would include new records. */
static bool is_past_end(const struct cluster *cluster, const struct hold_claim *claim)
{
	const struct readers_row *row = row_of(cluster, claim);
	const struct catalog_row *log = row == NULL ? NULL : catalog_row(&cluster->logs.served, row->reader.log);
	return log != NULL && claim->acknowledged > log->log.next_offset;
}

void hold_acknowledge_op(struct service *service, struct service_hold *hold, uint64_t offset)
{
	struct claims *table = cluster_of(service)->readers.holds.table;
	struct hold_claim *claim = hold->state;
	if (offset <= claim->acknowledged)
		return;
	claim->acknowledged = offset;
	claim->advances = claim->place_moved == NULL ? 1 : claim->advances + 1;
	if (claim->place_moved == NULL)
		CHAIN_JOIN(table->moved, claim, next_moved, place_moved);
	const bool prompt = table->pause_end_ms == 0 && claim->advances <= HOLD_MOVES_MAX;
	if (prompt || hold->status != 0 || is_past_end(cluster_of(service), claim))
		offer(cluster_of(service), claim);
}

void hold_commit_place_op(struct service *service, struct service_hold *hold)
{
	offer(cluster_of(service), hold->state);
}

/* When the claim loses its reader for not acknowledging its records within the timeout; UINT64_MAX: never. */
static uint64_t timeout_at(const struct hold_claim *claim, const struct readers_row *row)
{
	return row == NULL || claim->busy_ms == 0 || row->reader.delivery.timeout_ns == 0 || row->reader.paused
	               ? UINT64_MAX
	               : claim->busy_ms + row->reader.delivery.timeout_ns / NS_PER_MS + 1;
}

void hold_busy_op(struct service *service, struct service_hold *hold, bool busy)
{
	struct cluster *cluster = cluster_of(service);
	struct claims *table = cluster->readers.holds.table;
	struct hold_claim *claim = hold->state;
	claim->busy_ms = busy ? MAX(cluster_now(cluster), 1) : 0;
	table->review_ms = MIN(table->review_ms, timeout_at(claim, row_of(cluster, claim)));
	if (claim->dormant) {
		claim->dormant = false;
		claims_note(table, claim);
		wake(cluster);
	}
}

void hold_release_op(struct service *service, struct service_hold *hold, bool stay)
{
	struct cluster *cluster = cluster_of(service);
	struct hold_claim *claim = hold->state;
	claim->hold = hold->state = NULL;
	claim->offered = claim->acknowledged;
	claim->given_up_ms = cluster_now(cluster) + cluster->deadline_ms;
	claims_move(claim, stay && claim->state != CLAIM_EXPIRED ? CLAIM_STAYING : CLAIM_RELEASING, claim->part);
	claims_note(cluster->readers.holds.table, claim);
	wake(cluster);
}

static struct service_holder label_of(const struct cluster *cluster, const struct hold_claim *claim)
{
	const struct service_worker worker = claim->hold != NULL ? claim->hold->worker : (struct service_worker){0};
	return (struct service_holder){.member = cluster->identity.id, .since_ns = claim->since_ns, .worker = worker};
}

bool hold_describe(const struct cluster *cluster, uint32_t reader, struct service_holder *holder)
{
	const struct claims *table = cluster->readers.holds.table;
	const struct hold_claim *claim = table == NULL ? NULL : table->slots[reader % SERVICE_READER_SLOTS];
	while (claim != NULL && (claim->reader != reader || claim->state != CLAIM_HELD))
		claim = claim->next_in_slot;
	if (claim != NULL)
		*holder = label_of(cluster, claim);
	return claim != NULL;
}

/* ---- Notifying the processes ---- */

static void expire(struct cluster *cluster, struct hold_claim *claim, const struct readers_row *row)
{
	struct service_log log = {0};
	claim->dormant = claim->timed_out = true;
	claim->busy_ms = 0;
	claims_move(claim, CLAIM_EXPIRED, claim->part);
	served_log(cluster, row->reader.log, &log);
	observe_event(OBSERVE_WARNING, "holder_timed_out", OBSERVE_TEXT("log", log.name),
	              OBSERVE_TEXT("reader", row->reader.name), OBSERVE_TEXT("holder", claim->hold->worker.name),
	              OBSERVE_NUMBER("pid", claim->hold->worker.pid));
}

/* Warns if a process holds a reader whose jobs may have to wait: unlike workers, it gets all records at once. */
static void warn_of_times(struct cluster *cluster, const struct hold_claim *claim, const struct readers_row *row,
                          uint64_t now_ms)
{
	struct observe_limit *limit = &cluster->readers.holds.table->warnings[claim->reader % SERVICE_READER_SLOTS];
	const struct catalog_row *log = catalog_row(&cluster->logs.served, row->reader.log);
	const char *const wait = log != NULL ? service_early_for_reader(&log->log, &row->reader) : NULL;
	struct clog_error advice;
	if (wait == NULL || !observe_limit_allows(limit, now_ms, WARN_MS))
		return;
	clog_error_set(&advice, 0, SERVICE_EARLY_FORMAT, wait);
	observe_event(OBSERVE_WARNING, "holder_ignores_times", OBSERVE_TEXT("log", log->log.name),
	              OBSERVE_TEXT("reader", row->reader.name), OBSERVE_TEXT("holder", claim->hold->worker.name),
	              OBSERVE_NUMBER("pid", claim->hold->worker.pid), OBSERVE_TEXT("advice", advice.text));
}

static uint64_t lapse_at(const struct cluster *cluster, const struct hold_claim *claim)
{
	return MUTANT(LEASE_KEPT) ? UINT64_MAX : claim->renewed_ms + cluster_timeouts_ms(cluster, LEASE_AT_MEMBER);
}

void hold_check_op(struct service *service, struct service_hold *hold)
{
	struct cluster *cluster = cluster_of(service);
	struct hold_claim *claim = hold->state;
	if (cluster_now(cluster) < lapse_at(cluster, claim))
		return;
	hold->held = false;
	claims_move(claim, CLAIM_WAITING, claim->part);
	claims_note(cluster->readers.holds.table, claim);
	wake(cluster);
}

/* Whether this member may renew its leases. One that gets no records lets them lapse, so that a process elsewhere can
 * take over. If only a slow link delays it, it goes on renewing until an append's deadline. */
static bool may_renew(const struct cluster *cluster)
{
	const struct progress *progress = &cluster->members.progress;
	const uint64_t now_ms = cluster_now(cluster), lease_ms = cluster_timeouts_ms(cluster, LEASE_AT_LEADER);
	if (progress_keeps_up(cluster) || MUTANT(STALLED_RENEWS))
		return true;
	const struct peer *leader = peer_known(cluster, cluster->leader);
	return !progress->hung && progress->goal != 0 && now_ms < progress->goal_ms + cluster->deadline_ms &&
	       (cluster_leads(cluster) || log_durable(cluster->log) >= progress->target ||
	        (leader != NULL && leader->slow_ms != 0 && now_ms < leader->slow_ms + lease_ms));
}

/* Brings a claim and its hold up to date with the reader's row, and tells the process of a change. */
static void tell(struct cluster *cluster, struct hold_claim *claim, const struct readers_row *row, uint64_t now_ms)
{
	struct claims *table = cluster->readers.holds.table;
	struct service_hold *hold = claim->hold;
	const struct service_hold before = *hold;
	const uint64_t lapse_ms = lapse_at(cluster, claim);
	hold->status = served_reader_status(cluster, claim->reader);
	hold->paused = row != NULL && row->reader.paused;
	if (before.paused && claim->busy_ms != 0)
		claim->busy_ms = now_ms;
	const bool own = row != NULL && row->holder == claim->token;
	const bool leased = hold->status == 0 && own && row->grant != 0 && claim->renewed_ms != 0 &&
	                    now_ms < lapse_ms && claim->state != CLAIM_EXPIRED &&
	                    (!cluster->readers.holds.stranded.has_table || stranded_backlog(cluster, row) >= 0);
	if (leased && row->grant != claim->grant) {
		/* At its first grant, a process may have records from another member: restart its timeout. */
		claim->busy_ms = claim->grant == 0 && claim->busy_ms != 0 ? now_ms : 0;
		hold->grant = claim->grant = row->grant;
		claim->acknowledged = claim->offered = 0;
	}
	if (claim->state != CLAIM_EXPIRED)
		claims_move(claim, leased ? CLAIM_HELD : CLAIM_WAITING, claim->part);
	if (leased && now_ms >= timeout_at(claim, row) && !MUTANT(HOLD_TIMEOUT_IGNORED))
		expire(cluster, claim, row);
	hold->held = claim->state == CLAIM_HELD;
	if (hold->held) {
		table->review_ms = MIN(table->review_ms, MIN(lapse_ms, timeout_at(claim, row)));
		warn_of_times(cluster, claim, row, now_ms);
	}
	if (claim->state == CLAIM_EXPIRED || hold->status != 0)
		claim->offered = claim->acknowledged;
	hold->delayed = claim->state == CLAIM_WAITING && own && cluster->leader != 0 &&
	                now_ms < lapse_ms + cluster->deadline_ms && may_renew(cluster);
	if (row != NULL && row->grant == claim->grant && claim->grant != 0)
		hold->offset = row->reader.offset;
	if (hold->status != 0 || hold->held != before.held || hold->grant != before.grant ||
	    hold->offset != before.offset || hold->paused != before.paused)
		hold->cb(hold, hold->arg);
}

/* What the claim should ask of the leader; READERS_SET for nothing. due: it is time to get or renew its lease. */
static enum readers_wish wish_of(const struct hold_claim *claim, const struct readers_row *row, bool due)
{
	if (row == NULL || claim->state == CLAIM_ENDED)
		return READERS_SET;
	if (!STATE_IN(claim->state, CLAIM_ACTIVE))
		return claim->state == CLAIM_STAYING ? READERS_KEEP : READERS_DROP;
	const bool own = row->holder == claim->token;
	if (own && row->grant == claim->grant && claim->offered > row->reader.offset)
		return READERS_KEEP;
	if (claim->dormant || (claim->state == CLAIM_WAITING && claim->hold->status != 0))
		return READERS_SET;
	return due || (row->holder == 0 && !claim->tried) || (own && row->grant == 0) ? READERS_WANT : READERS_SET;
}

static void review(struct cluster *cluster, struct hold_claim *claim, uint64_t now_ms)
{
	struct claims *table = cluster->readers.holds.table;
	const struct readers_row *row = row_of(cluster, claim);
	claim->tried = claim->tried && row != NULL && row->holder == 0;
	if (claim->hold != NULL && claim->hold->status == 0)
		tell(cluster, claim, row, now_ms);
	if (!claim->urgent && claim->part == CLAIM_UNSENT &&
	    (claim->hold == NULL || wish_of(claim, row, false) != READERS_SET))
		claims_requeue(table, claim, true, table->looked_ms);
}

void hold_follow(struct cluster *cluster, const struct control *control)
{
	struct claims *table = cluster->readers.holds.table;
	if (table == NULL)
		return;
	if (control == NULL || control->type == CONTROL_REMOVE_LOG)
		claims_note_all(table);
	else if (control->type == CONTROL_COMMITS)
		for (size_t i = 0; i < commits_count(control); i++)
			claims_note_reader(table, commits_row_of(control, i).reader);
	else if (control->type != CONTROL_PLACES)
		claims_note_reader(table, control->reader);
	else
		for (size_t i = 0; i < control->value_size / CONTROL_PLACE_SIZE; i++)
			claims_note_reader(table, readers_place_of(control, i).reader);
}

/* ---- Requests to the leader ---- */

/* Whether the claim is its reader's holder. A held claim with no pending review is, so that case skips the lookup. */
static bool is_own(const struct cluster *cluster, const struct hold_claim *claim)
{
	if (claim->state == CLAIM_HELD && !claim->noted)
		return true;
	const struct readers_row *row = row_of(cluster, claim);
	return row != NULL && row->holder == claim->token;
}

static void apply_answer(struct cluster *cluster, struct hold_claim *claim, int status)
{
	struct claims *table = cluster->readers.holds.table;
	const bool own = is_own(cluster, claim);
	/* If this leader's own lease has lapsed, it may have been frozen while a successor gave the reader away. */
	const bool doubtful = claim->renewed_ms != 0 && own && table->sent_ms >= lapse_at(cluster, claim) &&
	                      cluster->hooks->may_be_deposed(cluster);
	/* A leader with no disk space for an entry still renews leases. */
	if ((status == 0 || status == -ENOSPC) && !doubtful)
		claim->renewed_ms = own && claim->part != CLAIM_SENT_LAST ? table->sent_ms : 0;
	if (!own || (claim->part == CLAIM_SENT_LABEL && status == 0))
		claim->label_term = own ? table->sent_term : 0;
	/* The offset is committed, so forget it. If it was past the log's end, it must not cover future records. */
	if (status == 0 && own && claim->offered == claim->sent) {
		claim->acknowledged = claim->acknowledged == claim->sent ? 0 : claim->acknowledged;
		claim->offered = 0;
	}
	if (claim->part == CLAIM_SENT_LAST && status == 0)
		claims_move(claim, claim->state == CLAIM_EXPIRED ? CLAIM_WAITING : CLAIM_ENDED, CLAIM_UNSENT);
	else
		claims_move(claim, claim->state, CLAIM_UNSENT);
	claim->tried = claim->tried && status == 0;
	claim->timed_out = claim->timed_out && claim->state != CLAIM_WAITING;
	if (!own || claim->state != CLAIM_HELD || claim->offered != 0)
		claims_note(table, claim);
}

void hold_take_answer(struct cluster *cluster, int status)
{
	struct claims *table = cluster->readers.holds.table;
	for (size_t i = 0; i < table->sent_count; i++)
		apply_answer(cluster, table->sent[i], status);
	table->sent_count = 0;
	claims_move_request(table, status == 0 ? CLAIMS_IDLE : CLAIMS_FAILED);
	wake(cluster);
}

static void answered(struct service_command *command, void *arg)
{
	stranded_take_result(arg, command->status);
}

/* Whether this term's leader still needs the name and pid of the claim's process. */
static bool lacks_label(const struct cluster *cluster, const struct hold_claim *claim)
{
	return claim->label_term != cluster->term && (claim->tried || is_own(cluster, claim));
}

/* Fills the next request to the leader with the claims that are due. Returns the number of rows. */
static size_t gather(struct cluster *cluster, uint64_t now_ms)
{
	struct claims *table = cluster->readers.holds.table;
	const uint64_t time_ns = cluster->host->time_ns(cluster->host);
	const uint64_t rest_ms = (cluster->readers.holds.pool.total > READERS_PLACES_MAX ? 2ull : 1) *
	                         cluster->election_ms;
	size_t count = 0, labels = 0;
	for (struct hold_claim *claim; count < READERS_PLACES_MAX && (claim = claims_first_due(table)) != NULL;) {
		const bool renews = claim->state == CLAIM_HELD && claim->offered == 0;
		const struct readers_row *row = renews ? NULL : row_of(cluster, claim);
		const enum readers_wish wish = renews ? READERS_WANT : wish_of(claim, row, true);
		if (claim->hold == NULL && (wish == READERS_SET || now_ms >= claim->given_up_ms)) {
			claims_remove(table, claim);
			continue;
		}
		claims_requeue(table, claim, false, now_ms + rest_ms);
		if (wish == READERS_SET || (wish == READERS_WANT && cluster->readers.holds.stranded.needs_table &&
		                            stranded_backlog(cluster, row_of(cluster, claim)) <= 0))
			continue;
		table->sent[table->sent_count++] = claim;
		table->places[count++] = readers_swap(
			(struct readers_place){claim->reader, wish, claim->token, claim->grant, claim->offered});
		claim->sent = claim->offered;
		claim->tried = row != NULL && row->holder == 0;
		if (claim->renewed_ms == 0)
			claim->since_ns = time_ns;
		enum claim_part part = STATE_IN(claim->state, CLAIM_ACTIVE) ? CLAIM_SENT : CLAIM_SENT_LAST;
		/* Add the holder's name, except to a request with many offsets, where it would cost further entries. */
		const bool names = part == CLAIM_SENT && lacks_label(cluster, claim) && labels < LABELS_MAX &&
		                   (wish == READERS_WANT || count <= HOLD_PROMPT_MAX);
		if ((names || claim->timed_out) && count + LEASE_LABEL_ROWS <= READERS_PLACES_MAX) {
			const struct service_holder label = label_of(cluster, claim);
			lease_label_encode(&label, &table->places[count]);
			count += LEASE_LABEL_ROWS;
			labels++;
			part = names ? CLAIM_SENT_LABEL : part;
		}
		claims_move(claim, claim->state, part);
	}
	return count;
}

/* Releases the delayed offsets for a commit, and starts the next pause, which grows with their number. */
static void end_pause(struct cluster *cluster, uint64_t now_ms)
{
	struct claims *table = cluster->readers.holds.table;
	uint64_t count = 0;
	for (struct hold_claim *claim; (claim = table->moved) != NULL; count++) {
		CHAIN_LEAVE(claim, next_moved, place_moved);
		offer(cluster, claim);
	}
	table->pause_end_ms = count <= HOLD_PROMPT_MAX ? 0 : now_ms + MIN(count * HOLD_PAUSE_MS, HOLD_PAUSE_MAX_MS);
}

/* Schedules a review of the claims that wait, or whose lease or timeout may have ended. Sets when to do that again. */
static void note_overdue(struct cluster *cluster, uint64_t now_ms)
{
	struct claims *table = cluster->readers.holds.table;
	table->review_ms = now_ms + cluster_timeouts_ms(cluster, LEASE_AT_MEMBER);
	for (struct hold_claim *claim = table->pool; claim < table->pool + table->pool_count; claim++) {
		if (claim->state == CLAIM_HELD && claim->busy_ms == 0 && now_ms < lapse_at(cluster, claim))
			table->review_ms = MIN(table->review_ms, lapse_at(cluster, claim));
		else if (claim->hold != NULL)
			claims_note(table, claim);
	}
}

bool hold_any(const struct cluster *cluster)
{
	return cluster->readers.holds.pool.total > 0;
}

void hold_look(struct cluster *cluster)
{
	struct claims *table = cluster->readers.holds.table;
	if (table == NULL)
		return;
	const uint64_t now_ms = table->looked_ms = cluster_now(cluster);
	stranded_look(cluster);
	/* Allow a retry of a failed request, unless the member is stopping. */
	if (table->request == CLAIMS_FAILED && !cluster->stopping)
		claims_move_request(table, CLAIMS_IDLE);
	if (now_ms >= table->pause_end_ms)
		end_pause(cluster, now_ms);
	if (now_ms >= table->review_ms)
		note_overdue(cluster, now_ms);
}

void hold_advance(struct cluster *cluster)
{
	struct claims *table = cluster->readers.holds.table;
	if (cluster->readers.holds.pool.total == 0) {
		stranded_drop_table(cluster);
		return;
	}
	if (table->status != member_status(cluster)) {
		table->status = member_status(cluster);
		claims_note_all(table);
	}
	if (table->noted == NULL && (table->request == CLAIMS_SENT || claims_first_due(table) == NULL))
		return;
	const uint64_t now_ms = cluster_now(cluster);
	for (struct hold_claim *claim; (claim = table->noted) != NULL;) {
		table->noted = claim->next_noted;
		claim->noted = false;
		review(cluster, claim, now_ms);
	}
	if (table->request != CLAIMS_IDLE || cluster->stopped || cluster->failure != 0)
		return;
	const bool is_stranded = cluster->readers.holds.stranded.needs_table = stranded_is(cluster);
	const size_t count = is_stranded || may_renew(cluster) ? gather(cluster, now_ms) : 0;
	if (count == 0)
		return;
	table->command = (struct service_command){.kind = SERVICE_PLACES,
	                                          .places = {table->places, count * sizeof table->places[0]},
	                                          .cb = answered,
	                                          .arg = cluster};
	claims_move_request(table, CLAIMS_SENT);
	table->sent_ms = now_ms;
	table->sent_term = cluster->term;
	request_add(cluster, &table->command, LEASE_AT_MEMBER * cluster->election_ms);
}

void hold_finish(struct cluster *cluster)
{
	stranded_drop_table(cluster);
	pool_finish(&cluster->readers.holds.pool);
	free(cluster->readers.holds.table);
}
