/* topics: requests about topics and groups, which the server carries out. */
#include "client/private.h"

#include "proto/clog.pb-c.h"
#include "service/topics/topics.h"

#include <errno.h>
#include <stdlib.h>

#define CHANGE_MS 60000u /* the deadline for a change, which may cover thousands of partitions */
#define COUNT_MS 1000u   /* the deadline for counting partitions, which is needed only for a hint */

struct question {
	struct task task; /* first, so that a task can be cast to its question */
	struct task_kind kind;
	client_topics_cb cb;
	void *arg;
	unsigned char body[];
};

static void on_answer(struct task *task, int status)
{
	struct question *question = (struct question *)task;
	Clog__V1__TopicResponse *response = NULL;
	if (status == 0 && (response = task_unpack(task, &clog__v1__topic_response__descriptor)) == NULL)
		status = -EPROTO;
	question->cb(question->arg, status, response != NULL ? response->json : NULL);
	clog__v1__topic_response__free_unpacked(response, NULL);
	exchange_finish(&task->exchange);
	free(question);
}

static Clog__V1__TopicRequest lay_out(const struct service_topic_request *request)
{
	Clog__V1__TopicRequest message = CLOG__V1__TOPIC_REQUEST__INIT;
	message.kind = (Clog__V1__TopicRequest__Kind)request->kind;
	message.topic = (char *)request->topic;
	message.group = (char *)request->group;
	message.from = request->from;
	message.limit = request->limit;
	message.partitions = request->partitions;
	message.force = request->force;
	message.retain_bytes = request->retention.bytes;
	message.retain_ns = request->retention.time_ns;
	message.cap = request->retention.cap;
	message.keep_bytes = (request->kept & SERVICE_RETAIN_BYTES) != 0;
	message.keep_age = (request->kept & SERVICE_RETAIN_AGE) != 0;
	if (request->kind == SERVICE_TOPIC_FLAG)
		message.flag = (char *)service_command_row(request->flag)->flag;
	message.on = request->on;
	message.place = (Clog__V1__TopicRequest__Place)request->place;
	message.time_ns = request->time_ns;
	return message;
}

int client_topics(struct client *client, const struct service_topic_request *request, client_topics_cb cb, void *arg)
{
	const bool changes = service_topic_changes(request), counts = request->kind == SERVICE_TOPIC_COUNT;
	const Clog__V1__TopicRequest message = lay_out(request);
	const size_t size = protobuf_c_message_get_packed_size(&message.base);
	const int refusal = client_task_refusal(client, &client_itself);
	if (refusal != 0)
		return refusal;
	struct question *question = calloc(1, sizeof *question + FRAMING_HEAD_SIZE + size);
	if (question == NULL)
		return -ENOMEM;
	/* A change is sent only once, so that a slow one is not started at a second server too. */
	question->kind = (struct task_kind){
		.exchange = {.path = "/clog.v1.Clog/Topics",
	                     .older = counts ? NULL : "the topic and group commands",
	                     .answer_size_max = FRAMING_SIZE_MAX,
	                     .ended = task_ended},
		.leader = !counts,
		.once = changes,
		.reads = !changes,
		.done = on_answer};
	question->task.user = &client_itself;
	question->cb = cb;
	question->arg = arg;
	framing_head((uint32_t)size, question->body);
	question->task.body = question->body;
	question->task.body_size = FRAMING_HEAD_SIZE +
	                           clog__v1__topic_request__pack(&message, question->body + FRAMING_HEAD_SIZE);
	if (changes || counts)
		question->task.deadline_ms = client_now(client) + (changes ? CHANGE_MS : COUNT_MS);
	task_begin(&question->task, client, &question->kind);
	return 0;
}
