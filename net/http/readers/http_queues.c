/* http_queues: lists of readers across all logs: the work queues, and those that have a dead-letter log. They hold only
 * replicated figures, so they cost no request to the leader for each log. */
#include "net/http/private.h"

#include "net/http/protocol/protocol.h"
#include "service/readers/activity.h"
#include "service/topic_admin/topic_admin.h"

/* Writes a reader's row, if it belongs in the list. Returns true if it left the row out for lack of rights. */
typedef bool (*print_cb)(struct json_out *json, const struct gate_caller *caller, const struct service_log *log,
                         const struct service_reader *reader);

static bool print_queue(struct json_out *json, const struct gate_caller *caller, const struct service_log *log,
                        const struct service_reader *reader)
{
	if (!service_reader_is_queue(caller->service, reader))
		return false;
	const int64_t dead = gate_activity(caller, reader).dead;
	json_out_object(json, NULL);
	json_out_string(json, "log", log->name);
	json_out_string(json, "reader", reader->name);
	json_out_bool(json, "paused", reader->paused);
	json_out_number(json, "lag", service_reader_lag(log, reader));
	json_out_number(json, "failing", reader->failing);
	json_out_number(json, "waiting", reader->waiting);
	if (dead == SERVICE_NOT_KNOWN)
		json_out_null(json, "dead");
	else
		json_out_signed(json, "dead", dead);
	json_out_end(json);
	return false;
}

static bool print_dead_letters(struct json_out *json, const struct gate_caller *caller, const struct service_log *log,
                               const struct service_reader *reader)
{
	char name[SERVICE_LOG_NAME_SIZE];
	if (reader->delivery.attempts == 0)
		return false;
	if (gate_dead_letter_name(caller, &reader->delivery, name)[0] == '\0')
		return true;
	json_out_object(json, NULL);
	json_out_string(json, "log", log->name);
	json_out_string(json, "reader", reader->name);
	json_out_string(json, "dead_letter", name);
	json_out_signed(json, "dead", service_dead_letters(caller->service, reader));
	json_out_end(json);
	return false;
}

static void list(struct http_request *request, print_cb print)
{
	const struct gate_caller *caller = &request->caller;
	struct service *service = request->http->service;
	struct service_log log;
	struct json_out json = json_out_begin();
	json_out_array(&json, "readers");
	bool withheld = gate_withheld(caller, SERVICE_WITHHELD_READERS);
	for (uint32_t slot = 0; service_log_next(service, &slot, &log);)
		for (struct service_reader reader = {0}; service_reader_next(service, log.id, reader.name, &reader);)
			withheld |= gate_has(caller, GATE_SEE_READERS, log.name) && print(&json, caller, &log, &reader);
	json_out_end(&json);
	topic_admin_end(&json, withheld, "readers");
	http_answer_json(request, 200, NULL, &json);
}

void http_queues_list(struct http_request *request)
{
	list(request, print_queue);
}

void http_queues_dead_letters(struct http_request *request)
{
	list(request, print_dead_letters);
}
