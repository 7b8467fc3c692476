"""Many logs through clog's own client: the commands, a mount over the network, libclog, and an old server."""

import concurrent.futures
import ctypes
import errno
import json
import os
import pathlib
import subprocess
import threading

import grpc

import search_path  # noqa: F401
from clog_client import ADDRESS, ClientTest
from cluster import clog
from member import MemberTest, main, mounts, read, sanitized
from service_tables import LOG_FLAGS, READER_FLAGS
from stubs import clog_pb2, clog_pb2_grpc, log_pb2_grpc
from wait import until

U64 = ctypes.c_uint64


class Options(ctypes.Structure):
    _fields_ = [("servers", ctypes.c_char_p), ("files", ctypes.c_char_p * 2), ("deadline_ms", ctypes.c_uint32)]


class Info(ctypes.Structure):
    _fields_ = [("name", ctypes.c_char_p), ("numbers", U64 * 5)]


class Record(ctypes.Structure):
    _fields_ = [("numbers", U64 * 3), ("data", ctypes.c_void_p), ("size", ctypes.c_size_t)]


class LogsTest(ClientTest, MemberTest):
    starts = False

    def fails(self, words, sentence, status=1):
        self.clog(*words.split(), feed=b"x", status=status)
        self.assertIn(sentence, self.complaint)

    def logs(self):
        return {log.pop("name"): list(log.values())
                for log in map(json.loads, self.clog("log", "list", "--json").splitlines())}


