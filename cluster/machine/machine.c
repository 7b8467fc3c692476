#include "cluster/machine/machine.h"

#include "base/search/search.h"
#include "cluster/machine/configuration.h"
#include "cluster/machine/control.h"
#include "cluster/machine/names.h"
#include "cluster/machine/results.h"
#include "cluster/mutant.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define FIRST_CAPACITY 8u

/* A session, and what it was before the frame that is being taken in: a frame that turns out to be none leaves no
 * trace, and taking one in needs no memory. */
struct slot {
	struct machine_session session; /* first: machine->sessions points here */
	struct machine_session before;
};

void machine_init(struct machine *machine)
{
	*machine = (struct machine){0};
}

void machine_finish(struct machine *machine)
{
	for (size_t i = 0; i < machine->session_count; i++)
		free(machine->sessions[i]);
	free(machine->sessions);
	settings_unref(machine->settings);
	catalog_finish(&machine->logs);
	producers_finish(&machine->producers);
	machine_init(machine);
}

/* ---- Sessions ---- */

static struct machine_session *find_session(const struct machine *machine, uint64_t id)
{
	const size_t at = SEARCH_FIRST(i, 0, machine->session_count, machine->sessions[i]->id >= id);
	return at < machine->session_count && machine->sessions[at]->id == id ? machine->sessions[at] : NULL;
}

/* Takes the session least recently used, of two the older one, out of the list: a client's, so that clients that come
 * and go do not end members' own; unless these are more than members can have in use. */
static struct machine_session *end_session(struct machine *machine)
{
	size_t own = 0, least = machine->session_count;
	for (size_t i = 0; i < machine->session_count; i++)
		own += machine->sessions[i]->key == 0;
	bool ends_own = own > MACHINE_OWN_SESSIONS_MAX;
	for (size_t i = 0; i < machine->session_count; i++)
		if ((machine->sessions[i]->key == 0) == ends_own &&
		    (least == machine->session_count || machine->sessions[i]->used < machine->sessions[least]->used))
			least = i;
	assert(least < machine->session_count);
	struct machine_session *ended = machine->sessions[least];
	machine->session_count--;
	memmove(machine->sessions + least, machine->sessions + least + 1,
	        (machine->session_count - least) * sizeof *machine->sessions);
	return ended;
}

static int reserve_session(struct machine *machine)
{
	if (machine->session_count < machine->session_capacity)
		return 0;
	size_t capacity = machine->session_capacity > 0 ? 2 * machine->session_capacity : FIRST_CAPACITY;
	struct machine_session **sessions = realloc(machine->sessions, capacity * sizeof(struct machine_session *));
	if (sessions == NULL)
		return -ENOMEM;
	machine->sessions = sessions;
	machine->session_capacity = capacity;
	return 0;
}

int machine_open_session(struct machine *machine, uint64_t id, uint64_t key)
{
	assert(machine->session_count == 0 || machine->sessions[machine->session_count - 1]->id < id);
	struct machine_session *session;
	if (machine->session_count == MACHINE_SESSIONS_MAX) {
		session = end_session(machine);
	} else {
		int rc = reserve_session(machine);
		if (rc != 0)
			return rc;
		struct slot *slot = malloc(sizeof *slot);
		if (slot == NULL)
			return -ENOMEM;
		session = &slot->session;
	}
	session->id = session->used = id;
	session->key = key;
	session->count = 0;
	machine->sessions[machine->session_count++] = session;
	return 0;
}

bool machine_span_ok(uint64_t first, uint32_t count)
{
	return count > 0 && first <= UINT64_MAX - count;
}

static void copy_session(struct machine_session *to, const struct machine_session *from)
{
	to->id = from->id;
	to->key = from->key;
	to->used = from->used;
	to->count = from->count;
	memcpy(to->results, from->results, from->count * sizeof *from->results);
}

static int apply_row(struct machine *machine, uint64_t entry, const struct results_walk *walk)
{
	const struct log_session *row = &walk->row;
	if (row->session == 0)
		return 0;
	if (row->sequence == 0 || !machine_span_ok(row->sequence, row->count))
		return -EBADMSG;
	struct machine_session *session = find_session(machine, row->session);
	if (session == NULL)
		return 0;
	if (session->used != entry) {
		copy_session(&((struct slot *)session)->before, session);
		session->used = entry;
	}
	return results_add(session->results, &session->count, walk, entry) ? 0 : -EBADMSG;
}

