/* The log's end: what the core decides is done to it, and the machine, which stands at that end, goes along. */
#include "cluster/state.h"

#include "base/observe/observe.h"
#include "cluster/machine/configuration.h"
#include "log/space.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#define FIRST_STEPS 64u

/* ---- The machine ---- */

void entries_state(void *arg, const void **data, size_t *size)
{
	struct cluster *cluster = arg;
	groups_rosters_seal(cluster);
	*data = cluster->machine_code;
	*size = cluster->machine_broken ? 0 : machine_encode(&cluster->machine, cluster->machine_code);
}

/* ---- Steps ---- */

static int reserve_step(struct cluster *cluster)
{
	if (cluster->steps.end < cluster->steps.capacity)
		return 0;
	size_t count = cluster->steps.end - cluster->steps.first;
	if (cluster->steps.first > cluster->steps.capacity / 2) {
		memmove(cluster->steps.all, cluster->steps.all + cluster->steps.first,
		        count * sizeof *cluster->steps.all);
	} else {
		size_t capacity = cluster->steps.capacity == 0 ? FIRST_STEPS : 2 * cluster->steps.capacity;
		struct step *steps = malloc(capacity * sizeof *steps);
		if (steps == NULL)
			return -ENOMEM;
		if (count > 0)
			memcpy(steps, cluster->steps.all + cluster->steps.first, count * sizeof *steps);
		free(cluster->steps.all);
		cluster->steps.all = steps;
		cluster->steps.capacity = capacity;
	}
	cluster->steps.first = 0;
	cluster->steps.end = count;
	return 0;
}

static void describe_step(struct step *step, const struct log_tail *after, const struct log_frame *frame)
{
	struct control control;
	const void *data;
	uint32_t size;
	step->after = *after;
	step->unread = false;
	step->records = log_frame_header(frame)->type == LOG_RECORDS && log_frame_count(frame) > 0;
	if (log_frame_header(frame)->type == LOG_CONTROL && log_frame_count(frame) == 1) {
		log_frame_item(frame, 0, &data, &size);
		if (control_decode(data, size, &control) == 0 && control.type == CONTROL_TRIM) {
			step->trim = true;
			step->offset = control.offset;
		}
	}
}

static void add_step(struct cluster *cluster, const struct log_tail *after, const struct log_frame *frame)
{
	struct step *step = &cluster->steps.all[cluster->steps.end++];
	*step = (struct step){0};
	describe_step(step, after, frame);
}

struct step *entries_step(const struct cluster *cluster, uint64_t entry)
{
	const struct steps *steps = &cluster->steps;
	const bool pending = entry > cluster->applied.entry &&
	                     entry - cluster->applied.entry <= steps->end - steps->first;
	return pending ? &steps->all[steps->first + (entry - cluster->applied.entry - 1)] : NULL;
}

void entries_reread(struct cluster *cluster, const struct log_frame *frame)
{
	struct log_tail after;
	entries_tail_after(frame, &after);
	struct step *step = entries_step(cluster, after.entry);
	if (step != NULL && step->unread)
		describe_step(step, &after, frame);
	if (after.entry != cluster->applied.entry)
		return;
	cluster->guesses.end_entry = 0;
	cluster->applied.next_offset = after.next_offset;
	cluster->applied.stream_size = after.stream_size;
}

static void cut_steps(struct cluster *cluster, uint64_t first)
{
	while (cluster->steps.end > cluster->steps.first &&
	       cluster->steps.all[cluster->steps.end - 1].after.entry >= first) {
		force_forget(&cluster->steps.all[--cluster->steps.end]);
		free(cluster->steps.all[cluster->steps.end].change);
	}
}

/* The step of an entry that the log was opened with. Damaged records still count. Any other damage hides the
 * entry's end, which then shows with the next one. */
static int load_step(struct cluster *cluster, uint64_t entry, struct log_tail *at, struct clog_error *err)
{
	struct log_frame *frame;
	int rc = log_read_rows(cluster->log, entry, &frame, err);
	if (rc == -EBADMSG) {
		at->entry = entry;
		cluster->steps.all[cluster->steps.end++] = (struct step){.after = *at, .unread = true, .guessed = true};
		return 0;
	}
	if (rc != 0)
		return rc;
	entries_tail_after(frame, at);
	add_step(cluster, at, frame);
	log_frame_unref(frame);
	return 0;
}

