/* Implements refresh.h. These reads refresh first:
 *
 *   mount  a missing record, part or log; a reader's name; opening `follow` or `first`; opening or stat of `stream`,
 *          since/WHEN or the last part; listing records/, parts/ or the top folder
 *   HTTP   a missing record; a range that reaches the end; a tail without `from`; logs, retention, the access list,
 *          tokens and the level
 *   gRPC   Read and Consume past the end; a search by time; an unknown log or reader */
#include "service/service.h"

#include <assert.h>
#include <errno.h>

static int prepare(struct service *service)
{
	const int rc = service->ops->refresh != NULL ? service->ops->refresh(service) : SERVICE_DONE;
	return rc == SERVICE_PENDING && service->rounds.behind ? -EHOSTUNREACH : rc;
}

static void conclude(struct service_rounds *rounds, struct service_refresh *refresh, bool confirmed)
{
	refresh->freshness = confirmed ? SERVICE_CONFIRMED : rounds->lagging ? SERVICE_LAGGING : SERVICE_UNCONFIRMED;
	rounds->unconfirmed += !confirmed;
}

int service_refresh(struct service *service, struct service_refresh *refresh, uint32_t log, void (*cb)(void *arg),
                    void *arg)
{
	struct service_rounds *rounds = &service->rounds;
	const int rc = prepare(service);
	if (rc != SERVICE_PENDING) {
		conclude(rounds, refresh, rc == SERVICE_DONE);
		return SERVICE_DONE;
	}
	*refresh = (struct service_refresh){.log = log, .cb = cb, .arg = arg, .next = rounds->next};
	rounds->next = refresh;
	return SERVICE_PENDING;
}

bool service_refresh_waits(struct service *service)
{
	return prepare(service) == SERVICE_PENDING;
}

int service_absence(enum service_freshness freshness)
{
	return freshness == SERVICE_LAGGING ? -EHOSTUNREACH : -ENOENT;
}

bool service_round_wanted(struct service *service, uint64_t leader)
{
	struct service_rounds *rounds = &service->rounds;
	if (leader != rounds->leader)
		rounds->behind = false;
	rounds->leader = leader;
	return !rounds->running && (rounds->next != NULL || (rounds->behind && leader != 0));
}

void service_round_begin(struct service *service)
{
	struct service_rounds *rounds = &service->rounds;
	assert(!rounds->running);
	rounds->running = true;
	rounds->number++;
	rounds->asked = rounds->next;
	rounds->next = NULL;
}

/* Answers a list of refreshes, oldest first. The list is in the opposite order. */
static void answer(struct service_rounds *rounds, struct service_refresh *newest)
{
	struct service_refresh *oldest = NULL;
	for (struct service_refresh *refresh = newest, *next; refresh != NULL; refresh = next) {
		next = refresh->next;
		refresh->next = oldest;
		oldest = refresh;
		conclude(rounds, refresh, !rounds->behind);
	}
	for (struct service_refresh *refresh = oldest, *next; refresh != NULL; refresh = next) {
		next = refresh->next;
		refresh->cb(refresh->arg);
	}
}

void service_round_end(struct service *service, bool in_time)
{
	struct service_rounds *rounds = &service->rounds;
	struct service_refresh *const asked = rounds->asked, *const others = in_time ? NULL : rounds->next;
	rounds->running = false;
	rounds->behind = !in_time;
	rounds->asked = NULL;
	if (!in_time)
		rounds->next = NULL;
	answer(rounds, asked);
	answer(rounds, others);
}
