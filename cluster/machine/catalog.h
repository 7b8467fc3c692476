/* The catalog is the table of logs: their names, ends and retentions. A member has two: the state machine's, which
 * includes uncommitted entries, and the *served* one, which has only applied entries. Entries of version 2 change both
 * in the same way.
 *
 * A table is empty until an entry raises the cluster to CATALOG_LEVEL. Before that there is only the default log, whose
 * offsets are those of the Raft log's records (their *serials*). */
#ifndef CLOG_CLUSTER_MACHINE_CATALOG_H
#define CLOG_CLUSTER_MACHINE_CATALOG_H

#include "cluster/machine/agendas.h"
#include "cluster/machine/configs.h"
#include "cluster/machine/delivery_code.h"
#include "cluster/machine/kept.h"
#include "cluster/machine/marks.h"
#include "log/views.h"
#include "service/service.h"

#include <assert.h>

#define CATALOG_LEVEL 2u
#define CATALOG_LEVEL_MAX SERVICE_LEVEL_MAX
/* Marks a frame that moves a record to a dead-letter log. Such a frame has one session row: its session is this value
 * plus the reader's id, which no real session's id reaches, and its sequence is the record's offset plus 1. */
#define CATALOG_ASIDE ((uint64_t)1 << 63)
/* The token of the log that has the receipts of append ids (append/ids.h). To the catalog that is an ordinary log. */
#define CATALOG_RECEIPTS_TOKEN UINT64_C(0x7364692e676f6c63)

/* Estimates up to which offset (the *cut*) compaction must go to free space in a log (keys/estimate.h). */
struct catalog_estimate {
	uint64_t first_offset, next_offset, kept_size; /* the log's state when the estimate was made */
	uint64_t needed;                               /* the bytes that the cut `useful` must free; 0: no estimate */
	uint64_t useful;                               /* the lowest cut that frees enough to be worth a pass */
	uint64_t least; /* the lowest cut that frees enough to justify overtaking a reader */
	uint64_t ample; /* if `least` exists: the highest cut that justifies overtaking a reader */
};

/* The leader's plan for compacting a log (keys/plan.h). A *pass* is one run of compaction, up to the offset `cut`. */
struct catalog_plan {
	uint64_t term; /* the Raft term in which the plan was made */
	/* Where the log of kept records ended after the last pass that left each key in it only once. */
	uint64_t distinct_end;
	bool due;
	uint64_t cut;
	uint64_t forced;                 /* a pass may go up to this offset even if readers are behind it */
	struct service_retention limits; /* `forced` holds only while the log has these limits */
	bool to_last;                    /* the cut is at the log's last record, which also replaces older values */
	bool expires;                    /* the pass must drop expired kept records, whatever its cut is */
	bool cuts_part;                  /* the pass cuts inside a part, although the log has whole_parts */
	bool thorough; /* the pass must free space, so all records up to the log's end replace older values */
	bool again;    /* the pass only resumes an interrupted one, so a full pass must follow */
	struct catalog_estimate estimate;
	uint64_t overtake_ms; /* from this time a full log may be compacted past its readers; 0: not full */
	uint64_t rest_ms;     /* no new estimate begins before this time */
	/* The bytes over the retention limit, and the log's start, when the log's size last triggered a pass. */
	uint64_t excess, excess_start;
	int status; /* the result of the last pass */
	uint64_t look_ms, retry_ms, passed_ms;
};

/* The range of a log's offsets, from `floor` to `end`, whose keys the leader has recorded to check conditional appends
 * (core/guard.c). */
struct catalog_guard {
	uint64_t epoch, floor, end;
};

struct catalog_row {
	struct service_log log;
	uint64_t token; /* identifies the command that created the log */
	/* Local to this member, and not encoded: when retention next checks the log's age; and the stream's end when a
	 * check by size last found nothing to trim. */
	uint64_t look_ms, sized_end;
	/* The log's first offset according to the applied entries, which is the one that counts for readers. The served
	 * log's first_offset may be ahead of it (served_trim). */
	uint64_t trimmed_offset;
	uint32_t companion; /* the id of the hidden log with the records that compaction kept; 0: none */
	bool is_companion;  /* this is a hidden log: another log's kept records, or a reader's agenda */
	struct kept kept;   /* valid if this row holds another log's kept records */
	struct agenda_state agenda;
	/* Local to this member: `plan` is used in the served catalog, and `guard` in the state machine's. */
	struct catalog_plan plan;
	struct catalog_guard guard;
};

