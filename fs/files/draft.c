/* draft: acl, retention and delivery, which programs replace in pieces, and some by deleting the file first.
 *
 * An access list takes effect as a whole: at fsync(2), or when the process that opened the file closes it. Before that
 * each write is answered once its lines are valid and a majority can be reached, because few programs check the result
 * of close(2). draft_settings.c has the rules for a retention and a delivery.
 *
 * mv, install, cp --remove-destination and tar delete the file and create it again. Only they see it missing in
 * between: the old text stays in effect until the new one is there. Unlike a key, it also stays if none comes, since
 * the removal of a list would open the cluster to all. acl.h has the rules for other programs. */
#include "fs/files/draft.h"

#include "base/error/error.h"
#include "base/observe/observe.h"
#include "fs/caller/movers.h"
#include "fs/files/acl.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#define RECREATE_MS 10000u /* how long a deleted file appears missing to the process that deleted it */
#define NOT_RECREATED "this file cannot be deleted, only overwritten; its old content stays in effect"

/* ---- Processes ---- */

static pid_t caller(fuse_req_t req)
{
	return fuse_req_ctx(req)->pid; /* 0: the caller is in another PID namespace */
}

static const char *name_of(const struct fs *fs, uint64_t node, char path[static FS_PATH_SIZE])
{
	if (node_kind(node) == NODE_ACL)
		return AUTH_ACL_KEY;
	logs_path(fs, node, path);
	return path;
}

static void report_refusal(struct fs *fs, uint64_t node, size_t size, uid_t user, const char *reason)
{
	char path[FS_PATH_SIZE];
	const char *const name = name_of(fs, node, path);
	observe_event(OBSERVE_WARNING, "admin_refused", OBSERVE_TEXT("file", name), OBSERVE_NUMBER("size", size),
	              OBSERVE_NUMBER("uid", user), OBSERVE_TEXT("reason", reason));
	explain_note(fs, user, node, name, 0, reason);
}

/* Refuses a caller that /proc hides, and then returns true. We could not tell whether it was killed halfway through a
 * text, or deletes the file only to create it again. */
static bool refuses_hidden(struct fs *fs, fuse_req_t req, uint64_t node, size_t size)
{
	if (!caller_is_hidden(caller(req)))
		return false;
	report_refusal(fs, node, size, fuse_req_ctx(req)->uid, CALLER_HIDDEN);
	reply_error(req, -EPERM);
	return true;
}

/* ---- Deleting and creating ---- */

bool draft_is(enum node_kind kind)
{
	return kind == NODE_ACL || kind == NODE_RETENTION || kind == NODE_READER_DELIVERY;
}

void draft_read_by(struct fs *fs, fuse_req_t req)
{
	movers_note_read(fs, req, MOVER_READ_DRAFT);
}

static struct mover *find_deletion(const struct fs *fs, fuse_req_t req, uint64_t node)
{
	struct mover *mover = movers_next(fs, req, MOVER_REMOVED_DRAFT, NULL);
	while (mover != NULL && mover->state.node != node)
		mover = movers_next(fs, req, MOVER_REMOVED_DRAFT, mover);
	return mover;
}

bool draft_delete(struct fs *fs, fuse_req_t req, uint64_t node)
{
	if (refuses_hidden(fs, req, node, 0))
		return true;
	if (!movers_hold_back(fs, req, MOVER_READ_DRAFT))
		return false;
	struct mover *const mover = movers_add(fs, req, MOVER_REMOVED_DRAFT, draft_forget_deletion);
	if (mover != NULL) {
		mover->state.node = node;
		mover->state.due_ms = uv_now(fs->poll.loop) + RECREATE_MS;
	}
	reply_error(req, mover != NULL ? 0 : -ENFILE);
	return true;
}

bool draft_is_gone(const struct fs *fs, fuse_req_t req, uint64_t node)
{
	return find_deletion(fs, req, node) != NULL || (node_kind(node) == NODE_ACL && acl_is_gone(fs, req));
}

