/* switches: the requests that set the cluster's level, compression, and window of append ids. */
#ifndef CLOG_NET_RPC_METHODS_SWITCHES_H
#define CLOG_NET_RPC_METHODS_SWITCHES_H

#include "net/rpc/private.h"

/* Fills in the argument of a SERVICE_RAISE, SERVICE_COMPRESS or SERVICE_IDS from its request. If that is invalid,
 * refuses the call and returns false. */
bool switches_take(struct call *call, struct service_command *command, const void *data, size_t size);

#endif
