"""Kafka's groups under a new coordinator: generation, members and assignments stay, and so do the fences."""

import os
import random
import signal
import subprocess

from kafka.protocol.commit import OffsetCommitRequest, OffsetFetchRequest
from kafka.protocol.group import HeartbeatRequest, JoinGroupRequest, SyncGroupRequest

import search_path  # noqa: F401
from cluster import ClusterTest
from full_disk import fill
from kafka_groups import NOT_COORDINATOR, UNKNOWN_MEMBER, Group, Steps
from kafka_raw import ADDRESS, NODE, PORT
from member import MemberTest, main, read
from wait import until

ILLEGAL_GENERATION, REBALANCING = 22, 27
HERE = os.path.dirname(os.path.realpath(__file__))


def again(test, old, host="127.0.0.1"):
    """The same member on a new connection, once there is a coordinator."""
    def connect():
        try:
            new = Group(test, old.name, host)
            new.member, new.generation = old.member, old.generation
            return new.heartbeat() != NOT_COORDINATOR and new
        except OSError:
            return None
    return until(connect, 60, "there is a coordinator")


def send_join(group, session_ms=60000, data=b"m"):
    return group.raw.send(JoinGroupRequest[2](group.name, session_ms, 60000, group.member, "consumer",
                                              [("range", data)]))


def take_join(group, sent):
    joined = group.raw.receive(*sent)
    assert joined.error_code == 0, joined
    group.member, group.generation = joined.member_id, joined.generation_id


def sync(group, *assignments):
    synced = group.raw.ask(SyncGroupRequest[1](group.name, group.generation, group.member, assignments))
    return synced.error_code, synced.member_assignment


class Alone(MemberTest, Steps):
    starts = False
    level = 1  # groups are stored at any level

    def setUp(self):
        super().setUp()
        self.member.options = ("--kafka", ADDRESS)
        os.mkdir(self.member.data)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=640m", "none", self.member.data], check=True, timeout=20)
        self.member.start()

    def restart(self):
        self.member.kill()
        self.member.start()

    def test_a_group_outlives_stops_kills_and_hand_overs_at_the_first_level(self):
        group = Group(self)
        group.join()
        described = group.described()
        for change in self.member.hand_over, self.restart, lambda: (self.member.stop(), self.member.start()):
            change()
            group = again(self, group)
            self.assertEqual((group.heartbeat(), sync(group), group.described()), (0, (0, b"a"), described))
        self.assertNotIn("level_raised", self.member.told())
        gone = again(self, group)
        group.leave()
        self.restart()
        self.assertEqual((again(self, gone).heartbeat(), Group(self).described()[2]), (UNKNOWN_MEMBER, "Dead"))

    def test_a_group_outlives_the_segment_in_which_it_formed(self):
        group = Group(self)
        group.join()
        first = f"{self.member.data}/log/{1:020}.store"
        self.shell("dd if=/dev/zero of=mnt/append bs=1000k count=80 status=none; cat mnt/log/next > mnt/log/first")
        until(lambda: not os.path.exists(first), 60, "the first segment is deleted")
        self.restart()
        self.assertEqual(again(self, group).heartbeat(), 0)

    def test_a_group_whose_members_never_come_back_releases_its_readers(self):
        self.fill_topic(1)
        group = Group(self)
        take_join(group, send_join(group, 3000))
        self.assertEqual((sync(group)[0], group.commit(1)), (0, [0]))
        self.restart()
        self.see("t/readers/g/holders", b"")
        self.assertEqual(again(self, group).heartbeat(), UNKNOWN_MEMBER)

    def test_a_group_forms_commits_and_outlives_a_restart_on_a_full_disk(self):
        self.fill_topic(1)
        for size in 1 << 20, 1:
            fill(self.member.data + "/other", bytes(size))
        for size in 1 << 19, 1 << 14, 1 << 9, 1:
            fill(self.member.path("append"), bytes(size))
        group = Group(self)
        self.assertEqual((group.join(), group.commit(1)), (0, [0]))
        self.restart()
        self.assertEqual(again(self, group).commit(3), [0])

    def test_a_group_that_is_too_large_to_store_works_and_leaves_no_old_roster(self):
        group = Group(self)
        group.join()
        small = again(self, group)
        take_join(group, send_join(group, data=random.Random(1).randbytes(600 << 10)))
        self.assertEqual(sync(group, (group.member, b"b")), (0, b"b"))
        self.assert_told(self.member, "event=group_not_stored group=g")
        self.restart()
        self.assertEqual(again(self, small).heartbeat(), UNKNOWN_MEMBER)

    def test_a_negative_commit_takes_the_offset_away_and_costs_other_readers_no_record(self):
        self.fill_topic(1, 10)
        self.put("t/first", "2")
        group, own = Group(self), Group(self, "own")
        for reset in -1, -3, -1001, -2 ** 63:
            self.assertEqual((group.commit(5), group.commit(reset), group.offset()), ([0], [0], (-1, 0)))
        self.assertEqual((group.commit(-2), group.commit(5)), ([0], [0]))
        self.put("t/readers/g/keep", "1")
        os.mkdir(self.member.path("t/readers/own"))
        delayed = Group(self, "delayed")
        self.assertEqual(delayed.commit(5), [0])
        self.put("t/readers/delayed/delivery", "delay=1s")
        for one in group, own, delayed:
            seen = [(one.commit(*before), one.commit(reset), one.offset()[0])
                    for before, reset in (([5], -1), ([1], -1), ([5], -2))]
            self.assertEqual(seen, [([0], [0], offset) for offset in (5, 2, 2)])

    def test_a_commit_of_minus_2_stores_the_earliest_offset(self):
        self.fill_topic(1, 10)
        self.put("t/first", "2")
        group = Group(self)
        self.assertEqual((group.commit(-2, -2), group.offset()), ([0, 3], (2, 0)))
        self.assertEqual((group.commit(5), group.commit(-2), group.offset()), ([0], [0], (2, 0)))

    def test_kafkajs_resets_a_group_to_either_end(self):
        self.fill_topic(2, 10)
        self.put("t/first", "8")
        self.assertEqual(Group(self, "kafkajs").commit(9), [0])
        for place, offsets in ("earliest", b"8 0\n"), ("latest", b"10 10\n"):
            self.assertEqual(self.run_program([*NODE, HERE + "/kafka_js_reset.js", ADDRESS, "t", place], seconds=60),
                             offsets)

    def test_kafkajs_goes_on_once_retention_has_overtaken_it(self):
        self.fill_topic(1, 10)
        self.assertEqual(Group(self, "kafkajs").commit(1), [0])
        self.put("t/first", "8")
        output = self.member.folder + "/printed"
        with open(output, "wb") as file:
            self.spawn(["node", HERE + "/kafka_js_consumer.js", ADDRESS, "t", "earliest"], stdout=file)
        self.see("t/readers/kafkajs/offset", b"10\n")
        self.assertEqual([line for line in read(output).splitlines() if line != b"rebalance"],
                         [b"record 0.8", b"record 0.9"])


