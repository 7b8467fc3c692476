"""The speeds that clog aims for, and the rows that guard the others.

Most rows are a ratio to a baseline that is measured in turns with it. Only those in GOALS have a goal. All others guard
against a loss: `bench/run --beside` compares them with another build.
"""

import contextlib
import fnmatch
import functools
import math
import os
import statistics
import subprocess
import tempfile
import time
import types
from typing import Any, Callable, Iterator

import compression
import consumers
import crowds
import disk
import history
import ids
import key_files
import locks
import loggers
import logs
import long_turns
import neighbours
import network
import packages
import peers
import queues
import searches
import seen
import spools
import waiting
from appends import RECORD_SIZE, Load, make_lines
from members import cpu_s, next_offset, program, read, say, shell, until
from rpc import RpcLoad, load_by
from sites import Row, Site

GOALS = {
    "beside-grep": "≥ 0.6", "beside-cat": "≥ 0.4",
    "buffered-write": "≥ 20", "buffered-nginx": "≥ 0.9",
    "spool-write-file": "≥ 0.8", "spool-python-file": "≥ 0.9", "spool-nginx": "≥ 0.9",
    "spool-committed": "≥ 6", "spool-beside": "≥ 0.5",
    "net20-far": "≤ 1.2",
    "read-awk": "≥ 2",
    "merge-order": "≤ 100", "merge-10": "≥ 0.5", "merge-range": "≤ 2",
    "merge-1000": "≤ 256", "merge-1000-written": "≤ 256",
    "history-save": "≥ 0.5", "history-read": "≥ 0.5", "history-size": "≤ 1.05", "history-beside": "≥ 0.4",
    "package-python": "≥ 20000", "package-node": "≥ 20000",
    "ext4-mount-1": "≥ 2.5", "ext4-mount-64": "≥ 4",
    "mount-1": "≥ 1.3", "mount-64": "≥ 3",
    "grpc-1": "≥ 1.15", "grpc-64": "≥ 3.5", "http-64": "≥ 2",
    "bulk-cat": "≥ 0.7",
}
# The rows of docs/operate/sizing.md, and with them those of the README.
HEADLINES = ("ext4-*", "nats-*", "xfs-mount-*",
             *(f"{kind}-{count}" for kind in ("mount", "grpc", "http") for count in (1, 64)))
LOSS = 0.05  # A row has lost if it is worse than the other build in every turn, and by this much in the median.

BULK_WRITERS, BULK_SIZE = 16, 64 << 10
PARTITIONS, CONSUMED = 1000, 2_000_000
LINK_MBIT_S, LINK_WRITERS, SLOW_MBIT_S = 400, 64, 5


# ---- Small records ----

def beside_redis(site: Site) -> None:
    """All builds share one Redis."""
    site.start(doors=True)
    if not peers.answers("redis", peers.REDIS_PORT, RECORD_SIZE, 1, 0.01):
        site.stack.enter_context(peers.redis(site.folder))


def in_memory(site: Site) -> None:
    """All data lie on tmpfs, so that the disk that the members share does not decide."""
    site.stack.callback(setattr, tempfile, "tempdir", tempfile.tempdir)
    tempfile.tempdir = tempfile.mkdtemp(dir=site.folder)
    say("mount", "-t", "tmpfs", "none", tempfile.tempdir)
    site.stack.callback(say, "umount", tempfile.tempdir)
    site.folder = tempfile.tempdir
    beside_redis(site)


def on_loop_device(filesystem: str, site: Site) -> None:
    """Redis and all builds share one new filesystem with a journal."""
    site.stack.enter_context(disk.disk_of_its_own(filesystem))
    site.folder = tempfile.mkdtemp()
    beside_redis(site)


