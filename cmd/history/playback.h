/* playback: gives the records of a life by their offsets, fastest in their order. It checks a whole file, and its name,
 * before it gives any of its records, and fetches the next files meanwhile. Calls block. */
#ifndef CLOG_CMD_HISTORY_PLAYBACK_H
#define CLOG_CMD_HISTORY_PLAYBACK_H

#include "cmd/history/pieces.h"
#include "cmd/history/transfer.h"

#define PLAYBACK_MEMORY_SIZE (36U << 20) /* bytes of records that all playbacks of a merge keep in memory */

enum playback_result {
	PLAYBACK_FOUND,
	PLAYBACK_END,  /* no file has the offset, or a higher one */
	PLAYBACK_LATE, /* the record is from after until_ns */
	PLAYBACK_GAP,  /* no file has the offset, and `file` is the next one */
	/* After these, `error` has an errno and a sentence. */
	PLAYBACK_DAMAGED,  /* no file with the offset is intact */
	PLAYBACK_DIVERGED, /* the file does not continue `last` */
	PLAYBACK_FAILED,
};

/* Zero it, and set the first fields. It must not move. */
struct playback {
	struct life life;
	uint64_t until_ns;
	size_t sharers; /* the number of playbacks that share the memory and the transfers; at least 1 */
	/* The record that the next file must continue: at first none, and then the last one of each file that is
	 * opened. A caller that has got records elsewhere meanwhile sets it. */
	struct lineage_mark last;
	/* For the caller to read. */
	struct history_records records; /* its current record is the result */
	struct life_file file;          /* with that record, or the one that an error is about */
	struct clog_error error;
	/* Private. */
	bool has_file;   /* `records` has the records of `file`, or of one of its pieces */
	bool is_dropped; /* `records` has only the offset, entry and time of a record that is too large to keep */
	struct pieces pieces;
	struct transfers ahead;
	uint64_t ahead_end; /* the offset after the files in `ahead` */
};

/* Whether playback_peek gives this offset without a request to the place. */
bool playback_has(const struct playback *playback, uint64_t offset);
/* Sets the offset, entry and time of the current record. It fetches nothing ahead from `end` on. */
[[nodiscard]] enum playback_result playback_peek(struct playback *playback, uint64_t offset, uint64_t end);
/* After PLAYBACK_FOUND: sets the rest of the record, which is valid until the next call. */
[[nodiscard]] enum playback_result playback_load(struct playback *playback);
/* Lists the place again, and sets *offset to the first record appended at or after time_ns, but at most to `end`. After
 * an error, *offset is where the search stopped. *is_first is true if the history has no earlier record. */
[[nodiscard]] enum playback_result playback_seek(struct playback *playback, uint64_t time_ns, uint64_t end,
                                                 uint64_t *offset, bool *is_first);
/* Frees all memory, and forgets the listings. The playback can still be used. Call place_cancel first, unless it is
 * right to wait for the files in flight. */
void playback_rest(struct playback *playback);

#endif
