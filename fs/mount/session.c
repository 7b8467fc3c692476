/* session: from the mount to its end.
 *
 * The end: fs_unmount lets nothing new begin (operations that need the service are refused), the kernel is served
 * until the service has answered what is under way, and only then is the mount taken off. So a writer at that time
 * gets its answer, or learns that its record was refused; only what comes in the last moment is cut off. If that
 * takes long, the mount is detached from its folder first, and only open files are served. */
#include "fs/caveats.h"
#include "fs/file.h"
#include "fs/locks/locks.h"
#include "fs/mount/connection.h"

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
#include "fs/mount/answers.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

/* Requests that are taken from the kernel before the loop turns to others, however quick they are. */
#define REQUESTS_A_TURN 256
#define DRAIN_LOOK_MS 2U /* between two calls of fs_drain's callback */

static void closed(uv_handle_t *poll);

static void timers_closed(uv_handle_t *alarm)
{
	uv_close((uv_handle_t *)&CONTAINER_OF(alarm, struct fs, timers.alarm)->poll, closed);
}

/* Ends the session, now that nothing is under way any more. It goes on in closed(), out of everybody's way. */
static void close_session(struct fs *fs)
{
	fs->closing = true;
	uv_poll_stop(&fs->poll); /* or it could queue the task again, which may then outlast this struct */
	turn_cancel(&fs->serving);
	if (fs->leaving)
		keep_fit(&fs->keep);
	answers_close(fs);
	inotify_stop(fs);
	timers_close(&fs->timers, timers_closed);
}

/* Serves requests that the kernel has at hand, but not without an end. */
static void serve(struct fs *fs)
{
	uint32_t served = 0;
	while (served < REQUESTS_A_TURN && !fs->stalled && !fs->paused && !fs->over && turn_has_time()) {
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
		inquiry_serve(fs, &fs->request);
	}
}

static void end_if_over(struct fs *fs)
{
	if (!fs->over || fs->closing)
		return;
	uv_poll_stop(&fs->poll);
	turn_cancel(&fs->serving);
	if (folder_is_dead(&fs->folder))
		observe_event(OBSERVE_WARNING, "mount_aborted", OBSERVE_TEXT("folder", fs->folder.path));
	if (!fs->draining)
		fs->ended(fs->ended_arg);
}

static void take_turn(struct turn_task *serving)
{
	struct fs *fs = CONTAINER_OF(serving, struct fs, serving);
	serve(fs);
	end_if_over(fs);
}

static void polled(uv_poll_t *poll, int status, int events)
{
	struct fs *fs = poll->data;
	(void)events;
	assert(!fs->closing);
	if (status >= 0) {
		turn_queue(&fs->serving, TURN_MOUNT);
		return;
	}
	serve(fs);
	fs->over = true;
	end_if_over(fs);
}

static void detach(struct timer *timer)
{
	struct fs *fs = CONTAINER_OF(timer, struct fs, linger);
	if (!fs->over || folder_is_dead(&fs->folder))
		folder_detach(&fs->folder);
}

/* Frees all but the struct itself. */
static void release(struct fs *fs)
{
	locks_clear(fs);
	handle_destroy_all(fs);
	locks_destroy(fs);
	service_mount_remove(&fs->caveats.listed);
	keys_table_destroy(fs);
	movers_clear(fs);
	acl_forget(fs);
	keep_close(&fs->keep);
	buffered_finish(fs);
	parts_finish(fs);
	mapped_finish(fs);
	stream_finish(fs);
	stream_inode_finish(fs);
	free(fs->job_slots);
	free(fs->request.mem);
	free(fs->joined);
	free(fs->sizes);
}

/* The last step of all, once the spool has saved its progress. */
static void end(void *arg)
{
	struct fs *const fs = arg;
	if (fs->leaving)
		fs->done_leaving(fs->done_arg, &fs->leftover);
	else
		fs->done(fs->done_arg);
	free(fs);
}

/* Leaves the mount to the next process. */
static void leave(struct fs *fs)
{
	mapped_save(fs);
	const int rc = connection_save(fs, &fs->leftover);
	observe_event(rc == 0 ? OBSERVE_INFO : OBSERVE_WARNING, "mount_left", OBSERVE_TEXT("folder", fs->folder.path),
	              OBSERVE_TEXT("state", rc == 0 ? "whole" : strerror(-rc)));
	fuse_session_destroy(fs->session);
	folder_leave(&fs->folder);
	release(fs);
	spool_detach(fs, true, end, fs);
}

