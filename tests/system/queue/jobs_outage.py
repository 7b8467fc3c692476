"""A queue in production: 1 % of the jobs always fail, the handlers' database goes away, workers are restarted and the
leader is killed. And a million delayed records.

With CLOG_SOAK=1 there are 10,000 jobs, the database is away for two minutes, and the settings never change."""

import collections
import contextlib
import json
import os
import re
import sys
import time

import search_path  # noqa: F401
import member
from cluster import ClusterTest, clog
from member import MemberTest, read
from users import outcome, write
from wait import until

JOBS, OUTAGE_S = (10_000, 120) if member.soak() else (2_000, 0)
RETRY = "retry=1s..15s attempts=20" if member.soak() else "retry=1s..3s attempts=10000"
BAD = set(range(99, JOBS, 100))
QUEUE = "log/readers/work"

# The database is the file `up`. A job is its own offset. Both handlers note the jobs that they have done in `journal`.
PYTHON = """import os, signal, sys, time
journal = open("journal", "ab", buffering=0)
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
while True:
    try:
        with open(sys.argv[1], "r+b", buffering=0) as take:
            job = int(take.read())
            if not os.path.exists("up"):
                take.write(b"retry later the database is away")
            elif job % 100 == 99:
                take.write(b"retry later job %d has no customer" % job)
            else:
                journal.write(b"%d\\n" % job)
                take.write(b"ok")
    except OSError:
        time.sleep(0.05)
"""
SHELL = """read -r job; test -e up || { echo the database is away >&2; exit 75; }
[ $((job % 100)) != 99 ] || { echo "job $job has no customer" >&2; exit 1; }; echo "$job" >> journal"""


@member.default_only
class Outage(ClusterTest):
    limit_s = 180 + 3 * OUTAGE_S
    certificates = False

    def add_member(self, number, *more):
        return super().add_member(number, "--grpc", f"{self.net}.{number}:8400", *more)

    def clog(self, *words):
        return [clog(), "--server", ",".join(f"{self.net}.{number}:8400" for number in (1, 2, 3)), *words]

    def start_workers(self):
        commands = [[sys.executable, "-c", PYTHON, one.path(QUEUE, "take")] for one in self.members * 2]
        commands.append(self.clog("read", "--reader=work", "-f", "--jobs=2", "--exec", SHELL))
        with open(os.devnull, "wb") as nowhere:
            return [self.spawn(command, stderr=nowhere, cwd=self.member.folder) for command in commands]

    def show(self, *names):
        """A file at the leader; empty during an election."""
        with contextlib.suppress(OSError):
            return read(self.leading().path(*names)).decode()
        return ""

    def failing(self):
        return {int(offset) for offset in re.findall(r"^offset=(\d+)", self.show(QUEUE, "failing"), re.M)}

    def append(self, first, end):
        write(self.leading().path("log/lines"), b"".join(b"%d\n" % job for job in range(first, end)))

    def restart(self, workers):
        for number, worker in enumerate(workers):
            (worker.kill if number == 0 else worker.terminate)()
        for worker in workers:
            worker.wait(60)
        return self.start_workers()

    def kill_leader(self):
        leader = self.leading()
        leader.kill()
        leader.launch()
        until(lambda: outcome(read, leader.path("log/next")) == 0, 60, "the member is back")

    def test_good_jobs_succeed_and_exactly_the_bad_ones_are_dead_letters(self):
        up = self.member.folder + "/up"
        self.shell(f"touch up journal; mkdir mnt/dead mnt/{QUEUE};"
                   f"echo in_flight=16 timeout=1m {RETRY} dead_letter=dead > mnt/{QUEUE}/delivery")
        self.append(0, JOBS // 5)
        workers = self.start_workers()
        until(lambda: self.show(QUEUE, "lag") == f"{JOBS // 500}\n", 60, "only bad jobs are left")
        os.unlink(up)
        began = time.monotonic()
        self.append(JOBS // 5, JOBS)
        until(lambda: len(self.failing()) >= 1024, 60, "the outage has filled the window")
        workers = self.restart(workers)
        self.kill_leader()
        until(lambda: time.monotonic() >= began + OUTAGE_S, OUTAGE_S + 1)
        write(up, b"", os.O_WRONLY | os.O_CREAT)
        ended = time.monotonic()
        workers = self.restart(workers)
        # The bad jobs are at the head of the queue, and still have attempts when all good ones are done.
        until(lambda: self.show(QUEUE, "lag") == f"{len(BAD)}\n" and self.failing() == BAD, 120, "good jobs are done")
        print(f"the good jobs were done {time.monotonic() - ended:.1f} s after the outage")
        self.assertEqual((self.show(QUEUE, "offset"), self.show("dead/next")), ("99\n", "0\n"))
        if not member.soak():
            until(lambda: self.show(QUEUE, "failing").count("has no customer") == len(BAD), 60, "each has its reason")
            self.shell(f"echo attempts=1 dead_letter=dead >> mnt/{QUEUE}/delivery")
        until(lambda: self.show(QUEUE, "lag") == "0\n", 60 + 2 * OUTAGE_S, "the bad jobs are dead letters")
        self.check()

    def check(self):
        done = collections.Counter(map(int, read(self.member.folder + "/journal").split()))
        self.assertEqual(set(done), set(range(JOBS)) - BAD)
        self.assertLessEqual(sum(done.values()) - len(done), 16, "only jobs in hand at a restart can run twice")
        lines = self.run_program(self.clog("--log=dead", "read", "--json", "--text", "0..")).splitlines()
        letters = [{header["name"]: header["text"] for header in json.loads(line)["headers"]} for line in lines]
        self.assertEqual(sorted(int(letter["clog.offset"]) for letter in letters), sorted(BAD))
        for letter in letters:
            self.assertIn(f"job {letter['clog.offset']} has no customer", letter["clog.reason"])
        print(f"{len(done)} jobs done, {sum(done.values()) - len(done)} twice; {len(letters)} dead letters")


@member.default_only
class Delay(MemberTest):
    def test_a_million_delayed_records_cost_no_memory_and_stay_back(self):
        self.shell(f"mkdir mnt/{QUEUE}; seq 1000000 > mnt/log/lines")
        before_kib = self.member.anonymous_kib()
        self.shell(f"echo in_flight=16 delay=1h > mnt/{QUEUE}/delivery")
        for _ in range(3):
            take = os.open(self.member.path(QUEUE, "take"), os.O_RDWR | os.O_NONBLOCK)
            self.assertRaises(BlockingIOError, os.read, take, 100)
            os.close(take)
        grown_kib = self.member.anonymous_kib() - before_kib
        print(f"a delay for a million records: {grown_kib} KiB")
        if not member.sanitized():
            self.assertLess(grown_kib, 1000, "that is a byte for each")
        self.assertEqual(self.shell(f"echo delay=1ms >> mnt/{QUEUE}/delivery; cat <> mnt/{QUEUE}/take"), b"1\n")


if __name__ == "__main__":
    member.main()
