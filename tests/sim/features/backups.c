/* Stores the committed state as a backup does, at the lowest level that can hold it, and reads it as a restore does.
 * The records of a backup are copied by `clog`, which only the tests on real members run. */
#include <stdlib.h>
#include <sys/param.h>

#include "cluster/cluster.h"
#include "tests/sim/sim.h"

static unsigned char image[CLUSTER_SAVED_SIZE_MAX];

static bool has_log(const struct catalog *table, uint32_t id, const struct check_log *log)
{
	const struct catalog_row *row = catalog_row(table, id);
	if (row == NULL || log->removed != 0 || check_is_internal(log))
		return row == NULL && (log->removed != 0 || check_is_internal(log));
	for (uint64_t at = log->first_offset; at < log->next_offset && !row->log.has_due; at++)
		if (log->records[at].due_time.ns != 0)
			return false;
	return row->log.first_offset == log->first_offset && row->log.next_offset == log->next_offset &&
	       (log->owner != NULL ||
	        (service_log_start(&row->log) == log->era.start && check_same_settings(log, &row->log)));
}

static bool has_marks(const struct readers_row *row, struct check_reader *reader, uint64_t offset)
{
	const struct check_job *job = check_job(reader, offset);
	const bool done = offset < reader->offset || job->acknowledged;
	return marks_is_handled(row, offset) == done && (done || marks_failures(row, offset) == job->marked);
}

static bool has_reader(const struct catalog *table, uint32_t id, struct check_reader *reader,
                       const struct check_log *log)
{
	const struct readers_row *row = readers_row(&table->readers, id);
	if (row == NULL || row->reader.keep != reader->keep || row->reader.paused != (reader->paused_us != 0) ||
	    row->reader.of_group != reader->of_group || !check_same_delivery(&row->reader.delivery, &reader->delivery))
		return false;
	/* A group also reads the kept records. */
	for (uint64_t at = reader->own ? log->era.start : log->first_offset; at < log->next_offset; at++)
		if (!has_marks(row, reader, at))
			return false;
	return true;
}

static void check_restored(struct sim *sim, const struct catalog *table)
{
	struct check *check = &sim->check;
	if (table->configs_size != check->machine.logs.configs_size)
		world_break(&sim->world, "a backup loses configs");
	if (table->compresses != sim->space.compresses || table->level > check->machine.logs.level)
		world_break(&sim->world, "a backup changes compression, or raises the level");
	for (uint32_t id = 0; id < check->log_count; id++) {
		pairs_use(sim, id, FEATURE_BACKUPS);
		if (!has_log(table, id, &check->logs[id]))
			world_break(&sim->world, "a backup changes log %u", id);
	}
	for (uint32_t id = 1; id < CHECK_READERS_MAX; id++)
		if (check_reader_exists(sim, id) &&
		    !has_reader(table, id, &check->readers[id], &check->logs[check->readers[id].log]))
			world_break(&sim->world, "a backup changes reader %u", id);
}

/* A backup sees no receipts and no agenda. It gets the slips from listings, which queue/waiting.c checks. */
static int save(void *arg, const struct cluster_saved *saved)
{
	const struct check *check = arg;
	struct service_log logs[CHECK_LOGS_MAX];
	struct cluster_saved seen = *saved;
	for (size_t i = 0; i < saved->log_count; i++)
		logs[i] = check_is_internal(&check->logs[saved->logs[i].id]) ? (struct service_log){0} : saved->logs[i];
	seen.logs = logs;
	return cluster_saved_encode(&seen, image);
}

static void back_up(struct sim *sim)
{
	struct machine restored;
	machine_init(&restored);
	const int size = cluster_saved_decode(image, machine_encode(&sim->check.machine, image), save, &sim->check);
	if (size < 0 || machine_decode(&restored, image, (size_t)size) != 0)
		world_break(&sim->world, "a backup cannot be %s", size < 0 ? "made" : "restored");
	else
		check_restored(sim, &restored.logs);
	machine_finish(&restored);
}

static void fire(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	if (catalog_active(&sim->check.machine.logs))
		back_up(sim);
	world_after(&sim->world, WORLD_SECOND, fire, sim, token);
}

void backups_start(struct sim *sim)
{
	if (features_on(sim, FEATURE_BACKUPS))
		world_after(&sim->world, WORLD_SECOND, fire, sim, 0);
}
