/* changes: reads the new records of a compacted log, and gives the jobs that tell the watchers of keys/.
 *
 * A turn takes one batch of records, and of each key only the last. For a value the toucher creates the name, unless
 * watchers know it, and then opens, touches and closes the file. For a tombstone it unlinks it. Further nodes of the
 * key, which an open file or a watch keeps alive, are reached by hidden names.
 *
 * Where a name could reach a user who may not list the keys (audience.c), the toucher touches the folder itself, once
 * for a batch, and reaches all nodes by hidden names.
 *
 * For a change through this mount the kernel has raised the events itself, but its IN_MODIFY came before the commit. */
#include "fs/inotify/private.h"

#include "fs/keys/keys.h"
#include "service/keys.h"
#include "service/text/key_name.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define BATCH_SIZE (64U << 10) /* bytes that are read at once, about */
#define BATCH_COUNT_MAX 256U   /* records of them that are taken */
#define TOMBSTONE 1U           /* as the size of a row */

static bool row_at(const struct watched_changes *changes, uint32_t *position, struct service_key *row)
{
	const struct service_read rows = {.data = changes->rows.data, .data_size = (uint32_t)changes->rows.size};
	return service_keys_next(&rows, position, row);
}

/* ---- Reading ---- */

static int take_batch(struct watched_changes *changes, const struct service_read *read)
{
	char name[SERVICE_KEY_NAME_MAX + 1];
	struct service_record record;
	const void *value;
	uint32_t position = 0;
	int rc = 0;
	for (uint32_t count = 0;
	     count < BATCH_COUNT_MAX && rc == 0 && service_read_next(read, &position, &record, &value); count++) {
		bool null = false;
		const struct service_bytes key = service_attributes_key(record.attributes, &null);
		if (key.data != NULL && service_key_name_print(key, name))
			rc = service_keys_add(&changes->rows, &(struct service_key){.name = key,
			                                                            .version = record.offset,
			                                                            .size = null ? TOMBSTONE : 0});
		changes->end = rc == 0 ? record.offset + 1 : changes->end;
	}
	return rc;
}

static void take_read(struct watched_log *log, int status)
{
	struct watched_changes *const changes = &log->changes;
	changes->end = changes->read.offset;
	if (status == 0)
		status = take_batch(changes, &changes->read);
	/* A damaged record is passed over. After other errors the log's next change starts another attempt. */
	if (status == -EIO || status == -EBADMSG)
		changes->end++;
	service_read_end(log->inotify->fs->service, &changes->read);
	if (changes->end > changes->read.offset || status == -ESTALE || status == -EIDRM)
		inotify_queue(log);
}

static void read_answered(struct service_read *read, void *arg)
{
	struct watched_log *const log = arg;
	struct fs *const fs = log->inotify->fs;
	log->changes.reading = false;
	take_read(log, read->status);
	session_answered(fs);
}

static void read_batch(struct watched_log *log, uint64_t offset)
{
	struct fs *const fs = log->inotify->fs;
	struct watched_changes *const changes = &log->changes;
	changes->read = (struct service_read){
		.kind = SERVICE_RANGE, .log = log->id, .offset = offset, .size = BATCH_SIZE, .kept = true};
	const int rc = service_read(fs->service, &changes->read, read_answered, log);
	changes->reading = rc == SERVICE_PENDING;
	if (changes->reading)
		session_wait(fs);
	else if (rc == SERVICE_DONE)
		take_read(log, changes->read.status);
}

/* ---- Jobs ---- */

static bool is_superseded(const struct watched_changes *changes, uint32_t position, struct service_bytes key)
{
	struct service_key row;
	while (row_at(changes, &position, &row))
		if (row.name.size == key.size && memcmp(row.name.data, key.data, key.size) == 0)
			return true;
	return false;
}