/* A zeroed struct is an empty catalog. */
struct catalog {
	struct catalog_row **slots; /* indexed by id modulo SERVICE_LOG_SLOTS */
	struct catalog_row **rows;  /* sorted by name */
	uint32_t count;             /* rows, including the default log and hidden logs */
	uint32_t companions;
	uint32_t receipts;   /* the id of the log with CATALOG_RECEIPTS_TOKEN; 0: none */
	uint32_t level;      /* the cluster's format level; 0 while the catalog is empty */
	uint32_t next_id;    /* all lower log ids have been used */
	uint32_t retained;   /* how many logs have a retention limit */
	uint64_t changed;    /* the last entry that changed the list of logs or their settings */
	uint64_t lock_floor; /* the lowest lock grant that a leader may accept (locks/locks.h); 0: no lock exists */
	size_t configs_size;        /* bytes of all logs' configs */
	struct readers readers;
	bool compresses;    /* the cluster compresses its archives (service/compression.h) */
	bool slips_dropped; /* not encoded: an agenda was trimmed or removed, so the archive must be trimmed too */
	bool lost;          /* damage hid an entry: a log may be missing, or longer than its row says */
};

/* The parts of a Raft entry that affect the catalog. */
struct catalog_change {
	struct log_header header;
	const void *data; /* the frame's runs if it has records, or the bytes of its command */
	size_t size;
	struct marks_change aside; /* the record that this entry moves to a dead-letter log; reader 0: none */
};

static inline bool catalog_active(const struct catalog *table)
{
	return table->count > 0;
}

/* The level of the formats that the cluster writes. */
static inline uint32_t catalog_level(const struct catalog *table)
{
	return catalog_active(table) ? table->level : 1;
}

/* The version for frames of records and of commands about logs, which equals the level. An older clog would refuse the
 * data folder anyway, but only such frames make it report a newer version instead of damage. */
static inline uint8_t catalog_frame_version(const struct catalog *table)
{
	return (uint8_t)catalog_level(table);
}

/* Finds a log by id. NULL if it does not exist. */
static inline struct catalog_row *catalog_row(const struct catalog *table, uint32_t id)
{
	struct catalog_row *row = catalog_active(table) ? table->slots[id % SERVICE_LOG_SLOTS] : NULL;
	return row != NULL && row->log.id == id ? row : NULL;
}
/* As catalog_row, but asserts that the log exists. */
static inline struct catalog_row *catalog_known(const struct catalog *table, uint32_t id)
{
	struct catalog_row *const row = catalog_row(table, id);
	assert(row != NULL);
	return row;
}
/* As catalog_row, but also NULL for a companion or an agenda. Entries are validated with this. */
static inline struct catalog_row *catalog_shown(const struct catalog *table, uint32_t id)
{
	struct catalog_row *row = catalog_row(table, id);
	return row != NULL && !row->is_companion ? row : NULL;
}
/* Whether users must not see a row. */
static inline bool catalog_hides(const struct catalog_row *row)
{
	return row->is_companion || row->token == CATALOG_RECEIPTS_TOKEN;
}
/* As catalog_shown, but also NULL for the log of receipts. Use it for ids that come from users. */
static inline struct catalog_row *catalog_offered(const struct catalog *table, uint32_t id)
{
	struct catalog_row *row = catalog_row(table, id);
	return row != NULL && !catalog_hides(row) ? row : NULL;
}
/* The number of logs that users see, including the default log. */
static inline uint32_t catalog_offered_count(const struct catalog *table)
{
	return table->count - table->companions - (table->receipts != 0);
}
/* Whether a log with this id can be added: its slot is free, and the catalog is not full. */
bool catalog_has_room(const struct catalog *table, uint32_t id);
struct catalog_row *catalog_named(const struct catalog *table, const char *name, size_t size);
/* The id for the next new log; 0 if no more logs can be created. */
uint32_t catalog_free_id(const struct catalog *table);
/* The offset below which a log's records are dead, and its stream position. UINT64_MAX for a removed log, and 0 for one
 * that is not created yet. */
