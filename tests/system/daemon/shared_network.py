"""Whatever pool of the network interfaces one principal fills, another one and the owner are still served.

Each test fills one pool with the token `hog`, checks that it got the whole limit and no more, and then uses every
interface with the token `app` and as root.
"""

import contextlib
import gzip
import re
import select
import struct

from kafka.protocol.group import JoinGroupRequest, SyncGroupRequest
from kafka.protocol.produce import ProduceRequest

import search_path  # noqa: F401
import http2
from cluster import clog
from crowd import GREETING, GRPC_PORT, HOST, HTTP_PORT, KAFKA_PORT, LARGE, CrowdTest, http_request, large
from http_client import Door, read_all
from kafka_raw import Raw, batch, produce_request, record
from member import main
from wait import until

GRPC = f"{HOST}:{GRPC_PORT}"
FOLLOW, PRODUCE = "/log.v1.Log/ConsumeStream", "/log.v1.Log/Produce"
FAR = b"\x08\xff\xff\x7f"  # a request for an offset that the log never reaches
GROUP_MAX_SIZE_REACHED = 81
RULES = b"p, user:61001, log, produce\n"


def count_events(sockets, event):
    poll = select.poll()
    for one in sockets:
        poll.register(one, event)
    return len(poll.poll(0))


class Shared(CrowdTest):
    limit_s = 120

    def setUp(self):
        super().setUp()
        self.start()

    def start(self):
        self.member.start()
        self.append_large(1)
        self.tokens = {name: self.clog("token", "create", name, "--grant", "produce,consume").split()[-1].decode()
                       for name in ("hog", "app")}
        self.door = Door(f"{HOST}:{HTTP_PORT}", seconds=60)

    def clog(self, *arguments, **options):
        return self.run_program([clog(), "--server", GRPC, *arguments], **options)

    # ---- Clients with a token ----

    def bearer(self, name):
        return "Bearer " + self.tokens[name]

    def http(self, name, path="/livez", method="GET", headers=""):
        return self.connect(HTTP_PORT, http_request(path, method, f"Authorization: {self.bearer(name)}\r\n{headers}"))

    def begin(self, name, stream, path):
        block = http2.headers(path, ("authorization", self.bearer(name)))
        return http2.frame(http2.HEADERS, http2.END_HEADERS, stream, block)

    def call(self, name, stream, path, data=b""):
        message = b"\0" + struct.pack(">I", len(data)) + data
        return self.begin(name, stream, path) + http2.frame(http2.DATA, http2.END_STREAM, stream, message)

    def grpc(self):
        connection = http2.Connection(GRPC)
        self.sockets.append(connection.socket)
        return connection

    def ask(self, connection, name, stream=1):
        """The trailers of a call that succeeds at once."""
        connection.send(self.call(name, stream, PRODUCE, b"\x0a\x03\x0a\x01x"))
        return connection.await_trailers(stream)

    def kafka(self, name):
        raw = Raw()
        self.addCleanup(raw.close)
        self.assertEqual(raw.log_in("PLAIN", "\0x\0" + self.tokens[name])[0], 0)
        return raw

    # ---- What every test ends with ----

    def assert_others_are_served(self):
        app = {"Authorization": self.bearer("app")}
        self.assertEqual(self.door.post("/v1/records", bytes(LARGE), **app).status, 201)
        self.assert_same(self.door.get("/v1/records/0", **app).body, large(0), "HTTP")
        with contextlib.closing(self.grpc()) as connection:
            connection.send(b"".join(self.call("app", stream, FOLLOW, FAR) for stream in (1, 3, 5)))
            self.assertEqual(self.ask(connection, "app", 7)["grpc-status"], "0")
        with contextlib.closing(self.kafka("app")) as raw:
            self.assertEqual(raw.produce("log", batch(record(bytes(LARGE))))[0], 0)
            self.assert_same(raw.fetch("log", 0)[0][2][0].value, large(0), "Kafka")
        self.assertEqual(self.door.get("/readyz").status, 200)
        self.assertEqual(self.door.ask("PUT", "/v1/acl", RULES).status, 200)
        self.assertIn(b"health", self.clog("status", "--json"))
        self.clog("acl", "set", "-", feed=RULES * 2)
        self.assertEqual(self.door.get("/v1/acl").body, RULES * 2)
        self.assertIn(b"clog_connections", self.door.get("/metrics").body)

    def assert_shared(self, pool, holder="token:hog"):
        until(lambda: re.search(f"event=limit_reached pool={pool} .* holder={holder} ", self.member.told()), 60, pool)
        self.assert_others_are_served()
        self.assertIn(b'clog_limit_refusals_total{pool="%s"}' % pool.encode(), self.door.get("/metrics").body)

    def assert_refused(self, trailers, status, sentence):
        self.assertEqual((trailers["grpc-status"], trailers["grpc-message"]),
                         (status, sentence + "; 'token:hog' uses the most"))


