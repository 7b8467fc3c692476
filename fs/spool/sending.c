#include "fs/spool/private.h"

#include "base/clock/clock.h"

#include <sys/param.h>
#include <sys/utsname.h>

/* Between two batches of a log that are not full, with the default window of ids. 5,000 busy logs then keep 3,000,000
 * ids in the table, which holds SERVICE_IDS_MAX. */
#define BATCH_MS 500U
/* While others append, a log with a backlog rests for so many times as long as its last batch took, up to a limit. */
#define REST_FACTOR 3U
#define REST_MAX_MS 60U
#define RETRY_MS 100U        /* after the first failure of a try, and between two checks for a leader */
#define RETRY_MAX_MS 2000U   /* after many */
#define RETIRE_MS 2000U      /* for which a closed queue waits for the next open */
#define STOP_MS 1000U        /* that an append with an id may still take at a stop */
#define FREE_SIZE (4U << 20) /* of a queue's sent bytes, from which on they are freed */
#define SENDING_SIZE_MAX (8 * ROUND_BATCH_SIZE) /* of all logs' batches that are being made or appended */
#define MS_NS UINT64_C(1000000)
#define ID_PRINCIPAL "spool"
#define UNKNOWN "the outcome of an earlier try is unknown, and "

/* A round, and then the append of its records. */
struct sending {
	struct lane_job job;
	struct spool_log *log;
	struct round round;
	struct turn_task task;
	struct service_append append;
	size_t size; /* that it counts in spool->sending_size */
	uint64_t begin_ms;
	bool is_answered;
};

static bool has_batch(const struct spool_log *log)
{
	return (log->sender.progress.batch.flags & PROGRESS_BATCH) != 0;
}

static uint64_t now_of(const struct spool_log *log)
{
	return uv_now(log->spool->loop);
}

static uint64_t batch_size(const struct spool *spool)
{
	return MIN(ROUND_BATCH_SIZE, quota_limit(spool) / 8);
}

/* ---- What may be sent ---- */

const char *sending_hold(const struct queue *queue)
{
	const struct spool_log *const log = queue->log;
	if (log->is_nameless)
		return "their folder does not say which log they are for";
	if (log->about.is_gone)
		return "the log was removed or its cluster replaced, or this mount has lost all rights on it";
	if (log->about.is_compacted)
		return "the log is compacted, and lines have no keys";
	if (log->about.is_denied)
		return "this mount's certificate or token lacks the right 'produce'";
	if (queue->standing.damage != 0)
		return "their file cannot be read";
	return queue->right == -EACCES ? "their user lacks the right 'produce'" : NULL;
}

/* The bytes that a new batch could take. */
static uint64_t backlog_of(const struct spool_log *log)
{
	uint64_t size = log->sender.progress.loss.lines > 0;
	for (const struct queue *queue = TAILQ_FIRST(&log->queues); queue != NULL; queue = TAILQ_NEXT(queue, in_log))
		if (queues_has_lines(queue) && queue->right == 0 && queue->standing.damage == 0)
			size += queues_unsent(queue);
	return size;
}

bool sending_has_lines(const struct spool_log *log)
{
	return !log->about.is_gone && !log->about.is_compacted && log->sender.refusal == 0 &&
	       (has_batch(log) || backlog_of(log) > 0);
}

/* ---- The end of a batch ---- */

static void end_batch(struct spool_log *log)
{
	struct log_sender *const sender = &log->sender;
	for (struct queue *queue = TAILQ_FIRST(&log->queues); queue != NULL; queue = TAILQ_NEXT(queue, in_log)) {
		struct progress_row *const row = &queue->standing.row;
		row->sent = row->next;
		row->batch_size = row->batch_lines = 0;
	}
	sender->progress.batch = (struct progress_batch){0};
	buffer_finish(&sender->pieces);
	sender->is_unsure = false;
	sender->is_dirty = true;
}

/* Gives the batch's lines back to their queues. Where later ones have been dropped meanwhile, they go too. */
static void take_apart(struct spool_log *log)
{
	struct log_sender *const sender = &log->sender;
	const struct progress_piece *const first = sender->pieces.size > 0 ? sender->pieces.data : NULL;
	for (struct queue *queue = TAILQ_FIRST(&log->queues); queue != NULL; queue = TAILQ_NEXT(queue, in_log)) {
		struct round_standing *const standing = &queue->standing;
		const struct progress_row row = standing->row;
		if (row.batch_size == 0 || first == NULL)
			continue;
		if (row.sent.position + row.batch_size == row.next.position) {
			standing->row.next = row.sent;
			standing->scanned = row.sent.position;
			standing->next_ns = 0;
			queue->fresh_ns = first->time_ns;
			continue;
		}
		const struct progress_loss loss = progress_loss(queue->file.name, row.batch_lines, row.batch_size,
		                                                first->time_ns);
		progress_add_loss(&sender->progress.loss, &loss);
		report_loss(log, &loss, (uid_t)row.user);
	}
	progress_add_loss(&sender->progress.loss, &sender->progress.batch.loss);
	end_batch(log);
}

