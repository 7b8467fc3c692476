/* acceptor: accepts the connections of HTTP, gRPC and Kafka, and identifies their clients. The interface owns each
 * connection's memory and channel, and service/gate authorizes its requests. All calls are made on the loop's thread.
 *
 * A client is a *stranger* until it has completed its protocol's handshake. Anybody can open a connection, so the
 * acceptor limits the number of strangers and the time that they may stay.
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
#include "service/service.h"

#define ACCEPTOR_DRAIN_MS 5000u   /* how long connections may stay open after acceptor_stop */
#define ACCEPTOR_NETWORKS_MAX 32u /* the most networks in one list */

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

/* The operator's settings for one listener. auth and tls_arg must outlive the acceptor. */
struct acceptor_options {
	const char *listen;  /* HOST:PORT; port 0: any free port; NULL: no TCP */
	const char *address; /* the advertised HOST:PORT; NULL: the listening address */
	const struct auth_policy *auth;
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

/* The acceptor's state for one client. An interface makes it the first member of its connection, and only reads it. */
struct acceptor_client {
	struct acceptor *acceptor;
	enum acceptor_transport transport;
	struct auth_principal principal; /* nobody until acceptor_identify sets it; valid as long as the channel */
	const char *outsider;            /* the reason why a caller on this machine is not identified, or NULL */
	char address[CHANNEL_ADDRESS_SIZE];
	uint64_t since_ms;
	struct vetting *vetting; /* set while the channel is held back for checks of a local user */
	int sight;               /* local socket only: 0 if the client's process sees the data folder (local_sees) */
	struct acceptor_client *next, **place; /* in the list of strangers; place is NULL after the handshake */
};

/* The limits and callbacks of one interface: HTTP, gRPC or Kafka. */
struct acceptor_protocol {
	const char *name, *key; /* the protocol's name in messages, and its field name in events */
	enum observe_listener label;
	int backlog;
	unsigned silence_ms; /* the timeout for a peer that makes no progress; see channels_create */
	unsigned connections_max;
	bool queues;             /* at connections_max, leave new ones in the backlog instead of closing them */
	unsigned strangers_max;  /* the most clients before their handshake; beyond it the oldest is closed */
	unsigned stranger_ms;    /* the time allowed for the handshake */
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
	struct uv_stream_s *tcp, *local; /* the listening sockets, or NULL */
	bool waiting; /* a connection was left in a backlog, because of connections_max or lack of memory */
	struct acceptor_client *strangers; /* clients that have not completed their handshake, newest first */
	unsigned connection_count, stranger_count;
	unsigned event_count; /* refusal events in the second that ends at events_until_ms */
	uint64_t events_until_ms;
	uint64_t stop_ms; /* when acceptor_stop was called */
};

/* Starts listening. Fails as channel_listen does, or with -ENOMEM; each with a message. Blocks to resolve the host. */
int acceptor_start(struct acceptor *acceptor, struct uv_loop_s *loop, const struct acceptor_protocol *protocol,
                   const struct acceptor_options *options, void *owner, struct clog_error *err);
/* Also listens on the member's Unix socket. Call errand_open first. Returns 0 or a negative errno. Blocks. */
int acceptor_listen_locally(struct acceptor *acceptor, const char *member, const char *folder);
/* Refuses clients whose handshake has timed out, and accepts a connection that was left in a backlog. */
void acceptor_tick(struct acceptor *acceptor);
/* Whether the interface may emit one more event about a refusal: at most 10 a second are allowed. */
bool acceptor_may_report(struct acceptor *acceptor);
/* Stops listening. The interface must close its connections within ACCEPTOR_DRAIN_MS. */
void acceptor_stop(struct acceptor *acceptor);
/* Frees everything, and calls done(arg) now or later. Call it once all clients have left, or after a failed start. */
void acceptor_finish(struct acceptor *acceptor, void (*done)(void *arg), void *arg);

/* Identifies a client whose channel has opened, and sets its principal. If that fails, the principal stays nobody;
 * then, unless the protocol has keeps_unidentified, this refuses the connection and returns false. */
bool acceptor_identify(struct acceptor_client *client, const struct channel *channel);
/* Returns the form of a member's advertised HOST:PORT to give to this identified client: `address` itself, or `text`.
 * With any_host, an anonymous client gets the host by which it has reached this member, because it may not know this
 * machine's name and has its own loopback, as in a container. */
const char *acceptor_address_for(const struct acceptor_client *client, const struct channel *channel,
                                 const char *address, char text[SERVICE_ADDRESS_SIZE]);
/* Notes that the client has completed its protocol's handshake. Does nothing if that was noted before. */
void acceptor_welcome(struct acceptor_client *client);
/* Call this with the arguments of the channel's `closed`. If TLS failed, refuses the connection and returns true. */
bool acceptor_refuse_failed(struct acceptor_client *client, int status, const char *sentence);
/* Call this once, when closing the client's channel. Another connection may be accepted during the call. */
void acceptor_leave(struct acceptor_client *client);

#endif
