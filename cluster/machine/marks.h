/* What workers have done to a reader's records from its place on: ranges that they have acknowledged, and failed
 * attempts.
 *
 * A reader's marks are sorted and never overlap. None is below its place, and no acknowledged range is at it: the place
 * moves over such a range. Adjacent ranges are joined, so a stuck record costs two marks, however many records pass
 * it.
 *
 * The ranges are run lengths (ranges.h), and the failed marks an array. Below SERVICE_AGENDA_LEVEL both sorts count
 * towards SERVICE_MARKS_MAX and MARKS_SHARED_MAX. From that level on only failed marks do, and ranges count towards
 * SERVICE_RANGES_SIZE_MAX. */
#ifndef CLOG_CLUSTER_MACHINE_MARKS_H
#define CLOG_CLUSTER_MACHINE_MARKS_H

#include "cluster/machine/readers.h"

/* Of all readers together. A mark at a reader's place is not counted, so that every reader can always go on in
 * order. */
#define MARKS_SHARED_MAX (SERVICE_ALL_MARKS_MAX - SERVICE_READERS_MAX)
/* Above this, the leader leaves them to records in flight: a reader whose failed records wait only probes. */
#define MARKS_WAITING_MAX (MARKS_SHARED_MAX / 3 * 2)
#define MARKS_SIZE 24u /* bytes of one in the catalog; below SERVICE_JOBS_LEVEL it ends before its pause */

/* A row of CONTROL_OUTCOMES: one record was acknowledged (failures is 0), or has failed so many times. A row of
 * CONTROL_MARKS ends before the pause. */
struct marks_change {
	uint32_t reader, failures;
	uint64_t offset;
	uint64_t pause_ns; /* as in struct service_mark */
};
/* How many rows one of these two controls has, and row i. */
size_t marks_change_count(const struct control *control);
struct marks_change marks_change_of(const struct control *control, size_t i);
/* Turns a row into its bytes, and these back into it. */
struct marks_change marks_swap(struct marks_change change);

/* As service_hold_unhandled. Offsets below the place are handled. */
uint64_t marks_unhandled(const struct readers_row *row, uint64_t offset, uint64_t *end);
bool marks_is_handled(const struct readers_row *row, uint64_t offset);
/* Of both sorts. */
static inline uint32_t marks_count(const struct readers_row *row)
{
	return row->failed_count + row->ranges.count;
}
uint32_t marks_failures(const struct readers_row *row, uint64_t offset);
struct marks_failure {
	uint64_t offset;
	uint32_t failures;
	uint64_t pause_ns; /* as in struct service_mark */
	/* Not encoded: the time of the entry that made the mark, or of a later one; 0: not known. */
	uint64_t failed_ns;
};
/* Gives the first failed mark at or above the offset. False if there is none. */
bool marks_next_failed(const struct readers_row *row, uint64_t offset, struct marks_failure *failure);

/* Records that may yet need a mark. */
struct marks_need {
	uint32_t own, all; /* of one reader, and of all readers */
	bool slips;        /* their failures will get slips, and so need no marks */
};
/* For the leader: whether these, and one more record of the reader, will find room whatever becomes of them. Where
 * ranges count by their size, a reader may add to them only while it has less than is free. */
bool marks_admit(const struct catalog *catalog, const struct readers_row *row, struct marks_need need);
/* Lists at most `max` of a reader's marks in order, from the offset on; a range that covers the offset is cut there.
 * Returns how many. The next page begins at the end of the last mark. */
size_t marks_list_from(const struct readers_row *row, uint64_t offset, struct service_reader_mark *marks, size_t max);

/* Chooses the limits of a level. Needed whenever the table's level changes; the marks must fit these limits. */
void marks_set_level(struct readers *readers, uint32_t level);
/* Whether the marks of all readers fit the limits below SERVICE_AGENDA_LEVEL. */
bool marks_are_countable(const struct readers *readers);
/* Gives the failed marks that came from marks_add, and so have no time, that of an entry which has followed. */
void marks_date(struct readers *readers, uint64_t time_ns);

/* Gets the memory for one call of marks_acknowledge. -ENOMEM. */
int marks_reserve(struct readers *readers, struct readers_row *row);
/* Takes an acknowledgement in. It has no effect on a handled record, nor where it needs room past the limits. */
void marks_acknowledge(struct readers *readers, struct readers_row *row, uint64_t offset);
/* Whether an acknowledgement of an unhandled record would have its effect. */
bool marks_can_acknowledge(const struct readers *readers, const struct readers_row *row, uint64_t offset);
/* Adds a mark of either sort behind the others. -EBADMSG when it cannot be there, -EOVERFLOW when it is past the limits
 * of marks_set_level, -ENOMEM. From SERVICE_AGENDA_LEVEL on, a range joins the one that it touches. */
int marks_add(struct readers *readers, struct readers_row *row, struct service_mark mark);
/* Gives a reader that has only failed marks the ranges that ranges_encode wrote. -EBADMSG, -ENOMEM; the caller then
 * drops the reader. */
int marks_decode_ranges(struct readers *readers, struct readers_row *row, struct input *input);
/* Sets the place, and drops the marks below it. */
void marks_advance(struct readers *readers, struct readers_row *row, uint64_t offset);
/* Drops the failed mark at the offset, if there is one. It needs no memory. */
void marks_forget(struct readers *readers, struct readers_row *row, uint64_t offset);
/* Drops all marks. */
void marks_clear(struct readers *readers, struct readers_row *row);

/* Whether a correct leader makes that CONTROL_MARKS or CONTROL_OUTCOMES; and takes it in: -ENOMEM, and nothing
 * has changed. */
bool marks_fit(const struct catalog *catalog, const struct control *control);
int marks_apply(struct readers *readers, const struct control *control, uint64_t time_ns);
/* Takes a CONTROL_SKIP in, likewise. A process that holds the reader keeps it, under a new grant. */
int marks_skip(struct catalog *catalog, struct readers_row *row, uint64_t offset);
/* Whether only a Kafka group uses the reader. A group also reads kept records, which holders and workers do not. */
bool marks_reads_kept(const struct readers_row *row);
/* A log that began at `first` is trimmed to the offset: counts what its readers lose. The place of one that has marks
 * or belongs to its workers follows. Other places stay, which is how a holder learns of its loss. If the trim
 * `compacts`, Kafka's groups lose nothing. */
void marks_trim(struct catalog *catalog, uint32_t log, uint64_t first, uint64_t offset, bool compacts);

#endif
