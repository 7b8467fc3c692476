/* Appending records: a part of service.h. */
#ifndef CLOG_SERVICE_APPEND_H
#define CLOG_SERVICE_APPEND_H

#include "base/buffer/buffer.h"
#include "base/pool/pool.h"
#include "base/trace/trace.h"
#include "service/attributes.h"

#include <stddef.h>
#include <stdint.h>

struct service;
struct service_id;

#define SERVICE_RECORD_SIZE_MAX 1044480u   /* bytes in a record: 255 pages */
#define SERVICE_BATCH_COUNT_MAX (2u << 20) /* records in one append */
#define SERVICE_BATCH_SIZE_MAX (16u << 20) /* no append has more bytes; each record's overhead counts, too */
#define SERVICE_APPEND_LOCKS 2U            /* the most locks that one append can depend on */

/* A timeout for a caller's appends. The caller owns the struct, and must keep it until all of them are answered. It may
 * shorten the timeout at any time: pending appends then have at most that much time left. */
struct service_patience {
	uint64_t timeout_ms; /* 0: the service's usual deadline */
};
#define SERVICE_NEVER (UINT64_MAX / 4) /* as a timeout and as a deadline; times can be added to it */

/* An idempotent producer (SERVICE_NEW_PRODUCER). Unlike a session it numbers its records in each log separately, from 0
 * and without gaps, wrapping at 2^31. If it repeats one of its last SERVICE_PRODUCER_BATCHES batches for a log, the
 * answer has the original offset. A higher epoch starts again at 0. */
struct service_producer {
	uint64_t id;       /* 1 to 2^63 - 1; 0: none */
	uint16_t epoch;    /* below 2^15 */
	uint32_t sequence; /* of the batch's first record; below 2^31 */
	/* No earlier batch of this producer is unanswered. If the cluster has forgotten the producer, it accepts a
	 * sequence above 0 only with this flag. The flag has an effect only when the leader takes the append. */
	bool oldest;
};
#define SERVICE_PRODUCER_BATCHES 5u

struct service_append;
typedef void (*service_append_cb)(struct service_append *append, void *arg);

struct service_append {
	/* The answer. Status 0: the records are on disk at a quorum, at first_offset and up, and can be read here.
	 * Refused, nothing was appended: -ESHUTDOWN, -ENOSPC, -EHOSTUNREACH (the deadline passed and they were never
	 * proposed), -EEXIST (conditional: there is a record at that offset), -ENXIO (conditional: the log does not
	 * reach to that offset), -EKEYEXPIRED (under a session: it has ended, and these records were not sent under it
	 * before), -EINVAL (under a session: it has another key, or other records have some of these numbers),
	 * -EIDRM (the log was removed), -EUCLEAN (damage on the only member's disk hides where the logs end),
	 * -EDQUOT and -ERANGE (under a session, or of a producer: see service_append_to), -ENOLCK (a lock that it names
	 * is not held), -EPROTONOSUPPORT (attributes and producers need level 3, due times level 5, and a member runs
	 * an older version or cannot be asked).
	 * Of a producer: -EALREADY (older than the batches that are remembered), -EILSEQ (a gap before its
	 * sequence), -EKEYREVOKED (a lower epoch), -ENOKEY (its earlier batches may be forgotten, or missing: see
	 * `oldest`). With an id: -ENOPROTOOPT (ids are off), -ETOOMANYREFS (the window has too many), -EREMOTEIO (their
	 * receipts are damaged), -EMLINK (there are too many logs to add one for receipts), -EDQUOT and -ERANGE.
	 * Unknown, they may yet be found in the log: -ETIMEDOUT (the deadline passed, or a session that knew
	 * has ended), -ECONNABORTED (the service failed). */
	int status;
	uint64_t first_offset;
	uint32_t count;
	bool repeated; /* with an id: an earlier append has stored the records, and this one has stored nothing */
	/* The tracing span of the user's request, which becomes the parent of the append's spans. It is all zeros after
	 * service_append_to. A caller that traces sets it once that has returned SERVICE_PENDING. */
	struct trace_scope span;
	/* Private to the service. */
	service_append_cb cb;
	void *arg;
	struct service_append *next;
	uint64_t begun_ns;
	uint64_t expected; /* the offset that the first record must get, or SERVICE_ANYWHERE */
	bool by_key;
	uint64_t locks[SERVICE_APPEND_LOCKS];
	uint64_t session; /* the id of the caller's session; 0: none */
	uint64_t session_key;
	uint64_t sequence; /* the first record's number in that session */
	struct service_producer producer;
	uint64_t deadline; /* in ms, on the service's clock */
	const struct service_patience *patience;
	uint32_t log;
	const struct pool_user *user; /* the target's; valid only during service_append_to */
	const struct service_id *id;  /* likewise */
	struct pool_charge count_charge, size_charge;
	uint32_t run, place; /* its run of records in the batch, and its index in that run */
};
/* As the expected offset of an append: no condition, so any offset will do. */
#define SERVICE_ANYWHERE UINT64_MAX
/* An offset that no log reaches. An append that expects it is a trial: -ENXIO means that nothing else refuses it. */
#define SERVICE_NOWHERE (UINT64_C(1) << 62)
/* Two more such offsets *chain* a batch to the previous one of its caller's session, so that several can be in flight
 * and still no batch is appended without all earlier ones. The previous batch must be in a log, or for the second value
 * be the last in this log; else -EEXIST. Older members pass the values on, and as leaders refuse them with -ENXIO. */
