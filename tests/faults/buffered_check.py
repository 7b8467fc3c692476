"""Compares what the loggers of a fault test wrote to `buffered`, and what their calls returned, with the log.

    buffered_check.py FOLDER

Lines are whole, in order and never repeated. None before a successful fsync or close is lost, and every other loss has
a cause.

FOLDER has the log as dump_log.c writes it, a file CLIENT.history for each logger, and `mounts`. Their lines are JSON,
with times in ns. A history has a line [FILE, KIND, START, END, RESULT, TEXT] for each call:

    FILE    names the open file: CLIENT.NUMBER
    KIND    open, write, sync_write (with O_SYNC), fsync, close, or next: a read of the log's end
    RESULT  ok, the name of an errno, or short for the bytes that a short write has left
    TEXT    the mount's name for an open, the bytes for a write, and the offset for next

A write consists of pieces, each of which begins with "FILE:NUMBER ". Most pieces end a line. A write with an unknown
outcome is the last one of its file. `mounts` has lines [MOUNT, KIND, START, END], with these kinds:

    down    the mount's process was killed or stopped in that time
    lost    it logged buffered_lost in that time
    empty   no line that it had accepted before START was still waiting at END
"""

import collections
import glob
import json
import math
import re
import sys

import records
import stores

FULL = ("ENOSPC", "EDQUOT")
REFUSED = (*FULL, "EHOSTUNREACH")  # the last one comes from a member that is stopping
TAG = re.compile(rb"(\d+\.\d+):\d+ ")
# A run proves too little with less than this.
LEAST = {"lines synced": 100, "fsync": 1, "sync_write": 1, "close": 1, "next": 1, "pieces ended": 1,
         "lines split": 1}
SHOWN_MAX = 5  # complaints of a kind


class File:
    """An open file. Positions count the bytes of `data`."""

    def __init__(self, name, mount, start):
        self.name, self.mount, self.start, self.end = name, mount, start, start
        self.data = bytearray()     # of all writes but the refused ones
        self.refused = bytearray()
        self.accepted = 0           # the position up to which writes have succeeded
        self.synced = 0             # the position up to which a call has confirmed them
        self.may_end = set()        # positions at which a call may have ended an unfinished line
        self.must_end = set()       # those of successful fsyncs
        self.ends = []              # (synced, the log's next offset after that)
        self.error = None           # of a write that does not wait for the majority, unless the log is full
        self.found = bytearray()    # for each position, 1 if the log has that byte
        self.position = 0           # after the last record so far

    def take(self, kind, end, result, text):
        self.end = end
        if kind.endswith("write") and result in REFUSED:
            self.refused += text
        elif kind.endswith("write"):
            self.data += text
            self.found += bytes(len(text))
            if result == "ok":
                self.accepted = len(self.data)
        if kind == "write" and result not in ("ok", "short", *FULL):
            self.error = result
        if kind != "write":
            self.may_end |= {self.accepted, len(self.data)}
        if result == "ok" and kind == "fsync":
            self.synced = self.accepted
            self.must_end.add(len(self.data))
        elif result == "ok" and kind != "write":
            # Only finished lines: a mount learns that a close was the last one after that has returned.
            self.synced = max(self.synced, self.data.rfind(b"\n", 0, self.accepted) + 1)


class Findings:
    """What a checker of loggers has seen and found."""

    def __init__(self):
        self.complaints = collections.defaultdict(list)
        self.counts = collections.Counter()

    def conclude(self, least):
        """Gives the count of broken promises. A run must reach the counts in `least`."""
        if scarce := [name for name, count in least.items() if self.counts[name] < count]:
            self.complaints["idle"].append(f"the run has too few of: {', '.join(scarce)}")
        return sum(map(len, self.complaints.values()))

    def report(self, subject):
        print(f"checked for {subject}:", ", ".join(f"{name} {count}" for name, count in sorted(self.counts.items())))
        for kind, sentences in sorted(self.complaints.items()):
            print(f"{kind}, {len(sentences)} times:", *sentences[:SHOWN_MAX], sep="\n  ")
        print(f"{sum(map(len, self.complaints.values()))} promises broken to {subject}", flush=True)


