/* What a member's state means to those who watch over it: a part of service.h. */
#ifndef CLOG_SERVICE_HEALTH_H
#define CLOG_SERVICE_HEALTH_H

#include <stdbool.h>
#include <stdint.h>

struct service_state;

#define SERVICE_HEALTH_SIZE 512u /* bytes of a sentence about a member's health, its NUL included */

/* What keeps a member from doing its part, by its observed progress. The values go over the network. */
enum service_condition {
	SERVICE_WELL,
	SERVICE_CATCHING_UP, /* it applies entries, but is far behind the leader */
	SERVICE_JOINING,     /* it is a standby that the leader is going to make a voter */
	SERVICE_STALLED,     /* it has entries to apply, and applies none */
	SERVICE_DISK_HUNG,   /* a write does not return */
	SERVICE_CUT_OFF, /* messages between it and another member, or the leader, get lost in one direction or both */
	SERVICE_DISK_FULL,    /* it has no room for the leader's entries */
	SERVICE_ON_PROBATION, /* as service_state.probation */
	SERVICE_DAMAGED,      /* it knows of damage that is not repaired */
	SERVICE_DISABLED,     /* such damage makes it refuse appends */
	SERVICE_SILENT,       /* it has not said how it is since its start, or this member's */
	SERVICE_READ_HUNG,    /* a read or a background job does not return from its disk */
	SERVICE_STRAY,        /* it is alone, and most of its join list is another cluster */
	SERVICE_CHECKING,     /* it is alone, and has not yet heard from its join list */
	SERVICE_CONDITIONS
};
_Static_assert(SERVICE_READ_HUNG == 11, "other versions use these numbers: add new ones at the end");
/* The condition with a number from the network. One of a later version counts as SERVICE_STALLED. */
enum service_condition service_condition_of(uint32_t number);

struct service_health {
	/* static: "ok", or a word for the worst that is wrong, as docs/reference/health.md lists them */
	const char *name;
	bool ready;       /* appends can be sent to the member */
	char text[SERVICE_HEALTH_SIZE]; /* "ok", or a sentence that says what is wrong */
};
/* Judges a state, for all who report a member's health. "ok" means that appends work at this member, and that a cluster
 * of three or more voters goes on when any one of them is stopped. */
void service_health(const struct service_state *state, struct service_health *health);

#endif
