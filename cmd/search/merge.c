#include "cmd/search/merge.h"

#include "base/error/error.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"
#include "cmd/tool/progress.h"
#include "service/cursor.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#define SEEKS_MAX 64U /* in flight */

/* ---- Sources ---- */

void merge_init(struct merge *merge, struct remote *remote, struct past *past, struct clog_error *err)
{
	merge->remote = remote;
	merge->past = past;
	merge->err = err;
	merge->count = 0;
	merge->follows = merge->has_lost = merge->has_withheld = merge->has_complained = false;
	lanes_init(&merge->lanes, remote);
}

int merge_add(struct merge *merge, const struct service_log *log, bool is_named, bool kept)
{
	struct merge_source *const source = merge->count < SERVICE_LOG_SLOTS ? calloc(1, sizeof *source) : NULL;
	if (source == NULL)
		return clog_fail(merge->err, -ENOMEM, "out of memory");
	source->lane = (struct lane){.lanes = &merge->lanes,
	                             .log = log->id,
	                             .kept = kept && service_cursor_asks_kept(log),
	                             .offset = log->next_offset,
	                             .end = log->next_offset};
	source->is_named = is_named;
	memcpy(source->name, log->name, strlen(log->name) + 1);
	merge->sources[merge->count++] = source;
	return merge->past != NULL ? past_attach(merge, source) : CLOG_OK;
}

void merge_remove(struct merge *merge, size_t index)
{
	past_detach(merge->sources[index]);
	free(merge->sources[index]);
	merge->sources[index] = merge->sources[--merge->count];
}

void merge_finish(struct merge *merge)
{
	if (merge->past != NULL)
		place_cancel(&merge->past->place);
	while (merge->count > 0)
		merge_remove(merge, 0);
}

/* ---- Errors ---- */

/* Says something on stderr, after the records that were printed before. */
static int report(struct merge *merge, struct clog_error *notice)
{
	const int status = output_flush(merge->err);
	progress_erase();
	clog_say(notice);
	return status;
}

static void end_pause(uv_timer_t *timer)
{
	*(bool *)timer->data = true;
}

static int outlast(struct merge *merge, const struct clog_error *cause)
{
	struct clog_error notice = {0};
	bool is_over = false;
	uv_timer_t timer = {.data = &is_over};
	clog_error_set(&notice, 0, "%s; trying again", cause->text);
	const int status = merge->has_complained ? CLOG_OK : report(merge, &notice);
	merge->has_complained = true;
	uv_timer_init(&merge->remote->loop, &timer);
	uv_timer_start(&timer, end_pause, MERGE_AGAIN_MS, 0);
	remote_wait(merge->remote, &is_over);
	remote_close_handle(merge->remote, (uv_handle_t *)&timer);
	return status;
}

static bool may_pass(int error)
{
	return error != -EACCES && error != -EIO && error != -EBADMSG && error != -EPROTO && error != -EREMCHG &&
	       error != -EINVAL && error != -EPROTONOSUPPORT;
}

/* A log also vanishes from a client's list if the client loses its rights on it. */
static bool is_denied(struct merge *merge, const struct merge_source *source)
{
	struct service_command command = {.kind = SERVICE_FIND_LOG, .name = source->name};
	return remote_command(merge->remote, &command) == -EACCES;
}

int merge_handle(struct merge *merge, struct merge_source *source, int error)
{
	struct clog_error cause = {0};
	char what[SERVICE_LOG_NAME_SIZE + 64];
	if (error == -EIDRM && is_denied(merge, source))
		error = -EACCES;
	if (error == -EACCES && !source->is_named && !source->was_readable) {
		source->is_over = merge->has_withheld = true;
		return CLOG_OK;
	}
	if (error == -EIDRM || (error == -EACCES && !source->is_named)) {
		source->is_over = merge->has_lost = true;
		clog_error_set(&cause, error, "the log '%s' %s", source->name,
		               error == -EIDRM ? "was removed while it was being read" : "may no longer be read");
		return report(merge, &cause);
	}
	if (error == -EIO && !source->seeks)
		(void)snprintf(what, sizeof what, "cannot read record %" PRIu64 " of the log '%s'", source->lane.offset,
		               source->name);
	else
		(void)snprintf(what, sizeof what, "cannot read the log '%s'", source->name);
	const bool passes = merge->follows && may_pass(error);
	remote_fail(merge->remote, error, what, passes ? &cause : merge->err);
	return passes ? outlast(merge, &cause) : CLOG_FAILED;
}

