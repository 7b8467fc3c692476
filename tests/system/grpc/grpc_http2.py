"""What HTTP/2 wants of a server that its client breaks the rules: by RFC 9113, section by section, as h2spec has it."""

import struct

import search_path  # noqa: F401
from http2 import (ACK, CONTINUATION, DATA, END_HEADERS, END_STREAM, GOAWAY, HEADERS, PADDED, PING, PREFACE, PRIORITY,
                   PUSH, RST_STREAM, SETTINGS, WINDOW_UPDATE, Connection, call, frame, headers, literal, setting)
from member import MemberTest, main

ADDRESS = "127.0.0.1:8401"
CHECK, PRODUCE = "/grpc.health.v1.Health/Check", "/log.v1.Log/ProduceStream"
NO_ERROR, PROTOCOL, FLOW_CONTROL, STREAM_CLOSED, FRAME_SIZE, REFUSED, COMPRESSION = 0, 1, 3, 5, 6, 7, 9
WINDOW_MAX = 2**31 - 1
EMPTY = bytes(5)  # a message of gRPC without a byte


def pseudo(**fields):
    """The pseudo-headers of a call, some of them changed, or left out with None."""
    fields = {"method": "POST", "scheme": "http", "path": CHECK, "authority": "test", **fields}
    return b"".join(literal(":" + name, value) for name, value in fields.items() if value is not None)


REGULAR = literal("content-type", "application/grpc") + literal("te", "trailers")


def request(block, body=EMPTY, stream=1):
    """A call with these headers."""
    return frame(HEADERS, END_HEADERS, stream, block) + frame(DATA, END_STREAM, stream, body)


def begun(stream=1, path=PRODUCE):
    """A call whose client has more to send."""
    return frame(HEADERS, END_HEADERS, stream, headers(path))


def half_closed(stream=1):
    """One whose client has sent all, and which goes on: it waits for a record that is not there."""
    return call(stream, "/log.v1.Log/ConsumeStream")


def widened(size, stream=1):
    """A window that the client widens."""
    return frame(WINDOW_UPDATE, 0, stream, struct.pack(">I", size))


RIGHT = headers(CHECK)
TRAILERS = literal("a", "b")
CANCELLED = b"\0\0\0\x08"

