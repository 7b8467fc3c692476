/* The documents are printed directly, since a tree of JSON for all logs would hold up appends. No valid name of a log
 * or a reader needs escaping. */
#include "service/topic_admin/private.h"

#include "service/topics/configs.h"

#include <inttypes.h>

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

void topic_admin_end(FILE *file, bool withheld, const char *names)
{
	if (withheld)
		fprintf(file, ",\"withheld\":[%s]", names);
	fputc('}', file);
}

/* ---- Logs and topics ---- */

/* The readers of a log, or the groups of a topic. */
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

static void print_readers(FILE *file, const struct readers_sum *sum)
{
	if (sum->count > 0)
		fprintf(file,
		        ",\"readers\":{\"count\":%zu,\"max_lag\":%" PRIu64 ",\"slowest\":\"%s\",\"failing\":%" PRIu64
		        ",\"paused\":%zu}",
		        sum->count, sum->max_lag, sum->slowest, sum->failing, sum->paused);
}

/* Only for what is or was compacted, which keeps a list of 10,000 plain logs short. */
static void print_compaction(FILE *file, const struct service_topic *sum)
{
	if (sum->compact || sum->expire_keys || sum->mixed_flags || sum->compacted > 0)
		fprintf(file, ",\"compact\":%s,\"expire_keys\":%s,\"kept_records\":%" PRIu64 ",\"kept_bytes\":%" PRIu64,
		        sum->compact ? "true" : "false", sum->expire_keys ? "true" : "false", sum->kept_count,
		        sum->kept_size);
	if (sum->mixed_flags)
		fputs(",\"mixed_compaction\":true", file);
}

/* Such a caller may read the readers' lags in the metrics. */
static bool observes(const struct gate_caller *caller)
{
	return gate_has(caller, AUTH_OBSERVE, SERVICE_DEFAULT_LOG_NAME);
}

void topic_admin_print_log(FILE *file, const struct gate_caller *caller, const struct service_log *log)
{
	struct readers_sum sum = {0};
	struct service_topic alone = {0};
	char cap[SERVICE_CAP_JSON_SIZE];
	fprintf(file,
	        "{\"name\":\"%s\",\"id\":%" PRIu32 ",\"first_offset\":%" PRIu64 ",\"next_offset\":%" PRIu64
	        ",\"bytes\":%" PRIu64 ",\"retention\":{\"bytes\":%" PRIu64 ",\"seconds\":%" PRIu64 "%s}",
	        log->name, log->id, log->first_offset, log->next_offset, log->stream_end - log->stream_begin,
	        log->retain_bytes, log->retain_ns / SECOND_NS, service_cap_json(log->cap, cap));
	service_topic_add(&alone, log);
	print_compaction(file, &alone);
	if (log->compacted > 0)
		fprintf(file, ",\"start_offset\":%" PRIu64, service_log_start(log));
	for (struct service_reader reader = {0}; service_reader_next(caller->service, log->id, reader.name, &reader);)
		add_reader(&sum, reader.name, service_reader_lag(log, &reader), reader.failing, reader.paused);
	const bool shows_readers = gate_has(caller, GATE_SEE_READERS, log->name) || observes(caller);
	if (shows_readers)
		print_readers(file, &sum);
	topic_admin_end(file, !shows_readers, "\"readers\"");
}

/* Leaves the object open. */
static void print_topic(FILE *file, const struct listing *listing, const struct listed_topic *topic)
{
	const struct service_topic *sum = &topic->sum;
	struct readers_sum readers = {0};
	fprintf(file,
	        "{\"name\":\"%s\",\"partitions\":%" PRIu32 ",\"records\":%" PRIu64 ",\"appended\":%" PRIu64
	        ",\"bytes\":%" PRIu64 ",\"retention\":{\"bytes\":%" PRIu64 ",\"seconds\":%" PRIu64
	        "%s},\"mixed_retention\":%s",
	        topic->name, sum->partitions, sum->records, sum->appended, sum->bytes, sum->retention.bytes,
	        sum->retention.time_ns / SECOND_NS,
	        service_cap_json(sum->retention.cap, (char[SERVICE_CAP_JSON_SIZE]){0}), sum->mixed ? "true" : "false");
	print_compaction(file, sum);
	for (size_t i = 0; i < topic->group_count; i++) {
		const struct listed_group *group = listing_group(listing, topic->first_group + i);
		if (group->partitions > 0)
			add_reader(&readers, group->name, group->lag, group->failing, group->paused > 0);
	}
	print_readers(file, &readers);
}

