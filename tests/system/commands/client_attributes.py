"""Keys, headers, the producer's time, null values and the newline flag in gRPC, libclog, clog and backups."""

import base64
import ctypes
import errno
import json
import os
import shutil
import struct
import subprocess

from grpc import StatusCode

import search_path  # noqa: F401
import cluster
import member
from clog_logs import Record
from grpc_readers import Subscription
from grpc_work import Options, Worker, library, refusal
from member import read
from stubs import Client, clog_pb2, log_pb2
from wait import until

GRPC = "127.0.0.1:8400"
Attributes, Header = log_pb2.Attributes, log_pb2.Header
# Values with their attributes; null and empty differ in every place.
RECORDS = [
    (b"plain\n", None),
    (b"one", Attributes(key=b"k\xc3\xa4", newline=True, time_ns=1_797_584_400_123_000_000,
                        headers=[Header(name=b"a", value=b"1"), Header(name=b"a"), Header(name=b"", value=b"")])),
    (b"", Attributes(key=b"", null_value=True)),
    (b"", Attributes(newline=True, time_ns=1)),
    (b"\0\xff", Attributes(key=b"\0\xff", headers=[Header(name=b"\xff", value=b"\xfe"), Header(name=b"n\0")],
                           time_ns=2**64 - 1)),
    (b"", None),
    (b"last\n", None),
]
STREAM = b"plain\none\n\n\0\xfflast\n"


def messages(records=RECORDS):
    return [log_pb2.Record(value=value, attributes=attributes) for value, attributes in records]


def contents(records):
    return [(each.value, each.attributes if each.HasField("attributes") else None) for each in records]


def versions(stream):
    """The versions of a backup's chunks."""
    at, found = 0, []
    while at < len(stream):
        version, _, size = struct.unpack_from("<HHI", stream, at + 8)
        found.append(version)
        at += 32 + size
    return found


class AttributesTest(member.MemberTest):
    def new_member(self, name="one", *options):
        return super().new_member(name, "--grpc", GRPC, *options)

    def setUp(self):
        super().setUp()
        self.connect()

    def connect(self):
        self.client = Client(GRPC)
        self.addCleanup(self.client.close)

    def clog(self, *words, feed=b"", status=0):
        done = subprocess.run([cluster.clog(), *words], input=feed, capture_output=True, timeout=60, check=False,
                              cwd=self.member.folder, env=os.environ | {"CLOG_SERVER": GRPC, "CLOG_KEY": "inherited"})
        self.complaint = done.stderr.decode(errors="replace")
        self.assertEqual(done.returncode, status, f"{words}: {self.complaint}")
        return done.stdout

    def produce(self, records=RECORDS):
        return self.client.log.Produce(log_pb2.ProduceRequest(records=messages(records)), timeout=30).offset

    def stored(self, log="log", count=len(RECORDS), first=0):
        stream = self.client.log.ConsumeStream(log_pb2.ConsumeRequest(log=log, offset=first), timeout=30)
        found = contents(next(stream).record for _ in range(count))
        stream.cancel()
        return found


class Grpc(AttributesTest):
    def test_every_way_to_append_and_to_read_keeps_them(self):
        count = len(RECORDS)
        answers = self.client.produce_all(log_pb2.ProduceRequest(record=each) for each in messages())
        self.assertEqual([answer.offset for answer in answers], list(range(count)))
        self.assertEqual(self.produce(), count)
        self.assertEqual(self.stored(count=2 * count), 2 * RECORDS)
        self.assertEqual(contents(self.client.consume(offset) for offset in range(count)), RECORDS)
        self.assertEqual(read(self.member.path("log/stream")), 2 * STREAM)
        for name in ("held", "taken"):
            self.clog("reader", "create", name)
        worker, taken = Worker(self.client, "taken", take=1), []
        for _ in RECORDS:
            answer = worker.next()
            taken.append(answer.record)
            self.assertEqual(worker.event(ok=answer.receipt), "ACKNOWLEDGED")
            worker.send(take=1)
        worker.stream.cancel()
        self.assertEqual(contents(taken), RECORDS)
        subscription = Subscription(self.client, "held")
        self.assertEqual(contents(next(subscription.stream).record for _ in RECORDS), RECORDS)
        subscription.stream.cancel()

        # A client that knows no attributes gets the bytes of the stream, and no range that it could copy without them.
        one = self.client.clog.Read(clog_pb2.ReadRequest(kind=1, offset=1), timeout=30)
        self.assertEqual((one.data, one.size), (b"one\n", 4))
        entries = self.client.clog.Read(clog_pb2.ReadRequest(kind=3, size=1000), timeout=30).entries
        self.assertEqual([list(entry.values) for entry in entries], [[b"plain\n"]])
        status, sentence = refusal(self.client.clog.Read, clog_pb2.ReadRequest(kind=3, size=1000, offset=1))
        self.assertEqual(status, StatusCode.FAILED_PRECONDITION)
        self.assertIn("upgrade the client", sentence)