void draft_forget_deletion(struct fs *fs, struct mover *mover)
{
	char path[FS_PATH_SIZE];
	if (mover->state.process != 0)
		observe_event(OBSERVE_WARNING, "admin_refused",
		              OBSERVE_TEXT("file", name_of(fs, mover->state.node, path)), OBSERVE_NUMBER("size", 0),
		              OBSERVE_NUMBER("uid", mover->state.uid), OBSERVE_TEXT("reason", NOT_RECREATED));
	movers_remove(mover);
}

bool draft_is_written_by(const struct fs *fs, fuse_req_t req)
{
	return fs->has_draft_writer && fs->draft_writer == caller(req);
}

bool draft_is_open_in(const struct fs *fs, fuse_req_t req, uint64_t node)
{
	const pid_t process = caller_process(caller(req));
	for (uint32_t i = 0; i < fs->handle_capacity; i++) {
		const struct handle *const handle = fs->handles[i];
		if (handle != NULL && handle->kept->type == HANDLE_DRAFT && handle->kept->node == node &&
		    ((const struct draft *)handle)->writers.opener == process &&
		    !((const struct draft *)handle)->is_applied)
			return true;
	}
	return false;
}

/* ---- Opening ---- */

static void finish(struct handle *handle)
{
	struct draft *const draft = (struct draft *)handle;
	timer_stop(&handle->fs->timers, &draft->pause);
	free(draft->shown);
	buffer_finish(&draft->text);
}

/* An open draft as a hand-over saves it. The text shown to readers follows, and then the written text. */
struct saved {
	uint64_t shown_size;
	int32_t opener, writer;
	uint32_t spoiled;
};
FORMAT(saved, 24, AT(shown_size, 0) && AT(opener, 8) && AT(writer, 12) && AT(spoiled, 16));

static int save(struct handle *handle)
{
	const struct draft *const draft = (const struct draft *)handle;
	const struct saved saved = {.shown_size = draft->shown_size,
	                            .opener = draft->writers.opener,
	                            .writer = draft->writers.writer,
	                            .spoiled = draft->spoiled};
	if (handle->kept->dirty && node_kind(handle->kept->node) == NODE_READER_DELIVERY) {
		handle->kept->value |= DRAFT_WAS_DIRTY;
		handle->kept->dirty = false;
	}
	int rc = handle_add(handle, &saved, sizeof saved);
	if (rc == 0)
		rc = handle_add(handle, draft->shown, draft->shown_size);
	return rc != 0 ? rc : handle_add(handle, draft->text.data, draft->text.size);
}

static int load(struct handle *handle, const char *bytes, size_t size)
{
	struct draft *const draft = (struct draft *)handle;
	struct saved saved;
	handle->kept->dirty |= (handle->kept->value & DRAFT_WAS_DIRTY) != 0;
	handle->kept->value &= ~DRAFT_WAS_DIRTY;
	draft_settings_await_pause(draft);
	draft->lost = draft->spoiled = bytes == NULL && handle->kept->dirty;
	if (bytes == NULL)
		return 0;
	if (size < sizeof saved)
		return -EPROTO;
	memcpy(&saved, bytes, sizeof saved);
	size -= sizeof saved;
	if (saved.shown_size > size)
		return -EPROTO;
	draft->writers.opener = caller_process(saved.opener); /* an earlier version saves thread ids */
	draft->writers.writer = caller_process(saved.writer);
	draft->writers.is_shared = true;
	draft->spoiled = saved.spoiled != 0;
	draft->shown = malloc(saved.shown_size + 1);
	if (draft->shown == NULL)
		return -ENOMEM;
	memcpy(draft->shown, bytes + sizeof saved, saved.shown_size);
	draft->shown_size = saved.shown_size;
	return buffer_add(&draft->text, bytes + sizeof saved + saved.shown_size, size - saved.shown_size);
}

const struct handle_type handle_draft = {
	.kind = HANDLE_DRAFT, .size = sizeof(struct draft), .finish = finish, .save = save, .load = load};

static struct draft *draft_of(const struct fs *fs, const struct fuse_file_info *file)
{
	struct handle *const handle = handle_of(fs, file);
	return handle->kept->type == HANDLE_DRAFT ? (struct draft *)handle : NULL;
}