class Current(LogsTest):
    def setUp(self):
        super().setUp()
        self.member.options = ("--grpc", ADDRESS)
        self.member.start()
        self.clog("log", "create", "orders")

    def test_commands_work_on_the_named_log_alone(self):
        self.clog("append", feed=b"plain")
        self.assertEqual(self.clog("--log", "orders", "append", "--at", "0", feed=b"a\n"), b"0\n")
        self.assertEqual(self.clog("append", "--lines", "--log=orders", feed=b"b\nc\n"), b"1 2\n")
        self.assertEqual(self.clog("--log", "orders", "read", "1.."), b"b\nc\n")
        script = f"export CLOG_LOG=orders CLOG_SERVER={ADDRESS}; {clog()} tail -n 1; {clog()} tail --log log"
        self.assertEqual(self.shell(script), b"c\nplain")
        self.clog("--log", "orders", "trim", "1")
        self.assertIn(b"first    1\nnext     3\nbytes    4\n", self.clog("--log", "orders", "status"))
        self.clog("--log", "orders", "retain", "--bytes", "1MB", "--age", "1h")
        for more in ("--connections=3", "--read"):
            self.clog("--log", "orders", "bench", "--records", "100", more)
        self.assertEqual(self.logs(), {"log": [0, 1, 5, 0, 0], "orders": [1, 103, 10004, 10**6, 3600 * 10**9]})
        self.assertRegex(self.clog("log", "list"), rb"\norders +1 +103 +10004  bytes=1000000 age=3600s\n")
        self.clog("--log", "orders", "retain", "--all", quiet=False)
        self.assertEqual(self.logs()["orders"][3:], [0, 0])
        self.fails("log remove orders", "if you do mean 'orders', add --force")
        with self.begin("--log", "orders", "tail", "-fn1", stdout=subprocess.PIPE, stderr=subprocess.PIPE) as follower:
            follower.stdout.read(100)
            self.clog("--log", "orders", "append", feed=b"new\n")
            self.assertEqual(follower.stdout.readline(), b"new\n")
            self.clog("--log", "orders", "trim", "--all")
            self.clog("log", "remove", "orders")
            self.assertEqual(follower.wait(20), 1)
            self.assertIn(b"the log was removed", follower.stderr.read())
        self.assertEqual(list(self.logs()), ["log"])

    def test_mistakes_are_named(self):
        self.fails("log create orders", "a log with that name already exists")
        self.fails("log remove log", "cannot be removed")
        self.fails("log remove none", "no such log 'none'")
        self.fails("--log none append", "no such log 'none'")
        self.fails("--log orders trim 5", "past the end")
        for words, sentence in (("log create a/b", "1 to 255"), ("--log .a tail", "1 to 255"),
                                ("log", "expected one of list"),
                                ("log create status", "are reserved"),
                                ("--log orders acl show", "does not accept --log"),
                                ("trim", "or --all"), ("trim 1 --all", "or --all"), ("trim x y", "invalid offset"),
                                ("retain", "or --all, which keeps"), ("retain --bytes 0", "delete every record"),
                                ("retain --age 5", "invalid --age '5': "),
                                ("retain --all --age 1d", "or --all, which keeps")):
            self.fails(words, sentence, 2)
        self.assertEqual(self.logs(), {"log": [0] * 5, "orders": [0] * 5})

    def test_a_mount_over_the_network_has_all_logs(self):
        names = [f"l{number}" for number in range(300)]
        self.run_program(["mkdir", *map(self.member.path, names)])
        far = self.member.folder + "/far"
        self.begin("mount", far, stderr=subprocess.DEVNULL)
        until(lambda: mounts(far))
        self.assertLess(set(names), set(os.listdir(far)))
        self.assertEqual(self.shell("mkdir far/a mnt/b; echo 1 >> far/a/append; echo 2 >> far/b/append;"
                                    "cat far/[ab]/stream mnt/[ab]/stream; rmdir far/orders; ! test -e far/orders"),
                         b"1\n2\n1\n2\n")

        def append(name):
            with open(f"{far}/{name}/append", "ab", buffering=0) as file:
                file.write(name.encode())
        with concurrent.futures.ThreadPoolExecutor(80) as pool:
            list(pool.map(append, names[:40] * 10))
        for name in names[:40]:
            self.assertEqual(read(f"{far}/{name}/stream"), name.encode() * 10)
        # A writer finds its own record behind another's, which the Watch has not reported yet.
        with open(self.member.path("l99/append"), "ab", buffering=0) as near:
            for count in range(1, 100):
                near.write(b"-")
                append("l99")
                self.assertEqual(read(far + "/l99/stream"), b"-l99" * count)
        # What changes while the client cannot connect is there afterwards.
        for options, script in (((), "rmdir mnt/l299; mkdir mnt/c"), (self.member.options, "rmdir mnt/l298")):
            self.member.stop()
            self.member.options = options
            self.member.start()
            self.shell(script)
        until(lambda: {"c", "l297", "l298", "l299"} & set(os.listdir(far)) == {"c", "l297"})

    def test_the_library_manages_and_uses_logs(self):
        path = os.path.join(os.path.dirname(clog()), "../client/lib/libclog.so.0.1.0")
        if b"san_" in self.run_program(["nm", "-D", path]):
            self.skipTest("Python cannot load a library with a sanitizer")
        lib, log, other = ctypes.CDLL(path), ctypes.c_void_p(), ctypes.c_void_p()
        options, ref = ctypes.byref(Options(ADDRESS.encode())), ctypes.byref
        self.assertEqual(lib.clog_open(ref(other), options, None), 0)
        self.addCleanup(lib.clog_close, other)
        self.assertEqual([-lib.clog_create(other, name) for name in (b"new", b"orders", b"a/b")],
                         [0, errno.EEXIST, errno.EINVAL])
        self.assertEqual([-lib.clog_open_log(ref(log), options, name, None) for name in (b"none", b"", b"new")],
                         [errno.ENOENT, errno.EINVAL, 0])
        self.addCleanup(lib.clog_close, log)
        first, offset, record, found = U64(), U64(), Record(), {}
        self.assertEqual([lib.clog_append(log, data, U64(3), None) for data in (b"one", b"two")], [0, 0])
        self.assertEqual((lib.clog_trim(log, U64(1)), lib.clog_retain(log, U64(500), U64(0))), (0, 0))
        self.assertEqual([-lib.clog_next(log, ref(offset), -1, ref(record)) for _ in range(2)], [errno.ESTALE, 0])
        self.assertEqual(ctypes.string_at(record.data, record.size), b"two")
        self.assertEqual((lib.clog_ends(log, ref(first), ref(offset)), first.value, offset.value), (0, 1, 2))
        each = ctypes.CFUNCTYPE(ctypes.c_int, ctypes.POINTER(Info), ctypes.c_void_p)
        lib.clog_list(other, each(lambda info, _: found.update({info[0].name: list(info[0].numbers)}) or 0), None)
        self.assertEqual(found, {b"log": [0] * 5, b"orders": [0] * 5, b"new": [1, 2, 3, 500, 0]})
        self.assertEqual(lib.clog_list(other, each(lambda *_: 7), None), 7)
        self.assertEqual([-lib.clog_remove(other, name) for name in (b"new", b"log", b"none", b"x" * 999)],
                         [errno.ENOTEMPTY, errno.EPERM, errno.ENOENT, errno.ENOENT])
        self.assertEqual((lib.clog_trim(log, U64(2)), lib.clog_remove(other, b"new"), lib.clog_create(other, b"new")),
                         (0, 0, 0))
        self.assertEqual(lib.clog_append(log, b"x", U64(1), None), -errno.EIDRM)
        self.assertEqual(lib.clog_next(log, ref(offset), -1, ref(record)), -errno.EIDRM)

    def test_the_library_reads_and_sets_each_flag_by_name(self):
        if sanitized():
            self.skipTest("Python cannot load a library with a sanitizer")
        lib = ctypes.CDLL(os.path.join(os.path.dirname(clog()), "../client/lib/libclog.so.0.1.0"))
        lib.clog_sentence.restype = ctypes.c_char_p
        log, options = ctypes.c_void_p(), Options(ADDRESS.encode())
        self.assertEqual(lib.clog_open_log(ctypes.byref(log), ctypes.byref(options), b"orders", None), 0)
        self.addCleanup(lib.clog_close, log)
        self.assertEqual(lib.clog_reader_create(log, b"r", U64(0)), 0)

        def get(reader, flag):
            on = ctypes.c_int(7)
            return lib.clog_flag(log, reader, flag.encode(), ctypes.byref(on)) or on.value

        flags = [(None, flag) for flag in LOG_FLAGS] + [(b"r", flag) for flag in READER_FLAGS]
        for reader, flag in flags:
            with self.subTest(flag):
                path = pathlib.Path(self.member.path("orders", "readers/r" if reader else "", flag))
                self.assertEqual(lib.clog_set_flag(log, reader, flag.encode(), 2), 0)
                self.assertEqual(path.read_text(), "1\n")
                self.assertEqual([get(*each) for each in flags], [each == (reader, flag) for each in flags])
                for on in 0, 1:  # it sees the changes of others
                    path.write_text(f"{on}\n")
                    self.assertEqual(get(reader, flag), on)
                self.assertEqual((lib.clog_set_flag(log, reader, flag.encode(), 0), path.read_text()), (0, "0\n"))
        for reader, flag, status, sentence in ((None, "keep", errno.EINVAL, b"valid flags are: whole_parts compact"),
                                               (b"r", "compact", errno.EINVAL, b"valid flags are: keep paused"),
                                               (b"none", "keep", errno.ENOENT, b"no such reader")):
            self.assertEqual((get(reader, flag), lib.clog_set_flag(log, reader, flag.encode(), 1)), (-status, -status))
            self.assertIn(sentence, lib.clog_sentence(log))


