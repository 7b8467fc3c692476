/* work: shared by the two files of Work. work.c has the call and its messages, work_jobs.c the takes and answers. */
#ifndef CLOG_NET_RPC_METHODS_WORK_H
#define CLOG_NET_RPC_METHODS_WORK_H

#include "net/rpc/private.h"
#include "proto/log.pb-c.h"
#include "service/cursor.h"
#include "service/readers/queue.h"

#define WORK_TAKES_MAX 4096u /* the most takes that one call may have at once */
#define ACTION(name) LOG__V1__WORK_REQUEST__ACTION_##name

/* The action that a request applies to a record. All zeros means no action. */
struct work_action {
	Log__V1__WorkRequest__ActionCase kind;
	bool has_word; /* send `word` to the service; without it, FAILED and UNSEEN only end the take */
	bool answered; /* tell the client once a majority has stored `word` */
	struct service_word word;
};

/* One take of a Work call: a request for a record, until that is acknowledged or handed back. */
struct job {
	struct service_take take; /* must be first: it is the key in rpc->job_tree */
	struct call *call;
	struct job *next, **place;
	struct job *unsent_next, **unsent_place; /* in work->unsent, until its record is sent */
	bool seen;                               /* the record was sent to the client */
	bool said_ok;                            /* the last reply passed to the service was `ok` */
	struct work_action action;               /* deferred until the take has been resumed */
};

/* The state of a Work call. */
struct work {
	uint32_t reader;          /* the reader's id; 0 before the first message */
	uint32_t origin;          /* service_origin of the reader, which is put into every receipt */
	enum service_proof proof; /* what a receipt without an origin proves, given the ids that the call sent */
	struct job *jobs, *unsent, **unsent_last;
	uint32_t count, unsent_count;
	struct service_cursor cursor;
	struct service_worker worker;
	uint64_t token;  /* the last token that this call generated for a take */
	uint64_t led_ms; /* when the member last had a leader */
	bool refusals, encoded, relays, draining;
	bool denied; /* it drains because the client has lost its right, so it sends no more records */
	bool slow; /* the client's connection is slow */
	bool hung; /* the client's machine received a ping, but the client process does not answer */
};

/* Each function below, except work_jobs_end, may finish the call and so free all its jobs. */

/* Finds the job with this token, in any call for the same reader at this member. Returns NULL if there is none. */
struct job *work_jobs_find(struct call *call, uint64_t token);
/* Begins a take, or resumes an earlier one if take->attempt is not 0. A failure is reported to the client. */
void work_jobs_begin(struct call *call, const struct service_take *take, const struct work_action *action);
/* Carries out the action, now or once the job has been resumed. */
void work_jobs_act(struct job *job, const struct work_action *action);
/* Ends the take and frees the job. A record that was never sent is redelivered at once, whatever `how` says. */
void work_jobs_end(struct job *job, enum service_take_end how);
/* Whether the client's last action is still to be carried out or answered. */
bool work_jobs_is_pending(const struct job *job);
/* Tells the client that a receipt is not valid, so that it has lost the record. */
void work_jobs_refuse(struct call *call, const struct service_take *take);
/* Sends unsent records for as long as the call has output space. */
void work_jobs_send(struct call *call);
/* If the client has closed its side or the call drains, finishes the call once no job has a pending action. */
void work_jobs_conclude(struct call *call);

#endif
