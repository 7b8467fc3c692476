/* kafka: the logs over Kafka's protocol (docs/reference/kafka.md), with TLS or, for local and listed clients, in
 * plaintext. Everything happens on the loop's thread. */
#ifndef CLOG_NET_KAFKA_KAFKA_H
#define CLOG_NET_KAFKA_KAFKA_H

#include "net/acceptor/acceptor.h"
#include "service/topics/topics.h"

struct clog_error;
struct kafka;
struct uv_loop_s;

#define KAFKA_PARTITIONS_MAX SERVICE_PARTITIONS_MAX /* the most partitions that a topic can have */

/* The listener's options. */
struct kafka_options {
	struct acceptor_options acceptor;
	struct service *service; /* outlives the listener */
	unsigned partitions;     /* a new topic's default partition count: 1 to KAFKA_PARTITIONS_MAX */
	bool auto_create;        /* a Metadata request for an unknown topic may create that topic */
	struct service_retention retention; /* a new topic's default limits */
};

/* Starts listening. Fails as channel_listen does, and fills `err`. Blocks while it resolves the host name. */
int kafka_start(struct kafka **kafka, struct uv_loop_s *loop, const struct kafka_options *options,
                struct clog_error *err);
/* The address that the listener advertises to clients. The listener owns the string. */
const char *kafka_address(const struct kafka *kafka);
/* Stops listening, answers the requests in progress, closes the connections and frees the listener; then calls
 * done(arg). The service must keep running until then. */
void kafka_stop(struct kafka *kafka, void (*done)(void *arg), void *arg);

#endif
