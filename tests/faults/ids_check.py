"""Judges the writers that retry blindly: each id must be in the log exactly once, where its answers said.

    ids_check.py FOLDER

A writer sends an id until it gets an answer, and notes that in its history as a JSON row:

    [id, the count of its records, the count of earlier tries, the offset or null, "repeated" or null]

A null stands for what the interface does not tell. The records of an id are the lines "ID NUMBER".
"""

import collections
import sys

import stores
from buffered_check import SHOWN_MAX, rows

LEAST = {"ids": 50, "repeats": 5}  # a run with fewer has not tested anything


def records_of(name, count):
    return [f"{name} {number}\n".encode() for number in range(count)]


class Checker:
    """Of the answers of all writers, each one's in order."""

    def __init__(self, answers):
        self.answers = answers
        self.counts = collections.Counter()
        self.complaints = collections.defaultdict(list)

    def check_records(self, name, count, places):
        """Gives the offset of an id's records if they are there once, and together."""
        found = [places.pop(record, []) for record in records_of(name, count)]
        if not all(found):
            self.complaints["lost"].append(f"{name} was acknowledged, and its records are at {found}")
        elif any(len(offsets) > 1 for offsets in found):
            self.complaints["doubled"].append(f"the records of {name} are at {found}")
        elif found != [[found[0][0] + number] for number in range(count)]:
            self.complaints["torn"].append(f"the records of {name} are at {found}")
        else:
            return found[0][0]
        return None

    def check(self, log):
        """Gives the count of broken promises."""
        places, offsets = collections.defaultdict(list), {}
        for offset, record in enumerate(log):
            places[record].append(offset)
        for name, count, tries, offset, repeated in self.answers:
            known = name in offsets
            if not known:
                offsets[name] = self.check_records(name, count, places)
            if None not in (offset, offsets[name]) and offset != offsets[name]:
                self.complaints["offset"].append(f"{name} got the offset {offset}, and is at {offsets[name]}")
            if repeated is True and tries == 0 or repeated is False and known:
                self.complaints["told"].append(f"after {tries} tries, {name} was answered with repeated={repeated}")
            self.counts["repeats" if known else "ids"] += 1
            self.counts["ids that were retried"] += not known and tries > 0
            self.counts["retries that found their first try"] += not known and repeated is True
        self.complaints["foreign"] += [f"{record!r} at {at} has no answer" for record, at in places.items()]
        self.complaints["idle"] += [f"the run has too few {name}" for name in LEAST if self.counts[name] < LEAST[name]]
        return sum(map(len, self.complaints.values()))

    def report(self):
        """Prints what it has seen and found."""
        print("checked for retriers:", ", ".join(f"{name} {count}" for name, count in sorted(self.counts.items())))
        for kind, sentences in sorted(self.complaints.items()):
            if sentences:
                print(f"{kind}, {len(sentences)} times:", *sentences[:SHOWN_MAX], sep="\n  ")


def judge(folder):
    """Checks and reports. Gives the count of broken promises."""
    checker, store = Checker(rows(f"{folder}/*.history")), stores.Store("log", f"{folder}/log")
    broken = checker.check(store.bytes[position:position + size] for _, _, size, position in store.each())
    checker.report()
    print(f"{broken} promises broken to retriers", flush=True)
    return broken


if __name__ == "__main__":
    sys.exit(1 if judge(sys.argv[1]) else 0)
