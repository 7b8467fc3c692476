"""clog read --exec: a handler's stdin, words and stderr, records that must not stop it, and orderly stops."""

import base64
import itertools
import json
import os
import pathlib
import resource
import signal
import subprocess
import sys
import tempfile

import search_path  # noqa: F401
import kernel
from clog_client import ADDRESS
from clog_logs import LogsTest
from cluster import clog
from member import main, read
from unit_user import open_device
from wait import until

RECORD = b"0123456789abcdef\n"
# The kernel that lets a FUSE file take words and be mapped, too.
HAS_INPUT_FS = kernel.RELEASE >= (6, 6)
# A root that cannot mount, as in a container.
PLAIN = ("setpriv", "--bounding-set=-sys_admin,-setfcap")
USER = ("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups")
INSPECT = """
import mmap, os, stat
status = os.fstat(0)
assert stat.S_ISREG(status.st_mode) and not os.isatty(0)
assert os.lseek(0, 0, os.SEEK_END) == status.st_size and os.lseek(0, 0, os.SEEK_SET) == 0
value = os.read(0, status.st_size + 1)
assert len(value) == status.st_size and open("/dev/stdin", "rb").read() == value and os.pread(0, 3, 2) == value[2:5]
for sharing in (mmap.MAP_SHARED, mmap.MAP_PRIVATE) if value else ():
    assert mmap.mmap(0, 0, sharing, mmap.PROT_READ)[:] == value
open(1, "wb").write(value)
"""
# Copies its input by each kind of call.
WAYS = """
import errno, mmap, os
os.write(1, os.read(0, 5))
os.splice(0, 1, 5)
os.sendfile(1, 0, None, 99)
os.write(1, os.pread(0, 99, 0))
os.splice(os.open("/dev/stdin", os.O_RDONLY), 1, 99)
os.write(1, open("/dev/stdin", "rb").read())
for sharing in mmap.MAP_PRIVATE, mmap.MAP_SHARED:
    try:
        os.write(1, mmap.mmap(0, 0, sharing, mmap.PROT_READ)[:])
    except OSError as error:
        os.write(1, errno.errorcode[error.errno].encode() + b"\\n")
"""


def write(path, data):
    pathlib.Path(path).write_bytes(data)


class ExecTest(LogsTest):
    def setUp(self):
        super().setUp()
        self.member.options = ("--grpc", ADDRESS)
        self.member.start()
        self.shell("mkdir mnt/dead")
        self.readers = 0

    def queue(self, *records, delivery=None):
        """Makes a new log with these records and a reader r, for the calls that follow."""
        self.readers += 1
        self.log = f"q{self.readers}"
        os.makedirs(self.member.path(self.log, "readers/r"))
        for record in records:
            write(self.member.path(self.log, "append"), record)
        if delivery:
            write(self.member.path(self.log, "readers/r/delivery"), delivery.encode())

    def start(self, command, *options, prefix=(), program=None, **more):
        words = [*prefix, program or clog(), *self.target, "--log", self.log, "read", "--reader=r", "--exec", command,
                 *options]
        process = self.spawn(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=self.environment(), **more)
        self.addCleanup(process.stdout.close)
        self.addCleanup(process.stderr.close)
        return process

    def work(self, command, *options, status=0, **more):
        """Runs a worker to its end. Gives its stdout, and keeps its stderr as self.said."""
        process = self.start(command, *options, **more)
        printed, self.said = process.communicate()
        self.assertEqual(process.returncode, status, self.said)
        return printed

    def lag(self):
        return int(read(self.member.path(self.log, "readers/r/lag")))

    def letters(self):
        """The offset, attempts and reason of each dead letter of the present log."""
        found = [{header["name"]: base64.b64decode(header["value"]).decode() for header in json.loads(line)["headers"]}
                 for line in self.clog("--log=dead", "read", "0..", "--json").splitlines()]
        return sorted((int(one["clog.offset"]), int(one["clog.attempts"]), one.get("clog.reason"))
                      for one in found if (one["clog.log"], one["clog.reader"]) == (self.log, "r"))

    def gate(self):
        """A FIFO on which a command can wait."""
        path = f"{self.member.folder}/gate{self.readers}"
        os.mkfifo(path)
        return path


