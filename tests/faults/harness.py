"""What run.py and mixed.py share: a cluster of real members, the course of a run, and its options.

A run has mount, network and process namespaces of its own. Whatever becomes of it, the kernel ends its processes and
takes down its mounts, loops and networks.
"""

import argparse
import glob
import os
import random
import shutil
import signal
import subprocess
import sys
import time

import nemesis
from machine import Machine, run, until

from effort import spare_allocations  # machine has put it on the search path

DISK_SIZE = 1 << 30
SPACE = "/mnt"  # a disk in memory goes there, in the test's own namespace


class Harness:
    """The cluster. A subclass adds clients, by the methods that go() and nemesis.trouble() call."""

    faults = nemesis.FAULTS

    def __init__(self, options):
        self.options = options
        self.dice = random.Random(options.seed)
        self.folder = f"{SPACE}/run"
        self.programs = (f"{options.build}/cmd/clogd", f"{options.build}/cmd/clog", f"{self.folder}/ca")
        self.machines, self.clients, self.elsewhere = [], [], None
        self.member_options = []  # more for clogd
        self.spools = False  # whether members have one
        self.outposts = []  # machines without a member
        self.results = []  # the names in its folder that --keep copies
        self.begun = time.monotonic()
        run("mount", "--make-rprivate", "/")
        run("mount", "-t", "tmpfs", "run", "/run")
        run("mount", "-t", "tmpfs", "-o", "size=90%", "space", SPACE)
        os.mkdir(self.folder)
        run(self.programs[1], "cert", "init", self.programs[2], "--cluster", "faults")
        run("ip", "link", "add", "bridge", "type", "bridge")
        run("ip", "link", "set", "bridge", "up")
        run("ip", "address", "add", "10.99.0.254/24", "dev", "bridge")
        run(self.programs[1], "cert", "client", self.programs[2], "app", "--out", f"{self.folder}/app")

    def say(self, text):
        """With the time since the beginning."""
        print(f"{time.monotonic() - self.begun:7.2f} {text}", flush=True)

    def wait(self, seconds):
        """Lets time pass."""
        nemesis.wait(seconds)

    def members(self):
        """Machines whose member is, or is meant to be, in the cluster."""
        return [machine for machine in self.machines if not machine.departed]

    def add_machine(self):
        """A machine more, whose member joins."""
        machine = Machine(len(self.machines) + 1, self.folder, self.programs, DISK_SIZE, self.options.kafka)
        machine.options = self.member_options
        if self.spools:
            machine.add_spool()
        seeds = self.members()
        self.machines.append(machine)
        machine.start(seeds)
        return machine

    def start_members(self):
        for _ in range(self.options.members):
            self.add_machine()
        until(lambda: self.voters() == self.options.members, 120, "all members vote")

    def voters(self):
        """How many vote by what a member says that can be asked."""
        for machine in self.members():
            roles = [machine.ask(f"cluster/{other.name}/role") for other in self.members()]
            if None not in roles:
                return roles.count("voter")
        return 0

    def leader(self):
        """The machine whose member leads by its own word, or None."""
        for machine in self.members():
            if machine.process and not machine.stopped and machine.ask(f"cluster/{machine.name}/state") == "leader":
                return machine
        return None

    def agree(self, log):
        """Whether all members show the same end of a log."""
        ends = {machine.ask(f"{log}/next") for machine in self.members()}
        return len(ends) == 1 and None not in ends

    def verify(self):
        """Whether the stopped members' data is whole."""
        command = [self.programs[1], "verify", *(machine.data for machine in self.members())]
        return subprocess.run(command, check=False).returncode == 0

    def go(self):
        """All of it. Gives the exit status."""
        self.failovers = []  # (when, the leader's name)
        status = 1
        try:
            self.begin()
            counts = nemesis.trouble(self)
            self.say("trouble is over: " + ", ".join(f"{kind} {count}" for kind, count in sorted(counts.items())))
            self.converge()
            status = 1 if self.finish() else 0
        finally:
            if status != 0:
                self.tell_all()
                self.abort()
            if self.options.keep:
                self.keep()
        return status

    def tell_all(self):
        """What the members said last."""
        for machine in [*self.machines, *self.outposts, *([self.elsewhere] if self.elsewhere else [])]:
            path = f"{machine.folder}/said"
            if os.path.exists(path):
                print(f"---- {machine.name} said:")
                subprocess.run(["tail", "-n", "40", path], check=False)
                sys.stdout.flush()

    def keep(self):
        """Copies what there is for who wants to look."""
        for machine in self.machines + self.outposts:
            target = f"{self.options.keep}/{machine.name}"
            os.makedirs(target, exist_ok=True)
            shutil.copy(f"{machine.folder}/said", target)
            subprocess.run(["cp", "-a", *glob.glob(f"{machine.disk}/*/"), target], check=False)
        for name in self.results:
            subprocess.run(["cp", "-a", f"{self.folder}/{name}", self.options.keep], check=False)


def names(known):
    """The type of an option that lists some of these names, or says "none"."""
    def parse(text):
        listed = [] if text == "none" else text.split(",")
        if unknown := [name for name in listed if name not in known]:
            raise argparse.ArgumentTypeError(f"'{unknown[0]}' is not one of {', '.join(known)}")
        return listed
    return parse


def parser(description, faults):
    """With the options of every run."""
    made = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    made.add_argument("build", type=os.path.abspath)
    made.add_argument("--seconds", type=int, default=0, help="of trouble; without it, each kind of fault comes once")
    drawn = os.environ.get("CLOG_SEED", random.SystemRandom().getrandbits(31))
    made.add_argument("--seed", type=int, default=int(drawn))
    made.add_argument("--members", type=int, default=3)
    made.add_argument("--faults", type=names(faults), default=list(faults), help="only these kinds, or none")
    made.add_argument("--keep", type=os.path.abspath)
    made.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    return made


def enter(arguments, **streams):
    """Starts a script in namespaces of its own, and gives the process. A signal ends both it and the caller."""
    spare_allocations()
    child = subprocess.Popen(["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc",
                              sys.executable, "-B", *arguments, "--inside"], **streams)

    def end(*_):
        child.kill()
        sys.exit(1)

    signal.signal(signal.SIGTERM, end)
    signal.signal(signal.SIGINT, end)
    return child
