#include "base/turn/turn.h"

#include "base/clock/clock.h"
#include "base/observe/limit.h"
#include "base/observe/observe.h"

#include <assert.h>
#include <poll.h>
#include <sys/param.h>
#include <uv.h>

#define SLICE_NS ((int64_t)TURN_NS / TURN_KINDS)
#define DEBT_NS_MAX TURN_LONG_NS /* for one task: the process may have been suspended */
#define MS_NS 1000000U
#define NO_KIND TURN_KINDS
#define REPORT_MS 10000U /* between two events long_turn */

TAILQ_HEAD(tasks, turn_task);

struct queue {
	struct tasks tasks; /* oldest first */
	int64_t credit_ns;  /* what is left of its slice; negative: overdrawn */
	uint64_t used_ns;   /* in this turn */
};

static struct turn {
	uv_loop_t *loop; /* NULL: not open */
	uint64_t (*now_ns)(void), (*read_processor_ns)(void);
	uv_check_t check;     /* serves the foreground before the member gathers its requests into an entry */
	uv_prepare_t prepare; /* serves all kinds, and ends the turn */
	uv_idle_t idle;       /* keeps the poll from waiting while a task could run */
	struct queue queues[TURN_KINDS];
	unsigned count;         /* of all queued tasks */
	uint64_t used_ns;       /* by all tasks in this turn */
	enum turn_kind running; /* or NO_KIND */
	enum turn_kind inner;   /* of the last task that has run within the running one, or NO_KIND */
	uint64_t since_ns;      /* when the running kind was last charged */
	uint64_t round;         /* counts the calls of serve */
	int64_t owed_ns;        /* positive: the oldest newcomer goes next */
	uint64_t yields_ns;     /* until when the background yields to appends; 0: it does not */
	uint64_t resumes_ns;    /* further syncs prolong that up to this time */
	uint64_t worked_ns;     /* by the background since it last yielded */
	uint64_t sampled_ns, processor_ns; /* when the processor time was last read, and what it was */
	struct observe_limit reports;
} turn = {.running = NO_KIND};

static bool is_background(enum turn_kind kind)
{
	static_assert(TURN_NEWCOMER == TURN_BULK + 1 && TURN_KINDS == TURN_NEWCOMER + 1, "the background comes last");
	return kind == TURN_BULK || kind == TURN_NEWCOMER;
}

static bool is_awaited(enum turn_kind kind)
{
	return !TAILQ_EMPTY(&turn.queues[kind].tasks);
}

static bool yields(enum turn_kind kind)
{
	return is_background(kind) && turn.yields_ns != 0;
}

/* ---- Running tasks ---- */

/* Charges the running kind for its time so far. */
static void charge(void)
{
	const uint64_t now_ns = turn.now_ns(), took_ns = now_ns - turn.since_ns;
	turn.since_ns = now_ns;
	if (turn.running == NO_KIND)
		return;
	turn.queues[turn.running].credit_ns -= (int64_t)MIN(took_ns, DEBT_NS_MAX);
	turn.queues[turn.running].used_ns += took_ns;
	turn.used_ns += took_ns;
}

static bool may_run(enum turn_kind kind)
{
	assert(kind < TURN_KINDS);
	return turn.queues[kind].credit_ns > 0 && turn.used_ns < TURN_NS && !yields(kind);
}

static void run(struct turn_task *task, enum turn_kind kind)
{
	const enum turn_kind outer = turn.running;
	charge();
	turn.running = kind;
	turn.inner = NO_KIND;
	task->run(task);
	charge();
	turn.running = outer;
	turn.inner = kind;
}

/* A task that queues itself again may be waiting for something else, so it does not run again in this round. */
static void serve(enum turn_kind kind)
{
	struct queue *const queue = &turn.queues[kind];
	const uint64_t round = ++turn.round;
	while (is_awaited(kind) && may_run(kind)) {
		const bool newest = kind == TURN_NEWCOMER && turn.owed_ns <= 0;
		struct turn_task *const task = newest ? TAILQ_LAST(&queue->tasks, tasks) : TAILQ_FIRST(&queue->tasks);
		const int64_t credit_ns = queue->credit_ns;
		if (task->round == round)
			return;
		turn_cancel(task);
		run(task, kind);
		if (kind == TURN_NEWCOMER)
			turn.owed_ns += (credit_ns - queue->credit_ns) * (newest ? 1 : 1 - (int64_t)TURN_OLDEST);
	}
}