# What ends the connection, by its section: what is sent after the settings, and the errors that are right.
CONNECTION_ERRORS = {
    "4.2 data above the frame size": (begun() + frame(DATA, 0, 1, bytes(16385)), FRAME_SIZE),
    "4.2 headers above the frame size": (frame(HEADERS, END_HEADERS, 1, RIGHT + literal("a", "b" * 16384)), FRAME_SIZE),
    "4.3 headers that are no HPACK": (frame(HEADERS, END_HEADERS, 1, b"\xff" * 50), COMPRESSION),
    "4.3 a table above its size": (frame(HEADERS, END_HEADERS, 1, b"\x3f\xff\xff\x7f" + RIGHT), COMPRESSION),
    "4.3 headers, then a ping": (frame(HEADERS, 0, 1, RIGHT) + frame(PING, 0, 0, bytes(8)), PROTOCOL),
    "4.3 headers, then those of another": (frame(HEADERS, 0, 1, RIGHT) + frame(HEADERS, 4, 3, RIGHT), PROTOCOL),
    "5.1 data on idle": (frame(DATA, 0, 1, b"x"), PROTOCOL),
    "5.1 a reset on idle": (frame(RST_STREAM, 0, 1, bytes(4)), PROTOCOL),
    "5.1 a window on idle": (frame(WINDOW_UPDATE, 0, 1, b"\0\0\0\1"), PROTOCOL),
    "5.1 a continuation on idle": (frame(CONTINUATION, END_HEADERS, 1, RIGHT), PROTOCOL),
    "5.1 data after the end": (half_closed() + frame(DATA, 0, 1, b"x"), STREAM_CLOSED),
    "5.1 headers after the end": (half_closed() + frame(HEADERS, 5, 1, RIGHT), STREAM_CLOSED),
    "5.1.1 an even stream": (frame(HEADERS, END_HEADERS, 2, RIGHT), PROTOCOL),
    "5.1.1 a stream below the last": (begun(5) + begun(3), PROTOCOL),
    "5.5 a frame unheard of amid headers": (frame(HEADERS, 0, 1, RIGHT) + frame(0xaa, 0, 1), PROTOCOL),
    "6.1 data of no stream": (frame(DATA, 0, 0, b"x"), PROTOCOL),
    "6.1 padding above the data": (begun() + frame(DATA, PADDED, 1, b"\5abc"), PROTOCOL),
    "6.2 headers of no stream": (frame(HEADERS, END_HEADERS, 0, RIGHT), PROTOCOL),
    "6.2 padding above the headers": (frame(HEADERS, END_HEADERS | PADDED, 1, b"\xff" + RIGHT[:20]), PROTOCOL),
    "6.3 a priority of no stream": (frame(PRIORITY, 0, 0, bytes(5)), PROTOCOL),
    "6.4 a reset of no stream": (frame(RST_STREAM, 0, 0, bytes(4)), PROTOCOL),
    "6.4 a short reset": (begun() + frame(RST_STREAM, 0, 1, bytes(3)), FRAME_SIZE),
    "6.5 an acknowledgement with settings": (frame(SETTINGS, ACK, 0, setting(1, 1)), FRAME_SIZE),
    "6.5 settings of a stream": (frame(SETTINGS, 0, 1), PROTOCOL),
    "6.5 half a setting": (frame(SETTINGS, 0, 0, bytes(3)), FRAME_SIZE),
    "6.5.2 push neither on nor off": (frame(SETTINGS, 0, 0, setting(2, 2)), PROTOCOL),
    "6.5.2 a window too large": (frame(SETTINGS, 0, 0, setting(4, WINDOW_MAX + 1)), FLOW_CONTROL),
    "6.5.2 frames too small": (frame(SETTINGS, 0, 0, setting(5, 16383)), PROTOCOL),
    "6.5.2 frames too large": (frame(SETTINGS, 0, 0, setting(5, 1 << 24)), PROTOCOL),
    "6.6 a push": (begun() + frame(PUSH, END_HEADERS, 1, b"\0\0\0\2" + RIGHT), PROTOCOL),
    "6.7 a ping of a stream": (frame(PING, 0, 1, bytes(8)), PROTOCOL),
    "6.7 a short ping": (frame(PING, 0, 0, bytes(7)), FRAME_SIZE),
    "6.8 a going away of a stream": (frame(GOAWAY, 0, 1, bytes(8)), PROTOCOL),
    "6.9 the connection's window by nothing": (frame(WINDOW_UPDATE, 0, 0, bytes(4)), PROTOCOL),
    "6.9 a stream's window by nothing": (begun() + frame(WINDOW_UPDATE, 0, 1, bytes(4)), PROTOCOL),  # as 5.4.1 allows
    "6.9 a short window": (frame(WINDOW_UPDATE, 0, 0, bytes(3)), FRAME_SIZE),
    "6.9.1 the connection's window too large":
        (widened(WINDOW_MAX, stream=0) * 2, FLOW_CONTROL),
    "6.10 a continuation after the end of headers": (begun() + frame(CONTINUATION, END_HEADERS, 1, REGULAR), PROTOCOL),
    "6.10 a continuation of another": (frame(HEADERS, 0, 1, RIGHT) + frame(CONTINUATION, 4, 3, REGULAR), PROTOCOL),
}

