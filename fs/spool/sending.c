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
#define REST_SIZE_MAX (256U << 20)              /* of the spool, beyond which no log rests */
#define RETRY_MAX_MS 2000U                      /* between two tries, after many failures */
#define STOP_MS 1000U                           /* that an append with an id may still take at a stop */
#define SENDING_SIZE_MAX (8 * ROUND_BATCH_SIZE) /* of all logs' batches that are being made or appended */
#define MS_NS UINT64_C(1000000)
#define ID_PRINCIPAL "spool"
#define UNKNOWN "the outcome of an earlier try is unknown, and "

/* A round, then a save, and then the append of its records. */
struct sending {
	struct lane_job job;
	struct spool_log *log;
	struct round round;
	struct turn_task task;
	struct service_append append;
	size_t size; /* that it counts in spool->sending_size */
	uint64_t begin_ms;
	bool repeats;              /* a batch that the log had already */
	bool is_unsaved;           /* so it was not sent */
	struct progress_loss loss; /* that the round has taken from the log, to report it */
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

const char *sending_hold(const struct spool_log *log, const struct share *share)
{
	if (log->is_nameless)
		return "their folder does not say which log they are for";
	if (log->about.is_gone)
		return "the log was removed or its cluster replaced, or this mount has lost all rights on it; "
		       "run 'clog spool send'";
	if (log->about.is_compacted)
		return "the log is compacted, and lines have no keys";
	if (log->about.is_denied)
		return "this mount's certificate or token lacks the right 'produce'";
	return share->right == -EACCES ? "their user lacks the right 'produce'" : NULL;
}

/* The bytes that a new batch could take. */
static uint64_t backlog_of(const struct spool_log *log)
{
	uint64_t size = log->sender.progress.loss.lines > 0;
	for (const struct share *share = shares_first(log); share != NULL; share = shares_next(share))
		size += share->right == 0 ? share->tally.ready_size : 0;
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
		if (row->batch_size == 0)
			continue;
		row->sent = row->next;
		row->batch_size = row->batch_lines = 0;
		shares_update(queue);
	}
	sender->progress.batch = (struct progress_batch){0};
	buffer_finish(&sender->pieces);
	sender->is_unsure = false;
	sender->failed_reads = 0;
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
		report_loss(log, &loss, (uid_t)queue->user,
		            "their batch was refused, and the full spool had dropped later lines", false);
	}
	progress_add_loss(&sender->progress.loss, &sender->progress.batch.loss);
	end_batch(log);
}

uint64_t sending_batch_lines(const struct spool_log *log)
{
	uint64_t lines = 0;
	for (const struct queue *queue = TAILQ_FIRST(&log->queues); queue != NULL; queue = TAILQ_NEXT(queue, in_log))
		lines += queue->standing.row.batch_lines;
	return lines;
}

void sending_settle(struct spool_log *log, bool is_stored)
{
	(is_stored ? end_batch : take_apart)(log);
	spool_visit(log, 0);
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
	spool_visit(sending->log, 0);
	copies_release(&sending->round);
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
	if (!has_company || spool->tally.taken.size > MIN(quota_limit(spool) / 4, REST_SIZE_MAX) ||
	    spool->phase != SPOOL_RUNNING)
		return 0;
	return MIN(REST_FACTOR * (now_of(log) - sending->begin_ms), REST_MAX_MS);
}

/* Acts on the answer to the append. No drop has queues of the log. */
static void take_answer(struct spool_log *log, const struct sending *sending)
{
	struct log_sender *const sender = &log->sender;
	const int status = sending->append.status;
	const char *const risk = status == 0 && !sending->append.repeated ? risk_of(log) : NULL;
	if (risk != NULL)
		report_repeat(log, sending_batch_lines(log), risk);
	if (status == 0)
		end_batch(log);
	else if (service_unknown(status))
		sender->is_unsure = true;
	else if (!sender->is_unsure)
		take_apart(log);
	if (status == 0 || status == -EACCES)
		set_denied(log, status != 0);
	sender->refusal = status;
	sender->backoff_ms = status == 0 ? 0 : MIN(MAX(2 * sender->backoff_ms, SPOOL_RETRY_MS), RETRY_MAX_MS);
	sender->retry_ms = now_of(log) + (status == 0 ? rest_ms(log, sending) : sender->backoff_ms);
}

void sending_resume(struct spool_log *log)
{
	struct sending *const sending = log->sender.append;
	if (sending == NULL || !sending->is_answered || log->sender.is_dropping)
		return;
	if (!sending->is_unsaved)
		take_answer(log, sending);
	else if (!log->sender.is_unsure)
		take_apart(log);
	log->sender.append = NULL;
	destroy(sending);
}