class Three(ClusterTest, Steps):
    certificates = False

    def add_member(self, number, *more):
        return super().add_member(number, "--kafka", f"{self.net}.{number}:{PORT}", *more)

    def host(self):
        return f"{self.net}.{self.members.index(self.leading()) + 1}"

    def transfer(self, *members):
        """Gives the group's members as they reach the next leader."""
        other = self.members[self.members.index(self.leading()) - 1]
        self.let_lead(other)
        return [again(self, one, self.host()) for one in members]

    def test_a_rebalance_goes_on_and_an_expelled_member_stays_fenced(self):
        self.fill_topic(1)
        first, second = Group(self, host=self.host()), Group(self, host=self.host())
        first.join()
        sent = send_join(second, 1500)
        until(lambda: first.heartbeat() == REBALANCING, 30, "the second member has come")
        take_join(first, send_join(first))
        take_join(second, sent)
        self.assertEqual(sync(first, (first.member, b"1"), (second.member, b"2")), (0, b"1"))
        until(lambda: first.heartbeat() == REBALANCING, 30, "the second member's session has ended")
        self.assertEqual(second.commit(1), [UNKNOWN_MEMBER])
        first, second = self.transfer(first, second)
        self.assertEqual((second.commit(1), first.heartbeat(), first.commit(2)), ([UNKNOWN_MEMBER], REBALANCING, [0]))
        stale = again(self, first, self.host())
        self.assertEqual((first.join(), first.generation), (0, 3))
        self.leading().kill()
        first, stale = (again(self, one, self.host()) for one in (first, stale))
        self.assertEqual((stale.commit(1), first.commit(3), sync(first)), ([ILLEGAL_GENERATION], [0], (0, b"a")))

    def test_latest_is_where_a_member_was_when_it_joins_the_next_coordinator(self):
        self.fill_topic(1)
        group = Group(self, host=self.host())
        group.join()
        self.put("t/lines", "new\n")
        self.assertEqual(group.raw.offset("t", -1)[2], 4)
        group, = self.transfer(group)
        self.assertEqual((group.join(), group.generation, group.raw.offset("t", -1)[2]), (0, 1, 3))
        self.assertEqual(Group(self, host=self.host()).raw.offset("t", -1)[2], 4)
        self.assertEqual((group.commit(3), group.raw.offset("t", -1)[2]), ([0], 4))


class Stalled(ClusterTest, Steps):
    """The coordinator cannot commit, like a new leader whose followers are slow."""

    certificates = False
    count = 2
    election_ms = 10000

    def add_member(self, number, *more):
        return super().add_member(number, "--kafka", f"{self.net}.{number}:{PORT}", *more)

    def test_a_member_does_not_expire_while_its_heartbeat_waits_behind_its_request(self):
        def send_both(group, request):
            return group.raw.send(request), group.raw.send(HeartbeatRequest[1](group.name, 1, group.member))

        self.fill_topic(1)
        watcher, silent, *groups = (Group(self, name, self.net + ".1") for name in "w w commit fetch sync".split())
        watcher.join()
        sent = send_join(silent, 3200)
        until(lambda: watcher.heartbeat() == REBALANCING, 30, "the second member has come")
        committer, fetcher, syncer = groups
        take_join(committer, send_join(committer, 3000))
        sync(committer)
        self.members[1].process.send_signal(signal.SIGSTOP)
        pairs = [send_both(committer, OffsetCommitRequest[3]("commit", 1, committer.member, -1, [("t", [(0, 1, "")])]))]
        take_join(fetcher, send_join(fetcher, 3000))
        fetcher.heartbeat()
        pairs.append(send_both(fetcher, OffsetFetchRequest[3]("fetch", [("t", [0])])))
        take_join(syncer, send_join(syncer, 3000))
        pairs.append(send_both(syncer, SyncGroupRequest[1]("sync", 1, syncer.member, [])))
        take_join(watcher, send_join(watcher))
        take_join(silent, sent)
        until(lambda: watcher.heartbeat() == REBALANCING, 30, "a longer session has ended")
        self.members[1].process.send_signal(signal.SIGCONT)
        answers = [[group.raw.receive(*one) for one in pair] for group, pair in zip(groups, pairs)]
        self.assertEqual([heartbeat.error_code for _, heartbeat in answers], [0, 0, 0])


if __name__ == "__main__":
    main()
