"""The loggers of a fault test that write to `spool/` of one log: some at each member, and at a `clog mount` on a
machine of its own. They belong to several users, beside a greedy one. Each spool lies on its machine's disk. FAULTS has
the faults that matter most to a spool."""

import collections
import contextlib
import json
import math
import os
import re
import signal
import subprocess
import sys
import time

import spool_check
import stores
from buffered_check import rows
from buffered_load import STUCK_S, events, reconnect
from harness import DISK_SIZE
from machine import SPOOL_SIZE, Outpost, ask, run, set_up, until
from spool_check import GREEDY_FILE, GREEDY_UID, LOG
from spool_greedy import CAPPED_LOG

HERE = os.path.dirname(os.path.abspath(__file__))
USERS = {"a.log": 0, "b.log": 61001, "c.log": 61001, GREEDY_FILE: GREEDY_UID}  # a machine has a logger for each
OUTPOST = 100  # the number of its machine


def flush(folder):
    """Syncs a folder and all in it, but not the member's data on the same disk."""
    for parent, _, names in os.walk(folder):
        for name in *names, ".":
            with contextlib.suppress(FileNotFoundError):  # a link that only holds a text, or a file that is done with
                handle = os.open(f"{parent}/{name}", os.O_RDONLY)
                os.fsync(handle)
                os.close(handle)


def losers(machine):
    """The users whose lines its spool has dropped."""
    with open(f"{machine.folder}/said", "rb") as said:
        return set(map(int, re.findall(rb"event=spool_lost .* uid=(\d+) ", said.read())))


class Load:
    """The clients, and what happens to their mounts."""

    def __init__(self, harness):
        self.harness, self.folder = harness, f"{harness.folder}/spool"
        self.clients = 0                      # how many were started
        self.loggers = {}                     # (machine, name) -> its latest process
        self.mounts = []                      # the rows that spool_check.py describes
        self.repeats = collections.Counter()  # machine -> its events spool_repeated at the last look
        self.looked = 0                       # when that was
        os.mkdir(self.folder)

    def machines(self):
        return self.harness.members() + self.harness.outposts

    def begin(self):
        harness = self.harness
        log = f"{harness.machines[0].mount}/{LOG}"
        until(lambda: ask("mkdir", "-p", log) is not None and harness.agree(LOG), STUCK_S, "there is a log for spools")
        capped = f"{harness.machines[0].mount}/{CAPPED_LOG}"
        set_up("there is a log for the greedy user", f"mkdir -p {capped}; echo cap=1MiB > {capped}/retention")
        outpost = Outpost(OUTPOST, harness.folder, harness.programs, DISK_SIZE, kafka=False)
        harness.outposts.append(outpost)
        outpost.add_spool()
        outpost.start(harness.members())
        self.start_loggers()

    def start_loggers(self):
        """On new machines, and in place of those that a fault has ended."""
        for machine in self.machines():
            if not machine.writers and "as requests" not in until(lambda: machine.ask("status/spool"), STUCK_S):
                self.mounts.append((machine.name, "passthrough", 0, math.inf))
            for name in USERS:
                if (machine, name) in self.loggers and self.runs(machine, name):
                    continue
                command = [sys.executable, "-B", *map(str, self.arguments(machine, name))]
                self.loggers[machine, name] = subprocess.Popen(command, stdin=subprocess.DEVNULL)
                machine.writers.append(self.loggers[machine, name])

    def arguments(self, machine, name):
        seed = self.harness.options.seed
        if name == GREEDY_FILE:
            first_size = 0 if losers(machine) else SPOOL_SIZE * 5 // 4
            return f"{HERE}/spool_greedy.py", machine.mount, self.folder, seed, first_size
        self.clients += 1
        return (f"{HERE}/spool_client.py", f"{machine.mount}/{LOG}", machine.name, self.folder, self.clients, seed,
                name, USERS[name])

    def runs(self, machine, name):
        """Whether a logger runs. Fails if it has failed."""
        status = self.loggers[machine, name].poll()
        if status not in (None, 0, -signal.SIGKILL, -signal.SIGTERM):
            raise AssertionError(f"the logger of {name} at {machine.name} ended with status {status}")
        return status is None

    def look(self):
        """Notes which mounts have reported a repeat."""
        start = time.monotonic_ns()
        for machine in self.harness.machines + self.harness.outposts:
            repeats = events(machine, f"spool_repeated log={LOG}")
            if repeats > self.repeats[machine]:
                self.mounts.append((machine.name, "repeated", self.looked, time.monotonic_ns()))
            self.repeats[machine] = repeats
        self.looked = start

    def after_fault(self):
        """Syncs the spool of each process that has ended without a power cut. Otherwise any later power cut would
        excuse the lines that this end has lost."""
        for machine in self.machines():
            ended = machine.lives[-1][1] if machine.lives else 0
            if ended > max([self.looked, *(end for _, end in machine.cuts)]):
                start = time.monotonic_ns()
                flush(machine.spool)
                self.mounts.append((machine.name, "flushed", start, time.monotonic_ns()))
        for machine in self.harness.machines:
            if machine.departed:
                machine.vacate()
        for outpost in self.harness.outposts:
            outpost.seeds = self.harness.members()
        self.look()
        self.start_loggers()

    def checker(self):
        """Of the run so far. Also writes the file `mounts`."""
        mounts = list(self.mounts)
        for machine in self.harness.machines + self.harness.outposts:
            mounts += [(machine.name, "down", *times) for times in machine.downs()]
            mounts += [(machine.name, "cut", *times) for times in machine.cuts]
            mounts += [(machine.name, "removed", 0, math.inf)] * machine.departed
            mounts += [(machine.name, "overflowed" if uid == GREEDY_UID else "crowded", 0, math.inf)
                       for uid in losers(machine)]
        with open(f"{self.folder}/mounts", "w", encoding="ascii") as file:
            file.writelines(json.dumps(row) + "\n" for row in mounts)
        return spool_check.Checker(rows(f"{self.folder}/*.history"), mounts)

    def has_enough(self):
        """Whether the loggers have made the calls that the checker expects of even the shortest run."""
        counts = self.checker().counts
        return all(counts[name] >= count for name, count in spool_check.LEAST.items())

    def stop(self):
        """Each logger will use a file without an error, and end."""
        until(self.has_enough, STUCK_S, "the loggers on spool/ get on")
        run("touch", f"{self.folder}/stop")

    def is_empty(self, machine):
        return "clog_spool_bytes 0" in (machine.ask("status/metrics") or "").splitlines()

    def converge(self):
        """Waits for the last lines. If some never come, the checker says more about them than a timeout would."""
        until(lambda: not any(self.runs(*key) for key in self.loggers), STUCK_S, "the loggers on spool/ end")
        checker, member = self.checker(), self.harness.members()[0]
        with contextlib.suppress(AssertionError):
            until(lambda: not checker.missing(self.bodies(member)), STUCK_S)
        until(lambda: ask("sh", "-c", f"echo yes > {member.mount}/{CAPPED_LOG}/compact") is not None, STUCK_S,
              "the greedy user's log is compacted, so that its lines stop waiting")
        for machine in self.machines():
            until(lambda: self.is_empty(machine), STUCK_S, f"the spool of {machine.name} is empty")
        until(lambda: self.harness.agree(LOG), STUCK_S, "all members show the same spooled lines")

    def bodies(self, member):
        """The log's records without their newlines. The last line keeps ask() from stripping the last record."""
        return (ask("sh", "-c", f"cat {member.mount}/{LOG}/stream && echo end") or "").encode().split(b"\n")

    def judge(self):
        """The count of broken promises. The members have stopped."""
        self.look()
        self.checker()
        stores.dump(f"{self.harness.options.build}/tests/faults/dump_log",
                    self.harness.dice.choice(self.harness.members()).data, f"{self.folder}/log", LOG)
        return spool_check.judge(self.folder)


