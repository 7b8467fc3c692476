/* Fetch: gathers records from the partitions, and waits for more if they are too few. There are no fetch sessions, so
 * every request names all its partitions. */
#include "net/kafka/records/records.h"

#include "net/kafka/records/gather.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

#define RECORD_OVERHEAD 8u /* the approximate minimum overhead of a record in a batch, in bytes */

#define ASKED_PARTITION(F, A, m)                                                                                       \
	F(m, INT32, index, 0)                                                                                          \
	F(m, INT32, leader_epoch, 9)                                                                                   \
	F(m, INT64, offset, 0)                                                                                         \
	F(m, INT32, last_epoch, 12)                                                                                    \
	F(m, INT64, first_offset, 5)                                                                                   \
	F(m, INT32, size_max, 0)
SCHEMA(asked_partition, ASKED_PARTITION);

#define ASKED_TOPIC(F, A, m)                                                                                           \
	F(m, STRING, name, 0)                                                                                          \
	A(m, asked_partition, partitions, 0)
SCHEMA(asked_topic, ASKED_TOPIC);

#define FORGOTTEN_TOPIC(F, A, m)                                                                                       \
	F(m, STRING, name, 0)                                                                                          \
	A(m, one_int32, partitions, 0)
SCHEMA(forgotten_topic, FORGOTTEN_TOPIC);

#define ASKED(F, A, m)                                                                                                 \
	F(m, INT32, replica, 0)                                                                                        \
	F(m, INT32, wait_ms, 0)                                                                                        \
	F(m, INT32, size_min, 0)                                                                                       \
	F(m, INT32, size_max, 3)                                                                                       \
	F(m, INT8, isolation, 4)                                                                                       \
	F(m, INT32, session, 7)                                                                                        \
	F(m, INT32, session_epoch, 7, .absent = -1)                                                                    \
	A(m, asked_topic, topics, 0)                                                                                   \
	A(m, forgotten_topic, forgotten, 7)                                                                            \
	F(m, STRING, rack, 11)
SCHEMA(asked, ASKED);

#define PARTITION(F, A, m)                                                                                             \
	F(m, INT32, index, 0)                                                                                          \
	F(m, INT16, error, 0)                                                                                          \
	F(m, INT64, high_watermark, 0)                                                                                 \
	F(m, INT64, last_stable, 4)                                                                                    \
	F(m, INT64, first_offset, 5)                                                                                   \
	A(m, nothing, aborted_transactions, 4)                                                                         \
	F(m, INT32, preferred_replica, 11)                                                                             \
	F(m, BYTES, batch, 0)
SCHEMA(partition, PARTITION);

#define TOPIC(F, A, m)                                                                                                 \
	F(m, STRING, name, 0)                                                                                          \
	A(m, partition, partitions, 0)
SCHEMA(topic, TOPIC);

#define ANSWER(F, A, m)                                                                                                \
	F(m, INT32, throttle_ms, 1)                                                                                    \
	F(m, INT16, error, 7)                                                                                          \
	F(m, INT32, session, 7)                                                                                        \
	A(m, topic, topics, 0)
SCHEMA(answer, ANSWER);

/* A partition of a request. */
struct part {
	struct request *request;
	const struct topic *topic;
	const struct asked_partition *asked;
	struct partition *answer;
	struct gather_part *gathered;
	uint64_t volume; /* volume_of its log at the last check */
	struct service_watch watch;
};

struct fetch {
	struct part *parts;
	uint32_t count;
	uint64_t deadline_ms, room_deadline_ms;
	bool confirmed, watching;
	struct gather_part *gathered; /* one for each of `parts`, in the same order */
	struct gather gather;         /* the current attempt to read them */
	int64_t missing;              /* bytes by which the logs must grow before the next attempt */
};

static uint64_t volume_of(const struct service_log *log)
{
	return log->stream_end + RECORD_OVERHEAD * log->next_offset;
}

