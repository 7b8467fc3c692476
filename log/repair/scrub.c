/* A scrub's pass over the files, and its steps for cells and segments. */
#include "log/bytes.h"
#include "log/repair/scrub_job.h"
#include "log/repair/uncached.h"
#include "log/segment/end.h"
#include "log/segment/tail.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#define NOTE_NAME "scrub" /* the cell file that saves the scrub's progress */
#define NOTE_SIZE 48u

void scrub_found(struct scrub_job *step, enum log_scrub_finding finding, const char *path)
{
	if (finding <= step->scrub->finding)
		return;
	step->scrub->finding = finding;
	snprintf(step->scrub->path, sizeof step->scrub->path, "%s", path);
}

/* ---- The saved progress: only a hint, so errors are ignored ---- */

void log_scrub_resume(struct log *log, struct log_scrub_place *place)
{
	char path[PATH_MAX];
	unsigned char value[NOTE_SIZE];
	*place = (struct log_scrub_place){0};
	log_file_path(path, log->path, NOTE_NAME);
	if (log_cell_peek(log->disk, path, &log->scrubbed.note, value, sizeof value, NULL) != 0 ||
	    take_u32(value) > LOG_SCRUB_DONE)
		return;
	*place = (struct log_scrub_place){.stage = (enum log_scrub_stage)take_u32(value),
	                                  .incomplete = take_u32(value + 4) != 0,
	                                  .number = take_u64(value + 8),
	                                  .last_entry = take_u64(value + 16),
	                                  .last_pack = take_u64(value + 24),
	                                  .ended_ns = take_u64(value + 32),
	                                  .passed_ns = take_u64(value + 40)};
}

static void save_place(struct scrub_job *step, const struct log_scrub_place *place)
{
	struct log_disk *disk = step->job.disk;
	char path[PATH_MAX];
	unsigned char value[NOTE_SIZE];
	put_u32(value, place->stage);
	put_u32(value + 4, place->incomplete);
	put_u64(value + 8, place->number);
	put_u64(value + 16, place->last_entry);
	put_u64(value + 24, place->last_pack);
	put_u64(value + 32, place->ended_ns);
	put_u64(value + 40, place->passed_ns);
	log_file_path(path, step->job.folder, NOTE_NAME);
	const int handle = disk->open(disk, path, O_RDWR | O_CREAT);
	if (handle < 0)
		return;
	log_cell_write(&step->note, disk, handle, 0, value, sizeof value);
	disk->close(disk, handle);
}

/* ---- Cells ---- */

static int plan_cell(struct log *log, struct scrub_job *step)
{
	const struct log_scrub *scrub = step->scrub;
	step->base_cell = scrub->place.number >= scrub->cell_count;
	step->next.number = step->base_cell ? 0 : scrub->place.number + 1;
	return 0;
}

static int run_cell(struct scrub_job *step)
{
	const struct log_scrub *scrub = step->scrub;
	const struct log_scrub_cell *cell = step->base_cell ? &(struct log_scrub_cell){.name = LOG_BASE}
	                                                    : &scrub->cells[scrub->place.number];
	char path[PATH_MAX];
	log_file_path(path, step->base_cell ? step->job.folder : scrub->folder, cell->name);
	const int valid = cell_scrub(step->reader, step->repairs && !cell->busy ? step->job.disk : NULL, path);
	if (valid < 0)
		return valid == -ENOENT ? 0 : job_fail(&step->job, path, "verifying the checksums", valid);
	/* The base cell can always be repaired, because the log has its value in memory. */
	const bool known = valid > 0 || step->base_cell || cell->value != NULL;
	if (valid < 2)
		scrub_found(step, known ? LOG_SCRUB_FLAWED : LOG_SCRUB_DAMAGED, path);
	if (valid > 0 || cell->value == NULL || !step->repairs)
		return 0;
	return log_cell_save(step->job.disk, scrub->folder, path, &(struct log_cell){0}, cell->value, cell->size,
	                     &step->job.error);
}

static void end_cell(struct log *log, struct scrub_job *step)
{
	if (step->base_cell && step->repairs && step->scrub->finding != LOG_SCRUB_WHOLE && log->segment_count > 0)
		log->kept_first_offset = UINT64_MAX;
}

