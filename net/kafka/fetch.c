/* Fetch: gathers records from the partitions, and waits for more if they are too few. There are no fetch sessions, so every
 * request names all its partitions. */
#include "net/kafka/private.h"

#include "service/cursor.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define RECORD_OVERHEAD 8u /* bytes that a record takes in a batch at least, about */

#define ASKED_PARTITION(F, A, m)                                                                                       \
	F(m, INT32, index, 0)                                                                                          \
	F(m, INT32, leader_epoch, 9)                                                                                   \
	F(m, INT64, offset, 0)                                                                                         \
	F(m, INT64, first_offset, 5)                                                                                   \
	F(m, INT32, size_max, 0)
SCHEMA(asked_partition, ASKED_PARTITION);

#define ASKED_TOPIC(F, A, m)                                                                                           \
	F(m, STRING, name, 0)                                                                                          \
	A(m, asked_partition, partitions, 0)
SCHEMA(asked_topic, ASKED_TOPIC);

/* Partitions to drop from a session follow. */
#define ASKED(F, A, m)                                                                                                 \
	F(m, INT32, replica, 0)                                                                                        \
	F(m, INT32, wait_ms, 0)                                                                                        \
	F(m, INT32, size_min, 0)                                                                                       \
	F(m, INT32, size_max, 3)                                                                                       \
	F(m, INT8, isolation, 4)                                                                                       \
	F(m, INT32, session, 7)                                                                                        \
	F(m, INT32, session_epoch, 7, .absent = -1)                                                                    \
	A(m, asked_topic, topics, 0)
SCHEMA(asked, ASKED);

#define PARTITION(F, A, m)                                                                                             \
	F(m, INT32, index, 0)                                                                                          \
	F(m, INT16, error, 0)                                                                                          \
	F(m, INT64, high_watermark, 0)                                                                                 \
	F(m, INT64, last_stable, 4)                                                                                    \
	F(m, INT64, first_offset, 5)                                                                                   \
	F(m, INT32, aborted_transactions, 4) /* an empty array */                                                      \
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
	uint32_t log;
	uint64_t volume; /* of its log when it was last looked at */
	size_t begin;    /* of its batch in the packer */
	struct service_watch watch;
};

struct fetch {
	struct part *parts;
	uint32_t count;
	uint64_t deadline_ms, room_deadline_ms;
	bool confirmed, watching;
	/* A pass over the parts. */
	uint32_t turn, done; /* it begins at the former */
	bool begun;          /* the current part */
	bool urgent;         /* there is an error, or more than fits: waiting would not help */
	bool starved;        /* a part has got nothing for lack of room: nor will later ones */
	bool short_of_memory; /* likewise */
	bool paused;         /* it has waited for a read */
	size_t size_max;
	struct service_cursor cursor;
	struct batch_packer packer;
	int64_t missing; /* bytes that the logs have to grow by before the next pass */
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
		if (part->answer->batch.size > 0)
			part->answer->batch.data = fetch->packer.data + part->begin;
		if (part->answer->error == KAFKA_STORAGE_ERROR && request->version < 6)
			part->answer->error = KAFKA_NOT_LEADER_OR_FOLLOWER;
	}
	request->owned = fetch->packer.data;
	request_reply(request);
}

/* ---- Waiting ---- */

static void on_changed(void *arg)
{
	struct part *part = arg;
	struct fetch *fetch = part->request->state;
	struct service_log log;
	if (service_log(part->request->kafka->service, part->log, &log) != 0) {
		fetch->missing = 0;
	} else {
		fetch->missing -= (int64_t)(volume_of(&log) - part->volume);
		part->volume = volume_of(&log);
	}
	if (fetch->missing <= 0 && part->request->waiting)
		request_wake(part->request);
}

static void look(struct request *request);

/* Waits for a turn beyond the client's own wait, so that it does not ask in a tight loop. False once that has lasted too long. */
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

