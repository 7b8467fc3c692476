/* private: what the files of client/ share.
 *
 * server.c has one connection to one server, frames.c what nghttp2 makes of its bytes, exchange.c one call on it, and
 * outcome.c how that ended. roster.c knows all servers. task.c tries a call at one server after the other until it is
 * answered; batches.c, reading.c and order.c are what is called: appends, reads and commands. view.c is told the state.
 *
 * Nothing of the caller's is called while nghttp2 or a channel is at work: what has come is noted, and told later, by
 * exchanges_settle. */
#ifndef CLOG_CLIENT_PRIVATE_H
#define CLOG_CLIENT_PRIVATE_H

#include "base/channel/channel.h"
#include "base/channel/framing.h"
#include "base/channel/local.h"
#include "base/error/error.h"
#include "client/batches.h"
#include "client/claims.h"
#include "client/client.h"
#include "client/credentials.h"
#include "client/denial.h"
#include "client/exchange.h"
#include "client/locker.h"
#include "client/outcome.h"
#include "client/refresh.h"
#include "client/takes.h"
#include "service/mounts.h"
#include "service/readers/readers.h"

#include <nghttp2/nghttp2.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#define CLIENT_TICK_MS 50u          /* how often times are looked at */
#define CLIENT_REST_MS 1000u        /* the same once nothing has been under way for so long */
#define CLIENT_CONNECT_MS 2000u     /* until which an address has to answer, TLS included */
#define CLIENT_SILENCE_MS 5000u     /* without an acknowledgement of sent bytes the server is gone */
#define CLIENT_PING_MS 1000u        /* after so long without a byte a server that owes an answer is asked for one; */
#define CLIENT_IDLE_PING_MS 20000u  /* and one that owes none after so long. */
#define CLIENT_PONG_MS 2000u        /* If it says nothing for that long then, it is given up */
#define CLIENT_TRY_MS 3000u         /* so long one server is waited for before another is asked */
#define CLIENT_REFRESH_MS 2000u     /* so long a refresh waits for the leader's answer */
#define CLIENT_REPLACED_MS 3000u    /* see binding.c */
#define CLIENT_STRAY_TRIES 3u       /* connections that find a stray member before a server counts as that member */
#define CLIENT_BACKOFF_MIN_MS 50u   /* before a server is connected to again, a random part more or less, */
#define CLIENT_BACKOFF_MAX_MS 2000u /* doubled with each failure up to this */
#define CLIENT_AGAIN_MIN_MS 10u     /* the same before a call is made again */
#define CLIENT_AGAIN_MAX_MS 500u
#define CLIENT_BATCHES_MAX 8u              /* batches under way: while they are, the next one grows */
#define CLIENT_SMALL_SIZE (32u << 10)      /* bytes of a batch that may go besides, if none of its log is under way */
#define CLIENT_BATCH_SIZE (512u << 10)     /* bytes: a batch is closed for more once it has these */
#define CLIENT_BATCH_COUNT 65536u          /* records that a server takes in one message */
#define CLIENT_MESSAGE_SIZE_MAX (2u << 20) /* bytes of a message that a server takes */
#define CLIENT_ANSWER_SIZE_MAX (SERVICE_READ_SIZE_MAX + (64u << 10)) /* and of one that it gives */
#define CLIENT_QUEUE_SIZE_MAX (64u << 20)  /* bytes appended and not yet answered; past it -EAGAIN */
#define CLIENT_QUEUE_COUNT_MAX (64u << 10) /* appends not yet answered; past it -EAGAIN */
#define CLIENT_TASKS_MAX 4096u             /* reads and commands not yet answered; past it -EAGAIN */
#define CLIENT_HOLDS_MAX 2048u             /* readers held or waited for; past it -EAGAIN */
#define CLIENT_QUEUES_MAX 64u              /* readers that records are taken from at once; past it -EAGAIN */
#define CLIENT_TAKES_MAX 4096u             /* that wait or have a record; past it -EAGAIN */
#define CLIENT_WATCHED_LOG (UINT32_MAX - 1) /* as a log's id: table.name, before its id is known (client_early) */
#define CLIENT_ROSTER_MAX (CLIENT_SERVERS_MAX + SERVICE_MEMBERS_MAX)
#define CLIENT_LOG_SIZE (SERVICE_LOG_NAME_SIZE + 16u) /* bytes of a log's name and id in a request, with their tags */

