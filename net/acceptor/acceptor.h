/* acceptor: takes the connections of HTTP, gRPC and Kafka, and finds out who is at the other end. The interface owns
 * each connection's memory and channel, and service/gate judges its requests. All calls are made on the loop's thread.
 *
 * A client is a stranger until it has completed its protocol's handshake. Anybody can open a connection, so the
 * acceptor limits the number of strangers and the time that they may stay.
 *
 * Who a TCP client without TLS is, before it sends a token:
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

#define ACCEPTOR_DRAIN_MS 5000u   /* that connections may stay after acceptor_stop */
#define ACCEPTOR_NETWORKS_MAX 32u /* in a list */

/* Networks whose clients may connect without TLS. */
struct acceptor_networks {
	unsigned count;
	struct acceptor_network {
		int family;              /* AF_INET, also if it was written as ::ffff:1.2.3.4; or AF_INET6 */
		unsigned bits;           /* of the prefix */
		unsigned char bytes[16]; /* zeros after the prefix */
	} all[ACCEPTOR_NETWORKS_MAX];
};

/* Reads ADDRESS[/BITS], or several with commas or blanks between. Returns -EINVAL, with a sentence that begins with the
 * label, for bad syntax, bits after the prefix, too many networks and one that is too wide. Then the list is empty. */
int acceptor_networks_parse(struct acceptor_networks *networks, const char *text, const char *label,
                            struct clog_error *err);
/* Whether one of them includes the address. An IPv6 network never includes an IPv4 client. */
bool acceptor_networks_include(const struct acceptor_networks *networks, const struct sockaddr_storage *address);

/* The operator's settings. The pointers auth and tls_arg must outlive the acceptor. */
struct acceptor_options {
	const char *listen;  /* HOST:PORT; port 0: any that is free; NULL: no TCP */
	const char *address; /* the advertised HOST:PORT; NULL: where it listens */
	const struct auth_policy *auth;
	struct tls_context *tls;                   /* NULL: no TLS. A reference is taken */
	struct tls_context *(*tls_now)(void *arg); /* lends the latest renewal of tls; NULL: there are none */
	void *tls_arg;
	bool tls_1_2; /* clients may speak TLS 1.2, too */
	struct acceptor_networks plaintext; /* with neither these nor TLS, it listens on loopback only */
	bool any_host; /* all members run here, and no host was chosen for clients: see acceptor_address_for */
};

/* The way by which a client has come, which decides how it is identified. */
enum acceptor_transport {
	ACCEPTOR_TLS,      /* by its certificate, if it shows one */
	ACCEPTOR_LOOPBACK, /* by the user who owns its TCP socket */
	ACCEPTOR_LOCAL,    /* by the user of its process, if that sees the data folder (base/channel/local.h) */
	ACCEPTOR_LISTED,   /* from a plaintext network: as ACCEPTOR_TLS if it speaks that, else it is anonymous */
	ACCEPTOR_UNLISTED, /* without TLS from elsewhere: only by a token */
};

/* The first member of an interface's connection. The interface only reads it. */
struct acceptor_client {
	struct acceptor *acceptor;
	enum acceptor_transport transport;
	struct auth_principal principal; /* nobody until acceptor_identify knows better; valid while the channel is */
	const char *outsider;            /* why a caller on this machine counts as nobody; or NULL */
	char address[CHANNEL_ADDRESS_SIZE];
	uint64_t since_ms;
	struct vetting *vetting;               /* while its channel is held back */
	int sight;                             /* of one at the local socket: the result of local_sees */
	struct acceptor_client *next, **place; /* among the strangers; place is NULL for other clients */
};

