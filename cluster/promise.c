/* The leader's side of request.c: it carries out what members ask, and answers once the entry is applied. */
#include "cluster/state.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define AT_THE_END UINT64_MAX /* a promised value: where the log ends when it is told */

/* A command that waits for a lookup. Its data follows it. */
struct parked {
	struct parked *next;
	uint64_t origin;
	struct message message;
};

void request_send_result(struct cluster *cluster, uint64_t member, const struct message_result *result,
                         const void *data, size_t size)
{
	struct message message = {.type = MESSAGE_RESULT,
	                          .term = core_term(cluster->core),
	                          .result = *result,
	                          .data = data,
	                          .size = size};
	if (result->status == 0)
		message.result.entry_term = log_term(cluster->log, result->entry);
	peer_send(cluster, member, &message);
}

static void deliver(struct cluster *cluster, uint64_t origin, const struct message_result *result)
{
	if (origin == 0)
		request_result(cluster, result);
	else
		request_send_result(cluster, origin, result, NULL, 0);
}

void request_answer(struct cluster *cluster, uint64_t origin, const struct message_result *result)
{
	peer_keep_answer(cluster, origin, result);
	deliver(cluster, origin, result);
}

static void refuse(struct cluster *cluster, uint64_t origin, uint64_t number, int status)
{
	const struct message_result result = {.number = number, .status = status};
	request_answer(cluster, origin, &result);
}

bool promise_add(struct cluster *cluster, struct request **list, const struct request *given)
{
	struct request *request = cluster->requests.count < REQUESTS_MAX ? malloc(sizeof *request) : NULL;
	if (request == NULL)
		return false;
	*request = *given;
	request->next = *list;
	*list = request;
	cluster->requests.count++;
	return true;
}

void promise_drop(struct cluster *cluster, struct request **list)
{
	struct request *request = *list;
	*list = request->next;
	cluster->requests.count--;
	free(request);
}

static void promise(struct cluster *cluster, const struct request *promised)
{
	if (promise_add(cluster, &cluster->requests.promised, promised))
		cluster->host->wake_soon(cluster->host);
}

void request_promise(struct cluster *cluster, uint64_t origin, uint64_t number, uint64_t value, uint64_t entry)
{
	const struct request request = {.origin = origin, .number = number, .value = value, .entry = entry};
	promise(cluster, &request);
}

/* Whether a change of the settings can be proposed. One that waited in a queue could undo what came after it was given
 * again: only those of this term are taken, and those are in order. */
static int admit_setting(struct cluster *cluster, const struct message *message, const struct control *control)
{
	int rc = settings_fit(cluster->machine.settings, control);
	if (rc != 0)
		return rc;
	if (message->term != core_term(cluster->core) || force_under_way(cluster) >= SETTINGS_MAX)
		return -EHOSTUNREACH;
	return room_admit_setting(cluster, (uint32_t)message->size);
}

static int take_control(struct cluster *cluster, const struct message *message, struct request *promised)
{
	struct control control;
	struct log_tail tail;
	/* A recovery is appended while the member is stopped, and never asked for. */
	if (control_decode(message->data, message->size, &control) != 0 || control.type == CONTROL_RECOVER)
		return -EINVAL;
	if (control.type == CONTROL_HOLDERS) {
		holders_answer(cluster, promised->origin, promised->number, control.reader);
		return -EALREADY;
	}
	if (command_concerns(cluster, &control))
		return command_take(cluster, message, &control, promised);
	log_tail(cluster->log, &tail);
	if (control.type == CONTROL_TRIM && control.offset > tail.next_offset)
		return -EINVAL;
	int rc = control.type == CONTROL_SETTING ? admit_setting(cluster, message, &control) : 0;
	if (control.type == CONTROL_SESSION)
		rc = room_admit(cluster, CONTROL_SIZE);
	if (rc == 0)
		rc = entries_propose(cluster, LOG_CONTROL, message->data, message->size);
	if (rc == 0)
		promised->value = promised->entry = tail.entry + 1;
	return rc;
}

/* Whether it was asked already, and is answered once its entry is applied. */
static bool is_promised(const struct cluster *cluster, uint64_t origin, uint64_t number)
{
	for (const struct request *request = cluster->requests.promised; request != NULL; request = request->next)
		if (request->origin == origin && request->number == number)
			return true;
	return false;
}