struct ProtobufCMessageDescriptor;
struct task;

/* ---- frames.c ---- */

/* What all sessions share. -ENOMEM. */
int frames_init(struct client *client);
void frames_finish(struct client *client);
/* Begins a connection's session. -ENOMEM. */
int frames_start(struct server *server);
/* Submits a call. */
int frames_submit(struct exchange *exchange, uint64_t timeout_ms);

/* ---- server.c ---- */

enum server_state { SERVER_IDLE, SERVER_RESOLVING, SERVER_CONNECTING, SERVER_OPEN };

struct server {
	struct client *client;
	uint64_t serial; /* of all servers that there were */
	uint64_t member; /* its id; 0: not known */
	bool seed;       /* it was named in the options */
	char address[SERVICE_ADDRESS_SIZE];
	bool is_local; /* then it is reached by this: */
	struct local_address local;
	bool absent; /* the last attempt found nothing listening */
	enum server_state state;
	struct resolved resolved; /* and the next of these to try */
	size_t turn;
	struct channel *channel;
	nghttp2_session *session;
	struct exchange *exchanges;
	bool going; /* it has said that it takes no more */
	char refusal[OUTCOME_MESSAGE_SIZE]; /* why it has just refused a call for lack of room; else empty */
	uint64_t identity;                  /* credentials.identity when the connection was begun */
	uint64_t renew_ms;                  /* after server_renew: when the connection ends at the latest; else 0 */
	bool pinged;
	bool heard;        /* since it was connected */
	uint64_t since_ms; /* when the connection was begun */
	uint64_t heard_ms; /* when the last byte came; and when it was asked for one, if it was since */
	uint64_t pinged_ms;
	uint64_t slow_ms, term,
		leader; /* when large calls last had reason to take long; the cluster's before they did */
	uint64_t again_ms, wait_ms;
	int error;    /* of the last connection that failed; 0: it did not */
	bool refuses; /* it does not tell us the state, for who we say to be, or for how we speak */
	bool is_astray;  /* this connection has reached a stray member */
	unsigned strays; /* connections in a row that have */
	size_t skipped;  /* addresses at the front of `resolved` that the next connection tries last */
};

/* -ENOMEM. */
int server_create(struct server **server, struct client *client, const char *address);
/* Its exchanges are broken. NULL is allowed. */
void server_destroy(struct server *server);
/* Begins to connect, where it does not and it is time to. */
void server_connect(struct server *server);
/* Replaces the connection, to show a new certificate. Calls that are under way get a moment to finish. */
void server_renew(struct server *server);
/* A stray member has refused a call. Gives the connection up, so that the next one may reach another member. */
void server_leave_stray(struct server *server);
/* Whether a stray member is all that answers at the server's addresses. */
bool server_is_stray(const struct server *server);
/* Whether calls can be made. */
bool server_open(const struct server *server);
/* Something is to be sent. */
void server_soon(struct server *server);
void server_tick(struct server *server, uint64_t now_ms);

/* ---- roster.c: all servers ---- */

struct roster {
	struct server *servers[CLIENT_ROSTER_MAX];
	size_t count, turn;
	bool local;     /* all seeds are: the other members are not looked for */
	bool plaintext; /* the seeds were named with CLIENT_PLAINTEXT */
	bool impatient; /* as in the options */
	bool accepts_stray; /* likewise */
	uint64_t serial;
	char cluster[SERVICE_NAME_SIZE]; /* by the certificates; empty: not known yet */
};

