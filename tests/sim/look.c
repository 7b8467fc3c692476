#include "tests/sim/look.h"

#include <errno.h>

#include "cluster/machine/control.h"
#include "cluster/state.h"
#include "log/state.h"
#include "log/writing/job.h"
#include "tests/sim/queue/waiting.h"

struct log *look_log(const struct cluster *cluster)
{
	return cluster->log;
}

bool look_leads(const struct cluster *cluster)
{
	return cluster->started && core_role(cluster->core) == CORE_LEADER;
}

bool look_alone(const struct cluster *cluster)
{
	return cluster_alone(cluster);
}

bool look_replays(const struct cluster *cluster)
{
	return !reads_settled(cluster);
}

bool look_stands(const struct cluster *cluster)
{
	return cluster->started && core_role(cluster->core) == CORE_CANDIDATE;
}

bool look_probation(const struct cluster *cluster)
{
	return cluster->vote.probation;
}

bool look_log_noted(const struct cluster *cluster)
{
	return cluster->writer.saved.has_log;
}

bool look_removed(const struct cluster *cluster)
{
	return cluster->members.removed;
}

bool look_probation_saved(const struct cluster *cluster)
{
	return cluster->vote.probation || cluster->writer.saved.probation || cluster->writer.saving.probation;
}

uint64_t look_term(const struct cluster *cluster)
{
	return cluster->started ? core_term(cluster->core) : cluster->vote.term;
}

uint64_t look_leader(const struct cluster *cluster)
{
	return cluster->leader;
}

uint64_t look_open(const struct cluster *cluster, uint64_t member)
{
	for (size_t i = 0; i < EARLY_VOTERS - 1; i++)
		if (cluster->early.followers[i].id == member)
			return cluster->early.followers[i].entry;
	return 0;
}

uint64_t look_commit(const struct cluster *cluster)
{
	return cluster->commit;
}

uint64_t look_applied(const struct cluster *cluster)
{
	return cluster->applied.entry;
}

const struct machine *look_machine(const struct cluster *cluster)
{
	return &cluster->machine;
}

size_t look_voters(const struct cluster *cluster)
{
	return machine_voters(&cluster->machine.members);
}

uint64_t look_raft_members(const struct cluster *cluster)
{
	return core_members_entry(cluster->core);
}

bool look_installs(const struct cluster *cluster)
{
	return core_installing(cluster->core);
}

uint64_t look_first_damage(const struct cluster *cluster)
{
	const struct log_damage *damage;
	return log_damage(cluster->log, &damage) > 0 ? damage->first_entry : log_durable(cluster->log);
}

uint64_t look_last_damage(const struct cluster *cluster)
{
	const struct log_damage *damage;
	uint64_t last = 0;
	for (size_t count = log_damage(cluster->log, &damage); count > 0; count--, damage++)
		last = damage->last_entry > last ? damage->last_entry : last;
	return last;
}

bool look_lost(const struct cluster *cluster, uint64_t entry)
{
	const struct log_damage *damage;
	size_t count = log_damage(cluster->log, &damage);
	for (size_t i = 0; i < count; i++)
		if (entry >= damage[i].first_entry && entry <= damage[i].last_entry)
			return true;
	return false;
}

bool look_damaged(const struct cluster *cluster)
{
	uint64_t count, suspect;
	bool broken;
	look_damage(cluster, &count, &broken, &suspect);
	return broken || suspect != 0 || count > 0;
}

void look_damage(const struct cluster *cluster, uint64_t *count, bool *broken, uint64_t *suspect)
{
	const struct log_damage *damage;
	*count = log_damage(cluster->log, &damage);
	*broken = cluster->machine_broken;
	*suspect = cluster->peers.mend.suspect;
}

void look_queue(const struct cluster *cluster, uint64_t *count, uint64_t *size)
{
	*count = cluster->appends.backlog.count.total;
	*size = cluster->appends.backlog.size.total;
}

uint64_t look_session(const struct cluster *cluster)
{
	return cluster->appends.session.id;
}

enum machine_answer look_dedup(const struct cluster *cluster, const struct service_session *session, uint64_t sequence,
                               uint32_t count, struct machine_result *result)
{
	const struct dedup *dedup = &cluster->appends.dedup;
	return dedup_find(dedup, dedup_lookup(dedup, &cluster->machine, session->id, session->key), sequence, count, 0,
	                  result);
}

bool look_dedup_is_full(const struct cluster *cluster)
{
	return cluster->appends.dedup.size + 2 * sizeof(struct machine_session) > DEDUP_SIZE_MAX;
}

uint64_t look_clock_steady_ms(const struct cluster *cluster)
{
	return cluster->clock.steady_ms;
}

int64_t look_clock_skew_ms(const struct cluster *cluster)
{
	return cluster->clock.skew_ms;
}

void look_tell_failed_read(struct cluster *cluster, const struct log_read *read)
{
	disk_read_failed(cluster, read, read->status);
}

void look_drop_unpacked(const struct cluster *cluster)
{
	unpacked_finish(&cluster->log->archive.unpacked);
}

bool look_logs_lost(const struct cluster *cluster)
{
	return cluster->logs.served.lost;
}

