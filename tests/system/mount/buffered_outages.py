"""`buffered` through elections and without a majority, on a member and on `clog mount`."""

import errno
import os
import signal

import search_path  # noqa: F401
import kernel
import member
import users
from cluster import ClusterTest
from keeper import KeptMember
from member import read
from remote_mount import RemoteMount
from scribe import Scribe, await_backlog, numbered
from wait import until

MIB = 1 << 20
WINDOW, POOL = 16 * MIB, 48 * MIB
FILLS = "for n in range(0, %d, 512): write(file, numbered(n, 512, 1024))"  # so many KiB


class OutageTest(ClusterTest):
    """The writers use the mount of n1, which leads at first."""

    certificates = False
    limit_s = 120

    def new_member(self, name="one", *options):
        self.members.append(KeptMember(name, *options))
        return self.members[-1]

    def add_member(self, number, *more):
        return super().add_member(number, "--grpc", f"{self.net}.{number}:8400", "--allow-other", "--mode", "666")

    def setUp(self):
        super().setUp()
        self.server, self.mount = self.member, self.member.mount

    def scribe(self, flags=0, log="log", **options):
        return Scribe(self, f"{self.mount}/{log}/buffered", flags, **options)

    def stream(self, log="log"):
        return read(self.leading().path(log, "stream"))

    def begin_outage(self):
        for one in self.members[1:]:
            one.kill()

    def end_outage(self):
        for one in self.members[1:]:
            one.launch()
        self.wait_for_voters(3)


