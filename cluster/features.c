/* Connects the features to the layers below them, which cannot call them by name (core/hooks.h). */
#include "cluster/state.h"

#include <errno.h>

void features_stop_reads(struct cluster *cluster)
{
	refresh_stop(cluster);
	index_stop(cluster);
	reads_stop(cluster);
}

static void failed(struct cluster *cluster)
{
	append_fail(cluster);
	take_advance(cluster);
	ask_fail(cluster, -ECONNABORTED);
	features_stop_reads(cluster);
	hold_look(cluster);
	hold_advance(cluster);
	lock_member_look(cluster);
}

static bool is_idle(const struct cluster *cluster)
{
	return append_idle(cluster) && cluster->queues.takes.confirming == 0;
}

static void applied(struct cluster *cluster, const struct control *control)
{
	if (control == NULL)
		lease_restart(cluster);
	hold_follow(cluster, control);
	effect_follow(cluster, control);
	if (control == NULL)
		return;
	dispatch_follow(cluster,
	                control->type == CONTROL_PLACES ? readers_place_of(control, 0).reader : control->reader);
	skipped_follow(cluster);
}

static void lookup_done(struct cluster *cluster)
{
	if (cluster->failure != 0 || cluster->stopped)
		return;
	promise_resume(cluster);
	dispatch_resume(cluster);
	mend_resume(cluster);
	peers_pump(cluster);
	entries_report_trim(cluster);
	if (cluster->storage.reclaim.due_ms != 0)
		reclaim_soon(cluster, 0);
}

static const struct hooks hooks = {
	.failed = failed,
	.is_idle = is_idle,
	.removed = append_abandon,
	.written = append_written,
	.replicated = spans_acknowledge,
	.applied = applied,
	.lookup_done = lookup_done,
	.echo_begun = append_doubts_begin,
	.echo_won = append_doubts_settle,
	.echo_dropped = append_doubts_forget,
	.retry_requests = promise_resume,
	.own_result = ask_take_rows,
	.admits_hold = dispatch_admits_hold,
	.may_be_deposed = dispatch_may_be_deposed,
	.skipped = dispatch_skip,
	.trim_awaits = expiry_awaits,
};

void features_init(struct cluster *cluster)
{
	cluster->hooks = &hooks;
	ask_init(cluster);
	append_init(cluster);
	hold_init(cluster);
	index_room_init(&cluster->keys.indexes);
	queues_init(cluster);
	locking_init(cluster);
}

void features_finish(struct cluster *cluster)
{
	pool_finish(&cluster->requests.pool);
	append_finish(cluster);
	early_drop_held(cluster);
	hold_finish(cluster);
	lease_finish(cluster);
	survey_finish(cluster);
	excess_finish(cluster);
	queues_finish(cluster);
	keys_finish(cluster);
	locking_finish(cluster);
}
