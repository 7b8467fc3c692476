"""A process that writes to `buffered` as the test tells it, so that the test can go on while a call waits."""

import ast
import re
import select
import subprocess

from member import read
from wait import stretched, until

# Runs each line of its input, and prints 0 or the errno. `file` is the open file, and `numbered` makes lines of a size.
# until_stop repeats a call until there is a file named stop, and then closes `file`.
PROGRAM = """
import os, subprocess, sys
from os import close, dup, fsync, write

def numbered(first, count, size=16):
    return b"".join(b"%0*d\\n" % (size - 1, number) for number in range(first, first + count))

def until_stop(call):
    global turns
    turns = 0
    while not os.path.exists("stop"):
        call(turns)
        turns += 1
    close(file)

file = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND | int(sys.argv[2]))
print(0, flush=True)
for line in sys.stdin:
    try:
        exec(line)
        print(0, flush=True)
    except OSError as error:
        print(error.errno, flush=True)
os._exit(0)
"""


def numbered(first, count, size=16):
    return b"".join(b"%0*d\n" % (size - 1, number) for number in range(first, first + count))


def metric(mount, name):
    return int(re.search(rb"^%s (\d+)$" % name.encode(), read(mount + "/status/metrics"), re.M)[1])


def await_backlog(mount, size, seconds=0):
    """Waits until exactly so many bytes are queued, the oldest for at least so long."""
    until(lambda: metric(mount, "clog_buffered_bytes") == size
          and metric(mount, "clog_buffered_age_seconds") >= seconds, 60, f"{size} bytes are queued")


class Scribe:
    def __init__(self, test, path, flags=0, **options):
        self.test = test
        self.process = test.spawn(["/usr/bin/python3", "-c", PROGRAM, path, str(flags)], stdin=subprocess.PIPE,
                                  stdout=subprocess.PIPE, bufsize=0, **options)
        test.addCleanup(self.process.stdin.close)
        test.addCleanup(self.process.stdout.close)
        self.outcome()

    def begin(self, statement):
        self.process.stdin.write(statement.encode() + b"\n")

    def has_returned(self):
        return bool(select.select([self.process.stdout], [], [], 0)[0])

    def outcome(self):
        """Waits for the statement that was begun, and gives 0 or its errno."""
        self.test.assertTrue(select.select([self.process.stdout], [], [], stretched(90))[0], "the call returns")
        return ast.literal_eval(self.process.stdout.readline().decode())

    def tries(self, statement):
        self.begin(statement)
        return self.outcome()

    def does(self, statement):
        self.test.assertEqual(self.tries(statement), 0, statement)

    def write(self, data):
        self.does(f"assert write(file, {data!r}) == {len(data)}")
