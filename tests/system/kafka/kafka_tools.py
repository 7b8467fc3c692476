"""What tools that manage topics rely on: applying unchanged files drops no record, and each topic has its own id."""

import contextlib
import os
import shutil
import struct

import search_path  # noqa: F401
from cluster import ClusterTest, clog
from kafka_raw import PORT, Raw
from kafka_settings import APPEND, DELETE, SET, WEEK, SettingsTest
from kafka_tables import Code, ask
from member import main
from users import write
from wait import until

UNKNOWN_TOPIC, INVALID_FACTOR, INVALID_ASSIGNMENT, INVALID_CONFIG, NOT_CONTROLLER = 3, 38, 39, 40, 41
INVALID_REQUEST, NO_REASSIGNMENT, UNKNOWN_ID = 42, 85, 100
MONTH, NO_ID, DEFAULT = "2592000000", bytes(16), "bytes=1GiB age=7d"


def id_of(raw, name):
    return ask(raw, "Metadata", topics=[{"name": name}]).topics[0].id


def create(raw, name, **more):
    return ask(raw, "CreateTopics", topics=[{"name": name, "partitions": 2, "replicas": 1}], **more).topics[0]


class RetentionTest(SettingsTest):
    options = (*SettingsTest.options[:-1], DEFAULT)

    def apply(self, name="t", **settings):
        """Gives the error."""
        rows = [{"name": key.replace("_", "."), "value": value} for key, value in settings.items()]
        return ask(self.raw, "AlterConfigs", subjects=[{"type": 2, "name": name, "settings": rows}]).subjects[0].error

    def put(self, path, text):
        write(self.member.path(path), text.encode())

    def assert_retentions(self, *expected):
        self.assertEqual([self.text(name + "/retention") for name in self.logs()], list(expected))

    def assert_tools_keep(self, *expected):
        """One kind of tool omits what its files do not declare, and the other deletes it."""
        self.edit(("retention.ms", DELETE, None), ("retention.bytes", DELETE, None))
        self.assert_retentions(*expected)
        for settings in {"segment_ms": "1"}, {"retention_ms": None, "retention_bytes": None}, {}:
            self.assertEqual(self.apply(**settings), 0)
            self.assert_retentions(*expected)


class Retention(RetentionTest):
    def test_a_default_does_not_shorten_what_another_interface_has_set(self):
        self.clog("topic create t --partitions 3")
        self.put("t@1/retention", "bytes=2GiB age=30d")
        self.put("t@2/retention", "bytes=1MiB age=1h")
        self.assert_tools_keep("all", "bytes=2GiB age=30d", DEFAULT)
        self.assert_told(self.member, "retention.bytes keeps its value")
        self.assertEqual(self.apply(retention_ms="1000"), 0)
        self.assert_retentions("age=1s", "bytes=2GiB age=1s", "bytes=1GiB age=1s")

    def test_it_shortens_what_kafka_has_set_unless_that_was_changed_since(self):
        self.create("t", 2)
        for changed, retention, expected in (
                ("log", "all", (DEFAULT, DEFAULT)),
                ("t@1", "bytes=2GiB age=10d", (DEFAULT, "bytes=2GiB age=10d")),
                ("t@1", "age=60d", ("bytes=1GiB age=30d", "bytes=1GiB age=60d")),
                ("t", "all", ("bytes=1GiB", "bytes=1GiB age=30d"))):
            self.assertEqual(self.apply(retention_ms=MONTH, retention_bytes="-1"), 0)
            self.put(changed + "/retention", retention)
            self.assert_tools_keep(*expected)

    def test_a_compacted_topic_keeps_its_history(self):
        self.create("t", 3, cleanup_policy="compact", min_compaction_lag_ms=WEEK)
        self.put("t@1/retention", "age=30d")
        self.assertEqual(self.apply(cleanup_policy="compact,delete"), INVALID_CONFIG)
        self.assertEqual(self.apply(cleanup_policy="compact"), 0)
        self.assert_retentions("all", "age=30d", "all")
        self.put("t@2/retention", "bytes=2GiB")
        self.edit(("min.compaction.lag.ms", DELETE, None))
        self.assertEqual(self.raw.edit("t", ("cleanup.policy", APPEND, "delete"))[0], INVALID_CONFIG)
        self.assert_retentions("all", "age=30d", "bytes=2GiB")
        self.assertEqual(self.apply(cleanup_policy="delete"), 0)
        self.assert_retentions("all", "all", "all")

    def test_an_edit_changes_no_other_setting(self):
        def state():
            return [self.text(f"{log}/{name}") for log in self.logs()
                    for name in ("retention", "compact", "expire_keys", "append_time")]

        self.create("t", 3, cleanup_policy="")
        for path, text in (("t@1/compact", "1"), ("t@1/retention", "age=30d cap=2GiB"), ("t@2/append_time", "1"),
                           ("t@2/retention", "bytes=2GiB age=30d"), ("t@2/compact", "1"), ("t@2/expire_keys", "1")):
            self.put(path, text)
            before = state()
            self.edit(("segment.ms", SET, "1"), ("delete.retention.ms", DELETE, None))
            self.assertEqual(state(), before, path)
        self.edit(("retention.bytes", SET, "1048576"))
        self.assert_retentions("bytes=1MiB", "age=30d cap=2GiB", "bytes=1MiB age=30d")


class RetentionFromLevel1(RetentionTest):
    level = 1

    def test_what_kafka_has_set_below_level_5_stays_also_after_the_raise(self):
        self.put("append", "x")
        self.create("t", 1, retention_ms=MONTH, retention_bytes="-1")
        self.assert_tools_keep("age=30d")
        self.put("status/level", "5")
        self.assert_tools_keep("age=30d")


