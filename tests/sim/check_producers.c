/* Producers' batches are committed once and in order, and each refusal has its reason: by the checker's own account,
 * which does not ask the machine's table. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "tests/sim/sim.h"

/* A producer's batches for one log, as far as they are committed. */
struct check_stream {
	struct check_stream *next;
	uint64_t id;
	uint32_t log;
	uint16_t epoch;
	uint32_t sequence; /* the next one */
	uint64_t batches;
	uint64_t used;   /* the serial after its last record; 0: it has none */
	unsigned passed; /* streams that were used since */
	bool loose;      /* its row may have been evicted, so that nothing is promised any more */
};

void check_producers_finish(struct check *check)
{
	for (struct check_stream *next; check->streams != NULL; check->streams = next) {
		next = check->streams->next;
		free(check->streams);
	}
}

static struct check_stream *stream_of(struct check *check, uint64_t id, uint32_t log)
{
	struct check_stream *stream = check->streams;
	while (stream != NULL && (stream->id != id || stream->log != log))
		stream = stream->next;
	if (stream != NULL)
		return stream;
	stream = world_allocate(NULL, sizeof *stream);
	*stream = (struct check_stream){.next = check->streams, .id = id, .log = log};
	return check->streams = stream;
}

void check_producer_issued(struct node *node, uint64_t id)
{
	struct check *check = &node->sim->check;
	const struct check_stream *newest = check->streams;
	check_member(node);
	/* A stream that is never used keeps the id in mind. */
	stream_of(check, id, CHECK_LOGS_MAX);
	if (check->streams == newest)
		world_break(&node->sim->world, "%s issues producer %" PRIx64 " a second time", node->name, id);
	if (id > check->machine.producers.last_id && !check_lags(node->sim))
		world_break(&node->sim->world, "%s issues producer %" PRIx64 " before that is committed", node->name,
		            id);
}

void check_producer_gives(struct check_append *append)
{
	const struct service_producer *producer = &append->producer;
	const struct check_append *before = append->of->previous == NULL ? NULL : append->of->previous->latest;
	append->stream = stream_of(&append->sim->check, producer->id, append->log);
	append->due = producer->sequence == 0 ||
	              (append->stream->epoch == producer->epoch && append->stream->sequence >= producer->sequence);
	append->behind = before != NULL && before->node == append->node && before->life == append->life ? before : NULL;
	append->of->latest = append;
}

bool check_is_loose(const struct check_append *append)
{
	return (append->stream != NULL && append->stream->loose) || ids_is_loose(append);
}

/* Whether a producer with this id or a higher one may have lost a row. */
static bool may_have_dropped(const struct check *check, uint64_t id)
{
	for (const struct check_stream *stream = check->streams; stream != NULL; stream = stream->next)
		if (stream->id >= id && stream->used != 0 && (stream->loose || check->logs[stream->log].removed != 0))
			return true;
	return false;
}

void check_producer_placed(struct check_append *append)
{
	struct sim *sim = append->sim;
	struct check_stream *stream = append->stream;
	const struct service_producer *producer = &append->producer;
	const bool begins = stream->used == 0 || producer->epoch > stream->epoch;
	const bool follows = begins ? producer->sequence == 0
	                            : producer->epoch == stream->epoch && producer->sequence == stream->sequence;
	if (append->previous != NULL && !append->previous->placed)
		world_break(&sim->world, "append %" PRIu64 " is committed, and hides the missing one before it",
		            append->number);
	if (shares_judge(sim, SHARE_PRODUCER, stream->loose) && !follows)
		world_break(&sim->world,
		            "append %" PRIu64 " is committed with sequence %u of epoch %u, and %u of %u was next",
		            append->number, producer->sequence, producer->epoch, stream->sequence, stream->epoch);
	for (struct check_stream *other = sim->check.streams; other != NULL; other = other->next) {
		if (other->used > stream->used && ++other->passed == PRODUCERS_MAX) {
			other->loose = true;
			sim->counts.events[SIM_EVICTED]++;
		}
	}
	stream->epoch = producer->epoch;
	stream->sequence = producer->sequence + append->count;
	stream->used = sim->check.next_serial;
	stream->passed = 0;
	append->rank = ++stream->batches;
	sim->counts.events[SIM_PRODUCED]++;
}

bool check_producer_refused(const struct check_append *append, int status)
{
	const struct check_stream *stream = append->stream;
	if (stream == NULL)
		return false;
	const bool gap = status == -EILSEQ || status == -ENOKEY;
	append->sim->counts.events[gap ? SIM_GAP : status == -EALREADY ? SIM_TOO_OLD : SIM_FENCED]++;
	/* The cap may have refused the batch before it. If an election precedes that answer, it is judged again. */
	if (gap && append->behind != NULL && append->behind->fate == CHECK_PENDING &&
	    excuses_rule_since(append->node, append->log, EXCUSES_AT_CAP, append->behind->sent_us))
		append->sim->check.appends[append->number]->behind = NULL;
	if (stream->loose || check_lags(append->sim))
		return true;
	if (status == -ENOKEY && !may_have_dropped(&append->sim->check, stream->id))
		return false;
	if (status == -EALREADY)
		return append->of->placed && stream->batches - append->of->rank >= SERVICE_PRODUCER_BATCHES;
	return status == -EKEYREVOKED ? stream->epoch > append->producer.epoch : !append->due;
}

/* Whether all that is before it was committed when it was given, or was given to the same member and has succeeded. */
static bool is_in_order(const struct check_append *append)
{
	while (!append->due && append->behind != NULL && append->behind->fate == CHECK_DONE)
		append = append->behind;
	return append->due;
}

void check_producer_finally(const struct check_append *append)
{
	if (append->status == -EILSEQ && !append->stream->loose && is_in_order(append))
		world_break(&append->sim->world, "append %" PRIu64 " has overtaken an earlier one at %s",
		            append->number, append->node->name);
}
