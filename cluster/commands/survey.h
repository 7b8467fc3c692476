/* The activity of readers (service/readers/activity.h) at a member.
 *
 * A SERVICE_FIND_READERS with `survey` stays DECIDED while two things happen side by side. A follower asks the leader
 * once for its counts of workers (queue/crews.h). And the member reads the time of each reader's oldest record: a few
 * in each turn of the loop, and one at a time from the disk. It keeps that time until the reader moves on, so a reader
 * that is idle or stuck costs no read. What is missing after SERVICE_SURVEY_MS is not known. */
#ifndef CLOG_CLUSTER_COMMANDS_SURVEY_H
#define CLOG_CLUSTER_COMMANDS_SURVEY_H

#include "service/readers/activity.h"

struct cluster;
struct message;

#define SURVEY_READS_MAX 64u /* of all surveys in one turn of the loop */

/* Whether the command has a survey that is not finished. */
bool survey_is_pending(const struct service_command *command);
/* Takes the surveys a step further. */
void survey_advance(struct cluster *cluster);
/* Takes a MESSAGE_RESULT if it answers a survey's question, and says so. */
bool survey_result(struct cluster *cluster, const struct message *message);
struct service_activity survey_activity_op(struct service *service, const struct service_reader *reader, bool surveyed);
void survey_finish(struct cluster *cluster);

#endif
