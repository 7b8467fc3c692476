/* Saves the progress of a log's work queues: first its readers' marks, then their slips. Both are listed in pages, each
 * from a different moment, while the workers keep running.
 *
 * This loses no job. The backup counts a job as done only if some page did, by a mark or by the reader's offset. A job
 * that finishes after its page was read is delivered again after a restore. If a reader moves back during the backup,
 * the backup keeps the highest offset seen. Such a move drops the slips, so jobs that were waiting run early.
 *
 * Otherwise no job runs early, because the slips are read last: a job that waited all along is listed, and one that has
 * left the list was already due. */
#include "cmd/backup/backup_copy.h"

#include "cmd/tool/remote.h"

#include <errno.h>

static int ask(struct copy *copy, struct service_command *command)
{
	for (unsigned failures = 0;;) {
		const int rc = remote_command(copy->fetch.remote, command);
		if (!backup_fetch_passes(rc) || ++failures == BACKUP_FAILURES_MAX)
			return rc;
	}
}

/* Advances a saved reader to its current offset. That is needed because a later page omits the marks below it. */
static void follow(struct copy *copy, struct service_reader *saved)
{
	struct service_reader now;
	if (service_reader(copy->fetch.remote->service, saved->id, &now) != 0)
		return;
	saved->has_agenda = saved->has_agenda || now.has_agenda;
	if (now.offset <= saved->offset)
		return;
	saved->offset = now.offset;
	saved->skipped = now.skipped;
	saved->metadata = NULL; /* the metadata belonged to the old offset */
}

static int list_marks(struct copy *copy, struct service_command *command, size_t first)
{
	for (;;) {
		int rc = buffer_add(&copy->marks, command->marks, command->mark_count * sizeof *command->marks);
		if (rc != 0 || !command->more_marks)
			return rc;
		const struct service_reader_mark *const last = &command->marks[command->mark_count - 1];
		*command = (struct service_command){.kind = SERVICE_FIND_READERS,
		                                    .log = command->log,
		                                    .marks = command->marks,
		                                    .marks_reader = last->reader,
		                                    .marks_from = last->mark.offset + last->mark.count};
		rc = ask(copy, command);
		if (rc != 0)
			return rc;
		for (size_t i = first; i < copy->fetch.backup.state.reader_count; i++)
			follow(copy, &copy->readers[i]);
	}
}

static int list_slips(struct copy *copy, const struct service_reader *reader)
{
	struct service_command command = {.kind = SERVICE_FIND_WAITING,
	                                  .log = reader->log,
	                                  .reader = reader->id,
	                                  .failing = service_shared_rows()->failing};
	int rc;
	do {
		rc = ask(copy, &command);
		if (rc == 0)
			rc = backup_slips_add(&copy->fetch.backup.state.slips, reader->id, command.failing,
			                      command.failing_count);
	} while (rc == 0 && service_next_page(&command));
	if (rc != -EIO && rc != -EUCLEAN)
		return rc == -EIDRM || rc == -ENOENT ? 0 : rc; /* the log or reader was removed */
	backup_report(&copy->reports,
	              "reader '%s' of the log '%s': cannot back up the list of waiting jobs because it is corrupt "
	              "on disk; those jobs may run early after a restore",
	              reader->name, copy->sources[reader->log % SERVICE_LOG_SLOTS].log.name);
	return 0;
}

int backup_jobs_list(struct copy *copy, struct service_command *command, size_t first)
{
	int rc = list_marks(copy, command, first);
	/* Ask only about readers with an agenda: for another, the leader would read ahead and create one. */
	for (size_t i = first; rc == 0 && i < copy->fetch.backup.state.reader_count; i++)
		rc = copy->readers[i].has_agenda ? list_slips(copy, &copy->readers[i]) : 0;
	return rc;
}
