#include "cluster/state.h"

#include <assert.h>
#include <errno.h>
#include <string.h>
#include <sys/param.h>

/* The counts that a redrive returns. They are packed into the leader's 64-bit result, the first in the lowest bits. */
enum count { PASSED, SENT, FOREIGN, UNLABELLED, DAMAGED, OUTDATED, COUNTS };
#define COUNT_BITS 12u
static_assert(REDRIVE_PASSED_MAX < 1u << COUNT_BITS && REDRIVE_OUTDATED_MAX < 1U << (64 - OUTDATED * COUNT_BITS),
              "the counts fit");

/* One redrive command at the leader. The logs and the reader point into the state machine. */
struct sweep {
	struct cluster *cluster;
	const struct control *control;
	const struct service_log *log, *letters;
	const struct service_reader *reader; /* the reader whose dead letters go back */
	uint64_t counts[COUNTS];
	uint64_t old_member; /* with -EPROTONOSUPPORT: the member whose version is too old */
};

/* The first record of a dead-letter log, from the offset on, that is neither trimmed nor sent back. */
static uint64_t next_waiting(const struct catalog *table, const struct service_log *letters, uint64_t offset)
{
	const struct readers_row *tracker = letters_tracker(table, letters->id);
	offset = MAX(offset, letters->first_offset);
	return tracker != NULL ? marks_unhandled(tracker, offset, NULL) : offset;
}

/* ---- The tracker: SERVICE_REDRIVE_READER ---- */

/* Whether the reader that tracks redriven letters can mark this one as sent. Otherwise it would be sent twice. */
static bool can_track(const struct cluster *cluster, const struct readers_row *tracker, uint64_t offset)
{
	const struct readers *readers = &cluster->machine.logs.readers;
	const bool joins = offset == tracker->reader.offset || marks_is_handled(tracker, offset - 1) ||
	                   marks_is_handled(tracker, offset + 1);
	const struct marks_need need = {.all = cluster->queues.dispatch.in_windows, .slips = true};
	const bool leaves_room = readers->ranges_by_size ? marks_admit(&cluster->machine.logs, tracker, need)
	                                                 : readers->shared_marks + need.all < REDRIVE_MARKS_MAX;
	return marks_can_acknowledge(readers, tracker, offset) && (joins || leaves_room);
}

/* Creates or moves the reader that tracks redriven letters, so that it can mark this one. Stores its id in *id. */
static int prepare_tracker(struct sweep *sweep, uint64_t offset, uint32_t *id)
{
	struct cluster *cluster = sweep->cluster;
	const struct readers_row *tracker = letters_tracker(&cluster->machine.logs, sweep->letters->id);
	if (tracker != NULL && tracker->holder != 0 && !lease_is_free(cluster, tracker, tracker->holder))
		return -EBUSY;
	int rc = propose_level(cluster, SERVICE_QUEUE_LEVEL, &sweep->old_member);
	if (rc == 0)
		rc = letters_place_tracker(cluster, sweep->letters);
	if (rc != 0)
		return rc;
	tracker = letters_tracker(&cluster->machine.logs, sweep->letters->id);
	*id = tracker->reader.id;
	return can_track(cluster, tracker, offset) ? 0 : -EOVERFLOW;
}

/* ---- Sending ---- */

/* Checks the disk space for a redriven letter. The copy frees nothing, so it may not use the reserves. */
static int admit(struct cluster *cluster, uint32_t size)
{
	if (!members_full(cluster) && room_for_records(cluster, size))
		return 0;
	disk_retry_chores(cluster);
	return -ENOSPC;
}

/* The time up to which a letter's due time has passed. Below the level that has due times, all have. */
static uint64_t past_until_ns(struct cluster *cluster)
{
	if (cluster->machine.logs.level < SERVICE_AGENDA_LEVEL || MUTANT(REDRIVE_ENDS_WAIT))
		return UINT64_MAX;
	return (uint64_t)MAX((int64_t)cluster_now(cluster) + clock_skew_ms(cluster), 0) * NS_PER_MS;
}

static int send_back(struct sweep *sweep, struct letters_copy *copy, bool has_due)
{
	struct cluster *cluster = sweep->cluster;
	struct log_frame *frame = NULL;
	int rc = propose_must_wait(cluster) ? VERDICT_IGNORE : admit(cluster, 0);
	if (rc == 0)
		rc = prepare_tracker(sweep, copy->original->offset, &copy->reader);
	if (rc == 0 && has_due && !catalog_known(&cluster->machine.logs, copy->log)->log.has_due)
		rc = propose_control(cluster, &(struct control){.type = CONTROL_HAS_DUE, .log = copy->log});
	if (rc == 0)
		rc = letters_frame(cluster, copy, &frame);
	if (rc == 0)
		rc = admit(cluster, log_frame_size(frame));
	if (rc == 0)
		rc = propose_records(cluster, frame);
	if (rc == 0) {
		guard_note_key(cluster, copy->log, copy->attributes->key);
		cluster->hooks->skipped(cluster, copy->reader, copy->original->offset);
	}
	log_frame_unref(frame);
	return rc;
}