uint64_t catalog_floor(const struct catalog *table, uint32_t id, uint64_t *position);
/* Raises a log's first offset and stream position, at most to the log's end. */
void catalog_trim(struct catalog_row *row, uint64_t offset, uint64_t position);
/* Applies a CONTROL_TRIM_LOG or CONTROL_PASS: trims the log, and counts the records that its readers lose. */
void catalog_take_trim(struct catalog *table, struct catalog_row *row, const struct control *control);

/* Call this at run i of a loop over runs to prefetch a later run's row: thousands of rows overflow the CPU cache. */
__attribute__((always_inline)) static inline void catalog_prefetch(const struct catalog *table,
                                                                   const struct log_run *runs, size_t i, size_t count)
{
	const struct catalog_row *row = i + 8 < count && catalog_active(table)
	                                        ? table->slots[runs[i + 8].log % SERVICE_LOG_SLOTS]
	                                        : NULL;
	if (row == NULL)
		return;
	__builtin_prefetch(&row->log.id);
	__builtin_prefetch(&row->log.time_ns);
	if (i + 16 < count)
		__builtin_prefetch(&table->slots[runs[i + 16].log % SERVICE_LOG_SLOTS]);
}

/* catalog_place assigns a run the next offset and position of its log, and advances the log's end; if the log does not
 * exist, the offset is LOG_RUN_VOID. catalog_unplace undoes that. */
void catalog_place(struct catalog *table, struct log_run *run);
void catalog_unplace(struct catalog *table, const struct log_run *run);

/* Fills in *change from a closed frame. The change borrows the frame's bytes. */
void catalog_change_of(const struct log_frame *frame, struct catalog_change *change);
/* Validates an entry against the catalog: -EBADMSG if no correct leader would append it at this point. */
int catalog_check(struct catalog *table, const struct catalog_change *change);
/* Applies an entry to the catalog. After -EBADMSG or -ENOMEM the entry has had no effect, with one exception: after
 * -ENOMEM a CONTROL_COMMITS may be partly applied, so the caller must discard the catalog or mark it as `lost`. */
int catalog_apply(struct catalog *table, const struct catalog_change *change);
/* Adds a copy of a row, without its configs. The first row must be the default log's. -EBADMSG if the id or name is
 * taken or invalid; -ENOMEM. */
int catalog_add(struct catalog *table, const struct catalog_row *row);
/* Removes a row, with its readers and their agendas. */
void catalog_remove(struct catalog *table, struct catalog_row *row);
/* Raises a non-empty catalog to a level above CATALOG_LEVEL. */
void catalog_raise(struct catalog *table, uint32_t level);
/* Whether a log or a reader has a name that needs SERVICE_NAME_LEVEL. */
bool catalog_has_new_names(const struct catalog *table);
/* The level that a log with these flags needs. */
unsigned catalog_flags_level(unsigned flags);
void catalog_finish(struct catalog *table);

/* ---- catalog_code.c ---- */

/* The most bytes of an encoded catalog: below SERVICE_AGENDA_LEVEL, and at any level. */
#define CATALOG_OLD_SIZE_MAX                                                                                           \
	(40u + (SERVICE_LOGS_MAX + 1) * (100u + SERVICE_LOG_NAME_SIZE) + MARKS_SHARED_MAX * MARKS_SIZE +               \
	 SERVICE_ALL_METADATA_SIZE +                                                                                   \
	 SERVICE_READERS_MAX * (80u + DELIVERY_CODE_SIZE_MAX + SERVICE_LOG_NAME_SIZE + MARKS_SIZE))
#define CATALOG_SIZE_MAX                                                                                               \
	(CATALOG_OLD_SIZE_MAX + SERVICE_ALL_CONFIGS_SIZE + SERVICE_RANGES_SIZE_MAX +                                   \
	 SERVICE_READERS_MAX * RANGES_HEAD_SIZE)

/* Encodes the catalog and returns the size, which is 0 for an empty one. */
size_t catalog_encode(const struct catalog *table, unsigned char *data);
/* Decodes into an empty table, which stays empty after an error: -EBADMSG, -ENOMEM. */
int catalog_decode(struct catalog *table, const void *data, size_t size);

#endif
