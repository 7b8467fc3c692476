/* consumer: a blocking interface to a reader that this process holds. */
#include "client/client.h"

#include "base/clock/clock.h"
#include "client/keeper.h"
#include "service/cursor.h"
#include "service/readers/early.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>
#include <uv.h>

#define RANGE_SIZE (256u << 10) /* bytes that are read at once */
#define AGAIN_MS 100u           /* the pause after a failed read */

struct client_consumer {
	uv_loop_t *loop;
	struct keeper *keeper;
	struct service *service;
	struct service_hold hold;
	struct service_watch watch;
	bool busy; /* the caller has records that it has not acknowledged yet */
	uint64_t again_ms;
	uint64_t end;
	uint64_t asked_end; /* the log's next_offset when a renewal of the hold was last requested */
	uint64_t grant;     /* the hold's grant for which `cursor` and `acknowledged` are valid */
	struct service_cursor cursor;
	uint64_t acknowledged; /* the offset below which the caller has acknowledged all records; 0: none yet */
};

static void on_hold(struct service_hold *hold, void *arg)
{
	keeper_wake(arg);
}

static void set_busy(struct client_consumer *consumer, bool busy)
{
	if (busy || consumer->busy)
		service_hold_busy(consumer->service, &consumer->hold, busy);
	consumer->busy = busy;
}

/* ---- Records ---- */

/* Fetches the next record if it exists. Returns as service_cursor_peek, or -ESTALE with record->offset after a trim. */
static int fetch(struct client_consumer *consumer, struct service_record *record)
{
	struct service_cursor *cursor = &consumer->cursor;
	struct service_log log;
	if (service_log(consumer->service, cursor->log, &log) != 0)
		return -EIDRM;
	if (service_cursor_skip(cursor) > 0) {
		record->offset = cursor->offset;
		return -ESTALE;
	}
	if (log.next_offset <= cursor->offset || uv_now(consumer->loop) < consumer->again_ms)
		return -EAGAIN;
	return service_cursor_peek(cursor, UINT64_MAX);
}

/* Whether the hold was renewed since the next record's append, so that earlier settings apply. If not, renews it. */
static bool is_checked(struct client_consumer *consumer)
{
	struct service_log log;
	if (!consumer->hold.checks || consumer->cursor.offset < consumer->hold.checked_end)
		return true;
	if (service_log(consumer->service, consumer->cursor.log, &log) == 0 && log.next_offset > consumer->asked_end) {
		consumer->asked_end = log.next_offset;
		service_hold_busy(consumer->service, &consumer->hold, consumer->busy);
	}
	return false;
}

enum { CROSSED_GAP = 1 }; /* the cursor has moved on to the next kept record, which find_next must check first */

/* Gives the next record. Returns 0, CROSSED_GAP, -EAGAIN if the record is not here yet, or another error. */
static int take(struct client_consumer *consumer, struct service_record *record, const void **data)
{
	struct service_cursor *cursor = &consumer->cursor;
	const uint64_t wanted = cursor->offset;
	int rc = service_cursor_peek(cursor, 0);
	const bool passing = rc == -EHOSTUNREACH || rc == -ESTALE || rc == -ENOENT;
	if (passing)
		consumer->again_ms = uv_now(consumer->loop) + AGAIN_MS;
	if (passing || rc == SERVICE_CURSOR_EMPTY)
		rc = fetch(consumer, record);
	if (rc != SERVICE_DONE) {
		service_cursor_drop(cursor);
		return rc == SERVICE_PENDING ? -EAGAIN : rc;
	}
	if (cursor->offset != wanted)
		return CROSSED_GAP;
	if (!is_checked(consumer))
		return -EAGAIN;
	*record = cursor->record;
	*data = cursor->data;
	cursor->offset++;
	set_busy(consumer, true);
	return 0;
}

/* Moves the cursor to the next unhandled record. Returns 0 only if the hold allows handing out records now. */
static int find_next(struct client_consumer *consumer)
{
	const struct service_hold *hold = &consumer->hold;
	uint64_t end;
	if (hold->for_takes && hold->status == 0)
		return -EXDEV;
	if (!hold->held && hold->status == 0)
		set_busy(consumer, false); /* after a timeout this asks for the reader again */
	if (!hold->held)
		return hold->status != 0 ? hold->status : -EAGAIN;
	if (hold->grant != consumer->grant) {
		consumer->grant = hold->grant;
		consumer->cursor.offset = hold->offset;
		consumer->acknowledged = 0;
	}
	consumer->cursor.offset = service_hold_unhandled(consumer->service, hold, consumer->cursor.offset, &end);
	if (consumer->cursor.offset >= consumer->end || (hold->paused && consumer->end != UINT64_MAX))
		return -ENOENT;
	return hold->paused ? -EAGAIN : 0;
}

static int try_next(struct client_consumer *consumer, struct service_record *record, const void **data)
{
	int rc;
	do {
		rc = find_next(consumer);
		rc = rc != 0 ? rc : take(consumer, record, data);
	} while (rc == CROSSED_GAP);
	return rc;
}

static bool is_overtaken(const struct client_consumer *consumer, uint64_t offset)
{
	struct service_log log;
	return service_log(consumer->service, consumer->cursor.log, &log) != 0 || offset < log.first_offset;
}

