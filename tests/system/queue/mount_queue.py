"""A reader's take, pending, delivery, holders and skipped, as shells, common tools, Python and Node use them."""

import errno
import mmap
import os
import re
import select
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor

import search_path  # noqa: F401
import handover
import kernel
import member
import users
from caller_setting import KNOWS_NAMES, UNSEEN, seen_pid
from keeper import KeptMember
from member import read
from mount_readers import READER, RECORD_MAX, ReaderTest
from remote_mount import RemoteMount
from users import outcome, write
from wait import until

TAKE, PENDING = READER + "/take", READER + "/pending"
SHELLS = (["bash"], ["dash"], ["busybox", "sh"])


def waits(process):
    """Whether a process sleeps in a request for an open take or pending."""
    try:
        files = [os.readlink(entry.path) for entry in os.scandir(f"/proc/{process.pid}/fd")]
    except FileNotFoundError:
        return False
    return (any(re.search(r"/\.(take|pending)\.", file) for file in files)
            and b"request_wait_answer" in kernel.sleeps_in(process.pid))


class QueueTest(ReaderTest):
    def open(self, name="take", flags=0):
        file = open(self.path(name), "r+b", buffering=0, opener=lambda path, usual: os.open(path, usual | flags))
        self.addCleanup(file.close)
        return file

    def deliver(self, text):
        write(self.path("delivery"), text.encode() + b"\n")

    def place(self):
        return int(read(self.path("offset")))

    def waiter(self, name="take", program=("cat",)):
        """A handler that waits for its input."""
        handle = os.open(self.path(name), os.O_RDWR)
        process = self.spawn(program, stdin=handle, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        os.close(handle)
        self.addCleanup(process.stdout.close)
        until(lambda: waits(process), what="the handler waits")
        return process

    def numbers(self, file):
        return [int(os.getxattr(file.fileno(), "user.clog." + name)) for name in ("offset", "attempt")]


class Take(QueueTest):
    def test_the_manuals_loop_works_in_every_shell(self):
        for turn, shell in enumerate(SHELLS):
            self.append(b"a\n", b"b\n")
            loop = "for handler in 'grep x' cat cat; do { $handler && echo ok >&0; } <> %s || echo no; done" % TAKE
            self.assertEqual(self.run_program([*shell, "-c", loop]), b"no\na\nb\n", shell)
            self.assertEqual(self.place(), 2 * turn + 2)

    def test_handlers_that_stat_seek_or_map_see_the_whole_record(self):
        record = b"".join(b"%07d\n" % number for number in range(RECORD_MAX // 8 - 1))
        maps = "python3 -c 'import mmap, os; os.write(1, mmap.mmap(%s, prot=mmap.PROT_READ)[-8:])'"
        handlers = {"wc -c": b"%d\n" % len(record), "tail -n 1": record[-8:], "tail -c 3": record[-3:], "cat": record,
                    "cat > copy && cat copy": record, "busybox tail -n 1": record[-8:], "busybox cat": record,
                    "read line; busybox cat": record[8:], "stat -L /dev/stdin > copy; busybox cat": record,
                    "head -c 2": b"00",
                    "file -b -": b"ASCII text\n", "file -bL /dev/stdin": b"ASCII text\n", "cat /dev/stdin": record,
                    "tac | tail -n 1": record[:8], "cat <> /dev/stdin": record,
                    maps % "0, 0, mmap.MAP_PRIVATE": record[-8:], maps % 'os.open("/dev/stdin", 0), 0': record[-8:],
                    """node -e 'console.log(require("fs").readFileSync(0).length)'""": b"%d\n" % len(record)}
        for handler, output in handlers.items():
            self.append(record)
            # An unseen handler that only asks for the size cannot be told from the shell's echo.
            reads = "cat > /dev/null && " if UNSEEN and handler == "wc -c" else ""
            self.assert_same(self.shell(f"{{ {handler} && {reads}echo ok >&0; }} <> {TAKE}"), output, handler)
        self.assertEqual(self.place(), len(handlers))

    def test_each_opening_has_its_own_record_and_a_failed_one_comes_again(self):
        self.deliver("in_flight=3")
        self.append(b"a", b"bb", b"ccc")
        files = [self.open() for _ in range(3)]
        self.assertEqual([os.fstat(file.fileno()).st_size for file in files], [1, 2, 3])
        self.assertEqual([file.read() + file.read() for file in files], [b"a", b"bb", b"ccc"])
        self.assertEqual(os.listxattr(files[1].fileno()), ["user.clog.offset", "user.clog.attempt"])
        self.assertRegex(read(self.path("holders")).decode(), "".join(
            rf"offset={offset} attempt=1 member=one pid={seen_pid(os.getpid())} since=[-\dT:]+Z worker=user:0\n"
            for offset in range(3)))
        files[2].write(b"ok")
        files[0].write(b"ok\n")
        files[0].write(b"ok\n")
        self.assertEqual((self.place(), read(self.path("lag"))), (1, b"1\n"))
        files[1].close()
        again = self.open()
        self.assertEqual((again.read(), self.numbers(again)), (b"bb", [1, 2]))
        again.write(b"ok")
        self.assertEqual((self.place(), read(self.path("holders"))), (3, b""))

    def test_ok_fails_unless_the_record_was_read_and_is_still_in_hand(self):
        self.deliver("timeout=200ms")
        self.append(b"a\n")
        for shell in SHELLS:
            self.run_program([*shell, "-c", f"echo ok <> {TAKE} >&0"], status=1)
        slow = self.open()
        self.assertEqual([outcome(slow.write, text) for text in (b"ok", b"okay", b"\0")],
                         [errno.ENODATA, errno.EINVAL, errno.EINVAL])
        self.assertEqual(slow.read(1), b"a")
        self.assertEqual(self.open().read(), b"a\n")
        self.assertEqual([outcome(slow.write, text) for text in (b"working", b"ok")], [errno.ECANCELED] * 2)
        self.assertEqual((slow.read(), self.place()), (b"\n", 0))

    def test_working_keeps_the_record_and_the_handlers_place_in_it(self):
        self.deliver("timeout=2s in_flight=2")
        self.append(b"1\n2\n3\n")
        script = "read a; echo working >&0; read b; echo working >> /dev/stdin; echo working >&0; echo $a $b $(cat)"
        for shell in SHELLS:
            self.assertEqual(self.run_program([*shell, "-c", f"{{ {script}; }} <> {TAKE}"]), b"1 2 3\n", shell)
        busy = self.open()
        self.append(b"idle")
        idle = self.open()
        self.assertEqual([busy.read(), idle.read()], [b"1\n2\n3\n", b"idle"])
        until(lambda: busy.write(b"working") and b"offset=1" not in read(self.path("holders")))
        self.assertEqual([outcome(file.write, b"working") for file in (busy, idle)], [0, errno.ECANCELED])

    def test_a_record_that_always_fails_is_set_aside(self):
        self.shell(f"mkdir mnt/failed; echo in_flight=1 timeout=5m attempts=2 dead_letter=failed > {READER}/delivery")
        self.append(b"poison\n", b"food\n")
        loop = "for _ in 1 2 3; do { grep food && echo ok >&0; } <> %s; done" % TAKE
        self.assertEqual(self.shell(loop + "; cat mnt/failed/stream"), b"food\npoison\n")
        self.assertEqual(self.place(), 2)

    def test_every_wait_can_be_ended_and_costs_no_attempt(self):
        for program in (["cat"], ["busybox", "cat"], ["head", "-c", "1"], ["stat", "-L", "/dev/stdin"]):
            waiter = self.waiter(program=program)
            waiter.terminate()
            self.assertEqual(waiter.wait(20), -signal.SIGTERM)
        self.append(b"a")
        with self.open() as take:
            self.assertEqual(self.numbers(take), [0, 1])
            take.read()
            take.write(b"ok")
        waiter = self.waiter()
        os.rmdir(self.path())
        self.assertEqual(waiter.wait(20), 1)
        os.mkdir(self.path())
        write(self.path("offset"), b"1")
        waiter = self.waiter()
        self.assertEqual((self.member.stop(), waiter.wait(20)), (0, 1))

    def test_poll_and_reads_that_do_not_wait(self):
        take = self.open(flags=os.O_NONBLOCK)
        self.assertIsNone(take.read(9))
        self.append(b"a")
        self.assertEqual(take.read(9), b"a")
        take.write(b"ok")
        take = self.open(flags=os.O_NONBLOCK)
        self.assertEqual(select.select([take], [], [], 0.01)[0], [])
        self.append(b"b")
        self.assertEqual((select.select([take], [], [], 20)[0], take.read(9)), ([take], b"b"))

    def test_workers_that_resolve_the_link_get_records_of_their_own(self):
        self.deliver("in_flight=3")
        self.append(b"a", b"b", b"c")
        name = os.readlink(self.path("take"))
        self.assertEqual([self.open(name).read() for _ in range(3)], [b"a", b"b", b"c"])
        for name in (".take", ".take.ffff", ".t.0000"):
            self.assertEqual(outcome(os.stat, self.path(name)), errno.ENOENT)

    def test_a_record_takes_few_requests(self):
        def requests():
            return int(re.search(rb"\nclog_fuse_requests_total (\d+)", read(self.member.path("status/metrics")))[1])
        self.append(*[b"x"] * 100)
        before = requests()
        for _ in range(100):
            handle = os.open(self.path("take"), os.O_RDWR)
            self.assertEqual((os.read(handle, 9), os.write(handle, b"ok")), (b"x", 2))
            os.close(handle)
        self.assertLess(requests() - before, 750)


class Pending(QueueTest):
    def test_the_manuals_cron_job_works_in_every_shell(self):
        job = "{ awk '{ sum += $1 } END { print sum + 0; exit %d }' && echo ok >&0; } <> " + PENDING
        for shell in SHELLS:
            self.append(b"1\n", b"2\n")
            self.assertEqual(self.run_program([*shell, "-c", job % 3], status=3), b"3\n")
            self.assertEqual(self.run_program([*shell, "-c", job % 0 + ";" + job % 0]), b"3\n0\n")

    def test_ok_acknowledges_the_records_that_were_read_to_their_end(self):
        for shell in SHELLS:
            first = self.next()
            self.append(b"a\n", b"b1\nb2\n", b"c\n", b"d\n")
            place = f"$(($(cat {READER}/offset) - {first}))"
            loop = f"while read line; do echo ok >&0; echo $line {place}; done <> {PENDING}"
            self.assertEqual(self.run_program([*shell, "-c", loop]), b"a 1\nb1 1\nb2 2\nc 3\nd 4\n", shell)
        self.append(b"e\n", b"f\n")
        with open(self.path("pending"), "r+b") as pending:
            self.assertEqual(outcome(os.write, pending.fileno(), b"ok"), errno.ENODATA)
            for place, line in enumerate(pending, 13):
                pending.write(b"ok")
                pending.flush()
                self.assertEqual((self.place(), line), (place, b"%c\n" % b"ef"[place - 13]))
        self.assertEqual(self.place(), 14)

    def test_it_ends_where_the_log_did_and_can_be_sized_sought_and_mapped(self):
        records = [b"%0999d\n" % number for number in range(3000)]
        write(self.member.path("log/lines"), b"".join(records[:1000]))
        self.shell("cat >> mnt/log/lines", feed=b"".join(records[1000:]))
        pending = self.open("pending")
        self.append(b"late\n")
        with mmap.mmap(pending.fileno(), 0, mmap.MAP_PRIVATE, mmap.PROT_READ) as mapping:
            self.assert_same(mapping[:], b"".join(records), "the mapping")
        self.assertRegex(read(self.path("holders")).decode(),
                         f"^reader=0 attempt=0 member=one pid={seen_pid(os.getpid())} ")
        pending.close()
        self.assertEqual(self.shell(f"wc -c < {PENDING}; busybox cat {PENDING} | wc -c; tail -n 1 < {PENDING}"),
                         b"3000005\n3000005\nlate\n")
        self.assertEqual(self.shell(f"{{ wc -l /dev/stdin && echo ok >&0; }} <> {PENDING}"), b"3001 /dev/stdin\n")
        self.assertEqual(self.place(), 3001)

    def test_it_and_follow_leave_out_what_workers_have_acknowledged(self):
        self.deliver("in_flight=9")
        self.append(*(b"%d" % number for number in range(7)))
        files = [self.open() for _ in range(6)]
        for file in sorted(files, key=self.numbers):
            if file.read() in b"1245":
                file.write(b"ok")
        waiter = self.waiter("pending")
        for file in files:
            file.close()
        self.assertEqual(waiter.stdout.read(), b"036")
        with self.follow() as follow:
            self.assertEqual([follow.read(9), follow.read(9)], [b"0", b"3"])
        self.assertEqual(self.shell(f"{{ cat && echo ok >&0; }} <> {PENDING}"), b"36")
        self.assertEqual(self.place(), 7)

    def test_take_waits_for_the_holder_who_loses_the_reader_after_the_timeout(self):
        self.append(b"a", b"b")
        for name in ("pending", "follow"):
            self.deliver("default")
            holder = self.open(name) if name == "pending" else self.follow()
            self.assertEqual(holder.read(9), b"ab")
            waiter = self.waiter()
            self.deliver("timeout=100ms")
            self.assertEqual(waiter.stdout.read(), b"a")
            if name == "pending":
                self.assertEqual(outcome(holder.write, b"ok"), errno.ECANCELED)
            holder.close()
        self.assertEqual(self.place(), 0)

    def test_a_holder_that_never_reads_times_out_too(self):
        self.deliver("timeout=100ms")
        self.append(b"a")
        self.follow()
        self.assert_told(self.member, "event=holder_timed_out", 1)
        pending = os.open(self.path("pending"), os.O_RDWR)
        self.addCleanup(os.close, pending)
        self.assert_told(self.member, "event=holder_timed_out", 2)
        self.assertEqual((outcome(os.read, pending, 1), self.open().read()), (errno.ECANCELED, b"a"))

    def test_a_move_makes_ok_fail_and_a_trim_is_counted(self):
        self.append(b"a", b"b", b"c")
        pending = self.open("pending")
        self.assertEqual(pending.read(), b"abc")
        write(self.path("offset"), b"1")
        self.assertEqual((outcome(pending.write, b"ok"), self.place()), (errno.ECANCELED, 1))
        write(self.member.path("log/first"), b"2")
        self.assertEqual((read(self.path("skipped")), self.open("pending").read()), (b"1\n", b"c"))


class Delivery(QueueTest):
    def test_it_shows_what_was_written(self):
        os.mkdir(self.member.path("failed"))
        self.assertEqual(read(self.path("delivery")), b"in_flight=1\n")
        for command, shown in (("echo 'dead_letter = failed ATTEMPTS=5 timeout=1m 30s' >",
                                b"in_flight=1 timeout=90s attempts=5 dead_letter=failed\n"),
                               ("printf in_flight=1024 >", b"in_flight=1024\n"),
                               (r"printf 'in_flight=2\ntimeout=1h\n' >", b"in_flight=2 timeout=1h\n")):
            self.assertEqual(self.shell(f"{command} {READER}/delivery && cat {READER}/delivery"), shown, command)
        # mv removes the file first, which the mount allows only for programs that it knows.
        self.assertEqual(self.shell(f"echo default > new; mv new {READER}/delivery 2> /dev/null; echo $?"),
                         b"0\n" if KNOWS_NAMES else b"1\n")
        self.assertEqual(read(self.path("delivery")), b"in_flight=1\n" if KNOWS_NAMES else shown)

    def test_bad_settings_are_refused_with_a_reason(self):
        self.deliver("in_flight=2")
        for text, error, reason in (("in_flight=0", errno.EINVAL, "from 1 to 1024"),
                                    ("in_flight=1025", errno.EINVAL, "from 1 to 1024"),
                                    ("timeout=5", errno.EINVAL, "invalid value for 'timeout': missing unit"),
                                    ("inflight=3", errno.EINVAL, "invalid setting 'inflight"),
                                    ("attempts=3", errno.EINVAL, "must be set together"),
                                    ("timeout=1s timeout=2s", errno.EINVAL, "'timeout' is specified more than once"),
                                    ("attempts=3 dead_letter=nowhere", errno.ENOENT, "create it first")):
            self.assertEqual(outcome(self.deliver, text), error, text)
            self.assert_told(self.member, reason)
        self.assertEqual(read(self.path("delivery")), b"in_flight=2\n")


@member.default_only
class Remote(QueueTest):
    def new_member(self, name="one", *options):
        return super().new_member(name, "--grpc", "127.0.0.1:8400", "--http", "127.0.0.1:7480")

    def test_empty_records_are_handled_like_others(self):
        self.shell("curl -sf -H 'Content-Type: application/json' -d @- 127.0.0.1:7480/v1/records",
                   feed=b'["", "", "YQ==", "", ""]')
        for place, (name, record) in enumerate((("take", b""), ("take", b""), ("pending", b"a")), 1):
            self.assertEqual(self.shell(f"{{ busybox cat && echo ok >&0; }} <> {READER}/{name}"), record)
            self.assertEqual(self.place(), 5 if record else place)

    def test_a_mount_over_the_network_has_all_these_files(self):
        RemoteMount(self)
        script = """mkdir far/failed; seq 4 >> far/log/lines; cd far/log/readers/billing
            echo attempts=1 dead_letter=failed > delivery; cat delivery
            { cat; cut -d ' ' -f 1-3 holders; echo ok >&0; } <> take; cat take
            { cat && echo ok >&0; } <> pending; cat offset skipped ../../../failed/stream"""
        self.assertEqual(self.shell(script), b"in_flight=1 attempts=1 dead_letter=failed\n1\n"
                         b"offset=0 attempt=1 member=one\n2\n3\n4\n4\n0\n2\n")


@member.default_only
class Rights(QueueTest):
    def new_member(self, name="one", *options):
        return super().new_member(name, "--allow-other", "--mode", "0666")

    def test_ok_is_consuming_and_a_dead_letter_log_takes_produce(self):
        def work(name):
            with open(self.path(name), "r+b", buffering=0) as file:
                file.read(1)
                file.write(b"ok")
        os.chmod(self.member.folder, 0o755)
        os.mkdir(self.member.path("failed"))
        self.append(b"a", b"b", b"c", b"d", b"e")
        rules = b"p, user:%d, log, consume\np, user:%d, log, produce\n" % (users.MATE, users.STRANGER)
        write(self.member.path("acl"), rules)
        self.assertEqual(users.IN_GROUP.outcomes([(work, "take"), (work, "pending")]), [0, 0])
        self.deliver("attempts=9 dead_letter=failed")
        calls = [(work, "take"), (work, "pending"), (read, self.path("holders")), (self.deliver, "in_flight=2")]
        self.assertEqual(users.OTHER.outcomes(calls), [errno.EACCES] * 4)
        self.assertEqual(users.IN_GROUP.outcomes([*calls, (self.deliver, "attempts=1 dead_letter=failed")]),
                         [0, 0, 0, 0, errno.EACCES])
        as_mate = ["setpriv", "--reuid", str(users.MATE), "--regid", str(users.GROUP), "--clear-groups"]
        worker = self.spawn([*as_mate, "dash", "-c", f"{{ cat; read go <&3; echo ok >&0; }} 3<&0 <> {TAKE}"],
                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        self.assertEqual(worker.stdout.read(1), b"e")
        write(self.member.path("acl"), b"p, user:%d, log, produce\n" % users.MATE)
        worker.communicate(b"\n")
        self.assertEqual((worker.returncode, self.place()), (1, 4))


@member.default_only
class Continuing(QueueTest):
    def new_member(self, name="one", *options):
        self.members.append(KeptMember(name, *options))
        return self.members[-1]

    def go_on_after(self, restart):
        self.deliver("in_flight=3")
        self.append(b"aa")
        take = self.open()
        self.assertEqual([take.read(1), take.write(b"working")], [b"a", 7])
        waiters = [self.waiter(), self.waiter(program=["head", "-c", "2"])]
        restart()
        self.assertEqual((take.read(), self.numbers(take)), (b"a", [0, 1]))
        self.append(b"bb", b"cc")
        self.assertEqual({waiter.stdout.read() for waiter in waiters}, {b"bb", b"cc"})
        take.write(b"ok")
        take.close()
        pending = self.open("pending")
        self.assertEqual([pending.read(3), pending.write(b"ok"), self.place()], [b"bbc", 2, 2])
        self.append(b"dd")
        with ThreadPoolExecutor() as pool:
            later = pool.submit(lambda: self.open("pending").read())
            restart()
            self.assertEqual([pending.read(), pending.write(b"ok"), self.place()], [b"c", 2, 3])
            pending.close()
            self.assertEqual(later.result(20), b"dd")

    def test_a_handover_keeps_the_records_in_hand_and_who_waits(self):
        self.go_on_after(self.member.hand_over)

    def test_so_does_a_crash_under_systemd(self):
        if handover.RESENDS:
            self.go_on_after(lambda: (self.member.kill(), self.member.start()))
        else:
            self.append(b"aa")
            self.member.crash_and_mount_anew(self, self.path("take"), b"a")
            self.assertEqual(self.open().read(), b"aa")


if __name__ == "__main__":
    member.main()
