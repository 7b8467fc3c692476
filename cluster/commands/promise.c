/* The leader's side of ask.c: carries out the members' requests, and answers each once its entry is applied. */
#include "cluster/state.h"

#include "cluster/queue/crews.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* A request that waits for a disk read, or for an earlier change of membership. Its data follows the struct. */
struct parked {
	struct parked *next;
	uint64_t origin, since_ms;
	struct message message;
};

static void deliver(struct cluster *cluster, uint64_t origin, const struct message_result *result)
{
	if (origin == 0)
		ask_result(cluster, result);
	else
		request_send_result(cluster, origin, result, NULL, 0);
}

static void answer(struct cluster *cluster, uint64_t origin, const struct message_result *result)
{
	assert(result->status <= 0); /* the positive VERDICT_* codes never leave the leader */
	peer_keep_answer(cluster, origin, result);
	deliver(cluster, origin, result);
}

/* Whether the request carries a command that is `once` (service/commands.def). */
static bool is_sent_once(const struct message *message)
{
	struct control control;
	if (message->type == MESSAGE_CHANGE)
		return message->request.change == CHANGE_TRANSFER;
	return message->type == MESSAGE_CONTROL && control_decode(message->data, message->size, &control) == 0 &&
	       control.type == CONTROL_BREAK;
}

/* Gives up a request that has had no effect here. One that is sent only once is refused, or its sender would wait for
 * the deadline and report an unknown outcome. Any other gets no answer, since an earlier copy may have had effect. */
static void decline(struct cluster *cluster, uint64_t origin, const struct message *message)
{
	if (is_sent_once(message))
		answer(cluster, origin, &(struct message_result){.number = message->request.number, .status = -EAGAIN});
}

/* Returns 0 if a change of a setting may be proposed. A delayed duplicate could undo a later change, so the leader
 * accepts only requests of its own term, which arrive in order. */
static int admit_setting(struct cluster *cluster, const struct message *message, const struct control *control)
{
	int rc = settings_fit(cluster->machine.settings, control);
	if (rc != 0)
		return rc;
	if (message->term != core_term(cluster->core) || force_under_way(cluster) >= SETTINGS_MAX)
		return VERDICT_IGNORE;
	return room_admit_setting(cluster, (uint32_t)message->size);
}

/* A command that makes no entry only reads the state, which is outdated at a deposed leader. So a majority confirms the
 * term before the answer. Leases allow for a deposed leader, and need no confirmation (readers/lease.h). */
static int take_command(struct cluster *cluster, const struct message *message, struct control *control,
                        struct request *promised)
{
	const uint64_t entry = cluster->machine.entry;
	const int rc = change_concerns(control) ? change_take(cluster, message, control, promised)
	                                        : command_take(cluster, message, control, promised);
	if (rc != 0 || cluster->machine.entry != entry || control->type == CONTROL_PLACES)
		return rc;
	echo_ask(cluster, promised);
	return VERDICT_ANSWERED;
}

static int take_control(struct cluster *cluster, const struct message *message, struct request *promised)
{
	struct control control;
	struct log_tail tail;
	/* Only `clog recover` appends a CONTROL_RECOVER, to a stopped member; no request may ask for one. */
	if (control_decode(message->data, message->size, &control) != 0 || control.type == CONTROL_RECOVER)
		return -EINVAL;
	if (control.type == CONTROL_FAILING || control.type == CONTROL_WAITING) {
		waiting_answer(cluster, promised->origin, promised->number, &control);
		return VERDICT_ANSWERED;
	}
	if (control.type == CONTROL_HOLDERS) {
		holders_answer(cluster, promised->origin, promised->number, &control);
		return VERDICT_ANSWERED;
	}
	if (control.type == CONTROL_LOCKS) {
		lock_list_answer(cluster, promised, control.log, message->request.sequence == LOCKS_WITH_MACHINES);
		return VERDICT_ANSWERED;
	}
	if (control.type == CONTROL_FENCE)
		return lock_fence_take(cluster, &control, promised);
	if (control.type == CONTROL_BREAK)
		return lock_break_take(cluster, message, &control, promised);
	if (control.type == CONTROL_CREWS) {
		crews_answer(cluster, promised->origin, promised->number, control.log);
		return VERDICT_ANSWERED;
	}
	if (change_concerns(&control) || command_concerns(cluster, &control))
		return take_command(cluster, message, &control, promised);
	log_tail(cluster->log, &tail);
	if (control.type == CONTROL_TRIM && control.offset > tail.next_offset)
		return -EINVAL;
	int rc = control.type == CONTROL_SETTING ? admit_setting(cluster, message, &control) : 0;
	if (control.type == CONTROL_SESSION)
		rc = room_admit(cluster, CONTROL_SIZE);
	if (rc == 0)
		rc = propose_entry(cluster, LOG_CONTROL, message->data, message->size);
	if (rc == 0)
		promised->value = promised->entry = tail.entry + 1;
	return rc;
}

