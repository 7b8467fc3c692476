/* Writes the JSON answers about topics and groups. It builds no tree, which for all logs would hold up appends. */
#include "service/topic_admin/private.h"

#include "service/topics/configs.h"

#include <stdio.h>

#define SECOND_NS 1000000000u

/* The rows of a list that a request asks for. */
struct page {
	size_t first, end;
};

static struct page page_of(const struct service_topic_request *request, size_t count)
{
	const size_t first = request->from < count ? (size_t)request->from : count;
	return (struct page){first,
	                     request->limit != 0 && request->limit < count - first ? first + request->limit : count};
}

void topic_admin_end(struct json_out *json, bool withheld, const char *field)
{
	if (withheld)
		json_out_strings(json, SERVICE_WITHHELD, &field, 1);
	json_out_end(json);
}

/* ---- Logs and topics ---- */

/* Totals over the readers of a log, or over the groups of a topic. */
struct readers_sum {
	size_t count, paused;
	uint64_t failing, max_lag;
	char slowest[SERVICE_LOG_NAME_SIZE];
};

static void add_reader(struct readers_sum *sum, const char *name, uint64_t lag, uint64_t failing, bool paused)
{
	if (sum->count++ == 0 || lag > sum->max_lag) {
		sum->max_lag = lag;
		memcpy(sum->slowest, name, strlen(name) + 1);
	}
	sum->failing += failing;
	sum->paused += paused;
}

static void print_readers(struct json_out *json, const struct readers_sum *sum)
{
	if (sum->count == 0)
		return;
	json_out_object(json, "readers");
	json_out_number(json, "count", sum->count);
	json_out_number(json, "max_lag", sum->max_lag);
	json_out_string(json, "slowest", sum->slowest);
	json_out_number(json, "failing", sum->failing);
	json_out_number(json, "paused", sum->paused);
	json_out_end(json);
}

static void print_retention(struct json_out *json, uint64_t bytes, uint64_t time_ns, uint64_t cap)
{
	json_out_object(json, "retention");
	json_out_number(json, "bytes", bytes);
	json_out_number(json, "seconds", time_ns / SECOND_NS);
	if (cap != 0)
		json_out_number(json, "cap", cap);
	json_out_end(json);
}

/* Writes the fields about compaction only for logs that are or were compacted, which keeps long lists short. */
static void print_compaction(struct json_out *json, const struct service_topic *sum)
{
	if (!sum->compact && !sum->expire_keys && !sum->mixed_flags && sum->compacted == 0)
		return;
	json_out_bool(json, "compact", sum->compact);
	json_out_bool(json, "expire_keys", sum->expire_keys);
	json_out_number(json, "kept_records", sum->kept_count);
	json_out_number(json, "kept_bytes", sum->kept_size);
	if (sum->mixed_flags)
		json_out_bool(json, "mixed_compaction", true);
}

/* Whether the caller has the right `observe`. The metrics show it readers' lags, so listings may show them too. */
static bool observes(const struct gate_caller *caller)
{
	return gate_has(caller, AUTH_OBSERVE, SERVICE_DEFAULT_LOG_NAME);
}

void topic_admin_print_log(struct json_out *json, const struct gate_caller *caller, const struct service_log *log)
{
	struct readers_sum sum = {0};
	struct service_topic alone = {0};
	json_out_object(json, NULL);
	json_out_string(json, "name", log->name);
	json_out_number(json, "id", log->id);
	json_out_number(json, "first_offset", log->first_offset);
	json_out_number(json, "next_offset", log->next_offset);
	json_out_number(json, "bytes", log->stream_end - log->stream_begin);
	print_retention(json, log->retain_bytes, log->retain_ns, log->cap);
	service_topic_add(&alone, log);
	print_compaction(json, &alone);
	if (log->compacted > 0)
		json_out_number(json, "start_offset", service_log_start(log));
	for (struct service_reader reader = {0}; service_reader_next(caller->service, log->id, reader.name, &reader);)
		add_reader(&sum, reader.name, service_reader_lag(log, &reader), reader.failing, reader.paused);
	const bool shows_readers = gate_has(caller, GATE_SEE_READERS, log->name) || observes(caller);
	if (shows_readers)
		print_readers(json, &sum);
	topic_admin_end(json, !shows_readers, "readers");
}

