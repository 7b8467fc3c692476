"""The longest turn of a leader's loop (meter.c) while many clients ask for the same thing, or one asks for much.

The leader is a cluster of one, so no election can cut a load short. Each load checks its answers.
"""

import base64
import contextlib
import functools
import gzip
import http.client
import json
import os
import random
import signal
import socket
import ssl
import struct
import subprocess
import time
from typing import Any, Callable, Iterator

import crowds
from crowds import http_request
from members import MeteredMember, mounts, read, shell, until
from sites import Row, Site

QUIET_S, QUIET_NS = 0.2, 20_000_000  # The loop is quiet if it uses less processor time than that in such a period.
WIDTH = 64  # connections that share the requests of a setup
BATCH_RECORDS = 65_536
KEYS, RULES = 1_000_000, 800
PAUSE_S = 2
NDJSON = "Content-Type: application/x-ndjson"

Load = Callable[[Site], contextlib.AbstractContextManager[Callable[[], object]]]


# ---- The meter ----

def settle(member: Any) -> None:
    """Waits until the loop has finished its work."""
    def is_quiet() -> bool:
        before = int(read(f"/proc/{member.process.pid}/schedstat").split()[0])
        time.sleep(QUIET_S)
        return int(read(f"/proc/{member.process.pid}/schedstat").split()[0]) - before < QUIET_NS
    until(is_quiet, 120, "the loop is quiet")
    read(member.path("status", "term"))  # The last turn has ended when this is answered.


def longest_ms(member: Any, work: Callable[[], object]) -> float:
    """The longest turn during some work, and in what the member still does afterwards."""
    settle(member)
    with open(member.meter, "r+b", buffering=0) as file:
        file.write(bytes(8))
    work()
    settle(member)
    return float(struct.unpack_from("Q", read(member.meter))[0] / 1e6)


def measure(load: Load, site: Site) -> float:
    """A load prepares itself, gives the work that is measured, and then cleans up."""
    with load(site) as work:
        return longest_ms(site.members[0], work)


# ---- Clients ----

@contextlib.contextmanager
def connected(site: Site, interface: str, count: int) -> Iterator[list[ssl.SSLSocket]]:
    """Connections that have logged in."""
    leader = site.members[0]
    context = ssl.create_default_context(cafile=leader.client + "/ca.pem")
    context.load_cert_chain(leader.client + "/cert.pem", leader.client + "/key.pem")
    host, port = getattr(leader, interface).split(":")
    with contextlib.ExitStack() as stack:
        links = []
        for _ in range(count):
            plain = socket.create_connection((host, port), 120)
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            links.append(stack.enter_context(context.wrap_socket(plain, server_hostname=host)))
            if interface == "http":
                links[-1].sendall(http_request("GET /v1/logs/log"))
                http_answer(links[-1])
        yield links


def http_answer(link: ssl.SSLSocket, status: int = 0) -> bytes:
    """The body of an answer that has this status, or else one of success."""
    with http.client.HTTPResponse(link) as answer:
        answer.begin()
        body = answer.read()
    if answer.status != status if status else answer.status >= 300:
        raise ValueError(f"the answer is {answer.status}: {body[:200]!r}")
    return body


def await_text(link: ssl.SSLSocket, text: bytes) -> None:
    """Reads until it has come."""
    seen = b""
    while text not in seen:
        if not (more := link.recv(1 << 16)):
            raise ValueError(f"a connection has ended without {text!r}")
        seen = seen[-len(text):] + more


def ask(site: Site, requests: list[bytes], width: int = WIDTH, status: int = 0) -> None:
    """Makes HTTP requests, several at a time."""
    with connected(site, "http", min(width, len(requests))) as links:
        for first in range(0, len(requests), width):
            busy = list(zip(links, requests[first:first + width]))
            for link, request in busy:
                link.sendall(request)
            for link, _ in busy:
                http_answer(link, status)


@contextlib.contextmanager
def paused(site: Site) -> Iterator[None]:
    """The member does not run meanwhile."""
    site.members[0].process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        site.members[0].process.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def together(site: Site, interface: str, count: int, request: bytes,
             check: Callable[[ssl.SSLSocket], object]) -> Iterator[Callable[[], None]]:
    """A load of so many copies of a request, whose last bytes arrive at the same moment."""
    def work() -> None:
        for link in links:
            link.sendall(request[:-1])
        settle(site.members[0])
        with paused(site):
            for link in links:
                link.sendall(request[-1:])
        for link in links:
            check(link)
    with connected(site, interface, site.scaled(count)) as links:
        yield work


