/* Making a cluster of one of a backup.
 *
 * With one log, the Raft log begins where the backup does; with many, it begins after all records, which are in the
 * archive. Its state there has the settings, and as the only member this one, whose id is the new cluster's. The file
 * "identity" comes last: without it the folder is no member's, and clogd refuses it. */
#include "cluster/cluster.h"

#include "base/error/error.h"
#include "cluster/data/identity.h"
#include "cluster/data/origin.h"
#include "cluster/machine/control.h"
#include "service/keys.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define MACHINE_VERSION_PLACE 8u /* of a state machine's bytes */

struct cluster_restore {
	struct log_disk *disk;
	char *data;
	int lock;
	struct identity identity;
	struct machine machine; /* but for its entry, the same all along */
	struct log *log;
	unsigned char state[MACHINE_SIZE_MAX];
};

/* ---- Kept records ---- */

static_assert(CLUSTER_ORIGIN_SIZE == KEPT_ORIGIN_SIZE, "the same");

struct service_bytes cluster_copy_encode(const struct service_record *original, void *to)
{
	kept_encode(original->attributes, &(struct kept_origin){original->offset, original->time_ns, 0}, to);
	return (struct service_bytes){to, original->attributes.size + KEPT_ORIGIN_SIZE};
}

bool cluster_copy_decode(struct service_bytes *attributes)
{
	struct kept_origin origin;
	return kept_decode(attributes, &origin);
}

/* Until kept_add, its owner's row says how much is compacted. */
static int add_companion(struct catalog *table, const struct service_log *saved, uint32_t owner_id)
{
	struct catalog_row *const owner = catalog_shown(table, owner_id);
	if (owner == NULL || owner->log.compacted > owner->log.first_offset)
		return -EINVAL;
	const uint64_t start = service_log_start(&owner->log);
	const int rc = kept_add(table, owner_id, saved->id);
	if (rc != 0)
		return rc;
	struct catalog_row *const row = kept_companion(table, owner);
	row->log.first_offset = row->trimmed_offset = saved->first_offset;
	row->log.next_offset = saved->next_offset;
	row->log.stream_begin = saved->stream_begin;
	row->log.stream_end = saved->stream_end;
	row->kept.start = start;
	kept_show(table, owner);
	return 0;
}

/* ---- What is saved besides records ---- */

static int add_settings(struct machine *machine, const struct cluster_saved *saved)
{
	for (size_t i = 0; i < saved->setting_count; i++) {
		const struct service_setting *const setting = &saved->settings[i];
		const struct control control = {.type = CONTROL_SETTING,
		                                .key = setting->key,
		                                .key_size = strlen(setting->key),
		                                .value = setting->value,
		                                .value_size = setting->size};
		struct settings *changed;
		if (!service_is_key(setting->key, control.key_size) || setting->size == 0 ||
		    setting->size > SERVICE_VALUE_SIZE_MAX)
			return -EINVAL;
		const int rc = settings_change(machine->settings, &control, saved->entry, &changed);
		if (rc != 0)
			return rc == -ENOSPC ? -EINVAL : rc;
		settings_unref(machine->settings);
		machine->settings = changed;
	}
	return 0;
}

static int add_reader(struct catalog *table, const struct service_reader *reader)
{
	const struct catalog_row *const of = catalog_row(table, reader->log);
	struct readers_row row = {.reader = *reader};
	struct service_delivery *const delivery = &row.reader.delivery;
	if (of == NULL)
		return 0;
	row.reader.offset = MIN(reader->offset, of->log.next_offset);
	if (delivery->attempts == 0 || catalog_row(table, delivery->dead_letter) == NULL)
		delivery->attempts = delivery->dead_letter = 0;
	if (service_delivery_flaw(delivery, reader->log) != NULL)
		return -EINVAL;
	int rc = readers_add(table, &row);
	if (rc == 0 && row.reader.offset == reader->offset)
		rc = readers_set_metadata(&table->readers, readers_row(&table->readers, reader->id), reader->metadata);
	return rc == -EMSGSIZE ? 0 : rc;
}

