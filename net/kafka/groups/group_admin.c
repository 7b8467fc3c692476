/* ListGroups, DescribeGroups and DeleteGroups. A group is known while it has members, or readers that it created in
 * logs that the caller may consume. A group that has readers only in other logs is not listed, and is denied by
 * name. Deleting a group takes the right on all its logs. */
#include "net/kafka/groups/coordinator.h"

#include "base/search/search.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define CLASSIC "classic" /* the type of all groups here */
#define EMPTY "Empty"     /* the state of a group that has offsets but no members */

static const char *const states[] = {
	[GROUP_GATHERING] = "PreparingRebalance", [GROUP_SYNCING] = "CompletingRebalance", [GROUP_STABLE] = "Stable"};

/* A reader that a group created. */
struct stored {
	const char *name;
	uint32_t log, reader;
};

struct survey {
	int16_t code;          /* the error code of the whole request */
	struct stored *stored; /* the groups' readers that the caller may use, sorted by name */
	uint32_t count;
	uint32_t withheld;    /* how many readers it may not use; these are sorted at the array's end */
	uint32_t group, next; /* DeleteGroups: the current group, and its next reader in `stored` */
	char name[SERVICE_LOG_NAME_SIZE];
	request_cb then;
};

static int compare(const void *one, const void *other)
{
	return strcmp(((const struct stored *)one)->name, ((const struct stored *)other)->name);
}

/* Collects the groups' readers from all logs into the survey. False if out of memory. */
static bool collect(struct request *request, struct survey *survey)
{
	struct service *service = request->kafka->service;
	struct service_log log;
	survey->stored = request_allocate(request, SERVICE_READERS_MAX * sizeof *survey->stored);
	if (survey->stored == NULL)
		return false;
	for (uint32_t slot = 0; service_log_next(service, &slot, &log);) {
		struct service_reader reader = {0};
		const bool shown = gate_has(&request->connection->caller, coordinator_action(request), log.name);
		while (survey->count + survey->withheld < SERVICE_READERS_MAX &&
		       service_reader_next(service, log.id, reader.name, &reader)) {
			if (!reader.of_group)
				continue;
			const uint32_t i = shown ? survey->count++ : SERVICE_READERS_MAX - ++survey->withheld;
			survey->stored[i] = (struct stored){request_copy(request, reader.name), log.id, reader.id};
			if (survey->stored[i].name == NULL)
				return false;
		}
	}
	qsort(survey->stored, survey->count, sizeof *survey->stored, compare);
	qsort(survey->stored + SERVICE_READERS_MAX - survey->withheld, survey->withheld, sizeof *survey->stored,
	      compare);
	return true;
}

static void on_confirmed(struct request *request)
{
	struct survey *survey = request->state;
	survey->code = coordinator_confirmed(request);
	if (survey->code == KAFKA_OK && !collect(request, survey))
		request_respond(request);
	else
		survey->then(request);
}

/* Fills in the request's survey, and calls then(request). */
static void begin_survey(struct request *request, request_cb then)
{
	struct survey *survey = request->state;
	survey->then = then;
	survey->code = coordinator_check(request);
	if (survey->code == KAFKA_OK)
		request_confirm(request, on_confirmed);
	else
		then(request);
}

static bool is_at(const struct survey *survey, uint32_t i)
{
	return i < survey->count && strcmp(survey->stored[i].name, survey->name) == 0;
}

/* Whether the current group has offsets that the caller may not see. */
static bool is_withheld(const struct survey *survey)
{
	return bsearch(&(struct stored){survey->name}, survey->stored + SERVICE_READERS_MAX - survey->withheld,
	               survey->withheld, sizeof *survey->stored, compare) != NULL;
}

/* Makes a group the current one: sets survey->name and survey->next. Returns Kafka's code. */
static int16_t turn_to(struct survey *survey, const char *id)
{
	if (!group_name_encode(id, survey->name))
		return KAFKA_INVALID_GROUP_ID;
	survey->next = SEARCH_FIRST(i, 0, survey->count, strcmp(survey->stored[i].name, survey->name) >= 0);
	return survey->code;
}

/* ---- ListGroups ---- */

#define FILTER_WORDS_MAX 64u /* further words of a filter are ignored; Kafka has eight states */

#define FILTER(F, A, m)                                                                                                \
	A(m, one_string, states, 4)                                                                                    \
	A(m, one_string, types, 5)
SCHEMA(filter, FILTER);

#define LISTED_GROUP(F, A, m)                                                                                          \
	F(m, STRING, id, 0)                                                                                            \
	F(m, STRING, protocol_type, 0)                                                                                 \
	F(m, STRING, state, 4)                                                                                         \
	F(m, STRING, type, 5)
SCHEMA(listed_group, LISTED_GROUP);

