"""The keys of a compacted log over gRPC, in libclog and in clog."""

import concurrent.futures
import ctypes
import errno
import json
import os
import threading

import grpc
from grpc import StatusCode

import search_path  # noqa: F401
from clog_client import ADDRESS
from clog_logs import U64, LogsTest, Options, Record
from cluster import ClusterTest, clog
from member import main, sanitized
from stubs import Client, clog_pb2, log_pb2
from wait import until

ANY, ABSENT, PRESENT = (U64(2**64 - number) for number in (1, 2, 3))


class Bytes(ctypes.Structure):
    _fields_ = [("data", ctypes.c_char_p), ("size", ctypes.c_size_t)]

    def __init__(self, data):
        super().__init__(data, len(data))


def open_library(test, servers):
    """libclog, and a handle on the log cfg."""
    if sanitized():
        test.skipTest("Python cannot load a library with a sanitizer")
    lib, log = ctypes.CDLL(os.path.join(os.path.dirname(clog()), "../client/lib/libclog.so.0.1.0")), ctypes.c_void_p()
    options = Options(servers.encode(), deadline_ms=60000)
    test.assertEqual(lib.clog_open_log(ctypes.byref(log), ctypes.byref(options), b"cfg", None), 0)
    test.addCleanup(lib.clog_close, log)
    return lib, log


def ask(client, method, **fields):
    """The answer to a call about cfg; or its status, errno and outcome."""
    request = getattr(log_pb2, ("Produce" if method.startswith("Produce") else method) + "Request")
    try:
        return getattr(client.log, method)(request(**{"log": "cfg", **fields}), timeout=60)
    except grpc.RpcError as error:
        trailers = dict(error.trailing_metadata())
        return error.code(), trailers.get("clog-errno"), trailers.get("clog-outcome")


def keyed(key, value=b""):
    return {"value": value, "attributes": {"key": key}}


