"""System calls in a random order in the folders `keys` and `other`. Prints each call and its result.

    calls.py SEED

A call is left out where a listed difference would show: if it could see a write that is not closed or synced yet, read
a file that has changed since the open, or write beside another writer. Locks belong to names, so a file that has lost
its name is not locked, and a locked one keeps its name.
"""

import errno
import fcntl
import mmap
import os
import random
import sys
import zlib
from os import O_APPEND, O_CREAT, O_EXCL, O_RDONLY, O_RDWR, O_TRUNC, O_WRONLY

STEPS = 300
PAUSES = 2
FLAGS = {"r": O_RDONLY, "r create": O_RDONLY | O_CREAT, "w": O_WRONLY | O_CREAT | O_TRUNC, "in place": O_WRONLY,
         "a": O_WRONLY | O_CREAT | O_APPEND, "x": O_WRONLY | O_CREAT | O_EXCL, "r+": O_RDWR,
         "r+ create": O_RDWR | O_CREAT, "w+": O_RDWR | O_CREAT | O_TRUNC, "a+": O_RDWR | O_CREAT | O_APPEND,
         "x+": O_RDWR | O_CREAT | O_EXCL}
LOCKS = {"shared": fcntl.LOCK_SH | fcntl.LOCK_NB, "exclusive": fcntl.LOCK_EX | fcntl.LOCK_NB, "un": fcntl.LOCK_UN}
CHOICES = {"slot": range(4), "folder": ("keys", "keys", "other"), "name": "abc", "mode": list(FLAGS),
           "size": (0, 1, 3, 10, 5000), "lock": list(LOCKS)}
CALLS = {"open": (8, "slot folder name mode"), "close": (5, "slot"), "dup": (1, "slot slot"), "fsync": (1, "slot"),
         "write": (5, "slot size"), "child_writes": (1, "slot size"), "ftruncate": (1, "slot size"),
         "seek": (1, "slot size"), "read": (2, "slot size"), "look": (3, "slot"), "flock": (3, "slot lock"),
         "cat": (3, "folder name"), "truncate": (1, "folder name size"), "unlink": (2, "folder name"),
         "rename": (2, "folder name name"), "ls": (1, "folder")}


class LeftOut(Exception):
    pass


def need(condition):
    if not condition:
        raise LeftOut


class Inode:
    def __init__(self):
        self.changes = 0
        self.dirty = False


class File:
    """What an open(2) makes, and dup(2) shares."""

    def __init__(self, inode, folder, flags):
        self.inode = inode
        self.folder = folder
        self.writes = flags & (O_WRONLY | O_RDWR)
        self.changes = inode.changes  # of the inode, as far as it sees them
        self.written = False
        self.moved = False
        self.locked = False


