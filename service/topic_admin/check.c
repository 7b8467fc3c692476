#include "service/topic_admin/private.h"

#include <assert.h>

bool check_has_group(const struct service_topic_request *request)
{
	if (request->kind == SERVICE_TOPIC_FLAG)
		return service_command_row(request->flag)->subject == SERVICE_OF_READER;
	return request->kind == SERVICE_GROUP_SHOW || request->kind == SERVICE_GROUP_MOVE ||
	       request->kind == SERVICE_GROUP_REMOVE;
}

unsigned topic_admin_action(const struct service_topic_request *request)
{
	if (request->kind == SERVICE_GROUPS_LIST || request->kind == SERVICE_GROUP_SHOW)
		return GATE_SEE_READERS;
	if (!service_topic_changes(request))
		return GATE_ANY;
	if (request->kind == SERVICE_TOPIC_FLAG)
		return gate_action(request->flag);
	return check_has_group(request) ? GATE_READERS : AUTH_ADMIN;
}

/* Why the topic's name is invalid, or NULL. Listings include logs outside any topic, so reads accept any log's name. */
static const char *name_flaw(const struct service_topic_request *request)
{
	if (!service_topic_changes(request) && service_log_name_flaw(request->topic, strlen(request->topic)) == NULL)
		return NULL;
	return service_topic_flaw(request->topic);
}

int check_request(struct gate_caller *caller, const struct service_topic_request *request, struct clog_error *err)
{
	static_assert(SERVICE_PARTITIONS_MAX == 10000, "a sentence names it");
	const bool all = request->kind == SERVICE_TOPICS_LIST ||
	                 (request->kind == SERVICE_GROUPS_LIST && request->topic[0] == '\0');
	const char *flaw = all ? NULL : name_flaw(request);
	if (flaw == NULL && check_has_group(request))
		flaw = service_reader_name_flaw(request->group, strlen(request->group));
	if (flaw == NULL && request->partitions > SERVICE_PARTITIONS_MAX)
		flaw = "the number of partitions must be from 1 to 10,000";
	if (flaw != NULL)
		return clog_error_set(err, -EINVAL, "%s", flaw);
	if (request->kind == SERVICE_TOPIC_COUNT)
		return 0;
	const int rc = gate_check(caller, topic_admin_action(request), all ? NULL : request->topic);
	return rc == 0 ? 0 : gate_cause(caller, rc, err);
}

int check_no_topic(const struct service_topic_request *request, struct clog_error *err)
{
	return clog_error_as(err, REFUSAL_NO_SUCH_TOPIC, "the topic '%s' does not exist", request->topic);
}

int check_no_group(const struct service_topic_request *request, struct clog_error *err)
{
	return clog_error_as(err, REFUSAL_NO_SUCH_GROUP, "the topic '%s' has no group '%s'", request->topic,
	                     request->group);
}
