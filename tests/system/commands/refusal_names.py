"""A refusal has the same name in every interface, and the names that users choose do not change its advice."""

import codecs
import ctypes
import json
import os
import re
import urllib.parse

import grpc

import search_path  # noqa: F401
import member
from backup import AllInterfacesTest
from clog_logs import Options
from cluster import clog
from http_client import Door
from member import read, sanitized
from stubs import Client, clog_pb2, log_pb2

# Names that are, or contain, words of clog's own sentences.
NAMES = ("DNS", "a; b", "timed out", "lacks the right", "Connection refused")
COMMANDS = ("key get NAME --log cfg", "key get a --log NAME", "key put NAME 1 --log cfg --if-version 9",
            "key unlock NAME --log cfg", "key get NAME", "key lock a -- NAME", "topic show NAME", "group show log NAME",
            "token revoke NAME", "read --reader NAME", "reader pause log/NAME", "append NAME", "log remove NAME",
            "transfer NAME", "member remove NAME", "--tls NAME status", "--token-file NAME status", "verify NAME",
            "restore NAME new", "acl set NAME", "tail --since NAME", "NAME")
SCRIPTS = ('cat "cfg/keys/$0"', 'echo x > "cfg/keys/$0@7"', 'cat "$0/stream"', 'mkdir "cfg/keys/$0"',
           'echo "$0" > log/compact', 'echo "$0" > acl', 'cat "log/since/$0"', 'cat "log/readers/$0/lag"',
           'echo "dead_letter=$0" > log/readers/r/delivery')


def harmless(name):
    """A name that is just as valid or invalid, but contains no word."""
    return codecs.encode(name, "rot13").replace(";", "!")


