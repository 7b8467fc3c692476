/* look: finds what was written to the queues, and seals the closed ones.
 *
 * A write by passthrough sends no request, and an inotify event for each would slow it down. So a queue is *awake*
 * while it changes, and a *sweep* of one or more looks covers all such queues every LOOK_MS. After that it *rests*,
 * until a single event from its file says that it has changed again. A sealed queue needs no event. */
#include "fs/spool/private.h"

#include "base/clock/clock.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/inotify.h>
#include <sys/param.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define LOOK_MS 40U
/* A writer can fill 100 MiB in that time. So sweeps are more frequent where the disk has less than that to spare, and
 * still more while the spool is nearly full and a look has found RUSH_SIZE. */
#define CLOSE_LOOK_MS 10U
#define RUSH_LOOK_MS 4U
#define NEAR_SIZE (100U << 20)
#define RUSH_SIZE (1U << 20)
#define EVENTS (IN_MODIFY | IN_CLOSE_WRITE | IN_ATTRIB | IN_ONESHOT)
#define SECOND_NS UINT64_C(1000000000)

/* One queue in a look. */
struct sighting {
	struct queue *queue; /* the thread uses only its `file` */
	uint64_t opens;
	bool seals;
	bool ends_line;
	bool asks_lease;
	bool is_unseen;
	bool creates_marks; /* not again in a stranded folder, which an operator may be removing */
	bool rests; /* if it has not changed. Its watch comes first, so that no write falls between the two */
	struct round_queue copy; /* the look changes its extent */
	uint64_t size;           /* as found */
	uint64_t mtime_ns;
	int watch;
	int status;
};

struct look {
	struct lane_job job;
	struct spool *spool;
	struct spool_quota quota; /* at its start */
	struct statvfs disk;      /* without blocks if it is not known */
	size_t count;
	struct sighting sightings[]; /* by their numbers */
};

/* ---- On the thread ---- */

static void sight(const struct spool *spool, struct sighting *sighting)
{
	const struct directory *const dir = &spool->dir;
	const struct directory_queue *const file = sighting->copy.file;
	char path[sizeof "/proc/self/fd/2147483647/" + DIRECTORY_PATH_SIZE];
	struct stat attr;
	if (sighting->rests) {
		(void)snprintf(path, sizeof path, "/proc/self/fd/%d/%s", dir->fd, file->path);
		sighting->watch = inotify_add_watch(spool->look.inotify, path, EVENTS);
	}
	sighting->seals = sighting->seals && !(sighting->asks_lease && directory_has_writer(dir, file));
	sighting->status = fstatat(dir->fd, file->path, &attr, 0) != 0 ? -errno : 0;
	if (sighting->status != 0)
		return;
	sighting->mtime_ns = (uint64_t)attr.st_mtim.tv_sec * SECOND_NS + (uint64_t)attr.st_mtim.tv_nsec;
	if (sighting->seals && sighting->is_unseen) /* a file that cannot be read now must be sealed all the same */
		(void)directory_cut_zeros(dir, file);
	if (sighting->seals || sighting->ends_line) {
		const bool is_ended = directory_end_line(dir, file) == 0 && fstatat(dir->fd, file->path, &attr, 0) == 0;
		sighting->seals = sighting->seals && is_ended;
		sighting->rests = sighting->rests && is_ended;
	}
	sighting->size = (uint64_t)attr.st_size;
	sighting->copy.extent.allocated = (uint64_t)attr.st_blocks * DEV_BSIZE;
}

/* Without its mark, as on a full disk, a line gets a later time. */
static void mark(const struct directory *dir, struct sighting *sighting, uint64_t now_ns)
{
	struct round_extent *const extent = &sighting->copy.extent;
	const struct directory_mark mark = {sighting->size, MAX(sighting->is_unseen ? sighting->mtime_ns : now_ns, 1)};
	extent->size = mark.end;
	extent->time_ns = mark.time_ns;
	if (directory_write_mark(dir, sighting->copy.file, extent->mark_count, &mark, sighting->creates_marks) == 0)
		extent->mark_count++;
	if (sighting->is_unseen)
		sighting->copy.standing.next_ns = round_next_ns(dir, &sighting->copy);
}

