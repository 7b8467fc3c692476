/* Work queues: a reader whose records go to many workers, one record at a time. Continues readers.h.
 *
 * A worker *takes* a record, reads it as anybody does, and acknowledges it. A record that it hands back, or keeps past the reader's
 * timeout, counts as a failed attempt and comes again after a delay; after the last attempt it is set aside. Only a worker's own
 * failure counts: a record that is lost through trouble in clog comes again under the same attempt. Takes wait while a process holds
 * the reader (service_hold), and the other way round. */
#ifndef CLOG_SERVICE_QUEUE_H
#define CLOG_SERVICE_QUEUE_H

#include "service/readers.h"

#define SERVICE_QUEUE_LEVEL 3u      /* the first take or SERVICE_DELIVERY raises the cluster to it */
#define SERVICE_IN_FLIGHT_MAX 1024u /* records of one reader that are in hand, or wait to come again */
#define SERVICE_TAKES_MAX 16384u    /* that wait or have a record, at one member */
#define SERVICE_HOLDERS_MAX 1024u   /* rows of an answer to SERVICE_FIND_HOLDERS */

/* What workers have done to records from a reader's place on. */
struct service_mark {
	uint64_t offset;
	uint32_t count;    /* records; 1 unless they are acknowledged */
	uint32_t failures; /* failed attempts; 0: they are acknowledged */
};
#define SERVICE_MARKS_MAX 4096u /* of one reader */
#define SERVICE_ALL_MARKS_MAX (12288u + SERVICE_READERS_MAX) /* of all readers */

/* A mark in a list of several readers'. */
struct service_reader_mark {
	uint32_t reader;
	struct service_mark mark;
};

/* The stages of a take. */
enum service_take_state {
	SERVICE_TAKE_WAITING,    /* for a record */
	SERVICE_TAKE_IN_HAND,    /* offset and attempt are set, and this service can read the record */
	SERVICE_TAKE_CONFIRMING, /* service_take_ok was called */
	SERVICE_TAKE_OVER,       /* see status */
};

/* The wish for one record. In the caller's memory, and in place until service_take_end. */
struct service_take {
	/* Asked, set by the caller. */
	uint32_t reader;
	uint64_t token; /* names this take: random, not 0 */
	struct service_worker worker;
	bool at_once; /* it does not wait: -ENODATA when the leader has no record to give now */
	/* Attempt is 0 for a new take. Otherwise these two and the token name a take that was ended with SERVICE_TAKE_STAY, or
	 * whose connection broke, at any member: it goes on IN_HAND, unless the record went to somebody else. */
	uint64_t offset;
	uint32_t attempt;         /* from 1 */
	enum service_proof proof; /* of these three */
	bool relayed;             /* the worker is another process, which does not fail when the caller dies */
	/* Kept up to date by the caller: clog, not the worker, is what takes the time, as while the record is read or crosses a slow
	 * link. That extends the timeout, by an append's deadline at most. A timeout after more such time is no failed attempt. */
	bool delayed;
	/* Kept up to date by the service. */
	enum service_take_state state;
	/* Once it is OVER. 0: a majority has the acknowledgement. -ECANCELED: the record was taken from this worker (timeout, lost
	 * lease, a move of the reader, a trim). -ETIMEDOUT: the acknowledgement may yet commit. -ENODATA, -EIDRM, -ESHUTDOWN,
	 * -EHOSTUNREACH, -ENOSPC, -EPROTONOSUPPORT (a member runs an older version), -EACCES (of a client). */
	int status;
	/* Private to the service. */
	void (*cb)(struct service_take *take, void *arg);
	void *arg;
	void *inner;
};

/* Asks for a record. cb is called later, when the state has become IN_HAND or OVER; it may make any call. Errors as for service_hold. */
int service_take(struct service *service, struct service_take *take, void (*cb)(struct service_take *take, void *arg),
                 void *arg);
/* The record IN_HAND is handled. The acknowledgement is committed even if the take is ended before the answer. */
void service_take_ok(struct service *service, struct service_take *take);
/* Restarts the timeout of the record IN_HAND. */
void service_take_working(struct service *service, struct service_take *take);

/* What happens to a record that is still IN_HAND when its take ends. */
enum service_take_end {
	SERVICE_TAKE_FAILED, /* a failed attempt */
	SERVICE_TAKE_UNSEEN, /* no worker has seen it: it comes again at once, under the same attempt */
	SERVICE_TAKE_STAY,   /* it stays with the token until the lease runs out, after 3 s; then as UNSEEN */
	/* At a member only. These presume that the worker has failed. They count no attempt if the member has lost touch with its
	 * leader meanwhile, because the worker may have tried to go on elsewhere. */
	SERVICE_TAKE_EXPIRED,  /* its time has run out */
	SERVICE_TAKE_VANISHED, /* it has closed its connection: as STAY, and then as EXPIRED */
};
/* Ends a take in any state; cb is not called any more. */
void service_take_end(struct service *service, struct service_take *take, enum service_take_end how);

/* What is wrong with a delivery for a reader of that log, for a person; NULL: nothing. Static. */
const char *service_delivery_flaw(const struct service_delivery *delivery, uint32_t log);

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

#endif