/* Reads the options' servers. -EINVAL with a sentence, -ENOMEM. */
int roster_init(struct client *client, const struct client_options *options, struct clog_error *err);
void roster_finish(struct client *client);
/* Takes in where the members are; those whose address is not told stay where they were. */
void roster_members(struct client *client);
/* A server to ask, where it can be another than the one with that serial: the leader, or one in turn. NULL: none is open. */
struct server *roster_pick(struct client *client, bool leader, uint64_t avoid);
/* The next open server after the one with that serial, whatever its role. NULL: none is open. */
struct server *roster_next(struct client *client, uint64_t serial);
/* The first open server that the options name, or NULL. */
struct server *roster_seed(struct client *client);
/* Whether the leader is open. */
bool roster_leads(const struct client *client);
/* Whether the server with that serial has the last word on rights: it leads, or the leader is not open. */
bool roster_decides(struct client *client, uint64_t serial);
void roster_tick(struct client *client, uint64_t now_ms);
/* Ends the pauses before new connections by that time. */
void roster_hasten(struct client *client, uint64_t latest_ms);
/* The server with that serial; NULL where it is gone. */
struct server *roster_find(struct client *client, uint64_t serial);
/* Whether all that there are refuse whom we say to be, or speak otherwise than we do. */
bool roster_refuses(const struct client *client);
/* Whether nothing listens at any of the addresses. */
bool roster_absent(const struct client *client);
/* Whether every server is a stray member. */
bool roster_is_stray(const struct client *client);

/* ---- task.c: a call that is made until it is answered ---- */

struct task_kind {
	struct exchange_kind exchange;
	bool leader;  /* the leader is asked first */
	bool seed;    /* only a server that the options name is asked */
	bool once;    /* it must not be sent again */
	bool ordered; /* it is sent when those before it are */
	/* It changes nothing that counts, so that it never is unknown; and another server may have what one has not. */
	bool reads;
	/* Makes its body, before each try. NULL: it stays. */
	void (*prepare)(struct task *task);
	/* Its end, at which it is not in the list any more. Status 0: the answer is exchange_answer's. */
	void (*done)(struct task *task, int status);
};

struct task {
	struct exchange exchange; /* first */
	const struct task_kind *kind;
	struct task *next, **place; /* in client->tasks */
	const struct pool_user *user; /* whose read or command it is; NULL: it does not count as either */
	struct pool_charge charge;
	struct clog_error *cause; /* its request's, or NULL */
	const unsigned char *body;
	size_t body_size;
	uint64_t deadline_ms, again_ms, wait_ms;
	uint64_t asked;   /* the serial of the server that was asked last; 0: none */
	unsigned damaged; /* how many had it and could not read it, or lack the method */
	bool doubtful;    /* it was sent, and nobody knows what came of it */
	int error;        /* that the last try ended with */
	bool is_early;    /* it was begun between client_early and the state */
	bool is_held;     /* after client_early, its try has ended before the state was known */
};

/* Begins it, with its body set; its deadline is set unless it is there already. */
void task_begin(struct task *task, struct client *client, const struct task_kind *kind);
/* What every kind of task has as the end of its exchange. */
void task_ended(struct exchange *exchange);
/* Decodes the answer of a task that is done with status 0. The caller frees it with the message's free_unpacked. NULL
 * if it is malformed, or memory runs out. */
void *task_unpack(const struct task *task, const struct ProtobufCMessageDescriptor *descriptor);
/* Gives the outcome of its last try, as that error, to its request and the client. */
void task_say(struct task *task, int error);
/* Whether another server, or the same one later, may do what one has not. */
bool task_may_pass(int error);
/* Ends it without a word. */
void task_cancel(struct task *task);
/* Starts those that can be started. */
void tasks_turn(struct client *client);
void tasks_tick(struct client *client, uint64_t now_ms);
/* The state is known now, so early tasks go on. */
void tasks_end_early(struct client *client);
/* Ends all, once there is a client_refusal. */
void tasks_end(struct client *client);