class Process:
    def __init__(self):
        self.names = {"a": Inode()}
        self.slots = {}  # each a descriptor and its File
        self.count = 0

    def files(self, name):
        return [file for _, file in self.slots.values() if file.inode is self.names.get(name)]

    def writers(self, name):
        return [file for file in self.files(name) if file.writes]

    def is_clean(self, name):
        return name not in self.names or not self.names[name].dirty

    def at(self, slot):
        need(slot in self.slots)
        return self.slots[slot]

    def current(self, slot):
        descriptor, file = self.at(slot)
        need(file.changes == file.inode.changes)
        return descriptor

    def changed(self, file):
        file.inode.changes += 1
        file.changes = file.inode.changes
        file.inode.dirty = True

    def data(self, size):
        self.count += 1
        return bytes([65 + self.count % 26]) * size

    def open(self, slot, folder, name, mode):
        flags = FLAGS[mode]
        need(slot not in self.slots and self.is_clean(name))
        need(not (flags & (O_WRONLY | O_RDWR) and self.writers(name)))
        descriptor, is_new = os.open(f"{folder}/{name}", flags, 0o644), name not in self.names
        file = File(self.names.setdefault(name, Inode()), folder, flags)
        self.slots[slot] = descriptor, file
        if file.writes and (is_new or flags & O_TRUNC):
            self.changed(file)

    def close(self, slot):
        descriptor, file = self.at(slot)
        del self.slots[slot]
        os.close(descriptor)
        if file.writes and all(other is not file for _, other in self.slots.values()):
            file.inode.dirty = False
            if not file.written:
                os.listdir(file.folder)  # waits for a commit that follows its close

    def dup(self, slot, to):
        need(to not in self.slots)
        descriptor, file = self.at(slot)
        self.slots[to] = os.dup(descriptor), file

    def fsync(self, slot):
        descriptor, file = self.at(slot)
        os.fsync(descriptor)
        file.inode.dirty &= not file.writes

    def write(self, slot, size):
        descriptor, file = self.at(slot)
        need(size)
        count = os.write(descriptor, self.data(size))
        file.written = True
        self.changed(file)
        return count

    def child_writes(self, slot, size):
        descriptor, file = self.at(slot)
        need(file.writes and size)
        data = self.data(size)
        if (child := os.fork()) == 0:
            try:
                os._exit(os.write(descriptor, data) != size)
            finally:
                os._exit(2)
        file.written = True
        self.changed(file)
        return os.waitpid(child, 0)[1]

    def ftruncate(self, slot, size):
        descriptor, file = self.at(slot)
        os.ftruncate(descriptor, size)
        self.changed(file)

    def seek(self, slot, position):
        os.lseek(self.at(slot)[0], position, os.SEEK_SET)

    def read(self, slot, size):
        return summary(os.read(self.current(slot), size))

    def look(self, slot):
        size = os.fstat(descriptor := self.current(slot)).st_size
        if size == 0 or fcntl.fcntl(descriptor, fcntl.F_GETFL) & O_WRONLY:
            return size
        with mmap.mmap(descriptor, 0, mmap.MAP_PRIVATE, mmap.PROT_READ) as view:
            return size, summary(os.pread(descriptor, 1 << 20, 0)), summary(view[:])

    def flock(self, slot, lock):
        descriptor, file = self.at(slot)
        need(not file.moved)
        file.locked = False  # a conversion that fails has dropped the lock
        fcntl.flock(descriptor, LOCKS[lock])
        file.locked = lock != "un"

    def cat(self, folder, name):
        need(self.is_clean(name))
        size = os.stat(f"{folder}/{name}").st_size
        with open(f"{folder}/{name}", "rb") as file:
            return size, summary(file.read())

    def truncate(self, folder, name, size):
        need(not self.writers(name))
        os.truncate(f"{folder}/{name}", size)
        self.names[name].changes += 1

    def take_name(self, name):
        for file in self.files(name):
            file.moved = True
        return self.names.pop(name, None)

    def may_move(self, folder, name):
        return all(not file.locked and (not file.writes or file.folder == folder) for file in self.files(name))

    def unlink(self, folder, name):
        need(self.may_move(folder, name))
        os.unlink(f"{folder}/{name}")
        self.take_name(name)

    def rename(self, folder, name, to):
        need(name != to and self.may_move(folder, name) and self.may_move(folder, to))
        os.rename(f"{folder}/{name}", f"{folder}/{to}")
        self.take_name(to)
        self.names[to] = self.take_name(name)

    def ls(self, folder):
        need(all(map(self.is_clean, self.names)))
        return sorted(os.listdir(folder))

    def call(self, name, *arguments):
        """Gives a line for the output, or nothing."""
        try:
            result = getattr(self, name)(*arguments)
        except LeftOut:
            return ""
        except OSError as error:
            result = errno.errorcode[error.errno]
        return f"{name}{arguments} = {result}\n"


def summary(data):
    return f"{len(data)} bytes, {data[:12].decode()!r}, {zlib.crc32(data):x}"


def plan(seed):
    chance = random.Random(seed)
    names = chance.choices(list(CALLS), [weight for weight, _ in CALLS.values()], k=STEPS)
    calls = [(name, *(chance.choice(CHOICES[kind]) for kind in CALLS[name][1].split())) for name in names]
    return calls + [("close", slot) for slot in CHOICES["slot"]]


def main():
    process = Process()
    for step, call in enumerate(plan(int(sys.argv[1])), 1):
        os.write(1, process.call(*call).encode())
        if step % (STEPS // PAUSES) == 0:
            with open("pause", "rb") as pause:
                pause.read()


if __name__ == "__main__":
    main()
