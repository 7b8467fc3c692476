"""Keys: puts and gets beside etcd, in turns; the disk under overwrites; and the index of many keys."""

import concurrent.futures
import contextlib
import os
import shutil
import signal
import subprocess
import tempfile
import time
from typing import Any, Iterator

import peers
from appends import RECORD_SIZE
from members import anonymous_mb, cluster, program, read, say, shell, until
from rpc import CALLS_MAX, RpcLoad

LOG = "values"  # as in rpc_calls.c
FEW_KEYS, MANY_KEYS = 1000, 1_000_000
OVERWRITTEN_SIZE, VALUE_SIZE, HISTORY = 5e9, 8192, "bytes=64MiB"
WRITERS = 16  # beside the building of an index
SETTLE_S, SAMPLE_S = 2, 0.1


@contextlib.contextmanager
def compacted(count: int) -> Iterator[list[Any]]:
    """Gives a cluster with a compacted log."""
    with cluster(count, doors=True) as members:
        shell(f"cd {members[0].mount}; mkdir {LOG}; echo 1 > {LOG}/compact")
        yield members


def fill(member: Any, size: int, key_count: int, put_count: int) -> None:
    say(program("rpc"), "fill", member.grpc, member.client, size, CALLS_MAX, 1, key_count, put_count)


def compact_s(member: Any) -> float:
    """Runs a pass, and gives its time."""
    begin = time.monotonic()
    say(program("clog"), "--server", member.grpc, "--tls", member.client, "log", "compact", LOG)
    return time.monotonic() - begin


def beside_etcd(table: Any, seconds: float, turns: int) -> None:
    """Puts at the leaders, and gets at followers."""
    table.title(f"{FEW_KEYS:,} keys of {RECORD_SIZE} B by gRPC, three members", "what", "in flight", "clog, a second",
                "p50 / p99 ms", "etcd, a second", "p50 / p99 ms", "ratio")
    with tempfile.TemporaryDirectory() as folder, peers.etcd(folder) as others, compacted(3) as members:
        tls = members[0].client
        fill(members[0], RECORD_SIZE, FEW_KEYS, 2 * FEW_KEYS)
        say(program("rpc"), "etcd-fill", others[0].address, "-", RECORD_SIZE, CALLS_MAX, 1, FEW_KEYS, 2 * FEW_KEYS)
        sides = {"put": (("put", members[0].grpc, tls), ("etcd", others[0].address, "-")),
                 "get": (("get", members[1].grpc, tls), ("etcd-get", others[1].address, "-"))}
        for what, count in ("put", 1), ("put", 64), ("get", 1), ("get", 64):
            ours, theirs = RpcLoad(), RpcLoad()
            for _ in range(turns):
                for load, side in zip((ours, theirs), sides[what]):
                    load.turn(*side, RECORD_SIZE, count, 1, FEW_KEYS, seconds=seconds)
            if not members[0].leads() or not peers.leads(others[0]):
                raise AssertionError("there was an election during the measurement")
            table.row("put at the leader" if what == "put" else "linearizable get at a follower", count, ours.spread(),
                      ours.times(), theirs.spread(), theirs.times(), f"{ours.rate() / theirs.rate():.2f}")


def folder_mb(member: Any) -> float:
    """What its data folder takes of the disk."""
    size = 0
    for folder, _, names in os.walk(member.data):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                size += os.stat(f"{folder}/{name}").st_blocks * 512
    return size / 1e6


def settled_mb(member: Any) -> float:
    """The same, once it has stopped shrinking."""
    size = folder_mb(member)
    with contextlib.suppress(AssertionError):
        while True:
            size = until(lambda: (now := folder_mb(member)) < size and now, SETTLE_S)
    return size


