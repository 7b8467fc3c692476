/* takes_queue: what the two files of takes.h share. takes_jobs.c has each take's messages, takes.c the calls. */
#ifndef CLOG_CLIENT_TAKES_QUEUE_H
#define CLOG_CLIENT_TAKES_QUEUE_H

#include "client/private.h"
#include "proto/log.pb-c.h"

#define EVENT(name) LOG__V1__WORK_RESPONSE__EVENT__##name
#define ACTION(name) LOG__V1__WORK_REQUEST__ACTION_##name

/* A take, which outlives its end while its word is unanswered. */
struct job {
	uint64_t token; /* first: the key */
	uint64_t offset;
	uint32_t attempt; /* 0: it has no record yet */
	struct queue *queue;
	struct job *next, **place;
	struct service_take *take; /* NULL once it is ended */
	uint64_t deadline_ms;      /* UINT64_MAX: none */
	int doom;                  /* the status that it is about to end with, or 0 */
	struct service_word word;  /* while it is confirming */
	bool confirming;
	bool sent;     /* its word was, in the present call; */
	bool doubtful; /* or in an earlier one */
	bool working;  /* that was said while there was no call */
};

/* Which of a worker's words a server knows. Each of its answers tells. */
enum words {
	WORDS_NOT_KNOWN,
	WORDS_OK,    /* 0.3.0 confirms no other */
	WORDS_RETRY, /* 0.4.0 lacks `release TIME`, and would end the whole call for it */
	WORDS_ALL,
};

/* The takes from one reader. */
struct queue {
	struct exchange exchange; /* first */
	struct queue *next, **place;
	uint32_t reader;
	struct service_log log;
	struct job *jobs, *walk; /* walk: the next one of a loop that calls back */
	void *tree;              /* the jobs for tsearch, by token */
	bool named;              /* the call has had its first message */
	enum words words;        /* that its server knows */
	bool relays;             /* its takes are relayed */
	bool silent;             /* the server was at the last tick; it may be this process that has stood still */
	uint64_t asked;          /* the serial of the last server */
	unsigned refusals;       /* by servers that are too old or have a damaged record, since the last answer */
	uint64_t again_ms, wait_ms, used_ms;
};

/* Adds a job for the take to the queue, without telling a server. -EINVAL: it has that token already. -ENOMEM. */
int takes_jobs_create(struct queue *queue, struct service_take *take);
/* Frees the job without a callback. */
void takes_jobs_destroy(struct job *job);
/* Sends an action, if the queue has a call. Without an action it asks for a record. */
void takes_jobs_say(struct job *job, Log__V1__WorkRequest__ActionCase action);
/* Sends whatever the job needs now. */
void takes_jobs_introduce(struct job *job);
/* Takes in an answer that has a receipt. Callbacks may end any job, and begin new ones. */
void takes_jobs_hear(struct queue *queue, const Log__V1__WorkResponse *response);
/* Ends the jobs that have a doom, likewise. */
void takes_jobs_finish_doomed(struct queue *queue);
/* Likewise ends the jobs that wait for an old server to confirm their word. That only hands their records back. */
void takes_jobs_finish_unconfirmed(struct queue *queue);

#endif
