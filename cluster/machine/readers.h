/* The catalog's table of named readers: their places, and who holds them. */
#ifndef CLOG_CLUSTER_MACHINE_READERS_H
#define CLOG_CLUSTER_MACHINE_READERS_H

#include "cluster/machine/ranges.h"
#include "service/readers/queue.h"

struct catalog;
struct control;
struct log_header;

#define READERS_WORKERS UINT64_MAX /* as a holder: the leader hands the reader's records to takes */
#define READERS_GROUP (UINT64_MAX - 1) /* as a holder: the consumer group with the reader's name */

/* Ids of logs and readers that a restore leaves out: clients may know some that were given out after the backup. */
#define READERS_IDS_APART (4 * SERVICE_LOG_SLOTS)

struct readers_row {
	struct service_reader reader;
	uint64_t token;  /* of the command that created it */
	uint64_t holder; /* the token of the process that holds it; 0: none does */
	uint64_t grant;  /* the entry that gave it to that one; 0 from when its place was set until it asks again */
	struct ranges ranges;         /* its marks (marks.h) of acknowledged records */
	struct marks_failure *failed; /* and those of failed attempts */
	uint32_t failed_count, failed_capacity;
	uint32_t acknowledgements_coming, failures_coming; /* in the entry that is being taken in */
	/* Not encoded, since the catalog's row of the agenda has them: its id, or 0; and its figures (agendas.h). */
	uint32_t agenda, agenda_waiting, agenda_failing;
	uint64_t rewound;    /* not encoded: the last entry that moved it back, as far as this member knows */
	uint16_t idle_hours; /* of a group's reader (commits.h) */
	/* A leader's own, and not encoded: when it last heard of the holder; 1 + its row in the entry that is being
	 * made. */
	uint64_t heard_ms;
	uint32_t planned;
	uint64_t group_ns; /* also its own: when it first saw that a group holds the reader; 0: it has not */
	uint64_t full_ms; /* also its own: on a full disk this reader causes no entry before */
	/* a member's own: skipped records that no event has reported; none does before */
	uint64_t unreported, quiet_ms;
};

struct readers {
	struct readers_row **slots; /* by id modulo SERVICE_READER_SLOTS */
	struct readers_row **rows;  /* by log and name */
	uint32_t count;
	uint32_t last_id; /* the highest that was given out */
	uint32_t shared_marks; /* that count towards MARKS_SHARED_MAX */
	uint32_t ranges_size; /* bytes that count towards SERVICE_RANGES_SIZE_MAX */
	bool ranges_by_size; /* the level is such that ranges count towards no other limit */
	bool has_undated; /* failed marks may lack their time */
	struct ranges_pool pages;
	size_t shared_metadata; /* bytes that count towards SERVICE_METADATA_SHARED_SIZE */
	uint64_t newly_skipped; /* not encoded: grows with the readers' skipped, until the metric takes it */
};

/* A row of CONTROL_PLACES. A member asks with the last three kinds; an entry has only the first. */
enum readers_wish { READERS_SET, READERS_WANT, READERS_KEEP, READERS_DROP };
struct readers_place {
	uint32_t reader, wish;
	uint64_t holder, grant, offset;
};
#define READERS_PLACES_MAX (SERVICE_VALUE_SIZE_MAX / sizeof(struct readers_place))
/* Turns a row into its bytes, and these back into it. */
struct readers_place readers_swap(struct readers_place place);
/* Row i of a control. */
struct readers_place readers_place_of(const struct control *control, size_t i);

/* NULL when there is none. */
struct readers_row *readers_row(const struct readers *readers, uint32_t id);
struct readers_row *readers_named(const struct readers *readers, uint32_t log, const char *name, size_t size);
/* A log's first reader at or after a name, or NULL. */
struct readers_row *readers_from(const struct readers *readers, uint32_t log, const char *name, bool after);
/* For a pass over a log's readers: the index of the first one; and the one at an index, or NULL behind the last. */
uint32_t readers_first(const struct readers *readers, uint32_t log);
struct readers_row *readers_of_log(const struct readers *readers, uint32_t i, uint32_t log);
/* Whether the log exists and has that offset as its end or below, or damage hides that. */
bool readers_log_reaches(const struct catalog *catalog, uint32_t log, uint64_t offset);
/* Whether the reader exists and its log reaches beyond the offset, or damage hides that. */
bool readers_has_record(const struct catalog *catalog, uint32_t id, uint64_t offset);
/* Whether a log is some reader's dead-letter log. */
bool readers_set_aside_to(const struct readers *readers, uint32_t log);
/* The id for a new reader; 0 when there can be none. `count` others are about to be added, the last with the id
 * `after`. */
uint32_t readers_free_id(const struct readers *readers, uint32_t count, uint32_t after);
/* The offset from which on a log's retention must keep records; UINT64_MAX when no reader asks for that. */
uint64_t readers_kept(const struct readers *readers, uint32_t log);
/* The lowest level that can store a reader with these flags (service/flags.h). */
unsigned readers_flags_level(unsigned flags);

/* Sets the reader's `failing` and `waiting` from its marks and its agenda. */
void readers_show(struct readers_row *row);

/* Whether readers_add would take a row with that reader. */
bool readers_can_add(const struct catalog *catalog, const struct service_reader *reader);
/* Adds a copy of a row, without its marks and its metadata. -EBADMSG when its id or name is taken or invalid, or its
 * log is not there; -ENOMEM. */
int readers_add(struct catalog *catalog, const struct readers_row *row);
/* The bytes of a metadata that count towards SERVICE_METADATA_SHARED_SIZE. It may be NULL. */
size_t readers_shared_size(const char *metadata);
/* Gives a reader a copy of a metadata; none for NULL or an empty one. After an error it has none: -EMSGSIZE (a limit),
 * -ENOMEM. */
int readers_set_metadata(struct readers *readers, struct readers_row *row, const char *metadata);
/* Whether a correct leader makes that command about readers; and takes it in: -ENOMEM. */
bool readers_fits(const struct catalog *catalog, const struct control *control);
int readers_apply(struct catalog *catalog, const struct control *control, const struct log_header *header);
void readers_remove(struct readers *readers, const struct readers_row *row);
void readers_remove_of(struct readers *readers, uint32_t log);
void readers_finish(struct readers *readers);

#endif