static uint64_t lines_of_batch(const struct spool_log *log)
{
	uint64_t lines = 0;
	for (const struct queue *queue = TAILQ_FIRST(&log->queues); queue != NULL; queue = TAILQ_NEXT(queue, in_log))
		lines += queue->standing.row.batch_lines;
	return lines;
}

static void set_size(struct sending *sending, size_t size)
{
	sending->log->spool->sending_size += size - sending->size;
	sending->size = size;
}

static void destroy(struct sending *sending)
{
	set_size(sending, 0);
	sending->log->spool->sending_count--;
	spool_wake(sending->log->spool, 0);
	round_finish(&sending->round);
	free(sending);
}

static void set_denied(struct spool_log *log, bool is_denied)
{
	if (log->about.is_denied == is_denied || log->is_nameless)
		return;
	log->about.is_denied = is_denied;
	known_save(log);
}

/* Why the try that has just stored the batch may not have been the first to do so; or NULL. */
static const char *risk_of(const struct spool_log *log)
{
	const struct progress_batch *const batch = &log->sender.progress.batch;
	struct service_state state;
	if (!log->sender.is_unsure)
		return NULL;
	service_state(log->spool->service, &state);
	if (!(batch->flags & PROGRESS_ID))
		return UNKNOWN "ids were off";
	if (batch->principal != state.principal)
		return UNKNOWN "the mount's certificate or token has changed";
	/* A clock that was set back gives a huge age. */
	return clock_ns(CLOCK_REALTIME) - batch->first_ns >= state.id_window_ms * MS_NS ? UNKNOWN "its id has expired"
	                                                                                : NULL;
}

/* Large batches without a pause would take the disks from the writers that wait for each sync. Losing lines is worse,
 * so a spool that is a quarter full does not rest. */
static uint64_t rest_ms(struct spool_log *log, const struct sending *sending)
{
	struct spool *const spool = log->spool;
	struct service_state state;
	service_state(spool->service, &state);
	const bool has_company = state.commit > spool->commit + 1;
	spool->commit = state.commit;
	if (!has_company || spool->usage > quota_limit(spool) / 4 || spool->phase != SPOOL_RUNNING)
		return 0;
	return MIN(REST_FACTOR * (now_of(log) - sending->begin_ms), REST_MAX_MS);
}

/* Acts on the answer to the append. No round is running. */
static void conclude(struct spool_log *log)
{
	struct log_sender *const sender = &log->sender;
	struct sending *const sending = sender->append;
	const int status = sending->append.status;
	const char *const risk = status == 0 && !sending->append.repeated ? risk_of(log) : NULL;
	if (risk != NULL)
		report_repeat(log, lines_of_batch(log), risk);
	if (status == 0)
		end_batch(log);
	else if (service_unknown(status))
		sender->is_unsure = true;
	else if (!sender->is_unsure)
		take_apart(log);
	if (status == 0 || status == -EACCES)
		set_denied(log, status != 0);
	sender->refusal = status;
	sender->backoff_ms = status == 0 ? 0 : MIN(MAX(2 * sender->backoff_ms, RETRY_MS), RETRY_MAX_MS);
	sender->retry_ms = now_of(log) + (status == 0 ? rest_ms(log, sending) : sender->backoff_ms);
	sender->append = NULL;
	destroy(sending);
}

static void answered(struct service_append *append, void *arg)
{
	struct sending *const sending = arg;
	(void)append;
	sending->is_answered = true;
	if (sending->log->sender.round == NULL)
		conclude(sending->log);
}

/* ---- Appending ---- */

static void submit(struct turn_task *task)
{
	struct sending *const sending = CONTAINER_OF(task, struct sending, task);
	struct spool_log *const log = sending->log;
	const struct progress_batch *const batch = &sending->round.progress.batch;
	const struct service_id id = {.text = {batch->id, sizeof batch->id}, .principal = ID_PRINCIPAL};
	struct service_state state;
	service_state(log->spool->service, &state);
	const struct service_target target = {.log = log->about.id,
	                                      .expected = SERVICE_ANYWHERE,
	                                      .id = batch->flags & PROGRESS_ID ? &id : NULL,
	                                      .patience = &log->spool->patience};
	const int rc = state.cluster != log->about.cluster
	                       ? -EREMCHG
	                       : service_append_to(log->spool->service, &sending->append, &target,
	                                           &sending->round.records.batch, answered, sending);
	service_builder_finish(&sending->round.records);
	if (rc < 0) {
		sending->append.status = rc;
		answered(&sending->append, sending);
	}
}

