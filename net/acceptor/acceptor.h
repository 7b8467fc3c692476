/* acceptor: accepts the connections of HTTP, gRPC and Kafka, and identifies their clients. The interface owns each
 * connection's memory and channel, and service/gate authorizes its requests. All calls are made on the loop's thread.
 *
 * A client is a *stranger* until it has completed its protocol's handshake. Any number may arrive together: their
 * handshakes wait for the loop's budget (base/turn/turn.h), where a silent or distant one is in nobody's way. Anybody
 * can open a connection, so a stranger may keep the listener waiting for ACCEPTOR_STRANGER_MS in all. When the listener
 * is full, a new connection displaces one that has done so for ACCEPTOR_SILENT_MS.
 *
 * A listener's connections form a pool (base/pool/pool.h). A connection counts for the principal of its first request,
 * which is not known when it arrives:
 *
 *   - Below the limit, it is counted at once.
 *   - Above the limit, it joins the *overflow*, where it has the time of a handshake to make that request. The pool
 *     then admits it to the reserve, or refuses it. With HTTP, a refused connection waits in the overflow instead.
 *   - When the overflow is full, a new connection displaces an old one, so the listener always gets to see the next
 *     client. HTTP leaves new connections in the kernel's backlog instead, but only while the overflow moves quickly.
 *
 * Among such strangers, or in a full overflow, the acceptor closes the oldest connection whose successor has the
 * same user, or else the oldest of all. So a flood from one user or host displaces only its own connections.
 *
 * The sockets of all listeners form another pool, for a process that runs out of open files first. Its reserve and its
 * overflow are a few of the descriptors that are otherwise kept for the other members.
 *
 * The identity of a TCP client without TLS, before it sends a token:
 *
 *   plaintext networks     its address             the member has TLS    the member has none
 *   none                   loopback                refused               its local user
 *   none                   any other               refused               (clogd does not listen there)
 *   some                   in one of them          anonymous             anonymous
 *   some                   else, loopback          refused               nobody
 *   some                   any other               refused               refused
 *
 * With such networks no TCP client is a local user: a port forward also connects from loopback, often as root. */
#ifndef CLOG_NET_ACCEPTOR_ACCEPTOR_H
#define CLOG_NET_ACCEPTOR_ACCEPTOR_H

#include "base/auth/auth.h"
#include "base/channel/channel.h"
#include "base/observe/observe.h"
#include "base/turn/turn.h"
#include "service/service.h"

#include <sys/queue.h>

#define ACCEPTOR_DRAIN_MS 5000u     /* how long connections may stay open after acceptor_stop */
#define ACCEPTOR_NETWORKS_MAX 32u   /* the most networks in one list */
#define ACCEPTOR_QUEUE_MS 2000U     /* the overflow moves quickly while its connections wait less than this */
#define ACCEPTOR_STRANGER_MS 10000U /* for a handshake and a login, without the time that they wait for their turn */
#define ACCEPTOR_SILENT_MS 1000U    /* the same, after which a full listener may displace the stranger */
#define ACCEPTOR_BACKLOG 4096       /* connections that the kernel keeps until they are accepted */
#define ACCEPTOR_SPARED 8U          /* a user with no more connections loses none when memory runs out */
#define ACCEPTOR_WAIT 1             /* a result of acceptor_claim */
/* The connections that may use spare descriptors: in the reserve, of the owner, and before their first request. */
#define ACCEPTOR_SPARE_RESERVE 12U
#define ACCEPTOR_SPARE_OWNERS 4U
#define ACCEPTOR_SPARE_NEWCOMERS 8U

/* Networks whose clients may connect without TLS. */
struct acceptor_networks {
	unsigned count;
	struct acceptor_network {
		int family;              /* AF_INET (also for one written as ::ffff:1.2.3.4) or AF_INET6 */
		unsigned bits;           /* the prefix length */
		unsigned char bytes[16]; /* the address, with all bits after the prefix zero */
	} all[ACCEPTOR_NETWORKS_MAX];
};

/* Parses a list of ADDRESS[/BITS], separated by commas or blanks. For bad syntax, host bits after the prefix, too many
 * networks or one that is too wide, empties the list and returns -EINVAL with a message that begins with the label. */
int acceptor_networks_parse(struct acceptor_networks *networks, const char *text, const char *label,
                            struct clog_error *err);