/* Makes the sessions that the entry has changed what they were before it. */
static void undo(struct machine *machine, uint64_t entry)
{
	for (size_t i = 0; i < machine->session_count; i++)
		if (machine->sessions[i]->used == entry)
			copy_session(machine->sessions[i], &((struct slot *)machine->sessions[i])->before);
}

/* ---- Entries ---- */

/* Damage may hide the entry that raised the level. */
static bool has_level(const struct machine *machine, uint32_t level)
{
	return catalog_level(&machine->logs) >= level || machine->logs.lost;
}

/* Takes in the rows of sessions, and checks those of producers. Returns how many of these there are, or an error. */
static int apply_records(struct machine *machine, const struct log_frame *frame, const struct log_header *header)
{
	int produced = 0;
	if (header->count > UINT64_MAX - header->first_offset)
		return -EBADMSG;
	for (struct results_walk walk = {0}; results_walk_on(&walk, frame); produced += walk.produced) {
		if (walk.produced ? !walk.aligned || !has_level(machine, PRODUCERS_LEVEL)
		                  : apply_row(machine, header->entry, &walk) != 0) {
			undo(machine, header->entry);
			return -EBADMSG;
		}
	}
	return produced;
}

static void note_producers(struct producers *table, const struct log_frame *frame)
{
	for (struct results_walk walk = {0}; results_walk_on(&walk, frame);)
		if (walk.produced && walk.offset < LOG_RUN_VOID)
			producers_note(table, producers_find(table, walk.batch.producer.id, walk.batch.log),
			               &walk.batch, walk.offset);
}

static int apply_setting(struct machine *machine, const struct control *control, uint64_t entry)
{
	struct settings *settings;
	int rc = settings_change(machine->settings, control, entry, &settings);
	if (rc != 0)
		return rc == -ENOSPC ? -EBADMSG : rc;
	settings_unref(machine->settings);
	machine->settings = settings;
	return 0;
}

/* After a configuration of one member, which the recovery appends first. */
static bool can_recover(const struct machine *machine, const struct control *control)
{
	return origin_follows(control->cluster, machine->cluster) && machine->before.entry != 0;
}

static bool own_control_fits(const struct machine *machine, const struct log_header *header,
                             const struct control *control)
{
	switch (control->type) {
	case CONTROL_SESSION:
	case CONTROL_RETAIN:
	case CONTROL_SETTING:
		return true;
	case CONTROL_TRIM:
		return control->offset <= header->first_offset;
	case CONTROL_RECOVER:
		return can_recover(machine, control);
	case CONTROL_PRODUCER:
		return producers_can_issue(&machine->producers, control->producer);
	default:
		return false;
	}
}

/* Decodes a frame's control, and checks it if the machine is its owner. -EBADMSG. */
static int read_control(const struct machine *machine, const struct log_frame *frame, struct control *control)
{
	const struct log_header *header = log_frame_header(frame);
	const void *data;
	uint32_t size;
	if (header->count != 1)
		return -EBADMSG;
	log_frame_item(frame, 0, &data, &size);
	if (control_decode(data, size, control) != 0)
		return -EBADMSG;
	const struct control_row row = control_row(control->type);
	if (row.owner != CONTROL_OF_MACHINE)
		return 0;
	return has_level(machine, row.level) && own_control_fits(machine, header, control) ? 0 : -EBADMSG;
}

static int apply_control(struct machine *machine, const struct log_frame *frame, const struct log_header *header)
{
	struct control control;
	const int rc = read_control(machine, frame, &control);
	if (rc != 0)
		return rc;
	switch (control.type) {
	case CONTROL_SESSION:
		return machine_open_session(machine, header->entry, control.session_key);
	case CONTROL_TRIM:
		if (control.offset > machine->first_offset)
			machine->first_offset = control.offset;
		return 0;
	case CONTROL_RETAIN:
		machine->retain_bytes = control.retain_bytes;
		machine->retain_ns = control.retain_ns;
		return 0;
	case CONTROL_SETTING:
		return apply_setting(machine, &control, header->entry);
	case CONTROL_RECOVER:
		machine->cluster = control.cluster;
		return 0;
	case CONTROL_PRODUCER:
		producers_issue(&machine->producers, control.producer);
		return 0;
	case CONTROL_REMOVE_LOG:
		producers_remove_log(&machine->producers, control.log);
		return 0;
	default:
		return 0; /* the table's */
	}
}

int machine_members_decode(struct machine_members *members, const struct log_frame *frame)
{
	const struct log_header *header = log_frame_header(frame);
	const void *data;
	uint32_t size;
	*members = (struct machine_members){.entry = header->entry};
	if (header->type != LOG_CONFIGURATION || header->count != 1)
		return -EBADMSG;
	log_frame_item(frame, 0, &data, &size);
	return configuration_decode(data, size, members->members, &members->count);
}

