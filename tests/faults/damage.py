"""Damage at one member must not cost an acknowledged record.

    damage.py BUILD [--seed S] [--only PATTERN]... [--list] [--verbose] [--parallel N]

Three members are killed in each of several states (damage_states.py). Each case (damage_cases.py) takes a copy of their
disk, damages the victim's files, and starts the members in a bad order. damage_check.py judges what they answer.

A case is named STATE:FILE:PARTS:KIND:ORDER, and --only takes a pattern as in the shell, such as 'cut:vote:*'. Each
state also has a case without damage, which shows that clogd does not notice the copy.
"""

import argparse
import collections
import concurrent.futures
import contextlib
import copy
import fnmatch
import multiprocessing
import os
import random
import re
import sys

import damage_cases
import damage_check
import harness
import losses
import store_bytes
from damage_client import Client
from damage_cluster import WAIT_S, Cluster, enter_own_namespaces, last_store
from damage_states import STATES, build_state
from machine import PORT, run, until

from member import await_events  # machine has put it on the search path

# How many appends the members that start first may fail, before the next one starts. Each waits for a leader
# for several election timeouts.
CHANCES, CHANCES_ON_PROBATION, CHANCE_S = 4, 2, 2
REPORTS_MAX = 5
# Each connection between members breaks after 100 kB.
SHORT_CONNECTIONS = f"""table ip short {{
    set flows {{ type inet_service . inet_service; flags dynamic; }}
    chain output {{
        type filter hook output priority 0
        tcp dport {PORT} add @flows {{ tcp sport . tcp dport quota over 100 kbytes }} reject with tcp reset
        tcp sport {PORT} add @flows {{ tcp sport . tcp dport quota over 100 kbytes }} reject with tcp reset
    }}
}}
"""

# `early`: an append was acknowledged before the good copy started. `lost`: ambiguous damage has cost a record.
# `vague`: the victim has refused to start, and named only the damaged file's folder.
Result = collections.namedtuple("Result", "case outcome early lost vague broken report")


