"""Topics, their partitions and their retention, as Kafka's administrative clients change them."""

import contextlib
import os
import struct
import subprocess

from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient, ConfigResource, NewPartitions, NewTopic
from kafka import admin
from kafka.protocol.metadata import MetadataRequest

import search_path  # noqa: F401
from kafka_raw import ADDRESS, PORT, Raw, batch, record
from cluster import ClusterTest
from member import MemberTest, main, read
from users import write
from wait import until


def outcome(futures):
    """The result of a call about one topic, or its error's name and sentence."""
    future, = futures.values()
    try:
        return future.result(30)
    except KafkaException as error:
        return error.args[0].name(), error.args[0].str()


class AdminTest(MemberTest):
    options = ()

    def new_member(self, name="one", *options):
        return super().new_member(name, "--kafka", ADDRESS, "--kafka-partitions", "2", "--kafka-auto-create", "no",
                                  *self.options)

    def setUp(self):
        super().setUp()
        self.admin = AdminClient({"bootstrap.servers": ADDRESS})
        self.addCleanup(delattr, self, "admin")
        self.raw = Raw()
        self.addCleanup(self.raw.close)

    def logs(self):
        return sorted(name for name in os.listdir(self.mount) if name.startswith("t"))

    def retentions(self):
        return [read(self.member.path(name, "retention")) for name in self.logs()]

    def create(self, name, partitions, only_check=False, **settings):
        settings = {key.replace("_", "."): value for key, value in settings.items()}
        return outcome(self.admin.create_topics([NewTopic(name, partitions, 3, config=settings)],
                                                validate_only=only_check))

    def settings(self, kind="topic", name="t"):
        found = outcome(self.admin.describe_configs([ConfigResource(kind, name)]))
        return {key: entry.value for key, entry in found.items()}

    def refused(self, found, code, words):
        self.assertEqual(found[0], code, found)
        self.assertIn(words, found[1])


class Topics(AdminTest):
    def test_a_topic_is_created_grown_and_deleted(self):
        self.assertEqual(self.raw.topic("t")[0], 3)
        self.assertIsNone(self.create("t", 3, only_check=True))
        self.assertEqual(self.logs(), [])
        self.assertIsNone(self.create("t", -1, retention_ms="3600000", segment_bytes="1000", cleanup_policy="delete"))
        self.assertEqual(self.logs(), ["t", "t@1"])
        self.assertIsNone(outcome(self.admin.create_partitions([NewPartitions("t", 3)])))
        self.assertEqual(len(self.admin.list_topics(timeout=30).topics["t"].partitions), 3)
        write(self.member.path("log/retention"), b"age=1h")
        self.assertEqual(self.retentions(), [read(self.member.path("log/retention"))] * 3)
        for partition in range(3):
            self.assertEqual(self.raw.produce("t", batch(record(b"a"), record(b"b")), partition=partition), (0, 0))
        self.assertEqual([self.raw.delete_records("t", offset) for offset in (1, 0, 3, -2, -1)],
                         [(0, 1), (0, 1), (1, -1), (1, -1), (0, 2)])
        self.assertEqual(self.raw.delete_records("t", 0, partition=3), (3, -1))
        self.assertIsNone(outcome(self.admin.delete_topics(["t"])))
        self.assertEqual(self.logs(), [])
        self.assertEqual(outcome(self.admin.delete_topics(["t"]))[0], "UNKNOWN_TOPIC_OR_PART")

    def test_settings_are_shown_replaced_and_edited(self):
        def limits():
            found = self.settings()
            self.assertEqual(len(set(self.retentions())), 1)
            return found["retention.ms"], found["retention.bytes"]
        self.create("t", 2, retention_ms="5000", retention_bytes="0")
        self.assertEqual(limits(), ("5000", "0"))
        self.assertEqual(self.raw.edit("t", ("retention.bytes", 0, "4096")), (0, None))
        self.assertEqual(limits(), ("5000", "4096"))
        self.assertIsNone(outcome(self.admin.alter_configs([ConfigResource("topic", "t", self.settings())])))
        self.assertEqual(self.raw.edit("t", ("retention.ms", 1, None)), (0, None))
        self.assertEqual(self.raw.edit("t", ("retention.bytes", 0, "1"), ("retention.ms", 2, "1")),
                         (40, "retention.ms does not support this operation; use SET or DELETE"))
        self.assertEqual(limits(), ("-1", "4096"))
        outcome(self.admin.alter_configs([ConfigResource("topic", "t", {"retention.ms": str(2 ** 63 - 1)})]))
        self.assertEqual(limits(), (str(2 ** 63 - 1), "-1"))
        self.assertEqual(self.retentions(), [b"all\n"] * 2)
        broker = str(self.admin.list_topics(timeout=30).controller_id)
        self.assertEqual(self.settings("broker", broker)["num.partitions"], "2")
        self.refused(outcome(self.admin.alter_configs([ConfigResource("broker", broker, {"a": "b"})])),
                     "INVALID_CONFIG", "use clogd's options")

    def test_refusals_say_why_and_change_nothing(self):
        self.refused(self.create("t", 1, cleanup_policy="keep"), "INVALID_CONFIG",
                     "'delete', 'compact' or 'compact,delete'")
        self.refused(self.create("t", 1, retention_ms="1h"), "INVALID_CONFIG", "integer")
        self.refused(self.create("t", 1, colour="red"), "INVALID_CONFIG", "colour is not a known")
        self.refused(self.create("t", 10001), "INVALID_PARTITIONS", "1 to 10,000")
        self.refused(self.create("status", 1), "TOPIC_EXCEPTION", "reserved")
        self.refused(self.create("t@1", 1), "TOPIC_EXCEPTION", "1 to 249")
        self.assertEqual(self.logs(), [])
        self.create("t", 2)
        self.refused(self.create("t", 3), "TOPIC_ALREADY_EXISTS", "exists")
        self.refused(self.create("tt", 9999), "POLICY_VIOLATION", "too many logs (at most 10,000")
        self.refused(outcome(self.admin.create_partitions([NewPartitions("t", 2)])), "INVALID_PARTITIONS", "already")
        os.mkdir(self.member.path("log/readers/r"))
        write(self.member.path("log/readers/r/delivery"), b"attempts=1 dead_letter=t")
        for name, topic, reason in ("t@1", "t", "its dead letters to"), ("log", "log", "cannot be removed"):
            write(self.member.path(name, "append"), b"stays")
            self.assertEqual(outcome(self.admin.delete_topics([topic]))[0], "POLICY_VIOLATION")
            self.assert_told(self.member, reason)
            self.assertEqual(read(self.member.path(name, "stream")), b"stays")

    def test_a_busy_producer_does_not_keep_a_topic_alive(self):
        self.create("t", 2)
        lines = self.spawn(["yes"], stdout=subprocess.PIPE)
        with lines.stdout:
            self.spawn(["kcat", "-P", "-b", ADDRESS, "-t", "t", "-X", "queue.buffering.max.messages=100",
                        "-X", "linger.ms=0"], stdin=lines.stdout, stderr=subprocess.DEVNULL)
        until(lambda: any(int(read(self.member.path(name, "next"))) > 0 for name in self.logs()))
        self.assertIsNone(outcome(self.admin.delete_topics(["t"])))
        self.assertEqual(self.logs(), [])


