/* Maps the service's operations to the parts of the member that carry them out. */
#include "cluster/state.h"

#include <errno.h>

static int read_op(struct service *service, struct service_read *asked)
{
	struct cluster *cluster = (struct cluster *)service;
	const struct catalog_row *row = catalog_row(&cluster->logs.served, asked->log);
	if (!cluster->started)
		return -ESHUTDOWN;
	/* A spare receives no entries, so its log is out of date. */
	if (cluster->members.spare)
		return -EHOSTUNREACH;
	if (row != NULL && catalog_hides(row))
		return -EIDRM;
	if (service_read_is_by_key(asked->kind))
		return find_op(cluster, asked);
	const bool has_gaps = asked->kept && (asked->kind == SERVICE_RANGE || asked->kind == SERVICE_SEEK);
	return has_gaps ? gaps_read(cluster, asked, NULL, asked->cb, asked->arg) : reads_begin(cluster, asked);
}

static void read_end_op(struct service *service, struct service_read *asked)
{
	if (service_read_is_by_key(asked->kind))
		find_end(asked);
	else
		reads_end((struct cluster *)service, asked);
	asked->state = NULL;
	asked->data = NULL;
}

static void state_op(struct service *service, struct service_state *state)
{
	const struct cluster *cluster = (const struct cluster *)service;
	members_state(cluster, state);
	plan_report(cluster, state);
}

const struct service_ops ops_table = {
	.append = append_op,
	.ready = append_ready_op,
	.read = read_op,
	.read_end = read_end_op,
	.refresh = refresh_op,
	.state = state_op,
	.members = members_op,
	.rpc_address = rpc_address_op,
	.kafka_address = kafka_address_op,
	.settings = settings_op,
	.command = ask_op,
	.log_at = served_at_op,
	.log_named = served_named_op,
	.reader = served_reader_op,
	.reader_from = served_reader_from_op,
	.activity = survey_activity_op,
	.roster = groups_rosters_op,
	.take = take_op,
	.take_answer = take_answer_op,
	.take_working = take_working_op,
	.take_end = take_end_op,
	.unhandled = take_unhandled_op,
	.hold = hold_op,
	.acknowledge = hold_acknowledge_op,
	.commit_place = hold_commit_place_op,
	.hold_check = hold_check_op,
	.hold_busy = hold_busy_op,
	.release = hold_release_op,
	.lock = lock_op,
	.unlock = unlock_op,
	.locks_lease_ms = lock_lease_op,
};
