#include "tests/sim/queue/letters.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "cluster/machine/control.h"
#include "cluster/machine/marks.h"
#include "service/readers/letters.h"
#include "tests/sim/queue/jobs.h"
#include "tests/sim/sim.h"

#define TRACKERS_MAX 6u                         /* in a life: they take readers' ids */
#define SPARED_US (50 * (uint64_t)WORLD_SECOND) /* for at least so long retention waits for a dead letter */

/* An operator's redrive, which stays at one member. */
struct run {
	struct service_command command;
	struct service_redrive redrive;
	struct node *node;
	uint64_t life;
	uint64_t first; /* of its range */
	uint64_t since; /* the last entry that was committed when it began */
};

/* ---- The truth ---- */

static bool is_tracker(const struct check_reader *reader)
{
	return strcmp(reader->name, SERVICE_REDRIVE_READER) == 0;
}

void letters_follow(struct sim *sim, const struct control *control)
{
	const struct check_reader *reader = &sim->check.readers[control->reader];
	if ((control->type == CONTROL_MOVE_READER || control->type == CONTROL_REMOVE_READER) && is_tracker(reader))
		sim->check.logs[reader->log].forgotten = sim->check.last;
	/* A group's commit creates readers, too. */
	for (uint32_t i = 0; i < sim->check.machine.logs.readers.count; i++) {
		const struct service_reader *known = &sim->check.machine.logs.readers.rows[i]->reader;
		memcpy(sim->check.readers[known->id % CHECK_READERS_MAX].name, known->name, sizeof known->name);
	}
}

/* Whether a record is a letter of that reader, or of an earlier one with the same names. */
static bool is_letter_of(const struct check *check, const struct check_record *record, uint32_t id)
{
	const struct check_reader *origin = &check->readers[record->letter.reader], *reader = &check->readers[id];
	return record->letter.reader != 0 && strcmp(origin->name, reader->name) == 0 &&
	       strcmp(check->logs[origin->log].name, check->logs[reader->log].name) == 0;
}

/* Whether some run has asked to send the record to the log. */
static bool was_asked_for(const struct check *check, uint32_t from, const struct check_record *record, uint32_t log)
{
	for (uint32_t id = 1; id < CHECK_READERS_MAX; id++) {
		const struct check_reader *reader = &check->readers[id];
		const uint64_t asked = record->letter.reader == 0 ? reader->unlabelled_from : reader->redriven_from;
		if (reader->log == log && asked >> from & 1 &&
		    (record->letter.reader == 0 || is_letter_of(check, record, id)))
			return true;
	}
	return false;
}

/* The date in a header of the frame's only record, or 0. */
static uint64_t date_in(const struct log_frame *frame, const char *name)
{
	struct log_bytes notes = log_frame_notes(frame);
	const struct log_bytes note = notes.size > 0 ? log_notes_next(&notes) : notes;
	struct service_attributes attributes;
	struct service_due due = {0};
	service_attributes_decode(&attributes, (struct service_bytes){note.data, note.size});
	for (const struct service_header *header = attributes.headers;
	     header < attributes.headers + attributes.header_count; header++)
		if (keys_same(header->name, (struct service_bytes){name, (uint32_t)strlen(name)}))
			service_due_parse(&due, header->value.data, header->value.size, 0, NULL);
	return due.ns;
}

/* A redriven job waits for its letter's date, unless the leader's clock has passed that, or its level has no dates. */
static void check_revived(struct sim *sim, const struct log_frame *frame, struct check_record *copy)
{
	const uint64_t due_ns = date_in(frame, SERVICE_DUE_HEADER);
	if (due_ns != copy->letter.due_ns && !copy->changed && sim->check.machine.logs.level >= SERVICE_AGENDA_LEVEL &&
	    (due_ns != 0 || copy->letter.due_ns > times_leader_ns(sim, copy->seen_us)))
		world_break(&sim->world, "entry %" PRIu64 " redrives a job with another due time than its letter has",
		            sim->check.last);
	copy->due_time = (struct service_due){true, due_ns};
}

