/* What is damaged here is whole elsewhere: it is fetched from another member, frame by frame, checked, and written over
 * the damage. Meanwhile this member does not stand for election: it could not give others what it has lost. */
#include "cluster/state.h"

#include "base/observe/observe.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* Others may need any entry that they have not deleted. Among many logs, the damage does not tell whose records it
 * has. */
static bool has_live_damage(const struct cluster *cluster)
{
	const struct log_damage *damage;
	uint64_t first_offset, stream_begin;
	log_begin(cluster->log, &first_offset, &stream_begin);
	for (size_t count = log_damage(cluster->log, &damage); count > 0; count--, damage++)
		if (damage->next_offset > first_offset ||
		    (!cluster_alone(cluster) && damage->first_entry > cluster->peers.mend.base.entry))
			return true;
	return false;
}

bool mend_wanted(const struct cluster *cluster)
{
	const bool repairable = has_live_damage(cluster) && cluster->peers.mend.vain < MEND_VAIN;
	return !cluster_alone(cluster) && (repairable || cluster->machine_broken || cluster_lacks_members(cluster));
}

bool mend_may_come(const struct cluster *cluster)
{
	return !cluster_votes_alone(cluster) && cluster->peers.mend.vain < MEND_VAIN;
}

bool mend_damaged(const struct cluster *cluster)
{
	return has_live_damage(cluster) || cluster->machine_broken || cluster->logs.served.lost ||
	       cluster->storage.refill.lacks || log_base_lost(cluster->log);
}

bool mend_refuses_appends(const struct cluster *cluster)
{
	return cluster_leads(cluster) && catalog_active(&cluster->machine.logs) && cluster->machine.logs.lost;
}

void mend_suspect(struct cluster *cluster, uint64_t entry)
{
	if (log_is_damaged(cluster->log, entry))
		return;
	cluster->peers.mend.suspect = entry;
	cluster->host->wake_soon(cluster->host);
}

bool mend_allows_cut(struct cluster *cluster, uint64_t entry)
{
	struct log_frame *frame = NULL;
	const int rc = log_is_damaged(cluster->log, entry) ? -EBADMSG
	                                                   : log_read_rows(cluster->log, entry, &frame, NULL);
	log_frame_unref(frame);
	if (rc == -EBADMSG)
		mend_suspect(cluster, entry);
	return rc != -EBADMSG;
}

void mend_needed(struct cluster *cluster, uint64_t entry)
{
	struct log_tail base;
	log_base(cluster->log, &base);
	const bool lost = cluster->peers.mend.tries >= MEND_TRIES ||
	                  (entry == base.entry + 1 && log_base_lost(cluster->log));
	if (lost && cluster->peers.mend.blocked_ms == 0)
		cluster->peers.mend.blocked_ms = cluster_now(cluster);
	if (!lost || !cluster_ready(cluster) || cluster->machine_broken || entry > cluster->applied.entry + 1 ||
	    scrub_awaits_disk(cluster))
		return;
	cluster->peers.mend.needed = entry;
}

/* Only among many logs is there an archive. The segment must be sealed, which takes another entry. */
static void abandon(struct cluster *cluster, uint64_t entry)
{
	uint64_t member;
	if (!cluster_ready(cluster) || propose_level(cluster, CATALOG_LEVEL, &member) != 0)
		return;
	if (cluster->storage.reclaim.given_up < entry) {
		observe_event(OBSERVE_WARNING, "mend_abandoned", OBSERVE_NUMBER("entry", entry));
		reclaim_give_up(cluster, entry);
	}
	reclaim_soon(cluster, 0);
	cluster->peers.mend.barrier |= log_roll(cluster->log, entry);
}

static void forget(struct mend *mend)
{
	buffer_finish(&mend->frames);
	*mend = (struct mend){.turn = mend->turn,
	                      .suspect = mend->suspect,
	                      .tries = mend->tries,
	                      .vain = mend->vain,
	                      .uncommitted = mend->uncommitted,
	                      .uncommitted_tries = mend->uncommitted_tries,
	                      .barrier = mend->barrier,
	                      .blocked_ms = mend->blocked_ms,
	                      .base = mend->base};
}

static void forget_base(struct mend *mend)
{
	buffer_finish(&mend->base.state);
	mend->base = (struct mend_base){0};
}

void mend_finish(struct cluster *cluster)
{
	forget(&cluster->peers.mend);
	forget_base(&cluster->peers.mend);
}

