"""A Kafka client of a fault test. It runs until its stop file is there, and notes all that it learns (kafka_check.py).

    kafka_client.py producer|consumer|visitor BROKERS TLS HISTORY CLIENT SEED STOP

A producer is idempotent and never gives a record up. A consumer is a member of the group, commits what it has read,
and now and then leaves and joins again. It has no policy for resets, so a reset is an error. A visitor is an idempotent
producer with a topic of its own, which it fills, reads back and removes, again and again.
"""

import itertools
import os
import random
import sys
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

import records
from kafka_check import GROUP, PARTITIONS, TOPIC, digest
from machine import until

CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
PAUSE_S = 0.005  # between a producer's records: short enough to keep several requests in flight
FLUSH_S = 100
VISITED = "visited"
COMMIT_S = 0.3
MEMBERSHIP_S = 60  # at most, until a consumer leaves and joins again
# What a request for the group's offsets may come to during an election. The rebalance after it asks again.
PASSING = (KafkaError._TIMED_OUT, KafkaError._TIMED_OUT_QUEUE, KafkaError._TRANSPORT, KafkaError.NOT_COORDINATOR)


def connection_settings(brokers, tls):
    return {"bootstrap.servers": brokers, "security.protocol": "ssl", "ssl.ca.location": f"{tls}/ca.pem",
            "ssl.certificate.location": f"{tls}/cert.pem", "ssl.key.location": f"{tls}/key.pem",
            "reconnect.backoff.max.ms": 500, "log_level": 2}


class Client:
    """Its settings, its history, its dice."""

    def __init__(self, brokers, tls, history, client, seed, stop):
        self.client, self.stop = int(client), stop
        self.dice = random.Random(f"{seed} kafka {client}")
        self.history = open(history, "w", encoding="utf-8", buffering=1)
        self.settings = {**connection_settings(brokers, tls), "error_cb": self.on_error}
        self.positions = {}  # partition -> the next offset, where that is not committed yet

    def note(self, kind, *words):
        """A line of its history."""
        print(kind, time.monotonic_ns(), *words, file=self.history)

    def stopping(self):
        return os.path.exists(self.stop)

    def on_error(self, error):
        """The library overcomes all but fatal errors by itself."""
        if error.fatal():
            self.note("error", error)

    def produce(self):
        """Numbers its records in each partition."""
        producer = Producer({**self.settings, "enable.idempotence": True, "message.timeout.ms": 0, "linger.ms": 1,
                             "compression.type": self.dice.choice(CODECS)})
        counts, due = [0] * PARTITIONS, time.monotonic()
        while not self.stopping():
            for _ in range(self.dice.randrange(200) if self.dice.random() < 0.002 else 1):
                partition = self.dice.randrange(PARTITIONS)
                size = self.dice.randrange(records.SIZE_MIN, 50_000 if self.dice.random() < 0.001 else 200)
                value = records.payload(self.client, counts[partition], partition, size)
                producer.produce(TOPIC, value, key=digest(value), headers={"size": str(size)}, partition=partition,
                                 on_delivery=self.on_delivery)
                counts[partition] += 1
            due = max(due, time.monotonic()) + PAUSE_S
            while (left := due - time.monotonic()) > 0:
                producer.poll(max(left, 0.001))
        if producer.flush(FLUSH_S) > 0:
            self.note("error", len(producer), "records are never answered")

    def on_delivery(self, error, message):
        if error:
            self.note("error", error)
        else:
            offset = message.offset()
            self.note("acknowledged", message.partition(), -1 if offset is None else offset, digest(message.value()))

    def insist(self, request, done):
        """Repeats a request about the visited topic until it succeeds, or has the error that says that it has."""
        def succeeds():
            admin = AdminClient(self.settings)  # an old one keeps asking the controller that it knew first
            error = request(admin)[VISITED].exception()
            return error is None or error.args[0].code() == done
        until(succeeds, 10 * FLUSH_S, "the visited topic is created or removed")

    def visit(self):
        """Each round begins without a row in the table of producers, and with several batches in flight."""
        # A client that has seen the topic missing would otherwise not look again for five minutes.
        settings = {**self.settings, "topic.metadata.refresh.interval.ms": 1000}
        producer = Producer({**settings, "enable.idempotence": True, "message.timeout.ms": 0,
                             "batch.num.messages": 2, "topic.metadata.propagation.max.ms": 1000 * FLUSH_S})
        consumer = Consumer({**settings, "group.id": VISITED, "enable.auto.commit": False,
                             "enable.partition.eof": True, "fetch.wait.max.ms": 50})
        for turn in itertools.takewhile(lambda _: not self.stopping(), itertools.count()):
            self.insist(lambda admin: admin.create_topics([NewTopic(VISITED, 1)]), KafkaError.TOPIC_ALREADY_EXISTS)
            sent, errors, found = [b"%d %d" % (turn, i) for i in range(20)], [], []
            for value in sent:
                producer.produce(VISITED, value, partition=0, on_delivery=lambda error, _: errors.append(error))
            producer.flush(FLUSH_S)
            consumer.assign([TopicPartition(VISITED, 0, 0)])
            while not ((message := consumer.poll()).error() and message.error().code() == KafkaError._PARTITION_EOF):
                found += [] if message.error() else [message.value()]
            consumer.unassign()
            if errors != [None] * len(sent) or found != sent:
                self.note("error", f"the visitor was told {errors}, and its topic has {found}")
            self.note("visited", 0)
            self.insist(lambda admin: admin.delete_topics([VISITED]), KafkaError.UNKNOWN_TOPIC_OR_PART)
        os._exit(0)  # the library can hang when it closes a client whose topic is gone

    def consume(self):
        """One membership."""
        consumer = Consumer({**self.settings, "group.id": GROUP, "auto.offset.reset": "error",
                             "enable.auto.commit": False, "session.timeout.ms": 10_000, "heartbeat.interval.ms": 500})
        consumer.subscribe([TOPIC], on_assign=self.on_assign, on_revoke=lambda *_: self.positions.clear())
        end, due = time.monotonic() + self.dice.uniform(1, MEMBERSHIP_S), 0
        while not self.stopping() and time.monotonic() < end:
            message = consumer.poll(0.1)
            if message is not None:
                self.take(message)
            if self.positions and time.monotonic() > due:
                self.commit(consumer)
                due = time.monotonic() + COMMIT_S
        consumer.close()

    def on_assign(self, _, partitions):
        self.positions.clear()
        for one in partitions:
            self.note("assigned", one.partition)

    def take(self, message):
        """A record, or an error that the library passes on."""
        error, value = message.error(), message.value()
        if error:
            self.note("delayed" if error.code() in PASSING else "error", error)
        elif message.key() != digest(value).encode() or message.headers() != [("size", b"%d" % len(value))]:
            self.note("error", f"record {message.offset()} of {message.partition()} has another key or other headers")
        else:
            self.note("read", message.partition(), message.offset(), digest(value))
            self.positions[message.partition()] = message.offset() + 1

    def commit(self, consumer):
        """A commit that fails is repeated with the next one, unless the partition is revoked."""
        offsets = [TopicPartition(TOPIC, *position) for position in self.positions.items()]
        try:
            answers = consumer.commit(offsets=offsets, asynchronous=False)
        except KafkaException:
            return
        for one in answers:
            if one.error is None:
                self.note("committed", one.partition, one.offset)
                del self.positions[one.partition]


def main():
    kind, *arguments = sys.argv[1:]
    client = Client(*arguments)
    while not client.stopping():
        {"producer": client.produce, "consumer": client.consume, "visitor": client.visit}[kind]()


if __name__ == "__main__":
    main()