/* Creates the handle for an open to write. If that fails or status is an error, answers the request and returns
 * NULL. */
static struct draft *create(struct fs *fs, const struct write *call, struct fuse_file_info *file, int status)
{
	fuse_req_t req = call->req;
	const uint64_t node = call->node;
	struct service_state state;
	service_state(fs->service, &state);
	const bool read = (file->flags & O_ACCMODE) == O_RDWR;
	if (status != 0 || (read && node_kind(node) == NODE_ACL && !state.settings_known)) {
		reply_error(req, status != 0 ? status : -EAGAIN);
		return NULL;
	}
	struct draft *const draft = handle_create(req, &handle_draft, node, access_caller(req));
	if (draft == NULL)
		return NULL;
	const int rc = read ? text_render_for(fs, node, draft->handle.opener, &draft->shown, &draft->shown_size) : 0;
	if (rc != 0) {
		draft->shown = NULL;
		handle_destroy(&draft->handle);
		reply_error(req, rc);
		return NULL;
	}
	draft->writers.opener = caller_process(caller(req));
	file->fh = handle_number(&draft->handle);
	file->direct_io = 1;
	return draft;
}

/* Calls resume(): at once, or after restoring the access list if the call is on `acl` and has just removed it. */
static void begin(struct fs *fs, const struct write *call, acl_resume_cb resume)
{
	if (node_kind(call->node) != NODE_ACL || !acl_restore_before(fs, call, resume))
		resume(fs, call, 0);
}

static void resume_open(struct fs *fs, const struct write *call, int status)
{
	struct fuse_file_info file = call->file;
	struct draft *const draft = create(fs, call, &file, status);
	if (draft != NULL)
		handle_open(call->req, &file, &draft->handle);
}

void draft_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file)
{
	begin(fs, &(struct write){.req = req, .node = node, .file = *file}, resume_open);
}

static void resume_create(struct fs *fs, const struct write *call, int status)
{
	struct stat attr;
	struct fuse_file_info file = call->file;
	struct draft *const draft = create(fs, call, &file, status);
	if (draft == NULL)
		return;
	struct mover *const deletion = find_deletion(fs, call->req, call->node);
	if (deletion != NULL)
		movers_remove(deletion);
	tree_attr_begin(fs, call->node, 0, &attr);
	if (!reply_created(call->req, call->node, &attr, &file))
		handle_destroy(&draft->handle);
}

void draft_create(struct fs *fs, fuse_req_t req, uint64_t node, const char *name, mode_t mode,
                  struct fuse_file_info *file)
{
	(void)name, (void)mode;
	if (node_kind(node) == NODE_ACL)
		acl_note_copy(fs, req);
	begin(fs, &(struct write){.req = req, .node = node, .file = *file}, resume_create);
}

bool draft_read(struct fs *fs, fuse_req_t req, size_t size, off_t position, const struct fuse_file_info *file)
{
	const struct draft *const draft = draft_of(fs, file);
	if (draft != NULL)
		reply_piece(req, draft->shown, draft->shown_size, size, position);
	return draft != NULL;
}

/* ---- Writing ---- */

int draft_add(struct draft *draft, const struct write *write, size_t size_max)
{
	struct buffer text = draft->text;
	if (write->position == 0)
		text.size = 0;
	if (write->size > size_max - text.size)
		return -EMSGSIZE;
	if (buffer_add(&text, write->data, write->size) != 0)
		return -ENOMEM;
	draft->text = text;
	writers_wrote(&draft->writers, &draft->handle.starters, caller(write->req), write->file.lock_owner);
	return 0;
}

void draft_refuse(const struct draft *draft, size_t size, const char *reason)
{
	report_refusal(draft->handle.fs, draft->handle.kept->node, size, draft->handle.opener.uid, reason);
}