/* A mark that is left out only makes its records come again. */
static int add_mark(struct catalog *table, const struct service_reader_mark *saved)
{
	struct readers_row *const row = readers_row(&table->readers, saved->reader);
	const struct catalog_row *const of = row != NULL ? catalog_row(table, row->reader.log) : NULL;
	struct service_mark mark = saved->mark;
	if (of == NULL || mark.offset >= of->log.next_offset)
		return 0;
	mark.count = (uint32_t)MIN(mark.count, of->log.next_offset - mark.offset);
	const int rc = marks_add(&table->readers, row, mark);
	return rc == -EBADMSG || rc == -EOVERFLOW ? 0 : rc;
}

/* The lowest level that can store the readers, apart from their names. */
static unsigned level_of(const struct readers *readers)
{
	unsigned level = CATALOG_LEVEL;
	for (uint32_t i = 0; i < readers->count; i++) {
		const struct readers_row *const row = readers->rows[i];
		level = MAX(level, service_delivery_level(&row->reader.delivery));
		level = MAX(level, readers_flags_level(service_reader_flags(&row->reader)));
		if (row->reader.metadata != NULL)
			level = MAX(level, SERVICE_METADATA_LEVEL);
		if (marks_count(row) > 0 || row->reader.of_group)
			level = MAX(level, SERVICE_QUEUE_LEVEL);
		for (uint32_t k = 0; k < row->failed_count; k++)
			if (row->failed[k].pause_ns != 0)
				level = MAX(level, SERVICE_JOBS_LEVEL);
	}
	return level;
}

/* A backup also has logs that the cluster has removed, so their configs may not all fit. */
static int add_log(struct catalog *table, const struct service_log *log)
{
	const size_t size = service_configs_size(log->configs);
	const int rc = catalog_add(table, &(struct catalog_row){.log = *log});
	if (rc != 0 || !configs_fit(table, catalog_known(table, log->id), size))
		return rc;
	return configs_set(table, catalog_known(table, log->id), log->configs, size);
}

/* The table gets the lowest level that can hold it. */
static int add_logs(struct catalog *table, const struct cluster_saved *saved)
{
	unsigned flags = 0;
	bool capped = false;
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < saved->log_count; i++) {
		if (saved->logs[i].name[0] == '\0' || cluster_is_companion(saved->logs[i].name))
			continue;
		flags |= service_log_flags(&saved->logs[i]);
		capped = capped || saved->logs[i].cap != 0;
		rc = add_log(table, &saved->logs[i]);
	}
	for (size_t i = 0; rc == 0 && i < saved->log_count; i++)
		if (cluster_is_companion(saved->logs[i].name))
			rc = add_companion(table, &saved->logs[i], saved->owners[i]);
	for (size_t i = 0; rc == 0 && i < saved->reader_count; i++)
		rc = add_reader(table, &saved->readers[i]);
	for (size_t i = 0; rc == 0 && i < saved->mark_count; i++)
		rc = add_mark(table, &saved->marks[i]);
	if (level_of(&table->readers) > CATALOG_LEVEL) {
		catalog_raise(table, SERVICE_QUEUE_LEVEL);
		/* That moves places up to their logs' beginnings, perhaps past the only marks. */
		table->level = level_of(&table->readers);
	}
	if (table->level < SERVICE_NAME_LEVEL && catalog_has_new_names(table))
		catalog_raise(table, SERVICE_NAME_LEVEL);
	unsigned level = MAX(catalog_flags_level(flags), table->companions > 0 ? SERVICE_KEYS_LEVEL : 0);
	level = MAX(level, capped ? SERVICE_CAP_LEVEL : saved->compresses ? SERVICE_COMPRESSION_LEVEL : 0);
	level = MAX(level, table->configs_size > 0 ? SERVICE_CONFIGS_LEVEL : 0);
	table->compresses = saved->compresses;
	if (level > MAX(table->level, CATALOG_LEVEL))
		catalog_raise(table, level);
	return rc == -EBADMSG ? -EINVAL : rc;
}

