"""Writes of keys through the leader's mount, beside 0.4.0, whose opens did less."""

import contextlib
import functools
import itertools
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Callable, Iterator

from appends import RECORD_SIZE
from members import read, released_clogd, shell
from sites import Row, Site

THREADS = 4
numbers = itertools.count()


def with_release(site: Site) -> None:
    """The site's own cluster and one of 0.4.0, each with a key."""
    for clogd in released_clogd("0.4.0"), site.clogd:
        site.alone = site.members
        shell(f"cd {site.start(clogd=clogd).mount}; mkdir cfg; echo 1 > cfg/compact; echo x > cfg/keys/key")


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


def writes_s(way: Callable[[str, float], None], old: bool, site: Site) -> float:
    """One turn. It counts the records, since a shell ignores failed commits."""
    leader = (site.alone if old else site.members)[0]
    before, begin = int(read(leader.path("cfg/next"))), time.monotonic()
    way(leader.path("cfg/keys"), site.seconds)
    return (int(read(leader.path("cfg/next"))) - before) / (time.monotonic() - begin)


def rows() -> Iterator[Row]:
    """One for each way."""
    ways: list[tuple[str, str, Callable[[str, float], None]]] = [
        ("echo", "`echo > key` in a loop", by_echo),
        ("excl", "new keys with O_EXCL", functools.partial(write, exclusive=True)),
        ("threads", f"{THREADS} threads replace one key", by_threads),
        ("reader", "one thread replaces a key that a loop reads", beside_reader)]
    for key, what, way in ways:
        yield Row(f"key-{key}", f"{what}; 0.4.0", "≥ 0.9", "writes/s", with_release,
                  functools.partial(writes_s, way, False), functools.partial(writes_s, way, True), has_records=False)