def beside_nats(site: Site) -> None:
    """A NATS that syncs and all builds share one new ext4 with a journal."""
    if not peers.nats_syncs_in_groups():
        raise ValueError("it needs NATS 2.15 or newer: run dev/deps bench")
    site.stack.enter_context(disk.disk_of_its_own("ext4"))
    if not peers.stream_leader(peers.NATS_PORT + peers.SYNCED_APART):
        site.stack.enter_context(peers.nats(tempfile.mkdtemp(), synced=True))
    site.start(doors=True)


def nats_s(count: int, site: Site) -> float:
    """At the stream's leader."""
    port = peers.NATS_PORT + peers.SYNCED_APART
    leader = types.SimpleNamespace(address=f"127.0.0.1:{port + until(lambda: peers.stream_leader(port))[0]}")
    return float(load_by("nats", leader, count, site.seconds).rate())


def redis_tls_s(count: int, site: Site) -> float:
    """Redis with the leader's certificate, so that its clients pay for TLS as HTTP's do. Its replicas still do not."""
    client, port = site.members[0].client, peers.REDIS_PORT + 9
    own = os.path.join(os.path.dirname(client), "n1")
    say("redis-cli", "-e", "-p", peers.REDIS_PORT, "config", "set", "tls-cert-file", own + "/cert.pem",
        "tls-key-file", own + "/key.pem", "tls-ca-cert-file", own + "/ca.pem", "tls-port", port)
    load = RpcLoad()
    load.turn("redis", f"127.0.0.1:{port}", client, RECORD_SIZE, 1, count, seconds=site.seconds)
    return float(load.rate())


def records_s(kind: str, count: int, site: Site) -> float:
    """With so many in flight."""
    return float(load_by(kind, site.members[0], count, site.seconds).rate())


# ---- Large writes ----

def for_bulk(site: Site) -> None:
    """Without TLS, as the plain copies are."""
    site.make_text(1024)
    site.start(tls=False)


def on_own_disk(site: Site) -> None:
    """The kernel counts the bytes that the members write, and no others. Builds share it, since they take turns."""
    site.device = site.stack.enter_context(disk.disk_of_its_own())
    for_bulk(site)


def side_by_side(commands: list[str]) -> str:
    """A script that fails if one of them does."""
    return "".join(f"{command} & jobs+=($!)\n" for command in commands) + 'for job in "${jobs[@]}"; do wait $job; done'


def stored(site: Site, script: str) -> float:
    """MB/s until all three members have the text, although two are enough to answer the writers."""
    begin = time.monotonic()
    shell(script)
    for member in site.members:
        next_offset(member)
    return os.path.getsize(site.text) / 1e6 / (time.monotonic() - begin)


def by_cat(site: Site) -> float:
    """One writer."""
    return stored(site, f"cat {site.text} >> {site.path('lines')}")


