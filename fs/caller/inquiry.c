#include "fs/caller/inquiry.h"

#include "base/observe/observe.h"
#include "fs/caller/probe.h"
#include "fs/file.h"
#include "fs/mount/connection.h"

#include <linux/fuse.h>
#include <sys/param.h>

#define TELL_MS 10000U /* between two events */

enum inquiry_state {
	AWAITS_NAME,
	NAMED, /* or the wait for the name is over */
	AWAITS_FACTS,
	ANSWERED, /* NAMED and ANSWERED last only while the mount is stalled */
};

struct inquiry {
	struct fs *fs;
	TAILQ_ENTRY(inquiry) link;
	enum inquiry_state state;
	uid_t user;
	uint64_t since_ms;
	struct auth_wait wait;
	struct errand errand;
	struct probe_question question;
	struct process_facts facts;
	size_t size;
	uint64_t request[];
};

/* ---- What a request needs ---- */

/* The open file that a request comes by. False if there is none. */
static bool find_file(const struct fuse_in_header *head, struct fuse_file_info *file)
{
	const struct fuse_getattr_in *const get = (const void *)(head + 1);
	const struct fuse_setattr_in *const set = (const void *)(head + 1);
	switch (head->opcode) {
	case FUSE_GETATTR:
		file->fh = get->fh;
		return get->getattr_flags & FUSE_GETATTR_FH;
	case FUSE_SETATTR:
		file->fh = set->fh;
		return set->valid & FATTR_FH;
	case FUSE_READ:
	case FUSE_READDIR:
	case FUSE_WRITE:
	case FUSE_POLL:
	case FUSE_FLUSH:
	case FUSE_FSYNC:
	case FUSE_RELEASE:
		memcpy(&file->fh, head + 1, sizeof file->fh);
		return true;
	default:
		return false;
	}
}

/* Whose rights count: the opener's, or the caller's. */
static uid_t user_of(const struct fs *fs, const struct fuse_in_header *head)
{
	struct fuse_file_info file = {0};
	if (!find_file(head, &file))
		return head->uid;
	if (!handle_is_used_by(node_kind(head->nodeid)))
		return access_unpack(file.fh).uid;
	const struct handle *const handle = handle_of(fs, &file);
	return handle != NULL ? handle->opener.uid : head->uid;
}

const struct handle *inquiry_handle(const struct fs *fs, const struct fuse_in_header *head)
{
	struct fuse_file_info file = {0};
	return find_file(head, &file) ? handle_of(fs, &file) : NULL;
}

/* Whether serving the request takes facts that are not at hand. Every unlink needs them. For all other requests, the
 * node's row says so: every use of such a fact has its case there. */
static bool asks(struct fs *fs, const struct fuse_in_header *head, struct probe_question *question)
{
	const struct file_ops *const ops = node_ops(head->nodeid);
	*question = (struct probe_question){.caller = (pid_t)head->pid, .start = fs->streams_since != 0};
	if (question->caller == 0)
		return false;
	if (head->opcode == FUSE_UNLINK && !process_is_known(question->caller))
		return true;
	return ops->asks != NULL && ops->asks(fs, head, question);
}

/* ---- Waiting ---- */

static void report(struct fs *fs, pid_t caller, uid_t user, const char *reason)
{
	if (uv_now(fs->poll.loop) < fs->tell_unknown_ms)
		return;
	fs->tell_unknown_ms = uv_now(fs->poll.loop) + TELL_MS;
	observe_event(OBSERVE_WARNING, "caller_unknown", OBSERVE_NUMBER("pid", (uint64_t)caller),
	              OBSERVE_NUMBER("uid", user), OBSERVE_TEXT("reason", reason));
}

static bool has_room(const struct fs *fs, uid_t user, size_t size, enum inquiry_state state)
{
	const struct inquiry *other;
	size_t of_user = size, of_state = size;
	if (fs->inquiries_size + size <= INQUIRY_SIZE_MAX)
		return true;
	TAILQ_FOREACH(other, &fs->inquiries, link)
	{
		of_user += other->user == user ? sizeof *other + other->size : 0;
		of_state += other->state == state ? sizeof *other + other->size : 0;
	}
	return of_user <= INQUIRY_SIZE_MAX && of_state / 2 <= INQUIRY_SIZE_MAX;
}

/* NULL if it cannot wait. */
static struct inquiry *create(struct fs *fs, const struct fuse_buf *request, uid_t user, enum inquiry_state state)
{
	const size_t size = sizeof(struct inquiry) + request->size;
	struct inquiry *const inquiry = !fs->draining && has_room(fs, user, size, state) ? calloc(1, size) : NULL;
	if (inquiry == NULL)
		return NULL;
	*inquiry = (struct inquiry){
		.fs = fs, .state = state, .user = user, .since_ms = uv_now(fs->poll.loop), .size = request->size};
	if (request->size > 0)
		memcpy(inquiry->request, request->mem, request->size);
	TAILQ_INSERT_TAIL(&fs->inquiries, inquiry, link);
	fs->inquiries_size += size;
	session_wait(fs);
	session_look(fs);
	return inquiry;
}

