#include "cluster/state.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* ---- The leader ---- */

static bool makes_majority(const struct cluster *cluster, uint64_t member)
{
	const struct machine_members *members = &cluster->machine.members;
	const size_t voters = machine_voters(members);
	const bool fits = voters == EARLY_VOTERS ||
	                  (voters > EARLY_VOTERS ? MUTANT(EARLY_FIVE_VOTERS) : MUTANT(EARLY_TWO_VOTERS));
	return fits && (members->entry <= cluster->commit || MUTANT(EARLY_DURING_CHANGE)) &&
	       machine_is_voter(members, cluster->identity.id) &&
	       (machine_is_voter(members, member) || MUTANT(EARLY_TO_STANDBY));
}

/* The member's row, or else one without an open entry. There is one, because a change of voters commits all. */
static struct early_follower *follower_for(struct cluster *cluster, uint64_t member)
{
	struct early_follower *unused = NULL;
	for (size_t i = 0; i < EARLY_VOTERS - 1; i++) {
		struct early_follower *follower = &cluster->early.followers[i];
		if (follower->id == member)
			return follower;
		if (follower->entry <= cluster->applied.entry && (unused == NULL || follower->entry < unused->entry))
			unused = follower;
	}
	if (unused != NULL)
		*unused = (struct early_follower){.id = member};
	return unused;
}

bool early_open(struct cluster *cluster, uint64_t member, uint64_t entry)
{
	const bool synced = entry <= log_durable(cluster->log) || MUTANT(EARLY_UNSYNCED);
	if (!cluster_ready(cluster) || entry <= cluster->commit || !synced || !makes_majority(cluster, member))
		return false;
	struct early_follower *follower = follower_for(cluster, member);
	if (follower != NULL)
		follower->entry = MAX(follower->entry, entry);
	return follower != NULL;
}

uint64_t early_last_open(const struct cluster *cluster)
{
	uint64_t entry = 0;
	for (size_t i = 0; i < EARLY_VOTERS - 1; i++)
		entry = MAX(entry, cluster->early.followers[i].entry);
	return entry > cluster->applied.entry ? entry : 0;
}

struct early_wait early_begin_read(const struct cluster *cluster)
{
	return (struct early_wait){.entry = MUTANT(EARLY_NOT_AWAITED) ? 0 : early_last_open(cluster),
	                           .round = MUTANT(EARLY_OLD_ROUND) ? 1 : cluster->echo.round + 1};
}

uint64_t early_awaited(const struct cluster *cluster, struct early_wait wait)
{
	/* A row that another member has taken over had no entry beyond the applied ones. */
	uint64_t entry = 0;
	for (size_t i = 0; i < EARLY_VOTERS - 1; i++) {
		const struct early_follower *follower = &cluster->early.followers[i];
		const bool heard = follower->round >= wait.round && !MUTANT(EARLY_NEVER_EXCUSED);
		entry = MAX(entry, heard ? MIN(follower->entry, follower->durable) : follower->entry);
	}
	return MIN(entry, wait.entry);
}

void early_heard(struct cluster *cluster, const struct message *answer)
{
	/* A member that went back to an older version tells nothing. */
	for (size_t i = 0; i < EARLY_VOTERS - 1 && answer->durable != 0; i++) {
		struct early_follower *follower = &cluster->early.followers[i];
		if (follower->id == answer->from && answer->round > follower->round &&
		    answer->round <= cluster->echo.round) {
			follower->round = answer->round;
			follower->durable = answer->durable;
		}
	}
}

void early_resign(struct cluster *cluster)
{
	memset(cluster->early.followers, 0, sizeof cluster->early.followers);
}

/* ---- A follower ---- */

bool early_wanted(const struct cluster *cluster)
{
	return !probation_on(cluster) && !cluster->logs.served.lost;
}

void early_sent(struct cluster *cluster, const struct message *message)
{
	struct early *early = &cluster->early;
	const struct message_append_result *result = &message->append_result;
	if (message->type != MESSAGE_APPEND_RESULT || result->rejected != 0 || result->stale)
		return;
	early->acknowledged = result->last_entry;
	early->acknowledged_term = message->term;
}

void early_hold(struct cluster *cluster, const struct message *message)
{
	struct early *early = &cluster->early;
	const bool own = request_is_of_this_run(cluster, message->result.number) || MUTANT(EARLY_FOR_OTHER_RUN);
	if (!own || message->result.status != 0 || early->held_count == EARLY_HELD_MAX ||
	    message->size > EARLY_DATA_SIZE_MAX)
		return;
	struct early_result *held = malloc(sizeof *held + message->size);
	if (held == NULL)
		return;
	*held = (struct early_result){.message = *message};
	held->message.version = NULL;
	held->message.data = message->size > 0 ? memcpy(held->data, message->data, message->size) : NULL;
	held->message.early = false;
	held->message.result.entry_term = message->term;
	*(early->first != NULL ? &early->last->next : &early->first) = held;
	early->last = held;
	early->held_count++;
}

static struct early_result *take_first(struct early *early)
{
	struct early_result *first = early->first;
	early->first = first->next;
	early->held_count--;
	return first;
}

static bool is_acknowledged(const struct early *early, const struct message *result)
{
	return (early->acknowledged >= result->result.entry || MUTANT(EARLY_UNACKNOWLEDGED)) &&
	       (early->acknowledged_term == result->term || MUTANT(EARLY_ANY_TERM));
}

struct early_result *early_release(struct cluster *cluster)
{
	struct early *early = &cluster->early;
	/* A leader's early results come in the order of their entries. */
	while (early->first != NULL) {
		if (is_acknowledged(early, &early->first->message))
			return take_first(early);
		if (early->first->message.term == core_term(cluster->core) || MUTANT(EARLY_ANY_TERM))
			break;
		free(take_first(early));
	}
	return NULL;
}

void early_drop_held(struct cluster *cluster)
{
	while (cluster->early.first != NULL)
		free(take_first(&cluster->early));
}
