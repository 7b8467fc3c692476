/* Rebuilds the state machine from the newest snapshot in the log and the entries after it. */
#include "cluster/data/origin.h"
#include "cluster/state.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

int entries_machine_at(struct cluster *cluster, uint64_t entry, struct machine *machine)
{
	uint64_t found;
	void *data;
	size_t size;
	machine_init(machine);
	int rc = log_state(cluster->log, entry, &found, &data, &size);
	if (rc != 0)
		return rc;
	rc = found == entry ? machine_decode(machine, data, size) : -EBADMSG;
	free(data);
	return rc;
}

bool entries_checkpoint(struct cluster *cluster, uint64_t commit, struct log_tail *end)
{
	const struct log_damage *damage;
	struct log_tail base;
	uint64_t entry;
	void *data = NULL;
	size_t size;
	log_base(cluster->log, &base);
	const bool whole = log_damage(cluster->log, &damage) == 0 &&
	                   (base.entry == 0 || log_state(cluster->log, commit, &entry, &data, &size) != -ENOENT);
	free(data);
	if (whole || log_checkpoint(cluster->log, end, &data, &size) != 0)
		return false;
	free(data);
	return end->entry >= commit;
}

/* Skips unreadable entries by loading the checkpoint, or another member's snapshot, into the state machine. It must not
 * lie past `entry`, nor past the applied entry, since later entries still have to be applied one by one. */
static bool take_checkpoint(struct cluster *cluster, uint64_t entry)
{
	const uint64_t last = entry < cluster->applied.entry ? entry : cluster->applied.entry;
	const struct mend_base *base = &cluster->peers.mend.base;
	if (!origin_checkpoint(cluster->log, last, &cluster->machine) &&
	    !origin_skip_to(&cluster->machine, last, base->entry, base->state.data, base->state.size))
		return false;
	force_note(cluster);
	return true;
}

static int load_state(struct cluster *cluster, uint64_t entry, struct clog_error *err)
{
	uint64_t state_entry;
	void *data;
	size_t size;
	struct log_tail base;
	log_base(cluster->log, &base);
	int rc = log_state(cluster->log, entry, &state_entry, &data, &size);
	if (rc == -ENOENT && base.entry == 0)
		return 0;
	if (rc == -ENOENT && take_checkpoint(cluster, entry))
		return 0;
	if (rc != 0)
		return clog_error_set(err, rc,
		                      "%s/log: cannot read the snapshot of the cluster's metadata at entry %llu",
		                      cluster->data, (unsigned long long)entry);
	rc = machine_decode(&cluster->machine, data, size);
	free(data);
	if (rc == 0 && cluster->machine.entry != state_entry)
		rc = -EBADMSG;
	if (rc == 0)
		force_note(cluster);
	return rc == 0 ? 0
	               : clog_error_set(err, rc,
	                                "%s/log: cannot decode the snapshot of the cluster's metadata at entry %llu",
	                                cluster->data, (unsigned long long)state_entry);
}

/* Saves an unapplied entry's change to the catalog in its step, for applying later. NULL: damage hides it. -ENOMEM. */
static int note_change(struct cluster *cluster, uint64_t entry, const struct catalog_change *change)
{
	struct step *step = entries_step(cluster, entry);
	if (step == NULL)
		return 0;
	step->lost = change == NULL && step->change == NULL;
	if (change == NULL || !change->header.extended || step->change != NULL)
		return 0;
	step->change = malloc(sizeof *change + change->size);
	if (step->change == NULL)
		return -ENOMEM;
	*step->change = *change;
	step->change->data = step->change + 1;
	if (change->size > 0)
		memcpy(step->change + 1, change->data, change->size);
	return 0;
}

/* Advances the state machine past an entry that it cannot apply, and marks it as incomplete until a repair, so that
 * later entries stay readable. `change` is the entry's effect on the catalog, or NULL if that is lost too. */
static int pass_over(struct cluster *cluster, uint64_t entry, const struct catalog_change *change)
{
	cluster->machine_broken = true;
	cluster->guesses.founder = cluster->guesses.founder || cluster->machine.members.entry == 0;
	cluster->machine.entry = cluster->broken_entry = entry;
	if (change == NULL || catalog_apply(&cluster->machine.logs, change) != 0)
		cluster->machine.logs.lost = true;
	return note_change(cluster, entry, change);
}

static void note_hidden_level(struct cluster *cluster, uint64_t entry)
{
	struct hidden_level *hidden = &cluster->hidden_level;
	struct log_frame *frame = NULL;
	if (hidden->entry != 0 || catalog_active(&cluster->machine.logs))
		return;
	hidden->entry = entry;
	log_base(cluster->log, &hidden->before);
	while (--entry > hidden->before.entry) {
		if (log_read_rows(cluster->log, entry, &frame, NULL) != 0)
			continue;
		entries_tail_after(frame, &hidden->before);
		log_frame_unref(frame);
		return;
	}
}

