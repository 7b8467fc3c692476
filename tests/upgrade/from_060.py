"""What 0.6.0 has stored opens whole, its clients go on working, and members and mounts can go back.

    from_060.py build/cmd/clogd
"""

import errno
import glob
import os
import signal

import backups
import from_040
import from_050
import under_load
import versions  # before the next ones: it puts tests/system on the path
from backup_rot import flip
from from_050 import Data  # noqa: F401
from locker import EX, NB, Locker
from member import mounts
from old_mounts import KeptMount
from versions import NEW, OLD, program, read, until

PAGE, CELL = 4096, 1024


class Formats(from_040.From040):
    back_up, restore = backups.Backups.back_up, backups.Backups.restore

    def test_each_version_trusts_the_others_stop_when_the_near_mark_is_lost(self):
        for writer, opener in (OLD, NEW), (NEW, OLD):
            self.member.level = 5
            self.start(writer)
            store, = glob.glob(self.member.data + "/log/0*.store")

            def crashes_with_a_near_mark():
                """Gives the mark's position. A pause or a new page can take the mark back into the head."""
                if not self.member.process:
                    self.member.start()
                self.shell(f"for i in $(seq 100); do echo $i >> mnt/append; done; kill -9 {self.member.process.pid}")
                self.member.kill()
                rounds.append(b"".join(b"%d\n" % i for i in range(1, 101)))
                data = read(store)
                position = (data.rfind(b"CLOGSTOP") // PAGE + 2) * PAGE - CELL
                return b"CLOGSTOP" in data and any(data[position:position + CELL]) and position

            rounds = []
            position = until(crashes_with_a_near_mark, 60)
            with open(store, "r+b") as file:
                os.pwrite(file.fileno(), bytes(CELL), position)
            self.start(opener)
            self.assertEqual(read(self.member.path("log/stream")), b"".join(rounds))
            self.assertEqual(read(self.member.path("status/health")), b"ok\n")
            self.wipe()

    def test_the_versions_take_turns_to_check_and_repair_one_backup(self):
        folder = self.member.folder + "/both"
        self.start(NEW)
        self.script(OLD, "echo first >> mnt/append; clog backup both")
        for version, other in (NEW, OLD), (OLD, NEW):
            self.assertTrue(read(folder + "/checked"))
            for harmed in min(glob.glob(folder + "/log/*.pack")), folder + "/state":
                flip(harmed, 45)
                self.script(version, "clog backup both")
                self.assertIn("repaired", self.complaint)
            self.shell("echo more >> mnt/append")
            self.back_up(version, "both")
            self.assertIn(b"all whole", self.run_program([program(other), "verify", "both"]))
        self.restore(NEW, "both")
        self.assertEqual(read(self.member.path("log/stream")), b"first\nmore\nmore\n")


class Clients(from_050.Level5, from_040.Clients):
    test_a_new_clog_mount_locks_for_itself_at_an_old_member = None


class HandOvers(from_050.Level5, from_040.From040):
    change = from_050.HandOvers.change
    test_a_lock_and_an_open_key_go_both_ways = from_050.HandOvers.test_a_lock_and_an_open_key_go_both_ways

    def setUp(self):
        super().setUp()
        self.member.level = 5

    def assert_files_go_both_ways(self, mount, change):
        """A follow among kept records, a job, half a line, and a lock in a plain log."""
        self.script(OLD, from_050.KEPT + backups.QUEUE)
        until(lambda: os.path.exists(mount + "/jobs/readers/crew/take"), what="the mount shows the queue")
        follow, take, lines = (self.enterContext(open(f"{mount}/{name}", mode, buffering=0)) for name, mode in (
            ("cfg/readers/cache/follow", "rb"), ("jobs/readers/crew/take", "r+b"), ("log/lines", "ab")))
        holder, other = (Locker(self, folder + "/log/keys/k", os.O_RDONLY | os.O_CREAT)
                         for folder in (mount, self.mount))
        self.assertEqual((holder.flock(EX), take.read()), (0, b"first\n"))
        got = b""
        for version in NEW, OLD, NEW:
            got += follow.read(2)
            lines.write(b"x")
            change(version)
            self.assertEqual(other.flock(EX | NB), errno.EWOULDBLOCK)
        while not got.endswith(b"d5\n"):
            got += follow.read(99)
        take.write(b"ok\n")
        lines.write(b"\n")
        self.assertEqual(got + self.shell("cat mnt/log/stream mnt/jobs/readers/crew/offset"),
                         b"b1\nc3\na4\nd5\nxxx\n2\n")

    def assert_buffered_goes_back_as_lines(self, mount, change):
        """In the default log and in another, beside a `lines` that the old version has opened."""
        os.mkdir(mount + "/web")
        lines = self.enterContext(open(mount + "/web/lines", "ab", buffering=0))
        change(NEW)
        files = [self.enterContext(open(f"{mount}/{log}/buffered", "ab", buffering=0)) for log in ("log", "web")]
        for version, text in (OLD, b"one\ntw"), (NEW, b"o\nthr"), (None, b"ee"):
            for file in files:
                file.write(text)
            if version:
                change(version)
        for file in files:
            os.fsync(file.fileno())
        lines.write(b"piece")
        os.fsync(lines.fileno())
        self.assertEqual(self.shell("cat mnt/log/stream mnt/web/stream"), b"one\ntwo\nthree\n" * 2 + b"piece")

    def test_a_members_buffered_goes_back_as_lines(self):
        self.start(OLD)
        self.assert_buffered_goes_back_as_lines(self.mount, self.change)

    def test_a_members_open_files_go_both_ways(self):
        self.start(OLD)
        self.assert_files_go_both_ways(self.mount, self.change)

    def test_a_clog_mounts_open_files_go_both_ways(self):
        def change(version):
            times = far.told().count("event=mount_continued")
            far.put(program(version))
            far.process.send_signal(signal.SIGUSR2)
            self.assert_told(far, "event=mount_continued", times + 1)

        self.start(OLD)
        far = KeptMount(from_040.SERVER, program(OLD))
        self.members.append(far)
        far.launch()
        until(lambda: mounts(far.mount) and "applied" in far.keeper.kept, 60, "clog has mounted")
        self.assert_files_go_both_ways(far.mount, change)


class Mixed(under_load.Serving):
    count = 2

    def test_fencing_tokens_rise_with_any_client_and_leader(self):
        self.shell("echo 5 > mnt/status/level")
        self.hand_over(self.members[1], NEW)
        tokens = []
        for leader in *self.members, self.member:
            self.let_lead(leader)
            self.shell(f"echo ready >> {leader.path('append')}")
            for client in OLD, NEW:
                tokens.append(int(self.run_program([program(client), "--server", self.servers(8400), "key", "lock", "k",
                                                    "--", "printenv", "CLOG_FENCE"], quiet=False)))
        self.assertEqual(tokens, sorted(set(tokens)))


if __name__ == "__main__":
    os.environ["CLOG_TEST_SEGMENT_MIB"] = "2"
    versions.main("0.6.0")
