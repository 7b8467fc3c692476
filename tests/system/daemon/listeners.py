"""What HTTP, gRPC and Kafka share (net/acceptor): whom they trust, and how they report those whom they refuse."""

import contextlib
import os
import re
import resource
import shutil
import signal
import socket
import ssl
import subprocess
import tempfile

import search_path  # noqa: F401
from cluster import clog
from crowd import GREETING, http_request
from http_client import Door, client_context
from member import MemberTest, main, read
from wait import until

HOST = "127.0.0.1"
PORTS = {"grpc": 8402, "http": 7480, "kafka": 9092}


class Listeners(MemberTest):
    """A member of the cluster `test` that also trusts the authority of the cluster `other`."""

    starts = False

    def setUp(self):
        super().setUp()
        authority = tempfile.TemporaryDirectory(prefix="clog-authority.")
        self.addCleanup(authority.cleanup)
        self.authority = authority.name
        for cluster in "test", "other":
            self.cert("init", self.folder(cluster), "--cluster", cluster)
            self.cert("client", self.folder(cluster), "app", "--out", self.folder(cluster + "-app"))
            self.cert("member", self.folder(cluster), "one", "--host", HOST, "--out", self.folder(cluster + "-one"))
        both = read(self.folder("test/ca.pem")) + read(self.folder("other/ca.pem"))
        for name in "test-app", "test-one", "other-app", "other-one":
            with open(self.folder(name + "/ca.pem"), "wb") as file:
                file.write(both)
        listen = [word for name, port in PORTS.items() for word in ("--" + name, f"{HOST}:{port}")]
        self.member.options = (*listen, "--tls", self.folder("test-one"))
        self.member.start()
        self.own, self.foreign = (Door(f"{HOST}:{PORTS['http']}", client_context(self.folder(name)))
                                  for name in ("test-app", "other-app"))

    def cert(self, *arguments):
        subprocess.run([clog(), "cert", *arguments], check=True, timeout=30, stdout=subprocess.DEVNULL)

    def folder(self, name):
        return os.path.join(self.authority, name)

    def connect(self, name, source=HOST):
        made = socket.create_connection((HOST, PORTS[name]), 30, (source, 0))
        self.addCleanup(made.close)
        return made

    def refused(self, reason):
        """The metric's counts, by interface."""
        pattern = r'^clog_refused_connections_total\{interface="(\w+)",reason="%s"\} ([1-9]\d*)$' % reason
        return {name: int(count) for name, count in re.findall(pattern, self.own.get("/metrics").body.decode(), re.M)}

    def await_event(self, pattern):
        until(lambda: re.search(pattern, self.member.told()), 20, pattern)

    def test_a_certificate_of_another_cluster_is_nobodys(self):
        context = ssl.create_default_context(cafile=self.folder("other-app/ca.pem"))
        context.load_cert_chain(self.folder("other-app/cert.pem"), self.folder("other-app/key.pem"))
        for name, event in ("grpc", "rpc_refused"), ("kafka", "kafka_refused"):
            with context.wrap_socket(self.connect(name), server_hostname=HOST) as connection:
                self.assertEqual(connection.recv(1), b"")
            self.await_event(f"event={event} .*principal=nobody .*the client's certificate is for a different cluster")
        # HTTP keeps the connection, for health checks and tokens.
        self.assertEqual(self.foreign.post("/v1/records", b"x").status, 401)
        self.assertEqual(self.foreign.get("/livez").status, 200)
        self.assertEqual(self.refused("untrusted"), {"grpc": 1, "kafka": 1})

    def test_http_does_not_take_the_certificate_of_another_cluster_for_its_own(self):
        for name in "cert.pem", "key.pem":
            shutil.copy(self.folder("other-one/" + name), self.folder("test-one/" + name))
        self.member.process.send_signal(signal.SIGHUP)
        self.await_event(r"event=certificates_kept .*must keep the name 'one' \(cluster 'test'\), "
                         r"but it is for 'one' \(cluster 'other'\)")
        self.assertEqual(self.foreign.post("/v1/records", b"x").status, 401)
        self.assertEqual(self.own.post("/v1/records", b"x").status, 201)

    def test_a_late_handshake_is_counted_everywhere(self):
        idle = self.own.socket()  # as browsers open them in advance: it is closed, but is no refusal
        self.addCleanup(idle.close)
        for connection in [idle] + [self.connect(name) for name in PORTS]:
            self.assertEqual(connection.recv(1), b"")
        self.assertEqual(self.refused("late"), dict.fromkeys(PORTS, 1))
        for event in "rpc_refused", "kafka_refused":
            self.await_event(f"event={event} .*timed out waiting for the client's handshake or login")

    def test_grpc_closes_a_certificates_connection_above_the_limit_before_it_greets(self):
        """Only then do gRPC libraries go on to the next member."""
        def greeted(folder):
            connection = contexts[folder].wrap_socket(self.connect("grpc"), server_hostname=HOST)
            self.addCleanup(connection.close)
            with contextlib.suppress(ConnectionError, ssl.SSLError):
                connection.sendall(GREETING)
                return connection.recv(1) != b""
            return False
        resource.prlimit(self.member.process.pid, resource.RLIMIT_NOFILE, (300, 300))  # cheaper to reach than 2,048
        contexts = {folder: client_context(self.folder(folder)) for folder in ("test-app", "test-one")}
        self.assertIn(next(count for count in range(300) if not greeted("test-app")), range(50, 300 - 192))
        self.assertEqual((greeted("test-app"), greeted("test-one")), (False, True))
        self.await_event("event=limit_reached pool=open_files .* holder=cert:app ")

    def test_http_lets_further_connections_wait(self):
        """The crowd makes requests, since a new connection would displace one that has been silent for a second."""
        def ask():
            connection = self.connect("http", "127.0.0.2")
            connection.sendall(http_request("/livez"))
            return connection
        self.member.stop()
        self.member.options += ("--plaintext-from", "127.0.0.2")  # 4,096 handshakes of TLS take too long
        self.member.start()
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        for _ in range(4096):
            admitted = ask()
            self.assertEqual(admitted.recv(12), b"HTTP/1.1 200")
        last = ask()
        self.await_event("event=limit_reached pool=http_connections ")
        admitted.close()
        self.assertEqual(last.recv(12), b"HTTP/1.1 200")
        self.assertEqual(self.refused("crowded"), {})


if __name__ == "__main__":
    main()
