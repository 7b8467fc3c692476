/* Dead letters. A record that cannot be read or appended stays where it is, and is tried again. retention/retention.h
 * says which ones a full disk takes. */
#include "cluster/queue/aside.h"

#include "base/observe/observe.h"
#include "cluster/queue/ticket.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define RETRY_MS 1000u
#define COMPLAIN_MS 60000u /* between two events for one reader */

static const char *log_name(const struct cluster *cluster, uint32_t id)
{
	const struct catalog_row *row = catalog_row(&cluster->logs.served, id);
	return row == NULL ? "" : row->log.name;
}

/* ---- The entry ---- */

bool aside_must_wait(struct cluster *cluster)
{
	return clock_waits(cluster) || room_is_far_ahead(cluster) || cluster->machine.logs.lost;
}

static int add_attributes(struct log_frame *frame, const struct service_attributes *attributes)
{
	const int size = service_attributes_size(attributes);
	if (size <= 0)
		return size;
	void *encoded = malloc((size_t)size);
	if (encoded == NULL)
		return -ENOMEM;
	service_attributes_encode(attributes, encoded);
	const int rc = log_frame_add_attributes(frame, (struct log_bytes){encoded, (uint32_t)size});
	free(encoded);
	return rc;
}

int aside_frame(const struct cluster *cluster, const struct aside_copy *copy, struct log_frame **frame)
{
	const struct catalog_row *log = catalog_row(&cluster->machine.logs, copy->log);
	if (log == NULL)
		return -EIDRM;
	const uint32_t size = copy->original->size + copy->original->newline;
	const struct log_run run = {log->log.id, 1, size, log->log.next_offset, log->log.stream_end};
	const struct log_session session = {
		.session = CATALOG_ASIDE | copy->reader, .sequence = copy->original->offset + 1, .count = 1};
	int rc = log_frame_create(frame);
	if (rc == 0)
		rc = log_frame_add(*frame, size > 0 ? copy->value : "", size);
	if (rc == 0)
		rc = add_attributes(*frame, copy->attributes);
	if (rc == 0)
		rc = log_frame_add_runs(*frame, &run, 1);
	if (rc == 0)
		rc = log_frame_add_session(*frame, &session);
	return rc;
}

int aside_submit(struct cluster *cluster, struct log_frame *frame)
{
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	const struct log_header header = {.term = core_term(cluster->core),
	                                  .type = LOG_RECORDS,
	                                  .commit = cluster->commit,
	                                  .time_ns = clock_stamp(cluster, &tail)};
	log_frame_close(frame, &tail, &header);
	const int rc = core_submit(cluster->core, cluster_now(cluster), frame);
	if (rc != VERDICT_NOT_LEADER)
		cluster_check(cluster, rc, "an entry could not be proposed");
	cluster->host->wake_soon(cluster->host);
	return rc;
}

/* ---- Setting a record aside ---- */

/* In a compacted log a letter may replace another letter, but no value of a user. If in doubt it loses its key.
 * VERDICT_WAIT: the lookup may have missed a change. */
static int protect_value(struct cluster *cluster, uint32_t log, struct service_attributes *attributes)
{
	const struct service_read *found = &cluster->queues.dispatch.aside_key;
	const struct catalog_row *row = catalog_row(&cluster->machine.logs, log);
	struct service_attributes current;
	uint64_t offset;
	if (row == NULL || !row->log.compact || attributes->key.data == NULL || MUTANT(LETTER_REPLACES_VALUE))
		return 0;
	const bool is_letter = found->status == 0 &&
	                       service_attributes_decode(&current, found->record.attributes) == 0 &&
	                       service_letter_offset(&current, &offset);
	if (found->log != log || (found->status != -ENOENT && !is_letter))
		return service_letter_hide_key(attributes);
	return guard_objects_to_key(cluster, log, attributes->key, found->as_of) ? VERDICT_WAIT : 0;
}

/* VERDICT_WAIT: in a moment. */
static int propose(const struct ticket *ticket, const struct readers_row *row, const struct service_read *read)
{
	struct cluster *cluster = ticket->queue->cluster;
	struct log_frame *frame = NULL;
	struct service_attributes attributes;
	struct service_letter letter = {.log = log_name(cluster, row->reader.log),
	                                .reader = row->reader.name,
	                                .offset = ticket->offset,
	                                .attempts = ticket->attempt,
	                                .reason = ticket->reason};
	const struct aside_copy copy = {&read->record, read->data, &attributes, row->reader.id,
	                                row->reader.delivery.dead_letter};
	if (aside_must_wait(cluster))
		return VERDICT_WAIT;
	int rc = service_attributes_decode(&attributes, read->record.attributes);
	if (rc == 0) {
		service_letter_label(&attributes, &letter);
		rc = protect_value(cluster, copy.log, &attributes);
	}
	if (rc == 0)
		rc = aside_frame(cluster, &copy, &frame);
	if (rc == 0)
		rc = room_admit_copy(cluster, log_frame_size(frame),
		                     row->reader.keep && expiry_awaits(cluster, row->reader.log, &read->record));
	if (rc == 0)
		rc = aside_submit(cluster, frame);
	if (rc == 0)
		guard_note_key(cluster, copy.log, attributes.key);
	log_frame_unref(frame);
	return rc == VERDICT_NOT_LEADER ? VERDICT_WAIT : rc;
}

