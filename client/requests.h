/* requests: the gRPC request of each command. */
#ifndef CLOG_CLIENT_REQUESTS_H
#define CLOG_CLIENT_REQUESTS_H

#include "service/service.h"

/* Packs the request into `body`, and returns its size. `log` is the command's, or all zero if it has none. */
size_t requests_pack(struct service *service, const struct service_command *command, struct service_log *log,
                     unsigned char *body);

#endif