/* The letter of a job with a date has that date, unless it had come for the leader that wrote the letter. */
static void check_dated(struct sim *sim, const struct check_job *job, uint64_t due_ns)
{
	const struct agenda_slip *slip = agenda_slip(job);
	if (due_ns == 0 && slip != NULL && slip->cause == SERVICE_CAUSE_DUE_AT && job->wakes.until_us == 0 &&
	    slip->time_ns > shifts_shown_ns(sim, sim->check.entries[sim->check.last].term))
		world_break(&sim->world, "the dead letter in entry %" PRIu64 " lacks its job's date", sim->check.last);
}

static uint32_t take_redriven(struct sim *sim, const struct log_frame *frame, const struct marks_change *aside,
                              struct check_record *copy)
{
	const struct log_run *run;
	const uint32_t from = sim->check.readers[aside->reader].log;
	log_frame_runs(frame, &run);
	check_redriven(sim, aside);
	/* A change of a key may have taken a letter's headers along. */
	if (!copy->changed && !was_asked_for(&sim->check, from, copy, run->log))
		world_break(&sim->world,
		            "record %" PRIu64 " of log %u is sent to log %u, and nobody has asked for that",
		            aside->offset, from, run->log);
	pairs_use(sim, run->log, FEATURE_REDRIVE);
	check_revived(sim, frame, copy);
	copy->letter = (struct check_letter){0};
	return run->log;
}

uint32_t letters_take(struct sim *sim, const struct log_frame *frame, const struct marks_change *aside,
                      struct check_record *copy)
{
	struct check_reader *reader = &sim->check.readers[aside->reader];
	size_t size;
	const void *bytes = log_frame_bytes(frame, &size);
	*copy = sim->check.logs[reader->log].records[aside->offset];
	/* Workers may set a tracker's records aside, too. */
	if (is_tracker(reader) && memmem(bytes, size, "clog.reader", strlen("clog.reader")) == NULL)
		return take_redriven(sim, frame, aside, copy);
	check_set_aside(sim, aside);
	pairs_use(sim, reader->log, FEATURE_DEAD_LETTERS);
	const struct check_job *job = &reader->jobs[aside->offset];
	/* A `release TIME` for which the disk has no room stays in the leader's memory, with its newer reason. */
	const bool unsaved = job->released && strcmp(job->slip.reason, JOBS_REASON) != 0 &&
	                     excuses_short_since(sim, check_seen_us(sim, job->slip.entry)) &&
	                     memmem(bytes, size, JOBS_REASON, strlen(JOBS_REASON)) != NULL;
	if (agenda_slip(job) != NULL && job->slip.reason[0] != '\0' &&
	    shares_judge(sim, SHARE_REASON, excuses_blind(sim) || unsaved) &&
	    memmem(bytes, size, job->slip.reason, strlen(job->slip.reason)) == NULL)
		world_break(&sim->world,
		            "the dead letter of record %" PRIu64 " of reader %u lacks the reason in its slip",
		            aside->offset, aside->reader);
	copy->letter = (struct check_letter){aside->reader, job->failures, aside->offset,
	                                     date_in(frame, "clog.was_due")};
	copy->due_time = (struct service_due){0};
	check_dated(sim, job, copy->letter.due_ns);
	return reader->delivery.dead_letter;
}

struct check_record letters_copy_of(const struct check_record *taken)
{
	return (struct check_record){.append = taken->append,
	                             .i = taken->i,
	                             .letter = taken->letter,
	                             .moved = true,
	                             .due_time = taken->due_time};
}

static void check_rescued(struct sim *sim, uint32_t id, uint64_t offset)
{
	const struct check_reader *reader = &sim->check.readers[id];
	const struct check_record *records = sim->check.logs[reader->log].records;
	for (uint64_t at = check_first_open(sim, reader); at < MIN(offset, reader->job_count); at++) {
		const struct check_job *job = &reader->jobs[at];
		if (!job->acknowledged && (job->failures > 0 || job->slip.entry != 0) &&
		    sim->world.now_us < records[at].seen_us + SPARED_US)
			world_break(&sim->world, "retention drops record %" PRIu64 " of reader %u, which waits", at,
			            id);
	}
}

