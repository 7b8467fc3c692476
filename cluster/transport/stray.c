/* stray: detects that a cluster's only member should be in another cluster, as when it was restored while the others
 * still run.
 *
 * Such a member greets all addresses of its join list every STRAY_ROUND_MS. Every answer names its cluster, even a
 * refusal. The member is *stray* while more than half of the list answers as one other cluster. An address counts once,
 * or once for each member that answers at it. Members of larger clusters do not ask, so a stray cannot affect them.
 * At its start the member's health is "catching_up" until the answers are in, for STRAY_FIRST_MS at most. */
#include "cluster/transport/transport_state.h"

#include "base/observe/observe.h"

#include <string.h>

void stray_answer(struct link *link, const struct wire_hello *welcome)
{
	struct stray *const stray = &link->transport->stray;
	for (size_t i = 0; i < stray->answer_count; i++) {
		if (stray->answers[i].member != welcome->member)
			continue;
		stray->places -= link->answers++ == 0; /* this address is an alias of a member that has answered */
		return;
	}
	if (stray->answer_count == STRAY_ANSWERS_MAX)
		return;
	stray->answers[stray->answer_count++] = (struct stray_answer){welcome->member, welcome->cluster};
	stray->places += link->answers++ > 0;
}

/* The id of a cluster other than `own` to which most of the join list belongs, or 0. */
static uint64_t find_majority(const struct stray *stray, uint64_t own)
{
	for (size_t i = 0; i < stray->answer_count; i++) {
		const uint64_t cluster = stray->answers[i].cluster;
		size_t votes = 0;
		for (size_t j = 0; j < stray->answer_count; j++)
			votes += stray->answers[j].cluster == cluster;
		if (cluster != 0 && cluster != own && 2 * votes > stray->places)
			return cluster;
	}
	return 0;
}

static void judge(struct transport *transport)
{
	struct stray *const stray = &transport->stray;
	struct wire_hello self;
	transport_self(transport, &self);
	const uint64_t other = find_majority(stray, self.cluster);
	if (other != 0 && stray->condition != SERVICE_STRAY)
		observe_event(OBSERVE_ERROR, "stray_member", OBSERVE_NUMBER("cluster", self.cluster),
		              OBSERVE_NUMBER("other", other));
	stray->condition = other != 0 ? SERVICE_STRAY : SERVICE_WELL;
}

static bool awaits_answers(const struct transport *transport)
{
	for (const struct link *link = transport->links; link != NULL; link = link->next)
		if (link->only_asks && link->state != LINK_WAITING)
			return true;
	return false;
}

void stray_tick(struct transport *transport, uint64_t now_ms)
{
	struct stray *const stray = &transport->stray;
	const char *const *seeds = NULL;
	const size_t count = transport->ops->lone_seeds(transport->arg, &seeds);
	if (count == 0) {
		*stray = (struct stray){.condition = SERVICE_WELL};
		links_stop_asking(transport);
		return;
	}
	const bool awaits = awaits_answers(transport);
	/* An address that does not answer must not keep a member from becoming ready. */
	const bool is_overdue = stray->condition == SERVICE_CHECKING && now_ms >= stray->round_ms + STRAY_FIRST_MS;
	if (stray->round_ms != 0 && (!awaits || is_overdue))
		judge(transport);
	if (awaits || (stray->round_ms != 0 && now_ms < stray->round_ms + STRAY_ROUND_MS))
		return;
	links_stop_asking(transport);
	*stray = (struct stray){.condition = stray->condition, .round_ms = now_ms, .places = count};
	for (size_t i = 0; i < count; i++)
		if (strcmp(seeds[i], transport->address) != 0)
			link_ask(transport, seeds[i]);
}

enum service_condition transport_stray(const struct transport *transport)
{
	const char *const *seeds = NULL;
	return transport->ops->lone_seeds(transport->arg, &seeds) > 0 ? transport->stray.condition : SERVICE_WELL;
}
