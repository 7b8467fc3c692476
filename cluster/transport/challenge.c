/* challenge: finds out whether two processes that connect as one member are both alive.
 *
 * Bytes that arrive do not show that their sender lives: after its end, its kernel and any proxy go on delivering what
 * it wrote, on a slow link for minutes. So the connected process counts as a duplicate of a newcomer only if it was
 * alive after the newcomer's first greeting. Any of these shows that:
 * 1. It has itself greeted since then, as a process does that has displaced the other one.
 * 2. It has answered a challenge that was sent since then. A challenge is one byte on its connection, and only one is
 *    open at a time, so an answer needs no number.
 * 3. It is too old to answer, but its machine has acknowledged such a challenge.
 *
 * A challenge also ends the wait: a kernel that gets data for a closed socket resets the connection, and drops what it
 * still had to send. It costs a live process nothing. */
#include "cluster/transport/transport_state.h"

uint64_t challenge_greeted(struct guest *guest, const struct wire_hello *hello)
{
	struct runs *const runs = &guest->transport->runs;
	const uint64_t now = ++runs->clock;
	guest->challenge = (struct challenge){.answers = hello->answers, .proven = now};
	for (size_t i = 0; i < runs->count && i < RUNS_MAX; i++)
		if (runs->seen[i].id == hello->run)
			return runs->seen[i].first;
	runs->seen[runs->count++ % RUNS_MAX] = (struct run){hello->run, now};
	return now;
}

void challenge_answered(struct guest *guest)
{
	struct challenge *const challenge = &guest->challenge;
	if (challenge->asked != 0)
		challenge->proven = challenge->asked;
	challenge->asked = 0;
}

bool challenge_outlived(struct guest *guest, uint64_t moment)
{
	struct challenge *const challenge = &guest->challenge;
	if (!challenge->answers && channel_is_acknowledged(guest->channel))
		challenge_answered(guest);
	/* One more would break the connection. Without a way to ask, the safe assumption is that the process lives. */
	if (!challenge->answers && challenge->count == WIRE_CHALLENGES_MAX)
		return true;
	/* Even after a proof, since the process may have ended meanwhile, or a proxy may have acknowledged for it. */
	if (challenge->asked == 0) {
		const unsigned char byte = wire_challenge(challenge->count++);
		challenge->asked = ++guest->transport->runs.clock;
		channel_write(guest->channel, &byte, 1);
	}
	return challenge->proven > moment;
}

void challenge_answer(struct link *link)
{
	if (link->state != LINK_OPEN || link->reader.size == 0)
		return;
	unsigned char head[WIRE_HEAD_SIZE_MAX];
	wire_reader_finish(&link->reader);
	channel_write(link->channel, head, wire_encode_answer(head));
}