/* Serves what came in the last moment (all of it is answered at once by now), and takes the mount off. */
static void closed(uv_handle_t *poll)
{
	struct fs *fs = poll->data;
	assert(waits_are_idle(fs));
	defer_finish(fs);
	if (fs->leaving) {
		leave(fs);
		return;
	}
	serve(fs);
	waits_drain(fs);
	folder_end(&fs->folder);
	connection_end(fs);
	observe_event(OBSERVE_INFO, "unmounted", OBSERVE_TEXT("folder", fs->folder.path));
	folder_finish(&fs->folder);
	release(fs);
	spool_detach(fs, false, end, fs);
}

static void look_again(struct timer *timer)
{
	struct fs *fs = CONTAINER_OF(timer, struct fs, pause);
	fs->drain_again(fs->done_arg);
}

bool fs_drain(struct fs *fs, void (*again)(void *arg), void *arg)
{
	assert(!fs->draining && !fs->leaving);
	fs->paused = true;
	fs->drain_again = again;
	fs->done_arg = arg;
	uv_poll_stop(&fs->poll);
	timer_set(&fs->timers, &fs->pause, uv_now(fs->timers.loop) + DRAIN_LOOK_MS, look_again);
	return fs->buffered.queued_count == 0 && !timer_is_set(&fs->buffered.room);
}

void fs_resume(struct fs *fs)
{
	timer_stop(&fs->timers, &fs->pause);
	if (fs->paused && !fs->stalled && !fs->over)
		uv_poll_start(&fs->poll, UV_READABLE, polled);
	fs->paused = false;
}

void fs_leave(struct fs *fs, void (*done)(void *arg, const struct fs_left *left), void *arg)
{
	assert(!fs->draining && !fs->leaving);
	fs->done_leaving = done;
	fs->done_arg = arg;
	fs_resume(fs);
	fs->leaving = true;
	uv_poll_stop(&fs->poll);
	turn_cancel(&fs->serving);
	submit_hurry(fs);
	waits_hurry(fs, close_session);
}

void fs_unmount(struct fs *fs, void (*done)(void *arg), void *arg)
{
	assert(!fs->draining);
	fs->done = done;
	fs->done_arg = arg;
	fs_resume(fs);
	keys_drain(fs);
	buffered_end_all(fs);
	fs->draining = true;
	submit_hurry(fs);
	defer_retry(fs); /* to be refused */
	defer_retry_buffered(fs);
	waits_drain(fs);
	follow_wake_all(fs);
	job_drain(fs);
	if (fs->linger_ms != 0)
		timer_set(&fs->timers, &fs->linger, uv_now(fs->timers.loop) + fs->linger_ms, detach);
	waits_hurry(fs, close_session);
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
	tzset(); /* or the first line of status/errors would read the zone's file on the loop */
	timers_start(&fs->timers);
	caveats_note_mount(fs, options->allow_other);
	answers_open(fs);
	stream_inode_start(fs);
	mapped_start(fs);
	inotify_start(fs, options->inotify && !options->read_only);
	submit_set_timeout(fs, options->append_timeout_ms);
	fs->split_long_lines = options->split_long_lines;
	fs->linger_ms = options->linger_ms;
	fs->stale_keys = options->stale_keys;
	fs->is_client = options->is_client;
	observe_event(OBSERVE_INFO, goes_on ? "mount_continued" : "mounted", OBSERVE_TEXT("folder", fs->folder.path));
	spool_begin(fs);
	if (goes_on)
		connection_resume(fs);
}

/* Frees a mount that has not begun. */
static int abandon(struct fs *fs, int rc)
{
	release(fs);
	spool_detach(fs, false, NULL, NULL);
	free(fs);
	return rc;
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
	fs->ops = file_table;
	fs->ended = ended;
	fs->ended_arg = arg;
	fs->poll.data = fs;
	fs->polled = polled;
	fs->serving.run = take_turn;
	fs->timers.loop = loop;
	pools_init(fs, options);
	waits_init(fs);
	buffered_init(fs);
	TAILQ_INIT(&fs->deferred);
	TAILQ_INIT(&fs->lates);
	TAILQ_INIT(&fs->followers);
	fs->keep.fd = -1;

	int rc = spool_attach(fs, options, err);
	const bool goes_on = rc == 0 && go_on(fs, options);
	if (rc == 0 && !goes_on)
		rc = connection_make(fs, options, err);
	if (rc != 0)
		return abandon(fs, rc);
	/* This makes the descriptor non-blocking, too. */
	rc = uv_poll_init(loop, &fs->poll, fuse_session_fd(fs->session));
	if (rc == 0)
		rc = uv_poll_start(&fs->poll, UV_READABLE, polled);
	if (rc != 0) {
		clog_error_set(err, rc, "/dev/fuse: %s", uv_strerror(rc));
		connection_end(fs);
		folder_abandon(&fs->folder);
		return abandon(fs, rc);
	}
	begin(fs, options, goes_on);
	*fs_out = fs;
	return 0;
}
