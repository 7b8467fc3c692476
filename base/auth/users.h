/* users: what this machine calls its users. A directory server may take long to say, so an errand asks. In a program
 * without errands these functions block instead. */
#ifndef CLOG_BASE_AUTH_USERS_H
#define CLOG_BASE_AUTH_USERS_H

#include "base/auth/auth.h"

#define USERS_SETS 256u
#define USERS_WAYS 16u           /* users that are remembered in a set; the one that was used longest ago goes */
#define USERS_UNKNOWN_S 10       /* how long it is trusted that one has no name */
#define USERS_DEADLINE_MS 30000u /* of a lookup */

/* All zeros at first. It may be moved. */
struct users {
	struct user *sets[USERS_SETS];
	uint64_t generation;
};

/* Gives the user's name, valid until the next call; "" where it has none, none that an access list can have, or none
 * that is not a number. Starts a lookup if one is due, and until its end gives the last name. -EAGAIN: there is no
 * answer yet. */
int users_name(struct users *users, uid_t uid, uint64_t now_s, const char **name);
/* Has an errand look a new user up, so that its open connections go on if a list begins to name it. */
void users_meet(struct users *users, uid_t uid, uint64_t now_s);
/* Whether the user's first lookup since users_doubt is under way. Starts it. */
bool users_is_awaited(struct users *users, uid_t uid, uint64_t now_s);
/* Only while it is. */
void users_wait(struct users *users, uid_t uid, struct auth_wait *wait);
/* Has each name looked up again at its next use. */
void users_doubt(struct users *users);
/* Nobody may wait any more. */
void users_finish(struct users *users);

#endif
