/* http_locks: lists and breaks the locks on a log's keys. */
#include "net/http/admin/admin.h"

#include "base/error/error.h"
#include "net/http/protocol/http_status.h"
#include "net/http/protocol/protocol.h"
#include "service/readers/queue.h"
#include "service/text/lock_text.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

void http_locks_tell(struct http_request *request)
{
	const struct service_command *command = &request->admin->command;
	const size_t count = service_lock_rows(command);
	struct json_out json = json_out_begin();
	json_out_array(&json, "locks");
	for (size_t i = 0; i < count; i++)
		service_lock_json(&json, request->http->service, &command->locks[i]);
	json_out_end(&json);
	json_out_number(&json, "omitted", command->lock_count - count);
	http_answer_json(request, 200, NULL, &json);
}

static void on_found(struct service_command *command, void *arg)
{
	struct http_request *request = arg;
	if (!http_request_answered(request))
		return;
	if (command->status != 0)
		http_answer_error(request, http_status_of_lookup(command->status), NULL);
	else
		http_locks_tell(request);
}

void http_locks_list(struct http_request *request)
{
	struct http_admin *admin = http_admin_create(request, SERVICE_FIND_LOCKS);
	if (admin == NULL)
		return;
	admin->command.locks = service_shared_rows()->locks;
	http_admin_ask(request, on_found);
}

int http_locks_take(struct http_target *target, struct clog_error *err)
{
	static_assert(sizeof target->name >= SERVICE_LOCK_KEY_MAX, "a locked key fits");
	if (target->key.data == NULL)
		return clog_error_set(err, -EINVAL, "missing query parameter 'name': expected the locked key");
	if (target->key.size > SERVICE_LOCK_KEY_MAX)
		return clog_error_set(err, -EINVAL, "the lock's key is too long (at most %u bytes)",
		                      SERVICE_LOCK_KEY_MAX);
	if (target->pid > UINT32_MAX)
		return clog_error_set(err, -EINVAL, "invalid query parameter 'pid': expected a process id");
	target->key.data = memcpy(target->name, target->key.data, target->key.size);
	return 0;
}

void http_locks_break(struct http_request *request)
{
	struct http_admin *admin = http_admin_create(request, SERVICE_BREAK_LOCKS);
	if (admin == NULL)
		return;
	admin->command.locks = service_shared_rows()->locks;
	admin->command.lock_key = request->target.key;
	admin->command.lock_pid = (uint32_t)request->target.pid;
	http_admin_start(request, NULL);
}
