#include "fs/caller/inquiry.h"

#include "base/observe/observe.h"
#include "fs/caller/probe.h"
#include "fs/core/raw.h"
#include "fs/file.h"

#include <linux/fuse.h>
#include <stdlib.h>
#include <sys/param.h>

#define TELL_MS 10000U /* minimum time between two caller_unknown events */

struct inquiry {
	struct wait wait; /* holds a copy of the request; none if this only refreshes the facts about a caller */
	uid_t user;
	struct auth_wait name;
	struct errand errand;
	struct probe_question question;
};

/* ---- What a request needs ---- */

/* Sets file->fh to the open file that a raw FUSE request refers to. Returns false if it refers to none. */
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

/* Returns the user whose rights apply to a request: the opener if it is on an open file, otherwise the caller. */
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

/* Whether the request must wait for a probe of its caller in /proc; also fills in *question. Every unlink needs to know
 * the caller's program. For other requests, the `asks` operation of the node's kind decides. */
static bool asks(struct fs *fs, const struct fuse_in_header *head, struct probe_question *question)
{
	const struct file_ops *const ops = node_ops(fs, head->nodeid);
	*question = (struct probe_question){.caller = (pid_t)head->pid, .start = fs->streams_since != 0};
	if (question->caller == 0 || (ops->skips & FILE_SKIPS_CLUSTER))
		return false;
	if (head->opcode == FUSE_UNLINK && !process_is_known(question->caller))
		return true;
	return ops->asks != NULL && ops->asks(fs, head, question);
}

/* ---- Waiting ---- */

static void report(struct fs *fs, pid_t caller, uid_t user, const char *reason)
{
	if (observe_limit_allows(&fs->caller_unknown, uv_now(fs->poll.loop), TELL_MS))
		observe_event(OBSERVE_WARNING, "caller_unknown", OBSERVE_NUMBER("pid", (uint64_t)caller),
		              OBSERVE_NUMBER("uid", user), OBSERVE_TEXT("reason", reason));
}

static void serve_held(struct fs *fs, const struct fuse_buf *request)
{
	const struct fuse_in_header *const head = request->mem;
	process_hold((pid_t)head->pid, head->unique);
	raw_serve(fs, request);
	process_release();
}

static void serve(struct inquiry *inquiry)
{
	wait_replay(&inquiry->wait, NULL, serve_held);
	free(inquiry);
}

static void guess(pid_t caller)
{
	struct process_facts facts;
	process_guess(caller, &facts);
	process_learn(&facts);
}

static void answered(void *arg, int status, const struct buffer *answer)
{
	struct inquiry *const inquiry = arg;
	struct process_facts facts;
	if (status == 0) {
		memcpy(&facts, answer->data, sizeof facts);
		process_learn(&facts);
	} else {
		guess(inquiry->question.caller);
		report(inquiry->wait.fs, inquiry->question.caller, inquiry->user,
		       status == -ETIMEDOUT ? "reading /proc timed out" : "cannot start a process to read /proc");
	}
	serve(inquiry);
}

static void ask(struct inquiry *inquiry)
{
	inquiry->errand = (struct errand){.kind = probe_kind(),
	                                  .owner = inquiry->user,
	                                  .question = &inquiry->question,
	                                  .size = sizeof inquiry->question,
	                                  .done = answered,
	                                  .arg = inquiry};
	errand_start(&inquiry->errand);
}

/* Called when the wait for the user's name is over. Serves the request, or first probes its caller in /proc. */
static void named(void *arg)
{
	struct inquiry *const inquiry = arg;
	struct wait *const wait = &inquiry->wait;
	const struct fuse_in_header *const head = (const void *)wait->copy;
	if (!asks(wait->fs, head, &inquiry->question)) {
		serve(inquiry);
		return;
	}
	wait_set_deadline(wait, TIMER_NEVER);
	wait_charge(wait, POOLS_FACT_BYTES, inquiry->user, sizeof *inquiry + head->len);
	ask(inquiry);
}

