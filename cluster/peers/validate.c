/* Rejects impossible Raft messages. libraft assumes that messages are valid, and its own checks are compiled out, so
 * these must not reach it. Each check returns a sentence that says what is wrong, or NULL.
 *
 * A plausible lie goes undetected: anyone with a member's certificate may claim to lead a newer term. */
#include "cluster/state.h"

/* The bound on terms and entry numbers in a message. No correct sender gets near it, and sums cannot overflow. */
#define NUMBER_MAX ((uint64_t)1 << 62)
/* A term is at most this far ahead of this member's, so that a single message cannot use up all terms. */
#define TERM_LEAP_MAX ((uint64_t)1 << 32)

/* Whether an entry number and its term are possible in a message of `term`. Before the first entry both are 0. */
static bool is_place(uint64_t entry, uint64_t entry_term, uint64_t term)
{
	return entry <= NUMBER_MAX && entry_term <= term && (entry == 0) == (entry_term == 0);
}

static uint64_t committed(const struct cluster *cluster)
{
	uint64_t commit = core_commit(cluster->core);
	return commit > cluster->commit ? commit : cluster->commit;
}

/* Whether this member has committed that entry with a different term. */
static bool contradicts(const struct cluster *cluster, uint64_t entry, uint64_t entry_term)
{
	uint64_t known = entry == 0 || entry > committed(cluster) ? 0 : core_term_of(cluster->core, entry);
	return known != 0 && known != entry_term;
}

/* Checks a leader's message that refers to an entry. In an old term it need only be well-formed: Raft rejects it. */
static const char *check_leader(const struct cluster *cluster, const struct message *message, uint64_t entry,
                                uint64_t entry_term)
{
	if (!is_place(entry, entry_term, message->term))
		return "the message has an invalid entry number or Raft term";
	if (message->term < core_term(cluster->core))
		return NULL;
	if (message->term == core_term(cluster->core) && core_role(cluster->core) == CORE_LEADER)
		return "the sender claims to be the leader, but this member is the leader for that Raft term";
	return contradicts(cluster, entry, entry_term) ? "the message conflicts with a committed entry" : NULL;
}

static const char *check_append_result(const struct cluster *cluster, const struct message *message)
{
	const struct message_append_result *result = &message->append_result;
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	if (result->stale || message->term != core_term(cluster->core) || core_role(cluster->core) != CORE_LEADER)
		return NULL;
	if (result->rejected > tail.entry || result->last_entry > tail.entry)
		return "the reply refers to entries that were never sent";
	return result->rejected > 0 && result->last_entry >= result->rejected
	               ? "the reply both confirms and rejects the same entry"
	               : NULL;
}

static const char *check_install(const struct cluster *cluster, const struct message *message)
{
	const struct log_tail *base = &message->install.base;
	const char *flaw = check_leader(cluster, message, base->entry, base->term);
	if (flaw != NULL || base->entry == 0)
		return flaw != NULL ? flaw : "the snapshot has an invalid entry number (0)";
	if (base->entry > cluster->applied.entry &&
	    (base->next_offset < cluster->applied.next_offset || base->stream_size < cluster->applied.stream_size))
		return "the snapshot has fewer records than this member has committed";
	uint64_t first_offset, stream_begin;
	log_begin(cluster->log, &first_offset, &stream_begin);
	if (base->entry > core_base(cluster->core) && core_term_of(cluster->core, base->entry) != base->term &&
	    base->next_offset < first_offset)
		return "the snapshot ends before the oldest record stored on this member";
	bool past = message->install.first_offset > base->next_offset;
	if (past ? message->install.first_stream < base->stream_size
	         : message->install.first_stream > base->stream_size)
		return "the snapshot's first offset is inconsistent with its size";
	return NULL;
}

const char *validate_message(const struct cluster *cluster, const struct message *message)
{
	uint64_t term = core_term(cluster->core);
	if (message->term == 0 || message->term > NUMBER_MAX ||
	    (message->term > term && message->term - term > TERM_LEAP_MAX))
		return "the message's Raft term is zero or implausibly high";
	switch (message->type) {
	case MESSAGE_VOTE:
		return is_place(message->vote.last_entry, message->vote.last_term, message->term)
		               ? NULL
		               : "the sender's last log entry has an invalid index or Raft term";
	case MESSAGE_VOTE_RESULT:
		/* A vote must be for this member's current term, and a pre-vote at most for the next one. */
		return message->vote_result.granted && message->term > term + message->vote_result.pre
		               ? "received a vote for an election that this member did not start"
		               : NULL;
	case MESSAGE_APPEND:
		return check_leader(cluster, message, message->append.entry, message->append.entry_term);
	case MESSAGE_APPEND_RESULT:
		return check_append_result(cluster, message);
	case MESSAGE_INSTALL:
		return check_install(cluster, message);
	case MESSAGE_TIMEOUT_NOW:
		return is_place(message->timeout_now.last_entry, message->timeout_now.last_term, message->term)
		               ? NULL
		               : "the sender's last log entry has an invalid index or Raft term";
	default:
		return NULL;
	}
}

/* Fills in *tail as it was right after `entry`, which the log must have. May read that entry's frame. */
static int find_tail(const struct cluster *cluster, uint64_t entry, struct log_tail *tail)
{
	struct log_frame *frame;
	log_base(cluster->log, tail);
	if (entry == tail->entry || log_after(cluster->log, entry, tail) == 0)
		return 0;
	int rc = log_read_frame(cluster->log, entry, &frame, NULL);
	if (rc != 0)
		return rc;
	entries_tail_after(frame, tail);
	log_frame_unref(frame);
	return 0;
}

const char *validate_frames(const struct cluster *cluster, const struct message *append,
                            struct log_frame *const *frames, size_t count)
{
	uint64_t term = append->append.entry_term;
	struct machine_members members;
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	size_t first = count; /* the index of the first frame that this member does not have */
	for (size_t i = 0; i < count; i++) {
		const struct log_header *header = log_frame_header(frames[i]);
		if (header->term < term)
			return "the Raft terms of the message's entries are out of order";
		if (append->term >= core_term(cluster->core) && contradicts(cluster, header->entry, header->term))
			return "the message conflicts with a committed entry";
		if (header->type == LOG_CONFIGURATION && machine_members_decode(&members, frames[i]) != 0)
			return "the message contains an invalid list of members";
		term = header->term;
		if (first == count && header->entry > core_base(cluster->core) &&
		    (header->entry > tail.entry || core_term_of(cluster->core, header->entry) != header->term))
			first = i;
	}
	uint64_t end = tail.entry;
	/* Frames that do not attach to this member's log need no more checks: Raft will reject them. */
	uint64_t before = append->append.entry + first;
	uint64_t before_term = first == 0 ? append->append.entry_term : log_frame_header(frames[first - 1])->term;
	if (first == count || append->term < core_term(cluster->core) || before > tail.entry ||
	    core_term_of(cluster->core, before) != before_term || find_tail(cluster, before, &tail) != 0)
		return NULL;
	/* Trimmed records were committed, so they must not be overwritten, unless damage has hidden their terms. */
	uint64_t first_offset, stream_begin;
	log_begin(cluster->log, &first_offset, &stream_begin);
	if (before < end && tail.next_offset < first_offset && !log_is_damaged(cluster->log, before + 1))
		return "the message would overwrite entries that were already committed and trimmed";
	for (size_t i = first; i < count; i++) {
		if (!log_frame_follows(frames[i], &tail))
			return "the entries in the message do not follow on from this member's log";
		entries_tail_after(frames[i], &tail);
	}
	return NULL;
}
