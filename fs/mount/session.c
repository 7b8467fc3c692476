/* session: from the mount to its end.
 *
 * The end: fs_unmount lets nothing new begin (operations that need the service are refused), the kernel is served
 * until the service has answered what is under way, and only then is the mount taken off. So a writer at that time
 * gets its answer, or learns that its record was refused; only what comes in the last moment is cut off. If that
 * takes long, the mount is detached from its folder first, and only open files are served. */
#include "fs/caveats.h"
#include "fs/mount/connection.h"
#include "fs/parked.h"

#include "base/error/error.h"
#include "base/observe/observe.h"
#include "fs/caller/inquiry.h"
#include "fs/caller/movers.h"
#include "fs/files/acl.h"
#include "fs/files/mapped.h"
#include "fs/files/parts.h"
#include "fs/files/stream_inode.h"
#include "fs/inotify/inotify.h"
#include "fs/jobs/job.h"
#include "fs/keys/keys.h"
#include "fs/locks/locks.h"
#include "fs/mount/answers.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Requests that are taken from the kernel before the loop turns to others. */
#define REQUESTS_A_TURN 256

#define LOOK_MS 50 /* between looks at the requests that wait */

static void closed(uv_handle_t *poll);

static void timer_closed(uv_handle_t *timer)
{
	struct fs *fs = timer->data;
	uv_close((uv_handle_t *)&fs->poll, closed);
}

/* Ends the session when nothing is under way any more. It goes on in closed(), out of everybody's way. */
static void close_if_idle(struct fs *fs)
{
	if (!(fs->draining || fs->leaving) || fs->closing || fs->waiting > 0)
		return;
	fs->closing = true;
	answers_close(fs);
	inotify_stop(fs);
	uv_close((uv_handle_t *)&fs->soon, NULL);
	uv_close((uv_handle_t *)&fs->timer, timer_closed);
}

void session_wait(struct fs *fs)
{
	fs->waiting++;
}

void session_answered(struct fs *fs)
{
	assert(fs->waiting > 0);
	fs->waiting--;
	close_if_idle(fs);
}

/* Serves requests that the kernel has at hand, but not without an end. */
static void serve(struct fs *fs)
{
	uint32_t served = 0;
	while (served < REQUESTS_A_TURN && !fs->stalled && !fs->over) {
		int rc = fuse_session_receive_buf(fs->session, &fs->request);
		if (rc == -EINTR)
			continue;
		if (rc == -EAGAIN || rc == -ENOMEM)
			break;
		if (rc <= 0) {
			fs->over = true;
			break;
		}
		observe_add(OBSERVE_FUSE_REQUESTS, 1);
		served++;
		connection_process(fs, &fs->request);
	}
}

static void polled(uv_poll_t *poll, int status, int events)
{
	struct fs *fs = poll->data;
	(void)events;
	serve(fs);
	if (status < 0)
		fs->over = true;
	if (fs->over && !fs->closing) {
		uv_poll_stop(poll);
		if (folder_is_dead(&fs->folder))
			observe_event(OBSERVE_WARNING, "mount_aborted", OBSERVE_TEXT("folder", fs->folder.path));
		if (!fs->draining)
			fs->ended(fs->ended_arg);
	}
}

void session_stall(struct fs *fs)
{
	fs->stalled = true;
	uv_poll_stop(&fs->poll);
}

void session_resume(struct fs *fs)
{
	fs->stalled = false;
	if (!fs->closing && !fs->over && !fs->leaving)
		uv_poll_start(&fs->poll, UV_READABLE, polled);
}

/* Detaches a draining mount when its time has come. Returns whether that is still ahead. */
static bool linger(struct fs *fs, uint64_t now_ms)
{
	if (fs->detach_ms == 0 || now_ms < fs->detach_ms)
		return fs->detach_ms != 0;
	fs->detach_ms = 0;
	if (!fs->over || folder_is_dead(&fs->folder))
		folder_detach(&fs->folder);
	return false;
}

