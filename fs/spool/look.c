/* look: finds what was written to the queues, and seals the closed ones.
 *
 * A write by passthrough sends no request, and an inotify event for each would slow it down. So a log is looked at
 * every LOOK_MS while it changes. After that it *rests*, until a single event from its folder says that it has changed
 * again. */
#include "fs/spool/private.h"

#include "base/clock/clock.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/inotify.h>
#include <sys/param.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define LOOK_MS 40U
#define EVENTS (IN_MODIFY | IN_CLOSE_WRITE | IN_DELETE | IN_ONESHOT)
#define SECOND_NS UINT64_C(1000000000)

/* One queue in a look. */
struct sighting {
	struct queue *queue; /* the thread uses only its `file` */
	uint64_t opens;
	bool seals;
	bool asks_lease;
	bool is_unseen;
	struct round_extent extent;
	uint64_t size; /* as found */
	uint64_t mtime_ns;
	int status;
};

/* A log that is about to rest. The watch comes before the look, so that no write falls between the two. */
struct resting {
	char folder[DIRECTORY_FOLDER_SIZE];
	int watch;
};

struct look {
	struct lane_job job;
	struct spool *spool;
	struct buffer sightings;
	struct buffer restings;
	struct statvfs disk; /* without blocks if it is not known */
};

/* ---- On the thread ---- */

static void sight(const struct directory *dir, struct sighting *sighting)
{
	const struct directory_queue *const file = &sighting->queue->file;
	struct stat attr;
	sighting->seals = sighting->seals && !(sighting->asks_lease && directory_has_writer(dir, file));
	sighting->status = fstatat(dir->fd, file->path, &attr, 0) != 0 ? -errno : 0;
	if (sighting->status != 0)
		return;
	sighting->mtime_ns = (uint64_t)attr.st_mtim.tv_sec * SECOND_NS + (uint64_t)attr.st_mtim.tv_nsec;
	if (sighting->seals && sighting->is_unseen)
		directory_cut_zeros(dir, file);
	if (sighting->seals)
		sighting->seals = directory_end_line(dir, file) == 0 && fstatat(dir->fd, file->path, &attr, 0) == 0;
	sighting->size = (uint64_t)attr.st_size;
}

/* Without its mark, as on a full disk, a line gets a later time. */
static void mark(const struct directory *dir, struct sighting *sighting, uint64_t now_ns)
{
	struct round_extent *const extent = &sighting->extent;
	const struct directory_mark mark = {sighting->size, MAX(sighting->is_unseen ? sighting->mtime_ns : now_ns, 1)};
	extent->size = mark.end;
	extent->time_ns = mark.time_ns;
	extent->mark_count += directory_write_mark(dir, &sighting->queue->file, extent->mark_count, &mark) == 0;
}

static void work(struct lane_job *job)
{
	struct look *const look = CONTAINER_OF(job, struct look, job);
	const struct spool *const spool = look->spool;
	struct sighting *const sightings = look->sightings.data;
	struct resting *const restings = look->restings.data;
	const size_t count = look->sightings.size / sizeof *sightings;
	char path[sizeof "/proc/self/fd/2147483647/" + DIRECTORY_FOLDER_SIZE];
	for (size_t i = 0; i < look->restings.size / sizeof *restings; i++) {
		(void)snprintf(path, sizeof path, "/proc/self/fd/%d/%s", spool->dir.fd, restings[i].folder);
		const int watch = inotify_add_watch(spool->inotify, path, EVENTS);
		restings[i].watch = watch >= 0 ? watch : -errno;
	}
	/* The newest first: what a program wrote before it rotated is then seen no later than what it wrote after. */
	for (size_t i = count; i-- > 0;)
		sight(&spool->dir, &sightings[i]);
	const uint64_t now_ns = clock_ns(CLOCK_REALTIME);
	for (size_t i = 0; i < count; i++)
		if (sightings[i].status == 0 &&
		    (sightings[i].size > sightings[i].extent.size || sightings[i].is_unseen))
			mark(&spool->dir, &sightings[i], now_ns);
	if (fstatvfs(spool->dir.fd, &look->disk) != 0)
		look->disk.f_blocks = 0;
}

/* ---- On the loop ---- */

void look_stir(struct spool_log *log)
{
	const uint64_t now_ms = uv_now(log->spool->loop);
	log->look.rest_ms = now_ms + SPOOL_REST_MS;
	if (log->look.next_ms != TIMER_NEVER)
		return;
	log->look.next_ms = now_ms;
	log->look.is_whole = true;
	spool_wake(log->spool, now_ms);
}

/* An operator has removed the queue from the directory. */
static void give_up(struct queue *queue)
{
	if (!queue->is_missing && queue->failure == 0 && (queues_has_lines(queue) || queue->state == QUEUE_OPEN))
		report_failure(queue->log->spool, queue->file.path, "somebody has removed its lines", -ENOENT);
	queue->is_missing = true;
	if (queue->state != QUEUE_OPEN)
		queue->state = QUEUE_RETIRED;
}

static void take_sighting(const struct sighting *sighting)
{
	struct queue *const queue = sighting->queue;
	if (queue->log == NULL || (sighting->status != 0 && queue->opens != sighting->opens))
		return;
	if (sighting->status == -ENOENT && queue->state != QUEUE_RETIRED)
		give_up(queue);
	if (sighting->status != 0)
		return;
	if (sighting->seals && queue->opens == sighting->opens && queue->state == QUEUE_CLOSED)
		queue->state = QUEUE_SEALED;
	if (sighting->extent.size > queue->extent.size) {
		struct spool_name *const name = names_from(queue->log, queue->node);
		if (name != NULL && name->number == queue->node)
			name->time_ns = sighting->extent.time_ns;
		if (!round_has_work(&queue->extent, &queue->standing))
			queue->fresh_ns = sighting->extent.time_ns;
		look_stir(queue->log);
	}
	queue->extent = sighting->extent;
	queue->log->sender.is_dirty |= queue->is_unseen; /* a round finds the time of its oldest line */
	queue->is_unseen = false;
}

