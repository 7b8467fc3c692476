"""The loggers of a fault test: two at each mount write to the file `buffered` of one log. FAULTS has the
faults that matter most to lines that wait in a mount."""

import collections
import json
import os
import signal
import subprocess
import sys
import time

import buffered_check
import stores
from machine import ask, run, until

HERE = os.path.dirname(os.path.abspath(__file__))
LOG = "daemons"
STUCK_S = 120


def events(server, name):
    """How often a mount's processes have logged an event."""
    with open(f"{server.folder}/said", "rb") as said:
        return said.read().count(f"event={name} ".encode())


class Load:
    """The clients, and what happens to their mounts."""

    def __init__(self, harness):
        self.harness, self.folder = harness, f"{harness.folder}/buffered"
        self.clients = []                    # (server, process)
        self.mounts = []                     # the rows that buffered_check.py describes
        self.losses = collections.Counter()  # mount -> its events buffered_lost at the last look
        self.looked = 0                      # when that was
        os.mkdir(self.folder)

    def servers(self):
        return [*self.harness.members(), self.harness.elsewhere]

    def begin(self):
        log = f"{self.harness.machines[0].mount}/{LOG}"
        until(lambda: ask("mkdir", "-p", log) is not None, STUCK_S, "there is a log for loggers")
        self.follow_members()

    def follow_members(self):
        """Starts loggers at the mounts that have none."""
        served = [server for server, _ in self.clients]
        for server in [server for server in self.servers() if server not in served] * 2:
            command = [sys.executable, "-B", f"{HERE}/buffered_client.py", f"{server.mount}/{LOG}", server.name,
                       self.folder, str(len(self.clients) + 1), str(self.harness.options.seed)]
            self.clients.append((server, subprocess.Popen(command, stdin=subprocess.DEVNULL)))

    def running(self):
        """The mounts whose loggers have not ended. Fails if a logger has failed."""
        for server, process in self.clients:
            if process.poll():
                raise AssertionError(f"a logger at {server.name} ended with status {process.returncode}")
        return [server.name for server, process in self.clients if process.returncode is None and not server.departed]

    def look(self):
        """Notes which mounts have reported a loss, and which have no lines waiting. True if none has any."""
        start, empty = time.monotonic_ns(), []
        for server in self.servers():
            if "clog_buffered_bytes 0" in (ask("cat", f"{server.mount}/status/metrics") or "").splitlines():
                empty.append((server.name, "empty", start, time.monotonic_ns()))
            losses = events(server, "buffered_lost")
            if losses > self.losses[server.name]:
                self.mounts.append((server.name, "lost", self.looked, time.monotonic_ns()))
            self.losses[server.name] = losses
        self.mounts += empty
        self.looked = start
        return len(empty) == len(self.servers())

    def converge(self):
        """Each logger uses a file without an error and ends. Then no line waits any longer."""
        run("touch", f"{self.folder}/stop")
        until(lambda: not self.running(), STUCK_S, lambda: f"the loggers at {self.running()} end")
        for _, process in self.clients:
            process.kill()  # those of removed members
            process.wait(STUCK_S)
        until(self.look, STUCK_S, "no mount has buffered lines")
        until(lambda: self.harness.agree(LOG), STUCK_S, "all members show the same lines")

    def judge(self):
        """The count of broken promises. The members have stopped."""
        for machine in self.harness.machines:
            self.mounts += [(machine.name, "down", *times) for times in machine.downs()]
        with open(f"{self.folder}/mounts", "w", encoding="ascii") as file:
            file.writelines(json.dumps(row) + "\n" for row in self.mounts)
        stores.dump(f"{self.harness.options.build}/tests/faults/dump_log",
                    self.harness.dice.choice(self.harness.members()).data, f"{self.folder}/log", LOG)
        return buffered_check.judge(self.folder)


def isolate(harness):
    """Cuts any member off from the others, and gives it once lines wait in its mount."""
    machine = harness.dice.choice(harness.members())
    others = [other for other in harness.members() if other is not machine]
    machine.cut_from(others)
    for other in others:
        other.cut_from([machine])
    harness.wait(harness.dice.uniform(1, 3))
    return machine


def reconnect(harness, after_s=0):
    harness.wait(after_s)
    for machine in harness.members() + harness.outposts:
        machine.cut_from([])


def strand(harness):
    """A member is killed or stopped while it has no majority."""
    machine = isolate(harness)
    harness.dice.choice((machine.kill, machine.stop))()
    reconnect(harness)
    machine.start()


def reload(server, meanwhile=lambda: None):
    """Asks for a reload, and waits until it is done."""
    before = events(server, "mount_continued")
    server.process.send_signal(signal.SIGUSR2)
    meanwhile()
    until(lambda: events(server, "mount_continued") > before and server.shows(), STUCK_S, f"{server.name} reloads")


def reload_all(harness):
    """Each member and clog mount start their programs again, and keep their mounts."""
    for server in harness.buffered.servers() + harness.outposts:
        reload(server)


def reload_isolated(harness):
    """A member is asked to reload while it has no majority, and does so once it has one again."""
    reload(isolate(harness), meanwhile=lambda: reconnect(harness, after_s=harness.dice.uniform(1, 15)))


def hang_disks(harness):
    """Each fdatasync hangs, at one member or at all, for longer than an append waits."""
    members = harness.members()
    hung = members if harness.dice.random() < 0.5 else [harness.dice.choice(members)]
    tracers = [machine.slow_syncs(60_000) for machine in hung]
    harness.wait(harness.dice.uniform(11, 15))
    for tracer in tracers:
        tracer.terminate()
        tracer.wait(60)


FAULTS = {"strand": strand, "reload": reload_all, "reload_isolated": reload_isolated, "hang_disks": hang_disks}
