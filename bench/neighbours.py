"""One writer at a follower while another load keeps the leader busy, beside the same writer alone.

A row also prints the load's own rate, with and without the writer. Starving the load would help the writer, so a goal
counts as missed if the load keeps only a quarter of its rate.
"""

import concurrent.futures
import functools
import os
import time
from typing import Any, Callable, Iterator

import crowds
from appends import RECORD_SIZE
from members import next_offset, shell
from sites import Row, Site

RECONNECTING, RECONNECTING_S = 1000, 3  # clients, and their seconds for each second of a turn
STARVED = 0.25  # of the rate that a load has without the writer


def start(site: Site) -> None:
    """The log has the text, and the writer gets a log of its own."""
    site.make_text(RECORD_SIZE)
    crowds.start(site)
    os.mkdir(site.members[0].path("other"))
    shell(f"cat {site.text} >> {site.path('lines')}; sync {site.text}")
    for member in site.members:
        next_offset(member)


def writer_s(site: Site, load: Callable[[], Any], member: int = 1) -> tuple[float, Any]:
    """The writer's rate for exactly as long as the load runs, and the load's result."""
    count, record = 0, b"x" * RECORD_SIZE
    with open(site.members[member].path("other", "append"), "ab", buffering=0) as file:
        with concurrent.futures.ThreadPoolExecutor() as pool:
            begin, running = time.monotonic(), pool.submit(load)
            while not running.done():
                file.write(record)
                count += 1
            return count / (time.monotonic() - begin), running.result()


def alone(site: Site) -> float:
    """The baseline."""
    crowds.lead(site)
    return writer_s(site, lambda: time.sleep(site.seconds))[0]


def reader_mb_s(script: Callable[[Site], str], site: Site) -> float:
    """Reads the whole log again and again, for at least a turn."""
    count, begin = 0, time.monotonic()
    while time.monotonic() < begin + site.seconds:
        shell(script(site))
        count += 1
    return count * os.path.getsize(site.text) / 1e6 / (time.monotonic() - begin)


def backup(site: Site) -> str:
    """By the `clog` of the same build, over TLS."""
    leader = site.members[0]
    return (f"{os.path.dirname(site.clogd)}/clog --server {leader.grpc} --tls {leader.client} backup --log log - "
            "> /dev/null 2>&1")


def kcat(site: Site) -> str:
    """It prints nothing. With a queue of the default size it would pause, and leave the leader to the writer."""
    leader = site.members[0]
    settings = ("security.protocol=ssl", f"ssl.ca.location={leader.client}/ca.pem",
                f"ssl.certificate.location={leader.client}/cert.pem", f"ssl.key.location={leader.client}/key.pem",
                "queued.min.messages=10000000", "queued.max.messages.kbytes=1048576")
    return (f"kcat -b {leader.kafka} -X {' -X '.join(settings)} -t log -C -o beginning -q -f '' "
            f"-c {os.path.getsize(site.text) // RECORD_SIZE}")


def logins_s(site: Site) -> float:
    """Of HTTPS clients that each reconnect as soon as they have an answer."""
    seconds = RECONNECTING_S * site.seconds
    with crowds.arriving(site, "http", RECONNECTING, seconds=seconds) as crowd:
        return crowds.outcome(crowd)[0] / seconds


@functools.cache
def without_writer(load: Callable[[Site], float], site: Site) -> float:
    """The load's own rate, which is measured once."""
    return load(site)


def beside(load: Callable[[Site], float], unit: str, site: Site) -> float:
    """The writer's rate does not count if the load is starved."""
    shell(f"cat {site.path('stream')} > /dev/null")  # Some machines drop their cache within seconds.
    crowds.lead(site)
    usual = without_writer(load, site)
    crowds.lead(site)
    rate, achieved = writer_s(site, functools.partial(load, site))
    site.missed = achieved <= STARVED * usual
    site.remark = f"the load{' is starved' * site.missed}: {achieved:,.0f} {unit}, and {usual:,.0f} alone"
    return rate


def rows() -> Iterator[Row]:
    """All share one cluster."""
    bind = functools.partial
    readers: tuple[tuple[str, str, Callable[[Site], str]], ...] = (
        ("grep", "`grep` on the leader's `stream`", lambda site: f"test $(grep -c ERROR {site.path('stream')}) = 0"),
        ("cat", "`cat` of the leader's `stream`", lambda site: f"cat {site.path('stream')} > /dev/null"),
        ("backup", "`clog backup`", backup), ("kafka", "kcat, which catches up", kcat))
    for key, what, script in readers:
        yield Row(f"beside-{key}", f"one writer beside {what}; alone", "records/s", start,
                  bind(beside, bind(reader_mb_s, script), "MB/s"), alone, has_records=False)
    yield Row("beside-crowd", f"one writer beside {RECONNECTING:,} reconnecting HTTPS clients; alone",
              "records/s", start, bind(beside, logins_s, "logins/s"), alone, has_records=False)
