/* append: short forms of service_append_to, for tests that append to the default log. */
#ifndef CLOG_TESTS_SERVICE_APPEND_H
#define CLOG_TESTS_SERVICE_APPEND_H

#include "service/service.h"

static inline int service_append_under(struct service *service, struct service_append *append,
                                       const struct service_session *session, uint64_t sequence, uint64_t expected,
                                       const void *data, const uint32_t *sizes, uint32_t count, service_append_cb cb,
                                       void *arg)
{
	const struct service_target target = {.expected = expected, .session = session, .sequence = sequence};
	const struct service_batch batch = {.data = data, .sizes = sizes, .count = count};
	return service_append_to(service, append, &target, &batch, cb, arg);
}

static inline int service_append_at(struct service *service, struct service_append *append, uint64_t expected,
                                    const void *data, const uint32_t *sizes, uint32_t count, service_append_cb cb,
                                    void *arg)
{
	return service_append_under(service, append, NULL, 0, expected, data, sizes, count, cb, arg);
}

static inline int service_append(struct service *service, struct service_append *append, const void *data,
                                 const uint32_t *sizes, uint32_t count, service_append_cb cb, void *arg)
{
	return service_append_at(service, append, SERVICE_ANYWHERE, data, sizes, count, cb, arg);
}

#endif
