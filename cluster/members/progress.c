#include "cluster/state.h"

#include "base/observe/observe.h"
#include "base/pool/ceiling.h"

#include <string.h>
#include <sys/param.h>

/* ---- Disks ---- */

static uint64_t own_disk_ms(const struct cluster *cluster)
{
	const uint64_t waited_ms = writer_waited_ms(cluster);
	return MAX(cluster->writer.took_ms, waited_ms);
}

/* The time within which a majority of the voters completes a write, by their reports; UINT64_MAX without a majority. */
static uint64_t majority_disk_ms(const struct cluster *cluster)
{
	const struct machine_members *members = &cluster->machine.members;
	uint64_t times[SERVICE_MEMBERS_MAX] = {UINT64_MAX};
	size_t count = 0;
	for (size_t i = 0; i < members->count; i++) {
		const uint64_t id = members->members[i].id;
		if (members->members[i].role != SERVICE_VOTER)
			continue;
		const struct peer *peer = peer_known(cluster, id);
		const bool counts = peer_heard(cluster, id) && peer->alive.condition != SERVICE_ON_PROBATION;
		const uint64_t ms = id == cluster->identity.id ? own_disk_ms(cluster)
		                    : counts                   ? peer->alive.disk_ms
		                                               : UINT64_MAX;
		size_t at = count++;
		for (; at > 0 && times[at - 1] > ms; at--)
			times[at] = times[at - 1];
		times[at] = ms;
	}
	return times[count / 2];
}

static bool is_outpaced(const struct cluster *cluster, uint64_t waited_ms)
{
	return waited_ms > (uint64_t)PROGRESS_STALL * cluster->election_ms &&
	       (waited_ms / PROGRESS_SLOWER > majority_disk_ms(cluster) || MUTANT(SLOW_IS_HUNG));
}

/* A time limit of `elections` election timeouts. Slow writes (disk_ms) extend it, up to an append's deadline. */
static uint64_t patience_ms(const struct cluster *cluster, unsigned elections, uint64_t disk_ms)
{
	const uint64_t slow_ms = disk_ms < cluster->deadline_ms / PROGRESS_SLOWER ? PROGRESS_SLOWER * disk_ms
	                                                                          : cluster->deadline_ms;
	return MAX((uint64_t)elections * cluster->election_ms, slow_ms);
}

bool progress_defers_election(const struct cluster *cluster)
{
	const struct machine_members *members = &cluster->machine.members;
	if (!writer_vote_saved(cluster) || (writer_busy(cluster) && writer_waited_ms(cluster) >= CHECK_MS))
		return true;
	for (size_t i = 0; i < members->count; i++) {
		const struct service_member *member = &members->members[i];
		if (member->role != SERVICE_VOTER || !peer_heard(cluster, member->id))
			continue;
		const struct message_alive *alive = &peer_known(cluster, member->id)->alive;
		if (alive->saves_vote && !is_outpaced(cluster, alive->disk_ms))
			return true;
	}
	return false;
}

/* ---- Reads and chores ---- */

void progress_chore_sent(struct cluster *cluster)
{
	cluster->members.progress.chore_ms = cluster_now(cluster);
}

static void age_reads(struct cluster *cluster)
{
	struct progress_reads *reads = &cluster->members.progress.reads;
	if (reads->counts[!reads->young] > 0)
		return;
	reads->young = !reads->young;
	reads->old_ms = cluster_now(cluster);
}

void progress_read_sent(struct cluster *cluster, struct log_read *read)
{
	struct progress_reads *reads = &cluster->members.progress.reads;
	read->tag = reads->young;
	reads->counts[read->tag]++;
	age_reads(cluster);
}

void progress_read_done(struct cluster *cluster, const struct log_read *read)
{
	cluster->members.progress.reads.counts[read->tag]--;
	age_reads(cluster);
}

static bool has_hung_read(const struct cluster *cluster)
{
	const struct progress *progress = &cluster->members.progress;
	const struct progress_reads *reads = &progress->reads;
	const uint64_t now_ms = cluster_now(cluster);
	return (cluster->chores.out && now_ms - progress->chore_ms > PROGRESS_READ_MS) ||
	       (reads->counts[!reads->young] > 0 && now_ms - reads->old_ms > PROGRESS_READ_MS);
}

