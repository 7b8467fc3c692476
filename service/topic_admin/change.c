/* A change goes through these stages:
 *
 *   synchronize   this member learns all that was committed before the request
 *   judge         every partition's first command is judged, and none is given
 *   ask holders   away from the leader, if the group must be stopped
 *   work          lanes take one partition each, and give it commands until it is as requested
 *   verify        a group must not have started meanwhile: it might have fetched its old offsets
 *
 * A partition's next command follows from its present state, so repeating a change is safe. The lowest partition waits
 * for all others. So a new topic appears complete, and one that could not be removed keeps its name. */
#include "service/topic_admin/change.h"

#include <assert.h>

/* ---- The end ---- */

static void finish(struct change *change)
{
	const struct clog_error *failure = &change->failure;
	struct topic_answer answer = {0};
	const size_t count = CREATES(change) ? service_topic_partitions(change->service, change->request.topic)
	                                     : change->count;
	if (failure->code == 0) {
		struct json_out json = json_out_begin();
		json_out_number(&json, "partitions", count);
		json_out_number(&json, "changed", change->changed);
		answer.json = json_out_finish(&json, "\n", &answer.size);
		if (answer.json == NULL)
			answer = (struct topic_answer){.error = {-ENOMEM, "the change was made, but the server ran out "
			                                                  "of memory while building the response"}};
	} else if (change->done == change->count && change->touched) {
		answer.error = *failure;
	} else if (change->touched || change->doubtful) {
		clog_error_wrap(
			&answer.error, failure,
			"cannot finish the change on %zu of %zu partitions: %s; repeat the request to finish it",
			change->count - change->done, change->count, failure->text);
	} else {
		clog_error_wrap(&answer.error, failure, "%s%s",
		                failure->code == -ENOENT ? "" : "nothing was changed: ", failure->text);
	}
	change->cb(&answer, change->arg);
	buffer_finish(&change->partitions);
	free(change);
}

/* Issues a read-only command before or after the work on the partitions. `then` is called even if it is refused. */
static void ask(struct change *change, struct service_command command, service_command_cb then)
{
	change->command = command;
	change->command.user = gate_user(change->caller);
	change->command.status = service_command(change->service, &change->command, then, change);
	if (change->command.status < 0)
		then(&change->command, change);
}

/* Whether the read-only command succeeded; if not, fails the change. It wrote nothing, so no outcome is unknown. */
static bool is_answered(struct change *change)
{
	const int status = service_unknown(change->command.status) ? -EHOSTUNREACH : change->command.status;
	if (status != 0 && change->touched)
		clog_error_set(&change->failure, status,
		               "the group was changed, but an active consumer could overwrite the change; cannot check "
		               "for active consumers: %s",
		               refusal_of(status)->sentence);
	else if (status != 0)
		clog_error_usual(&change->failure, status);
	return status == 0;
}

static void on_verified(struct service_command *command, void *arg)
{
	struct change *change = arg;
	struct listed_group group;
	const int rc = is_answered(change) ? judge_find_group(change, &group) : -EIO;
	if ((rc == 0 || rc == -ENOENT) && judge_runs(change, &group))
		clog_error_set(&change->failure, -EBUSY,
		               "the change may be overwritten because a consumer has just joined the group '%s'; stop "
		               "the consumers and try again",
		               change->request.group);
	finish(change);
}

/* ---- The work ---- */

/* Audits and counts the result of the lane's command. Returns false if it has failed. */
static bool take_outcome(struct lane *lane, int status)
{
	struct change *change = lane->change;
	const enum service_command_kind kind = lane->command.kind;
	memcpy(change->caller->log, lane->name, sizeof lane->name);
	memcpy(change->caller->key, lane->key, sizeof lane->key);
	change->caller->place = lane->place;
	gate_record(change->caller, &lane->command, status, NULL);
	change->touched = change->touched || status == 0;
	change->doubtful = change->doubtful || service_unknown(status);
	/* Another client has made the same change already, or has appended since our trim. Neither is a failure. */
	const bool overtaken = (status == -EEXIST && kind == SERVICE_CREATE_LOG) ||
	                       (status == -EIDRM && (kind == SERVICE_REMOVE_LOG || kind == SERVICE_REMOVE_READER)) ||
	                       (status == -ENOTEMPTY && change->request.force);
	if (status != 0 && !overtaken) {
		judge_fail(lane, status, NULL);
		return false;
	}
	lane->commands++;
	return true;
}

/* Stores the offset that the lane's search by time has found. Returns false if the search has failed. */
static bool take_place(struct lane *lane)
{
	const int status = lane->seek.status;
	lane->offset = lane->seek.record.offset;
	lane->placed = true;
	service_read_end(lane->change->service, &lane->seek);
	if (status != 0)
		judge_fail(lane, service_unknown(status) ? -EHOSTUNREACH : status, NULL);
	return status == 0;
}

static void on_command(struct service_command *command, void *arg);
static void on_sought(struct service_read *read, void *arg);

