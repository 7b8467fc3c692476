"""A cluster of the last release is upgraded member by member and goes back, by restarts and by hand-overs, while it has
writers, a work queue, records with keys, and Kafka's producer and group.

    under_load.py build/cmd/clogd
"""

import errno
import os
import subprocess
import threading

import confluent_kafka

import versions
from versions import NEW, NUMBERS, OLD, UpgradeTest, program, read, until

PAUSE_S = 0.05  # between the records of a producer, so that the workers keep up


class Load:
    """A thread that repeats a step. As of a Writer, `written` grows while it gets on."""

    def __init__(self):
        self.written, self.error, self.stopping = [], None, threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self):
        try:
            while not self.stopping.is_set():
                self.step()
            self.finish()
        except (OSError, AssertionError, confluent_kafka.KafkaException) as error:
            self.error = error

    def finish(self):
        pass

    def stop(self):
        self.stopping.set()
        self.thread.join(120)
        assert not self.thread.is_alive() and self.error is None, f"{type(self).__name__}: {self.error}"


class Producer(Load):
    """Kafka's idempotent producer. Every record must be acknowledged."""

    def __init__(self, servers):
        self.client = confluent_kafka.Producer(
            {"bootstrap.servers": servers, "enable.idempotence": True, "log_level": 0, "linger.ms": 0})
        super().__init__()

    def step(self):
        value, errors = b"kafka %d\n" % len(self.written), []
        self.client.produce("jobs", value, b"kafka", on_delivery=lambda error, _: errors.append(error))
        self.client.flush(100)
        assert errors == [None], errors
        self.written.append(value)
        self.stopping.wait(PAUSE_S)


class Keyed(Load):
    """One clog append that reads lines from a pipe. It has appended all if it succeeds."""

    def __init__(self, test, version, servers):
        self.key = version.encode()
        self.child = test.spawn([program(version), "--server", servers, "--log", "jobs", "append", "--lines",
                                 "--key", version], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, bufsize=0)
        super().__init__()

    def step(self):
        self.written.append(b"%s %d\n" % (self.key, len(self.written)))
        self.child.stdin.write(self.written[-1])
        self.stopping.wait(4 * PAUSE_S)

    def finish(self):
        self.child.stdin.close()
        assert self.child.wait(100) == 0, "clog append failed"


class Consumer(Load):
    """A group's only member. A record may come again only if its commit has failed."""

    def __init__(self, servers):
        self.client = confluent_kafka.Consumer(
            {"bootstrap.servers": servers, "group.id": "group", "auto.offset.reset": "earliest", "log_level": 0,
             "enable.auto.commit": False, "session.timeout.ms": 10000, "heartbeat.interval.ms": 500})
        self.client.subscribe(["jobs"])
        self.records = {}  # keys and values by offset
        super().__init__()

    def step(self):
        records = [one for one in self.client.consume(100, 0.2) if not one.error()]
        for one in records:
            assert not self.written or one.offset() > self.written[-1], f"{one.offset()} was committed, and came again"
            self.records[one.offset()] = (one.key(), one.value())
        try:
            if records and not self.client.commit(records[-1], asynchronous=False)[0].error:
                self.written += [one.offset() for one in records]
        except confluent_kafka.KafkaException:
            pass  # the group forms again whenever 0.3.0 takes or gives up the lead

    def finish(self):
        self.client.close()


class Worker(Load):
    """Takes jobs from a mount. A job may come again only if no ok for it has succeeded."""

    def __init__(self, member, seen, done):
        self.path, self.seen, self.done = member.path("jobs/readers/crew/take"), seen, done
        super().__init__()

    def step(self):
        with open(self.path, "r+b", buffering=0) as take:
            job = take.read()
            assert job not in self.done, f"{job} was acknowledged, and came again"
            self.seen.add(job)
            try:
                take.write(b"ok\n")
            except OSError as error:
                # The job was lost with a leader, or the outcome is unknown.
                assert error.errno in (errno.ECANCELED, errno.ETIMEDOUT), error
                return
        self.done.add(job)
        self.written.append(job)


class Serving(UpgradeTest):
    certificates = False
    limit_s = 300

    def add_member(self, number, *more):
        host = f"{self.net}.{number}"
        return super().add_member(number, "--grpc", host + ":8400", "--kafka", host + ":9092", *more)

    def servers(self, port, members=None):
        return ",".join(f"{self.net}.{member.name[1:]}:{port}" for member in members or self.members)


