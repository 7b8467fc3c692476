"""A logger of a fault test: writes to a log's file `buffered`, and notes each call as buffered_check.py describes.

    buffered_client.py LOG MOUNT FOLDER CLIENT SEED

LOG is the log's folder, in the mount with the name MOUNT. Once FOLDER has the file `stop`, the logger ends with the
first open file in which no call fails.
"""

import contextlib
import errno
import itertools
import json
import os
import random
import sys
import time

import records
from buffered_check import REFUSED
from nemesis import wait

LONG_CHANCE = 1 / 20_000  # of a piece. Nothing trims the log, so it must grow slowly


class Logger:
    """One open file at a time."""

    def __init__(self, log, mount, folder, client, seed):
        self.log, self.mount, self.stop, self.client = log, mount, f"{folder}/stop", int(client)
        self.dice = random.Random(f"{seed} buffered {client}")
        self.history = open(f"{folder}/{client}.history", "x", encoding="ascii", buffering=1)
        self.numbers = itertools.count()  # of pieces
        self.name, self.handle, self.results = "", None, []  # of the open file

    def note(self, kind, start, result, text):
        print(json.dumps([self.name, kind, start, time.monotonic_ns(), result, text]), file=self.history)
        self.results.append(result)

    def look(self):
        """Notes the log's end. That shows a sync that has returned too early, even if no crash follows."""
        start = time.monotonic_ns()
        with contextlib.suppress(OSError), open(f"{self.log}/next", encoding="ascii") as file:
            self.note("next", start, "ok", file.read())

    def call(self, kind, function, *arguments, text=""):
        """Gives the call's value, or None after an error."""
        start = time.monotonic_ns()
        try:
            value = function(*arguments)
        except OSError as error:
            return self.note(kind, start, errno.errorcode[error.errno], text)
        if kind.endswith("write") and value < len(text):
            self.note("write", start, "ok", text[:value])
            self.note(kind, start, "short", text[value:])
        else:
            self.note(kind, start, "ok", text)
        return value

    def piece(self, long):
        """A line, or a part of one."""
        size = self.dice.randrange(100)
        if long or self.dice.random() < LONG_CHANCE:
            size = records.SIZE_MAX + self.dice.randrange(10_000)  # the kernel splits about half of these writes
        end = "\n" if self.dice.random() < 0.8 else ""
        return f"{self.name}:{next(self.numbers)} {self.dice.randbytes(size // 2).hex()}{end}"

    def write(self, kind, long):
        """False once the outcome of a write is unknown: the checker could not tell what the next one continues."""
        text = "".join(self.piece(long and i == 0) for i in range(self.dice.randint(1, 4)))
        self.call(kind, os.write, self.handle, text.encode(), text=text)
        return self.results[-1] in ("ok", *REFUSED)

    def use(self, number, long):
        """Opens the file, writes in bursts, and closes it. True if no call has failed."""
        self.name, self.results = f"{self.client}.{number}", []
        kind, flags = ("sync_write", os.O_SYNC) if (self.client + number) % 4 == 0 else ("write", 0)
        sync_chance = self.dice.choice((0, 0.2, 0.8))  # without fsync, lines pile up during an outage
        flags |= os.O_WRONLY | os.O_APPEND | os.O_CREAT
        self.handle = self.call("open", os.open, f"{self.log}/buffered", flags, text=self.mount)
        if self.handle is None:
            wait(0.2)
            return False
        for burst in range(self.dice.randint(1, 60)):
            known = all(self.write(kind, long and burst == i == 0) for i in range(self.dice.randint(1, 5)))
            if not known or self.dice.random() < sync_chance:
                self.call("fsync", os.fsync, self.handle)
                self.look()
            elif kind == "sync_write":
                self.look()
            if not known or os.path.exists(self.stop):
                break
            wait(self.dice.uniform(0, 0.2))
        self.call("close", os.close, self.handle)
        self.look()
        return set(self.results) == {"ok"}


def main():
    logger = Logger(*sys.argv[1:])
    long = True  # each file begins with a line that is too long, until one is certain to be in the log
    for number in itertools.count():
        stopping = os.path.exists(logger.stop)
        if logger.use(number, long):
            long = False
            if stopping:
                return


if __name__ == "__main__":
    main()