int cluster_saved_encode(const struct cluster_saved *saved, unsigned char data[CLUSTER_SAVED_SIZE_MAX])
{
	static_assert(MACHINE_SIZE_MAX <= CLUSTER_SAVED_SIZE_MAX, "it fits");
	struct machine machine;
	machine_init(&machine);
	machine.entry = saved->entry;
	int rc = saved->entry == 0 ? -EINVAL : add_settings(&machine, saved);
	if (rc == 0)
		rc = add_logs(&machine.logs, saved);
	const size_t size = rc == 0 ? machine_encode(&machine, data) : 0;
	machine_finish(&machine);
	return rc == 0 ? (int)size : rc;
}

/* The machine was made by machine_init. */
static int decode_saved(struct machine *machine, const void *data, size_t size)
{
	uint32_t version = 0;
	if (size >= MACHINE_VERSION_PLACE + sizeof version)
		memcpy(&version, (const char *)data + MACHINE_VERSION_PLACE, sizeof version);
	const int rc = machine_decode(machine, data, size);
	return rc == -EBADMSG && le32toh(version) > 3 ? -EPROTONOSUPPORT : rc;
}

int cluster_saved_decode(const void *data, size_t size, int (*cb)(void *arg, const struct cluster_saved *saved),
                         void *arg)
{
	struct machine machine;
	machine_init(&machine);
	int rc = decode_saved(&machine, data, size);
	if (rc != 0)
		return rc;
	const struct settings *const settings = machine.settings;
	struct service_log *const logs = origin_logs(&machine.logs);
	uint32_t *const owners = calloc(machine.logs.count + 1, sizeof *owners);
	for (uint32_t i = 0; logs != NULL && owners != NULL && i < machine.logs.count; i++)
		owners[i] = catalog_known(&machine.logs, logs[i].id)->kept.owner;
	struct service_reader *const readers = calloc(machine.logs.readers.count + 1, sizeof *readers);
	for (uint32_t i = 0; readers != NULL && i < machine.logs.readers.count; i++)
		readers[i] = machine.logs.readers.rows[i]->reader;
	size_t mark_count = 0;
	for (uint32_t i = 0; i < machine.logs.readers.count; i++)
		mark_count += marks_count(machine.logs.readers.rows[i]);
	struct service_reader_mark *const marks = malloc((mark_count + 1) * sizeof *marks);
	for (size_t i = 0, listed = 0; marks != NULL && i < machine.logs.readers.count; i++)
		listed += marks_list_from(machine.logs.readers.rows[i], 0, marks + listed, mark_count - listed);
	const struct cluster_saved saved = {.entry = machine.entry,
	                                    .marks = marks,
	                                    .mark_count = mark_count,
	                                    .level = machine.logs.level,
	                                    .compresses = machine.logs.compresses,
	                                    .readers = readers,
	                                    .reader_count = machine.logs.readers.count,
	                                    .logs = logs,
	                                    .owners = owners,
	                                    .log_count = machine.logs.count,
	                                    .settings = settings != NULL ? settings->all : NULL,
	                                    .setting_count = settings != NULL ? settings->count : 0};
	rc = logs != NULL && owners != NULL && readers != NULL && marks != NULL ? cb(arg, &saved) : -ENOMEM;
	free(marks);
	free(readers);
	free(owners);
	free(logs);
	machine_finish(&machine);
	return rc;
}

/* ---- The folder ---- */

/* Finds a name that is not expected in an empty folder. */
static int look_at(const char *name, void *arg)
{
	if (strcmp(name, "lost+found") != 0 && strcmp(name, "lock") != 0)
		snprintf(arg, NAME_MAX + 1, "%s", name);
	return 0;
}

