"""No sequence of calls on the mount ends a member. Processes with threads make random calls on few names, so that
commits fail and files are renamed, locked and removed under them. Any call may fail; the member must go on serving.

    random_calls.py build/cmd/clogd

CLOG_SEED repeats the calls of each thread, but not their timing. CLOG_SOAK=1 makes twenty times as many.
"""

import collections
import contextlib
import ctypes
import errno
import fcntl
import json
import os
import random
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import search_path  # noqa: F401
import member
from effort import thorough
from users import ELSEWHERE, STRANGER

LIBC = ctypes.CDLL(None, use_errno=True)
RENAME_NOREPLACE, AT_FDCWD = 1, -100
FILES_MAX = 6  # that a process has open
CLOSED = 999  # a descriptor that is never open
LARGE = b"x" * 600000  # two of them are too large for a value
NUMBERS = ["0", "1", "7", str(2**24), str(2**51), str(2**56 - 1), str(2**57), str(2**63), str(2**64 - 1), str(2**64)]
WORDS = [*NUMBERS, "ok", "fail", "retry 1h", "release", "working", "all", "yes", "no", "0-9", "in_flight=3", "age=1d",
         "attempts=1 dead_letter=drop", "bytes=1", "cap=1MiB", "p, *, *, *", "#", "", "\0"]
KEYS = ["a", "b", "c.tmp", "a@none", "a@1", ".a.swp"]
OF_LOG = ["append", "lines", "stream", "follow", "first", "next", "retention", "compact", "expire_keys", "whole_parts",
          "locks", "help", "parts", "records", "keys", "readers", "readers/r", "due/1h", "due/9999-12-31", "due/0s",
          "once/a",
          *(f"{folder}/{number}" for folder in ("records", "since") for number in NUMBERS), f"parts/{0:020}.log",
          *(f"readers/r/{name}" for name in ("take", "take", "pending", "follow", "offset", "delivery", "skip", "wake",
                                             "waiting", "failing", "holders", "keep", "paused", "lag"))]
NAMES = {"keys": [f"cfg/keys/{key}" for key in KEYS[:3]],
         "conditions": [f"cfg/keys/{key}" for key in KEYS],
         "drop": [f"drop/keys/{key}" for key in KEYS],
         "all": ["acl", "append", "jobs", "status/errors", "status/metrics", *(f"jobs/{name}" for name in OF_LOG),
                 *(f"jobs/keys/{key}" for key in KEYS)]}


class Caller:
    """One thread's calls. The open files are its process's."""

    def __init__(self, seed, names, files):
        self.random, self.names, self.files = random.Random(seed), names, files
        self.outcomes = collections.Counter()

    def name(self):
        return self.random.choice(self.names)

    def file(self):
        return self.random.choice(self.files[:] or [CLOSED])

    def data(self):
        return self.random.choice([LARGE, LARGE, b"x", self.random.choice(WORDS).encode() + b"\n"])

    def size(self):
        return self.random.choice([0, 0, 1, len(LARGE), 2 * len(LARGE), 2**62])

    def keep(self, file):
        self.files.append(file)
        if len(self.files) > FILES_MAX:
            self.close()

    def open(self, path=None):
        flags = self.random.choice([os.O_RDONLY, os.O_WRONLY, os.O_RDWR]) | os.O_NONBLOCK
        for flag, share in (os.O_CREAT, 0.8), (os.O_APPEND, 0.5), (os.O_TRUNC, 0.2), (os.O_EXCL, 0.2):
            flags |= flag if self.random.random() < share else 0
        self.keep(os.open(path or self.name(), flags, self.random.choice([0o600, 0o666])))

    def reopen(self):
        self.open(f"/proc/self/fd/{self.file()}")

    def dup(self):
        self.keep(os.dup(self.file()))

    def close(self):
        with contextlib.suppress(IndexError):
            os.close(self.files.pop(self.random.randrange(FILES_MAX)))

    def write(self):
        os.write(self.file(), self.data())

    def pwrite(self):
        os.pwrite(self.file(), self.data(), self.size())

    def read(self):
        os.pread(self.file(), self.random.choice([1, 1 << 20]), self.size())

    def fsync(self):
        os.fsync(self.file())

    def flock(self):
        fcntl.flock(self.file(), self.random.choice([fcntl.LOCK_EX, fcntl.LOCK_SH, fcntl.LOCK_UN]) | fcntl.LOCK_NB)

    def either(self):
        return self.random.choice([self.name(), self.file()])

    def truncate(self):
        os.truncate(self.either(), self.size())

    def touch(self):
        os.utime(self.either())

    def look(self):
        self.random.choice([os.stat, os.listxattr, os.listdir, lambda one: os.chmod(one, 0o600)])(self.either())

    def rename(self):
        flags = self.random.choice([0, 0, RENAME_NOREPLACE])
        if LIBC.renameat2(AT_FDCWD, self.name().encode(), AT_FDCWD, self.name().encode(), flags) != 0:
            raise OSError(ctypes.get_errno(), "rename")

    def unlink(self):
        os.unlink(self.name())

    def folder(self):
        name = self.random.choice(["jobs", "jobs/readers/r"] if "jobs" in self.names else self.names)
        (os.rmdir if self.random.random() < 0.1 else os.mkdir)(name)

    def run(self, steps):
        weights = {self.open: 8, self.write: 8, self.fsync: 5, self.rename: 5, self.close: 4, self.unlink: 3,
                   self.flock: 3, self.truncate: 2, self.read: 2, self.look: 2, self.pwrite: 1, self.touch: 1,
                   self.reopen: 1, self.dup: 1, self.folder: 1}
        for call in self.random.choices(list(weights), list(weights.values()), k=steps):
            try:
                call()
                self.outcomes[call.__name__] += 1
            except OSError as error:
                self.outcomes[f"{call.__name__} {errno.errorcode.get(error.errno)}"] += 1


