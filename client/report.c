/* report: asks a server for its part of `clog report`. */
#include "client/private.h"

#include "proto/clog.pb-c.h"

#include <errno.h>
#include <stdlib.h>

struct question {
	struct task task; /* first */
	client_report_cb cb;
	void *arg;
	unsigned char body[FRAMING_HEAD_SIZE];
};

static struct service_bytes bytes_of(ProtobufCBinaryData field)
{
	return (struct service_bytes){field.data, (uint32_t)field.len};
}

static void on_answer(struct task *task, int status)
{
	struct question *const question = (struct question *)task;
	Clog__V1__ReportResponse *const response = status == 0
	                                                   ? task_unpack(task, &clog__v1__report_response__descriptor)
	                                                   : NULL;
	if (response != NULL)
		question->cb(question->arg, 0, bytes_of(response->text), bytes_of(response->events));
	else
		question->cb(question->arg, status != 0 ? status : -EPROTO, (struct service_bytes){0},
		             (struct service_bytes){0});
	clog__v1__report_response__free_unpacked(response, NULL);
	exchange_finish(&task->exchange);
	free(question);
}

int client_report(struct client *client, client_report_cb cb, void *arg)
{
	static const struct task_kind kind = {.exchange = {.path = "/clog.v1.Clog/Report",
	                                                   .older = "reports",
	                                                   .answer_size_max = FRAMING_SIZE_MAX,
	                                                   .ended = task_ended},
	                                      .seed = true,
	                                      .reads = true,
	                                      .done = on_answer};
	const int refusal = client_task_refusal(client, &client_itself);
	if (refusal != 0)
		return refusal;
	struct question *const question = calloc(1, sizeof *question);
	if (question == NULL)
		return -ENOMEM;
	question->cb = cb;
	question->arg = arg;
	question->task.user = &client_itself;
	question->task.body = question->body; /* an empty message */
	question->task.body_size = sizeof question->body;
	task_begin(&question->task, client, &kind);
	return 0;
}
