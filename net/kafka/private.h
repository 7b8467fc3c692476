/* The inside of the Kafka listener.
 *
 *   listener.c       its life, and its timer
 *   conn.c           a connection: its bytes, cut into requests, and its limits
 *   request.c        a request from decoding to answering, and what it may wait for
 *   apis.c           the table of requests, and ApiVersions        lacking.c   refuses those that clog lacks
 *   schema.c         messages as tables        codes.c   error codes
 *   topic.c          topics and partitions as logs
 *   metadata.c       Metadata and DescribeCluster                  advertise.c the address that clients are sent to
 *   login.c          SASL
 *   records/         producing and fetching (records.h)
 *   groups/          consumer groups (coordinator.h)
 *   admin/           creating, changing and deleting topics (admin.h)
 *
 * A connection works on one request at a time, as a Kafka broker does. Only Produce requests overlap, and they are
 * answered in order. A request always runs to its answer, even if its client has gone: so its connection outlives
 * it. */
#ifndef CLOG_NET_KAFKA_PRIVATE_H
#define CLOG_NET_KAFKA_PRIVATE_H

#include "base/channel/channel.h"
#include "base/observe/limit.h"
#include "base/observe/observe.h"
#include "net/kafka/codes.h"
#include "net/kafka/kafka.h"
#include "net/kafka/records/batch.h"
#include "net/kafka/records/rewind.h"
#include "net/kafka/schema.h"
#include "service/gate/gate.h"

#include <uv.h>

#define KAFKA_CONNECTIONS_MAX 4096u        /* past it new ones are closed at once */
#define KAFKA_STRANGERS_MAX 256u           /* that have not logged in; past it the oldest is closed */
#define KAFKA_LOGIN_MS 10000u              /* for TLS and the login */
#define KAFKA_IDLE_MS 600000u              /* a connection without requests for that long is closed */
#define KAFKA_SILENCE_MS 20000u            /* a client that takes no bytes for that long is gone */
#define KAFKA_ARRIVAL_MS 60000u            /* from a request's first byte to its last */
#define KAFKA_REQUEST_SIZE_MAX (16u << 20) /* bytes */
#define KAFKA_SMALL_SIZE (32u << 10) /* bytes of a request before login, and of one that may overdraw its budget */
#define KAFKA_TINY_SIZE (1u << 10)   /* bytes of a request that never waits for memory */
#define KAFKA_UNREAD_SIZE (8u << 20) /* bytes of all connections' `unread`; past it they read ahead no more */
#define KAFKA_PIPELINE_COUNT 1024u         /* requests of a connection under way; past it, it is not read */
#define KAFKA_PIPELINE_SIZE (8u << 20)     /* and their bytes */
#define KAFKA_FETCH_SIZE_MAX (2u << 20)    /* bytes of records in an answer */
#define KAFKA_FETCH_WAIT_MAX_MS 300000u    /* that a Fetch waits for records */
#define KAFKA_FETCH_ROOM_MS 10000u         /* that it waits for memory before it is answered without records */
#define KAFKA_DECOMPRESS_TICK_SIZE                                                                                     \
	(16u << 20)            /* bytes; further batches wait for the next tick, so that Raft keeps its turns */
#define KAFKA_MEMORY_SIZE_MAX (64u << 20) /* bytes that a request takes, decoded and with its answer */
#define KAFKA_START_MS 5000u   /* after a start, requests wait so long for the member to know its leader */
#define KAFKA_TURN_NS 5000000u /* of work on one request; then others have their turn */
#define KAFKA_TICK_MS 25u      /* how often times are looked at */

struct request;

struct kafka {
	uv_loop_t *loop;
	struct service *service;
	struct kafka_options options; /* its texts are not kept */
	struct acceptor acceptor;
	uv_timer_t timer;
	struct connection *connections; /* newest first */
	size_t unread_size; /* bytes of memory */
	struct observe_limit broker_limit; /* of the event kafka_broker_unusable */
	uint64_t starting_ms;            /* until then requests wait for a leader; 0: one was known */
	uint64_t advertised_ms;          /* when advertise_check last ran */
	bool uncertified;                /* it found that the certificate lacks the advertised host */
	uint64_t confirmed_term;         /* fetch.c: in which this leader's ends of the logs were confirmed */
	struct coordinator *coordinator; /* NULL before the first request about groups */
	struct topic_hiding *hidden;
	/* produce.c */
	struct batch_unpacker unpacker;
	struct service_patience patience;        /* of idempotent producers' appends */
	struct request *stalled, **stalled_last; /* wait for room in the service's queue, or for the next tick */
	bool awaits_room;
	struct rewind_table rewinds;
	/* Set by kafka_stop. */
	void (*done)(void *arg);
	void *done_arg;
};

