/* Collects the activity of readers (service/readers/activity.h) for a listing. This is called a *survey*.
 *
 * A SERVICE_FIND_READERS with `survey` stays DECIDED while two things run in parallel. A follower asks the leader once
 * for its counts of workers (queue/crews.h). And the member reads the time of each reader's oldest record: a few in
 * each turn of the loop, and one at a time from the disk. It caches that time until the reader moves on, so an idle or
 * stuck reader costs no read. Anything still missing after SERVICE_SURVEY_MS is reported as unknown. */
#ifndef CLOG_CLUSTER_COMMANDS_SURVEY_H
#define CLOG_CLUSTER_COMMANDS_SURVEY_H

#include "service/readers/activity.h"

struct cluster;
struct message;

#define SURVEY_READS_MAX 64u /* records' times that all listings of readers together read in one turn of the loop */

/* Whether the command lists readers with their activity, and that is still being collected. */
bool survey_is_pending(const struct service_command *command);
/* Continues to collect the readers' activity for all listings that wait for it. */
void survey_advance(struct cluster *cluster);
/* Handles a MESSAGE_RESULT with the leader's counts of workers for a listing. False for any other result. */
bool survey_result(struct cluster *cluster, const struct message *message);
struct service_activity survey_activity_op(struct service *service, const struct service_reader *reader, bool surveyed);
void survey_finish(struct cluster *cluster);

#endif
