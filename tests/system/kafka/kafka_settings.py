"""A topic's settings as Kafka's tools expect them: accepted, stored, shown as its own, and passed on."""

import json
import os
import shutil

import kafka.admin
from confluent_kafka.admin import ConfigResource, NewPartitions, NewTopic
from kafka.protocol.types import Array, Boolean, Int8, Int16, Int32, Schema, String

import search_path  # noqa: F401
from cluster import clog
from kafka_admin import AdminTest, outcome
from kafka_groups import GRPC
from kafka_raw import ADDRESS
from member import main, read
from users import write

SET, DELETE, APPEND, SUBTRACT = range(4)
OWN, BROKERS = 1, 4
WEEK, LONGEST = "604800000", str(2 ** 63 - 1)
LEADERS, FOLLOWERS = (role + ".replication.throttled.replicas" for role in ("leader", "follower"))
ENFORCED = {"cleanup.policy": "delete,compact", "retention.ms": LONGEST, "retention.bytes": "-2",
            "delete.retention.ms": WEEK, "min.compaction.lag.ms": WEEK, "message.timestamp.type": "CreateTime"}
IGNORED = {LEADERS: "0:1,1:2", FOLLOWERS: "", **dict(pair.split("=") for pair in """
    compression.type=zstd compression.gzip.level=9 compression.lz4.level=9 compression.zstd.level=3
    file.delete.delay.ms=1 flush.messages=1 flush.ms=1 index.interval.bytes=4096 local.retention.bytes=-2
    local.retention.ms=1 max.compaction.lag.ms=700000000 max.message.bytes=2097152 message.downconversion.enable=true
    message.format.version="2.8\\ message.timestamp.after.max.ms=1 message.timestamp.before.max.ms=1
    message.timestamp.difference.max.ms=1 min.cleanable.dirty.ratio=0.1 min.insync.replicas=3 preallocate=true
    remote.log.copy.disable=true remote.log.delete.on.disable=true remote.storage.enable=true segment.bytes=1048576
    segment.index.bytes=1024 segment.jitter.ms=1 segment.ms=1 unclean.leader.election.enable=true""".split())}
TEXT = String("utf-8")


def fields(*kinds):
    return Schema(*((str(number), kind) for number, kind in enumerate(kinds)))


class SettingsTest(AdminTest):
    options = ("--grpc", GRPC, "--kafka-retention", "age=7d")

    def clog(self, words, **more):
        return self.run_program([clog(), "--server", GRPC, *words.split()], quiet=False, **more)

    def text(self, path):
        return read(self.member.path(path)).decode().strip()

    def shown(self, name="t", source=OWN):
        found = outcome(self.admin.describe_configs([ConfigResource("topic", name)]))
        return {key: entry.value for key, entry in found.items() if entry.source == source}

    def stored(self, name="t"):
        rows = json.loads(self.clog(f"topic show {name} --json")).get("settings", [])
        return {row["name"]: row["value"] for row in rows}

    def edit(self, *edits, name="t"):
        self.assertEqual(self.raw.edit(name, *edits), (0, None))
        return self.shown(name)

    def documentation(self):
        """By DescribeConfigs 3, which Debian's clients lack."""
        asked = fields(Array(fields(Int8, TEXT, Array(TEXT))), Boolean, Boolean).encode([[(2, "t", None)], False, True])
        entry = fields(TEXT, TEXT, Boolean, Int8, Boolean, Array(TEXT), Int8, TEXT)
        self.raw.socket.sendall(self.raw.frame(32, 3, asked))
        answer = self.raw.receive(self.raw.number, fields(Int32, Array(fields(Int16, TEXT, Int8, TEXT, Array(entry)))))
        return {entry[0]: entry[-1] for entry in answer[1][0][4]}