struct service_log look_served(const struct cluster *cluster, uint32_t id)
{
	const struct catalog_row *row = catalog_row(&cluster->logs.served, id);
	return row != NULL ? row->log : (struct service_log){0};
}

struct service_log look_proposed(const struct cluster *cluster, uint32_t id)
{
	const struct catalog_row *row = catalog_row(&cluster->machine.logs, id);
	return row != NULL ? row->log : (struct service_log){0};
}

unsigned look_level(const struct cluster *cluster)
{
	return catalog_level(&cluster->logs.served);
}

bool look_lacks_room(const struct cluster *cluster)
{
	return disk_lacks_room(cluster);
}

bool look_followers_full(const struct cluster *cluster)
{
	return members_full(cluster);
}

bool look_doubts_room(const struct cluster *cluster)
{
	return cluster->log->no_space;
}

bool look_filling(const struct cluster *cluster)
{
	return room_is_filling(cluster);
}

bool look_knows_damage(const struct cluster *cluster)
{
	struct log_archive_stat archive;
	struct log_span span;
	log_archive_stat(cluster->log, &archive);
	for (uint32_t id = 0; log_archive_first(cluster->log, id, &span); id = span.log + 1)
		if (log_archive_lacks(cluster->log, &span))
			return true;
	return archive.unreadable > 0 || look_damaged(cluster) || look_lacks_entries(cluster) ||
	       log_base_lost(cluster->log);
}

bool look_lacks_entries(const struct cluster *cluster)
{
	return cluster->machine_broken || cluster->machine.logs.lost || cluster->logs.served.lost;
}

bool look_rosters_unread(const struct cluster *cluster)
{
	return cluster->logs.rosters.damaged;
}

bool look_pass_pending(const struct cluster *cluster, uint32_t id)
{
	const struct catalog_row *row = catalog_row(&cluster->logs.served, id);
	return row != NULL && ((row->plan.term == cluster->term && row->plan.due) || pass_has(cluster, id));
}

bool look_pass_forced(const struct cluster *cluster, uint32_t id)
{
	const struct catalog_row *row = catalog_row(&cluster->logs.served, id);
	return row != NULL && row->plan.term == cluster->term && row->plan.forced != 0;
}

/* A wake need not make an entry, and its caller may never get an answer. So the linker shows it here. */
typeof(waiting_wake) __real_waiting_wake, __wrap_waiting_wake;

int __wrap_waiting_wake(struct cluster *cluster, const struct control *control, const struct readers_row *row,
                        uint64_t *value)
{
	waiting_note_wake((struct node *)cluster->host, row->reader.id, control->offset);
	return __real_waiting_wake(cluster, control, row, value);
}

bool look_refills(const struct cluster *cluster)
{
	return cluster->storage.refill.pack != NULL &&
	       cluster->storage.refill.pack == cluster->storage.reclaim.job->data;
}

bool look_merges(const struct cluster *cluster)
{
	return cluster->storage.reclaim.merging;
}

uint64_t look_fetches(const struct cluster *cluster)
{
	return cluster->storage.refill.install.type != 0 ? cluster->storage.refill.asked.records : 0;
}

bool look_was_refused(const struct cluster *cluster)
{
	return cluster->storage.refill.refused.records > 0;
}

bool look_reclaim_ready(const struct cluster *cluster)
{
	const struct reclaim *reclaim = &cluster->storage.reclaim;
	const uint64_t now_ms = cluster_now(cluster);
	return reclaim->due_ms != 0 && now_ms > reclaim->due_ms && now_ms >= reclaim->pause_ms && !reclaim->own.out &&
	       !core_installing(cluster->core) && !disk_lacks_room(cluster);
}

bool look_sealed(const struct cluster *cluster)
{
	struct log_scrub_place place;
	return cluster->log->unsealed_count == 0 && !cluster->chores.out && !core_installing(cluster->core) &&
	       !log_scrub_urgent(cluster->log, &place);
}

uint64_t look_scrubbed(const struct cluster *cluster)
{
	const struct log_scrub_place *place = &cluster->scrub.pass.place;
	return (uint64_t)place->stage << 56 | place->number;
}

bool look_holder(const struct cluster *cluster, uint32_t reader, uint64_t *token, uint32_t *pid)
{
	struct service_holder holder;
	const struct readers_row *applied = readers_row(&cluster->logs.served.readers, reader);
	if (!lease_holder(cluster, reader, &holder) || holder.member == 0 || applied->holder == READERS_GROUP)
		return false;
	/* A stranded member has not applied the grant of its own process. */
	const bool is_own = hold_describe(cluster, reader, &(struct service_holder){0});
	*token = (is_own ? stranded_row(cluster, reader) : applied)->holder;
	*pid = holder.worker.pid;
	return true;
}

void look_fail(struct cluster *cluster)
{
	cluster_fail(cluster, -EIO, "killed");
}

bool look_takes_leased(const struct cluster *cluster)
{
	const uint64_t lease_ms = (uint64_t)LEASE_AT_MEMBER * cluster->election_ms;
	return cluster_now(cluster) < cluster->queues.takes.session.renewed_ms + lease_ms;
}
