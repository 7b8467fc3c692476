/* Creates a cluster of one from a backup.
 *
 * With one log, the Raft log begins where the backup does. With many, it begins after all records, which go into the
 * archive. The state machine at that point has the settings, and this member as the only one; the member's id becomes
 * the cluster's. The file "identity" is written last, because clogd refuses a folder without it. */
#include "cluster/cluster.h"

#include "base/error/error.h"
#include "cluster/data/identity.h"
#include "cluster/data/origin.h"
#include "cluster/data/saved.h"
#include "cluster/machine/control.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct cluster_restore {
	struct log_disk *disk;
	char *data;
	int lock;
	struct identity identity;
	struct machine machine; /* only its `entry` changes while records are added */
	bool many;              /* the backup has many logs; an argument of cluster_restore_load */
	uint64_t slip_count;    /* records added to all readers' agendas (their logs of waiting jobs) */
	uint64_t slips_size;    /* total bytes of those records */
	struct log *log;
	unsigned char state[MACHINE_SIZE_MAX];
};

/* ---- The folder ---- */

/* A listing callback: copies into `arg` any name that an empty data folder should not have. */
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
		return clog_error_path(err, rc, "%s", restore->data);
	if (found[0] != '\0')
		return clog_error_set(err, -ENOTEMPTY,
		                      "%s is not empty (it contains '%s'); restore into an empty folder or a new one",
		                      restore->data, found);
	return 0;
}

/* Locks an empty folder. It checks again afterwards, because the lock's previous holder may have added files. */
static int take_folder(struct cluster_restore *restore, struct clog_error *err)
{
	int rc = expect_empty(restore, err);
	if (rc == 0)
		rc = log_disk_lock(restore->disk, restore->data, "lock", "the folder is in use by another process",
		                   &restore->lock, err);
	return rc == 0 ? expect_empty(restore, err) : rc;
}

static int name_member(struct cluster_restore *restore, const struct cluster_restore_options *options,
                       struct clog_error *err)
{
	struct identity *const identity = &restore->identity;
	const char *const cluster = options->cluster != NULL ? options->cluster : "clog";
	if (!identity_name_ok(options->name) || !identity_name_ok(cluster))
		return clog_error_set(
			err, -EINVAL,
			"invalid name '%s': expected 1 to %d letters, digits, '.', '_' or '-', not starting with a dot",
			identity_name_ok(cluster) ? options->name : cluster, SERVICE_NAME_SIZE - 1);
	identity->id = options->random >> 16 != 0 ? options->random >> 16 : 1;
	snprintf(identity->name, sizeof identity->name, "%s", options->name);
	snprintf(identity->cluster, sizeof identity->cluster, "%s", cluster);
	return 0;
}

/* ---- The log ---- */

/* The log's state_cb: encodes the state machine as of the log's last entry. */
static void give_state(void *arg, const void **data, size_t *size)
{
	struct cluster_restore *const restore = arg;
	struct log_tail tail;
	log_tail(restore->log, &tail);
	restore->machine.entry = tail.entry;
	*data = restore->state;
	*size = machine_encode(&restore->machine, restore->state);
}

static void found_machine(struct cluster_restore *restore, const struct log_tail *base)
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
	if (restore->many) {
		table->changed = base->entry;
		return;
	}
	machine->first_offset = base->next_offset;
	machine->retain_bytes = table->slots[SERVICE_DEFAULT_LOG]->log.retain_bytes;
	machine->retain_ns = table->slots[SERVICE_DEFAULT_LOG]->log.retain_ns;
	catalog_finish(table);
}

int cluster_restore_load(struct cluster_restore *restore, const void *state, size_t size, bool many, unsigned level,
                         struct clog_error *err)
{
	struct catalog *const table = &restore->machine.logs;
	machine_finish(&restore->machine); /* a restore may start again, from a higher base */
	machine_init(&restore->machine);
	const int rc = saved_decode(&restore->machine, state, size);
	if (rc != 0 || !catalog_active(table))
		return clog_error_set(err, rc != 0 ? rc : -EBADMSG,
		                      "cannot read the cluster's metadata from the backup");
	if (table->level < level)
		catalog_raise(table, level);
	table->next_id += table->next_id < UINT32_MAX / 2 ? READERS_IDS_APART : 0;
	table->readers.last_id += table->readers.last_id < UINT32_MAX / 2 ? READERS_IDS_APART : 0;
	restore->many = many;
	restore->slip_count = restore->slips_size = 0;
	return 0;
}

