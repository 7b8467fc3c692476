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
 * its deadline a command is refused if it is UNSENT, LOCAL or read-only. Otherwise its outcome is unknown.
 *
 * Since a command is repeated, a receiver that cannot carry it out yet ignores it. A transfer and a break of locks are
 * sent only once, so the receiver refuses them with EAGAIN instead. */
#ifndef CLOG_CLUSTER_CORE_REQUEST_H
#define CLOG_CLUSTER_CORE_REQUEST_H

#include "cluster/core/early.h"
#include "cluster/message.h"
#include "service/service.h"

struct cluster;

/* service_transit.state. A command gets its number at SENT or PROPOSED, and its entry at DECIDED. */
enum command_state {
	COMMAND_UNSENT,   /* no leader has been asked */
	COMMAND_SENT,     /* the command waits for the leader's result */
	COMMAND_OVERDUE,  /* the command must be sent again; only for kinds that are safe to repeat */
	COMMAND_LOCAL,    /* the command is not forwarded: this member will decide it as leader (readers/groups.h) */
	COMMAND_PROPOSED, /* this member has proposed the command's entry, and waits for the commit */
	COMMAND_DECIDED,  /* the result is in; waits until its entry is applied here and any activity is collected */
	COMMAND_ANSWERED, /* the callback is called, and the caller owns the command again */
	COMMAND_STATES
};

#define REQUEST_AT_THE_END UINT64_MAX /* as request.value: answer with the log's end at the time of the answer */

/* A request that the leader has accepted and not yet answered. `origin` is the member that sent it; 0 is the leader. */
struct request {
	struct request *next;
	uint64_t origin, number;
	int status;
	uint64_t value;
	uint64_t entry; /* answer once this entry is applied; UINT64_MAX: once a transfer of leadership has ended */
	struct early_wait early; /* and once these entries are applied, which a follower may have committed */
};

struct requests {
	struct service_command *commands; /* the pending commands of this member's users */
	uint32_t command_count;
	struct pool pool;         /* of those commands, except the ones that the member itself sends */
	struct request *promised; /* as leader: accepted requests that wait until their entries are applied */
	struct parked *parked;    /* as leader: requests that wait for a disk read */
	struct parked *changes;   /* as leader: changes of membership that wait for an earlier one */
	uint32_t count;           /* requests in promised, parked and changes, plus those that wait for a read index */
	uint64_t number;          /* the last number given to a request of this member */
};

/* ---- This member's commands ---- */

/* Whether a command comes from the Kafka group coordinator, and so is never forwarded to another member. */
bool request_is_local(const struct service_command *command);
/* Queues a command for the leader, without validating it. The caller has set its callback. */
void request_add(struct cluster *cluster, struct service_command *command, uint32_t deadline_ms);
/* Changes a command's state, and checks that the change is allowed. Numbers it when it is first sent or proposed. */
void request_move(struct cluster *cluster, struct service_command *command, enum command_state next);
/* Returns the pending command with this request number, or NULL. */
struct service_command *request_find(const struct cluster *cluster, uint64_t number);
/* Whether the entry is applied here. Always true at a spare or removed member, which receives no entries. */
bool request_has_reached(const struct cluster *cluster, uint64_t entry);
/* Returns a new number for a request to another member. */
uint64_t request_number(struct cluster *cluster);
/* Whether request_number has given that number since the member's last start or probation. */
bool request_is_of_this_run(const struct cluster *cluster, uint64_t number);
bool request_idle(const struct cluster *cluster);

/* ---- The requests that the leader has accepted ---- */

/* Copies a request to the front of a list. False at REQUESTS_MAX or without memory; the sender will ask again. */
bool request_keep(struct cluster *cluster, struct request **list, const struct request *given);
/* Frees the first request of a list. */
void request_drop(struct cluster *cluster, struct request **list);
/* As leader: stores a copy of the request, to be answered once its entry is applied. */
void request_promise(struct cluster *cluster, const struct request *promised);
/* Sends a result to another member. The data is copied. */
void request_send_result(struct cluster *cluster, uint64_t member, const struct message_result *result,
                         const void *data, size_t size);
/* Likewise for a result whose entry early_open has allowed. */
void request_send_early(struct cluster *cluster, uint64_t member, const struct message_result *result, const void *data,
                        size_t size);
/* Sends a listing's result and rows, which are in `message`, to the member `origin`; 0 is this member. */
void request_reply(struct cluster *cluster, uint64_t origin, const struct message *message);

#endif