class OldServer(clog_pb2_grpc.ClogServicer, log_pb2_grpc.LogServicer):
    """Has only the methods of the first release, but reports a log as a newer member beside it would."""

    def __init__(self):
        self.mistaken = []
        self.Produce = self.Read = self.Command = lambda request, _: self.mistaken.append(request)

    def Watch(self, request, context):
        over = threading.Event()
        context.add_callback(over.set)
        yield clog_pb2.State(changes={"logs": [{"id": 1, "name": "orders"}]} if request.log == "orders" else None)
        over.wait(60)

    def OpenSession(self, request, context):
        return clog_pb2.OpenSessionResponse(session=1)


class Old(LogsTest):
    def test_it_gets_no_request_that_it_would_apply_to_the_default_log(self):
        old, server = OldServer(), grpc.server(concurrent.futures.ThreadPoolExecutor(4))
        clog_pb2_grpc.add_ClogServicer_to_server(old, server)
        log_pb2_grpc.add_LogServicer_to_server(old, server)
        server.add_insecure_port(ADDRESS)
        server.start()
        self.addCleanup(lambda: server.stop(0).wait())
        for words in ("read 0", "trim 0", "trim --all", "retain --age 1s", "append"):
            self.fails("--log orders " + words, "does not support multiple logs or named readers; upgrade it")
        self.assertIn("nothing was appended", self.complaint)
        self.fails("log create other", "upgrade it")
        self.fails("--log other append", "no such log 'other'")
        self.assertEqual(list(self.logs()), ["log"])
        self.assertEqual(old.mistaken, [])


if __name__ == "__main__":
    main()