#define LISTED(F, A, m)                                                                                                \
	F(m, INT32, throttle_ms, 1)                                                                                    \
	F(m, INT16, error, 0)                                                                                          \
	A(m, listed_group, groups, 0)
SCHEMA(listed, LISTED);

/* Whether a filter contains the word. An empty filter matches everything. */
static bool passes(const struct one_string *words, uint32_t count, const char *word)
{
	for (uint32_t i = 0; i < count && i < FILTER_WORDS_MAX; i++)
		if (strcasecmp(words[i].value, word) == 0)
			return true;
	return count == 0;
}

static void add_listed(struct request *request, const char *name, const char *protocol_type, const char *state)
{
	const struct filter *asked = request->asked;
	struct listed *answer = request->answer;
	char id[SERVICE_LOG_NAME_SIZE];
	group_name_decode(name, id);
	if (passes(asked->states.items, asked->states.count, state) &&
	    passes(asked->types.items, asked->types.count, CLASSIC))
		answer->groups.items[answer->groups.count++] = (struct listed_group){request_copy(request, id),
		                                                                     protocol_type, state, CLASSIC};
}

static void list(struct request *request)
{
	const struct survey *survey = request->state;
	struct listed *answer = request->answer;
	/* Tools ask every broker and merge the answers, so a follower returns an empty list without an error. */
	if (survey->code != KAFKA_NOT_COORDINATOR)
		answer->error = survey->code;
	const struct group_table *table = survey->code == KAFKA_OK ? &request->kafka->coordinator->table : NULL;
	if (table != NULL && REQUEST_ARRAY(request, answer->groups, table->count + survey->count)) {
		answer->groups.count = 0;
		for (uint32_t i = 0; i < table->count; i++)
			add_listed(request, table->groups[i]->name, table->groups[i]->protocol_type,
			           states[group_phase(table->groups[i]->state)]);
		for (uint32_t i = 0; i < survey->count; i++)
			if ((i == 0 || compare(&survey->stored[i - 1], &survey->stored[i]) != 0) &&
			    group_find(table, survey->stored[i].name) == NULL)
				add_listed(request, survey->stored[i].name, GROUP_CONSUMER, EMPTY);
	}
	request_respond(request);
}

static void start_list(struct request *request)
{
	begin_survey(request, list);
}

const struct api group_admin_list_api = {
	"ListGroups", 16, 0, 5, 3, &filter_schema, &listed_schema, sizeof(struct survey), start_list};

/* ---- DescribeGroups ---- */

#define ASKED(F, A, m)                                                                                                 \
	A(m, one_string, groups, 0)                                                                                    \
	F(m, INT8, with_operations, 3)
SCHEMA(asked, ASKED);

#define DESCRIBED_MEMBER(F, A, m)                                                                                      \
	F(m, STRING, id, 0)                                                                                            \
	F(m, STRING, instance, 4, .nullable = true)                                                                    \
	F(m, STRING, client_id, 0)                                                                                     \
	F(m, STRING, host, 0)                                                                                          \
	F(m, BYTES, metadata, 0)                                                                                       \
	F(m, BYTES, assignment, 0)
SCHEMA(described_member, DESCRIBED_MEMBER);

#define DESCRIBED_GROUP(F, A, m)                                                                                       \
	F(m, INT16, error, 0)                                                                                          \
	F(m, STRING, id, 0)                                                                                            \
	F(m, STRING, state, 0)                                                                                         \
	F(m, STRING, protocol_type, 0)                                                                                 \
	F(m, STRING, protocol, 0)                                                                                      \
	A(m, described_member, members, 0)                                                                             \
	F(m, INT32, operations, 3)
SCHEMA(described_group, DESCRIBED_GROUP);

#define DESCRIBED(F, A, m)                                                                                             \
	F(m, INT32, throttle_ms, 1)                                                                                    \
	A(m, described_group, groups, 0)
SCHEMA(described, DESCRIBED);

static void describe_members(struct request *request, const struct group *group, struct described_group *to)
{
	const bool stable = group_phase(group->state) == GROUP_STABLE;
	to->state = states[group_phase(group->state)];
	to->protocol_type = group->protocol_type;
	to->protocol = stable ? group_metadata(group, group->members[0])->name : NULL;
	if (!REQUEST_ARRAY(request, to->members, group->count))
		return;
	for (uint32_t i = 0; i < group->count; i++) {
		const struct group_member *member = group->members[i];
		to->members.items[i] = (struct described_member){
			member->id, coordinator_instance(member), member->client_id, member->host,
			stable ? group_metadata(group, member)->data : (struct service_bytes){0}, member->assignment};
	}
}

