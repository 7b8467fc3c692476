/* The catalog is the table of logs: their names, ends and retentions. A member has two: the machine's, at the log's
 * end, and the one that it serves, at what is applied. Entries of version 2 change both in the same way.
 *
 * A table is empty until an entry raises the cluster to CATALOG_LEVEL. Before that there is only the default log, whose
 * offsets are the serials. */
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
/* A frame that sets a record aside has one session row. Its session is this plus the reader's id, which no session's id
 * reaches, and its sequence is the record's offset plus 1. */
#define CATALOG_ASIDE ((uint64_t)1 << 63)

/* Where a pass would have to cut a log to make room (keys/estimate.h). */
struct catalog_estimate {
	uint64_t first_offset, next_offset, kept_size; /* of the log that was read */
	uint64_t needed;                               /* bytes that `useful` had to free; 0: there is no estimate */
	uint64_t useful;                               /* the lowest cut that is worth a pass */
	uint64_t least;                                /* the lowest that is worth overtaking a reader */
	uint64_t ample;                                /* with `least`: the highest that is */
};

/* The leader's plan for a compacted log (keys/plan.h). */
struct catalog_plan {
	uint64_t term; /* that it is for */
	/* The companion's end after a pass that has left no two kept records with the same key. */
	uint64_t distinct_end;
	bool due;
	uint64_t cut;
	uint64_t forced;                 /* up to here a pass may overtake readers, */
	struct service_retention limits; /* as long as the log has these limits */
	bool to_last;                    /* the cut was at the log's last record, so the horizon is behind that */
	bool expires;                    /* the pass has to drop kept records, whatever its cut is */
	bool cuts_part;                  /* the pass does, in spite of whole_parts */
	bool thorough;                   /* the pass has to make room, so its horizon is the log's end */
	bool again;                      /* the pass only resumes another, and a whole one has to follow */
	struct catalog_estimate estimate;
	uint64_t overtake_ms; /* from when a log that refuses appends may overtake readers; 0: it accepts them */
	uint64_t rest_ms;     /* until when no estimate of it begins */
	/* Bytes beyond the retention, and the log's start, when they last called for a pass. */
	uint64_t excess, excess_start;
	int status; /* of its last pass */
	uint64_t look_ms, retry_ms, passed_ms;
};

/* The leader has noted a log's keys from `floor` up to `end` (keys/guard.c). */
struct catalog_guard {
	uint64_t epoch, floor, end;
};

struct catalog_row {
	struct service_log log;
	uint64_t token; /* of the command that created it */
	/* This member's own, and not encoded: when its age is looked at again; and at which end of its stream no trim
	 * by size was found. */
	uint64_t look_ms, sized_end;
	/* The first offset by the entries taken in, which readers go by. A served log may be trimmed ahead of them
	 * (served_trim). */
	uint64_t trimmed_offset;
	uint32_t companion; /* of a log that is or was compacted; 0: none */
	bool is_companion; /* it is hidden: it has a log's kept records, or is a reader's agenda */
	struct kept kept;  /* of the first sort */
	struct agenda_state agenda;
	/* This member's own: in the served table, and in the machine's. */
	struct catalog_plan plan;
	struct catalog_guard guard;
};

/* All zeros at first. */
struct catalog {
	struct catalog_row **slots; /* by id modulo SERVICE_LOG_SLOTS */
	struct catalog_row **rows;  /* by name */
	uint32_t count;             /* the default log and companions included */
	uint32_t companions;
	uint32_t level;             /* 0 while it is empty */
	uint32_t next_id;           /* lower ones are given out */
	uint32_t retained;          /* logs with a retention */
	uint64_t changed;           /* the last entry with a command about a log */
	uint64_t lock_floor;        /* locks/locks.h; 0: no lock exists */
	size_t configs_size;        /* bytes of all logs' configs */
	struct readers readers;
	bool compresses;            /* the cluster's switch (service/compression.h) */
	bool slips_dropped;         /* not encoded: an agenda was trimmed or removed, and the archive has to follow */
	bool lost;                  /* damage kept an entry out of it: a log may be missing, or longer than it says */
};

