/* Work queues: a reader whose records go to many workers, one record at a time. Continues readers.h.
 *
 * A worker *takes* a record, reads it as anybody does, and acknowledges it. A record that it hands back, or keeps past
 * the reader's timeout, counts as a failed attempt and comes again after a delay; after the last attempt it goes to the
 * dead-letter log. Only a worker's own failure counts: a record that is lost through trouble in clog comes again under
 * the same attempt. Takes wait while a process holds the reader (service_hold), and vice versa. */
#ifndef CLOG_SERVICE_READERS_QUEUE_H
#define CLOG_SERVICE_READERS_QUEUE_H

#include "service/locks.h"
#include "service/readers/due.h"
#include "service/readers/readers.h"
#include "service/readers/slip.h"

#define SERVICE_QUEUE_LEVEL 3u       /* the format level of work queues; their first use raises the cluster to it */
#define SERVICE_JOBS_LEVEL 4u        /* the format level for retry=, delay=, pause, skip, `retry TIME` and `fail` */
#define SERVICE_IN_FLIGHT_MAX 1024u  /* the most records of one reader that workers can have at once */
#define SERVICE_BRAKE_FAILURES 1024u /* after so many new records fail in a row, new ones go out only as probes */
#define SERVICE_PROBE_MS 10000u      /* the time between probes: new records sent out while all jobs fail */
#define SERVICE_LATE_MAX 4096U       /* the most waiting records of a reader that still accept a late `ok` */
#define SERVICE_TAKES_MAX 16384u     /* the limit of a member's pool of requests for jobs, waiting or running */
#define SERVICE_HOLDERS_MAX 1024u    /* the most rows in an answer to SERVICE_FIND_HOLDERS */

/* The state of records at or above a reader's committed offset: an acknowledged range, or one failed record. */
struct service_mark {
	uint64_t offset;
	uint32_t count;    /* records in the range; 1 for a failed record */
	uint32_t failures; /* failed attempts; 0 means that the range is acknowledged */
	uint64_t pause_ns; /* requested by the worker at the last failure; 0: none; or SERVICE_PAUSE_FINAL */
};
#define SERVICE_PAUSE_FINAL UINT64_MAX /* as a mark's pause_ns: the worker has answered `fail` */
#define SERVICE_MARKS_MAX 4096u        /* the most marks (acknowledged ranges and failed records) of one reader */
#define SERVICE_ALL_MARKS_MAX (12288u + SERVICE_READERS_MAX) /* the most marks of all readers together */
/* The most bytes of all acknowledged ranges. From SERVICE_AGENDA_LEVEL on, the limits on marks count only failures. */
#define SERVICE_RANGES_SIZE_MAX (4U << 20)

/* A mark with its reader's id, for lists that cover several readers. */
struct service_reader_mark {
	uint32_t reader;
	struct service_mark mark;
};

/* The states of a worker's request for one record (a take), as its caller sees them. */
enum service_take_state {
	SERVICE_TAKE_WAITING,    /* for a record */
	SERVICE_TAKE_IN_HAND,    /* offset and attempt are set, and this service can read the record */
	SERVICE_TAKE_CONFIRMING, /* the worker has answered, and that answer is not committed yet */
	SERVICE_TAKE_OVER,       /* see status */
};

/* A take: a worker's request for one record, up to its acknowledgement.
 * In the caller's memory, and in place until service_take_end. */
struct service_take {
	/* The request, which the caller sets. */
	uint32_t reader;
	uint64_t token; /* names this take: random, not 0 */
	struct service_worker worker;
	struct pool_user user; /* the principal whose share of the takes this takes (gate_user) */
	bool at_once; /* do not wait: fail with -ENODATA if the leader has no record to give now */
	/* For a new take, attempt is 0. To resume one that was ended with SERVICE_TAKE_STAY or lost its connection, at
	 * any member, pass its offset, attempt and token. It becomes IN_HAND again, unless another worker has got the
	 * record. */
	uint64_t offset;
	uint32_t attempt;         /* from 1 */
	enum service_proof proof; /* whether token, offset and attempt are known to come from this cluster */
	bool relayed;             /* the worker is a separate process, so the caller's death is not a failed attempt */
	/* Only at a member: resumes a take of its previous process, although the worker has not asked. The take is
	 * IN_HAND at once, without a call of cb. It ends with -ECANCELED if the worker has moved on meanwhile. */
	bool inherited;
	/* The caller sets this while clog rather than the worker causes a delay, as when the record is being read or
	 * crosses a slow link. That extends the timeout, by at most an append's deadline. If such a delay lasts longer,
	 * the timeout does not count as a failed attempt. */
	bool delayed;
	/* Kept up to date by the service. */
	enum service_take_state state;
	/* The result, once OVER. 0: the worker's answer is committed. -ECANCELED: the record was taken from this worker
	 * (timeout, lost lease, a move of the reader, a trim). -ETIMEDOUT: the answer may yet commit. -ENODATA, -EIDRM,
	 * -ESHUTDOWN, -EHOSTUNREACH, -ENOSPC, -EPROTONOSUPPORT (a member runs an older version; after `retry TIME` or
	 * `fail`, such a leader has counted a plain failed attempt), -EACCES (of a client). After `release TIME`,
	 * -ENOSPC and -EPROTONOSUPPORT say that the record is handed back, but that its time is not stored, so it may
	 * come early. */
	int status;
	/* Private to the service. */
	void (*cb)(struct service_take *take, void *arg);
	void *arg;
	void *inner;
};

