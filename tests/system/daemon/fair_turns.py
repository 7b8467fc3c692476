"""No client and no crowd holds the loop, and newcomers wait their turn (base/turn, net/acceptor).

The member is stopped while a crowd sends, so that it finds all requests in one poll.
"""

import contextlib
import os
import re
import select
import socket
import ssl
import threading

from kafka.protocol.metadata import MetadataRequest

import search_path  # noqa: F401
import cluster
import http2
from crowd import GREETING, GRPC_PORT, HOST, HTTP_PORT, KAFKA_PORT, LISTENERS, CrowdTest, http_request, kafka_frame
from effort import by_effort
from http_client import client_context
from kernel import sleeps_in
from member import main, read
from wait import until

PORTS = {HTTP_PORT: "http", GRPC_PORT: "grpc", KAFKA_PORT: "kafka"}
REQUESTS = {HTTP_PORT: http_request("/v1/logs"), KAFKA_PORT: kafka_frame(MetadataRequest[1](None)),
            GRPC_PORT: GREETING + http2.call(1, "/grpc.health.v1.Health/Check")}
CONNECTIONS_MAX = 4096
LINES = b'{"value":"eA=="}\n' * 900  # a body that is decoded in one step
BATCH = http_request("/v1/records", "POST",
                     f"Content-Type: application/x-ndjson\r\nContent-Length: {len(LINES)}\r\n") + LINES
SCRAPE = http_request("/metrics", headers="Connection: close\r\n")


def sample(page, name):
    return int(re.search(rb"^clog_%s (\d+)$" % re.escape(name.encode()), page, re.M)[1])


def read_to_end(client):
    return b"".join(iter(lambda: client.recv(1 << 16), b""))


class Turns(CrowdTest):
    limit_s = 180

    def metric(self, name):
        return sample(read(self.member.path("status/metrics")), name)

    def crowd(self, port, count):
        """Connections that the member has accepted, and that have sent nothing."""
        name = 'connections{interface="%s"}' % PORTS[port]
        before = self.metric(name)
        clients = [socket.create_connection((HOST, port), 60) for _ in range(count)]
        self.sockets += clients
        until(lambda: self.metric(name) >= before + count, 60, "all are accepted")
        return clients

    @contextlib.contextmanager
    def together(self):
        with super().together():
            until(lambda: b") T " in read(f"/proc/{self.member.process.pid}/stat"), 30, "the member has stopped")
            yield


class Plain(Turns):
    def setUp(self):
        super().setUp()
        self.member.start()

    def test_a_crowd_of_requests_is_spread_over_turns(self):
        first, *clients, last = self.crowd(HTTP_PORT, 62)
        with self.together():
            first.sendall(SCRAPE)
            for client in clients:
                client.sendall(BATCH)
            last.sendall(SCRAPE)
        before, after = read_to_end(first), read_to_end(last)
        self.assertGreaterEqual(sample(before, "waiting_tasks"), 61)
        self.assertGreaterEqual(sample(after, "turns_total") - sample(before, "turns_total"), 10)
        self.assertEqual({client.recv(12) for client in clients}, {b"HTTP/1.1 201"})

    def test_the_mount_does_not_wait_behind_a_crowd(self):
        clients = self.crowd(HTTP_PORT, 30)
        with open(self.member.path("append"), "ab", buffering=0) as log:
            log.write(b"warm")  # the first write also asks for the file's attributes
            writer = threading.Thread(target=log.write, args=(b"mine",))
            with self.together():
                for client in clients:
                    client.sendall(BATCH)
                writer.start()
                until(lambda: sleeps_in(writer.native_id) == b"request_wait_answer", 30, "the write waits")
            writer.join()
        self.assertEqual({client.recv(12) for client in clients}, {b"HTTP/1.1 201"})
        self.assertLess(read(self.member.path("log/stream")).index(b"mine"), 15 * 900)

    def test_kafka_answers_all_requests_that_came_in_one_piece(self):
        for number in range(200):
            os.mkdir(self.member.path(f"topic{number}"))
        client, = self.crowd(KAFKA_PORT, 1)
        client.sendall(REQUESTS[KAFKA_PORT] * 300)
        with client.makefile("rb") as answers:
            for _ in range(300):
                self.assertIn(b"topic199", answers.read(int.from_bytes(answers.read(4), "big")))

    def test_grpc_keeps_the_order_of_calls_that_came_in_one_piece(self):
        for number in range(1000):
            os.mkdir(self.member.path(f"topic{number}"))
        calls = [call for number in range(60) for call in (
            http2.call(4 * number + 1, "/clog.v1.Clog/ListLogs"),
            http2.call(4 * number + 3, "/log.v1.Log/Produce", b"\x0a\x03\x0a\x01" + bytes([number])))]
        with contextlib.closing(http2.Connection(f"{HOST}:{GRPC_PORT}")) as connection:
            connection.send(http2.frame(http2.SETTINGS, 0, 0, http2.setting(http2.INITIAL_WINDOW_SIZE, 1 << 30)) +
                            http2.frame(http2.WINDOW_UPDATE, 0, 0, (1 << 30).to_bytes(4, "big")) + b"".join(calls))
            statuses = []
            for kind, _, _, payload in connection.frames():
                if kind == http2.HEADERS:
                    statuses += [value for name, value in connection.decoder.decode(payload) if name == "grpc-status"]
                if len(statuses) == len(calls):
                    break
        self.assertEqual(statuses, ["0"] * len(calls))
        self.assertEqual(read(self.member.path("log/stream")), bytes(range(60)))


