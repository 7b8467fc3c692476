/* The processes at this member that hold a reader, or wait for one. */
#include "cluster/state.h"

#include <errno.h>
#include <stdlib.h>

/* A hold, which outlives its release until the leader has heard of that. */
struct hold_claim {
	struct hold_claim *next;
	struct service_hold *hold; /* NULL once it is released */
	uint32_t reader;
	uint64_t token, grant;
	uint64_t acknowledged; /* under that grant */
	uint64_t sent;         /* what it was in the last request */
	uint64_t renewed_ms; /* when the last request was sent after which it held the reader; 0: it does not hold it */
	uint64_t asked_ms;   /* and the last one that it was in */
	uint64_t given_up_ms; /* of a released one: when its lease has run out anyway; 0: the leader knows */
	bool stay;
	bool out, last; /* it is in the request; as released */
};

static struct cluster *of(struct service *service)
{
	return (struct cluster *)service;
}

static void wake(struct cluster *cluster)
{
	if (!cluster->logs.holds.due && !cluster->logs.holds.out && !cluster->stopped)
		cluster->host->wake_soon(cluster->host);
	cluster->logs.holds.due = true;
}

static void append(struct holds *holds, struct hold_claim *claim)
{
	claim->next = NULL;
	*(holds->first == NULL ? &holds->first : &holds->last->next) = claim;
	holds->last = claim;
	holds->count++;
}

static struct hold_claim *take(struct holds *holds)
{
	struct hold_claim *claim = holds->first;
	holds->first = claim->next;
	holds->count--;
	return claim;
}

/* ---- The service ---- */

static int status_of(const struct cluster *cluster, uint32_t reader)
{
	const struct readers *readers = &cluster->logs.served.readers;
	if (!cluster->started || cluster->stopping || cluster->failure != 0 || cluster->members.removed)
		return -ESHUTDOWN;
	if (cluster->members.spare)
		return -EHOSTUNREACH;
	if (readers_row(readers, reader) != NULL)
		return 0;
	return (reader <= readers->last_id || (cluster_alone(cluster) && cluster_ready(cluster))) &&
	                       !cluster->logs.served.lost
	               ? -EIDRM
	               : -EHOSTUNREACH;
}

int hold_op(struct service *service, struct service_hold *hold)
{
	struct cluster *cluster = of(service);
	const int rc = cluster->logs.holds.count >= SERVICE_HOLDS_MAX ? -EAGAIN : status_of(cluster, hold->reader);
	struct hold_claim *claim = rc == 0 ? malloc(sizeof *claim) : NULL;
	if (claim == NULL)
		return rc == 0 ? -ENOMEM : rc;
	*claim = (struct hold_claim){.hold = hold, .reader = hold->reader, .token = hold->token};
	hold->state = claim;
	append(&cluster->logs.holds, claim);
	wake(cluster);
	return 0;
}

void hold_acknowledge_op(struct service *service, struct service_hold *hold, uint64_t offset)
{
	struct hold_claim *claim = hold->state;
	if (offset <= claim->acknowledged)
		return;
	claim->acknowledged = offset;
	wake(of(service));
}

void hold_release_op(struct service *service, struct service_hold *hold, bool stay)
{
	struct cluster *cluster = of(service);
	struct hold_claim *claim = hold->state;
	claim->hold = hold->state = NULL;
	claim->stay = stay;
	claim->given_up_ms = cluster_now(cluster) + cluster->deadline_ms;
	wake(cluster);
}

/* ---- Telling ---- */

static void tell(struct cluster *cluster, struct hold_claim *claim, uint64_t now_ms)
{
	const struct readers_row *row = readers_row(&cluster->logs.served.readers, claim->reader);
	struct service_hold *hold = claim->hold;
	if (hold == NULL || hold->status != 0)
		return;
	const struct service_hold before = *hold;
	hold->status = status_of(cluster, claim->reader);
	hold->held = hold->status == 0 && row != NULL && row->holder == claim->token && row->grant != 0 &&
	             claim->renewed_ms != 0 &&
	             (now_ms < claim->renewed_ms + (uint64_t)LEASE_AT_MEMBER * cluster->election_ms ||
	              MUTANT(LEASE_KEPT));
	if (hold->held && row->grant != claim->grant) {
		hold->grant = claim->grant = row->grant;
		claim->acknowledged = 0;
	}
	if (row != NULL && row->grant == claim->grant && claim->grant != 0)
		hold->offset = row->reader.offset;
	if (hold->status != 0 || hold->held != before.held || hold->grant != before.grant ||
	    hold->offset != before.offset)
		hold->cb(hold, hold->arg);
}

