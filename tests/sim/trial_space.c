/* The first half of the trial `tight`: one log fills all disks, among the records of a quiet one. Somebody else may
 * take the last bytes. Then users free the space in one of the ways that there are, which must succeed, also for a
 * reader that starts only then, and for workers that meet poison records. trial.c sees to it that appends go on. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "tests/service/say_ok.h"
#include "tests/sim/look.h"
#include "tests/sim/sim.h"

#define FILLER "filler"     /* the name of the log, and of its reader */
#define KEPT_SIZE 20000u    /* bytes, by the retention that frees the space */
#define REFUSALS 5u         /* in a row: the disks are full */
#define AGAIN_TICKS 10u     /* until a command is given again */
#define DISK_SEGMENTS_MIN 7u /* two, the reserve and overflow store of four, and one that stays free */
#define CELLS_SIZE 12288u    /* bytes of `vote`, `identity` and the other small files */
#define STATES 3u            /* the checkpoint, the last index, and its spare copy */
#define RECORD_OVERHEAD 32u  /* bytes in a pack, about */

/* Gives the command, now and then, unless it is done. Returns `done`. */
static bool until(struct sim *sim, bool done, struct service_command command)
{
	struct node *node = done || sim->trial.space.ticks % AGAIN_TICKS != 0 ? NULL : trial_any_member(sim);
	command.log = sim->trial.space.log;
	if (node != NULL)
		client_command(node, &command);
	return done;
}

static bool retain(struct sim *sim, uint64_t bytes)
{
	const struct check_log *log = &sim->check.logs[sim->trial.space.log];
	return until(sim, log->retain_bytes == bytes && log->retain_ns == 0,
	             (struct service_command){.kind = SERVICE_RETAIN, .retain.bytes = bytes});
}

/* ---- Workers ---- */

static void work(void *arg, uint64_t token);

static void on_take(struct service_take *take, void *arg)
{
	struct worker *worker = arg;
	if (node_mute(worker->node))
		return;
	check_take(worker);
	world_after(&worker->sim->world, WORLD_MS, work, worker, 0);
}

static void end_take(struct worker *worker, enum service_take_end how)
{
	struct node *node = worker_asks(worker) ? worker->node : NULL;
	worker->node = NULL;
	if (node == NULL)
		return;
	if (how == SERVICE_TAKE_FAILED && worker->take.state == SERVICE_TAKE_IN_HAND)
		check_failed(worker);
	service_take_end(node->service, &worker->take, how);
	node_after(node);
}

static void ask(struct worker *worker)
{
	struct sim *sim = worker->sim;
	struct node *node = trial_any_member(sim);
	if (node == NULL || node_asleep(node))
		return;
	worker->take = (struct service_take){.reader = sim->trial.space.reader,
	                                     .token = dice_next(&sim->world.dice) | 1};
	worker->life = node->life;
	worker->asked_us = sim->world.now_us;
	if (service_take(node->service, &worker->take, on_take, worker) == 0)
		worker->node = node;
	node_after(node);
}

static void work(void *arg, uint64_t token)
{
	struct worker *worker = arg;
	const struct trial_space *space = &worker->sim->trial.space;
	const enum service_take_state state = worker_asks(worker) ? worker->take.state : SERVICE_TAKE_OVER;
	if (!space->filling || (worker_asks(worker) && node_asleep(worker->node)))
		return;
	if (state == SERVICE_TAKE_IN_HAND && worker->take.offset % space->poison != 0) {
		check_worked(worker);
		say_ok(worker->node->service, &worker->take);
		node_after(worker->node);
	} else if (state == SERVICE_TAKE_IN_HAND || state == SERVICE_TAKE_OVER) {
		end_take(worker, SERVICE_TAKE_FAILED);
		ask(worker);
	}
}

