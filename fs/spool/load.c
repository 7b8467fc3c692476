/* load: reads the spool's directory, before the loop runs. It removes nothing: what it cannot place stays there. */
#include "fs/spool/private.h"

#include "base/error/error.h"
#include "base/search/search.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/param.h>
#include <unistd.h>

static int load_name(void *arg, const char *entry)
{
	struct spool_log *const log = arg;
	struct spool_name name;
	char text[DIRECTORY_TEXT_SIZE];
	if (strlen(entry) > SPOOL_NAME_MAX || directory_read_link(&log->spool->dir, log->folder, entry, text) != 0 ||
	    !names_parse(text, &name))
		return 0;
	memcpy(name.text, entry, strlen(entry));
	return names_add(log, &name) != NULL ? 0 : -ENOMEM;
}

static int load_queue(void *arg, const char *entry)
{
	struct spool_log *const log = arg;
	struct directory_queue file;
	if (!directory_parse_queue(&file, log->folder, entry))
		return 0;
	struct queue *const queue = queues_add(log, file.number, file.user, file.name);
	if (queue == NULL)
		return -ENOMEM;
	queue->is_adopted = queue->is_unseen = queue->standing.is_doubtful = true;
	queue->extent.mark_count = directory_count_marks(&log->spool->dir, &queue->file);
	return 0;
}

/* Gives each queue its row. A row without a queue still uses up its number. */
static void apply_rows(struct spool_log *log, const struct buffer *buffer, bool is_damaged)
{
	const struct progress_row *const rows = buffer->data;
	const size_t count = buffer->size / sizeof *rows;
	for (struct queue *queue = TAILQ_FIRST(&log->queues); queue != NULL; queue = TAILQ_NEXT(queue, in_log)) {
		const size_t at = SEARCH_FIRST(i, 0, count, rows[i].number >= queue->file.number);
		if (at == count || rows[at].number != queue->file.number)
			continue;
		queue->standing.row = rows[at];
		queue->standing.scanned = rows[at].next.position;
		queue->standing.is_doubtful = is_damaged;
		queue->user = rows[at].user;
		shares_update(queue);
	}
	for (size_t i = 0; i < count; i++)
		log->spool->number = MAX(log->spool->number, rows[i].number);
}

static int load_log(struct spool *spool, const char *folder)
{
	struct about about;
	struct buffer rows = {0};
	char text[DIRECTORY_TEXT_SIZE];
	const bool is_named = directory_read_link(&spool->dir, folder, NULL, text) == 0 && known_parse(text, &about);
	if (!is_named)
		about = (struct about){.name = "?", .is_gone = true};
	struct spool_log *const log = known_add(spool, folder, &about);
	if (log == NULL)
		return -ENOMEM;
	struct log_sender *const sender = &log->sender;
	log->is_nameless = !is_named;
	int rc = directory_list(&spool->dir, folder, DIRECTORY_NAMES, load_name, log);
	if (rc == 0 || rc == -ENOENT)
		rc = directory_list(&spool->dir, folder, NULL, load_queue, log);
	if (rc == 0)
		rc = progress_load(&spool->dir, folder, &sender->progress, &sender->pieces, &rows);
	if (rc == PROGRESS_DAMAGED && !TAILQ_EMPTY(&log->queues))
		report_repeat(log, 0,
		              "a state file is torn or damaged, so the lines that were sent last may be sent again");
	apply_rows(log, &rows, rc == PROGRESS_DAMAGED);
	rc = MIN(rc, 0);
	buffer_finish(&rows);
	sender->is_unsure = (sender->progress.batch.flags & PROGRESS_BATCH) != 0;
	return rc;
}

struct visit {
	struct spool *spool;
	struct clog_error *err;
	bool has_failed;
};

static int load_folder(void *arg, const char *entry)
{
	struct visit *const visit = arg;
	const struct spool *const spool = visit->spool;
	struct stat attr;
	if (!directory_is_folder(entry) || fstatat(spool->dir.fd, entry, &attr, AT_SYMLINK_NOFOLLOW) != 0 ||
	    !S_ISDIR(attr.st_mode))
		return 0;
	const int rc = attr.st_uid == geteuid() ? load_log(visit->spool, entry) : -EPERM;
	visit->has_failed = rc != 0;
	if (attr.st_uid != geteuid())
		return clog_error_set(visit->err, rc, "%s/%s belongs to user %u; run as that user, or use chown -hR",
		                      spool->path, entry, (unsigned)attr.st_uid);
	return rc != 0 ? clog_error_set(visit->err, rc, "%s/%s: %s", spool->path, entry, strerror(-rc)) : 0;
}

int load_spool(struct spool *spool, struct clog_error *err)
{
	struct visit visit = {.spool = spool, .err = err};
	const int rc = directory_list(&spool->dir, ".", NULL, load_folder, &visit);
	return rc != 0 && !visit.has_failed ? clog_error_set(err, rc, "%s: %s", spool->path, strerror(-rc)) : rc;
}