/* Whether any of the networks includes the address. An IPv6 network never includes an IPv4 client. */
bool acceptor_networks_include(const struct acceptor_networks *networks, const struct sockaddr_storage *address);

/* The operator's settings for one listener. auth, service and tls_arg must outlive the acceptor. */
struct acceptor_options {
	const char *listen;  /* HOST:PORT; port 0: any free port; NULL: no TCP */
	const char *address; /* the advertised HOST:PORT; NULL: the listening address */
	const struct auth_policy *auth;
	const struct service *service;             /* connections wait while it listens; NULL: they never do */
	struct tls_context *tls;                   /* NULL: no TLS. The acceptor takes a reference */
	struct tls_context *(*tls_now)(void *arg); /* lends the latest renewed `tls`; NULL: never renewed */
	void *tls_arg;
	bool tls_1_2;                       /* also accept TLS 1.2 */
	struct acceptor_networks plaintext; /* may connect without TLS; if empty and no TLS: loopback only */
	bool any_host; /* all members run on this machine, and no host is advertised: see acceptor_address_for */
};

/* How a client has connected, which decides how it is identified. */
enum acceptor_transport {
	ACCEPTOR_TLS,      /* identified by its certificate, if it presents one */
	ACCEPTOR_LOOPBACK, /* identified by the user who owns its TCP socket */
	ACCEPTOR_LOCAL,    /* Unix socket: by its user, if its process can see the data folder (base/channel/local.h) */
	ACCEPTOR_LISTED,   /* from a plaintext network: like ACCEPTOR_TLS if it uses TLS, otherwise anonymous */
	ACCEPTOR_UNLISTED, /* without TLS, from outside the plaintext networks: only a token identifies it */
};

/* A connection's place in the listener's pool. */
enum acceptor_standing {
	ACCEPTOR_PRESUMED, /* below the limit, before its first request */
	ACCEPTOR_ADMITTED, /* counted for the principal of its first request */
	ACCEPTOR_UNKNOWN,  /* in the overflow, before its first request */
	ACCEPTOR_QUEUED,   /* in the overflow, with a request that waits for room in the pool */
};

/* The acceptor's state for one client. An interface makes it the first member of its connection, and only reads it. */
struct acceptor_client {
	struct acceptor *acceptor;
	enum acceptor_transport transport;
	struct auth_principal principal; /* nobody until acceptor_identify sets it; valid as long as the channel */
	const char *outsider;            /* the reason why a caller on this machine is not identified, or NULL */
	char address[CHANNEL_ADDRESS_SIZE];
	uint64_t since_ms;
	const struct channel *channel;
	struct vetting *vetting; /* set while the channel is held back for checks of a local user */
	int sight;               /* local socket only: 0 if the client's process sees the data folder (local_sees) */
	bool is_stranger;
	enum acceptor_standing standing;
	struct pool_user user;     /* the user that the connection counts for */
	struct pool_charge charge; /* in the listener's pool of connections */
	struct pool_charge socket; /* in the process's pool of sockets */
	bool spare;                /* its socket has a spare descriptor (channel_is_spare) */
	TAILQ_ENTRY(acceptor_client) overflow, stranger;
};

/* Whether the connection is above the listener's limit, and not admitted. */
static inline bool acceptor_is_overflow(const struct acceptor_client *client)
{
	return client->standing == ACCEPTOR_UNKNOWN || client->standing == ACCEPTOR_QUEUED;
}

/* The limits and callbacks of one interface: HTTP, gRPC or Kafka. */
struct acceptor_protocol {
	const char *name, *key; /* the protocol's name in messages, and its field name in events */
	enum observe_listener label;
	unsigned silence_ms; /* the timeout for a peer that makes no progress; see channels_create */
	struct pool_rule connections;
	unsigned overflow_max;   /* the most connections in the overflow; fewer if the limit on open files is low */
	bool keeps_unidentified; /* do not refuse a client that cannot be identified: it may still send a token */
	size_t connection_size;
	const struct channel_ops *ops; /* the channel's callbacks; their argument is the connection */
	/* Called when a connection arrives: acceptor_tick must run from now on. NULL if it always runs anyway. */
	void (*wake)(void *owner);
	/* Hands over a new connection, zeroed but for its acceptor_client, and its channel. The interface frees
	 * both. */
	void (*accepted)(void *owner, void *connection, struct channel *channel);
	/* Tells the interface to close the connection now, and call acceptor_leave. The refusal is already counted. */
	void (*refused)(void *connection, enum observe_refusal refusal, const char *reason);
	/* Ends the wait after ACCEPTOR_WAIT. It must not close a connection. NULL: refuse instead of waiting. */
	void (*admitted)(void *connection);
};

