#include "client/takes_queue.h"

#include "base/chain/chain.h"

#include <errno.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>

/* ---- Jobs ---- */

static int compare(const void *left, const void *right)
{
	const uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;
	return (a > b) - (a < b);
}

static struct job *find(struct queue *queue, uint64_t token)
{
	struct job *const *found = tfind(&token, &queue->tree, compare);
	return found != NULL ? *found : NULL;
}

int takes_jobs_create(struct queue *queue, struct service_take *take)
{
	if (find(queue, take->token) != NULL)
		return -EINVAL;
	struct job *job = malloc(sizeof *job);
	if (job == NULL)
		return -ENOMEM;
	*job = (struct job){
		.token = take->token, .offset = take->offset, .attempt = take->attempt, .queue = queue, .take = take};
	if (tsearch(job, &queue->tree, compare) == NULL) {
		free(job);
		return -ENOMEM;
	}
	CHAIN_JOIN(queue->jobs, job, next, place);
	pool_force(&queue->exchange.client->takes.pool, &take->user, &job->charge, 1);
	take->inner = job;
	return 0;
}

void takes_jobs_destroy(struct job *job)
{
	struct queue *queue = job->queue;
	if (job->take != NULL)
		job->take->inner = NULL;
	if (queue->walk == job)
		queue->walk = job->next;
	tdelete(job, &queue->tree, compare);
	CHAIN_LEAVE(job, next, place);
	pool_release(&job->charge);
	queue->used_ms = client_now(queue->exchange.client);
	free(job);
}

static void finish(struct job *job, int status)
{
	struct service_take *take = job->take;
	if (status != 0 && job->doubtful)
		status = -ETIMEDOUT;
	takes_jobs_destroy(job);
	if (take == NULL)
		return;
	take->state = SERVICE_TAKE_OVER;
	take->status = status;
	take->cb(take, take->arg);
}

void takes_jobs_finish_doomed(struct queue *queue)
{
	for (struct job *job = queue->jobs; job != NULL; job = queue->walk) {
		queue->walk = job->next;
		if (job->doom != 0)
			finish(job, job->doom);
	}
}

/* ---- Requests ---- */

static bool hands_back(const struct job *job)
{
	return job->confirming && job->word.kind != SERVICE_WORD_OK;
}

static bool puts_off(const struct job *job)
{
	return job->confirming && job->word.kind == SERVICE_WORD_RELEASE && job->word.pause_ns != 0;
}

void takes_jobs_say(struct job *job, Log__V1__WorkRequest__ActionCase action)
{
	struct queue *queue = job->queue;
	Log__V1__WorkRequest request = LOG__V1__WORK_REQUEST__INIT;
	Log__V1__Receipt receipt = LOG__V1__RECEIPT__INIT;
	unsigned char body[FRAMING_HEAD_SIZE + 128 + SERVICE_FAILURE_SIZE + CLIENT_LOG_SIZE];
	/* An answer waits for the next connection, if this one is about to be replaced. */
	if (queue->exchange.server == NULL || (job->confirming && queue->exchange.server->renew_ms != 0))
		return;
	if (!queue->named) {
		request.log = queue->log.name;
		request.reader_id = queue->reader;
		request.refusals = request.encoded = queue->named = true;
		request.relays = queue->relays;
	}
	if (action == ACTION(_NOT_SET)) {
		request.take = 1;
		request.token = job->token;
		request.at_once = job->take->at_once;
	} else {
		receipt.token = job->token;
		receipt.offset = job->offset;
		receipt.attempt = job->attempt;
		request.action_case = action;
		request.ok = &receipt; /* all actions share one pointer */
	}
	if (hands_back(job) && action != ACTION(RESUME)) {
		request.confirm = true;
		request.final = job->word.kind == SERVICE_WORD_FAIL;
	}
	if ((job->confirming && action == ACTION(FAILED)) || (puts_off(job) && queue->words == WORDS_ALL)) {
		request.reason = job->word.reason;
		request.pause_ns = job->word.pause_ns;
	}
	request.pid = job->take != NULL ? job->take->worker.pid : 0;
	job->sent = job->confirming && action != ACTION(RESUME);
	job->working = false;
	const size_t size = log__v1__work_request__pack(&request, body + FRAMING_HEAD_SIZE);
	framing_head((uint32_t)size, body);
	exchange_send(&queue->exchange, body, FRAMING_HEAD_SIZE + size);
}

