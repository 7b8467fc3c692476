/* Checks the answers that clients get. An acknowledged append is durable on a majority, and in the log once; a refused
 * one is never there. A client can go on with an evicted session for DEDUP_GRACE_MS, unless the leader forgot it.
 * What a member remembers of such a session agrees with the committed log. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "log/blocks.h"
#include "tests/sim/check.h"
#include "tests/sim/client.h"
#include "tests/sim/queue/letters.h"
#include "tests/sim/look.h"
#include "tests/sim/sim.h"

/* An answer may come that much after its deadline. */
#define LATE_US (2 * WORLD_SECOND)

uint64_t check_term_of(const struct log_term *terms, size_t count, uint64_t entry)
{
	for (size_t i = 0; i < count; i++)
		if (entry <= terms[i].last_entry)
			return terms[i].term;
	return 0;
}

/* ---- Appends ---- */

bool check_is_at(const struct check_append *append, uint64_t offset)
{
	const struct check_log *log = &append->sim->check.logs[append->log];
	if (!check_is_loose(append))
		return append->of->placed && append->of->place == offset;
	return offset < log->next_offset && log->records[offset].append == append->of->number &&
	       log->records[offset].i == 0;
}

/* Whether the member, as far as it knows, has the log: a spare has not, nor one that is removed. */
static bool knows_log(const struct node *node)
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	size_t count = service_members(node->service, members, SERVICE_MEMBERS_MAX);
	for (size_t i = 0; i < count; i++)
		if (members[i].id == node->id)
			return members[i].role != SERVICE_SPARE && !look_removed(node->cluster);
	return false;
}

static void acknowledged(struct check_append *append)
{
	struct sim *sim = append->sim;
	struct check_log *log = &sim->check.logs[append->log];
	struct node *node = append->node;
	struct check_append *of = append->of;
	uint64_t first_offset = append->append.first_offset;
	if (append->wrong)
		world_break(&sim->world, "%s acknowledges append %" PRIu64 ", under another key than its session has",
		            node->name, append->number);
	/* Its entry has rotted on the only member that was seen to commit it: the others show it later, if there are any. */
	if (!of->placed && node->checked < look_commit(node->cluster)) {
		shares_judge(sim, SHARE_ACK_DURABLE, true);
		of->unseen = true;
		append->fate = CHECK_DONE;
		append->first_offset = first_offset;
		sim->counts.acknowledged++;
		return;
	}
	if (!check_is_at(append, first_offset) && !(check_is_loose(append) && check_lags(sim))) {
		world_break(&sim->world,
		            "%s acknowledges append %" PRIu64 " at %" PRIu64 ", and it is not committed there",
		            node->name, append->number, first_offset);
		return;
	}
	append->fate = CHECK_DONE;
	append->first_offset = first_offset;
	sim->counts.acknowledged++;
	sim->counts.events[SIM_REPEATED] += append->stream != NULL && append != of && append->floor > first_offset;
	if (!check_durable(sim, log->records[of->place].entry, SHARE_ACK_DURABLE))
		world_break(&sim->world, "append %" PRIu64 " is acknowledged, and is durable on no majority",
		            append->number);
	if (first_offset + append->count > log->acknowledged)
		log->acknowledged = first_offset + append->count;
	struct service_log shown = {0};
	if (service_log(node->service, append->log, &shown) != 0 && log->removed != 0)
		return;
	/* guide/guarantees.md: a member "whose damage hides where a log ends goes on serving what it has". */
	if (shown.next_offset < first_offset + append->count && check_has_log(node) && knows_log(node) &&
	    !look_logs_lost(node->cluster))
		world_break(&sim->world,
		            "%s acknowledges append %" PRIu64 " at %" PRIu64 ", and shows %" PRIu64
		            " as the next offset",
		            node->name, append->number, first_offset, shown.next_offset);
}

static bool has_session(const struct machine *machine, uint64_t id)
{
	for (size_t i = 0; i < machine->session_count; i++)
		if (machine->sessions[i]->id == id)
			return true;
	return false;
}

static bool is_broken(const struct check_append *append)
{
	return excuses_broken_since(append->node, append->sent_us);
}

