"""retry= and delay=, and changes of single settings of a delivery or a retention, on every interface of one member."""

import contextlib
import ctypes
import errno

import grpc

import search_path  # noqa: F401
import stubs
from cluster import clog
from grpc_work import Options, library
from http_client import Door
from kafka_raw import PORT, Raw
from member import MemberTest, main, read
from stubs import clog_pb2

SERVER = "127.0.0.1:8400"
DELIVERY, RETENTION = "jobs/readers/r/delivery", "jobs/retention"
ALL = "in_flight=16 timeout=5m retry=10s..1h delay=1m attempts=20 dead_letter=failed"
OVERTAKES = "records would be deleted after 1m, but the reader 'r' delays them by 1m"
SECOND_NS = 10 ** 9
INVALID_CONFIG = 40


class Settings(MemberTest):
    def new_member(self, name="one", *options):
        return super().new_member(name, "--grpc", SERVER, "--http", "127.0.0.1:8080", "--kafka", f"127.0.0.1:{PORT}")

    def clog(self, words, status=0):
        return self.run_program([clog(), "--server", SERVER, "--log", "jobs", *words.split()], status=status,
                                quiet=False)

    def write(self, name, text, mode="ab"):
        with open(self.member.path(name), mode, buffering=0) as file:
            file.write(text.encode())

    def assert_settings(self, delivery=ALL, retention="bytes=1GiB age=7d"):
        self.assertEqual([read(self.member.path(name)).decode() for name in (DELIVERY, RETENTION)],
                         [delivery + "\n", retention + "\n"])

    def on_the_mount(self):
        self.shell(f"cd mnt && echo attempts=3 timeout=none >> {DELIVERY} && printf 'age=2d' >> {RETENTION}")
        self.assert_settings("in_flight=16 retry=10s..1h delay=1m attempts=3 dead_letter=failed", "bytes=1GiB age=2d")
        self.assert_told(self.member, "attempts=3 dead_letter=failed kept=in_flight,dead_letter,retry,delay "
                                      "lifted=timeout\n")
        with open(self.member.path(DELIVERY), "ab", buffering=0) as file:
            file.write(b"in_flight=2\n")
            self.write(DELIVERY, "in_flight=4\n")
            file.write(b"attempts=none\n")  # which must not repeat its first line
        with open(self.member.path(RETENTION), "ab", buffering=0) as file:
            file.write(b"bytes=none")
            self.member.hand_over()  # before the close, which sets it
        self.assert_settings("in_flight=4 retry=10s..1h delay=1m", "age=2d")
        for name, text, cause in ((DELIVERY, "attempts=3\n", "must be set together the first time"),
                                  (RETENTION, "age=1m\n", OVERTAKES)):
            with self.assertRaises(OSError) as refusal:
                self.write(name, text)
            self.assertEqual(refusal.exception.errno, errno.EINVAL)
            self.assert_told(self.member, cause)
        self.write(DELIVERY, "retry=5s\n", "wb")
        self.write(RETENTION, "bytes=2GiB\n", "wb")
        self.assert_settings("in_flight=1 retry=5s", "bytes=2GiB")
        self.assert_told(self.member, " lifted=in_flight,delay\n")
        self.assert_told(self.member, " lifted=age\n")

    def with_clog(self):
        for words, said in (("reader delivery r --change dead_letter=log retry=2s", ""),
                            ("reader delivery r --change timeout=none", "clog: removed timeout=5m\n"),
                            ("retain --change --age 2d", ""),
                            ("retain --change --bytes none", "clog: removed the size limit of 1GiB\n")):
            self.clog("--quiet " + words)
            self.assertEqual(self.complaint, said)
        self.assert_settings("in_flight=16 retry=2s delay=1m attempts=20 dead_letter=log", "age=2d")
        self.clog("reader keep r yes")
        self.clog("retain --age 1m")
        self.clog("reader keep r no", status=1)
        self.assertIn(OVERTAKES, self.complaint)
        self.clog("reader delivery r in_flight=16 retry=1s..2s")
        self.assertIn("removed delay=1m attempts=20 dead_letter=log (omitted settings are reset); use --change",
                      self.complaint)
        self.assertEqual(self.clog("reader delivery r"), b"in_flight=16 retry=1s..2s\n")
        self.clog("reader keep r no")
        for words in "reader delivery r --change", "reader holders r --change", "retain --change --all":
            self.clog(words, status=2)

    def over_http(self):
        def ask(method, path, body, status=200):
            answer = Door("127.0.0.1:8080").ask(method, "/v1/logs/" + path, body, Content_Type="application/json")
            self.assertEqual(answer.status, status, (body, answer.body))
            return answer

        self.assertEqual(ask("PUT", DELIVERY, ask("GET", DELIVERY, None).body).json, {})
        self.assertEqual(ask("PATCH", DELIVERY, "{}").json, {})
        for body in '{"retry_most_ms":5}', '{"retry_ms":0,"retry_most_ms":5}', '{"delay_ms":"soon"}', '{"delay":1}', "":
            ask("PATCH", DELIVERY, body, 400)
        for method, body in ("PATCH", '{"age":1}'), ("PATCH", '{"bytes":-1}'), ("PUT", '{"bytes":1}'):
            ask(method, RETENTION, body, 400)
        self.assertIn(OVERTAKES.encode(), ask("PATCH", RETENTION, '{"seconds":60}', 400).body)
        self.assert_settings()
        self.assertEqual(ask("PATCH", DELIVERY, '{"retry_ms":5,"timeout_ms":null}').json, {"lifted": ["timeout"]})
        self.assertEqual(ask("PATCH", DELIVERY, '{"dead_letter":""}').json, {"lifted": ["attempts", "dead_letter"]})
        self.assertEqual(ask("PATCH", DELIVERY, "in_flight=2").json, {})
        self.assertEqual(ask("PATCH", RETENTION, '{"bytes":0}').json,
                         {"bytes": 0, "seconds": 604800, "lifted": ["bytes"]})
        self.assert_settings("in_flight=2 retry=5ms delay=1m", "age=7d")

    def over_grpc(self):
        client = stubs.Client(SERVER)
        self.addCleanup(client.close)

        def deliver(method, **fields):
            request = clog_pb2.ReaderRequest(log="jobs", reader="r", **fields)
            return list(getattr(client.clog, method)(request, timeout=60).lifted)

        for fields in ({"lift": ["age"]}, {"lift": ["dead_letter"], "delivery": {"attempts": 1}},
                       {"delivery": {"retry_most_ns": SECOND_NS}}, {"delivery": {"delay_ns": 1}},
                       {"delivery": clog_pb2.Delivery.FromString(b"\x78\x01")}):  # a field of a later version
            with self.assertRaises(grpc.RpcError) as refusal:
                deliver("ChangeDelivery", **fields)
            self.assertEqual(refusal.exception.code(), grpc.StatusCode.INVALID_ARGUMENT)
        self.assertEqual(deliver("ChangeDelivery", delivery={"retry_ns": SECOND_NS}, lift=["delay"]), ["delay"])
        client.clog.ChangeRetention(clog_pb2.LogRequest(log="jobs", retain_ns=SECOND_NS), timeout=60)
        self.assert_settings("in_flight=16 timeout=5m retry=1s attempts=20 dead_letter=failed", "bytes=1GiB age=1s")
        self.assertEqual(deliver("SetDelivery", delivery={"in_flight": 2, "attempts": 1, "dead_letter": "failed"}),
                         ["timeout", "retry"])

    def over_kafka(self):
        with contextlib.closing(Raw()) as raw:
            error, sentence = raw.edit("jobs", ("retention.ms", 0, "60000"))
            self.assertEqual((error, OVERTAKES in sentence), (INVALID_CONFIG, True))
            self.assertEqual(raw.edit("jobs", ("retention.ms", 0, "120000")), (0, None))
        self.assert_settings(retention="bytes=1GiB age=2m")

    def with_libclog(self):
        lib, log, text = library(), ctypes.c_void_p(), ctypes.create_string_buffer(1024)
        self.assertEqual(lib.clog_open_log(ctypes.byref(log), ctypes.byref(Options(servers=SERVER.encode())), b"jobs",
                                           None), 0)
        self.addCleanup(lib.clog_close, log)
        self.assertEqual((lib.clog_reader_delivery(log, b"r", text), text.value), (0, ALL.encode()))
        self.assertEqual(lib.clog_reader_change_delivery(log, b"r", b"retry=soon"), -errno.EINVAL)
        self.assertEqual(lib.clog_reader_change_delivery(log, b"r", b"dead_letter=missing"), -errno.ENOENT)
        self.assertEqual(lib.clog_reader_change_delivery(log, b"r", b"retry=1s"), 0)
        self.assertEqual(lib.clog_reader_set_delivery(log, b"r", (ctypes.c_uint64 * 3)(8)), 0)  # in_flight=8
        self.assertEqual(lib.clog_retain_age(log, ctypes.c_uint64(60 * SECOND_NS)), -errno.EINVAL)
        self.assertEqual(lib.clog_retain_bytes(log, ctypes.c_uint64(0)), 0)
        self.assert_settings("in_flight=8 retry=1s delay=1m", "age=7d")
        self.assertEqual(lib.clog_reader_replace_delivery(log, b"r", b"delay=2s"), 0)
        self.assert_settings("in_flight=1 delay=2s", "age=7d")

    def as_a_consumer(self):
        self.run_program([clog(), "--server", SERVER, "token", "create", "worker", "--grant", "consume",
                          "--out", "token"])
        self.clog("--token-file token reader delivery r --change timeout=1m")
        self.clog("--token-file token reader delivery r --change attempts=1", status=1)
        self.assertIn("cannot use the dead-letter log", self.complaint)
        self.assert_settings(ALL.replace("5m", "1m"))

    def test_each_interface_changes_one_setting_and_says_what_it_lifts(self):
        self.shell("cd mnt && mkdir jobs failed jobs/readers/r")
        for case in (self.on_the_mount, self.with_clog, self.over_http, self.over_grpc, self.over_kafka,
                     self.with_libclog, self.as_a_consumer):
            with self.subTest(case.__name__):
                self.write(RETENTION, "bytes=1GiB age=7d\n", "wb")
                self.write(DELIVERY, ALL + "\n", "wb")
                case()


if __name__ == "__main__":
    main()
