/* state: the moves of a state machine, checked against a table.
 *
 * A machine has one enum of at most 32 states, and a table that lists for each state the states that may follow it:
 *
 *	static const uint32_t moves[DOOR_STATES] = {
 *		[DOOR_OPEN] = STATE(DOOR_SHUT),
 *		[DOOR_SHUT] = STATE(DOOR_OPEN) | STATE(DOOR_LOCKED),
 *		[DOOR_LOCKED] = STATE(DOOR_SHUT),
 *	};
 *
 * One function of the machine makes every move with STATE_MOVE, and then asserts the invariants of the new state. A
 * move that the table lacks is our own bug: check what comes from a disk, a peer or a client before it causes one. */
#ifndef CLOG_BASE_STATE_STATE_H
#define CLOG_BASE_STATE_STATE_H

#include <assert.h>
#include <stdint.h>

/* The set of one state; join sets with |. */
#define STATE(state) ((uint32_t)1 << (state))

/* Whether a state is in a set. */
static inline bool STATE_IN(unsigned state, uint32_t set)
{
	return (STATE(state) & set) != 0;
}

/* Sets the variable `state` to `next`, and aborts unless the table allows that. Evaluates its arguments twice. */
#define STATE_MOVE(moves, state, next) (assert(STATE_IN(next, (moves)[state])), (void)((state) = (next)))

#endif
