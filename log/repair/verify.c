/* Verifying: a segment is read from its beginning, as if its index had to be made anew. */
#include "log/pages.h"
#include "log/repair/scrub_job.h"
#include "log/segment/expect.h"
#include "log/segment/recover.h"
#include "log/segment/tail.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>

int verify_plan(struct log *log, uint64_t entry, struct log_job *job, uint64_t *next)
{
	size_t i = log->segment_count;
	while (i > 1 && log->segments[i - 1]->base.entry >= entry)
		i--;
	if (i == 0 || !log->segments[i - 1]->created)
		return 0;
	struct log_segment *segment = log->segments[i - 1];
	if (expect_load(&job->expected, log, segment->base.entry + 1, segment->end.entry) != 0)
		return -ENOMEM;
	bool whole = segment->end.entry <= log->durable.entry;
	job->goal = whole ? segment->end : log->durable;
	job->goal_position = whole && i < log->segment_count ? 0 : log_durable_position(log, segment);
	job->sealed = segment->sealed;
	job->segment = segment;
	job->mends = segment->mends;
	segment->pins++;
	*next = i < log->segment_count ? log->segments[i]->base.entry + 1 : 0;
	return 0;
}

int log_verify_begin(struct log *log, uint64_t entry, struct log_job **job, uint64_t *next)
{
	*job = NULL;
	*next = 0;
	if (log->verify != NULL || log->segment_count == 0)
		return 0;
	struct log_job *made = job_create(log, JOB_VERIFY);
	if (made == NULL)
		return -ENOMEM;
	const int rc = verify_plan(log, entry, made, next);
	if (made->segment != NULL)
		*job = log->verify = made;
	else
		job_destroy(made);
	return rc;
}

static int note(const struct log_damage *damage, void *arg)
{
	struct log_job *job = arg;
	int rc = log_reserve((void **)&job->damage, &job->damage_capacity, job->damage_count, sizeof *job->damage);
	if (rc == 0)
		job->damage[job->damage_count++] = *damage;
	return rc;
}

/* A store whose damage cannot be told apart is damaged as a whole. */
int verify_note_whole(struct log_job *job)
{
	const struct log_tail *base = &job->segment->base;
	return note(&(struct log_damage){.segment = base->entry + 1,
	                                 .position = STORE_FRAMES,
	                                 .first_entry = base->entry + 1,
	                                 .last_entry = job->goal.entry,
	                                 .first_offset = base->next_offset,
	                                 .next_offset = job->goal.next_offset},
	            job);
}

/* Checks the index on the disk, whose state outlives the rest of it. -EBADMSG when it has to be made anew; what only
 * keeps it from being read is another error: the state in it must not be lost for that. */
static int check_index(struct log_job *job, struct log_disk *reader)
{
	char path[PATH_MAX];
	struct index_footer footer = {0};
	struct log_index *index;
	segment_path(path, job->folder, job->segment->base.entry + 1, LOG_SUFFIX_INDEX);
	const uint64_t missed = pages_missed();
	int rc = index_load_footer(&footer, reader, path);
	job->unreadable = job->patient && rc == -EBADMSG && pages_missed() != missed;
	bool fits = rc == 0 && tail_same(&footer.base, &job->segment->base) && tail_same(&footer.end, &job->goal);
	if (rc == 0)
		rc = fits ? index_load(&index, reader, path) : -EBADMSG;
	if (rc == 0) {
		/* It may have been made while the disk could not read the store. */
		rc = index_count_lost(index) > index_count_lost(job->index) ? -EBADMSG : 0;
		index_destroy(index);
	}
	if (fits && footer.state_size > 0)
		job->footer = footer;
	else
		index_footer_finish(&footer);
	return rc == -ENOENT ? -EBADMSG : rc;
}

int verify_frames(struct log_job *job, struct log_disk *reader, int handle, const char *path)
{
	struct recovery recovery = {.disk = reader,
	                            .handle = handle,
	                            .base = job->segment->base,
	                            .goal = job->goal,
	                            .goal_position = job->goal_position,
	                            .expected = job->expected,
	                            .entry_cb = mend_note_entry,
	                            .damage_cb = note,
	                            .arg = job};
	int rc = recover(&recovery);
	reader->close(reader, handle);
	job->index = recovery.index;
	job->unreadable = recovery.unreadable;
	if (rc == -EBADMSG) {
		rc = verify_note_whole(job);
	} else if (rc == 0 && job->sealed && !job->unreadable) {
		rc = check_index(job, reader);
		job->index_flawed = rc == -EBADMSG && !job->unreadable;
		rc = rc == -EBADMSG ? 0 : rc;
	}
	return rc == 0 ? 0 : job_fail(job, path, "verifying the checksums", rc);
}

