#include "tests/sim/client.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "cluster/append/appends.h"
#include "tests/sim/sim.h"

/* A read or a command on its way. */
struct request {
	union {
		struct service_read read;
		struct service_command command;
		struct service_refresh refresh;
	};
	uint32_t log; /* of a refresh */
	char key[16]; /* of a setting, and its value */
	unsigned char *value;
	struct sim *sim;
	struct client *client; /* NULL: of none */
	struct node *node;
	uint64_t life;
	uint64_t floor;
	size_t call; /* of a command: its number in refusals.c */
	uint64_t since; /* the last entry that was applied anywhere */
};

static void done(struct client *client)
{
	if (client != NULL)
		client->out--;
}

/* Whether anybody hears the answer. */
static bool heard(const struct node *node, uint64_t life)
{
	return !node_mute(node) && node->life == life;
}

struct service_log client_sees(const struct node *node, uint32_t id)
{
	struct service_log log;
	return service_log(node->service, id, &log) == 0 ? log : (struct service_log){0};
}

/* ---- Appends ---- */

static void on_append(struct service_append *append, void *arg)
{
	struct client *client = arg;
	done(client);
	check_answer((struct check_append *)append, append->status);
	if (client != NULL)
		client_under_answered(client, (struct check_append *)append);
}

/* The caller finishes the builder. */
static void build(const struct check_append *append, struct service_builder *builder)
{
	unsigned char code[CHECK_ATTRIBUTES_SIZE_MAX];
	struct service_attributes attributes;
	for (uint32_t i = 0; i < append->count; i++) {
		unsigned char *data = world_allocate(NULL, append->sizes[i]);
		check_fill(append, i, data);
		if (service_attributes_decode(&attributes, check_attributes(append, i, code)) != 0 ||
		    service_builder_add(builder, data, append->sizes[i] - attributes.newline, &attributes) != 0)
			abort();
		free(data);
	}
}

bool client_give(struct node *node, struct client *client, struct check_append *append)
{
	struct sim *sim = node->sim;
	struct service_builder builder = {0};
	const bool dressed = client != NULL || append->id.used;
	struct service_id id;
	uint64_t text;
	/* Only once the life has run for a while at the lower levels. */
	if (append == append->of) {
		keys_dress(append);
		append->attributed = append->key_count > 0 ||
		                     (dressed && features_on(sim, FEATURE_ATTRIBUTES) &&
		                      append->number > sim->options.seed % 50 && append->number % 3 != 0);
		if (dressed)
			times_dress(append);
	}
	build(append->of, &builder);
	/* Raising the level needs every member. */
	if ((append->of->attributed && level_lacks(node->cluster, LEVEL_OF_ATTRIBUTES)) ||
	    (append->of->due_time.ns != 0 && level_lacks(node->cluster, SERVICE_AGENDA_LEVEL)))
		append->sure = false;
	if (client != NULL)
		client->out++;
	world_trace(&sim->world, "append %" PRIu64 " to %s, log %u", append->number, node->name, append->log);
	append->patient = client != NULL && client->index % 3 == 1 && append->session.id == 0;
	const struct service_target target = {.log = append->log,
	                                      .patience = append->patient ? &node->patience : NULL,
	                                      .expected = append->expected,
	                                      .session = append->session.id == 0 ? NULL : &append->session,
	                                      .sequence = append->sequence,
	                                      .id = ids_of(append, &id, &text),
	                                      .producer = append->producer.id == 0 ? NULL : &append->producer};
	append->sure = append->sure && client_sees(node, append->log).id == append->log;
	int rc = service_append_to(node->service, &append->append, &target, &builder.batch, on_append, client);
	service_builder_finish(&builder);
	if (rc == 0)
		return true;
	done(client);
	check_answer(append, rc);
	return false;
}

