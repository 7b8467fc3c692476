"""What compression saves and costs, with made-up lines of a web server's and an application's logs.

All three members compress the same segment at the same moment, here on the same processors, which slows appends.
"""

import contextlib
import functools
import glob
import math
import os
import random
import struct
import threading
import time
from typing import Any, Iterator

from appends import RECORD_SIZE, Load
from members import anonymous_mb, read, say, shell, until
from sites import MB_A_SECOND, Row, Site

PLAIN_SEGMENTS = 5  # that compression leaves alone, with the one that is written
SEGMENT_SIZE = 64 << 20
LOAD_MB_S, WRITE_SIZE = 20, 64 << 10
PATHS = ("/", "/login", "/static/app.js", "/static/site.css", "/api/v2/orders/%d", "/api/v2/users/%d/cart",
         "/search?q=%d")
AGENTS = ("Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0", "curl/8.5.0",
          "Mozilla/5.0 (iPhone; CPU iPhone OS 17_5 like Mac OS X) AppleWebKit/605.1.15 Mobile/15E148")
EVENTS = ("INFO [worker-%d] orders.Checkout: order %d accepted, paid by card",
          "INFO [worker-%d] storage.Replicator: block %d has been copied to the second site",
          "WARN [worker-%d] db.Pool: waited %d ms for a connection", "DEBUG [worker-%d] cache.Lookup: miss for item %d")


def log_lines(size: int) -> bytes:
    """Whole lines of about so many bytes in all, the same each time."""
    dice, text, now = random.Random(42), bytearray(), 1_800_000_000.0
    clients = [f"10.{dice.randrange(256)}.{dice.randrange(256)}.{dice.randrange(256)}" for _ in range(200)]
    while len(text) < size:
        now += dice.expovariate(200)
        stamp = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(now)) + f".{int(now * 1000) % 1000:03}Z"
        if dice.random() < 0.5:
            path = dice.choice(PATHS).replace("%d", str(dice.randrange(100_000)))
            line = (f'{dice.choice(clients)} - - [{stamp}] "GET {path} HTTP/1.1" {dice.choice((200, 200, 304, 404))} '
                    f'{dice.randrange(20_000)} "-" "{dice.choice(AGENTS)}"')
        else:
            line = f"{stamp} " + dice.choice(EVENTS) % (dice.randrange(16), dice.randrange(100_000))
        text += line.encode() + b"\n"
    return bytes(text)


def append_text(site: Site, log: str, size: float) -> None:
    """Appends the text until that makes so many bytes, and waits until the members have compressed what is due."""
    for _ in range(math.ceil(size / os.path.getsize(site.text))):
        shell(f"cat {site.text} >> {site.members[0].path(log, 'lines')}")
    until(lambda: all(len(glob.glob(member.data + "/log/0*.store")) <= PLAIN_SEGMENTS for member in site.members), 120,
          "the older segments are compressed")


