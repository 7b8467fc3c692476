#include "service/topic_admin/private.h"

#include <stdint.h>

/* ---- Topics ---- */

static int compare_topics(const void *one, const void *other)
{
	return strcmp(((const struct listed_topic *)one)->name, ((const struct listed_topic *)other)->name);
}

static int compare_name(const void *name, const void *topic)
{
	return strcmp(name, ((const struct listed_topic *)topic)->name);
}

/* Finds a topic by name among the listing's first `count` topics, which must be sorted. */
static struct listed_topic *find_topic(const struct listing *listing, const char *name, size_t count)
{
	return count == 0 ? NULL
	                  : bsearch(name, listing->topics.data, count, sizeof(struct listed_topic), compare_name);
}

static void sort_topics(struct listing *listing)
{
	if (listing->topics.size > 0)
		qsort(listing->topics.data, listing_topic_count(listing), sizeof(struct listed_topic), compare_topics);
}

/* Adds the topic that begins with this log, without its further partitions. Rights are checked once, since a topic's
 * name covers all its partitions. */
static int add_topic(struct listing *listing, const struct service_log *log)
{
	struct listed_topic topic = {.log = log->id,
	                             .shows_readers = gate_has(listing->caller, GATE_SEE_READERS, log->name)};
	memcpy(topic.name, log->name, strlen(log->name) + 1);
	service_topic_add(&topic.sum, log);
	return buffer_add(&listing->topics, &topic, sizeof topic);
}

/* Adds the further partitions to a topic's totals, unless it has them. */
static void add_partitions(struct listing *listing, struct listed_topic *topic)
{
	struct service_log log;
	if (topic->sum.partitions > 1 || service_topic_flaw(topic->name) != NULL)
		return;
	while (service_partition(listing->caller->service, topic->name, (int32_t)topic->sum.partitions, &log) == 0)
		service_topic_add(&topic->sum, &log);
}

int listing_add_one(struct listing *listing, const char *name)
{
	struct service_log log;
	if (service_log_find(listing->caller->service, name, &log) != 0)
		return 0;
	const int rc = add_topic(listing, &log);
	if (rc == 0)
		add_partitions(listing, listing_topic(listing, listing_topic_count(listing) - 1));
	return rc;
}

/* Adds a log TOPIC@N to its topic, which is among the first `count`; or as a row of its own, if no topic has it. */
static int add_further(struct listing *listing, const struct service_log *log, size_t count)
{
	char name[SERVICE_LOG_NAME_SIZE];
	const uint32_t partition = (uint32_t)service_topic_of(log->name, name);
	struct listed_topic *const topic = find_topic(listing, name, count);
	if (topic != NULL)
		add_partitions(listing, topic);
	if (topic != NULL && partition < topic->sum.partitions)
		return 0;
	return gate_has(listing->caller, GATE_ANY, log->name) ? add_topic(listing, log) : 0;
}

int listing_add_all(struct listing *listing, const char *prefix)
{
	struct service *const service = listing->caller->service;
	const size_t size = strlen(prefix);
	bool further[SERVICE_LOG_SLOTS] = {0};
	struct service_log log;
	int rc = 0;
	for (uint32_t slot = 0; rc == 0 && service_log_next(service, &slot, &log);) {
		if (strncmp(log.name, prefix, size) != 0)
			continue;
		if (strchr(log.name, '@') != NULL)
			further[log.id % SERVICE_LOG_SLOTS] = true;
		else if (gate_has(listing->caller, GATE_ANY, log.name))
			rc = add_topic(listing, &log);
	}
	sort_topics(listing);
	const size_t count = listing_topic_count(listing);
	for (uint32_t slot = 0; rc == 0 && slot < SERVICE_LOG_SLOTS; slot++)
		if (further[slot] && service_log_at(service, slot, &log))
			rc = add_further(listing, &log, count);
	if (listing_topic_count(listing) > count)
		sort_topics(listing);
	return rc;
}

bool listing_log(const struct listing *listing, const struct listed_topic *topic, uint32_t partition,
                 struct service_log *log)
{
	struct service *service = listing->caller->service;
	if (partition == 0)
		return service_log(service, topic->log, log) == 0;
	return partition < topic->sum.partitions &&
	       service_partition(service, topic->name, (int32_t)partition, log) == 0;
}

/* ---- Groups. Each reader and each roster adds a row; rows of the same topic and name are then merged. ---- */

static int add_row(struct listing *listing, const char *name, struct listed_group row)
{
	memcpy(row.name, name, strlen(name) + 1);
	return listing_group_count(listing) < TOPIC_ADMIN_GROUPS_MAX ? buffer_add(&listing->groups, &row, sizeof row)
	                                                             : -EMSGSIZE;
}

static int add_reader(struct listing *listing, size_t topic, const struct service_log *log,
                      const struct service_reader *reader, bool members)
{
	const int64_t workers = members ? service_activity_now(listing->caller->service, reader).workers
	                                : SERVICE_NOT_KNOWN;
	return add_row(listing, reader->name,
	               (struct listed_group){.topic = topic,
	                                     .partitions = 1,
	                                     .paused = reader->paused,
	                                     .lag = service_reader_lag(log, reader),
	                                     .failing = reader->failing,
	                                     .workers = workers,
	                                     .kafka = reader->of_group});
}

