"""Crowds of clients on every interface, and what they cost a member."""

import contextlib
import os
import re
import resource
import signal
import socket
import ssl
import struct
from collections.abc import Iterator
from typing import Optional

import search_path  # noqa: F401
import http2
from kafka_raw import PORT as KAFKA_PORT, fetch_request
from member import Member, MemberTest, read, sanitized

HOST, HTTP_PORT, GRPC_PORT = "127.0.0.1", 8401, 8402
LISTENERS = ("--kafka", f"{HOST}:{KAFKA_PORT}", "--http", f"{HOST}:{HTTP_PORT}", "--grpc", f"{HOST}:{GRPC_PORT}")
LARGE = 1_000_000  # bytes of a record
GREETING = http2.PREFACE + http2.frame(http2.SETTINGS) + http2.frame(http2.SETTINGS, http2.ACK)
WEBSOCKET = ("Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
             f"Sec-WebSocket-Key: {'A' * 22}==\r\n")

# Meson sets it. It makes the allocator write to all that it hands out, so pages that a member never uses would count.
os.environ.pop("MALLOC_PERTURB_", None)


def large(offset: int) -> bytes:
    """The record at that offset. No two of its pieces are alike."""
    return b"".join(b"%4d%4d" % (offset, piece) + bytes(992) for piece in range(LARGE // 1000))


def http_request(path: str, method: str = "GET", headers: str = "") -> bytes:
    return f"{method} {path} HTTP/1.1\r\nHost: {HOST}:{HTTP_PORT}\r\n{headers}\r\n".encode()


def kafka_frame(request) -> bytes:
    message = struct.pack(">hhih", request.API_KEY, request.API_VERSION, 1, -1) + request.encode()
    return struct.pack(">i", len(message)) + message


def reading_requests() -> dict[int, list[bytes]]:
    """For each port, every way to ask for the first records."""
    return {
        KAFKA_PORT: [kafka_frame(fetch_request("log", [0]))],
        HTTP_PORT: [http_request("/v1/records/0"), http_request("/v1/records"), http_request("/v1/tail?from=0"),
                    http_request("/v1/tail?from=0", headers=WEBSOCKET)],
        GRPC_PORT: [GREETING + http2.call(1, "/log.v1.Log/Consume"),
                    GREETING + http2.call(1, "/log.v1.Log/ConsumeStream"),
                    GREETING + http2.call(1, "/clog.v1.Clog/Read", b"\x08\x01")],
    }


def status_mib(pid: int, field: str) -> int:
    found = re.search(rf"^{field}:\s*(\d+) kB$", read(f"/proc/{pid}/status").decode(), re.M)
    assert found
    return int(found[1]) >> 10


class CrowdTest(MemberTest):
    """A member with all listeners, which is not started yet."""

    starts = False
    tls: Optional[ssl.SSLContext] = None

    def setUp(self) -> None:
        super().setUp()
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        self.member.options = LISTENERS
        self.sockets: list[socket.socket] = []
        self.addCleanup(self.disconnect)

    def disconnect(self) -> None:
        while self.sockets:
            self.sockets.pop().close()

    def connect(self, port: int, greeting: bytes = b"") -> socket.socket:
        """A client whose kernel takes little in its place."""
        client = socket.socket()
        client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 32 << 10)
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)  # or a greeting after TLS waits 40 ms
        client.settimeout(60)
        client.connect((HOST, port))
        if self.tls:
            client = self.tls.wrap_socket(client, server_hostname=HOST)
        self.sockets.append(client)
        client.sendall(greeting)
        if port == GRPC_PORT:
            client.recv(1)  # it is accepted
        return client

    def append_large(self, count: int) -> None:
        with open(self.member.path("append"), "ab", buffering=0) as log:
            for offset in range(count):
                log.write(large(offset))

    def create_reader(self, name: str, delivery: str = "") -> str:
        """Returns its folder below the mount."""
        os.mkdir(self.member.path("log/readers", name))
        if delivery:
            with open(self.member.path("log/readers", name, "delivery"), "w", encoding="ascii") as file:
                file.write(delivery + "\n")
        return f"log/readers/{name}"

    def restart_cold(self) -> None:
        """Starts the member again, with nothing of its log in the page cache."""
        self.assertEqual(self.member.stop(), 0)
        for folder, _, names in os.walk(self.member.data):
            for path in filter(os.path.isfile, (os.path.join(folder, name) for name in names)):
                with open(path, "rb") as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        self.member.start()

    @contextlib.contextmanager
    def together(self) -> Iterator[None]:
        """What is sent meanwhile reaches the member at one moment."""
        self.member.process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.member.process.send_signal(signal.SIGCONT)

    def assert_peak(self, most_mib: int, member: Optional[Member] = None) -> None:
        peak_mib = status_mib((member or self.member).process.pid, "VmHWM")
        print(f"the peak was {peak_mib} MiB")
        if not sanitized():
            self.assertLess(peak_mib, most_mib)
