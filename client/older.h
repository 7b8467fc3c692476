/* older: names the refusals of servers that send no name. This is the only code that looks into a sentence. */
#ifndef CLOG_CLIENT_OLDER_H
#define CLOG_CLIENT_OLDER_H

#include "base/error/refusal.h"

/* The name of a refusal with this negative errno and sentence from a server up to 0.6.0; REFUSAL_NONE if unknown. */
enum refusal older_refusal(int code, const char *sentence);

#endif
