"""Many readers at once stay within the memory that docs/reference/limits.md states, and all get their records."""

import concurrent.futures
import contextlib
import errno
import os
import selectors
import socket
import struct

import search_path  # noqa: F401
import cluster
import http2
from crowd import (GREETING, GRPC_PORT, HOST, HTTP_PORT, KAFKA_PORT, LARGE, CrowdTest, http_request, kafka_frame, large,
                   reading_requests, status_mib)
from http_client import Door
from kafka_raw import Raw, fetch_request
from member import Member, main, mounts, read, sanitized
from users import outcome
from wait import until

ANSWERS_MIB, COPIES_MIB, USER_MIB = 72 + 16, 32, 64
VITAL_FILES = 128  # the open acl, health and errors files of a user that count towards no other limit
SPARE_MIB = 64  # for the reads at the disk, the connections and the member itself
FEW_SPARE_MIB = 24  # the same with about a hundred connections


class ClientMount(Member):
    def command(self) -> list[str]:
        return [cluster.clog(), "--server", f"{HOST}:{GRPC_PORT}", "mount", self.mount]


class Mounts(CrowdTest):
    def setUp(self) -> None:
        super().setUp()
        self.member.start()
        self.append_large(20)
        self.records = [large(offset) for offset in range(20)]

    def client_mount(self) -> Member:
        mount = ClientMount("client")
        self.members.append(mount)
        os.mkdir(mount.mount)
        mount.launch()
        until(lambda: mounts(mount.mount), what="clog has mounted")
        return mount

    def open_all(self, mount: Member, names: list[str], flags: int) -> list[int]:
        files = []
        for name in names:
            files.append(os.open(mount.path(name), flags))
            self.addCleanup(os.close, files[-1])
        return files

    def check_takes(self, mount: Member, readers: list[str]) -> None:
        takes = self.open_all(mount, [reader + "/take" for reader in readers for _ in self.records], os.O_RDWR)
        heads = [os.read(take, 8) for take in takes]
        for number, (take, head) in enumerate(zip(takes, heads)):
            record = self.records[number % len(self.records)]
            self.assertEqual(os.fstat(take).st_size, LARGE)
            self.assertEqual(os.listxattr(take), ["user.clog.offset", "user.clog.attempt"])
            self.assert_same(head + os.read(take, 70_000) + os.read(take, LARGE), record, f"take {number}")
            self.assertEqual(os.getxattr(take, "user.clog.attempt"), b"1")
        for take in takes[:len(self.records)]:
            os.write(take, b"ok")
        self.assertEqual(read(mount.path(readers[0], "offset")), b"20\n")
        self.assert_peak(COPIES_MIB + SPARE_MIB, mount)

    def test_700_open_takes_of_large_records(self) -> None:
        self.check_takes(self.member, [self.create_reader(f"r{i}", "in_flight=20") for i in range(35)])

    def test_open_takes_on_a_clog_mount(self) -> None:
        readers = [self.create_reader(f"r{i}", "in_flight=20") for i in range(10)]
        self.check_takes(self.client_mount(), readers)

    def test_readers_go_on_at_the_same_byte_after_their_copies_are_evicted(self) -> None:
        readers = [self.create_reader(f"r{i}") for i in range(300)]
        pendings = self.open_all(self.member, [reader + "/pending" for reader in readers[:150]], os.O_RDWR)
        follows = self.open_all(self.member, [reader + "/follow" for reader in readers[150:]], os.O_RDONLY)
        for begin, end in ((0, 900_000), (900_000, 900_100), (900_100, LARGE)):
            for file in pendings + follows:
                self.assert_same(os.read(file, end - begin), self.records[0][begin:end], f"from {begin}")
        self.assert_same(os.read(follows[0], LARGE), self.records[1], "the next record")
        self.assert_peak(COPIES_MIB + SPARE_MIB)


