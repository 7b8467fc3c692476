/* The commands of this member's users, from service_command until their answers. The member asks the leader, and asks
 * again until it has a result. A command keeps its number, so one leader carries it out only once (promise.c).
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

int command_op(struct service *service, struct service_command *command);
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
/* Whether the result refuses an earlier try of a command, whose last try another leader may still carry out. */
bool request_is_overtaken(const struct cluster *cluster, const struct message *message);
/* Passes the leader's result to the part that has asked for it. */
void request_result(struct cluster *cluster, const struct message_result *result);
/* Answers the commands whose entries are applied, and sends those that wait. */
void request_advance(struct cluster *cluster);
/* Marks as overdue the commands whose request or result may have been lost by now. */
void request_repeat(struct cluster *cluster, uint64_t now_ms);
void request_leader_changed(struct cluster *cluster, bool led);
void request_expire(struct cluster *cluster, uint64_t now_ms);
/* Answers all commands with the status. */
void request_fail(struct cluster *cluster, int status);
bool request_idle(const struct cluster *cluster);

#endif