static void look(uv_timer_t *timer)
{
	struct fs *fs = timer->data;
	inquiry_look(fs, uv_now(timer->loop));
	const bool watches = pending_look(fs, uv_now(timer->loop));
	defer_expire(fs, uv_now(timer->loop));
	if (fs->patience_ms != 0)
		follow_expire(fs, uv_now(timer->loop));
	const bool awaits_logs = logs_look(fs, uv_now(timer->loop));
	const bool has_parked = parked_look(fs, uv_now(timer->loop));
	const bool awaits_jobs = job_expire(fs, uv_now(timer->loop));
	const bool reads_ahead = stream_expire(fs, uv_now(timer->loop));
	const bool awaits_copies = mapped_look(fs, uv_now(timer->loop));
	const bool awaits_room = keys_retry(fs, uv_now(timer->loop));
	const bool has_temporary = keys_expire(fs, uv_now(timer->loop));
	const bool has_locks = locks_look(fs, uv_now(timer->loop));
	const bool has_settings = draft_expire(fs, uv_now(timer->loop));
	const bool has_movers = movers_look(fs);
	const bool has_removal = acl_look(fs);
	const bool owes_wakeup = write_look(fs);
	const bool lingers = linger(fs, uv_now(timer->loop));
	if (!awaits_logs && !awaits_jobs && !reads_ahead && !awaits_room && !has_temporary && !watches && !has_locks &&
	    !has_movers && !owes_wakeup && !awaits_copies && TAILQ_EMPTY(&fs->inquiries) && !has_settings &&
	    !has_removal && !has_parked && !lingers && fs->deferred == NULL &&
	    (fs->patience_ms == 0 || fs->follows == NULL))
		uv_timer_stop(timer);
}

void session_look(struct fs *fs)
{
	if (!fs->closing && !uv_is_active((const uv_handle_t *)&fs->timer))
		uv_timer_start(&fs->timer, look, LOOK_MS, LOOK_MS);
}

static void resume(uv_timer_t *soon)
{
	locks_end_delayed(soon->data);
	parked_look(soon->data, uv_now(soon->loop));
}

void session_resume_soon(struct fs *fs)
{
	if (!fs->closing)
		uv_timer_start(&fs->soon, resume, 0, 0);
}

static void release(struct fs *fs)
{
	locks_clear(fs);
	handle_destroy_all(fs);
	locks_destroy(fs);
	keys_table_destroy(fs);
	acl_forget(fs);
	keep_close(&fs->keep);
	parts_finish(fs);
	mapped_finish(fs);
	stream_expire(fs, UINT64_MAX);
	free(fs->job_slots);
	free(fs->request.mem);
	free(fs->unparked);
	free(fs->inquired);
	free(fs->joined);
	free(fs->sizes);
	free(fs);
}

/* Leaves the mount to the next process. */
static void leave(struct fs *fs)
{
	void (*done)(void *arg, const struct fs_left *left) = fs->done_leaving;
	void *arg = fs->done_arg;
	struct fs_left left;
	mapped_save(fs);
	const int rc = connection_save(fs, &left);
	observe_event(rc == 0 ? OBSERVE_INFO : OBSERVE_WARNING, "mount_left", OBSERVE_TEXT("folder", fs->folder.path),
	              OBSERVE_TEXT("state", rc == 0 ? "whole" : strerror(-rc)));
	fuse_session_destroy(fs->session);
	folder_leave(&fs->folder);
	release(fs);
	done(arg, &left);
}

/* Serves what came in the last moment (all of it is answered at once by now), and takes the mount off. */
static void closed(uv_handle_t *poll)
{
	struct fs *fs = poll->data;
	void (*done)(void *arg) = fs->done;
	void *arg = fs->done_arg;

	assert(fs->waiting == 0);
	defer_finish(fs);
	if (fs->leaving) {
		leave(fs);
		return;
	}
	serve(fs);
	folder_end(&fs->folder);
	connection_end(fs);
	observe_event(OBSERVE_INFO, "unmounted", OBSERVE_TEXT("folder", fs->folder.path));
	folder_finish(&fs->folder);
	release(fs);
	done(arg);
}

void fs_leave(struct fs *fs, void (*done)(void *arg, const struct fs_left *left), void *arg)
{
	assert(!fs->draining && !fs->leaving);
	fs->done_leaving = done;
	fs->done_arg = arg;
	fs->leaving = true;
	uv_poll_stop(&fs->poll);
	submit_hurry(fs);
	session_look(fs);
	close_if_idle(fs);
}

