#include "cluster/state.h"

#include "base/observe/observe.h"

#include <assert.h>
#include <sys/param.h>

#define STARTS_MAX (UINT32_MAX / 2) /* the highest plausible number of a run: it is 32 bits of a request number */

bool probation_on(const struct cluster *cluster)
{
	return cluster->vote.probation;
}

static void tell(const struct cluster *cluster, const char *reason)
{
	observe_event(OBSERVE_WARNING, "probation", OBSERVE_TEXT("name", cluster->identity.name),
	              OBSERVE_TEXT("reason", reason));
}

/* ---- Beginning ---- */

static int begin_at_start(struct cluster *cluster, const char *reason, struct clog_error *err)
{
	const struct vote *vote = &cluster->vote;
	if (MUTANT(NO_PROBATION))
		return 0;
	tell(cluster, reason);
	cluster_set_probation(cluster, true, vote->cell.generation + PROBATION_STARTS);
	return cluster_save_vote(cluster, err);
}

struct probation_case probation_case(unsigned facts)
{
	static const char missing[] = "the end of this member's log is missing";
	static const char unsure[] = "the end of this member's log is damaged or unreadable, so records may be missing";
	/* The first case that fits decides. The numbers are those of guesses.h. */
	static const struct probation_case cases[] = {
		/* 5. Probation cannot fix a mix of old and new files: the leader compares only the end. */
		{PROBATION_MIXED, PROBATION_ALONE, PROBATION_REFUSE_MIXED},
		/* 2. A sole voter would reuse offsets, so it starts only from an operator's copy. */
		{PROBATION_END_LOST | PROBATION_ALONE, PROBATION_COPIED, PROBATION_REFUSE_LOST},
		/* 5. A copy may be older than the member's first entry. */
		{PROBATION_COPIED, 0, PROBATION_BEGIN, "the data folder is a copy and may be out of date"},
		/* Any other member without an entry has nothing to forget. */
		{0, PROBATION_HAS_LOG, PROBATION_NONE},
		/* 2 and 13. */
		{PROBATION_END_LOST, 0, PROBATION_BEGIN, missing},
		{PROBATION_MEMBERS_LOST, 0, PROBATION_BEGIN, missing},
		/* 1 and 2. A sole voter has nobody to get a damaged write from, and drops it. */
		{PROBATION_END_UNSURE, PROBATION_ALONE, PROBATION_BEGIN, unsure},
		{PROBATION_END_UNSURE, PROBATION_WRITE_DAMAGED, PROBATION_BEGIN, unsure},
		/* 10. */
		{PROBATION_VOTE_LOST, 0, PROBATION_BEGIN,
	         "cannot read the file 'vote', which stores this member's Raft term and vote"},
		{0, 0, PROBATION_NONE},
	};
	assert(facts <= PROBATION_ALL_FACTS && !((facts & PROBATION_ALONE) && (facts & PROBATION_MEMBERS_LOST)));
	size_t i = 0;
	while ((facts & cases[i].has) != cases[i].has || (facts & cases[i].lacks) != 0)
		i++;
	return cases[i];
}

/* The facts about the log's end. `lost` gets the sentence for PROBATION_END_LOST. */
static unsigned facts_of_end(struct log *log, struct clog_error *lost)
{
	const bool is_lost = log_check_end(log, lost) != 0 && !MUTANT(LOST_END_UNNOTICED);
	const bool damaged = log_last_write(log).damaged;
	const bool unsure = log_end_unsure(log) && !MUTANT(LOST_END_UNNOTICED) && !MUTANT(UNREADABLE_END_TRUSTED) &&
	                    !(damaged && MUTANT(DAMAGE_IS_TEAR));
	return (is_lost ? PROBATION_END_LOST : 0) | (unsure ? PROBATION_END_UNSURE : 0) |
	       (damaged ? PROBATION_WRITE_DAMAGED : 0);
}

static unsigned facts_of_member(const struct cluster *cluster)
{
	const bool lost_members = cluster_lacks_members(cluster) && !cluster->machine_broken && !probation_on(cluster);
	return (cluster_votes_alone(cluster) ? PROBATION_ALONE : 0) | (lost_members ? PROBATION_MEMBERS_LOST : 0) |
	       (cluster->vote.has_log ? PROBATION_HAS_LOG : 0) | (cluster->vote.rebuilt ? PROBATION_VOTE_LOST : 0);
}

