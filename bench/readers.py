"""Named readers through a follower's mount, each timed until its place is committed."""

import contextlib
import glob
import io
import os
import resource
import select
import statistics
import tempfile
import time
from typing import Any

from appends import make_lines
from members import anonymous_mb, cluster, cpu_s, next_offset, read, shell, until

RECORDS = 1_000_000
SIZE = 100  # bytes of each, as make_lines writes them
MANY = 1000
SHELL_LINES = 20_000
IDLE = 10_000
TRICKLE = 110  # records, 10 a second


def commit(folder: str, follow: int, offset: int) -> None:
    """Asks for more, which acknowledges what was read, and waits until the reader's place has come that far."""
    os.set_blocking(follow, False)
    with contextlib.suppress(BlockingIOError):
        os.read(follow, SIZE)
    until(lambda: int(read(folder + "/offset")) == offset, what="the place is committed")


def one_reader(folder: str, size: int, seconds: float) -> float:
    """Records/s by reads of that size."""
    os.mkdir(folder)
    with open(folder + "/follow", "rb", buffering=0) as follow:
        begin, got = time.monotonic(), 0
        while got < RECORDS * SIZE and (got % SIZE or time.monotonic() < begin + seconds):
            got += len(follow.read(size))
        commit(folder, follow.fileno(), got // SIZE)
    return got / SIZE / (time.monotonic() - begin)


def follow_all(stack: contextlib.ExitStack, member: Any, count: int) -> list[io.FileIO]:
    """Opens follow of so many readers, which it creates if need be."""
    shell(f"cd {member.path('log')}; seq -f readers/r%g {count} | xargs -P 16 -n 50 mkdir -p")
    return [stack.enter_context(open(member.path(f"log/readers/r{number + 1}/follow"), "rb", buffering=0))
            for number in range(count)]


def deliver(lines: io.FileIO, follows: list[io.FileIO], count: int) -> None:
    """Appends so many records, and lets every reader read them."""
    batch = (b"x" * (SIZE - 1) + b"\n") * count
    lines.write(batch)
    for follow in follows:
        assert follow.read(len(batch)) == batch


def catch_up(member: Any, follows: list[io.FileIO]) -> None:
    """Acknowledges all that was read, closes the files, and waits until the places are committed."""
    for follow in follows:
        os.set_blocking(follow.fileno(), False)
        assert follow.read(1) is None
        follow.close()
    until(lambda: b"\nclog_readers_max_lag_records 0\n" in read(member.path("status/metrics")))


def shell_loop(path: str) -> float:
    """Lines/s that bash's read gets from the file."""
    begin = time.monotonic()
    shell(f"n=0; while read -r line && ((++n < {SHELL_LINES})); do :; done < {path}; ((n == {SHELL_LINES}))")
    return SHELL_LINES / (time.monotonic() - begin)


def shell_loops(table: Any, member: Any) -> None:
    """bash on a reader's follow and on stream, in turns."""
    os.mkdir(member.path("log/readers/bybash"))
    turns = [[shell_loop(member.path("log", name)) for name in ("readers/bybash/follow", "stream")] for _ in range(3)]
    follow, stream = (statistics.median(turn[side] for turn in turns) for side in (0, 1))
    table.row("bash's `while read` on `follow`, records/s", f"{follow:,.0f}")
    table.row("on `stream`; `follow` times that", f"{stream:,.0f}; {follow / stream:.2f}")


def many_readers(member: Any, seconds: float) -> tuple[float, float]:
    """Records/s that all readers get together, where each gets every batch of 100 new records; and the member's MB."""
    shell(f"cd {member.path('log')}; cat next > first")
    with contextlib.ExitStack() as stack:
        follows = follow_all(stack, member, MANY)
        lines = stack.enter_context(open(member.path("log/lines"), "wb", buffering=0))
        begin = time.monotonic()
        while time.monotonic() < begin + seconds:
            deliver(lines, follows, 100)
        end, memory = next_offset(member), anonymous_mb(member)
        catch_up(member, follows)
    return MANY * (end - RECORDS) / (time.monotonic() - begin), memory


def used(member: Any) -> int:
    """The bytes of the first store up to its zeroed rest."""
    return len(read(min(glob.glob(member.data + "/log/*.store"))).rstrip(b"\0"))


def trickle(member: Any) -> int:
    """The bytes that a new cluster's log grows by for a few records that many readers follow."""
    with contextlib.ExitStack() as stack:
        follows = follow_all(stack, member, MANY)
        lines = stack.enter_context(open(member.path("log/lines"), "wb", buffering=0))
        deliver(lines, follows, 1)
        before, begin = used(member), time.monotonic()
        for number in range(TRICKLE):
            time.sleep(max(0, begin + number / 10 - time.monotonic()))
            deliver(lines, follows, 1)
        catch_up(member, follows)
    return used(member) - before


def idle(members: list[Any], holder: Any, seconds: float) -> list[float]:
    """The share of a core that each member takes while one of them holds the most readers, which wait in epoll."""
    shell(f"cd {holder.path('log')}; cat next > first")
    with contextlib.ExitStack() as stack:
        follows = follow_all(stack, holder, IDLE)
        waiting = stack.enter_context(select.epoll())
        with open(holder.path("log/lines"), "wb", buffering=0) as lines:
            deliver(lines, follows, 1)
        for follow in follows:
            os.set_blocking(follow.fileno(), False)
            assert follow.read(1) is None
            waiting.register(follow, select.EPOLLIN)
        until(lambda: b"\nclog_readers_max_lag_records 0\n" in read(holder.path("status/metrics")))
        before, begin = [cpu_s([member]) for member in members], time.monotonic()
        assert not waiting.poll(seconds)
        shares = [(cpu_s([member]) - then) / (time.monotonic() - begin) for member, then in zip(members, before)]
    return shares


def costs(table: Any, seconds: float) -> None:
    """What many readers cost when there is little to read, and nothing."""
    with cluster(3) as members:
        table.row(f"bytes of log for {TRICKLE} records in {TRICKLE // 10} s, with {MANY:,} readers",
                  f"{trickle(members[1]):,}")
        for name, holder in (("the leader", members[0]), ("a follower", members[1])):
            shares = idle(members, holder, 5 * seconds)
            table.row(f"{IDLE:,} idle readers held at {name}: share of a core at the leader and the followers",
                      ", ".join(f"{100 * share:.1f} %" for share in shares))


def readers(table: Any, seconds: float) -> None:
    """One reader by reads of several sizes, then thousands."""
    seconds = min(seconds, 3)
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    table.title("named readers at a follower, 3 members, 100 B records, places committed", "what", "clog")
    with cluster(3) as (_, member, _), tempfile.TemporaryDirectory() as folder:
        make_lines(folder + "/text", RECORDS)
        shell(f"cat {folder}/text >> {member.path('log/lines')}")
        for size, name in ((1 << 20, "1 MiB, as cat"), (8192, "8 KiB, as Python"), (SIZE, "one record"),
                           (1, "1 B, as dash")):
            rate = one_reader(member.path(f"log/readers/by{size}"), size, seconds)
            table.row(f"one reader, records/s by reads of {name}", f"{rate:,.0f}")
        shell_loops(table, member)
        shell(f"rmdir {member.path('log/readers')}/by*")
        rate, memory = many_readers(member, seconds)
        table.row(f"{MANY:,} readers of one log, records/s to all together", f"{rate:,.0f}")
        table.row("the member's anonymous memory with them", f"{memory:.1f} MB")
    costs(table, seconds)
