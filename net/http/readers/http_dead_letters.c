/* http_dead_letters: lists the readers that have a dead-letter log, so that a client can tell which logs those are. */
#include "net/http/private.h"

#include "net/http/protocol/protocol.h"
#include "service/readers/activity.h"
#include "service/topic_admin/topic_admin.h"

/* Writes the log's readers that have a dead-letter log. Returns true if it left one out for lack of rights on that. */
static bool print_readers(struct json_out *json, const struct gate_caller *caller, const struct service_log *log)
{
	char name[SERVICE_LOG_NAME_SIZE];
	bool withheld = false;
	for (struct service_reader reader = {0}; service_reader_next(caller->service, log->id, reader.name, &reader);) {
		if (reader.delivery.attempts == 0 || !gate_has(caller, GATE_SEE_READERS, log->name))
			continue;
		if (gate_dead_letter_name(caller, &reader.delivery, name)[0] == '\0') {
			withheld = true;
			continue;
		}
		json_out_object(json, NULL);
		json_out_string(json, "log", log->name);
		json_out_string(json, "reader", reader.name);
		json_out_string(json, "dead_letter", name);
		json_out_signed(json, "dead", service_dead_letters(caller->service, &reader));
		json_out_end(json);
	}
	return withheld;
}

void http_dead_letters_list(struct http_request *request)
{
	struct service_log log;
	struct json_out json = json_out_begin();
	json_out_array(&json, "readers");
	bool withheld = gate_withheld(&request->caller, SERVICE_WITHHELD_READERS);
	for (uint32_t slot = 0; service_log_next(request->http->service, &slot, &log);)
		withheld |= print_readers(&json, &request->caller, &log);
	json_out_end(&json);
	topic_admin_end(&json, withheld, "readers");
	http_answer_json(request, 200, NULL, &json);
}
