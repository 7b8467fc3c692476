/* saving: decides on saves (persist.h), and on the queues that they remove and free. */
#include "fs/spool/private.h"

#include "fs/spool/persist.h"

#include <sys/param.h>

constexpr uint64_t RETIRE_MS = 2000;      /* for which a closed queue waits for the next open */
constexpr uint64_t RETIRE_STEP_MS = 500;  /* queues that were closed at about the same time share a save */
constexpr uint64_t FREE_SIZE = 4 << 20;   /* of a busy queue's sent bytes, from which on they are freed */
constexpr uint64_t FREE_SIZE_MIN = 4096;  /* the same for a queue that rests */
constexpr uint64_t AHEAD_SIZE = 32 << 20; /* for struct persist */

struct saving {
	struct lane_job job;
	struct spool_log *log;
	struct persist save;
	struct amount dropped; /* since the save before */
	void (*done)(void *arg, int status);
	void *arg;
	int status;
};

uint64_t saving_retire_ms(const struct queue *queue)
{
	if (queue->state == QUEUE_RETIRED)
		return queues_is_discarded(queue) ? TIMER_NEVER : 0;
	if (queue->state != QUEUE_SEALED || queues_has_lines(queue))
		return TIMER_NEVER;
	return queue->is_adopted || queue->has_dropped ? 0 : roundup(queue->closed_ms + RETIRE_MS, RETIRE_STEP_MS);
}

static bool is_due(const struct spool *spool, uint64_t retire_ms)
{
	return retire_ms != TIMER_NEVER && (retire_ms <= uv_now(spool->loop) || spool->phase != SPOOL_RUNNING);
}

/* The sent bytes that are not freed yet add only a small part to the spool's size. */
bool saving_frees(const struct queue *queue)
{
	const struct spool *const spool = queue->log->spool;
	const uint64_t sent_size = queue->standing.row.sent.position -
	                           MIN(queue->freed, queue->standing.row.sent.position);
	if (sent_size <= FREE_SIZE_MIN || queue->is_missing)
		return false;
	return !queue->look.is_awake || sent_size > MIN(FREE_SIZE, quota_limit(spool) / 16 / spool->look.awake_count);
}

/* ---- A save ---- */

static void work(struct lane_job *job)
{
	struct saving *const saving = CONTAINER_OF(job, struct saving, job);
	saving->status = persist_run(&saving->save);
}

static void take_queue(struct spool_log *log, const struct persist_queue *copy, bool is_saved)
{
	struct queue *const queue = CONTAINER_OF(copy->file, struct queue, file);
	if (copy->sync_error != 0)
		report_failure(log->spool, queue->file.path, "cannot sync", copy->sync_error);
	queue->synced = copy->synced;
	/* Also if the filesystem has refused, or each look would ask for another save. The next try begins at 0
	 * again. */
	if (is_saved && copy->frees)
		queue->freed = copy->row.sent.position;
	queue->has_dropped = queue->has_dropped || (!is_saved && copy->frees);
	if (is_saved && copy->is_retired)
		queues_remove(queue);
}

static void done(struct lane_job *job)
{
	struct saving *const saving = CONTAINER_OF(job, struct saving, job);
	struct spool_log *const log = saving->log;
	struct spool *const spool = log->spool;
	struct log_sender *const sender = &log->sender;
	const struct persist_queue *const queues = saving->save.queues.data;
	/* An operator may have removed the whole folder. Nothing is left to save then. */
	const int status = saving->status == -ENOENT && saving->done == nullptr ? 0 : saving->status;
	for (size_t i = 0; i < saving->save.queues.size / sizeof *queues; i++)
		take_queue(log, &queues[i], status == 0);
	sender->save = nullptr;
	sender->has_failed = status != 0;
	if (status == 0) {
		sender->progress.sequence = saving->save.progress.sequence;
	} else {
		report_failure(spool, log->folder, "cannot save what was sent", status);
		sender->is_dirty = true;
		sender->save_ms = uv_now(spool->loop) + SPOOL_REST_MS;
	}
	spool->quota.unsaved.size -= saving->dropped.size;
	spool->quota.unsaved.files -= saving->dropped.files;
	spool->saving_count -= saving->done == nullptr;
	spool_visit(log, 0);
	if (saving->done != nullptr)
		saving->done(saving->arg, status);
	persist_finish(&saving->save);
	free(saving);
}

