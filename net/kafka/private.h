/* The inside of the Kafka listener.
 *
 *   listener.c       starting, stopping, and the timer
 *   conn.c           splits a connection's input into requests, and enforces its limits
 *   request.c        a request from decoding to answering, and its ways to wait
 *   apis.c           the table of requests, and ApiVersions        lacking.c   refuses unsupported requests
 *   schema.c         messages as tables        codes.c   error codes
 *   topic.c          topics and partitions as logs
 *   metadata.c       Metadata and DescribeCluster                  advertise.c the advertised address
 *   login.c          SASL
 *   records/         producing and fetching (records.h)
 *   groups/          consumer groups (coordinator.h)
 *   admin/           creating, changing and deleting topics (admin.h)
 *
 * A connection works on one request at a time, as a Kafka broker does. Only Produce requests overlap, and they are
 * answered in order. A request always runs to its answer, even if its client has disconnected, so a connection is freed
 * only after its last request. */
#ifndef CLOG_NET_KAFKA_PRIVATE_H
#define CLOG_NET_KAFKA_PRIVATE_H

#include "base/channel/channel.h"
#include "base/observe/limit.h"
#include "base/observe/observe.h"
#include "net/kafka/codes.h"
#include "net/kafka/kafka.h"
#include "net/kafka/records/batch.h"
#include "net/kafka/records/large.h"
#include "net/kafka/records/rewind.h"
#include "net/kafka/schema.h"
#include "service/gate/gate.h"

#include <sys/queue.h>
#include <uv.h>

#define KAFKA_CONNECTIONS_MAX 4096u        /* further connections are closed, except for the pool's reserve */
#define KAFKA_OVERFLOW_MAX 256u            /* of those, so many are accepted to learn their principal */
#define KAFKA_IDLE_MS 600000u              /* a connection without requests for that long is closed */
#define KAFKA_SILENCE_MS 20000u            /* a client that reads nothing for this long is disconnected */
#define KAFKA_ARRIVAL_MS 60000u            /* time allowed from a request's first byte to its last */
#define KAFKA_REQUEST_SIZE_MAX (16u << 20) /* bytes */
#define KAFKA_SMALL_SIZE (32u << 10)       /* the largest request before login, or that may overdraw the budget */
#define KAFKA_TINY_SIZE (1u << 10)         /* a request of up to this size never waits for memory */
#define KAFKA_UNREAD_SIZE (8u << 20)       /* above this total of `unread` buffers, connections stop reading ahead */
#define KAFKA_PIPELINE_COUNT 1024u         /* the most requests in progress on one connection */
#define KAFKA_PIPELINE_SIZE (8u << 20)     /* a connection accepts no request while its others take this much */
#define KAFKA_FETCH_SIZE_MAX (2u << 20)    /* the most bytes of records in a Fetch answer */
#define KAFKA_FETCH_WAIT_MAX_MS 300000u    /* the longest that a Fetch waits for records */
#define KAFKA_FETCH_ROOM_MS 10000u         /* a Fetch waits this long for memory, then returns no records */
#define KAFKA_MEMORY_SIZE_MAX (64u << 20) /* the most memory for one decoded request and its answer */
#define KAFKA_START_MS 5000u              /* after a start, requests wait up to this long for a known leader */
#define KAFKA_TURN_NS 5000000u            /* a request yields to others after this much work */
#define KAFKA_TICK_MS 25u                 /* the interval between checks of timeouts */

struct request;

struct kafka {
	uv_loop_t *loop;
	struct service *service;
	struct kafka_options options; /* its strings are valid only during kafka_start */
	struct acceptor acceptor;
	uv_timer_t timer;
	struct connection *connections; /* newest first */
	size_t unread_size;             /* the total capacity of the connections' `unread` buffers */
	struct observe_limit broker_limit; /* limits the rate of the event kafka_broker_unusable */
	uint64_t starting_ms;              /* requests wait for a leader until then; 0 once one is known */
	uint64_t advertised_ms;          /* when advertise_check last ran */
	bool uncertified;                /* the certificate lacked the advertised host at that check */
	uint64_t confirmed_term;         /* fetch.c: the term in which the logs' ends were confirmed */
	struct coordinator *coordinator; /* NULL until a request about groups or a stored roster needs it */
	struct topic_hiding *hidden;     /* the topics that topic_hide has hidden */
	/* produce.c */
	struct batch_unpacker unpacker;
	struct large large;
	struct turn_task resuming;        /* goes on with the stalled requests */
	struct service_patience patience; /* the timeout for idempotent producers' appends */
	STAILQ_HEAD(, request) stalled;   /* Produce requests waiting for queue space or the loop's time */
	bool is_full;                     /* the service's queue has refused the last append */
	bool awaits_room;                 /* a callback of service_ready is pending */
	struct rewind_table rewinds;
	/* producer.c */
	struct kafka_lead {
		uint64_t term;
		uint64_t first_producer; /* the first id that was issued here in that term, or UINT64_MAX */
		uint64_t gaps_end_ms;    /* older producers' gaps are expected until then; 0 before the first */
	} lead;
	/* Set by kafka_stop. */
	void (*done)(void *arg);
	void *done_arg;
};

