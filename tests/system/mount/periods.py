"""since/FROM..UNTIL, on a member's mount and on a `clog mount`."""

import errno
import os
import time

import search_path  # noqa: F401
import member
from compacted import TO_HEADER, rot
from keeper import KeptMember
from member import MemberTest, read
from remote_mount import RemoteMount
from spooled import PASSES
from users import outcome
from wait import until

ADDRESS = "127.0.0.1:8400"
PERIODS_MAX = 1024
LINES = [b"zero\n", b"one\n" * 50_000, b"two\n", b"three\n"]


class AtAMember(MemberTest):
    starts = False

    def new_member(self, name="one", *options):
        self.members.append(KeptMember(name, "--grpc", ADDRESS))
        return self.members[-1]

    def setUp(self):
        super().setUp()
        self.member.start()
        self.owner = self.make_owner()
        self.log = self.owner.mount + "/app"
        os.mkdir(self.log)
        self.times = []  # before each record, and after the last
        for line in LINES:
            self.times.append(time.time_ns())
            self.append(line)
        self.times.append(time.time_ns())

    def make_owner(self):
        return self.member

    def append(self, line):
        with open(self.log + "/append", "ab", buffering=0) as file:
            file.write(line)

    def between(self, first, end):
        return f"{self.log}/since/{self.times[first]}..{self.times[end]}"

    def errors(self):
        return read(self.owner.mount + "/status/errors").decode()

    def test_a_file_has_the_records_between_two_times(self):
        for first in range(5):
            for end in range(first, 5):
                self.assert_same(read(self.between(first, end)), b"".join(LINES[first:end]), f"{first}..{end}")
                self.assertEqual(os.stat(self.between(first, end)).st_size, sum(map(len, LINES[first:end])))
        exact = os.stat(self.log + "/records/2").st_mtime_ns
        for name, expected in ((f"{exact}..{exact}", LINES[2:3]), (f"..{self.times[1]}", LINES[:1]),
                               (f"{self.times[3]}..", LINES[3:]), ("1h..now", LINES), ("yesterday..tomorrow", LINES),
                               ("yesterday 14:00..yesterday 14:05", [])):
            self.assert_same(read(f"{self.log}/since/{name}"), b"".join(expected), name)
        path = self.between(1, 3)
        self.assertEqual(self.shell(f"tail -n 1 {path}; grep -c one {path}; wc -c < {path}; tac {path} | sed -n 1p;"
                                    f"cp {path} copy; cmp copy {path}; awk 'END {{ print NR }}' {path}").split(),
                         [b"two", b"50000", b"200004", b"two", b"50001"])
        with open(path, "rb") as source, open(self.member.folder + "/sent", "wb") as sink:
            self.assertEqual(os.sendfile(sink.fileno(), source.fileno(), 200_000, 999), 4)
        self.assertEqual(self.errors(), "")

    def test_a_file_that_reaches_into_the_future_ends_where_the_log_did(self):
        path = self.log + "/since/1h..tomorrow"
        with open(path, "rb") as file:
            inode = os.stat(path).st_ino
            self.append(b"four\n")
            self.assertEqual((read(path)[-5:], os.stat(path).st_ino), (b"four\n", inode))
            self.assert_same(file.read(), b"".join(LINES), "the open file")
        self.assertNotEqual(os.stat(self.between(0, 1)).st_ino, inode)

    def test_mistakes_are_explained(self):
        for name, cause in (("now..1h", "the second time is earlier than the first"), ("1h..9am", "HH:MM"),
                            ("a..now", "expected an age"), ("1h..2h..3h", "since/14:00..14:05")):
            self.assertEqual(outcome(read, f"{self.log}/since/{name}"), errno.ENOENT)
            self.assertIn(cause, self.errors().splitlines()[-1])
        self.assertEqual(outcome(os.open, self.between(0, 1), os.O_WRONLY), errno.EPERM)
        self.assertIn("read-only", self.errors().splitlines()[-1])

    def test_a_trim_is_reported_and_serves_no_trimmed_byte(self):
        with open(self.between(0, 3), "rb") as file:
            self.shell(f"echo 2 > {self.log}/first")
            self.assertEqual((read(self.between(3, 4)), self.errors()), (LINES[3], ""))
            self.assertEqual(outcome(file.read), errno.ESTALE)
        for path, expected in (self.between(1, 3), b"two\n"), (self.log + "/since/1h", b"two\nthree\n"):
            self.assertEqual(outcome(os.mkdir, self.log + "/since/x"), errno.EPERM)
            self.assertEqual(read(path), expected)
            self.assertRegex(self.errors(), "app/since: .*may be incomplete: .* before offset 2 were trimmed\n$")

    def test_damage_never_cuts_a_period_short(self):
        rot(self.member.data, LINES[2], TO_HEADER)
        self.assertEqual(read(self.between(0, 1)), LINES[0])
        self.assertEqual(outcome(read, self.between(0, 3)), errno.EIO)
        self.assert_same(read(self.between(0, 4)), b"".join(LINES), "the stream, which needs no headers")

    def assert_open_file_outlasts(self, event):
        with open(self.between(1, 3), "rb", buffering=0) as file:
            self.assertEqual((file.read(4), os.stat(self.between(0, 1)).st_size), (b"one\n", 5))
            event()
            self.assertEqual(os.fstat(file.fileno()).st_size, 200_004)
            self.assert_same(file.readall(), b"".join(LINES[1:3])[4:], "the rest")
        self.assertEqual(read(self.between(0, 1)), LINES[0])

    def test_an_open_file_outlasts_many_lookups_and_a_hand_over(self):
        self.assert_open_file_outlasts(lambda: [os.stat(f"{self.log}/since/1h..{self.times[1] + n}")
                                                for n in range(2 * PERIODS_MAX)])
        self.assert_open_file_outlasts(self.owner.hand_over)

    def test_an_open_file_outlasts_a_crash_of_the_member(self):
        def crash():
            until(lambda: "applied" in self.member.keeper.kept, what="its descriptors are stored")
            self.member.kill()
            self.member.start()
        if self.owner is self.member and not PASSES:
            self.skipTest("this kernel cannot continue a mount after a crash")
        self.assert_open_file_outlasts(crash)


class OverTheNetwork(AtAMember):
    def make_owner(self):
        return RemoteMount(self, "--server", ADDRESS)


if __name__ == "__main__":
    member.main()
