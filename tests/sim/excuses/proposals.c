/* A leader goes by a change of a reader or a job as soon as it has proposed it, also if it is never committed. */
#include "cluster/machine/commits.h"
#include "cluster/machine/control.h"
#include "tests/sim/look.h"
#include "tests/sim/sim.h"

bool excuses_open_at(const struct sim *sim, uint64_t entry, uint64_t us)
{
	return entry != 0 && (entry > sim->check.last || sim->check.entries[entry].seen_us + EXCUSES_STALE_US >= us);
}

static struct check_reader *reader_of(struct sim *sim, uint32_t id)
{
	return &sim->check.readers[id % CHECK_READERS_MAX];
}

static void end_job(struct sim *sim, uint32_t reader, uint64_t offset, uint64_t entry)
{
	excuses_raise(&check_job(reader_of(sim, reader), offset)->end_entry, entry);
}

static void change_delivery(struct check_reader *reader, uint32_t attempts, uint64_t entry)
{
	excuses_raise(&reader->delivery_entry, entry);
	if (attempts != 0 && (reader->proposed_attempts == 0 || attempts < reader->proposed_attempts))
		reader->proposed_attempts = attempts;
}

void excuses_take_proposal(const struct node *node, const struct log_frame *frame)
{
	struct sim *sim = node->sim;
	struct catalog_change change;
	struct control control;
	catalog_change_of(frame, &change);
	const uint64_t entry = change.header.entry;
	if (change.aside.reader != 0)
		end_job(sim, change.aside.reader, change.aside.offset, entry);
	if (change.header.type != LOG_CONTROL || control_decode(change.data, change.size, &control) != 0)
		return;
	if (control.type == CONTROL_MOVE_READER || control.type == CONTROL_REMOVE_READER)
		excuses_raise(&reader_of(sim, control.reader)->move_entry, entry);
	if (control.type == CONTROL_SESSION && look_machine(node->cluster)->session_count == MACHINE_SESSIONS_MAX)
		excuses_raise(&sim->excuses.evict_entry, entry);
	if (control.type == CONTROL_SKIP)
		end_job(sim, control.reader, control.offset, entry);
	const bool marks = control.type == CONTROL_MARKS || control.type == CONTROL_OUTCOMES;
	for (size_t i = 0; marks && i < marks_change_count(&control); i++) {
		const struct marks_change mark = marks_change_of(&control, i);
		if (mark.failures == 0)
			end_job(sim, mark.reader, mark.offset, entry);
	}
	if (control.type == CONTROL_DELIVERY)
		change_delivery(reader_of(sim, control.reader), control.delivery.attempts, entry);
	for (size_t i = 0; control.type == CONTROL_COMMITS && i < commits_count(&control); i++) {
		const struct commits_row row = commits_row_of(&control, i);
		struct check_reader *reader = reader_of(sim, row.reader);
		if (row.idle_hours == 0)
			excuses_raise(&reader->move_entry, entry);
	}
	for (size_t i = 0; control.type == CONTROL_PLACES && i < control.value_size / CONTROL_PLACE_SIZE; i++) {
		const struct readers_place place = readers_place_of(&control, i);
		struct check_reader *reader = reader_of(sim, place.reader);
		for (uint64_t at = reader->offset; check_is_target(reader, place.offset) && at < place.offset; at++)
			end_job(sim, place.reader, at, entry);
	}
}
