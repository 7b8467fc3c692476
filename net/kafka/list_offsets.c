/* ListOffsets: a partition's first offset, its end, or the first record that was appended at or after a time. */
#include "net/kafka/coordinator.h"

#define MS_NS 1000000
enum { LATEST = -1, EARLIEST = -2 };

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
	F(m, INT32, count, 0, .before = 1) /* version 0 has an array of offsets: here always one */                    \
	F(m, INT64, time_ms, 1)                                                                                        \
	F(m, INT64, offset, 0)                                                                                         \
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
	uint32_t topic, partition; /* the current one */
	int16_t error;             /* of that topic */
	struct partition *answer;  /* that the read is for; NULL: there is none */
	struct service_read read;
};

/* Answers a partition, or prepares the search for its time. */
static void look_at(struct request *request, const char *topic, const struct asked_partition *asked,
                    struct partition *answer)
{
	struct listing *listing = request->state;
	struct service_log log;
	uint64_t since_ns;
	*answer = (struct partition){asked->index, listing->error, 1, -1, -1, -1};
	if (answer->error != KAFKA_OK)
		return;
	if (topic_find(request->kafka, topic, asked->index, &log) != 0) {
		answer->error = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
	} else if (asked->time_ms == LATEST && coordinator_latest_since(request, &log, &since_ns)) {
		answer->offset = (int64_t)log.next_offset;
		listing->answer = answer;
		listing->read = (struct service_read){.kind = SERVICE_SEEK, .log = log.id, .time_ns = since_ns};
	} else if (asked->time_ms == LATEST || asked->time_ms == EARLIEST) {
		answer->offset = (int64_t)(asked->time_ms == LATEST ? log.next_offset : log.first_offset);
	} else if (asked->time_ms < 0) {
		answer->error = KAFKA_INVALID_REQUEST;
	} else {
		listing->answer = answer;
		listing->read = (struct service_read){.kind = SERVICE_SEEK, .log = log.id};
		if (__builtin_mul_overflow(asked->time_ms, MS_NS, &listing->read.time_ns))
			listing->read.time_ns = UINT64_MAX;
	}
}

/* A search finds an offset, and a second read that record's time. There is no record if all are older. */
static void take_read(struct request *request, int status)
{
	struct listing *listing = request->state;
	struct service_read *read = &listing->read;
	if (status == 0 && read->kind == SERVICE_SEEK) {
		*read = (struct service_read){.kind = SERVICE_STAT, .log = read->log, .offset = read->record.offset};
		return;
	}
	if (status == 0) {
		listing->answer->offset = (int64_t)read->offset;
		listing->answer->time_ms = (int64_t)(read->record.time_ns / MS_NS);
	} else if (status != -ENOENT) {
		/* After a trim the client asks again. */
		listing->answer->error = codes_of(status == -ESTALE ? -EAGAIN : status);
	}
	listing->answer = NULL;
}

static void on_read(struct service_read *read, void *arg);

/* False while a read is pending. */
static bool search(struct request *request)
{
	struct listing *listing = request->state;
	while (listing->answer != NULL) {
		const int rc = service_read(request->kafka->service, &listing->read, on_read, request);
		if (rc == SERVICE_PENDING)
			return false;
		if (rc == SERVICE_DONE)
			service_read_end(request->kafka->service, &listing->read);
		take_read(request, rc < 0 ? rc : listing->read.status);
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
			listing->error = topic_check(request, AUTH_CONSUME, from->name);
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
	request_reply(request);
}

static void on_read(struct service_read *read, void *arg)
{
	struct request *request = arg;
	service_read_end(request->kafka->service, read);
	take_read(request, read->status);
	if (search(request))
		go_on(request);
}

/* A stale end would make a new consumer skip or repeat records, so the leader first confirms that it still leads. */
static void start(struct request *request)
{
	struct answer *answer = request->answer;
	if (REQUEST_ARRAY(request, answer->topics, ((const struct asked *)request->asked)->topics.count))
		request_confirm(request, go_on);
	else
		request_reply(request);
}

const struct api list_offsets_api = {"ListOffsets",          2,    0, 4, &asked_schema, &answer_schema,
                                     sizeof(struct listing), start};
