"""A handler for exec_input.py, whose threads use stdin in all ways at once.

    exec_threads.py RECORD_FILE ROUNDS ACTION,...

The main thread reads stdin in small pieces. Each action has a thread. At the end a thread replaces the process, which
prints whether all that it has read was the record."""

import mmap
import os
import re
import select
import subprocess
import sys
import threading

with open(sys.argv[1], "rb") as source:
    RECORD = source.read()
RELEASE = tuple(map(int, re.findall(r"\d+", os.uname().release)[:2]))
SHARINGS = (mmap.MAP_PRIVATE, mmap.MAP_SHARED) if RELEASE >= (6, 6) else (mmap.MAP_PRIVATE,)
wrong = []
threading.excepthook = lambda failure: wrong.append(failure.thread.name)


def maps():
    for sharing in SHARINGS:
        with mmap.mmap(0, 0, sharing, mmap.PROT_READ) as view, open(os.memfd_create("copy"), "r+b", 0) as copy:
            os.pwrite(copy.fileno(), view, 0)  # takes the faults without the interpreter's lock
            assert copy.read() == RECORD


def polls():
    with select.epoll() as epoll:
        epoll.register(0, select.EPOLLIN)
        assert epoll.poll() and select.select([0], [], [])[0]


def stats():
    assert os.fstat(0).st_size == len(RECORD)


def reopens():
    with open("/dev/stdin", "rb") as file:
        assert file.read() == RECORD


def forks():
    assert subprocess.check_output(["cat", "/dev/stdin"]) == RECORD


def writes():
    os.write(0, b"working\n")


def appends():
    with open("/dev/stdin", "ab") as file:
        file.write(b"working\n")


def repeat(action):
    while True:
        action()
        progress.release()


progress = threading.Semaphore(0)
for name in sys.argv[3].split(","):
    threading.Thread(target=repeat, name=name, args=(globals()[name],)).start()
value = b"".join(iter(lambda: os.read(0, 100), b""))
for _ in range(int(sys.argv[2])):
    while not wrong and not progress.acquire(timeout=0.1):
        pass
if value != RECORD:
    wrong.append(f"read_{len(value)}_bytes")
verdict = f"wrong:{','.join(wrong)}" if wrong else "right"
threading.Thread(target=os.execv, args=("/bin/echo", ["echo", verdict])).start()
threading.Event().wait()
