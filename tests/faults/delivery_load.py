"""The jobs of a fault test: two producers, and every kind of consumer with a reader of its own. Retention frees only
what all of them have handled."""

import os
import signal
import subprocess
import sys

import delivery_check
from delivery_check import READERS
from machine import GRPC_PORT, HTTP_PORT, run, set_up, until

HERE = os.path.dirname(os.path.abspath(__file__))
STUCK_S = 120
ROOM_SIZE = 148 << 20  # that a backlog fills: one more segment, the space that stays free, and some dead letters
DELIVERIES = {"take": "in_flight=8 attempts=1 dead_letter=dead", "grpc_take": "in_flight=4", "http_take": "in_flight=4"}


class Load:
    """The clients."""

    def __init__(self, harness):
        self.harness, self.folder = harness, f"{harness.folder}/delivery"
        self.clients = []  # (kind, process)
        os.mkdir(self.folder)

    def begin(self):
        harness = self.harness
        script = ["mkdir -p jobs dead", "echo bytes=1MiB > jobs/retention"]
        for reader in READERS:
            script += [f"mkdir -p jobs/readers/{reader}", f"echo 1 > jobs/readers/{reader}/keep"]
        script += [f"echo {text} > jobs/readers/{reader}/delivery" for reader, text in DELIVERIES.items()]
        set_up("there are queues", "; ".join([f"cd {harness.machines[0].mount}", *script]))
        mounts = [machine.mount for machine in (*harness.machines, harness.elsewhere)]
        for kind in ("producer", "producer", "take", "take", "http_take", *READERS):
            port = {"grpc": GRPC_PORT, "http": HTTP_PORT}.get(kind[:4])
            where = [f"{machine.address}:{port}" for machine in harness.machines] if port else mounts
            command = [sys.executable, "-B", f"{HERE}/delivery_client.py", kind,
                       ",".join(harness.dice.sample(where, len(where))), self.folder, str(len(self.clients) + 1),
                       str(harness.options.seed), harness.programs[1], f"{harness.folder}/app"]
            self.clients.append((kind, subprocess.Popen(command, stdin=subprocess.DEVNULL, start_new_session=True)))

    def ask(self, path):
        """What any member shows."""
        for kind, process in self.clients:
            if process.poll():
                raise AssertionError(f"the client {kind} ended with status {process.returncode}")
        return self.harness.dice.choice(self.harness.members()).ask(path)

    def await_rise(self, path, old):
        """Gives the number in a file, once that is above an old one."""
        return until(lambda: (new := int(self.ask(path) or 0)) > old and new, STUCK_S, f"{path} passes {old}")

    def await_consumers(self):
        """Each reader keeps moving until it has passed the present end of the log."""
        end = self.await_rise("jobs/next", 0)
        for reader in READERS:
            place = 0
            while place < end:
                place = self.await_rise(f"jobs/readers/{reader}/offset", place)

    def backlog(self):
        """A fault: the consumers rest until jobs, some of them poison, fill all disks. Only they can free these."""
        self.await_consumers()
        members = self.harness.members()
        first = self.harness.dice.choice((None, *members))  # is full before the others, and falls behind
        for machine in members:
            machine.fill(ROOM_SIZE // 2 if machine is first else ROOM_SIZE)
        run("touch", f"{self.folder}/flood")
        until(lambda: os.path.exists(f"{self.folder}/full"), STUCK_S, "the disks are full")
        os.unlink(f"{self.folder}/flood")
        self.await_consumers()
        self.await_rise("jobs/next", self.await_rise("jobs/next", 0))
        os.unlink(f"{self.folder}/full")
        for machine in members:
            machine.empty()

    def converge(self):
        """The producers end, and the consumers get to the end."""
        run("touch", f"{self.folder}/stop")
        until(lambda: all(process.poll() == 0 for kind, process in self.clients if kind == "producer"), STUCK_S,
              "the producers of jobs end")
        until(lambda: self.harness.agree("jobs"), STUCK_S, "all members show the same jobs")
        self.await_consumers()
        for kind, process in self.clients:
            if kind.startswith("grpc"):  # clog ends, and the client reads what is still in the pipe
                os.killpg(process.pid, signal.SIGINT)
                process.wait(STUCK_S)
            elif kind != "producer":
                process.kill()
        until(lambda: self.harness.agree("dead"), STUCK_S, "all members show the same dead letters")
        run("timeout", str(STUCK_S), "dd", f"if={self.harness.members()[0].mount}/dead/stream", "bs=1M",
            f"of={self.folder}/dead")

    def judge(self):
        """The count of broken promises."""
        return delivery_check.judge(self.folder)