def call(seed, names, user, threads, steps, dies):
    """The life of a calling process. It prints how its calls have ended."""
    if user != 0:
        os.setgid(ELSEWHERE)
        os.setuid(user)
    files = []
    callers = [Caller(f"{seed}.{number}", NAMES[names], files) for number in range(threads)]
    with ThreadPoolExecutor(threads) as pool:
        list(pool.map(lambda one: one.run(steps), callers))
    print(json.dumps(sum((one.outcomes for one in callers), collections.Counter())), flush=True)
    if dies:
        os.kill(os.getpid(), signal.SIGKILL)


class RandomCalls(member.MemberTest):
    starts = False
    limit_s = 120

    def setUp(self):
        super().setUp()
        self.seed = int(os.environ.get("CLOG_SEED", random.randrange(1 << 32)))
        print(f"CLOG_SEED={self.seed}", flush=True)
        os.chmod(self.member.folder, 0o755)
        self.member.options = ("--allow-other", "--mode", "666")
        self.member.start()
        self.shell("cd mnt; mkdir cfg drop jobs jobs/readers/r; echo 1 > cfg/compact; echo 1 > cfg/expire_keys")

    def play(self, names, rounds, *expected):
        """The expected outcomes must happen. Unless the test is thorough, it ends once they have, after a hand-over."""
        chance, outcomes = random.Random(self.seed), collections.Counter()
        for number in range(rounds * (20 if member.soak() else 1)):
            if number >= 3 and not thorough() and all(outcomes[one] for one in expected):
                break
            children = []
            cap = "cap=1MiB" if number % 2 else ""  # most commits then fail
            self.shell(f"echo age=1d {cap} | tee mnt/cfg/retention > mnt/drop/retention")
            for _ in range(3):
                life = [chance.randrange(1 << 32), names, chance.choice([0, 0, STRANGER]), chance.choice([1, 1, 3]),
                        150, chance.random() < 0.3]
                program = chance.choice(["/usr/bin/python3"] * 3 + ["mv", "vim", "rm"])  # the mount knows these names
                children.append(self.spawn([program, "-B", os.path.abspath(__file__), "--call", json.dumps(life)],
                                           executable="/usr/bin/python3", cwd=self.mount, stdout=subprocess.PIPE,
                                           env={**os.environ, "PYTHONHOME": "/usr"}))
            if number % 3 == 2:
                self.member.hand_over()
            for child in children:
                outcomes.update(json.loads(child.communicate()[0]))
                self.children.remove(child)
            self.assertIsNone(self.member.process.poll())
            self.shell("echo alive >> mnt/append; for log in cfg drop; do cat mnt/$log/next > mnt/$log/first; done")
        self.assertEqual(self.member.stop(), 0)
        self.assertEqual([one for one in expected if not outcomes[one]], [], outcomes)

    def test_on_keys(self):
        self.play("keys", 9, "fsync", "fsync EMSGSIZE", "rename", "flock", "unlink", "reopen")

    def test_on_keys_with_conditions(self):
        self.play("conditions", 6, "fsync", "open EEXIST", "rename", "flock")

    def test_in_a_drop_folder(self):
        self.play("drop", 6, "fsync", "rename", "write EMSGSIZE")

    def test_on_all_files(self):
        self.play("all", 12, "write", "write EINVAL", "read", "folder", "flock")


if __name__ == "__main__":
    if sys.argv[1:2] == ["--call"]:
        call(*json.loads(sys.argv[2]))
    else:
        member.main()