/* In a compacted log, checks that the letter would not overwrite a newer value of its key. 0 if not, -EEXIST if so,
 * -EIO for damage, or a verdict if the lookup is outdated or has failed. */
static int judge_key(const struct sweep *sweep, struct service_bytes key)
{
	const struct redrive *redrive = &sweep->cluster->readers.redrive;
	if (!sweep->log->compact || key.data == NULL || MUTANT(REDRIVE_ROLLS_BACK))
		return 0;
	if (sweep->counts[PASSED] >= redrive->key_count)
		return VERDICT_WAIT;
	const struct redrive_key *found = &redrive->keys[sweep->counts[PASSED]];
	if (found->status == -EEXIST || found->status == -EIO)
		return found->status;
	if (found->status != 0)
		return VERDICT_IGNORE;
	const bool changed = found->version < service_log_start(sweep->log) ||
	                     guard_objects_to_key(sweep->cluster, sweep->log->id, key, found->as_of);
	return changed && !MUTANT(REDRIVE_UNGUARDED) ? VERDICT_WAIT : 0;
}

/* Sends one dead letter back to its log, or counts the reason why it stays. */
static int handle(struct sweep *sweep, const struct service_record *record, const void *value)
{
	struct service_attributes attributes;
	struct letters_copy copy = {
		.original = record, .value = value, .attributes = &attributes, .log = sweep->log->id};
	if (next_waiting(&sweep->cluster->machine.logs, sweep->letters, record->offset) != record->offset &&
	    !MUTANT(REDRIVE_REPEATS))
		return 0;
	if (service_attributes_decode(&attributes, record->attributes) != 0) {
		sweep->counts[DAMAGED]++;
		return 0;
	}
	const enum service_letter_owner owner = service_letter_owner(&attributes, sweep->log->name,
	                                                             sweep->reader->name);
	if (owner == SERVICE_LETTER_FOREIGN || (owner == SERVICE_LETTER_UNLABELLED && !sweep->control->on)) {
		sweep->counts[owner == SERVICE_LETTER_FOREIGN ? FOREIGN : UNLABELLED]++;
		return 0;
	}
	const bool waits = service_letter_revive(&attributes, past_until_ns(sweep->cluster));
	int rc = judge_key(sweep, attributes.key);
	if (rc == -EEXIST || rc == -EIO) {
		sweep->counts[rc == -EEXIST ? OUTDATED : DAMAGED]++;
		return 0;
	}
	if (rc == 0)
		rc = send_back(sweep, &copy, waits);
	sweep->counts[SENT] += rc == 0;
	return rc;
}

static int handle_range(struct sweep *sweep, const struct service_read *read)
{
	struct service_record record;
	const void *value;
	uint32_t position = 0;
	int rc = 0;
	while (rc == 0 && sweep->counts[PASSED] < REDRIVE_PASSED_MAX && sweep->counts[SENT] < REDRIVE_SENT_MAX &&
	       sweep->counts[OUTDATED] < REDRIVE_OUTDATED_MAX && service_read_next(read, &position, &record, &value) &&
	       record.offset < sweep->control->end) {
		rc = handle(sweep, &record, value);
		sweep->counts[PASSED] += rc == 0;
	}
	/* A key has changed since its lookup. Answer with the progress so far; the next command looks it up again. */
	if (rc == VERDICT_WAIT)
		return 0;
	/* If any letters were handled, report those first. The next command then meets the same obstacle. */
	const bool obstacle = rc == VERDICT_IGNORE || rc == -ENOSPC || rc == -EOVERFLOW || rc == -EBUSY ||
	                      rc == -EMLINK;
	return obstacle && sweep->counts[PASSED] > 0 ? 0 : rc;
}

/* ---- Looking up keys ---- */

struct letter {
	struct service_record record;
	const void *value;
	struct service_attributes attributes;
};

/* Decodes the next dead letter of a range, and restores its original key. False at the end, or if the read failed. */
static bool next_letter(const struct service_read *read, uint32_t *position, struct letter *letter)
{
	if (read->status != 0 || !service_read_next(read, position, &letter->record, &letter->value))
		return false;
	if (service_attributes_decode(&letter->attributes, letter->record.attributes) != 0)
		service_attributes_init(&letter->attributes);
	service_letter_restore_key(&letter->attributes);
	return true;
}

