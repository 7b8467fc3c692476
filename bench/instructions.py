"""Counts what the members execute for one append through the mount, with valgrind's callgrind.

Unlike a time, a count shows a small change, and the functions that cause it. It includes the work of timers, so compare
builds within one run. It leaves out the kernel's work, so system calls and readings of the clock are counted, too. The
data lie on tmpfs, as in the row tmpfs-mount.
"""

import collections
import contextlib
import os
import re
import subprocess
import tempfile
from typing import Any, Iterator

from appends import RECORD_SIZE
from members import Member, cluster, next_offset, say

APPENDS = 3000
FUNCTIONS_SHOWN = 15
Counts = collections.Counter[str]


class CountedMember(Member):
    """A member that runs under callgrind."""

    def command(self) -> list[str]:
        program, *arguments = super().command()
        stripped = self.folder + "/clogd"  # Debian's valgrind cannot read the debugging information of a newer compiler
        say("objcopy", "--strip-debug", program, stripped)
        return ["valgrind", "--quiet", "--tool=callgrind", "--collect-systime=yes", "--compress-strings=no",
                "--compress-pos=no", f"--callgrind-out-file={self.folder}/counts", stripped, *arguments]


@contextlib.contextmanager
def in_memory() -> Iterator[None]:
    """Temporary folders lie on tmpfs."""
    with tempfile.TemporaryDirectory(prefix="clog-bench.") as folder:
        say("mount", "-t", "tmpfs", "none", folder)
        before, tempfile.tempdir = tempfile.tempdir, folder
        try:
            yield
        finally:
            tempfile.tempdir = before
            say("umount", folder)


def append(member: Member, count: int) -> None:
    """One after the other."""
    with open(member.path("log", "append"), "ab", buffering=0) as file:
        for _ in range(count):
            file.write(b"x" * (RECORD_SIZE - 1) + b"\n")


def tell(member: Member, what: str) -> None:
    """Sends a command to the member's callgrind."""
    subprocess.run(["callgrind_control", what, str(member.process.pid)], capture_output=True, check=True)


def dumped(member: Member) -> tuple[Counts, Counts]:
    """The instructions and the system calls of each function, without those of the functions that it calls."""
    tell(member, "--dump")
    executed, called = Counts(), Counts()
    function, is_inclusive = "", False
    with open(member.folder + "/counts.1", encoding="utf-8") as lines:
        for line in lines:
            if line.startswith("fn="):
                function = re.sub(r"[.'@ ].*", "", line[3:].strip())
                function = "(without a name)" if function.startswith("0x") else function
            elif line[0].isdigit() and not is_inclusive:
                costs = [*map(int, line.split()), 0, 0]
                executed[function] += costs[1]
                called[function] += costs[2]
            is_inclusive = line.startswith("calls=")
    return executed, called


def count(build: str, appends: int) -> tuple[Counts, Counts]:
    """The same for all three members together."""
    os.environ["CLOGD"] = build
    with in_memory(), cluster(3, doors=True, kind=CountedMember) as members:
        append(members[0], appends // 10)
        for member in members:
            tell(member, "--zero")
        append(members[0], appends)
        assert next_offset(members[0]) == appends + appends // 10
        executed, called = zip(*map(dumped, members))
        return sum(executed, Counts()), sum(called, Counts())


def instructions(table: Any, builds: list[str], scale: float) -> None:
    """Beside another build, it also shows the functions that differ most."""
    appends = int(APPENDS * scale)
    results = [count(build, appends) for build in builds]
    table.title("what three members do for one append", "clogd", "instructions", "system calls", "clock readings")
    for build, (executed, called) in zip(builds, results):
        clock = called["clock_gettime"]  # which is a system call only under valgrind
        table.row(build, *(f"{total / appends:,.0f}" for total in (executed.total(), called.total() - clock, clock)))
    own = results[0][0]
    for build, (other, _) in zip(builds[1:], results[1:]):
        table.title("instructions for one append", "function", "this build", build)
        for function in sorted(own | other, key=lambda key: -abs(own[key] - other[key]))[:FUNCTIONS_SHOWN]:
            table.row(function, *(f"{counts[function] / appends:,.0f}" for counts in (own, other)))
