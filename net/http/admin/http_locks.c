/* http_locks: lists the locks on a log's keys. */
#include "net/http/admin/admin.h"

#include "net/http/protocol/http_status.h"
#include "net/http/protocol/protocol.h"
#include "service/readers/queue.h"
#include "service/text/lock_text.h"

static void on_found(struct service_command *command, void *arg)
{
	struct http_request *request = arg;
	if (!http_request_answered(request))
		return;
	if (command->status != 0) {
		http_answer_error(request, http_status_of_lookup(command->status), NULL);
		return;
	}
	const size_t count = service_lock_rows(command);
	struct json_out json = json_out_begin();
	json_out_array(&json, "locks");
	for (size_t i = 0; i < count; i++)
		service_lock_json(&json, request->http->service, &command->locks[i]);
	json_out_end(&json);
	json_out_number(&json, "omitted", command->lock_count - count);
	http_answer_json(request, 200, NULL, &json);
}

void http_locks_list(struct http_request *request)
{
	struct http_admin *admin = http_admin_create(request, SERVICE_FIND_LOCKS);
	if (admin == NULL)
		return;
	admin->command.locks = service_shared_rows()->locks;
	http_admin_ask(request, on_found);
}
