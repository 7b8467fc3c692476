/* The checks that run before a change touches any partition. */
#include "service/topic_admin/change.h"

#include <inttypes.h>
#include <sys/param.h>

void judge_fail(struct lane *lane, int status, const char *reason)
{
	struct change *change = lane->change;
	struct clog_error cause;
	if (reason == change->caller->refusal)
		gate_cause(change->caller, status, &cause);
	else if (reason != NULL)
		clog_error_set(&cause, status, "%s", reason);
	else
		service_explain(change->service, &lane->command, status, &cause);
	if (change->failure.code == 0)
		clog_error_wrap(&change->failure, &cause, "%s: %s", lane->name, cause.text);
}

/* ---- Running groups ---- */

bool judge_needs_stop(const struct service_topic_request *request)
{
	return request->kind == SERVICE_GROUP_MOVE || request->kind == SERVICE_GROUP_REMOVE ||
	       (request->kind == SERVICE_TOPIC_FLAG && request->flag == SERVICE_PAUSE_READER && request->on);
}

int judge_find_group(const struct change *change, struct listed_group *group)
{
	struct listing listing = {.caller = change->caller};
	int rc = listing_add_one(&listing, change->request.topic);
	if (rc == 0 && listing_topic_count(&listing) > 0)
		listing_topic(&listing, 0)->shows_readers = true; /* a change needs only the right admin, not read */
	if (rc == 0)
		rc = listing_add_groups(&listing, change->request.group, true);
	if (rc == 0 && listing_group_count(&listing) == 0)
		rc = -ENOENT;
	*group = rc == 0 ? *listing_group(&listing, 0) : (struct listed_group){0};
	listing_finish(&listing);
	return rc;
}

bool judge_has_roster(const struct change *change)
{
	struct service_roster roster;
	return service_knows_members(change->service) &&
	       service_roster_find(change->service, change->request.group, &roster);
}

/* A stored member list shows which topics a group reads. Only the leader knows of an active group without one. */
bool judge_runs(const struct change *change, const struct listed_group *group)
{
	return group->members > 0 ||
	       (!judge_has_roster(change) && service_has_members(change->service, change->request.group));
}

int judge_refuse_running(struct change *change)
{
	return clog_error_as(&change->failure, REFUSAL_GROUP_ACTIVE,
	                     "the group '%s' is active; stop its consumers first (a consumer that was killed stays in "
	                     "the group until its session times out)",
	                     change->request.group);
}

/* ---- The whole ---- */

static int compare_downwards(const void *one, const void *other)
{
	return *(const int32_t *)other - *(const int32_t *)one;
}

/* Lists the partitions to work on. A creation also looks at those that exist, to complete an interrupted one. */
static int choose_partitions(struct change *change)
{
	const struct service_topic_request *request = &change->request;
	const uint32_t present = service_topic_partitions(change->service, request->topic);
	const uint32_t wanted = request->partitions != 0 ? (uint32_t)request->partitions : MAX(present, 1u);
	char topic[SERVICE_LOG_NAME_SIZE];
	struct service_log log;
	int rc = 0;
	if (CREATES(change) && wanted < present)
		return clog_error_as(&change->failure, REFUSAL_FEWER_PARTITIONS,
		                     "the topic already has %" PRIu32 " partitions, and the number cannot be reduced",
		                     present);
	const int32_t lowest = CREATES(change) && wanted > present ? (int32_t)present : 0;
	for (int32_t i = lowest; rc == 0 && i < (int32_t)(CREATES(change) ? wanted : present); i++)
		rc = buffer_add(&change->partitions, &i, sizeof i);
	for (uint32_t slot = 0;
	     rc == 0 && request->kind == SERVICE_TOPIC_REMOVE && service_log_next(change->service, &slot, &log);) {
		const int32_t partition = service_topic_of(log.name, topic);
		if (strcmp(topic, request->topic) == 0 && partition >= (int32_t)present &&
		    partition < (int32_t)SERVICE_PARTITIONS_MAX)
			rc = buffer_add(&change->partitions, &partition, sizeof partition);
	}
	if (rc != 0)
		return clog_error_set(&change->failure, rc, "out of memory");
	change->count = change->partitions.size / sizeof(int32_t);
	if (change->count == 0)
		return check_no_topic(request, &change->failure);
	qsort(change->partitions.data, change->count, sizeof(int32_t), compare_downwards);
	if (service_partition(change->service, request->topic, 0, &log) == 0)
		change->first = log;
	return 0;
}

/* Checks the change as a whole: the topic must be removable, or the group must exist and be stopped, as needed. */
static int judge_topic(struct change *change)
{
	const struct service_topic_request *request = &change->request;
	struct listed_group group;
	const char *const obstacle = request->kind == SERVICE_TOPIC_REMOVE
	                                     ? service_topic_obstacle(change->service, request->topic)
	                                     : NULL;
	if (obstacle != NULL)
		return clog_error_as(&change->failure, REFUSAL_TOPIC_IN_USE, "%s", obstacle);
	const int rc = check_has_group(request) ? judge_find_group(change, &group) : 0;
	if (rc != 0)
		return rc == -ENOENT ? check_no_group(request, &change->failure)
		                     : clog_error_set(&change->failure, rc, "out of memory");
	return judge_needs_stop(request) && judge_runs(change, &group) ? judge_refuse_running(change) : 0;
}

static void judge_partitions(struct change *change)
{
	struct lane *lane = &change->lanes[0];
	char text[SERVICE_REASON_SIZE];
	struct service_state state;
	struct service_log log;
	uint32_t new_logs = 0;
	service_state(change->service, &state);
	for (size_t i = 0; i < change->count && change->failure.code == 0; i++) {
		plan_lane(change, lane, i);
		if (!plan_command(lane))
			continue;
		struct service_command *command = &lane->command;
		const int rc = gate_judge(change->caller, command);
		if (command->kind == SERVICE_CREATE_LOG)
			new_logs += change->first.compact ? 2 : 1;
		if (command->kind == SERVICE_COMPACT && command->on &&
		    service_log(change->service, command->log, &log) == 0)
			new_logs += !log.counts_twice;
		if (rc != 0)
			judge_fail(lane, rc, change->caller->refusal);
		else if (service_change_flaw(change->service, command, text) != NULL)
			judge_fail(lane, -EINVAL, NULL);
		else if (new_logs > state.log_room)
			judge_fail(lane, -EMLINK, NULL);
		else if (service_log_find(change->service, lane->name, &log) != 0)
			continue;
		else if (command->kind == SERVICE_REMOVE_LOG && service_log_start(&log) < log.next_offset)
			judge_fail(lane, -ENOTEMPTY, "the partition is not empty");
		else if (command->kind == SERVICE_TRIM && service_log_spares_keys(&log))
			judge_fail(lane, -EPERM, NULL);
	}
}

void judge_change(struct change *change)
{
	if (choose_partitions(change) == 0 && judge_topic(change) == 0)
		judge_partitions(change);
}