/* Without a row the job is for the folder itself. */
static bool folder_job(struct watched_log *log, const struct service_log *now, const struct service_key *row,
                       enum toucher_call call, struct touch *job)
{
	job->message.call = call;
	snprintf(job->message.folder, sizeof job->message.folder, "%s/%s", now->name, node_type(NODE_KEYS)->name);
	job->folder = job->node = log->keys->node;
	job->known = log->keys;
	if (row == NULL) {
		snprintf(job->message.name, sizeof job->message.name, ".");
		return true;
	}
	service_key_name_print(row->name, job->message.name);
	job->node = keys_some_node(log->inotify->fs, log->id, row->name);
	return job->node != 0;
}

/* Gives the next job for a row. False: it has had them all. */
static bool next_of_row(struct watched_log *log, const struct service_log *now, const struct service_key *row,
                        struct touch *job)
{
	struct fs *const fs = log->inotify->fs;
	const bool own = keys_is_own(fs, log->id, row->version), removes = row->size == TOMBSTONE;
	const bool first = log->changes.touched == 0;
	/* The kernel has already told all watchers the name of a local change. */
	const bool named = first && (keys_is_local(fs, log->id, row->version) || audience_gets_names(log, now));
	if (named && removes)
		return !own && folder_job(log, now, row, TOUCHER_DELETE, job);
	if (named && !own && !keys_is_announced(fs, log->id, row->name, log->keys->value))
		return folder_job(log, now, row, TOUCHER_CREATE, job);
	if (named)
		return folder_job(log, now, row, own ? TOUCHER_MODIFY : TOUCHER_WRITE, job);
	if (first && !log->changes.folder_touched)
		return folder_job(log, now, NULL, TOUCHER_MODIFY, job);
	job->node = keys_next_node(fs, log->id, row->name, log->changes.touched);
	job->message.call = removes ? TOUCHER_DELETE : TOUCHER_WRITE;
	job->folder = INOTIFY_HIDDEN;
	job->known = log->keys;
	snprintf(job->message.folder, sizeof job->message.folder, TOUCHER_FOLDER);
	snprintf(job->message.name, sizeof job->message.name, "%" PRIu64, job->node);
	return job->node != 0;
}

static bool next_of_batch(struct watched_log *log, const struct service_log *now, struct touch *job)
{
	struct watched_changes *const changes = &log->changes;
	struct service_key row;
	for (uint32_t next = changes->position; row_at(changes, &next, &row); changes->position = next) {
		if (is_superseded(changes, next, row.name))
			continue;
		if (next_of_row(log, now, &row, job))
			return true;
		keys_announce(log->inotify->fs, log->id, row.name, row.size != TOMBSTONE);
		changes->touched = 0;
	}
	return false;
}

void changes_clear(struct watched_changes *changes)
{
	buffer_finish(&changes->rows);
	changes->position = 0;
	changes->touched = 0;
	changes->end = 0;
	changes->folder_touched = false;
}

bool changes_next_job(struct watched_log *log, const struct service_log *now, struct touch *job)
{
	struct watched_changes *const changes = &log->changes;
	struct watched *const folder = log->keys;
	if (changes->reading || (changes->end > folder->value && next_of_batch(log, now, job)))
		return !changes->reading;
	if (changes->end > folder->value)
		watched_set(log->inotify, folder, changes->end);
	changes_clear(changes);
	if (folder->value >= now->next_offset)
		return false;
	const bool known = watched_in_kernel(log->inotify->fs, folder->node);
	const bool overrun = folder->value < service_log_start(now) ||
	                     now->next_offset - folder->value > WATCHED_LAG_MAX;
	if (now->compact && known && !overrun) {
		read_batch(log, folder->value);
		return false;
	}
	if (now->compact && known)
		inotify_warn(log->inotify->fs, "keys have changed faster than their events could be raised");
	watched_set(log->inotify, folder, now->next_offset);
	if (!known)
		watched_expire(log, folder);
	return false;
}

void changes_done(struct watched_log *log, const struct touch *job)
{
	struct service_key row;
	uint32_t position = log->changes.position;
	if (job->node == job->folder)
		log->changes.folder_touched = true;
	else if (job->message.call != TOUCHER_CREATE)
		log->changes.touched = job->node;
	else if (row_at(&log->changes, &position, &row))
		keys_announce(log->inotify->fs, log->id, row.name, true);
}