static int add_queue(struct persist *save, struct queue *queue)
{
	struct spool_log *const log = queue->log;
	const uint64_t retire_ms = saving_retire_ms(queue);
	struct progress_row *const row = &queue->standing.row;
	const bool is_over = is_due(log->spool, retire_ms) || queues_is_discarded(queue);
	const bool retires = is_over && queue->round == nullptr; /* else a later save does */
	if (retires)
		queue->state = QUEUE_RETIRED;
	else if (queue->round == nullptr)
		log->sender.retire_ms = MIN(log->sender.retire_ms, retire_ms);
	row->user = queue->user;
	if ((row->next.position > 0 || row->user != queue->file.user) && buffer_add(&save->rows, row, sizeof *row) != 0)
		return -ENOMEM;
	const bool frees = queue->has_dropped || saving_frees(queue);
	if (!frees && row->batch_size == 0 && !retires)
		return 0;
	const struct persist_queue copy = {.file = &queue->file,
	                                   .row = *row,
	                                   .size = queue->extent.size,
	                                   .synced = queue->synced,
	                                   .freed = queue->freed,
	                                   .frees = frees,
	                                   .commits = queue->has_dropped &&
	                                              quota_limit(log->spool) < log->spool->quota.size,
	                                   .is_retired = retires};
	queue->has_dropped = false;
	return buffer_add(&save->queues, &copy, sizeof copy);
}

/* The state file has a row for each queue that was begun, so this goes through all of the log's queues. */
static int fill(struct persist *save, struct spool_log *log)
{
	struct log_sender *const sender = &log->sender;
	*save = (struct persist){.dir = &log->spool->dir,
	                         .folder = log->folder,
	                         .progress = sender->progress,
	                         .ahead_size = MIN(AHEAD_SIZE, quota_limit(log->spool) / 8)};
	save->progress.sequence++;
	sender->retire_ms = TIMER_NEVER;
	int rc = buffer_add(&save->pieces, sender->pieces.data, sender->pieces.size);
	for (struct queue *queue = TAILQ_FIRST(&log->queues); queue != nullptr && rc == 0;
	     queue = TAILQ_NEXT(queue, in_log))
		rc = add_queue(save, queue);
	return rc;
}

int saving_start(struct spool_log *log, void (*then)(void *arg, int status), void *arg)
{
	struct log_sender *const sender = &log->sender;
	struct saving *const saving = calloc(1, sizeof *saving);
	if (saving == nullptr || fill(&saving->save, log) != 0) {
		if (saving != nullptr)
			persist_finish(&saving->save);
		free(saving);
		sender->is_dirty = true;
		sender->save_ms = uv_now(log->spool->loop) + SPOOL_REST_MS;
		spool_visit(log, sender->save_ms);
		return -ENOMEM;
	}
	saving->job = (struct lane_job){.work = work, .done = done};
	saving->log = log;
	saving->done = then;
	saving->arg = arg;
	saving->dropped = sender->unsaved;
	sender->unsaved = (struct amount){};
	sender->is_dirty = false;
	sender->save = saving;
	sorted_remove(&sender->in_savers);
	lane_add(&log->spool->syncs, &saving->job);
	return 0;
}

/* ---- Deciding ---- */

void saving_review(struct spool_log *log)
{
	struct log_sender *const sender = &log->sender;
	const uint64_t now_ms = uv_now(log->spool->loop);
	if (sender->round != nullptr || sender->save != nullptr || sender->in_savers.set != nullptr)
		return;
	if (!sender->is_dirty && !is_due(log->spool, sender->retire_ms))
		spool_visit(log, sender->retire_ms);
	else if (now_ms < sender->save_ms)
		spool_visit(log, sender->save_ms);
	else
		sorted_put(&log->spool->savers, &sender->in_savers, now_ms, 0);
}

/* Only a few run at a time, so that a caller's fsync does not wait for those of thousands of logs. */
void saving_plan(struct spool *spool)
{
	for (struct sorted_node *node;
	     spool->saving_count < LANE_THREADS_MAX && (node = sorted_first(&spool->savers)) != nullptr;) {
		struct spool_log *const log = SORTED_ITEM(node, struct spool_log, sender.in_savers);
		sorted_remove(node);
		if (log->sender.round == nullptr && saving_start(log, nullptr, nullptr) == 0)
			spool->saving_count++;
	}
}
