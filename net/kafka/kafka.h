/* kafka: the logs over Kafka's protocol (docs/reference/kafka.md), under TLS or, within one machine, plain. Everything
 * happens on the loop's thread. */
#ifndef CLOG_NET_KAFKA_KAFKA_H
#define CLOG_NET_KAFKA_KAFKA_H

#include "net/acceptor/acceptor.h"
#include "service/topics/topics.h"

struct clog_error;
struct kafka;
struct uv_loop_s;

#define KAFKA_PARTITIONS_MAX SERVICE_PARTITIONS_MAX /* of a topic */

/* What the listener is started with. */
struct kafka_options {
	struct acceptor_options acceptor;
	struct service *service; /* outlives the listener */
	unsigned partitions;     /* of a new topic, unless its creator names a number: 1 to KAFKA_PARTITIONS_MAX */
	bool auto_create;        /* a client that asks for an unknown topic may create it by that */
	struct service_retention retention; /* of a new topic, where its creator names no limit */
};

/* Listens. Errors as those of channel_listen, each with a sentence. Blocks: the name is looked up. */
int kafka_start(struct kafka **kafka, struct uv_loop_s *loop, const struct kafka_options *options,
                struct clog_error *err);
/* The address that clients are told. Borrowed. */
const char *kafka_address(const struct kafka *kafka);
/* Listens no more, answers the requests under way, closes the connections and frees the listener; then calls done(arg).
 * The service must be running until then. */
void kafka_stop(struct kafka *kafka, void (*done)(void *arg), void *arg);

#endif