/* coordinator_rejoin.c: a member has got its assignment again on this connection. */
struct connection_rejoin {
	uint64_t until_ms;                /* for so long it counts */
	uint64_t since_ns, span_ns; /* how far back "latest" lies at most: in time, and before a log's last record */
	char name[SERVICE_LOG_NAME_SIZE]; /* of its group's readers */
};

enum connection_state {
	CONNECTION_OPEN,
	CONNECTION_DISCONNECTED, /* the channel is gone, but requests that have arrived in full still start */
	CONNECTION_CLOSED,       /* the channel is gone, and the remaining input is discarded */
};

/* conn.c asserts the invariants at each change of state, and at each tick. */
struct connection {
	struct acceptor_client client; /* first; a stranger until it has logged in */
	struct kafka *kafka;
	struct connection *next, **place;
	enum connection_state state;
	struct channel *channel;                 /* NULL unless the connection is open */
	struct gate_caller caller;               /* AUTH_NOBODY until it has logged in */
	const struct login_mechanism *mechanism; /* login.c: of the token that is expected; NULL: none is */
	bool bare_token;                         /* it comes without a request's header */
	uint64_t used_ms;
	/* Input: the size of the next request, that request, and bytes that have to wait. */
	unsigned char prefix[4];
	uint32_t received; /* bytes of the prefix, then of the request */
	struct request *incoming;
	struct buffer unread; /* grows by exactly what arrives, because its capacity is counted */
	bool paused;
	struct request *first, *last; /* under way */
	size_t request_count, request_size;
	struct service_share requests, answers; /* of those budgets */
	uint64_t arrived_size;                  /* bytes in all */
	size_t gathered_size;                   /* gather.c: bytes of an answer that waits for the disk */
	struct ahead *ahead;                    /* gather.c: its next answer, or NULL */
	size_t ahead_size;                      /* and the bytes of that */
	bool awaits_turn;                       /* fetch.c: its last request does, for its answer */
	bool evicted;
	uint32_t fetch_turn;   /* gather.c: which partition comes first */
	int16_t produce_error; /* produce.c: the last one that makes a client send a batch again, and when */
	uint64_t produce_error_ms;
	struct connection_rejoin rejoin;
};

/* A kind of request. */
struct api {
	const char *name;
	int16_t key, oldest, newest;             /* the versions that are understood */
	int16_t flexible;                        /* the first version that is, or SCHEMA_NEVER */
	const struct schema *request, *response; /* request NULL: its body is not read */
	size_t state_size;
	/* Begins the work, which ends with request_reply: now or later. */
	void (*start)(struct request *request);
	bool open;        /* it may come before the login */
	int16_t unlisted; /* so many of the newest versions are not advertised */
};

typedef void (*request_cb)(struct request *request);

/* request.c makes all moves between stages, and asserts the invariants at each. */
enum request_stage {
	REQUEST_ARRIVING,   /* it is the connection's `incoming`, and has not started */
	REQUEST_RUNNING,    /* its handler runs, or waits for a callback of its own */
	REQUEST_WAITING,    /* after request_wait */
	REQUEST_COMMANDING, /* request_command is pending */
	REQUEST_CONFIRMING, /* request_confirm is pending */
	REQUEST_ANSWERED,   /* the answer is ready, and is sent after those of all earlier requests */
};

