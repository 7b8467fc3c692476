/* Jobs on the owner's thread: taking them out of the log and their results in. */
#include "log/writing/job.h"

#include "log/reading/pool.h"
#include "log/segment/expect.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define ROUNDS_AVERAGED 8u /* a round has this part in the moving average */

/* Rounds are also large if a segment holds only a few of them. */
static uint32_t large_size(const struct log *log)
{
	const uint32_t share = log->segment_size / ROUNDS_AVERAGED;
	return share < LOG_LARGE_ROUND_SIZE ? share : LOG_LARGE_ROUND_SIZE;
}

/* No single round makes the average large. */
static void count_round(struct log *log, uint64_t size)
{
	const uint32_t most = large_size(log) * (ROUNDS_AVERAGED / 2), counted = size < most ? (uint32_t)size : most;
	log->round_size = (log->round_size * (ROUNDS_AVERAGED - 1) + counted) / ROUNDS_AVERAGED;
}

struct log_job *job_create(struct log *log, enum job_kind kind)
{
	struct log_job *job = calloc(1, sizeof *job);
	if (job == NULL)
		return NULL;
	job->kind = kind;
	job->disk = log->disk;
	job->folder = log->path;
	job->segment_size = log->segment_size;
	reserve_init(log, &job->reserve);
	job->draws = kind == JOB_TRIM || kind == JOB_ARCHIVE || kind == JOB_INSTALL || kind == JOB_MEND;
	job->bulk = log->bulk;
	job->large = log->round_size >= large_size(log);
	job->handle = -1;
	return job;
}

void job_destroy(struct log_job *job)
{
	index_footer_finish(&job->footer);
	free(job->steps);
	free(job->pieces);
	free(job->cut);
	free(job->old);
	index_destroy(job->index);
	expect_finish(&job->expected);
	free(job->damage);
	free(job->data);
	free(job->directory.blocks);
	free(job->terms);
	free(job->configurations);
	free(job);
}

static bool mark_is_behind(const struct log *log, const struct log_segment *segment)
{
	return log->durable.entry > segment->marked || segment->near.named != 0;
}

/* The durable mark names what was durable before this job: it is written under the sync that the new frames need
 * anyway. Every round writes one, since it also names the round's own end (segment/tear.h). */
static void plan_mark(const struct log *log, struct job_step *step, uint32_t position)
{
	const struct log_segment *segment = step->segment;
	const struct log_frame *next = log_pending_frame(log, log->durable.entry + 1);
	step->marks = true;
	/* The scrub sets `marked` to 0 for a head that has to be written again. */
	step->may_be_near = segment->marked > 0 && next != NULL &&
	                    log_frame_header(next)->version >= NEAR_FRAME_VERSION;
	step->mark = (struct store_mark){
		.tail = log->durable, .position = position, .size = segment->there, .history = segment->history};
}

static int plan_step(struct log *log, struct log_job *job, struct log_segment *segment, uint32_t position)
{
	int rc = log_reserve((void **)&job->steps, &job->step_capacity, job->step_count, sizeof *job->steps);
	if (rc != 0)
		return rc;
	struct job_step *step = &job->steps[job->step_count++];
	*step = (struct job_step){.segment = segment,
	                          .base = segment->base,
	                          .handle = segment->handle,
	                          .create = !segment->created,
	                          .there = segment->there,
	                          .bare = segment->bare,
	                          .cell = segment->mark,
	                          .near = segment->near};
	if (step->create && segment->overflow) {
		step->overflow = true;
	} else if (step->create) {
		step->prepared = log->prepared;
		step->bare = log->prepared && log->prepared_bare ? STORE_FRAMES : 0;
		job->takes_prepared = job->takes_prepared || log->prepared;
		log->prepared = false;
	} else {
		plan_mark(log, step, position);
	}
	return 0;
}

static int plan_write(struct log *log, struct log_job *job)
{
	uint64_t size = 0;
	for (size_t i = log->pending_first; i < log->pending_end; i++) {
		const struct pending *pending = &log->pending[i];
		uint32_t frame_size = log_frame_header(pending->frame)->size;
		if (size > 0 && size + frame_size > LOG_ROUND_SIZE_MAX)
			break;
		size += frame_size;
		int rc = log_reserve((void **)&job->pieces, &job->piece_capacity, job->piece_count,
		                     sizeof *job->pieces);
		if (rc == 0 && (job->step_count == 0 || job->steps[job->step_count - 1].segment != pending->segment))
			rc = plan_step(log, job, pending->segment, pending->position);
		if (rc != 0)
			return rc;
		job->pieces[job->piece_count++] = (struct job_piece){
			.bytes = frame_bytes(pending->frame), .size = frame_size, .position = pending->position};
		job->steps[job->step_count - 1].piece_count++;
		job->steps[job->step_count - 1].mark.intent = pending->after;
	}
	count_round(log, size);
	return 0;
}

