/* http_locks: lists the locks on a log's keys. */
#include "net/http/admin/admin.h"

#include "net/http/protocol/http_status.h"
#include "net/http/protocol/protocol.h"
#include "service/readers/queue.h"
#include "service/text/lock_text.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void on_found(struct service_command *command, void *arg)
{
	struct http_request *request = arg;
	if (!http_request_answered(request))
		return;
	const size_t count = service_lock_rows(command);
	char *text = command->status == 0 ? malloc((count + 1) * SERVICE_LOCK_TEXT_SIZE) : NULL;
	if (text == NULL) {
		http_answer_error(request, command->status != 0 ? http_status_of_lookup(command->status) : -ENOMEM,
		                  NULL);
		return;
	}
	char *end = stpcpy(text, "{\"locks\":[");
	for (size_t i = 0; i < count; i++)
		end = stpcpy(end + service_lock_json(request->http->service, &command->locks[i], end),
		             i + 1 < count ? "," : "");
	end += snprintf(end, SERVICE_LOCK_TEXT_SIZE / 2, "],\"omitted\":%" PRIu64 "}\n", command->lock_count - count);
	http_answer(request, 200, "application/json", NULL, text, (size_t)(end - text));
}

void http_locks_list(struct http_request *request)
{
	struct http_admin *admin = http_admin_create(request, SERVICE_FIND_LOCKS);
	if (admin == NULL)
		return;
	admin->command.locks = service_shared_rows()->locks;
	const int rc = service_command(request->http->service, &admin->command, on_found, request);
	request->pending = rc == SERVICE_PENDING;
	if (rc < 0)
		http_answer_error(request, rc, NULL);
}
