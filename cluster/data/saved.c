#include "cluster/data/saved.h"

#include "cluster/cluster.h"
#include "cluster/data/origin.h"
#include "cluster/machine/control.h"
#include "service/keys.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define MACHINE_VERSION_PLACE 8u /* the position of the version in an encoded state machine */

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

uint64_t cluster_copy_offset(struct service_bytes attributes)
{
	struct kept_origin origin;
	return kept_decode(&attributes, &origin) ? origin.offset : UINT64_MAX;
}

uint64_t cluster_copy_time_ns(struct service_bytes attributes)
{
	struct kept_origin origin;
	return kept_decode(&attributes, &origin) ? origin.time_ns : 0;
}

/* Restores the hidden log of a compacted log's kept records. It reads the owner's start first, because kept_add resets
 * the owner's count of compacted records. */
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

/* Restores an acknowledged range or a count of failures. One that does not fit is dropped, which only causes its
 * records to be delivered again. */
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
	unsigned level = marks_are_countable(readers) ? CATALOG_LEVEL : SERVICE_AGENDA_LEVEL;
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

/* Restores the readers and their marks under the widest limits, then sets the lowest level that can store them. */
static int add_readers(struct catalog *table, const struct cluster_saved *saved)
{
	int rc = 0;
	marks_set_level(&table->readers, SERVICE_AGENDA_LEVEL);
	for (size_t i = 0; rc == 0 && i < saved->reader_count; i++)
		rc = add_reader(table, &saved->readers[i]);
	for (size_t i = 0; rc == 0 && i < saved->mark_count; i++)
		rc = add_mark(table, &saved->marks[i]);
	if (level_of(&table->readers) > CATALOG_LEVEL) {
		catalog_raise(table, SERVICE_AGENDA_LEVEL);
		/* Recompute: the raise moves readers up to their logs' first offsets, which may drop marks. */
		table->level = level_of(&table->readers);
	}
	marks_set_level(&table->readers, table->level);
	return rc;
}

/* Adds a log, and its configs if they fit. They may not, since a backup also has logs that were removed. */
static int add_log(struct catalog *table, const struct service_log *log)
{
	const size_t size = service_configs_size(log->configs);
	const int rc = catalog_add(table, &(struct catalog_row){.log = *log});
	if (rc != 0 || !configs_fit(table, catalog_known(table, log->id), size))
		return rc;
	return configs_set(table, catalog_known(table, log->id), log->configs, size);
}

/* Adds the backup's logs and readers to the catalog, which gets the lowest level that can store them. */
static int add_logs(struct catalog *table, const struct cluster_saved *saved)
{
	unsigned flags = 0;
	bool capped = false, has_due = false;
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < saved->log_count; i++) {
		if (saved->logs[i].name[0] == '\0' || cluster_is_companion(saved->logs[i].name))
			continue;
		flags |= service_log_flags(&saved->logs[i]);
		capped = capped || saved->logs[i].cap != 0;
		has_due = has_due || saved->logs[i].has_due;
		rc = add_log(table, &saved->logs[i]);
	}
	for (size_t i = 0; rc == 0 && i < saved->log_count; i++)
		if (cluster_is_companion(saved->logs[i].name))
			rc = add_companion(table, &saved->logs[i], saved->owners[i]);
	if (rc == 0)
		rc = add_readers(table, saved);
	if (table->level < SERVICE_NAME_LEVEL && catalog_has_new_names(table))
		catalog_raise(table, SERVICE_NAME_LEVEL);
	unsigned level = MAX(catalog_flags_level(flags), table->companions > 0 ? SERVICE_KEYS_LEVEL : 0);
	level = MAX(level, capped ? SERVICE_CAP_LEVEL : saved->compresses ? SERVICE_COMPRESSION_LEVEL : 0);
	level = MAX(level, table->configs_size > 0 ? SERVICE_CONFIGS_LEVEL : 0);
	level = MAX(level, has_due ? SERVICE_AGENDA_LEVEL : 0);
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

int saved_decode(struct machine *machine, const void *data, size_t size)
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
	int rc = saved_decode(&machine, data, size);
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
