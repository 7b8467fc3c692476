"""Compacted topics: their settings, and what Kafka's clients read after a pass."""

import json
import os
import subprocess

import confluent_kafka
import kafka
from confluent_kafka.admin import ConfigResource, NewPartitions
from kafka.protocol.admin import CreateTopicsRequest, DescribeConfigsRequest

import search_path  # noqa: F401
from cluster import clog
from kafka_admin import AdminTest, outcome
from kafka_clients import HERE, as_json
from kafka_groups import GRPC, QUICK, Group
from kafka_raw import ADDRESS, Raw, batch, record
from member import main, read
from users import write
from wait import until

SET, DELETE, APPEND, SUBTRACT = range(4)
POLICY, LAG, HOUR, DAY = "cleanup.policy", "min.compaction.lag.ms", 3_600_000, 86_400_000
TIME_MS = 1_600_000_000_000
# Key and value, by offset.
WRITTEN = [(b"a", b"1"), (b"b", b"1"), (b"", b"empty key"), (b"c", b"1"), (b"a", b"2"), (b"a", b"3"), (b"b", None),
           (b"c", b"2"), (b"a", b""), (b"c", b"3"), (b"d", b"last")]
KEPT = [2, 6, 8, 9, 10]


class Compacted(AdminTest):
    options = ("--grpc", GRPC)

    def logs_have(self, name="t"):
        """The flags and the retention of the topic's two first partitions, which must agree."""
        one, other = ([read(self.member.path(log, file)).decode().strip()
                       for file in ("compact", "expire_keys", "retention")] for log in (name, name + "@1"))
        self.assertEqual(one, other)
        return one

    def shown(self):
        found = self.settings()
        return found[POLICY], int(found["retention.ms"]), int(found.get(LAG, -1))

    def edit(self, *edits):
        self.assertEqual(self.raw.edit("t", *edits), (0, None))
        return self.shown()

    def test_settings(self):
        none = read(self.member.path("log/retention")).decode().strip()
        # As Quix Streams sends them. Under plain compact they have no effect in Kafka.
        self.assertIsNone(self.create("t", 1, cleanup_policy="compact", retention_ms="1", retention_bytes="1"))
        self.assertIsNone(outcome(self.admin.create_partitions([NewPartitions("t", 2)])))
        self.assertEqual((self.logs_have(), self.shown()), (["1", "0", none], ("compact", 1, HOUR)))
        self.assertEqual(self.edit((LAG, SET, str(DAY)), ("segment.ms", SET, "1")), ("compact", 1, DAY))
        self.assertIsNone(outcome(self.admin.alter_configs([ConfigResource("topic", "t", self.settings())])))
        for edit, words in [((POLICY, SET, "compacted"), "or 'compact,delete'"), ((LAG, SET, "-1"), "integer"),
                            (("delete.retention.ms", SET, "1d"), "integer")]:
            self.refused(self.raw.edit("t", edit), 40, words)
        self.refused(outcome(self.admin.alter_configs([ConfigResource("topic", "t", {"retention.ms": "1"})])),
                     "INVALID_CONFIG", "missing cleanup.policy")
        self.assertEqual(self.logs_have(), ["1", "0", "age=1d"])
        self.assertEqual(self.edit((POLICY, DELETE, None), (LAG, DELETE, None)), ("delete", -1, -1))
        self.assertEqual(self.logs_have(), ["0", "0", none])
        self.assertEqual(self.edit(("retention.ms", SET, str(DAY))), ("delete", DAY, -1))
        self.assertEqual(self.edit((POLICY, APPEND, "compact")), ("delete,compact", DAY, HOUR))
        self.assertEqual(self.logs_have(), ["1", "1", "age=1d"])
        self.assertEqual(self.edit((POLICY, SUBTRACT, "delete")), ("compact", DAY, HOUR))
        self.assertEqual(self.logs_have(), ["1", "0", none])
        write(self.member.path("t@1/compact"), b"0")
        self.assertEqual((self.shown()[0], self.settings()["clog.retention.mixed"]), ("delete", "true"))
        # As Kafka Streams sends them for a window, but in the other order.
        self.assertIsNone(self.create("tw", 1, cleanup_policy="delete, compact", retention_ms=str(DAY),
                                      message_timestamp_type="CreateTime", delete_retention_ms=str(DAY)))
        self.assertIsNone(outcome(self.admin.create_partitions([NewPartitions("tw", 2)])))
        self.assertEqual(self.logs_have("tw"), ["1", "1", "age=1d"])
        self.refused(self.create("tx", 5000, cleanup_policy="compact"), "POLICY_VIOLATION", "counts twice")
        self.assertEqual(self.logs(), ["t", "t@1", "tw", "tw@1"])
        self.check_creators_wait_for_each_other()

    def check_creators_wait_for_each_other(self):
        clients = [Raw() for _ in range(4)]
        sent = [client.send(CreateTopicsRequest[0]([("ty", 3, 1, [], [(POLICY, "compact")])], 0)) for client in clients]
        codes = []
        for client, one in zip(reversed(clients), reversed(sent)):
            self.addCleanup(client.close)
            codes.append(client.receive(*one).topic_errors[0][1])
            found = client.ask(DescribeConfigsRequest[0]([(2, "ty", [POLICY])])).resources[0]
            self.assertEqual([entry[:2] for entry in found[4]], [(POLICY, "compact")])
        self.assertEqual(sorted(codes), [0, 36, 36, 36])

    def offsets(self, offset, **limits):
        (error, end, records), = self.raw.fetch("t", offset, **limits)
        self.assertEqual((error, end), (0, len(WRITTEN)))
        return [one.offset for one in records]

    def test_clients_read_kept_records(self):
        self.assertIsNone(self.create("t", 1, cleanup_policy="compact"))
        self.assertEqual(self.raw.produce("t", batch(record(b"x", b"k"), record(b"no key"))), (87, -1))
        self.assert_told(self.member, "every record needs a key")
        self.assertEqual(self.raw.produce("t", batch(*(record(value, key, [(b"h", b"%d" % i)], i)
                                                       for i, (key, value) in enumerate(WRITTEN)), time_ms=TIME_MS)),
                         (0, 0))
        self.run_program([clog(), "--server", GRPC, "log", "compact", "t"], quiet=False)
        until(lambda: read(self.member.path("t/first")) == b"10\n", what="the pass is over")
        for offset in range(len(WRITTEN)):
            later = [kept for kept in KEPT if kept >= offset]
            self.assertEqual(self.offsets(offset, each=1), later[:1])
            found = self.offsets(offset)
            self.assertEqual(found, later[:max(len(found), 1)])
        self.assertEqual([self.raw.offset("t", time_ms) for time_ms in (-2, TIME_MS, TIME_MS + len(WRITTEN))],
                         [(0, -1, 0), (0, TIME_MS + 2, 2), (0, -1, -1)])
        self.shell("echo 1 > mnt/t/append_time")
        _, appended_ms, offset = self.raw.offset("t", 0)
        self.assertEqual((offset, self.raw.offset("t", appended_ms + 1)), (2, (0, -1, -1)))
        self.shell("echo 0 > mnt/t/append_time")
        self.check_clients([(*WRITTEN[i], [("h", b"%d" % i)], TIME_MS + i) for i in KEPT])
        self.check_commits()
        self.check_deleting()

    def check_clients(self, expected):
        node = self.spawn(["node", HERE + "/kafka_js.js", ADDRESS, "t", str(len(KEPT))], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE)
        with node.stdin:
            node.stdin.write(b"[]")
        self.assertEqual(self.shell(f"kcat -q -b {ADDRESS} -C -t t -o 3 -e -X fetch.wait.max.ms=10 -f '%o %S;'"),
                         b"6 -1;8 0;9 1;10 4;")
        consumer = confluent_kafka.Consumer({"bootstrap.servers": ADDRESS, "group.id": "c", **QUICK})
        consumer.assign([confluent_kafka.TopicPartition("t", 0)])
        found = consumer.consume(len(KEPT), 30)
        consumer.close()
        self.assertEqual([one.offset() for one in found], KEPT)
        self.assertEqual([(one.key(), one.value(), one.headers(), one.timestamp()[1]) for one in found], expected)
        consumer = kafka.KafkaConsumer("t", bootstrap_servers=ADDRESS, auto_offset_reset="earliest",
                                       consumer_timeout_ms=30000)
        found = [next(consumer) for _ in KEPT]
        consumer.close()
        self.assertEqual([one.offset for one in found], KEPT)
        self.assertEqual([(one.key, one.value, one.headers, one.timestamp) for one in found], expected)
        with node.stdout:
            self.assertEqual(json.loads(node.stdout.read()), as_json(expected))

    def check_commits(self):
        group = Group(self)
        self.assertEqual((group.commit(7), group.offset()), ([0], (7, 0)))
        os.mkdir(self.member.path("t/readers/own"))
        group = Group(self, "own")
        for committed, stored in (3, 3), (-1, 3), (-2, 0):
            self.assertEqual((group.commit(committed), group.offset()), ([0], (stored, 0)))

    def check_deleting(self):
        self.assertEqual(self.raw.delete_records("t", 7), (44, -1))
        self.assert_told(self.member, "cannot trim a compacted log, because keys could lose their current values")
        self.edit((POLICY, APPEND, "delete"))
        self.assertEqual(self.raw.delete_records("t", 7), (0, 7))
        self.assertEqual((self.raw.offset("t", -2)[2], self.raw.fetch("t", 6)), (7, [(1, -1, [])]))
        self.edit((POLICY, SET, "delete"))
        self.assertEqual(self.offsets(7, each=1), [8])
        self.edit((POLICY, SET, "compact"))
        self.assertEqual((self.raw.delete_topic("t"), self.logs()), (0, []))


if __name__ == "__main__":
    main()
