/* takes_queue: what the two files of takes.h share. takes_jobs.c has each take's messages, takes.c the calls. */
#ifndef CLOG_CLIENT_TAKES_QUEUE_H
#define CLOG_CLIENT_TAKES_QUEUE_H

#include "client/private.h"
#include "proto/log.pb-c.h"

#define EVENT(name) LOG__V1__WORK_RESPONSE__EVENT__##name
#define ACTION(name) LOG__V1__WORK_REQUEST__ACTION_##name

/* The client's state of a take (a request for one record). It outlives the take until the answer is confirmed. */
struct job {
	uint64_t token; /* first, because the search tree compares by it */
	uint64_t offset;
	uint32_t attempt; /* 0: it has no record yet */
	struct queue *queue;
	struct job *next, **place;
	struct pool_charge charge;
	struct service_take *take; /* NULL once the caller has ended the take */
	uint64_t deadline_ms;      /* UINT64_MAX: none */
	int doom;                  /* the error with which takes_jobs_finish_doomed will end it, or 0 */
	struct service_word word;  /* the worker's answer, while `confirming` is set */
	bool confirming;
	bool sent;     /* the worker's answer was sent in the current gRPC call */
	bool doubtful; /* the answer was sent in an earlier call, so it may have taken effect */
	bool working;  /* the worker said `working` while no call was open, so that must still be sent */
	bool moved;    /* an earlier call had the job, and its late request may displace this call's */
};

/* Which of a worker's answers a server supports. Each of its responses shows that. */
enum words {
	WORDS_NOT_KNOWN,
	WORDS_OK,    /* 0.3.0 confirms only `ok` */
	WORDS_RETRY, /* 0.4.0 lacks `release TIME`, and would end the whole call for it */
	WORDS_ALL,
};

/* A client's takes from one reader, and the streaming gRPC call that they share. */
struct queue {
	struct exchange exchange; /* first, so that an exchange can be cast to its queue */
	struct queue *next, **place;
	struct pool_charge charge;
	uint32_t reader;
	struct service_log log;
	struct job *jobs, *walk; /* walk: a loop's next job, kept valid when callbacks remove jobs */
	void *tree;              /* the jobs for tsearch, by token */
	bool named;              /* the call's first message, which names the log and reader, was sent */
	enum words words;        /* the answers that the call's server supports */
	bool relays;             /* the workers are other processes (service_take.relayed) */
	bool silent;             /* the server was silent at the last tick; once may mean that we were paused */
	uint64_t asked;          /* the serial number of the server that the last call went to */
	unsigned refusals;       /* calls refused since the last answer, by old servers or for a damaged record */
	uint64_t again_ms, wait_ms, used_ms;
};

/* Adds a job for the take to the queue, without telling a server. -EINVAL: the token is in use there. -ENOMEM. */
int takes_jobs_create(struct queue *queue, struct service_take *take);
/* Frees the job without a callback. */
void takes_jobs_destroy(struct job *job);
/* Sends an action for the job, if the queue has an open call. ACTION(_NOT_SET) asks for a record. */
void takes_jobs_say(struct job *job, Log__V1__WorkRequest__ActionCase action);
/* Sends the request that the job needs now: for a record, to resume one, or with the worker's answer. */
void takes_jobs_introduce(struct job *job);
/* Handles a server's response, which must have a receipt. Callbacks may end any job, and begin new ones. */
void takes_jobs_hear(struct queue *queue, const Log__V1__WorkResponse *response);
/* Ends each job whose `doom` is set, with that status. Callbacks may end any job, and begin new ones. */
void takes_jobs_finish_doomed(struct queue *queue);
/* Ends the jobs that have handed their record back to a server of 0.3.0, which never confirms that. Calls callbacks. */
void takes_jobs_finish_unconfirmed(struct queue *queue);

#endif
