/* changes: finds out which keys of a log have changed, and marks their entries as due for an event.
 *
 * It usually reads the new records, a batch in each turn. Other changes have no record to read:
 *
 *     a trim                   removes the keys below the log's start. The sweep waits until the records from before
 *                              the trim were read, since one of them may renew a key
 *     too many records, or     a listing takes their place: a key with a newer version has changed, and one that is
 *     compaction dropped some  not listed was removed
 *     no compaction, no log    all keys are removed; and they are all created if compaction comes back
 *
 * The table is filled by a first listing. Where it is incomplete, or a key may have come and gone unseen, the folder
 * also gets an event without a name. */
#include "fs/inotify/private.h"

#include "fs/keys/keys.h"
#include "service/keys.h"
#include "service/text/key_name.h"

#include <errno.h>
#include <sys/param.h>

#define BATCH_SIZE (64U << 10)    /* approximate bytes of records in one read */
#define LISTING_SIZE (128U << 10) /* approximate bytes of keys in one page of a listing */

/* ---- The table ---- */

static void lose_key(struct watched_changes *changes)
{
	changes->state.owes_nameless |= changes->state.complete;
	changes->state.complete = false;
	changes->has_lost_key = true;
}

static struct folder_entry *add(struct watched_changes *changes, const char *name, bool announced)
{
	struct folder_entry *const entry = entries_add(&changes->entries, name);
	if (entry != NULL) {
		entry->state.announced = announced;
		return entry;
	}
	lose_key(changes);
	changes->state.owes_nameless = true;
	return NULL;
}

void changes_mark_told(struct watched_changes *changes, struct folder_entry *entry)
{
	struct entries *const entries = &changes->entries;
	const bool fits = *entries->total <= WATCHED_KEYS_SIZE_MAX / (entries->size > WATCHED_KEYS_SMALL ? 2 : 1);
	entry->state.announced = true;
	if (entry->state.exists && !fits)
		lose_key(changes);
	if (entry->state.exists && fits)
		entries_set_due(entries, entry, false);
	else
		entries_remove(entries, entry);
}

/* Marks a key as due for an event because of the record at offset `version`, unless that version is already known. */
static void take_change(struct watched_log *log, struct service_bytes key, uint64_t version, bool exists)
{
	const struct fs *const fs = log->inotify->fs;
	struct watched_changes *const changes = &log->changes;
	char name[SERVICE_KEY_NAME_MAX + 1];
	if (!service_key_name_print(key, name))
		return;
	struct folder_entry *entry = entries_find(&changes->entries, name);
	const bool creation_waits = entry != NULL && entry->state.due && !entry->state.announced && entry->state.exists;
	/* A client mount may read the record of a key that it created before it learns that the record is its own. */
	if (entry == NULL)
		entry = add(changes, name,
		            keys_is_announced(fs, log->id, key, changes->state.complete ? 0 : log->keys->value));
	if (entry == NULL)
		return;
	entry->pass = changes->entries.pass;
	if (entry->state.version != ENTRY_NO_VERSION && entry->state.version >= version)
		return;
	/* The kernel has raised IN_CREATE or IN_DELETE for a change through this mount. */
	if (keys_is_local(fs, log->id, version) && !creation_waits)
		entry->state.announced = exists;
	entry->state.version = version;
	entry->state.exists = exists;
	entries_set_due(&changes->entries, entry, true);
}

/* Adds a key that the kernel has looked up but the table lacks, since a program may be watching it. */
static void adopt(void *arg, struct service_bytes key, uint64_t version)
{
	struct watched_log *const log = arg;
	char name[SERVICE_KEY_NAME_MAX + 1];
	if (service_key_name_print(key, name) && entries_find(&log->changes.entries, name) == NULL)
		add(&log->changes, name, !log->changes.state.complete && version < log->keys->value);
}

/* Begins a comparison of the table with all current keys. Entries that it does not find then count as removed. */
static void begin_pass(struct watched_log *log)
{
	keys_each_seen(log->inotify->fs, log->id, adopt, log);
	log->changes.entries.pass++;
	log->changes.has_lost_key = false;
}

/* ---- Reading ---- */