/* ---- Entries ---- */

/* Resets the entries to catch up to when the leader changes, since the old leader's may be truncated. */
static void follow_leader(struct cluster *cluster)
{
	struct progress *progress = &cluster->members.progress;
	if (progress->term == core_term(cluster->core) && progress->leader == core_leader(cluster->core))
		return;
	progress->term = core_term(cluster->core);
	progress->leader = core_leader(cluster->core);
	progress->target = progress->goal = 0;
}

void progress_heard(struct cluster *cluster, const struct message *message)
{
	struct progress *progress = &cluster->members.progress;
	const bool alive = message->type == MESSAGE_ALIVE;
	if (alive)
		service_tell_members(&cluster->service);
	/* An append with entries caps its commit index at its last entry, so only empty ones show the leader's. */
	if (!alive && message->append.count > 0)
		return;
	follow_leader(cluster);
	if (message->from != progress->leader || message->term != progress->term)
		return;
	progress->target = MAX(progress->target, alive ? message->alive.match : message->append.commit);
	/* A member that has all that its leader has committed misses nothing by what it drops. */
	if (!alive && progress->target <= cluster->applied.entry)
		progress->drops.any = false;
}

/* Whether the series of dropped messages is not over. */
static bool keeps_dropping(const struct cluster *cluster)
{
	const struct progress_drops *drops = &cluster->members.progress.drops;
	return drops->any && drops->entry == log_durable(cluster->log) && !cluster_leads(cluster) &&
	       cluster_now(cluster) - drops->last_ms <= (uint64_t)PROGRESS_STALL * cluster->election_ms;
}

void progress_dropped(struct cluster *cluster, const struct message *message)
{
	struct progress_drops *drops = &cluster->members.progress.drops;
	if ((message->type != MESSAGE_APPEND && message->type != MESSAGE_INSTALL) ||
	    message->term < core_term(cluster->core))
		return;
	if (!keeps_dropping(cluster))
		*drops = (struct progress_drops){
			.first_ms = cluster_now(cluster), .entry = log_durable(cluster->log), .any = true};
	drops->last_ms = cluster_now(cluster);
}

static bool rejects_leader(const struct cluster *cluster)
{
	const struct progress_drops *drops = &cluster->members.progress.drops;
	return keeps_dropping(cluster) &&
	       drops->last_ms - drops->first_ms >= (uint64_t)PROGRESS_STALL * cluster->election_ms;
}

/* Updates caught_up: whether this member applies the entries that the leader has within limit_ms. */
static void measure_lag(struct cluster *cluster, uint64_t now_ms, uint64_t limit_ms)
{
	struct progress *progress = &cluster->members.progress;
	if (progress->goal != 0 && now_ms - progress->goal_ms > limit_ms)
		progress->caught_up = false;
	else if (progress->goal != 0 && cluster->applied.entry >= progress->goal)
		progress->caught_up = true;
	if (cluster->applied.entry >= progress->target || cluster_leads(cluster))
		progress->caught_up = true;
	if (cluster->applied.entry < progress->goal)
		return;
	progress->goal = cluster->applied.entry < progress->target ? progress->target : 0;
	progress->goal_ms = now_ms;
}

void progress_measure(struct cluster *cluster)
{
	struct progress *progress = &cluster->members.progress;
	const uint64_t now_ms = cluster_now(cluster), took_ms = cluster->writer.took_ms;
	const uint64_t waited_ms = writer_waited_ms(cluster), majority_ms = majority_disk_ms(cluster);
	const uint64_t disk_ms = majority_ms == UINT64_MAX || cluster_alone(cluster) ? took_ms
	                                                                             : MAX(took_ms, majority_ms);
	struct log_archive_stat archive;
	follow_leader(cluster);
	if (cluster_leads(cluster))
		progress->target = cluster->machine.entry;
	if (progress->target != 0)
		measure_lag(cluster, now_ms, patience_ms(cluster, PROGRESS_BEHIND, disk_ms));
	/* A member that is far behind fetches archived records before it applies anything, which counts as progress. */
	log_archive_stat(cluster->log, &archive);
	observe_set(OBSERVE_ARCHIVE_PLAIN_BYTES, (int64_t)archive.plain_bytes);
	observe_set(OBSERVE_ARCHIVE_STORED_BYTES, (int64_t)archive.bytes);
	const uint64_t work = cluster->applied.entry + (progress->caught_up ? 0 : archive.bytes);
	if (work != progress->work || cluster->applied.entry >= progress->target)
		progress->moved_ms = now_ms;
	progress->work = work;
	progress->stalled = now_ms - progress->moved_ms > patience_ms(cluster, PROGRESS_STALL, disk_ms);
	progress->hung = writer_busy(cluster) &&
	                 (waited_ms > patience_ms(cluster, PROGRESS_STALL, took_ms) || is_outpaced(cluster, waited_ms));
}