static void work(struct lane_job *job)
{
	struct look *const look = CONTAINER_OF(job, struct look, job);
	const struct spool *const spool = look->spool;
	/* The newest first: what a program wrote before it rotated is then seen no later than what it wrote after. */
	for (size_t i = look->count; i-- > 0;)
		sight(spool, &look->sightings[i]);
	if (fstatvfs(spool->dir.fd, &look->disk) != 0)
		look->disk.f_blocks = 0;
	const uint64_t now_ns = clock_ns(CLOCK_REALTIME);
	for (struct sighting *one = look->sightings; one < look->sightings + look->count; one++)
		if (one->status == 0 && (one->size > one->copy.extent.size || one->is_unseen))
			mark(&spool->dir, one, now_ns);
}

/* ---- Waking and resting ---- */

static void wake(struct queue *queue)
{
	struct spool *const spool = queue->log->spool;
	if (queue->look.is_awake)
		return;
	queue->look.is_awake = true;
	TAILQ_INSERT_TAIL(&spool->look.awake, queue, look.in_awake);
	spool->look.awake_count++;
	spool_wake(spool, 0);
}

static void rest(struct queue *queue)
{
	struct spool_look *const all = &queue->log->spool->look;
	if (!queue->look.is_awake)
		return;
	queue->look.is_awake = false;
	TAILQ_REMOVE(&all->awake, queue, look.in_awake);
	all->awake_count--;
	all->left_count = MIN(all->left_count, all->awake_count);
}

void look_stir(struct queue *queue)
{
	queue->look.rest_ms = uv_now(queue->log->spool->loop) + SPOOL_REST_MS;
	wake(queue);
}

void look_forget(struct queue *queue)
{
	rest(queue);
	sorted_remove(&queue->look.by_watch);
}

/* Returns whether there were any. */
static bool read_events(struct spool *spool)
{
	alignas(struct inotify_event) char bytes[4 * SPOOL_STEP_MAX * sizeof(struct inotify_event)];
	const ssize_t size = spool->look.inotify >= 0 ? read(spool->look.inotify, bytes, sizeof bytes) : 0;
	for (ssize_t at = 0; at < size;) {
		const struct inotify_event *const event = (const void *)(bytes + at);
		const struct sorted *const watches = &spool->look.watches;
		at += (ssize_t)(sizeof *event + event->len);
		for (struct sorted_node *node;
		     (node = event->mask & IN_Q_OVERFLOW ? watches->root : sorted_find(watches, (uint64_t)event->wd)) !=
		     NULL;) {
			sorted_remove(node);
			look_stir(SORTED_ITEM(node, struct queue, look.by_watch));
		}
	}
	return size > 0;
}

static void has_events(uv_poll_t *poll, int, int)
{
	read_events(poll->data);
}

/* ---- The end of a look ---- */

/* An operator has removed the queue from the directory, and probably others too. */
static void give_up(struct queue *queue)
{
	if (!queue->is_missing && queue->failure == 0 && (queues_has_lines(queue) || queue->state == QUEUE_OPEN))
		report_failure(queue->log->spool, queue->file.path, "somebody has removed its lines", -ENOENT);
	if (!queue->is_missing)
		queue->log->spool->look.patrol_ms = 0;
	queue->is_missing = true;
	if (queue->state != QUEUE_OPEN)
		queue->state = QUEUE_RETIRED;
	shares_update(queue);
}

