#!/usr/bin/env python3
"""Takes jobs from a queue on the mount, one at a time, until SIGTERM or SIGINT.

    mount_worker.py READER     READER is the reader's folder

Put the function resize(job) into handler.py. It gets the job's bytes, and raises an exception if it fails.
In a long job, restart the timeout with os.utime(take.fileno()).
"""

import io
import select
import signal
import sys
import time

from handler import resize

stopping = False


def stop(number: int, frame: object) -> None:
    global stopping
    stopping = True


def work(take: io.FileIO) -> None:
    while not select.select([take], [], [], 0.5)[0]:
        if stopping:
            return
    job = take.read()
    try:
        resize(job)
        word = "ok"
    except Exception as error:
        word = "release" if stopping else f"retry later {error!r:.200}"
    take.write(word.encode())


signal.signal(signal.SIGTERM, stop)
signal.signal(signal.SIGINT, stop)
while not stopping:
    try:
        with open(sys.argv[1] + "/take", "r+b", buffering=0) as take:
            work(take)
    except OSError as error:
        print(error, file=sys.stderr)
        time.sleep(1)