bool progress_keeps_up(const struct cluster *cluster)
{
	const struct progress *progress = &cluster->members.progress;
	return !progress->hung && !progress->stalled && (progress->caught_up || cluster_leads(cluster));
}

/* ---- Conditions ---- */

void progress_ticked(struct cluster *cluster, uint64_t late_ms)
{
	if (late_ms >= cluster->election_ms / 2)
		cluster->members.progress.held_until_ms = cluster_now(cluster) +
		                                          (uint64_t)PROGRESS_STALL * cluster->election_ms;
}

/* Whether this member's loop was held up lately, and it has lost its leader or a member does not hear it. */
static bool is_held_up(const struct cluster *cluster)
{
	const struct machine_members *members = &cluster->machine.members;
	if (cluster_now(cluster) >= cluster->members.progress.held_until_ms)
		return false;
	for (size_t i = 0; i < members->count; i++) {
		const uint64_t id = members->members[i].id;
		if (id != cluster->identity.id && peer_heard(cluster, id) && peer_known(cluster, id)->alive.deaf)
			return true;
	}
	return cluster->leader == 0;
}

/* Whether the leader is going to make the member a voter. */
static bool awaits_promotion(const struct cluster *cluster, const struct service_member *member)
{
	const struct peer *leader = peer_known(cluster, cluster->leader);
	const uint32_t wanted = leader != NULL && leader->alive.voters != 0 ? leader->alive.voters
	                                                                    : cluster->members.voters;
	return member->role == SERVICE_STANDBY && !member->pinned && machine_voters(&cluster->machine.members) < wanted;
}

enum service_condition progress_condition(const struct cluster *cluster)
{
	const struct machine_members *members = &cluster->machine.members;
	const struct peer *leader = peer_known(cluster, cluster->leader);
	const size_t self = member_index(cluster, cluster->identity.id);
	if (!cluster->started || cluster_detached(cluster) || (MUTANT(BEHIND_IS_OK) && cluster->leader != 0))
		return SERVICE_WELL;
	if (cluster->members.progress.hung)
		return SERVICE_DISK_HUNG;
	if (mend_refuses_appends(cluster))
		return SERVICE_DISABLED;
	if (rejects_leader(cluster))
		return SERVICE_REJECTS;
	if (probation_on(cluster))
		return SERVICE_ON_PROBATION;
	if (is_held_up(cluster))
		return progress_keeps_up(cluster) ? SERVICE_HELD_UP : SERVICE_CATCHING_UP;
	if (cluster->leader == 0 || (leader != NULL && leader->alive.deaf))
		return SERVICE_CUT_OFF;
	if (cluster->members.progress.stalled)
		return SERVICE_STALLED;
	if (!progress_keeps_up(cluster) || self == members->count)
		return SERVICE_CATCHING_UP;
	if (has_hung_read(cluster))
		return SERVICE_READ_HUNG;
	if (awaits_promotion(cluster, &members->members[self]))
		return SERVICE_JOINING;
	if (cluster_leads(cluster) ? disk_lacks_room(cluster) : cluster->storage.full)
		return SERVICE_DISK_FULL;
	return mend_damaged(cluster) ? SERVICE_DAMAGED : SERVICE_WELL;
}

enum service_condition progress_condition_of(const struct cluster *cluster, const struct service_member *member,
                                             const struct peer *peer)
{
	const bool reported = peer != NULL && peer->alive_start == peer->order.start && peer->heard_ms != 0;
	if (awaits_promotion(cluster, member) && !(reported && peer->alive.condition == SERVICE_REJECTS))
		return SERVICE_JOINING;
	if (!reported)
		return SERVICE_SILENT;
	if (peer->alive.condition != SERVICE_WELL)
		return service_condition_of(peer->alive.condition);
	return peer->alive.deaf ? SERVICE_CUT_OFF : SERVICE_WELL;
}