/* Whether some leader's state machine can lack the session. */
static bool may_be_evicted(const struct check_append *append)
{
	const struct sim *sim = append->sim;
	if (!has_session(&sim->check.machine, append->session.id))
		return true;
	for (unsigned i = 0; i < sim->node_count; i++)
		if (node_up(&sim->nodes[i]) && look_machine(sim->nodes[i].cluster)->entry >= append->session.id &&
		    !has_session(look_machine(sim->nodes[i].cluster), append->session.id))
			return true;
	return false;
}

/* Whether some leader can say that the session has ended. An evicted one lasts as cluster/machine/dedup.h says. */
static bool may_have_ended(const struct check_append *append)
{
	const bool is_old = append->sim->world.now_us >= append->opening_us + EXCUSES_GRACE_US;
	return is_broken(append) ||
	       (may_be_evicted(append) &&
	        (append->wrong || excuses_forgotten_since(append->sim, append->session.id, append->sent_us) ||
	         (is_old && excuses_settled_since(append->sim, append->sent_us))));
}

/* The checker cannot know a committed entry that only a member with a bad sector has shown so far. */
static uint64_t committed_end(const struct check_append *append)
{
	struct service_log shown;
	if (look_commit(append->node->cluster) > append->sim->check.last &&
	    service_log(append->node->service, append->log, &shown) == 0)
		return shown.next_offset;
	return append->sim->check.logs[append->log].next_offset;
}

static bool has_rule(const struct check_append *append, enum excuses_rule rule)
{
	return excuses_rule_since(append->node, append->log, rule, append->sent_us);
}

/* Whether the reason to refuse it is one. */
static bool well_refused(const struct check_append *append, int status)
{
	const struct sim *sim = append->sim;
	bool conditional = append->expected != SERVICE_ANYWHERE && append->of->chained == NULL;
	switch (status) {
	case -EEXIST:
		return append->of->chained != NULL || (conditional && committed_end(append) > append->expected);
	case -ENXIO:
		return conditional && append->floor < append->expected;
	case -EKEYEXPIRED:
		return append->session.id != 0 && may_have_ended(append);
	case -EINVAL:
		return append->wrong;
	case -EALREADY:
	case -EILSEQ:
	case -EKEYREVOKED:
	case -ENOKEY:
		return check_producer_refused(append, status);
	case -ENOPROTOOPT:
	case -EREMOTEIO:
		return ids_may_refuse(append, status);
	case -EIDRM:
	case -EUCLEAN:
		return check_absence(append->node, append->log, status);
	case -EPROTONOSUPPORT:
		return append->of->attributed && !append->sure &&
		       excuses_below_since(append->node,
		                           append->of->due_time.ns != 0 ? SERVICE_AGENDA_LEVEL : PRODUCERS_LEVEL,
		                           append->sent_us);
	case -ENODATA:
		return append->of->key_count == 0 && has_rule(append, EXCUSES_COMPACT);
	case -EDQUOT: /* a repeat under a session shares the verdict on an earlier try that is still pending */
		return space_may_refuse(append->node, append->log, (append->session.id ? append->of : append)->sent_us);
	case -ERANGE: /* an age would drop the record before it is due */
		return append->of->due_time.ns != 0 && has_rule(append, EXCUSES_AGE);
	case -ENOSPC:
		return excuses_short_since(sim, append->sent_us);
	case -EHOSTUNREACH:
	case -ESHUTDOWN:
	case -EAGAIN:
		return true;
	default:
		return false;
	}
}

static void refused(struct check_append *append, int status)
{
	struct sim *sim = append->sim;
	append->fate = CHECK_REFUSED;
	append->of->alive -= status != -EALREADY; /* which says that it is there, perhaps by this very call */
	sim->counts.refused++;
	/* What is not known of another time that it was given may have come true. */
	if (append->of->placed && append->of->alive == 0)
		world_break(&sim->world, "append %" PRIu64 " is refused (%d), and is committed at %" PRIu64,
		            append->number, status, append->of->place);
	if (!well_refused(append, status))
		world_break(&sim->world, "append %" PRIu64 " is refused with %d, without reason", append->number,
		            status);
}