void fs_unmount(struct fs *fs, void (*done)(void *arg), void *arg)
{
	assert(!fs->draining);
	fs->done = done;
	fs->done_arg = arg;
	keys_expire(fs, UINT64_MAX);
	fs->draining = true;
	submit_hurry(fs);
	defer_retry(fs); /* to be refused */
	follow_drain(fs);
	locks_drain(fs);
	job_expire(fs, uv_now(fs->timer.loop));
	fs->detach_ms = fs->linger_ms != 0 ? uv_now(fs->timer.loop) + fs->linger_ms : 0;
	session_look(fs);
	close_if_idle(fs);
}

struct fs_left fs_descriptors(const struct fs *fs)
{
	return (struct fs_left){.device = fuse_session_fd(fs->session), .kept = fs->keep.fd, .folder = fs->folder.fd};
}

/* ---- Mounting ---- */

/* Goes on with a mount that another process has left, or takes it off. */
static bool go_on(struct fs *fs, const struct fs_options *options)
{
	const int rc = options->left == NULL ? -ENOENT : connection_take(fs, options);
	if (rc == 0 || options->left == NULL)
		return rc == 0;
	observe_event(OBSERVE_WARNING, "mount_not_continued", OBSERVE_TEXT("folder", options->folder),
	              OBSERVE_TEXT("reason", strerror(-rc)));
	fs_left_drop(options->left);
	return false;
}

static void begin(struct fs *fs, const struct fs_options *options, bool goes_on)
{
	uv_timer_init(fs->poll.loop, &fs->timer);
	uv_timer_init(fs->poll.loop, &fs->soon);
	caveats_note_mount(options->allow_other);
	answers_open(fs);
	stream_inode_start(fs);
	mapped_start(fs);
	inotify_start(fs, options->inotify && !options->read_only);
	submit_set_timeout(fs, options->append_timeout_ms);
	fs->split_long_lines = options->split_long_lines;
	fs->linger_ms = options->linger_ms;
	fs->stale_keys = options->stale_keys;
	observe_event(OBSERVE_INFO, goes_on ? "mount_continued" : "mounted", OBSERVE_TEXT("folder", fs->folder.path));
	if (goes_on) {
		connection_resume(fs);
		session_look(fs); /* for temporary files and locks */
	}
}

int fs_mount(struct fs **fs_out, struct uv_loop_s *loop, struct service *service, const struct fs_options *options,
             void (*ended)(void *arg), void *arg, struct clog_error *err)
{
	struct fs *fs = calloc(1, sizeof *fs);
	if (fs == NULL || locks_create(fs) != 0 || keys_table_create(fs) != 0) {
		if (fs != NULL)
			locks_destroy(fs);
		free(fs);
		return clog_error_set(err, -ENOMEM, "out of memory");
	}
	fs->service = service;
	uv_update_time(loop);
	fs->mounted_ms = uv_now(loop);
	fs->auth = options->auth;
	fs->config = options->config;
	fs->ended = ended;
	fs->ended_arg = arg;
	fs->poll.data = fs;
	fs->timer.data = fs;
	fs->deferred_last = &fs->deferred;
	fs->soon.data = fs;
	TAILQ_INIT(&fs->lates);
	TAILQ_INIT(&fs->parked);
	TAILQ_INIT(&fs->inquiries);
	fs->keep.fd = -1;

	const bool goes_on = go_on(fs, options);
	int rc = goes_on ? 0 : connection_make(fs, options, err);
	if (rc != 0) {
		keys_table_destroy(fs);
		locks_destroy(fs);
		free(fs->request.mem);
		free(fs);
		return rc;
	}
	/* This makes the descriptor non-blocking, too. */
	rc = uv_poll_init(loop, &fs->poll, fuse_session_fd(fs->session));
	if (rc == 0)
		rc = uv_poll_start(&fs->poll, UV_READABLE, polled);
	if (rc != 0) {
		clog_error_set(err, rc, "/dev/fuse: %s", uv_strerror(rc));
		connection_end(fs);
		folder_abandon(&fs->folder);
		release(fs);
		return rc;
	}
	begin(fs, options, goes_on);
	*fs_out = fs;
	return 0;
}
