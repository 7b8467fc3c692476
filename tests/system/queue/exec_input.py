"""clog read --exec: small reads of stdin are cached, words stay hidden, and no handler makes the worker wait."""

import os
import re
import signal
import sys

import search_path  # noqa: F401
from clog_exec import HAS_INPUT_FS, ExecTest, write
from loop_trace import LoopTrace
from member import main, read, soak
from wait import until

LINES = b"".join(b"%d\n" % number for number in range(2000))
THREADS = f"{sys.executable} -IS {os.path.dirname(os.path.abspath(__file__))}/exec_threads.py record"
ALL = "maps,maps,polls,stats,reopens,forks,writes,appends"
COPY = "while read -r line; do echo $line; done"
WORD = "echo working >&0"
MAP = "mmap.mmap(0, 0)" if HAS_INPUT_FS else "mmap.mmap(0, 0, mmap.MAP_PRIVATE)"


def sidecar(worker):
    """The pid of its exec-stdin."""
    children = read(f"/proc/{worker.pid}/task/{worker.pid}/children").decode().split()
    return next(int(pid) for pid in children if read(f"/proc/{pid}/comm") == b"exec-stdin\n")


def replies(pid):
    return int(re.search(rb"syscw: (\d+)", read(f"/proc/{pid}/io"))[1])


def has_ended(pid):
    try:
        return b"State:\tZ" in read(f"/proc/{pid}/status")
    except (FileNotFoundError, ProcessLookupError):
        return True


def python(code):
    return f"{sys.executable} -ISc 'import mmap, os; {code}'"


class Speed(ExecTest):
    def test_small_reads_are_not_requests(self):
        for command in (f"dash -c '{COPY}'", f"bash -c '{COPY}'", f"{COPY} < /dev/stdin", f"{COPY}; echo ok >&0",
                        f"echo working > $CLOG_WORDS; {COPY}"):
            self.queue(LINES, LINES)
            worker = self.start(command, "-f")
            self.assert_same(worker.stdout.read(2 * len(LINES)), 2 * LINES, command)
            until(lambda: self.lag() == 0)
            pid = sidecar(worker)
            isatty = 2 * LINES.count(b"\n") if "bash" in command else 0  # the kernel caches no ioctl
            self.assertLess(replies(pid), 100 + isatty, command)
            until(lambda: len(os.listdir(f"/proc/{pid}/fd")) == 2, what="the sidecar keeps no file of a finished job")

    def test_small_records_are_cached_only_for_a_handler_that_needs_it(self):
        small = LINES[:290]
        self.queue(small)
        code = 'os.read(0, 289); os.write(0, b"working"); print(os.lseek(0, 0, 2))'
        self.assertEqual(self.work(python(code)), b"290\n" if HAS_INPUT_FS else b"296\n290\n")
        self.queue(*[small] * 10)
        worker = self.start(f"dash -c '{COPY}'", "-f")
        self.assertEqual(worker.stdout.read(10 * len(small)), 10 * small)
        self.assertLess(replies(sidecar(worker)), 3 * len(small))


