"""Everyday commands, and the round trips that each may take. The test `trips` holds them, and `bench/run trips` prints
them. In a script, $n is a number that no earlier run has had."""

import itertools
import os
import subprocess
from typing import NamedTuple

TLS_TRIPS = 1
KEYS = 2000
numbers = itertools.count()

FILL = f"""
mkdir cfg many jobs; echo 1 > cfg/compact; echo 1 > many/compact; echo a > cfg/keys/key
seq 100 > jobs/lines; mkdir jobs/readers/r
seq -f many/keys/key-%012g {KEYS} | xargs -P 8 -n 250 touch
"""
TEXT, SHORT = (f"mkdir new$n; seq -f %099g {count} | clog append --lines --log new$n" for count in (40000, 3000))


class Case(NamedTuple):
    what: str
    script: str
    most: tuple  # for each place
    before: str = ":"


# In the top folder of a mount: at the leader, at a follower, and on a `clog mount`.
ON_MOUNTS = (
    Case("`echo >> append`", "echo a >> append", (1, 1, 2)),
    Case("`cat key`", "cat cfg/keys/key", (1, 1, 2)),
    Case("`echo > key`, a new one", "echo a > cfg/keys/new$n", (2, 2, 4)),
    Case("`echo > key`", "echo a > cfg/keys/key", (2, 2, 4)),
    Case("`echo >> key`", "echo a >> cfg/keys/key", (3, 3, 6)),
    Case("`cp file key`", "cp /etc/passwd cfg/keys/key", (4, 4, 8)),
    Case("create with O_EXCL", "echo a | dd of=cfg/keys/new$n conv=excl status=none", (3, 4, 6)),
    Case("`flock key true`", "flock cfg/keys/key true", (2, 3, 4)),
    Case("`rm key`", "rm cfg/keys/new$n", (3, 3, 6), "echo a > cfg/keys/new$n"),
    Case("write and `mv`", "echo a > cfg/keys/key.tmp; mv cfg/keys/key.tmp cfg/keys/key", (10, 10, 20),
         "cat cfg/keys/key"),
    Case("`sed -i`", "sed -i s/a/b/ cfg/keys/key", (7, 8, 14), "cat cfg/keys/key"),
    Case("`cat stream`, 4 MB", "cat new$n/stream", (2, 2, 8), TEXT),
    Case("awk, the same", "awk 'END { exit NR != 40000 }' new$n/stream", (2, 2, 9), TEXT),
    Case("sed, the same", "sed -n '$p' new$n/stream", (2, 2, 9), TEXT),
    Case("Python, the same", "/usr/bin/python3 -c 'for line in open(0): pass' < new$n/stream", (2, 2, 9), TEXT),
    Case("`cat stream`, 300 KB", "cat new$n/stream", (2, 2, 5), SHORT),
    Case("bash's `read`, the same", "while read -r; do :; done < new$n/stream", (2, 2, 6), SHORT),
)

# A listing asks again each second, so these depend on the machine's speed.
LISTINGS = (
    Case(f"`ls -l`, {KEYS:,} keys", "ls -l many/keys", (40, 40, 40)),
    Case("`find -ls`, the same", "find many/keys -ls", (40, 40, 40)),
    Case("`ls -l` beside a writer", "while :; do echo a > many/keys/key-000000000$((RANDOM % 900 + 100)); done & "
         "ls -l many/keys; kill $!", (40, 40, 40)),
)


def command(words, before=":", most=2):
    return Case(f"`clog {words}`", f"echo a | clog {words} 2>&1", (most,), before)


# Between clog and its server, after the handshakes of TCP and TLS.
COMMANDS = tuple(command(*case) for case in (
    ("append",), ("append --lines --log jobs",), ("read jobs 0",), ("read jobs 0..",), ("tail jobs",),
    ("read jobs --since 1h",),
    ("key get key --log cfg",), ("key list --log cfg",), ("key put key --log cfg",),
    ("key put new$n --if-absent --log cfg",), ("key put key --append --log cfg",), ("key remove new$n --log cfg",),
    ("key rename old new$n --log cfg", "clog key put old a --log cfg"), ("key locks --log cfg",),
    ("key rename old new$n --no-replace --log cfg", "clog key put old a --log cfg"),
    ("status",), ("status jobs",), ("log list",), ("log create new$n",), ("log remove new$n", "clog log create new$n"),
    ("trim jobs 0",), ("trim new$n --all", "clog log create new$n"), ("retain jobs --age 7d",),
    ("reader list jobs",), ("reader create jobs/new$n",), ("reader move jobs/r first",), ("reader delivery jobs/r",),
    ("reader holders jobs/r",), ("reader resume jobs/r",),
    ("reader remove jobs/new$n", "clog reader create jobs/new$n"),
    ("topic list",), ("topic show jobs",), ("group list",), ("member list",),
    ("token list",), ("acl show",), ("compression",), ("queue list",), ("reader list --all",),
    # These make several requests, one after the other.
    ("log create new$n --compact", ":", 3),
    ("key lock key --log cfg -- true", ":", 4), ("read jobs --reader r -n 1", ":", 6), ("queue create new$n", ":", 13),
))


class Counter:
    """Runs scripts with the `clog` that lies beside the clogd under test, at a server with TLS."""

    def __init__(self, lockstep, server, tls):
        self.lockstep = lockstep
        self.variables = os.environ | {"PATH": os.path.dirname(os.environ["CLOGD"]) + ":" + os.environ["PATH"],
                                       "CLOG_SERVER": server, "CLOG_TLS": tls}

    def run(self, script, folder):
        subprocess.run(["bash", "-ec", script], cwd=folder, env=self.variables, stdout=subprocess.DEVNULL, check=True)

    def least(self, case, folder, ports, tries, enough=0):
        """The least count of so many tries, or the first that is at most `enough`."""
        counts = []
        while len(counts) < tries and not (counts and counts[-1] <= enough):
            self.variables["n"] = str(next(numbers))
            self.run(case.before, folder)
            counts.append(self.lockstep.count(case.script, ports, cwd=folder, env=self.variables,
                                              stdout=subprocess.DEVNULL))
        return min(counts)
