/* Consumers at a *stranded* member: a follower that has fallen behind because its disk is full.
 *
 * It applies no entries, so it would never see a grant. Yet with `keep`, only its consumers can free its disk. So:
 *
 * 1. It does not wait for the entry in the answer to its wishes (lease.h). It fetches that leader's committed table
 *    instead, which includes the entry. The wishes count as answered when the table has come.
 * 2. Its holds go by that table: holder, grant, place, marks and pause. The table stays until wishes are answered in
 *    the usual way, for then the member's own is at least as new. So no hold sees a reader's state go back.
 * 3. It asks for a reader only while it has records for it. Otherwise the lease lapses, and another member can go on.
 * 4. Its takes ask for records too. If one gets a record that is not here, it gives that back and rests. */
#ifndef CLOG_CLUSTER_READERS_STRANDED_H
#define CLOG_CLUSTER_READERS_STRANDED_H

#include "cluster/machine/catalog.h"

struct cluster;
struct message;
struct service_command;

#define STRANDED_REST 6U /* election timeouts of a take's rest */

struct stranded {
	struct catalog table; /* the leader's, if has_table */
	bool has_table;
	bool needs_table;  /* for the wishes that are under way */
	int status;        /* of their answer */
	uint64_t question; /* the number under which the table is awaited; 0: it is not */
	uint64_t asked_ms;
};

bool stranded_is(const struct cluster *cluster);
/* A reader as this member's holds see it; NULL if there is none. */
const struct readers_row *stranded_row(const struct cluster *cluster, uint32_t reader);
/* How many of this member's records lie from the reader's place on. Negative if the place is past their end. */
int64_t stranded_backlog(const struct cluster *cluster, const struct readers_row *row);

/* Whether a command is answered without waiting for the entry in its result, which has not been applied. May change
 * the status. */
bool stranded_skips_wait(const struct cluster *cluster, const struct service_command *command, int *status);
/* The wishes have a result. Calls hold_take_answer, now or when the table has come. */
void stranded_take_result(struct cluster *cluster, int status);
/* Takes a MESSAGE_REFILL_RESULT if it has the awaited table, and says so. */
bool stranded_receive(struct cluster *cluster, const struct message *message);
/* Asks for the table again, or gives up. */
void stranded_look(struct cluster *cluster);
void stranded_drop_table(struct cluster *cluster);

#endif