/* ---- Segments ---- */

static int plan_segment(struct log *log, struct scrub_job *step)
{
	const int rc = verify_plan(log, step->scrub->place.number, &step->job, &step->next.number);
	if (step->job.segment == NULL || step->next.number > step->next.last_entry)
		step->next.number = 0;
	step->job.patient = step->scrub->patient;
	if (step->job.segment != NULL)
		end_mark(log, step->job.segment, &step->job.mark);
	return rc;
}

static int rewrite_head(struct log_job *job, const char *path)
{
	const int handle = job->disk->open(job->disk, path, O_RDWR);
	if (handle < 0)
		return handle;
	int rc = store_write_head(job->disk, handle, &job->segment->base, &job->mark);
	if (rc == 0)
		rc = job->disk->sync(job->disk, handle);
	job->disk->close(job->disk, handle);
	return rc;
}

/* Checks the store's first page, which the log can rewrite from memory. Only the last store's mark is checked. */
static int check_page(struct scrub_job *step, int handle, const char *path)
{
	struct log_job *job = &step->job;
	struct log_tail head;
	struct log_cell cell = {0};
	struct store_mark mark;
	const int marked = job->goal_position == 0 ? 0 : store_read_mark(step->reader, handle, &cell, &mark);
	step->mark_lost = marked == -EBADMSG || marked == LOG_CELL_UNREADABLE;
	const int rc = store_read_head(step->reader, handle, &head);
	const bool head_lost = rc == -EBADMSG || (rc == 0 && !tail_same(&head, &job->segment->base));
	if (head_lost || step->mark_lost)
		scrub_found(step, LOG_SCRUB_FLAWED, path);
	if (!head_lost)
		return rc;
	return step->repairs ? rewrite_head(job, path) : 0;
}

static int run_segment(struct scrub_job *step)
{
	struct log_job *job = &step->job;
	char path[PATH_MAX], index[PATH_MAX];
	if (job->segment == NULL)
		return 0;
	segment_path(path, job->folder, job->segment->base.entry + 1, LOG_SUFFIX_STORE);
	segment_path(index, job->folder, job->segment->base.entry + 1, LOG_SUFFIX_INDEX);
	const int handle = step->reader->open(step->reader, path, O_RDONLY);
	if (handle == -ENOENT && !step->read_only && verify_note_whole(job) == 0) {
		scrub_found(step, LOG_SCRUB_DAMAGED, path);
		return 0;
	}
	if (handle < 0)
		return job_fail(job, path, "open", handle);
	const int rc = check_page(step, handle, path);
	if (verify_frames(job, step->reader, handle, path) != 0)
		return job->error.code;
	if (job->index_flawed)
		scrub_found(step, LOG_SCRUB_FLAWED, index);
	if (job->damage_count > 0)
		scrub_found(step, LOG_SCRUB_DAMAGED, path);
	return rc == 0 ? 0 : job_fail(job, path, "verifying the checksums", rc);
}

static void end_segment(struct log *log, struct scrub_job *step)
{
	struct log_segment *segment = step->job.segment;
	if (segment == NULL)
		return;
	if (step->mark_lost)
		segment->marked = 0;
	step->scrub->recovered = verify_end(log, &step->job);
}

/* ---- The pass ---- */

static const struct {
	int (*plan)(struct log *log, struct scrub_job *step); /* also sets next.number: 0 ends the stage */
	int (*run)(struct scrub_job *step);
	void (*end)(struct log *log, struct scrub_job *step);
} stages[] = {
	[LOG_SCRUB_CELLS] = {plan_cell, run_cell, end_cell},
	[LOG_SCRUB_STATES] = {states_plan, states_run, states_end},
	[LOG_SCRUB_SEGMENTS] = {plan_segment, run_segment, end_segment},
	[LOG_SCRUB_PACKS] = {scrub_pack_plan, scrub_pack_run, scrub_pack_end},
};