class Trial:
    """One case."""

    def __init__(self, state, case, cluster):
        self.state, self.case, self.cluster = state, case, cluster
        self.client, self.history = cluster.client, cluster.client.history
        self.victim, self.good, self.stale = (cluster.members[i] for i in (state.victim, state.good, state.stale))
        self.running = []
        self.refused = self.early = self.ambiguous = False
        self.required, self.forbidden = set(), set()
        if case.kind == "none":
            self.forbidden = {"probation", *damage_check.REPAIRS}
        elif case.file == last_store(state.files):
            self.classify()

    def classify(self):
        """Decides from the bytes what this damage to the last store may cost, and what the victim must log."""
        written = self.state.files[self.case.file]
        before = self.state.older[-1].get(self.case.file, b"")
        damaged = damage_cases.damaged(written, self.case.pages)
        self.ambiguous = damage_check.is_ambiguous(before, written, damaged, self.case.kind == "unreadable")
        self.required = damage_check.required_events(written, damaged, self.ambiguous)
        if self.ambiguous:
            self.history.doubt(store_bytes.newest_mark(written).next_offset)
        # Damage that hides only records, with their terms known, must not cost availability.
        if fnmatch.fnmatchcase(self.case.name, "*:store:record.body*:bit:*"):
            self.forbidden = {"probation"}

    def damage(self):
        path = f"{self.victim.data}/{self.case.file}"
        for at, page in self.case.pages.items():
            if self.case.kind == "unreadable":
                losses.spoil(self.cluster, path, at)
                if losses.is_readable(path, at):
                    raise AssertionError(f"{path} can still be read at {at}")
            else:
                with open(path, "r+b") as file:
                    os.pwrite(file.fileno(), page, at)
                    os.fsync(file.fileno())

    def start(self, *members):
        for member in members:
            if member is self.victim and self.refused:
                continue
            if member.try_start():
                self.running.append(member)
            elif member is self.victim and self.case.kind != "none" and self.names_the_damage():
                self.refused = True
            else:
                raise AssertionError(f"no start: {member.name} exits with status {member.process.returncode}")

    def names(self, file):
        """Whether the victim has exited with a message about this file or folder."""
        return self.victim.process.returncode > 0 and f"{self.victim.data}/{file}:" in self.victim.said()

    def names_the_damage(self):
        """If the files of the log do not fit together, a member cannot always tell which of them is wrong."""
        return self.names(self.case.file) or self.case.file.startswith("log/") and self.names("log")

    def check_running(self):
        for member in self.running:
            if member.process.poll() is not None:
                raise AssertionError(f"exit: {member.name} has ended with status {member.process.returncode}")

    def give_chances(self, chances=CHANCES):
        """Lets the running members elect a leader and accept an append, if they will, and reads their logs."""
        if self.refused:
            return
        for chance in range(chances):
            if chance >= CHANCES_ON_PROBATION and self.victim.has_logged("probation"):
                break
            if self.client.append(self.running[chance % len(self.running)], 100, seconds=CHANCE_S):
                self.early = True
                break
        self.read_all()

    def read_all(self):
        """Side by side, because a member without a leader waits before it answers."""
        with concurrent.futures.ThreadPoolExecutor() as threads:
            list(threads.map(self.client.read, self.running))

    def wait(self, condition, what):
        """Ends early once a promise is broken for good."""
        def over():
            self.check_running()
            return any(damage_check.contradictions(self.history)) or condition()
        until(over, WAIT_S, what)

    def has_all(self, member):
        answer = self.client.read(member)
        return answer and all(answer.records.get(offset) == digest for offset, digest in self.history.acknowledged)

    def converge(self):
        if self.refused and not self.state.elects:
            # The good copy is one of two voters. It has no majority, but must serve its records.
            self.wait(lambda: self.has_all(self.good), "the good copy serves all records")
            self.running.clear()
        for member in self.running:
            self.wait(lambda: self.client.append(member, 100), f"{member.name} accepts an append")
        for member in self.running:
            self.wait(lambda: (answer := self.client.read(member)) and damage_check.is_complete(answer),
                      f"{member.name} serves its whole log")
        if not self.refused:
            self.wait(lambda: all(self.client.status(member).get("health") == "ok" for member in self.running),
                      lambda: f"all are healthy: {[self.client.status(one).get('health') for one in self.running]}")

    def go(self):
        broken = []
        try:
            self.damage()
            ORDERS[self.case.order](self)
            self.converge()
        except AssertionError as error:
            broken.append(re.sub(r"^waited \d+ s in vain", "no progress", str(error)))
        if broken or any(damage_check.contradictions(self.history)):
            self.read_all()
        await_events(self.victim.process)
        broken += damage_check.breaches(self.history, [member.name for member in self.running], self.history.trimmed)
        events = self.victim.events()
        if not self.refused:
            broken += damage_check.event_breaches(events, self.required, self.forbidden)
        return Result(self.case, damage_check.outcome(events, self.refused, self.ambiguous), self.early,
                      self.history.lost_doubtful(), self.refused and not self.names(self.case.file), broken,
                      self.cluster.report())


# ---- The orders in which the members start ----

def good_last(trial):
    trial.start(trial.victim, trial.stale)
    if trial.case.kind == "none" and trial.state.elects:
        until(lambda: trial.client.append(trial.stale, 100), WAIT_S, "two undamaged members accept an append")
    trial.give_chances()
    trial.start(trial.good)


def alone_first(trial):
    """The victim may take itself for the only voter."""
    trial.start(trial.victim)
    trial.give_chances(CHANCES_ON_PROBATION)
    trial.start(trial.stale)
    trial.give_chances()
    trial.start(trial.good)


def good_briefly(trial):
    """The good copy leads while no large message gets through, and dies once the victim has reacted to it."""
    run("nft", "-f", "-", feed=SHORT_CONNECTIONS)
    try:
        trial.start(trial.good, trial.stale)
        until(lambda: trial.good.has_logged("leading"), WAIT_S, "the good copy leads")
        trial.start(trial.victim)
        until(lambda: trial.refused or trial.victim.has_logged("log_cut", "log_mended", "probation"), 2 * WAIT_S,
              "the victim cuts or repairs its log")
        if not trial.refused:
            # A cut is logged before it is on the disk. If the victim keeps its entries, this gives it a while.
            trial.client.append(trial.victim, 100, seconds=CHANCE_S)
        # The others restart too, so that nothing arrives that is left in the good copy's sockets.
        for member in (trial.good, trial.victim, trial.stale):
            member.kill()
        trial.running.clear()
    finally:
        run("nft", "delete", "table", "ip", "short")
    good_last(trial)


ORDERS = {order.__name__: order for order in (good_last, alone_first, good_briefly)}