static uint64_t name_deadline(const struct wait *wait)
{
	const uint64_t patience_ms = wait->fs->patience_ms;
	return wait->since_ms + (patience_ms != 0 ? MIN(patience_ms, FS_DEADLINE_MS) : FS_DEADLINE_MS);
}

/* Gives up on the user's name at the deadline, or at a stop. Access is then checked by the numeric uid alone. */
static void stop_awaiting_name(struct wait *wait)
{
	struct inquiry *const inquiry = CONTAINER_OF(wait, struct inquiry, wait);
	const struct fuse_in_header *const head = (const void *)wait->copy;
	if (uv_now(wait->fs->timers.loop) >= name_deadline(wait)) {
		report(wait->fs, (pid_t)head->pid, inquiry->user, "the user name lookup timed out");
	} else if (!wait->fs->draining) {
		wait_set_deadline(wait, name_deadline(wait));
		return;
	}
	auth_wait_stop(&inquiry->name);
	named(inquiry);
}

static const struct wait_type inquiry_wait = {.ending = WAIT_HURRIES, .due = stop_awaiting_name};

bool inquiry_has_room(struct fs *fs, enum pools_kind pool, uid_t user, size_t size)
{
	const size_t held = pools_held(fs, POOLS_NAME_BYTES, user) + pools_held(fs, POOLS_FACT_BYTES, user);
	return held + size <= WAIT_INQUIRIES_SIZE_MAX && pools_allow(fs, pool, user, size);
}

/* Begins a wait, with a copy of the request unless head is NULL. Returns NULL at a stop, or without memory. */
static struct inquiry *create(struct fs *fs, const struct fuse_in_header *head, uid_t user, enum pools_kind pool)
{
	const size_t size = sizeof(struct inquiry) + (head != NULL ? head->len : 0);
	const int rc = inquiry_has_room(fs, pool, user, size) ? 0 : pools_refuse(fs, pool, user);
	pools_explain(fs, access_without_groups(user), head != NULL ? head->nodeid : 0, rc);
	struct inquiry *const inquiry = rc == 0 && !fs->draining ? calloc(1, sizeof *inquiry) : NULL;
	if (inquiry == NULL)
		return NULL;
	inquiry->user = user;
	wait_begin(&inquiry->wait, fs, &inquiry_wait);
	wait_charge(&inquiry->wait, pool, user, size);
	if (head == NULL || wait_copy(&inquiry->wait, head) == 0)
		return inquiry;
	wait_end(&inquiry->wait);
	free(inquiry);
	return NULL;
}

static bool await_facts(struct fs *fs, const struct fuse_in_header *head, uid_t user,
                        const struct probe_question *question)
{
	struct inquiry *const inquiry = create(fs, head, user, POOLS_FACT_BYTES);
	if (inquiry != NULL) {
		inquiry->question = *question;
		ask(inquiry);
		return true;
	}
	if (!fs->draining)
		report(fs, question->caller, user, "too many requests are waiting for process information from /proc");
	guess(question->caller);
	return false;
}

static bool await_name(struct fs *fs, const struct fuse_in_header *head, uid_t user)
{
	struct inquiry *const inquiry = auth_name_is_awaited(fs->auth, user) ? create(fs, head, user, POOLS_NAME_BYTES)
	                                                                     : NULL;
	if (inquiry == NULL)
		return false;
	wait_set_deadline(&inquiry->wait, name_deadline(&inquiry->wait));
	auth_wait_start(&inquiry->name, fs->auth, user, named, inquiry);
	return true;
}

void inquiry_serve(struct fs *fs, const struct fuse_buf *request)
{
	const struct fuse_in_header *const head = request->mem;
	struct probe_question question;
	if (auth_names_matter(fs->auth) && await_name(fs, head, user_of(fs, head)))
		return;
	process_hold((pid_t)head->pid, head->unique);
	if (!asks(fs, head, &question) || !await_facts(fs, head, head->uid, &question))
		raw_serve(fs, request);
	process_release();
}

void inquiry_renew(struct fs *fs, pid_t caller, uid_t user)
{
	if (!fs->draining)
		await_facts(fs, NULL, user, &(struct probe_question){.caller = caller});
}
