/* What workers have done to a reader's records from its place on: ranges that they have acknowledged, and failed
 * attempts.
 *
 * A reader's marks are sorted and never overlap. None is below its place, and no acknowledged range is at it: the place
 * moves over such a range. Adjacent ranges are joined, so a stuck record costs two marks, however many records pass
 * it. */
#ifndef CLOG_CLUSTER_MACHINE_MARKS_H
#define CLOG_CLUSTER_MACHINE_MARKS_H

#include "cluster/machine/readers.h"

/* Of all readers together. A mark at a reader's place is not counted, so that every reader can always go on in
 * order. */
#define MARKS_SHARED_MAX (SERVICE_ALL_MARKS_MAX - SERVICE_READERS_MAX)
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
/* The mark that covers the offset, or NULL. */
const struct service_mark *marks_at(const struct readers_row *row, uint64_t offset);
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
/* For the leader: whether these, and one more record of the reader, will find room whatever becomes of them. */
bool marks_admit(const struct catalog *catalog, const struct readers_row *row, struct marks_need need);
/* Lists the marks of a log's readers. Returns how many. */
size_t marks_list(const struct readers *readers, uint32_t log, struct service_reader_mark *marks);

/* Makes room for so many more marks, after which marks_note needs no memory. -ENOMEM. */
int marks_reserve(struct readers_row *row, uint32_t more);
/* Takes a change in. It has no effect on a handled record, nor where it needs a mark past the limits. */
void marks_note(struct readers *readers, struct readers_row *row, struct marks_change change);
/* Whether an acknowledgement of an unhandled record would have its effect. */
bool marks_can_acknowledge(const struct readers *readers, const struct readers_row *row, uint64_t offset);
/* Adds a mark behind the others. -EBADMSG when it cannot be there, -ENOMEM. */
int marks_add(struct readers *readers, struct readers_row *row, struct service_mark mark);
/* Sets the place, and drops the marks below it. */
void marks_advance(struct readers *readers, struct readers_row *row, uint64_t offset);
/* Drops the failed mark at the offset, if there is one. It needs no memory. */
void marks_forget(struct readers *readers, struct readers_row *row, uint64_t offset);
/* Drops all marks. */
void marks_clear(struct readers *readers, struct readers_row *row);

/* Whether a correct leader makes that CONTROL_MARKS or CONTROL_OUTCOMES; and takes it in: -ENOMEM, and nothing
 * has changed. */
bool marks_fit(const struct catalog *catalog, const struct control *control);
int marks_apply(struct readers *readers, const struct control *control);
/* Takes a CONTROL_SKIP in, likewise. A process that holds the reader keeps it, under a new grant. */
int marks_skip(struct catalog *catalog, struct readers_row *row, uint64_t offset);
/* Whether only a Kafka group uses the reader. A group also reads kept records, which holders and workers do not. */
bool marks_reads_kept(const struct readers_row *row);
/* A log that began at `first` is trimmed to the offset: counts what its readers lose. The place of one that has marks
 * or belongs to its workers follows. Other places stay, which is how a holder learns of its loss. If the trim
 * `compacts`, Kafka's groups lose nothing. */
void marks_trim(struct catalog *catalog, uint32_t log, uint64_t first, uint64_t offset, bool compacts);

#endif
