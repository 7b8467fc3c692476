/* Appending records: a part of service.h. */
#ifndef CLOG_SERVICE_APPEND_H
#define CLOG_SERVICE_APPEND_H

#include "base/buffer/buffer.h"
#include "base/trace/trace.h"
#include "service/attributes.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct service;

#define SERVICE_RECORD_SIZE_MAX 1044480u   /* bytes in a record: 255 pages */
#define SERVICE_BATCH_COUNT_MAX (2u << 20) /* records in one append */
#define SERVICE_BATCH_SIZE_MAX (16u << 20) /* no append has more bytes; each record's overhead counts, too */
#define SERVICE_APPEND_LOCKS 2U            /* that an append can depend on */

/* How long a caller's appends may take. It is the caller's, and stays in place until they are all answered. The caller
 * may shorten it at any time: appends under way then have at most that much left. */
struct service_patience {
	uint64_t timeout_ms; /* 0: the service's usual deadline */
};
#define SERVICE_NEVER (UINT64_MAX / 4) /* as a timeout and as a deadline; times can be added to it */

/* An idempotent producer (SERVICE_NEW_PRODUCER). Unlike a session it numbers its records in each log separately, from 0
 * and without gaps, wrapping at 2^31. One of its last SERVICE_PRODUCER_BATCHES batches for a log that is given again
 * gets its old offset. A higher epoch starts again at 0. */
struct service_producer {
	uint64_t id;       /* 1 to 2^63 - 1; 0: none */
	uint16_t epoch;    /* below 2^15 */
	uint32_t sequence; /* of the batch's first record; below 2^31 */
	/* The producer waits for the outcome of no earlier batch. Only such a batch lets a forgotten producer go on
	 * above sequence 0. It counts only at the leader. */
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
	 * `oldest`). Unknown, they may yet be found in the log: -ETIMEDOUT (the deadline passed, or a session that knew
	 * has ended), -ECONNABORTED (the service failed). */
	int status;
	uint64_t first_offset;
	uint32_t count;
	/* The span of the request that it is for: all 0 after the call, and set by the caller, if there is one, once
	 * that has returned SERVICE_PENDING. The append's stages become spans below it. */
	struct trace_scope span;
	/* Private to the service. */
	service_append_cb cb;
	void *arg;
	struct service_append *next;
	uint64_t begun_ns;
	uint64_t expected; /* SERVICE_ANYWHERE: none */
	bool by_key;
	uint64_t locks[SERVICE_APPEND_LOCKS];
	uint64_t session;  /* 0: none of the caller's */
	uint64_t session_key;
	uint64_t sequence; /* of the first record */
	struct service_producer producer;
	uint64_t deadline; /* of the service's clock, ms */
	const struct service_patience *patience;
	uint32_t log;
	uint32_t run, place; /* in its batch, and in that run */
};
/* What an append expects that may get any offset. */
#define SERVICE_ANYWHERE UINT64_MAX
/* An offset that no log reaches. An append that expects it is a trial: -ENXIO means that nothing else refuses it. */
#define SERVICE_NOWHERE (UINT64_C(1) << 62)

/* A session of the caller's (SERVICE_OPEN_SESSION), under which a batch that is given again is appended once, whichever
 * member it is given to. A batch keeps its records and its first number when it is given again; the numbers of others
 * are higher. At most SERVICE_SESSION_BATCHES of a session may be unanswered: of older ones it is not known any
 * more. */
struct service_session {
	uint64_t id;
	uint64_t key; /* whoever has it may append under the session */
};
#define SERVICE_SESSION_BATCHES 63u

/* Where an append goes. */
struct service_target {
	uint32_t log;
	uint64_t expected;                     /* offset in that log, or SERVICE_ANYWHERE */
	const struct service_session *session; /* NULL: none. One session serves any number of logs */
	uint64_t sequence;                     /* under the session: of the first record, from 1 */
	const struct service_patience *patience; /* NULL: the service's usual deadline */
	const struct service_producer *producer; /* NULL: none. Excludes a session and an expected offset */
	/* Weakens the condition: records from the expected offset on may exist, but none with a key of this batch.
	 * -EEXIST then says that there may be one. The same append with the log's new end is refused only by newer
	 * records. */
	bool by_key;
	/* Tokens of locks in that log (locks.h), or 0. Unless they are still held, the append fails with -ENOLCK.
	 * Excludes a producer. */
	uint64_t locks[SERVICE_APPEND_LOCKS];
};
/* The records of an append. */
struct service_batch {
	const void *data; /* their values, one after the other */
	const uint32_t *sizes;
	uint32_t count;
	/* Their encoded attributes in the same way. attribute_sizes is NULL if no record has any. The first append with
	 * attributes raises the cluster to level 3, and the first with a due time to level 5. */
	const void *attributes;
	const uint32_t *attribute_sizes;
};
/* Whether each of its records has a key, as a compacted log requires. */
bool service_batch_has_keys(const struct service_batch *batch);

/* Gathers copies of records into a batch. All zeros is an empty one. */
struct service_builder {
	struct service_batch batch;           /* for the caller to read; valid until the next call */
	struct buffer data, attributes;       /* the caller may read their sizes */
	struct buffer sizes, attribute_sizes; /* private */
};
/* Adds a record; attributes may be NULL. -EMSGSIZE (the record or the batch), -E2BIG (the attributes), -EDOM (its due
 * time is malformed), -ENOMEM: nothing is added. */
int service_builder_add(struct service_builder *builder, const void *value, size_t size,
                        const struct service_attributes *attributes);
/* Empties it, and keeps its memory; empties it, and frees that. */
void service_builder_clear(struct service_builder *builder);
void service_builder_finish(struct service_builder *builder);

/* Appends a batch: consecutive offsets, all or none. target and batch, with its bytes, are borrowed for the call.
 * Always PENDING or an error: -EMSGSIZE (a record or the batch is too large), -E2BIG (a record's attributes are),
 * -EINVAL (count is 0 or over SERVICE_BATCH_COUNT_MAX; malformed attributes, or a null value that has bytes), -EAGAIN
 * (the queue is full; when it has drained, service_ready's callback is called), -ESHUTDOWN (the service is stopping,
 * its disk failed, or the member was removed), -EIDRM, -ENOMEM, -ENODATA (the log is compacted, and a record has no
 * key), -EDQUOT (service_log_refuses), -ERANGE (retention by age would drop a record before it is due). A client gives
 * the last three as the answer. -EDOM: a due time is malformed (readers/due.h). */
int service_append_to(struct service *service, struct service_append *append, const struct service_target *target,
                      const struct service_batch *batch, service_append_cb cb, void *arg);

/* For implementations: the deadline of an append that begins now with that patience, which may be NULL. */
static inline uint64_t service_deadline(const struct service_patience *patience, uint64_t now_ms, uint64_t usual_ms)
{
	const uint64_t timeout_ms = patience != NULL && patience->timeout_ms != 0 ? patience->timeout_ms : usual_ms;
	return timeout_ms == SERVICE_NEVER ? SERVICE_NEVER : now_ms + timeout_ms;
}

/* Why an append or a command was refused at once, where the service can say more than the status does; else NULL.
 * Static. */
const char *service_reason(struct service *service, int status);

/* Asks for cb to be called once, when an append that was answered -EAGAIN may be tried again. A door has one such
 * question at a time, and there are at most SERVICE_READY_MAX. */
void service_ready(struct service *service, void (*cb)(void *arg), void *arg);
#define SERVICE_READY_MAX 32
/* Takes the question back, if it is asked. */
void service_unready(struct service *service, void (*cb)(void *arg), void *arg);

#endif