bool machine_is_only_voter(const struct machine_members *members, uint64_t id)
{
	return machine_voters(members) == 1 && machine_is_voter(members, id);
}

size_t machine_voters(const struct machine_members *members)
{
	size_t voters = 0;
	for (size_t i = 0; i < members->count; i++)
		voters += members->members[i].role == SERVICE_VOTER;
	return voters;
}

bool machine_is_voter(const struct machine_members *members, uint64_t id)
{
	for (size_t i = 0; i < members->count; i++)
		if (members->members[i].id == id)
			return members->members[i].role == SERVICE_VOTER;
	return false;
}

bool machine_members_has(const struct machine_members *members, uint64_t id)
{
	for (size_t i = 0; i < members->count; i++)
		if (members->members[i].id == id)
			return true;
	return false;
}

static int apply_configuration(struct machine *machine, const struct log_frame *frame)
{
	struct machine_members members;
	int rc = machine_members_decode(&members, frame);
	if (rc != 0)
		return rc;
	if (machine->members.entry == 0)
		machine->cluster = members.members[0].id;
	machine->before = machine->members;
	machine->members = members;
	return 0;
}

int machine_apply(struct machine *machine, const struct log_frame *frame)
{
	const struct log_header *header = log_frame_header(frame);
	struct catalog_change change;
	if (header->entry == 0 || header->entry != machine->entry + 1)
		return -EBADMSG;
	/* Only records change both the table and the rest: their sessions go first, which can be undone. */
	catalog_change_of(frame, &change);
	const int produced = header->type == LOG_RECORDS ? apply_records(machine, frame, header) : 0;
	int rc = produced <= 0 ? produced
	                       : producers_reserve(&machine->producers,
	                                           MIN(machine->producers.count + (uint32_t)produced, PRODUCERS_MAX));
	if (rc == 0)
		rc = catalog_apply(&machine->logs, &change);
	if (rc != 0) {
		undo(machine, header->entry);
		return rc;
	}
	switch (header->type) {
	case LOG_CONTROL:
		rc = apply_control(machine, frame, header);
		break;
	case LOG_CONFIGURATION:
		rc = apply_configuration(machine, frame);
		break;
	case LOG_RECORDS:
		if (produced > 0)
			note_producers(&machine->producers, frame);
		break;
	case LOG_BARRIER:
		break;
	}
	if (rc == 0)
		machine->entry = header->entry;
	return rc;
}

static int check_control(const struct machine *machine, const struct log_frame *frame, const struct log_header *header)
{
	struct control control;
	struct settings *settings;
	int rc = read_control(machine, frame, &control);
	if (rc != 0 || control.type != CONTROL_SETTING)
		return rc;
	rc = settings_change(machine->settings, &control, header->entry, &settings);
	if (rc == 0)
		settings_unref(settings);
	return rc == -ENOSPC ? -EBADMSG : rc;
}

int machine_check(struct machine *machine, const struct log_frame *frame)
{
	const struct log_header *header = log_frame_header(frame);
	struct machine_members members;
	struct catalog_change change;
	catalog_change_of(frame, &change);
	if (header->entry != machine->entry + 1 || catalog_check(&machine->logs, &change) != 0)
		return -EBADMSG;
	switch (header->type) {
	case LOG_RECORDS:
		if (apply_records(machine, frame, header) < 0)
			return -EBADMSG;
		undo(machine, header->entry);
		return 0;
	case LOG_CONTROL:
		return check_control(machine, frame, header);
	case LOG_CONFIGURATION:
		return machine_members_decode(&members, frame);
	case LOG_BARRIER:
		return 0;
	}
	return -EBADMSG;
}

enum machine_answer machine_find(const struct machine *machine, uint64_t session, uint64_t key, uint64_t sequence,
                                 uint32_t count, struct machine_result *result)
{
	if (sequence == 0 || !machine_span_ok(sequence, count))
		return MACHINE_INVALID;
	const struct machine_session *found = find_session(machine, session);
	if (found == NULL)
		return MACHINE_ENDED;
	if (found->key != key && !MUTANT(KEY_NOT_CHECKED))
		return MACHINE_INVALID;
	return results_find(found->results, found->count, sequence, count, result);
}

const struct machine_result *machine_previous(const struct machine *machine, uint64_t session, uint64_t sequence)
{
	const struct machine_session *found = find_session(machine, session);
	return found != NULL ? results_previous(found->results, found->count, sequence) : NULL;
}