class Bytes(ctypes.Structure):
    _fields_ = [("data", ctypes.c_void_p), ("size", ctypes.c_size_t)]

    def get(self):
        return None if self.data is None else ctypes.string_at(self.data, self.size)


class LibraryAttributes(ctypes.Structure):
    _fields_ = [("key", Bytes), ("headers", ctypes.POINTER(Bytes)), ("header_count", ctypes.c_size_t),
                ("time_ns", ctypes.c_uint64), ("flags", ctypes.c_uint)]


class Library(AttributesTest):
    def test_a_copy_by_each_way_to_read_is_exact(self):
        self.produce()
        lib, options = library(), ctypes.byref(Options(GRPC.encode()))
        anywhere, one = ctypes.c_uint64(2**64 - 1), ctypes.c_size_t(1)
        log, reader, worker, copy = (ctypes.c_void_p() for _ in range(4))
        record = Record()
        self.clog("log", "create", "copy")
        for name in ("r", "w"):
            self.clog("reader", "create", name)
        self.assertEqual((lib.clog_open(ctypes.byref(log), options, None),
                          lib.clog_open_log(ctypes.byref(copy), options, b"copy", None),
                          lib.clog_reader_open(ctypes.byref(reader), options, None, b"r", None),
                          lib.clog_worker_open(ctypes.byref(worker), options, None, b"w", None)), (0, 0, 0, 0))
        for close, handle in ((lib.clog_close, log), (lib.clog_close, copy), (lib.clog_reader_close, reader),
                              (lib.clog_worker_close, worker)):
            self.addCleanup(close, handle)
        ways = [(lambda at: lib.clog_read(log, ctypes.c_uint64(at), ctypes.byref(record)),
                 lib.clog_read_attributes, log),
                (lambda at: lib.clog_reader_next(reader, 30000, ctypes.byref(record)),
                 lib.clog_reader_attributes, reader),
                (lambda at: (at > 0 and lib.clog_worker_ok(worker))
                 or lib.clog_worker_take(worker, 30000, ctypes.byref(record), None),
                 lib.clog_worker_attributes, worker)]
        for fetch, attributes_of, handle in ways:
            attributes_of.restype = ctypes.POINTER(LibraryAttributes)
            for offset, (value, attributes) in enumerate(RECORDS):
                self.assertEqual(fetch(offset), 0)
                found = attributes_of(handle)
                data = Bytes(ctypes.cast(record.data, ctypes.c_void_p), record.size)
                self.assertEqual((data.get() or b"", found.contents.key.get()),
                                 (value, attributes.key if attributes and attributes.HasField("key") else None))
                self.assertEqual(lib.clog_append_with(copy, anywhere, ctypes.byref(data), found, one, None), 0)
        self.assertEqual(self.stored("copy", 3 * len(RECORDS)), 3 * RECORDS)

        text = ctypes.create_string_buffer(b"x")
        value = Bytes(ctypes.addressof(text), 1)
        for attributes, error in ((LibraryAttributes(flags=1), errno.EINVAL),
                                  (LibraryAttributes(flags=4), errno.EINVAL),
                                  (LibraryAttributes(key=Bytes(value.data, 2**32)), errno.E2BIG),
                                  (LibraryAttributes(headers=(Bytes * 130)(), header_count=65), errno.E2BIG)):
            self.assertEqual(lib.clog_append_with(copy, anywhere, ctypes.byref(value), ctypes.byref(attributes), one,
                                                  None), -error)
        count = 65536
        values = (Bytes * count)(*[value] * count)
        keyed = (LibraryAttributes * count)(*[LibraryAttributes(value)] * count)
        for expected, status in ((0, -errno.EEXIST), (3 * len(RECORDS), 0)):
            self.assertEqual(lib.clog_append_with(copy, ctypes.c_uint64(expected), values, keyed,
                                                  ctypes.c_size_t(count), None), status)


