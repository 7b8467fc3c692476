/* A topic is the log of its name, and its further partitions are the logs NAME@1, NAME@2 and so on, up to the first gap. */
#include "net/kafka/private.h"

#include "base/chain/chain.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TOPIC_SIZE_MAX 249u /* bytes, as in Kafka; the partition's number fits after them */

const char *topic_flaw(const char *topic)
{
	const size_t size = strlen(topic);
	if (size > TOPIC_SIZE_MAX || strpbrk(topic, "@%") != NULL)
		return "a topic's name has 1 to 249 of A-Z a-z 0-9 . _ - and does not begin with a dot";
	return strcmp(topic, SERVICE_DEFAULT_LOG_NAME) == 0 ? NULL : service_log_name_flaw(topic, size);
}

const char *topic_log_name(const char *topic, int32_t partition, char name[SERVICE_LOG_NAME_SIZE])
{
	char digits[8], *first = digits + sizeof digits;
	const size_t size = strlen(topic);
	if (size > TOPIC_SIZE_MAX || partition < 0 || partition >= (int32_t)KAFKA_PARTITIONS_MAX)
		return NULL;
	/* By hand: this runs for each partition of each request. */
	*--first = '\0';
	for (int32_t rest = partition; rest > 0; rest /= 10)
		*--first = (char)('0' + rest % 10);
	if (partition > 0)
		*--first = '@';
	memcpy(mempcpy(name, topic, size), first, (size_t)(digits + sizeof digits - first));
	return name;
}

int32_t topic_of_log(const char *name, char topic[SERVICE_LOG_NAME_SIZE])
{
	const size_t size = strcspn(name, "@");
	*(char *)mempcpy(topic, name, size) = '\0';
	return name[size] == '\0' ? 0 : (int32_t)strtol(name + size + 1, NULL, 10);
}

void topic_hide(struct kafka *kafka, struct topic_hiding *hiding, const char *topic)
{
	hiding->topic = topic;
	CHAIN_JOIN(kafka->hidden, hiding, next, place);
}

void topic_reveal(struct topic_hiding *hiding)
{
	CHAIN_LEAVE(hiding, next, place);
}

static bool is_hidden(const struct kafka *kafka, const char *topic)
{
	const struct topic_hiding *hiding = kafka->hidden;
	while (hiding != NULL && strcmp(hiding->topic, topic) != 0)
		hiding = hiding->next;
	return hiding != NULL;
}

int topic_find(const struct kafka *kafka, const char *topic, int32_t partition, struct service_log *log)
{
	char name[SERVICE_LOG_NAME_SIZE];
	if (is_hidden(kafka, topic))
		return -ENOENT;
	return topic_log_name(topic, partition, name) != NULL ? service_log_find(kafka->service, name, log) : -ENOENT;
}

uint32_t topic_partitions(const struct kafka *kafka, const char *topic)
{
	struct service_log log;
	int32_t count = 0;
	while (topic_find(kafka, topic, count, &log) == 0)
		count++;
	return (uint32_t)count;
}

int16_t topic_check(struct request *request, unsigned action, const char *topic)
{
	if (topic_flaw(topic) != NULL)
		return KAFKA_INVALID_TOPIC;
	const int rc = gate_check(&request->connection->caller, action, topic);
	/* It ended while the request waited. The client logs in again, as in request.c. */
	if (rc != 0 && !request->connection->dropping && gate_token_has_ended(&request->connection->caller))
		conn_close(request->connection, OBSERVE_UNTRUSTED, "its token has expired or was revoked");
	return codes_of(rc);
}

/* ---- Creating ---- */

struct topic_creation {
	const char *topic;
	uint32_t first, partition; /* the latter is being created */
	request_cb then;
	char name[SERVICE_LOG_NAME_SIZE];
};

static void on_created(struct request *request);

static int create_next(struct request *request)
{
	struct topic_creation *creation = request->creation;
	topic_log_name(creation->topic, (int32_t)--creation->partition, creation->name);
	request->command = (struct service_command){.kind = SERVICE_CREATE_LOG, .name = creation->name};
	return request_command(request, on_created);
}

/* A higher partition that exists is left from an attempt that was interrupted, or another client is at the same work. */
static void on_created(struct request *request)
{
	const struct topic_creation *creation = request->creation;
	const int status = request->command.status;
	if (creation->partition == creation->first || (status != 0 && status != -EEXIST) ||
	    create_next(request) != SERVICE_PENDING)
		creation->then(request);
}

int topic_create(struct request *request, const char *topic, uint32_t first, uint32_t count, request_cb then)
{
	struct service_state state;
	struct service_log log;
	uint32_t missing = 0;
	if (request->creation == NULL)
		request->creation = request_allocate(request, sizeof *request->creation);
	/* A topic that cannot be completed would leave its partitions behind. */
	for (uint32_t i = first; i < count; i++)
		missing += topic_find(request->kafka, topic, (int32_t)i, &log) != 0;
	service_state(request->kafka->service, &state);
	const int rc = request->creation == NULL                      ? -ENOMEM
	               : is_hidden(request->kafka, topic)             ? -EAGAIN
	               : state.log_count + missing > SERVICE_LOGS_MAX ? -EMLINK
	                                                              : 0;
	request->command = (struct service_command){.kind = SERVICE_CREATE_LOG, .name = topic, .status = rc};
	request->denied = false;
	if (rc != 0)
		return rc;
	*request->creation = (struct topic_creation){topic, first, count, then};
	return create_next(request);
}
