"""Named readers in the mount, as shells, cat and Python use them."""

import bisect
import contextlib
import errno
import itertools
import os
import random
import re
import select
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import search_path  # noqa: F401
import handover
import kernel
import member
import users
from caller_setting import KNOWS_NAMES
from cluster import ClusterTest
from keeper import KeptMember
from member import read
from remote_mount import RemoteMount
from users import outcome, write
from wait import until

READER = "mnt/log/readers/billing"
RECORD_MAX = 1_044_480


def waits_in_follow(process):
    """Whether a process sleeps in a read of the mount."""
    return handover.has_open(process, "follow") and b"request_wait_answer" in kernel.sleeps_in(process.pid)


class ReaderTest(member.MemberTest):
    """A member with the reader billing."""

    def setUp(self):
        super().setUp()
        os.mkdir(self.path())

    def path(self, *names):
        return self.member.path("log/readers/billing", *names)

    def append(self, *records):
        for record in records:
            write(self.member.path("log/append"), record)

    def follow(self):
        file = open(self.path("follow"), "rb", buffering=0)
        self.addCleanup(file.close)
        return file

    def cat(self):
        cat = self.spawn(["cat", self.path("follow")], stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.addCleanup(cat.stdout.close)
        until(lambda: waits_in_follow(cat), what="cat waits")
        return cat

    def wait_for_offset(self, offset):
        until(lambda: int(read(self.path("offset"))) == offset, what=f"the place is {offset}")


class Reading(ReaderTest):
    def test_a_loop_that_is_killed_gets_its_record_again(self):
        self.append(b"a\n", b"b1\nb2\nb3\n", b"c\n")
        loop = 'while read -r line; do echo $line; [ $line != %s ] || kill -9 $$; done < ' + READER + "/follow"
        for shell in ("bash", "dash"):
            write(self.path("offset"), b"0\n")
            for fatal, handled in (("a", b"a"), ("b2", b"a b1 b2"), ("b3", b"b1 b2 b3"), ("c", b"b1 b2 b3 c"),
                                   ("c", b"c")):
                self.assertEqual(self.shell(loop % fatal, shell, status=-9).split(), handled.split(), shell)
            self.assertEqual(self.shell(f"cd {READER}; cat offset lag keep"), b"2\n1\n0\n")

    def test_python_acknowledges_no_line_that_its_loop_has_not_had(self):
        write(self.member.path("log/lines"), b"".join(b"%d\n" % number for number in range(9000)))
        for mode, buffering, least in (("r", -1, 1), ("rb", -1, 0), ("rb", 0, 3000)):
            write(self.path("offset"), b"0")
            with open(self.path("follow"), mode, buffering) as lines:
                self.assertEqual([int(next(lines)) for _ in range(3001)], list(range(3001)))
            with self.follow() as again:
                self.assertIn(int(again.readline()), range(least, 3001))

    def test_a_read_gives_whole_records_or_a_piece_of_one(self):
        self.append(b"aaa", b"bbb", b"cccccccccc", b"d", b"e")
        follow = self.follow()
        self.assertEqual([follow.read(8) for _ in range(4)], [b"aaabbb", b"cccccccc", b"cc", b"de"])
        self.wait_for_offset(3)

    def test_a_read_acknowledges_what_ends_before_its_position(self):
        self.append(b"aa", b"bb", b"cc", b"dd", b"ee")
        follow = self.follow().fileno()
        self.assertEqual([os.pread(follow, 8, at) for at in (0, 0, 1)], [b"aabbccdd", b"aabbccdd", b"a"])
        self.assertEqual([os.pread(follow, 6, at) for at in (2, 4)], [b"bbccdd", b"ccddee"])
        self.wait_for_offset(2)
        self.assertEqual([outcome(os.pread, follow, 1, at) for at in (3, 1 << 40)], [errno.ESPIPE] * 2)
        write(self.path("offset"), b"1")
        self.assertEqual([os.pread(follow, 9, at) for at in (7, 8)], [b"d", b"bbccddee"])
        self.assertEqual(read(self.path("offset")), b"1\n")

    def test_reads_at_any_positions_get_the_streams_bytes(self):
        chance = random.Random(1)
        records = [chance.randbytes(chance.choice((1, 2, 7, 100, 5000, 30000))) for _ in range(200)]
        self.append(*records)
        stream, ends = b"".join(records), list(itertools.accumulate(map(len, records)))
        position, follow = 0, self.follow()
        while position < len(stream) - 30000:
            got = os.pread(follow.fileno(), chance.choice((1, 10, 4096, 50000)), position)
            self.assert_same(got, stream[position:position + max(len(got), 1)], f"at {position}")
            handled = bisect.bisect_right(ends, position)
            position += chance.choice((0, 1, len(got), chance.randrange(len(got) + 1), len(got) + 999))
        follow.close()
        self.wait_for_offset(handled)

    def test_a_seek_forward_skips_bytes(self):
        self.append(b"aa", b"bb", b"cc")
        self.assertEqual(self.shell(f"dd bs=1 skip=3 count=2 status=none < {READER}/follow"), b"bc")
        self.wait_for_offset(2)

    def test_programs_that_copy_by_size_or_in_the_kernel_get_all_of_it(self):
        self.append(b"a\n", b"b\n")
        copyfile = "import shutil, sys; shutil.copyfile(*sys.argv[1:])"
        for number, command in enumerate(["busybox cat $0 > $1", "busybox cat < $0 > $1", "busybox cp $0 $1",
                                          "cat < $0 > $1", "cp $0 $1", "tail -n +1 $0 > $1",
                                          f"python3 -c '{copyfile}' $0 $1"]):
            reader, copy = self.member.path(f"log/readers/copy{number}"), f"{self.member.folder}/copy{number}"
            os.mkdir(reader)
            self.spawn(["bash", "-c", "exec " + command, reader + "/follow", copy])
        for number in range(number + 1):
            place = self.member.path(f"log/readers/copy{number}/offset")
            until(lambda: read(place) == b"2\n", what=f"program {number} has read all, and waits for more")

    def test_bash_reads_a_line_at_once(self):
        def requests():
            return int(re.search(rb"\nclog_fuse_requests_total (\d+)", read(self.member.path("status/metrics")))[1])
        write(self.member.path("log/lines"), b"".join(b"%099d\n" % number for number in range(1000)))
        before = requests()
        lines = self.shell(f"for _ in {{1..1000}}; do read -r line; echo $line; done < {READER}/follow")
        self.assertLess(requests() - before, 2500)  # each read comes after an isatty
        self.assertEqual(list(map(int, lines.split())), list(range(1000)))
        self.wait_for_offset(999)

    def test_bash_knows_whether_there_is_another_line(self):
        self.append(b"a\n", b"b\nc\n")
        script = "read line; while echo $line; read -t 0; do read line; done"
        self.assertEqual(self.shell(f"{{ {script}; }} < {READER}/follow"), b"a\nb\nc\n" if KNOWS_NAMES else b"a\n")

    def test_a_read_that_the_kernel_cuts_acknowledges_nothing(self):
        self.append(b"a" * RECORD_MAX, b"b" * 4096, b"c")
        for _ in range(2):
            with self.follow() as follow:
                self.assert_same(follow.read(4 << 20), b"a" * RECORD_MAX, "the first read")

    def test_others_wait_can_be_interrupted_and_take_over(self):
        self.append(b"a\n", b"b\n")
        holder = self.follow()
        self.assertEqual([holder.read(2), holder.read(2)], [b"a\n", b"b\n"])
        impatient, patient = self.cat(), self.cat()
        impatient.terminate()
        self.assertEqual((impatient.wait(20), impatient.stdout.read()), (-signal.SIGTERM, b""))
        holder.close()
        self.assertEqual(patient.stdout.readline(), b"b\n")
        self.wait_for_offset(2)
        os.rmdir(self.path())
        self.assertIn(b"Identifier removed", patient.stdout.read())

    def test_poll_reports_records_and_a_refused_read_acknowledges(self):
        follow = self.follow()
        os.set_blocking(follow.fileno(), False)
        self.assertIsNone(follow.read(10))
        self.assertEqual(select.select([follow], [], [], 0)[0], [])
        self.append(b"a")
        self.assertEqual(select.select([follow], [], [], 20)[0], [follow])
        self.assertEqual([follow.read(10), follow.read(10)], [b"a", None])
        self.wait_for_offset(1)

    def test_a_move_or_a_trim_lets_the_record_in_hand_end(self):
        self.append(b"aa", b"bb", b"cc", b"dd", b"ee")
        follow = self.follow()
        self.assertEqual(follow.read(1), b"a")
        write(self.path("offset"), b"2")
        self.wait_for_offset(2)
        self.assertEqual([follow.read(9), follow.read(1)], [b"a", b"c"])
        write(self.member.path("log/first"), b"4")
        self.assertEqual(read(self.path("lag")), b"1\n")
        self.assertEqual([follow.read(9), follow.read(9)], [b"c", b"ee"])

    def test_recursive_tools_end_and_consume_nothing(self):
        self.append(b"fox\n", b"dog\n")
        self.assertEqual(self.shell("cd mnt/log; grep -rl fox . | sort").split(),
                         [b"./parts/00000000000000000000.log", b"./records/0", b"./stream"])
        self.shell("tar -cf packed mnt/log && rsync -a mnt/log/ copy && du -a mnt/log")
        self.assertEqual(self.shell("ls copy/readers/billing copy/since").split()[1:],
                         b"delivery failing help holders keep lag offset paused skip skipped waiting wake "
                         b"copy/since:".split())
        self.assertEqual(self.follow().read(99), b"fox\ndog\n")

    def test_bad_input_is_refused(self):
        for name in (".hidden", "two words", "a@1", "a%2"):
            self.assertEqual(outcome(os.mkdir, self.member.path("log/readers", name)), errno.EINVAL)
        self.assert_told(self.member, "a reader name must be")
        for name, text in (("offset", b"1"), ("offset", b"-1"), ("offset", b"\n"), ("keep", b"2"),
                           ("../../whole_parts", b"x")):
            self.assertEqual(outcome(write, self.path(name), text), errno.EINVAL, text)
        self.assertEqual([outcome(os.mkdir, self.path()), outcome(os.rmdir, self.path("../nobody"))],
                         [errno.EEXIST, errno.ENOENT])
        self.assertEqual({outcome(write, self.path(name)) for name in ("lag", "follow")}, {errno.EPERM})

    def test_a_listing_misses_nobody_while_readers_are_removed(self):
        for number in range(600):
            os.mkdir(self.member.path("log/readers", f"{number:063}"))
        for entry in os.scandir(self.member.path("log/readers")):
            os.rmdir(entry.path)
        self.assertEqual(os.listdir(self.member.path("log/readers")), [])

    def test_a_stop_ends_a_wait_and_keeps_the_place(self):
        self.append(b"a\n")
        cat = self.cat()
        self.wait_for_offset(1)
        self.assertEqual((self.member.stop(), cat.wait(20)), (0, 1))
        self.member.start()
        self.append(b"b\n")
        self.assertEqual(self.follow().read(9), b"b\n")


@member.default_only
class Remote(ReaderTest):
    def new_member(self, name="one", *options):
        return super().new_member(name, "--grpc", "127.0.0.1:8400")

    def test_a_mount_over_the_network_has_readers_parts_and_since(self):
        RemoteMount(self)
        self.shell("seq 3 >> far/log/lines; mkdir far/log/readers/other && echo 1 > far/log/whole_parts")
        self.assertEqual(self.shell("cd far/log; ls readers; cat whole_parts since/1h"),
                         b"billing\nother\n1\n1\n2\n3\n")
        for expected in (b"1 2\n", b"2 3\n"):
            self.assertEqual(self.shell("{ read a; read b; } < far/log/readers/billing/follow; echo $a $b"), expected)
        self.wait_for_offset(2)
        self.shell("dd if=/dev/urandom of=far/append bs=1000000 count=18 status=none")
        listing = "cd %s/log; ls; ls -i parts; cksum parts/*; cat readers/*/lag"
        self.assertEqual(self.shell(listing % "far"), self.shell(listing % "mnt"))


@member.default_only
class Rights(member.MemberTest):
    def new_member(self, name="one", *options):
        return super().new_member(name, "--allow-other", "--owner", f"{users.OWNER}:{users.GROUP}", "--mode", "0642")

    def test_consume_suffices_but_for_what_binds_others(self):
        os.chmod(self.member.folder, 0o755)
        path = self.member.path("log/readers/billing")
        make, move, remove = (os.mkdir, path), (write, path + "/offset", b"0"), (os.rmdir, path)
        keep, whole = (write, path + "/keep", b"1"), (write, self.member.path("log/whole_parts"), b"1")
        looks = [(os.listdir, self.member.path("log", name)) for name in ("readers", "parts")]
        looks += [(read, path + "/lag"), (os.open, path + "/follow", os.O_RDONLY),
                  (read, self.member.path("log/since/1h"))]
        self.assertEqual(users.OWNING.outcomes([make]), [0])
        self.assertEqual(users.IN_GROUP.outcomes([remove, make, move, *looks]), [0] * 8)
        self.assertEqual(users.OTHER.outcomes([remove, make, move, *looks]), [errno.EACCES] * 8)
        self.assertEqual(users.OWNING.outcomes([keep, whole]), [0, 0])
        self.assertEqual(users.IN_GROUP.outcomes([keep, whole, move, remove]), [errno.EACCES] * 4)
        self.assertEqual(users.OWNING.outcomes([move, remove]), [0, 0])


@member.default_only
class Continuing(ReaderTest):
    def new_member(self, name="one", *options):
        self.members.append(KeptMember(name, *options))
        return self.members[-1]

    def go_on_after(self, restart):
        self.append(b"aa", b"bb", b"c\n")
        holder = self.follow()
        self.assertEqual([holder.read(2), holder.read(1)], [b"aa", b"b"])
        waiter = self.cat()
        restart()
        self.assertEqual(holder.read(9), b"b")
        restart()
        self.wait_for_offset(1)
        self.assertEqual(holder.read(9), b"c\n")
        holder.close()
        self.assertEqual(waiter.stdout.readline(), b"c\n")
        restart()
        self.append(b"d\n")
        self.assertEqual(waiter.stdout.readline(), b"d\n")

    def test_a_seek_back_outlives_a_handover(self):
        self.append(b"a\n", b"b\n", b"c\n")
        follow = self.follow().fileno()
        self.assertEqual(os.pread(follow, 99, 0), b"a\nb\nc\n")
        self.member.hand_over()
        self.assertEqual(os.pread(follow, 99, 2), b"b\nc\n")
        self.wait_for_offset(1)

    def test_a_handover_keeps_the_holder_its_byte_and_who_waits(self):
        self.go_on_after(self.member.hand_over)

    def test_so_does_a_crash_under_systemd(self):
        if handover.RESENDS:
            self.go_on_after(lambda: (self.member.kill(), self.member.start()))
        else:
            self.append(b"aa")
            self.member.crash_and_mount_anew(self, self.path("follow"), b"a")
            self.assertEqual(self.follow().read(9), b"aa")

    def test_a_crash_just_before_or_after_an_answer_neither_skips_nor_repeats_a_byte(self):
        self.append(b"123\n", *[b"x"] * 122)
        if handover.RESENDS:
            self.crash_at_answers()
        else:
            self.member.crash_and_mount_anew(self, self.path("follow"), b"123")
            self.assertEqual(self.follow().read(4), b"123\n")

    def crash_at_answers(self):
        trace = os.path.join(self.member.folder, "trace")
        with open(self.member.path("log/follow"), "rb", buffering=0) as plain, ThreadPoolExecutor() as pool:
            append = self.enterContext(open(self.member.path("log/append"), "r+b", buffering=0))
            append.write(b"123\n")  # which is also its offset
            for file in (plain, append, self.follow()):
                self.assertEqual(file.read(1), b"1")
                for fault, byte in (("error=EIO:signal=KILL", b"2"), ("signal=STOP", b"3")):
                    os.statvfs(self.member.mount)  # no answer to an earlier request is left to set the fault off
                    tracer = self.spawn(["strace", "-p", str(self.member.process.pid), "-o", trace,
                                         "-e", f"inject=writev:{fault}"], stderr=subprocess.PIPE)
                    tracer.stderr.readline()
                    answer = pool.submit(file.read, 1)
                    # After its start clogd looks up names in its own mount, and such an answer may stop it first.
                    until(lambda: answer.done() or tracer.poll() is not None or b"stopped by SIGSTOP" in read(trace),
                          what="clogd comes to the answer")
                    self.member.kill()
                    self.member.start()
                    self.assertEqual(answer.result(30), byte)
                self.assertEqual(file.read(1), b"\n")


@member.default_only
class Failover(ClusterTest):
    """The same loop at three members. The holder's loop and member are killed: twice, or every 10 s for 5 minutes."""

    limit_s = 120
    certificates = False

    def start_loop(self, one, turn):
        until(lambda: outcome(read, one.path("log/readers/billing/lag")) == 0, 60, "the member shows the reader")
        script = f"while read -r line; do echo {one.name} {turn} $line >> handled; done < {one.folder}/{READER}/follow"
        return self.spawn(["bash", "-c", script])

    def handled(self):
        lines = read(self.member.folder + "/handled").decode().split("\n")[:-1]
        return [(name, turn, int(number)) for name, turn, number in map(str.split, lines)]

    def append(self, one, count):
        """Each record is its offset."""
        with contextlib.suppress(TimeoutError):
            first = int(read(one.path("log/next")))
            write(one.path("log/lines"), b"".join(b"%d\n" % number for number in range(first, first + count)))

    def wait_for_more(self, size):
        until(lambda: os.path.getsize(self.member.folder + "/handled") > size, 60, "a loop goes on")

    def test_every_record_is_handled_in_order(self):
        self.shell(f"mkdir {READER}; touch handled")
        kills, period_s = (30, 10) if member.soak() else (2, 0)
        loops = {one.name: self.start_loop(one, 0) for one in self.members}
        begin = time.monotonic()
        for turn in range(1, kills + 1):
            until(lambda: time.monotonic() >= begin + turn * period_s)
            size = os.path.getsize(self.member.folder + "/handled")
            self.append(self.leading(), 1500)
            self.wait_for_more(size + 1000)
            name = read(self.member.folder + "/handled")[-100:].split(b"\n")[-2].split()[0].decode()
            victim = next(one for one in self.members if one.name == name)
            loops[name].kill()
            victim.kill()
            loops[name].wait(20)
            victim.launch()
            loops[name] = self.start_loop(victim, turn)
        until(lambda: read(self.leading().path("log/readers/billing/lag")) == b"0\n", 60, "all is handled")
        handled, count = self.handled(), self.next()
        self.assertEqual({number for _, _, number in handled}, set(range(count)))
        for handler in {line[:2] for line in handled}:
            numbers = [line[2] for line in handled if line[:2] == handler]
            self.assertEqual(numbers, sorted(numbers), handler)
        print(f"{count} records, {kills} kills, {len(handled) - count} repeats")

    def test_all_members_see_a_change_at_once_and_a_follower_hands_over(self):
        one, two, three = (each.path("log/readers/billing") for each in self.members)
        self.append(self.member, 3)
        os.mkdir(two)
        write(three + "/offset", b"1")
        self.assertEqual(read(two + "/offset"), b"1\n")
        with open(three + "/follow", "rb", buffering=0) as follow:
            self.assertEqual(follow.read(1), b"1")
            self.members[2].hand_over()
            self.assertEqual(follow.read(1), b"\n")
        os.rmdir(one)
        os.mkdir(one)
        self.assertEqual(read(two + "/offset"), b"0\n")


if __name__ == "__main__":
    member.main()