/* Once the space is freed they leave. So does one that waits at a member which has fallen behind. */
static bool drain(struct sim *sim, bool freed)
{
	struct trial_space *space = &sim->trial.space;
	for (unsigned i = 0; i < TRIAL_WORKERS; i++) {
		struct worker *worker = &space->workers[i];
		worker->sim = sim;
		if (freed || (space->ticks % AGAIN_TICKS == 0 && worker->take.state == SERVICE_TAKE_WAITING))
			end_take(worker, SERVICE_TAKE_UNSEEN);
		if (!freed)
			work(worker, 0);
	}
	return freed;
}

/* ---- The stages; each returns whether it is over ---- */

static bool create_log(struct sim *sim)
{
	for (uint32_t id = 0; id < sim->check.log_count; id++)
		if (strcmp(sim->check.logs[id].name, FILLER) == 0)
			sim->trial.space.log = id;
	return until(sim, !sim->many || sim->trial.space.log != SERVICE_DEFAULT_LOG,
	             (struct service_command){.kind = SERVICE_CREATE_LOG, .name = FILLER});
}

static bool has_reader(const struct trial_space *space)
{
	return space->way >= TRIAL_BY_READER && !space->late;
}

static bool create_reader(struct sim *sim)
{
	struct trial_space *space = &sim->trial.space;
	for (uint32_t id = 1; id < CHECK_READERS_MAX; id++)
		if (check_reader_exists(sim, id) && sim->check.readers[id].log == space->log)
			space->reader = id;
	return until(sim, !has_reader(space) || space->reader != 0,
	             (struct service_command){.kind = SERVICE_CREATE_READER, .name = FILLER});
}

static bool keep(struct sim *sim)
{
	const uint32_t id = sim->trial.space.reader;
	return until(sim, id == 0 || sim->check.readers[id].keep,
	             (struct service_command){.kind = SERVICE_KEEP_READER, .reader = id, .on = true});
}

static bool set_retention(struct sim *sim)
{
	const struct trial_space *space = &sim->trial.space;
	return retain(sim, has_reader(space) && space->way != TRIAL_BY_PASS ? KEPT_SIZE : 0);
}

/* Until the disks are full, a reader with `keep` holds the passes up, or the flag is off. */
static bool set_compact(struct sim *sim)
{
	const struct trial_space *space = &sim->trial.space;
	return until(sim, space->way != TRIAL_BY_PASS || space->late || sim->check.logs[space->log].era.compact,
	             (struct service_command){.kind = SERVICE_COMPACT, .on = true});
}

/* Dead letters go to the default log. */
static bool set_delivery(struct sim *sim)
{
	const struct trial_space *space = &sim->trial.space;
	struct check_reader *reader = &sim->check.readers[space->reader];
	if (space->way != TRIAL_BY_WORKERS || space->late)
		return true;
	reader->unordered = space->delivery.in_flight > 1;
	return until(sim, reader->delivery.attempts != 0,
	             (struct service_command){
			     .kind = SERVICE_DELIVERY, .reader = space->reader, .delivery = space->delivery});
}

/* Often one disk is smaller than the others. Every voter is impaired from now on, and may hand over when it is full. */
static bool limit(struct sim *sim)
{
	const uint64_t segment = sim->segment_size, size = world_between(&sim->world, 5 * segment, 7 * segment);
	const uint64_t smaller = world_between(&sim->world, 0, 2 * (uint64_t)sim->node_count);
	for (unsigned i = 0; i < sim->node_count; i++) {
		schedule_limit(&sim->nodes[i], i == smaller ? size - 2 * segment : size);
		sim->trial.elections += check_votes(&sim->nodes[i]);
	}
	return true;
}

static bool fill(struct sim *sim)
{
	struct trial_space *space = &sim->trial.space;
	struct node *node = trial_any_member(sim);
	for (unsigned i = 0; node == NULL && i < sim->node_count; i++) /* most members may be spares */
		node = trial_any_member(sim);
	/* A command from the time of trouble may come late. */
	if (!set_retention(sim) || node == NULL || (space->append != NULL && space->append->fate == CHECK_PENDING))
		return false;
	if (space->append != NULL)
		space->refusals = space->append->status == -ENOSPC ? space->refusals + 1 : 0;
	space->append = check_new_append(sim, node, space->log, SERVICE_ANYWHERE);
	space->append->count = 3;
	for (uint32_t i = 0; i < space->append->count; i++)
		space->append->sizes[i] = (uint32_t)world_between(&sim->world, 5000, CHECK_RECORD_SIZE_MAX);
	client_give(node, NULL, space->append);
	node_after(node);
	return space->refusals == REFUSALS;
}

