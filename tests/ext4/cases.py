"""What a case is, and the list of expected differences.

A case is a script. It runs in a folder of its own, which has:

    keys, other   the folder under test, as two members show it. It has the file `a`, which holds OLD
    text, big     files on another filesystem
    pause         a FIFO. A reader gets nothing, but waits while the test hands over or cuts a member off
    stuck         a FIFO that nobody writes

The shell has two more commands: `pause` reads that FIFO without a fork, and in bash `await COMMAND` repeats a command
until it succeeds.
"""

import dataclasses
import pathlib
import re

OLD, NEW = b"old\n", b"new\n"
TEXT = b"".join(b"line %d\n" % number for number in range(1, 1501))  # more than a buffer of stdio
BIG = TEXT * 20  # more than one request to the mount
SHELLS = ("dash", "bash", "busybox ash", "zsh", "ksh", "mksh")
PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/reference/programs.md"
ASPECTS = ("status", "output", "names", "contents", "records")

CASES = []


@dataclasses.dataclass(frozen=True, eq=False)
class Case:
    script: str
    # The records that it must append, as pairs of a pattern for the key and the value, which is None in a tombstone. Or
    # a function that judges them. By default each file that the script changes on ext4 gets one record.
    records: object = None
    shell: str = "bash"
    output: str = None  # given for a case that ext4 cannot run; its records then determine the files
    like: str = None  # the example under which the page lists its difference, if that is not its own script
    # The member of `keys` has these options, and is cut off from the first pause to the second.
    cut: tuple = None
    two_mounts: bool = False  # it gives another result if `other` is the same mount as `keys`
    needs_pids: bool = False  # it fails now and then if the mount cannot see its callers

    def pauses(self):
        return re.search(r"pause|threads-go|\$PROGRAMS", self.script) is not None

    def __str__(self):
        return f"{self.shell}: {self.script}"


def case(script, records=None, **more):
    CASES.append(Case(script, records, **more))


def in_shells(script, records=None, without=None, **more):
    """A case for each shell. $SH starts another shell of that kind."""
    for shell in SHELLS:
        if shell != without:
            case(script, records, shell=shell, **more)


def by_rename(temporary, value, key="a"):
    """The records of a program that writes a temporary file and renames it."""
    return [(temporary, value), (key, value), (temporary, None)]


def values(records, key):
    return [value for name, value in records if name == key]


def counts_to(last, key="n"):
    """Judges the records of a counter: it takes each value once, in order."""
    return lambda records: values(records, key) == [b"%d\n" % number for number in range(last + 1)]


@dataclasses.dataclass(frozen=True)
class Difference:
    """A row of the page's table."""

    example: str  # a case's script
    condition: str  # a key of Comparison.conditions
    aspects: frozenset  # exactly these differ
    quotes: tuple  # the example's output has these

    def covers(self, one, conditions):
        return self.example in (one.script, one.like) and conditions[self.condition]


def differences():
    section = PAGE.read_text(encoding="utf-8").split("### Differences from ext4\n")[1].split("\n#")[0]
    rows = [re.split(r"(?<!\\)\|", line)[1:-1] for line in section.splitlines() if line.startswith("|")][2:]
    return [Difference(example.strip().strip("`").replace("\\|", "|"), when.strip(),
                       frozenset(aspects.strip().split(", ")), tuple(re.findall('"(.*?)"', what)))
            for example, when, aspects, what in rows]
