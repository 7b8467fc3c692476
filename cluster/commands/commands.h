/* Commands, from the member that is asked to the leader's decision and back. core/request.h draws their states. These
 * files call the features, and no feature calls them.
 *   ask.c        sends this member's commands, and answers them
 *   promise.c    the leader accepts requests, and answers once their entries are applied
 *   command.c    makes a command's control; as leader, decides the commands about logs and readers
 *   creation.c   creates logs, and stores their configs
 *   change.c     changes of single settings: of a retention, of a delivery, and compression
 *   effect.c     notices that a command which is sent again has taken effect
 *   survey.c     the activity of readers, for listings and metrics (survey.h)
 *   paging.c     pages of a reader's marks (paging.h) */
#ifndef CLOG_CLUSTER_COMMANDS_COMMANDS_H
#define CLOG_CLUSTER_COMMANDS_COMMANDS_H

#include "cluster/commands/survey.h"
#include "cluster/core/request.h"
#include "cluster/machine/control.h"

#include <errno.h>

/* ---- ask.c ---- */

void ask_init(struct cluster *cluster);
int ask_op(struct service *service, struct service_command *command);
/* Whether the result is a stale refusal of a command that has since been resent to another leader. */
bool ask_is_overtaken(const struct cluster *cluster, const struct message *message);
/* Passes a result from the leader to whichever part of the member sent the request. */
void ask_result(struct cluster *cluster, const struct message_result *result);
/* Copies the rows of a listing's result to its command, and then calls ask_result. Drops a result with invalid rows. */
void ask_take_rows(struct cluster *cluster, const struct message *message);
/* Answers the commands whose entries are applied, and sends those that wait. */
void ask_advance(struct cluster *cluster);
/* Marks for resending the commands whose request or result may have been lost by now. */
void ask_repeat(struct cluster *cluster, uint64_t now_ms);
void ask_leader_changed(struct cluster *cluster, bool led);
void ask_expire(struct cluster *cluster, uint64_t now_ms);
/* Fails all pending commands with the status, and drops the requests that this member accepted as leader. */
void ask_fail(struct cluster *cluster, int status);

/* ---- promise.c ---- */

/* Handles a request from another member. A repeated request gets its earlier answer. */
void promise_receive(struct cluster *cluster, const struct message *message);
/* As leader: carries out a request from the member `origin`; 0 is this member. */
void promise_take(struct cluster *cluster, uint64_t origin, const struct message *message);
/* Retries the waiting changes of membership, and answers the requests whose entries are applied. */
void promise_keep(struct cluster *cluster);
/* As leader: retries the requests that had to wait (VERDICT_WAIT). */
void promise_resume(struct cluster *cluster);
/* After losing the leadership: drops the unanswered requests, whose senders will ask the next leader. It refuses
 * those that are never repeated, if they have had no effect. */
void promise_resign(struct cluster *cluster);
/* Frees all requests without answering them. */
void promise_finish(struct cluster *cluster);

/* ---- command.c ---- */

/* Refusals from the leader that are translated before the caller sees them. These are wire values: every version
 * answers -EINVAL to a control that it cannot decode, so commands above level 1 use -ERANGE for a bad argument. */
enum answer { ANSWER_UNKNOWN_COMMAND = -EINVAL, ANSWER_BAD_ARGUMENT = -ERANGE };

/* Builds the control that carries a command to the leader. Not for commands about members or the log's end. */
struct control command_control(const struct service_command *command);
/* As leader: whether this control is about logs or readers, and so must be passed to command_take. */
bool command_concerns(const struct cluster *cluster, const struct control *control);
/* As leader: proposes the control, or finds that it is refused or has no effect. Sets the status, value and entry of
 * `promise` and returns 0; otherwise returns a VERDICT_* or an error of propose_entry. */
int command_take(struct cluster *cluster, const struct message *message, struct control *control,
                 struct request *promise);
/* Completes a command's result from the local catalog, before its callback is called. */
void command_finish(const struct cluster *cluster, struct service_command *command);

/* ---- effect.c ---- */

/* Checks whether an applied control is the effect of a pending command. NULL: entries were skipped, so any may be. */
void effect_follow(struct cluster *cluster, const struct control *control);
/* If a resent command was refused, but its first try took effect or may have, reports success or -ETIMEDOUT instead. */
void effect_finish(const struct cluster *cluster, struct service_command *command);

/* ---- creation.c ---- */

/* As leader: carries out a CONTROL_CREATE_LOG; *value gets the id. Returns 0, a refusal, or an error of proposing. */
int creation_take(struct cluster *cluster, struct control *control, uint64_t *value);
/* As leader: carries out a CONTROL_CONFIGS. Returns 0, a refusal, or an error of proposing. */
int creation_configure(struct cluster *cluster, const struct control *control, uint64_t *value);

/* ---- change.c ---- */

/* Fills in the settings that a SERVICE_RETAIN or SERVICE_DELIVERY leaves unchanged. -EINVAL if the result is
 * invalid. */
int change_begin(struct cluster *cluster, struct service_command *command);
/* If the command changes only some settings, adds the bits of the unchanged ones to its request. */
void change_ask(const struct service_command *command, struct message_request *request);
/* After a change of settings, reports in the command the resulting settings and the limits that it removed. */
void change_finish(struct cluster *cluster, struct service_command *command);
/* As leader: turns compression on or off for the cluster. Returns as propose_level. */
int change_compression(struct cluster *cluster, const struct control *control, uint64_t *member);
/* As leader: whether this control changes settings, and so goes to change_take, which returns as command_take does. */
bool change_concerns(const struct control *control);
int change_take(struct cluster *cluster, const struct message *message, struct control *control,
                struct request *promise);

#endif
