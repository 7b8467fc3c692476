"""spool/ through reloads, crashes, stops and power cuts, and on a disk that is full, hung or damaged."""

import errno
import fcntl
import glob
import os
import shutil
import signal
import struct
import subprocess

import search_path  # noqa: F401
import member
from effort import by_effort
from member import MemberTest, read
from scribe import Scribe, metric, numbered
from spooled import APPEND, PASSES, Spooling, add, queues, seconds_of
from users import outcome
from wait import until

MIB = 1 << 20
SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, struct.pack("I", 2)  # ext4's ioctl that works like a power cut


class RestartTest(Spooling, MemberTest):
    limit_s = 120

    def new_member(self, name="one", *options):
        return super().new_member(name, "--grpc", self.server(), *options)

    def crash(self):
        until(lambda: "applied" in self.member.keeper.kept, what="its descriptors are stored")
        self.member.kill()
        self.member.restart()

    def stop(self):
        self.assertEqual(self.member.stop(), 0)


class Restarts(RestartTest):
    def test_writers_go_through_reloads_and_crashes(self):
        writers = {}
        for letter, clears in ("p", 0), ("r", os.O_APPEND):
            writers[letter] = Scribe(self, self.at(letter), os.O_CREAT)
            writers[letter].does(f"close(file); file = os.open(sys.argv[1], {APPEND & ~clears})")
            writers[letter].begin(f"until_stop(lambda n: (write(file, b'{letter} %d' % n), write(file, b' end\\n')))")
        for turn in range(by_effort(6, 30)):
            before = self.next()
            until(lambda: self.next() > before, 60, "lines arrive")
            (self.crash if turn % 3 and PASSES else self.member.hand_over)()
        self.shell(": > stop")
        self.assertEqual([writer.outcome() for writer in writers.values()], [0, 0])
        until(lambda: not queues(self.member.spool), 120, "all is sent")
        lines = self.stream().splitlines()
        for letter, writer in writers.items():
            own = [line for line in lines if line.startswith(letter.encode())]
            writer.does(f"assert turns == {len(own)}")
            self.assertEqual(own, [b"%s %d end" % (letter.encode(), number) for number in range(len(own))])
        self.assertNotIn("spool_repeated", self.member.told())

    def test_a_removed_open_file_outlasts_a_reload(self):
        file = self.open("a", os.O_WRONLY)
        file.write(b"on")
        os.unlink(self.at("a"))
        self.member.hand_over()
        file.write(b"e\n")
        self.assertEqual((os.fstat(file.fileno()).st_nlink, os.listdir(self.at(""))), (0, []))
        self.await_stream(b"one\n")

    def test_a_stop_sends_what_was_written(self):
        for number in range(3):
            add(self.at("a"), b"%d\n" % number)
        self.stop()
        self.assertEqual(queues(self.member.spool), [])
        self.member.start()
        self.assertEqual(self.stream(), b"0\n1\n2\n")

    def test_passthrough_goes_on_while_clogd_is_stopped(self):
        passing, asking = self.open("a"), self.open("b", os.O_WRONLY)
        asking.write(b"cut")
        self.stop()
        self.assertEqual([outcome(file.write, b"one\ntw") for file in (passing, asking)],
                         [0 if PASSES else errno.ENOTCONN, errno.ENOTCONN])
        self.assertEqual(outcome(asking.close), 0)
        if PASSES:
            os.utime(queues(self.member.spool)[0], (1700000000, 1700000000))
        self.member.start()
        self.await_stream(b"one\ncut\n" if PASSES else b"cut\n")
        if not PASSES:
            return
        self.assertEqual(seconds_of(self.records()[0]["producer_time"]), 1700000000)
        os.rename(self.at("a"), self.at("a.1"))
        passing.write(b"o\nthree")
        self.await_stream(b"one\ncut\ntwo\n")
        passing.close()
        self.await_stream(b"one\ncut\ntwo\nthree\n")
        until(lambda: not queues(self.member.spool), what="the queue is gone")

    def forget_the_answer(self):
        """Stops clogd, and leaves its spool as if it had crashed just after a batch was committed."""
        file = self.open("a")
        file.write(b"one\n")
        self.await_stream(b"one\n")
        states = glob.glob(self.member.spool + "/*/state.*")

        def sequence(path):
            return struct.unpack_from("<Q", read(path), 24)[0]
        until(lambda: max(map(sequence, states)) == 2, what="the answer is saved")
        self.member.kill()
        self.member.keeper.drop()
        with open(max(states, key=sequence), "r+b") as state:
            state.write(bytes(len(read(state.name))))
        self.member.start()

    def test_a_batch_whose_answer_was_lost_is_not_stored_twice(self):
        self.forget_the_answer()
        until(lambda: metric(self.mount, "clog_repeated_appends_total") == 1, what="the retry is recognised")
        self.await_stream(b"one\n")
        self.assertNotIn("spool_repeated", self.member.told())

    def test_without_ids_it_repeats_with_an_event(self):
        self.shell("echo off > mnt/status/ids")
        self.assertIn("ids are off", self.status())
        self.forget_the_answer()
        self.await_stream(b"one\none\n")
        self.assert_told(self.member, "event=spool_repeated log=log lines=1", 1)

    def test_lost_state_files_repeat_only_lines_that_are_still_there(self):
        file, lines = self.open("a"), numbered(0, 100000, 100)
        file.write(lines)
        self.await_stream(lines)
        until(lambda: os.stat(queues(self.member.spool)[0]).st_blocks * 512 < 5 * MIB, what="the space is freed")
        self.member.kill()
        self.member.keeper.drop()
        rest = read(queues(self.member.spool)[0]).lstrip(b"\0")[1:]
        self.shell("rm spool/*/state.*")
        self.member.start()
        add(self.at("b"), b"new\n")
        self.await_stream(lines + rest + b"new\n")
        self.assert_told(self.member, "a state file is torn or damaged", 1)

    def test_the_zeros_that_a_power_cut_leaves_are_no_line(self):
        files = [self.open(name) for name in "abc"]
        self.member.kill()
        self.member.keeper.drop()
        for file in files:
            file.close()
        for path, rest in zip(queues(self.member.spool), (b"a\0\n", b"", b"torn")):
            add(path, rest + bytes(3 * MIB + 5))
        self.member.start()
        until(lambda: not queues(self.member.spool), what="all is sent")
        self.assertEqual(self.stream(), b"a\0\ntorn\n")

    def test_a_folder_without_its_log_is_kept(self):
        file = self.open("a", os.O_WRONLY)
        file.write(b"half")
        self.member.kill()
        self.member.keeper.drop()
        file.close()
        self.shell("rm spool/*/log")
        self.member.start()
        self.await_gauge("clog_spool_held_bytes", 5)
        self.assertIn("does not say which log", self.status())
        self.assertEqual((self.stream(), read(queues(self.member.spool)[0])), (b"", b"half\n"))


