"""Keys as files: writes through the leader's mount, and reads through a follower's."""

import contextlib
import functools
import itertools
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Callable, Iterator

from appends import RECORD_SIZE
from members import cpu_s, read, shell
from sites import Row, Site

THREADS = 4
BURST = 10_000
REST_S = 10  # in which a member saves as many confirmations as a burst needs
POLL_S = 20  # after which a loop has used up all that were saved
numbers = itertools.count()


def with_key(site: Site) -> None:
    """A compacted log with one key."""
    shell(f"cd {site.start().mount}; mkdir cfg; echo 1 > cfg/compact; echo x > cfg/keys/key")


def write(folder: str, seconds: float, exclusive: bool = False) -> None:
    """Replaces one key again and again, or creates new ones."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        with open(f"{folder}/{next(numbers) if exclusive else 'key'}", "xb" if exclusive else "wb", 0) as file:
            file.write(bytes(RECORD_SIZE))


def by_echo(folder: str, seconds: float) -> None:
    """A loop in bash."""
    now_us = "${EPOCHREALTIME/[.,]}"
    shell(f"end=$(({now_us} + {int(seconds * 1e6)})); while (({now_us} < end)); do echo x > {folder}/key; done")


def by_threads(folder: str, seconds: float) -> None:
    """All write the same key."""
    with ThreadPoolExecutor(THREADS) as pool:
        list(pool.map(write, [folder] * THREADS, [seconds] * THREADS))


def beside_reader(folder: str, seconds: float) -> None:
    """Another process reads the key without a pause."""
    with contextlib.ExitStack() as stack:
        reader = stack.enter_context(subprocess.Popen(["bash", "-c", f"while :; do read -r < {folder}/key; done"]))
        stack.callback(reader.terminate)
        write(folder, seconds)


def writes_s(way: Callable[[str, float], None], site: Site) -> float:
    """One turn. It counts the records, since a shell ignores failed commits."""
    leader = site.members[0]
    before, begin = int(read(leader.path("cfg/next"))), time.monotonic()
    way(leader.path("cfg/keys"), site.seconds)
    return (int(read(leader.path("cfg/next"))) - before) / (time.monotonic() - begin)


def burst_s(site: Site) -> float:
    """Reads a second, one after the other, while nothing commits."""
    path, count = site.members[1].path("cfg/keys/key"), site.scaled(BURST)
    time.sleep(REST_S * site.scale)
    begin = time.monotonic()
    for _ in range(count):
        read(path)
    return count / (time.monotonic() - begin)


def polling_cores(site: Site) -> float:
    """The processors that all members spend on a loop that reads a key for ever."""
    def poll(seconds: float) -> float:
        before, begin, count = cpu_s(site.members), time.monotonic(), 0
        while time.monotonic() < begin + seconds:
            read(site.members[1].path("cfg/keys/key"))
            count += 1
        site.remark = f"{count / seconds:,.0f} reads a second"
        return float(cpu_s(site.members) - before) / (time.monotonic() - begin)
    poll(POLL_S * site.scale)
    return poll(5 * site.seconds)


def rows() -> Iterator[Row]:
    """One for each way to write, and two for reads."""
    ways: list[tuple[str, str, Callable[[str, float], None]]] = [
        ("echo", "`echo > key` in a loop", by_echo),
        ("excl", "new keys with O_EXCL", functools.partial(write, exclusive=True)),
        ("threads", f"{THREADS} threads replace one key", by_threads),
        ("reader", "one thread replaces a key that a loop reads", beside_reader)]
    for key, what, way in ways:
        yield Row(f"key-{key}", what, "writes/s", with_key, functools.partial(writes_s, way), None, has_records=False)
    yield Row("key-burst", f"{BURST:,} reads of a key in a row", "reads/s", with_key, burst_s, None, has_records=False)
    yield Row("key-poll", "the members' processors under an endless loop of such reads", "cores", with_key,
              polling_cores, None, once=True, has_records=False)
