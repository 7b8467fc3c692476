/* Loads a Kafka listener through librdkafka, under TLS with the certificates in a folder.
 *
 *   bench_librdkafka HOST:PORT TLS TOPIC PARTITIONS SIZE SECONDS
 *
 * It is an idempotent producer with otherwise default settings, and gives each record to the next partition.
 * The clock starts with the first record that is acknowledged. Prints what bench/times.h says. */
#include "bench/times.h"

#include <librdkafka/rdkafka.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#define RECORD_SIZE_MAX 8192u

static struct times times;
static uint64_t begin_ns, count;

static void check(int failed, const char *what)
{
	if (!failed)
		return;
	fprintf(stderr, "bench_librdkafka: %s\n", what);
	exit(1);
}

static void set(rd_kafka_conf_t *settings, const char *name, const char *value)
{
	char flaw[256];
	check(rd_kafka_conf_set(settings, name, value, flaw, sizeof flaw) != RD_KAFKA_CONF_OK, flaw);
}

static rd_kafka_t *open_client(rd_kafka_conf_t *settings, char **argv)
{
	static const char *const files[][2] = {{"ssl.ca.location", "ca.pem"},
	                                       {"ssl.certificate.location", "cert.pem"},
	                                       {"ssl.key.location", "key.pem"}};
	char text[PATH_MAX];
	set(settings, "bootstrap.servers", argv[1]);
	set(settings, "security.protocol", "ssl");
	/* librdkafka 2.0 cannot match an address against a certificate. */
	set(settings, "ssl.endpoint.identification.algorithm", "none");
	for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
		snprintf(text, sizeof text, "%s/%s", argv[2], files[i][1]);
		set(settings, files[i][0], text);
	}
	rd_kafka_t *client = rd_kafka_new(RD_KAFKA_PRODUCER, settings, text, sizeof text);
	check(client == NULL, text);
	return client;
}

static void on_delivered(rd_kafka_t *client, const rd_kafka_message_t *message, void *arg)
{
	check(message->err != RD_KAFKA_RESP_ERR_NO_ERROR, rd_kafka_err2str(message->err));
	if (count++ == 0)
		begin_ns = times_now_ns();
	if (count % 64 == 0)
		times_add(&times, (uint64_t)rd_kafka_message_latency(message));
}

static void produce(char **argv, long partitions)
{
	static char record[RECORD_SIZE_MAX];
	const size_t size = strtoul(argv[5], NULL, 10);
	const double seconds = strtod(argv[6], NULL);
	rd_kafka_conf_t *settings = rd_kafka_conf_new();
	check(size > sizeof record, "the records are too large");
	set(settings, "enable.idempotence", "true");
	rd_kafka_conf_set_dr_msg_cb(settings, on_delivered);
	rd_kafka_t *client = open_client(settings, argv);
	rd_kafka_topic_t *topic = rd_kafka_topic_new(client, argv[3], NULL);
	for (long sent = 0; count == 0 || (double)(times_now_ns() - begin_ns) < seconds * 1e9;) {
		while (rd_kafka_produce(topic, (int32_t)(sent % partitions), 0, record, size, NULL, 0, NULL) == 0)
			sent++;
		check(rd_kafka_last_error() != RD_KAFKA_RESP_ERR__QUEUE_FULL, rd_kafka_err2str(rd_kafka_last_error()));
		rd_kafka_poll(client, 1);
	}
}

int main(int argc, char **argv)
{
	const long partitions = argc == 7 ? strtol(argv[4], NULL, 10) : 0;
	check(partitions <= 0, "the arguments are told at the beginning of bench/librdkafka.c");
	produce(argv, partitions);
	times_print(&times, (double)count * 1e9 / (double)(times_now_ns() - begin_ns));
	fflush(stdout);
	_Exit(0); /* the client's threads are still at work */
}
