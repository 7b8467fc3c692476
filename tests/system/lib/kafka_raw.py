"""A Kafka client that sends exactly what it is told. kafka-python encodes the requests and decodes the answers."""

import io
import socket
import struct

from kafka.protocol import admin
from kafka.protocol.api import Request, Response
from kafka.protocol.fetch import FetchRequest
from kafka.protocol.metadata import MetadataRequest
from kafka.protocol.offset import OffsetRequest
from kafka.protocol.produce import ProduceRequest
from kafka.protocol.types import Array, Int8, Int16, Int32, Int64, Schema, String
from kafka.record import MemoryRecords
from kafka.record.util import calc_crc32c

PORT = 9092
ADDRESS = f"127.0.0.1:{PORT}"
# Runs a program that uses kafkajs, which sets a timer to a negative time whatever the broker says.
NODE = ["node", "--disable-warning=TimeoutNegativeWarning"]


class InitProducerResponse(Response):
    API_KEY, API_VERSION = 22, 1
    SCHEMA = Schema(("throttle", Int32), ("error", Int16), ("id", Int64), ("epoch", Int16))


class InitProducerRequest(Request):
    API_KEY, API_VERSION, RESPONSE_TYPE = 22, 1, InitProducerResponse
    SCHEMA = Schema(("transaction", String("utf-8")), ("timeout", Int32))


def request_kind(key, asked, answered):
    """Version 0 of a request that kafka-python lacks, about a list of topics."""
    response = type("Answer", (Response,), {"API_KEY": key, "API_VERSION": 0, "SCHEMA": Schema(
        ("throttle", Int32), ("topics", Array(*(("", kind) for kind in answered))))})
    return type("Question", (Request,), {"API_KEY": key, "API_VERSION": 0, "RESPONSE_TYPE": response, "SCHEMA": Schema(
        ("topics", Array(*(("", kind) for kind in asked[:-1]))), ("last", asked[-1]))})


TEXT = String("utf-8")
DeleteRecordsRequest = request_kind(21, (TEXT, Array(("", Int32), ("", Int64)), Int32),
                                    (TEXT, Array(("", Int32), ("", Int64), ("", Int16))))
EditConfigsRequest = request_kind(44, (Int8, TEXT, Array(("", TEXT), ("", Int8), ("", TEXT)), Int8),
                                  (Int16, TEXT, Int8, TEXT))


def varint(number):
    number, data = number << 1 ^ number >> 63, b""
    while number >= 0x80:
        number, data = number >> 7, data + bytes([number & 0x7f | 0x80])
    return data + bytes([number])


def sized(data):
    return varint(-1) if data is None else varint(len(data)) + data


def record(value, key=None, headers=(), delta_ms=0):
    pairs = b"".join(sized(name) + sized(data) for name, data in headers)
    return sized(b"\0" + varint(delta_ms) + varint(0) + sized(key) + sized(value) + varint(len(headers)) + pairs)


def batch(*records, producer=(-1, -1, -1), time_ms=1_700_000_000_000, flags=0, pack=bytes, count=None):
    """producer is its id, epoch and sequence; pack compresses the records."""
    count = len(records) if count is None else count
    body = struct.pack(">hiqqqhii", flags, count - 1, time_ms, time_ms, *producer, count) + pack(b"".join(records))
    return struct.pack(">qiibI", 0, len(body) + 9, -1, 2, calc_crc32c(body)) + body


def unpacked(data):
    found, batches = [], MemoryRecords(data)
    while batches.has_next():
        one = batches.next_batch()
        assert one.validate_crc()
        found += one
    return found


def produce_request(topic, data, partition=0, acks=-1, version=7):
    return ProduceRequest[version](*[None] * (version >= 3), acks, 30000, [(topic, [(partition, data)])])


def fetch_request(topic, offsets, wait_ms=0, least=1, most=1 << 20, each=1 << 20):
    return FetchRequest[6](-1, wait_ms, least, most, 0, [(topic, [(i, at, 0, each) for i, at in enumerate(offsets)])])


class Raw:
    def __init__(self, host="127.0.0.1", tls=None):
        self.socket = socket.create_connection((host, PORT), 60)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname=host)
        self.input = self.socket.makefile("rb")
        self.number = 0

    def close(self):
        self.input.close()
        self.socket.close()

    def frame(self, key, version, body):
        self.number += 1
        message = struct.pack(">hhih", key, version, self.number, 3) + b"raw" + body
        return struct.pack(">i", len(message)) + message

    def encode(self, request):
        return self.frame(request.API_KEY, request.API_VERSION, request.encode())

    def send(self, request):
        """Returns what receive needs."""
        self.socket.sendall(self.encode(request))
        return self.number, request.RESPONSE_TYPE

    def receive(self, number, kind=None):
        size, answered = struct.unpack(">ii", self.input.read(8))
        assert answered == number, f"the answer to request {answered} came in place of {number}"
        body = io.BytesIO(self.input.read(size - 4))
        answer = kind.decode(body) if kind else body.read()
        assert body.read() == b"", "an answer is longer than its version"
        return answer

    def ask(self, request):
        return self.receive(*self.send(request))

    def is_closed(self):
        try:
            return self.input.read(1) == b""
        except ConnectionResetError:
            return True

    def topic(self, name, create=True):
        """Its error and its partitions."""
        error, _, _, partitions = self.ask(MetadataRequest[5]([name], create)).topics[0]
        return error, partitions

    def produce(self, topic, data, **more):
        """The error and the offset."""
        return self.ask(produce_request(topic, data, **more)).topics[0][1][0][1:3]

    def fetched(self, sent):
        """For each partition its error, its end and its records."""
        return [(part[1], part[2], unpacked(part[-1])) for part in self.receive(*sent).topics[0][1]]

    def fetch(self, topic, *offsets, **more):
        return self.fetched(self.send(fetch_request(topic, offsets, **more)))

    def values(self, topic, offset=0):
        return [one.value for one in self.fetch(topic, offset, most=1 << 30, each=1 << 30)[0][2]]

    def offset(self, topic, time_ms):
        """The error, the time and the offset."""
        return self.ask(OffsetRequest[2](-1, 0, [(topic, [(0, time_ms)])])).topics[0][1][0][1:]

    def producer(self):
        answer = self.ask(InitProducerRequest(None, 0))
        assert (answer.error, answer.epoch) == (0, 0), answer
        return answer.id

    def log_in(self, mechanism, message):
        """The error, its sentence or the mechanisms on offer, and the token's lifetime. None skips the handshake."""
        offer = mechanism and self.ask(admin.SaslHandShakeRequest[1](mechanism))
        if offer and offer.error_code:
            return offer.error_code, offer.enabled_mechanisms, 0
        answer = self.ask(admin.SaslAuthenticateRequest[1](message.encode()))
        return answer.error_code, answer.error_message, answer.session_lifetime_ms

    def create_topic(self, name):
        return self.ask(admin.CreateTopicsRequest[0]([(name, 1, 1, [], [])], 0)).topic_errors[0][1]

    def delete_topic(self, name):
        return self.ask(admin.DeleteTopicsRequest[0]([name], 0)).topic_error_codes[0][1]

    def delete_records(self, topic, offset, partition=0):
        """The error and the first offset."""
        answer = self.ask(DeleteRecordsRequest([("none", []), (topic, [(partition, offset)])], 0))
        _, first, error = answer.topics[1][1][0]
        return error, first

    def edit(self, topic, *edits):
        """Each edit is a name, an operation and a value. Gives the error and its sentence."""
        return self.ask(EditConfigsRequest([(2, topic, edits)], 0)).topics[0][:2]
