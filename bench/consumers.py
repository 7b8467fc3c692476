"""kcat consuming a topic of six partitions."""

import functools
import os
import time
from typing import Any, Iterator

from appends import make_lines
from members import read, shell
from sites import Row, Site

PARTITIONS = 6
NAMES = ("topic", *(f"topic@{number}" for number in range(1, PARTITIONS)))
SIZES = {"100": (100, 1_000_000), "10k": (10_000, 40_000)}  # of a record, and records for each second of a turn


def kcat(leader: Any) -> str:
    """Without TLS, as Kafka's defaults are."""
    return f"kcat -b {leader.kafka} -t topic"


def fill(size: int, count: int, site: Site) -> None:
    """Each partition gets the same records."""
    make_lines(site.text, int(count * site.seconds) // PARTITIONS, size + 1)
    leader = site.start(doors=True, tls=False)
    for number, name in enumerate(NAMES):
        os.mkdir(leader.path(name))
        shell(f"{kcat(leader)} -P -p {number} -l {site.text}")


def consume(leader: Any) -> float:
    """Records a second, from kcat's start to its end. The count spares it the wait at each partition's end."""
    count = sum(int(read(leader.path(name, "next"))) for name in NAMES)
    begin = time.monotonic()
    shell(f"{kcat(leader)} -C -o beginning -c {count} -q > /dev/null")
    return count / (time.monotonic() - begin)


def rows() -> Iterator[Row]:
    """For both sizes."""
    for key, (size, count) in SIZES.items():
        yield Row(f"kcat-{key}", f"kcat consuming 6 partitions, records of {size:,} B", "records/s",
                  functools.partial(fill, size, count), lambda site: consume(site.members[0]), None)
