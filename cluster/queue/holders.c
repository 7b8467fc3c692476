/* SERVICE_FIND_HOLDERS and SERVICE_FIND_FAILING: the leader answers from its memory, in updates. */
#include "cluster/queue/ticket.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

#define MS_NS 1000000u

static void add(struct updates *updates, struct message_result *result, const struct service_holder *holder)
{
	if (result->value == SERVICE_HOLDERS_MAX)
		return;
	result->value++;
	updates_add(updates, &(struct update){.kind = UPDATE_HOLDER,
	                                      .attempt = holder->attempt,
	                                      .token = holder->member,
	                                      .offset = holder->offset,
	                                      .since_ns = holder->since_ns,
	                                      .worker = holder->worker});
}

static void add_holders(struct cluster *cluster, uint32_t reader, const struct queue *queue, struct updates *updates,
                        struct message_result *result)
{
	struct service_holder whole;
	if (lease_holder(cluster, reader, &whole))
		add(updates, result, &whole);
	for (uint32_t i = 0; queue != NULL && i < queue->count; i++) {
		const struct ticket *ticket = queue->window[i];
		if (STATE_IN(ticket->state, TICKETS_OUT))
			add(updates, result,
			    &(struct service_holder){false, ticket->offset, ticket->attempt, ticket->member,
			                             ticket->since_ns, ticket->worker});
	}
}

/* The time of day from which a failed record may come again; 0 if a worker has it. */
static uint64_t next_ns(struct cluster *cluster, const struct readers_row *row, const struct service_mark *mark,
                        const struct ticket *ticket)
{
	if (ticket != NULL && ticket->state != TICKET_RESTING)
		return 0;
	const uint64_t now_ms = cluster_now(cluster), now_ns = cluster->host->time_ns(cluster->host);
	const uint64_t due_ms = ticket != NULL ? ticket->due_ms : retry_restored_due_ms(cluster, row, mark);
	return now_ns + MIN(MAX(due_ms, now_ms) - now_ms, (UINT64_MAX - now_ns) / MS_NS) * MS_NS;
}

/* The rows come from the machine's marks, as the tickets do. */
static void add_failing(struct cluster *cluster, uint32_t reader, const struct queue *queue, struct updates *updates,
                        struct message_result *result)
{
	const struct readers_row *row = readers_row(&cluster->machine.logs.readers, reader);
	for (uint32_t i = 0; row != NULL && i < row->failed_count; i++) {
		const struct marks_failure *failed = &row->failed[i];
		const struct service_mark *mark = &(struct service_mark){failed->offset, 1, failed->failures,
		                                                         failed->pause_ns};
		if (mark->failures == 0)
			continue;
		const struct ticket *ticket = queue != NULL ? queue_ticket(queue, mark->offset) : NULL;
		const char *reason = ticket != NULL && ticket->reason != NULL ? ticket->reason : "";
		result->value++;
		updates_add(updates, &(struct update){.kind = UPDATE_FAILING,
		                                      .attempt = mark->failures,
		                                      .offset = mark->offset,
		                                      .since_ns = next_ns(cluster, row, mark, ticket),
		                                      .reason = reason,
		                                      .reason_size = strlen(reason)});
	}
}

void holders_answer(struct cluster *cluster, uint64_t origin, uint64_t number, const struct control *control)
{
	struct message message = {.result = {.number = number}};
	struct updates updates = {0};
	struct queue *queue = queue_leads(cluster) ? queue_find(cluster, control->reader, NULL) : NULL;
	if (queue != NULL)
		queue_refresh(queue);
	if (readers_row(&cluster->logs.served.readers, control->reader) == NULL)
		message.result.status = -EIDRM;
	else if (control->type == CONTROL_HOLDERS)
		add_holders(cluster, control->reader, queue, &updates, &message.result);
	else
		add_failing(cluster, control->reader, queue, &updates, &message.result);
	message.size = updates_close(&updates, &(struct updates_head){0});
	message.data = updates.bytes.data;
	if (message.size == 0)
		message.result.status = -ENOMEM;
	if (origin != 0)
		request_send_result(cluster, origin, &message.result, message.data, message.size);
	else if (holders_result(cluster, &message))
		request_result(cluster, &message.result);
	updates_finish(&updates);
}

static void copy_row(struct service_command *command, size_t i, const struct update *update)
{
	if (command->kind == SERVICE_FIND_HOLDERS) {
		command->holders[i] = (struct service_holder){update->attempt == 0, update->offset,   update->attempt,
		                                              update->token,        update->since_ns, update->worker};
		return;
	}
	command->failing[i] = (struct service_failing){update->offset, update->attempt, update->since_ns};
	service_failure_copy(command->failing[i].reason, update->reason, update->reason_size);
}

bool holders_result(struct cluster *cluster, const struct message *message)
{
	struct service_command *command = message->result.status == 0 ? request_find(cluster, message->result.number)
	                                                              : NULL;
	struct updates_head head;
	struct update update;
	size_t count = 0;
	if (command == NULL || (command->kind != SERVICE_FIND_HOLDERS && command->kind != SERVICE_FIND_FAILING))
		return true;
	/* A result with an entry could wait for it, while others overwrite its rows (service_shared_rows). */
	if (message->result.entry != 0 || updates_open(message->data, message->size, &head) != 0)
		return false;
	const size_t room = command->kind == SERVICE_FIND_HOLDERS ? SERVICE_HOLDERS_MAX : SERVICE_FAILING_MAX;
	for (size_t position = 0; count < room && updates_next(message->data, message->size, &position, &update);)
		copy_row(command, count++, &update);
	return count == message->result.value;
}
