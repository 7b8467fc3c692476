"""A logger of a fault test: writes to files in a log's `spool/`, and notes each call as spool_check.py describes.

    spool_client.py LOG MOUNT FOLDER CLIENT SEED NAME UID

Its arguments and its end are those of buffered_client.py. SIGTERM ends it between two writes. It takes turns between
the file NAME, which is its own, and a file that the mount's loggers share. That belongs to the user who is not root.
"""

import itertools
import os
import signal
import sys
import time

import buffered_client
from nemesis import wait
from spool_check import ROTATIONS
from spool_greedy import become

SHARED = "shared.log"
APPENDS = os.O_WRONLY | os.O_APPEND
APPEND = "append_write", APPENDS
OPENS = (APPEND, ("write", os.O_WRONLY), ("append_write", APPENDS | os.O_TRUNC), APPEND,
         ("write", os.O_WRONLY | os.O_TRUNC), APPEND, ("sync_write", APPENDS | os.O_SYNC),
         ("write", os.O_RDWR))  # the kind of a file's writes, and its flags
LONG_CHANCE, LONG_SIZE = 1 / 200, 20_000  # of a line that spans pages, so that a power cut can tear it
ROTATION_CHANCE = 1 / 20  # after a burst


class Logger(buffered_client.Logger):
    """One open file at a time."""

    def __init__(self, log, mount, folder, client, seed, own):
        super().__init__(log, mount, folder, client, seed)
        self.own, self.ending = own, False
        self.generation = 0  # it changes whenever the name `own` may come to mean another file
        self.rest = ""       # of the line that the last write has left unfinished
        self.rotations = itertools.cycle(ROTATIONS)

    def line(self):
        size = self.dice.randrange(LONG_SIZE if self.dice.random() < LONG_CHANCE else 100)
        return f"{self.name}:{next(self.numbers)} {self.dice.randbytes(size // 2).hex()}\n"

    def write(self, kind, unfinished):
        """False once a write has failed: the checker could not tell what the next one continues."""
        text = self.rest + "".join(self.line() for _ in range(self.dice.randint(1, 4)))
        end = self.dice.randrange(text.rindex(" ") + 1, len(text)) if unfinished else len(text)
        text, self.rest = text[:end], text[end:]
        self.note("begin", time.monotonic_ns(), "ok", text)
        self.call(kind, os.write, self.handle, text.encode(), text=text)
        return self.results[-1] == "ok"

    def call(self, kind, function, *arguments, text=""):
        """Another logger, or an earlier rotation, may have taken a name away. That is no failure."""
        value = super().call(kind, function, *arguments, text=text)
        if kind in ROTATIONS and self.results[-1] == "ENOENT":
            self.results.pop()
        return value

    def rotate(self, path):
        """The file stays open, as that of a daemon which has not had its signal yet."""
        kind = next(self.rotations)
        function, *arguments = {"rename": (os.rename, path, path + ".1"), "truncate": (os.truncate, path, 0),
                                "ftruncate": (os.ftruncate, self.handle, 0), "remove": (os.remove, path)}[kind]
        self.call(kind, function, *arguments)
        self.generation += kind in ("rename", "remove")

    def use(self, number):
        """Opens a file, writes in bursts, and closes it. True if no call has failed. Like a daemon, it goes on writing
        after a failed fsync."""
        self.name, self.results, self.rest = f"{self.client}.{number}", [], ""
        shared = (self.client + number) % 3 == 0
        kind, flags = OPENS[(self.client + number) % len(OPENS)]
        name, identity = (SHARED, self.name) if shared else (self.own, f"{self.client}/{self.generation}")
        path, visits = f"{self.log}/spool/{name}", shared and os.getuid() == 0
        self.handle = self.call("visit" if visits else "open", os.open, path, flags | (0 if visits else os.O_CREAT),
                                text=[self.mount, name, identity])
        if self.handle is None:
            wait(0.2)
            return False
        sync_chance = self.dice.choice((0, 0.05, 0.5))
        for _ in range(self.dice.randint(1, 60)):
            if not all(self.write(kind, not shared and self.dice.random() < 0.3)
                       for _ in range(self.dice.randint(1, 5))):
                break
            if self.dice.random() < sync_chance:
                self.call("fsync", os.fsync, self.handle)
            if self.dice.random() < ROTATION_CHANCE:
                self.rotate(path)
            if self.ending or os.path.exists(self.stop):
                break
            wait(self.dice.uniform(0, 0.15))
        self.call("close", os.close, self.handle)
        return set(self.results) == {"ok"}


def main():
    logger = Logger(*sys.argv[1:-1])
    become(int(sys.argv[-1]))
    signal.signal(signal.SIGTERM, lambda *_: setattr(logger, "ending", True))
    for number in itertools.count():
        stopping = os.path.exists(logger.stop)
        if logger.use(number) and stopping or logger.ending:
            return


if __name__ == "__main__":
    main()
