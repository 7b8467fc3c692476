"""Loads over the network; the streams of gRPC; and the memory that connections take."""

import contextlib
import socket
import ssl
import struct
import subprocess

from appends import RECORD_SIZE, Load
from members import anonymous_mb, cluster, cpu_s, next_offset, program, say, until
from peers import REDIS_PORT

CALLS_MAX = 128  # that one connection of gRPC has in flight
WINDOWS = (256, 4096)
HELD = 1000
REFUSED = 10_000
SPARE_MB, SETTLE_S = 5, 12


class RpcLoad(Load):
    """Turns of bench_rpc."""

    generator = "rpc"

    def run(self, *arguments):
        """What the opening of the connections takes is not counted."""
        with subprocess.Popen([program("rpc"), *map(str, arguments)], stdout=subprocess.PIPE, text=True) as process:
            process.stdout.readline()
            cpu = cpu_s(self.members)
            said = process.stdout.readline()
            return said, cpu_s(self.members) - cpu


def load_by(kind, server, count, seconds, suffix=""):
    """One turn with so many records in flight. The server is the one that leads; Redis needs none. The suffix "-once"
    gives each record an id."""
    if kind == "mount":
        load, arguments = Load(), (server.path("log/append"), RECORD_SIZE, count)
    else:
        connections = -(-count // CALLS_MAX) if kind in ("grpc", "etcd") else 1 if kind == "nats" else count
        if kind in ("grpc", "http"):
            target = ("produce" if kind == "grpc" else "post") + suffix, getattr(server, kind), server.client
        else:
            target = kind, f"127.0.0.1:{REDIS_PORT}" if kind == "redis" else server.address, "-"
        load, arguments = RpcLoad(), (*target, RECORD_SIZE, count // connections, connections)
    load.turn(*arguments, seconds=seconds)
    return load


def streams(table, members, seconds, turns, count):
    """Many records in one call."""
    table.title("streams of gRPC and single records, 3 members under TLS", "what", "records/s", "p50 / p99 / p99.9 ms",
                "server CPU s per million")
    first = members[0]
    for window in WINDOWS:
        load = RpcLoad(members)
        for _ in range(turns):
            load.turn("stream", first.grpc, first.client, RECORD_SIZE, window, 1, seconds=seconds)
        table.row(f"ProduceStream, {window} outstanding", f"{load.rate():,.0f}", load.all_times(), load.cost())
    load = RpcLoad(members)
    for _ in range(turns):
        load.turn("read", first.grpc, first.client, RECORD_SIZE, 64, 1, seconds=seconds)
    table.row("Consume, 64 outstanding", f"{load.rate():,.0f}", load.all_times(), load.cost())
    count = min(count, next_offset(first))
    rates = [int(say(program("rpc"), "consume", first.grpc, first.client, count).split()[1]) for _ in range(turns)]
    table.row(f"ConsumeStream of {count:,} records", f"{sum(rates) / turns:,.0f}", "", "")


@contextlib.contextmanager
def held(*arguments):
    """Connections that are open and idle."""
    holder = subprocess.Popen([program("rpc"), *map(str, arguments)], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    try:
        if int(holder.stdout.readline() or 0) != arguments[-1]:
            raise AssertionError(f"{arguments} did not open its connections")
        yield
    finally:
        holder.stdin.close()
        holder.wait(20)
        holder.stdout.close()


@contextlib.contextmanager
def held_by_kafka(member):
    """The same for Kafka's protocol. Each has asked for the metadata once."""
    context = ssl.create_default_context(cafile=member.client + "/ca.pem")
    context.load_cert_chain(member.client + "/cert.pem", member.client + "/key.pem")
    host, port = member.kafka.split(":")
    with contextlib.ExitStack() as stack:
        for _ in range(HELD):
            link = stack.enter_context(context.wrap_socket(socket.create_connection((host, port)), server_hostname=host))
            link.sendall(struct.pack(">ihhihi", 14, 3, 1, 1, -1, -1))
            if not link.recv(4096):
                raise AssertionError("the member has closed a connection")
        yield


def settled_mb(member, before):
    """Its memory once what is free has been given back, as far as that happens soon."""
    with contextlib.suppress(AssertionError):
        until(lambda: anonymous_mb(member) < before + SPARE_MB, SETTLE_S)
    return anonymous_mb(member)


def memory(table, member):
    """What connections take of a member."""
    table.title("anonymous memory of a member under TLS, MB", "connections", "before", "with them", "KB for each",
                "afterwards")
    for name, holding in (("Kafka", held_by_kafka(member)), ("gRPC", held("hold", member.grpc, member.client, HELD)),
                          ("HTTP", held("hold-post", member.http, member.client, HELD))):
        before = anonymous_mb(member)
        with holding:
            full = anonymous_mb(member)
        table.row(f"{HELD:,} idle of {name}", f"{before:.1f}", f"{full:.1f}", f"{(full - before) * 1000 / HELD:.0f}",
                  f"{settled_mb(member, before):.1f}")
    for name, address in (("gRPC", member.grpc), ("HTTP", member.http)):
        before = anonymous_mb(member)
        say(program("rpc"), "refused", address, "-", REFUSED)
        table.row(f"{REFUSED:,} refused by {name}, which they do not speak TLS to", f"{before:.1f}", "", "", f"{settled_mb(member, before):.1f}")


def rpc(table, seconds, turns, count):
    """All of it."""
    with cluster(3, doors=True) as members:
        memory(table, members[0])
        streams(table, members, seconds, turns, count)
