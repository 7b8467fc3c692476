/* backlog: the appends that a service has accepted and not yet answered, bounded by their number and by their bytes. It
 * is for implementations of the service. */
#ifndef CLOG_SERVICE_BACKLOG_H
#define CLOG_SERVICE_BACKLOG_H

#include "service/append.h"

/* The two pools. Their totals are for the caller to read. */
struct service_backlog {
	struct pool count;
	struct pool size;
	size_t refused_count; /* the appends that it had at the last refusal for bytes */
};

/* Whether the append's user may add one of `size` bytes: 0, or the reported refusal. The first append always fits. */
int service_backlog_admit(struct service_backlog *backlog, const struct service_append *append, size_t size);
/* Charges an admitted append to its user. Call it during service_ops.append. */
void service_backlog_add(struct service_backlog *backlog, struct service_append *append, size_t size);
/* Releases the charges of an append and of all that follow it through `next`. NULL is allowed. */
void service_backlog_remove(struct service_append *first);
/* Whether callers of service_ready should try again: the backlog is less than half full, and has changed since the last
 * refusal, which may have been the ceiling's. */
bool service_backlog_has_drained(const struct service_backlog *backlog);

#endif
