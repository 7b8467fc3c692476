/* Sends the messages of sessions, and keeps rules 4 to 6 of session.h. */
#include "cluster/state.h"

#include <assert.h>
#include <errno.h>
#include <sys/param.h>

/* ---- Sending ---- */

static void send_rows(struct cluster *cluster, const struct session_kind *kind, uint64_t to, struct message *message,
                      struct session_rows *rows, const struct session_head *head)
{
	message->size = session_rows_close(rows, head);
	message->data = rows->bytes.data;
	message->term = cluster->term;
	message->from = cluster->identity.id;
	if (message->size == 0)
		return;
	if (to == cluster->identity.id)
		kind->receive(cluster, message);
	else
		peer_send(cluster, to, message);
}

void session_report(struct cluster *cluster, struct session_member *session, bool asks)
{
	const struct session_kind *kind = session->kind;
	const uint64_t now_ms = cluster_now(cluster);
	const bool complete = now_ms >= MAX(cluster->start_ms, session->lost_ms) + session_lease_ms(cluster, kind);
	const uint64_t flags = kind->fixed_flags | (asks ? kind->asks_flag : 0) | (complete ? kind->complete_flag : 0);
	assert(session_member_has_epoch(session, cluster->term, cluster->leader));
	send_rows(cluster, kind, session->leader, &(struct message){.type = kind->report, .round = session->epoch},
	          &session->rows, &(struct session_head){++session->sent, now_ms, flags});
}

void session_answer(struct cluster *cluster, struct session_leader *session)
{
	const struct session_kind *kind = session->kind;
	assert(session->open);
	send_rows(cluster, kind, session->member, &(struct message){.type = kind->answer, .round = session->epoch},
	          &session->rows, &(struct session_head){++session->sent, session->renewed_ms, 0});
}

void session_refuse(struct cluster *cluster, struct session_leader *session, uint64_t epoch)
{
	const struct session_kind *kind = session->kind;
	session_leader_close(session);
	send_rows(cluster, kind, session->member, &(struct message){.type = kind->answer, .round = epoch},
	          &session->rows, &(struct session_head){0});
}

void session_reply(struct cluster *cluster, uint64_t origin, const struct message_result *result,
                   struct session_rows *rows)
{
	struct message message = {.result = *result, .size = session_rows_close(rows, &(struct session_head){0})};
	message.data = rows->bytes.data;
	if (message.size == 0)
		message.result.status = -ENOMEM;
	request_reply(cluster, origin, &message);
}

/* ---- Leases ---- */

uint64_t session_lease_ms(const struct cluster *cluster, const struct session_kind *kind)
{
	return cluster_timeouts_ms(cluster, kind->lease);
}

static uint64_t silent_since_ms(const struct cluster *cluster, const struct session_kind *kind, uint64_t member,
                                uint64_t heard_ms)
{
	return kind->waits_when_slow ? MAX(slow_since(cluster, member, heard_ms), cluster_stood_ms(cluster)) : heard_ms;
}

uint64_t session_silent_since_ms(const struct cluster *cluster, const struct session_leader *session)
{
	return silent_since_ms(cluster, session->kind, session->member, session->heard_ms);
}

uint64_t session_lease_end_ms(const struct cluster *cluster, const struct session_leader *session)
{
	return session_silent_since_ms(cluster, session) + session_lease_ms(cluster, session->kind);
}

/* ---- The grace ---- */

static bool may_report(const struct machine_members *members, uint64_t member)
{
	for (size_t i = 0; i < members->count; i++)
		if (members->members[i].id == member)
			return members->members[i].role != SERVICE_SPARE;
	return false;
}

void session_note_members(struct cluster *cluster)
{
	const struct machine_members *before = &cluster->machine.before;
	for (size_t i = 0; i < before->count; i++)
		if (before->members[i].role != SERVICE_SPARE &&
		    !may_report(&cluster->machine.members, before->members[i].id))
			cluster->sessions.left_ms = cluster_now(cluster);
}

static bool is_complete(const struct session_table *table, uint64_t member)
{
	for (size_t i = 0; i < SERVICE_MEMBERS_MAX; i++)
		if (table->all[i]->member == member)
			return table->all[i]->complete;
	return false;
}

bool session_grace_is_over(const struct cluster *cluster, const struct session_table *table)
{
	const struct machine_members *members = &cluster->machine.members;
	const uint64_t now_ms = cluster_now(cluster), lease_ms = session_lease_ms(cluster, table->kind);
	for (size_t i = 0; i < members->count; i++) {
		const struct service_member *member = &members->members[i];
		if (member->role != SERVICE_SPARE && !is_complete(table, member->id) &&
		    now_ms < silent_since_ms(cluster, table->kind, member->id, table->since_ms) + lease_ms)
			return false;
	}
	return cluster->sessions.left_ms == 0 || now_ms >= cluster->sessions.left_ms + lease_ms;
}
