/* Dead letters. One entry appends a copy of the record and acknowledges the original (CATALOG_ASIDE). A record that cannot be read
 * or appended stays where it is, and is tried again. retention/retention.h says which ones a full disk takes. */
#include "cluster/queue/ticket.h"

#include "base/observe/observe.h"

#include <errno.h>
#include <string.h>

#define RETRY_MS 1000u
#define COMPLAIN_MS 60000u /* between two events for one reader */

bool aside_is_due(const struct readers_row *row, uint64_t offset)
{
	return row->reader.delivery.attempts != 0 && marks_failures(row, offset) >= row->reader.delivery.attempts;
}

static const char *log_name(const struct cluster *cluster, uint32_t id)
{
	const struct catalog_row *row = catalog_row(&cluster->logs.served, id);
	return row == NULL ? "" : row->log.name;
}

static int make_frame(struct cluster *cluster, const struct readers_row *row, const struct service_read *read,
                      struct log_frame *frame)
{
	const struct catalog_row *log = catalog_row(&cluster->machine.logs, row->reader.delivery.dead_letter);
	if (log == NULL)
		return -EIDRM;
	const struct service_bytes attributes = read->record.attributes;
	const uint32_t size = read->record.size + read->record.newline;
	const struct log_run run = {log->log.id, 1, size, log->log.next_offset, log->log.stream_end};
	const struct log_session session = {
		.session = CATALOG_ASIDE | row->reader.id, .sequence = read->offset + 1, .count = 1};
	int rc = log_frame_add(frame, size > 0 ? read->data : "", size);
	if (rc == 0)
		rc = log_frame_add_attributes(frame, (struct log_bytes){attributes.data, attributes.size});
	if (rc == 0)
		rc = log_frame_add_runs(frame, &run, 1);
	if (rc == 0)
		rc = log_frame_add_session(frame, &session);
	return rc;
}

/* -EAGAIN: in a moment. */
static int propose(struct cluster *cluster, const struct readers_row *row, const struct service_read *read)
{
	struct log_frame *frame = NULL;
	struct log_tail tail;
	if (clock_waits(cluster) || room_is_far_ahead(cluster) || cluster->machine.logs.lost)
		return -EAGAIN;
	int rc = log_frame_create(&frame);
	if (rc == 0)
		rc = make_frame(cluster, row, read, frame);
	if (rc == 0)
		rc = room_admit_copy(cluster, log_frame_size(frame),
		                     row->reader.keep && expiry_awaits(cluster, row->reader.log, &read->record));
	if (rc == 0) {
		log_tail(cluster->log, &tail);
		const struct log_header header = {.term = core_term(cluster->core),
		                                  .type = LOG_RECORDS,
		                                  .commit = cluster->commit,
		                                  .time_ns = clock_stamp(cluster, &tail)};
		log_frame_close(frame, &tail, &header);
		rc = core_submit(cluster->core, cluster_now(cluster), frame);
		if (rc != -EHOSTUNREACH)
			cluster_check(cluster, rc, "an entry could not be proposed");
		cluster->host->wake_soon(cluster->host);
	}
	log_frame_unref(frame);
	return rc == -EHOSTUNREACH ? -EAGAIN : rc;
}

static void conclude(struct ticket *ticket, const struct readers_row *row, int status)
{
	struct queue *queue = ticket->queue;
	struct cluster *cluster = queue->cluster;
	const uint64_t now_ms = cluster_now(cluster);
	ticket->note.attempt = marks_failures(row, ticket->note.offset);
	if (status == 0)
		status = propose(cluster, row, &cluster->queues.dispatch.aside);
	if (status == 0) {
		ticket->aside = true;
		ticket->entry = cluster->machine.entry;
		ticket_move(ticket, TICKET_PROPOSED);
		return;
	}
	if (status == -EAGAIN)
		return;
	ticket_rest(ticket, RETRY_MS);
	if (now_ms < queue->complain_ms)
		return;
	queue->complain_ms = now_ms + COMPLAIN_MS;
	observe_event(OBSERVE_WARNING, "dead_letter_failed", OBSERVE_TEXT("log", log_name(cluster, queue->log)),
	              OBSERVE_TEXT("reader", row->reader.name), OBSERVE_NUMBER("offset", ticket->note.offset),
	              OBSERVE_TEXT("error", strerror(-status)));
}

static void read_done(struct service_read *read, void *arg)
{
	struct cluster *cluster = arg;
	struct dispatch *dispatch = &cluster->queues.dispatch;
	/* A member may fail, and end this read, in the midst of its work on the queues. */
	const bool leads = cluster->failure == 0 && queue_leads(cluster);
	struct queue *queue = leads ? queue_find(cluster, dispatch->aside_reader, NULL) : NULL;
	const struct readers_row *row = queue != NULL ? queue_refresh(queue) : NULL;
	struct ticket *ticket = row != NULL ? queue_ticket(queue, read->offset) : NULL;
	if (ticket != NULL && ticket->stage == TICKET_RESTS && aside_is_due(row, read->offset) && !cluster->stopping)
		conclude(ticket, row, read->status);
	service_read_end(&cluster->service, read);
	dispatch->aside_reader = 0;
}

/* On a full disk: whether the record need not even be read yet. It stays due, so it goes as soon as it is the reader's first one. */
static bool waits_its_turn(const struct cluster *cluster, const struct readers_row *row, uint64_t offset)
{
	const int rc = room_is_short(cluster) ? room_for_copy(cluster, false) : 0;
	return rc == -EAGAIN || (rc != 0 && offset != row->reader.offset);
}

void aside_begin(struct ticket *ticket)
{
	struct cluster *cluster = ticket->queue->cluster;
	struct dispatch *dispatch = &cluster->queues.dispatch;
	const struct readers_row *row = readers_row(&cluster->machine.logs.readers, ticket->queue->reader);
	if (dispatch->aside_reader != 0 || cluster->failure != 0 || waits_its_turn(cluster, row, ticket->note.offset))
		return;
	dispatch->aside = (struct service_read){
		.kind = SERVICE_RECORD, .log = ticket->queue->log, .offset = ticket->note.offset};
	const int rc = service_read(&cluster->service, &dispatch->aside, read_done, cluster);
	if (rc == SERVICE_PENDING) {
		dispatch->aside_reader = row->reader.id;
		return;
	}
	conclude(ticket, row, rc == SERVICE_DONE ? dispatch->aside.status : rc);
	if (rc == SERVICE_DONE)
		service_read_end(&cluster->service, &dispatch->aside);
}

void aside_done(const struct ticket *ticket)
{
	const struct cluster *cluster = ticket->queue->cluster;
	const struct readers_row *row = readers_row(&cluster->logs.served.readers, ticket->queue->reader);
	observe_add(OBSERVE_DEAD_LETTERS, 1);
	if (row != NULL)
		observe_event(OBSERVE_WARNING, "dead_letter", OBSERVE_TEXT("log", log_name(cluster, row->reader.log)),
		              OBSERVE_TEXT("reader", row->reader.name), OBSERVE_NUMBER("offset", ticket->note.offset),
		              OBSERVE_NUMBER("attempts", ticket->note.attempt),
		              OBSERVE_TEXT("dead_letter", log_name(cluster, row->reader.delivery.dead_letter)));
}
