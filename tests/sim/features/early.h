/* early: checks the rules of cluster/core/early.h by the messages that each member sends and gets.
 *
 * Most breaches lose a record only if several rare faults follow them. These checks notice the breach itself. */
#ifndef CLOG_TESTS_SIM_FEATURES_EARLY_H
#define CLOG_TESTS_SIM_FEATURES_EARLY_H

#include <stdint.h>

struct message;
struct node;

/* An entry that a message of that term has named. */
struct early_mark {
	uint64_t term, entry;
};

/* What a member's messages have shown in one life. */
struct early_witness {
	uint64_t life;
	uint64_t start;                 /* of its current run */
	uint64_t justified;             /* it may hold the entries up to this one for committed */
	bool led;                       /* at the last look */
	struct early_mark acknowledged; /* to a leader */
	struct early_mark offered;      /* by an early result for this run */
	struct early_mark asked;        /* what it had applied when the last round of MESSAGE_ECHO reached it */
	uint64_t round;                 /* that round */
	uint64_t id, applied;           /* the last entry that this member has applied in any life */
};

/* Whether the member is of a version that neither sends nor reads the fields of early results. Some lives have one. */
bool early_is_unknown_to(const struct node *node);
/* Call these with each message that a member sends, and gets. `to` is NULL if there is no such member. */
void early_check_sent(struct node *from, const struct node *to, const struct message *message);
void early_note_received(struct node *node, const struct message *message);
/* Call this after each step of a member, once the checker has read what it has committed. */
void early_check_member(struct node *node);

#endif
