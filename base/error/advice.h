/* advice: adds the next step to an error whose sentence gives only the cause. */
#ifndef CLOG_BASE_ERROR_ADVICE_H
#define CLOG_BASE_ERROR_ADVICE_H

#include "base/error/error.h"

/* Appends "; ADVICE" to the text, unless code is 0, err or advice is NULL, or has_advice is set. Returns code. */
int clog_error_advise(struct clog_error *err, int code, const char *advice);

/* Like clog_error_set, for a sentence that ends with its own advice. */
int clog_error_advised(struct clog_error *err, int code, const char *format, ...) __attribute__((format(printf, 3, 4)));

/* Calls clog_error_advise with the usual remedy for the errno of a folder that cannot be created or used. */
int clog_error_advise_folder(struct clog_error *err, int code);

#endif