static void take_records(struct watched_log *log, int status)
{
	struct watched_changes *const changes = &log->changes;
	struct service_record record;
	const void *value;
	for (uint32_t position = 0; status == 0 && service_read_next(&changes->read, &position, &record, &value);) {
		bool null = false;
		const struct service_bytes key = service_attributes_key(record.attributes, &null);
		if (key.data != NULL)
			take_change(log, key, record.offset, !null);
		changes->end = record.offset + 1;
	}
	/* Skip a damaged record, and raise an event without a name in its place. */
	if (status == -EIO || status == -EBADMSG) {
		changes->end = changes->read.offset + 1;
		changes->state.owes_nameless = true;
	}
	if (changes->end > changes->read.offset || status == -ESTALE || status == -EIDRM)
		inotify_queue(log);
	else if (status != -EACCES)
		inotify_retry(log);
}

static void take_listed(struct watched_log *log, const struct service_key *key)
{
	struct watched_changes *const changes = &log->changes;
	const bool is_old = key->version < log->keys->value;
	char name[SERVICE_KEY_NAME_MAX + 1];
	if (!is_old && changes->listing == LISTING_FOR_RECORDS) {
		take_change(log, key->name, key->version, true);
		return;
	}
	if (!service_key_name_print(key->name, name))
		return;
	struct folder_entry *entry = entries_find(&changes->entries, name);
	/* If a complete table lacks an old key, the key has reappeared because compaction was turned on again. */
	if (entry == NULL && is_old)
		entry = add(changes, name, !changes->state.complete);
	if (entry == NULL)
		return;
	entry->pass = changes->entries.pass;
	if (!is_old)
		return;
	entry->state.version = key->version;
	if (entry->state.announced || !changes->state.complete)
		changes_mark_told(changes, entry);
	else
		entries_set_due(&changes->entries, entry, true);
}

/* Falls back to reading all remaining records, however many, because the keys cannot be listed. */
static void give_up_listing(struct watched_log *log)
{
	struct watched_changes *const changes = &log->changes;
	lose_key(changes);
	changes->listing = LISTING_NONE;
	changes->unlisted_end = changes->listing_end;
}

static void end_listing(struct watched_log *log)
{
	struct watched_changes *const changes = &log->changes;
	const bool skips = changes->listing == LISTING_FOR_RECORDS;
	changes->listing = LISTING_NONE;
	changes->sweep = SWEEP_UNLISTED;
	changes->sweep_offset = skips ? 0 : changes->read.as_of;
	changes->end = skips ? changes->listing_end : 0;
	changes->state.owes_nameless |= skips;
}

static void take_listing(struct watched_log *log, int status)
{
	struct watched_changes *const changes = &log->changes;
	struct service_key key, last = {0};
	const bool lasts = status == -ENOBUFS || status == -EIO || status == -EBADMSG || status == -EACCES;
	if (!lasts && (status != 0 || changes->read.as_of < changes->listing_end)) {
		inotify_retry(log);
		return;
	}
	inotify_queue(log);
	if (lasts) {
		give_up_listing(log);
		return;
	}
	if (changes->read.key.data == NULL)
		begin_pass(log);
	for (uint32_t position = 0; service_keys_next(&changes->read, &position, &key); last = key)
		take_listed(log, &key);
	changes->last_key.size = 0;
	if (!changes->read.more)
		end_listing(log);
	else if (buffer_add(&changes->last_key, last.name.data, last.name.size) != 0)
		give_up_listing(log);
}

static void take_read(struct watched_log *log)
{
	struct service_read *const read = &log->changes.read;
	(read->kind == SERVICE_KEYS ? take_listing : take_records)(log, read->status);
	service_read_end(log->inotify->fs->service, read);
}

static void read_answered(struct service_read *read, void *arg)
{
	struct watched_log *const log = arg;
	(void)read;
	log->changes.reading = false;
	wait_end(&log->changes.wait);
	take_read(log);
}

static void start_read(struct watched_log *log, struct service_read question)
{
	struct fs *const fs = log->inotify->fs;
	struct watched_changes *const changes = &log->changes;
	changes->read = question;
	changes->read.log = log->id;
	const int rc = service_read(fs->service, &changes->read, read_answered, log);
	changes->reading = rc == SERVICE_PENDING;
	if (changes->reading)
		wait_for_service(&changes->wait, fs, NULL);
	else if (rc == SERVICE_DONE)
		take_read(log);
	else
		inotify_retry(log);
}

/* ---- Steps ---- */

static void begin_listing(struct watched_changes *changes, const struct service_log *now, enum watched_listing listing)
{
	changes->listing = listing;
	changes->listing_end = now->next_offset;
	changes->state.wants_listing = false;
	buffer_finish(&changes->last_key);
}

static void sweep(struct watched_changes *changes)
{
	const bool listed = changes->sweep == SWEEP_UNLISTED;
	entries_sweep(&changes->entries, listed ? 0 : changes->sweep_start, listed);
	if (listed)
		changes->state.complete = !changes->has_lost_key;
	else
		changes->state.start = MAX(changes->state.start, changes->sweep_start);
	changes->sweep = SWEEP_NONE;
}

