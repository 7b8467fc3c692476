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

/* Appends the setting that turns append ids on. */
static int append_ids(struct log *log, struct clog_error *err)
{
	struct log_tail tail;
	log_tail(log, &tail);
	char text[SETTINGS_NUMBER_SIZE];
	const struct control setting = settings_id_window_control(SERVICE_ID_WINDOW_MS, text);
	const struct log_header header = {.term = tail.term, .type = LOG_CONTROL, .commit = tail.entry};
	unsigned char data[CONTROL_SIZE + sizeof SERVICE_IDS_KEY + sizeof text];
	const int rc = origin_append(log, &header, data, control_encode(&setting, data), err);
	return rc == 0 ? log_sync(log, err) : rc;
}

/* Whether the log has only the entry that founds a new cluster. A restored one begins with a base. */
static bool is_new(const struct log *log)
{
	struct log_tail base, tail;
	log_base(log, &base);
	log_tail(log, &tail);
	return base.entry == 0 && tail.entry == 1;
}

int first_level_set(struct log *log, struct machine *machine, const struct first_level *first, struct clog_error *err)
{
	int rc = 0;
	while (rc == 0) {
		bool damaged;
		machine_finish(machine);
		rc = origin_machine(log, machine, &damaged, err);
		if (rc != 0 || damaged || machine->cluster != first->member || machine->members.count != 1 ||
		    catalog_level(&machine->logs) >= first->level || log_room(log, ROOM) != 0)
			break;
		rc = first->ids && is_new(log) ? append_ids(log, err) : append_step(log, machine, first->level, err);
	}
	return rc;
}