static int add_readers(struct listing *listing, size_t index, const char *name, bool members)
{
	const struct listed_topic *topic = listing_topic(listing, index);
	struct service *service = listing->caller->service;
	struct service_log log;
	int rc = 0;
	for (uint32_t partition = 0; rc == 0 && listing_log(listing, topic, partition, &log); partition++)
		for (struct service_reader reader = {0};
		     rc == 0 && service_reader_next(service, log.id, reader.name, &reader);)
			if (name == NULL || strcmp(name, reader.name) == 0)
				rc = add_reader(listing, index, &log, &reader, members);
	return rc;
}

struct census {
	struct listing *listing;
	const char *name; /* the group whose member list is being read */
	size_t first_row; /* the first row that this group has added to the listing */
	uint32_t unread;  /* the group's members whose subscriptions cannot be decoded */
	bool rebalancing;
};

static int count_member(void *arg, const struct service_consumer *member)
{
	struct census *census = arg;
	struct listing *listing = census->listing;
	census->rebalancing = member->rebalancing;
	if (member->topic == NULL) {
		census->unread++;
		return 0;
	}
	struct listed_topic *topic = find_topic(listing, member->topic, listing_topic_count(listing));
	if (topic == NULL || !topic->shows_readers)
		return 0;
	if (topic->last_roster > census->first_row) {
		listing_group(listing, topic->last_roster - 1)->members++;
		return 0;
	}
	topic->last_roster = listing_group_count(listing) + 1;
	return add_row(listing, census->name,
	               (struct listed_group){.topic = (size_t)(topic - listing_topic(listing, 0)),
	                                     .members = 1,
	                                     .kafka = true,
	                                     .rebalancing = member->rebalancing});
}

/* Counts members with unknown subscriptions for each topic where the group has a reader. Rows are in topic order. */
static void count_unread(const struct census *census, size_t reader_rows)
{
	size_t last = SIZE_MAX;
	for (size_t i = 0; census->unread > 0 && i < reader_rows; i++) {
		struct listed_group *row = listing_group(census->listing, i);
		if (row->topic == last || strcmp(row->name, census->name) != 0)
			continue;
		last = row->topic;
		row->members = census->unread;
		row->kafka = true;
		row->rebalancing = census->rebalancing;
	}
}

static int add_rosters(struct listing *listing, const char *name)
{
	struct service *service = listing->caller->service;
	const size_t reader_rows = listing_group_count(listing);
	struct service_roster roster;
	int rc = 0;
	for (uint32_t i = 0; rc == 0 && service_roster(service, i, &roster); i++) {
		struct census census = {listing, roster.name, listing_group_count(listing)};
		if (name == NULL || strcmp(name, roster.name) == 0)
			rc = service_roster_read(service, &roster, count_member, &census);
		count_unread(&census, reader_rows);
		if (rc == -EBADMSG || rc == -EOPNOTSUPP)
			rc = 0;
	}
	return rc;
}

static int compare_groups(const void *left, const void *right)
{
	const struct listed_group *one = left, *other = right;
	return one->topic != other->topic ? (one->topic < other->topic ? -1 : 1) : strcmp(one->name, other->name);
}

static void merge_groups(struct listing *listing)
{
	const size_t rows = listing_group_count(listing);
	size_t count = 0;
	if (rows > 0)
		qsort(listing->groups.data, rows, sizeof(struct listed_group), compare_groups);
	for (size_t i = 0; i < rows; i++) {
		const struct listed_group row = *listing_group(listing, i);
		struct listed_group *last = count > 0 ? listing_group(listing, count - 1) : NULL;
		if (last == NULL || compare_groups(last, &row) != 0) {
			struct listed_topic *topic = listing_topic(listing, row.topic);
			if (topic->group_count++ == 0)
				topic->first_group = count;
			*listing_group(listing, count++) = row;
			continue;
		}
		last->partitions += row.partitions;
		last->members += row.members;
		last->paused += row.paused;
		last->lag += row.lag;
		last->failing += row.failing;
		last->workers = last->workers == SERVICE_NOT_KNOWN || row.workers == SERVICE_NOT_KNOWN
		                        ? SERVICE_NOT_KNOWN
		                        : last->workers + row.workers;
		last->kafka = last->kafka || row.kafka;
		last->rebalancing = last->rebalancing || row.rebalancing;
	}
	listing->groups.size = count * sizeof(struct listed_group);
}

int listing_add_groups(struct listing *listing, const char *name, bool members)
{
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < listing_topic_count(listing); i++)
		if (listing_topic(listing, i)->shows_readers)
			rc = add_readers(listing, i, name, members);
	if (rc == 0 && members)
		rc = add_rosters(listing, name);
	if (rc == 0)
		merge_groups(listing);
	return rc;
}

void listing_finish(struct listing *listing)
{
	buffer_finish(&listing->topics);
	buffer_finish(&listing->groups);
}
