"""Appends with ids: their rate, and what three million in the window cost the leader and an election."""

import functools
import time
from typing import Any, Iterator

from appends import RECORD_SIZE, Load
from members import anonymous_mb, next_offset, program, say, shell, until
from rpc import CALLS_MAX, load_by
from sites import Row, Site
from waiting import is_well, leads

IDS = 3_000_000
FILL_CONNECTIONS, FILL_S = 4, 1800
FIRST_ID = "first"


def with_doors(site: Site) -> None:
    """The setup for rates."""
    site.start(doors=True)


def records_s(kind: str, count: int, suffix: str, site: Site) -> float:
    """With so many in flight."""
    return float(load_by(kind, site.members[0], count, site.seconds, suffix).rate())


def by_mount(name: str, count: int, site: Site) -> float:
    """Each record has its own open(2), as in a script."""
    load = Load()
    load.turn("--reopen", site.path(name.replace("RUN", str(time.monotonic_ns()))), RECORD_SIZE, count,
              seconds=site.seconds)
    return float(load.rate())


def append_first(member: Any) -> bytes:
    """Appends the record with the oldest id, and gives the answer."""
    with open(member.path("log", "once", FIRST_ID), "w+b", buffering=0) as file:
        file.write(b"x\n")
        return file.read()


def fill(site: Site, kind: str) -> Any:
    """Starts a cluster with a window that is long enough for any machine, fills it, and gives its leader."""
    leader = site.start(doors=True)
    shell(f"echo 1h > {leader.path('status', 'ids')}")
    append_first(leader)
    say(program("rpc"), kind, leader.grpc, leader.client, RECORD_SIZE, CALLS_MAX, FILL_CONNECTIONS, site.scaled(IDS),
        seconds=FILL_S)
    if next_offset(leader) < site.scaled(IDS):
        raise ValueError("some ids were not new")
    return leader


def filled(site: Site) -> None:
    """`alone` leads a cluster that has as many records, but only one id."""
    site.alone = fill(site, "fill-plain")
    fill(site, "fill-once")


def leader_mb(site: Site) -> float:
    """Beyond what a leader needs for the same records without ids."""
    return float(anonymous_mb(site.members[0]) - anonymous_mb(site.alone))


def resume_s(site: Site) -> float:
    """From the request to transfer the leadership to a member that has just started, until it knows a repeat."""
    old, new = site.members[:2]
    new.stop()
    new.launch()
    until(lambda: all(map(is_well, site.members)), 120, f"{new.name} is back")
    begin = time.monotonic()
    shell(f"echo leader > {old.path('cluster', new.name, 'role')}")
    until(lambda: leads(new), 60, f"{new.name} leads")
    answer = append_first(new)
    took = time.monotonic() - begin
    site.members[:2] = new, old
    if answer != b"0 repeated\n":
        raise ValueError(f"the repeat got {answer!r}")
    return took


def new_leader_mb(site: Site) -> float:
    """The same as leader_mb, for a leader that has read the ids from its disk."""
    resume_s(site)
    return leader_mb(site)


def rows() -> Iterator[Row]:
    """Rates, and a full window."""
    bind = functools.partial
    for kind, what in ("grpc", "gRPC"), ("http", "HTTP POST"):
        for count in 1, 64:
            yield Row(f"ids-{kind}-{count}", f"{what} with ids, {count} in flight; without", "records/s",
                      with_doors, bind(records_s, kind, count, "-once"), bind(records_s, kind, count, ""))
    for count in 1, 64:
        yield Row(f"ids-mount-{count}", f"`once/ID`, {count} in flight; `append`, opened for each record",
                  "records/s", with_doors, bind(by_mount, "once/RUN-#", count), bind(by_mount, "append", count))
    for key, what, measure, unit in (
            ("memory", "the leader's additional memory", leader_mb, "MB"),
            ("reload", "a new leader's additional memory", new_leader_mb, "MB"),
            ("resume", "from an election to the next append with an id", resume_s, "s")):
        yield Row(f"ids-3m-{key}", f"{what}, with {IDS:,} ids in the window", unit, filled,
                  measure, None, has_records=False)