struct request {
	struct kafka *kafka;
	struct connection *connection;
	const struct api *api;
	int16_t version;
	const char *client_id;           /* NULL: none */
	void *asked;                     /* decoded by api->request */
	void *answer;                    /* zeroed, for api->response */
	void *state;                     /* api->state_size zeroed bytes, the handler's own */
	struct service_command command;  /* for request_command */
	bool confirmed;                  /* set by request_confirm */
	bool silent;                     /* the handler sets it: the client expects no answer */
	void *owned;                     /* the handler may set it: freed with the request */
	struct topic_creation *creation; /* topic.c */
	/* Private to request.c and conn.c. */
	struct request *next;
	struct schema_memory memory;
	size_t counted; /* bytes */
	int32_t correlation;
	enum request_stage stage;
	bool proceeded; /* set by request_proceed */
	bool failed;    /* an allocation failed, so request_reply closes the connection */
	bool denied;    /* the gate refused `command` */
	request_cb then;
	uint64_t deadline_ms;
	struct service_refresh refresh;
	uint32_t size;
	unsigned char bytes[];
};

/* ---- listener.c ---- */

uint64_t listener_now(const struct kafka *kafka);
bool listener_stopping(const struct kafka *kafka);
/* Makes the timer of a struct kafka tick at its full rate. */
void listener_wake(void *arg);
bool listener_leads(const struct kafka *kafka);
/* Whether this member has no leader, and cannot reach a majority that would elect one. */
bool listener_is_cut_off(const struct kafka *kafka);
/* Whether it has just started, and does not know the leader yet that the others may have. */
bool listener_is_starting(struct kafka *kafka);

/* ---- conn.c ---- */

extern const struct acceptor_protocol conn_protocol;
/* Has it take further input, and resume a request that is due, before the loop waits. */
void conn_soon(struct connection *connection);
/* Tells the budget what waits for its client. */
void conn_count(struct connection *connection);
/* Emits kafka_refused, unless there are too many of them. topic may be NULL. */
void conn_tell(struct connection *connection, const char *topic, const char *reason);
/* Closes it after what was answered so far, and drops its further input. Requests under way run on. With a reason it
 * also emits an event and counts the refusal. */
void conn_close(struct connection *connection, enum observe_refusal refusal, const char *reason);
void conn_tick_all(struct kafka *kafka);

/* ---- request.c: for conn.c ---- */

/* Allocates one of that many bytes; NULL without memory. */
struct request *request_create(struct connection *connection, uint32_t size);
void request_destroy(struct request *request);
/* Whether the one whose bytes are complete may start now. */
bool request_may_start(const struct request *request);
/* Decodes and starts it; or destroys it and closes the connection. */
void request_start(struct request *request);
/* Resumes the connection's waiting request, if that is due. */
void request_resume(struct connection *connection);

/* ---- request.c: for handlers ---- */

/* Zeroed memory that lives as long as the request. After NULL the handler just calls request_reply, which then closes
 * the connection. */
void *request_allocate(struct request *request, size_t size);
/* Gives an array of a message n zeroed items. False as above. */
#define REQUEST_ARRAY(request, array, n)                                                                               \
	((array).count = (uint32_t)(n),                                                                                \
	 ((array).items = request_allocate(request, (array).count * sizeof *(array).items)) != NULL)
/* A copy of a string in such memory; NULL for NULL, and as above. */
const char *request_copy(struct request *request, const char *string);
/* Sends request->answer, and frees the request. The answer may borrow from anything, unless request_proceed was called.
 * It never starts or resumes another request from within. */
void request_reply(struct request *request);
/* Lets the next request start meanwhile, if it is of the same kind. */
void request_proceed(struct request *request);

/* Calls then(request) later from the loop: at most KAFKA_TICK_MS before the deadline, soon after request_wake, or once
 * the request is cut short. */
void request_wait(struct request *request, uint64_t deadline_ms, request_cb then);
void request_wake(struct request *request);
/* Whether its client has gone or the listener is stopping: it must not wait any more. */
bool request_is_cut_short(const struct request *request);
/* Gives request->command to the gate and the service, and records it. SERVICE_PENDING: then(request) is called later,
 * with the outcome in the command. Otherwise an error, which is also the command's status. */
int request_command(struct request *request, request_cb then);
/* Why that command failed, for the client to show; it lives as long as the request. NULL if it has not. */
const char *request_reason(struct request *request);
/* Brings the logs up to date (service/refresh.h), and calls then(request), now or later. request->confirmed says
 * whether a leader has vouched for them. */
