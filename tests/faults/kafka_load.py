"""Kafka's part of a fault test (run.py --kafka): a topic, idempotent producers, a group of three consumers, and a
visitor that removes topics."""

import os
import subprocess
import sys
import time

import kafka_check
from kafka_check import GROUP, PARTITIONS, log_name
from machine import KAFKA_PORT, ask, run, until

HERE = os.path.dirname(os.path.abspath(__file__))
KINDS = ("producer",) * 2 + ("consumer",) * 3 + ("visitor",)
STUCK_S = 120
TAIL_SIZE = 20_000  # bytes of a history that are looked at for progress


class Load:
    """The clients, which hear all members."""

    def __init__(self, harness):
        self.harness, self.folder = harness, f"{harness.folder}/kafka"
        self.clients = []  # (kind, history, process)
        self.longest_s = 0.0
        os.mkdir(self.folder)

    def begin(self):
        """The group's readers exist from the start, so that a consumer never has a reason for a reset."""
        harness, mount = self.harness, self.harness.machines[0].mount
        for partition in reversed(range(PARTITIONS)):
            reader = f"{mount}/{log_name(partition)}/readers/{GROUP}"
            until(lambda path=reader: ask("mkdir", "-p", path) is not None, STUCK_S, f"there is {reader}")
        brokers = ",".join(f"{machine.address}:{KAFKA_PORT}" for machine in harness.machines)
        for number, kind in enumerate(KINDS, 1):
            history = f"{self.folder}/{number}.history"
            with open(history, "wb"):
                pass
            command = [sys.executable, "-B", f"{HERE}/kafka_client.py", kind, brokers, f"{harness.folder}/app", history,
                       str(number), str(harness.options.seed), f"{self.folder}/stop.{kind}"]
            self.clients.append((kind, history, subprocess.Popen(command, stdin=subprocess.DEVNULL)))
        self.await_progress()

    def idle_since(self, since):
        """The clients and partitions that have not got on since then."""
        idle = {f"{kind} in partition {partition}" for kind in KINDS[:-1] for partition in range(PARTITIONS)}
        for number, (kind, history, process) in enumerate(self.clients, 1):
            if process.poll() is not None:
                raise AssertionError(f"Kafka's {kind} {number} ended with status {process.returncode}")
            with open(history, "rb") as file:
                file.seek(max(0, os.path.getsize(history) - TAIL_SIZE))
                events = [kafka_check.parse(line.decode()) for line in file.read().split(b"\n")[1:-1]]
            busy = {f"{kind} in partition {partition}" for when, what, partition, *_ in events
                    if when > since and what in ("acknowledged", "committed", "visited")}
            idle = idle - busy if busy else idle | {f"{kind} {number}"}
        return idle

    def await_progress(self):
        """Every client gets on, and every partition is written, read and committed."""
        since = time.monotonic_ns()
        try:
            until(lambda: not self.idle_since(since), STUCK_S, "Kafka's clients get on")
        except AssertionError as error:
            raise AssertionError(f"{error}; stuck: {', '.join(sorted(self.idle_since(since)))}") from None
        self.longest_s = max(self.longest_s, (time.monotonic_ns() - since) / 1e9)

    def end(self, ending):
        """Those of a kind."""
        with open(f"{self.folder}/stop.{ending}", "wb"):
            pass
        for kind, _, process in self.clients:
            if kind == ending and process.wait(STUCK_S) != 0:
                raise AssertionError(f"Kafka's {kind} ended with status {process.returncode}")

    def converge(self):
        """The producers end, the group gets to the end, and each member's mount gives its records to the checker."""
        self.await_progress()
        self.end("producer")
        self.end("visitor")
        for partition in range(PARTITIONS):
            name = log_name(partition)
            for machine in self.harness.members():
                run("timeout", str(STUCK_S), "dd", f"if={machine.mount}/{name}/stream", "bs=1M",
                    f"of={self.folder}/{machine.name}.{partition}.stream")
            until(lambda log=name, at=machine: at.ask(f"{log}/readers/{GROUP}/lag") == "0", STUCK_S,
                  f"the group has committed all of {name}")
        self.end("consumer")
        self.harness.say(f"Kafka's clients always got on within {self.longest_s:.1f} s")

    def judge(self):
        """The count of broken promises."""
        return kafka_check.judge(self.folder)
