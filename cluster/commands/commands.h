/* Commands, from the member that is asked to the leader's decision and back. core/request.h draws their states. These
 * files call the features, and no feature calls them.
 *   ask.c        sends this member's commands, and answers them
 *   promise.c    the leader takes requests, and answers once their entries are applied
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

int ask_op(struct service *service, struct service_command *command);
/* Whether the result refuses an earlier try of a command, whose last try another leader may still carry out. */
bool ask_is_overtaken(const struct cluster *cluster, const struct message *message);
/* Passes the leader's result to the part that has asked for it. */
void ask_result(struct cluster *cluster, const struct message_result *result);
/* Copies the rows of a listing's result to its command, and then calls ask_result. Drops a result with invalid rows. */
void ask_take_rows(struct cluster *cluster, const struct message *message);
/* Answers the commands whose entries are applied, and sends those that wait. */
void ask_advance(struct cluster *cluster);
/* Marks as overdue the commands whose request or result may have been lost by now. */
void ask_repeat(struct cluster *cluster, uint64_t now_ms);
void ask_leader_changed(struct cluster *cluster, bool led);
void ask_expire(struct cluster *cluster, uint64_t now_ms);
/* Answers all commands with the status. */
void ask_fail(struct cluster *cluster, int status);

/* ---- promise.c ---- */

/* Takes a request from another member. */
void promise_receive(struct cluster *cluster, const struct message *message);
/* As leader: does what a member asks; origin 0 is this one. */
void promise_take(struct cluster *cluster, uint64_t origin, const struct message *message);
/* Carries out the changes of members whose turn has come, and answers what was promised and is applied. */
void promise_keep(struct cluster *cluster);
/* Takes again the requests that got VERDICT_WAIT. */
void promise_resume(struct cluster *cluster);
/* The member leads no more: drops its requests, whose senders ask the next leader. */
void promise_resign(struct cluster *cluster);
/* Frees all requests without answering them. */
void promise_finish(struct cluster *cluster);

/* ---- command.c ---- */

/* The leader's refusals that are not meant for the caller as they are. The values are those on the wire: every version
 * answers -EINVAL to a control that it cannot decode, so commands above level 1 need another for a bad argument. */
enum refusal { REFUSAL_UNKNOWN_COMMAND = -EINVAL, REFUSAL_BAD_ARGUMENT = -ERANGE };

/* Makes the control of a command that is neither read-only nor about a member. */
struct control command_control(const struct service_command *command);
/* As leader: whether command_take is for this control. */
bool command_concerns(const struct cluster *cluster, const struct control *control);
/* Proposes it, or decides it by the table, and sets the promise's status, value and entry. Otherwise it returns a
 * verdict, or an error of propose_entry. */
int command_take(struct cluster *cluster, const struct message *message, struct control *control,
                 struct request *promise);
/* Completes the leader's answer with what is applied here. */
void command_finish(const struct cluster *cluster, struct service_command *command);

/* ---- effect.c ---- */

/* A control is applied here. NULL: this member has passed over entries. */
void effect_follow(struct cluster *cluster, const struct control *control);
/* Corrects a refusal that an earlier try of the command has made untrue, or may have. */
void effect_finish(const struct cluster *cluster, struct service_command *command);

/* ---- creation.c ---- */

/* As leader: these take a CONTROL_CREATE_LOG and a CONTROL_CONFIGS. They return 0, a refusal, or an error of
 * proposing. */
int creation_take(struct cluster *cluster, struct control *control, uint64_t *value);
int creation_configure(struct cluster *cluster, const struct control *control, uint64_t *value);

/* ---- change.c ---- */

/* These three are for any command, and act on SERVICE_RETAIN and SERVICE_DELIVERY. The first fills in the kept settings
 * (-EINVAL as for service_delivery_merge), the second adds their bits to a request, the third takes the answer in. */
int change_begin(struct cluster *cluster, struct service_command *command);
void change_ask(const struct service_command *command, struct message_request *request);
void change_finish(struct cluster *cluster, struct service_command *command);
/* As leader: sets the switch for compression. Returns as propose_level. */
int change_compression(struct cluster *cluster, const struct control *control, uint64_t *member);
/* As leader: whether change_take is for this control. It is then like command_take. */
bool change_concerns(const struct control *control);
int change_take(struct cluster *cluster, const struct message *message, struct control *control,
                struct request *promise);

#endif
