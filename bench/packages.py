"""The packages for Python and Node: one writer appends batches to one member, under TLS."""

import contextlib
import functools
import http.client
import os
import ssl
import sys
import time
from typing import Callable, Iterator

from appends import RECORD_SIZE
from members import next_offset, say
from sites import Row, Site

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.append(HERE + "/../client/python")
import clog  # noqa: E402

BATCH = 100


def alone(site: Site) -> None:
    """The setup."""
    site.start(1, doors=True)


def tls_of(site: Site) -> ssl.SSLContext:
    """With the client's certificate."""
    folder = site.members[0].client
    tls = ssl.create_default_context(cafile=folder + "/ca.pem")
    tls.load_cert_chain(folder + "/cert.pem", folder + "/key.pem")
    return tls


def repeat(append: Callable[[], object], seconds: float) -> float:
    """Gives the seconds that it took."""
    begin = time.monotonic()
    while time.monotonic() - begin < seconds:
        append()
    return time.monotonic() - begin


def by_python(site: Site) -> float:
    """On the package's defaults, so each batch has an id."""
    records = [b"x" * RECORD_SIZE] * BATCH
    with clog.Client("https://" + site.members[0].http, tls=tls_of(site)) as client:
        return repeat(lambda: client.append_batch("log", records), site.seconds)


def by_node(site: Site) -> float:
    """Likewise."""
    member = site.members[0]
    return float(say("node", HERE + "/packages.mjs", member.http, member.client, BATCH, RECORD_SIZE, site.seconds))


def by_bare_http(site: Site) -> float:
    """The least that Python can do: the same lines in each request, without an id."""
    def append() -> None:
        connection.request("POST", "/v1/lines", lines)
        connection.getresponse().read()

    lines = (b"x" * (RECORD_SIZE - 1) + b"\n") * BATCH
    with contextlib.closing(http.client.HTTPSConnection(site.members[0].http, context=tls_of(site))) as connection:
        return repeat(append, site.seconds)


def records_s(write: Callable[[Site], float], site: Site) -> float:
    """Counts the records that have reached the log."""
    before = next_offset(site.members[0])
    seconds = write(site)
    return float(next_offset(site.members[0]) - before) / seconds


def rows() -> Iterator[Row]:
    """They share one member."""
    for name, write in ("Python", by_python), ("Node", by_node):
        key, what = f"package-{name.lower()}", f"the package for {name}, with batches of {BATCH}"
        measure = functools.partial(records_s, write)
        yield Row(key, what, "records/s", alone, measure, None)
        yield Row(key + "-bare", "the same; Python's `http.client` with as many lines", "records/s", alone, measure,
                  functools.partial(records_s, by_bare_http))
