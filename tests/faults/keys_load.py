"""The keys of a fault test: clients of every interface change a compacted log, while one pass follows the other."""

import json
import os
import subprocess
import sys
import time

import keys_check
from keys_client import LOG, STUCK_S
from machine import GRPC_PORT, HTTP_PORT, run, set_up, until

HERE = os.path.dirname(os.path.abspath(__file__))
KINDS = ("mount", "mount", "elsewhere", "http", "grpc")
LONG_S = 100  # a longer run has twice as many, so that some go on while others wait at a faulty member


class Load:
    """The clients."""

    def __init__(self, harness):
        self.harness, self.folder = harness, f"{harness.folder}/keys"
        self.clients = []  # (kind, process)
        os.mkdir(self.folder)

    def follow_members(self):
        """Tells the clients where the members are now. Fails if a client has."""
        self.running()
        members, elsewhere = self.harness.members(), [self.harness.elsewhere.mount]
        mounts = [machine.mount for machine in members]
        http, grpc = ([f"{machine.address}:{port}" for machine in members] for port in (HTTP_PORT, GRPC_PORT))
        with open(f"{self.folder}/places.new", "w", encoding="utf-8") as file:
            json.dump({"mount": mounts, "elsewhere": elsewhere, "audit": mounts + elsewhere, "http": http,
                       "passes": http, "grpc": grpc}, file)
        os.rename(f"{self.folder}/places.new", f"{self.folder}/places")

    def start(self, kind):
        command = [sys.executable, "-B", f"{HERE}/keys_client.py", kind, self.folder, str(len(self.clients) + 1),
                   str(self.harness.options.seed), f"{self.harness.folder}/app"]
        self.clients.append((kind, subprocess.Popen(command, stdin=subprocess.DEVNULL)))

    def begin(self):
        log = f"{self.harness.machines[0].mount}/{LOG}"
        set_up("there is a compacted log", f"mkdir -p {log}; echo 1 > {log}/compact")
        until(lambda: self.harness.agree(LOG), STUCK_S, "all members know it")
        self.follow_members()
        run("touch", *(f"{self.folder}/{name}" for name in ("begun", "cuts", "surprises")))
        for kind in ("passes", *KINDS * (2 if self.harness.options.seconds > LONG_S else 1)):
            self.start(kind)

    def running(self):
        """The kinds of the clients that have not ended. Fails if one has failed."""
        for kind, process in self.clients:
            if process.poll():
                raise AssertionError(f"the client of keys {kind} ended with status {process.returncode}")
        return [kind for kind, process in self.clients if process.returncode is None]

    def pass_count(self):
        """Of those that a client has seen the end of, and that have moved the log's beginning."""
        with open(f"{self.folder}/cuts", encoding="ascii") as file:
            return len(set(file.read().split()) - {"0"})

    def has_changed(self, number, since):
        """Whether a change of a client has succeeded that started after that time."""
        path = f"{self.folder}/{number}.history"
        return os.path.exists(path) and any(one.changes() and one.start > since for one in keys_check.load(path))

    def converge(self):
        """Changes and passes succeed again. Then the clients end, and every member must show the right keys, from an
        index that it has built after the last pass."""
        since, passes = time.monotonic_ns(), self.pass_count()
        for number, (kind, _) in enumerate(self.clients, 1):
            until(lambda: self.running() and (self.pass_count() > passes if kind == "passes" else
                                              self.has_changed(number, since)), STUCK_S, f"keys work again: {kind}")
        run("touch", f"{self.folder}/stop")
        until(lambda: not self.running(), STUCK_S, "the clients of keys end")
        for machine in self.harness.members():
            machine.stop()
            machine.start()
        self.start("audit")
        until(lambda: not self.running(), STUCK_S, "all keys are read at every mount")

    def judge(self):
        """The count of broken promises."""
        with open(f"{self.folder}/surprises", encoding="utf-8") as file:
            surprises = file.read().splitlines()
        print(f"{self.pass_count()} passes of compaction; {len(surprises)} errors that no fault explains",
              *surprises[:keys_check.SHOWN_MAX], sep="\n  ")
        return len(surprises) + keys_check.judge(self.folder)
