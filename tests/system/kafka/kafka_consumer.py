"""A member of a group, with its client's default settings. It commits whatever it gets, and prints what happens.

    kafka_consumer.py librdkafka|kafka-python SERVERS TOPIC
"""

import sys

import confluent_kafka
import kafka


def tell(*words):
    print(*words, flush=True)


def run_librdkafka(servers, topic):
    consumer = confluent_kafka.Consumer({"bootstrap.servers": servers, "group.id": "librdkafka", "log_level": 0})
    consumer.subscribe([topic], on_assign=lambda *_: tell("rebalance"))
    while True:
        records = [one for one in consumer.consume(100, 0.05) if not one.error()]
        for one in records:
            tell("record", one.value().decode().strip())
        try:
            if records:
                consumer.commit(asynchronous=False)
        except confluent_kafka.KafkaException as error:
            # Its automatic commit may have been faster.
            if error.args[0].code() != confluent_kafka.KafkaError._NO_OFFSET:
                tell("raised", error)


class Listener(kafka.ConsumerRebalanceListener):
    def on_partitions_revoked(self, revoked):
        pass

    def on_partitions_assigned(self, assigned):
        tell("rebalance")


def run_kafka_python(servers, topic):
    consumer = kafka.KafkaConsumer(bootstrap_servers=servers.split(","), group_id="kafka-python")
    consumer.subscribe([topic], listener=Listener())
    while True:
        records = [one for some in consumer.poll(50).values() for one in some]
        for one in records:
            tell("record", one.value.decode().strip())
        try:
            if records:
                consumer.commit()
        except kafka.errors.KafkaError as error:
            tell("raised", repr(error))


if __name__ == "__main__":
    {"librdkafka": run_librdkafka, "kafka-python": run_kafka_python}[sys.argv[1]](*sys.argv[2:])
