/* compact: asks for a log's compaction, and waits until it is done. Works with any service. */
#include "client/client.h"

#include "service/service.h"

#include <errno.h>
#include <uv.h>

/* How often the command is repeated: a new leader knows nothing of it, and only its answer reports a failure. */
#define REPEAT_MS 1000U
#define CHECK_REPEAT_MS 100U /* how often a running check is asked for its result */

struct wait {
	uv_loop_t *loop;
	bool over;
};

static void take_answer(struct service_command *command, void *arg)
{
	((struct wait *)arg)->over = true;
}

static void take_closed(uv_handle_t *handle)
{
	((struct wait *)handle->data)->over = true;
}

/* Makes uv_run return. Timers and watches run before the loop polls, so it would otherwise block after them. */
static void take_news(void *arg)
{
	uv_stop(((struct wait *)arg)->loop);
}

static void take_time(uv_timer_t *timer)
{
	((struct wait *)timer->data)->over = true;
	take_news(timer->data);
}

static void run(struct wait *wait)
{
	while (!wait->over)
		uv_run(wait->loop, UV_RUN_ONCE);
}

/* 0 once the log is compacted up to command->cut, -EINPROGRESS before that, -EIDRM if the log was removed. */
static int look(struct service *service, const struct service_command *command)
{
	struct service_log log;
	const int status = service_log(service, command->log, &log);
	return status == 0 && log.first_offset < command->cut ? -EINPROGRESS : status;
}

/* Runs the loop for timeout_ms, or until the log is compacted up to command->cut. Returns as look. */
static int await_cut(uv_loop_t *loop, struct service *service, const struct service_command *command,
                     uint64_t timeout_ms)
{
	struct wait wait = {.loop = loop};
	struct service_watch watch;
	uv_timer_t timer;
	int status;
	uv_timer_init(loop, &timer);
	timer.data = &wait;
	uv_timer_start(&timer, take_time, timeout_ms, 0);
	service_watch(service, &watch, take_news, &wait);
	while ((status = look(service, command)) == -EINPROGRESS && !wait.over)
		uv_run(loop, UV_RUN_ONCE);
	service_unwatch(service, &watch);
	wait.over = false;
	uv_close((uv_handle_t *)&timer, take_closed);
	run(&wait);
	return status;
}

static int ask(uv_loop_t *loop, struct service *service, struct service_command *command)
{
	struct wait wait = {.loop = loop};
	uv_update_time(loop);
	const int status = service_command(service, command, take_answer, &wait);
	if (status != SERVICE_PENDING)
		return status;
	run(&wait);
	return command->status;
}

static int compact(uv_loop_t *loop, struct service *service, struct service_command *command)
{
	int status;
	while ((status = ask(loop, service, command)) == 0) {
		command->offset = command->cut;
		status = await_cut(loop, service, command, REPEAT_MS);
		if (status != -EINPROGRESS)
			break;
	}
	return status;
}

static int check(uv_loop_t *loop, struct service *service, struct service_command *command)
{
	const struct service_command never = {.log = command->log, .cut = UINT64_MAX};
	int status;
	while ((status = ask(loop, service, command)) == 0 && command->check == SERVICE_CHECK_RUNNING) {
		command->check = 0;
		await_cut(loop, service, &never, CHECK_REPEAT_MS);
	}
	return status == -EPROTONOSUPPORT ? CLIENT_UNCHECKED : status;
}

int client_compact(struct uv_loop_s *loop, struct service *service, uint32_t log, struct service_command *command)
{
	struct service_log state;
	*command = (struct service_command){.kind = SERVICE_COMPACT_NOW, .log = log};
	/* Only the records from before this call count, so learn where the log ends now. */
	int status = service_log(service, log, &state);
	if (status == 0)
		status = ask(loop, service, &(struct service_command){.kind = SERVICE_FIND_LOG, .name = state.name});
	if (status == 0 || status == -ENOENT)
		status = service_log(service, log, &state);
	for (uint64_t below = UINT64_MAX; status == 0; below = state.next_offset) {
		*command = (struct service_command){.kind = SERVICE_COMPACT_NOW, .log = log, .offset = below};
		status = compact(loop, service, command);
		if (status != 0)
			break;
		*command = (struct service_command){
			.kind = SERVICE_CHECK_COMPACTION, .log = log, .offset = state.next_offset};
		status = check(loop, service, command);
		if (command->check != SERVICE_CHECK_COMPACT_AGAIN)
			break;
	}
	return status;
}
