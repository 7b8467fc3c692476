/* ListOffsets: a partition's first offset, its end, or the first record whose time is at or after a given one.
 *
 * A record's time is the one that consumers see. Append times never decrease, so a *seek* finds them by bisection.
 * Producers' times are in no order: a *scan* reads the records that the index (service/times.h) does not rule out. */
#include "net/kafka/groups/coordinator.h"

#include "net/kafka/records/records.h"
#include "service/cursor.h"

#include <errno.h>
#include <stdckdint.h>

#define MS_NS 1000000
#define SCAN_RANGE_SIZE (256u << 10) /* bytes of one read */
#define SCAN_CLOCK_COUNT 256u        /* records between two readings of the clock */
enum { LATEST = -1, EARLIEST = -2, HIGHEST = -3 /* timestamp; since version 7 */ };

#define ASKED_PARTITION(F, A, m)                                                                                       \
	F(m, INT32, index, 0)                                                                                          \
	F(m, INT32, leader_epoch, 4)                                                                                   \
	F(m, INT64, time_ms, 0)                                                                                        \
	F(m, INT32, count_max, 0, .before = 1)
SCHEMA(asked_partition, ASKED_PARTITION);

#define ASKED_TOPIC(F, A, m)                                                                                           \
	F(m, STRING, name, 0)                                                                                          \
	A(m, asked_partition, partitions, 0)
SCHEMA(asked_topic, ASKED_TOPIC);

#define ASKED(F, A, m)                                                                                                 \
	F(m, INT32, replica, 0)                                                                                        \
	F(m, INT8, isolation, 2)                                                                                       \
	A(m, asked_topic, topics, 0)
SCHEMA(asked, ASKED);

#define PARTITION(F, A, m)                                                                                             \
	F(m, INT32, index, 0)                                                                                          \
	F(m, INT16, error, 0)                                                                                          \
	A(m, one_int64, offsets, 0, .before = 1)                                                                       \
	F(m, INT64, time_ms, 1)                                                                                        \
	F(m, INT64, offset, 1)                                                                                         \
	F(m, INT32, leader_epoch, 4)
SCHEMA(partition, PARTITION);

#define TOPIC(F, A, m)                                                                                                 \
	F(m, STRING, name, 0)                                                                                          \
	A(m, partition, partitions, 0)
SCHEMA(topic, TOPIC);

#define ANSWER(F, A, m)                                                                                                \
	F(m, INT32, throttle_ms, 2)                                                                                    \
	A(m, topic, topics, 0)
SCHEMA(answer, ANSWER);

struct listing {
	uint32_t topic, partition; /* the indexes of the current topic and partition */
	int16_t error;             /* the current topic's error */
	struct partition *answer;  /* the answer that the search will fill; NULL if there is no search */
	struct service_read read;  /* the seek; a scan uses only its time_ns */
	/* The state of a scan. cursor.service is NULL unless a scan is in progress. */
	struct service_cursor cursor;
	uint64_t end;     /* the log's end when the scan began */
	uint64_t turn_ns; /* when the scan must yield to other work */
	uint32_t scanned; /* records scanned so far */
};

static void resume(void *arg);

