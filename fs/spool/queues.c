#include "fs/spool/private.h"

#include "base/hash/hash.h"

#include <sys/ioctl.h>

#define REUSE_SIZE_MAX (16U << 20) /* a larger queue is not opened again, since `ulimit -f` counts its freed bytes */

/* Linux 6.9's interface for passthrough, which older headers lack. */
struct backing_map {
	int32_t fd;
	uint32_t flags;
	uint64_t padding;
};
#define BACKING_OPEN _IOW(229, 1, struct backing_map)
#define BACKING_CLOSE _IOW(229, 2, uint32_t)

int32_t queues_open_backing(int device, int fd)
{
	const int backing = ioctl(device, BACKING_OPEN, &(struct backing_map){.fd = fd});
	return backing < 0 ? -errno : backing;
}

void queues_close_backing(int device, int32_t backing)
{
	if (backing > 0)
		ioctl(device, BACKING_CLOSE, &backing);
}

static uint64_t hash_of(const char *name)
{
	return hash_name(0, name, strlen(name));
}

struct queue *queues_add(struct spool_log *log, uint64_t number, uint64_t user, const char *name)
{
	struct queue *const queue = malloc(sizeof *queue);
	struct queue *const before = SORTED_ITEM(sorted_below(&log->queue_numbers, number, 0), struct queue,
	                                         in_numbers);
	if (queue == NULL)
		return NULL;
	*queue = (struct queue){.log = log, .uses = 1, .state = QUEUE_CLOSED, .user = user};
	queue->standing.row = (struct progress_row){.number = number, .user = user};
	directory_name_queue(&queue->file, log->folder, number, user, name);
	if (shares_update(queue) != 0) {
		free(queue);
		return NULL;
	}
	if (before != NULL)
		TAILQ_INSERT_AFTER(&log->queues, before, queue, in_log);
	else
		TAILQ_INSERT_HEAD(&log->queues, queue, in_log);
	sorted_put(&log->queue_numbers, &queue->in_numbers, number, 0);
	sorted_put(&log->queue_names, &queue->by_name, hash_of(name), number);
	sorted_put(&log->spool->queues, &queue->by_number, number, 0);
	log->spool->number = number > log->spool->number ? number : log->spool->number;
	return queue;
}

struct queue *queues_find(const struct spool *spool, uint64_t number)
{
	return SORTED_ITEM(sorted_find(&spool->queues, number), struct queue, by_number);
}

struct queue *queues_before(const struct spool_log *log, const char *name, uint64_t number)
{
	struct queue *const queue = SORTED_ITEM(sorted_below(&log->queue_names, hash_of(name), number), struct queue,
	                                        by_name);
	return queue != NULL && strcmp(queue->file.name, name) == 0 ? queue : NULL;
}

static bool may_reuse(const struct queue *queue, uint64_t user)
{
	return (queue->state == QUEUE_CLOSED || queue->state == QUEUE_SEALED) && queue->user == user &&
	       !queue->is_adopted && !queue->file.has_failed && queue->standing.damage == 0 && !queue->is_missing &&
	       queue->failure == 0 && queue->extent.size < REUSE_SIZE_MAX;
}

/* A program that opens its file for each line must not cost a queue for each. Only the newest queue of a name can be
 * taken up again, or its new lines would pass those of the others. */
struct queue *queues_choose(struct fs *fs, struct spool_log *log, const struct spool_name *name, uint64_t user)
{
	struct queue *const newest = queues_before(log, name->text, UINT64_MAX);
	for (struct sorted_node *node = sorted_find(&log->open_queues, name->number);
	     node != NULL && node->major == name->number; node = sorted_next(node)) {
		struct queue *const queue = SORTED_ITEM(node, struct queue, by_node);
		if (queue->state == QUEUE_OPEN && queue->holder == fs && queue->node == name->number &&
		    (uid_t)queue->user == (uid_t)user && !queue->is_shared)
			return queue;
	}
	if (newest != NULL && may_reuse(newest, user))
		return newest;
	return queues_add(log, spool_number(log->spool), user, name->text);
}

void queues_attach(struct queue *queue, struct spool_file *file)
{
	const uint64_t opener = file->handle.kept->opener;
	file->queue = queue;
	queue->uses++;
	queue->opens++;
	queue->handle_count++;
	queue->state = QUEUE_OPEN;
	queue->holder = file->handle.fs;
	queue->node = file->name->number;
	queue->is_shared = queue->is_shared || (uid_t)opener != (uid_t)queue->user;
	/* Root may do anything, so the lines of a queue that root shares with a user need that user's right. */
	if ((uid_t)opener != 0 && opener != queue->user) {
		queue->user = opener;
		queue->log->sender.is_dirty = true;
	}
	sorted_put(&queue->log->open_queues, &queue->by_node, queue->node, queue->file.number);
	shares_update(queue);
}

void queues_detach(struct spool_file *file, bool is_released)
{
	struct queue *const queue = file->queue;
	if (queue == NULL)
		return;
	file->queue = NULL;
	queue->is_adopted = queue->is_adopted || !is_released;
	if (--queue->handle_count == 0) {
		queue->holder = NULL;
		queue->state = QUEUE_CLOSED;
		queue->closed_ms = uv_now(file->log->spool->loop);
		sorted_remove(&queue->by_node);
		look_stir(queue);
	}
	queues_drop(queue);
}

void queues_drop(struct queue *queue)
{
	if (--queue->uses == 0)
		free(queue);
}

void queues_remove(struct queue *queue)
{
	shares_remove(queue);
	look_forget(queue);
	sorted_remove(&queue->by_number);
	sorted_remove(&queue->in_numbers);
	sorted_remove(&queue->by_name);
	sorted_remove(&queue->by_node);
	TAILQ_REMOVE(&queue->log->queues, queue, in_log);
	queue->log = NULL;
	queues_drop(queue);
}

uint64_t queues_unsent(const struct queue *queue)
{
	const struct progress_row *const row = &queue->standing.row;
	if (queue->state == QUEUE_RETIRED || queue->is_missing)
		return 0;
	return row->batch_size +
	       (queue->extent.size > row->next.position ? queue->extent.size - row->next.position : 0);
}

bool queues_has_lines(const struct queue *queue)
{
	return queue->state != QUEUE_RETIRED && !queue->is_missing &&
	       (queue->standing.row.batch_size > 0 || round_has_work(&queue->extent, &queue->standing));
}

bool queues_is_discarded(const struct queue *queue)
{
	return queue->state == QUEUE_RETIRED && queue->is_missing && queue->failure == 0;
}

uint64_t queues_next_ns(const struct queue *queue)
{
	return queue->standing.next_ns != 0 ? queue->standing.next_ns : queue->fresh_ns;
}
