/* SERVICE_FIND_HOLDERS: the leader answers from its memory. The rows are updates (updates.h), as in waiting.c. */
#include "cluster/queue/ticket.h"

#include <errno.h>

static void add(struct session_rows *updates, struct message_result *result, const struct service_holder *holder)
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

static void add_holders(struct cluster *cluster, uint32_t reader, const struct queue *queue,
                        struct session_rows *updates, struct message_result *result)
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

void holders_answer(struct cluster *cluster, uint64_t origin, uint64_t number, const struct control *control)
{
	struct message_result result = {.number = number};
	struct session_rows updates = {0};
	struct queue *queue = queue_leads(cluster) ? queue_find(cluster, control->reader, NULL) : NULL;
	if (queue != NULL)
		queue_refresh(queue);
	if (readers_row(&cluster->logs.served.readers, control->reader) == NULL)
		result.status = -EIDRM;
	else
		add_holders(cluster, control->reader, queue, &updates, &result);
	session_reply(cluster, origin, &result, &updates);
	session_rows_finish(&updates);
}

static void copy_row(struct service_command *command, size_t i, const struct update *update)
{
	if (command->kind == SERVICE_FIND_HOLDERS) {
		command->holders[i] = (struct service_holder){update->attempt == 0, update->offset,   update->attempt,
		                                              update->token,        update->since_ns, update->worker};
		return;
	}
	command->failing[i] = (struct service_failing){
		.offset = update->offset,
		.attempts = update->attempt,
		.next_ns = update->since_ns,
		.cause = update->id < SERVICE_CAUSES ? (enum service_cause)update->id : SERVICE_CAUSE_FAILURE,
		.since_ns = update->token,
		.pause_ns = update->grant};
	service_failure_copy(command->failing[i].reason, update->reason, update->reason_size);
}

bool holders_result(struct cluster *cluster, const struct message *message)
{
	struct service_command *command = message->result.status == 0 ? request_find(cluster, message->result.number)
	                                                              : NULL;
	struct session_head head;
	struct update update;
	size_t count = 0;
	if (command == NULL || (command->kind != SERVICE_FIND_HOLDERS && !service_lists_jobs(command->kind)))
		return true;
	/* A result with an entry would wait for it, and other commands could overwrite its shared rows meanwhile. */
	if (message->result.entry != 0 || updates_open(message->data, message->size, &head) != 0)
		return false;
	const size_t room = command->kind == SERVICE_FIND_HOLDERS ? SERVICE_HOLDERS_MAX : SERVICE_FAILING_MAX;
	for (size_t position = 0; count < room && updates_next(message->data, message->size, &position, &update);)
		copy_row(command, count++, &update);
	return count == message->result.value;
}