class Exec(ExecTest):
    def test_stdin_is_a_file_with_exactly_the_record(self):
        records = [RECORD, b"x" * 1044480]
        write(self.member.folder + "/inspect.py", INSPECT.encode())
        for prefix in (), PLAIN:
            self.queue(*records)
            self.clog("--log", self.log, "append", "--null")
            self.assert_same(self.work(f"{sys.executable} -IS inspect.py", prefix=prefix), b"".join(records), "stdin")
        self.queue(RECORD)
        printed = self.work("setpriv --reuid=65534 sh -c 'cat /dev/stdin - && echo hi > /dev/stderr'")
        self.assertEqual((printed, self.said), (2 * RECORD, b"hi\n"))

    def test_words_do_not_change_stdin(self):
        command = ("echo working >&0; head -c 3; echo working >> /dev/stdin; echo working > /dev/stdin;"
                   "echo working >&0; busybox cat; cat /dev/stdin; stat -L -c %s /dev/stdin; echo $CLOG_ATTEMPT")
        if subprocess.run([*USER, "unshare", "-Um", "true"], check=False).returncode != 0:
            self.skipTest("an ordinary user cannot have a user namespace here")
        with open(clog(), "rb") as program, tempfile.NamedTemporaryFile(buffering=0) as token:
            token.write(self.clog("token", "create", "worker", "--grant", "consume"))
            os.chown(token.name, 65534, 65534)
            # A user whose command might use sudo begins with a plain file.
            users = ((), HAS_INPUT_FS), ((*USER, "--no-new-privs"), HAS_INPUT_FS), (USER, False)
            for (prefix, at_once), record in itertools.product(users, (RECORD, 10 * RECORD)):
                self.queue(record)
                printed = self.work(command, "--token-file", token.name, prefix=prefix, preexec_fn=open_device,
                                    program=f"/dev/fd/{program.fileno()}", pass_fds=[program.fileno()])
                self.assertTrue(printed.endswith(2 * record + b"%d\n1\n" % len(record)), printed)
                self.assertRegex(self.said,
                                 b"^$" if at_once else b"^clog: record 0: running the command again[^\n]*\n$")

    def test_the_run_that_counts_has_the_whole_record_after_any_word(self):
        """One worker for each word, since its first run differs from the later ones."""
        write(self.member.folder + "/ways.py", WAYS.encode())
        for word in "working >&0", "working >> /dev/stdin", "ok >&0", "ok > /dev/stdin":
            self.queue(RECORD)
            printed = self.work(f"echo ==; echo {word}; {sys.executable} -IS ways.py 2> /dev/null; true")
            shared = RECORD if HAS_INPUT_FS else b"ENODEV\n"
            self.assertEqual((printed.rpartition(b"==\n")[2], self.lag()), (5 * RECORD + shared, 0), word)
        for word in "release", "retry 1ms", "fail":
            self.queue(RECORD, RECORD)
            command = f"if mkdir {self.log} 2> /dev/null; then echo {word} >&0; cat > /dev/null; else busybox cat; fi"
            self.assertEqual((self.work(command), self.lag()), (2 * RECORD, 0), word)

    def test_a_run_whose_plain_stdin_may_be_spoiled_is_never_acknowledged(self):
        self.queue(RECORD)
        for command in ("echo working >&0; cat", "echo working >> /dev/stdin; cat", "head -c 3; echo working >&0; cat",
                        "echo working > /dev/stdin; cat; echo ok > /dev/stdin",
                        "cat; echo working >&0; cat /dev/stdin; echo ok >&0",
                        f"echo working >> /dev/stdin; {sys.executable} -ISc 'import os; os.splice(0, 1, 99)'",
                        "echo working >> /dev/stdin; stat -L /dev/stdin; echo ok > $CLOG_WORDS"):
            self.work(command, prefix=PLAIN, status=1)
            self.assertIn(b'write replies to "$CLOG_WORDS"', self.said)
        self.assertEqual(self.lag(), 1)
        self.queue(b"working\n")
        self.work("echo working >&0; cat", prefix=PLAIN, status=1)
        for command in ("cat; echo working >&0; echo working >> /dev/stdin", "cat /dev/stdin; echo ok >&0; false",
                        "echo working > $CLOG_WORDS; cat; printf ok > $CLOG_WORDS; false", "echo hello >&0; cat",
                        "head -c 15; printf ok >&0; false"):
            self.queue(b"0123456789abcdeo and more\n")
            self.work(command, "--attempts=1", prefix=PLAIN)
            self.assertEqual((self.lag(), b"unknown reply" in self.said), (0, "hello" in command), command)

    def test_a_handler_outlives_clog_with_its_record_and_its_stderr(self):
        self.queue(b"x" * 300000)
        process = self.start(f"kill -KILL $PPID; cat {(gate := self.gate())}; cat | wc -c; echo late >&2")
        self.assertEqual(process.wait(), -signal.SIGKILL)
        write(gate, b"")
        self.assertEqual(process.communicate(), (b"300000\n", b"late\n"))

    def test_working_keeps_a_record_and_a_command_that_hangs_is_killed(self):
        # The second command ignores signals, and its child holds stdout, for which the test waits.
        command = """case $CLOG_OFFSET.$CLOG_ATTEMPT in
            0.1) timeout 1.5 sh -c 'cat > /dev/null; while echo working >> /dev/stdin; do sleep 0.1; done';;
            1.1) trap '' TERM; tail -f /dev/null | cat;;
            esac; echo $CLOG_OFFSET.$CLOG_ATTEMPT"""
        workers = []
        for options in (), ("--jobs=1",):
            self.queue(b"a", b"b", delivery="timeout=1s")
            workers.append(self.start(command, *options))
        for worker in workers:
            printed, said = worker.communicate()
            self.assertEqual((worker.returncode, printed), (0, b"0.1\n1.2\n"), said)
            self.assertIn(b"record 1: killing the command because it exceeded the reader's timeout", said)

    def test_a_process_that_cannot_be_killed_is_named(self):
        self.queue(b"a", delivery="timeout=1s")
        self.shell("mkfifo -m 666 end")
        with open(self.member.folder + "/end", "r+b", 0):
            worker = self.start(f"exec {' '.join(USER)} sh -c 'echo $$; read line' < end", "--quiet",
                                prefix=("setpriv", "--bounding-set=-kill"))
            line = next(line for line in worker.stderr if b"cannot end" in line)
            self.assertIn(b"process %d," % int(worker.stdout.readline()), line)
            worker.kill()

    def test_a_failure_has_its_status_and_last_line_as_reason(self):
        self.queue(b"a", b"b", b"c", b"d", delivery="in_flight=4 attempts=1 dead_letter=dead")
        self.work(r"""case $(cat) in
            a) printf 'first\n  no \033route\n\n' >&2; exit 3;;
            b) head -c 3000000 /dev/zero | tr '\0' y >&2; exit 4;;
            c) kill -PIPE $$;;
            d) echo ignored >&2; echo 'fail bad input' >&0;;
            esac""", "--jobs=4")
        self.assertEqual(self.letters(), [(0, 1, "status 3: no route"), (1, 1, "status 4: " + 190 * "y"),
                                          (2, 1, "status 141"), (3, 1, "bad input")])
        self.assertIn(b"first\n  no \033route\n\n", self.said)
        self.assertEqual(self.said.count(b"y"), 3000000)

    def test_a_background_child_keeps_stderr_and_holds_nothing_up(self):
        self.queue(b"a", b"b")
        gate = self.gate()
        process = self.start(f"[ $CLOG_OFFSET = 1 ] || {{ cat {gate} >&2 & }}; echo now$CLOG_OFFSET >&2")
        self.assertEqual((process.wait(), self.lag()), (0, 0))
        write(gate, b"late\n")
        self.assertEqual(process.stderr.read(), b"now0\nnow1\nlate\n")

    def test_fail_moves_a_record_at_once_and_retry_is_shown(self):
        self.queue(b"a", b"x" * 1044480)
        self.work(f"[ $CLOG_OFFSET = 0 ] && echo 'fail {9000 * 'z'}' >&0 || echo fail >&0", "--dead-letter=dead")
        self.assertEqual((self.letters(), self.lag()), ([(0, 1, 200 * "z"), (1, 1, None)], 0))
        self.queue(b"a", delivery="retry=1h..1h")  # that alone makes it take
        self.start("echo 'the shop is down' >&2; false", "-f")
        failing = self.member.path(self.log, "readers/r/failing")
        until(lambda: b'reason="status 1: the shop is down"' in read(failing))

    def test_one_record_does_not_stop_the_worker(self):
        self.queue(b"nowhere", b"true", b"/dev/null", b"true")
        self.clog("--log", self.log, "append", "--key", "k" * 60000, feed=b"true")
        self.work('"$(cat)"', "--attempts=1", "--dead-letter=dead", prefix=("env", "FILLER=" + "f" * 100000),
                  preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_STACK, (1 << 19, 1 << 19)))
        self.assertEqual([(offset, reason.split(":")[0]) for offset, _, reason in self.letters()],
                         [(0, "status 127"), (2, "status 126"),
                          (4, "the record's key cannot be passed in an environment variable")])

    def test_a_missing_command_does_not_empty_the_queue(self):
        self.queue(*4 * [b"a"], delivery="attempts=1 dead_letter=dead")
        for command, letters in ("./nowhere x", 0), ("exec nowhere", 0), ("/dev/null", 0), ("true; nowhere", 1):
            self.work(command, "-f", status=1)
            self.assertIn(b"cannot run the command", self.said)
            self.assertEqual(len(self.letters()), letters, command)

    def test_an_orderly_stop_costs_no_attempt(self):
        self.queue(b"a", delivery="attempts=1 dead_letter=dead")
        for number in signal.SIGTERM, signal.SIGINT:
            process = self.start("trap 'exit 1' INT TERM; echo $CLOG_ATTEMPT; while :; do :; done", "-f",
                                 start_new_session=True,
                                 preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))
            self.assertEqual(process.stdout.readline(), b"1\n")
            os.killpg(process.pid, number)
            self.assertEqual(process.wait(), -number)
        # The command is gone before clog has its signal, which then comes twice, as from timeout(1).
        late = "(while kill -0 $$; do :; done; kill $PPID; kill $PPID) 2> /dev/null & echo $CLOG_ATTEMPT; exit 1"
        self.assertEqual(self.work(late, "-f", status=-signal.SIGTERM), b"1\n")
        self.assertEqual((self.work("echo $CLOG_ATTEMPT"), self.letters()), (b"1\n", []))


class FirstLevel(ExecTest):
    level = 1

    def test_the_first_word_decides_and_a_held_reader_keeps_the_level(self):
        command = """cat > /dev/null; printf "$CLOG_ATTEMPT "; echo >> runs; case $(wc -l < runs) in
            1) echo hello >&0; echo release > $CLOG_WORDS; exit 1;;
            2) echo working >&0; printf 'retry 1ms busy' >&0;;
            3) echo 'fail for good' > /dev/stdin; echo ok >&0;;
            4) echo 'retry soon' >> /dev/stdin;;
            5) echo ok >&0; echo fail >&0; exit 1;;
            esac"""
        for options, prefix in ((), ()), ((), PLAIN), (("--jobs=1",), ()):
            self.assertEqual(read(self.member.path("status/level")), b"2\n")
            self.queue(RECORD)
            self.shell(": > runs")
            self.assertEqual((self.work(command, *options, prefix=prefix), self.lag()), (b"1 1 2 3 4 ", 0))
            self.assertRegex(self.said, rb"1 failed: busy\n.*2 failed: for good\n.*3 failed: invalid reply.*30s.*\n$")


if __name__ == "__main__":
    main()
