"""A queue of 0.4.0 with a thousand waiting jobs is upgraded under load, goes back, and is upgraded and raised to level
5. No job is lost or early, and each keeps its attempts.

    waiting_jobs.py build/cmd/clogd
"""

import collections
import errno
import os
import re
import select
import time
from datetime import datetime

import under_load
import versions
from under_load import PAUSE_S, Load
from users import outcome, write
from versions import NEW, OLD, program, read, until

QUEUE, PROBE = "jobs/readers/crew/", "probe/readers/crew/"
NEAR_LIMIT = 1000  # waiting jobs; from 1,024 on, 0.4.0 hands out only one new job in 10 s
PAST_LIMIT = 2100  # level 4 has no marks for so many
HOUR_S, BRIEF_S = 3600, 0.5
CLOCK_S = 0.1  # by which a member's clock may lag, because its loop caches it
# A job's record is its kind and a number. A worker says the word of the attempt, and `ok` once these are used up.
WORDS = {b"good": [], b"brief": [b"retry 500ms"], b"own": [b"retry later down"], b"asked": [b"retry 2h busy"],
         b"third": [b"retry 1ms", b"retry 1ms", b"retry later still down"]}
PAUSES_S = {b"retry 1ms": 0.001, b"retry 500ms": BRIEF_S, b"retry 2h busy": 2 * HOUR_S}  # others have the reader's hour
WAITERS = (b"own", b"asked", b"third")
Failure = collections.namedtuple("Failure", "attempts due_s")


class Producer(Load):
    """Jobs that succeed at once, or at the second attempt."""

    def __init__(self, member):
        self.path = member.path("jobs/append")
        super().__init__()

    def step(self):
        write(self.path, b"%s %d\n" % (b"good" if len(self.written) % 4 else b"brief", len(self.written)))
        self.written.append(True)
        self.stopping.wait(PAUSE_S)


class Worker(Load):
    """Checks each job against what all workers have been confirmed before it asked."""

    def __init__(self, member, test):
        self.path, self.test = member.path(QUEUE + "take"), test
        super().__init__()

    def step(self):
        with open(os.open(self.path, os.O_RDWR | os.O_NONBLOCK), "r+b", buffering=0) as take:
            while (job := take.read()) is None:
                if not select.select([take], [], [], 0.2)[0] and self.stopping.is_set():
                    return
            try:
                self.handle(take, job)
            except OSError as error:
                # The job was lost with a leader, or the outcome is unknown.
                assert error.errno in (errno.ECANCELED, errno.ETIMEDOUT), error

    def handle(self, take, job):
        test, words = self.test, WORDS[job.split()[0]]
        offset, attempt = (int(os.getxattr(take.fileno(), f"user.clog.{name}")) for name in ("offset", "attempt"))
        assert offset not in test.done, f"{job} was acknowledged, and came again"
        failure, now_s = test.failures.get(offset, Failure(0, 0)), time.time()
        assert failure.attempts < attempt <= test.tried.get(offset, 0) + 1, f"{job} has attempt {attempt}: {failure}"
        assert test.woken or now_s >= failure.due_s, f"{job} came {failure.due_s - now_s:.3f} s early"
        if attempt > len(words):
            test.handled.add(offset)
            take.write(b"ok\n")
            test.done.add(offset)
            self.written.append(job)
            return
        word, test.tried[offset] = words[attempt - 1], attempt
        take.write(word)
        if attempt > test.failures.get(offset, failure).attempts:  # the next attempt may have overtaken this thread
            test.failures[offset] = Failure(attempt, now_s + PAUSES_S.get(word, HOUR_S) - CLOCK_S)


