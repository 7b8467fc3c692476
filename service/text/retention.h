/* retention: how much of a log is kept, as text: "bytes=10GiB age=7d cap=20GiB", or "all". */
#ifndef CLOG_SERVICE_TEXT_RETENTION_H
#define CLOG_SERVICE_TEXT_RETENTION_H

#include <stddef.h>
#include <stdint.h>

struct clog_error;

#define RETENTION_TEXT_SIZE 96 /* bytes of the longest text, its NUL included */
/* A sentence of what may be written. */
extern const char retention_allowed[];

/* Limits; 0: none. */
struct retention {
	uint64_t bytes;
	uint64_t time_ns;
	uint64_t cap;    /* as in struct service_retention */
	unsigned absent; /* the bits of the limits that the text leaves out (service/change.h) */
};

/* Reads a text: each limit at most once, at least one, in any order, with amounts as service_parse_bytes and
 * service_parse_time read them, or `none`; or "all", which a cap may follow. Without a limit everything is
 * kept. Letter case, blanks and line ends do not matter. -EINVAL with a sentence for anything else. */
int retention_parse(struct retention *retention, const char *text, struct clog_error *err);
/* Writes the text that gives the same again, with the largest units that do. Returns its length. */
size_t retention_print(const struct retention *retention, char text[static RETENTION_TEXT_SIZE]);

#endif