bool log_scrub_urgent(const struct log *log, struct log_scrub_place *place)
{
	*place = (struct log_scrub_place){.stage = LOG_SCRUB_STATES};
	if (states_due(log))
		return true;
	*place = (struct log_scrub_place){.stage = LOG_SCRUB_PACKS, .number = log->scrubbed.suspect_pack};
	return place->number != 0;
}

bool log_scrub_unreadable(const struct log *log, struct log_scrub_place *place)
{
	const struct log_scrub_place from = *place;
	*place = (struct log_scrub_place){.stage = LOG_SCRUB_STATES};
	if (from.stage <= LOG_SCRUB_STATES && from.number == 0 &&
	    (log->scrubbed.base_unreadable || log->scrubbed.head_unreadable))
		return true;
	for (size_t i = 0; from.stage <= LOG_SCRUB_SEGMENTS && i < log->segment_count; i++) {
		place->stage = LOG_SCRUB_SEGMENTS;
		place->number = log->segments[i]->base.entry + 1;
		if (log->segments[i]->unreadable && (from.stage < LOG_SCRUB_SEGMENTS || place->number >= from.number))
			return true;
	}
	*place = (struct log_scrub_place){.stage = LOG_SCRUB_PACKS, .number = UINT64_MAX};
	for (size_t i = 0; i < log->archive.file_count; i++) {
		const struct log_pack_file *file = log->archive.files[i];
		if (file->unreadable && file->alive > 0 && file->number < place->number &&
		    (from.stage < LOG_SCRUB_PACKS || file->number >= from.number))
			place->number = file->number;
	}
	return place->number != UINT64_MAX;
}

int log_scrub_begin(struct log *log, struct log_scrub *scrub, struct log_job **job)
{
	*job = NULL;
	if (scrub->place.stage == LOG_SCRUB_DONE || log->chore != NULL || log->verify != NULL || log->mend != NULL ||
	    (log->write != NULL && log->write->kind != JOB_WRITE))
		return 0;
	struct scrub_job *step = malloc(sizeof *step);
	if (step == NULL)
		return -ENOMEM;
	*step = (struct scrub_job){.job = {.kind = JOB_SCRUB, .disk = log->disk, .folder = log->path, .handle = -1},
	                           .scrub = scrub,
	                           .stage = scrub->place.stage,
	                           .next = scrub->place,
	                           .repairs = scrub->repairs && !log->read_only && log->failure.code == 0,
	                           .read_only = log->read_only,
	                           .note = log->scrubbed.note};
	/* Fix the pass's end now: it would never finish if it included later writes. */
	if (step->next.last_entry == 0)
		step->next.last_entry = log->tail.entry;
	if (step->next.last_pack == 0 && step->stage == LOG_SCRUB_PACKS)
		step->next.last_pack = log->archive.last_number;
	step->next.number = 0;
	const int rc = stages[step->stage].plan(log, step);
	if (rc != 0) {
		job_destroy(&step->job);
		return rc;
	}
	step->next.stage += step->next.number == 0;
	scrub->finding = LOG_SCRUB_WHOLE;
	scrub->recovered = false;
	*job = log->verify = &step->job;
	return 0;
}

int job_run_scrub(struct log_job *job)
{
	struct scrub_job *step = (struct scrub_job *)job;
	struct log_scrub_place *next = &step->next;
	struct uncached uncached;
	step->reader = &uncached.disk;
	uncached_init(&uncached, job->disk);
	stages[step->stage].run(step);
	step->scrub->bytes = uncached.bytes;
	step->reader = NULL;
	uncached_finish(&uncached);
	next->incomplete = next->incomplete || job->error.code != 0;
	if (next->stage == LOG_SCRUB_DONE) {
		next->ended_ns = step->scrub->time_ns;
		next->passed_ns = next->incomplete ? next->passed_ns : next->ended_ns;
	}
	if (step->repairs && step->scrub->resumes)
		save_place(step, next);
	return job->error.code;
}

void job_end_scrub(struct log *log, struct log_job *job)
{
	struct scrub_job *step = (struct scrub_job *)job;
	log->verify = NULL;
	log->scrubbed.note = step->note;
	stages[step->stage].end(log, step);
	step->scrub->place = step->next;
	step->scrub->failed = job->error.code != 0;
}