static bool is_listed(const struct request *list, uint64_t origin, uint64_t number)
{
	for (const struct request *request = list; request != NULL; request = request->next)
		if (request->origin == origin && request->number == number)
			return true;
	return false;
}

/* Whether the leader has already decided this request, and waits for its entry or for a majority's confirmation. */
static bool is_promised(const struct cluster *cluster, uint64_t origin, const struct message *message)
{
	const uint64_t number = message->request.number;
	return is_listed(cluster->requests.promised, origin, number) ||
	       (message->type == MESSAGE_CONTROL &&
	        (is_listed(cluster->echo.asking, origin, number) || is_listed(cluster->echo.next, origin, number)));
}

/* Returns the link that points to a request in a list of waiting ones, or else the NULL link at the list's end. */
static struct parked **find_parked(struct parked **at, uint64_t origin, uint64_t number)
{
	while (*at != NULL && ((*at)->origin != origin || (*at)->message.request.number != number))
		at = &(*at)->next;
	return at;
}

/* Queues a copy of a request, once. Without room for it, it is declined. */
static void park(struct cluster *cluster, struct parked **list, uint64_t origin, const struct message *message)
{
	struct parked **at = find_parked(list, origin, message->request.number);
	if (*at != NULL)
		return;
	struct parked *parked = cluster->requests.count < REQUESTS_MAX ? malloc(sizeof *parked + message->size) : NULL;
	if (parked == NULL) {
		decline(cluster, origin, message);
		return;
	}
	*parked = (struct parked){.origin = origin, .since_ms = cluster_now(cluster), .message = *message};
	if (message->size > 0)
		parked->message.data = memcpy(parked + 1, message->data, message->size);
	*at = parked;
	cluster->requests.count++;
}

/* Acts on the outcome `rc` of a request: queues its answer until the entry is applied, refuses it, or ignores it. */
static void conclude(struct cluster *cluster, const struct request *promised, int rc)
{
	if (rc == VERDICT_NOT_LEADER || rc == VERDICT_IGNORE || rc == VERDICT_ANSWERED)
		return;
	if (propose_is_fatal(rc))
		propose_check(cluster, rc);
	else if (rc != 0)
		answer(cluster, promised->origin, &(struct message_result){.number = promised->number, .status = rc});
	else
		request_promise(cluster, promised);
}

/* Tries a change of membership or leadership. VERDICT_WAIT while an earlier change is uncommitted or the new leader
 * catches up. After half a deadline it refuses instead, so that the sender learns the reason before it times out. */
static int try_change(struct cluster *cluster, const struct message *message, uint64_t since_ms, uint64_t *entry)
{
	const bool transfer = message->request.change == CHANGE_TRANSFER;
	/* If this leader is not ready, a transfer waits here. Other changes are resent by their sender. */
	int rc = transfer ? VERDICT_WAIT : VERDICT_NOT_LEADER;
	if (cluster_ready(cluster))
		rc = member_change(cluster, message->request.member, message->request.change, entry);
	const bool late = cluster_now(cluster) - since_ms >= cluster->deadline_ms / 2;
	if (rc == VERDICT_WAIT && (late || !cluster_leads(cluster) || cluster->stopping))
		return transfer ? -EAGAIN : -EBUSY;
	return rc;
}

static void retry_changes(struct cluster *cluster)
{
	for (struct parked **at = &cluster->requests.changes; *at != NULL && cluster->failure == 0;) {
		struct parked *parked = *at;
		struct request promised = {.origin = parked->origin, .number = parked->message.request.number};
		*at = parked->next; /* a failure of the member would free the list */
		const int rc = try_change(cluster, &parked->message, parked->since_ms, &promised.entry);
		if (rc == VERDICT_WAIT) {
			*at = parked;
			at = &parked->next;
			continue;
		}
		cluster->requests.count--;
		free(parked);
		conclude(cluster, &promised, rc);
		at = &cluster->requests.changes;
	}
}

