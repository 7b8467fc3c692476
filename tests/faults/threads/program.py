"""Carries out a plan of threads_plan.py in Python."""

import itertools
import json
import mmap
import os
import select
import subprocess
import sys
import threading
import traceback

with open(sys.argv[1], encoding="utf-8") as source:
    plan = json.load(source)
LIMIT = plan["limit"]
epoll = select.epoll()


def read(fd):
    return os.read(fd, LIMIT)


def mapped(fd):
    """The kernel makes the copy, so that a failed read is EFAULT and not SIGBUS, and other threads run meanwhile."""
    size = min(os.fstat(fd).st_size, LIMIT)
    try:
        view = mmap.mmap(fd, size, mmap.MAP_PRIVATE, mmap.PROT_READ)
    except ValueError:  # it is empty, or has shrunk
        return b""
    with view, open(os.memfd_create("copy"), "r+b", 0) as copy:
        os.pwrite(copy.fileno(), view, 0)
        return copy.read(LIMIT)


def polled(fd):
    epoll.register(fd, select.EPOLLIN)
    try:
        epoll.poll(0.001)
        select.select([fd], [], [], 0)
    finally:
        epoll.unregister(fd)
    return read(fd)


def forked(fd):
    subprocess.run(["/bin/true"], stdin=fd, check=True)
    return read(fd)


WAYS = {"read": read, "map": mapped, "poll": polled, "fork": forked, "write": lambda fd: b"",
        "list": lambda fd: " ".join(sorted(os.listdir(fd))).encode()}


def perform(step):
    if step["way"] == "link":
        return os.readlink(step["path"]).encode()
    fd = os.open(step["path"], step["flags"], 0o644)
    try:
        data = WAYS[step["way"]](fd)
        if step["text"]:
            os.write(fd, step["text"].encode())
        return data
    finally:
        if not step["held"]:
            os.close(fd)


def work(steps):
    for step in steps:
        try:
            code, data = 0, perform(step)
        except OSError as error:
            code, data = error.errno, b""
        if step["number"]:
            os.write(1, f"{step['number']} {code} {data.hex()}\n".encode())


def start(function, *arguments):
    thread = threading.Thread(target=function, args=arguments)
    thread.start()
    return thread


def crash(failure):
    traceback.print_exception(failure.exc_value)
    os._exit(1)


threading.excepthook = crash
for busy in plan["busy"]:
    start(work, itertools.repeat(busy))
for worker in [start(work, steps) for steps in plan["threads"]]:
    worker.join()
start(lambda: (work(plan["last"]), os.execv("/bin/true", ["true"]))).join()
