#include "cluster/readers/stranded.h"

#include "cluster/readers/claims.h"
#include "cluster/state.h"

#include <errno.h>
#include <sys/param.h>

bool stranded_is(const struct cluster *cluster)
{
	return cluster->storage.full && !progress_keeps_up(cluster) && !cluster->members.progress.hung &&
	       cluster->leader != 0 && !cluster_leads(cluster) && !cluster_detached(cluster) && !MUTANT(STRANDED_WAITS);
}

const struct readers_row *stranded_row(const struct cluster *cluster, uint32_t reader)
{
	const struct stranded *const stranded = &cluster->readers.holds.stranded;
	const bool knows = stranded->has_table && reader <= stranded->table.readers.last_id;
	return readers_row(knows ? &stranded->table.readers : &cluster->logs.served.readers, reader);
}

int64_t stranded_backlog(const struct cluster *cluster, const struct readers_row *row)
{
	const struct catalog_row *const log = row != NULL ? catalog_row(&cluster->logs.served, row->reader.log) : NULL;
	return log != NULL ? (int64_t)(log->log.next_offset - MAX(row->reader.offset, log->log.first_offset)) : -1;
}

void stranded_drop_table(struct cluster *cluster)
{
	struct stranded *const stranded = &cluster->readers.holds.stranded;
	if (stranded->has_table)
		catalog_finish(&stranded->table);
	stranded->has_table = false;
}

/* ---- The answer to a request for leases ---- */

bool stranded_skips_wait(const struct cluster *cluster, const struct service_command *command, int *status)
{
	if (command->kind == SERVICE_PLACES)
		return cluster->readers.holds.stranded.needs_table;
	/* The mount lists the readers before it opens one's file. Fail at once, as it would at its deadline. */
	const bool fails = command->kind == SERVICE_FIND_READERS && stranded_is(cluster) &&
	                   cluster->members.progress.stalled;
	*status = fails ? -EHOSTUNREACH : *status;
	return fails;
}

static void ask(struct cluster *cluster)
{
	struct stranded *const stranded = &cluster->readers.holds.stranded;
	const struct message question = {
		.type = MESSAGE_REFILL, .term = core_term(cluster->core), .round = stranded->question};
	stranded->asked_ms = cluster_now(cluster);
	peer_send(cluster, cluster->leader, &question);
}

/* Whether the leader is still the one that got the request for leases. Another may not have applied its entry yet. */
static bool has_same_leader(const struct cluster *cluster)
{
	return cluster->leader != 0 && core_term(cluster->core) == cluster->readers.holds.table->sent_term;
}

static void answer(struct cluster *cluster, int status)
{
	cluster->readers.holds.stranded.question = 0;
	claims_note_all(cluster->readers.holds.table);
	hold_take_answer(cluster, status);
}

void stranded_take_result(struct cluster *cluster, int status)
{
	struct stranded *const stranded = &cluster->readers.holds.stranded;
	const bool is_decided = status == 0 || status == -ENOSPC;
	if (!is_decided || (!stranded->needs_table && !stranded->has_table)) {
		hold_take_answer(cluster, status);
	} else if (!stranded->needs_table) {
		stranded_drop_table(cluster);
		answer(cluster, status);
	} else if (!has_same_leader(cluster) || cluster->stopping) {
		hold_take_answer(cluster, -ETIMEDOUT);
	} else {
		stranded->status = status;
		stranded->question = request_number(cluster);
		ask(cluster);
	}
}

bool stranded_receive(struct cluster *cluster, const struct message *message)
{
	struct stranded *const stranded = &cluster->readers.holds.stranded;
	struct catalog table = {0};
	if (stranded->question == 0 || message->round != stranded->question)
		return false;
	if (!has_same_leader(cluster) || message->from != cluster->leader ||
	    message->term != core_term(cluster->core) || refill_decode_table(message, &table) == 0)
		return true;
	stranded_drop_table(cluster);
	stranded->table = table;
	stranded->has_table = true;
	answer(cluster, stranded->status);
	return true;
}

void stranded_look(struct cluster *cluster)
{
	const struct holds *const holds = &cluster->readers.holds;
	const uint64_t now_ms = cluster_now(cluster);
	if (holds->stranded.question == 0)
		return;
	if (!has_same_leader(cluster) || cluster->stopping ||
	    now_ms >= holds->table->sent_ms + cluster_timeouts_ms(cluster, LEASE_AT_MEMBER))
		answer(cluster, -ETIMEDOUT);
	else if (now_ms >= holds->stranded.asked_ms + cluster->election_ms) /* the leader serves one asker at a time */
		ask(cluster);
}