# ---- Loads of newcomers ----

@contextlib.contextmanager
def logins(interface: str, count: int, site: Site) -> Iterator[Callable[[], None]]:
    """One burst."""
    def work() -> None:
        site.remark = f"{crowds.burst(site, interface, count):,} logged in"
    yield work


@contextlib.contextmanager
def after_pause(site: Site) -> Iterator[Callable[[], None]]:
    """All clients time out while the member is stopped, and go on trying."""
    def work() -> None:
        with crowds.arriving(site, "http", 1000, PAUSE_S, 4 * PAUSE_S) as crowd:
            with paused(site):
                time.sleep(2 * PAUSE_S)
            site.remark = "{:,} tries succeeded, {:,} failed".format(*crowds.outcome(crowd))
    yield work


def es256_token(site: Site) -> str:
    """A JSON Web Token of the subject `bench`."""
    def encode(data: bytes) -> bytes:
        return base64.urlsafe_b64encode(data).rstrip(b"=")
    parts = {"alg": "ES256"}, {"sub": "bench", "aud": "bench", "exp": int(time.time()) + 3600}
    text = b".".join(encode(json.dumps(part).encode()) for part in parts)
    der = subprocess.run(["openssl", "dgst", "-sha256", "-sign", site.folder + "/jwt.key"], input=text, check=True,
                         stdout=subprocess.PIPE).stdout
    numbers = der[4:4 + der[3]], der[6 + der[3]:]
    return (text + b"." + encode(b"".join(number[-32:].rjust(32, b"\0") for number in numbers))).decode()


@contextlib.contextmanager
def access_list(site: Site, rules: int) -> Iterator[None]:
    """The benchmark's own rules come after so many others."""
    text = "".join(f"p, u{number}, l{number}, read\n" for number in range(rules)) + "p, *, *, *\n"
    ask(site, [http_request("PUT /v1/acl", text.encode())])
    yield
    ask(site, [http_request("DELETE /v1/acl?force=true")])


@contextlib.contextmanager
def jwt_appends(site: Site) -> Iterator[Callable[[], None]]:
    """Each is the first request with a token on its connection."""
    request = http_request("POST /v1/lines", b"x\n", f"Authorization: Bearer {es256_token(site)}")
    with access_list(site, 0), together(site, "http", 1000, request, http_answer) as work:
        yield work


# ---- Loads of records ----

@contextlib.contextmanager
def tails(site: Site) -> Iterator[Callable[[], None]]:
    """Each has 20,000 records to catch up on."""
    first, count = int(read(site.path("next"))), site.scaled(20_000)
    ask(site, [http_request("POST /v1/lines", b"a short line of text\n" * count)])
    check = functools.partial(await_text, text=b'"offset":%d,' % (first + count - 1))
    with together(site, "http", 100, http_request(f"GET /v1/tail?from={first}"), check) as work:
        yield work


def batches(site: Site) -> contextlib.AbstractContextManager[Callable[[], None]]:
    """Each has as many records as a batch may, in 2 MiB."""
    body = b'{"value":"MDEyMzQ1Njc4OWFiY2Q="}\n' * site.scaled(BATCH_RECORDS)
    return together(site, "http", 20, http_request("POST /v1/records", body, NDJSON), http_answer)


@contextlib.contextmanager
def followed(same_log: bool, site: Site) -> Iterator[Callable[[], None]]:
    """Appends while 1,000 tails wait at the end of their log, or of other logs."""
    def work() -> None:
        for _ in range(10):
            shell(f"echo x > {site.path('append')}")
        for link in links if same_log else ():
            await_text(link, b'"offset":%d,' % (first + 9))
    if not same_log:
        grow(site, 1000)
    first = int(read(site.path("next")))
    with connected(site, "http", site.scaled(1000)) as links:
        for number, link in enumerate(links):
            link.sendall(http_request(f"GET /v1/tail?from={first}" if same_log else f"GET /v1/logs/l{number}/tail"))
            await_text(link, b"HTTP/1.1 200")
        yield work


@contextlib.contextmanager
def removing_keys(site: Site) -> Iterator[Callable[[], None]]:
    """A trim of all keys, which were written in scattered order and are in the index."""
    def work() -> None:
        ask(site, [http_request(f"DELETE /v1/logs/values/records?below={int(read(folder + '/next'))}")])
        ask(site, [lookup], status=404)
    folder, lookup = site.members[0].path("values"), http_request(f"GET /v1/logs/values/keys/key-{0:012}")
    shell(f"mkdir -p {folder}; echo 1 > {folder}/compact; echo 1 > {folder}/expire_keys")
    lines = [b'{"key_text":"key-%012d","value":"eA=="}\n' % number for number in range(site.scaled(KEYS))]
    random.Random(1).shuffle(lines)
    ask(site, [http_request("POST /v1/logs/values/records", b"".join(lines[first:first + BATCH_RECORDS]), NDJSON)
               for first in range(0, len(lines), BATCH_RECORDS)] + [lookup], width=1)
    yield work