static struct spool_log *log_in(const struct spool *spool, const char *folder)
{
	struct spool_log *log = TAILQ_FIRST(&spool->logs);
	while (log != NULL && strcmp(log->folder, folder) != 0)
		log = TAILQ_NEXT(log, in_spool);
	return log;
}

/* Without a watch, as beyond the kernel's limit, a log is looked at for as long as it has queues. */
static void take_resting(struct spool *spool, const struct resting *resting)
{
	struct spool_log *const log = log_in(spool, resting->folder);
	if (log == NULL)
		return;
	log->look.watch = MAX(resting->watch, 0);
	if (uv_now(spool->loop) >= log->look.rest_ms && (resting->watch > 0 || TAILQ_EMPTY(&log->queues)))
		log->look.next_ms = TIMER_NEVER;
}

static void read_events(uv_poll_t *poll, int status, int events)
{
	struct spool *const spool = poll->data;
	alignas(struct inotify_event) char bytes[16 * (sizeof(struct inotify_event) + NAME_MAX + 1)];
	(void)status, (void)events;
	const ssize_t size = read(spool->inotify, bytes, sizeof bytes);
	for (ssize_t at = 0; at < size;) {
		const struct inotify_event *const event = (const void *)(bytes + at);
		at += (ssize_t)(sizeof *event + event->len);
		for (struct spool_log *log = TAILQ_FIRST(&spool->logs); log != NULL; log = TAILQ_NEXT(log, in_spool))
			if (log->look.watch == event->wd || (event->mask & IN_Q_OVERFLOW))
				look_stir(log);
	}
}

static void done(struct lane_job *job)
{
	struct look *const look = CONTAINER_OF(job, struct look, job);
	struct spool *const spool = look->spool;
	const struct sighting *const sightings = look->sightings.data;
	const struct resting *const restings = look->restings.data;
	for (size_t i = 0; i < look->sightings.size / sizeof *sightings; i++) {
		take_sighting(&sightings[i]);
		queues_drop(sightings[i].queue);
	}
	for (size_t i = 0; i < look->restings.size / sizeof *restings; i++)
		take_resting(spool, &restings[i]);
	if (look->restings.size > 0 && spool->inotify >= 0)
		uv_poll_start(&spool->poll, UV_READABLE, read_events);
	if (look->disk.f_blocks > 0)
		quota_note_disk(spool, (uint64_t)look->disk.f_bavail * look->disk.f_frsize,
		                (uint64_t)look->disk.f_blocks * look->disk.f_frsize);
	spool->is_looking = false;
	spool_wake(spool, 0);
	buffer_finish(&look->sightings);
	buffer_finish(&look->restings);
	free(look);
}

/* Without memory, the next look covers what this one leaves out. */
static void add_log(struct look *look, struct spool_log *log, uint64_t now_ms)
{
	const bool rests = now_ms >= log->look.rest_ms;
	bool is_complete = true;
	for (struct queue *queue = TAILQ_FIRST(&log->queues); queue != NULL; queue = TAILQ_NEXT(queue, in_log)) {
		const struct sighting sighting = {.queue = queue,
		                                  .opens = queue->opens,
		                                  .seals = queue->state == QUEUE_CLOSED,
		                                  .asks_lease = queue->is_adopted,
		                                  .is_unseen = queue->is_unseen,
		                                  .extent = queue->extent};
		if (queue->state == QUEUE_RETIRED || (queue->state == QUEUE_SEALED && !log->look.is_whole && !rests))
			continue;
		is_complete = is_complete && buffer_add(&look->sightings, &sighting, sizeof sighting) == 0;
		queue->uses += is_complete;
	}
	struct resting resting = {0};
	memcpy(resting.folder, log->folder, sizeof resting.folder);
	if (rests && is_complete)
		(void)buffer_add(&look->restings, &resting, sizeof resting);
	log->look.is_whole = false;
	log->look.next_ms = (now_ms / LOOK_MS + 1) * LOOK_MS; /* so that all logs share their looks */
}

void look_plan(struct spool *spool)
{
	const uint64_t now_ms = uv_now(spool->loop);
	struct look *look = NULL;
	if (spool->is_looking)
		return;
	for (struct spool_log *log = TAILQ_FIRST(&spool->logs); log != NULL; log = TAILQ_NEXT(log, in_spool)) {
		const bool is_due = log->look.next_ms <= now_ms || spool->phase == SPOOL_FLUSHING;
		if (look == NULL && is_due)
			look = calloc(1, sizeof *look);
		if (look != NULL && is_due)
			add_log(look, log, now_ms);
		spool_wake(spool, MAX(log->look.next_ms, now_ms + 1));
	}
	if (look == NULL)
		return;
	/* An event must not be read before the loop knows its watch. */
	if (look->restings.size > 0 && spool->inotify >= 0)
		uv_poll_stop(&spool->poll);
	look->job = (struct lane_job){.work = work, .done = done};
	look->spool = spool;
	spool->is_looking = true;
	lane_add(&spool->calls, &look->job);
}

void look_init(struct spool *spool)
{
	spool->inotify = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
	if (spool->inotify >= 0 && uv_poll_init(spool->loop, &spool->poll, spool->inotify) != 0) {
		close(spool->inotify);
		spool->inotify = -1;
	}
	spool->poll.data = spool;
}
