"""Compares what the loggers of a fault test wrote to `spool/`, and what their calls returned, with the log.

    spool_check.py FOLDER

Lines are whole, in order, and have their host, file and time. Only a power cut loses any, and only unsynced ones; it
may tear a file's last line. A repeat needs its event. No call fails while the mount lives. All that holds beside a
greedy user (spool_greedy.py) who keeps the spool full: only that user's lines are dropped, and no record mixes users.

FOLDER and the histories are laid out as for buffered_check.py. These kinds of calls differ:

    open          its TEXT is [MOUNT, NAME, IDENTITY]. Opens with the same identity are of one file, one after another
    visit         the same by root, of another user's file, which may be missing
    begin         comes before each write, with its TEXT, because a power cut may kill the logger within the write
    append_write  a write with O_APPEND alone, which passthrough handles. `write` and `sync_write` come as requests
    rename, truncate, ftruncate, remove

Each line begins with "FILE:NUMBER ", and the numbers of a logger rise. A failed write is the last one of its FILE.
`mounts` has these kinds:

    down         the mount's process was killed or stopped in that time
    cut          its machine was without power in that time
    flushed      the test synced the files of its spool in that time
    removed      its member left the cluster, so that lines stay in its spool
    repeated     it logged spool_repeated for the log in that time
    passthrough  it has passthrough
    overflowed   it logged spool_lost for the greedy user
    crowded      it logged spool_lost for another user
"""

import collections
import itertools
import math
import sys

import stores
from buffered_check import Findings, rows

LOG = "spooled"
GREEDY_UID, GREEDY_FILE, GREEDY_BYTE = 61002, "greedy.log", b"G"  # no other user's line has that byte
ROTATIONS = ("rename", "truncate", "ftruncate", "remove")
# A run proves too little with less than this.
LEAST = {"lines synced": 100, "closes within a line": 1, "append_write": 1, "write": 1, "sync_write": 1,
         "fsync": 1, "visit": 1, "overflows": 1, **dict.fromkeys(ROTATIONS, 1)}


class Line:
    """Its body has no newline. `start` and `end` are the times of the writes that made it."""

    def __init__(self, file, start):
        self.file, self.start, self.end = file, start, math.inf
        self.body = b""
        self.finished = False  # by a newline
        self.accepted = 0      # the bytes that successful writes have brought, with the newline
        self.synced = 0        # those of them that a call has confirmed
        self.offset = self.time = None  # of its first record

    def __str__(self):
        return f"{self.body[:40]!r} of {self.file.name} at {self.file.mount}"


class File:
    """An open file."""

    def __init__(self, start, mount, name, identity):
        self.start, self.mount, self.name, self.identity = start, mount, name, identity
        self.headers = {"clog.host": mount, "clog.file": name}
        self.lines = []
        self.written = []     # the lines of the last write
        self.unsynced = set()
        self.torn = False     # the log has a line of it that a power cut tore

    def begin(self, start, text):
        self.written = []
        for piece in text.splitlines(keepends=True):
            if not self.lines or self.lines[-1].finished:
                self.lines.append(Line(self, start))
            line = self.lines[-1]
            line.body += piece.removesuffix(b"\n")
            line.end = math.inf
            line.finished = piece.endswith(b"\n")
            self.written.append(line)

    def accept(self, end, text):
        for line, piece in zip(self.written, text.splitlines(keepends=True)):
            line.accepted += len(piece)
            line.end = end
            self.unsynced.add(line)

    def sync(self):
        for line in self.unsynced:
            line.synced = line.accepted
        self.unsynced.clear()