/* Writes a topic as a JSON object, and leaves that open for more fields. */
static void print_topic(struct json_out *json, const struct listing *listing, const struct listed_topic *topic)
{
	const struct service_topic *sum = &topic->sum;
	struct readers_sum readers = {0};
	json_out_object(json, NULL);
	json_out_string(json, "name", topic->name);
	json_out_number(json, "partitions", sum->partitions);
	json_out_number(json, "records", sum->records);
	json_out_number(json, "appended", sum->appended);
	json_out_number(json, "bytes", sum->bytes);
	print_retention(json, sum->retention.bytes, sum->retention.time_ns, sum->retention.cap);
	json_out_bool(json, "mixed_retention", sum->mixed);
	print_compaction(json, sum);
	for (size_t i = 0; i < topic->group_count; i++) {
		const struct listed_group *group = listing_group(listing, topic->first_group + i);
		if (group->partitions > 0)
			add_reader(&readers, group->name, group->lag, group->failing, group->paused > 0);
	}
	print_readers(json, &readers);
}

static void print_configs(struct json_out *json, struct service *service, const char *topic)
{
	struct service_configs_view view;
	size_t count = 0;
	service_configs_view(service, topic, &view);
	for (enum service_config config = 0; config < SERVICE_CONFIGS; config++) {
		const char *const no_effect = service_config_no_effect(config, view.policy);
		if (view.own.values[config] == NULL)
			continue;
		if (count++ == 0)
			json_out_array(json, "settings");
		json_out_object(json, NULL);
		json_out_string(json, "name", service_config_name(config));
		json_out_string(json, "value", view.own.values[config]);
		json_out_string(json, "effect", no_effect != NULL ? "none: " : "enforced");
		if (no_effect != NULL)
			json_out_more(json, no_effect);
		json_out_end(json);
	}
	if (count > 0)
		json_out_end(json);
}

/* ---- Groups ---- */

static const char *state_of(struct service *service, const struct listed_group *group)
{
	if (group->members > 0)
		return group->rebalancing ? "rebalancing" : "stable";
	return group->kafka && !service_knows_members(service) ? "unknown" : "empty";
}

/* Writes a consumer group as a JSON object, and leaves that open for more fields. */
static void print_group(struct json_out *json, const struct listing *listing, const struct listed_group *group)
{
	json_out_object(json, NULL);
	json_out_string(json, "topic", listing_topic(listing, group->topic)->name);
	json_out_string(json, "name", group->name);
	json_out_number(json, "lag", group->lag);
	json_out_number(json, "partitions", group->partitions);
	json_out_number(json, "failing", group->failing);
	json_out_number(json, "paused", group->paused);
	json_out_bool(json, "kafka", group->kafka);
	json_out_string(json, "state", state_of(listing->caller->service, group));
	json_out_number(json, "member_count", group->members);
	/* The state and the members are about Kafka's consumers. Any other reader has workers instead. */
	if (!group->kafka && group->workers != SERVICE_NOT_KNOWN)
		json_out_signed(json, "workers", group->workers);
}

static void print_groups(struct json_out *json, const struct listing *listing, struct page page)
{
	json_out_array(json, "groups");
	for (size_t i = page.first; i < page.end; i++) {
		print_group(json, listing, listing_group(listing, i));
		json_out_end(json);
	}
	json_out_end(json);
}

/* Writes a string that a Kafka client chose, with %XX for all but plain ASCII, so it is harmless on a terminal. */
static void print_text(struct json_out *json, const char *key, const char *text)
{
	json_out_string(json, key, "");
	for (const unsigned char *at = (const unsigned char *)text; *at != '\0'; at++) {
		char piece[sizeof "%XX"] = {(char)*at};
		if (*at < ' ' || *at > '~' || strchr("\"\\%", *at) != NULL)
			snprintf(piece, sizeof piece, "%%%02X", *at);
		json_out_more(json, piece);
	}
}