static void ask(struct inquiry *inquiry);

/* Serves a request whose wait is over, or begins its next wait. */
static void advance(struct inquiry *inquiry)
{
	struct fs *const fs = inquiry->fs;
	if (inquiry->state == ANSWERED)
		process_learn(&inquiry->facts);
	if (fs->stalled)
		return;
	if (inquiry->state == NAMED && asks(fs, (const void *)inquiry->request, &inquiry->question)) {
		ask(inquiry);
		return;
	}
	TAILQ_REMOVE(&fs->inquiries, inquiry, link);
	fs->inquiries_size -= sizeof *inquiry + inquiry->size;
	free(fs->inquired);
	fs->inquired = inquiry;
	if (inquiry->size > 0)
		connection_serve(fs, &(struct fuse_buf){.mem = inquiry->request, .size = inquiry->size});
	session_answered(fs);
}

static void answered(void *arg, int status, const struct buffer *answer)
{
	struct inquiry *const inquiry = arg;
	if (status == 0) {
		memcpy(&inquiry->facts, answer->data, sizeof inquiry->facts);
	} else {
		process_guess(inquiry->question.caller, &inquiry->facts);
		report(inquiry->fs, inquiry->question.caller, inquiry->user,
		       status == -ETIMEDOUT ? "reading /proc timed out" : "cannot start a process to read /proc");
	}
	inquiry->state = ANSWERED;
	advance(inquiry);
}

static void ask(struct inquiry *inquiry)
{
	inquiry->state = AWAITS_FACTS;
	inquiry->errand = (struct errand){.kind = probe_kind(),
	                                  .owner = inquiry->user,
	                                  .question = &inquiry->question,
	                                  .size = sizeof inquiry->question,
	                                  .done = answered,
	                                  .arg = inquiry};
	errand_start(&inquiry->errand);
}

static bool await_facts(struct fs *fs, const struct fuse_buf *request, uid_t user,
                        const struct probe_question *question)
{
	struct inquiry *const inquiry = create(fs, request, user, AWAITS_FACTS);
	struct process_facts facts;
	if (inquiry != NULL) {
		inquiry->question = *question;
		ask(inquiry);
		return true;
	}
	if (!fs->draining)
		report(fs, question->caller, user, "too many requests are waiting for process information from /proc");
	process_guess(question->caller, &facts);
	process_learn(&facts);
	return false;
}

static void named(void *arg)
{
	struct inquiry *const inquiry = arg;
	inquiry->state = NAMED;
	advance(inquiry);
}

static bool await_name(struct fs *fs, const struct fuse_buf *request, uid_t user)
{
	if (!auth_name_is_awaited(fs->auth, user))
		return false;
	struct inquiry *const inquiry = create(fs, request, user, AWAITS_NAME);
	if (inquiry != NULL)
		auth_wait_start(&inquiry->wait, fs->auth, user, named, inquiry);
	return inquiry != NULL;
}

bool inquiry_holds(struct fs *fs, const struct fuse_buf *request)
{
	const struct fuse_in_header *const head = request->mem;
	struct probe_question question;
	if (auth_names_matter(fs->auth) && await_name(fs, request, user_of(fs, head)))
		return true;
	return asks(fs, head, &question) && await_facts(fs, request, head->uid, &question);
}

void inquiry_renew(struct fs *fs, pid_t caller, uid_t user)
{
	if (!fs->draining)
		await_facts(fs, &(struct fuse_buf){0}, user, &(struct probe_question){.caller = caller});
}

/* Without the name the request is judged by its user's number alone. */
static void look_at_name(struct inquiry *inquiry, uint64_t now_ms)
{
	struct fs *const fs = inquiry->fs;
	const pid_t caller = (pid_t)((const struct fuse_in_header *)inquiry->request)->pid;
	const uint64_t limit_ms = fs->patience_ms != 0 ? MIN(fs->patience_ms, FS_DEADLINE_MS) : FS_DEADLINE_MS;
	if (now_ms - inquiry->since_ms >= limit_ms)
		report(fs, caller, inquiry->user, "the user name lookup timed out");
	else if (!fs->draining)
		return;
	auth_wait_stop(&inquiry->wait);
	inquiry->state = NAMED;
}

void inquiry_look(struct fs *fs, uint64_t now_ms)
{
	for (struct inquiry *inquiry = TAILQ_FIRST(&fs->inquiries), *next; inquiry != NULL; inquiry = next) {
		next = TAILQ_NEXT(inquiry, link);
		if (inquiry->state == AWAITS_NAME)
			look_at_name(inquiry, now_ms);
		if (inquiry->state == NAMED || inquiry->state == ANSWERED)
			advance(inquiry);
	}
}
