#include "tests/sim/keys/lockers.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "tests/sim/sim.h"

#define WOKEN_US (200 * (uint64_t)WORLD_MS) /* a member that has slept looks at its leases within that */
#define AWAY_US (15 * (uint64_t)WORLD_SECOND)

/* The counter's value. The tag tells which call has made a record. */
struct counted {
	uint64_t count, tag;
};

static bool is_attached(const struct locker *locker)
{
	return locker->node != NULL && node_up(locker->node) && locker->node->life == locker->life;
}

/* ---- Checks ---- */

static bool is_sure(const struct locker *locker)
{
	const uint64_t now_us = locker->sim->world.now_us;
	return locker->safe_us > now_us || (is_attached(locker) && locker->lock.state == SERVICE_LOCK_HELD &&
	                                    now_us > node_wakes_us(locker->node) + WOKEN_US);
}

bool lockers_are_sure(const struct sim *sim, uint64_t token)
{
	for (unsigned i = 0; i < sim->locker_count; i++)
		if (sim->lockers[i].lock.token == token)
			return is_sure(&sim->lockers[i]) && !sim->lockers[i].targeted;
	return false;
}

static void check_exclusion(const struct locker *locker)
{
	struct sim *sim = locker->sim;
	const struct service_lock *lock = &locker->lock;
	if (!shares_judge(sim, SHARE_LOCK, check_lags(sim)))
		return;
	for (const struct locker *other = sim->lockers; other < sim->lockers + sim->locker_count; other++)
		if (other != locker && other->lock.log == lock->log && sim->check.logs[lock->log].removed == 0 &&
		    service_locks_conflict(lock->mode, other->lock.mode) && is_sure(other))
			world_break(&sim->world, "%s grants lock %" PRIx64 " while %" PRIx64 " relies on its own",
			            locker->node->name, lock->token, other->lock.token);
}

static bool is_well_refused(const struct locker *locker)
{
	const struct sim *sim = locker->sim;
	switch (locker->lock.status) {
	case -EBUSY:
	case -EHOSTUNREACH:
		return !locker->lock.waits || (locker->lock.status == -EHOSTUNREACH && !sim->schedule.mild);
	case -EPROTONOSUPPORT:
		return (locker->level < SERVICE_LOCKS_LEVEL || !sim->schedule.mild) &&
		       excuses_below_since(locker->node, SERVICE_LOCKS_LEVEL, locker->asked_us);
	case -EIDRM:
		return check_absence(locker->node, locker->lock.log, -EIDRM);
	case -ECANCELED:
		return locker->targeted;
	case -EUCLEAN:
		return excuses_broken_since(locker->node, locker->asked_us);
	default:
		return locker->lock.status == -ESHUTDOWN ||
		       (locker->lock.status == -ENOLCK &&
		        (locker->has_left || locker->targeted || !sim->schedule.mild));
	}
}

static uint64_t count_in(const void *value)
{
	struct counted counted;
	memcpy(&counted, value, sizeof counted);
	return counted.count;
}

/* A trim may drop the counter, and a dead letter may bring another log's. */
void lockers_check_count(struct sim *sim, const struct check_log *log, uint64_t offset)
{
	const struct check_record *record = &log->records[offset];
	const bool first = record->previous == KEYS_NO_RECORD;
	const uint64_t count = count_in(record->bytes);
	if (!first && (!log->records[record->previous].changed || record->previous < log->era.start))
		return;
	if (count != (first ? 0 : count_in(log->records[record->previous].bytes)) + 1)
		world_break(&sim->world,
		            "record %" PRIu64 " of log %td sets the counter to %" PRIu64 ", and loses an increment",
		            offset, log - sim->check.logs, count);
	sim->counts.events[SIM_INCREMENTED]++;
	pairs_use(sim, (uint32_t)(log - sim->check.logs), FEATURE_LOCKS);
}

/* ---- Fencing tokens, and breaking ---- */

/* A command about a locker's lock, with what was true of that lock when the command was given. */
struct lock_command {
	struct service_command command;
	struct locker *locker;
	struct node *node;
	uint64_t life;
	struct locker_fence lock;
	bool broken;
};