class Outages(OutageTest):
    def test_writes_go_on_to_the_window_and_only_writers_wait(self):
        bulk, syncing, closing, synchronous = self.scribe(), self.scribe(), self.scribe(), self.scribe(os.O_DSYNC)
        self.begin_outage()
        bulk.does(FILLS % (WINDOW >> 10))
        bulk.begin(f"write(file, numbered({WINDOW >> 10}, 1, 1024))")
        syncing.begin("write(file, b'fsync\\n'); fsync(file)")
        synchronous.begin("write(file, b'sync\\n')")
        closing.does("write(file, b'close\\n'); subprocess.run('true', stdout=file, check=True)")
        closing.begin("close(file)")
        self.scribe().does("close(file)")
        await_backlog(self.mount, WINDOW + 17, seconds=3)
        self.server.process.send_signal(signal.SIGUSR2)
        self.assert_told(self.server, "log/buffered has lines that cannot be appended yet: a majority")
        waiting = bulk, syncing, closing, synchronous
        self.assertEqual([scribe.has_returned() for scribe in waiting], [False] * 4)
        self.end_outage()
        self.assertEqual([scribe.outcome() for scribe in waiting], [0] * 4)
        self.assert_told(self.server, "event=mount_continued", 1)
        bulk.does("close(file)")
        lines = self.stream().splitlines(keepends=True)
        self.assertEqual(sorted(line for line in lines if len(line) < 9), [b"close\n", b"fsync\n", b"sync\n"])
        self.assert_same(b"".join(line for line in lines if len(line) > 9), numbered(0, (WINDOW >> 10) + 1, 1024),
                         "the long lines")

    def test_a_file_can_be_opened_and_written_during_an_outage(self):
        self.begin_outage()
        early = self.scribe()
        early.write(b"early\n")
        until(lambda: not os.path.exists(self.mount + "/leader"), what="the mount has no leader")
        late = self.scribe()
        late.write(b"late\n")
        self.end_outage()
        for scribe in (early, late):
            scribe.does("close(file)")
        self.assertEqual(sorted(self.stream().splitlines(keepends=True)), [b"early\n", b"late\n"])

    def test_an_fsync_waits_for_the_finished_lines_of_the_logs_other_open_files(self):
        os.mkdir(self.mount + "/other")
        writer, syncer, stranger = self.scribe(), self.scribe(), self.scribe(log="other")
        self.begin_outage()
        writer.write(b"paid\nunfinished")
        syncer.begin("fsync(file)")
        stranger.does("fsync(file)")
        await_backlog(self.mount, 5, seconds=1)
        self.assertFalse(syncer.has_returned())
        self.end_outage()
        self.assertEqual((syncer.outcome(), self.stream()), (0, b"paid\n"))
        writer.does("write(file, b' line\\n'); close(file)")
        self.assertEqual(self.stream(), b"paid\nunfinished line\n")

    def test_a_killed_leader_costs_no_line(self):
        self.let_lead(self.members[1])
        scribe = self.scribe()
        scribe.begin("until_stop(lambda n: write(file, numbered(n, 1)))")
        until(lambda: self.next() > 100)
        self.members[1].kill()
        before = self.next()
        until(lambda: int(read(self.leading().path("log/next"))) > before + 1000, 60)
        self.shell(": > stop")
        self.assertEqual(scribe.outcome(), 0)
        stream = self.stream()
        self.assert_same(stream, numbered(0, len(stream) // 16), "the stream")
        scribe.does(f"assert turns == {len(stream) // 16}")


class OutagesOverTheNetwork(Outages):
    def setUp(self):
        super().setUp()
        self.server = RemoteMount(self, "--server", ",".join(f"{self.net}.{number}:8400" for number in (1, 2, 3)))
        self.mount = self.server.mount


class AtAMember(OutageTest):
    def test_exits_and_kills_leave_their_lines_queued_for_longer_than_any_timeout(self):
        exiting, killed, waiting = self.scribe(), self.scribe(), self.scribe()
        self.begin_outage()
        waiting.does(FILLS % (WINDOW >> 10))
        waiting.begin("write(file, b'late\\n'); fsync(file)")
        killed.begin("write(file, b'killed\\n'); fsync(file)")
        exiting.does("write(file, b'exit\\nrest'); copies = [dup(file) for _ in range(50)]")
        await_backlog(self.mount, WINDOW + 12)
        killed.process.kill()
        exiting.process.stdin.close()
        until(lambda: None not in (killed.process.poll(), exiting.process.poll()), 60, "both have ended")
        await_backlog(self.mount, WINDOW + 17, seconds=11)
        self.assertFalse(waiting.has_returned())
        self.end_outage()
        self.assertEqual(waiting.outcome(), 0)
        await_backlog(self.mount, 0)
        short = [line for line in self.stream().splitlines() if len(line) < 9]
        self.assertEqual((sorted(short), short.index(b"exit") < short.index(b"rest")),
                         ([b"exit", b"killed", b"late", b"rest"], True))

    def test_a_user_who_fills_the_pool_waits_and_others_do_not(self):
        os.chmod(self.member.folder, 0o755)
        greedy = [self.scribe(user=users.STRANGER) for _ in range(4)]
        modest = self.scribe(user=users.MATE)
        self.begin_outage()
        for scribe in greedy[:3]:
            scribe.does(FILLS % (WINDOW >> 10))
        greedy[3].begin("write(file, b'waits\\n')")
        self.assert_told(self.member, "pool=mount_buffered")
        modest.write(b"modest\n")
        await_backlog(self.mount, POOL + 7)
        self.assertIn(b"log/buffered: a write has to wait: too many lines of 'buffered' are queued in this mount",
                      self.shell("cat mnt/status/errors", user=users.STRANGER))
        self.assertFalse(greedy[3].has_returned())
        self.end_outage()
        self.assertEqual(greedy[3].outcome(), 0)
        await_backlog(self.mount, 0)
        self.assertEqual(int(read(self.leading().path("log/next"))), (POOL >> 10) + 2)

    def test_a_write_that_waits_goes_on_after_a_crash(self):
        if kernel.RELEASE < (6, 9):
            self.skipTest("a crash ends the mount's open files")
        scribe, synchronous = self.scribe(), self.scribe(os.O_SYNC)
        self.begin_outage()
        scribe.does(FILLS % (WINDOW >> 10))
        scribe.begin("write(file, b'waits\\n')")
        synchronous.begin("write(file, b'sync\\n')")
        await_backlog(self.mount, WINDOW + 5, seconds=1)
        self.member.kill()
        self.member.launch()
        self.assertEqual((scribe.outcome(), synchronous.outcome()), (0, errno.ETIMEDOUT))
        self.end_outage()
        self.assertEqual(scribe.tries("fsync(file)"), errno.EIO)
        await_backlog(self.mount, 0)
        self.assertEqual(self.stream().count(b"waits\n"), 1)
        self.assertLessEqual(self.stream().count(b"sync\n"), 1)
        self.assert_told(self.member, f"event=buffered_lost file=log/buffered uid=0 lines={WINDOW >> 10} ")

    def test_a_stop_without_a_majority_reports_the_loss(self):
        scribe = self.scribe()
        self.begin_outage()
        scribe.begin("write(file, numbered(0, 3000, 1000)); fsync(file)")
        await_backlog(self.mount, 3000000)
        self.assertEqual(self.member.stop(), 0)
        self.assertEqual(scribe.outcome(), errno.EIO)
        self.assertRegex(self.member.told(), "event=buffered_lost file=log/buffered uid=0 lines=3000 ")


if __name__ == "__main__":
    member.main()