class Commands(AttributesTest):
    def test_options_give_them(self):
        self.clog("append", "--key", "k", "--header", "a=b=c", "--header", "e=", "--header", "n", "--time",
                  "2026-12-18T09:00:00.5Z", feed=b"one")
        self.clog("append", "--lines", "--key", "", feed=b"two\nthree")
        self.clog("append", "--null", "--key", "k")
        headers = [Header(name=b"a", value=b"b=c"), Header(name=b"e", value=b""), Header(name=b"n")]
        self.assertEqual(self.stored(count=4), [
            (b"one", Attributes(key=b"k", headers=headers, time_ns=1_797_584_400_500_000_000)),
            (b"two\n", Attributes(key=b"")), (b"three", Attributes(key=b"")),
            (b"", Attributes(key=b"k", null_value=True))])
        first = json.loads(self.clog("read", "0", "--json"))
        del first["time"]
        self.assertEqual(first, {"offset": 0, "value": "b25l", "key": "aw==",
                                 "headers": [{"name": "a", "value": base64.b64encode(b"b=c").decode()},
                                             {"name": "e", "value": ""}, {"name": "n", "value": None}],
                                 "producer_time": "2026-12-18T09:00:00.500000000Z"})
        for words in (["--json", "--key", "k"], ["--null", "--lines"], ["--header", "h"] * 65, ["--key", "k" * 65536],
                      ["--time", "soon"]):
            self.clog("append", *words, feed=b"x", status=2)
        for line in ({"key": "?"}, {"headers": {}}, {"headers": [{"value": ""}]},
                     {"headers": [{"name": "n"}] * 65}, {"producer_time": "soon"}, {"newline": 1},
                     {"value": None, "newline": True}):
            self.clog("append", "--json", feed=json.dumps({"offset": 0, "value": ""} | line).encode(), status=1)
            self.assertIn("line 1 is not a valid record", self.complaint)

    def test_json_and_dead_letters_are_exact_copies(self):
        self.produce()
        self.assertEqual(self.clog("read", "0.."), STREAM)
        self.assertEqual(self.clog("read", "1"), b"one\n")
        for log in ("copy", "dead"):
            self.clog("log", "create", log)
        for words in (["read", "0..", "--json"], ["tail", "--json", "--text"]):
            self.clog("--log", "copy", "append", "--json", feed=self.clog(*words))
        self.assertEqual(self.stored("copy", 2 * len(RECORDS)), 2 * RECORDS)
        for name in ("printed", "handled"):
            self.clog("reader", "create", name)
        self.assertEqual(self.clog("read", "--reader", "printed"), STREAM)
        seen = self.clog("read", "--reader", "handled", "--attempts", "1", "--dead-letter", "dead", "--exec",
                         'printf "%s %s " "${CLOG_KEY-unset}" "${CLOG_NULL-0}"; cat; printf "|"; false')
        self.assertEqual(seen, b"unset 0 plain\n|k\xc3\xa4 0 one| 1 |unset 0 |unset 0 \0\xff|unset 0 |unset 0 last\n|")
        letters = self.stored("dead")
        for _, attributes in letters:
            self.assertEqual(attributes.headers[-1], Header(name=b"clog.reason", value=b"status 1"))
            del attributes.headers[-5:]
        self.assertEqual(letters, [(value, attributes or Attributes()) for value, attributes in RECORDS])

    @member.root_only
    def test_a_remote_mount_shows_the_stream_and_exact_records(self):
        self.produce()
        far = self.member.folder + "/far"
        with open(far + ".said", "wb") as said:
            self.spawn([cluster.clog(), "--server", GRPC, "mount", far], stderr=said)
        until(lambda: b"event=mounted" in read(far + ".said"), what="clog mount has mounted")
        self.assertEqual(read(far + "/log/stream"), STREAM)
        self.assertEqual([read(f"{far}/log/records/{offset}") for offset in range(len(RECORDS))],
                         [value for value, _ in RECORDS])


