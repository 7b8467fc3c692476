#include "cluster/readers/claims.h"

#include "base/chain/chain.h"

#include <errno.h>
#include <stdlib.h>

const struct pool_rule claims_rule = {"holds",
                                      "too many consumers hold or await a reader at this member (at most 16,384)",
                                      -EAGAIN, POOL_SIZES(SERVICE_HOLDS_MAX)};

void claims_move(struct hold_claim *claim, enum claim_state state, enum claim_part part)
{
	static const uint32_t moves[CLAIM_ENDED + 1] = {
		[CLAIM_WAITING] = STATE(CLAIM_HELD) | STATE(CLAIM_RELEASING) | STATE(CLAIM_STAYING),
		[CLAIM_HELD] = STATE(CLAIM_WAITING) | STATE(CLAIM_EXPIRED) | STATE(CLAIM_RELEASING) |
	                       STATE(CLAIM_STAYING),
		[CLAIM_EXPIRED] = STATE(CLAIM_WAITING) | STATE(CLAIM_RELEASING),
		[CLAIM_RELEASING] = STATE(CLAIM_ENDED),
		[CLAIM_STAYING] = STATE(CLAIM_ENDED),
	};
	if (state != claim->state) {
		STATE_MOVE(moves, claim->state, state);
		assert(state != CLAIM_HELD || (claim->grant != 0 && claim->renewed_ms != 0));
	}
	assert(part == claim->part || part == CLAIM_UNSENT || claim->part == CLAIM_UNSENT);
	claim->part = part;
	assert((claim->hold == NULL) == STATE_IN(state, CLAIM_RELEASED));
	assert(part != CLAIM_SENT_LAST || !STATE_IN(state, CLAIM_ACTIVE));
	assert(part == CLAIM_UNSENT || state != CLAIM_ENDED);
	assert(claim->offered <= claim->acknowledged);
}

void claims_move_request(struct claims *table, enum claims_request next)
{
	static const uint32_t moves[] = {[CLAIMS_IDLE] = STATE(CLAIMS_SENT),
	                                 [CLAIMS_SENT] = STATE(CLAIMS_IDLE) | STATE(CLAIMS_FAILED),
	                                 [CLAIMS_FAILED] = STATE(CLAIMS_IDLE)};
	STATE_MOVE(moves, table->request, next);
	assert((next == CLAIMS_SENT) == (table->sent_count > 0));
}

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

struct hold_claim *claims_add(struct claims *table, struct service_hold *hold, struct pool *pool)
{
	struct hold_claim *claim = TAILQ_FIRST(&table->unused);
	assert(claim != NULL || table->pool_count < POOL_CAPACITY(SERVICE_HOLDS_MAX));
	if (claim != NULL)
		TAILQ_REMOVE(&table->unused, claim, link);
	else
		claim = &table->pool[table->pool_count++];
	*claim = (struct hold_claim){
		.hold = hold, .reader = hold->reader, .token = hold->token, .urgent = true, .due_ms = table->looked_ms};
	pool_force(pool, &hold->user, &claim->charge, 1);
	TAILQ_INSERT_TAIL(&table->urgent, claim, link);
	CHAIN_JOIN(table->slots[claim->reader % SERVICE_READER_SLOTS], claim, next_in_slot, place_in_slot);
	return claim;
}

void claims_remove(struct claims *table, struct hold_claim *claim)
{
	assert(STATE_IN(claim->state, CLAIM_RELEASED) && claim->part == CLAIM_UNSENT && !claim->noted);
	TAILQ_REMOVE(queue_of(table, claim), claim, link);
	CHAIN_LEAVE(claim, next_in_slot, place_in_slot);
	CHAIN_LEAVE(claim, next_moved, place_moved);
	pool_release(&claim->charge);
	TAILQ_INSERT_HEAD(&table->unused, claim, link);
}

void claims_requeue(struct claims *table, struct hold_claim *claim, bool urgent, uint64_t due_ms)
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
