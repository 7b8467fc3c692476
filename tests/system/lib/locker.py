"""A process with one open file, which locks and writes it when a test says so."""

import errno
import fcntl
import select
import subprocess
import sys

from caller_setting import seen_pid
from member import read
from wait import until

SH, EX, NB, UN = fcntl.LOCK_SH, fcntl.LOCK_EX, fcntl.LOCK_NB, fcntl.LOCK_UN
DESCRIPTOR = 3

# It calls the C library, because Python would repeat a flock after a signal.
PROGRAM = f"""
import ctypes, os, signal, sys
libc = ctypes.CDLL(None, use_errno=True)
signal.signal(signal.SIGUSR1, lambda *_: None)
def flock(operation):
    if libc.flock(fd, operation) != 0:
        raise OSError(ctypes.get_errno(), "")
def put(value):
    os.ftruncate(fd, 0)
    os.pwrite(fd, value, 0)
    os.fsync(fd)
def open_file(path, flags):
    assert os.open(path, flags, 0o644) == fd
fd = {DESCRIPTOR}
for line in sys.stdin:
    try:
        eval(line)
        print(0, flush=True)
    except OSError as error:
        print(error.errno, flush=True)
"""


class Locker:
    """Its calls give 0 or an errno. With `uid` it is that user. `pid` is the one that the mount sees."""

    def __init__(self, test, path, flags, uid=None):
        self.child = test.spawn([sys.executable, "-S", "-c", PROGRAM], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                bufsize=0, user=uid, cwd="/")
        test.addCleanup(self.child.stdin.close)
        test.addCleanup(self.child.stdout.close)
        self.pid = seen_pid(self.child.pid)
        test.assertEqual(self.call(f"open_file({path!r}, {flags})"), 0)

    def send(self, expression):
        self.child.stdin.write(expression.encode() + b"\n")

    def answered(self):
        return bool(select.select([self.child.stdout], [], [], 0)[0])

    def outcome(self):
        until(self.answered, 60, "the call has returned")
        return int(self.child.stdout.readline())

    def call(self, expression):
        self.send(expression)
        return self.outcome()

    def flock(self, operation):
        return self.call(f"flock({operation})")

    def put(self, value):
        """Replaces the file's content, and commits it."""
        return self.call(f"put({value!r})")

    def close(self):
        return self.call("os.close(fd)")

    def waits_in(self, operation):
        return read(f"/proc/{self.child.pid}/syscall").split()[1:3] == [b"%#x" % DESCRIPTOR, b"%#x" % operation]

    def wait(self, operation):
        """Begins a flock, and returns once the kernel has it."""
        self.send(f"flock({operation})")
        until(lambda: self.waits_in(operation) or self.answered(), what="it waits for the lock")
        assert not self.answered(), f"flock did not wait: {errno.errorcode.get(self.outcome(), 'it succeeded')}"
        return self

    def kill(self):
        self.child.kill()
        self.child.wait(60)
