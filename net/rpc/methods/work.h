/* work: what the two files of Work share. work.c has the call and its messages, work_jobs.c the takes and answers. */
#ifndef CLOG_NET_RPC_METHODS_WORK_H
#define CLOG_NET_RPC_METHODS_WORK_H

#include "net/rpc/private.h"
#include "proto/log.pb-c.h"
#include "service/cursor.h"
#include "service/readers/queue.h"

#define WORK_TAKES_MAX 4096u /* of one call */
#define ACTION(name) LOG__V1__WORK_REQUEST__ACTION_##name

/* What a message does to a record. All zero: nothing. */
struct work_action {
	Log__V1__WorkRequest__ActionCase kind;
	bool has_word; /* it passes `word` on; otherwise FAILED and UNSEEN only end the take */
	bool answered; /* the client learns when a majority has the word */
	struct service_word word;
};

/* One take of a call. */
struct job {
	struct service_take take; /* first: the key */
	struct call *call;
	struct job *next, **place;
	struct job *unsent_next, **unsent_place; /* while its record is still to be sent */
	bool seen;                               /* the client has its record */
	bool said_ok;                            /* the service has had an `ok` for it */
	struct work_action action;               /* to be done once it is resumed */
};

/* The state of a call. */
struct work {
	uint32_t reader;          /* 0 before the first message */
	uint32_t origin;          /* of its receipts */
	enum service_proof proof; /* of a receipt without that, by what the call names */
	struct job *jobs, *unsent, **unsent_last;
	uint32_t count, unsent_count;
	struct service_cursor cursor;
	struct service_worker worker;
	uint64_t token;  /* the last one that was made up here */
	uint64_t led_ms; /* when the member last had a leader */
	bool refusals, encoded, relays, draining;
	bool slow; /* its link is */
	bool hung; /* the client's machine has a ping, and the client does not answer it */
};

/* All of these but work_jobs_end may finish the call, and so end all its jobs. */

/* The job with the token, in any call of the same reader at this member; or NULL. */
struct job *work_jobs_find(struct call *call, uint64_t token);
/* Begins a take, or resumes one if it has an attempt. A failure is reported to the client. */
void work_jobs_begin(struct call *call, const struct service_take *take, const struct work_action *action);
/* Carries the action out, now or once the job is resumed. */
void work_jobs_act(struct job *job, const struct work_action *action);
/* Frees the job. A record that the client has not seen comes again at once, whatever `how` says. */
void work_jobs_end(struct job *job, enum service_take_end how);
/* Whether the client's last action is still to be carried out or answered. */
bool work_jobs_is_settling(const struct job *job);
/* Answers that a receipt is of no use. */
void work_jobs_refuse(struct call *call, const struct service_take *take);
/* Sends the records that the call has room for. */
void work_jobs_send(struct call *call);
/* Finishes a call that is about to end, once no job is settling. */
void work_jobs_conclude(struct call *call);

#endif
