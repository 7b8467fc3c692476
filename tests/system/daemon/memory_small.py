"""A leader with little memory survives the loads of memory_full, keeps its term, and serves ordinary clients.

It runs in a cgroup. Where the test cannot make one, it gets --memory, and its peak must stay below that.
"""

import contextlib
import gzip
import json
import os
import re
import socket
import subprocess

from kafka.protocol.group import JoinGroupRequest

import search_path  # noqa: F401
import cluster
import http2
from crowd import (GREETING, GRPC_PORT, HOST, HTTP_PORT, KAFKA_PORT, LARGE, LISTENERS, CrowdTest, http_request,
                   kafka_frame, large, reading_requests)
from effort import by_effort, thorough
from http_client import Door, client_context, together
from kafka_raw import batch, produce_request, record
from member import main, read, sanitized
from memory_full import CALLS, CONNECTIONS, unfinished_call
from memory_group import MemoryGroup
from wait import until

SHORT = "the member is short of memory"
LINES = (b"x" * 99 + b"\n") * 40_000


class Limited(CrowdTest, cluster.ClusterTest):
    """n1 leads, and has the limit and the listeners."""

    limit_s = 300
    limit_mib = 128
    certificates = thorough()

    def setUp(self):
        if sanitized():
            self.skipTest("a sanitizer needs more memory than the limit")
        self.group = None
        with contextlib.suppress(OSError):
            self.group = MemoryGroup(self.limit_mib)
            self.addCleanup(self.group.close)
        super().setUp()
        self.let_lead(self.member)
        self.term = read(self.member.path("status/term"))
        self.admin = ["--server", f"{HOST}:{GRPC_PORT}"]
        if self.certificates:
            folder = self.authority.name
            self.cert("client", folder + "/ca", "alice", "--out", folder + "/alice")
            self.tls = client_context(folder + "/alice")
            self.admin += ["--tls", folder + "/alice"]
        self.token = self.clog("token", "create", "shop", "--grant", "produce,read").strip()

    def issue(self, number):
        self.cert("member", self.authority.name + "/ca", f"n{number}", "--host", f"{self.net}.{number}", "--host", HOST,
                  "--out", f"{self.authority.name}/n{number}")

    def add_member(self, number, *more):
        if number > 1:
            return super().add_member(number, *more)
        member = super().add_member(number, *LISTENERS, *(() if self.group else ("--memory", f"{self.limit_mib}MiB")))
        if self.group:
            member.command = lambda plain=member.command: self.group.enter(plain())
        return member

    def clog(self, *words):
        return subprocess.run([cluster.clog(), *self.admin, *words], check=True, timeout=60, text=True,
                              stdout=subprocess.PIPE).stdout

    def metric(self, name):
        return float(re.search(rf"^clog_{re.escape(name)} (\S+)$", read(self.member.path("status/metrics")).decode(),
                               re.M)[1])

    def door(self):
        return Door(f"{HOST}:{HTTP_PORT}", self.tls, 60)

    def assert_alive(self):
        self.assertIsNone(self.member.process.poll(), "the leader was killed")
        self.assertEqual(self.group.kills() if self.group else 0, 0)
        self.assertEqual([read(member.path("status/term")) for member in self.members], [self.term] * 3)
        self.assert_peak(self.limit_mib + 16)  # the peak includes pages of files, which others may be charged for


