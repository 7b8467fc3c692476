"""What the tests of history share: a member with a place, and the format as docs/internals/formats.md gives it."""

import glob
import io
import os
import struct
import time

import crc32c
import zstandard

from clog_client import ADDRESS, ClientTest
from member import MemberTest, read
from wait import until

SPAN = 1000  # bytes of a file in most tests: ten lines
HEAD = struct.Struct("<II8sIIQQQQIIIII")
SECOND_NS, DAY_NS = 10**9, 86400 * 10**9


def lines(first, end, size=100):
    return b"".join(b"%0*d\n" % (size - 1, number) for number in range(first, end))


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def stamp(time_ns):
    return time.strftime("%Y-%m-%dT%H%M%SZ", time.gmtime(time_ns // SECOND_NS))


def encode(cluster, log, offset, records, version=1):
    """A file with these pairs of a time and a value."""
    stream, table, before = b"".join(value for _, value in records), b"", records[0][0]
    for time_ns, value in records:
        table += varint(4 * (len(value) + 1) + 1) + varint((time_ns - before) % 2**64) + varint(1)
        before = time_ns
    packed = zstandard.compress(table)
    head = HEAD.pack(0x184D2A5C, HEAD.size + len(packed) - 4, b"CLOGHIST", version, log, cluster, offset, 0,
                     records[0][0], len(records), len(stream), crc32c.crc32c(stream), len(table), crc32c.crc32c(table))
    data = zstandard.ZstdCompressor(write_checksum=True).compress(stream) + head + packed
    return data + struct.pack("<I", crc32c.crc32c(data))


def decode(data):
    """A file's ids, first offset and position, and each record's time, bytes and attributes."""
    def number():
        byte, = table.read(1)
        return byte if byte < 128 else byte - 128 + 128 * number()

    first = zstandard.ZstdDecompressor().decompressobj()
    stream, rest = first.decompress(data), first.unused_data
    (magic, size, name, version, log, cluster, offset, position, time_ns, count, *sums) = HEAD.unpack_from(rest)
    plain = zstandard.ZstdDecompressor().decompressobj().decompress(rest[HEAD.size:-4])
    assert (magic, size, name, version) == (0x184D2A5C, len(rest) - 8, b"CLOGHIST", 1)
    assert sums == [len(stream), crc32c.crc32c(stream), len(plain), crc32c.crc32c(plain)]
    assert data[-4:] == struct.pack("<I", crc32c.crc32c(data[:-4]))
    assert zstandard.get_frame_parameters(data).has_checksum
    table, values, records = io.BytesIO(plain), io.BytesIO(stream), []
    for _ in range(count):
        row = number()
        if row & 1:
            time_ns, _ = (time_ns + number()) % 2**64, number()
        records.append((time_ns, values.read((row >> 2) - 1) if row > 3 else values.readline(),
                        table.read(number()) if row & 2 else b""))
    assert table.read() == values.read() == b""
    return (cluster, log), offset, position, records


def pass_midnight():
    """Files end with the day, so a test that counts them must not run across its end."""
    until(lambda: time.time() % 86400 < 86400 - 180, 200, "the day has ended")


class WithHistory(ClientTest):
    """Runs clog with small files of history."""

    span = SPAN
    variables = {}

    def environment(self):
        return super().environment() | {"CLOG_TEST_HISTORY_SPAN": str(self.span), "TZ": "UTC"} | self.variables

    def say(self, command, status=0, warns=None, **options):
        """Gives what the command prints. All that it says on stderr must match `warns`."""
        output = self.clog(*command.split(), status=status, quiet=warns is None, **options)
        if warns is not None:
            self.assertRegex(self.complaint, rf"\Aclog: {warns}\n\Z", command)
        return output

    def reader(self, log="orders"):
        return int(read(self.member.path(log, "readers/clog.history/offset")))


class HistoryTest(WithHistory, MemberTest):
    """One member with the log `orders`, and the empty folder `old`."""

    starts = False
    options = ()  # of the member, besides --grpc

    def setUp(self):
        pass_midnight()
        super().setUp()
        self.member.options = ("--grpc", ADDRESS, *self.options)
        self.member.start()
        self.old = self.member.folder + "/old"
        self.shell("mkdir old mnt/orders")

    def put(self, first, end, log="orders", size=100):
        self.clog("append", "--lines", "--log", log, feed=lines(first, end, size))

    def save(self, more="orders", **options):
        return self.say("history save old " + more, **options).decode()

    def files(self, log="orders"):
        return sorted(glob.glob(f"{self.old}/{log}/*/*/*.zst"))

    def ranges(self, log="orders"):
        """Each file's first and last offset."""
        return [tuple(map(int, os.path.basename(path).split(".")[0].split("-"))) for path in self.files(log)]

    def plain(self, log="orders"):
        return self.shell(f"zstd -dc old/{log}/*/*/*.zst")

    def flip(self, path, position=20):
        with open(path, "r+b") as file:
            os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, position)[0] ^ 1]), position)

    def write(self, log, offset, records, life=(7, 1), folder=None, **options):
        """Puts a file into the place, in the subfolder that begins with the pair `folder`, or with this file."""
        first, time_ns = folder or (offset, records[0][0])
        path = (f"{self.old}/{log}/{life[0]}-{life[1]}/{first:020}.{stamp(time_ns)}/"
                f"{offset:020}-{offset + len(records) - 1:020}.{stamp(records[0][0])}.zst")
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "wb") as file:
            file.write(encode(*life, offset, records, **options))
        return path

    def script(self, name, text):
        """Puts a program first on clog's PATH."""
        os.makedirs(self.member.folder + "/bin", exist_ok=True)
        with open(f"{self.member.folder}/bin/{name}", "w", encoding="ascii") as file:
            file.write("#!/bin/sh\n" + text)
            os.chmod(file.name, 0o755)
        self.variables = self.variables | {"PATH": f"{self.member.folder}/bin:{os.environ['PATH']}"}