void takes_jobs_introduce(struct job *job)
{
	static const Log__V1__WorkRequest__ActionCase actions[] = {[SERVICE_WORD_OK] = ACTION(OK),
	                                                           [SERVICE_WORD_RELEASE] = ACTION(UNSEEN),
	                                                           [SERVICE_WORD_RETRY] = ACTION(FAILED),
	                                                           [SERVICE_WORD_FAIL] = ACTION(FAILED)};
	const bool asks_first = puts_off(job) && job->queue->words == WORDS_NOT_KNOWN; /* the answer follows RESUMED */
	takes_jobs_say(job, asks_first          ? ACTION(RESUME)
	                    : job->confirming   ? actions[job->word.kind]
	                    : job->attempt == 0 ? ACTION(_NOT_SET)
	                    : job->working      ? ACTION(WORKING)
	                                        : ACTION(RESUME));
}

/* ---- Answers ---- */

static void give(struct job *job)
{
	struct service_take *take = job->take;
	job->deadline_ms = UINT64_MAX;
	take->offset = job->offset;
	take->attempt = job->attempt;
	take->state = SERVICE_TAKE_IN_HAND;
	view_learn(job->queue->exchange.client, job->queue->log.id, job->offset);
	take->cb(take, take->arg);
}

static int status_of(const Log__V1__WorkResponse *response)
{
	const int refusal = refusal_of_named(response->error, strlen(response->error))->code;
	switch (response->event) {
	case EVENT(ACKNOWLEDGED):
	case EVENT(HANDED_BACK):
		return 0;
	case EVENT(LOST):
		return -ECANCELED;
	case EVENT(UNKNOWN):
		return -ETIMEDOUT;
	case EVENT(EMPTY):
		return -ENODATA;
	default:
		return refusal != 0 ? refusal : -EPROTO;
	}
}

/* Ends a job that the server has taken back, with -EPROTONOSUPPORT if it was too old to obey the pause or `fail`. */
static void finish_handed_back(struct job *job)
{
	struct queue *queue = job->queue;
	const char *flaw = NULL;
	if (puts_off(job) && queue->words != WORDS_ALL)
		flaw = "the job was released without the requested delay because the server is too old; upgrade clogd";
	else if (queue->words == WORDS_OK && (job->word.kind == SERVICE_WORD_FAIL || job->word.pause_ns != 0))
		flaw = "the server is too old to support 'retry TIME' or 'fail', so a plain 'retry' was used instead; "
		       "upgrade clogd";
	if (flaw != NULL)
		client_say(queue->exchange.client, queue->exchange.server, flaw);
	job->doubtful = false;
	finish(job, flaw != NULL ? -EPROTONOSUPPORT : 0);
}

static void take_answer(struct job *job, const Log__V1__WorkResponse *response)
{
	const Log__V1__Receipt *receipt = response->receipt;
	const bool waits = job->take != NULL && job->take->state == SERVICE_TAKE_WAITING;
	if (response->event == EVENT(RESUMED)) {
		if (waits && job->attempt != 0)
			give(job);
		else if (job->confirming && !job->sent)
			takes_jobs_introduce(job);
	} else if (response->event == EVENT(LOST) && response->ok_may_pass && job->sent && !hands_back(job)) {
		return; /* this notice crossed our `ok` on the wire; the reply to the `ok` follows */
	} else if (response->event == EVENT(LOST) && job->moved && job->attempt != 0 && !job->confirming) {
		job->moved = false;
		takes_jobs_introduce(job); /* this succeeds if the record is still out under our token */
	} else if (status_of(response) == 0 &&
	           (!job->confirming || hands_back(job) != (response->event == EVENT(HANDED_BACK)))) {
		finish(job, -EPROTO);
	} else if (response->event == EVENT(HANDED_BACK)) {
		finish_handed_back(job);
	} else if (response->event != EVENT(RECORD)) {
		if (response->event == EVENT(REFUSED))
			client_say(job->queue->exchange.client, job->queue->exchange.server,
			           status_of(response) != -EPROTO
			                   ? refusal_of(status_of(response))->sentence
			                   : "the server refused to hand out a job and gave no reason");
		finish(job, status_of(response));
	} else if (response->record == NULL || response->record->offset != receipt->offset || receipt->attempt == 0) {
		finish(job, -EPROTO);
	} else if (waits && job->attempt == 0) {
		job->offset = receipt->offset;
		job->attempt = receipt->attempt;
		give(job);
	}
}

void takes_jobs_hear(struct queue *queue, const Log__V1__WorkResponse *response)
{
	struct job *job = find(queue, response->receipt->token);
	queue->words = response->puts_off ? WORDS_ALL : response->confirms ? WORDS_RETRY : WORDS_OK;
	if (job != NULL)
		take_answer(job, response);
}

void takes_jobs_finish_unconfirmed(struct queue *queue)
{
	for (struct job *job = queue->words == WORDS_OK ? queue->jobs : NULL; job != NULL; job = queue->walk) {
		queue->walk = job->next;
		if (job->sent && hands_back(job))
			finish_handed_back(job);
	}
}
