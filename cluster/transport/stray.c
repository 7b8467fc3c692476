/* stray: the transport's part in finding out whether a cluster of one belongs to another (members/stray.h).
 *
 * It measures how long the member has listened for calls. And since a cluster does not call a member that it has
 * removed, a cluster of one also greets all addresses of its join list every STRAY_ROUND_MS. Every answer names its
 * cluster, even a refusal. If more than half of the list answers as one other cluster, and that has a leader, this
 * counts as a call. An address counts once, or once for each member that answers at it. */
#include "cluster/transport/transport_state.h"

#include <string.h>

/* ---- The join list ---- */

void stray_answer(struct link *link, const struct wire_hello *welcome)
{
	struct stray_round *const round = &link->transport->round;
	for (size_t i = 0; i < round->answer_count; i++) {
		if (round->answers[i].member != welcome->member)
			continue;
		round->places -= link->answers++ == 0; /* this address is an alias of a member that has answered */
		return;
	}
	if (round->answer_count == STRAY_ANSWERS_MAX)
		return;
	round->answers[round->answer_count++] = (struct stray_answer){welcome->member, welcome->cluster,
	                                                              welcome->standing};
	round->places += link->answers++ > 0;
}

/* Whether most of the join list belongs to this cluster, and it has a leader. Older members do not say that, so two
 * of them count as one. */
static bool is_led_majority(const struct stray_round *round, uint64_t cluster)
{
	size_t votes = 0, unsaid = 0;
	bool is_led = false;
	for (const struct stray_answer *answer = round->answers; answer < round->answers + round->answer_count;
	     answer++) {
		if (answer->cluster != cluster)
			continue;
		votes++;
		unsaid += answer->standing == CLUSTER_UNSAID;
		is_led = is_led || answer->standing == CLUSTER_LED;
	}
	return 2 * votes > round->places && (is_led || unsaid > 1);
}

static void judge(struct transport *transport)
{
	const struct stray_round *const round = &transport->round;
	for (size_t i = 0; i < round->answer_count; i++) {
		const uint64_t cluster = round->answers[i].cluster;
		if (is_led_majority(round, cluster)) {
			transport->ops->called(transport->arg, &(struct cluster_call){cluster, "", "", CLUSTER_LED});
			return;
		}
	}
}

static bool awaits_answers(const struct transport *transport)
{
	for (const struct link *link = transport->links; link != NULL; link = link->next)
		if (link->only_asks && link->state != LINK_WAITING)
			return true;
	return false;
}

static void ask_join_list(struct transport *transport, uint64_t now_ms)
{
	struct stray_round *const round = &transport->round;
	const char *const *seeds = NULL;
	const size_t count = transport->ops->lone_seeds(transport->arg, &seeds);
	if (count == 0) {
		round->begun_ms = round->answer_count = 0;
		links_stop_asking(transport);
		return;
	}
	const bool awaits = awaits_answers(transport);
	if (!awaits || now_ms >= round->begun_ms + STRAY_PATIENCE_MS)
		judge(transport);
	if (awaits || (round->begun_ms != 0 && now_ms < round->begun_ms + STRAY_ROUND_MS))
		return;
	links_stop_asking(transport);
	*round = (struct stray_round){.begun_ms = now_ms, .places = count};
	for (size_t i = 0; i < count; i++)
		if (strcmp(seeds[i], transport->address) != 0)
			link_ask(transport, seeds[i]);
}

/* ---- Listening ---- */

/* Counts from the first tick, because the loop answers no call while the member starts. A caller that is in its
 * handshake when the time is over is waited for, but strangers cannot prolong that for ever. */
static void listen_for_calls(struct transport *transport, uint64_t now_ms)
{
	if (transport->first_tick_ms == 0)
		transport->first_tick_ms = transport->deaf_ms = now_ms;
	if (transport->nameless && now_ms < transport->first_tick_ms + STRAY_NAMELESS_MS)
		transport->deaf_ms = now_ms;
	const uint64_t end_ms = transport->deaf_ms + transport->listen_for_ms;
	bool is_greeted = false;
	for (const struct guest *guest = transport->guests; guest != NULL; guest = guest->next)
		is_greeted = is_greeted || (guest->member == 0 && !guest->leaving);
	transport->has_listened = now_ms >= end_ms + (is_greeted ? TRANSPORT_CONNECT_MS : 0);
}

void stray_tick(struct transport *transport, uint64_t now_ms)
{
	ask_join_list(transport, now_ms);
	if (!transport->has_listened)
		listen_for_calls(transport, now_ms);
}

bool transport_listens(const struct transport *transport)
{
	return !transport->has_listened;
}
