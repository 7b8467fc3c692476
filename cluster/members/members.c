/* Who is in the cluster. Members change one at a time, and the next change waits until the one before is committed. A
 * new member begins as a standby: it gets the log and does not vote. Once it has caught up the leader makes it a voter, as
 * long as there are fewer than are wanted. */
#include "cluster/state.h"

#include "base/observe/observe.h"
#include "base/pool/ceiling.h"
#include "cluster/machine/configuration.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

/* Of a frame as large as appends make one, with what records leave to settings: a member without room for it can be stuck. */
#define LARGEST_SIZE (CLUSTER_BATCH_SIZE + SERVICE_RECORD_SIZE_MAX)

bool members_leader_lacks_ids(const struct cluster *cluster)
{
	const struct peer *leader = peer_known(cluster, cluster->leader);
	return leader != NULL && leader->alive.match != 0 && !leader->alive.ids;
}

uint32_t members_id_window_ms(const struct cluster *cluster)
{
	const struct peer *leader = peer_known(cluster, cluster->leader);
	if (members_leader_lacks_ids(cluster))
		return 0;
	/* A spare gets no settings, and a new member may not have them yet. */
	if (!force_known(cluster) && leader != NULL && leader->alive.ids)
		return leader->alive.id_window_ms;
	return settings_id_window_ms(cluster->settings);
}

void members_state(const struct cluster *cluster, struct service_state *state)
{
	/* Until it is a member, it may be copying the log from before a recovery. */
	const bool joined = cluster->members.removed ||
	                    machine_members_has(&cluster->machine.members, cluster->identity.id);
	/* A spare gets no entries, so it would miss a raise. */
	const unsigned level = catalog_level(&cluster->logs.served);
	const struct catalog *const served = &cluster->logs.served;
	const struct catalog_row *const receipts = served->receipts != 0 ? catalog_row(served, served->receipts) : NULL;
	*state = (struct service_state){.log_count = catalog_offered_count(served) - catalog_active(served),
	                                .log_room = SERVICE_LOGS_MAX + catalog_active(served) - served->count,
	                                .level = cluster->members.spare && level < SERVICE_LEVEL_MAX ? 0 : level,
	                                .compresses = served->compresses,
	                                .id_window_ms = members_id_window_ms(cluster),
	                                .id_count = receipts != NULL ? service_log_size(&receipts->log) / RECEIPT_SIZE : 0,
	                                .id_max = cluster->appends.ids.table.pool.rule.limit,
	                                .logs_entry = cluster->logs.served.changed,
	                                .start_ns = cluster->start_ns,
	                                .term = cluster->started ? core_term(cluster->core) : cluster->vote.term,
	                                .commit = cluster->commit,
	                                .cluster = joined ? cluster->machine.cluster : 0,
	                                .self = cluster->identity.id,
	                                .leader = cluster->started ? cluster->leader : 0,
	                                .settled = reads_settled(cluster),
	                                .spare = cluster->members.spare,
	                                .probation = probation_on(cluster),
	                                .awaits_repair = mend_wanted(cluster),
	                                .condition = progress_condition(cluster),
	                                .duplicate = twin_address(cluster),
	                                .contested_at = twin_waits_for(cluster),
	                                .full = !room_for_records(cluster, LARGEST_SIZE) ||
	                                        (cluster->role == CORE_LEADER && members_full(cluster)),
	                                .removed = cluster->members.removed,
	                                .settings_known = force_known(cluster),
	                                .settings_entry = settings_entry(cluster->settings),
	                                .failure = cluster->failure,
	                                .clock_ahead_s = cluster->clock.ahead_s};
	if (cluster->members.awaited[0] != '\0' && cluster->machine.members.count == 0)
		state->awaited = cluster->members.awaited;
	if (cluster->members.presence.queue_fault[0] != '\0')
		state->queue_fault = cluster->members.presence.queue_fault;
}

/* A follower is behind what its leader has. Before it has heard how much that is, it may lack as much as it has; and
 * without a leader it does not have all. */
static uint64_t own_lag(const struct cluster *cluster, const struct log_tail *tail, uint64_t match)
{
	if (!cluster->started)
		return tail->entry - match;
	if (cluster_leads(cluster)) /* it has every entry, also while its disk is still writing the last ones */
		return 0;
	const struct peer *leader = peer_known(cluster, cluster->leader);
	if (leader == NULL)
		return tail->entry > match ? tail->entry - match : 1;
	if (leader->alive.match == 0)
		return tail->entry + 1;
	return (leader->alive.match > tail->entry ? leader->alive.match : tail->entry) - match;
}

