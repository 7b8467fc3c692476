/* turn: divides the event loop's time, so that no client and no crowd of clients can hold the loop.
 *
 * A *turn* is what the loop does between two polls. Raft's messages, finished syncs and timers run as soon as the poll
 * reports them. Work for clients is cut into *tasks*, which run afterwards:
 *
 * 1. Each kind of task has a queue, and a slice of every turn. A task cannot be interrupted, so a kind that overdraws
 *    its slice pays that back in the next turns, if other kinds wait. No task starts once all have used TURN_NS.
 * 2. The *background* kinds have much work at hand, and nobody waits for a single piece of it. They run last, and their
 *    slice is only as long as the foreground took in that turn, but at least TURN_GLANCE_NS. So the loop polls between
 *    their tasks while it has little else to do, and they still get their share when it has much.
 * 3. Even then they would slow down an append, which needs several turns and other threads on the same processors. So
 *    after a *shift* of TURN_SHIFT_NS, the background yields at the next sync. It goes on once no sync has begun or
 *    ended for TURN_YIELD_NS, since the loop then has time to spare, and at the latest after half a shift. Yielding to
 *    each single append costs as much and helps less, because the readers' processes still hold the processors then.
 * 4. Queues are first come, first served, except that of newcomers. Under overload the oldest of those are about to
 *    give up, and serving them first would serve nobody. So the newest goes next, and the oldest get one part in
 *    TURN_OLDEST of the time.
 *
 * Bulk reads are those of `stream` and parts/ in a mount, and the answers to a connection that gets CHANNEL_BULK_SIZE
 * or more at a time. A TLS handshake is a task like any other, so a silent or distant client holds no place that
 * another needs, and handshakes need no limit of their own. Members and local sockets never wait as newcomers.
 *
 * A turn that takes TURN_LONG_NS of the processor all the same is reported by a metric and the event long_turn.
 *
 * A process has one such loop, and everything here is called on its thread. */
#ifndef CLOG_BASE_TURN_TURN_H
#define CLOG_BASE_TURN_TURN_H

#include <stdint.h>
#include <sys/queue.h>

#define TURN_NS 12000000U      /* the time for all tasks of a turn, in equal slices for the kinds */
#define TURN_GLANCE_NS 250000U /* the background's least slice */
#define TURN_SHIFT_NS TURN_NS  /* the background's work before it yields again */
#define TURN_YIELD_NS 750000U  /* the longest that it waits for the next sync */
#define TURN_OLDEST 4U         /* the oldest newcomers get one part in so many */
#define TURN_LONG_NS 50000000U /* processor time that makes a turn long */

struct uv_loop_s;

/* In the order in which they run. */
enum turn_kind {
	TURN_ANSWER,   /* sends what a network client has waited for */
	TURN_MOUNT,    /* serves the kernel's requests */
	TURN_ACCEPT,   /* accepts a connection */
	TURN_REQUEST,  /* reads from a network client, or continues its request */
	TURN_BULK,     /* background: serves a client that reads much, or continues a handshake */
	TURN_NEWCOMER, /* background: begins a handshake of TLS */
	TURN_KINDS,
};

/* Part of its owner's struct. Zero it and set `run`; cancel it before it is freed. */
struct turn_task {
	/* Does one piece of work, of a few milliseconds at most. It may queue or free the task. */
	void (*run)(struct turn_task *task);
	bool queued; /* for the owner to read */
	/* Private. */
	enum turn_kind kind;
	uint64_t round;
	TAILQ_ENTRY(turn_task) link;
};

/* Starts the budget. Call it before the member starts, so that its messages go out before the background runs. */
void turn_open(struct uv_loop_s *loop);
/* For tests: replaces the monotonic clock, and that of the thread's processor time, until turn_close. */
void turn_use_clock(uint64_t (*now_ns)(void));
/* Ends it, once no task is queued. The loop must run once more. Does nothing if it is not open. */
void turn_close(void);
bool turn_is_open(void);

/* Has the task run later: in this turn if its kind has time left. One that is queued keeps its place. */
void turn_queue(struct turn_task *task, enum turn_kind kind);
/* Runs the task at once if no other of its kind waits and there is time. Otherwise queues it, and returns false. It may
 * be called within another task, whose kind does not pay for it. Before turn_open it always runs the task. */
bool turn_run(struct turn_task *task, enum turn_kind kind);
/* Takes the task out of its queue, if it is in one. */
void turn_cancel(struct turn_task *task);
/* Whether the running task may go on with another piece: its kind has time left, and so has that of a task that has run
 * within it, since the next such task would only be queued. Always true outside a task. */
bool turn_has_time(void);
/* Notes that the member has begun or finished writing and syncing its log, for rule 3. */
void turn_note_sync(void);

#endif