/* Records that a group member received its assignment again on this connection (coordinator_rejoin.c). */
struct connection_rejoin {
	uint64_t until_ms;                /* when this record expires */
	uint64_t since_ns, span_ns;       /* "latest" is at most this old, and this far before the last record */
	char name[SERVICE_LOG_NAME_SIZE]; /* the name of the group's readers */
};

/* The group member that last spoke on this connection (coordinator_note_claim). */
struct connection_member {
	char name[SERVICE_LOG_NAME_SIZE]; /* the name of the group's readers */
	char id[128];
	int32_t generation;
};

enum connection_state {
	CONNECTION_OPEN,
	CONNECTION_DISCONNECTED, /* the channel is gone, but requests that have arrived in full still start */
	CONNECTION_CLOSED,       /* the channel is gone, and the remaining input is discarded */
};

/* conn.c asserts the invariants at each change of state, and at each tick. */
struct connection {
	struct acceptor_client client; /* must be first; counts as a stranger until it has logged in */
	struct kafka *kafka;
	struct connection *next, **place;
	enum connection_state state;
	struct channel *channel;                 /* NULL unless the connection is open */
	struct gate_caller caller;               /* the principal is AUTH_NOBODY until the client has logged in */
	const struct login_mechanism *mechanism; /* chosen by SaslHandshake; NULL unless a token is due */
	bool bare_token;                         /* that token comes without a request header */
	uint64_t used_ms;
	/* Input: the next request's size prefix, the request itself, and bytes that cannot be processed yet. */
	unsigned char prefix[4];
	uint32_t received; /* bytes received of the prefix, or of `incoming` once that exists */
	struct request *incoming;
	struct buffer unread; /* grows only as needed, because its capacity counts against a limit */
	bool paused;
	struct turn_task draining;    /* starts the requests that have arrived, once the client is gone */
	struct request *first, *last; /* the requests in progress, oldest first */
	size_t request_count, request_size;
	struct service_share requests, answers; /* its shares of the service's memory budgets */
	uint64_t arrived_size;                  /* total bytes received */
	size_t gathered_size;                   /* gather.c: memory of an answer that waits for the disk */
	struct ahead *ahead;                    /* gather.c: the prefetched next answer, or NULL */
	size_t ahead_size;                      /* gather.c: memory of that prefetched answer */
	bool awaits_turn;                       /* fetch.c: the last request waits for memory for its answer */
	bool evicted;                           /* a budget wants its memory back, so the next tick closes it */
	uint32_t fetch_turn;   /* gather.c: the index of the partition that the next Fetch reads first */
	int16_t produce_error; /* produce.c: the last error that makes the client resend a batch */
	uint64_t produce_error_ms;
	struct connection_rejoin rejoin;
	struct connection_member member;
};

