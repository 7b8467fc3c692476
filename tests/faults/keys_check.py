"""Decides whether what the clients of a compacted log were told is linearizable.

    keys_check.py FOLDER

FOLDER has a file CLIENT.history for each client, with an Operation on each line, as a JSON array.

Linearizability is local, so each key is searched by itself. The search goes through the ends of the operations in time,
and keeps every state that some legal order of them can have reached. It is exact, and two things keep it small:

- No two puts have the same value. So a change with an unknown outcome has happened if somebody has read its value.
- Any other such change is a *ghost*: it may happen at any time after its start, or never. The search uses a ghost only
  right before an operation that is illegal without it. That loses no order, because a ghost can always come later.

Versions are offsets, so the order must also be that of the versions, as far as anybody has learnt them.

Where keys expire, a value may also vanish, at any time from its expiry on.
"""

import collections
import glob
import json
import math
import sys
from typing import NamedTuple

ANY, NONE, SOME = "any", "none", "some"  # conditions, in place of a version
UNSEEN = "unseen"  # the value of a ghost
SHOWN_MAX, CONTEXT = 5, 12  # complaints of a kind; operations before an illegal one


class Operation(NamedTuple):
    way: str  # the interface
    place: str  # the member, or the mount
    key: str
    action: str  # get, put or remove
    condition: int | str
    start: int  # ns
    end: int
    outcome: str  # ok, mismatch (the condition did not hold), refused or unknown
    value: str | None  # a name for the bytes that were put or got. None: the key is absent
    version: int | None  # of that value or the tombstone, if the answer has it

    def changes(self):
        return self.action != "get" and self.outcome == "ok"


class State(NamedTuple):
    """Of one key, after some order of operations."""

    value: str | None = None
    floor: int = -1  # the highest known version so far
    early: frozenset = frozenset()  # the operations in that order that have not ended yet
    ghosts: frozenset = frozenset()  # that it has used


class Search:
    """For one key."""

    def __init__(self, versions, expiries):
        self.versions = versions  # value -> version
        self.expiries = expiries
        self.states = {State()}
        self.running = set()
        self.ghosts = collections.defaultdict(list)  # (value, condition) -> those that have started, which are alike

    def holds(self, condition, value):
        if condition in (NONE, SOME):
            return (value is None) == (condition == NONE)
        return condition in (ANY, self.versions.get(value))

    def allows(self, one, value):
        if one.action == "get":
            return one.value == value
        return self.holds(one.condition, value) == (one.outcome == "ok")

    def allows_expired(self, one, value):
        return self.expiries.get(value, math.inf) <= one.end and self.allows(one, None)

    def prepared(self, state, one):
        """The states in which an operation is legal: this one, or what expiry or a ghost makes of it."""
        if self.allows(one, state.value):
            yield state
            return
        if self.allows_expired(one, state.value):
            yield state._replace(value=None)
            return
        for (value, condition), alike in self.ghosts.items():
            value = None if self.allows_expired(one, value) else value
            if self.holds(condition, state.value) and self.allows(one, value):
                if ghost := next((ghost for ghost in alike if ghost not in state.ghosts), None):
                    yield state._replace(value=value, ghosts=state.ghosts | {ghost})

    def after(self, state, one):
        for value, floor, early, ghosts in self.prepared(state, one):
            if not one.changes():
                yield State(value, floor, early | {one}, ghosts)
            elif one.version is None or one.version > floor:
                yield State(one.value, max(floor, one.version or 0), early | {one}, ghosts)

    def start(self, one):
        if one.outcome == "unknown":
            self.ghosts[one.value and UNSEEN, one.condition].append(one)
        else:
            self.running.add(one)

    def end(self, one):
        """Gives whether any order is left."""
        stack, seen, reached = list(self.states), set(self.states), collections.defaultdict(set)
        while stack:
            state = stack.pop()
            if one in state.early:
                reached[state.value, state.floor, state.early - {one}].add(state.ghosts)
                continue
            new = {later for other in self.running - state.early for later in self.after(state, other)} - seen
            seen |= new
            stack += new
        self.running.remove(one)
        self.states = {State(*rest, used) for rest, sets in reached.items() for used in sets
                       if not any(other < used for other in sets)}
        return bool(self.states)


