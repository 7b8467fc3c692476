/* *Marks* record workers' results at and above a reader's committed offset (its *place*): acknowledged ranges of
 * records, and counts of failed attempts.
 *
 * A reader's marks are sorted and never overlap. None is below its place, and no acknowledged range begins there,
 * because the place moves past such a range. Adjacent ranges are joined, so a stuck record costs two marks, however
 * many records pass it.
 *
 * The ranges are run lengths (ranges.h), and the failed marks an array. Below SERVICE_AGENDA_LEVEL both kinds count
 * towards SERVICE_MARKS_MAX and MARKS_SHARED_MAX. From that level on only failed marks do, and ranges count towards
 * SERVICE_RANGES_SIZE_MAX. A row of CONTROL_MARKS or CONTROL_OUTCOMES, a skip or a dead letter that would exceed a
 * limit leaves the reader as it is. An acknowledgement at the place always counts.
 *
 * CONTROL_MOVE_READER drops a reader's marks and its agenda, and so does a CONTROL_COMMITS that moves it back. A trim
 * past a reader's place advances the place if the reader has marks, or if its workers have a grant. */
#ifndef CLOG_CLUSTER_MACHINE_MARKS_H
#define CLOG_CLUSTER_MACHINE_MARKS_H

#include "cluster/machine/readers.h"

/* The limit on the marks of all readers together. A mark at a reader's committed offset does not count, so every reader
 * can always make progress in order. */
#define MARKS_SHARED_MAX (SERVICE_ALL_MARKS_MAX - SERVICE_READERS_MAX)
/* Above this many marks, the leader saves the rest for records in flight: a reader with in_flight failed records or
 * more, and no agenda for them, gets new records only as occasional probes. */
#define MARKS_WAITING_MAX (MARKS_SHARED_MAX / 3 * 2)
#define MARKS_SIZE 24u /* bytes of a mark in the encoded catalog; below SERVICE_JOBS_LEVEL the pause is left out */

/* A row of CONTROL_OUTCOMES: one record was acknowledged (`failures` is 0), or has failed that many times. A row of
 * CONTROL_MARKS is the same without pause_ns. */
struct marks_change {
	uint32_t reader, failures;
	uint64_t offset;
	uint64_t pause_ns; /* the worker's pause before a retry; 0: none; or SERVICE_PAUSE_FINAL */
};
/* The number of rows in a CONTROL_MARKS or CONTROL_OUTCOMES, and its row i. */
size_t marks_change_count(const struct control *control);
struct marks_change marks_change_of(const struct control *control, size_t i);
/* Converts a row between host byte order and little-endian, in either direction. */
struct marks_change marks_swap(struct marks_change change);

/* The first offset at or above `offset` that is neither acknowledged nor below the reader's committed offset. *end,
 * unless NULL, gets the next acknowledged offset after it, or UINT64_MAX. */
uint64_t marks_unhandled(const struct readers_row *row, uint64_t offset, uint64_t *end);
bool marks_is_handled(const struct readers_row *row, uint64_t offset);
/* The number of the reader's marks: failed records plus acknowledged ranges. */
static inline uint32_t marks_count(const struct readers_row *row)
{
	return row->failed_count + row->ranges.count;
}
uint32_t marks_failures(const struct readers_row *row, uint64_t offset);
struct marks_failure {
	uint64_t offset;
	uint32_t failures;
	uint64_t pause_ns; /* the worker's pause before a retry; 0: none; or SERVICE_PAUSE_FINAL */
	/* Not encoded: the time of the entry that recorded the failure, or of a later entry; 0 if unknown. */
	uint64_t failed_ns;
};
/* Gives the reader's first failed record at or above the offset. Returns false if it has none. */
bool marks_next_failed(const struct readers_row *row, uint64_t offset, struct marks_failure *failure);

/* Counts records in flight, each of which may still need a mark for its acknowledgement or failure. */
struct marks_need {
	uint32_t own, all; /* the count for one reader, and for all readers */
	bool slips;        /* their failures will go into the agenda, and so need no marks */
};
/* For the leader, before it hands out a record: whether the marks have room for any outcome of that record and of those
 * in `need`. When ranges are limited by size, a reader may add ranges only while it uses fewer bytes than are free. */
bool marks_admit(const struct catalog *catalog, const struct readers_row *row, struct marks_need need);
/* Lists at most `max` of a reader's marks in order, from the offset on; a range that covers the offset is cut there.
 * Returns how many. The next page begins at the end of the last mark. */
size_t marks_list_from(const struct readers_row *row, uint64_t offset, struct service_reader_mark *marks, size_t max);

/* Switches to the limits on marks of a level. Call it whenever the catalog's level changes; the marks must fit them. */
void marks_set_level(struct readers *readers, uint32_t level);
/* Whether the marks of all readers fit the limits below SERVICE_AGENDA_LEVEL. */
bool marks_are_countable(const struct readers *readers);
/* Sets the time of failures that have none, because marks_add loaded them, to `time_ns`: the time of a later entry. */
void marks_date(struct readers *readers, uint64_t time_ns);

/* Allocates the memory for one call of marks_acknowledge. Fails with -ENOMEM. */
int marks_reserve(struct readers *readers, struct readers_row *row);
/* Applies an acknowledgement. It has no effect if the record is already handled, or if it would exceed the limits. */
void marks_acknowledge(struct readers *readers, struct readers_row *row, uint64_t offset);
/* Whether the limits on marks leave room to acknowledge this unhandled record. */
bool marks_can_acknowledge(const struct readers *readers, const struct readers_row *row, uint64_t offset);
/* Appends a failure or an acknowledged range to the reader's marks. -EBADMSG if it is invalid or out of order,
 * -EOVERFLOW if it exceeds the limits of marks_set_level, -ENOMEM. From SERVICE_AGENDA_LEVEL on, ranges that touch
 * merge. */
int marks_add(struct readers *readers, struct readers_row *row, struct service_mark mark);
/* Decodes the output of ranges_encode into a reader that has no acknowledged ranges yet. After -EBADMSG or -ENOMEM the
 * caller must drop the reader. */
int marks_decode_ranges(struct readers *readers, struct readers_row *row, struct input *input);
/* Sets the reader's committed offset, moves it past any acknowledged range there, and drops the marks below it. */
void marks_advance(struct readers *readers, struct readers_row *row, uint64_t offset);
/* Drops the count of failures of the record at `offset`, if it has one. It allocates no memory. */
void marks_forget(struct readers *readers, struct readers_row *row, uint64_t offset);
/* Drops all marks. */
void marks_clear(struct readers *readers, struct readers_row *row);

/* Validate and apply a CONTROL_MARKS or CONTROL_OUTCOMES. Applying fails only with -ENOMEM, and then changes
 * nothing. */
bool marks_fit(const struct catalog *catalog, const struct control *control);
int marks_apply(struct readers *readers, const struct control *control, uint64_t time_ns);
/* Applies a CONTROL_SKIP, or nothing after -ENOMEM. A process that holds the reader keeps it, under a new grant. */
int marks_skip(struct catalog *catalog, struct readers_row *row, uint64_t offset);
/* Whether only a Kafka group uses the reader. Unlike holders and workers, it reads records kept by compaction. */
bool marks_reads_kept(const struct readers_row *row);
/* Counts the records that a log's readers lose when its first offset moves from `first` to `offset`. Readers with marks
 * or workers move to that offset. Others stay behind, which is how their holders learn of the loss. If the trim
 * `compacts`, Kafka's groups lose nothing. */
void marks_trim(struct catalog *catalog, uint32_t log, uint64_t first, uint64_t offset, bool compacts);

#endif
