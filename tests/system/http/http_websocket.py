"""The tail over a WebSocket, to python's websockets as it comes, and frame by frame (RFC 6455)."""

import asyncio
import contextlib
import json
import random
import struct

import websockets.client

import search_path  # noqa: F401
import member
from http_client import Door, WebSocket, encode, on_log
from wait import until

PING, PONG, CLOSE = 9, 10, 8


class Sockets(member.MemberTest):
    """One member, and who listens to it."""

    def new_member(self, name="one", *options):
        self.address = f"127.{random.randint(1, 254)}.{random.randint(0, 254)}.1:7480"
        self.door = Door(self.address)
        return super().new_member(name, "--http", self.address, *options)

    def open(self, path="/v1/tail"):
        socket = WebSocket(self.door, path)
        self.addCleanup(socket.close)
        self.assertTrue(socket.open, socket.status)
        return socket

    def closed(self, socket):
        """The code with which the member closes one, after which there is nothing more."""
        opcode, data = socket.next()
        self.assertEqual((opcode, socket.next()), (CLOSE, None))
        return struct.unpack(">H", data[:2])[0] if data else None

    def test_all_records_reach_a_client_that_pings_and_is_slow(self):
        records = [bytes([number]) * 700_000 for number in range(40)]
        for record in records:
            self.door.post("/v1/records", record)

        async def listen():
            found = []
            uri = on_log(f"ws://{self.address}/v1/tail?from=0")
            # With a full queue the client would stop reading, and never get to the pong.
            async with websockets.client.connect(uri, ping_interval=0.01, max_queue=None) as socket:
                for _ in records:
                    found.append(json.loads(await socket.recv())["value"])
                    await (await socket.ping())
            return found, socket.close_code
        found, code = asyncio.run(listen())
        self.assertEqual(code, 1000)
        self.assertTrue(found == [encode(record) for record in records])

    def test_a_ping_to_a_busy_member_is_answered_late(self):
        for _ in range(30):
            self.door.post("/v1/records", bytes(1_000_000))
        socket = self.open("/v1/tail?from=0")
        self.assertEqual(socket.next()[0], 1)
        for number in range(1000):
            socket.send(PING, b"%d" % number)
        offset, pongs = 1, []
        while offset < 30 or pongs[-1:] != [b"999"]:
            opcode, data = socket.next()
            if opcode == PONG:
                pongs.append(data)
            else:
                self.assertEqual((opcode, json.loads(data)["offset"]), (1, offset))
                offset += 1
        self.assertEqual(pongs, sorted(pongs, key=int), "in their order, and the last for sure")

    def test_a_member_that_stops_has_sent_what_it_had(self):
        for _ in range(30):
            self.door.post("/v1/records", bytes(100_000))
        socket = self.open("/v1/tail?from=0")
        self.assertEqual(socket.next()[0], 1)
        self.member.process.terminate()
        until(lambda: "event=stopping" in self.member.told(), 20, "it stops")
        while (frame := socket.next())[0] != CLOSE:
            socket.send(PING, b"still here")
        self.assertEqual(frame[1][:2], struct.pack(">H", 1001))
        socket.wire.close()
        socket.file.close()
        self.assertEqual(self.member.ended(), 0)

    def test_what_no_client_may_send_is_told_by_a_code(self):
        zeros = bytes(4)

        def frame(first, second, data=b""):
            return bytes([first, second]) + data
        for code, sent in ((1002, frame(0x89, 0)), (1002, frame(0xC9, 0x80, zeros)), (1002, frame(0x09, 0x80, zeros)),
                           (1002, frame(0x83, 0x80, zeros)), (1002, frame(0x8B, 0x80, zeros)),
                           (1002, frame(0x80, 0x80, zeros)),
                           (1002, frame(0x89, 0xFE, b"\0\x7e" + zeros + bytes(126))),
                           (1003, frame(0x81, 0x82, zeros + b"hi")), (1003, frame(0x02, 0xFF, bytes(20)))):
            socket = self.open()
            socket.wire.sendall(sent)
            self.assertEqual(self.closed(socket), code, sent)

    def test_a_close_is_answered_by_its_own_code(self):
        for told, reason, code in ((1000, b"", 1000), (1001, "Grüße".encode(), 1001), (4999, b"", 4999),
                                   (999, b"", 1002), (1005, b"", 1002), (2000, b"", 1002), (1000, b"\xff", 1007)):
            socket = self.open()
            socket.send(CLOSE, struct.pack(">H", told) + reason)
            self.assertEqual(self.closed(socket), code, told)
        for sent, code in ((b"", None), (b"\3", 1002)):
            socket = self.open()
            socket.send(CLOSE, sent)
            self.assertEqual(self.closed(socket), code, sent)

    def test_a_refusal_is_an_answer_of_http(self):
        with contextlib.closing(WebSocket(self.door, "/v1/tail", Authorization="Bearer x")) as socket:
            self.assertIn(" 401 ", socket.status)


if __name__ == "__main__":
    member.main()