void sending_hurry(struct spool *spool)
{
	struct service_state state;
	service_state(spool->service, &state);
	/* Without an id, a batch that is given up would be stored twice. */
	spool->patience.timeout_ms = state.id_window_ms != 0 ? STOP_MS : FS_DEADLINE_MS;
}

/* ---- Rounds ---- */

static void take_queues(struct spool_log *log, const struct round *round)
{
	struct queue *queue = TAILQ_FIRST(&log->queues);
	for (const struct round_queue *copy = round->queues; copy < round->queues + round->queue_count; copy++) {
		struct queue *const next = TAILQ_NEXT(queue, in_log);
		if (copy->sync_error != 0)
			report_failure(log->spool, queue->file.path, "cannot sync", copy->sync_error);
		if (copy->standing.damage != 0 && queue->standing.damage == 0)
			report_failure(log->spool, queue->file.path, "cannot read", copy->standing.damage);
		queue->standing = copy->standing;
		queue->fresh_ns = queue->extent.time_ns;
		if (copy->is_retired)
			queues_remove(queue);
		queue = next;
	}
}

static void take_round(struct spool_log *log, struct round *round)
{
	struct log_sender *const sender = &log->sender;
	const struct buffer pieces = sender->pieces;
	if (round->makes_records && !has_batch(log))
		sender->is_behind = round->is_full;
	take_queues(log, round);
	sender->progress = round->progress;
	sender->pieces = round->pieces;
	round->pieces = pieces;
	report_loss(log, &round->dropped, round->drop.uid);
	if (!round->is_spoiled)
		return;
	report_repeat(log, lines_of_batch(log), UNKNOWN "its lines have changed");
	take_apart(log);
}

static void round_done(struct lane_job *job)
{
	struct sending *const sending = CONTAINER_OF(job, struct sending, job);
	struct spool_log *const log = sending->log;
	struct round *const round = &sending->round;
	log->sender.round = NULL;
	log->sender.has_failed = round->status != 0;
	log->sender.drop.size = round->drop.size > 0 ? 0 : log->sender.drop.size;
	if (round->status == 0) {
		take_round(log, round);
	} else {
		report_failure(log->spool, log->folder, "cannot save what was sent", round->status);
		log->sender.is_dirty = true;
		log->sender.round_ms = now_of(log) + SPOOL_REST_MS;
	}
	if (log->sender.append != NULL && log->sender.append->is_answered)
		conclude(log);
	if (round->status != 0 || round->records.batch.count == 0) {
		destroy(sending);
		return;
	}
	set_size(sending, round->records.data.size + round->records.attributes.size);
	sending->task.run = submit;
	log->sender.append = sending;
	turn_queue(&sending->task, TURN_BULK);
	spool_wake(log->spool, 0);
}

static void round_work(struct lane_job *job)
{
	round_run(&CONTAINER_OF(job, struct sending, job)->round);
}

/* Attributes would raise the cluster's level. A spare does not know that, but ids need the same level. */
static struct progress_batch plan_batch(const struct service_state *state)
{
	struct progress_batch batch = {
		.first_ns = clock_ns(CLOCK_REALTIME), .principal = state->principal, .flags = PROGRESS_BATCH};
	struct utsname system = {0};
	if (state->level >= SERVICE_IDS_LEVEL || (state->level == 0 && state->id_window_ms != 0))
		batch.flags |= PROGRESS_ATTRIBUTES | (state->id_window_ms != 0 ? PROGRESS_ID : 0);
	arc4random_buf(batch.id, sizeof batch.id);
	uname(&system);
	memcpy(batch.host, system.nodename, strnlen(system.nodename, sizeof system.nodename));
	return batch;
}

static bool copy_queues(struct spool_log *log, struct round *round)
{
	size_t count = 0;
	for (const struct queue *queue = TAILQ_FIRST(&log->queues); queue != NULL; queue = TAILQ_NEXT(queue, in_log))
		count++;
	round->queues = calloc(count + 1, sizeof *round->queues);
	if (round->queues == NULL)
		return false;
	for (struct queue *queue = TAILQ_FIRST(&log->queues); queue != NULL; queue = TAILQ_NEXT(queue, in_log)) {
		struct round_queue *const copy = &round->queues[round->queue_count++];
		*copy = (struct round_queue){.file = &queue->file,
		                             .extent = queue->extent,
		                             .standing = queue->standing,
		                             .may_send = queue->right == 0,
		                             .is_sealed = queue->state == QUEUE_SEALED,
		                             .is_retired = queue->state == QUEUE_RETIRED};
		copy->standing.row.user = queue->user;
	}
	/* A batch, and the sent bytes that are not freed yet, add only a small part to the spool's size. */
	round->batch_size = batch_size(log->spool);
	round->free_size = MIN(FREE_SIZE, quota_limit(log->spool) / 16 / (count + 1));
	return true;
}

