#include "cmd/tool/ranges.h"

#include "cmd/tool/clog.h"
#include "cmd/tool/remote.h"

#include <errno.h>

#define OVERLAP                                                                                                        \
	32u /* ranges that are asked for in advance overlap by one part in so many, as their records may be larger */

/* The reads under way, oldest first. */
struct window {
	struct remote_question questions[RANGES_AHEAD];
	uint64_t ends[RANGES_AHEAD]; /* of a piece of the stream: the offset after it */
	uint64_t asked, taken;
};

static struct remote_question *oldest(struct window *window)
{
	return &window->questions[window->taken % RANGES_AHEAD];
}

/* The place of one more read. */
static struct remote_question *newest(struct window *window)
{
	return &window->questions[window->asked++ % RANGES_AHEAD];
}

static void drop_oldest(struct remote *remote, struct window *window)
{
	remote_await(remote, oldest(window));
	remote_forget(remote, oldest(window));
	window->taken++;
}

static void drop_all(struct remote *remote, struct window *window)
{
	while (window->taken < window->asked)
		drop_oldest(remote, window);
}

/* ---- Records ---- */

/* Hands over the records of an answer from offset on, if it has any. Gives the number of all its records. */
static int take_range(struct ranges *ranges, const struct service_read *read, uint64_t *count)
{
	struct service_read rest = *read;
	struct service_record record;
	const void *data;
	uint32_t skipped = 0;
	*count = 0;
	for (uint32_t position = 0; service_read_next(read, &position, &record, &data); ++*count)
		skipped = record.offset < ranges->offset ? position : skipped;
	rest.data = (const char *)read->data + skipped;
	rest.data_size -= skipped;
	if (rest.data_size == 0)
		return CLOG_OK;
	const int status = ranges->take(ranges, &rest);
	ranges->offset = read->offset + *count;
	return status;
}

/* Reads the range at offset, and waits for it. */
static int take_next(struct ranges *ranges, uint32_t size, uint64_t *count)
{
	struct remote_question question;
	remote_ask(ranges->remote, &question, SERVICE_RANGE, ranges->log, ranges->offset, size);
	int status = remote_await(ranges->remote, &question);
	if (status == 0)
		status = take_range(ranges, &question.read, count);
	remote_forget(ranges->remote, &question);
	return status;
}

/* Only its answer tells where a range ends. So the next ones begin where the last answer suggests, and a gap is read on
 * its own. */
int ranges_run(struct ranges *ranges)
{
	struct window window = {0};
	uint64_t count = 0, ahead = 0, unused; /* records in a full range; where the next one begins */
	int status = CLOG_OK;
	while (status == CLOG_OK && ranges->offset < ranges->end) {
		ahead = ahead > ranges->offset ? ahead : ranges->offset;
		for (; count > 0 && window.asked < window.taken + RANGES_AHEAD && ahead < ranges->end;
		     ahead += count - count / OVERLAP)
			remote_ask(ranges->remote, newest(&window), SERVICE_RANGE, ranges->log, ahead, RANGES_SIZE);
		remote_send(ranges->remote);
		const struct service_read *const read = &oldest(&window)->read;
		if (count == 0) {
			status = take_next(ranges, ranges->size, ranges->size < RANGES_SIZE ? &unused : &count);
			if (status == CLOG_OK)
				ranges->size = ranges->size < RANGES_SIZE / 2 ? 2 * ranges->size : RANGES_SIZE;
		} else if (window.taken == window.asked || read->offset > ranges->offset) {
			const uint64_t gap = (window.taken == window.asked ? ahead : read->offset) - ranges->offset;
			status = take_next(ranges,
			                   gap < count / 2 ? (uint32_t)(2 * gap * RANGES_SIZE / count) : RANGES_SIZE,
			                   &unused);
		} else {
			status = remote_await(ranges->remote, oldest(&window));
			if (status == 0)
				status = take_range(ranges, read, &count);
			else if (read->offset < ranges->offset) /* the cause may lie before offset */
				status = take_next(ranges, RANGES_SIZE, &count);
			drop_oldest(ranges->remote, &window);
		}
	}
	drop_all(ranges->remote, &window);
	return status;
}

/* ---- The stream ---- */

/* Waits for a POSITION or a LOCATE, and gives where that record begins. */
static bool find(struct remote *remote, struct remote_question *question, uint64_t *offset, uint64_t *position)
{
	const bool found = remote_await(remote, question) == 0;
	*offset = question->read.record.offset;
	*position = question->read.record_position;
	remote_forget(remote, question);
	return found;
}

/* Hands over the oldest piece. False if that has failed. */
static bool take_piece(struct ranges *ranges, struct window *window, int *status)
{
	const struct service_read *const read = &oldest(window)->read;
	struct remote_question rest = {.status = -ECANCELED};
	bool whole = remote_await(ranges->remote, oldest(window)) == 0;
	if (whole && read->data_size < read->size) { /* it ends with a segment */
		remote_ask(ranges->remote, &rest, SERVICE_STREAM, ranges->log, read->position + read->data_size,
		           read->size - read->data_size);
		whole = remote_await(ranges->remote, &rest) == 0 && rest.read.data_size == rest.read.size;
	}
	if (whole) {
		*status = ranges->take(ranges, read);
		if (*status == CLOG_OK && rest.read.size > 0)
			*status = ranges->take(ranges, &rest.read);
		ranges->offset = window->ends[window->taken % RANGES_AHEAD];
	}
	remote_forget(ranges->remote, &rest);
	drop_oldest(ranges->remote, window);
	return whole && *status == CLOG_OK;
}

/* Every piece ends where a record does, so that a failure never leaves a part of one in the output. Those ends are
 * asked for well in advance: each answer waits behind the pieces that are under way. */
int ranges_run_joined(struct ranges *ranges)
{
	struct remote *const remote = ranges->remote;
	struct remote_question first, bound;
	struct window pieces = {0}, bounds = {0};
	uint64_t offset, position, last, end;
	int status = CLOG_OK;
	remote_ask(remote, &first, SERVICE_POSITION, ranges->log, ranges->offset, 0);
	remote_ask(remote, &bound, SERVICE_POSITION, ranges->log, ranges->end - 1, 0);
	bool good = find(remote, &first, &offset, &position);
	good = find(remote, &bound, &offset, &last) && good;
	for (uint64_t aim = position + RANGES_SIZE; good;) {
		for (; bounds.asked < bounds.taken + RANGES_AHEAD && aim < last; aim += RANGES_SIZE)
			remote_ask(remote, newest(&bounds), SERVICE_LOCATE, ranges->log, aim, 0);
		if (bounds.taken == bounds.asked)
			break;
		const bool found = find(remote, oldest(&bounds), &offset, &end);
		bounds.taken++;
		if (!found || end < position || end - position > SERVICE_READ_SIZE_MAX)
			break;
		if (end == position) /* within a large record */
			continue;
		pieces.ends[pieces.asked % RANGES_AHEAD] = offset;
		remote_ask(remote, newest(&pieces), SERVICE_STREAM, ranges->log, position, (uint32_t)(end - position));
		position = end;
		remote_send(remote);
		if (pieces.asked == pieces.taken + RANGES_AHEAD)
			good = take_piece(ranges, &pieces, &status);
	}
	while (good && pieces.taken < pieces.asked)
		good = take_piece(ranges, &pieces, &status);
	drop_all(remote, &pieces);
	drop_all(remote, &bounds);
	return status;
}
