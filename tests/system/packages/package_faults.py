"""A producer, a follower and two workers of each package run through a fault of a cluster of three."""

import contextlib
import itertools
import signal
import threading
from concurrent.futures import ThreadPoolExecutor

import search_path  # noqa: F401
from examples import WAIT_S
from member import main
from package_case import LANGUAGES, PackageTest
from wait import until

PAUSE_S = 0.05


class Programs:
    """All begin at the first URL. One worker has two jobs that outlast the fault; the other would get them again."""

    def __init__(self, test, language, urls, gate):
        self.test, self.language, self.log = test, language, language + "-records"
        self.sent, self.offsets, self.done = [], [], threading.Event()
        test.addCleanup(self.done.set)
        test.ask("PUT", self.log, "")
        test.ask("PUT", language, "/readers/workers/delivery", "in_flight=8 timeout=10m retry=10ms")
        self.producer = test.driver(language, *urls)
        self.follower = test.driver(language, *urls).start("read", self.log, follow=True)
        test.fill(language, [f"wait {gate.name}"] * 2)
        self.busy = test.driver(language, *urls).start("work", language + "/workers", jobs=2)
        self.jobs = [self.busy.expect("job") for _ in range(2)]
        self.idle = test.driver(language, *urls).start("work", language + "/workers", jobs=2)
        pool = ThreadPoolExecutor(2)
        self.producing, self.following = pool.submit(self.produce), pool.submit(self.follow)
        pool.shutdown(wait=False)

    def produce(self):
        for number in itertools.count():
            values = [b"%d.%d" % (number, part) for part in range(1 + number % 3)]
            self.offsets.append((len(self.sent), self.producer.call("append_batch", self.log, values) if number % 3
                                 else self.producer.call("append", self.log, values[0])))
            self.sent += values
            if self.done.wait(PAUSE_S):
                return self.producer.call("append", self.log, b"end")

    def follow(self):
        return list(iter(lambda: self.follower.expect("record")["value"], b"end"))

    def await_appends(self):
        count = len(self.offsets) + 5
        until(lambda: len(self.offsets) >= count or (self.producing.done() and self.producing.result()), WAIT_S)

    def check(self):
        test = self.test
        self.await_appends()
        self.done.set()
        self.producing.result()
        test.assertEqual(test.values(self.log), self.sent + [b"end"])
        test.assertEqual([pair for pair in self.offsets if pair[0] != pair[1]], [], "appends return their offsets")
        test.assertEqual(self.following.result(), self.sent)
        test.fill(self.language, ["ok"])
        test.await_lag(self.language, 0)
        jobs = self.jobs + self.busy.stop() + self.idle.stop()
        test.assertEqual(sorted((job["offset"], job["attempt"]) for job in jobs), [(0, 1), (1, 1), (2, 1)],
                         self.busy.said())


class Faults(PackageTest):
    election_ms = 1500

    @contextlib.contextmanager
    def programs_at(self, first):
        """The body makes the fault. Before the jobs may end, one that nobody renews must have come again."""
        self.others = [member for member in self.members if member is not first]
        self.member, gate = self.others[0], self.gate()
        self.admin = self.door(self.member, self.admin.tls)
        urls = [self.url(member) for member in (first, *self.others)]
        running = self.in_both(lambda language: Programs(self, language, urls, gate))
        self.ask("PUT", "go", "/readers/workers/delivery", "timeout=10m")
        self.fill("go", ["nobody renews this"])
        taken = self.door(first, self.admin.tls).ask("POST", "/v1/logs/go/readers/workers/take",
                                                     Authorization="Bearer " + self.token.read_text().strip())
        self.assertEqual(taken.status, 200)
        self.witness = taken.headers["Clog-Receipt"]
        self.in_both(lambda language: running[language].await_appends())
        yield
        until(lambda: self.ask("POST", "go", "/readers/workers/take").status == 200, WAIT_S, "the job comes again")
        gate.close()
        self.in_both(lambda language: running[language].check())

    def following(self):
        return next(member for member in self.members if member is not self.leading())


class MemberFaults(Faults):
    def test_a_killed_leader(self):
        with self.programs_at(leader := self.leading()):
            leader.kill()

    def test_a_member_that_stops(self):
        with self.programs_at(follower := self.following()):
            self.assertEqual(follower.stop(), 0)

    def test_a_leader_that_hangs(self):
        with self.programs_at(leader := self.leading()):
            leader.process.send_signal(signal.SIGSTOP)
        leader.process.send_signal(signal.SIGCONT)  # it finds the abandoned tries
        logs = [self.values(language + "-records") for language in LANGUAGES]
        self.admin = self.door(leader, self.admin.tls)
        self.let_lead(leader)
        self.assertEqual([self.values(language + "-records") for language in LANGUAGES], logs)
        self.assertEqual([len(set(values)) for values in logs], list(map(len, logs)))


class Outages(Faults):
    def test_a_member_that_is_cut_off(self):
        with self.programs_at(follower := self.following()):
            host, rule = f"{self.net}.{follower.name[1:]}", "tcp sport != 7480 tcp dport != 7480 drop"
            self.addCleanup(self.run_program, ["nft", "delete table ip cut"])
            self.run_program(["nft", "table ip cut { chain out { type filter hook output priority 0; "
                                     f"ip saddr {host} {rule}; ip daddr {host} {rule}; }}; }}"])

    def test_no_majority_for_20_seconds(self):
        with self.programs_at(leader := self.leading()):
            for member in (lost := (leader, self.others[1])):
                member.kill()
            for _ in range(2):  # each takes the 10 s of an append's deadline
                self.assertIn(self.admin.post("/v1/records", b"x").status, (503, 504))
            for member in lost:
                member.launch()

    def test_no_majority_because_the_leader_and_another_member_hang(self):
        with self.programs_at(leader := self.leading()):
            for member in (hung := (leader, self.others[1])):
                member.process.send_signal(signal.SIGSTOP)
            self.assertIn(self.admin.post("/v1/records", b"x").status, (503, 504))
            for member in hung:
                member.process.send_signal(signal.SIGCONT)
            release = "/v1/logs/go/readers/workers/release?receipt=" + self.witness  # its lease has survived too
            until(lambda: self.admin.ask("POST", release).status < 500, WAIT_S)

    def test_a_renewed_token(self):
        with self.programs_at(self.following()):
            self.renew_token("next")
            self.assertEqual(self.admin.ask("DELETE", "/v1/tokens/app").status, 200)


if __name__ == "__main__":
    main()