class Input(ExecTest):
    """Before Linux 6.6 a worker begins with a plain file. There these tests begin with a run that spoils it."""

    def setUp(self):
        super().setUp()
        write(self.member.folder + "/record", LINES)

    def start(self, command, *options, **more):
        spoil = f"[ -e spoiled{self.readers} ] || {{ : > spoiled{self.readers}; {WORD}; exit; }}; "
        return super().start(command if HAS_INPUT_FS else "true; " + spoil + command, *options, **more)

    def work(self, *arguments, **more):
        printed = super().work(*arguments, **more)
        if not HAS_INPUT_FS:
            first, _, self.said = self.said.partition(b"\n")
            self.assertIn(b"running the command again", first)
        return printed

    def test_a_word_is_hidden_wherever_it_comes(self):
        for before in 0, 100, len(LINES) - 9, len(LINES) - 3, len(LINES):
            for word in WORD, f"{WORD}; echo working >> /dev/stdin; {WORD}; echo working > /dev/stdin":
                for rest in "cat", "busybox cat", "dd bs=7 status=none", f"bash -c '{COPY}'":
                    command = (f"dd bs=1 count={before} status=none; {word}; stat -L -c %s /dev/stdin >&2; {rest};"
                               "cat /dev/stdin")
                    self.queue(LINES)
                    self.assert_same(self.work(command), 2 * LINES, command)
                    self.assertEqual(self.said, b"%d\n" % len(LINES), command)

    def test_a_handler_can_rewind_and_map_after_words(self):
        again = python("size = os.lseek(0, 0, 2); os.lseek(0, 0, 0); value = os.read(0, 99999);"
                       f"assert len(value) == size and value == {MAP}[:]; os.write(1, value)")
        for first in WORD, f"{WORD}; cat", f"cat; {WORD}", f"{COPY}; {WORD}", "cat; echo working >> /dev/stdin":
            self.queue(LINES)
            self.assert_same(self.work(f"({first}) > /dev/null; {again}"), LINES, first)
            self.assertEqual(self.said, b"", first)

    def test_a_word_after_each_line_is_hidden_also_after_clog_has_died(self):
        for shell in "dash", "bash":
            for first, status in ("true", 0), ("kill -KILL $PPID", -signal.SIGKILL):
                self.queue(LINES[:4390])
                command = f"{first}; {shell} -c 'while read -r line; do echo $line; {WORD}; done'"
                self.assertEqual((self.work(command, status=status), self.said), (LINES[:4390], b""), command)

    def test_a_run_that_may_have_seen_a_word_is_repeated_without_the_cache(self):
        small = "[os.read(0, 1) for _ in range(100)]"
        for code in (f'os.read(0, {len(LINES) - 1}); os.write(0, b"working"); print(os.lseek(0, 0, 2) == {len(LINES)})',
                     f'{small}; view = {MAP}; os.write(0, b"working"); print(b"work" not in view[:])'):
            self.queue(LINES)
            self.assertEqual(self.work(python(code) + "; echo $CLOG_ATTEMPT").split()[-2:], [b"True", b"1"], code)

    def test_threads_read_the_record_in_the_run_that_counts(self):
        mixes = "appends", "writes,stats", "appends,reopens", "appends,maps", ALL
        for actions in mixes * (50 if soak() else 1):
            self.queue(LINES)
            self.assertEqual(self.work(f"{THREADS} 50 {actions}").split()[-1], b"right", actions)
        for actions in "maps,polls,stats,reopens,forks", "writes":
            self.queue(LINES)
            self.assertEqual((self.work(f"{THREADS} 50 {actions}"), self.said), (b"right\n", b""), actions)

    def test_the_kernel_asks_for_a_size_that_a_word_may_raise(self):
        """From its cache, it could give one thread the size that another thread's word has just raised."""
        stats = python("print({os.fstat(0).st_size for _ in range(500)})")
        for record, first in (b"uncached", "true"), (LINES, "echo working >> /dev/stdin"):
            self.queue(record)
            worker = self.start(f"{first}; {stats}", "-f")
            self.assertEqual(worker.stdout.readline(), b"{%d}\n" % len(record))
            self.assertGreater(replies(sidecar(worker)), 500, first)

    def test_sigkill_ends_the_worker_and_its_sidecar(self):
        for whole_group in False, True:
            self.queue(LINES)
            worker = self.start(f"echo; exec {THREADS} 1000000000 maps,maps,polls,forks", start_new_session=True)
            worker.stdout.readline()
            pid = sidecar(worker)
            try:
                until(lambda: replies(pid) > 200)
                for victim in () if whole_group else (pid, worker.pid):
                    os.kill(victim, signal.SIGKILL)
                    until(lambda: has_ended(victim))
            finally:
                os.killpg(worker.pid, signal.SIGKILL)
            worker.communicate()
            until(lambda: has_ended(pid))

    def test_the_worker_and_its_sidecar_wait_for_no_handler(self):
        self.queue(LINES, delivery="in_flight=2")
        worker = self.start(f"""true; case $CLOG_OFFSET in
            1) dd bs=1 count={len(LINES) - 1} of=/dev/null; {WORD}; cat;;
            2) {THREADS} 50 {ALL};;
            3) exit 127;;
            4) echo ok >&0; echo timeout=1s >> mnt/{self.log}/readers/r/delivery
               {THREADS} 1000000000 maps,polls,forks;;
            esac""", "-f", "--jobs=2", "--attempts=1", "--dead-letter=dead")
        until(lambda: self.lag() == 0)
        raw = "-e", "raw=recvmsg,fcntl,close"  # to name the sidecar's copy of stdin, strace would wait for the sidecar
        with LoopTrace(self, worker.pid) as leases, LoopTrace(self, sidecar(worker), options=raw) as files:
            for _ in range(4):
                write(self.member.path(self.log, "append"), LINES)
                until(lambda: self.lag() == 0)
            self.assertTrue(any(b"killing the command" in line for line in worker.stderr))
            until(lambda: len(read(f"/proc/{worker.pid}/task/{worker.pid}/children").split()) == 2)
        self.assertEqual([offset for offset, *_ in self.letters()], [3])
        stdin = r"\d+<(//|/#\d+|/record)>\(deleted\)"  # closing it sends no request that anybody waits for
        self.assertEqual(files.breaches([
            r"poll\(", r"close\(", r"fcntl\(\w+, 0x[34],", r"fchmod\(\d+</memfd:",
            r"clone\((?!.*CLONE_VFORK)",  # a child waits for a shell in the sidecar's place
            rf"(openat|read)\(.*</proc/{files.pid}/fdinfo/\d+>"]), [])
        self.assertEqual(leases.breaches([
            r"openat\(\d+</>, \"\.\", .*O_TMPFILE",  # the sidecar answers, which waits for nobody
            r"(openat|unlinkat)\(\d+</>, \"record\"",  # the same before Linux 6.1
            r"clone3?\(.*CLONE_VFORK",  # until the execve of /bin/sh
            rf"close\({stdin}\)", r"fchmod\(\d+<pipe:", r"(openat|newfstatat|fstat|getdents64|close)\(.*</proc>",
            r"readlink\(\"/proc/self\","]), [])


if __name__ == "__main__":
    main()
