/* The catalog's table of named readers: their committed offsets (*places*), and their holders. */
#ifndef CLOG_CLUSTER_MACHINE_READERS_H
#define CLOG_CLUSTER_MACHINE_READERS_H

#include "cluster/machine/ranges.h"
#include "service/readers/queue.h"

struct catalog;
struct control;
struct log_header;

#define READERS_WORKERS UINT64_MAX     /* the holder of a reader whose records the leader hands to workers */
#define READERS_GROUP (UINT64_MAX - 1) /* the holder of a reader that the consumer group of that name uses */

/* How many ids of logs and readers a restore skips, because clients may know ids that were issued after the backup. */
#define READERS_IDS_APART (4 * SERVICE_LOG_SLOTS)

struct readers_row {
	struct service_reader reader;
	uint64_t token;  /* identifies the command that created the reader */
	uint64_t holder; /* the token of the process that holds the reader; 0: nobody holds it */
	uint64_t grant;  /* the entry that gave the reader to its holder; 0 after a move, until the holder asks again */
	struct ranges ranges;         /* the acknowledged records above its committed offset (marks.h) */
	struct marks_failure *failed; /* the records with failed attempts, sorted by offset */
	uint32_t failed_count, failed_capacity;
	uint32_t acknowledgements_coming, failures_coming; /* counts for the entry that is being applied */
	/* Not encoded, but copied from its agenda's row (agendas.h): that log's id or 0, and its counts of jobs. */
	uint32_t agenda, agenda_waiting, agenda_failing;
	uint64_t rewound;    /* not encoded: the last entry that rewound the reader, as far as this member knows */
	uint16_t idle_hours; /* how long a consumer group's reader has been unused (commits.h) */
	/* Only on the leader, and not encoded: when it last heard from the holder; and 1 + the reader's row in the
	 * entry that is being built, or 0. */
	uint64_t heard_ms;
	uint32_t planned;
	uint64_t group_ns; /* only on the leader: when it first saw a group hold the reader, or 0 */
	uint64_t full_ms;  /* only on the leader: on a full disk, the earliest time for this reader's next entry */
	/* Local to this member: skipped records that no event has reported, and the next event's earliest time. */
	uint64_t unreported, quiet_ms;
	/* Local to this member (retention/excess.h): the due time that the leader last gave for the record at an
	 * offset, or 0; and the earliest times for the next such request and for the next event. */
	uint64_t excess_due_offset, excess_due_ns;
	uint64_t excess_ask_ms, excess_quiet_ms;
};

static inline void readers_set_holder(struct readers_row *row, uint64_t holder)
{
	row->holder = holder;
	row->reader.held = holder != 0 && holder != READERS_WORKERS;
}

struct readers {
	struct readers_row **slots; /* indexed by id modulo SERVICE_READER_SLOTS */
	struct readers_row **rows;  /* sorted by log, then by name */
	uint32_t count;
	uint32_t last_id;      /* the highest reader id issued so far */
	uint32_t shared_marks; /* how many marks of all readers count towards MARKS_SHARED_MAX */
	uint32_t ranges_size;  /* encoded bytes of all acknowledged ranges, for SERVICE_RANGES_SIZE_MAX */
	bool ranges_by_size;   /* from SERVICE_AGENDA_LEVEL on: ranges are limited by size, not by number */
	bool has_undated;      /* some failures may still have no time (marks_date) */
	struct ranges_pool pages;
	size_t shared_metadata; /* bytes that count towards SERVICE_METADATA_SHARED_SIZE */
	uint64_t newly_skipped; /* not encoded: records that readers have lost since the metric was last updated */
};

/* A row of CONTROL_PLACES. A member asks the leader to acquire (WANT), renew (KEEP) or release (DROP) a reader. Rows in
 * a Raft entry always have READERS_SET. */
enum readers_wish { READERS_SET, READERS_WANT, READERS_KEEP, READERS_DROP };
struct readers_place {
	uint32_t reader, wish;
	uint64_t holder, grant, offset;
};
#define READERS_PLACES_MAX (SERVICE_VALUE_SIZE_MAX / sizeof(struct readers_place))
/* Converts a row between host byte order and little-endian, in either direction. */
struct readers_place readers_swap(struct readers_place place);
/* Decodes row i of a CONTROL_PLACES. */
struct readers_place readers_place_of(const struct control *control, size_t i);

/* Find a reader by id, or by log and name. NULL if it does not exist. */
struct readers_row *readers_row(const struct readers *readers, uint32_t id);
struct readers_row *readers_named(const struct readers *readers, uint32_t log, const char *name, size_t size);
/* A log's first reader whose name sorts at or after `name` (with `after`: strictly after), or NULL. */
struct readers_row *readers_from(const struct readers *readers, uint32_t log, const char *name, bool after);
/* To iterate over a log's readers: readers_first gives the first index, and readers_of_log the reader at an index, or
 * NULL past the log's last one. */
uint32_t readers_first(const struct readers *readers, uint32_t log);
struct readers_row *readers_of_log(const struct readers *readers, uint32_t i, uint32_t log);
/* Whether the log exists and `offset` is at most its end. Any offset passes if damage hid entries from the catalog. */
bool readers_log_reaches(const struct catalog *catalog, uint32_t log, uint64_t offset);
/* Whether the reader exists and its log has a record at `offset`. Also true if damage may have hidden either. */
bool readers_has_record(const struct catalog *catalog, uint32_t id, uint64_t offset);
/* Whether a log is some reader's dead-letter log. */
bool readers_set_aside_to(const struct readers *readers, uint32_t log);
/* The id for a new reader; 0 if no more can be created. `count` other readers are about to be added first, the last of
 * them with the id `after`. */
uint32_t readers_free_id(const struct readers *readers, uint32_t count, uint32_t after);
/* The lowest committed offset of a log's readers with the flag `keep`, which retention must not pass; UINT64_MAX if no
 * reader has the flag. */
uint64_t readers_kept(const struct readers *readers, uint32_t log);
/* The lowest level that can store a reader with these flags (service/flags.h). */
unsigned readers_flags_level(unsigned flags);

/* Recomputes the reader's counts `failing` and `waiting` from its failed records and its agenda. */
void readers_show(struct readers_row *row);

/* Whether readers_add would accept this reader. */
bool readers_can_add(const struct catalog *catalog, const struct service_reader *reader);
/* Adds a copy of a row, without its marks and metadata. -EBADMSG if its id or name is taken or invalid, or if its log
 * does not exist; -ENOMEM. */
int readers_add(struct catalog *catalog, const struct readers_row *row);
/* How many bytes of a reader's metadata, which may be NULL, count towards SERVICE_METADATA_SHARED_SIZE. */
size_t readers_shared_size(const char *metadata);
/* Replaces a reader's metadata with a copy; NULL or "" removes it. After -EMSGSIZE (over a limit) or -ENOMEM the reader
 * has no metadata. */
int readers_set_metadata(struct readers *readers, struct readers_row *row, const char *metadata);
/* Validate and apply a control about readers. Applying a valid one fails only with -ENOMEM. */
bool readers_fits(const struct catalog *catalog, const struct control *control);
int readers_apply(struct catalog *catalog, const struct control *control, const struct log_header *header);
void readers_remove(struct readers *readers, const struct readers_row *row);
void readers_remove_of(struct readers *readers, uint32_t log);
void readers_finish(struct readers *readers);

#endif
