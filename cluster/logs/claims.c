#include "cluster/logs/claims.h"

#include "base/chain/chain.h"

#include <stdlib.h>

struct claims *claims_create(void)
{
	struct claims *table = calloc(1, sizeof *table);
	if (table != NULL) {
		TAILQ_INIT(&table->urgent);
		TAILQ_INIT(&table->resting);
		TAILQ_INIT(&table->unused);
	}
	return table;
}

static struct claims_queue *queue_of(struct claims *table, const struct hold_claim *claim)
{
	return claim->urgent ? &table->urgent : &table->resting;
}

struct hold_claim *claims_add(struct claims *table, struct service_hold *hold)
{
	struct hold_claim *claim = TAILQ_FIRST(&table->unused);
	if (claim != NULL)
		TAILQ_REMOVE(&table->unused, claim, link);
	else
		claim = &table->pool[table->pool_count++];
	*claim = (struct hold_claim){
		.hold = hold, .reader = hold->reader, .token = hold->token, .urgent = true, .due_ms = table->looked_ms};
	TAILQ_INSERT_TAIL(&table->urgent, claim, link);
	CHAIN_JOIN(table->slots[claim->reader % SERVICE_READER_SLOTS], claim, next_in_slot, place_in_slot);
	return claim;
}

void claims_remove(struct claims *table, struct hold_claim *claim)
{
	TAILQ_REMOVE(queue_of(table, claim), claim, link);
	CHAIN_LEAVE(claim, next_in_slot, place_in_slot);
	CHAIN_LEAVE(claim, next_moved, place_moved);
	TAILQ_INSERT_HEAD(&table->unused, claim, link);
}

void claims_move(struct claims *table, struct hold_claim *claim, bool urgent, uint64_t due_ms)
{
	TAILQ_REMOVE(queue_of(table, claim), claim, link);
	claim->urgent = urgent;
	claim->due_ms = due_ms;
	TAILQ_INSERT_TAIL(queue_of(table, claim), claim, link);
}

struct hold_claim *claims_first_due(const struct claims *table)
{
	struct hold_claim *urgent = TAILQ_FIRST(&table->urgent), *resting = TAILQ_FIRST(&table->resting);
	const uint64_t limit_ms = urgent != NULL ? urgent->due_ms : table->looked_ms;
	return resting != NULL && resting->due_ms <= limit_ms ? resting : urgent;
}

void claims_note(struct claims *table, struct hold_claim *claim)
{
	if (claim->noted)
		return;
	claim->noted = true;
	claim->next_noted = table->noted;
	table->noted = claim;
}

void claims_note_reader(struct claims *table, uint32_t reader)
{
	for (struct hold_claim *claim = table->slots[reader % SERVICE_READER_SLOTS]; claim != NULL;
	     claim = claim->next_in_slot)
		claims_note(table, claim);
}

void claims_note_all(struct claims *table)
{
	struct hold_claim *claim;
	TAILQ_FOREACH(claim, &table->urgent, link)
	claims_note(table, claim);
	TAILQ_FOREACH(claim, &table->resting, link)
	claims_note(table, claim);
}