/* What finds no room is asked again. */
static void park(struct cluster *cluster, uint64_t origin, const struct message *message)
{
	struct parked *parked = cluster->requests.count < REQUESTS_MAX ? malloc(sizeof *parked + message->size) : NULL;
	struct parked **at = &cluster->requests.parked;
	while (*at != NULL && ((*at)->origin != origin || (*at)->message.request.number != message->request.number))
		at = &(*at)->next;
	if (parked == NULL || *at != NULL) {
		free(parked);
		return;
	}
	*parked = (struct parked){.origin = origin, .message = *message};
	parked->message.data = memcpy(parked + 1, message->data, message->size);
	*at = parked;
	cluster->requests.count++;
}

void promise_take(struct cluster *cluster, uint64_t origin, const struct message *message)
{
	uint64_t number = message->request.number;
	struct request promised = {.origin = origin, .number = number};
	int rc;
	if (is_promised(cluster, origin, number))
		return;
	switch (message->type) {
	case MESSAGE_END:
		echo_ask(cluster, origin, number);
		return;
	case MESSAGE_CONTROL:
		rc = take_control(cluster, message, &promised);
		break;
	case MESSAGE_JOIN:
		rc = member_join(cluster, message, &promised.entry);
		break;
	default:
		rc = member_change(cluster, message->request.member, message->request.change, &promised.entry);
		break;
	}
	/* It leads no more, or not for long: the next leader is asked. Or it has answered already. */
	if (rc == -EHOSTUNREACH || rc == -EALREADY)
		return;
	/* The member that it is about is not there. */
	if (rc == -EHOSTDOWN)
		rc = -EHOSTUNREACH;
	if (rc == -ENOMEM || rc == -ENOTRECOVERABLE)
		cluster_check(cluster, rc, "an entry could not be proposed");
	else if (rc == -EINPROGRESS)
		park(cluster, origin, message);
	else if (rc != 0)
		refuse(cluster, origin, number, rc);
	else
		promise(cluster, &promised);
}

void request_receive(struct cluster *cluster, const struct message *message)
{
	/* A question that has crossed its answer, or whose answer was lost, gets the same one. */
	const struct message_result *known = peer_kept_answer(cluster, message->from, message->request.number);
	if (known != NULL)
		request_send_result(cluster, message->from, known, NULL, 0);
	else if (cluster_ready(cluster) && !cluster->stopping)
		promise_take(cluster, message->from, message);
}

void promise_keep(struct cluster *cluster)
{
	struct request *kept = NULL;
	bool leads_on = cluster_leads(cluster) && !core_transferring(cluster->core);
	for (struct request **at = &cluster->requests.promised; *at != NULL;) {
		struct request *request = *at;
		/* Handing over has come to nothing, though the other one may stand for election yet. */
		if (request->entry == UINT64_MAX && leads_on) {
			request->entry = 0;
			request->status = -ETIMEDOUT;
		}
		if (request->entry > cluster->applied.entry) {
			at = &request->next;
			continue;
		}
		*at = request->next;
		request->next = kept;
		kept = request;
	}
	while (kept != NULL) {
		struct request *request = kept;
		struct service_log log;
		kept = request->next;
		served_log(cluster, SERVICE_DEFAULT_LOG, &log);
		const struct message_result result = {
			.number = request->number,
			.status = request->status,
			.value = request->value == AT_THE_END ? log.next_offset : request->value,
			.entry = request->value == AT_THE_END ? cluster->applied.entry : request->entry};
		cluster->requests.count--;
		/* Questions for the end are many, and harmless to repeat: they must not push out the commands' answers. */
		if (request->value == AT_THE_END)
			deliver(cluster, request->origin, &result);
		else
			request_answer(cluster, request->origin, &result);
		free(request);
	}
}

/* Empties the list of parked commands, and takes each of them again if asked to. */
static void unpark(struct cluster *cluster, bool again)
{
	struct parked *next = cluster->requests.parked;
	cluster->requests.parked = NULL;
	while (next != NULL) {
		struct parked *parked = next;
		next = parked->next;
		cluster->requests.count--;
		if (again && cluster->failure == 0 && cluster_ready(cluster) &&
		    peer_kept_answer(cluster, parked->origin, parked->message.request.number) == NULL)
			promise_take(cluster, parked->origin, &parked->message);
		free(parked);
	}
}

void promise_resume(struct cluster *cluster)
{
	unpark(cluster, true);
}

void promise_resign(struct cluster *cluster)
{
	/* Handing leadership over has come about. */
	for (struct request *request = cluster->requests.promised; request != NULL; request = request->next)
		if (request->entry == UINT64_MAX)
			request->entry = 0;
	promise_keep(cluster);
	echo_forget(cluster);
	promise_finish(cluster);
}

void promise_finish(struct cluster *cluster)
{
	unpark(cluster, false);
	while (cluster->requests.promised != NULL)
		promise_drop(cluster, &cluster->requests.promised);
}
