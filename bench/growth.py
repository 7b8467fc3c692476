"""How appends grow: with writers, members, the size of records and that of the log; and >> by many processes."""

import os
import shutil
from typing import Any

from appends import RECORD_SIZE, Load
from members import anonymous_mb, cluster, program, say
from reads import restart_s

WRITERS = (1, 16, 256, 1024)
SIZES = (16, 1024, 65536, 1044480)
SPARE_GB = 10


def growth(table: Any, seconds: float, turns: int) -> None:
    """Writers and sizes, on clusters of 1, 3 and 5 members in turns."""
    table.title("records/s", "load", "1 member", "3, times that", "5, times that")
    for size, writers in *((RECORD_SIZE, writers) for writers in WRITERS), *((size, 16) for size in SIZES):
        with cluster(1) as one, cluster(3) as three, cluster(5) as five:
            loads = [Load() for _ in range(3)]
            for _ in range(turns):
                for load, members in zip(loads, (one, three, five)):
                    load.turn(members[0].path("log", "append"), size, writers, seconds=seconds)
        table.row(f"{writers:,} writing {size:,} B", loads[0].spread(),
                  *(f"{load.rate() / loads[0].rate():.2f}" for load in loads[1:]))


def reopening(table: Any, seconds: float, turns: int) -> None:
    """The link at the top, beside the file whose every lookup makes a node."""
    table.title("open, write, close; 3 members", "writers", "append", "log/append", "ratio")
    with cluster(3) as members:
        for writers in (1, 10, 100):
            link, file = Load(), Load()
            for _ in range(turns):
                link.turn("--reopen", members[0].path("append"), RECORD_SIZE, writers, seconds=seconds)
                file.turn("--reopen", members[0].path("log", "append"), RECORD_SIZE, writers, seconds=seconds)
            table.row(writers, link.spread(), file.spread(), f"{link.rate() / file.rate():.2f}")


def size_gb(member: Any) -> float:
    """Of its log."""
    return os.path.getsize(member.path("log", "stream")) / 1e9


def huge(table: Any, seconds: float, turns: int, gigabytes: float) -> None:
    """A member with so much, or with what the disk has room for, in turns with an empty one."""
    with cluster(1) as (full,), cluster(1) as (empty,):
        while size_gb(full) < gigabytes and shutil.disk_usage(full.data).free / 1e9 > SPARE_GB:
            say(program("append"), full.path("log", "append"), SIZES[-1], 16, seconds)
        table.title(f"a member with {size_gb(full):.0f} GB", "what", "full", "empty", "ratio")
        for writers in WRITERS:
            large, small = Load(), Load()
            for _ in range(turns):
                large.turn(full.path("log", "append"), RECORD_SIZE, writers, seconds=seconds)
                small.turn(empty.path("log", "append"), RECORD_SIZE, writers, seconds=seconds)
            table.row(f"records/s, {writers} writers", large.spread(), small.spread(),
                      f"{large.rate() / small.rate():.2f}")
        table.row("start", f"{restart_s(full):.2f} s", f"{restart_s(empty):.2f} s", "")
        table.row("memory then", f"{anonymous_mb(full):.1f} MB", f"{anonymous_mb(empty):.1f} MB", "")
