"""A client that hangs up costs nothing, whatever is left of the log. The cost is the bytes that the loop reads."""

import os
import re
import socket
import struct

import search_path  # noqa: F401
import http2
from crowd import (GREETING, GRPC_PORT, HOST, HTTP_PORT, KAFKA_PORT, WEBSOCKET, CrowdTest, http_request, kafka_frame)
from effort import by_effort
from kafka_raw import fetch_request
from member import main, read
from wait import until

LOG_SIZE, TAKEN_SIZE = 40 << 20, 300 << 10
COST_MAX = 6 << 20  # what the kernel's buffers and one turn take
HANG_UPS = 200  # on each interface
WIDE = (GREETING + http2.frame(http2.SETTINGS, 0, 0, http2.setting(http2.INITIAL_WINDOW_SIZE, 1 << 30)) +
        http2.frame(http2.WINDOW_UPDATE, 0, 0, (1 << 30).to_bytes(4, "big")))


class HangUps(CrowdTest):
    limit_s = 240

    def setUp(self):
        super().setUp()
        self.member.start()
        self.shell(f"yes $(printf %0999d 0) | head -c {LOG_SIZE} |"
                   "dd bs=512K iflag=fullblock status=none >> mnt/log/lines")

    def read_size(self):
        """Of the loop's thread alone, because the scrub reads the whole log on another one."""
        pid = self.member.process.pid
        return int(re.search(rb"^rchar: (\d+)", read(f"/proc/{pid}/task/{pid}/io"), re.M)[1])

    def is_alone(self):
        return not re.search(rb"^clog_connections\S* [1-9]", read(self.member.path("status/metrics")), re.M)

    def hang_up(self, port, request, taken_size=TAKEN_SIZE):
        """Returns the bytes that the member has read after the reset. It is stopped meanwhile, so that it may be in the
        midst of writing."""
        with socket.socket() as client:
            client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            client.settimeout(60)
            client.connect((HOST, port))
            client.sendall(request)
            with client.makefile("rb") as answer:
                self.assertEqual(len(answer.read(taken_size)), taken_size)
            with self.together():
                until(lambda: b") T " in read(f"/proc/{self.member.process.pid}/stat"), 30, "the member has stopped")
                client.close()
                before = self.read_size()
        until(self.is_alone, 60, "the connection has ended")
        return self.read_size() - before

    def assert_cheap(self, port, *requests):
        for number in range(by_effort(HANG_UPS, 5 * HANG_UPS)):
            request = requests[number % len(requests)]
            if b"READER" in request:
                reader = self.create_reader("READER", "in_flight=1024" if b"/Work" in request else "")
                self.shell(f"echo 0 > mnt/{reader}/offset")
            with self.subTest(request=request[-60:]):
                self.assertLess(self.hang_up(port, request), COST_MAX)
            if b"READER" in request:
                os.rmdir(self.member.path(reader))
        self.assertEqual(self.record(0), b"0" * 999 + b"\n")

    def test_http(self):
        self.assert_cheap(HTTP_PORT, http_request("/v1/records?from=0"), http_request("/v1/tail?from=0"),
                          http_request("/v1/records?from=0", headers="Accept: application/octet-stream\r\n"),
                          http_request("/v1/tail?from=0", headers=WEBSOCKET),
                          http_request("/v1/records?from=0&limit=1000") * 40,
                          http_request("/v1/logs/log/readers/READER/next?limit=40000&wait=10", "POST"))

    def test_grpc(self):
        reads = b"".join(http2.call(2 * number + 1, "/clog.v1.Clog/Read", b"\x08\x02\x20\x80\x80\x40")
                         for number in range(40))
        calls = (reads, http2.call(1, "/log.v1.Log/ConsumeStream"),
                 http2.call(1, "/log.v1.Log/ConsumeReader", b"\x0a\x06READER\x18\xff\xff\x03", end=False),
                 http2.call(1, "/log.v1.Log/Work", b"\x0a\x06READER\x18\x80\x08", end=False))
        self.assert_cheap(GRPC_PORT, *(WIDE + call for call in calls))

    def test_streams_with_short_answers(self):
        calls = {"/clog.v1.Clog/Watch": b"", "/grpc.health.v1.Health/Watch": b"",
                 "/log.v1.Log/ProduceStream": b"\x0a\x03\x0a\x01x", "/clog.v1.Clog/Lock": b"\x11" + bytes(range(1, 9)),
                 "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo": b"\x3a\x00"}
        for path, message in calls.items():
            call = http2.call(1, path, message, end="Watch" in path)
            self.assertLess(self.hang_up(GRPC_PORT, WIDE + call, 80), COST_MAX)

    def test_kafka(self):
        self.assert_cheap(KAFKA_PORT, kafka_frame(fetch_request("log", [0])) * 100)

    def test_the_mount(self):
        for _ in range(HANG_UPS):
            before = self.read_size()
            reader = self.spawn(["cat", self.member.path("log/stream")], stdout=-1)
            self.assertEqual(len(reader.stdout.read(TAKEN_SIZE)), TAKEN_SIZE)
            reader.kill()
            reader.communicate()
            self.assertLess(self.read_size() - before, COST_MAX)


if __name__ == "__main__":
    main(real_segments=True)
