/* The commands of this member's users, from service_command until their answers. The member asks the leader, and asks
 * again until it has a result. A command keeps its number, so one leader carries it out only once.
 * commands/ask.c and commands/promise.c move it through these states:
 *
 *              a leader is known        no result in time, or a new leader
 *   UNSENT --------------------> SENT <------------------------------------> OVERDUE
 *     |                           |                                             |
 *     | a coordinator's           | a result whose entry is not applied here    |
 *     v                           v                                             |
 *   LOCAL ----> PROPOSED ----> DECIDED <----------------------------------------+
 *
 * Every state can lead to ANSWERED: by a result whose entry is applied, by the deadline, or by the member's failure. At
 * its deadline a command is refused if it is UNSENT, LOCAL or read-only. Otherwise its outcome is unknown. */
#ifndef CLOG_CLUSTER_CORE_REQUEST_H
#define CLOG_CLUSTER_CORE_REQUEST_H

#include "cluster/message.h"
#include "service/service.h"

struct cluster;

/* service_transit.state. A command has a number from SENT or PROPOSED on, and an entry from DECIDED on. */
enum command_state {
	COMMAND_UNSENT,   /* no leader has been asked */
	COMMAND_SENT,     /* it waits for the leader's result */
	COMMAND_OVERDUE,  /* it is to be sent again; only if its row says that it is repeatable */
	COMMAND_LOCAL,    /* it is never sent, and waits for this member to decide it as leader (readers/groups.h) */
	COMMAND_PROPOSED, /* this member has decided it, and waits for the commit */
	COMMAND_DECIDED,  /* it has its result, and waits until this member has applied that entry, and for a survey */
	COMMAND_ANSWERED, /* it belongs to its caller again */
	COMMAND_STATES
};

#define REQUEST_AT_THE_END UINT64_MAX /* a promised value: the log's end at the time of the answer */

/* A request that the leader has taken, for a member or (origin 0) for its own users. */
struct request {
	struct request *next;
	uint64_t origin, number;
	int status;
	uint64_t value;
	uint64_t entry; /* it is answered once this one is applied; 0: by an echo, a transfer */
};

struct requests {
	struct service_command *commands; /* of this member's users */
	uint32_t command_count;
	struct request *promised; /* taken as leader */
	struct parked *parked;    /* and those that wait for a lookup */
	struct parked *changes;   /* and changes of members that wait for their turn */
	uint32_t count;           /* of all three, and of those that wait for an echo */
	uint64_t number;          /* of the last request */
};

/* ---- This member's commands ---- */

/* Whether a command is a group coordinator's, which only its own member decides. */
bool request_is_local(const struct service_command *command);
/* Queues a command without checking it. The caller has set its callback. */
void request_add(struct cluster *cluster, struct service_command *command, uint32_t deadline_ms);
/* Makes every move, and numbers a command that is sent or proposed for the first time. */
void request_move(struct cluster *cluster, struct service_command *command, enum command_state next);
/* Returns the command under way that has this number, or NULL. */
struct service_command *request_find(const struct cluster *cluster, uint64_t number);
/* Whether a caller would see the entry's effect here. A member that gets no log cannot wait for that. */
bool request_has_reached(const struct cluster *cluster, uint64_t entry);
/* Returns a new number for a request to another member. */
uint64_t request_number(struct cluster *cluster);
bool request_idle(const struct cluster *cluster);

/* ---- The requests that the leader has taken ---- */

/* Copies a request to the front of a list. False when there is no room: its sender asks again. */
bool request_keep(struct cluster *cluster, struct request **list, const struct request *given);
/* Frees the first request of a list. */
void request_drop(struct cluster *cluster, struct request **list);
/* Keeps a copy of the request, and has it answered once its entry is applied. */
void request_promise(struct cluster *cluster, const struct request *promised);
/* Sends a result to another member. The data is copied. */
void request_send_result(struct cluster *cluster, uint64_t member, const struct message_result *result,
                         const void *data, size_t size);
/* Answers a listing at once with the message's result and data. Origin 0 is this member. */
void request_reply(struct cluster *cluster, uint64_t origin, const struct message *message);

#endif
