"""The network of the benchmarks: a namespace of their own, and links with a delay and a bounded rate (delay.c)."""

import contextlib
import ctypes
import itertools
import os
import socket
import statistics
import subprocess
import time
from typing import Iterator

from members import program, say, shell

CLONE_NEWNET = 0x40000000
ROUND_TRIPS = 20
numbers = itertools.count(1)


def isolate() -> None:
    """Moves this process into a new network namespace, where all ports are free."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET) != 0:
        raise SystemExit(f"cannot create a network namespace: {os.strerror(ctypes.get_errno())}; bench/run needs root")
    say("ip", "link", "set", "lo", "up")


@contextlib.contextmanager
def delayed(round_trip_ms: float, mbit_s: int) -> Iterator[str]:
    """Gives NET. A program that listens at NET.0.N, for N from 1 to 3, is reached at NET.1.N, over the slow link."""
    number = next(numbers)
    net, device = f"10.{number}", f"delay{number}"
    command = [program("delay"), device, str(round(round_trip_ms * 500)), str(mbit_s)]
    with subprocess.Popen(["chrt", "--fifo", "1", *command], stdout=subprocess.PIPE) as process:
        try:
            if not process.stdout or not process.stdout.readline():
                raise SystemExit("bench_delay has not started")
            shell(f"for n in 1 2 3; do ip address add {net}.0.$n/16 dev {device}; done\n"
                  f"ip link set {device} txqueuelen 10000 up")
            yield net
        finally:
            process.terminate()


def round_trip_ms(net: str) -> float:
    """The median time that a byte takes over the link and back."""
    times = []
    with socket.create_server((f"{net}.0.2", 0)) as server:
        with socket.create_connection((f"{net}.1.2", server.getsockname()[1])) as near, server.accept()[0] as far:
            for _ in range(ROUND_TRIPS):
                begin = time.perf_counter()
                near.send(b"x")
                far.send(far.recv(1))
                near.recv(1)
                times.append((time.perf_counter() - begin) * 1000)
    return statistics.median(times)
