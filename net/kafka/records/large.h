/* large: unpacks the batches that are too large for a turn of the loop, on libuv's pool.
 *
 * Their records take much memory, so only one is unpacked at a time, and the next waits until that one is appended.
 * Smaller batches of other connections pass them. */
#ifndef CLOG_NET_KAFKA_RECORDS_LARGE_H
#define CLOG_NET_KAFKA_RECORDS_LARGE_H

#include "base/turn/turn.h"
#include "net/kafka/records/batch.h"

#include <sys/queue.h>
#include <uv.h>

#define LARGE_SIZE (1U << 20) /* bytes of records, decompressed, above which a batch is large */

/* A batch that waits. Its owner sets the first fields, and keeps it until large_end. */
struct large_batch {
	struct service_bytes bytes;
	bool needs_keys;
	struct pool_user user;
	void (*cb)(void *arg); /* `code` and the unpacker have the outcome */
	void *arg;
	int16_t code; /* of batch_unpack */
	TAILQ_ENTRY(large_batch) link;
};

/* Zero it, and set `loop`. */
struct large {
	uv_loop_t *loop;
	struct batch_unpacker unpacker; /* for the owner of the current batch, from its callback to large_end */
	/* Private. */
	struct large_batch *current;
	TAILQ_HEAD(, large_batch) waiting;
	uv_work_t work;
	struct turn_task telling;
	size_t expected; /* bytes that the current batch may come to take */
	char reason[POOL_REASON_SIZE];
};

/* Queues a batch. Its callback comes later, from the loop. */
void large_unpack(struct large *large, struct large_batch *batch);
/* Frees the records of the current batch, and begins the next. */
void large_end(struct large *large);

#endif