/* Asks for a record. cb is called later, when the state has become IN_HAND or OVER; it may make any call. Errors as for
 * service_hold. */
int service_take(struct service *service, struct service_take *take, void (*cb)(struct service_take *take, void *arg),
                 void *arg);
/* Submits the worker's answer for a take that is IN_HAND or OVER. After `working` the take stays IN_HAND. After any
 * other one it is CONFIRMING, and cb follows when it is OVER; the answer commits even if the take is ended first.
 *
 * A take that is OVER refuses with its status (-EALREADY for 0), with one exception, the late `ok`: after -ECANCELED
 * it goes to the leader, and succeeds if no other worker has got the record meanwhile. Then also -EAGAIN, -ENOMEM and
 * the other errors of service_take. A refusal changes nothing. */
int service_take_say(struct service *service, struct service_take *take, const struct service_word *word);
/* Reports that the worker is still busy with its record, which restarts the timeout. The take must be IN_HAND. */
void service_take_working(struct service *service, struct service_take *take);

/* What happens to a record that is still IN_HAND when its take ends. */
enum service_take_end {
	SERVICE_TAKE_FAILED, /* it counts as a failed attempt */
	SERVICE_TAKE_UNSEEN, /* no worker has seen it: it comes again at once, under the same attempt */
	SERVICE_TAKE_STAY,   /* the same token can resume it until the lease runs out, after 3 s; then as UNSEEN */
	/* The next two are only for members, and presume that the worker has failed. They count no attempt if the
	 * member has lost touch with its leader meanwhile, because the worker may have tried to resume elsewhere. */
	SERVICE_TAKE_EXPIRED,  /* the worker's time has run out */
	SERVICE_TAKE_VANISHED, /* the worker has closed its connection: as STAY, and then as EXPIRED */
	/* Only for members: as UNSEEN, but the worker may have got the record by repeating its request elsewhere. */
	SERVICE_TAKE_UNSENT,
};
/* Ends a take in any state; cb is not called any more. */
void service_take_end(struct service *service, struct service_take *take, enum service_take_end how);

/* Whether the reader has delivery settings or due times that only queue workers (takes) obey, and holders ignore. */
bool service_reader_needs_takes(struct service *service, uint32_t id);
/* The right needed to take a job now: consume, or admin while that would raise the cluster's format level. */
enum service_right service_take_right(struct service *service);

/* A worker that has a record, or a consumer that holds the whole reader: a row of SERVICE_FIND_HOLDERS's answer. */
struct service_holder {
	bool whole; /* it holds the whole reader, and offset is the reader's committed offset */
	uint64_t offset;
	uint32_t attempt;  /* 0 when it holds the reader */
	uint64_t member;   /* the id of the member that the worker is connected to */
	uint64_t since_ns; /* since 1970 */
	struct service_worker worker;
};

/* A record that has failed or was postponed, and is not done: a row of the answer to SERVICE_FIND_WAITING, or to
 * SERVICE_FIND_FAILING, which lists only those with failed attempts. */
struct service_failing {
	uint64_t offset;
	uint32_t attempts;                 /* failed attempts so far */
	uint64_t next_ns;                  /* when it may be handed out again, since 1970; 0: a worker has it now */
	char reason[SERVICE_FAILURE_SIZE]; /* the last one that a worker gave; empty if the leader knows none */
	/* Why the job waits, since when, and for how long (slip.h). A leader below SERVICE_AGENDA_LEVEL gives 0s. */
	enum service_cause cause;
	uint64_t since_ns, pause_ns;
};
#define SERVICE_FAILING_MAX 4096U /* rows in a page of failing or waiting jobs. After a full page, ask for the next */
/* Whether the kind is SERVICE_FIND_FAILING or SERVICE_FIND_WAITING. */
bool service_lists_jobs(enum service_command_kind kind);
/* After an answer to FIND_FAILING or FIND_WAITING: whether more rows may follow. If so, advances failing_from. */
bool service_next_page(struct service_command *command);
#define SERVICE_WAKE_ALL UINT64_MAX /* as the offset of SERVICE_WAKE: all records whose last attempt has failed */

/* Memory for the rows of any one command's answer. */
union service_rows {
	struct service_holder holders[SERVICE_HOLDERS_MAX];
	struct service_failing failing[SERVICE_FAILING_MAX];
	struct service_reader_mark marks[SERVICE_ALL_MARKS_MAX];
	struct service_lock_row locks[SERVICE_LOCK_ROWS_MAX];
};
/* Returns static memory for a command's rows. A service writes them just before the callback, so all commands on one
 * loop can share it, if each uses its rows only in that callback. Not for libclog, which has several loops. */
union service_rows *service_shared_rows(void);
/* Points a command at that memory, if its kind lists holders, jobs or locks. */
void service_lend_rows(struct service_command *command);

#endif