class Backups(AttributesTest):
    level = 1  # a backup uses the oldest format that holds its contents

    def restore(self, backup, feed=b""):
        """Replaces the member by one that is restored, and checks that it has the same as the first."""
        self.assertEqual(self.member.stop(), 0)
        old = self.member.data + ".old"
        if os.path.exists(old):
            shutil.rmtree(self.member.data)
        else:
            os.rename(self.member.data, old)
        self.clog("restore", backup, self.member.data, "--name", "one", feed=feed)
        self.clog("verify", "--any-cluster", self.member.data, old)
        self.member.start()
        self.connect()

    def test_only_a_backup_with_attributes_has_the_new_version(self):
        self.clog("append", "--lines", feed=b"trimmed\n" + b"early\n" * 60000)
        self.clog("append", feed=b"early\n")
        self.clog("trim", "1")
        self.clog("backup", "saved")
        self.assertEqual(set(versions(self.clog("backup", "-"))), {1})
        self.assertEqual(versions(read(self.member.folder + "/saved/state"))[0], 1)
        first = self.produce()
        self.clog("backup", "saved")
        self.clog("append", feed=b"late\n")
        self.clog("backup", "saved")
        self.assertEqual(versions(read(self.member.folder + "/saved/state"))[0], 4)
        stream = self.clog("backup", "-")
        self.assertEqual(versions(stream), [1, 1, 1, 4, 4])
        for backup, feed in (("saved", b""), ("-", stream)):
            self.restore(backup, feed)
            self.assertEqual(self.stored(first=first), RECORDS)
            self.assertEqual(self.clog("read", "1.."), b"early\n" * 60001 + STREAM + b"late\n")
            state = next(self.client.clog.Watch(clog_pb2.WatchRequest(), timeout=30))
            self.assertEqual((state.level, state.stream_begin, state.stream_end),
                             (3, 8, 8 + 6 * 60001 + len(STREAM) + 5))
        self.clog("backup", "saved")

    def test_an_interrupted_run_is_taken_over_with_them(self):
        self.clog("append", feed=b"early\n")
        self.clog("backup", "saved")
        state = self.member.folder + "/saved/state"
        shutil.copy(state, state + ".before")
        self.produce()
        self.clog("backup", "saved")
        os.replace(state + ".before", state)
        self.clog("backup", "saved")
        self.assertEqual(versions(read(state))[0], 4)

    def test_digests_tell_records_apart_by_their_attributes_alone(self):
        self.produce([(b"value", Attributes(key=b"the key"))])
        stream = bytearray(self.clog("backup", "-"))
        begin = 32 + struct.unpack_from("<I", stream, 12)[0]
        end = begin + 32 + struct.unpack_from("<I", stream, begin + 12)[0]
        stream[end - 1] ^= 1
        struct.pack_into("<I", stream, begin + 24, crc32c(stream[begin + 32:end]))
        struct.pack_into("<I", stream, begin + 28, crc32c(stream[begin:begin + 28]))
        self.clog("restore", "-", "other", "--name", "one", feed=bytes(stream))
        self.assertEqual(self.member.stop(), 0)
        self.clog("verify", "--any-cluster", self.member.data, "other", status=1)


def crc32c(data):
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82f63b78 if crc & 1 else 0)
    return crc ^ 0xffffffff


class FirstLevel(AttributesTest):
    level = 1

    def test_wrong_ones_are_refused_after_the_requests_before_them(self):
        wrong = [(b"x", Attributes(null_value=True), "null_value"),
                 (b"", Attributes(null_value=True, newline=True), "null_value"),
                 (b"x", Attributes(headers=[Header()] * 65), "too many headers (at most 64)"),
                 (b"x", Attributes(key=b"k" * 65536), "64 KiB"),
                 (b"x" * 1_044_480, Attributes(newline=True), "too large")]
        for number, (value, attributes, words) in enumerate(wrong):
            records = messages([RECORDS[0], (value, attributes)])
            answers = self.client.produce_all(log_pb2.ProduceRequest(record=each) for each in records)
            self.assertEqual(next(answers).offset, number)
            for status, sentence in (refusal(next, answers),
                                     refusal(self.client.log.Produce, log_pb2.ProduceRequest(records=records))):
                self.assertEqual(status, StatusCode.INVALID_ARGUMENT)
                self.assertIn(words, sentence)
        for encoded in ([b"\xff"], [b"", b""], [b"\2"]):
            request = log_pb2.ProduceRequest(values=[b"x"], encoded_attributes=encoded)
            self.assertEqual(refusal(self.client.log.Produce, request)[0], StatusCode.INVALID_ARGUMENT)
        self.assertNotIn("level_raised", self.member.told())
        largest = [(b"x" * 1_044_479, Attributes(key=b"k" * 65532, newline=True))]
        self.assertEqual(self.produce(largest), len(wrong))
        self.clog("append", "--json", feed=self.clog("read", str(len(wrong)), "--json") * 3)
        self.assertEqual(self.stored(first=len(wrong), count=4), largest * 4)


if __name__ == "__main__":
    member.main()
