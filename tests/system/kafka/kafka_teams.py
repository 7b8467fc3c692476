"""Kafka's clients as teams configure them: static members, cooperative rebalancing, commit metadata, several users,
and the requests of administrators' tools."""

import os
import signal
import struct
import subprocess

import confluent_kafka
from kafka.protocol.types import Array, Int16, Int32, Schema, String

import search_path  # noqa: F401
from cluster import ClusterTest, clog
from kafka_groups import GROUP_FORBIDDEN, GRPC, NOT_COORDINATOR, QUICK, UNKNOWN_MEMBER, UNKNOWN_TOPIC, Steps
from kafka_raw import ADDRESS, PORT, Raw, batch, record
from kafka_tables import ask, send
from member import MemberTest, main, read, root_only
from users import STRANGER
from wait import until

METADATA_TOO_LARGE, REBALANCING, FENCED, SUBSCRIBED, INVALID_RECORD = 12, 27, 82, 86, 87
SUBSCRIPTION = Schema(("version", Int16), ("topics", Array(String())))
ASSIGNMENT = Schema(("version", Int16), ("shares", Array(("topic", String()), ("partitions", Array(Int32)))))


def share(*partitions):
    return ASSIGNMENT.encode((0, [("t", partitions)]))


def connect(test, host="127.0.0.1"):
    raw = Raw(host)
    test.addCleanup(raw.close)
    return raw


def commit(raw, offset, metadata, group="g"):
    topics = [{"name": "t", "partitions": [{"offset": offset, "metadata": metadata}]}]
    return ask(raw, "OffsetCommit", group=group, generation=-1, member="", topics=topics).topics[0].partitions[0].error


def committed(raw, group="g"):
    result, = ask(raw, "OffsetFetch", groups=[{"id": group, "topics": [{"name": "t", "partitions": [0]}]}]).groups
    return None if result.error else (result.topics[0].partitions[0].offset, result.topics[0].partitions[0].metadata)


class Consumer:
    """A member of the group g, request by request."""

    def __init__(self, raw, instance=None, topic="t"):
        self.raw, self.topic = raw, topic
        self.claim = {"group": "g", "member": "", "instance": instance, "generation": -1}

    def send_join(self):
        protocols = [{"name": "range", "data": SUBSCRIPTION.encode((0, [self.topic]))}]
        self.joined = send(self.raw, "JoinGroup", session_ms=600000, rebalance_ms=600000, protocol_type="consumer",
                           protocols=protocols, **self.claim)

    def take_join(self):
        answer = self.joined()
        self.claim |= {"member": answer.member, "generation": answer.generation}
        return answer.error

    def join(self):
        self.send_join()
        return self.take_join()

    def sync(self, *shares):
        assignments = [{"name": member.claim["member"], "data": data} for member, data in shares]
        answer = ask(self.raw, "SyncGroup", assignments=assignments, **self.claim)
        return answer.error or answer.assignment

    def heartbeat(self):
        return ask(self.raw, "Heartbeat", **self.claim).error


def found_pair(test, host="127.0.0.1"):
    """The static members a and b, of which a leads."""
    a, b = Consumer(connect(test, host), "a"), Consumer(connect(test, host), "b")
    test.assertEqual((a.join(), a.sync((a, share(0, 1)))), (0, share(0, 1)))
    b.send_join()
    until(lambda: a.heartbeat() == REBALANCING)
    test.assertEqual((a.join(), b.take_join()), (0, 0))
    test.assertEqual((a.sync((a, share(0)), (b, share(1))), b.sync()), (share(0), share(1)))
    return a, b


