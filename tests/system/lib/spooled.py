"""Members and clients with a spool, and what their tests share."""

import calendar
import glob
import json
import os
import time

import kernel
from cluster import clog
from keeper import KeptMember
from member import read
from scribe import metric
from wait import until

PASSES = kernel.RELEASE >= (6, 9)  # passthrough, and a mount that outlasts a crash
APPEND = os.O_WRONLY | os.O_APPEND


class SpooledMember(KeptMember):
    def __init__(self, name="one", *options):
        super().__init__(name, *options)
        self.spool = self.folder + "/spool"
        os.chmod(self.folder, 0o755)

    def command(self):
        return [*super().command(), "--spool", self.spool, "--allow-other", "--mode", "666"]

    def restart(self):
        """Starts it after its end, and waits for its mount, but not for a leader."""
        times = self.told().count("event=started")
        self.launch()
        until(lambda: self.told().count("event=started") > times, 60, "clogd has started")


def add(path, data, flags=APPEND):
    """Opens a file, creating it if need be, writes once and closes it."""
    file = os.open(path, flags | os.O_CREAT, 0o644)
    try:
        assert os.write(file, data) == len(data)
    finally:
        os.close(file)


def queues(spool):
    """The files with lines in a spool's folder."""
    return sorted(glob.glob(spool + "/*/*-*-*-*"))


def seconds_of(text):
    """The time of a record's JSON, in seconds since 1970."""
    whole, _, fraction = text.rstrip("Z").partition(".")
    return calendar.timegm(time.strptime(whole, "%Y-%m-%dT%H:%M:%S")) + float("0." + (fraction or "0"))


class Spooling:
    """For a MemberTest whose self.mount has a spool, and whose self.reader() can read its logs."""

    def new_member(self, name="one", *options):
        member = SpooledMember(name, *options)
        member.election_ms, member.level = self.election_ms, self.level
        self.members.append(member)
        return member

    def reader(self):
        return self.member

    def at(self, name, log="log"):
        return f"{self.mount}/{log}/spool/{name}"

    def open(self, name, flags=APPEND, log="log"):
        """A file that stays open until the test closes it, or ends."""
        file = open(os.open(self.at(name, log), flags | os.O_CREAT, 0o644), "wb", buffering=0)
        self.addCleanup(file.close)
        return file

    def stream(self, log="log"):
        return read(f"{self.reader().mount}/{log}/stream")

    def await_stream(self, expected, log="log"):
        until(lambda: len(self.stream(log)) >= len(expected), 60, lambda: f"it has only {self.stream(log)[-200:]}")
        self.await_gauge("clog_spool_bytes", 0)
        self.assert_same(self.stream(log), expected, "the stream")

    def await_gauge(self, name, value):
        until(lambda: metric(self.mount, name) == value, 60, lambda: f"{name} is {metric(self.mount, name)}")

    def clog(self, *words, **options):
        return self.run_program([clog(), "--server", self.server(), *words], quiet=False, **options)

    def server(self):
        return "127.0.0.1:8400"

    def records(self, log="log"):
        """Each as a dictionary, with its headers among the keys."""
        last = int(read(f"{self.reader().mount}/{log}/next")) - 1
        rows = map(json.loads, self.clog("read", log, f"0..{last}", "--json", "--text").splitlines())
        return [row | {header["name"]: header["text"] for header in row.get("headers", [])} for row in rows]

    def fill_to_cap(self, log="log"):
        """With two records. The log then refuses appends, until it is trimmed."""
        self.shell(f"echo cap=1MiB > mnt/{log}/retention;"
                   f"dd if=/dev/zero of=mnt/{log}/append bs=600k count=2 status=none")

    def status(self):
        return read(self.mount + "/status/spool").decode()

    def errors(self):
        return read(self.mount + "/status/errors").decode()