class Settings(SettingsTest):
    def test_every_setting_reads_back_until_the_topic_is_removed(self):
        self.assertIsNone(self.create("t", 2, **ENFORCED, **IGNORED))
        self.assertEqual(self.shown(), ENFORCED | IGNORED)
        self.assertEqual(self.stored(), ENFORCED | IGNORED)
        self.assertEqual({name for name, text in self.documentation().items() if "no effect" in (text or "")},
                         set(IGNORED))
        lines = self.clog("topic show t").decode().splitlines()
        self.assertEqual({line.split()[0] for line in lines if " none: " in line}, set(IGNORED))
        self.assertEqual(self.edit((LEADERS, APPEND, "1:2,2:3"), (LEADERS, SUBTRACT, "0:1")),
                         ENFORCED | IGNORED | {LEADERS: "1:2,2:3"})
        client = kafka.admin.KafkaAdminClient(bootstrap_servers=ADDRESS)
        self.addCleanup(client.close)
        client.alter_configs([kafka.admin.ConfigResource("topic", "t", ENFORCED)])
        self.assertEqual(self.shown(), ENFORCED)
        self.assertNotIn("kafka_refused", self.member.told())
        self.assertEqual((self.raw.delete_topic("t"), self.create("t", 1), self.shown()), (0, None, {}))

    def test_defaults_are_the_broker_s_and_the_logs_have_the_last_word(self):
        self.create("t", 2, retention_ms="-1")
        self.assertEqual(self.shown(), {"retention.ms": "-1"})
        self.assertEqual(self.edit(("retention.ms", DELETE, None)), {})
        self.assertEqual((self.shown(source=BROKERS), self.text("t@1/retention")), ({"retention.ms": WEEK}, "age=7d"))
        self.assertEqual(self.edit(("retention.ms", SET, WEEK)), {"retention.ms": WEEK})
        self.clog("topic retain t --age 1h")
        self.assertEqual((self.shown(), self.stored()), ({"retention.ms": "3600000"}, {}))
        self.edit(("cleanup.policy", SET, ""))
        self.assertEqual(self.edit(("retention.ms", SET, "1")), {"cleanup.policy": "", "retention.ms": "1"})
        self.assertEqual(self.text("t/retention"), "all")
        self.shell("mkdir mnt/t/readers/r; echo delay=8d > mnt/t/readers/r/delivery")
        self.assertIsNone(outcome(self.admin.alter_configs([ConfigResource("topic", "t", {})])))
        self.assertEqual((self.text("t/retention"), self.text("t@1/retention")), ("all", "age=7d"))
        broker = self.settings("broker", str(self.admin.list_topics(timeout=30).controller_id))
        self.assertEqual(broker, broker | {"default.replication.factor": "1", "min.insync.replicas": "1",
                                           "log.retention.hours": "168", "log.message.timestamp.type": "CreateTime"})

    def test_what_is_beyond_a_limit_is_accepted_and_reported(self):
        self.create("t", 1, cleanup_policy="compact")
        for edits in ([("segment.ms", SET, "1" * 65)], [("flush.ms", SET, "1\nA1")], [(LEADERS, SET, "1" * 1025)],
                      [(FOLLOWERS, APPEND, "0:1")] * 9):
            self.assertEqual(self.edit(*edits), {"cleanup.policy": "compact"})
            self.assert_told(self.member, edits[0][0] + " was not saved, although the request reported success: "
                             "the value may be too long")
        self.assertEqual(self.raw.delete_topic("t"), 0)
        large = {LEADERS: "1" * 1022, FOLLOWERS: "1" * 1022}  # 2 KiB
        topics = [NewTopic(f"t{number}", 1, 1, config=large) for number in range(160)]
        self.assertEqual({future.result(60) for future in self.admin.create_topics(topics).values()}, {None})
        self.assertIsNone(self.create("t", 1, segment_ms="1"))
        self.assert_told(self.member, "no room for more topic settings")
        protective = ("cleanup.policy", SET, "compact"), ("delete.retention.ms", SET, WEEK)
        self.refused(self.raw.edit("t", *protective), 44, "no room for more topic settings")
        self.assertEqual((self.shown(), self.shown("t159"), self.raw.delete_topic("t0")), ({}, large, 0))
        self.assertEqual(len(self.edit(*protective)), 2)

    def test_backups_have_them(self):
        self.edit(("segment.ms", SET, "1"), name="log")
        alone = self.clog("backup -")
        self.create("t", 2, **ENFORCED)
        self.create("u", 1, flush_ms="1")
        self.create("v", 2, flush_ms="1", retention_ms=WEEK, retention_bytes="1000000")
        self.create("w", 1, cleanup_policy="compact", min_compaction_lag_ms=WEEK)
        self.clog("backup folder")
        self.edit(("flush.ms", DELETE, None), ("flush.messages", SET, "2"), name="u")
        self.shell(f"echo k:v | kcat -P -K: -b {ADDRESS} -t u")
        self.clog("--log u backup folder")
        for words, feed, expected in (("restore -", alone, {"log": {"segment.ms": "1"}}),
                                      ("restore folder", b"", {"t": ENFORCED, "u": {"flush.messages": "2"}}),
                                      ("--log t restore folder", b"", {"t": ENFORCED, "log": {}}),
                                      ("restore folder --no-retention", b"",
                                       {"v": {"flush.ms": "1"}, "w": {"cleanup.policy": "compact"}})):
            self.member.stop()
            shutil.rmtree(self.member.data)
            self.run_program([clog(), *words.split(), self.member.data, "--name", "one"], feed, quiet=False)
            self.member.start()
            self.assertEqual({name: self.stored(name) for name in expected}, expected)

    def test_a_new_partition_gets_every_setting_but_a_plain_log_none(self):
        files = "whole_parts", "compact", "expire_keys", "append_time", "retention"
        self.create("t", 1)
        for name in files:
            write(self.member.path("t", name), b"bytes=1GiB age=1d cap=2GiB" if name == "retention" else b"1")
        self.assertIsNone(outcome(self.admin.create_partitions([NewPartitions("t", 3)])))
        self.clog("topic create t --partitions 5")
        self.shell("mkdir mnt/t@5")
        for name in files:
            self.assertEqual([self.text(f"t@{number}/{name}") for number in range(1, 5)], [self.text("t/" + name)] * 4)
            self.assertEqual(self.text("t@5/" + name), self.text("log/" + name))

    def test_the_limit_on_logs_is_checked_first_and_counts_compacted_ones_twice(self):
        self.create("t", 2, cleanup_policy="compact")
        self.refused(self.create("tu", 9997), "POLICY_VIOLATION", "too many logs (at most 10,000")
        self.clog("topic create tu --partitions 9997", status=1)
        self.assertNotIn("log=tu", self.member.told())
        self.clog("topic create u --partitions 4999", seconds=100)
        self.refused(self.raw.edit("u", ("cleanup.policy", SET, "compact")), 44, "counts as two")
        self.clog("topic retain u --compact yes", status=1)
        self.assertEqual((self.text("u/compact"), self.text("u@4998/compact")), ("0", "0"))


