#include "log/segment/expect.h"

#include "log/state.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

int expect_header(const unsigned char *bytes, uint64_t entry, uint64_t term, struct frame_header *header)
{
	const int rc = frame_decode_header(bytes, header);
	if (rc != 0)
		return rc;
	return header->shown.entry == entry && header->shown.term == term ? 0 : -EBADMSG;
}

int expect_load(struct log_expected *expected, const struct log *log, uint64_t first_entry, uint64_t last_entry)
{
	const struct log_term *terms = log->terms;
	const size_t count = log->term_count;
	const size_t first = SEARCH_FIRST(i, 0, count, terms[i].last_entry >= first_entry);
	const size_t last = SEARCH_FIRST(i, first, count, terms[i].last_entry >= last_entry);
	if (last - first > expected->capacity) {
		struct log_term *earlier = realloc(expected->earlier, (last - first) * sizeof *earlier);
		if (earlier == nullptr)
			return -ENOMEM;
		expected->earlier = earlier;
		expected->capacity = last - first;
	}
	expected->count = last - first;
	if (expected->count > 0)
		memcpy(expected->earlier, terms + first, expected->count * sizeof *terms);
	expected->last = last < count ? terms[last] : (struct log_term){0};
	return 0;
}

void expect_finish(struct log_expected *expected)
{
	free(expected->earlier);
	*expected = (struct log_expected){0};
}
