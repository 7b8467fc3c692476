/* SERVICE_FIND_HOLDERS: the leader answers from its memory, in notes. */
#include "cluster/queue/ticket.h"

#include <errno.h>

static struct service_command *command_of(const struct cluster *cluster, uint64_t number)
{
	struct service_command *command = cluster->requests.commands;
	while (command != NULL && (command->number != number || command->kind != SERVICE_FIND_HOLDERS))
		command = command->next;
	return command;
}

static void add(struct notes *notes, struct message_result *result, const struct service_holder *holder)
{
	if (result->value == SERVICE_HOLDERS_MAX)
		return;
	result->value++;
	notes_add(notes, &(struct note){.kind = NOTE_HOLDER,
	                                .attempt = holder->attempt,
	                                .token = holder->member,
	                                .offset = holder->offset,
	                                .since_ns = holder->since_ns,
	                                .worker = holder->worker});
}

void holders_answer(struct cluster *cluster, uint64_t origin, uint64_t number, uint32_t reader)
{
	struct message message = {.result = {.number = number}};
	struct notes notes = {0};
	struct service_holder whole;
	struct queue *queue = queue_leads(cluster) ? queue_find(cluster, reader, NULL) : NULL;
	if (readers_row(&cluster->logs.served.readers, reader) == NULL)
		message.result.status = -EIDRM;
	else if (lease_holder(cluster, reader, &whole))
		add(&notes, &message.result, &whole);
	if (queue != NULL)
		queue_refresh(queue);
	for (uint32_t i = 0; queue != NULL && i < queue->count; i++) {
		const struct ticket *ticket = queue->window[i];
		const struct note *note = &ticket->note;
		if (ticket->stage == TICKET_OUT)
			add(&notes, &message.result,
			    &(struct service_holder){false, note->offset, note->attempt, ticket->member, note->since_ns,
			                             note->worker});
	}
	message.size = notes_close(&notes, &(struct notes_head){0});
	message.data = notes.data;
	if (message.size == 0)
		message.result.status = -ENOMEM;
	if (origin != 0)
		request_send_result(cluster, origin, &message.result, message.data, message.size);
	else if (holders_result(cluster, &message))
		request_result(cluster, &message.result);
	notes_finish(&notes);
}

bool holders_result(struct cluster *cluster, const struct message *message)
{
	struct service_command *command = message->result.status == 0 ? command_of(cluster, message->result.number)
	                                                              : NULL;
	struct notes_head head;
	struct note note;
	size_t count = 0;
	if (command == NULL)
		return true;
	if (notes_open(message->data, message->size, &head) != 0)
		return false;
	for (size_t position = 0;
	     count < SERVICE_HOLDERS_MAX && notes_next(message->data, message->size, &position, &note);)
		command->holders[count++] = (struct service_holder){note.attempt == 0, note.offset,   note.attempt,
		                                                    note.token,        note.since_ns, note.worker};
	return count == message->result.value;
}

void holders_finish(const struct cluster *cluster, struct service_command *command)
{
	/* A leader that does not know the question has no takes, and this member knows of a hold. */
	if (command->status != -EINVAL)
		return;
	command->status = 0;
	command->value = lease_holder(cluster, command->reader, command->holders);
}
