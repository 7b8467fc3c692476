/* http_handled: which records a reader has handled, in order and out of order. */
#include "net/http/private.h"

#include "net/http/admin/admin.h"
#include "net/http/protocol/http_status.h"
#include "net/http/protocol/protocol.h"
#include "service/readers/queue.h"

static void found(struct service_command *command, void *arg)
{
	struct http_request *const request = arg;
	struct service_reader reader;
	if (!http_request_answered(request))
		return;
	if (command->status != 0) {
		http_answer_failure(request, command, http_status_of_lookup(command->status));
		return;
	}
	if (service_reader(request->http->service, command->marks_reader, &reader) != 0) {
		http_answer_refusal(request, REFUSAL_READER_REMOVED, NULL);
		return;
	}
	struct json_out json = json_out_begin();
	json_out_number(&json, "offset", reader.offset);
	json_out_array(&json, "ranges");
	size_t count = 0;
	for (; count < command->mark_count && command->marks[count].reader == reader.id; count++) {
		const struct service_mark *const mark = &command->marks[count].mark;
		if (mark->failures != 0)
			continue;
		json_out_object(&json, NULL);
		json_out_number(&json, "first", mark->offset);
		json_out_number(&json, "last", mark->offset + mark->count - 1);
		json_out_end(&json);
	}
	json_out_end(&json);
	if (count == command->mark_count && command->more_marks) {
		const struct service_mark *const last = &command->marks[count - 1].mark;
		json_out_number(&json, "next_offset", last->offset + last->count);
	}
	http_answer_json(request, 200, NULL, &json);
}

void http_handled_show(struct http_request *request)
{
	struct http_admin *const admin = request->admin;
	admin->command = (struct service_command){.kind = SERVICE_FIND_READERS,
	                                          .log = request->log,
	                                          .marks = service_shared_rows()->marks,
	                                          .marks_reader = admin->reader.id,
	                                          .marks_from = request->target.from};
	http_admin_ask(request, found);
}
