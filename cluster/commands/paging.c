#include "cluster/commands/paging.h"

#include "cluster/machine/catalog.h"

#include <sys/param.h>

static bool has_too_many_marks(const struct readers_row *row)
{
	return marks_count(row) >= SERVICE_MARKS_MAX;
}

/* Whether the readers of all logs together have more marks (acknowledged ranges and failures) than an older backup
 * allows. A reader that exceeds its own limit is not counted, so that it does not block the backup of other logs. */
static bool have_too_many_marks(const struct readers *readers)
{
	size_t count = 0;
	for (uint32_t i = 0; i < readers->count; i++)
		count += has_too_many_marks(readers->rows[i]) ? 0 : marks_count(readers->rows[i]);
	return count > MARKS_SHARED_MAX;
}

static bool log_has_too_many_marks(const struct readers *readers, uint32_t log)
{
	const struct readers_row *row;
	bool has_marks = false;
	for (uint32_t i = readers_first(readers, log); (row = readers_of_log(readers, i, log)) != NULL; i++) {
		if (has_too_many_marks(row))
			return true;
		has_marks = has_marks || marks_count(row) > 0;
	}
	return has_marks && have_too_many_marks(readers);
}

/* How many more marks this log may use in an older backup, which needs one per failed job. Lower log ids go first. */
static uint32_t count_spare_marks(const struct readers *readers, uint32_t log)
{
	size_t count = 0;
	for (uint32_t i = 0; i < readers->count; i++) {
		const struct readers_row *const row = readers->rows[i];
		const size_t with_jobs = (size_t)row->ranges.count + MAX(row->reader.failing, row->failed_count);
		count += MIN(row->reader.log < log ? with_jobs : marks_count(row), SERVICE_MARKS_MAX - 1);
	}
	return count < MARKS_SHARED_MAX ? MARKS_SHARED_MAX - (uint32_t)count : 0;
}

/* Pages through the readers in slot order, which is stable even if readers are added or removed between pages. */
void paging_answer(const struct catalog *table, struct service_command *command)
{
	const struct readers *const readers = &table->readers;
	const bool has_readers = readers_of_log(readers, readers_first(readers, command->log), command->log) != NULL;
	size_t count = 0;
	for (uint32_t slot = command->marks_reader % SERVICE_READER_SLOTS; has_readers && slot < SERVICE_READER_SLOTS;
	     slot++) {
		const struct readers_row *const row = readers->slots[slot];
		if (row != NULL && row->reader.log == command->log)
			count += marks_list_from(row, row->reader.id == command->marks_reader ? command->marks_from : 0,
			                         command->marks + count, SERVICE_ALL_MARKS_MAX - count);
	}
	command->mark_count = count;
	command->spare_marks = has_readers ? (uint32_t)MIN(count_spare_marks(readers, command->log),
	                                                   SERVICE_ALL_MARKS_MAX - count)
	                                   : 0;
	command->more_marks = count == SERVICE_ALL_MARKS_MAX;
	command->many_marks = table->level >= SERVICE_AGENDA_LEVEL && log_has_too_many_marks(readers, command->log);
}