void letters_check_expiry(struct sim *sim, uint32_t log, uint64_t offset)
{
	if (excuses_capped(sim, log))
		return;
	for (uint32_t id = 1; id < CHECK_READERS_MAX; id++) {
		const struct check_reader *reader = &sim->check.readers[id];
		if (check_reader_exists(sim, id) && reader->log == log && reader->delivery.attempts != 0 &&
		    !reader->keep && (reader->holder == 0 || reader->holder == READERS_WORKERS) &&
		    shares_judge(sim, SHARE_EXPIRY_JOBS, excuses_filling(sim)))
			check_rescued(sim, id, offset);
	}
}

/* Whether a record leaves its key's value, or its absence, as it was. */
static bool keeps_value(const struct check_log *log, const struct check_record *record, uint64_t version)
{
	if (version == SERVICE_VERSION_NONE || record->null)
		return version == SERVICE_VERSION_NONE && record->null;
	const struct check_record *old = &log->records[version];
	return keys_same(
		(struct service_bytes){old->bytes, old->size - service_attributes_newline(old->attributes)},
		(struct service_bytes){record->bytes, record->size - service_attributes_newline(record->attributes)});
}

/* A change of a key may have taken a letter's headers along. */
static bool has_labels(const struct check_record *record)
{
	return memmem(record->attributes.data, record->attributes.size, "clog.offset", strlen("clog.offset")) != NULL;
}

void letters_check_key(struct sim *sim, struct check_log *log, const struct check_record *original)
{
	struct check_record *copy = &log->records[log->next_offset - 1];
	const bool goes_back = copy->letter.reader == 0;
	const unsigned key = original->key != 0 ? original->key : original->hidden_key;
	copy->key_is_buried = !goes_back && original->key == 0;
	if (goes_back ? original->key_is_buried && copy->key == 0
	              : copy->key == 0 && (log->era.compact || original->key == 0))
		copy->hidden_key = key;
	else if (copy->key != key)
		world_break(&sim->world, "entry %" PRIu64 " copies a record under another key", sim->check.last);
	if (!log->era.compact || copy->key == 0)
		return;
	const uint64_t version = keys_version(log, key, log->era.start, log->next_offset - 1);
	if (goes_back ? !keeps_value(log, copy, version)
	              : version != SERVICE_VERSION_NONE && !has_labels(&log->records[version]))
		world_break(&sim->world, "a %s changes the value of key %u in log %td",
		            goes_back ? "redrive" : "dead letter", key, log - sim->check.logs);
}

static void add_header(struct service_attributes *attributes, const char *name, const char *value)
{
	service_attributes_add(attributes, (struct service_bytes){name, (uint32_t)strlen(name)},
	                       (struct service_bytes){value, (uint32_t)strlen(value)});
}

/* Removes the headers with due times. Those of a moved record are checked when it is committed. */
static struct service_bytes without_due_time(struct service_bytes encoded, unsigned char *code)
{
	struct service_attributes attributes;
	uint32_t count = 0;
	if (service_attributes_decode(&attributes, encoded) != 0)
		return encoded;
	service_due_remove(&attributes);
	for (uint32_t i = 0; i < attributes.header_count; i++)
		if (!keys_same(attributes.headers[i].name,
		               (struct service_bytes){"clog.was_due", strlen("clog.was_due")}))
			attributes.headers[count++] = attributes.headers[i];
	attributes.header_count = count;
	service_attributes_encode(&attributes, code);
	return (struct service_bytes){code, (uint32_t)service_attributes_size(&attributes)};
}