static void print_configs(FILE *file, struct service *service, const char *topic)
{
	struct service_configs_view view;
	size_t count = 0;
	service_configs_view(service, topic, &view);
	for (enum service_config config = 0; config < SERVICE_CONFIGS; config++) {
		const char *const no_effect = service_config_no_effect(config, view.policy);
		if (view.own.values[config] == NULL)
			continue;
		fprintf(file, "%s{\"name\":\"%s\",\"value\":\"", count++ > 0 ? "," : ",\"settings\":[",
		        service_config_name(config));
		for (const char *at = view.own.values[config]; *at != '\0'; at++)
			fprintf(file, "%s%c", *at == '"' || *at == '\\' ? "\\" : "", *at);
		fprintf(file, "\",\"effect\":\"%s%s\"}", no_effect != NULL ? "none: " : "enforced",
		        no_effect != NULL ? no_effect : "");
	}
	fputs(count > 0 ? "]" : "", file);
}

/* ---- Groups ---- */

static const char *state_of(struct service *service, const struct listed_group *group)
{
	if (group->members > 0)
		return group->rebalancing ? "rebalancing" : "stable";
	return group->kafka && !service_knows_members(service) ? "unknown" : "empty";
}

/* Leaves the object open. */
static void print_group(FILE *file, const struct listing *listing, const struct listed_group *group)
{
	fprintf(file,
	        "{\"topic\":\"%s\",\"name\":\"%s\",\"lag\":%" PRIu64 ",\"partitions\":%" PRIu32 ",\"failing\":%" PRIu64
	        ",\"paused\":%" PRIu32 ",\"kafka\":%s,\"state\":\"%s\",\"member_count\":%" PRIu32,
	        listing_topic(listing, group->topic)->name, group->name, group->lag, group->partitions, group->failing,
	        group->paused, group->kafka ? "true" : "false", state_of(listing->caller->service, group),
	        group->members);
	/* The state and the members are about Kafka's consumers. Any other reader has workers instead. */
	if (!group->kafka && group->workers != SERVICE_NOT_KNOWN)
		fprintf(file, ",\"workers\":%" PRId64, group->workers);
}

static void print_groups(FILE *file, const struct listing *listing, struct page page)
{
	fputs("\"groups\":[", file);
	for (size_t i = page.first; i < page.end; i++) {
		print_group(file, listing, listing_group(listing, i));
		fputs(i + 1 < page.end ? "}," : "}", file);
	}
	fputc(']', file);
}

/* A client may call itself anything. With %XX for all but plain ASCII, that is harmless in JSON and on a terminal. */
static void print_text(FILE *file, const char *key, const char *text)
{
	fprintf(file, "\"%s\":\"", key);
	for (const unsigned char *at = (const unsigned char *)text; *at != '\0'; at++) {
		if (*at < ' ' || *at > '~' || strchr("\"\\%", *at) != NULL)
			fprintf(file, "%%%02X", *at);
		else
			fputc(*at, file);
	}
	fputs("\",", file);
}

struct member_list {
	FILE *file;
	const char *topic;
	size_t count;
};

static int print_member(void *arg, const struct service_consumer *member)
{
	struct member_list *list = arg;
	if (member->topic != NULL && strcmp(member->topic, list->topic) != 0)
		return 0;
	fputs(list->count++ > 0 ? ",{" : "{", list->file);
	print_text(list->file, "id", member->id);
	print_text(list->file, "client_id", member->client_id);
	print_text(list->file, "host", member->host);
	fputs("\"partitions\":[", list->file);
	for (uint32_t i = 0; i < member->partition_count; i++)
		fprintf(list->file, "%s%" PRId32, i > 0 ? "," : "", member->partitions[i]);
	fputs("]}", list->file);
	return 0;
}

static void print_offsets(FILE *file, const struct listing *listing, const struct service_topic_request *request)
{
	const struct listed_topic *topic = listing_topic(listing, 0);
	const struct page page = page_of(request, topic->sum.partitions);
	struct service_reader reader;
	struct service_log log;
	fputs("\"offsets\":[", file);
	for (size_t i = page.first; i < page.end && listing_log(listing, topic, (uint32_t)i, &log); i++) {
		fprintf(file, "%s{\"partition\":%zu,\"log\":\"%s\",\"next_offset\":%" PRIu64, i > page.first ? "," : "",
		        i, log.name, log.next_offset);
		if (service_reader_find(listing->caller->service, log.id, request->group, &reader) == 0)
			fprintf(file, ",\"offset\":%" PRIu64 ",\"lag\":%" PRIu64 "}", reader.offset,
			        service_reader_lag(&log, &reader));
		else
			fputs(",\"offset\":null,\"lag\":0}", file);
	}
	fputc(']', file);
}

