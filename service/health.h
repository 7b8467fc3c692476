/* A member's health, as operators and monitoring see it: a part of service.h. */
#ifndef CLOG_SERVICE_HEALTH_H
#define CLOG_SERVICE_HEALTH_H

#include <stdint.h>

struct service_state;

#define SERVICE_HEALTH_SIZE 512u /* bytes of a sentence about a member's health, its NUL included */

/* The problem, if any, that keeps a member from working properly. The values go over the network. */
enum service_condition {
	SERVICE_WELL,
	SERVICE_CATCHING_UP, /* no problem */
	SERVICE_JOINING,     /* it is a standby that the leader is going to make a voter */
	SERVICE_STALLED,     /* it has entries to apply, and applies none */
	SERVICE_DISK_HUNG,   /* a write does not return */
	SERVICE_CUT_OFF, /* messages between it and another member, or the leader, get lost in one direction or both */
	SERVICE_DISK_FULL,    /* it has no room for the leader's entries */
	SERVICE_ON_PROBATION, /* its data folder may be an old copy, so it does not count towards a majority yet */
	SERVICE_DAMAGED,      /* it knows of damage that is not repaired */
	SERVICE_DISABLED,     /* damage that is not repaired makes it refuse appends */
	SERVICE_SILENT,       /* it has sent no health report since it, or the observing member, started */
	SERVICE_READ_HUNG,    /* a read or a background job does not return from its disk */
	SERVICE_STRAY,        /* it runs alone, while another cluster counts it as a member */
	SERVICE_CHECKING,     /* it is new and alone, and listens for such a cluster before it serves */
	SERVICE_HELD_UP,      /* it lost contact with other members because its own loop did not run */
	SERVICE_REJECTS,      /* it drops the leader's entries, because they contradict its log */
	SERVICE_CONDITIONS
};
static_assert(SERVICE_READ_HUNG == 11, "other versions use these numbers: add new ones at the end");
/* Converts a number from the network to a condition. A number that only a later version knows is SERVICE_STALLED. */
enum service_condition service_condition_of(uint32_t number);

struct service_health {
	/* "ok", or the name of the worst problem, as docs/reference/health.md lists them. Static, except that a client
	 * borrows its server's until the loop goes on. */
	const char *name;
	bool ready;       /* appends can be sent to the member */
	char text[SERVICE_HEALTH_SIZE]; /* "ok", or a sentence that says what is wrong */
};
/* Derives a member's health from its state. "ok" means that appends work at this member, and that a cluster of three or
 * more voters keeps working when any one of them is stopped. */
void service_health(const struct service_state *state, struct service_health *health);

#endif
