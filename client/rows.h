/* rows: copies lists from a server's answer into the command. */
#ifndef CLOG_CLIENT_ROWS_H
#define CLOG_CLIENT_ROWS_H

#include "proto/clog.pb-c.h"
#include "service/service.h"

/* Copies the holders, failing records, marks or locks that a command has asked for into its array. -EPROTO. */
int rows_take(struct service_command *command, const Clog__V1__CommandResponse *response);

#endif