class Networks(CrowdTest):
    def test_a_thousand_fetches_from_a_cold_disk(self) -> None:
        self.member.start()
        self.shell("yes $(printf %0999d 0) | head -n 62000 | dd of=mnt/log/lines bs=500000 iflag=fullblock status=none")
        self.restart_cold()
        ready = selectors.DefaultSelector()
        self.addCleanup(ready.close)
        clients = [self.connect(KAFKA_PORT) for _ in range(1000)]
        raw = Raw()
        self.addCleanup(raw.close)
        raw.fetch("log", 62000)  # all before it are accepted, and the leader is confirmed
        with self.together():
            for number, client in enumerate(clients):
                client.sendall(kafka_frame(fetch_request("log", [number * 60], 500)))
                ready.register(client, selectors.EVENT_READ, [])
        while ready.get_map():
            for key, _ in ready.select():
                assert isinstance(key.fileobj, socket.socket)
                data, left = key.fileobj.recv(1 << 20), key.data
                self.assertTrue(data, "no client is closed")
                if not left:
                    left.append(4 + struct.unpack(">i", data[:4])[0])
                    self.assertGreater(left[0], 1000, "each gets records")
                left[0] -= len(data)
                if left[0] == 0:
                    ready.unregister(key.fileobj)
        self.assert_peak(ANSWERS_MIB + SPARE_MIB)

    def test_stalled_clients_stop_nobody_and_waiting_costs_no_attempt(self) -> None:
        self.member.start()
        self.append_large(4)
        for name in ("http", "grpc"):
            self.create_reader(name, "timeout=1s")
        for port, requests in reading_requests().items():
            for number in range(40):
                self.connect(port, requests[number % len(requests)])
        self.assert_same(self.record(3), large(3), "the mount")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for work in [pool.submit(check) for check in (self.fetch, self.get, self.take, self.work)]:
                work.result()
        self.assert_told(self.member, "the client stalled and was disconnected to free memory for other clients")
        self.assert_peak(ANSWERS_MIB + FEW_SPARE_MIB)

    def test_each_way_to_read_keeps_to_the_pool_when_stalled_clients_make_way_for_the_next(self) -> None:
        self.member.start()
        self.append_large(2)
        for port, requests in reading_requests().items():
            for request in requests:
                with self.subTest(request=request[:60]):
                    self.restart_cold()
                    clients = [self.connect(port, request) for _ in range(80)]
                    for client in clients:
                        self.await_record(client)
                    self.assert_peak(ANSWERS_MIB + FEW_SPARE_MIB)
                self.disconnect()

    def await_record(self, client: socket.socket) -> None:
        """Reads past the greetings and headers, which need no turn."""
        size = 0
        while size < 4096:
            data = client.recv(4096)
            self.assertTrue(data, "each client has its turn")
            size += len(data)

    def test_paused_streams_stay_open_and_go_on_in_turns(self) -> None:
        self.member.start()
        self.shell("yes $(printf %0999d 0) | head -n 600 | dd of=mnt/log/lines bs=600000 iflag=fullblock status=none")
        streams = []
        for _ in range(250):
            streams.append(stream := http2.Connection(f"{HOST}:{GRPC_PORT}"))
            self.addCleanup(stream.close)
            stream.send(http2.call(1, "/log.v1.Log/ConsumeStream"))
            self.assertTrue(stream.await_frame(http2.HEADERS))
        more = struct.pack(">I", LARGE)
        for stream in streams:
            stream.send(http2.frame(http2.WINDOW_UPDATE, 0, 0, more) + http2.frame(http2.WINDOW_UPDATE, 0, 1, more))
            size = 0
            while size < 600_000:
                data = stream.await_frame(http2.DATA)
                self.assertIsNotNone(data, "no stream is closed")
                size += len(data)
        self.assert_peak(ANSWERS_MIB + SPARE_MIB)

    def fetch(self) -> None:
        raw = Raw()
        self.addCleanup(raw.close)
        self.assertEqual(until(lambda: raw.fetch("log", 1)[0][2], 60)[0].value, large(1))

    def get(self) -> None:
        answer = Door(f"{HOST}:{HTTP_PORT}", seconds=60).get("/v1/records", Accept="application/octet-stream")
        self.assert_same(answer.body, b"".join(map(large, range(4))), "a range")

    def take(self) -> None:
        def answered() -> bytes:
            client = self.connect(HTTP_PORT, http_request("/v1/logs/log/readers/http/take", "POST"))
            head = client.recv(4096)
            return b"" if head.startswith(b"HTTP/1.1 204") else head
        self.assertIn(b"\r\nClog-Offset: 0\r\nClog-Attempt: 1\r\n", until(answered, 60))

    def work(self) -> None:
        connection = http2.Connection(f"{HOST}:{GRPC_PORT}", greet=False)
        self.addCleanup(connection.close)
        more = struct.pack(">I", 4 * LARGE)
        connection.send(GREETING + http2.call(1, "/log.v1.Log/Work", b"\x0a\x04grpc\x18\x01", end=False) +
                        http2.frame(http2.WINDOW_UPDATE, 0, 0, more) + http2.frame(http2.WINDOW_UPDATE, 0, 1, more))
        message = b""
        for kind, flags, _, payload in connection.frames():
            if kind == http2.PING and not flags & http2.ACK:
                connection.send(http2.frame(http2.PING, http2.ACK, 0, payload))
            message += payload if kind == http2.DATA else b""
            if len(message) >= 5 and len(message) >= (size := 5 + int.from_bytes(message[1:5], "big")):
                self.assertIn(large(0), message)
                receipt = rb"(?s)\x1a.\x08[\x80-\xff]*[\x00-\x7f]\x18\x01"  # a token, no offset, and attempt 1
                self.assertRegex(message[size - 48:size], receipt)
                return
        self.fail("the call has ended")


