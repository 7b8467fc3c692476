#include "cmd/daemon/leave.h"

#include "cluster/cluster.h"

#define LOOK_MS 5u

static void on_closed(uv_handle_t *handle)
{
	const struct leave *const leave = handle->data;
	leave->done(leave->arg);
}

static void look(uv_timer_t *timer)
{
	const struct leave *const leave = timer->data;
	if (!cluster_leave(leave->cluster))
		uv_close((uv_handle_t *)timer, on_closed);
}

bool leave_start(struct leave *leave, uv_loop_t *loop, struct cluster *cluster, void (*done)(void *arg), void *arg)
{
	if (!cluster_leave(cluster))
		return false;
	*leave = (struct leave){.cluster = cluster, .done = done, .arg = arg};
	uv_timer_init(loop, &leave->timer);
	leave->timer.data = leave;
	uv_timer_start(&leave->timer, look, LOOK_MS, LOOK_MS);
	return true;
}