class OnItsOwnDisk(RestartTest):
    """The spool is on a small ext4."""

    starts = False

    def setUp(self):
        super().setUp()
        self.disk = self.member.folder + "/disk"
        self.shell("mkdir disk; truncate -s 64M image; mkfs.ext4 -q -m 0 image; mount -o loop image disk")
        self.member.spool = self.disk + "/spool"
        self.member.start()

    def test_synced_lines_outlast_a_power_cut(self):
        self.fill_to_cap()
        writers = [Scribe(self, self.at(name), os.O_CREAT | flags) for name, flags in (("a", 0), ("b", os.O_DSYNC))]
        writers[0].does("write(file, b'fsync\\n'); fsync(file)")
        writers[1].write(b"dsync\n")
        folder = os.open(self.disk, os.O_RDONLY)
        fcntl.ioctl(folder, SHUTDOWN, NO_LOG_FLUSH)
        os.close(folder)
        self.assertEqual(writers[0].tries("fsync(file)"), errno.EIO)
        for process in writers[0].process, writers[1].process:
            process.kill()
        self.member.kill()
        self.member.keeper.drop()
        self.shell("umount -l mnt")
        until(lambda: subprocess.run(["umount", self.disk], capture_output=True).returncode == 0, what="unmounted")
        self.shell("mount -o loop image disk")
        self.member.start()
        self.shell("echo 2 > mnt/log/first")
        until(lambda: len(self.stream()) == 12, 60)
        self.assertEqual(sorted(self.stream().split()), [b"dsync", b"fsync"])

    def test_a_disk_that_has_filled_during_a_stop_is_emptied_again(self):
        file = self.open("a")
        file.write(b"first\n")
        self.await_stream(b"first\n")
        lines = numbered(0, 30000, 100)
        if PASSES:  # so that it has noted nothing of these lines
            self.member.process.send_signal(signal.SIGSTOP)
        file.write(lines)
        self.shell("for turn in 1 2; do cat /dev/zero >> disk/filler 2> /dev/null; sync -f disk; done")
        (self.crash if PASSES else self.member.hand_over)()
        self.await_stream(b"first\n" + lines)

    def test_lines_go_before_the_disk_is_full(self):
        self.fill_to_cap()
        file = self.open("a")
        for turn in range(80):
            file.write(numbered(turn * 1024, 1024, 1024))
            until(lambda: shutil.disk_usage(self.disk).free > 3 * MIB, 60, "there is room")
        self.assertIn("its disk has room for only", self.status())
        self.assert_told(self.member, "event=spool_lost")

    def test_a_hung_disk_holds_up_only_the_spool(self):
        writer = Scribe(self, self.at("a"), os.O_CREAT)
        self.shell("fsfreeze -f disk")
        self.addCleanup(subprocess.run, ["fsfreeze", "-u", self.disk], capture_output=True)
        writer.begin("write(os.open(sys.argv[1] + '.new', os.O_WRONLY | os.O_CREAT), b'late\\n')")
        self.shell("for n in $(seq 50); do echo $n >> mnt/append; done; cat mnt/log/stream mnt/status/spool")
        self.assertFalse(writer.has_returned())
        self.shell("fsfreeze -u disk")
        self.assertEqual(writer.outcome(), 0)
        until(lambda: self.stream().endswith(b"50\nlate\n"))


class BesideItsMember(RestartTest):
    starts = False

    def test_it_leaves_the_member_room_to_append(self):
        self.shell("mkdir disk; mount -t tmpfs -o size=400M,mode=755 none disk")
        self.member.data, self.member.spool = self.member.folder + "/disk/data", self.member.folder + "/disk/spool"
        self.member.start()
        os.mkdir(self.mount + "/app")
        self.fill_to_cap("app")
        file, lines = self.open("a", log="app"), numbered(0, 1024, 1024)
        for _ in range(420):
            file.write(lines)
            until(lambda: metric(self.mount, "clog_spool_bytes") < 200 * MIB, 60, "it has dropped lines")
        self.shell("dd if=/dev/zero of=mnt/append bs=1000k count=100 status=none")
        self.assertGreater(metric(self.mount, "clog_spool_lost_total"), 0)


if __name__ == "__main__":
    member.main()
