/* change: converts the retention and delivery settings in requests of clog.v1.Clog into commands. */
#ifndef CLOG_NET_RPC_METHODS_CHANGE_H
#define CLOG_NET_RPC_METHODS_CHANGE_H

#include "proto/clog.pb-c.h"

#include <stdbool.h>

struct call;
struct service_command;

/* These fill in a command's arguments: the first from ChangeRetention, the second from SetDelivery or ChangeDelivery.
 * They return false if they have refused the call. */
bool change_take_retention(struct call *call, const Clog__V1__LogRequest *request, struct service_command *command);
bool change_take_delivery(struct call *call, const Clog__V1__ReaderRequest *request, struct service_command *command);

#endif