int log_write_begin(struct log *log, bool idle, struct log_job **job)
{
	*job = NULL;
	if (log->failure.code != 0)
		return log->failure.code;
	struct log_segment *last = log_last_segment(log);
	bool frames = log->pending_first < log->pending_end;
	bool behind = last != NULL && last->created && mark_is_behind(log, last);
	if (log->write != NULL || (log->waits.code != 0 && !log->write_again) || (!frames && !(idle && behind)))
		return 0;
	struct log_job *made = job_create(log, JOB_WRITE);
	if (made == NULL)
		return -ENOMEM;
	bool prepared = log->prepared;
	int rc = frames ? plan_write(log, made) : plan_step(log, made, last, last->position);
	if (rc != 0) {
		log->prepared = prepared;
		job_destroy(made);
		return rc;
	}
	/* While only its mark is written, a segment may fill and be sealed: its store must stay open. */
	made->steps[0].segment->pins++;
	log->write_again = false;
	*job = log->write = made;
	return 0;
}

int job_plan_footer(const struct job_notes *notes, const struct log_segment *segment, struct index_footer *footer)
{
	*footer = (struct index_footer){.base = segment->base, .end = segment->end, .position = segment->position};
	footer->terms = calloc(notes->term_count + 1, sizeof *footer->terms);
	footer->configurations = calloc(notes->configuration_count + 1, sizeof *footer->configurations);
	if (footer->terms == NULL || footer->configurations == NULL)
		return -ENOMEM;
	uint64_t first = segment->base.entry + 1, last = segment->end.entry;
	for (size_t i = 0; i < notes->term_count; i++) {
		struct log_term run = notes->terms[i];
		uint64_t run_first = i == 0 ? 1 : notes->terms[i - 1].last_entry + 1;
		if (run.last_entry < first || run_first > last)
			continue;
		run.last_entry = run.last_entry < last ? run.last_entry : last;
		footer->terms[footer->term_count++] = run;
	}
	for (size_t i = 0; i < notes->configuration_count; i++)
		if (notes->configurations[i] >= first && notes->configurations[i] <= last)
			footer->configurations[footer->configuration_count++] = notes->configurations[i];
	return 0;
}

/* The last segment that is full and durable, but not sealed; on a full disk the first one, which is the next to go. */
static struct log_segment *unsealed(const struct log *log)
{
	if (log->unsealed_count == 0)
		return NULL;
	for (size_t i = log->segment_count - 1; i > 0; i--) {
		struct log_segment *segment = log->segments[log->no_space ? log->segment_count - 1 - i : i - 1];
		/* The index of one that is being mended is about to change. */
		bool mending = log->mend != NULL && log->mend->segment == segment;
		if (!segment->sealed && !mending && segment->end.entry <= log->durable.entry)
			return segment;
	}
	return NULL;
}

static int plan_seal(struct log *log, struct log_segment *segment, struct log_job **job)
{
	struct log_job *made = job_create(log, JOB_SEAL);
	const struct job_notes notes = {log->terms, log->term_count, log->configurations, log->configuration_count};
	int rc = made == NULL ? -ENOMEM : job_plan_footer(&notes, segment, &made->footer);
	if (rc != 0) {
		if (made != NULL)
			job_destroy(made);
		return rc;
	}
	/* Borrowed while the job is out. */
	made->footer.state = segment->state;
	made->footer.state_size = segment->state_size;
	segment->pins++;
	made->segment = segment;
	made->draws = job_trim_awaits_seal(log);
	*job = made;
	return 0;
}

static int plan_prepare(struct log *log, struct log_job **job)
{
	/* While a write job makes a store of the prepared file, another must not take that name. */
	bool taken = log->write != NULL && log->write->takes_prepared;
	if (log->prepared || taken || log->bulk)
		return 0;
	*job = job_create(log, JOB_PREPARE);
	if (*job == NULL)
		return -ENOMEM;
	(*job)->cell = log->base;
	return 0;
}

