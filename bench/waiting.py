"""Queues in which a million jobs wait, or 100,000, or none: what they cost other jobs, the leader, and an election.

Each queue has a cluster of its own, and all get the same number of records. Every second record waits, until there
are enough of them, and workers finish all others. So no two waiting jobs are adjacent, which takes the most marks.
A job that waits for a retry has failed once, with a reason of 55 bytes. A due time is one to two days ahead, at random.
"""

import base64
import functools
import json
import random
import re
import time
from typing import Any, Iterator

from appends import RECORD_SIZE
from members import anonymous_mb, program, read, say, shell, until
from queues import WORKERS
from sites import Row, Site

LARGE, SMALL, NONE = 1_000_000, 100_000, 0
NAMES = {LARGE: "1m", SMALL: "100k"}
FILL_WORKERS, FILL_S = 1024, 1800
JOBS_A_SECOND = 40_000  # of a turn
DAY_S = 86_400
JOB, FAILING_JOB = b"x" * (RECORD_SIZE - 1) + b"\n", b"!" * (RECORD_SIZE - 1) + b"\n"  # as in work.c
KINDS = {"retry": "wait for a retry", "due": "have a due time"}


def leads(member: Any) -> bool:
    """By its own word."""
    try:
        return bool(member.process and read(member.path("self", "state")) == b"leader\n")
    except OSError:
        return False


class Queue:
    """A cluster with the reader `jobs` in two logs: `log`, where jobs wait, and `other`. The first member leads."""

    def __init__(self, site: Site, kind: str, waiting: int) -> None:
        leader = site.start(doors=True)
        self.members, self.tls = site.members, leader.client
        self.waiting = int(waiting * site.scale)
        self.clog("cluster", "raise")
        for log in "log", "other":
            shell(f"cd {leader.mount}; mkdir -p {log}/readers/jobs")
            self.set_in_flight(log, FILL_WORKERS)
        count = 2 * int(LARGE * site.scale)
        with open(site.text, "w", encoding="ascii") as text:
            text.writelines(self.records(kind, count))
        self.clog("append", "--json", site.text)
        self.drain("log", FILL_WORKERS, count - self.waiting * (kind == "due"))
        for log in "log", "other":
            self.set_in_flight(log, WORKERS)
        self.check()

    def records(self, kind: str, count: int) -> Iterator[str]:
        """As `clog append --json` takes them."""
        dice = random.Random(1)
        plain, failing = (json.dumps({"value": base64.b64encode(job).decode()}) + "\n" for job in (JOB, FAILING_JOB))
        for offset in range(count):
            if offset % 2 or offset >= 2 * self.waiting:
                yield plain
            elif kind == "retry":
                yield failing
            else:
                due = base64.b64encode(b"%ds" % dice.randrange(DAY_S, 2 * DAY_S)).decode()
                yield f'{plain[:-2]}, "headers": [{{"name": "clog.due", "value": "{due}"}}]}}\n'

    def clog(self, *arguments: object) -> str:
        """At the leader."""
        return str(say(program("clog"), "--server", self.members[0].grpc, "--tls", self.tls, *arguments,
                       seconds=FILL_S))

    def set_in_flight(self, log: str, count: int) -> None:
        """A job that fails waits for longer than any run."""
        self.clog("--log", log, "reader", "delivery", "jobs", f"in_flight={count}", "retry=1d")

    def check(self) -> None:
        """Fails unless exactly the jobs that should wait are open, and the leader counts them as waiting."""
        lag = int(read(self.members[0].path("log", "readers", "jobs", "lag")))
        if lag != self.waiting:
            raise ValueError(f"{lag} jobs are open, and {self.waiting} should be")
        until(lambda: re.findall(r'"waiting": *(\d+)', self.clog("reader", "list", "--json")) == [str(self.waiting)],
              60, f"{self.waiting} jobs wait")

    def drain(self, log: str, workers: int, count: int) -> float:
        """Has workers answer for so many jobs, and gives their rate."""
        return float(say(program("work"), "drain", self.members[0].grpc, self.tls, log, workers, count,
                         seconds=FILL_S).split()[0])

    def jobs_s(self, log: str, count: int) -> float:
        """The rate of so many new jobs."""
        shell(f"yes {JOB.decode().strip()} | head -n {count} > {self.members[0].path(log, 'lines')}")
        rate = self.drain(log, WORKERS, count)
        self.check()
        return rate

    def first_job_s(self, leader: Any, begin: float) -> float:
        """The time until a worker at a new leader has finished a new job."""
        self.members.sort(key=lambda member: member is not leader)
        with open(leader.path("log", "append"), "ab", buffering=0) as file:
            file.write(JOB)
        with open(leader.path("log", "readers", "jobs", "take"), "r+b", buffering=0) as take:
            take.read()
            take.write(b"ok\n")
        return time.monotonic() - begin

    def launch(self, member: Any) -> None:
        """Returns when it has caught up."""
        member.launch()
        until(lambda: all(map(is_well, self.members)), 120, f"{member.name} is back")

    def crash_s(self) -> float:
        """After kill -9 of the leader, from the end of the election. It includes the dead member's lease."""
        old = self.members[0]
        old.kill()
        leader = until(lambda: next(filter(leads, self.members), None), 60, "another member leads")
        took = self.first_job_s(leader, time.monotonic())
        self.launch(old)
        self.check()
        return took

    def resume_s(self) -> float:
        """From the request to transfer the leadership."""
        old, new = self.members[:2]
        begin = time.monotonic()
        shell(f"echo leader > {old.path('cluster', new.name, 'role')}")
        until(lambda: leads(new), 60, f"{new.name} leads")
        took = self.first_job_s(new, begin)
        self.check()
        return took

    def new_leader_mb(self) -> float:
        """The memory of a member that has just started, taken the lead, and handed out a job."""
        self.members[1].stop()
        self.launch(self.members[1])
        self.resume_s()
        return float(anonymous_mb(self.members[0]))


