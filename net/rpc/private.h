/* private: what the files of rpc/ share.
 *
 * How a call goes: net/acceptor takes connections, connection.c moves their bytes, http2.c has what nghttp2 makes of
 * them, call.c has one request from its headers to its trailers, and its file in methods/ answers it.
 *
 * A stream may end at any time, while the service still owes an answer: the call lives until both are over. */
#ifndef CLOG_NET_RPC_PRIVATE_H
#define CLOG_NET_RPC_PRIVATE_H

#include "base/channel/channel.h"
#include "base/channel/framing.h"
#include "base/observe/limit.h"
#include "net/rpc/arena.h"
#include "net/rpc/recycler.h"
#include "net/rpc/request.h"
#include "net/rpc/rpc.h"
#include "net/rpc/status.h"
#include "service/gate/gate.h"
#include "service/readers/readers.h"

#include <nghttp2/nghttp2.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#define RPC_CONNECTIONS_MAX 4096u /* past it those that come are closed, except for the pool's reserve */
#define RPC_OVERFLOW_MAX 128u     /* of those, so many are accepted to learn their principal */
#define RPC_IDLE_MS 600000u        /* a connection without calls for that long is closed */
#define RPC_SILENCE_MS 20000u      /* a client that takes no bytes for that long is gone */
#define RPC_STREAMS_MAX 128u       /* calls of a connection at once */
#define RPC_WINDOW_SIZE (1u << 20) /* bytes that a client may send of a call before they are taken in */
#define RPC_CONNECTION_WINDOW_SIZE (4u << 20)
#define RPC_INPUT_SIZE_MAX (128u << 20) /* bytes of all messages that are not there in whole, or wait */
#define RPC_CONNECTION_INPUT_SIZE_MAX (16u << 20)
#define RPC_CALL_SIZE (4u << 10) /* bytes of those that a call itself counts for */
#define RPC_CALLS_MAX 24576u     /* past it calls are refused, except on connections that have no more than */
#define RPC_CALLS_SURE 2u
#define RPC_OUTPUT_SIZE (256u << 10) /* with that many bytes waiting for its client no more is made for a connection */
#define RPC_RESETS_MAX 1000u         /* calls that end in an error of HTTP/2, such as a client's reset, at once; */
#define RPC_RESETS_PER_S 50u         /* and so many more each second. Past it the connection is closed */
#define RPC_CHATTER_MAX 1000u        /* frames that ask for nothing at once, since something was last sent; */
#define RPC_CHATTER_PER_S 10u        /* and so many more each second: keepalives come at most once a second */
#define RPC_SETTINGS_MAX 32u         /* in a frame of settings */
#define RPC_PIPELINE_COUNT 16384u    /* records of a ProduceStream that are not acknowledged */
#define RPC_PIPELINE_SIZE (4u << 20) /* and their bytes */
#define RPC_ROOM_MS 10000u           /* how long records wait for room in the service's queue */
#define RPC_TICK_MS 50u              /* how often times are looked at */
#define RPC_ALLOW_MS 1000u           /* and whether who has a call that goes on still may */
#define RPC_ANSWER_MS                                                                                                  \
	15000u /* until when a question is answered whose client does not say: the service gives up before */
#define RPC_MESSAGE_SIZE 544 /* bytes of what is said of an error, the NUL included */
#define RPC_PING_MS 1000u    /* between pings of a client that holds a reader or a lock, or takes records */
#define RPC_PONG_MS 4000u    /* after a ping: that client is gone */
#define RPC_SLOW_MS 10000u   /* a hold waits so much longer for its renewal over a slow link */
#define RPC_UNHELD_MS 3000u  /* without a leader or a renewed lease: it had better try another member */
#define RPC_TELL_MS 1000u    /* between two events rpc_crowded */
#define RPC_BACKUP_WARNING_MS 60000u /* between two events backup_incomplete */
#define RPC_BACKUP_SHOWN_MS                                                                                            \
	(UINT64_C(25) * 3600000) /* for which `clog status` shows one: until a daily backup is repeated */
/* The log on which rights to the cluster as a whole are judged. */
#define RPC_LOG SERVICE_DEFAULT_LOG_NAME

struct call;
struct connection;

