/* change: converts the retention, delivery settings and locks in requests of clog.v1.Clog into commands. */
#ifndef CLOG_NET_RPC_METHODS_CHANGE_H
#define CLOG_NET_RPC_METHODS_CHANGE_H

#include "proto/clog.pb-c.h"
#include "service/locks.h"

struct call;

/* These fill in a command's arguments: the first from ChangeRetention, the second from SetDelivery or ChangeDelivery.
 * They return false if they have refused the call. */
bool change_take_retention(struct call *call, const Clog__V1__LogRequest *request, struct service_command *command);
bool change_take_delivery(struct call *call, const Clog__V1__ReaderRequest *request, struct service_command *command);
/* Fills in the arguments of Fence or BreakLocks. `key` gets the bytes of the key, and must outlast the command. */
void change_take_lock(const Clog__V1__LockRequest *request, char key[SERVICE_LOCK_KEY_MAX + 1],
                      struct service_command *command);

#endif
