#include "fs/spool/private.h"

#include "base/clock/clock.h"
#include "base/error/error.h"
#include "fs/mount/handshake.h"
#include "fs/spool/views.h"

#include <linux/magic.h>
#include <sys/param.h>
#include <sys/statfs.h>
#include <unistd.h>

#define FLUSH_MS 1000U /* for which a stop still begins batches */
#define PATROL_MS 100U /* between two steps of a patrol through many logs */
#define MS_NS UINT64_C(1000000)
#define NEEDS "passthrough needs "

static thread_local struct spool *of_thread;

struct spool *spool_of_thread(void)
{
	return of_thread;
}

/* The clock keeps it above the numbers of names that an earlier process has removed, and the kernel may still know. */
uint64_t spool_number(struct spool *spool)
{
	spool->number = MAX(spool->number + 1, clock_ns(CLOCK_REALTIME) / MS_NS);
	return spool->number;
}

/* ---- The end ---- */

static void closed(uv_handle_t *handle)
{
	struct spool *const spool = handle->data;
	if (--spool->open_handles > 0)
		return;
	void (*const done)(void *arg) = spool->done;
	void *const arg = spool->done_arg;
	if (spool->look.inotify >= 0)
		close(spool->look.inotify);
	free(spool->path);
	free(spool);
	if (done != NULL)
		done(arg);
}

static void close_spool(struct spool *spool)
{
	service_unwatch(spool->service, &spool->watch);
	while (!TAILQ_EMPTY(&spool->logs))
		known_destroy(TAILQ_FIRST(&spool->logs));
	spool->open_handles = 5 + (spool->look.inotify >= 0);
	lane_close(&spool->calls, closed, spool);
	lane_close(&spool->reads, closed, spool);
	lane_close(&spool->drops, closed, spool);
	lane_close(&spool->syncs, closed, spool);
	uv_close((uv_handle_t *)&spool->timer, closed);
	if (spool->look.inotify >= 0)
		uv_close((uv_handle_t *)&spool->look.poll, closed);
	directory_close(&spool->dir);
	of_thread = NULL;
}

static bool is_idle(const struct spool *spool)
{
	return spool->calls.job_count + spool->drops.job_count + spool->syncs.job_count + spool->sending_count == 0;
}

/* ---- Each step ---- */

static void visit(struct spool_log *log, const struct service_state *state)
{
	sorted_remove(&log->by_due);
	const bool is_ready = known_review(log, state);
	sending_review(log);
	saving_review(log);
	report_log(log);
	const bool can_flush = is_ready && sending_has_lines(log);
	log->spool->flush_count += (size_t)can_flush - log->can_flush;
	log->can_flush = can_flush;
	if (!can_flush)
		known_tidy(log);
}

/* The *patrol* visits logs that have not asked for it, to find what has changed in the cluster: all of them after a
 * change of its logs or settings, and a few each second while lines are unsent. Its pace does not depend on their
 * number. */
static void patrol(struct spool *spool)
{
	const uint64_t now_ms = uv_now(spool->loop);
	const bool has_lines = spool->tally.unsent_size > 0;
	if (spool->patrol_count == 0 && has_lines && now_ms >= spool->patrol_ms + SPOOL_REST_MS)
		spool->patrol_count = SPOOL_STEP_MAX;
	const uint64_t pause_ms = spool->phase != SPOOL_RUNNING
	                                  ? 1
	                                  : PATROL_MS * MIN(spool->log_count, SPOOL_STEP_MAX) / SPOOL_STEP_MAX;
	if (spool->patrol_count > 0 && now_ms >= spool->patrol_ms + pause_ms) {
		spool->patrol_count = MIN(spool->patrol_count, spool->log_count);
		spool->patrol_ms = now_ms;
		for (size_t i = 0; i < SPOOL_STEP_MAX && spool->patrol_count > 0; i++, spool->patrol_count--) {
			struct spool_log *const log = TAILQ_FIRST(&spool->logs);
			TAILQ_REMOVE(&spool->logs, log, in_spool);
			TAILQ_INSERT_TAIL(&spool->logs, log, in_spool);
			spool_visit(log, 0);
		}
	}
	if (spool->patrol_count > 0 || has_lines)
		spool_wake(spool, spool->patrol_ms + (spool->patrol_count > 0 ? pause_ms : SPOOL_REST_MS));
}

/* Returns whether no visit is overdue. */
static bool visit_due(struct spool *spool, const struct service_state *state)
{
	const uint64_t now_ms = uv_now(spool->loop);
	struct sorted_node *node = sorted_first(&spool->due_logs);
	for (size_t i = 0; i < SPOOL_STEP_MAX && node != NULL && node->major <= now_ms; i++) {
		visit(SORTED_ITEM(node, struct spool_log, by_due), state);
		node = sorted_first(&spool->due_logs);
	}
	return spool->patrol_count == 0 && (node == NULL || node->major > now_ms);
}