static void finish(struct request *request)
{
	struct fetch *fetch = request->state;
	for (struct part *part = fetch->parts; part < fetch->parts + fetch->count; part++) {
		service_unwatch(request->kafka->service, &part->watch);
		const struct gather_part *gathered = part->gathered;
		assert(gathered->begin + gathered->size <= fetch->gather.packer.size);
		if (gathered->size > 0)
			part->answer->batch = (struct service_bytes){fetch->gather.packer.data + gathered->begin,
			                                             gathered->size};
		/* A pass of compaction may have removed all records up to the end that was noted before the read. */
		if (gathered->size > 0 && gathered->next_offset > gathered->end)
			part->answer->high_watermark = part->answer->last_stable = (int64_t)gathered->next_offset;
		if (gathered->status != 0)
			part->answer->error = codes_of(gathered->status);
		if (part->answer->error == KAFKA_STORAGE_ERROR && request->version < 6)
			part->answer->error = KAFKA_NOT_LEADER_OR_FOLLOWER;
	}
	request->owned = fetch->gather.packer.data;
	gather_plan_ahead(&fetch->gather);
	request_respond(request);
}

/* ---- Waiting ---- */

static void on_changed(void *arg)
{
	struct part *part = arg;
	struct fetch *fetch = part->request->state;
	struct service_log log;
	if (service_log(part->request->kafka->service, part->gathered->log, &log) != 0) {
		fetch->missing = 0;
	} else {
		fetch->missing -= (int64_t)(volume_of(&log) - part->volume);
		part->volume = volume_of(&log);
	}
	if (fetch->missing <= 0 && part->request->stage == REQUEST_WAITING)
		request_wake(part->request);
}

static void look(struct request *request);

/* Waits for memory from the budget, even past the client's own deadline, so that the client does not poll in a tight
 * loop. False if the request is cut short or has waited too long. */
static bool await_turn(struct request *request)
{
	struct fetch *fetch = request->state;
	const uint64_t now_ms = listener_now(request->kafka);
	if (fetch->room_deadline_ms == 0)
		fetch->room_deadline_ms = MAX(now_ms + KAFKA_FETCH_ROOM_MS, fetch->deadline_ms);
	if (request_is_cut_short(request) || now_ms + KAFKA_TICK_MS >= fetch->room_deadline_ms)
		return false;
	for (struct part *part = fetch->parts; part < fetch->parts + fetch->count; part++)
		service_unwatch(request->kafka->service, &part->watch);
	request->connection->awaits_turn = true;
	request_wait(request, fetch->room_deadline_ms, look);
	return true;
}

static void finish_or_wait(void *arg)
{
	struct request *request = arg;
	struct fetch *fetch = request->state;
	const struct gather *gather = &fetch->gather;
	request->connection->gathered_size = 0;
	if (gather->short_of_memory && gather->size == 0 && await_turn(request)) {
		conn_count(request->connection);
		return;
	}
	/* A large request must not keep its share of the budget for minutes. */
	if (request->counted > KAFKA_SMALL_SIZE && !fetch->watching &&
	    request->kafka->service->budgets[SERVICE_REQUESTS].size > SERVICE_REQUESTS_SIZE / 4)
		fetch->deadline_ms = MIN(fetch->deadline_ms, listener_now(request->kafka) + SERVICE_JAM_MS);
	fetch->missing = ((const struct asked *)request->asked)->size_min - (int64_t)gather->size;
	if (fetch->missing <= 0 || gather->urgent || request_is_cut_short(request) ||
	    listener_now(request->kafka) + (fetch->watching ? KAFKA_TICK_MS : 0) >= fetch->deadline_ms) {
		finish(request);
		return;
	}
	/* The next attempt starts over, so that a waiting request takes little memory. */
	free(gather->packer.data);
	conn_count(request->connection);
	request_wait(request, fetch->deadline_ms, look);
	for (struct part *part = fetch->parts; part < fetch->parts + fetch->count; part++) {
		service_unwatch(request->kafka->service, &part->watch);
		service_watch_log(request->kafka->service, &part->watch, part->gathered->log, on_changed, part);
		/* This part's log may have grown while the gather waited for a read. */
		if (gather->paused)
			on_changed(part);
	}
	fetch->watching = true;
}

/* ---- Checking the logs ---- */

/* Sets a part's first and end offsets, or its error. False if the partition or offset is unknown here: this member may
 * just be behind, and that error would make a consumer give up or reset its offset. */
