"""The words on take, the files failing, skip and paused, and the processes that wait around a worker."""

import errno
import os
import re
import signal
import subprocess
import sys
import unittest

import search_path  # noqa: F401
import kernel
import member
import unit_user
from caller_setting import KNOWS_NAMES, UNSEEN, by_setting
from member import read
from mount_queue import PENDING, SHELLS, TAKE, QueueTest, waits
from mount_readers import READER
from remote_mount import RemoteMount
from users import outcome, write
from wait import until

# What leaves a child behind that has the take open, and ends when the test closes descriptor 9.
LINGER = "/usr/bin/setsid -f sh -c 'read never <&9'"
# Since Linux 6.15 any process can learn another one's exit status.
SHOWS_STATUS = kernel.RELEASE >= (6, 15)
SEES_STATUS = SHOWS_STATUS or not unit_user.WANTED  # of a handler that still has its input when it exits
BLOCKING_LOOPS = """const fs = require('fs');
async function work() { for (;;) {
  const take = await fs.promises.open(process.argv[1], 'r+');
  try { fs.writeSync(1, await take.readFile()); await take.write('ok'); } catch {} finally { await take.close(); }
} }
for (let i = 0; i < 8; i++) work();"""


def takes_of(pid):
    """How many takes a process has open."""
    try:
        return sum("/.take." in os.readlink(file.path) for file in list(os.scandir(f"/proc/{pid}/fd")))
    except FileNotFoundError:
        return 0


