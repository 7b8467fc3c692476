#include "cmd/tool/early.h"

#include "cmd/tool/remote.h"
#include "cmd/tool/target.h"
#include "cmd/tool/topics.h"

#include <errno.h>

/* ---- Asking ---- */

static void on_command(struct service_command *command, void *arg)
{
	((struct early_answer *)arg)->has_come = true;
}

static void on_read(struct service_read *read, void *arg)
{
	struct early_answer *const answer = arg;
	answer->has_come = true;
	if (!answer->is_asked) /* the client is being closed */
		service_read_end(read->service, read);
}

static void on_partitions(void *arg, int status, const char *text)
{
	struct early *const early = arg;
	json_t *const answer = status == 0 ? json_loads(text, 0, NULL) : NULL;
	early->partitions = topics_number(answer, "partitions");
	early->partitions_answer.has_come = true;
	json_decref(answer);
}

static void ask_partitions(struct early *early, struct client *client, const char *log)
{
	char topic[SERVICE_LOG_NAME_SIZE];
	service_topic_of(log, topic);
	struct service_topic_request request = topics_request(SERVICE_TOPIC_COUNT, topic, NULL);
	request.limit = 1;
	early->partitions_answer.is_asked = client_topics(client, &request, on_partitions, early) == 0;
}

void early_begin(struct remote *remote, const struct target *target)
{
	const struct early_plan *const plan = &target->early;
	struct early *const early = &remote->early;
	struct client *const client = remote->clients[0];
	struct service *const service = client_service(client);
	uint32_t log = 0;
	if (plan->ask != NULL) /* before client_early, so that the reason of its refusal stays */
		plan->ask(client, plan->arg);
	if (!client_early(client, plan->session, &log))
		return;
	if (target->log != NULL)
		ask_partitions(early, client, target->log);
	early->commands[0] = (struct service_command){.kind = SERVICE_END, .log = log};
	early->commands[1] = (struct service_command){.kind = SERVICE_FIND_READERS, .log = log};
	const bool wanted[EARLY_COMMANDS] = {plan->end, plan->readers};
	for (size_t i = 0; i < EARLY_COMMANDS; i++) {
		struct early_answer *const answer = &early->command_answers[i];
		early->commands[i].cause = &answer->failure;
		answer->is_asked = wanted[i] && service_command(service, &early->commands[i], on_command, answer) == 0;
	}
	for (size_t i = 0; i < EARLY_READS; i++) {
		struct early_answer *const answer = &early->read_answers[i];
		if (plan->reads[i] == NULL)
			continue;
		early->reads[i] = *plan->reads[i];
		early->reads[i].log = log;
		early->reads[i].cause = &answer->failure;
		answer->is_asked = service_read(service, &early->reads[i], on_read, answer) == SERVICE_PENDING;
	}
}

/* ---- Answers ---- */

static bool await(struct remote *remote, const struct early_answer *answer)
{
	if (!answer->is_asked)
		return false;
	remote_wait(remote, &answer->has_come);
	client_recall(remote->clients[0], &answer->failure);
	return true;
}

bool early_command(struct remote *remote, struct service_command *command)
{
	const bool wants_more = command->kind == SERVICE_FIND_READERS && (command->marks != NULL || command->survey);
	for (size_t i = 0; i < EARLY_COMMANDS; i++) {
		const struct service_command *const asked = &remote->early.commands[i];
		struct early_answer *const answer = &remote->early.command_answers[i];
		if (asked->kind != command->kind || command->log != remote->log || wants_more || !await(remote, answer))
			continue;
		answer->is_asked = false;
		command->status = asked->status;
		command->value = asked->value;
		return asked->status != 0 || asked->log == remote->log;
	}
	return false;
}

const struct service_read *early_read(struct remote *remote, size_t index)
{
	const struct service_read *const read = &remote->early.reads[index];
	if (!await(remote, &remote->early.read_answers[index]))
		return NULL;
	const bool has_failed = read->status != 0 && read->status != -ENOENT;
	return has_failed || read->log == remote->log ? read : NULL;
}

bool early_partitions(struct remote *remote, uint64_t *count)
{
	const bool is_asked = await(remote, &remote->early.partitions_answer);
	*count = remote->early.partitions;
	return is_asked;
}

void early_finish(struct remote *remote)
{
	for (size_t i = 0; i < EARLY_READS; i++) {
		struct early_answer *const answer = &remote->early.read_answers[i];
		if (answer->is_asked && answer->has_come)
			service_read_end(client_service(remote->clients[0]), &remote->early.reads[i]);
		answer->is_asked = false;
	}
}