static struct check_append *send_append(struct node *node, struct client *client, uint64_t expected)
{
	const uint32_t log = client == NULL ? schedule_log(node) : client->log;
	struct check_append *append = check_new_append(node->sim, node, log, expected);
	return client_give(node, client, append) ? append : NULL;
}

struct check_append *client_append(struct node *node, uint64_t expected)
{
	struct check_append *append = send_append(node, NULL, expected);
	node_after(node);
	return append;
}

/* One that must get a certain offset: mostly the next one, as some member knows it. */
static void append_at(struct client *client)
{
	struct sim *sim = client->sim;
	const struct node *other = sim_any_up(sim);
	uint64_t expected = client_sees(other == NULL ? client->node : other, client->log).next_offset;
	if (world_chance(&sim->world, 200))
		expected = world_between(&sim->world, expected < 3 ? 0 : expected - 3, expected + 3);
	send_append(client->node, client, expected);
}

/* Among many logs often several at once, which share a batch. */
static void append_anywhere(struct client *client)
{
	send_append(client->node, client, SERVICE_ANYWHERE);
	while (client->sim->many && world_chance(&client->sim->world, 400)) {
		client->log = schedule_log(client->node);
		send_append(client->node, client, SERVICE_ANYWHERE);
	}
}

/* ---- Reads ---- */

static void end_read(struct request *request, int status, bool answered)
{
	struct client *client = request->client;
	struct service_read *read = &request->read;
	bool hear = heard(request->node, request->life);
	if (hear)
		check_read(request->node, read, status, request->floor);
	if (hear && status == 0 && read->kind == SERVICE_STREAM)
		client->positions[read->log] = read->position + read->data_size;
	if (hear && status == -ESTALE && read->kind == SERVICE_STREAM)
		client->positions[read->log] = client_sees(request->node, read->log).stream_begin;
	if (answered)
		service_read_end(request->node->service, read);
	done(client);
	free(request);
}

static void on_read(struct service_read *read, void *arg)
{
	end_read(arg, read->status, true);
}

static void begin_read(struct node *node, struct client *client, const struct service_read *read)
{
	const struct service_log log = client_sees(node, read->log);
	struct request *request = world_allocate(NULL, sizeof *request);
	*request = (struct request){.sim = node->sim, .client = client, .node = node, .life = node->life};
	request->read = *read;
	request->floor = read->kind == SERVICE_STREAM ? log.stream_end : log.next_offset;
	if (client != NULL)
		client->out++;
	int rc = service_read(node->service, &request->read, on_read, request);
	if (rc != SERVICE_PENDING)
		end_read(request, rc == SERVICE_DONE ? request->read.status : rc, rc == SERVICE_DONE);
}

void client_read(struct node *node, const struct service_read *read)
{
	if (read->kept)
		keys_read(node, (struct keys_read){.read = *read});
	else
		begin_read(node, NULL, read);
	node_after(node);
}

static void send_read(struct client *client, enum service_read_kind kind)
{
	struct world *world = &client->sim->world;
	const struct service_log log = client_sees(client->node, client->log);
	struct service_read read = {.kind = kind, .log = client->log, .position = client->positions[client->log]};
	const bool alive = client->sim->many && world_chance(world, 700) && log.first_offset <= log.next_offset;
	if (client->sim->many && world_chance(world, 300))
		read.kind = kind == SERVICE_STREAM ? SERVICE_BLOCK : SERVICE_RANGE;
	if (service_read_gives_bytes(read.kind) || read.kind == SERVICE_RANGE)
		read.size = (uint32_t)world_between(world, 1, 20000);
	if (read.kind != SERVICE_STREAM)
		read.offset = world_between(world, alive ? log.first_offset : 0, log.next_offset + 1);
	begin_read(client->node, client, &read);
}

/* ---- Refreshes ---- */

/* The end of what any member has acknowledged or shown of a log. */
static uint64_t shown_end(const struct sim *sim, uint32_t id)
{
	const struct check_log *log = &sim->check.logs[id];
	return MAX(log->acknowledged, check_end_at(log, sim->check.applied));
}