class UnderLoad(Serving):
    delivery = "in_flight=4 retry=1ms"  # it needs level 4
    top_level = 5  # of the release

    def setUp(self):
        super().setUp()
        self.shell(f"cd mnt && mkdir jobs jobs/readers/crew && echo {self.delivery} > jobs/readers/crew/delivery")
        if self.top_level > 4:
            self.shell(f"echo {self.top_level} > mnt/status/level")
        until(lambda: all(os.path.exists(one.path("jobs/readers/crew")) for one in self.members), 30, "all have it")
        self.seen, self.done, self.all_writers = set(), set(), []
        self.sources = {b"kafka": Producer(self.servers(9092)),
                        **{version.encode(): Keyed(self, version, self.servers(8400)) for version in (OLD, NEW)}}
        self.consumer = Consumer(self.servers(9092))
        self.clients = [*self.sources.values(), self.consumer]
        for load in self.clients:
            self.addCleanup(load.stopping.set)

    def use_mounts(self, members):
        """Starts a writer and a worker at each."""
        writers = self.writers(members, f".{len(self.all_writers)}")
        self.all_writers += writers
        loads = writers + [Worker(member, self.seen, self.done) for member in members]
        self.wait_for_more(loads + self.clients, 3)
        return loads

    def assert_status(self, status):
        self.assertEqual({one["name"]: one["version"] for one in status["members"]},
                         {one.name: NUMBERS[one.version] for one in self.members})
        self.assertEqual(status["level"], self.top_level)

    def assert_going_on(self, loads):
        """Everybody gets on, and each version's clog shows what it can at each member."""
        self.wait_for_more(loads + self.clients, 3)
        for member in self.members:
            server = self.servers(8400, [member])
            self.assert_status(self.status_at(server))
            until(lambda: self.old_status_is_quiet(server), 60, "the spool has caught up")

    def old_status_is_quiet(self, server):
        """It may complain only of lines that wait in a spool, as they do just after an outage."""
        printed = self.run_program([program(OLD), "--server", server, "status"], quiet=False)
        self.assertEqual(printed.count(b" voter "), 3)
        self.assertRegex(self.complaint, r"\A(clog: spool: .*\d+ bytes for '\w+' have waited .*\n)*\Z")
        return not self.complaint

    def assert_nothing_lost_or_repeated(self):
        for source in self.sources.values():
            source.stop()
        self.assert_written(self.all_writers)
        count = int(read(self.member.path("jobs/next")))
        until(lambda: self.consumer.error or len(self.consumer.records) == count, 120, "the group has all records")
        self.consumer.stop()
        records = [self.consumer.records[offset] for offset in range(count)]
        for key, source in self.sources.items():
            self.assertEqual([value for found, value in records if found == key], source.written)
        for member in self.members:
            self.assert_same(read(member.path("jobs/stream")), b"".join(value for _, value in records), member.name)
        rest = self.run_program([program(OLD), "--server", self.servers(8400), "--log", "jobs", "read", "--reader",
                                 "crew"], seconds=120, quiet=False).splitlines(keepends=True)
        self.assertRegex(self.complaint, r"\A(clog: warning: without --exec, .*\n)?\Z")  # since 0.7.0, if jobs are left
        self.assertEqual(self.done & set(rest), set())
        self.assertEqual(self.seen | set(rest), {value for _, value in records})
        print(f"{self.id()}: {count} records with keys, {len(self.done)} jobs acknowledged", flush=True)

    def steps(self):
        """Up and back. Members of each version lead on the way, and leaders change their version."""
        for version in (NEW, OLD):
            for member in self.members:
                yield member, version
                if member is self.members[1]:
                    self.let_lead(self.members[2 if version == NEW else 0])

    def test_by_restarts(self):
        for member, version in self.steps():
            loads = self.use_mounts([other for other in self.members if other is not member])
            self.restart(member, version)
            self.assert_going_on(loads)
            for load in loads:
                load.stop()
        self.assert_nothing_lost_or_repeated()

    def test_by_hand_overs_with_open_files(self):
        loads = self.use_mounts(self.members)
        for member, version in self.steps():
            self.hand_over(member, version)
            self.assert_going_on(loads)
        for load in loads:
            load.stop()
        self.assert_nothing_lost_or_repeated()


if __name__ == "__main__":
    versions.main("0.8.0")
