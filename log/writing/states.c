/* The saved states of the log's user: in the footers of indexes, in spare copies, and in the checkpoint.
 *
 * Copies and the checkpoint are indexes without rows. A copy is named after its entry, and is used only for exactly
 * that end of the log. The checkpoint belongs to a committed entry, and is used only if the log's chain of headers
 * passes through its end. The state machine continues from it if it cannot read an earlier frame. */
#include "log/pages.h"
#include "log/reading/read.h"
#include "log/repair/scrub_job.h"
#include "log/segment/end.h"
#include "log/segment/tail.h"
#include "log/writing/install.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define SUFFIX_STATE ".state"
#define CHECKPOINT "checkpoint"

/* Loads an index's footer, which must have a state and, unless `end` is NULL, end there. Returns -ENOENT and an empty
 * footer if the file is missing, damaged or does not match. */
static int load(struct index_footer *footer, struct log_disk *disk, const char *path, const struct log_tail *end)
{
	*footer = (struct index_footer){0};
	const int rc = index_load_footer(footer, disk, path);
	if (rc == 0 && footer->state_size > 0 && (end == NULL || tail_same(&footer->end, end)))
		return 0;
	index_footer_finish(footer);
	return rc == 0 || rc == -EBADMSG ? -ENOENT : rc;
}

static int save(struct log_job *job, const char *path, const struct index_footer *from)
{
	const struct log_index none = {.end = STORE_FRAMES};
	const struct index_footer footer = {.base = from->end,
	                                    .end = from->end,
	                                    .position = STORE_FRAMES,
	                                    .state = from->state,
	                                    .state_size = from->state_size};
	const int rc = index_save(&none, &footer, job->disk, job->folder, path);
	if (rc != 0)
		log_file_abandon(job->disk, path);
	return rc;
}

/* Moves the state out of a footer, and frees the rest. */
static void give(struct index_footer *footer, void **data, size_t *size)
{
	*data = footer->state;
	*size = footer->state_size;
	footer->state = NULL;
	index_footer_finish(footer);
}

/* ---- Reading ---- */

/* Loads the state at the log's base from the last deleted segment's index, which stays, or from the spare copy. */
static int load_base(struct log *log, struct index_footer *footer)
{
	char path[PATH_MAX];
	struct log_tail base;
	log_base(log, &base);
	segment_path(path, log->path, log->stale_index, LOG_SUFFIX_INDEX);
	const int rc = log->stale_index == 0 ? -ENOENT : load(footer, log->disk, path, NULL);
	if ((rc != -ENOENT && rc != -EIO) || base.entry == 0)
		return rc;
	segment_path(path, log->path, base.entry, SUFFIX_STATE);
	return load(footer, log->disk, path, &base) == 0 ? 0 : rc;
}

int log_state(struct log *log, uint64_t entry, uint64_t *state_entry, void **data, size_t *size)
{
	char path[PATH_MAX];
	struct index_footer footer = {0};
	int rc = install_state(log, entry, state_entry, data, size);
	if (rc != -ENOENT)
		return rc;
	for (size_t i = log->segment_count; i > 0 && rc == -ENOENT; i--) {
		const struct log_segment *segment = log->segments[i - 1];
		if (!segment->sealed || segment->end.entry > entry)
			continue;
		segment_path(path, log->path, segment->base.entry + 1, LOG_SUFFIX_INDEX);
		rc = load(&footer, log->disk, path, &segment->end);
	}
	if (rc == -ENOENT)
		rc = load_base(log, &footer);
	if (rc != 0 || footer.end.entry > entry) {
		index_footer_finish(&footer);
		return rc != 0 ? rc : -ENOENT;
	}
	*state_entry = footer.end.entry;
	give(&footer, data, size);
	return 0;
}

int read_state_begin(const struct log *log, struct log_read *read)
{
	const struct log_segment *segment = log_segment_of(log, read->entry);
	struct log_tail base;
	log_base(log, &base);
	if (segment == NULL ? read->entry != base.entry : !segment->sealed || segment->end.entry != read->entry)
		return -ENOENT;
	read->state_index = segment == NULL ? log->stale_index : segment->base.entry + 1;
	read->state_chain = segment == NULL ? base.chain : segment->end.chain;
	return 0;
}

