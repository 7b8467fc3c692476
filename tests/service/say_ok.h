/* say_ok: a test's worker confirms the record that it has in hand. */
#ifndef CLOG_TESTS_SERVICE_SAY_OK_H
#define CLOG_TESTS_SERVICE_SAY_OK_H

#include "service/readers/queue.h"

#include <assert.h>

static inline void say_ok(struct service *service, struct service_take *take)
{
	assert(take->state == SERVICE_TAKE_IN_HAND);
	service_take_say(service, take, &(struct service_word){.kind = SERVICE_WORD_OK});
}

#endif
