/* Consumers at a *stranded* member: a follower that has fallen behind because its disk is full.
 *
 * It applies no entries, so it would never see a grant. Yet with `keep`, only its consumers can free its disk. So:
 *
 * 1. It does not wait for the entry in the answer to its wishes (lease.h). It fetches that leader's committed table
 *    instead, which includes the entry. The wishes count as answered when the table has come.
 * 2. Its holds use that table: holder, grant, place, marks and pause. The table stays until wishes are answered in
 *    the usual way, for then the member's own is at least as new. So no hold sees a reader's state go back.
 * 3. It asks for a reader only while it has records for it. Otherwise the lease lapses, and another member can go on.
 * 4. Its takes ask for records too. If one gets a record that is not here, it gives that back and rests. */
#ifndef CLOG_CLUSTER_READERS_STRANDED_H
#define CLOG_CLUSTER_READERS_STRANDED_H

#include "cluster/machine/catalog.h"

struct cluster;
struct message;
struct service_command;

#define STRANDED_REST 6U /* election timeouts for which a take pauses after getting a record that is not here */

struct stranded {
	struct catalog table; /* a copy of the leader's catalog, if has_table */
	bool has_table;
	bool needs_table;  /* the pending request for leases needs the leader's catalog to complete */
	int status;        /* the leader's answer to that request, held until the catalog arrives */
	uint64_t question; /* the number of the pending request for the catalog; 0: none */
	uint64_t asked_ms;
};

bool stranded_is(const struct cluster *cluster);
/* A reader's row, from the leader's catalog if this lagging member has fetched one, else from its own; or NULL. */
const struct readers_row *stranded_row(const struct cluster *cluster, uint32_t reader);
/* The number of records that this member has from the reader's offset on. Negative if the reader is past their end. */
int64_t stranded_backlog(const struct cluster *cluster, const struct readers_row *row);

/* Whether a member that lags with a full disk answers this command without applying the entry in its result. It may
 * change *status to an error. */
bool stranded_skips_wait(const struct cluster *cluster, const struct service_command *command, int *status);
/* Handles the result of a request for leases. Calls hold_take_answer now, or when the leader's catalog has arrived. */
void stranded_take_result(struct cluster *cluster, int status);
/* Handles a MESSAGE_REFILL_RESULT if it answers this member's request for the catalog. Returns whether it does. */
bool stranded_receive(struct cluster *cluster, const struct message *message);
/* The periodic check: repeats an unanswered request for the leader's catalog, or gives up. */
void stranded_look(struct cluster *cluster);
void stranded_drop_table(struct cluster *cluster);

#endif
