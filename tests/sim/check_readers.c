/* Named readers by the checker's own account: no record is skipped, a place never goes back, one process holds a reader
 * at a time, and retention spares what a reader with `keep` has not handled. */
#include <inttypes.h>
#include <string.h>

#include "cluster/machine/control.h"
#include "service/readers/letters.h"
#include "tests/sim/look.h"
#include "tests/sim/queue/jobs.h"
#include "tests/sim/queue/letters.h"
#include "tests/sim/sim.h"

/* A member that was asleep needs so long to notice that a lease has run out. */
#define WAKING_US (300 * (uint64_t)WORLD_MS)

bool check_reader_exists(const struct sim *sim, uint32_t id)
{
	const struct check_reader *reader = &sim->check.readers[id];
	return reader->placed != 0 && !reader->removed && sim->check.logs[reader->log].removed == 0;
}

bool check_same_delivery(const struct service_delivery *a, const struct service_delivery *b)
{
	const unsigned set = service_delivery_settings(a);
	for (size_t i = 0; i < SERVICE_DELIVERY_ROWS; i++) {
		const struct service_delivery_field *field = &service_delivery_fields[i];
		if ((set & field->mask) != 0 && service_delivery_value(a, field) != service_delivery_value(b, field))
			return false;
	}
	return set == service_delivery_settings(b);
}

uint64_t check_kept(const struct sim *sim, uint32_t log)
{
	uint64_t least = UINT64_MAX;
	for (uint32_t id = 1; id < CHECK_READERS_MAX; id++) {
		const struct check_reader *reader = &sim->check.readers[id];
		if (check_reader_exists(sim, id) && reader->log == log && reader->keep && reader->offset < least)
			least = reader->offset;
	}
	return least;
}

/* ---- The truth ---- */

static void take_place(struct sim *sim, struct readers_place place)
{
	struct check_reader *reader = &sim->check.readers[place.reader];
	world_trace(&sim->world, "  reader %u is at %" PRIu64 ", held by %" PRIx64, place.reader, place.offset,
	            place.holder);
	if (place.offset < reader->offset)
		world_break(&sim->world, "the place of reader %u goes back from %" PRIu64 " to %" PRIu64, place.reader,
		            reader->offset, place.offset);
	reader->for_workers = place.holder == READERS_WORKERS && place.grant != 0;
	/* A redrive moves its own reader up to the log's first record. */
	const bool wanted = check_is_target(reader, place.offset) ||
	                    (strcmp(reader->name, SERVICE_REDRIVE_READER) == 0 &&
	                     place.offset == sim->check.logs[reader->log].first_offset);
	const bool moves = place.offset > reader->offset && place.holder == reader->holder &&
	                   (place.grant == 0 || reader->for_workers) && wanted;
	sim->counts.events[SIM_MOVED_PAST] += moves && check_acknowledged(reader) > 0;
	if (place.offset > reader->handled && !moves &&
	    !(reader->for_workers && place.offset == sim->check.logs[reader->log].first_offset))
		world_break(&sim->world, "reader %u skips the records from %" PRIu64 " to %" PRIu64, place.reader,
		            reader->handled, place.offset);
	sim->counts.events[SIM_ADVANCED] += place.offset > reader->offset;
	if (reader->holder != 0 && place.holder != 0 && place.holder != reader->holder &&
	    reader->holder != READERS_WORKERS) {
		sim->counts.events[SIM_LAPSED]++;
		narrow_check_lapse(sim, reader->holder);
	}
	check_advance(reader, place.offset);
	if (reader->holder == READERS_GROUP && !moves)
		world_break(&sim->world, "reader %u is taken from its group", place.reader);
	reader->holder = place.holder;
	reader->idle_hours = 0;
}

void check_readers_take(struct sim *sim, const struct control *control)
{
	if (control->reader >= CHECK_READERS_MAX) {
		world_break(&sim->world, "a command names reader %u, and not so many were asked for", control->reader);
		return;
	}
	struct check_reader *reader = &sim->check.readers[control->reader];
	letters_follow(sim, control);
	switch (control->type) {
	case CONTROL_CREATE_READER:
	case CONTROL_MOVE_READER:
		if (control->type == CONTROL_MOVE_READER && control->offset <= reader->offset)
			check_moved(sim, reader);
		agenda_drop(sim, reader);
		reader->for_workers = false;
		reader->log = control->log;
		reader->offset = reader->handled = control->offset;
		check_advance(reader, 0);
		reader->placed = sim->check.last;
		reader->idle_hours = 0;
		break;
	case CONTROL_REMOVE_READER:
		reader->removed = true;
		agenda_drop(sim, reader);
		if (reader->own)
			coordinator_check_expiry(sim, control->reader);
		break;
	case CONTROL_COMMITS:
		coordinator_check_commits(sim, control);
		break;
	case CONTROL_READER_FLAG:
		if (control->flag == service_command_row(SERVICE_KEEP_READER)->bit)
			reader->keep = control->on;
		else
			reader->paused_us = control->on ? sim->world.now_us : 0;
		break;
	case CONTROL_DELIVERY:
		if (control->delivery.delay_ns != reader->delivery.delay_ns)
			reader->delayed_us = control->delivery.delay_ns != 0 ? sim->world.now_us : 0;
		reader->delivery = control->delivery;
		break;
	case CONTROL_SKIP:
		jobs_take_skip(sim, control);
		break;
	case CONTROL_MARKS:
	case CONTROL_OUTCOMES:
		check_marks_take(sim, control);
		break;
	case CONTROL_PLACES:
		for (size_t i = 0; i < control->value_size / CONTROL_PLACE_SIZE; i++)
			take_place(sim, readers_place_of(control, i));
		break;
	default:
		break;
	}
}

