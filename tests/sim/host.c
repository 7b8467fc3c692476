/* The host of a member: time, threads and links, all of them events of the world. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "log/writing/job.h"
#include "tests/sim/look.h"
#include "tests/sim/sim.h"

#define HUNG_LOOK_US (500 * (uint64_t)WORLD_MS) /* between two looks whether a disk is back */
#define CRAWL_LOOK_US (10 * (uint64_t)WORLD_SECOND) /* and whether it still crawls */

static struct node *of(struct cluster_host *door)
{
	return (struct node *)door;
}

/* ---- Clocks ---- */

/* How much time has passed by the member's clocks. */
static uint64_t own_us(const struct node *node)
{
	return node_now_us(node) * node->rate / NODE_TRUE_RATE;
}

static uint64_t host_now_ms(struct cluster_host *door)
{
	const struct node *node = of(door);
	return node->base_ms + own_us(node) / WORLD_MS;
}

static uint64_t host_time_ns(struct cluster_host *door)
{
	const struct node *node = of(door);
	return WORLD_START_NS + node->time_shift_ns + own_us(node) * 1000u;
}

/* A process that gets no time now is called later. True when it is so. */
static bool paused(struct node *node, world_cb cb, uint64_t token)
{
	struct world *world = &node->sim->world;
	if (!node_asleep(node))
		return false;
	world_after(world, node_wakes_us(node) - world->now_us, cb, node, token);
	return true;
}

static void fire_timeout(void *arg, uint64_t token)
{
	struct node *node = arg;
	if (!node_up(node) || node->wake != token || paused(node, fire_timeout, token))
		return;
	node->wake++;
	cluster_timeout(node->cluster);
	node_after(node);
}

static void host_wake_at(struct cluster_host *door, uint64_t at_ms)
{
	struct node *node = of(door);
	struct world *world = &node->sim->world;
	node->wake++;
	uint64_t ms = at_ms < node->base_ms ? 0 : at_ms - node->base_ms;
	/* What is not to come within the life of a simulation need not be kept. */
	if (ms > 100u * 3600 * 1000)
		return;
	uint64_t at_us = (ms * WORLD_MS * NODE_TRUE_RATE + node->rate - 1) / node->rate;
	world_after(world, at_us > world->now_us ? at_us - world->now_us : 0, fire_timeout, node, node->wake);
}

static void fire_turn(void *arg, uint64_t token)
{
	struct node *node = arg;
	if (!node_up(node) || node->life != token || paused(node, fire_turn, token))
		return;
	node->turn_wanted = false;
	cluster_turn(node->cluster);
	node_after(node);
}

static void host_wake_soon(struct cluster_host *door)
{
	struct node *node = of(door);
	struct world *world = &node->sim->world;
	if (node->turn_wanted)
		return;
	node->turn_wanted = true;
	world_after(world, world_between(world, 0, 30), fire_turn, node, node->life);
}

/* ---- Threads ---- */

/* How long the disk takes for something now. */
static uint64_t disk_us(struct node *node)
{
	struct world *world = &node->sim->world;
	if (node->slow_until_us > world->now_us)
		return world_between(world, 10 * WORLD_MS, 400 * WORLD_MS);
	return world_between(world, 20, 2 * WORLD_MS);
}

/* The same for a thread, which also waits while the disk hangs. */
static bool held_up(struct node *node, world_cb cb, uint64_t token)
{
	if (!waits_hangs(node))
		return paused(node, cb, token);
	world_after(&node->sim->world, HUNG_LOOK_US, cb, node, token);
	return true;
}

static void await_syncs(struct node *node, uint64_t due_us, world_cb cb, uint64_t token)
{
	struct world *world = &node->sim->world;
	world_after(world, MIN(due_us - world->now_us, CRAWL_LOOK_US), cb, node, token);
}

/* As held_up, for a job that has run. Its remaining syncs take no time once the disk is fast again. */
static bool syncing(struct node *node, uint64_t due_us, world_cb cb, uint64_t token)
{
	if (node->sim->world.now_us >= MIN(due_us, node->waits.crawl_until_us))
		return held_up(node, cb, token);
	await_syncs(node, due_us, cb, token);
	return true;
}