/* ---- numbers.c: the session that appends go under, and their numbers ---- */

struct numbers {
	struct task task; /* first: that opens a session */
	bool opening;
	unsigned char body[FRAMING_HEAD_SIZE + 16];
	uint64_t session, key; /* 0: there is none */
	uint64_t next_sequence, next_ordinal;
};

/* Begins to open a session, where there is none and it is not under way. */
void numbers_open(struct client *client);

/* ---- reading.c, order.c: reads; commands and settings ---- */

int reading_read(struct service *service, struct service_read *read);
void reading_end(struct service *service, struct service_read *read);
/* range.c: makes the answer of a SERVICE_RANGE of a server's message, in *range, which is NULL at first and the caller's to free,
 * also after an error: -EPROTO if the message is malformed, -ENOMEM. Gives the offset after its last record. */
int range_take(struct service_read *read, const unsigned char *data, size_t size, void **range, uint64_t *next_offset);
/* listing.c: the same for SERVICE_KEYS; and its request, which takes no more room than that of another read. */
int listing_take(struct service_read *read, const unsigned char *data, size_t size, void **listing);
size_t listing_pack(const struct service_read *read, struct service_log *log, bool stale, unsigned char *body);
int order_command(struct service *service, struct service_command *command);

/* ---- table.c: the logs ---- */

struct Clog__V1__LogChanges;
struct Clog__V1__LogInfo;

/* It stays when its log is removed, so that older news cannot bring the log back. */
struct table_row {
	struct service_log log; /* id 0 in another slot than the first: vacant */
	uint64_t entry;         /* of the latest news */
	uint64_t time_offset;   /* the next_offset that came with log.time_ns, */
	uint64_t end_offset;    /* and the one that belongs to log.stream_end */
	uint64_t watch;         /* the number of the Watch that reported it; 0: none has */
};

/* All zero before table_init, but for what is watched. */
struct table {
	bool all;                     /* are watched; */
	char name[SERVICE_LOG_NAME_SIZE]; /* or this one; empty: none */
	uint64_t watch;               /* the number of the current Watch */
	uint64_t complete_entry;      /* up to which all changes of watched logs were reported */
	uint64_t version;             /* the state's logs_entry */
	bool partial;                 /* the Watch is in the middle of a report */
	bool unreported;              /* there may be logs that the current Watch has not reported */
	bool news, list_news;         /* for service_tell_more and service_mark_list */
	uint32_t count;               /* besides the default log, */
	void *names;                  /* and tsearch's tree of those */
	struct table_row first, *rows[SERVICE_LOG_SLOTS];
};

void table_init(struct table *table);
bool table_at(struct service *service, uint32_t slot, struct service_log *log);
const struct service_log *table_named(struct service *service, const char *name);
/* As service_log. For CLIENT_WATCHED_LOG it gives only the name, with the id 0, which servers take for any. */
int table_subject(struct client *client, uint32_t id, struct service_log *log);
/* A new Watch begins; and one reports. After -EPROTO or -ENOMEM it has to begin again. */
void table_rewatch(struct table *table);
int table_changes(struct table *table, const struct Clog__V1__LogChanges *changes);
/* Takes in news of a log that is in the table, as of that entry. */
void table_merge(struct table *table, const struct service_log *log, uint64_t entry);
/* Takes in a log from an answer as of that entry, and gives it decoded. -EPROTO, -ENOMEM. */
int table_take(struct table *table, const struct Clog__V1__LogInfo *info, uint64_t entry, struct service_log *log);
/* An answer says that the log is gone. entry 0: it does not say as of when. */
void table_remove(struct table *table, uint32_t id, uint64_t entry);
/* The log reaches at least so far: the records below that offset end at that position. */
void table_learn(struct table *table, uint32_t id, uint64_t next_offset, uint64_t stream_end);
/* The log has so many records from that offset on, of so many bytes in all. */
void table_appended(struct table *table, uint32_t id, uint64_t offset, uint32_t count, uint64_t size);
void table_know_readers(struct table *table, uint32_t id);
void table_finish(struct table *table);