static bool take_the_rest(struct sim *sim)
{
	const bool takes = world_chance(&sim->world, 500);
	for (unsigned i = 0; takes && i < sim->node_count; i++)
		schedule_limit(&sim->nodes[i], 0);
	return true;
}

/* Retention and readers of other logs go on making entries, and health has to notice. */
static bool stay_full(struct sim *sim)
{
	return sim->trial.space.ticks >= sim->trial.space.full_ticks;
}

static bool stop_being_late(struct sim *sim)
{
	sim->trial.space.late = false;
	return true;
}

static uint64_t kept_size(const struct check_log *log)
{
	return log->stream_size - check_position(log, log->first_offset);
}

/* Whether the disks have got room in another way, and the history stays young because the leader's clock is behind. */
static bool needs_no_pass(struct sim *sim, const struct check_log *log)
{
	for (struct node *node = sim->nodes; node < sim->nodes + sim->node_count; node++)
		if (node_up(node) && look_leads(node->cluster) && !look_filling(node->cluster) &&
		    log->records[log->first_offset].time_ns > node->door.time_ns(&node->door) + EXCUSES_SKEW_NS)
			return true;
	return false;
}

static bool free_space(struct sim *sim)
{
	const struct trial_space *space = &sim->trial.space;
	const struct check_log *log = &sim->check.logs[space->log];
	const bool freed = kept_size(log) < sim->segment_size;
	struct node *node = trial_any_member(sim);
	struct holder *holder = &sim->holders[0];
	if (space->way == TRIAL_BY_RETENTION)
		return retain(sim, KEPT_SIZE) && (freed || !sim->many);
	if (space->way == TRIAL_BY_PASS)
		return until(sim, !check_reader_exists(sim, space->reader),
		             (struct service_command){.kind = SERVICE_REMOVE_READER, .reader = space->reader}) &&
		       (freed || needs_no_pass(sim, log));
	if (space->way == TRIAL_BY_WORKERS)
		return drain(sim, kept_size(log) < 2 * (uint64_t)KEPT_SIZE);
	if (space->way != TRIAL_BY_READER)
		return until(sim, freed, (struct service_command){.kind = SERVICE_TRIM, .offset = log->next_offset});
	/* A full member may have fallen behind: the process goes to one that has not. */
	const bool asks = holder_asks(holder) && holder->hold.reader == space->reader;
	if (node != NULL && node->checked == sim->check.last &&
	    (!asks || (space->ticks % AGAIN_TICKS == 0 && holder->node->checked < node->checked)))
		holder_move(holder, node, space->reader);
	return freed;
}

/* Up to half of what filled the disks has only moved there. */
static bool trim_dead_letters(struct sim *sim)
{
	struct trial_space *space = &sim->trial.space;
	const struct check_log *log = &sim->check.logs[SERVICE_DEFAULT_LOG];
	if (space->way != TRIAL_BY_WORKERS)
		return true;
	space->log = SERVICE_DEFAULT_LOG;
	return until(sim, !log->era.compact, (struct service_command){.kind = SERVICE_COMPACT}) &&
	       until(sim, kept_size(log) < KEPT_SIZE / 4,
	             (struct service_command){.kind = SERVICE_TRIM, .offset = log->next_offset});
}

static uint64_t metadata_size(const struct sim *sim)
{
	void *code = world_allocate(NULL, MACHINE_SIZE_MAX);
	const size_t size = machine_encode(&sim->check.machine, code);
	free(code);
	return CELLS_SIZE + STATES * size;
}

/* A member needs room for its live records and metadata, besides two segments, the reserve and what it leaves free
 * (log/space.h). The smaller disk may have less: if somebody took its last bytes, or if its reserve was not whole when
 * it got its limit. Then the member is right to stay full, so that disk grows to this size and no further. */