class WaitingJobs(under_load.Serving):
    def setUp(self):
        super().setUp()
        self.shell(f"cd mnt && mkdir -p {QUEUE} {PROBE} && echo in_flight=8 retry=1h > {QUEUE}delivery")
        until(lambda: all(os.path.exists(one.path(PROBE)) for one in self.members), 30, "all have the readers")
        self.failures, self.tried, self.handled, self.done, self.woken = {}, {}, set(), set(), False
        self.waiters = {}  # offset -> the attempts that fail
        self.workers = {member: Worker(member, self) for member in self.members}
        self.producer = None
        self.addCleanup(lambda: [load.stopping.set() for load in self.loads()])

    def loads(self):
        return [*self.workers.values(), *filter(None, [self.producer])]

    def clog(self, member, words, **options):
        return self.run_program([program(NEW), "--server", self.servers(8400, [member]), *words.split()], **options)

    def await_workers(self, condition, what):
        until(lambda: any(load.error for load in self.loads()) or condition(), 120, what)
        self.assertEqual([load.error for load in self.loads() if load.error], [])

    def add_waiters(self, count):
        """Until there are so many. A job that succeeds follows each."""
        kinds = [WAITERS[number % len(WAITERS)] for number in range(count - len(self.waiters))]
        lines = b"".join(b"%s 0\ngood 0\n" % kind for kind in kinds)
        first, appended = map(int, self.clog(self.member, "--log jobs append --lines", feed=lines).split())
        self.assertEqual(appended, 2 * len(kinds))
        self.waiters |= {first + 2 * number: len(WORDS[kind]) for number, kind in enumerate(kinds)}
        self.await_workers(lambda: all(self.failures.get(offset, (0,))[0] == attempts
                                       for offset, attempts in self.waiters.items()), f"{count} jobs wait")

    def listing(self, member):
        """The time and the reason of each job that waits for long. Its attempts must be right."""
        rows = re.findall(r"^offset=(\d+) attempts=(\d+) next=(\S+)(.*)", read(member.path(QUEUE + "failing")).decode(),
                          re.M)
        rows = {int(offset): fields for offset, *fields in rows if int(offset) in self.waiters}
        self.assertEqual({offset: int(attempts) for offset, (attempts, *_) in rows.items()}, self.waiters)
        return {offset: (datetime.fromisoformat(when).timestamp(), rest) for offset, (_, when, rest) in rows.items()}

    def assert_going_on(self, level):
        """New jobs are done, and the old ones go on waiting for at least their time."""
        count = len(self.done)
        self.await_workers(lambda: len(self.done) >= count + 12, "the workers get on")
        for member in self.members:
            until(lambda member=member: int(read(member.path(QUEUE + "lag"))) >= len(self.waiters), 30, "it has them")
            early = [offset for offset, (next_s, _) in self.listing(member).items()
                     if next_s < int(self.failures[offset].due_s)]
            self.assertEqual((early, read(member.path("status/level"))), ([], b"%d\n" % level))

    def change(self, member, version, level=4):
        """The second member restarts, and the others keep their mounts."""
        if member is self.members[1]:
            self.workers[member].stop()
            self.restart(member, version)
            self.workers[member] = Worker(member, self)
        else:
            self.hand_over(member, version)
        self.assert_going_on(level)

    def assert_new_forms_are_refused(self):
        """Through a new member, and straight at the old one."""
        new, old = self.members[1:]
        end = read(new.path("probe/next"))
        self.assertEqual(outcome(write, new.path("probe/due/10m"), b"job\n", os.O_CREAT), errno.EPROTONOSUPPORT)
        self.assertEqual(outcome(write, new.path(QUEUE + "wake"), b"all\n"), errno.EPROTONOSUPPORT)
        for member in new, old:
            for words in "--log probe append --due 10m", "--log jobs reader wake crew all":
                self.clog(member, words, feed=b"job\n", status=1)
                self.assertRegex(self.complaint, "upgrade it|runs an older version")
        self.clog(new, "cluster raise", status=1)
        self.assertRegex(self.complaint, "member n3 runs clog 0.4.0, .*; upgrade it")
        self.assertEqual(read(new.path("probe/next")), end)
        write(new.path("probe/append"), b"job\n")
        for word, status in (b"release 100ms", errno.EPROTONOSUPPORT), (b"ok", 0):
            with open(new.path(PROBE + "take"), "r+b", buffering=0) as take:
                self.assertEqual((take.read(), os.getxattr(take.fileno(), "user.clog.attempt")), (b"job\n", b"1"))
                self.assertEqual(outcome(take.write, word), status)

    def assert_listed(self, before):
        """The listing has whole seconds, and each leader may round a time differently."""
        changed = {offset: (before[offset], row) for offset, row in self.listing(self.member).items()
                   if abs(row[0] - before[offset][0]) > 1 or row[1] != before[offset][1]}
        self.assertEqual(changed, {})

    def assert_times_and_reasons_survive(self):
        """An election, and the restart of the new leader."""
        before = self.listing(self.member)
        self.assertIn("still down", before[max(offset for offset, count in self.waiters.items() if count == 3)][1])
        self.let_lead(self.members[1])
        self.assert_listed(before)
        self.change(self.members[1], NEW, 5)
        self.assert_listed(before)

    def assert_all_get_done(self):
        self.producer.stop()
        self.woken = True
        write(self.member.path(QUEUE + "wake"), b"all\n")
        self.await_workers(lambda: read(self.member.path(QUEUE + "lag")) == b"0\n", "all jobs are done")
        for worker in self.workers.values():
            worker.stop()
        self.assertEqual(self.handled, set(range(int(read(self.member.path("jobs/next"))))))
        self.assertEqual([read(self.member.path(QUEUE + name)) for name in ("waiting", "skipped")], [b"", b"0\n"])
        print(f"{self.id()}: {len(self.handled)} jobs, of which {len(self.failures)} have failed", flush=True)

    def test_they_keep_their_attempts_up_and_back_and_at_level_5(self):
        first, second, last = self.members
        self.add_waiters(NEAR_LIMIT)
        self.producer = Producer(first)
        self.assert_going_on(4)
        for member in first, second:
            self.change(member, NEW)
        for leader in last, first:
            self.let_lead(leader)
            self.assert_new_forms_are_refused()
            self.assert_going_on(4)
        self.change(last, NEW)

        for version in OLD, NEW:
            for member in self.members:
                self.let_lead(member)
                self.change(member, version)

        self.clog(first, "cluster raise", quiet=False)
        self.assertRegex(self.complaint, r"\A(clog: old-mount: .*\n)+\Z")
        until(lambda: all(read(one.path("status/level")) == b"5\n" for one in self.members), what="all have level 5")
        self.assert_going_on(5)
        self.add_waiters(PAST_LIMIT)
        self.assert_times_and_reasons_survive()
        self.assert_all_get_done()
        self.assert_old_refuses_data(last)


if __name__ == "__main__":
    versions.main("0.4.0")