uint64_t mend_next_peer(const struct cluster *cluster, size_t *turn)
{
	const struct machine_members *members = &cluster->machine.members;
	/* Damage may hide the entries that admitted all present members. */
	const bool leader_unlisted = cluster->leader != 0 && cluster->leader != cluster->identity.id &&
	                             member_index(cluster, cluster->leader) == members->count;
	const size_t count = members->count + leader_unlisted;
	for (size_t tries = 0; tries < count; tries++) {
		const size_t i = (*turn)++ % count;
		if (i == members->count)
			return cluster->leader;
		const struct service_member *member = &members->members[i];
		if (member->id != cluster->identity.id && member->role != SERVICE_SPARE)
			return member->id;
	}
	return 0;
}

static bool are_all_there(struct cluster *cluster)
{
	const struct machine_members *members = &cluster->machine.members;
	for (size_t i = 0; i < members->count; i++) {
		const struct service_member *member = &members->members[i];
		if (member->id != cluster->identity.id && member->role != SERVICE_SPARE &&
		    !presence_has(cluster, peer_find(cluster, member->id, false)))
			return false;
	}
	return true;
}

static void ask(struct cluster *cluster, uint64_t now_ms)
{
	struct mend *mend = &cluster->peers.mend;
	const struct message message = {.type = MESSAGE_FETCH,
	                                .term = core_term(cluster->core),
	                                .fetch = {.first_entry = mend->next_entry,
	                                          .last_entry = mend->last_entry,
	                                          .uncommitted = !mend->front}};
	uint64_t id = mend_next_peer(cluster, &mend->turn);
	mend->asked_ms = now_ms;
	/* That nobody has uncommitted entries is no reason to give them up. */
	const bool committed = mend->last_entry <= cluster->commit;
	mend->uncommitted_tries += !committed;
	mend->tries += committed;
	mend->vain += committed && are_all_there(cluster);
	if (id != 0)
		peer_send(cluster, id, &message);
}

static void make_way(struct cluster *cluster, uint64_t now_ms)
{
	cluster_check(cluster, core_raise(cluster->core, now_ms, core_term(cluster->core) + 1), "fatal Raft error");
}

/* A leader can move its base only once it has committed an entry, for which it may need the member that waits. */
static bool is_blocked(struct cluster *cluster, uint64_t now_ms)
{
	struct mend *mend = &cluster->peers.mend;
	if (!cluster_leads(cluster) || cluster_ready(cluster) || !mend_damaged(cluster))
		mend->blocked_ms = 0;
	return mend->blocked_ms != 0 && now_ms >= mend->blocked_ms + MEND_BLOCKED_MS;
}

/* A full disk or a transfer of leadership refuses the entry only for a while. The next leader makes its own. */
static void propose_barrier(struct cluster *cluster)
{
	const int rc = cluster_ready(cluster) ? propose_entry(cluster, LOG_BARRIER, NULL, 0) : VERDICT_WAIT;
	cluster->peers.mend.barrier = rc != 0 && cluster_leads(cluster);
	if (rc == -ENOTRECOVERABLE)
		propose_check(cluster, rc);
}

void mend_look(struct cluster *cluster)
{
	const uint64_t now_ms = cluster_now(cluster);
	struct mend *mend = &cluster->peers.mend;
	const struct log_damage *damage;
	if (mend->needed != 0)
		abandon(cluster, mend->needed);
	mend->needed = 0;
	if (mend->barrier)
		propose_barrier(cluster);
	if (cluster->failure == 0 && is_blocked(cluster, now_ms))
		make_way(cluster, now_ms);
	const size_t count = log_damage(cluster->log, &damage);
	if (count == 0) {
		mend->tries = mend->vain = mend->uncommitted_tries = 0;
		forget_base(mend);
	}
	if (cluster_alone(cluster) || count == 0 || mend->job != NULL || cluster->failure != 0 ||
	    slow_awaits_records(cluster, mend->asked_ms, cluster->peers.fetch_ms, FETCH_MS))
		return;
	/* A stretch that nobody has must not keep the others from being repaired. */
	damage += (mend->tries / MEND_TRIES + mend->uncommitted_tries / MEND_TRIES) % count;
	/* The leader may want to replace the rest, and the log can be cut only after an entry that is whole. */
	const bool front = cluster->commit >= damage->first_entry && cluster->commit < damage->last_entry &&
	                   !cluster_leads(cluster);
	const uint64_t last_entry = front ? cluster->commit : damage->last_entry;
	const bool uncommitted = last_entry > cluster->commit;
	if (mend->first_entry != damage->first_entry || mend->last_entry != last_entry || mend->front != front) {
		forget(mend);
		mend->first_entry = mend->next_entry = damage->first_entry;
		mend->last_entry = last_entry;
		mend->front = front;
	}
	/* A leader cannot commit what it cannot send to anybody: another one is to lead. */
	if (uncommitted && cluster_leads(cluster))
		make_way(cluster, now_ms);
	else
		ask(cluster, now_ms);
}