/* Unless the member owns up to being behind, it shows all that any member has shown before the call. */
static void on_refreshed(void *arg)
{
	struct request *request = arg;
	struct node *node = request->node;
	struct service_log log;
	if (heard(node, request->life) && request->refresh.freshness == SERVICE_CONFIRMED &&
	    service_log(node->service, request->log, &log) == 0) {
		check_member(node);
		check_end_answer(node, request->log, log.next_offset, request->floor);
	}
	done(request->client);
	free(request);
}

static void send_refresh(struct client *client)
{
	struct node *node = client->node;
	struct request *request = world_allocate(NULL, sizeof *request);
	*request = (struct request){.sim = node->sim,
	                            .client = client,
	                            .node = node,
	                            .life = node->life,
	                            .log = client->log,
	                            .floor = shown_end(node->sim, client->log)};
	client->out++;
	if (service_refresh(node->service, &request->refresh, client->log, on_refreshed, request) == SERVICE_DONE)
		on_refreshed(request);
}

/* ---- Commands ---- */

static void answer_command(struct request *request, int status)
{
	struct sim *sim = request->sim;
	const struct service_command *command = &request->command;
	struct check_log *log = &sim->check.logs[command->log];
	bool hear = heard(request->node, request->life);
	world_trace(&sim->world, "%s answers command %d with %d", request->node->name, (int)command->kind, status);
	if (hear && status == 0 && command->kind == SERVICE_END) {
		check_member(request->node);
		check_end_answer(request->node, command->log, command->value, request->floor);
	}
	if (hear && status == 0 && command->kind == SERVICE_TRIM && command->offset > log->trimmed)
		log->trimmed = command->offset;
	if (hear)
		refusals_answer(sim, request->call, status);
	if (hear && status == 0 && command->kind == SERVICE_SET) {
		check_member(request->node);
		check_set(request->node, command->value);
	}
	if (hear && sim->many)
		check_logs_answer(request->node, command, status, request->since);
	if (command->kind >= SERVICE_SET_ROLE && command->kind <= SERVICE_TRANSFER)
		sim->schedule.commands--;
	if (command->kind == SERVICE_OPEN_SESSION)
		client_under_opened(request->client, command, hear && status == 0);
	done(request->client);
	free(request->value);
	free(request);
}

static void on_command(struct service_command *command, void *arg)
{
	answer_command(arg, command->status);
}

static void send_command(struct node *node, struct client *client, const struct service_command *command)
{
	struct sim *sim = node->sim;
	struct check_log *log = &sim->check.logs[command->log];
	struct request *request = world_allocate(NULL, sizeof *request);
	*request = (struct request){
		.sim = sim, .client = client, .node = node, .life = node->life, .floor = shown_end(sim, command->log)};
	request->command = *command;
	request->since = sim->check.applied;
	request->call = refusals_ask(sim, command);
	log->whole_parts_asked = log->whole_parts_asked || command->kind == SERVICE_WHOLE_PARTS;
	if (command->kind == SERVICE_TRIM && command->offset > log->trim_asked)
		log->trim_asked = command->offset;
	log->compact_asked = log->compact_asked || command->kind == SERVICE_COMPACT;
	if (command->kind == SERVICE_COMPACT_NOW) {
		log->pass_asked = command->offset > log->pass_asked ? command->offset : log->pass_asked;
		log->pass_asked_us = sim->world.now_us;
	}
	if (command->kind == SERVICE_SET) {
		snprintf(request->key, sizeof request->key, "%s", command->set.key);
		request->value = world_allocate(NULL, command->set.size + 1);
		memcpy(request->value, command->set.value, command->set.size);
		request->command.set.key = request->key;
		request->command.set.value = request->value;
	}
	if (client != NULL)
		client->out++;
	if (command->kind == SERVICE_RETAIN && command->retain.bytes != 0 && command->retain.bytes < log->least_kept)
		log->least_kept = command->retain.bytes;
	if (command->kind == SERVICE_RETAIN && command->retain.time_ns != 0)
		log->least_kept = 0;
	int rc = service_command(node->service, &request->command, on_command, request);
	if (rc != SERVICE_PENDING)
		answer_command(request, rc);
}