class Checker(Findings):
    """One run."""

    def __init__(self, calls, mounts):
        super().__init__()
        self.files = {}
        self.times = collections.defaultdict(list)  # (mount, kind) -> [(start, end)]
        for mount, kind, *times in mounts:
            self.times[mount, kind].append(tuple(times))
        self.counts["overflows"] = sum(kind == "overflowed" for _, kind in self.times)
        self.first_open = collections.defaultdict(lambda: math.inf)  # mount -> the end of the first one to succeed
        self.failures = []  # (file, kind, end, result)
        for call in calls:
            self.take(*call)
        self.lines = [line for file in self.files.values() for line in file.lines]
        self.counts["lines synced"] = sum(line.synced > 0 for line in self.lines)
        # If the write with the rest of a line fails, the close ends the part before it.
        self.by_body = {body: line for line in self.lines for body in (line.body, line.body[:line.accepted]) if body}

    def take(self, name, kind, start, end, result, text):
        if kind in ("open", "visit"):
            self.files[name] = File(start, *text)
        file = self.files[name]
        if kind == "begin":
            return file.begin(start, text.encode())
        self.counts[kind if result == "ok" else f"{kind} {result}"] += 1
        if result != "ok":
            return self.failures.append((file, kind, end, result))
        if kind == "open":
            self.first_open[file.mount] = min(self.first_open[file.mount], end)
        if kind.endswith("write"):
            file.accept(end, text.encode())
            self.counts["writes while down"] += any(since < start and end < until
                                                    for since, until in self.times[file.mount, "down"])
        if kind in ("fsync", "sync_write"):
            file.sync()
        if kind == "close" and file.lines:
            self.counts["closes within a line"] += not file.lines[-1].finished

    def happened(self, mount, kind, start, end=math.inf):
        return any(since <= end and until >= start for since, until in self.times[mount, kind])

    def check_failure(self, file, kind, end, result):
        """No call fails because of the cluster. But a new member may not know the log yet, and says EHOSTUNREACH if it
        knows that it is behind."""
        is_new = kind in ("open", "visit") and file.start < self.first_open[file.mount]
        if result == "ENOENT" and kind in ("visit", *ROTATIONS) or result in ("ENOENT", "EHOSTUNREACH") and is_new:
            return
        cause = "cut" if kind == "append_write" and self.times[file.mount, "passthrough"] else "down"
        if not self.happened(file.mount, cause, file.start, end):
            self.complaints["failed"].append(f"{kind} of {file.name} at {file.mount} failed with {result}, at {end}")

    def is_exposed(self, line):
        """Whether the power was cut after the line's first write, and before the test synced the spool."""
        mount = line.file.mount
        flushed = min((until for since, until in self.times[mount, "flushed"] if since > line.end), default=math.inf)
        return self.happened(mount, "cut", line.start, flushed)

    def missing(self, bodies):
        """The lines that must still arrive whole in a log that has these."""
        found = {self.by_body.get(body) for body in bodies}
        return [line for line in self.lines if line not in found and not self.times[line.file.mount, "removed"] and
                (line.synced > len(line.body) or line.accepted and not self.is_exposed(line))]

    def check_record(self, line, offset, time, headers):
        if headers != line.file.headers:
            self.complaints["headers"].append(f"record {offset}, {line}, has {headers}")
        if line.offset is None:
            line.offset, line.time = offset, time
            return
        self.counts["lines repeated"] += 1
        if not self.happened(line.file.mount, "repeated", line.start):
            self.complaints["twice"].append(f"{line} is at {line.offset} and {offset}, without an event")
        elif time != line.time:
            self.complaints["changed"].append(f"{line} has other times at {line.offset} and {offset}")

    def torn(self, body, headers):
        """A line that a power cut may have torn to this, and after which no line of its open file has arrived."""
        files = (file for file in self.files.values() if file.headers == headers and not file.torn)
        lines = (line for file in files
                 for line in itertools.takewhile(lambda line: line.offset is None, reversed(file.lines)))
        return next((line for line in lines
                     if line.body.startswith(body) and len(body) >= line.synced and self.is_exposed(line)), None)

    def check_stray(self, offset, body, time, headers):
        """A record that is no whole line."""
        if body and (line := self.torn(body, headers)):
            self.counts["lines torn"] += 1
            line.file.torn = True
            if b" " in body:  # otherwise it may just as well be the beginning of another line
                self.check_record(line, offset, time, headers)
            return
        kind = "reported" if "clog.lost" in headers else "zeros" if b"\0" in body else "garbled"
        if kind == "garbled" and body and any(line.body.startswith(body) for line in self.lines):
            kind = "torn"
        self.complaints[kind].append(f"record {offset} is no whole line: {body[:60]!r}, {len(body)} bytes, {headers}")

    def check_greedy(self, offset, body, headers):
        """Its lines may be cut or missing, and their loss is reported."""
        self.counts["greedy records"] += 1
        if "clog.lost" not in headers and body.strip(GREEDY_BYTE):
            self.complaints["mixed"].append(f"record {offset} of the greedy user has {body.strip(GREEDY_BYTE)[:60]!r}")

    def check_order(self):
        last = {}  # identity -> its last line so far that is in the log
        for line in self.lines:
            if line.offset is None:
                continue
            before = last.get(line.file.identity)
            if before and before.offset > line.offset:
                self.complaints["order" if before.file is line.file else "order of opens"].append(
                    f"{line} is at {line.offset}, and the earlier {before} at {before.offset}")
            last[line.file.identity] = line

    def check_losses(self, file):
        stays = bool(self.times[file.mount, "removed"])  # the line may still be in the spool
        for line in reversed(file.lines):
            if line.offset is not None:
                stays = False
            elif stays or not line.accepted:
                continue
            elif line.synced:
                self.complaints["lost"].append(f"the log lacks {line}, which was synced")
            elif not self.is_exposed(line):
                self.complaints["dropped"].append(f"the log lacks {line}, which met no power cut")
            else:
                self.counts["lines lost to a power cut"] += 1

    def check(self, log):
        """Takes the log's records as (bytes, the producer's time, headers). Gives the count of broken promises."""
        strays = []
        for offset, (record, time, headers) in enumerate(log):
            body = record.removesuffix(b"\n")
            if body == record:
                self.complaints["unended"].append(f"record {offset} has no newline at its end: {record[:40]!r}")
            if not time:
                self.complaints["timeless"].append(f"record {offset} has no producer's time: {record[:40]!r}")
            if headers.get("clog.file") == GREEDY_FILE:
                self.check_greedy(offset, body, headers)
            elif line := self.by_body.get(body):
                self.check_record(line, offset, time, headers)
            else:
                strays.append((offset, body, time, headers))
        for stray in sorted(strays, key=lambda stray: -len(stray[1])):  # a longer one fits fewer lines
            self.check_stray(*stray)
        self.check_order()
        for file in self.files.values():
            self.check_losses(file)
        for mount in [mount for (mount, kind), times in self.times.items() if kind == "crowded" and times]:
            self.complaints["crowded"].append(f"{mount} has dropped lines of a user who is not the greedy one")
        for failure in self.failures:
            self.check_failure(*failure)
        return self.conclude(LEAST)


def judge(folder):
    """Checks and reports. Gives the count of broken promises."""
    checker = Checker(rows(f"{folder}/*.history"), rows(f"{folder}/mounts"))
    store = stores.Store("log", f"{folder}/log")
    broken = checker.check((store.bytes[position:position + size], *attributes)
                           for (_, _, size, position), attributes in zip(store.each(), stores.headers(f"{folder}/log")))
    checker.report("spool/")
    return broken


if __name__ == "__main__":
    sys.exit(1 if judge(sys.argv[1]) else 0)
