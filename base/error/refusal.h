/* refusal: the names of failures, and what is known about each. refusals.def is the table.
 *
 * An errno is too coarse to act on, and a sentence contains names that users choose. So code branches on a refusal's
 * name and never on its sentence. The name is set where the cause is known, and travels with the sentence in a struct
 * clog_error. Servers send it in the header Clog-Refusal and the trailer clog-refusal. */
#ifndef CLOG_BASE_ERROR_REFUSAL_H
#define CLOG_BASE_ERROR_REFUSAL_H

#include <stddef.h>

/* The numbers mean nothing outside the process: save and send only names. */
enum refusal {
	REFUSAL_NONE,
/* Each row of the table gives a constant. */
#define ERRNO(name, ...) REFUSAL_##name,
#define CAUSE(name, ...) REFUSAL_##name, /* likewise */
#include "base/error/refusals.def"
	REFUSAL_COUNT
};

/* All strings are static. */
struct refusal_row {
	enum refusal refusal;
	const char *name;        /* "NO_SUCH_KEY" */
	int code;                /* the usual negative errno; a released interface may report another */
	const char *errno_name;  /* "ENOENT" */
	const char *sentence;    /* without a full stop; the place of the failure may word it with names and numbers */
	int http, grpc;          /* the statuses; 0 in a CAUSE: those of its errno */
	const char *http_advice; /* the next step for an HTTP client; NULL in a CAUSE: that of its errno */
	/* The next step for a user of `clog`, or NULL. {log} stands for the log's name, and {command} for a space and
	 * the command's name. The user may only have mistyped --log or --server. So advice first offers a way to look,
	 * names the log in any command that changes it, and says what such a command destroys. */
	const char *advice;
};

/* These never return NULL. For REFUSAL_NONE, or if there is no such row, they return one that is all zero. */
const struct refusal_row *refusal_row(enum refusal refusal);
const struct refusal_row *refusal_named(const char *name, size_t size);
/* The usual cause of a negative errno, by its number or by a name such as "ENOENT". */
const struct refusal_row *refusal_of(int code);
const struct refusal_row *refusal_of_named(const char *errno_name, size_t size);

#endif
