/* The catalog's side of agendas (service/readers/slip.h).
 *
 * A reader's agenda is a hidden row, like a companion (kept.h), so the archive, repair and the scrub treat it like any
 * log. The machine never reads its records. The leader creates, trims and removes it, and tells the other members its
 * figures, all by CONTROL_AGENDAS. */
#ifndef CLOG_CLUSTER_MACHINE_AGENDAS_H
#define CLOG_CLUSTER_MACHINE_AGENDAS_H

#include "cluster/machine/readers.h"

struct catalog_row;

/* The replicated state of an agenda. */
struct agenda_state {
	uint32_t reader;  /* whose it is; 0: the row is no agenda */
	uint32_t waiting; /* open jobs that have failed or were put off */
	uint32_t failing; /* those of them with a failed attempt */
	uint64_t woken;   /* failures whose slips lie below this offset are due */
	uint32_t put_off; /* waiting jobs whose cause is a due time or `release TIME` */
};

/* A row of CONTROL_AGENDAS. */
struct agendas_change {
	uint32_t reader;
	uint32_t log; /* the agenda's id, which is a new one if the reader has none; 0 removes an empty agenda */
	uint32_t waiting, failing;
	uint64_t woken;
	uint64_t offset, position; /* of its first slip from now on */
	uint64_t put_off;
};
/* Turns a row into its bytes, and these back into it. */
struct agendas_change agendas_swap(struct agendas_change change);

/* The reader's agenda, or NULL. */
struct catalog_row *agendas_find(const struct catalog *table, const struct readers_row *row);
/* Gives a reader that has none an empty agenda, with an id that is free. -EBADMSG, -ENOMEM. */
int agendas_add(struct catalog *table, struct readers_row *row, uint32_t id);
/* Updates the reader's figures. Needed after any change of its agenda's. */
void agendas_show(const struct catalog *table, struct readers_row *row);
/* The reader is moved back by that entry, or removed: its agenda goes. */
void agendas_drop(struct catalog *table, struct readers_row *row, uint64_t entry);
/* Gives a decoded table's readers their agendas. False if these do not fit together. */
bool agendas_link(struct catalog *table);

/* For CONTROL_AGENDAS and CONTROL_SLIPPED: as catalog_check, and as catalog_apply. */
bool agendas_fit(const struct catalog *table, const struct control *control);
int agendas_apply(struct catalog *table, const struct control *control);

#endif