/* Skips a damaged entry during a replay up to `last`, and salvages its effect on the catalog where the index has it. */
static int pass_over_damaged(struct cluster *cluster, uint64_t entry, uint64_t last)
{
	mend_suspect(cluster, entry);
	if (!cluster->machine_broken && take_checkpoint(cluster, last))
		return 0;
	struct catalog_change change = {0};
	struct log_run *runs;
	const int count = log_read_runs(cluster->log, entry, &change.header, &runs);
	change.data = runs;
	change.size = count > 0 ? (size_t)count * sizeof *runs : 0;
	const bool known = count >= 0 && change.header.type != LOG_CONTROL;
	if (count < 0 || change.header.extended)
		note_hidden_level(cluster, entry);
	/* A barrier has no effect on the state machine, so skipping it loses nothing. */
	const bool harmless = known && change.header.type == LOG_BARRIER;
	if (harmless)
		cluster->machine.entry = entry;
	const int rc = harmless ? note_change(cluster, entry, &change)
	                        : pass_over(cluster, entry, known ? &change : NULL);
	free(runs);
	return rc;
}

int entries_take(struct cluster *cluster, const struct log_frame *frame)
{
	struct catalog_change change;
	catalog_change_of(frame, &change);
	/* A frame of records in the old format proves that the cluster still has only one log. */
	if (change.header.type == LOG_RECORDS && !change.header.extended)
		cluster->hidden_level.entry = 0;
	if (change.header.type == LOG_CONFIGURATION) /* the state machine keeps only two of them */
		departed_note(cluster, &cluster->machine.before);
	append_take(cluster, frame);
	const int rc = machine_apply(&cluster->machine, frame);
	if (rc != 0)
		return rc == -EBADMSG && cluster->machine_broken ? pass_over(cluster, change.header.entry, &change)
		                                                 : rc;
	force_note(cluster);
	return note_change(cluster, change.header.entry, &change);
}

/* Replays entries from the log into the state machine, up to and including `entry`. */
static int extend(struct cluster *cluster, uint64_t entry, struct clog_error *err)
{
	while (cluster->machine.entry < entry) {
		struct log_frame *frame = NULL;
		const uint64_t at = cluster->machine.entry + 1;
		int rc = log_read_rows(cluster->log, at, &frame, err);
		if (rc != 0 && rc != -EBADMSG)
			return rc;
		if (rc == 0)
			entries_reread(cluster, frame);
		rc = rc == 0 ? entries_take(cluster, frame) : pass_over_damaged(cluster, at, entry);
		log_frame_unref(frame);
		if (rc != 0)
			return clog_error_set(err, rc, "%s/log: cannot load entry %llu: %s", cluster->data,
			                      (unsigned long long)at,
			                      rc == -EBADMSG ? "its contents are invalid" : "out of memory");
	}
	return 0;
}

int entries_load_machine(struct cluster *cluster, uint64_t entry, struct clog_error *err)
{
	machine_finish(&cluster->machine);
	cluster->machine_broken = false;
	cluster->hidden_level.entry = 0;
	cluster->guesses.founder = false;
	cluster->guesses.rebuilt = true;
	int rc = load_state(cluster, entry, err);
	if (rc == 0)
		rc = extend(cluster, entry, err);
	/* After a failure the machine's settings must not be trusted: an empty access list would let everybody in. */
	cluster->machine_broken = cluster->machine_broken || rc != 0;
	return rc;
}

/* Recomputes the snapshots that full segments have lost, since a segment without one cannot be trimmed. Leaves the
 * state machine at an arbitrary entry. */
static int fill_states(struct cluster *cluster, struct clog_error *err)
{
	uint64_t entry = log_stateless(cluster->log);
	int rc = 0;
	while (rc == 0 && entry != 0) {
		rc = entries_load_machine(cluster, entry, err);
		/* No earlier snapshot exists to replay from: this segment is being deleted together with others, or the
		 * snapshot at the log's base is lost. */
		if (rc == -ENOENT)
			return 0;
		/* Another member's snapshot bridges the damage for later segments, which take this one along. */
		if (rc == 0 && cluster->machine_broken && entry < cluster->peers.mend.base.entry) {
			entry = log_stateless_from(cluster->log, cluster->peers.mend.base.entry);
			continue;
		}
		/* Damage has left the machine incomplete, so the snapshot must wait for the repair. */
		if (rc != 0 || cluster->machine_broken)
			return rc;
		size_t size = machine_encode(&cluster->machine, cluster->machine_code);
		rc = log_set_state(cluster->log, entry, cluster->machine_code, size);
		entry = log_stateless_from(cluster->log, entry);
	}
	return rc == 0 ? 0
	               : clog_error_set(err, rc,
	                                "%s/log: cannot save a snapshot of the cluster's metadata at entry %llu",
	                                cluster->data, (unsigned long long)entry);
}

int entries_replay(struct cluster *cluster, struct clog_error *err)
{
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	int rc = fill_states(cluster, err);
	if (rc == 0)
		rc = entries_load_machine(cluster, cluster->applied.entry, err);
	if (rc != 0)
		return rc;
	/* Hide the trimmed records again: the log on disk may still have them. */
	if (cluster->machine.first_offset > 0 && !MUTANT(TRIM_FORGOTTEN))
		served_trim_only(cluster, cluster->machine.first_offset);
	/* After a replay that skipped damaged entries, keep the catalog that users see: it may be more complete. */
	if (!cluster->machine.logs.lost || !catalog_active(&cluster->logs.served))
		rc = served_load(cluster);
	return rc == 0 ? extend(cluster, tail.entry, err)
	               : clog_error_set(err, rc, "out of memory while loading the list of logs");
}