/* Whether a backup's record of a waiting job (a slip) still applies. A backup takes the slips, the readers'
 * acknowledgements and the logs at different moments, so the job may be finished, or missing from its log. */
static bool needs_slip(const struct catalog *table, const struct readers_row *row, const struct service_slip *slip)
{
	const struct service_log *const log = &catalog_known(table, row->reader.log)->log;
	return slip->offset >= log->first_offset && slip->offset < log->next_offset &&
	       !marks_is_handled(row, slip->offset) && marks_failures(row, slip->offset) <= slip->failures;
}

static int add_agenda(struct catalog *table, struct readers_row *row)
{
	const uint32_t id = catalog_free_id(table);
	if (id == 0)
		return -ENOSPC;
	if (table->level < SERVICE_AGENDA_LEVEL)
		catalog_raise(table, SERVICE_AGENDA_LEVEL);
	return agendas_add(table, row, id);
}

int cluster_restore_add_slip(struct cluster_restore *restore, uint32_t reader, const struct service_slip *slip,
                             struct log_span *place)
{
	struct catalog *const table = &restore->machine.logs;
	struct readers_row *const row = readers_row(&table->readers, reader);
	if (row == NULL || !restore->many || !needs_slip(table, row, slip))
		return -ENOENT;
	const int rc = restore->slip_count == SERVICE_WAITING_MAX ? -ENOSPC
	               : row->agenda == 0                         ? add_agenda(table, row)
	                                                          : 0;
	if (rc != 0)
		return rc;
	struct catalog_row *const agenda = agendas_find(table, row);
	struct service_log *const log = &agenda->log;
	const size_t size = SERVICE_SLIP_SIZE + slip->reason_size;
	*place = (struct log_span){log->id, log->next_offset, log->next_offset + 1, log->stream_end,
	                           log->stream_end + size};
	log->next_offset = place->next_offset;
	log->stream_end = place->next_position;
	agenda->agenda.waiting++;
	agenda->agenda.failing += slip->failures > 0;
	agenda->agenda.put_off += service_cause_puts_off(slip->cause);
	restore->slip_count++;
	restore->slips_size += size;
	marks_forget(&table->readers, row, slip->offset);
	agendas_show(table, row);
	return 0;
}

int cluster_restore_begin(struct cluster_restore *restore, const struct log_tail *base, struct clog_error *err)
{
	struct log_tail whole = *base;
	struct log_job *job;
	if (base->entry == 0)
		return clog_error_set(err, -EBADMSG, "cannot read the cluster's metadata from the backup");
	whole.next_offset += restore->slip_count;
	whole.stream_size += restore->slips_size;
	found_machine(restore, &whole);
	const struct log_install install = {.base = whole,
	                                    .first_offset = whole.next_offset,
	                                    .first_stream = whole.stream_size,
	                                    .state = restore->state,
	                                    .state_size = machine_encode(&restore->machine, restore->state)};
	const int rc = log_install_begin(restore->log, &install, &job, err);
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
		return clog_error_set(err, -ENOMEM, "out of memory");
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

/* Appends a command that changes nothing, in a frame of the cluster's level. That frame makes version 0.3.0 report a
 * newer data folder; without it, that version would mistake the newer state for damage. */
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
	rc = log_write_begin(restore->log, true, &job); /* advances the durable mark past the new entry */
	if (rc != 0 || job == NULL)
		return rc == 0 ? 0 : clog_error_path(err, rc, "%s/log", restore->data);
	log_job_run(job);
	return log_job_end(restore->log, job, err);
}

int cluster_restore_finish(struct cluster_restore *restore, struct clog_error *err)
{
	struct log_tail tail;
	log_tail(restore->log, &tail);
	struct vote vote = {.term = tail.term, .has_log = true, .listens = true};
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