class Keys(LogsTest):
    def setUp(self):
        super().setUp()
        self.member.options = ("--grpc", ADDRESS)
        self.member.start()
        self.clog("log", "create", "cfg", "--compact")
        self.client = Client(ADDRESS)
        self.addCleanup(self.client.close)

    def ask(self, method, **fields):
        return ask(self.client, method, **fields)

    def cfg(self, words, **more):
        return self.clog("--log", "cfg", *words.split(), **more)

    def test_grpc(self):
        mismatch = (StatusCode.ALREADY_EXISTS, "EEXIST", "refused")
        invalid = (StatusCode.INVALID_ARGUMENT, "EINVAL", "refused")
        missing = (StatusCode.NOT_FOUND, "ENOENT", "refused")
        headers = [log_pb2.Header(name=b"type", value=b"text"), log_pb2.Header(name=b"null")]
        first = self.ask("PutKey", key=b"a", value=b"1", headers=headers, condition={"exists": False})
        self.assertEqual((first.version, self.ask("PutKey", key=b"", value=b"").version), (0, 1))
        for method, fields, refusal in (
                ("PutKey", {"key": b"a", "condition": {"exists": False}}, mismatch),
                ("PutKey", {"key": b"a", "condition": {"version": 1}}, mismatch),
                ("PutKey", {"key": b"b", "condition": {"version": 0}}, mismatch),
                ("PutKey", {"key": b"b", "condition": {"version": 2**64 - 1}}, invalid),
                ("PutKey", {"key": b"b", "condition": {}}, invalid),
                ("PutKey", {"key": b"b", "append": True, "headers": headers}, invalid),
                ("PutKey", {"key": b"b", "value": bytes(1044481)}, (invalid[0], "EMSGSIZE", "refused")),
                ("PutKey", {"key": bytes(65537)}, (invalid[0], "E2BIG", "refused")),
                ("PutKey", {"key": b"b", "headers": headers * 33}, (invalid[0], "E2BIG", "refused")),
                ("DeleteKey", {"key": b"b", "condition": {"exists": True}}, missing),
                ("RenameKey", {"key": b"b", "new_key": b"c"}, missing),
                ("RenameKey", {"key": b"a", "new_key": b"a"}, invalid),
                ("RenameKey", {"key": b"a", "new_key": b"", "new_condition": {"exists": False}}, mismatch),
                ("ProduceByKey", {"records": [keyed(b"b"), keyed(b"a")], "expected_offset": 0}, mismatch),
                ("Produce", {"values": [b"x"]}, (invalid[0], "ENODATA", "refused")),
                ("GetKey", {"key": b"b"}, (missing[0], "ENOENT", None)),
                ("GetKey", {"key": bytes(65537)}, (invalid[0], "E2BIG", None)),
                ("GetKey", {"log": "nowhere"}, (missing[0], "EIDRM", None)),
                ("GetKey", {"log": "log"}, (StatusCode.FAILED_PRECONDITION, "EMEDIUMTYPE", None)),
                ("ListKeys", {"size": 2**20 + 1}, (invalid[0], "EINVAL", None))):
            self.assertEqual(self.ask(method, **fields), refusal, (method, list(fields)))
        self.assertEqual(self.ask("PutKey", key=b"a", value=b"2", append=True, condition={"version": 0}).version, 2)
        self.assertEqual(self.ask("RenameKey", key=b"a", new_key=b"b\0").version, 3)
        got = self.ask("GetKey", key=b"b\0")
        self.assertEqual((got.record.value, got.record.offset, got.as_of, list(got.record.attributes.headers)),
                         (b"12", 3, 5, headers))
        self.assertEqual(self.ask("ProduceByKey", records=[keyed(b"b1"), keyed(b"c")], expected_offset=5).offset, 5)

        def listed(**fields):
            page = self.ask("ListKeys", **fields)
            return [(each.key, each.version, each.size) for each in page.keys], page.more, page.key_count
        self.assertEqual(listed(limit=1), ([(b"", 1, 0)], True, 4))
        self.assertEqual(listed(limit=1, after=b""), ([(b"b\0", 3, 2)], True, 4))
        self.assertEqual(listed(limit=2, prefix=b"b", stale=True), ([(b"b\0", 3, 2), (b"b1", 5, 0)], False, 4))
        self.assertEqual(self.ask("DeleteKey", key=b"", condition={"version": 1}).version, 7)
        self.assertEqual(listed(prefix=b"d"), ([], False, 3))
        with self.assertRaisesRegex(grpc.RpcError, "too old to back up a compacted log"):  # as a backup of 0.3.0 asks
            self.client.clog.ListReaders(clog_pb2.ReaderRequest(log="cfg", with_marks=True), timeout=60)

    def test_clog_key(self):
        self.assertEqual(self.cfg("key put a 1 --if-absent") + self.cfg("key put a --append", feed=b"\0\n"), b"0\n1\n")
        self.assertEqual(self.cfg("key get a") + self.cfg("key get a --with-version --stale"), b"1\0\n1\n1\0\n")
        self.assertEqual(self.clog("--log", "cfg", "key", "put", "b\nc", ""), b"2\n")
        for words, sentence, status in (
                ("key get x", "no such key 'x'", 3), ("key remove x --if-present", "no such key 'x'", 3),
                ("key put a x --if-version 0", "'a' is at version 1", 4),
                ("key put x x --if-version 0", "'x' does not exist", 4), ("key rename x y", "no such key 'x'", 3),
                ("key put a x --if-absent --if-version 1", "cannot be used together with --if-absent", 2),
                ("key get a --append", "does not accept --append", 2), ("key rename a a", "the same", 2),
                ("key put", "usage: clog key put KEY [VALUE]", 2), ("append", "every record needs a key", 1),
                ("append --lines", "every record needs a key", 1),
                ("trim --all", "keys would lose their current values", 1)):
            self.fails("--log cfg " + words, sentence, status)
        self.fails("key get a", "name a compacted log instead of 'log' with --log")
        self.cfg("key put a", status=1)
        self.assertIn("stdin is empty", self.complaint)
        self.clog("--log", "cfg", "key", "rename", "b\nc", "a", "--no-replace", status=4)
        self.assertIn("'a' is at version 1", self.complaint)
        self.assertEqual(self.cfg("key list") + self.cfg("key list b --null"), b"a\nb\\u000ac\nb\nc\0")
        self.assertRegex(self.cfg("key list a --long"), rb"^ +VERSION +SIZE +TIME +KEY\n +1 +3  2\S+Z  a\n$")
        self.assertEqual(self.cfg("key rename a d --if-version 1") + self.cfg("key remove d"), b"3\n")
        self.ask("PutKey", key=b"\xff", value=b"v")
        rows = map(json.loads, self.cfg("key list --json --text").splitlines())
        self.assertEqual([(row.get("key_text"), row.get("key"), row["version"], row["size"]) for row in rows],
                         [("b\nc", None, 2, 0), (None, "/w==", 6, 1)])

    def test_passes_and_kept_records(self):
        # The keys fill several pages of a listing, and their kept records several ranges.
        names = [b"%03d" % number + b"k" * 2000 for number in range(300)]
        self.ask("Produce", records=[keyed(name, value) for name in names for value in (b"old\n", name[:3] + b"\n")])
        self.cfg("key put z last")
        values = [name[:3] + b"\n" for name in names]
        for words in ("reader create r 10", "reader keep r yes"):
            self.cfg(words)
        self.assertEqual(self.clog("log", "compact", "cfg", status=1),
                         b"compacted 10 records; below offset 10 the log keeps 5 records with 20 bytes\n")
        self.assertIn("'r' is set to keep its unhandled records (keep=yes), so compaction stopped at offset 10",
                      self.complaint)
        self.cfg("reader remove r")
        self.assertEqual(self.clog("log", "compact", "cfg"),
                         b"compacted 590 records; below offset 600 the log keeps 300 records with 1200 bytes\n")
        self.assertEqual(self.cfg("key list").split(), [*names, b"z"])
        self.assertEqual(self.cfg("read --kept"), b"".join(values) + b"last")
        self.assertEqual(self.cfg("read --kept --since 1h -n 2 --offsets"), b"1\t000\n3\t001\n")
        self.assertEqual(self.cfg("read --kept 2..6") + self.cfg("read --kept 7"), b"001\n002\n003\n")
        self.fails("--log cfg read --kept 2", "record 2 was dropped by compaction")
        self.fails("--log cfg read 1", "--kept")
        self.assertEqual(self.logs()["cfg"], [600, 601, 4, 0, 0, True, 0, 300, 1200])
        self.assertRegex(self.clog("log", "list"), rb"\ncfg +600 +601 +4  compact kept=300 kept_bytes=1200\n")
        self.assertIn(b"compact  yes\nkept     300 records with 1200 bytes, from offset 0\n", self.cfg("status"))
        self.clog("topic", "retain", "cfg", "--expire-keys", "yes")
        self.assertIn(b" compact expire-keys\n", self.clog("topic", "list", "cfg"))
        self.cfg("trim 4")
        status = json.loads(self.cfg("status --json"))
        self.assertEqual([status[field] for field in ("first", "start", "expire_keys")], [600, 4, True])
        self.cfg("retain --expire-keys no")
        self.fails("log compact log", "not compacted")
        self.clog("log", "remove", "cfg", "--force")
        self.assertEqual(list(self.logs()), ["log"])

    def test_the_library(self):
        (lib, log), ref = open_library(self, ADDRESS), ctypes.byref
        a, b, record, version = Bytes(b"a"), Bytes(b"b"), Record(), U64()

        def change(name, *arguments):
            return -getattr(lib, "clog_key_" + name)(log, *arguments, ref(version)), version.value

        def value(status):
            return -status or (record.numbers[0], ctypes.string_at(record.data, record.size))
        self.assertEqual([change("put", a, a, None, ABSENT), change("append", a, b, U64(0)),
                          change("put", a, b, None, U64(0)), change("put", b, b, None, U64(0)),
                          change("put", b, b, None, ANY), change("rename", a, ANY, b, ABSENT),
                          change("remove", b, PRESENT), change("rename", a, U64(1), b, ABSENT)],
                         [(0, 0), (0, 1), (errno.EEXIST, 1), (errno.EEXIST, ABSENT.value), (0, 2), (errno.EEXIST, 2),
                          (0, 3), (0, 4)])
        self.assertEqual([value(lib.clog_key_get(log, key, flags, ref(record)))
                          for key, flags in ((a, 0), (b, 1), (b, 2))], [errno.ENOENT, (4, b"ab"), errno.EINVAL])
        self.assertEqual(-lib.clog_append(log, b"x", ctypes.c_size_t(1), None), errno.ENODATA)
        self.assertEqual((lib.clog_compact_now(log, ref(version)), version.value), (0, 5))
        offset = U64(4)
        self.assertEqual([value(lib.clog_next_kept(log, ref(offset), 0, ref(record))) for _ in range(3)],
                         [(4, b"ab"), (5, b""), errno.EAGAIN])

        names = [b"%03d" % number + b"k" * 2000 for number in range(150)]  # two pages
        self.ask("Produce", records=[keyed(name, name[:3]) for name in names])
        found = []

        @ctypes.CFUNCTYPE(ctypes.c_int, ctypes.POINTER(Bytes), ctypes.c_void_p)
        def each(info, _):
            found.append(value(lib.clog_key_get(log, info[0], 0, ref(record)))[1])
            return 0
        self.assertEqual(lib.clog_key_list(log, Bytes(b""), 0, each, None), 0)
        self.assertEqual(found, [*(name[:3] for name in names), b"ab"])
        self.assertEqual([-lib.clog_trim(log, U64(6)), lib.clog_expire_keys(log, 1), lib.clog_trim(log, U64(6)),
                          lib.clog_compact(log, 0), -lib.clog_key_get(log, b, 0, ref(record))],
                         [errno.EPERM, 0, 0, 0, errno.EMEDIUMTYPE])


