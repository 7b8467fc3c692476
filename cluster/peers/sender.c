/* Who is heard on what. That the other side is a member of this cluster, its certificate has said (greet.c); whether it is
 * in the configuration that is in force here, is looked at with each message.
 *
 * Anybody with a member's certificate may send a VOTE, APPEND or INSTALL, because the receiver may not yet have the
 * entry that made the sender a member. Raft judges these by their term. A LEADER counts only if the configuration in it
 * lists its sender, and a JOIN only for the member in the Hello. A leader whose configuration is committed answers
 * senders that are not members with REMOVED. */
#include "cluster/state.h"

enum sender {
	SENDER_NONE, /* of no message: of one that there is not */
	/* One that the configuration here does not have, or not yet. */
	SENDER_ANY,
	/* A member, or who leads by what this member has heard: its entries may have come, and those that name it not. To a
	 * new member, which knows none, whoever speaks to it. */
	SENDER_LEADER,
	SENDER_MEMBER,
};

static const enum sender senders[] = {
	/* Entries are how a leader of which this member knows nothing becomes known to it; and who votes for a candidate is
	 * the candidate's to know. */
	[MESSAGE_APPEND] = SENDER_ANY,
	[MESSAGE_INSTALL] = SENDER_ANY,
	[MESSAGE_VOTE] = SENDER_ANY,
	/* What a leader tells a spare stands for the entries, and has its configuration with it. */
	[MESSAGE_LEADER] = SENDER_ANY,
	[MESSAGE_JOIN] = SENDER_ANY,
	/* It may come from such a leader; refill.c knows whom it has asked. */
	[MESSAGE_REFILL_RESULT] = SENDER_ANY,
	/* What leaders alone say. */
	[MESSAGE_ECHO] = SENDER_LEADER,
	[MESSAGE_RESULT] = SENDER_LEADER,
	[MESSAGE_TAKES_RESULT] = SENDER_LEADER,
	[MESSAGE_LOCKS_RESULT] = SENDER_LEADER,
	[MESSAGE_REMOVED] = SENDER_LEADER,
	[MESSAGE_TIMEOUT_NOW] = SENDER_MEMBER,
	/* What this member has asked the members for. */
	[MESSAGE_VOTE_RESULT] = SENDER_MEMBER,
	[MESSAGE_APPEND_RESULT] = SENDER_MEMBER,
	[MESSAGE_ECHO_RESULT] = SENDER_MEMBER,
	[MESSAGE_FETCH_RESULT] = SENDER_MEMBER,
	/* What members ask of it, or tell. */
	[MESSAGE_FORWARD] = SENDER_MEMBER,
	[MESSAGE_CONTROL] = SENDER_MEMBER,
	[MESSAGE_END] = SENDER_MEMBER,
	[MESSAGE_CHANGE] = SENDER_MEMBER,
	[MESSAGE_FETCH] = SENDER_MEMBER,
	[MESSAGE_REFILL] = SENDER_MEMBER,
	[MESSAGE_TAKES] = SENDER_MEMBER,
	[MESSAGE_LOCKS] = SENDER_MEMBER,
	[MESSAGE_ALIVE] = SENDER_MEMBER,
};

/* The leader that answers a request to join may have joined after this member's log ends. But one that is older than
 * that log may not know of this member's admission, and would call it removed. */
static enum sender needed_for_join(const struct cluster *cluster, const struct message *answer)
{
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	return !cluster->members.admitted || answer->term >= tail.term ? SENDER_ANY : SENDER_NONE;
}

static enum sender needed(const struct cluster *cluster, const struct message *message)
{
	if ((size_t)message->type >= sizeof senders / sizeof senders[0])
		return SENDER_NONE;
	/* Who leads, and has a configuration that nothing can undo, knows all who may stand for election. */
	if (message->type == MESSAGE_VOTE && cluster_ready(cluster) && core_settled(cluster->core))
		return SENDER_MEMBER;
	/* Damage may hide the entry that admitted the leader, which is then asked for the repair. */
	if (message->type == MESSAGE_FETCH_RESULT && cluster->leader != 0 && message->from == cluster->leader)
		return SENDER_ANY;
	if (message->type == MESSAGE_RESULT && message->result.number != 0 &&
	    message->result.number == cluster->members.join_number)
		return needed_for_join(cluster, message);
	return senders[message->type];
}

bool sender_allowed(const struct cluster *cluster, const struct message *message)
{
	const struct machine_members *members = &cluster->machine.members;
	switch (needed(cluster, message)) {
	case SENDER_ANY:
		return true;
	case SENDER_LEADER:
		if (members->count == 0 || message->from == cluster->leader ||
		    message->from == core_leader(cluster->core) || message->from == cluster->members.probation.leader)
			return true;
		return member_index(cluster, message->from) < members->count;
	case SENDER_MEMBER:
		return member_index(cluster, message->from) < members->count;
	case SENDER_NONE:
		return false;
	}
	return false;
}