class FromLevel1(SettingsTest):
    level = 1

    def test_only_a_setting_that_protects_records_raises_a_cluster_that_has_some(self):
        write(self.member.path("append"), b"x")
        self.assertIsNone(self.create("t", 2, retention_ms="-1", delete_retention_ms=WEEK, **IGNORED))
        self.assert_told(self.member,
                         "ms was not saved, although the request reported success: the cluster's data format")
        self.assertEqual((self.shown(), self.text("status/level")), ({"retention.ms": "-1"}, "3"))
        self.edit(("cleanup.policy", SET, "compact"), ("min.compaction.lag.ms", SET, WEEK))
        self.assertEqual(self.text("status/level"), "4")
        self.assertEqual(self.edit(("cleanup.policy", APPEND, "delete"))["min.compaction.lag.ms"], WEEK)
        self.assertEqual((self.text("t/retention"), self.text("status/level")), ("all", "5"))

    def test_a_refused_creation_removes_the_logs_that_it_has_made(self):
        os.makedirs(self.member.path("t@2/readers/r"), exist_ok=True)
        write(self.member.path("t@2/readers/r/delivery"), b"delay=8d")
        self.refused(self.create("t", 5, segment_ms="1"), "INVALID_REQUEST", "delay")
        self.assertEqual((self.logs(), self.text("status/level")), (["t@2"], "4"))
        self.create("t", 1)
        self.refused(outcome(self.admin.create_partitions([NewPartitions("t", 5)])), "INVALID_REQUEST", "delay")
        self.assertEqual(self.logs(), ["t", "t@2"])


if __name__ == "__main__":
    main()
