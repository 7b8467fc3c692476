/* quota: a full spool drops the oldest lines of the user who has the most, one round at a time.
 *
 * It has three limits, and each weighs a user's queues in its own way: its size, the room on its disk, and the number
 * of closed files. A drop lowers the same weight that has exceeded its limit. */
#include "fs/spool/private.h"

#include <assert.h>
#include <sys/param.h>
#include <sys/statvfs.h>

#define MARGIN_SIZE (128U << 20) /* free bytes that the spool leaves, so that writes do not fail between two looks */
#define MARGIN_FILES 4096U       /* the same for inodes */
#define LEAST_SIZE (8U << 20)    /* that it may take, however full others have made the disk */
#define LEAST_FILES 256U
#define FILE_SIZE 8192U            /* of the disk, that a queue's two files take beyond their bytes */
#define DROP_SIZE_MAX (128U << 20) /* that one round reads to count its lines */
#define SLACK 64U                  /* a drop frees this share of the limit more than it has to, up to a maximum */
#define SLACK_SIZE_MAX (1U << 20)
#define SLACK_FILES_MAX 32U
#define BEHIND_SIZE (16U << 20) /* of an excess, beyond which a drop may take shortcuts */

struct measure {
	uint64_t byte_weight;
	uint64_t file_weight;
	uint64_t slack_max;
	const char *reason;
};

static const struct measure by_size = {1, 0, SLACK_SIZE_MAX, "the spool has reached --spool-size"};
static const struct measure by_disk = {1, FILE_SIZE, SLACK_SIZE_MAX, "the spool's disk is nearly full"};
static const struct measure by_files = {0, 1, SLACK_FILES_MAX, "too many closed files have unsent lines"};

struct dropping {
	struct lane_job job;
	struct spool *spool;
	const struct measure *measure;
	struct round_drop drop;
	struct round round;
};

static uint64_t weigh(const struct measure *measure, const struct amount *amount)
{
	return amount->size * measure->byte_weight + amount->files * measure->file_weight;
}

/* ---- Limits ---- */

uint64_t quota_limit(const struct spool *spool)
{
	return MIN(spool->quota.size, MAX(spool->quota.room, LEAST_SIZE));
}

static uint64_t limit_of(const struct spool *spool, const struct measure *measure)
{
	if (measure == &by_files)
		return MAX(spool->quota.files_max, LEAST_FILES);
	return measure == &by_size ? spool->quota.size : MAX(spool->quota.room, LEAST_SIZE);
}

static uint64_t minus(uint64_t one, uint64_t other)
{
	return one - MIN(one, other);
}

/* The free space may or may not show what was dropped since the last save. So the limit falls only where it is too high
 * even with that, or each drop would lead to the next. And it does not rise by what a running drop has freed. */
static uint64_t adjust(uint64_t limit, uint64_t measured, uint64_t unsaved, bool may_rise)
{
	return MIN(may_rise ? MAX(limit, measured) : limit, measured + unsaved);
}

void quota_note_disk(struct spool *spool, const struct statvfs *disk, const struct spool_quota *before)
{
	struct spool_quota *const quota = &spool->quota;
	const struct amount *const taken = &spool->tally.taken;
	const bool may_rise = before->drop == NULL && quota->drop == NULL;
	const struct amount unsaved = {MAX(before->unsaved.size, quota->unsaved.size),
	                               MAX(before->unsaved.files, quota->unsaved.files)};
	/* A very fast writer needs the margin for certain. */
	const uint64_t unsaved_max = uv_now(spool->loop) < quota->rush_ms ? quota->margin / 2 : UINT64_MAX;
	quota->margin = MIN(MARGIN_SIZE, (uint64_t)disk->f_blocks * disk->f_frsize / 8);
	const uint64_t room = minus(weigh(&by_disk, taken) + (uint64_t)disk->f_bavail * disk->f_frsize,
	                            quota->keep_free + quota->margin);
	quota->room = adjust(quota->room, room, MIN(weigh(&by_disk, &unsaved), unsaved_max), may_rise);
	if (disk->f_files == 0) /* it makes inodes as needed */
		return;
	const uint64_t files = minus(taken->files + disk->f_favail / 2, MIN(MARGIN_FILES, disk->f_files / 8) / 2);
	quota->files_max = MIN(adjust(quota->files_max, files, unsaved.files, may_rise), SPOOL_QUEUES_MAX);
}