/* What an entry means to a table. */
struct catalog_change {
	struct log_header header;
	const void *data; /* of records their runs, of a command its bytes */
	size_t size;
	struct marks_change aside; /* the record that its records set aside; reader 0: none */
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

/* The version of the frames of records and of commands about logs: the level. An older version of clog would refuse
 * the data folder anyway, but only by these does it say why, and not report damage. */
static inline uint8_t catalog_frame_version(const struct catalog *table)
{
	return (uint8_t)catalog_level(table);
}

/* NULL when there is no such log. */
static inline struct catalog_row *catalog_row(const struct catalog *table, uint32_t id)
{
	struct catalog_row *row = catalog_active(table) ? table->slots[id % SERVICE_LOG_SLOTS] : NULL;
	return row != NULL && row->log.id == id ? row : NULL;
}
/* The same for a log that must be there. */
static inline struct catalog_row *catalog_known(const struct catalog *table, uint32_t id)
{
	struct catalog_row *const row = catalog_row(table, id);
	assert(row != NULL);
	return row;
}
/* As catalog_row, but also NULL for a companion: for an id that a user has given. */
static inline struct catalog_row *catalog_shown(const struct catalog *table, uint32_t id)
{
	struct catalog_row *row = catalog_row(table, id);
	return row != NULL && !row->is_companion ? row : NULL;
}
/* Whether a new row could have that id. */
bool catalog_has_room(const struct catalog *table, uint32_t id);
struct catalog_row *catalog_named(const struct catalog *table, const char *name, size_t size);
/* The id for the next log; 0 when there can be none. */
uint32_t catalog_free_id(const struct catalog *table);
/* The offset below which a log's records are dead: UINT64_MAX of one that was removed, 0 of one that is still to
 * come. */
uint64_t catalog_floor(const struct catalog *table, uint32_t id, uint64_t *position);
/* Moves a log's beginning up, at most to its end. */
void catalog_trim(struct catalog_row *row, uint64_t offset, uint64_t position);
/* The same by an entry, CONTROL_TRIM_LOG or CONTROL_PASS, which also counts what its readers lose. */
void catalog_take_trim(struct catalog *table, struct catalog_row *row, const struct control *control);

/* For a pass over runs, at run i: fetches the row of a later one. Thousands of rows are not in the processor's
 * cache. */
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

/* Gives a run its place at the end of its log, or LOG_RUN_VOID, and moves that end; and moves it back. */
void catalog_place(struct catalog *table, struct log_run *run);
void catalog_unplace(struct catalog *table, const struct log_run *run);

/* The change of a closed frame, which it borrows from. */
void catalog_change_of(const struct log_frame *frame, struct catalog_change *change);
/* -EBADMSG when no correct leader makes that entry here. */
int catalog_check(struct catalog *table, const struct catalog_change *change);
/* Takes a change in. -EBADMSG, -ENOMEM: nothing has changed. */
int catalog_apply(struct catalog *table, const struct catalog_change *change);
/* Adds a copy of a row, without its configs; the first one is the default log's. -EBADMSG when its id or name is taken
 * or invalid, -ENOMEM. */
int catalog_add(struct catalog *table, const struct catalog_row *row);
/* Removes a row, with its readers and their agendas. */
void catalog_remove(struct catalog *table, struct catalog_row *row);
/* Raises an active table to a level above CATALOG_LEVEL. */
void catalog_raise(struct catalog *table, uint32_t level);
/* Whether a log or a reader has a name that needs SERVICE_NAME_LEVEL. */
bool catalog_has_new_names(const struct catalog *table);
/* The level that a log with these flags needs. */
unsigned catalog_flags_level(unsigned flags);
void catalog_finish(struct catalog *table);

/* ---- catalog_code.c ---- */

/* Bytes, encoded: below SERVICE_AGENDA_LEVEL, and at any level. */
#define CATALOG_OLD_SIZE_MAX                                                                                           \
	(40u + (SERVICE_LOGS_MAX + 1) * (100u + SERVICE_LOG_NAME_SIZE) + MARKS_SHARED_MAX * MARKS_SIZE +               \
	 SERVICE_ALL_METADATA_SIZE +                                                                                   \
	 SERVICE_READERS_MAX * (80u + DELIVERY_CODE_SIZE_MAX + SERVICE_LOG_NAME_SIZE + MARKS_SIZE))
#define CATALOG_SIZE_MAX                                                                                               \
	(CATALOG_OLD_SIZE_MAX + SERVICE_ALL_CONFIGS_SIZE + SERVICE_RANGES_SIZE_MAX +                                   \
	 SERVICE_READERS_MAX * RANGES_HEAD_SIZE)

/* Returns the size: 0 of an empty table. */
size_t catalog_encode(const struct catalog *table, unsigned char *data);
/* Decodes into an empty table, which stays empty after an error: -EBADMSG, -ENOMEM. */
int catalog_decode(struct catalog *table, const void *data, size_t size);

#endif
