"""keys/ behaves like a folder of ext4, except as docs/reference/programs.md says.

    ext4.py CLOGD [Plain | OneMount | Renamed | HandOver | Remote | CutOff | Stale]

Each case (cases.py) runs in a folder of ext4, and in keys/ of a compacted log of its own. Status, output, names and
contents must be the same, and the log must have exactly the records that the case expects. A difference fails unless
the page lists it, and so does a row of the page that no longer holds.

CLOG_CASE=TEXT runs only the cases that contain the text.
"""

import codecs
import fnmatch
import os
import re
import reprlib
import shutil
import subprocess
import sys
import tempfile
import zlib
from concurrent.futures import ThreadPoolExecutor

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "system/lib"))

import apart  # noqa: E402
import cluster  # noqa: E402
import faults  # noqa: E402,F401
import member  # noqa: E402
import races  # noqa: E402,F401
import shells  # noqa: E402,F401
import tools  # noqa: E402,F401
import unit_user  # noqa: E402
import watching  # noqa: E402,F401
from caller_setting import KNOWS_NAMES, ROOT, SEES_FILES, UNSEEN  # noqa: E402
from cases import ASPECTS, CASES, OLD, SHELLS, differences  # noqa: E402
from effort import in_turn, thorough  # noqa: E402
from keys_folder import Keys  # noqa: E402
from remote_mount import RemoteMount  # noqa: E402
from run import Run  # noqa: E402
from wait import until  # noqa: E402

AT_ONCE = 4
PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
RENAMED = ("dash bash busybox zsh ksh mksh sed vi cp mv install rsync tar git rm touch tee cat dd flock tail "
           "python3").split()
CHOSEN = os.environ.get("CLOG_CASE", "")
BRIEF = reprlib.Repr()
BRIEF.maxstring = BRIEF.maxother = 70
BRIEF.maxlist = BRIEF.maxdict = 12


class Programs:
    """The programs that scripts find. The `renamed` ones are copies under names that mean nothing to the mount."""

    def __init__(self, folder, renamed):
        self.path = f"{folder}:{PATH}"
        self.sources = HERE + "/programs"
        # busybox takes any name that does not begin so for one of its commands.
        self.names = {name: "busybox2" if name == "busybox" else "x" + codecs.encode(name, "rot13") for name in renamed}
        os.mkdir(folder)
        for name, other in self.names.items():
            shutil.copy(shutil.which(name, path=PATH), f"{folder}/{other}")
        os.symlink(shutil.which("node"), folder + "/node")
        subprocess.run(["go", "build", "-o", folder + "/threads-go", self.sources + "/threads.go"], check=True,
                       env=os.environ | {"GOCACHE": folder + "/cache", "GOPROXY": "off"})

    def named(self, script):
        return re.sub(r"(?<![\w./=-])\w+(?![\w./=-])", lambda word: self.names.get(word[0], word[0]), script)


def has_turn(case, examples):
    """dash and bash run every script, and all shells run the page's examples. At other scripts the rest take turns."""
    rest = SHELLS[2:]
    turn = zlib.crc32(case.script.encode())
    return case.script in examples or case.shell not in rest or case.shell in in_turn(rest, turn, len(rest))


def changes(files):
    """One record for each file that is not as it was at the start."""
    return [(name, files.get(name)) for name in sorted({"a", *files}) if files.get(name) != {"a": OLD}.get(name)]


def promised(case):
    """The outcome of a case that ext4 cannot run. Where a function judges the records, the script removes its files."""
    files = {"a": OLD} | ({} if callable(case.records) else dict(case.records))
    files = {name: value for name, value in files.items() if value is not None}
    return {"status": 0, "output": case.output, "names": [sorted(files)] * 2, "contents": [files] * 2}


def has_records(case, expected, found):
    if callable(expected):
        return expected(found)
    if case.records is None:
        found = sorted(found, key=lambda record: record[0])
    return len(found) == len(expected) and all(fnmatch.fnmatchcase(key, pattern) and value == wanted
                                               for (key, value), (pattern, wanted) in zip(found, expected))