/* The members as those who watch are told of them. */
struct watch_members {
	char health[SERVICE_HEALTH_SIZE]; /* the member's own */
	struct service_member all[SERVICE_MEMBERS_MAX];
	char rpc_addresses[SERVICE_MEMBERS_MAX][SERVICE_ADDRESS_SIZE];
	size_t count;
	uint64_t version;           /* changes with them; 0: not looked at yet */
	uint64_t urgent;            /* changes with them and with the state, except by appends */
	struct service_state state; /* as it was compared for that, */
	struct service_log log;     /* and the default log */
};

/* When hold_delays_read stops delaying the reads of a log. */
struct first_due {
	uint32_t log;
	uint64_t until_ms; /* 0: the slot is unused */
};

struct rpc {
	uv_loop_t *loop;
	struct service *service;
	const struct auth_policy *auth;
	struct acceptor acceptor;
	uv_timer_t timer; /* without a TCP listener it runs only while there are clients */
	nghttp2_session_callbacks *callbacks;
	nghttp2_option *option;
	struct arena arena;
	struct recycler recycler;
	struct connection *connections; /* the newest first */
	size_t call_count;
	struct call *timed;    /* that have a deadline */
	struct call *blocked;  /* whose records wait for room in the service's queue */
	struct call *delayed;  /* reads that wait for hold_delays_read */
	struct call *watched;  /* of health */
	struct call *followed; /* that are told of the state */
	size_t followed_count;
	struct watch_members members;
	struct changes_table *table; /* NULL: nobody watches all logs */
	struct hold *holds;          /* of HoldReader */
	void *hold_tree;             /* the same for tsearch, by reader and token */
	struct call *subscribed;     /* of ConsumeReader */
	struct call *working;        /* of Work */
	void *job_tree;              /* their takes for tsearch, by reader and token */
	struct call *locking;        /* of Lock */
	void *lock_tree;             /* their locks for tsearch, by token */
	struct pool calls;           /* the calls that RPC_CALLS_MAX has allowed */
	struct pool input;           /* bytes, for RPC_INPUT_SIZE_MAX */
	uint64_t refusals; /* of the last second or so */
	uint64_t tell_ms;
	struct observe_limit backup_limit; /* of the event backup_incomplete */
	uint64_t backup_warning_until_ms;
	const char *(*mount_caveats)(void);
	void (*report)(struct service *service, FILE *stream);
	char backup_warning[SERVICE_HEALTH_SIZE];
	bool awaits_room;  /* the service was asked to tell */
	bool closed;       /* all handles are being closed */
	/* Once it is being stopped. */
	void (*done)(void *arg);
	void *done_arg;
	struct first_due first_dues[SERVICE_LOG_SLOTS]; /* by the log's id */
};

/* ---- listener.c ---- */

uint64_t rpc_now(const struct rpc *rpc);
bool rpc_stopping(const struct rpc *rpc);
/* Starts the timer of a struct rpc, unless it runs. */
void rpc_wake(void *arg);
/* Frees the door, if it is stopped and nothing is left. The last thing that a function does with it. */
void rpc_end(struct rpc *rpc);

/* ---- connection.c ---- */

/* How much of what a client may do at once, and slowly for ever, it has used up. */
struct allowance {
	uint32_t used;
	uint64_t since_ms;
};

struct connection {
	struct acceptor_client client; /* first; a stranger until it has acknowledged the settings */
	struct rpc *rpc;
	struct connection *next, **place; /* in rpc->connections */
	struct channel *channel;
	nghttp2_session *session; /* NULL until TLS is over */
	bool leaving; /* nothing more is taken in; it closes once its bytes have gone */
	bool told;    /* that it is to go elsewhere; */
	bool gone;    /* and that no new calls are taken */
	uint64_t used_ms, leave_ms, allowed_ms;
	uint64_t probed_ms; /* when it was last pinged for holding a reader; */
	bool probed;        /* and nothing has come since */
	uint64_t gauged_ms, slow_ms; /* when its link was last looked at, and last found slow; 0: never */
	int32_t upload;              /* the oldest call whose request was incomplete then; 0: none */
	bool holds;                  /* a HoldReader call has come on it */
	uint64_t lapsed_entry;       /* 1 + logs_entry when an old client's Watch was denied (watch_lapse); else 0 */
	struct call *calls;
	struct call *postponed; /* those whose request waits for the loop's time, newest first */
	size_t call_count;
	size_t input_size, output_size;
	size_t output_capacity;     /* of all its calls */
	struct service_share share; /* of the answers' budget */
	bool throttled;             /* that is overdrawn */
	bool evicted;               /* from it */
	int32_t served_stream;      /* that was given a message last */
	struct allowance resets, chatter;
	int32_t last_stream;    /* that the client has begun */
	int32_t refused_stream; /* the last one that was a call too many */
	/* Streams that closed last. Negative: the client had not ended it, and may not know yet. No more than these can be
	 * unknown to it, for they count as calls under way there. */
	int32_t closed[RPC_STREAMS_MAX];
	uint32_t closed_count;
};