static void answered(struct service_append *append, void *arg)
{
	struct sending *const sending = arg;
	(void)append;
	sending->is_answered = true;
	sending_resume(sending->log);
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

/* A batch that could not be saved is not sent, just like one that was refused. */
static void saved(void *arg, int status)
{
	struct sending *const sending = arg;
	struct log_sender *const sender = &sending->log->sender;
	sender->append = sending;
	sending->task.run = submit;
	if (status == 0) {
		turn_queue(&sending->task, TURN_BULK);
		return;
	}
	sending->is_unsaved = true;
	answered(&sending->append, sending);
}

/* The users whose lines it has taken go to the end of the log's line, the one who has filled it last of all. */
static void take_batch(struct spool_log *log, struct round *round)
{
	struct log_sender *const sender = &log->sender;
	const struct buffer pieces = sender->pieces;
	for (const struct round_queue *copy = round->queues; copy < round->queues + round->queue_count; copy++) {
		struct queue *const queue = copies_queue(copy);
		queue->standing.row = copy->standing.row;
		copies_take(copy);
		if (copy->step > 0)
			queue->share->turn = MAX(queue->share->turn, log->spool->step_count + copy->step);
	}
	log->spool->step_count += round->step_count;
	sender->is_behind = round->is_full;
	sender->progress.batch = round->progress.batch;
	sender->pieces = round->pieces;
	round->pieces = pieces;
	if (round->step_count == 0 && !has_batch(log))
		sender->retry_ms = now_of(log) + SPOOL_RETRY_MS;
}

/* A read that has failed gets more tries, since giving the batch up may store its lines twice. */
static void take_repeat(struct spool_log *log, const struct round *round)
{
	struct log_sender *const sender = &log->sender;
	const struct round_queue *failed = NULL;
	sender->progress.batch.flags = round->progress.batch.flags;
	for (const struct round_queue *copy = round->queues; copy < round->queues + round->queue_count; copy++)
		if (copy->standing.damage != 0 && copy->standing.damage != -ENOENT && copy->standing.damage != -ENODATA)
			failed = copy;
	if (failed != NULL)
		report_failure(log->spool, failed->file->path, "cannot read", failed->standing.damage);
	if (failed != NULL && ++sender->failed_reads < SPOOL_READ_TRIES) {
		sender->retry_ms = now_of(log) + SPOOL_REST_MS;
	} else if (round->is_spoiled && !sender->is_dropping) {
		report_repeat(log, sending_batch_lines(log), UNKNOWN "its lines have changed");
		take_apart(log);
	}
}

static void round_done(struct lane_job *job)
{
	struct sending *const sending = CONTAINER_OF(job, struct sending, job);
	struct spool_log *const log = sending->log;
	struct round *const round = &sending->round;
	log->sender.round = NULL;
	if (round->status != 0) {
		progress_add_loss(&log->sender.progress.loss, &sending->loss);
		log->sender.retry_ms = now_of(log) + SPOOL_REST_MS;
	} else if (sending->repeats) {
		take_repeat(log, round);
	} else {
		take_batch(log, round);
	}
	if (round->status != 0 || round->records.batch.count == 0) {
		destroy(sending);
		return;
	}
	copies_release(round);
	set_size(sending, round->records.data.size + round->records.attributes.size);
	spool_visit(log, 0);
	if (saving_start(log, saved, sending) != 0)
		saved(sending, -ENOMEM);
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

static void start_round(struct spool_log *log, const struct service_state *state)
{
	struct spool *const spool = log->spool;
	struct log_sender *const sender = &log->sender;
	struct sending *const sending = calloc(1, sizeof *sending);
	if (sending == NULL) {
		spool_visit(log, now_of(log) + SPOOL_REST_MS);
		return;
	}
	struct round *const round = &sending->round;
	sending->job = (struct lane_job){.work = round_work, .done = round_done};
	sending->log = log;
	sending->begin_ms = now_of(log);
	sending->repeats = has_batch(log);
	spool->sending_count++;
	/* A batch adds only a small part to the spool's size. */
	*round = (struct round){.dir = &spool->dir,
	                        .progress = sender->progress,
	                        .batch_size = batch_size(spool),
	                        .lacks_room = sender->has_failed,
	                        .plan = plan_batch(state)};
	if (state->id_window_ms == 0)
		round->progress.batch.flags &= ~(uint32_t)PROGRESS_ID;
	if ((sending->repeats ? copies_for_repeat(round, log) : copies_for_batch(round, log)) != 0 ||
	    buffer_add(&round->pieces, sender->pieces.data, sender->pieces.size) != 0) {
		sender->retry_ms = now_of(log) + SPOOL_REST_MS;
		destroy(sending);
		return;
	}
	if (!sending->repeats) {
		sending->loss = sender->progress.loss;
		sender->progress.loss = (struct progress_loss){0};
	}
	const uint64_t window_ms = MAX(state->id_window_ms, SERVICE_ID_WINDOW_MS);
	sender->batch_ms = now_of(log) + BATCH_MS * window_ms / SERVICE_ID_WINDOW_MS;
	set_size(sending, ROUND_BATCH_SIZE);
	sender->round = sending;
	lane_add(&spool->reads, &sending->job);
}

/* ---- Deciding ---- */

static void reread(struct spool_log *log)
{
	log->sender.reread_ms = TIMER_NEVER;
	for (struct queue *queue = TAILQ_FIRST(&log->queues); queue != NULL; queue = TAILQ_NEXT(queue, in_log))
		if (queue->standing.damage != 0) {
			queue->is_reread = true;
			shares_update(queue);
		}
}

static void review_rights(struct spool_log *log)
{
	bool has_lines = false;
	for (struct share *share = shares_first(log); share != NULL; share = shares_next(share)) {
		if (share->tally.unsent_size > 0)
			share->right = known_may_send(log, share->user);
		has_lines = has_lines || share->tally.unsent_size > 0;
	}
	for (const struct queue *queue = TAILQ_FIRST(&log->queues); log->about.is_denied && !has_lines && queue != NULL;
	     queue = TAILQ_NEXT(queue, in_log))
		has_lines = queue->is_unseen;
	if (!has_lines)
		set_denied(log, false); /* no batch would find out that the right is back */
}

/* When the next try may begin; TIMER_NEVER if there is nothing to send, or a visit will follow. */
static uint64_t try_ms(const struct spool_log *log)
{
	const struct log_sender *const sender = &log->sender;
	const uint64_t backlog = backlog_of(log);
	if (sender->round != NULL || sender->save != NULL || sender->append != NULL ||
	    log->spool->phase == SPOOL_STOPPING || (!has_batch(log) && backlog == 0) || log->about.is_gone ||
	    log->about.is_compacted)
		return TIMER_NEVER;
	const bool hurries = has_batch(log) || sender->is_behind || backlog >= batch_size(log->spool) ||
	                     log->spool->phase == SPOOL_FLUSHING || sender->refusal != 0;
	return MAX(MAX(sender->retry_ms, sender->save_ms), hurries ? 0 : sender->batch_ms);
}

/* Each user's logs get consecutive tickets, so one with many logs lets the others go first. */
static void line_up(struct spool_log *log)
{
	struct spool *const spool = log->spool;
	struct sorted_node *const node = &log->sender.in_senders;
	struct account *first = NULL;
	for (const struct share *share = shares_first(log); share != NULL; share = shares_next(share))
		if (share->tally.unsent_size > 0 && share->right == 0 &&
		    (first == NULL || share->account->ticket < first->ticket))
			first = share->account;
	const uint64_t ticket = MAX(spool->ticket, first != NULL ? first->ticket : 0) + 1;
	if (node->set != NULL && node->major <= ticket)
		return;
	sorted_put(&spool->senders, node, ticket, now_of(log));
	if (first != NULL)
		first->ticket = ticket;
}

static bool is_serving(const struct service_state *state)
{
	return state->settled && state->leader != 0 && state->failure == 0;
}

void sending_review(struct spool_log *log)
{
	if (now_of(log) >= log->sender.reread_ms)
		reread(log);
	review_rights(log);
	const uint64_t due_ms = try_ms(log);
	if (due_ms <= now_of(log))
		line_up(log);
	else
		spool_visit(log, due_ms);
	spool_visit(log, log->sender.reread_ms);
}

/* In an outage the logs stay in line, so that one check for a leader serves them all. */
void sending_plan(struct spool *spool, const struct service_state *state)
{
	const uint64_t now_ms = uv_now(spool->loop);
	struct sorted_node *node = sorted_first(&spool->senders);
	for (size_t i = 0; node != NULL && spool->sending_size < SENDING_SIZE_MAX; i++) {
		if (!is_serving(state) || i == SPOOL_STEP_MAX) {
			spool_wake(spool, is_serving(state) ? now_ms : now_ms + SPOOL_RETRY_MS);
			return;
		}
		struct spool_log *const log = SORTED_ITEM(node, struct spool_log, sender.in_senders);
		spool->ticket = MAX(spool->ticket, node->major);
		sorted_remove(node);
		const bool is_ready = known_review(log, state);
		review_rights(log);
		if (try_ms(log) <= now_ms && is_ready)
			start_round(log, state);
		else
			spool_visit(log, now_ms + SPOOL_RETRY_MS);
		node = sorted_first(&spool->senders);
	}
}