/* A listening socket. libuv takes one connection from the kernel, and no other until that one is accepted. */
struct acceptor_socket {
	struct turn_task task;      /* accepts it */
	struct uv_stream_s *stream; /* NULL: none */
	bool waiting; /* it was left there: the member listens, the overflow is full, or memory is short */
};

/* One interface's listener. The interface provides the memory, zeroed, and afterwards only reads it. */
struct acceptor {
	const struct acceptor_protocol *protocol;
	void *owner;
	struct uv_loop_s *loop;
	struct acceptor_options options;    /* a copy, whose strings are not valid after acceptor_start */
	char address[SERVICE_ADDRESS_SIZE]; /* the advertised HOST:PORT; empty without TCP */
	char *folder; /* the real path of the data folder, which local callers must be able to see */
	struct channels *channels;
	struct acceptor_socket tcp, local;
	TAILQ_HEAD(, acceptor_client) strangers; /* oldest first */
	unsigned connection_count;
	struct pool pool;                       /* of the connections that are not in the overflow */
	TAILQ_HEAD(, acceptor_client) overflow; /* oldest first */
	unsigned overflow_count, overflow_max;
	uint64_t moved_ms;    /* when the last connection that was admitted from the overflow's front had arrived */
	unsigned event_count; /* refusal events in the second that ends at events_until_ms */
	uint64_t events_until_ms;
	uint64_t stop_ms; /* when acceptor_stop was called */
};

/* Starts listening. Fails as channel_listen does, or with -ENOMEM; each with a message. Blocks to resolve the host. */
int acceptor_start(struct acceptor *acceptor, struct uv_loop_s *loop, const struct acceptor_protocol *protocol,
                   const struct acceptor_options *options, void *owner, struct clog_error *err);
/* Also listens on the member's Unix socket. Call errand_open first. Returns 0 or a negative errno. Blocks. */
int acceptor_listen_locally(struct acceptor *acceptor, const char *member, const char *folder);
/* Refuses clients whose time is up, and accepts a connection that was left in a backlog. */
void acceptor_tick(struct acceptor *acceptor);
/* Whether the interface may emit one more event about a refusal: at most 10 a second are allowed. */
bool acceptor_may_report(struct acceptor *acceptor);
/* Stops listening. The interface must close its connections within ACCEPTOR_DRAIN_MS. */
void acceptor_stop(struct acceptor *acceptor);
/* Frees everything, and calls done(arg) now or later. Call it once all clients have left, or after a failed start. */
void acceptor_finish(struct acceptor *acceptor, void (*done)(void *arg), void *arg);

/* Identifies a client whose channel has opened, and sets its principal. If that fails, the principal stays nobody;
 * then, unless the protocol has keeps_unidentified, this refuses the connection and returns false. It does the same if
 * the pool has no room for the client's certificate, unless the protocol lets connections wait. */
bool acceptor_identify(struct acceptor_client *client, const struct channel *channel);
/* Returns the form of a member's advertised HOST:PORT to give to this identified client: `address` itself, or `text`.
 * With any_host, an anonymous client gets the host by which it has reached this member, because it may not know this
 * machine's name and has its own loopback, as in a container. */
const char *acceptor_address_for(const struct acceptor_client *client, const struct channel *channel,
                                 const char *address, char text[SERVICE_ADDRESS_SIZE]);
/* Call before serving a request of `user`. Only the first success on a connection has an effect. Returns:
 *   0              serve the request
 *   ACCEPTOR_WAIT  stop reading, and begin the request again after the protocol's `admitted` is called
 *   -EAGAIN        refuse the request with gate_limit's sentence, and close the connection. The refusal is counted */
int acceptor_claim(struct acceptor_client *client, const struct pool_user *user);
/* Notes that the client has completed its protocol's handshake. Does nothing if that was noted before. */
void acceptor_welcome(struct acceptor_client *client);
/* Call this with the arguments of the channel's `closed`. If TLS failed, refuses the connection and returns true. */
bool acceptor_refuse_failed(struct acceptor_client *client, int status, const char *sentence);
/* Call this once, when closing the client's channel. */
void acceptor_leave(struct acceptor_client *client);

#endif
