/* stand_in: commands that change no setting, and fail where a change of a retention or a delivery would. */
#ifndef CLOG_FS_FILES_STAND_IN_H
#define CLOG_FS_FILES_STAND_IN_H

#include "service/service.h"

enum { STAND_IN_GOES_ON = 1 };

/* The first command to give in place of the one that is meant. It may raise the cluster's level, as that one would. */
struct service_command stand_in_first(struct service *service, const struct service_command *meant);
/* *step has ended with that status. Returns the outcome to expect of the command that is meant; or STAND_IN_GOES_ON,
 * and *step is the next command to give. */
int stand_in_next(struct service *service, const struct service_command *meant, struct service_command *step,
                  int status);

#endif
