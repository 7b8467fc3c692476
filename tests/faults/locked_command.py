"""The command that locked.py runs under the lock. It and a child append to FOLDER/work, and both ignore SIGTERM.

    locked_command.py FOLDER CLIENT

It works for a moment. But if FOLDER/CLIENT.trap exists, it replaces that with CLIENT.trapped, which has the pids of its
parent and itself, and works until that file is removed.
"""

import os
import signal
import sys
import time

sys.path.insert(1, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "system/lib"))
from wait import until  # noqa: E402

LINES_MIN = 5
FOR_EVER_S = 3600


def main(folder: str, client: str) -> None:
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    line = f"{client}-{time.monotonic_ns()} {os.environ.get('CLOG_FENCE', 0)}\n".encode()
    work = os.open(f"{folder}/work", os.O_WRONLY | os.O_APPEND)
    written = os.write(work, line)
    trap, trapped = f"{folder}/{client}.trap", f"{folder}/{client}.trapped"
    is_trapped = os.path.exists(trap)
    if is_trapped:
        with open(trap, "w", encoding="ascii") as file:
            print(os.getppid(), os.getpid(), file=file)
        os.rename(trap, trapped)
    lines = LINES_MIN if os.fork() else 2 * LINES_MIN  # the child outlives its parent

    def is_done() -> bool:
        nonlocal written
        written += os.write(work, line)
        return written >= lines * len(line) and not (is_trapped and os.path.exists(trapped))

    until(is_done, FOR_EVER_S)


if __name__ == "__main__":
    main(*sys.argv[1:])