/* Plans a listing of the keys if events lag far behind or the table needs one; otherwise a sweep of trimmed keys. */
static void plan(struct watched_log *log, const struct service_log *now)
{
	struct watched_changes *const changes = &log->changes;
	const uint64_t told = log->keys->value;
	const bool behind = told < now->first_offset || told + WATCHED_LAG_MAX < now->next_offset;
	if (behind && told >= changes->unlisted_end) {
		changes->sweep = SWEEP_NONE;
		begin_listing(changes, now, LISTING_FOR_RECORDS);
	} else if (changes->sweep == SWEEP_NONE && changes->state.wants_listing) {
		begin_listing(changes, now, LISTING_FOR_TABLE);
	} else if (changes->sweep == SWEEP_NONE && changes->state.start < service_log_start(now)) {
		changes->sweep = SWEEP_TRIMMED;
		changes->sweep_start = service_log_start(now);
		changes->sweep_offset = now->next_offset;
	}
}

static void read_records(struct watched_log *log, const struct service_log *now)
{
	const uint64_t told = log->keys->value;
	/* Unreported records were trimmed. We only get here if a listing of the keys has failed. */
	if (told < service_log_start(now)) {
		log->changes.end = service_log_start(now);
		log->changes.state.owes_nameless = true;
		inotify_queue(log);
	} else if (told < now->next_offset) {
		log->changes.state.owes_nameless |= told < now->first_offset;
		start_read(log, (struct service_read){
					.kind = SERVICE_RANGE, .offset = told, .size = BATCH_SIZE, .kept = true});
	}
}

static void follow(struct watched_log *log, const struct service_log *now)
{
	struct watched_changes *const changes = &log->changes;
	struct watched_keys_state *const state = &changes->state;
	state->wants_listing |= !state->shown;
	state->shown = true;
	if (!state->complete && state->start < service_log_start(now)) {
		state->start = service_log_start(now);
		state->wants_listing = state->owes_nameless = true;
		inotify_queue(log);
	}
	if (changes->listing == LISTING_NONE &&
	    (changes->sweep == SWEEP_NONE || log->keys->value < changes->sweep_offset))
		plan(log, now);
	if (changes->listing != LISTING_NONE) {
		const struct service_bytes after = {changes->last_key.data, (uint32_t)changes->last_key.size};
		start_read(log, (struct service_read){.kind = SERVICE_KEYS, .size = LISTING_SIZE, .key = after});
	} else if (changes->sweep != SWEEP_NONE && log->keys->value >= changes->sweep_offset) {
		sweep(changes);
		inotify_queue(log);
	} else {
		read_records(log, now);
	}
}

static void remove_all(struct watched_log *log)
{
	struct watched_changes *const changes = &log->changes;
	begin_pass(log);
	entries_sweep(&changes->entries, 0, true);
	changes->state = (struct watched_keys_state){.begun = true, .complete = true, .owes_nameless = true};
	changes->listing = LISTING_NONE;
	changes->sweep = SWEEP_NONE;
	inotify_queue(log);
}

void changes_clear(struct watched_changes *changes)
{
	size_t *const total = changes->entries.total;
	entries_clear(&changes->entries);
	buffer_finish(&changes->last_key);
	*changes = (struct watched_changes){0};
	entries_init(&changes->entries, total);
}

void changes_begin(struct watched_log *log, const struct service_log *now)
{
	log->changes.state = (struct watched_keys_state){.start = service_log_start(now),
	                                                 .begun = true,
	                                                 .shown = now->compact,
	                                                 .complete = !now->compact,
	                                                 .wants_listing = now->compact};
	watched_set(log->inotify, log->keys, now->next_offset);
	if (now->compact)
		inotify_queue(log);
}

void changes_step(struct watched_log *log, const struct service_log *now)
{
	const struct fs *const fs = log->inotify->fs;
	struct watched_changes *const changes = &log->changes;
	if (!keys_has_nodes(fs, log->id) && !watched_in_kernel(fs, log->keys->node)) {
		changes_clear(changes);
		watched_expire(log, log->keys);
		return;
	}
	if (now != NULL && !changes->state.begun)
		changes_begin(log, now);
	if (now != NULL && now->compact)
		follow(log, now);
	else if (changes->state.shown)
		remove_all(log);
	else if (now != NULL)
		watched_set(log->inotify, log->keys, now->next_offset);
}
