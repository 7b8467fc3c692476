"""A process that makes the system calls of random_keys.py. Each line of its input is a call as JSON, and each line of
its output a result: "ok", a value, or the name of an errno."""

import ctypes
import errno
import fcntl
import json
import os
import signal
import sys
import threading

from key_model import VALUE_MAX, digest

LIBC = ctypes.CDLL(None, use_errno=True)
RENAME_NOREPLACE, AT_FDCWD = 1, -100
FLAGS = {"r": 0, "c": os.O_CREAT, "w": os.O_CREAT | os.O_TRUNC, "a": os.O_CREAT | os.O_APPEND,
         "x": os.O_CREAT | os.O_EXCL}
LOCKS = {"sh": fcntl.LOCK_SH, "ex": fcntl.LOCK_EX, "un": fcntl.LOCK_UN}


class Caller:
    def __init__(self):
        self.slots = {}
        self.threads = []

    def result(self, name, *arguments):
        try:
            result = getattr(self, name)(*arguments)
            return "ok" if result is None else result
        except OSError as error:
            return errno.errorcode[error.errno]

    def open(self, slot, path, mode):
        access = os.O_RDWR if "+" in mode else os.O_RDONLY if mode in "rc" else os.O_WRONLY
        self.slots[slot] = os.open(path, access | FLAGS[mode[0]], 0o644)

    def dup(self, slot, to):
        self.slots[to] = os.dup(self.slots[slot])

    def cat(self, path):
        with open(path, "rb") as file:
            return digest(file.read())

    def list(self, path):
        os.listdir(path)

    def look_up(self, *paths):
        for path in paths:
            os.path.exists(path)

    def read(self, slot):
        return digest(os.pread(self.slots[slot], VALUE_MAX, 0))

    def size(self, slot):
        return os.fstat(self.slots[slot]).st_size

    def write(self, slot, position, letter, size):
        written = os.pwrite(self.slots[slot], letter.encode() * size, position)
        return None if written == size else written

    def ftruncate(self, slot, size):
        os.ftruncate(self.slots[slot], size)

    def truncate(self, path, size):
        os.truncate(path, size)

    def fsync(self, slot):
        os.fsync(self.slots[slot])

    def close(self, slot):
        os.close(self.slots.pop(slot))

    def flock(self, slot, mode):
        fcntl.flock(self.slots[slot], LOCKS[mode] | fcntl.LOCK_NB)

    def unlink(self, path):
        os.unlink(path)

    def rename(self, path, to, replaces):
        if LIBC.renameat2(AT_FDCWD, path.encode(), AT_FDCWD, to.encode(), 0 if replaces else RENAME_NOREPLACE) != 0:
            raise OSError(ctypes.get_errno(), "rename")

    def child(self, slot, letter, size, dies):
        here, there = os.pipe()
        child = os.fork()
        if child == 0:
            for other in set(self.slots) - {slot}:
                self.result("close", other)
            os.write(there, json.dumps(self.result("write", slot, 0, letter, size) if size else "ok").encode())
            if dies:
                os.kill(os.getpid(), signal.SIGKILL)
            os._exit(0)
        os.close(there)
        os.waitpid(child, 0)
        with open(here, "rb") as said:
            return json.load(said)

    def begin(self, *calls):
        """Makes calls on one slot in a new thread. Gives the thread's id and the descriptor."""
        results, descriptor = [], self.slots[calls[0][1]]
        thread = threading.Thread(target=lambda: results.extend(self.result(*call) for call in calls))
        thread.start()
        self.threads.append((thread, results))
        return thread.native_id, descriptor

    def join(self):
        """Gives the results of all those calls."""
        threads, self.threads = self.threads, []
        for thread, _ in threads:
            thread.join()
        return [result for _, results in threads for result in results]


if __name__ == "__main__":
    caller = Caller()
    for line in sys.stdin:
        print(json.dumps(caller.result(*json.loads(line))), flush=True)
