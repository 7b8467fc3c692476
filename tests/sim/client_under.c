#include <errno.h>
#include <inttypes.h>

#include "tests/sim/look.h"
#include "tests/sim/sim.h"

/* Others come and go, too. */
static void open_others(struct client *client, uint64_t count_max)
{
	for (uint64_t others = world_between(&client->sim->world, 1, count_max); others > 0; others--)
		client_ask(client->node, NULL,
		           &(struct service_command){.kind = SERVICE_OPEN_SESSION, .session_key = 1});
}

static void open_session(struct client *client)
{
	struct world *world = &client->sim->world;
	if (client->opening)
		return;
	client->opening = true;
	client->asked_us = world->now_us;
	if (world_chance(world, 200))
		open_others(client, 20);
	client_ask(client->node, client,
	           &(struct service_command){.kind = SERVICE_OPEN_SESSION,
	                                     .session_key = world_between(world, 1, UINT64_MAX)});
}

void client_under_opened(struct client *client, const struct service_command *command, bool heard)
{
	if (client == NULL)
		return;
	client->opening = false;
	if (!heard)
		return;
	client->session = (struct service_session){.id = command->value, .key = command->session_key};
	client->opening_us = client->asked_us;
	client->next_sequence = 1;
}

/* A batch that it gave before, mostly one of which it does not know yet. */
static struct check_append *find_given(struct client *client)
{
	struct world *world = &client->sim->world;
	uint64_t count = client->given_count < CLIENT_GIVEN_MAX ? client->given_count : CLIENT_GIVEN_MAX;
	if (count == 0)
		return NULL;
	struct check_append *given = client->given[world_between(world, 0, count - 1)];
	return given->fate != CHECK_DONE || world_chance(world, 300) ? given : NULL;
}

/* Chains every third batch to the one before it. */
static void chain(const struct client *client, struct check_append *append)
{
	if (client->given_count % 3 != 1)
		return;
	const struct check_append *before = client->given[(client->given_count - 1) % CLIENT_GIVEN_MAX];
	if (before->session.id != append->session.id || before->log != append->log)
		return;
	append->chained = before;
	append->expected = append->expected == SERVICE_ANYWHERE ? SERVICE_AFTER_PREVIOUS : SERVICE_NEXT_TO_PREVIOUS;
}

static void give(struct client *client)
{
	struct world *world = &client->sim->world;
	const struct service_log log = client_sees(client->node, client->log);
	bool conditional = world_chance(world, 100);
	struct check_append *append = check_new_append(client->sim, client->node, client->log,
	                                               conditional ? log.next_offset : SERVICE_ANYWHERE);
	append->sure = false;
	append->session = client->session;
	append->opening_us = client->opening_us;
	append->sequence = client->next_sequence;
	if (world_chance(world, 50)) {
		/* Somebody else's, who has guessed a session: its numbers may be those of another one. */
		struct check_append *given = find_given(client);
		append->wrong = true;
		if (given != NULL) {
			append->session = given->session;
			append->sequence = given->sequence;
		}
		append->session.key ^= 2;
	} else {
		chain(client, append);
		client->next_sequence += append->count;
		client->given[client->given_count++ % CLIENT_GIVEN_MAX] = append;
	}
	client_give(client->node, client, append);
}

/* A member's table of sessions shows in answers only if it leads after an eviction. So this asks it directly: it must
 * not call a batch new that the member has applied, nor know one where it is not committed. */
static void check_remembered(const struct node *node, const struct check_append *append)
{
	struct sim *sim = node->sim;
	struct machine_result result;
	const uint64_t applied = look_applied(node->cluster);
	const enum machine_answer answer = look_dedup(node->cluster, &append->session, append->sequence, append->count,
	                                              &result);
	if (answer == MACHINE_NEW && append->placed &&
	    sim->check.logs[append->log].records[append->place].entry <= applied)
		world_break(&sim->world, "%s remembers the session of append %" PRIu64 ", but not that it is committed",
		            node->name, append->number);
	if (answer == MACHINE_KNOWN && result.entry <= applied && result.entry <= sim->check.last &&
	    result.offset < LOG_RUN_VOID && !check_is_at(append, result.offset))
		world_break(&sim->world, "%s remembers append %" PRIu64 " at %" PRIu64 ", where it is not committed",
		            node->name, append->number, result.offset);
}

static void check_members(const struct client *client)
{
	const struct sim *sim = client->sim;
	for (const struct node *node = sim->nodes; node < sim->nodes + sim->node_count; node++)
		for (uint64_t i = 0; node_up(node) && i < client->given_count && i < CLIENT_GIVEN_MAX; i++)
			check_remembered(node, client->given[i]);
}

void client_under_act(struct client *client)
{
	struct world *world = &client->sim->world;
	struct check_append *given = world_chance(world, 400) ? find_given(client) : NULL;
	check_members(client);
	if (client->session.id == 0 || world_chance(world, 30))
		open_session(client);
	else if (client->index == 0 && world_chance(world, 50))
		open_others(client, MACHINE_SESSIONS_MAX + 8); /* which evict the sessions in use */
	else if (given != NULL)
		client_give(client->node, client, check_again(client->sim, client->node, given));
	else
		give(client);
}

void client_under_answered(struct client *client, const struct check_append *append)
{
	if (append->session.id == 0 || append->session.id != client->session.id || append->fate == CHECK_PENDING)
		return;
	if (append->status == -EKEYEXPIRED || (append->status == -ETIMEDOUT && world_chance(&client->sim->world, 100)))
		client->session.id = 0;
}
