"""spool/ among users who take too much, with holes and failed reads, and with many files and logs."""

import contextlib
import glob
import json
import os
import shutil

import search_path  # noqa: F401
import member
import users
from effort import by_effort
from member import MemberTest, read
from scribe import Scribe, metric, numbered
from spooled import APPEND, Spooling, add, queues
from wait import until

MIB = 1 << 20
ALICE, BOB = users.User(users.MATE, users.GROUP), users.OTHER


class LimitTest(Spooling, MemberTest):
    starts = False
    limit_s = 180

    def start(self, size=None, disk="size=1G"):
        """The spool gets a tmpfs with those options."""
        self.disk = self.member.folder + "/disk"
        self.shell(f"mkdir disk; mount -t tmpfs -o {disk},mode=755 none disk")
        self.member.spool = self.disk + "/spool"
        self.member.options += ("--grpc", self.server(), *(("--spool-size", size) if size else ()))
        self.member.start()

    def write_as(self, user, files, log="log"):
        calls = [(add, self.at(name, log), data) for name, data in files.items()]
        self.assertEqual(user.outcomes(calls), [0] * len(files))

    def taken(self):
        return shutil.disk_usage(self.disk).used

    def lift_cap(self, log="log"):
        self.shell(f"echo 2 > mnt/{log}/first; echo cap=none > mnt/{log}/retention")

    def lines_once_sent(self):
        """The lines of the log, and the number that its records report as lost."""
        until(lambda: not queues(self.member.spool) and metric(self.mount, "clog_spool_bytes") == 0, 120, "all is sent")
        lines = self.stream().split(b"\n")[:-1]
        return ([line for line in lines if not line.startswith(b"{")],
                sum(json.loads(line)["lines"] for line in lines if line.startswith(b"{")))

    @contextlib.contextmanager
    def traced(self, *options):
        """strace on all of the member's threads. Gives the path of its output."""
        path, said = self.member.folder + "/trace", self.member.folder + "/strace.said"
        with open(said, "wb") as errors:
            strace = self.spawn(["strace", "-f", "-o", path, *options, "-p", str(self.member.process.pid)],
                                stderr=errors)
        until(lambda: b"attached" in read(said), what="strace attaches")
        yield path
        strace.terminate()
        strace.wait()


class Turns(LimitTest):
    def test_a_backlog_holds_up_another_user_of_its_log_by_a_batch_or_two(self):
        self.start()
        self.fill_to_cap()
        self.write_as(ALICE, {"flood": numbered(0, 1200, 10000), "long": (b"x" * 1000000 + b"\n") * 4})
        self.await_gauge("clog_spool_bytes", 16000004)
        self.write_as(BOB, {"quiet": b"quiet\n"})
        self.await_gauge("clog_spool_bytes", 16000010)
        self.lift_cap()
        lines, _ = self.lines_once_sent()
        self.assertLess(lines.index(b"quiet"), 220)
        self.assertEqual([int(line[-9:]) for line in lines if line[:1] == b"0"], list(range(1200)))

    def test_a_user_with_many_logs_lets_another_go_first(self):
        self.start()
        logs = [f"l{number}" for number in range(100)]
        for log in *logs, "quiet":
            os.mkdir(f"{self.mount}/{log}")
        calls = [(add, self.at("a", log), b"") for log in logs]
        self.assertEqual(ALICE.outcomes(calls) + BOB.outcomes([(add, self.at("a", "quiet"), b"")]), [0] * 101)
        self.assertEqual(self.member.stop(), 0)
        for number, log in enumerate([*logs, "quiet"], 1):
            [folder], user = glob.glob(f"{self.member.spool}/{log}.*"), BOB if log == "quiet" else ALICE
            add(f"{folder}/{number:016x}-{user.uid}-{user.gid}-a", b"x" * (3 if log == "quiet" else 500000) + b"\n")
        self.member.start()
        until(lambda: not queues(self.member.spool), 120, "all is sent")
        times = {log: os.stat(f"{self.mount}/{log}/records/0").st_mtime_ns for log in (*logs, "quiet")}
        self.assertLess(sorted(times, key=times.get).index("quiet"), 50)

    def test_the_many_queues_of_one_file_keep_their_order_when_the_clock_was_set_back(self):
        self.start()
        add(self.at("a"), b"")
        self.assertEqual(self.member.stop(), 0)
        [folder] = glob.glob(self.member.spool + "/log.*")
        for number in range(600):
            add(path := f"{folder}/{number + 1:016x}-0-0-a", numbered(number, 1))
            os.utime(path, (1700000000 - number,) * 2)
        self.member.start()
        self.await_stream(numbered(0, 600))