/* Whether an append without a deadline may fail for another reason than its content. reference/consistency.md: "The
 * only member of a cluster uses no session for its own mount". */
static bool may_give_up(const struct check_append *append)
{
	struct service_state state;
	service_state(append->node->service, &state);
	return append->node->stopping || state.removed || is_broken(append) ||
	       client_sees(append->node, append->log).id != append->log ||
	       (append->lone_term != 0 && append->lone_term != look_term(append->node->cluster)) ||
	       (append->session.id != 0 ? may_have_ended(append)
	                                : excuses_evicted_since(append->node, append->sent_us));
}

void check_answer(struct check_append *append, int status)
{
	struct sim *sim = append->sim;
	if (append->node->dying || node_mute(append->node))
		return;
	if (append->fate != CHECK_PENDING || append->life != append->node->life) {
		world_break(&sim->world, "append %" PRIu64 " is answered twice", append->number);
		return;
	}
	append->status = status;
	world_trace(&sim->world, "%s answers append %" PRIu64 " (%u records, to be at %" PRId64 ") with %d, %" PRIu64,
	            append->node->name, append->number, append->count, (int64_t)append->expected, status,
	            append->append.first_offset);
	world_mix(&sim->world, append->number * 3 + (uint64_t)(status == 0));
	check_member(append->node);
	shares_judge(sim, SHARE_NO_SPACE, excuses_short_since(sim, append->sent_us));
	if (append->session.id != 0)
		shares_judge(sim, SHARE_SESSION, is_broken(append));
	if (append->of->id.used)
		ids_check_answer(append, status);
	if (append->sure && !shares_judge(sim, SHARE_SURE, excuses_fetching(append->node)) && status == -ETIMEDOUT)
		append->sure = false;
	if (append->patient)
		shares_judge(sim, SHARE_PATIENT, may_give_up(append));
	if (status == 0) {
		append->node->acknowledged_us = sim->world.now_us;
		acknowledged(append);
	} else if (append->sure && append->expected == SERVICE_ANYWHERE && status != -EIDRM && status != -ENODATA &&
	           status != -EDQUOT && status != -ERANGE) {
		world_break(&sim->world, "append %" PRIu64 " is answered with %d, and hardly a message was lost",
		            append->number, status);
	} else if (append->patient && (status == -ETIMEDOUT || status == -EHOSTUNREACH) && !may_give_up(append)) {
		world_break(&sim->world, "append %" PRIu64 " has no deadline, and is given up with %d", append->number,
		            status);
	} else if (status == -ETIMEDOUT || status == -ECONNABORTED) {
		append->fate = CHECK_UNKNOWN;
		sim->counts.unknown++;
	} else {
		refused(append, status);
	}
}

void check_no_answers(struct node *node)
{
	struct check *check = &node->sim->check;
	for (uint64_t i = check->settled; i < check->append_count; i++) {
		struct check_append *append = check->appends[i];
		if (append->fate != CHECK_PENDING || append->node != node)
			continue;
		append->fate = CHECK_UNKNOWN;
		node->sim->counts.unknown++;
	}
}

void check_stopped(struct node *node)
{
	struct check *check = &node->sim->check;
	for (uint64_t i = check->settled; i < check->append_count; i++)
		if (check->appends[i]->fate == CHECK_PENDING && check->appends[i]->node == node)
			world_break(&node->sim->world, "%s has stopped, and append %" PRIu64 " is not answered",
			            node->name, i);
}

void check_deadlines(struct sim *sim)
{
	struct check *check = &sim->check;
	while (check->settled < check->append_count && check->appends[check->settled]->fate != CHECK_PENDING)
		check->settled++;
	for (uint64_t i = check->settled; i < check->append_count; i++) {
		const struct check_append *append = check->appends[i];
		if (append->fate == CHECK_PENDING && !append->patient &&
		    append->deadline_us + append->node->paused_us + LATE_US < sim->world.now_us)
			world_break(&sim->world, "append %" PRIu64 " to %s is not answered %u s after its deadline",
			            append->number, append->node->name, LATE_US / WORLD_SECOND);
	}
}