static int expect_empty(struct cluster_restore *restore, struct clog_error *err)
{
	struct log_disk *const disk = restore->disk;
	char found[NAME_MAX + 1] = "";
	int rc = disk->make_folder(disk, restore->data);
	if (rc == 0)
		rc = disk->list(disk, restore->data, look_at, found);
	if (rc != 0)
		return clog_error_set(err, rc, "%s: %s", restore->data, strerror(-rc));
	if (found[0] != '\0')
		return clog_error_set(
			err, -ENOTEMPTY,
			"%s is not empty: it holds \"%s\". A backup is restored into an empty folder, also after "
			"a restore that was interrupted",
			restore->data, found);
	return 0;
}

/* Only the second look proves that all files to come are ours: another process may have had the lock until now. */
static int take_folder(struct cluster_restore *restore, struct clog_error *err)
{
	int rc = expect_empty(restore, err);
	if (rc == 0)
		rc = log_disk_lock(restore->disk, restore->data, "lock", "the folder is in use", &restore->lock, err);
	return rc == 0 ? expect_empty(restore, err) : rc;
}

static int name_member(struct cluster_restore *restore, const struct cluster_restore_options *options,
                       struct clog_error *err)
{
	struct identity *const identity = &restore->identity;
	const char *const cluster = options->cluster != NULL ? options->cluster : "clog";
	if (!identity_name_ok(options->name) || !identity_name_ok(cluster))
		return clog_error_set(err, -EINVAL,
		                      "\"%s\" is no name: it takes 1 to %d of A-Z a-z 0-9 . _ - and no dot first",
		                      identity_name_ok(cluster) ? options->name : cluster, SERVICE_NAME_SIZE - 1);
	identity->id = options->random >> 16 != 0 ? options->random >> 16 : 1;
	snprintf(identity->name, sizeof identity->name, "%s", options->name);
	snprintf(identity->cluster, sizeof identity->cluster, "%s", cluster);
	return 0;
}

/* ---- The log ---- */

/* The state at the log's end. */
static void give_state(void *arg, const void **data, size_t *size)
{
	struct cluster_restore *const restore = arg;
	struct log_tail tail;
	log_tail(restore->log, &tail);
	restore->machine.entry = tail.entry;
	*data = restore->state;
	*size = machine_encode(&restore->machine, restore->state);
}

static void found_machine(struct cluster_restore *restore, const struct log_tail *base, bool many)
{
	struct machine *const machine = &restore->machine;
	struct catalog *const table = &machine->logs;
	machine->entry = base->entry;
	machine->cluster = restore->identity.id;
	if (machine->settings != NULL)
		machine->settings->entry = base->entry;
	machine->members = (struct machine_members){.entry = base->entry, .count = 1};
	machine->members.members[0].id = restore->identity.id;
	machine->members.members[0].role = SERVICE_VOTER;
	memcpy(machine->members.members[0].name, restore->identity.name, sizeof restore->identity.name);
	if (many) {
		table->changed = base->entry;
		table->next_id += table->next_id < UINT32_MAX / 2 ? READERS_IDS_APART : 0;
		table->readers.last_id += table->readers.last_id < UINT32_MAX / 2 ? READERS_IDS_APART : 0;
		return;
	}
	machine->first_offset = base->next_offset;
	machine->retain_bytes = table->slots[SERVICE_DEFAULT_LOG]->log.retain_bytes;
	machine->retain_ns = table->slots[SERVICE_DEFAULT_LOG]->log.retain_ns;
	catalog_finish(table);
}

int cluster_restore_begin(struct cluster_restore *restore, const struct log_tail *base, const void *state, size_t size,
                          bool many, unsigned level, struct clog_error *err)
{
	struct log_job *job;
	machine_finish(&restore->machine); /* it may begin anew, at a higher base */
	machine_init(&restore->machine);
	int rc = decode_saved(&restore->machine, state, size);
	if (rc != 0 || base->entry == 0 || !catalog_active(&restore->machine.logs))
		return clog_error_set(err, rc != 0 ? rc : -EBADMSG, "the backup's state cannot be read");
	if (restore->machine.logs.level < level)
		catalog_raise(&restore->machine.logs, level);
	found_machine(restore, base, many);
	const struct log_install install = {.base = *base,
	                                    .first_offset = base->next_offset,
	                                    .first_stream = base->stream_size,
	                                    .state = restore->state,
	                                    .state_size = machine_encode(&restore->machine, restore->state)};
	rc = log_install_begin(restore->log, &install, &job, err);
	if (rc != 0)
		return rc;
	log_job_run(job);
	return log_job_end(restore->log, job, err);
}

