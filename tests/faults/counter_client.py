"""Adds 1 to the key `n` under flock, again and again, and notes what it is told (counter_check.py).

    counter_client.py KIND KEYS FOLDER CLIENT

The kinds cp and tee run a shell under flock(1), and write with that program. The others lock a descriptor that they
keep: fsync, unlock and close write in place and commit by that call, and replace opens the key again with O_TRUNC.
The client ends when FOLDER/stop is there. If it finds FOLDER/CLIENT.trap, it removes that and stops its process
group, with the lock held, between the read and the write.
"""

import contextlib
import errno
import fcntl
import os
import signal
import subprocess
import sys
import time

from counter_check import BEGUN, DONE, REFUSED, UNKNOWN
from machine import until

SHELL_KINDS = {"cp": 'cp "$1.value" n', "tee": 'tee n < "$1.value" > /dev/null'}
KINDS = (*SHELL_KINDS, "fsync", "unlock", "close", "replace")
REFUSALS = (errno.ENOLCK, errno.EEXIST)  # of a write, after the lock was lost
WRITE_FAILED = 3
SCRIPT = f"""value=$(cat n) || exit 2
if [ -e "$1.trap" ]; then rm "$1.trap"; kill -STOP 0; fi
printf '%9d %s\\n' $((${{value% *}} + 1)) "$2" > "$1.value"
WRITE || exit {WRITE_FAILED}"""
PAUSE_S = 0.2  # after a failure


class Client:
    """Its methods that add give the outcome and the error's text. They work in the folder, because after a crash a
    path leads to a new mount, which knows nothing of the lock."""

    def __init__(self, kind, keys, own):
        self.kind, self.keys, self.own = kind, keys, own
        self.file = None

    def by_shell(self, name):
        command = ["flock", "n", "sh", "-c", SCRIPT.replace("WRITE", SHELL_KINDS[self.kind]), "sh", self.own, name]
        try:
            result = subprocess.run(command, cwd=self.keys, env=os.environ | {"LC_ALL": "C"}, stderr=subprocess.PIPE,
                                    text=True, check=False)
        except OSError as error:
            return REFUSED, error.strerror
        why = result.stderr.strip().rpartition(": ")[2]
        if result.returncode == 0:
            return DONE, ""
        return UNKNOWN if result.returncode == WRITE_FAILED and why not in map(os.strerror, REFUSALS) else REFUSED, why

    def close(self):
        file, self.file = self.file, None
        if file is not None:
            os.close(file)

    def stop_if_trapped(self):
        with contextlib.suppress(FileNotFoundError):
            os.unlink(f"{self.own}.trap")
            os.killpg(0, signal.SIGSTOP)

    def write(self, value):
        if self.kind == "replace":
            with open("n", "wb") as file:
                file.write(value)
                file.flush()
                self.stop_if_trapped()
            return
        self.stop_if_trapped()
        os.pwrite(self.file, value, 0)
        if self.kind == "fsync":
            os.fsync(self.file)
        elif self.kind == "unlock":
            fcntl.flock(self.file, fcntl.LOCK_UN)
        else:
            self.close()

    def by_descriptor(self, name):
        outcome = REFUSED
        try:
            if self.file is None:
                os.chdir(self.keys)
                self.file = os.open("n", os.O_RDWR)
            fcntl.flock(self.file, fcntl.LOCK_EX)
            count = int(os.pread(self.file, 100, 0).split()[0])
            outcome = UNKNOWN
            self.write(f"{count + 1:9} {name}\n".encode())
            outcome = DONE
            if self.kind in ("fsync", "replace"):
                fcntl.flock(self.file, fcntl.LOCK_UN)
        except OSError as error:
            with contextlib.suppress(OSError):
                self.close()
            return REFUSED if outcome == UNKNOWN and error.errno in REFUSALS else outcome, error.strerror
        return DONE, ""


def main():
    kind, keys, folder, number = sys.argv[1:]
    client = Client(kind, keys, f"{folder}/{number}")
    add = client.by_shell if kind in SHELL_KINDS else client.by_descriptor
    with open(f"{client.own}.history", "a", buffering=1, encoding="utf-8") as history:
        while not os.path.exists(f"{folder}/stop"):
            name = f"{number:0>2}-{time.monotonic_ns():020}"  # all have one length, for writes in place
            history.write(f"{name} {BEGUN}\n")
            outcome, why = add(name)
            history.write(f"{name} {outcome} {why}\n")
            end = time.monotonic() + (0 if outcome == DONE else PAUSE_S)
            until(lambda: time.monotonic() >= end)


if __name__ == "__main__":
    main()