extern const struct acceptor_protocol connection_protocol;
/* Tells the budget what waits for its client. */
void connection_count(struct connection *connection);
/* Something is to be sent. */
void connection_soon(struct connection *connection);
/* Takes the result of handing nghttp2 a frame. One that it had no memory for ends the connection, or the client would wait
 * for it. */
void connection_check(struct connection *connection, int result);
/* Ends it with an error of HTTP/2, and tells the client and the operator why. */
void connection_refuse(struct connection *connection, uint32_t error, const char *reason);
/* A frame has come that asks for nothing: with too many of them it is refused. */
void connection_chatter(struct connection *connection, bool ping);
/* The same for a call that has ended in an error of HTTP/2. */
void connection_reset(struct connection *connection);
/* Pings the client when it is time to, and returns whether it has failed to answer. */
bool connection_silent(struct connection *connection, uint64_t now_ms);
/* Whether bulk data holds its other messages up, in either direction. Ask at each tick. */
bool connection_slow(struct connection *connection, uint64_t now_ms);
/* Counts the connection for the user of its first call, and its answers for that of its latest. If the pool of
 * connections refuses, returns its errno, and the connection ends once the call has its answer. */
int connection_claim(struct connection *connection, const struct pool_user *user);
/* Tells the client to go elsewhere. */
void connection_drain(struct connection *connection);
void connections_tick(struct rpc *rpc, uint64_t now_ms);
void connection_destroy(struct connection *connection);

/* ---- http2.c ---- */

/* What all sessions share, in rpc. -ENOMEM. */
int http2_init(struct rpc *rpc);
void http2_finish(struct rpc *rpc);
/* Begins a connection's session. -ENOMEM. */
int http2_start(struct connection *connection);

/* ---- call.c: a request, from its headers to its trailers ---- */

/* Who may call a method. */
enum method_leave {
	METHOD_ACTION,    /* who may do its action */
	METHOD_LOG,       /* the same on the log that its message names; until then, on some log */
	METHOD_ANY,       /* who may do any action */
	METHOD_EVERYBODY, /* who may connect */
};

struct method {
	const char *path;
	enum method_leave leave;
	unsigned action;     /* as in gate.h */
	bool client_streams; /* its client sends any number of messages, and not just one */
	bool lasts;          /* it may go on for long: whether its client still may is asked again and again */
	bool serves_stray;   /* a stray member answers it even without the header clog-stray */
	uint32_t timeout_ms; /* of a client that gives no time; 0: none */
	size_t state_size;   /* bytes of call->state, which starts zeroed; 0: the method may use that pointer freely */
	/* Sets up call->state before the first message. NULL: zeros will do. */
	void (*begin)(struct call *call);
	/* A message has come, borrowed for the call. Returns false when it cannot be taken in now: then the call was paused,
	 * and it comes again. */
	bool (*message)(struct call *call, const void *data, size_t size);
	/* No message is left for now; and all have come. NULL: it does not matter. */
	void (*gap)(struct call *call);
	void (*ended)(struct call *call);
	/* More can be given again after call_room said no. NULL: it never asks. */
	void (*more)(struct call *call);
	/* The member is stopping. NULL: the call will soon be done anyway. */
	void (*drain)(struct call *call);
	/* Its client has lost the right to a call that lasts. True: the method first reports what it has already begun,
	 * and then calls allow_call. NULL or false: the call ends now. */
	bool (*denied)(struct call *call);
	/* The call is done: it waits for nothing any more. What the service still owes it comes later. NULL: it never waits.
	 * call->state is NULL if the call was refused before it began. */
	void (*stop)(struct call *call);
	/* Frees the memory that call->state owns, just before the state itself is freed. NULL: it owns none. */
	void (*finish)(struct call *call);
};