def compressing(count: int, site: Site) -> None:
    """So many members with the switch on. The text is in `log`, and further lines have pushed all of it into packs."""
    with open(site.text, "wb") as file:
        file.write(log_lines(int(site.seconds * MB_A_SECOND * 1e6) // 8) * 8)  # too far apart for zstd to notice
    leader = site.start(count)
    shell(f"echo zstd > {leader.path('status/compression')}; mkdir {leader.path('later')}")
    append_text(site, "log", 1)
    append_text(site, "later", (PLAIN_SEGMENTS + 1) * SEGMENT_SIZE)


def with_file(site: Site) -> None:
    """The same text is also in a file of zstd's."""
    compressing(3, site)
    shell(f"zstd -q -1 {site.text}; cmp {site.text} {site.path('stream')}")


def disk_ratio(site: Site) -> float:
    """The disk that the packs take, over the bytes of the records in them by their directories."""
    disk = records = 0
    for path in glob.glob(site.members[0].data + "/log/*.pack"):
        pack = read(path)
        version, count = struct.unpack_from("<II", pack, 8)
        row_size = 36 if version == 1 else 44
        records += sum(struct.unpack_from("<I", pack, 64 + row * row_size)[0] for row in range(count))
        disk += os.stat(path).st_blocks * 512
    return disk / records


def grep(command: str, site: Site) -> float:
    """For a word that is not there."""
    return site.speed(f"test $({command}) = 0")


def by_clog(command: str, site: Site) -> float:
    """The `clog` of the same build, on the leader's machine."""
    return site.speed(f"{os.path.dirname(site.clogd)}/clog --server local/{site.members[0].process.pid} {command} "
                      "> /dev/null 2>&1")


def on_and_off(site: Site) -> None:
    """Two clusters with the same records, of which the site's own compresses."""
    with open(site.text, "wb") as file:
        file.write(log_lines(SEGMENT_SIZE // 4) * 4)
    site.alone = site.start()
    shell(f"echo zstd > {site.start().path('status/compression')}")
    for leader in site.alone, site.members[0]:
        shell(f"cat {' '.join([site.text] * PLAIN_SEGMENTS)} >> {leader.path('log/lines')}")


def write_steadily(path: str, text: bytes, stop: threading.Event) -> None:
    """At LOAD_MB_S, as far as the log takes it."""
    due, place = time.monotonic(), 0
    with open(path, "ab", buffering=0) as lines:
        while not stop.wait(max(0.0, due - time.monotonic())):
            place = place + WRITE_SIZE if place + 2 * WRITE_SIZE <= len(text) else 0
            due += lines.write(text[place:place + WRITE_SIZE]) / (LOAD_MB_S * 1e6)


def under_load(on: bool, field: str, site: Site) -> float:
    """A figure of 16 writers, beside so many log lines that two segments fill meanwhile."""
    leader, load, stop = site.members[0] if on else site.alone, Load(), threading.Event()
    writer = threading.Thread(target=write_steadily, args=(leader.path("log/lines"), read(site.text), stop))
    writer.start()
    try:
        load.turn(leader.path("log/append"), RECORD_SIZE, 16, seconds=2 * SEGMENT_SIZE / (LOAD_MB_S * 1e6))
    finally:
        stop.set()
        writer.join()
    return float(getattr(load, field)[0])


def rows() -> Iterator[Row]:
    """All of them."""
    bind = functools.partial
    yield Row("zstd-disk", "disk for log lines in packs; the records' bytes", "", with_file, disk_ratio, None)
    yield Row("zstd-grep", "`grep -c` on a compressed `stream`; `zstd -dc` of the same text piped to it", "MB/s",
              with_file, lambda site: grep(f"grep -c FATAL {site.path('stream')}", site),
              lambda site: grep(f"zstd -dc {site.text}.zst | grep -c FATAL", site))
    for key, command in ("read", "read 0.."), ("backup", "backup --log log -"):
        yield Row(f"zstd-{key}", f"`clog {command}` of a compressed log; `zstd -dc` of the same text", "MB/s",
                  with_file, bind(by_clog, command), lambda site: site.speed(f"zstd -dc {site.text}.zst > /dev/null"))
    for key, what, unit, field in ("appends", "16 writers", "records/s", "rates"), ("p99", "their p99", "ms", "lates"):
        yield Row(f"zstd-{key}", f"{what} beside {LOAD_MB_S} MB/s of log lines, with compression; without", unit,
                  on_and_off, bind(under_load, True, field), bind(under_load, False, field))


def packs(table: Any, gigabytes: float) -> None:
    """A member's own memory with so much in its log, and with ten times that."""
    table.title("memory with compression", "records, GB", "disk, GB", "memory, MB", "after a restart")
    with contextlib.ExitStack() as stack:
        site, found = Site(os.environ["CLOGD"], 0.5, 1, stack), []
        compressing(1, site)
        member = site.members[0]
        for wanted in gigabytes, 10 * gigabytes:
            append_text(site, "log", wanted * 1e9 - os.path.getsize(site.path("stream")))
            size, running = os.path.getsize(site.path("stream")) / 1e9, anonymous_mb(member)
            member.stop()
            member.start()
            found.append((size, int(say("du", "-sB1", member.data).split()[0]) / 1e9, running, anonymous_mb(member)))
            table.row(*(f"{figure:.2f}" for figure in found[-1]))
        table.row("for each further GB", *(f"{(more - less) / (found[1][0] - found[0][0]):.2f}"
                                           for less, more in zip(found[0][1:], found[1][1:])))