/* The timer runs again in the next millisecond at the earliest, so that the loop polls in between. */
static void advance(uv_timer_t *timer)
{
	struct spool *const spool = timer->data;
	const uint64_t now_ms = uv_now(spool->loop);
	struct service_state state;
	spool->due_ms = TIMER_NEVER;
	spool->is_advancing = true;
	service_state(spool->service, &state);
	quota_plan(spool);
	look_plan(spool);
	patrol(spool);
	const bool is_current = visit_due(spool, &state);
	sending_plan(spool, &state);
	saving_plan(spool);
	report_update(spool);
	const struct sorted_node *const next = sorted_first(&spool->due_logs);
	spool_wake(spool, next != NULL ? next->major : TIMER_NEVER);
	const bool is_flushed = look_is_done(spool) && is_current &&
	                        (spool->flush_count == 0 || now_ms >= spool->stop_ms);
	if (spool->phase == SPOOL_FLUSHING && is_flushed)
		spool->phase = SPOOL_STOPPING;
	else if (spool->phase == SPOOL_FLUSHING && now_ms < spool->stop_ms)
		spool_wake(spool, spool->stop_ms);
	spool->is_advancing = false;
	if (spool->phase == SPOOL_STOPPING && LIST_EMPTY(&spool->mounts) && is_current && is_idle(spool))
		close_spool(spool);
}

void spool_wake(struct spool *spool, uint64_t due_ms)
{
	const uint64_t now_ms = uv_now(spool->loop);
	if (due_ms >= spool->due_ms)
		return;
	spool->due_ms = due_ms;
	uv_timer_start(&spool->timer, advance, due_ms > now_ms ? due_ms - now_ms : spool->is_advancing, 0);
}

/* Visits that are due come in the order in which they were asked for. */
void spool_visit(struct spool_log *log, uint64_t due_ms)
{
	due_ms = MAX(due_ms, uv_now(log->spool->loop));
	if (due_ms == TIMER_NEVER || (log->by_due.set != NULL && log->by_due.major <= due_ms))
		return;
	sorted_put(&log->spool->due_logs, &log->by_due, due_ms, 0);
	spool_wake(log->spool, due_ms);
}

static void visit_all(void *arg)
{
	struct spool *const spool = arg;
	spool->patrol_count = spool->log_count;
	spool_wake(spool, 0);
}

/* ---- The start ---- */

/* The subvolumes of Btrfs and the datasets of ZFS have different devices, but may have the same free space. */
static bool shares_disk(const struct spool *spool, const char *folder)
{
	constexpr long zfs_magic = 0x2fc12fc1;
	struct stat attrs[2];
	struct statfs disks[2];
	if (fstat(spool->dir.fd, &attrs[0]) != 0 || stat(folder, &attrs[1]) != 0 ||
	    fstatfs(spool->dir.fd, &disks[0]) != 0 || statfs(folder, &disks[1]) != 0)
		return false;
	return attrs[0].st_dev == attrs[1].st_dev ||
	       (disks[0].f_type == disks[1].f_type &&
	        (disks[0].f_type == BTRFS_SUPER_MAGIC || disks[0].f_type == zfs_magic));
}

static int open_spool(struct fs *fs, const struct fs_spool *options, struct clog_error *err)
{
	static const struct pool_rule names = {"mount_spool_names", "too many files in spool/ (at most 16,384)",
	                                       -ENOSPC, POOL_SIZES(SPOOL_NAMES_MAX)};
	struct spool *const spool = calloc(1, sizeof *spool);
	if (spool == NULL)
		return clog_error_set(err, -ENOMEM, "out of memory");
	*spool = (struct spool){.loop = fs->timers.loop,
	                        .service = fs->service,
	                        .auth = fs->auth,
	                        .path = strdup(options->folder),
	                        .quota = {.size = options->size != 0 ? options->size : UINT64_MAX,
	                                  .room = UINT64_MAX,
	                                  .files_max = SPOOL_QUEUES_MAX},
	                        .names.rule = names,
	                        .due_ms = TIMER_NEVER,
	                        .patience.timeout_ms = SERVICE_NEVER};
	TAILQ_INIT(&spool->logs);
	uv_timer_init(spool->loop, &spool->timer);
	spool->timer.data = spool;
	look_init(spool);
	service_watch_list(spool->service, &spool->watch, visit_all, spool);
	const bool has_calls = lane_open(&spool->calls, spool->loop, 1) == 0;
	const bool has_reads = lane_open(&spool->reads, spool->loop, 2) == 0;
	const bool has_drops = lane_open(&spool->drops, spool->loop, 1) == 0;
	const bool has_syncs = lane_open(&spool->syncs, spool->loop, LANE_THREADS_MAX) == 0;
	int rc = directory_open(&spool->dir, options->folder, err);
	if (rc == 0 && (spool->path == NULL || !has_calls || !has_reads || !has_drops || !has_syncs))
		rc = clog_error_set(err, -ENOMEM, "cannot start the spool's threads: out of memory");
	if (rc == 0)
		rc = load_spool(spool, err);
	if (rc != 0) {
		close_spool(spool);
		return rc;
	}
	if (options->neighbour != NULL && shares_disk(spool, options->neighbour))
		spool->quota.keep_free = options->neighbour_size;
	of_thread = spool;
	return 0;
}