void client_command(struct node *node, const struct service_command *command)
{
	send_command(node, NULL, command);
	node_after(node);
}

void client_ask(struct node *node, struct client *client, const struct service_command *command)
{
	send_command(node, client, command);
}

static void set(struct client *client)
{
	struct world *world = &client->sim->world;
	static unsigned char value[20000];
	char key[2] = {(char)world_between(world, 'a', 'h'), '\0'};
	size_t size = world_chance(world, 200) ? 0
	                                       : world_between(world, 1, world_chance(world, 50) ? sizeof value : 100);
	for (size_t i = 0; i < size && i < 8; i++)
		value[i] = (unsigned char)world_between(world, 0, 255);
	const bool raises = features_on(client->sim, FEATURE_LEVELS) && world_chance(world, 100);
	client_ask(client->node, client,
	           &(struct service_command){.kind = SERVICE_SET,
	                                     .set = {key, value, size, .level = raises ? SERVICE_LEVEL_MAX : 0}});
}

/* ---- What they do ---- */

static void act(struct client *client)
{
	struct world *world = &client->sim->world;
	uint64_t dice = world_between(world, 0, 99);
	client->log = schedule_log(client->node);
	if (world_between(world, 1, 100) <= client->under)
		client_under_act(client);
	else if (dice < 68 - client->conditional)
		append_anywhere(client);
	else if (dice < 68)
		append_at(client);
	else if (dice < 80)
		send_read(client, world_chance(world, 500) ? SERVICE_RECORD : SERVICE_STAT);
	else if (dice < 89)
		send_read(client, SERVICE_STREAM);
	else if (dice < 93)
		send_refresh(client);
	else if (dice < 97)
		client_ask(client->node, client, &(struct service_command){.kind = SERVICE_END, .log = client->log});
	else
		set(client);
	node_after(client->node);
}

/* It goes on with the node that it is at, or to another one. */
static bool find_node(struct client *client)
{
	struct node *node = client->node;
	if (node != NULL && node_up(node) && node->life == client->life && !world_chance(&client->sim->world, 20))
		return true;
	client->node = sim_any_up(client->sim);
	if (client->node == NULL)
		return false;
	client->life = client->node->life;
	return true;
}

static void fire(void *arg, uint64_t token)
{
	struct client *client = arg;
	struct world *world = &client->sim->world;
	if (client->sim->schedule.calm || client->sim->schedule.hushed)
		return;
	if (client->out < client->out_max && find_node(client))
		act(client);
	world_after(world, world_between(world, 1, 2 * client->pause_us), fire, client, token);
}

void client_start(struct sim *sim)
{
	struct world *world = &sim->world;
	sim->client_count = (unsigned)world_between(world, 1, features_on(sim, FEATURE_COMPACT) ? 2 : SIM_CLIENTS_MAX);
	bool busy = world_chance(world, 40);
	for (unsigned i = 0; i < sim->client_count; i++) {
		struct client *client = &sim->clients[i];
		*client = (struct client){.sim = sim, .index = i};
		client->out_max = world_chance(world, 300) ? 1 : (unsigned)world_between(world, 1, 20);
		client->pause_us = (busy ? world_between(world, 5, 20) : world_between(world, 20, 400)) * WORLD_MS;
		client->conditional = world_chance(world, 200) ? (unsigned)world_between(world, 20, 60) : 8;
		client->under = world_chance(world, 500) ? (unsigned)world_between(world, 10, 90) : 0;
		world_after(world, world_between(world, 0, 500 * WORLD_MS), fire, client, 0);
	}
}
