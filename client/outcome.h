/* outcome: how a call of gRPC ended, and what that comes to. */
#ifndef CLOG_CLIENT_OUTCOME_H
#define CLOG_CLIENT_OUTCOME_H

#include "base/error/error.h"

#include <stddef.h>

#define OUTCOME_MESSAGE_SIZE 544u /* bytes of what is kept of a sentence, the NUL included */
#define OUTCOME_UNIMPLEMENTED 12  /* gRPC's status for a method that the server lacks */
#define OUTCOME_UNAUTHENTICATED 16 /* and for a missing or invalid credential */

enum outcome_appended { OUTCOME_UNSAID, OUTCOME_REFUSED, OUTCOME_UNKNOWN };

struct outcome {
	int http;       /* status; 0: none has come */
	int status;     /* gRPC's; -1: none has come */
	int error;      /* negative errno: the trailer's, or of the connection; 0: none has come */
	bool broken;    /* the connection has ended before the call */
	bool untouched; /* and the server has said that it did nothing */
	bool is_repeatable; /* a denial that is not final (denial.h), and so comes to -EHOSTUNREACH */
	enum outcome_appended appended;
	enum refusal refusal; /* the trailer's, or of the connection */
	char message[OUTCOME_MESSAGE_SIZE];
};

void outcome_init(struct outcome *outcome);
/* Takes a header or trailer in. */
void outcome_header(struct outcome *outcome, const void *name, size_t name_size, const void *value, size_t value_size);
/* Call it after the last one. */
void outcome_complete(struct outcome *outcome);
/* 0 or the negative errno that it comes to. -EPROTO: there is no gRPC there. */
int outcome_error(const struct outcome *outcome);
/* Sets `cause` to the errno, name and sentence of a call that has failed. */
void outcome_explain(const struct outcome *outcome, struct clog_error *cause);
/* Turns the outcome of a call that the server does not know into -EPROTONOSUPPORT, about that feature. */
void outcome_blame_age(struct outcome *outcome, const char *feature);
/* Of a call that was sent and has failed: whether what it was to do may be done all the same. Only clogd itself can say that it
 * is not: others on the way, such as proxies, do not know what it did before they gave up. */
bool outcome_unknown(const struct outcome *outcome);

#endif
