"""Real programs that log numbered messages without a pause, and a cluster that fails under them.

programs.py has the programs. daemons.py runs them on `buffered`, and recipes.py in `spool/`. The thorough forms of both
need the packages of `dev/deps loggers`.
"""

import contextlib
import http.client
import itertools
import os
import re
import signal
import socket
import subprocess
import sys
import threading

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "system/lib"))
sys.path.insert(0, os.path.join(HERE, "..", "docs"))

import cluster  # noqa: E402
from effort import by_effort  # noqa: E402
from member import mounts, read  # noqa: E402
from pages import text as page_text  # noqa: E402
from users import outcome  # noqa: E402
from wait import until  # noqa: E402

PAGE = "docs/guide/writing.md"
LONG = 3000  # the padding of every 50th message
OUTAGE_S = by_effort(2, 20)
PORTS = itertools.count(9000)


def guide_cell(row, column):
    """The pieces of code in the first row of the guide's tables that has this name and this column."""
    rows = [line.split(" | ") for line in re.findall(rf"^\| {re.escape(row)} \|.*", page_text(PAGE), re.M)]
    cell = next(cells[column] for cells in rows if column < len(cells))
    return [piece.replace("\\|", "|") for piece in re.findall("`(.*?)`", cell)]


class Logger:
    """A program with a log of its own. This kind logs each line of its stdin, and then copies it to its stdout."""

    row = None  # of the guide's table, from which it takes its settings
    shape = "MESSAGE"  # the pattern of a record, without its newline
    other = None  # the pattern of records that the program adds by itself
    chatter = ""  # the pattern of its stderr
    ordered = True  # False if it writes through several open files at once
    long = LONG  # less if the program cuts its messages
    stays_up = True  # it only appends to an open file

    def __init__(self, test, mount="mnt"):
        self.test = test
        self.name = f"{type(self).__name__.lower()}-{mount}"
        self.folder = f"{test.member.folder}/{self.name}"
        self.log = f"{test.member.folder}/{mount}/{self.name}"
        self.files = self.log + ("/spool" if test.spooled else "")  # the folder of its log files
        self.settings = [self.localize(piece) for piece in guide_cell(self.row, 1)] if self.row else []
        named = re.search(re.escape(self.files) + r"/[\w.]+", " ".join(self.settings))
        self.path = named[0] if named else self.localize("/mnt/clog/shop/spool/app.log")
        self.port = next(PORTS)
        self.count = 0  # of the messages that it has taken
        self.may_lack = ()  # the numbers of those that its log need not have
        self.failure = None
        self.turn = threading.Lock()
        self.enough = threading.Event()
        self.feeder = threading.Thread(target=self.feed, daemon=True)
        os.mkdir(self.folder)
        os.mkdir(self.log)
        self.start()
        test.addCleanup(self.enough.set)
        self.feeder.start()

    def localize(self, setting):
        """The guide's setting with this program's own log."""
        if not self.test.spooled:
            setting = re.sub(r"spool/[\w.]+", "buffered", setting)
        return setting.replace("/mnt/clog/shop", self.log)

    def message(self, number):
        return f"line-{number}-{'x' * (self.long if number % 50 == 49 else 20)}-end"

    def command(self):
        """Prepares the program's files, and returns its command line."""
        raise NotImplementedError

    def put(self, name, text):
        with open(f"{self.folder}/{name}", "w", encoding="utf-8") as file:
            file.write(text)
        return file.name

    def spawn(self, command, **options):
        with open(self.folder + "/stderr", "ab") as stderr:
            return self.test.spawn(command, cwd=self.folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                   stderr=stderr, bufsize=0, **options,
                                   env=os.environ | {"NODE_PATH": HERE + "/../node/node_modules"})

    def start(self):
        self.child = self.spawn(self.command())

    def say(self, text):
        """Returns when the program has taken the message."""
        self.child.stdin.write(text.encode() + b"\n")
        self.await_echo(self.child, text)

    def await_echo(self, child, text):
        echo = b""
        while not echo.endswith(b"\n") and (more := child.stdout.read(2 * LONG)):
            echo += more
        self.test.assertEqual(echo.decode(), text + "\n")

    def end(self):
        self.child.communicate(timeout=120)
        self.test.assertEqual(self.child.returncode, 0, self)

    def feed(self):
        try:
            while not self.enough.wait(self.test.pace_s):
                with self.turn:
                    self.say(self.message(self.count))
                    self.count += 1
        except (OSError, AssertionError, http.client.HTTPException) as failure:
            self.failure = failure

    def suspend(self):
        """Ends the program, as the drop-in does before a stop."""
        self.turn.acquire()
        self.has_taken(0)
        self.settle()
        self.end()

    def resume(self):
        self.start()
        self.turn.release()

    def settle(self):
        """Waits until the program can be ended without a loss."""

    def has_taken(self, count):
        self.test.assertEqual((self.failure, self.child.poll()), (None, None), self)
        return self.count >= count

    def stored(self):
        """The numbers of the messages in its log. Fails at a record that is not one whole message."""
        numbers, shape = [], re.compile(self.shape.replace("MESSAGE", r"(line-(\d+)-x+-end)") + "\n")
        self.lines = read(self.log + "/stream").decode().splitlines(keepends=True)
        for line in self.lines:
            if found := shape.fullmatch(line):
                numbers.append(int(found[2]))
                self.test.assertEqual(found[1], self.message(numbers[-1]), self.name)
            elif not (self.other and re.fullmatch(f"(?:{self.other})\n", line)):
                self.test.fail(f"{self.name} stored {line!r}")
        return numbers

    def await_stored(self, numbers):
        def missing():
            return sorted(set(numbers) - set(self.stored()))
        until(lambda: not missing(), 60, lambda: f"messages {missing()[:20]} of {self}")

    def expected(self):
        return [number for number in range(self.count) if number not in self.may_lack]

    def finish(self):
        """Ends the program. Its log must have each message once, as a record of its own."""
        self.enough.set()
        self.feeder.join()
        self.has_taken(0)
        self.settle()
        self.end()
        self.await_stored(self.expected())
        numbers = self.stored()
        self.test.assertEqual(numbers if self.ordered else sorted(numbers), sorted(set(numbers)), self)
        until(lambda: self.stored() and int(read(self.log + "/next")) == len(self.lines), what="a record is a line")
        self.test.assertTrue(re.fullmatch(self.chatter, self.complaints()), self)

    def complaints(self):
        return read(self.folder + "/stderr").decode(errors="replace")

    def __str__(self):
        return f"{self.name}, whose stderr ends with {self.complaints()[-1500:]!r}"