static void take_extent(const struct sighting *sighting)
{
	struct queue *const queue = sighting->queue;
	const struct round_extent *const extent = &sighting->copy.extent;
	const bool seals = sighting->seals && queue->opens == sighting->opens && queue->state == QUEUE_CLOSED;
	const bool is_news = seals || queue->is_unseen || sighting->ends_line ||
	                     memcmp(extent, &queue->extent, sizeof *extent) != 0;
	if (extent->size > queue->extent.size) {
		struct spool_name *const name = names_from(queue->log, queue->node);
		if (name != NULL && name->number == queue->node)
			names_touch(name, extent->time_ns);
		if (!round_has_work(&queue->extent, &queue->standing))
			queue->fresh_ns = queue->is_unseen ? sighting->copy.standing.next_ns : extent->time_ns;
		look_stir(queue);
	}
	if (extent->size - queue->extent.size >= RUSH_SIZE && !queue->is_unseen)
		queue->log->spool->quota.rush_ms = uv_now(queue->log->spool->loop) + SPOOL_REST_MS;
	queue->state = seals ? QUEUE_SEALED : queue->state;
	queue->extent = *extent;
	queue->is_unseen = false;
	queue->look.ends_line = queue->look.ends_line && !sighting->ends_line;
	if (is_news)
		shares_update(queue);
}

/* Without a watch, as beyond the kernel's limit, a queue that may have writers stays awake. */
static void take_sighting(const struct sighting *sighting)
{
	struct queue *const queue = sighting->queue;
	queue->look.is_sighted = false;
	if (queue->log == NULL || (sighting->status != 0 && queue->opens != sighting->opens))
		return;
	struct spool *const spool = queue->log->spool;
	if (sighting->watch > 0)
		sorted_put(&spool->look.watches, &queue->look.by_watch, (uint64_t)sighting->watch, 0);
	if (sighting->status == -ENOENT && queue->state != QUEUE_RETIRED)
		give_up(queue);
	if (sighting->status == 0)
		take_extent(sighting);
	const bool is_quiet = sighting->rests && sighting->status == 0 && sighting->watch > 0 &&
	                      uv_now(spool->loop) >= queue->look.rest_ms;
	if (!is_quiet && !queue->is_missing && queue->state != QUEUE_SEALED && queue->state != QUEUE_RETIRED)
		return;
	rest(queue);
	if (saving_frees(queue)) {
		queue->log->sender.is_dirty = true;
		spool_visit(queue->log, 0);
	}
}

static void done(struct lane_job *job)
{
	struct look *const look = CONTAINER_OF(job, struct look, job);
	struct spool *const spool = look->spool;
	for (size_t i = 0; i < look->count; i++) {
		take_sighting(&look->sightings[i]);
		queues_drop(look->sightings[i].queue);
	}
	if (spool->look.inotify >= 0)
		uv_poll_start(&spool->look.poll, UV_READABLE, has_events);
	if (look->disk.f_blocks > 0)
		quota_note_disk(spool, &look->disk, &look->quota);
	spool->look.is_running = false;
	spool_wake(spool, 0);
	free(look);
}

/* ---- Its start ---- */

static bool may_grow(const struct queue *queue)
{
	return queue->state == QUEUE_OPEN || queue->state == QUEUE_CLOSED;
}

static void add_queue(struct look *look, struct queue *queue)
{
	if (queue->look.is_sighted)
		return;
	queue->look.is_sighted = true;
	queue->uses++;
	look->sightings[look->count++] = (struct sighting){
		.queue = queue,
		.opens = queue->opens,
		.seals = queue->state == QUEUE_CLOSED,
		.ends_line = queue->look.ends_line,
		.asks_lease = queue->is_adopted,
		.is_unseen = queue->is_unseen,
		.creates_marks = !queue->log->about.is_gone || queue->extent.mark_count == 0,
		.rests = may_grow(queue) && uv_now(look->spool->loop) >= queue->look.rest_ms,
		.copy = {.file = &queue->file, .extent = queue->extent, .standing = queue->standing}};
}

static int compare(const void *one, const void *other)
{
	const uint64_t numbers[] = {((const struct sighting *)one)->copy.file->number,
	                            ((const struct sighting *)other)->copy.file->number};
	return (numbers[0] > numbers[1]) - (numbers[0] < numbers[1]);
}