static void check_fence(struct locker *locker, struct locker_fence fence)
{
	struct sim *sim = locker->sim;
	for (size_t i = 0; i < (size_t)sim->locker_count * LOCKERS_FENCES; i++) {
		const struct locker_fence *other = &sim->lockers[i / LOCKERS_FENCES].fences[i % LOCKERS_FENCES];
		if (other->turn == 0 || other->turn == fence.turn || other->log != fence.log ||
		    !service_locks_conflict(other->mode, fence.mode))
			continue;
		sim->counts.events[SIM_LOCK_TOKEN]++;
		if (other->turn < fence.turn ? other->value >= fence.value : other->value <= fence.value)
			world_break(&sim->world,
			            "holder %" PRIu64 " gets the fencing token %" PRIu64 ", and holder %" PRIu64
			            " has %" PRIu64,
			            fence.turn, fence.value, other->turn, other->value);
	}
	locker->fences[locker->fence_count++ % LOCKERS_FENCES] = fence;
}

static void on_command(struct service_command *command, void *arg)
{
	struct lock_command *asked = arg;
	struct locker *locker = asked->locker;
	struct sim *sim = locker->sim;
	const bool fences = command->kind == SERVICE_FENCE;
	const bool done = command->status == 0 && !node_mute(asked->node) && asked->node->life == asked->life &&
	                  sim->check.logs[command->log].removed == 0;
	world_trace(&sim->world, "%s answers the %s of holder %" PRIu64 " with %d, %" PRIu64, asked->node->name,
	            fences ? "fence" : "break", asked->lock.turn, command->status, command->value);
	if (done && fences) {
		if (asked->broken)
			world_break(&sim->world, "%s gives a fencing token to a broken lock", asked->node->name);
		asked->lock.value = command->fence;
		check_fence(locker, asked->lock);
	} else if (done) {
		sim->counts.events[SIM_LOCK_BROKEN]++;
		locker->broken = locker->broken || (locker->turn != 0 && locker->turn == asked->lock.turn);
	}
	free(asked);
}

static void give_command(struct locker *locker, struct node *node, struct service_command command)
{
	struct lock_command *asked = world_allocate(NULL, sizeof *asked);
	*asked = (struct lock_command){
		.command = command,
		.locker = locker,
		.node = node,
		.life = node->life,
		.lock = {.turn = locker->turn, .log = locker->lock.log, .mode = locker->lock.mode},
		.broken = locker->broken};
	asked->command.log = locker->lock.log;
	if (service_command(node->service, &asked->command, on_command, asked) != SERVICE_PENDING)
		free(asked);
	node_after(node);
}

/* Now and then asks for a fencing token, even after the lock has ended, or has an administrator break the lock. */
static void meddle(struct locker *locker, struct node *node)
{
	struct world *world = &locker->sim->world;
	const struct service_lock *lock = &locker->lock;
	if (locker->turn != 0 && world_chance(world, 150)) {
		give_command(locker, node, (struct service_command){.kind = SERVICE_FENCE, .lock_token = lock->token});
	} else if (locker->step != LOCKER_IDLE && world_chance(world, locker->turn != 0 ? 6 : 1)) {
		locker->targeted = true;
		give_command(locker, node,
		             (struct service_command){.kind = SERVICE_BREAK_LOCKS,
		                                      .locks = service_shared_rows()->locks,
		                                      .lock_key = lock->key,
		                                      .lock_pid = lock->holder.pid});
	}
}

/* ---- Locking ---- */

static void note_turn(struct locker *locker)
{
	const struct sim *sim = locker->sim;
	for (unsigned i = 0; i < sim->locker_count; i++)
		locker->turn = MAX(locker->turn, sim->lockers[i].last_turn + 1);
	locker->last_turn = locker->turn;
}

static void note_promise(struct locker *locker)
{
	const uint64_t lease_us = (uint64_t)service_locks_lease_ms(locker->node->service) * WORLD_MS;
	if (locker->lock.state == SERVICE_LOCK_HELD && lease_us > 0)
		locker->safe_us = MAX(locker->safe_us, node_now_us(locker->node) + lease_us - WORLD_MS);
}

static void on_lock(struct service_lock *lock, void *arg)
{
	struct locker *locker = arg;
	struct sim *sim = locker->sim;
	if (node_mute(locker->node))
		return;
	world_trace(&sim->world, "%s tells %" PRIx64 " of its %s lock in log %u: grant %" PRIx64 ", %d",
	            locker->node->name, lock->token, service_lock_mode_name(lock->mode), lock->log, lock->grant,
	            lock->status);
	world_mix(&sim->world, lock->grant ^ (uint64_t)lock->status);
	if (lock->state == SERVICE_LOCK_OVER && !is_well_refused(locker))
		world_break(&sim->world, "%s ends lock %" PRIx64 " with %d, without reason", locker->node->name,
		            lock->token, lock->status);
	sim->counts.events[SIM_LOCK_BUSY] += lock->status == -EBUSY;
	sim->counts.events[SIM_LOCK_LOST] += lock->status == -ENOLCK;
	locker->owes = locker->owes && lock->status != 0 && lock->status != -EPROTONOSUPPORT;
	if (lock->state != SERVICE_LOCK_HELD)
		return;
	if (locker->asked_broken)
		world_break(&sim->world, "%s gives the broken lock %" PRIx64 " back", locker->node->name, lock->token);
	if (locker->turn == 0)
		note_turn(locker);
	check_exclusion(locker);
	note_promise(locker);
	sim->counts.events[SIM_LOCK_RESUMED] += locker->resumes;
	locker->resumes = false;
	locker->step = locker->step == LOCKER_ASKING ? LOCKER_HOLDING : locker->step;
}