/* ---- Seeks ---- */

static void begin_seek(struct merge *merge, const struct merge_source *source, uint64_t time_ns,
                       struct remote_question *question)
{
	*question = (struct remote_question){
		.read = {.kind = SERVICE_SEEK, .log = source->lane.log, .time_ns = time_ns, .kept = source->lane.kept}};
	remote_begin(merge->remote, question);
}

static int end_seek(struct merge *merge, struct remote_question *question, uint64_t *offset)
{
	const int rc = remote_await(merge->remote, question);
	if (rc == 0)
		*offset = question->read.record.offset;
	remote_forget(merge->remote, question);
	return rc;
}

/* Makes the seeks of up to SEEKS_MAX sources. One that may try again keeps `seeks`. */
static int seek_together(struct merge *merge, struct merge_source **sources, size_t count)
{
	static struct remote_question questions[SEEKS_MAX];
	int status = CLOG_OK;
	bool has_paused = false;
	for (size_t i = 0; i < count; i++)
		begin_seek(merge, sources[i], sources[i]->seek_ns, &questions[i]);
	for (size_t i = 0; i < count; i++) {
		int rc = end_seek(merge, &questions[i], &sources[i]->sought);
		if (rc == -EIO && past_finds(merge, sources[i]))
			rc = 0;
		if (rc != 0 && status == CLOG_OK && !has_paused) {
			status = merge_handle(merge, sources[i], rc);
			has_paused = !sources[i]->is_over;
		}
		sources[i]->seeks = rc != 0;
		sources[i]->was_readable = sources[i]->was_readable || rc == 0;
	}
	return status;
}

int merge_seek(struct merge *merge)
{
	for (;;) {
		struct merge_source *sources[SEEKS_MAX];
		size_t count = 0;
		for (size_t i = 0; i < merge->count && count < SEEKS_MAX; i++)
			if (merge->sources[i]->seeks && !merge->sources[i]->is_over &&
			    !merge->sources[i]->past.is_alone)
				sources[count++] = merge->sources[i];
		const int status = seek_together(merge, sources, count);
		if (status != CLOG_OK || count == 0)
			return status;
	}
}

int merge_find_first(struct merge *merge, struct merge_source *source, uint64_t *offset)
{
	while (!source->is_over) {
		struct remote_question question;
		begin_seek(merge, source, 0, &question);
		const int rc = end_seek(merge, &question, offset);
		if (rc == 0)
			break;
		if (merge_handle(merge, source, rc) != CLOG_OK)
			return CLOG_FAILED;
	}
	return CLOG_OK;
}

/* ---- Merging ---- */

/* Moves a lane past the records that were trimmed. */
static int skip_trimmed(struct merge *merge, struct merge_source *source)
{
	struct lane *const lane = &source->lane;
	struct clog_error notice = {0};
	const int status = merge_find_first(merge, source, &source->start);
	if (status != CLOG_OK || source->is_over)
		return status;
	if (source->start <= lane->offset)
		return merge_handle(merge, source, -ESTALE);
	const uint64_t offset = MIN(source->start, lane->end);
	clog_error_set(&notice, -ESTALE,
	               "records %" PRIu64 " to %" PRIu64 " of the log '%s' were trimmed before they could be read",
	               lane->offset, offset - 1, source->name);
	lane->offset = offset;
	merge->has_lost = true;
	return report(merge, &notice);
}

/* What has come of asking a source for its next record. */
enum fetch { FETCH_RECORD, FETCH_END, FETCH_AGAIN, FETCH_FAILED };

/* Deals with a lane's error. */
static enum fetch recover(struct merge *merge, struct merge_source *source, int error)
{
	if (past_takes_over(source, error))
		return FETCH_AGAIN;
	if ((error == -ESTALE ? skip_trimmed(merge, source) : merge_handle(merge, source, error)) != CLOG_OK)
		return FETCH_FAILED;
	if (!source->is_over)
		lane_begin(&source->lane);
	return FETCH_AGAIN;
}