/* Returns how long the job's syncs take on a disk that crawls. */
static uint64_t run_job(struct node *node, struct log_job *job)
{
	waits_leave_loop(node);
	log_job_run(job);
	return waits_enter_loop(node);
}

static void run_read(struct node *node, struct log_read *read)
{
	waits_leave_loop(node);
	log_read_run(read, true);
	waits_enter_loop(node);
	cluster_read_done(node->cluster, read);
}

static void fire_write_done(void *arg, uint64_t token)
{
	struct node *node = arg;
	if (!node_up(node) || node->life != token || syncing(node, node->write_due_us, fire_write_done, token))
		return;
	struct log_job *job = node->write;
	node->write = NULL;
	cluster_job_done(node->cluster, job);
	node_after(node);
}

static void fire_write(void *arg, uint64_t token)
{
	struct node *node = arg;
	if (!node_up(node) || node->life != token || held_up(node, fire_write, token))
		return;
	const uint64_t us = run_job(node, node->write);
	node->write_ran = true;
	node->write_due_us = node->sim->world.now_us + us + disk_us(node) / 2;
	await_syncs(node, node->write_due_us, fire_write_done, token);
	node_after(node);
}

static void host_run_write(struct cluster_host *door, struct log_job *job)
{
	struct node *node = of(door);
	assert(log_job_writes(job) && node->write == NULL);
	node->write = job;
	node->write_ran = false;
	if (job->kind == JOB_TRUNCATE)
		schedule_cuts(node);
	if (job->kind == JOB_INSTALL)
		schedule_installs(node);
	world_after(&node->sim->world, disk_us(node) / 2, fire_write, node, node->life);
}

static void fire_chore_done(void *arg, uint64_t token)
{
	struct node *node = arg;
	if (!node_up(node) || node->life != token || syncing(node, node->chore_due_us, fire_chore_done, token))
		return;
	struct log_job *job = node->chore;
	node->chore = NULL;
	cluster_job_done(node->cluster, job);
	node_after(node);
}

static void fire_chore(void *arg, uint64_t token)
{
	struct node *node = arg;
	if (!node_up(node) || node->life != token || held_up(node, fire_chore, token))
		return;
	const uint64_t us = run_job(node, node->chore);
	node->chore_ran = true;
	node->chore_due_us = node->sim->world.now_us + us + disk_us(node) / 2;
	await_syncs(node, node->chore_due_us, fire_chore_done, token);
	node_after(node);
}

static void host_run_chore(struct cluster_host *door, struct log_job *job)
{
	struct node *node = of(door);
	assert(!log_job_writes(job) && node->chore == NULL);
	node->chore = job;
	node->chore_ran = false;
	goals_chore_begins(node, job);
	if (job->kind == JOB_ARCHIVE)
		schedule_packs(node, job->base.entry);
	world_after(&node->sim->world, disk_us(node) / 2, fire_chore, node, node->life);
}

bool host_rewrites(const struct node *node)
{
	const struct log_job *chore = node->chore;
	return look_installs(node->cluster) || (node->write != NULL && node->write->kind == JOB_TRUNCATE) ||
	       (chore != NULL && (chore->kind == JOB_MEND || chore->kind == JOB_ARCHIVE || chore->kind == JOB_TRIM));
}

static void fire_read(void *arg, uint64_t token)
{
	struct node *node = arg;
	if (!node_up(node) || node->life != token ||
	    (node->waits.cold ? held_up(node, fire_read, token) : paused(node, fire_read, token)))
		return;
	if (node->read_count == 0)
		return;
	/* Which one comes back first is open. */
	size_t i = (size_t)dice_below(&node->sim->world.dice, node->read_count);
	struct log_read *read = node->reads[i];
	node->reads[i] = node->reads[--node->read_count];
	run_read(node, read);
	node_after(node);
}

