"""Threads make random calls on the same few keys at both members, with no regard for each other. Prints only faults.

    chaos.py SEED

ext4 has no one result to compare with. But a call may fail only for a reason that a user can act on, an open reader
shows one version, and no lock outlasts its file. Only odd seeds reopen and lock files, which may change the size that
fstat(2) gives for other open files (docs/reference/keys.md).
"""

import errno
import fcntl
import os
import random
import sys
import threading

from calls import FLAGS, LOCKS

THREADS = 4
STEPS = 150
NAMES = "ab"
ALLOWED = {"open": {errno.ENOENT, errno.EEXIST}, "close": {errno.EEXIST}, "fsync": {errno.EEXIST},
           "write": {errno.EEXIST}, "ftruncate": {errno.EEXIST}, "flock": {errno.EAGAIN, errno.EEXIST},
           "stat": {errno.ENOENT}, "truncate": {errno.ENOENT, errno.EEXIST}, "unlink": {errno.ENOENT},
           "rename": {errno.ENOENT}, "ls": set(), "look": set(), "reopen": {errno.ENOENT, errno.EEXIST}}


class Thread:
    def __init__(self, seed, number):
        self.chance = random.Random(f"{seed} {number}")
        self.mixes = seed % 2 == 1
        self.values = {}  # what each reader has shown
        self.files = []  # each a descriptor and its flags

    def folder(self):
        return self.chance.choice(("keys", "keys", "other"))

    def path(self):
        return f"{self.folder()}/{self.chance.choice(NAMES)}"

    def some(self, writes=None):
        """Yields one of its descriptors, if it has one of that kind."""
        found = [descriptor for descriptor, flags in self.files if writes in (None, bool(flags & os.O_ACCMODE))]
        yield from self.chance.sample(found, min(len(found), 1))

    def open(self):
        flags = self.chance.choice([os.O_RDONLY] * 3 + list(FLAGS.values()))
        self.files.append((os.open(self.path(), flags, 0o644), flags))

    def reopen(self):
        for descriptor in self.some():
            flags = self.chance.choice((os.O_RDWR, os.O_WRONLY | os.O_APPEND))
            self.files.append((os.open(f"/proc/self/fd/{descriptor}", flags), flags))

    def close(self):
        if self.files:
            descriptor, _ = self.files.pop(self.chance.randrange(len(self.files)))
            self.values.pop(descriptor, None)
            os.close(descriptor)

    def write(self):
        for descriptor in self.some(writes=True):
            os.write(descriptor, b"x" * self.chance.choice((1, 10, 5000)))

    def ftruncate(self):
        for descriptor in self.some(writes=True):
            os.ftruncate(descriptor, self.chance.choice((0, 7, 6000)))

    def fsync(self):
        for descriptor in self.some():
            os.fsync(descriptor)

    def flock(self):
        for descriptor in self.some():
            self.values.pop(descriptor, None)  # a lock brings it up to date
            fcntl.flock(descriptor, self.chance.choice(list(LOCKS.values())))

    def look(self):
        for descriptor in self.some(writes=False):
            value = os.pread(descriptor, 1 << 20, 0)
            assert self.values.setdefault(descriptor, value) == value, "the value has changed"
            assert self.mixes or os.fstat(descriptor).st_size == len(value), "fstat gives another version's size"

    def stat(self):
        os.stat(self.path())

    def truncate(self):
        os.truncate(self.path(), self.chance.choice((0, 7)))

    def unlink(self):
        os.unlink(self.path())

    def rename(self):
        folder = self.folder()
        os.rename(*(f"{folder}/{name}" for name in self.chance.sample(NAMES, 2)))

    def ls(self):
        names = os.listdir(self.folder())
        assert len(names) == len(set(names)) and set(names) <= set(NAMES), names

    def call(self, name):
        try:
            getattr(self, name)()
        except OSError as error:
            if error.errno not in ALLOWED[name]:
                print(name, error)
        except AssertionError as error:
            print(name, error)

    def run(self, halfway):
        calls = [name for name in ALLOWED if self.mixes or name not in ("reopen", "flock")]
        for step in range(STEPS):
            if step == STEPS // 2:
                halfway()
            self.call(self.chance.choice([*calls, "open", "open", "close", "close", "close", "write", "look"]))
        while self.files:
            self.call("close")


def pause():
    with open("pause", "rb") as file:
        file.read()


def main():
    barrier = threading.Barrier(THREADS, pause)
    threads = [threading.Thread(target=Thread(int(sys.argv[1]), number).run, args=(barrier.wait,))
               for number in range(THREADS)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    for folder in "keys", "other":
        os.listdir(folder)  # waits for commits that follow their close
    for name in NAMES:
        for folder in "keys", "other":
            with open(f"{folder}/{name}", "ab") as file:
                fcntl.flock(file, fcntl.LOCK_EX)
        os.unlink("keys/" + name)


if __name__ == "__main__":
    main()
