"""No run is acknowledged whose input a word has corrupted, and a touch corrupts nothing: on take, and in --exec."""

import collections
import errno
import itertools
import os
import shlex
import sys

import search_path  # noqa: F401
import input_ways
import kernel
from clog_exec import HAS_INPUT_FS, PLAIN, USER, ExecTest, write
from effort import by_effort
from member import main, read
from remote_mount import RemoteMount
from users import outcome
from wait import until

RECORD = b"".join(b"%d\n" % number for number in range(2000))
HANDLER = f"exec {sys.executable} -IS {os.path.abspath(input_ways.__file__)} record"
WAYS = "read", "send", "pread", "stat", "end", "map", "reopen", "reopen_map", "cat"
ROUNDS = by_effort(30, 100, 1000)
ADVICE = b"may have corrupted its input; use 'touch /dev/stdin'"


class TakeTest(ExecTest):
    folder = "mnt"

    def queue(self, *records, delivery="retry=1ms"):
        super().queue(*records, delivery=delivery)
        self.reader = os.path.join(self.member.folder, self.folder, self.log, "readers/r")

    def run_once(self, *steps, answer=b"ok"):
        """Handles one job in this process. Gives the handler's verdict, its attempt, and the errno of its answer."""
        if self.lag() == 0:
            write(self.member.path(self.log, "append"), RECORD)
        stdin = os.dup(0)
        try:
            with open(self.reader + "/take", "r+b", buffering=0) as take:
                os.dup2(take.fileno(), 0)
                attempt = int(os.getxattr(0, "user.clog.attempt"))
                os.pread(0, 1, 0)
                verdict = input_ways.Handler(RECORD).run(steps)
                return verdict, attempt, answer and outcome(take.write, answer)
        finally:
            os.dup2(stdin, 0)
            os.close(stdin)


class Doubts(TakeTest):
    def test_a_read_beside_a_word_is_right_or_is_repeated_once_at_no_cost(self):
        for word in "append&", "truncate&", "write&":
            self.queue()
            runs = collections.Counter(self.run_once(word, "reopen") for _ in range(ROUNDS))
            refused = runs.pop(("right", 1, errno.ECANCELED), 0) + runs.pop(("wrong", 1, errno.ECANCELED), 0)
            self.assertEqual((runs, refused <= 1), ({("right", 1, 0): ROUNDS - refused}, True), word)

    def test_a_doubted_run_is_handed_back_whatever_it_answers(self):
        for answer in b"ok", b"fail", b"retry 1h", None:
            self.queue()
            self.assertEqual(self.run_once("reopen_around_word", answer=answer),
                             ("right", 1, answer and errno.ECANCELED))
            self.assertEqual(self.run_once("reopen_around_word"), ("right", 1, 0))
        self.assertIn(ADVICE, read(os.path.join(self.member.folder, self.folder, "status/errors")))


class DoubtsOverTheNetwork(Doubts):
    folder = "far"

    def setUp(self):
        super().setUp()
        RemoteMount(self)


