"""Kafka's consumer groups: their rebalances, and their offsets as named readers."""

import logging
import os
import select
import subprocess

import confluent_kafka
import kafka
from kafka.protocol.admin import DeleteGroupsRequest, DescribeGroupsRequest, ListGroupsRequest
from kafka.protocol.commit import GroupCoordinatorRequest, OffsetCommitRequest, OffsetFetchRequest
from kafka.protocol.group import HeartbeatRequest, JoinGroupRequest, LeaveGroupRequest, SyncGroupRequest

import search_path  # noqa: F401
from cluster import ClusterTest, clog
from effort import thorough_only
from full_disk import fill
from kafka_raw import ADDRESS, PORT, Raw
from kafka_tables import ask
from member import MemberTest, holds, main, read, root_only
from users import STRANGER
from wait import until

UNKNOWN_TOPIC, LOADING, NOT_COORDINATOR, INVALID_GROUP, UNKNOWN_MEMBER, REFUSED = 3, 14, 16, 24, 25, 28
TOPIC_FORBIDDEN, GROUP_FORBIDDEN, NOT_EMPTY, NOT_FOUND = 29, 30, 68, 69
GRPC = "127.0.0.1:8400"
QUICK = {"session.timeout.ms": 6000, "heartbeat.interval.ms": 50, "fetch.wait.max.ms": 20, "fetch.error.backoff.ms": 20,
         "reconnect.backoff.ms": 10, "reconnect.backoff.max.ms": 50, "auto.offset.reset": "earliest"}


def kcat(settings):
    return ["kcat", "-q", "-b", ADDRESS, *(f"-X{key}={value}" for key, value in settings.items()), "-G", "g"]


class Group:
    """One client of a group, request by request."""

    def __init__(self, test, name="g", host="127.0.0.1"):
        self.raw, self.name, self.member, self.generation = Raw(host), name, "", -1
        test.addCleanup(self.raw.close)

    def join(self):
        joined = self.raw.ask(JoinGroupRequest[2](self.name, 60000, 60000, self.member, "consumer", [("range", b"m")]))
        if joined.error_code == 0:
            self.member, self.generation = joined.member_id, joined.generation_id
            synced = self.raw.ask(SyncGroupRequest[1](self.name, self.generation, self.member, [(self.member, b"a")]))
            assert (synced.error_code, synced.member_assignment) == (0, b"a"), synced
        return joined.error_code

    def heartbeat(self):
        return self.raw.ask(HeartbeatRequest[1](self.name, self.generation, self.member)).error_code

    def leave(self):
        assert self.raw.ask(LeaveGroupRequest[1](self.name, self.member)).error_code == 0
        self.member, self.generation = "", -1

    def commit(self, *offsets, topic="t"):
        """The error of each partition."""
        rows = [(topic, [(i, offset, "") for i, offset in enumerate(offsets)])]
        answer = self.raw.ask(OffsetCommitRequest[3](self.name, self.generation, self.member, -1, rows))
        return [error for _, error in answer.topics[0][1]]

    def offset(self, topic="t", version=1):
        """The offset of partition 0 and its error."""
        _, offset, _, error = self.raw.ask(OffsetFetchRequest[version](self.name, [(topic, [0])])).topics[0][1][0]
        return offset, error

    def listed(self):
        return sorted(name for name, _ in self.raw.ask(ListGroupsRequest[1]()).groups)

    def described(self):
        return self.raw.ask(DescribeGroupsRequest[1]([self.name])).groups[0]

    def delete(self):
        return self.raw.ask(DeleteGroupsRequest[1]([self.name])).results[0][1]