# ---- Single large requests, and hang-ups ----

def kafka_request(key: int, version: int, body: bytes) -> bytes:
    """With its size and header."""
    return struct.pack(">ihhih", len(body) + 10, key, version, 1, -1) + body


def produce_request(values: list[bytes]) -> bytes:
    """One batch in gzip, for `log`."""
    def varint(number: int) -> bytes:
        digits = [number << 1 >> shift & 127 for shift in range(0, max((number << 1).bit_length(), 1), 7)]
        return bytes(digit | 128 for digit in digits[:-1]) + bytes(digits[-1:])
    bodies = (b"\0\0\0\1" + varint(len(value)) + value + b"\0" for value in values)
    checked = (struct.pack(">hiqqqhii", 1, len(values) - 1, -1, -1, -1, -1, -1, len(values)) +
               gzip.compress(b"".join(varint(len(body)) + body for body in bodies), 1))
    table, crc = list(range(256)), 0xffffffff
    for _ in range(8):
        table = [entry >> 1 ^ 0x82f63b78 * (entry & 1) for entry in table]
    for byte in checked:
        crc = table[(crc ^ byte) & 255] ^ crc >> 8
    batch = struct.pack(">qiibI", 0, len(checked) + 9, -1, 2, crc ^ 0xffffffff) + checked
    return kafka_request(0, 3, struct.pack(">hhiih3siii", -1, -1, 30000, 1, 3, b"log", 1, 0, len(batch)) + batch)