static void tell_self(const struct cluster *cluster, const struct log_tail *tail, struct service_member *member)
{
	static const enum service_member_state states[] = {[CORE_FOLLOWER] = SERVICE_FOLLOWER,
	                                                   [CORE_CANDIDATE] = SERVICE_CANDIDATE,
	                                                   [CORE_LEADER] = SERVICE_LEADER};
	member->state = cluster->started ? states[core_role(cluster->core)] : SERVICE_FOLLOWER;
	if (cluster->members.spare)
		member->role = SERVICE_SPARE;
	member->match = log_durable(cluster->log);
	member->lag = own_lag(cluster, tail, member->match);
	member->condition = SERVICE_WELL;
	member->level = SERVICE_LEVEL_MAX;
	member->memory_size = progress_memory_size(cluster);
	member->memory_limit = ceiling_limit();
	memcpy(member->version, CLOG_VERSION, sizeof CLOG_VERSION);
}

/* Versions before 0.4.0 send no version, but each has a level of its own. 0.1.0 sends no level either. */
static void tell_version(const struct peer *peer, struct service_member *member)
{
	if (peer == NULL || peer->heard_ms == 0)
		return;
	member->level = peer->level != 0 ? peer->level : 1;
	const struct service_level *const release = service_level(member->level);
	service_version_copy(member->version,
	                     peer->version[0] == '\0' && release != NULL ? release->since : peer->version);
}

/* Of another one: what it tells of itself, and what a leader knows of it. */
static void tell_other(const struct cluster *cluster, const struct log_tail *tail, struct service_member *member)
{
	const struct peer *peer = peer_known(cluster, member->id);
	member->state = SERVICE_UNREACHABLE;
	if (!cluster->started)
		return;
	tell_version(peer, member);
	member->condition = progress_condition_of(cluster, member, peer);
	member->silent_ms = 1 + cluster_now(cluster) -
	                    (peer != NULL && peer->heard_ms != 0 ? peer->heard_ms : cluster->start_ms);
	/* Of one that is away what was last known: it is not up to date because nothing is heard of it. */
	member->match = core_match(cluster->core, member->id);
	if (peer != NULL && peer->alive.match > member->match)
		member->match = peer->alive.match;
	member->lag = member->match < tail->entry ? tail->entry - member->match : 0;
	if (presence_has(cluster, peer))
		member->state = core_leader(cluster->core) == member->id ? SERVICE_LEADER
		                : peer != NULL && peer->alive.candidate  ? SERVICE_CANDIDATE
		                                                         : SERVICE_FOLLOWER;
	/* Of one that is away it is told what was last known, but not that it is up to date. */
	else if (member->lag == 0)
		member->lag = 1;
	if (member->state == SERVICE_LEADER) /* its last report is merely older than its last entry */
		member->lag = 0;
	if (peer != NULL && member->state != SERVICE_UNREACHABLE) {
		member->memory_size = peer->alive.memory_size;
		member->memory_limit = peer->alive.memory_limit;
	}
}

const char *rpc_address_op(struct service *service, uint64_t member)
{
	const struct cluster *cluster = (const struct cluster *)service;
	return cluster->host->rpc_address == NULL ? "" : cluster->host->rpc_address(cluster->host, member);
}

const char *kafka_address_op(struct service *service, uint64_t member)
{
	const struct cluster *cluster = (const struct cluster *)service;
	return cluster->host->kafka_address == NULL ? "" : cluster->host->kafka_address(cluster->host, member);
}

size_t members_op(struct service *service, struct service_member *members, size_t capacity)
{
	const struct cluster *cluster = (const struct cluster *)service;
	const struct machine_members *all = &cluster->machine.members;
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	for (size_t i = 0; i < all->count && i < capacity; i++) {
		members[i] = all->members[i];
		if (members[i].id == cluster->identity.id)
			tell_self(cluster, &tail, &members[i]);
		else
			tell_other(cluster, &tail, &members[i]);
	}
	return all->count;
}

bool members_full(const struct cluster *cluster)
{
	const struct machine_members *members = &cluster->machine.members;
	size_t full = 0, away = 0;
	for (size_t i = 0; i < cluster->peers.count; i++) {
		const struct peer *peer = &cluster->peers.all[i];
		size_t k = member_index(cluster, peer->id);
		if (k == members->count || members->members[k].role != SERVICE_VOTER ||
		    peer->id == cluster->identity.id)
			continue;
		full += peer->full;
		away += !peer->full && (!presence_has(cluster, peer) || peer->alive.condition == SERVICE_DISK_HUNG);
	}
	size_t voters = machine_voters(members);
	return full > 0 && full + away >= voters - voters / 2;
}

