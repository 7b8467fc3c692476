/* The requests that clog lacks. They are not advertised, but a client that is pinned to a version of Kafka sends them
 * without asking. It gets an error that it can show, because it would treat a closed connection as a temporary fault.
 *
 * All messages here share one structure. Some answers have an error only for each item of the request, so they repeat
 * the decoded request with the errors filled in. */
#include "net/kafka/private.h"

#include <stdio.h>

struct item {
	struct {
		struct item *items;
		uint32_t count;
	} list, unread_list;
	const char *message, *name, *other_name, *none;
	struct service_bytes unread; /* receives any field that is ignored */
	int64_t zero;
	int32_t index;
	int16_t error;
	int8_t absent; /* -1, which stands for a structure that is null */
};

struct lacked {
	struct api api; /* must be first */
	int16_t code;
	const char *advice;
};

#define FIELD(type, member, ...) {SCHEMA_##type, offsetof(struct item, member), NULL, __VA_ARGS__, .label = #member}
#define OF(...) (&(const struct schema){sizeof(struct item), (const struct schema_field[]){__VA_ARGS__, {SCHEMA_END}}})
#define ARRAY(member, schema) {SCHEMA_ARRAY, offsetof(struct item, member), schema, .label = #member}
#define LIST(...) ARRAY(list, OF(__VA_ARGS__))
#define INDEXES ARRAY(list, (&(const struct schema){sizeof(struct item), OF_INDEX, true}))
#define OF_INDEX ((const struct schema_field[]){INDEX, {SCHEMA_END}})
#define NAMES ARRAY(list, (&(const struct schema){sizeof(struct item), OF_NAME, true}))
#define OF_NAME ((const struct schema_field[]){NAME, {SCHEMA_END}})
#define EMPTY {SCHEMA_ARRAY, offsetof(struct item, none), &nothing_schema, .label = "none"}
#define SKIP(type, ...) FIELD(type, unread, __VA_ARGS__)
#define SKIP_TEXT SKIP(STRING, 0, .nullable = true)
#define ZERO(type) FIELD(type, zero, 0)
#define THROTTLE ZERO(INT32)
#define ERROR FIELD(INT16, error, 0)
#define MESSAGE FIELD(STRING, message, 0, .nullable = true)
#define NAME FIELD(STRING, name, 0)
#define INDEX FIELD(INT32, index, 0)

#define ACL_LIST LIST(SKIP(INT8, 0), SKIP_TEXT, SKIP(INT8, 1), SKIP_TEXT, SKIP_TEXT, SKIP(INT8, 0), SKIP(INT8, 0))
#define ENTITY LIST(NAME, FIELD(STRING, other_name, 0, .nullable = true))
#define QUOTA_CHANGES ARRAY(unread_list, OF(SKIP(STRING, 0), SKIP(INT64, 0), SKIP(INT8, 0)))
#define SCRAM_CHANGES ARRAY(unread_list, OF(NAME, SKIP(INT8, 0), SKIP(INT32, 0), SKIP(BYTES, 0), SKIP(BYTES, 0)))
#define WITH_REASON OF(THROTTLE, ERROR, MESSAGE, EMPTY)

#define ACLS KAFKA_SECURITY_DISABLED, "use 'clog acl' to manage access"
#define SCRAM KAFKA_UNSUPPORTED_VERSION, "SCRAM is not implemented; use a client certificate or a token"
#define TOKENS KAFKA_DELEGATION_TOKEN_AUTH_DISABLED, "use 'clog token' to manage tokens"
#define QUOTAS KAFKA_UNSUPPORTED_VERSION, "quotas are not implemented"
#define PLACING KAFKA_UNSUPPORTED_VERSION, "the cluster's leader leads every partition"
#define TRANSACTIONS KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED, "transactions are not implemented"
#define OTHER KAFKA_UNSUPPORTED_VERSION, "inter-broker APIs and APIs newer than Kafka 2.8 are not implemented"

static void refuse(struct request *request);