def by_writers(site: Site) -> float:
    """Each appends its share of the text."""
    share = -(-os.path.getsize(site.text) // (BULK_SIZE * BULK_WRITERS))
    return stored(site, side_by_side([f"dd if={site.text} bs={BULK_SIZE} skip={number * share} count={share} "
                                      f"status=none >> {site.path('append')}" for number in range(BULK_WRITERS)]))


def three_copies(site: Site) -> float:
    """Side by side, each synced once at its end. They stay, as records do: on a virtual machine, memory and disk
    blocks that were just freed can be several times as fast as fresh ones."""
    folder = tempfile.mkdtemp(dir=site.folder)
    return site.speed(side_by_side([f"dd if={site.text} of={folder}/{number} bs=1M conv=fdatasync status=none"
                                    for number in range(3)]))


def amplification(write: Callable[[Site], float], site: Site) -> float:
    """Bytes to the disk for each byte of records, for one member."""
    before = disk.settled(site.device)
    write(site)
    return float(disk.settled(site.device) - before) / len(site.members) / os.path.getsize(site.text)


# ---- Reading ----

def filled(site: Site) -> None:
    """The log has the text."""
    site.make_text(RECORD_SIZE)
    site.start(doors=True)
    by_cat(site)
    shell(f"sync {site.text}; cmp {site.text} {site.path('stream')}")


def cached_speed(site: Site, path: str, script: str) -> float:
    """The file is read once before: some machines drop their cache within seconds."""
    shell(f"cat {path} > /dev/null")
    return site.speed(script)


def grep(site: Site, path: str) -> float:
    """For a word that is not there: that is where a plain file is fastest."""
    return cached_speed(site, path, f"test $(grep -c ERROR {path}) = 0")


def grep_parts(site: Site) -> float:
    """All but the last part, for the second time."""
    parts = sorted(os.listdir(site.path("parts")))[:-1]
    paths = [f"{site.path('parts')}/{name}" for name in parts]
    speed = cached_speed(site, " ".join(paths), f"test -z \"$(grep -c ERROR {' '.join(paths)} | grep -v :0$)\"")
    return speed * sum(map(os.path.getsize, paths)) / os.path.getsize(site.text)


def cat_stream(site: Site) -> float:
    """At the leader."""
    return cached_speed(site, site.path("stream"), f"cat {site.path('stream')} > /dev/null")


def by_tool(tool: str, piped: bool, site: Site) -> float:
    """A program that reads a few KiB at a time, from a pipe or from `stream` itself."""
    path = site.path("stream")
    return cached_speed(site, path, f"cat {path} | {tool}" if piped else f"{tool} < {path}")


def by_clog(command: str, local: bool, site: Site) -> float:
    """The `clog` of the same build. Only the records' bytes count."""
    leader = site.members[0]
    server = f"local/{leader.process.pid}" if local else f"{leader.grpc} --tls {leader.client}"
    return cached_speed(site, site.path("stream"),
                        f"{os.path.dirname(site.clogd)}/clog --server {server} {command} > /dev/null 2>&1")


def interleaved(site: Site) -> None:
    """The same writers fill a log each on one member, and one log together on another."""
    site.alone = site.start(1)
    logs.create(site.start(1), logs.INTERLEAVED)
    for path in site.members[0].path("l#", "append"), site.alone.path("log", "append"):
        say(program("append"), path, 1024, logs.INTERLEAVED, 2 * site.seconds)


def each_log(piece: int, site: Site) -> float:
    """MB/s, the median of the logs."""
    paths = [site.members[0].path(f"l{number}", "stream") for number in range(logs.INTERLEAVED)]
    return statistics.median(logs.read_rate(path, 0, os.path.getsize(path), piece) for path in paths) * 1000


def each_share(piece: int, site: Site) -> float:
    """The same for as many parts of the log that is alone."""
    path = site.alone.path("log", "stream")
    share = os.path.getsize(path) // logs.INTERLEAVED
    return statistics.median(logs.read_rate(path, number * share, share, piece)
                             for number in range(logs.INTERLEAVED)) * 1000


# ---- Kafka's protocol ----

def with_topics(site: Site) -> None:
    """The topic `many` has 1,000 partitions, and `log` one."""
    leader = site.start(doors=True)
    for name in "many", *(f"many@{number}" for number in range(1, PARTITIONS)):
        os.mkdir(leader.path(name))


def kafka_produce(partitions: int, site: Site) -> float:
    """By a load generator as lean as gRPC's."""
    leader, load = site.members[0], RpcLoad()
    load.turn("kafka", leader.kafka, leader.client, RECORD_SIZE, partitions, 1, seconds=site.seconds)
    return float(load.rate())


def by_librdkafka(partitions: int, site: Site) -> float:
    """By a real client, which shares the processors with the members. Many partitions slow it down, because it sends a
    request for each, with only five in flight."""
    leader, topic = site.members[0], "log" if partitions == 1 else "many"
    return float(say(program("librdkafka"), leader.kafka, leader.client, topic, partitions, RECORD_SIZE,
                     site.seconds).split()[0])


def grpc_produce(site: Site) -> float:
    """With as many in flight as one call may have."""
    leader, load = site.members[0], RpcLoad()
    load.turn("stream", leader.grpc, leader.client, RECORD_SIZE, 16384, 1, seconds=site.seconds)
    return float(load.rate())


def with_records(site: Site) -> None:
    """Both topics have what a turn reads, from a Kafka producer."""
    with_topics(site)
    for partitions, last in (1, "log"), (PARTITIONS, f"many@{PARTITIONS - 1}"):
        while int(read(site.members[0].path(last, "next"))) * partitions < CONSUMED * 1.1:
            kafka_produce(partitions, site)


def kafka_consume(partitions: int, site: Site) -> float:
    """From the beginning. The records of many partitions lie scattered in the store, as those of interleaved logs."""
    leader = site.members[0]
    return float(say(program("rpc"), "fetch", leader.kafka, leader.client, CONSUMED, partitions).split()[1])


def grpc_consume(site: Site) -> float:
    """The same records."""
    leader = site.members[0]
    return float(say(program("rpc"), "consume", leader.grpc, leader.client, CONSUMED).split()[1])


# ---- Latency ----

def until_seen(follows: bool, site: Site) -> float:
    """ms from write(2) at an idle leader until `follow` on another member has the record, or until write(2) returns."""
    with seen.by_follow(site.members[2].mount) if follows else contextlib.nullcontext(lambda _offset: None) as wait:
        return statistics.median(seen.measure(site.members[0], wait, int(site.seconds * 50))[1])


def apart(round_trip_ms: int) -> Callable[[Site], None]:
    """The setup of members with a slow link between them."""
    def setup(site: Site) -> None:
        site.net = site.stack.enter_context(network.delayed(round_trip_ms, LINK_MBIT_S))
        site.start(net=site.net)
    return setup


def append_ms(member: int, writers: int, site: Site) -> float:
    """The median. Several writers pause at random: in step they would share one round, which is the easy case."""
    load = Load()
    load.turn(*["--pause"] * (writers > 1), site.members[member].path("log", "append"), RECORD_SIZE, writers,
              seconds=site.seconds / 1.5)
    return float(load.halves[0])


def on_slow_link(site: Site) -> None:
    """Each of `cat`'s writes takes longer than an election's timeout."""
    make_lines(site.text, int(site.seconds * SLOW_MBIT_S * 400), 1024)
    site.net = site.stack.enter_context(network.delayed(20, SLOW_MBIT_S))
    site.start(net=site.net)


def with_far_client(count: int, site: Site) -> None:
    """The client is as far from each member as they are from each other."""
    site.make_text(RECORD_SIZE)
    site.start(count, doors=True, net=site.stack.enter_context(network.delayed(20, LINK_MBIT_S)))


def lines_mbit_s(site: Site) -> float:
    """From the start of the command to its end."""
    leader = site.members[0]
    return 8 * site.speed(f"cat {site.text} | {os.path.dirname(site.clogd)}/clog append --lines "
                          f"--server {leader.grpc} --tls {leader.client} > /dev/null")


def link_mbit_s(site: Site) -> float:
    """Of records that are acknowledged."""
    load = Load()
    load.turn(site.path("append"), BULK_SIZE, LINK_WRITERS, seconds=2 * site.seconds)
    for member in site.members:
        next_offset(member)
    return float(load.rate()) * BULK_SIZE * 8 / 1e6


def rows() -> Iterator[Row]:
    """All of them."""
    bind = functools.partial
    kinds = ("mount", "the mount"), ("grpc", "gRPC Produce"), ("http", "HTTP POST")
    for kind, what in kinds:
        for count in 1, 64, 256:
            yield Row(f"{kind}-{count}", f"{what}, {count} in flight; Redis", "records/s", beside_redis,
                      bind(records_s, kind, count), bind(records_s, "redis", count))
    for count in 1, 64, 256:
        yield Row(f"http-tls-{count}", f"HTTP POST, {count} in flight; Redis with TLS for clients", "records/s",
                  beside_redis, bind(records_s, "http", count), bind(redis_tls_s, count))
    for filesystem, name in ("ext4", "ext4 with its journal"), ("xfs", "XFS"):
        on_it = bind(on_loop_device, filesystem)
        for kind, what in kinds:
            for count in 1, 64:
                yield Row(f"{filesystem}-{kind}-{count}", f"{what} on {name}, {count} in flight; Redis there",
                          "records/s", on_it, bind(records_s, kind, count), bind(records_s, "redis", count))
    for kind, what in kinds[:2]:
        for count in 1, 64:
            yield Row(f"nats-{kind}-{count}", f"{what} on ext4, {count} in flight; NATS there, always synced",
                      "records/s", beside_nats, bind(records_s, kind, count), bind(nats_s, count))
    for kind, what in kinds[:2]:
        yield Row(f"tmpfs-{kind}", f"{what} on tmpfs, 1 in flight; Redis there", "records/s", in_memory,
                  bind(records_s, kind, 1), bind(records_s, "redis", 1))
    ways = ("cat", "`cat` of 1 KiB lines into `lines`", by_cat), ("64k", "16 writers of 64 KiB", by_writers)
    for key, what, write in ways:
        yield Row(f"bulk-{key}", f"{what}; three plain synced copies", "MB/s", for_bulk, write, three_copies)
    for key, what, write in ways:
        yield Row(f"bytes-{key}", f"bytes to each member's disk for {what}; the records' bytes", "",
                  on_own_disk, bind(amplification, write), None)
    yield Row("read-grep", "`grep -c` on `stream`; on a cached plain file", "MB/s", filled,
              lambda site: grep(site, site.path("stream")), lambda site: grep(site, site.text))
    yield Row("read-parts", "`grep -c` on full `parts/` for the second time; on a cached plain file", "MB/s",
              filled, grep_parts, lambda site: grep(site, site.text))
    for key, tool in (("awk", "mawk 'END { exit NR == 0 }'"), ("sed", "sed -n '$p' > /dev/null"),
                      ("python", "/usr/bin/python3 -c 'for line in open(0): pass'")):
        yield Row(f"read-{key}", f"{key} on a pipe from `cat stream`; on `stream` itself", "MB/s", filled,
                  bind(by_tool, tool, True), bind(by_tool, tool, False))
    for key, command in ("read-clog", "read 0.."), ("read-backup", "backup -"):
        for suffix, way in ("", "over TLS"), ("-local", "on the member's machine"):
            yield Row(key + suffix, f"`clog {command}` {way}; `cat stream`", "MB/s", filled,
                      bind(by_clog, command, bool(suffix)), cat_stream)
    for piece in 128, 1024:
        yield Row(f"logs-{piece}k", f"one of 100 interleaved logs, by reads of {piece} KiB; a log that is alone",
                  "MB/s", interleaved, bind(each_log, piece << 10), bind(each_share, piece << 10))
    yield Row("follow", "from write(2) to `follow` on another member; the append", "ms",
              lambda site: site.start(tls=False), bind(until_seen, True), bind(until_seen, False))
    for key, stream, setup, kafka, grpc in (("produce", "ProduceStream", with_topics, kafka_produce, grpc_produce),
                                            ("consume", "ConsumeStream", with_records, kafka_consume, grpc_consume)):
        yield Row(f"kafka-{key}", f"Kafka's protocol, {key}; gRPC's {stream}", "records/s", setup,
                  bind(kafka, 1), grpc)
        yield Row(f"kafka-{key}-1000", "the same with 1,000 partitions; with one", "records/s", setup,
                  bind(kafka, PARTITIONS), bind(kafka, 1))
    yield Row("librdkafka", "librdkafka producing into 1,000 partitions; into one", "records/s", with_topics,
              bind(by_librdkafka, PARTITIONS), bind(by_librdkafka, 1))
    yield from ids.rows()
    yield from packages.rows()
    yield from loggers.rows()
    yield from spools.rows()
    yield from searches.rows()
    yield from history.rows()
    yield from locks.rows()
    yield from key_files.rows()
    yield from queues.rows()
    yield from waiting.rows()
    yield from consumers.rows()
    yield from compression.rows()
    yield from neighbours.rows()
    yield from long_turns.rows()
    yield from crowds.rows()
    for ms in 1, 20:
        for count in 1, 64, 256:
            yield Row(f"net{ms}-{count}", f"an append with {ms} ms between members, {count} writing; a round trip",
                      "ms", apart(ms), bind(append_ms, 0, count),
                      lambda site: network.round_trip_ms(site.net))
        yield Row(f"net{ms}-far", "the same at a follower, 64 writing; a round trip", "ms", apart(ms),
                  bind(append_ms, 1, 64), lambda site: network.round_trip_ms(site.net))
        yield Row(f"net{ms}-bulk", f"{LINK_WRITERS} writers of 64 KiB with {ms} ms between members; the link's rate",
                  "Mbit/s", apart(ms), link_mbit_s, lambda _site: LINK_MBIT_S)
    for count, what in (1, "a lone member"), (3, "the leader and between members"):
        yield Row(f"net20-lines-{count}", f"`clog append --lines` with 20 ms to {what}; the link's rate",
                  "Mbit/s", bind(with_far_client, count), lines_mbit_s, lambda _site: LINK_MBIT_S)
    yield Row("net-slow", f"`cat` into `lines` with 20 ms and {SLOW_MBIT_S} Mbit/s between members; the link's rate",
              "Mbit/s", on_slow_link, lambda site: 8 * by_cat(site), lambda _site: SLOW_MBIT_S)


def chosen(patterns: list[str]) -> list[Row]:
    """The rows whose keys match one of these shell patterns."""
    return [row for row in rows() if any(fnmatch.fnmatch(row.key, pattern) for pattern in patterns)]


class Turns:
    """The results of one row on one site."""

    def __init__(self, row: Row, site: Site) -> None:
        self.row, self.site = row, site
        self.values: list[float] = []
        self.bases: list[float] = []
        self.remarks: list[tuple[str, bool]] = []
        self.cpu_s, self.records = 0.0, 0
        self.error = ""

    def attempt(self, step: Callable[[], object]) -> None:
        """A build that has failed takes no further part."""
        try:
            if not self.error:
                step()
        except (AssertionError, OSError, ValueError, subprocess.SubprocessError) as error:
            self.error = str(error) or type(error).__name__

    def measure(self) -> None:
        """clog's half of a turn."""
        members = self.site.members
        records, cpu = next_offset(members[0]), cpu_s(members)
        self.site.remark, self.site.missed = "", False
        self.values.append(self.row.measure(self.site))
        self.remarks.append((self.site.remark, self.site.missed))
        self.cpu_s += cpu_s(members) - cpu
        self.records += next_offset(members[0]) - records or records

    def baseline(self) -> None:
        """The other half."""
        self.bases.append(self.row.baseline(self.site) if self.row.baseline else 1)

    def ratios(self) -> list[float]:
        """One for each turn."""
        return [value / base for value, base in zip(self.values, self.bases)]

    def cells(self) -> list[str]:
        """The ratio is the median of the turns' ratios, and the figures beside it are those of the same turn."""
        ratios = self.ratios()
        turn = ratios.index(statistics.median_low(ratios))
        ratio, goal = round(ratios[turn], 2), GOALS.get(self.row.key, "")
        remark, missed = self.remarks[turn]
        missed = bool(goal) and (missed or (ratio < float(goal[2:]) if goal[0] == "≥" else ratio > float(goal[2:])))
        figures = f"{rounded(self.values[turn])} / {rounded(self.bases[turn])}"
        return ["; ".join(filter(None, (f"{figures} {self.row.unit}" if self.row.baseline else self.row.unit, remark))),
                spread(ratios), goal + (", missed" if missed else ""),
                f"{self.cpu_s / self.records * 1e6:,.2f}" if self.records and self.row.has_records else ""]

    def times(self, other: "Turns") -> str:
        """This build's figure as a multiple of another's, turn by turn. A single turn proves no loss."""
        ratios = [own / theirs if theirs else math.inf if own else 1 for own, theirs in zip(self.values, other.values)]
        losses = [1 - ratio if self.row.unit.endswith("/s") else ratio - 1 for ratio in ratios]
        lost = len(losses) > 1 and min(losses) > 0 and statistics.median_low(losses) >= LOSS
        return spread(ratios) + (", lost" if lost else "")


def rounded(figure: float) -> str:
    """Large ones need no decimals."""
    return f"{figure:,.{0 if figure >= 100 else 2}f}"


def spread(figures: list[float]) -> str:
    """The median, and the range if there is one."""
    bounds = f" ({rounded(min(figures))} to {rounded(max(figures))})" if len(figures) > 1 else ""
    return f"**{rounded(statistics.median_low(figures))}**{bounds}"


def take_turns(results: list[Turns], turns: int) -> None:
    """Every other turn goes backwards."""
    steps = [(result, step) for result in results for step in (result.measure, result.baseline)]
    for turn in range(turns):
        for result, step in steps[::-1] if turn % 2 else steps:
            result.attempt(step)


def measure_row(row: Row, builds: list[str], seconds: float, turns: int, scale: float) -> list[Turns]:
    """On new sites, one for each of these clogd programs."""
    with contextlib.ExitStack() as stack:
        results = [Turns(row, Site(build, seconds, scale, stack)) for build in builds]
        for result in results:
            result.attempt(functools.partial(row.setup, result.site))
        os.sync()  # what the setup has written, and the last row has deleted
        take_turns(results, 1 if row.once else turns)
    return results


def print_row(table: Any, results: list[Turns], *more: str) -> None:
    """A line for this build, and one for each other."""
    own, *others = results
    table.row(f"`{own.row.key}`", own.row.what, *own.cells(), *[""] * bool(others), *more)
    for other in others:  # an old release may lack the feature
        cells = [f"failed: {other.error}", *[""] * 4] if other.error else [*other.cells(), own.times(other)]
        table.row(f"`{own.row.key}`", other.site.clogd, *cells, *[""] * len(more))


def targets(table: Any, wanted: list[Row], builds: list[str], seconds: float, turns: int, scale: float,
            run_count: int) -> None:
    """Measures each row on each of these clogd programs. Every other run takes the rows in reverse order."""
    columns = ("row", "what; its baseline", "clog / baseline", "ratio", "goal", "CPU µs a record",
               *["this build / that one"] * (len(builds) > 1))
    runs: dict[str, list[list[Turns]]] = {row.key: [] for row in wanted}
    failed = []
    for run in range(run_count):
        table.title(f"the median of {turns} turns, with the least and the most", *columns)
        for row in wanted[::-1] if run % 2 else wanted:
            results = measure_row(row, builds, seconds, turns, scale)
            if results[0].error:
                failed.append(f"{row.key} failed: {results[0].error}")
            else:
                runs[row.key].append(results)
                print_row(table, results)
    if run_count > 1:
        table.title(f"the middle one of {run_count} runs", *columns, "each run")
        for of_row in filter(None, runs.values()):
            medians = [statistics.median_low(results[0].ratios()) for results in of_row]
            print_row(table, of_row[medians.index(statistics.median_low(medians))], ", ".join(map(rounded, medians)))
    if failed:
        raise SystemExit("\n".join(failed))