/* ---- Reads ---- */

static bool same_stream(const struct check *check, const struct service_read *read)
{
	const struct check_log *log = &check->logs[read->log];
	const unsigned char *data = read->data;
	uint64_t position = read->position;
	uint32_t size = read->data_size;
	uint64_t low = 0, high = log->next_offset;
	if (size == 0)
		return true;
	if (position + size > log->stream_size)
		return false;
	while (high - low > 1) {
		uint64_t middle = low + (high - low) / 2;
		if (log->records[middle].position <= position)
			low = middle;
		else
			high = middle;
	}
	for (uint64_t offset = low; size > 0; offset++) {
		const struct check_record *record = &log->records[offset];
		uint32_t skip = (uint32_t)(position - record->position);
		uint32_t part = record->size - skip < size ? record->size - skip : size;
		if (memcmp(check_bytes(check, record) + skip, data, part) != 0)
			return false;
		data += part;
		size -= part;
		position += part;
	}
	return true;
}

static bool same_record(const struct check *check, const struct service_read *read)
{
	const struct check_log *log = &check->logs[read->log];
	if (read->offset >= log->next_offset)
		return false;
	const struct check_record *record = &log->records[read->offset];
	const bool newline = service_attributes_newline(read->record.attributes);
	if (read->record.newline != newline || !letters_same_attributes(check, record, read->record.attributes))
		return false;
	if (read->record.offset != read->offset || read->record.size + newline != record->size ||
	    read->record.entry != record->entry || read->record.time_ns != record->time_ns ||
	    read->record.term != check->entries[record->entry].term)
		return false;
	if (read->kind == SERVICE_STAT)
		return true;
	return read->data_size + newline == record->size &&
	       (record->size == 0 || memcmp(check_bytes(check, record), read->data, record->size) == 0);
}

static bool same_block(const struct check *check, const struct service_read *read)
{
	struct buffer room = {0};
	struct log_block block;
	struct log_cursor cursor;
	bool same = log_block_decode(&block, read->data, read->data_size) == 0 &&
	            read->offset - block.offset < block.count &&
	            log_block_open(&cursor, &block, (const char *)read->data + LOG_BLOCK_HEAD_SIZE, &room) == 0;
	while (same && log_cursor_next(&cursor)) {
		const struct log_record *is = &cursor.record;
		struct service_read one = {.kind = SERVICE_RECORD,
		                           .log = read->log,
		                           .offset = is->offset,
		                           .record = {is->offset, is->entry, is->term, is->time_ns, is->size},
		                           .data = cursor.data};
		service_record_show(&one.record, (struct service_bytes){cursor.attributes.data, cursor.attributes.size},
		                    false);
		one.data_size = one.record.size;
		same = same_record(check, &one);
	}
	same = same && log_cursor_ended(&cursor, &block);
	buffer_finish(&room);
	return same;
}

static bool same_range(const struct check *check, const struct service_read *read)
{
	struct service_read one = {.kind = SERVICE_RECORD, .log = read->log, .offset = read->offset};
	for (uint32_t at = 0; service_read_next(read, &at, &one.record, &one.data); one.offset++) {
		one.data_size = one.record.size;
		if (!same_record(check, &one))
			return false;
	}
	return one.offset > read->offset;
}

/* Whether what was asked for may be gone. */
static bool may_be_trimmed(const struct check *check, const struct service_read *read)
{
	const struct check_log *log = &check->logs[read->log];
	return read->kind == SERVICE_STREAM ? read->position < check_position(log, log->first_offset)
	                                    : read->offset < log->first_offset;
}

/* Whether a node shows what the checker has not seen: what has rotted where it was committed first is seen once it is
 * mended, and of a damaged entry the records that are whole are served. */
static bool cannot_be_judged(const struct sim *sim, const struct service_read *read, uint64_t floor)
{
	const struct check_log *log = &sim->check.logs[read->log];
	bool stream = read->kind == SERVICE_STREAM;
	uint64_t end = stream ? read->position + read->data_size : read->offset + 1;
	if (read->kind == SERVICE_RANGE)
		end = floor;
	return excuses_hidden(sim) && end <= floor && end > (stream ? log->stream_size : log->next_offset);
}