static int open_log(struct cluster_restore *restore, struct clog_error *err)
{
	char path[PATH_MAX];
	const int rc = log_disk_path(path, restore->data, "log", err);
	const struct log_options options = {
		.disk = restore->disk, .path = path, .bulk = true, .state_cb = give_state, .arg = restore};
	return rc == 0 ? log_open(&restore->log, &options, err) : rc;
}

int cluster_restore_open(struct cluster_restore **restore, const struct cluster_restore_options *options,
                         struct clog_error *err)
{
	struct cluster_restore *const made = calloc(1, sizeof *made);
	if (made != NULL)
		made->data = strdup(options->data);
	if (made == NULL || made->data == NULL) {
		free(made);
		return clog_error_set(err, -ENOMEM, "no memory");
	}
	made->disk = options->disk;
	made->lock = -1;
	machine_init(&made->machine);
	int rc = name_member(made, options, err);
	if (rc == 0)
		rc = take_folder(made, err);
	if (rc == 0)
		rc = open_log(made, err);
	if (rc != 0) {
		cluster_restore_close(made);
		return rc;
	}
	*restore = made;
	return 0;
}

struct log *cluster_restore_log(struct cluster_restore *restore)
{
	return restore->log;
}

/* Version 0.3.0 would take a state of a later level for damage. It calls the folder newer if the log has a frame of
 * that level, so this appends a command that changes nothing. */
static int declare_level(struct cluster_restore *restore, const struct log_tail *tail, struct clog_error *err)
{
	const struct catalog *const table = &restore->machine.logs;
	const struct service_log *const log = &table->slots[SERVICE_DEFAULT_LOG]->log;
	const struct control control = {
		.type = CONTROL_RETAIN_LOG, .retain_bytes = log->retain_bytes, .retain_ns = log->retain_ns};
	const struct log_header header = {.term = tail->term,
	                                  .type = LOG_CONTROL,
	                                  .commit = tail->entry,
	                                  .time_ns = tail->time_ns,
	                                  .extended = true,
	                                  .version = catalog_frame_version(table)};
	unsigned char data[CONTROL_SIZE];
	struct log_job *job = NULL;
	int rc = origin_append(restore->log, &header, data, control_encode(&control, data), err);
	if (rc == 0)
		rc = log_sync(restore->log, err);
	if (rc != 0)
		return rc;
	rc = log_write_begin(restore->log, true, &job); /* moves the durable mark past it */
	if (rc != 0 || job == NULL)
		return rc == 0 ? 0 : clog_error_set(err, rc, "%s/log: %s", restore->data, strerror(-rc));
	log_job_run(job);
	return log_job_end(restore->log, job, err);
}

int cluster_restore_finish(struct cluster_restore *restore, struct clog_error *err)
{
	struct log_tail tail;
	log_tail(restore->log, &tail);
	struct vote vote = {.term = tail.term, .has_log = true};
	int rc = catalog_level(&restore->machine.logs) >= SERVICE_JOBS_LEVEL ? declare_level(restore, &tail, err) : 0;
	if (rc == 0)
		rc = vote_save(&vote, restore->disk, restore->data, err);
	return rc == 0 ? identity_save(&restore->identity, restore->disk, restore->data, err) : rc;
}

void cluster_restore_close(struct cluster_restore *restore)
{
	if (restore == NULL)
		return;
	machine_finish(&restore->machine);
	log_close(restore->log);
	if (restore->lock >= 0)
		restore->disk->close(restore->disk, restore->lock);
	free(restore->data);
	free(restore);
}
