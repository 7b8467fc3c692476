/* Produce: each partition's batch becomes one append. */
#include "net/kafka/records/records.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

/* A deposed leader fails a batch that it cannot forward within this time, so that the producer looks for the new
 * leader. This applies only to idempotent producers, because others could append the batch twice. */
#define DEPOSED_WAIT_MS 1000u
#define MS_NS 1000000u

#define ASKED_PARTITION(F, A, m)                                                                                       \
	F(m, INT32, index, 0)                                                                                          \
	F(m, BYTES, batch, 0, .nullable = true)
SCHEMA(asked_partition, ASKED_PARTITION);

#define ASKED_TOPIC(F, A, m)                                                                                           \
	F(m, STRING, name, 0)                                                                                          \
	A(m, asked_partition, partitions, 0)
SCHEMA(asked_topic, ASKED_TOPIC);

#define ASKED(F, A, m)                                                                                                 \
	F(m, STRING, transaction, 3, .nullable = true)                                                                 \
	F(m, INT16, acks, 0)                                                                                           \
	F(m, INT32, timeout_ms, 0)                                                                                     \
	A(m, asked_topic, topics, 0)
SCHEMA(asked, ASKED);

#define FAULT(F, A, m)                                                                                                 \
	F(m, INT32, index, 0)                                                                                          \
	F(m, STRING, message, 0, .nullable = true)
SCHEMA(fault, FAULT);

#define PARTITION(F, A, m)                                                                                             \
	F(m, INT32, index, 0)                                                                                          \
	F(m, INT16, error, 0)                                                                                          \
	F(m, INT64, offset, 0)                                                                                         \
	F(m, INT64, append_time_ms, 2)                                                                                 \
	F(m, INT64, first_offset, 5)                                                                                   \
	A(m, fault, faults, 8)                                                                                         \
	F(m, STRING, message, 8, .nullable = true)
SCHEMA(partition, PARTITION);

#define TOPIC(F, A, m)                                                                                                 \
	F(m, STRING, name, 0)                                                                                          \
	A(m, partition, partitions, 0)
SCHEMA(topic, TOPIC);

#define ANSWER(F, A, m)                                                                                                \
	A(m, topic, topics, 0)                                                                                         \
	F(m, INT32, throttle_ms, 1)
SCHEMA(answer, ANSWER);

/* A partition of a request. */
struct part {
	struct service_append append; /* must be first: on_appended casts it to the part */
	const struct topic *topic;
	struct partition *answer;
	struct request *request;
	struct service_bytes batch;
	struct service_read *stat; /* reads the append's time, if the log uses append times */
	uint64_t producer;         /* its id, or 0 */
	bool oldest;               /* this is its producer's oldest unacknowledged batch (rewind.h) */
};

struct produce {
	struct part *parts;
	uint32_t count, begun, pending; /* parts in all, parts handled so far, and parts that await a callback */
	bool confirmed;                 /* the leader was asked about a partition that is unknown here */
	struct large_batch large;       /* of the part `begun`; bytes.data is NULL unless that is large */
};

/* ---- Answers ---- */

static void finish(struct request *request)
{
	const struct produce *produce = request->state;
	struct connection *connection = request->connection;
	const uint64_t now_ms = listener_now(request->kafka);
	bool failed = false;
	assert(produce->begun == produce->count && produce->pending == 0);
	for (uint32_t i = 0; i < produce->count; i++) {
		int16_t *error = &produce->parts[i].answer->error;
		failed = failed || *error != KAFKA_OK;
		if (*error == KAFKA_NOT_LEADER_OR_FOLLOWER || *error == KAFKA_REQUEST_TIMED_OUT ||
		    *error == KAFKA_STORAGE_ERROR || *error == KAFKA_CORRUPT_MESSAGE ||
		    *error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
			connection->produce_error = *error;
			connection->produce_error_ms = now_ms;
		} else if (*error == KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER && connection->produce_error != KAFKA_OK &&
		           now_ms < connection->produce_error_ms + PRODUCE_GAP_MS) {
			*error = connection->produce_error;
		} else if (*error == KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER &&
		           producer_expect_gap(request->kafka, produce->parts[i].producer, now_ms)) {
			*error = KAFKA_NOT_LEADER_OR_FOLLOWER;
		}
		if (*error == KAFKA_STORAGE_ERROR && request->version < 4)
			*error = KAFKA_NOT_LEADER_OR_FOLLOWER;
	}
	/* With acks=0, closing the connection is the only way to report a failure. */
	if (failed && request->silent)
		conn_close(connection, OBSERVE_MALFORMED, NULL);
	request_respond(request);
}