class Ids(SettingsTest):
    def look_up(self, topic_id, version=11, name=None):
        found, = ask(self.raw, "Metadata", version, topics=[{"id": topic_id, "name": name}], may_create=1).topics
        self.assertEqual(found.id, topic_id)
        return found.error, found.name, len(found.partitions)

    def delete(self, **topic):
        found, = ask(self.raw, "DeleteTopics", topics=[topic]).topics
        return found.error, found.name, found.id

    def test_an_id_lasts_as_long_as_its_topic(self):
        self.assertEqual(create(self.raw, "t", only_check=1).id, NO_ID)
        first, other = create(self.raw, "t").id, create(self.raw, "u").id
        self.assertEqual((create(self.raw, "t").id, id_of(self.raw, "missing")), (NO_ID, NO_ID))
        self.clog("topic create t --partitions 3")
        listed = {topic.name: topic.id for topic in ask(self.raw, "Metadata").topics}
        self.assertEqual((listed["t"], listed["u"], len({NO_ID, *listed.values()})), (first, other, 4))
        self.assertEqual([self.look_up(first, 10), self.look_up(first, name="")], [(0, "t", 3)] * 2)
        self.assertEqual(self.look_up(listed["log"]), (0, "log", 1))
        self.assertEqual(self.delete(name="t"), (0, "t", first))
        second = create(self.raw, "t").id
        self.assertNotIn(second, listed.values())
        partition = second[:-1] + bytes([second[-1] - 1])
        for unknown in first, partition, NO_ID, b"\xff" * 16, bytes(12) + second[12:]:
            self.assertEqual(self.look_up(unknown), (UNKNOWN_ID, "", 0))
            self.assertEqual(self.delete(id=unknown), (UNKNOWN_ID, "", unknown))
        self.assertEqual(self.delete(id=first, name="t")[0], UNKNOWN_ID)
        self.assertEqual(self.delete(id=other, name="t")[0], INVALID_REQUEST)
        self.assertEqual((self.logs(), id_of(self.raw, "u")), (["t", "t@1"], other))
        self.assertEqual((self.delete(id=second), self.logs()), ((0, "t", second), []))

    def test_a_restored_cluster_gives_no_topic_an_earlier_id(self):
        self.clog("backup folder")
        old = create(self.raw, "t").id
        self.member.stop()
        shutil.rmtree(self.member.data)
        self.run_program([clog(), "restore", "folder", self.member.data, "--name", "one"], quiet=False)
        self.member.start()
        with contextlib.closing(Raw()) as self.raw:
            self.assertNotEqual(create(self.raw, "t").id, old)
            self.assertEqual(self.delete(id=old)[0], UNKNOWN_ID)


class Three(ClusterTest):
    certificates = False

    def add_member(self, number, *more):
        return super().add_member(number, "--kafka", f"{self.net}.{number}:{PORT}", *more)

    def raw(self, member):
        raw = Raw(f"{self.net}.{self.members.index(member) + 1}")
        self.addCleanup(raw.close)
        return raw

    def test_all_members_show_the_same_id_also_after_an_election_and_a_restart(self):
        leader = self.leading()
        topic_id = create(self.raw(leader), "t").id
        self.assertEqual([id_of(self.raw(member), "t") for member in self.members], [topic_id] * 3)
        follower = next(member for member in self.members if member is not leader)
        self.assertEqual(ask(self.raw(follower), "DeleteTopics", topics=[{"id": topic_id}]).topics[0].error,
                         NOT_CONTROLLER)
        self.let_lead(follower)
        leader.stop()
        leader.start()
        until(lambda: os.path.isdir(leader.path("t")) and self.leader(leader), what="it has caught up")
        self.assertEqual([id_of(self.raw(member), "t") for member in self.members], [topic_id] * 3)

    def test_a_change_of_replicas_is_refused_with_the_factor_to_declare(self):
        def move(*lists, name="t", client=b"raw", version=0):
            code = Code("AlterPartitionReassignments", version)
            partitions = [{"index": index, "replicas": one} for index, one in enumerate(lists)]
            message = (struct.pack(">hhih", code.api["key"], version, 0, len(client)) + client +
                       code.request({"topics": [{"name": name, "partitions": partitions}]}))
            raw.socket.sendall(struct.pack(">i", len(message)) + message)
            answer = code.answer(raw.receive(0))
            self.assertEqual([one.index for one in answer.topics[0].partitions], list(range(len(lists))))
            return answer.topics[0]

        def errors(*lists, **more):
            return [one.error for one in move(*lists, **more).partitions]

        raw = self.raw(self.leading())
        create(raw, "t")
        voters = ask(raw, "Metadata", topics=[{"name": "t"}]).topics[0].partitions[0].replicas
        self.assertEqual(errors(voters, voters[::-1], voters, version=1), [0, 0, UNKNOWN_TOPIC])
        self.assertEqual(errors(None, voters[:1] * 3), [NO_REASSIGNMENT, INVALID_ASSIGNMENT])
        self.assertEqual(errors([], voters + [1]), [INVALID_FACTOR] * 2)
        self.assertEqual((errors(voters, voters, name="u"), errors()), ([UNKNOWN_TOPIC] * 2, []))
        refused = move(voters[:1], voters)
        self.assertEqual((refused.name, [one.error for one in refused.partitions]), ("t", [INVALID_FACTOR, 0]))
        self.assertIn("declare a factor of 3 for t", refused.partitions[0].message)
        self.assertEqual(move(voters[:1], client=b"terraform-provider-kafka").name, refused.partitions[0].message)
        self.assertEqual(move(voters, client=b"terraform-provider-kafka").name, "t")
        listed = ask(raw, "ListPartitionReassignments")
        self.assertEqual((listed.error, listed.topics), (0, []))


if __name__ == "__main__":
    main()