bool client_consumer_is_overtaken(struct client_consumer *consumer, uint64_t offset)
{
	keeper_lock(consumer->keeper);
	return keeper_leave(consumer->keeper, is_overtaken(consumer, offset));
}

bool client_consumer_stays_at(struct client_consumer *consumer, uint64_t offset)
{
	struct service_log log;
	keeper_lock(consumer->keeper);
	const int rc = find_next(consumer);
	const bool untrimmed = service_log(consumer->service, consumer->cursor.log, &log) == 0 &&
	                       service_log_start(&log) <= offset;
	if (is_overtaken(consumer, offset))
		service_cursor_drop(&consumer->cursor); /* a trim or a pass may have dropped the fetched record */
	return keeper_leave(consumer->keeper,
	                    untrimmed && (rc == -EAGAIN || (rc == 0 && consumer->cursor.offset == offset)));
}

void client_consumer_yield_to_takes(struct client_consumer *consumer)
{
	keeper_lock(consumer->keeper);
	consumer->hold.checks = true;
	keeper_leave(consumer->keeper, 0);
}

int client_consumer_next(struct client_consumer *consumer, int timeout_ms, struct service_record *record,
                         const void **data)
{
	int rc;
	keeper_enter(consumer->keeper);
	do
		rc = try_next(consumer, record, data);
	while (rc == -EAGAIN && keeper_await(consumer->keeper, timeout_ms));
	return keeper_leave(consumer->keeper, rc);
}

const char *client_consumer_early(struct client_consumer *consumer)
{
	keeper_lock(consumer->keeper);
	const char *const wait = service_early_for_hold(consumer->service, &consumer->hold, &consumer->cursor.record,
	                                                clock_ns(CLOCK_REALTIME));
	keeper_leave(consumer->keeper, 0);
	return wait;
}

static bool holds(const struct client_consumer *consumer)
{
	return consumer->hold.held && consumer->grant == consumer->hold.grant;
}

bool client_consumer_holds(struct client_consumer *consumer)
{
	keeper_lock(consumer->keeper);
	return keeper_leave(consumer->keeper, holds(consumer));
}

void client_consumer_working(struct client_consumer *consumer)
{
	keeper_lock(consumer->keeper);
	if (holds(consumer))
		set_busy(consumer, true);
	keeper_leave(consumer->keeper, 0);
}

void client_consumer_repeat(struct client_consumer *consumer)
{
	consumer->cursor.offset--;
}

void client_consumer_acknowledge(struct client_consumer *consumer)
{
	keeper_lock(consumer->keeper);
	consumer->acknowledged = consumer->cursor.offset;
	if (consumer->grant == consumer->hold.grant)
		service_acknowledge(consumer->service, &consumer->hold, consumer->cursor.offset);
	set_busy(consumer, false);
	keeper_leave(consumer->keeper, 0);
}

static int try_commit(const struct client_consumer *consumer)
{
	const struct service_hold *hold = &consumer->hold;
	if (hold->offset >= consumer->acknowledged)
		return 0;
	return hold->status != 0 ? hold->status : hold->grant != consumer->grant ? -ECANCELED : -ETIMEDOUT;
}

int client_consumer_commit(struct client_consumer *consumer, int timeout_ms)
{
	int rc;
	keeper_enter(consumer->keeper);
	if (consumer->hold.status == 0)
		service_commit_place(consumer->service, &consumer->hold);
	do
		rc = try_commit(consumer);
	while (rc == -ETIMEDOUT && keeper_await(consumer->keeper, timeout_ms));
	return keeper_leave(consumer->keeper, rc);
}

/* ---- Open and close ---- */

static void finish(struct client_consumer *consumer)
{
	service_unwatch(consumer->service, &consumer->watch);
	service_release(consumer->service, &consumer->hold, false);
	while (consumer->cursor.waiting)
		uv_run(consumer->loop, UV_RUN_ONCE);
	service_cursor_drop(&consumer->cursor);
	keeper_destroy(consumer->keeper);
	free(consumer);
}

int client_consumer_open(struct client_consumer **made, struct uv_loop_s *loop, struct service *service,
                         const struct service_reader *reader, uint64_t end)
{
	uint64_t token;
	if (getrandom(&token, sizeof token, 0) < 0)
		return -errno;
	struct client_consumer *consumer = malloc(sizeof *consumer);
	struct keeper *keeper = consumer != NULL ? keeper_create(loop) : NULL;
	if (keeper == NULL) {
		free(consumer);
		return -ENOMEM;
	}
	*consumer = (struct client_consumer){.loop = loop, .keeper = keeper, .service = service, .end = end};
	consumer->hold = (struct service_hold){.reader = reader->id, .token = token, .worker.pid = (uint32_t)getpid()};
	consumer->cursor = (struct service_cursor){
		.service = service, .log = reader->log, .range_size = RANGE_SIZE, .cb = keeper_wake, .arg = keeper};
	consumer->cursor.kept = true;
	int rc = service_hold(service, &consumer->hold, on_hold, keeper);
	if (rc != 0) {
		keeper_destroy(keeper);
		free(consumer);
		return rc;
	}
	service_watch(service, &consumer->watch, keeper_wake, keeper);
	rc = keeper_start(consumer->keeper);
	if (rc != 0)
		finish(consumer);
	else
		*made = consumer;
	return rc;
}

void client_consumer_close(struct client_consumer *consumer)
{
	keeper_stop(consumer->keeper);
	finish(consumer);
}