/* What the last frame says is committed is; of what follows, the core will find out. */
static uint64_t known_commit(struct cluster *cluster, const struct log_tail *base, const struct log_tail *tail)
{
	struct log_frame *frame;
	if (tail->entry == base->entry || log_read_frame(cluster->log, tail->entry, &frame, NULL) != 0)
		return base->entry;
	uint64_t commit = log_frame_header(frame)->commit;
	log_frame_unref(frame);
	if (commit > tail->entry)
		commit = tail->entry;
	return commit > base->entry ? commit : base->entry;
}

int entries_load_steps(struct cluster *cluster, struct clog_error *err)
{
	struct log_tail base, tail;
	struct log_frame *frame;
	log_base(cluster->log, &base);
	log_tail(cluster->log, &tail);
	uint64_t commit = served_resume(cluster, known_commit(cluster, &base, &tail), &tail);
	/* Damage there: what is committed is known from further back. */
	while (commit > base.entry && log_read_frame(cluster->log, commit, &frame, NULL) != 0)
		commit--;
	if (commit > base.entry) {
		entries_tail_after(frame, &cluster->applied);
		log_frame_unref(frame);
	} else {
		cluster->applied = base;
	}
	struct log_tail checkpoint;
	if (entries_checkpoint(cluster, commit, &checkpoint))
		cluster->applied = checkpoint;
	cluster->commit = commit = cluster->applied.entry;
	struct log_tail at = cluster->applied;
	int rc = 0;
	for (uint64_t entry = commit + 1; rc == 0 && entry <= tail.entry; entry++) {
		rc = reserve_step(cluster);
		if (rc != 0)
			return clog_error_set(err, rc, "out of memory");
		rc = load_step(cluster, entry, &at, err);
	}
	if (rc == 0 && cluster->steps.end > cluster->steps.first)
		cluster->steps.all[cluster->steps.end - 1].after = tail;
	else if (rc == 0)
		cluster->applied = tail;
	log_keep_after(cluster->log, cluster->applied.entry);
	return rc;
}

/* ---- The core's decisions ---- */

static int append(struct cluster *cluster, struct log_frame *frame)
{
	struct log_tail tail;
	/* Another member's may be one that no leader makes; this one's own is as it must be. */
	log_tail(cluster->log, &tail);
	if (!cluster_leads(cluster) &&
	    (!log_frame_follows(frame, &tail) ||
	     (!cluster->machine_broken && machine_check(&cluster->machine, frame) == -EBADMSG)))
		return VERDICT_IMPOSSIBLE;
	int rc = reserve_step(cluster);
	if (rc == 0)
		rc = log_append(cluster->log, frame, NULL);
	if (rc != 0)
		return rc;
	log_tail(cluster->log, &tail);
	add_step(cluster, &tail, frame);
	groups_rosters_take(cluster, frame);
	timeline_take(cluster, frame);
	/* After the log, which asks for the machine before the entry when it begins a segment. */
	rc = entries_take(cluster, frame);
	/* A leader has made this member the only voter. The writer saves that before the entry. */
	if (cluster->machine.members.entry == tail.entry && tail.term == core_term(cluster->core) &&
	    machine_is_only_voter(&cluster->machine.members, cluster->identity.id))
		cluster->vote.others_vote = false;
	return rc;
}

/* Damage may have hidden where the last kept entry ends (load_step). A cut has read that entry, so now it is known. */
static void learn_end(struct cluster *cluster)
{
	const bool pending = cluster->steps.end > cluster->steps.first;
	struct log_tail *known = pending ? &cluster->steps.all[cluster->steps.end - 1].after : &cluster->applied;
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	known->next_offset = tail.next_offset;
	known->stream_size = tail.stream_size;
}