static struct service_bytes with_hidden_key(struct service_bytes encoded, unsigned char *code)
{
	struct service_attributes attributes;
	service_attributes_decode(&attributes, encoded);
	service_attributes_add(&attributes, (struct service_bytes){"clog.key", strlen("clog.key")}, attributes.key);
	attributes.key = (struct service_bytes){0};
	service_attributes_encode(&attributes, code);
	return (struct service_bytes){code, (uint32_t)service_attributes_size(&attributes)};
}

bool letters_same_attributes(const struct check *check, const struct check_record *record, struct service_bytes given)
{
	unsigned char own[CHECK_ATTRIBUTES_SIZE_MAX], code[CHECK_ATTRIBUTES_SIZE_MAX + 3 * SERVICE_LOG_NAME_SIZE];
	unsigned char undated[CHECK_ATTRIBUTES_SIZE_MAX], given_undated[sizeof code + SERVICE_FAILURE_SIZE];
	if (record->bytes != NULL && !keys_same(given, record->attributes))
		return false;
	if (record->append == CHECK_NO_APPEND)
		return true;
	struct service_bytes wanted = check_attributes(check->appends[record->append], record->i, own);
	if (record->moved && given.size <= sizeof given_undated) {
		wanted = without_due_time(wanted, undated);
		given = without_due_time(given, given_undated);
	}
	if (record->letter.reader == 0)
		return keys_same(given, record->hidden_key != 0 ? with_hidden_key(wanted, code) : wanted);
	const struct check_reader *origin = &check->readers[record->letter.reader];
	struct service_attributes attributes, found;
	char offset[24], attempts[12];
	snprintf(offset, sizeof offset, "%" PRIu64, record->letter.offset);
	snprintf(attempts, sizeof attempts, "%u", record->letter.attempts);
	service_attributes_decode(&attributes, wanted);
	if (record->hidden_key != 0)
		attributes.key = (struct service_bytes){0};
	/* A letter of a letter keeps the header with the hidden key, before its new labels. */
	if (service_attributes_decode(&found, given) != 0)
		return false;
	const struct service_header *next = &found.headers[attributes.header_count];
	if (record->hidden_key != 0 && found.header_count > attributes.header_count &&
	    keys_same(next->name, (struct service_bytes){"clog.key", strlen("clog.key")}))
		service_attributes_add(&attributes, next->name, next->value);
	add_header(&attributes, "clog.log", check->logs[origin->log].name);
	add_header(&attributes, "clog.reader", origin->name);
	add_header(&attributes, "clog.offset", offset);
	add_header(&attributes, "clog.attempts", attempts);
	service_attributes_encode(&attributes, code);
	const uint32_t size = (uint32_t)service_attributes_size(&attributes);
	/* A reason may follow, if the leader knew it, and a hidden key. */
	return given.size >= size && memcmp(given.data, code, size) == 0 &&
	       found.header_count <= attributes.header_count + 1 + (record->hidden_key != 0);
}

/* ---- Runs ---- */

/* The last tracker that a log has had, or NULL. */
static const struct check_reader *tracker_of(const struct check *check, uint32_t log)
{
	for (uint32_t id = CHECK_READERS_MAX - 1; id > 0; id--)
		if (check->readers[id].log == log && is_tracker(&check->readers[id]))
			return &check->readers[id];
	return NULL;
}

/* A run has succeeded: none of its reader's letters in its range waits, but those that it has counted. */
static void check_complete(struct sim *sim, const struct run *run)
{
	const struct check *check = &sim->check;
	const struct check_log *log = &check->logs[run->redrive.from];
	const struct check_reader *tracker = tracker_of(check, run->redrive.from);
	/* A user who moves the tracker back, or removes it, makes letters wait again. */
	if (log->forgotten > run->since ||
	    !shares_judge(sim, SHARE_REDRIVE, check_lags(sim) || run->redrive.damaged > 0))
		return;
	uint64_t outdated = run->redrive.outdated;
	for (uint64_t at = MAX(run->first, log->first_offset); at < run->redrive.end; at++) {
		const bool done = tracker != NULL && !tracker->removed &&
		                  (at < tracker->offset || (at < tracker->job_count && tracker->jobs[at].acknowledged));
		if (!done && is_letter_of(check, &log->records[at], run->command.reader) && outdated-- == 0)
			world_break(&sim->world, "%s ends a redrive, and letter %" PRIu64 " of log %u still waits",
			            run->node->name, at, run->redrive.from);
	}
}