/* A kind of request. */
struct api {
	const char *name;
	int16_t key, oldest, newest;             /* its API key, and the range of supported versions */
	int16_t flexible;                        /* the first version with the flexible encoding, or SCHEMA_NEVER */
	const struct schema *request, *response; /* if `request` is NULL, the body is ignored */
	size_t state_size;
	/* The handler. It must call request_respond, now or later. */
	void (*start)(struct request *request);
	bool open;        /* the request is allowed before login */
	int16_t unlisted; /* the number of newest versions that are not advertised */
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
	void *state;                     /* api->state_size zeroed bytes, for the handler's use */
	struct service_command command;  /* for request_command */
	bool confirmed;                  /* request_confirm found the list of logs up to date */
	bool silent;                     /* set by the handler to send no answer */
	void *owned;                     /* memory from the handler, to be freed with the request */
	struct topic_creation *creation; /* topic.c */
	STAILQ_ENTRY(request) stalled;   /* produce.c: its link in kafka->stalled */
	uint64_t round;                  /* produce.c: the key by which that list is sorted */
	/* Private to request.c and conn.c. */
	struct request *next;
	struct schema_memory memory;
	size_t counted; /* bytes included in the connection's request_size */
	int32_t correlation;
	enum request_stage stage;
	bool proceeded; /* set by request_proceed */
	bool failed;    /* an allocation failed, so request_respond closes the connection */
	bool denied;    /* the gate refused `command` */
	request_cb then;
	request_cb after_confirming;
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
/* Whether this member has no leader, and cannot reach a majority to elect one. */
bool listener_is_cut_off(const struct kafka *kafka);
/* Whether this member has just started and does not yet know the leader, or its Kafka address. False if cut off. */
bool listener_is_starting(struct kafka *kafka);

/* ---- conn.c ---- */

extern const struct acceptor_protocol conn_protocol;
/* Schedules the connection to process pending input and resume a due request before the loop sleeps. */
void conn_soon(struct connection *connection);
/* Counts the connection and its memory for the caller's principal, at a login or a request that needs one. If the pool
 * of connections refuses, closes the connection and returns false. */
bool conn_claim(struct connection *connection);
/* Reports the memory of the connection's unsent answers, and the client's progress, to the budgets. */
void conn_count(struct connection *connection);
/* Emits the event kafka_refused, subject to a rate limit. topic may be NULL. */
void conn_tell(struct connection *connection, const char *topic, const char *reason);
/* Closes the connection after the answers written so far, and discards further input. Requests in progress continue. If
 * reason is not NULL, this also emits an event and counts the refusal. */
void conn_close(struct connection *connection, enum observe_refusal refusal, const char *reason);
void conn_tick_all(struct kafka *kafka);

/* ---- request.c: for conn.c ---- */

/* Allocates a request with space for `size` bytes of input. Returns NULL if out of memory. */
struct request *request_create(struct connection *connection, uint32_t size);
void request_destroy(struct request *request);
/* Whether a request that has arrived in full may start now. */
bool request_may_start(const struct request *request);
/* Decodes the request and starts its handler. If it is refused, destroys it and closes the connection. */
void request_start(struct request *request);
/* Whether the connection has a waiting request that is due; and resumes it if so. */
bool request_is_due(const struct connection *connection);
void request_resume(struct connection *connection);

/* ---- request.c: for handlers ---- */

/* Returns zeroed memory that lives as long as the request, or NULL. After NULL the handler only needs to call
 * request_respond, which then closes the connection. */
void *request_allocate(struct request *request, size_t size);
/* Allocates n zeroed items for a message's array. False if request_allocate fails. */
#define REQUEST_ARRAY(request, array, n)                                                                               \
	((array).count = (uint32_t)(n),                                                                                \
	 ((array).items = request_allocate(request, (array).count * sizeof *(array).items)) != NULL)
/* Copies a string into the request's memory. Returns NULL if the string is NULL or request_allocate fails. */
const char *request_copy(struct request *request, const char *string);
/* Whether the request's bytes contain the text. */
bool request_mentions(const struct request *request, const char *text);
/* Sends request->answer and frees the request. The answer may point to temporary memory, unless request_proceed was
 * called on this connection for a request that is still in progress. This never starts or resumes another request
 * synchronously. */
void request_respond(struct request *request);
/* Lets the connection's next request start before this one is answered, if it has the same API key. */
void request_proceed(struct request *request);

/* Calls then(request) later from the loop: at most KAFKA_TICK_MS before the deadline, soon after request_wake, or once
 * the request is cut short. */
void request_wait(struct request *request, uint64_t deadline_ms, request_cb then);
void request_wake(struct request *request);
/* Whether the request must stop waiting, because its client has disconnected or the listener is stopping. */
bool request_is_cut_short(const struct request *request);
/* Authorizes request->command, submits it to the service, and records its outcome for the audit. SERVICE_PENDING:
 * then(request) is called later, with the outcome in the command. Otherwise returns an error, which is also the
 * command's status. */
int request_command(struct request *request, request_cb then);
/* Returns a message for the client that says why request->command failed, or NULL if it succeeded. The message lives as
 * long as the request. */
const char *request_reason(struct request *request);
/* Brings the logs up to date (service/refresh.h), and calls then(request), now or later. request->confirmed says
 * whether a leader confirmed that they are current. */
void request_confirm(struct request *request, request_cb then);
/* Closes the connection if its token has ended while the request waited, so that the client logs in again. */
void request_check_token(struct request *request);

/* ---- apis.c ---- */

/* NULL-terminated. */
extern const struct api *const apis[];
/* Finds a kind of request by its API key, including the unsupported ones of lacking.c. NULL if it is unknown. */
const struct api *apis_find(int16_t key);
extern const struct api apis_versions, metadata_api, metadata_cluster_api, log_dirs_api;

/* Returns the caller's authorized operations on a resource as Kafka's bit mask, or INT32_MIN unless `asked`. `name` is
 * the topic's name for APIS_TOPIC, and otherwise NULL. */
enum apis_resource { APIS_TOPIC, APIS_GROUP, APIS_CLUSTER };
int32_t apis_operations(const struct request *request, bool asked, enum apis_resource resource, const char *name);

/* ---- lacking.c ---- */

/* Enumerates the unsupported requests, which are refused and not advertised. Returns NULL past the last one. */
const struct api *lacking_at(size_t index);
#define LACKING_GROUP_HEARTBEAT 68 /* the API key of the one that ApiVersions lists for librdkafka */

/* ---- topic.c ---- */

/* Finds a partition's log among those that this member knows. -ENOENT if it is unknown or its topic is hidden. */
int topic_find(const struct kafka *kafka, const char *topic, int32_t partition, struct service_log *log);
/* The number of a topic's partitions; 0 if the topic does not exist or is hidden. */
uint32_t topic_partitions(const struct kafka *kafka, const char *topic);
/* Checks a topic's name and the caller's right on it (gate_check). Returns Kafka's code. */
int16_t topic_check(struct request *request, unsigned action, const char *topic);
/* A topic's id, even if it is hidden. All zeros if it does not exist or this member does not know its cluster's id.
 * It is the same on all members, and changes only if the topic or its partition 0 is created again, or the cluster is
 * restored or recovered. Metadata and DeleteTopics accept it in place of the name. */
struct schema_uuid topic_id(const struct kafka *kafka, const char *topic);
/* The same from the ids of the cluster and of the first partition's log. */
struct schema_uuid topic_id_from(uint64_t cluster, uint32_t log);
bool topic_id_is_none(const struct schema_uuid *id);
/* Finds a topic's name by its id. Returns Kafka's code. Sets *topic only if the caller may see the topic; the name
 * lives as long as the request. */
int16_t topic_find_by_id(struct request *request, const struct schema_uuid *id, const char **topic);
/* Whether the partitions from `first` up to `count` can be created now: 0, or an error as from request_command. */
int topic_may_create(struct request *request, const char *topic, uint32_t first, uint32_t count, bool compact);
/* Whether the name is that of one of Kafka's internal topics, which clog does not have. */
bool topic_is_internal(const char *topic);
/* Creates a topic with the default retention, highest partition first so that all appear together. The name must stay
 * valid until the end. Returns and calls back as request_command does; -EEXIST only if partition 0 exists. */
int topic_create(struct request *request, const char *topic, uint32_t count, request_cb then);
/* Makes topic_find miss a topic, and its creation fail with -EAGAIN, until topic_reveal. The hiding and the name must
 * stay valid until then. topic_reveal ignores a hiding that is all zeros. */
struct topic_hiding {
	const char *topic;
	struct topic_hiding *next, **place;
};
void topic_hide(struct kafka *kafka, struct topic_hiding *hiding, const char *topic);
void topic_reveal(struct topic_hiding *hiding);
bool topic_is_hidden(const struct kafka *kafka, const char *topic);

/* ---- login.c, admin*.c ---- */

/* Handles the bare token that follows SaslHandshake version 0: acknowledges it, or closes the connection. */
void login_take_bare(struct connection *connection, const void *message, uint32_t size);
extern const struct api login_handshake_api, login_authenticate_api, admin_create_topics_api, admin_delete_topics_api,
	admin_create_partitions_api, admin_delete_records_api, admin_describe_configs_api, admin_alter_configs_api,
	admin_revise_configs_api, admin_reassign_api, admin_list_reassignments_api;

/* ---- metadata.c ---- */

/* A cluster member, described as a Kafka broker. */
#define METADATA_BROKER(F, A, m)                                                                                       \
	F(m, INT32, id, 0)                                                                                             \
	F(m, STRING, host, 0)                                                                                          \
	F(m, INT32, port, 0)                                                                                           \
	F(m, STRING, rack, 1, .nullable = true)
SCHEMA(broker, METADATA_BROKER);
/* Describes a member as a broker; the host name lives as long as the request. False if the member is 0 or its address
 * is unknown. */
bool metadata_broker(struct request *request, uint64_t member, struct broker *broker);

/* ---- advertise.c ---- */

/* Call once the acceptor listens. Advertises the listen host's name if the certificate covers only that, not its
 * address. */
void advertise_start(struct kafka *kafka);
/* Reports the advertised address to the service, and whether it is loopback or missing from the certificate. */
void advertise_check(struct kafka *kafka);

#endif
