"""Many logs beside one: what they cost to create, to keep and to append to."""

import os
import resource
import time
from typing import Any

from appends import RECORD_SIZE, Load
from members import anonymous_mb, cluster
from reads import restart_s, timed

INTERLEAVED = 100


def create(member: Any, count: int) -> float:
    """Makes the logs l0, l1 and so on, one after the other. Gives the seconds."""
    begin = time.monotonic()
    for number in range(count):
        os.mkdir(member.path(f"l{number}"))
    return time.monotonic() - begin


def idle(table: Any, count: int) -> None:
    """Logs with a few records each."""
    with cluster(1) as (member,):
        restart_s(member)
        before = anonymous_mb(member)
        create(member, count)
        for number in range(count):
            with open(member.path(f"l{number}", "append"), "ab", buffering=0) as file:
                file.write(b"x" * RECORD_SIZE)
        table.row(f"start with {count:,} logs of one record", f"{restart_s(member):.2f} s", "", "")
        table.row("memory for each", f"{(anonymous_mb(member) - before) * 1e6 / count:.0f} B", "", "")
        for command in ("ls", "ls -l"):
            table.row(f"`{command}`", f"{timed(f'{command} {member.mount} > /dev/null'):.2f} s", "", "")


def appends(table: Any, seconds: float, turns: int, count: int) -> None:
    """A writer for each log, in turns with as many writers at a cluster that has only one."""
    with cluster(3) as many, cluster(3) as one:
        table.row(f"{count:,} times mkdir, 3 members", f"{create(many[0], count):.1f} s", "", "")
        for writers in (INTERLEAVED, count):
            apart, together = Load(many), Load(one)
            sides = [(apart, many[0].path("l#", "append")), (together, one[0].path("log", "append"))]
            for _ in range(5 * turns):  # the difference is smaller than the noise of one turn
                sides.reverse()
                for load, path in sides:
                    load.turn(path, RECORD_SIZE, writers, seconds=seconds)
            table.row(f"records/s, {writers:,} writers, 3 members", apart.spread(), together.spread(),
                      f"{apart.rate() / together.rate():.2f}")


def read_rate(path: str, start: int, size: int, piece: int) -> float:
    """GB/s at which so many bytes of a stream are read."""
    buffer, left = bytearray(piece), size
    begin = time.monotonic()
    with open(path, "rb", buffering=0) as file:
        file.seek(start)
        while left > 0 and (count := file.readinto(buffer)):
            left -= count
    return (size - left) / (time.monotonic() - begin) / 1e9


def logs(table: Any, seconds: float, turns: int, count: int) -> None:
    """All of it."""
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    table.title("many logs", "what", "many logs", "one log", "ratio")
    idle(table, count)
    appends(table, seconds, turns, count)
