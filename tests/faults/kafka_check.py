"""Judges what Kafka's clients of a fault test were told, by the partitions as the members' mounts show them in the end.

    kafka_check.py FOLDER

FOLDER has a file CLIENT.history for each client, and a file MEMBER.PARTITION.stream for each member and partition.
A line of a history is a kind, the time in ns, and these words:

    acknowledged PARTITION OFFSET DIGEST     to a producer. -1: a later batch's success has implied it
    assigned PARTITION                       to a consumer, which then asks for the group's offset
    read PARTITION OFFSET DIGEST
    committed PARTITION OFFSET
    error SENTENCE                           such as a reset, or a record that a producer gives up
    delayed SENTENCE                         harmless
    visited 0                                the visitor has found in its topic what it was told

A record is records.payload(CLIENT, NUMBER, PARTITION, SIZE), where NUMBER counts a producer's records in the partition.
"""

import collections
import glob
import hashlib
import os
import sys

import records

TOPIC, PARTITIONS, GROUP = "orders", 6, "trio"
SHOWN_MAX = 5  # complaints of a kind


def digest(value):
    """A word that stands for the bytes."""
    return hashlib.blake2b(value, digest_size=8).hexdigest()


def log_name(partition):
    return f"{TOPIC}@{partition}" if partition else TOPIC


def parse(line):
    """A line of a history, as (time, kind, partition, offset, digest or sentence)."""
    kind, when, *words = line.split()
    if kind in ("error", "delayed"):
        return int(when), kind, None, None, " ".join(words)
    return int(when), kind, int(words[0]), int(words[1]) if words[1:] else None, "".join(words[2:])


class Partition:
    """What the checker knows of one, up to some moment."""

    def __init__(self, digests):
        self.digests = digests     # of its records
        self.offsets = {word: offset for offset, word in enumerate(digests)}
        self.acknowledged = set()  # offsets
        self.read = 0              # the group has read all below
        self.committed = 0         # the highest commit that succeeded
        self.floors = {}           # consumer -> what was committed when it was assigned the partition
        self.positions = {}        # consumer -> its next offset, once it has read under that assignment


class Checker:
    """One run."""

    def __init__(self, folder):
        self.folder = folder
        self.complaints = collections.defaultdict(list)
        self.counts = collections.Counter()
        self.partitions = []

    def complain(self, kind, sentence):
        self.complaints[kind].append(sentence)

    def load_partition(self, number):
        """All members have the same records, and each producer's are there once and in order."""
        paths, streams = sorted(glob.glob(f"{self.folder}/*.{number}.stream")), set()
        for path in paths:
            with open(path, "rb") as file:
                streams.add(file.read())
        if len(streams) != 1:
            self.complain("differs", f"{len(paths)} members have {len(streams)} versions of partition {number}")
        values, seen = max(streams, key=len, default=b"").splitlines(keepends=True), collections.defaultdict(set)
        for offset, value in enumerate(values):
            words, where = records.parse(value), f"record {offset} of partition {number}"
            if words is None or words[2] != number or value != records.payload(*words):
                self.complain("alien", f"nobody sent {where}")
                continue
            client, count = words[:2]
            if count in seen[client]:
                self.complain("doubled", f"{where} is number {count} of producer {client} again")
            elif count > 0 and count - 1 not in seen[client]:
                self.complain("reordered", f"{where} is number {count} of producer {client}, without the one before")
            seen[client].add(count)
        return Partition([digest(value) for value in values])

    def events(self):
        """Those of all clients by time, each with its client."""
        events = []
        for path in glob.glob(f"{self.folder}/*.history"):
            client = os.path.basename(path).split(".")[0]
            with open(path, encoding="utf-8") as file:
                events += [(*parse(line), client) for line in file]
        return sorted(events, key=lambda event: event[0])

    def take_read(self, client, partition, offset, where):
        """A consumer goes on where it was, or begins between the group's commit and the group's last read."""
        position = partition.positions.get(client)
        if client not in partition.floors:
            self.complain("unassigned", f"consumer {client} reads {where}")
        elif offset < (partition.floors[client] if position is None else position):
            self.complain("reset", f"consumer {client} goes back to {where}")
        elif offset > (partition.read if position is None else position):
            self.complain("skipped", f"consumer {client} jumps ahead to {where}")
        self.counts["read again"] += offset < partition.read
        partition.positions[client] = offset + 1
        partition.read = max(partition.read, offset + 1)

    def take(self, kind, number, offset, said, client):
        """One event about a partition."""
        partition, where = self.partitions[number], f"record {offset} of partition {number}"
        if kind == "acknowledged" and offset == -1:
            offset = partition.offsets.get(said, len(partition.digests))
            self.counts["implied"] += 1
        if kind in ("acknowledged", "read") and partition.digests[offset:offset + 1] != [said]:
            self.complain("lost" if kind == "acknowledged" else "wrong", f"{where} is not what {client} had {kind}")
        if kind == "acknowledged":
            partition.acknowledged.add(offset)
        elif kind == "assigned":
            partition.floors[client] = partition.committed
            partition.positions.pop(client, None)
        elif kind == "read":
            self.take_read(client, partition, offset, where)
        else:
            partition.committed = max(partition.committed, offset)

    def check(self):
        """Gives the count of broken promises."""
        self.partitions = [self.load_partition(number) for number in range(PARTITIONS)]
        for _, kind, number, offset, said, client in self.events():
            self.counts[kind] += 1
            if kind == "error":
                self.complain("error", f"client {client}: {said}")
            elif kind not in ("delayed", "visited"):
                self.take(kind, number, offset, said, client)
        for number, partition in enumerate(self.partitions):
            end = len(partition.digests)
            if end == 0 or len(partition.acknowledged) < end:
                self.complain("unanswered", f"partition {number}: {len(partition.acknowledged)} answers for {end}")
            if partition.read < end:
                self.complain("stuck", f"the group has read {partition.read} of {end} records in partition {number}")
        return sum(map(len, self.complaints.values()))

    def report(self):
        """Prints what it has seen and found."""
        print("checked in Kafka:", ", ".join(f"{count} {kind}" for kind, count in sorted(self.counts.items())))
        for kind, sentences in sorted(self.complaints.items()):
            print(f"{kind}, {len(sentences)} times:", *sentences[:SHOWN_MAX], sep="\n  ")


def judge(folder):
    """Checks and reports. Gives the count of broken promises."""
    checker = Checker(folder)
    broken = checker.check()
    checker.report()
    print(f"{broken} promises broken in Kafka", flush=True)
    return broken


if __name__ == "__main__":
    sys.exit(1 if judge(sys.argv[1]) else 0)