static int add_to_list(struct draft *draft, const struct write *write)
{
	struct clog_error err = {0};
	int rc;
	if (draft->spoiled)
		rc = clog_error_set(&err, -EINVAL,
		                    "cannot set the access list: an earlier write to this open file failed");
	else if (write->position != 0 && (uint64_t)write->position != draft->text.size)
		rc = clog_error_set(
			&err, -EINVAL,
			"cannot append to the access list; write the whole list at once (use > instead of >>)");
	else
		rc = draft_add(draft, write, AUTH_ACL_SIZE_MAX);
	if (rc == -EMSGSIZE)
		clog_error_set(&err, rc, "the access list is larger than %u bytes", AUTH_ACL_SIZE_MAX);
	if (rc == 0)
		rc = auth_acl_check_begun(draft->text.data, draft->text.size, &err);
	if (rc != 0 && rc != -ENOMEM)
		draft_refuse(draft, (size_t)write->position + write->size, err.text);
	return rc;
}

/* The first write of an access list, or a close that may be the last. Its answer waits for a trim to offset 0, which
 * changes nothing but needs the same rights and the same majority as setting the list. Through clog mount,
 * that trim appears in the server's events. */
struct writing {
	struct command command;
	struct draft *draft;
	size_t size;
};

static void take_trim(struct command *command, fuse_req_t req, int status)
{
	struct writing *const writing = (struct writing *)command;
	const struct handle *const handle = &writing->draft->handle;
	char path[FS_PATH_SIZE];
	if (status != 0)
		observe_event(OBSERVE_WARNING, "admin_failed",
		              OBSERVE_TEXT("file", name_of(handle->fs, handle->kept->node, path)),
		              OBSERVE_NUMBER("size", writing->size),
		              OBSERVE_NUMBER("uid", writing->draft->handle.opener.uid),
		              OBSERVE_TEXT("error", strerror(reply_errno(status))));
	reply_done(req, writing->size, status);
	writing->draft->spoiled = writing->draft->spoiled || status != 0;
	handle_destroy(&writing->draft->handle);
}

static void answer_later(struct fs *fs, struct draft *draft, const struct write *write)
{
	assert(draft->handle.kept->dirty && !draft->spoiled);
	struct writing *const writing = calloc(1, sizeof *writing);
	if (writing == NULL) {
		draft->spoiled = true;
		reply_error(write->req, -ENOMEM);
		return;
	}
	handle_keep(&draft->handle);
	writing->draft = draft;
	writing->size = write->size;
	writing->command.answered = take_trim;
	writing->command.command.kind = SERVICE_TRIM;
	writing->command.command.log = node_log(&fs->keep, write->node);
	command_start(&writing->command, fs, write->req);
}

static void write_list(struct fs *fs, const struct write *write, int status)
{
	struct draft *const draft = draft_of(fs, &write->file);
	const int rc = status != 0 ? status : add_to_list(draft, write);
	draft->handle.kept->dirty = rc == 0;
	draft->spoiled = draft->spoiled || rc != 0;
	if (rc == 0 && draft->is_applied && write->position != 0)
		explain_warn(
			fs, draft->handle.opener.uid, write->node, NULL,
			"a part of the list was applied before its writer had finished, as after a redirection inside "
			"{ ...; } > acl; write the list to another file first, and copy that with cp");
	if (rc != 0)
		reply_error(write->req, rc);
	else if (draft->text.size > write->size)
		reply_written(write->req, write->size); /* the first write has already checked the majority */
	else
		answer_later(fs, draft, write);
}

void draft_write(struct fs *fs, const struct write *write)
{
	struct draft *const draft = handle_of(fs, &write->file);
	fs->draft_writer = caller(write->req);
	fs->has_draft_writer = true;
	draft->lost = draft->lost && draft->refusal == 0;
	const bool is_list = node_kind(write->node) == NODE_ACL;
	if ((is_list || draft_settings_line_goes_on(write)) && refuses_hidden(fs, write->req, write->node, write->size))
		draft->spoiled = true;
	else if (is_list)
		begin(fs, write, write_list);
	else
		draft_settings_write(draft, write);
}

/* ---- Closing ---- */

static void spoil_killed(struct draft *draft)
{
	draft->spoiled = true;
	if (draft->handle.kept->dirty)
		draft_refuse(draft, draft->text.size, WRITERS_KILLED);
}