/* Takes the next queues of the sweep, each with the one that its program may have written to before it rotated. */
static void start(struct spool *spool)
{
	struct spool_look *const all = &spool->look;
	const size_t count = MIN(all->left_count, SPOOL_STEP_MAX);
	struct look *const look = malloc(sizeof *look + 2 * count * sizeof *look->sightings);
	if (look == NULL) {
		spool_wake(spool, uv_now(spool->loop) + LOOK_MS);
		return;
	}
	*look = (struct look){.job = {.work = work, .done = done}, .spool = spool, .quota = spool->quota};
	all->left_count -= count;
	for (size_t i = 0; i < count; i++) {
		struct queue *const queue = TAILQ_FIRST(&all->awake);
		struct queue *const before = queues_before(queue->log, queue->file.name, queue->file.number);
		TAILQ_REMOVE(&all->awake, queue, look.in_awake);
		TAILQ_INSERT_TAIL(&all->awake, queue, look.in_awake);
		add_queue(look, queue);
		if (before != NULL && may_grow(before) && may_grow(queue))
			add_queue(look, before);
	}
	qsort(look->sightings, look->count, sizeof *look->sightings, compare);
	/* An event must not be read before the loop knows its watch. */
	for (size_t i = 0; i < look->count && all->inotify >= 0; i++)
		if (look->sightings[i].rests)
			uv_poll_stop(&all->poll);
	all->is_running = true;
	lane_add(&spool->calls, &look->job);
}

/* While lines are unsent, a few queues each second get a look: it finds those that were removed, and measures the
 * disk. */
static void patrol(struct spool *spool)
{
	struct spool_look *const all = &spool->look;
	const uint64_t now_ms = uv_now(spool->loop);
	if (spool->tally.unsent_size == 0)
		return;
	if (now_ms >= all->patrol_ms) {
		struct sorted_node *node = sorted_from(&spool->queues, all->patrol_number, 0);
		for (size_t i = 0; i < SPOOL_STEP_MAX && node != NULL; i++, node = sorted_next(node))
			if (SORTED_ITEM(node, struct queue, by_number)->tally.unsent_size > 0)
				wake(SORTED_ITEM(node, struct queue, by_number));
		all->patrol_number = node != NULL ? node->major : 0;
		all->patrol_ms = now_ms + SPOOL_REST_MS;
	}
	spool_wake(spool, all->patrol_ms);
}

static uint64_t interval_ms(const struct spool *spool)
{
	const struct spool_quota *const quota = &spool->quota;
	const uint64_t near_size = spool->tally.taken.size + NEAR_SIZE;
	if (uv_now(spool->loop) < quota->rush_ms && near_size > quota_limit(spool))
		return RUSH_LOOK_MS;
	return near_size - MIN(near_size, quota->margin) > quota->room ? CLOSE_LOOK_MS : LOOK_MS;
}

void look_plan(struct spool *spool)
{
	struct spool_look *const all = &spool->look;
	const uint64_t now_ms = uv_now(spool->loop);
	if (all->is_running || spool->phase == SPOOL_STOPPING)
		return;
	if (all->left_count == 0 && spool->phase == SPOOL_RUNNING) {
		patrol(spool);
		const uint64_t due_ms = all->awake_count > 0 ? all->sweep_ms + interval_ms(spool) : TIMER_NEVER;
		if (now_ms < due_ms) {
			spool_wake(spool, due_ms);
			return;
		}
		read_events(spool);
		all->sweep_ms = now_ms;
		all->left_count = all->awake_count;
	} else if (all->is_flushing) {
		while (read_events(spool))
			continue;
		all->is_flushing = false;
		all->left_count = all->awake_count;
	}
	if (all->left_count > 0)
		start(spool);
}

bool look_is_done(const struct spool *spool)
{
	return !spool->look.is_running && !spool->look.is_flushing && spool->look.left_count == 0;
}

void look_init(struct spool *spool)
{
	struct spool_look *const all = &spool->look;
	TAILQ_INIT(&all->awake);
	all->inotify = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
	if (all->inotify >= 0 && uv_poll_init(spool->loop, &all->poll, all->inotify) != 0) {
		close(all->inotify);
		all->inotify = -1;
	}
	all->poll.data = spool;
}
