"""kcat consuming a topic of six partitions, beside the same from version 0.3.0."""

import functools
import os
import time
from typing import Any, Iterator

from appends import make_lines
from members import read, released_clogd, shell
from sites import Row, Site

PARTITIONS = 6
NAMES = ("topic", *(f"topic@{number}" for number in range(1, PARTITIONS)))
SIZES = {"100": (100, 1_000_000), "10k": (10_000, 40_000)}  # of a record, and records for each second of a turn


def kcat(leader: Any) -> str:
    """Without TLS, as Kafka's defaults are, whose rate is the target."""
    return f"kcat -b {leader.kafka} -t topic"


def fill(size: int, count: int, site: Site) -> None:
    """The site's own cluster and one of the release get the same records."""
    make_lines(site.text, int(count * site.seconds) // PARTITIONS, size + 1)
    site.alone = site.start(doors=True, tls=False, clogd=released_clogd("0.3.0"))
    for leader in site.alone, site.start(doors=True, tls=False):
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
        yield Row(f"kcat-{key}", f"kcat consuming 6 partitions, records of {size:,} B; from 0.3.0", "≥ 1.5",
                  "records/s", functools.partial(fill, size, count), lambda site: consume(site.members[0]),
                  lambda site: consume(site.alone))