# What ends a call alone.
STREAM_ERRORS = {
    "6.9.1 a window too large": (half_closed() + widened(WINDOW_MAX), FLOW_CONTROL),
    # The connection ought to end; nghttp2 ends the one call whose window it is.
    "6.9.2 settings that make a window too large":
        (half_closed() + widened(WINDOW_MAX - 65535) + frame(SETTINGS, 0, 0, setting(4, 65536)), FLOW_CONTROL),
    "8.1 trailers that are not the end": (begun() + frame(HEADERS, END_HEADERS, 1, TRAILERS), PROTOCOL),
    "8.1.1 less content than its length": (request(pseudo() + REGULAR + literal("content-length", "6")), PROTOCOL),
    "8.1.1 more content than its length": (request(pseudo() + REGULAR + literal("content-length", "4")), PROTOCOL),
    "8.1.1 a length that is none": (request(pseudo() + REGULAR + literal("content-length", "-5")), PROTOCOL),
    "8.2.1 an upper-case name": (request(pseudo() + REGULAR + literal("Name", "x")), PROTOCOL),
    "8.2.1 a name with a space": (request(pseudo() + REGULAR + literal("a b", "x")), PROTOCOL),
    "8.2.1 a name with a colon": (request(pseudo() + REGULAR + literal("a:b", "x")), PROTOCOL),
    "8.2.1 an empty name": (request(pseudo() + REGULAR + literal("", "x")), PROTOCOL),
    "8.2.1 a value with a new line": (request(pseudo() + REGULAR + literal("a", "b\r\nc: d")), PROTOCOL),
    "8.2.1 a value with a zero": (request(pseudo() + REGULAR + literal("a", "b\0")), PROTOCOL),
    "8.2.1 a value that ends in a space": (request(pseudo() + REGULAR + literal("a", "b ")), PROTOCOL),
    "8.2.2 connection": (request(pseudo() + REGULAR + literal("connection", "keep-alive")), PROTOCOL),
    "8.2.2 keep-alive": (request(pseudo() + REGULAR + literal("keep-alive", "1")), PROTOCOL),
    "8.2.2 proxy-connection": (request(pseudo() + REGULAR + literal("proxy-connection", "close")), PROTOCOL),
    "8.2.2 transfer-encoding": (request(pseudo() + REGULAR + literal("transfer-encoding", "chunked")), PROTOCOL),
    "8.2.2 upgrade": (request(pseudo() + REGULAR + literal("upgrade", "h2c")), PROTOCOL),
    "8.2.2 te that is not trailers": (request(pseudo() + literal("te", "trailers, deflate") + REGULAR), PROTOCOL),
    "8.3 a pseudo-header after others": (request(pseudo(path=None) + REGULAR + literal(":path", CHECK)), PROTOCOL),
    "8.3 a pseudo-header unheard of": (request(pseudo() + literal(":test", "x") + REGULAR), PROTOCOL),
    "8.3 a response's pseudo-header": (request(pseudo() + literal(":status", "200") + REGULAR), PROTOCOL),
    "8.3 a pseudo-header in trailers": (begun() + frame(HEADERS, 5, 1, literal(":method", "POST")), PROTOCOL),
    "8.3.1 no method": (request(pseudo(method=None) + REGULAR), PROTOCOL),
    "8.3.1 no scheme": (request(pseudo(scheme=None) + REGULAR), PROTOCOL),
    "8.3.1 no path": (request(pseudo(path=None) + REGULAR), PROTOCOL),
    "8.3.1 an empty path": (request(pseudo(path="") + REGULAR), PROTOCOL),
    "8.3.1 two methods": (request(literal(":method", "POST") + pseudo() + REGULAR), PROTOCOL),
    "8.3.1 two paths": (request(pseudo() + literal(":path", CHECK) + REGULAR), PROTOCOL),
}


# What is right, or to be passed over: the call on stream 1 is answered.
HARMLESS = {
    "4.1 a frame unheard of": frame(0xaa, 0xff, 0, b"abc") + request(RIGHT),
    "4.1 flags unheard of": frame(PING, 0xfe, 0, bytes(8)) + request(RIGHT),
    "4.1 the reserved bit": frame(PING, 0, 1 << 31, bytes(8)) + request(RIGHT),
    "4.3 headers in pieces": (frame(HEADERS, 0, 1, RIGHT[:10]) + frame(CONTINUATION, 0, 1, RIGHT[10:20]) +
                              frame(CONTINUATION, END_HEADERS, 1, RIGHT[20:]) + frame(DATA, END_STREAM, 1, EMPTY)),
    "5.1 a priority before the call": frame(PRIORITY, 0, 1, b"\0\0\0\0\x10") + request(RIGHT),
    "6.1 data with padding": begun(1, CHECK) + frame(DATA, PADDED | END_STREAM, 1, b"\3" + EMPTY + bytes(3)),
    "6.2 headers with padding": (frame(HEADERS, END_HEADERS | PADDED, 1, b"\3" + RIGHT + bytes(3)) +
                                 frame(DATA, END_STREAM, 1, EMPTY)),
    "6.5.2 a setting unheard of": frame(SETTINGS, 0, 0, setting(0xaaaa, 1)) + request(RIGHT),
    "6.7 an answer that nobody asked for": frame(PING, ACK, 0, bytes(8)) + request(RIGHT),
    "6.9.2 a window that is opened later": (frame(SETTINGS, 0, 0, setting(4, 0)) + request(RIGHT) +
                                            frame(SETTINGS, 0, 0, setting(4, 1)) +
                                            frame(WINDOW_UPDATE, 0, 1, b"\0\0\1\0")),
    "8.1 trailers": begun(1, CHECK) + frame(DATA, 0, 1, EMPTY) + frame(HEADERS, 5, 1, TRAILERS),
    "8.1.1 a length that is right": request(pseudo() + REGULAR + literal("content-length", "5")),
    "8.2.3 cookies": request(pseudo() + REGULAR + literal("cookie", "a=b") + literal("cookie", "c=d")),
}


