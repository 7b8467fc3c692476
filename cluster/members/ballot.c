/* Collects the votes for this member. Votes involving probation count only if all voters agree (probation.h). */
#include "cluster/state.h"

/* The index of a member's vote in the ballot, or ballot->count if it has not voted. */
static size_t place_of(const struct ballot *ballot, uint64_t member)
{
	size_t i = 0;
	while (i < ballot->count && ballot->votes[i].from != member)
		i++;
	return i;
}

static bool all_have_voted(const struct cluster *cluster, const struct machine_members *members)
{
	for (size_t i = 0; i < members->count; i++) {
		const struct service_member *member = &members->members[i];
		if (member->role == SERVICE_VOTER && member->id != cluster->identity.id &&
		    place_of(&cluster->members.ballot, member->id) == cluster->members.ballot.count)
			return false;
	}
	return true;
}

/* Whether all voters have voted for this member, also those of the previous configuration if it may return. */
static bool is_complete(const struct cluster *cluster)
{
	const struct machine *machine = &cluster->machine;
	bool committed = machine->members.entry <= cluster->commit;
	return all_have_voted(cluster, &machine->members) && (committed || all_have_voted(cluster, &machine->before));
}

static void give(struct cluster *cluster, const struct message *vote)
{
	int rc = core_receive(cluster->core, cluster_now(cluster), vote, NULL, 0, NULL);
	cluster_check(cluster, rc, "cannot process a vote from another member");
}

void ballot_take(struct cluster *cluster, const struct message *vote)
{
	struct ballot *ballot = &cluster->members.ballot;
	if (!vote->vote_result.granted || core_role(cluster->core) != CORE_CANDIDATE) {
		give(cluster, vote);
		return;
	}
	if (ballot->term != vote->term || ballot->pre != vote->vote_result.pre) {
		ballot->term = vote->term;
		ballot->pre = vote->vote_result.pre;
		ballot->complete = false;
		ballot->count = 0;
	}
	/* A member may grant several pre-votes in one term; a later one replaces the earlier. */
	size_t i = place_of(ballot, vote->from);
	if (i == SERVICE_MEMBERS_MAX)
		return;
	bool hold = (vote->vote_result.conditional || probation_on(cluster)) && !MUTANT(CONDITION_IGNORED);
	ballot->held[i] = hold;
	ballot->votes[i] = *vote;
	ballot->count += i == ballot->count;
	ballot->complete = is_complete(cluster);
	if (!hold)
		give(cluster, vote);
	for (i = 0; ballot->complete && i < ballot->count; i++)
		if (ballot->held[i])
			give(cluster, &ballot->votes[i]);
}

uint64_t ballot_start(const struct cluster *cluster, uint64_t member)
{
	const struct ballot *ballot = &cluster->members.ballot;
	if (!ballot->complete || ballot->pre || ballot->term != core_term(cluster->core) || !cluster_leads(cluster))
		return 0;
	size_t i = place_of(ballot, member);
	return i == ballot->count ? 0 : ballot->votes[i].start;
}