class Newcomers(Turns):
    def setUp(self):
        super().setUp()
        folder = self.member.folder
        self.run_program([cluster.clog(), "cert", "init", folder + "/ca", "--cluster", "test"])
        self.run_program([cluster.clog(), "cert", "member", folder + "/ca", "one", "--host", HOST,
                          "--out", folder + "/one"])
        self.run_program([cluster.clog(), "cert", "client", folder + "/ca", "alice", "--out", folder + "/alice"])
        self.tls = client_context(folder + "/alice")
        self.member.options = (*LISTENERS, "--tls", folder + "/one")
        self.member.start()

    def hello(self):
        """The first message of a handshake."""
        sent = ssl.MemoryBIO()
        with self.assertRaises(ssl.SSLWantReadError):
            self.tls.wrap_bio(ssl.MemoryBIO(), sent, server_hostname=HOST).do_handshake()
        return sent.read()

    def refusals(self):
        page = read(self.member.path("status/metrics")).decode()
        return re.findall(r"^clog_refused_connections_total(\S+) ([1-9]\d*)$", page, re.M)

    def is_crowded(self):
        return any("crowded" in labels for labels, _ in self.refusals())

    def log_in_together(self, port, count):
        """All begin their handshakes before any goes on, and all stay connected."""
        with self.together():
            clients = [self.tls.wrap_socket(socket.create_connection((HOST, port), 60), server_hostname=HOST,
                                            do_handshake_on_connect=False) for _ in range(count)]
            self.sockets += clients
            for client in clients:
                client.setblocking(False)
                self.assertRaises(ssl.SSLWantReadError, client.do_handshake)
        with select.epoll() as poll:
            waiting = {client.fileno(): client for client in clients}
            for number in waiting:
                poll.register(number, select.EPOLLIN)
            while waiting:
                ready = poll.poll(60)
                self.assertTrue(ready, f"{len(waiting)} clients got no answer")
                for number, _ in ready:
                    with contextlib.suppress(ssl.SSLWantReadError):
                        waiting[number].do_handshake()
                        poll.unregister(number)
                        waiting.pop(number).sendall(REQUESTS[port])
        return clients

    def test_all_that_arrive_together_log_in(self):
        for port in PORTS:
            for client in self.log_in_together(port, by_effort(300, 3000)):
                client.settimeout(60)
                self.assertNotEqual(client.recv(1), b"")
            self.assertEqual(self.refusals(), [])
            self.disconnect()

    def test_a_request_goes_before_handshakes(self):
        crowds = [self.crowd(port, 40) for port in PORTS]
        known, hello = self.connect(HTTP_PORT, http_request("/livez")), self.hello()
        known.recv(4096)
        with self.together():
            for client in sum(crowds, []):
                client.sendall(hello)
            known.sendall(SCRAPE)
        self.assertGreaterEqual(sample(read_to_end(known), "waiting_tasks"), 120)

    def test_the_newest_goes_first_and_then_the_oldest(self):
        clients, hello = self.crowd(KAFKA_PORT, 20), self.hello()
        with select.epoll() as poll:  # it reports sockets in the order in which they became readable
            for client in clients:
                poll.register(client, select.EPOLLIN | select.EPOLLONESHOT)
            with self.together():
                for client in clients:
                    client.sendall(hello)
            order = []
            while len(order) < len(clients):
                order += [number for number, _ in poll.poll(60)]
        self.assertEqual(order[:2], [clients[-1].fileno(), clients[0].fileno()])

    def test_a_client_that_has_hung_up_gets_no_handshake(self):
        gone, patient = self.crowd(HTTP_PORT, 2)
        with self.together():
            gone.sendall(self.hello())
            gone.shutdown(socket.SHUT_WR)
            patient.sendall(self.hello())
        self.assertEqual((gone.recv(1), patient.recv(1)), (b"", b"\x16"))
        self.assertEqual(self.refusals(), [])

    def test_silent_and_distant_clients_are_in_nobodys_way(self):
        for port in PORTS:
            hello = self.hello()
            self.crowd(port, 600)
            for client in self.crowd(port, 100):
                client.sendall(hello)
                self.assertEqual(client.recv(1), b"\x16")
            self.assertNotEqual(self.connect(port, REQUESTS[port]).recv(1), b"")
            self.disconnect()
        self.assertFalse(self.is_crowded())

    def test_at_a_full_listener_a_newcomer_displaces_a_silent_stranger_of_the_crowded_host(self):
        def is_displaced():
            self.sockets.append(socket.create_connection((HOST, KAFKA_PORT), 60))
            return self.is_crowded()
        other = socket.create_connection((HOST, KAFKA_PORT), 60, ("127.0.0.2", 0))
        self.sockets.append(other)
        until(lambda: self.metric('connections{interface="kafka"}') == 1, 60, "it is accepted")
        clients = self.crowd(KAFKA_PORT, CONNECTIONS_MAX - 1)
        until(is_displaced, 60, "one is displaced")
        self.assertEqual(clients[0].recv(1), b"")
        with self.tls.wrap_socket(other, server_hostname=HOST) as spared:
            spared.sendall(REQUESTS[KAFKA_PORT])
            self.assertNotEqual(spared.recv(1), b"")


if __name__ == "__main__":
    main()
