"""Others that keep a record on three members, beside clog's three, in turns: Redis that syncs each record and waits for a
replica, etcd, and NATS JetStream, which by default does not sync before it answers. Debian's redis-server, etcd and nats-server."""

import contextlib
import os
import re
import socket
import subprocess
import tempfile
import urllib.request

from appends import Load
from members import program, say, until

REDIS_PORT, NATS_PORT, ROUTE_PORT, ETCD_PORT, ETCD_PEER_PORT = 17380, 17390, 17394, 17400, 17404
SYNCED_APART = 100
NEWER_NATS = "/opt/clog-tests/nats/usr/sbin/nats-server"  # from dev/deps bench
NATS_SERVER = NEWER_NATS if os.path.exists(NEWER_NATS) else "nats-server"
NATS = """server_name: n{number}
listen: 127.0.0.1:{port}
jetstream {{ store_dir: "{folder}"{more} }}
cluster {{ name: bench, listen: 127.0.0.1:{route}, routes: [{routes}] }}
"""
STREAM = b'{"name":"bench","subjects":["bench"],"storage":"file","num_replicas":3,"retention":"limits"}'


class Peer:
    """A server's process."""

    def __init__(self, *command):
        self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                                        stderr=subprocess.DEVNULL)


class PeerLoad(Load):
    """Turns of bench_peer."""

    generator = "peer"


@contextlib.contextmanager
def servers(commands):
    """Runs them."""
    peers = [Peer(*command) for command in commands]
    try:
        yield peers
    finally:
        for peer in peers:
            peer.process.terminate()
        for peer in peers:
            peer.process.wait(20)


@contextlib.contextmanager
def redis(folder):
    """A primary and two replicas. They spend no time on snapshots or on rewriting their files."""
    commands = []
    for number in range(3):
        data = tempfile.mkdtemp(dir=folder)
        commands.append(["redis-server", "--port", str(REDIS_PORT + number), "--dir", data, "--appendonly", "yes",
                         "--appendfsync", "always", "--save", "", "--auto-aof-rewrite-percentage", "0"])
        if number > 0:
            commands[-1] += ["--replicaof", "127.0.0.1", str(REDIS_PORT)]
    with servers(commands) as peers:
        until(lambda: answers("redis", REDIS_PORT, 100, 1, 0.01), 30, "Redis answers with a replica's word")
        yield peers


def answers(*arguments):
    """Whether a short use of bench_peer succeeds. A server that is not ready may say nothing at all."""
    try:
        return subprocess.run([program("peer"), *map(str, arguments)], stdout=subprocess.DEVNULL,
                              stderr=subprocess.DEVNULL, check=False, timeout=3).returncode == 0
    except subprocess.TimeoutExpired:
        return False


@contextlib.contextmanager
def etcd(folder):
    """Three members; the one that leads is the first of what is given, and has an address."""
    def url(port, number):
        return f"http://127.0.0.1:{port + number}"
    everyone = ",".join(f"n{number}={url(ETCD_PEER_PORT, number)}" for number in range(3))
    commands = [["etcd", "--name", f"n{number}", "--data-dir", tempfile.mkdtemp(dir=folder),
                 "--listen-client-urls", url(ETCD_PORT, number), "--advertise-client-urls", url(ETCD_PORT, number),
                 "--listen-peer-urls", url(ETCD_PEER_PORT, number),
                 "--initial-advertise-peer-urls", url(ETCD_PEER_PORT, number), "--initial-cluster", everyone,
                 "--quota-backend-bytes", str(8 << 30)] for number in range(3)]
    with servers(commands) as peers:
        for number, peer in enumerate(peers):
            peer.address = f"127.0.0.1:{ETCD_PORT + number}"
        until(etcd_leader, 30, "an etcd leads")
        yield sorted(peers, key=leads, reverse=True)


def etcd_leader() -> str:
    """The address of the etcd that says that it leads, or an empty text."""
    for address in (f"127.0.0.1:{ETCD_PORT + number}" for number in range(3)):
        with contextlib.suppress(OSError), urllib.request.urlopen(f"http://{address}/metrics", timeout=3) as metrics:
            if b"\netcd_server_is_leader 1\n" in metrics.read():
                return address
    return ""


def leads(peer):
    """Whether that etcd does."""
    return peer.address == etcd_leader()


@contextlib.contextmanager
def nats(folder, synced=False):
    """Three servers, and a stream in three copies; its leader is the first of what is given, and has an address. Those
    that sync each record have other ports."""
    port, route = NATS_PORT + SYNCED_APART * synced, ROUTE_PORT + SYNCED_APART * synced
    routes = ", ".join(f"nats://127.0.0.1:{route + number}" for number in range(3))
    commands = []
    for number in range(3):
        data = tempfile.mkdtemp(dir=folder)
        with open(data + "/config", "w", encoding="ascii") as file:
            file.write(NATS.format(number=number, port=port + number, folder=data, route=route + number,
                                   routes=routes, more=", sync_interval: always" * synced))
        commands.append([NATS_SERVER, "-c", data + "/config"])
    with servers(commands) as peers:
        for number, peer in enumerate(peers):
            peer.address = f"127.0.0.1:{port + number}"
        peers.insert(0, peers.pop(until(lambda: stream_leader(port), 60, "NATS has a stream with a leader")[0]))
        yield peers


def nats_syncs_in_groups():
    """Whether the installed version is a fair peer with sync_interval: always. Older ones sync each record alone."""
    return tuple(map(int, re.search(r"(\d+)\.(\d+)", say(NATS_SERVER, "--version")).groups())) >= (2, 15)


def stream_leader(port):
    """Creates the stream unless it exists. Gives the number of the server that leads it, in a list that may be empty."""
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port), 2) as server:
        server.sendall(b'CONNECT {"verbose":false}\r\nSUB made 1\r\nPUB $JS.API.STREAM.CREATE.bench made %d\r\n%s\r\n'
                       % (len(STREAM), STREAM))
        answer = next((line for line in server.makefile("rb") if line.startswith(b"{")), b"")
        return [int(number) for number in re.findall(rb'"leader":"n(\d)"', answer)]
    return []