static void start_round(struct spool_log *log, const struct service_state *state, bool sends)
{
	struct spool *const spool = log->spool;
	struct log_sender *const sender = &log->sender;
	struct sending *const sending = calloc(1, sizeof *sending);
	if (sending == NULL) {
		spool_wake(spool, now_of(log) + SPOOL_REST_MS);
		return;
	}
	struct round *const round = &sending->round;
	sending->job = (struct lane_job){.work = round_work, .done = round_done};
	sending->log = log;
	sending->begin_ms = now_of(log);
	spool->sending_count++;
	*round = (struct round){.dir = &spool->dir,
	                        .folder = log->folder,
	                        .progress = sender->progress,
	                        .drop = sender->drop,
	                        .makes_records = sends,
	                        .lacks_room = sender->has_failed,
	                        .plan = plan_batch(state)};
	if (sends && state->id_window_ms == 0)
		round->progress.batch.flags &= ~(uint32_t)PROGRESS_ID;
	if (!copy_queues(log, round) || buffer_add(&round->pieces, sender->pieces.data, sender->pieces.size) != 0) {
		sender->round_ms = now_of(log) + SPOOL_REST_MS;
		destroy(sending);
		return;
	}
	if (sends) {
		const uint64_t window_ms = MAX(state->id_window_ms, SERVICE_ID_WINDOW_MS);
		sender->batch_ms = now_of(log) + BATCH_MS * window_ms / SERVICE_ID_WINDOW_MS;
		set_size(sending, ROUND_BATCH_SIZE);
		TAILQ_REMOVE(&spool->logs, log, in_spool);
		TAILQ_INSERT_TAIL(&spool->logs, log, in_spool);
	}
	sender->is_dirty = false;
	sender->round = sending;
	lane_add(&spool->syncs, &sending->job);
}

/* ---- Deciding ---- */

/* Checks the queues' rights, and retires those that are done with. Returns whether a round has any to remove. */
static bool review_queues(struct spool_log *log)
{
	const bool is_running = log->spool->phase == SPOOL_RUNNING;
	bool has_retired = false;
	bool has_lines = false;
	for (struct queue *queue = TAILQ_FIRST(&log->queues); queue != NULL; queue = TAILQ_NEXT(queue, in_log)) {
		const uint64_t retire_ms = is_running && !queue->is_adopted ? queue->closed_ms + RETIRE_MS : 0;
		if (queues_has_lines(queue))
			queue->right = known_may_send(log, queue->user);
		else if (queue->state == QUEUE_SEALED && now_of(log) < retire_ms)
			spool_wake(log->spool, retire_ms);
		else if (queue->state == QUEUE_SEALED && log->sender.round == NULL)
			queue->state = QUEUE_RETIRED;
		has_retired = has_retired || queue->state == QUEUE_RETIRED;
		has_lines = has_lines || queues_has_lines(queue) || queue->is_unseen;
	}
	if (!has_lines)
		set_denied(log, false); /* no batch would find out that the right is back */
	return has_retired;
}

/* When the next try may begin; TIMER_NEVER if there is nothing to send. */
static uint64_t try_ms(const struct spool_log *log)
{
	const struct log_sender *const sender = &log->sender;
	const uint64_t backlog = backlog_of(log);
	if (sender->append != NULL || log->spool->phase == SPOOL_STOPPING || (!has_batch(log) && backlog == 0) ||
	    log->about.is_gone || log->about.is_compacted)
		return TIMER_NEVER;
	const bool hurries = has_batch(log) || sender->is_behind || backlog >= batch_size(log->spool) ||
	                     log->spool->phase == SPOOL_FLUSHING || sender->refusal != 0;
	return MAX(sender->retry_ms, hurries ? 0 : sender->batch_ms);
}

void sending_advance(struct spool_log *log, const struct service_state *state, bool is_ready)
{
	struct spool *const spool = log->spool;
	struct log_sender *const sender = &log->sender;
	const uint64_t now_ms = now_of(log);
	const bool has_retired = review_queues(log);
	const uint64_t due_ms = try_ms(log);
	const bool sends = due_ms <= now_ms && is_ready && spool->sending_size < SENDING_SIZE_MAX;
	if (due_ms != TIMER_NEVER && !sends)
		spool_wake(spool, due_ms > now_ms ? due_ms : now_ms + RETRY_MS);
	if (sender->round != NULL || !(sends || has_retired || sender->is_dirty || sender->drop.size > 0))
		return;
	if (now_ms >= sender->round_ms)
		start_round(log, state, sends);
	else if (spool->phase == SPOOL_RUNNING)
		spool_wake(spool, sender->round_ms);
}