static void answered(struct service_command *command, void *arg);

static void ask(struct run *run)
{
	if (service_command(run->node->service, &run->command, answered, run) != SERVICE_PENDING)
		free(run);
}

static void answered(struct service_command *command, void *arg)
{
	struct run *run = arg;
	struct node *node = run->node;
	const bool succeeded = !node_mute(node) && node->life == run->life && command->status == 0;
	world_trace(&node->sim->world, "%s answers a redrive with %d: %" PRIu64 " sent, at %" PRIu64 " of %" PRIu64,
	            node->name, command->status, run->redrive.sent, run->redrive.offset, run->redrive.end);
	if (succeeded && run->redrive.offset < run->redrive.end) {
		ask(run);
		return;
	}
	if (succeeded) {
		check_member(node);
		check_complete(node->sim, run);
	}
	free(run);
}

static void begin(struct node *node, uint32_t id, uint32_t from)
{
	struct sim *sim = node->sim;
	struct check_reader *reader = &sim->check.readers[id];
	struct run *run = world_allocate(NULL, sizeof *run);
	*run = (struct run){
		.command = {.kind = SERVICE_REDRIVE, .log = reader->log, .reader = id, .redrive = &run->redrive},
		.redrive = {.from = from, .end = SERVICE_REDRIVE_ALL},
		.node = node,
		.life = node->life,
		.since = sim->check.last};
	if (world_chance(&sim->world, 300)) {
		run->redrive.offset = run->first = world_between(&sim->world, 0, sim->check.logs[from].next_offset);
		run->redrive.end = run->first + world_between(&sim->world, 1, 8);
		run->redrive.with_unlabelled = world_chance(&sim->world, 300);
	}
	reader->redriven_from |= (uint64_t)1 << from;
	reader->unlabelled_from |= (uint64_t)run->redrive.with_unlabelled << from;
	ask(run);
	node_after(node);
}

/* Picks a log whose last letters include one of an existing reader. False if there is none. */
static bool pick(struct sim *sim, uint32_t *reader, uint32_t *from)
{
	const struct check *check = &sim->check;
	const uint32_t start = (uint32_t)world_between(&sim->world, 0, check->log_count - 1);
	for (uint32_t i = 0; i < check->log_count; i++) {
		*from = (start + i) % check->log_count;
		const struct check_log *log = &check->logs[*from];
		for (uint64_t at = log->next_offset; at > log->first_offset; at--) {
			*reader = log->records[at - 1].letter.reader;
			if (*reader != 0 && check_reader_exists(sim, *reader))
				return true;
		}
	}
	return false;
}

static void fire(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	uint32_t reader, from, trackers = 0;
	if (sim->schedule.calm || sim->schedule.hushed)
		return;
	for (uint32_t id = 1; id < CHECK_READERS_MAX; id++)
		trackers += is_tracker(&sim->check.readers[id]);
	const bool wanted = trackers < TRACKERS_MAX && pick(sim, &reader, &from);
	for (uint64_t runs = wanted ? world_between(&sim->world, 1, 2) : 0; runs > 0; runs--) {
		struct node *node = sim_any_up(sim);
		if (node != NULL && !node_asleep(node) && holder_knows(node, reader))
			begin(node, reader, from);
	}
	world_after(&sim->world, world_between(&sim->world, 1, 3 * WORLD_SECOND), fire, sim, token);
}

void letters_start(struct sim *sim)
{
	static_assert(CHECK_LOGS_MAX <= 64, "a set of logs is one word");
	if (features_on(sim, FEATURE_REDRIVE))
		world_after(&sim->world, WORLD_SECOND, fire, sim, 0);
}