def contrast(aspect, found, expected):
    if aspect == "output":
        begin = max(len(os.path.commonprefix([found, expected])) - 200, 0)
        found, expected = repr(found[begin:begin + 800]), repr(expected[begin:begin + 800])
    else:
        found, expected = BRIEF.repr(found), BRIEF.repr(expected)
    return f"\n{aspect:>12}: {found}\n{'expected':>12}: {expected}"


class Comparison:
    """Runs the cases. `keys` is at a follower and `other` at the leader, unless a variant has other mounts."""

    count = 2
    certificates = False
    election_ms = 5000
    limit_s = 200
    renamed = ()

    def conditions(self):
        """Whether each condition of the page holds here."""
        return {"always": True, "clogd is not root": not SEES_FILES,
                "the mount sees the caller": not UNSEEN,
                "clogd is not root, but sees the caller": not SEES_FILES and not UNSEEN,
                "the mount does not recognize the program": bool(self.renamed) or not KNOWS_NAMES}

    def mounts(self):
        return self.members[1].mount, self.members[0].mount

    def takes(self, case):
        return case.cut is None

    def at_pause(self, number):
        """All scripts that still run have paused for this time, counted from 0."""

    def make_scratch(self):
        """A folder in memory, with an ext4 in it."""
        self.scratch = os.path.realpath(self.enterContext(tempfile.TemporaryDirectory(prefix="clog-ext4.")))
        apart.run("mount", "-t", "tmpfs", "none", self.scratch)
        self.addCleanup(apart.run, "umount", "--lazy", self.scratch)
        os.mkdir(self.scratch + "/ext4")
        with open(self.scratch + "/image", "wb") as image:
            image.truncate(256 << 20)
        apart.run("mkfs.ext4", "-q", "-b", "4096", image.name)
        apart.run("mount", "-o", "loop", image.name, self.scratch + "/ext4")

    def run_all(self, runs, at_pause):
        for run in runs:
            self.addCleanup(run.end)
        with ThreadPoolExecutor(self.at_once(runs)) as pool:
            number = 0
            while runs := [run for run, paused in zip(runs, list(pool.map(Run.advance, runs))) if paused]:
                at_pause(number)
                number += 1

    def at_once(self, _):
        return AT_ONCE

    def on_ext4(self, cases):
        """What each case must give."""
        runs = {}
        for number, case in enumerate(cases):
            if case.output is None:
                os.mkdir(folder := f"{self.scratch}/ext4/{number}")
                runs[case] = Run(case, self.programs, f"{self.scratch}/plain{number}", folder, folder)
        self.run_all(list(runs.values()), lambda _: None)
        outcomes = [runs[case].outcome() if case in runs else promised(case) for case in cases]
        self.assertEqual([(str(case), outcome["output"]) for case, outcome in zip(cases, outcomes)
                          if outcome["status"] != 0 or "not found" in outcome["output"]], [], "these fail on ext4")
        return outcomes

    def in_keys(self, cases):
        """What each case gives."""
        here, there = self.mounts()
        with ThreadPoolExecutor(AT_ONCE) as pool:
            logs = list(pool.map(lambda number: Keys(here, f"case{number}").create(), range(len(cases))))
            others = [Keys(there, f"case{number}").folder for number in range(len(cases))]
            until(lambda: all(map(os.path.isdir, others)), what="the other mount has the logs")
            runs = [Run(case, self.programs, f"{self.scratch}/case{number}", logs[number].folder, others[number])
                    for number, case in enumerate(cases)]
            self.run_all(runs, self.at_pause)
            return list(pool.map(lambda run, log: run.outcome() | {"records": log.news()[1:]}, runs, logs))

    def judge(self, case, expected, found, listed):
        """Gives the row of the page that the case bears out, or what is wrong with it, or None."""
        expected["records"] = changes(expected["contents"][0]) if case.records is None else case.records
        aspects = {aspect for aspect in ASPECTS[:-1] if found[aspect] != expected[aspect]}
        if not has_records(case, expected["records"], found["records"]):
            aspects.add("records")
        for row in listed:
            if row.covers(case, self.conditions()) and row.aspects == aspects and found["status"] != "it hangs":
                if case.script != row.example or all(quote in found["output"] for quote in row.quotes):
                    return row
        return "".join(contrast(aspect, found[aspect], expected[aspect]) for aspect in sorted(aspects)) or None

    def test_keys_differ_from_ext4_only_as_listed(self):
        self.make_scratch()
        self.programs = Programs(self.scratch + "/bin", self.renamed)
        cases, listed = [case for case in CASES if self.takes(case) and CHOSEN in str(case)], differences()
        examples = {row.example for row in listed}
        cases = [case for case in cases if CHOSEN or has_turn(case, examples)]
        self.assertTrue(cases)
        self.assertEqual(examples - {case.script for case in CASES}, set(), "there are no such cases")
        self.assertEqual({case.like for case in CASES} - examples, {None}, "there are no such rows")
        verdicts = [self.judge(*three, listed) for three in zip(cases, self.on_ext4(cases), self.in_keys(cases))]
        failed = {}
        for case, verdict in zip(cases, verdicts):
            if isinstance(verdict, str):
                failed.setdefault(case.script + verdict, []).append(case.shell)
        failures = [f"{', '.join(names)}: {text}" for text, names in failed.items()]
        for row in listed:
            own = [verdict for case, verdict in zip(cases, verdicts) if case.script == row.example]
            if own and self.conditions()[row.condition] and row not in own:
                failures.append(f"programs.md lists a difference that does not occur so: {row.example}")
        if failures:
            self.fail(f"{len(failures)} failures in {len(cases)} cases\n" + "\n".join(failures))


