"""The greedy user of a fault test's spool. It keeps the spool full, and notes nothing, since it may lose any line.

    spool_greedy.py MOUNT FOLDER SEED FIRST_SIZE

It floods a log that is at its cap, with long files, many small ones and unfinished lines. Some bursts go to the log of
the other users. It begins with FIRST_SIZE bytes, and ends once FOLDER has the file `stop`.
"""

import collections
import contextlib
import os
import random
import sys

from nemesis import wait
from spool_check import GREEDY_BYTE, GREEDY_FILE, GREEDY_UID, LOG

CAPPED_LOG = "greedy"
PIECE_SIZE = 256 << 10
BATCH_SIZE = 1 << 20
UNFINISHED_MAX = 40  # open files, which together take more than half of the spool


def become(uid):
    os.setgroups([])
    os.setgid(uid)
    os.setuid(uid)


def lines(size):
    return (GREEDY_BYTE * 1023 + b"\n") * (size >> 10)


class Greed:
    """One machine's."""

    def __init__(self, mount, seed):
        self.mount, self.dice = mount, random.Random(f"{seed} greedy {mount}")
        self.unfinished = collections.deque(maxlen=UNFINISHED_MAX)

    def open(self, name, log=CAPPED_LOG):
        return open(f"{self.mount}/{log}/spool/{name}", self.dice.choice(("ab", "ab", "wb", "a+b")), buffering=0)

    def add(self, name, data, log=CAPPED_LOG):
        with self.open(name, log) as file:
            file.write(data)

    def flood(self, size=PIECE_SIZE):
        self.add("flood", lines(size))

    def scatter(self):
        for _ in range(20):
            self.add(f"small.{self.dice.randrange(300)}", GREEDY_BYTE + b"\n")

    def leave_unfinished(self):
        if len(self.unfinished) == UNFINISHED_MAX:
            self.unfinished.popleft().close()
        self.unfinished.append(self.open(f"unfinished.{self.dice.randrange(1 << 30)}"))
        self.unfinished[-1].write(GREEDY_BYTE * PIECE_SIZE)

    def intrude(self, size=PIECE_SIZE // 16):
        self.add(GREEDY_FILE, lines(size), LOG)


def main():
    mount, folder, seed, first_size = sys.argv[1:]
    greed, first_size = Greed(mount, seed), int(first_size)
    become(GREEDY_UID)
    while not os.path.exists(f"{folder}/stop"):
        with contextlib.suppress(OSError):  # its mount is down, or does not know the log yet
            if first_size:
                greed.flood(first_size)
                greed.intrude(BATCH_SIZE)
                first_size = 0
            greed.dice.choice((greed.flood, greed.scatter, greed.leave_unfinished, greed.intrude))()
        wait(greed.dice.uniform(0, 0.6))


if __name__ == "__main__":
    main()