static void finish_or_wait(struct request *request)
{
	struct fetch *fetch = request->state;
	request->connection->gathered_size = 0;
	if (fetch->short_of_memory && fetch->packer.size == 0 && await_turn(request)) {
		conn_count(request->connection);
		return;
	}
	/* A large request must not keep its share of the budget for minutes. */
	if (request->counted > KAFKA_SMALL_SIZE && !fetch->watching &&
	    request->kafka->service->budgets[SERVICE_REQUESTS].size > SERVICE_REQUESTS_SIZE / 4)
		fetch->deadline_ms = MIN(fetch->deadline_ms, listener_now(request->kafka) + SERVICE_JAM_MS);
	fetch->missing = ((const struct asked *)request->asked)->size_min - (int64_t)fetch->packer.size;
	if (fetch->missing <= 0 || fetch->urgent || request_is_cut_short(request) ||
	    listener_now(request->kafka) + (fetch->watching ? KAFKA_TICK_MS : 0) >= fetch->deadline_ms) {
		finish(request);
		return;
	}
	/* The next pass begins anew, and a request that waits takes little memory. */
	free(fetch->packer.data);
	fetch->packer = (struct batch_packer){0};
	conn_count(request->connection);
	request_wait(request, fetch->deadline_ms, look);
	for (struct part *part = fetch->parts; part < fetch->parts + fetch->count; part++) {
		service_unwatch(request->kafka->service, &part->watch);
		service_watch_log(request->kafka->service, &part->watch, part->log, on_changed, part);
		/* Its log may have grown while others were read. */
		if (fetch->paused)
			on_changed(part);
	}
	fetch->watching = true;
}

/* ---- Gathering ---- */

/* Packs a part's records. A part's first record may exceed its own limit, and the answer's first one any. False while a read
 * is pending. */
static bool gather_part(struct fetch *fetch, struct part *part)
{
	struct service_cursor *cursor = &fetch->cursor;
	struct batch_packer *packer = &fetch->packer;
	const size_t own_max = part->begin + (size_t)(part->asked->size_max > 0 ? part->asked->size_max : 0);
	const size_t size_max = own_max < fetch->size_max ? own_max : fetch->size_max;
	int rc = 0;
	while (rc == 0 && cursor->offset < (uint64_t)part->answer->high_watermark) {
		const size_t room = size_max > packer->size ? size_max - packer->size : 0;
		const bool first = packer->count == 0;
		/* Another read for the last bit of room would be mostly in vain. */
		const bool reads = !fetch->short_of_memory &&
		                   (first ? !fetch->starved : room > (size_max - part->begin) / 2);
		cursor->range_size = room < SERVICE_READ_SIZE_MAX ? (uint32_t)room + 1 : SERVICE_READ_SIZE_MAX;
		rc = service_cursor_peek(cursor, reads ? UINT64_MAX : 0);
		if (rc == SERVICE_PENDING)
			return false;
		fetch->short_of_memory = fetch->short_of_memory || rc == SERVICE_CURSOR_NO_ROOM;
		if (rc == SERVICE_DONE)
			rc = batch_pack(packer, &cursor->record, cursor->data,
			                packer->size == 0 ? SIZE_MAX
			                : first           ? fetch->size_max
			                                  : size_max);
		cursor->offset += rc == 0;
	}
	/* An error after some records meets the client at its own place, in the next request. */
	if (rc < 0 && rc != -ENOBUFS && packer->count == 0)
		part->answer->error = codes_of(rc);
	else if (rc != 0 && packer->count == 0 && !fetch->starved) {
		fetch->starved = true;
		part->request->connection->fetch_turn = (uint32_t)(part - fetch->parts);
	}
	fetch->urgent = fetch->urgent || rc != 0;
	service_cursor_drop(cursor);
	batch_close(packer);
	part->answer->batch.size = (uint32_t)(packer->size - part->begin);
	return true;
}

static void gather(void *arg)
{
	struct request *request = arg;
	struct fetch *fetch = request->state;
	for (; fetch->done < fetch->count; fetch->done++) {
		struct part *part = &fetch->parts[(fetch->turn + fetch->done) % fetch->count];
		if (part->answer->error != KAFKA_OK || part->asked->offset == part->answer->high_watermark)
			continue;
		if (!fetch->begun) {
			part->begin = fetch->packer.size;
			fetch->cursor = (struct service_cursor){request->kafka->service,
			                                        part->log,
			                                        .offset = (uint64_t)part->asked->offset,
			                                        .cb = gather,
			                                        .arg = request,
			                                        .share = &request->connection->answers};
		}
		fetch->begun = !gather_part(fetch, part);
		fetch->paused = fetch->paused || fetch->begun;
		if (fetch->begun) {
			request->connection->gathered_size = fetch->packer.capacity;
			conn_count(request->connection);
			return;
		}
	}
	finish_or_wait(request);
}