/* ---- known.c: the named readers that answers have described ---- */

struct Clog__V1__CommandResponse;

/* All zero at first. */
struct known_readers {
	size_t count;
	uint64_t answers;                                  /* taken in so far */
	struct known_reader *sorted[SERVICE_READER_SLOTS]; /* by log and name */
	struct known_reader *slots[SERVICE_READER_SLOTS];
};

const struct service_reader *known_reader(struct service *service, uint32_t id);
const struct service_reader *known_from(struct service *service, uint32_t log, const char *name, bool after);
struct service_activity known_activity(struct service *service, const struct service_reader *reader, bool surveyed);
/* Takes in the answer to a command about readers, which was given after so many answers. -EPROTO, -ENOMEM. */
int known_take(struct known_readers *known, const struct service_command *command,
               const struct Clog__V1__CommandResponse *response, uint64_t answers);
void known_remove(struct known_readers *known, uint32_t id);
void known_finish(struct known_readers *known);

/* ---- view.c: the state, as a server tells it ---- */

struct view {
	struct exchange exchange; /* first */
	unsigned char body[FRAMING_HEAD_SIZE + CLIENT_LOG_SIZE + SERVICE_MOUNT_PLACE_SIZE + 48];
	bool known;
	bool chains; /* State.chains */
	enum client_pace pace, asked_pace; /* by the options; of the Watch that is under way */
	struct pace_call *pace_call;       /* pace.c's; NULL: the Watch's pace cannot be changed */
	bool behind;                       /* it has begun to follow, and no state has come since */
	uint64_t compression_entry, ids_entry; /* as of which state.compresses and state.id_window_ms are known */
	uint64_t used_ms;                  /* when a log was last looked at or watched */
	uint64_t again_ms, wait_ms;
	uint64_t asked; /* the serial of the server that tells */
	struct service_state state;
	char duplicate[SERVICE_ADDRESS_SIZE], certificate_refusal[SERVICE_HEALTH_SIZE]; /* what the state points to */
	struct service_member members[SERVICE_MEMBERS_MAX];
	char kafka_fault[SERVICE_HEALTH_SIZE], queue_fault[SERVICE_HEALTH_SIZE], backup_warning[SERVICE_HEALTH_SIZE];
	char mount_caveats[8 * SERVICE_HEALTH_SIZE];
	char full_cause[SERVICE_HEALTH_SIZE], health_name[32];
	struct service_health health;      /* the server's */
	char denial[CLOG_ERROR_TEXT_SIZE]; /* what service.denial points to */
	bool with_mounts;           /* as in the options */
	bool with_notes;            /* likewise */
	struct service_notes *notes; /* the last State.reader_notes that had any, or NULL */
	char *local_mounts;         /* the last State.local_mounts that named any, or NULL */
	uint64_t described_changes; /* service_mounts_changes when the Watch began */
	char rpc_addresses[SERVICE_MEMBERS_MAX][SERVICE_ADDRESS_SIZE];
	size_t member_count;
	bool unmarked;                /* the server is too old to say what it withholds, and withholds something */
	bool doubts_log;              /* and the default log looks empty */
	uint64_t probed;              /* 1 + the entry of settings as of which the probe was last begun */
	struct service_command probe; /* see client_probe; it has a name while it is under way */
	uint64_t told_settings; /* the entry of settings that those who watch know of */
	uint64_t moved_ms;      /* when it was last looked for the leader */
	uint64_t lost_ms;       /* since when no server tells; 0: one does */
};

