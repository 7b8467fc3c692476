#include "cmd/history/lineage.h"

#include "cmd/tool/remote.h"

#include <errno.h>

struct lineage_mark lineage_of(const struct history_records *records)
{
	const struct history_head *const head = &records->head;
	return (struct lineage_mark){.end = head->offset + head->count,
	                             .position = head->position + head->stream_size,
	                             .time_ns = records->last_ns,
	                             .entry = records->last_entry};
}

static bool is_marked(struct lineage_mark mark, const struct service_record *record)
{
	return record->time_ns == mark.time_ns && record->entry == mark.entry;
}

/* Times count only where a position is not known, because they can go back (cluster/core/clock.h). */
static bool may_follow(struct lineage_mark mark, uint64_t position, uint64_t time_ns)
{
	return mark.position != 0 && position != 0 ? position == mark.position : time_ns >= mark.time_ns;
}

bool lineage_continues(struct lineage_mark mark, struct history_records *records)
{
	const struct history_head *const head = &records->head;
	if (mark.end == 0 || mark.end < head->offset || mark.end > head->offset + head->count)
		return true;
	if (mark.end == head->offset)
		return may_follow(mark, head->position, head->time_ns);
	while (records->record.offset + 1 < mark.end)
		history_records_next(records);
	return is_marked(mark, &records->record);
}

/* ---- The cluster ---- */

struct answer {
	int status;
	struct service_record record; /* without its attributes */
	uint64_t position;
};

static struct answer ask(struct remote *remote, uint32_t log, uint64_t offset)
{
	struct remote_question question = {
		.read = {.kind = SERVICE_POSITION, .log = log, .offset = offset, .fresh = true}};
	remote_begin(remote, &question);
	struct answer answer = {.status = remote_await(remote, &question)};
	answer.record = question.read.record;
	answer.record.attributes = (struct service_bytes){};
	answer.position = question.read.record_position;
	remote_forget(remote, &question);
	return answer;
}

/* Without a leader a member may lack the record only because it lags. So -ENOENT needs the leader's word. */
static struct answer ask_firmly(struct remote *remote, uint32_t log, uint64_t offset)
{
	struct answer answer = ask(remote, log, offset);
	if (answer.status != -ENOENT)
		return answer;
	struct service_command end = {.kind = SERVICE_END, .log = log};
	const int rc = remote_command(remote, &end);
	if (rc != 0 || end.next_offset <= offset)
		return (struct answer){.status = rc != 0 ? rc : -ENOENT};
	answer = ask(remote, log, offset);
	return answer.status == -ENOENT ? (struct answer){.status = -EHOSTUNREACH} : answer;
}

static bool is_gone(int status)
{
	return status == -ESTALE || status == -EIO || status == -EBADMSG || status == -EIDRM;
}

static enum lineage_verdict fits_if(bool fits)
{
	return fits ? LINEAGE_FITS : LINEAGE_DIVERGED;
}

enum lineage_verdict lineage_check(struct remote *remote, uint32_t log, struct lineage_mark mark, int *error)
{
	struct service_log known;
	if (service_log(remote->service, log, &known) != 0 || known.first_offset > mark.end)
		return LINEAGE_FITS;
	const struct answer last = ask_firmly(remote, log, mark.end - 1);
	const uint64_t position = last.position + last.record.size + last.record.newline;
	if (last.status == 0 || last.status == -ENOENT)
		return fits_if(last.status == 0 && is_marked(mark, &last.record) &&
		               may_follow(mark, position, last.record.time_ns));
	const struct answer next = is_gone(last.status) ? ask(remote, log, mark.end) : last;
	if (next.status == 0)
		return fits_if(may_follow(mark, next.position, next.record.time_ns));
	*error = next.status;
	return is_gone(next.status) || next.status == -ENOENT ? LINEAGE_FITS : LINEAGE_UNANSWERED;
}
