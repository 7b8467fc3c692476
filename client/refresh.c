/* refresh: a client's rounds of service/refresh.h. It looks up each log that somebody waits for, which any right on the
 * log allows, or asks for the list of logs. The answers bring the table up to date. */
#include "client/private.h"

#include <errno.h>
#include <stdlib.h>

/* One query to the leader, for a log or for the list of logs. It may outlive the round that sent it. */
struct question {
	struct service_command command;
	struct client *client;
	uint64_t round;
	struct service_log log;
};

static uint64_t leader_of(const struct client *client)
{
	return view_lost(client) ? 0 : client->view.state.leader;
}

int refresh_prepare(struct service *service)
{
	struct client *client = client_of(service);
	/* Wait briefly without a leader: the server may just be restarting, or the leader handing over. */
	if (client_refusal(client) != 0 ||
	    (leader_of(client) == 0 && client_now(client) >= client->refresh.led_ms + CLIENT_REFRESH_MS))
		return -EHOSTUNREACH;
	client_soon(client);
	return SERVICE_PENDING;
}

/* Ends a query. A refusal counts as an answer, too: the log is gone, or this client has no right on it. */
static void finish(struct question *question, int status)
{
	struct client *client = question->client;
	if (question->round == client->service.rounds.number && status != -EHOSTUNREACH)
		client->refresh.questions--;
	free(question);
	client_soon(client);
}

static void log_told(struct service_command *command, void *arg)
{
	finish(arg, command->status);
}

static void page_told(void *arg, int status, const struct service_log *logs, size_t count, uint32_t next_page)
{
	struct question *question = arg;
	(void)logs, (void)count;
	if (status != 0 || next_page == 0)
		finish(question, status);
	else if (client_logs(question->client, next_page, page_told, question) != 0)
		finish(question, -EHOSTUNREACH);
}

/* Queries a log, or the list of logs. If sending fails, the query stays unanswered and the round times out. */
static void ask(struct client *client, uint32_t log)
{
	struct service_log known = {0};
	if (log != SERVICE_LOG_LIST && service_log(&client->service, log, &known) != 0)
		return;
	client->refresh.questions++;
	struct question *question = malloc(sizeof *question);
	if (question == NULL)
		return;
	*question = (struct question){.command = {.kind = SERVICE_FIND_LOG, .name = question->log.name},
	                              .client = client,
	                              .round = client->service.rounds.number,
	                              .log = known};
	const int rc = log == SERVICE_LOG_LIST
	                       ? client_logs(client, 0, page_told, question)
	                       : service_command(&client->service, &question->command, log_told, question);
	if (rc < 0)
		free(question);
}

static void begin(struct client *client)
{
	const struct service_rounds *rounds = &client->service.rounds;
	service_round_begin(&client->service);
	client->refresh.round_ms = client_now(client);
	client->refresh.questions = 0;
	/* With nobody waiting, ask for the list of logs, which needs no right, to see if the leader answers again. */
	if (rounds->asked == NULL)
		ask(client, SERVICE_LOG_LIST);
	for (const struct service_refresh *refresh = rounds->asked; refresh != NULL; refresh = refresh->next) {
		const struct service_refresh *first = rounds->asked;
		while (first->log != refresh->log)
			first = first->next;
		if (first == refresh)
			ask(client, refresh->log);
	}
	client_soon(client);
}

void refresh_turn(struct client *client)
{
	struct service *service = &client->service;
	struct client_refresh *own = &client->refresh;
	if (leader_of(client) != 0 && !service->rounds.behind)
		own->led_ms = client_now(client);
	if (service->rounds.running &&
	    (own->questions == 0 || client_now(client) >= own->round_ms + CLIENT_REFRESH_MS))
		service_round_end(service, own->questions == 0);
	if (client_refusal(client) != 0)
		service_round_end(service, false);
	else if (service_round_wanted(service, leader_of(client)))
		begin(client);
}
