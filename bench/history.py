"""Saving history and reading it back: in a folder beside zstd, and through rclone in a real S3 server."""

import contextlib
import functools
import os
import re
import shutil
import subprocess
import time
from typing import Any, Iterator

import crowds
import neighbours
from compression import log_lines
from members import next_offset, read, say, shell
from object_store import S3, Counter
from reads import timed
from sites import MB_A_SECOND, Row, Site

TEXT_SIZE = 20_000_000  # bytes after which the lines repeat: too far apart for zstd to notice
DELAY_S = 0.03          # that each request to S3 takes in addition
GOALS = {"save": (320, 12, 50), "read": (200, 7, 100)}  # for each GB: requests and processor seconds; MB/s
MEMORY_GOAL_MIB = 128


def clog(site: Site) -> str:
    """The `clog` of the same build, over TLS."""
    leader = site.members[0]
    return f"{os.path.dirname(site.clogd)}/clog --server {leader.grpc} --tls {leader.client}"


def saving(site: Site) -> str:
    """A script that saves the whole log into an empty folder."""
    return (f"cd {site.folder}; rm -rf old; mkdir old; {clog(site)} reader move log/clog.history first; "
            f"{clog(site)} history save old log --now > /dev/null")


def start(site: Site) -> None:
    """The default log has the text, and is saved. A writer gets a log of its own."""
    with open(site.text, "wb") as file:
        file.write(log_lines(TEXT_SIZE) * max(1, int(2 * site.seconds * MB_A_SECOND * 1e6 / TEXT_SIZE)))
    crowds.start(site)
    shell(f"cd {site.members[0].mount}; mkdir other log/readers/clog.history; cat {site.text} >> log/lines; sync")
    for member in site.members:
        next_offset(member)
    shell(saving(site))
    shell(f"{reading(site)} | cmp - {site.text}")


def reading(site: Site) -> str:
    """The history has all records, so none comes from the cluster."""
    return f"{clog(site)} read 0.. --history {site.folder}/old"


def piped(site: Site) -> float:
    """MB/s of the least that could be done instead of a save. It syncs and checks nothing."""
    return site.speed(f"set -o pipefail; {clog(site)} read 0.. | zstd -1q > {site.folder}/piped.zst")


def stored_mb(script: str) -> float:
    """Of what a script prints."""
    return int(say("bash", "-c", script + " | wc -c")) / 1e6


def rows() -> Iterator[Row]:
    """All share one cluster."""
    files = "{}/old/log/*/*/*.zst".format
    row = functools.partial(Row, setup=start, has_records=False)
    yield row("history-save", "`clog history save` to a folder; `clog read` piped to `zstd -1`", "MB/s",
              measure=lambda site: site.speed(saving(site)), baseline=piped)
    yield row("history-read", "`clog read --history` of that folder; `zstd -dc` of its files", "MB/s",
              measure=lambda site: site.speed(reading(site) + " > /dev/null"),
              baseline=lambda site: site.speed(f"zstd -dc {files(site.folder)} > /dev/null"))
    yield row("history-size", "the size of those files; `zstd -1` of the stream", "MB", once=True,
              measure=lambda site: stored_mb("cat " + files(site.folder)),
              baseline=lambda site: stored_mb(f"zstd -1 < {site.text}"))
    yield row("history-beside", "one writer beside `clog history save`; alone", "records/s",
              measure=functools.partial(neighbours.beside, functools.partial(neighbours.reader_mb_s, saving), "MB/s"),
              baseline=neighbours.alone)


# ---- The part s3 ----


def run(command: str) -> tuple[float, float, float]:
    """The seconds of a command of clog, its processor seconds with rclone's, and its own peak of memory in MiB."""
    begin, peak_kib = time.monotonic(), 0
    with subprocess.Popen(["bash", "-c", "exec " + command], stdout=subprocess.DEVNULL) as process:
        while not (ended := os.wait4(process.pid, os.WNOHANG))[0]:
            found = re.search(rb"VmHWM:\s*(\d+)", read(f"/proc/{process.pid}/status"))
            peak_kib = int(found[1]) if found else peak_kib
            time.sleep(0.02)
        process.returncode = ended[1]
    assert ended[1] == 0, f"{command} ended with the status {ended[1]}"
    return time.monotonic() - begin, ended[2].ru_utime + ended[2].ru_stime, peak_kib / 1024


def against(figure: float, goal: float, is_least: bool = False) -> str:
    """A cell of the table."""
    missed = figure < goal if is_least else figure > goal
    return f"**{figure:,.{int(figure < 100)}f}** ({'≥' if is_least else '≤'} {goal}{', missed' * missed})"


def measure_s3(table: Any, site: Site, size_gb: float) -> None:
    """One member has the records, and keeps none once they are saved."""
    site.start(1, doors=True)
    store = S3(site.folder + "/store")
    site.stack.callback(store.kill)
    store.start()
    counter = site.stack.enter_context(contextlib.closing(Counter(store, DELAY_S)))
    os.environ.update(store.environment)
    with open(site.text, "wb") as file:
        file.write(log_lines(TEXT_SIZE))
    copies = f"for _ in $(seq {round(size_gb * 1e9 / TEXT_SIZE)}); do cat {site.text}; done"
    shell(f"{copies} >> {site.path('lines')}", 3600)
    size_gb, end = os.path.getsize(site.path("stream")) / 1e9, next_offset(site.members[0])
    commands = {"save": f"{clog(site)} history save {store.place} log --now",
                "read": f"{clog(site)} read 0.. --history {store.place}"}
    for name, command in commands.items():
        seconds, cpu_s, peak_mib = run(command)
        requests, processor_s, rate = GOALS[name]
        table.row(f"{name} {size_gb:.1f} GB", against(counter.take().total() / size_gb, requests),
                  against(cpu_s / size_gb, processor_s), against(1000 * size_gb / seconds, rate, True),
                  against(peak_mib, MEMORY_GOAL_MIB))
        shell(f"{clog(site)} trim --all")
    first_s = sorted(timed(f"{clog(site)} read {end * part // 6} --history {store.place} > /dev/null")
                     for part in range(1, 6))[2]
    table.row("read one record", f"{counter.take().total() / 5:.0f} in all", "",
              against(1000 * first_s, 1000) + " ms", "")
    shell(f"cmp <({commands['read']}) <({copies})", 3600)


def s3(table: Any, sizes_gb: tuple[float, ...]) -> None:
    """It needs `dev/deps s3`, and half as much disk again as the largest size."""
    assert shutil.which("rclone"), "rclone is missing: run 'dev/deps s3'"
    table.title(f"History in S3, with {1000 * DELAY_S:.0f} ms more for each request", "what", "requests for each GB",
                "processor seconds for each GB", "MB/s", "memory of clog, MiB")
    for size_gb in sizes_gb:
        with contextlib.ExitStack() as stack:
            measure_s3(table, Site(os.environ["CLOGD"], 1, 1, stack), size_gb)