bool mend_expects(const struct cluster *cluster, int status)
{
	return status == -EBADMSG && cluster->peers.mend.uncommitted;
}

/* ---- The one that is asked ---- */

/* The frames are deleted here, though among many logs their records may be alive. An answer without a last entry
 * says so, and has the state where this log begins. */
static void give_state(struct cluster *cluster, struct peer *peer, uint64_t entry)
{
	struct log_tail base;
	struct lookup_answer state;
	log_base(cluster->log, &base);
	const int rc = lookup(cluster, (struct lookup_question){.kind = LOG_READ_STATE, .number = base.entry}, &state);
	/* The member asks all others before it asks here again, and by then the lookup may have expired. */
	peer->fetch_entry = rc == VERDICT_WAIT ? entry : 0;
	if (rc != 0)
		return;
	const struct message answer = {.type = MESSAGE_FETCH_RESULT,
	                               .term = core_term(cluster->core),
	                               .fetch = {.first_entry = entry},
	                               .data = state.data,
	                               .size = state.size};
	peer_send(cluster, peer->id, &answer);
	/* The member may have to end its last segment, which takes another entry. An idle cluster would make none. */
	if (peer->barrier_entry < entry && cluster_ready(cluster)) {
		peer->barrier_entry = entry;
		cluster->peers.mend.barrier = true;
	}
}

void mend_resume(struct cluster *cluster)
{
	for (size_t i = 0; i < cluster->peers.count; i++) {
		struct peer *peer = &cluster->peers.all[i];
		if (peer->fetch_entry != 0)
			give_state(cluster, peer, peer->fetch_entry);
	}
}

static void give(struct cluster *cluster, const struct message *message)
{
	struct message answer = {
		.type = MESSAGE_FETCH_RESULT, .term = core_term(cluster->core), .fetch = message->fetch};
	uint64_t first = message->fetch.first_entry, last = message->fetch.last_entry;
	answer.fetch.uncommitted = last > cluster->commit;
	if (first == 0 || first > last || last > log_durable(cluster->log) || last - first >= UINT32_MAX ||
	    (answer.fetch.uncommitted && (!message->fetch.uncommitted || MUTANT(UNCOMMITTED_NOT_REPAIRED))))
		return;
	if (first <= core_base(cluster->core)) {
		struct peer *peer = peer_find(cluster, message->from, false);
		if (peer != NULL)
			give_state(cluster, peer, first);
		return;
	}
	/* The frames are loaded as it is sent, in pieces, each a message. */
	peer_send(cluster, message->from, &answer);
}

/* ---- The one that asked ---- */

static void start_repair(struct cluster *cluster)
{
	struct mend *mend = &cluster->peers.mend;
	if (mend->frames.size == 0 || mend->next_entry <= mend->last_entry || mend->job != NULL)
		return;
	const struct log_damage *damage;
	struct log_job *job = NULL;
	struct clog_error err = {0};
	size_t count = log_damage(cluster->log, &damage);
	int rc = -EINVAL;
	for (size_t i = 0; i < count; i++)
		if (damage[i].first_entry == mend->first_entry && damage[i].last_entry >= mend->last_entry)
			rc = log_mend_front_begin(cluster->log, &damage[i], mend->last_entry, mend->frames.data,
			                          mend->frames.size, &job, &err);
	if (rc != 0 && !mend_expects(cluster, rc))
		observe_event(OBSERVE_WARNING, "mend_refused", OBSERVE_TEXT("error", err.text));
	if (rc != 0 || job == NULL) {
		forget(mend);
		mend->asked_ms = cluster_now(cluster);
		return;
	}
	mend->job = job;
	disk_run_chore(cluster, job);
}

