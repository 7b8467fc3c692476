"""Passes of compaction on full disks, on rotten ones, and while a member is away."""

import errno
import json
import os

import search_path  # noqa: F401
from backup import AllInterfacesTest
from compacted import CompactedTest, rot
from effort import thorough_only
from full_disk import MIB, fill, mount
from http_client import Door
from member import main, read
from wait import until

long_test = thorough_only("it writes gigabytes, or waits for the leader's next tries")
VALUE_SIZE = 500_000


class FullTest(CompactedTest):
    """Each member has a small filesystem of its own."""

    size_mib = 400

    def add_member(self, number, *more):
        member = super().add_member(number, *more)
        mount(member, "-t", "tmpfs", "-o", f"size={self.size_mib}m", "none")
        return member

    def setUp(self):
        super().setUp()
        self.clog("log", "create", "cfg", "--compact")
        self.values = {}  # by key, the number of its value
        self.written = 0

    @staticmethod
    def value(number):
        return (b"%09d " % number) * (VALUE_SIZE // 10)

    def set(self, key):
        """Gives a key a new value. False if there is no room."""
        try:
            with open(self.member.path("cfg/keys", key), "wb") as file:
                file.write(self.value(self.written))
        except OSError as error:
            if error.errno != errno.ENOSPC:
                raise
            return False
        self.values[key] = self.written
        self.written += 1
        return True

    def overwrite_until_full(self, cold):
        """Fills the disks with values that stay, and between them with overwritten ones."""
        for number in range(cold):
            self.assertTrue(self.set(f"cold-{number}"))
        while self.set(f"hot-{self.written % 10}"):
            pass

    def take_the_rest(self):
        for member in self.members:
            for size in (MIB, 4096):
                fill(member.data + "/other", bytes(size))

    def go_on(self, mib):
        """Overwrites so much more, and waits whenever the disks are full."""
        for _ in range(mib * MIB // VALUE_SIZE):
            until(lambda: self.set(f"hot-{self.written % 10}"), 60, "a pass has made room")
        for member_number in range(1, self.count + 1):
            self.assertEqual(self.cfg("key", "list", number=member_number).decode().split(), sorted(self.values))
        for key, number in self.values.items():
            self.assertTrue(read(self.members[-1].path("cfg/keys", key)) == self.value(number), key)

    def hold_passes_up(self):
        self.cfg("reader", "create", "slow")
        self.cfg("reader", "keep", "slow", "yes")

    def run_through(self, cold, by_hand):
        self.hold_passes_up()
        self.overwrite_until_full(cold)
        self.take_the_rest()
        if by_hand:
            self.cfg("reader", "move", "slow", "end")
            self.compact()
        self.cfg("reader", "remove", "slow")
        self.go_on(self.size_mib)


@long_test
class OneFullDisk(FullTest):
    count = 1

    def test_overwritten_values_are_freed(self):
        self.run_through(cold=4, by_hand=False)

    def test_a_pass_by_hand_frees_them(self):
        self.run_through(cold=4, by_hand=True)


@long_test
class LargeKeptSet(FullTest):
    count = 1
    size_mib = 800

    def test_it_is_larger_than_the_reserve(self):
        self.run_through(cold=600, by_hand=False)


@long_test
class ThreeFullDisks(FullTest):
    def test_overwritten_values_are_freed(self):
        self.run_through(cold=4, by_hand=False)

    def test_a_pass_by_hand_frees_them(self):
        self.run_through(cold=4, by_hand=True)


@long_test
class ThreeLargeKeptSets(FullTest):
    size_mib = 800

    def test_they_are_larger_than_the_reserve(self):
        self.run_through(cold=600, by_hand=True)


class RemovedKeys(FullTest, AllInterfacesTest):
    count = 1

    def test_every_interface_removes_keys_and_the_room_comes_back(self):
        self.hold_passes_up()
        while self.set(f"cold-{self.written}"):
            pass
        for size in 4096, 1:
            fill(self.member.path("append"), bytes(size))
        self.cfg("reader", "remove", "slow")
        keys = list(self.values)[-150:]
        for number in range(1, self.count + 1):
            host = f"{self.net}.{number}"
            self.cfg("key", "remove", keys.pop(), number=number)
            self.assertEqual(Door(host + ":7480").ask("DELETE", "/v1/logs/cfg/keys/" + keys.pop()).status, 200)
            self.run_program(["kcat", "-b", host + ":9092", "-P", "-t", "cfg", "-K:", "-Z", "-X", "retries=1", "-X",
                              "enable.idempotence=true"], feed=keys.pop().encode() + b":\n")
        for number, key in enumerate(keys):
            os.unlink(self.members[number % self.count].path("cfg/keys", key))
        self.values = dict(list(self.values.items())[:-150])
        self.go_on(20)


@long_test
class RemovedKeysOnThree(RemovedKeys):
    count = 3


def large(mark):
    return b"." * 50_000 + b"<%s>" % mark + b"." * 50_000


class Three(CompactedTest):
    election_ms = 3000  # only the leader makes passes, and says that they fail

    def setUp(self):
        super().setUp()
        self.clog("log", "create", "cfg", "--compact")

    def assert_keys_everywhere(self):
        for number in (1, 2, 3):
            self.assert_keys(number=number)

    def stop_and_repair(self, needle, copies):
        """Only n3 has a good copy, and it is away at first."""
        leader, _, away = self.members
        until(self.is_committed, what="all members have all records")
        self.assertEqual(away.stop(), 0)
        first = self.listed()["first"]
        self.assertEqual([rot(member.data, needle) for member in self.members[:2]], [copies] * 2)
        self.compact(status=1)
        self.assertIn("and will resume once a damaged record is repaired", self.complaint)
        self.assert_told(leader, "event=compaction_failed", 1)
        until(lambda: json.loads(self.clog("status", "--json"))["health"] == "damaged", what="health names the cause")
        self.assertEqual(self.listed()["first"], first)
        self.put((b"meanwhile", b"1"))
        away.launch()
        until(lambda: self.listed()["first"] > first, 120, "the pass goes on by itself")
        self.compact()
        self.assert_keys_everywhere()
        until(lambda: read(leader.path("status/health")) == b"ok\n", 60, lambda: read(leader.path("status/health")))

    @long_test
    def test_a_rotten_record_in_the_log_stops_a_pass_until_it_is_repaired(self):
        self.put((b"a", b"old"), (b"gone", b"old"), (b"b", b"1"))
        self.compact()
        self.put((b"c", large(b"c")), (b"a", large(b"a")), (b"gone", None), (b"d", large(b"d")), (b"e", b"2"))
        self.stop_and_repair(b"<a>", 1)

    @long_test
    def test_a_rotten_kept_record_does_so_too(self):
        self.put((b"gone", b"old"), (b"c", large(b"c")), (b"a", large(b"a")), (b"d", large(b"d")), (b"b", b"1"))
        self.compact()
        self.put((b"gone", None), (b"e", b"2"))
        self.stop_and_repair(b"<a>", 2)

    def test_a_member_that_was_away_over_several_passes_serves_the_same_keys(self):
        away = self.members[2]
        self.put(*((b"%d" % i, b"first") for i in range(40)))
        self.assert_keys(number=3)
        self.assertEqual(away.stop(), 0)
        first_store = self.member.data + "/log/00000000000000000001.store"
        for turn in range(30):
            self.put((b"%d" % turn, None), *((b"hot-%d" % i, large(b"%d" % turn)) for i in range(40)))
            self.compact()
            if turn >= 2 and not os.path.exists(first_store):
                break
        until(lambda: not os.path.exists(first_store), 60, "the leader no longer has the entries that n3 lacks")
        away.launch()
        self.wait_for_voters(3)
        until(self.is_committed, 60, "n3 has caught up")
        self.assert_keys_everywhere()
        self.assertRegex(self.clog("verify", self.member.data, away.data), b"compared, the same\n$")
        self.let_lead(away)
        self.put((b"hot-0", None), (b"last", b"1"))
        self.compact()
        self.assert_keys_everywhere()


if __name__ == "__main__":
    main()