void view_turn(struct client *client);
/* Somebody looks at a log. */
void view_use(struct client *client);
void view_end(struct client *client);
/* Whether no server has told for so long that nobody is taken to be there. */
bool view_lost(const struct client *client);
/* Of these parts (enum service_withheld), the server withholds those that are also in `withheld`. */
void view_withhold(struct client *client, unsigned parts, unsigned withheld);
/* A record with that offset is there. */
void view_learn(struct client *client, uint32_t log, uint64_t offset);
/* The switch for compression, or the window of ids, stood so at that entry. */
void view_learn_compression(struct client *client, bool on, uint64_t entry);
void view_learn_ids(struct client *client, uint32_t window_ms, uint64_t entry);
/* Tells those who watch, if there is something to tell. */
void view_tell(struct client *client);

/* ---- binding.c: the one cluster that a client talks to ---- */

/* All zero at first. */
struct binding {
	char cluster[sizeof "18446744073709551615"]; /* its id, as it is sent; empty: no server has told it */
	uint64_t doubt_ms; /* since when members of another cluster answer, and no leader of this one; 0: they do not */
	bool replaced;     /* for good */
};

/* A server has told the state. */
void binding_told(struct client *client, uint64_t cluster);
/* Whether the cluster has no leader, so that every server is worth asking: one of them may have been recovered. */
bool binding_searches(const struct client *client);
/* A member of another cluster has refused a call. */
void binding_refused(struct client *client);

/* ---- client.c ---- */

struct client {
	struct service service; /* first */
	uv_loop_t *loop;
	uint32_t deadline_ms;
	bool waits_for_space; /* as in the options */
	struct credentials credentials;
	char traceparent[TRACE_PARENT_SIZE]; /* empty: none */
	struct channels *channels;
	struct resolver *resolver;
	nghttp2_session_callbacks *callbacks;
	nghttp2_option *option;
	uv_timer_t timer, soon;
	unsigned open_handles; /* and the channels: what is closed before it is freed */
	struct roster roster;
	struct exchange *ripe, **ripe_last; /* of which something is to be told */
	struct exchange *denied;            /* that wait for a check of the credentials */
	struct task *tasks, **tasks_last;   /* oldest first */
	struct pool task_pool;              /* the tasks that have a user */
	struct numbers numbers;
	struct batches batches;
	struct view view;
	struct client_refresh refresh;
	struct binding binding;
	struct table table;
	struct known_readers readers;
	struct claims claims;
	struct takes takes;
	struct locker *locker; /* NULL before the first lock */
	uint64_t dice;
	uint64_t busy_ms; /* when something was last under way */
	struct clog_error cause; /* client_cause */
	/* client_ready's. */
	void (*ready)(void *arg, int status, const struct clog_error *cause);
	void *ready_arg;
	uint64_t ready_ms;
	int ready_error;
	bool was_ready; /* a server has told it of all logs */
	uint64_t early_ms; /* when client_early was called; 0: it was not, or the state is known */
	/* client_close's. */
	bool closing;
	void (*closed)(void *arg);
	void *closed_arg;
};

struct client *client_of(struct service *service);
uint64_t client_now(const struct client *client);
/* The error with which every new call is refused: -ESHUTDOWN, -EREMCHG; or 0. */
int client_refusal(const struct client *client);
/* The same for a new read or command; also -EAGAIN if the user's share of CLIENT_TASKS_MAX is used up. */
int client_task_refusal(const struct client *client, const struct pool_user *user);
extern const struct pool_user client_itself; /* the user of requests that name no principal */
/* Has tasks and the like looked at, once the loop goes round. */
void client_soon(struct client *client);
/* These set client_cause to what went wrong, at a server or, with NULL, here. */
void client_say(struct client *client, const struct server *server, const char *sentence);
void client_blame(struct client *client, const struct server *server, const struct clog_error *cause);
/* The time to wait before a retry: doubles wait_ms within the two limits, and returns that with some jitter. */
uint64_t client_wait(struct client *client, uint64_t *wait_ms, uint64_t least_ms, uint64_t most_ms);

#endif