/* The log that a call is about. */
struct lookup {
	char name[SERVICE_LOG_NAME_SIZE]; /* empty: none is named */
	uint32_t id;
	bool known;   /* the id is that of the name */
	bool waits;   /* for the command */
	bool current; /* the leader was asked since the message came */
	bool synced;  /* and about the log's end and readers */
	struct service_command *command; /* NULL until the leader is asked */
};

struct call {
	struct rpc *rpc;
	struct connection *connection; /* NULL once its stream has ended */
	struct call *next, **place;    /* in connection->calls */
	struct call *timed_next, **timed_place;
	struct call *waiting_next, **waiting_place; /* in a list of rpc's, by its method */
	int32_t stream;
	unsigned uses;               /* the stream's, and those of who waits for the service */
	const struct method *method; /* NULL until its headers are there */
	void *state;
	struct request request;
	struct lookup log;
	uint64_t deadline_ms;
	struct framing input;
	struct pool_user user;           /* set when its headers are there */
	struct pool_charge charge;       /* in rpc->calls */
	struct pool_charge input_charge; /* in rpc->input; empty if the call was refused before it began */
	size_t input_size;               /* as it is counted in its connection */
	size_t kept_size;  /* bytes of messages that the method keeps, which count as input */
	void *saved;       /* call_save's memory, */
	size_t saved_size; /* which counts as input until the call is freed */
	size_t unconsumed; /* bytes that the client's window does not have back */
	bool paused;       /* messages wait in input */
	bool ended;        /* the client has sent all */
	bool taken;        /* the method has had a message */
	bool told_ended;   /* and the method knows */
	bool answered;     /* the response's headers are submitted */
	bool done;         /* with the status, and nothing is added to it */
	bool deferred;     /* nothing was there to be sent */
	bool unconfirmed;  /* no leader has confirmed the answer */
	bool wants_room;   /* call_room said no */
	enum status status;
	int error;                      /* negative errno that the status stands for; 0: none */
	enum refusal refusal;           /* the name of the failure's cause */
	const char *outcome;            /* of what was to change the log: "refused" or "unknown"; else NULL */
	const char *accept_encoding;    /* what the client may use instead; else NULL */
	char *message;                  /* NULL: none */
	unsigned char *output;          /* bytes that wait: those from begin to end */
	size_t output_begin, output_end, output_capacity;
	struct gate_caller caller; /* last: gate_init clears it */
};

/* A stream has begun, its headers are there, bytes of its body, its end. -ENOMEM. */
int call_create(struct connection *connection, int32_t stream);
void call_begin(struct call *call);
void call_data(struct call *call, const void *data, size_t size);
void call_end(struct call *call);
/* Its stream is over. */
void call_closed(struct call *call);

/* One more user, and one fewer: the last one frees it. */
void call_keep(struct call *call);
void call_release(struct call *call);

/* Unpacks a request as arena_unpack does. If it is malformed, refuses the call and returns NULL. */
void *call_unpack(struct call *call, const ProtobufCMessageDescriptor *type, const void *data, size_t size);
/* Copies fields of the message into memory that lasts as long as the call, and points them there; null ones stay so.
 * Once for a call. False: the call has failed. */
bool call_save(struct call *call, struct service_bytes *const *fields, size_t count);

/* Gives a message to the client. Whether there is room for more ought to be asked before: when there is none, method->more
 * is called later. */
void call_reply(struct call *call, const ProtobufCMessage *message);
bool call_room(struct call *call);
/* Asks the answers' budget before a read, and after one that was pending. After false method->more is called later. */
bool call_may_read(struct call *call);
bool call_may_keep(struct call *call);
/* The same for a message that the caller encodes: gives room for it, or NULL if the call is done; and sends so many bytes of that. */
unsigned char *call_reply_begin(struct call *call, size_t size);
void call_reply_end(struct call *call, size_t size);
/* These end the call, unless it is done already. A failure always has a name, for the trailer clog-refusal. */
void call_succeed(struct call *call);
/* With the status and errno that a negative errno of the service comes to; and with the cause that gate_explain finds,
 * with a sentence that words the errno's usual cause, with another cause (NULL: its usual sentence), or with
 * `cause`. */