void promise_take(struct cluster *cluster, uint64_t origin, const struct message *message)
{
	uint64_t number = message->request.number;
	struct request promised = {.origin = origin, .number = number};
	struct parked **list = &cluster->requests.parked;
	int rc;
	if (is_promised(cluster, origin, message) || *find_parked(&cluster->requests.changes, origin, number) != NULL)
		return;
	switch (message->type) {
	case MESSAGE_END:
		promised.value = REQUEST_AT_THE_END;
		echo_take(cluster, message, &promised);
		return;
	case MESSAGE_CONTROL:
		rc = take_control(cluster, message, &promised);
		break;
	case MESSAGE_JOIN:
		rc = member_join(cluster, message, &promised.entry);
		rc = rc == VERDICT_WAIT ? -EBUSY : rc; /* a joining member retries by itself */
		break;
	default:
		list = &cluster->requests.changes;
		rc = try_change(cluster, message, cluster_now(cluster), &promised.entry);
		break;
	}
	if (rc == VERDICT_WAIT)
		park(cluster, list, origin, message);
	else
		conclude(cluster, &promised, rc);
}

void promise_receive(struct cluster *cluster, const struct message *message)
{
	/* A repeated request gets the same answer as before: that answer was lost, or is still on its way. */
	const struct message_result *known = peer_kept_answer(cluster, message->from, message->request.number);
	/* Accept changes of membership even before this leader is ready, since a transfer is never resent. */
	const bool takes = message->type == MESSAGE_CHANGE ? cluster_leads(cluster) : cluster_ready(cluster);
	if (known != NULL)
		request_send_result(cluster, message->from, known, NULL, 0);
	else if (takes && !cluster->stopping)
		promise_take(cluster, message->from, message);
	else
		decline(cluster, message->from, message);
}

void promise_keep(struct cluster *cluster)
{
	struct request *due = NULL;
	retry_changes(cluster);
	bool leads_on = cluster_leads(cluster) && !core_transferring(cluster->core);
	for (struct request **at = &cluster->requests.promised; *at != NULL;) {
		struct request *request = *at;
		/* The transfer of leadership has timed out, though its target may yet stand for election. */
		if (request->entry == UINT64_MAX && leads_on) {
			request->entry = 0;
			request->status = -ETIMEDOUT;
		}
		if (MAX(request->entry, early_awaited(cluster, request->early)) > cluster->applied.entry) {
			at = &request->next;
			continue;
		}
		*at = request->next;
		request->next = due;
		due = request;
	}
	while (due != NULL) {
		struct request *request = due;
		struct service_log log;
		due = request->next;
		served_log(cluster, SERVICE_DEFAULT_LOG, &log);
		const struct message_result result = {
			.number = request->number,
			.status = request->status,
			.value = request->value == REQUEST_AT_THE_END ? log.next_offset : request->value,
			.entry = request->value == REQUEST_AT_THE_END ? cluster->applied.entry : request->entry};
		cluster->requests.count--;
		/* Do not cache answers about the log's end: they are frequent and safe to repeat, and would evict the
		 * answers to commands. */
		if (request->value == REQUEST_AT_THE_END)
			deliver(cluster, request->origin, &result);
		else
			answer(cluster, request->origin, &result);
		free(request);
	}
}

static void retry(struct cluster *cluster, uint64_t origin, const struct message *message)
{
	if (cluster_ready(cluster))
		promise_take(cluster, origin, message);
	else
		decline(cluster, origin, message);
}

/* Empties a list of waiting requests. Passes each one that has not been answered to `handle`, unless that is NULL. */
static void unpark(struct cluster *cluster, struct parked **list,
                   void (*handle)(struct cluster *cluster, uint64_t origin, const struct message *message))
{
	struct parked *next = *list;
	*list = NULL;
	while (next != NULL) {
		struct parked *parked = next;
		next = parked->next;
		cluster->requests.count--;
		if (handle != NULL && cluster->failure == 0 &&
		    peer_kept_answer(cluster, parked->origin, parked->message.request.number) == NULL)
			handle(cluster, parked->origin, &parked->message);
		free(parked);
	}
}

void promise_resume(struct cluster *cluster)
{
	unpark(cluster, &cluster->requests.parked, retry);
}

void promise_resign(struct cluster *cluster)
{
	/* Losing the leadership means that a pending transfer (entry UINT64_MAX) has succeeded. */
	for (struct request *request = cluster->requests.promised; request != NULL; request = request->next)
		if (request->entry == UINT64_MAX)
			request->entry = 0;
	promise_keep(cluster);
	unpark(cluster, &cluster->requests.parked, decline);
	echo_forget(cluster);
	promise_finish(cluster);
	early_resign(cluster);
}

void promise_finish(struct cluster *cluster)
{
	unpark(cluster, &cluster->requests.parked, NULL);
	unpark(cluster, &cluster->requests.changes, NULL);
	while (cluster->requests.promised != NULL)
		request_drop(cluster, &cluster->requests.promised);
}