class Connections(Shared):
    def test_http(self):
        held = [self.http("hog") for _ in range(4096)]
        self.assertEqual({client.recv(12) for client in held}, {b"HTTP/1.1 200"})
        body = b"x" * 100_000
        waiting = self.http("hog", "/v1/records", "POST",
                            f"Content-Type: application/octet-stream\r\nContent-Length: {len(body)}\r\n")
        waiting.sendall(body[:20_000])
        self.assert_shared("http_connections")
        self.assertEqual(count_events([waiting], select.POLLIN), 0)
        held.pop().close()
        waiting.sendall(body[20_000:])
        self.assertEqual(waiting.recv(12), b"HTTP/1.1 201")
        self.assert_same(self.record(self.next() - 1), body, "the request that waited")

        more = [self.http("hog") for _ in range(1100)]
        self.assertRegex(read_all(more[0]),
                         rb"(?s)^HTTP/1.1 503 .*too many HTTP connections \(at most 4,096\); 'token:hog' uses the most")
        self.assert_others_are_served()

    def test_grpc(self):
        for _ in range(4096):
            connection = self.grpc()
            connection.send(self.call("hog", 1, "/grpc.health.v1.Health/Check"))
            self.assertEqual(connection.await_trailers(1)["grpc-status"], "0")
        for _ in range(3):
            connection = self.grpc()
            self.assert_refused(self.ask(connection, "hog"), "14", "too many gRPC connections (at most 4,096)")
            connection.await_end()
        self.assert_told(self.member, "event=rpc_crowded")
        self.assert_shared("grpc_connections")

    def test_kafka(self):
        for _ in range(4096):
            self.kafka("hog")
        with self.assertRaises((struct.error, ConnectionResetError)):
            self.kafka("hog")
        self.assert_told(self.member, "too many Kafka connections (at most 4,096); 'token:hog' uses the most")
        self.assert_shared("kafka_connections")

    def test_connections_without_a_request(self):
        for port, count, greeting in (KAFKA_PORT, 4400, b""), (GRPC_PORT, 4300, GREETING), (HTTP_PORT, 5200, b""):
            for _ in range(count):
                self.connect(port, greeting)
        self.assert_shared("grpc_connections", "user:0")


class FewFiles(Shared):
    def start(self):
        command = self.member.command
        self.member.command = lambda: ["prlimit", "--nofile=400", *command()]
        super().start()

    def test_open_files(self):
        count = 0
        while (trailers := self.ask(self.grpc(), "hog"))["grpc-status"] == "0":
            count += 1
        self.assertGreater(count, 400 - 192 - 64)
        self.assert_refused(trailers, "14", "too many open files; raise clogd's limit (ulimit -n)")
        for _ in range(50):
            self.connect(KAFKA_PORT)
        self.assert_shared("open_files")


