#include "net/kafka/records/large.h"

#include "base/pool/ceiling.h"
#include "net/kafka/codes.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define COPIES 4U /* of a batch's records in memory: decompressed, unpacked with their sizes, and in a frame */

static void unpack(uv_work_t *work)
{
	struct large *const large = work->data;
	struct large_batch *const batch = large->current;
	batch->code = batch_unpack(&large->unpacker, batch->bytes);
	free(large->unpacker.plain); /* here, since that takes milliseconds too */
	large->unpacker.plain = NULL;
}

static void tell(struct turn_task *task)
{
	struct large *const large = (struct large *)((char *)task - offsetof(struct large, telling));
	struct large_batch *const batch = large->current;
	ceiling_note(0, -large->expected);
	if (large->unpacker.is_over) { /* the ceiling has lowered the limit, and producers retry after this error */
		batch->code = codes_of(-ENOMEM);
		large->unpacker.flaw = pool_reason(&batch->user, pool_refuse_memory(&batch->user, -ENOMEM), false,
		                                   large->reason);
	}
	batch->cb(batch->arg);
}

/* Appending so many records takes long, and so does closing their frame. The background runs last in a turn, so these
 * two get a turn each. */
static void on_unpacked(uv_work_t *work, int status)
{
	struct large *const large = work->data;
	large->telling.run = tell;
	turn_queue(&large->telling, TURN_BULK);
}

static void begin(struct large *large, struct large_batch *batch)
{
	TAILQ_REMOVE(&large->waiting, batch, link);
	large->current = batch;
	large->unpacker.needs_keys = batch->needs_keys;
	large->unpacker.size_max = MIN(MAX(ceiling_room(0) / COPIES, 1), (size_t)SERVICE_BATCH_SIZE_MAX);
	large->expected = large->unpacker.size_max * (COPIES - 1);
	ceiling_note(0, large->expected);
	large->work.data = large;
	uv_queue_work(large->loop, &large->work, unpack, on_unpacked); /* it cannot fail with these arguments */
}

void large_unpack(struct large *large, struct large_batch *batch)
{
	if (TAILQ_EMPTY(&large->waiting))
		TAILQ_INIT(&large->waiting);
	TAILQ_INSERT_TAIL(&large->waiting, batch, link);
	if (large->current == NULL)
		begin(large, batch);
}

/* Another principal's batch goes next, so that many batches of one delay it little. */
void large_end(struct large *large)
{
	struct large_batch *next = TAILQ_FIRST(&large->waiting);
	while (next != NULL && next->user.id == large->current->user.id)
		next = TAILQ_NEXT(next, link);
	batch_unpacker_finish(&large->unpacker);
	large->current = NULL;
	if (!TAILQ_EMPTY(&large->waiting))
		begin(large, next != NULL ? next : TAILQ_FIRST(&large->waiting));
}