/* Decides whether this close, fsync or release completes the written text, so that it should be applied now. */
static enum guess_end judge(struct draft *draft, pid_t pid, uint64_t table, enum draft_end end)
{
	struct starters *const starters = &draft->handle.starters;
	const struct guess_close close = {.file = node_kind(draft->handle.kept->node) == NODE_ACL ? GUESS_LIST
	                                                                                          : GUESS_SETTING};
	/* Do not drop collected lines if it is unclear whether their writer was killed: it may have exited normally. */
	const bool gathers = draft->handle.kept->value & DRAFT_GATHERS;
	if (end == DRAFT_CLOSED && !draft->spoiled && writers_closed(&draft->writers, starters, pid, gathers))
		spoil_killed(draft);
	enum guess_end verdict = draft->handle.kept->dirty && !draft->spoiled ? GUESS_ENDS : GUESS_GOES_ON;
	if (end == DRAFT_CLOSED && verdict == GUESS_ENDS)
		verdict = writers_end(&draft->writers, starters, pid, table, &close);
	if (end == DRAFT_CLOSED)
		writers_note_close(&draft->writers, pid, table);
	if (verdict == GUESS_GOES_ON || !starters->interrupted)
		return verdict;
	spoil_killed(draft);
	return GUESS_GOES_ON;
}

void draft_answer(struct handle *handle, fuse_req_t req, size_t size, int status)
{
	reply_done(req, size, status);
	handle_destroy(handle);
}

static void list_judged(struct handle *handle, fuse_req_t req, size_t size, int status)
{
	struct draft *const draft = (struct draft *)handle;
	(void)size;
	draft->spoiled = status != 0;
	if (status == 0)
		answer_later(handle->fs, draft, &(struct write){.req = req, .node = handle->kept->node});
	else
		reply_error(req, status);
}

static void end_list(struct draft *draft, fuse_req_t req, bool tries)
{
	struct clog_error err = {0};
	const int rc = auth_acl_check(draft->text.data, draft->text.size, &err);
	draft->handle.kept->dirty = rc == 0 && tries;
	if (rc != 0) {
		draft->spoiled = true;
		draft_refuse(draft, draft->text.size, err.text);
		reply_error(req, rc);
		return;
	}
	if (!tries) {
		draft->is_applied = true;
		handle_keep(&draft->handle);
	}
	admin_set_list(&draft->handle, req, draft->text.data, draft->text.size, tries,
	               tries ? list_judged : draft_answer);
}

void draft_end(struct fs *fs, fuse_req_t req, const struct fuse_file_info *file, enum draft_end end)
{
	struct draft *const draft = draft_of(fs, file);
	if (draft != NULL && draft->lost) {
		if (draft->refusal == 0)
			draft_refuse(draft, 0, "clogd crashed while the file was being written");
		draft->refusal = -EIO; /* fail later closes too: this one may come from a child process */
		reply_quietly(req, -EIO);
		return;
	}
	const enum guess_end verdict = draft != NULL ? judge(draft, caller(req), file->lock_owner, end) : GUESS_GOES_ON;
	if (verdict == GUESS_GOES_ON) {
		const bool is_dropped = draft != NULL && draft->spoiled && draft->handle.kept->dirty;
		if (draft != NULL && end == DRAFT_CLOSED && node_kind(draft->handle.kept->node) != NODE_ACL &&
		    caller_process(caller(req)) == draft->writers.opener)
			draft_settings_opener_closed(draft);
		reply_quietly(req, is_dropped && end == DRAFT_SYNCED ? -EIO : 0);
		return;
	}
	assert(!draft->spoiled && !draft->lost);
	const uint64_t node = draft->handle.kept->node;
	const bool is_list = node_kind(node) == NODE_ACL;
	if (end == DRAFT_RELEASED)
		late_begin(fs, &draft->handle.late, is_list ? LATE_ALL : draft->handle.opener.uid,
		           node_log(&fs->keep, node));
	if (is_list)
		end_list(draft, req, verdict == GUESS_MAY_END);
	else if (verdict == GUESS_MAY_END)
		draft_settings_try(draft, req);
	else
		draft_settings_apply(draft, req);
}