class Failover(ClusterTest):
    certificates = False
    limit_s = 150

    def add_member(self, number, *more):
        return super().add_member(number, "--grpc", f"{self.net}.{number}:8400", *more)

    def setUp(self):
        if sanitized():
            self.skipTest("Python cannot load a library with a sanitizer")
        super().setUp()

    def test_a_conditional_change_happens_once_although_the_leader_dies(self):
        """Each writer owns a key, and expects the version of its last put. A put that was repeated after it had
        happened would be refused, or be in the log twice."""
        servers = [f"{self.net}.{number}:8400" for number in (1, 2, 3)]
        self.run_program([clog(), "--server", ",".join(servers), "log", "create", "cfg", "--compact"])
        handles = [open_library(self, ",".join(servers)) for _ in range(6)]
        counts, over = [0] * len(handles), threading.Event()

        def write(number):
            (lib, log), version = handles[number], U64(ABSENT.value)
            while not over.is_set():
                status = lib.clog_key_put(log, Bytes(b"%d" % number), Bytes(b"%d" % counts[number]), None, version,
                                          ctypes.byref(version))
                self.assertEqual(status, 0)
                counts[number] += 1

        def all_advance():
            before = list(counts)
            until(lambda: any(map(concurrent.futures.Future.done, writers)) or
                  all(now > then + 1 for now, then in zip(counts, before)), 90, "every writer advances")

        with concurrent.futures.ThreadPoolExecutor(len(handles)) as pool:
            writers = [pool.submit(write, number) for number in range(len(handles))]
            try:
                all_advance()
                self.leading().kill()
                all_advance()
            finally:
                over.set()
        for writer in writers:
            writer.result()
        for server in (server for server, member in zip(servers, self.members) if member.process):
            client = Client(server)
            self.addCleanup(client.close)
            for number, count in enumerate(counts):
                got = ask(client, "GetKey", key=b"%d" % number)
                self.assertEqual((got.record.value, got.as_of), (b"%d" % (count - 1), sum(counts)))


if __name__ == "__main__":
    main()
