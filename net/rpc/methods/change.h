/* change: a retention or a delivery in the messages of clog.v1.Clog. */
#ifndef CLOG_NET_RPC_METHODS_CHANGE_H
#define CLOG_NET_RPC_METHODS_CHANGE_H

#include "proto/clog.pb-c.h"

#include <stdbool.h>

struct call;
struct service_command;

/* These fill in the arguments of a command from a request of ChangeRetention, and of SetDelivery or ChangeDelivery.
 * False: they have refused the call. */
bool change_take_retention(struct call *call, const Clog__V1__LogRequest *request, struct service_command *command);
bool change_take_delivery(struct call *call, const Clog__V1__ReaderRequest *request, struct service_command *command);

#endif