static int plan_close(struct log *log, struct log_job **job)
{
	*job = job_create(log, JOB_CLOSE);
	if (*job == NULL)
		return -ENOMEM;
	reserve_plan(log, &(*job)->reserve);
	(*job)->segment = log->dropped;
	log->dropped = NULL;
	return 0;
}

static int run_close(struct log_job *job)
{
	log_destroy_dropped(job->disk, job->segment);
	reserve_restore(&job->reserve);
	return 0;
}

static int plan_chore(struct log *log, struct log_job **job)
{
	struct log_segment *segment = unsealed(log);
	/* Appends must not wait behind a backlog of deletions to learn that the disk has had room for long. */
	log->space_untried = log->no_space && (log->space_untried || log->prepared);
	int rc = log->space_untried ? plan_prepare(log, job) : 0;
	/* Sealing needs room, and trimming makes some. */
	if (rc == 0 && *job == NULL && (segment == NULL || log->no_space))
		rc = job_plan_trim(log, job);
	if (rc == 0 && *job == NULL)
		rc = job_plan_sweep(log, job);
	if (rc == 0 && *job == NULL)
		rc = segment != NULL ? plan_seal(log, segment, job) : plan_prepare(log, job);
	if (rc == 0 && *job != NULL)
		reserve_plan(log, &(*job)->reserve);
	return rc;
}

int log_chore_begin(struct log *log, struct log_job **job)
{
	*job = NULL;
	if (log->chore != NULL || log->failure.code != 0 || log->read_only)
		return 0;
	/* Files of what is cut or thrown away are still to be deleted, by names that a chore might write anew. */
	if (log->write != NULL && log->write->kind != JOB_WRITE)
		return 0;
	int rc = log->dropped != NULL ? plan_close(log, job) : reserve_begin(log, job);
	if (rc == 0 && *job == NULL && !log->chore_failed)
		rc = plan_chore(log, job);
	if (rc == 0 && *job == NULL)
		rc = job_plan_load(log, job);
	if (rc == 0)
		log->chore = *job;
	return rc;
}

int log_waits(const struct log *log, struct clog_error *err)
{
	if (log->waits.code != 0)
		clog_error_set(err, log->waits.code, "%s", log->waits.text);
	return log->waits.code;
}

void log_chore_retry(struct log *log)
{
	/* A write that failed for another reason is not tried again. */
	if (log->no_space) {
		log->chore_failed = false;
		log->reserve.due = log->reserve.due || !log->reserve.overflow || log->reserve.starved;
	}
	log->archive.load_failed = false;
	log->write_again = true;
}

bool log_job_writes(const struct log_job *job)
{
	return job->kind == JOB_WRITE || job->kind == JOB_TRUNCATE || job->kind == JOB_INSTALL || job->kind == JOB_CELL;
}

void log_job_run(struct log_job *job)
{
	static int (*const run[])(struct log_job * job) = {
		[JOB_WRITE] = job_run_write,     [JOB_TRUNCATE] = job_run_truncate, [JOB_PREPARE] = job_run_prepare,
		[JOB_SEAL] = job_run_seal,       [JOB_TRIM] = job_run_trim,         [JOB_VERIFY] = job_run_verify,
		[JOB_INSTALL] = job_run_install, [JOB_MEND] = job_run_mend,         [JOB_ARCHIVE] = job_run_archive,
		[JOB_SWEEP] = job_run_sweep,     [JOB_CELL] = job_run_cell,         [JOB_RESERVE] = reserve_run,
		[JOB_CLOSE] = run_close,         [JOB_SCRUB] = job_run_scrub,       [JOB_LOAD] = job_run_load};
	struct log_disk *disk = job->disk;
	/* A provisional pack brings records, and replaces no segment. */
	if (job->draws && (job->kind != JOB_ARCHIVE || job->base.entry == 0))
		job->disk = reserve_disk(&job->reserve);
	run[job->kind](job);
	job->disk = disk;
	if (job->error.code == 0 && (job->kind == JOB_SWEEP || (job->kind == JOB_TRIM && job->segment != NULL)))
		reserve_restore(&job->reserve);
	reserve_watch(&job->reserve);
}