static int load_asked(struct index_footer *footer, const struct log_read *read, uint64_t name, const char *suffix)
{
	char path[PATH_MAX];
	segment_path(path, read->folder, name, suffix);
	const int rc = load(footer, read->disk, path, NULL);
	if (rc != 0 || (footer->end.entry == read->entry && footer->end.chain == read->state_chain))
		return rc;
	index_footer_finish(footer);
	return -ENOENT;
}

int read_state_run(struct log_read *read, bool wait)
{
	struct index_footer footer;
	void *data;
	if (!wait)
		return -EAGAIN;
	const int rc = load_asked(&footer, read, read->state_index, LOG_SUFFIX_INDEX);
	if (rc != 0 && ((rc != -ENOENT && rc != -EIO) || load_asked(&footer, read, read->entry, SUFFIX_STATE) != 0))
		return rc;
	free(read->out);
	give(&footer, &data, &read->out_size);
	read->data = read->out = data;
	read->data_size = (uint32_t)read->out_size;
	return 0;
}

/* Whether `end` is a point in this log, judged by the chain of the frame headers' checksums. */
static bool is_in_log(struct log *log, const struct log_tail *end)
{
	struct frame_header header;
	if (tail_same(end, &log->durable))
		return true;
	if (read_frame_header(log, end->entry, &header) == 0)
		return header.shown.chain == end->chain;
	return read_frame_header(log, end->entry + 1, &header) == 0 && frame_follows(&header, end);
}

int log_checkpoint(struct log *log, struct log_tail *end, void **data, size_t *size)
{
	char path[PATH_MAX];
	struct index_footer footer;
	log_file_path(path, log->path, CHECKPOINT);
	if (load(&footer, log->disk, path, NULL) != 0 || !is_in_log(log, &footer.end)) {
		index_footer_finish(&footer);
		return -ENOENT;
	}
	*end = footer.end;
	give(&footer, data, size);
	return 0;
}

uint64_t states_checkpoint(struct log *log, char path[PATH_MAX])
{
	struct index_footer footer;
	log_file_path(path, log->path, CHECKPOINT);
	const uint64_t entry = load(&footer, log->disk, path, NULL) == 0 ? footer.end.entry : 0;
	index_footer_finish(&footer);
	return entry;
}

/* ---- Copying ---- */

/* The segment whose end will be the next base, or NULL. */
static struct log_segment *head_of(const struct log *log)
{
	for (size_t i = 0; i + 1 < log->segment_count && log->segments[i]->sealed; i++)
		if (log->segments[i]->has_state)
			return log->segments[i];
	return NULL;
}

bool states_due(const struct log *log)
{
	const struct log_segment *head = head_of(log);
	struct log_tail base;
	log_base(log, &base);
	return log->scrubbed.base_entry != base.entry || (head != NULL && log->scrubbed.head_entry != head->end.entry);
}

bool log_base_lost(const struct log *log)
{
	struct log_tail base;
	log_base(log, &base);
	return log->scrubbed.base_lost && log->scrubbed.base_entry == base.entry;
}

int states_plan(struct log *log, struct scrub_job *step)
{
	const struct log_scrub *scrub = step->scrub;
	const struct log_segment *head = head_of(log);
	log_base(log, &step->base.end);
	step->base.index = log->stale_index != 0 ? log->stale_index : step->base.end.entry;
	if (head != NULL)
		step->head = (struct scrub_state){.end = head->end, .index = head->base.entry + 1};
	if (scrub->checkpoint_size == 0 || !step->repairs)
		return 0;
	step->job.footer = (struct index_footer){
		.end = log->durable, .state = malloc(scrub->checkpoint_size), .state_size = scrub->checkpoint_size};
	if (step->job.footer.state == NULL)
		return -ENOMEM;
	memcpy(step->job.footer.state, scrub->checkpoint, scrub->checkpoint_size);
	return 0;
}

