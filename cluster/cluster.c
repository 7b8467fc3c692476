#include "cluster/state.h"

#include "base/observe/observe.h"
#include "cluster/data/birth.h"

#include <errno.h>

/* ---- What the core decides ---- */

static int on_vote(void *arg, uint64_t term, uint64_t vote)
{
	struct cluster *cluster = arg;
	cluster->vote.term = term;
	cluster->vote.vote = vote;
	/* Later the writer saves it, at the next turn. */
	return cluster->started ? 0 : cluster_save_vote(cluster, NULL);
}

static void on_commit(void *arg, uint64_t entry)
{
	struct cluster *cluster = arg;
	if (entry > cluster->commit)
		cluster->commit = entry;
}

static const struct core_ops core_ops = {.vote = on_vote,
                                         .accept = entries_accept,
                                         .barrier = entries_barrier,
                                         .install = entries_install,
                                         .send = peer_send_core,
                                         .commit = on_commit};

/* ---- Driving ---- */

/* Gives an idle disk its next job. A message that waits for an idle disk goes first. */
static void start_jobs(struct cluster *cluster, bool idle)
{
	writer_start(cluster, idle);
	if (cluster->peers.held.message.type == 0)
		chore_start(cluster);
}

static void finish_stop(struct cluster *cluster)
{
	if (cluster->stopping)
		features_stop_reads(cluster);
	if (!cluster_drains(cluster) || cluster->stopped || writer_busy(cluster) || cluster->chores.out ||
	    cluster->reads_out > 0)
		return;
	if (cluster->started && cluster->failure == 0)
		start_jobs(cluster, true);
	if (writer_busy(cluster) || (cluster->started && scrub_stop(cluster)))
		return;
	cluster->stopped = true;
	cluster->stop_cb(cluster->stop_arg);
}

/* A leader of several takes nothing before an entry of its own term is committed: until then one that an older leader
 * has left behind could still win over what it has answered. */
static void propose_barrier(struct cluster *cluster)
{
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	if ((cluster_alone(cluster) ? groups_rosters_need_mark(cluster) : tail.term != cluster->term) &&
	    !MUTANT(NO_BARRIER)) {
		/* Without room for a barrier there is none for anything else. */
		propose_check(cluster, propose_entry(cluster, LOG_BARRIER, NULL, 0));
		log_tail(cluster->log, &tail);
	}
	const bool has_barrier = tail.term == cluster->term || cluster_alone(cluster);
	cluster->ready_entry = has_barrier ? tail.entry : UINT64_MAX;
	if (MUTANT(NO_BARRIER))
		cluster->ready_entry = 0;
}

void cluster_retry_barrier(struct cluster *cluster)
{
	if (cluster_leads(cluster) && cluster->role == CORE_LEADER && cluster->ready_entry == UINT64_MAX)
		propose_barrier(cluster);
}

static void begin_leading(struct cluster *cluster)
{
	peers_forget_disks(cluster);
	probation_leads(cluster);
	propose_barrier(cluster);
	/* That a cluster of one leads itself is no news. */
	if (!cluster_alone(cluster))
		observe_event(OBSERVE_INFO, "leading", OBSERVE_NUMBER("term", cluster->term));
}

/* Looks at what the core has become. */
static void look_at_core(struct cluster *cluster)
{
	enum core_role role = core_role(cluster->core);
	uint64_t term = core_term(cluster->core), leader = core_leader(cluster->core);
	bool led = cluster->role == CORE_LEADER;
	if (cluster->members.spare)
		leader = cluster->members.spare_leader;
	if (role == cluster->role && term == cluster->term && leader == cluster->leader)
		return;
	bool stays = led && role == CORE_LEADER && term == cluster->term;
	if (role == CORE_CANDIDATE && (cluster->role != CORE_CANDIDATE || term != cluster->term))
		observe_add(OBSERVE_ELECTIONS, 1);
	if (leader != 0 && (term != cluster->term || leader != cluster->leader))
		observe_add(OBSERVE_LEADER_CHANGES, 1);
	bool changed = leader != cluster->leader || term != cluster->term;
	cluster->role = role;
	cluster->term = term;
	cluster->leader = leader;
	if ((led || changed) && !stays) {
		/* First: the batches that were in doubt wait again, and are sorted out with the others. */
		ask_leader_changed(cluster, led);
		append_leader_changed(cluster);
	}
	if (role == CORE_LEADER && !stays)
		begin_leading(cluster);
}

