#include "service/topics/topics.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* ---- Names ---- */

const char *service_topic_flaw(const char *topic)
{
	const size_t size = strlen(topic);
	if (size > SERVICE_TOPIC_SIZE_MAX || strpbrk(topic, "@%") != NULL)
		return "a topic name must be 1 to 249 characters from A-Z a-z 0-9 . _ - and must not start with a dot";
	return strcmp(topic, SERVICE_DEFAULT_LOG_NAME) == 0 ? NULL : service_log_name_flaw(topic, size);
}

const char *service_partition_name(const char *topic, int32_t partition, char name[SERVICE_LOG_NAME_SIZE])
{
	char digits[8], *first = digits + sizeof digits;
	const size_t size = strlen(topic);
	if (size > SERVICE_TOPIC_SIZE_MAX || partition < 0 || partition >= (int32_t)SERVICE_PARTITIONS_MAX)
		return NULL;
	/* Avoids snprintf, because this runs for each partition of each Kafka request. */
	*--first = '\0';
	for (int32_t rest = partition; rest > 0; rest /= 10)
		*--first = (char)('0' + rest % 10);
	if (partition > 0)
		*--first = '@';
	memcpy(mempcpy(name, topic, size), first, (size_t)(digits + sizeof digits - first));
	return name;
}

int32_t service_topic_of(const char *name, char topic[SERVICE_LOG_NAME_SIZE])
{
	const size_t size = strcspn(name, "@");
	*(char *)mempcpy(topic, name, size) = '\0';
	return name[size] == '\0' ? 0 : (int32_t)strtol(name + size + 1, NULL, 10);
}

bool service_topic_covers(const char *topic, const char *name)
{
	const size_t size = strlen(topic);
	return strncmp(name, topic, size) == 0 && (name[size] == '\0' || name[size] == '@');
}

/* ---- Logs ---- */

int service_partition(struct service *service, const char *topic, int32_t partition, struct service_log *log)
{
	char name[SERVICE_LOG_NAME_SIZE];
	return service_partition_name(topic, partition, name) != NULL ? service_log_find(service, name, log) : -ENOENT;
}

bool service_is_partition(struct service *service, const char *name, char topic[SERVICE_LOG_NAME_SIZE])
{
	struct service_log second;
	return service_topic_of(name, topic) > 0 || service_partition(service, topic, 1, &second) == 0;
}

/* The retention comes last. Before `compact` and `whole_parts` are set, it would drop records that they protect. */
bool service_partition_inherit(const struct service_log *first, const struct service_log *log,
                               struct service_command *command)
{
	static const enum service_command_kind flags[] = {SERVICE_LOG_FLAGS(SERVICE_FLAG_KIND)};
	for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++) {
		const struct service_command_row *const row = service_command_row(flags[i]);
		*command = (struct service_command){.kind = flags[i], .log = log->id, .on = true};
		if (service_flag_is_on(row, first, NULL) && !service_flag_is_on(row, log, NULL))
			return true;
	}
	*command = (struct service_command){
		.kind = SERVICE_RETAIN, .log = log->id, .retain = {first->retain_bytes, first->retain_ns, first->cap}};
	return (log->retain_bytes | log->retain_ns | log->cap) == 0 &&
	       service_retention_differs(&command->retain, 0, log);
}

/* The higher of two limits, where 0 means unlimited. */
static uint64_t higher_limit(uint64_t one, uint64_t other)
{
	return one == 0 || other == 0 ? 0 : one > other ? one : other;
}

void service_topic_add(struct service_topic *topic, const struct service_log *log)
{
	struct service_retention *retention = &topic->retention;
	if (topic->partitions++ == 0) {
		*retention = (struct service_retention){log->retain_bytes, log->retain_ns, log->cap};
		topic->compact = log->compact;
		topic->expire_keys = log->expire_keys;
	}
	topic->records += log->next_offset - log->first_offset + log->kept_count;
	topic->appended += log->next_offset;
	topic->bytes += service_log_size(log);
	topic->compacted += log->compacted;
	topic->kept_count += log->kept_count;
	topic->kept_size += log->kept_size;
	topic->mixed_flags |= topic->compact != log->compact || topic->expire_keys != log->expire_keys;
	topic->compact &= log->compact;
	topic->expire_keys &= log->expire_keys;
	topic->mixed = topic->mixed || retention->bytes != log->retain_bytes || retention->time_ns != log->retain_ns ||
	               retention->cap != log->cap;
	retention->cap = higher_limit(retention->cap, log->cap);
	retention->bytes = higher_limit(retention->bytes, log->retain_bytes);
	retention->time_ns = higher_limit(retention->time_ns, log->retain_ns);
}

struct service_topic service_topic(struct service *service, const char *topic)
{
	struct service_topic sum = {0};
	struct service_log log;
	while (service_partition(service, topic, (int32_t)sum.partitions, &log) == 0)
		service_topic_add(&sum, &log);
	return sum;
}

uint32_t service_topic_partitions(struct service *service, const char *topic)
{
	return service_topic(service, topic).partitions;
}

const char *service_topic_obstacle(struct service *service, const char *topic)
{
	struct service_log log, letters;
	if (strcmp(topic, SERVICE_DEFAULT_LOG_NAME) == 0)
		return "the default log 'log' cannot be removed";
	for (uint32_t slot = 0; service_log_next(service, &slot, &log);)
		for (struct service_reader reader = {0}; service_reader_next(service, log.id, reader.name, &reader);)
			if (reader.delivery.attempts != 0 &&
			    service_log(service, reader.delivery.dead_letter, &letters) == 0 &&
			    service_topic_covers(topic, letters.name))
				return "a reader sends its dead letters to this topic; change that reader's delivery "
				       "settings first";
	return NULL;
}