static void end_span(const struct part *part)
{
	const struct service_append *append = &part->append;
	trace_add(&(struct trace_span){
		.scope = append->span,
		.kind = TRACE_SERVER,
		.name = "kafka Produce",
		.attributes = {TRACE_TEXT("messaging.system", "kafka"),
	                       TRACE_TEXT("messaging.destination.name", part->topic->name),
	                       TRACE_NUMBER("clog.partition", part->answer->index),
	                       TRACE_NUMBER("clog.records", append->count),
	                       append->status == 0 ? TRACE_NUMBER("clog.offset", append->first_offset)
	                                           : TRACE_TEXT("error.type", strerrorname_np(-append->status))},
		.error = append->status == 0 ? NULL : strerrordesc_np(-append->status)});
}

static struct rewind_batch arrival_of(const struct request *request, const struct part *part)
{
	return (struct rewind_batch){request->connection, part->topic->name, part->answer->index,
	                             batch_producer(part->batch)};
}

static void end_part(struct request *request)
{
	struct produce *produce = request->state;
	assert(produce->pending > 0 && produce->pending <= produce->begun);
	if (--produce->pending == 0 && produce->begun == produce->count)
		finish(request);
}

static void on_stated(struct service_read *read, void *arg)
{
	const struct part *part = arg;
	if (read->status == 0)
		part->answer->append_time_ms = (int64_t)(read->record.time_ns / MS_NS);
	service_read_end(part->request->kafka->service, read);
	end_part(part->request);
}

/* Reads the time of a part's append into its answer, and then ends the part. */
static void end_with_time(struct part *part)
{
	part->stat->offset = part->append.first_offset;
	const int rc = service_read(part->request->kafka->service, part->stat, on_stated, part);
	if (rc == SERVICE_DONE)
		on_stated(part->stat, part);
	else if (rc < 0)
		end_part(part->request);
}

static void on_appended(struct service_append *append, void *arg)
{
	struct request *request = arg;
	struct part *part = (struct part *)append;
	part->answer->error = codes_of(append->status);
	part->answer->message = append->status != 0 ? refusal_of(append->status)->sentence : NULL;
	part->answer->offset = append->status == 0 ? (int64_t)append->first_offset : -1;
	if (append->span.context.sampled)
		end_span(part);
	if (append->status == -EPROTONOSUPPORT || append->status == -ENODATA || append->status == -EDQUOT ||
	    append->status == -ERANGE)
		conn_tell(request->connection, part->topic->name, refusal_of(append->status)->sentence);
	if (append->status == -ENOKEY) {
		const struct rewind_batch refused = arrival_of(request, part);
		rewind_watch(&request->kafka->rewinds, &refused, listener_now(request->kafka));
		conn_tell(request->connection, part->topic->name,
		          "batch rejected: the leader does not know this producer's last sequence number; the producer "
		          "must resend its oldest pending batch");
	}
	if (append->status == 0 && part->stat != NULL)
		end_with_time(part);
	else
		end_part(request);
}

/* ---- Appending ---- */

/* A batch's span continues the trace that its first record names, as OpenTelemetry's producers do in a header. */
static struct trace_scope begin_span(const struct service_batch *batch)
{
	static const char name[] = "traceparent";
	struct service_attributes attributes;
	struct trace_context parent = {0};
	service_attributes_decode(
		&attributes, (struct service_bytes){batch->attributes,
	                                            batch->attribute_sizes != NULL ? batch->attribute_sizes[0] : 0});
	for (const struct service_header *header = attributes.headers;
	     header < attributes.headers + attributes.header_count; header++)
		if (header->name.size == sizeof name - 1 && memcmp(header->name.data, name, sizeof name - 1) == 0 &&
		    header->value.data != NULL)
			trace_parse(header->value.data, header->value.size, &parent);
	return trace_enter(&parent);
}

/* The client fails the records that the answer lists, and may resend the others. */
static void refuse_batch(struct request *request, const struct part *part, const struct batch_unpacker *unpacker)
{
	struct partition *answer = part->answer;
	const int status = answer->error == KAFKA_MESSAGE_TOO_LARGE ? -EMSGSIZE : -EBADMSG;
	observe_refused_appends(unpacker->is_over ? -ENOMEM : status, 1);
	conn_tell(request->connection, part->topic->name, unpacker->flaw);
	answer->message = request_copy(request, unpacker->flaw);
	if (REQUEST_ARRAY(request, answer->faults, unpacker->fault_count))
		for (uint32_t i = 0; i < unpacker->fault_count; i++)
			answer->faults.items[i] = (struct fault){unpacker->faults[i].index, unpacker->faults[i].flaw};
}

static void append_in_turn(void *arg);

