"""Three machines log through an outage, and one command then finds what they wrote in ten seconds of it."""

import json
import os
import subprocess
import sys
import time

import search_path  # noqa: F401
import member
from cluster import ClusterTest, clog
from member import read
from remote_mount import RemoteMount
from spooled import seconds_of
from wait import until

LOGS = {"web": "web3", "app": "app1", "db": "db2"}  # and their hosts
RANGE_S = 10
# It writes numbered lines to its files in turn, until stdin ends, and prints the time before each write.
WRITER = """
import itertools, select, sys, time
files = [open(path, "ab", buffering=0) for path in sys.argv[1:]]
for number, file in enumerate(itertools.cycle(files)):
    print(time.time(), flush=True)
    file.write(b"%d\\n" % number)
    if select.select([sys.stdin], [], [], 0.01)[0]:
        break
"""


class NamedMount(RemoteMount):
    """It runs under a host name of its own."""

    def __init__(self, test, host, *options):
        self.host = host
        super().__init__(test, *options, name=host)

    def launch(self):
        self.program, real = self.mount + ".sh", self.program
        with open(self.program, "w", encoding="ascii") as script:
            script.write(f"#!/bin/sh\nexec unshare --uts sh -c 'hostname {self.host}; exec \"$@\"' sh {real} \"$@\"\n")
        os.chmod(self.program, 0o755)
        super().launch()


class Incident(ClusterTest):
    certificates = False
    limit_s = 120

    def add_member(self, number, *more):
        return super().add_member(number, "--grpc", f"{self.net}.{number}:8400")

    def log_through_an_outage(self, paths):
        """Returns the time of each write, and the number of the first one in the outage."""
        writer = self.spawn([sys.executable, "-c", WRITER, *paths], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        writes = []

        def write_until(condition):
            while not writes or not condition():
                writes.append(float(writer.stdout.readline()))
        write_until(lambda: len(writes) >= 100)
        for one in self.members[1:]:
            one.kill()
        killed = time.time()
        write_until(lambda: writes[-1] > killed + 1)
        first = len(writes)
        write_until(lambda: writes[-1] > killed + RANGE_S + 2)
        for one in self.members[1:]:
            one.start()
        writer.stdin.close()
        writes += map(float, writer.stdout)
        until(lambda: sum(int(read(self.member.path(log, "next"))) for log in LOGS) >= len(writes), 90, "all arrive")
        return writes, first

    def test_the_lines_of_ten_seconds_come_in_the_order_of_their_writes(self):
        servers = ",".join(f"{self.net}.{number}:8400" for number in (1, 2, 3))
        paths = []
        for log, host in LOGS.items():
            os.mkdir(self.member.path(log))
            mount = NamedMount(self, host, "--server", servers, "--spool", f"{self.member.folder}/{host}.spool")
            paths.append(f"{mount.mount}/{log}/spool/{log}.log")
        writes, first = self.log_through_an_outage(paths)
        since = writes[first]
        command = [clog(), "--server", servers, "read", "--merge", ",".join(LOGS), "--label",
                   "--since", f"{since:.6f}", "--until", f"{since + RANGE_S:.6f}"]
        self.assertEqual(self.run_program(command), b"")
        output = self.run_program(["env", "TZ=UTC", *command, "--written"])
        rows = [line.split() for line in output.decode().splitlines()]
        for _, log, host, file, number in rows:
            self.assertEqual((log, host, file), (list(LOGS)[int(number) % 3], LOGS[log], log + ".log"))
        # How soon a spool sees a line depends on the machine's load. The row merge-order of bench/run measures that.
        seen = sorted((record["producer_time"], int(record["text"])) for log in LOGS for record in self.records(log))
        self.assertEqual(sorted(number for _, number in seen), list(range(len(writes))))
        expected = [(when, number) for when, number in seen if since <= seconds_of(when) <= since + RANGE_S]
        self.assertGreater(len(expected), 0)
        self.assertEqual([(row[0], int(row[4])) for row in rows], [(when[:26] + "Z", n) for when, n in expected])
        self.assertEqual([number for when, number in seen if seconds_of(when) < writes[number]], [])

    def records(self, log):
        output = self.run_program([clog(), "--server", f"{self.net}.1:8400", "read", log, "0..", "--json", "--text"])
        return map(json.loads, output.splitlines())


if __name__ == "__main__":
    member.main()