struct member_list {
	struct json_out *json;
	const char *topic;
};

static int print_member(void *arg, const struct service_consumer *member)
{
	struct member_list *list = arg;
	if (member->topic != NULL && strcmp(member->topic, list->topic) != 0)
		return 0;
	json_out_object(list->json, NULL);
	print_text(list->json, "id", member->id);
	print_text(list->json, "client_id", member->client_id);
	print_text(list->json, "host", member->host);
	json_out_array(list->json, "partitions");
	for (uint32_t i = 0; i < member->partition_count; i++)
		json_out_signed(list->json, NULL, member->partitions[i]);
	json_out_end(list->json);
	json_out_end(list->json);
	return 0;
}

static void print_offsets(struct json_out *json, const struct listing *listing,
                          const struct service_topic_request *request)
{
	const struct listed_topic *topic = listing_topic(listing, 0);
	const struct page page = page_of(request, topic->sum.partitions);
	struct service_reader reader;
	struct service_log log;
	json_out_array(json, "offsets");
	for (size_t i = page.first; i < page.end && listing_log(listing, topic, (uint32_t)i, &log); i++) {
		const bool exists = service_reader_find(listing->caller->service, log.id, request->group, &reader) == 0;
		json_out_object(json, NULL);
		json_out_number(json, "partition", i);
		json_out_string(json, "log", log.name);
		json_out_number(json, "next_offset", log.next_offset);
		if (exists)
			json_out_number(json, "offset", reader.offset);
		else
			json_out_null(json, "offset");
		json_out_number(json, "lag", exists ? service_reader_lag(&log, &reader) : 0);
		json_out_end(json);
	}
	json_out_end(json);
}

/* ---- The documents ---- */

static int list_topics(struct json_out *json, struct listing *listing, const struct service_topic_request *request)
{
	int rc = listing_add_all(listing, request->topic);
	const size_t count = listing_topic_count(listing);
	const struct page page = page_of(request, count);
	const bool all = observes(listing->caller);
	for (size_t i = 0; i < count; i++) {
		struct listed_topic *topic = listing_topic(listing, i);
		topic->shows_readers = (topic->shows_readers || all) && i >= page.first && i < page.end;
	}
	if (rc == 0)
		rc = listing_add_groups(listing, NULL, false);
	json_out_object(json, NULL);
	json_out_number(json, "count", count);
	json_out_array(json, "topics");
	for (size_t i = page.first; rc == 0 && i < page.end; i++) {
		print_topic(json, listing, listing_topic(listing, i));
		topic_admin_end(json, !listing_topic(listing, i)->shows_readers, "readers");
	}
	json_out_end(json);
	topic_admin_end(json, gate_withheld(listing->caller, SERVICE_WITHHELD_LOGS), "topics");
	return rc;
}

static int show_topic(struct json_out *json, struct listing *listing, const struct service_topic_request *request)
{
	struct listed_topic *topic = listing_topic(listing, 0);
	const struct page page = page_of(request, topic->sum.partitions);
	const bool consumes = topic->shows_readers;
	struct service_log log;
	topic->shows_readers = consumes || observes(listing->caller);
	const int rc = listing_add_groups(listing, NULL, consumes);
	if (rc != 0)
		return rc;
	print_topic(json, listing, topic);
	print_configs(json, listing->caller->service, topic->name);
	json_out_array(json, "logs");
	for (size_t i = page.first; i < page.end && listing_log(listing, topic, (uint32_t)i, &log); i++)
		topic_admin_print_log(json, listing->caller, &log);
	json_out_end(json);
	if (consumes)
		print_groups(json, listing, (struct page){0, listing_group_count(listing)});
	if (!topic->shows_readers)
		json_out_strings(json, SERVICE_WITHHELD, (const char *[]){"readers", "groups"}, 2);
	topic_admin_end(json, !consumes && topic->shows_readers, "groups");
	return 0;
}

