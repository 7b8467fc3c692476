/* What workers have done to a log's jobs: first its readers' marks, then their slips. Both come in pages, each as of
 * its own moment, while the workers go on.
 *
 * No job is lost by that. The backup calls a job done only if some page did, by a mark or by the reader's place. A job
 * that is finished behind the paging comes again. A move back during the backup is not in it: the place stays the
 * highest one seen. Such a move does drop the slips, so jobs that were waiting then come early.
 *
 * Otherwise no job comes early, since the slips are read last: one that waited all along is listed, and one that is no
 * longer listed has had its turn. */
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

/* A later page has no marks below the place of its moment, so that place must be saved with it. */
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
	saved->metadata = NULL; /* it was that of the old place */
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
		return rc == -EIDRM || rc == -ENOENT ? 0 : rc; /* it was removed */
	backup_gap_report(copy,
	                  "reader '%s' of the log '%s': cannot back up the list of waiting jobs because it is corrupt "
	                  "on disk; those jobs may run early after a restore",
	                  reader->name, copy->sources[reader->log % SERVICE_LOG_SLOTS].log.name);
	return 0;
}

int backup_jobs_list(struct copy *copy, struct service_command *command, size_t first)
{
	int rc = list_marks(copy, command, first);
	/* Asking about any other reader would make the leader read ahead for it, and give it an agenda. */
	for (size_t i = first; rc == 0 && i < copy->fetch.backup.state.reader_count; i++)
		rc = copy->readers[i].has_agenda ? list_slips(copy, &copy->readers[i]) : 0;
	return rc;
}