/* ---- Looking at the logs ---- */

/* Sets a part's ends, or its error. False if that error would make a consumer give up or reset its offset, and this member
 * may just be behind. */
static bool look_at(struct request *request, struct part *part, int16_t error)
{
	struct service_log log;
	struct partition *answer = part->answer;
	*answer = (struct partition){part->asked->index, error, -1, -1, -1};
	if (error != KAFKA_OK)
		return true;
	const bool found = topic_find(request->kafka, part->topic->name, answer->index, &log) == 0;
	if (!found || part->asked->offset > (int64_t)log.next_offset) {
		answer->error = found ? KAFKA_OFFSET_OUT_OF_RANGE : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
		if (!request->confirmed)
			answer->error = KAFKA_NOT_LEADER_OR_FOLLOWER;
		return false;
	}
	if (part->asked->offset < (int64_t)log.first_offset) {
		answer->error = KAFKA_OFFSET_OUT_OF_RANGE;
		return true;
	}
	part->log = log.id;
	part->volume = volume_of(&log);
	answer->high_watermark = answer->last_stable = (int64_t)log.next_offset;
	answer->first_offset = (int64_t)log.first_offset;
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
	fetch->urgent = fetch->starved = fetch->short_of_memory = fetch->paused = false;
	request->connection->awaits_turn = false;
	for (struct part *part = fetch->parts; part < fetch->parts + fetch->count; part++) {
		if (part == fetch->parts || part[-1].topic != part->topic)
			error = topic_check(request, AUTH_CONSUME, part->topic->name);
		if (error == KAFKA_OK && !current)
			error = KAFKA_NOT_LEADER_OR_FOLLOWER;
		sure = look_at(request, part, error) && sure;
		fetch->urgent = fetch->urgent || part->answer->error != KAFKA_OK;
	}
	if (!sure && !fetch->confirmed) {
		request_confirm(request, on_confirmed);
		return;
	}
	fetch->size_max = asked->size_max < 0 ? 0 : MIN((size_t)asked->size_max, KAFKA_FETCH_SIZE_MAX);
	fetch->turn = request->connection->fetch_turn;
	fetch->done = 0;
	gather(request);
}

static void start(struct request *request)
{
	const struct asked *asked = request->asked;
	struct answer *answer = request->answer;
	struct fetch *fetch = request->state;
	size_t count = 0;
	if (asked->session_epoch > 0) {
		answer->error = KAFKA_FETCH_SESSION_ID_NOT_FOUND;
		request_reply(request);
		return;
	}
	const uint32_t wait_ms = asked->wait_ms < 0 ? 0 : (uint32_t)asked->wait_ms;
	fetch->deadline_ms = listener_now(request->kafka) +
	                     (wait_ms < KAFKA_FETCH_WAIT_MAX_MS ? wait_ms : KAFKA_FETCH_WAIT_MAX_MS);
	for (uint32_t i = 0; i < asked->topics.count; i++)
		count += asked->topics.items[i].partitions.count;
	fetch->parts = request_allocate(request, count * sizeof *fetch->parts);
	bool room = fetch->parts != NULL && REQUEST_ARRAY(request, answer->topics, asked->topics.count);
	for (uint32_t i = 0; room && i < asked->topics.count; i++) {
		const struct asked_topic *from = &asked->topics.items[i];
		struct topic *topic = &answer->topics.items[i];
		topic->name = from->name;
		room = REQUEST_ARRAY(request, topic->partitions, from->partitions.count);
		for (uint32_t k = 0; room && k < from->partitions.count; k++)
			fetch->parts[fetch->count++] = (struct part){request, topic, &from->partitions.items[k],
			                                             &topic->partitions.items[k]};
	}
	if (room)
		look(request);
	else
		request_reply(request);
}

const struct api fetch_api = {"Fetch", 1, 4, 10, &asked_schema, &answer_schema, sizeof(struct fetch), start};
