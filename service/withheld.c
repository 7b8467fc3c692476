#include "service/service.h"

#include <inttypes.h>
#include <stdio.h>
#include <strings.h>

/* The name and the message for each bit of enum service_withheld, lowest bit first. */
static const struct {
	const char *name, *sentence;
} descriptions[] = {
	{"members", "the members' details are withheld: you need the right 'observe' on 'log'"},
	{"log", "the offsets, size and settings of 'log' are withheld: you have no right on that log"},
	{"logs", "the list is incomplete: logs on which you have no right are withheld"},
	{"readers", "readers and groups are withheld for the logs on which you lack the right 'read'"},
	{"dead_letter", "the dead-letter log is withheld: you have no right on it"},
	{"roles", "this member reports the health of the other members only to clients with the right 'observe'"},
};

bool service_withholds(const struct service *service, unsigned parts)
{
	return (service->withheld & parts) != 0;
}

bool service_withholds_log(const struct service *service, uint32_t log)
{
	return service->denial != NULL ||
	       (log == SERVICE_DEFAULT_LOG && service_withholds(service, SERVICE_WITHHELD_DEFAULT_LOG));
}

const char *service_withheld_name(enum service_withheld part)
{
	return descriptions[ffs((int)part) - 1].name;
}

const char *service_withheld_sentence(enum service_withheld part)
{
	return descriptions[ffs((int)part) - 1].sentence;
}

const char *service_member_field(const struct service *service, const struct service_member *member,
                                 enum service_member_field field, char room[SERVICE_FIELD_SIZE])
{
	const bool guessed = service_withholds(service, SERVICE_WITHHELD_ROLES) && member->state != SERVICE_LEADER;
	if (field == SERVICE_FIELD_ROLE)
		return guessed ? SERVICE_WITHHELD : service_role_name(member->role);
	if (field == SERVICE_FIELD_STATE) /* an unreachable state comes from the client itself, so it is not hidden */
		return guessed && member->state != SERVICE_UNREACHABLE ? SERVICE_WITHHELD
		                                                       : service_member_state_name(member->state);
	if (field != SERVICE_FIELD_ID && service_withholds(service, SERVICE_WITHHELD_MEMBERS))
		return SERVICE_WITHHELD;
	if (field == SERVICE_FIELD_ADDRESS || field == SERVICE_FIELD_VERSION)
		return field == SERVICE_FIELD_ADDRESS ? member->address : member->version;
	snprintf(room, SERVICE_FIELD_SIZE, "%" PRIu64,
	         field == SERVICE_FIELD_ID      ? member->id
	         : field == SERVICE_FIELD_MATCH ? member->match
	                                        : member->lag);
	return room;
}
