#include "tests/sim/queue/worker.h"

#include <errno.h>
#include <inttypes.h>

#include "tests/service/say_ok.h"
#include "tests/sim/queue/jobs.h"
#include "tests/sim/sim.h"

#define MS_NS 1000000u

static void fire(void *arg, uint64_t token);

bool worker_asks(const struct worker *worker)
{
	return worker->node != NULL && node_up(worker->node) && worker->node->life == worker->life;
}

static void plan(struct worker *worker, uint64_t most_us)
{
	struct world *world = &worker->sim->world;
	world_after(world, world_between(world, 1, most_us), fire, worker, ++worker->turn);
}

/* ---- Taking ---- */

static void on_take(struct service_take *take, void *arg)
{
	struct worker *worker = arg;
	struct sim *sim = worker->sim;
	if (node_mute(worker->node))
		return;
	world_trace(&sim->world, "%s tells %" PRIx64 " of reader %u: %s, offset %" PRIu64 ", attempt %u, %d",
	            worker->node->name, take->token, take->reader,
	            take->state == SERVICE_TAKE_OVER ? "over" : "in hand", take->offset, take->attempt, take->status);
	check_take(worker);
	/* A late `ok` gets the same answer again. */
	worker->busy_us = take->status == -ECANCELED ? worker->busy_us : sim->world.now_us;
	if (sim->schedule.calm && take->status == 0)
		plan(worker, WORLD_MS);
	else if (take->status == -ECANCELED && features_on(sim, FEATURE_WORDS))
		plan(worker, 300 * (uint64_t)WORLD_MS); /* its `ok` is only just too late */
}

static void end(struct worker *worker, enum service_take_end how)
{
	struct node *node = worker_asks(worker) ? worker->node : NULL;
	worker->node = NULL;
	if (node == NULL)
		return;
	if ((how == SERVICE_TAKE_FAILED || how == SERVICE_TAKE_VANISHED) && worker->take.state == SERVICE_TAKE_IN_HAND)
		check_failed(worker);
	service_take_end(node->service, &worker->take, how);
	node_after(node);
}

/* Where agendas are on, workers mostly go where records lie, so that many jobs come to wait. */
static uint32_t choose_reader(struct sim *sim)
{
	uint32_t id = holder_any_reader(sim);
	for (unsigned tries = 0; features_on(sim, FEATURE_AGENDA) && id != 0 && tries < 4; tries++) {
		const struct check_reader *reader = &sim->check.readers[id];
		if (check_first_open(sim, reader) < sim->check.logs[reader->log].next_offset)
			break;
		id = holder_any_reader(sim);
	}
	return id;
}

/* With `again` it goes on under its token, with its record if it has one. */
static void ask(struct worker *worker, bool again)
{
	struct sim *sim = worker->sim;
	struct service_take *take = &worker->take;
	struct node *node = sim_any_up(sim);
	if (node == NULL || node_asleep(node) || (sim->trial.begun && !(sim->trial.healthy & 1u << node->index)))
		return;
	if (!again) {
		const bool stays = sim->schedule.calm && check_reader_exists(sim, take->reader);
		*take = (struct service_take){.reader = stays ? take->reader : choose_reader(sim)};
		take->token = dice_next(&sim->world.dice) | 1;
		take->at_once = !sim->schedule.calm && world_chance(&sim->world, 100);
		worker->asked_us = sim->world.now_us;
		worker->floor = sim->check.logs[sim->check.readers[take->reader].log].acknowledged;
	}
	worker->resumes = take->attempt != 0;
	worker->word = (struct service_word){.kind = SERVICE_WORD_OK};
	worker->said.us = 0;
	worker->late = false;
	worker->life = node->life;
	if (take->reader != 0 && service_take(node->service, take, on_take, worker) == 0)
		worker->node = node;
	node_after(node);
}

/* As a user who sees a record hold its reader back. Only in some lives, because moves excuse other checks for a
 * while. */
static void move_past(struct node *node, const struct service_take *take)
{
	struct check_reader *reader = &node->sim->check.readers[take->reader];
	if (node->sim->options.seed % 16 < 8 || check_acknowledged(reader) == 0 || !holder_knows(node, take->reader))
		return;
	check_move_asked(reader, take->offset + 1);
	client_command(node, &(struct service_command){.kind = SERVICE_MOVE_READER,
	                                               .log = reader->log,
	                                               .reader = take->reader,
	                                               .offset = take->offset + 1});
}

