"""Judges one log of mixed.py by what its users were promised.

    mixed_check.py FOLDER

- A job ends as done, dead, or dropped by a limit that the user set and that clog counted. Every record is a job.
- A key's value changes only by a user's write, removal or expiry.
- A shipper of whole parts sends nothing twice.
- A refused command leaves nothing behind.

FOLDER has the log's `features`, the histories of its keys (keys_check.py), and `events`. Each line of that is a JSON
array of a kind, the time in ns, and these fields. A VALUE is a record's name, or null for a tombstone.

    sent START SIZE OUTCOME            an append has ended
    first OFFSET                       the log began there
    full SINCE                         a disk may have been full from that time until now
    taken OFFSET VALUE ASKED           by a worker, which had asked at that time
    handled OFFSET                     it is about to say ok
    done OFFSET                        that has succeeded
    dead OFFSET VALUE SIZE             a letter in the dead-letter log
    drained NEXT SKIPPED               the workers' reader is at the log's end
    shipped PART VALUE                 from the part that begins at that offset
    part_cut                           a member has logged this event for the log
    consumed OFFSET VALUE              by the Kafka group
    compared KIND WHAT EXPECTED FOUND  two states that must be the same, as before and after a refused command
    failed KIND SENTENCE               a user is stuck, or has got an error that no fault explains
    used FEATURE
"""

import collections
import glob
import json
import math
import sys

import keys_check
from features import AGE_S, BYTES_SIZE

RECORD_WEIGHT = 64  # bytes that a limit may count beside a value
CLOCK_NS = 100_000_000  # by which a member's time of an append may be early, because its loop caches the clock
LINE = "line"  # the VALUE of what the role long_lines appends
SHOWN_MAX = 3


def differences(expected, found, path=""):
    if isinstance(expected, dict) and isinstance(found, dict):
        for name in sorted({*expected, *found}):
            yield from differences(expected.get(name), found.get(name), f"{path}/{name}")
    elif expected != found:
        yield f"{path or 'it'} is {found!r:.200} instead of {expected!r:.200}"