/* A member with damage or on probation may refuse to stand, however often it is asked. So it comes last. */
static uint64_t rank_of_heir(const struct cluster *cluster, const struct peer *peer)
{
	const bool doubtful = peer->alive.condition == SERVICE_DAMAGED || peer->alive.condition == SERVICE_ON_PROBATION;
	return core_match(cluster->core, peer->id) + (doubtful ? 0 : cluster->machine.entry + 1);
}

/* It is there, has room on its disk or at least that headroom, could lead, and has most of the log. */
static uint64_t find_heir(const struct cluster *cluster, uint64_t time_ns, uint32_t headroom)
{
	const struct machine_members *members = &cluster->machine.members;
	uint64_t heir = 0, most = 0;
	for (size_t i = 0; i < members->count; i++) {
		const struct service_member *member = &members->members[i];
		const struct peer *peer = peer_known(cluster, member->id);
		if (member->role == SERVICE_VOTER && peer != NULL && (!peer->full || peer->headroom >= headroom) &&
		    peer_heard(cluster, member->id) && peer->alive.condition != SERVICE_DISK_HUNG &&
		    rank_of_heir(cluster, peer) >= most && (time_ns == 0 || !clock_is_off(cluster, peer, time_ns))) {
			heir = member->id;
			most = rank_of_heir(cluster, peer);
		}
	}
	return heir;
}

uint64_t members_heir(const struct cluster *cluster)
{
	return find_heir(cluster, 0, UINT32_MAX);
}

static void hand_over(struct cluster *cluster, uint64_t heir)
{
	/* What keeps it from being done now may not the next time. */
	if (heir != 0)
		core_transfer(cluster->core, cluster_now(cluster), heir);
}

void members_hand_over(struct cluster *cluster)
{
	hand_over(cluster, members_heir(cluster));
}

void members_hand_over_by_clock(struct cluster *cluster, uint64_t time_ns)
{
	hand_over(cluster, find_heir(cluster, time_ns, UINT32_MAX));
}

void members_hand_over_by_headroom(struct cluster *cluster, uint32_t headroom)
{
	hand_over(cluster, find_heir(cluster, 0, headroom));
}

bool cluster_leave(struct cluster *cluster)
{
	const uint64_t now_ms = cluster_now(cluster);
	if (!cluster->started || cluster->failure != 0)
		return false;
	if (cluster->members.leaving_ms == 0) {
		if (!cluster_leads(cluster))
			return false;
		cluster->members.leaving_ms = now_ms;
		members_hand_over(cluster);
		cluster->host->wake_soon(cluster->host);
	}
	if (cluster_leads(cluster))
		return core_transferring(cluster->core);
	return cluster->leader == 0 && now_ms - cluster->members.leaving_ms < (uint64_t)2 * cluster->election_ms;
}

/* ---- Changes, at the leader ---- */

static int propose(struct cluster *cluster, const struct machine_members *members, uint64_t *entry)
{
	unsigned char data[CONFIGURATION_SIZE_MAX];
	struct log_tail tail;
	/* Elections rely on this (ballot.c): the leader has committed an entry of its own term, or has no rival. */
	assert(cluster_ready(cluster));
	if (!core_settled(cluster->core))
		return VERDICT_WAIT;
	/* And on this: a majority of the new voters meets every majority of the old ones. */
	const size_t voters = machine_voters(members), before = machine_voters(&cluster->machine.members);
	assert(voters > 0 && voters <= before + 1 && before <= voters + 1);
	log_tail(cluster->log, &tail);
	size_t size = configuration_encode(members->members, members->count, data);
	int rc = propose_entry(cluster, LOG_CONFIGURATION, data, size);
	if (rc == 0)
		*entry = tail.entry + 1;
	return rc;
}

/* A leader that would vote no more hands over first, and the next one is asked: with the change in its own log alone it
 * could neither be elected nor let others be. */
static int step_aside(struct cluster *cluster)
{
	uint64_t heir = members_heir(cluster);
	int rc = heir == 0 ? 0 : core_transfer(cluster->core, cluster_now(cluster), heir);
	return rc == 0 || rc == -EBUSY ? VERDICT_IGNORE : rc;
}