class JobsTest(QueueTest):
    def failing(self):
        """The attempts and the reason of each failing record, by offset."""
        rows = re.findall(r'^offset=(\d+) attempts=(\d+) next=\S+(?: reason="(.*)")?$',
                          read(self.path("failing")).decode(), re.M)
        return {int(offset): (int(attempts), reason) for offset, attempts, reason in rows}

    def dead_letters(self, settings=""):
        os.mkdir(self.member.path("dead"))
        self.deliver("attempts=2 dead_letter=dead " + settings)

    def script(self, shell, text):
        """Starts a script with a pipe to descriptor 9 and one from its output."""
        process = self.spawn([*shell, "-c", "exec 9<&0; " + text], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.addCleanup(process.stdout.close)
        self.addCleanup(process.stdin.close)
        return process


class Words(JobsTest):
    def test_the_first_answer_stands_in_every_shell(self):
        self.dead_letters("in_flight=9")
        for turn, shell in enumerate(SHELLS):
            self.append(b"again\n", b"bad\n")
            script = f"""for word in release 'retry 1h "503" again' "fail $(printf 'first\\nsecond\\nretry')"; do
                {{ cat; echo "$word" >&0 && echo "$word" >&0 && ! echo ok 2> /dev/null >&0; }} <> {TAKE} || exit
                done"""
            self.assertEqual(self.run_program([*shell, "-c", script]), b"again\nagain\nbad\n", shell)
            self.assertEqual(self.failing()[2 * turn], (1, r'\"503\" again'))
        until(lambda: read(self.member.path("dead/stream")) == b"bad\n" * 3)
        self.assertEqual((self.place(), sorted(self.failing())), (0, [0, 2, 4]))

    def test_words_before_reading_take_no_record(self):
        self.dead_letters()
        for shell in SHELLS if not unit_user.WANTED else SHELLS[1:]:
            script = f"""for word in release retry fail; do
                {{ echo $word >&0; echo $?; cat || echo ok >&0 || echo none; }} <> {TAKE} 2> /dev/null; done"""
            self.assertEqual(self.run_program([*shell, "-c", script]).split(), b"0 none 1 none 1 none".split(), shell)
        if not unit_user.WANTED:
            self.shell(f"exec 3<> {TAKE}; echo release >&3")
        self.append(b"a")
        sized = self.open()
        self.assertEqual([outcome(sized.write, word) for word in (b"fail", b"release")], [errno.ENODATA, 0])
        self.assert_told(self.member, "no job to mark as failed; read a job from this file")
        self.assertEqual(self.numbers(self.open()), [0, 1])

    def test_a_refused_word_is_explained_and_bars_ok(self):
        self.append(b"a\n")
        with self.open() as take:
            take.read()
            self.assertEqual([outcome(take.write, word) for word in (b"retry 5", b"ok", b"retry 0 soon")],
                             [errno.EINVAL, errno.EALREADY, 0])
        self.assert_told(self.member, "invalid delay after 'retry' (use 'retry 30s'")
        with self.open("pending") as pending:
            pending.read()
            self.assertEqual([outcome(pending.write, word) for word in (b"release", b"retry 1s", b"fail")],
                             [errno.EINVAL] * 3)
        self.assert_told(self.member, "'release', 'retry' and 'fail' work only on the 'take' file", 1)
        with open(self.path("take"), "r+b") as buffered:
            buffered.read()
            buffered.write(b"retry 0 at the close")
        self.assertEqual(self.failing(), {0: (2, "at the close")})
        take = self.open()
        take.read()
        self.assertEqual([outcome(take.write, word) for word in (b"ok", b"fail", b"ok")], [0, errno.EALREADY, 0])

    def test_a_late_ok_succeeds_until_another_worker_has_the_record(self):
        self.deliver("timeout=100ms")
        self.append(b"a")
        late = self.open()
        late.read()
        until(self.failing)
        self.assertEqual([outcome(late.write, word) for word in (b"working", b"ok")], [errno.ECANCELED, 0])
        self.assertEqual((self.place(), self.failing()), (1, {}))

    def test_answers_outlast_a_hand_over(self):
        self.deliver("in_flight=3")
        self.append(b"a", b"b")
        first, second = self.open(), self.open()
        self.assertEqual(first.read() + second.read(), b"ab")
        first.write(b"retry 1h before")
        with open(self.path("failing"), "rb") as failing, open(self.path("skip"), "wb", buffering=0) as skip:
            self.member.hand_over()
            self.assertIn(b'reason="before"', failing.read())
            self.assertEqual([outcome(first.write, b"ok"), outcome(second.write, b"retry 1h after")],
                             [errno.EALREADY, 0])
            self.assertEqual(self.failing()[1], (1, "after"))
            skip.write(b"0")
        self.assertEqual(self.place(), 1)


class Files(JobsTest):
    def test_skip_takes_offsets_and_refuses_anything_else(self):
        self.shell("seq 130 >> mnt/log/lines")
        self.shell(f"printf '0\\n1 3\\n' | cat > {READER}/skip; echo 1 >> {READER}/skip")
        self.assertEqual(self.shell(f"cd {READER}; cat offset skipped skip"), b"2\n3\n")
        for text in (b"2 x", b"-2", b"2\0", b"9" * 30, b"130", b"2 " * 4097):
            self.assertEqual(outcome(write, self.path("skip"), text), errno.EINVAL, text)
        self.assert_told(self.member, "too many offsets in one write")
        with open(self.path("skip"), "wb", buffering=0) as skip:
            skip.write(b"1".rjust(512))  # a buffer ends within 129
            skip.write(b"29\n")
            self.assertEqual([outcome(skip.write, text) for text in (b"x1", b"2\n")], [errno.EINVAL] * 2)
        self.assertEqual(self.shell(f"cat {READER}/skipped; tail -n 1 < {PENDING}; head -n 2 {PENDING}"),
                         b"4\n129\n3\n5\n")

    def test_paused_holds_records_back(self):
        write(self.path("paused"), b"1\n")
        self.append(b"a")
        take = self.open(flags=os.O_NONBLOCK)
        self.assertEqual((take.read(9), read(self.path("paused"))), (None, b"1\n"))
        waiter = self.waiter()
        write(self.path("paused"), b"0\n")
        self.assertEqual(waiter.stdout.read(), b"a")


@member.default_only
class Remote(JobsTest):
    def new_member(self, name="one", *options):
        return super().new_member(name, "--grpc", "127.0.0.1:8400")

    def test_a_mount_over_the_network_has_the_words_and_files(self):
        RemoteMount(self)
        script = """seq 2 >> far/log/lines; cd far/log/readers/billing
            { cat; echo release >&0; } <> take; { cat; echo retry 1h busy >&0; ! echo ok 2> /dev/null >&0; } <> take
            cut -d ' ' -f 1,2,4 failing; echo 0 > skip; echo 1 > paused; cat failing offset skipped paused"""
        self.assertEqual(self.shell(script), b'1\n1\noffset=0 attempts=1 reason="busy"\n1\n1\n1\n')


class Waiting(JobsTest):
    @unittest.skipIf(KNOWS_NAMES, "the next test has the other settings")
    def test_an_onlooker_that_is_not_recognized_waits_and_leaves_the_record_to_the_worker(self):
        idle = self.script(["dash"], f"exec 3<> {TAKE}; echo open; read go <&9; cat <&3 && echo ok >&3")
        self.assertEqual(idle.stdout.readline(), b"open\n")
        onlooker = self.script(["dash"], f"exec stat -Lc %s /proc/{idle.pid}/fd/3")
        until(lambda: b"request_wait_answer" in kernel.sleeps_in(onlooker.pid))
        self.append(b"abc")
        self.assertEqual((onlooker.stdout.read(), idle.communicate(b"\n")[0], self.place()), (b"3\n", b"abc", 1))

    @unittest.skipUnless(KNOWS_NAMES, "the test before has this setting")
    def test_onlookers_neither_wait_nor_take_a_record(self):
        # With -b lsof leaves the mounts of other tests alone, which may hang.
        looks = "lsof -bnPw -p %(pid)d; ls -lL /proc/%(pid)d/fd; find -L /proc/%(pid)d/fd -size +0"
        for name in ("pending", "take"):
            holder = self.open("pending") if name == "pending" else None
            idle = self.script(["dash"], f"exec <> {READER}/{name}; echo open; read go <&9; wc -c")
            self.assertEqual(idle.stdout.readline(), b"open\n")
            if holder is None:
                self.append(b"abc")
            self.assertIn(b"/.%s." % name.encode(), self.shell(looks % {"pid": idle.pid}))
            if holder is None:
                self.assertEqual(read(self.path("holders")), b"")
            else:
                holder.close()
            self.assertEqual(idle.communicate(b"\n")[0], b"0\n" if holder else b"3\n")

    def test_a_handler_that_got_the_file_from_a_stranger_waits_for_its_size(self):
        orphan = self.script(["dash"], f"setsid -f sh -c 'read go <&9; echo $$; exec wc -c' <> {TAKE}")
        orphan.wait(20)
        os.write(orphan.stdin.fileno(), b"\n")
        orphan.pid = int(orphan.stdout.readline())
        until(lambda: waits(orphan))
        self.append(b"abc")
        self.assertEqual(orphan.stdout.read(), b"3\n")

    def test_a_shell_waits_for_a_job_before_it_starts_the_handler(self):
        worker = "{ [ -f /dev/stdin ] && echo started && %s; } <> " + TAKE
        for shell in SHELLS:
            stopped = self.script(shell, worker % "cat")
            until(lambda: waits(stopped))
            stopped.terminate()
            self.assertEqual((stopped.wait(20), stopped.stdout.read()), (-signal.SIGTERM, b""))
        count = by_setting("wc -c", unseen="cat | wc -c")  # see the next test
        idle = [self.script(shell, worker % f"! sh -c 'echo ok' 2> /dev/null >&0 && {count} && echo ok >&0")
                for shell in SHELLS]
        until(lambda: all(map(waits, idle)))
        self.member.hand_over()
        self.append(b"abc", b"abc", b"abc")
        self.assertEqual([(one.stdout.read(), one.wait(20)) for one in idle], [(b"started\n3\n", 0)] * 3)
        self.assertEqual(self.place(), 3)

    @unittest.skipUnless(UNSEEN, "the next test has the other settings")
    def test_an_unseen_handler_must_read_its_job(self):
        self.deliver("retry=1ms")
        self.append(b"a\n")
        for shell in SHELLS:
            for handler in "/bin/true", "stat -L /dev/stdin":
                self.run_program([*shell, "-c", f"{{ [ -f /dev/stdin ] && {handler} && echo ok >&0; }} <> {TAKE}"],
                                 status=1)
        self.assertEqual(self.place(), 0)
        self.assert_told(self.member, "nothing to acknowledge; read from this file before writing 'ok'")

    @unittest.skipIf(UNSEEN, "the test before has this setting")
    def test_a_handler_that_runs_for_a_job_need_not_read_it(self):
        self.dead_letters()
        for shell in SHELLS:
            for handler, word in ("/bin/true", "ok"), ("timeout 9 sh -c :", "ok"), ("/bin/true", "fail"):
                self.append(b"a\n")
                self.run_program([*shell, "-c", f"{{ [ -f /dev/stdin ] && {handler} && echo {word} >&0; }} <> {TAKE}"])
        self.wait_for_offset(9)
        self.assertEqual(read(self.member.path("dead/next")), b"3\n")

    def test_ok_fails_if_no_handler_has_run_for_the_job(self):
        self.deliver("retry=1ms")
        self.append(b"a\n")
        wait = "[ -f /dev/stdin ]; "
        scripts = ["/bin/true", "/bin/true; " + wait + ":", wait + "./missing", wait + "./missing | /bin/true",
                   wait + "sh -c 'kill -9 $$'"] + ([] if unit_user.WANTED else [wait + "/bin/false"])
        for shell in SHELLS:
            for script in scripts:
                self.run_program([*shell, "-c", f"{{ {script}; echo ok >&0; }} <> {TAKE}"], status=1)
        self.assertEqual(self.place(), 0)
        self.assert_told(self.member, "nothing to acknowledge; read from this file before writing 'ok'")

    def test_a_failed_handlers_child_does_not_keep_the_record(self):
        handlers = ['read x; echo $x; sh -c "$0; kill -9 \\$\\$"']
        if SEES_STATUS:
            handlers.insert(0, 'sh -c "cat; $0; exit 1"')
        if SHOWS_STATUS:
            handlers.append('(cat; eval "$0"; exit 3)')  # this closes its input before it exits
        for turn, (shell, handler) in enumerate(zip(SHELLS, handlers)):
            self.append(b"a\n")
            script = f"""exec 9<&0 2> /dev/null; {{ {handler} || /bin/true; }} <> {TAKE}
                {{ cat; getfattr --only-values -n user.clog.attempt /dev/stdin; echo ok >&0; }} <> {TAKE}"""
            worker = self.spawn([*shell, "-c", script, LINGER], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            self.addCleanup(worker.communicate)
            self.assertEqual(worker.stdout.read(2), b"a\n")
            if UNSEEN:  # the child keeps the job until it ends
                self.assertEqual(self.failing(), {})
                os.write(worker.stdin.fileno(), b"\n")
            self.assertEqual((worker.wait(20), worker.stdout.read(3), self.place()), (0, b"a\n2", turn + 1), shell)
        self.assert_told(self.member, "event=handler_left_child", by_setting(len(handlers), unseen=0))

    def test_nor_does_it_if_the_worker_moves_on_after_a_hand_over(self):
        self.append(b"a\n")
        worker = self.script(["bash"], f"""exec 2> /dev/null
            {{ read x; sh -c "{LINGER}; kill -9 \\$\\$"; }} <> {TAKE}; echo $x; kill -STOP $$""")
        self.assertEqual(worker.stdout.readline(), b"a\n")
        self.member.hand_over()
        self.assertEqual(self.failing(), {})
        worker.kill()
        if UNSEEN:
            worker.stdin.close()  # its child keeps the job until then
        self.assertEqual(list(until(self.failing)), [0])

    def test_nor_does_the_child_of_a_handler_that_python_starts(self):
        self.append(b"a", b"b")
        held, hold = os.pipe()
        self.addCleanup(os.close, hold)
        self.addCleanup(os.close, held)
        for handler in ("cat && echo ok >&0", "cat; setsid -f sh -c 'read never <&2'; exit 1"):
            with self.open() as take:
                subprocess.run(["sh", "-c", handler], stdin=take, stdout=subprocess.DEVNULL, stderr=held, check=False)
        take = os.open(self.path("take"), os.O_RDWR)  # open() would wait for the size
        self.addCleanup(os.close, take)
        if UNSEEN or not SEES_STATUS:  # the child keeps the job, and status/errors says why
            why = b"cannot see callers" if UNSEEN else b"take: offset 1: cannot get the handler's exit"
            until(lambda: why in read(self.member.path("status/errors")))
            self.assertEqual(self.failing(), {})
            os.write(hold, b"\n")
        self.assertEqual(self.numbers(open(take, "rb", buffering=0, closefd=False)), [1, 2])

    def test_a_job_that_is_passed_on_stays_with_its_new_handler(self):
        self.deliver("in_flight=9")
        late = "read go <&9; echo ok >&0 && echo done"
        popen = "import subprocess as s, sys; f = open(sys.argv[1], 'r+'); s.Popen(sys.argv[2:], stdin=f, pass_fds=[9])"
        ways = (f"exec 3<> {TAKE}; sh -c 'cat; {late}' <&3 & /bin/false; exec 3>&-",
                f"{{ sh -c \"cat; setsid -f sh -c '{late}'\"; /bin/false; }} <> {TAKE}",
                f"{sys.executable} -c \"{popen}\" {TAKE} sh -c 'cat; {late}'",
                f"{{ cat; sh -c \"{LINGER} > /dev/null; exit 1\"; {late}; }} <> {TAKE}")
        workers = []
        for way in ways:
            self.append(b"a\n")
            workers.append(self.script(["bash"], way))
            self.assertEqual(workers[-1].stdout.readline(), b"a\n")
        for worker in workers[:3]:
            worker.wait(20)
        # Once the mount has handed this one back, it has looked at the others, too.
        self.append(b"b\n")
        failed = self.script(["bash"], f"{{ cat; sh -c \"{LINGER}; kill -9 \\$\\$\"; }} <> {TAKE} 2> /dev/null")
        if UNSEEN:
            failed.stdin.close()  # its child keeps the job until then
        self.assertEqual(list(until(self.failing)), [4])
        self.assertEqual([worker.communicate(b"\n\n")[0] for worker in workers], [b"done\n"] * 4)

    def test_a_job_that_no_thread_of_node_could_read_costs_no_attempt(self):
        self.dead_letters("in_flight=16 timeout=1s")
        node = self.spawn(["node", "-e", BLOCKING_LOOPS, TAKE], stdout=subprocess.PIPE)
        self.addCleanup(node.stdout.close)
        until(lambda: takes_of(node.pid) == 8)
        self.append(b"job\n")
        self.wait_for_offset(1)
        node.kill()
        self.assertEqual((node.stdout.read(), read(self.member.path("dead/stream"))),
                         by_setting((b"job\n", b""), unseen=(b"", b"job\n")))
        self.assert_told(self.member, "event=worker_starved", by_setting(1, unseen=0))


if __name__ == "__main__":
    member.main()