/* ---- The documents ---- */

static int list_topics(FILE *file, struct listing *listing, const struct service_topic_request *request)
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
	fprintf(file, "{\"count\":%zu,\"topics\":[", count);
	for (size_t i = page.first; rc == 0 && i < page.end; i++) {
		fputs(i > page.first ? "," : "", file);
		print_topic(file, listing, listing_topic(listing, i));
		topic_admin_end(file, !listing_topic(listing, i)->shows_readers, "\"readers\"");
	}
	fputc(']', file);
	topic_admin_end(file, gate_withheld(listing->caller, SERVICE_WITHHELD_LOGS), "\"topics\"");
	return rc;
}

static int show_topic(FILE *file, struct listing *listing, const struct service_topic_request *request)
{
	struct listed_topic *topic = listing_topic(listing, 0);
	const struct page page = page_of(request, topic->sum.partitions);
	const bool consumes = topic->shows_readers;
	struct service_log log;
	topic->shows_readers = consumes || observes(listing->caller);
	const int rc = listing_add_groups(listing, NULL, consumes);
	if (rc != 0)
		return rc;
	print_topic(file, listing, topic);
	print_configs(file, listing->caller->service, topic->name);
	fputs(",\"logs\":[", file);
	for (size_t i = page.first; i < page.end && listing_log(listing, topic, (uint32_t)i, &log); i++) {
		fputs(i > page.first ? "," : "", file);
		topic_admin_print_log(file, listing->caller, &log);
	}
	fputs(consumes ? "]," : "]", file);
	if (consumes)
		print_groups(file, listing, (struct page){0, listing_group_count(listing)});
	topic_admin_end(file, !consumes, topic->shows_readers ? "\"groups\"" : "\"readers\",\"groups\"");
	return 0;
}

static int list_groups(FILE *file, struct listing *listing, const struct service_topic_request *request)
{
	int rc = request->topic[0] == '\0' ? listing_add_all(listing, "") : 0;
	if (rc == 0)
		rc = listing_add_groups(listing, NULL, true);
	if (rc != 0)
		return rc;
	fprintf(file, "{\"count\":%zu,", listing_group_count(listing));
	print_groups(file, listing, page_of(request, listing_group_count(listing)));
	topic_admin_end(file, request->topic[0] == '\0' && gate_withheld(listing->caller, SERVICE_WITHHELD_READERS),
	                "\"groups\"");
	return 0;
}

static int show_group(FILE *file, struct listing *listing, const struct service_topic_request *request)
{
	struct service *service = listing->caller->service;
	struct member_list members = {file, request->topic};
	struct service_roster roster;
	int rc = listing_add_groups(listing, request->group, true);
	if (rc != 0 || listing_group_count(listing) == 0)
		return rc != 0 ? rc : -ENOENT;
	print_group(file, listing, listing_group(listing, 0));
	fputs(",\"members\":[", file);
	if (listing_group(listing, 0)->members > 0 && service_roster_find(service, request->group, &roster))
		rc = service_roster_read(service, &roster, print_member, &members);
	fputs("],", file);
	print_offsets(file, listing, request);
	fputc('}', file);
	return rc;
}

static int count_partitions(FILE *file, struct listing *listing, const struct service_topic_request *request)
{
	const bool sees = gate_has(listing->caller, GATE_ANY, request->topic);
	if (sees)
		fprintf(file, "{\"partitions\":%" PRIu32,
		        service_topic_partitions(listing->caller->service, request->topic));
	else
		fputs("{\"partitions\":null", file);
	topic_admin_end(file, !sees, "\"partitions\"");
	return 0;
}

static int print(FILE *file, struct listing *listing, const struct service_topic_request *request,
                 struct clog_error *err)
{
	static int (*const documents[])(FILE *, struct listing *, const struct service_topic_request *) = {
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
		rc = documents[request->kind](file, listing, request);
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
	FILE *file = open_memstream(&answer->json, &answer->size);
	rc = file != NULL ? print(file, &listing, request, &answer->error) : -ENOMEM;
	listing_finish(&listing);
	if (file != NULL) {
		const bool failed = fputc('\n', file) == EOF || ferror(file);
		if ((fclose(file) != 0 || failed || answer->json == NULL) && rc == 0)
			rc = -ENOMEM;
	}
	if (rc == 0)
		return 0;
	free(answer->json);
	answer->json = NULL;
	return answer->error.code != 0 ? rc : clog_error_set(&answer->error, rc, "%s", service_error(rc)->message);
}