static int propose_without(struct cluster *cluster, size_t i, uint64_t *entry)
{
	struct machine_members members = cluster->machine.members;
	uint64_t id = members.members[i].id;
	if (members.members[i].role == SERVICE_VOTER && machine_voters(&members) == 1)
		return -EBUSY;
	if (id == cluster->identity.id && !MUTANT(NO_STEP_ASIDE))
		return step_aside(cluster);
	members.count--;
	memmove(&members.members[i], &members.members[i + 1], (members.count - i) * sizeof members.members[0]);
	int rc = propose(cluster, &members, entry);
	if (rc == 0)
		observe_event(OBSERVE_INFO, "member_removing", OBSERVE_NUMBER("member", id));
	return rc;
}

/* A member of that name that cannot be reached makes room for the new one of that name; then that one asks again. */
static int replace(struct cluster *cluster, size_t i, uint64_t *entry)
{
	const struct service_member *old = &cluster->machine.members.members[i];
	if (old->id == cluster->identity.id || peer_heard(cluster, old->id))
		return -EEXIST;
	int rc = propose_without(cluster, i, entry);
	return rc == 0 ? -EAGAIN : rc;
}

int member_join(struct cluster *cluster, const struct message *message, uint64_t *entry)
{
	struct machine_members members = cluster->machine.members;
	struct service_member fresh[SERVICE_MEMBERS_MAX];
	size_t count;
	if (configuration_decode(message->data, message->size, fresh, &count) != 0 || count != 1 ||
	    fresh[0].id != message->from)
		return -EINVAL;
	/* With a second member, no call could stop this cluster. */
	if (service_is_stray(&cluster->service) && message->from != cluster->identity.id)
		return -ESHUTDOWN;
	if (stray_listens(cluster) && message->from != cluster->identity.id)
		return VERDICT_IGNORE;
	/* It was greeted before the level was raised. */
	if (message->level < cluster->machine.logs.level && message->from != cluster->identity.id)
		return -EPROTONOSUPPORT;
	fresh[0].role = SERVICE_STANDBY;
	fresh[0].pinned = false;
	size_t i = member_index(cluster, fresh[0].id);
	if (i < members.count && strcmp(members.members[i].address, fresh[0].address) == 0) {
		*entry = members.entry;
		return 0;
	}
	if (i < members.count) {
		memcpy(members.members[i].address, fresh[0].address, sizeof fresh[0].address);
		return propose(cluster, &members, entry);
	}
	/* It does not know that it was removed, or it asked before that. An empty data folder gives it a new id. A
	 * removal that is not committed may be undone, and the member's vote be needed for that. */
	if (message->request.session != 0 || departed_has(cluster, fresh[0].id))
		return members.entry <= cluster->commit ? -ENOENT : VERDICT_IGNORE;
	for (i = 0; i < members.count; i++)
		if (strcmp(members.members[i].name, fresh[0].name) == 0)
			return replace(cluster, i, entry);
	if (members.count == SERVICE_MEMBERS_MAX)
		return -ENOSPC;
	members.members[members.count++] = fresh[0];
	int rc = propose(cluster, &members, entry);
	if (rc == 0)
		observe_event(OBSERVE_INFO, "member_joining", OBSERVE_NUMBER("member", fresh[0].id),
		              OBSERVE_TEXT("name", fresh[0].name));
	return rc;
}

/* Nothing is appended during a transfer, so it begins only when the member is there and has nearly caught up. */
static int transfer(struct cluster *cluster, const struct service_member *member, uint64_t *entry)
{
	*entry = 0;
	if (member->id == cluster->identity.id)
		return 0;
	if (member->role != SERVICE_VOTER)
		return -EINVAL;
	if (!peer_heard(cluster, member->id))
		return -EHOSTUNREACH;
	if (core_match(cluster->core, member->id) + TRANSFER_LAG_MAX < cluster->commit)
		return VERDICT_WAIT;
	/* It is answered when this one leads no more, or goes on. */
	*entry = UINT64_MAX;
	return core_transfer(cluster->core, cluster_now(cluster), member->id);
}

/* While appends go on, a member that is slower than the majority never has the very last commit: it is enough that it keeps up. */
static bool has_caught_up(const struct cluster *cluster, uint64_t id)
{
	const uint64_t match = core_match(cluster->core, id);
	if (!peer_heard(cluster, id))
		return false;
	return match >= cluster->commit || MUTANT(PROMOTED_BEHIND) ||
	       (match >= cluster->machine.members.entry &&
	        peer_known(cluster, id)->alive.condition == SERVICE_JOINING && !MUTANT(SLOW_NOT_PROMOTED));
}