class SmallRequests(CrowdTest):
    """Requests of a few bytes that can have large answers."""

    def test_lists_of_failing_records_take_no_memory_while_they_wait(self) -> None:
        leader = self.new_member("leader", "--peer", f"{HOST}:7001")
        leader.start()
        self.member.options = ("--http", f"{HOST}:{HTTP_PORT}", "--grpc", f"{HOST}:{GRPC_PORT}",
                               "--peer", f"{HOST}:7002", "--join", f"{HOST}:7001")
        self.member.launch()
        until(lambda: outcome(read, self.member.path("log/next")) == 0, 30, "the member has joined")
        read(self.member.path(self.create_reader("r"), "failing"))
        clients = [self.connect(HTTP_PORT) for _ in range(300)]
        connections = [http2.Connection(f"{HOST}:{GRPC_PORT}") for _ in range(3)]
        calls = b"".join(http2.call(stream, "/clog.v1.Clog/ListFailing", b"\x1a\x01r") for stream in range(1, 200, 2))
        before = status_mib(self.member.process.pid, "VmPeak")  # also counts what only long lists would fill
        with self.together():
            for client in clients:
                client.sendall(http_request("/v1/logs/log/readers/r/failing"))
            for connection in connections:
                self.addCleanup(connection.close)
                connection.send(calls)
        self.assertEqual({client.recv(12) for client in clients}, {b"HTTP/1.1 200"})
        self.assertEqual({connection.await_trailers(199)["grpc-status"] for connection in connections}, {"0"})
        if not sanitized():
            self.assertLess(status_mib(self.member.process.pid, "VmPeak") - before, SPARE_MIB)

    def test_open_texts_have_a_limit(self) -> None:
        self.member.start()
        rules, acl = b"p, user:61011, log, produce\n" * 1100, self.member.path("acl")
        self.shell("cat > mnt/acl", feed=rules)
        with contextlib.ExitStack() as files:
            for _ in range(VITAL_FILES + USER_MIB * 2**20 // len(rules)):
                files.callback(os.close, os.open(acl, os.O_RDONLY))
            self.assertEqual((outcome(read, acl), outcome(read, self.member.path("status/health"))), (errno.ENOMEM, 0))
        until(lambda: outcome(read, acl) == 0)


if __name__ == "__main__":
    main(real_segments=True)