static int cut(struct cluster *cluster, uint64_t first)
{
	struct log_job *job;
	struct clog_error err;
	assert(!cluster_log_busy(cluster));
	/* Only where a majority has forgotten what it had could another leader have other entries: nothing is given up here. */
	if (first <= cluster->applied.entry) {
		cluster_fail(cluster, -EBADMSG,
		             "the leader's log conflicts with entries that this member has already committed");
		return -EBADMSG;
	}
	guesses_drop(cluster, first);
	/* The writer saves this before the cut, or a start would take the empty log for a lost one. */
	cluster->vote.has_log = cluster->vote.has_log && first > 1;
	int rc = log_truncate_begin(cluster->log, first, &job, &err);
	if (rc != 0)
		return rc;
	observe_event(OBSERVE_INFO, "log_cut", OBSERVE_NUMBER("entry", first));
	if (job != NULL)
		writer_run(cluster, job);
	cut_steps(cluster, first);
	learn_end(cluster);
	lookup_expire(cluster, UINT64_MAX);
	reads_cut(cluster);
	append_cut(cluster, first);
	if (MUTANT(MACHINE_NOT_CUT)) {
		cluster->machine.entry = first - 1;
		return 0;
	}
	/* What a cut entry has proven about the entries before it stays true. */
	const bool one_log = cluster->hidden_level.entry == 0 && !catalog_active(&cluster->machine.logs);
	rc = entries_load_machine(cluster, first - 1, &err);
	if (one_log)
		cluster->hidden_level.entry = 0;
	if (MUTANT(CUT_KEEPS_MEMBERS))
		cluster->guesses.rebuilt = false;
	force_cut(cluster, first);
	groups_rosters_cut(cluster, first);
	timeline_cut(cluster);
	return rc;
}

int entries_accept(void *arg, struct log_frame *const *frames, size_t count)
{
	struct cluster *cluster = arg;
	struct log_tail tail;
	int rc = 0;
	log_tail(cluster->log, &tail);
	if (log_frame_header(frames[0])->entry <= tail.entry)
		rc = cut(cluster, log_frame_header(frames[0])->entry);
	for (size_t i = 0; rc == 0 && i < count; i++)
		rc = append(cluster, frames[i]);
	if (rc == 0 && BATCH_FIRST(cluster, BATCH_GATHERED) != NULL) {
		/* Nothing else is proposed or received while batches are gathered. */
		assert(count == 1 && log_frame_header(frames[0])->type == LOG_RECORDS);
		log_tail(cluster->log, &tail);
		append_accepted(cluster, frames[0], &tail);
	}
	return rc;
}

int entries_barrier(void *arg, uint64_t entry)
{
	struct cluster *cluster = arg;
	struct log_frame *frame = NULL;
	int rc = propose_make(cluster, LOG_BARRIER, NULL, 0, &frame);
	if (rc != 0)
		return rc;
	assert(log_frame_header(frame)->entry == entry);
	rc = append(cluster, frame);
	log_frame_unref(frame);
	return rc;
}

int entries_install(void *arg)
{
	struct cluster *cluster = arg;
	const struct message *message = &cluster->peers.held.message;
	struct log_install install = {.base = message->install.base,
	                              .first_offset = message->install.first_offset,
	                              .first_stream = message->install.first_stream,
	                              .state = message->data,
	                              .state_size = message->size};
	struct log_job *job;
	struct clog_error err;
	guesses_drop(cluster, install.base.entry);
	int rc = log_install_begin(cluster->log, &install, &job, &err);
	if (rc != 0)
		return rc;
	machine_finish(&cluster->machine);
	rc = MUTANT(BASE_ALONE) ? 0 : machine_decode(&cluster->machine, message->data, message->size);
	cluster->machine_broken = false;
	cluster->hidden_level.entry = 0;
	cut_steps(cluster, 0);
	cluster->steps.first = cluster->steps.end = 0;
	cluster->applied = message->install.base;
	lookup_expire(cluster, UINT64_MAX);
	reads_cut(cluster);
	append_installed(cluster);
	groups_rosters_cut(cluster, 0);
	timeline_cut(cluster);
	log_keep_after(cluster->log, cluster->applied.entry);
	force_end(cluster);
	cluster->commit = message->install.base.entry;
	observe_event(OBSERVE_INFO, "log_installed", OBSERVE_NUMBER("entry", message->install.base.entry));
	writer_run(cluster, job);
	return rc == 0 ? served_load(cluster) : rc;
}

/* ---- Applying ---- */