static int list_groups(struct json_out *json, struct listing *listing, const struct service_topic_request *request)
{
	int rc = request->topic[0] == '\0' ? listing_add_all(listing, "") : 0;
	if (rc == 0)
		rc = listing_add_groups(listing, NULL, true);
	if (rc != 0)
		return rc;
	json_out_object(json, NULL);
	json_out_number(json, "count", listing_group_count(listing));
	print_groups(json, listing, page_of(request, listing_group_count(listing)));
	topic_admin_end(json, request->topic[0] == '\0' && gate_withheld(listing->caller, SERVICE_WITHHELD_READERS),
	                "groups");
	return 0;
}

static int show_group(struct json_out *json, struct listing *listing, const struct service_topic_request *request)
{
	struct service *service = listing->caller->service;
	struct member_list members = {json, request->topic};
	struct service_roster roster;
	int rc = listing_add_groups(listing, request->group, true);
	if (rc != 0 || listing_group_count(listing) == 0)
		return rc != 0 ? rc : -ENOENT;
	print_group(json, listing, listing_group(listing, 0));
	json_out_array(json, "members");
	if (listing_group(listing, 0)->members > 0 && service_roster_find(service, request->group, &roster))
		rc = service_roster_read(service, &roster, print_member, &members);
	json_out_end(json);
	print_offsets(json, listing, request);
	json_out_end(json);
	return rc;
}

static int count_partitions(struct json_out *json, struct listing *listing, const struct service_topic_request *request)
{
	const bool sees = gate_has(listing->caller, GATE_ANY, request->topic);
	json_out_object(json, NULL);
	if (sees)
		json_out_number(json, "partitions", service_topic_partitions(listing->caller->service, request->topic));
	else
		json_out_null(json, "partitions");
	topic_admin_end(json, !sees, "partitions");
	return 0;
}

static int print(struct json_out *json, struct listing *listing, const struct service_topic_request *request,
                 struct clog_error *err)
{
	static int (*const documents[])(struct json_out *, struct listing *, const struct service_topic_request *) = {
		[SERVICE_TOPICS_LIST] = list_topics,
		[SERVICE_TOPIC_SHOW] = show_topic,
		[SERVICE_GROUPS_LIST] = list_groups,
		[SERVICE_GROUP_SHOW] = show_group,
		[SERVICE_TOPIC_COUNT] = count_partitions};
	const bool of_one = request->kind != SERVICE_TOPICS_LIST && request->kind != SERVICE_TOPIC_COUNT &&
	                    request->topic[0] != '\0';
	int rc = of_one ? listing_add_one(listing, request->topic) : 0;
	if (rc == 0 && of_one && listing_topic_count(listing) == 0)
		return check_no_topic(request, err);
	if (rc == 0)
		rc = documents[request->kind](json, listing, request);
	if (rc == -ENOENT)
		return check_no_group(request, err);
	if (rc == -EMSGSIZE)
		return clog_error_set(err, rc, "too many groups to list at once; specify a topic");
	return rc;
}

int topic_admin_show(struct gate_caller *caller, const struct service_topic_request *request,
                     struct topic_answer *answer)
{
	struct listing listing = {.caller = caller};
	*answer = (struct topic_answer){0};
	int rc = check_request(caller, request, &answer->error);
	if (rc != 0)
		return rc;
	struct json_out json = {0};
	rc = print(&json, &listing, request, &answer->error);
	listing_finish(&listing);
	answer->json = json_out_finish(&json, "\n", &answer->size);
	if (rc == 0 && answer->json == NULL)
		rc = -ENOMEM;
	if (rc == 0)
		return 0;
	free(answer->json);
	answer->json = NULL;
	return answer->error.code != 0 ? rc : clog_error_usual(&answer->error, rc);
}