def overwrites(table: Any, size: float) -> None:
    """Without a limit on the history, and with one."""
    table.title(f"a data folder in MB, when {FEW_KEYS:,} keys of {VALUE_SIZE:,} B get {size / 1e9:g} GB of overwrites",
                "history", "MB/s", "before", "most while writing", "afterwards", "after `clog log compact`", "its time")
    for history in ("", HISTORY):
        with compacted(1) as (member,), concurrent.futures.ThreadPoolExecutor() as pool:
            if history:
                shell(f"echo {history} > {member.path(LOG, 'retention')}")
            sizes, begin = [settled_mb(member)], time.monotonic()
            writing = pool.submit(fill, member, VALUE_SIZE, FEW_KEYS, int(size / VALUE_SIZE))
            while concurrent.futures.wait([writing], SAMPLE_S).not_done:
                sizes.append(folder_mb(member))
            writing.result()
            speed, after = size / 1e6 / (time.monotonic() - begin), settled_mb(member)
            took_s = compact_s(member)
            table.row(f"`{history}`" if history else "no limit", f"{speed:.0f}", f"{sizes[0]:.0f}", f"{max(sizes):.0f}",
                      f"{after:.0f}", f"{settled_mb(member):.0f}", f"{took_s:.1f} s")
            expect_keys(member, FEW_KEYS)


def expect_keys(member: Any, count: int) -> None:
    if (found := len(os.listdir(member.path(LOG, "keys")))) != count:
        raise AssertionError(f"there are {found} keys, and not {count}")


@contextlib.contextmanager
def putting(member: Any, key_count: int) -> Iterator[list[str]]:
    """Puts go on, which need no index. Afterwards the list has their rate and the longest time of one."""
    command = [program("rpc"), "put", member.grpc, member.client, RECORD_SIZE, WRITERS, 1, key_count, 300]
    cells: list[str] = []
    with subprocess.Popen(list(map(str, command)), stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout
        process.stdout.readline()
        try:
            yield cells
            shell(f"echo x > {member.path('log/append')}")  # so that puts which were held up have their answers
        finally:
            process.send_signal(signal.SIGINT)
        rate, *_, longest_us = map(int, process.stdout.readline().split())
    cells += f"{rate:,}", f"{longest_us / 1000:.1f}"


def restart(table: Any, what: str, member: Any, key_count: int) -> None:
    """From the start of the process until a key is read, and then for as long again with the index ready."""
    member.stop()
    begin = time.monotonic()
    member.start()
    with putting(member, key_count) as meanwhile:
        asked = time.monotonic()
        read(member.path(LOG, "keys", f"key-{key_count - 1:012}"))
        ready = time.monotonic()
    memory_mb = anonymous_mb(member)
    with putting(member, key_count) as afterwards:
        until(lambda: time.monotonic() > 2 * ready - asked, 300)
    table.row(what, f"{ready - begin:.2f}", f"{memory_mb:.0f}", *meanwhile, *afterwards)


def index(table: Any, key_count: int) -> None:
    """One member, so that no other can take the appends while it builds its index."""
    table.title(f"a restart with {key_count:,} keys, one member, {WRITERS} puts in flight", "the values are",
                "s until a key is read", "the member's memory, MB", "puts a second meanwhile",
                "longest, ms", "puts a second afterwards", "longest, ms")
    with compacted(1) as (member,):
        fill(member, RECORD_SIZE, key_count, key_count + CALLS_MAX)
        restart(table, "in the history", member, key_count)
        took_s = compact_s(member)
        restart(table, "kept by a pass", member, key_count)
        expect_keys(member, key_count)
        member.stop()
        member.start()
        table.note(f"The pass took {took_s:.1f} s. Without an index the member has {anonymous_mb(member):.0f} MB.")


def keys(table: Any, seconds: float, turns: int, scale: float) -> None:
    """The part of that name."""
    if shutil.which("etcd") is None:
        table.note("etcd is not installed: run `dev/deps bench`.")
    else:
        beside_etcd(table, seconds, turns)
    overwrites(table, OVERWRITTEN_SIZE * scale)
    index(table, int(MANY_KEYS * scale))