class Checker(Findings):
    """One run."""

    def __init__(self, calls, mounts):
        super().__init__()
        self.files, self.mounts = {}, mounts
        for name, kind, start, end, result, text in calls:
            self.counts[kind if result == "ok" else f"{kind} {result}"] += 1
            if kind not in ("open", "next"):
                self.files[name].take(kind, end, result, text.encode())
            elif result == "ok" and kind == "open":
                self.files[name] = File(name, text, start)
            elif result == "ok":
                self.files[name].ends.append((self.files[name].synced, int(text)))

    def writer(self, body):
        """The file that a record names. The rest of a split line names none, and may be only a few bytes."""
        if tag := TAG.match(body):
            return self.files.get(tag[1].decode())
        files = self.files.values()
        return (next((file for file in files if file.position and file.data.startswith(body, file.position)), None) or
                next((file for file in files if body in file.data), None))

    def check_record(self, offset, record):
        def complain(kind, what):
            self.complaints[kind].append(f"record {offset} {what}: {record[:40]!r}, {len(record)} bytes")

        body = record.removesuffix(b"\n")
        if body == record:
            complain("unended", "has no newline at its end")
        file = self.writer(body) if body and b"\n" not in body else None
        if not file or body not in file.data:
            if file and body in file.refused:
                return complain("refused", "is from a refused write")
            return complain("garbled", "is not a part of one line of one writer")
        begin = max(file.data.find(body), file.data.find(body, file.position))
        end = begin + len(body)
        if file.data.startswith(b"\n", end):
            end += 1
        elif end in file.may_end:
            self.counts["pieces ended"] += 1
        elif len(record) == records.SIZE_MAX:
            self.counts["lines split"] += 1
        else:
            complain("cut", "ends within a line, without a cause")
        if any(begin < position < end for position in file.must_end):
            complain("held", "continues a line that an fsync has ended")
        if any(begin < synced and offset >= log_end for synced, log_end in file.ends):
            complain("early", "was not in the log yet when a call confirmed it")
        if 1 in file.found[begin:end]:
            return complain("twice", "is in the log already")
        if begin < file.position:
            complain("order", "follows a later line of its file")
        file.found[begin:end] = b"\1" * (end - begin)
        file.position = end

    def has_cause(self, file, end):
        """Whether the file's mount was down, or reported a loss, between the open and that time."""
        return any(mount == file.mount and kind != "empty" and since <= end and until >= file.start
                   for mount, kind, since, until in self.mounts)

    def check_file(self, file):
        self.counts["lines synced"] += file.data.count(b"\n", 0, file.synced)
        if file.error and not self.has_cause(file, file.end):
            self.complaints["failed"].append(f"a write to {file.name} at {file.mount} failed with {file.error}")
        missing = file.found.find(0, 0, file.accepted)
        if missing < 0:
            return
        self.counts["files with a loss"] += 1
        what = f"the log lacks {bytes(file.data[missing:missing + 40])!r}, which {file.mount} accepted"
        # Lines stay queued after a close that has failed.
        emptied = min((until for mount, kind, since, until in self.mounts
                       if mount == file.mount and kind == "empty" and since > file.end), default=math.inf)
        if missing < file.synced:
            self.complaints["lost"].append(f"{what} before a successful fsync, O_SYNC write or close")
        elif not self.has_cause(file, emptied):
            self.complaints["dropped"].append(f"{what}; its process kept running, and reported no loss")

    def check_reports(self):
        """These runs remove no log and no right, and have too few sessions for one to expire."""
        downs = [(since, until) for _, kind, since, until in self.mounts if kind == "down"]
        for mount, kind, start, end in self.mounts:
            if kind == "lost" and not any(since <= end and until >= start for since, until in downs):
                self.complaints["reported"].append(f"{mount} logged buffered_lost while all processes kept running")

    def check(self, log):
        """Takes the log's records. Gives the count of broken promises."""
        for offset, record in enumerate(log):
            self.check_record(offset, record)
        for file in self.files.values():
            self.check_file(file)
        self.check_reports()
        return self.conclude(LEAST)


def rows(pattern):
    """A client that was killed may have left half a row."""
    for path in sorted(glob.glob(pattern)):
        with open(path, encoding="ascii") as file:
            yield from (json.loads(line) for line in file if line.endswith("\n"))


def judge(folder):
    """Checks and reports. Gives the count of broken promises."""
    checker = Checker(rows(f"{folder}/*.history"), list(rows(f"{folder}/mounts")))
    store = stores.Store("log", f"{folder}/log")
    broken = checker.check(store.bytes[position:position + size] for _, _, size, position in store.each())
    checker.report("loggers")
    return broken


if __name__ == "__main__":
    sys.exit(1 if judge(sys.argv[1]) else 0)