class Take(TakeTest):
    def test_a_wrong_size_is_not_acknowledged(self):
        self.queue()
        runs = {self.run_once("truncate&", "end")[::2] for _ in range(3 * ROUNDS)}
        self.assertLessEqual(runs, {("right", 0), ("right", errno.ECANCELED), ("wrong", errno.ECANCELED)})

    def test_words_and_reads_in_turn_are_acknowledged(self):
        self.queue()
        for word, way in itertools.product(("append", "truncate"), WAYS):
            self.assertEqual(self.run_once(word, way, word, "reopen_map"), ("right", 1, 0), (word, way))
        for way in "read", "pread", "stat", "end", "reopen", "reopen_map":
            self.assertEqual(self.run_once("write", way, "write", "reopen_map"), ("right", 1, 0), way)
        for word in ">&0", ">> /dev/stdin", "> /dev/stdin":
            self.queue(RECORD)
            script = f"echo working {word}; cat /dev/stdin; echo working {word}; echo ok >&0"
            self.assert_same(self.shell(f"{{ {script}; }} <> {self.reader}/take"), RECORD, word)

    def test_a_shifted_pread_is_a_failed_attempt_with_a_reason(self):
        for steps in ("write", "read", "pread"), ("write", "peek", "read"):
            self.queue(delivery="retry=1h")
            self.assertEqual(self.run_once(*steps), ("wrong", 1, errno.ECANCELED))
            self.assertIn(ADVICE, read(self.reader + "/failing"))

    def test_a_seek_back_is_acknowledged_only_if_no_word_has_moved_the_position(self):
        for way, verdict in ("told", "right"), ("counted", "wrong"):
            self.queue()
            for word in "touch", "append":
                self.assertEqual(self.run_once(word, way), ("right", 1, 0))
            self.assertEqual(self.run_once("write", way), (verdict, 1, errno.ECANCELED))

    def test_a_copy_that_has_run_past_the_end_is_not_acknowledged(self):
        """A seek stands for the sendfile(2) that meets a word, which takes hundreds of rounds."""
        self.queue()
        self.assertEqual(self.run_once("map", "overrun"), ("right", 1, errno.ECANCELED))

    def test_a_doubt_outlasts_a_hand_over(self):
        self.queue(RECORD)
        with open(self.reader + "/take", "r+b", buffering=0) as take:
            self.assertEqual([take.read(1), take.write(b"working"), take.readall()], [RECORD[:1], 7, RECORD[1:]])
            os.pread(take.fileno(), 1, 100)
            self.member.hand_over()
            self.assertEqual((outcome(take.write, b"ok"), self.lag()), (errno.ECANCELED, 1))

    def test_a_touch_disturbs_nothing(self):
        self.queue()
        for way in WAYS:
            for _ in range(ROUNDS // (50 if way == "cat" else 10)):
                self.assertEqual(self.run_once("touch&", way), ("right", 1, 0), way)
            self.assertEqual(self.run_once("touch_program&", way, "reopen_map"), ("right", 1, 0), way)

    def test_a_touch_restarts_the_timeout_and_reports_a_lost_job(self):
        self.queue(b"busy", b"idle", delivery="in_flight=2 timeout=2s")
        with open(self.reader + "/take", "r+b", 0) as busy, open(self.reader + "/take", "r+b", 0) as idle:
            self.assertEqual([busy.read(), idle.read()], [b"busy", b"idle"])
            until(lambda: os.utime(busy.fileno()) or b"offset=1" not in read(self.reader + "/holders"))
            self.assertEqual([outcome(os.utime, file.fileno()) for file in (busy, idle)], [0, errno.ECANCELED])
            self.assertEqual(outcome(os.fchmod, busy.fileno(), 0o777), errno.EPERM)


class Exec(ExecTest):
    def setUp(self):
        super().setUp()
        write(self.member.folder + "/record", RECORD)

    def queue(self, *records, **more):
        """An empty record is appended last, with a null value."""
        super().queue(*records, **more)
        if b"" in records:
            self.clog("--log", self.log, "append", "--null")

    def test_a_touch_disturbs_nothing(self):
        for prefix in (), PLAIN:
            self.queue(*[RECORD] * 3)
            steps = "touch_program reopen& touch& cat& touch_program& map pread stat end send reopen_map touch"
            printed = self.work(f"{HANDLER} {shlex.join(steps.split())}", prefix=prefix)
            self.assertEqual((printed, self.said), (b"right\n" * 3, b""))
            self.queue(b"retry\n", b"working\n", b"")
            self.assertEqual((self.work("touch /dev/stdin; cat; touch /dev/stdin", prefix=prefix), self.said),
                             (b"retry\nworking\n", b""))
            self.assertEqual(self.lag(), 0)

    def test_a_touch_keeps_the_record(self):
        """Each command that only touches its stdin outlasts one that hangs, and that is killed after the timeout."""
        workers = []
        for prefix in (), PLAIN:
            self.queue(b"a", b"b", delivery="in_flight=2 timeout=2s retry=1ms")
            workers.append(self.start(f"""case $CLOG_OFFSET.$CLOG_ATTEMPT in
                0.1) until [ -e {self.log} ]; do {' '.join(USER)} touch /dev/stdin; sleep 0.1; done;;
                1.1) exec tail -f /dev/null;;
                1.2) : > {self.log}; exit;;
                esac; echo $CLOG_OFFSET.$CLOG_ATTEMPT""", "--jobs=2", prefix=prefix))
        for worker in workers:
            printed, said = worker.communicate()
            self.assertEqual((worker.returncode, printed, said.count(b"killing")), (0, b"0.1\n", 1), said)

    def test_a_shifted_pread_is_not_acknowledged(self):
        for steps in "write read pread", "write peek read", "write counted":
            self.queue(RECORD)
            self.work(f"{HANDLER} {steps}", "--attempts=1", status=1)
            self.assertEqual((self.lag(), ADVICE in self.said), (1, True), self.said)

    def test_a_shells_word_leaves_the_position_alone(self):
        """Without a FUSE file at first, a run that read the word is repeated on one."""
        word = "echo working >&0; "
        commands = [f"{word}{HANDLER} {steps}" for steps in ("told", "counted", "read pread", "peek read", "map")]
        commands += [f"{100 * word}{HANDLER} told", f"bash -c 'set -m; ({word}); {HANDLER} counted' && true",
                     f"read a; {word}[ $(wc -c) = {len(RECORD) - 2} ] && echo right"]
        for command in commands if HAS_INPUT_FS else commands[:1]:
            self.queue(RECORD, RECORD)
            printed = self.work(command, "--attempts=1", status=int(kernel.RELEASE < (5, 16)))
            self.assertEqual(printed.count(b"right"), 2 if kernel.RELEASE >= (5, 16) else 1, command)

    def test_the_position_stays_moved_beside_another_process_and_after_100_words(self):
        word = "echo working >&0; "
        for before in f"tail -f /dev/null & {word}kill $!; ", f"tail -f /dev/null & ({word}); kill $!; ", 101 * word:
            self.queue(RECORD)
            self.work(f"{before}{HANDLER} told", "--attempts=1", status=1)
            self.assertEqual((self.lag(), ADVICE in self.said), (1, True), self.said)

    def test_a_word_in_a_plain_stdin_is_found_whatever_the_record(self):
        word = b"fail not today\n"
        records = (b"", b"f", b"fail", word[:-1], word, word + b"more\n", b"fail not tomorrow, but later\n",
                   b"fail hot today\n", b"ok\n", b"it may fail not", word + b"x" * 9000)
        for first, target in itertools.product(("true", "cat"), (">&0", "> /dev/stdin", ">> /dev/stdin")):
            self.queue(*records)
            self.work(f"{first}; echo fail not today {target}", "--dead-letter=dead", prefix=PLAIN)
            self.assertEqual(self.letters(), [(offset, 1, "not today") for offset in range(len(records))], target)
            self.queue(*records)
            self.work(f"{first}; echo ok {target}; false", "--attempts=1", prefix=PLAIN)
            self.assertEqual(self.lag(), 0)
        self.queue(b"a\n" + word, b"a\nfail not tomorrow\n")
        self.work("read line; echo fail not today >&0", "--dead-letter=dead", prefix=PLAIN)
        self.assertEqual(self.letters(), [(0, 1, "not today"), (1, 1, "not today")])

    def test_a_plain_stdin_that_leaves_doubt_is_not_acknowledged(self):
        for record, command in ((b"retry\n", "echo retry >&0; echo ok >&0"),
                                (b"working\n", "echo working >&0; cat; echo ok >&0"),
                                (b"a\nworking\nb\n", "read line; echo working >&0; cat"),
                                (RECORD, "exec 3> /dev/stdin; cat; echo ok >&3")):
            self.queue(record)
            self.work(command, prefix=PLAIN, status=1)
            self.assertEqual((self.lag(), b"stays unacknowledged" in self.said), (1, True), command)


if __name__ == "__main__":
    main()