void call_fail(struct call *call, int error);
void call_refuse(struct call *call, int error, const char *message);
void call_refuse_as(struct call *call, enum refusal refusal, const char *message);
void call_refuse_for(struct call *call, const struct clog_error *cause);
/* Like call_fail for a call about a reader, to which -EIDRM refers. */
void call_fail_reader(struct call *call, int error);
/* With another status than the errno's. The caller sets call->error, if the client is to get an errno. */
void call_finish(struct call *call, enum status status, enum refusal refusal, const char *message);
/* Fails the call with -ESHUTDOWN: the `drain` of a method that has nothing to complete first. */
void call_shut_down(struct call *call);
/* No more messages are taken in; they are again. */
void call_pause(struct call *call);
void call_resume(struct call *call);
/* Serves the connection's postponed calls, as far as the turn has time. */
void calls_go_on(struct connection *connection);
/* Submits the status, as trailers or, when there was nothing before it, as all there is. */
void call_submit_status(struct call *call);
/* sending.c has nghttp2's callbacks: for the size of the next frame, for its bytes, and for writing a large one. */
ssize_t call_frame_size(nghttp2_session *session, uint8_t type, int32_t stream, int32_t session_window,
                        int32_t stream_window, uint32_t size_max, void *arg);
ssize_t call_send(nghttp2_session *session, int32_t stream, uint8_t *data, size_t capacity, uint32_t *flags,
                  nghttp2_data_source *source, void *arg);
int call_send_large(nghttp2_session *session, nghttp2_frame *frame, const uint8_t *head, size_t size,
                    nghttp2_data_source *source, void *arg);
/* Those that have room again are told. */
void calls_more(struct connection *connection);
void calls_tick(struct rpc *rpc, uint64_t now_ms);
/* Adds a call to a list of waiting ones, and takes it from where it is. */
void call_wait(struct call *call, struct call **list);
void call_leave(struct call *call);

/* ---- limits.c: a call's part of the pools that all clients share ---- */

/* Sets the rules of the pools. */
void calls_init(struct rpc *rpc);
/* Counts a call whose headers have arrived, and its connection. False: a pool has refused, and the call is finished. */
bool call_admit(struct call *call);
/* Counts the memory of the call's input. False if the pool has no room for an increase, which then stays uncounted. */
bool call_count_input(struct call *call);
/* Counts it after more bytes have arrived, and finishes the call if they exceed a limit. */
void call_check_input(struct call *call);
/* Finishes a call whose answer does not fit into the budget for answers. */
void call_refuse_answer(struct call *call);

/* ---- lookup.c: the log that a message names; an empty name is the default log's, and id 0 is any ---- */

/* The name that a request means; and what is wrong with such a name, as a static sentence, or NULL. */
const char *lookup_or_default(const char *name);
const char *lookup_flaw(const char *name);
/* Whether a status of the gate is 0; if not, finishes the call. */
bool allow_verdict(struct call *call, int status);
/* The same for the right to call the method, and for an action on call->log. */
bool allow_call(struct call *call);
/* False if the member is stray, and refuses such a call. It does not end the call. */
bool allow_despite_stray(const struct call *call, const struct method *method);
bool allow_action(struct call *call, unsigned action);
/* Ends the long calls whose client has lost the right to them. */
void allow_again(struct connection *connection, uint64_t now_ms);
/* Sets call->log, if the log exists and the client may call the method on it. False: the call is finished, or paused while
 * the leader is asked; then the message comes again. */
bool lookup_log(struct call *call, const char *name, uint32_t id);
/* The same if it succeeds at once; false changes nothing. */
bool lookup_here(struct call *call, const char *name, uint32_t id);
/* Whether call->log is that log already. */
bool lookup_same(const struct call *call, const char *name, uint32_t id);
/* Sets only the name, of a log that need not exist. False: the call is finished. */
bool lookup_name(struct call *call, const char *name);
/* Whether this member has checked a name, which must outlive the call, with the leader. False as for lookup_log. */
bool lookup_current(struct call *call, const char *name);
/* Whether the end and the readers of call->log are no older here than the call. False as for lookup_log. */
bool lookup_synced(struct call *call);
/* Gives the reader of call->log with the id or, for id 0, with the name. False as for lookup_log. */
bool lookup_reader(struct call *call, const char *name, uint32_t id, struct service_reader *reader);

#endif
