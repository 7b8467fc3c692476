"""What one member has acknowledged, every other member and a `clog mount` show, by every way to ask.

A follower usually hears of a commit before anybody can ask. So its process is paused during each append, and finds the
question and the leader's messages together when it goes on; it still has to write the entry before it can show it.
"""

import concurrent.futures
import contextlib
import errno
import json
import os
import re
import signal
import subprocess

import grpc
from kafka.protocol.metadata import MetadataRequest

import search_path  # noqa: F401
import member
from cluster import ClusterTest, clog
from http_client import Door, Events
from kafka_raw import PORT as KAFKA_PORT, Raw
from member import read
from stubs import Client, clog_pb2, log_pb2
from wait import until

STAT, STREAM, RANGE, SEEK = 0, 2, 3, 6
ASKING = ("/v1/records/1", "/v1/records", "/v1/records?from=2", "/v1/records?since=1h", "/v1/retention", "/v1/logs",
          "/v1/logs/log", "/v1/logs/log/records", "/v1/logs/log/records/1", "/v1/acl", "/v1/tokens")
MARK = ("clog-unconfirmed", "true")
OWN_VIEW = ("/v1/status", "/v1/members", "/v1/history", "/metrics")


def unconfirmed(mount):
    """How many reads the mount's process has answered without the leader."""
    return int(re.search(rb"^clog_unconfirmed_reads_total (\d+)", read(mount + "/status/metrics"), re.MULTILINE)[1])


