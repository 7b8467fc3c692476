/* The state of the member as a whole: its time, its role, its vote and its failure. */
#include "cluster/state.h"

struct service *cluster_service(struct cluster *cluster)
{
	return &cluster->service;
}

const char *cluster_name(const struct cluster *cluster)
{
	return cluster->identity.name;
}

const char *cluster_address(const struct cluster *cluster)
{
	const size_t i = member_index(cluster, cluster->identity.id);
	if (cluster->members.address[0] != '\0' || i == cluster->machine.members.count)
		return cluster->members.address;
	return cluster->machine.members.members[i].address;
}

uint64_t cluster_now(const struct cluster *cluster)
{
	return cluster->host->now_ms(cluster->host);
}

size_t member_index(const struct cluster *cluster, uint64_t id)
{
	const struct machine_members *members = &cluster->machine.members;
	size_t i = 0;
	while (i < members->count && members->members[i].id != id)
		i++;
	return i;
}

bool cluster_log_busy(const struct cluster *cluster)
{
	return writer_busy(cluster) || cluster->chores.out;
}

bool cluster_leads(const struct cluster *cluster)
{
	return core_role(cluster->core) == CORE_LEADER;
}

bool cluster_ready(const struct cluster *cluster)
{
	return cluster_leads(cluster) && cluster->role == CORE_LEADER && cluster->applied.entry >= cluster->ready_entry;
}

bool cluster_alone(const struct cluster *cluster)
{
	const struct machine_members *members = &cluster->machine.members;
	return members->count == 1 && members->members[0].id == cluster->identity.id && !cluster_lacks_members(cluster);
}

bool cluster_votes_alone(const struct cluster *cluster)
{
	return machine_is_only_voter(&cluster->machine.members, cluster->identity.id) &&
	       !cluster_lacks_members(cluster);
}

bool cluster_lacks_members(const struct cluster *cluster)
{
	return cluster->vote.others_vote && machine_is_only_voter(&cluster->machine.members, cluster->identity.id) &&
	       !MUTANT(ONLY_VOTER_BY_GUESS);
}

void cluster_note_voters(struct cluster *cluster)
{
	const struct machine_members *members = &cluster->machine.members;
	if (!cluster->vote.others_vote && members->count > 0 && members->entry <= log_durable(cluster->log))
		cluster->vote.others_vote = !machine_is_only_voter(members, cluster->identity.id);
}

bool cluster_detached(const struct cluster *cluster)
{
	return cluster->members.spare || cluster->members.removed;
}

bool cluster_drains(const struct cluster *cluster)
{
	return cluster->stopping && request_idle(cluster) && cluster->hooks->is_idle(cluster);
}

/* ---- The vote ---- */

int cluster_save_vote(struct cluster *cluster, struct clog_error *err)
{
	const int rc = vote_save(&cluster->vote, cluster->host->disk, cluster->data, err);
	cluster->writer.saved = cluster->vote;
	return rc;
}

void cluster_set_probation(struct cluster *cluster, bool on, uint64_t generation)
{
	cluster->vote.probation = on;
	if (generation > cluster->vote.cell.generation)
		cluster->vote.cell.generation = generation;
}

void cluster_set_listening(struct cluster *cluster, bool on)
{
	cluster->vote.listens = on;
}

void cluster_set_start(struct cluster *cluster, uint64_t start)
{
	cluster->start = start;
	/* Request numbers differ between runs, so a late answer to an earlier run matches no request of this one. */
	cluster->requests.number = start << 32;
}

/* ---- Failing ---- */

void cluster_fail(struct cluster *cluster, int status, const char *sentence)
{
	if (cluster->failure != 0)
		return;
	cluster->failure = status;
	/* Tell the host first, so that the callbacks of the failed requests already see the member as failed. */
	cluster->host->fail(cluster->host, status, sentence);
	cluster->hooks->failed(cluster);
}

int cluster_check(struct cluster *cluster, int status, const char *sentence)
{
	struct clog_error err;
	if (status != 0)
		cluster_fail(cluster, status, log_failure(cluster->log, &err) != 0 ? err.text : sentence);
	return status;
}