/* One chore at a time: it begins when the one under way has ended. */
void mend_start(struct cluster *cluster)
{
	struct mend *mend = &cluster->peers.mend;
	if (cluster->chores.out)
		return;
	scrub_look(cluster);
	if (cluster->failure != 0)
		return;
	if (mend->suspect != 0 && scrub_segment(cluster, mend->suspect))
		mend->suspect = 0;
	if (!cluster->chores.out)
		start_repair(cluster);
	if (!cluster->chores.out)
		scrub_start(cluster);
}

static void take(struct cluster *cluster, const struct message *message)
{
	struct mend *mend = &cluster->peers.mend;
	if (mend->next_entry == 0 || mend->job != NULL || message->fetch.first_entry != mend->next_entry ||
	    message->fetch.count == 0 || message->fetch.count > mend->last_entry - mend->next_entry + 1 ||
	    (message->fetch.uncommitted && mend->front))
		return;
	const int rc = mend->frames.size + message->size > MEND_SIZE_MAX
	                       ? -EMSGSIZE
	                       : buffer_add(&mend->frames, message->data, message->size);
	if (rc != 0) {
		observe_event(OBSERVE_WARNING, "mend_refused",
		              OBSERVE_TEXT("error", rc == -ENOMEM ? "out of memory"
		                                                  : "the damaged range is too large to repair"));
		forget(mend);
		mend->asked_ms = cluster_now(cluster);
		return;
	}
	/* The sender's uncommitted entries may be other ones, and then bring nothing. */
	mend->uncommitted = message->fetch.uncommitted || mend->last_entry > cluster->commit ||
	                    (mend->uncommitted && mend->next_entry > mend->first_entry);
	mend->next_entry += message->fetch.count;
	if (!mend->uncommitted) {
		mend->tries -= mend->tries % MEND_TRIES;
		mend->vain = 0;
	}
	mend->asked_ms = cluster_now(cluster);
	if (mend->next_entry > mend->last_entry)
		mend_start(cluster);
}

static void keep_base(struct cluster *cluster, uint64_t entry, const struct message *message)
{
	struct mend *mend = &cluster->peers.mend;
	struct buffer state = {0};
	if (entry <= mend->base.entry || buffer_add(&state, message->data, message->size) != 0)
		return;
	forget_base(mend);
	mend->base = (struct mend_base){.entry = entry, .state = state, .untried = true};
	/* A replay reads on the loop, so it only follows a chore, which shows that the disk answers. */
	if (cluster->machine_broken && mend->suspect == 0)
		mend->suspect = mend->first_entry;
}

bool mend_take_untried(struct cluster *cluster)
{
	const bool untried = cluster->peers.mend.base.untried;
	cluster->peers.mend.base.untried = false;
	return untried;
}

/* The damaged segment goes here, too, and what is lost of its live records comes by log and offset. Where the damage
 * has left later segments without a state, the one that ends at the other member's base takes its state. */
static void give_up(struct cluster *cluster, const struct message *message)
{
	const struct mend *mend = &cluster->peers.mend;
	if (mend->next_entry == 0 || message->fetch.first_entry != mend->next_entry ||
	    mend->last_entry > cluster->commit)
		return;
	struct machine machine;
	uint64_t last_entry = mend->next_entry;
	machine_init(&machine);
	if (machine_decode(&machine, message->data, message->size) == 0 && machine.entry <= cluster->applied.entry) {
		last_entry = machine.entry;
		if (log_set_state(cluster->log, machine.entry, message->data, message->size) == 0)
			reclaim_adopt(cluster, machine.entry);
		else if (cluster->storage.reclaim.adopted != machine.entry)
			keep_base(cluster, machine.entry, message);
	}
	machine_finish(&machine);
	reclaim_give_up(cluster, mend->next_entry);
	/* Members may end their segments at different entries, so the first that can get a state may still be written. */
	log_roll(cluster->log, last_entry);
}

void mend_receive(struct cluster *cluster, const struct message *message)
{
	if (message->type == MESSAGE_FETCH)
		give(cluster, message);
	else if (message->fetch.last_entry == 0 && message->fetch.count == 0)
		give_up(cluster, message);
	else
		take(cluster, message);
}

bool mend_done(struct cluster *cluster, const struct log_job *job)
{
	struct mend *mend = &cluster->peers.mend;
	if (mend->job != job)
		return false;
	/* The job has read the page cache, which may hide other damage on the disk. */
	if (mend->suspect == 0)
		mend->suspect = mend->first_entry;
	mend->base.untried = mend->base.entry != 0;
	forget(mend);
	return true;
}