/* Whether a letter is its key's current value. Compares bytes, too: the offset may be missing, or of an older log. */
static bool is_current(const struct letter *letter, const struct service_read *found)
{
	uint64_t offset;
	if (letter->attributes.null ||
	    (service_letter_offset(&letter->attributes, &offset) && offset != found->record.offset))
		return false;
	return letter->record.size == found->data_size &&
	       (found->data_size == 0 || memcmp(letter->value, found->data, found->data_size) == 0);
}

/* For a log whose keys do not fit in an index: builds an index of only the keys of the remaining letters. */
static int narrow_index(struct cluster *cluster)
{
	const struct redrive *redrive = &cluster->readers.redrive;
	struct table keys = {0};
	struct table_place place;
	struct letter letter;
	int rc = 0;
	for (uint32_t next = redrive->position; rc == 0 && next_letter(&redrive->read, &next, &letter);) {
		const struct service_bytes key = letter.attributes.key;
		if (key.data != NULL && table_find(&keys, key, &place) == NULL && table_add(&keys, key, place) == NULL)
			rc = -ENOMEM;
	}
	if (rc == 0)
		rc = index_narrow(cluster, redrive->log, &keys);
	if (rc != 0)
		table_finish(&keys);
	return rc;
}

/* Stores the result of looking up a letter's key, and moves to the next letter, unless this one needs a retry. */
static void take_lookup(struct cluster *cluster, int status)
{
	struct redrive *redrive = &cluster->readers.redrive;
	struct service_read *lookup = &redrive->lookup;
	struct redrive_key found = {status, status == 0 ? lookup->record.offset : SERVICE_VERSION_NONE, lookup->as_of};
	struct letter letter;
	if (status == -ENOBUFS && narrow_index(cluster) == 0) {
		service_read_end(&cluster->service, lookup);
		return;
	}
	if (next_letter(&redrive->read, &redrive->position, &letter) && (status == 0 || status == -ENOENT))
		found.status = (status == 0 ? is_current(&letter, lookup) : letter.attributes.null) ? 0 : -EEXIST;
	redrive->keys[redrive->key_count++] = found;
	service_read_end(&cluster->service, lookup);
}

static void lookup_done(struct service_read *read, void *arg);

/* Looks up the keys of the remaining letters of the range. Returns SERVICE_DONE or SERVICE_PENDING. */
static int look_up_keys(struct cluster *cluster)
{
	struct redrive *redrive = &cluster->readers.redrive;
	struct letter letter;
	while (redrive->compacted && redrive->key_count < REDRIVE_KEYS_MAX && !cluster->stopping &&
	       next_letter(&redrive->read, &(uint32_t){redrive->position}, &letter)) {
		redrive->lookup = (struct service_read){
			.kind = SERVICE_KEY, .log = redrive->log, .key = letter.attributes.key};
		const int rc = letter.attributes.key.data != NULL
		                       ? service_read(&cluster->service, &redrive->lookup, lookup_done, cluster)
		                       : -ENODATA;
		if (rc == SERVICE_PENDING)
			return rc;
		take_lookup(cluster, rc < 0 ? rc : redrive->lookup.status);
	}
	return SERVICE_DONE;
}

/* Continues a redrive after a read or a lookup that had to wait for the disk. */
static void resume(struct cluster *cluster)
{
	struct redrive *redrive = &cluster->readers.redrive;
	assert(redrive->state == REDRIVE_READING);
	if (look_up_keys(cluster) == SERVICE_PENDING)
		return;
	/* The first retry lets the waiting command use this range. The second lets the next one begin its read. */
	redrive->state = REDRIVE_READ;
	cluster->hooks->retry_requests(cluster);
	service_read_end(&cluster->service, &redrive->read);
	redrive->state = REDRIVE_IDLE;
	cluster->hooks->retry_requests(cluster);
}

static void lookup_done(struct service_read *read, void *arg)
{
	take_lookup(arg, read->status);
	resume(arg);
}

/* ---- Reading ---- */

static void read_done(struct service_read *read, void *arg);

/* Reads a range of dead letters; after damage, only its first record. Returns SERVICE_DONE or SERVICE_PENDING. */
static int read_range(struct cluster *cluster, uint32_t log, uint64_t offset, uint32_t size)
{
	struct service_read *read = &cluster->readers.redrive.read;
	for (;; size = 1) {
		*read = (struct service_read){.kind = SERVICE_RANGE, .log = log, .offset = offset, .size = size};
		const int rc = service_read(&cluster->service, read, read_done, cluster);
		if (rc < 0)
			read->status = rc;
		if (rc == SERVICE_PENDING || read->status != -EIO || size == 1)
			return rc == SERVICE_PENDING ? rc : SERVICE_DONE;
		service_read_end(&cluster->service, read);
	}
}

