/* redrive: converts the argument of SERVICE_REDRIVE to and from its gRPC message. */
#ifndef CLOG_CLIENT_REDRIVE_H
#define CLOG_CLIENT_REDRIVE_H

#include "proto/clog.pb-c.h"
#include "service/readers/letters.h"

/* Fills the gRPC message from the redrive's argument, and returns it. */
Clog__V1__RedriveProgress *redrive_lay_out(const struct service_redrive *redrive, Clog__V1__RedriveProgress *message);
/* Updates the redrive's range and counts from the server's answer. -EPROTO if that is NULL. */
int redrive_take_answer(struct service_redrive *redrive, const Clog__V1__RedriveProgress *answer);

#endif