/* Serves the kinds from `first` up to `end`. An append takes a dozen turns, and in most of them no task waits. */
static void serve_kinds(enum turn_kind first, enum turn_kind end)
{
	for (enum turn_kind kind = first; turn.count > 0 && kind < end; kind++)
		serve(kind);
}

static void on_check(uv_check_t *check)
{
	serve_kinds(0, TURN_BULK);
}

/* ---- The end of a turn ---- */

static void on_idle(uv_idle_t *idle)
{
}

/* Sleeps until the loop has an event, or the background may go on. libuv's timers count only whole milliseconds. */
static void await_event(uint64_t now_ns)
{
	struct pollfd events = {.fd = uv_backend_fd(turn.loop), .events = POLLIN};
	if (now_ns < turn.yields_ns)
		(void)ppoll(&events, 1, &(struct timespec){.tv_nsec = (long)(turn.yields_ns - now_ns)}, NULL);
}

/* The kind whose tasks took most of a turn. */
static const char *find_cause(uint64_t took_ns)
{
	static const char *const names[TURN_KINDS] = {
		[TURN_ANSWER] = "answer",   [TURN_MOUNT] = "mount", [TURN_ACCEPT] = "accept",
		[TURN_REQUEST] = "request", [TURN_BULK] = "bulk",   [TURN_NEWCOMER] = "newcomer"};
	for (enum turn_kind kind = 0; kind < TURN_KINDS; kind++)
		if (turn.queues[kind].used_ns > took_ns / 2)
			return names[kind];
	return "other";
}

/* Reading the processor time is a system call, so that happens at most once a millisecond. */
static void measure(uint64_t now_ns)
{
	observe_add(OBSERVE_TURNS, 1);
	if (now_ns - turn.sampled_ns < MS_NS)
		return;
	const uint64_t processor_ns = turn.read_processor_ns(), took_ns = processor_ns - turn.processor_ns;
	const bool is_first = turn.sampled_ns == 0; /* the program's start is no turn */
	turn.sampled_ns = now_ns;
	turn.processor_ns = processor_ns;
	if (took_ns < TURN_LONG_NS || is_first)
		return;
	observe_add(OBSERVE_LONG_TURNS, 1);
	if (observe_limit_allows(&turn.reports, now_ns / MS_NS, REPORT_MS))
		observe_event(OBSERVE_WARNING, "long_turn", OBSERVE_NUMBER("took_ms", took_ns / MS_NS),
		              OBSERVE_TEXT("cause", find_cause(took_ns)), OBSERVE_NUMBER("waiting", turn.count));
}

static bool is_ready(enum turn_kind kind)
{
	return is_awaited(kind) && !yields(kind);
}

/* Gives each kind its next slice. Debts matter only between kinds that wait, so it skips the turns in which none of
 * them could run. Returns whether one waits. */
static bool refill(int64_t background_ns)
{
	int64_t turns = INT64_MAX;
	for (enum turn_kind kind = 0; turn.count > 0 && kind < TURN_KINDS; kind++) {
		const int64_t debt_ns = MAX(-turn.queues[kind].credit_ns, 0);
		if (is_ready(kind))
			turns = MIN(turns, debt_ns / (is_background(kind) ? background_ns : SLICE_NS) + 1);
	}
	for (enum turn_kind kind = 0; kind < TURN_KINDS; kind++) {
		struct queue *const queue = &turn.queues[kind];
		const int64_t slice_ns = is_background(kind) ? background_ns : SLICE_NS;
		queue->used_ns = 0;
		if (yields(kind)) /* it keeps its debt, or the background's first kind could take all its time */
			continue;
		queue->credit_ns = turns == INT64_MAX ? slice_ns : MIN(queue->credit_ns + turns * slice_ns, slice_ns);
	}
	turn.used_ns = 0;
	return turns != INT64_MAX;
}

