"""`clog read --merge` beside the reading of one log, on three members over TLS."""

import contextlib
import itertools
import os
import subprocess
import time
from typing import Iterator

from appends import RECORD_SIZE, make_lines
from members import say, shell, until
from reads import timed
from sites import MB_A_SECOND, Row, Site

LOGS, MANY_LOGS = 10, 1000
WRITE_LINES = 20                                   # of one append, so the logs alternate about this often
DAY_SIZE, DAY_RANGES = 2_000_000_000, 24 * 60 // 5  # the bytes stand for a day, of which a search wants five minutes
MANY_SIZE = 500_000_000                            # bytes of the thousand logs: more than the goal for memory
REPEATS = 10                                       # of a command that takes milliseconds


def command(site: Site, words: str) -> str:
    """The `clog` of the same build."""
    leader = site.members[0]
    return f"{os.path.dirname(site.clogd)}/clog --server {leader.grpc} --tls {leader.client} read {words}"


def start(site: Site, count: int) -> list[str]:
    """Creates the logs web0, web1 and so on, and returns their names."""
    leader = site.start(doors=True)
    names = [f"web{number}" for number in range(count)]
    for name in names:
        os.mkdir(leader.path(name))
    return names


def fill(site: Site, names: list[str], size: int, write_lines: int = WRITE_LINES) -> int:
    """Appends about so many bytes in all, with up to LOGS writers at once. Returns the number of records."""
    count = max(1, size // len(names) // RECORD_SIZE)
    make_lines(site.text, count)
    paths = " ".join(site.members[0].path(name, "lines") for name in names)
    shell(f"printf '%s\\n' {paths} | xargs -P {LOGS} -I LINES dd if={site.text} of=LINES ibs=1M "
          f"obs={write_lines * RECORD_SIZE} oflag=append conv=notrunc status=none", 1200)
    return count * len(names)


def check(site: Site, words: str, count: int) -> None:
    """Fails unless the command prints so many records."""
    shell(f"test $({command(site, words)} | wc -c) = {count * RECORD_SIZE}")


def with_ten_logs(site: Site) -> None:
    """The default log has as many records as the ten together, from the same writers."""
    names, size = start(site, LOGS), int(site.seconds * MB_A_SECOND * 1e6)
    count = fill(site, names, size)
    fill(site, ["log"] * LOGS, size)
    site.queries = {"merge": "--merge 'web*' 0..", "one": "0.."}
    for words in site.queries.values():
        check(site, words, count)


def speed(site: Site, query: str) -> float:
    """MB/s."""
    return LOGS * site.speed(command(site, site.queries[query]) + " > /dev/null")


def with_a_day(site: Site) -> None:
    """The range lies in the middle of the ten logs. The default log has as many records as the range."""
    names, size = start(site, LOGS), site.scaled(DAY_SIZE)
    fill(site, names, size // 2, 5000)
    since_ns = time.time_ns()
    count = fill(site, names, size // DAY_RANGES)
    until_ns = time.time_ns()
    fill(site, ["log"] * LOGS, size // DAY_RANGES)
    fill(site, names, size // 2, 5000)
    site.queries = {"merge": f"--merge 'web*' --since {since_ns} --until {until_ns}", "one": f"0..{count - 1}"}
    for words in site.queries.values():
        check(site, words, count)


def range_ms(site: Site, query: str) -> float:
    """Of one command."""
    script = f"for _ in $(seq {REPEATS}); do {command(site, site.queries[query])} > /dev/null; done"
    return 1000 * float(timed(script)) / REPEATS


def with_many_logs(site: Site) -> None:
    """The merge has to hold records of all logs from its start."""
    count = fill(site, start(site, site.scaled(MANY_LOGS)), site.scaled(MANY_SIZE), 500)
    check(site, "--merge 'web*' 0..", count)


def memory_mib(site: Site, more: str) -> float:
    """The command's largest resident size."""
    begin = time.monotonic()
    with subprocess.Popen(["bash", "-c", "exec " + command(site, f"--merge 'web*' 0.. {more}")],
                          stdout=subprocess.DEVNULL) as process:
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = status
    assert status == 0, f"clog read ended with the status {status}"
    site.remark = f"{site.scaled(MANY_SIZE) / 1e6 / (time.monotonic() - begin):,.0f} MB/s"
    return usage.ru_maxrss / 1024


def with_spools(site: Site) -> None:
    """Each member's mount stands for a machine with a log of its own."""
    leader = site.start(doors=True, spool=True)
    for number in range(len(site.members)):
        os.mkdir(leader.path(f"web{number}"))


def disorder_ms(site: Site) -> float:
    """Writes a line every millisecond, to the three spools in turn. Returns the most by which a line follows one that
    was written later."""
    since_ns, count = time.time_ns(), int(site.seconds * 1000)
    with contextlib.ExitStack() as stack:
        files = [stack.enter_context(open(member.path(f"web{number}", "spool/a.log"), "ab", buffering=0))
                 for number, member in enumerate(site.members)]
        for line in range(count):
            files[line % len(files)].write(b"%d\n" % time.time_ns())
            time.sleep(0.001)
    search = command(site, f"--merge 'web*' --since {since_ns} --written")
    until(lambda: len(say("bash", "-c", search).split()) == count, 60, "all lines arrive")
    times = [int(line) for line in say("bash", "-c", search).split()]
    latest: list[int] = list(itertools.accumulate(times, max))
    return max(before - own for before, own in zip(latest, times)) / 1e6


def rows() -> Iterator[Row]:
    """The last two share a cluster."""
    yield Row("merge-order", "the largest error in the order of `--written`, for three spools", "ms", with_spools,
              disorder_ms, None, has_records=False)
    yield Row("merge-10", "`clog read --merge` of 10 logs; `clog read` of one with as many records", "MB/s",
              with_ten_logs, lambda site: speed(site, "merge"), lambda site: speed(site, "one"), has_records=False)
    yield Row("merge-range", "five minutes of a day of 2 GB in 10 logs; as many records of one log by offset", "ms",
              with_a_day, lambda site: range_ms(site, "merge"), lambda site: range_ms(site, "one"), has_records=False)
    yield Row("merge-1000", "the memory for merging 1,000 logs", "MiB", with_many_logs,
              lambda site: memory_mib(site, ""), None, has_records=False)
    yield Row("merge-1000-written", "the same with `--written`", "MiB", with_many_logs,
              lambda site: memory_mib(site, "--written"), None, has_records=False)
