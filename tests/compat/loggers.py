"""Real programs that log numbered messages without a pause, and a cluster that fails under them.

daemons.py and recipes.py choose the programs. Their thorough forms need the packages of `dev/deps loggers`.
"""

import http.client
import itertools
import os
import re
import socket
import subprocess
import sys
import threading

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "system/lib"))

import cluster  # noqa: E402
from effort import by_effort  # noqa: E402
from member import mounts, read  # noqa: E402
from users import outcome  # noqa: E402
from wait import until  # noqa: E402

PACE_S = 0.02  # between two messages
LONG = 3000  # the padding of every 50th message
OUTAGE_S = by_effort(2, 20)
PORTS = itertools.count(9000)
ACCESS_LINE = r'127\.0\.0\.1 - - \[[^]]*\] "GET /\?MESSAGE HTTP/1\.1" 204 \S+ "-" "-"'
PINO_LINE = r'\{"level":30,"time":\d+,"pid":\d+,"hostname":"[^"]*","msg":"MESSAGE"\}'
# Programs that log the lines of their stdin. Each lacks the set-up of its logger.
PYTHON = """
for line in open(0):
    logging.error(line.strip())
    print(line, end="", flush=True)
"""
NODE = """
require('readline').createInterface(process.stdin).on('line', (line) => { logger.info(line); console.log(line); });
"""
JAVA = """public class Main {
    public static void main(String[] arguments) {
        for (var lines = new java.util.Scanner(System.in); lines.hasNextLine();) {
            String line = lines.nextLine();
            LOGGER.info(line);
            System.out.println(line);
        }
    }
}
"""
NGINX = """daemon off; pid nginx.pid; user {user}; events {{ }}
http {{
  client_body_temp_path t1; proxy_temp_path t2; fastcgi_temp_path t3; uwsgi_temp_path t4; scgi_temp_path t5;
  {logging}
  server {{ listen 127.0.0.1:{port}; return 204; }}
}}
"""


def message(number):
    return f"line-{number}-{'x' * (LONG if number % 50 == 49 else 20)}-end"


class Logger:
    """A program with a log of its own. This kind logs each line of its stdin, and then copies it to its stdout."""

    shape = "MESSAGE"  # the pattern of a record, without its newline
    other = None  # the pattern of records that the program adds by itself
    ordered = True  # False if it writes through several open files at once

    def __init__(self, test, mount="mnt"):
        self.test = test
        self.name = f"{type(self).__name__.lower()}-{mount}"
        self.folder = f"{test.member.folder}/{self.name}"
        self.log = f"{test.member.folder}/{mount}/{self.name}"
        self.path = self.log + "/buffered"
        self.port = next(PORTS)
        self.count = 0  # of the messages that it has taken
        self.failure = None
        self.turn = threading.Lock()
        self.enough = threading.Event()
        self.feeder = threading.Thread(target=self.feed, daemon=True)
        os.mkdir(self.folder)
        os.mkdir(self.log)
        self.start()
        test.addCleanup(self.enough.set)
        self.feeder.start()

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
            while not self.enough.wait(PACE_S):
                with self.turn:
                    self.say(message(self.count))
                    self.count += 1
        except (OSError, AssertionError, http.client.HTTPException) as failure:
            self.failure = failure

    def restart(self):
        with self.turn:
            self.end()
            self.start()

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
                self.test.assertEqual(found[1], message(numbers[-1]), self.name)
            elif not (self.other and re.fullmatch(self.other + "\n", line)):
                self.test.fail(f"{self.name} stored {line!r}")
        return numbers

    def await_stored(self, numbers):
        def missing():
            return sorted(set(numbers) - set(self.stored()))
        until(lambda: not missing(), 60, lambda: f"messages {missing()[:20]} of {self}")

    def finish(self, may_lack=()):
        """Ends the program. Its log must have each message once, as a record of its own."""
        self.enough.set()
        self.feeder.join()
        self.has_taken(0)
        expected = [number for number in range(self.count) if number not in may_lack]
        self.drain(expected)
        numbers = self.stored()
        self.test.assertEqual(numbers if self.ordered else sorted(numbers), sorted(set(numbers)), self)
        until(lambda: self.stored() and int(read(self.log + "/next")) == len(self.lines), what="a record is a line")

    def drain(self, expected):
        self.end()
        self.await_stored(expected)

    def complaints(self):
        return read(self.folder + "/stderr").decode(errors="replace")

    def __str__(self):
        return f"{self.name}, whose stderr ends with {self.complaints()[-1500:]!r}"


class Server(Logger):
    """A daemon that logs each request. This kind speaks HTTP."""

    ordered = False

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
        self.child.terminate()
        super().end()

    def drain(self, expected):
        self.await_stored(expected)  # SIGTERM does not wait for the requests in progress
        self.end()


class LoggersTest(cluster.ClusterTest):
    """Three members. The programs write at n1, which the faults spare."""

    certificates = False
    limit_s = 120
    options = ()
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

    def await_outage(self):
        """Waits until a line has waited for a majority for OUTAGE_S."""
        def age_s():
            metrics = read(self.member.path("status/metrics"))
            return float(re.search(rb"^clog_buffered_age_seconds\S* (\S+)$", metrics, re.M)[1])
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
