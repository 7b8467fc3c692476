/* Loads a Kafka listener through librdkafka, under TLS with the certificates in a folder.
 *
 *   bench_kafka produce HOST:PORT TLS TOPIC PARTITIONS SIZE OUTSTANDING SECONDS
 *       an idempotent producer that gives each record to the next partition
 *   bench_kafka consume HOST:PORT TLS TOPIC PARTITIONS COUNT
 *       reads from the beginning, until so many records have come
 *
 * The clock starts with the first record that is acknowledged or read. Prints what bench/times.h says. */
#include "bench/times.h"

#include <librdkafka/rdkafka.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#define RECORD_SIZE_MAX 8192u
#define AT_ONCE 4096u /* records taken from the consumer's queue */

static struct times times;
static uint64_t begin_ns, count;

static void check(int failed, const char *what)
{
	if (!failed)
		return;
	fprintf(stderr, "bench_kafka: %s\n", what);
	exit(1);
}

static void set(rd_kafka_conf_t *settings, const char *name, const char *value)
{
	char flaw[256];
	check(rd_kafka_conf_set(settings, name, value, flaw, sizeof flaw) != RD_KAFKA_CONF_OK, flaw);
}

static rd_kafka_t *open_client(rd_kafka_type_t type, rd_kafka_conf_t *settings, char **argv)
{
	static const char *const files[][2] = {{"ssl.ca.location", "ca.pem"},
	                                       {"ssl.certificate.location", "cert.pem"},
	                                       {"ssl.key.location", "key.pem"}};
	char text[PATH_MAX];
	set(settings, "bootstrap.servers", argv[2]);
	set(settings, "security.protocol", "ssl");
	/* librdkafka 2.0 cannot match an address against a certificate. */
	set(settings, "ssl.endpoint.identification.algorithm", "none");
	for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
		snprintf(text, sizeof text, "%s/%s", argv[3], files[i][1]);
		set(settings, files[i][0], text);
	}
	rd_kafka_t *client = rd_kafka_new(type, settings, text, sizeof text);
	check(client == NULL, text);
	return client;
}

static void take(const rd_kafka_message_t *message)
{
	check(message->err != RD_KAFKA_RESP_ERR_NO_ERROR, rd_kafka_err2str(message->err));
	if (count++ == 0)
		begin_ns = times_now_ns();
}

static void on_delivered(rd_kafka_t *client, const rd_kafka_message_t *message, void *arg)
{
	take(message);
	if (count % 64 == 0)
		times_add(&times, (uint64_t)rd_kafka_message_latency(message));
}

static void produce(char **argv, long partitions)
{
	static char record[RECORD_SIZE_MAX];
	const size_t size = strtoul(argv[6], NULL, 10);
	const double seconds = strtod(argv[8], NULL);
	rd_kafka_conf_t *settings = rd_kafka_conf_new();
	check(size > sizeof record, "the records are too large");
	set(settings, "enable.idempotence", "true");
	set(settings, "queue.buffering.max.messages", argv[7]);
	rd_kafka_conf_set_dr_msg_cb(settings, on_delivered);
	rd_kafka_t *client = open_client(RD_KAFKA_PRODUCER, settings, argv);
	rd_kafka_topic_t *topic = rd_kafka_topic_new(client, argv[4], NULL);
	for (long sent = 0; count == 0 || (double)(times_now_ns() - begin_ns) < seconds * 1e9;) {
		while (rd_kafka_produce(topic, (int32_t)(sent % partitions), 0, record, size, NULL, 0, NULL) == 0)
			sent++;
		check(rd_kafka_last_error() != RD_KAFKA_RESP_ERR__QUEUE_FULL, rd_kafka_err2str(rd_kafka_last_error()));
		rd_kafka_poll(client, 1);
	}
}

static void consume(char **argv, long partitions)
{
	static rd_kafka_message_t *messages[AT_ONCE];
	const uint64_t wanted = strtoull(argv[6], NULL, 10);
	rd_kafka_conf_t *settings = rd_kafka_conf_new();
	/* Else it rests for a second whenever 100,000 records wait in its queue. */
	set(settings, "queued.min.messages", "10000000");
	set(settings, "queued.max.messages.kbytes", "2000000");
	rd_kafka_t *client = open_client(RD_KAFKA_CONSUMER, settings, argv);
	rd_kafka_topic_t *topic = rd_kafka_topic_new(client, argv[4], NULL);
	rd_kafka_queue_t *queue = rd_kafka_queue_new(client);
	for (int32_t i = 0; i < partitions; i++)
		check(rd_kafka_consume_start_queue(topic, i, 0, queue) != 0, "a partition cannot be read");
	while (count < wanted) {
		const ssize_t got = rd_kafka_consume_batch_queue(queue, 20000, messages,
		                                                 wanted - count < AT_ONCE ? wanted - count : AT_ONCE);
		check(got <= 0, "no records come");
		for (ssize_t i = 0; i < got; i++) {
			take(messages[i]);
			rd_kafka_message_destroy(messages[i]);
		}
	}
}

int main(int argc, char **argv)
{
	const long partitions = argc > 5 ? strtol(argv[5], NULL, 10) : 0;
	check(partitions <= 0 || argc != (argv[1][0] == 'p' ? 9 : 7),
	      "the arguments are told at the beginning of bench/kafka.c");
	(argv[1][0] == 'p' ? produce : consume)(argv, partitions);
	times_print(&times, (double)count * 1e9 / (double)(times_now_ns() - begin_ns));
	fflush(stdout);
	_Exit(0); /* the client's threads are still at work */
}
