/* Messages from member to member over the network. Each member dials every other one, and says what it has to say on the
 * connection that it has dialled; the other side only listens there. So each connection has one sender, and what comes on
 * it comes in order. All on the loop's thread.
 *
 *   transport.c  its life, and certificates      link.c    connections that were dialled
 *   notice.c     events, no more than are useful greet.c   connections that came, and who may stay
 *   listen.c     where it listens               stray.c   looks out for the cluster that this member belongs to
 *   report.c     tells the others of mounts that cannot lock for the cluster
 *   challenge.c  whether two processes that connect as one member are both alive */
#ifndef CLOG_CLUSTER_TRANSPORT_TRANSPORT_H
#define CLOG_CLUSTER_TRANSPORT_TRANSPORT_H

#include "cluster/cluster.h"
#include "cluster/message.h"
#include "cluster/transport/wire.h"

struct transport;

#define TRANSPORT_LINKS_MAX 48u        /* connections that were dialled */
#define TRANSPORT_GUESTS_MAX 256u      /* connections that came; past it the oldest that has not said who it is goes */
#define TRANSPORT_STRANGERS_MAX 16u    /* of these from one address that have not said who they are; past it refused */
#define TRANSPORT_TWIN_MS 2000u        /* a process that was heard so lately keeps another one of the same member out */
#define TRANSPORT_GREET_MS 5000u       /* the time for the handshake and the greeting */
#define TRANSPORT_CONNECT_MS 1000u     /* the time for connecting to an address, with TLS */
#define TRANSPORT_SILENCE_MS 3000u     /* without an acknowledgement of sent bytes the other side is gone */
#define TRANSPORT_BACKOFF_MIN_MS 50u   /* the first delay before dialling again, times a random 0.5 to 1.5 */
#define TRANSPORT_BACKOFF_MAX_MS 1000u /* the delay doubles with each failure, up to this */
/* A member that dials without end gets through within this time. It may just have lost an attempt to a machine that
 * was down, and then pause for the longest time. The rest is for two ticks and the handshake. */
#define TRANSPORT_LISTEN_MS (TRANSPORT_CONNECT_MS + TRANSPORT_BACKOFF_MAX_MS * 3 / 2 + 200u)
#define TRANSPORT_IDLE_MS 60000u       /* a link that nothing was sent on for that long is closed */
#define TRANSPORT_SEED_IDLE_MS 5000u   /* the same of one to an address that was asked to join at */
#define TRANSPORT_EARLY_SIZE_MAX (64u << 10)   /* bytes that wait until a link is open */
#define TRANSPORT_BACKLOG_SIZE_MAX (64u << 20) /* bytes that wait on an open one; past it messages are dropped */
#define TRANSPORT_PART_SIZE (32u << 10)        /* bytes of a message that count as a sign of life */

/* What it asks of the member. */
struct transport_ops {
	/* Fills in who this member is: cluster, cluster_name, member, name. */
	void (*self)(void *arg, struct wire_hello *hello);
	/* Who is in the cluster, as service_members. */
	size_t (*members)(void *arg, struct service_member *members, size_t capacity);
	/* Gives the join list if this member is the only one in its cluster, and returns its length; else 0. */
	size_t (*lone_seeds)(void *arg, const char *const **seeds);
	/* As cluster_called. */
	void (*called)(void *arg, const struct cluster_call *call);
	/* A message has come from a member that may send it. Borrowed for the call. */
	void (*receive)(void *arg, const struct message *message);
	/* Another TRANSPORT_PART_SIZE bytes of one have come. It has no data yet. */
	void (*arriving)(void *arg, const struct message *message);
	/* The way to a member, which was busy or not there, is free. */
	void (*writable)(void *arg, uint64_t member);
	/* A member has refused this process for another one that is connected as this member. That one lives and
	 * listens at `welcome->twin`, or else it may have ended, and the welcome is `contested`. A welcome with neither
	 * ends such a wait: the member has admitted this process. */
	void (*twin)(void *arg, const struct wire_hello *welcome);
};

struct transport_options {
	const char *listen;      /* HOST:PORT; port 0: any that is free */
	const char *address;     /* HOST:PORT where others reach this member; NULL: where it listens */
	const char *rpc_address; /* HOST:PORT where it serves gRPC; NULL: it does not */
	const char *kafka_address; /* the same for Kafka */
	struct tls_context *tls; /* NULL: none, and then both sides must be on this machine */
	uint32_t listen_ms;      /* replaces TRANSPORT_LISTEN_MS in tests, unless it is 0 */
	const char *servers; /* of names, for tests; NULL: the system's */
};

struct sockaddr_storage;
/* Checks the addresses as transport_create does, without listening. *address is set if the name is known. Blocks. */
int transport_check(const struct transport_options *options, struct sockaddr_storage *address, struct clog_error *err);
/* Listens; at a name that is not known yet once it is. -EADDRINUSE and the like, -EINVAL for an address that is none, -EACCES without certificates where others
 * could reach it; each with a sentence. Blocks: names are looked up. Copies what it needs of the options. */
int transport_create(struct transport **transport, struct uv_loop_s *loop, const struct transport_options *options,
                     const struct transport_ops *ops, void *arg, struct clog_error *err);
/* Begins to take connections: from here on ops are called. */
int transport_start(struct transport *transport, struct clog_error *err);
/* Closes all; the memory is freed once the loop has run the close callbacks. NULL is allowed. */
void transport_destroy(struct transport *transport);

/* Where a member serves gRPC, as it says when it connects; empty where it does not, or is not here. Borrowed until the loop
 * goes on. */
const char *transport_rpc_address(const struct transport *transport, uint64_t member);
/* The same for Kafka, but NULL while that member is not connected. */
const char *transport_kafka_address(const struct transport *transport, uint64_t member);

/* Where another process listens that was kept out lately, since it would be the same member; NULL: there was none. Borrowed
 * until the loop goes on. */
const char *transport_twin(const struct transport *transport, uint64_t member);

/* As in struct cluster_host. */
bool transport_listens(const struct transport *transport);

/* As in struct cluster_host. An address may also be dns:NAME:PORT. A member that is connected is reached where it says that
 * it listens: it may have moved. */
void transport_send(struct transport *transport, uint64_t member, const char *address, const struct message *message);
enum cluster_way transport_way(struct transport *transport, uint64_t member, const char *address);

/* Closes all connections soon, and makes or keeps none from then on. May be called from ops. */
void transport_withdraw(struct transport *transport);

/* Takes a reference to other certificates of this member, for connections to come; the ones there are stay. */
void transport_renew(struct transport *transport, struct tls_context *tls);

#endif
