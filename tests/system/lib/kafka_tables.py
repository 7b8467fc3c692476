"""A Kafka client for every version of every request. It follows clogd's own tables, which kafka_definitions.py compares
with Kafka's. Messages are dictionaries, and a field that is left out is null, empty or zero."""

import functools
import io
import json
import os
import struct
import subprocess
import types

SIZES = {"int8": 1, "int16": 2, "int32": 4, "int64": 8, "string": 2, "bytes": 4, "array": 4}


@functools.cache
def tables(clogd=None):
    program = os.path.join(os.path.dirname(clogd or os.environ["CLOGD"]), "..", "tests", "net", "kafka", "tables")
    return json.loads(subprocess.run([program], check=True, stdout=subprocess.PIPE).stdout)


def versions(api):
    return range(api["oldest"], api["newest"] + 1)


def fields(schema, version):
    return [field for field in schema["fields"] if field["since"] <= version < field["before"]]


class Code:
    """One version of one request."""

    def __init__(self, name, version):
        self.name, self.api, self.version = name, tables()[name], version
        self.flexible = version >= self.api["flexible"]

    def put_head(self, kind, number):
        if kind.startswith("int") or not self.flexible:
            return number.to_bytes(SIZES[kind], "big", signed=True)
        number, data = number + 1, b""
        while number >= 0x80:
            number, data = number >> 7, data + bytes([number & 0x7f | 0x80])
        return data + bytes([number])

    def put_field(self, field, value):
        kind = field["type"]
        if kind == "uuid":
            return value if isinstance(value, bytes) else bytes(16)
        if kind.startswith("int") or (value is None and field["nullable"]):
            return self.put_head(kind, value or 0 if kind.startswith("int") else -1)
        value = value.encode() if isinstance(value, str) else value or b""
        body = b"".join(self.put(field["items"], item) for item in value) if kind == "array" else value
        return self.put_head(kind, len(value)) + body

    def put(self, schema, message):
        if schema["plain"]:
            return self.put_field(schema["fields"][0], message)
        body = b"".join(self.put_field(field, message.get(field["name"])) for field in fields(schema, self.version))
        return body + b"\1\x63\2hi" * self.flexible  # with a tagged field that nobody knows

    def take_head(self, kind, data):
        if kind.startswith("int") or not self.flexible:
            return struct.unpack(">" + {1: "b", 2: "h", 4: "i", 8: "q"}[SIZES[kind]], data.read(SIZES[kind]))[0]
        number, shift = 0, 0
        while (digit := data.read(1)[0]) >= 0x80:
            number, shift = number | (digit & 0x7f) << shift, shift + 7
        return (number | digit << shift) - 1

    def take_field(self, field, data):
        kind = field["type"]
        head = data.read(16) if kind == "uuid" else self.take_head(kind, data)
        if kind == "uuid" or kind.startswith("int"):
            return head
        if head < 0:
            return None
        if kind == "array":
            return [self.take(field["items"], data) for _ in range(head)]
        return data.read(head).decode() if kind == "string" else data.read(head)

    def take(self, schema, data):
        found = {field["name"]: self.take_field(field, data) for field in fields(schema, self.version)}
        if schema["plain"]:
            return found.popitem()[1]
        assert not self.flexible or data.read(1) == b"\0"
        return types.SimpleNamespace(**found)

    def request(self, message):
        """All that follows the client's id."""
        return b"\0" * self.flexible + (self.put(self.api["Request"], message) if self.api["Request"] else b"")

    def answer(self, body):
        data = io.BytesIO(body[self.flexible and self.name != "ApiVersions":])
        found = self.take(self.api["Response"], data)
        assert data.read() == b"", "an answer is longer than its version"
        return found


def send(raw, name, version=None, /, **message):
    """Sends a request on a Raw connection, at its newest version by default. Call the result for the answer."""
    code = Code(name, tables()[name]["newest"] if version is None else version)
    raw.socket.sendall(raw.frame(code.api["key"], code.version, code.request(message)))
    number = raw.number
    return lambda: code.answer(raw.receive(number))


def ask(raw, name, version=None, /, **message):
    return send(raw, name, version, **message)()
