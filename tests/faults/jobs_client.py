"""The producer of jobs.py, or the workers at one mount. They note what they learn (jobs_check.py).

    jobs_client.py produce HISTORY SEED SERVERS TLS COUNT SECONDS
    jobs_client.py work HISTORY SEED MOUNT

A job's record is its offset as a line. The producer ends after its last job, and the workers by SIGTERM.
"""

import base64
import contextlib
import errno
import itertools
import json
import os
import random
import signal
import sys
import threading
import time

from jobs_check import CLOCK_NS, NONE, OK, RELEASE, RETRY, SECOND_NS, failures_of
from keys_client import REFUSED, UNKNOWN, Http

LOG, READER = "jobs", "jobs/readers/work"
WORKERS = 32  # at a mount
BATCH_MAX = 500
PAUSE_S = 0.1  # between batches, and after an error
RELEASE_SHARE = 0.05  # of all deliveries
PAUSES_MS = 500, 1500  # of `retry TIME` and `release TIME`


def pause():
    threading.Event().wait(PAUSE_S)


def note(history, *words):
    history.write(" ".join(map(str, words)).encode() + b"\n")


def record(job, due):
    value, due = (base64.b64encode(text.encode()).decode() for text in (f"{job}\n", due))
    return {"value": value, "headers": [{"name": "clog.due", "value": due}]}


def append(servers, tls, offset, records):
    """Exactly once, at that offset."""
    headers = {"Content-Type": "application/json", "Clog-Expected-Offset": str(offset)}
    for tries, server in enumerate(servers):
        try:
            with contextlib.closing(Http(server, tls, LOG)) as way:
                return way.request("POST", "records", json.dumps(records).encode(), headers)
        except OSError as error:
            if error.errno == errno.EEXIST and tries > 0:
                return None
            if error.errno not in (*REFUSED, *UNKNOWN, errno.ENXIO):  # the last: this member lags
                raise
            pause()


def produce(history, seed, servers, tls, count, seconds):
    """The due times are spread evenly over so many seconds, and each job is appended at some time before its own. Even
    jobs have a time of day, and odd ones a duration."""
    dice, servers, begin = random.Random(f"{seed} jobs"), itertools.cycle(servers.split(",")), time.time_ns()
    dues = [dice.randrange(int(seconds) * SECOND_NS) for _ in range(int(count))]
    plan = sorted((begin + dice.randint(0, due), begin + due) for due in dues)
    offset = 0
    while offset < len(plan):
        pause()
        sent = time.time_ns()
        batch = [(job, due // 10**6, max(1, (due - sent) // 10**6))
                 for job, (when, due) in enumerate(plan[offset:offset + BATCH_MAX], offset) if when <= sent]
        if batch:
            append(servers, tls, offset, [record(job, f"{wait_ms}ms" if job % 2 else f"{due_ms}")
                                          for job, due_ms, wait_ms in batch])
        stored = time.time_ns()
        for job, due_ms, wait_ms in batch:
            if job % 2:
                note(history, "due", job, sent + wait_ms * 10**6 - CLOCK_NS, stored + wait_ms * 10**6)
            else:
                note(history, "due", job, due_ms * 10**6, max(stored, due_ms * 10**6))
        offset += len(batch)


class Worker(threading.Thread):
    def __init__(self, history, seed, mount):
        super().__init__(daemon=True)
        self.history, self.dice, self.path = history, random.Random(seed), f"{mount}/{READER}/take"
        self.busy = threading.Lock()  # held while it has a delivery that is not noted yet

    def choose(self, job, attempt):
        """The word, its pause in ms, and its text."""
        pause_ms = self.dice.randint(*PAUSES_MS)
        if self.dice.random() < RELEASE_SHARE:
            return RELEASE, pause_ms, f"release {pause_ms}ms too many requests"
        if attempt > failures_of(job):
            return OK, 0, "ok"
        if self.dice.random() < 0.5:
            return RETRY, 0, "retry later 503 from the shop"
        return RETRY, pause_ms, f"retry {pause_ms}ms 429 from the shop"

    def handle(self, take, job, asked):
        attempt, word, pause_ms, status = 0, NONE, 0, 0
        got = said = time.time_ns()
        try:
            attempt = int(os.getxattr(take, "user.clog.attempt"))
            word, pause_ms, text = self.choose(job, attempt)
            said = time.time_ns()
            os.write(take, text.encode())
        except OSError as error:
            status = error.errno
        note(self.history, "delivery", job, attempt, word, pause_ms * 10**6, status, asked, got, said, time.time_ns())

    def run(self):
        while True:
            asked = time.time_ns()
            try:
                with open(self.path, "r+b", buffering=0) as take:
                    data = take.read(64)
                    with self.busy:
                        self.handle(take.fileno(), int(data), asked)
            except OSError:
                pause()


def work(history, seed, mount):
    threading.excepthook = lambda failure: (threading.__excepthook__(failure), os._exit(1))
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    workers = [Worker(history, f"{seed} {history.name} {number}", mount) for number in range(WORKERS)]
    for worker in workers:
        worker.start()
    signal.sigwait([signal.SIGTERM])
    for worker in workers:
        worker.busy.acquire()
    os._exit(0)  # without waiting for the takes


if __name__ == "__main__":
    with open(sys.argv[2], "ab", buffering=0) as notes:
        {"produce": produce, "work": work}[sys.argv[1]](notes, *sys.argv[3:])