static void describe(struct request *request)
{
	const struct asked *asked = request->asked;
	struct described *answer = request->answer;
	struct survey *survey = request->state;
	const uint32_t count = REQUEST_ARRAY(request, answer->groups, asked->groups.count) ? asked->groups.count : 0;
	const int32_t operations = apis_operations(request, asked->with_operations, APIS_GROUP, NULL);
	for (uint32_t i = 0; i < count; i++) {
		struct described_group *to = &answer->groups.items[i];
		to->id = asked->groups.items[i].value;
		to->error = turn_to(survey, to->id);
		to->operations = operations;
		struct group *group = to->error == KAFKA_OK
		                              ? group_find(&request->kafka->coordinator->table, survey->name)
		                              : NULL;
		/* A large group that is named many times would make the answer's size unbounded. */
		if (group != NULL && group->described) {
			to->error = KAFKA_INVALID_REQUEST;
		} else if (group != NULL) {
			group->described = true;
			describe_members(request, group, to);
		} else if (to->error == KAFKA_OK && !is_at(survey, survey->next) && is_withheld(survey)) {
			to->error = KAFKA_GROUP_AUTHORIZATION_FAILED;
		} else if (to->error == KAFKA_OK) {
			to->state = is_at(survey, survey->next) ? EMPTY : "Dead";
			to->protocol_type = is_at(survey, survey->next) ? GROUP_CONSUMER : NULL;
		}
	}
	for (uint32_t i = 0; survey->code == KAFKA_OK && i < request->kafka->coordinator->table.count; i++)
		request->kafka->coordinator->table.groups[i]->described = false;
	request_respond(request);
}

static void start_describe(struct request *request)
{
	begin_survey(request, describe);
}

const struct api group_admin_describe_api = {
	"DescribeGroups", 15, 0, 5, 5, &asked_schema, &described_schema, sizeof(struct survey), start_describe};

/* ---- DeleteGroups ---- */

#define DELETION(F, A, m) A(m, one_string, groups, 0)
SCHEMA_VIEW(deletion, asked, DELETION);

#define DELETED_GROUP(F, A, m)                                                                                         \
	F(m, STRING, id, 0)                                                                                            \
	F(m, INT16, error, 0)
SCHEMA(deleted_group, DELETED_GROUP);

#define DELETED(F, A, m)                                                                                               \
	F(m, INT32, throttle_ms, 0)                                                                                    \
	A(m, deleted_group, groups, 0)
SCHEMA(deleted, DELETED);

static void on_removed(struct request *request);

static void take_removal(struct request *request, struct deleted_group *group)
{
	const int status = request->command.status;
	group->error = coordinator_code(status == -EIDRM ? 0 : status);
}

/* Removes the current group's readers, one after the other. False while a command is pending. */
static bool remove_readers(struct request *request, struct deleted_group *group)
{
	struct survey *survey = request->state;
	while (group->error == KAFKA_OK) {
		if (group_find(&request->kafka->coordinator->table, survey->name) != NULL) {
			group->error = KAFKA_NON_EMPTY_GROUP;
		} else if (is_withheld(survey)) {
			group->error = KAFKA_GROUP_AUTHORIZATION_FAILED;
		} else if (!is_at(survey, survey->next)) {
			break;
		} else {
			struct stored *stored = &survey->stored[survey->next++];
			request->command = (struct service_command){
				.kind = SERVICE_REMOVE_READER, .log = stored->log, .reader = stored->reader};
			stored->reader = 0; /* remove it once, however often the group is named */
			if (request->command.reader == 0)
				group->error = KAFKA_INVALID_REQUEST;
			else if (request_command(request, on_removed) == SERVICE_PENDING)
				return false;
			else
				take_removal(request, group);
		}
	}
	return true;
}

static void delete_from_current(struct request *request)
{
	const struct asked *asked = request->asked;
	const struct deleted *answer = request->answer;
	struct survey *survey = request->state;
	for (; survey->group < asked->groups.count; survey->group++) {
		struct deleted_group *group = &answer->groups.items[survey->group];
		group->id = asked->groups.items[survey->group].value;
		group->error = turn_to(survey, group->id);
		const bool stored = group->error == KAFKA_OK && is_at(survey, survey->next);
		if (!remove_readers(request, group))
			return;
		if (group->error == KAFKA_OK && !stored)
			group->error = KAFKA_GROUP_ID_NOT_FOUND;
	}
	request_respond(request);
}

static void on_removed(struct request *request)
{
	const struct deleted *answer = request->answer;
	struct survey *survey = request->state;
	struct deleted_group *group = &answer->groups.items[survey->group];
	take_removal(request, group);
	if (!remove_readers(request, group))
		return;
	survey->group++;
	delete_from_current(request);
}

static void start_delete(struct request *request)
{
	const struct asked *asked = request->asked;
	struct deleted *answer = request->answer;
	if (REQUEST_ARRAY(request, answer->groups, asked->groups.count))
		begin_survey(request, delete_from_current);
	else
		request_respond(request);
}

const struct api group_admin_delete_api = {
	"DeleteGroups", 42, 0, 2, 2, &deletion_schema, &deleted_schema, sizeof(struct survey), start_delete};
