/* Work queues: a reader whose records go to many workers, one record at a time. Continues readers.h.
 *
 * A worker *takes* a record, reads it as anybody does, and acknowledges it. A record that it hands back, or keeps past
 * the reader's timeout, counts as a failed attempt and comes again after a delay; after the last attempt it is set
 * aside. Only a worker's own failure counts: a record that is lost through trouble in clog comes again under the same
 * attempt. Takes wait while a process holds the reader (service_hold), and the other way round. */
#ifndef CLOG_SERVICE_READERS_QUEUE_H
#define CLOG_SERVICE_READERS_QUEUE_H

#include "service/locks.h"
#include "service/readers/due.h"
#include "service/readers/readers.h"
#include "service/readers/slip.h"

#define SERVICE_QUEUE_LEVEL 3u      /* the first take or SERVICE_DELIVERY raises the cluster to it */
#define SERVICE_JOBS_LEVEL 4u       /* the first retry=, delay=, pause, skip, `retry TIME` or `fail` does */
#define SERVICE_IN_FLIGHT_MAX 1024u /* records of one reader that are in hand */
#define SERVICE_BRAKE_FAILURES 1024u /* new records that fail in a row, before the reader only probes with new ones */
#define SERVICE_PROBE_MS 10000u     /* between two such probes */
#define SERVICE_LATE_MAX 4096U      /* records of one reader that wait, and can still get a late `ok` */
#define SERVICE_TAKES_MAX 16384u    /* that wait or have a record, at one member */
#define SERVICE_HOLDERS_MAX 1024u   /* rows of an answer to SERVICE_FIND_HOLDERS */

/* What workers have done to records from a reader's place on. */
struct service_mark {
	uint64_t offset;
	uint32_t count;    /* records; 1 unless they are acknowledged */
	uint32_t failures; /* failed attempts; 0: they are acknowledged */
	uint64_t pause_ns; /* that the worker asked for after the last one; 0: none; or SERVICE_PAUSE_FINAL */
};
#define SERVICE_PAUSE_FINAL UINT64_MAX /* the worker has said `fail` */
#define SERVICE_MARKS_MAX 4096u /* of one reader */
#define SERVICE_ALL_MARKS_MAX (12288u + SERVICE_READERS_MAX) /* of all readers */
/* From SERVICE_AGENDA_LEVEL on, those two limit only failed marks, and this the bytes of all acknowledged ranges. */
#define SERVICE_RANGES_SIZE_MAX (4U << 20)

/* A mark in a list of several readers'. */
struct service_reader_mark {
	uint32_t reader;
	struct service_mark mark;
};

/* The states of a take, as its caller sees them. */
enum service_take_state {
	SERVICE_TAKE_WAITING,    /* for a record */
	SERVICE_TAKE_IN_HAND,    /* offset and attempt are set, and this service can read the record */
	SERVICE_TAKE_CONFIRMING, /* the worker has answered, and a majority is yet to have that */
	SERVICE_TAKE_OVER,       /* see status */
};

/* A take: a worker's request for one record, up to its acknowledgement.
 * In the caller's memory, and in place until service_take_end. */
