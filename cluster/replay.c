/* Making the machine anew: of the newest state that the log has kept, and the entries after it. */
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

/* Takes the machine past what cannot be read, but not past an entry, nor past what is applied: later entries have
 * steps. */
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

/* Keeps an entry's change in its step, if it has one; NULL: the entry is lost. -ENOMEM. */
static int note_change(struct cluster *cluster, uint64_t entry, const struct catalog_change *change)
{
	if (entry <= cluster->applied.entry ||
	    entry - cluster->applied.entry > cluster->steps.end - cluster->steps.first)
		return 0;
	struct step *step = &cluster->steps.all[cluster->steps.first + (entry - cluster->applied.entry - 1)];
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

/* Damage has been told of, and is no reason to keep the rest from being read: what is behind it is taken for what it is
 * until it is mended. change: what the entry means to the table of logs, or NULL where that is lost, too. */
static int pass_over(struct cluster *cluster, uint64_t entry, const struct catalog_change *change)
{
	cluster->machine_broken = true;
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
		if (log_read_frame(cluster->log, entry, &frame, NULL) != 0)
			continue;
		entries_tail_after(frame, &hidden->before);
		log_frame_unref(frame);
		return;
	}
}

/* A configuration, say, leaves the table of logs as it is. */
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
	/* A barrier's note is no part of the machine. */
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
	/* Records without runs prove that there is still only one log. */
	if (change.header.type == LOG_RECORDS && !change.header.extended)
		cluster->hidden_level.entry = 0;
	if (change.header.type == LOG_CONFIGURATION) /* the machine keeps only two */
		departed_note(cluster, &cluster->machine.before);
	const int rc = machine_apply(&cluster->machine, frame);
	if (rc != 0)
		return rc == -EBADMSG && cluster->machine_broken ? pass_over(cluster, change.header.entry, &change)
		                                                 : rc;
	force_note(cluster);
	return note_change(cluster, change.header.entry, &change);
}

/* Takes the machine on to an entry. */
static int extend(struct cluster *cluster, uint64_t entry, struct clog_error *err)
{
	while (cluster->machine.entry < entry) {
		struct log_frame *frame = NULL;
		const uint64_t at = cluster->machine.entry + 1;
		int rc = log_read_rows(cluster->log, at, &frame, err);
		if (rc != 0 && rc != -EBADMSG)
			return rc;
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
	int rc = load_state(cluster, entry, err);
	if (rc == 0)
		rc = extend(cluster, entry, err);
	/* Its settings must not be taken for those in force: an empty access list lets everybody in. */
	cluster->machine_broken = cluster->machine_broken || rc != 0;
	return rc;
}

/* Gives the log the states that it lost: full segments without one could not be trimmed. Leaves the machine at some
 * entry. */
static int fill_states(struct cluster *cluster, struct clog_error *err)
{
	uint64_t entry = log_stateless(cluster->log);
	int rc = 0;
	while (rc == 0 && entry != 0) {
		rc = entries_load_machine(cluster, entry, err);
		/* No state lies before it: it is one of several segments that are being deleted together, or the
		 * state at the base is lost. */
		if (rc == -ENOENT)
			return 0;
		/* What damage keeps from being known is found out when it is mended. */
		if (rc != 0 || cluster->machine_broken)
			return rc;
		size_t size = machine_encode(&cluster->machine, cluster->machine_code);
		rc = log_set_state(cluster->log, entry, cluster->machine_code, size);
		entry = log_stateless(cluster->log);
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
	/* What a trim has hidden is hidden again. */
	if (cluster->machine.first_offset > 0 && !MUTANT(TRIM_FORGOTTEN))
		served_trim_only(cluster, cluster->machine.first_offset);
	/* A replay that could not read some entries may know less than the table that is served. */
	if (!cluster->machine.logs.lost || !catalog_active(&cluster->logs.served))
		rc = served_load(cluster);
	return rc == 0 ? extend(cluster, tail.entry, err)
	               : clog_error_set(err, rc, "out of memory while loading the list of logs");
}
