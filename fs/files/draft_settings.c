/* draft_settings: handles writes to retention and delivery. A text applies as a whole or not at all.
 *
 * A program that has opened the file itself controls the size of its writes. Each write applies everything written
 * since the file was opened, or with O_APPEND changes the settings that it names. Only an unfinished line of a
 * retention may continue, and waits for the close.
 *
 * A shell has no such control: bash's printf writes line by line, and so may any program whose output is redirected.
 * Such lines are *gathered*, and apply at the close (caller/writers.h). A shell ignores the error of a close, so each
 * write makes a dry run of the text so far (admin_try). After a refusal nothing of the text applies.
 *
 * A loop may keep the file open and write a new text from time to time. So gathered lines also apply when no more have
 * come for a while, and a line that repeats a setting ends the gathering for good. */
#include "fs/files/draft.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>

/* About 2 s without a write. Counted in ticks: a clock would also run while clogd is paused with a line queued. */
#define QUIET_TICKS 40U
#define TEXT_SIZE_MAX (ADMIN_TEXT_SIZE - 1)

static bool ends_line(const struct draft *draft)
{
	return draft->text.size > 0 && ((const char *)draft->text.data)[draft->text.size - 1] == '\n';
}

static bool is_pending(const struct draft *draft)
{
	return draft->handle.kept->dirty && !draft->spoiled;
}

/* Whether the draft has an unapplied, valid text that is complete without a further write. */
static bool may_apply(const struct draft *draft)
{
	return is_pending(draft) && (ends_line(draft) || node_kind(draft->handle.kept->node) != NODE_RETENTION);
}

static void forget(struct draft *draft)
{
	draft->handle.kept->dirty = draft->spoiled = false;
	draft->refusal = 0;
	draft->text.size = 0;
}

bool draft_settings_line_goes_on(const struct write *write)
{
	return node_kind(write->node) == NODE_RETENTION && write->data[write->size - 1] != '\n';
}

/* Builds a struct write that represents the draft's whole text, for the functions of admin.c. */
static struct write whole_of(const struct draft *draft, fuse_req_t req, size_t write_size)
{
	return (struct write){
		.req = req,
		.node = draft->handle.kept->node,
		.file = {.fh = handle_number(&draft->handle), .flags = (int)(draft->handle.kept->value & O_APPEND)},
		.size = write_size};
}

static void apply(struct draft *draft, fuse_req_t req, size_t write_size)
{
	const struct write whole = whole_of(draft, req, write_size);
	draft->handle.kept->dirty = false;
	handle_keep(&draft->handle);
	admin_write_then(draft->handle.fs, &whole, draft->text.data, draft->text.size, draft_answer);
}

void draft_settings_apply(struct draft *draft, fuse_req_t req)
{
	apply(draft, req, 0);
}

/* ---- Writing ---- */

static bool is_gathered(const struct draft *draft, const struct write *write)
{
	const pid_t caller = fuse_req_ctx(write->req)->pid;
	const uint64_t flags = draft->handle.kept->value;
	if (flags & (DRAFT_SEPARATE | DRAFT_REDIRECTED))
		return !(flags & DRAFT_SEPARATE);
	return caller_relays(caller);
}

/* Adds the write to the text. Returns whether the result is valid. */
static bool extends(struct draft *draft, const struct write *write)
{
	return draft_add(draft, write, TEXT_SIZE_MAX) == 0 && admin_is_valid(write, draft->text.data, draft->text.size);
}

static void tried(struct handle *handle, fuse_req_t req, size_t size, int status)
{
	struct draft *const draft = (struct draft *)handle;
	if (status != 0) {
		draft->spoiled = true;
		draft->refusal = status;
	}
	draft_answer(handle, req, size, status);
}

void draft_settings_try(struct draft *draft, fuse_req_t req)
{
	const struct write whole = whole_of(draft, req, 0);
	handle_keep(&draft->handle);
	admin_try(draft->handle.fs, &whole, draft->text.data, draft->text.size, tried);
}

static void applied_earlier(struct handle *handle, fuse_req_t req, size_t size, int status)
{
	if (status == 0 && req != NULL)
		apply((struct draft *)handle, req, size);
	else
		reply_error(req, status);
	handle_destroy(handle);
}

/* Handles a write that is valid alone but not after the earlier_size collected bytes. It replaces them, or with
 * O_APPEND is applied after them. From now on each write is a separate text. */