def events(operations):
    """(is the end, operation), by time. Operations that touch are concurrent."""
    timed = [(one.start, False, one) for one in operations]
    timed += [(one.end, True, one) for one in operations if one.outcome != "unknown"]
    return [event[1:] for event in sorted(timed, key=lambda event: event[:2])]


class Checker:
    """One run."""

    def __init__(self, operations, expiries=None):
        self.operations = operations
        self.expiries = expiries or {}  # value, or UNSEEN -> the earliest time at which it may expire
        self.complaints = collections.defaultdict(list)
        self.versions = {}
        self.late_count = 0  # of puts that happened although their outcome was unknown

    def learn_versions(self):
        """A value has one version, and a version one record."""
        owners = {}
        for one in self.operations:
            if one.outcome != "ok" or one.version is None:
                continue
            record = one.value or one
            if owners.setdefault(one.version, record) != record:
                self.complaints["version"].append(f"{one} has the version of {owners[one.version]}")
            if one.value and self.versions.setdefault(one.value, one.version) != one.version:
                self.complaints["version"].append(f"{one} also has the version {self.versions[one.value]}")

    def settled(self):
        """The operations that say something, completed by what the reads reveal."""
        first_read = {}
        for one in self.operations:
            if one.action == "get" and one.outcome == "ok" and one.value:
                first_read[one.value] = min(one.end, first_read.get(one.value, one.end))
        for one in self.operations:
            if one.action == "put" and one.outcome == "unknown" and one.value in first_read:
                one = one._replace(outcome="ok", end=max(one.start, first_read[one.value]))
                self.late_count += 1
            if one.outcome in ("ok", "mismatch") or one.outcome == "unknown" and one.action != "get":
                yield one._replace(version=self.versions.get(one.value, one.version))

    def check_order(self, operations):
        """A change gets a higher version than any that was known, of any key, when it started."""
        highest = -1
        for is_end, one in events([one for one in operations if one.outcome == "ok" and one.version is not None]):
            if is_end:
                highest = max(highest, one.version)
            elif one.changes() and one.version <= highest:
                self.complaints["order"].append(f"{one} started after version {highest} was known")

    def check_key(self, operations):
        search = Search(self.versions, self.expiries)
        for is_end, one in events(operations):
            if not is_end:
                search.start(one)
            elif not search.end(one):
                before = sorted((other for other in operations if other.start <= one.end), key=lambda one: one.start)
                lines = [f"no order explains {one}. The last ones that started before its end:", *before[-CONTEXT:]]
                self.complaints["illegal"].append("\n    ".join(map(str, lines)))
                return

    def check(self):
        """Gives the count of broken promises."""
        self.learn_versions()
        operations, by_key = list(self.settled()), collections.defaultdict(list)
        self.check_order(operations)
        for one in operations:
            by_key[one.key].append(one)
        for history in by_key.values():
            self.check_key(history)
        return sum(map(len, self.complaints.values()))

    def report(self):
        """Prints what it has seen and found."""
        print(f"checked {len(self.operations)} operations on {len({one.key for one in self.operations})} keys; "
              f"{self.late_count} puts with an unknown outcome were read")
        outcomes = collections.defaultdict(collections.Counter)
        for one in self.operations:
            condition = "version" if isinstance(one.condition, int) else one.condition
            for name in (f"by {one.way}", one.action + ("" if condition == ANY else f" if {condition}")):
                outcomes[name][one.outcome] += 1
        for name, counts in sorted(outcomes.items()):
            print(f"  {name}:", ", ".join(f"{count} {outcome}" for outcome, count in counts.most_common()))
        for kind, sentences in sorted(self.complaints.items()):
            print(f"{kind}, {len(sentences)} times:", *sentences[:SHOWN_MAX], sep="\n  ")


def load(path):
    """A client's operations, without one that it is writing just now."""
    with open(path, encoding="utf-8") as file:
        return [Operation(*json.loads(line)) for line in file if line.endswith("\n")]


def judge(folder):
    """Checks and reports. Gives the count of broken promises."""
    checker = Checker([one for path in glob.glob(f"{folder}/*.history") for one in load(path)])
    broken = checker.check()
    checker.report()
    print(f"{broken} promises broken in keys", flush=True)
    return broken


if __name__ == "__main__":
    sys.exit(1 if judge(sys.argv[1]) else 0)