static void on_prepare(uv_prepare_t *prepare)
{
	serve_kinds(0, TURN_BULK);
	if (turn.yields_ns != 0 && turn.now_ns() >= turn.yields_ns)
		turn.yields_ns = 0;
	serve_kinds(TURN_BULK, TURN_KINDS);
	const uint64_t now_ns = turn.now_ns();
	const uint64_t background_ns = turn.queues[TURN_BULK].used_ns + turn.queues[TURN_NEWCOMER].used_ns;
	turn.worked_ns += background_ns;
	measure(now_ns);
	if (!refill(MIN(MAX((int64_t)(turn.used_ns - background_ns), TURN_GLANCE_NS), SLICE_NS)) && turn.count > 0)
		await_event(now_ns);
	if (turn.count > 0)
		uv_idle_start(&turn.idle, on_idle);
	else
		uv_idle_stop(&turn.idle);
}

/* ---- For the owners of tasks ---- */

void turn_queue(struct turn_task *task, enum turn_kind kind)
{
	assert(turn_is_open());
	if (task->queued)
		return;
	task->queued = true;
	task->kind = kind;
	task->round = turn.round;
	TAILQ_INSERT_TAIL(&turn.queues[kind].tasks, task, link);
	observe_set(OBSERVE_WAITING_TASKS, ++turn.count);
	/* libuv runs the check that was started last first, and the member has started its own by now. */
	uv_check_start(&turn.check, on_check);
	uv_idle_start(&turn.idle, on_idle);
}

bool turn_run(struct turn_task *task, enum turn_kind kind)
{
	if (!turn_is_open()) {
		task->run(task);
		return true;
	}
	if (task->queued || is_awaited(kind) || !may_run(kind)) {
		turn_queue(task, kind);
		return false;
	}
	run(task, kind);
	return true;
}

void turn_cancel(struct turn_task *task)
{
	if (!task->queued)
		return;
	task->queued = false;
	TAILQ_REMOVE(&turn.queues[task->kind].tasks, task, link);
	observe_set(OBSERVE_WAITING_TASKS, --turn.count);
}

bool turn_has_time(void)
{
	if (turn.running == NO_KIND)
		return true;
	charge();
	return may_run(turn.running) && (turn.inner == NO_KIND || may_run(turn.inner));
}

void turn_note_sync(void)
{
	if (!turn_is_open() || (turn.yields_ns == 0 && turn.worked_ns < TURN_SHIFT_NS))
		return;
	const uint64_t now_ns = turn.now_ns();
	if (turn.yields_ns == 0) {
		turn.resumes_ns = now_ns + TURN_SHIFT_NS / 2;
		turn.worked_ns = 0;
	}
	turn.yields_ns = MIN(now_ns + TURN_YIELD_NS, turn.resumes_ns);
}

/* ---- Opening and closing ---- */

static uint64_t read_processor_ns(void)
{
	return clock_ns(CLOCK_THREAD_CPUTIME_ID);
}

void turn_open(uv_loop_t *loop)
{
	assert(!turn_is_open());
	turn = (struct turn){
		.loop = loop, .now_ns = uv_hrtime, .read_processor_ns = read_processor_ns, .running = NO_KIND};
	for (enum turn_kind kind = 0; kind < TURN_KINDS; kind++)
		TAILQ_INIT(&turn.queues[kind].tasks);
	uv_check_init(loop, &turn.check);
	uv_prepare_init(loop, &turn.prepare);
	uv_idle_init(loop, &turn.idle);
	uv_prepare_start(&turn.prepare, on_prepare);
	uv_unref((uv_handle_t *)&turn.check);
	uv_unref((uv_handle_t *)&turn.prepare);
	refill(TURN_GLANCE_NS);
	observe_set(OBSERVE_WAITING_TASKS, 0);
}

void turn_use_clock(uint64_t (*now_ns)(void))
{
	turn.now_ns = turn.read_processor_ns = now_ns;
}

void turn_close(void)
{
	if (!turn_is_open())
		return;
	assert(turn.count == 0);
	uv_close((uv_handle_t *)&turn.check, NULL);
	uv_close((uv_handle_t *)&turn.prepare, NULL);
	uv_close((uv_handle_t *)&turn.idle, NULL);
	turn.loop = NULL;
}

bool turn_is_open(void)
{
	return turn.loop != NULL;
}