static void separate(struct draft *draft, const struct write *write, size_t earlier_size)
{
	struct keep_file *const kept = draft->handle.kept;
	char earlier[ADMIN_TEXT_SIZE];
	memcpy(earlier, draft->text.data, earlier_size);
	kept->value = (kept->value & ~DRAFT_GATHERS) | DRAFT_SEPARATE;
	forget(draft);
	if (draft_add(draft, write, TEXT_SIZE_MAX) != 0) {
		reply_error(write->req, -ENOMEM);
	} else if (kept->value & O_APPEND) {
		handle_keep(&draft->handle);
		admin_write_then(draft->handle.fs, write, earlier, earlier_size, applied_earlier);
	} else {
		apply(draft, write->req, write->size);
	}
}

/* Refuses the write, and returns true, if an earlier line was refused or the collected text would get too long. */
static bool refuses(struct draft *draft, const struct write *write)
{
	static_assert(TEXT_SIZE_MAX == 511, "a sentence names it");
	if (!draft->spoiled && !(is_pending(draft) && write->size > TEXT_SIZE_MAX - draft->text.size))
		return false;
	draft_refuse(draft, write->size,
	             draft->spoiled ? "not applied because an earlier line of the settings was refused"
	                            : "the settings are too long (at most 511 bytes)");
	draft->spoiled = true;
	reply_error(write->req, draft->refusal != 0 ? draft->refusal : -EINVAL); /* bash reports the last error */
	return true;
}

void draft_settings_write(struct draft *draft, const struct write *write)
{
	struct keep_file *const kept = draft->handle.kept;
	struct fs *const fs = draft->handle.fs;
	const bool gathered = is_gathered(draft, write);
	kept->value &= DRAFT_REDIRECTED | DRAFT_SEPARATE;
	kept->value |= ((unsigned)write->file.flags & O_APPEND) | (gathered ? DRAFT_GATHERS : 0);
	if (gathered)
		draft_settings_await_pause(draft);
	if (gathered && refuses(draft, write))
		return;
	/* With O_APPEND, drop lines that were already applied: repeating them would undo other users' later changes. */
	if (draft->spoiled || ((kept->value & O_APPEND) && !kept->dirty && ends_line(draft)))
		forget(draft);
	const size_t gathered_size = gathered && may_apply(draft) ? draft->text.size : 0;
	bool right = extends(draft, write);
	if (!right && gathered_size > 0 && admin_is_valid(write, write->data, write->size)) {
		separate(draft, write, gathered_size);
		return;
	}
	if (!right) {
		/* Try this write alone: a program that keeps the file open sends a new text each time. */
		draft->text.size = 0;
		right = extends(draft, write);
	}
	draft->quiet_ticks = 0;
	draft->spoiled = !right && gathered;
	kept->dirty = right && (gathered || draft_settings_line_goes_on(write));
	if (kept->dirty) {
		handle_keep(&draft->handle);
		admin_try(fs, write, draft->text.data, draft->text.size, tried);
	} else if (right) {
		admin_write(fs, write, draft->text.data, draft->text.size);
	} else {
		draft->text.size = 0;
		admin_write(fs, write, write->data, write->size); /* refuses the invalid text, and reports why */
	}
}

/* ---- The end of a text ---- */

void draft_settings_opener_closed(struct draft *draft)
{
	if (draft->spoiled)
		forget(draft);
	else if (draft->text.data == NULL)
		draft->handle.kept->value |= DRAFT_REDIRECTED;
}

/* Whether the draft has collected lines that must be applied or discarded once their writer pauses. */
static bool awaits_pause(const struct draft *draft)
{
	return (draft->handle.kept->value & DRAFT_GATHERS) && !draft->lost && (draft->spoiled || may_apply(draft));
}

static void count_tick(struct timer *timer)
{
	struct draft *const draft = CONTAINER_OF(timer, struct draft, pause);
	const struct fs *const fs = draft->handle.fs;
	if (fs->leaving || !awaits_pause(draft))
		return;
	if (fs->stalled || draft->handle.uses > 1 || ++draft->quiet_ticks < QUIET_TICKS)
		draft_settings_await_pause(draft);
	else if (draft->spoiled)
		forget(draft);
	else if (!draft->handle.starters.interrupted)
		draft_settings_apply(draft, NULL);
}

void draft_settings_await_pause(struct draft *draft)
{
	timer_tick(&draft->handle.fs->timers, &draft->pause, count_tick);
}
