#include "cluster/data/first_level.h"

#include "cluster/data/origin.h"
#include "cluster/machine/control.h"

#define ROOM 4096U    /* enough bytes for the frame of a control without a payload */
#define SAVED_ONCE 2U /* the generation of a cell after its first save, which writes both slots */

bool first_level_is_due(const struct log *log, const struct vote *vote)
{
	struct log_tail tail;
	log_tail(log, &tail);
	/* An election would have saved the vote a second time. */
	return vote->cell.generation == SAVED_ONCE && !vote->rebuilt && vote->vote == 0 && tail.entry > 0 &&
	       tail.term == vote->term;
}

/* Appends one of the two entries that set the level. The first creates the catalog, whose default log gets all existing
 * records. The second raises the level. */
static int append_step(struct log *log, const struct machine *machine, uint32_t level, struct clog_error *err)
{
	struct log_tail base, tail;
	log_base(log, &base);
	log_tail(log, &tail);
	const struct control activate = {.type = CONTROL_LEVEL,
	                                 .offset = base.next_offset,
	                                 .position = base.stream_size,
	                                 .time_ns = tail.next_offset > base.next_offset ? tail.time_ns : 0,
	                                 .retain_bytes = machine->retain_bytes,
	                                 .retain_ns = machine->retain_ns};
	const struct control raise = {.type = CONTROL_RAISE, .level = level};
	const bool active = catalog_active(&machine->logs);
	const uint8_t version = active ? (uint8_t)level : catalog_frame_version(&machine->logs);
	const struct log_header header = {
		.term = tail.term, .type = LOG_CONTROL, .commit = tail.entry, .extended = true, .version = version};
	unsigned char data[CONTROL_SIZE + sizeof activate.retain_bytes + sizeof activate.retain_ns];
	const int rc = origin_append(log, &header, data, control_encode(active ? &raise : &activate, data), err);
	return rc == 0 ? log_sync(log, err) : rc;
}

int first_level_set(struct log *log, struct machine *machine, uint64_t member, uint32_t level, struct clog_error *err)
{
	int rc = 0;
	while (rc == 0) {
		bool damaged;
		machine_finish(machine);
		rc = origin_machine(log, machine, &damaged, err);
		if (rc != 0 || damaged || machine->cluster != member || machine->members.count != 1 ||
		    catalog_level(&machine->logs) >= level || log_room(log, ROOM) != 0)
			break;
		rc = append_step(log, machine, level, err);
	}
	return rc;
}