class Steps:
    def fill_topic(self, partitions, records=3):
        for i in range(partitions):
            log = f"t@{i}" if i > 0 else "t"
            os.makedirs(self.member.path(log), exist_ok=True)
            self.put(log + "/lines", "".join(f"{i}.{k}\n" for k in range(records)))

    def put(self, path, text):
        with open(self.member.path(path), "a" if path.endswith("lines") else "w", encoding="utf-8") as file:
            file.write(text)

    def see(self, path, text):
        path = self.member.path(path)
        until(lambda: holds(path, text), 30, f"{path} has {text}")

    def consumer(self, servers=ADDRESS, **settings):
        consumer = confluent_kafka.Consumer({"bootstrap.servers": servers, "group.id": "g", "log_level": 0,
                                             "enable.auto.commit": False, **QUICK, **settings})
        self.addCleanup(consumer.close)
        consumer.subscribe(["t"])
        return consumer

    def consume(self, consumer, count):
        found = []

        def enough():
            found.extend(one.value() for one in consumer.consume(count - len(found), 0.02) if not one.error())
            return len(found) == count
        until(enough, 60, f"{count} records come")
        return sorted(found)


class Alone(MemberTest, Steps):
    starts = False

    def setUp(self):
        super().setUp()
        self.member.options = ("--kafka", ADDRESS, "--grpc", GRPC, "--allow-other")
        os.mkdir(self.member.data)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=640m", "none", self.member.data], check=True, timeout=20)
        self.member.start()

    def test_three_clients_go_on_where_the_last_has_stopped(self):
        self.fill_topic(1)
        self.assertEqual(self.run_program([*kcat(QUICK), "-e", "-D", "", "t"]), b"0.0\n0.1\n0.2\n")
        self.see("t/readers/g/lag", b"0\n")
        self.put("t/lines", "a\nb\nc\n")
        self.see("t/readers/g/lag", b"3\n")
        python = kafka.KafkaConsumer("t", bootstrap_servers=ADDRESS, group_id="g", max_poll_records=1,
                                     fetch_max_wait_ms=20, api_version=(2, 1))
        self.assertEqual(next(python).value, b"a\n")
        python.close()
        self.see("t/readers/g/offset", b"4\n")
        self.assertEqual(self.consume(self.consumer(), 2), [b"b\n", b"c\n"])

    def test_members_share_partitions_and_inherit_those_of_a_dead_one(self):
        self.fill_topic(4)
        first = self.consumer(**{"partition.assignment.strategy": "cooperative-sticky"})
        self.assertEqual(len(set(self.consume(first, 12))), 12)
        first.commit(asynchronous=False)
        self.see("t@3/readers/g/offset", b"3\n")
        settings = QUICK | {"session.timeout.ms": 1000, "partition.assignment.strategy": "cooperative-sticky"}
        second = self.spawn([*kcat(settings), "t"])

        def has(count):
            self.assertIsNone(first.poll(0.01), "a committed record came again")
            return len(first.assignment()) == count
        until(lambda: has(2), 60, "the first member gives up two partitions")
        second.kill()
        until(lambda: has(4), 60, "it gets them back")
        self.fill_topic(4, 1)
        self.assertEqual(self.consume(first, 4), [b"%d.0\n" % i for i in range(4)])

    def test_offsets_have_a_result_each(self):
        self.fill_topic(2)
        group = Group(self)
        self.assertEqual(group.offset(), (-1, 0))
        self.assertEqual(group.offset("none"), (-1, 0))
        self.assertEqual(group.commit(4, 3, 0), [REFUSED, 0, UNKNOWN_TOPIC])
        self.assert_told(self.member, "past the end of the partition")
        self.assertEqual(os.listdir(self.member.path("t/readers")), [])
        self.assertEqual(group.raw.ask(OffsetFetchRequest[3]("g", None)).topics, [("t", [(1, 3, "", 0)])])
        # Commits that are sent together take effect in their order.
        sent = [group.raw.send(OffsetCommitRequest[0]("g", [("t", [(0, offset, "")])])) for offset in (3, 0, 2)]
        self.assertEqual([group.raw.receive(*one).topics for one in sent], [[("t", [(0, 0)])]] * 3)
        self.assertEqual([group.offset(version=version) for version in range(4)], [(2, 0)] * 4)
        self.put("t/readers/g/offset", "1")
        self.assertEqual(group.offset(), (1, 0))
        self.assertEqual(group.join(), 0)
        self.assertEqual(Group(self).commit(0), [UNKNOWN_MEMBER])

    def test_groups_are_listed_described_and_deleted_under_any_name(self):
        self.fill_topic(2)
        os.mkdir(self.member.path("t/readers/own"))
        names = {".a/b c": "%2Ea%2Fb%20c", "100%": "100%25", "ü\n": "%C3%BC%0A", "x" * 255: "x" * 255}
        for name, reader in names.items():
            self.assertEqual(Group(self, name).commit(1, 2), [0, 0])
            self.see(f"t@1/readers/{reader}/offset", b"2\n")
        for name in "", "x" * 256, "/" * 86:
            self.assertEqual((Group(self, name).commit(0), Group(self, name).join()), ([INVALID_GROUP], INVALID_GROUP))
        group = Group(self, "100%")
        self.assertEqual(group.listed(), sorted(names))
        self.assertEqual(group.described(), (0, "100%", "Empty", "consumer", "", []))
        group.join()
        self.assertEqual(group.described(),
                         (0, "100%", "Stable", "consumer", "range", [(group.member, "raw", "/127.0.0.1", b"m", b"a")]))
        self.assertEqual((group.listed(), group.delete()), (sorted(names), NOT_EMPTY))
        group.leave()
        self.assertEqual((group.delete(), group.delete(), group.described()[2]), (0, NOT_FOUND, "Dead"))
        self.assertEqual(group.offset(), (-1, 0))
        self.assertEqual((Group(self, "own").commit(1), Group(self, "own").delete()), ([0], NOT_FOUND))

    @thorough_only("it creates thousands of logs")
    def test_commits_span_entries_and_end_at_the_limit_on_readers(self):
        self.fill_topic(3000, 1)
        for name in "abc":
            self.assertEqual(Group(self, name).commit(*[1] * 3000), [0] * 3000)
        self.assertEqual(Group(self, "d").commit(*[1] * 3000), [0] * 1000 + [REFUSED] * 2000)
        group = Group(self, "a")
        self.assertEqual((group.join(), group.commit(*[0] * 3000)), (0, [0] * 3000))
        group.leave()
        self.see("t@2999/readers/a/holders", b"")
        self.member.hand_over()
        until(self.member.leads)
        self.assertEqual((Group(self, "b").delete(), Group(self).listed()), (0, ["a", "c", "d"]))
        self.see("t@2999/readers/a/lag", b"1\n")

    def test_transactions_are_refused_with_a_reason(self):
        producer = confluent_kafka.Producer({"bootstrap.servers": ADDRESS, "transactional.id": "x"},
                                            logger=logging.Logger("none"))
        with self.assertRaisesRegex(confluent_kafka.KafkaException, "clog does not support transactions") as caught:
            producer.init_transactions(30)
        error = caught.exception.args[0]  # Java's client shows the sentence with this code, too
        self.assertEqual((error.name(), error.fatal()), ("CLUSTER_AUTHORIZATION_FAILED", True))
        self.assert_told(self.member, 'reason="clog does not support transactions')

    def test_a_group_and_workers_wait_for_each_other(self):
        self.fill_topic(1)
        group = Group(self)
        self.assertEqual((group.join(), group.commit(1)), (0, [0]))
        self.assertRegex(read(self.member.path("t/readers/g/holders")), b"^reader=1 .* since=2.* worker=kafka\n$")
        worker = self.spawn(["bash", "-c", "exec 3<>mnt/t/readers/g/take; cat <&3; read -r; echo ok >&3"],
                            stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.addCleanup(worker.stdout.close)
        self.assertEqual((group.commit(2), select.select([worker.stdout], [], [], 0)[0]), ([0], []))
        group.leave()
        self.assertEqual(worker.stdout.readline(), b"0.2\n")
        self.assertEqual((group.commit(0), group.offset()), ([REFUSED], (2, 0)))
        self.assertEqual((group.join(), group.offset()), (0, (-1, LOADING)))
        group.leave()
        consumer = self.consumer()
        until(lambda: self.assertIsNone(consumer.poll(0.01)) or consumer.assignment(), 60, "it has the partition")
        self.put("t/lines", "next\n")
        worker.stdin.close()
        self.assertEqual(self.consume(consumer, 1), [b"next\n"])

    def test_a_pause_is_refused_while_a_group_runs_and_keeps_one_from_starting(self):
        self.fill_topic(1)
        group = Group(self)
        self.assertEqual((group.join(), group.commit(1)), (0, [0]))
        self.assertRaisesRegex(OSError, "busy", self.put, "t/readers/g/paused", "1")
        group.leave()
        self.see("t/readers/g/holders", b"")
        self.put("t/readers/g/paused", "1")
        self.assertEqual((group.join(), group.offset()), (0, (-1, LOADING)))
        self.put("t/readers/g/paused", "0")
        self.assertEqual(group.offset(), (1, 0))

    def test_follow_keeps_a_group_from_committing(self):
        self.fill_topic(1)
        os.mkdir(self.member.path("t/readers/g"))
        with open(self.member.path("t/readers/g/follow"), "rb", buffering=0) as follow:
            follow.read(100)
            self.assertEqual(Group(self).commit(1), [REFUSED])
        until(lambda: Group(self).commit(1) == [0], 30, "the reader is free")

    def test_consume_is_the_right_and_keep_lets_a_reader_only_advance(self):
        self.fill_topic(1)
        os.mkdir(self.member.path("secret"))
        self.assertEqual(Group(self, "hidden").commit(0, topic="secret"), [0])
        self.put("acl", f"p, user:{STRANGER}, t, produce\n")
        os.seteuid(STRANGER)
        try:
            group = Group(self)
        finally:
            os.seteuid(0)
        self.assertEqual(group.raw.ask(GroupCoordinatorRequest[0]("g")).error_code, GROUP_FORBIDDEN)
        self.assertEqual([group.join(), *group.commit(1), group.offset()[1], group.described()[0], group.delete()],
                         [GROUP_FORBIDDEN] * 5)
        self.put("acl", f"p, user:{STRANGER}, t, consume\n")
        self.assertEqual(group.commit(0, topic="secret"), [TOPIC_FORBIDDEN])
        self.assertEqual(group.offset("secret"), (-1, TOPIC_FORBIDDEN))
        self.assertEqual((group.commit(2), group.commit(1), group.listed()), ([0], [0], ["g"]))
        self.assertEqual(group.raw.ask(OffsetFetchRequest[3]("hidden", None)).topics, [])
        self.put("t/readers/g/keep", "1")
        self.assertEqual((group.commit(2), group.commit(1), group.delete()), ([0], [TOPIC_FORBIDDEN], GROUP_FORBIDDEN))
        self.assertEqual((group.offset(), Group(self).commit(1)), ((2, 0), [0]))

    def test_a_group_with_offsets_beyond_the_callers_rights_is_neither_deleted_nor_missing(self):
        def delete_offset(name):
            topics = [{"name": "t", "partitions": [{"index": 0}]}]
            return ask(group.raw, "OffsetDelete", group=name, topics=topics).error

        self.fill_topic(1)
        os.mkdir(self.member.path("secret"))
        self.assertEqual(Group(self).commit(0, topic="secret"), [0])
        for more in "", f"p, user:{STRANGER}, secret, read\n":
            self.put("acl", f"p, user:{STRANGER}, t, consume\n{more}")
            os.seteuid(STRANGER)
            try:
                group = Group(self)
            finally:
                os.seteuid(0)
            self.assertEqual((group.commit(1), group.delete(), group.offset()), ([0], GROUP_FORBIDDEN, (1, 0)))
            self.assertEqual((delete_offset("g"), group.offset()), (0, (-1, 0)))
            self.assertEqual((delete_offset("g"), group.delete(), delete_offset("none")),
                             (GROUP_FORBIDDEN, GROUP_FORBIDDEN, NOT_FOUND))
        self.assertEqual((Group(self).offset("secret"), Group(self).delete()), ((0, 0), 0))

    def test_a_full_disk_takes_commits_also_of_new_readers(self):
        self.fill_topic(2)
        group = Group(self)
        self.assertEqual(group.commit(1), [0])
        for size in 1 << 20, 1:
            fill(self.member.data + "/other", bytes(size))
        for size in 1 << 19, 1 << 14, 1 << 9, 1:
            fill(self.member.path("append"), bytes(size))
        for offset in 2, 3:
            self.assertEqual((group.commit(offset, offset), group.offset()), ([0, 0], (offset, 0)))

    def test_a_group_outlives_a_hand_over(self):
        self.fill_topic(2)
        consumer = self.consumer()
        self.consume(consumer, 6)
        consumer.commit(asynchronous=False)
        old = Group(self, "other")
        old.join()
        self.member.hand_over()
        until(self.member.leads)
        new = Group(self, "third")
        new.join()
        self.assertNotEqual(new.member, old.member)
        self.assertEqual([Group(self, name).described()[2] for name in ("g", "other")], ["Stable"] * 2)
        self.fill_topic(2, 1)
        self.assertEqual(self.consume(consumer, 2), [b"0.0\n", b"1.0\n"])

    @root_only
    def test_a_restore_knows_which_readers_are_a_group_s(self):
        self.fill_topic(1)
        os.mkdir(self.member.path("t/readers/own"))
        self.assertEqual(Group(self).commit(2), [0])
        stream = subprocess.run([clog(), "--server", GRPC, "backup", "-"], check=True, capture_output=True,
                                timeout=60).stdout
        self.member.stop()
        self.member = self.new_member("two", "--kafka", ADDRESS)
        subprocess.run([clog(), "restore", "-", self.member.data, "--name", "two"], input=stream, check=True,
                       capture_output=True, timeout=60)
        self.member.start()
        self.assertEqual((Group(self).offset(), Group(self).listed()), ((2, 0), ["g"]))


class Three(ClusterTest, Steps):
    certificates = False

    def add_member(self, number, *more):
        return super().add_member(number, "--kafka", f"{self.host(number)}:{PORT}", *more)

    def host(self, number):
        return f"{self.net}.{number}"

    def test_groups_go_on_at_their_offsets_after_an_election(self):
        self.fill_topic(2)
        leader = self.leading()
        hosts = [self.host(number) for number in (1, 2, 3)]
        at = self.members.index(leader)
        self.member, other = self.members[at - 1], Group(self, "other", hosts[at - 1])
        self.assertEqual(other.raw.ask(GroupCoordinatorRequest[0]("other")).host, hosts[at])
        self.assertEqual([other.join(), *other.commit(0), other.offset()[1]], [NOT_COORDINATOR] * 3)
        consumer = self.consumer(",".join(f"{host}:{PORT}" for host in hosts))
        self.consume(consumer, 6)
        consumer.commit(asynchronous=False)
        old = Group(self, "other", hosts[at])
        self.assertEqual(old.join(), 0)
        self.let_lead(self.member)
        self.assertEqual([old.heartbeat(), *old.commit(1)], [NOT_COORDINATOR] * 2)
        other.member, other.generation = old.member, old.generation
        self.assertEqual([other.heartbeat(), *other.commit(1)], [0, 0])
        self.member.kill()
        self.member = self.leading()
        watcher = Group(self, "g", hosts[self.members.index(self.member)])

        def rejoined():
            one = consumer.poll(0.01)
            self.assertTrue(one is None or one.error(), "a committed record came again")
            return watcher.described()[2] == "Stable"
        until(rejoined, 60, "the next leader has the group")
        self.fill_topic(2, 1)
        self.assertEqual(self.consume(consumer, 2), [b"0.0\n", b"1.0\n"])
        consumer.commit(asynchronous=False)
        self.see("t@1/readers/g/offset", b"4\n")


if __name__ == "__main__":
    main()