class Drops(LimitTest):
    def test_a_drop_frees_little_more_than_it_must(self):
        self.start("4MiB")
        self.fill_to_cap()
        self.write_as(BOB, {str(number): b"bob\n" for number in range(600)})
        self.write_as(ALICE, {"flood": numbered(0, 4200, 1000)})
        self.assert_told(self.member, f"event=spool_lost log=log file=flood uid={ALICE.uid}")
        self.lift_cap()
        lines, lost = self.lines_once_sent()
        self.assertEqual((lines.count(b"bob"), len(lines) + lost), (600, 4800))
        self.assertLess(lost, 650)  # 20 too many, a slack of 65, and a refused batch of up to 520

    def test_small_files_count_with_their_blocks_and_inodes_on_a_full_disk(self):
        self.start(disk="size=1G,nr_inodes=2000")
        self.fill_to_cap()
        self.write_as(BOB, {"quiet": b"bob\n" * 10000})
        for number in range(1200):
            add(self.at("job"), b"%d\n" % number)
            os.rename(self.at("job"), self.at("done"))
            add(self.at(f"job{number}"), b"%d\n" % number)
            os.unlink(self.at(f"job{number}"))
            until(lambda: os.statvfs(self.disk).f_favail > 100, what="there are inodes")
        self.assert_told(self.member, "too many closed files have unsent lines")
        self.lift_cap()
        lines, lost = self.lines_once_sent()
        self.assertEqual((lines.count(b"bob"), len(lines) + lost), (10000, 12400))
        self.assertLessEqual({b"%d" % number for number in range(800, 1200)}, set(lines))

    def test_a_runaway_writer_loses_whole_lines_and_nobody_else_any(self):
        self.start("8MiB")
        self.fill_to_cap()
        self.write_as(BOB, {"quiet": b"bob\n"})
        self.shell("yes too many open files | head -c 200000000 >> mnt/log/spool/loud")
        until(lambda: self.taken() < 10 * MIB, 60, "the space is freed")
        self.lift_cap()
        lines, lost = self.lines_once_sent()
        self.assertEqual((set(lines), lines.count(b"bob")), ({b"bob", b"too many open files"}, 1))
        self.assertAlmostEqual(len(lines) - 1 + lost, 10000000, delta=100 * ("estimate" in self.member.told()))

    def test_unfinished_lines_are_ended_and_sent_before_they_fill_the_spool(self):
        self.start("8MiB")
        quiet = Scribe(self, self.at("quiet"), os.O_CREAT, user=BOB.uid, group=BOB.gid)
        quiet.write(b"half a")
        files = [self.open(str(number)) for number in range(24)]
        for file in files:
            file.write(b"42%\r" * 125000)
            until(lambda: self.taken() < 6 * MIB, 60, "lines are ended, and their space is freed")
        quiet.write(b" line\n")
        quiet.does("close(file)")
        for file in files:
            file.close()
        lines, lost = self.lines_once_sent()
        self.assertEqual((sorted(map(len, lines)), lost), ([len(b"half a line")] + [500000] * 24, 0))

    def test_an_idle_file_keeps_none_of_its_sent_lines(self):
        self.start()
        self.open("a").write(lines := numbered(0, 1000, 1000))
        self.await_stream(lines)
        until(lambda: os.stat(queues(self.member.spool)[0]).st_blocks * 512 <= 4096, what="the space is freed")


class Damage(LimitTest):
    def test_a_hole_gives_an_event_and_takes_no_room(self):
        self.start("1MiB")
        file = self.open("a")
        file.write(b"before\ncut")
        with open(queues(self.member.spool)[0], "r+b", buffering=0) as queue:
            os.pwrite(queue.fileno(), b"cut\n", 1 << 40)
        file.write(b"after\n")
        self.await_stream(b"before\nafter\n")
        self.assert_told(self.member, "event=spool_hole log=log file=a uid=0", 1)
        self.assertNotIn("spool_lost", self.member.told())

    def test_a_hole_at_the_end_of_a_file_holds_up_no_start(self):
        self.start()
        self.fill_to_cap()
        add(self.at("a"), b"one\n")
        self.assertEqual(self.member.stop(), 0)
        os.truncate(queues(self.member.spool)[0], 1 << 40)
        self.member.start()
        self.lift_cap()
        self.assertEqual(self.lines_once_sent(), ([b"one"], 0))

    def failing_reads(self):
        return self.traced("-P", queues(self.member.spool)[0], "-e", "trace=pread64", "-e", "inject=pread64:error=EIO")

    def test_lines_that_could_not_be_read_count_and_are_sent_later(self):
        self.start("2MiB")
        file = self.open("a")
        with self.failing_reads():
            file.write(b"one\n")
            self.await_gauge("clog_spool_held_bytes", 4)
            self.write_as(BOB, {"b": b"bob\n"})
            self.await_stream(b"bob\n")
        self.await_stream(b"bob\none\n")
        with self.failing_reads():
            file.write(numbered(0, 8000, 1000))
            until(lambda: self.taken() < 3 * MIB, 60, "lines are dropped")
        file.close()
        kept = [int(line) for line in self.lines_once_sent()[0][2:] if len(line) == 999]
        self.assertEqual((kept, self.stream().count(b"\0")), (list(range(min(kept[0], 7000), 8000)), 0))


class Work(LimitTest):
    def calls_for(self, paths):
        """The spool's calls on its files, for a line in each of those."""
        with self.traced("-y", "-e", "trace=%stat,%fstat,openat,pread64,pwrite64,fdatasync") as path:
            files = [os.open(one, APPEND | os.O_CREAT) for one in paths]
            for file in files:
                os.write(file, b"line\n")
                self.addCleanup(os.close, file)
            self.await_rest(len(files))
        return read(path).count(b"</" + self.member.spool[1:].encode())

    def await_rest(self, more):
        def watches():
            with contextlib.suppress(FileNotFoundError):
                return sum(read(path).count(b"inotify wd:") for path in glob.glob(f"/proc/{pid}/fdinfo/*"))
        pid, self.open_count = self.member.process.pid, getattr(self, "open_count", 0) + more
        until(lambda: (watches() or 0) >= self.open_count and metric(self.mount, "clog_spool_bytes") == 0, 120,
              "all files rest")

    def test_a_file_costs_the_same_however_many_others_are_open(self):
        self.start()
        few = by_effort(20, 80)
        first = self.calls_for([self.at(f"a{number}") for number in range(few)])
        many = self.calls_for([self.at(f"b{number}") for number in range(10 * few)])
        # A file is looked at every 40 ms for a second. A slow machine makes fewer looks, and no machine more.
        self.assertLess(max(first / few, many / few / 10), 80)
        self.assertLess(self.calls_for([self.at("last")]), 80)


if __name__ == "__main__":
    member.main()