static void leave(struct locker *locker, bool stay)
{
	struct node *node = is_attached(locker) ? locker->node : NULL;
	locker->node = NULL;
	locker->has_left = true;
	if (!stay) {
		locker->step = LOCKER_IDLE;
		locker->safe_us = 0;
	}
	if (node == NULL)
		return;
	world_trace(&locker->sim->world, "%" PRIx64 " %s at %s", locker->lock.token,
	            stay ? "leaves its lock" : "unlocks", node->name);
	service_unlock(node->service, &locker->lock, stay);
	node_after(node);
}

/* A member that can be called now, or NULL. */
static struct node *any_awake(struct sim *sim)
{
	struct node *node = sim_any_up(sim);
	return node != NULL && !node_asleep(node) ? node : NULL;
}

static void ask(struct locker *locker, struct node *node)
{
	locker->resumes = locker->lock.grant != 0;
	locker->asked_broken = locker->broken;
	locker->level = catalog_level(&locker->sim->check.machine.logs);
	locker->life = node->life;
	locker->asked_us = locker->sim->world.now_us;
	world_trace(&locker->sim->world, "%" PRIx64 " asks %s, with grant %" PRIx64, locker->lock.token, node->name,
	            locker->lock.grant);
	locker->node = service_lock(node->service, &locker->lock, on_lock, locker) == 0 ? node : NULL;
	node_after(node);
}

/* Mostly the first log that is compacted, so that lockers meet. */
static uint32_t any_log(struct sim *sim)
{
	for (uint32_t id = 0; id < sim->check.log_count; id++)
		if (sim->check.logs[id].era.compact && sim->check.logs[id].removed == 0 &&
		    world_chance(&sim->world, 900))
			return id;
	return SERVICE_DEFAULT_LOG;
}

static void begin(struct locker *locker, struct node *node)
{
	struct world *world = &locker->sim->world;
	locker->lock = (struct service_lock){.log = any_log(locker->sim),
	                                     .key = {"counter", 7},
	                                     .mode = SERVICE_LOCK_EXCLUSIVE,
	                                     .machine = "machine"};
	locker->lock.token = dice_next(&world->dice) | 1;
	locker->lock.holder.pid = (uint32_t)dice_next(&world->dice) | 1;
	locker->lock.waits = locker->owes || world_chance(world, 700);
	if (world_chance(world, 300))
		locker->lock.mode = world_chance(world, 600) ? SERVICE_LOCK_SHARED : SERVICE_LOCK_CREATION;
	locker->step = LOCKER_ASKING;
	locker->has_left = locker->targeted = locker->broken = false;
	locker->turn = 0;
	ask(locker, node);
}

/* ---- Counting ---- */

void lockers_take_read(struct locker *locker, const struct service_read *read, int status)
{
	const bool found = status == 0 && read->data_size == sizeof(struct counted);
	locker->count = found ? count_in(read->data) : 0;
	locker->step = found || status == -ENOENT ? LOCKER_HAS_READ : LOCKER_DONE;
}

static void count(struct locker *locker, struct node *node)
{
	const struct service_lock *lock = &locker->lock;
	if (locker->step == LOCKER_HOLDING) {
		locker->step = LOCKER_READING;
		keys_read(node, (struct keys_read){.read = {.kind = SERVICE_KEY, .log = lock->log, .fresh = true},
		                                   .key = LOCKERS_COUNTER,
		                                   .locker = locker});
	} else {
		const struct counted counted = {locker->count + 1, dice_next(&locker->sim->world.dice)};
		locker->step = LOCKER_WRITING;
		locker->put = keys_put(node, lock->log, LOCKERS_COUNTER,
		                       (struct service_bytes){&counted, sizeof counted}, lock->token);
	}
	node_after(node);
}

/* ---- Their turns ---- */

