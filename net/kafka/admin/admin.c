#include "net/kafka/admin/admin.h"

#include <assert.h>
#include <errno.h>

int admin_refuse(struct request *request, int16_t code, const char *sentence)
{
	const struct admin_item *now = &((struct admin *)request->state)->now;
	*now->error = code;
	if (now->message != NULL)
		*now->message = sentence;
	else if (sentence != NULL)
		conn_tell(request->connection, now->name, sentence);
	return SERVICE_DONE;
}

static int16_t code_of(const struct admin *admin, int status)
{
	if (status == -EPROTONOSUPPORT || status == -ENOTEMPTY || status == -EBUSY || status == -EPERM ||
	    status == -EOVERFLOW)
		return KAFKA_POLICY_VIOLATION;
	if (status == -EINVAL)
		return KAFKA_INVALID_REQUEST;
	if (codes_of(status) == KAFKA_NOT_LEADER_OR_FOLLOWER)
		return admin->elsewhere;
	return codes_of(status);
}

bool admin_begin(struct request *request, unsigned action, bool anywhere)
{
	const struct admin *admin = request->state;
	struct gate_caller *caller = &request->connection->caller;
	const char *const flaw = service_topic_flaw(admin->now.name);
	const int rc = flaw == NULL ? gate_check(caller, action, admin->now.name) : 0;
	if (flaw != NULL)
		admin_refuse(request, KAFKA_INVALID_TOPIC, flaw);
	else if (rc != 0)
		admin_refuse(request, code_of(admin, rc), request_copy(request, caller->refusal));
	else if (!request->confirmed)
		admin_refuse(request, admin->elsewhere, "this member cannot reach the leader");
	else if (listener_stopping(request->kafka) || (!anywhere && !listener_leads(request->kafka)))
		admin_refuse(request, admin->elsewhere, "this member is not the leader or is shutting down");
	return *admin->now.error == KAFKA_OK;
}

bool admin_find(struct request *request, int32_t partition, struct service_log *log)
{
	const struct admin *admin = request->state;
	if (topic_find(request->kafka, admin->now.name, partition, log) == 0)
		return true;
	admin_refuse(request, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, partition == 0 ? "no such topic" : "no such partition");
	return false;
}

static void resume(struct request *request);

int admin_command(struct request *request, struct service_command command)
{
	request->command = command;
	return request_command(request, resume);
}

int admin_configure(struct request *request)
{
	struct admin_item *now = &((struct admin *)request->state)->now;
	struct service_command command;
	struct service_log log;
	/* The topic may be hidden by this request, so admin_find would miss it. */
	if (service_partition(request->kafka->service, now->name, (int32_t)now->partition, &log) != 0)
		return admin_refuse(request, KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
		                    "a partition was removed while the request was in progress");
	if (admin_cleanup_next(&now->cleanup, &log, &now->phase, &command) ||
	    service_partition_inherit(&now->model, &log, &command))
		return admin_command(request, command);
	return SERVICE_DONE;
}

static void end_item(struct request *request)
{
	struct admin *admin = request->state;
	topic_reveal(&admin->now.hiding);
	admin->item++;
	admin->now = (struct admin_item){0};
}

static bool is_tolerated(const struct admin_item *now, const struct service_command *command)
{
	const int status = command->status;
	if (command->kind == SERVICE_CONFIGURE && now->storing == ADMIN_OPTIONAL &&
	    (status == -EPROTONOSUPPORT || status == -EOVERFLOW || status == -ENOSPC))
		return true;
	return status == 0 || status == now->tolerated;
}

static void note_command(struct request *request)
{
	struct admin *admin = request->state;
	admin->now.commands++;
	if (*admin->now.error == KAFKA_OK && !is_tolerated(&admin->now, &request->command))
		admin_refuse(request, code_of(admin, request->command.status), request_reason(request));
	if (*admin->now.error != KAFKA_OK && admin->now.first_created == 0)
		end_item(request);
}

static int take_step(struct request *request)
{
	const struct admin *admin = request->state;
	assert(admin->now.first <= admin->now.partition && admin->now.partition <= admin->now.partition_count);
	/* An item's first step overwrites `now`, which would leave a dangling link among the hidden topics. */
	assert(admin->now.commands > 0 || admin->now.hiding.place == NULL);
	const bool undoes = admin->now.first_created != 0 && *admin->now.error != KAFKA_OK;
	return undoes ? admin_undo_creation(request) : admin->step(request);
}

static void go_on(struct request *request)
{
	struct admin *admin = request->state;
	const uint64_t end_ns = uv_hrtime() + KAFKA_TURN_NS;
	while (admin->item < admin->item_count && !request->failed) {
		if (uv_hrtime() > end_ns) {
			request_wait(request, 0, go_on);
			return;
		}
		const int rc = take_step(request);
		if (rc == SERVICE_PENDING)
			return;
		if (rc == SERVICE_DONE)
			end_item(request);
		else
			note_command(request);
	}
	topic_reveal(&admin->now.hiding);
	request_respond(request);
}

static void resume(struct request *request)
{
	note_command(request);
	go_on(request);
}

int admin_pause(struct request *request)
{
	request_wait(request, listener_now(request->kafka) + UINT64_C(2) * KAFKA_TICK_MS, go_on);
	return SERVICE_PENDING;
}

void admin_run(struct request *request, uint32_t count, admin_step_cb step, int16_t elsewhere)
{
	*(struct admin *)request->state = (struct admin){.step = step, .item_count = count, .elsewhere = elsewhere};
	request_confirm(request, go_on);
}
