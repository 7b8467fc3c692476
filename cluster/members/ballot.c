/* Collects the votes for this member. Votes involving probation count only if all voters agree (probation.h). */
#include "cluster/state.h"

#include <assert.h>

/* The index of a member's vote in the ballot, or ballot->count if it has not voted. */
static size_t place_of(const struct ballot *ballot, uint64_t member)
{
	size_t i = 0;
	while (i < ballot->count && ballot->votes[i].from != member)
		i++;
	return i;
}

/* Whether all others in this role have answered. A voter's answer must be its vote. */
static bool all_have_voted(const struct cluster *cluster, const struct machine_members *members, enum service_role role)
{
	const struct ballot *ballot = &cluster->members.ballot;
	for (size_t i = 0; i < members->count; i++) {
		const struct service_member *member = &members->members[i];
		const size_t place = place_of(ballot, member->id);
		if (member->role == role && member->id != cluster->identity.id &&
		    (place == ballot->count || (role == SERVICE_VOTER && !ballot->votes[place].vote_result.granted)))
			return false;
	}
	return true;
}

/* Whether a standby may be a voter by an entry that is committed, and that no voter has any longer (guesses.h, 14). */
static bool needs_standbys(const struct cluster *cluster, bool pre)
{
	return !pre && machine_voters(&cluster->machine.members) == 2 && !MUTANT(STANDBY_NOT_ASKED);
}

/* Whether the previous configuration may return, so that its voters are needed too. */
static bool needs_earlier_voters(const struct cluster *cluster)
{
	return cluster->machine.members.entry > cluster->commit;
}

void ballot_ask_others(struct cluster *cluster, const struct message *request)
{
	const struct machine *machine = &cluster->machine;
	for (size_t i = 0; i < machine->members.count; i++) {
		const struct service_member *member = &machine->members.members[i];
		if (member->role != SERVICE_VOTER &&
		    ((member->role == SERVICE_STANDBY && needs_standbys(cluster, request->vote.pre)) ||
		     (needs_earlier_voters(cluster) && machine_is_voter(&machine->before, member->id))))
			peer_send(cluster, member->id, request);
	}
}

void ballot_complete_message(const struct cluster *cluster, uint64_t to, struct message *message)
{
	const struct machine *machine = &cluster->machine;
	if (message->type == MESSAGE_VOTE) {
		const bool promoted = needs_earlier_voters(cluster) && !cluster->machine_broken &&
		                      machine_is_voter(&machine->members, to) &&
		                      !machine_is_voter(&machine->before, to);
		message->vote.conditional = true;
		message->vote.promoted_after = promoted ? machine->before.entry : 0;
	} else if (message->type == MESSAGE_VOTE_RESULT) {
		message->vote_result.conditional = probation_on(cluster) || cluster->members.ballot.overlooks;
		message->vote_result.promoted = !probation_on(cluster) && cluster->members.ballot.overlooks;
		message->vote_result.standby = !machine_is_voter(&machine->members, cluster->identity.id);
	}
}

/* Whether a standby confirms that it is one. Its log may be longer, but then has nothing committed that the voters
 * lack. */
static bool abstains(const struct cluster *cluster, const struct message *vote)
{
	return vote->vote_result.standby && !vote->vote_result.pre && vote->term == core_term(cluster->core) &&
	       !machine_is_voter(&cluster->machine.members, vote->from);
}

/* Whether all voters have voted for this member, also those of the previous configuration if it may return. */
static bool is_complete(const struct cluster *cluster)
{
	const struct machine *machine = &cluster->machine;
	return all_have_voted(cluster, &machine->members, SERVICE_VOTER) &&
	       (!needs_earlier_voters(cluster) || all_have_voted(cluster, &machine->before, SERVICE_VOTER)) &&
	       (!needs_standbys(cluster, cluster->members.ballot.pre) ||
	        all_have_voted(cluster, &machine->members, SERVICE_STANDBY));
}

/* Whether a majority of the previous configuration has voted for this member, and none of it is on probation. */
static bool has_earlier_majority(const struct cluster *cluster)
{
	const struct ballot *ballot = &cluster->members.ballot;
	const struct machine_members *before = &cluster->machine.before;
	size_t count = machine_is_voter(before, cluster->identity.id);
	for (size_t i = 0; i < ballot->count; i++)
		count += !ballot->held[i] && ballot->votes[i].vote_result.granted &&
		         machine_is_voter(before, ballot->votes[i].from);
	return !probation_on(cluster) && count > machine_voters(before) / 2;
}

static void give(struct cluster *cluster, const struct message *vote)
{
	int rc = core_receive(cluster->core, cluster_now(cluster), vote, NULL, 0, NULL);
	cluster_check(cluster, rc, "cannot process a vote from another member");
}

/* Whether the candidate's log promotes this member, whose own log comes from a later leader that lacked the promotion.
 * This member cannot stand, so if it refused its vote, no election that needs that vote could succeed.
 *
 * A conditional vote is safe. It counts only if all voters of the previous configuration vote too, or a majority of
 * them without probation. This member's later entries were proposed under that configuration, so if they are
 * committed, one of those voters has them and refuses. That needs a premise, which `propose` in members.c asserts: a
 * leader commits an entry of its own term before it changes the members. So if the later leader has made a change that
 * this member has not got, a majority of the previous configuration has that leader's term, and refuses too. */
static bool misses_promotion(const struct cluster *cluster, const struct message_vote *request,
                             const struct log_tail *tail)
{
	return request->promoted_after != 0 && request->promoted_after == cluster->machine.members.entry &&
	       !cluster->machine_broken && tail->term > request->last_term && !MUTANT(PROMOTED_STANDBY_REFUSES);
}

void ballot_answer(struct cluster *cluster, const struct message *request)
{
	struct message shown = *request;
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	/* The flag marks Raft's answer as conditional, so it must belong to this request alone. */
	assert(!cluster->members.ballot.overlooks);
	cluster->members.ballot.overlooks = misses_promotion(cluster, &request->vote, &tail);
	if (cluster->members.ballot.overlooks) {
		shown.vote.last_entry = tail.entry;
		shown.vote.last_term = tail.term;
	}
	give(cluster, &shown);
	cluster->members.ballot.overlooks = false;
}

void ballot_take(struct cluster *cluster, const struct message *vote)
{
	struct ballot *ballot = &cluster->members.ballot;
	if ((!vote->vote_result.granted && !abstains(cluster, vote)) || core_role(cluster->core) != CORE_CANDIDATE) {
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
	const bool backed = has_earlier_majority(cluster);
	/* A complete ballot has the longest log of all voters (probation.h). */
	assert(!ballot->complete || ballot->count + 1 >= machine_voters(&cluster->machine.members));
	for (i = 0; i < ballot->count; i++)
		if (ballot->held[i] && (ballot->complete || (backed && ballot->votes[i].vote_result.promoted)))
			give(cluster, &ballot->votes[i]);
}

bool ballot_is_unanimous(const struct cluster *cluster)
{
	const struct ballot *ballot = &cluster->members.ballot;
	return ballot->complete && !ballot->pre && ballot->term == core_term(cluster->core) && cluster_leads(cluster);
}

uint64_t ballot_start(const struct cluster *cluster, uint64_t member)
{
	const struct ballot *ballot = &cluster->members.ballot;
	if (!ballot_is_unanimous(cluster))
		return 0;
	size_t i = place_of(ballot, member);
	return i == ballot->count ? 0 : ballot->votes[i].start;
}
