/* A store gives only the frame that the log expects there.
 *
 * A valid checksum does not make it the right frame. If the disk loses the writes that have replaced a cut frame, that
 * frame is back, whole, and under the right entry number. Only its term tells it from its successor.
 *
 * 1. Every stored header is read through expect_header, with the log's term of its entry. A frame that fails is damage.
 *    A read of the joined stream needs no headers, so it checks them only in a store that has been cut.
 * 2. The log has its terms from its appends, and across a start from the indexes of sealed segments. Without an index
 *    they come from a scan, which rejects cut frames by the store's history (recover.h).
 * 3. Where damage hides headers, a term is a guess, and never too high. A wrong guess fails reads, and the scrub then
 *    corrects it if the chain of checksums proves the frame (repair/verify.c). A guess may also match a cut frame. So
 *    a store that has been cut gives no frame from a hidden place.
 * 4. No header covers the records, whose checksums depend on their offsets alone. So a cut record would pass behind a
 *    right header, if its successor had the same offset and position. The log begins a new segment rather than write
 *    such a frame (index_meets_cut). It cannot if it was closed since the cut, or has no store prepared. */
#ifndef CLOG_LOG_SEGMENT_EXPECT_H
#define CLOG_LOG_SEGMENT_EXPECT_H

#include "base/search/search.h"
#include "log/frame/frame.h"

/* Decodes FRAME_HEADER_SIZE bytes of a store. -EBADMSG unless they are the header of that entry in that term;
 * -EPROTONOSUPPORT. */
[[nodiscard]] int expect_header(const unsigned char *bytes, uint64_t entry, uint64_t term, struct frame_header *header);

/* Copies the log's terms of these entries, for use on another thread. `expected` is zeroed, or was loaded before.
 * -ENOMEM. */
[[nodiscard]] int expect_load(struct log_expected *expected, const struct log *log, uint64_t first_entry,
                              uint64_t last_entry);
void expect_finish(struct log_expected *expected);

/* The term of one of those entries; 0 for a later one. */
static inline uint64_t expect_term(const struct log_expected *expected, uint64_t entry)
{
	const size_t at = SEARCH_FIRST(i, 0, expected->count, expected->earlier[i].last_entry >= entry);
	if (at < expected->count)
		return expected->earlier[at].term;
	return entry <= expected->last.last_entry ? expected->last.term : 0;
}

#endif
