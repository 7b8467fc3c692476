"""Makes the calls that it reads from stdin with the installed package for Python. package_case.py has the protocol."""

import asyncio
import fcntl
import json
import os
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta

import clog

lock = threading.Lock()


def tell(**message):
    with lock:
        print(json.dumps(message), flush=True)


def plain(item):
    if isinstance(item, clog.Record):
        return {name: plain(value) for name, value in vars(item).items()}
    if isinstance(item, list | tuple):
        return [plain(one) for one in item]
    if isinstance(item, str) and not item.isascii():
        return plain(item.encode(errors="surrogateescape"))
    if isinstance(item, datetime):
        return item.timestamp()
    return {"hex": item.hex()} if isinstance(item, bytes) else item


def rich(item):
    if "hex" in item:
        return bytes.fromhex(item["hex"]) * item.get("times", 1)
    if "date" in item:
        return datetime.fromtimestamp(item["date"])
    return clog.Message(**item) if "value" in item else item


async def finish_later(job):
    await asyncio.to_thread(tell, awaited=job.offset)


def handle(job):
    tell(job=plain(job))
    word, _, rest = job.value.decode(errors="replace").partition(" ")
    if word in ("wait", "block"):
        with open(rest) as gate:
            fcntl.flock(gate, fcntl.LOCK_SH)
    elif word == "raise":
        raise ValueError(rest)
    elif word == "exit":
        sys.exit(rest)
    elif word == "later":
        raise clog.Retry(rest, after=timedelta(hours=1))
    elif word == "again" and job.attempt == 1:
        raise clog.Retry(after=0)
    elif word == "dead":
        raise clog.DeadLetter(rest)
    elif word == "async":
        return finish_later(job)


def crowd(log, count):
    """Also from forked processes, which inherit idle connections."""
    client.append(log, "first")
    for child in range(2):
        if os.fork() == 0:
            os._exit(len({client.append(log, f"{child} {number}") for number in range(count // 4)}) != count // 4)
    with ThreadPoolExecutor(16) as pool:
        list(pool.map(lambda number: client.append(log, f"{number}"), range(count // 2 - 1)))
    assert [os.wait()[1] for _ in range(2)] == [0, 0]


def read(*arguments, **options):
    for record in client.read(*arguments, **options):
        tell(record=plain(record))


def work(queue, stopped=False, **options):
    if stopped:
        options["stop"] = stop = threading.Event()
        return client.work(queue, lambda job: (stop.set(), handle(job)), **options)
    client.work(queue, handle, **options)


def create(**options):
    global client
    client = clog.Client(**options)


signal.signal(signal.SIGUSR2, lambda *_: setattr(time, "time", lambda: time.time_ns() / 1e9 + 300))
for line in sys.stdin:
    name, arguments, options = json.loads(line, object_hook=rich)
    try:
        own = {"create": create, "read": read, "work": work, "crowd": crowd, "id_window": lambda: client.id_window}
        tell(result=plain((own.get(name) or getattr(client, name))(*arguments, **options)))
    except clog.Error as error:
        tell(error=[type(error).__name__, error.name, str(error), error.id])
    except Exception as error:
        tell(error=["Mistake", "", str(error), None])
