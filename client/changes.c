#include "client/changes.h"

#include "service/readers/queue.h"

#include <sys/param.h>

const char *changes_method(const struct service_command *command)
{
	if (command->kind == SERVICE_RETAIN && (command->kept != 0 || command->retain.cap != 0))
		return "/clog.v1.Clog/ChangeRetention";
	if (command->kind == SERVICE_DELIVERY &&
	    (command->kept != 0 || service_delivery_level(&command->delivery) > SERVICE_QUEUE_LEVEL))
		return "/clog.v1.Clog/ChangeDelivery";
	return NULL;
}

/* The bits of the delivery settings that a request may reset. Members refuse unknown names, so a setting newer than
 * ChangeDelivery is included only if the cluster has its level, or if the reader has it set, which may show earlier. */
static unsigned liftable(struct service *service, uint32_t id)
{
	struct service_reader reader;
	struct service_state state;
	service_state(service, &state);
	const unsigned unknown = service_delivery_above(MAX(state.level, SERVICE_JOBS_LEVEL));
	const unsigned set = service_reader(service, id, &reader) == 0 ? service_delivery_settings(&reader.delivery)
	                                                               : 0;
	return (SERVICE_DELIVERY_ALL & ~unknown) | set;
}

void changes_add_delivery(struct service *service, const struct service_command *command, struct changes_parts *parts,
                          Clog__V1__ReaderRequest *request)
{
	struct service_delivery given = command->delivery, *delivery = &given;
	Clog__V1__Delivery *message = request->delivery = &parts->delivery;
	/* A change may name the dead-letter log alone. */
	const bool names_log = (command->kept & SERVICE_DELIVERY_DEAD_LETTER) == 0 &&
	                       (given.attempts != 0 || (command->kept & SERVICE_DELIVERY_ATTEMPTS) != 0);
	for (size_t i = 0; i < SERVICE_DELIVERY_ROWS; i++)
		if ((command->kept & service_delivery_fields[i].mask) != 0)
			service_delivery_set(&given, &service_delivery_fields[i], 0);
	clog__v1__delivery__init(message);
	SERVICE_DELIVERY_FIELDS(SERVICE_DELIVERY_TO_MESSAGE)
	if (!names_log)
		message->dead_letter_id = 0;
	else if (service_log(service, given.dead_letter, &parts->dead_letter) == 0)
		message->dead_letter = parts->dead_letter.name;
	if (changes_method(command) == NULL)
		return;
	const unsigned set = service_delivery_settings(&given) | (names_log ? SERVICE_DELIVERY_DEAD_LETTER : 0) |
	                     (given.in_flight != 0 ? SERVICE_DELIVERY_IN_FLIGHT : 0);
	request->n_lift = service_change_keys(liftable(service, command->reader) & ~command->kept & ~set, parts->lift);
	request->lift = (char **)parts->lift;
}

size_t changes_pack_retention(const struct service_command *command, struct service_log *log, unsigned char *body)
{
	Clog__V1__LogRequest request = CLOG__V1__LOG_REQUEST__INIT;
	struct service_retention given = command->retain;
	const char *lift[SERVICE_CHANGE_KEYS_MAX];
	service_retention_merge(&given, command->kept, &(struct service_retention){0});
	const unsigned zeros = (given.bytes == 0 ? SERVICE_RETAIN_BYTES : 0) |
	                       (given.time_ns == 0 ? SERVICE_RETAIN_AGE : 0);
	request.log = log->name;
	request.log_id = log->id;
	request.retain_bytes = given.bytes;
	request.retain_ns = given.time_ns;
	request.cap = given.cap;
	request.n_lift = service_change_keys(zeros & ~command->kept, lift);
	request.lift = (char **)lift;
	return clog__v1__log_request__pack(&request, body);
}

void changes_take(struct service *service, struct service_command *command, const Clog__V1__CommandResponse *response)
{
	command->lifted = 0;
	for (size_t i = 0; i < response->n_lifted; i++)
		command->lifted |= service_change_find(response->lifted[i]);
	service_change_merge(service, command);
}