def large_batch(size: int, site: Site) -> contextlib.AbstractContextManager[Callable[[], None]]:
    """15 MB, in records of that size."""
    def check(link: ssl.SSLSocket) -> None:
        if (code := struct.unpack_from(">h", link.recv(4096), 25)[0]) != 0:
            raise ValueError(f"the batch was refused with the code {code}")
    dice = random.Random(1)
    values = [dice.randbytes(size // 2).hex().encode() for _ in range(site.scaled(15_000_000 // (size + 12)))]
    return together(site, "kafka", 1, produce_request(values), check)


def long_string(site: Site) -> contextlib.AbstractContextManager[Callable[[], None]]:
    """It is too long for a record, which shows only once it is parsed."""
    request = http_request("POST /v1/records", b'["%s"]' % (b"A" * 12_000_000), "Content-Type: application/json")
    return together(site, "http", 1, request, functools.partial(http_answer, status=413))


@contextlib.contextmanager
def hang_ups(interface: str, site: Site) -> Iterator[Callable[[], None]]:
    """Each client asks for a log of 100 MB, and leaves after its first megabyte."""
    def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
        return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload

    def work() -> None:
        for _ in range(site.scaled(200)):
            with connected(site, interface, 1) as (link,), link.makefile("rb") as file:
                link.sendall(requests[interface])
                if len(file.read(1 << 20)) < 1 << 20:
                    raise ValueError("an answer has ended early")
    first = int(read(site.path("next")))
    shell(f"yes $(printf %099d 0) | head -n {max(site.scaled(1_000_000), 100_000)} >> {site.path('lines')}")
    offset = bytes(first >> shift & 127 | 128 * (shift < 35) for shift in range(0, 42, 7))
    fields = {":method": "POST", ":scheme": "https", ":path": "/log.v1.Log/ConsumeStream", ":authority": "clog",
              "content-type": "application/grpc", "te": "trailers"}
    headers = b"".join(bytes([0, len(name), *name.encode(), len(text), *text.encode()])
                       for name, text in fields.items())
    fetch = struct.pack(">iiiibih3siiqi", -1, 0, 1, 1 << 21, 0, 1, 3, b"log", 1, 0, first, 1 << 21)
    requests = {"http": http_request(f"GET /v1/tail?from={first}"), "kafka": kafka_request(1, 4, fetch) * 50,
                "grpc": b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, struct.pack(">HI", 4, 1 << 30)) +
                frame(8, 0, 0, struct.pack(">I", 1 << 30)) + frame(1, 4, 1, headers) +
                frame(0, 1, 1, b"\0\0\0\0\7\x08" + offset)}
    yield work


# ---- Loads that grow with the number of logs ----

def grow(site: Site, count: int) -> None:
    """Creates logs until there are so many besides `log` and the crowd's. The rows are in the order of this number."""
    names = {f"l{number}" for number in range(site.scaled(count))} - set(os.listdir(site.members[0].mount))
    ask(site, [http_request(f"PUT /v1/logs/{name}") for name in sorted(names)])


@contextlib.contextmanager
def topics(clients: int, count: int, rules: int, site: Site) -> Iterator[Callable[[], None]]:
    """Kafka's clients list them all."""
    def check(link: ssl.SSLSocket) -> None:
        with link.makefile("rb") as file:
            if b"l%d\0" % (site.scaled(count) - 1) not in file.read(int.from_bytes(file.read(4), "big")):
                raise ValueError("a listing lacks a topic")
    grow(site, count)
    with access_list(site, rules) if rules else contextlib.nullcontext():
        with together(site, "kafka", clients, crowds.LISTINGS["kafka"], check) as work:
            yield work


@contextlib.contextmanager
def rested_mount(site: Site) -> Iterator[Callable[[], None]]:
    """One line through a `clog mount` that has been idle."""
    grow(site, 5000)
    leader, folder = site.members[0], site.folder + "/far"
    os.makedirs(folder, exist_ok=True)
    command = [os.path.dirname(site.clogd) + "/clog", "--server", leader.grpc, "--tls", leader.client,
               "mount", "--guard=no", folder]
    with subprocess.Popen(command, stderr=subprocess.DEVNULL) as process:
        try:
            until(lambda: mounts(os.path.realpath(folder)), 60, "clog has mounted")
            shell(f"ls {folder} > /dev/null; sleep 2")
            yield lambda: shell(f"echo x > {folder}/log/append; sleep 2")
        finally:
            process.terminate()


@contextlib.contextmanager
def scrape(site: Site) -> Iterator[Callable[[], None]]:
    """Of the metrics."""
    grow(site, 9999)
    yield lambda: ask(site, [http_request("GET /metrics")])


def start(site: Site) -> None:
    """A member with the meter, and a key for tokens."""
    shell(f"cd {site.folder}; mkdir jwt; openssl ecparam -name prime256v1 -genkey -out jwt.key\n"
          "openssl pkey -in jwt.key -pubout -out jwt/bench.pem")
    crowds.start(site, 1, kind=MeteredMember, more=("--jwt-keys", site.folder + "/jwt"))


def rows() -> Iterator[Row]:
    """One for each load."""
    bind = functools.partial
    loads: tuple[tuple[str, str, Load], ...] = (
        ("http", "1,000 HTTPS clients connect", bind(logins, "http", 1000)),
        ("grpc", "1,000 clients of gRPC connect", bind(logins, "grpc", 1000)),
        ("kafka", "3,000 clients of Kafka connect", bind(logins, "kafka", 3000)),
        ("pause", f"1,000 HTTPS clients with timeouts of {PAUSE_S} s reconnect after a pause", after_pause),
        ("jwt", "1,000 clients append with an ES256 token", jwt_appends),
        ("tails", "100 tails resume", tails),
        ("batches", "20 batches of 2 MiB of NDJSON arrive", batches),
        ("gzip", "15 MB of Kafka's records of 1 KB arrive in gzip", bind(large_batch, 1000)),
        ("gzip-tiny", "the same with records of 10 bytes", bind(large_batch, 10)),
        ("string", "a JSON string of 12 MB arrives", long_string),
        *((f"hang-up-{name}", f"200 readers of {name} hang up", bind(hang_ups, name))
          for name in ("http", "grpc", "kafka")),
        ("followers", "1,000 tails follow the log of an append", bind(followed, True)),
        ("waiters", "1,000 tails wait on other logs than that of an append", bind(followed, False)),
        ("topics-3000", "100 clients of Kafka list 3,000 topics", bind(topics, 100, 3000, 0)),
        ("mount", "a rested `clog mount` appends a line, with 5,000 logs", rested_mount),
        ("topics-10000", "50 clients of Kafka list 10,000 topics", bind(topics, 50, 9999, 0)),
        ("topics-rules", f"they do so under {RULES} access rules", bind(topics, 50, 9999, RULES)),
        ("scrape", "a scrape sees 10,000 logs", scrape),
        ("keys", "a trim removes a million keys", removing_keys))
    for key, what, load in loads:
        yield Row(f"turn-{key}", f"the longest turn in ms while {what}", "", start, bind(measure, load), None,
                  has_records=False, once=True)