static void host_run_read(struct cluster_host *door, struct log_read *read)
{
	struct node *node = of(door);
	if (node->read_count == NODE_READS_MAX) {
		world_break(&node->sim->world, "%s has more than %u reads out", node->name, NODE_READS_MAX);
		abort();
	}
	node->reads[node->read_count++] = read;
	world_after(&node->sim->world, disk_us(node), fire_read, node, node->life);
}

void host_drain_reads(struct node *node)
{
	while (node->read_count > 0)
		run_read(node, node->reads[--node->read_count]);
}

void host_drain(struct node *node)
{
	while (node->write != NULL || node->chore != NULL || node->read_count > 0) {
		struct log_job *job = node->write != NULL ? node->write : node->chore;
		bool ran = node->write != NULL ? node->write_ran : node->chore_ran;
		if (job == NULL) {
			host_drain_reads(node);
			continue;
		}
		if (node->write != NULL)
			node->write = NULL;
		else
			node->chore = NULL;
		if (!ran)
			run_job(node, job);
		cluster_job_done(node->cluster, job);
	}
}

/* ---- The rest ---- */

static void host_send(struct cluster_host *door, uint64_t member, const char *address, const struct message *message)
{
	struct node *node = of(door);
	if (!node_mute(node))
		net_send(node, member, address, message);
}

static enum cluster_way host_way(struct cluster_host *door, uint64_t member, const char *address)
{
	return net_writable(of(door), member) ? CLUSTER_WAY_FREE : CLUSTER_WAY_BUSY;
}

static void host_fail(struct cluster_host *door, int status, const char *sentence)
{
	struct node *node = of(door);
	if (node->dying)
		return;
	if (node->failure.code != 0)
		world_break(&node->sim->world, "%s fails twice: %s; %s", node->name, node->failure.text, sentence);
	clog_error_set(&node->failure, status == 0 ? -1 : status, "%s", sentence);
}

static uint64_t host_random(struct cluster_host *door)
{
	return dice_next(&of(door)->sim->world.dice);
}

bool host_serves_kafka(const struct node *node)
{
	const uint64_t seed = node->sim->options.seed;
	return seed % 11 == 8 && (seed / 11 >> node->index & 1) != 0;
}

void host_tell_broker(struct node *node)
{
	struct service_broker broker = {0};
	if (!host_serves_kafka(node))
		return;
	memcpy(broker.address, node->address, sizeof node->address);
	service_tell_broker(node->service, &broker);
}

static const char *host_kafka_address(struct cluster_host *door, uint64_t member)
{
	const struct node *other = check_find(((struct node *)door)->sim, member);
	return other == NULL || !node_up(other) ? NULL : host_serves_kafka(other) ? other->address : "";
}

void host_init(struct node *node)
{
	node->door = (struct cluster_host){.now_ms = host_now_ms,
	                                   .time_ns = host_time_ns,
	                                   .wake_at = host_wake_at,
	                                   .wake_soon = host_wake_soon,
	                                   .run_write = host_run_write,
	                                   .run_chore = host_run_chore,
	                                   .run_read = host_run_read,
	                                   .send = host_send,
	                                   .way = host_way,
	                                   .fail = host_fail,
	                                   .kafka_address = host_kafka_address,
	                                   .random = host_random};
}

static void tell_arriving(struct node *node, const struct message *message)
{
	struct message header = *message;
	header.data = NULL;
	header.size = 0;
	cluster_arriving(node->cluster, &header);
}

void host_arriving(struct node *node, const struct message *message)
{
	if (message->type == MESSAGE_APPEND)
		early_note_received(node, message);
	tell_arriving(node, message);
	node_after(node);
}

void host_receive(struct node *node, const struct message *message)
{
	early_note_received(node, message);
	/* Any message with data may have come slowly. */
	if (message->size > 0)
		tell_arriving(node, message);
	cluster_receive(node->cluster, message);
	node_after(node);
}

void host_writable(struct node *node, uint64_t member)
{
	if (!node_up(node))
		return;
	cluster_writable(node->cluster, member);
	node_after(node);
}