struct service_take {
	/* Asked, set by the caller. */
	uint32_t reader;
	uint64_t token; /* names this take: random, not 0 */
	struct service_worker worker;
	bool at_once; /* it does not wait: -ENODATA when the leader has no record to give now */
	/* Attempt is 0 for a new take. Otherwise these two and the token name a take that was ended with
	 * SERVICE_TAKE_STAY, or whose connection broke, at any member: it goes on IN_HAND, unless the record went to
	 * somebody else. */
	uint64_t offset;
	uint32_t attempt;         /* from 1 */
	enum service_proof proof; /* of these three */
	bool relayed;             /* the worker is another process, which does not fail when the caller dies */
	/* Kept up to date by the caller: clog, not the worker, is what takes the time, as while the record is read or
	 * crosses a slow link. That extends the timeout, by an append's deadline at most. A timeout after more such
	 * time is no failed attempt. */
	bool delayed;
	/* Kept up to date by the service. */
	enum service_take_state state;
	/* Once it is OVER. 0: a majority has the worker's answer. -ECANCELED: the record was taken from this worker
	 * (timeout, lost lease, a move of the reader, a trim). -ETIMEDOUT: the answer may yet commit.
	 * -ENODATA, -EIDRM, -ESHUTDOWN, -EHOSTUNREACH, -ENOSPC, -EPROTONOSUPPORT (a member runs an older version;
	 * after `retry TIME` or `fail`, such a leader has counted a plain failed attempt),
	 * -EACCES (of a client). After `release TIME`, -ENOSPC and -EPROTONOSUPPORT say that the record is handed back,
	 * but that its time is not stored, so it may come early. */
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
/* Passes the worker's word on, for a take that is IN_HAND or OVER. After `working` the take stays IN_HAND. After any
 * other word it is CONFIRMING, and cb follows when it is OVER; the word is committed even if the take is ended first.
 *
 * A take that is OVER refuses with its status (-EALREADY for 0), with one exception, the late `ok`: after -ECANCELED
 * it goes to the leader, and succeeds if no other worker has got the record meanwhile. Then also -EAGAIN, -ENOMEM and
 * the other errors of service_take. A refusal changes nothing. */
int service_take_say(struct service *service, struct service_take *take, const struct service_word *word);
/* The word `working`, for a record IN_HAND. */
void service_take_working(struct service *service, struct service_take *take);

/* What happens to a record that is still IN_HAND when its take ends. */
enum service_take_end {
	SERVICE_TAKE_FAILED, /* a failed attempt */
	SERVICE_TAKE_UNSEEN, /* no worker has seen it: it comes again at once, under the same attempt */
	SERVICE_TAKE_STAY,   /* it stays with the token until the lease runs out, after 3 s; then as UNSEEN */
	/* At a member only. These presume that the worker has failed. They count no attempt if the member has lost
	 * touch with its leader meanwhile, because the worker may have tried to go on elsewhere. */
	SERVICE_TAKE_EXPIRED,  /* its time has run out */
	SERVICE_TAKE_VANISHED, /* it has closed its connection: as STAY, and then as EXPIRED */
};
/* Ends a take in any state; cb is not called any more. */
void service_take_end(struct service *service, struct service_take *take, enum service_take_end how);

/* Whether a known reader has settings, or its jobs have times, that only takes obey. */
bool service_reader_needs_takes(struct service *service, uint32_t id);
/* The right that a take needs now: consume, but admin for the one that raises the cluster's level. */
enum service_right service_take_right(struct service *service);

/* Who has a record, or the whole reader: a row of the answer to SERVICE_FIND_HOLDERS. */
struct service_holder {
	bool whole; /* it holds the reader, and offset is the reader's place */
	uint64_t offset;
	uint32_t attempt;  /* 0 when it holds the reader */
	uint64_t member;   /* the id of the member that serves it */
	uint64_t since_ns; /* since 1970 */
	struct service_worker worker;
};

/* A record that has failed or was put off, and is not done: a row of the answer to SERVICE_FIND_WAITING, or to
 * SERVICE_FIND_FAILING, which has only those with failed attempts. */
struct service_failing {
	uint64_t offset;
	uint32_t attempts; /* that have failed */
	uint64_t next_ns;  /* from when it may come again, since 1970; 0: a worker has it */
	char reason[SERVICE_FAILURE_SIZE]; /* that its worker last gave; empty if the leader does not know one */
	/* These three are as in its slip. A leader below SERVICE_AGENDA_LEVEL leaves them 0. */
	enum service_cause cause;
	uint64_t since_ns, pause_ns;
};
#define SERVICE_FAILING_MAX 4096U /* rows of such an answer. After a full one, ask again from the next offset */
/* Whether the kind is SERVICE_FIND_FAILING or SERVICE_FIND_WAITING. */
bool service_lists_jobs(enum service_command_kind kind);
/* After the answer to one of these: whether more rows may follow. If so, it moves failing_from past the last row. */
bool service_next_page(struct service_command *command);
#define SERVICE_WAKE_ALL UINT64_MAX /* as the offset of SERVICE_WAKE: all records whose last attempt has failed */

/* Room for the rows of one command's answer. */
union service_rows {
	struct service_holder holders[SERVICE_HOLDERS_MAX];
	struct service_failing failing[SERVICE_FAILING_MAX];
	struct service_reader_mark marks[SERVICE_ALL_MARKS_MAX];
	struct service_lock_row locks[SERVICE_LOCK_ROWS_MAX];
};
/* A service writes a command's rows just before it calls the callback. So all commands on a server's loop share this
 * room, however many wait, and each uses its rows only in that callback. Not for libclog, which has several loops. */
union service_rows *service_shared_rows(void);

#endif