/* Tells those that a committed configuration leaves out, once. */
static void look_at_members(struct cluster *cluster)
{
	const struct machine_members *members = &cluster->machine.members;
	if (cluster->told_entry != members->entry)
		session_note_members(cluster);
	if (cluster->told_entry == members->entry || members->entry > cluster->applied.entry)
		return;
	if (cluster_leads(cluster) || cluster->role == CORE_LEADER)
		members_settled(cluster);
	cluster->told_entry = members->entry;
}

/* What waits is given on: proposed, so that the disk is busy while answers go out, or sent to the leader. */
static void give_on(struct cluster *cluster)
{
	struct clog_error err;
	if (cluster->failure != 0)
		return;
	if (service_is_stray(&cluster->service))
		append_refuse_waiting(cluster);
	if (!cluster_leads(cluster)) {
		if (spacing_allows(cluster))
			forward_send(cluster);
	} else if (!writer_busy(cluster)) {
		int rc = spacing_allows(cluster) && !stray_listens(cluster) ? append_propose(cluster, &err) : 0;
		if (rc != 0)
			cluster_fail(cluster, rc, err.text);
		settle_propose(cluster);
	}
	if (cluster->failure == 0)
		start_jobs(cluster, false);
}

void cluster_advance(struct cluster *cluster)
{
	if (cluster->failure == 0)
		guesses_look(cluster);
	if (cluster->failure != 0)
		return;
	look_at_members(cluster);
	look_at_core(cluster);
	receive_early(cluster);
	entries_apply(cluster);
	/* The end of a delay shows at once; its beginning, at the next look. */
	if (!progress_keeps_up(cluster))
		progress_measure(cluster);
	append_apply(cluster);
	spacing_note(cluster);
	take_advance(cluster);
	locking_advance(cluster);
	ids_advance(cluster);
	give_on(cluster);
	append_answer(cluster);
	reads_answer(cluster);
	reads_tell_more(cluster);
	if (cluster->failure != 0)
		return;
	ask_advance(cluster);
	dispatch_advance(cluster);
	pass_advance(cluster, false);
	flow_resume(cluster);
	announce_advance(cluster);
	timers_arm(cluster);
}

void cluster_turn(struct cluster *cluster)
{
	if (cluster->started) {
		keys_turn(cluster);
		cluster_advance(cluster);
		append_tell_ready(cluster);
	}
	finish_stop(cluster);
}

void cluster_timeout(struct cluster *cluster)
{
	uint64_t now_ms = cluster_now(cluster);
	cluster->due.woken_at = 0;
	if (!cluster->started || cluster->failure != 0 || cluster->stopped)
		return;
	if (now_ms >= core_timeout_at(cluster->core)) {
		bool damaged = mend_wanted(cluster) && !MUTANT(DAMAGED_STANDS);
		bool waits = damaged || cluster->members.removed || cluster->members.spare ||
		             probation_waits(cluster) || clock_yields(cluster) ||
		             (progress_defers_election(cluster) && !MUTANT(ELECTION_HURRIED));
		if (waits && !cluster_leads(cluster))
			core_defer(cluster->core, now_ms);
		else if (cluster_check(cluster, core_timeout(cluster->core, now_ms), "fatal Raft error") != 0)
			return;
	}
	if (cluster->due.idle_at != 0 && now_ms >= cluster->due.idle_at) {
		cluster->due.idle_at = 0;
		/* Also while appends wait for other members: until then, damage to the last write may pass for a
		 * tear. */
		start_jobs(cluster, true);
	}
	timers_tick(cluster, now_ms);
	cluster_advance(cluster);
	finish_stop(cluster);
}

