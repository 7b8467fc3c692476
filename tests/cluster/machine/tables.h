/* tables: two catalogs that take in the same entries, as two members do. The second one is often replaced by what its
 * bytes decode to, and must never differ from the first. */
#ifndef CLOG_TESTS_CLUSTER_MACHINE_TABLES_H
#define CLOG_TESTS_CLUSTER_MACHINE_TABLES_H

#include "cluster/machine/catalog.h"
#include "cluster/machine/control.h"

#define TABLES_LOG 1U /* named "jobs" */

extern struct catalog tables[2];
extern uint64_t tables_entry;     /* the last one; its time is 1,000 times its number */
extern bool tables_lack_memory;   /* each allocation of an entry fails once before the first table takes it in */
extern unsigned tables_shortages; /* how often one has */

/* Starts anew with a log of so many records, and readers with the ids from 1 on, which belong to workers. */
void tables_found(unsigned level, uint64_t records, uint32_t readers);
int tables_finish(void **state);

/* These give both tables an entry, and return its result. One that fails must change nothing. */
int tables_command(struct control control);
#define TABLES(TYPE, ...) tables_command((struct control){.type = CONTROL_##TYPE, __VA_ARGS__})
int tables_append(uint32_t log, uint32_t count, struct marks_change aside);
/* A control with rows of marks. */
int tables_marks(enum control_type type, const struct marks_change *changes, size_t count);

struct readers_row *tables_reader(uint32_t id);
/* Asserts that both have the same bytes, and decodes the second one from them. Returns their size. */
size_t tables_reload(void);
/* Asserts that these bytes with any one bit flipped, or cut short, are refused or encode another table. */
void tables_damage(void);

#endif