class Server(Logger):
    """A daemon that logs each request. This kind speaks HTTP."""

    ordered = False
    ends_at = signal.SIGTERM

    def start(self):
        super().start()
        self.test.addCleanup(self.child.wait, 60)
        self.test.addCleanup(self.child.terminate)  # SIGKILL would leave its workers behind
        until(lambda: self.has_taken(0) and self.listens(), 60, lambda: f"{self} listens")

    def listens(self):
        with socket.socket() as probe:
            return outcome(probe.connect, ("127.0.0.1", self.port)) == 0

    def say(self, text):
        connection = http.client.HTTPConnection("127.0.0.1", self.port)
        try:
            connection.request("GET", "/?" + text, headers={"Connection": "close"})
            self.test.assertEqual(connection.getresponse().status, 204)
        finally:
            connection.close()

    def end(self):
        self.child.send_signal(self.ends_at)
        super().end()

    def settle(self):
        self.await_stored(self.expected())  # SIGTERM does not wait for the requests in progress


class LoggersTest(cluster.ClusterTest):
    """Three members. The programs write at n1, or at a `clog mount` of it."""

    certificates = False
    limit_s = 120
    options = ()
    pace_s = 0.02  # between two messages of a program
    spooled = False  # the programs write to spool/, not to buffered
    loggers = ()

    def add_member(self, number, *more):
        return super().add_member(number, "--grpc", f"{self.net}.{number}:8400", *self.options)

    def mount_far(self, name, *options):
        """Starts a clog mount, whose events go to NAME.said."""
        folder = f"{self.member.folder}/{name}"
        with open(folder + ".said", "wb") as said:
            child = self.spawn([cluster.clog(), "--server", f"{self.net}.1:8400", "mount", name, *options], stderr=said)
        self.addCleanup(child.wait, 30)
        self.addCleanup(child.terminate)
        until(lambda: mounts(folder), what="clog mount is there")
        return child

    def far_said(self):
        return read(self.member.folder + "/far.said").decode()

    def let_log(self, count=20, loggers=None):
        """Waits until each program has taken so many more messages."""
        for logger, goal in [(logger, logger.count + count) for logger in loggers or self.loggers]:
            until(lambda: logger.has_taken(goal), 60, lambda: f"message {goal} is taken by {logger}")

    def having(self, *kinds):
        return [logger for logger in self.loggers if isinstance(logger, kinds)]

    @contextlib.contextmanager
    def seeing(self, events, loggers):
        """Waits at its end until the kernel has reported one of these events for each program's files."""
        folders, path = {logger.files + "/" for logger in loggers}, self.member.folder + "/seen"
        with open(path, "wb") as seen:
            watcher = self.spawn(["inotifywait", "-m", "-e", events, "--format", "%w", *folders],
                                 stdout=seen, stderr=subprocess.PIPE)
        self.assertIn(b"Watches established.\n", watcher.stderr)
        yield

        def waiting():
            return folders - set(read(path).decode().split())
        until(lambda: not waiting(), 60, lambda: f"{events} in {waiting()}")
        watcher.terminate()
        watcher.communicate()

    def finish_all(self):
        for logger in self.loggers:
            logger.enough.set()
        for logger in self.loggers:
            with self.subTest(logger.name):
                logger.finish()

    def await_outage(self):
        """Waits until a line has waited for a majority for OUTAGE_S."""
        def age_s():
            metrics = read(self.member.path("status/metrics")).decode()
            name = "spool" if self.spooled else "buffered"
            return float(re.search(rf"^clog_{name}_age_seconds\S* (\S+)$", metrics, re.M)[1])
        until(lambda: age_s() >= OUTAGE_S, OUTAGE_S + 60, "the outage has lasted")

    def await_health(self):
        def is_healthy():
            path = self.member.path("status/health")
            return outcome(read, path) == 0 and read(path) == b"ok\n"
        until(is_healthy, 60, "n1 is healthy")

    def end_outage(self):
        for other in self.members[1:]:
            other.launch()
        self.wait_for_voters(3, 60)
        self.await_health()
