/* Rules 1 and 2 of session.h. */
#include "cluster/session/session.h"

#include <assert.h>
#include <sys/param.h>

/* ---- At the member ---- */

bool session_member_has_epoch(const struct session_member *session, uint64_t term, uint64_t leader)
{
	return session->epoch != 0 && session->term == term && session->leader == leader;
}

void session_member_begin(struct session_member *session, uint64_t epoch, uint64_t term, uint64_t leader)
{
	assert(epoch != 0 && epoch != session->epoch && leader != 0);
	session_rows_finish(&session->rows);
	*session = (struct session_member){.kind = session->kind,
	                                   .epoch = epoch,
	                                   .term = term,
	                                   .leader = leader,
	                                   .renewed_ms = session->renewed_ms,
	                                   .lost_ms = session->lost_ms};
}

void session_member_end(struct session_member *session)
{
	session->epoch = 0;
}

enum session_order session_member_accept(struct session_member *session, const struct message *message,
                                         const struct session_head *head, uint64_t now_ms)
{
	if (!session_member_has_epoch(session, message->term, message->from) || message->round != session->epoch)
		return SESSION_STALE;
	if (head->number != session->received + 1 || head->stamp_ms > now_ms) {
		session_member_end(session);
		return SESSION_GAP;
	}
	session->received++;
	session->renewed_ms = MAX(session->renewed_ms, head->stamp_ms);
	return SESSION_NEXT;
}

uint64_t session_member_left_ms(const struct session_member *session, uint64_t lease_ms, uint64_t now_ms)
{
	const uint64_t end_ms = session->renewed_ms + lease_ms;
	return session->renewed_ms != 0 && end_ms > now_ms ? end_ms - now_ms : 0;
}

/* ---- At the leader ---- */

static void assert_invariants(const struct session_leader *session)
{
	assert(session->member != 0 || session->epoch == 0);
	assert(session->open ? session->epoch != 0 && session->received > 0 : !session_rows_pending(&session->rows));
}

void session_leader_reset(struct session_leader *session, const struct session_kind *kind, uint64_t member)
{
	session_rows_finish(&session->rows);
	*session = (struct session_leader){.kind = kind, .member = member};
}

enum session_order session_leader_judge(const struct session_leader *session, uint64_t epoch, uint64_t number)
{
	assert_invariants(session);
	if (epoch == 0 || epoch < session->epoch)
		return SESSION_STALE;
	if (epoch > session->epoch)
		return number == 1 ? SESSION_FIRST : SESSION_GAP;
	return session->open && number == session->received + 1 ? SESSION_NEXT : SESSION_GAP;
}

bool session_leader_accept(struct session_leader *session, uint64_t epoch, const struct session_head *head,
                           uint64_t now_ms)
{
	const enum session_order order = session_leader_judge(session, epoch, head->number);
	assert(order == SESSION_FIRST || order == SESSION_NEXT);
	if (order == SESSION_FIRST)
		session_leader_reset(session, session->kind, session->member);
	session->epoch = epoch;
	session->open = true;
	session->complete = (head->flags & session->kind->complete_flag) != 0;
	session->received++;
	session->heard_ms = now_ms;
	session->stamp_ms = head->stamp_ms;
	assert_invariants(session);
	return (head->flags & session->kind->asks_flag) != 0;
}

void session_leader_close(struct session_leader *session)
{
	session->open = false;
	session_rows_finish(&session->rows);
}

void session_leader_forget(struct session_leader *session)
{
	session_leader_close(session);
	session->epoch = 0;
}

/* The upper half of an epoch counts the member's starts. */
bool session_same_process(uint64_t epoch, uint64_t other)
{
	return epoch >> 32 == other >> 32;
}

size_t session_table_find(const struct session_table *table, const struct machine_members *members, uint64_t member)
{
	size_t found = SERVICE_MEMBERS_MAX;
	for (size_t i = 0; i < SERVICE_MEMBERS_MAX; i++) {
		const uint64_t owner = table->all[i]->member;
		if (owner == member)
			return i;
		const bool searches = found == SERVICE_MEMBERS_MAX ||
		                      (table->kind->prefers_vacant && table->all[found]->member != 0);
		if (searches && !machine_members_has(members, owner))
			found = i;
	}
	return found;
}
