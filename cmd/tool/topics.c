#include "cmd/tool/topics.h"

#include "base/error/error.h"
#include "client/client.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/target.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

struct service_topic_request topics_request(enum service_topic_kind kind, const char *topic, const char *group)
{
	struct service_topic_request request = {.kind = kind};
	snprintf(request.topic, sizeof request.topic, "%s", topic != NULL ? topic : "");
	snprintf(request.group, sizeof request.group, "%s", group != NULL ? group : "");
	return request;
}

uint64_t topics_number(const json_t *object, const char *key)
{
	return (uint64_t)json_integer_value(json_object_get(object, key));
}

/* ---- Asking ---- */

struct answer {
	json_t *json;
	int status;
	bool done;
};

static void take_answer(void *arg, int status, const char *text)
{
	struct answer *answer = arg;
	answer->json = status == 0 ? json_loads(text, 0, NULL) : NULL;
	answer->status = status == 0 && !json_is_object(answer->json) ? -EPROTO : status;
	answer->done = true;
}

/* The caller releases *json, also after an error. */
static int ask_once(struct remote *remote, const struct service_topic_request *request, json_t **json)
{
	struct answer answer = {0};
	uv_update_time(&remote->loop);
	answer.status = client_topics(remote->clients[0], request, take_answer, &answer);
	if (answer.status == 0)
		remote_wait(remote, &answer.done);
	*json = answer.json;
	return answer.status;
}

static int explain(struct remote *remote, const struct service_topic_request *request, int status,
                   struct clog_error *err)
{
	const struct clog_error *const cause = client_cause(remote->clients[0]);
	if (service_unknown(status) || status == -EHOSTUNREACH || status == -EPROTO || cause->text[0] == '\0')
		return remote_fail(remote, status,
		                   service_topic_changes(request)
		                           ? "the change may be incomplete (it is safe to run the command again)"
		                           : "the request failed",
		                   err);
	*err = *cause;
	err->code = status;
	if (status == -ENOTEMPTY && !request->force)
		clog_error_advise(err, status,
		                  "if you do mean this topic, add --force, which deletes its records for good");
	if (err->refusal == refusal_of(status)->refusal) /* the usual cause is not about a topic */
		err->refusal = REFUSAL_NONE;
	return CLOG_FAILED;
}

int topics_ask(struct remote *remote, const struct service_topic_request *request, json_t **answer,
               struct clog_error *err)
{
	static const char *const lists[SERVICE_TOPIC_KINDS] = {[SERVICE_TOPICS_LIST] = "topics",
	                                                       [SERVICE_TOPIC_SHOW] = "logs",
	                                                       [SERVICE_GROUPS_LIST] = "groups",
	                                                       [SERVICE_GROUP_SHOW] = "offsets"};
	const char *const list = request->limit == 0 ? lists[request->kind] : NULL;
	struct service_topic_request page = *request;
	if (list != NULL)
		page.limit = TOPICS_PAGE_ROWS;
	int rc = ask_once(remote, &page, answer);
	json_t *const rows = list != NULL ? json_object_get(*answer, list) : NULL;
	while (rc == 0 && rows != NULL && json_array_size(rows) == page.from + TOPICS_PAGE_ROWS) {
		json_t *more;
		page.from += TOPICS_PAGE_ROWS;
		rc = ask_once(remote, &page, &more);
		if (rc == 0 && json_array_extend(rows, json_object_get(more, list)) != 0)
			rc = -EPROTO;
		json_decref(more);
	}
	if (rc == 0)
		return CLOG_OK;
	json_decref(*answer);
	*answer = NULL;
	return explain(remote, request, rc, err);
}

/* ---- Hints ---- */

/* Sends a request, and returns the number at `key` in its answer, or 0 if the request fails. */
static uint64_t ask_number(struct remote *remote, struct service_topic_request request, const char *key)
{
	json_t *answer;
	request.limit = 1;
	const uint64_t number = ask_once(remote, &request, &answer) == 0 ? topics_number(answer, key) : 0;
	json_decref(answer);
	return number;
}

void topics_hint(struct remote *remote, const struct target *target, enum topics_use use)
{
	static const char *const wholes[] = {
		[TOPICS_READ] = "clog read --merge",  [TOPICS_STATUS] = "clog topic show",
		[TOPICS_READERS] = "clog group list", [TOPICS_CHANGE_READER] = "clog group",
		[TOPICS_TRIM] = "clog topic trim",    [TOPICS_RETAIN] = "clog topic retain",
		[TOPICS_REMOVE] = "clog topic remove"};
	char topic[SERVICE_LOG_NAME_SIZE];
	if (target->log == NULL)
		return;
	const int32_t partition = service_topic_of(remote_log(remote).name, topic);
	if (partition > 0 &&
	    (use == TOPICS_READ || use == TOPICS_STATUS || use == TOPICS_KEYED || use == TOPICS_READERS))
		return;
	uint64_t count;
	if (!early_partitions(remote, &count))
		count = ask_number(remote, topics_request(SERVICE_TOPIC_COUNT, topic, NULL), "partitions");
	if (count > 1 && use == TOPICS_KEYED)
		fprintf(stderr,
		        "clog: this command applies only to partition 0 of the topic '%s'; the other partitions are "
		        "the logs %s@1 to %s@%" PRIu64 "\n",
		        topic, topic, topic, count - 1);
	else if (count > 1 && (uint64_t)partition < count)
		fprintf(stderr,
		        "clog: this command applies only to partition %" PRId32 " of the topic '%s', which has %" PRIu64
		        " partitions%s; for the whole topic, use '%s%s%s'\n",
		        partition, topic, count,
		        use == TOPICS_REMOVE && (uint64_t)partition + 1 < count
		                ? " (Kafka clients will no longer see the higher-numbered partitions)"
		                : "",
		        wholes[use], use == TOPICS_CHANGE_READER ? "" : " ", use == TOPICS_CHANGE_READER ? "" : topic);
}

void topics_warn_of_members(struct remote *remote, const struct service_reader *reader)
{
	char topic[SERVICE_LOG_NAME_SIZE];
	service_topic_of(remote_log(remote).name, topic);
	if (reader->of_group &&
	    ask_number(remote, topics_request(SERVICE_GROUP_SHOW, topic, reader->name), "member_count") > 0)
		fprintf(stderr,
		        "clog: the Kafka group '%s' is active, and its next offset commit will undo this change; stop "
		        "its consumers first\n",
		        reader->name);
}