class Loads(Limited):
    def assert_served(self, step):
        """The mount, a follower, and another principal on a new connection."""
        print(f"{self.metric('memory_used_bytes') / 2**20:.0f} MiB after {step}")
        for member in self.members[:2]:
            offset = self.shell(f"exec 3<> {member.path('log/append')}; printf '{step}' >&3; cat <&3")
            self.assertEqual(read(member.path("records", offset.decode().strip())), step.encode())
        door = Door(f"{HOST}:{HTTP_PORT}", self.tls and client_context(authority=self.authority.name + "/ca"), 60)
        answer = door.post("/v1/records", b"tea", Authorization=f"Bearer {self.token}")
        self.assertEqual(answer.status, 201, answer.body)
        answer = door.get(f"/v1/records/{answer.json['offset']}", Authorization=f"Bearer {self.token}",
                          Accept="application/octet-stream")
        self.assertEqual((answer.status, answer.body), (200, b"tea"))

    def crowd(self, port, greeting):
        """Connects until the member takes no more."""
        clients = []
        with contextlib.suppress(OSError):
            while len(clients) < CONNECTIONS and (len(clients) % 32 or not self.is_refusing(port)):
                clients.append(self.connect(port, greeting))
        return clients

    def is_refusing(self, port):
        name = {HTTP_PORT: "http", GRPC_PORT: "grpc", KAFKA_PORT: "kafka"}[port]
        return re.search(rf'^clog_refused_connections_total{{interface="{name}",.*}} [1-9]',
                         read(self.member.path("status/metrics")).decode(), re.M)

    def send_some(self, clients, data):
        for client in clients:
            client.settimeout(0.02)
            with contextlib.suppress(OSError):
                client.sendall(data)

    def test_all_loads_at_once(self):
        self.append_large(20)
        for reader in [self.create_reader(f"r{i}", "in_flight=20") for i in range(4)]:
            for _ in range(20):
                take = os.open(self.member.path(reader, "take"), os.O_RDWR)
                self.addCleanup(os.close, take)
                os.read(take, 1)
        kafka, grpc, http = (self.crowd(port, greeting) for port, greeting in
                             ((KAFKA_PORT, b""), (GRPC_PORT, GREETING), (HTTP_PORT, http_request("/livez"))))
        self.assert_served(f"{len(kafka)}, {len(grpc)} and {len(http)} connections")
        for number, client in enumerate(kafka[:70]):
            self.send_some([client], kafka_frame(JoinGroupRequest[2](f"g{number}", 600000, 600000, "", "consumer",
                                                                     [("range", bytes(LARGE))])))
        self.send_some(http[:16], http_request("/v1/records", "POST", "Content-Type: application/x-ndjson\r\n"
                                               f"Content-Length: {4 << 20}\r\n") + bytes((4 << 20) - 1))
        self.send_some(grpc[48:], b"".join(http2.call(stream, "/log.v1.Log/ConsumeStream", b"\x08\xff\xff\x7f")
                                           for stream in range(3, 2 * CALLS + 1, 2)))
        self.send_some(grpc[:48], unfinished_call(1))
        self.assert_served("groups, bodies, calls and messages")
        self.append_and_read_at_once(kafka[70:], grpc[48:], http[16:])
        self.assert_served("appends and reads")
        self.assert_alive()
        self.assertIn(f'event=limit_reached pool=memory reason="{SHORT}', self.member.told())
        self.disconnect()
        until(lambda: self.door().get("/v1/records/7").body == large(7), 90, "a large record is served again")

    def append_and_read_at_once(self, kafka, grpc, http):
        requests = reading_requests()
        writers = [self.spawn(["dd", "of=" + self.member.path("append"), "bs=1M", "iflag=fullblock", "oflag=append",
                               "conv=notrunc", "status=none"], stdin=subprocess.PIPE) for _ in range(128)]
        for writer in writers:
            writer.stdin.write(bytes(LARGE))
            writer.stdin.flush()
        for writer in writers:
            writer.stdin.close()
        self.send_some(kafka[:200], kafka_frame(produce_request("log", batch(record(bytes(LARGE))))))
        self.send_some(kafka[200:], requests[KAFKA_PORT][0])
        self.send_some(grpc, http2.call(2 * CALLS + 1, "/log.v1.Log/ConsumeStream"))
        for number, request in enumerate(requests[HTTP_PORT]):
            self.send_some(http[number::len(requests[HTTP_PORT])], request)
        self.assertEqual([writer.wait(120) for writer in writers], [0] * len(writers))

    def test_shippers_beside_slow_consumers(self):
        def post():
            try:
                answer = self.door().post("/v1/lines", LINES, "text/plain")
            except OSError:  # it was refused before it had sent all
                return 503
            self.assertTrue(answer.status == 201 or answer.headers["Clog-Refusal"] == "LIMIT_REACHED", answer.body)
            return answer.status
        statuses = [post() for _ in range(3)]
        self.assertEqual(statuses, [201] * 3)
        for _ in range(by_effort(2, 4)):
            for _ in range(60):
                self.connect(HTTP_PORT, http_request("/v1/tail?from=0"))
            together(*[lambda: statuses.append(post())] * 24)
        self.assertGreater(statuses.count(201), 3)
        self.assertEqual(self.next(), statuses.count(201) * LINES.count(b"\n"))
        self.assert_served("the shippers")
        self.assert_alive()

    def test_small_requests_that_grow(self):
        """Compressed batches, and headers that never end."""
        bomb = gzip.compress(b"x" * 11_000_000 + b"\n", 1)
        produce = kafka_frame(produce_request("log", batch(*[record(bytes(LARGE))] * 15, flags=1, pack=gzip.compress)))
        headers = f"Content-Type: application/json\r\nContent-Encoding: gzip\r\nContent-Length: {len(bomb)}\r\n"
        posts = [self.connect(HTTP_PORT, http_request("/v1/records", "POST", headers) + bomb) for _ in range(10)]
        producers = [self.connect(KAFKA_PORT, produce) for _ in range(10)]
        self.send_some(self.crowd(HTTP_PORT, b""), b"GET / HTTP/1.1\r\nCookie: " + b"x" * 24000)
        for client in posts + producers:
            with contextlib.suppress(ConnectionError, socket.timeout):
                client.recv(1)
        self.assert_alive()


class MoreMemory(Loads):
    limit_mib = 512
    test_shippers_beside_slow_consumers = Loads.test_shippers_beside_slow_consumers if thorough() else None
    test_small_requests_that_grow = Loads.test_small_requests_that_grow if thorough() else None


class Shown(Limited):
    def test_the_status_the_report_and_a_metric_have_the_limit(self):
        status = json.loads(self.clog("status", "--json"))
        self.assertEqual((status["memory_limit_bytes"], self.metric("memory_limit_bytes")), (128 << 20, 128 << 20))
        self.assertIn(status["memory_bytes"], range(1 << 20, 64 << 20))
        self.assertRegex(self.clog("report"), r"\nmemory +\d+ MiB of 128 MiB\n")
        self.assertIn(f"event=memory_limit bytes={128 << 20}", self.member.told())
        if self.group:
            self.group.resize(200)
            until(lambda: self.metric("memory_limit_bytes") == 200 << 20, 30, "the member follows its cgroup")


if __name__ == "__main__":
    main(real_segments=True)