int probation_open(struct cluster *cluster, bool copied, struct clog_error *err)
{
	struct clog_error lost, stale;
	/* Raft must not have voted or acknowledged anything yet. */
	assert(!cluster->started);
	const unsigned facts = facts_of_end(cluster->log, &lost) | facts_of_member(cluster) |
	                       (copied ? PROBATION_COPIED : 0) |
	                       (log_check_mixed(cluster->log, &stale) != 0 ? PROBATION_MIXED : 0);
	const struct probation_case found = probation_case(facts);
	if (found.verdict == PROBATION_REFUSE_MIXED)
		return clog_error_set(err, stale.code, "%s", stale.text);
	if (found.verdict == PROBATION_REFUSE_LOST)
		return clog_error_set(err, lost.code, "%s", lost.text);
	if (MUTANT(PROBATION_FORGOTTEN))
		cluster_set_probation(cluster, false, 0);
	const int rc = found.verdict == PROBATION_BEGIN ? begin_at_start(cluster, found.reason, err) : 0;
	if (rc != 0 ||
	    !(facts & (PROBATION_MIXED | PROBATION_END_LOST | PROBATION_END_UNSURE | PROBATION_WRITE_DAMAGED)))
		return rc;
	/* This erases the evidence, so the probation must be durable. If it fails, the next start finds the same. */
	assert(found.verdict == PROBATION_NONE || cluster->writer.saved.probation || MUTANT(NO_PROBATION));
	log_accept_end(cluster->log);
	return 0;
}

/* Begins probation at a running member: takes a run number above `start`, and steps down by raising the term. */
static void begin(struct cluster *cluster, uint64_t start)
{
	/* Nobody could end a sole voter's probation, and a leader must be able to tell this run from earlier ones. */
	assert(!cluster_votes_alone(cluster) && start >= cluster->start);
	cluster_set_probation(cluster, true, start);
	cluster->members.probation = (struct probation){0};
	/* The generation that the writer is about to save. */
	cluster_set_start(cluster, cluster->vote.cell.generation + LOG_CELL_SAVE_GENERATIONS);
	const int rc = core_raise(cluster->core, cluster_now(cluster), core_term(cluster->core) + 2);
	cluster_check(cluster, rc, "fatal Raft error");
}

void probation_until_term(struct cluster *cluster, const char *reason)
{
	struct probation *probation = &cluster->members.probation;
	/* The term is that of the leader whose entries replace this member's (guesses.h, 8). */
	assert(core_role(cluster->core) == CORE_FOLLOWER && core_term(cluster->core) > 0);
	if (MUTANT(NO_PROBATION))
		return;
	if (!probation_on(cluster))
		tell(cluster, reason);
	cluster_set_probation(cluster, true, 0);
	probation->after = MAX(probation->after, core_term(cluster->core) - 1);
}

void probation_told(struct cluster *cluster, const struct message *alive)
{
	const struct message_alive *told = &alive->alive;
	bool later = told->your_start > cluster->start && told->your_start <= STARTS_MAX;
	/* Unless this member is in a later term than the leader, entries that it acknowledged are never truncated. So
	 * if the leader knows of more than the log has, they were lost. */
	bool longer = alive->term >= core_term(cluster->core) && told->your_match > log_durable(cluster->log) &&
	              !core_installing(cluster->core) && !writer_busy(cluster);
	/* That is no news to a member that still waits for a new leader. */
	longer = longer && (!probation_on(cluster) || cluster->members.probation.after != 0);
	if ((!later && !longer) || cluster_votes_alone(cluster) || MUTANT(NO_PROBATION))
		return;
	if (!probation_on(cluster))
		tell(cluster, later ? "the data folder is an out-of-date copy: this member has run since the copy was "
		                      "made"
		                    : "the data folder is an old copy: it is missing entries that this member had "
		                      "already acknowledged to the leader");
	begin(cluster, later ? told->your_start : cluster->start);
}

/* ---- Which leader to follow ---- */

/* Whether the message shows that its sender has a newer log than this member, or is a current leader. */
static bool knows_better(const struct cluster *cluster, const struct message *message)
{
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	if (message->type == MESSAGE_VOTE)
		return message->vote.last_term > tail.term ||
		       (message->vote.last_term == tail.term && message->vote.last_entry > tail.entry);
	return (message->type == MESSAGE_APPEND || message->type == MESSAGE_INSTALL) &&
	       message->term >= core_term(cluster->core);
}