class SeenElsewhere(ClusterTest):
    """Three members with HTTP, gRPC and Kafka's protocol."""

    certificates = False

    def add_member(self, number, *more):
        own = f"{self.net}.{number}"
        return super().add_member(number, "--http", own + ":7480", "--grpc", own + ":8400",
                                  "--kafka", f"{own}:{KAFKA_PORT}", *more)

    def host(self, one):
        """A member's address."""
        return f"{self.net}.{one.name[1]}"

    def client_mount(self):
        """The process of a `clog mount`, and its folder."""
        mount = self.member.folder + "/elsewhere"
        process = self.spawn([clog(), "--server", self.host(self.member) + ":8400", "mount", mount],
                             stderr=subprocess.DEVNULL)
        until(lambda: member.mounts(mount), 30, "clog mount has mounted")
        return process, mount

    def after(self, process, mount, change, question):
        """The answer to a question right after a change. Tries again if the machine was too slow for the deadline."""
        def attempt():
            until(lambda: read(mount + "/status/health") == b"ok\n", 30, "all is well")
            before = unconfirmed(mount)
            with concurrent.futures.ThreadPoolExecutor(1) as pool:
                process.send_signal(signal.SIGSTOP)
                try:
                    asked = pool.submit(question, change())
                finally:
                    process.send_signal(signal.SIGCONT)
                concurrent.futures.wait([asked])
            return asked if unconfirmed(mount) == before else None
        return until(attempt, 60, "the leader answers in time").result()

    def append(self):
        """Appends two bytes at the leader, and gives their offset."""
        with open(self.leading().path("log/append"), "r+b", buffering=0) as file:
            file.write(b"x\n")
            return int(file.read(30))

    def file_questions(self, log):
        """Each is true if the record with the offset, the log's last, is seen."""
        part = log + "/parts/" + os.listdir(log + "/parts")[0]

        def follow_begins_after(_):
            with open(log + "/follow", "rb", buffering=0) as follow:
                offset = self.append()
                return os.path.exists(f"{log}/records/{offset}") and follow.read(100) == b"x\n"
        return {"record": lambda n: read(f"{log}/records/{n}") == b"x\n",
                "records": lambda n: str(n) in os.listdir(log + "/records"),
                "stream": lambda n: len(read(log + "/stream")) == 2 * n + 2,
                "stat of stream": lambda n: os.stat(log + "/stream").st_size == 2 * n + 2,
                "since": lambda n: os.stat(log + "/since/1h").st_size == 2 * n + 2,
                "part": lambda n: len(read(part)) == 2 * n + 2,
                "stat of part": lambda n: os.stat(part).st_size == 2 * n + 2,
                "follow": follow_begins_after}

    def network_questions(self, host):
        """The same over HTTP and gRPC."""
        door, client = Door(host + ":7480"), Client(host + ":8400")
        self.addCleanup(client.close)

        def ask(**fields):
            return client.clog.ReadFrom(clog_pb2.ReadRequest(**fields), timeout=30)

        def tail_begins_after(_):
            events = Events(door, "/v1/tail")
            self.addCleanup(events.close)
            return self.append() == json.loads(events.next()["data"])["offset"]
        return {"GET": lambda n: door.get(f"/v1/records/{n}").status == 200,
                "HEAD": lambda n: door.ask("HEAD", f"/v1/records/{n}").status == 200,
                "range": lambda n: door.get("/v1/records").headers["Clog-Next-Offset"] == str(n + 1),
                "range at the end": lambda n: door.get(f"/v1/records?from={n + 1}&limit=1").status == 200,
                "log": lambda n: door.get("/v1/logs/log").json["next_offset"] == n + 1,
                "logs": lambda n: door.get("/v1/logs").json["logs"][0]["next_offset"] == n + 1,
                "tail": tail_begins_after,
                "STAT": lambda n: ask(kind=STAT, offset=n).size == 2,
                "RANGE": lambda n: ask(kind=RANGE, offset=n).entries[0].first_offset == n,
                "STREAM": lambda n: ask(kind=STREAM, position=2 * n, size=9).data == b"x\n",
                "SEEK": lambda n: ask(kind=SEEK, time_ns=1 << 62).offset == n + 1}

    def test_every_way_to_ask_sees_the_last_append(self):
        self.append()
        follower = next(one for one in self.members if one is not self.leading())
        places = [(follower.process, follower.mount), self.client_mount()]
        for process, mount in places:
            questions = self.file_questions(mount + "/log")
            if process is follower.process:
                questions.update(self.network_questions(self.host(follower)))
            for name, question in questions.items():
                with self.subTest(name, mount=mount):
                    self.assertTrue(self.after(process, mount, self.append, question))

        def create():
            name = f"log{len(os.listdir(self.leading().mount))}"
            os.mkdir(self.leading().path(name))
            return name
        for process, mount in places:
            self.assertTrue(self.after(process, mount, create, lambda name, top=mount: name in os.listdir(top)))

    def test_a_member_that_has_just_come_denies_nothing(self):
        follower = next(one for one in self.members if one is not self.leading())
        new = self.add_member(4)
        for number, one in enumerate((follower, new, follower)):
            if number == 0:
                one.stop()
            os.makedirs(self.leading().path(f"new{number}/readers/r"))
            self.shell(f"echo x >> {self.leading().mount}/new{number}/append")
            offset = self.append()
            if one.process:
                one.hand_over()
            else:
                one.launch()
            until(lambda one=one: member.mounts(one.mount), 30, "it has mounted")
            paths = (f"new{number}/records/0", f"new{number}/readers/r/pending", f"log/records/{offset}")
            with concurrent.futures.ThreadPoolExecutor(len(paths)) as pool:
                self.assertEqual(list(pool.map(read, map(one.path, paths))), [b"x\n"] * len(paths), number)

    def grpc_marks(self, one):
        """The status of some calls, and whether each says that no leader has confirmed it."""
        def outcome(method, request):
            try:
                call = method.with_call(request, timeout=30)[1]
            except grpc.RpcError as error:
                call = error
            return call.code().name, MARK in call.trailing_metadata()
        with contextlib.closing(Client(self.host(one) + ":8400")) as client:
            reads = {"here": {"offset": 0}, "missing": {"offset": 1},
                     "stream": {"kind": STREAM, "position": 2, "size": 9}, "seek": {"kind": SEEK, "time_ns": 1 << 62}}
            marks = {name: outcome(client.clog.ReadFrom, clog_pb2.ReadRequest(**asked))
                     for name, asked in reads.items()}
            self.assertEqual(outcome(client.log.GetServers, log_pb2.GetServersRequest()), ("OK", True))
            self.assertIn(MARK, client.clog.Watch(clog_pb2.WatchRequest(), timeout=30).initial_metadata())
            return marks

    def marked(self, one):
        """The requests whose answers say that no leader has confirmed them."""
        door, marks = Door(self.host(one) + ":7480"), set()
        for path in ASKING + OWN_VIEW + ("/v1/records/0", "/v1/records?from=0&limit=1", "/livez"):
            if door.get(path).headers["Clog-Unconfirmed"] == "true":
                marks.add(path)
        if door.ask("GET", "/", '{"offset":1}').headers["Clog-Unconfirmed"] == "true":
            marks.add("book")
        with contextlib.closing(Events(door, "/v1/tail")) as events:
            if events.answer.headers["Clog-Unconfirmed"] == "true":
                marks.add("tail")
        return marks

    def test_an_answer_without_the_leader_says_so(self):
        self.append()
        left = self.leading()
        until(lambda: self.marked(left) == set(OWN_VIEW), 30, "the leader confirms all that asks it")
        codes = {"here": "OK", "missing": "OUT_OF_RANGE", "stream": "OK", "seek": "OK"}
        until(lambda: self.grpc_marks(left) == {name: (code, False) for name, code in codes.items()}, 30, "likewise")
        for one in self.members:
            if one is not left:
                one.kill()
        self.assertEqual(self.marked(left), {*ASKING, *OWN_VIEW, "book", "tail"})
        self.assertEqual(self.grpc_marks(left), {name: (code, name != "here") for name, code in codes.items()})

    def test_a_member_that_has_nothing_yet_refuses_to_deny(self):
        self.append()
        for one in self.members:
            one.kill()
        new = self.add_member(4)
        new.launch()
        self.assert_told(new, "event=started")
        for path in "log/records/0", "log/parts/00000000000000000000.log", "orders":
            with self.assertRaises(OSError) as caught:
                os.stat(new.path(path))
            self.assertEqual(caught.exception.errno, errno.EHOSTUNREACH, path)
        for path in "/v1/records/0", "/v1/records?from=1":
            answer = Door(self.host(new) + ":7480").get(path)
            self.assertEqual((answer.status, answer.headers["Clog-Unconfirmed"]), (503, "true"), path)
        self.assertEqual(self.grpc_marks(new)["missing"], ("UNAVAILABLE", True))
        # A consumer that subscribes by a pattern would take an empty list for the truth.
        with contextlib.closing(Raw(self.host(new))) as raw:
            raw.send(MetadataRequest[1](None))
            self.assertTrue(raw.is_closed())

    def test_without_a_majority_what_is_there_stays_readable(self):
        self.append()
        _, remote = self.client_mount()
        left = self.leading()
        others = [one for one in self.members if one is not left]
        for one in others:
            one.process.send_signal(signal.SIGSTOP)
        try:
            self.assertEqual(read(left.path("log/stream")), b"x\n")
            self.assertFalse(os.path.exists(remote + "/records/1"))
            for mount in left.mount, remote:
                self.assertEqual(os.listdir(mount + "/records"), ["0"])
                self.assertIn(b"reads may be stale", read(mount + "/status/health"))
                self.assertGreater(unconfirmed(mount), 0)
            self.assertEqual(Door(self.host(left) + ":7480").get("/v1/records/1").status, 404)
        finally:
            for one in others:
                one.process.send_signal(signal.SIGCONT)
        until(lambda: {read(one + "/status/health") for one in (left.mount, remote)} == {b"ok\n"}, 30, "it is over")


if __name__ == "__main__":
    member.main()