class Names(AllInterfacesTest):
    count = 1

    def setUp(self):
        super().setUp()
        self.door = Door(f"{self.net}.1:7480")
        self.shell("cd mnt; mkdir cfg log/readers/r; echo yes > cfg/compact; seq 3 >> log/lines; echo 1 > log/first")

    def assert_same_for_all_names(self, cases, ask):
        def with_a_stand_in(text, name):
            for each, other in zip(*([one, urllib.parse.quote(one), urllib.parse.quote(one, " ;!"), *one.split()]
                                     for one in (harmless(name), name))):
                text = re.sub(rf"(?<!\w){re.escape(each)}(?!\w)", other, text)
            return text

        for case in cases:
            for name in NAMES:
                with self.subTest(case, name=name):
                    usual = ask(case, harmless(name))
                    self.assertNotEqual(usual, "")
                    self.assertEqual(ask(case, name), with_a_stand_in(usual, name))

    def test_the_advice_of_clog(self):
        def ask(command, name):
            child = self.spawn([clog(), *(word.replace("NAME", name) for word in command.split())], stderr=-1,
                               env=os.environ | {"CLOG_SERVER": f"{self.net}.1"})
            return f"{child.communicate()[1].decode()}status {child.returncode}"
        self.assert_same_for_all_names(COMMANDS, ask)

    def test_the_advice_of_the_mount(self):
        def ask(script, name):
            self.run_program(["bash", "-c", "cd mnt; " + script, name], status=1)
            return read(self.member.path("status/errors")).decode().splitlines()[-1].split(" ", 1)[1]
        self.assert_same_for_all_names(SCRIPTS, ask)

    def test_the_advice_of_http(self):
        def ask(path, name):
            answer = self.door.get(path.replace("NAME", urllib.parse.quote(name)))
            return f"{answer.status} {answer.headers['Clog-Refusal']} {answer.json['error']['advice']}"
        self.assert_same_for_all_names(("/v1/logs/cfg/keys/NAME", "/v1/logs/NAME", "/v1/topics/NAME",
                                        "/v1/logs/log/readers/NAME", "/v1/logs/log/records?since=NAME"), ask)

    def test_http_sends_the_name(self):
        for method, path, body, name in (
                ("GET", "/v1/logs/log/records/0", None, "TRIMMED"),
                ("GET", "/v1/logs/log/records/9", None, "NO_RECORD_YET"),
                ("GET", "/v1/logs/none", None, "NO_SUCH_LOG"),
                ("GET", "/v1/logs/log/readers/none", None, "NO_SUCH_READER"),
                ("GET", "/v1/logs/cfg/keys/none", None, "NO_SUCH_KEY"),
                ("GET", "/v1/logs/log/keys/a", None, "NOT_COMPACTED"),
                ("GET", "/v1/topics/none", None, "NO_SUCH_TOPIC"),
                ("DELETE", "/v1/tokens/none", None, "NO_SUCH_TOKEN"),
                ("PUT", "/v1/logs/cfg", None, "LOG_EXISTS"),
                ("PUT", "/v1/logs/log/readers/r", None, "READER_EXISTS"),
                ("PUT", "/v1/logs/log/readers/r/offset", "9", "OFFSET_PAST_END"),
                ("DELETE", "/v1/logs/log/records?below=9", None, "TRIM_PAST_END"),
                ("PUT", "/v1/logs/log/retention", "soon", "INVALID_REQUEST"),
                ("DELETE", "/v1/status", None, "WRONG_METHOD"),
                ("GET", "/v2", None, "NO_SUCH_ROUTE")):
            with self.subTest(method=method, path=path):
                answer = self.door.ask(method, path, body)
                self.assertEqual(answer.headers.get_all("Clog-Refusal"), [name], answer.body)
                self.assertNotIn(name, json.dumps(answer.json))  # released descriptions forbid a new field
        self.assertEqual(self.door.get("/v1/logs", Authorization="Bearer x").headers["Clog-Refusal"], "BAD_TOKEN")
        self.assertIsNone(self.door.get("/v1/logs").headers["Clog-Refusal"])

    def test_grpc_sends_the_name(self):
        client = Client(f"{self.net}.1:8400")
        self.addCleanup(client.close)
        for call, request, name in (
                (client.log.Consume, log_pb2.ConsumeRequest(offset=0), "TRIMMED"),
                (client.log.Consume, log_pb2.ConsumeRequest(offset=9), "NO_RECORD_YET"),
                (client.clog.FindLog, clog_pb2.LogRequest(log="none"), "NO_SUCH_LOG"),
                (client.clog.CreateLog, clog_pb2.LogRequest(log="cfg"), "LOG_EXISTS"),
                (client.channel.unary_unary("/clog.v1.Clog/None"), b"", "UNKNOWN_METHOD")):
            with self.subTest(name), self.assertRaises(grpc.RpcError) as caught:
                call(request, timeout=30)
            self.assertEqual(dict(caught.exception.trailing_metadata()).get("clog-refusal"), name)

    def test_libclog_gives_the_name_of_the_last_call(self):
        if sanitized():
            self.skipTest("Python cannot load a library with a sanitizer")
        lib = ctypes.CDLL(os.path.join(os.path.dirname(clog()), "../client/lib/libclog.so.0.1.0"))
        lib.clog_refusal.restype = ctypes.c_char_p
        log, options, number = ctypes.c_void_p(), Options(f"{self.net}.1:8400".encode()), ctypes.c_uint64
        self.assertEqual(lib.clog_open_log(ctypes.byref(log), ctypes.byref(options), b"log", None), 0)
        self.addCleanup(lib.clog_close, log)
        record = ctypes.create_string_buffer(256)
        for call, args, name in ((lib.clog_read, (number(0), record), b"TRIMMED"),
                                 (lib.clog_read, (number(9), record), b"NO_RECORD_YET"),
                                 (lib.clog_create, (b"cfg",), b"LOG_EXISTS"),
                                 (lib.clog_remove, (b"none",), b"NO_SUCH_LOG"),
                                 (lib.clog_read, (number(1), record), b""),
                                 (lib.clog_reader_create, (b"r", number(0)), b"READER_EXISTS"),
                                 (lib.clog_trim, (number(9),), b"TRIM_PAST_END")):
            with self.subTest(name):
                self.assertEqual(call(log, *args) < 0, name != b"")
                self.assertEqual(lib.clog_refusal(log), name)


if __name__ == "__main__":
    member.main()