static void ask(struct cluster *cluster, uint64_t leader)
{
	struct probation *probation = &cluster->members.probation;
	uint64_t now_ms = cluster_now(cluster);
	if (probation->number != 0 && leader == probation->leader && now_ms < probation->ask_ms)
		return;
	probation->leader = leader;
	probation->number = request_number(cluster);
	probation->ask_ms = now_ms + cluster->election_ms;
	const struct message message = {.type = MESSAGE_END,
	                                .term = core_term(cluster->core),
	                                .request = {.number = probation->number, .expected = MESSAGE_ANYWHERE}};
	peer_send(cluster, leader, &message);
}

bool probation_hears(struct cluster *cluster, const struct message *message)
{
	struct probation *probation = &cluster->members.probation;
	if (!probation_on(cluster))
		return true;
	if (cluster_votes_alone(cluster) && knows_better(cluster, message))
		probation->outdated = true;
	switch (message->type) {
	case MESSAGE_TIMEOUT_NOW:
		return false;
	case MESSAGE_VOTE:
		/* Vote only for a candidate that understands conditional votes; an older one would count it fully. */
		return message->vote.conditional;
	case MESSAGE_APPEND:
	case MESSAGE_INSTALL:
		break;
	default:
		return true;
	}
	/* Once probation->after is known, Raft itself rejects the leaders of earlier terms. */
	if (probation->after != 0)
		return true;
	if (message->elected == cluster->start) {
		probation->after = message->term - 1;
		return true;
	}
	probation->heard_ms = cluster_now(cluster);
	ask(cluster, message->from);
	return false;
}

bool probation_waits(const struct cluster *cluster)
{
	const struct probation *probation = &cluster->members.probation;
	uint64_t now_ms = cluster_now(cluster);
	if (!probation_on(cluster))
		return false;
	if (cluster_votes_alone(cluster))
		return probation->outdated || now_ms - probation->since_ms < PROBATION_ALONE_MS;
	return probation->after == 0 && probation->heard_ms != 0 && now_ms - probation->heard_ms < cluster->election_ms;
}

bool probation_result(struct cluster *cluster, const struct message_result *result)
{
	struct probation *probation = &cluster->members.probation;
	if (probation->number == 0 || result->number != probation->number)
		return false;
	probation->number = 0;
	if (result->status != 0 || result->entry_term == 0 || probation->after != 0)
		return true;
	/* A leader answers only after applying an entry of its own term, so entry_term is the current term. */
	uint64_t term = result->entry_term + PROBATION_TERMS;
	if (term < core_term(cluster->core))
		term = core_term(cluster->core);
	probation->after = term;
	int rc = core_raise(cluster->core, cluster_now(cluster), term);
	cluster_check(cluster, rc, "fatal Raft error");
	return true;
}

void probation_leads(struct cluster *cluster)
{
	if (!probation_on(cluster))
		return;
	assert(machine_is_only_voter(&cluster->machine.members, cluster->identity.id) || ballot_is_unanimous(cluster) ||
	       MUTANT(CONDITION_IGNORED));
	cluster->members.probation.after = core_term(cluster->core) - 1;
}

/* ---- Ending ---- */

void probation_look(struct cluster *cluster)
{
	uint64_t after = cluster->members.probation.after;
	if (!probation_on(cluster))
		return;
	/* A leader was elected in exactly the term that this member jumped to, after another member on probation jumped
	 * nearly as far. Force an election in a later term. */
	if (after != 0 && core_term(cluster->core) == after &&
	    log_term(cluster->log, log_durable(cluster->log)) == after)
		cluster_check(cluster, core_raise(cluster->core, cluster_now(cluster), after + 1), "fatal Raft error");
	if (cluster_votes_alone(cluster) ? !cluster_leads(cluster)
	                         : after == 0 || log_term(cluster->log, log_durable(cluster->log)) <= after)
		return;
	/* The member has left the terms in which it may have forgotten a vote. */
	assert(core_term(cluster->core) > after);
	cluster_set_probation(cluster, false, 0);
	cluster->members.probation = (struct probation){0};
	observe_event(OBSERVE_INFO, "probation_over", OBSERVE_TEXT("name", cluster->identity.name));
}