static int set_role(struct cluster *cluster, size_t i, enum service_role role, bool pinned, uint64_t *entry)
{
	struct machine_members members = cluster->machine.members;
	struct service_member *member = &members.members[i];
	if (member->role == role) {
		*entry = members.entry;
		return 0;
	}
	if (member->role == SERVICE_VOTER && machine_voters(&members) == 1)
		return -EBUSY;
	if (member->id == cluster->identity.id && !MUTANT(NO_STEP_ASIDE))
		return step_aside(cluster);
	if (role == SERVICE_VOTER && machine_voters(&members) == SERVICE_VOTERS_MAX)
		return -ENOSPC;
	/* A spare has no log: it becomes a standby first, and then a voter once it has caught up. */
	if (role == SERVICE_VOTER && member->role == SERVICE_SPARE) {
		role = SERVICE_STANDBY;
		pinned = false;
	}
	/* One that does not even know that it is a member could not vote, and nobody be elected without it: it is asked for
	 * again, until it has caught up. */
	if (role == SERVICE_VOTER && !has_caught_up(cluster, member->id))
		return VERDICT_IGNORE;
	member->role = role;
	member->pinned = pinned && role != SERVICE_VOTER;
	return propose(cluster, &members, entry);
}

int member_change(struct cluster *cluster, uint64_t id, enum message_change change, uint64_t *entry)
{
	static const enum service_role roles[] = {
		[CHANGE_VOTER] = SERVICE_VOTER, [CHANGE_STANDBY] = SERVICE_STANDBY, [CHANGE_SPARE] = SERVICE_SPARE};
	size_t i = member_index(cluster, id);
	if (i == cluster->machine.members.count) {
		/* Gone already is as good as removed now. */
		*entry = cluster->machine.members.entry;
		return change == CHANGE_REMOVE ? 0 : -ENOENT;
	}
	switch (change) {
	case CHANGE_TRANSFER:
		return transfer(cluster, &cluster->machine.members.members[i], entry);
	case CHANGE_REMOVE:
		return propose_without(cluster, i, entry);
	case CHANGE_VOTER:
	case CHANGE_STANDBY:
	case CHANGE_SPARE:
		return set_role(cluster, i, roles[change], true, entry);
	}
	return -EINVAL;
}

/* A standby that has caught up becomes a voter, while voters are wanted. */
void members_look(struct cluster *cluster)
{
	const struct machine_members *members = &cluster->machine.members;
	uint64_t entry;
	if (!cluster_ready(cluster) || !core_settled(cluster->core) ||
	    machine_voters(members) >= cluster->members.voters)
		return;
	for (size_t i = 0; i < members->count; i++) {
		const struct service_member *member = &members->members[i];
		if (member->role != SERVICE_STANDBY || member->pinned || !has_caught_up(cluster, member->id))
			continue;
		int rc = set_role(cluster, i, SERVICE_VOTER, false, &entry);
		if (rc == 0)
			observe_event(OBSERVE_INFO, "member_promoted", OBSERVE_NUMBER("member", member->id));
		return;
	}
}

void member_point(struct cluster *cluster, const struct message *message)
{
	size_t i = member_index(cluster, cluster->leader);
	unsigned char data[CONFIGURATION_SIZE_MAX];
	if (i == cluster->machine.members.count || cluster->leader == message->from)
		return;
	const struct message answer = {.type = MESSAGE_LEADER,
	                               .term = core_term(cluster->core),
	                               .data = data,
	                               .size = configuration_encode(&cluster->machine.members.members[i], 1, data)};
	peer_send(cluster, message->from, &answer);
}

void members_tell_spares(struct cluster *cluster)
{
	const struct machine_members *members = &cluster->machine.members;
	unsigned char data[CONFIGURATION_SIZE_MAX];
	if (!cluster_ready(cluster) || members->entry > cluster->commit)
		return;
	for (size_t i = 0; i < members->count; i++) {
		if (members->members[i].role != SERVICE_SPARE)
			continue;
		const struct message message = {.type = MESSAGE_LEADER,
		                                .term = core_term(cluster->core),
		                                .configuration = members->entry,
		                                .data = data,
		                                .size = configuration_encode(members->members, members->count, data)};
		peer_send(cluster, members->members[i].id, &message);
	}
}

/* Those that a committed configuration has left out are told: nobody talks to them any more. */
void members_settled(struct cluster *cluster)
{
	const struct machine_members *before = &cluster->machine.before;
	for (size_t i = 0; i < before->count; i++) {
		const struct message message = {.type = MESSAGE_REMOVED,
		                                .term = core_term(cluster->core),
		                                .configuration = cluster->machine.members.entry};
		if (member_index(cluster, before->members[i].id) == cluster->machine.members.count)
			peer_send(cluster, before->members[i].id, &message);
	}
}