static void conclude(struct ticket *ticket, const struct readers_row *row, int status)
{
	struct queue *queue = ticket->queue;
	struct cluster *cluster = queue->cluster;
	const uint64_t now_ms = cluster_now(cluster);
	ticket->attempt = marks_failures(row, ticket->offset);
	if (status == 0)
		status = propose(ticket, row, &cluster->queues.dispatch.aside);
	if (status == 0)
		ticket_move(ticket, TICKET_SET_ASIDE);
	if (status == 0 || status == VERDICT_WAIT)
		return;
	const uint64_t failed_ms = ticket->failed_ms; /* its pause still counts if the reader gets more attempts */
	ticket_rest(ticket, RETRY_MS);
	ticket->failed_ms = failed_ms;
	if (now_ms < queue->complain_ms)
		return;
	queue->complain_ms = now_ms + COMPLAIN_MS;
	observe_event(OBSERVE_WARNING, "dead_letter_failed", OBSERVE_TEXT("log", log_name(cluster, queue->log)),
	              OBSERVE_TEXT("reader", row->reader.name), OBSERVE_NUMBER("offset", ticket->offset),
	              OBSERVE_TEXT("error", strerror(-status)));
}

static void end_reads(struct cluster *cluster)
{
	struct dispatch *dispatch = &cluster->queues.dispatch;
	service_read_end(&cluster->service, &dispatch->aside_key);
	service_read_end(&cluster->service, &dispatch->aside);
	dispatch->aside_reader = 0;
}

static void read_done(struct service_read *done, void *arg);

/* Looks up the key of the record that was read, if the dead-letter log is compacted. True if that is pending. */
static bool look_up_key(struct cluster *cluster)
{
	struct dispatch *dispatch = &cluster->queues.dispatch;
	struct service_read *read = &dispatch->aside_key;
	const struct catalog_row *row = catalog_row(&cluster->logs.served, read->log);
	bool null;
	if (dispatch->aside.status == 0 && row != NULL && row->log.compact)
		read->key = service_attributes_key(dispatch->aside.record.attributes, &null);
	const int rc = read->key.data != NULL ? service_read(&cluster->service, read, read_done, cluster) : -ENODATA;
	if (rc < 0)
		read->status = rc;
	return rc == SERVICE_PENDING;
}

static void read_done(struct service_read *done, void *arg)
{
	struct cluster *cluster = arg;
	struct dispatch *dispatch = &cluster->queues.dispatch;
	const struct service_read *read = &dispatch->aside;
	if (done == read && look_up_key(cluster))
		return;
	/* A member may fail, and end this read, in the midst of its work on the queues. */
	const bool leads = cluster->failure == 0 && queue_leads(cluster);
	struct queue *queue = leads ? queue_find(cluster, dispatch->aside_reader, NULL) : NULL;
	const struct readers_row *row = queue != NULL ? queue_refresh(queue) : NULL;
	struct ticket *ticket = row != NULL ? queue_ticket(queue, read->offset) : NULL;
	if (ticket != NULL && ticket->state == TICKET_RESTING && retry_is_exhausted(ticket, row) && !cluster->stopping)
		conclude(ticket, row, read->status);
	end_reads(cluster);
}

/* On a full disk: whether the record need not even be read yet. It stays due, so it goes as soon as it is the reader's
 * first one. */
static bool waits_its_turn(const struct cluster *cluster, const struct readers_row *row, uint64_t offset)
{
	const int rc = room_is_short(cluster) ? room_for_copy(cluster, false) : 0;
	return rc == VERDICT_WAIT || (rc != 0 && offset != row->reader.offset);
}

void aside_begin(struct ticket *ticket)
{
	struct cluster *cluster = ticket->queue->cluster;
	struct dispatch *dispatch = &cluster->queues.dispatch;
	const struct readers_row *row = readers_row(&cluster->machine.logs.readers, ticket->queue->reader);
	if (dispatch->aside_reader != 0 || cluster->failure != 0 || waits_its_turn(cluster, row, ticket->offset))
		return;
	dispatch->aside = (struct service_read){
		.kind = SERVICE_RECORD, .log = ticket->queue->log, .offset = ticket->offset};
	dispatch->aside_key = (struct service_read){.kind = SERVICE_KEY, .log = row->reader.delivery.dead_letter};
	const int rc = service_read(&cluster->service, &dispatch->aside, read_done, cluster);
	if (rc == SERVICE_PENDING || (rc == SERVICE_DONE && look_up_key(cluster))) {
		dispatch->aside_reader = row->reader.id;
		return;
	}
	conclude(ticket, row, rc == SERVICE_DONE ? dispatch->aside.status : rc);
	if (rc == SERVICE_DONE)
		end_reads(cluster);
}

void aside_done(const struct ticket *ticket)
{
	const struct cluster *cluster = ticket->queue->cluster;
	const struct readers_row *row = readers_row(&cluster->logs.served.readers, ticket->queue->reader);
	observe_add(OBSERVE_DEAD_LETTERS, 1);
	if (row != NULL)
		observe_event(OBSERVE_WARNING, "dead_letter", OBSERVE_TEXT("log", log_name(cluster, row->reader.log)),
		              OBSERVE_TEXT("reader", row->reader.name), OBSERVE_NUMBER("offset", ticket->offset),
		              OBSERVE_NUMBER("attempts", ticket->attempt),
		              OBSERVE_TEXT("dead_letter", log_name(cluster, row->reader.delivery.dead_letter)),
		              OBSERVE_TEXT("reason", ticket->reason != NULL ? ticket->reason : ""));
}