/* Issues the commands that the lane's partition needs. Returns true if it now waits for an answer. */
static bool step(struct lane *lane)
{
	struct change *change = lane->change;
	if (change->request.kind == SERVICE_GROUP_MOVE && change->request.place == SERVICE_AT_TIME && !lane->placed &&
	    plan_command(lane)) {
		lane->seek = (struct service_read){.kind = SERVICE_SEEK,
		                                   .log = lane->command.log,
		                                   .time_ns = change->request.time_ns,
		                                   .kept = true};
		const int rc = service_read(change->service, &lane->seek, on_sought, lane);
		if (rc < 0)
			judge_fail(lane, rc, NULL);
		if (rc != SERVICE_DONE || !take_place(lane))
			return rc == SERVICE_PENDING;
	}
	while (plan_command(lane)) {
		int rc = lane->commands < TOPIC_ADMIN_COMMANDS_MAX ? gate_judge(change->caller, &lane->command)
		                                                   : -ENOTEMPTY;
		if (rc != 0) {
			judge_fail(lane, rc,
			           rc == -ENOTEMPTY ? "new records keep arriving; stop the producers first"
			                            : change->caller->refusal);
			return false;
		}
		memcpy(lane->key, change->caller->key, sizeof lane->key);
		lane->place = change->caller->place;
		rc = service_command(change->service, &lane->command, on_command, lane);
		if (rc == SERVICE_PENDING || !take_outcome(lane, rc))
			return rc == SERVICE_PENDING;
	}
	change->done++;
	change->changed += lane->commands > 0;
	return false;
}

static bool may_begin_partition(const struct change *change)
{
	return change->failure.code == 0 &&
	       (change->begun + 1 < change->count || (change->begun < change->count && change->busy == 0));
}

/* Gives an idle lane further partitions, until one makes it wait. */
static void fill(struct change *change, struct lane *lane)
{
	while (may_begin_partition(change)) {
		plan_lane(change, lane, change->begun++);
		if (step(lane)) {
			change->busy++;
			return;
		}
	}
}

static void end_if_idle(struct change *change)
{
	if (change->busy > 0)
		return;
	if (change->failure.code == 0 && change->touched && judge_needs_stop(&change->request))
		ask(change, (struct service_command){.kind = SERVICE_FIND_READERS}, on_verified);
	else
		finish(change);
}

static void resume(struct lane *lane, bool succeeded)
{
	struct change *change = lane->change;
	if (succeeded && step(lane))
		return;
	change->busy--;
	fill(change, lane);
	end_if_idle(change);
}

static void on_command(struct service_command *command, void *arg)
{
	resume(arg, take_outcome(arg, command->status));
}

static void on_sought(struct service_read *read, void *arg)
{
	resume(arg, take_place(arg));
}

static void work(struct change *change)
{
	for (size_t i = 0; i < TOPIC_ADMIN_LANES; i++)
		fill(change, &change->lanes[i]);
	end_if_idle(change);
}

/* ---- Before the work ---- */

static void on_holders(struct service_command *command, void *arg)
{
	struct change *change = arg;
	if (is_answered(change) && command->holder_count > 0 &&
	    strcmp(command->holders[0].worker.name, SERVICE_GROUP_WORKER) == 0)
		judge_refuse_running(change);
	work(change);
}

/* A follower can detect an active group without a stored member list only by asking who holds its readers. */
static void ask_holders(struct change *change)
{
	struct service_reader reader;
	struct service_state state;
	struct service_log log;
	service_state(change->service, &state);
	const bool asks = change->failure.code == 0 && judge_needs_stop(&change->request) &&
	                  state.leader != state.self && !judge_has_roster(change);
	for (int32_t i = 0; asks && service_partition(change->service, change->request.topic, i, &log) == 0; i++) {
		if (service_reader_find(change->service, log.id, change->request.group, &reader) != 0)
			continue;
		ask(change,
		    (struct service_command){.kind = SERVICE_FIND_HOLDERS,
		                             .log = log.id,
		                             .reader = reader.id,
		                             .holders = service_shared_rows()->holders},
		    on_holders);
		return;
	}
	work(change);
}

static void on_synchronized(struct service_command *command, void *arg)
{
	struct change *change = arg;
	if (is_answered(change))
		judge_change(change);
	ask_holders(change);
}

int topic_admin_change(struct gate_caller *caller, const struct service_topic_request *request, topic_admin_cb cb,
                       void *arg, struct topic_answer *refusal)
{
	assert(service_topic_changes(request));
	*refusal = (struct topic_answer){0};
	int rc = check_request(caller, request, &refusal->error);
	if (rc != 0)
		return rc;
	struct change *change = malloc(sizeof *change);
	if (change == NULL)
		return clog_error_set(&refusal->error, -ENOMEM, "out of memory");
	*change = (struct change){.caller = caller,
	                          .service = caller->service,
	                          .request = *request,
	                          .cb = cb,
	                          .arg = arg,
	                          .command = {.kind = SERVICE_FIND_READERS, .user = gate_user(caller)}};
	rc = service_command(change->service, &change->command, on_synchronized, change);
	if (rc == SERVICE_PENDING)
		return rc;
	free(change);
	return clog_error_set(&refusal->error, rc, "nothing was changed: %s", refusal_of(rc)->sentence);
}
