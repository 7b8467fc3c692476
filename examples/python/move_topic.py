#!/usr/bin/env python3
"""Moves a topic and its consumer groups from Kafka to clog. It needs confluent-kafka.

    move_topic.py KAFKA CLOG TOPIC [GROUP...]

It copies records until you press Enter, then copies the rest and sets each group's offsets.
../../docs/operate/from-kafka.md has the steps."""

import select
import sys
from typing import Any

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer, TopicPartition

if len(sys.argv) < 4:
    sys.exit(__doc__)
source, target, topic, *groups = sys.argv[1:]
# Add your login settings to these two.
kafka: dict[str, Any] = {"bootstrap.servers": source}
clog: dict[str, Any] = {"bootstrap.servers": target}
quiet: dict[str, Any] = {"group.id": "move", "enable.auto.commit": False}
reader = Consumer({**kafka, **quiet, "enable.partition.eof": True, "auto.offset.reset": "error"})
checker = Consumer({**clog, **quiet})
writer = Producer({**clog, "enable.idempotence": True, "enable.gapless.guarantee": True, "message.max.bytes": 1 << 21})


def partitions(client: Consumer) -> list[int]:
    return sorted(client.list_topics(timeout=60).topics[topic].partitions)


def bounds(client: Consumer) -> list[tuple[int, int]]:
    """The first and the next offset of each partition."""
    return [client.get_watermark_offsets(TopicPartition(topic, p), timeout=60) for p in partitions(client)]


def report(error: KafkaError | None, record: Message | None) -> None:
    if error:
        raise KafkaException(error)


reached = [first for first, _ in bounds(reader)]
if bounds(checker) != [(0, 0)] * len(reached):
    sys.exit(f"create {topic} in clog, empty and with {len(reached)} partitions")
reader.assign([TopicPartition(topic, p, first) for p, first in enumerate(reached)])
runs: list[list[range]] = [[] for _ in reached]  # for each partition, the offsets that were copied
ends: list[tuple[int, int]] = []  # the bounds at which to stop, once Enter has been pressed
while not ends or any(at < end for at, (_, end) in zip(reached, ends)):
    for record in reader.consume(1000, 0.2):
        p, offset, error = record.partition(), record.offset(), record.error()
        if error and error.code() != KafkaError._PARTITION_EOF:
            raise KafkaException(error)
        reached[p] = offset if error else offset + 1
        if not error:
            writer.produce(topic, record.value(), record.key(), p, report, timestamp=max(record.timestamp()[1], 0),
                           headers=record.headers() or [])
            start = runs[p].pop().start if runs[p] and runs[p][-1].stop == offset else offset
            runs[p].append(range(start, offset + 1))
    writer.flush()
    print("copied up to", reached, end="\r")
    if not ends and select.select([sys.stdin], [], [], 0)[0]:
        ends = bounds(reader)
print()
for group in groups:
    old, new = (Consumer({**cluster, **quiet, "group.id": group}) for cluster in (kafka, clog))
    for place in old.committed([TopicPartition(topic, p) for p in range(len(runs))], timeout=60):
        if place.offset >= 0:
            handled = sum(len(range(run.start, min(run.stop, place.offset))) for run in runs[place.partition])
            done, = new.commit(offsets=[TopicPartition(topic, place.partition, handled)], asynchronous=False)
            report(done.error, None)
            print(f"{group}: partition {place.partition} resumes at {handled}, formerly {place.offset}")