static void read_done(struct service_read *read, void *arg)
{
	struct cluster *cluster = arg;
	if (read->status == -EIO && read->size > 1 && !cluster->stopping) {
		service_read_end(&cluster->service, read);
		if (read_range(cluster, read->log, read->offset, 1) == SERVICE_PENDING)
			return;
	}
	resume(cluster);
}

static int take_read(struct sweep *sweep, const struct service_read *read)
{
	if (read->status == 0)
		return handle_range(sweep, read);
	if (read->status != -EIO)
		return VERDICT_IGNORE; /* the letter may not be applied here yet; the member asks again */
	sweep->counts[PASSED] = sweep->counts[DAMAGED] = 1;
	return 0;
}

static int read_and_handle(struct sweep *sweep)
{
	struct cluster *cluster = sweep->cluster;
	struct redrive *redrive = &cluster->readers.redrive;
	struct service_read *read = &redrive->read;
	if (redrive->state == REDRIVE_READ && redrive->log == sweep->log->id && read->log == sweep->letters->id &&
	    read->offset == sweep->control->offset)
		return take_read(sweep, read);
	if (redrive->state != REDRIVE_IDLE)
		return VERDICT_WAIT;
	redrive->state = REDRIVE_READING;
	redrive->log = sweep->log->id;
	redrive->compacted = sweep->log->compact;
	redrive->position = redrive->key_count = 0;
	const uint32_t size = redrive->compacted ? KEYS_READ_SIZE : REDRIVE_READ_SIZE;
	if (read_range(cluster, sweep->letters->id, sweep->control->offset, size) == SERVICE_PENDING ||
	    look_up_keys(cluster) == SERVICE_PENDING)
		return VERDICT_WAIT;
	const int rc = take_read(sweep, read);
	service_read_end(&cluster->service, read);
	redrive->state = REDRIVE_IDLE;
	return rc;
}

/* ---- Commands ---- */

int redrive_take(struct cluster *cluster, const struct control *control, uint64_t *value)
{
	const struct catalog *table = &cluster->machine.logs;
	const struct readers_row *row = readers_row(&table->readers, control->reader);
	const struct catalog_row *letters = catalog_offered(table, control->from);
	if (row == NULL || row->reader.log != control->log)
		return -EIDRM;
	if (letters == NULL || control->from == control->log)
		return -ENOENT;
	if (cluster->stopping)
		return VERDICT_IGNORE;
	/* Send nothing for an outdated range. The asking member corrects it after applying the leader's entries. */
	if (control->end > letters->log.next_offset || control->offset >= control->end ||
	    (next_waiting(table, &letters->log, control->offset) != control->offset && !MUTANT(REDRIVE_REPEATS)))
		return 0;
	struct sweep sweep = {.cluster = cluster,
	                      .control = control,
	                      .log = &catalog_row(table, control->log)->log,
	                      .letters = &letters->log,
	                      .reader = &row->reader};
	const int rc = read_and_handle(&sweep);
	*value = sweep.old_member;
	for (unsigned i = 0; rc == 0 && i < COUNTS; i++)
		*value |= sweep.counts[i] << i * COUNT_BITS;
	return rc;
}

static uint64_t count_of(uint64_t value, enum count count)
{
	return value >> count * COUNT_BITS & ((1u << COUNT_BITS) - 1);
}

void redrive_finish(const struct cluster *cluster, struct service_command *command)
{
	const struct catalog *table = &cluster->logs.served;
	struct service_redrive *redrive = command->redrive;
	const struct catalog_row *letters = catalog_row(table, redrive->from);
	redrive->offset += count_of(command->value, PASSED);
	redrive->sent += count_of(command->value, SENT);
	redrive->foreign += count_of(command->value, FOREIGN);
	redrive->unlabelled += count_of(command->value, UNLABELLED);
	redrive->damaged += count_of(command->value, DAMAGED);
	redrive->outdated += count_of(command->value, OUTDATED);
	command->value = 0;
	if (cluster_detached(cluster)) {
		command->status = -EHOSTUNREACH;
	} else if (table->lost || letters == NULL) {
		command->status = table->lost ? -EUCLEAN : -ENOENT;
	} else {
		redrive->end = MIN(redrive->end, letters->log.next_offset);
		redrive->offset = MIN(redrive->end, next_waiting(table, &letters->log, redrive->offset));
	}
}