class Alone(MemberTest, Steps):
    def new_member(self, name="one", *options):
        return super().new_member(name, "--kafka", ADDRESS, "--grpc", GRPC, "--allow-other", *options)

    def setUp(self):
        super().setUp()
        self.raw = connect(self)
        self.fill_topic(2)

    def test_a_static_member_returns_without_a_rebalance_and_fences_its_predecessor(self):
        a, b = found_pair(self)
        new = Consumer(self.raw, "b")
        self.assertEqual((new.join(), new.sync(), a.heartbeat(), b.heartbeat()), (0, share(1), 0, FENCED))
        self.assertEqual((new.claim["generation"], b.join()), (a.claim["generation"], FENCED))
        group, = ask(self.raw, "DescribeGroups", groups=["g"]).groups
        self.assertEqual((group.state, [one.instance for one in group.members]), ("Stable", ["a", "b"]))
        left = ask(self.raw, "LeaveGroup", group="g", members=[{"instance": "b"}, {"instance": "c"}])
        self.assertEqual(([one.error for one in left.members], a.heartbeat()), ([0, UNKNOWN_MEMBER], REBALANCING))

    def test_a_static_leader_returns_and_rebalances_only_for_news(self):
        _, b = found_pair(self)
        new = Consumer(self.raw, "a")
        self.assertEqual((new.join(), new.sync((new, share(1)), (b, share(0))), b.heartbeat()), (0, share(0), 0))
        new = Consumer(self.raw, "a")
        self.assertEqual((new.join(), new.sync((new, share(0, 2)), (b, share(1)))), (0, REBALANCING))

    def test_a_static_member_that_returns_with_other_topics_starts_a_rebalance(self):
        a, _ = found_pair(self)
        Consumer(self.raw, "b", "other").send_join()
        until(lambda: a.heartbeat() == REBALANCING)

    def test_an_instance_id_has_at_most_255_bytes(self):
        self.assertEqual((Consumer(self.raw, "i" * 256).join(), Consumer(self.raw, "i" * 255).join()), (42, 0))

    def test_librdkafka_returns_as_a_static_member(self):
        for _ in range(2):
            consumer = confluent_kafka.Consumer({
                **QUICK, "bootstrap.servers": ADDRESS, "group.id": "g", "group.instance.id": "i", "log_level": 0,
                "enable.auto.commit": False, "session.timeout.ms": 1800000, "max.poll.interval.ms": 1800000})
            consumer.subscribe(["t"])
            self.assertEqual(len(self.consume(consumer, 6)), 6)
            consumer.close()

    def test_cooperative_members_keep_the_partitions_that_do_not_move(self):
        self.fill_topic(4)
        settings, revoked = {"partition.assignment.strategy": "cooperative-sticky"}, []
        first = self.consumer(**settings)
        first.subscribe(["t"], on_revoke=lambda _, partitions: revoked.extend(one.partition for one in partitions))
        until(lambda: first.consume(100, 0.02) == [] and len(first.assignment()) == 4, 60)
        second = self.consumer(**settings)
        until(lambda: [(one.poll(0.02), len(one.assignment()))[1] for one in (first, second)] == [2, 2], 60)
        self.assertEqual(sorted(revoked), sorted(one.partition for one in second.assignment()))

    def test_metadata_stays_with_its_offset(self):
        for text in "checkpoint 7", "", "é\0b\0", "x" * 4096:
            self.assertEqual((commit(self.raw, 1, text), committed(self.raw)), (0, (1, text)))
        self.assertEqual((commit(self.raw, 2, "y" * 4097), committed(self.raw)), (METADATA_TOO_LARGE, (1, "x" * 4096)))
        self.put("t/readers/g/offset", "2")
        self.assertEqual(committed(self.raw), (2, ""))

    def test_a_refused_commit_does_not_blame_old_members_for_its_metadata(self):
        self.assertNotEqual(commit(self.raw, 4200, "state"), 0)
        self.member.stop()
        self.assertIn("past the end", self.member.told())
        self.assertNotIn("without its metadata", self.member.told())

    def test_a_client_that_left_before_it_was_identified_is_reported_so(self):
        self.member.process.send_signal(signal.SIGSTOP)
        try:
            os.waitid(os.P_PID, self.member.process.pid, os.WSTOPPED)
            Raw("127.0.0.1").close()
        finally:
            self.member.process.send_signal(signal.SIGCONT)
        self.assert_told(self.member, "the client has disconnected")

    def test_long_metadata_shares_a_mebibyte(self):
        codes = [commit(self.raw, 1, "x" * 4096, f"g{i}") for i in range(263)]
        self.assertEqual(codes, [0] * 262 + [METADATA_TOO_LARGE])
        self.assertEqual(commit(self.raw, 1, "x" * 96, "short"), 0)
        self.assertEqual((commit(self.raw, 2, "", "g0"), commit(self.raw, 1, "x" * 4096, "late")), (0, 0))

    @root_only
    def test_metadata_outlives_a_kill_and_a_restore(self):
        self.assertEqual(commit(self.raw, 2, "state\0"), 0)
        self.member.kill()
        self.member.start()
        self.assertEqual(until(lambda: committed(connect(self))), (2, "state\0"))
        stream = self.run_program([clog(), "--server", GRPC, "backup", "-"], quiet=False)
        self.member.stop()
        self.member = self.new_member("two")
        subprocess.run([clog(), "restore", "-", self.member.data, "--name", "two"], input=stream, check=True,
                       capture_output=True, timeout=60)
        self.member.start()
        self.assertEqual(until(lambda: committed(connect(self))), (2, "state\0"))

    def test_offsets_are_deleted_unless_a_member_reads_their_topic(self):
        def delete():
            topics = [{"name": "t", "partitions": [{"index": 0}]}]
            return ask(self.raw, "OffsetDelete", group="g", topics=topics).topics[0].partitions[0].error

        self.assertEqual(commit(self.raw, 1, ""), 0)
        member = Consumer(self.raw)
        self.assertEqual((member.join(), delete(), committed(self.raw)), (0, SUBSCRIBED, (1, "")))
        ask(self.raw, "LeaveGroup", group="g", members=[member.claim])
        self.assertEqual((delete(), committed(self.raw)), (0, (-1, "")))

    def test_groups_are_listed_by_state(self):
        found_pair(self)
        commit(self.raw, 1, "", "idle")
        for states, expected in (["Stable"], ["g"]), (["empty"], ["idle"]), ([], ["g", "idle"]):
            self.assertEqual(sorted(one.id for one in ask(self.raw, "ListGroups", states=states).groups), expected)

    @root_only
    def test_a_second_user_of_a_group_id_gets_an_error_and_disturbs_nobody(self):
        os.mkdir(self.member.path("other"))
        self.put("acl", f"p, user:{STRANGER}, t, consume\n")
        os.seteuid(STRANGER)
        try:
            first = Consumer(connect(self))
        finally:
            os.seteuid(0)
        self.assertEqual((first.join(), first.sync((first, share(0, 1)))), (0, share(0, 1)))
        self.assertEqual((Consumer(self.raw, topic="other").join(), first.heartbeat()), (GROUP_FORBIDDEN, 0))
        self.assert_told(self.member, "use a different group.id")

    def test_bad_records_are_named(self):
        bad = record(b"v", headers=[(b"h", b"")] * 65)
        data = batch(record(b"a"), bad, record(b"b"), bad)
        answer = ask(self.raw, "Produce", acks=-1, topics=[{"name": "t", "partitions": [{"batch": data}]}])
        partition = answer.topics[0].partitions[0]
        self.assertEqual((partition.error, [one.index for one in partition.faults]), (INVALID_RECORD, [1, 3]))
        self.assertIn("64", partition.faults[0].message)
        self.assertEqual(read(self.member.path("t/next")), b"3\n")

    def test_tools_see_the_cluster_and_its_disks_but_no_invented_topic(self):
        cluster = ask(self.raw, "DescribeCluster", endpoints=1, with_operations=1)
        self.assertEqual([(one.id, one.port) for one in cluster.nodes], [(cluster.controller, PORT)])
        self.assertEqual(struct.pack(">i", cluster.controller)[0], 0)
        self.assertGreater(cluster.operations, 0)
        folder, = ask(self.raw, "DescribeLogDirs").dirs
        sizes = {(topic.name, one.index): one.size for topic in folder.topics for one in topic.partitions}
        self.assertEqual(sizes, {("log", 0): 0, ("t", 0): 12, ("t", 1): 12})
        self.assertEqual(self.raw.topic("__consumer_offsets")[0], UNKNOWN_TOPIC)
        self.assertNotIn("__consumer_offsets", os.listdir(self.mount))