#define ROW(name, key, newest, flexible, asked, answer) {name, key, 0, newest, flexible, asked, answer, 0, refuse}
static const struct lacked all[] = {
	{ROW("OffsetForLeaderEpoch", 23, 4, 4,
             OF(SKIP(INT32, 3), LIST(NAME, LIST(INDEX, SKIP(INT32, 2), SKIP(INT32, 0)))),
             OF(FIELD(INT32, zero, 2), LIST(NAME, LIST(ERROR, INDEX, FIELD(INT32, zero, 1), ZERO(INT64))))),
         OTHER},
	{ROW("AddOffsetsToTxn", 25, 4, 3, NULL, OF(THROTTLE, ERROR)), TRANSACTIONS},
	{ROW("EndTxn", 26, 4, 3, NULL, OF(THROTTLE, ERROR)), TRANSACTIONS},
	{ROW("DescribeAcls", 29, 3, 2, NULL, WITH_REASON), ACLS},
	{ROW("CreateAcls", 30, 3, 2, OF(ACL_LIST), OF(THROTTLE, LIST(ERROR, MESSAGE))), ACLS},
	{ROW("DeleteAcls", 31, 3, 2, OF(ACL_LIST), OF(THROTTLE, LIST(ERROR, MESSAGE, EMPTY))), ACLS},
	{ROW("DescribeDelegationToken", 41, 3, 2, NULL, OF(ERROR, EMPTY, THROTTLE)), TOKENS},
	{ROW("ElectLeaders", 43, 2, 2, NULL, OF(THROTTLE, FIELD(INT16, error, 1), EMPTY)), PLACING},
	{ROW("DescribeClientQuotas", 48, 1, 1, NULL, WITH_REASON), QUOTAS},
	{ROW("AlterClientQuotas", 49, 1, 1, OF(LIST(ENTITY, QUOTA_CHANGES), SKIP(INT8, 0)),
             OF(THROTTLE, LIST(ERROR, MESSAGE, ENTITY))),
         QUOTAS},
	{ROW("DescribeUserScramCredentials", 50, 0, 0, NULL, WITH_REASON), SCRAM},
	{ROW("AlterUserScramCredentials", 51, 0, 0, OF(LIST(NAME, SKIP(INT8, 0)), SCRAM_CHANGES),
             OF(THROTTLE, LIST(NAME, ERROR, MESSAGE))),
         SCRAM},
	{ROW("DescribeQuorum", 55, 1, 0, NULL, OF(ERROR, EMPTY)), OTHER},
	{ROW("UpdateFeatures", 57, 1, 0, NULL, WITH_REASON), OTHER},
	{ROW("DescribeProducers", 61, 0, 0, OF(LIST(NAME, INDEXES)),
             OF(THROTTLE, LIST(NAME, LIST(INDEX, ERROR, MESSAGE, EMPTY)))),
         OTHER},
	{ROW("UnregisterBroker", 64, 0, 0, NULL, OF(THROTTLE, ERROR, MESSAGE)), OTHER},
	{ROW("DescribeTransactions", 65, 0, 0, OF(NAMES),
             OF(THROTTLE,
                LIST(ERROR, NAME, FIELD(STRING, none, 0), ZERO(INT32), ZERO(INT64), ZERO(INT64), ZERO(INT16), EMPTY))),
         TRANSACTIONS},
	{ROW("ListTransactions", 66, 2, 0, NULL, OF(THROTTLE, ERROR, EMPTY, EMPTY)), TRANSACTIONS},
	{ROW("ConsumerGroupHeartbeat", LACKING_GROUP_HEARTBEAT, 1, 0, NULL,
             OF(THROTTLE, ERROR, MESSAGE, FIELD(STRING, none, 0, .nullable = true), ZERO(INT32), ZERO(INT32),
                FIELD(INT8, absent, 0))),
         KAFKA_UNSUPPORTED_VERSION, "set group.protocol=classic in the consumer"},
};

const struct api *lacking_at(size_t index)
{
	return index < sizeof all / sizeof all[0] ? &all[index].api : NULL;
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the tables */
static void fill(struct item *item, int16_t code, const char *message)
{
	item->error = code;
	item->absent = -1;
	item->message = message;
	for (uint32_t i = 0; i < item->list.count; i++)
		fill(&item->list.items[i], code, message);
}

static void refuse(struct request *request)
{
	const struct lacked *const lacked = (const struct lacked *)request->api;
	struct item *const answer = request->answer;
	char text[SERVICE_REASON_SIZE];
	snprintf(text, sizeof text, "clog does not support %s requests: %s", lacked->api.name, lacked->advice);
	conn_tell(request->connection, NULL, text);
	if (lacked->api.request != NULL)
		*answer = *(const struct item *)request->asked;
	if (answer->list.count == 0) /* credentials come in two lists */
		answer->list = answer->unread_list;
	fill(answer, lacked->code, request_copy(request, text));
	request_respond(request);
}
