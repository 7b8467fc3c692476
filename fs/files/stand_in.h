/* stand_in: a dry run of a change of retention or delivery, by commands that change no setting but fail alike. */
#ifndef CLOG_FS_FILES_STAND_IN_H
#define CLOG_FS_FILES_STAND_IN_H

#include "service/service.h"

enum { STAND_IN_GOES_ON = 1 };

/* Returns the first command of a dry run of `meant`. It may raise the cluster's format level, as `meant` would. */
struct service_command stand_in_first(struct service *service, const struct service_command *meant);
/* Call when the dry run's command *step has ended with `status`. Returns the outcome to expect of `meant`, or
 * STAND_IN_GOES_ON after setting *step to the next command to run. */
int stand_in_next(struct service *service, const struct service_command *meant, struct service_command *step,
                  int status);

#endif
