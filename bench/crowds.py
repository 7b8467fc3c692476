"""Crowds of TLS clients that arrive together (crowd.c): how many log in, and whether they cause elections.

Each client lists the logs. Its try fails if the member refuses it, closes the connection, or has not answered within
30 s. Each step of the Raft term counts as an election.
"""

import contextlib
import functools
import os
import resource
import struct
import subprocess
from typing import Any, Iterator

from members import program, read, shell, until
from sites import Row, Site
from waiting import is_well, leads

CLIENTS, BURSTS, TIMEOUT_S = 3000, 10, 30
LOG = "crowd"  # Each client lists the logs, and has logged in when it sees this one.
INTERFACES = {"http": "HTTP", "grpc": "gRPC", "kafka": "Kafka"}


def http_request(line: str, body: bytes = b"", *headers: str) -> bytes:
    """`line` is the method and the path."""
    head = f"{line} HTTP/1.1", "Host: clog", f"Content-Length: {len(body)}", *headers
    return "\r\n".join(head).encode() + b"\r\n\r\n" + body


def grpc_request(path: str) -> bytes:
    """The start of a connection, and a call with an empty message."""
    def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
        return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload
    fields = {":method": "POST", ":scheme": "https", ":path": path, ":authority": "clog",
              "content-type": "application/grpc", "te": "trailers"}
    head = "".join(f"\0{len(name):c}{name}{len(value):c}{value}" for name, value in fields.items()).encode()
    return b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, b"") + frame(1, 4, 1, head) + frame(0, 1, 1, bytes(5))


LISTINGS = {"http": http_request("GET /v1/logs"), "grpc": grpc_request("/clog.v1.Clog/ListLogs"),
            "kafka": struct.pack(">ihhihi", 14, 3, 1, 1, -1, -1)}  # Metadata of all topics


def start(site: Site, count: int = 3, **options: Any) -> None:
    """A cluster that a crowd can visit."""
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    os.mkdir(site.start(count, doors=True, **options).path(LOG))


def lead(site: Site) -> None:
    """Waits until the cluster is well, and makes the first member its leader again after an election."""
    first = site.members[0]
    until(lambda: all(map(is_well, site.members)), 120, "the cluster recovers")
    if not leads(first):
        shell(f"echo leader > {first.path('cluster', first.name, 'role')}")
        until(lambda: leads(first) and all(map(is_well, site.members)), 60, f"{first.name} leads")


@contextlib.contextmanager
def arriving(site: Site, interface: str, clients: int, timeout_s: float = TIMEOUT_S,
             seconds: float = 0) -> Iterator["subprocess.Popen[str]"]:
    """Gives the process of a crowd that has just begun to connect to the first member."""
    leader, path = site.members[0], site.folder + "/request"
    with open(path, "wb") as file:
        file.write(LISTINGS[interface])
    command = [program("crowd"), *getattr(leader, interface).split(":"), leader.client, path, LOG, site.scaled(clients),
               timeout_s, seconds]
    with subprocess.Popen(list(map(str, command)), stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout
        process.stdout.readline()
        yield process


def outcome(crowd: "subprocess.Popen[str]") -> tuple[int, int]:
    """Waits for a crowd's end, and gives the numbers of its tries that succeeded and that failed."""
    succeeded, failed = map(int, crowd.communicate()[0].split())
    return succeeded, failed


def burst(site: Site, interface: str, clients: int = CLIENTS) -> int:
    """How many log in at their first try."""
    with arriving(site, interface, clients) as crowd:
        return outcome(crowd)[0]


def failed_logins(interface: str, site: Site) -> float:
    """In one burst."""
    lead(site)
    succeeded = burst(site, interface)
    site.remark = f"{succeeded:,} logged in"
    return site.scaled(CLIENTS) - succeeded


def term(site: Site) -> int:
    """The highest that a member knows."""
    return max(int(read(member.path("status", "term"))) for member in site.members)


def elections(site: Site) -> float:
    """The bursts go to the interfaces in turns, and always to the leader."""
    count = succeeded = 0
    for number in range(BURSTS):
        lead(site)
        before = term(site)
        succeeded += burst(site, list(INTERFACES)[number % len(INTERFACES)])
        until(lambda: all(map(is_well, site.members)), 120, "the cluster recovers")
        count += term(site) - before
    site.remark = f"{succeeded:,} logged in"
    return count


def rows() -> Iterator[Row]:
    """All share one cluster."""
    row = functools.partial(Row, unit="", setup=start, baseline=None, has_records=False, once=True)
    for interface, name in INTERFACES.items():
        yield row(f"crowd-{interface}", f"failed first tries of {CLIENTS:,} clients of {name} that arrive together",
                  measure=functools.partial(failed_logins, interface))
    yield row("crowd-elections", f"elections in {BURSTS} bursts of {CLIENTS:,} TLS clients", measure=elections)