class Rules(MemberTest):
    starts = False

    def setUp(self):
        super().setUp()
        self.member.options = ("--grpc", ADDRESS)
        self.member.start()

    def connect(self, data=b"", greet=True):
        connection = Connection(ADDRESS, greet)
        self.addCleanup(connection.close)
        connection.send(data)
        return connection

    def test_what_breaks_a_rule_of_the_connection_ends_it(self):
        for what, (data, error) in CONNECTION_ERRORS.items():
            with self.subTest(what):
                connection = self.connect(data + call(1001, CHECK))
                self.assertEqual(connection.verdict(1001), ("connection", error))
                connection.await_end()
        for first in (PREFACE[:-1] + b"x" + frame(SETTINGS), PREFACE + frame(PING, 0, 0, bytes(8))):
            with self.subTest("3.4", first=first):
                self.assertIn(self.connect(first, greet=False).verdict(1)[1], (PROTOCOL, None))

    def test_what_breaks_a_rule_of_a_call_ends_that_alone(self):
        for what, (data, error) in STREAM_ERRORS.items():
            with self.subTest(what):
                connection = self.connect(data)
                self.assertEqual(connection.verdict(1), ("stream", error))
                connection.send(call(1001, CHECK))
                self.assertEqual(connection.await_trailers(1001)["grpc-status"], "0")

    def test_what_breaks_no_rule_is_answered(self):
        for what, data in HARMLESS.items():
            with self.subTest(what):
                self.assertEqual(self.connect(data).await_trailers(1).get("grpc-status"), "0")
        # Of priorities RFC 9113 knows no more than their frames; by RFC 7540 a stream that depends on itself is wrong.
        itself = self.connect(frame(PRIORITY, 0, 1, b"\0\0\0\1\x10") + request(RIGHT))
        self.assertIn(itself.verdict(1), (("stream", NO_ERROR), ("connection", PROTOCOL)))

    def test_settings_and_pings_are_acknowledged(self):
        connection = self.connect(frame(SETTINGS, 0, 0, setting(4, 1000)) + frame(PING, 0, 0, b"12345678"))
        acknowledged = set()
        for kind, flags, _, payload in connection.frames():
            if kind in (SETTINGS, PING) and flags & ACK:
                acknowledged.add((kind, payload))
            if len(acknowledged) == 2:
                break
        self.assertEqual(acknowledged, {(SETTINGS, b""), (PING, b"12345678")})

    def test_no_more_is_sent_than_there_is_a_window_for(self):
        connection = self.connect(frame(SETTINGS, 0, 0, setting(4, 3)) + request(RIGHT))
        self.assertEqual(len(connection.await_frame(DATA)), 3)
        connection.send(widened(1) + widened(1000, stream=0))
        self.assertEqual(len(connection.await_frame(DATA)), 1)
        connection.send(frame(SETTINGS, 0, 0, setting(4, 2)) + widened(2))  # it is -1, and then 1
        self.assertEqual(len(connection.await_frame(DATA)), 1)

    def test_a_call_too_many_is_refused(self):
        calls = b"".join(half_closed(stream) for stream in range(1, 2 * 128 + 2, 2))
        # A client that has not seen the limit yet may send the rest of such a call before it knows.
        connection = self.connect(PREFACE + frame(SETTINGS) + calls, greet=False)
        self.assertEqual(connection.verdict(257), ("stream", REFUSED))
        connection.send(frame(DATA, 0, 257, b"x") + frame(HEADERS, 5, 257, TRAILERS))
        connection.send(frame(RST_STREAM, 0, 1, CANCELLED) + call(259, CHECK))
        self.assertEqual(connection.await_trailers(259)["grpc-status"], "0")
        # For one that has, it is an error of the connection (as 5.4.1 allows).
        self.assertEqual(self.connect(calls).verdict(257), ("connection", PROTOCOL))

    def test_the_number_of_a_call_is_not_used_again(self):
        connection = self.connect(request(RIGHT))
        self.assertEqual(connection.verdict(1), ("stream", NO_ERROR))
        connection.send(begun())
        self.assertEqual(connection.verdict(3), ("connection", STREAM_CLOSED))
        # A client whose call was answered early may not know yet, and what it sends of it is passed over.
        connection = self.connect(frame(HEADERS, END_HEADERS, 1, headers(CHECK, method="GET")))
        self.assertEqual(connection.await_trailers(1), {":status": "405"})
        late = frame(DATA, 0, 1, b"x") + frame(WINDOW_UPDATE, 0, 1, b"\0\0\0\1") + frame(HEADERS, 5, 1, TRAILERS)
        connection.send(late + frame(RST_STREAM, 0, 1, CANCELLED) + call(3, CHECK))
        self.assertEqual(connection.await_trailers(3)["grpc-status"], "0")


if __name__ == "__main__":
    main()
