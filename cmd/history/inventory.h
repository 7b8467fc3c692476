/* inventory: says what a life has in its place, and what is missing, damaged or there twice. It needs no cluster. */
#ifndef CLOG_CMD_HISTORY_INVENTORY_H
#define CLOG_CMD_HISTORY_INVENTORY_H

#include "cmd/history/life.h"

/* The totals of several lives. Zero it, and set `reads`. */
struct inventory {
	bool reads; /* check every byte, and not only the files' names and sizes */
	uint64_t files;
	uint64_t losses; /* ranges that are missing, and files that are damaged */
};

/* Prints a line for each flaw, and then one for the life, unless it has no file. Returns CLOG_OK, or CLOG_FAILED with a
 * sentence if the place or stdout has failed. */
int inventory_take(struct inventory *inventory, struct life *life, struct clog_error *err);

#endif
