/* kafka: the logs over Kafka's protocol (docs/kafka.md), under TLS or, within one machine, plain. Everything happens on the
 * loop's thread. */
#ifndef CLOG_NET_KAFKA_KAFKA_H
#define CLOG_NET_KAFKA_KAFKA_H

#include <stdbool.h>

struct auth_policy;
struct clog_error;
struct kafka;
struct service;
struct tls_context;
struct uv_loop_s;

#define KAFKA_PARTITIONS_MAX 10000u /* of a topic */

/* What the listener is started with. */
struct kafka_options {
	const char *listen;             /* HOST:PORT; port 0: any that is free */
	const char *address;            /* HOST:PORT that clients are told; NULL: where it listens */
	struct service *service;        /* outlives the listener */
	const struct auth_policy *auth; /* likewise */
	struct tls_context *tls;        /* NULL: none, and it listens on this machine alone. A reference is taken */
	/* Gives the context for a new connection, where it changes in time; borrowed for the call. NULL: it does not. */
	struct tls_context *(*tls_now)(void *arg);
	void *tls_arg;
	bool tls_1_2;        /* clients may speak TLS 1.2, too */
	unsigned partitions; /* of a new topic, unless its creator names a number: 1 to KAFKA_PARTITIONS_MAX */
	bool auto_create;    /* a client that asks for an unknown topic may create it by that */
};

/* Listens. Errors as those of channel_listen, each with a sentence. Blocks: the name is looked up. */
int kafka_start(struct kafka **kafka, struct uv_loop_s *loop, const struct kafka_options *options,
                struct clog_error *err);
/* The address that clients are told. Borrowed. */
const char *kafka_address(const struct kafka *kafka);
/* Listens no more, answers the requests under way, closes the connections and frees the listener; then calls done(arg). The
 * service must be running until then. */
void kafka_stop(struct kafka *kafka, void (*done)(void *arg), void *arg);

#endif