/* ---- Drops ---- */

static void work(struct lane_job *job)
{
	struct dropping *const dropping = CONTAINER_OF(job, struct dropping, job);
	round_drop(&dropping->round, &dropping->drop);
}

static void take_queue(const struct dropping *dropping, const struct round_queue *copy)
{
	struct queue *const queue = copies_queue(copy);
	struct log_sender *const sender = &queue->log->sender;
	struct amount *const unsaved = &dropping->spool->quota.unsaved;
	const uint64_t files = queue->tally.taken.files;
	queue->has_dropped = queue->has_dropped || copy->dropped.lines > 0;
	copies_take(copy);
	if (copy->dropped.lines == 0)
		return;
	const struct amount dropped = {copy->dropped.size, minus(files, queue->tally.taken.files)};
	sender->unsaved = (struct amount){sender->unsaved.size + dropped.size, sender->unsaved.files + dropped.files};
	*unsaved = (struct amount){unsaved->size + dropped.size, unsaved->files + dropped.files};
	sender->is_dirty = true;
	progress_add_loss(&sender->progress.loss, &copy->dropped);
	report_loss(queue->log, &copy->dropped, (uid_t)queue->user, dropping->measure->reason,
	            dropping->round.is_estimated);
}

static void destroy(struct dropping *dropping)
{
	copies_release(&dropping->round);
	round_finish(&dropping->round);
	free(dropping);
}

/* No save removes a queue that the drop has, so all are still in their logs. */
static void done(struct lane_job *job)
{
	struct dropping *const dropping = CONTAINER_OF(job, struct dropping, job);
	struct spool *const spool = dropping->spool;
	const struct round *const round = &dropping->round;
	for (size_t i = 0; i < round->queue_count && round->status == 0; i++)
		take_queue(dropping, &round->queues[i]);
	for (size_t i = 0; i < round->queue_count; i++) {
		struct spool_log *const log = copies_queue(&round->queues[i])->log;
		log->sender.is_dropping = false;
		sending_resume(log);
		spool_visit(log, 0);
	}
	if (round->step_count == 0)
		spool->quota.drop_ms = uv_now(spool->loop) + SPOOL_RETRY_MS;
	spool->quota.drop = NULL;
	spool_wake(spool, 0);
	destroy(dropping);
}

/* Normally a drop counts each line, and their space is freed only once their loss is saved. Both take time, in which
 * a very fast writer would fill the disk. */
static void start(struct spool *spool, const struct measure *measure, struct account *account, uint64_t weight,
                  uint64_t excess)
{
	struct spool_quota *const quota = &spool->quota;
	const bool is_outrun = uv_now(spool->loop) < quota->rush_ms && measure != &by_files &&
	                       (measure == &by_disk ? excess > quota->margin / 4
	                                            : quota->excess > 0 && excess > MAX(quota->excess, BEHIND_SIZE));
	struct dropping *const dropping = malloc(sizeof *dropping);
	if (dropping == NULL)
		return;
	weight = is_outrun ? weight : MIN(weight, DROP_SIZE_MAX);
	*dropping = (struct dropping){
		.job = {.work = work, .done = done},
		.spool = spool,
		.measure = measure,
		.drop = {.weight = weight,
	                 .byte_weight = measure->byte_weight,
	                 .file_weight = measure->file_weight,
	                 .frees = quota->unsaved.size + weight > MIN(BEHIND_SIZE, quota->margin / 4),
	                 .estimates = is_outrun},
		.round.dir = &spool->dir};
	if (copies_for_drop(&dropping->round, account) != 0 || dropping->round.queue_count == 0) {
		destroy(dropping); /* the end of the round that has the oldest queue wakes the spool */
		return;
	}
	for (size_t i = 0; i < dropping->round.queue_count; i++) {
		struct log_sender *const sender = &copies_queue(&dropping->round.queues[i])->log->sender;
		sender->is_dropping = true;
		dropping->drop.frees = dropping->drop.frees || sender->has_failed; /* its save may need the room */
	}
	quota->excess = excess;
	quota->drop = dropping;
	lane_add(&spool->drops, &dropping->job);
}

