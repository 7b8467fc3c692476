"""How soon a record that is written at one member is seen elsewhere, beside the time that its append takes."""

import contextlib
import os
import select
import statistics
import subprocess
import tempfile
import time
from typing import Any, Callable, Iterator

from appends import RECORD_SIZE, Load
from members import cluster, mounts, program, until
from watcher import Watcher

PAUSE_S = 0.01  # between two appends: each finds the cluster idle
Wait = Callable[[int], object]  # returns once the record with that offset is seen


@contextlib.contextmanager
def client_mount(member: Any) -> Iterator[str]:
    """Gives the folder of a `clog mount` of the member's cluster."""
    with tempfile.TemporaryDirectory(prefix="clog-bench.") as folder:
        mount = os.path.realpath(folder)
        command = [program("clog"), "--server", member.grpc, "--tls", member.client, "mount", "--guard", "no", mount]
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            try:
                until(lambda: mounts(mount), what="clog mount has mounted")
                yield mount
            finally:
                process.terminate()


@contextlib.contextmanager
def by_follow(mount: str) -> Iterator[Wait]:
    """A reader that waits in poll(2) on follow."""
    with open(mount + "/log/follow", "rb", buffering=0) as follow:
        def wait(_offset: int) -> bytes:
            if not select.select([follow], [], [], 10)[0]:
                raise TimeoutError("follow has not shown the record")
            return follow.read(4096)
        yield wait


@contextlib.contextmanager
def by_name(mount: str) -> Iterator[Wait]:
    """A reader that is given the offset. It fails if the record is not there."""
    yield lambda offset: os.stat(f"{mount}/log/records/{offset}")


@contextlib.contextmanager
def by_inotify(mount: str) -> Iterator[Wait]:
    """A reader that waits for an event of stream."""
    with Watcher(mount + "/log/stream") as watcher:
        yield lambda _offset: watcher.wait_for("modify")


def measure(writer: Any, wait: Wait, count: int) -> tuple[list[float], list[float]]:
    """The ms from each write(2) to its return, and to the reader's."""
    appended, seen = [], []
    with open(writer.path("log", "append"), "r+b", buffering=0) as append:
        append.write(b"first\n")
        first = int(append.read(30))
        wait(first)
        for offset in range(first + 1, first + 1 + count):
            time.sleep(PAUSE_S)
            begin = time.perf_counter()
            append.write(b"x" * 99 + b"\n")
            appended.append((time.perf_counter() - begin) * 1000)
            wait(offset)
            seen.append((time.perf_counter() - begin) * 1000)
    return appended, seen


def seen_elsewhere(table: Any, count: int) -> None:
    """So many appends for each row."""
    table.title("from write(2) at one of 3 members with TLS to a reader elsewhere", "writer", "reader",
                "append, median", "seen, median / p99", "times the append")
    ways = (("`follow`", by_follow), ("`records/N`", by_name), ("inotify", by_inotify))
    with cluster(3, doors=True) as (leader, second, third), client_mount(leader) as remote:
        for writes, writer in ("leader", leader), ("follower", second):
            for place, mount in ("a follower", third.mount), ("a `clog mount`", remote):
                for name, way in ways:
                    with way(mount) as wait:
                        appended, seen = measure(writer, wait, count)
                    took, half = statistics.median(appended), statistics.median(seen)
                    late = sorted(seen)[count * 99 // 100]
                    table.row(writes, f"{name} on {place}", f"{took:.2f} ms", f"{half:.2f} / {late:.2f} ms",
                              f"{half / took:.2f}")


def watched(table: Any, seconds: float, turns: int) -> None:
    """Appends to a log that nobody reads, in turns with one whose stream and parts are watched at all members."""
    table.title("appends at the leader of 3 members with TLS, while all raise inotify events", "writers",
                "records/s, not watched", "watched", "ratio")
    with cluster(3) as members, contextlib.ExitStack() as stack:
        for name in "plain", "watched":
            os.mkdir(members[0].path(name))
        watchers = [stack.enter_context(Watcher(member.path("watched", name)))
                    for member in members for name in ("stream", "parts")]
        for writers in 1, 256:
            loads = {"plain": Load(), "watched": Load()}
            for turn in range(turns):
                for name in sorted(loads, reverse=turn % 2 == 1):
                    loads[name].turn(members[0].path(name, "append"), RECORD_SIZE, writers, seconds=seconds)
                for watcher in watchers:
                    watcher.wait_for("modify")
            table.row(writers, loads["plain"].spread(), loads["watched"].spread(),
                      f"{loads['watched'].rate() / loads['plain'].rate():.2f}")