class Three(ClusterTest):
    certificates = False

    def add_member(self, number, *more):
        return super().add_member(number, "--kafka", f"{self.net}.{number}:{PORT}", *more)

    def test_a_follower_sends_the_client_to_the_leader(self):
        number = 3 if self.leading() is self.members[1] else 2
        raw = Raw(f"{self.net}.{number}")
        self.addCleanup(raw.close)
        self.assertEqual(raw.create_topic("t"), 41)
        client = admin.KafkaAdminClient(bootstrap_servers=f"{self.net}.{number}:{PORT}")
        self.addCleanup(client.close)
        client.create_topics([admin.NewTopic("t", -1, -1, {0: [7], 1: [8]})])
        client.create_partitions({"t": admin.NewPartitions(3)})
        self.assertEqual(raw.edit("t", ("retention.bytes", 0, "4096")), (0, None))
        found, = client.describe_configs([admin.ConfigResource("topic", "t", {"retention.bytes": None})])
        self.assertEqual([entry[:2] for entry in found.resources[0][4]], [("retention.bytes", "4096")])
        self.assertEqual(len(raw.topic("t")[1]), 3)
        client.delete_topics(["t"])
        self.assertEqual(raw.topic("t", create=False)[0], 3)

    def test_every_member_knows_all_addresses_also_after_a_hand_over(self):
        def brokers(number):
            try:
                with contextlib.closing(Raw(f"{self.net}.{number}")) as raw:
                    return sorted(broker[1:3] for broker in raw.ask(MetadataRequest[1]([])).brokers)
            except (OSError, struct.error):
                return None
        self.members[2].options += ("--kafka-advertise", "outside.test:19092")
        self.members[2].stop()
        self.members[2].launch()
        self.members[1].hand_over()
        expected = [(f"{self.net}.1", PORT), (f"{self.net}.2", PORT), ("outside.test", 19092)]
        until(lambda: all(brokers(number) == expected for number in (1, 2, 3)), what="all are listed")


if __name__ == "__main__":
    main()