/* All that differs between the interfaces. */
struct acceptor_protocol {
	const char *name, *key; /* in sentences, and as a field of events */
	enum observe_listener label;
	int backlog;
	unsigned silence_ms; /* see channels_create */
	unsigned connections_max;
	bool queues;             /* further connections wait in the backlog, and are not closed */
	unsigned strangers_max;  /* beyond that the oldest stranger is closed */
	unsigned stranger_ms;    /* a stranger is closed after this time */
	bool keeps_unidentified; /* a client that cannot be identified stays as nobody, and may still send a token */
	size_t connection_size;
	const struct channel_ops *ops; /* their argument is the connection */
	/* A connection has arrived, so acceptor_tick is needed from now on. NULL: the interface always calls it. */
	void (*wake)(void *owner);
	/* Hands over a connection, zeroed but for its client, and its channel. The interface frees both. */
	void (*accepted)(void *owner, void *connection, struct channel *channel);
	/* The interface must close the connection now, with acceptor_leave. The metric has counted the refusal. */
	void (*refused)(void *connection, enum observe_refusal refusal, const char *reason);
};

/* A part of the interface's memory, zeroed at first. The interface only reads it. */
struct acceptor {
	const struct acceptor_protocol *protocol;
	void *owner;
	struct uv_loop_s *loop;
	struct acceptor_options options;    /* its texts are not kept */
	char address[SERVICE_ADDRESS_SIZE]; /* the advertised one; empty without TCP */
	char *folder;                       /* the real path of the member's data, which local callers must see */
	struct channels *channels;
	struct uv_stream_s *tcp, *local;   /* the listening sockets; NULL: there is none */
	bool waiting;                      /* a connection waits in a backlog, for room or for memory */
	struct acceptor_client *strangers; /* the newest first */
	unsigned connection_count, stranger_count;
	unsigned event_count; /* in the second that ends at events_until_ms */
	uint64_t events_until_ms;
	uint64_t stop_ms; /* when acceptor_stop was called */
};

/* Listens. Errors as those of channel_listen, or -ENOMEM, each with a sentence. Blocks: the name is looked up. */
int acceptor_start(struct acceptor *acceptor, struct uv_loop_s *loop, const struct acceptor_protocol *protocol,
                   const struct acceptor_options *options, void *owner, struct clog_error *err);
/* Also listens at the member's local socket, which needs errands. Returns 0 or a negative errno. Blocks. */
int acceptor_listen_locally(struct acceptor *acceptor, const char *member, const char *folder);
/* Refuses the strangers that are late, and accepts a connection that had to wait. */
void acceptor_tick(struct acceptor *acceptor);
/* Whether the interface may emit one more event about a refusal: at most 10 a second are allowed. */
bool acceptor_may_report(struct acceptor *acceptor);
/* Listens no more. The interface ends its connections, at the latest after ACCEPTOR_DRAIN_MS. */
void acceptor_stop(struct acceptor *acceptor);
/* Releases everything once all clients have left, also after a failed start. Calls done(arg), now or later. */
void acceptor_finish(struct acceptor *acceptor, void (*done)(void *arg), void *arg);

/* Sets the principal of a client whose channel has opened. After any error the principal is nobody, and unless the
 * protocol keeps such clients, the connection is refused and the result is false. */
bool acceptor_identify(struct acceptor_client *client, const struct channel *channel);
/* Gives a member's advertised HOST:PORT as an identified client should get it: `address` itself, or text. With
 * any_host, an anonymous client gets the host at which it has reached this member. It may not know this machine's name,
 * and has a loopback of its own. */
const char *acceptor_address_for(const struct acceptor_client *client, const struct channel *channel,
                                 const char *address, char text[SERVICE_ADDRESS_SIZE]);
/* The client has completed its protocol's handshake. Does nothing unless it is a stranger. */
void acceptor_welcome(struct acceptor_client *client);
/* Takes the arguments of the channel's `closed`. If TLS has failed, refuses the connection and returns true. */
bool acceptor_refuse_failed(struct acceptor_client *client, int status, const char *sentence);
/* The client's channel is being closed. To be called once. Another connection may be accepted within the call. */
void acceptor_leave(struct acceptor_client *client);

#endif