/* Answers a partition, or prepares the search for its time. */
static void look_at(struct request *request, const char *topic, const struct asked_partition *asked,
                    struct partition *answer)
{
	struct listing *listing = request->state;
	struct service_log log;
	uint64_t since_ns;
	*answer = (struct partition){
		asked->index, listing->error, {(struct one_int64 *)&answer->offset, 1}, -1, -1, -1};
	if (answer->error != KAFKA_OK)
		return;
	if (topic_find(request->kafka, topic, asked->index, &log) != 0) {
		answer->error = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
	} else if (asked->time_ms == LATEST && coordinator_latest_since(request, &log, &since_ns)) {
		answer->offset = (int64_t)log.next_offset;
		listing->answer = answer;
		listing->read = (struct service_read){
			.kind = SERVICE_SEEK, .log = log.id, .time_ns = since_ns, .kept = true};
	} else if (asked->time_ms == LATEST || asked->time_ms == EARLIEST) {
		answer->offset = (int64_t)(asked->time_ms == LATEST ? log.next_offset : service_log_start(&log));
	} else if (asked->time_ms < 0) {
		conn_tell(request->connection, topic,
		          "unsupported ListOffsets query: only earliest, latest and a timestamp are supported");
		answer->error = asked->time_ms == HIGHEST ? KAFKA_UNSUPPORTED_VERSION : KAFKA_INVALID_REQUEST;
	} else {
		if (ckd_mul(&since_ns, asked->time_ms, MS_NS))
			since_ns = UINT64_MAX;
		listing->answer = answer;
		listing->read = (struct service_read){
			.kind = SERVICE_SEEK, .log = log.id, .time_ns = since_ns, .kept = true};
		listing->end = log.next_offset;
		if (!log.append_time)
			listing->cursor = (struct service_cursor){request->kafka->service, log.id, SCAN_RANGE_SIZE,
			                                          service_log_start(&log), .kept = true, .cb = resume,
			                                          .arg = request};
	}
}

/* ---- Scans ---- */

/* Checks one record's time and adds it to the index. Returns as service_cursor_peek does. If the record matches, this
 * sets the answer's offset. */
static int scan_one(struct listing *listing)
{
	struct service_cursor *cursor = &listing->cursor;
	const uint64_t offset = cursor->offset;
	const int rc = service_cursor_peek(cursor, UINT64_MAX);
	if (rc != SERVICE_DONE)
		return rc;
	const uint64_t time_ns = service_attributes_time(cursor->record.attributes, cursor->record.time_ns);
	service_times_add(&cursor->service->times,
	                  (struct service_span){offset, cursor->offset + 1, time_ns, cursor->log,
	                                        cursor->record.size + SERVICE_SPAN_RECORD_SIZE});
	if (time_ns >= listing->read.time_ns) {
		listing->answer->offset = (int64_t)cursor->offset;
		listing->answer->time_ms = (int64_t)(time_ns / MS_NS);
	}
	cursor->offset++;
	return rc;
}

static void resume_later(struct request *request)
{
	resume(request);
}

/* Continues the scan. False if it must wait for a read, or has yielded to other work. */
static bool scan(struct request *request)
{
	struct listing *listing = request->state;
	struct service_cursor *cursor = &listing->cursor;
	int rc = request_is_cut_short(request) ? -ESHUTDOWN : SERVICE_DONE;
	while (rc == SERVICE_DONE && listing->answer->offset < 0) {
		cursor->offset = service_times_skip(&cursor->service->times, cursor->log, cursor->offset,
		                                    listing->read.time_ns);
		if (++listing->scanned % SCAN_CLOCK_COUNT == 0 && uv_hrtime() > listing->turn_ns) {
			service_cursor_drop(cursor);
			request_wait(request, 0, resume_later);
			return false;
		}
		rc = cursor->offset < listing->end ? scan_one(listing) : -ENOENT;
		if (rc == -ESTALE && service_cursor_skip(cursor) > 0)
			rc = SERVICE_DONE;
	}
	if (rc == SERVICE_PENDING)
		return false;
	/* The damaged record may be the match. A consumer that starts there skips nothing. */
	if (rc == -EIO) {
		listing->answer->offset = (int64_t)cursor->offset;
		listing->answer->time_ms = (int64_t)(listing->read.time_ns / MS_NS);
	} else if (rc < 0 && rc != -ENOENT) {
		listing->answer->error = codes_of(rc == -ESTALE ? -EAGAIN : rc);
	}
	service_cursor_drop(cursor);
	cursor->service = NULL;
	listing->answer = NULL;
	return true;
}

/* ---- Seeks ---- */