/* Unpacks the batch of the next part, and returns its unpacker. NULL: it is large, and append_in_turn comes later. */
static struct batch_unpacker *unpack(struct request *request, struct part *part, bool needs_keys)
{
	struct kafka *kafka = request->kafka;
	struct large_batch *large = &((struct produce *)request->state)->large;
	if (large->bytes.data != NULL) {
		part->answer->error = large->code;
		return &kafka->large.unpacker;
	}
	kafka->unpacker.needs_keys = needs_keys;
	kafka->unpacker.size_max = LARGE_SIZE;
	const int16_t code = batch_unpack(&kafka->unpacker, part->batch);
	if (!kafka->unpacker.is_over) {
		part->answer->error = code;
		return &kafka->unpacker;
	}
	*large = (struct large_batch){part->batch, needs_keys, gate_user(&request->connection->caller), append_in_turn,
	                              request};
	kafka->large.loop = kafka->loop;
	large_unpack(&kafka->large, large);
	return NULL;
}

/* Appends a part, or sets its error. -EAGAIN: it must wait for queue space. -ENOENT: this member does not know its log.
 * -EINPROGRESS: it is being unpacked. */
static int append_part(struct request *request, struct part *part)
{
	struct kafka *kafka = request->kafka;
	struct service_log log;
	if (topic_find(kafka, part->topic->name, part->answer->index, &log) != 0)
		return -ENOENT;
	struct batch_unpacker *unpacker = unpack(request, part, log.compact);
	if (unpacker == NULL)
		return -EINPROGRESS;
	if (part->answer->error != KAFKA_OK) {
		refuse_batch(request, part, unpacker);
		return 0;
	}
	if (log.append_time && part->stat == NULL)
		part->stat = request_allocate(request, sizeof *part->stat);
	if (part->stat != NULL)
		*part->stat = (struct service_read){.kind = SERVICE_STAT, .log = log.id};
	const bool idempotent = unpacker->producer.id != 0;
	unpacker->producer.oldest = part->oldest;
	const struct service_target target = {
		log.id, SERVICE_ANYWHERE, .patience = idempotent ? &kafka->patience : NULL,
		.producer = idempotent ? &unpacker->producer : NULL, .user = gate_user(&request->connection->caller)};
	const int rc = service_append_to(kafka->service, &part->append, &target, &unpacker->records.batch, on_appended,
	                                 request);
	if (rc == -EAGAIN)
		return rc;
	if (rc == -EMSGSIZE)
		observe_refused_appends(rc, 1);
	if (rc < 0)
		part->answer->message = refusal_of(rc)->sentence;
	if (rc == -ERANGE)
		conn_tell(request->connection, part->topic->name, part->answer->message);
	if (rc == SERVICE_PENDING && trace_on())
		part->append.span = begin_span(&unpacker->records.batch);
	part->answer->error = codes_of(rc);
	part->answer->first_offset = (int64_t)service_log_start(&log);
	((struct produce *)request->state)->pending += rc == SERVICE_PENDING;
	return 0;
}

static void on_confirmed(struct request *request);

/* Appends the remaining parts in order. False if the request must stall. After true it may have been freed. */
static bool append_parts(struct request *request)
{
	struct produce *produce = request->state;
	for (const uint32_t first = produce->begun; produce->begun < produce->count; produce->begun++) {
		struct part *part = &produce->parts[produce->begun];
		if (produce->begun > first && !turn_has_time())
			return false;
		const int rc = part->answer->error == KAFKA_OK ? append_part(request, part) : 0;
		request->kafka->is_full = rc == -EAGAIN;
		if (rc == -EAGAIN || rc == -EINPROGRESS)
			return rc == -EINPROGRESS;
		if (produce->large.bytes.data != NULL)
			large_end(&request->kafka->large);
		produce->large.bytes.data = NULL;
		if (rc == -ENOENT && !produce->confirmed) {
			request_confirm(request, on_confirmed);
			return true;
		}
		if (rc == -ENOENT)
			part->answer->error = request->confirmed ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION
			                                         : KAFKA_NOT_LEADER_OR_FOLLOWER;
	}
	if (produce->pending == 0)
		finish(request);
	else
		request_proceed(request);
	return true;
}

/* ---- Waiting for queue space or the loop's time: users take turns ---- */

static void on_room(void *arg);
static void resume_stalled(struct turn_task *task);

static void resume_soon(struct kafka *kafka)
{
	kafka->resuming.run = resume_stalled;
	if (!STAILQ_EMPTY(&kafka->stalled) && !kafka->awaits_room)
		turn_queue(&kafka->resuming, TURN_REQUEST);
}

static void ask_for_room(struct kafka *kafka)
{
	assert(!STAILQ_EMPTY(&kafka->stalled));
	if (kafka->is_full && !kafka->awaits_room) {
		kafka->awaits_room = true;
		service_ready(kafka->service, on_room, kafka);
	}
	resume_soon(kafka);
}

