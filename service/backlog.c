#include "service/backlog.h"

int service_backlog_admit(struct service_backlog *backlog, const struct service_append *append, size_t size)
{
	if (!pool_allows(&backlog->count, append->user, 1))
		return pool_refuse(&backlog->count, append->user);
	if (backlog->count.total == 0 || pool_allows(&backlog->size, append->user, size))
		return 0;
	const int rc = pool_refuse(&backlog->size, append->user);
	backlog->refused_count = backlog->count.total;
	return rc;
}

void service_backlog_add(struct service_backlog *backlog, struct service_append *append, size_t size)
{
	pool_force(&backlog->count, append->user, &append->count_charge, 1);
	pool_force(&backlog->size, append->user, &append->size_charge, size);
}

void service_backlog_remove(struct service_append *first)
{
	for (struct service_append *append = first; append != NULL; append = append->next) {
		pool_release(&append->count_charge);
		pool_release(&append->size_charge);
	}
}

bool service_backlog_has_drained(const struct service_backlog *backlog)
{
	return backlog->count.total < backlog->count.rule.limit / 2 &&
	       (backlog->count.total == 0 || backlog->count.total != backlog->refused_count) &&
	       backlog->size.total < backlog->size.rule.limit / 2;
}