static void work(struct worker *worker)
{
	struct sim *sim = worker->sim;
	struct node *node = worker->node;
	const bool poison = worker->take.offset % 13 == 5 && worker->take.attempt < 4;
	const uint64_t dice = sim->trial.narrow.on ? 10 : sim->schedule.calm ? 99 : world_between(&sim->world, 0, 99);
	const uint64_t failing = features_on(sim, FEATURE_AGENDA) ? 65 : features_on(sim, FEATURE_WORDS) ? 40 : 25;
	if (dice < 3) {
		end(worker, SERVICE_TAKE_UNSEEN);
	} else if (dice < 5) {
		end(worker, dice == 3 ? SERVICE_TAKE_STAY : SERVICE_TAKE_VANISHED);
	} else if (dice < 8 || (dice > 90 && dice < 99 && features_on(sim, FEATURE_WORDS))) {
		plan(worker, 8 * (uint64_t)WORLD_SECOND);
	} else if (dice < 20) {
		worker->busy_us = sim->world.now_us;
		service_take_working(node->service, &worker->take);
	} else if (dice < failing || (poison && dice < 99)) {
		if (jobs_answer(worker))
			return;
		end(worker, SERVICE_TAKE_FAILED);
		if (node_up(node))
			move_past(node, &worker->take);
	} else {
		check_worked(worker);
		say_ok(node->service, &worker->take);
		node_after(node);
	}
}

static void fire(void *arg, uint64_t token)
{
	struct worker *worker = arg;
	struct sim *sim = worker->sim;
	const struct service_take *take = &worker->take;
	const bool calm = sim->schedule.calm;
	if (token != worker->turn)
		return;
	plan(worker, calm ? 400 * (uint64_t)WORLD_MS : 2 * worker->pause_us);
	if ((sim->schedule.hushed && !calm) || (worker_asks(worker) && node_asleep(worker->node)) || check_lags(sim))
		return;
	const bool broke = worker->node != NULL && (!worker_asks(worker) || take->status == -ESHUTDOWN);
	if (!broke && worker->node != NULL && (!worker->resumes || take->state == SERVICE_TAKE_IN_HAND))
		worker->present_us = sim->world.now_us;
	const unsigned leaving = take->state == SERVICE_TAKE_WAITING && features_on(sim, FEATURE_AGENDA) ? 200 : 30;
	if (broke ||
	    (worker->node != NULL && take->state != SERVICE_TAKE_OVER && !calm && world_chance(&sim->world, leaving))) {
		end(worker, SERVICE_TAKE_STAY);
		ask(worker, world_chance(&sim->world, 700));
	} else if (worker->node == NULL || take->state == SERVICE_TAKE_OVER) {
		if (worker->node != NULL && jobs_say_late_ok(worker))
			return;
		end(worker, SERVICE_TAKE_FAILED);
		ask(worker, false);
	} else if (take->state == SERVICE_TAKE_IN_HAND) {
		work(worker);
	}
}

/* ---- What users do ---- */

static void deliver(struct node *node, uint32_t id)
{
	struct sim *sim = node->sim;
	struct world *world = &sim->world;
	struct service_command asked = {.kind = SERVICE_DELIVERY, .log = sim->check.readers[id].log, .reader = id};
	/* Every third reader stays in order. */
	if (features_on(sim, FEATURE_IN_FLIGHT))
		asked.delivery.in_flight = id % 3 == 0 ? 1 : (uint32_t)world_between(world, 1, 8);
	if (features_on(sim, FEATURE_DEAD_LETTERS)) {
		asked.delivery.attempts = (uint32_t)world_between(world, 0, 3);
		asked.delivery.dead_letter = (uint32_t)world_between(world, 0, sim->check.log_count - 1);
	}
	if (features_on(sim, FEATURE_TIMEOUT) && world_chance(world, 700))
		asked.delivery.timeout_ns = world_between(world, WORKER_TIMEOUT_MS_MIN, 3000) * MS_NS;
	jobs_add_times(sim, id, &asked.delivery);
	sim->check.readers[id].timed = sim->check.readers[id].timed || asked.delivery.timeout_ns != 0;
	sim->check.readers[id].unordered = sim->check.readers[id].unordered || asked.delivery.in_flight > 1;
	client_command(node, &asked);
}

static void fire_command(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	if (sim->schedule.calm || sim->schedule.hushed)
		return;
	struct node *node = sim_any_up(sim);
	const uint32_t id = holder_any_reader(sim);
	if (node != NULL && holder_knows(node, id))
		deliver(node, id);
	/* Without a delivery, one failed job holds all others back. */
	const bool hurries = features_on(sim, FEATURE_AGENDA) && sim->world.now_us < sim->schedule.end_us / 3;
	world_after(&sim->world, world_between(&sim->world, 1, (hurries ? 1 : 4) * WORLD_SECOND), fire_command, sim,
	            token);
}

void worker_start(struct sim *sim)
{
	struct world *world = &sim->world;
	if (!features_on(sim, FEATURE_WORKERS))
		return;
	sim->worker_count = (unsigned)world_between(world, 2, WORKERS_MAX);
	for (unsigned i = 0; i < sim->worker_count; i++) {
		sim->workers[i] = (struct worker){.sim = sim, .pause_us = world_between(world, 30, 300) * WORLD_MS};
		sim->workers[i].pause_us /= features_on(sim, FEATURE_AGENDA) ? 3 : 1;
		plan(&sim->workers[i], WORLD_SECOND);
	}
	world_after(world, world_between(world, 0, 5 * WORLD_SECOND), fire_command, sim, 0);
}