/* Hides the records of a trim that is about to be applied. False while a lookup finds out where the first kept one begins. */
static bool hide_trimmed(struct cluster *cluster, const struct step *step)
{
	const struct lookup_question question = {.kind = LOG_READ_STAT, .viewed = true, .number = step->offset};
	struct lookup_answer first = {.position = step->after.stream_size};
	uint64_t first_offset, stream_begin;
	log_begin(cluster->log, &first_offset, &stream_begin);
	if (step->offset <= first_offset || step->offset > step->after.next_offset)
		return true;
	const int rc = step->offset == step->after.next_offset ? 0 : lookup(cluster, question, &first);
	/* Where the record is damaged, served_trim_only goes by the index, which that read has brought into memory. */
	if (rc == 0)
		log_trim_at(cluster->log, step->offset, first.position, NULL);
	return rc != VERDICT_WAIT;
}

/* Applying the step would count the records of all logs as the default log's, or the last step would leave the log's
 * end unknown. So the member stays behind while it can expect a repair. */
static bool awaits_repair(const struct cluster *cluster, const struct step *step, uint64_t last)
{
	const uint64_t entry = step->after.entry;
	const struct step *final = step->unread ? entries_step(cluster, last) : NULL;
	return ((step->lost && entry == cluster->hidden_level.entry) || (final != NULL && final->unread)) &&
	       !cluster_alone(cluster) && !cluster_leads(cluster) && cluster->peers.mend.tries < MEND_TRIES &&
	       cluster->storage.reclaim.given_up < entry;
}

void entries_apply(struct cluster *cluster)
{
	uint64_t durable = log_durable(cluster->log);
	uint64_t last = cluster->commit < durable ? cluster->commit : durable;
	/* A segment goes in a later turn than its last entry is applied in, so that the host can still look at that. */
	log_keep_after(cluster->log, groups_rosters_kept(cluster));
	if (MUTANT(READ_UNCOMMITTED))
		last = cluster->machine.entry;
	for (size_t i = cluster->steps.first; MUTANT(TRIM_EARLY) && i < cluster->steps.end; i++)
		if (cluster->steps.all[i].trim)
			served_trim_only(cluster, cluster->steps.all[i].offset);
	while (cluster->steps.first < cluster->steps.end &&
	       cluster->steps.all[cluster->steps.first].after.entry <= last) {
		struct step *step = &cluster->steps.all[cluster->steps.first];
		if (awaits_repair(cluster, step, last) || (step->trim && !hide_trimmed(cluster, step)))
			break;
		cluster->steps.first++;
		uint64_t time_ns = step->records ? step->after.time_ns : cluster->applied.time_ns;
		cluster->applied = step->after;
		cluster->applied.time_ns = time_ns;
		cluster->guesses.end_entry = step->unread ? step->after.entry : 0;
		force_apply(cluster, step);
		if (step->trim)
			served_trim_only(cluster, step->offset);
		if (cluster_check(cluster, served_apply(cluster, step),
		                  "out of memory while updating the list of logs") != 0)
			return;
	}
	force_look(cluster);
}

static int tell_core(struct cluster *cluster)
{
	struct log_tail base;
	struct machine machine;
	log_base(cluster->log, &base);
	/* The core may learn of a commit later than this member did. */
	if (base.entry <= core_base(cluster->core) || base.entry > core_commit(cluster->core))
		return 0;
	int rc = lookup_machine(cluster, base.entry, &machine);
	if (rc == 0)
		rc = core_trimmed(cluster->core, cluster_now(cluster), base.entry, base.term, &machine.members);
	machine_finish(&machine);
	return rc;
}

void entries_report_trim(struct cluster *cluster)
{
	/* While a segment goes, the state where the log begins cannot be read. */
	int rc = cluster->chores.out ? VERDICT_WAIT : tell_core(cluster);
	if (rc != 0 && rc != VERDICT_WAIT)
		observe_event(OBSERVE_WARNING, "trim_not_told", OBSERVE_NUMBER("error", (uint64_t)-rc));
}

void entries_finish(struct cluster *cluster)
{
	machine_finish(&cluster->machine);
	catalog_finish(&cluster->logs.served);
	groups_rosters_finish(cluster);
	service_times_finish(&cluster->service.times);
	settings_unref(cluster->settings);
	cut_steps(cluster, 0);
	if (cluster->machine_code != NULL)
		munmap(cluster->machine_code, MACHINE_SIZE_MAX);
	free(cluster->steps.all);
}
