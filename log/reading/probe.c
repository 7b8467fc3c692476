#include "log/reading/probe.h"

#include "log/reading/view.h"

#define GUESSES_MAX 3U /* after so many, the records are spread unevenly, and bisection is faster */

/* Which of `count` files has the record, if they all have equally many. */
static size_t guess(const struct log_read *read, size_t count, const struct log_span *bounds)
{
	const bool by_position = view_by_position(read);
	const uint64_t asked = by_position ? read->position : read->offset;
	const uint64_t begin = by_position ? bounds->position : bounds->offset;
	const uint64_t end = by_position ? bounds->next_position : bounds->next_offset;
	if (asked < begin || asked >= end)
		return count / 2;
	const size_t i = (size_t)((double)count * (double)(asked - begin) / (double)(end - begin));
	return i < count ? i : count - 1;
}

bool probe_files(struct log_read *read, size_t count, struct log_span bounds, probe_cb cb, size_t *place)
{
	size_t low = 0;
	size_t high = count;
	for (unsigned step = 0; low < high; step++) {
		const size_t middle = low + (step < GUESSES_MAX ? guess(read, high - low, &bounds) : (high - low) / 2);
		struct log_span span = {.offset = bounds.next_offset, .position = bounds.next_position};
		size_t i = middle;
		while (i < high && !cb(read, i, &span))
			i++;
		const int order = i < high ? view_compare(read, &span) : -1;
		if (order == 0)
			return true;
		if (order < 0) {
			high = middle;
			bounds.next_offset = span.offset;
			bounds.next_position = span.position;
		} else {
			low = i + 1;
			bounds.offset = span.next_offset;
			bounds.position = span.next_position;
		}
	}
	*place = low;
	return false;
}