/* Builds the read for the time of the record that a seek found. Only a range can read a compacted record. */
static struct service_read read_after(struct service *service, const struct service_read *seek)
{
	struct service_log log;
	const bool kept = service_log(service, seek->log, &log) == 0 && seek->record.offset < log.first_offset;
	return (struct service_read){.kind = kept ? SERVICE_RANGE : SERVICE_STAT,
	                             .log = seek->log,
	                             .offset = seek->record.offset,
	                             .size = kept,
	                             .kept = kept};
}

/* Handles a finished read. The seek finds an offset, and a second read gets that record's time. The seek finds nothing
 * if all records are older. */
static void take_read(struct request *request, int status, bool borrowed)
{
	struct listing *listing = request->state;
	struct service_read *read = &listing->read;
	struct service_record record = {.offset = read->offset, .time_ns = read->record.time_ns};
	uint32_t position = 0;
	const void *data;
	if (status == 0 && read->kind == SERVICE_RANGE && !service_read_next(read, &position, &record, &data))
		status = -ESTALE;
	if (borrowed)
		service_read_end(request->kafka->service, read);
	if (status == 0 && read->kind == SERVICE_SEEK) {
		*read = read_after(request->kafka->service, read);
		return;
	}
	if (status == 0) {
		listing->answer->offset = (int64_t)record.offset;
		listing->answer->time_ms = (int64_t)(record.time_ns / MS_NS);
	} else if (status != -ENOENT) {
		/* After a trim the client asks again. */
		listing->answer->error = codes_of(status == -ESTALE ? -EAGAIN : status);
	}
	listing->answer = NULL;
}

static void on_read(struct service_read *read, void *arg);

/* ---- The request ---- */

/* Continues the current partition's search, if it has one. False if the search must wait. */
static bool search(struct request *request)
{
	struct listing *listing = request->state;
	if (listing->cursor.service != NULL)
		return scan(request);
	while (listing->answer != NULL) {
		const int rc = service_read(request->kafka->service, &listing->read, on_read, request);
		if (rc == SERVICE_PENDING)
			return false;
		take_read(request, rc < 0 ? rc : listing->read.status, rc == SERVICE_DONE);
	}
	return true;
}

static void go_on(struct request *request)
{
	const struct asked *asked = request->asked;
	const struct answer *answer = request->answer;
	struct listing *listing = request->state;
	for (; listing->topic < asked->topics.count; listing->topic++, listing->partition = 0) {
		const struct asked_topic *from = &asked->topics.items[listing->topic];
		struct topic *topic = &answer->topics.items[listing->topic];
		if (listing->partition == 0) {
			topic->name = from->name;
			listing->error = topic_check(request, AUTH_READ, from->name);
			if (listing->error == KAFKA_OK && !(request->confirmed && listener_leads(request->kafka)))
				listing->error = KAFKA_NOT_LEADER_OR_FOLLOWER;
			if (!REQUEST_ARRAY(request, topic->partitions, from->partitions.count))
				break;
		}
		while (listing->partition < from->partitions.count) {
			const uint32_t i = listing->partition++;
			look_at(request, from->name, &from->partitions.items[i], &topic->partitions.items[i]);
			if (!search(request))
				return;
		}
	}
	request_respond(request);
}

static void resume(void *arg)
{
	struct request *request = arg;
	((struct listing *)request->state)->turn_ns = uv_hrtime() + KAFKA_TURN_NS;
	if (search(request))
		go_on(request);
}

static void on_read(struct service_read *read, void *arg)
{
	take_read(arg, read->status, true);
	resume(arg);
}

/* A stale end would make a new consumer skip or repeat records, so the leader first confirms that it still leads. */
static void start(struct request *request)
{
	struct answer *answer = request->answer;
	if (REQUEST_ARRAY(request, answer->topics, ((const struct asked *)request->asked)->topics.count))
		request_confirm(request, resume_later);
	else
		request_respond(request);
}

const struct api list_offsets_api = {
	"ListOffsets", 2, 0, 6, 6, &asked_schema, &answer_schema, sizeof(struct listing), start};
