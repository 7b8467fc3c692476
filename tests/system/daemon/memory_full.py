"""With all its limits reached at once, a member needs no refusal to stay within the memory of the Helm chart.

TLS and full indexes take a minute to set up, so they need CLOG_THOROUGH=1. Otherwise the member must leave them room.
"""

import contextlib
import os
import pathlib
import re
import socket
import struct
import subprocess

from kafka.protocol.group import JoinGroupRequest

import search_path  # noqa: F401
import cluster
import http2
from crowd import (GREETING, GRPC_PORT, HOST, HTTP_PORT, KAFKA_PORT, LARGE, LISTENERS, CrowdTest, http_request,
                   kafka_frame, large, reading_requests, status_mib)
from effort import thorough
from http_client import Door, client_context
from kafka_raw import batch, produce_request, record
from member import main, sanitized
from wait import until

VALUES = pathlib.Path(__file__).parents[3] / "deploy/helm/values.yaml"
CONNECTIONS = 4096  # of each interface
PEAK_MIB = 1536
THOROUGH_MIB = 256  # what TLS and the indexes add
CALLS = 8  # on each connection of gRPC: more than 24,576 in all


def unfinished_call(stream: int) -> bytes:
    """All but the end of a message of 1 MiB."""
    return (http2.frame(http2.HEADERS, http2.END_HEADERS, stream, http2.headers("/log.v1.Log/Produce")) +
            http2.frame(http2.DATA, 0, stream, b"\x00" + struct.pack(">I", 1 << 20)) +
            http2.frame(http2.DATA, 0, stream, bytes(16000)) * 63)


class Full(CrowdTest):
    limit_s = 120

    def setUp(self) -> None:
        super().setUp()
        if thorough():
            self.use_tls()
        limit = re.search(r"limits: \{memory: (\d+Mi)\}", VALUES.read_text())
        assert limit
        self.member.options += ("--memory", "none" if sanitized() else limit[1] + "B")
        self.member.start()
        self.append_large(20)

    def use_tls(self) -> None:
        folder = self.member.folder
        self.run_program([cluster.clog(), "cert", "init", folder + "/ca", "--cluster", "test"])
        self.run_program([cluster.clog(), "cert", "member", folder + "/ca", "one", "--host", HOST,
                          "--out", folder + "/one"])
        self.run_program([cluster.clog(), "cert", "client", folder + "/ca", "alice", "--out", folder + "/alice"])
        self.tls = client_context(folder + "/alice")
        self.member.options = (*LISTENERS, "--tls", folder + "/one")

    def tell(self, step: str) -> None:
        print(f"{status_mib(self.member.process.pid, 'VmRSS')} MiB after {step}")

    def fill_indexes(self) -> None:
        os.mkdir(self.member.path("tiny"))
        self.shell("yes '' | head -n 20000000 >> mnt/tiny/lines; cat mnt/tiny/stream >/dev/null", seconds=200)

    def fill_copies(self) -> None:
        for reader in [self.create_reader(f"r{i}", "in_flight=20") for i in range(4)]:
            for _ in range(20):
                take = os.open(self.member.path(reader, "take"), os.O_RDWR)
                self.addCleanup(os.close, take)
                os.read(take, 1)

    def send_some(self, clients: list[socket.socket], data: bytes) -> None:
        """Each sends what the member and the kernel take of it."""
        for client in clients:
            client.settimeout(0.02)
            with contextlib.suppress(OSError):
                client.sendall(data)

    def test_the_peak_is_below_the_chart_s_limit(self) -> None:
        if thorough():
            self.fill_indexes()
        self.fill_copies()
        self.tell("the mount's copies")
        kafka, grpc, http = ([self.connect(port, greeting) for _ in range(CONNECTIONS)] for port, greeting in
                             ((KAFKA_PORT, b""), (GRPC_PORT, GREETING), (HTTP_PORT, http_request("/livez"))))
        self.tell("the connections")
        for number, client in enumerate(kafka[:70]):
            client.sendall(kafka_frame(JoinGroupRequest[2](f"g{number}", 600000, 600000, "", "consumer",
                                                           [("range", bytes(LARGE))])))
        for client in http[:16]:
            client.sendall(http_request("/v1/records", "POST", "Content-Type: application/x-ndjson\r\n"
                                        f"Content-Length: {4 << 20}\r\n") + bytes((4 << 20) - 1))
        idle = b"".join(http2.call(stream, "/log.v1.Log/ConsumeStream", b"\x08\xff\xff\x7f")
                        for stream in range(3, 2 * CALLS + 1, 2))
        self.send_some(grpc[48:], idle)
        for client in grpc[:48]:
            client.sendall(unfinished_call(1))
        self.tell("groups, bodies, calls and messages")
        self.append_and_read_at_once(kafka[70:], grpc[48:], http[16:])
        self.assert_peak(PEAK_MIB - (0 if thorough() else THOROUGH_MIB))
        self.assertNotIn("pool=memory", self.member.told())
        self.disconnect()
        self.assert_same(Door(f"{HOST}:{HTTP_PORT}", self.tls, 60).get("/v1/records/7").body, large(7), "afterwards")

    def append_and_read_at_once(self, kafka: list[socket.socket], grpc: list[socket.socket],
                                http: list[socket.socket]) -> None:
        """Overfills the queue of appends, and the budgets for requests and for answers that nobody reads."""
        requests, before = reading_requests(), self.next()
        produce = kafka_frame(produce_request("log", batch(record(bytes(LARGE)))))
        writers = [self.spawn(["dd", "of=mnt/append", "bs=1M", "iflag=fullblock", "oflag=append", "conv=notrunc",
                               "status=none"], stdin=subprocess.PIPE) for _ in range(128)]
        for writer in writers:
            writer.stdin.write(bytes(LARGE))
            writer.stdin.flush()
        with self.together():
            for writer in writers:
                writer.stdin.close()
            self.send_some(kafka[:200], produce[:-1])
            self.send_some(kafka[200:], requests[KAFKA_PORT][0])
            self.send_some(grpc, http2.call(2 * CALLS + 1, "/log.v1.Log/ConsumeStream"))
            for number, request in enumerate(requests[HTTP_PORT]):
                self.send_some(http[number::len(requests[HTTP_PORT])], request)
        self.send_some(kafka[:200], produce[-1:])
        self.assertEqual([writer.wait(60) for writer in writers], [0] * len(writers))
        self.assertGreaterEqual(self.next(), before + len(writers))
        until(lambda: "the client stalled and" in self.member.told(), 60, "the budgets are full")
        self.assert_same(self.record(3), large(3), "the mount")
        self.tell("appends and reads")


if __name__ == "__main__":
    main(real_segments=True)
