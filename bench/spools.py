"""The programs of loggers.py on `spool/`, beside a local file and `buffered`; and a synced writer beside them.

The spool and the local file both lie in TMPDIR. Each turn ends with an empty spool, so that the next one does not pay
for it. A goal counts as missed without passthrough.
"""

import functools
import os
import time
from typing import Iterator

from appends import RECORD_SIZE, make_lines
from loggers import LOCAL, Logger, by_nginx, by_python, by_writes, lines_s
from members import next_offset, read, until
from neighbours import writer_s
from reads import timed
from sites import Row, Site

FILE = "spool/bench.log"
WRITES_A_SECOND, PROGRAM_LINES_A_SECOND = 600_000, 100_000  # the size of a turn, for each second that it should take
DRAIN_S = 120


def start(site: Site) -> None:
    """The synced writer gets a log of its own."""
    os.mkdir(site.start(spool=True).path("other"))


def await_commit(site: Site, end: int) -> float:
    """Waits until the log reaches that offset, and gives the seconds that this took."""
    begin = time.monotonic()
    until(lambda: next_offset(site.members[0]) >= end, DRAIN_S,
          lambda: f"the last {end - next_offset(site.members[0])} lines arrive")
    return time.monotonic() - begin


def end_turn(site: Site, end: int) -> None:
    """Waits until the spool is empty. Fails unless each member's log then ends at that offset."""
    leader = site.members[0]
    os.remove(site.path(FILE))
    until(lambda: b"\nclog_spool_bytes 0\n" in read(leader.path("status/metrics")), DRAIN_S, "the spool is empty")
    ends = [next_offset(member) for member in site.members]
    assert set(ends) == {end}, f"the members' logs end at {ends}, and the lines at {end}"
    if b"passthrough" not in (mode := read(leader.path("status/spool")).splitlines()[0]) or b"as requests" in mode:
        site.remark, site.missed = "without passthrough", True


def spooled_s(logger: Logger, a_second: int, site: Site, committed: bool = False) -> float:
    """One turn. Its time ends with the program or, if `committed`, once the log has the last line."""
    count = int(site.seconds * a_second)
    end = next_offset(site.members[0]) + count
    seconds = logger(site, site.path(FILE), count)
    later_s = await_commit(site, end)
    end_turn(site, end)
    return count / (seconds + later_s * committed)


def synced_beside(site: Site) -> float:
    """Both write at the leader. The synced writer counts only while the logger runs. Starving the spool would help it,
    so the row also prints the logger's rate until the commit."""
    count = int(site.seconds * WRITES_A_SECOND)
    end = next_offset(site.members[0]) + count
    make_lines(site.text, count)
    script = f"dd if={site.text} ibs=1M obs={RECORD_SIZE} status=none >> {site.path(FILE)}"
    rate, seconds = writer_s(site, lambda: timed(script), member=0)
    site.remark = f"the logger: {count / (seconds + await_commit(site, end)):,.0f} lines/s until the commit"
    end_turn(site, end)
    return rate


def synced_alone(site: Site) -> float:
    """The baseline."""
    return writer_s(site, lambda: time.sleep(site.seconds), member=0)[0]


def rows() -> Iterator[Row]:
    """They share one cluster."""
    bind = functools.partial
    loggers: tuple[tuple[str, str, Logger, int], ...] = (
        ("write-file", "one write(2) for each line", by_writes, WRITES_A_SECOND),
        ("python-file", "Python's `logging.FileHandler`", by_python, PROGRAM_LINES_A_SECOND),
        ("nginx", "nginx without a buffer", bind(by_nginx, buffer=""), PROGRAM_LINES_A_SECOND))
    for key, what, logger, a_second in loggers:
        yield Row(f"spool-{key}", f"{what} to `spool/`; to a local file", "lines/s", start,
                  bind(spooled_s, logger, a_second), bind(lines_s, logger, LOCAL, a_second=a_second))
    yield Row("spool-committed", "one write(2) for each line to `spool/`, until the commit; to `buffered`", "lines/s",
              start, bind(spooled_s, by_writes, WRITES_A_SECOND, committed=True), bind(lines_s, by_writes, "buffered"))
    yield Row("spool-beside", "one synced writer beside a flat-out writer to `spool/`; alone", "records/s", start,
              synced_beside, synced_alone, has_records=False)
