#include "fs/spool/persist.h"

#include <sys/param.h>

/* Lines whose sync fails are sent all the same: the log is then the only safe place for them. */
static void sync_lines(const struct persist *save, struct persist_queue *queue)
{
	const uint64_t batch_end = queue->row.sent.position + queue->row.batch_size;
	if (queue->row.batch_size == 0 || queue->synced >= batch_end || queue->is_retired)
		return;
	queue->synced = MIN(queue->size, batch_end + save->ahead_size);
	if (queue->synced == queue->size)
		queue->sync_error = directory_sync(save->dir, queue->file);
	else
		queue->sync_error = directory_sync_part(save->dir, queue->file, queue->row.sent.position,
		                                        queue->synced);
}

/* Only after the progress: the state before it may have a batch with their lines, which a restart would have to repeat.
 * The next save lacks their rows, so the removal is synced. A file that a power cut brought back would be sent anew. */
static int remove_retired(const struct persist *save, const struct persist_queue *queues, size_t count)
{
	int rc = 0;
	bool has_removed = false;
	for (size_t i = 0; i < count && rc == 0; i++) {
		if (queues[i].is_retired)
			rc = directory_remove(save->dir, queues[i].file);
		has_removed = has_removed || queues[i].is_retired;
	}
	return rc == 0 && has_removed ? directory_sync_folder(save->dir, save->folder) : rc;
}

/* The last newline stays, so that the file's last byte always shows whether a line is unfinished. What cannot be freed
 * now is covered by the next try. */
static void free_space(const struct persist *save, struct persist_queue *queue)
{
	const struct progress_row *const row = &queue->row;
	if (row->batch_size > 0)
		(void)directory_free(save->dir, queue->file, row->sent.position + row->batch_size,
		                     row->next.position - 1, 0);
	if (row->sent.position > queue->freed) {
		directory_uncache(save->dir, queue->file, queue->freed, MIN(queue->synced, row->sent.position));
		if (directory_free(save->dir, queue->file, 0, row->sent.position - 1, row->sent.mark) == 0)
			queue->freed = row->sent.position;
	}
	if (queue->commits && queue->sync_error == 0)
		queue->sync_error = directory_sync_part(save->dir, queue->file, row->next.position - 1,
		                                        row->next.position);
}

int persist_run(struct persist *save)
{
	struct persist_queue *const queues = save->queues.data;
	const size_t count = save->queues.size / sizeof *queues;
	for (size_t i = 0; i < count; i++)
		sync_lines(save, &queues[i]);
	int rc = progress_save(save->dir, save->folder, &save->progress, &save->pieces, &save->rows);
	if (rc == 0)
		rc = remove_retired(save, queues, count);
	for (size_t i = 0; i < count && rc == 0; i++)
		if (queues[i].frees && !queues[i].is_retired)
			free_space(save, &queues[i]);
	return rc;
}

void persist_finish(struct persist *save)
{
	buffer_finish(&save->pieces);
	buffer_finish(&save->rows);
	buffer_finish(&save->queues);
}