/* Whether the member had what is asked for when it started, as it was committed: then it is there, or not known yet. */
static bool had_it(const struct node *node, const struct service_read *read)
{
	const struct check *check = &node->sim->check;
	const struct check_log *log = &check->logs[read->log];
	if (read->kind == SERVICE_STREAM || read->offset >= log->next_offset || schedule_damaged(node))
		return false;
	uint64_t entry = log->records[read->offset].entry;
	return entry <= node->opened_entry &&
	       check_term_of(node->opened_terms, node->opened_term_count, entry) == check->entries[entry].term;
}

void check_read(struct node *node, const struct service_read *read, int status, uint64_t floor)
{
	struct sim *sim = node->sim;
	struct check *check = &sim->check;
	uint64_t at = read->kind == SERVICE_STREAM ? read->position : read->offset;
	bool right = false;
	sim->counts.reads++;
	/* One that waited is answered in the step that commits what it asked for. */
	if (!node->dying)
		check_member(node);
	shares_judge(sim, SHARE_READ_ERROR, excuses_unreadable(node));
	if (status == 0 && !shares_judge(sim, SHARE_READ_BYTES, cannot_be_judged(sim, read, floor)))
		return;
	switch (status) {
	case 0:
		if (check->logs[read->log].owner != NULL)
			right = false;
		else if (read->kind == SERVICE_STREAM)
			right = same_stream(check, read) && (read->data_size > 0 || at >= floor);
		else if (read->kind == SERVICE_BLOCK)
			right = same_block(check, read);
		else
			right = read->kind == SERVICE_RANGE ? same_range(check, read) : same_record(check, read);
		break;
	case -EIDRM:
	case -EUCLEAN:
		right = check_absence(node, read->log, status);
		break;
	case -ENOENT:
		right = read->kind != SERVICE_STREAM && at >= floor && !had_it(node, read);
		break;
	case -ETIMEDOUT:
		/* After a restart it may lack records whose trim it has not applied again yet. */
		right = at >= floor || (sim->many && (may_be_trimmed(check, read) || excuses_read_waited(node)));
		break;
	case -ESTALE:
		right = may_be_trimmed(check, read) || check_lags(sim);
		break;
	case -EIO:
		right = excuses_unreadable(node);
		break;
	case -ESHUTDOWN:
	case -EHOSTUNREACH:
		right = true;
		break;
	default:
		break;
	}
	if (!right)
		world_break(&sim->world,
		            "%s answers a read (kind %d) of log %u at %" PRIu64
		            " with %d and %u bytes; it had shown %" PRIu64,
		            node->name, (int)read->kind, read->log, at, status, read->data_size, floor);
}

void check_end_answer(struct node *node, uint32_t id, uint64_t value, uint64_t floor)
{
	struct sim *sim = node->sim;
	const struct check_log *log = &sim->check.logs[id];
	/* What has rotted where it was committed first is seen once it is mended. */
	const bool judged = shares_judge(sim, SHARE_LOG_END, excuses_hidden(sim));
	if (value < floor || (value > log->next_offset && judged))
		world_break(&sim->world,
		            "%s says that the log ends at %" PRIu64 "; %" PRIu64
		            " were shown before the question, and %" PRIu64 " are committed",
		            node->name, value, floor, log->next_offset);
}

void check_condition(const struct check_append *append, uint64_t offset)
{
	const struct check_append *before = append->chained;
	struct world *world = &append->sim->world;
	if (before == NULL && append->expected != SERVICE_ANYWHERE && append->expected != offset)
		world_break(world,
		            "append %" PRIu64 " is committed at %" PRIu64 ", and was to be at %" PRIu64 " or nowhere",
		            append->number, offset, append->expected);
	const bool adjoins = append->expected == SERVICE_NEXT_TO_PREVIOUS;
	if (before != NULL && (!before->placed || (adjoins && before->place + before->count != offset)))
		world_break(world, "append %" PRIu64 " is committed at %" PRIu64 ", which breaks its chain",
		            append->number, offset);
}