/* Its lock is over, or its member is gone. It gives up, comes back for the lock, or goes on as if it had it. */
static void go_without(struct locker *locker, struct node *node)
{
	struct sim *sim = locker->sim;
	const bool lost = locker->lock.state == SERVICE_LOCK_OVER && locker->lock.status != -ESHUTDOWN;
	if (sim->schedule.calm || (lost && world_chance(&sim->world, 400))) {
		leave(locker, false);
		return;
	}
	leave(locker, true);
	if (sim->world.now_us < locker->away_us || !node_up(node))
		return;
	if (locker->step == LOCKER_HAS_READ && world_chance(&sim->world, 300))
		count(locker, node);
	else
		ask(locker, node);
}

static void go_on(struct locker *locker, struct node *node)
{
	struct sim *sim = locker->sim;
	struct world *world = &sim->world;
	const bool counts = locker->lock.mode == SERVICE_LOCK_EXCLUSIVE && locker->step != LOCKER_DONE;
	if (!sim->schedule.calm && world_chance(world, 60)) {
		/* Its connection breaks, or it is suspended. */
		locker->away_us = world->now_us + (world_chance(world, 120) ? world_between(world, 0, AWAY_US) : 0);
		leave(locker, true);
	} else if (locker->lock.state != SERVICE_LOCK_HELD) {
		/* A member that was removed unawares waits for a leader for ever. The lock is still owed. */
		if (sim->schedule.calm && !check_has_log(locker->node))
			leave(locker, false);
	} else if (sim->schedule.calm || (locker->step != LOCKER_HAS_READ && world_chance(world, counts ? 250 : 500))) {
		leave(locker, false);
	} else if (counts && world_chance(world, 700)) {
		count(locker, world_chance(world, 800) ? locker->node : node);
	}
}

static void fire(void *arg, uint64_t token)
{
	struct locker *locker = arg;
	struct sim *sim = locker->sim;
	world_after(&sim->world, world_between(&sim->world, 1, 2 * locker->pause_us), fire, locker, token);
	if (is_attached(locker) && node_asleep(locker->node))
		return;
	if (is_attached(locker))
		note_promise(locker);
	if (locker->step == LOCKER_WRITING && locker->put->fate != CHECK_PENDING)
		locker->step = locker->put->fate == CHECK_DONE ? LOCKER_HOLDING : LOCKER_DONE;
	struct node *node = any_awake(sim);
	if (node == NULL || locker->step == LOCKER_READING || (sim->schedule.hushed && !sim->schedule.calm))
		return;
	if (!sim->schedule.calm)
		meddle(locker, node);
	if (!node_up(node) || node_asleep(node))
		return;
	if (locker->step == LOCKER_WRITING) {
		/* Without waiting for the answer, as when its process is killed. */
		if (world_chance(&sim->world, 300))
			leave(locker, false);
	} else if (locker->step == LOCKER_IDLE) {
		if (!sim->schedule.calm || locker->owes)
			begin(locker, node);
	} else if (!is_attached(locker) || locker->lock.state == SERVICE_LOCK_OVER) {
		go_without(locker, node);
	} else {
		go_on(locker, node);
	}
}

static void raise_level(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	if (sim->schedule.calm || sim->schedule.hushed ||
	    catalog_level(&sim->check.machine.logs) >= SERVICE_LOCKS_LEVEL)
		return;
	struct node *node = sim_any_up(sim);
	if (node != NULL)
		client_command(node, &(struct service_command){.kind = SERVICE_RAISE, .level = SERVICE_LOCKS_LEVEL});
	world_after(&sim->world, WORLD_SECOND, raise_level, sim, token);
}

void lockers_start(struct sim *sim)
{
	struct world *world = &sim->world;
	if (!features_on(sim, FEATURE_LOCKS))
		return;
	sim->locker_count = (unsigned)world_between(world, 2, LOCKERS_MAX);
	for (unsigned i = 0; i < sim->locker_count; i++) {
		sim->lockers[i] = (struct locker){.sim = sim, .pause_us = world_between(world, 5, 150) * WORLD_MS};
		world_after(world, world_between(world, 0, WORLD_SECOND), fire, &sim->lockers[i], 0);
	}
	world_after(world, world_between(world, 0, 2 * (uint64_t)WORLD_SECOND), raise_level, sim, 0);
}

void lockers_again(struct sim *sim)
{
	for (unsigned i = 0; i < sim->locker_count; i++)
		sim->lockers[i].owes = true;
}

bool lockers_settled(const struct sim *sim)
{
	for (unsigned i = 0; i < sim->locker_count; i++)
		if (sim->lockers[i].owes || sim->lockers[i].step != LOCKER_IDLE)
			return false;
	return true;
}