/* ---- Reporting and resigning ---- */

static bool is_news(const struct message_alive *told, const struct message_alive *now)
{
	return told->condition != now->condition || told->saves_vote != now->saves_vote || told->deaf != now->deaf ||
	       told->your_start != now->your_start;
}

static bool saves_vote_slowly(const struct cluster *cluster)
{
	return !writer_vote_saved(cluster) && own_disk_ms(cluster) >= CHECK_MS;
}

uint64_t progress_memory_size(const struct cluster *cluster)
{
	return cluster->host->memory_size != NULL ? cluster->host->memory_size() : 0;
}

/* Completes the message for that peer, if there is one, and sends it: always, or only if it has news. */
static void tell_peer(struct cluster *cluster, struct peer *peer, struct message *message, bool always)
{
	if (peer == NULL)
		return;
	message->alive.your_start = peer->order.start;
	message->alive.your_match = core_match(cluster->core, peer->id);
	message->alive.deaf = !presence_has(cluster, peer) && !MUTANT(UNHEARD_IS_OK);
	if (!always && !is_news(&peer->told, &message->alive))
		return;
	message->data = cluster->host->twin == NULL ? NULL : cluster->host->twin(cluster->host, peer->id);
	message->size = message->data == NULL ? 0 : strlen(message->data);
	peer_send_now(cluster, peer->id, peer_address(cluster, peer->id), message);
}

/* Sends this member's status to all peers, or only those with news. It uses the saved term, so it need not wait. */
static void tell_alive(struct cluster *cluster, bool all)
{
	const struct machine_members *members = &cluster->machine.members;
	const bool saves = saves_vote_slowly(cluster);
	struct message message = {.type = MESSAGE_ALIVE,
	                          .term = cluster->writer.saved.term,
	                          .alive = {.match = log_durable(cluster->log),
	                                    .candidate = core_role(cluster->core) == CORE_CANDIDATE,
	                                    .time_ns = cluster->host->time_ns(cluster->host),
	                                    .condition = progress_condition(cluster),
	                                    .disk_ms = saves ? writer_waited_ms(cluster) : own_disk_ms(cluster),
	                                    .saves_vote = saves,
	                                    .voters = cluster->members.voters,
	                                    .probes = true,
	                                    .ids = true,
	                                    .id_window_ms = settings_id_window_ms(cluster->settings),
	                                    .memory_size = progress_memory_size(cluster),
	                                    .memory_limit = ceiling_limit()}};
	if (cluster->writer.saved.cell.generation < cluster->start)
		return;
	for (size_t i = 0; i < members->count; i++)
		tell_peer(cluster, peer_find(cluster, members->members[i].id, true), &message, all);
	/* A member that takes no entries does not learn who has joined since, but it hears them. */
	for (size_t i = 0; message.alive.condition == SERVICE_REJECTS && i < cluster->peers.count; i++) {
		const uint64_t id = cluster->peers.all[i].id;
		if (!machine_members_has(members, id) && peer_heard(cluster, id))
			tell_peer(cluster, peer_find(cluster, id, false), &message, all);
	}
}

void progress_vote_sent(struct cluster *cluster)
{
	if (saves_vote_slowly(cluster) && !cluster_drains(cluster))
		tell_alive(cluster, false);
}

void progress_look(struct cluster *cluster, bool all)
{
	const uint64_t waited_ms = writer_waited_ms(cluster);
	progress_measure(cluster);
	if (cluster_leads(cluster) && is_outpaced(cluster, waited_ms) && members_heir(cluster) != 0 &&
	    !MUTANT(NO_RESIGN)) {
		observe_event(OBSERVE_WARNING, "leader_resigns", OBSERVE_NUMBER("term", cluster->term),
		              OBSERVE_NUMBER("waited_ms", waited_ms));
		cluster_check(cluster, core_resign(cluster->core, cluster_now(cluster)), "fatal Raft error");
	}
	if (cluster->failure == 0 && !cluster_drains(cluster))
		tell_alive(cluster, all);
}