void cluster_job_done(struct cluster *cluster, struct log_job *job)
{
	if (log_job_writes(job)) {
		writer_done(cluster, job);
	} else {
		chore_done(cluster, job);
		if (cluster->failure == 0)
			entries_report_trim(cluster);
	}
	receive_held(cluster);
	cluster_advance(cluster);
	append_tell_ready(cluster);
	finish_stop(cluster);
}

/* ---- Starting and stopping ---- */

/* The members at the base, which may be trimmed away themselves. */
static int load_base(struct cluster *cluster, struct machine *machine, struct core_state *state, struct clog_error *err)
{
	struct log_tail base;
	log_base(cluster->log, &base);
	if (base.entry == 0)
		return 0;
	int rc = entries_machine_at(cluster, base.entry, machine);
	if (rc != 0 && rc != -ENOENT)
		return clog_error_set(err, rc, "%s/log: cannot read the snapshot at the start of the log (entry %llu)",
		                      cluster->data, (unsigned long long)base.entry);
	state->base_entry = base.entry;
	state->base_term = base.term;
	/* If that state is lost, the last two configurations are all that the core needs. */
	if (rc == 0)
		state->base = &machine->members;
	else
		state->base = state->last->entry > base.entry ? state->before : state->last;
	return 0;
}

int cluster_start_core(struct cluster *cluster, struct clog_error *err)
{
	struct cluster_host *host = cluster->host;
	const struct core_options options = {.id = cluster->identity.id,
	                                     .address = cluster->identity.name,
	                                     .random = (unsigned)host->random(host),
	                                     .election_ms = cluster->election_ms,
	                                     .heartbeat_ms = cluster->heartbeat_ms,
	                                     .ops = &core_ops,
	                                     .arg = cluster};
	const struct machine *machine = &cluster->machine;
	struct core_state state = {.term = cluster->vote.term,
	                           .vote = cluster->vote.vote,
	                           .waits = probation_on(cluster) || cluster_lacks_members(cluster)};
	struct core *idle = cluster->core;
	struct machine base;
	machine_init(&base);
	if (machine->members.entry > 0)
		state.last = &machine->members;
	if (machine->before.entry > 0)
		state.before = &machine->before;
	state.term_count = log_terms(cluster->log, &state.terms);
	int rc = load_base(cluster, &base, &state, err);
	if (rc == 0) {
		rc = core_create(&cluster->core, &options);
		if (rc == 0)
			rc = core_start(cluster->core, cluster_now(cluster), &state);
		if (rc != 0)
			clog_error_set(err, rc, "%s: cannot start Raft from this data folder", cluster->data);
	}
	if (idle != NULL && idle != cluster->core) {
		core_destroy(rc == 0 ? idle : cluster->core);
		cluster->core = rc == 0 ? cluster->core : idle;
	}
	machine_finish(&base);
	return rc;
}

int cluster_start(struct cluster *cluster, struct clog_error *err)
{
	cluster_note_voters(cluster);
	int rc = stray_start(cluster, err);
	/* With each start the vote's cell has a higher generation: a number for the messages of this life. */
	if (rc == 0)
		rc = cluster_save_vote(cluster, err);
	if (rc == 0)
		rc = birth_note(cluster->host->disk, cluster->data, cluster->vote.cell.generation, err);
	if (rc != 0)
		return rc;
	cluster_set_start(cluster, MUTANT(START_REUSED) ? 1 : cluster->vote.cell.generation);
	presence_start(cluster);
	reads_open(cluster);
	rc = cluster_start_core(cluster, err);
	if (rc == 0 && guesses_load_terms(cluster) != 0)
		rc = clog_error_set(err, -ENOMEM, "out of memory");
	if (rc != 0)
		return rc;
	/* A sole voter is already the leader here. */
	cluster->started = true;
	cluster->start_ns = cluster->host->time_ns(cluster->host);
	cluster->start_ms = cluster_now(cluster);
	clock_look(cluster);
	expiry_start(cluster);
	join_start(cluster);
	look_at_core(cluster);
	entries_apply(cluster);
	if (cluster->failure == 0)
		start_jobs(cluster, false);
	timers_arm(cluster);
	return 0;
}