/* Deletes the file `name` if it is a spare copy of a state that is unfinished or no longer needed. */
static int drop_copy(const char *name, void *arg)
{
	const struct scrub_job *step = arg;
	char path[PATH_MAX], *suffix;
	const uint64_t entry = strtoull(name, &suffix, 10);
	const bool needed = entry == step->base.end.entry || entry == step->head.end.entry;
	if (suffix - name != 20 ||
	    (strcmp(suffix, SUFFIX_STATE LOG_SUFFIX_NEW) != 0 && (needed || strcmp(suffix, SUFFIX_STATE) != 0)))
		return 0;
	log_file_path(path, step->job.folder, name);
	step->job.disk->remove(step->job.disk, path);
	return 0;
}

/* Checks that a state is both in its index and in a spare copy, and restores a missing copy from the index. It restores
 * an index from the copy only for the base, whose index has no store to be rebuilt from. */
static int keep_twice(struct scrub_job *step, struct scrub_state *state)
{
	char index_path[PATH_MAX], copy_path[PATH_MAX];
	struct index_footer index, copy;
	segment_path(index_path, step->job.folder, state->index, LOG_SUFFIX_INDEX);
	segment_path(copy_path, step->job.folder, state->end.entry, SUFFIX_STATE);
	const uint64_t missed = pages_missed();
	const int in_index = load(&index, step->reader, index_path, &state->end);
	const int in_copy = load(&copy, step->reader, copy_path, &state->end);
	int rc = in_index != 0 && in_index != -ENOENT ? in_index : in_copy == -ENOENT ? 0 : in_copy;
	state->unread = in_index == -ENOENT;
	state->lost = state->unread && in_copy == -ENOENT;
	state->unreadable = state->lost && pages_missed() != missed;
	if (state->unread && state == &step->base)
		scrub_found(step, state->lost ? LOG_SCRUB_DAMAGED : LOG_SCRUB_FLAWED, index_path);
	if (rc == 0 && step->repairs && in_index == 0 && in_copy != 0)
		rc = save(&step->job, copy_path, &index);
	else if (rc == 0 && step->repairs && state->unread && !state->lost && state == &step->base)
		rc = save(&step->job, index_path, &copy);
	index_footer_finish(&index);
	index_footer_finish(&copy);
	return rc;
}

/* Whether a deletion of several segments is half done: the saved base is ahead, and ours has no state. */
static bool is_between(const struct scrub_job *step)
{
	char path[PATH_MAX];
	unsigned char value[LOG_BASE_SIZE];
	struct log_cell cell = {0};
	log_file_path(path, step->job.folder, LOG_BASE);
	return log_cell_peek(step->job.disk, path, &cell, value, sizeof value, NULL) == 0 &&
	       take_u64(value) > step->base.end.entry;
}

int states_run(struct scrub_job *step)
{
	struct log_job *job = &step->job;
	char path[PATH_MAX];
	if (step->repairs)
		job->disk->list(job->disk, job->folder, drop_copy, step);
	int rc = step->base.end.entry == 0 || is_between(step) ? 0 : keep_twice(step, &step->base);
	const int head = step->head.end.entry == 0 ? 0 : keep_twice(step, &step->head);
	log_file_path(path, job->folder, CHECKPOINT);
	const int checkpoint = job->footer.state_size == 0 ? 0 : save(job, path, &job->footer);
	rc = rc != 0 ? rc : head != 0 ? head : checkpoint;
	/* On a full disk the spare copies are skipped. */
	return rc == 0 || log_lacks(rc)
	               ? 0
	               : job_fail(job, job->folder, "saving a spare copy of the cluster's metadata", rc);
}

void states_end(struct log *log, struct scrub_job *step)
{
	log->scrubbed.base_entry = step->base.end.entry;
	log->scrubbed.head_entry = step->head.end.entry;
	log->scrubbed.base_lost = step->base.lost;
	log->scrubbed.base_unreadable = step->base.unreadable;
	log->scrubbed.head_unreadable = step->head.unreadable;
	if (step->repairs && step->base.unread && !step->base.lost)
		log->stale_index = step->base.index;
	/* If the next base has lost its state, mark that segment, so that the log never begins at its end. */
	struct log_segment *const head = step->head.lost ? head_of(log) : NULL;
	if (head == NULL || head->end.entry != step->head.end.entry)
		return;
	if (step->head.unreadable)
		head->unreadable = true;
	else
		head->has_state = false;
}