#define SERVICE_AFTER_PREVIOUS UINT64_C(4000000000000000001)
#define SERVICE_NEXT_TO_PREVIOUS UINT64_C(4000000000000000002)

/* A caller's session (SERVICE_OPEN_SESSION). A batch that is repeated under it is appended only once, through whichever
 * member. A repeat must have the same records and first sequence number; a new batch has higher numbers. At most
 * SERVICE_SESSION_BATCHES batches may be unanswered, because the cluster forgets the outcome of older ones. */
struct service_session {
	uint64_t id;
	uint64_t key; /* a secret: anybody who knows it may append under the session */
};
#define SERVICE_SESSION_BATCHES 63u

/* Where an append goes. */
struct service_target {
	uint32_t log;
	uint64_t expected;                     /* the first record's offset, or SERVICE_ANYWHERE */
	const struct service_session *session; /* NULL: none. One session serves any number of logs */
	uint64_t sequence;                     /* the first record's number in the session, from 1 */
	const struct service_patience *patience; /* NULL: the service's usual deadline */
	const struct service_producer *producer; /* NULL: none. Excludes a session and an expected offset */
	/* Weakens the condition `expected`: the log may have records from that offset on, but none with a key of this
	 * batch. -EEXIST then means that such a record may exist. A retry that expects the log's new end can be refused
	 * only because of newer records. */
	bool by_key;
	/* Tokens of locks on keys of that log (locks.h), or 0. The append fails with -ENOLCK unless all of them are
	 * still held. Cannot be combined with a producer. */
	uint64_t locks[SERVICE_APPEND_LOCKS];
	const struct service_id *id; /* NULL: none. Excludes a session, a producer, an expected offset and locks */
	struct pool_user user; /* the principal whose share of the queue the append takes */
};
/* The records of an append. */
struct service_batch {
	const void *data; /* their values, one after the other */
	const uint32_t *sizes;
	uint32_t count;
	/* The records' encoded attributes, one after the other. attribute_sizes is NULL if no record has any. The first
	 * append with attributes raises the cluster to level 3, and the first with a due time to level 5. */
	const void *attributes;
	const uint32_t *attribute_sizes;
};
/* Whether every record of the batch has a key, as a compacted log requires. */
bool service_batch_has_keys(const struct service_batch *batch);

/* Gathers copies of records into a batch. All zeros is an empty one. */
struct service_builder {
	struct service_batch batch;           /* for the caller to read; valid until the next call */
	struct buffer data, attributes;       /* the caller may read their sizes */
	struct buffer sizes, attribute_sizes; /* private */
	bool has_relative_time; /* for the caller: a record's text gave a producer's time such as "now" */
};
/* Adds a copy of a record; attributes may be NULL. After an error nothing is added: -EMSGSIZE (the record or the batch
 * is too large), -E2BIG (the attributes are), -EDOM (the record's due time is malformed), -ENOMEM. */
int service_builder_add(struct service_builder *builder, const void *value, size_t size,
                        const struct service_attributes *attributes);
/* Both empty the builder. `clear` keeps its memory for reuse, and `finish` frees it. */
void service_builder_clear(struct service_builder *builder);
void service_builder_finish(struct service_builder *builder);

/* Appends a batch: consecutive offsets, all or none. target and batch, with its bytes, are borrowed for the call.
 * Always PENDING or an error: -EMSGSIZE (a record or the batch is too large), -E2BIG (a record's attributes are),
 * -EINVAL (count is 0 or over SERVICE_BATCH_COUNT_MAX; malformed attributes, a null value that has bytes, or
 * an invalid id), -EAGAIN
 * (the queue is full; when it has drained, service_ready's callback is called), -ESHUTDOWN (the service is stopping,
 * its disk failed, or the member was removed), -EIDRM, -ENOMEM, -ENODATA (the log is compacted, and a record has no
 * key), -EDQUOT (service_log_refuses), -ERANGE (retention by age would drop a record before it is due). A client gives
 * the last three as the answer. -EDOM: a due time is malformed (readers/due.h). */
int service_append_to(struct service *service, struct service_append *append, const struct service_target *target,
                      const struct service_batch *batch, service_append_cb cb, void *arg);

/* For implementations: the deadline of an append that begins now. A timeout in `patience` overrides usual_ms. */
static inline uint64_t service_deadline(const struct service_patience *patience, uint64_t now_ms, uint64_t usual_ms)
{
	const uint64_t timeout_ms = patience != NULL && patience->timeout_ms != 0 ? patience->timeout_ms : usual_ms;
	return timeout_ms == SERVICE_NEVER ? SERVICE_NEVER : now_ms + timeout_ms;
}

/* Calls cb once, as soon as an append that was refused with -EAGAIN may be tried again. Each interface registers one
 * callback at a time, and at most SERVICE_READY_MAX can be registered. */
void service_ready(struct service *service, void (*cb)(void *arg), void *arg);
#define SERVICE_READY_MAX 32
/* Cancels the callback that service_ready has registered, if it is still pending. */
void service_unready(struct service *service, void (*cb)(void *arg), void *arg);

#endif
