/* SERVICE_FIND_LOCKS: the leader answers from its table. */
#include "cluster/locks/lock_table.h"

#include <sys/param.h>

static int compare(const void *one, const void *other)
{
	const struct lock_queue *a = *(const struct lock_queue *const *)one,
				*b = *(const struct lock_queue *const *)other;
	const int order = memcmp(a->key, b->key, MIN(a->key_size, b->key_size));
	return order != 0 ? order : (int)a->key_size - (int)b->key_size;
}

void lock_list_add(struct session_rows *rows, uint64_t *count, const struct lock_item *item, bool with_machine)
{
	struct lock_row row = {.kind = lock_item_holds(item) ? LOCK_HOLDER : LOCK_WAITER,
	                       .mode = item->mode,
	                       .id = item->member,
	                       .since_ns = item->since_ns,
	                       .key = {item->queue->key, item->queue->key_size},
	                       .holder = item->holder};
	if (with_machine)
		memcpy(row.machine, item->machine, sizeof row.machine);
	if ((*count)++ < SERVICE_LOCK_ROWS_MAX)
		lock_rows_add(rows, &row);
}

static void add_items(const struct lock_queue *queue, bool held, bool with_machines, struct session_rows *rows,
                      uint64_t *count)
{
	for (const struct lock_item *item = TAILQ_FIRST(&queue->items); item != NULL; item = TAILQ_NEXT(item, in_queue))
		if (lock_item_holds(item) == held)
			lock_list_add(rows, count, item, with_machines);
}

/* Adds the rows of a log's locks, sorted by key. *count includes those beyond the limit of rows. 0 or -ENOMEM. */
static int add_all(const struct lock_table *table, uint32_t log, bool with_machines, struct session_rows *rows,
                   uint64_t *count)
{
	struct buffer sorted = {0};
	const size_t size = sizeof(struct lock_queue *);
	int rc = buffer_reserve(&sorted, 0);
	for (const struct lock_item *item = TAILQ_FIRST(&table->all); rc == 0 && item != NULL;
	     item = TAILQ_NEXT(item, link))
		if (item->queue->log == log && item == TAILQ_FIRST(&item->queue->items))
			rc = buffer_add(&sorted, (const void *)&item->queue, size);
	if (rc == 0)
		qsort(sorted.data, sorted.size / size, size, compare);
	for (size_t i = 0; rc == 0 && i < sorted.size / size; i++) {
		const struct lock_queue *queue = ((struct lock_queue **)sorted.data)[i];
		add_items(queue, true, with_machines, rows, count);
		add_items(queue, false, with_machines, rows, count);
	}
	buffer_finish(&sorted);
	return rc;
}

void lock_list_answer(struct cluster *cluster, const struct request *request, uint32_t log, bool with_machines)
{
	struct message_result result = {.number = request->number};
	struct session_rows rows = {0};
	if (log != SERVICE_DEFAULT_LOG && catalog_offered(&cluster->logs.served, log) == NULL)
		result.status = served_absence(cluster, log);
	else
		result.status = add_all(&cluster->locks.table, log, with_machines, &rows, &result.value);
	session_reply(cluster, request->origin, &result, &rows);
	session_rows_finish(&rows);
}

bool lock_list_result(struct cluster *cluster, const struct message *message)
{
	struct service_command *command = message->result.status == 0 ? request_find(cluster, message->result.number)
	                                                              : NULL;
	struct session_head head;
	struct lock_row row;
	size_t count = 0, position = 0;
	if (command == NULL || (command->kind != SERVICE_FIND_LOCKS && command->kind != SERVICE_BREAK_LOCKS))
		return true;
	/* A result that waited for an entry could have its rows overwritten meanwhile (service_shared_rows). */
	if (message->result.entry != 0 || lock_rows_open(message->data, message->size, &head) != 0)
		return false;
	while (count < SERVICE_LOCK_ROWS_MAX && lock_rows_next(message->data, message->size, &position, &row)) {
		struct service_lock_row *to = &command->locks[count++];
		*to = (struct service_lock_row){.key_size = row.key.size,
		                                .mode = row.mode,
		                                .state = row.kind == LOCK_HOLDER ? SERVICE_LOCK_HELD
		                                                                 : SERVICE_LOCK_WAITING,
		                                .member = row.id,
		                                .since_ns = row.since_ns,
		                                .holder = row.holder};
		memcpy(to->key, row.key.data, row.key.size);
		memcpy(to->machine, row.machine, sizeof to->machine);
	}
	return count == MIN(message->result.value, SERVICE_LOCK_ROWS_MAX);
}