void check_skipped(struct sim *sim, uint32_t log, uint64_t offset, bool by_pass)
{
	const struct check_log *from = &sim->check.logs[log];
	const bool unlimited = by_pass && !check_retention_allows(from, offset);
	parts_check_cut(sim, from, offset, by_pass);
	for (uint32_t id = 1; id < CHECK_READERS_MAX; id++) {
		struct check_reader *reader = &sim->check.readers[id];
		if (!check_loses(sim, id, log, by_pass))
			continue;
		const uint64_t before = reader->skipped;
		for (uint64_t at = from->first_offset; at < offset; at++)
			reader->skipped += at >= reader->offset &&
			                   !(at < reader->job_count && reader->jobs[at].acknowledged);
		sim->counts.events[SIM_SKIPPED] += reader->skipped > before;
		if (unlimited && shares_judge(sim, SHARE_PASS_JOBS, excuses_urged(sim, from, EXCUSES_OVERTAKES)) &&
		    reader->skipped > before)
			world_break(&sim->world, "a pass of log %u drops jobs of reader %u, and no limit asks for that",
			            log, id);
	}
}

/* ---- The processes ---- */

void check_handled(const struct holder *holder, uint64_t first)
{
	struct sim *sim = holder->sim;
	struct check_reader *reader = &sim->check.readers[holder->hold.reader];
	/* A grant is an entry's number. This process has not heard yet that the reader was moved. */
	if (holder->grant < reader->placed)
		return;
	if (first > reader->handled && first > sim->check.logs[reader->log].era.start)
		world_break(&sim->world, "reader %u is handed out from %" PRIu64 ", and was handled up to %" PRIu64,
		            holder->hold.reader, first, reader->handled);
	if (holder->offset > reader->handled)
		reader->handled = holder->offset;
}

bool check_holds(const struct holder *holder)
{
	/* queues.md: "after this time, an unacknowledged record goes to another consumer", even if the holder moves. */
	return holder_asks(holder) && holder->hold.held && !node_mute(holder->node) &&
	       holder->hold.grant != holder->lost_grant &&
	       node_wakes_us(holder->node) + WAKING_US < holder->sim->world.now_us;
}

void check_hold(const struct holder *holder)
{
	struct sim *sim = holder->sim;
	const struct service_hold *hold = &holder->hold;
	if (hold->offset < holder->place)
		world_break(&sim->world, "%s tells the place %" PRIu64 " of reader %u, after %" PRIu64,
		            holder->node->name, hold->offset, hold->reader, holder->place);
	for (unsigned i = 0; i < sim->holder_count && check_holds(holder); i++) {
		const struct holder *other = &sim->holders[i];
		if (check_holds(other) && other->hold.reader == hold->reader && other->hold.token != hold->token)
			world_break(&sim->world, "two processes hold reader %u, at %s and at %s", hold->reader,
			            holder->node->name, other->node->name);
	}
	for (unsigned i = 0; i < sim->worker_count && check_holds(holder); i++)
		if (sim->workers[i].take.reader == hold->reader && check_has_record(&sim->workers[i]))
			world_break(&sim->world, "a process holds reader %u, and a worker has a record", hold->reader);
}

void check_hung(struct holder *holder, uint64_t timeout_us)
{
	struct world *world = &holder->sim->world;
	/* Clocks differ a little, and the member may only just have applied the timeout. */
	if (!check_holds(holder) || world->now_us < holder->hung_us + timeout_us * 5 / 4)
		holder->overdue_us = 0;
	else if (holder->overdue_us == 0)
		holder->overdue_us = world->now_us;
	else if (world->now_us > holder->overdue_us + WAKING_US)
		world_break(world, "a process at %s keeps reader %u past its timeout", holder->node->name,
		            holder->hold.reader);
}

/* ---- The members ---- */

void check_label(const struct node *node, uint32_t reader)
{
	uint64_t token;
	uint32_t pid;
	if (look_holder(node->cluster, reader, &token, &pid) && pid != (uint32_t)token)
		world_break(&node->sim->world, "%s names the wrong holder of reader %u", node->name, reader);
}

bool check_readers_shown(const struct node *node)
{
	for (uint32_t id = 1; id < CHECK_READERS_MAX; id++) {
		const struct check_reader *reader = &node->sim->check.readers[id];
		struct service_reader shown;
		const bool shows = service_reader(node->service, id, &shown) == 0;
		if (shows != check_reader_exists(node->sim, id))
			return false;
		if (shows &&
		    (shown.log != reader->log || shown.offset != reader->offset || shown.keep != reader->keep ||
		     shown.handled != check_acknowledged(reader) || shown.skipped != reader->skipped ||
		     shown.of_group != reader->of_group || shown.paused != (reader->paused_us != 0) ||
		     !check_same_delivery(&shown.delivery, &reader->delivery) ||
		     shown.failing != check_waiting(node->sim, reader, false) ||
		     shown.put_off != agenda_put_off(node->sim, reader) ||
		     shown.waiting != check_waiting(node->sim, reader, true)))
			return false;
	}
	return true;
}

bool check_reader_lags(const struct sim *sim, uint32_t id, unsigned nodes, uint64_t entry)
{
	const struct check_reader *reader = &sim->check.readers[id];
	if (!check_reader_exists(sim, id))
		return false;
	for (unsigned i = 0; i < sim->holder_count; i++) {
		const struct holder *holder = &sim->holders[i];
		if (holder->hold.reader == id && holder_asks(holder) && (nodes & 1u << holder->node->index) &&
		    reader->offset < check_end_at(&sim->check.logs[reader->log], entry))
			return true;
	}
	return check_workers_lag(sim, id, nodes, entry);
}