class Memory(Shared):
    def test_http_bodies(self):
        def announce(size):
            return self.http("hog", "/v1/lines", "POST", f"Content-Length: {size}\r\nExpect: 100-continue\r\n")
        self.assertEqual({announce(8 << 20).recv(12) for _ in range(8)}, {b"HTTP/1.1 100"})
        self.assertRegex(read_all(announce(1)),
                         rb"(?s)^HTTP/1.1 503 .*bodies are in progress \(at most 64 MiB\); 'token:hog' uses the most")
        self.assert_shared("http_bodies")

    def test_grpc_calls(self):
        def fill(connection, count):
            """Returns when the member has taken the calls, and fails if it has answered any."""
            connection.send(b"".join(self.begin("hog", 1 + 2 * i, PRODUCE) for i in range(count)) +
                            http2.frame(http2.PING, 0, 0, bytes(8)))
            for kind, _, _, _ in connection.frames():
                self.assertNotEqual(kind, http2.HEADERS)
                if kind == http2.PING:
                    return connection
        for _ in range(24576 // 128):
            fill(self.grpc(), 128)
        third = self.ask(fill(self.grpc(), 2), "hog", 5)
        self.assert_refused(third, "8", "too many calls in progress (at most 24,576)")
        for _ in range(1800):  # the two calls that each connection may always make do not use up the reserve
            fill(self.grpc(), 2)
        self.assert_shared("grpc_calls")

    def test_grpc_input(self):
        def send(connection, stream, size):
            """Sends so much of a message. Returns the call's trailers if it is refused."""
            connection.send(self.begin("hog", stream, PRODUCE) +
                            http2.frame(http2.DATA, 0, stream, b"\0" + struct.pack(">I", size + 1)) +
                            http2.frame(http2.DATA, 0, stream, bytes(16000)) * (size // 16000) +
                            http2.frame(http2.PING, 0, 0, bytes(8)) + self.begin("hog", stream + 2, "/unknown"))
            for kind, _, where, payload in connection.frames():
                fields = dict(connection.decoder.decode(payload)) if kind == http2.HEADERS else None
                if fields:
                    return fields if where == stream else None
        count = 0
        while not (trailers := send(self.grpc(), 1, 63 * 16000)):
            count += 1
        self.assertGreaterEqual(count, 64, "a buffer is at most twice as large as its contents")
        self.assert_refused(trailers, "8", "too much request data is waiting to be processed (at most 128 MiB)")
        while not send(self.grpc(), 1, 0):
            pass
        self.assert_shared("grpc_input")

    def test_answers(self):
        stalled = [self.http("hog", "/v1/records/0") for _ in range(1000)]
        self.assert_shared("answers")
        self.assertLess(count_events(stalled, select.POLLIN), 900, "the others did not wait behind the hog's queue")

    def test_kafka_requests(self):
        stalled = [self.kafka("hog") for _ in range(1000)]
        for raw in stalled:
            raw.socket.sendall(struct.pack(">i", 4 << 20))
        self.assert_shared("kafka_requests")
        self.assertLess(count_events([raw.socket for raw in stalled], select.POLLRDHUP), 900,
                        "the others did not wait behind the hog's queue")

    def test_kafka_decompression(self):
        invalid, app = batch(bytes(15 << 20), flags=1, pack=gzip.compress), self.kafka("app")
        hogs = [self.kafka("hog") for _ in range(400)]
        hogs[0].send(ProduceRequest[7](None, -1, 30000, [("log", [(0, invalid)] * 400)]))
        until(lambda: "event=kafka_refused" in self.member.told())
        for hog in hogs[1:]:
            hog.send(produce_request("log", invalid))
        self.assertEqual(app.produce("log", batch(record(b"x")))[0], 0)
        self.assertEqual(count_events([hogs[0].socket], select.POLLIN), 0, "it did not wait for the long request")
        self.assertLess(count_events([hog.socket for hog in hogs], select.POLLIN), 390, "nor for the many short ones")

    def test_kafka_groups(self):
        def join(raw, group, size=0):
            return raw.send(JoinGroupRequest[2](group, 600000, 600000, "", "consumer", [("range", bytes(size))]))
        clients = [self.kafka("hog") for _ in range(1024)]
        for turn in range(4):
            sent = [join(raw, f"g{turn}-{number}") for number, raw in enumerate(clients)]
            self.assertEqual({raw.receive(*one).error_code for raw, one in zip(clients, sent)}, {0})
        self.assertEqual(clients[0].receive(*join(clients[0], "more")).error_code, GROUP_MAX_SIZE_REACHED)
        raw = self.kafka("app")
        joined = raw.receive(*join(raw, "app"))
        synced = raw.ask(SyncGroupRequest[1]("app", joined.generation_id, joined.member_id, [(joined.member_id, b"a")]))
        self.assertEqual((joined.error_code, synced.error_code, synced.member_assignment), (0, 0, b"a"))
        self.assert_shared("kafka_groups")


if __name__ == "__main__":
    main()