def cut_power(machine):
    machine.lose_power()
    machine.kill()
    machine.restore_power()


def end_somehow(harness, machine):
    """A power cut, a crash or a stop. After the last two, loggers with passthrough go on, and may lose power later."""
    kind = harness.dice.choice(("cut", "cut", "kill", "stop"))
    harness.say(f"{kind} {machine.name}")
    if kind == "cut":
        return cut_power(machine)
    (machine.kill if kind == "kill" else machine.stop)()
    harness.wait(harness.dice.uniform(0, 2))
    if harness.dice.random() < 0.2:
        machine.lose_power()
        machine.restore_power()


def strand_spool(harness):
    """A machine hears no answers, so that it cannot know whether its last batch has arrived. Its process ends, and
    starts again while it is still cut off."""
    machine = harness.dice.choice(harness.spool.machines() + harness.outposts)
    machine.cut_from([other for other in harness.members() if other is not machine])
    harness.wait(harness.dice.uniform(0.5, 3))
    end_somehow(harness, machine)
    machine.start()
    harness.spool.start_loggers()
    reconnect(harness, after_s=harness.dice.uniform(0, 2))


def flicker(harness):
    """A machine's process ends several times, also while it still takes over the spool of the one before."""
    machine = harness.dice.choice(harness.spool.machines() + harness.outposts)
    for _ in range(harness.dice.randint(2, 4)):
        end_somehow(harness, machine)
        machine.start()
        harness.spool.start_loggers()
        harness.wait(harness.dice.choice((0, 0.3, 1.5)) * harness.dice.random())


FAULTS = {"strand_spool": strand_spool, "flicker": flicker}