static enum fetch after_lane(struct merge *merge, struct merge_source *source, enum lane_result result)
{
	if (result == LANE_FAILED)
		return recover(merge, source, source->lane.status);
	return result == LANE_RECORD ? FETCH_RECORD : FETCH_END;
}

static enum fetch outlast_place(struct merge *merge)
{
	if (!merge->follows || merge->remote == NULL)
		return FETCH_FAILED;
	const struct clog_error cause = *merge->err;
	*merge->err = (struct clog_error){0};
	return outlast(merge, &cause) == CLOG_OK ? FETCH_AGAIN : FETCH_FAILED;
}

static enum fetch after_past(struct merge *merge, struct merge_source *source, enum past_result result)
{
	switch (result) {
	case PAST_RECORD:
		return FETCH_RECORD;
	case PAST_END:
		return FETCH_END;
	case PAST_SEAM:
		lane_begin(&source->lane);
		return FETCH_AGAIN;
	case PAST_AGAIN:
		return FETCH_AGAIN;
	case PAST_DAMAGED:
		return recover(merge, source, -EIO);
	case PAST_OUTAGE:
		return outlast_place(merge);
	case PAST_FAILED:
		break;
	}
	return FETCH_FAILED;
}

/* Sets an item's key to that of its source's next record. Returns CLOG_OK with a NULL source if there is none. */
static int advance(struct merge *merge, struct heap_item *item)
{
	struct merge_source *const source = item->source;
	struct lane *const lane = &source->lane;
	while (!source->is_over) {
		if (!lane_is_ready(lane) && output_flush(merge->err) != CLOG_OK)
			return CLOG_FAILED;
		const enum fetch fetch = source->past.is_current ? after_past(merge, source, past_peek(merge, source))
		                                                 : after_lane(merge, source, lane_peek(lane));
		if (fetch == FETCH_END)
			break;
		if (fetch == FETCH_RECORD) {
			item->key = (struct heap_key){lane->record.time_ns, {lane->record.entry, lane->log}};
			return CLOG_OK;
		}
		if (fetch == FETCH_FAILED)
			return CLOG_FAILED;
	}
	item->source = NULL;
	return CLOG_OK;
}

static int give(struct merge *merge, struct merge_source *source, merge_cb cb, void *arg)
{
	const enum fetch fetch = source->past.is_current ? after_past(merge, source, past_load(merge, source))
	                                                 : after_lane(merge, source, lane_load(&source->lane));
	if (fetch != FETCH_RECORD)
		return fetch == FETCH_FAILED ? CLOG_FAILED : CLOG_OK;
	merge->has_complained = false;
	const int status = cb(arg, source);
	if (source->past.is_current)
		source->lane.offset = source->lane.record.offset + 1;
	else
		lane_pop(&source->lane);
	return status;
}

/* Starts the lanes that have records to read, and makes a heap of the *count that give one. */
static int fill_heap(struct merge *merge, size_t *count)
{
	struct heap_item *const heap = merge->heap;
	size_t started = 0;
	for (size_t i = 0; i < merge->count; i++)
		if (!merge->sources[i]->is_over && merge->sources[i]->lane.offset < merge->sources[i]->lane.end)
			heap[started++].source = merge->sources[i];
	merge->lanes.count = started;
	for (size_t i = 0; i < started; i++) {
		struct merge_source *const source = heap[i].source;
		if (!source->past.is_current)
			lane_begin(&source->lane);
	}
	for (size_t i = 0; i < started; i++) {
		if (advance(merge, &heap[i]) != CLOG_OK)
			return CLOG_FAILED;
		if (heap[i].source != NULL)
			heap[(*count)++] = heap[i];
	}
	heap_build(heap, *count);
	return CLOG_OK;
}

int merge_run(struct merge *merge, merge_cb cb, void *arg)
{
	struct heap_item *const heap = merge->heap;
	size_t count = 0;
	int status = fill_heap(merge, &count);
	while (status == CLOG_OK && count > 0) {
		status = give(merge, heap[0].source, cb, arg);
		if (status == CLOG_OK)
			status = advance(merge, &heap[0]);
		if (heap[0].source == NULL)
			heap[0] = heap[--count];
		heap_sink(heap, count, 0);
	}
	lanes_stop(&merge->lanes);
	for (size_t i = 0; i < merge->count; i++)
		lane_finish(&merge->sources[i]->lane);
	return status;
}