int job_run_verify(struct log_job *job)
{
	char path[PATH_MAX];
	struct log_tail head;
	segment_path(path, job->folder, job->segment->base.entry + 1, LOG_SUFFIX_STORE);
	int handle = job->disk->open(job->disk, path, O_RDONLY);
	if (handle < 0)
		return job_fail(job, path, "open", handle);
	int rc = store_read_head(job->disk, handle, &head);
	if (rc == 0 && tail_same(&head, &job->segment->base))
		return verify_frames(job, job->disk, handle, path);
	job->disk->close(job->disk, handle);
	if (rc == 0 || rc == -EBADMSG)
		rc = verify_note_whole(job);
	return rc == 0 ? 0 : job_fail(job, path, "verifying the checksums", rc);
}

/* Has the index in memory sealed in the place of the one on the disk, with the state that this one had. */
static void unseal(struct log *log, struct log_job *job)
{
	struct log_segment *segment = job->segment;
	free(segment->state);
	segment->state = job->footer.state;
	segment->state_size = job->footer.state_size;
	segment->has_state = segment->state_size > 0;
	job->footer.state = NULL;
	segment->sealed = false;
	log->unsealed_count++;
	log->chore_failed = false;
}

/* Whether the store has other terms than the log, which has guessed them while it could not read the headers. */
static bool has_other_terms(const struct log_job *job)
{
	uint64_t entry = job->segment->base.entry;
	for (size_t i = 0; i < job->term_count; entry = job->terms[i++].last_entry)
		if (expect_term(&job->expected, entry + 1) != job->terms[i].term ||
		    expect_term(&job->expected, job->terms[i].last_entry) != job->terms[i].term)
			return true;
	return false;
}

/* Whether the store is whole, although the log has damage, other terms or a flawed index for it. Such an index must not
 * be replaced without its terms, even if some damage remains. Only a scrub reads past the page cache, and has no chore
 * beside it. */
static bool has_recovered(const struct log *log, const struct log_job *job)
{
	if (job->kind != JOB_SCRUB || job->unreadable)
		return false;
	if (job->damage_count > 0)
		return job->index_flawed && has_other_terms(job);
	bool doubted = job->index_flawed || has_other_terms(job);
	for (size_t i = 0; job->segment->unreadable && i < log->damage_count; i++)
		doubted = doubted || log->damage[i].segment == job->segment->base.entry + 1;
	return doubted;
}

/* Takes in the result of a job that has succeeded. -ENOMEM. */
static int take_result(struct log *log, struct log_job *job, bool recovered)
{
	struct log_segment *segment = job->segment;
	const bool sealed = segment->sealed && segment != log_last_segment(log);
	int rc = 0;
	if (recovered) {
		const uint64_t first = segment->base.entry + 1;
		job->mended = (struct log_damage){
			.segment = first, .first_entry = first, .last_entry = job->goal.entry};
		rc = mend_take(log, job);
	} else if (job->index_flawed && sealed) {
		index_destroy(segment->index);
		segment->index = job->index;
		segment->position = job->index->end;
		job->index = NULL;
	}
	if (rc != 0)
		return rc;
	if (sealed && (recovered || job->index_flawed))
		unseal(log, job);
	/* Writing its index has failed. A quiet log has no other occasion to write it anew. */
	if (job->kind == JOB_SCRUB && !segment->sealed && segment != log_last_segment(log))
		log->chore_failed = false;
	const bool hides = segment->unreadable && segment->index != NULL && job->index != NULL &&
	                   index_count_lost(segment->index) > index_count_lost(job->index);
	/* Less may be damaged than was unreadable. A complete index shows that no term was guessed. */
	if (segment->unreadable && job->damage_count > 0 && !job->unreadable && segment->index != NULL &&
	    index_count_lost(segment->index) == 0)
		log_forget_damage(log, segment);
	segment->unreadable = job->unreadable || hides;
	for (size_t i = 0; i < job->damage_count && rc == 0; i++)
		rc = log_note_damage(log, &job->damage[i]);
	return rc;
}

bool verify_end(struct log *log, struct log_job *job)
{
	struct log_segment *segment = job->segment;
	/* What was mended meanwhile may have been read before. */
	const bool counts = !segment->gone && segment->mends == job->mends && job->error.code == 0;
	const bool recovered = counts && has_recovered(log, job);
	if (counts && take_result(log, job, recovered) != 0)
		clog_error_set(&job->error, -ENOMEM, "out of memory while recording which entries are damaged");
	log->verify = NULL;
	segment->pins--;
	if (segment->gone) {
		/* It was trimmed meanwhile: what is wrong with it is of no matter. */
		job->error.code = 0;
		log_drop_segment(log, segment);
	}
	return recovered && job->error.code == 0;
}

void job_end_verify(struct log *log, struct log_job *job)
{
	verify_end(log, job);
}