void request_confirm(struct request *request, request_cb then);

/* ---- apis.c ---- */

/* NULL-terminated. */
extern const struct api *const apis[];
/* Also finds those of lacking.c. NULL if there is none. */
const struct api *apis_find(int16_t key);
extern const struct api apis_versions, metadata_api, metadata_cluster_api, log_dirs_api;

/* What the caller may do, as the bits of Kafka's operations; or the value for a client that has not asked. The name is
 * a topic's, and otherwise NULL. */
enum apis_resource { APIS_TOPIC, APIS_GROUP, APIS_CLUSTER };
int32_t apis_operations(const struct request *request, bool asked, enum apis_resource resource, const char *name);

/* ---- lacking.c ---- */

/* The requests that are not advertised, and only refused. NULL behind the last. */
const struct api *lacking_at(size_t index);

/* ---- topic.c ---- */

/* Gives a partition's log, as far as this member knows. -ENOENT. */
int topic_find(const struct kafka *kafka, const char *topic, int32_t partition, struct service_log *log);
/* How many partitions it has; 0: it does not exist. */
uint32_t topic_partitions(const struct kafka *kafka, const char *topic);
/* Checks a topic's name and the caller's right on it (gate_check). Returns Kafka's code. */
int16_t topic_check(struct request *request, unsigned action, const char *topic);
/* A topic's id, also while it is hidden. None if it does not exist, or this member does not know its cluster yet. */
struct schema_uuid topic_id(const struct kafka *kafka, const char *topic);
bool topic_id_is_none(const struct schema_uuid *id);
/* The reverse. Returns Kafka's code, and sets *topic only if the caller may see it. It lives as long as the request. */
int16_t topic_find_by_id(struct request *request, const struct schema_uuid *id, const char **topic);
/* Whether the partitions from `first` up to `count` can be created now: 0, or an error as from request_command. */
int topic_may_create(struct request *request, const char *topic, uint32_t first, uint32_t count, bool compact);
/* Whether Kafka creates a topic of that name for itself. clog has none of these. */
bool topic_is_internal(const char *topic);
/* Creates a topic with the default retention, highest partition first so that all appear together. Its name is
 * borrowed meanwhile. Returns and ends as request_command does; -EEXIST only if partition 0 exists. */
int topic_create(struct request *request, const char *topic, uint32_t count, request_cb then);
/* Makes topic_find miss a topic, and its creation fail with -EAGAIN, until topic_reveal. Both arguments are
 * borrowed meanwhile. Revealing one that is all zeros does nothing. */
struct topic_hiding {
	const char *topic;
	struct topic_hiding *next, **place;
};
void topic_hide(struct kafka *kafka, struct topic_hiding *hiding, const char *topic);
void topic_reveal(struct topic_hiding *hiding);
bool topic_is_hidden(const struct kafka *kafka, const char *topic);

/* ---- login.c, admin*.c ---- */

/* Takes the token that follows version 0 of SaslHandshake, and answers it or closes the connection. */
void login_take_bare(struct connection *connection, const void *message, uint32_t size);
extern const struct api login_handshake_api, login_authenticate_api, admin_create_topics_api, admin_delete_topics_api,
	admin_create_partitions_api, admin_delete_records_api, admin_describe_configs_api, admin_alter_configs_api,
	admin_revise_configs_api, admin_reassign_api, admin_list_reassignments_api;

/* ---- metadata.c ---- */

/* A member as clients know it. */
#define METADATA_BROKER(F, A, m)                                                                                       \
	F(m, INT32, id, 0)                                                                                             \
	F(m, STRING, host, 0)                                                                                          \
	F(m, INT32, port, 0)                                                                                           \
	F(m, STRING, rack, 1, .nullable = true)
SCHEMA(broker, METADATA_BROKER);
/* Describes a member; its host lives as long as the request. False if its address is not known, also for member 0. */
bool metadata_broker(struct request *request, uint64_t member, struct broker *broker);

/* ---- advertise.c ---- */

/* Once the acceptor listens: advertises its name in place of an address that the certificate lacks. */
void advertise_start(struct kafka *kafka);
/* Tells the service the address, and what is wrong with it. */
void advertise_check(struct kafka *kafka);

#endif