/* ---- Deciding ---- */

static struct account *account_at(struct sorted_node *node)
{
	return SORTED_ITEM(node, struct account, by_uid);
}

/* Has the next look end the user's oldest unfinished line, which can then be sent or dropped. */
static void end_line(struct account *account)
{
	struct queue *const queue = SORTED_ITEM(sorted_first(&account->unfinished), struct queue, in_account);
	assert(queue != nullptr);
	queue->look.ends_line = true;
	shares_update(queue);
	look_stir(queue);
}

/* Unfinished lines may take half of the spool. The other half lets them be sent before they would have to be
 * dropped. */
static void end_lines(struct spool *spool)
{
	const uint64_t limit = MAX(quota_limit(spool) / 2, SERVICE_RECORD_SIZE_MAX);
	struct account *most = NULL;
	if (spool->tally.unfinished_size <= limit)
		return;
	for (struct sorted_node *node = sorted_first(&spool->accounts); node != NULL; node = sorted_next(node))
		if (most == NULL || account_at(node)->tally.unfinished_size > most->tally.unfinished_size)
			most = account_at(node);
	for (size_t i = 0; i < SPOOL_STEP_MAX && spool->tally.unfinished_size > limit && most != NULL &&
	                   most->tally.unfinished_size > 0;
	     i++)
		end_line(most);
}

/* The user with the most goes down to the next one's weight. From there on, all lose alike. */
static void relieve(struct spool *spool, const struct measure *measure, uint64_t excess)
{
	struct account *most = NULL;
	uint64_t weights[2] = {0, 0}; /* the two highest */
	uint64_t count = 0;
	for (struct sorted_node *node = sorted_first(&spool->accounts); node != NULL; node = sorted_next(node)) {
		const uint64_t weight = weigh(measure, &account_at(node)->tally.taken);
		count += weight > 0;
		most = weight > weights[0] ? account_at(node) : most;
		weights[1] = MAX(weights[1], MIN(weights[0], weight));
		weights[0] = MAX(weights[0], weight);
	}
	if (most == NULL || count == 0)
		return;
	const uint64_t slack = MIN(limit_of(spool, measure) / SLACK, measure->slack_max);
	const uint64_t weight = MIN(excess, weights[0] - weights[1] + excess / count / count) + slack;
	if (sorted_first(&most->droppable) != NULL)
		start(spool, measure, most, weight, excess);
	else if (most->tally.unfinished_size == most->tally.taken.size)
		for (size_t i = 0;
		     i < SPOOL_STEP_MAX && most->tally.unfinished_size > minus(most->tally.taken.size, weight); i++)
			end_line(most);
}

void quota_plan(struct spool *spool)
{
	static const struct measure *const measures[] = {&by_disk, &by_size, &by_files};
	struct spool_quota *const quota = &spool->quota;
	if (spool->phase != SPOOL_RUNNING || quota->drop != NULL)
		return;
	end_lines(spool);
	for (size_t i = 0; i < sizeof measures / sizeof *measures; i++) {
		const uint64_t excess = minus(weigh(measures[i], &spool->tally.taken), limit_of(spool, measures[i]));
		if (excess == 0)
			continue;
		if (uv_now(spool->loop) < quota->drop_ms)
			spool_wake(spool, quota->drop_ms);
		else
			relieve(spool, measures[i], excess);
		return;
	}
	quota->excess = 0;
}