/* ---- Asking ---- */

static void answered(struct service_command *command, void *arg)
{
	struct cluster *cluster = arg;
	struct holds *holds = &cluster->logs.holds;
	/* Without room for an entry the leader still renews leases. */
	const bool heard = command->status == 0 || command->status == -ENOSPC;
	for (struct hold_claim *claim = holds->first; claim != NULL; claim = claim->next) {
		const struct readers_row *row = readers_row(&cluster->logs.served.readers, claim->reader);
		const bool own = row != NULL && row->holder == claim->token;
		if (claim->out && heard)
			claim->renewed_ms = own ? holds->sent_ms : 0;
		/* It is done with: what lay past the log's end must not count for records to come. */
		if (claim->out && command->status == 0 && own && claim->acknowledged == claim->sent)
			claim->acknowledged = 0;
		if (claim->last && command->status == 0)
			claim->given_up_ms = 0;
		claim->out = claim->last = false;
	}
	holds->out = holds->due = false;
	holds->paused = command->status != 0;
	wake(cluster);
}

/* What a claim has to ask for now; READERS_SET: nothing. */
static enum readers_wish wish_of(const struct cluster *cluster, const struct hold_claim *claim, uint64_t now_ms)
{
	const struct readers_row *row = readers_row(&cluster->logs.served.readers, claim->reader);
	if (row == NULL || claim->hold == NULL)
		return row == NULL ? READERS_SET : claim->stay ? READERS_KEEP : READERS_DROP;
	const bool own = row->holder == claim->token;
	if (own && row->grant == claim->grant && claim->acknowledged > row->reader.offset)
		return READERS_KEEP;
	const bool due = claim->asked_ms == 0 || now_ms >= claim->asked_ms + cluster->election_ms;
	return claim->hold->status == 0 && (due || row->holder == 0 || (own && row->grant == 0)) ? READERS_WANT
	                                                                                         : READERS_SET;
}

/* Goes round the claims, so that those that find no room in this request are first in the next. */
static size_t gather(struct cluster *cluster, uint64_t now_ms)
{
	struct holds *holds = &cluster->logs.holds;
	size_t count = 0;
	for (uint32_t left = holds->count; left > 0 && count < READERS_PLACES_MAX; left--) {
		struct hold_claim *claim = take(holds);
		const enum readers_wish wish = wish_of(cluster, claim, now_ms);
		if (claim->hold == NULL && (wish == READERS_SET || now_ms >= claim->given_up_ms)) {
			free(claim);
			continue;
		}
		append(holds, claim);
		if (wish == READERS_SET)
			continue;
		holds->places[count++] = readers_swap(
			(struct readers_place){claim->reader, wish, claim->token, claim->grant, claim->acknowledged});
		claim->sent = claim->acknowledged;
		claim->asked_ms = now_ms;
		claim->out = true;
		claim->last = claim->hold == NULL;
	}
	return count;
}

void hold_look(struct cluster *cluster)
{
	/* A member that stops does not try again. */
	cluster->logs.holds.paused = cluster->logs.holds.paused && cluster->stopping;
	cluster->logs.holds.news = true;
}

void hold_advance(struct cluster *cluster)
{
	struct holds *holds = &cluster->logs.holds;
	if (holds->first == NULL || (!holds->news && (!holds->due || holds->out)))
		return;
	const uint64_t now_ms = cluster_now(cluster);
	holds->news = false;
	for (struct hold_claim *claim = holds->first; claim != NULL; claim = claim->next)
		tell(cluster, claim, now_ms);
	holds->due = false;
	/* A member that gets no records lets its leases lapse, so that a process elsewhere can take over. */
	if (holds->out || holds->paused || cluster->stopped || cluster->failure != 0 ||
	    (!progress_keeps_up(cluster) && !MUTANT(STALLED_RENEWS)))
		return;
	const size_t count = gather(cluster, now_ms);
	if (count == 0)
		return;
	holds->command = (struct service_command){.kind = SERVICE_PLACES,
	                                          .setting = holds->places,
	                                          .setting_size = count * sizeof holds->places[0],
	                                          .cb = answered,
	                                          .arg = cluster};
	holds->out = true;
	holds->sent_ms = now_ms;
	request_add(cluster, &holds->command, LEASE_AT_MEMBER * cluster->election_ms);
}

void hold_finish(struct cluster *cluster)
{
	while (cluster->logs.holds.first != NULL)
		free(take(&cluster->logs.holds));
}