class DefaultRetention(MemberTest):
    def new_member(self, name="one", *options):
        return super().new_member(name, "--kafka", ADDRESS, "--kafka-partitions", "2", "--kafka-retention", "age=7d")

    def test_new_topics_get_it_unless_they_name_their_own_or_are_compacted(self):
        raw = connect(self)
        raw.topic("auto")
        os.mkdir(self.member.path("folder"))
        settings = {"plain": [], "own": [{"name": "retention.ms", "value": "-1"}],
                    "state": [{"name": "cleanup.policy", "value": "compact"}]}
        topics = [{"name": name, "partitions": -1, "replicas": -1, "settings": own} for name, own in settings.items()]
        told = {topic.name: {one.name: one.value for one in topic.entries}["retention.ms"]
                for topic in ask(raw, "CreateTopics", topics=topics).topics}
        self.assertEqual(told, {"plain": "604800000", "own": "-1", "state": "-1"})
        limited = [name for name in sorted(os.listdir(self.mount))
                   if os.path.exists(self.member.path(name, "retention"))
                   and read(self.member.path(name, "retention")) != b"all\n"]
        self.assertEqual(limited, ["auto", "auto@1", "plain", "plain@1"])


class Three(ClusterTest, Steps):
    certificates = False

    def add_member(self, number, *more):
        return super().add_member(number, "--kafka", f"{self.net}.{number}:{PORT}", *more)

    def host(self, member):
        return f"{self.net}.{self.members.index(member) + 1}"

    def test_static_members_and_metadata_outlive_the_leader(self):
        self.fill_topic(2)
        leader = self.leading()
        self.assertEqual(commit(connect(self, self.host(leader)), 1, "kept", "other"), 0)
        _, b = found_pair(self, self.host(leader))
        leader.kill()
        b.raw = connect(self, self.host(self.leading()))
        until(lambda: b.heartbeat() != NOT_COORDINATOR)
        new = Consumer(b.raw, "b")
        self.assertEqual((new.join(), new.sync(), b.heartbeat()), (0, share(1), FENCED))
        self.assertEqual(until(lambda: committed(b.raw, "other")), (1, "kept"))

    def test_a_starting_member_names_the_leader_in_its_first_answer(self):
        def first_answer():
            try:
                return ask(connect(self, self.host(follower)), "Metadata", topics=[{"name": "t"}])
            except (OSError, struct.error):
                return None

        self.fill_topic(1)
        self.wait_for_equal_logs()
        follower = self.members[self.members.index(self.leading()) - 1]
        follower.kill()
        follower.launch()
        partition, = until(first_answer).topics[0].partitions
        self.assertEqual(partition.error, 0)
        self.assertGreaterEqual(partition.leader, 0)


if __name__ == "__main__":
    main()