static bool look_at(struct request *request, struct part *part, int16_t error)
{
	struct service_log log;
	struct partition *answer = part->answer;
	*answer = (struct partition){part->asked->index, error, -1, -1, -1, .preferred_replica = -1};
	*part->gathered = (struct gather_part){0};
	if (error != KAFKA_OK)
		return true;
	const bool found = topic_find(request->kafka, part->topic->name, answer->index, &log) == 0;
	if (!found || part->asked->offset > (int64_t)log.next_offset) {
		answer->error = found ? KAFKA_OFFSET_OUT_OF_RANGE : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
		if (!request->confirmed)
			answer->error = KAFKA_NOT_LEADER_OR_FOLLOWER;
		return false;
	}
	if (part->asked->offset < (int64_t)service_log_start(&log)) {
		answer->error = KAFKA_OFFSET_OUT_OF_RANGE;
		return true;
	}
	*part->gathered = (struct gather_part){log.id, log.append_time, (uint64_t)part->asked->offset, log.next_offset,
	                                       (size_t)MAX(part->asked->size_max, 0)};
	part->volume = volume_of(&log);
	answer->high_watermark = answer->last_stable = (int64_t)log.next_offset;
	answer->first_offset = (int64_t)service_log_start(&log);
	return true;
}

static void on_confirmed(struct request *request)
{
	struct service_state state;
	service_state(request->kafka->service, &state);
	if (request->confirmed)
		request->kafka->confirmed_term = state.term;
	((struct fetch *)request->state)->confirmed = true;
	look(request);
}

static void look(struct request *request)
{
	const struct asked *asked = request->asked;
	struct kafka *kafka = request->kafka;
	struct fetch *fetch = request->state;
	struct service_state state;
	service_state(kafka->service, &state);
	/* A new leader may not know yet how much is committed. */
	const bool leads = listener_leads(kafka), current = leads && kafka->confirmed_term == state.term;
	bool sure = current || !leads;
	int16_t error = KAFKA_OK;
	bool urgent = false;
	request->connection->awaits_turn = false;
	for (struct part *part = fetch->parts; part < fetch->parts + fetch->count; part++) {
		if (part == fetch->parts || part[-1].topic != part->topic)
			error = topic_check(request, AUTH_READ, part->topic->name);
		if (error == KAFKA_OK && !current)
			error = KAFKA_NOT_LEADER_OR_FOLLOWER;
		sure = look_at(request, part, error) && sure;
		urgent = urgent || part->answer->error != KAFKA_OK;
	}
	if (!sure && !fetch->confirmed) {
		request_confirm(request, on_confirmed);
		return;
	}
	fetch->gather = (struct gather){.connection = request->connection,
	                                .parts = fetch->gathered,
	                                .count = fetch->count,
	                                .size_max = MIN((size_t)MAX(asked->size_max, 0), KAFKA_FETCH_SIZE_MAX),
	                                .done = finish_or_wait,
	                                .arg = request,
	                                .urgent = urgent};
	gather_start(&fetch->gather);
}

static void start(struct request *request)
{
	const struct asked *asked = request->asked;
	struct answer *answer = request->answer;
	struct fetch *fetch = request->state;
	size_t count = 0;
	if (asked->session_epoch > 0 || request->connection->channel == NULL) { /* nobody would get the records */
		answer->error = KAFKA_FETCH_SESSION_ID_NOT_FOUND;
		request_respond(request);
		return;
	}
	const uint32_t wait_ms = asked->wait_ms < 0 ? 0 : (uint32_t)asked->wait_ms;
	fetch->deadline_ms = listener_now(request->kafka) +
	                     (wait_ms < KAFKA_FETCH_WAIT_MAX_MS ? wait_ms : KAFKA_FETCH_WAIT_MAX_MS);
	for (uint32_t i = 0; i < asked->topics.count; i++)
		count += asked->topics.items[i].partitions.count;
	fetch->parts = request_allocate(request, count * sizeof *fetch->parts);
	fetch->gathered = request_allocate(request, count * sizeof *fetch->gathered);
	bool room = !request->failed && REQUEST_ARRAY(request, answer->topics, asked->topics.count);
	for (uint32_t i = 0; room && i < asked->topics.count; i++) {
		const struct asked_topic *from = &asked->topics.items[i];
		struct topic *topic = &answer->topics.items[i];
		topic->name = from->name;
		room = REQUEST_ARRAY(request, topic->partitions, from->partitions.count);
		for (uint32_t k = 0; room && k < from->partitions.count; k++, fetch->count++)
			fetch->parts[fetch->count] = (struct part){request, topic, &from->partitions.items[k],
			                                           &topic->partitions.items[k],
			                                           &fetch->gathered[fetch->count]};
	}
	if (room)
		look(request);
	else
		request_respond(request);
}

const struct api fetch_api = {"Fetch", 1, 4, 12, 12, &asked_schema, &answer_schema, sizeof(struct fetch), start};