static void end_step(struct log *log, const struct job_step *step)
{
	step->segment->created = true;
	step->segment->mark = step->cell;
	step->segment->near = step->near;
	step->segment->there = step->there;
	step->segment->bare = step->bare;
	step->segment->history = step->mark.history;
	if (step->create || step->marks)
		step->segment->marked = step->create ? step->mark.intent.entry : step->mark.tail.entry;
	for (size_t i = 0; i < step->piece_count; i++) {
		struct pending *pending = &log->pending[log->pending_first++];
		log->durable = pending->after;
		log_frame_unref(pending->frame);
	}
}

static void end_write(struct log *log, struct log_job *job)
{
	log->write = NULL;
	job->steps[0].segment->pins--;
	bool failed = job->error.code != 0 && !job->waits;
	for (size_t i = 0; i < job->step_count; i++) {
		struct job_step *step = &job->steps[i];
		/* Also after a failure: the handle is closed with the segment. */
		step->segment->handle = step->handle;
		if (!failed && i < job->steps_done)
			end_step(log, step);
		else if (!failed)
			log->prepared = log->prepared || step->prepared;
	}
	if (failed)
		log->failure = job->error;
	else
		log->waits = job->error;
	/* That is none of the job's errors. */
	if (job->waits)
		job->error.code = 0;
}

static void end_seal(struct log *log, struct log_job *job)
{
	struct log_segment *segment = job->segment;
	segment->pins--;
	job->footer.state = NULL;
	/* With a state that was given meanwhile it is sealed once more. */
	if (job->error.code != 0 || segment->state_size != job->footer.state_size)
		return;
	free(segment->state);
	segment->state = NULL;
	segment->sealed = true;
	log->unsealed_count--;
	pool_shrink(log);
}

static void end_chore(struct log *log, struct log_job *job)
{
	log->chore = NULL;
	log->chore_failed = job->error.code != 0;
	log->no_space = log->no_space || log_lacks(job->error.code);
	if (job->kind == JOB_SEAL) {
		end_seal(log, job);
	} else if (job->kind == JOB_TRIM) {
		job_end_trim(log, job);
	} else {
		log->chore_failed = log->chore_failed && !log->space_untried;
		log->space_untried = false;
		log->prepared = job->error.code == 0;
		log->prepared_bare = job->bare;
		log->no_space = log_lacks(job->error.code);
		log->base = job->cell;
	}
}

int log_job_end(struct log *log, struct log_job *job, struct clog_error *err)
{
	assert(job == log->write || job == log->chore || job == log->verify || job == log->mend);
	if (job->kind == JOB_WRITE)
		end_write(log, job);
	else if (job->kind == JOB_TRUNCATE)
		job_end_truncate(log, job);
	else if (job->kind == JOB_INSTALL)
		job_end_install(log, job);
	else if (job->kind == JOB_MEND)
		job_end_mend(log, job);
	else if (job->kind == JOB_VERIFY)
		job_end_verify(log, job);
	else if (job->kind == JOB_SCRUB)
		job_end_scrub(log, job);
	else if (job->kind == JOB_ARCHIVE)
		job_end_archive(log, job);
	else if (job->kind == JOB_LOAD)
		job_end_load(log, job);
	else if (job->kind == JOB_SWEEP || job->kind == JOB_CLOSE)
		log->chore = NULL;
	else if (job->kind == JOB_RESERVE)
		reserve_end(log, job);
	else
		end_chore(log, job);
	log->reserve.copied = log->reserve.copied || job->kind == JOB_ARCHIVE;
	reserve_learn(log, &job->reserve);
	log->no_space = log->no_space || (job->reserve.drawn && job->kind != JOB_PREPARE);
	int code = job->error.code;
	if (code != 0)
		clog_error_set(err, code, "%s", job->error.text);
	job_destroy(job);
	return code;
}

void log_job_cancel(struct log *log, struct log_job *job)
{
	clog_error_set(&job->error, -ECANCELED, "%s: a disk operation on the log was cancelled", log->path);
	log_job_end(log, job, NULL);
}

int log_sync(struct log *log, struct clog_error *err)
{
	if (log->failure.code != 0)
		return log_failure(log, err);
	if (log->write != NULL)
		return clog_error_set(err, -EBUSY, "%s: cannot sync the log: another write is in progress", log->path);
	log->write_again = true;
	for (;;) {
		struct log_job *job;
		int rc = log_write_begin(log, false, &job);
		if (rc != 0)
			return clog_error_set(err, rc, "%s: write failed: %s", log->path, strerror(-rc));
		if (job == NULL)
			return log_waits(log, err);
		log_job_run(job);
		rc = log_job_end(log, job, err);
		if (rc != 0)
			return rc;
	}
}
