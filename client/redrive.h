/* redrive: the argument of SERVICE_REDRIVE in its request and in its answer. */
#ifndef CLOG_CLIENT_REDRIVE_H
#define CLOG_CLIENT_REDRIVE_H

#include "proto/clog.pb-c.h"
#include "service/readers/letters.h"

/* Fills and returns the message. */
Clog__V1__RedriveProgress *redrive_lay_out(const struct service_redrive *redrive, Clog__V1__RedriveProgress *message);
/* Updates the argument with the answer, which may be NULL. -EPROTO. */
int redrive_take_answer(struct service_redrive *redrive, const Clog__V1__RedriveProgress *answer);

#endif
