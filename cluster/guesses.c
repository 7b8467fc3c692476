#include "cluster/machine/names.h"
#include "cluster/state.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

/* ---- Terms ---- */

static bool is_guessed(const struct cluster *cluster, uint64_t entry)
{
	const struct step *step = entries_step(cluster, entry);
	return step != NULL && step->guessed;
}

/* Adds an entry, and all since the last run, to the runs of terms. Returns their new count. */
static size_t add_run(struct log_term *runs, size_t count, uint64_t entry, uint64_t term)
{
	count += count == 0 || runs[count - 1].term != term;
	runs[count - 1] = (struct log_term){entry, term};
	return count;
}

static int tell_terms(struct cluster *cluster)
{
	struct guesses *guesses = &cluster->guesses;
	const struct log_term *terms;
	const size_t term_count = log_terms(cluster->log, &terms);
	struct log_term *runs = calloc(term_count + cluster->steps.end - cluster->steps.first + 1, sizeof *runs);
	size_t count = 0;
	if (runs == NULL)
		return -ENOMEM;
	guesses->first_entry = guesses->last_entry = 0;
	uint64_t entry = cluster->applied.entry;
	for (size_t i = 0; i < term_count; i++) {
		const struct log_term *run = &terms[i];
		if (count == 0 || runs[count - 1].last_entry < cluster->applied.entry)
			count = add_run(runs, count, MIN(run->last_entry, cluster->applied.entry), run->term);
		while (entry < run->last_entry) {
			const bool guessed = is_guessed(cluster, ++entry);
			count = add_run(runs, count, entry, guessed ? GUESSES_TERM : run->term);
			guesses->first_entry = guessed && guesses->first_entry == 0 ? entry : guesses->first_entry;
			guesses->last_entry = guessed ? entry : guesses->last_entry;
		}
	}
	const int rc = core_learn(cluster->core, runs, count);
	free(runs);
	return rc;
}

/* Reads an entry that damage had hidden. No replay follows a repair of one that the state machine did not need. */
static void reread(struct cluster *cluster, uint64_t entry)
{
	struct log_frame *frame = NULL;
	if (cluster->started && !log_is_damaged(cluster->log, entry) &&
	    log_read_rows(cluster->log, entry, &frame, NULL) == 0)
		entries_reread(cluster, frame);
	log_frame_unref(frame);
}

int guesses_load_terms(struct cluster *cluster)
{
	/* The only voter compares its entries with nobody's. */
	const bool trusts = cluster_votes_alone(cluster) || MUTANT(GUESSED_TERM_TRUSTED);
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	uint64_t entry = tail.entry, later_term = tail.term;
	/* Only steps are marked as guessed, so each entry that may still be cut must have one. */
	assert(cluster->applied.entry + (cluster->steps.end - cluster->steps.first) == tail.entry);
	for (size_t i = cluster->steps.end; i-- > cluster->steps.first; entry--) {
		struct step *step = &cluster->steps.all[i];
		const uint64_t term = log_term(cluster->log, entry);
		step->guessed = step->guessed && !trusts && term != later_term && !log_shows_term(cluster->log, entry);
		later_term = step->guessed ? later_term : term;
		if (step->unread)
			reread(cluster, entry);
	}
	if (cluster->guesses.end_entry != 0)
		reread(cluster, cluster->guesses.end_entry);
	return tell_terms(cluster);
}

void guesses_drop(struct cluster *cluster, uint64_t entry)
{
	/* Only a leader's entries replace this member's (rule 8). */
	assert(core_role(cluster->core) == CORE_FOLLOWER);
	if (is_guessed(cluster, entry))
		probation_until_term(cluster, "damage hides the terms of entries that the leader replaces");
	if (entry <= cluster->guesses.first_entry)
		cluster->guesses.first_entry = cluster->guesses.last_entry = 0;
}

void guesses_spare(const struct cluster *cluster, struct message *message)
{
	const bool appends = message->type == MESSAGE_APPEND;
	assert(appends || message->type == MESSAGE_INSTALL);
	assert(cluster->guesses.first_entry <= cluster->guesses.last_entry);
	const uint64_t entry = appends ? message->append.entry : message->install.base.entry;
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	if (cluster->guesses.last_entry == 0 || entry > cluster->guesses.last_entry || tail.term != message->term)
		return;
	const uint64_t commit = appends ? message->append.commit : entry;
	message->type = MESSAGE_APPEND;
	message->append = (struct message_append){tail.entry, tail.term, MIN(commit, tail.entry)};
	message->size = 0;
}

/* ---- Members ---- */

bool guesses_allow_cluster(const struct cluster *cluster, uint64_t id)
{
	return cluster->machine_broken && (cluster->guesses.founder || origin_follows(id, cluster->machine.cluster));
}

/* libraft takes other members only as a follower. The only voter cannot step down, so its Raft starts again. */
static int stop_leading(struct cluster *cluster)
{
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	const int rc = core_raise(cluster->core, cluster_now(cluster), core_term(cluster->core) + 1);
	const bool restarts = rc == 0 && cluster_leads(cluster) && !cluster->machine_broken &&
	                      log_durable(cluster->log) == tail.entry;
	return restarts ? cluster_start_core(cluster, NULL) : rc;
}

static int tell_members(struct cluster *cluster)
{
	const struct machine *machine = &cluster->machine;
	const bool differ = core_members_entry(cluster->core) != machine->members.entry;
	int rc = differ && core_role(cluster->core) != CORE_FOLLOWER ? stop_leading(cluster) : 0;
	if (rc != 0 || core_role(cluster->core) != CORE_FOLLOWER || cluster->machine_broken ||
	    core_installing(cluster->core))
		return rc;
	cluster->guesses.rebuilt = false;
	rc = core_learn_members(cluster->core, cluster_now(cluster), &machine->members, &machine->before);
	/* Ballots count by the state machine's members, and Raft by its own (rule 15). */
	assert(rc != 0 || machine->members.entry == 0 || core_members_entry(cluster->core) == machine->members.entry);
	return rc;
}

void guesses_look(struct cluster *cluster)
{
	const struct guesses *guesses = &cluster->guesses;
	int rc = guesses->rebuilt ? tell_members(cluster) : 0;
	/* An applied entry may become the log's base, whose term Raft must have. */
	if (rc == 0 && guesses->first_entry != 0 && guesses->first_entry <= cluster->applied.entry)
		rc = tell_terms(cluster);
	cluster_check(cluster, rc, "cannot give Raft the members and terms of the repaired log");
}