class Plain(Comparison, cluster.ClusterTest):
    """All cases, with nothing but the setting (caller_setting.py) in their way."""


class OneMount(Comparison, cluster.ClusterTest):
    """`other` is the same mount as `keys`. This is for the setting unseen: there most closes return before their
    commit, and only their own mount waits for it."""

    def mounts(self):
        return self.members[1].mount, self.members[1].mount

    def takes(self, case):
        return super().takes(case) and not case.two_mounts and not (UNSEEN and case.needs_pids)


class Renamed(Comparison, cluster.ClusterTest):
    """The programs have other names, and `keys` is at the leader."""

    renamed = RENAMED

    def mounts(self):
        return super().mounts()[::-1]


class HandOver(Comparison, cluster.ClusterTest):
    """Both members start their program again at every pause."""

    election_ms = None

    def takes(self, case):
        return super().takes(case) and case.pauses() and (thorough() or case.shell.endswith("bash"))

    def at_pause(self, number):
        for one in self.members:
            one.hand_over()
            self.assert_told(one, "event=mount_continued", number + 1)
            self.wait_for_voters(self.count)


class Remote(Comparison, cluster.ClusterTest):
    """`keys` is in a `clog mount`. One shell stands for all."""

    def takes(self, case):
        return super().takes(case) and case.shell.endswith("bash")

    def add_member(self, number, *more):
        return super().add_member(number, "--grpc", f"{self.net}.{number}:8400", *more)

    def mounts(self):
        return RemoteMount(self, "--server", f"{self.net}.1:8400").mount, self.members[1].mount


class CutOff(Comparison, apart.ApartTest):
    """The member of `keys` loses the two others, and finds them again."""

    count = 3
    certificates = True
    election_ms = None
    options = ()

    def takes(self, case):
        return case.cut == self.options

    def add_member(self, number, *more):
        return super().add_member(number, *self.options, *more)

    def at_once(self, runs):
        return max(len(runs), 1)  # they wait for timeouts

    def at_pause(self, number):
        away = self.members[1]
        if number == 0:
            self.let_lead(self.members[0])
            away.cut()
            until(lambda: self.leader(away) is None, what="it has no leader")
        elif number == 1:
            away.mend()
            self.wait_for_voters(self.count)
            self.wait_for_equal_logs()


class Stale(CutOff):
    options = ("--stale-keys",)


if __name__ == "__main__":
    if ROOT:  # or main does it
        unit_user.open_device()  # for its mount namespace, which frees the loop device however the test ends
    member.main()
