/* Agendas in the catalog. An agenda is a reader's log of *slips*, which say why a job waits and until when
 * (service/readers/slip.h).
 *
 * A reader's agenda is a hidden row, like a companion (kept.h), so the archive, repair and the scrub treat it like any
 * log. The machine never reads its records. The leader creates, trims and removes it, and replicates its counters, all
 * through CONTROL_AGENDAS.
 *
 * A row with an unused id creates the reader's agenda. Such a row is alone in its entry, and its `woken`, offset and
 * position are 0. A row with the id 0 removes an empty agenda. Any other row trims the agenda and sets its figures. */
#ifndef CLOG_CLUSTER_MACHINE_AGENDAS_H
#define CLOG_CLUSTER_MACHINE_AGENDAS_H

#include "cluster/machine/readers.h"

struct catalog_row;

/* The replicated state of an agenda: a reader's hidden log of waiting jobs, whose records are called slips. */
struct agenda_state {
	uint32_t reader;  /* the reader that owns it; 0 if the catalog's row is not an agenda */
	uint32_t waiting; /* unfinished jobs that have failed or were postponed */
	uint32_t failing; /* how many of the waiting jobs have had a failed attempt */
	uint64_t woken;   /* a failed job is due at once if its slip lies below this offset of the agenda */
	uint32_t put_off; /* waiting jobs that were postponed by a due time or by `release TIME` */
};

/* A row of CONTROL_AGENDAS: the new state of one reader's agenda, as in struct agenda_state. */
struct agendas_change {
	uint32_t reader;
	uint32_t log; /* the agenda's log id, a new one if the reader has no agenda; 0 removes an empty agenda */
	uint32_t waiting, failing;
	uint64_t woken;
	uint64_t offset, position; /* the agenda is trimmed to this offset and stream position */
	uint64_t put_off;
};
/* Converts a row between host byte order and little-endian, in either direction. */
struct agendas_change agendas_swap(struct agendas_change change);
/* Row i of a CONTROL_AGENDAS. */
struct agendas_change agendas_change_of(const struct control *control, size_t i);

/* The catalog's row of the reader's agenda, or NULL if it has no agenda. */
struct catalog_row *agendas_find(const struct catalog *table, const struct readers_row *row);
/* Creates an empty agenda with an unused log id, for a reader that has no agenda. -EBADMSG, -ENOMEM. */
int agendas_add(struct catalog *table, struct readers_row *row, uint32_t id);
/* Copies the agenda's counts of waiting and failing jobs into the reader's row. Call it whenever they change. */
void agendas_show(const struct catalog *table, struct readers_row *row);
/* Removes the reader's agenda, because `entry` rewinds or removes the reader. */
void agendas_drop(struct catalog *table, struct readers_row *row, uint64_t entry);
/* After decoding a catalog, links each reader to its agenda. Returns false if the two are inconsistent. */
bool agendas_link(struct catalog *table);

/* The parts of catalog_check and catalog_apply for CONTROL_AGENDAS and CONTROL_SLIPPED. */
bool agendas_fit(const struct catalog *table, const struct control *control);
int agendas_apply(struct catalog *table, const struct control *control);

#endif