# ---- The run ----

BUILT = {}  # the states by name, which the processes for the cases inherit


def run_case(build, case):
    state = BUILT[case.state]
    client = Client(copy.deepcopy(state.history), 2)
    with Cluster(build, f"{harness.SPACE}/case{os.getpid()}", client, state.image) as cluster:
        return Trial(state, case, cluster).go()


def processes(count):
    return concurrent.futures.ProcessPoolExecutor(count, multiprocessing.get_context("fork"), enter_own_namespaces)


def choose(options):
    """Builds the states, and gives their cases."""
    names = [name for name in STATES if any(fnmatch.fnmatchcase(name, one.split(":")[0]) for one in options.only)]
    with processes(options.parallel) as pool:
        for future in [pool.submit(build_state, name, options.build, harness.SPACE) for name in names]:
            BUILT[future.result().name] = future.result()
    cases = [case for state in BUILT.values() for case in damage_cases.cases(state, options.seed)]
    for pattern in options.only:
        if not fnmatch.filter([case.name for case in cases], pattern):
            sys.exit(f"no case matches '{pattern}'")
    chosen = [case for case in cases
              if case.kind == "none" or any(fnmatch.fnmatchcase(case.name, one) for one in options.only)]
    # A member retries an unreadable page for a while, so these cases take longest.
    return sorted(chosen, key=lambda case: case.kind != "unreadable")


def print_table(title, results, key):
    print(f"\n{title:20}" + "".join(f"{column:>10}" for column in ("cases", *damage_check.OUTCOMES, "failed")))
    for name in dict.fromkeys(map(key, results)):
        rows = [result for result in results if key(result) == name]
        counts = [sum(row.outcome == outcome for row in rows) for outcome in damage_check.OUTCOMES]
        failed = sum(bool(row.broken) for row in rows)
        print(f"{name:20}" + "".join(f"{count:10}" for count in (len(rows), *counts, failed)))


def summarize(results):
    failed = [result for result in results if result.broken]
    for result in failed[:REPORTS_MAX]:
        print(f"\n==== {result.case.name}\n{result.report}")
    print_table("state", results, lambda result: result.case.state)
    print_table("kind", results, lambda result: result.case.kind)
    print_table("", results, lambda _: "all")
    print(f"\n{sum(result.early for result in results)} cases accepted an append before the good copy started")
    print(f"{sum(result.lost for result in results)} ambiguous cases lost the records of the last write")
    print(f"{sum(result.vague for result in results)} refusals to start named only the folder of the damaged file")
    promises = collections.Counter(name for result in failed
                                   for name in {text.split(":")[0].split(" at ")[0] for text in result.broken})
    print(f"{len(failed)} cases failed", *(f"{count:6} {name}" for name, count in promises.most_common()), sep="\n")
    return 1 if failed else 0


def trial(options):
    run("mount", "--make-rprivate", "/")
    run("mount", "-t", "tmpfs", "-o", "size=90%", "space", harness.SPACE)
    cases, results = choose(options), []
    if options.list:
        print(*sorted(case.name for case in cases), sep="\n")
        return 0
    with processes(options.parallel) as pool, contextlib.ExitStack() as stack:
        stack.callback(pool.shutdown, wait=False, cancel_futures=True)
        for future in [pool.submit(run_case, options.build, case) for case in cases]:
            results.append(result := future.result())
            if result.broken or options.verbose:
                print(f"{'FAILED' if result.broken else 'passed'} {result.case.name}: {result.outcome}",
                      *result.broken, sep="\n  ", flush=True)
            if options.verbose > 1:
                print(result.report)
    return summarize(results)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=os.path.abspath)
    parser.add_argument("--seed", type=int, default=os.environ.get("CLOG_SEED", random.SystemRandom().getrandbits(31)))
    parser.add_argument("--only", action="append", metavar="PATTERN", help="run only the cases that match")
    parser.add_argument("--list", action="store_true", help="only print the names of the cases")
    parser.add_argument("--verbose", action="count", default=0, help="print each outcome; twice: also the events")
    parser.add_argument("--parallel", type=int, default=24, metavar="N", help="cases at a time")
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    options.only = options.only or ["*"]
    if not options.inside:
        print(f"seed {options.seed}", flush=True)
        return harness.enter([*sys.argv, "--seed", str(options.seed)]).wait()
    return trial(options)


if __name__ == "__main__":
    sys.exit(main())