/* Queues a request in the round after that of its user's last one. A connection has at most one in the queue. */
static void stall(struct request *request)
{
	struct kafka *kafka = request->kafka;
	struct request *before = STAILQ_FIRST(&kafka->stalled), *next;
	request->round = before != NULL ? before->round : 0;
	for (next = before; next != NULL; next = STAILQ_NEXT(next, stalled))
		if (next->connection->client.user.id == request->connection->client.user.id)
			request->round = next->round + 1;
	while (before != NULL && (next = STAILQ_NEXT(before, stalled)) != NULL && next->round <= request->round)
		before = next;
	if (before != NULL)
		STAILQ_INSERT_AFTER(&kafka->stalled, before, request, stalled);
	else
		STAILQ_INSERT_HEAD(&kafka->stalled, request, stalled);
}

static void resume_stalled(struct turn_task *task)
{
	struct kafka *kafka = (struct kafka *)((char *)task - offsetof(struct kafka, resuming));
	while (!STAILQ_EMPTY(&kafka->stalled) && turn_has_time()) {
		struct request *const request = STAILQ_FIRST(&kafka->stalled);
		STAILQ_REMOVE_HEAD(&kafka->stalled, stalled); /* append_parts may free it */
		const struct produce *const produce = request->state;
		const size_t begun = produce->begun;
		if (append_parts(request))
			continue;
		if (produce->begun > begun) /* it has had its turn */
			stall(request);
		else
			STAILQ_INSERT_HEAD(&kafka->stalled, request, stalled);
		ask_for_room(kafka);
		return;
	}
	resume_soon(kafka);
}

static void on_room(void *arg)
{
	struct kafka *kafka = arg;
	kafka->awaits_room = kafka->is_full = false;
	resume_soon(kafka);
}

static void append_in_turn(void *arg)
{
	struct request *request = arg;
	struct kafka *kafka = request->kafka;
	if (STAILQ_EMPTY(&kafka->stalled) && append_parts(request))
		return;
	stall(request);
	ask_for_room(kafka);
}

static void on_confirmed(struct request *request)
{
	((struct produce *)request->state)->confirmed = true;
	append_in_turn(request);
}

void produce_follow_leader(struct kafka *kafka)
{
	kafka->patience.timeout_ms = listener_leads(kafka) ? 0 : DEPOSED_WAIT_MS;
}

void produce_finish(struct kafka *kafka)
{
	service_unready(kafka->service, on_room, kafka);
	kafka->awaits_room = kafka->is_full = false;
	turn_cancel(&kafka->resuming);
	batch_unpacker_finish(&kafka->unpacker);
	rewind_finish(&kafka->rewinds);
}

/* ---- Requests ---- */

static int16_t check_topic(struct request *request, const char *topic, bool leads)
{
	const struct asked *asked = request->asked;
	if (asked->acks < -1 || asked->acks > 1)
		return KAFKA_INVALID_REQUIRED_ACKS;
	if (asked->transaction != NULL)
		return KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
	const int16_t code = topic_check(request, AUTH_PRODUCE, topic);
	if (code == KAFKA_OK && !leads)
		return KAFKA_NOT_LEADER_OR_FOLLOWER;
	return code;
}

static void start(struct request *request)
{
	const struct asked *asked = request->asked;
	struct answer *answer = request->answer;
	struct produce *produce = request->state;
	const bool leads = listener_leads(request->kafka);
	size_t count = 0;
	request->silent = asked->acks == 0;
	for (uint32_t i = 0; i < asked->topics.count; i++)
		count += asked->topics.items[i].partitions.count;
	produce->parts = request_allocate(request, count * sizeof *produce->parts);
	bool room = produce->parts != NULL && REQUEST_ARRAY(request, answer->topics, asked->topics.count);
	for (uint32_t i = 0; room && i < asked->topics.count; i++) {
		const struct asked_topic *from = &asked->topics.items[i];
		struct topic *topic = &answer->topics.items[i];
		const int16_t code = check_topic(request, from->name, leads);
		topic->name = from->name;
		room = REQUEST_ARRAY(request, topic->partitions, from->partitions.count);
		for (uint32_t k = 0; room && k < from->partitions.count; k++) {
			struct partition *partition = &topic->partitions.items[k];
			*partition = (struct partition){from->partitions.items[k].index, code, -1, -1, -1};
			struct part *part = &produce->parts[produce->count++];
			*part = (struct part){.topic = topic, .answer = partition, .request = request};
			part->batch = from->partitions.items[k].batch;
			const struct rewind_batch arrival = arrival_of(request, part);
			part->producer = arrival.producer.id;
			part->oldest = rewind_arrive(&request->kafka->rewinds, &arrival, listener_now(request->kafka));
		}
	}
	if (room)
		append_in_turn(request);
	else
		request_respond(request);
}

/* Versions below 3 carry older message formats, which batch_unpack refuses. */
const struct api produce_api = {"Produce", 0, 0, 10, 9, &asked_schema, &answer_schema, sizeof(struct produce), start};