static bool grow_small_disks(struct sim *sim)
{
	uint64_t needed = DISK_SEGMENTS_MIN * (uint64_t)sim->segment_size + metadata_size(sim);
	for (uint32_t id = 0; id < sim->check.log_count; id++) {
		const struct check_log *log = &sim->check.logs[id];
		for (uint64_t at = log->first_offset; at < log->next_offset; at++)
			needed += log->records[at].size + log->records[at].attributes.size + RECORD_OVERHEAD;
	}
	for (unsigned i = 0; sim->many && i < sim->node_count; i++) {
		struct memory_disk *memory = sim->nodes[i].memory;
		struct log_disk *disk = memory_disk_door(memory);
		uint64_t left;
		if (disk->space(disk, ".", &left) == 0 && left < needed && memory_disk_used(memory) < needed - left)
			schedule_limit(&sim->nodes[i], needed - memory_disk_used(memory));
	}
	return true;
}

static const struct {
	bool (*run)(struct sim *sim);
	const char *failure;
} stages[] = {
	{create_log, "no log is created"},
	{create_reader, "no reader is created"},
	{keep, "keep is not set"},
	{set_retention, "no retention is set"},
	{set_delivery, "no delivery is set"},
	{set_compact, "compact is not set"},
	{limit, ""},
	{fill, "appends to full disks are not refused"},
	{take_the_rest, ""},
	{stay_full, ""},
	{stop_being_late, ""},
	{create_reader, "no reader is created on full disks"},
	{keep, "keep is not set on full disks"},
	{set_retention, "no retention is set on full disks"},
	{set_delivery, "no delivery is set on full disks"},
	{set_compact, "compact is not set on full disks"},
	{free_space, "what frees space on full disks does not succeed"},
	{trim_dead_letters, "the dead letters are not trimmed"},
	{grow_small_disks, ""},
};

void trial_space_start(struct sim *sim)
{
	struct world *world = &sim->world;
	const enum trial_way last = sim->holder_count > 0 ? TRIAL_BY_READER : TRIAL_BY_RETENTION;
	struct trial_space *space = &sim->trial.space;
	sim->trial.healthy = 0;
	*space = (struct trial_space){.filling = true, .way = (enum trial_way)world_between(world, 0, last)};
	space->full_ticks = world_chance(world, 300) ? 120 : 10;
	if (features_on(sim, FEATURE_WORKERS) && world_chance(world, 650))
		space->way = TRIAL_BY_WORKERS;
	if (features_on(sim, FEATURE_COMPACT) && world_chance(world, 700))
		space->way = TRIAL_BY_PASS;
	space->late = world_chance(world, 300);
	space->poison = (unsigned)world_between(world, 2, 12);
	space->delivery.in_flight = world_chance(world, 300) ? 1 : 2 * TRIAL_WORKERS;
	space->delivery.attempts = (uint32_t)world_between(world, 1, 2);
}

bool trial_space_tick(struct sim *sim)
{
	struct trial_space *space = &sim->trial.space;
	if (stages[space->stage].run(sim)) {
		world_trace(&sim->world, "stage %u of filling and freeing is over, by way %d", space->stage,
		            space->way);
		space->stage++;
		space->ticks = 0;
		sim->goals.space = (struct goal){0};
	} else {
		/* Workers take a backlog record by record, and compression lets hundreds of them fit on the disks. */
		const uint64_t worked = space->way == TRIAL_BY_WORKERS ? sim->check.readers[space->reader].offset : 0;
		/* It also makes the disks slow to fill. Their size bounds that progress. */
		const uint64_t progress = stages[space->stage].run == fill ? kept_size(&sim->check.logs[space->log])
		                                                           : worked;
		space->ticks++;
		goals_wait(sim, &sim->goals.space, progress, "%s (way %d)", stages[space->stage].failure, space->way);
	}
	space->filling = space->stage < sizeof stages / sizeof stages[0];
	return !space->filling;
}