def is_well(member: Any) -> bool:
    """It runs, reaches the others, and is up to date."""
    try:
        return bool(read(member.path("status", "health")) == b"ok\n" and read(member.path("self", "lag")) == b"0\n")
    except OSError:
        return False


def start(kind: str, site: Site) -> None:
    """The setup."""
    site.queues = {waiting: Queue(site, kind, waiting) for waiting in (NONE, SMALL, LARGE)}


def jobs_s(waiting: int, log: str, site: Site) -> float:
    """One turn."""
    return float(site.queues[waiting].jobs_s(log, int(JOBS_A_SECOND * site.seconds)))


def leader_mb(waiting: int, site: Site) -> float:
    """What the leader that has seen all jobs arrive needs beyond that of the queue in which none waits."""
    return float(anonymous_mb(site.queues[waiting].members[0]) - anonymous_mb(site.queues[NONE].members[0]))


def new_leader_mb(waiting: int, site: Site) -> float:
    """The same for a leader that has read them from its disk."""
    return float(site.queues[waiting].new_leader_mb() - site.queues[NONE].new_leader_mb())


def resume_s(waiting: int, site: Site) -> float:
    """One election."""
    return float(site.queues[waiting].resume_s())


def crash_s(waiting: int, site: Site) -> float:
    """One crash."""
    return float(site.queues[waiting].crash_s())


def rows() -> Iterator[Row]:
    """For retries, and for due times."""
    bind = functools.partial
    for kind, wait in KINDS.items():
        row = bind(Row, setup=bind(start, kind), has_records=False)
        sizes = [(waiting, f"waiting-{kind}-{name}", f"{waiting:,} jobs {wait}") for waiting, name in NAMES.items()]
        for waiting, key, jobs in sizes:
            for suffix, log, whose in ("", "log", "the reader's other jobs"), ("-other", "other", "another log's jobs"):
                yield row(key + suffix, f"{whose} while {jobs}; while none waits", "records/s",
                          measure=bind(jobs_s, waiting, log), baseline=bind(jobs_s, NONE, log))
        for suffix, what, measure, unit in (
                ("memory", "the leader's additional memory", leader_mb, "MB"),
                ("reload", "a new leader's additional memory", new_leader_mb, "MB"),
                ("resume", "from an election to the reader's next job", resume_s, "s")):
            for waiting, key, jobs in sizes:
                yield row(f"{key}-{suffix}", f"{what} while {jobs}", unit,
                          measure=bind(measure, waiting), baseline=None)
            if measure is not leader_mb:
                yield row(f"waiting-{kind}-{suffix}-growth", f"{what} with {LARGE:,}; with {SMALL:,}", unit,
                          measure=bind(measure, LARGE), baseline=bind(measure, SMALL))
        yield row(f"waiting-{kind}-1m-crash", f"the same time after the leader's crash while {LARGE:,} jobs {wait}; "
                  "while none waits", "s", measure=bind(crash_s, LARGE), baseline=bind(crash_s, NONE))