int fs_check_spool(const char *spool, const char *folder, bool is_replacement, struct clog_error *err)
{
	size_t size = strlen(folder);
	while (size > 0 && folder[size - 1] == '/')
		size--;
	/* By the text alone, since a path through a mount that nobody serves yet would block. */
	if (strncmp(spool, folder, size) == 0 && (spool[size] == '/' || spool[size] == '\0'))
		return clog_error_set(err, -EINVAL, "%s: the spool cannot be inside the mount %s", spool, folder);
	return directory_check(spool, is_replacement, err);
}

int spool_attach(struct fs *fs, const struct fs_options *options, struct clog_error *err)
{
	int rc = 0;
	if (options->spool.folder == NULL)
		return 0;
	if (of_thread == NULL) {
		rc = fs_check_spool(options->spool.folder, options->folder, false, err);
		rc = rc != 0 ? rc : open_spool(fs, &options->spool, err);
	}
	if (rc != 0 || of_thread == NULL)
		return rc;
	fs->spool.spool = of_thread;
	LIST_INSERT_HEAD(&of_thread->mounts, &fs->spool, in_spool);
	return 0;
}

static const char *find_hindrance(const struct fs *fs)
{
	const struct directory *const dir = &fs->spool.spool->dir;
	const int device = fuse_session_fd(fs->session);
	if (!handshake_offers_passthrough(fs))
		return NEEDS "Linux 6.9 or later";
	if (!fs->keep.head->has_passthrough)
		return NEEDS "a new mount: stop this one, and start it again";
	const int32_t backing = queues_open_backing(device, dir->lock);
	queues_close_backing(device, backing);
	if (backing == -EPERM)
		return NEEDS "CAP_SYS_ADMIN, outside a user namespace";
	if (backing < 0)
		return NEEDS "a spool on a plain filesystem, not on overlayfs";
	return dir->has_leases ? NULL : NEEDS "a filesystem with leases, and fs.leases-enable";
}

void spool_begin(struct fs *fs)
{
	struct spool *const spool = fs->spool.spool;
	if (spool == NULL)
		return;
	fs->spool.hindrance = find_hindrance(fs);
	for (struct sorted_node *node = sorted_first(&spool->queues); node != NULL; node = sorted_next(node))
		look_stir(SORTED_ITEM(node, struct queue, by_number));
	visit_all(spool);
}

/* Until the next process has the handles, nothing shows that a queue is still open. So a hand-over seals none. */
static void begin_stop(struct spool *spool, bool leaves)
{
	sending_hurry(spool);
	spool->phase = leaves ? SPOOL_STOPPING : SPOOL_FLUSHING;
	spool->stop_ms = uv_now(spool->loop) + FLUSH_MS;
	spool->look.is_flushing = !leaves;
	visit_all(spool);
}

void spool_detach(struct fs *fs, bool leaves, void (*done)(void *arg), void *arg)
{
	struct spool *const spool = fs->spool.spool;
	views_clear(fs);
	if (spool != NULL)
		LIST_REMOVE(&fs->spool, in_spool);
	const bool is_last = spool != NULL && LIST_EMPTY(&spool->mounts);
	if (spool != NULL && spool->phase == SPOOL_RUNNING && (leaves || is_last))
		begin_stop(spool, leaves);
	if (!is_last) {
		if (done != NULL)
			done(arg);
		return;
	}
	spool->done = done;
	spool->done_arg = arg;
	if (done == NULL && is_idle(spool)) /* a start has failed, and the service may end before the loop runs */
		close_spool(spool);
	else
		spool_wake(spool, 0);
}

uint64_t fs_spool_cluster(void)
{
	const struct spool_log *log = of_thread != NULL ? TAILQ_FIRST(&of_thread->logs) : NULL;
	while (log != NULL && (log->about.is_gone || log->about.cluster == 0))
		log = TAILQ_NEXT(log, in_spool);
	return log != NULL ? log->about.cluster : 0;
}

static bool may_grow(const struct queue *queue)
{
	return queue->state == QUEUE_OPEN || queue->state == QUEUE_CLOSED;
}

int fs_spool_obstacle(const char *next, struct clog_error *err)
{
	const struct spool *const spool = of_thread;
	if (spool == NULL || strcmp(next, spool->path) == 0)
		return 0;
	for (const struct spool_log *log = TAILQ_FIRST(&spool->logs); log != NULL; log = TAILQ_NEXT(log, in_spool))
		for (const struct queue *queue = TAILQ_FIRST(&log->queues); queue != NULL;
		     queue = TAILQ_NEXT(queue, in_log))
			if (may_grow(queue) || queues_has_lines(queue))
				return clog_error_set(err, -EBUSY,
				                      "the next program would not have this spool, and %s/spool/%s %s",
				                      log->about.name, queue->file.name,
				                      may_grow(queue) ? "is open" : "has unsent lines");
	return 0;
}