class Checker:
    def __init__(self, features, events, operations):
        self.features, self.operations = set(features), operations
        self.events = collections.defaultdict(list)
        for kind, *fields in events:
            self.events[kind].append(fields)
        self.sent = sorted((start, end, size, outcome) for end, start, size, outcome in self.events["sent"])
        self.changes = {one.version: one for one in operations if one.changes() and one.version is not None}
        self.used = {feature for _, feature in self.events["used"]}
        self.complaints = collections.defaultdict(list)

    def complain(self, kind, sentence):
        self.complaints[kind].append(sentence)

    def expiry(self, born):
        """The earliest time at which the retention may drop a record that was appended after `born`."""
        by_age = born + AGE_S * 10**9 - CLOCK_NS if "age" in self.features else math.inf
        total = sum(size + RECORD_WEIGHT for *_, size in self.events["dead"]) if "redrive" in self.features else 0
        for start, end, size, outcome in self.sent if "bytes" in self.features else ():
            if outcome == "unknown" or outcome == "ok" and end >= born:
                total += size + RECORD_WEIGHT
            if total >= BYTES_SIZE:
                return min(start, by_age)
        return by_age

    def born(self, offset):
        """A time before the record's append."""
        return max((one.start for version, one in self.changes.items() if version <= offset), default=0)

    def needed_room(self, offset, gone):
        """Whether a pass may have had to make room for writers while the record was there."""
        return "compact" in self.features and ("cap" in self.features or any(
            since < gone and self.born(offset) < end for end, since in self.events["full"]))

    def may_drop(self, offset):
        """Whether a limit explains that a reader without keep has lost this record."""
        gone = min((when for when, first in self.events["first"] if first > offset), default=None)
        return gone is not None and (self.needed_room(offset, gone) or self.expiry(self.born(offset)) <= gone)

    def check_jobs(self):
        dead = collections.Counter(offset for _, offset, *_ in self.events["dead"])
        done = {offset: when for when, offset in reversed(self.events["done"])}
        for _, offset, _, asked in self.events["taken"]:
            if asked > done.get(offset, math.inf):
                self.complain("repeated", f"job {offset} came again after it was done")
        for offset, count in dead.items():
            if count + (offset in done) > 1:
                self.complain("repeated", f"job {offset} has ended twice, at least once as a dead letter")
        for _, end, skipped in self.events["drained"]:
            dropped = set(range(end)) - dead.keys() - {offset for _, offset in self.events["handled"]}
            for offset in sorted(dropped):
                if "keep" in self.features or not self.may_drop(offset):
                    self.complain("job_lost", f"job {offset} is neither done nor dead, and no limit has dropped it")
            if not len(dropped) <= skipped <= end - len({*done, *dead}):
                self.complain("miscounted", f"{len(dropped)} jobs were dropped, and clog has counted {skipped}")

    def check_records(self):
        """All users see the same value at an offset, and never one that was refused."""
        values = {version: one.value for version, one in self.changes.items()}
        written = {one.value for one in self.operations if one.action == "put" and one.outcome in ("ok", "unknown")}
        written |= {None} if "compact" in self.features else {None, LINE}
        for kind in ("taken", "dead", "consumed", "shipped"):
            for _, where, value, *_ in self.events[kind]:
                if value not in written:
                    self.complain("left_behind", f"{value} was refused or never sent, and is {kind} at {where}")
                elif kind != "shipped" and values.setdefault(where, value) != value:
                    self.complain("wrong_record", f"record {where} is {values[where]}, and is {kind} as {value}")

    def check_keys(self):
        operations, expiries = self.operations, {}
        if "redrive" in self.features:  # which gives a current value a new version
            operations = [one._replace(version=None) for one in operations]
        if "expire_keys" in self.features:
            expiries = {one.value: self.expiry(one.start) for one in operations if one.action == "put"}
            expiries[keys_check.UNSEEN] = min(expiries.values(), default=math.inf)
        checker = keys_check.Checker(operations, expiries)
        checker.check()
        for sentence in sum(checker.complaints.values(), []):
            self.complain("key_changed", sentence)

    def check_shipper(self):
        """A part may be cut only to let writers go on, and clog must say so."""
        def was_cut(when, part):
            return self.events["part_cut"] and ("cap" in self.features or self.needed_room(part - 1, when))
        counts = collections.Counter(value for when, part, value in self.events["shipped"]
                                     if value != LINE and not was_cut(when, part))
        if "redrive" in self.features:  # each letter that went back is a new record
            counts.subtract(value for _, _, value, _ in self.events["dead"])
        for value, count in counts.items():
            if count > 1 and "whole_parts" in self.features:
                parts = [part for _, part, other in self.events["shipped"] if other == value]
                self.complain("shipped_twice", f"{value} was shipped from the parts {parts}")

    def check_group(self):
        """It may miss only what the retention has dropped, or a later record of a compacted key has replaced."""
        if "group" not in self.features or not self.events["drained"]:
            return
        consumed = {offset: value for _, offset, value in self.events["consumed"]}
        compact = "compact" in self.features
        for offset, one in self.changes.items():
            if offset in consumed or offset >= self.events["drained"][0][1]:
                continue
            replaced = compact and (one.value and one.value in consumed.values() or any(
                other.key == one.key and other is not one and other.action != "get" and
                (other.outcome == "unknown" or other.changes() and other.end > one.start) for other in self.operations))
            if not replaced and not ((not compact or "expire_keys" in self.features) and self.may_drop(offset)):
                self.complain("group_missed", f"the group never got record {offset}, of the key {one.key}")

    def check(self):
        """Gives the count of broken promises."""
        for _, kind, what, expected, found in self.events["compared"]:
            for difference in differences(expected, found):
                self.complain(kind, f"{what}: {difference}")
        for _, kind, sentence in self.events["failed"]:
            self.complain(kind, sentence)
        if not self.events["drained"] and not self.events["failed"]:
            self.complain("stuck", "its users never came to an end")
        for check in (self.check_jobs, self.check_records, self.check_keys, self.check_shipper, self.check_group):
            check()
        return sum(map(len, self.complaints.values()))

    def report(self, log):
        counts = [f"{len(self.events[kind])} {kind}" for kind in ("done", "dead", "shipped", "consumed", "compared")]
        print(f"{log}: {len(self.operations)} operations on keys", *counts,
              *(f"{skipped} dropped" for *_, skipped in self.events["drained"]), sep=", ")
        for kind, sentences in self.complaints.items():
            print(f"broken in {log}: {kind}, {len(sentences)} times:", *sentences[:SHOWN_MAX], sep="\n  ")


def load(folder):
    with open(f"{folder}/features", encoding="ascii") as features, open(f"{folder}/events", "rb") as events:
        return Checker(json.load(features), map(json.loads, events),
                       [one for path in glob.glob(f"{folder}/*.history") for one in keys_check.load(path)])


if __name__ == "__main__":
    judge = load(sys.argv[1])
    broken = judge.check()
    judge.report(sys.argv[1])
    sys.exit(1 if broken else 0)
